"""A topic of a cluster: sends records to it, and reads them."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any, Generic, NamedTuple, Optional, TypeVar, Union

from ottla.checks import check_key, check_name, check_values, check_whole, header_list
from ottla.codecs import CodecSpec, codec_of
from ottla.codes import ErrorCode
from ottla.consuming import Consumption
from ottla.delivery import Delivery
from ottla.display import Page, Shown
from ottla.errors import DeliveryError, Error, UnknownTopicError
from ottla.guesses import guessed
from ottla.pages import topic_page
from ottla.reading import EARLIEST, LATEST, Place, Range, list_offsets, timestamp_of
from ottla.waiting import blocking, finish

if TYPE_CHECKING:
    from ottla.connection import Connection

K = TypeVar("K")
V = TypeVar("V")

_MOMENTS = range(1_500_000_000_000, 4_000_000_000_000)  # milliseconds of the years 2017 to 2096
Headers = Union[Mapping[str, Optional[bytes]], Iterable[tuple[str, Optional[bytes]]]]


class PartitionState(NamedTuple):
    """Which nodes have a partition, and which offsets it has. `end` lies behind the last committed record.

    A partition without a leader has None for `leader`, `first` and `end`.
    """

    partition: int
    leader: Optional[int]
    copies: list[int]
    in_sync: list[int]
    first: Optional[int]
    end: Optional[int]


def _check_microseconds(frame: Any) -> None:
    """The rows of a polars frame have Python's times, which end at microseconds."""
    for name, kind in frame.schema.items():
        if re.search(r"'ns'|(^|[( ])Time\b", str(kind)) and (kind.is_nested() or (frame[name].to_physical() % 1000 != 0).any()):
            raise ValueError(f"column {name} has nanoseconds, which its rows would lose in Python; cast it to microseconds or to text")


def _checked(headers: Optional[Headers], partition: Optional[int], timestamp: Any) -> tuple[Any, ...]:
    """The options of a record, as the native part wants them."""
    check_whole("partition", partition, 0)
    if partition is not None and partition >= 2**31:
        raise ValueError(f"partition: no topic has a partition {partition}")
    ms = timestamp if timestamp is None or type(timestamp) is int else timestamp_of(timestamp, "timestamp")
    if ms is not None and not 0 <= ms < 2**63:
        raise ValueError(f"timestamp: expects a time from 1970 on, whose milliseconds fit in 8 bytes, not {timestamp!r}")
    return None if headers is None else header_list(headers), partition, ms


def _rows_of(values: Any) -> Iterable[Any]:
    if not hasattr(values, "__arrow_c_stream__") or isinstance(values, Range):
        return values  # type: ignore[no-any-return]
    if hasattr(values, "iter_rows"):
        _check_microseconds(values)
        return values.iter_rows(named=True)  # type: ignore[no-any-return]
    if hasattr(values, "to_batches"):
        return (row for batch in values.to_batches() for row in batch.to_pylist())
    raise TypeError(f"cannot tell the rows of a {type(values).__name__}; polars.DataFrame(...) of it has them")


def _as_it_is(encoded: Any) -> Any:
    return encoded


class _Gone:
    """In place of the connection of a topic that was pickled."""

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):
            raise AttributeError(name)
        raise Error(ErrorCode.INVALID_STATE, "what was pickled has no connection; open one and ask it for the topic")


class Topic(Generic[K, V], Shown):
    """A topic, with how its keys and values become bytes. `Connection.topic` makes it."""

    def __init__(self, connection: Any, name: str, key: CodecSpec, value: CodecSpec) -> None:
        check_name("topic", name)
        self.connection: Connection = connection
        self.name = name
        self._key = codec_of(key, "key")
        self._value = codec_of(value, "value")
        self._specs = (key, value)
        self._writing = (name, self._value.encode, self._key.encode, self._value.name == "bytes")  # as the native part wants it

    def send(self, value: Optional[V], *, key: Optional[K] = None, headers: Optional[Headers] = None, partition: Optional[int] = None, timestamp: Place = None) -> Delivery:
        """Sends a record in the background, and returns its delivery.

        Records with the same key go to the same partition, as those of Kafka's Java clients do. A `value` of None is a null, which
        deletes the key in a compacted topic. If the buffer is full, this waits for up to max.block.ms.

        timestamp   milliseconds since 1970, or a datetime from then on; a naive one is local time. Less than a millisecond is dropped,
                    with a warning
        """
        outbox = self.connection._live_outbox or self.connection._outbox
        if headers is None and partition is None and timestamp is None:
            return outbox.send(outbox, self._writing, value, key, None, None, None)
        return outbox.send(outbox, self._writing, value, key, *_checked(headers, partition, timestamp))

    def _prepare(self, value: Any, key: Any, headers: Optional[Headers], partition: Optional[int], timestamp: Place) -> Callable[[], Delivery]:
        """Encodes a record now, because its caller may change the value before the returned function sends it."""
        record = (None if value is None else self._value.encode(value), None if key is None else self._key.encode(key), *_checked(headers, partition, timestamp))

        def send() -> Delivery:
            outbox = self.connection._live_outbox or self.connection._outbox
            return outbox.send(outbox, (self.name, _as_it_is, _as_it_is, True), *record)

        return send

    @guessed
    def send_many(self, values: Iterable[Optional[V]], *, key: Union[str, Callable[[Any], Optional[K]], None] = None, timestamp: Optional[str] = None) -> int:
        """Sends all values, and returns their number when all are stored. A data frame, or anything else that speaks Arrow, is one value
        for each row: an object with its columns. Moments become ISO 8601, and NaN is an error.

        key         a function that returns the key of a value, or the name of the field that holds it
        timestamp   the column of a table that has the records' times; without it, or for a null, they are written now. They are
                    rounded down to milliseconds, and a column without a time zone is UTC

        Raises a DeliveryError if a record is not stored; its `stored` says how many are, from the first on without a gap.
        """
        check_values(values)
        check_key(key)
        outbox = self.connection._outbox
        if hasattr(values, "__arrow_c_stream__") and not isinstance(values, Range) and self._value.name == "json" and self._key.name == "str" and not callable(key):
            count, failed, code = outbox.send_table(self._writing, values.__arrow_c_stream__(), key or "", timestamp or "")
        elif timestamp is not None:
            raise ValueError("timestamp: only a table with JSON values has a column for it; send() takes the time of one record")
        else:
            key_of = (lambda value: value[key]) if isinstance(key, str) else key
            count, failed, code = outbox.send_many(self._writing, _rows_of(values), key_of)
        if code:
            name = ErrorCode(code).name
            raise DeliveryError(ErrorCode(code), f"topic {self.name}: record {failed} of send_many is not stored: {name}", stored=failed)
        return count

    @blocking
    async def read(
        self, *, start: Place = None, end: Place = None, last: Optional[int] = None, partition: Optional[int] = None, follow: bool = False
    ) -> Range[K, V]:
        """Returns the committed records that are in the topic now, those included that this connection has sent.

        start, end   an offset, a datetime, "-1h" for an hour ago, or "2026-01-31T12:00:00+00:00"; the end is exclusive
        last         only so many records, the newest ones
        partition    only this partition
        follow       go on with new records for ever
        """
        check_whole("last", last, 1)
        check_whole("partition", partition, 0)
        if last is not None and (follow or start is not None):
            raise ValueError("last: expects a number of records, at least 1, without start and follow")
        if follow and end is not None:
            raise ValueError("follow: a range that has an end cannot follow")
        await self.connection._flush()

        async def ask() -> Range[K, V]:
            leaders, first, stable = await self._bounds(partition)
            starts = await self._offsets(start, leaders, first, first, stable, "start")
            return Range(self, starts, await self._offsets(end, leaders, stable, first, stable, "end"), last, follow)

        return await self.connection._insist(ask)

    @guessed
    def consume(self, group: str, *, follow: bool = True, by_hand: bool = False) -> Consumption[K, V]:
        """Joins a consumer group, and returns the records that the group gives to this member. A new group begins at the start.

        follow     False: the loop ends when it has read what was there when it got its partitions
        by_hand    True: a record is done when `done(record)` says so, from any thread, and not when the loop asks for the next one
        """
        check_name("group", group)
        finish(self.connection._find_or_create(self.name))
        if not follow:
            self.connection.flush()  # what this connection has sent is there, too
        return Consumption(self, group, follow, by_hand)

    @blocking
    async def partitions(self) -> list[PartitionState]:
        """The partitions in their order: who leads each, which copies are in sync, and where it begins and ends."""

        async def ask() -> list[PartitionState]:
            told = {one["partitionIndex"]: one for one in (await self.connection._describe(self.name))["partitions"]}
            leaders = {index: one["leaderId"] for index, one in told.items() if one["leaderId"] >= 0}
            first = await list_offsets(self.connection, self.name, leaders, EARLIEST)
            end = await list_offsets(self.connection, self.name, leaders, LATEST)
            return [
                PartitionState(index, leaders.get(index), one["replicaNodes"], one["isrNodes"], first.get(index), end.get(index))
                for index, one in sorted(told.items())
            ]

        return await self.connection._insist(ask)

    async def _offsets(self, place: Place, leaders: dict[int, int], default: dict[int, int], first: dict[int, int], stable: dict[int, int], what: str) -> dict[int, int]:
        if place is None:
            return default
        if place in ("earliest", "latest"):  # as Kafka's users say
            return first if place == "earliest" else stable
        if isinstance(place, int):
            if place < 0:
                raise ValueError(f'{what}: expects an offset from 0 on, not {place}; there are "earliest", "latest" and last=10')
            if place in _MOMENTS and place > max(stable.values()):
                raise ValueError(f"{what}: a number is an offset, and {place} looks like a moment; give that as a datetime")
            return {partition: min(max(place, first[partition]), stable[partition]) for partition in leaders}
        found = await list_offsets(self.connection, self.name, leaders, timestamp_of(place, what))
        return {partition: stable[partition] if offset < 0 else min(offset, stable[partition]) for partition, offset in found.items()}

    # A new leader may refuse both for a moment, so `Connection._insist` asks.

    async def _leaders(self, only: Optional[int] = None) -> dict[int, int]:
        """The node that leads each partition."""
        partitions = (await self.connection._describe(self.name))["partitions"]
        if only is not None and not 0 <= only < len(partitions):
            text = f"topic {self.name} has no partition {only}; it has {len(partitions)}, counted from 0"
            raise UnknownTopicError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, text)
        wanted = [one for one in partitions if only is None or one["partitionIndex"] == only]
        for one in wanted:
            if one["leaderId"] < 0:
                down = ", ".join(map(str, one.get("offlineReplicas", [])))
                text = f"topic {self.name}: partition {one['partitionIndex']} has no leader" + (f"; its copies are on nodes that are down: {down}" if down else "")
                raise Error(ErrorCode.LEADER_NOT_AVAILABLE, text, retriable=True)
        return {one["partitionIndex"]: one["leaderId"] for one in wanted}

    async def _bounds(self, only: Optional[int] = None) -> tuple[dict[int, int], dict[int, int], dict[int, int]]:
        """By partition: the leader, the first offset, and the end of what is committed."""
        leaders = await self._leaders(only)
        first = await list_offsets(self.connection, self.name, leaders, EARLIEST)
        return leaders, first, await list_offsets(self.connection, self.name, leaders, LATEST)

    def __reduce__(self) -> tuple[Any, ...]:
        return Topic, (_Gone(), self.name, *self._specs)  # for its records, which another process may decode

    def _page(self) -> Page:
        return finish(topic_page(self.connection, self.name))

    def __repr__(self) -> str:
        return f"<ottla.Topic {self.name}, key={self._key.name}, value={self._value.name}>"
