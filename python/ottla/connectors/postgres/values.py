"""Turns PostgreSQL's text of a value into the JSON of a column's type, without changing the value.

The JSON is what `json_values.write` gives for the same value. Compaction depends on that, as it compares a key's bytes.
DuckDB could do this, but planning a statement costs more than converting hundreds of rows here.
"""

from __future__ import annotations

import array
import base64
import datetime
import json
import math
import re
from collections.abc import Callable
from json.encoder import encode_basestring

from ottla.sql import database
from ottla.sql.serialization.json_values import Form, digits, has_zone
from ottla.sql.serialization.widening import RANGES, scale, widens

Write = Callable[[str], str | None]
"""It returns None if the type cannot hold the value, and never raises."""

_DATE, _TIME = r"(\d{4}-\d\d-\d\d)", r"((?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d)(\.\d{1,6})?"
_match_date, _match_time, _match_timestamp, _match_number, _match_float, _match_blob, _match_uuid = (
    re.compile(pattern, re.ASCII).fullmatch
    for pattern in (
        _DATE,
        _TIME,
        rf"{_DATE}(?: {_TIME}(?:\+00)?)?",
        r"(-?)(0|[1-9]\d*)(?:\.(\d*))?",
        r"(?i)\s*[-+]?((\d+\.?\d*|\.\d+)(e[-+]?\d+)?|nan|inf|infinity)\s*",
        r"\\x[0-9a-f]*",
        r"(?i)(\w{8})(\w{4})(\w{4})(\w{4})(\w{12})".replace(r"\w", "[0-9a-f]"),
    )
)
_ELEMENT = re.compile(r'(?s)"((?:[^"\\]++|\\.)*+)"|([^,{}]+)')
_ESCAPE = re.compile(r"(?s)\\(.)")
_CONTROL = re.compile(r"\\\\|\\u(00..)")
_SURROGATE = re.compile(r"\\u[dD][89a-fA-F]")
_BOOLEANS = {
    **dict.fromkeys(("t", "true", "y", "yes", "1"), "true"),
    **dict.fromkeys(("f", "false", "n", "no", "0"), "false"),
}
_AVRO_DIGITS_MAX = 38


def writer(natural: str, type: str, form: Form) -> Write:
    """The conversion to `type` for a column whose own type is `natural`. The form "typed" is for Avro."""
    if type.endswith("[]"):
        return _array(writer(natural.removesuffix("[]"), type.removesuffix("[]"), form))
    if type == "VARCHAR":
        return _string
    if type == "JSON":
        return _json(is_valid=natural == type, is_quoted=form != "json")
    if type in ("FLOAT", "DOUBLE"):
        return _float(type, form, may_round=not widens(natural, type))
    if scale(type) is not None:
        return _exact_number(natural, type, form)
    if type == "DATE" or type.startswith("TIMESTAMP"):
        return _moment(type, form)
    return {"BOOLEAN": _boolean, "UUID": _uuid, "BLOB": _blob, "TIME": _time}.get(type, _nothing)


def _nothing(text: str) -> None:
    return None


def _string(text: str) -> str:
    quoted = encode_basestring(text)
    if "\\u00" not in quoted:
        return quoted
    return _CONTROL.sub(lambda found: f"\\u{found[1].upper()}" if found[1] else found[0], quoted)  # as DuckDB has it


def _boolean(text: str) -> str | None:
    return _BOOLEANS.get(text.lower())


def _uuid(text: str) -> str | None:
    found = _match_uuid((text[1:-1] if text[:1] == "{" and text[-1] == "}" else text).replace("-", ""))
    return f'"{"-".join(found.groups()).lower()}"' if found else None


def _blob(text: str) -> str | None:
    if len(text) % 2 or not _match_blob(text):
        return None
    return f'"{base64.b64encode(bytes.fromhex(text[2:])).decode()}"'


def _json(*, is_valid: bool, is_quoted: bool) -> Write:
    def refuse(name: str) -> None:
        raise ValueError(name)

    parse = json.JSONDecoder(parse_int=len, parse_constant=refuse, object_pairs_hook=list).decode

    def write(text: str) -> str | None:
        if not is_valid or _SURROGATE.search(text):  # the type json allows half of a pair, but no reader does
            try:
                json.dumps(parse(text), ensure_ascii=False).encode()
            except ValueError, RecursionError:
                return None
        return _string(text) if is_quoted else text

    return write


def _exact_number(natural: str, type: str, form: Form) -> Write:
    places = scale(type) or 0
    is_decimal = type.startswith("DECIMAL")
    most = 10 ** (digits(type)[0] if is_decimal else _AVRO_DIGITS_MAX) - 1
    low, high = (-most, most) if is_decimal or (type, form) == ("HUGEINT", "typed") else RANGES[type]

    def write(text: str) -> str | None:
        if not (found := _match_number(text)):
            return None
        sign, whole, fraction = found.groups("")
        fraction = fraction.rstrip("0").ljust(places, "0")
        if len(fraction) > places or len(whole) > _AVRO_DIGITS_MAX + 1:
            return None
        if not low <= (number := int(sign + whole + fraction)) <= high:
            return None
        return f"{sign if number else ''}{whole}{'.' if places else ''}{fraction}"

    if scale(natural) != places or not widens(natural, type):
        return write
    return str if natural in RANGES else lambda text: None if text == "NaN" else text


def _float(type: str, form: Form, *, may_round: bool) -> Write:
    is_key, is_single = form == "key", type == "FLOAT"

    def write(text: str) -> str | None:
        if may_round and not _match_float(text):
            return None
        number = float(text)
        if may_round:
            held = (_single(number), _shortest_single(number)) if is_single else (number,)
            if (kept := next((it for it in held if _significant(repr(it)) == _significant(text)), None)) is None:
                return None
            number = kept
        if math.isfinite(number) and is_key:
            return _single_key(number + 0.0) if is_single else repr(number + 0.0)  # in a key, -0 is 0
        if math.isfinite(number):
            return repr(number)
        return '"NaN"' if math.isnan(number) else '"Infinity"' if number > 0 else '"-Infinity"'

    return write


def _single_key(number: float) -> str:
    """This is slow, but only DuckDB knows for which FLOAT it prints more digits than are needed."""
    with database.for_types().cursor() as db:
        return str(db.execute(f"SELECT '{number!r}'::FLOAT::VARCHAR").fetchall()[0][0])


def _single(number: float) -> float:
    return array.array("f", [number])[0]


def _shortest_single(number: float) -> float:
    """The number with the fewest digits that stands for the same FLOAT."""
    single = _single(number)
    shorter = (float(f"{single:.{count}g}") for count in range(1, 10))
    return next((it for it in shorter if _single(it) == single), single)


def _significant(number: str) -> str:
    return re.sub("[eE].*|[^0-9]", "", number).strip("0")


def _time(text: str) -> str | None:
    found = _match_time(text)
    return f'"{found[1]}{(found[2] or "").rstrip("0").rstrip(".")}"' if found else None


def _moment(type: str, form: Form) -> Write:
    """Years outside 1 to 9999 are refused, and so are a zone other than UTC and the time of a DATE."""
    most = 2**31 - 1 if type == "DATE" else 2**63 - 1  # DuckDB reads these numbers in Avro as infinite
    infinite = {f"{sign}infinity": f"{sign}{most}" if form == "typed" else f'"{sign}infinity"' for sign in ("", "-")}
    is_date, zone, parse = type == "DATE", "Z" if has_zone(type) else "", datetime.date.fromisoformat

    def write(text: str) -> str | None:
        if not (found := _match_date(text) if is_date else _match_timestamp(text)):
            return infinite.get(text)
        try:
            parse(found[1])
        except ValueError:
            return None
        if is_date:
            return f'"{text}"'
        date, time, fraction = found.groups()
        return f'"{date}T{time or "00:00:00"}{fraction.rstrip("0").rstrip(".") if fraction else ""}{zone}"'

    return write


def _array(write_item: Write) -> Write:
    """An array with a second dimension begins with two braces, and one whose first index is not 1 with a bracket."""

    def write(text: str) -> str | None:
        if not text.startswith("{") or text.startswith("{{"):
            return None
        items = []
        for quoted, plain in _ELEMENT.findall(text):
            item = "null" if plain == "NULL" else write_item(plain or _ESCAPE.sub(r"\1", quoted))
            if item is None:
                return None
            items.append(item)
        return f"[{','.join(items)}]"

    return write
