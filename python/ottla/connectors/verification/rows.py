"""Holds the hashes of one table's rows in DuckDB, and finds the rows that differ.

The database is read, and then the target. A row that changes meanwhile differs without being wrong. The records that
the topic has got since then tell those rows apart. They fall into three phases:

    BEFORE_TARGET   the target must have these
    BEFORE_LOOKUP   the target may have these. The database has them when the changed rows are read again
    AFTER_LOOKUP    the database may have these by then
"""

from __future__ import annotations

import array
import ast
import collections
import itertools
import os
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

from ottla.connectors.verification.result import Difference
from ottla.sql import database
from ottla.sql.database import literal

BEFORE_TARGET, BEFORE_LOOKUP, AFTER_LOOKUP = range(3)

_FILE_ROWS = 200_000  # that are passed to DuckDB at once
_SHOWN_COLUMNS, _SHOWN_SIZE = 6, 40  # of a row without a key
_COLUMNS = {"key": "VARCHAR", "hash": "BIGINT", "cells": "VARCHAR", "a": "BIGINT", "b": "BIGINT"}


class Rows:
    """The rows of one table. Each side is a table in the database's own schema `name`.

    A row has its key as a text, a hash of all values, a hash of each value in `cells`, and two numbers:

    side      with a key                                 without a key
    target    a: the offset of a change                  a: how many copies it adds; b: its generation
    topic     a: the offset; b: the phase                the same as in the target

    A statement has at most one large join, sort or aggregate, because DuckDB may run out of memory with several.
    """

    def __init__(
        self,
        db: database.Connection,
        directory: str,
        name: str,
        columns: Sequence[str],
        normalizers: Sequence[Callable[[Any], str]],
        key: Sequence[str],
    ) -> None:
        self._db, self._file, self._schema = db.cursor(), os.path.join(directory, "rows.tsv"), name
        self._columns, self._normalizers = columns, normalizers
        self._key = [columns.index(it) for it in key]
        self._db.execute(f"CREATE SCHEMA {name}; USE {name}")
        for side in ("source", "target", "topic", "lookup"):
            self._db.execute(f"CREATE TABLE {side} (key VARCHAR, hash BIGINT, cells BLOB, a BIGINT, b BIGINT)")

    def close(self) -> None:
        self._db.execute(f"USE main; DROP SCHEMA {self._schema} CASCADE")
        self._db.close()

    def add(self, side: str, rows: Iterable[tuple[Sequence[Any], bool, int, int]]) -> int:
        """Each row has its values, whether it is a delete, and the two numbers. Returns how many there were."""
        lines, total = (self._line(*row) for row in rows), 0
        options = "delim = '\t', quote = '', escape = '', header = false, auto_detect = false"
        options += f", max_line_size = {4 << 20}, buffer_size = {8 << 20}, columns = {_COLUMNS}"
        while True:
            with open(self._file, "w", encoding="utf-8") as file:
                file.writelines(itertools.islice(lines, _FILE_ROWS))
                if not file.tell():
                    return total
            read = f"read_csv({literal(self._file)}, {options})"
            total += self._one(f"INSERT INTO {side} SELECT * REPLACE (unhex(cells) AS cells) FROM {read}")

    def _line(self, values: Sequence[Any], is_deleted: bool, a: int, b: int) -> str:
        """Python's hash of a text is SipHash with 64 bits. It differs between processes, and is never stored."""
        texts = [None if it is None else normalize(it) for normalize, it in zip(self._normalizers, values)]
        key = [texts[at] for at in self._key] or [it and it[:_SHOWN_SIZE] for it in texts[:_SHOWN_COLUMNS]]
        if is_deleted:
            return f"{key}\t\t\t{a}\t{b}\n"
        cells = array.array("q", map(hash, texts)).tobytes().hex() if self._key else ""
        return f"{key}\t{hash(repr(texts))}\t{cells}\t{a}\t{b}\n"

    def _one(self, sql: str) -> int:
        return int(self._db.execute(sql).fetchall()[0][0] or 0)

    def find_suspects(self) -> int:
        """Notes the rows that are not the same in the source and in the target, and returns their number."""
        if self._key:
            if self._one("SELECT max(a) FROM target"):
                self._db.execute(
                    """CREATE TABLE newest AS SELECT key, max(a) AS a FROM target GROUP BY key;
                    CREATE OR REPLACE TABLE target AS FROM target SEMI JOIN newest USING (key, a);
                    DROP TABLE newest"""
                )
            suspects = """
                SELECT key, held AS hash, 1::BIGINT AS count,
                  CASE WHEN copies > 1 THEN 'duplicated' WHEN held ISNULL THEN 'missing'
                    WHEN wanted ISNULL THEN 'extra' ELSE 'different' END AS kind
                FROM (
                  SELECT key, min(wanted) AS wanted, min(held) AS held, count(held) AS copies
                  FROM (SELECT key, hash AS wanted, NULL AS held FROM source
                        UNION ALL SELECT key, NULL, hash FROM target)
                  GROUP BY key)
                WHERE wanted IS DISTINCT FROM held OR copies > 1"""
        else:
            suspects = """
                SELECT key, hash, abs(sum(a))::BIGINT AS count, if(sum(a) > 0, 'extra', 'missing') AS kind
                FROM (SELECT key, hash, -1 AS a FROM source
                      UNION ALL SELECT key, hash, a FROM target WHERE b < 0 OR b = (SELECT max(b) FROM target))
                GROUP BY key, hash HAVING sum(a) <> 0"""
        return self._one(f"CREATE TABLE suspects AS SELECT *, 'decided' AS state FROM ({suspects})")

    def doubt_all(self) -> None:
        self._db.execute("UPDATE suspects SET state = 'undecided'")

    def doubt_changed(self) -> int:
        """Takes back the verdict on the suspects that the topic has changed. Returns how many need a lookup."""
        if self._key:
            changed = "key IN (SELECT key FROM topic) AND kind <> 'duplicated'"
            return self._one(f"UPDATE suspects SET state = 'undecided' WHERE {changed}")
        self._db.execute(
            """CREATE TABLE changes AS
                SELECT hash, if(a > 0, 'extra', 'missing') AS kind, count(*) AS total FROM topic GROUP BY ALL;
            UPDATE suspects
                SET state = if(count <= total, 'changing', state), count = if(count <= total, count, count - total)
                FROM changes WHERE (suspects.hash, suspects.kind) = (changes.hash, changes.kind)"""
        )
        if self._one("SELECT count(*) FROM topic WHERE a = 0"):  # a new generation has begun
            self.doubt_all()
        return 0

    def doubted_keys(self) -> Iterator[list[str | None]]:
        with self._db.cursor() as db:
            db.execute(f"SELECT key FROM {self._schema}.suspects WHERE state = 'undecided'")
            while some := db.fetchmany(_FILE_ROWS // 100):
                yield from (ast.literal_eval(key) for (key,) in some)

    def clear_changed(self) -> None:
        """A changed row is right if the target and the lookup each had a version that was current at their time."""
        self._db.execute(
            f"""CREATE TABLE seen AS
                SELECT key, suspects.hash AS held, lookup.hash AS wanted FROM suspects LEFT JOIN lookup USING (key)
                WHERE state = 'undecided';
            CREATE TABLE versions AS
                SELECT key, hash, lead(b, 1, {AFTER_LOOKUP}) OVER (PARTITION BY key ORDER BY b, a) AS replaced_in
                FROM topic;
            CREATE TABLE matches AS
                SELECT key, hash IS NOT DISTINCT FROM held AND replaced_in > {BEFORE_TARGET} AS fits_target,
                  hash IS NOT DISTINCT FROM wanted AND replaced_in > {BEFORE_LOOKUP} AS fits_lookup
                FROM versions JOIN seen USING (key);
            CREATE TABLE cleared AS
                SELECT key FROM matches GROUP BY key HAVING bool_or(fits_target) AND bool_or(fits_lookup);
            UPDATE suspects SET state = 'changing' WHERE key IN (FROM cleared)"""
        )

    def counts(self) -> collections.Counter[str]:
        """The number of suspects that are undecided, that are changing, and of the others by their kind."""
        sql = "SELECT if(state = 'decided', kind, state), sum(count) FROM suspects GROUP BY ALL"
        return collections.Counter(dict(self._db.execute(sql).fetchall()))

    def differences(self, limit: int) -> Iterator[Difference]:
        self._db.execute(
            f"""CREATE TABLE named AS SELECT *, length(key) AS size FROM suspects WHERE state <> 'changing'
                ORDER BY state, size, key LIMIT {limit}"""
        )
        cells = "SELECT key, hash, any_value(cells) AS cells FROM {} SEMI JOIN named USING (key) GROUP BY ALL"
        found = self._db.execute(
            f"""SELECT named.key, kind, state, s.cells, t.cells FROM named
                LEFT JOIN ({cells.format("source")}) AS s ON s.key = named.key AND kind = 'different'
                LEFT JOIN ({cells.format("target")}) AS t ON (t.key, t.hash) = (named.key, named.hash)
                ORDER BY state, size, named.key"""
        ).fetchall()
        names = [self._columns[at] for at in self._key] or self._columns
        for key, kind, state, wanted, held in found:
            pairs = zip(self._columns, array.array("q", wanted or b""), array.array("q", held or b""))
            columns = tuple(name for name, one, other in pairs if one != other)
            yield Difference(kind, dict(zip(names, ast.literal_eval(key))), columns, state == "decided")
