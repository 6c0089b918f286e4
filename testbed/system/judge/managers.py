"""All that the judge knows about each manager: its units, its processes and its status."""

import json
import re
from abc import ABC, abstractmethod
from pathlib import Path
from xml.etree import ElementTree

from clients import ADDRESSES
from machines import Machine, wait_for


def crm_mon(machine: Machine) -> ElementTree.Element:
    """The status, or an empty element if the machine has none."""
    try:
        return ElementTree.fromstring(machine.run("crm_mon --output-as=xml --inactive 2>/dev/null", 5).output)
    except ElementTree.ParseError:
        return ElementTree.Element("none")


def online_count(status: ElementTree.Element) -> int:
    return len(status.findall("nodes/node[@online='true'][@unclean='false'][@pending='false'][@shutdown='false']"))


class Manager(ABC):
    unit: str
    all_units: str
    status_command: str
    database_addresses: tuple[str, ...] = (ADDRESSES["db"],)

    def member_count(self, machine: Machine) -> int:
        return online_count(crm_mon(machine))

    def can_promote_all(self, machine: Machine, count: int) -> bool:
        return len(re.findall(r'"master-db" value="[1-9]', machine.run("cibadmin --query").output)) == count

    def repair_copy(self, machine: Machine) -> str:
        """The command with which an operator brings this machine's database back."""
        return "crm_resource --cleanup"

    @abstractmethod
    def choose_leader(self, machine: Machine) -> None: ...

    @abstractmethod
    def process_pattern(self, process: str) -> str:
        """Matches the command line of the process that has the job of this one of Pacemaker's."""

    @abstractmethod
    def says_all_is_well(self, machine: Machine) -> bool: ...

    @abstractmethod
    def remedies(self, machine: Machine) -> list[str]:
        """The commands that an operator would type after a look at the status."""


class Pacemaker(Manager):
    unit = "pacemaker"
    all_units = "corosync pacemaker"
    status_command = "crm_mon -1 --inactive --failcounts"

    def choose_leader(self, machine: Machine) -> None:
        """Pacemaker's leader cannot be chosen."""

    def process_pattern(self, process: str) -> str:
        return f"^/usr/.*/(pacemaker-)?{process}( |$)"

    def says_all_is_well(self, machine: Machine) -> bool:
        status = crm_mon(machine)
        return (
            status.find("summary/current_dc[@with_quorum='true']") is not None
            and online_count(status) == len(status.findall("nodes/node"))
            and status.find("failures/failure") is None
            and status.find(".//*[@role='Promoted']") is not None
            and all(
                resource.get("active") == resource.get("managed") == "true"
                and resource.get("failed") == "false"
                and not resource.get("pending")
                for resource in status.iterfind("resources//resource")
            )
        )

    def remedies(self, machine: Machine) -> list[str]:
        return ["crm_resource --cleanup"] if crm_mon(machine).find("failures/failure") is not None else []


class Lockstep(Manager):
    unit = all_units = "lockstep"
    status_command = "lockstep status"

    def choose_leader(self, machine: Machine) -> None:
        machine.run(f"lockstep cluster transfer {machine.name}")
        wait_for(lambda: self.says_all_is_well(machine), 10)

    def process_pattern(self, process: str) -> str:
        role = "executor" if process in ("execd", "fenced", "attrd", "pacemakerd") else "node"
        return f"^[^ ]*(lockstep|exe) {role}( |$)"

    def says_all_is_well(self, machine: Machine) -> bool:
        return machine.run("lockstep status --check", 5).output.startswith("OK: All is well")

    def remedies(self, machine: Machine) -> list[str]:
        try:
            curl = "curl --silent --unix-socket /run/lockstep/api.sock"
            status = json.loads(machine.run(f"{curl} 'http://localhost/v1/status?amiss=true'").output)
        except ValueError:
            return []
        commands = [problem.get("command") for problem in status.get("amiss", []) if problem["severity"] == "error"]
        return [command for command in commands if command and not re.search("--force|confirm", command)]

    def repair_copy(self, machine: Machine) -> str:
        """A new copy only counts as a remedy if the log asks for it."""
        if "To copy it again" not in machine.run("journalctl --boot --output cat").output:
            return "lockstep resource cleanup db"
        guide = Path("docs/operate/databases.md").read_text()
        commands = guide.split("### Copy a replica again")[1].split("```")[1].removeprefix("sh")
        return "set -e" + commands.replace("n3", machine.name)


class Patroni(Manager):
    """Only for stories of the database. It has no address, so the client tries all machines."""

    unit = "patroni"
    all_units = "etcd patroni"
    status_command = "patronictl -c /etc/patroni/config.yml list"
    database_addresses = ("10.77.0.1", "10.77.0.2", "10.77.0.3")

    def roles(self, machine: Machine) -> list[str]:
        """Those of the members that run, and whose lag is known."""
        try:
            members = json.loads(machine.run("curl --silent http://localhost:8008/cluster", 5).output)["members"]
        except (ValueError, KeyError):
            return []
        running = [member for member in members if member["state"] in ("running", "streaming")]
        return [member["role"] for member in running if member.get("lag", 0) != "unknown"]

    def member_count(self, machine: Machine) -> int:
        return len(self.roles(machine))

    def can_promote_all(self, machine: Machine, count: int) -> bool:
        return self.member_count(machine) == count

    def choose_leader(self, machine: Machine) -> None:
        """Its leader is the primary."""

    def process_pattern(self, process: str) -> str:
        return "^[^ ]*etcd" if process == "corosync" else "^[^ ]*python3 [^ ]*patroni"

    def says_all_is_well(self, machine: Machine) -> bool:
        return sorted(self.roles(machine)) == ["leader", "replica", "sync_standby"]

    def remedies(self, machine: Machine) -> list[str]:
        return (
            []
            if machine.run("systemctl is-active etcd patroni | grep -vx active").code
            else ["systemctl start etcd patroni"]
        )

    def repair_copy(self, machine: Machine) -> str:
        return f"patronictl -c /etc/patroni/config.yml reinit shop {machine.name} --force"


MANAGERS: dict[str, Manager] = {"lockstep": Lockstep(), "pacemaker": Pacemaker(), "patroni": Patroni()}
