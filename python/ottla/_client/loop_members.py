"""The members behind the `async for` loops of `ottla.aio`. Each waits only for the records of its own loop."""

from __future__ import annotations

import functools
from collections.abc import Callable, Coroutine
from typing import Any

from ottla._client.client import Flushable
from ottla._client.consumption import GroupReader
from ottla._client.event_loop import LoopClient
from ottla._client.own_sends import OwnSends
from ottla._client.queue import BaseJob, QueueOptions, QueueWorker
from ottla._client.record import Record, TopicSerdes


class LoopIterator[T]:
    """Calls `next` until it returns nothing. Unlike an async generator, it survives a wait that was cancelled."""

    def __init__(self, next: Callable[[], Coroutine[Any, Any, T | None]], sends: OwnSends | None = None) -> None:
        self._next = next
        self._sends = sends
        if sends is not None:
            sends.on_new_loop()

    def __aiter__(self) -> LoopIterator[T]:
        return self

    def __anext__(self) -> Coroutine[Any, Any, T]:
        # This runs in the caller's task, while `asyncio.wait_for` may run the coroutine in another.
        if self._sends is not None:
            self._sends.on_next()
        return self._next_or_stop()

    async def _next_or_stop(self) -> T:
        item = await self._next()
        if not item:
            raise StopAsyncIteration
        return item


class LoopGroupReader[K, V](GroupReader[K, V]):
    sends: OwnSends

    def __init__(self, client: LoopClient, topic: TopicSerdes, group: str, follow: bool, auto_ack: bool) -> None:
        super().__init__(client, topic, group, follow, auto_ack, OwnSends(client, is_flushed=auto_ack))

    def _has_loop_ended(self) -> bool:
        return self.sends.has_loop_ended()

    async def commit(self, timeout: float) -> None:
        self.sends.on_handled()
        await super().commit(timeout)

    def record_iterator(self) -> LoopIterator[Record[K, V]]:
        self.restart_loop()
        return LoopIterator(self._next, self.sends)

    def batch_iterator(self, size: int, timeout: float) -> LoopIterator[list[Record[K, V]]]:
        self.restart_loop()
        return LoopIterator(functools.partial(self.next_batch, size, timeout), self.sends)

    async def _next(self) -> Record[K, V] | None:
        record = None if self.sends.flush_count else self._next_at_once()
        return await super()._next() if record is None else record

    async def next_batch(self, size: int, timeout: float) -> list[Record[K, V]]:
        # Another task's commit acknowledges all processed records after its flush, so none may be added meanwhile.
        await self.sends.wait_for_flushes()
        return await super().next_batch(size, timeout)


class LoopQueueWorker(QueueWorker):
    sends: OwnSends

    def __init__(
        self, client: LoopClient, topic: TopicSerdes, options: QueueOptions, job_type: type[BaseJob[Any, Any]]
    ) -> None:
        super().__init__(client, topic, options, job_type, OwnSends(client))

    def sends_of_caller(self) -> Flushable:
        # If the loop has not started the caller's task, any record of the connection may be this job's.
        return self.sends if self.sends.has_caller() else self.client

    def job_iterator(self) -> LoopIterator[Any]:
        return LoopIterator(functools.partial(self._next, self.restart_loop()), self.sends)

    def batch_iterator(self, size: int, timeout: float) -> LoopIterator[list[Any]]:
        return LoopIterator(functools.partial(self.next_batch, self.restart_loop(), size, timeout), self.sends)

    async def _next(self, loop: int) -> Any:
        return next(iter(await self.next_batch(loop, 1, 0)), None)
