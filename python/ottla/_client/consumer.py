"""The consumer that is polled like Kafka's."""

from __future__ import annotations

import functools
import logging
import math
import re
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping
from typing import Any

from ottla import _native
from ottla._client.arrow import RecordBatch
from ottla._client.client import Client
from ottla._client.group import committed_offsets
from ottla._client.member import COMMIT_MS, BaseConsumer, Member, Polling
from ottla._client.range import Position, timestamp_of
from ottla._client.record import Record, TopicSerdes
from ottla._client.topic_client import specs_of
from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla._common.hints import keyword_hints
from ottla._common.sync import blocking
from ottla._common.validation import NamedTopic, TopicOrName, check_int, check_name, milliseconds, topic_name
from ottla._serialization.serdes import SerdeSpec
from ottla.errors import Error, error_with

_SPECIAL_TIMESTAMPS = {"earliest": -2, "latest": -1}  # of ListOffsets

TopicPartition = tuple[str, int]
"""A partition, as a pair of topic name and partition number: ("orders", 0)."""
RebalanceListener = Callable[[Collection[TopicPartition]], Any]
"""A function that receives the assigned, revoked or lost partitions. See `ottla.Consumer.subscribe`."""

_log = logging.getLogger("ottla")

_ASSIGNED, _REVOKED, _LOST = 1, 2, 3  # OTTLA_PARTITION_... in ottla.h
_UNAWAITED_MAX = 1_000_000  # commits


class _SerdesByTopic(dict[str, TopicSerdes]):
    """Creates the entry of a topic when its first record arrives."""

    def __init__(self, key: SerdeSpec, value: SerdeSpec, client: Client) -> None:
        super().__init__()
        self._arguments = key, value, client
        self.is_typed = bool(TopicSerdes("any", *self._arguments).typed)  # raises now if a serde is wrong

    def __missing__(self, name: str) -> TopicSerdes:
        self[name] = TopicSerdes(name, *self._arguments)
        return self[name]

    def adopt(self, topics: Iterable[object]) -> None:
        """Uses the serdes of each `Topic` wherever the consumer has only the default ones."""
        key, value, client = self._arguments
        for topic in topics:
            if isinstance(topic, NamedTopic):
                its_key, its_value = specs_of(topic)
                specs = its_key if key == "str" else key, its_value if value == "bytes" else value
                self[topic.name] = TopicSerdes(topic.name, *specs, client)
                self.is_typed |= bool(self[topic.name].typed)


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


class PollingMember(Member):
    """The member behind a `Consumer`. It tracks the assignment, and calls the rebalance listeners."""

    _factory = "consumer()"
    native: _native.Consumer

    def __init__(self, client: Client, group: str | None, auto_ack: bool) -> None:
        super().__init__(client, group)
        self.assigned: set[TopicPartition] = set()  # as the listeners were told
        self.listeners: dict[int, RebalanceListener | None] = {}
        self.unawaited: Any = None  # a queue for the results of commit(wait=False)
        self._open(_native.Consumer(client.native, group, auto_ack))

    def ack_polled(self) -> None:
        """The caller has called again, so it must have processed the records from the last poll()."""
        if not self.is_polling:  # another task may commit meanwhile
            self.native.advance()
        self.native.ack_processed()
        self.log_failed_commits()

    def log_failed_commits(self) -> None:
        for _, code, text in self.unawaited.poll(0) if self.unawaited else ():
            if code:
                _log.error("%s", error_with(code, text))

    async def position(self, partition: TopicPartition) -> int:
        return int(await self.client.result(self.native.position, *partition))

    async def poll_and_rebalance(self, poll: Callable[[int], Any], timeout: float) -> Any:
        deadline = math.inf if timeout == -1 else monotonic() + timeout
        changes: list[tuple[int, TopicPartition]] = []

        def poll_either(wait_ms: int) -> Any:
            if found := poll(wait_ms):
                return found
            changes.extend(self.native.poll_rebalance())
            return changes

        while (found := await self.poll_until(poll_either, deadline)) is changes:
            await self._on_rebalance(changes)
            changes.clear()
        if self.is_stopped:  # a close is calling the listener
            raise self._closed_error()
        return found

    async def _on_rebalance(self, changes: list[tuple[int, TopicPartition]]) -> None:
        """Calls all listeners, even if one raises."""
        failure: Exception | None = None
        for kind in (_LOST, _REVOKED, _ASSIGNED):
            partitions = {partition for change, partition in changes if change == kind}
            if kind == _ASSIGNED:
                self.assigned |= partitions
            try:
                await self._notify_listener(kind, partitions)
            except Exception as error:
                failure = failure or error
            if kind != _ASSIGNED:
                self.assigned -= partitions
        if failure is not None:
            raise failure

    async def _notify_listener(self, kind: int, partitions: set[TopicPartition]) -> None:
        listener = self.listeners.get(kind)
        if listener is not None and partitions:
            result = listener(partitions)
            if self.client.has_event_loop and isinstance(result, Awaitable):
                await result

    async def _prepare_close(self) -> None:
        self.log_failed_commits()
        if self.listeners.get(_REVOKED) is not None:
            self.native.rewind(False)  # the listener's commit must not acknowledge the last poll()
            self.is_closed = False
            try:
                await self._notify_listener(_REVOKED, set(self.assigned))
            finally:
                self.is_closed = True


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

    _member: PollingMember

    def __init__(self, client: Client, group: str | None, key: SerdeSpec, value: SerdeSpec, auto_ack: bool) -> None:
        if group is None:
            group = dict(client.settings).get("group.id", "").strip() or None
        if group is not None:
            check_name("group", group)
        self._client = client
        self._topics = _SerdesByTopic(key, value, client)
        self._max_poll_records = int(dict(client.settings).get("max.poll.records", 500))
        self._looked_up: set[TopicPartition] = set()  # a commit waits for the offsets that these have sought
        self._member = PollingMember(client, group, bool(auto_ack))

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
        self._member.check_usable()
        if isinstance(topics, re.Pattern):
            self._member.native.subscribe_pattern(("(?i)" if topics.flags & re.IGNORECASE else "") + topics.pattern)
        else:
            given = [topics] if isinstance(topics, (str, NamedTopic)) else list(topics)
            names = [topic_name(topic) for topic in given]
            self._topics.adopt(given)
            for name in names:
                if name.startswith("^"):
                    raise ValueError(f"topics: expects names; for a pattern, pass re.compile({name[1:]!r})")
            self._member.native.subscribe(names)
        self._member.listeners = {_ASSIGNED: on_assigned, _REVOKED: on_revoked, _LOST: on_lost or on_revoked}

    def assign(self, partitions: Iterable[TopicPartition]) -> None:
        """Assigns partitions manually. A later call replaces the assignment; retained partitions keep their positions.

        >>> _ = kafka.create_topic("orders", partitions=2)
        >>> with kafka.consumer() as consumer:
        ...     consumer.assign([("orders", 1)])
        ...     consumer.assignment()
        {('orders', 1)}
        """
        self._member.check_usable()
        partitions = list(partitions)
        assigned = {_checked(partition) for partition in partitions}
        self._topics.adopt({topic for topic, _ in partitions})
        self._member.ack_polled()
        self._member.native.assign(sorted(assigned))
        self._member.assigned = assigned

    def assignment(self) -> set[TopicPartition]:
        """Returns the currently assigned partitions."""
        return set(self._member.assigned)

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
        self._member.check_usable()
        check_int("max_records", max_records, 1)
        poll = functools.partial(self._member.native.poll, Record, self._topics, max_records or self._max_poll_records)
        self._member.ack_polled()
        with Polling(self._member):
            records: list[Record[K, V]] = await self._member.poll_and_rebalance(poll, timeout) or []
            if records and self._topics.is_typed:
                await self._client.load_schemas(self._topics[records[0].topic], records)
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
        self._member.check_usable()
        check_int("max_records", max_records, 1)
        limits = [] if ends is None else checked_offsets("ends", ends)
        seconds = milliseconds(timeout) / 1000
        polled: Any = None

        def poll(wait_ms: int) -> bool:
            nonlocal polled
            polled = self._member.native.poll_batches(max_records, limits, wait_ms)
            return any(after > before for _, _, _, before, after, _ in polled.partitions())

        self._member.ack_polled()
        with Polling(self._member):
            await self._member.poll_and_rebalance(poll, seconds)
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
        self._member.check_usable()
        topic, index = partition = _checked(partition)
        if isinstance(position, int):
            check_int("position", position, 0)
            self._member.native.seek(topic, index, position)
        else:
            special = _SPECIAL_TIMESTAMPS.get(position) if isinstance(position, str) else None
            timestamp = timestamp_of(position, "position") if special is None else special
            self._member.native.seek_to_timestamp(topic, index, timestamp)
            self._looked_up.add(partition)

    def pause(self, partition: TopicPartition) -> None:
        """Stops returning records from the partition until `resume()`. The partition stays assigned."""
        self._member.check_usable()
        self._member.native.pause(*_checked(partition))

    def resume(self, partition: TopicPartition) -> None:
        """Resumes a paused partition."""
        self._member.check_usable()
        self._member.native.resume(*_checked(partition))

    @blocking
    async def position(self, partition: TopicPartition) -> int:
        """Returns the offset of the next record."""
        self._member.check_usable()
        return await self._member.position(_checked(partition))

    @blocking
    async def lag(self) -> int:
        """Returns the distance from the current positions to the last stable offsets, summed over all partitions."""
        lag = 0
        for name in {topic for topic, _ in self._member.assigned}:
            ends = (await self._client.offset_bounds(name)).ends
            for partition in self._member.assigned:
                if partition[0] == name:
                    lag += max(0, ends[partition[1]] - await self._member.position(partition))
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
        self._member.check_usable()
        if self._member.group is None:
            text = "this consumer has no group to store its offsets; specify one when you create it"
            raise Error(ErrorCode.INVALID_GROUP_ID, text)
        if offsets is None:
            self._member.ack_polled()
            for partition in self._looked_up & self._member.assigned if wait else ():
                await self._member.position(partition)
                self._looked_up.discard(partition)
            operations: list[tuple[Any, ...]] = [(self._member.native.commit, COMMIT_MS)]
        elif not isinstance(offsets, Mapping):
            raise TypeError(
                "offsets: expects nothing, or the next offsets: {(record.topic, record.partition): record.offset + 1}"
            )
        else:
            operations = [
                (self._member.native.commit_offset, *_checked(partition), offset)
                for partition, offset in offsets.items()
            ]
        for operation, *arguments in operations:
            if wait:
                await self._client.result(operation, *arguments)
            else:
                self._member.unawaited = self._member.unawaited or _native.Queue(_UNAWAITED_MAX)
                operation(*arguments, self._member.unawaited, 0)
        self._member.log_failed_commits()

    @blocking
    async def committed(self, partition: TopicPartition) -> int | None:
        """Returns the group's committed offset for this partition, or None if there is none."""
        self._member.check_usable()
        if self._member.group is None:
            return None
        return (await committed_offsets(self._client, self._member.group)).get(_checked(partition))

    def __repr__(self) -> str:
        return f"<ottla.Consumer of {self._member.name}{', closed' if self._member.is_closed else ''}>"
