"""Derives an Avro schema from a dataclass, a TypedDict or a Pydantic model. docs/guides/schemas.md has the table."""

from __future__ import annotations

import dataclasses
import datetime
import decimal
import enum
import inspect
import math
import re
import types
import typing
import uuid
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any

from ottla._serialization.plain_json import Binding, Serialized
from ottla._serialization.pydantic_shapes import NO_DEFAULT, Field, Shapes, is_avro_name, made_by
from ottla._serialization.pydantic_values import is_pydantic_class
from ottla._serialization.schema import Avro

_UNIONS = (typing.Union, getattr(types, "UnionType", typing.Union))
_SCALARS: dict[Any, dict[str, Any]] = {
    type(None): {"type": "null"},
    bool: {"type": "boolean"},
    int: {"type": "long"},
    float: {"type": "double"},
    str: {"type": "string"},
    bytes: {"type": "bytes"},
    decimal.Decimal: {"type": "bytes", "logicalType": "decimal", "precision": 38, "scale": 9},
    datetime.date: {"type": "int", "logicalType": "date"},
    datetime.time: {"type": "long", "logicalType": "time-micros"},
    datetime.datetime: {"type": "long", "logicalType": "timestamp-micros"},
    uuid.UUID: {"type": "string", "logicalType": "uuid"},
}
# Avro ignores a logical type that it does not know, and the values would change their type.
_LOGICAL_TYPES: dict[Any, str] = {
    decimal.Decimal: "decimal",
    datetime.date: "date",
    datetime.time: "time-(millis|micros)",
    datetime.datetime: "(local-)?timestamp-(millis|micros|nanos)",
    uuid.UUID: "uuid",
}
_FORMS = (
    "bool, int, float, str, bytes, Decimal, date, time, datetime, UUID, Enum, Literal, list[T], dict[str, T], a union, "
    "a dataclass, a TypedDict or a Pydantic model"
)


class _HasPydanticClass(Exception):
    """Raised if a type contains a Pydantic class, in which case Pydantic must handle the whole value."""


def _is_typed_dict(cls: Any) -> bool:
    return issubclass(cls, dict) and hasattr(cls, "__required_keys__")


def is_record_class(cls: Any) -> bool:
    return (
        isinstance(cls, type)
        and typing.get_origin(cls) is None
        and (dataclasses.is_dataclass(cls) or _is_typed_dict(cls) or is_pydantic_class(cls))
    )


def _dataclass_fields(cls: Any, hints: dict[str, Any]) -> Iterator[Field]:
    fields = dataclasses.fields(cls)
    for name, parameter in inspect.signature(cls).parameters.items():
        is_required = parameter.default is parameter.empty and "VAR" not in parameter.kind.name
        if is_required and all(field.name != name for field in fields):
            raise TypeError(f"{cls.__name__}() needs {name}, which is not a field, so no record could be read")
    for field in fields:
        default = made_by(field.default_factory) if field.default is dataclasses.MISSING else field.default
        yield Field(field.name, hints[field.name], default)


def _typed_dict_fields(cls: Any, hints: dict[str, Any]) -> Iterator[Field]:
    for name, hint in hints.items():
        # __required_keys__ does not see into postponed annotations.
        marker = getattr(typing.get_origin(hint), "_name", None)
        if marker == "NotRequired" or (marker != "Required" and name not in cls.__required_keys__):
            yield Field(name, hint, None, may_be_absent=True)
        else:
            yield Field(name, hint)


def _record_binding(cls: Any, fields: list[Field], absent_if_null: list[str]) -> Binding:
    names = [field.name for field in fields]
    if _is_typed_dict(cls):

        def make_dict(values: dict[str, Any]) -> Any:
            for name in absent_if_null:
                if values[name] is None:
                    del values[name]
            return values

        return Binding(dict, make_dict, dict, [field.name for field in fields if not field.may_be_absent])

    def parts(value: Any) -> dict[str, Any]:
        """Includes fields that a subclass adds, which the schema then rejects."""
        if type(value) is cls:
            return {name: getattr(value, name) for name in names}
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}

    late = [field.name for field in dataclasses.fields(cls) if not field.init]

    def make(values: dict[str, Any]) -> Any:
        rest = [(name, values.pop(name)) for name in late]
        made = cls(**values)
        for name, value in rest:
            object.__setattr__(made, name, value)
        return made

    return Binding(cls, make if late else lambda values: cls(**values), parts)


def _symbol_finder(members: dict[str, Any]) -> Callable[[Any], str | None]:
    """A row may hold a member's symbol or its value. Anything that could be either is rejected."""
    by_member = {member: name for name, member in members.items() if isinstance(member, enum.Enum)}
    plain: dict[Any, str | None] = {name: name for name in members}
    for member, name in by_member.items():
        if isinstance(member.value, (str, int)):
            plain[member.value] = name if plain.get(member.value, name) == name else None
    return lambda value: by_member[value] if isinstance(value, enum.Enum) and value in by_member else plain.get(value)


def _attributes_in(metadata: Iterable[Any]) -> dict[str, Any]:
    return {name: value for one in metadata if isinstance(one, Avro) for name, value in one._attributes.items()}  # noqa: SLF001


def _unwrapped(hint: Any) -> tuple[Any, dict[str, Any]]:
    """A hint without Annotated, NewType and their like, and the attributes that it was annotated with."""
    attributes: dict[str, Any] = {}
    while True:
        origin = typing.get_origin(hint)
        if origin is typing.Annotated:
            hint, *metadata = typing.get_args(hint)
            attributes = {**_attributes_in(metadata), **attributes}
        elif getattr(origin, "_name", None) in ("Required", "NotRequired", "ReadOnly", "Final"):
            hint = typing.get_args(hint)[0]
        elif hasattr(hint, "__supertype__"):
            hint = hint.__supertype__
        elif type(hint).__name__ == "TypeAliasType":
            hint = hint.__value__
        else:
            return (type(None) if hint is None else hint), attributes


def _full_name(named: dict[str, Any]) -> str:
    name: str = named["name"]
    return name if "." in name or not named["namespace"] else f"{named['namespace']}.{name}"


def _checked_name(name: Any, where: str) -> str:
    if not (isinstance(name, str) and is_avro_name(name)):
        raise TypeError(
            f"{where}: Avro cannot represent {name!r}; its names may contain only ASCII letters, digits and _"
        )
    return name


class _Deriver:
    """A type is a dict as Avro writes it, or a list for a union. All uses of a named type share one dict."""

    def __init__(self, shapes: Shapes | None) -> None:
        self._shapes = shapes
        self.bindings: dict[str, Binding] = {}  # by full name
        self._named: dict[Any, dict[str, Any]] = {}  # by class
        self._names: set[str] = set()
        self._defaults: list[tuple[dict[str, Any], Any, str]] = []

    def derive(self, cls: type) -> Any:
        top = self._type(cls if self._shapes is None else self._shapes.hint, cls.__name__, "")
        for field, value, where in self._defaults:  # all types are complete by now
            try:
                index, field["default"] = self._first_fit(field["type"], value)
            except ValueError:
                raise TypeError(f"{where}: its default {value!r:.50} does not fit its type") from None
            if index:  # Avro wants the default's branch first
                field["type"].insert(0, field["type"].pop(index))
        return _written(top, "", set())

    def _type(self, hint: Any, where: str, namespace: str, outer: Mapping[str, Any] = {}) -> Any:
        hint, attributes = _unwrapped(hint)
        attributes.update(outer)
        origin, arguments = typing.get_origin(hint), typing.get_args(hint)
        if origin in _UNIONS or (origin is typing.Literal and None in arguments):
            if origin is typing.Literal:
                literal: Any = typing.Literal
                arguments = (None, literal[tuple(argument for argument in arguments if argument is not None)])
            return _union(self._type(argument, where, namespace, attributes) for argument in arguments)
        if isinstance(hint, type) and hint in _SCALARS:
            return _scalar(hint, {} if hint is type(None) else attributes, where)
        if attributes:
            raise TypeError(
                f"{where}: {hint!r} takes no {', '.join(attributes)} here; annotate the type of its items, or give a "
                "class the attribute __avro__"
            )
        if origin in (list, Sequence) and arguments:
            return {"type": "array", "items": self._type(arguments[0], where, namespace)}
        if origin in (dict, Mapping) and arguments and _unwrapped(arguments[0])[0] is str:
            return {"type": "map", "values": self._type(arguments[1], where, namespace)}
        if origin is typing.Literal:
            name = re.sub(r"\W", "_", where)
            return self._enum(
                hint, {"name": name, "namespace": namespace}, {symbol: symbol for symbol in arguments}, where
            )
        if origin is None and isinstance(hint, type) and issubclass(hint, enum.Enum):
            members = {member.name if self._shapes is None else member.value: member for member in hint}
            return self._enum(hint, _names_of(hint, namespace), members, where)
        if self._shapes is None and is_pydantic_class(hint):
            raise _HasPydanticClass
        if is_record_class(hint):
            return self._record(hint, namespace)
        raise TypeError(f"{where}: Avro cannot represent {hint!r}; expects {_FORMS}")

    def _declare(self, key: Any, named: dict[str, Any]) -> str:
        name = _full_name(named)
        if name in self._names:
            raise TypeError(f'two types are called {name}; give one the attribute __avro__ = ottla.Avro(name="...")')
        self._names.add(name)
        self._named[key] = named
        return name

    def _enum(self, hint: Any, names: dict[str, Any], members: dict[str, Any], where: str) -> Any:
        cls = hint if isinstance(hint, type) else str
        key = (where, hint) if cls is str else hint
        if key not in self._named:
            symbols = [_checked_name(symbol, where) for symbol in members]
            name = self._declare(key, {"type": "enum", **names, "symbols": symbols})
            self.bindings[name] = Binding(cls, members.__getitem__, _symbol_finder(members))
        return self._named[key]

    def _record(self, cls: Any, namespace: str) -> Any:
        if cls in self._named:
            return self._named[cls]
        record = {"type": "record", **_names_of(cls, namespace), "fields": []}
        name = self._declare(cls, record)
        fields, absent_if_null = self._fields_of(cls), []
        for field in fields:
            where = f"{name.rpartition('.')[2]}.{field.name}"
            hint, attributes = _unwrapped(field.hint)
            own: dict[str, Any] = {key: attributes.pop(key) for key in ("aliases", "doc") if key in attributes}
            if field.aliases:
                own["aliases"] = list(dict.fromkeys([*own.get("aliases", ()), *field.aliases]))
            made = self._type(hint, where, name.rpartition(".")[0], attributes)
            if field.may_be_absent and not (isinstance(made, list) and made[0]["type"] == "null"):
                made = _union([_SCALARS[type(None)], made])
                absent_if_null.append(field.name)
            record["fields"].append({"name": _checked_name(field.name, where), "type": made, **own})
            if field.default is not NO_DEFAULT:
                self._defaults.append((record["fields"][-1], field.default, where))
        bind = _record_binding if self._shapes is None else self._shapes.binding
        self.bindings[name] = bind(cls, fields, absent_if_null)
        return record

    def _fields_of(self, cls: Any) -> list[Field]:
        if self._shapes is not None:
            return list(self._shapes.fields(cls))
        known = {**vars(cls), **{named.__name__: named for named in self._named if isinstance(named, type)}}
        try:
            local = {name: named for name, named in known.items() if isinstance(named, type)}
            hints = typing.get_type_hints(cls, localns=local, include_extras=True)
        except NameError as error:
            raise TypeError(f"{cls.__name__}: {error}; define that type at the top level of its module") from None
        return list((_typed_dict_fields if _is_typed_dict(cls) else _dataclass_fields)(cls, hints))

    def _first_fit(self, avro: Any, value: Any) -> tuple[int, Any]:
        """The first branch that has this value, and the value as a default of Avro. A ValueError if there is none."""
        branches = list(enumerate(avro if isinstance(avro, list) else [avro]))
        if type(value) is int:
            branches.sort(key=lambda pair: pair[1]["type"] in ("float", "double"))
        for index, branch in branches:
            try:
                return index, self._default(branch, value)
            except ValueError:
                continue
        raise ValueError

    def _default(self, avro: dict[str, Any], value: Any) -> Any:
        kind = avro["type"]
        if "logicalType" in avro:
            return _logical_default(avro, value)
        if kind == "array" and isinstance(value, (list, tuple)):
            return [self._first_fit(avro["items"], element)[1] for element in value]
        if kind == "map" and isinstance(value, Mapping) and all(isinstance(key, str) for key in value):
            return {key: self._first_fit(avro["values"], element)[1] for key, element in value.items()}
        cls = value.cls if isinstance(value, Serialized) else type(value)
        if kind in ("record", "enum") and issubclass(cls, (binding := self.bindings[_full_name(avro)]).cls):
            if (parts := binding.parts(value)) is None or kind == "enum":
                return self._default({"type": "string"}, parts)
            return {
                field["name"]: self._first_fit(field["type"], parts.get(field["name"]))[1] for field in avro["fields"]
            }
        if kind == "bytes" and isinstance(value, bytes):
            return value.decode("latin-1")
        if kind in ("float", "double") and type(value) in (int, float):
            return float(value) if math.isfinite(value) else str(value).replace("inf", "Infinity").replace("nan", "NaN")
        if type(value) is {"null": type(None), "boolean": bool, "int": int, "long": int, "string": str}.get(kind):
            return value
        raise ValueError


def _names_of(cls: type, namespace: str) -> dict[str, Any]:
    """The module is not part of the name, because moving a class must not change its schema."""
    generic = getattr(cls, "__pydantic_generic_metadata__", {}).get("origin")
    name = cls.__name__
    if generic is not None:  # Page[list[shop.Order]] is called Page_list_Order
        name = "_".join(re.findall(r"\w+", re.sub(r"[\w<>]+\.", "", name)))
    return {"name": name, "namespace": namespace, **_attributes_in([vars(generic or cls).get("__avro__")])}


def _scalar(hint: type, attributes: dict[str, Any], where: str) -> dict[str, Any]:
    made = {**_SCALARS[hint], **({"type": "int"} if attributes.get("logicalType") == "time-millis" else {})}
    kinds = {int: ("int", "long"), float: ("float", "double")}.get(hint, (made["type"],))
    made.update(attributes)
    if made["type"] not in kinds or not re.fullmatch(_LOGICAL_TYPES.get(hint, ""), made.get("logicalType", "")):
        raise TypeError(f"{where}: a {hint.__name__} cannot be the Avro type {made}")
    if hint is decimal.Decimal and not 0 <= made["scale"] <= made["precision"]:
        raise TypeError(f"{where}: a scale of {made['scale']} does not fit a precision of {made['precision']}")
    return made


def _union(parts: Iterable[Any]) -> list[Any]:
    """Null comes first."""
    flat = [branch for part in parts for branch in (part if isinstance(part, list) else [part])]
    return [branch for branch in flat if branch["type"] == "null"][:1] + [
        branch for branch in flat if branch["type"] != "null"
    ]


def _logical_default(avro: dict[str, Any], value: Any) -> Any:
    logical = avro["logicalType"]
    if logical == "uuid" and isinstance(value, uuid.UUID):
        return str(value)
    if logical == "date" and type(value) is datetime.date:
        return (value - datetime.date(1970, 1, 1)).days
    if logical == "decimal" and type(value) in (decimal.Decimal, int) and decimal.Decimal(value).is_finite():
        numerator, denominator = value.as_integer_ratio()
        unscaled, rest = divmod(numerator * 10 ** avro["scale"], denominator)
        if not rest and abs(unscaled) < 10 ** avro["precision"]:
            return unscaled.to_bytes(unscaled.bit_length() // 8 + 1, "big", signed=True).decode("latin-1")
    if logical.startswith("time-") and isinstance(value, datetime.time):
        value, logical = datetime.datetime.combine(datetime.date(1970, 1, 1), value), f"local-timestamp-{logical[5:]}"
    if "timestamp" in logical and isinstance(value, datetime.datetime):
        zone = None if logical.startswith("local") else datetime.UTC
        if (zone is None) == (value.tzinfo is None):
            micros = (value - datetime.datetime(1970, 1, 1, tzinfo=zone)) // datetime.timedelta(microseconds=1)
            units, rest = divmod(micros * 1000, {"millis": 10**6, "micros": 1000, "nanos": 1}[logical.split("-")[-1]])
            if not rest:
                return units
    raise ValueError


def _written(avro: Any, namespace: str, defined: set[str]) -> Any:
    """Defines each named type at its first use."""
    if isinstance(avro, list):
        return [_written(branch, namespace, defined) for branch in avro]
    made = dict(avro)
    if "name" in avro:
        name = _full_name(avro)
        if name in defined:
            return name
        defined.add(name)
        if avro["namespace"] == namespace:
            del made["namespace"]
        namespace = name.rpartition(".")[0]
    made.update({key: _written(avro[key], namespace, defined) for key in ("items", "values") if key in avro})
    if "fields" in avro:
        made["fields"] = [{**field, "type": _written(field["type"], namespace, defined)} for field in avro["fields"]]
    return made["type"] if len(made) == 1 else made


def avro_of(cls: type) -> tuple[Any, dict[str, Binding], Shapes | None]:
    """The schema, the classes of its named types, and Pydantic's view if the class is or contains one of Pydantic's.

    A TypeError names the field that Avro cannot represent.
    """
    try:
        deriver = _Deriver(None)
        return deriver.derive(cls), deriver.bindings, None
    except _HasPydanticClass:
        pass
    deriver = _Deriver(shapes := Shapes(cls))
    return deriver.derive(cls), deriver.bindings, shapes
