"""Compares the copies of the database on all machines with the writes that were acknowledged."""

import time
from collections import Counter
from collections.abc import Iterable
from contextlib import suppress
from functools import partial

from clients import Clients, Database

# In nanoseconds: the time that a replica may take to replay a write.
REPLAY_TIME = 3_000_000_000


class Copies:
    def __init__(self, clients: Clients, machines: Iterable[str]) -> None:
        self.clients = clients
        self.addresses = {machine: f"10.77.0.{machine[1:]}" for machine in machines}
        # The writes that each replica had not received after their acknowledgement.
        self.missed: dict[str, set[int]] = {machine: set() for machine in self.addresses}
        for machine, address in self.addresses.items():
            clients.repeat(partial(self.look_for_writes, machine, Database(address)), 0.3)

    def look_for_writes(self, machine: str, database: Database) -> None:
        """A missing row only counts if the replica has replayed all that it has received."""
        acknowledged = set(self.clients.acknowledged)
        if database.ask("select pg_last_wal_receive_lsn() <= pg_last_wal_replay_lsn()") == [(True,)]:
            self.missed[machine] |= acknowledged - {number for (number,) in database.ask("select id from writes")}

    def read(self) -> dict[str, set[int]]:
        """The rows of each machine that answers."""
        rows = {}
        for machine, address in self.addresses.items():
            with suppress(OSError):
                rows[machine] = {number for (number,) in Database(address).ask("select id from writes", 10)}
        return rows

    def held_once(self) -> set[int]:
        """The acknowledged writes that two machines have lacked, during the story or now."""
        settled = time.monotonic_ns() - REPLAY_TIME
        acknowledged = {number for number in set(self.clients.acknowledged) if number < settled}
        rows = self.read()
        lacks = [missed | (acknowledged - rows.get(machine, acknowledged)) for machine, missed in self.missed.items()]
        return {number for number, count in Counter(number for lack in lacks for number in lack).items() if count > 1}

    def differences(self) -> dict[str, str]:
        """The machines whose copy does not answer, or differs from the newest one. A row's number is its time."""
        settled = time.monotonic_ns() - REPLAY_TIME
        rows = {machine: {number for number in found if number < settled} for machine, found in self.read().items()}
        newest = max(rows.values(), key=lambda numbers: max(numbers, default=0), default=set())
        return dict.fromkeys(self.addresses.keys() - rows.keys(), "does not answer") | {
            machine: f"lacks {len(newest - numbers)} rows, and has {len(numbers - newest)} others"
            for machine, numbers in rows.items()
            if numbers != newest
        }
