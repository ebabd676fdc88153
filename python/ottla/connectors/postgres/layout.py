"""What the catalog says about a target's table, and the statements that make it hold a sink's rows."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from ottla.connectors.postgres.session import Session
from ottla.connectors.postgres.target_types import duckdb_type, holds, postgres_type
from ottla.sql.database import literal, quote
from ottla.sql.model import Column
from ottla.sql.runtime.pipeline import Paused
from ottla.sql.serialization.widening import follows_exactly

OFFSETS, WAITING = "_ottla_offsets", "_ottla_waiting"  # tables in the schema of each target
OWN = "Written by an Ottla sink."  # the comment of a table that we have created, and so may alter and empty

_NAME_SIZE_MAX = 63  # Postgres cuts a longer name
_OWN_COLUMNS = {
    OFFSETS: "target regclass, source text, next_offset bigint NOT NULL, PRIMARY KEY (target, source)",
    WAITING: "target regclass, id bigint, data text NOT NULL, reason text NOT NULL, PRIMARY KEY (target, id)",
}
_VERSION = """concat_ws('/', c.oid, c.relpersistence,
  ARRAY(SELECT xmin FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 ORDER BY attnum),
  ARRAY(SELECT indexrelid FROM pg_index WHERE indrelid = c.oid ORDER BY 1),
  ARRAY(SELECT oid FROM pg_trigger WHERE tgrelid = c.oid ORDER BY 1))"""  # a foreign key has triggers on both sides
_LAYOUT = """
SELECT current_user AS user, has_schema_privilege(n.oid, 'CREATE') AS may_create,
  ARRAY(SELECT relname FROM pg_class WHERE relnamespace = n.oid AND relname IN ({own_tables})) AS own_tables,
  c.oid::int8, {version} AS version, obj_description(c.oid, 'pg_class') AS comment,
  c.relpersistence = 'u' AS is_unlogged, c.relkind = 'p' AS is_partitioned,
  (SELECT min(inhrelid::regclass::text) FROM pg_inherits WHERE inhparent = c.oid) AS child,
  (SELECT coalesce(json_object_agg(attname, json_build_object('is_required', attnotnull,
     'is_generated', attgenerated <> '',
     'type', format_type(coalesce(nullif(typbasetype, 0), atttypid), greatest(atttypmod, typtypmod)))), '{{}}')
   FROM pg_attribute JOIN pg_type ON pg_type.oid = atttypid
   WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped) AS columns,
  ARRAY(SELECT json_build_object('name', (SELECT relname FROM pg_class WHERE oid = indexrelid),
     'is_primary', indisprimary, 'columns', ARRAY(
       SELECT attname FROM pg_attribute WHERE attrelid = indrelid AND attnum = ANY (indkey[:indnkeyatts - 1])))
   FROM pg_index WHERE indrelid = c.oid AND indisunique AND indisvalid AND indimmediate AND indpred IS NULL
     AND indexprs IS NULL) AS keys,
  ARRAY(SELECT format('ALTER TABLE %s DROP CONSTRAINT %I', conrelid::regclass, conname) FROM pg_constraint
   WHERE contype = 'f' AND conparentid = 0 AND ARRAY[conrelid, confrelid]
     && (c.oid || ARRAY(SELECT relid::oid FROM pg_partition_tree(c.oid) WHERE c.relkind = 'p'))) AS foreign_keys
FROM (SELECT) AS one LEFT JOIN pg_namespace AS n ON n.nspname = {schema}
LEFT JOIN pg_class AS c ON c.relnamespace = n.oid AND c.relname = {name}"""


class Name(NamedTuple):
    schema: str
    name: str

    def __str__(self) -> str:
        return f"{quote(self.schema)}.{quote(self.name)}"

    @property
    def regclass(self) -> str:
        return f"{literal(str(self))}::regclass"

    def beside(self, name: str) -> Name:
        return Name(self.schema, name)


def version_of(table: Name) -> str:
    """The SQL for a text that changes with the table's columns, keys and foreign keys. It is cheap."""
    return f"(SELECT {_VERSION} FROM pg_class AS c WHERE oid = {table.regclass})"


@dataclasses.dataclass(frozen=True)
class Layout:
    """A row of _LAYOUT."""

    table: Name
    user: str
    may_create: bool | None  # None if there is no such schema
    own_tables: list[str]  # those of OFFSETS and WAITING that exist
    oid: int | None  # None if there is no such table
    version: str
    comment: str | None
    is_unlogged: bool | None
    is_partitioned: bool | None
    child: str | None  # a partition, or a table that inherits from it
    columns: dict[str, dict[str, Any]]
    keys: list[dict[str, Any]]  # that an upsert can use
    foreign_keys: list[str]  # as the statements that drop them

    @staticmethod
    def read(session: Session, table: Name) -> Layout:
        """to_regclass() would answer from a cache, which misses a table that was created while we waited for a lock."""
        names = {"schema": literal(table.schema), "name": literal(table.name)}
        sql = _LAYOUT.format(version=_VERSION, own_tables=", ".join(map(literal, _OWN_COLUMNS)), **names)
        [found] = session.rows(sql)
        return Layout(table, **found)

    @property
    def is_own(self) -> bool:
        return self.comment == OWN

    @property
    def only(self) -> str:
        """The table without those that inherit from it. They have their own keys, and are not the sink's."""
        return str(self.table) if self.is_partitioned else f"ONLY {self.table}"

    def creation(self, name: str) -> Iterator[str]:
        """The statement that creates OFFSETS or WAITING, unless it exists."""
        if name not in self.own_tables:
            self._check_privilege()
            yield f"CREATE TABLE {self.table.beside(name)} ({_OWN_COLUMNS[name]})"

    def changes(self, columns: Sequence[Column], key: Sequence[str], *, is_emptied: bool = False) -> list[str]:
        """The statements that make the table hold these columns. Raises Paused if only its owner may do that.

        is_emptied   if True, our own table has no rows, so that any type and the key can change
        """
        for name in (self.table.name, *(name for name, _ in columns)):
            if len(name.encode()) > _NAME_SIZE_MAX:
                raise Paused(f"Postgres would cut the name {name} after {_NAME_SIZE_MAX} bytes; rename it in a query")
        changes = list(self.creation(OFFSETS))
        if self.oid is None:
            return [*changes, *self._create(columns, key)]
        self._check_constraints()
        if is_emptied and self.is_own:
            return [*changes, *self._alter(columns, key, is_emptied), *self._replace_key(key)]
        if key and not any(set(it["columns"]) == set(key) for it in self.keys):
            raise Paused(
                f"table {self.table} needs a unique key for upserts. This adds one for all its writers, and locks the "
                f"table meanwhile: ALTER TABLE {self.table} ADD UNIQUE ({', '.join(map(quote, key))})"
            )
        return [*changes, *self._alter(columns, key, is_emptied=False)]

    def _create(self, columns: Sequence[Column], key: Sequence[str]) -> Iterator[str]:
        self._check_privilege()
        items = [f"{quote(name)} {postgres_type(type, is_key=name in key)}" for name, type in columns]
        if key:
            items.append(f"PRIMARY KEY ({', '.join(map(quote, key))})")
        yield f"CREATE TABLE {self.table} ({', '.join(items)})"
        yield f"COMMENT ON TABLE {self.table} IS {literal(OWN)}"
        for name in self.own_tables:
            yield f"DELETE FROM {self.table.beside(name)} WHERE NOT EXISTS (SELECT FROM pg_class WHERE oid = target)"

    def _alter(self, columns: Sequence[Column], key: Sequence[str], is_emptied: bool) -> Iterator[str]:
        """It is one statement, so that Postgres rewrites the table at most once."""
        table, added, actions = self.table, [], []
        for name, type in columns:
            if name not in self.columns:
                if twin := next((it for it in self.columns if it.lower() == name.lower()), None):
                    raise Paused(
                        f"table {table} has a column {quote(twin)}, but the rows have {quote(name)}; rename one"
                    )
                added.append(name)
                actions.append(f"ADD {quote(name)} {postgres_type(type, is_key=name in key)}")
                continue
            existing, wanted = self.columns[name]["type"], postgres_type(type, is_key=name in key)
            if not holds(existing, type) or (is_emptied and existing != wanted):
                action = f"ALTER {quote(name)} TYPE {wanted}"
                if not is_emptied and not (self.is_own and follows_exactly(duckdb_type(existing), type)):
                    raise Paused(
                        f"column {name} of table {table} is {existing}, which cannot hold every {type}; cast it in a "
                        f"query. Or change it for all users, which locks and rewrites the table: ALTER TABLE {table} "
                        + action
                    )
                actions.append(f"{action} USING NULL" if is_emptied else action)
        if added and not self.is_own:
            raise Paused(
                f"table {table} has no column {', '.join(added)}, and a sink alters only the tables that it has "
                f"created; run: ALTER TABLE {table} {', '.join(actions)}"
            )
        if actions:
            yield f"ALTER TABLE {table} {', '.join(actions)}"

    def _replace_key(self, key: Sequence[str]) -> Iterator[str]:
        old: dict[str, Any] = next((it for it in self.keys if it["is_primary"]), {"columns": []})
        if set(old["columns"]) == set(key):
            return
        if old["columns"]:
            yield f"ALTER TABLE {self.table} DROP CONSTRAINT {quote(old['name'])}"
        for name in old["columns"]:
            yield f"ALTER TABLE {self.table} ALTER {quote(name)} DROP NOT NULL"
        if key:
            yield f"ALTER TABLE {self.table} ADD PRIMARY KEY ({', '.join(map(quote, key))})"

    def _check_privilege(self) -> None:
        if not self.may_create:
            schema = quote(self.table.schema)
            remedy = f"GRANT CREATE ON SCHEMA {schema} TO {quote(self.user)}"
            if self.may_create is None:
                remedy = f"CREATE SCHEMA {schema} AUTHORIZATION {quote(self.user)}"
            raise Paused(f"the sink cannot create its tables in schema {self.table.schema}; run: {remedy}")

    def _check_constraints(self) -> None:
        table = self.table
        if self.is_unlogged:
            raise Paused(
                f"a crash would empty table {table}. This locks and rewrites it: ALTER TABLE {table} SET LOGGED"
            )
        if self.foreign_keys:
            raise Paused(
                f"table {table} is part of a foreign key, but sinks keep no order across tables; choose another table. "
                f"Or give up that check, also for the application's own writes: {'; '.join(self.foreign_keys)}"
            )
