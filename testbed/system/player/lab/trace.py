"""Golden traces: what agents were asked in each step of a story, made comparable.

A trace leaves out what the real one leaves open: times, numbers that are given out, how often a recurring monitor
ran, and the order of what does not depend on each other.
"""

import re

# Variables that are ids, times or versions.
PASSING = re.compile(
    r"crm_feature_set|CRM_meta_(on_node_uuid|notify_key_.*)|"
    r"(node_sequence|timestamp.*|version|nodeid|exec_time|by)$"
)
NOTIFIED = "CRM_meta_notify_"
ASKING = {"status", "list", "validate-all"}  # what fence devices are asked to know whom they can fence: left open


class Item:
    """A call in a trace: what was asked, how it ended, with which variables, and after which others."""

    def __init__(self, label, code, variables=None, after=(), optional=False):
        self.label, self.code, self.variables = label, code, variables
        self.after, self.optional = list(after), optional
        self.begun = self.ended = None


class Step:
    def __init__(self, title):
        self.title, self.items = title, []

    def numbered(self):
        """Its items by what was asked, and the how-manieth time."""
        seen, numbered = {}, {}
        for item in self.items:
            seen[item.label] = seen.get(item.label, 0) + 1
            numbered[item.label, seen[item.label]] = item
        return numbered


def seconds(milliseconds):
    return f"{int(milliseconds) / 1000:g}s"


def label(call):
    """What was asked of whom: one line that is the same whenever the same is asked."""
    given = call.environment
    if call.kind == "fence":
        if call.action in ("on", "off", "reboot"):
            target, by = given.get("plug") or given.get("port"), "by" in given and f"by {given['by']}"
            return " ".join(filter(None, ["fencing:", call.name, call.action, target, by]))
        return f"{call.node} device {call.name} {call.action}"
    if call.kind == "alert":
        about = [given.get(name) for name in ("node", "rsc", "task", "attribute_name", "recipient")]
        every = ["every", seconds(given["interval"])] if given.get("interval", "0").strip("0") else []
        sender = "any" if call.name == "attribute" else call.node  # one node writes attributes, and tells of them
        return " ".join(filter(None, [sender, "alert", call.name, *about, *every]))
    words = [call.node, call.name, call.action]
    if call.action == "notify":
        words += [given.get("CRM_meta_notify_type", "?"), given.get("CRM_meta_notify_operation", "?")]
    if interval(call):
        words += ["every", seconds(interval(call))]
    return " ".join(words)


def interval(call):
    return int(call.environment.get("CRM_meta_interval") or 0) if call.kind == "service" else 0


def variables(call):
    """What an agent was given, but for what passes."""
    given = {name: value for name, value in call.environment.items() if not PASSING.match(name)}
    if given.get("CRM_meta_on_node") == call.node:
        given["CRM_meta_on_node"] = "."
    if call.kind == "service":
        given = notified(given)
    if call.kind == "alert" and call.name == "fencing":
        given["desc"] = re.sub(r" (for|by) .*?(:|$)", r"\2", given.get("desc", ""))
        given["desc"] = re.sub(r"\(ref=.+\)$", "(ref=ID)", given["desc"])  # a new one each time
    return given


def notified(given):
    """The same with the lists of a notification made short: who is where, whatever the order of nodes.

    Numbers of instances that do not differ are left out, and what is empty; so are the older names of roles if they say
    the same as the new ones.
    """
    if given.get("CRM_meta_globally_unique") == "false":
        given = {
            name: re.sub(r":\d+\b", "", value) if name.startswith(NOTIFIED) else value
            for name, value in given.items()
            if name != "CRM_meta_clone"
        }
    for name in [name for name in given if name.startswith(NOTIFIED) and name.endswith("_resource")]:
        about = name.removesuffix("_resource")
        resources, nodes = given.pop(name).split(), given.pop(about + "_uname", "").split()
        given[about] = " ".join(sorted(map("@".join, zip(resources, nodes)) if nodes else resources))
    for name in ("available_uname", "all_uname"):
        if NOTIFIED + name in given:
            given[NOTIFIED + name] = " ".join(sorted(given[NOTIFIED + name].split()))
    for old, new in (("master", "promoted"), ("slave", "unpromoted")):
        if given.get(NOTIFIED + old) == given.get(NOTIFIED + new):
            given.pop(NOTIFIED + old, None)
    return {name: value for name, value in given.items() if value or not name.startswith(NOTIFIED)}


def steps_of(calls, titles, order=lambda first, second: False):
    """The comparable steps of what was written down. `order` says whether a call has to wait for another."""
    steps = [Step(title) for title in titles]
    latest = {}  # the last news of each recurring monitor
    for call in calls:
        if call.kind == "alert" and call.environment.get("status") == "1":
            continue  # says that a recurring monitor was ended
        if call.kind == "fence" and call.action in ASKING:
            continue
        name = label(call)
        if interval(call) or (call.kind == "fence" and call.action == "monitor"):
            if latest.get(name) == call.code or call.code is None:
                continue
            latest[name] = call.code
        elif call.kind == "service" and call.action in ("start", "stop", "promote", "demote", "migrate_from"):
            for other in [other for other in latest if other.startswith(f"{call.node} {call.name} ")]:
                del latest[other]
        item = Item(name, call.code or "none", variables(call))
        item.begun, item.ended, item.call = call.begun, call.ended, call
        steps[call.step - 1].items.append(item)
    for step in steps:
        for place, item in enumerate(step.items):
            item.after = [
                first
                for first in step.items[:place]
                if first.ended
                and first.ended < item.begun
                and (follows(first.label, item.label) or order(first.call, item.call))
            ]
    return steps


def follows(first, second):
    """Whether two things are done to the same, one after the other: a resource on a node, or the power of a node."""
    free = [" every " in text or " notify " in text for text in (first, second)]
    return subject(first) == subject(second) is not None and not all(free)


def subject(label):
    words = label.split()
    if words[0] == "fencing:":
        return "power", "".join(words[3:4])
    if words[1] == "alert":
        return None
    return words[0], words[2 if words[1] == "device" else 1]


def merge(recordings):
    """What is the same in all recordings; what is not is optional."""
    first, *others = recordings
    for place, step in enumerate(first):
        mine = step.numbered()
        for other in others:
            theirs = other[place].numbered()
            for key, item in mine.items():
                twin = theirs.get(key)
                if twin is None or twin.code != item.code:
                    item.optional = True
                    continue
                item.variables = {
                    name: value for name, value in item.variables.items() if twin.variables.get(name) == value
                }
                waits = {before.label for before in twin.after}
                item.after = [before for before in item.after if before.label in waits]
            for key, twin in theirs.items():
                if key not in mine:
                    step.items.append(Item(twin.label, twin.code, twin.variables, optional=True))
    return first


def usual(label):
    """What a resource agent is given in any case; a trace says only what differs from that."""
    words = label.split()
    if words[0] == "fencing:" or words[1] in ("alert", "device"):
        return {}
    given = {"CRM_meta_on_node": ".", "CRM_meta_timeout": "20000"}
    if words[-2] == "every":
        given |= {"CRM_meta_name": words[2], "CRM_meta_interval": str(round(float(words[-1][:-1]) * 1000))}
    return given


def write(steps, ending):
    """A trace as text."""
    lines, told = [], {}
    for step in steps:
        lines.append(f"== {step.title}")
        for item in step.items:
            line = f"{'? ' if item.optional else ''}{item.label} -> {item.code}"
            needed = [
                before
                for before in item.after
                if not before.optional
                and not follows(before.label, item.label)
                and not any(before in between.after for between in item.after)
            ]
            if needed and not item.optional:
                line += "  (after " + ", ".join(dict.fromkeys(before.label for before in needed)) + ")"
            lines.append(line)
            lines += news(item, told)
    return "\n".join([*lines, *ending]) + "\n"


def news(item, told):
    """What an agent is given now that it was not given the last time, as a line; `NAME=` is what it is no longer given."""
    common = usual(item.label)
    given = {name: value for name, value in item.variables.items() if common.get(name) != value}
    given |= {name: "-" for name in common if name not in item.variables}
    before = told.get(about(item.label), {})
    told[about(item.label)] = given
    changed = [name for name in sorted({*before, *given}) if before.get(name) != given.get(name)]
    line = " ".join(f"{name}={quote(given[name]) if name in given else ''}" for name in changed)
    return [f"    {line}"] if line else []


def about(label):
    """Calls about the same are given about the same: monitors on the one hand, what changes something on the other."""
    words = label.split()
    if words[0] == "fencing:" or words[1] in ("alert", "device"):
        return " ".join(words[:3])
    return words[1], words[2] == "monitor"


def quote(value):
    return f'"{value}"' if " " in value or not value else value


def read(text):
    """A trace from text: its steps, and the lines about the end."""
    steps, ending, told = [], [], {}
    for line in text.splitlines():
        if line.startswith("#") or not line.strip():
            continue
        if line.startswith("== "):
            steps.append(Step(line[3:]))
        elif line.startswith("    "):
            item = steps[-1].items[-1]
            changed = dict(re.findall(r'([^\s=]+)=("[^"]*"|\S*)', line))
            given = {name: value for name, value in (told.get(about(item.label), {}) | changed).items() if value}
            told[about(item.label)] = given
            item.variables = given_in_all(item.label, given)
        elif line.startswith("= "):
            ending.append(line)
        else:
            name, code, after = re.fullmatch(r"(?:\? )?(.*?) -> (\w+)(?:  \(after (.*)\))?", line).groups()
            item = Item(
                name,
                code,
                given_in_all(name, told.get(about(name), {})),
                after.split(", ") if after else [],
                line[:2] == "? ",
            )
            steps[-1].items.append(item)
    return steps, ending


def given_in_all(label, given):
    return {name: value.strip('"') for name, value in (usual(label) | given).items() if value != "-"}


def differences(wanted, found):
    """What is different, in words: a list for each step that is not alike."""
    for want, have in zip(wanted, found):
        expected, there = want.numbered(), have.numbered()
        lines, lesser = [], []
        free = {item.label for item in want.items if item.optional}
        for key, item in expected.items():
            twin = there.get(key)
            if item.optional:
                continue
            if twin is None:
                lines.append(f"missing:  {item.label} -> {item.code}")
                continue
            if twin.code != item.code:
                lines.append(f"result:   {item.label} -> {twin.code}, not {item.code}")
            for before in item.after:
                earlier = [other for other in have.items if other.label == before]
                if earlier and not any(other.ended and other.ended < twin.begun for other in earlier):
                    lines.append(f"too soon: {item.label}; it has to wait for {before}")
            for name in sorted({*(item.variables or {}), *twin.variables}):
                value, given = (item.variables or {}).get(name), twin.variables.get(name)
                if value != given and (value is not None or not name.startswith("CRM_meta_")):
                    lesser.append((item.label, name, value, given))
        for key, item in there.items():
            if (
                key not in expected and item.label not in free and item.label.split()[2:] != ["monitor"]
            ):  # probes harm none
                lines.append(f"extra:    {item.label} -> {item.code}")
        lines = [
            line + (f" ({lines.count(line)} times)" if lines.count(line) > 1 else "") for line in dict.fromkeys(lines)
        ]
        lines += sequences(want, have) if not lines else []
        yield want.title, lines, lesser


def sequences(want, have):
    """What was done to the same, one after the other, but in another order."""
    certain = {key: item for key, item in want.numbered().items() if not item.optional}
    done = [key for key in have.numbered() if key in certain and " every " not in key[0] and " notify " not in key[0]]
    for like in dict.fromkeys(subject(label) for label, _ in done if subject(label)):
        one, other = (
            [label for label, time in keys if (label, time) in done and subject(label) == like]
            for keys in (certain, done)
        )
        if one != other:
            yield f"order:    {', '.join(other)}; it has to be {', '.join(one)}"
