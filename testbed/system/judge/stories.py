#!/usr/bin/python3
"""Stories: a few faults and actions of an operator that overlap. As a program, it prints the story of a seed.

A story is written as words. A step is START+SECONDS:KIND:ARGUMENT…: `2+10:cut:n1:n3` begins after 2 s, and is undone 10 s
later. The first word may be `pair`, for two machines, or `database`, for PostgreSQL alone. `leader:n2` names Lockstep's
first leader, and `bound:90` gives the seconds in which the services have to be back.
"""

import random
import sys
from dataclasses import dataclass, replace

TRIO = ("n1", "n2", "n3")
SERVICES = ("web", "db", "store", "app")
# Pacemaker's names. managers.py says which of Lockstep's processes has each job.
PROCESSES = ("corosync", "controld", "based", "schedulerd", "execd", "fenced", "attrd", "pacemakerd")

# The letters are the arguments of each kind: a machine, another machine, a process, a service, a tool.
NETWORK_FAULTS = {"partition": "m", "deaf": "m", "mute": "m", "cut": "mo", "loss": "m"}
MACHINE_FAULTS = {"power-off": "m", "freeze": "m", "kill": "mp", "pause": "mp"} | NETWORK_FAULTS
SERVICE_FAULTS = {"kill-service": "s", "hang-service": "s", "delete-address": "s"}
BOARD_FAULTS = {"unreachable-board": "m", "slow-board": "m"}
FAULTS = MACHINE_FAULTS | SERVICE_FAULTS | BOARD_FAULTS
# Only for stories of the database. The last two wait for their moment, which is a promotion or the machine's next boot.
DATABASE_FAULTS = {
    "lag": "m",
    "kill-backend": "m",
    "stall-recovery": "m",
    "full-disk": "m",
    "power-off-successor": "",
    "power-off-at-return": "m",
}
ACTIONS = {
    "standby": "mt",
    "maintenance": "mt",
    "maintenance-mode": "t",
    "cleanup": "st",
    "refresh": "st",
    "move": "smt",
    "disable": "st",
    "unmanage": "st",
    "parameter": "st",
    "restart": "m",
    "stop": "m",
    "reboot": "m",
    "stop-all": "",
}
# No seed has this kind. It types a command on a machine, with commas for blanks.
BY_HAND = {"by-hand": "mc"}

SHORT_SECONDS, LONG_SECONDS = (3, 6, 10, 15, 20), (70, 130)
DEFAULT_BOUND = 90.0


@dataclass(frozen=True)
class Step:
    start: float
    seconds: float
    kind: str
    arguments: tuple[str, ...]

    @staticmethod
    def parse(text: str) -> "Step":
        times, kind, *arguments = text.split(":")
        letters = (FAULTS | DATABASE_FAULTS | ACTIONS | BY_HAND).get(kind)
        if letters is None or len(letters) != len(arguments):
            raise ValueError(f"{text} is not a step: {__file__} lists the kinds and their arguments")
        start, seconds = times.split("+")
        return Step(float(start), float(seconds), kind, tuple(arguments))

    def __str__(self) -> str:
        return ":".join([f"{self.start:g}+{self.seconds:g}", self.kind, *self.arguments])


@dataclass(frozen=True)
class Story:
    machines: tuple[str, ...]
    leader: str
    steps: tuple[Step, ...]
    bound: float = DEFAULT_BOUND
    services: tuple[str, ...] = SERVICES

    @staticmethod
    def parse(text: str) -> "Story":
        words = text.removeprefix("pair ").removeprefix("database ").split()
        settings = dict(word.split(":") for word in words if word.startswith(("leader:", "bound:")))
        return Story(
            machines=TRIO[:2] if text.startswith("pair ") else TRIO,
            leader=settings.get("leader", "n1"),
            steps=tuple(Step.parse(word) for word in words if word.split(":")[0] not in settings),
            bound=float(settings.get("bound", DEFAULT_BOUND)),
            services=("db",) if text.startswith("database ") else SERVICES,
        )

    def __str__(self) -> str:
        pair = ["pair"] if self.machines != TRIO else []
        database = ["database"] if self.services != SERVICES else []
        return " ".join([*pair, *database, f"leader:{self.leader}", *map(str, self.steps)])


def story_of(seed: int) -> Story:
    """A quarter of the stories have no fault, and a fifth have a pair. Steps tend to meet on one machine."""
    dice = random.Random(seed)
    machines = TRIO[:2] if dice.random() < 0.2 else TRIO
    share_of_faults = dice.choice((0, 0.5, 0.6, 0.8))
    favourite, start = dice.choice(machines), 0.0
    steps: list[Step] = []
    for _ in range(dice.choice((2, 3, 3, 4, 4, 4))):
        is_fault = dice.random() < share_of_faults
        kind = dice.choice([*FAULTS, "power-off", "kill", "pause"] if is_fault else [*ACTIONS])
        machine = dice.choice((favourite, *machines))
        choices = {
            "m": (machine,),
            "o": tuple(other for other in machines if other != machine),
            "p": PROCESSES,
            "s": SERVICES[:2] if kind == "delete-address" else SERVICES,
            "t": ("pcs", "native"),
        }
        arguments = tuple(dice.choice(choices[letter]) for letter in (FAULTS | ACTIONS)[kind])
        seconds = dice.choice(LONG_SECONDS if is_fault and dice.random() < 0.15 else SHORT_SECONDS)
        steps.append(Step(start, seconds, kind, arguments))
        # A board's fault only matters while a fencing is due.
        if kind in MACHINE_FAULTS and dice.random() < 0.25:
            steps.append(Step(start, dice.choice((15, 40, 70)), dice.choice([*BOARD_FAULTS]), (machine,)))
        start = round(start + dice.uniform(0, min(seconds, 6)), 1)
    return Story(machines, dice.choice(machines), tuple(steps))


def database_story_of(seed: int) -> Story:
    """Two faults that overlap. At least one of them hits n1, which begins as the primary."""
    dice = random.Random(seed)
    anywhere = ["partition", "cut", "power-off", "kill-backend", "full-disk"]

    def fault(kind: str, machine: str, start: float) -> Step:
        choices = {"m": (machine,), "o": tuple(other for other in TRIO if other != machine)}
        arguments = tuple(dice.choice(choices[letter]) for letter in (FAULTS | DATABASE_FAULTS)[kind])
        # A recovery has to outlast the monitor's timeout.
        return Step(start, 45 if kind == "stall-recovery" else dice.choice((10, 15, 20, 30)), kind, arguments)

    delay = round(dice.uniform(0, 8), 1)
    main = fault(dice.choice([*anywhere, "partition", "power-off", "stall-recovery"]), "n1", 0)
    ends_the_primary = main.kind not in ("cut", "kill-backend")
    in_recovery = ["slow-board", "power-off-successor", "power-off-at-return"] if ends_the_primary else []
    kind = dice.choice([*anywhere, "lag", "lag", *in_recovery])
    if kind in in_recovery:
        steps = (main, fault(kind, "n1", 0))
    elif dice.random() < 0.5:
        steps = (main, fault(kind, dice.choice(TRIO[1:]), delay))
    else:
        steps = (fault(kind, dice.choice(TRIO[1:]), 0), replace(main, start=delay))
    return Story(TRIO, dice.choice(TRIO), steps, services=("db",))


if __name__ == "__main__":
    print((database_story_of if sys.argv[2:] == ["database"] else story_of)(int(sys.argv[1])))
