"""Subclasses of the client that yield to an event loop where their bases block. `ottla.aio` wraps them."""

from __future__ import annotations

import asyncio
import collections
import concurrent.futures
import contextlib
import functools
import inspect
import itertools
import logging
import math
import threading
import time
from collections.abc import Callable, Collection
from typing import Any, NamedTuple, TypeVar

from ottla import _native
from ottla._base_connection import BaseConnection
from ottla._clock import monotonic
from ottla._consumer import Consumer, Consumption, RebalanceListener, TopicPartition
from ottla._error_codes import ErrorCode
from ottla._producer import Delivery, Producer, timed_out
from ottla._queue import BaseJob, Queue, QueueOptions
from ottla._record import Record, TopicSerdes
from ottla._serdes import SerdeSpec
from ottla._transactions import QuietProducer, TransactionalProducer
from ottla.connection import Connection
from ottla.errors import ClosedError, DeliveryError, Error, TimedOutError, error_with

T = TypeVar("T")

_log = logging.getLogger("ottla")

_RETRY_BACKOFF_S = 0.005  # for sends after the event loop has ended
_RECHECK_S = 0.1
_TABLE_ROWS_AT_ONCE = 4096  # before other tasks run

_with_backlog: set[LoopConnection] = set()  # they must not be garbage-collected while they have a backlog


class LoopProducer(Producer):
    """The event loop polls it, so it needs no thread."""

    backlog_failure: Error | None = None  # of a record that never reached the library; a transaction must not commit

    def _start_poller(self) -> None:
        pass

    def poll_eagerly(self) -> None:
        pass


class _QuietLoopProducer(LoopProducer, QuietProducer):
    pass


class _PendingSend(NamedTuple):
    """A record that waits for buffer space, or for the schema registry."""

    producer: Producer
    send: Callable[[], Delivery]
    on_sent: Callable[[Delivery | None, Error | None], None]
    deadline: float
    preparations: Collection[concurrent.futures.Future[None]] = ()  # `send` needs their success


def _in_thread(function: Callable[[], T]) -> concurrent.futures.Future[T]:
    """The event loop's executor would not do: records are still sent when the loop has ended."""
    future: concurrent.futures.Future[T] = concurrent.futures.Future()
    future.set_running_or_notify_cancel()

    def run() -> None:
        try:
            future.set_result(function())
        except BaseException as error:
            future.set_exception(error)

    threading.Thread(target=run, name="ottla-registry", daemon=True).start()
    return future


class LoopConnection(Connection):
    """Watches the file descriptors of two kinds of queues: one has delivery reports, the other responses."""

    def __init__(self, settings: list[tuple[str, str]]) -> None:
        super().__init__(settings)
        self.loop = asyncio.get_running_loop()
        # send() must not block here. Records wait in the backlog instead.
        self._max_block_s, self._block_ms = self._block_ms / 1000, 0
        self._created_producer: Producer = LoopProducer(self._client, self._block_ms)
        self.completions = _native.CompletionQueue()
        self._pending: dict[int, asyncio.Future[tuple[int, str]]] = {}  # by tag
        self._tags = itertools.count()
        self._backlog: collections.deque[_PendingSend] = collections.deque()
        self._preparations: dict[Callable[[], None], concurrent.futures.Future[None]] = {}  # in progress
        self._unseen_errors: collections.deque[Error] = collections.deque(maxlen=1000)
        self._progress: asyncio.Future[None] | None = None
        self._is_flush_scheduled = False
        self._dequeued_count = 0  # records that have left the backlog
        self._producer_fds: dict[Producer, int] = {}
        self.loop.add_reader(self.completions.fd(), self._on_completions)
        self.watch_producer(self._created_producer)

    async def connect(self, timeout: float) -> None:
        with contextlib.suppress(asyncio.TimeoutError):
            await asyncio.wait_for(self.run(self.completions.notify_connected, self._client), timeout)
        self._client.connect(0)  # raises the reason if it is not connected

    # --- Requests and fetches (see _sync.py)

    async def run(self, operation: Callable[..., None], *args: Any) -> tuple[int, str]:
        """Starts an operation of the completion queue, and returns its error code and text."""
        tag = next(self._tags)
        operation(*args, tag)
        self._pending[tag] = self.loop.create_future()
        try:
            return await self._pending[tag]
        finally:
            del self._pending[tag]

    async def run_checked(self, operation: Callable[..., None], *args: Any) -> str:
        code, text = await self.run(operation, *args)
        if code:
            raise error_with(code, text)
        return text

    def _on_completions(self) -> None:
        for tag, code, text in self.completions.poll():
            future = self._pending.get(tag)
            if future is not None and not future.done():
                future.set_result((code, text))

    async def _send_request(self, api: str, body: str, to: str, timeout_ms: int) -> tuple[int, str]:
        return await self.run(self.completions.request, self._client, api, body, to, timeout_ms)

    async def _run_admin(self, operation: str, arguments: str, timeout_ms: int) -> tuple[int, str]:
        return await self.run(self.completions.admin, self._client, operation, arguments, timeout_ms)

    async def _poll_reader(self, reader: _native.Reader, topic: TopicSerdes) -> list[Record[Any, Any]] | None:
        while (records := reader.poll(Record, topic, 0)) is None and not reader.at_end():
            await self.run(self.completions.notify_reader_readable, reader)
        return records

    async def _sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def _call(self, function: Callable[[], T]) -> T:
        return await asyncio.wrap_future(_in_thread(function))

    # --- Producing

    def watch_producer(self, producer: Producer) -> None:
        self._producer_fds[producer] = producer._native.fd()
        self.loop.add_reader(self._producer_fds[producer], self._on_delivery_reports, producer)

    def unwatch_producer(self, producer: Producer) -> None:
        fd = self._producer_fds.pop(producer, None)
        if fd is not None and not self.loop.is_closed():
            self.loop.remove_reader(fd)

    def _on_delivery_reports(self, producer: Producer) -> None:
        producer.poll(0)
        self.notify_progress()

    def notify_progress(self) -> None:
        if self._progress is not None and not self._progress.done():
            self._progress.set_result(None)

    def send(
        self, producer: Producer, send: Callable[[], Delivery], on_sent: Callable[[Delivery | None, Error | None], None]
    ) -> None:
        """Calls `send` once the producer has buffer space, and passes its result on. Records keep their order."""
        deadline = self.loop.time() + self._max_block_s
        if not self._backlog:
            try:
                return on_sent(send(), None)
            except TimedOutError:
                self._drain_when_writable(producer, deadline)
        self._backlog.append(_PendingSend(producer, send, on_sent, deadline))
        _with_backlog.add(self)

    def send_after(
        self,
        preparations: list[Callable[[], None]],
        producer: Producer,
        send: Callable[[], Delivery],
        on_sent: Callable[[Delivery | None, Error | None], None],
    ) -> None:
        """Like `send`, but first runs functions that wait for the schema registry. Records share a running one."""
        self._preparations = {prepare: future for prepare, future in self._preparations.items() if not future.done()}
        for prepare in preparations:
            if prepare not in self._preparations:
                self._preparations[prepare] = _in_thread(prepare)
        futures = [self._preparations[prepare] for prepare in preparations]
        self._backlog.append(_PendingSend(producer, send, on_sent, self.loop.time() + self._max_block_s, futures))
        _with_backlog.add(self)
        if len(self._backlog) == 1:
            self._drain_backlog()

    def _drain_after(self, preparation: concurrent.futures.Future[None]) -> None:
        def wake(_: Any) -> None:
            with contextlib.suppress(RuntimeError):  # the event loop has ended, and the exit sends the backlog
                self.loop.call_soon_threadsafe(self._drain_backlog)

        preparation.add_done_callback(wake)

    def _drain_when_writable(self, producer: Producer, deadline: float) -> None:
        """Drains the backlog when there is buffer space, and at the deadline in any case."""
        tag = next(self._tags)
        writable = self._pending[tag] = self.loop.create_future()
        timer = self.loop.call_at(deadline, writable.cancel)

        def drain(_: Any) -> None:
            timer.cancel()
            del self._pending[tag]
            self._drain_backlog()

        writable.add_done_callback(drain)
        self.completions.notify_writable(producer._native, tag)

    def _drain_backlog(self) -> None:
        while self._backlog:
            producer, send, on_sent, deadline, preparations = self._backlog[0]
            if running := [preparation for preparation in preparations if not preparation.done()]:
                self._drain_after(running[0])
                break
            delivery, failure, is_prepared = None, None, False
            try:
                for preparation in preparations:
                    preparation.result()
                is_prepared = True
                delivery = send()
            except Error as error:
                if is_prepared and type(error) is TimedOutError and self.loop.time() < deadline:
                    self._drain_when_writable(producer, deadline)
                    break
                failure = error
            except Exception as error:  # it must not block the records behind this one
                failure = Error(ErrorCode.INVALID_ARGUMENT, f"the record is not stored: {error}")
            self._backlog.popleft()
            self._dequeued_count += 1
            if failure is not None and isinstance(producer, LoopProducer):
                producer.backlog_failure = failure
            on_sent(delivery, failure)
        if not self._backlog:
            _with_backlog.discard(self)
        self.notify_progress()

    async def send_table(self, producer: Producer, sending: _native.TableSending, waits: bool) -> None:
        """Sends the rows a few thousand at a time, after the records in the backlog. With `waits` they are stored."""
        deadline = self.loop.time() + self._max_block_s
        while True:
            await self.wait_for_backlog()
            try:
                if not sending.send(_TABLE_ROWS_AT_ONCE) or (waits and sending.has_failed()):
                    break
                deadline = self.loop.time() + self._max_block_s
            except TimedOutError:
                if self.loop.time() >= deadline:
                    raise
                with contextlib.suppress(asyncio.TimeoutError):
                    writable = self.run(self.completions.notify_writable, producer._native)
                    await asyncio.wait_for(writable, deadline - self.loop.time())
        while waits and not sending.wait(0):
            if producer._closed:
                raise ClosedError(ErrorCode.CLOSED, "the producer was closed; some records may be stored", fatal=True)
            await self.wait_for_progress(None)

    def report_failure(self, error: Error) -> None:
        """Logs a failure that nobody awaits. The next flush() raises it."""
        _log.error("%s", error)
        self._unseen_errors.append(error)

    def flush_soon(self) -> None:
        """Sends everything without waiting for linger.ms, with whatever else is sent in this iteration of the loop."""
        if not self._is_flush_scheduled:
            self._is_flush_scheduled = True
            self.loop.call_soon(self._flush_now)

    def _flush_now(self) -> None:
        self._is_flush_scheduled = False
        for producer in self._producer_fds:
            producer._native.flush()

    def has_backlog(self) -> bool:
        return bool(self._backlog)

    async def wait_for_backlog(self) -> None:
        """Yields to other tasks, and waits until the backlog is empty."""
        await asyncio.sleep(0)
        while self._backlog:
            await self.wait_for_progress(None)

    async def wait_for_backlog_of(self, producer: Producer) -> None:
        while any(pending.producer is producer for pending in self._backlog):
            await self.wait_for_progress(None)

    async def wait_for_progress(self, deadline: float | None) -> None:
        """Waits until deliveries complete, but not for long: other calls complete some without a notification."""
        if self._progress is None or self._progress.done():
            self._progress = self.loop.create_future()
        timeout = _RECHECK_S if deadline is None else min(_RECHECK_S, max(0.0, deadline - self.loop.time()))
        await asyncio.wait({self._progress}, timeout=timeout)

    async def _flush(self, timeout: float | None = None) -> None:
        deadline = None if timeout is None else self.loop.time() + timeout
        # It waits only for what was sent before. Other tasks may keep sending.
        backlog_end = self._dequeued_count + len(self._backlog)
        generation: int | None = None
        self.flush_soon()
        while self._created_producer is not None:
            if generation is None and self._dequeued_count >= backlog_end:
                generation = self._created_producer._native.close_generation()
            if generation is not None and self._created_producer._native.is_complete(generation):
                break
            if deadline is not None and self.loop.time() >= deadline:
                raise timed_out("not all records were acknowledged", timeout)
            await self.wait_for_progress(deadline)
            self.flush_soon()
        if self._unseen_errors:
            first = self._unseen_errors[0]
            self._unseen_errors.clear()
            if self._created_producer is not None:
                self._created_producer.flush_failure = DeliveryError(first.code, str(first))
            raise first
        super().flush()

    def flush(self, timeout: float | None = None) -> None:
        """Sends the backlog when the interpreter exits. The event loop has ended by then."""
        self._send_backlog_blocking()
        super().flush(timeout)

    def _flush_at_exit(self, timeout: float | None) -> None:
        if timeout is None and not self.loop.is_running():
            self._send_backlog_blocking()
        elif self._backlog:  # it belongs to the thread of the event loop
            _log.error(
                "the process ends with %d records that are not sent yet; they may not be stored", len(self._backlog)
            )
        super()._flush_at_exit(timeout)

    def _send_backlog_blocking(self) -> None:
        deadline = monotonic() + self._max_block_s
        while self._backlog:
            try:
                for preparation in self._backlog[0].preparations:
                    preparation.result()
                self._backlog[0].send()
            except Exception as error:
                if isinstance(error, TimedOutError) and monotonic() < deadline:
                    time.sleep(_RETRY_BACKOFF_S)
                    continue
                _log.error("%s", error)
            self._backlog.popleft()

    def _release(self) -> None:
        _with_backlog.discard(self)
        if not self.loop.is_closed():
            for producer in list(self._producer_fds):
                self.unwatch_producer(producer)
            self.loop.remove_reader(self.completions.fd())
            for future in self._pending.values():
                if not future.done():
                    future.set_exception(ClosedError(ErrorCode.CLOSED, "the connection was closed", fatal=True))
                    future.exception()  # marks it as retrieved, because some are never awaited
        super()._release()


class LoopTransactionalProducer(TransactionalProducer):
    _connection: LoopConnection

    def _create_producer(self, connection: BaseConnection) -> Producer:
        assert isinstance(connection, LoopConnection)
        producer = _QuietLoopProducer(connection._client, connection._block_ms, self._id)
        connection.watch_producer(producer)
        return producer

    async def _wait_for_result(self, producer: Producer, wait_ms: int) -> int | None:
        loop = self._connection.loop
        deadline = None if wait_ms < 0 else loop.time() + wait_ms / 1000
        while True:
            code = producer._native.wait_for_result(0)
            if code is not None or (deadline is not None and loop.time() >= deadline):
                return code
            if producer._closed:
                raise ClosedError(ErrorCode.CLOSED, f"the producer {self._id} was closed", fatal=True)
            await self._connection.wait_for_progress(deadline)

    async def _end(self, commit: bool, has_offsets: bool = False) -> tuple[int, BaseException | None]:
        """Records in the backlog belong to this transaction: they must neither miss it, nor get into the next one."""
        producer = self._open_producer()
        assert isinstance(producer, LoopProducer)
        try:
            await self._connection.wait_for_backlog_of(producer)
        except BaseException as interruption:
            self.close()  # this aborts
            return ErrorCode.CLOSED, interruption
        failure, producer.backlog_failure = producer.backlog_failure, None
        if commit and failure is not None:
            with contextlib.suppress(ValueError):
                self._connection._unseen_errors.remove(failure)  # the commit reports it, and not the next flush
            raise failure
        return await super()._end(commit, has_offsets)

    def close(self) -> None:
        if self._producer is not None:
            self._connection.unwatch_producer(self._producer)
        super().close()
        self._connection.notify_progress()


class _Readiness:
    """Waits until a consumer or a worker should be polled again."""

    def __init__(self, connection: LoopConnection, notify: Callable[..., None], source: Any) -> None:
        self._notified = functools.partial(connection.run, notify, source)
        self._notification: asyncio.Future[Any] | None = None  # outlives a wait that is cancelled

    async def wait(self, wait_ms: int) -> bool:
        if self._notification is None:
            self._notification = asyncio.ensure_future(self._notified())
        await asyncio.wait({self._notification}, timeout=wait_ms / 1000)
        if not self._notification.done():
            return False
        self._notification = None
        return True

    def cancel(self) -> None:
        if self._notification is not None:
            self._notification.cancel()


class LoopConsumer(Consumer[Any, Any]):
    _connection: LoopConnection

    def __init__(
        self, connection: LoopConnection, group: str | None, key: SerdeSpec, value: SerdeSpec, auto_ack: bool
    ) -> None:
        super().__init__(connection, group, key, value, auto_ack)
        self._completions = connection.completions
        self._readiness = _Readiness(connection, connection.completions.notify_consumer_readable, self._native)
        self._background: set[asyncio.Future[None]] = set()  # operations that nobody awaits

    async def _fetch(self, wait_ms: int) -> list[tuple[int, TopicPartition]]:
        changes = await super()._fetch(0)
        if changes or self._buffered or not await self._readiness.wait(wait_ms):
            return changes
        return await super()._fetch(0)

    async def _fetch_batches(
        self, max_records: int, ends: list[tuple[str, int, int]], wait_ms: int, into: list[_native.Batches]
    ) -> list[tuple[int, TopicPartition]]:
        deadline = monotonic() + wait_ms / 1000
        while True:
            into.clear()
            changes = await super()._fetch_batches(max_records, ends, 0, into)
            left_ms = math.ceil((deadline - monotonic()) * 1000)
            if changes or not into[0].is_waiting() or left_ms <= 0:
                return changes
            await self._readiness.wait(left_ms)

    async def _call_listener(self, listener: RebalanceListener, partitions: Collection[TopicPartition]) -> None:
        result = listener(partitions)
        if inspect.isawaitable(result):
            await result

    async def _close_native(self) -> None:
        self._readiness.cancel()
        await self._run(self._completions.close)

    async def _run(self, operation: Callable[..., None], *args: Any) -> str:
        return await self._connection.run_checked(operation, self._native, *args)

    def _start(self, operation: Callable[..., None], *args: Any) -> None:
        async def run() -> None:
            try:
                await self._run(operation, *args)
            except Error as error:
                _log.error("%s", error)

        task = asyncio.ensure_future(run())
        self._background.add(task)
        task.add_done_callback(self._background.discard)


class LoopConsumption(Consumption[Any, Any]):
    _connection: LoopConnection

    def __init__(
        self, connection: LoopConnection, topic: TopicSerdes, group: str, follow: bool, auto_ack: bool
    ) -> None:
        super().__init__(connection, topic, group, follow, auto_ack)
        self._readiness = _Readiness(connection, connection.completions.notify_consumer_readable, self._native)

    async def _fetch(self, wait_ms: int) -> bool:
        await self._store_offsets()
        return await self._readiness.wait(wait_ms) and await super()._fetch(0)

    async def _commit(self, wait_ms: int) -> None:
        await self._store_offsets()
        await self._connection.run_checked(self._connection.completions.commit, self._native)

    async def _leave_group(self) -> None:
        await self._store_offsets()
        self._readiness.cancel()
        await self._connection.run_checked(self._connection.completions.close, self._native)


class LoopQueue(Queue[Any, Any]):
    _connection: LoopConnection

    def __init__(
        self, connection: LoopConnection, topic: TopicSerdes, options: QueueOptions, job_type: type[BaseJob[Any, Any]]
    ) -> None:
        super().__init__(connection, topic, options)
        self._job_type = job_type
        self._readiness = _Readiness(connection, connection.completions.notify_worker_readable, self._native)

    async def _take(self, held_max: int, wait_ms: int) -> bool:
        count = len(self._buffered)
        at_end = await super()._take(held_max, 0)
        if not at_end and len(self._buffered) == count:
            await self._readiness.wait(wait_ms)
        return at_end

    async def _commit(self, wait_ms: int) -> None:
        confirmed = self._connection.run_checked(self._connection.completions.commit_worker, self._native)
        try:
            await asyncio.wait_for(confirmed, wait_ms / 1000)
        except asyncio.TimeoutError:
            raise timed_out(f"{self._name} has not confirmed all outcomes", wait_ms / 1000) from None

    async def _close_native(self) -> None:
        self._readiness.cancel()
        await self._connection.run_checked(self._connection.completions.close_worker, self._native)
