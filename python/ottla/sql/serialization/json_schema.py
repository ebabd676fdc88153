"""The JSON Schema of a query's result.

Its objects are closed, because a property cannot be added compatibly to an open one. A closed one cannot lose a
property, so a new version is made from the latest one, and only adds to it.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import Any

from ottla.errors import SqlError
from ottla.sql.model import Column, Dialect
from ottla.sql.serialization.avro import NAMESPACE
from ottla.sql.serialization.json_values import digits, is_integer, shape

_Node = dict[str, Any]

_DIGITS_MAX = 15  # most readers take a number as a double, which gives back so many digits
_SCALARS: dict[str, _Node] = {
    **dict.fromkeys(("FLOAT", "DOUBLE", "DECIMAL"), {"type": "number"}),
    "BOOLEAN": {"type": "boolean"},
    "UBIGINT": {"type": "integer", "minimum": 0, "maximum": 2**64 - 1},
    "BLOB": {"type": "string", "contentEncoding": "base64"},
    "DATE": {"type": "string", "format": "date"},
}


def is_own(text: str) -> bool:
    root = json.loads(text)
    return isinstance(root, dict) and str(root.get("title")).startswith(f"{NAMESPACE}.")


def schema(name: str, columns: Sequence[Column], dialect: Dialect, latest: str | None, *, is_bare: bool) -> str:
    """An object in which every value may be null, or its only value. It takes what `json_values.write` gives."""
    old = json.loads(latest or "{}")
    root = _nullable(columns[0], dialect, old) if is_bare else _object(columns, dialect, old)
    return json.dumps({"$schema": "http://json-schema.org/draft-07/schema#", "title": f"{NAMESPACE}.{name}", **root})


def _object(columns: Sequence[Column], dialect: Dialect, old: _Node) -> _Node:
    properties = dict(old.get("properties", {}))
    spellings = {name.lower(): name for name in properties}
    for name, type in columns:
        if (twin := spellings.get(name.lower(), name)) != name:
            raise SqlError(f"the field {name} is spelled {twin} in the subject; rename it with AS")
        properties[name] = _nullable(Column(name, type), dialect, properties.get(name, {}))
    return {"type": "object", "properties": properties, "additionalProperties": False}


def _nullable(column: Column, dialect: Dialect, old: _Node) -> _Node:
    """The registry refuses a change between a scalar, an array and an object. The rules for scalars are stricter."""
    (name, type), old = column, old.get("oneOf", [{}])[-1]
    kind, parts, _ = shape(type)
    if kind == "STRUCT":
        node = _object(parts, dialect, old)
    elif kind in ("LIST", "MAP"):
        container, keyword = ("array", "items") if kind == "LIST" else ("object", "additionalProperties")
        node = {"type": container, keyword: _nullable(Column(name, parts[-1].type), dialect, old.get(keyword) or {})}
    else:
        node = _widened(name, old, _scalar(column, dialect))
    return {"oneOf": [{"type": "null"}, node]}


def _scalar(column: Column, dialect: Dialect) -> _Node:
    kind, refusal = shape(column.type).kind, f"column {column.name}: JSON Schema cannot hold {column.type}"
    if kind == "TUPLE":
        raise SqlError(f"{refusal}; name its parts, as in {{'a': 1, 'b': 2}}")
    if kind == "DECIMAL" and digits(column.type)[0] > _DIGITS_MAX:
        raise SqlError(f"{refusal} exactly; cast it to a DECIMAL of up to {_DIGITS_MAX} digits, VARCHAR or DOUBLE")
    is_timestamp = kind.startswith("TIMESTAMP")
    if dialect == "ksqldb" and (is_timestamp or kind in ("DATE", "TIME")):
        title, size = ("Timestamp", "int64") if is_timestamp else (kind.title(), "int32")
        return {"type": "integer", "title": f"org.apache.kafka.connect.data.{title}", "connect.type": size}
    if is_timestamp and not kind.endswith("_NS"):  # a date-time is read as microseconds
        return {"type": "string", "format": "date-time"}
    return _SCALARS.get(kind, {"type": "integer" if is_integer(kind) else "string"})


def _widened(name: str, old: _Node, new: _Node) -> _Node:
    """A node that also reads the older records. The registry would not check that, because it ignores formats."""
    if old in ({}, new) or (old, new) == ({"type": "integer"}, {"type": "number"}):
        return new
    if all(it.keys() <= {"type", "format"} and it.get("type") == "string" for it in (old, new)):
        return {"type": "string"}
    raise SqlError(f"the field {name} is {json.dumps(old)} in the subject, and cannot become {json.dumps(new)}")
