"""Every outcome of every action: the rows, and the stories that play them.

Each row has a resource of its own, so many rows share a story. A story loads a configuration, sets the faults, and
loads a second configuration that needs the action.
"""

from collections.abc import Iterator
from itertools import groupby, product
from pathlib import Path
from typing import NamedTuple

from lab.story import Call

TIMEOUT = 6  # seconds, of an action that is to time out
INTERVAL = 12  # seconds. A failed monitor is forgiven if it succeeds again before the next plan
CODES = ["1", "2", "3", "4", "5", "6", "7", "8", "9", "190", "191", "42"]
STUCK = ["stuck", "stuck-child"]
SLOW = ["timeout", *STUCK]
OTHERS = ["timeout", "signal", "missing", *STUCK]


class Setup(NamedTuple):
    """The configuration of a row's resource. n3 only votes."""

    prefers: str = "n1"
    meta: str = ""
    parameters: str = ""
    clone: str = ""
    bans: str = "n3"


class Kind(NamedTuple):
    """A kind of action: the name of its fault, its node, and the change that leads to it."""

    action: str
    before: Setup | None
    after: Setup
    node: str = "n1"


PROMOTABLE = Setup(clone="promotable=true")
NOTIFIED = Setup(clone="notify=true")
MIGRATES = Setup(meta="allow-migrate=true")
KINDS = {
    "probe": Kind("monitor", None, Setup()),
    "start": Kind("start", Setup(meta="target-role=Stopped"), Setup()),
    "stop": Kind("stop", Setup(), Setup(prefers="n2")),
    "monitor": Kind("monitor", Setup(), Setup()),
    "promote": Kind("promote", Setup(clone="promotable=true promoted-max=0"), PROMOTABLE),
    "demote": Kind("demote", PROMOTABLE, PROMOTABLE._replace(prefers="n2")),
    "notify-before": Kind("notify-pre", NOTIFIED, NOTIFIED._replace(bans="n1 n3")),
    "notify-after": Kind("notify-post", NOTIFIED, NOTIFIED._replace(bans="n2 n3")),
    "migrate-to": Kind("migrate_to", MIGRATES, MIGRATES._replace(prefers="n2")),
    "migrate-from": Kind("migrate_from", MIGRATES, MIGRATES._replace(prefers="n2"), node="n2"),
    "reload": Kind("reload-agent", Setup(parameters="colour=red"), Setup(parameters="colour=blue")),
    "fencing": Kind("reboot", Setup(), Setup(), node="any"),
    "alert": Kind("alert", Setup(parameters="size=1"), Setup(parameters="size=2")),
}


class Row(NamedTuple):
    kind: str
    outcome: str
    times: str

    def __str__(self) -> str:
        return " ".join(self)

    @property
    def name(self) -> str:
        """The name of its resource, and of its agent."""
        return "-".join(self)

    @property
    def story(self) -> str:
        """Rows share a story unless one would disturb the others: by a fencing, or by a plan that never ends."""
        if self.kind == "fencing":
            return self.name
        if self.outcome in STUCK and self.kind != "alert":
            if self.kind in ("promote", "demote"):
                return "stuck-roles"
            return f"{self.outcome}-notify" if self.kind.startswith("notify") else self.outcome
        if (self.kind, self.outcome) == ("promote", "timeout"):
            return "promote-timeout"  # other rows would abandon its recovery in Pacemaker, which waits for the timeout
        if (self.kind, self.outcome) == ("notify-before", "missing"):
            return "stop"  # its stop fails, after which the other notifications would be repeated
        if (self.kind, self.outcome) == ("migrate-from", "190"):
            return "notify-after"  # it counts as a failure if another row abandons the plan before the source's stop
        return self.kind


def rows() -> Iterator[Row]:
    for kind in KINDS:
        # Only resource agents have classes of failures. A probe can also be wrong by a success.
        codes = ["1"] if kind in ("fencing", "alert") else ["0", *CODES] if kind == "probe" else CODES
        for outcome, times in product([*codes, *OTHERS], ["once", "always"]):
            if (outcome, times) != ("missing", "once"):
                yield Row(kind, outcome, times)


def stories() -> dict[str, list[Row]]:
    by_story: dict[str, list[Row]] = {}
    for row in rows():
        by_story.setdefault(row.story, []).append(row)
    return by_story


# Stories


def write_story(folder: Path, played: list[Row]) -> None:
    folder.mkdir()
    (folder / "cib.xml").write_text(cib(played, "before"))
    (folder / "next.xml").write_text(cib(played, "after"))
    steps = list(dict.fromkeys(f"{fault(row)} &" for row in played))
    if played[0].kind == "fencing":
        steps += ["power-off n1"]
    elif cib(played, "before") != cib(played, "after"):
        steps += ["configure next.xml"]
    if any(row.kind in ("monitor", "alert") for row in played):
        steps += [f"wait {INTERVAL + TIMEOUT + 3}"]  # no plan waits for these
    (folder / "steps").write_text("\n".join(steps) + "\n")


def fault(row: Row) -> str:
    kind = KINDS[row.kind]
    if row.outcome == "missing":
        return f"uninstall {agent(row)}" + ("" if kind.node == "any" else f" {kind.node}")
    how = {"timeout": "after 600", "signal": "signal", "stuck": "stuck", "stuck-child": "stuck-child"}
    name = f"{row.kind}:{row.name}" if row.kind in ("fencing", "alert") else row.name
    always = " always" if row.times == "always" else ""
    return f"fail {name} {kind.action} on {kind.node} {how.get(row.outcome, f'with {row.outcome} exactly')}{always}"


def agent(row: Row) -> str:
    """The path of the agent that fails."""
    if row.kind == "fencing":
        return "/usr/sbin/fence_story"
    if row.kind == "alert":
        return "/usr/local/bin/alert" + ("-spare" if row.outcome == "missing" else "")
    return "/usr/lib/ocf/resource.d/story/" + ("Spare" if row.outcome == "missing" else "Service")


def pairs(element: str, owner: str, text: str) -> str:
    settings = (setting.split("=") for setting in text.split())
    inner = "".join(f'<nvpair id="{owner}-{name}" name="{name}" value="{value}"/>' for name, value in settings)
    return f'<{element} id="{owner}-{element}">{inner}</{element}>'


def cib(played: list[Row], phase: str) -> str:
    """Without fencing, a failed stop blocks only its own row."""
    fences = played[0].kind == "fencing"
    options = (
        f"stonith-enabled={str(fences).lower()} stonith-max-attempts=2 cluster-delay=15s "
        "load-threshold=0% node-action-limit=12"
    )
    setups = [(row, setup) for row in played if (setup := getattr(KINDS[row.kind], phase))]
    resources = "".join(resource(row, setup) for row, setup in setups) + (device(played[0]) if fences else "")
    constraints = "".join(locations(row, setup) for row, setup in setups)
    alerts = "".join(alert(row) for row in played if row.kind == "alert")
    return (
        f"<cib><configuration><crm_config>{pairs('cluster_property_set', 'options', options)}</crm_config><nodes/>"
        f"<resources>{resources}</resources><constraints>{constraints}</constraints><alerts>{alerts}</alerts>"
        "</configuration></cib>\n"
    )


def resource(row: Row, setup: Setup) -> str:
    name, action = row.name, KINDS[row.kind].action.removesuffix("-pre").removesuffix("-post")
    # The second failure on a node ends the attempts there.
    meta = pairs("meta_attributes", name, f"migration-threshold=2 {setup.meta}")
    parameters = pairs("instance_attributes", name, setup.parameters)
    limits = {action: TIMEOUT if row.outcome in SLOW else 60}
    if row.kind in ("fencing", "alert"):
        limits = {}
    elif row.outcome in STUCK:
        limits = {other: TIMEOUT for other in ("stop", "demote", action)}
    operations = "".join(
        f'<op id="{name}-{task}" name="{task}" timeout="{seconds}s" '
        f'interval="{INTERVAL if row.kind == task == "monitor" else 0}s"/>'
        for task, seconds in limits.items()
    )
    kind = "Spare" if agent(row).endswith("Spare") else "Service"
    primitive = (
        f'<primitive id="{name}" class="ocf" provider="story" type="{kind}">'
        f"{meta}{parameters}<operations>{operations}</operations></primitive>"
    )
    if not setup.clone:
        return primitive
    meta = pairs("meta_attributes", f"{name}-clone", f"clone-max=2 {setup.clone}")
    return f'<clone id="{name}-clone">{meta}{primitive}</clone>'


def locations(row: Row, setup: Setup) -> str:
    top = f"{row.name}-clone" if setup.clone else row.name
    role = 'role="Promoted"' if "promotable" in setup.clone else ""
    scores = [(node, 100 if node == setup.prefers else 10, role) for node in ("n1", "n2")]
    scores += [(node, "-INFINITY", "") for node in setup.bans.split()]
    return "".join(
        f'<rsc_location id="{top}-{number}" rsc="{top}" node="{node}" score="{score}" {role}/>'
        for number, (node, score, role) in enumerate(scores)
    )


def device(row: Row) -> str:
    text = f"device=fencing:{row.name} pcmk_host_list=n1 pcmk_reboot_timeout={TIMEOUT}s"
    parameters = pairs("instance_attributes", "power", text)
    return f'<primitive id="power" class="stonith" type="fence_story">{parameters}</primitive>'


def alert(row: Row) -> str:
    name = f"{row.name}-alert"
    meta = pairs("meta_attributes", name, f"timeout={TIMEOUT}s")
    parameters = pairs("instance_attributes", name, f"story_name=alert:{row.name} story_about={row.name}")
    return f'<alert id="{name}" path="{agent(row)}"><select><select_resources/></select>{meta}{parameters}</alert>'


# Results


def result(row: Row, calls: list[Call], ending: list[str]) -> str:
    """What became of a row, in one line: the calls since its fault, then the state at the end."""
    own = [call for call in calls if call.step > 1 and call.name.split(":")[-1] == row.name and counts(row, call)]
    # Instances and alerts do not wait for each other.
    if KINDS[row.kind].after.clone:
        own.sort(key=lambda call: call.node)
    own.sort(key=lambda call: call.kind == "alert")
    # Nor do the stops on two nodes.
    series = groupby(own, lambda call: call.action == "stop")
    own = [call for stops, some in series for call in sorted(some, key=lambda call: call.node if stops else "")]
    said = [text for text, _ in groupby(map(call_text, own))]
    return f"{', '.join(said) or 'no call'} = {'; '.join(state(row, ending))}"


def counts(row: Row, call: Call) -> bool:
    """Whether a call belongs to the result. The number of monitors that find nothing new is left open."""
    if call.action != "monitor":
        return call.action not in ("status", "list", "validate-all")
    if row.kind == "probe":
        return call.node == "n1"
    return row.kind == "monitor" and call.code != "0" and call.node == "n1"


def call_text(call: Call) -> str:
    given = call.environment
    words = ["any" if call.kind == "fence" else call.node, call.action]
    if call.action == "notify":
        words[1] = f"{given.get('CRM_meta_notify_type')}-{given.get('CRM_meta_notify_operation')}"
    if call.kind == "alert":
        words.append(given.get("task", ""))
    return " ".join(words) + ("" if call.code == "0" else f" -> {call.code or 'none'}")


def state(row: Row, ending: list[str]) -> Iterator[str]:
    """The lines of the story's end that are about a row, without its name."""
    runs = [line.split() for line in ending if f" runs {row.name}: " in line]
    yield "runs " + (", ".join(f"{words[4]} {words[1]}" for words in runs) or "nowhere")
    shown = [line.split(": ")[1] for line in ending if line.startswith(f"= resource {row.name}: ")]
    if not any("did not come to rest" in line for line in ending):
        yield "shown " + (", ".join(text for text in shown if not text.startswith("Stopped")) or "Stopped")
    for line in ending:
        if line.startswith(f"= failures of {row.name} "):
            yield line[2:].replace(f" of {row.name}", "").replace(":", "")
        elif line.startswith("= `"):
            yield line.split("`: ")[1].split(";")[0]


def read(path: Path) -> dict[str, list[str]]:
    """The results in a file, by row. A row has several lines if its result varies."""
    results: dict[str, list[str]] = {}
    for line in path.read_text().splitlines() if path.exists() else []:
        if line and not line.startswith("#"):
            row, text = line.split(": ", 1)
            results.setdefault(row, []).append(text)
    return results
