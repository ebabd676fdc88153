"""How keys and values become bytes, and bytes become keys and values."""

from __future__ import annotations

import datetime
import decimal
import json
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


def _json_bytes(value: Any) -> bytes:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"), allow_nan=False, default=_plain).encode()


# Java's Long and Double: eight bytes, the highest first.
_long, _double = struct.Struct(">q"), struct.Struct(">d")


def _plain(value: Any) -> Any:
    """What JSON has no form for, in the form that `Topic.send_many` gives to the columns of a table."""
    if isinstance(value, datetime.datetime):
        utc = value if value.tzinfo is None else value.astimezone(datetime.timezone.utc).replace(tzinfo=None)
        return utc.isoformat(timespec="auto" if value.microsecond % 1000 else "milliseconds" if value.microsecond else "seconds") + ("" if value.tzinfo is None else "Z")
    if isinstance(value, (datetime.date, datetime.time)):
        return value.isoformat()
    if isinstance(value, decimal.Decimal):
        return float(value)
    raise TypeError(f"JSON has no form for {value!r:.50}, which is a {type(value).__name__}")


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

    codecs = (
        Codec("bytes", bytes_of, bytes),
        Codec("str", text_bytes, bytes.decode),
        Codec("json", _json_bytes, json.loads),
        Codec("int", packed(_long, "an int of at most 8 bytes"), lambda data: _long.unpack(data)[0]),
        Codec("float", packed(_double, "a float"), lambda data: _double.unpack(data)[0]),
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
