"""A target that is a function of the program, or an object with the methods of a `Target`."""

from __future__ import annotations

import contextlib
import dataclasses
import inspect
import zlib
from collections.abc import Mapping
from typing import Any

from ottla.connectors.target import Destination, DriverTarget, Step
from ottla.sql.model import SECOND
from ottla.sql.rows import ResultTable, Rows
from ottla.sql.runtime.pipeline import Paused

COMMIT = SECOND
MERGES = False


def is_transient(error: Exception) -> bool:
    """The errors of sockets, urllib and requests are all of this kind."""
    return isinstance(error, OSError)


def open_target(destination: Destination) -> contextlib.AbstractContextManager[DriverTarget]:
    return contextlib.nullcontext(_Given(destination.endpoint.function))


def reset_target(destination: Destination) -> None:
    """A function only gets all rows again."""
    given, topic = destination.endpoint.function, destination.topic
    if hasattr(given, "commit") and hasattr(given, "reset"):
        given.reset(topic)
    elif any(name.startswith(f"{topic}/") for name in _Given(given).offsets() or ()):
        raise Paused(f"its target has offsets of topic {topic}, and no method reset(topic) that removes them")


class _Given:
    def __init__(self, given: Any) -> None:
        self._given = given
        parameters: list[inspect.Parameter] = []
        # Objects and some built-in functions have no signature.
        with contextlib.suppress(TypeError, ValueError):
            parameters = list(inspect.signature(given).parameters.values())
        named = (it for it in parameters[1:] if it.kind in (it.POSITIONAL_OR_KEYWORD, it.KEYWORD_ONLY))
        self._step_name = next((it.name for it in named if it.name == "step" or it.default is it.empty), None)

    def offsets(self) -> Mapping[str, int] | None:
        return self._given.offsets() if hasattr(self._given, "commit") else None

    def commit(self, rows: ResultTable, step: Step) -> None:
        # A restored cluster uses a step's number again for other rows, and a receiver would take those for a repeat.
        step = dataclasses.replace(step, id=f"{step.id}-{zlib.crc32(repr(sorted(step.ends.items())).encode()):08x}")
        if hasattr(self._given, "commit"):
            result = self._given.commit(Rows(rows), step)
        else:
            result = self._given(Rows(rows), **({self._step_name: step} if self._step_name else {}))
        if inspect.isawaitable(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
            getattr(result, "close", lambda: None)()
            raise TypeError("the function must finish its work before it returns, so it cannot be async or a generator")
