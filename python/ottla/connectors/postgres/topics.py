"""Turns the rows of a table, as texts, into the records of its topic. A copy and the stream share this."""

from __future__ import annotations

import contextlib
import dataclasses
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

import psycopg

from ottla._client.transactions import RawRecord
from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla.connectors import output, partitions
from ottla.connectors.postgres import connection, keyless, tables, types
from ottla.connectors.postgres.position import Position, Serializer, TableState
from ottla.connectors.postgres.records import Encoder, Field
from ottla.connectors.postgres.session import lsn_text
from ottla.connectors.postgres.tables import Table
from ottla.connectors.run import Run, recopy_text
from ottla.errors import Error
from ottla.sql import database
from ottla.sql.database import literal
from ottla.sql.model import Column, Kind, SourceTable
from ottla.sql.runtime.pipeline import Paused
from ottla.sql.runtime.task import is_denied

STEP_ROWS_MAX, STEP_SIZE_MAX, STEP_TABLES_MAX = 20_000, 16 << 20, 500

_RESUME = "Fix that, and RESUME the source"
_SWEEP_MEMORY_MAX = 80 << 20  # it spills the rest


@dataclasses.dataclass
class Batch:
    """Rows with the same fields."""

    topic: Topic
    fields: tuple[Field, ...]
    rows: list[bytes] = dataclasses.field(default_factory=list)  # each has one row or more


class Encoded(NamedTuple):
    """What a batch sends."""

    output: output.Output
    records: list[RawRecord]
    dead_letters: list[RawRecord]


def recopy_statement(run: Run, table: SourceTable) -> str:
    return recopy_text(run.connector, table.topic)


def failure_of(error: Exception) -> str | None:
    """Why one table must pause after this error in its own work. None if the error concerns the whole source."""
    if isinstance(error, psycopg.Error):
        is_passing = connection.is_transient(error) or connection.is_race(error)
        return None if is_passing else f"PostgreSQL says: {error.diag.message_primary or error}. {_RESUME}"
    if isinstance(error, Error) and (is_denied(error) or error.code == ErrorCode.POLICY_VIOLATION):
        return f"{error}. {_RESUME}"
    return str(error) if isinstance(error, Paused) else None


class Topic:
    """The topic of one table. `table` is its last description. A table that continues after a pause gets a new one."""

    def __init__(
        self, run: Run, table: Table, state: TableState | None, on_failure: Callable[[Topic, str], None]
    ) -> None:
        self.table, given = table, table.given
        self.recopy, self.is_paused, self._on_failure = recopy_statement(run, given), False, on_failure
        if state and state.recopies != given.recopies and not output.current(run.link, given.topic, state.owned):
            state = None
        owned = state.owned if state else None
        generation = state.generation if state else None if table.key else 0
        self.is_stream = generation is not None
        kind: Kind = "stream" if self.is_stream else "table"
        self.output = output.Output(run, given.topic, kind, owned, f"{self.recopy} DELETE TOPIC")
        self.state = state or TableState(self.output.owned, {}, -1, self.output.id, generation=generation)
        if self.state.topic_id != self.output.id:  # a mirror or a backup may have the position without its rows
            self.state.topic_id, self.state.facts["cluster"] = self.output.id, "former"
        if not self.state.partition_count:
            in_use = state and partitions.count_in_use(run.link, given.topic, self.output.ends())
            self.state.partition_count = in_use or self.output.partition_count
            self.state.has_moved_keys = state is not None and in_use is None
        self.streamed: dict[int, set[int]] = {}  # for a partition that may need a copy: transactions of the stream
        self.events: dict[str, tuple[float, str]] = {}  # for the status: when and why each kind last happened
        self._declared: Sequence[Field] | None = None
        self._encoder: Encoder | None = None

    @contextlib.contextmanager
    def alone(self) -> Iterator[None]:
        """An error in this block pauses only this table. What it has not committed of that table is dropped."""
        try:
            yield
        except Exception as error:
            if (reason := failure_of(error)) is None:
                raise
            self._on_failure(self, reason)

    def note(self, kind: str, reason: str) -> None:
        self.events[kind] = monotonic(), reason

    @property
    def key(self) -> tuple[str, ...]:
        key = [] if self.is_stream else self.table.key_attributes
        return tuple(self.table.column_name(it["name"]) for it in key)

    @property
    def forgives(self) -> bool:
        return self.state.copy is not None and self.state.copy.forgives

    def field(self, name: str, type: tables.Type | None) -> Field:
        """A column whose type was dropped since keeps the type that it has in the topic."""
        column, relation = self.table.column_name(name), self.output.relation
        declared = dict(relation.columns if relation else ()).get(column, "VARCHAR")
        wanted = natural = type.natural if type else declared
        if type and type.is_numeric:
            wanted = types.decimal_after(declared, is_key=column in self.key) or natural
        return Field(name, Column(column, dict(self.table.given.types).get(name, wanted)), natural)

    def fields(self) -> tuple[Field, ...]:
        own = tuple(self.field(it["name"], it["found"]) for it in self.table.copied)
        return own + keyless.FIELDS if self.is_stream else own

    def declare(self, fields: Sequence[Field]) -> None:
        if fields == self._declared and self.output.relation is not None and self.output.relation.key == self.key:
            return
        names = [field.name for field in fields if field.name]
        if problem := next(tables.column_problems(self.table, names, self.output.owned.value_format), None):
            raise Paused(problem)
        self.output.declare([field.column for field in fields], self.key)
        self._declared = fields

    def encode(self, batch: Batch) -> Encoded:
        """Its fields must be declared. Raises Paused if this table cannot continue, and changes nothing."""
        relation, encoder, count = self.output.relation, self._encoder, self.state.partition_count
        assert relation is not None
        self.output.check()
        if encoder is None or (encoder.relation, encoder.fields) != (relation, batch.fields):
            encoder = self._encoder = Encoder(relation, batch.fields, self.output.size_max)
        identity = tables.full_identity(self.table) or "REPLICA IDENTITY FULL"
        good, rejected = encoder.encode(batch.rows, identity.rstrip(";"))
        try:
            letters = self.output.dead_letters(rejected, skips=self.forgives)
        except output.BadRow as error:
            for name, (column, type), natural in batch.fields:
                is_chosen = natural.startswith("VARCHAR") and name not in dict(self.table.given.types)
                if is_chosen and type != natural and rejected[0].problem.startswith(f"column {column} is "):
                    raise Paused(f"{error}. To copy that column as text, run {self.recopy} DELETE TOPIC") from None
            raise Paused(
                f"{error}. Fix that and run {self.recopy}, or set on_error = 'dead_letter' to skip such changes"
            ) from None
        if rejected and not letters:
            self.note("skipped", rejected[0].problem)
        encode, key_hash = self.output.value_encoder(), partitions.key_hash
        try:
            records: list[RawRecord] = [
                (value and encode(value), key, headers, key_hash(key or b"") % count if count > 1 else 0, timestamp)
                for value, key, headers, timestamp in good
            ]
        except Error as error:
            raise Paused(f"a row does not fit the subject {self.output.topic}-value: {error.message}") from None
        return Encoded(self.output, records, letters)

    def partition_warning(self) -> str | None:
        topic, used, count = self.output.topic, self.state.partition_count, self.output.partition_count
        remedy = f"set the option partitions = {count}, and run {self.recopy} DELETE TOPIC"
        if self.state.has_moved_keys:
            return (
                f"keys of {topic} have moved since it got more partitions, so a new reader may get old or deleted "
                f"rows; {remedy}"
            )
        if count > used:
            return (
                f"topic {topic} has {count} partitions, but its keys stay in the first {used}, so that their changes "
                f"stay in order. To use all, {remedy}"
            )
        return None


class Writer:
    """Commits rows together with the position."""

    def __init__(self, run: Run, position: Position) -> None:
        self._run, self.position, self._serializer = run, position, Serializer()

    @property
    def rows_max(self) -> int:
        """Of the next step."""
        return int(min(STEP_ROWS_MAX, self._run.steps.rows_max))

    def commit(self, batches: Sequence[Batch] = ()) -> None:
        """A new or wider column reaches the declaration and the subject before any row has it.

        The transaction begins only when all rows are records, so its time does not depend on the CPU.
        """
        batches = [it for it in batches if it.rows and (not it.topic.forgives or it.fields == it.topic.fields())]
        output.Output.look_up(self._run.link, (batch.topic.output for batch in batches))
        for batch in batches:
            if not batch.topic.is_paused:
                with batch.topic.alone():
                    batch.topic.declare(batch.fields)
        ready = []
        for batch in batches:
            if not batch.topic.is_paused:
                with batch.topic.alone():
                    ready.append((batch.topic, batch.topic.encode(batch)))
        encoded = [records for topic, records in ready if not topic.is_paused]
        position = self._serializer.to_json(self.position)
        count = sum(len(it.records) + len(it.dead_letters) for it in encoded)
        with self._run.steps.attempt(count), self._run.commit(position) as out:
            for it in encoded:
                it.output.send_records(out, it.records, it.dead_letters)

    def sweep(self, topic: Topic) -> None:
        """Runs the topic's sweep, if one is due. After a crash it finds only the keys that are left."""
        run, sweep = self._run, topic.state.sweep
        if sweep is None or topic.state.copy is not None:
            return
        run.report(progress=f"deleting the keys that {topic.table.name} no longer has")
        db = database.connect(directory=str(run.directory), memory_limit=_SWEEP_MEMORY_MAX, sql="")
        with contextlib.closing(db):
            self._read_keys(db, topic)
            limit = "".join(f"WHEN {at} THEN {offset} " for at, offset in sweep.offsets.items())
            [(count,)] = db.execute(
                f"""CREATE TABLE gone AS SELECT key, partition
                FROM keys ANTI JOIN (FROM keys WHERE "offset" >= CASE partition {limit} ELSE 0 END) USING (key)
                GROUP BY ALL HAVING max("offset") = max("offset") FILTER (is_live)"""
            ).fetchall()
            headers = output.headers("ottla.source", op="'sweep'", lsn=literal(lsn_text(sweep.lsn)))
            items = f"*, NULL::BLOB AS value, make_timestamp({sweep.time}) AS timestamp, {headers} AS headers"
            first = 0
            while first < count:
                topic.output.check()
                end, position = min(count, first + self.rows_max), self._serializer.to_json(self.position)
                with run.steps.attempt(end - first), run.commit(position) as out:
                    rows = f"SELECT {items} FROM gone WHERE rowid >= {first} AND rowid < {end}"
                    run.totals.update(records_out=out.send_arrow(topic.output.topic, db.sql(rows)))
                first = end
                run.link.check()
        topic.state.sweep = None
        self.commit()
        run.report(progress=None)

    def _read_keys(self, db: database.Connection, topic: Topic) -> None:
        db.execute('CREATE TABLE keys (key BLOB, partition INTEGER, "offset" BIGINT, is_live BOOLEAN)')
        for consumer, ends in output.reading(self._run.link, topic.output.topic, topic.output.ends()):
            for records in consumer.poll_arrow(0.1, ends=ends).topics.values():
                db.register("records", records)
                db.execute('INSERT INTO keys SELECT key, partition, "offset", value NOTNULL FROM records')
