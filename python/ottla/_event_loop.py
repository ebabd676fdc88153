"""What lets an event loop run where the synchronous client would wait. `ottla.aio` is built on it."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import inspect
import itertools
import logging
import time
from collections.abc import Callable, Collection
from typing import Any, Optional

from ottla import _native
from ottla.codecs import CodecSpec
from ottla.codes import ErrorCode
from ottla.connection import Connection
from ottla.consumer import Consumer, Listener, Partition
from ottla.consuming import Consumption
from ottla.delivery import Delivery, Outbox
from ottla.errors import ClosedError, Error, NotConnectedError, TimedOutError, error_with
from ottla.record import Record
from ottla.topic import Topic
from ottla.transactions import TransactionalProducer, TransactionOutbox

_log = logging.getLogger("ottla")
_AGAIN_S = 0.005  # until it tries again where the loop has ended
_LOOK_S = 0.1
_with_line: set[LoopConnection] = set()  # they must not be collected while records wait in their line


class LoopOutbox(Outbox):
    """The event loop hands out its results, so no thread has to."""

    def _start_watcher(self) -> None:
        pass

    def watch(self) -> None:
        pass


class LoopTransactionOutbox(LoopOutbox, TransactionOutbox):
    pass


class LoopConnection(Connection):
    """It watches the descriptors of two queues: one has what becomes of records, the other the answers to requests."""

    def __init__(self, settings: list[tuple[str, str]]) -> None:
        super().__init__(settings)
        self.loop = asyncio.get_running_loop()
        self._patience_s, self._block_ms = self._block_ms / 1000, 0  # send() may not wait for room here; _line does
        self._made_outbox: Outbox = LoopOutbox(self)
        self.answers = _native.Answers()
        self._questions: dict[int, asyncio.Future[tuple[int, str]]] = {}
        self._tags = itertools.count()
        self._line: collections.deque[tuple[Outbox, Callable[[], Delivery], Callable[..., None], float]] = collections.deque()
        self._unread: collections.deque[Error] = collections.deque(maxlen=1000)  # failures that nobody has asked for
        self._news: Optional[asyncio.Future[None]] = None
        self._flushes = False
        self._passed = 0  # records that have left the line
        self._outboxes: dict[Outbox, int] = {}  # their descriptors
        self.loop.add_reader(self.answers.descriptor(), self._take_answers)
        self.watch_outbox(self._made_outbox)

    async def connect(self, timeout: float) -> None:
        with contextlib.suppress(asyncio.TimeoutError):
            await asyncio.wait_for(self.ask(self.answers.announce_connection, self._client), timeout)
        try:
            self._client.connect(0)
        except Error as error:
            raise NotConnectedError(error.code, error.message, retriable=True) from None

    # --- Requests and reading (see ottla/_sync.py)

    async def ask(self, start: Callable[..., None], *arguments: Any) -> tuple[int, str]:
        tag = next(self._tags)
        start(*arguments, tag)
        self._questions[tag] = self.loop.create_future()
        try:
            return await self._questions[tag]
        finally:
            del self._questions[tag]

    def _take_answers(self) -> None:
        for tag, code, text in self.answers.take():
            question = self._questions.get(tag)
            if question is not None and not question.done():
                question.set_result((code, text))

    async def _call(self, api: str, body: str, to: str, timeout_ms: int) -> tuple[int, str]:
        return await self.ask(self.answers.call, self._client, api, body, to, timeout_ms)

    async def _take(self, reader: _native.Reader, topic: Topic[Any, Any]) -> Optional[list[Record[Any, Any]]]:
        while (records := reader.take(Record, topic, 0)) is None and not reader.done():
            await self.ask(self.answers.announce, reader)
        return records

    async def _pause(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    # --- Records that are sent

    def watch_outbox(self, outbox: Outbox) -> None:
        self._outboxes[outbox] = outbox._native.descriptor()
        self.loop.add_reader(self._outboxes[outbox], self._take_results, outbox)

    def forget_outbox(self, outbox: Outbox) -> None:
        descriptor = self._outboxes.pop(outbox, None)
        if descriptor is not None and not self.loop.is_closed():
            self.loop.remove_reader(descriptor)

    def _take_results(self, outbox: Outbox) -> None:
        outbox.settle(0)
        self.tell_news()

    def tell_news(self) -> None:
        if self._news is not None and not self._news.done():
            self._news.set_result(None)

    def send(self, outbox: Outbox, send: Callable[[], Delivery], take: Callable[[Optional[Delivery], Optional[Error]], None]) -> None:
        """Calls `send` when the outbox has room for the record, and passes on what it returns. Records keep their order."""
        end = self.loop.time() + self._patience_s
        if not self._line:
            try:
                return take(send(), None)
            except TimedOutError:
                self._advance_with_room(outbox, end)
        self._line.append((outbox, send, take, end))
        _with_line.add(self)

    def _advance_with_room(self, outbox: Outbox, end: float) -> None:
        """Goes on when there is room, and at `end` in any case."""
        tag = next(self._tags)
        room = self._questions[tag] = self.loop.create_future()
        patience = self.loop.call_at(end, room.cancel)

        def go_on(_: Any) -> None:
            patience.cancel()
            del self._questions[tag]
            self._advance()

        room.add_done_callback(go_on)
        self.answers.announce_room(outbox._native, tag)

    def _advance(self) -> None:
        while self._line:
            outbox, send, take, end = self._line[0]
            delivery, why = None, None
            try:
                delivery = send()
            except Error as error:
                if type(error) is TimedOutError and self.loop.time() < end:
                    self._advance_with_room(outbox, end)
                    break
                why = error
            except Exception as error:  # it must not stop the records behind this one
                why = Error(ErrorCode.INVALID_ARGUMENT, f"the record is not stored: {error}")
            self._line.popleft()
            self._passed += 1
            take(delivery, why)
        if not self._line:
            _with_line.discard(self)
        self.tell_news()

    def failed(self, error: Error) -> None:
        """Tells of a failure that nobody waits for. The next flush() raises it."""
        _log.error("%s", error)
        self._unread.append(error)

    def flush_soon(self) -> None:
        """Sends everything without waiting for linger.ms, together with what else is sent in this turn of the loop."""
        if not self._flushes:
            self._flushes = True
            self.loop.call_soon(self._flush_now)

    def _flush_now(self) -> None:
        self._flushes = False
        for outbox in self._outboxes:
            outbox._native.flush()

    def is_full(self) -> bool:
        return bool(self._line)

    async def has_room(self) -> None:
        """Lets others have their turn, and waits until no record waits for room."""
        await asyncio.sleep(0)
        while self._line:
            await self.wait_for_news(None)

    async def wait_for_news(self, end: Optional[float]) -> None:
        """Waits until results were handed out. It looks again by itself, because other calls hand out some, too, and tell nobody."""
        if self._news is None or self._news.done():
            self._news = self.loop.create_future()
        await asyncio.wait({self._news}, timeout=_LOOK_S if end is None else min(_LOOK_S, max(0.0, end - self.loop.time())))

    async def _flush(self, timeout: Optional[float] = None) -> None:
        end = None if timeout is None else self.loop.time() + timeout
        # It waits only for what was sent before. Others may go on sending.
        last_in_line = self._passed + len(self._line)
        generation: Optional[int] = None
        self.flush_soon()
        while self._made_outbox is not None:
            if generation is None and self._passed >= last_in_line:
                generation = self._made_outbox._native.close_generation()
            if generation is not None and self._made_outbox._native.is_over(generation):
                break
            if end is not None and self.loop.time() >= end:
                raise overdue("not all records were acknowledged", timeout)
            await self.wait_for_news(end)
            self.flush_soon()
        if self._unread:
            first = self._unread[0]
            self._unread.clear()
            raise first
        super().flush()

    def flush(self, timeout: Optional[float] = None) -> None:
        """Sends the records that still wait when the interpreter exits. The event loop has ended by then."""
        self._send_line()
        super().flush(timeout)

    def _flush_last(self, timeout: Optional[float]) -> None:
        if timeout is None and not self.loop.is_running():
            self._send_line()
        elif self._line:  # it belongs to the thread of the event loop
            _log.error("the process ends with %d records that are not sent yet; they may not be stored", len(self._line))
        super()._flush_last(timeout)

    def _send_line(self) -> None:
        end = time.monotonic() + self._patience_s
        while self._line:
            try:
                self._line[0][1]()
            except Exception as error:
                if isinstance(error, TimedOutError) and time.monotonic() < end:
                    time.sleep(_AGAIN_S)
                    continue
                _log.error("%s", error)
            self._line.popleft()

    def _end(self) -> None:
        _with_line.discard(self)
        if not self.loop.is_closed():
            for outbox in list(self._outboxes):
                self.forget_outbox(outbox)
            self.loop.remove_reader(self.answers.descriptor())
            for question in self._questions.values():
                if not question.done():
                    question.set_exception(ClosedError(ErrorCode.CLOSED, "the connection was closed", fatal=True))
                    question.exception()  # some have nobody who waits
        super()._end()


class LoopProducer(TransactionalProducer):
    def __init__(self, connection: LoopConnection, name: str) -> None:
        super().__init__(connection, name)
        self._connection = connection

    def _make_outbox(self, connection: Connection) -> Outbox:
        assert isinstance(connection, LoopConnection)
        outbox = LoopTransactionOutbox(connection, self._name)
        connection.watch_outbox(outbox)
        return outbox

    async def _outcome(self, outbox: Outbox, wait_ms: int) -> Optional[int]:
        loop = self._connection.loop
        end = None if wait_ms < 0 else loop.time() + wait_ms / 1000
        while True:
            code = outbox._native.outcome(0)
            if code is not None or (end is not None and loop.time() >= end):
                return code
            if outbox._closed:
                raise ClosedError(ErrorCode.CLOSED, f"the producer {self._name} was closed", fatal=True)
            await self._connection.wait_for_news(end)

    def close(self) -> None:
        if self._outbox is not None:
            self._connection.forget_outbox(self._outbox)
        super().close()
        self._connection.tell_news()


class News:
    """Tells when there is a reason to ask a member of a group for more."""

    def __init__(self, connection: LoopConnection, native: _native.Consumer) -> None:
        self._connection = connection
        self._native = native
        self._coming: Optional[asyncio.Future[Any]] = None  # outlives a wait that is cancelled

    async def came(self, wait_ms: int) -> bool:
        if self._coming is None:
            self._coming = asyncio.ensure_future(self._connection.ask(self._connection.answers.announce_group, self._native))
        await asyncio.wait({self._coming}, timeout=wait_ms / 1000)
        if not self._coming.done():
            return False
        self._coming = None
        return True

    def cancel(self) -> None:
        if self._coming is not None:
            self._coming.cancel()


class LoopConsumer(Consumer[Any, Any]):
    def __init__(self, connection: LoopConnection, group: Optional[str], key: CodecSpec, value: CodecSpec, by_hand: bool) -> None:
        super().__init__(connection, group, key, value, by_hand)
        self._loop_connection = connection
        self._answers = connection.answers
        self._news = News(connection, self._native)
        self._beside: set[asyncio.Future[None]] = set()  # questions for whose answers nobody waits

    async def _take(self, wait_ms: int) -> list[tuple[int, Partition]]:
        changes = await super()._take(0)
        if changes or self._waiting or not await self._news.came(wait_ms):
            return changes
        return await super()._take(0)

    async def _call(self, listener: Listener, partitions: Collection[Partition]) -> None:
        told = listener(partitions)
        if inspect.isawaitable(told):
            await told

    async def _end(self) -> None:
        self._news.cancel()
        await self._ask(self._answers.close)

    async def _ask(self, start: Callable[..., None], *arguments: Any) -> str:
        code, text = await self._loop_connection.ask(start, self._native, *arguments)
        if code:
            raise error_with(code, text)
        return text

    def _ask_beside(self, start: Callable[..., None], *arguments: Any) -> None:
        async def ask() -> None:
            try:
                await self._ask(start, *arguments)
            except Error as error:
                _log.error("%s", error)

        asking = asyncio.ensure_future(ask())
        self._beside.add(asking)
        asking.add_done_callback(self._beside.discard)


class LoopConsumption(Consumption[Any, Any]):
    def __init__(self, connection: LoopConnection, topic: Any, group: str, follow: bool, by_hand: bool) -> None:
        super().__init__(topic, group, follow, by_hand)
        self._connection = connection
        self._news = News(connection, self._native)

    async def _take(self, wait_ms: int) -> bool:
        await self._tell()
        return await self._news.came(wait_ms) and await super()._take(0)

    async def _commit(self, wait_ms: int) -> None:
        await self._tell()
        await self._do(self._connection.answers.commit)

    async def _leave(self) -> None:
        await self._tell()
        self._news.cancel()
        await self._do(self._connection.answers.close)

    async def _do(self, start: Callable[..., None]) -> None:
        code, text = await self._connection.ask(start, self._native)
        if code:
            raise error_with(code, text)


def overdue(why: str, timeout: Optional[float]) -> TimedOutError:
    return TimedOutError(ErrorCode.TIMED_OUT, f"{why} within {timeout} s; it may still be stored", retriable=True)
