"""A real Pacemaker on corosync, driven by the commands that people type."""

import os
import shutil
from typing import ClassVar

from harness.pacemaker import corosync_conf, start_pacemaker
from harness.waiting import until

# What a cluster begins with, so that it does not wait for 20 s for others at its start.
FIRST = """<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0"><configuration>
<crm_config><cluster_property_set id="cib-bootstrap-options">
<nvpair id="cib-bootstrap-options-dc-deadtime" name="dc-deadtime" value="2s"/>
</cluster_property_set></crm_config><nodes/><resources/><constraints/></configuration><status/></cib>
"""


class Pacemaker:
    name = "Pacemaker"
    EXECUTOR = "pacemaker-execd"

    def __init__(self, lab, story):
        self.lab, self.members, self.quorum = lab, story.members, story.quorum

    def up(self, host):
        """Starts the cluster's daemons on a host."""
        lab = self.lab
        lab.put(host, "/etc/pacemaker/authkey", "what remote nodes and members have to know")
        if host not in self.members:
            lab.spawn(host, "pacemaker-remoted")
            return
        if lab.run(host, "test", "-e", "/var/lib/pacemaker/cib/cib.xml").code:
            lab.put(host, "/var/lib/pacemaker/cib/cib.xml", FIRST)
            lab.run(host, "chown", "-R", "hacluster:haclient", "/var/lib/pacemaker/cib")
        start_pacemaker(lab, host, corosync_conf("story", self.members, totem=["token: 2000"], quorum=self.quorum))

    def down(self, host):
        """Has a host leave in order."""
        for daemon in ("pacemakerd", "corosync", "pacemaker-remoted"):
            pids = self.lab.run(host, "pidof", daemon)
            if pids.code == 0:
                self.lab.run(host, "kill", *pids.out.split())
                until(
                    lambda daemon=daemon: self.lab.run(host, "pidof", daemon).code,
                    120,
                    f"the end of {daemon} on {host}",
                )

    def end_unit(self, host):
        """What a service manager does when its machine goes down."""
        self.down(host)

    def idle(self):
        """Whether no controller has anything left to do."""
        states = [
            self.lab.run(host, "crmadmin", "-S", host, timeout=10).text
            for host in self.lab.awake()
            if host in self.members
        ]
        return any("S_IDLE" in state for state in states) and all(
            "S_IDLE" in state or "S_NOT_DC" in state or "S_" not in state for state in states
        )

    def status(self, host):
        """What the cluster looks like from a host, in crm_mon's XML."""
        return self.lab.run(host, "crm_mon", "-1", "--output-as=xml", timeout=20).text

    def configuration(self, host):
        return self.lab.run(host, "cibadmin", "--query").text

    def configure(self, host, before, after, force):
        """Puts a changed configuration into force, all at once."""
        lab = self.lab
        lab.put(host, "/run/before.xml", before)
        lab.put(host, "/run/after.xml", after)
        script = "crm_diff --no-version -o /run/before.xml -n /run/after.xml >/run/change.xml; "
        return lab.run(host, "sh", "-c", script + "cibadmin --patch --xml-file /run/change.xml")

    COMMANDS: ClassVar = {
        "standby": "crm_standby -N {0} -v on",
        "online": "crm_standby -N {0} -D",
        "maintenance": "crm_attribute -N {0} -n maintenance -v true",
        "ready": "crm_attribute -N {0} -n maintenance -D",
        "fence": "stonith_admin --reboot {0} --timeout 60",
        "confirm": "stonith_admin --confirm {0}",
        "attribute": "crm_attribute -N {0} -n {1} -v {2}",
        "transient": "attrd_updater -N {0} -n {1} -U {2}",
        "move": "crm_resource --move -r {0} -N {1}",
        "lend": "crm_resource --move -r {0} -N {1} --lifetime {2}",
        "ban": "crm_resource --ban -r {0} -N {1}",
        "clear": "crm_resource --clear -r {0}",
        "cleanup": "crm_resource --cleanup -r {0}",
        "refresh": "crm_resource --refresh -r {0}",
        "disable": "crm_resource -r {0} --meta -p target-role -v Stopped",
        "enable": "crm_resource -r {0} --meta -d target-role",
        "unmanage": "crm_resource -r {0} --meta -p is-managed -v false",
        "manage": "crm_resource -r {0} --meta -d is-managed",
        "grant": "crm_ticket -t {0} --grant --force",
        "revoke": "crm_ticket -t {0} --revoke --force",
        "ticket-standby": "crm_ticket -t {0} --standby",
        "ticket-activate": "crm_ticket -t {0} --activate",
    }


def graphs(lab, hosts):
    """The graph of every transition that the cluster went through, also on hosts that are off."""
    for host in hosts:
        inputs = f"{lab.folder}/{host}/upper/var/lib/pacemaker/pengine"
        if os.path.exists(inputs):
            shutil.copytree(inputs, f"{lab.shared}/inputs/{host}")
    script = """for input in /run/story/inputs/*/pe-*.bz2; do
        [ -e "$input" ] || exit 0
        crm_simulate --simulate --xml-file "$input" --save-graph /run/graph.xml >/dev/null 2>&1
        cat /run/graph.xml; echo; echo =====
    done"""
    for text in lab.run(min(lab.first), "sh", "-c", script, timeout=120).text.split("=====\n"):
        if "<transition_graph" in text:
            yield text
