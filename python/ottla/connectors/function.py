"""A target that is a function of the program, or an object with the methods of a `Target`."""

from __future__ import annotations

import contextlib
import inspect
from collections.abc import Callable
from typing import Any

from ottla.connectors.target import Destination, Step, Target
from ottla.sql.model import SECOND
from ottla.sql.rows import Rows

COMMIT = SECOND
MERGES = False


def is_transient(error: Exception) -> bool:
    """The errors of sockets, urllib and requests are all of this kind."""
    return isinstance(error, OSError)


def open_target(destination: Destination) -> contextlib.AbstractContextManager[Target]:
    given = destination.endpoint.function
    return contextlib.nullcontext(given if hasattr(given, "commit") else _Function(given))


class _Function:
    def __init__(self, function: Callable[..., Any]) -> None:
        self._function = function
        try:
            self._takes_step = "step" in inspect.signature(function).parameters
        except ValueError:  # some built-in functions have no signature
            self._takes_step = False

    def offsets(self) -> None:
        return None

    def commit(self, rows: Rows, step: Step) -> None:
        result = self._function(rows, step=step) if self._takes_step else self._function(rows)
        if inspect.isawaitable(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
            getattr(result, "close", lambda: None)()
            raise TypeError("the function must finish its work before it returns, so it cannot be async or a generator")
