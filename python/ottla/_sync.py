"""How one text serves both APIs.

Methods that ask the cluster something are coroutines. They wait only through four methods of their connection: `_call`, `_pause`,
`_take` and `_flush`. Those of `ottla.Connection` block. So its coroutines never suspend, and `blocking` makes usual methods of them.
`ottla.aio` has a connection that lets its event loop run meanwhile, and awaits the same coroutines.
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Coroutine
from typing import TYPE_CHECKING, Any, TypeVar

if TYPE_CHECKING:
    from typing_extensions import Concatenate, ParamSpec

    P = ParamSpec("P")

T = TypeVar("T")


def finish(coroutine: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that blocks where it waits."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        return end.value  # type: ignore[no-any-return]
    coroutine.close()
    raise RuntimeError("this connection belongs to an event loop")


def blocking(method: Callable[P, Coroutine[Any, Any, T]]) -> Callable[P, T]:
    @functools.wraps(method)
    def call(*arguments: P.args, **named: P.kwargs) -> T:
        return finish(method(*arguments, **named))

    return call


def passed(method: Callable[Concatenate[Any, P], T]) -> Callable[Concatenate[Any, P], T]:
    """A method that waits for nothing, for objects of `ottla.aio`, which have the synchronous one in `_plain`."""

    @functools.wraps(method)
    def call(self: Any, /, *arguments: P.args, **named: P.kwargs) -> T:
        return method(self._plain, *arguments, **named)

    return call


def awaited(method: Callable[Concatenate[Any, P], T]) -> Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]:
    """The same method of `ottla.aio`, whose objects have the synchronous one in `_plain`."""
    coroutine: Any = method.__wrapped__  # type: ignore[attr-defined]

    @functools.wraps(method)
    async def call(self: Any, /, *arguments: P.args, **named: P.kwargs) -> T:
        return await coroutine(self._plain, *arguments, **named)  # type: ignore[no-any-return]

    return call
