"""Cases: what people type, and what a real Pacemaker made of it."""

import os
import re
from xml.etree import ElementTree

OWN = {"dc-version", "cluster-infrastructure", "have-watchdog", "last-lrm-refresh", "cluster-name"}  # clusters' notes
SETS = {"cluster_property_set", "instance_attributes", "meta_attributes", "utilization"}
KEPT = 25  # lines of output, at most
PASSING = re.compile(  # what is printed of times, versions and the like
    r"dc-version|cluster-infrastructure|have-watchdog|last-lrm-refresh|Stack:|Last updated|Last change|Current DC|"
    r"<\??(pacemaker-result|xml|crm_mon|stack|last_\w+|current_dc|cib) |\(\d+\) \w+: "
)
VARIES = [
    (re.compile(r"\x1b\[[\d;]*m"), ""),  # colours
    (re.compile(r"\b(Mon|Tue|Wed|Thu|Fri|Sat|Sun) [A-Z][a-z]{2} +\d+ [\d:]{8} \d{4}\b"), "TIME"),
    (re.compile(r"\b\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(\.\d+)?( ?[+-]\d\d:\d\d|Z)?"), "TIME"),
    (re.compile(r"\bn[123]\b"), "N"),  # where things run depends on where they ran before
    (re.compile(r"\b(call|exec|queue|exec-time|queue-time)=\"?\d+(ms)?\"?"), r"\1=…"),
    (re.compile(r"\s+"), " "),
]
ERROR = re.compile(r"\s*(ERROR|Error|error|Traceback)\b|.*: not found$")


class Case:
    """One command, the configuration that it starts from, and what came of it."""

    def __init__(self, program, above, name, start, command):
        self.program, self.above, self.name, self.start, self.command = program, above, name, start, command
        self.code, self.changes, self.said = 0, [], []

    def order(self):
        return self.program, self.start, self.command

    def problems(self, result):
        """What stopped it, and how it differs from the real one; nothing if it does not."""
        changes = difference(result["before"], result["after"])
        different = [f"not done:  {line}" for line in self.changes if line not in changes]
        different += [f"done, too: {line}" for line in changes if line not in self.changes]
        different += [f"done to the cluster, not to the file: {line}" for line in result.get("live", [])]
        words = [plain(line) for line in (result["out"] + "\n" + result["err"]).splitlines()]
        unsaid = [f"not said:  {line}" for line in self.said if not any(map(pattern(line).fullmatch, words))]
        errors = [line for line in words if ERROR.match(line) and line not in self.said]
        ended = [f"exit status {result['code']}, not {self.code}"] if result["code"] != self.code else []
        if errors and not self.code and not ended + different + unsaid:
            ended = ["ends as if all were well"]
        if not ended + different + unsaid:
            return []
        calls = sorted(
            result["calls"], key=lambda call: call[0] not in ("64", "127")
        )  # others may fail on the real one, too
        causes = [
            f"{call.strip()} -> {code}: {said}" for code, call, said in calls if code in ("64", "127") or not errors
        ]
        if ended and causes + errors:  # the missing lines follow from this
            lines = (causes + errors)[:1] + [line for line in different if not line.startswith("not done")]
        else:
            lines = (causes + errors)[:1] + ended + different + unsaid
        more = [f"and {len(lines) - 6} more"] if len(lines) > 7 else []
        return [re.sub(r"/tmp/tmp\w+(\.\w+)?", "/tmp/…", line)[:200] for line in lines[: 6 if more else 7] + more]

    def learn(self, result):
        """Takes over what the real one did. What it says is kept only if it says so each time."""
        known = self.code or self.changes or self.said
        self.code, self.changes = result["code"], difference(result["before"], result["after"])
        out, err = ([plain(line) for line in result[name].splitlines()] for name in ("out", "err"))
        said = out + [line for line in err if ERROR.match(line)]
        said = list(dict.fromkeys(line for line in said if line.strip() and not PASSING.search(line)))
        if self.changes and self.program != "exporter":
            said = []
        self.said = [line for line in (self.said if known else said) if line in said][:KEPT]


def plain(line):
    for varies, text in VARIES:
        line = varies.sub(text, line)
    return re.sub(r'(<\w+)((?: [\w-]+="[^"]*")+)', in_order, line.strip())


def in_order(tag):
    return tag[1] + "".join(sorted(re.findall(r' [\w-]+="[^"]*"', tag[2])))


def pattern(line):
    """A line that has to be said; `…` stands for anything."""
    return re.compile(".*".join(map(re.escape, plain(line).split("…"))))


def difference(before, after):
    return [f"- {line}" for line in before if line not in after] + [f"+ {line}" for line in after if line not in before]


def lines_of(xml, ids=False):
    """A configuration, one line for each thing that it says. Ids of sets, rules and operations do not count."""
    root = ElementTree.fromstring(xml)
    lines = []

    def walk(element, path):
        values = dict(element.attrib)
        name = values.pop("id", None)
        if element.tag == "nvpair":
            if values.get("name") not in OWN:
                lines.append(f"{path}/{values.get('name', name)} = {values.get('value')}" + f" #{name}" * ids)
            return
        if element.tag == "op":
            here = f"{path}/op {values.pop('name', '')} {values.pop('interval', '')}".rstrip()
        elif element.tag in SETS | {
            "rule",
            "expression",
            "date_expression",
            "rsc_expression",
            "op_expression",
            "date_spec",
            "duration",
            "operations",
            "resource_set",
        }:
            here = f"{path}/{element.tag}"
        else:
            here = f"{path}/{element.tag} {name}" if name else f"{path}/{element.tag}"
        if element.tag in ("group", "clone", "master"):
            values["of"] = ",".join(child.get("id") for child in element if child.tag in ("primitive", "group"))
        text = (element.text or "").strip()
        here = here.replace("/cluster_property_set", "").replace("/operations", "")
        says = [f"{key}={value}" for key, value in sorted(values.items())] + [text] * bool(text)
        if says or name and not len(element) and element.tag not in SETS:
            lines.append(": ".join([here, " ".join(says)]) if says else here)
        for child in element:
            walk(child, here)

    for section in root.find("configuration") if root.tag == "cib" else root:
        for child in section:
            walk(child, section.tag)
    return lines


def read(path):
    """The cases of a file. The program is the file's name."""
    found, above = [], []
    program = os.path.basename(path).removesuffix(".cases")
    for line in open(path).read().splitlines() if os.path.exists(path) else []:
        head = re.fullmatch(r"(\w+)(?: (\w+))? \$ (.*)", line)
        if head:
            found.append(Case(program, above, head[1], head[2] or "plain", head[3]))
            above = []
        elif line.startswith("  ") and found and not above:
            mark, text = line[2], line[4:]
            if mark == "=":
                found[-1].code = int(text)
            elif mark == ">":
                found[-1].said.append(text)
            else:
                found[-1].changes.append(line[2:])
        else:
            above.append(line)
    return found


def write(path, book):
    with open(path, "w") as file:
        for case in book:
            start = "" if case.start == "plain" else f" {case.start}"
            lines = [
                *(case.above or [""]),
                f"{case.name}{start} $ {case.command}",
                *([f"  = {case.code}"] if case.code else []),
                *(f"  {line}" for line in case.changes),
                *(f"  > {line}" for line in case.said),
            ]
            file.write("\n".join(lines) + "\n")
