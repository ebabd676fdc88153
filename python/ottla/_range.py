"""A range of records, which can be read as often as one likes."""

from __future__ import annotations

import datetime
import heapq
import re
import warnings
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, Generic, Optional, TypeVar, Union

from ottla import _native
from ottla.guesses import Guessed
from ottla.record import Record
from ottla.waiting import finish

if TYPE_CHECKING:
    from ottla.topic import Topic

K = TypeVar("K")
V = TypeVar("V")

Place = Union[int, str, datetime.datetime, datetime.timedelta, None]

EARLIEST, LATEST = -2, -1  # as ListOffsets counts
_UNITS = {"s": "seconds", "m": "minutes", "h": "hours", "d": "days", "w": "weeks"}


def timestamp_of(place: Place, what: str) -> int:
    """Turns a moment into milliseconds since 1970: a datetime, a timedelta or "-1h" from now, or "2026-01-31T12:00:00+00:00".

    No record is older than 1970, and ListOffsets gives negative numbers other meanings. So a place to read from is at least 0.
    """
    is_stored = what == "timestamp"
    number = "milliseconds" if is_stored else "an offset"
    if isinstance(place, str):
        ago = re.fullmatch(r"-(\d+)([smhdw])", place)
        if ago:
            place = datetime.timedelta(**{_UNITS[ago[2]]: int(ago[1])})
        else:
            try:
                place = datetime.datetime.fromisoformat(place)
            except ValueError:
                raise ValueError(f'{what}: expects {number}, a datetime, "-1h" (s, m, h, d, w) or "2026-01-31T12:00:00+00:00", not {place!r}') from None
    if isinstance(place, datetime.timedelta):
        place = datetime.datetime.now(datetime.timezone.utc) - abs(place)
    elif is_stored and isinstance(place, datetime.datetime) and (place.microsecond % 1000 or getattr(place, "nanosecond", 0)):
        warnings.warn("timestamp: a record keeps whole milliseconds, so a finer time is rounded down", stacklevel=4)
    if isinstance(place, datetime.datetime):
        ms = round(place.replace(microsecond=0).timestamp()) * 1000 + place.microsecond // 1000  # a float would lose some
        return ms if is_stored else max(ms, 0)
    raise TypeError(f"{what}: expects {number}, a datetime, a timedelta or a text, not {type(place).__name__}")


class Range(Generic[K, V], Guessed):
    """Records of a topic from a start to an end, which were fixed when the range was made. Each loop reads the same records.

    With `follow` there is no end, and the loop waits for new records.

    A range is a table, too, for every tool that reads Arrow: duckdb.sql("select key, count(*) from recent group by key") and
    polars.DataFrame(recent). Its columns are partition, offset, timestamp, key, value and headers. Keys and values that are str or json
    are text, and others bytes.
    """

    def __init__(self, topic: Topic[K, V], starts: dict[int, int], ends: dict[int, int], last: Optional[int], follow: bool) -> None:
        self._topic = topic
        self._starts = starts
        self._ends = ends
        self._last = last
        self._follow = follow

    def __iter__(self) -> Iterator[Record[K, V]]:
        if self._last is None:
            return self._read(self._starts, self._follow)
        return iter(finish(self._newest(self._last)))

    def __arrow_c_stream__(self, requested_schema: Any = None) -> Any:
        return self._export(self._table_starts())

    def __arrow_c_schema__(self) -> Any:
        return _native.schema_of_stream(self._export({}))

    def _export(self, starts: dict[int, int]) -> Any:
        topic = self._topic
        return self._open(starts, False).export(*(codec.name in ("str", "json") for codec in (topic._key, topic._value)))

    def _table_starts(self) -> dict[int, int]:
        if self._follow:
            raise ValueError(f"{self!r} has no end, so it is no table")
        if self._last is None:
            return self._starts
        chosen = list(self)
        starts = {partition: min((record.offset for record in chosen if record.partition == partition), default=self._ends[partition]) for partition in self._starts}
        if sum(1 for _ in self._read(starts)) != len(chosen):
            raise ValueError(f"timestamps go back in topic {self._topic.name}, so its last {self._last} records are no range; name a start instead")
        return starts

    def _open(self, starts: dict[int, int], follow: bool) -> Any:
        reader = _native.Reader(self._topic.connection._client, follow)
        for partition, start in starts.items():
            reader.add(self._topic.name, partition, start, -1 if follow else self._ends[partition])
        return reader

    def _read(self, starts: dict[int, int], follow: bool = False) -> Iterator[Record[K, V]]:
        topic = self._topic
        reader = self._open(starts, follow)
        while True:
            records = reader.take(Record, topic, -1)
            if records is None:
                return
            yield from records

    async def _newest(self, count: int) -> list[Record[K, V]]:
        """Begins near the end, and earlier if too many of the offsets there have no record (markers, compaction)."""
        window = count
        while True:
            starts = {partition: max(start, self._ends[partition] - window) for partition, start in self._starts.items()}
            found: list[Record[K, V]] = []
            reader = self._open(starts, False)
            while (records := await self._topic.connection._take(reader, self._topic)) is not None:
                found = heapq.nlargest(count, [*found, *records], key=lambda record: (record.timestamp_ms, record.partition, record.offset))
            if len(found) == count or starts == self._starts:
                return found[::-1]
            window *= 8

    def __repr__(self) -> str:
        said = ", ".join(f"{partition}: {start} to {'...' if self._follow else self._ends[partition]}" for partition, start in self._starts.items())
        return f"<ottla.Range of {self._topic.name}, offsets {said}>"


async def list_offsets(connection: Any, topic: str, leaders: dict[int, int], timestamp: int, timeout: float = 30) -> dict[int, int]:
    """The offsets of a moment, by partition; -1 where no record is so young. Asks each leader once."""
    found = {}
    for leader in sorted(set(leaders.values())):
        partitions = [{"partitionIndex": partition, "currentLeaderEpoch": -1, "timestamp": timestamp} for partition, led in leaders.items() if led == leader]
        body = {"replicaId": -1, "isolationLevel": 1, "topics": [{"name": topic, "partitions": partitions}]}
        answer = await connection._request("ListOffsets", body, to=f"broker {leader}", timeout=timeout)
        for one in answer["topics"][0]["partitions"]:
            connection._check(one["errorCode"], f"topic {topic}, partition {one['partitionIndex']}")
            found[one["partitionIndex"]] = one["offset"]
    return found
