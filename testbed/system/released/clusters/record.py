#!/usr/bin/env python3
"""Records a fixture: the folders of a cluster with each kind of users' data, and the release's answers about that data.

Needs root. README.md describes the result.
"""

import argparse
import json
import operator
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import xml.etree.ElementTree as ET
from pathlib import Path

import answers
from machines import (
    CALLS,
    ROOT,
    Failure,
    Machines,
    config_file,
    enter,
    environment,
    get,
    node_status,
    request,
    run_in_namespaces,
    wait_until,
)

CONTROLLERS = ["n1", "n2", "n3"]
# Long enough for a busy machine. Joining machines get the timers from n1.
SETTINGS = """
[timers]
election_ms = 2000
silence_ms = 3000
node_lost_ms = 10000
quorum_lost_ms = 20000
join_wait_ms = 30000
"""
# A controller makes a snapshot after 6 MiB of log. Private attributes fill the log, and cause no plans.
FILLER = "x" * 65_000
FILLERS_BELOW_SNAPSHOT = 90


def say(text: str) -> None:
    print(f"--> {text}", flush=True)


def snapshot_indexes() -> list[int]:
    def latest(node: str) -> int:
        names = (path.name for path in (ROOT / node / "controller").iterdir())
        return max(int(found[1]) for name in names if (found := re.fullmatch(r"snapshot-(\d+)-\d+", name)))

    return [latest(node) for node in CONTROLLERS]


def edit(message: str, user: str, **sections: str) -> None:
    """Appends elements to sections of the configuration."""
    cib = ET.fromstring(request("/v1/cib"))
    (configuration,) = cib.iterfind("configuration")
    for name, elements in sections.items():
        section = configuration.find(name)
        if section is None:
            section = ET.SubElement(configuration, name)
        section.extend(ET.fromstring(f"<all>{elements}</all>"))
    query = f"expected={cib.get('admin_epoch')}.{cib.get('epoch')}&message={message.replace(' ', '%20')}"
    request(f"/v1/config?{query}", ET.tostring(cib, encoding="unicode"), user=user)


def primitive(name: str, kind: str = "Dummy", **parameters: str) -> str:
    pairs = "".join(f'<nvpair id="{name}-{key}" name="{key}" value="{value}"/>' for key, value in parameters.items())
    roles = {"10s": "", "11s": ' role="Promoted"'} if kind == "Stateful" else {"10s": ""}
    monitors = "".join(
        f'<op id="{name}-{time}" name="monitor" interval="{time}"{role}/>' for time, role in roles.items()
    )
    return f"""<primitive id="{name}" class="ocf" provider="lockstep" type="{kind}">
        <instance_attributes id="{name}-parameters">{pairs}</instance_attributes>
        <operations>{monitors}</operations></primitive>"""


def only_on(resource: str, *nodes: str) -> str:
    others = "".join(
        f'<expression id="{resource}-not-{node}" attribute="#uname" operation="ne" value="{node}"/>' for node in nodes
    )
    return f"""<rsc_location id="{resource}-place" rsc="{resource}">
        <rule id="{resource}-rule" score="-INFINITY">{others}</rule></rsc_location>"""


def set_attribute(node: str, name: str, value: str | None, lifetime: str = "reboot", *, private: bool = False) -> None:
    body = {"node": node, "name": name, "value": value, "lifetime": lifetime, "private": private}
    request("/v1/attribute", body, user="carol")


def fill_log(count: int) -> None:
    for number in range(count):
        set_attribute("n1", "filler", f"{number}{FILLER}", private=True)
    set_attribute("n1", "filler", None, private=True)


class Recorder(Machines):
    """The operators' work on the cluster. A `part` is "early" before the snapshots, and "late" behind them."""

    def add_machine(self, node: str) -> None:
        number = int(node[1]) if node in CONTROLLERS else 9
        place = ["--node", node, "--data-dir", str(ROOT / node), "--config", str(config_file(node))]
        place += ["--address", f"127.0.0.{number}:4748", "--api", f"127.0.0.{number}:4747"]
        if node == "n1":
            self.run("cluster", "init", "--name", "fixture", "--platform", "bare-metal", *place)
        else:
            kind = [] if node in CONTROLLERS else ["--worker"]
            token = self.run("cluster", "token", "--config", config_file("n1"), *kind)
            self.run("cluster", "join", next(word for word in token.split() if word.startswith("lockstep1/")), *place)
        text = re.sub(r"^\[(timers|agents)\]\n(?:[^\[].*\n|\n)*", "", config_file(node).read_text(), flags=re.MULTILINE)
        config_file(node).write_text(f'{text}{SETTINGS}\n[agents]\nwitness = "{CALLS}"\n')
        self.bring_up(node)

    def bring_up(self, node: str) -> None:
        self.start(node)
        wait_until(f"{node} is online", lambda: node_status(node).get("online"))

    def found(self) -> None:
        say("three controllers and a worker")
        for node in [*CONTROLLERS, "w1"]:
            self.add_machine(node)
        wait_until("all vote", lambda: {it["role"] for it in get("/v1/members")["members"]} == {"leader", "voter"})
        resources = f"""
            <primitive id="power" class="stonith" type="fence_lockstep"><instance_attributes id="power-parameters">
              <nvpair id="power-folder" name="folder" value="{ROOT}"/>
              <nvpair id="power-hosts" name="pcmk_host_list" value="n1 n2 n3 w1 held-early held-late"/>
            </instance_attributes></primitive>
            <group id="shop">{primitive("db")}{primitive("web")}</group>
            {primitive("batch")}
            <clone id="stores"><meta_attributes id="stores-options">
              <nvpair id="stores-promotable" name="promotable" value="true"/>
            </meta_attributes>{primitive("store", "Stateful")}</clone>"""
        places = only_on("power", *CONTROLLERS) + only_on("shop", "n2") + only_on("batch", "w1")
        edit("the first services", "alice", resources=resources, constraints=places + only_on("stores", *CONTROLLERS))
        set_attribute("n3", "master-store", "10", "forever")
        self.run("option", "set", "enable-acl=true", "--force", user="alice")
        self.settle()

    def store_everything(self, part: str) -> None:
        self.fence_worker(part)
        self.remove_lost_worker(f"gone-{part}")
        self.hold_worker(f"held-{part}")
        self.store_settings(part)

    def fence_worker(self, part: str) -> None:
        say("a fencing by hand, which is saved as a drill")
        self.run("node", "fence", "w1", "--force", "--wait", user="bob", codes=(0, 1))
        self.wait_for_exit("w1")
        self.bring_up("w1")
        self.settle()
        (ROOT / "n2/agents/web.state").unlink()
        plan = get("/v1/history?last=1")[-1]["transition"]
        wait_until("web is restarted", (ROOT / "n2/agents/web.state").exists)
        self.settle()
        self.run("incident", "save", str(plan + 1), "--as", f"outage-{part}", "--within", "2", user="bob")
        self.run("resource", "cleanup", "web")

    def remove_lost_worker(self, node: str) -> None:
        say(f"{node} has no fence device: it is lost, confirmed to be down, and removed")
        self.add_machine(node)
        self.settle()
        self.processes[node].kill()
        self.wait_for_exit(node)
        wait_until(f"{node} is lost", lambda: not node_status(node)["online"])
        self.run("node", "confirm-down", node, "--force", user="bob")
        self.run("cluster", "remove", node, "--yes", user="bob")
        wait_until(f"{node} is removed", lambda: not node_status(node))
        self.settle()

    def hold_worker(self, node: str) -> None:
        say(f"{node} cannot stop a service, and is held after three fencings")
        self.add_machine(node)
        broken = f"broken-{node}"
        edit("a new service", "bob", resources=primitive(broken, fail="start stop"), constraints=only_on(broken, node))
        for _ in range(3):
            self.wait_for_exit(node)
            self.settle()
            self.start(node)
        wait_until(f"{node} is held", lambda: "held" in node_status(node).get("states", []))
        self.settle()

    def store_settings(self, part: str) -> None:
        say(f"{part} settings")
        vault, paused, ticket = f"vault-{part}", f"paused-{part}", f"granted-{part}"
        # The monitor of this service fails if its node cannot read the secret.
        cibsecret = ["cibsecret", "--no-cib", "set", vault, "fail", f"the {part} secret"]
        subprocess.run(cibsecret, executable=self.program, env=environment(), check=True, stdout=subprocess.DEVNULL)
        edit(
            f"{part} services and rights",
            "alice",
            resources=primitive(vault, fail="lrm://") + primitive(paused),
            constraints=only_on(vault, "n1")
            + only_on(paused, "n3")
            + f'<rsc_ticket id="{vault}-ticket" rsc="{vault}" ticket="{ticket}" loss-policy="stop"/>',
            acls=f"""<acl_role id="reader-{part}"><acl_permission id="read-{part}" kind="read" xpath="/cib"/></acl_role>
                <acl_target id="guest-{part}"><role id="reader-{part}"/></acl_target>""",
        )
        for name in [ticket, f"standby-{part}", f"revoked-{part}"]:
            self.run("ticket", "grant", name, "--force")
            self.run("ticket", "set", name, "owner", f"team {part}")
        self.run("ticket", "standby", f"standby-{part}")
        self.run("ticket", "revoke", f"revoked-{part}", "--force")
        for node in ["n1", "n2", "n3", "w1"]:
            set_attribute(node, f"rack-{part}", f"{node} <Zürich> & more", "forever")
            set_attribute(node, f"load-{part}", f"{node} <7>")
        for lifetime in ["forever", "reboot"]:
            set_attribute("n2", f"deleted-{part}", "soon", lifetime)
            set_attribute("n2", f"deleted-{part}", None, lifetime)
        self.settle()
        hold = get(f"/v1/what-if?resource={paused}&operation=restart")["config"]
        request(f"/v1/config?expected={hold['expected']}", hold["cib"], user="bob")
        # The hold expires after five minutes. The ban keeps the service stopped after that.
        self.run("resource", "ban", paused, "n3", "--force", user="bob")
        self.settle()

    def make_snapshots(self) -> None:
        """A follower that catches up stores entries before it applies them, so its snapshot is due earlier."""
        say("snapshots")
        follower = self.processes[next(it["node"] for it in get("/v1/members")["members"][1:] if it["role"] == "voter")]
        fill_log(FILLERS_BELOW_SNAPSHOT)
        before = snapshot_indexes()
        follower.send_signal(signal.SIGSTOP)
        set_attribute("n1", "between", "the snapshots", "forever")
        set_attribute("w1", "between", "the snapshots")
        self.run("ticket", "set", "granted-early", "between", "the snapshots")
        while snapshot_indexes() == before:
            fill_log(2)
        follower.send_signal(signal.SIGCONT)
        wait_until("all have a snapshot", lambda: all(map(operator.gt, snapshot_indexes(), before)))
        if len(set(snapshot_indexes())) == 1:
            raise Failure("the controllers have made their snapshots at the same index: record again")
        say(f"at {snapshot_indexes()}")

    def upgrade(self, program: Path) -> None:
        say("an upgrade of one machine after the other")
        level = get("/v1/members")["level"]
        self.program = program
        for node in list(self.processes):
            self.run("node", "maintenance", node, user="alice")
            self.settle()
            self.processes[node].terminate()
            self.wait_for_exit(node)
            if node.startswith("held"):
                self.start(node)
            else:
                self.bring_up(node)
            self.run("node", "ready", node, "--force", user="alice")
            self.settle()
        wait_until("the level rises", lambda: get("/v1/members")["level"] > level)

    def stop_in_maintenance(self) -> None:
        say("SIGTERM")
        for group in [[node for node in self.processes if node not in CONTROLLERS], CONTROLLERS]:
            for node in group:
                self.processes[node].send_signal(signal.SIGTERM)
            for node in group:
                if code := self.wait_for_exit(node):
                    raise Failure(f"{node} ends with {code}")

    def save_answers(self) -> None:
        facts = answers.cluster_facts() | answers.file_facts()
        (ROOT / "inputs").mkdir()
        for number in answers.plan_numbers(facts):
            (ROOT / f"inputs/{number}.xml").write_text(request(f"/v1/history/{number}/cib"))
        answers.write_json(ROOT / "answers.json", facts)


def record(program: Path, earlier: Path | None, *, is_killed: bool) -> None:
    recorder = Recorder(earlier or program)
    recorder.found()
    recorder.store_everything("early")
    recorder.make_snapshots()
    snapshots, upgraded = snapshot_indexes(), None
    if earlier:
        recorder.store_settings("middle")
        recorder.fence_worker("middle")
        recorder.upgrade(program)
        upgraded = get("/v1/digest")["index"]
    recorder.store_everything("late")
    if not is_killed:
        recorder.run("option", "set", "maintenance-mode=true", user="alice")
        recorder.settle()
    recorder.save_answers()
    about = {
        "programs": [Machines(it).run("--version").strip() for it in [earlier, program] if it],
        "snapshots": dict(zip(CONTROLLERS, snapshots, strict=True)),
        "upgraded_by_index": upgraded,
        "last_answered_index": get("/v1/digest")["index"],
        "ended_by": "SIGKILL" if is_killed else "SIGTERM",
    }
    answers.write_json(ROOT / "about.json", about)
    if not is_killed:
        recorder.stop_in_maintenance()
    if snapshot_indexes() != snapshots:
        raise Failure("a snapshot has replaced the tail, because the machine is slow: record again")
    print(json.dumps(about))


def pack(folder: Path, file: Path) -> None:
    # The links in `tools` lead to the recording program. An executor makes them again.
    left_out = [f"--exclude={pattern}" for pattern in ["*.log", CALLS.name, "*/executor/tools", "*.sock"]]
    tar = ["tar", "--create", "--sort=name", "--use-compress-program=xz -9e", "--warning=no-file-ignored", *left_out]
    subprocess.run([*tar, "--file", file, "--directory", folder, "."], check=True)


def absolute(path: str) -> Path:
    return Path(path).resolve()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=absolute, help="The release's `lockstep`")
    parser.add_argument("file", type=absolute, help="The archive to write")
    parser.add_argument("--from", dest="earlier", type=absolute, help="Begin with this program, and upgrade from it")
    parser.add_argument("--kill", action="store_true", help="End with SIGKILL, instead of maintenance and SIGTERM")
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    given = parser.parse_args()
    if given.inside:
        enter(given.inside)
        record(given.program, given.earlier, is_killed=given.kill)
    else:
        folder = Path(tempfile.mkdtemp(prefix="lockstep-fixture-", dir="/var/tmp"))
        say(f"recording in {folder}")
        run_in_namespaces(*sys.argv[1:], "--inside", folder)
        pack(folder, given.file)
        shutil.rmtree(folder)


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"FAILED: {failure}")
