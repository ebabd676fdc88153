"""What the database's catalog says about a source's tables, and whether they can be copied.

No query here takes a lock on a table. It would queue behind an ALTER TABLE that waits for the source's own copy.
"""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from ottla.connectors.postgres import enums, types
from ottla.connectors.postgres.enums import Layout
from ottla.connectors.postgres.exclusions import Exclusions
from ottla.connectors.postgres.session import Session, is_later
from ottla.sql.database import literal, quote
from ottla.sql.model import INTERNAL_COLUMNS, Column, SourceTable

NEW = "new"  # the fact about a column or a partition that only the stream has shown so far
STREAM_COLUMNS = Column("_op", "VARCHAR"), Column("_diff", "INTEGER"), Column("_generation", "BIGINT")
"""The topic of a table without a key also has these."""

_TYPE = """
SELECT CASE WHEN typnamespace = 'pg_catalog'::regnamespace THEN typname ELSE '' END AS name, typtype AS kind,
  format_type(oid, -1) AS sql, typbasetype::int8 AS base, typtypmod AS modifier,
  (SELECT e.oid::int8 FROM pg_type AS e WHERE e.oid = t.typelem AND e.typarray = t.oid AND e.typdelim = ',') AS element,
  (SELECT rngsubtype::int8 FROM pg_range WHERE rngtypid = t.oid) AS bound,
  (SELECT rngtypid::int8 FROM pg_range WHERE rngmultitypid = t.oid) AS range,
  (SELECT json_object_agg(attnum, atttypid::int8 ORDER BY attnum) FROM pg_attribute
   WHERE attrelid = typrelid AND attnum > 0 AND NOT attisdropped) AS fields,
  ARRAY(SELECT json_build_array(c.oid::int8, nspname, relname) FROM pg_class AS c
    JOIN pg_namespace AS n ON n.oid = relnamespace WHERE relkind <> 'c'
    AND c.oid = ANY (typrelid || ARRAY(SELECT relid::oid FROM pg_partition_ancestors(typrelid)))) AS tables
FROM pg_type AS t WHERE oid = {}"""

_TABLES = """
SELECT place, c.oid::int8, c.relkind AS kind, c.reltuples::int8 AS estimate,
  regexp_replace(c.oid::regclass::text, '^public[.]', '') AS sql,
  CASE WHEN NOT has_schema_privilege(n.oid, 'USAGE') THEN quote_ident(nspname) END AS closed_schema,
  pg_has_role(c.relowner, 'USAGE') AS is_owned, has_table_privilege(c.oid, 'SELECT') AS is_readable,
  row_security_active(c.oid) AS has_policy, parts, attributes,
  ARRAY(WITH RECURSIVE heir (oid) AS (
      SELECT inhrelid FROM pg_inherits WHERE inhparent = c.oid AND c.relkind <> 'p'
      UNION SELECT inhrelid FROM heir JOIN pg_inherits ON inhparent = heir.oid)
    SELECT json_build_array(nspname, relname) FROM heir JOIN pg_class AS h USING (oid)
    JOIN pg_namespace ON pg_namespace.oid = h.relnamespace WHERE h.relpersistence <> 't') AS heirs,
  CASE WHEN NOT EXISTS (SELECT FROM pg_attribute AS a WHERE attrelid = c.oid AND a.xmin = c.xmin)
    THEN c.xmin::text::int8 END AS writer,
  NOT k.indimmediate AS is_deferrable, (k.indkey::int2[])[:k.indnkeyatts - 1] AS key,
  (SELECT oid::int8 FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p') AS key_oid,
  (SELECT count(*) FROM pg_attribute WHERE attrelid = c.oid AND attisdropped) AS dropped_count,
  ARRAY(SELECT DISTINCT opcnamespace::regnamespace::text FROM pg_opclass WHERE oid = ANY (k.indclass)) AS schemas,
  {entry} AS entry
FROM (VALUES {names}) AS given (place, schema, name)
JOIN pg_namespace AS n ON n.nspname = given.schema
JOIN pg_class AS c ON c.relnamespace = n.oid AND c.relname = given.name
LEFT JOIN pg_index AS k ON k.indrelid = c.oid AND k.indisprimary,
LATERAL (
  WITH RECURSIVE tree (oid, kind, link, is_native) AS (
    SELECT c.oid, c.relkind, '', true
    UNION ALL SELECT p.oid, p.relkind, link || ' ' || i.xmin,
      is_native AND p.relfilenode IN (0, p.oid) AND EXISTS (
        SELECT FROM pg_attribute AS s JOIN pg_attribute AS a USING (attrelid)
        WHERE attrelid = p.oid AND s.attnum = -1 AND NOT a.attislocal AND a.xmin = s.xmin AND a.xmin = i.xmin
          AND a.cmin::text::int8 < least(i.cmin::text::int8, s.cmin::text::int8 + 2))
    FROM tree JOIN pg_inherits AS i ON i.inhparent = tree.oid AND kind = 'p' JOIN pg_class AS p ON p.oid = i.inhrelid)
  SELECT json_agg(part ORDER BY part.oid) AS parts, array_agg(part.oid::oid) AS oids FROM (
    SELECT p.oid::int8, regexp_replace(p.oid::regclass::text, '^public[.]', '') AS sql,
      kind <> 'p' AS is_leaf, p.relfilenode || link AS file, is_native,
      p.relpersistence = 'p' AS is_logged, p.reltoastrelid::int8 AS toast, p.relreplident = 'f' AS is_full,
      p.relreplident IN ('d', 'f') OR EXISTS (
        SELECT FROM pg_index WHERE indrelid = p.oid AND indisprimary AND indisreplident) AS has_identity
    FROM tree JOIN pg_class AS p USING (oid)) AS part) AS tree,
LATERAL (
  SELECT coalesce(json_agg(attribute ORDER BY number), '[]') AS attributes FROM (
    SELECT attname AS name, attnum AS number, atttypid::int8 AS type, atttypmod AS modifier, attgenerated AS generated,
      attgenerated = '' OR (attgenerated = 's' AND {sends_generated}) AS is_sent,
      attstorage <> 'p' AS is_toastable,
      EXISTS (SELECT FROM pg_attribute WHERE attrelid = ANY (oids) AND attname = a.attname AND atthasmissing)
        AS is_filled
    FROM pg_attribute AS a WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped) AS attribute) AS own"""

_CHANGES = {  # by the first word of a fact
    "table": "it was created again",
    "key": "its primary key was created again",
    "column": "its column {} has changed",
    "dropped": "a column was dropped",
    **dict.fromkeys(enums.FACTS, "a label of an enum was renamed"),
    "fields": "the attributes of a composite type have changed",
    "file": "it was rewritten, or a partition was truncated or detached",
    "seen": "a partition was detached and attached again",
    "publication": "the publication was changed",
    "hidden": "it had changes under a name that is excluded or not permitted",
    "cluster": "its topic was mirrored or restored, and may lack the last rows",
}


class Type(NamedTuple):
    natural: str  # DuckDB's
    sql: str  # PostgreSQL's name of it, or of the base of a domain
    layout: Layout | None = None
    is_numeric: bool = False  # it is a numeric or lists them, but is read as text because of its precision


@dataclasses.dataclass(frozen=True)
class Table:
    """A row of _TABLES. A part is the table itself or a partition.

    A native part was created as a partition and is unchanged, so the stream has had all its rows. Its columns were
    inherited by the command that created it, whereas ATTACH changes them together with pg_inherits.
    """

    given: SourceTable
    oid: int
    kind: str
    sql: str  # its name, quoted as needed
    estimate: int  # of its rows
    closed_schema: str | None  # the name of its schema, if the user may not use that
    is_owned: bool
    is_readable: bool  # rights on its columns would not do, as a copy locks it and reads system columns
    has_policy: bool
    heirs: list[list[str]]  # the schema and the name of each table that inherits from it
    writer: int | None  # the transaction that last changed its row in pg_class, unless that also changed a column
    is_deferrable: bool | None
    key: list[int] | None  # the numbers of the attributes
    key_oid: int | None  # of the constraint. While that was missing, two rows may have had the same key
    dropped_count: int  # of its columns. One may be added, dropped and added again between two checks
    schemas: list[str]  # with the operators that order its key
    entry: str | None  # identifies its entry in the publication
    parts: list[dict[str, Any]]
    attributes: list[dict[str, Any]]
    labels: enums.Labels  # of its enums, and perhaps of others

    @property
    def name(self) -> str:
        return name_of(self.given)

    @property
    def only(self) -> str:
        """Its name for a FROM or a publication. Tables that inherit from it are not a part of it."""
        name = f"{quote(self.given.schema)}.{quote(self.given.name)}"
        return name if self.kind == "p" else f"ONLY {name}"

    @property
    def leaves(self) -> list[dict[str, Any]]:
        return [part for part in self.parts if part["is_leaf"]]

    @property
    def is_full(self) -> bool:
        """Whether each change has the whole old row."""
        return all(part["is_full"] for part in self.leaves)

    @property
    def has_virtual(self) -> bool:
        return any(it["generated"] == "v" for it in self.attributes)

    @property
    def is_publishable(self) -> bool:
        """Whether it can be published without making the application's updates fail."""
        has_key = self.key is not None and not self.is_deferrable
        return (self.kind == "r" or (self.kind == "p" and has_key)) and all(
            part["is_logged"] and (not self.has_virtual if part["is_full"] else has_key and part["has_identity"])
            for part in self.parts
        )

    @property
    def is_repairable(self) -> bool:
        """Whether it is sure to be publishable after the SQL that `problems` gives."""
        is_table = self.kind == "r" or (self.kind == "p" and self.key is not None)
        return is_table and not self.is_deferrable and not self.has_virtual

    @property
    def copied(self) -> list[dict[str, Any]]:
        return [it for it in self.attributes if it["is_sent"] and not it["is_excluded"]]

    @property
    def key_attributes(self) -> list[dict[str, Any]]:
        return [it for number in self.key or () for it in self.attributes if it["number"] == number]

    @property
    def layouts(self) -> list[Layout]:
        """Those of the copied columns, and of all types inside them."""
        return [layout for it in self.copied if it["found"].layout for layout in it["found"].layout.walk()]

    def attachments(self, oid: int) -> list[int]:
        """The transactions that have made a partition a part of it, unless that is native."""
        files = (part["file"] for part in self.leaves if part["oid"] == oid and not part["is_native"])
        return [int(xid) for file in files for xid in file.split()[1:]]

    def column_name(self, attribute: str) -> str:
        return self.given.rename.get(attribute, attribute)

    @property
    def facts(self) -> dict[str, str]:
        """If one of these changes, rows may have changed although the stream has nothing. An empty one may vanish."""
        return {
            "table": str(self.oid),
            "key": str(self.key_oid),
            **{f"column {it['name']}": "" for it in self.attributes},
            **{
                f"column {it['name']}": f"{it['number']} {types.kind_of(it['found'].natural)} "
                + self.given.rename.get(it["name"], "")
                for it in self.copied
            },
            "dropped": str(self.dropped_count),
            **{f"enum {it.oid}": enums.fact(self.labels[it.oid]) for it in self.layouts if it.kind == "enum"},
            **{f"fields {it.oid}": it.fields for it in self.layouts if it.kind == "composite"},
            **{f"file {part['oid']}": part["file"] for part in self.leaves},
            "publication": self.entry or "none",
        }

    def silent_change(self, old: dict[str, str]) -> str | None:
        """Why the table must be copied again since it had these facts, or None. A new partition is no such reason."""
        now = self.facts
        for fact, value in old.items():
            kind, _, name = fact.partition(" ")
            if kind in enums.FACTS:
                is_kept = enums.is_kept(kind, name, value, self.labels)
            elif kind == "seen":
                is_kept = not any(is_later(xid, int(value)) for xid in self.attachments(int(name)))
            elif value != NEW:
                is_kept = now.get(fact, "") == value
            else:  # a table's first file has the number of its oid
                is_kept = fact in now and (kind != "file" or now[fact].split()[0] == name)
            if not is_kept:
                return _CHANGES[kind].format(name)
        for it in self.copied:
            if it["is_filled"] and old.get(f"column {it['name']}", NEW) == NEW:
                return f"its new column {it['name']} has a default"
        return None


def name_of(table: SourceTable) -> str:
    return table.name if table.schema == "public" else f"{table.schema}.{table.name}"


def entry_sql(publication: str, version: int, *, filtered: bool = False) -> str:
    """The SQL for a text that changes if table `c` leaves the publication for a while. It is NULL if it is not there.

    Unless `filtered`, an entry with a row filter or a column list does not count.
    """
    is_whole = "true" if filtered else "coalesce(to_json(r) ->> 'prqual', to_json(r) ->> 'prattrs') IS NULL"
    ways = [
        f"(SELECT r.oid::text FROM pg_publication_rel AS r WHERE prpubid = p.oid AND prrelid = c.oid AND {is_whole})",
        "CASE WHEN puballtables THEN 'all' END",
    ]
    if version >= 15:
        ways.append(
            "(SELECT oid::text FROM pg_publication_namespace WHERE pnpubid = p.oid AND pnnspid = c.relnamespace)"
        )
    found = f"FROM pg_publication AS p WHERE pubname = {literal(publication)}"
    return f"(SELECT p.xmin || ' ' || coalesce({', '.join(ways)}) {found})"


class Inspector:
    """Describes tables and types through one session.

    is_hidden   whether exclude_tables or the connection leaves out the table with this oid, schema and name
    """

    def __init__(
        self, session: Session, publication: str, exclusions: Exclusions, is_hidden: Callable[[int, str, str], bool]
    ) -> None:
        self.is_hidden = is_hidden
        self._session, self._publication, self.exclusions = session, publication, exclusions
        self._types: dict[int, dict[str, Any] | None] = {}

    def type(self, oid: int, modifier: int) -> Type | None:
        """None if the type was dropped."""
        if oid not in self._types:
            self._types[oid] = next(iter(self._session.rows(_TYPE.format(oid))), None)
        if (found := self._types[oid]) is None:
            return None
        if found["kind"] == "d":
            return self.type(found["base"], found["modifier"])
        element = found["element"] and self.type(found["element"], modifier)
        if element and not element.natural.endswith("[]"):
            return Type(f"{element.natural}[]", found["sql"], self._layout(oid, found), element.is_numeric)
        natural = types.duckdb_type(found["name"], modifier)
        return Type(natural, found["sql"], self._layout(oid, found), (found["name"], natural) == ("numeric", "VARCHAR"))

    def secret_types(self, oids: Iterable[int]) -> set[int]:
        """Those that are or contain the row type of a table that is hidden or has excluded columns."""
        inside = [
            (oid, table)
            for oid in set(oids)
            if (type := self.type(oid, -1)) and type.layout
            for part in type.layout.walk()
            for table in (self._types[part.oid] or {}).get("tables", ())
        ]
        if inside:
            self.exclusions.refresh(table[0] for _, table in inside)
        return {oid for oid, table in inside if self.exclusions.columns(table[0]) or self.is_hidden(*table)}

    def _layout(self, oid: int, found: dict[str, Any]) -> Layout | None:
        def layout_of(inner: int) -> Layout | None:
            type = self.type(inner, -1)
            return type.layout if type else None

        if found["kind"] == "e":
            return Layout("enum", oid)
        if found["kind"] == "c":
            fields = found["fields"] or {}
            return Layout("composite", oid, tuple(map(layout_of, fields.values())), " ".join(fields))
        for kind, inner in (("array", found["element"]), ("range", found["bound"]), ("multirange", found["range"])):
            if inner and (part := layout_of(inner)):
                return Layout(kind, oid, (part,))
        return None

    def _sends_generated(self) -> str:
        """The SQL for whether the stream has stored generated columns. A publication that is yet to be made will."""
        if self._session.version < 18:
            return "false"
        name = literal(self._publication)
        return f"NOT EXISTS (SELECT FROM pg_publication WHERE pubname = {name} AND pubgencols <> 's')"

    def tables(self, given: Sequence[SourceTable]) -> dict[str, Table]:
        """Those that exist, by topic."""
        names = ", ".join(f"({at}, {literal(it.schema)}, {literal(it.name)})" for at, it in enumerate(given))
        tables = {}
        labels: dict[int, Sequence[enums.Label]] = {}
        self._types = {oid: it for oid, it in self._types.items() if it and it["kind"] != "c"}  # the others are fixed
        entry = entry_sql(self._publication, self._session.version)
        rows = self._session.rows(_TABLES.format(names=names, entry=entry, sends_generated=self._sends_generated()))
        self.exclusions.refresh(row["oid"] for row in rows)  # afterwards, so that it knows all those columns
        secret = self.secret_types(it["type"] for row in rows for it in row["attributes"])
        for row in rows:
            excluded, named = self.exclusions.columns(row["oid"]), given[row["place"]].exclude
            for it in row["attributes"]:
                it["is_excluded"] = it["number"] in excluded or it["name"] in named or it["type"] in secret
                it["found"] = self.type(it["type"], it["modifier"]) or Type("VARCHAR", "text")
            table = Table(given[row.pop("place")], labels=labels, **row)
            tables[table.given.topic] = table
        used = {it.oid for table in tables.values() for it in table.layouts if it.kind == "enum"}
        labels.update(enums.read(self._session, used))
        return tables


def problems(table: Table, others: Sequence[Table], user: str, version: int) -> Iterator[str]:
    """Why the table cannot be published or copied, with the SQL that would help."""
    name, alter = table.name, f"ALTER TABLE {table.sql}"
    if table.kind not in "rp":
        yield f"{name} is not a table, so it has no changes to follow"
        return
    if table.key is None and table.kind == "p":  # a new partition does not inherit REPLICA IDENTITY FULL
        yield (
            f"{name} is partitioned and has no primary key, so updates of a new partition would fail if it were "
            f"published. Copy its partitions one by one, or run: {alter} ADD PRIMARY KEY (...);"
        )
        return
    if table.key is None and not table.is_full:  # once it is published, the application's updates would fail
        yield f"{name} has no primary key. Add one, or have it copied as a stream of changes: {full_identity(table)}"
    if table.is_deferrable:
        yield f"the primary key of {name} is deferrable, so two rows may have the same key; make it NOT DEFERRABLE"
    for it in table.key_attributes:
        if it not in table.copied:
            yield f"the key column {it['name']} of {name} is {'excluded' if it['is_sent'] else 'generated'}"
    for part in table.parts:
        if not part["is_logged"]:
            yield f"the changes of {part['sql']} are not in the WAL: ALTER TABLE {part['sql']} SET LOGGED;"
        if not part["has_identity"] and table.key is not None:
            yield f"the changes of {part['sql']} lack its primary key: ALTER TABLE {part['sql']} REPLICA IDENTITY FULL;"
        if version >= 18 and part["is_full"] and table.has_virtual:
            yield f"a virtual column would make updates fail: ALTER TABLE {part['sql']} REPLICA IDENTITY DEFAULT;"
    for other in others:
        if other is not table and any(part["oid"] == table.oid for part in other.parts):
            yield f"{name} is a part of {other.name}; copy only one of them"
    if not table.copied:
        yield f"{name} has no column to copy"
    if table.closed_schema:
        yield f"{user} may not use schema {table.closed_schema}: GRANT USAGE ON SCHEMA {table.closed_schema} TO {user};"
    if not table.is_readable:
        yield f"{user} may not read {name}: GRANT SELECT ON {table.sql} TO {user};"
    if table.has_policy:
        yield f"row-level security would hide rows of {name}: ALTER ROLE {user} BYPASSRLS;"
    yield from unknown_columns(table, "exclude", table.given.exclude)  # a renamed secret must not be copied


def unknown_columns(table: Table, option: str, names: Sequence[str]) -> Iterator[str]:
    known = [it["name"] for it in table.attributes]
    for name in names:
        if name not in known and name not in table.given.optional:
            yield f"the option {option} names the column {name}, but {table.name} has {', '.join(known)}"


def column_problems(table: Table, names: Sequence[str], value_format: str) -> Iterator[str]:
    """Why a topic could not have these columns, which are named as in the database."""
    taken = {*INTERNAL_COLUMNS, *(column.name for column in STREAM_COLUMNS if table.key is None)}
    for name in names:
        column = table.column_name(name)
        is_valid = value_format != "avro" or re.fullmatch("[A-Za-z_][A-Za-z0-9_]*", column)
        if not is_valid or column.lower() in taken:
            why = "is reserved, or differs from another only in case" if is_valid else "is not valid in Avro"
            yield f"the name of column {column} of {table.name} {why}; change it with the option rename"
        taken.add(column.lower())
    for name, type in table.given.types:
        if not types.is_readable(type):
            yield f"the option types cannot make {table.name}.{name} a {type}; use VARCHAR, and cast it in a query"


def full_identity(table: Table) -> str:
    """The SQL after which an update has all its values, or nothing if it has them already."""
    lacking = (part for part in table.leaves if not part["is_full"])
    return " ".join(f"ALTER TABLE {part['sql']} REPLICA IDENTITY FULL;" for part in lacking)
