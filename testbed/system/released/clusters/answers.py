"""Collects a cluster's answers about the data that users store, without the parts that differ from run to run."""

import hashlib
import json
import re
import xml.etree.ElementTree as ET
from pathlib import Path
from typing import Any

from machines import CALLS, ROOT, Failure, get, request

# Each key names one fact, for example "ticket site-a granted".
Facts = dict[str, Any]

# The cluster writes these transient attributes itself, and may derive them again.
DERIVED_ATTRIBUTE = re.compile(r"#|fail-count-|last-failure-|shutdown$|terminate$")
VOTERS = ["leader", "voter"]
# Certificates of nodes are missing here, because they are renewed after 60 days.
KEPT_FILES = [
    "*/lockstep.toml",
    "*/identity.toml",
    "*/tls/authority.*",
    "*/tls/node.key",
    "secrets/*/*",
    "*.incident",
]


def sha256(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()


def configuration(cib: str) -> list[str]:
    """The lines of a CIB's configuration."""
    found = re.search(r"<configuration>.*</configuration>", cib, re.DOTALL)
    return found[0].splitlines() if found else []


def pick(entry: dict[str, Any], *fields: str) -> dict[str, Any]:
    return {field: entry.get(field) for field in fields}


def cib_facts(cib: str) -> Facts:
    root = ET.fromstring(cib)
    facts: Facts = {"configuration": configuration(cib), "version": f"{root.get('admin_epoch')}.{root.get('epoch')}"}
    for ticket in root.iterfind("status/tickets/ticket_state"):
        facts |= {f"ticket {ticket.get('id')} {name}": value for name, value in ticket.items() if name != "id"}
    for state in root.iterfind("status/node_state"):
        for pair in state.iterfind("transient_attributes/*/nvpair"):
            if not DERIVED_ATTRIBUTE.match(pair.attrib["name"]):
                facts[f"transient {state.get('uname')} {pair.get('name')}"] = pair.get("value")
    return facts


def change_facts(node: str) -> Facts:
    facts: Facts = {}
    for change in get("/v1/config/history", node):
        version = change["version"]
        facts[f"change {version}"] = pick(
            change, "at", "author", "by_agent", "changes", "index", "message", "passing", "previous"
        )
        try:
            reverted = configuration(get(f"/v1/config/reverted?version={change['previous']}", node)["cib"])
            facts[f"revert {version}"] = sha256("\n".join(reverted).encode())
        except Failure:
            facts[f"revert {version}"] = "refused"
    return facts


def placement_facts(node: str = "n1") -> Facts:
    facts: Facts = {}
    for resource in get("/v1/status", node)["resources"]:
        # A fence device is only started by a plan, on any node.
        if resource["agent"].startswith("stonith:"):
            continue
        # Probes may give the instances of a clone other numbers.
        places = facts.setdefault(f"resource {resource['id'].split(':')[0]}", [])
        places += [f"{active['role']} on {active['node']}" for active in resource["active"]]
        places.sort()
    return facts


def cluster_facts(node: str = "n1") -> Facts:
    """The answers of one controller."""
    facts = cib_facts(request("/v1/cib", node=node)) | change_facts(node) | placement_facts(node)
    status = get("/v1/status", node)
    for entry in status["nodes"]:
        facts[f"node {entry['name']}"] = pick(entry, "online", "states")
    facts["fencings"] = [
        pick(fencing, "action", "at", "by", "cause", "detail", "device", "succeeded", "target")
        for fencing in status.get("fencing", [])
    ]
    for member in get("/v1/members", node)["members"]:
        facts[f"member {member['node']}"] = pick(member, "id", "address") | {"votes": member["role"] in VOTERS}
    for plan in get("/v1/history?last=1000", node):
        facts[f"plan {plan['transition']}"] = pick(plan, "now", "utc_offset", "digest")
    return facts


def file_facts() -> Facts:
    files = sorted(path for pattern in KEPT_FILES for path in ROOT.glob(pattern))
    return {f"file {path.relative_to(ROOT)}": f"{path.stat().st_mode:o} {sha256(path.read_bytes())}" for path in files}


def plan_numbers(facts: Facts) -> list[int]:
    return sorted(int(key.removeprefix("plan ")) for key in facts if key.startswith("plan "))


def agent_calls() -> list[dict[str, Any]]:
    return [json.loads(line) for line in CALLS.read_text().splitlines()] if CALLS.exists() else []


def service_changes() -> list[str]:
    """The calls of agents that have changed a service, and the fencings."""
    ended = [call for call in agent_calls() if call["phase"] == "end" and call["task"] != "monitor"]
    return sorted(f"{call['task']} {call['resource']} on {call['node']}" for call in ended)


def write_json(path: Path, value: object) -> None:
    path.write_text(json.dumps(value, indent=1, sort_keys=True) + "\n")
