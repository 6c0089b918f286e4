"""Hosts out of namespaces, and the switch between them. Hosts are named n1 to n5.

The caller must run in namespaces of its own (see isolation.py): the switch and all processes end with them.
"""

import os
import re
import signal
import subprocess
import time
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

BOOT_SCRIPT = str(Path(__file__).with_name("host"))
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "LC_ALL": "C.UTF-8"}
NO_ANSWER = 124  # the exit code of timeout(1)


class Result(NamedTuple):
    """The exit code and the output of a command."""

    code: int
    out: str
    err: str

    @property
    def text(self) -> str:
        """The standard output, followed by the standard error if the command failed."""
        return self.out + self.err if self.code else self.out


def number(host: str) -> int:
    return int(host[1:])


def address(host: str) -> str:
    return f"10.77.0.{number(host)}"


def run_outside(*command: str) -> None:
    """Runs a command outside the hosts. Raises RuntimeError if the command fails."""
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        raise RuntimeError(f"{' '.join(command)}: {done.stderr.strip()}")


def reap_adopted() -> None:
    """Reaps commands on hosts whose nsenter was killed at a timeout. Their host cannot end before that."""
    for children in Path("/proc/self/task").glob("*/children"):
        with suppress(OSError):  # the thread or the child is gone
            for pid in children.read_text().split():
                if re.search(r"^NSpid:\t\d+\t", Path(f"/proc/{pid}/status").read_text(), re.MULTILINE):
                    os.waitpid(int(pid), os.WNOHANG)


class Hosts:
    """Hosts whose roots are overlays on `lower`. Their changes and logs are in `folder`.

    `program`, if given, becomes /usr/bin/lockstep on every host.
    """

    def __init__(self, folder: str, lower: str, program: str | None) -> None:
        self.folder, self.lower = folder, lower
        self.mounts = {"/usr/bin/lockstep": program} if program else {}  # path on a host: path outside
        self.environment = dict(ENVIRONMENT)
        self.first: dict[str, int] = {}  # the pid of each host's first process, as seen from outside
        self.boots: dict[str, subprocess.Popen[bytes]] = {}  # the parents of the first processes
        self.daemons: dict[str, list[subprocess.Popen[bytes]]] = {}
        run_outside("ip", "link", "set", "lo", "up")
        run_outside("ip", "link", "add", "name", "switch", "type", "bridge", "forward_delay", "0", "stp_state", "0")
        run_outside("ip", "link", "set", "switch", "up")

    def close(self) -> None:
        """Powers all hosts off, and removes the switch."""
        for host in list(self.boots):
            self.power_off(host)
        subprocess.run(["ip", "link", "del", "switch"], check=False)

    def boot(self, host: str) -> None:
        """Powers a host on. The host keeps the files of its previous boot, and runs no daemon yet."""
        log = Path(f"{self.folder}/{host}.boot.log")
        unshare = ["unshare", "--pid", "--fork", "--kill-child", "--mount", "--uts", "--ipc", "--net"]
        mounts = [path for target, source in self.mounts.items() for path in (source, target)]
        boot = self._start([*unshare, "sh", BOOT_SCRIPT, f"{self.folder}/{host}", self.lower, host, *mounts], log)
        children: list[str] = []
        while not (children and os.path.exists(f"/proc/{children[0]}/root/run/up")):
            if boot.poll() is not None:
                raise RuntimeError(f"{host} does not boot: {log.read_text()}")
            time.sleep(0.01)
            children = Path(f"/proc/{boot.pid}/task/{boot.pid}/children").read_text().split()
        self.first[host], self.boots[host] = int(children[0]), boot
        self._connect(host)

    def _connect(self, host: str) -> None:
        first = str(self.first[host])
        # A fixed MAC address keeps the ARP caches of the other hosts valid after a reboot.
        peer = ["name", "eth0", "address", f"02:00:0a:4d:00:{number(host):02x}", "netns", first]
        run_outside("ip", "link", "add", "name", host, "type", "veth", "peer", *peer)
        run_outside("ip", "link", "set", host, "master", "switch", "up")
        script = f"ip link set lo up; ip addr add {address(host)}/24 brd + dev eth0; ip link set eth0 up"
        run_outside("nsenter", "-t", first, "-n", "sh", "-ec", script)

    def power_off(self, host: str) -> None:
        """Cuts the power of a running host. The link goes first, so that dying processes send no packets."""
        boot, first = self.boots.pop(host), self.first.pop(host)
        subprocess.run(["ip", "link", "del", host], capture_output=True, check=False)
        os.kill(first, signal.SIGKILL)
        for daemon in self.daemons.pop(host, []):
            daemon.send_signal(signal.SIGCONT)  # nsenter stops when its child stops, and must reap the child
        while boot.poll() is None:
            reap_adopted()
            time.sleep(0.01)

    def run(self, host: str, *command: str, input: str = "", timeout: float = 60) -> Result:
        """Runs a command on a host. The exit code is NO_ANSWER after a timeout, or if the host is off."""
        try:
            done = subprocess.run(
                self._inside(host, *command),
                input=input,
                capture_output=True,
                text=True,
                errors="replace",
                timeout=timeout,
                env=self.environment,
                check=False,
            )
        except (subprocess.TimeoutExpired, KeyError) as error:
            return Result(NO_ANSWER, "", str(error))
        return Result(done.returncode, done.stdout, done.stderr)

    def check(self, host: str, *command: str, input: str = "", timeout: float = 60) -> str:
        """Runs a command on a host, and returns its output. Raises RuntimeError if the command fails."""
        result = self.run(host, *command, input=input, timeout=timeout)
        if result.code:
            raise RuntimeError(f"{' '.join(command)} on {host} ended with {result.code}: {result.text.strip()}")
        return result.out

    def spawn(self, host: str, *command: str) -> None:
        """Starts a daemon on a host, and appends its output to HOST.log."""
        daemon = self._start(self._inside(host, *command), Path(f"{self.folder}/{host}.log"))
        self.daemons.setdefault(host, []).append(daemon)

    def put(self, host: str, path: str, text: str, mode: int = 0o644) -> None:
        """Creates or replaces a file on a host."""
        file = Path(f"/proc/{self.first[host]}/root{path}")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.unlink(missing_ok=True)  # an absolute symbolic link would lead out of the host
        file.write_text(text)
        file.chmod(mode)

    def _inside(self, host: str, *command: str) -> list[str]:
        return ["nsenter", "-t", str(self.first[host]), "-m", "-u", "-i", "-n", "-p", "--", *command]

    def _start(self, command: list[str], log: Path) -> subprocess.Popen[bytes]:
        with log.open("a") as file:
            return subprocess.Popen(
                command,
                stdin=subprocess.DEVNULL,
                stdout=file,
                stderr=file,
                start_new_session=True,
                env=self.environment,
            )
