"""Streams, tables and the options of queries, as values."""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Mapping
from typing import Any, Literal, NamedTuple

Kind = Literal["stream", "table"]
Dialect = Literal["duckdb", "ksqldb"]
Format = Literal["json", "kafka", "delimited", "none", "avro", "protobuf", "json_sr"]
"""`kafka` is one value without an envelope, and `none` is for keys that have no columns."""

REGISTRY_FORMATS = ("avro", "protobuf", "json_sr")

Unit = Literal["s", "ms", "us", "ns"]
UNIT_EXPONENTS: dict[Unit, int] = {"s": 9, "ms": 6, "us": 3, "ns": 0}  # a unit has 10 to this power of nanoseconds

SECOND = 1_000_000  # event times and their differences are microseconds
GRACE = 5 * SECOND  # the default
LONG_GRACE = 86_400 * SECOND  # the default where it delays no output

PSEUDOCOLUMNS = {
    "rowkey": "VARCHAR",
    "rowtime": "TIMESTAMP",
    "rowpartition": "INTEGER",
    "rowoffset": "BIGINT",
    "headers": 'STRUCT("key" VARCHAR, "value" BLOB)[]',
}
"""Every stream and table has these columns, unless it has one of the same name. `*` leaves them out."""

KEY_BYTES = "_key_bytes"
"""An internal column of every stream and table: the key of the record, as a BLOB."""

INTERNAL_COLUMNS = (KEY_BYTES, "_partition", "_offset", "_timestamp", "_deleted", "_problem", "_key", "_arrival")
"""Rows have these columns on their way from and to records, so the names are reserved."""

WINDOW_BOUNDS = ("WINDOWSTART", "WINDOWEND")
"""In ksqlDB's dialect, the last two columns of a windowed key. They are milliseconds since 1970."""


class Column(NamedTuple):
    name: str
    type: str  # as DuckDB writes it


def is_number(type: str) -> bool:
    return bool(re.fullmatch(r"U?(TINYINT|SMALLINT|INTEGER|BIGINT|HUGEINT)|BIGNUM|FLOAT|DOUBLE|DECIMAL\(.*\)", type))


def later(default: Any) -> Any:
    """A field that an earlier release would refuse. So it is stored only if it differs from its default."""
    return dataclasses.field(default=default, metadata={"later": True})


@dataclasses.dataclass(frozen=True)
class Relation:
    """A stream or a table: a topic, and how its records become rows."""

    name: str
    kind: Kind
    topic: str
    columns: tuple[Column, ...]
    key: tuple[str, ...] = ()  # the columns that a record's key holds; a table without them is keyed by its bytes
    timestamp: str | None = None  # the column with the event time
    grace: int | None = None
    ahead_max: int = 3600 * SECOND
    key_format: Format = "kafka"
    value_format: Format = "json"
    lost_time: str | None = None  # the event time that its query has not selected; `rowtime` is then another time
    renamed: tuple[str, ...] = ()  # the column `x_1` holds the field `x`, if no column can have that name
    dialect: Dialect = "duckdb"  # how its records hold keys and times
    inferred: tuple[str, ...] = ()
    """Whether nobody has declared the columns of its "key" or "value". A DOUBLE then rounds no number, and in ksqlDB's
    dialect the names stand for capitals."""
    timestamp_unit: Unit | None = later(None)  # of the times that are numbers; readers use `unit`
    is_legacy: bool = False  # it was stored when times were milliseconds and keys were binary by default
    timestamp_format: str | None = None  # Java's pattern for a `timestamp` that is a text
    wraps: bool = True  # False: a value is its only column, without an object or a record around it
    key_delimiter: str = ","
    value_delimiter: str = ","
    headers: tuple[tuple[str, ...], ...] = ()  # a column that has all headers, or a column and the name of its header
    window: int | None = None  # its keys end with a window of this size; 0 stands for sessions
    version: int | None = dataclasses.field(default=None, compare=False)  # the last one whose Avro defaults apply

    @property
    def pseudocolumns(self) -> tuple[Column, ...]:
        own = {column.name.lower() for column in self.columns}
        return tuple(Column(*item) for item in PSEUDOCOLUMNS.items() if item[0] not in own)

    @property
    def has_number_key(self) -> bool:
        return len(self.key) == 1 and is_number(dict(self.columns).get(self.key[0], ""))

    @property
    def has_number_time(self) -> bool:
        return is_number(dict(self.columns).get(self.timestamp or "", ""))

    @property
    def unit(self) -> Unit | None:
        return self.timestamp_unit or ("ms" if self.dialect == "ksqldb" or self.is_legacy else None)

    @property
    def may_be_legacy(self) -> bool:
        """Whether `is_legacy` would make a difference."""
        has_times = self.timestamp is not None or any("TIME" in type for _, type in self.columns)
        has_binary_value = self.value_format == "kafka" and any(is_number(type) for _, type in self.columns)
        has_binary = has_binary_value or (self.key_format == "kafka" and self.has_number_key)
        return self.dialect == "duckdb" and (has_times or has_binary)

    def read_like(self, other: Relation) -> Relation:
        """With the parts of another version that a declaration may change while queries read it, besides columns."""
        if other.dialect != self.dialect or self.dialect == "ksqldb":
            return self
        is_legacy = other.is_legacy and self.may_be_legacy
        return dataclasses.replace(
            self, inferred=other.inferred, timestamp_unit=other.timestamp_unit, is_legacy=is_legacy
        )

    def succeeding(self, old: Relation) -> Relation:
        """A definition that replaces another one for the same topic must read its records in the same way."""
        return dataclasses.replace(self, is_legacy=old.is_legacy and old.topic == self.topic and self.may_be_legacy)

    @property
    def event_time(self) -> str:
        """The name of the column that windows use. A `timestamp` that is a number or a text becomes `rowtime`."""
        is_time = any(name == self.timestamp and type.startswith("TIMESTAMP") for name, type in self.columns)
        return self.timestamp if self.timestamp and is_time and self.dialect != "ksqldb" else "rowtime"


@dataclasses.dataclass(frozen=True)
class Options:
    """What WITH (...) says about a continuous query. Durations are microseconds, and sizes are bytes."""

    start: str = "earliest"  # also "latest", "-1h" or a time
    grace: int | None = None  # replaces that of each source
    idle: int | None = SECOND  # None is 'never'
    max_delay: int | None = None
    retention: int | None = None
    on_error: Literal["dead_letter", "stop"] = "dead_letter"
    memory_limit: int = 1 << 30
    state_max: int = 4 << 30
    tasks: int = 1
    batch_max: int = 50_000  # records in a step whose result is a table


@dataclasses.dataclass(frozen=True)
class ConnectorOptions:
    """What WITH (...) says about a connector. None stands for the default of its source or target."""

    tasks: int = 1
    on_error: Literal["dead_letter", "stop"] | None = None
    start: str = "earliest"  # of a sink, as for a query
    commit: int | None = None  # of a sink: the microseconds between two steps
    path: str | None = None  # the folder below the URL of a connection
    table: tuple[str, ...] = ()  # of a sink into a database: the schema and the name
    recopy: Literal["auto", "manual"] = "auto"
    partitions: int | None = None  # of the topics that a source creates
    replicas: int | None = None
    value_format: Literal["avro", "json"] | None = None
    maintain: bool | None = later(None)  # of a sink into a lake. By default it maintains the tables that are marked
    topics: tuple[str, ...] = later(())  # of a sink of many topics: its names and patterns, as they were given
    schema: str | None = later(None)  # of a sink into a database: where it has a table for each topic
    publication: str | None = later(None)  # of a Postgres source: one that somebody else maintains


@dataclasses.dataclass(frozen=True)
class SourceTable:
    """A table that a source copies. A source of files has one, which is named after its topic."""

    schema: str
    name: str
    topic: str  # also the name of its declaration
    exclude: tuple[str, ...] = ()  # these three use the source's own names of the columns
    types: tuple[Column, ...] = ()
    rename: Mapping[str, str] = dataclasses.field(default_factory=dict)
    recopies: int = 0  # how often RECOPY has named it
    optional: tuple[str, ...] = later(())  # the columns that only a pattern names, so that the table may lack them
    joined: bool = later(False)  # a pattern has selected it, and the task has added it to the definition

    @property
    def columns(self) -> set[str]:
        """The columns that its options name."""
        return {*self.exclude, *dict(self.types), *self.rename}


@dataclasses.dataclass(frozen=True)
class Selection:
    """The patterns of a source. Each is a schema and a name, in the syntax of `fnmatch`."""

    patterns: tuple[tuple[str, ...], ...] = ()
    excluded: tuple[tuple[str, ...], ...] = ()
    prefix: str = ""  # of the topics
    rules: tuple[SourceTable, ...] = ()  # the column options, with a pattern as the schema and the name, and no topic


@dataclasses.dataclass(frozen=True)
class Recopy:
    """Tells a sink to empty the target of a topic, and to copy the topic again."""

    topic: str  # empty for all
    revision: int  # of the sink, as of that statement
    deleted: str = ""  # the id of the topic that a source's RECOPY deletes. The sink waits for its successor
    is_final: bool = later(False)  # no successor will come, so the sink keeps the target and forgets the topic


@dataclasses.dataclass(frozen=True)
class Select:
    """A SELECT in DuckDB's dialect, and the statement that it was taken from."""

    sql: str
    statement: str = dataclasses.field(default="", compare=False)  # as the user wrote it
    origins: tuple[int, ...] = dataclasses.field(default=(), compare=False)
    """For each character of `sql`, its place in `statement`. There are none if both are the same."""
    emit: Literal["changes", "final"] | None = None
    partition_by: tuple[str, ...] = ()  # expressions over the result's columns
    rewritten: bool = False  # it had forms of ksqlDB
    dialect: Dialect = "duckdb"  # in which the statement was written
    by_offset: bool = False  # where SQL leaves the order of rows open, it is that of their offsets
    window: int | None = None  # in ksqlDB's dialect, that of its result's key, as in a `Relation`

    def place(self, at: int | None) -> tuple[str, int | None]:
        """The user's text, and the place in it that character `at` of `sql` came from."""
        if at is not None and self.origins:
            at = self.origins[min(at, len(self.origins) - 1)]
        return self.statement or self.sql, at
