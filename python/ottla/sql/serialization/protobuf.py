"""The Protobuf schema of a query's result.

A new version is made from the latest one, and only adds to it. So each field keeps its number, and a number is never
used again, even if its column is gone.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple

from ottla.errors import SqlError
from ottla.sql.model import Column, Dialect
from ottla.sql.serialization.avro import NAMESPACE, check_name
from ottla.sql.serialization.json_values import is_integer, shape

_TIMESTAMP = "google.protobuf.Timestamp"
_SCALARS = {
    **dict.fromkeys(("TINYINT", "SMALLINT", "INTEGER"), "int32"),
    **dict.fromkeys(("UTINYINT", "USMALLINT", "UINTEGER"), "uint32"),
    # FLOAT is written as a double, because a float field could not be widened later.
    **dict.fromkeys(("FLOAT", "DOUBLE"), "double"),
    **{"UBIGINT": "uint64", "BOOLEAN": "bool", "BLOB": "bytes"},
}
_FIELD = r"\s*((?:optional|repeated) [\w.]+|map<string, [\w.]+>) (\w+) = (\d+);"
_MESSAGE = rf"\s*message (\w+) \{{((?:{_FIELD})*)\s*\}}"
_FILE = rf'syntax = "proto3";\s*package {NAMESPACE};(?:\s*import "google/protobuf/timestamp.proto";)?(?:{_MESSAGE})+\s*'


class _Field(NamedTuple):
    # The type includes its label, such as "repeated".
    type: str
    number: int


_Messages = dict[str, dict[str, _Field]]


def is_own(text: str) -> bool:
    """Whether `schema` can continue from it. It cannot if someone has added a construct such as an enum."""
    return bool(re.fullmatch(_FILE, text))


def schema(name: str, columns: Sequence[Column], dialect: Dialect, latest: str | None) -> str:
    """A file whose first message takes what `json_values.write` gives for the format."""
    messages = {
        message: {field: _Field(type, int(number)) for type, field, number in re.findall(_FIELD, body)}
        for message, body, *_ in re.findall(_MESSAGE, latest or "")
    }
    _add(messages, name, columns, dialect)
    lines = []
    for message, fields in messages.items():
        declared = (f"  {type} {field} = {number};" for field, (type, number) in fields.items())
        lines += [f"message {message} {{", *declared, "}"]
    imports = ['import "google/protobuf/timestamp.proto";'] if any(_TIMESTAMP in line for line in lines) else []
    return "\n".join(['syntax = "proto3";', f"package {NAMESPACE};", *imports, *lines, ""])


def _add(messages: _Messages, message: str, columns: Sequence[Column], dialect: Dialect) -> None:
    fields = messages.setdefault(message, {})
    for name, type in columns:
        check_name(name, "Protobuf")
        if twin := next((it for it in fields if it != name and _plain(it) == _plain(name)), None):
            raise SqlError(f"Protobuf cannot distinguish the field {name} from {twin}; rename it with AS")
        old = fields.get(name)
        number = old.number if old else 1 + max((field.number for field in fields.values()), default=0)
        kind, parts, _ = shape(type)
        label = {"LIST": "repeated {}", "MAP": "map<string, {}>"}.get(kind, "optional {}")
        item = Column(name, parts[-1].type if kind in ("LIST", "MAP") else type)
        new = label.format(_type(messages, f"{message}_{number}", item, dialect))
        if old and old.type != new:
            integers = [label.format(it) for it in ("int32", "uint32", "int64", "uint64")]
            wider = integers[3] if {old.type, new} == {*integers[1::2]} else integers[2]
            if not {old.type, new} <= {*integers[:3], wider}:
                raise SqlError(f"the field {name} is {old.type} in the subject, and cannot become {new}")
            new = wider
        fields[name] = _Field(new, number)


def _type(messages: _Messages, message: str, column: Column, dialect: Dialect) -> str:
    """`message` is the name that a struct gets."""
    kind, parts, _ = shape(column.type)
    advice = None
    if kind in ("LIST", "MAP"):
        advice = "inside a list or a map; wrap it in a struct"
    elif kind == "TUPLE":
        advice = "without field names; name its parts, as in {'a': 1, 'b': 2}"
    elif kind == "DECIMAL":
        advice = "exactly; cast it to VARCHAR or DOUBLE, or use the format 'avro'"
    elif dialect == "ksqldb" and kind in ("DATE", "TIME"):
        advice = "the way ksqlDB writes it; cast it to STRING, or use the format 'avro'"
    if advice:
        raise SqlError(f"column {column.name}: Protobuf cannot hold {column.type} {advice}")
    if kind == "STRUCT":
        _add(messages, message, parts, dialect)
        return message
    if kind.startswith("TIMESTAMP"):
        return _TIMESTAMP
    return _SCALARS.get(kind, "int64" if is_integer(kind) else "string")


def _plain(name: str) -> str:
    return name.replace("_", "").lower()
