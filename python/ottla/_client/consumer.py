"""The two kinds of consumers: `Consumer`, which is polled like Kafka's, and `Consumption`, which a loop iterates.

Only the library tracks which records a consumer has returned. They are "current" until `advance()`, "processed" after
that, and acknowledged by `ack_processed()`. This module stores no records or offsets. If an exception occurs before the
records reach the caller, `rewind()` returns the current records to the library.
"""

from __future__ import annotations

import contextlib
import functools
import logging
import math
import re
import threading
from collections.abc import Awaitable, Callable, Collection, Iterable, Iterator, Mapping
from typing import Any, Self

from ottla import _native
from ottla._client.arrow import RecordBatch
from ottla._client.base_connection import BaseConnection, Flushable, Readable
from ottla._client.group import Group
from ottla._client.producer import Producer, Report, delivery_error, latest_step, steps
from ottla._client.range import Position, timestamp_of
from ottla._client.record import Record, TopicSerdes
from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla._common.hints import keyword_hints
from ottla._common.sync import blocking, run_blocking
from ottla._common.validation import NamedTopic, TopicOrName, check_int, check_name, milliseconds, topic_name
from ottla._serialization.serdes import SerdeSpec
from ottla.errors import ClosedError, Error, error_with

_SPECIAL_TIMESTAMPS = {"earliest": -2, "latest": -1}  # of ListOffsets

TopicPartition = tuple[str, int]
"""A partition, as a pair of topic name and partition number: ("orders", 0)."""
RebalanceListener = Callable[[Collection[TopicPartition]], Any]
"""A function that receives the assigned, revoked or lost partitions. See `ottla.Consumer.subscribe`."""

_log = logging.getLogger("ottla")

_ASSIGNED, _REVOKED, _LOST = 1, 2, 3  # OTTLA_PARTITION_... in ottla.h
_COMMIT_MS = 5000  # so long, a commit retries
_INTERRUPTED_CLOSE_S = 1  # so long, a close waits for the cluster after Ctrl-C or a cancellation
_UNAWAITED_MAX = 1_000_000  # commits
_ACK_INTERVAL_MAX_S = 1  # a rebalance waits for the acknowledgements
_YIELD_INTERVAL_S = 0.02  # so long, a loop over records keeps an event loop to itself


class BaseConsumer:
    """A consumer belongs to the thread that reads, and leaves its group at the end of the `with` block."""

    _factory = "consume()"
    _handle: Any

    def __init__(self, connection: BaseConnection, group: str | None) -> None:
        self._connection = connection
        self._sends: Flushable = connection  # `ottla.aio` replaces it
        self._group = group
        self._name = "this consumer" if group is None else f"group {group}"
        self._closed = False
        self._stopped = False
        self._is_polling = False  # the current records are not the caller's yet
        self._thread: int | None = None

    @property
    def _native(self) -> Any:
        if (handle := self._handle) is None:
            raise self._closed_error()
        return handle

    def _closed_error(self) -> ClosedError:
        text = f"{self._name}: this member has left the group because it or its connection was closed"
        return ClosedError(ErrorCode.CLOSED, text, fatal=True)

    def _check_usable(self) -> None:
        if self._closed:
            raise self._closed_error()
        current = threading.get_ident()
        if self._thread is None:
            self._thread = current
        if self._thread != current:
            text = f"{self._name}: another thread is reading these records; each thread needs its own {self._factory}"
            raise Error(ErrorCode.INVALID_STATE, text)

    def _open(self, native: Readable) -> None:
        self._handle = native
        self._connection._add_member(self)

    async def _poll[T](self, poll: Callable[[int], T], deadline: float) -> T | None:
        """Calls poll(wait_ms) until it has a result. Returns None at the deadline, at the end, and after stop()."""
        while True:
            self._check_usable()
            if self._stopped:
                return None
            left = max(0, deadline - monotonic())
            if found := await self._connection._poll_once(self._native, poll, left):
                return found
            if not left or self._native.at_end():
                return None

    async def _prepare_close(self) -> None:
        raise NotImplementedError

    async def _close(self, timeout: float | None = None) -> None:
        """Any thread may call this. It ends a wait for records."""
        if self._closed:
            return
        close = self._native.close
        self._closed = self._stopped = True
        try:
            await self._prepare_close()
        except BaseException as error:
            # An error of the commit must not hide this one.
            limit = timeout if isinstance(error, Exception) and not self._connection._closed else _INTERRUPTED_CLOSE_S
            await self._connection._run(close, timeout=limit)
            raise
        await self._connection._result(close, timeout=timeout)
        self._drop_handle()  # not earlier, because that would cancel the commit

    def _drop_handle(self) -> None:
        """The handle keeps the client's thread and sockets. A call on another thread has its own reference to it."""
        self._handle = None

    def _on_flush_error(self, failed: list[Report]) -> None:
        """Called on any thread when a blocking flush raises these failures. No other flush will raise them."""

    def _abandon(self) -> None:
        """Leaves the group without acknowledging more, and without waiting."""
        if not self._closed:
            self._closed = self._stopped = True
            self._native.close(_native.Queue(1), 0)

    @blocking
    async def close(self) -> None:
        """Commits the acknowledged records, and leaves the group."""
        await self._close()

    def __reduce__(self) -> tuple[Any, ...]:
        raise TypeError("a group member belongs to its process and cannot be pickled; pickle its records instead")

    def __enter__(self: Self) -> Self:
        return self

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        try:
            self.close()
        except Error as close_error:
            if error is None:
                raise
            _log.error("%s", close_error)  # it must not hide the error that ends the block


class _Polling:
    """Guards the time until the caller receives the records. If the poll raises or is cancelled, nobody gets them."""

    def __init__(self, consumer: BaseConsumer) -> None:
        self._consumer = consumer

    def __enter__(self) -> None:
        self._consumer._is_polling = True

    def __exit__(self, kind: type[BaseException] | None, *_: Any) -> None:
        self._consumer._is_polling = False
        if kind is not None:
            with contextlib.suppress(ClosedError):
                self._consumer._native.rewind(False)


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
        """Uses the serdes of each `Topic` wherever the consumer has only the default ones."""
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
            raise ValueError(f"{what}: expects an offset of 0 or more for {partition!r}, not {offset!r}")
    return [(*_checked(partition), offset) for partition, offset in offsets.items()]


class Consumer[K, V](BaseConsumer):
    """A Kafka-style consumer, created by `Connection.consumer`. `Topic.consume` is simpler, and often sufficient.

    A partition is a pair: ("orders", 0). Each `poll()` acknowledges the records from the previous poll. Their offsets
    are committed in the background, before a partition is revoked, and on close. The records from the last `poll()` are
    redelivered unless you call `commit()`, because your loop may have exited early. With `auto_ack=False`, only
    `commit()` commits. Before you commit, flush the records that your handlers sent.

    Use it only from the thread that polls.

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
    _native: _native.Consumer

    def __init__(
        self, connection: BaseConnection, group: str | None, key: SerdeSpec, value: SerdeSpec, auto_ack: bool
    ) -> None:
        if group is None:
            group = dict(connection._settings).get("group.id", "").strip() or None
        if group is not None:
            check_name("group", group)
        super().__init__(connection, group)
        self._topics = _SerdesByTopic(key, value, connection)
        self._max_poll_records = int(dict(connection._settings).get("max.poll.records", 500))
        self._assigned: set[TopicPartition] = set()  # as the listeners were told
        self._listeners: dict[int, RebalanceListener | None] = {}
        self._looked_up: set[TopicPartition] = set()  # a commit waits for the offsets that these have sought
        self._unawaited: Any = None  # a queue for the results of commit(wait=False)
        self._open(_native.Consumer(connection._client, group, bool(auto_ack)))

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
        """Subscribes to topics as a member of the group. A later call replaces the subscription.

        topics        topic names, or a compiled pattern that must match the whole name. A pattern also matches topics
                      created later
        on_assigned   called with the newly assigned partitions. It may `seek()` before their first record is returned
        on_revoked    called with the revoked partitions while their offsets can still be committed, and on close
        on_lost       called with the partitions that were lost because this member timed out. Defaults to on_revoked

        The listeners are called from `poll()`. If the consumer has the default serdes, it uses those of a `Topic`
        instead.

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
                    raise ValueError(f"topics: expects names; for a pattern, pass re.compile({name[1:]!r})")
            self._native.subscribe(names)
        self._listeners = {_ASSIGNED: on_assigned, _REVOKED: on_revoked, _LOST: on_lost or on_revoked}

    def assign(self, partitions: Iterable[TopicPartition]) -> None:
        """Assigns partitions manually. A later call replaces the assignment; retained partitions keep their positions.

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
        self._ack_polled()
        self._native.assign(sorted(assigned))
        self._assigned = assigned

    def assignment(self) -> set[TopicPartition]:
        """Returns the currently assigned partitions."""
        return set(self._assigned)

    @blocking
    async def poll(self, timeout: float = 1, max_records: int | None = None) -> list[Record[K, V]]:
        """Returns the next records.

        timeout       how many seconds to wait for the first record; -1 waits indefinitely
        max_records   the maximum number of records to return. Defaults to max.poll.records, or 500

        >>> kafka.topic("numbers", value="int").send_many(range(10))
        10
        >>> with kafka.consumer(value="int") as consumer:
        ...     consumer.assign([("numbers", 0)])
        ...     [record.value for record in consumer.poll(timeout=30, max_records=1)]
        [0]
        """
        self._check_usable()
        check_int("max_records", max_records, 1)
        poll = functools.partial(self._native.poll, Record, self._topics, max_records or self._max_poll_records)
        self._ack_polled()
        with _Polling(self):
            records: list[Record[K, V]] = await self._poll_and_rebalance(poll, timeout) or []
            if self._topics.is_typed:
                await self._connection._load_schemas(records)
            return records

    @blocking
    async def poll_arrow(
        self, timeout: float = 1, max_records: int = 50_000, *, ends: Mapping[TopicPartition, int] | None = None
    ) -> RecordBatch:
        """Returns the next records of all partitions as Arrow tables. Acknowledgement works as in `poll()`.

        timeout       how many seconds to wait for any position to advance. It then returns what has arrived, without
                      waiting further
        max_records   the maximum number of records to return; max.poll.records does not apply
        ends          end offsets for this call, by partition. No record at or after an end is returned, and no position
                      advances past it. The call does not wait if all partitions are at their ends. An end of 0 holds a
                      partition back but keeps its fetched data, whereas `pause()` discards that data

        If a position is out of range, for example after retention, auto.offset.reset applies. With `ottla.connect(...,
        auto_offset_reset="none")`, each poll raises OFFSET_OUT_OF_RANGE instead. With that setting, call `seek()`
        before the first poll for each assigned partition that has no committed offset.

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
        seconds = milliseconds(timeout) / 1000
        polled: Any = None

        def poll(wait_ms: int) -> bool:
            nonlocal polled
            polled = self._native.poll_batches(max_records, limits, wait_ms)
            return any(after > before for _, _, _, before, after, _ in polled.partitions())

        self._ack_polled()
        with _Polling(self):
            await self._poll_and_rebalance(poll, seconds)
            return RecordBatch(polled)

    # --- Positions

    def seek(self, partition: TopicPartition, position: Position) -> None:
        """Seeks to an offset, to "earliest" or "latest", or to a time: a datetime, or "-1h" for an hour ago.

        The next `poll()` or `commit()` acknowledges the new position, so the whole group skips or repeats those
        records.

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
            self._looked_up.add(partition)

    def pause(self, partition: TopicPartition) -> None:
        """Stops returning records from the partition until `resume()`. The partition stays assigned."""
        self._check_usable()
        self._native.pause(*_checked(partition))

    def resume(self, partition: TopicPartition) -> None:
        """Resumes a paused partition."""
        self._check_usable()
        self._native.resume(*_checked(partition))

    @blocking
    async def position(self, partition: TopicPartition) -> int:
        """Returns the offset of the next record."""
        self._check_usable()
        return await self._position(_checked(partition))

    @blocking
    async def lag(self) -> int:
        """Returns the distance from the current positions to the last stable offsets, summed over all partitions."""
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
        """Commits the positions after the records that `poll()` has returned, or the given offsets.

        wait    if False, returns immediately. A failure is logged by a later poll or commit

        >>> _ = kafka.create_topic("orders")
        >>> with kafka.consumer("billing", auto_ack=False) as consumer:
        ...     consumer.assign([("orders", 0)])
        ...     consumer.commit({("orders", 0): 17})
        ...     consumer.committed(("orders", 0))
        17
        """
        self._check_usable()
        if self._group is None:
            text = "this consumer has no group to store its offsets; specify one when you create it"
            raise Error(ErrorCode.INVALID_GROUP_ID, text)
        if offsets is None:
            self._ack_polled()
            for partition in self._looked_up & self._assigned if wait else ():
                await self._position(partition)
                self._looked_up.discard(partition)
            operations: list[tuple[Any, ...]] = [(self._native.commit, _COMMIT_MS)]
        elif not isinstance(offsets, Mapping):
            raise TypeError(
                "offsets: expects nothing, or the next offsets: {(record.topic, record.partition): record.offset + 1}"
            )
        else:
            operations = [
                (self._native.commit_offset, *_checked(partition), offset) for partition, offset in offsets.items()
            ]
        for operation, *arguments in operations:
            if wait:
                await self._connection._result(operation, *arguments)
            else:
                self._unawaited = self._unawaited or _native.Queue(_UNAWAITED_MAX)
                operation(*arguments, self._unawaited, 0)
        self._log_failed_commits()

    @blocking
    async def committed(self, partition: TopicPartition) -> int | None:
        """Returns the group's committed offset for this partition, or None if there is none."""
        self._check_usable()
        if self._group is None:
            return None
        return (await Group(self._connection, self._group)._committed()).get(_checked(partition))

    # --- Internals

    def _ack_polled(self) -> None:
        """The caller has called again, so it must have processed the records from the last poll()."""
        if not self._is_polling:  # another task may commit meanwhile
            self._native.advance()
        self._native.ack_processed()
        self._log_failed_commits()

    def _log_failed_commits(self) -> None:
        for _, code, text in self._unawaited.poll(0) if self._unawaited else ():
            if code:
                _log.error("%s", error_with(code, text))

    async def _position(self, partition: TopicPartition) -> int:
        return int(await self._connection._result(self._native.position, *partition))

    async def _poll_and_rebalance(self, poll: Callable[[int], Any], timeout: float) -> Any:
        deadline = math.inf if timeout == -1 else monotonic() + timeout
        changes: list[tuple[int, TopicPartition]] = []

        def poll_either(wait_ms: int) -> Any:
            if found := poll(wait_ms):
                return found
            changes.extend(self._native.poll_rebalance())
            return changes

        while (found := await self._poll(poll_either, deadline)) is changes:
            await self._on_rebalance(changes)
            changes.clear()
        if self._stopped:  # a close is calling the listener
            raise self._closed_error()
        return found

    async def _on_rebalance(self, changes: list[tuple[int, TopicPartition]]) -> None:
        """Calls all listeners, even if one raises."""
        failure: Exception | None = None
        for kind in (_LOST, _REVOKED, _ASSIGNED):
            partitions = {partition for change, partition in changes if change == kind}
            if kind == _ASSIGNED:
                self._assigned |= partitions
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
            result = listener(partitions)
            if self._connection._has_event_loop and isinstance(result, Awaitable):
                await result

    async def _prepare_close(self) -> None:
        self._log_failed_commits()
        if self._listeners.get(_REVOKED) is not None:
            self._native.rewind(False)  # the listener's commit must not acknowledge the last poll()
            self._closed = False
            try:
                await self._notify_listener(_REVOKED, set(self._assigned))
            finally:
                self._closed = True

    def __repr__(self) -> str:
        return f"<ottla.Consumer of {self._name}{', closed' if self._closed else ''}>"


class Consumption[K, V](BaseConsumer):
    """An iterable over the records of one consumer group member, created by `Topic.consume`.

    A record is acknowledged once the loop asks for the next one and everything that this connection has sent so far is
    stored. If the loop exits early, including through an exception, the current record is redelivered, either to you or
    to the member that takes over. Acknowledged offsets are committed every auto.commit.interval.ms, before a partition
    is revoked, on `commit()`, and at the end of the `with` block.

    With `auto_ack=False`, only `ack(record)` acknowledges a record. You can call it from any thread and in any order.
    The committed offset never passes the first unacknowledged record.

    If processing a record takes longer than max.poll.interval.ms, a warning identifies the record and the member leaves
    the group. It rejoins when the loop asks for the next record.

    Use it only from the thread that iterates. Other threads may call only `ack()`, `stop()` and `close()`, and signal
    handlers only `stop()`. After `stop()` the loop ends normally; after `close()` it raises a ClosedError.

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

    _native: _native.Consumer

    def __init__(
        self, connection: BaseConnection, topic: TopicSerdes, group: str, follow: bool, auto_ack: bool
    ) -> None:
        super().__init__(connection, group)
        self._topic = topic
        self._topics = {topic.name: topic}
        self._auto_ack = auto_ack
        self._in_transaction = False  # the transaction acknowledges the records
        commit_interval_s = float(dict(connection._settings).get("auto.commit.interval.ms", 5000)) / 1000
        self._ack_interval_s = min(commit_interval_s, _ACK_INTERVAL_MAX_S)
        self._ack_at = monotonic() + self._ack_interval_s
        self._step = 0  # of the current records
        self._failed: list[Report] = []  # a flush has raised these, and unacknowledged records may depend on them
        self._loop_count = 0  # that are running
        self._has_loop_ended: Callable[[], bool] | None = None  # `ottla.aio` has no generators that would count
        self._at_once_until = 0.0  # see _next_at_once()
        self._open(_native.Consumer(connection._client, group, [topic.name], follow))
        self._next_record: Callable[[], Record[K, V] | None] = self._native.next_record_function(Record, topic)
        if auto_ack and not connection._has_event_loop:
            connection._note_steps()

    def ack(self, record: Record[K, V]) -> None:
        """Acknowledges a record. Requires `auto_ack=False`.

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
                "a record is acknowledged when the loop asks for the next one; to acknowledge records yourself, use "
                "consume(auto_ack=False)"
            )
            raise Error(ErrorCode.INVALID_STATE, f"group {self._group}: {text}")
        if not isinstance(record, Record):
            raise TypeError(f"record: expects a single record from the loop, not {type(record).__name__}")
        if record.topic != self._topic.name:  # its offset would acknowledge another record
            raise ValueError(f"record: expects a record from topic {self._topic.name}, not from {record.topic}")
        self._native.ack(self._topic.name, record.partition, record.offset)

    def stop(self) -> None:
        """Ends the loop before its next record."""
        self._stopped = True

    @blocking
    async def commit(self, timeout: float = 30) -> None:
        """Commits now. This acknowledges the current record, unless `auto_ack` is False."""
        if isinstance(timeout, Record):
            raise TypeError("commit() takes no record; with consume(auto_ack=False), ack(record) acknowledges one")
        timeout_ms = milliseconds(timeout)
        self._check_usable()
        if not self._is_polling:  # another task may commit meanwhile
            self._native.advance()
        await self._ack_processed()
        await self._connection._result(self._native.commit, timeout_ms, timeout=timeout)

    def __iter__(self) -> Iterator[Record[K, V]]:
        next_at_once, now = self._next_at_once if self._topic._typed else self._next_record, monotonic
        with self._loop():
            while (record := run_blocking(self._next())) is not None:
                yield record
                until = self._at_once_until
                while not self._stopped and now() < until and (record := next_at_once()) is not None:
                    self._step = latest_step[0] = next(steps)
                    yield record

    def batches(self, size: int, timeout: float = 1) -> Iterator[list[Record[K, V]]]:
        """Yields up to `size` records at a time, waiting up to `timeout` seconds to fill a batch.

        A batch is acknowledged when the loop asks for the next one.

        >>> numbers = kafka.topic("numbers", value="int")
        >>> numbers.send_many(range(5))
        5
        >>> with numbers.consume(group="billing", follow=False) as records:
        ...     [[record.value for record in batch] for batch in records.batches(2, timeout=30)]
        [[0, 1], [2, 3], [4]]
        """
        check_int("size", size, 1)
        with self._loop():
            while batch := run_blocking(self._next_batch(size, timeout)):
                yield batch

    @contextlib.contextmanager
    def _loop(self) -> Iterator[None]:
        self._restart_loop()
        self._loop_count += 1
        try:
            yield
        finally:
            self._loop_count -= 1

    def _is_idle(self) -> bool:
        """Whether this thread iterated over it earlier and has since left the loop."""
        has_ended = self._loop_count == 0 if self._has_loop_ended is None else self._has_loop_ended()
        return has_ended and not self._closed and self._thread == threading.get_ident()

    def _restart_loop(self) -> None:
        """A new loop starts with the records that the previous loop stopped at."""
        self._check_usable()
        self._native.rewind(False)

    def _next_at_once(self) -> Record[K, V] | None:
        """The fast path of `_next`: the next record, if it needs no wait and no other work is due."""
        if self._stopped or monotonic() >= self._at_once_until:
            return None
        record = self._next_record()
        if record is not None and self._topic._typed and not self._topic._has_schemas(record):
            self._native.rewind(False)
            return None
        return record

    async def _next(self) -> Record[K, V] | None:
        """The next record; None at the end, and after stop()."""
        return next(iter(await self._next_batch(1, 0)), None)

    async def _next_batch(self, size: int, timeout: float) -> list[Record[K, V]]:
        self._check_usable()
        self._native.advance()  # the loop asks for more, so it has processed its current records
        if monotonic() >= self._ack_at:
            await self._ack_processed()
        batch: list[Record[K, V]] = []
        deadline = math.inf
        with _Polling(self):
            while len(batch) < size and (records := await self._fetch(size - len(batch), deadline)):
                if batch and not self._in_transaction and not self._native.is_assignment_valid():
                    self._native.rewind(False)  # other members get the earlier ones, so the batch begins anew
                    batch, deadline = [], math.inf
                    continue
                batch += records
                deadline = min(deadline, monotonic() + timeout)
            if self._topic._typed:
                await self._connection._load_schemas(batch)
            if self._failed and not self._native.has_processed():
                self._failed = []
        self._step = latest_step[0] = next(steps)
        self._at_once_until = min(self._ack_at, monotonic() + _YIELD_INTERVAL_S)
        return batch

    async def _fetch(self, count: int, deadline: float) -> list[Record[K, V]] | None:
        poll = functools.partial(self._native.poll, Record, self._topics, count)
        if records := await self._poll(poll, 0):
            return records
        await self._ack_processed()  # so the group's lag reaches zero, or a rebalance goes on
        return await self._poll(poll, deadline)

    async def _ack_processed(self) -> None:
        """Acknowledges the processed records, once everything that their handlers sent is stored."""
        self._ack_at = monotonic() + self._ack_interval_s
        if not self._auto_ack or self._in_transaction or not self._native.has_processed():
            return
        try:
            await self._sends._flush()
            if self._failed:
                raise delivery_error(self._failed)
        except Error:
            self._auto_ack = False  # the next member gets these records
            await self._close()
            raise
        if self._auto_ack:  # a flush that ran at the same time may have got the failure
            self._native.ack_processed()

    def _on_flush_error(self, failed: list[Report]) -> None:
        """When the handler's own flush raises, that covers failures for the current records, but not earlier ones."""
        if self._thread != threading.get_ident() or any(getattr(each, "_step", 0) < self._step for each in failed):
            self._failed = failed

    async def _prepare_close(self) -> None:
        await self._ack_processed()

    def _drop_handle(self) -> None:
        super()._drop_handle()
        self._next_record = lambda: None

    # --- For a transaction, which commits the offsets of all unacknowledged records (transactions.py)

    async def _begin_transaction(self) -> None:
        self._check_usable()
        if not self._auto_ack:
            # The transaction would commit past unacknowledged records, and ack() would commit outside of it.
            text = (
                "a transaction acknowledges its records itself, so it cannot take records from consume(auto_ack=False)"
            )
            raise Error(ErrorCode.INVALID_STATE, f"group {self._group}: {text}")
        if self._in_transaction:
            raise Error(
                ErrorCode.INVALID_STATE, f"group {self._group}: these records already belong to another transaction"
            )
        await self._ack_processed()  # an abort must not bring back those before the current ones
        self._in_transaction = True

    async def _send_offsets_to_transaction(self, producer: Producer) -> None:
        producer._native.send_offsets_to_transaction(self._native)
        # A commit that is under way could replace these offsets with older ones. This one follows it, and leaves their
        # partitions out, so its result does not matter.
        await self._connection._run(self._native.commit, _COMMIT_MS)

    def _end_transaction(self, *, is_committed: bool) -> None:
        """The records of an aborted transaction are redelivered."""
        if self._closed:
            return
        if is_committed:
            self._native.mark_committed()
        else:
            self._native.rewind(True)
        self._in_transaction = False

    def __repr__(self) -> str:
        return f"<ottla.Consumption of {self._topic.name} by group {self._group}{', closed' if self._closed else ''}>"


def close_idle_members(connection: BaseConnection, topic: str, group: str) -> None:
    """An interrupted notebook cell leaves its member open, which would hold records for max.poll.interval.ms."""
    for member in connection._members_in_process():
        if (
            isinstance(member, Consumption)
            and (member._topic.name, member._group) == (topic, group)
            and member._is_idle()
        ):
            _log.warning("group %s: closing a member that an earlier loop over topic %s left open", group, topic)
            member._abandon()
