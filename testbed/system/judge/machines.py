"""The machines that cluster.sh has booted: their power, their boards, and commands on them."""

import subprocess
import tempfile
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from enum import Enum, auto
from pathlib import Path

# Seconds from a loss of power until a machine boots again.
BOOT_DELAY = 5.0
ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root"}
NAMESPACES = ("--mount", "--uts", "--ipc", "--net", "--pid", "--root", "--wd")

Log = Callable[[str], None]


def wait_for(condition: Callable[[], object], seconds: float) -> bool:
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            return False
        time.sleep(1)
    return True


class State(Enum):
    RUNNING = auto()
    FROZEN = auto()
    OFF = auto()


@dataclass(frozen=True)
class Answer:
    code: int
    output: str


@dataclass
class Machine:
    name: str
    folder: Path
    log: Log
    state: State = State.RUNNING
    boots_at: float = 0
    # The number of steps that keep it without power.
    power_cuts: int = 0
    is_rebooting: bool = False
    # How often it was fenced, or has reset itself.
    fencings: int = 0
    lock: threading.RLock = field(default_factory=threading.RLock)

    def call(self, function: str) -> None:
        subprocess.run([Path(__file__).with_name("play"), "function", function, self.name], check=True)

    def first_process(self) -> str:
        return (self.folder / "first").read_text().strip()

    def run(self, command: str, seconds: int = 15) -> Answer:
        """Runs a command of the shell as root."""
        if self.state is not State.RUNNING:
            return Answer(255, "the machine does not answer")
        enter = ["nsenter", "--target", self.first_process(), *NAMESPACES, "--"]
        # Not a pipe, which a daemon could keep open.
        with tempfile.TemporaryFile("w+", errors="replace") as output:
            code = subprocess.call(
                [*enter, "timeout", "--kill-after=1", str(seconds), "sh", "-c", command],
                env=ENVIRONMENT,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )
            output.seek(0)
            return Answer(code, output.read().strip())

    def switch_off(self) -> None:
        with self.lock:
            if self.state is not State.OFF:
                self.state, self.is_rebooting = State.OFF, False
                self.call("power_off")
            self.boots_at = time.monotonic() + BOOT_DELAY

    def cut_power(self) -> None:
        with self.lock:
            self.power_cuts += 1
            self.switch_off()

    def restore_power(self) -> None:
        with self.lock:
            self.power_cuts -= 1

    def suspend(self) -> None:
        with self.lock:
            if self.state is State.RUNNING and self.is_alive():
                self.state = State.FROZEN
                self.call("suspend_machine")

    def resume(self) -> None:
        with self.lock:
            if self.state is State.FROZEN:
                self.call("resume_machine")
                self.state = State.RUNNING

    def is_alive(self) -> bool:
        return Path("/proc", self.first_process(), "root").exists()

    def board_files(self, ending: str) -> dict[str, Path]:
        """The files through which the fence agent of each machine talks to this one's board: see lib/site.sh."""
        folders = self.folder.parent.glob("n?")
        return {folder.name: folder / f"root/var/lib/power/{self.name[1:]}.{ending}" for folder in folders}

    def supply(self, ended: threading.Event) -> None:
        """Plays the board, and boots the machine whenever it has power."""
        requests = self.board_files("asked")
        while not ended.wait(0.05):
            with self.lock:
                for asker, request in requests.items():
                    if request.exists():
                        self.log(f"{self.name} is FENCED by {asker}")
                        self.fencings += 1
                        self.switch_off()
                        request.rename(request.with_suffix(".off"))
                if self.state is State.RUNNING and not self.is_alive():
                    if not self.is_rebooting:
                        self.log(f"{self.name} has RESET itself")
                        self.fencings += 1
                    self.switch_off()
                if self.state is State.OFF and not self.power_cuts and time.monotonic() > self.boots_at:
                    self.log(f"{self.name} boots")
                    self.call("power_on")
                    self.state = State.RUNNING
