"""Distinguishes the records sent by one `async for` loop from those that other tasks send on the same connection.

A loop acknowledges its input only when its own output is stored. A context variable marks the task that iterates, and
the tasks that it starts inherit the mark.
"""

from __future__ import annotations

import asyncio
import contextvars
import weakref
from collections.abc import Iterator
from typing import Any, Protocol

from ottla._client.producer import Producer, Report, delivery_error
from ottla.errors import DeliveryError, Error

_PRUNE_MIN = 256  # records

_marks: contextvars.ContextVar[tuple[weakref.ref[OwnSends], ...]] = contextvars.ContextVar("ottla_loops", default=())


class Sent(Protocol):
    def is_pending(self) -> bool: ...
    def unchecked_failure(self) -> Report | None: ...


class _Client(Protocol):
    loop: asyncio.AbstractEventLoop
    created_producer: Producer

    async def flush(self) -> None: ...
    def flush_failure(self) -> Error | None: ...
    async def wait_for_sends(self, sends: list[Sent]) -> None: ...
    async def wait_for_progress(self, deadline: float | None) -> None: ...
    def notify_progress(self) -> None: ...


class Sends:
    """A subset of a connection's records. Completed records are dropped from it."""

    def __init__(self) -> None:
        self._sent: dict[Sent, int] = {}  # each with the step of the loop in which it was sent
        self._step = 0
        self._prune_at = _PRUNE_MIN

    def add(self, sent: Sent) -> None:
        if len(self._sent) >= self._prune_at:
            self._sent = {each: step for each, step in self._sent.items() if self._keeps(each)}
            self._prune_at = _PRUNE_MIN + 2 * len(self._sent)
        self._sent[sent] = self._step

    def __iter__(self) -> Iterator[Sent]:
        return iter(self._sent)

    def _keeps(self, sent: Sent) -> bool:
        return sent.is_pending()


class OwnSends(Sends):
    """The records sent by one consumer or queue loop. A failure is kept until the program has checked it."""

    def __init__(self, client: _Client, *, is_flushed: bool = True) -> None:
        super().__init__()
        self._is_flushed = is_flushed  # otherwise its failures would pile up
        self.client = client
        self._mark = weakref.ref(self)
        self._task: asyncio.Task[Any] | None = None  # that has asked for the current record
        self._failure: Error | None = None
        self._is_untraceable = False
        self._earlier_failure = client.flush_failure()  # of the connection, at the last flush
        self.flush_count = 0  # in progress

    @staticmethod
    def of_caller(client: _Client) -> Iterator[OwnSends]:
        """Returns the `OwnSends` of the loops that the caller is running in."""
        for mark in _marks.get():
            if (sends := mark()) is not None and sends.client is client:
                yield sends

    def has_caller(self) -> bool:
        return self._mark in _marks.get()

    def add_caller(self) -> None:
        if not self.has_caller():
            _marks.set((*(mark for mark in _marks.get() if mark() is not None), self._mark))

    def on_new_loop(self) -> None:
        self._task = None

    def on_next(self) -> None:
        """Called when the caller asks for the next record."""
        self._step += 1
        task = asyncio.current_task(self.client.loop)
        if task is not self._task:
            self.on_handled()
            self._task = task
            self.add_caller()

    def on_handled(self) -> None:
        """If the task that fetched the current record has ended, any task may have handled it, so all records count."""
        self._is_untraceable |= self.has_loop_ended()

    def has_loop_ended(self) -> bool:
        return self._task is not None and self._task.done() and not self._is_untraceable

    async def wait_for_flushes(self) -> None:
        while self.flush_count:
            await self.client.wait_for_progress(None)

    def on_flush_error(self, error: Error) -> None:
        """Called when the handler's own flush raises. That covers the current record's failures, not earlier ones."""
        self._failure = error
        self._sent = {sent: step for sent, step in self._sent.items() if step < self._step or sent.is_pending()}

    def _keeps(self, sent: Sent) -> bool:
        return self._is_flushed and (sent.is_pending() or sent.unchecked_failure() is not None)

    # --- As the methods of a client

    def is_sending(self) -> bool:
        return any(sent.is_pending() for sent in reversed(self._sent))

    def flush_failure(self) -> Error | None:
        return self._failure

    async def flush(self) -> None:
        awaited = list(self._sent)
        self.flush_count += 1
        try:
            if self._is_untraceable:
                await self.client.flush()
            await self.client.wait_for_sends(awaited)
        finally:
            self.flush_count -= 1
            self.client.notify_progress()
        failed = [report for sent in awaited if (report := sent.unchecked_failure()) is not None]
        for sent in awaited:
            self._sent.pop(sent, None)
        if failed and self.client.created_producer is not None:
            self.client.created_producer.mark_raised(failed)
        earlier, self._earlier_failure = self._earlier_failure, self.client.flush_failure()
        if failed:
            self._failure = delivery_error(failed)
            raise delivery_error(failed)
        if self._is_untraceable and (latest := self._earlier_failure) is not None and latest is not earlier:
            self._failure = latest  # another flush has raised it
            raise DeliveryError(latest.code, latest.message, may_be_stored=latest.may_be_stored)
