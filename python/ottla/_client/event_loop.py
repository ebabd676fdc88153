"""The client and the transactions of `ottla.aio`. They yield to an event loop where their base classes block."""

from __future__ import annotations

import asyncio
import collections
import concurrent.futures
import contextlib
import itertools
import logging
import threading
import time
import weakref
from collections.abc import Callable, Collection
from typing import Any, NamedTuple

from ottla import _native
from ottla._client.api import BaseConnection
from ottla._client.client import Client, Readable, no_response
from ottla._client.own_sends import OwnSends, Sends, Sent
from ottla._client.producer import Delivery, Producer, Report, Unsent, has_failed_unseen, is_pending, timed_out
from ottla._client.transactions import QuietProducer, TransactionManager
from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla.errors import ClosedError, DeliveryError, Error, TimedOutError

_OnSent = Callable[[Delivery | None, Error | None], None]

_log = logging.getLogger("ottla")

_RETRY_BACKOFF_S = 0.005  # for sends after the event loop has ended
_RECHECK_S = 0.1
_RECORDS_AT_ONCE = 4096  # before other tasks run
_RESULTS_MAX = 1_000_000

_with_backlog: set[LoopClient] = set()  # they must not be garbage-collected while they have a backlog


class LoopProducer(Producer):
    """A producer that the event loop polls, so it needs no thread."""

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
    on_sent: _OnSent
    deadline: float
    preparations: Collection[concurrent.futures.Future[None]] = ()  # `send` needs their success


class _BulkSend:
    """A `send_many` or `send_arrow`, which raises its failures itself."""

    is_running = True

    def is_pending(self) -> bool:
        return self.is_running

    def unchecked_failure(self) -> None:
        return None


def _in_thread[T](function: Callable[[], T]) -> concurrent.futures.Future[T]:
    """The event loop's executor cannot be used here, because records are still sent after the loop has ended."""
    future: concurrent.futures.Future[T] = concurrent.futures.Future()
    future.set_running_or_notify_cancel()

    def run() -> None:
        try:
            future.set_result(function())
        except BaseException as error:
            future.set_exception(error)

    threading.Thread(target=run, name="ottla-registry", daemon=True).start()
    return future


class LoopClient(Client):
    """Watches the file descriptors of two kinds of queues: one for delivery reports, and one for responses."""

    has_event_loop = True

    def __init__(self, settings: list[tuple[str, str]]) -> None:
        super().__init__(settings)
        self.loop = asyncio.get_running_loop()
        # send() must not block here. Records wait in the backlog instead.
        self._max_block_s, self.block_ms = self.block_ms / 1000, 0
        self.created_producer: Producer = LoopProducer(self.native, self.block_ms)
        self._results = _native.Queue(_RESULTS_MAX)
        # A notification outlives a wait that is cancelled or has timed out.
        self._notifications: weakref.WeakKeyDictionary[Readable, asyncio.Future[Any]] = weakref.WeakKeyDictionary()
        self._pending: dict[int, asyncio.Future[tuple[int, str]]] = {}  # by tag
        self._tags = itertools.count()
        self._backlog: collections.deque[_PendingSend] = collections.deque()
        self._preparations: dict[Callable[[], None], concurrent.futures.Future[None]] = {}  # in progress
        self._sends_by_topic: collections.defaultdict[str, Sends] = collections.defaultdict(Sends)
        self._progress: asyncio.Future[None] | None = None
        self._is_flush_scheduled = False
        self._dequeued_count = 0  # records that have left the backlog
        self._producer_fds: dict[Producer, int] = {}
        self.loop.add_reader(self._results.fd(), self._on_results)
        self.watch_producer(self.created_producer)

    async def connect(self, timeout: float) -> None:
        await self.run(self.native.notify_connected, timeout=timeout)
        self.native.connect(0)  # raises the reason if it is not connected

    # --- Requests and fetches (see _common/sync.py)

    def _start(self, operation: Callable[..., None], *args: Any) -> asyncio.Future[tuple[int, str]]:
        tag = next(self._tags)
        operation(*args, self._results, tag)
        future = self._pending[tag] = self.loop.create_future()
        return future

    def _on_results(self) -> None:
        for tag, code, text in self._results.poll(0):
            if not (future := self._pending.pop(tag)).done():
                future.set_result((code, text))

    async def run(self, operation: Callable[..., None], *args: Any, timeout: float | None = None) -> tuple[int, str]:
        result = self._start(operation, *args)
        if timeout is None:
            return await result
        await asyncio.wait({result}, timeout=timeout)
        return result.result() if result.done() else no_response(timeout)

    async def poll_once[T](self, source: Readable, poll: Callable[[int], T], seconds: float) -> T:
        await asyncio.sleep(0)  # other tasks run even if there are always records
        if (found := poll(0)) or not seconds or source.at_end():
            return found
        notification = self._notifications.get(source)
        if notification is None or notification.done():
            notification = self._notifications[source] = self._start(source.notify_readable)
        await asyncio.wait({notification}, timeout=min(seconds, _RECHECK_S))
        return found

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def call[T](self, function: Callable[[], T]) -> T:
        return await asyncio.wrap_future(_in_thread(function))

    # --- Producing

    def watch_producer(self, producer: Producer) -> None:
        self._producer_fds[producer] = producer.native.fd()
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

    def track(self, producer: Producer, topic: str | None, sent: Sent) -> None:
        """Lets the caller's loops and the topic's readers wait for this send. A transaction tracks its own records."""
        if producer is self.created_producer:
            if topic is not None:
                self._sends_by_topic[topic].add(sent)
            for sends in OwnSends.of_caller(self):
                sends.add(sent)

    def send(self, producer: Producer, send: Callable[[], Delivery], on_sent: _OnSent) -> None:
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
        self, preparations: list[Callable[[], None]], producer: Producer, send: Callable[[], Delivery], on_sent: _OnSent
    ) -> None:
        """Like `send`, but first runs functions that wait for the schema registry. Records share a call in progress."""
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
        writable = self._start(producer.native.notify_writable)
        timer = self.loop.call_at(deadline, writable.cancel)

        def drain(_: Any) -> None:
            timer.cancel()
            self._drain_backlog()

        writable.add_done_callback(drain)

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
                failure = Error(ErrorCode.INVALID_ARGUMENT, f"the record was not stored: {error}")
            self._backlog.popleft()
            self._dequeued_count += 1
            if failure is not None and isinstance(producer, LoopProducer):
                producer.backlog_failure = failure
            on_sent(delivery, failure)
        if not self._backlog:
            _with_backlog.discard(self)
        self.notify_progress()

    async def send_all(self, producer: Producer, sending: _native.Sending, waits: bool) -> None:
        bulk = _BulkSend()
        self.track(producer, None, bulk)
        try:
            await self._send_in_steps(producer, sending, waits)
        finally:
            bulk.is_running = False

    async def _send_in_steps(self, producer: Producer, sending: _native.Sending, waits: bool) -> None:
        """Sends a few thousand records at a time, after those in the backlog."""
        deadline, count = 0.0, -1
        while True:
            await self.wait_for_backlog()
            try:
                if not sending.send(_RECORDS_AT_ONCE) or (waits and sending.has_failed()):
                    break
            except TimedOutError:
                if count != (count := sending.outcome()[0]):  # max.block.ms limits the wait for one record
                    deadline = self.loop.time() + self._max_block_s
                if not sending.is_offering() or self.loop.time() >= deadline:
                    raise
                await self.run(producer.native.notify_writable, timeout=deadline - self.loop.time())
        while waits and not sending.wait(0):
            if producer.is_closed:
                raise ClosedError(
                    ErrorCode.CLOSED, "the producer was closed; some records may have been stored", fatal=True
                )
            await self.wait_for_progress(None)

    def flush_soon(self) -> None:
        """Sends everything without waiting for linger.ms, with whatever else is sent in this iteration of the loop."""
        if not self._is_flush_scheduled:
            self._is_flush_scheduled = True
            self.loop.call_soon(self._flush_now)

    def _flush_now(self) -> None:
        self._is_flush_scheduled = False
        for producer in self._producer_fds:
            producer.native.flush()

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

    async def wait_for_sends(self, sends: list[Sent]) -> None:
        for sent in sends:
            while sent.is_pending():
                _ = self.native  # raises if it is closed
                self.flush_soon()
                await self.wait_for_progress(None)

    async def flush_topic(self, topic: str) -> None:
        """A failure may belong to another task, so it is left for the next flush to raise."""
        await self.wait_for_sends(list(self._sends_by_topic.get(topic, ())))

    async def drains_within(self, timeout: float | None) -> bool:
        deadline = None if timeout is None or timeout == -1 else self.loop.time() + timeout
        # It waits only for what was sent before. Other tasks may keep sending.
        backlog_end = self._dequeued_count + len(self._backlog)
        generation: int | None = None
        self.flush_soon()
        while self.created_producer is not None:
            if generation is None and self._dequeued_count >= backlog_end:
                generation = self.created_producer.native.close_generation()
            if generation is not None and self.created_producer.native.is_complete(generation):
                break
            if deadline is not None and self.loop.time() >= deadline:
                return False
            await self.wait_for_progress(deadline)
            self.flush_soon()
        return True

    async def flush(self, timeout: float | None = None) -> None:
        if not await self.drains_within(timeout):
            raise timed_out(self.created_producer, "", timeout)
        try:
            if self.created_producer is not None:
                self.created_producer.raise_unseen()
        except DeliveryError as error:
            for sends in OwnSends.of_caller(self):
                # A copy keeps no frames alive.
                sends.on_flush_error(DeliveryError(error.code, error.message, may_be_stored=error.may_be_stored))
            raise

    def flush_blocking(self, timeout: float | None = None) -> None:
        """Sends the backlog when the interpreter exits. The event loop has ended by then."""
        self._send_backlog_blocking()
        super().flush_blocking(timeout)

    def close(self, timeout: float | None = None) -> None:
        """Called at interpreter exit. Consumers and queues cannot wait without the event loop."""
        for member in self.members():
            member.abandon()
        super().close(timeout)

    def flush_at_exit(self, timeout: float | None) -> None:
        if timeout is None and not self.loop.is_running():
            self._send_backlog_blocking()
        elif self._backlog:  # it belongs to the thread of the event loop
            _log.error("the process is exiting with %d unsent records; they may not be stored", len(self._backlog))
        super().flush_at_exit(timeout)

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

    def release(self) -> None:
        _with_backlog.discard(self)
        self._sends_by_topic.clear()
        if not self.loop.is_closed():
            for producer in list(self._producer_fds):
                self.unwatch_producer(producer)
            self.loop.remove_reader(self._results.fd())
            for future in self._pending.values():
                if not future.done():
                    future.set_exception(ClosedError(ErrorCode.CLOSED, "the connection was closed", fatal=True))
                    future.exception()  # marks it as retrieved, because some are never awaited
        super().release()


class LoopConnection(BaseConnection):
    """What an `ottla.aio.Connection` wraps."""

    def __init__(self, settings: list[tuple[str, str]]) -> None:
        self.client = LoopClient(settings)
        super().__init__(self.client)


class LoopDelivery:
    """The state of a record that an event loop sends. The record may wait in the backlog before it has a report."""

    __slots__ = ("_callbacks", "_client", "_producer", "_report", "has_callback", "topic")

    def __init__(self, client: LoopClient, producer: Producer, topic: str) -> None:
        self._client = client
        self._producer = producer
        self.topic = topic
        self._report: Report | None = None
        self._callbacks: tuple[Callable[[], Any], ...] = ()
        self.has_callback = False  # if the program has added one, it handles a failure

    def on_sent(self, delivery: Delivery | None, error: Error | None) -> None:
        self._report = delivery if error is None else Unsent(self.topic, error)
        if error is not None and not self._callbacks:
            self._report_failure()
        callbacks, self._callbacks = self._callbacks, ()
        for callback in callbacks:
            self.when_done(callback)
            self._client.flush_soon()

    def is_pending(self) -> bool:
        return self._report is None or is_pending(self._report)

    def unchecked_failure(self) -> Report | None:
        report = self._report
        return report if report is not None and has_failed_unseen(report) and not self.has_callback else None

    def _report_failure(self) -> None:
        """Logs a failure that nobody awaits. The next flush raises it, unless it is checked by then."""
        if (failure := self.unchecked_failure()) is not None:
            self._producer.report_failure(failure)

    def done(self) -> bool:
        return self._report is not None and self._report.done()

    @property
    def loop(self) -> asyncio.AbstractEventLoop:
        return self._client.loop

    async def wait(self, timeout: float | None) -> Report:
        if not self.done():
            completed = self._client.loop.create_future()
            self.when_done(lambda: None if completed.done() else completed.set_result(None))
            self._client.flush_soon()
            try:
                await asyncio.wait({completed}, timeout=timeout)
                if not completed.done():
                    raise timed_out(self._producer, self.topic, timeout)
            except BaseException:
                completed.cancel()
                self.when_done(self._report_failure)
                raise
        assert self._report is not None
        return self._report

    def when_done(self, callback: Callable[[], Any]) -> None:
        if self._report is None:
            self._callbacks += (callback,)
        else:
            self._report.add_done_callback(lambda _: callback())


class LoopTransactionManager(TransactionManager):
    client: LoopClient

    def _create_producer(self) -> Producer:
        producer = _QuietLoopProducer(self.client.native, self.client.block_ms, self.id)
        self.client.watch_producer(producer)
        return producer

    async def _wait_for_result(self, producer: Producer, wait_ms: int) -> int | None:
        loop = self.client.loop
        deadline = None if wait_ms < 0 else loop.time() + wait_ms / 1000
        while True:
            code = producer.native.wait_for_result(0)
            if code is not None or (deadline is not None and loop.time() >= deadline):
                return code
            if producer.is_closed:
                raise ClosedError(ErrorCode.CLOSED, f"the producer {self.id} was closed", fatal=True)
            await self.client.wait_for_progress(deadline)

    async def _end(self, commit: bool, has_offsets: bool = False) -> tuple[int, BaseException | None]:
        """Records in the backlog belong to this transaction, so they must be sent before it ends."""
        producer = self._open_producer()
        assert isinstance(producer, LoopProducer)
        try:
            await self.client.wait_for_backlog_of(producer)
        except BaseException as interruption:
            self.close()  # this aborts
            return ErrorCode.CLOSED, interruption
        failure, producer.backlog_failure = producer.backlog_failure, None
        if commit and failure is not None:
            raise failure
        return await super()._end(commit, has_offsets)

    def close(self) -> None:
        if self._producer is not None:
            self.client.unwatch_producer(self._producer)
        super().close()
        self.client.notify_progress()
