"""Names that people know from other clients, and what to write here."""

from __future__ import annotations

import functools
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, TypeVar, cast

F = TypeVar("F", bound=Callable[..., Any])

_INSTEAD = {
    "num_partitions": "it is called partitions",
    "group_id": "it is called group",
    "enable_auto_commit": "by_hand=True commits only what you say",
    "on_assign": "it is called on_assigned",
    "on_revoke": "it is called on_revoked",
    "headers": "send() takes the headers of one record",
    "producer": "a topic sends: kafka.topic(name).send(value)",
    "produce": "a topic sends: kafka.topic(name).send(value)",
    "list_topics": "it is called topics()",
    "get": "result() waits for a delivery",
    "to_polars": "polars.DataFrame(records) takes a range",
    "to_pandas": "polars.DataFrame(records).to_pandas() takes a range",
    "to_arrow": "pyarrow.table(records) takes a range",
}


class Guessed:
    """Says what to write in place of an attribute that it lacks. That slows all others down, so records and topics do without it."""

    __slots__ = ()

    if not TYPE_CHECKING:  # which would allow every name then

        def __getattr__(self, name):
            raise AttributeError(f"{type(self).__name__!r} object has no attribute {name!r}" + (f"; {_INSTEAD[name]}" if name in _INSTEAD else ""))


def guessed(method: F) -> F:
    """Says what to write in place of a keyword that the method lacks."""
    code = method.__code__
    known = code.co_varnames[1 : code.co_argcount + code.co_kwonlyargcount]

    @functools.wraps(method)
    def call(*arguments: Any, **named: Any) -> Any:
        for name in named:
            if name not in known:
                instead = _INSTEAD.get(name, f"it takes {', '.join(known)}. A client's settings go to ottla.connect()")
                raise TypeError(f"{method.__name__}() has no argument {name}; {instead}")
        return method(*arguments, **named)

    return cast(F, call)
