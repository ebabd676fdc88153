"""Lets Pydantic validate and serialize the values of a type. Only a program that has such a type imports Pydantic."""

from __future__ import annotations

import dataclasses
import functools
import json
import warnings
from collections.abc import Callable, Iterator
from typing import Any, overload


def is_pydantic_class(cls: Any) -> bool:
    """A model, or a dataclass of Pydantic."""
    return isinstance(cls, type) and hasattr(cls, "__pydantic_serializer__")


@functools.lru_cache(maxsize=256)
def _class_adapter(cls: type) -> Any:
    return _adapter(cls)


def _adapter(hint: Any) -> Any:
    try:
        import pydantic
    except ModuleNotFoundError as error:
        raise ModuleNotFoundError("ottla.Json needs Pydantic: pip install pydantic", name="pydantic") from error

    if tuple(map(int, pydantic.VERSION.split(".")[:2])) < (2, 12):
        raise TypeError(f"this needs Pydantic 2.12 or later, not {pydantic.VERSION}")
    try:
        if hasattr(hint, "model_rebuild"):
            hint.model_rebuild()
        adapter = pydantic.TypeAdapter(hint)
        adapter.rebuild()
    except (pydantic.PydanticUserError, NameError) as error:
        raise TypeError(f"Pydantic cannot use {hint!r}: {error}") from None
    return adapter


def json_value_of(value: Any) -> Any:
    """What Pydantic writes for an object of one of its classes, in Python's types."""
    cls: Any = type(value)
    # A plain dataclass inherits the serializer of its base, which does not know the fields that it adds.
    own = vars(cls).get("__pydantic_serializer__")
    dump = _class_adapter(cls).dump_python if own is None else own.to_python
    return Model.dumped(functools.partial(dump, mode="json"), value)


class Model:
    """A type as Pydantic handles it. An invalid value raises a ValueError."""

    def __init__(self, hint: Any) -> None:
        self.adapter = _adapter(hint)
        self._cls = hint if isinstance(hint, type) else None
        config = getattr(hint, "model_config", None) or getattr(hint, "__pydantic_config__", {})
        # By default Pydantic ignores an unknown key, so a misspelt column would be stored as a default.
        self._extra = None if "extra" in config else "forbid"

    def checked(self, value: Any) -> tuple[Any, Any]:
        """Returns an object of the type, and its adapter. Anything else, such as the row of a table, is validated."""
        cls: Any = type(value)
        if cls is self._cls:
            return value, self.adapter
        if self._cls in cls.__mro__ and (is_pydantic_class(cls) or dataclasses.is_dataclass(cls)):
            return value, _class_adapter(cls)  # a subclass may add fields, or hide more
        return self.adapter.validate_python(value, extra=self._extra), self.adapter

    @staticmethod
    def dumped[T](dump: Callable[..., T], value: Any) -> T:
        """Where Pydantic would warn of a value that does not fit its field, this raises."""
        from pydantic_core import PydanticSerializationError

        try:
            return dump(value, by_alias=True, warnings="error")
        except PydanticSerializationError as error:
            raise ValueError(str(error)) from error

    def to_json(self, value: Any) -> bytes:
        value, adapter = self.checked(value)
        return self.dumped(adapter.dump_json, value)  # type: ignore[no-any-return]


def _unread_keys(schema: Any, by_name: bool = False) -> Iterator[tuple[str, list[str]]]:
    """For each field with a default whose written key validation ignores: that key, and the accepted ones."""
    if isinstance(schema, (list, tuple)):
        for part in schema:
            yield from _unread_keys(part, by_name)
    if not isinstance(schema, dict):
        return
    if isinstance(schema.get("type"), str) and "config" in schema:
        by_name = bool(schema["config"].get("validate_by_name"))
    fields = schema.get("fields") if schema.get("type") in ("model-fields", "typed-dict", "dataclass-args") else None
    for name, field in fields.items() if isinstance(fields, dict) else ((each["name"], each) for each in fields or ()):
        alias = field.get("validation_alias", name)
        paths = [[alias]] if isinstance(alias, str) else alias if isinstance(alias[0], list) else [alias]
        accepted = [path[0] for path in paths] + ([name] if by_name else [])
        written = field.get("serialization_alias", name)
        if written not in accepted and field["schema"]["type"] == "default" and not field.get("serialization_exclude"):
            yield written, accepted
    yield from _unread_keys([part for key, part in schema.items() if key not in ("default", "metadata")], by_name)


def _json_reader(adapter: Any) -> Callable[[bytes], Any]:
    def text_of(key: str) -> bytes:
        return json.dumps(key, ensure_ascii=False).encode() + b":"

    unread = [(key, text_of(key), [*map(text_of, accepted)]) for key, accepted in _unread_keys(adapter.core_schema)]

    def read(data: bytes) -> Any:
        for key, written, accepted in unread:
            if written in data and not any(text in data for text in accepted):
                text = (
                    f'the record has "{key}", but Pydantic reads that field by another name, so the field gets its '
                    "default"
                )
                warnings.warn(f"{text}; give the field one `alias` for both directions", stacklevel=2)
        return adapter.validate_json(data)

    return read if unread else adapter.validate_json


class Json[T](tuple[Callable[[object], bytes], Callable[[bytes], T]]):
    """The serde for a Pydantic model as plain JSON, without a schema registry. It also accepts any other type that
    Pydantic supports, such as a dataclass, `list[Order]` or a union of models.

    Values are written as with `model_dump_json(by_alias=True)`, and read as with `model_validate_json`. If you send a
    dict, it is validated first.

    >>> import pydantic
    >>> class Order(pydantic.BaseModel):
    ...     total_cents: int = pydantic.Field(alias="totalCents")
    >>> orders = kafka.topic("orders", value=ottla.Json(Order))
    >>> _ = orders.send(Order(totalCents=1990))
    >>> [(record.value, record.value_bytes) for record in orders.read()]
    [(Order(total_cents=1990), b'{"totalCents":1990}')]
    """

    _hint: Any

    @overload
    def __new__(cls, model: type[T]) -> Json[T]: ...
    @overload
    def __new__(cls, model: Any) -> Json[Any]: ...
    def __new__(cls, model: Any) -> Json[Any]:
        used = Model(model)
        made: Json[Any] = tuple.__new__(cls, (used.to_json, _json_reader(used.adapter)))
        made._hint = model
        return made

    def __reduce__(self) -> tuple[Any, ...]:
        return Json, (self._hint,)

    def __repr__(self) -> str:
        return f"ottla.Json({self._hint.__name__ if isinstance(self._hint, type) else self._hint})"
