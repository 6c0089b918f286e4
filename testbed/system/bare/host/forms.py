"""The two bare forms of `resource create` and `fence create`."""

import argparse
import subprocess
import sys
from xml.etree.ElementTree import Element, SubElement, tostring


def parse(words: list[str]) -> argparse.Namespace:
    """Keeps what says which service is meant, and how many copies of it run. An unknown option is an error."""
    parser = argparse.ArgumentParser()
    parser.add_argument("id")
    parser.add_argument("agent")
    parser.add_argument("parameters", nargs="*")
    parser.add_argument("--group")
    for kept in ("--clone", "--promotable", "--wait"):
        parser.add_argument(kept, action="store_true")
    parser.add_argument("--op", "--option", "--meta", "--needs", "--timeout", dest="dropped")
    parser.add_argument("--cuts-power", "--force", "--unchecked", dest="dropped", action="store_true")
    return parser.parse_intermixed_args(words)


def create_short(kind: str, words: list[str]) -> None:
    new = parse(words)
    kept = [f"--{flag}" for flag in ("clone", "promotable", "wait") if getattr(new, flag)]
    kept += ["--group", new.group] if new.group else []
    sys.exit(subprocess.call(["lockstep", kind, "create", new.id, new.agent, *new.parameters, *kept]))


def create_xml(kind: str, words: list[str]) -> None:
    new = parse(words)
    if kind == "fence":
        nodes, *parameters = new.parameters
        element = primitive(new.id, f"stonith:{new.agent}", [f"pcmk_host_list={nodes}", *parameters])
    else:
        element = enclose(primitive(new.id, new.agent, new.parameters), new)
    resources = Element("resources")
    resources.append(element)
    command = ["cibadmin", "--modify", "--allow-create", "--scope", "resources", "--xml-pipe"]
    subprocess.run(command, executable="lockstep", input=tostring(resources), check=True)
    if new.wait:
        sys.exit(subprocess.call(["lockstep", "resource", "wait", new.id]))


def primitive(name: str, agent: str, parameters: list[str]) -> Element:
    standard, *provider, kind = agent.split(":")
    element = Element("primitive", {"id": name, "class": standard, "type": kind})
    if provider:
        element.set("provider", provider[0])
    add_values(element, "instance_attributes", dict(map(parameter, parameters)))
    return element


def parameter(word: str) -> tuple[str, str]:
    name, value = word.split("=", 1)
    if name.endswith(".file") and value == "-":
        return name.removesuffix(".file"), input()
    return name, value


def enclose(element: Element, new: argparse.Namespace) -> Element:
    if new.group:
        parent = Element("group", id=new.group)
    elif new.clone or new.promotable:
        parent = Element("clone", id=f"{new.id}-clone")
        add_values(parent, "meta_attributes", {"promotable": "true"} if new.promotable else {})
    else:
        return element
    parent.append(element)
    return parent


def add_values(element: Element, tag: str, values: dict[str, str]) -> None:
    if values:
        prefix = f"{element.get('id')}-{tag}"
        block = SubElement(element, tag, id=prefix)
        for name, value in values.items():
            SubElement(block, "nvpair", id=f"{prefix}-{name}", name=name, value=value)
