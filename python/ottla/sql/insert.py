"""INSERT INTO. Values are cast to the types of their columns, and rejected if the cast would change them."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence
from typing import Any

from ottla.errors import SqlError
from ottla.sql import database
from ottla.sql.database import literal, quote
from ottla.sql.dialects import ksql_select, tokens
from ottla.sql.dialects.options import suggest
from ottla.sql.model import KEY_BYTES, Column, Relation, Select
from ottla.sql.serialization import formats

_PSEUDOCOLUMNS = {"rowtime": "TIMESTAMP_MS", "rowkey": "VARCHAR"}  # those that can be given
_NESTED = ("list", "array", "struct", "tuple", "map", "union")


def targets(relation: Relation, names: Sequence[str], text: str, *, continuous: bool = False) -> list[Column]:
    """The columns that an INSERT names, or all."""
    known = {} if continuous else {name: Column(name, type) for name, type in _PSEUDOCOLUMNS.items()}
    if relation.key:
        known.pop("rowkey", None)
    columns = [column for column in relation.columns if column.name not in (name for name, *_ in relation.headers)]
    if continuous and relation.dialect == "ksqldb":  # as the key is in a SELECT of that dialect
        columns.sort(key=lambda column: (*relation.key, column.name).index(column.name))
    known.update({column.name.lower(): column for column in columns})
    for name in names:
        if name.lower() not in known:
            reason = f"{relation.name} has no column {name}{suggest(name.lower(), known)}"
            raise SqlError(reason, text, max(0, text.find(name, text.find("("))))
    return [known[name.lower()] for name in names] or columns


def _is_exact(value: str, given: Any, wanted: Any, depth: int = 0) -> str:
    """A condition: the cast from one of DuckDB's types to another keeps the value. A float may be the nearest one."""
    cast, item = f"TRY_CAST({value} AS {wanted})", f"_{depth}"
    if str(given) == str(wanted):
        return "true"
    if {given.id, wanted.id} <= {"list", "array"} or given.id == wanted.id == "map":
        lists = [f"map_keys({value})", f"map_values({value})"] if given.id == "map" else [value]
        exact = " AND ".join(
            f"NOT list_contains(list_transform({items}, lambda {item}: {_is_exact(item, a, b, depth + 1)}), false)"
            for items, (_, a), (_, b) in zip(lists, given.children, wanted.children)
        )
    elif given.id == wanted.id == "struct":
        fields = {name.lower(): type for name, type in wanted.children}
        exact = " AND ".join(
            _is_exact(f"{value}[{literal(name)}]", type, fields[name.lower()], depth)
            if name.lower() in fields
            else "false"
            for name, type in given.children
        )
    elif given.id == "varchar" and wanted.id.startswith(("timestamp", "date", "time")):
        exact = "true" if wanted.id.endswith("_ns") else rf"NOT regexp_matches({value}, '\.\d{{6}}0*[1-9]')"
        if wanted.id.startswith(("timestamp", "date")):  # a cast drops the time zone of a text, and a DATE its time
            exact += f" AND TRY_CAST({value} AS TIMESTAMPTZ) = {cast}::TIMESTAMP::TIMESTAMPTZ"
    elif given.id == "varchar" and wanted.id in ("float", "double"):  # these have no other literal
        exact = f"regexp_full_match({value}, '(?i)[-+]?(nan|inf|infinity)')"
    elif given.id == "varchar":
        exact = str(not wanted.id.endswith(("int", "integer", "decimal", "float", "double", *_NESTED)))
    elif given.id in ("decimal", "double") and wanted.id in ("float", "double"):
        exact = "true"
    else:
        exact = f"TRY_CAST({cast} AS {given}) IS NOT DISTINCT FROM {value}"
    return f"({value} IS NULL OR coalesce({cast} IS NOT NULL AND {exact}, false))"


def _converted(db: database.Connection, types: Sequence[str], columns: Sequence[Column], text: str) -> dict[str, str]:
    """For each column an expression over `_c0`, `_c1` and so on, which raises for a value that does not fit."""
    if len(types) != len(columns):
        names = ", ".join(column.name for column in columns)
        raise SqlError(f"each row needs {len(columns)} values, for {names}, but one has {len(types)}", text)
    converted = {}
    for at, (given, (name, wanted)) in enumerate(zip(types, columns)):
        if name == "rowtime" and given in ("INTEGER", "BIGINT") and wanted.startswith("TIMESTAMP"):
            converted[name] = f"epoch_ms(_c{at}::BIGINT)"
            continue
        exact = "true" if given == '"NULL"' else _is_exact(f"_c{at}", db.sqltype(given), db.sqltype(wanted))
        reason = f"{literal(f'column {name} is {wanted}, and cannot hold the {given} ')} || _c{at}::VARCHAR"
        cast = f"_c{at}" if given == wanted else f"TRY_CAST(_c{at} AS {wanted})"  # an event time stays one
        converted[name] = cast if exact == "true" else f"CASE WHEN {exact} THEN {cast} ELSE error({reason}) END"
    return converted


def _aliases(count: int) -> str:
    return ", ".join(f"_c{at}" for at in range(count))


def _row(relation: Relation, converted: dict[str, str]) -> str:
    return ", ".join(f"{converted.get(name, f'NULL::{type}')} AS {quote(name)}" for name, type in relation.columns)


def continuous(
    db: database.Connection, relation: Relation, columns: Sequence[Column], select: Select, types: Sequence[str]
) -> Select:
    """The SELECT with the columns and the key of the stream that it writes into."""
    if (
        select.dialect != "ksqldb"
        and select.partition_by
        and [column.strip('"').lower() for column in select.partition_by] != [*map(str.lower, relation.key)]
    ):
        raise SqlError(f"the records of {relation.name} get the key that it declares; remove PARTITION BY")
    row = _row(relation, _converted(db, types, columns, select.statement))
    sql = f"SELECT {row} FROM ({select.sql}\n) AS _given({_aliases(len(types))})"
    return dataclasses.replace(select, sql=sql, statement="", origins=(), partition_by=tuple(map(quote, relation.key)))


def values(db: database.Connection, select: Select) -> list[str]:
    """The rows of VALUES, as SELECTs whose first column is the number of the row.

    DuckDB gives a column of VALUES one type, which may change its values. So rows of different types stay apart.
    """
    reader = tokens.Reader.of(select.sql)
    reader.pop()
    groups: dict[tuple[str, ...], list[str]] = {}
    for number, item in enumerate(reader.items()):
        try:
            cells = item.group().rest
            item.end_item()
        except SqlError as error:
            raise SqlError(error.reason, *select.place(error.position)) from None
        row = tokens.render(cells) if cells else ""
        row = f"{number}, {ksql_select.constants(row) if select.dialect == 'ksqldb' else row}\n"
        groups.setdefault(tuple(map(str, db.sql(f"SELECT {row}").types)), []).append(f"({row})")
    return [f"VALUES {', '.join(rows)}" for rows in groups.values()]


def records(
    db: database.Connection, relation: Relation, columns: Sequence[Column], selects: list[str], text: str
) -> Any:
    """Checks and encodes all rows, so that none is sent if one is invalid. The first column of a SELECT orders them."""
    own = {name for name, _ in relation.columns}
    for at, select in enumerate(selects):
        db.execute(f"CREATE OR REPLACE TEMP TABLE _given AS {select}")
        types = [str(type) for type in db.table("_given").types[1:]]
        converted = _converted(db, types, columns, text)
        verb = "INSERT INTO _rows" if at else "CREATE TEMP TABLE _rows AS"
        pseudo = {name: "NULL" if name in own else converted.get(name, "NULL") for name in _PSEUDOCOLUMNS}
        db.execute(
            f"{verb} SELECT _offset, {_row(relation, converted)}, "
            f"{pseudo['rowtime']}::TIMESTAMP AS _timestamp, {pseudo['rowkey']}::VARCHAR AS {KEY_BYTES} "
            f"FROM _given AS _(_offset, {_aliases(len(types))})"
        )
    parts = list(map(quote, relation.key))
    if relation.kind == "table":
        lacks_key = " AND ".join(f"{part} IS NULL" for part in parts or [KEY_BYTES])
        if db.execute(f"FROM _rows WHERE {lacks_key} LIMIT 1").fetchall():
            raise SqlError(f"a row of table {relation.name} needs its key: {', '.join(relation.key) or 'rowkey'}")
    key = f"struct_pack({', '.join(parts)})" if parts else f"encode({KEY_BYTES})"
    rows = f"(SELECT *, {key} AS _key, false AS _deleted, NULL AS _partition FROM _rows ORDER BY _offset)"
    db.execute(f"CREATE TEMP TABLE _records AS {formats.encode(relation, rows, keyed=bool(parts))}")
    return db.table("_records")
