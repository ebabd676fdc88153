"""The two kinds of consumers: `Consumer`, which is polled like Kafka's, and `Consumption`, which a loop iterates."""

from __future__ import annotations

import collections
import enum
import logging
import math
import re
import threading
import weakref
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from types import TracebackType
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from ottla import _native
from ottla._arrow import RecordBatch
from ottla._base_connection import BaseConnection
from ottla._clock import monotonic
from ottla._error_codes import ErrorCode
from ottla._group import Group
from ottla._hints import keyword_hints
from ottla._range import Position, timestamp_of
from ottla._record import Record, TopicSerdes
from ottla._serdes import SerdeSpec
from ottla._sync import blocking, run_blocking
from ottla._validation import NamedTopic, TopicOrName, check_int, check_name, milliseconds, topic_name
from ottla.errors import ClosedError, Error, error_with

if TYPE_CHECKING:
    from typing_extensions import Self

K = TypeVar("K")
V = TypeVar("V")

_SPECIAL_TIMESTAMPS = {"earliest": -2, "latest": -1}  # of ListOffsets

TopicPartition = tuple[str, int]
"""A partition, as the name of its topic and its number: ("orders", 0)."""
RebalanceListener = Callable[[Collection[TopicPartition]], Any]
"""A function that gets the partitions that were assigned, revoked or lost: see `ottla.Consumer.subscribe`."""

_log = logging.getLogger("ottla")

_ASSIGNED, _REVOKED, _LOST = 1, 2, 3  # OTTLA_PARTITION_... in ottla.h
STOP_CHECK_MS = 100  # how long it may take until stop() is noticed

_consumptions: weakref.WeakValueDictionary[int, Consumption[Any, Any]] = weakref.WeakValueDictionary()


class BaseConsumer:
    """A consumer belongs to the thread that reads, and leaves its group at the end of the `with` block."""

    _factory = "consume()"

    def __init__(self, connection: BaseConnection, group: str | None) -> None:
        self._connection = connection
        self._group = group
        self._name = "this consumer" if group is None else f"group {group}"
        self._closed = False
        self._thread: int | None = None
        self._lacks_schemas = False  # the buffered records may name schemas that are not fetched yet

    async def _load_schemas(self, buffered: Collection[Record[Any, Any]]) -> None:
        """If this raises or is cancelled, the records stay buffered, and the next call tries again."""
        await self._connection._load_schemas(buffered)
        self._lacks_schemas = False

    def _check_usable(self) -> None:
        if self._closed:
            raise ClosedError(ErrorCode.CLOSED, f"{self._name}: this member has left", fatal=True)
        current = threading.get_ident()
        if self._thread is None:
            self._thread = current
        if self._thread != current:
            text = f"{self._name}: another thread reads these records; each thread needs a {self._factory} of its own"
            raise Error(ErrorCode.INVALID_STATE, text)

    async def _leave_group(self) -> None:
        raise NotImplementedError

    async def _close(self) -> None:
        if not self._closed:
            self._closed = True
            await self._leave_group()

    @blocking
    async def close(self) -> None:
        """Commits the acknowledged records, and leaves the group."""
        await self._close()

    def __reduce__(self) -> tuple[Any, ...]:
        raise TypeError("a member of a group belongs to its process and cannot be pickled; the records can")

    def __enter__(self: Self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        try:
            self.close()
        except Error as close_error:
            if error is None:
                raise
            _log.error("%s", close_error)  # it must not hide the error that ends the block


class _SerdesByTopic(dict[str, TopicSerdes]):
    """Creates the entry of a topic when its first record arrives."""

    def __init__(self, key: SerdeSpec, value: SerdeSpec, connection: BaseConnection) -> None:
        super().__init__()
        self._arguments = key, value, connection
        self.is_typed = bool(TopicSerdes("any", *self._arguments)._typed)  # raises now if a serde is wrong

    def __missing__(self, name: str) -> TopicSerdes:
        self[name] = TopicSerdes(name, *self._arguments)
        return self[name]

    def adopt(self, topics: Iterable[object]) -> None:
        """A `Topic` brings its serdes along, where the consumer has the default ones."""
        key, value, connection = self._arguments
        for topic in topics:
            if isinstance(topic, NamedTopic):
                specs = topic._specs[0] if key == "str" else key, topic._specs[1] if value == "bytes" else value
                self[topic.name] = TopicSerdes(topic.name, *specs, connection)
                self.is_typed |= bool(self[topic.name]._typed)


def _checked(partition: TopicPartition) -> TopicPartition:
    if not (
        isinstance(partition, tuple)
        and len(partition) == 2
        and isinstance(partition[0], (str, NamedTopic))
        and isinstance(partition[1], int)
    ):
        raise TypeError(f'partition: expects a topic and a number, as in ("orders", 0), not {partition!r}')
    check_int("partition", partition[1], 0)
    return topic_name(partition[0]), partition[1]


def checked_offsets(what: str, offsets: Mapping[TopicPartition, int]) -> list[tuple[str, int, int]]:
    if not isinstance(offsets, Mapping):
        raise TypeError(f'{what}: expects an offset for each partition, as in {{("orders", 0): 17}}, not {offsets!r}')
    for partition, offset in offsets.items():
        if type(offset) is not int or not 0 <= offset < 2**63:
            raise ValueError(f"{what}: expects an offset from 0 on for {partition!r}, not {offset!r}")
    return [(*_checked(partition), offset) for partition, offset in offsets.items()]


class Consumer(BaseConsumer, Generic[K, V]):
    """A consumer like Kafka's; `Connection.consumer` creates it. `Topic.consume` is simpler, and often enough.

    A partition is a pair: ("orders", 0). Each `poll()` acknowledges the records of the previous one. Their offsets are
    committed in the background, before a partition is revoked, and at the close. The records of the last `poll()` are
    redelivered unless `commit()` follows, because the loop may have been left early. With `auto_ack=False` only
    `commit()` commits. Flush what your handlers have sent before you commit.

    It belongs to the thread that polls.

    >>> kafka.topic("orders", value="int").send_many(range(20))
    20
    >>> values = []
    >>> with kafka.consumer("billing", value="int") as consumer:
    ...     consumer.subscribe(["orders"])
    ...     while len(values) < 20:
    ...         values += [record.value for record in consumer.poll()]
    ...     consumer.commit()
    >>> kafka.group("billing").lag("orders")
    0
    """

    _factory = "consumer()"

    def __init__(
        self, connection: BaseConnection, group: str | None, key: SerdeSpec, value: SerdeSpec, auto_ack: bool
    ) -> None:
        if group is not None:
            check_name("group", group)
        super().__init__(connection, group)
        self._topics = _SerdesByTopic(key, value, connection)
        self._native = _native.Consumer(connection._client, group, bool(auto_ack))
        self._completions = _native.CompletionQueue()
        self._max_poll_records = int(dict(connection._settings).get("max.poll.records", 500))
        self._last_tag = 0
        self._assigned: set[TopicPartition] = set()
        self._listeners: dict[int, RebalanceListener | None] = {}
        self._buffered: collections.deque[Record[K, V]] = collections.deque()  # fetched, and not yet returned
        self._delivered: list[Record[K, V]] = []  # returned by the last poll(), and not yet acknowledged
        self._delivered_offsets: dict[TopicPartition, int] = {}  # the same for poll_arrow()

    # --- Assignment

    @keyword_hints
    def subscribe(
        self,
        topics: TopicOrName | Iterable[TopicOrName] | re.Pattern[str],
        *,
        on_assigned: RebalanceListener | None = None,
        on_revoked: RebalanceListener | None = None,
        on_lost: RebalanceListener | None = None,
    ) -> None:
        """Subscribes to topics as a member of the group. The next call replaces the subscription.

        topics        names, or a compiled pattern that whole names must match, also those of topics created later
        on_assigned   gets the newly assigned partitions; it may `seek()` before their first record
        on_revoked    gets the revoked ones, while their offsets can still be committed; also at the close
        on_lost       gets those that were lost because this member timed out. It defaults to on_revoked

        `poll()` calls the listeners. A `Topic` brings its serdes along, where the consumer has the default ones.

        >>> kafka.topic("orders").send_many([b"tea"])
        1
        >>> with kafka.consumer("billing") as consumer:
        ...     consumer.subscribe("orders", on_assigned=print)
        ...     records = consumer.poll(timeout=30)
        {('orders', 0)}
        """
        self._check_usable()
        if isinstance(topics, re.Pattern):
            self._native.subscribe_pattern(("(?i)" if topics.flags & re.IGNORECASE else "") + topics.pattern)
        else:
            given = [topics] if isinstance(topics, (str, NamedTopic)) else list(topics)
            names = [topic_name(topic) for topic in given]
            self._topics.adopt(given)
            for name in names:
                if name.startswith("^"):
                    raise ValueError(f"topics: expects names; a pattern is written re.compile({name[1:]!r})")
            self._native.subscribe(names)
        self._listeners = {_ASSIGNED: on_assigned, _REVOKED: on_revoked, _LOST: on_lost or on_revoked}

    def assign(self, partitions: Iterable[TopicPartition]) -> None:
        """Assigns partitions manually. The next call replaces them; those that remain keep their positions.

        >>> _ = kafka.create_topic("orders", partitions=2)
        >>> with kafka.consumer() as consumer:
        ...     consumer.assign([("orders", 1)])
        ...     consumer.assignment()
        {('orders', 1)}
        """
        self._check_usable()
        partitions = list(partitions)
        assigned = {_checked(partition) for partition in partitions}
        self._topics.adopt({topic for topic, _ in partitions})
        self._ack_delivered()
        self._native.assign(sorted(assigned))
        self._drop_buffered(self._assigned - assigned)
        self._assigned = assigned

    def assignment(self) -> set[TopicPartition]:
        """The partitions that are assigned to it now."""
        return set(self._assigned)

    @blocking
    async def poll(self, timeout: float = 1, *, size: int | None = None) -> list[Record[K, V]]:
        """Returns up to `size` records (default: max.poll.records, or 500). Waits up to `timeout` seconds for one.

        >>> kafka.topic("numbers", value="int").send_many(range(10))
        10
        >>> with kafka.consumer(value="int") as consumer:
        ...     consumer.assign([("numbers", 0)])
        ...     [record.value for record in consumer.poll(timeout=30, size=1)]
        [0]
        """
        self._check_usable()
        check_int("size", size, 1)
        self._ack_delivered()
        deadline = monotonic() + timeout
        while not self._buffered:
            self._lacks_schemas = self._topics.is_typed
            changes = await self._fetch(max(0, int((deadline - monotonic()) * 1000)))
            await self._on_rebalance(changes)
            if not changes and not self._buffered and monotonic() >= deadline:
                break
        if self._lacks_schemas:
            await self._load_schemas(self._buffered)
        count = min(size or self._max_poll_records, len(self._buffered))
        self._delivered = [self._buffered.popleft() for _ in range(count)]
        return self._delivered[:]

    @blocking
    async def poll_arrow(
        self, timeout: float = 1, max_records: int = 50_000, *, ends: Mapping[TopicPartition, int] | None = None
    ) -> RecordBatch:
        """Returns the next records of all partitions as Arrow tables. It acknowledges as `poll()` does.

        timeout       how many seconds it waits until a position moves. Then it takes what has come, and waits no more
        max_records   the most records that it returns; max.poll.records does not apply
        ends          offsets at which partitions stop, for this call. It returns no record from there on, and moves no
                      position past them. It does not wait if all partitions are at their ends. An end of 0 holds a
                      partition back and keeps what is fetched of it, while `pause()` drops that

        A position that the partition does not have, for instance after retention, follows auto.offset.reset. With
        `ottla.connect(..., auto_offset_reset="none")` each poll raises the error OFFSET_OUT_OF_RANGE instead. Then
        `seek()` in each assigned partition that has no committed offset, before the first poll.

        After `seek()` or `resume()`, a partition may wait for up to fetch.max.wait.ms while the others are idle.

        >>> kafka.topic("numbers", value="int").send_many(range(10))
        10
        >>> with kafka.consumer() as consumer:
        ...     consumer.assign([("numbers", 0)])
        ...     batch = consumer.poll_arrow(timeout=30, ends={("numbers", 0): 4})
        >>> batch.topics, batch.offsets
        ({'numbers': <ottla.Records of numbers: 4>}, {('numbers', 0): 4})
        """
        self._check_usable()
        check_int("max_records", max_records, 1)
        limits = [] if ends is None else checked_offsets("ends", ends)
        deadline = monotonic() + milliseconds(timeout) / 1000
        self._ack_delivered()
        for partition, first in {
            (record.topic, record.partition): record.offset for record in reversed(self._buffered)
        }.items():
            self.seek(partition, first)  # poll() has fetched them, and has not returned them
        while True:
            polled: list[_native.Batches] = []
            try:
                wait_ms = max(0, math.ceil((deadline - monotonic()) * 1000))
                changes = await self._fetch_batches(max_records, limits, wait_ms, polled)
                batch = RecordBatch(polled[-1])
            except BaseException:  # a signal handler may have raised, and nobody gets these records
                for topic, index, _, start, next_offset, _ in polled[-1].partitions() if polled else ():
                    if next_offset > start:
                        self._native.seek(topic, index, start)
                raise
            if not changes:
                self._delivered_offsets = dict(batch.offsets)
                return batch
            await self._on_rebalance(changes)

    # --- Positions

    def seek(self, partition: TopicPartition, position: Position) -> None:
        """Seeks to an offset, to "earliest" or "latest", or to a time: a datetime, or "-1h" for an hour ago.

        >>> kafka.topic("numbers", value="int").send_many(range(10))
        10
        >>> with kafka.consumer() as consumer:
        ...     consumer.assign([("numbers", 0)])
        ...     consumer.seek(("numbers", 0), 7)
        ...     consumer.position(("numbers", 0)), consumer.lag()
        (7, 3)
        """
        self._check_usable()
        topic, index = partition = _checked(partition)
        if isinstance(position, int):
            check_int("position", position, 0)
            self._native.seek(topic, index, position)
        else:
            special = _SPECIAL_TIMESTAMPS.get(position) if isinstance(position, str) else None
            timestamp = timestamp_of(position, "position") if special is None else special
            self._native.seek_to_timestamp(topic, index, timestamp)
        self._drop_buffered({partition})

    def pause(self, partition: TopicPartition) -> None:
        """Returns no records of the partition until `resume()`. It stays assigned."""
        self._check_usable()
        topic, index = partition = _checked(partition)
        first = self._first_buffered(partition)
        if first is not None:
            self._native.seek(topic, index, first)
            self._drop_buffered({partition})
        self._native.pause(topic, index)

    def resume(self, partition: TopicPartition) -> None:
        """Resumes a paused partition."""
        self._check_usable()
        self._native.resume(*_checked(partition))

    @blocking
    async def position(self, partition: TopicPartition) -> int:
        """The offset of the next record."""
        self._check_usable()
        return await self._position(_checked(partition))

    @blocking
    async def lag(self) -> int:
        """The distance from its positions to the last stable offsets, summed over its partitions."""
        lag = 0
        for name in {topic for topic, _ in self._assigned}:
            ends = (await self._connection._offset_bounds(name)).ends
            for partition in self._assigned:
                if partition[0] == name:
                    lag += max(0, ends[partition[1]] - await self._position(partition))
        return lag

    # --- Commits

    @blocking
    async def commit(self, offsets: Mapping[TopicPartition, int] | None = None, *, wait: bool = True) -> None:
        """Commits the records that `poll()` has returned, or the given offsets.

        wait    False: returns at once. A failure is logged

        >>> _ = kafka.create_topic("orders")
        >>> with kafka.consumer("billing", auto_ack=False) as consumer:
        ...     consumer.assign([("orders", 0)])
        ...     consumer.commit({("orders", 0): 17})
        ...     consumer.committed(("orders", 0))
        17
        """
        self._check_usable()
        if self._group is None:
            text = "this consumer has no group that could keep its offsets; name one when you make it"
            raise Error(ErrorCode.INVALID_GROUP_ID, text)
        if offsets is None:
            self._ack_delivered()
            operations: list[tuple[Any, ...]] = [(self._completions.commit,)]
        elif not isinstance(offsets, Mapping):
            raise TypeError(
                "offsets: expects nothing, or the next offsets: {(record.topic, record.partition): record.offset + 1}"
            )
        else:
            operations = [
                (self._completions.commit_offset, *_checked(partition), offset) for partition, offset in offsets.items()
            ]
        for operation in operations:
            if wait:
                await self._run(*operation)
            else:
                self._start(*operation)

    @blocking
    async def committed(self, partition: TopicPartition) -> int | None:
        """The group's committed offset; None if it has none for this partition."""
        self._check_usable()
        if self._group is None:
            return None
        return (await Group(self._connection, self._group)._committed()).get(_checked(partition))

    # --- Internals

    def _ack_delivered(self) -> None:
        """The caller is back, so it has processed the records of the last poll()."""
        ends = {(record._topic.name, record.partition): record.offset + 1 for record in self._delivered}
        ends.update(self._delivered_offsets)
        self._delivered, self._delivered_offsets = [], {}
        for (topic, partition), end in ends.items():
            self._native.store_offset(topic, partition, end)

    def _drop_buffered(self, partitions: Collection[TopicPartition]) -> None:
        if partitions and self._buffered:
            self._buffered = collections.deque(
                record for record in self._buffered if (record.topic, record.partition) not in partitions
            )

    def _first_buffered(self, partition: TopicPartition) -> int | None:
        return next((record.offset for record in self._buffered if (record.topic, record.partition) == partition), None)

    async def _position(self, partition: TopicPartition) -> int:
        first = self._first_buffered(partition)
        return int(await self._run(self._completions.position, *partition)) if first is None else first

    async def _on_rebalance(self, changes: list[tuple[int, TopicPartition]]) -> None:
        """Calls all listeners, even if one raises."""
        failure: Exception | None = None
        for kind in (_LOST, _REVOKED, _ASSIGNED):
            partitions = {partition for change, partition in changes if change == kind}
            if kind == _ASSIGNED:
                self._assigned |= partitions
            else:
                self._drop_buffered(partitions)
            try:
                await self._notify_listener(kind, partitions)
            except Exception as error:
                failure = failure or error
            if kind != _ASSIGNED:
                self._assigned -= partitions
        if failure is not None:
            raise failure

    async def _notify_listener(self, kind: int, partitions: set[TopicPartition]) -> None:
        listener = self._listeners.get(kind)
        if listener is not None and partitions:
            await self._call_listener(listener, partitions)

    async def _leave_group(self) -> None:
        self._delivered, self._delivered_offsets = [], {}  # they were never acknowledged
        self._closed = False  # the listener may commit
        try:
            await self._notify_listener(_REVOKED, set(self._assigned))
        finally:
            self._closed = True
            await self._close_native()

    # --- The methods that block. `ottla.aio` overrides them (see _sync.py).

    async def _fetch(self, wait_ms: int) -> list[tuple[int, TopicPartition]]:
        return self._native.poll_with_rebalance(Record, self._topics, wait_ms, self._buffered)

    async def _fetch_batches(
        self, max_records: int, ends: list[tuple[str, int, int]], wait_ms: int, into: list[_native.Batches]
    ) -> list[tuple[int, TopicPartition]]:
        return self._native.poll_batches(max_records, ends, wait_ms, into)

    async def _call_listener(self, listener: RebalanceListener, partitions: Collection[TopicPartition]) -> None:
        listener(partitions)

    async def _close_native(self) -> None:
        self._native.close()

    def _start(self, operation: Callable[..., None], *args: Any) -> None:
        """Starts an operation without waiting. The next `_run` logs its failure."""
        self._last_tag += 1
        operation(self._native, *args, self._last_tag)

    async def _run(self, operation: Callable[..., None], *args: Any) -> str:
        self._start(operation, *args)
        own_tag = self._last_tag
        while True:
            for tag, code, text in self._completions.poll(-1):
                if tag == own_tag:
                    if code:
                        raise error_with(code, text)
                    return text
                if code:
                    _log.error("%s", error_with(code, text))

    def __repr__(self) -> str:
        return f"<ottla.Consumer of {self._name}{', closed' if self._closed else ''}>"


class TransactionOutcome(enum.Enum):
    COMMITTED = enum.auto()
    ABORTED = enum.auto()
    UNKNOWN = enum.auto()


class Consumption(BaseConsumer, Generic[K, V]):
    """The records of one member of a consumer group, as an iterable; `Topic.consume` creates it.

    A record is acknowledged when the loop asks for the next one and everything that this connection has sent until then
    is stored. If the loop ends early, also by an exception, the current record is redelivered: to you, or to the member
    that takes over. Acknowledged offsets are committed every auto.commit.interval.ms, before a partition is revoked, by
    `commit()`, and at the end of the `with` block.

    With `auto_ack=False` only `ack(record)` acknowledges a record, from any thread and in any order. The committed
    offset never passes the first unacknowledged record.

    If a record takes longer than max.poll.interval.ms, a warning names it and the member leaves the group. It rejoins
    when the loop asks for the next record.

    It belongs to the thread that iterates. Other threads may call only `ack()` and `stop()`, and signal handlers only
    `stop()`.

    >>> orders = kafka.topic("orders", value="str")
    >>> orders.send_many(["tea", "milk", "sugar"])
    3
    >>> with orders.consume(group="billing") as records:
    ...     for record in records:
    ...         if record.value == "sugar":
    ...             break
    >>> kafka.group("billing").offsets()  # sugar will be redelivered
    {('orders', 0): 2}
    """

    def __init__(
        self, connection: BaseConnection, topic: TopicSerdes, group: str, follow: bool, auto_ack: bool
    ) -> None:
        super().__init__(connection, group)
        self._topic = topic
        self._native = _native.Consumer(connection._client, group, [topic.name], follow)
        settings = dict(connection._settings)
        self._auto_ack = auto_ack
        self._max_poll_interval_s = float(settings.get("max.poll.interval.ms", 300_000)) / 1000
        # The library commits the stored offsets. If none is stored for too long, it assumes that the caller is stuck.
        commit_interval_s = float(settings.get("auto.commit.interval.ms", 5000)) / 1000
        self._store_interval_s = min(commit_interval_s, self._max_poll_interval_s / 4)
        self._next_store = monotonic() + self._store_interval_s
        self._delivered_at = monotonic()  # when the loop got its current records
        self._warned_for = 0.0  # the _delivered_at that the last warning was about
        self._buffered: collections.deque[Record[K, V]] = collections.deque()  # fetched, and not yet delivered
        self._partial_batch: list[Record[K, V]] = []
        self._incarnation = 0  # of the member when these records were fetched; it grows each time the member rejoins
        self._is_stale = False  # a transaction has records of an earlier incarnation
        self._delivered: list[Record[K, V]] = []  # the loop's current record or batch
        self._in_transaction: list[Record[K, V]] | None = None  # the records that the open transaction acknowledges
        self._acked: dict[int, int] = {}  # by partition, the next offsets that are not yet stored in the library
        self._stopped = False
        _consumptions[id(self)] = self

    def ack(self, record: Record[K, V]) -> None:
        """Acknowledges a record, with `auto_ack=False`.

        >>> numbers = kafka.topic("numbers", value="int")
        >>> numbers.send_many(range(4))
        4
        >>> with numbers.consume(group="billing", follow=False, auto_ack=False) as records:
        ...     for record in records:
        ...         if record.value != 2:
        ...             records.ack(record)
        >>> kafka.group("billing").offsets()
        {('numbers', 0): 2}
        """
        if self._auto_ack:
            text = (
                "a record is acknowledged when the loop asks for the next one; consume(auto_ack=False) leaves it to you"
            )
            raise Error(ErrorCode.INVALID_STATE, f"group {self._group}: {text}")
        if not isinstance(record, Record):
            raise TypeError(f"record: expects one record that the loop has returned, not {type(record).__name__}")
        if record.topic != self._topic.name:  # its offset would acknowledge another record
            raise ValueError(f"record: expects one of topic {self._topic.name}, not of {record.topic}")
        self._native.ack(self._topic.name, record.partition, record.offset)

    def stop(self) -> None:
        """Ends the loop before its next record."""
        self._stopped = True

    @blocking
    async def commit(self, timeout: float = 30) -> None:
        """Commits now. This acknowledges the current record, unless `auto_ack` is False."""
        self._check_usable()
        self._ack_delivered()
        await self._commit(milliseconds(timeout))

    def __iter__(self) -> Iterator[Record[K, V]]:
        self._restart_loop()
        while (record := run_blocking(self._next())) is not None:
            yield record
            # The fast path: a buffered record needs a look at the clock, and none of the other work of _next().
            while (
                self._buffered
                and self._delivered
                and self._in_transaction is None
                and self._auto_ack
                and not self._stopped
                and threading.get_ident() == self._thread
            ):
                now = monotonic()
                if now >= self._next_store:
                    break
                self._delivered_at = now
                self._acked[record.partition] = record.offset + 1
                record = self._deliver_next()
                yield record

    def batches(self, size: int, timeout: float = 1) -> Iterator[list[Record[K, V]]]:
        """Yields up to `size` records at once, and waits up to `timeout` seconds to fill a batch.

        A batch is acknowledged when the loop asks for the next one.

        >>> numbers = kafka.topic("numbers", value="int")
        >>> numbers.send_many(range(5))
        5
        >>> with numbers.consume(group="billing", follow=False) as records:
        ...     [[record.value for record in batch] for batch in records.batches(2, timeout=30)]
        [[0, 1], [2, 3], [4]]
        """
        check_int("size", size, 1)
        self._restart_loop()
        while batch := run_blocking(self._next_batch(size, timeout)):
            yield batch

    def _restart_loop(self) -> None:
        """A new loop starts with the records that the last one did not acknowledge."""
        self._check_usable()
        self._requeue(self._delivered)
        self._delivered = []

    # A signal handler may raise between any two steps. So a record is always added to its new list before it is removed
    # from the old one: at worst it is delivered twice.

    def _deliver_next(self) -> Record[K, V]:
        record = self._buffered[0]
        self._delivered = [record]
        self._buffered.popleft()
        return record

    def _requeue(self, records: list[Record[K, V]]) -> None:
        if records and self._buffered and self._buffered[0] is records[-1]:
            self._buffered.popleft()
        self._buffered.extendleft(reversed(records))

    async def _next(self) -> Record[K, V] | None:
        """Delivers the next record; None at the end, and after stop()."""
        await self._advance()
        if not await self._fill_buffer(None):
            return None
        self._delivered_at = monotonic()
        return self._deliver_next()

    async def _next_batch(self, size: int, timeout: float) -> list[Record[K, V]]:
        await self._advance()
        self._partial_batch = []
        deadline = None
        try:
            while len(self._partial_batch) < size and await self._fill_buffer(deadline):
                self._partial_batch.append(self._buffered[0])
                self._buffered.popleft()
                deadline = deadline or monotonic() + timeout
        except BaseException:
            self._requeue(self._partial_batch)  # they were not delivered
            raise
        self._delivered, self._delivered_at = self._partial_batch, monotonic()
        return self._delivered

    async def _advance(self) -> None:
        """The loop asks for more, so it has processed its current records."""
        self._check_usable()
        self._ack_delivered()
        if monotonic() >= self._next_store:
            await self._store_offsets()

    async def _fill_buffer(self, deadline: float | None) -> bool:
        """Waits for a buffered record. False at the deadline, at the end, and after stop()."""
        while not self._stopped:
            if self._buffered and self._lacks_schemas:
                await self._load_schemas(self._buffered)
                continue
            if self._buffered:
                return True
            if deadline is not None and monotonic() >= deadline:
                break
            wait_ms = STOP_CHECK_MS
            if deadline is not None:
                wait_ms = max(0, min(wait_ms, int((deadline - monotonic()) * 1000)))
            self._lacks_schemas = bool(self._topic._typed)
            if await self._fetch(wait_ms):
                break
        return False

    def _ack_delivered(self) -> None:
        if self._in_transaction is not None:
            self._in_transaction += self._delivered
        elif self._auto_ack:
            for record in self._delivered:
                self._acked[record.partition] = record.offset + 1
        self._delivered = []

    async def _store_offsets(self) -> None:
        """Passes the acknowledged offsets to the library. What the handlers have sent must be flushed first."""
        if self._acked:
            try:
                await self._connection._flush()
            except Error:
                self._acked.clear()  # these records are redelivered to the next member
                await self._close()
                raise
        self._next_store = monotonic() + self._store_interval_s
        for partition, offset in self._acked.items():
            self._native.store_offset(self._topic.name, partition, offset)
        self._acked.clear()
        if not self._closed and not self._native.is_assignment_valid():
            self._buffered.clear()  # another member gets them

    def _is_overdue(self) -> bool:
        if not self._delivered or self._warned_for == self._delivered_at:
            return False
        return monotonic() - self._delivered_at > self._max_poll_interval_s / 2

    # --- The methods that block. `ottla.aio` overrides them (see _sync.py).

    async def _fetch(self, wait_ms: int) -> bool:
        """Fetches more records. Returns whether the end is reached."""
        await self._store_offsets()
        incarnation = self._native.poll(Record, self._topic, wait_ms, self._buffered)
        if incarnation and incarnation != self._incarnation:  # it has rejoined, so its earlier partitions were lost
            self._incarnation = incarnation
            self._partial_batch.clear()
            self._is_stale = bool(self._in_transaction)
        return not incarnation and self._native.at_end()

    async def _commit(self, wait_ms: int) -> None:
        await self._store_offsets()
        self._native.commit(wait_ms)

    async def _leave_group(self) -> None:
        await self._store_offsets()
        self._native.close()

    # --- For a transaction, which commits the offsets (_transactions.py)

    def _begin_transaction(self) -> None:
        self._check_usable()
        if not self._auto_ack:
            # The transaction would commit past unacknowledged records, and ack() would commit outside of it.
            text = "a transaction acknowledges its records itself, so it cannot take those of consume(auto_ack=False)"
            raise Error(ErrorCode.INVALID_STATE, f"group {self._group}: {text}")
        if self._in_transaction is not None:
            raise Error(ErrorCode.INVALID_STATE, f"group {self._group}: another transaction has these records")
        self._in_transaction = []
        self._is_stale = False

    def _send_offsets_to_transaction(self, producer: _native.Producer) -> None:
        self._ack_delivered()
        if self._is_stale:
            text = f"group {self._group} has removed this member, so other members get these records; fetch new ones"
            raise Error(ErrorCode.UNKNOWN_MEMBER_ID, text)
        for partition, offset in self._transaction_offsets():
            producer.send_offset_to_transaction(self._native.handle(), self._topic.name, partition, offset)

    def _end_transaction(self, outcome: TransactionOutcome) -> None:
        """The records of an aborted transaction are redelivered."""
        self._ack_delivered()
        if outcome is TransactionOutcome.COMMITTED:
            for partition, offset in self._transaction_offsets():
                self._native.mark_committed(self._topic.name, partition, offset)
        elif outcome is TransactionOutcome.ABORTED and not self._is_stale and self._native.is_assignment_valid():
            self._requeue(self._in_transaction or [])
        self._in_transaction = None

    def _transaction_offsets(self) -> Iterable[tuple[int, int]]:
        return {record.partition: record.offset + 1 for record in self._in_transaction or ()}.items()

    def __repr__(self) -> str:
        return f"<ottla.Consumption of {self._topic.name} by group {self._group}{', closed' if self._closed else ''}>"


def log_client_warning(level: int, line: str) -> None:
    """Logs a warning of the library. If max.poll.interval.ms was exceeded, only the loop knows the record to name."""
    consumptions = (reference() for reference in _consumptions.valuerefs() if "max.poll.interval.ms" in line)
    overdue = [consumption for consumption in consumptions if consumption is not None and consumption._is_overdue()]
    for consumption in overdue:
        record, consumption._warned_for = consumption._delivered[0], consumption._delivered_at
        _log.warning(
            "this member leaves group %s, because it has been processing topic %s, partition %d, offset %d for longer "
            "than max.poll.interval.ms (%g s); it rejoins afterwards",
            consumption._group,
            record.topic,
            record.partition,
            record.offset,
            consumption._max_poll_interval_s,
        )
    if not overdue:
        _log.log(level, "%s", line)
