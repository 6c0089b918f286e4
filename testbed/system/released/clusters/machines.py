"""Runs the machines of a fixture as processes, in network, mount, pid and UTS namespaces of their own."""

import json
import os
import socket
import subprocess
import sys
import time
import tomllib
import urllib.error
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "lib"))

from harness.api import urlopen

# The place of a fixture inside the namespaces. Configuration files and the fence device name it.
ROOT = Path("/var/lib/fixture")
SECRETS = Path("/var/lib/pacemaker/lrm/secrets")
# The agents append each of their calls to this file.
CALLS = ROOT / "calls.jsonl"
TIMEOUT_S = 60


class Failure(Exception):
    """A step that has failed, or data that differs."""


def run_in_namespaces(*arguments: str | Path) -> None:
    """Runs this script again, with other arguments. When it ends, the kernel kills all of its processes at once."""
    unshare = ["unshare", "--net", "--mount", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc"]
    if subprocess.run([*unshare, sys.executable, sys.argv[0], *arguments], check=False).returncode:
        raise Failure("see above")


def enter(folder: Path) -> None:
    """Mounts a fixture at `ROOT`, and hides the host's own state."""
    if os.getpid() != 1:
        raise Failure("this step only runs in the namespaces that the script makes")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/run"], check=True)
    pin_machine_and_boot()
    for hidden in ["/var/lib", "/etc/corosync", "/etc/lockstep", "/sys/class/dmi"]:
        if Path(hidden).is_dir():
            subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", hidden], check=True)
    (folder / "secrets").mkdir(mode=0o700, exist_ok=True)
    for source, target in [(folder, ROOT), (folder / "secrets", SECRETS)]:
        target.mkdir(parents=True)
        subprocess.run(["mount", "--bind", source, target], check=True)
    os.chdir(ROOT)


def pin_machine_and_boot() -> None:
    """An upgrade needs no reboot, and a reboot ends tickets and transient attributes. So all runs show one boot."""
    socket.sethostname("fixture")
    first_process = Path("/proc/1/stat").read_text().split()
    first_process[21] = "1"  # The start time.
    for path, text in {
        "/proc/1/stat": " ".join(first_process),
        "/proc/sys/kernel/random/boot_id": "00000000-0000-4000-8000-000000000001",
        "/etc/machine-id": "00000000000040008000000000000002",
    }.items():
        pinned = Path("/run") / Path(path).name
        pinned.write_text(text + "\n")
        if Path(path).exists():
            subprocess.run(["mount", "--bind", pinned, path], check=True)
        else:
            add_file(Path(path), pinned.read_text())


def add_file(path: Path, text: str) -> None:
    """Adds a file that only this mount namespace sees."""
    upper, work = Path("/run/upper"), Path("/run/work")
    upper.mkdir()
    work.mkdir()
    (upper / path.name).write_text(text)
    options = f"lowerdir={path.parent},upperdir={upper},workdir={work}"
    subprocess.run(["mount", "-t", "overlay", "-o", options, "overlay", path.parent], check=True)


def wait_until(what: str, condition: Callable[[], object]) -> None:
    """Repeats a condition until it holds. Controllers may fail to answer meanwhile."""
    deadline, problem = time.monotonic() + TIMEOUT_S, ""
    while time.monotonic() < deadline:
        try:
            if condition():
                return
        except Failure as failure:
            problem = f": {failure}"
        time.sleep(0.2)
    raise Failure(f"waited {TIMEOUT_S} s until {what}{problem}")


def config_file(node: str) -> Path:
    return ROOT / node / "lockstep.toml"


def settings(node: str) -> dict[str, Any]:
    return tomllib.loads(config_file(node).read_text())


def is_controller(node: str) -> bool:
    return any(controller["node"] == node for controller in settings(node)["controllers"])


def request(path: str, body: object = None, *, node: str = "n1", user: str = "") -> str:
    """Sends a request to a node's API. A body makes it a POST, and is sent as JSON unless it is text."""
    data = None if body is None else (body if isinstance(body, str) else json.dumps(body)).encode()
    headers = {"lockstep-sudo-user": user} if user else {}
    message = urllib.request.Request(f"http://{settings(node)['api']}{path}", data, headers)
    try:
        with urlopen(message, timeout=30) as answer:
            return str(answer.read().decode())
    except urllib.error.HTTPError as error:
        raise Failure(f"{node} answers {path} with {error.code}: {error.read().decode()}") from None
    except OSError as error:
        raise Failure(f"{node} does not answer {path}: {error}") from None


def get(path: str, node: str = "n1") -> Any:
    return json.loads(request(path, node=node))


def node_status(node: str, controller: str = "n1") -> dict[str, Any]:
    return next((entry for entry in get("/v1/status", controller)["nodes"] if entry["name"] == node), {})


class Machines:
    """The processes of a cluster, and the program that new ones run."""

    def __init__(self, program: Path) -> None:
        self.program = program
        self.processes: dict[str, subprocess.Popen[bytes]] = {}

    def start(self, node: str) -> None:
        command = "node" if is_controller(node) else "executor"
        with (ROOT / f"{node}.log").open("a") as log:
            self.processes[node] = subprocess.Popen(
                [self.program, command, "--config", config_file(node)], stdout=log, stderr=log, env=environment()
            )

    def wait_for_exit(self, node: str) -> int:
        wait_until(f"{node} ends", lambda: self.processes[node].poll() is not None)
        return self.processes.pop(node).returncode

    def run(self, *arguments: str | Path, user: str = "", codes: tuple[int, ...] = (0,)) -> str:
        """Runs a command on n1, and returns its output. `user` is the operator behind `sudo`."""
        variables = environment() | {"SUDO_USER": user}
        done = subprocess.run(
            [self.program, *arguments], env=variables, input="", capture_output=True, text=True, check=False
        )
        if done.returncode not in codes:
            command = " ".join(map(str, arguments))
            raise Failure(f"`lockstep {command}` ends with {done.returncode}: {done.stdout}{done.stderr}")
        return done.stdout

    def settle(self) -> None:
        # Code 1 says that the cluster is at rest, and a service is down.
        self.run("resource", "wait", "--timeout", str(TIMEOUT_S), codes=(0, 1))


def environment() -> dict[str, str]:
    return {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "TZ": "UTC"}
