"""The schemas of Kafka Connect, and the envelope of Debezium. python/src/sql_connect.h reads their records.

A schema here is a dict as Connect's JsonConverter writes it. It may come from any record, so no part is trusted.
"""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from typing import Any, Literal, NamedTuple

from ottla._serialization.schema import Schema
from ottla.errors import SqlError
from ottla.sql.database import for_types, quote
from ottla.sql.model import Column, Kind

Layer = Literal["never", "also", "only"]
"""Whether columns are read from a layer around the row. With "also", that is those that the row lacks."""

UNKNOWN = {"type": "struct", "name": "unknown"}  # a schema that lets the decoder guess no unit and no scale

_DEPTH_MAX = 8  # anything deeper is JSON
_AVRO_TYPES_MAX = 100_000  # in a schema, with each use of a named one
_ENVELOPE = {"before", "after", "source", "op", "ts_ms", "ts_us", "ts_ns", "transaction"}
_PRIMITIVES = {"int8": "TINYINT", "int16": "SMALLINT", "int32": "INTEGER", "int64": "BIGINT", "float": "FLOAT"}
_PRIMITIVES |= {"double": "DOUBLE", "boolean": "BOOLEAN", "string": "VARCHAR", "bytes": "BLOB"}
_FROM_AVRO = {"int": "int32", "long": "int64", "enum": "string", "fixed": "bytes", "record": "struct"}
_CONNECT, _TIME, _DATA = "org.apache.kafka.connect.data.", "io.debezium.time.", "io.debezium.data."
_MS, _DAY = 10**6, 86_400 * 10**9


class Logical(NamedTuple):
    type: str
    meaning: str = "plain"  # see python/src/sql_column.h
    unit_ns: int = 0


LOGICAL = {
    _CONNECT + "Decimal": Logical("DECIMAL", "decimal"),
    _DATA + "VariableScaleDecimal": Logical("VARCHAR", "scaled"),  # no DECIMAL holds all its values
    _DATA + "Json": Logical("JSON", "json"),
    _DATA + "Uuid": Logical("UUID"),
    **dict.fromkeys((_CONNECT + "Date", _TIME + "Date"), Logical("DATE", "instant", _DAY)),
    **dict.fromkeys((_CONNECT + "Timestamp", _TIME + "Timestamp"), Logical("TIMESTAMP", "instant", _MS)),
    _TIME + "MicroTimestamp": Logical("TIMESTAMP", "instant", 1000),
    _TIME + "NanoTimestamp": Logical("TIMESTAMP_NS", "instant", 1),
    **dict.fromkeys((_CONNECT + "Time", _TIME + "Time"), Logical("TIME", "time_of_day", _MS)),
    _TIME + "MicroTime": Logical("TIME", "time_of_day", 1000),
    _TIME + "NanoTime": Logical("TIME_NS", "time_of_day", 1),
    _TIME + "MicroDuration": Logical("INTERVAL", "duration", 1000),
    _TIME + "ZonedTimestamp": Logical("TIMESTAMP WITH TIME ZONE", "iso"),
    _TIME + "ZonedTime": Logical("TIME WITH TIME ZONE", "iso"),
    _TIME + "IsoTimestamp": Logical("TIMESTAMP", "iso"),
    _TIME + "IsoDate": Logical("DATE", "iso"),
    _TIME + "IsoTime": Logical("TIME", "iso"),
    "unknown": Logical("JSON", "unknown"),
}


# --- What a relation reads


def wrapper_layer(columns: Sequence[Column]) -> Layer:
    """For {"schema": ..., "payload": ...}. With "also", the columns are the row's if it has one of these names too."""
    names, own = {name.lower() for name, _ in columns}, {"schema", "payload"}
    return "only" if names == own else "also" if names > own or (names and names < own) else "never"


def envelope_layer(kind: Kind, columns: Sequence[Column], key: Sequence[str] = ()) -> Layer:
    """A database's table may have a column such as `source` or `before` too, so one such name decides nothing."""
    types = {name.lower(): type for name, type in columns}
    has_rows = bool(types.keys() & {"before", "after"})
    has_all = {*types, *key} >= {"after", "source", "op"}  # a query also writes its key into the value
    if has_all or (kind == "stream" and has_rows and types.keys() <= _ENVELOPE):
        return "only"
    return "also" if has_rows or "op" in types or types.get("source", "").startswith("STRUCT") else "never"


def place_of_row(kind: Kind, columns: Sequence[Column], text: str) -> str:
    """The document and the path that have these columns, as arguments of a JSON function. They raise for other text."""
    if wrapper_layer(columns) != "only":
        text = f"if(list_sort(json_keys({text})) = ['payload', 'schema'], {text} ->> 'payload', {text})"
    is_change = f"list_bool_and(json_exists({text}, ['$.source.connector', '$.op', '$.after']))"
    path = "'$'" if envelope_layer(kind, columns) == "only" else f"if({is_change}, '$.after', '$')"
    return f"{text}, {path}"


# --- Documents and their schemas


def _member(document: Any, name: str) -> Any:
    return document.get(name) if isinstance(document, dict) else None


def unwrapped(document: Any) -> tuple[Any, Any]:
    """The schema or None, and the payload."""
    if isinstance(document, dict) and document.keys() == {"schema", "payload"}:
        schema = document["schema"]
        if schema is None or _member(schema, "type") in ("struct", "array", "map", *_PRIMITIVES):
            return schema, document["payload"]
    return None, document


def is_envelope(payload: Any) -> bool:
    if _member(payload, "op") not in (*"rcudt",) or not _member(payload.get("source"), "connector"):
        return False
    has_rows = all(isinstance(payload.get(name), (dict, type(None))) for name in ("before", "after"))
    return has_rows and ("after" in payload or (payload["op"] in "dt" and payload.keys() <= _ENVELOPE))


def fields_of(schema: Any) -> dict[str, Any]:
    """The schema of each field that SQL can name."""
    fields = _member(schema, "fields")
    named = [(_member(field, "field"), field) for field in fields] if isinstance(fields, list) else []
    return {name: field for name, field in named if isinstance(name, str) and not re.search("[\0\ud800-\udfff]", name)}


def row_of(schema: Any) -> Any:
    """The schema of the rows in an envelope, or None."""
    fields = fields_of(schema)
    is_change = "op" in fields and "connector" in fields_of(fields.get("source"))
    return fields["after"] if is_change and fields_of(fields.get("after")) else None


def is_unwrapped_row(key: Any, value: Any) -> bool:
    """Whether the schemas have the names that Debezium gives to a table's key and row."""
    name = str(_member(key, "name"))
    return name.endswith(".Key") and _member(value, "name") == name.removesuffix("Key") + "Value"


def added_with_default(newest: Any, others: Sequence[Any]) -> str | None:
    """A field with a default that another of these schemas lacks."""
    names = [name for name, field in fields_of(newest).items() if field.get("default") is not None]
    return next((name for fields in map(fields_of, others) for name in names if fields and name not in fields), None)


def columns_of(schema: Any, depth: int = 0) -> list[Column]:
    return [Column(name, type_of(field, depth + 1)) for name, field in fields_of(schema).items()]


def type_of(schema: Any, depth: int = 0) -> str:
    kind = str(_member(schema, "type"))
    if logical := LOGICAL.get(str(_member(schema, "name"))):
        return _decimal(_member(schema, "parameters")) if logical.type == "DECIMAL" else logical.type
    if depth < _DEPTH_MAX and kind == "array":
        return type_of(schema.get("items"), depth + 1) + "[]"
    if depth < _DEPTH_MAX and kind == "map" and _member(schema.get("keys"), "type") == "string":
        return f"MAP(VARCHAR, {type_of(schema.get('values'), depth + 1)})"
    if depth < _DEPTH_MAX and (columns := columns_of(schema, depth)):
        if len({name.lower() for name, _ in columns if name}) == len(columns):
            with for_types().cursor() as db:
                return str(db.sqltype(f"STRUCT({', '.join(f'{quote(name)} {type}' for name, type in columns)})"))
    return _PRIMITIVES.get(kind, "JSON")


def _decimal(parameters: Any) -> str:
    text = f"{_member(parameters, 'connect.decimal.precision') or 38},{_member(parameters, 'scale')}"
    found = re.fullmatch("([1-9][0-9]?),(0|[1-9][0-9]?)", text)
    return f"DECIMAL({text})" if found and int(found[2]) <= int(found[1]) <= 38 else "VARCHAR"


# --- Avro


def is_debezium(schema: Schema) -> bool:
    pattern = r'"connect\.name"\s*:\s*"(io\.debezium\.|[^"]*\.(Key|Value|Envelope)")'
    return schema.type == "AVRO" and re.search(pattern, schema.text) is not None


def without_logical_types(schema: Schema) -> Schema:
    """The schema reads Connect's types as their bytes and numbers. So it merges with versions that have other units."""

    def plain(node: dict[str, Any]) -> dict[str, Any]:
        is_known = str(node.get("connect.name")) in LOGICAL
        return {name: value for name, value in node.items() if not (is_known and name == "logicalType")}

    return Schema(json.dumps(json.loads(schema.text, object_hook=plain)), "AVRO", references=schema.references)


def from_avro(schema: Schema) -> dict[str, Any]:
    """The schema that Connect's AvroConverter made this one from."""
    named: dict[str, Any] = {}
    count = 0

    def convert(type: Any, depth: int) -> dict[str, Any]:
        nonlocal count
        if (count := count + 1) > _AVRO_TYPES_MAX:
            raise SqlError(f"the schema with the id {schema.id} has more than {_AVRO_TYPES_MAX} types")
        if isinstance(type, list):
            branches = [branch for branch in type if branch != "null"]
            return convert(branches[0], depth) if len(branches) == 1 else UNKNOWN
        if isinstance(type, str):
            type = named.get(type.rpartition(".")[2] if type not in named else type, {"type": type})
        kind = str(type.get("connect.type") or _FROM_AVRO.get(str(type["type"]), type["type"]))
        if depth > _DEPTH_MAX or kind not in ("struct", "array", "map", *_PRIMITIVES):
            return UNKNOWN
        found = {"type": kind, "name": type.get("connect.name"), "parameters": type.get("connect.parameters")}
        if "name" in type:
            short = type["name"].rpartition(".")[2]
            named.update(dict.fromkeys((short, type["name"], f"{type.get('namespace')}.{short}"), type))
        if "fields" in type:
            found["fields"] = [{**convert(it["type"], depth + 1), "field": it["name"]} for it in type["fields"]]
        found |= {part: convert(type[part], depth + 1) for part in ("items", "values") if part in type}
        return found | {"keys": {"type": "string"}}

    return convert(json.loads(schema.text), 0)


def for_decoder(schema: dict[str, Any]) -> dict[str, Any]:
    """Only the parts that lead to a logical type, since each record gets a copy. It is empty if there are none."""
    if str(schema.get("name")) in LOGICAL:
        return {name: schema.get(name) for name in ("name", "parameters")}
    fields = [{"field": name, **kept} for name, field in fields_of(schema).items() if (kept := for_decoder(field))]
    parts = {part: for_decoder(schema[part]) for part in ("items", "values") if part in schema}
    return {name: part for name, part in [*parts.items(), ("fields", fields)] if part}
