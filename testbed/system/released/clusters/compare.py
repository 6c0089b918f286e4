#!/usr/bin/env python3
"""Opens a fixture with a program, and compares all users' data with the answers of the release.

  compare.py PROGRAM FILE

Needs root. After a failure, the folder with the machines' logs stays.
"""

import difflib
import json
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import answers
from answers import Facts
from machines import (
    ROOT,
    Failure,
    Machines,
    enter,
    get,
    is_controller,
    node_status,
    request,
    run_in_namespaces,
    settings,
    wait_until,
)

# The exit code of a machine whose node was removed.
REMOVED = 66
MAX_SHOWN = 30


def unpack(file: Path) -> Path:
    folder = Path(tempfile.mkdtemp(prefix="lockstep-fixture-", dir="/var/tmp"))
    subprocess.run(["tar", "--extract", "--file", file, "--directory", folder], check=True)
    return folder


class Reopened(Machines):
    """All machines of a fixture, started again."""

    def __init__(self, program: Path) -> None:
        super().__init__(program)
        self.recorded: Facts = json.loads((ROOT / "answers.json").read_text())
        self.nodes = sorted(file.parent.name for file in ROOT.glob("*/lockstep.toml"))
        self.controllers = [node for node in self.nodes if is_controller(node)]

    def take_up(self) -> None:
        """Starts the machines, and waits until the cluster is at rest after a plan of its own."""
        for node in self.nodes:
            self.start(node)
        last_plan = answers.plan_numbers(self.recorded)[-1]
        wait_until("a new plan is made", lambda: get("/v1/history?last=1")[-1]["transition"] > last_plan)
        for node in self.nodes:
            self.wait_for(node)
        self.settle()

    def wait_for(self, node: str) -> None:
        """Waits until a node has joined, or has ended if it was removed. A held node only connects."""
        recorded, process = self.recorded.get(f"node {node}"), self.processes[node]
        field = "online" if recorded is None or recorded["online"] else "connected"

        def has_arrived() -> bool:
            return any(node_status(node, controller).get(field) for controller in self.controllers)

        wait_until(f"{node} is {field}, or ends", lambda: process.poll() is not None or has_arrived())
        if recorded is None and process.poll() != REMOVED:
            raise Failure(f"the removed node {node} is not refused")
        if recorded is not None and process.poll() is not None:
            raise Failure(f"{node} has ended with {process.returncode}; -9 means that it was fenced")

    def resume(self) -> None:
        """Ends the maintenance as the manual says, and waits until each service has been monitored."""
        if any('name="maintenance-mode" value="true"' in line for line in self.recorded["configuration"]):
            self.run("option", "set", "maintenance-mode=false", "--force")
            self.settle()
        wait_until("each service is monitored", lambda: not unmonitored_services())
        self.settle()


def unmonitored_services() -> set[tuple[str, str]]:
    resources = get("/v1/status")["resources"]
    services = [resource for resource in resources if resource["agent"].startswith("ocf:")]
    running = {(it["id"].split(":")[0], active["node"]) for it in services for active in it["active"]}
    return running - {(call["resource"], call["node"]) for call in answers.agent_calls() if call["phase"] == "end"}


def is_new_plan(key: str, recorded: Facts) -> bool:
    return key.startswith("plan ") and int(key.removeprefix("plan ")) > answers.plan_numbers(recorded)[-1]


def differences(recorded: Facts, now: Facts) -> Iterator[str]:
    for key in recorded | now:
        expected, found = recorded.get(key), now.get(key)
        if found == expected or is_new_plan(key, recorded):
            continue
        if isinstance(expected, list) and isinstance(found, list):
            lines = difflib.unified_diff([*map(str, expected)], [*map(str, found)], n=0, lineterm="")
            yield "\n    ".join([f"{key}:", *list(lines)[2:MAX_SHOWN]])
        else:
            yield f"{key}: expected {json.dumps(expected)}, found {json.dumps(found)}"


def input_differences(cluster: Reopened, node: str) -> Iterator[str]:
    """Each input has the recorded configuration, and gives the recorded digest. Its status may be rebuilt."""
    api = ["--api", settings(node)["api"]]
    replayed = cluster.run("history", "replay", "--all", *api, codes=tuple(range(256)))
    digests = dict(re.findall(r"^plan (\d+) \[(\w+)\]: equal$", replayed, re.MULTILINE))
    rebuilt = 0
    for number in answers.plan_numbers(cluster.recorded):
        recorded = (ROOT / f"inputs/{number}.xml").read_text()
        try:
            now = request(f"/v1/history/{number}/cib", node=node)
        except Failure as failure:
            yield f"plan {number} has no input: {failure}"
            continue
        rebuilt += now != recorded
        if answers.configuration(now) != answers.configuration(recorded):
            yield f"the input of plan {number} has another configuration"
        if digests.get(str(number)) != (cluster.recorded[f"plan {number}"]["digest"] or "refused"):
            yield f"the input of plan {number} does not give its digest"
    if rebuilt:
        print(f"note: on {node}, {rebuilt} inputs differ from the recorded text")


def find_problems(program: Path) -> Iterator[str]:
    cluster = Reopened(program)
    cluster.take_up()
    files = answers.file_facts()
    for node in cluster.controllers:
        found = [*differences(cluster.recorded, answers.cluster_facts(node) | files)]
        yield from (f"{node}: {problem}" for problem in [*found, *input_differences(cluster, node)])
    cluster.resume()
    for change in answers.service_changes():
        yield f"the services are not taken up as they are: {change}"
    placement = {key: value for key, value in cluster.recorded.items() if key.startswith("resource ")}
    yield from (f"in the end, {it}" for it in differences(placement, answers.placement_facts()))


def compare(program: Path) -> None:
    problems: list[str] = []
    try:
        for problem in find_problems(program):
            problems.append(problem)  # noqa: PERF402 - a failed step must not hide the earlier problems.
    except Failure as failure:
        problems.insert(0, str(failure))
    (ROOT / "problems.txt").write_text("".join(f"{problem}\n" for problem in problems))
    if problems:
        raise Failure("\n  ".join([f"{len(problems)} problems", *problems[:MAX_SHOWN]]))


def main() -> None:
    match sys.argv[1:]:
        case ["--inside", program, inside]:
            enter(Path(inside))
            compare(Path(program))
        case [program, file]:
            folder = unpack(Path(file))
            try:
                run_in_namespaces("--inside", Path(program).resolve(), folder)
            except Failure:
                raise Failure(f"{file} does not open whole: {folder} has the logs, and problems.txt") from None
            shutil.rmtree(folder)
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"FAILED: {failure}")
