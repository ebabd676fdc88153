"""The replication protocol, and version 1 of the messages of pgoutput.

psycopg2's replication cursor would not do. It confirms the LSN of a keepalive by itself, although a transaction before
that LSN may only be buffered.
"""

from __future__ import annotations

import contextlib
import struct
import threading
from collections.abc import Iterator
from typing import NamedTuple

import psycopg

from ottla.connectors.endpoint import Unavailable
from ottla.connectors.postgres.session import TICK_SECONDS, Session, lsn_text
from ottla.sql.database import literal, quote

BEGIN, COMMIT, RELATION, INSERT, UPDATE, DELETE, TRUNCATE = b"BCRIUDT"
CHANGES = INSERT, UPDATE, DELETE, TRUNCATE
KEEPALIVE = ord("k")
KIND = 25  # the place of one of those letters in a message that is no keepalive

NULL, UNCHANGED = b"\0N", b"\0U"
"""Values that are no texts, as no text has a zero byte. An update leaves out an unchanged value that is TOASTed."""

_EPOCH = 946_684_800_000_000  # PostgreSQL counts microseconds from 2000
_HEARTBEAT_SECONDS = 0.5
_TEXT, _NULL, _NEW = b"tnN"
_int32 = struct.Struct(">I").unpack_from


class Attribute(NamedTuple):
    name: str
    type: int  # an oid
    modifier: int
    is_identity: bool


class Relation(NamedTuple):
    oid: int
    schema: str
    name: str
    identity: str  # as pg_class.relreplident
    attributes: tuple[Attribute, ...]


def keepalive(message: bytes) -> int:
    """All transactions that committed before this LSN were sent, unless one is being sent."""
    return int.from_bytes(message[1:9], "big")


def begin(message: bytes) -> tuple[int, int, int]:
    """The LSN of the commit, its time in microseconds since 1970, and the transaction's id."""
    lsn, time, xid = struct.unpack_from(">QqI", message, KIND + 1)
    return lsn, time + _EPOCH, xid


def commit(message: bytes) -> int:
    """The LSN after the commit."""
    return int.from_bytes(message[KIND + 10 : KIND + 18], "big")


def relation(message: bytes) -> Relation:
    schema, name, rest = message[KIND + 5 :].split(b"\0", 2)
    attributes, at = [], 3
    for _ in range(int.from_bytes(rest[1:3], "big")):
        end = rest.index(0, at + 1)
        type, modifier = struct.unpack_from(">Ii", rest, end + 1)
        attributes.append(Attribute(rest[at + 1 : end].decode(), type, modifier, bool(rest[at] & 1)))
        at = end + 9
    return Relation(_int32(message, KIND + 1)[0], schema.decode(), name.decode(), chr(rest[0]), tuple(attributes))


def truncated(message: bytes) -> list[int]:
    return [oid for (oid,) in struct.iter_unpack(">I", message[KIND + 6 :])]


def change(message: bytes) -> tuple[int, list[bytes], list[bytes]]:
    """The table's oid, the old row and the new row. A row that the message lacks is empty."""
    old: list[bytes] = []
    new: list[bytes] = []
    at, end = KIND + 5, len(message)
    while at < end:
        append, count = (new if message[at] == _NEW else old).append, message[at + 1] << 8 | message[at + 2]
        at += 3
        for _ in range(count):
            if message[at] == _TEXT:
                start = at + 5
                at = start + _int32(message, at + 1)[0]
                append(message[start:at])
            else:
                append(NULL if message[at] == _NULL else UNCHANGED)
                at += 1
    return _int32(message, KIND + 1)[0], old, new


class Stream:
    """The transactions that commit at or after an LSN, where 0 stands for the slot's. The slot keeps all later ones."""

    def __init__(self, session: Session, slot: str, publication: str, lsn: int) -> None:
        self._session, self._written, self._confirmed = session, 0, 0
        self._lock = threading.Lock()
        options = f"proto_version '1', publication_names {literal(quote(publication))}"
        session.execute(f"START_REPLICATION SLOT {slot} LOGICAL {lsn_text(lsn)} ({options})")

    @contextlib.contextmanager
    def answering(self) -> Iterator[Stream]:
        """Keeps the server from closing the connection while a step or a copy takes its time."""
        stopping = threading.Event()

        def answer() -> None:
            with contextlib.suppress(psycopg.Error):  # `receive` meets it, too
                while not stopping.wait(_HEARTBEAT_SECONDS):
                    self.ask()

        thread = threading.Thread(target=answer, name="ottla-postgres", daemon=True)
        thread.start()
        try:
            yield self
        finally:
            stopping.set()
            thread.join()

    def receive(self) -> list[bytes]:
        with self._lock:
            messages, has_ended = self._session.receive()
        if has_ended:
            raise Unavailable("the database has ended the replication")
        return messages

    def last_commit(self, end: int) -> tuple[int, ...] | None:
        """Reads on to this LSN. Returns the LSN and the time of the last commit before it that has changes."""
        found, begun = None, (0, 0)
        while True:
            if not (messages := self.receive()):
                self.wait(TICK_SECONDS)
            for message in messages:
                if message[0] == KEEPALIVE:
                    if keepalive(message) >= end:
                        return found
                elif message[KIND] == BEGIN and (begun := begin(message)[:2])[0] >= end:
                    return found
                elif message[KIND] in CHANGES:
                    found = begun
                    if begun[0] == end - 1:  # the rest of a split transaction may be huge
                        return found

    def wait(self, seconds: float) -> None:
        self._session.wait(seconds)

    def confirm(self, written: int, kept: int) -> None:
        """Lets the slot forget the transactions before `kept`. The stream has been read up to `written`.

        A server that shuts down waits until its client has confirmed all. But it takes the written LSN for that if the
        confirmed one is 0, so a slot that is held back does not keep it waiting.
        """
        self._written, self._confirmed = written, min(written, kept)
        self.ask()
        if kept < written:
            self._confirmed = 0

    def ask(self) -> None:
        """Repeats what was confirmed, and asks for a keepalive."""
        with self._lock:
            self._session.send(struct.pack(">cQQQq?", b"r", self._written, self._confirmed, self._confirmed, 0, True))
