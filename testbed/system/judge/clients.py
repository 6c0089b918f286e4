"""The ground truth: the answers that clients on the switch get, and the lines that writers leave on shared storage."""

import http.client
import select
import socket
import threading
import time
from collections.abc import Callable, Iterable
from contextlib import closing, suppress
from functools import partial
from itertools import cycle, pairwise
from pathlib import Path
from typing import Any, NamedTuple

import psycopg2
from psycopg2.extensions import POLL_OK, POLL_READ, connection
from stories import Story

ADDRESSES = {"web": "10.77.0.100", "db": "10.77.0.50"}
WRITERS = ("store", "app")
# A longer time without an answer is an outage.
LONGEST_GAP = 1.0
ARP = 0x0806
# A request from the switch's own card and address, up to the address that it asks for.
ARP_REQUEST = bytes.fromhex("0001 0800 0604 0001 020000000009 0a4d0009 000000000000")


class Sighting(NamedTuple):
    at: float
    instance: str


class Span(NamedTuple):
    begin: float
    end: float


def overlap(sightings: Iterable[Sighting]) -> Span | None:
    """Finds an instance that is seen both before and after another one."""
    ordered = sorted(sightings)
    last_seen = {instance: at for at, instance in ordered}
    for (_, earlier), (at, later) in pairwise(ordered):
        if earlier != later and last_seen[earlier] > at:
            return Span(at, min(last_seen[earlier], last_seen[later]))
    return None


def wait_until_done(server: connection, seconds: float) -> None:
    while (state := server.poll()) != POLL_OK:
        readers, writers = ([server], []) if state == POLL_READ else ([], [server])
        if not any(select.select(readers, writers, [], seconds)):
            raise TimeoutError


class Database:
    """A connection whose queries all end in time, also if the server hangs. After a failure, it tries the next address."""

    def __init__(self, *addresses: str) -> None:
        self.addresses = cycle(addresses)
        self.server: connection | None = None

    def ask(self, query: str, seconds: float = 2) -> list[tuple[Any, ...]]:
        try:
            if not self.server:
                login = f"host={next(self.addresses)} user=clinic password=secret sslmode=disable gssencmode=disable"
                self.server = psycopg2.connect(login, async_=True)
                wait_until_done(self.server, 1)
            cursor = self.server.cursor()
            cursor.execute(query)
            wait_until_done(self.server, seconds)
            return cursor.fetchall()
        except (psycopg2.Error, OSError) as error:
            if self.server:
                self.server.close()
            self.server = None
            raise ConnectionError from error


class Clients:
    def __init__(self, shared: Path, story: Story, database: list[str], ended: threading.Event) -> None:
        self.shared, self.services, self.ended = shared, story.services, ended
        self.database_addresses = database
        self.answers: dict[str, list[float]] = {service: [] for service in ADDRESSES}
        self.double_answers: dict[str, list[float]] = {service: [] for service in ADDRESSES}
        self.primaries: list[Sighting] = []
        self.last_seen_as_replica = dict.fromkeys(story.machines, 0.0)
        self.acknowledged: set[int] = set()
        if "web" in self.services:
            self.repeat(self.fetch_page, 0.1)
        self.repeat(self.ask_for_addresses, 0.1)
        self.repeat(partial(self.write_row, Database(*database)), 0.1)
        for machine in self.last_seen_as_replica:
            self.repeat(partial(self.ask_for_role, machine, Database(f"10.77.0.{machine[1:]}")), 0.2)

    def repeat(self, probe: Callable[[], None], pause: float) -> None:
        def loop() -> None:
            while not self.ended.wait(pause):
                with suppress(OSError, http.client.HTTPException):
                    probe()

        threading.Thread(target=loop, daemon=True).start()

    def fetch_page(self) -> None:
        with closing(http.client.HTTPConnection(ADDRESSES["web"], timeout=0.8)) as server:
            server.request("GET", "/")
            if server.getresponse().status == http.client.OK:
                self.answers["web"].append(time.monotonic())

    def write_row(self, database: Database) -> None:
        create = "" if self.acknowledged else "create table if not exists writes (id bigint);"
        ((number,),) = database.ask(f"{create} insert into writes values ({time.monotonic_ns()}) returning id")
        self.acknowledged.add(number)
        self.answers["db"].append(time.monotonic())

    def ask_for_role(self, machine: str, database: Database) -> None:
        """Only a server that accepts writes hands out a transaction's number. The time is that of the server."""
        ((number, at, started),) = database.ask(
            "set synchronous_commit = off; select case when not pg_is_in_recovery() then txid_current() end, "
            "clock_timestamp(), pg_postmaster_start_time()"
        )
        if number:
            self.primaries.append(Sighting(at.timestamp() - time.time() + time.monotonic(), f"{machine}/{started}"))
        else:
            self.last_seen_as_replica[machine] = time.monotonic()

    def ask_for_addresses(self) -> None:
        """Sends one ARP request for each address, and counts the cards that answer it."""
        cards: dict[bytes, set[bytes]] = {socket.inet_aton(address): set() for address in ADDRESSES.values()}
        with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM) as wire:
            wire.bind(("switch", ARP))
            for address in cards:
                wire.sendto(ARP_REQUEST + address, ("switch", ARP, 0, 0, b"\xff" * 6))
            while select.select([wire], [], [], 0.005)[0]:
                packet = wire.recv(64)
                is_reply, card, address = packet[7] == 2, packet[8:14], packet[14:18]
                if is_reply and address in cards:
                    cards[address].add(card)
        for service, answered in zip(ADDRESSES, cards.values(), strict=True):
            if len(answered) > 1:
                self.double_answers[service].append(time.monotonic())

    def written(self, writer: str) -> list[Sighting]:
        path = self.shared / writer
        lines = path.read_text().split("\n")[:-1] if path.exists() else []
        return [Sighting(float(at), instance) for at, instance in map(str.split, lines)]

    def outages(self, service: str, since: float, until: float) -> list[Span]:
        served = sorted(at for at, _ in self.written(service)) if service in WRITERS else self.answers[service]
        times = [since, *(at for at in served if since < at < until), until]
        return [Span(begin, end) for begin, end in pairwise(times) if end - begin > LONGEST_GAP]

    def unserved(self, seconds: float) -> list[str]:
        """The services that had an outage in the last seconds."""
        now = time.monotonic()
        return [service for service in self.services if self.outages(service, now - seconds, now)]

    def replica_count(self) -> int:
        return sum(time.monotonic() - at < 2 for at in self.last_seen_as_replica.values())

    def twice(self) -> dict[str, Span]:
        """All that has run twice. A single double answer may come from an address that moves between two replies."""
        found = {"primary": overlap(self.primaries)} | {writer: overlap(self.written(writer)) for writer in WRITERS}
        for service, times in self.double_answers.items():
            found[f"address of {service}"] = Span(times[0], times[-1]) if len(times) > 1 else None
        return {subject: span for subject, span in found.items() if span}

    def lost_count(self) -> int | None:
        """The number of acknowledged writes that the database lacks, or None if it does not answer."""
        acknowledged = set(self.acknowledged)
        for address in self.database_addresses:
            with suppress(OSError):
                # A replica refuses the first query.
                rows = Database(address).ask("select txid_current(); select id from writes", 10)
                return len(acknowledged - {number for (number,) in rows})
        return None
