"""One text for each value, however PostgreSQL, DuckDB or a JSON file spells it.

Nothing here is shared with the connectors' conversions, so a value that they alter gets another text. PostgreSQL
accepts these texts as input.
"""

from __future__ import annotations

import base64
import decimal
import json
import struct
from collections.abc import Callable
from typing import Any

Value = str | list[Any] | None
"""What a reader gives: a text, or a list of values. Bytes are written as in PostgreSQL."""

_EXACT = decimal.Context(prec=decimal.MAX_PREC, Emax=decimal.MAX_EMAX, Emin=decimal.MIN_EMIN)
_MALFORMED = ValueError, ArithmeticError, RecursionError
_BOOLEANS = {"t": "true", "f": "false", "1": "true", "0": "false"}


class _Number(str):
    """A number in JSON, with all its digits."""


def parse_json(text: str | bytes) -> Any:
    """An object becomes a tuple of pairs, because it may repeat a name."""
    return json.loads(text, parse_int=_Number, parse_float=_Number, object_pairs_hook=tuple)


def from_json(type: str, parsed: Any) -> Value:
    """The value that a part of `parse_json` stands for in a column of this type."""
    if parsed is None:
        return None
    if type.endswith("[]") and isinstance(parsed, list):
        return [from_json(type[:-2], item) for item in parsed]
    if type == "JSON" or not isinstance(parsed, str):
        return _write_json(parsed)
    if type == "BLOB":
        return _or_unchanged(lambda text: "\\x" + base64.b64decode(text, validate=True).hex())(parsed)
    return str(parsed)


def normalizer(type: str, *, is_converted: bool = False, has_one_null: bool = False) -> Callable[[Any], str]:
    """Returns the function for the values of a column, other than NULL.

    is_converted   the option `types` has chosen this type, so the database may have more digits than a FLOAT
    has_one_null   the target cannot tell JSON's null from NULL, for which the function then returns None
    """
    if type.endswith("[]"):
        return _list(normalizer(type[:-2], is_converted=is_converted, has_one_null=True))
    normalize: Callable[[str], Any] | None = None
    if type.startswith("DECIMAL") or type.endswith(("INT", "INTEGER")):
        normalize = _number
    elif type.startswith(("TIME", "DATE")):
        normalize = _time
    elif type in ("FLOAT", "DOUBLE"):
        normalize = _float if type == "FLOAT" and not is_converted else lambda text: repr(float(text))
    elif type == "JSON":
        normalize = (lambda text: None if text.strip() == "null" else _json(text)) if has_one_null else _json
    elif type == "BOOLEAN":
        normalize = lambda text: _BOOLEANS.get(text.lower(), text.lower())  # noqa: E731
    elif type in ("UUID", "BLOB"):
        normalize = str.lower
    return str if normalize is None else _or_unchanged(normalize)


def _or_unchanged(normalize: Callable[[str], str]) -> Callable[[Any], str]:
    """A target may hold anything. What is no value of the type keeps its text, and so differs."""

    def apply(value: Any) -> str:
        try:
            return normalize(value) if isinstance(value, str) else repr(value)
        except _MALFORMED:
            return str(value)

    return apply


def _list(normalize: Callable[[Any], str]) -> Callable[[Any], str]:
    def item(value: Value) -> str:
        text = None if value is None else normalize(value)
        return "NULL" if text is None else '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'

    return lambda value: "{" + ",".join(map(item, value)) + "}" if isinstance(value, list) else repr(value)


def _number(text: str) -> str:
    if text.isdigit():
        return text
    number = decimal.Decimal(text).normalize(_EXACT)
    return "0" if number.is_zero() else format(number, "f" if abs(number.adjusted()) < 200_000 else "e")


def _float(text: str) -> str:
    return repr(struct.unpack("f", struct.pack("f", float(text)))[0])


def _time(text: str) -> str:
    text = text.replace("T", " ").removesuffix("Z").removesuffix("+00")
    return (text.rstrip("0").rstrip(".") if "." in text else text).removesuffix(" 00:00:00")


def _json(text: str) -> str:
    return _write_json(parse_json(text))


def _write_json(parsed: Any) -> str:
    """Ignores spaces, escapes, and the order of different names."""
    if isinstance(parsed, tuple):
        pairs = sorted(parsed, key=lambda pair: pair[0])
        return "{" + ",".join(f"{json.dumps(name)}:{_write_json(value)}" for name, value in pairs) + "}"
    if isinstance(parsed, list):
        return "[" + ",".join(map(_write_json, parsed)) + "]"
    return _number(str(parsed)) if isinstance(parsed, _Number) else json.dumps(parsed)
