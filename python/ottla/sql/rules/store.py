"""The tables of one running query, in its own DuckDB."""

from __future__ import annotations

import contextlib
import functools
import os
from collections.abc import Iterator, Mapping
from typing import Any

from ottla.sql.database import Connection, literal

# A table with fewer deleted rows than this is not rewritten.
_GARBAGE_MIN = 50_000
# A snapshot uses small blocks only within both limits. The size is that of the previous snapshot. It matters because a
# few rows may hold long lists.
_SMALL_ROWS_MAX = 20_000
_SMALL_SIZE_MAX = 1 << 20
# Parsed statements are cached, because most statements are the same in every step.
_PARSED_MAX = 256


class Store:
    """Knows how many rows each table has, so that stages can skip the statements that would do nothing.

    state     the tables that a snapshot holds; all others only carry rows within a step
    scalars   numbers that stages keep between steps, by name
    """

    def __init__(self, db: Connection) -> None:
        self.db = db
        self.counts: dict[str, int] = {}
        self.state: list[str] = []
        self.scalars: dict[str, int] = {}
        self._garbage: dict[str, int] = {}
        self._last_snapshot_size = 0
        self._parse = functools.lru_cache(_PARSED_MAX)(db.extract_statements)

    def fetch(self, sql: str) -> list[Any]:
        (statement,) = self._parse(sql)
        return self.db.execute(statement).fetchall()

    def create(self, table: str, rows: str, *, is_state: bool = False) -> None:
        """An empty table with the columns of a query."""
        self.put(table, f"FROM ({rows}) LIMIT 0")
        if is_state:
            self.state.append(table)

    def put(self, table: str, rows: str) -> int:
        self.counts[table] = count = int(self.fetch(f"CREATE OR REPLACE TABLE {table} AS {rows}")[0][0])
        self._garbage[table] = 0
        return count

    def clear(self, table: str) -> None:
        if self.counts[table]:
            self.put(table, f"FROM {table} LIMIT 0")

    def insert(self, table: str, rows: str) -> None:
        self.counts[table] += self.fetch(f"INSERT INTO {table} {rows}")[0][0]

    def delete(self, table: str, condition: str) -> None:
        """DuckDB keeps deleted rows in memory. So the table is rewritten when most of it is deleted."""
        if self.counts[table]:
            count = self.fetch(f"DELETE FROM {table} AS s WHERE {condition}")[0][0]
            self.counts[table] -= count
            self._garbage[table] += count
            if self._garbage[table] > max(self.counts[table], _GARBAGE_MIN):
                self.put(table, f"FROM {table}")

    def live_share(self) -> float:
        """How much of the state's memory belongs to rows that are not deleted."""
        live = sum(self.counts[table] for table in self.state)
        return live / max(1, live + sum(self._garbage[table] for table in self.state))

    def update_scalar(self, name: str, value: int) -> bool:
        """Sets a scalar, and returns whether its value has changed."""
        before, self.scalars[name] = self.scalars.get(name), value
        return before != value

    @contextlib.contextmanager
    def transaction(self, *, keep: bool = True) -> Iterator[None]:
        """Undoes all changes after an exception, or always if `keep` is not set."""
        before = dict(self.counts), dict(self.scalars), dict(self._garbage)
        self.fetch("BEGIN")
        is_kept = False
        try:
            yield
            is_kept = keep
        finally:
            self.fetch("COMMIT" if is_kept else "ROLLBACK")
            if not is_kept:
                self.counts, self.scalars, self._garbage = before

    # A snapshot is a file of DuckDB. Parquet would round HUGEINT, which is the type of sums, and intervals.

    def save(self, path: str) -> None:
        """Writes a snapshot. Small blocks cut the minimum file size from 524 KB to 44 KB, but compress text slowly."""
        rows = sum(self.counts[table] for table in self.state)
        is_small = rows <= _SMALL_ROWS_MAX and self._last_snapshot_size <= _SMALL_SIZE_MAX
        with self._attached(path, f"BLOCK_SIZE {16 << 10 if is_small else 256 << 10}"):
            for table in self.state:
                self.db.execute(f"CREATE TABLE snapshot.{table} AS FROM {table}")

    def load(self, path: str, conversions: Mapping[str, str]) -> None:
        """Columns are cast to their present types, and a missing one is NULL. `conversions` has select lists."""
        with self._attached(path, "READ_ONLY"):
            for table in self.state:
                self.clear(table)
                self.insert(table, f"BY NAME SELECT {conversions.get(table, '*')} FROM snapshot.{table}")

    @contextlib.contextmanager
    def _attached(self, path: str, options: str) -> Iterator[None]:
        self.db.execute(f"ATTACH {literal(path)} AS snapshot ({options})")
        try:
            yield
        finally:
            self.db.execute("DETACH snapshot")
        self._last_snapshot_size = os.path.getsize(path)
