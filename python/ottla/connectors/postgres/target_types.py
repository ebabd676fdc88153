"""The types of a target's columns in PostgreSQL, and the texts of their values."""

from __future__ import annotations

import collections
import contextlib
import json
import re

from ottla.sql.database import quote
from ottla.sql.serialization import json_values
from ottla.sql.serialization.widening import widens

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


def _is_nested(type: str) -> bool:
    return bool(json_values.shape(type).parts)


def has_json(type: str) -> bool:
    return type == "JSON" or any(has_json(part.type) for part in json_values.shape(type).parts)


def repeated_key(text: str) -> str | None:
    """A key that an object in this JSON has twice. The type jsonb would keep only its last value."""
    repeated: list[str] = []

    def note(members: list[tuple[str, object]]) -> None:
        if len(dict(members)) < len(members):
            repeated.append(collections.Counter(name for name, _ in members).most_common(1)[0][0])

    with contextlib.suppress(ValueError, RecursionError):  # Postgres judges such a text
        json.loads(text, parse_int=len, object_pairs_hook=note)
    return repeated[0] if repeated else None


def postgres_type(type: str, *, is_key: bool = False) -> str:
    """The type json keeps the text of a JSON value, but only jsonb can be a key."""
    if has_json(type) and not is_key:
        return "json"
    if _is_nested(type):
        return "jsonb"
    return (
        "numeric({},{})".format(*json_values.digits(type)) if type.startswith("DECIMAL") else _TYPES.get(type, "text")
    )


def duckdb_type(existing: str) -> str:
    """The widest DuckDB type whose values all fit a column of this Postgres type."""
    if re.fullmatch(r"numeric\(\d+,\d+\)", existing):
        return existing.replace("numeric", "DECIMAL")
    return {name: type for type, name in _TYPES.items()}.get(existing, "VARCHAR")


def holds(existing: str, type: str) -> bool:
    """Whether a column of this Postgres type takes every value of a DuckDB type. See `repeated_key` for jsonb."""
    wanted = postgres_type(type)
    if existing in (wanted, "text", "character varying") or {existing, wanted} == {"json", "jsonb"}:
        return True
    if existing == "numeric":
        return type.startswith("DECIMAL") or json_values.is_integer(type)
    if existing in ("real", "double precision"):
        return type == "FLOAT"
    return duckdb_type(existing) != "VARCHAR" and widens(type, duckdb_type(existing))


def text_of(name: str, type: str) -> str:
    """The SQL for a value in Postgres's text format. DuckDB's own text serves for most types."""
    if _is_nested(type):
        return json_values.write(type, quote(name), "json")
    if type == "FLOAT":  # its own shortest text would be another number in a column of double precision
        return f"{quote(name)}::DOUBLE"
    return f"'\\x' || hex({quote(name)})" if type == "BLOB" else quote(name)
