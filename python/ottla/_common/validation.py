"""Validates arguments. The errors name the argument."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any


class NamedTopic:
    """A topic of the blocking client or of `ottla.aio`."""

    name: str


TopicOrName = str | NamedTopic
"""The name of a topic, or a `Topic`."""

Parameters = Sequence[Any] | Mapping[str, Any]
"""The values for the parameters of an SQL statement."""


def milliseconds(seconds: Any) -> int:
    if isinstance(seconds, (int, float)):
        return int(seconds * 1000)
    raise TypeError(f"timeout: expects a number of seconds, not {type(seconds).__name__}")


def check_int(what: str, value: Any, minimum: int) -> None:
    """Checks that the value is None, or an integer that is at least `minimum`."""
    if value is not None and (not isinstance(value, int) or value < minimum):
        raise (ValueError if isinstance(value, int) else TypeError)(
            f"{what}: expects a whole number of {minimum} or more, not {value!r}"
        )


def check_name(what: str, name: Any) -> None:
    if not isinstance(name, str) or not name:
        raise (ValueError if name == "" else TypeError)(f"{what}: expects a name, not {name!r}")
    if "\0" in name:  # the library would take it for the end
        raise ValueError(f"{what}: a name cannot contain a null character: {name!r}")


def topic_name(topic: TopicOrName, what: str = "topic") -> str:
    if isinstance(topic, NamedTopic):
        return topic.name
    check_name(what, topic)
    return topic


def header_list(headers: Any) -> list[tuple[str, bytes | None]]:
    found = (
        list(headers.items() if isinstance(headers, Mapping) else headers)
        if hasattr(headers, "__iter__")
        else [headers]
    )
    for header in found:
        if not (
            isinstance(header, tuple)
            and len(header) == 2
            and isinstance(header[0], str)
            and (header[1] is None or isinstance(header[1], (bytes, str)))
        ):
            raise TypeError(
                "headers: expects a dictionary or pairs of a name and bytes or a str, "
                f'as in {{"source": "shop"}}, not {header!r}'
            )
        if header[0]:
            check_name("headers", header[0])
    return [(name, value.encode() if isinstance(value, str) else value) for name, value in found]


def check_values(values: Any) -> None:
    # A Pydantic model iterates over its fields, unless its class says otherwise.
    is_model = getattr(getattr(values, "__iter__", None), "__qualname__", "") == "BaseModel.__iter__"
    if is_model or isinstance(values, (str, bytes, bytearray, memoryview, Mapping)):
        raise TypeError(
            f"send_many expects several values, not a single {type(values).__name__}; use send() for one value"
        )
    if type(values).__name__ == "LazyFrame":
        raise TypeError("send_many expects rows, and a LazyFrame has none yet; collect() it first")


def check_key(key: Any) -> None:
    if not (key is None or isinstance(key, str) or callable(key)):
        raise TypeError(f"key: expects a function that takes a value, or the name of a field, not {key!r}")
