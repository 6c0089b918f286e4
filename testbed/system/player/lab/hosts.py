"""Hosts out of namespaces, the switch between them, and their power supplies.

All of it lives in the namespaces that `play` made for itself, and ends with them.
"""

import os
import shutil
import signal
import subprocess
import threading
import time

HERE = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "LC_ALL": "C.UTF-8"}


def run(*command, **more):
    """Runs a command of the lab itself, which has to work."""
    done = subprocess.run(command, capture_output=True, text=True, **more, check=False)
    if done.returncode:
        raise RuntimeError(f"{' '.join(command)}: {done.stderr.strip()}")
    return done.stdout


class Lab:
    """The hosts of one story. `shared` is /run/story on all of them (see agents/record)."""

    def __init__(self, folder, lower, program=""):
        self.folder, self.lower, self.program = folder, lower, program
        self.shared = f"{folder}/shared"
        self.first = {}  # the hosts' first processes, as the lab sees them
        self.boots = {}  # what started those
        self.daemons = {}  # what was started on them since
        self.frozen, self.unplugged, self.left = set(), set(), set()
        self.guests, self.booted = {}, None  # hosts that run while a service does, and what starts their cluster
        self.lock = threading.RLock()
        for name in ("services", "faults", "power", "running"):
            os.makedirs(f"{self.shared}/{name}")
        shutil.copytree(f"{HERE}/agents", f"{self.shared}/agents")
        self.write("step", "0\n")
        self.write("trace", "")
        run("ip", "link", "set", "lo", "up")
        run("ip", "link", "add", "name", "switch", "type", "bridge", "forward_delay", "0", "stp_state", "0")
        run("ip", "link", "set", "switch", "up")
        threading.Thread(target=self.mind_power, daemon=True).start()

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

    def boot(self, host):
        """Switches a host on. Its disk is as it was; no cluster runs on it yet."""
        with self.lock:
            number = int(host[1:])
            for feed in os.listdir(f"{self.shared}/power/{host}"):
                self.write(f"power/{host}/{feed}", "on\n")
            services = f"{self.shared}/services/{host}"
            shutil.rmtree(services, ignore_errors=True)
            os.makedirs(services)
            folder = f"{self.folder}/{host}"
            os.makedirs(folder, exist_ok=True)
            log = open(f"{self.folder}/{host}.boot.log", "w")
            boot = subprocess.Popen(
                [
                    "unshare",
                    "--pid",
                    "--fork",
                    "--kill-child",
                    "--mount",
                    "--uts",
                    "--ipc",
                    "--net",
                    "sh",
                    f"{HERE}/../lib/harness/host",
                    folder,
                    self.lower,
                    host,
                    self.shared,
                    self.program,
                ],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
                env=ENVIRONMENT,
            )
            first = None
            while not (first and os.path.exists(f"/proc/{first}/root/run/up")):
                if boot.poll() is not None:
                    raise RuntimeError(f"{host} does not boot: " + open(log.name).read())
                time.sleep(0.01)
                with open(f"/proc/{boot.pid}/task/{boot.pid}/children") as children:
                    first = (children.read().split() or [None])[0]
            self.first[host], self.boots[host] = int(first), boot
            run(
                "ip",
                "link",
                "add",
                "name",
                host,
                "type",
                "veth",
                "peer",
                "name",
                "eth0",
                "address",
                f"02:00:0a:4d:00:{number:02x}",
                "netns",
                first,
            )
            run("ip", "link", "set", host, "master", "switch", "up")
            run(
                "nsenter",
                "-t",
                first,
                "-n",
                "sh",
                "-ec",
                f"ip link set lo up; ip addr add 10.77.0.{number}/24 brd + dev eth0; ip link set eth0 up",
            )
            self.write(f"running/{host}", "")

    def power_off(self, host):
        """Takes a host's power away: first its cable is dead, then all of its processes."""
        with self.lock:
            boot = self.boots.pop(host, None)
            if boot is None:
                return
            first = self.first.pop(host)
            self.frozen.discard(host)
            self.unplugged.discard(host)
            self.left.discard(host)
            subprocess.run(["ip", "link", "del", host], capture_output=True, check=False)
            os.kill(first, signal.SIGKILL)
            for daemon in self.daemons.pop(host, []):
                daemon.send_signal(signal.SIGCONT)  # nsenter stops with what it runs, and has to see it end
            boot.wait()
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
        run("ip", "link", "set", host, "up" if plugged else "down")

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

    def inside(self, host, command):
        return ["nsenter", "-t", str(self.first[host]), "-m", "-u", "-i", "-n", "-p", "--", *command]

    def run(self, host, *command, input=None, timeout=60):
        """Runs a command on a host: its exit status, and what it said."""
        try:
            done = subprocess.run(
                self.inside(host, command),
                input=input,
                capture_output=True,
                text=True,
                timeout=timeout,
                env=ENVIRONMENT,
                check=False,
            )
        except (subprocess.TimeoutExpired, KeyError) as error:
            return 124, str(error)
        return done.returncode, done.stdout if done.returncode == 0 else done.stdout + done.stderr

    def spawn(self, host, *command):
        """Starts a daemon on a host. What it says is kept in HOST.log."""
        log = open(f"{self.folder}/{host}.log", "a")
        daemon = subprocess.Popen(
            self.inside(host, command),
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            start_new_session=True,
            env=ENVIRONMENT,
        )
        self.daemons.setdefault(host, []).append(daemon)
        return daemon

    def put(self, host, path, text):
        """Writes a file on a host, which all of its users can read."""
        path = f"/proc/{self.first[host]}/root{path}"
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w") as file:
            file.write(text)
        os.chmod(path, 0o644)

    def awake(self):
        """The hosts whose cluster runs, as far as the story knows."""
        return [host for host in sorted(self.first) if host not in self.frozen | self.left]
