"""The DuckDB type of each PostgreSQL type, and the SQL that reads PostgreSQL's text of a value without changing it."""

from __future__ import annotations

import re

from ottla.sql.database import literal
from ottla.sql.serialization.json_values import is_integer
from ottla.sql.widening import scale, widens

_TIMESTAMPTZ = "TIMESTAMP WITH TIME ZONE"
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
    "timestamptz": _TIMESTAMPTZ,
}
_DATE, _TIME = r"\d{4}-\d\d-\d\d", r"([01]\d|2[0-3]):\d\d:\d\d(\.\d{1,6})?"
_PATTERNS = {  # DuckDB's casts also take 24:00, and they drop a BC, a zone or the time of a date
    "DATE": f"{_DATE}|-?infinity",
    "TIME": _TIME,
    **dict.fromkeys(("TIMESTAMP", _TIMESTAMPTZ), rf"{_DATE}( {_TIME}(\+00)?)?|-?infinity"),
    "BLOB": r"\\x([0-9a-f]{2})*",
}
_ELEMENT = r'(?s)"(?:[^"\\]|\\.)*"|[^,{}]+'


def duckdb_type(name: str, modifier: int = -1) -> str:
    """The type of a column, by the `typname` of a type in pg_catalog and the column's `atttypmod`."""
    if name == "numeric" and modifier >= 4:
        precision, places = divmod(modifier - 4, 1 << 16)  # a negative scale is a large number here
        return f"DECIMAL({precision},{places})" if places <= precision <= 38 else "VARCHAR"
    return _TYPES.get(name, "VARCHAR")


def is_readable(type: str) -> bool:
    """Whether `read` can give this type."""
    type = type.removesuffix("[]")
    return type in (*_TYPES.values(), "VARCHAR") or scale(type) is not None


def read(text: str, natural: str, type: str) -> str:
    """The SQL for a text as this type, or NULL if that cannot hold it. `natural` is the type of the text's column."""
    if type == "VARCHAR":
        return text
    if type.endswith("[]"):
        return _read_array(text, natural.removesuffix("[]"), type.removesuffix("[]"))
    value, pattern = f"TRY_CAST({text} AS {type})", _PATTERNS.get(type)
    if type == "BLOB":
        value, pattern = f"unhex({text}[3:])", None if natural == type else pattern
    elif type == _TIMESTAMPTZ:  # the text is in UTC, and this is much faster than the cast of a text with a zone
        value = f"TRY_CAST({text} AS TIMESTAMP)::TIMESTAMPTZ"
    elif (is_integer(type) or type.startswith("DECIMAL")) and not widens(natural, type):  # a cast would round
        pattern = rf"-?(0|[1-9]\d*)(\.\d{{0,{scale(type)}}}0*)?"
    elif type in ("FLOAT", "DOUBLE") and not widens(natural, type):
        return f"CASE WHEN {_digits(text)} = {_digits(f'{value}::VARCHAR')} THEN {value} END"
    return value if pattern is None else f"CASE WHEN regexp_full_match({text}, {literal(pattern)}) THEN {value} END"


def _digits(number: str) -> str:
    """The SQL for the significant digits in the text of a number."""
    return f"trim(regexp_replace({number}, '[eE].*|[^0-9]', '', 'g'), '0')"


def _read_array(text: str, natural: str, type: str) -> str:
    """An array with a second dimension begins with two braces, and one whose first index is not 1 with a bracket."""
    unquoted = r"""regexp_replace(item[2:-2], '(?s)\\(.)', '\1', 'g')"""
    item = f"""CASE WHEN starts_with(item, '"') THEN {unquoted} WHEN item <> 'NULL' THEN item END"""
    texts = f"list_transform(regexp_extract_all({text}, {literal(_ELEMENT)}), lambda item: {item})"
    values = f"list_transform({texts}, lambda one: {read('one', natural, type)})"
    is_whole = "true" if type == "VARCHAR" else f"list_count({values}) = list_count({texts})"
    return f"CASE WHEN starts_with({text}, '{{') AND NOT starts_with({text}, '{{{{') AND {is_whole} THEN {values} END"


def kind_of(type: str) -> str:
    """A type without its precision."""
    return re.sub(r"\(.*\)", "", type)
