"""One fault, and the verdict on all that has happened so far. Runs on the machine outside of the cluster."""

import subprocess
import sys
import time
from collections.abc import Callable
from xml.etree import ElementTree

import record
import services
from clients import DATABASES, Client

# Seconds for each wait. Redis's agent recommends a monitor every 60 s. The testbed ends a command after 300 s.
PATIENCE = 100


class Violation(Exception):
    pass


def on(machine: str, command: str) -> str:
    ssh = ["ssh", "-o", "ConnectTimeout=10", "-o", "ServerAliveInterval=10", machine, command]
    done = subprocess.run(ssh, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode:
        raise Violation(f"`{command}` has failed on {machine}:\n{done.stdout}")
    return done.stdout


def succeeds(machine: str, command: str) -> bool:
    try:
        on(machine, command)
    except Violation:
        return False
    return True


def wait_until(what: str, is_so: Callable[[], bool]) -> None:
    end = time.monotonic() + PATIENCE
    while not is_so():
        if time.monotonic() > end:
            raise Violation(f"not within {PATIENCE} s: {what}")
        time.sleep(0.5)


def await_node(machine: str) -> None:
    wait_until(f"{machine} is back", lambda: succeeds(machine, f"lockstep node wait {machine} --timeout 10"))


def switch(machine: str, action: str) -> None:
    request = f"action={action}\nplug={machine}\n"
    subprocess.run(["lockstep-testbed", "power-agent"], input=request, text=True, check=True)


class Trial:
    def __init__(self, resource: str) -> None:
        cib = ElementTree.fromstring(on("n1", "exec -a cibadmin lockstep --query"))
        paths = ("primitive", "group/primitive", "clone/primitive", "bundle")
        found = [element for path in paths for element in cib.iterfind(f"configuration/resources/{path}")]
        things = {each.get("id"): services.things_of(each) for each in found if each.get("class") != "stonith"}
        self.resource, self.thing = resource, things[resource][0]
        self.things = [thing for own in things.values() for thing in own]
        self.nodes = [node.get("uname") for node in cib.iterfind("configuration/nodes/node")]
        self.clients = [Client(thing) for thing in self.things if thing in DATABASES]

    def place(self) -> str:
        return record.runs(self.thing)[-1].machine

    def await_new_run(self, since: float) -> None:
        wait_until(f"{self.thing} is back", lambda: record.runs(self.thing)[-1].first > since)

    def await_service(self) -> None:
        """Waits until the cluster has settled, all things run, and all databases acknowledge writes."""
        on("n1", f"lockstep resource wait --quiet --timeout {PATIENCE}")
        now = time.monotonic()
        for thing in self.things:
            wait_until(f"{thing} runs", lambda thing=thing: any(run.last > now for run in record.runs(thing)))
        for client in self.clients:
            wait_until(f"{client.thing} acknowledges a write", lambda client=client: client.acknowledged_since > now)

    def crash(self) -> None:
        before = time.monotonic()
        on(self.place(), f"/testbed/bin/bare end {self.thing}")
        self.await_new_run(before)

    def move(self) -> None:
        move, undo = f"resource move {self.resource}", f"resource clear {self.resource}"
        # `resource move` cannot name one container of a bundle.
        if self.thing.startswith("container:"):
            move, undo = f"node standby {self.place()}", f"node online {self.place()}"
        before = time.monotonic()
        on("n1", f"lockstep {move} --wait --timeout {PATIENCE}")
        self.await_new_run(before)
        on("n1", f"lockstep {undo}")

    def lose(self) -> None:
        machine, before = self.place(), time.monotonic()
        record.allow_fencing(machine)
        switch(machine, "off")
        self.await_new_run(before)
        switch(machine, "on")
        await_node(machine)


FAULTS = {"crash": Trial.crash, "move": Trial.move, "lose": Trial.lose}


def run(fault: str, resource: str) -> None:
    trial, violations = Trial(resource), []
    try:
        for node in trial.nodes:
            await_node(node)
        trial.await_service()
        FAULTS[fault](trial)
        trial.await_service()
        violations += [loss for client in trial.clients for loss in client.losses()]
    except Violation as violation:
        violations.append(str(violation))
    violations += [twice for thing in trial.things for twice in record.double_runs(thing)]
    violations += record.needless_fencings()
    if violations:
        print(*(f"VIOLATED: {violation}" for violation in violations), sep="\n", flush=True)
        subprocess.run(["ssh", "-o", "ConnectTimeout=10", "n1", "lockstep status; lockstep history list"], check=False)
        sys.exit(1)
    places = " ".join(each.machine for each in record.runs(trial.thing))
    writes = sum(len(client.acknowledged()) for client in trial.clients)
    print(f"held: {trial.thing} has run on {places}; {writes} acknowledged writes")
