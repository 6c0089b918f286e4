"""Finds and crashes services without their agents, and without the cluster.

A *thing* is what only one machine may have at a time, for example `address:10.77.0.50` or `primary:redis`.
"""

import os
import re
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from xml.etree.ElementTree import Element

DUMMIES = Path("/var/lib/lockstep/agents")
NGINX_PID = Path("/run/nginx.pid")
POSTGRESQL = Path("/srv/db")
REDIS_PID = Path("/run/redis/redis-server.pid")


def things_of(resource: Element) -> list[str]:
    """The things of a primitive or bundle. A fault hits the first one."""
    name = resource.get("id")
    values = {pair.get("name"): pair.get("value") for pair in resource.iterfind("instance_attributes/nvpair")}
    if (podman := resource.find("podman")) is not None:
        return [f"container:{name}-podman-{number}" for number in range(int(podman.get("replicas", 1)))]
    match resource.get("type"):
        case "Dummy":
            return [f"file:{DUMMIES / name}.state"]
        case "IPaddr2":
            return [f"address:{values['ip']}"]
        case "nginx":
            return ["server:nginx"]
        case "pgsqlms":
            return ["primary:postgresql"]
        case "redis":
            return ["primary:redis"]
        case agent:
            sys.exit(f"{name}: the agent {agent} is new here. Add it to services.py, or the page to LEFT_OUT")


def things_here(booted: float) -> Iterator[str]:
    # The file of a Dummy outlasts a power cut, until the executor starts.
    yield from (f"file:{path}" for path in DUMMIES.glob("*.state") if path.stat().st_mtime > booted)
    addresses = re.findall(r"(10\.[\d.]+)\n\s+/32 host LOCAL", Path("/proc/net/fib_trie").read_text())
    yield from (f"address:{address}" for address in addresses)
    yield from (f"container:{name}" for name in containers())
    # Workers that have outlived their master still serve.
    if "00000000:0050 00000000:0000 0A" in Path("/proc/net/tcp").read_text():
        yield "server:nginx"
    if is_postgresql_primary():
        yield "primary:postgresql"
    if is_redis_primary():
        yield "primary:redis"


def crash(thing: str) -> None:
    match thing.split(":"):
        case ["file", path]:
            os.unlink(path)
        case ["address", address]:
            subprocess.run(["ip", "address", "delete", f"{address}/24", "dev", "eth0"], check=True)
        case ["container", name]:
            os.kill(containers()[name], signal.SIGKILL)
        case [_, daemon]:
            file = {"nginx": NGINX_PID, "postgresql": POSTGRESQL / "postmaster.pid", "redis": REDIS_PID}[daemon]
            os.kill(first_number(file), signal.SIGKILL)


def first_number(file: Path) -> int:
    return int(file.read_text().partition("\n")[0])


def containers() -> dict[str, int]:
    """The first process of each container, by the arguments of podman's `conmon`."""
    found = {}
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError, ValueError):
            words = (process / "cmdline").read_text().split("\0")
            if words[0].endswith("/conmon") and "--exec" not in words and "-e" not in words:
                pid = first_number(Path(words[words.index("-p") + 1]))
                os.kill(pid, 0)
                found[words[words.index("-n") + 1]] = pid
    return found


def is_postgresql_primary() -> bool:
    with suppress(OSError, ValueError):
        # The pid file outlives a power cut, and another process may then have the number.
        process = Path("/proc", str(first_number(POSTGRESQL / "postmaster.pid")))
        return not (POSTGRESQL / "standby.signal").exists() and (process / "comm").read_text() == "postgres\n"
    return False


def is_redis_primary() -> bool:
    """Each Redis begins as a primary, until its agent demotes it. So only one with a replica counts."""
    with suppress(OSError), socket.create_connection(("127.0.0.1", 6379), 1) as connection:
        connection.sendall(b"INFO replication\r\n")
        return bool(re.search(rb"role:master\r\nconnected_slaves:[1-9]", connection.recv(4096)))
    return False
