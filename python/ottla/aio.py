"""The asyncio client. It mirrors the blocking client's API, with `await`, `async for` and `async with`.

All objects belong to the event loop in which they were created. Cancelling a wait does not recall a record that was
already sent. The examples need top-level `await`, as in a notebook or `python -m asyncio`. In the class examples,
`kafka` is a connection to an empty cluster.

>>> with ottla.Cluster() as cluster:
...     async with ottla.aio.connect(cluster.bootstrap_servers) as kafka:
...         orders = kafka.topic("orders", value="json")
...         metadata = await orders.send({"id": 1}, key="eu")
...         async for record in orders.read(last=10):
...             print(record.value)
{'id': 1}
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import logging
import os
from collections.abc import (
    AsyncIterator,
    Awaitable,
    Callable,
    Coroutine,
    Generator,
    Iterable,
    Iterator,
    Mapping,
    Sequence,
)
from typing import Any, Literal, Self, overload

from ottla import _sql
from ottla._client import admin as _admin
from ottla._client import consumer as _consumer
from ottla._client import group as _group
from ottla._client import range as _range
from ottla._client import subject as _subject
from ottla._client import topic as _topic
from ottla._client import transactions as _transactions
from ottla._client.api import CONNECTION_HINTS, ClientApi
from ottla._client.consumption import prepare_group, reader_of
from ottla._client.event_loop import LoopClient, LoopConnection, LoopDelivery, LoopTransactionManager
from ottla._client.loop_members import LoopGroupReader, LoopIterator, LoopQueueWorker
from ottla._client.producer import SLOW_CLOSE_SECONDS, RecordMetadata, warn_of_slow_close
from ottla._client.queue import BaseJob, Outcome, QueueOptions
from ottla._client.range import Position
from ottla._client.record import Record
from ottla._client.settings import SettingValue, client_settings
from ottla._client.topic_client import BaseTopic, Headers, topic_client_of
from ottla._common.error_codes import ErrorCode
from ottla._common.hints import AttributeHints, keyword_hints
from ottla._common.sync import awaited, delegated
from ottla._common.validation import NamedTopic, Parameters, TopicOrName, check_int, check_name
from ottla._display.render import Displayable, Page
from ottla._serialization.serdes import SerdePair, SerdeSpec
from ottla.errors import Error

__all__ = [
    "Admin",
    "Connection",
    "Consumer",
    "Consumption",
    "Delivery",
    "Group",
    "Job",
    "Queue",
    "Range",
    "Subject",
    "Topic",
    "Transaction",
    "TransactionalProducer",
    "connect",
]


_log = logging.getLogger("ottla")

_CANCELLED_CLOSE_S = 2  # so long, the end of an `async with` block delays a cancellation

type _Fetch[K, V] = Callable[[], Awaitable[list[Record[K, V]] | None]]

_closing: set[asyncio.Task[None]] = set()  # an event loop has only weak references to its tasks


class _Openable[T]:
    """Wraps an object that is opened by `await`."""

    def __init__(self, open: Callable[[], Coroutine[Any, Any, T]]) -> None:
        self._open = open
        self._opened: T | None = None

    @property
    def _inner(self) -> T:
        if self._opened is None:
            text = f"this {type(self).__name__} is not open yet: await it, or use `async with`"
            raise Error(ErrorCode.INVALID_STATE, text)
        return self._opened

    async def _ensure_open(self: Self) -> Self:
        if self._opened is None:
            self._opened = await self._open()
        return self

    def __await__(self: Self) -> Generator[Any, None, Self]:
        return self._ensure_open().__await__()


class _Closeable[T](_Openable[T]):
    """Wraps an object that `async with` opens and closes."""

    async def close(self) -> None:
        raise NotImplementedError

    async def __aenter__(self: Self) -> Self:
        return await self

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        try:
            await (self._close_cancelled() if isinstance(error, asyncio.CancelledError) else self.close())
        except Error as close_error:
            if error is None:
                raise
            _log.error("%s", close_error)  # it must not hide the error that ends the block

    async def _close_cancelled(self) -> None:
        try:
            await asyncio.wait_for(self.close(), _CANCELLED_CLOSE_S)
        except TimeoutError:
            _log.warning(
                "a cancelled task stopped waiting for %r; uncommitted records will be redelivered", self._opened
            )


class Delivery:
    """The pending result of a send. The record is sent in the background, even if nobody awaits it.

    topic   the name of the record's topic

    >>> await kafka.topic("orders").send(b"tea")
    RecordMetadata(topic='orders', partition=0, offset=0)
    """

    __slots__ = ("_state", "topic")

    def __init__(self, state: LoopDelivery) -> None:
        self._state = state
        self.topic: str = state.topic

    def done(self) -> bool:
        """Whether the record is stored or has failed."""
        return self._state.done()

    async def result(self, timeout: float | None = None) -> RecordMetadata:
        """Waits until the record is stored, and returns its position. Sends it immediately, ignoring linger.ms."""
        return (await self._state.wait(timeout)).result(0)

    async def exception(self, timeout: float | None = None) -> Error | None:
        """Waits like `result`, and returns the error, or None if the record was stored."""
        return (await self._state.wait(timeout)).exception(0)

    def add_done_callback(self, callback: Callable[[Delivery], Any]) -> None:
        """Has the event loop call callback(delivery) when done. If it is already done, calls it immediately."""
        self._state.has_callback = True
        self._state.when_done(lambda: callback(self))

    def future(self) -> asyncio.Future[RecordMetadata]:
        """Returns an asyncio future for the delivery, for functions such as `asyncio.wait`."""
        return self._state.loop.create_task(self.result())

    def __await__(self) -> Generator[Any, None, RecordMetadata]:
        return self.result().__await__()


class Range[K, V](_Openable[_range.RangeReader[K, V]], Displayable):
    """Records of a topic. The first `await` or loop fixes the start and end; every loop then reads the same records.

    Once awaited, it is also a table like `ottla.Range`: polars.DataFrame(await orders.read()). That blocks the event
    loop, whereas `await orders.read().to_polars()` does not. `len`, indexing, truth testing and display also block the
    event loop, unless the range was read with `count`.

    >>> numbers = kafka.topic("numbers", value="int")
    >>> await numbers.send_many(range(5))
    5
    >>> [record.value async for record in numbers.read(start=3)]
    [3, 4]
    >>> (await numbers.read(count=2))[1].value
    1
    """

    def __aiter__(self) -> AsyncIterator[Record[K, V]]:
        return LoopIterator(_RangeCursor(self._batch_fetcher).next)

    def __len__(self) -> int:
        return len(self._blocking)

    def __bool__(self) -> bool:
        return bool(self._blocking)

    def __iter__(self) -> Iterator[Record[K, V]]:
        return iter(self._blocking)

    @overload
    def __getitem__(self, index: int) -> Record[K, V]: ...
    @overload
    def __getitem__(self, index: slice) -> list[Record[K, V]]: ...
    def __getitem__(self, index: int | slice) -> Record[K, V] | list[Record[K, V]]:
        return self._blocking[index]

    def __eq__(self, other: object) -> bool:
        return self._blocking == other if isinstance(other, list) else NotImplemented

    __hash__ = object.__hash__

    def __arrow_c_stream__(self, requested_schema: Any = None) -> Any:
        return self._blocking.__arrow_c_stream__(requested_schema)

    def __arrow_c_schema__(self) -> Any:
        return self._blocking.__arrow_c_schema__()

    async def to_arrow(self) -> Any:
        """Fetches the records as `ottla.Range.to_arrow` does, on another thread."""
        return await self._convert(_range.Range.to_arrow)

    async def to_pandas(self) -> Any:
        """Fetches the records as `ottla.Range.to_pandas` does, on another thread."""
        return await self._convert(_range.Range.to_pandas)

    async def to_polars(self) -> Any:
        """Fetches the records as `ottla.Range.to_polars` does, on another thread."""
        return await self._convert(_range.Range.to_polars)

    async def _convert(self, convert: Callable[[_range.Range[K, V]], Any]) -> Any:
        await self
        return await self._inner.client.call(functools.partial(convert, self._blocking))

    @property
    def _blocking(self) -> _range.Range[K, V]:
        return _range.Range(self._inner)

    async def _batch_fetcher(self) -> _Fetch[K, V]:
        await self
        return self._inner.batch_fetcher()

    def _page(self) -> Page:
        return self._inner.page()

    def __repr__(self) -> str:
        if self._opened is None:
            return "<ottla.aio.Range, not awaited yet>"
        return repr(self._opened).replace("ottla.", "ottla.aio.", 1)


class _RangeCursor[K, V]:
    """The state of one loop over a range."""

    def __init__(self, open: Callable[[], Awaitable[_Fetch[K, V]]]) -> None:
        self._open = open
        self._fetch: _Fetch[K, V] | None = None
        self._buffered: Iterator[Record[K, V]] = iter(())

    async def next(self) -> Record[K, V] | None:
        while True:
            for record in self._buffered:
                return record
            self._fetch = self._fetch or await self._open()
            if (records := await self._fetch()) is None:
                return None
            self._buffered = iter(records)


class Consumption[K, V](_Closeable[LoopGroupReader[K, V]]):
    """The records of one member of a consumer group, like `ottla.Consumption`.

    An acknowledgement waits only for the loop's own records: those sent on this connection by its task, or by tasks
    that it has started since the loop began.

    >>> orders = kafka.topic("orders", value="str")
    >>> await orders.send_many(["tea", "milk"])
    2
    >>> async with orders.consume(group="billing", follow=False) as records:
    ...     async for record in records:
    ...         print(record.value)
    tea
    milk
    """

    def stop(self) -> None:
        """Ends the loop before its next record."""
        self._inner.is_stopped = True

    async def commit(self, timeout: float = 30) -> None:
        """Commits now. This acknowledges the current record, unless `auto_ack` is False."""
        await self._inner.commit(timeout)

    def ack(self, record: Record[K, V]) -> None:
        """Acknowledges a record. Requires `auto_ack=False`."""
        self._inner.ack(record)

    def __aiter__(self) -> AsyncIterator[Record[K, V]]:
        return self._inner.record_iterator()

    def batches(self, size: int, timeout: float = 1) -> AsyncIterator[list[Record[K, V]]]:
        """Yields up to `size` records at a time, waiting up to `timeout` seconds to fill a batch.

        A batch is acknowledged when the loop asks for the next one.
        """
        check_int("size", size, 1)
        return self._inner.batch_iterator(size, timeout)

    async def close(self) -> None:
        """Commits the acknowledged records, and leaves the group."""
        if self._opened is not None:
            await self._opened.close()


class Job[K, V](BaseJob[K, V]):
    """A job like `ottla.Job`. Any task in the event loop may finish it, including with `async with job:`.

    attempt   how many times the group has delivered it, starting at 1

    >>> _ = await kafka.topic("jobs").send(b"cat.png")
    >>> async with kafka.topic("jobs").queue("workers", follow=False, auto_ack=False) as queue:
    ...     async for job in queue:
    ...         async with job:
    ...             print(job.value, job.attempt)
    b'cat.png' 1
    """

    __slots__ = ()

    async def done(self) -> None:
        """Accepts the job, as `ottla.Job.done` does."""
        await self._finish(Outcome.DONE)

    async def retry(self, reason: str | BaseException = "") -> None:
        """Releases the job, as `ottla.Job.retry` does."""
        await self._finish(Outcome.RETRIED, reason)

    async def reject(self, reason: str | BaseException = "") -> None:
        """Rejects the job, as `ottla.Job.reject` does."""
        await self._finish(Outcome.REJECTED, reason)

    async def __aenter__(self: Self) -> Self:
        if self._attempt is not None and isinstance(worker := self._attempt.worker(), LoopQueueWorker):
            worker.sends.add_caller()
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        await self._end_block(error)


class Queue[K, V](_Closeable[LoopQueueWorker]):
    """The jobs of one worker of a share group, like `ottla.Queue`.

    A job waits only for the loop's own records, as in a `Consumption`, and for those sent in `async with job:`.

    >>> jobs = kafka.topic("jobs", value="str")
    >>> _ = await jobs.send("cat.png")
    >>> async with jobs.queue("workers", follow=False) as queue:
    ...     async for job in queue:
    ...         print(job.value)
    cat.png
    """

    def stop(self) -> None:
        """Ends the loop before its next job."""
        self._inner.is_stopped = True

    async def commit(self, timeout: float = 30) -> None:
        """Waits until the cluster has confirmed all outcomes, so that no finished job can be redelivered.

        Raises an Error if a job was lost since the last commit. The current job has no outcome until you call its
        `done()`.
        """
        await self._inner.commit(timeout)

    def __aiter__(self) -> AsyncIterator[Job[K, V]]:
        return self._inner.job_iterator()

    def batches(self, size: int, timeout: float = 1) -> AsyncIterator[list[Job[K, V]]]:
        """Yields up to `size` jobs at a time, as `ottla.Queue.batches` does."""
        check_int("size", size, 1)
        return self._inner.batch_iterator(size, timeout)

    async def close(self) -> None:
        """Sends the outcomes, releases unfinished jobs, and leaves the group."""
        if self._opened is not None:
            await self._opened.close()

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        if self._opened is not None:
            self._opened.end_block(error)
        await super().__aexit__(kind, error, trace)


class Consumer[K, V](_Closeable[_consumer.Consumer[K, V]]):
    """A consumer like `ottla.Consumer`. Its rebalance listeners may be coroutines.

    >>> _ = await kafka.topic("orders").send(b"tea")
    >>> async with kafka.consumer("billing") as consumer:
    ...     consumer.subscribe(["orders"])
    ...     for record in await consumer.poll(timeout=30):
    ...         print(record.value)
    b'tea'
    """

    subscribe = delegated(_consumer.Consumer.subscribe)
    assign = delegated(_consumer.Consumer.assign)
    assignment = delegated(_consumer.Consumer.assignment)
    poll = awaited(_consumer.Consumer.poll)
    poll_arrow = awaited(_consumer.Consumer.poll_arrow)
    seek = delegated(_consumer.Consumer.seek)
    pause = delegated(_consumer.Consumer.pause)
    resume = delegated(_consumer.Consumer.resume)
    position = awaited(_consumer.Consumer.position)
    lag = awaited(_consumer.Consumer.lag)
    commit = awaited(_consumer.Consumer.commit)
    committed = awaited(_consumer.Consumer.committed)
    _close = awaited(_consumer.Consumer.close)

    async def close(self) -> None:
        """Commits the acknowledged records, and leaves the group."""
        if self._opened is not None:
            await self._close()


class Topic[K, V](BaseTopic):
    """A topic with the serdes for its keys and values, created by `Connection.topic`.

    name         its name
    connection   the `Connection` that it uses

    >>> orders = kafka.topic("orders", value="json")
    >>> _ = await orders.send({"id": 1}, key="eu")
    >>> [(record.key, record.value) async for record in orders.read()]
    [('eu', {'id': 1})]
    """

    def __init__(self, connection: Connection, client: LoopClient, inner: _topic.Topic[K, V]) -> None:
        super().__init__(topic_client_of(inner))
        self.connection = connection
        self._client = client
        self._inner = inner

    def send(
        self,
        value: V | None,
        *,
        key: K | None = None,
        headers: Headers | None = None,
        partition: int | None = None,
        timestamp: Position = None,
    ) -> Delivery:
        """Sends a record in the background, and returns its delivery, which can be awaited.

        If the buffer is full, the record waits for up to max.block.ms. For backpressure, await some deliveries before
        you send more. The first records of a typed topic also wait for the registry, and their deliveries report its
        errors.
        """
        client, topic = self._client, self._topic
        producer = topic.producer
        state = LoopDelivery(client, producer, self.name)
        if topic.serdes.typed and (unprepared := topic.unprepared(value, key)):
            send = topic.prepare_later(value, key, headers, partition, timestamp)
            client.send_after([typed.prepare_writes for typed in unprepared], producer, send, state.on_sent)
        else:
            client.send(producer, topic.prepare(value, key, headers, partition, timestamp), state.on_sent)
        client.track(producer, self.name, state)
        return Delivery(state)

    async def send_many(
        self,
        values: Iterable[V | None],
        *,
        key: str | Callable[[Any], K | None] | None = None,
        timestamp: str | None = None,
    ) -> int:
        """Sends all values like `ottla.Topic.send_many`, waits until they are stored, and returns their count."""
        return await self._topic.send_many(values, key, timestamp)

    async def send_arrow(self, table: Any) -> int:
        """Sends a table's rows like `ottla.Topic.send_arrow`, waits until they are stored, and returns their count."""
        return await self._topic.send_arrow(table, waits=True)

    def read(
        self,
        *,
        start: Position = None,
        end: Position = None,
        last: int | None = None,
        count: int | None = None,
        timeout: float | None = None,
        partition: int | None = None,
        follow: bool = False,
        bad_rows: Literal["raise", "null"] = "raise",
    ) -> Range[K, V]:
        """Returns the committed records that are in the topic, as `ottla.Topic.read` does."""
        return Range(
            lambda: self._topic.read(
                start=start,
                end=end,
                last=last,
                count=count,
                timeout=timeout,
                partition=partition,
                follow=follow,
                bad_rows=bad_rows,
            )
        )

    def consume(self, group: str, *, follow: bool = True, auto_ack: bool = True) -> Consumption[K, V]:
        """Joins a consumer group, and returns the records of this member, as `ottla.Topic.consume` does."""
        check_name("group", group)

        async def join() -> LoopGroupReader[K, V]:
            await prepare_group(self._client, self.name, group, follow)
            return LoopGroupReader(self._client, self._topic.serdes, group, follow, auto_ack)

        return Consumption(join)

    def queue(
        self,
        group: str,
        *,
        follow: bool = True,
        auto_ack: bool = True,
        prefetch: int = 1,
        attempts: int | None = None,
        backoff: float | None = None,
        dead_letters: TopicOrName | None = None,
    ) -> Queue[K, V]:
        """Returns the jobs for one worker in a share group, as `ottla.Topic.queue` does."""
        options = QueueOptions(group, follow, auto_ack, prefetch, attempts, backoff, dead_letters)
        options.check(self.name)

        async def join() -> LoopQueueWorker:
            await options.apply(self._client, self.name)
            return LoopQueueWorker(self._client, self._topic.serdes, options, Job)

        return Queue(join)

    partitions = awaited(_topic.Topic.partitions)

    def __repr__(self) -> str:
        return repr(self._inner).replace("ottla.", "ottla.aio.", 1)


class Group:
    """A consumer group, share group or streams group, whichever client its members use. See `Connection.group`.

    name   the group id

    >>> _ = await kafka.topic("orders").send(b"tea")
    >>> await kafka.group("billing").lag("orders")
    1
    """

    def __init__(self, inner: _group.Group) -> None:
        self._inner = inner
        self.name = inner.name

    members = awaited(_group.Group.members)
    offsets = awaited(_group.Group.offsets)
    lag = awaited(_group.Group.lag)
    wait_until_caught_up = awaited(_group.Group.wait_until_caught_up)
    progress = awaited(_group.Group.progress)
    reset = awaited(_group.Group.reset)
    revive = awaited(_group.Group.revive)
    delete = awaited(_group.Group.delete)
    settings = awaited(_group.Group.settings)
    configure = awaited(_group.Group.configure)

    def __repr__(self) -> str:
        return f"<ottla.aio.Group {self.name}>"


class Subject:
    """The versions of a schema in the registry, like `ottla.Subject`. Get one from `Connection.subject`.

    name   its name

    >>> await kafka.subject("orders-value").register('"long"')
    <ottla.Schema AVRO, id 1, version 1>
    """

    def __init__(self, inner: _subject.Subject) -> None:
        self._inner = inner
        self.name = inner.name

    versions = awaited(_subject.Subject.versions)
    schema = awaited(_subject.Subject.schema)
    register = awaited(_subject.Subject.register)
    check = awaited(_subject.Subject.check)
    compatibility = awaited(_subject.Subject.compatibility)
    set_compatibility = awaited(_subject.Subject.set_compatibility)
    delete = awaited(_subject.Subject.delete)

    def __repr__(self) -> str:
        return f"<ottla.aio.Subject {self.name}>"


class Admin:
    """Admin operations, like `ottla.Admin`. Get it from the `admin` attribute of a `Connection`.

    >>> (await kafka.admin.describe_cluster())["health"]
    'healthy'
    """

    def __init__(self, inner: _admin.Admin) -> None:
        self._inner = inner

    describe_cluster = awaited(_admin.Admin.describe_cluster)
    describe_quorum = awaited(_admin.Admin.describe_quorum)
    describe_activity = awaited(_admin.Admin.describe_activity)
    can_stop = awaited(_admin.Admin.can_stop)
    describe_upgrade = awaited(_admin.Admin.describe_upgrade)
    finalize_upgrade = awaited(_admin.Admin.finalize_upgrade)
    describe_topics = awaited(_admin.Admin.describe_topics)
    delete_records = awaited(_admin.Admin.delete_records)
    reassign = awaited(_admin.Admin.reassign)
    balance = awaited(_admin.Admin.balance)
    drain = awaited(_admin.Admin.drain)
    cancel_drain = awaited(_admin.Admin.cancel_drain)
    list_moves = awaited(_admin.Admin.list_moves)
    cancel_moves = awaited(_admin.Admin.cancel_moves)
    elect_leaders = awaited(_admin.Admin.elect_leaders)
    scrub = awaited(_admin.Admin.scrub)
    recopy_replica = awaited(_admin.Admin.recopy_replica)
    describe_remote_logs = awaited(_admin.Admin.describe_remote_logs)
    list_remote_topics = awaited(_admin.Admin.list_remote_topics)
    attach_topic = awaited(_admin.Admin.attach_topic)
    take_over_topic = awaited(_admin.Admin.take_over_topic)
    describe_settings = awaited(_admin.Admin.describe_settings)
    change_settings = awaited(_admin.Admin.change_settings)
    list_quotas = awaited(_admin.Admin.list_quotas)
    change_quotas = awaited(_admin.Admin.change_quotas)
    list_users = awaited(_admin.Admin.list_users)
    set_password = awaited(_admin.Admin.set_password)
    delete_user = awaited(_admin.Admin.delete_user)
    list_acls = awaited(_admin.Admin.list_acls)
    create_acl = awaited(_admin.Admin.create_acl)
    delete_acl = awaited(_admin.Admin.delete_acl)
    explain_acl = awaited(_admin.Admin.explain_acl)
    describe_permissions = awaited(_admin.Admin.describe_permissions)
    list_transactions = awaited(_admin.Admin.list_transactions)
    list_hanging_transactions = awaited(_admin.Admin.list_hanging_transactions)
    abort_transaction = awaited(_admin.Admin.abort_transaction)
    list_mirrors = awaited(_admin.Admin.list_mirrors)
    run = awaited(_admin.Admin.run)
    send_request = awaited(_admin.Admin.send_request)

    def __repr__(self) -> str:
        return repr(self._inner).replace("ottla.", "ottla.aio.", 1)


class Transaction:
    """An open transaction, like `ottla.Transaction`.

    >>> async with kafka.transactional("billing-1") as producer, producer.transaction() as out:
    ...     await out.send_many("invoices", [b"invoice 1", b"invoice 2"])
    2
    """

    def __init__(self, connection: Connection, client: LoopClient, topics: _transactions.TransactionalTopics) -> None:
        self._connection = connection
        self._client = client
        self._topics = topics
        self._inner = _transactions.Transaction(topics)

    def _topic(self, topic: str | Topic[Any, Any]) -> Topic[Any, Any]:
        return Topic(self._connection, self._client, self._topics[topic])

    def send(self, topic: str | Topic[Any, Any], value: Any, **options: Any) -> Delivery:
        """Sends a record like `Topic.send`. `topic` is a `Topic`, or a topic name if the values are bytes."""
        return self._topic(topic).send(value, **options)

    async def send_many(
        self,
        topic: str | Topic[Any, Any],
        values: Iterable[Any],
        *,
        key: str | Callable[[Any], Any] | None = None,
        timestamp: str | None = None,
    ) -> int:
        """Sends all values as `Topic.send_many` does."""
        return await self._topic(topic).send_many(values, key=key, timestamp=timestamp)

    async def send_arrow(self, topic: str | Topic[Any, Any], table: Any) -> int:
        """Sends a table like `Topic.send_arrow`, but leaves it to the commit to wait until the records are stored."""
        return await topic_client_of(self._topics[topic]).send_arrow(table, waits=False)

    send_offsets = delegated(_transactions.Transaction.send_offsets)


class TransactionalProducer(_Closeable[LoopTransactionManager]):
    """A transactional producer, created by `Connection.transactional`.

    >>> async with kafka.transactional("billing-1") as producer:
    ...     async with producer.transaction() as out:
    ...         _ = await out.send("invoices", b"invoice 1")
    """

    def __init__(self, connection: Connection, open: Callable[[], Coroutine[Any, Any, LoopTransactionManager]]) -> None:
        super().__init__(open)
        self._connection = connection

    @contextlib.asynccontextmanager
    async def transaction(self, records: Consumption[Any, Any] | None = None) -> AsyncIterator[Transaction]:
        """Begins a transaction. It commits at the end of the `async with` block, or aborts on an exception.

        records    the result of `Topic.consume`. The transaction commits the offsets of its current records, which are
                   redelivered after an abort. Not allowed with `auto_ack=False`
        """
        manager = self._inner
        reader = records._inner if isinstance(records, Consumption) else reader_of(records)  # noqa: SLF001
        topics = await manager.begin(reader)
        try:
            yield Transaction(self._connection, manager.client, topics)
        except BaseException as error:
            await manager.abort(reader, error)
            raise
        await manager.commit(reader)

    async def close(self) -> None:
        """Closes the producer, and aborts any open transaction."""
        if self._opened is not None:
            self._opened.close()


class Connection(_Closeable[LoopConnection], AttributeHints):
    """A connection to a cluster, created by `ottla.aio.connect`.

    >>> orders = await kafka.create_topic("orders", partitions=3)
    >>> await kafka.topics()
    ['orders']
    """

    _own_hints = CONNECTION_HINTS

    def __init__(self, open: Callable[[], Coroutine[Any, Any, LoopConnection]], *, sql_read_only: bool = False) -> None:
        super().__init__(open)
        self._sql_read_only = sql_read_only

    @property
    def _client(self) -> LoopClient:
        return self._inner.client

    @functools.cached_property
    def _sql_sessions(self) -> _sql.SqlSessions:
        return _sql.SqlSessions(self._client, is_read_only=self._sql_read_only, flushes=False)

    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: Literal["bytes"] = ...) -> Topic[str, bytes]: ...
    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: Literal["str"]) -> Topic[str, str]: ...
    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: Literal["int"]) -> Topic[str, int]: ...
    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: Literal["float"]) -> Topic[str, float]: ...
    @overload
    def topic[V](self, name: str, *, key: Literal["str"] = ..., value: SerdePair[V]) -> Topic[str, V]: ...
    @overload
    def topic[V](self, name: str, *, key: Literal["str"] = ..., value: type[V]) -> Topic[str, V]: ...
    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: SerdeSpec) -> Topic[str, Any]: ...
    @overload
    def topic[K, V](self, name: str, *, key: type[K], value: type[V]) -> Topic[K, V]: ...
    @overload
    def topic(self, name: str, *, key: SerdeSpec, value: Literal["bytes"] = ...) -> Topic[Any, bytes]: ...
    @overload
    def topic(self, name: str, *, key: SerdeSpec, value: Literal["str"]) -> Topic[Any, str]: ...
    @overload
    def topic(self, name: str, *, key: SerdeSpec, value: Literal["int"]) -> Topic[Any, int]: ...
    @overload
    def topic(self, name: str, *, key: SerdeSpec, value: Literal["float"]) -> Topic[Any, float]: ...
    @overload
    def topic[V](self, name: str, *, key: SerdeSpec, value: SerdePair[V]) -> Topic[Any, V]: ...
    @overload
    def topic[V](self, name: str, *, key: SerdeSpec, value: type[V]) -> Topic[Any, V]: ...
    @overload
    def topic(self, name: str, *, key: SerdeSpec, value: SerdeSpec) -> Topic[Any, Any]: ...
    @overload
    def topic(self, name: NamedTopic, *, key: SerdeSpec = ..., value: SerdeSpec = ...) -> Topic[Any, Any]: ...
    def topic(
        self, name: TopicOrName, *, key: SerdeSpec | None = None, value: SerdeSpec | None = None
    ) -> Topic[Any, Any]:
        """Returns a topic for sending and reading, as `ottla.Connection.topic` does."""
        return Topic(self, self._client, self._inner.topic(name, key=key, value=value))  # type: ignore[arg-type]

    def transactional(self, transactional_id: str) -> TransactionalProducer:
        """Returns a transactional producer when awaited or entered. It fences older producers with this id."""

        async def open() -> LoopTransactionManager:
            manager = LoopTransactionManager(self._client, transactional_id)
            await manager.init_transactions()
            return manager

        return TransactionalProducer(self, open)

    def consumer(
        self, group: str | None = None, *, key: SerdeSpec = "str", value: SerdeSpec = "bytes", auto_ack: bool = True
    ) -> Consumer[Any, Any]:
        """Returns a consumer as `ottla.Connection.consumer` does, once it is awaited or entered."""

        async def open() -> _consumer.Consumer[Any, Any]:
            return _consumer.Consumer(self._client, group, key, value, auto_ack)

        return Consumer(open)

    @keyword_hints
    async def create_topic(
        self,
        name: TopicOrName,
        partitions: int | None = None,
        *,
        replication_factor: int | None = None,
        settings: Mapping[str, SettingValue] | None = None,
        exist_ok: bool = False,
        key: SerdeSpec | None = None,
        value: SerdeSpec | None = None,
    ) -> Topic[Any, Any]:
        """Creates a topic and returns it, as `ottla.Connection.create_topic` does."""
        return Topic(
            self,
            self._client,
            await self._create_topic(
                name,
                partitions,
                replication_factor=replication_factor,
                settings=settings,
                exist_ok=exist_ok,
                key=key,
                value=value,
            ),
        )

    _create_topic = awaited(ClientApi.create_topic)
    delete_topic = awaited(ClientApi.delete_topic)
    topics = awaited(ClientApi.topics)
    groups = awaited(ClientApi.groups)
    subjects = awaited(ClientApi.subjects)
    alter_topic = awaited(ClientApi.alter_topic)

    @property
    def admin(self) -> Admin:
        """Admin operations on nodes, replicas, settings, users, ACLs, quotas and transactions."""
        return Admin(self._inner.admin)

    def sql(self, text: str, parameters: Parameters | None = None, *, run: bool = True) -> Coroutine[Any, Any, Any]:
        """Executes SQL statements when awaited, like `ottla.Connection.sql` but on a separate thread.

        If the wait is cancelled, a pull query is interrupted and the statements after it are skipped. Any other
        statement still runs. Queries return the handles from `ottla.sql.aio`.

        >>> _ = await kafka.topic("orders", value="json").send({"amount": 3})
        >>> list(await kafka.sql("SELECT amount FROM orders"))
        [Row(amount=3)]
        """
        client, variables = self._client, _sql.variables_of_caller()

        async def execute() -> Any:
            session = await client.call(self._sql_sessions.get)
            from ottla.connectors import aio

            return await aio.execute(client, session, text, parameters, run, variables)

        return execute()

    async def source(
        self, url: str, *tables: str, name: str | None = None, replace: bool = False, **options: Any
    ) -> Any:
        """Starts a source, like `ottla.Connection.source`. Returns an `ottla.connectors.aio.Connector`."""
        given = _sql.source_options(url, tables, options)
        return await self._connector(lambda session: session.connector("source", name, given, replace=replace))

    async def sink(
        self,
        source: str | Sequence[str],
        target: Any,
        *,
        name: str | None = None,
        replace: bool = False,
        **options: Any,
    ) -> Any:
        """Starts a sink, like `ottla.Connection.sink`. A function runs on the sink's thread, so it cannot be async."""
        given = {**options, "source": source, "url": target}
        return await self._connector(lambda session: session.connector("sink", name, given, replace=replace))

    async def verify(
        self,
        source: str,
        target: str,
        *tables: str,
        sink: str | None = None,
        limit: int = 10,
        timeout: float | None = 60,
    ) -> Any:
        """Compares the tables of a database with a sink's target, like `ottla.Connection.verify`."""
        session = await self._client.call(self._sql_sessions.get)
        from ottla.sql.aio import cancellable

        return await cancellable(
            self._client,
            session.context,
            lambda: session.verify(source, target, tables, sink=sink, limit=limit, timeout=timeout),
        )

    async def connector(self, name: str) -> Any:
        """Returns the `Connector` of an existing source or sink, wherever it runs."""
        return await self._connector(lambda session: session.named_connector(name))

    async def _connector(self, get: Callable[[Any], Any]) -> Any:
        session = await self._client.call(self._sql_sessions.get)
        from ottla.connectors.aio import connector

        return await connector(self._client, session, get)

    def subject(self, name: str) -> Subject:
        """Returns a schema registry subject, for registering, checking, reading and deleting its versions."""
        return Subject(self._inner.subject(name))

    def group(self, name: str) -> Group:
        """Returns a group of any type, for inspecting its members and lag, and changing its offsets and settings."""
        return Group(self._inner.group(name))

    async def flush(self, timeout: float | None = None) -> None:
        """Waits until all records that were sent are stored, as `ottla.Connection.flush` does."""
        await self._client.flush(timeout)

    async def close(self, timeout: float | None = None) -> None:
        """Waits for the records in flight, and closes the connection, as `ottla.Connection.close` does."""
        if self._opened is None or self._client.is_closed:
            return
        warning = self._client.loop.call_later(SLOW_CLOSE_SECONDS, warn_of_slow_close)
        try:
            await self.flush(timeout)
            await self._client.close_members(timeout)
            if self._sql_sessions.is_used:
                await self._client.call(self._sql_sessions.close)
        finally:
            warning.cancel()
            self._client.release()

    async def _close_cancelled(self) -> None:
        """Loses no records: the close continues in the background, or at exit if the event loop ends first."""

        async def close() -> None:
            await self._client.drains_within(None)
            try:
                await self.close()
            except Error as error:
                _log.error("%s", error)

        task = self._client.loop.create_task(close())
        _closing.add(task)
        task.add_done_callback(_closing.discard)
        await asyncio.wait({task}, timeout=_CANCELLED_CLOSE_S)

    def __repr__(self) -> str:
        if self._opened is None:
            return "<ottla.aio.Connection, not open yet>"
        return repr(self._opened).replace("ottla.", "ottla.aio.", 1)


def connect(
    bootstrap_servers: str | list[str] | Mapping[str, Any] | None = None,
    *,
    config: str | os.PathLike[str] | None = None,
    schema_registry: str | list[str] | None = None,
    timeout: float = 10,
    sql_read_only: bool = False,
    settings: Mapping[str, SettingValue] | None = None,
    **keywords: SettingValue,
) -> Connection:
    """Connects to a cluster when it is awaited or entered. The arguments are those of `ottla.connect`.

    >>> with ottla.Cluster() as cluster:
    ...     async with ottla.aio.connect(cluster.bootstrap_servers, linger_ms=5) as kafka:
    ...         await kafka.topics()
    []
    """
    pairs = client_settings(bootstrap_servers, config, schema_registry, settings, keywords)

    async def open() -> LoopConnection:
        connection = LoopConnection(pairs)
        try:
            if timeout:
                await connection.client.connect(timeout)
        except BaseException:
            connection.client.release()
            raise
        return connection

    return Connection(open, sql_read_only=sql_read_only)
