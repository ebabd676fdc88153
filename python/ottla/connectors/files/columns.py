"""The types that Parquet files and lake tables store, and the rows that they cannot take."""

# mypy: disable-error-code="import-not-found,import-untyped"

from __future__ import annotations

import datetime
from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import islice
from typing import Any

import duckdb
import pyarrow

from ottla.connectors.target import Refused, between
from ottla.sql import database
from ottla.sql.database import quote
from ottla.sql.model import Column
from ottla.sql.rows import ResultTable
from ottla.sql.runtime.pipeline import Paused
from ottla.sql.serialization.json_values import shape
from ottla.sql.serialization.widening import common, follows_exactly, widens

# One attempt refuses at most this many rows. The sink then tries again without them.
_REFUSED_MAX = 1000
_BAD_VALUE = (duckdb.ConversionException, duckdb.InvalidInputException, duckdb.OutOfRangeException)
# These are the days of the years 1 to 9999, counted from 1970.
_DAYS = range(-719_162, (datetime.date.max - datetime.date(1970, 1, 1)).days + 1)


def _same(types: str) -> dict[str, str]:
    return {type: type for type in types.split(", ")}


_COMMON = {
    **_same("BOOLEAN, TINYINT, SMALLINT, INTEGER, BIGINT, FLOAT, DOUBLE, BLOB, DATE, TIMESTAMP WITH TIME ZONE"),
    **dict.fromkeys(("TIMESTAMP", "TIMESTAMP_S", "TIMESTAMP_MS"), "TIMESTAMP"),
    **dict.fromkeys(("HUGEINT", "UHUGEINT"), "DECIMAL(38,0)"),
}
PARQUET = _COMMON | _same("UTINYINT, USMALLINT, UINTEGER, UBIGINT, TIME, TIMESTAMP_NS, UUID, JSON")
DELTA = _COMMON | {"UTINYINT": "SMALLINT", "USMALLINT": "INTEGER", "UINTEGER": "BIGINT", "UBIGINT": "DECIMAL(20,0)"}
ICEBERG = DELTA | dict.fromkeys(("TINYINT", "SMALLINT", "UTINYINT"), "INTEGER")


def stored(types: Mapping[str, str], type: str) -> str:
    """The type that holds this one, in a format with these `types`. It is text if the format has none."""
    kind, parts, _ = shape(type)
    named = [Column(name or f"element{at}", stored(types, part)) for at, (name, part) in enumerate(parts, 1)]
    return _nested(kind, named) if parts else type if kind == "DECIMAL" else types.get(type, "VARCHAR")


def _nested(kind: str, parts: list[Column]) -> str:
    if kind == "LIST":
        return f"{parts[0].type}[]"
    if kind == "MAP":
        return f"MAP({parts[0].type}, {parts[1].type})"
    return f"STRUCT({', '.join(f'{quote(name)} {type}' for name, type in parts)})"


def refusing[T](rows: ResultTable, items: str, use: Callable[[database.Connection, str], T]) -> T:
    """Calls `use` with a SELECT of these items. If that fails for some rows, it raises Refused for them."""

    def failing(start: int, end: int) -> Iterator[tuple[int, str]]:
        try:
            db.sql(f"SELECT {items} FROM {between(rows, start, end)}").select("max(hash(COLUMNS(*)))").fetchall()
        except _BAD_VALUE as error:
            if end - start == 1:
                yield start, str(error).partition("\n")[0]
            else:
                yield from failing(start, (start + end) // 2)
                yield from failing((start + end) // 2, end)

    with rows.store.cursor() as db:
        try:
            return use(db, f"SELECT {items} FROM {rows.name}")
        except _BAD_VALUE:
            if reasons := dict(islice(failing(0, len(rows)), _REFUSED_MAX)):
                raise Refused(reasons) from None
            raise


class Fit:
    """The columns that a Delta or an Iceberg table needs for some rows. As in SQL, names ignore case.

    columns    those of the table, with their new types, and then the new ones
    changed    the names of the columns that are new, or have a new field or a wider type
    narrower   the columns and fields whose type must become wider: the path, the old type and the new one
    """

    def __init__(self, types: Mapping[str, str], wanted: Iterable[tuple[str, str]], schema: Any = None) -> None:
        """`schema` is the table's in Arrow. Raises Paused if a column has a type of another kind."""
        self._wanted = [Column(name, stored(types, type)) for name, type in wanted]
        existing: list[Column] = []
        if schema is not None:
            with database.for_types().cursor() as db:
                relation = db.from_arrow(pyarrow.RecordBatchReader.from_batches(schema, []).__arrow_c_stream__())
                existing = list(map(Column, relation.columns, map(str, relation.types)))
        self.narrower: list[tuple[str, str, str]] = []
        self.columns = self._union("", existing, self._wanted)
        self.changed = [column.name for column in self.columns if column not in existing]

    def _union(self, path: str, has: Iterable[Column], wants: Iterable[Column]) -> list[Column]:
        left = {column.name.lower(): column for column in wants}
        kept = [
            Column(name, self._type(path + name, type, left.pop(name.lower()).type) if name.lower() in left else type)
            for name, type in has
        ]
        return [*kept, *left.values()]

    def _type(self, path: str, has: str, wants: str) -> str:
        old, new = shape(has), shape(wants)
        if old.parts and old.kind == new.kind:
            if old.kind == "STRUCT":
                parts = self._union(f"{path}.", old.parts, new.parts)
            else:
                parts = [Column("", self._type(path, a.type, b.type)) for a, b in zip(old.parts, new.parts)]
            return has if tuple(parts) == old.parts else _nested(old.kind, parts)
        if widens(wants, has):
            return has
        # The format may have stored the column's earlier type as a wider one, so find a type that holds both.
        wants = common(has, wants) or wants
        if not follows_exactly(has, wants):
            raise Paused(f"column {path} of the table is {has}, which cannot hold {wants}. Choose another table")
        self.narrower.append((path, has, wants))
        return wants

    def refuse_narrower(self) -> None:
        """A sink widens only a table that it has written before."""
        for path, has, wants in self.narrower:
            raise Paused(f"column {path} of the table is {has}, which cannot hold {wants}. Widen it first")

    def empty(self) -> Any:
        """An Arrow table with these columns."""
        items = ", ".join(f"NULL::{type} AS {quote(name)}" for name, type in self.columns)
        with database.for_types().cursor() as db:
            db.execute("SET TimeZone = 'UTC'")
            return db.sql(f"SELECT {items} LIMIT 0").to_arrow_table()

    def widened(self, old: Any) -> Any:
        """An Arrow table of the table's rows in these columns. Arrow's own casts would fail for an infinite date."""
        casts = [f"{quote(name)}::{type} AS {quote(name)}" for name, type in self.columns if name in self.changed]
        lacking = {name: pyarrow.nulls(len(old)) for name in self.changed if name not in old.column_names}
        given = pyarrow.table({name: lacking[name] if name in lacking else old[name] for name in self.changed})
        with database.for_types().cursor() as db:
            db.execute("SET TimeZone = 'UTC'")
            new = db.from_arrow(given.__arrow_c_stream__()).select(", ".join(casts)).to_arrow_table()
        return pyarrow.table({name: (new if name in self.changed else old)[name] for name, _ in self.columns})

    def arrow(self, rows: ResultTable, *more: str) -> Any:
        """The rows in these columns, and then in the `more` columns as they are."""
        given = {name.lower() for name, _ in self._wanted}
        items = [
            f"{quote(name) if name.lower() in given else 'NULL'}::{type} AS {quote(name)}"
            for name, type in self.columns
        ]
        return refusing(rows, ", ".join([*items, *more]), lambda db, select: db.sql(select).to_arrow_table())


def leaves(array: Any) -> list[Any]:
    """The Arrow arrays inside a nested one."""
    if not pyarrow.types.is_nested(array.type):
        return [array]
    parts = array.flatten() if pyarrow.types.is_struct(array.type) else [array.values]
    return [leaf for part in parts for leaf in leaves(part)]


def with_extreme_times(data: Any) -> list[str]:
    """The columns with a time outside the years 1 to 9999, such as infinity. Both libraries fail on their bounds."""
    import pyarrow.compute

    def has_one(array: Any) -> bool:
        day = 1 if pyarrow.types.is_date(array.type) else 86_400_000_000
        bounds = pyarrow.compute.min_max(array).values() if pyarrow.types.is_temporal(array.type) else ()
        return any(it.is_valid and it.value // day not in _DAYS for it in bounds)

    return [name for name in data.column_names if any(has_one(it) for part in data[name].chunks for it in leaves(part))]
