"""The publication that a source reads: its own, or one that a DBA maintains and that the source never alters."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Collection, Sequence
from typing import Any

import psycopg.errors

from ottla.connectors.postgres import slot_of, tables
from ottla.connectors.postgres.session import Session
from ottla.connectors.postgres.tables import Table
from ottla.sql.database import literal, quote
from ottla.sql.runtime.catalog import Connector

LOCK_MS = 100  # the application's own DDL queues behind a statement that waits for a lock
_OPERATIONS = "publish = 'insert, update, delete, truncate'"
_DESCRIPTION = """
SELECT oid::int8, pubinsert AND pubupdate AND pubdelete AND pubtruncate AS has_all, pubviaroot AS is_via_root,
  to_json(p) ->> 'pubgencols' = 'n' AS lacks_generated,
  ARRAY(SELECT prrelid::int8 FROM pg_publication_rel WHERE prpubid = p.oid) AS members
FROM pg_publication AS p WHERE pubname = {}"""

_LACKS_IDENTITY = """relkind = 'r' AND CASE relreplident
  WHEN 'f' THEN EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attgenerated = 'v' AND NOT attisdropped)
  ELSE NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisvalid AND indimmediate
    AND CASE relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END) END"""

# The published tables whose updates and deletes PostgreSQL refuses, as they or a partition have no replica identity.
_UNSAFE = f"""
WITH RECURSIVE tree (root, oid) AS (
  SELECT prrelid, prrelid FROM pg_publication_rel JOIN pg_publication AS p ON p.oid = prpubid
  WHERE pubname = {{name}} AND {{condition}}
  UNION ALL SELECT root, inhrelid FROM tree JOIN pg_inherits ON inhparent = tree.oid
  JOIN pg_class AS c ON c.oid = inhrelid AND relispartition)
SELECT DISTINCT root::int8 FROM tree JOIN pg_class AS c USING (oid) WHERE {_LACKS_IDENTITY}"""
_ANOTHER = "; set the option publication to one that a DBA has made for this source"


class Busy(Exception):
    """The table cannot be published now, because another session is altering or maintaining it."""


class Publication:
    def __init__(self, session: Session, source: Connector) -> None:
        self._session, self._source = session, source
        self.is_own = source.options.publication is None
        self.name = source.options.publication or slot_of(source)
        self._options = "publish_via_partition_root = true"
        if session.version >= 18:  # without it, the updates of a table with REPLICA IDENTITY FULL would fail
            self._options += ", publish_generated_columns = stored"

    def describe(self) -> dict[str, Any] | None:
        return next(iter(self._session.rows(_DESCRIPTION.format(literal(self.name)))), None)

    def oid(self) -> int | None:
        return (self.describe() or {}).get("oid")

    def problems(self, found: Collection[Table]) -> dict[int, str]:
        """Why the changes of a table would not all arrive, by its oid."""
        if self.is_own:
            unowned = [table for table in found if not table.is_owned and table.entry is None]
            return {table.oid: f"only the owner of {table.name} can publish it{_ANOTHER}" for table in unowned}
        publication, parents = self.describe(), self._published_parents(found)
        problems = {table.oid: self._foreign_problem(publication, table, table.oid in parents) for table in found}
        if publication and publication["has_all"]:
            problems |= self._failing([it for it in found if it.entry or it.oid in publication["members"]])
        return {oid: f"the publication {self.name} {problem}" for oid, problem in problems.items() if problem}

    def _failing(self, published: Collection[Table]) -> dict[int, str]:
        """The tables that the application cannot update, with the remedy."""
        leaves = f"ARRAY{[part['oid'] for table in published for part in table.leaves]}::oid[]"
        select = f"SELECT oid::int8 FROM pg_class AS c WHERE oid = ANY ({leaves}) AND {_LACKS_IDENTITY}"
        lacking, problems = {row["oid"] for row in self._session.rows(select)}, {}
        for table in published:
            if parts := [part["sql"] for part in table.leaves if part["oid"] in lacking]:
                sql = " ".join(f"ALTER TABLE {part} REPLICA IDENTITY FULL;" for part in parts)
                if table.has_virtual:
                    sql = f"ALTER PUBLICATION {_name(self.name)} DROP TABLE {_listed(table)};"
                problems[table.oid] = (
                    f"has {table.name} without a replica identity, so its updates and deletes fail now. "
                    f"This ends that: {sql}"
                )
        return problems

    def _foreign_problem(self, publication: dict[str, Any] | None, table: Table, has_parent: bool) -> str | None:
        """No remedy changes what the publication has, as that could break its other readers or the application."""
        if publication is None:
            return f"does not exist{_ANOTHER}"
        if not publication["has_all"]:
            return f"lacks inserts, updates, deletes or truncates{_ANOTHER}"
        if table.kind == "p" and not publication["is_via_root"]:
            return f"lacks publish_via_partition_root, which the partitioned table {table.name} needs{_ANOTHER}"
        if publication["lacks_generated"] and table.entry is None and any(it["generated"] for it in table.attributes):
            return f"lacks publish_generated_columns, so updates of {table.name} could fail if it joined{_ANOTHER}"
        if has_parent and publication["is_via_root"]:
            return f"sends the changes of {table.name} as those of its partitioned table{_ANOTHER}"
        if table.entry is None and table.oid in publication["members"]:
            return f"has a row filter or a column list for {table.name}{_ANOTHER}"
        if table.entry is None and (table.is_publishable or table.is_repairable):
            return f"lacks {table.name}: ALTER PUBLICATION {_name(self.name)} ADD TABLE {_listed(table)};"
        return None

    def _published_parents(self, found: Collection[Table]) -> set[int]:
        """The partitions among these tables that belong to a published table."""
        rows = self._session.rows(
            f"""SELECT part.oid::int8 FROM pg_class AS part, pg_partition_ancestors(part.oid) AS a, pg_class AS c
            WHERE part.oid = ANY (ARRAY{[it.oid for it in found]}::oid[]) AND c.oid = a.relid AND c.oid <> part.oid
              AND {tables.entry_sql(self.name, self._session.version, filtered=True)} NOTNULL"""
        )
        return {row["oid"] for row in rows}

    def advice(self, problems: Sequence[str], found: Collection[Table]) -> list[str] | None:
        """The problems with the SQL for a new publication of these tables, or None if no problem asks for one."""
        if not any(problem.endswith(_ANOTHER) for problem in problems):
            return None
        name = re.sub(r"[^a-z0-9_]", "_", f"ottla_{self._source.name.lower()}")[:60]
        name = self.name if not self.is_own and self.describe() is None else name + ("_2" if name == self.name else "")
        listed = ", ".join(map(_listed, found))
        create = " ".join(filter(None, [_name(name), listed and f"FOR TABLE {listed}", f"WITH ({self._options})"]))
        advice = f"set the option publication to {_name(name)}, after a DBA has run: CREATE PUBLICATION {create};"
        return [*(problem.removesuffix(_ANOTHER) for problem in problems), advice]

    def create(self) -> None:
        """Creates its own one, without tables, if that is missing."""
        if self.is_own and self.describe() is None:
            self._run_ddl(f"CREATE PUBLICATION {self.name} WITH ({_OPERATIONS}, {self._options})")

    def restore_options(self) -> bool:
        """Returns whether somebody had changed those of its own one."""
        if not self.is_own or (found := self.describe()) is None or (found["has_all"] and found["is_via_root"]):
            return False
        self.remove_unsafe()
        self._run_ddl(f"ALTER PUBLICATION {self.name} SET ({_OPERATIONS}, {self._options})")
        return True

    def add(self, table: Table) -> None:
        """Publishes a table unless that would make its updates fail. Raises Busy, and then changes nothing.

        The locks keep its identity from changing between the check and the commit. All is one request, so a process
        that is stopped cannot keep them.
        """
        assert self.is_own
        name, alter = f"{quote(table.given.schema)}.{quote(table.given.name)}", f"ALTER PUBLICATION {self.name}"
        unsafe = _UNSAFE.format(name=literal(self.name), condition=f"prrelid = {literal(name)}::regclass")
        check = f"BEGIN IF EXISTS ({unsafe}) THEN RAISE lock_not_available; END IF; END"
        statements = [f"LOCK TABLE {table.only} IN ACCESS SHARE MODE"]
        if table.oid in (self.describe() or {}).get("members", ()):  # somebody has given it a filter
            statements.append(f"{alter} DROP TABLE {table.only}")
        statements += [f"{alter} ADD TABLE {table.only}", "SET LOCAL search_path = ''", f"DO {literal(check)}"]
        self._alter("; ".join(statements))

    def keep_only(self, oids: Collection[int]) -> None:
        if self.is_own:
            self._remove({*(self.describe() or {}).get("members", ())}.difference(oids))

    def remove_unsafe(self) -> bool:
        """Lets the application update the tables that have lost their identity. Returns whether there were any."""
        if not self.is_own:
            return False
        found = self._session.rows(_UNSAFE.format(name=literal(self.name), condition="true"))
        self._remove({row["root"] for row in found})
        return bool(found)

    def _remove(self, oids: set[int]) -> None:
        """A table that is locked stays until the next call."""
        if oids:
            names = f"SELECT oid::regclass::text AS name FROM pg_class WHERE oid = ANY (ARRAY{[*oids]}::oid[])"
            for row in self._session.rows(names):
                with contextlib.suppress(Busy):
                    self._alter(f"ALTER PUBLICATION {self.name} DROP TABLE ONLY {row['name']}")

    def drop_own(self) -> None:
        """It may have one from the time before it got the option publication."""
        if (own := slot_of(self._source)) != self._source.options.publication:
            self._run_ddl(f"DROP PUBLICATION IF EXISTS {own}")

    def _alter(self, sql: str) -> None:
        try:
            self._run_ddl(f"SET LOCAL lock_timeout = {LOCK_MS}; {sql}")
        except psycopg.errors.LockNotAvailable:
            raise Busy from None

    def _run_ddl(self, sql: str) -> None:
        """The database's event triggers may rely on the usual search path."""
        self._session.execute(
            f"SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET LOCAL search_path TO DEFAULT; {sql}"
        )


def _name(name: str) -> str:
    return name if re.fullmatch("[a-z][a-z0-9]*_[a-z0-9_]+", name) else quote(name)  # few keywords have a _


def _listed(table: Table) -> str:
    """Without ONLY, PostgreSQL would also publish the tables that inherit from it, which may have no identity."""
    return f"ONLY {table.sql}" if table.heirs else table.sql
