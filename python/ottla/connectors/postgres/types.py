"""The DuckDB type of each PostgreSQL type."""

from __future__ import annotations

import re

from ottla.sql.serialization.widening import scale, widens

_NUMERIC_PLACES = 18  # beside them, a DECIMAL has room for every bigint
_TYPES = {
    "bool": "BOOLEAN",
    "int2": "SMALLINT",
    "int4": "INTEGER",
    "int8": "BIGINT",
    "float4": "FLOAT",
    "float8": "DOUBLE",
    "uuid": "UUID",
    "json": "JSON",
    "jsonb": "JSON",
    "bytea": "BLOB",
    "date": "DATE",
    "time": "TIME",
    "timestamp": "TIMESTAMP",
    "timestamptz": "TIMESTAMP WITH TIME ZONE",
}


def duckdb_type(name: str, modifier: int = -1) -> str:
    """The type of a column, by the `typname` of a type in pg_catalog and the column's `atttypmod`."""
    if name == "numeric" and modifier >= 4:
        precision, places = divmod(modifier - 4, 1 << 16)  # a negative scale is a large number here
        return f"DECIMAL({precision},{places})" if places <= precision <= 38 else "VARCHAR"
    return _TYPES.get(name, "VARCHAR")


def decimal_after(declared: str, *, is_key: bool) -> str | None:
    """The type for a column that was a number, and is now a numeric that no DECIMAL can always hold. Else None.

    Text would hold every value, but no query or target of the column could follow. A key must keep its text.
    """
    item = declared.removesuffix("[]")
    if (places := scale(item)) is None:
        return None
    if not is_key:
        wider = (more for more in range(_NUMERIC_PLACES, places, -1) if widens(item, f"DECIMAL(38,{more})"))
        places = next(wider, places)
    return f"DECIMAL(38,{places}){declared.removeprefix(item)}"


def is_readable(type: str) -> bool:
    """Whether values.py can give this type."""
    type = type.removesuffix("[]")
    return type in (*_TYPES.values(), "VARCHAR") or scale(type) is not None


def kind_of(type: str) -> str:
    """A type without its precision."""
    return re.sub(r"\(.*\)", "", type)
