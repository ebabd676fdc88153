"""Lets the blocking client and the asyncio client share one implementation.

Methods that send requests are coroutines. They wait only through a few methods of their client, such as `run`,
`poll_once`, `send_all`, `sleep`, `flush` and `call`. Those of `Client` block. So its coroutines never suspend, and
`blocking` turns them into ordinary methods. The `LoopClient` of `ottla.aio` yields to its event loop instead, and
awaits the same coroutines.
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Coroutine
from typing import Any, Concatenate


def run_blocking[T](coroutine: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that never suspends."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        return end.value  # type: ignore[no-any-return]
    coroutine.close()
    raise RuntimeError("this connection belongs to an event loop")


def blocking[**P, T](method: Callable[P, Coroutine[Any, Any, T]]) -> Callable[P, T]:
    @functools.wraps(method)
    def call(*args: P.args, **kwargs: P.kwargs) -> T:
        return run_blocking(method(*args, **kwargs))

    return call


def unwrapped(method: Any) -> Any:
    """Like inspect.unwrap, which is avoided because its module is slow to import."""
    return unwrapped(method.__wrapped__) if hasattr(method, "__wrapped__") else method


def _without_examples(method: Callable[..., Any]) -> str:
    """The docstring for `ottla.aio`, where the examples of the blocking client would be wrong."""
    return (method.__doc__ or "").partition(">>>")[0].rstrip()


def delegated[**P, T](method: Callable[Concatenate[Any, P], T]) -> Callable[Concatenate[Any, P], T]:
    """A method of `ottla.aio` that never waits. It calls `method` on the wrapped object, `_inner`."""

    @functools.wraps(method)
    def call(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return method(self._inner, *args, **kwargs)

    call.__doc__ = _without_examples(method)
    return call


def awaited[**P, T](method: Callable[Concatenate[Any, P], T]) -> Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]:
    """A method of `ottla.aio` that awaits the coroutine behind a `blocking` method of the wrapped object, `_inner`."""
    coroutine = unwrapped(method)

    @functools.wraps(method)
    async def call(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return await coroutine(self._inner, *args, **kwargs)  # type: ignore[no-any-return]

    call.__doc__ = _without_examples(method)
    return call
