"""The records of one topic in a step of a sink: as rows for the target, and as dead letters."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ottla.connectors.sink_position import Position
from ottla.sql import database
from ottla.sql.database import quote
from ottla.sql.model import Column, Relation
from ottla.sql.rows import Rows, Store
from ottla.sql.runtime.pipeline import dead_letter_headers
from ottla.sql.serialization import connect, formats, json_values
from ottla.sql.serialization.decoding import Decoder

Place = tuple[int, int]
"""The partition and the offset of a record."""


def scan(db: database.Connection, batches: list[Any], sql: str) -> Iterator[tuple[Any, ...]]:
    """Runs a statement on each batch, which it names _records."""
    for records in batches:
        db.register("_records", records)
        yield from db.execute(sql).fetchall()
    db.execute("DROP VIEW IF EXISTS _records")


def size_of(db: database.Connection, records: Any) -> int:
    """The bytes of the keys, values and headers."""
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
            with contextlib.suppress(RecursionError):  # one very deep record must not pause the sink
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


class Decoded:
    """The decoded records of a step. It must be closed.

    count   the number of records
    bad     how many of them have a problem, and are not yet removed
    """

    def __init__(
        self,
        store: Store,
        db: database.Connection,
        position: Position,
        codec: formats.Codec,
        batches: list[Any],
        *,
        merges: bool,
    ) -> None:
        """With `merges`, the target gets each key once."""
        self._store, self._db, self._position, self._batches = store, db, position, batches
        self._merges, self._table = merges, store.new_name()
        relation = position.relation
        decoder = Decoder(relation, [name for name, _ in relation.columns])
        columns = ", ".join(f"{quote(name)} {type}" for name, type in relation.columns)
        db.execute(
            f"CREATE TABLE {self._table} (_partition INTEGER, _offset BIGINT, _timestamp TIMESTAMP, _deleted BOOLEAN, "
            f"_problem VARCHAR, {columns})"
        )
        try:
            for records in batches:
                select = decoder.rows(db, codec.prepare(records), "_decoded")
                db.execute(f"INSERT INTO {self._table} BY NAME {select}; DROP VIEW _decoded")
        except BaseException:
            self.close()
            raise
        [(self.count, self.bad)] = db.execute(f"SELECT count(*), count(_problem) FROM {self._table}").fetchall()

    def close(self) -> None:
        self._store.unused.append(self._table)

    def rows(self) -> Rows:
        """Removes the records with a problem, and returns the rows for the target."""
        position = self._position
        if self.bad:
            self._db.execute(f"DELETE FROM {self._table} WHERE _problem NOTNULL")
            self.bad = 0
        items = [quote(name) for name, _ in position.relation.columns]
        items += [f"NULL::{type} AS {quote(name)}" for name, type in position.dropped]
        if position.key:
            items += ["_deleted", "_offset"]
        return self._store.rows(self._db, f"SELECT {', '.join(items)} FROM ({self._kept()})")

    def _kept(self) -> str:
        every, key = f"FROM {self._table}", ", ".join(map(quote, self._position.key))
        if not key:
            return f"{every} WHERE NOT _deleted"  # in ksqlDB's dialect, a stream skips records without a value
        if not self._merges:
            return every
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
        if not reasons:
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
        topic = self._position.relation.topic
        return f"the record at offset {offset} of partition {at} of topic {topic} is bad: {problem}"

    def dead_letters(self) -> Iterator[Rows]:
        headers = dead_letter_headers(self._position.relation.topic, "'bad'", "_problem")
        for records in self._batches if self.bad else ():
            self._db.register("_records", records)
            yield self._store.rows(
                self._db,
                f"""SELECT r.key, r.value, if(_timestamp >= '1970-01-01', _timestamp, NULL) AS timestamp,
                  list_concat(r.headers, {headers}) AS headers
                FROM (SELECT _partition, _offset, _timestamp, _problem FROM {self._table} WHERE _problem NOTNULL)
                JOIN _records AS r ON r.partition = _partition AND r."offset" = _offset ORDER BY _partition, _offset""",
            )
