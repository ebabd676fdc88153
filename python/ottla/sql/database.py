"""Connections to DuckDB, and the quoting of names and strings."""

from __future__ import annotations

import functools
import re

import duckdb

from ottla.sql.functions import define

Connection = duckdb.DuckDBPyConnection

WINDOWS = """
CREATE MACRO tumble(source, ts, size) AS TABLE
  SELECT *, time_bucket(size::INTERVAL, ts::TIMESTAMP, TIMESTAMP '1970-01-01') AS window_start,
    window_start + size::INTERVAL AS window_end
  FROM query_table(source);
CREATE MACRO hop(source, ts, slide, size) AS TABLE
  SELECT * EXCLUDE (_n, _start), _start AS window_start, _start + size::INTERVAL AS window_end
  FROM (SELECT *, time_bucket(slide::INTERVAL, ts::TIMESTAMP, TIMESTAMP '1970-01-01') - slide::INTERVAL * _n AS _start
        FROM query_table(source), range(ceil(epoch(size::INTERVAL) / epoch(slide::INTERVAL))::BIGINT) AS _hops(_n))
  WHERE ts < _start + size::INTERVAL;
CREATE MACRO session(source, ts, k, gap) AS TABLE
  SELECT * EXCLUDE (_begins, _session), min(ts::TIMESTAMP) OVER w AS window_start,
    max(ts::TIMESTAMP) OVER w + gap::INTERVAL AS window_end
  FROM (SELECT *, sum(_begins) OVER (PARTITION BY k ORDER BY ts) AS _session
        FROM (SELECT *, coalesce(ts >= lag(ts) OVER (PARTITION BY k ORDER BY ts) + gap::INTERVAL, true)::INT AS _begins
              FROM query_table(source)))
  WINDOW w AS (PARTITION BY k, _session);
"""
"""Defines the three window functions. Pull queries run these macros, and continuous queries give the same rows."""


def connect(*, directory: str | None = None, memory_limit: int | None = None, sql: str | None = None) -> Connection:
    """An empty database in memory, in UTC, with the windows and ksqlDB's functions.

    With a `directory` it is for a continuous query or a read-only connection. It then has one thread, spills into that
    directory, and can reach no other file and no URL. With `sql` it has only those of ksqlDB's functions that the SQL
    mentions.
    """
    config: dict[str, str | bool | int | float | list[str]] = {}
    if directory is not None:
        config = {
            "threads": 1,
            "temp_directory": f"{directory}/spill",
            "autoinstall_known_extensions": False,
            "autoload_known_extensions": False,
            "python_enable_replacements": False,
        }
    if memory_limit is not None:
        config["memory_limit"] = f"{memory_limit}B"
    db = duckdb.connect(":memory:", config=config)
    db.execute("SET GLOBAL TimeZone = 'UTC';" + WINDOWS)
    if db.execute("SELECT current_setting('enable_progress_bar')").fetchall()[0][0]:
        db.execute("SET enable_progress_bar = false")  # this raises in a notebook without ipywidgets, where it is off
    define(db, None if sql is None else f"{sql} zoned_time")  # the timestamp_format of a source may need that one
    if directory is not None:
        db.execute(f"SET allowed_directories = [{literal(directory)}]; SET enable_external_access = false")
        db.execute("SET lock_configuration = true")
    return db


@functools.cache
def for_types() -> Connection:
    """A database that only parses, mostly types. Each thread needs a cursor of its own."""
    return duckdb.connect(":memory:", config={"threads": 1, "enable_external_access": False})


def concrete(type: str) -> str:
    """The same type with VARCHAR for DuckDB's type of an untyped NULL. A field or a symbol may have that name, too."""
    quoted = r"""("NULL"(?![" ]))|"(?:[^"]|"")*"|'(?:[^']|'')*'"""
    return re.sub(quoted, lambda found: "VARCHAR" if found[1] else found[0], type)


def quote(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def literal(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


def quote_if_needed(name: str) -> str:
    """For a statement in a message. The parser takes three words for keywords even where it expects a name."""
    return name if name.isidentifier() and name.lower() not in ("all", "as", "extended") else quote(name)
