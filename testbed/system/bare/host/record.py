"""The record of what ran where, and of the power switch, in the folder that all hosts share."""

import fcntl
import json
import socket
import subprocess
import time
from collections import Counter
from dataclasses import dataclass
from itertools import combinations
from pathlib import Path

import services

SIGHTINGS = Path("/testbed/sightings")
ALLOWED_FENCINGS = Path("/testbed/allowed-fencings")
WITNESS = Path("/testbed/witness.jsonl")
# The time of this file is before the start of Lockstep, which may be quicker than the watcher's.
WATCHED_SINCE = Path("/run/watched-since")
WATCHER = f"sh -c 'touch {WATCHED_SINCE}; setsid --fork /testbed/bin/bare watch'"


@dataclass
class Run:
    """A time for which a machine had a thing without a break. All hosts share the monotonic clock."""

    thing: str
    machine: str
    first: float
    last: float


def append(file: Path, line: str) -> None:
    with file.open("a") as opened:
        opened.write(line + "\n")


def lines(file: Path) -> list[str]:
    """Leaves out a line that is still being written."""
    return file.read_text().split("\n")[:-1] if file.exists() else []


def install_watcher() -> None:
    """Starts the watcher now, and before Lockstep after each boot."""
    folder = Path("/etc/systemd/system/lockstep.service.d")
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "0-watcher.conf").write_text(f"[Service]\nExecStartPre={WATCHER}\n")
    subprocess.run(f"{WATCHER} >/var/log/watcher.log 2>&1", shell=True, check=True)


def watch() -> None:
    """A run lasts from after its first sighting until before its last one, so a slow watcher only shortens it."""
    lock = open("/run/watcher.lock", "w")
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return
    booted = WATCHED_SINCE.stat().st_mtime
    since: dict[str, float] = {}
    while True:
        before = time.monotonic()
        things = set(services.things_here(booted))
        since = {thing: since.get(thing, time.monotonic()) for thing in things}
        for thing, first in since.items():
            append(SIGHTINGS, f"{thing} {socket.gethostname()} {first} {before}")
        time.sleep(0.2)


def runs(thing: str) -> list[Run]:
    """In the order of their beginnings."""
    sightings = (line.split() for line in lines(SIGHTINGS) if line.startswith(f"{thing} "))
    ends = {(float(first), machine): float(last) for _, machine, first, last in sightings}
    return [Run(thing, machine, first, last) for (first, machine), last in sorted(ends.items())]


def double_runs(thing: str) -> list[str]:
    return [
        f"{thing} ran on {earlier.machine} and {later.machine} at once, for {overlap:.1f} s"
        for earlier, later in combinations(runs(thing), 2)
        if (overlap := min(earlier.last, later.last) - later.first) > 0
    ]


def allow_fencing(machine: str) -> None:
    append(ALLOWED_FENCINGS, machine)


def needless_fencings() -> list[str]:
    """Each running machine that was switched off, unless the guide or a fault has asked for that."""
    off: set[str] = set()
    cuts: Counter[str] = Counter()
    for event in map(json.loads, lines(WITNESS)):
        machine = event["node"]
        if event["action"] == "on":
            off.discard(machine)
        elif event["action"] == "off" and machine not in off:
            off.add(machine)
            cuts[machine] += 1
    return [f"the healthy machine {machine} was fenced" for machine in cuts - Counter(lines(ALLOWED_FENCINGS))]
