"""The parameters of statements: `?`, `$1` and `$name`.

Each one is replaced by a constant before the text is parsed. DuckDB cannot bind them, because a persistent query is
stored as text, its plan depends on its constants, and DuckDB never sees the options of a statement.
"""

from __future__ import annotations

import datetime
import decimal
import math
import numbers
import re
import uuid
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from ottla._common.validation import Parameters
from ottla._display.render import count
from ottla.errors import SqlError
from ottla.sql.database import literal
from ottla.sql.dialects import ksql, tokens

_DIGITS_MAX = 38  # of a DECIMAL
_TYPES = "None, bool, int, float, Decimal, str, bytes, date, time, datetime, timedelta, UUID, or a list or dict of them"


class _Placeholder(NamedTuple):
    start: int
    end: int
    name: str  # a name or a number; empty for `?`
    is_bare: bool  # only a value can stand here, and our own parser may expect it as one token


def bind(text: str, parameters: Parameters | None) -> str:
    """The text with a constant for each placeholder. Raises a SqlError if the two do not match."""
    given = () if parameters is None else parameters
    if isinstance(given, (str, bytes, bytearray)) or not isinstance(given, (Sequence, Mapping)):
        raise TypeError(f"parameters: expects a list for ? and $1, or a dict for $name, not {type(given).__name__}")
    places = list(_placeholders(text)) if "?" in text or "$" in text else []
    values = _by_name(text, places, given) if isinstance(given, Mapping) else _by_position(text, places, given)
    pieces, end = [], 0
    for place, value in zip(places, values):
        try:
            constant = _constant(value)
        except (ValueError, OverflowError) as error:
            raise SqlError(f"this parameter is invalid: {error}", text, place.start) from None
        # Without parentheses, a text after FROM would name a topic or a file, and NULL would be a name after DROP.
        if not (place.is_bare or constant.isdigit() or constant[0] in "[("):
            constant = f"({constant})"
        before, after = text[place.start - 1 : place.start].strip(" (="), text[place.end : place.end + 1].strip(" ),;")
        pieces += [text[end : place.start], " " * len(before), constant, " " * len(after)]  # no tokens may merge
        end = place.end
    return "".join(pieces) + text[end:]


def _placeholders(text: str) -> Iterator[_Placeholder]:
    found, nothing = tokens.scan(text), tokens.Token("", 0)
    calls = [""]  # the word before each open parenthesis
    for before, token, after in zip([nothing, *found], found, [*found[1:], nothing]):
        if token.text == "(":
            calls.append(before.word)
        elif token.text == ")" and calls[1:]:
            calls.pop()
        is_bare = before.text == "=" or calls[-1] in ksql.TAKES_CONSTANTS
        name = "" if after.gap else after.name or "".join(re.findall("^[0-9]{1,9}$", after.text))
        if (token.text == "$" and name) or (token.text == "?" and name.isdecimal()):
            yield _Placeholder(token.at, after.at + len(after.text), name, is_bare)
        elif token.text == "?":
            yield _Placeholder(token.at, token.at + 1, "", is_bare)


def _by_name(text: str, places: list[_Placeholder], given: Mapping[str, Any]) -> list[Any]:
    for place in places:
        if not place.name:
            raise SqlError("the parameters have names, so write $name instead of ?", text, place.start)
        if place.name not in given:
            raise SqlError(f"no value is given for the parameter ${place.name}", text, place.start)
    return [given[place.name] for place in places]


def _by_position(text: str, places: list[_Placeholder], given: Sequence[Any]) -> list[Any]:
    used = []
    for number, place in enumerate(places, 1):
        if bool(place.name) != bool(places[0].name):
            raise SqlError("write all parameters with ?, or all with $", text, place.start)
        if place.name and not place.name.isdecimal():
            raise SqlError(f"no value is given for the parameter ${place.name}; pass a dict", text, place.start)
        used.append(int(place.name or number))
        if not 1 <= used[-1] <= len(given):
            reason = f"no value is given for parameter {used[-1]}: the list has {count(len(given), 'value')}"
            raise SqlError(reason, text, place.start)
    if unused := set(range(1, len(given) + 1)).difference(used):
        raise SqlError(f"parameter {min(unused)} is not used; write ? for it, without quotes", text)
    return [given[number - 1] for number in used]


def _constant(value: Any, depth: int = 0) -> str:
    """An expression that works in both dialects. ksqlDB's accepts a DuckDB function only if its name is quoted."""
    if value is None:
        return "NULL"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, (numbers.Real, decimal.Decimal)):
        return _number(value)
    if isinstance(value, str):
        data = str.encode(value)  # a subclass may override what `literal` calls, as HTML markup does
        return literal(data.decode()) if tokens.is_quotable(value) else f'"decode"({_constant(data)})'
    if isinstance(value, (bytes, bytearray, memoryview)):
        return f'"unhex"({literal(value.hex())})'
    if isinstance(value, (datetime.date, datetime.time, datetime.timedelta)):
        return _time(value)
    if isinstance(value, uuid.UUID):
        return _cast(value, "UUID")
    if depth >= tokens.DEPTH_MAX:
        raise ValueError(f"lists and dicts can be nested at most {tokens.DEPTH_MAX} levels deep")
    if isinstance(value, (list, tuple)):
        items = [_constant(item, depth + 1) for item in value]
        _check_items(value)
        return f"[{', '.join(items)}]"
    if isinstance(value, Mapping):
        if not all(isinstance(name, str) and name and tokens.is_quotable(name) for name in value):
            raise ValueError(
                "a dict becomes a STRUCT, so its keys must be names; map(?, ?) builds a MAP from two lists"
            )
        return f"{{{', '.join(f'{_constant(name)}: {_constant(item, depth + 1)}' for name, item in value.items())}}}"
    raise ValueError(f"it must be {_TYPES}, not {type(value).__module__}.{type(value).__name__}")


def _check_items(items: Sequence[Any]) -> None:
    """DuckDB casts the items of a list to one type, and also the items and fields within them."""
    if len({isinstance(item, str) for item in items if item is not None}) > 1:
        raise ValueError("the items of a list must have one type, but this list mixes strings and other values")
    exact = [decimal.Decimal(int(item)) for item in items if isinstance(item, numbers.Integral)]
    exact += [item for item in items if isinstance(item, decimal.Decimal)]
    if any(isinstance(item, numbers.Real) and not isinstance(item, numbers.Integral) for item in items):
        is_rounded = any(decimal.Decimal(repr(float(item))) != item for item in exact)
    else:
        scale = max((-int(item.as_tuple().exponent) for item in exact), default=0)
        is_rounded = scale > 0 and any(item.adjusted() + 1 + scale > _DIGITS_MAX for item in exact)
    if is_rounded:
        raise ValueError("the items of a list must have one type, but no type can hold all the digits of these numbers")
    inner: dict[str, list[Any]] = {}
    for item in items:
        if isinstance(item, (list, tuple)):
            inner.setdefault("", []).extend(item)
        elif isinstance(item, Mapping):
            for name, field in item.items():
                inner.setdefault(name.lower(), []).append(field)
    for values in inner.values():
        _check_items(values)


def _number(value: Any) -> str:
    if isinstance(value, decimal.Decimal):
        scale = max(0, -int(value.as_tuple().exponent)) if value.is_finite() else math.inf
        if (digits := max(0, value.adjusted() + 1) + scale) > _DIGITS_MAX:
            raise ValueError(f"a DECIMAL must be finite and have at most {_DIGITS_MAX} digits")
        return _cast(f"{value:f}", f"DECIMAL({digits}, {scale})")
    if isinstance(value, numbers.Integral):
        if not hasattr(value, "__index__"):  # NumPy counts its durations as integers
            raise ValueError(f"a {type(value).__name__} would lose its unit; pass a timedelta")
        if not -(2**127) <= int(value) < 2**128:
            raise ValueError("an integer can have at most 128 bits")
        text = str(int(value))
    elif not math.isfinite(value):
        return _cast("NaN" if math.isnan(value) else "Infinity" if value > 0 else "-Infinity", "DOUBLE")
    else:
        text = repr(float(value))
        text += "" if "e" in text else "e0"  # without an exponent it would be a DECIMAL
    return f"({text})" if text[0] == "-" else text


def _time(value: datetime.date | datetime.time | datetime.timedelta) -> str:
    if isinstance(value, datetime.timedelta):
        if getattr(value, "nanoseconds", 0):  # pandas has them
            raise ValueError("an INTERVAL cannot hold nanoseconds")
        return _cast(f"{value.days} days {value.seconds} seconds {value.microseconds} microseconds", "INTERVAL")
    if isinstance(value, datetime.datetime):
        utc = value.replace(tzinfo=None) - (value.utcoffset() or datetime.timedelta())
        return _cast(utc.isoformat(), "TIMESTAMP_NS" if getattr(value, "nanosecond", 0) else "TIMESTAMP")
    if isinstance(value, datetime.time) and value.tzinfo is not None:
        raise ValueError("a TIME cannot have a time zone; pass a datetime")
    return _cast(value.isoformat(), "TIME" if isinstance(value, datetime.time) else "DATE")


def _cast(value: object, type: str) -> str:
    return f"CAST({literal(str(value))} AS {type})"
