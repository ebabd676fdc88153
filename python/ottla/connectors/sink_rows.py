"""The records of one topic in a step of a sink: as rows for the target, and as dead letters."""

from __future__ import annotations

import contextlib
import importlib
import itertools
import json
import sys
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ottla.connectors.sink_position import Position
from ottla.sql import database
from ottla.sql.database import literal, quote
from ottla.sql.model import Column, Relation
from ottla.sql.rows import Arrow, ResultTable, Store
from ottla.sql.runtime.feed import Link
from ottla.sql.runtime.pipeline import dead_letter_headers
from ottla.sql.serialization import connect, formats, json_values
from ottla.sql.serialization.decoding import Decoder

# In a step with more rows than this, checking whether any key repeats costs more than it saves.
_COUNTED_MAX = 2048

Place = tuple[int, int]
"""The partition and the offset of a record."""


def scan(db: database.Connection, batches: list[Any], sql: str) -> Iterator[tuple[Any, ...]]:
    """Runs a statement on each batch, which it names _records."""
    for records in batches:
        db.register("_records", records)
        yield from db.execute(sql).fetchall()
    db.execute("DROP VIEW IF EXISTS _records")


def _pyarrow() -> Any:
    """It saves statements, but is optional, so a sink uses it only if its program or its driver has imported it."""
    # `import_module` waits if another thread is still importing pyarrow.
    return sys.modules.get("pyarrow") and importlib.import_module("pyarrow")


def size_of(db: database.Connection, records: Any) -> int:
    """About the bytes of the keys, values and headers."""
    if (pyarrow := _pyarrow()) is not None:
        return int(pyarrow.table(records).nbytes)
    headers = "list_sum([strlen(it.name) + coalesce(octet_length(it.value), 0) FOR it IN headers])"
    sql = f'SELECT sum(octet_length("key")), sum(octet_length("value")), sum({headers}) FROM _records'
    return sum(size or 0 for sizes in scan(db, [records], sql) for size in sizes)


def unknown_fields(db: database.Connection, relation: Relation, batches: list[Any]) -> set[str]:
    """The paths of the fields in JSON values that the relation lacks."""
    known = [Column(formats.field_name(relation, name), type) for name, type in relation.columns]
    row = connect.place_of_row(relation.kind, formats.parts_of(relation, "value"), 'decode("value")')
    names = scan(db, batches, f"SELECT DISTINCT unnest(try(json_keys({row}))) FROM _records")
    found = set(_unknown({name: None for (name,) in names if name != "__deleted"}, known))
    if any(type.startswith("STRUCT") for _, type in known):
        for (text,) in scan(db, batches, f"SELECT DISTINCT try(json_structure(json_extract({row}))) FROM _records"):
            # One very deeply nested record must not pause the sink.
            with contextlib.suppress(RecursionError):
                found |= {path for path in _unknown(json.loads(text or "{}"), known) if "." in path}
    return found


def _unknown(structure: Any, columns: Sequence[Column]) -> Iterator[str]:
    """The paths of the fields in a json_structure() that these columns lack."""
    types = {name.lower(): type.rstrip("[]") for name, type in columns}
    while isinstance(structure, list):
        [structure] = structure
    for name, inner in structure.items() if isinstance(structure, dict) else ():
        if (type := types.get(name.lower())) is None:
            yield name
        elif type.startswith("STRUCT"):
            yield from (f"{name}.{path}" for path in _unknown(inner, json_values.shape(type).parts))


def _joined(batches: list[Any]) -> list[Any]:
    """As few batches as possible, because each costs two statements."""
    if len(batches) < 2 or (pyarrow := _pyarrow()) is None:
        return batches
    groups = itertools.groupby(map(pyarrow.table, batches), key=lambda table: table.schema)
    return [Arrow(pyarrow.concat_tables(tables)) for _, tables in groups]


class Decoded:
    """The records of one step at a time, for one set of columns. A small step costs what its statements cost.

    count   the number of records
    bad     how many of them have a problem, and are not yet removed
    """

    def __init__(self, link: Link, store: Store, db: database.Connection, position: Position, *, merges: bool) -> None:
        """With `merges`, the target gets each key once."""
        self._store, self._db, self._table = store, db, store.new_name()
        self._relation = relation = position.relation
        self._key, self._merges = ", ".join(map(quote, position.key)), merges and bool(position.key)
        self._codec = formats.Codec(link, relation)
        self._decoder = Decoder(relation, [name for name, _ in relation.columns])
        self._items = [quote(name) for name, _ in relation.columns]
        self._items += [f"NULL::{type} AS {quote(name)}" for name, type in position.dropped]
        if position.key:
            self._items += ["_deleted", "_offset"]
        self._parsed: dict[str, Any] = {}
        # This caches the names and the types of the rows' columns.
        self._header: tuple[list[str], list[str]] | None = None
        self._batches: list[Any] | None = None
        self._has_repeats = self._has_partitions = True
        self.count = self.bad = 0

    def _execute(self, sql: str) -> list[Any]:
        if sql not in self._parsed:
            [self._parsed[sql]] = self._db.extract_statements(sql)
        return self._db.execute(self._parsed[sql]).fetchall()

    def load(self, batches: list[Any], skipped: str | None) -> None:
        """Decodes the records of a step, without those that the file `skipped` lists. They stay until `clear`."""
        columns = ", ".join(f"{quote(name)}::{type} AS {quote(name)}" for name, type in self._relation.columns)
        own = "_partition, _offset, _timestamp, _deleted, _problem::VARCHAR AS _problem"
        select = f"SELECT {own}, {columns} FROM ({self._decoder.select('_decoded')})"
        self._batches, self.count, self.bad = batches, 0, 0
        for at, records in enumerate(_joined([self._codec.prepare(records) for records in batches])):
            verb = f"INSERT INTO {self._table}" if at else f"CREATE OR REPLACE TABLE {self._table} AS"
            with self._decoder.once(self._db, records, "_decoded"):
                self.count += self._execute(f"{verb} {select}")[0][0]
        if self.count and skipped is not None:
            listed = f"SELECT part, place FROM read_parquet({literal(skipped)})"
            self.count -= self._execute(f"DELETE FROM {self._table} WHERE (_partition, _offset) IN ({listed})")[0][0]
        if self.count:
            keys = f"count(DISTINCT ({self._key}))" if self._merges and 1 < self.count <= _COUNTED_MAX else "1"
            facts = f"SELECT count(_problem), min(_partition) < max(_partition), {keys} FROM {self._table}"
            [(self.bad, self._has_partitions, key_count)] = self._execute(facts)
            self._has_repeats = key_count < self.count

    def clear(self) -> None:
        if self._batches is not None:
            self._batches = None
            self._execute(f"DROP TABLE IF EXISTS {self._table}")

    def rows(self) -> ResultTable | None:
        """Removes the records with a problem, and returns the rows for the target if there are any."""
        if not self.count:
            return None
        if self.bad:
            self._execute(f"DELETE FROM {self._table} WHERE _problem NOTNULL")
            self.bad = 0
        name, select = self._store.new_name(), f"SELECT {', '.join(self._items)} FROM ({self._kept()})"
        [(count,)] = self._db.execute(f"CREATE TABLE {name} AS {select}").fetchall()
        rows = ResultTable(self._store, name, None, self._header and (*self._header, count))
        self._header = self._header or (list(rows.columns), list(rows.types))
        # Connecting drops the tables of earlier steps. A target that never reads its rows would not connect.
        self._store.connect().close()
        return rows if count else None

    def _kept(self) -> str:
        every, key = f"FROM {self._table}", self._key
        if not key:
            # In ksqlDB's dialect, a stream skips records without a value.
            return f"{every} WHERE NOT _deleted"
        if not (self._merges and self._has_repeats):
            return every
        if not self._has_partitions:
            return f"{every} WHERE _offset IN (SELECT max(_offset) {every} GROUP BY {key}) ORDER BY _offset"
        # A key is in two partitions only after partitions were added. Offsets cannot order those records.
        newest = f"{every} QUALIFY row_number() OVER (PARTITION BY {key}, _partition ORDER BY _offset DESC) = 1"
        last = f"SELECT max((_timestamp, _partition, _offset)) AS place FROM ({newest}) GROUP BY {key}"
        on = "_partition = l.place[2] AND _offset = l.place[3]"
        return f"{every} SEMI JOIN ({last}) AS l ON {on} ORDER BY _partition, _offset"

    def places(self, rows: Sequence[int]) -> dict[int, Place]:
        """The records that have become the rows with these indexes in the last `rows()`."""
        numbered = f"SELECT row_number() OVER () - 1 AS n, _partition, _offset FROM ({self._kept()})"
        found = self._db.execute(f"FROM ({numbered}) WHERE n IN (SELECT unnest(?))", [list(rows)]).fetchall()
        return {row: (at, offset) for row, at, offset in found}

    def mark(self, reasons: Mapping[Place, str]) -> None:
        """Gives these records a problem."""
        if not (reasons and self.count):
            return
        self._db.execute(
            f"UPDATE {self._table} SET _problem = marks.reason FROM (SELECT unnest(?) AS part, unnest(?) AS place, "
            "unnest(?) AS reason) AS marks WHERE (_partition, _offset) = (marks.part, marks.place)",
            [*map(list, zip(*reasons)), list(reasons.values())],
        )
        [(self.bad,)] = self._db.execute(f"SELECT count(_problem) FROM {self._table}").fetchall()

    def first_problem(self) -> str:
        first = f"SELECT _partition, _offset, _problem FROM {self._table} WHERE _problem NOTNULL LIMIT 1"
        [(at, offset, problem)] = self._db.execute(first).fetchall()
        topic = self._relation.topic
        return f"the record at offset {offset} of partition {at} of topic {topic} is bad: {problem}"

    def dead_letters(self) -> Iterator[ResultTable]:
        headers = dead_letter_headers(self._relation.topic, "'bad'", "_problem")
        for records in self._batches if self._batches and self.bad else ():
            self._db.register("_records", records)
            yield self._store.rows(
                self._db,
                f"""SELECT r.key, r.value, if(_timestamp >= '1970-01-01', _timestamp, NULL) AS timestamp,
                  list_concat(r.headers, {headers}) AS headers
                FROM (SELECT _partition, _offset, _timestamp, _problem FROM {self._table} WHERE _problem NOTNULL)
                JOIN _records AS r ON r.partition = _partition AND r."offset" = _offset ORDER BY _partition, _offset""",
            )
