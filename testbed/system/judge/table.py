#!/usr/bin/python3
"""Reports on the stories that were played, and fails unless they meet the bar.

table.py RESULTS compare NAME...         Lockstep beside Pacemaker
table.py RESULTS database NAME...        Lockstep beside Patroni; it fails for any verdict on Lockstep
table.py RESULTS list MANAGER NAME...    one manager; it only fails for a story without a result
table.py RESULTS self-check NAME...      the stories in the file `self-check`
"""

import statistics
import sys
from pathlib import Path

from results import ONLY_FOR_DATABASE, Result, Verdict

Results = dict[str, Result]

# Each way in which the judge finds something: a verdict, and its subject.
PLANTED = [
    (Verdict.TWICE, "store"),
    (Verdict.TWICE, "address of web"),
    (Verdict.TWICE, "primary"),
    (Verdict.LOST, "db"),
    (Verdict.NOT_BACK, "app"),
    (Verdict.NEEDLESS_FENCING, "n3"),
    (Verdict.UNTRUE, "store"),
    (Verdict.ONCE, "db"),
    (Verdict.UNEQUAL, "n3"),
    (Verdict.FENCED_AGAIN, "n2"),
]


def read(folder: Path, names: list[str], failures: list[str]) -> Results:
    results = {name: result for name in names if (result := Result.read(folder / name))}
    failures.extend(f"{name} has no result on {folder.name}" for name in names if name not in results)
    return results


def fencings(results: Results) -> int:
    return sum(result.fencings for result in results.values())


def outage(results: Results) -> float:
    return sum(result.outage() for result in results.values())


def column(results: Results) -> dict[str, str]:
    played = results.values()
    is_database = any(result.story.startswith("database ") for result in played)
    verdicts = [verdict for verdict in Verdict if is_database or verdict not in ONLY_FOR_DATABASE]
    return {
        "stories": f"{len(played)}",
        **{f"`{verdict}`": f"{sum(verdict in result.verdicts for result in played)}" for verdict in verdicts},
        "fencings": f"{fencings(results)}",
        "stories that end without a machine or a replica": f"{sum(not result.is_whole for result in played)}",
        "outage of a story, median": f"{statistics.median(result.outage() for result in played):.0f} s",
        "outage, total": f"{outage(results):.0f} s",
        "load, median": f"{statistics.median(result.load for result in played):.1f}",
    }


def print_table(managers: dict[str, Results]) -> None:
    if not all(managers.values()):
        return
    columns = [column(results) for results in managers.values()]
    print(f"| | {' | '.join(managers)} |\n|---|{'---|' * len(managers)}")
    for row in columns[0]:
        print(f"| {row} | {' | '.join(values[row] for values in columns)} |")


def compare(lockstep: Results, pacemaker: Results) -> list[str]:
    """The ways in which Lockstep misses the bar."""
    failures = []
    for name, ours in lockstep.items():
        if ours.story != pacemaker[name].story:
            failures.append(f"{name} was a different story for each manager")
        extra = ours.verdicts.keys() - pacemaker[name].verdicts.keys()
        failures += [f"{name}: only Lockstep gets {verdict}: {ours.verdicts[verdict]}" for verdict in sorted(extra)]
    if fencings(lockstep) > fencings(pacemaker):
        failures.append("Lockstep fences more often than Pacemaker")
    if outage(lockstep) > outage(pacemaker) / 2:
        failures.append("Lockstep's outage is more than half of Pacemaker's")
    return failures


def main() -> None:
    folder = Path(sys.argv[1])
    failures: list[str] = []
    match sys.argv[2:]:
        case ["compare", *names]:
            lockstep, pacemaker = (read(folder / manager, names, failures) for manager in ("lockstep", "pacemaker"))
            lockstep = {name: result for name, result in lockstep.items() if name in pacemaker}
            pacemaker = {name: pacemaker[name] for name in lockstep}
            print_table({"Lockstep": lockstep, "Pacemaker": pacemaker})
            failures += compare(lockstep, pacemaker)
        case ["database", *names]:
            lockstep, patroni = (read(folder / manager, names, failures) for manager in ("lockstep", "patroni"))
            print_table({"Lockstep": lockstep, "Patroni": patroni})
            failures += [
                f"{name}: Lockstep gets {result.verdicts}" for name, result in lockstep.items() if result.verdicts
            ]
        case ["list", manager, *names]:
            print_table({manager: read(folder / manager, names, failures)})
        case ["self-check", *names]:
            results = read(folder / "lockstep", names, failures).values()
            for verdict, subject in PLANTED:
                if not any(subject in result.verdicts.get(verdict, {}) for result in results):
                    failures.append(f"the judge has missed {verdict} for {subject}")
        case _:
            sys.exit(__doc__)
    print("\n".join(f"FAILED: {failure}" for failure in failures) or "PASSED")
    sys.exit(bool(failures))


if __name__ == "__main__":
    main()
