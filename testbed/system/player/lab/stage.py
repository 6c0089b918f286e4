"""Sets up the hosts and the cluster of a story, and collects what is left at its end."""

import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from xml.etree import ElementTree

from harness.pacemaker import COROSYNC_LOG
from lab import hosts, lockstep, pacemaker, story, trace

ROOT = os.environ.get("STORY_PACEMAKER", "/var/tmp/lockstep-runtime/pacemaker")


def install_pacemaker() -> None:
    subprocess.run([Path(__file__).with_name("install-pacemaker"), ROOT], check=True)


@contextmanager
def staged(tale: story.Story, folder: str, program: str | None) -> Iterator[story.Player]:
    """A player for this Lockstep, or for the real Pacemaker if there is no program."""
    lab = hosts.Lab(folder, "/" if program else ROOT, program)
    try:
        yield story.Player(tale, lab, (lockstep.Lockstep if program else pacemaker.Pacemaker)(lab, tale))
    finally:
        lab.close()


def state(player):
    """Where everything is in the end: what really runs, and what the cluster says."""
    lines = [*player.problems, *player.seen, *(f"= {line}" for line in player.services())]
    if player.counted:
        calls = [call for call in player.calls() if call.step == player.counted and not trace.interval(call)]
        together = [
            [other.node for other in calls if other.begun <= call.begun < (other.ended or call.begun + 1)]
            for call in calls
        ]
        lines.append(
            f"= at the same time: at most {max(map(len, together))} actions, "
            f"{max(nodes.count(node) for nodes in together for node in nodes)} on one node"
        )
    try:
        status = ElementTree.fromstring(player.cluster.status(player.host()))
    except (ElementTree.ParseError, ValueError) as error:
        return [*lines, f"= no status: {error}"]
    for node in status.findall("nodes/node"):
        flags = [
            flag
            for flag in ("online", "standby", "maintenance", "pending", "unclean", "shutdown")
            if node.get(flag) == "true"
        ]
        lines.append(f"= node {node.get('name')}: {' '.join(flags) or 'offline'}")
    connections = [
        *player.story.others,
        *player.story.guests,
    ]  # what stands in for remote nodes need not have such resources
    for resource in status.findall("resources//resource"):
        if resource.get("id") in connections:
            continue
        flags = [flag for flag in ("blocked", "failed", "failure_ignored", "orphaned") if resource.get(flag) == "true"]
        flags += ["unmanaged"] if resource.get("managed") == "false" else []
        places = [node.get("name") for node in resource.findall("node")]
        lines.append(" ".join([f"= resource {resource.get('id')}: {resource.get('role')}", *places, *flags]))
    for history in status.findall("node_history/node"):
        for resource in history.findall("resource_history"):
            if resource.get("fail-count", "0") != "0" and resource.get("id") not in connections:
                lines.append(
                    f"= failures of {resource.get('id')} on {history.get('name')}: {resource.get('fail-count')}"
                )
    return sorted(lines)


def keep(folder, place, text):
    """Leaves what was said and written down."""
    os.makedirs(place, exist_ok=True)
    for name in os.listdir(folder):
        if name.endswith(".log"):
            shutil.copy(f"{folder}/{name}", place)
        for log in ("/var/log/pacemaker/pacemaker.log", COROSYNC_LOG):
            path = f"{folder}/{name}/upper{log}"
            if os.path.exists(path):
                shutil.copy(path, f"{place}/{name}.{os.path.basename(log)}")
    shutil.copy(f"{folder}/shared/trace", f"{place}/calls")
    if text:
        with open(f"{place}/trace", "w") as file:
            file.write(text)
