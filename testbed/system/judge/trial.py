#!/usr/bin/python3
"""trial.py MANAGER WORK RESULTS: plays the story in the folder RESULTS on a cluster that cluster.sh has set up."""

import os
import re
import sys
import threading
import time
import traceback
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import groupby
from pathlib import Path

from clients import Clients, Span
from copies import Copies
from machines import Machine, wait_for
from managers import MANAGERS, Manager, crm_mon
from results import Result, Verdict
from steps import UNDO, Player
from stories import SERVICES, Step, Story

# In seconds: for the services to start; for which they have to be served before a story ends; for the machines to be back;
# for a remedy to help; for which a status may say that all is well during an outage.
START_TIME, STEADY_TIME, REJOIN_TIME, REMEDY_TIME, UNTRUE_TIME = 240, 8, 45, 45, 10
# How often the operator ends modes again that are still in force.
MOST_REPEATS = 3
MODES = re.compile(
    r'name="(standby|maintenance|maintenance-mode)" value="(on|true)"|value="Stopped"'
    r'|name="is-managed" value="false"|id="cli-'
)


def is_hang(step: Step, service: str) -> bool:
    return (step.kind, *step.arguments) == ("hang-service", service)


class Trial:
    def __init__(self, manager: Manager, work: Path, story: Story) -> None:
        self.manager, self.story = manager, story
        self.events: list[tuple[float, str]] = []
        self.machines = {name: Machine(name, work / name, self.log) for name in story.machines}
        # For each machine, whether it said during an outage that all is well.
        self.denials: dict[str, list[tuple[float, bool]]] = {name: [] for name in story.machines}
        self.ended = threading.Event()
        self.clients = Clients(work / "vm", story, list(manager.database_addresses), self.ended)
        self.player = Player(self.machines, manager, self.log)
        self.zero = time.monotonic()
        for machine in self.machines.values():
            threading.Thread(target=machine.supply, args=[self.ended], daemon=True).start()

    def log(self, text: str) -> None:
        self.events.append((time.monotonic(), text))

    def is_whole(self) -> bool:
        count = len(self.machines)
        return self.clients.replica_count() == count - 1 and self.manager.member_count(self.machines["n1"]) == count

    def is_ready(self) -> bool:
        first = self.machines["n1"]
        if self.clients.unserved(1.5) or not self.is_whole() or not self.manager.says_all_is_well(first):
            return False
        return self.manager.can_promote_all(first, len(self.machines))

    def log_places(self) -> None:
        status = crm_mon(self.machines["n1"])
        places = [
            f"{resource.get('id')} on {node.get('name')}"
            for resource in status.iterfind("resources//resource")
            for node in resource
            if resource.get("id") in ("server", "store") or resource.get("role") == "Promoted"
        ]
        leaders = [f"leader {leader.get('name')}" for leader in status.iterfind("summary/current_dc")]
        self.zero = time.monotonic()
        self.log(f"{time.strftime('%T')}: {', '.join(places + leaders)}")

    def ask_for_status(self, machine: Machine) -> None:
        asked = time.monotonic()
        is_denied = bool(self.clients.unserved(1.5)) and self.manager.says_all_is_well(machine)
        self.denials[machine.name].append((asked, is_denied))

    def is_in_a_mode(self) -> bool:
        answers = (machine.run("cibadmin --query --scope configuration", 5) for machine in self.machines.values())
        has_mode = (bool(MODES.search(answer.output)) for answer in answers if answer.code == 0)
        return next(has_mode, False) and all(has_mode)

    def await_recovery(self) -> None:
        """Undoes the remaining steps, and waits until all services are served and all machines are back."""
        healed, repeats = time.monotonic(), 0
        while (waited := time.monotonic() - healed) < self.story.bound + STEADY_TIME:
            time.sleep(2)
            for step in [step for step in self.story.steps if step in self.player.pending]:
                self.player.undo(step)
            if self.is_in_a_mode():
                if repeats < MOST_REPEATS and not self.player.pending:
                    self.log("a mode is still in force, so the operator ends it again")
                    healed, repeats = time.monotonic(), repeats + 1
                    self.player.pending.update(step for step in self.story.steps if step.kind in UNDO)
            elif waited > 4 and not self.clients.unserved(STEADY_TIME) and (waited > REJOIN_TIME or self.is_whole()):
                return

    def try_remedies(self) -> str:
        remedies = next(filter(None, map(self.manager.remedies, self.machines.values())), None)
        if not remedies:
            return "the status has no remedy"
        for remedy in remedies:
            self.player.type(remedy)
        has_helped = wait_for(lambda: not self.clients.unserved(3), REMEDY_TIME)
        return f"{'back' if has_helped else 'still down'} after {remedies}"

    def denied(self, service: str, outage: Span) -> Span | None:
        """A long time in this outage for which a machine said that all is well. No monitor sees a hang at once."""
        steps = [step for step in self.story.steps if is_hang(step, service)]
        hangs = [Span(self.zero + step.start, self.zero + step.start + step.seconds) for step in steps]
        for denials in self.denials.values():
            heard = [
                (at, is_denied and not any(begin < at < end for begin, end in hangs))
                for at, is_denied in denials
                if outage.begin < at < outage.end
            ]
            for is_denied, run in groupby(heard, lambda answer: answer[1]):
                times = [at for at, _ in run]
                if is_denied and times[-1] - times[0] > UNTRUE_TIME:
                    return Span(times[0], times[-1])
        return None

    def describe(self, span: Span) -> str:
        return f"from {span.begin - self.zero:.1f} to {span.end - self.zero:.1f} s"

    def play(self) -> None:
        if not wait_for(self.is_ready, START_TIME):
            sys.exit(f"FAILED: the services have not started\n{self.statuses()}")
        self.manager.choose_leader(self.machines[self.story.leader])
        self.log_places()
        for machine in self.machines.values():
            self.clients.repeat(partial(self.ask_for_status, machine), 2)
        with ThreadPoolExecutor(len(self.story.steps)) as pool:
            list(pool.map(partial(self.player.play, zero=self.zero), self.story.steps))
        self.await_recovery()

    def judge(self) -> Result:
        down, end = self.clients.unserved(3), time.monotonic()
        outages = {service: self.clients.outages(service, self.zero, end) for service in self.story.services}
        untrue: dict[str, str] = {}
        for service, spans in outages.items():
            for span in spans:
                self.events.append((span.begin, f"    {service} is out for {span.end - span.begin:.1f} s"))
                if denial := self.denied(service, span):
                    untrue[service] = self.describe(denial)
        touched = {name for step in self.story.steps for name in self.player.touched_by(step)}
        fencings = {name: machine.fencings for name, machine in self.machines.items() if machine.fencings}
        is_whole = self.is_whole()
        self.log(f"the story ends\n{self.statuses()}" if down or not is_whole else "the story ends")
        remedy = self.try_remedies() if down else ""
        lost = self.clients.lost_count()
        verdicts = {
            Verdict.TWICE: {subject: self.describe(span) for subject, span in self.clients.twice().items()},
            Verdict.LOST: {"db": f"{lost} of {len(self.clients.acknowledged)} writes"} if lost else {},
            Verdict.NOT_BACK: dict.fromkeys(down, remedy),
            Verdict.NEEDLESS_FENCING: {
                name: f"{count} times" for name, count in fencings.items() if name not in touched
            },
            Verdict.UNTRUE: untrue,
        }
        if lost is None:
            verdicts[Verdict.NOT_BACK].setdefault("db", "its rows cannot be read")
        return Result(
            story=str(self.story),
            verdicts={verdict: subjects for verdict, subjects in verdicts.items() if subjects},
            fencings=sum(fencings.values()),
            outages={service: sum(end - begin for begin, end in spans) for service, spans in outages.items()},
            is_whole=is_whole,
            load=os.getloadavg()[0],
        )

    def statuses(self) -> str:
        command = self.manager.status_command
        return "\n".join(f"{name}# {command}\n{machine.run(command).output}" for name, machine in self.machines.items())

    def timeline(self) -> str:
        return "".join(f"{at - self.zero:6.1f} {text}\n" for at, text in sorted(self.events))


class DatabaseTrial(Trial):
    """Also judges the replicas, and each single fencing."""

    def __init__(self, manager: Manager, work: Path, story: Story) -> None:
        super().__init__(manager, work, story)
        self.copies = Copies(self.clients, story.machines)

    def is_in_a_mode(self) -> bool:
        return False

    def is_whole(self) -> bool:
        return super().is_whole() and not self.copies.differences()

    def repair_copies(self) -> None:
        """Gives an operator two attempts, because a cleanup may only show that a new copy is needed."""
        for _ in range(2):
            for name in self.copies.differences():
                machine = self.machines[name]
                for remedy in (*self.manager.remedies(machine), self.manager.repair_copy(machine)):
                    self.player.type(remedy, name, seconds=90)
            if wait_for(lambda: not self.copies.differences(), REMEDY_TIME):
                return

    def judge(self) -> Result:
        result = super().judge()
        if Verdict.NOT_BACK not in result.verdicts:
            self.repair_copies()
        faults = Counter(name for step in self.story.steps for name in self.player.touched_by(step))
        once = self.copies.held_once()
        verdicts = {
            Verdict.ONCE: {"db": f"{len(once)} of {len(self.clients.acknowledged)} writes"} if once else {},
            Verdict.UNEQUAL: self.copies.differences(),
            Verdict.FENCED_AGAIN: {
                name: f"{machine.fencings} times"
                for name, machine in self.machines.items()
                if machine.fencings > faults[name] > 0
            },
        }
        result.verdicts |= {verdict: subjects for verdict, subjects in verdicts.items() if subjects}
        return result


def end_without_result(failure: threading.ExceptHookArgs) -> None:
    """A story whose board or client has crashed proves nothing."""
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def main() -> None:
    manager, work, folder = sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3])
    threading.excepthook = end_without_result
    story = Story.parse((folder / "story").read_text())
    trial = (Trial if story.services == SERVICES else DatabaseTrial)(MANAGERS[manager], work, story)
    trial.play()
    result = trial.judge()
    trial.ended.set()
    (folder / "timeline").write_text(trial.timeline())
    result.write(folder)
    print(f"--> {manager}, {folder.name}: {result.story}\n{trial.timeline()}{result.summary()}\n")


if __name__ == "__main__":
    main()
