"""Pull queries: topics are read into the local database, and DuckDB answers."""

from __future__ import annotations

import contextlib
import contextvars
import dataclasses
import inspect
import threading
import time
import warnings
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

import duckdb

from ottla._client.api import client_of
from ottla._common.error_codes import ErrorCode
from ottla._common.sync import run_blocking
from ottla._display.render import count, printable
from ottla.errors import ClosedError, TimedOutError
from ottla.sql import database
from ottla.sql.database import quote
from ottla.sql.model import KEY_BYTES, Relation
from ottla.sql.rows import ResultTable, Store
from ottla.sql.rules.source import ARRIVAL
from ottla.sql.runtime.feed import Link, topic_settings
from ottla.sql.serialization import formats
from ottla.sql.serialization.decoding import Decoder, misfits

COPIES_MAX = 16
# Between queries, the cached copies of all tables together keep at most this many rows.
COPIED_ROWS_MAX = 5_000_000
# A read fails if it makes no progress for this long.
_SILENCE_SECONDS = 30

cancellation: contextvars.ContextVar[threading.Event | None] = contextvars.ContextVar("cancellation", default=None)
"""The event with which `Puller.cancel` ends the pull queries of this thread."""


def check_cancellation() -> None:
    if (event := cancellation.get()) is not None and event.is_set():
        raise ClosedError(ErrorCode.CLOSED, "the pull query was cancelled")


def warn(text: str) -> None:
    """Issues a warning that points to the line of user code that called Ottla."""
    level, frame = 1, inspect.currentframe()
    while frame and frame.f_back and frame.f_globals.get("__name__", "").startswith("ottla."):
        level, frame = level + 1, frame.f_back
    warnings.warn(text, RuntimeWarning, stacklevel=level)


def warn_of_records(name: str, total: int, noun: str, first: str) -> None:
    warn(f"the query skipped {count(total, noun)} of {name}; the first: {printable(first)}")


@dataclasses.dataclass
class _Copy:
    """The newest good record of each key in each partition of a table's topic, tombstones included."""

    table: str
    topic_id: str | None
    # At this time, the copy had all committed records.
    read_at: float
    offsets: dict[int, int] = dataclasses.field(default_factory=dict)
    row_count: int = 0
    bad_count: int = 0


# A copy is identified by its table and its columns.
_Copied = tuple[Relation, tuple[str, ...]]

OnMisfits = Callable[[Relation, Iterable[bytes]], None]
"""Sees the values that do not fit their columns before they are skipped, and may raise."""


class Puller:
    """It is thread-safe, and runs one query at a time."""

    def __init__(self, connection: Link, store: Store) -> None:
        self._connection = connection
        self._store = store
        # The copies are ordered from the least to the most recently used.
        self._copies: dict[_Copied, _Copy] = {}
        self._lock = threading.RLock()
        # This is the callback of the running query.
        self._on_misfits: OnMisfits | None = None
        self._running: tuple[threading.Event | None, database.Connection] | None = None

    def cancel(self, event: threading.Event) -> None:
        """Ends the queries that run or will run with this `cancellation`. It does not wait."""

        # The interrupt is repeated, because DuckDB forgets one that arrives between two statements.
        def interrupt() -> None:
            while (running := self._running) is not None and running[0] is event:
                # The connection is closed if the query has just ended.
                with contextlib.suppress(duckdb.ConnectionException):
                    running[1].interrupt()
                time.sleep(0.01)

        event.set()
        threading.Thread(target=interrupt, name="ottla-sql-cancel", daemon=True).start()

    def run(
        self,
        db: database.Connection,
        select: str,
        reads: Sequence[tuple[Relation, Sequence[str]]],
        parameters: Any = None,
        last: int | None = None,
        by_offset: bool = False,
        on_misfits: OnMisfits | None = None,
    ) -> ResultTable:
        """Runs a SELECT on these columns of these relations. `last` limits a stream to its newest offsets."""
        with self._lock:
            try:
                self._running, self._on_misfits = (cancellation.get(), db), on_misfits
                check_cancellation()
                for relation, columns in reads:
                    self._load(db, relation, columns, last, by_offset)
                return self._store.rows(db, select, parameters)
            finally:
                self._running = self._on_misfits = None
                while (
                    len(self._copies) > COPIES_MAX
                    or sum(copy.row_count for copy in self._copies.values()) > COPIED_ROWS_MAX
                ):
                    self._drop(next(iter(self._copies)))

    def _drop(self, copied: _Copied) -> None:
        table = self._copies.pop(copied).table
        self._store.unused += [table, f"{table}_bad"]

    def _load(
        self, db: database.Connection, relation: Relation, columns: Sequence[str], last: int | None, by_offset: bool
    ) -> None:
        """Creates a view with the name of the relation, in the order in which a continuous query breaks ties."""
        if relation.kind == "table":
            every = (*(name for name, _ in (*relation.columns, *relation.pseudocolumns)), KEY_BYTES)
            copy = self._copy(db, relation, every)
            if copy.bad_count:
                # Copy only the used columns. As in a continuous query, an unused column must not make a record bad.
                used = {*_with_time(relation, columns), *relation.key, KEY_BYTES}
                copy = self._copy(db, relation, tuple(name for name in every if name in used))
            table = copy.table
            # Producers with different partitioners may have put a key into several partitions. Its newest record wins.
            order = "_timestamp DESC, _partition DESC"
            rows = f"(FROM {table} QUALIFY row_number() OVER (PARTITION BY {_key(relation)} ORDER BY {order}) = 1)"
        else:
            rows = table = self._store.new_name()
            _, starts, ends = run_blocking(client_of(self._connection).offset_bounds(relation.topic))
            if last is not None:
                starts = {partition: max(start, ends[partition] - last) for partition, start in starts.items()}
            self._create(db, "TEMP", table, relation, columns)
            for batch in self._batches(db, relation, columns, starts, ends, table):
                db.execute(f"INSERT INTO {table} FROM {batch} WHERE _problem IS NULL")
        selected = ", ".join(map(quote, columns)) or "_offset"
        order = f"ORDER BY {ARRIVAL if by_offset else _time(relation)}, _partition, _offset" if columns else ""
        db.execute(
            f"CREATE TEMP VIEW {quote(relation.name)} AS SELECT {selected} FROM {rows} WHERE NOT _deleted {order}"
        )
        first = f"SELECT count(*) OVER (), * FROM {table}_bad ORDER BY _partition, _offset LIMIT 1"
        for total, partition, offset, problem in db.execute(first).fetchall():
            warn_of_records(relation.name, total, "bad record", f"partition {partition}, offset {offset}: {problem}")

    def _create(
        self, db: database.Connection, how: str, table: str, relation: Relation, columns: Sequence[str]
    ) -> None:
        types = {**dict(relation.pseudocolumns), **dict(relation.columns), KEY_BYTES: "BLOB"}
        db.execute(
            f"CREATE {how} TABLE {table} (_partition INTEGER, _offset BIGINT, _timestamp TIMESTAMP, _deleted BOOLEAN, "
            f"_problem VARCHAR{''.join(f', {quote(name)} {types[name]}' for name in _with_time(relation, columns))}); "
            f"CREATE {how} TABLE {table}_bad (_partition INTEGER, _offset BIGINT, _problem VARCHAR)"
        )

    def _batches(
        self,
        db: database.Connection,
        relation: Relation,
        columns: Sequence[str],
        starts: dict[int, int],
        ends: dict[int, int],
        table: str,
    ) -> Iterator[str]:
        """Yields the name of a table with the next records. It notes the bad ones beside `table`."""
        unread = {(relation.topic, partition): end for partition, end in ends.items() if starts[partition] < end}
        if not unread:
            return
        codec, limits = formats.Codec(self._connection, relation), dict(unread)
        decoder = Decoder(relation, _with_time(relation, columns))
        with self._connection.consumer() as consumer:
            consumer.assign(unread)
            for partition in unread:
                consumer.seek(partition, starts[partition[1]])
            while unread:
                check_cancellation()
                batch = consumer.poll_arrow(_SILENCE_SECONDS, ends=limits)
                if not batch.offsets:
                    text = (
                        f"topic {relation.topic}, partition {min(unread)[1]}: no record arrived within "
                        f"{_SILENCE_SECONDS} s"
                    )
                    raise TimedOutError(ErrorCode.TIMED_OUT, text, retriable=True)
                unread = {partition: end for partition, end in unread.items() if batch.offsets.get(partition, -1) < end}
                if len(batch):
                    rows = decoder.rows(db, codec.prepare(batch.topics[relation.topic]), "_ottla_records")
                    db.execute(f"CREATE OR REPLACE TEMP TABLE _ottla_batch AS {rows}")
                    bad = "SELECT _partition, _offset, _problem FROM _ottla_batch WHERE _problem IS NOT NULL"
                    [(bad_count,)] = db.execute(f"INSERT INTO {table}_bad {bad}").fetchall()
                    if bad_count and self._on_misfits is not None:
                        self._on_misfits(relation, misfits(db, "_ottla_batch", "_ottla_records"))
                    yield "_ottla_batch"

    def _copy(self, db: database.Connection, relation: Relation, columns: tuple[str, ...]) -> _Copy:
        """Brings the copy of a table up to date."""
        connection, now = self._connection, time.time()
        _, starts, ends = run_blocking(client_of(connection).offset_bounds(relation.topic))
        topic_id = run_blocking(client_of(connection).describe_topic(relation.topic))["topicId"]
        copied = relation, columns
        copy = self._copies.get(copied)
        if copy is not None and not self._can_continue(copy, relation.topic, topic_id, ends):
            self._drop(copied)
        copy = self._copies.pop(copied, None) or _Copy(self._store.new_name(), topic_id, now)
        self._copies[copied], table, key = copy, copy.table, _key(relation)
        try:
            if not copy.offsets:
                self._create(db, "", table, relation, columns)
            unread = {partition: max(start, copy.offsets.get(partition, 0)) for partition, start in starts.items()}
            same = " AND ".join(
                f"a.{name} IS NOT DISTINCT FROM b.{name}" for name in map(quote, relation.key or [KEY_BYTES])
            )
            for batch in self._batches(db, relation, columns, unread, ends, table):
                good = f"(FROM {batch} WHERE _problem IS NULL)"
                db.execute(
                    f"DELETE FROM {table} a USING {good} b WHERE a._partition = b._partition AND {same}; "
                    f"INSERT INTO {table} FROM {good} "
                    f"QUALIFY row_number() OVER (PARTITION BY {key}, _partition ORDER BY _offset DESC) = 1"
                )
            if any(starts.values()):
                # Retention or DeleteRecords has removed records, so their rows are removed from the copy.
                gone = f"_offset < {[starts[partition] for partition in sorted(starts)]}[_partition + 1]"
                db.execute(f"DELETE FROM {table} WHERE {gone}; DELETE FROM {table}_bad WHERE {gone}")
            sizes = f"SELECT (SELECT count(*) FROM {table}), (SELECT count(*) FROM {table}_bad)"
            [(good_count, copy.bad_count)] = db.execute(sizes).fetchall()
            copy.offsets, copy.read_at, copy.row_count = ends, now, good_count + copy.bad_count
        except BaseException:
            self._drop(copied)
            raise
        return copy

    def _can_continue(self, copy: _Copy, topic: str, topic_id: str | None, ends: dict[int, int]) -> bool:
        if copy.topic_id != topic_id or any(ends.get(partition, -1) < end for partition, end in copy.offsets.items()):
            return False
        if copy.offsets == ends:
            return True
        kept_ms = int(topic_settings(self._connection, topic).get("delete.retention.ms", 0))
        # Compaction may remove a tombstone that the copy has not seen. The other half of that time is for the read.
        return (time.time() - copy.read_at) * 1000 < kept_ms / 2


def _key(relation: Relation) -> str:
    return ", ".join(map(quote, relation.key or [KEY_BYTES]))


def _time(relation: Relation) -> str:
    return quote(relation.event_time) if relation.timestamp else "_timestamp"


def _with_time(relation: Relation, columns: Sequence[str]) -> list[str]:
    return list(dict.fromkeys([*columns, relation.event_time] if columns and relation.timestamp else columns))
