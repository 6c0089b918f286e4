"""Clients that write numbers to a database, and later look for those that it has acknowledged."""

import socket
import threading
import time
from contextlib import closing, suppress
from pathlib import Path

import psycopg2
import record


class PostgreSQL:
    """The application of docs/operate/databases.md."""

    def __init__(self, machine: str) -> None:
        limits = {"connect_timeout": 2, "tcp_user_timeout": 2000, "keepalives_idle": 1, "keepalives_interval": 1}
        self.connection = psycopg2.connect(host=machine, user="clinic", password="secret", **limits)
        self.connection.autocommit = True

    def write(self, number: int) -> bool:
        self.connection.cursor().execute(
            "create table if not exists writes (id bigint); insert into writes values (%s)", [number]
        )
        return True

    def read(self) -> set[int]:
        cursor = self.connection.cursor()
        cursor.execute("select id from writes")
        return {number for (number,) in cursor}

    def close(self) -> None:
        self.connection.close()


class Redis:
    """Redis replicates asynchronously, so a write only counts once both replicas have confirmed it."""

    def __init__(self, machine: str) -> None:
        self.connection = socket.create_connection((machine, 6379), 3).makefile("rw")

    def ask(self, command: str) -> int:
        print(command, file=self.connection, flush=True)
        answer = self.connection.readline()
        if not answer.startswith((":", "*")):
            raise OSError(answer)
        return int(answer[1:])

    def write(self, number: int) -> bool:
        self.ask(f"SADD writes {number}")
        return self.ask("WAIT 2 1000") == 2

    def read(self) -> set[int]:
        # Each member follows a line with its length.
        answer = [self.connection.readline() for _ in range(2 * self.ask("SMEMBERS writes"))]
        return set(map(int, answer[1::2]))

    def close(self) -> None:
        self.connection.close()


DATABASES = {"primary:postgresql": PostgreSQL, "primary:redis": Redis}


class Client:
    """Writes to the latest primary for as long as this process runs. The acknowledgements outlive the process."""

    def __init__(self, thing: str) -> None:
        self.thing, self.connect = thing, DATABASES[thing]
        self.file = Path(f"/testbed/acknowledged-{thing}")
        self.acknowledged_since = 0.0
        threading.Thread(target=self.keep_writing, daemon=True).start()

    def primary(self) -> str:
        return record.runs(self.thing)[-1].machine

    def keep_writing(self) -> None:
        while True:
            with suppress(OSError, IndexError, psycopg2.Error), closing(self.connect(self.primary())) as database:
                while True:
                    number = time.monotonic_ns()
                    if database.write(number):
                        record.append(self.file, str(number))
                        self.acknowledged_since = number / 1e9
                    time.sleep(0.05)
            time.sleep(0.5)

    def acknowledged(self) -> set[int]:
        return set(map(int, record.lines(self.file)))

    def losses(self) -> list[str]:
        acknowledged = self.acknowledged()
        with closing(self.connect(self.primary())) as database:
            lost = acknowledged - database.read()
        return [f"{self.thing} has lost {len(lost)} of {len(acknowledged)} acknowledged writes"] if lost else []
