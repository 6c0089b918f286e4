"""The hosts of a story, with the agents, the power supplies, and the faults that steps cause."""

import os
import shutil
import signal
import threading
import time
from pathlib import Path

from harness.hosts import Hosts, run_outside
from lab.storage import HangingStorage

AGENTS = Path(__file__).parent.parent / "agents"
FENCE_AGENTS = ["fence_story", "fence_story_unfencing", "fence_story_disk", "fence_story_plain"]
# The agents of a host, by their paths. A spare one can be uninstalled without harm to other resources.
INSTALLED = {
    "/usr/lib/ocf/resource.d/story/Service": "Service",
    "/usr/lib/ocf/resource.d/story/Spare": "Service",
    "/usr/local/bin/alert": "alert",
    "/usr/local/bin/alert-spare": "alert",
} | {f"/usr/sbin/{name}": "fence_story" for name in FENCE_AGENTS}


class Lab(Hosts):
    """The hosts of one story. `shared` is /run/story on all of them (see agents/record)."""

    def __init__(self, folder: str, lower: str, program: str | None) -> None:
        super().__init__(folder, lower, program)
        self.shared = f"{folder}/shared"
        self.mounts["/run/story"] = self.shared
        self.frozen, self.unplugged, self.left = set(), set(), set()
        self.guests, self.booted = {}, None  # hosts that run while a service does, and what starts their cluster
        self.lock = threading.RLock()
        for name in ("services", "faults", "power", "running"):
            os.makedirs(f"{self.shared}/{name}")
        os.chmod(f"{self.shared}/faults", 0o777)  # alert agents do not run as root
        self.storage: HangingStorage | None = None
        shutil.copytree(AGENTS, f"{self.shared}/agents")
        self.write("step", "0\n")
        self.write("trace", "")
        threading.Thread(target=self.mind_power, daemon=True).start()

    def add_hanging_storage(self) -> None:
        """Gives all hosts that boot from now on the folder /run/hanging."""
        self.mounts["/run/hanging"] = f"{self.folder}/hanging"
        self.storage = HangingStorage(self.mounts["/run/hanging"])

    def write(self, name, text):
        """A file that agents read, as any user; written whole."""
        path = f"{self.shared}/{name}"
        with open(path + ".new", "w") as file:
            file.write(text)
        os.chmod(path + ".new", 0o666)
        os.rename(path + ".new", path)

    def add(self, host, feeds=("main",)):
        """A host with its power supplies, still off."""
        os.makedirs(f"{self.shared}/power/{host}", exist_ok=True)
        for feed in feeds:
            self.write(f"power/{host}/{feed}", "on\n")

    def boot(self, host: str) -> None:
        """Powers a host on, with all of its feeds, the story's agents, and no running service."""
        with self.lock:
            for feed in os.listdir(f"{self.shared}/power/{host}"):
                self.write(f"power/{host}/{feed}", "on\n")
            services = f"{self.shared}/services/{host}"
            shutil.rmtree(services, ignore_errors=True)
            os.makedirs(services)
            super().boot(host)
            for path, agent in INSTALLED.items():
                self.put(host, path, (AGENTS / agent).read_text(), 0o755)
            if self.storage:
                self.storage.hold(host)
            self.write(f"running/{host}", "")

    def power_off(self, host: str) -> None:
        """Cuts a host's power, unless the host is off, and ends its services."""
        with self.lock:
            if host not in self.boots:
                return
            if self.storage:
                # No process may act on the release, and none can end without it.
                self.freeze(host)
                self.storage.release(host)
            super().power_off(host)
            self.frozen.discard(host)
            self.unplugged.discard(host)
            self.left.discard(host)
            shutil.rmtree(f"{self.shared}/services/{host}", ignore_errors=True)
            os.unlink(f"{self.shared}/running/{host}")

    def mind_power(self):
        """Switches hosts off that no feed gives power to; fence agents say so in `power`."""
        while True:
            time.sleep(0.05)
            for host, service in self.guests.items():
                runs = any(os.path.exists(f"{self.shared}/services/{other}/{service}") for other in list(self.boots))
                if runs and host not in self.boots:
                    self.boot(host)
                    self.booted(host)
                elif not runs:
                    self.power_off(host)
            for host in list(self.boots):
                power = f"{self.shared}/power/{host}"
                try:
                    feeds = [open(f"{power}/{feed}").read() for feed in os.listdir(power)]
                except OSError:
                    continue  # being written
                if feeds and not any("on" in feed for feed in feeds):
                    self.power_off(host)

    def cable(self, host, plugged):
        """Takes a host's network cable out, or plugs it in."""
        (self.unplugged.discard if plugged else self.unplugged.add)(host)
        run_outside("ip", "link", "set", host, "up" if plugged else "down")

    def freeze(self, host):
        """Stops all processes of a host, so that it neither answers nor ends."""
        self.frozen.add(host)
        space = os.readlink(f"/proc/{self.first[host]}/ns/pid")
        stopped = set()
        while True:
            more = {pid for pid in filter(str.isdigit, os.listdir("/proc")) if self.namespace(pid) == space} - stopped
            if not more:
                return
            for pid in more:
                try:
                    os.kill(int(pid), signal.SIGSTOP)
                except ProcessLookupError:
                    pass
            stopped |= more

    @staticmethod
    def namespace(pid):
        try:
            return os.readlink(f"/proc/{pid}/ns/pid")
        except OSError:
            return None

    def lives(self, process):
        """Whether a process still runs: HOST.PID, as that host numbers it. Agents are killed when they take too long."""
        host, pid = process.split(".")
        return host in self.awake() and os.path.exists(f"/proc/{self.first[host]}/root/proc/{pid}")

    def awake(self):
        """The hosts whose cluster runs, as far as the story knows."""
        return [host for host in sorted(self.first) if host not in self.frozen | self.left]
