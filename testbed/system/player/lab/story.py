"""What happens in a story: the lines of `steps`, played on a cluster."""

import hashlib
import os
import time
from concurrent.futures import ThreadPoolExecutor
from xml.etree import ElementTree

from harness.waiting import until

QUIET = 2.0  # seconds without news after which a cluster that says that it is idle is believed
PATIENCE = 100  # seconds after which a cluster that does not come to rest has had its chance
MANNERS = {"apart", "exactly", "signal", "stuck", "stuck-child"}  # of a fault: see agents/record
WATCHING = {"monitor", "status", "list", "metadata", "meta-data", "validate-all"}


class Story:
    """A folder with `cib.xml`, `steps` and `expected`."""

    def __init__(self, folder):
        self.folder, self.name = folder, os.path.basename(folder.rstrip("/"))
        self.members, self.quorum, self.steps = ["n1", "n2", "n3"], [], []
        self.others, self.feeds, self.guests, self.secrets = [], {}, {}, []
        with open(f"{folder}/steps") as file:
            for line in file:
                words = line.split("#")[0].split()
                match words:
                    case []:
                        pass
                    case ["hosts", *hosts]:
                        self.members = hosts
                    case ["remote", *hosts]:
                        self.others = hosts
                    case ["guest", host, service]:
                        self.guests[host] = service
                    case ["feeds", host, *feeds]:
                        self.feeds[host] = feeds
                    case ["secret", resource, parameter, *hosts]:
                        self.secrets.append((f"{resource}/{parameter}", hosts))
                    case ["quorum", *option]:
                        self.quorum.append(" ".join(option))
                    case _:
                        self.steps.append(words)

    def cib(self, name="cib.xml"):
        with open(f"{self.folder}/{name}") as file:
            return ElementTree.fromstring(file.read())


class Restless(Exception):
    """A cluster always has something to do, so that what came next would say nothing."""


class Player:
    """Plays a story on a cluster, and writes into the lab's trace which step it is at."""

    def __init__(self, story, lab, cluster, say=lambda text: None):
        self.story, self.lab, self.cluster, self.say = story, lab, cluster, say
        self.titles, self.problems, self.seen, self.counted = [], {}, [], None
        self.is_crowded = False  # whether so many services run that some monitor nearly always does

    def play(self):
        try:
            self.play_all()
        except Restless:
            pass

    def play_all(self):
        story, lab = self.story, self.lab
        for host in [*story.members, *story.others, *story.guests]:
            lab.add(host, story.feeds.get(host, ["main"]))
        if any(word.startswith("stuck") for words in story.steps for word in words):
            lab.add_hanging_storage()
        lab.guests, lab.booted = story.guests, self.cluster.up
        self.begin("start")
        for host in story.members + story.others:
            lab.boot(host)
            self.share_secrets(host)
            self.cluster.up(host)
        self.await_online(story.members, True)
        self.settle()
        self.load()
        self.settle()
        wait = True
        for words in story.steps:
            self.begin(" ".join(words), wait)
            wait = words[-1] != "&"
            words = words if wait else words[:-1]
            getattr(self, "step_" + words[0].replace("-", "_"), self.command)(*words)
            if wait and words[0] not in ("fail", "mend", "count"):
                self.settle()
        self.begin("end")

    def begin(self, title, new=True):
        """A step begins; what does not wait for the step before belongs to it."""
        self.say(title)
        self.titles.append(title if new else f"{self.titles.pop()} {title}")
        self.lab.write("step", f"{len(self.titles)}\n")

    def problem(self, text, detail=""):
        """What did not work is part of the trace; what the cluster said about it is not."""
        self.problems[f"= `{self.titles[-1]}`: {text}"] = detail

    def host(self, but=None):
        """A host that answers for the cluster: the first one that runs, and has its cable if any has."""
        awake = [host for host in self.lab.awake() if host in self.story.members]
        return min(awake, key=lambda host: (host == but, host in self.lab.unplugged))

    def share_secrets(self, host):
        """Leaves what `cibsecret` would on a host that knows a secret."""
        for name, hosts in self.story.secrets:
            if host in hosts:
                path = f"/var/lib/pacemaker/lrm/secrets/{name}"
                self.lab.put(host, path, "sesame")
                self.lab.put(host, f"{path}.sign", hashlib.md5(b"sesame").hexdigest())

    def services(self):
        """What really runs, and where."""
        folder = f"{self.lab.shared}/services"
        for host in sorted(os.listdir(folder)):
            for name in sorted(os.listdir(f"{folder}/{host}")):
                with open(f"{folder}/{host}/{name}") as role:
                    yield f"{host} runs {name}: {role.read().strip()}"

    # Waiting

    def calls(self):
        """The calls of agents so far: step, node, kind, name, action, environment…; and how they ended."""
        return read_calls(self.lab.shared + "/trace")

    def settle(self):
        """Waits until the cluster has nothing left to do, and does nothing."""
        end, news, since = time.monotonic() + PATIENCE * (1 + self.is_crowded), None, 0.0
        while time.monotonic() < end:
            calls = self.calls()
            changes = [call for call in calls if call.action not in WATCHING]
            awaited = changes if self.is_crowded else calls
            running = [call for call in awaited if call.code is None and self.lab.lives(call.id)]
            state = (len(changes), bool(running), not self.lab.awake() or self.cluster.idle())
            if state != news or running or not state[2]:
                news, since = state, time.monotonic()
            elif time.monotonic() - since > QUIET:
                return
            time.sleep(1 if self.is_crowded else 0.3)
        self.problem("did not come to rest; the story ends here")
        raise Restless

    def await_online(self, hosts, online):
        """Waits until the cluster knows that hosts are there, or are not."""

        def seen():
            if not self.lab.awake():
                return not online
            try:
                asked = self.host()
                nodes = ElementTree.fromstring(self.cluster.status(asked)).find("nodes")
            except (ElementTree.ParseError, ValueError):
                return False
            if asked in self.lab.unplugged:
                return True
            states = {
                node.get("name"): node.get("online") == "true" and node.get("pending") != "true"
                for node in (nodes if nodes is not None else [])
            }
            return all(states.get(host, False) == online for host in hosts)

        try:
            until(seen, 60, f"{' '.join(hosts)} to be {'online' if online else 'offline'}")
        except TimeoutError as error:
            self.problem(str(error))

    # Steps

    def command(self, verb, *words):
        """A step that is one command, on either cluster."""
        command = self.cluster.COMMANDS[verb].format(*words)
        result = self.lab.run(self.host(but=words[0] if verb == "fence" else None), *command.split(), timeout=130)
        if result.code:
            self.problem("failed", f"`{command}` ended with {result.code}: {result.text.strip()}")

    def step_wait(self, _, seconds="0"):
        time.sleep(float(seconds))

    def step_fail(self, _, name, action, *how):
        """fail NAME ACTION [on NODE] [with CODE] [after SECONDS] [MANNER] [twice|always]: what the next calls do."""
        manner = next((word for word in how if word in MANNERS), "")
        words = [word for word in how if word not in ("always", "twice", manner)]
        given = dict(zip(words[::2], words[1::2]))
        code = given.get("with", "0" if "after" in given else "1")
        times = "all" if "always" in how else 2 if "twice" in how else 1
        self.lab.write(
            f"faults/{name}.{action}.{given.get('on', 'any')}",
            f"{times} {code} {given.get('after', '0')} {manner}\n",
        )

    def step_mend(self, _, name, action):
        for node in [*self.lab.first, "any"]:
            path = f"{self.lab.shared}/faults/{name}.{action}.{node}"
            if os.path.exists(path):
                os.unlink(path)

    def step_uninstall(self, _: str, path: str, *hosts: str) -> None:
        """uninstall PATH [HOST…]: an agent is removed."""
        for host in hosts or self.lab.awake():
            self.lab.check(host, "rm", path)

    def step_release(self, _: str, host: str) -> None:
        """release HOST: its storage answers again, so that stuck agents end."""
        self.lab.storage.release(host)

    def step_kill_executor(self, _: str, host: str) -> None:
        """kill-executor HOST: the process that runs agents crashes."""
        self.lab.check(host, "kill", "-KILL", self.lab.check(host, "pgrep", "-f", self.cluster.EXECUTOR).strip())

    def step_configure(self, _: str, name: str) -> None:
        """configure FILE: the resources and constraints become those of another file of the story."""

        def edit(cib: ElementTree.Element) -> None:
            for section in ("configuration/resources", "configuration/constraints"):
                cib.find(section)[:] = self.story.cib(name).find(section)

        # Such a file may have a mistake on purpose.
        self.edit(edit, force=True)

    def step_die(self, _, name, *on):
        """die NAME [on NODE]: a service ends by itself. Goes on when a monitor has seen it, or none has for 8 s."""
        before = len(self.calls())
        for node in on[1:] or os.listdir(f"{self.lab.shared}/services"):
            path = f"{self.lab.shared}/services/{node}/{name}"
            if os.path.exists(path):
                os.unlink(path)
        try:
            until(lambda: any(call.name == name and call.code == "7" for call in self.calls()[before:]), 8, "")
        except TimeoutError:
            pass

    def step_by_hand(self, _, name, node):
        """by-hand NAME NODE: an operator starts a service without asking the cluster."""
        self.lab.write(f"services/{node}/{name}", "Started\n")

    def step_count(self, _):
        """Notes how many actions ran at the same time in the step before."""
        self.counted = len(self.titles) - 1

    def step_look(self, _):
        """Notes where services run."""
        self.seen += [f"= by `{self.titles[-1]}`: {line}" for line in self.services()]

    def step_power_off(self, _, *hosts):
        for host in hosts:
            self.lab.power_off(host)
        self.await_online(hosts, False)

    def step_freeze(self, _, host):
        self.lab.freeze(host)
        self.await_online([host], False)

    def step_unplug(self, _, host):
        self.lab.cable(host, False)
        self.await_online([host], False)

    def step_plug(self, _, host):
        self.lab.cable(host, True)

    def step_boot(self, _, *hosts):
        """Hosts are switched on, or their cluster started again."""
        for host in hosts:
            if host not in self.lab.first:
                self.lab.boot(host)
            self.lab.left.discard(host)
        for host in hosts:
            self.cluster.up(host)
        self.await_online(hosts, True)

    def step_shutdown(self, _, host):
        self.cluster.down(host)
        self.lab.left.add(host)
        self.await_online([host], False)

    def step_halt(self, _, *hosts):
        """Machines are shut down: their service managers end the cluster, then the power is off."""

        def halt(host):
            self.cluster.end_unit(host)
            self.lab.power_off(host)

        with ThreadPoolExecutor() as pool:
            list(pool.map(halt, hosts))
        self.await_online(hosts, False)

    def step_set(self, _, name, setting):
        """set RESOURCE PARAMETER=VALUE"""
        self.change(f".//*[@id='{name}']", "instance_attributes", setting)

    def step_meta(self, _, name, setting):
        """meta RESOURCE NAME=VALUE"""
        self.change(f".//*[@id='{name}']", "meta_attributes", setting)

    def step_option(self, _, setting):
        """option NAME=VALUE, of the cluster"""
        self.change("configuration/crm_config", "cluster_property_set", setting)

    def step_delete(self, _, name):
        """delete RESOURCE, and the constraints that name it"""

        def edit(cib):
            for owner in list(cib.find("configuration").iter()):
                for element in list(owner):
                    if name in [element.get(key) for key in ("id", "rsc", "with-rsc", "first", "then")]:
                        owner.remove(element)

        self.edit(edit)

    # The configuration

    def load(self):
        """Has the cluster take the story's configuration."""
        wanted = self.story.cib().find("configuration")

        def edit(cib):
            configuration = cib.find("configuration")
            # A new cluster may come with defaults. Both managers have to get the same configuration.
            for defaults in configuration.findall("rsc_defaults"):
                configuration.remove(defaults)
            for section in wanted:
                there = configuration.find(section.tag)
                if there is None:
                    configuration.append(section)
                elif section.tag != "nodes":
                    there.extend(section)

        self.edit(edit)

    def change(self, where, kind, setting):
        name, value = setting.split("=", 1)

        def edit(cib):
            owner = cib.find(where)
            pair = owner.find(f"{kind}/nvpair[@name='{name}']")
            if pair is None:
                pairs = owner.find(kind)
                if pairs is None:
                    pairs = ElementTree.Element(kind, id=f"{owner.get('id', 'options')}-{kind}")
                    owner.insert(0, pairs)
                pair = ElementTree.SubElement(pairs, "nvpair", id=f"{pairs.get('id')}-{name}", name=name)
            pair.set("value", value)

        self.edit(edit)

    def edit(self, edit, force=False):
        host = self.host()
        before = self.cluster.configuration(host)
        cib = ElementTree.fromstring(before)
        edit(cib)
        result = self.cluster.configure(host, before, ElementTree.tostring(cib, encoding="unicode"), force)
        if result.code:
            self.problem("the configuration was refused", result.text.strip())


class Call:
    """One call of an agent."""

    def __init__(self, place, fields):
        self.id, step, self.node, self.kind, self.name, self.action, *pairs = fields
        self.step, self.code, self.begun, self.ended = int(step), None, place, None
        self.environment = dict(pair.split("=", 1) for pair in pairs if "=" in pair)


def read_calls(path):
    calls, open_calls = [], {}
    with open(path, errors="replace") as trace:
        for place, line in enumerate(trace):
            what, *fields = line.rstrip("\n").split("\t")
            if what == "begin" and len(fields) > 5:
                call = open_calls[fields[0]] = Call(place, fields)
                calls.append(call)
            elif what == "end" and fields[0] in open_calls:
                call = open_calls.pop(fields[0])
                call.code, call.ended = fields[1], place
    return calls
