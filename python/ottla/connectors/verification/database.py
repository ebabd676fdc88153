"""Reads tables of PostgreSQL in short transactions, so that no lock or snapshot of ours is held for long."""

from __future__ import annotations

import contextlib
import dataclasses
import itertools
import json
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import psycopg

from ottla._common.clock import monotonic
from ottla.connectors.endpoint import Endpoint
from ottla.connectors.postgres import connection
from ottla.sql.database import literal, quote

_PIECE_SECONDS = 0.25  # for one statement. A migration that waits for it makes the application wait, too
_FIRST_ROWS, _ROWS_MAX, _PAGES_MAX = 100, 50_000, 1000  # of one statement
_LOOKUP_KEYS = 500  # in one statement
_SETTINGS = {
    "row_security": "off",  # a policy then raises, and hides no rows
    "search_path": "",
    "lock_timeout": "10s",
    "idle_in_transaction_session_timeout": "10s",  # so a process that is stopped keeps no lock
}
_PEEK_TIMEOUT = "10s"

_DESCRIBE = """
WITH RECURSIVE root AS (
  SELECT c.oid, relkind FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace
  WHERE nspname = %s AND relname = %s),
parts AS (
  SELECT oid FROM root
  UNION ALL SELECT inhrelid FROM parts JOIN pg_inherits ON inhparent = parts.oid, root WHERE relkind = 'p'),
attributes AS (
  SELECT attname, attnum, attnotnull, attgenerated, format_type(coalesce(nullif(typbasetype, 0), atttypid), -1) AS type
  FROM root JOIN pg_attribute ON attrelid = root.oid JOIN pg_type AS t ON t.oid = atttypid
  WHERE attnum > 0 AND NOT attisdropped)
SELECT relkind = 'p',
  (SELECT coalesce(json_object_agg(attname, type ORDER BY attnum), '{}') FROM attributes),
  ARRAY(SELECT attname::text FROM attributes WHERE attgenerated <> '' ORDER BY attnum),
  ARRAY(SELECT attname::text FROM attributes WHERE NOT attnotnull ORDER BY attnum),
  (SELECT coalesce(json_agg(names ORDER BY indexrelid), '[]') FROM pg_index, LATERAL (
     SELECT array_agg(attname ORDER BY place) AS names, bool_and(attname IS NOT NULL) AS is_plain
     FROM unnest((indkey::int2[])[:indnkeyatts - 1]) WITH ORDINALITY AS part (attnum, place)
     LEFT JOIN attributes USING (attnum)) AS key
   WHERE indrelid = root.oid AND indisunique AND indisvalid AND indpred IS NULL AND is_plain),
  ARRAY(SELECT DISTINCT opcnamespace::regnamespace::text FROM pg_index JOIN pg_opclass AS o ON o.oid = ANY (indclass)
        WHERE indrelid = root.oid AND indisunique ORDER BY 1),
  (SELECT json_object_agg(oid, relfilenode) FROM parts JOIN pg_class USING (oid))
FROM root"""

# A slot has only flushed WAL, and an asynchronous commit is flushed within 600 ms by default.
_FLUSH = "SELECT pg_sleep(0.7) WHERE pg_current_wal_flush_lsn() < pg_current_wal_insert_lsn()"
_CHANGED = """
SELECT DISTINCT substr(data, 2, 4)
FROM pg_logical_slot_peek_binary_changes(%s, NULL, NULL, 'proto_version', '1', 'publication_names', %s)
WHERE get_byte(data, 0) = ascii('R')"""


@dataclasses.dataclass(frozen=True)
class Table:
    """What the database's catalog says about a table. If two of these are equal, no migration lies between them."""

    sql: str  # its name for a FROM
    types: dict[str, str]  # by column. A domain has that of its base
    generated: list[str]
    nullable: list[str]
    keys: list[list[str]]  # the columns of each unique index
    schemas: list[str]  # with the operators of those indexes
    files: dict[str, int]  # by the oid of the table and of each partition


class Database:
    """It connects at its first use, and again after it has lost its connection."""

    def __init__(self, endpoint: Endpoint) -> None:
        self._endpoint = endpoint
        self._db: connection.Connection | None = None

    def close(self) -> None:
        if self._db is not None:
            self._db.close()

    @contextlib.contextmanager
    def _transaction(self, **settings: str) -> Iterator[connection.Connection]:
        if self._db is None or self._db.closed:
            self._db = connection.connect(self._endpoint)
        with connection.transaction(self._db, _SETTINGS | settings, "ISOLATION LEVEL READ COMMITTED READ ONLY"):
            yield self._db

    def _query(self, sql: str, *parameters: Any, **settings: str) -> list[tuple[Any, ...]]:
        with self._transaction(**settings) as db:
            return db.execute(sql, parameters or None).fetchall()

    def is_standby(self) -> bool:
        return bool(self._query("SELECT pg_is_in_recovery()")[0][0])

    def slots(self) -> set[str]:
        found = self._query("SELECT slot_name FROM pg_replication_slots WHERE database = current_database()")
        return {name for (name,) in found}

    def changed_tables(self, slot: str, publications: str) -> set[str] | None:
        """The oids of the tables for which an idle slot has changes, or None if that is unknown. It consumes none."""
        try:
            self._query(_FLUSH)
            found = self._query(_CHANGED, slot, publications, statement_timeout=_PEEK_TIMEOUT)
        except psycopg.Error:
            return None
        return {str(int.from_bytes(oid)) for (oid,) in found}

    def describe(self, schema: str, name: str) -> Table | None:
        for is_partitioned, *facts in self._query(_DESCRIBE, schema, name):
            return Table(f"{'' if is_partitioned else 'ONLY '}{quote(schema)}.{quote(name)}", *facts)
        return None

    def rows(
        self, table: Table, columns: Sequence[str], key: Sequence[str], arrays: Iterable[str] = ()
    ) -> Iterator[Any]:
        """The texts of these columns, or lists of texts for the `arrays`. A column that the table lacks is NULL.

        With a unique `key`, each key comes at most once. Otherwise a row that is updated meanwhile may come twice or
        not at all.
        """
        select = _Select(table, columns, arrays)
        if (index := next((it for it in table.keys if set(it) == set(key)), None)) is None:
            yield from self._by_page(select, "true")
            return
        has_key = " AND ".join(f"{quote(it)} IS DISTINCT FROM NULL" for it in index if it in table.nullable)
        yield from self._by_key(select, index, has_key or "true")
        if has_key:  # NULL has no place in the order of the keys
            yield from self._by_page(select, f"NOT ({has_key})")

    def lookup(
        self, table: Table, columns: Sequence[str], key: Sequence[str], arrays: Iterable[str], keys: Iterable[Any]
    ) -> Iterator[Any]:
        """Like `rows`, for the rows with these keys."""
        select = _Select(table, columns, arrays)
        for some in itertools.batched(keys, _LOOKUP_KEYS, strict=False):
            wanted = ", ".join(_literals(it) for it in some)
            yield from self._read(select, f"WHERE ({select.typed(key)}) IN ({wanted})")

    def _by_key(self, select: _Select, key: Sequence[str], condition: str) -> Iterator[Any]:
        after, limit, order = "true", _FIRST_ROWS, ", ".join(f"t.{quote(name)}" for name in key)
        while True:
            began = monotonic()
            rows = self._read(select, f"WHERE {condition} AND {after} ORDER BY {order} LIMIT {limit}", key)
            is_last, limit = len(rows) < limit, min(_ROWS_MAX, _next_size(limit, began))
            yield from (row[: -len(key)] for row in rows)
            if is_last:
                return
            after = f"({select.typed(key)}) > {_literals(rows[-1][-len(key) :])}"

    def _by_page(self, select: _Select, condition: str) -> Iterator[Any]:
        size = "SELECT max(pg_relation_size(oid)) / current_setting('block_size')::int FROM unnest(%s::oid[]) AS oid"
        [(end,)] = self._query(size, list(map(int, select.table.files)))
        first, count = 0, 1
        while first < (end or 0):
            began = monotonic()
            rows = self._read(select, f"WHERE {condition} AND ctid >= '({first},0)' AND ctid < '({first + count},0)'")
            first, count = first + count, min(_PAGES_MAX, _next_size(count, began))
            yield from rows

    def _read(self, select: _Select, rest: str, more: Sequence[str] = ()) -> list[Any]:
        """The transaction ends before the caller works on the rows."""
        items = ", ".join([*select.items, *map(quote, more)])
        with self._transaction() as db:
            db.execute(f"SET LOCAL search_path = {', '.join(['pg_catalog', *select.table.schemas])}")
            with db.cursor().copy(f"COPY (SELECT {items} FROM {select.table.sql} AS t {rest}) TO STDOUT") as copy:
                return list(map(select.with_lists, copy.rows()) if select.arrays else copy.rows())


class _Select:
    def __init__(self, table: Table, columns: Sequence[str], arrays: Iterable[str]) -> None:
        self.table, arrays = table, set(arrays)
        self.arrays = [at for at, name in enumerate(columns) if name in arrays]
        self.items = [quote(name) if name in table.types else "NULL" for name in columns]
        for at in self.arrays:  # PostgreSQL itself takes the array apart
            self.items[at] = f"to_json({self.items[at]}::text::text[])"

    def typed(self, key: Sequence[str]) -> str:
        """A domain over an enum has no operators."""
        return ", ".join(f"{quote(name)}::{self.table.types[name]}" for name in key)

    def with_lists(self, row: Sequence[Any]) -> list[Any]:
        values = list(row)
        for at in self.arrays:
            values[at] = values[at] and json.loads(values[at])
        return values


def _literals(texts: Iterable[str | None]) -> str:
    return "(" + ", ".join("NULL" if text is None else literal(text) for text in texts) + ")"


def _next_size(size: int, began: float) -> int:
    return max(1, min(4 * size, int(size * _PIECE_SECONDS / max(monotonic() - began, 1e-6))))
