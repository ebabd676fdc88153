"""The options of WITH (...)."""

from __future__ import annotations

import dataclasses
import datetime
import decimal
import difflib
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, NamedTuple, get_args

from ottla.sql.dialects.tokens import Reader, Token
from ottla.sql.model import SECOND, UNIT_EXPONENTS, Format, Options
from ottla.sql.serialization import patterns

UNITS = {"millisecond": 1000, "second": SECOND, "minute": 60 * SECOND, "hour": 3600 * SECOND, "day": 86400 * SECOND}
DURATION_MAX = 36500 * UNITS["day"]
COUNT_MAX = 2**31 - 1

_DURATIONS = dict(zip(("ms", "s", "m", "h", "d"), UNITS.values()), **UNITS, **{f"{k}s": v for k, v in UNITS.items()})
_SIZES = {
    f"{prefix}{binary}b": base**power
    for power, prefix in enumerate("kmgt", 1)
    for binary, base in (("", 1000), ("i", 1024))
}


def _amount(text: str, units: Mapping[str, int], wanted: str) -> int:
    found = re.fullmatch(r"([0-9]{1,18}(?:\.[0-9]{1,9})?) *([a-z]+)", text.lower())
    if not found or found[2] not in units:
        raise ValueError(wanted)
    return int(decimal.Decimal(found[1]) * units[found[2]])


def duration(text: str) -> int:
    """Parses a duration such as `5s` into microseconds. Raises ValueError."""
    amount = _amount(text, _DURATIONS, "a duration such as '500ms', '5s', '10m', '1h' or '7d'")
    if amount > DURATION_MAX:
        raise ValueError(f"at most {DURATION_MAX // UNITS['day']} days")
    return amount


def _idle(text: str) -> int | None:
    try:
        return None if text.lower() == "never" else duration(text)
    except ValueError as error:
        raise ValueError(f"{error}, or 'never'") from None


def _size(text: str) -> int:
    return _amount(text, _SIZES, "a size such as '500MB' or '2GiB'")


def _count(text: str) -> int:
    if not re.fullmatch("[0-9]{1,10}", text) or not 1 <= int(text) <= COUNT_MAX:
        raise ValueError(f"a whole number from 1 to {COUNT_MAX}")
    return int(text)


def one_of(*choices: str) -> Callable[[str], str]:
    def choose(text: str) -> str:
        if text.lower() not in choices:
            raise ValueError("one of " + ", ".join(map(repr, choices)))
        return text.lower()

    return choose


def _start(text: str) -> str:
    if text.lower() in ("earliest", "latest"):
        return text.lower()
    try:
        duration(text[1:]) if text.startswith("-") else datetime.datetime.fromisoformat(text)
    except ValueError:
        raise ValueError(
            "'earliest', 'latest', a relative time such as '-1h', or a time such as '2026-01-31 12:00'"
        ) from None
    return text


def _topic(text: str) -> str:
    if not text:
        raise ValueError("the name of a topic")
    return text


def _delimiter(text: str) -> str:
    text = {"SPACE": " ", "TAB": "\t"}.get(text.upper(), text)
    if len(text) != 1 or text in '"\r\n':
        raise ValueError("one character other than a quote or a line break, or 'SPACE' or 'TAB'")
    return text


def _pattern(text: str) -> str:
    try:
        patterns.parsing(text)
    except ValueError as error:
        raise ValueError(f"a pattern such as 'yyyy-MM-dd HH:mm:ssXXX', but {error}") from None
    return text


class Option(NamedTuple):
    fields: tuple[str, ...]  # of Relation, Options or Create
    convert: Callable[[str], Any]  # its ValueError says what would be right


_format = one_of(*get_args(Format))

OPTIONS = {
    "kafka_topic": Option(("topic",), _topic),
    "partitions": Option(("partitions",), _count),
    "replicas": Option(("replicas",), _count),
    "value_format": Option(("value_format",), _format),
    "key_format": Option(("key_format",), _format),
    "format": Option(("key_format", "value_format"), _format),
    "timestamp": Option(("timestamp",), lambda text: text.strip('`"')),
    "timestamp_format": Option(("timestamp_format",), _pattern),
    "timestamp_unit": Option(("timestamp_unit",), one_of(*UNIT_EXPONENTS)),
    "wrap_single_value": Option(("wraps",), lambda text: one_of("true", "false")(text) == "true"),
    "key_delimiter": Option(("key_delimiter",), _delimiter),
    "value_delimiter": Option(("value_delimiter",), _delimiter),
    "window_type": Option(("window_type",), one_of("tumbling", "hopping", "session")),
    "window_size": Option(("window",), duration),
    "ahead_max": Option(("ahead_max",), duration),
    "grace": Option(("grace",), duration),
    "start": Option(("start",), _start),
    "idle": Option(("idle",), _idle),
    "max_delay": Option(("max_delay",), duration),
    "retention": Option(("retention",), duration),
    "on_error": Option(("on_error",), one_of("dead_letter", "stop")),
    "memory_limit": Option(("memory_limit",), _size),
    "state_max": Option(("state_max",), _size),
    "batch_max": Option(("batch_max",), _count),
    "tasks": Option(("tasks",), _count),
}
OF_QUERY = tuple(field.name for field in dataclasses.fields(Options))

_INSTEAD = {  # options of ksqlDB, by a pattern for their names
    "topic": "it is called kafka_topic",
    "key": "write KEY or PRIMARY KEY after the type of the column",
    "retention_ms|cleanup_policy": "create the topic with that setting first",
    ".*schema_(id|full_name)": "a record names its own schema, and a query registers the schema of its result",
    "query_id": "a query is named after what it writes",
}


def suggest(wrong: str, names: Iterable[str]) -> str:
    """The end of a message: the name that was probably meant, or all names."""
    names = list(names)
    close = difflib.get_close_matches(wrong, names, 1)
    return f"; did you mean {close[0]}?" if close else f"; the choices are {', '.join(names)}"


def pairs(reader: Reader) -> Iterator[tuple[str, str, Token, Token]]:
    """Reads WITH (...) if it comes next. Yields the name and the value of each option, and then their tokens."""
    if not reader.sees("WITH ("):
        return
    reader.pop()
    for item in reader.group().items():
        first = item.next
        name = (item.pop().text[1:-1] if first.kind == "string" else item.name()).lower()
        item.expect("=")
        if item.sees("NULL") or not (item.next.text.startswith("'") or item.next.kind in ("word", "number")):
            raise item.unexpected("a value in single quotes, or a number")
        token = item.pop()
        item.end_item()
        yield name, token.text[1:-1].replace("''", "'") if token.kind == "string" else token.text, first, token


def read(reader: Reader, *, topic: bool = False, query: bool = False) -> dict[str, Any]:
    """Reads WITH (...) if it comes next, and returns values by field. The flags say what the statement defines."""
    given: dict[str, Any] = {}
    for name, text, first, token in pairs(reader):
        if name not in OPTIONS:
            hints = [f"; {hint}" for pattern, hint in _INSTEAD.items() if re.fullmatch(pattern, name)]
            raise reader.error(f"there is no option {name}{hints[0] if hints else suggest(name, OPTIONS)}", first)
        if name in OF_QUERY and name != "grace" and not query:
            raise reader.error(f"{name} is a query option; specify it on the SELECT that reads this topic", first)
        if name not in OF_QUERY and not topic:
            raise reader.error(f"{name} is an option of CREATE STREAM and CREATE TABLE", first)
        if given.keys() & set(OPTIONS[name].fields):
            raise reader.error(f"{name} is already set by an earlier option", first)
        try:
            value = OPTIONS[name].convert(text)
        except ValueError as error:
            raise reader.error(f"{name} must be {error}", token) from None
        given.update(dict.fromkeys(OPTIONS[name].fields, value))
    return given
