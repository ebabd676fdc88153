"""Turns the rows of a table, as texts, into the records of its topic. A copy and the stream share this."""

from __future__ import annotations

import contextlib
import dataclasses
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from ottla._client.transactions import Transaction
from ottla.connectors import output
from ottla.connectors.postgres import tables, types
from ottla.connectors.postgres.pgoutput import NULL, UNCHANGED
from ottla.connectors.postgres.position import Position, TableState
from ottla.connectors.postgres.session import lsn_text
from ottla.connectors.postgres.tables import Table
from ottla.connectors.run import Run
from ottla.sql import database
from ottla.sql.database import literal, quote, quote_if_needed
from ottla.sql.model import Column
from ottla.sql.runtime.pipeline import Paused
from ottla.sql.serialization import json_values

STEP_ROWS_MAX, STEP_SIZE_MAX = 20_000, 16 << 20

NEXT_VALUE, NEXT_ROW = b"\0,", b"\0;"
"""A row is its values, each followed by NEXT_VALUE, and then `row_end`. No value has a zero byte."""

_PIECE_SIZE = 2 << 20  # of the rows in one statement. DuckDB holds several copies of them
_SWEEP_MEMORY_MAX = 80 << 20  # it spills the rest


def row_end(operation: str, lsn: int, time: int) -> bytes:
    return f"\0,{operation}\0,{lsn_text(lsn)}\0,{time}\0;".encode()


def _sql(marker: bytes) -> str:
    return f"(chr(0) || '{marker[1:].decode()}')"


class Field(NamedTuple):
    name: str  # in the database
    column: Column
    natural: str  # its type without the option `types`


@dataclasses.dataclass
class Batch:
    """Rows with the same fields."""

    topic: Topic
    fields: tuple[Field, ...]
    rows: list[bytes] = dataclasses.field(default_factory=list)  # each has one row or more


class Topic:
    """The topic of one table. `table` is its last description."""

    def __init__(self, run: Run, table: Table, state: TableState | None) -> None:
        self.table, given = table, table.given
        self.recopy = f"RECOPY {quote_if_needed(run.connector.name)} {quote_if_needed(given.topic)}"
        if state and state.recopies != given.recopies and not output.current_id(run.link, given.topic, state.owned):
            state = None
        owned = state.owned if state else None
        self.output = output.Output(run, given.topic, "table", owned, f"{self.recopy} DELETE TOPIC")
        self.state = state or TableState(self.output.owned, {}, recopies=-1, topic_id=self.output.id)
        if self.state.topic_id != self.output.id:  # a mirror or a backup may have the position without its rows
            self.state.topic_id, self.state.facts["cluster"] = self.output.id, "former"

    @property
    def key(self) -> tuple[str, ...]:
        return tuple(self.table.column_name(it["name"]) for it in self.table.key_attributes)

    @property
    def forgives(self) -> bool:
        return self.state.copy is not None and self.state.copy.forgives

    def field(self, name: str, type: tables.Type | None) -> Field:
        """A column whose type was dropped since keeps the type that it has in the topic."""
        column, relation = self.table.column_name(name), self.output.relation
        known = type.natural if type else dict(relation.columns if relation else ()).get(column, "VARCHAR")
        return Field(name, Column(column, dict(self.table.given.types).get(name, known)), known)

    def fields(self) -> tuple[Field, ...]:
        return tuple(self.field(it["name"], it["found"]) for it in self.table.copied)

    def declare(self, fields: Sequence[Field]) -> None:
        names = [field.name for field in fields]
        if problem := next(tables.column_problems(self.table, names, self.output.owned.value_format), None):
            raise Paused(problem)
        self.output.declare([field.column for field in fields], self.key)

    def send(self, out: Transaction, db: database.Connection, batch: Batch, *, skips: bool) -> None:
        select = self._select(batch.fields)
        for piece in _pieces(batch.rows):
            split = f"string_split(unnest(string_split($1, {_sql(NEXT_ROW)})), {_sql(NEXT_VALUE)})"
            db.execute(f"CREATE OR REPLACE TABLE _texts AS SELECT {split} AS texts", [piece])
            try:
                self.output.send(out, db, select, skips=skips)
            except output.BadRow as error:
                raise Paused(
                    f"{error}. Fix that and run {self.recopy}, or set on_error = 'dead_letter' to skip such changes"
                ) from None

    def _select(self, fields: Sequence[Field]) -> str:
        """A SELECT on _texts for `Output.send`."""
        assert self.output.relation is not None
        declared, key = dict(self.output.relation.columns), self.key
        values, problems = {name: f"NULL::{type}" for name, type in declared.items()}, []
        texts, reads, originals = [], [], []
        identity = tables.full_identity(self.table) or "REPLICA IDENTITY FULL"
        for at, (_, (name, _), natural) in enumerate(fields, 1):
            text, type = f"t{at}", declared[name]
            is_kept = f"texts[{at}] <> {_sql(NULL)}" + " AND texts[-3] <> 'delete'" * (name not in key)
            texts.append(f"CASE WHEN {is_kept} THEN texts[{at}] END AS {text}")
            reads.append(f"{types.read(f'nullif({text}, {_sql(UNCHANGED)})', natural, type)} AS v{at}")
            originals.append((name, f"to_json(nullif({text}, {_sql(UNCHANGED)}))::VARCHAR"))
            values[name] = f"v{at}"
            lacking = f"the update lacks the large value of {name}, which is only logged after {identity.rstrip(';')}"
            wrong = f"{literal(f'column {name} is {type}, and cannot hold ')} || left({text}, 100)"
            problems.append(
                f"WHEN v{at} ISNULL{f' AND {text} NOTNULL' * (name not in key)} THEN "
                f"if({text} = {_sql(UNCHANGED)}, {literal(lacking)}, coalesce({wrong}, 'the change lacks the key'))"
            )
        return f"""SELECT {", ".join(f"{value} AS {quote(name)}" for name, value in values.items())},
              operation = 'delete' AS _deleted, make_timestamp(time::BIGINT) AS _timestamp,
              CASE {" ".join(problems)} END AS _problem, {json_values.write_object(originals)} AS {output.ORIGINAL},
              {output.headers("ottla.source", op="operation", lsn="lsn")} AS {output.HEADERS}
            FROM (SELECT *, {", ".join(reads)} FROM (
              SELECT {", ".join(texts)}, texts[-3] AS operation, texts[-2] AS lsn, texts[-1] AS time FROM _texts))"""


def _pieces(rows: list[bytes]) -> Iterator[str]:
    first = size = 0
    for end, row in enumerate(rows, 1):
        size += len(row)
        if size >= _PIECE_SIZE or end == len(rows):
            yield b"".join(rows[first:end]).removesuffix(NEXT_ROW).decode()
            first, size = end, 0


class Writer:
    """Commits rows together with the position."""

    def __init__(self, run: Run, db: database.Connection, position: Position) -> None:
        self._run, self._db, self.position = run, db, position

    def commit(self, batches: Sequence[Batch] = ()) -> None:
        """A new or wider column reaches the declaration and the subject before any row has it."""
        batches = [it for it in batches if it.rows and (not it.topic.forgives or it.fields == it.topic.fields())]
        for batch in batches:
            batch.topic.declare(batch.fields)
        with self._run.commit(self.position.to_json()) as out:
            for batch in batches:
                batch.topic.send(out, self._db, batch, skips=batch.topic.forgives)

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
            for first in range(0, count, STEP_ROWS_MAX):
                topic.output.check()
                with run.commit(self.position.to_json()) as out:
                    rows = f"SELECT {items} FROM gone WHERE rowid >= {first} AND rowid < {first + STEP_ROWS_MAX}"
                    run.totals.update(records_out=out.send_arrow(topic.output.topic, db.sql(rows)))
                run.link.check()
        topic.state.sweep = None
        self.commit()
        run.report(progress=None)

    def _read_keys(self, db: database.Connection, topic: Topic) -> None:
        db.execute('CREATE TABLE keys (key BLOB, partition INTEGER, "offset" BIGINT, is_live BOOLEAN)')
        name, link = topic.output.topic, self._run.link
        left = {(name, at): end for at, end in topic.output.ends().items()}
        with link.consumer(auto_ack=False) as consumer:
            consumer.assign(left)
            for partition in left:
                consumer.seek(partition, "earliest")
            while any(consumer.position(partition) < end for partition, end in left.items()):
                link.check()
                for records in consumer.poll_arrow(0.1, ends=left).topics.values():
                    db.register("records", records)
                    db.execute('INSERT INTO keys SELECT key, partition, "offset", value NOTNULL FROM records')
