"""Three hosts out of namespaces, with Lockstep or a real Pacemaker on them. All of it ends with this process."""

import os
from pathlib import Path
from xml.etree import ElementTree

from harness.hosts import Hosts, Result
from harness.lockstep import init_cluster, join_cluster
from harness.pacemaker import corosync_conf, start_pacemaker
from harness.waiting import until
from lab import cases

HERE = os.path.dirname(os.path.abspath(__file__))
UNITS = Path(HERE).parents[4] / "node/systemd"
HOSTS = ["n1", "n2", "n3"]
TOOLS = {
    "fence_eco": "/usr/sbin/fence_eco",
    "systemctl": "/usr/bin/systemctl",
    "call": "/usr/lib/score-call",
    "metrics": "/usr/lib/score-metrics",
}
LONGEST = 40  # seconds for one command


class Cluster:
    """Commands are typed on n1."""

    def __init__(self, work, root, program, starts, schema):
        self.starts, self.schema = starts, schema
        self.at, self.known = None, None
        self.hosts = Hosts(work, root, program)
        self.hosts.environment["TERM"] = "dumb"
        for host in HOSTS:
            self.hosts.boot(host)
            for file, path in TOOLS.items():
                with open(f"{HERE}/{file}") as text:
                    self.hosts.put(host, path, text.read(), 0o755)
        self.up()

    def run(self, host: str, script: str, input: str = "") -> Result:
        """Runs a Bash script on a host."""
        return self.hosts.run(host, "bash", "-c", script, input=input, timeout=2 * LONGEST)

    def do(self, host: str, script: str, input: str = "") -> str:
        """Runs a Bash script that must succeed, and returns its output."""
        return self.hosts.check(host, "bash", "-c", script, input=input, timeout=2 * LONGEST)

    def until(self, host: str, script: str, seconds: float = 60) -> None:
        """Repeats a Bash script until it succeeds."""
        until(lambda: self.run(host, script).code == 0, seconds, f"`{script}` to succeed on {host}")

    def beginning(self, name):
        """A configuration that cases start from, with the schema that the hosts know."""
        with open(f"{self.starts}/{name}.xml") as file:
            return file.read().replace("pacemaker-4.0", self.schema)

    def start(self, name):
        """Has the cluster begin with a configuration, unless it is as it was."""
        now = cases.lines_of(self.configuration(), ids=True)
        if name != self.at or now != self.known:
            self.configure(self.beginning(name))
            self.at, self.known = name, cases.lines_of(self.configuration(), ids=True)
        return cases.lines_of(self.configuration())

    def play(self, program, start, command):
        """Runs one case: how it ended, and what it left."""
        before = live = self.start(start)
        folder = "/run/case"
        self.do("n1", f"rm -rf {folder}; mkdir -m 777 {folder}; mkdir -p /run/score; : >/run/score/calls")
        if program == "file":
            text = self.beginning("file")  # differs from the cluster's, so that answers tell which was read
            self.hosts.put("n1", f"{folder}/cib.xml", text, 0o666)
            before = cases.lines_of(text)
        if program == "exporter":
            command = f"/usr/lib/score-metrics {command}"
        # Into files: what the command leaves behind may keep a pipe open.
        code, _, _ = self.run(
            "n1",
            f"""cat >/run/command; cd {folder}
            timeout -k 5 {LONGEST} bash /run/command </dev/null >/run/score/out 2>/run/score/err""",
            command,
        )
        out, err = (self.do("n1", f"cat /run/score/{name}") for name in ("out", "err"))
        after = now = cases.lines_of(self.configuration())
        result = {"code": code, "out": out, "err": err, "before": before}
        if program == "file":
            result["live"] = cases.difference(live, now)
            try:
                after = cases.lines_of(self.do("n1", f"cat {folder}/cib.xml"))
            except ElementTree.ParseError as error:
                after = [f"unreadable: {error}"]
        calls = self.do("n1", "cat /run/score/calls").splitlines()
        return result | {"after": after, "calls": [(line.split("\t") + ["", ""])[:3] for line in calls]}


class Lockstep(Cluster):
    def up(self):
        """Founds a cluster as its guide says, on hosts that have no Pacemaker and no Corosync."""
        for host in HOSTS:
            self.do(
                host,
                """
                cd /var/lib/dpkg/info; cat pacemaker.list pacemaker-cli-utils.list corosync.list >/run/files
                while read -r file; do [ -d "$file" ] || rm -f "$file"; done </run/files
                grep -E 'pacemaker|corosync' /run/files | sort -r | xargs rmdir --ignore-fail-on-non-empty 2>/dev/null
                true""",
            )
            if host == "n1":
                init_cluster(self.hosts, host, "eco")
            else:
                join_cluster(self.hosts, host, "n1")
            self.hosts.spawn(host, "lockstep", "node")
            self.until(host, "lockstep status")
        self.install_tools()
        self.check_files_from_controller()
        self.do(
            "n1",
            """
            mkdir -p /run/score/tools
            grep -E '^/usr/(sbin|bin|lib/pacemaker)/' /run/files | while read -r tool; do
                [ -f "$tool" ] && [ -x "$tool" ] || continue
                if [ -L "$tool" ]; then ln -s "$(readlink -f "$tool")" "/run/score/tools/${tool##*/}"
                else cp -p "$tool" /run/score/tools/; fi
                ln -sf /usr/lib/score-call "$tool"
            done""",
        )

    def install_tools(self):
        """Installs Pacemaker's tools on n1, and the systemd units, which `tools install` leaves to the packages."""
        self.do("n1", "lockstep tools install")
        self.await_files("n1")
        for unit in UNITS.iterdir():
            self.hosts.put("n1", f"/usr/lib/systemd/system/{unit.name}", unit.read_text())

    def check_files_from_controller(self) -> None:
        """Gives n2 only the links, as the package does. Its controller must add what `tools install` made on n1."""
        self.do("n2", "lockstep tools install /usr/sbin")
        self.await_files("n2")
        files = "ls -d /usr/lib*/pacemaker/pacemaker-* /var/lib/pacemaker/pengine && cat /etc/corosync/corosync.conf"
        installed, added = self.do("n1", files), self.do("n2", files)
        if added != installed:
            raise RuntimeError(f"the controller on n2 made\n{added}\nbut `tools install` on n1 made\n{installed}")

    def await_files(self, host: str) -> None:
        """Waits for the files that the controller maintains. corosync.conf names the last host only once it votes."""
        self.until(host, f"test -e /var/lib/pacemaker/cib/cib.xml && grep -w {HOSTS[-1]} /etc/corosync/corosync.conf")

    def configure(self, xml):
        self.do("n1", "lockstep config replace -", xml)
        self.run("n1", "lockstep resource wait --timeout 30")

    def configuration(self):
        return self.do("n1", "lockstep config show")


class Pacemaker(Cluster):
    """The real one, to record cases."""

    def up(self):
        for host in HOSTS:
            self.do(host, "mkdir -p /run/dbus")
            # Without D-Bus, listing the classes of agents fails.
            self.hosts.spawn(host, "dbus-daemon", "--system", "--nofork")
            start_pacemaker(self.hosts, host, corosync_conf("eco", HOSTS))
        self.until("n1", "crm_mon -1 | grep -F 'Online: [ n1 n2 n3 ]'", 120)

    def configure(self, xml):
        root = ElementTree.fromstring(xml)
        self.do(
            "n1",
            "cat >/run/new.xml; cibadmin --replace --scope configuration --xml-file /run/new.xml",
            ElementTree.tostring(root.find("configuration"), "unicode"),
        )
        self.run("n1", "sleep 1; crm_resource --wait --timeout 30")

    def configuration(self):
        return self.do("n1", "cibadmin --query")
