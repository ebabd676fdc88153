"""The Avro schema of a query's result, and the one that reads all versions of a subject."""

from __future__ import annotations

import itertools
import json
import re
from collections.abc import Iterator, Sequence
from typing import Any

from ottla._serialization.schema import Schema
from ottla.errors import SqlError
from ottla.sql.database import quote
from ottla.sql.model import Column, Dialect
from ottla.sql.serialization.json_values import digits, has_zone, is_integer, shape

NAMESPACE = "ottla.sql"

_PRIMITIVES = {
    **dict.fromkeys(("TINYINT", "SMALLINT", "INTEGER", "UTINYINT", "USMALLINT"), "int"),
    **dict.fromkeys(("BIGINT", "UINTEGER"), "long"),
    **{"BOOLEAN": "boolean", "FLOAT": "float", "DOUBLE": "double", "BLOB": "bytes"},
}
# Avro promotes each of these types to the later ones.
_NUMBERS = ("int", "long", "float", "double")
_WIDER = {
    **dict.fromkeys(("int", "long"), ("decimal",)),
    "decimal": ("decimal", "double"),
    "date": ("local-timestamp-micros",),
}
_LOGICAL = {"DATE": ("int", "date"), "TIME": ("long", "time-micros"), "UUID": ("string", "uuid")}


def check_name(field: str, format: str) -> None:
    if not re.fullmatch("[A-Za-z_][A-Za-z0-9_]*", field):
        raise SqlError(
            f"{field} is not a valid {format} field name; rename it with AS, using only letters, digits and _"
        )


def is_own(text: str) -> bool:
    return json.dumps(NAMESPACE) in text


def schema(name: str, columns: Sequence[Column], dialect: Dialect = "duckdb") -> dict[str, Any]:
    """A record in which every value may be null. It takes what `json_values.write` gives in the form "typed"."""
    fields = []
    for field, type in columns:
        check_name(field, "Avro")
        # The name of the field's type is unique, and does not change when other fields are added.
        inner = f"{name}_{field.replace('_', '_0')}"
        fields.append({"name": field, "type": ["null", _type(inner, type, dialect)], "default": None})
    return {"type": "record", "name": name, "namespace": NAMESPACE, "fields": fields}


def _type(name: str, type: str, dialect: Dialect) -> Any:
    kind, parts, scale = shape(type)
    if dialect == "ksqldb" and (kind == "TIME" or kind.startswith("TIMESTAMP")):
        is_time = kind == "TIME"
        return {"type": "int" if is_time else "long", "logicalType": "time-millis" if is_time else "timestamp-millis"}
    if kind in _PRIMITIVES:
        return _PRIMITIVES[kind]
    if kind in _LOGICAL:
        return dict(zip(("type", "logicalType"), _LOGICAL[kind]))
    if kind == "DECIMAL" or is_integer(kind):
        precision = digits(type)[0] if kind == "DECIMAL" else 38
        return {"type": "bytes", "logicalType": "decimal", "precision": precision, "scale": scale or 0}
    if kind.startswith("TIMESTAMP"):
        unit = "nanos" if kind.endswith("_NS") else "micros"
        return {"type": "long", "logicalType": f"{'' if has_zone(kind) else 'local-'}timestamp-{unit}"}
    if kind == "LIST":
        return {"type": "array", "items": ["null", _type(name, parts[0].type, dialect)]}
    if kind == "MAP":
        return {"type": "map", "values": ["null", _type(name, parts[1].type, dialect)]}
    if kind == "TUPLE":
        raise SqlError(f"Avro cannot hold {type}; name its parts, as in {{'a': 1, 'b': 2}}")
    return schema(name, parts, dialect) if kind == "STRUCT" else "string"


def _leaves(type: Any, path: str = "") -> Iterator[tuple[str, tuple[str, int]]]:
    """The kind and the scale of each single value in what `schema` has returned, by its path."""
    if isinstance(type, list):
        yield from _leaves(type[-1], path)
    elif isinstance(type, str):
        yield path, (type, 0)
    elif "fields" in type:
        for field in type["fields"]:
            yield from _leaves(field["type"], f"{path}.{field['name']}")
    elif inner := type.get("items") or type.get("values"):
        yield from _leaves(inner, f"{path}.{type['type']}")
    else:
        yield path, (str(type.get("logicalType", type["type"])), type.get("scale", 0))


def _conversions(old: Schema, new: Schema) -> list[tuple[tuple[str, int], tuple[str, int]]]:
    """The changes between two of our own schemas that Avro's rules of resolution do not cover."""
    if not (is_own(old.text) and is_own(new.text)):
        return []
    had, has = (dict(_leaves(json.loads(it.text))) for it in (old, new))
    pairs = ((had[path], has[path]) for path in had.keys() & has.keys())
    return [(before, after) for before, after in pairs if before != after and not {before[0], after[0]} <= {*_NUMBERS}]


def is_widened(old: Schema, new: Schema) -> bool:
    """Whether `new` has wider types that Avro cannot promote the old ones to, and no other such change."""
    changes = _conversions(old, new)
    return bool(changes) and all(
        after[0] in _WIDER.get(before[0], ()) and (after[0] != "decimal" or before[1] <= after[1])
        for before, after in changes
    )


def readable_together(versions: Sequence[Schema]) -> list[list[Schema]]:
    """Splits the versions, with the newest first, wherever `is_widened`. Each part needs a `reader` of its own."""
    parts = [[versions[0]]]
    for newer, older in itertools.pairwise(versions):
        if is_widened(older, newer):
            parts.append([])
        parts[-1].append(older)
    return parts


def reader(versions: Sequence[Schema], columns: Sequence[Column], last: int | None = None) -> Schema:
    """A schema that reads a record of each version as it was written. The newest version comes first.

    It has the fields and symbols of all, but only the defaults of the versions up to `last`. A query's rows must not
    depend on the versions that exist when it reads their records, because recovery reads them again.
    """
    merger = _Merger()
    roots = []
    for version in versions:
        merger.has_defaults = last is None or (version.version or 0) <= last
        roots.append(merger.branches(json.loads(version.text), ""))
    declared = f"STRUCT({', '.join(f'{quote(name)} {type}' for name, type in columns)})"
    is_bare = len(columns) == 1 and not any(branch["type"] == "record" for branch in roots[0])
    merged = merger.merge(roots, columns[0].type if is_bare else declared)
    references = {reference.name: reference for version in reversed(versions) for reference in version.references}
    return Schema(json.dumps(merged if len(merged) > 1 else merged[0]), "AVRO", references=references.values())


_Branch = dict[str, Any]


class _Merger:
    """Here each type is a list of the branches of a union, and a named type is only its kind and its full name."""

    def __init__(self) -> None:
        # Each name has its definitions from all versions, the newest first.
        self._definitions: dict[str, list[_Branch]] = {}
        self._written: set[str] = set()
        # This applies to the version that is being passed to `branches`.
        self.has_defaults = True

    def branches(self, type: Any, namespace: str) -> list[_Branch]:
        if isinstance(type, list):
            return [branch for member in type for branch in self.branches(member, namespace)]
        found: _Branch = {"type": type} if isinstance(type, str) else dict(type)
        kind = found["type"]
        if not isinstance(kind, str):
            return self.branches(kind, namespace)
        if kind in ("record", "error", "enum", "fixed"):
            name = _full_name(found["name"], found.pop("namespace", namespace))
            found.update(name=name, type=kind.replace("error", "record"))
            self._definitions.setdefault(name, []).append(found)
            if "fields" in found:
                inner = name.rpartition(".")[0]
                defaults = {
                    it["name"]: it["default"] for it in found["fields"] if "default" in it and self.has_defaults
                }
                found["defaults"] = defaults
                found["fields"] = {field["name"]: self.branches(field["type"], inner) for field in found["fields"]}
            return [{"type": found["type"], "name": name}]
        if kind in ("array", "map"):
            part = "items" if kind == "array" else "values"
            return [{"type": kind, part: self.branches(found[part], namespace)}]
        if kind in (*_NUMBERS, "null", "boolean", "bytes", "string"):
            return [{key: value for key, value in found.items() if key != "name"}]
        name = next(
            (candidate for candidate in (_full_name(kind, namespace), kind) if candidate in self._definitions), ""
        )
        if not name:
            # The type is defined in a referenced schema.
            return [{"type": _full_name(kind, namespace)}]
        return [{"type": self._definitions[name][-1]["type"], "name": name}]

    def merge(self, versions: list[list[_Branch]], declared: str, *, nullable: bool = False) -> list[Any]:
        """The branches of the newest version, each widened by the older ones."""
        every = [branch for version in versions for branch in version]
        own = next(
            filter(None, ([branch for branch in version if branch["type"] != "null"] for version in versions)), []
        )
        is_single = all(sum(branch["type"] != "null" for branch in version) <= 1 for version in versions)
        merged = [
            self._widened(branch, every if is_single else [it for it in every if _is_alike(it, branch)], declared)
            for branch in own
        ]
        return ["null", *merged] if nullable or any(branch["type"] == "null" for branch in every) else merged

    def _widened(self, newest: _Branch, others: list[_Branch], declared: str) -> Any:
        kind, same = newest["type"], [branch for branch in others if branch["type"] == newest["type"]]
        declared_kind, parts, _ = shape(declared)
        if kind in ("array", "map"):
            part = "items" if kind == "array" else "values"
            merged = self.merge([branch[part] for branch in same], parts[-1].type if parts else "JSON")
            return {"type": kind, part: merged if len(merged) != 1 else merged[0]}
        if "name" in newest:
            return self._named(newest["name"], [branch["name"] for branch in same], parts)
        plain = {branch["type"] for branch in others if "logicalType" not in branch}
        if kind in _NUMBERS and "logicalType" not in newest:
            # An integer column is read as an Avro integer if possible, because it would refuse a value such as 7.0.
            fitting = plain & {"int", "long"} if is_integer(declared_kind) else None
            return max(fitting or plain & {*_NUMBERS}, key=_NUMBERS.index)
        if kind in ("bytes", "string") and "logicalType" not in newest and plain >= {"bytes", "string"}:
            return "bytes" if declared_kind == "BLOB" else "string"
        return newest if len(newest) > 1 else kind

    def _named(self, name: str, names: list[str], declared: Sequence[Column]) -> Any:
        if name in self._written:
            return name
        self._written.add(name)
        newest = self._definitions[name][0]
        every = [
            definition
            for it in dict.fromkeys(names)
            for definition in self._definitions[it]
            if definition["type"] == newest["type"]
        ]
        merged = {**newest, "namespace": "", "aliases": sorted({*names} - {name})}
        merged.pop("defaults", None)
        if newest["type"] == "enum":
            merged["symbols"] = list(dict.fromkeys(symbol for definition in every for symbol in definition["symbols"]))
        elif newest["type"] == "record":
            types = {field.lower(): type for field, type in declared}
            merged["fields"] = []
            for field in dict.fromkeys(field for definition in every for field in definition["fields"]):
                versions = [definition["fields"][field] for definition in every if field in definition["fields"]]
                type = self.merge(versions, types.get(field.lower(), "JSON"), nullable=True)
                giver = next((definition for definition in every if field in definition["defaults"]), None)
                fits = giver is not None and _can_read(versions[0], giver["fields"][field][0])
                default = giver["defaults"][field] if giver and fits else None
                # In Avro, the default of a union must have the type of its first branch.
                type = type if default is None else [*type[1:], "null"]
                merged["fields"].append({"name": field, "type": type, "default": default})
        return merged


def _can_read(branches: list[_Branch], older: _Branch) -> bool:
    """Whether the first branch that is not null takes a default of the older type."""
    kinds = {older["type"], next((branch["type"] for branch in branches if branch["type"] != "null"), "null")}
    return len(kinds) == 1 or kinds <= {*_NUMBERS}


def _is_alike(left: _Branch, right: _Branch) -> bool:
    return (left["type"], left.get("name")) == (right["type"], right.get("name"))


def _full_name(name: str, namespace: str | None) -> str:
    return f"{namespace}.{name}" if namespace and "." not in name else name
