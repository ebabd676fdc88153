"""How keys and values become bytes, and bytes become keys and values."""

from __future__ import annotations

import datetime
import decimal
import json
import operator
import re
import struct
from collections.abc import Callable
from typing import Any, NamedTuple, TypeVar, Union

T = TypeVar("T")

CodecPair = tuple[Callable[[Any], bytes], Callable[[bytes], T]]
CodecSpec = Union[str, CodecPair[Any]]


class Codec(NamedTuple):
    name: str
    encode: Callable[[Any], bytes]
    decode: Callable[[bytes], Any]
    # What `decode` raises when the bytes are wrong. Anything else comes from a signal handler, and goes to the caller as it is.
    failures: tuple[type[Exception], ...] = (ValueError, struct.error, RecursionError)


# Java's Long and Double: eight bytes, the highest first.
_long, _double = struct.Struct(">q"), struct.Struct(">d")


class _HasDecimal(Exception):
    """The module json cannot write all digits of a Decimal."""


def _plain(value: Any) -> Any:
    """What JSON has no form for, in the form that `Topic.send_many` gives to the columns of a table."""
    if isinstance(value, datetime.datetime):
        if value != value:
            raise ValueError(f"JSON has no form for {value!r}; None becomes null")
        utc = value if value.tzinfo is None else value.astimezone(datetime.timezone.utc).replace(tzinfo=None)
        is_fine = value.microsecond % 1000 or getattr(value, "nanosecond", 0)  # pandas has nanoseconds
        return utc.isoformat(timespec="auto" if is_fine else "milliseconds" if value.microsecond else "seconds") + ("" if value.tzinfo is None else "Z")
    if isinstance(value, (datetime.date, datetime.time)):
        return value.isoformat()
    if isinstance(value, decimal.Decimal):
        raise _HasDecimal
    raise TypeError(f"JSON has no form for {value!r:.50}, which is a {type(value).__name__}")


_json_text = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), allow_nan=False, default=_plain).encode
# The module json turns keys that are numbers, booleans or None into text. Without a match it has not done so.
_find_changed_key = re.compile(r'"(?:[-0-9][-+.e0-9]*|true|false|null)":').search


def _exact_text(value: Any) -> str:
    if isinstance(value, decimal.Decimal):
        if not value.is_finite():
            raise ValueError(f"JSON has no form for {value!r}; None becomes null")
        return str(value)
    if isinstance(value, dict):
        for name in value:
            if not isinstance(name, str):
                raise TypeError(f"JSON has no form for the key {name!r:.50}, which is a {type(name).__name__}; its keys are str")
        return "{" + ",".join(f"{_json_text(name)}:{_exact_text(part)}" for name, part in value.items()) + "}"
    if isinstance(value, (list, tuple)):
        return "[" + ",".join(map(_exact_text, value)) + "]"
    return _json_text(value)


def _json_bytes(value: Any) -> bytes:
    try:
        text = _json_text(value)
        if not _find_changed_key(text):
            return text.encode()
    except _HasDecimal:
        pass
    return _exact_text(value).encode()


def _codecs(what: str) -> dict[str, Codec]:
    def refuse(expected: str, value: Any) -> TypeError:
        other = type(value).__name__ if type(value) in (str, bytes) else "json"
        return TypeError(f'{what}: expects {expected}, not {value!r:.50}; topic(..., {what}="{other}") takes other values')

    def bytes_of(value: Any) -> bytes:
        if isinstance(value, (bytes, bytearray, memoryview)):
            return bytes(value)
        raise refuse("bytes", value)

    def text_bytes(value: Any) -> bytes:
        if isinstance(value, str):
            return value.encode()
        raise refuse("a str", value)

    def packed(form: struct.Struct, expected: str) -> Callable[[Any], bytes]:
        def pack(value: Any) -> bytes:
            try:
                return form.pack(value)
            except struct.error:
                raise refuse(expected, value) from None

        return pack

    pack_double = packed(_double, "a float")

    def double_bytes(value: Any) -> bytes:
        data = pack_double(value)
        if not isinstance(value, float):
            stored, given = _double.unpack(data)[0], operator.index(value) if hasattr(value, "__index__") else value
            if stored != given and stored == stored:
                raise ValueError(f"{what}: a float cannot hold {value!r:.50} exactly; float(...) rounds it")
        return data

    codecs = (
        Codec("bytes", bytes_of, bytes),
        Codec("str", text_bytes, bytes.decode),
        Codec("json", _json_bytes, json.loads),
        Codec("int", packed(_long, "an int of at most 8 bytes"), lambda data: _long.unpack(data)[0]),
        Codec("float", double_bytes, lambda data: _double.unpack(data)[0]),
    )
    return {codec.name: codec for codec in codecs}


CODECS = {what: _codecs(what) for what in ("key", "value")}


def codec_of(spec: CodecSpec, what: str) -> Codec:
    """Returns the codec for a name, or for a pair of functions."""
    if isinstance(spec, str) and spec in CODECS[what]:
        return CODECS[what][spec]
    if isinstance(spec, tuple) and len(spec) == 2 and all(callable(part) for part in spec):
        return Codec("custom", *spec, failures=(Exception,))
    raise ValueError(f"{what}: expects {', '.join(CODECS[what])} or a pair of functions (encode, decode), not {spec!r}")
