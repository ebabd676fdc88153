"""A table in PostgreSQL as a target. One transaction compares and sets the offsets, and writes the rows with COPY."""

from __future__ import annotations

import contextlib
import pathlib
import re
from collections.abc import Callable, Iterator, Mapping, Sequence

import psycopg

from ottla.connectors.connections import target_table
from ottla.connectors.endpoint import Endpoint, Unavailable
from ottla.connectors.postgres import connection
from ottla.connectors.postgres.connection import is_transient as is_transient
from ottla.connectors.target import Destination, Refused, Step, between
from ottla.sql.database import literal, quote
from ottla.sql.model import SECOND, Column
from ottla.sql.rows import Rows
from ottla.sql.runtime.pipeline import Paused
from ottla.sql.serialization import json_values
from ottla.sql.widening import follows_exactly, widens

COMMIT = SECOND
MERGES = True

_OFFSETS = "_ottla_offsets"  # a table in the schema of each target
_OWN = "Written by an Ottla sink."  # the comment of a table that we have created, and so may widen
_SETTINGS = {
    "idle_in_transaction_session_timeout": "30s",
    "lock_timeout": "30s",
    "row_security": "off",
}
_NAME_SIZE_MAX = 63  # Postgres cuts a longer name
_REFUSED_MAX = 10_000  # rows in a step
_PIECE_SIZE = 1 << 20
_TYPES = {  # the names are those of format_type(). Of several DuckDB types, the widest comes last
    **dict.fromkeys(("TINYINT", "UTINYINT", "SMALLINT"), "smallint"),
    **dict.fromkeys(("USMALLINT", "INTEGER"), "integer"),
    **dict.fromkeys(("UINTEGER", "BIGINT"), "bigint"),
    **dict.fromkeys(("HUGEINT", "UHUGEINT"), "numeric(38,0)"),
    **dict.fromkeys(("TIMESTAMP_S", "TIMESTAMP_MS", "TIMESTAMP"), "timestamp without time zone"),
    "UBIGINT": "numeric(20,0)",
    "BOOLEAN": "boolean",
    "FLOAT": "real",
    "DOUBLE": "double precision",
    "UUID": "uuid",
    "JSON": "jsonb",
    "BLOB": "bytea",
    "DATE": "date",
    "TIME": "time without time zone",
    "TIMESTAMP WITH TIME ZONE": "timestamp with time zone",
}
_OID = """
    SELECT max(pg_class.oid) FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
    WHERE nspname = %s AND relname = %s"""
_COLUMNS = """
    SELECT attname, format_type(coalesce(nullif(typbasetype, 0), atttypid), greatest(atttypmod, typtypmod))
    FROM pg_attribute JOIN pg_type ON pg_type.oid = atttypid WHERE attrelid = %s AND attnum > 0 AND NOT attisdropped"""
_UNIQUE_KEYS = """
    SELECT array(SELECT attname::text FROM pg_attribute
                 WHERE attrelid = indrelid AND attnum = ANY(indkey[:indnkeyatts - 1]))
    FROM pg_index WHERE indrelid = %s AND indisunique AND indimmediate AND indpred IS NULL AND indexprs IS NULL"""

_FOREIGN_KEYS = """
    SELECT conname, conrelid::regclass::text FROM pg_constraint WHERE contype = 'f' AND %s IN (conrelid, confrelid)"""
_PUBLISHED = """
    SELECT 1 FROM pg_publication_tables WHERE starts_with(pubname, 'ottla_') AND (schemaname, tablename) = (%s, %s)"""
_LOCK = "SELECT pg_advisory_xact_lock(hashtextextended(name, 0)) FROM unnest(%s::text[]) AS name"
_END_HOLDERS = """
    SELECT pg_terminate_backend(pid) FROM pg_locks, unnest(%s::text[]) AS name
    WHERE locktype = 'advisory' AND classid::bigint << 32 | objid::bigint = hashtextextended(name, 0)
      AND database = (SELECT oid FROM pg_database WHERE datname = current_database())"""
_REFUSALS = psycopg.DataError, psycopg.IntegrityError, psycopg.errors.ProgramLimitExceeded


def _is_nested(type: str) -> bool:
    return bool(json_values.shape(type).parts)


def _postgres_type(type: str) -> str:
    if _is_nested(type):
        return "jsonb"
    return (
        "numeric({},{})".format(*json_values.digits(type)) if type.startswith("DECIMAL") else _TYPES.get(type, "text")
    )


def _duckdb_type(existing: str) -> str:
    """The widest DuckDB type whose values all fit a column of this Postgres type."""
    if re.fullmatch(r"numeric\(\d+,\d+\)", existing):
        return existing.replace("numeric", "DECIMAL")
    return {name: type for type, name in _TYPES.items()}.get(existing, "VARCHAR")


def _holds(existing: str, type: str) -> bool:
    """Whether a column of this Postgres type takes every value of a DuckDB type as it is."""
    wanted = _postgres_type(type)
    if existing in (wanted, "text", "character varying") or (existing, wanted) == ("json", "jsonb"):
        return True
    if existing == "numeric":
        return type.startswith("DECIMAL") or json_values.is_integer(type)
    if existing in ("real", "double precision"):
        return type == "FLOAT"
    return _duckdb_type(existing) != "VARCHAR" and widens(type, _duckdb_type(existing))


def _text(name: str, type: str) -> str:
    """The SQL for a value in Postgres's text format. DuckDB's own text serves for most types."""
    if _is_nested(type):
        return json_values.write(type, quote(name), "json")
    if type == "FLOAT":  # its own shortest text would be another number in a column of double precision
        return f"{quote(name)}::DOUBLE"
    return f"'\\x' || hex({quote(name)})" if type == "BLOB" else quote(name)


def connect(endpoint: Endpoint, check_stopped: Callable[[], None]) -> connection.Connection:
    return connection.connect(endpoint)


@contextlib.contextmanager
def open_target(destination: Destination) -> Iterator[_Table]:
    table = _Table(destination.connection, destination)
    table.changes(destination.columns)
    yield table


class _Table:
    def __init__(self, db: connection.Connection, destination: Destination) -> None:
        self._db, self._key = db, destination.key
        schema, self._name = target_table(destination.connector, destination.topic)
        self._table, self._offsets = (f"{quote(schema)}.{quote(name)}" for name in (self._name, _OFFSETS))
        self._schema = schema
        self._columns: Sequence[Column] = ()  # that the table is known to hold
        if self._name == _OFFSETS:
            raise Paused(f"table {_OFFSETS} holds the offsets of sinks; choose another one")
        if not destination.connector.options.table and db.execute(_PUBLISHED, [schema, self._name]).fetchone():
            raise Paused(
                f"a source reads table {self._table}, so this sink could overwrite it with its own older rows; choose "
                "another target with the option table"
            )

    def _oid(self, name: str) -> int | None:
        """to_regclass() would answer from a cache, which misses a table that was created while we waited for _LOCK."""
        [(oid,)] = self._db.execute(_OID, [self._schema, name])
        return oid  # type: ignore[no-any-return]

    def offsets(self) -> dict[str, int]:
        """The offsets name their table by its oid, so they follow a renamed table and end with a dropped one."""
        if self._oid(_OFFSETS) is None or (oid := self._oid(self._name)) is None:
            return {}
        return dict(self._db.execute(f"SELECT source, next_offset FROM {self._offsets} WHERE target::oid = {oid}"))

    def changes(self, columns: Sequence[Column]) -> list[str]:
        """The statements that make the table hold these columns. Raises Paused if only its owner can do that."""
        table, oid = self._table, self._oid(self._name)
        for name in (self._name, *(name for name, _ in columns)):
            if len(name.encode()) > _NAME_SIZE_MAX:
                raise Paused(f"Postgres would cut the name {name} after {_NAME_SIZE_MAX} bytes; rename it in a query")
        if oid is None:
            self._check_privilege()
            items = [f"{quote(name)} {_postgres_type(type)}" for name, type in columns]
            items += [f"PRIMARY KEY ({', '.join(map(quote, self._key))})"] * bool(self._key)
            return [
                f"CREATE TABLE {table} ({', '.join(items)})",
                f"COMMENT ON TABLE {table} IS {literal(_OWN)}",
                f"DELETE FROM {self._offsets} WHERE target::oid NOT IN (SELECT oid FROM pg_class)",
            ]
        self._check_constraints(oid)
        existing: dict[str, str] = dict(self._db.execute(_COLUMNS, [oid]))
        [(comment,)] = self._db.execute("SELECT obj_description(%s, 'pg_class')", [oid])
        changes = []
        for name, type in columns:
            if name not in existing:
                if twin := next((it for it in existing if it.lower() == name.lower()), None):
                    raise Paused(
                        f"table {table} has a column {quote(twin)}, but the rows have {quote(name)}; rename one"
                    )
                changes.append(f"ALTER TABLE {table} ADD {quote(name)} {_postgres_type(type)}")
            elif not _holds(existing[name], type):
                changes.append(f"ALTER TABLE {table} ALTER {quote(name)} TYPE {_postgres_type(type)}")
                if comment != _OWN or not follows_exactly(_duckdb_type(existing[name]), type):
                    raise Paused(
                        f"column {name} of table {table} is {existing[name]}, which cannot hold every {type}; cast it "
                        f"in a query, or run: {changes[-1]}"
                    )
        return changes

    def _check_privilege(self) -> None:
        found = "SELECT has_schema_privilege(oid, 'CREATE'), current_user FROM pg_namespace WHERE nspname = %s"
        may_create, user = self._db.execute(found, [self._schema]).fetchone() or (None, "")
        if not may_create:
            remedy = (
                f"GRANT CREATE ON SCHEMA {quote(self._schema)} TO {quote(user)}"
                if user
                else f"CREATE SCHEMA {quote(self._schema)}"
            )
            raise Paused(f"the sink cannot create its tables in schema {self._schema}; run: {remedy}")

    def _check_constraints(self, oid: int) -> None:
        if self._oid(_OFFSETS) is None:
            self._check_privilege()
        if self._db.execute("SELECT FROM pg_class WHERE oid = %s AND relpersistence = 'u'", [oid]).rowcount:
            raise Paused(f"a crash would empty table {self._table}; run: ALTER TABLE {self._table} SET LOGGED")
        for name, table in self._db.execute(_FOREIGN_KEYS, [oid]):
            raise Paused(
                f"table {self._table} is part of a foreign key, but sinks keep no order across tables; run: ALTER "
                f"TABLE {table} DROP CONSTRAINT {quote(name)}"
            )
        if self._key and set(self._key) not in [set(key) for (key,) in self._db.execute(_UNIQUE_KEYS, [oid])]:
            key = ", ".join(map(quote, self._key))
            raise Paused(
                f"table {self._table} needs a unique key for upserts; run: ALTER TABLE {self._table} ADD UNIQUE ({key})"
            )

    def commit(self, rows: Rows, step: Step) -> None:
        columns = [*map(Column, rows.columns, rows.types)][: -2 if self._key else None]
        file = self._export(rows, columns, 0, len(rows))  # before the transaction, which must never be idle for long
        try:
            with connection.transaction(self._db, _SETTINGS, "ISOLATION LEVEL READ COMMITTED"):
                self._lock(columns, step)
                self._write(file, columns)
                step.check(self.offsets())  # only now does it have a lock that keeps others from changing the table
                if self.changes(columns):
                    raise Unavailable(f"table {self._table} was altered during this step")
                self._db.cursor().executemany(
                    f"INSERT INTO {self._offsets.replace('%', '%%')} VALUES (%s::regclass, %s, %s) "
                    "ON CONFLICT (target, source) DO UPDATE SET next_offset = excluded.next_offset",
                    [(self._table, *item) for item in step.ends.items()],
                )
        except _REFUSALS:
            if reasons := self._refused(rows, columns, step):
                raise Refused(reasons) from None
            raise
        self._columns = columns

    def _lock(self, columns: Sequence[Column], step: Step) -> None:
        """Makes the table fit, and checks the offsets. No other writer can change these until the transaction ends."""
        db, names = self._db, [f"{self._table} {name}" for name in sorted(step.ends)]
        if not self._columns:  # a zombie that was stopped in the middle of a COPY would keep its locks forever
            db.execute(_END_HOLDERS, [names])
        db.execute(_LOCK, [names])
        if columns != self._columns or self._oid(self._name) is None:
            if self._oid(_OFFSETS) is None or self.changes(columns):
                db.execute(_LOCK, [[self._offsets]])  # two tasks may want to create the same table
                if self._oid(_OFFSETS) is None:
                    db.execute(
                        f"CREATE TABLE {self._offsets} "
                        "(target regclass, source text, next_offset bigint NOT NULL, PRIMARY KEY (target, source))"
                    )
                for statement in self.changes(columns):
                    db.execute(statement)
        step.check(self.offsets())

    def _export(self, rows: Rows, columns: Sequence[Column], start: int, end: int) -> pathlib.Path:
        file = pathlib.Path(rows._store.directory, "rows.csv")
        items = [_text(*column) for column in columns] + ["_deleted"] * bool(self._key)
        with rows._store.cursor() as db:  # without quotes, a line of \. would end the data
            select = f"SELECT {', '.join(items)} FROM {between(rows, start, end)}"
            db.execute(f"COPY ({select}) TO {literal(str(file))} (HEADER false, FORCE_QUOTE *, USE_TMP_FILE false)")
        return file

    def _write(self, file: pathlib.Path, columns: Sequence[Column]) -> None:
        db, table, names = self._db, self._table, ", ".join(quote(name) for name, _ in columns)
        if not self._key:
            return self._copy(f"{table} ({names})", file)
        key = ", ".join(map(quote, self._key))
        db.execute(  # ON CONFLICT never finds a key with a NULL, so each change of its row would add another
            f"CREATE TEMP TABLE _ottla_rows AS SELECT {names}, false AS _deleted FROM {table} LIMIT 0;"
            f"ALTER TABLE _ottla_rows ADD CONSTRAINT key_is_not_null CHECK (_deleted OR ({key}) IS NOT NULL)"
        )
        self._copy("_ottla_rows", file)
        updates = ", ".join(f"{quote(name)} = excluded.{quote(name)}" for name, _ in columns if name not in self._key)
        db.execute(
            f"ANALYZE _ottla_rows ({key}, _deleted);"
            f"DELETE FROM {table} WHERE ({key}) IN (SELECT {key} FROM _ottla_rows WHERE _deleted);"
            f"INSERT INTO {table} ({names}) OVERRIDING SYSTEM VALUE SELECT {names} FROM _ottla_rows WHERE NOT _deleted "
            f"ON CONFLICT ({key}) DO {f'UPDATE SET {updates}' if updates else 'NOTHING'};"
            "DROP TABLE _ottla_rows"
        )

    def _copy(self, into: str, file: pathlib.Path) -> None:
        with file.open("rb") as data, self._db.cursor().copy(f"COPY {into} FROM STDIN (FORMAT csv)") as copy:
            while piece := data.read(_PIECE_SIZE):
                copy.write(piece)

    def _refused(self, rows: Rows, columns: Sequence[Column], step: Step) -> Mapping[int, str]:
        """Finds the rows that Postgres refuses by halving, in a transaction that is rolled back."""
        reasons: dict[int, str] = {}
        ranges = [(0, len(rows))]
        with self._db.transaction(force_rollback=True):
            self._db.execute(connection.set_statements(_SETTINGS) + "SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
            self._lock(columns, step)
            while ranges:
                start, end = ranges.pop()
                try:
                    with self._db.transaction():
                        self._write(self._export(rows, columns, start, end), columns)
                except _REFUSALS as error:
                    if end - start > 1:
                        ranges += [((start + end) // 2, end), (start, (start + end) // 2)]
                        continue
                    reasons[start] = f"Postgres refuses it: {error.diag.message_primary}"
                    if len(reasons) > _REFUSED_MAX:
                        raise Paused(f"more than {_REFUSED_MAX} rows of one step are bad: {reasons[start]}") from None
        return reasons
