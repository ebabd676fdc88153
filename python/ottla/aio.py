"""The same client for asyncio: every name of `ottla.connect` and what it returns, with `await`, `async for` and `async with`.

    async with ottla.aio.connect("broker:9092") as kafka:
        orders = kafka.topic("orders", value="json")
        stored = await orders.send({"id": 1}, key="eu")
        async for record in orders.read(last=10):
            print(record.value)

All objects belong to the event loop in which they were made. Cancelling a wait does not recall a record that was sent.
"""

from __future__ import annotations

import asyncio
import collections
import contextlib
import datetime
import functools
import os
from collections.abc import AsyncIterator, Callable, Coroutine, Generator, Iterable, Iterator, Mapping
from typing import Any, Generic, Literal, Optional, TypeVar, Union, overload

import ottla
from ottla.checks import check_key, check_name, check_values, check_whole
from ottla.codecs import CodecPair, CodecSpec
from ottla.connection import client_settings
from ottla.delivery import QUIET_SECONDS, Stored, tell_of_slow_close
from ottla.errors import DeliveryError, Error
from ottla.looping import LoopConnection, LoopConsumer, LoopConsumption, LoopProducer, overdue
from ottla.opening import Closing, Each, Opened
from ottla.reading import Place
from ottla.record import Record
from ottla.settings import SettingValue
from ottla.topic import Headers, _rows_of
from ottla.waiting import awaited, passed

__all__ = ["Connection", "Consumer", "Consumption", "Delivery", "Group", "Range", "Topic", "TransactionalProducer", "connect"]

K = TypeVar("K")
V = TypeVar("V")

_TURN = 1000  # records that send_many() sends before others have their turn


def _time_of_row(moment: Any) -> Any:
    """As `ottla.Topic.send_many` reads the column of a table: in whole milliseconds, and in UTC if it has no time zone."""
    if not isinstance(moment, datetime.datetime):
        return moment
    return moment.replace(microsecond=moment.microsecond // 1000 * 1000, tzinfo=moment.tzinfo or datetime.timezone.utc)


class Delivery:
    """A record on its way. `await` it to learn where it is stored. It is sent in the background, also if nobody waits for it."""

    __slots__ = ("_callbacks", "_connection", "_plain", "_refusal", "topic")

    def __init__(self, connection: LoopConnection, topic: str) -> None:
        self._connection = connection
        self.topic = topic
        self._plain: Optional[ottla.Delivery] = None  # none while there is no room for the record
        self._refusal: Optional[Error] = None
        self._callbacks: list[Callable[[Delivery], Any]] = []

    def _take(self, plain: Optional[ottla.Delivery], refusal: Optional[Error]) -> None:
        self._plain, self._refusal = plain, refusal
        if refusal is not None and not self._callbacks:
            self._connection.failed(refusal)
        callbacks, self._callbacks = self._callbacks, []
        for callback in callbacks:
            self.add_done_callback(callback)
            self._connection.flush_soon()

    def done(self) -> bool:
        """Whether it is stored or has failed."""
        return self._refusal is not None or (self._plain is not None and self._plain.done())

    async def result(self, timeout: Optional[float] = None) -> Stored:
        """Waits until the record is stored, and says where. The record is sent at once, without waiting for linger.ms."""
        error = await self.exception(timeout)
        if error is not None or self._plain is None:
            raise error or AssertionError
        return self._plain.result(0)

    def _error(self) -> Optional[Error]:
        return self._refusal if self._plain is None else self._plain.exception(0)

    async def exception(self, timeout: Optional[float] = None) -> Optional[Error]:
        """Waits like `result`, and returns the error; None if the record is stored."""
        if not self.done():
            settled = self._connection.loop.create_future()

            def settle(_: Delivery) -> None:
                if not settled.done():
                    settled.set_result(None)
                elif (error := self._error()) is not None:  # whoever waited has gone
                    self._connection.failed(error)

            self.add_done_callback(settle)
            self._connection.flush_soon()
            try:
                await asyncio.wait({settled}, timeout=timeout)
            finally:
                settled.cancel()
            if settled.cancelled():
                raise overdue("the record was not acknowledged", timeout)
        return self._error()

    def add_done_callback(self, callback: Callable[[Delivery], Any]) -> None:
        """The event loop calls callback(delivery) when it is done. If it is done already, this calls it at once."""
        if self._plain is not None:
            self._plain.add_done_callback(lambda _: callback(self))
        elif self._refusal is not None:
            callback(self)
        else:
            self._callbacks.append(callback)

    def future(self) -> asyncio.Future[Stored]:
        """The same as a future of the event loop, for `asyncio.wait` and its like."""
        return self._connection.loop.create_task(self.result())

    def __await__(self) -> Generator[Any, None, Stored]:
        return self.result().__await__()


class Range(Opened["ottla.Range[K, V]"], Generic[K, V]):
    """Records of a topic. The first loop fixes their start and end, or `await` does; then each loop reads the same records.

    Once it is awaited, it is also a table like `ottla.Range`: polars.DataFrame(await orders.read()). The event loop waits meanwhile.
    """

    def __aiter__(self) -> AsyncIterator[Record[K, V]]:
        return Each(_Reading(self).next)

    def __arrow_c_stream__(self, requested_schema: Any = None) -> Any:
        return self._plain.__arrow_c_stream__(requested_schema)

    def __arrow_c_schema__(self) -> Any:
        return self._plain.__arrow_c_schema__()


class _Reading(Generic[K, V]):
    """One loop over a range."""

    def __init__(self, records: Range[K, V]) -> None:
        self._records = records
        self._reader: Any = None
        self._waiting: Iterator[Record[K, V]] = iter(())

    async def next(self) -> Optional[Record[K, V]]:
        while True:
            for record in self._waiting:
                return record
            found = await self._more()
            if found is None:
                return None
            self._waiting = iter(found)

    async def _more(self) -> Optional[Iterable[Record[K, V]]]:
        plain = (await self._records)._plain
        if plain._last is None:
            self._reader = self._reader or plain._open(plain._starts, plain._follow)
            return await plain._topic.connection._take(self._reader, plain._topic)
        if self._reader is not None:
            return None
        newest = await plain._newest(plain._last)
        self._reader = newest  # there is nothing behind them
        return newest


class Consumption(Closing[LoopConsumption], Generic[K, V]):
    """The records that a group gives to this member, as `ottla.Consumption` has them.

        async with orders.consume(group="billing") as records:
            async for record in records:
                await handle(record)
    """

    def stop(self) -> None:
        """Ends the loop before its next record."""
        self._plain.stop()

    def done(self, record: Record[K, V]) -> None:
        """Says that a record is done, with `by_hand=True`."""
        self._plain.done(record)

    commit = awaited(ottla.Consumption.commit)

    def __aiter__(self) -> AsyncIterator[Record[K, V]]:
        self._plain._begin_again()
        return Each(self._plain._next)

    def batches(self, size: int, timeout: float = 1) -> AsyncIterator[list[Record[K, V]]]:
        """Hands out up to `size` records at once, and waits up to `timeout` seconds to fill a batch. A batch is done when the loop
        asks for the next one."""
        check_whole("size", size, 1)
        self._plain._begin_again()
        return Each(functools.partial(self._plain._batch, size, timeout))

    async def close(self) -> None:
        """Commits what is done, and leaves the group."""
        if self._found is not None:
            await _close(self)


class Consumer(Closing[LoopConsumer], Generic[K, V]):
    """Reads partitions as its caller steers it, as `ottla.Consumer` does. The listeners may be coroutines.

        async with kafka.consumer("billing") as consumer:
            consumer.subscribe(["orders", "refunds"])
            for record in await consumer.poll():
                await handle(record)
    """

    subscribe = passed(ottla.Consumer.subscribe)
    assign = passed(ottla.Consumer.assign)
    assignment = passed(ottla.Consumer.assignment)
    poll = awaited(ottla.Consumer.poll)
    seek = passed(ottla.Consumer.seek)
    pause = passed(ottla.Consumer.pause)
    resume = passed(ottla.Consumer.resume)
    position = awaited(ottla.Consumer.position)
    lag = awaited(ottla.Consumer.lag)
    commit = awaited(ottla.Consumer.commit)
    committed = awaited(ottla.Consumer.committed)

    async def close(self) -> None:
        """Commits what is done, and leaves the group."""
        if self._found is not None:
            await _close(self)


class Topic(Generic[K, V]):
    """A topic, with how its keys and values become bytes. `Connection.topic` makes it."""

    def __init__(self, connection: Connection, plain: ottla.Topic[K, V]) -> None:
        self.connection = connection
        self._plain = plain
        self.name = plain.name

    def send(self, value: Optional[V], *, key: Optional[K] = None, headers: Optional[Headers] = None, partition: Optional[int] = None, timestamp: Place = None) -> Delivery:
        """Sends a record in the background, and returns its delivery, which can be awaited.

        If the buffer is full, the record waits for up to max.block.ms. Who awaits some deliveries before sending more never fills it.
        """
        connection = self.connection._plain
        delivery = Delivery(connection, self.name)
        send = self._plain._prepare(value, key, headers, partition, timestamp)
        connection.send(self._plain.connection._live_outbox or self._plain.connection._outbox, send, delivery._take)
        return delivery

    async def send_many(self, values: Iterable[Optional[V]], *, key: Union[str, Callable[[Any], Optional[K]], None] = None, timestamp: Optional[str] = None) -> int:
        """Sends all values like `ottla.Topic.send_many`, and returns their number when all are stored."""
        key_of: Callable[[Any], Any] = (lambda _: None) if key is None else (lambda value: value[key]) if isinstance(key, str) else key
        check_values(values)
        check_key(key)
        connection, outbox = self.connection._plain, self._plain.connection._outbox
        under_way: collections.deque[ottla.Delivery] = collections.deque()  # in their order
        settled = 0
        failed: Optional[tuple[int, Error]] = None  # the first

        def fail(index: int, error: Error) -> None:
            nonlocal failed
            if failed is None or index < failed[0]:
                failed = index, error

        def take(delivery: Optional[ottla.Delivery], refusal: Optional[Error]) -> None:
            if delivery is not None:
                delivery._seen = True  # look() tells of a failure
                under_way.append(delivery)
            elif refusal is not None:
                fail(settled + len(under_way), refusal)

        def look() -> None:
            nonlocal settled
            while under_way and under_way[0]._code is not None:
                error = under_way.popleft().exception(0)
                if error is not None:
                    fail(settled, error)
                settled += 1

        for count, value in enumerate(_rows_of(values), 1):
            send = self._plain._prepare(value, key_of(value), None, None, None if timestamp is None else _time_of_row(value[timestamp]))
            connection.send(outbox, send, take)
            if count % _TURN == 0 or connection.is_full():
                await connection.has_room()
                look()
            if failed is not None:
                break
        look()
        while under_way:
            connection.flush_soon()
            await connection.wait_for_news(None)
            look()
        if failed is not None:
            index, error = failed
            raise DeliveryError(error.code, f"topic {self.name}: record {index} of send_many is not stored: {error.name}", stored=index)
        return settled

    def read(
        self, *, start: Place = None, end: Place = None, last: Optional[int] = None, partition: Optional[int] = None, follow: bool = False
    ) -> Range[K, V]:
        """Returns the committed records that are in the topic, as `ottla.Topic.read` does."""
        return Range(lambda: _read(self, start=start, end=end, last=last, partition=partition, follow=follow))

    def consume(self, group: str, *, follow: bool = True, by_hand: bool = False) -> Consumption[K, V]:
        """Joins a consumer group, and returns the records that the group gives to this member. A new group begins at the start."""

        check_name("group", group)

        async def join() -> LoopConsumption:
            await self.connection._plain._find_or_create(self.name)
            if not follow:
                await self.connection._plain._flush()
            return LoopConsumption(self.connection._plain, self._plain, group, follow, by_hand)

        return Consumption(join)

    partitions = awaited(ottla.Topic.partitions)

    def __repr__(self) -> str:
        return f"<ottla.aio.Topic {self.name}, key={self._plain._key.name}, value={self._plain._value.name}>"


_read = awaited(ottla.Topic.read)
_close = awaited(ottla.Consumption.close)


class Group:
    """A consumer group of any client; `Connection.group` makes it."""

    def __init__(self, plain: ottla.Group) -> None:
        self._plain = plain
        self.name = plain.name

    members = awaited(ottla.Group.members)
    offsets = awaited(ottla.Group.offsets)
    lag = awaited(ottla.Group.lag)
    wait_until_caught_up = awaited(ottla.Group.wait_until_caught_up)

    def __repr__(self) -> str:
        return f"<ottla.aio.Group {self.name}>"


class Transaction:
    """A transaction that is open, as `ottla.transactions.Transaction` is."""

    def __init__(self, connection: Connection, plain: ottla.transactions.Transaction) -> None:
        self._connection = connection
        self._plain = plain

    def _topic(self, topic: Union[str, Topic[Any, Any]]) -> Topic[Any, Any]:
        return Topic(self._connection, self._plain._topic(topic._plain if isinstance(topic, Topic) else topic))

    def send(self, topic: Union[str, Topic[Any, Any]], value: Any, **options: Any) -> Delivery:
        """Sends a record as `Topic.send` does. `topic` is a topic, or the name of one whose values are bytes."""
        return self._topic(topic).send(value, **options)

    async def send_many(self, topic: Union[str, Topic[Any, Any]], values: Iterable[Any], *, key: Union[str, Callable[[Any], Any], None] = None) -> int:
        """Sends all values as `Topic.send_many` does."""
        return await self._topic(topic).send_many(values, key=key)


class TransactionalProducer(Closing[LoopProducer]):
    """A producer of transactions; `Connection.transactional` makes it."""

    def __init__(self, connection: Connection, open: Callable[[], Coroutine[Any, Any, LoopProducer]]) -> None:
        super().__init__(open)
        self._connection = connection

    @contextlib.asynccontextmanager
    async def transaction(self, records: Optional[Consumption[Any, Any]] = None) -> AsyncIterator[Transaction]:
        """Opens a transaction. The end of the `async with` block commits it, and an exception aborts it.

        records    what `Topic.consume` returns. The transaction commits that its group is done with the records in hand, and an abort
                   brings them again
        """
        plain, taken = self._plain, None if records is None else records._plain
        out = plain._begin(taken)
        try:
            yield Transaction(self._connection, out)
        except BaseException as error:
            await plain._abort(taken, error)
            raise
        await plain._commit(taken)

    async def close(self) -> None:
        """Ends the producer. What is open is aborted."""
        if self._found is not None:
            self._found.close()


class Connection(Closing[LoopConnection]):
    """A connection to a cluster; `ottla.aio.connect` makes it."""

    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: Literal["bytes"] = ...) -> Topic[str, bytes]: ...
    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: Literal["str"]) -> Topic[str, str]: ...
    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: Literal["int"]) -> Topic[str, int]: ...
    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: Literal["float"]) -> Topic[str, float]: ...
    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: CodecPair[V]) -> Topic[str, V]: ...
    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: CodecSpec) -> Topic[str, Any]: ...
    @overload
    def topic(self, name: str, *, key: CodecSpec, value: Literal["bytes"] = ...) -> Topic[Any, bytes]: ...
    @overload
    def topic(self, name: str, *, key: CodecSpec, value: Literal["str"]) -> Topic[Any, str]: ...
    @overload
    def topic(self, name: str, *, key: CodecSpec, value: Literal["int"]) -> Topic[Any, int]: ...
    @overload
    def topic(self, name: str, *, key: CodecSpec, value: Literal["float"]) -> Topic[Any, float]: ...
    @overload
    def topic(self, name: str, *, key: CodecSpec, value: CodecPair[V]) -> Topic[Any, V]: ...
    @overload
    def topic(self, name: str, *, key: CodecSpec, value: CodecSpec) -> Topic[Any, Any]: ...
    def topic(self, name: str, *, key: CodecSpec = "str", value: CodecSpec = "bytes") -> Topic[Any, Any]:
        """Returns a topic to send to and to read from, as `ottla.Connection.topic` does."""
        return Topic(self, ottla.Topic(self._plain, name, key, value))

    def transactional(self, name: str) -> TransactionalProducer:
        """Returns a producer of transactions, once it is awaited or entered. It fences an older one of this name."""

        async def open() -> LoopProducer:
            producer = LoopProducer(self._plain, name)
            try:
                await producer._open(int(self._plain._patience_s * 1000))
            except BaseException:
                producer.close()
                raise
            return producer

        return TransactionalProducer(self, open)

    def consumer(self, group: Optional[str] = None, *, key: CodecSpec = "str", value: CodecSpec = "bytes", by_hand: bool = False) -> Consumer[Any, Any]:
        """Returns a consumer that you steer, once it is awaited or entered."""

        async def open() -> LoopConsumer:
            return LoopConsumer(self._plain, group, key, value, by_hand)

        return Consumer(open)

    create_topic = awaited(ottla.Connection.create_topic)
    delete_topic = awaited(ottla.Connection.delete_topic)
    topics = awaited(ottla.Connection.topics)
    groups = awaited(ottla.Connection.groups)
    request = awaited(ottla.Connection.request)

    def group(self, name: str) -> Group:
        """Returns a consumer group, to ask how far it has read."""
        return Group(self._plain.group(name))

    async def flush(self, timeout: Optional[float] = None) -> None:
        """Waits until all records that were sent are stored. Raises an error if some are not and nobody has looked at them."""
        await self._plain._flush(timeout)

    async def close(self, timeout: Optional[float] = None) -> None:
        """Waits for the records that are under way, and ends the connection, as `ottla.Connection.close` does."""
        if self._found is None or self._found._closed:
            return
        telling = self._found.loop.call_later(QUIET_SECONDS, tell_of_slow_close)
        try:
            await self.flush(timeout)
        finally:
            telling.cancel()
            self._found._end()

    def __repr__(self) -> str:
        return "<ottla.aio.Connection, not open yet>" if self._found is None else repr(self._found).replace("ottla.", "ottla.aio.", 1)


def connect(
    bootstrap_servers: Union[str, list[str], None] = None,
    *,
    config: Union[str, os.PathLike[str], None] = None,
    timeout: float = 10,
    settings: Optional[Mapping[str, SettingValue]] = None,
    **keywords: SettingValue,
) -> Connection:
    """Connects to a cluster when it is awaited or entered. The arguments are those of `ottla.connect`."""
    pairs = client_settings(bootstrap_servers, config, settings, keywords)

    async def open() -> LoopConnection:
        connection = LoopConnection(pairs)
        try:
            if timeout:
                await connection.connect(timeout)
        except BaseException:
            connection._end()
            raise
        return connection

    return Connection(open)
