"""Makes hosts members of a Lockstep cluster, with the commands of the manual."""

from harness.hosts import Hosts, address

PORT = 4748


def init_cluster(hosts: Hosts, host: str, name: str) -> None:
    """Founds a cluster on a host. Does not start the daemon."""
    hosts.check(host, "lockstep", "cluster", "init", "--name", name, "--address", f"{address(host)}:{PORT}")


def join_cluster(hosts: Hosts, host: str, member: str, worker: bool = False) -> None:
    """Adds a host to the cluster that runs on `member`. Does not start the daemon."""
    token = hosts.check(member, "lockstep", "cluster", "token", *(["--worker"] if worker else [])).split()[-1]
    hosts.check(host, "lockstep", "cluster", "join", token, "--address", f"{address(host)}:{PORT}")
