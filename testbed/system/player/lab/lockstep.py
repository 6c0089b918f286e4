"""Lockstep, driven by the commands of the manual."""

import json
import time
from typing import ClassVar

from harness.lockstep import init_cluster, join_cluster
from harness.waiting import until


class Lockstep:
    name = "Lockstep"
    EXECUTOR = "lockstep.* executor"

    def __init__(self, lab, story):
        self.lab, self.members = lab, story.members
        self.led = time.monotonic()

    def up(self, host):
        """Starts a host's controller; the first time it founds or joins the cluster."""
        lab = self.lab
        member = host in self.members
        if lab.run(host, "test", "-e", "/etc/lockstep/lockstep.toml").code:
            if host == self.members[0]:
                init_cluster(lab, host, "story")
            else:
                join_cluster(lab, host, self.members[0], worker=not member)
        lab.spawn(host, "lockstep", "node" if member else "executor")
        if host == self.members[0]:
            until(lambda: lab.run(host, "lockstep", "status", "--json").code == 0, 30, "the first controller")

    def down(self, host):
        """Has a host leave in order."""
        self.lab.run(host, "lockstep", "node", "shutdown", host, "--wait", "--timeout", "120", timeout=130)
        until(lambda: self.lab.run(host, "pidof", "lockstep").code, 60, f"the end of lockstep on {host}")

    def end_unit(self, host):
        """What a service manager does when its machine goes down: it waits for the unit's main process only."""
        main = min(self.lab.run(host, "pidof", "lockstep").text.split(), key=int)
        self.lab.run(host, "kill", main)
        until(lambda: self.lab.run(host, "kill", "-0", main).code, 120, f"the end of lockstep's unit on {host}")

    def idle(self):
        """Whether no plan is running or wanted."""
        for host in self.lab.awake():
            result = self.lab.run(host, "lockstep", "status", "--json", timeout=10)
            status = json.loads(result.out) if result.code == 0 else {}
            if (status.get("controller") or {}).get("leader"):
                self.led = time.monotonic()
                return (
                    not status["configured"]
                    or not status.get("wanted")
                    and (status.get("plan") or {}).get("state") != "running"
                )
        return time.monotonic() - self.led > 15  # long without a majority: nothing more will come

    def status(self, host):
        """What the cluster looks like from a host, in crm_mon's XML."""
        return self.lab.run(host, "lockstep", "status", "--output-as=xml", timeout=20).text

    def configuration(self, host):
        return self.lab.run(host, "lockstep", "config", "show").text

    def configure(self, host, before, after, force):
        """Puts a changed configuration into force, all at once."""
        return self.lab.run(host, "lockstep", "config", "replace", "-", *["--force"] * force, input=after)

    COMMANDS: ClassVar = {
        "standby": "lockstep node standby {0}",
        "online": "lockstep node online {0}",
        "maintenance": "lockstep node maintenance {0}",
        "ready": "lockstep node ready {0}",
        "fence": "lockstep node fence {0} --wait --timeout 60",
        "confirm": "lockstep node confirm-down {0} --force",
        "attribute": "lockstep node attribute set {0} {1} {2}",
        "transient": "lockstep node attribute set {0} {1} {2} --lifetime reboot",
        "move": "lockstep resource move {0} {1}",
        "lend": "lockstep resource move {0} {1} --lifetime {2}",
        "ban": "lockstep resource ban {0} {1}",
        "clear": "lockstep resource clear {0}",
        "cleanup": "lockstep resource cleanup {0}",
        "refresh": "lockstep resource refresh {0}",
        "disable": "lockstep resource disable {0}",
        "enable": "lockstep resource enable {0}",
        "unmanage": "lockstep resource unmanage {0}",
        "manage": "lockstep resource manage {0}",
        "grant": "lockstep ticket grant {0} --force",
        "revoke": "lockstep ticket revoke {0} --force",
        "ticket-standby": "lockstep ticket standby {0}",
        "ticket-activate": "lockstep ticket activate {0}",
    }
