"""Begins and undoes the steps of a story."""

import subprocess
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor

from clients import ADDRESSES, WRITERS
from machines import Log, Machine, State, wait_for
from managers import Lockstep, Manager
from stories import BOARD_FAULTS, DATABASE_FAULTS, MACHINE_FAULTS, NETWORK_FAULTS, Step

# The packets between machines that each fault drops. Clients still reach all machines.
DROPPED = {
    "partition": ("iifname vb-{0}", "oifname vb-{0}"),
    "deaf": ("oifname vb-{0}",),
    "mute": ("iifname vb-{0}",),
    "cut": ("iifname vb-{0} oifname vb-{1}", "iifname vb-{1} oifname vb-{0}"),
    "loss": ("iifname vb-{0} numgen random mod 100 < 25", "oifname vb-{0} numgen random mod 100 < 25"),
    "lag": ("oifname vb-{0} tcp sport 5432",),
}
# The arguments of pcs that begin each action, and those that undo it.
BEGIN = {
    "standby": "node standby {0}",
    "maintenance": "node maintenance {0}",
    "maintenance-mode": "property set maintenance-mode=true",
    "cleanup": "resource cleanup {0}",
    "refresh": "resource refresh {0}",
    "move": "resource move-with-constraint {0} {1} {role}",
    "disable": "resource disable {0}",
    "unmanage": "resource unmanage {0}",
    "parameter": "resource update {parameter}",
}
UNDO = {
    "standby": "node unstandby {0}",
    "maintenance": "node unmaintenance {0}",
    "maintenance-mode": "property set maintenance-mode=false",
    "move": "resource clear {0}",
    "disable": "resource enable {0}",
    "unmanage": "resource manage {0}",
}
# The words in which Lockstep's own commands differ.
NATIVE = {"unstandby": "online", "unmaintenance": "ready", "property": "option", "move-with-constraint": "move"}
PARAMETERS = {
    "web": "address arp_count=4",
    "db": "db maxlag=99000000",
    "store": "store label=1",
    "app": "store label=2",
}
# The arguments with which pkill finds each service.
PROGRAMS = {"web": "-x nginx", "db": "-x postgres"} | {name: f"-f '^[^ ]*python3 .*writer {name}'" for name in WRITERS}
PSQL = "runuser -u postgres -- env -C / psql -XAtq"
KILL_BACKEND = "pkill -KILL --oldest -f '^postgres: .*clinic clinic'"
STARTUP = "-f '^postgres: .*startup'"
# In seconds: how long a fault waits for its moment.
MOMENT_TIME = 60


class Player:
    def __init__(self, machines: dict[str, Machine], manager: Manager, log: Log) -> None:
        self.machines, self.manager, self.log = machines, manager, log
        # The machine that each fault of a service has hit.
        self.hosts: dict[Step, str] = {}
        # When each fault that waits for its moment has begun.
        self.late_starts: dict[Step, float] = {}
        # The steps that still have to be undone.
        self.pending: set[Step] = set()

    def play(self, step: Step, zero: float) -> None:
        time.sleep(max(0, zero + step.start - time.monotonic()))
        self.log(f"STEP {step}")
        self.pending.add(step)
        self.begin(step)
        time.sleep(max(0, self.late_starts.get(step, zero + step.start) + step.seconds - time.monotonic()))
        self.log(f"END of {step}")
        self.undo(step)

    def touched_by(self, step: Step) -> Iterable[str]:
        """The machines that a manager may fence because of this step. A pair cannot tell whose cable is broken."""
        if step.kind in NETWORK_FAULTS and len(self.machines) == 2:
            return self.machines
        if step.kind in MACHINE_FAULTS or DATABASE_FAULTS.get(step.kind):
            return step.arguments
        return [self.hosts[step]] if step in self.hosts else []

    def type(self, command: str, *names: str, seconds: int = 20) -> str | None:
        """Tries these machines in turn, by default all. Returns the one on which the command has worked."""
        for name in names or self.machines:
            answer = self.machines[name].run(command, seconds)
            if answer.code == 0:
                self.log(f"{name}# {command}")
                return name
            if answer.output or answer.code != 1:
                self.log(f"{name}# {command} -> {answer.code} {' '.join(answer.output.split())[:160]}")
        return None

    def begin(self, step: Step) -> None:
        match step.kind, *step.arguments:
            case kind, *_ if kind in BEGIN:
                self.type(self.command(BEGIN[kind], step))
            case kind, *ends if kind in DROPPED:
                rules = "".join(f"ether type ip {rule.format(*ends)} drop; " for rule in DROPPED[kind])
                chain = f"chain cable {{ type filter hook forward priority 0; {rules}}}"
                subprocess.run(["nft", f"table bridge step{id(step)} {{ {chain}; }}"], check=True)
            case kind, name if kind in BOARD_FAULTS:
                for path in self.machines[name].board_files(kind.removesuffix("-board")).values():
                    path.touch()
            case "power-off", name:
                self.machines[name].cut_power()
            case "freeze", name:
                self.machines[name].suspend()
            case "kill", name, process:
                self.type(f"pkill -KILL -f '{self.manager.process_pattern(process)}'", name)
            case "pause", name, process:
                self.type(f"pkill -STOP -f '{self.manager.process_pattern(process)}'", name)
            case "kill-service", service:
                self.strike(step, f"pkill -KILL {PROGRAMS[service]}")
            case "hang-service", service:
                self.strike(step, f"pkill -STOP {PROGRAMS[service]}")
            case "delete-address", service:
                self.strike(step, f"ip address delete {ADDRESSES[service]}/24 dev host0 2>&- || exit 1")
            case "stop" | "stop-all", *names:
                self.type_on_each(f"systemctl stop {self.manager.all_units}", names)
            case "restart", name:
                self.type(f"systemctl restart --no-block {self.manager.unit}", name)
            case "reboot", name:
                machine = self.machines[name]
                machine.is_rebooting = machine.state is State.RUNNING
                self.type("systemctl reboot", name)
            case "by-hand", name, command:
                self.type(command.replace(",", " "), name)
            case _:
                self.begin_database_fault(step)

    def begin_database_fault(self, step: Step) -> None:
        match step.kind, *step.arguments:
            case "kill-backend", name:
                self.type(KILL_BACKEND, name)
            case "stall-recovery", name:
                # The rows give the recovery something to replay.
                self.type(
                    f"{PSQL} -c 'set synchronous_commit = off; select generate_series(1, 200000) into bulk'", name
                )
                self.type(f"{KILL_BACKEND}; until pkill -STOP {STARTUP}; do :; done", name, seconds=5)
            case "full-disk", name:
                self.type("cat /dev/zero >/srv/db/ballast 2>&-; true", name)
                # As under load, the log soon needs another file.
                switch = "-c \"select pg_logical_emit_message(false, '', ''), pg_switch_wal()\" "
                self.type(f"test ! -e /srv/db/standby.signal && {{ timeout 3 {PSQL} {switch * 3}; true; }}")
            case ("power-off-successor",):
                others = [machine for machine in self.machines.values() if machine.name != "n1"]
                is_primary = "test ! -e /srv/db/standby.signal -a -e /srv/db/postmaster.pid"
                self.cut_power_of(step, lambda: next((one for one in others if one.run(is_primary).code == 0), None))
            case "power-off-at-return", name:
                machine = self.machines[name]
                if wait_for(lambda: machine.state is State.OFF, MOMENT_TIME):
                    is_recovering = "pgrep -x 'postgres|pg_rewind'"
                    self.cut_power_of(step, lambda: machine if machine.run(is_recovering).code == 0 else None)

    def cut_power_of(self, step: Step, find: Callable[[], Machine | None]) -> None:
        end = time.monotonic() + MOMENT_TIME
        while not (machine := find()):
            if time.monotonic() > end:
                self.log(f"the moment for {step} has not come")
                return
            time.sleep(0.1)
        self.log(f"{machine.name} loses its power")
        machine.cut_power()
        self.hosts[step], self.late_starts[step] = machine.name, time.monotonic()

    def undo(self, step: Step) -> None:
        """The step stays pending if this has to be tried again."""
        is_done = True
        match step.kind, *step.arguments:
            case kind, *_ if kind in UNDO:
                is_done = self.type(self.command(UNDO[kind], step)) is not None
            case kind, *_ if kind in DROPPED:
                subprocess.run(["nft", f"delete table bridge step{id(step)}"], check=True)
            case kind, name if kind in BOARD_FAULTS and not self.is_continued(step):
                for path in self.machines[name].board_files(kind.removesuffix("-board")).values():
                    path.unlink(missing_ok=True)
            case "power-off", name:
                self.machines[name].restore_power()
            case "power-off-successor" | "power-off-at-return", *_ if step in self.hosts:
                self.machines[self.hosts[step]].restore_power()
            case "stall-recovery", name:
                self.wake(STARTUP, name)
            case "full-disk", name:
                (self.machines[name].folder / "root/srv/db/ballast").unlink(missing_ok=True)
            case "freeze", name:
                self.machines[name].resume()
            case "pause", name, process:
                is_done = self.wake(f"-f '{self.manager.process_pattern(process)}'", name)
            case "hang-service", service if step in self.hosts:
                is_done = self.wake(PROGRAMS[service], self.hosts[step])
            case "stop" | "stop-all", *names:
                is_done = self.type_on_each(f"systemctl start --no-block {self.manager.all_units}", names)
        if is_done:
            self.pending.discard(step)

    def is_continued(self, step: Step) -> bool:
        """Whether another step keeps the same fault up."""
        return any((other.kind, other.arguments) == (step.kind, step.arguments) for other in self.pending - {step})

    def command(self, template: str, step: Step) -> str:
        subject, *others = step.arguments
        words = template.format(
            "db-clone" if subject == "db" else subject,
            *others,
            role="--promoted" if subject == "db" else "",
            parameter=PARAMETERS.get(subject),
        ).split()
        if step.arguments[-1] == "native" and isinstance(self.manager, Lockstep):
            return " ".join(["lockstep", *(NATIVE.get(word, word) for word in words)])
        return " ".join(["pcs", *words])

    def strike(self, step: Step, command: str) -> None:
        """Finds the machine on which the command hits a service. Of PostgreSQL, that is the primary."""
        only_primary = "test ! -e /srv/db/standby.signal && " if step.arguments == ("db",) else ""
        if host := self.type(only_primary + command):
            self.hosts[step] = host

    def wake(self, processes: str, name: str) -> bool:
        is_frozen = self.machines[name].state is State.FROZEN
        self.type(f"pkill -CONT {processes}", name)
        return not is_frozen

    def type_on_each(self, command: str, names: list[str]) -> bool:
        with ThreadPoolExecutor() as pool:
            return all(pool.map(lambda name: self.type(command, name, seconds=45), names or self.machines))
