"""Configures and starts Corosync and a real Pacemaker on a host."""

from collections.abc import Sequence

from harness.hosts import Hosts, address, number
from harness.waiting import until

COROSYNC_LOG = "/var/log/corosync/corosync.log"
COROSYNC = """totem {{
    version: 2
    cluster_name: {name}
    transport: knet
    crypto_cipher: none
    crypto_hash: none
{totem}}}
quorum {{
    provider: corosync_votequorum
{quorum}}}
system {{
    move_to_root_cgroup: no
    sched_rr: no
}}
logging {{
    to_logfile: yes
    logfile: {log}
    to_syslog: no
}}
nodelist {{
{nodes}}}
"""
NODE = "    node {{\n        ring0_addr: {address}\n        name: {name}\n        nodeid: {id}\n    }}\n"


def corosync_conf(name: str, members: Sequence[str], totem: Sequence[str] = (), quorum: Sequence[str] = ()) -> str:
    """Returns the text of corosync.conf. `totem` and `quorum` are additional lines of those sections."""
    return COROSYNC.format(
        name=name,
        totem="".join(f"    {line}\n" for line in totem),
        quorum="".join(f"    {line}\n" for line in quorum),
        log=COROSYNC_LOG,
        nodes="".join(NODE.format(address=address(host), name=host, id=number(host)) for host in members),
    )


def start_pacemaker(hosts: Hosts, host: str, conf: str) -> None:
    """Starts Corosync with the configuration `conf`, and then Pacemaker. Does not wait for the node to be online."""
    hosts.put(host, "/etc/corosync/corosync.conf", conf)
    hosts.check(
        host, "install", "-d", "-m", "770", "-o", "hacluster", "-g", "haclient", "/run/crm", "/var/log/pacemaker"
    )
    hosts.check(host, "mkdir", "-p", "/var/lib/corosync", "/var/log/corosync")
    hosts.spawn(host, "corosync", "-f")
    until(lambda: hosts.run(host, "corosync-cfgtool", "-s").code == 0, 60, f"corosync on {host}")
    hosts.spawn(host, "pacemakerd", "-f")
