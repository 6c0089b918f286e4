"""What the docstrings do not cover: errors, unusual input, threads."""

import copy
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

import lockstep_engine
from lockstep_engine import (
    INFINITY,
    Cib,
    ConfigError,
    Error,
    ParseError,
    UnknownNameError,
    plan,
    simulate,
    verify,
)

DOCS = Path(__file__).parents[3] / "docs" / "engine"
NOW = "2026-01-01T00:00:10Z"


@pytest.fixture
def lost_node() -> Cib:
    return Cib((DOCS / "lost-node.xml").read_bytes())


def two_nodes(resources: int = 1) -> Cib:
    cib = Cib()
    cib.set_option("stonith-enabled", False)
    for node in "anna", "bert":
        cib.add_node(node)
    for number in range(resources):
        cib.add_resource(f"r{number}", "ocf:pacemaker:Dummy", monitor="10s")
    cib.inject(node_up=["anna", "bert"])
    return cib


def test_the_example_of_the_manual_has_the_same_graph(lost_node: Cib) -> None:
    made = plan(lost_node, now=NOW)
    assert made.to_dot() == (DOCS / "lost-node.dot").read_text()
    assert made.placement == {"fence": "cleo", "db": "cleo", "vip": "cleo", "backup": "bert"}
    assert made.scores["db"] == {"anna": -INFINITY, "bert": -50, "cleo": 0}
    assert "colocation backup-apart: preference of backup -100" in made.explain("db")
    assert made.explain(action="stonith-anna-reboot").startswith("stonith-anna-reboot on anna")


def test_equal_input_gives_an_equal_plan(lost_node: Cib) -> None:
    one, other = (plan(cib, now=NOW) for cib in (lost_node, lost_node.copy()))
    assert one.digest == other.digest
    assert one.actions == other.actions
    assert len({*one.actions, *other.actions}) == len(one.actions)


@pytest.mark.parametrize(
    ("text", "line", "column"),
    [(b"", 1, 1), ("<cib>\n  <a b='1' b='2'/></cib>", 2, 12), (b"<cib>\xff</cib>", 1, 6)],
)
def test_a_text_that_is_not_xml_is_refused_with_its_place(
    text: "str | bytes", line: int, column: int
) -> None:
    with pytest.raises(ParseError) as caught:
        Cib(text)
    assert (caught.value.line, caught.value.column) == (line, column)
    assert caught.value.hint


def test_a_configuration_that_breaks_its_schema_is_refused_with_its_place() -> None:
    text = Cib().to_xml().replace("<resources/>", "<resources><primitve id='a'/></resources>")
    line = 1 + text[: text.index("<primitve")].count("\n")
    with pytest.raises(ConfigError, match="primitve") as caught:
        plan(Cib(text))
    assert caught.value.line == line
    checked = verify(Cib(text))
    assert not checked.ok
    assert any(found.severity == "error" and found.line == line for found in checked.found)


def test_errors_have_one_base_class() -> None:
    cib = two_nodes()
    mistakes = [
        lambda: Cib("<"),
        lambda: plan(Cib("<other/>")),
        lambda: plan(cib, now="tomorrow"),
        lambda: plan(cib).explain("r1"),
        lambda: plan(cib).explain(node="cleo"),
        lambda: cib.inject(node_fail=["cleo"]),
        lambda: cib.inject(operations=["nonsense"]),
        lambda: cib.patch("<cib/>"),
    ]
    before = cib.to_xml()
    for mistake in mistakes:
        with pytest.raises(Error):
            mistake()
    assert cib.to_xml() == before
    with pytest.raises(UnknownNameError, match="did you mean r0"):
        plan(cib).explain("r1")
    with pytest.raises(KeyError):
        cib.set_node_attribute("cleo", "standby", True)


def test_whatever_is_put_into_a_cib_can_be_read_again() -> None:
    cib = Cib()
    value = "<&>\"'\n\t\u0000 ü 🦀"
    cib.root["description"] = value
    assert Cib(cib.to_xml()).root["description"] == value.replace("\0", "\ufffd")
    for name in "", "a b", "1a", "x:y", "xmlns", "<":
        with pytest.raises(ValueError, match="not a valid"):
            cib.root[name] = "1"
        with pytest.raises(ValueError, match="not a valid"):
            cib.root.add(name)
        with pytest.raises(ValueError, match="not a valid"):
            cib.section(f"configuration/{name}")


def test_elements_can_be_edited() -> None:
    cib = two_nodes(2)
    resources = cib.section("configuration/resources")
    first, second = resources
    assert [child["id"] for child in resources] == ["r0", "r1"]
    assert first.parent == resources
    assert first != second
    first["description"] = "one"
    del first["description"]
    assert "description" not in first
    with pytest.raises(KeyError):
        del first["description"]
    for _ in range(2):
        second.remove()
    assert second.parent is None
    assert plan(cib).placement == {"r0": "anna"}
    assert Cib(b"<cib>\n <a/></cib>").root.tag == "cib"
    assert next(iter(Cib(b"<cib>\n <a/></cib>").root)).position == (2, 2)


def test_a_failed_action_is_made_up_for_by_the_next_plan() -> None:
    cib = two_nodes()
    walk = plan(cib).walk(cib)
    for probe in walk.begin():
        assert (probe.task, probe.expected_rc) == ("monitor", 7)
        assert walk.end(probe)
        with pytest.raises(ValueError, match="not running"):
            walk.end(probe)
    (start,) = walk.begin()
    assert not walk.end(start, 1, reason="no disk", seconds=0.25)
    assert walk.is_over
    assert plan(cib).placement == {"r0": "bert"}
    assert 'exit-reason="no disk"' in cib.to_xml()
    assert 'exec-time="250"' in cib.to_xml()


def test_a_resource_that_is_found_dead_is_recovered() -> None:
    cib = simulate(two_nodes()).cib
    assert plan(cib).actions == ()
    cib.inject(operations=["r0_monitor_10000@anna=7"])
    tasks = [action.task for action in plan(cib).actions if action.kind == "resource"]
    assert sorted(tasks) == ["monitor", "start", "stop"]


def test_other_threads_go_on_while_one_plans() -> None:
    cib = two_nodes(300)
    events: list[str] = []

    def work() -> None:
        events.append("begins")
        plan(cib)
        events.append("ends")

    # The interpreter never forces a thread to release the lock here, so `plan` has to do it.
    interval = sys.getswitchinterval()
    sys.setswitchinterval(1000)
    try:
        worker = threading.Thread(target=work)
        worker.start()
        while not events:
            time.sleep(0)
        seen = list(events)
        worker.join()
    finally:
        sys.setswitchinterval(interval)
    assert seen == ["begins"]


def test_a_cib_can_be_edited_while_it_is_planned_for() -> None:
    cib = two_nodes(100)
    expected = plan(cib, now=NOW).digest
    with ThreadPoolExecutor(4) as threads:
        plans = [threads.submit(plan, cib, now=NOW) for _ in range(4)]
        # A thread may begin after any edit, so each one leaves the CIB valid and its plan the same.
        for number in range(50):
            cib.root["num_updates"] = str(number)
        plans.append(threads.submit(plan, cib, now=NOW))
    assert [made.result().digest for made in plans] == [expected] * 5


@pytest.mark.parametrize(("strategy", "placed"), [("balanced", 2), ("fit", 3)])
def test_fit_finds_room_for_the_large_resource(strategy: str, placed: int) -> None:
    cib = Cib()
    cib.set_option("stonith-enabled", False)
    cib.set_option("placement-strategy", strategy)
    for node in "anna", "bert":
        cib.add_node(node, utilization={"cpu": 4})
    for name, cpu in ("a", 2), ("b", 2), ("large", 4):
        cib.add_resource(name, "ocf:pacemaker:Dummy", utilization={"cpu": cpu})
    cib.inject(node_up=["anna", "bert"])
    assert sum(node is not None for node in plan(cib).placement.values()) == placed


def test_names_of_the_package_are_those_that_it_lists() -> None:
    assert all(hasattr(lockstep_engine, name) for name in lockstep_engine.__all__)
    assert str(copy.copy(Error("no", 1, 2, "do"))) == "line 1, column 2: no (do)"
    assert (Path(os.path.dirname(lockstep_engine.__file__)) / "py.typed").exists()
