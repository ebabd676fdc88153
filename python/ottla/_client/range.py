"""A range of offsets in a topic, which can be read any number of times."""

from __future__ import annotations

import datetime
import functools
import heapq
import itertools
import re
import warnings
from collections.abc import Awaitable, Callable, Iterator
from typing import Any, overload

from ottla import _native
from ottla._client.client import Client, Disconnected, no_response
from ottla._client.record import Record, TopicSerdes
from ottla._client.summaries import TIMEOUT_SECONDS
from ottla._common.clock import monotonic
from ottla._common.extras import library
from ottla._common.hints import AttributeHints
from ottla._common.sync import run_blocking
from ottla._display.render import CELL_MAX, Displayable, Grid, Page, count, printable
from ottla._serialization.serdes import SerdeSpec
from ottla.errors import DecodeError, error_with

Position = int | str | datetime.datetime | datetime.timedelta | None
"""An offset or a time. A timedelta counts back from now. `ottla.Topic.read` lists the accepted strings."""

_SHOWN_MAX = 10  # records in a display
_UNITS = {"s": "seconds", "m": "minutes", "h": "hours", "d": "days", "w": "weeks"}


def timestamp_of(time: Position, what: str) -> int:
    """Converts a time to milliseconds since 1970: a datetime, a timedelta or "-1h" before now, or ISO 8601 text.

    No record is older than 1970, and negative timestamps have special meanings in ListOffsets. So a timestamp to read
    from is at least 0.
    """
    is_for_record = what == "timestamp"
    number = "milliseconds" if is_for_record else "an offset"
    if isinstance(time, str):
        ago = re.fullmatch(r"-(\d+)([smhdw])", time)
        if ago:
            time = datetime.timedelta(**{_UNITS[ago[2]]: int(ago[1])})
        else:
            try:
                time = datetime.datetime.fromisoformat(time)
            except ValueError:
                ends = "" if is_for_record else '"earliest", "latest", '
                forms = f'{number}, {ends}a datetime, "-1h" (s, m, h, d, w) or "2026-01-31T12:00:00+00:00"'
                raise ValueError(f"{what}: expects {forms}, not {time!r}") from None
    if isinstance(time, datetime.timedelta):
        time = datetime.datetime.now(datetime.UTC) - abs(time)
    elif (
        is_for_record
        and isinstance(time, datetime.datetime)
        and (time.microsecond % 1000 or getattr(time, "nanosecond", 0))
    ):
        warnings.warn("timestamp: records have millisecond precision, so this time is rounded down", stacklevel=4)
    if isinstance(time, datetime.datetime):
        ms = round(time.replace(microsecond=0).timestamp()) * 1000 + time.microsecond // 1000  # a float is inexact
        return ms if is_for_record else max(ms, 0)
    forms = f"{number} as an int, a datetime, a timedelta or a string"
    raise TypeError(f"{what}: expects {forms}, not {type(time).__name__}")


def pandas_frame(table: Any) -> Any:
    library("pandas", "to_pandas")
    # By default, integers beside a null would become floats, and lose digits.
    return library("pyarrow", "to_pandas").table(table).to_pandas(integer_object_nulls=True)


def record_grid(records: list[Record[Any, Any]], cell_max: int) -> Grid:
    def shown(record: Record[Any, Any], part: str) -> str:
        try:
            return printable(repr(getattr(record, part)), cell_max)
        except DecodeError:
            return printable(repr(getattr(record, f"{part}_bytes")), cell_max)

    rows = [(record.partition, record.offset, shown(record, "key"), shown(record, "value")) for record in records]
    return Grid(("partition", "offset", "key", "value"), rows)


class RangeReader[K, V]:
    """Fetches the records of a `Range`, for both clients."""

    def __init__(
        self,
        client: Client,
        topic: TopicSerdes,
        starts: dict[int, int],
        ends: dict[int, int],
        last: int | None,
        follow: bool,
        bad_as_null: bool,
    ) -> None:
        self.client = client
        self._topic = topic
        self.starts = starts
        self.ends = ends
        self._last = last
        self._follow = follow
        self._bad_as_null = bad_as_null
        self._decoders: list[_native.Decoder | None] = []  # for tables; all of them have the same columns
        self._kept: list[Record[K, V]] | None = None

    def __iter__(self) -> Iterator[Record[K, V]]:
        return itertools.chain.from_iterable(self._loop()) if self._last is None else iter(self.all())

    def _loop(self) -> Iterator[list[Record[K, V]]]:
        """`list()` may ask for the length after it has the iterator, and must not fetch the records twice."""
        yield from self.read(self.starts, self._follow) if self._kept is None else [self._kept]

    def all(self) -> list[Record[K, V]]:
        self.check_has_end()
        if self._kept is None and self._last is not None:
            poll = functools.partial(self.client.poll_reader, blocks=True)
            self._kept = self._with_schemas(run_blocking(self._newest(self._last, poll)))
        elif self._kept is None:
            self._kept = list(itertools.chain.from_iterable(self.read(self.starts)))
        return self._kept

    def check_has_end(self) -> None:
        if self._follow:
            raise TypeError(f"{self!r} has no end, so it can only be iterated; read(count=3) waits for three records")

    def export(self, starts: dict[int, int]) -> Any:
        topic = self._topic
        are_text = (serde.is_text for serde in (topic.key, topic.value))
        if not self._decoders:
            self._decoders = [
                typed.table_decoder() if typed else None for typed in (topic.typed_key, topic.typed_value)
            ]
        reader = self._open_reader(starts, False)
        return reader.export(*are_text, *self._decoders, self._bad_as_null, self.client.max_block_ms)

    def _with_schemas(self, records: list[Record[K, V]]) -> list[Record[K, V]]:
        for loader in self._topic.schema_loaders(records):
            loader()
        return records

    def table_starts(self) -> dict[int, int]:
        if self._follow:
            raise ValueError(f"{self!r} has no end, so it cannot be used as a table")
        if self._last is None:
            return self.starts
        newest = list(self)
        starts = {
            partition: min(
                (record.offset for record in newest if record.partition == partition), default=self.ends[partition]
            )
            for partition in self.starts
        }
        if sum(map(len, self.read(starts))) != len(newest):
            raise ValueError(
                f"timestamps are out of order in topic {self._topic.name}, so its last {self._last} records are not "
                "contiguous; pass a start instead"
            )
        return starts

    def _open_reader(self, starts: dict[int, int], follow: bool) -> Any:
        reader = _native.Reader(self.client.native, follow)
        for partition, start in starts.items():
            reader.add(self._topic.name, partition, start, -1 if follow else self.ends[partition])
        return reader

    def read(self, starts: dict[int, int], follow: bool = False) -> Iterator[list[Record[K, V]]]:
        reader = self._open_reader(starts, follow)
        while records := run_blocking(self.client.poll_reader(reader, self._topic, blocks=True)):
            yield self._with_schemas(records)

    async def _newest(
        self, count: int, poll: Callable[..., Awaitable[list[Record[K, V]] | None]]
    ) -> list[Record[K, V]]:
        """Starts near the end, and goes further back if too many offsets there have no record (markers, compaction)."""
        window = count
        while True:
            starts = {partition: max(start, self.ends[partition] - window) for partition, start in self.starts.items()}
            found: list[Record[K, V]] = []
            reader = self._open_reader(starts, False)
            while (records := await poll(reader, self._topic)) is not None:
                found = heapq.nlargest(
                    count, [*found, *records], key=lambda record: (record.timestamp_ms, record.partition, record.offset)
                )
            if len(found) == count or starts == self.starts:
                return found[::-1]
            window *= 8

    def batch_fetcher(self) -> Callable[[], Awaitable[list[Record[K, V]] | None]]:
        """Starts a pass for an event loop. Each call returns the next records, or None at the end.

        A call that is cancelled loses no records.
        """
        reader: Any = None
        is_at_end = False
        fetched: list[Record[K, V]] | None = None

        async def fetch() -> list[Record[K, V]] | None:
            nonlocal reader, is_at_end
            if is_at_end:
                return None
            if reader is None and self._kept is not None:
                is_at_end = True
                return self._kept
            if self._last is None:
                reader = reader or self._open_reader(self.starts, self._follow)
                return await self.client.poll_reader(reader, self._topic)
            newest = await self._newest(self._last, self.client.poll_reader)
            is_at_end = True
            return newest

        async def fetch_with_schemas() -> list[Record[K, V]] | None:
            nonlocal fetched
            if fetched is None:
                fetched = await fetch()
            if fetched is not None:
                await self.client.load_schemas(self._topic, fetched)
            records, fetched = fetched, None
            return records

        return fetch_with_schemas

    async def keep_first(self, count: int, lowest: int, deadline: float) -> list[Record[K, V]]:
        """Narrows this range to its first `count` records from offset `lowest`, and waits for any that are missing.

        The deadline limits only that wait, so records that already exist are always included.
        """
        found: list[Record[K, V]] = []
        reader = self._open_reader(self.starts, False)
        while len(found) < count and (records := await self.client.poll_reader(reader, self._topic)) is not None:
            found += records
        if len(found) < count:
            reader = self._open_reader(self.ends, True)
        poll = functools.partial(reader.poll, Record, self._topic)
        while len(found) < count and (left := deadline - monotonic()) > 0:
            _ = self.client.native  # raises if it is closed
            arrived = await self.client.poll_once(reader, poll, left)
            found += (record for record in arrived if record.offset >= lowest)
        self._kept = found[:count]
        self.starts = {**self.starts, **{record.partition: record.offset for record in reversed(self._kept)}}
        self.ends = {**self.starts, **{record.partition: record.offset + 1 for record in self._kept}}
        await self.client.load_schemas(self._topic, self._kept)
        return self._kept

    async def _first(self, count: int) -> list[Record[K, V]]:
        """Fetches a preview. It caches nothing, waits for no new records, and gives up quickly without a response."""
        deadline = monotonic() + TIMEOUT_SECONDS

        async def poll(reader: Any, topic: TopicSerdes) -> list[Record[K, V]] | None:
            if reader.at_end():
                return None
            if (left := deadline - monotonic()) <= 0:
                raise error_with(*no_response(TIMEOUT_SECONDS))
            fetch: Callable[[int], list[Record[K, V]]] = functools.partial(reader.poll, Record, topic)
            return await Client.poll_once(self.client, reader, fetch, left)

        if self._kept is not None:
            return self._kept[:count]
        if self._last is not None:
            return (await self._newest(self._last, poll))[:count]
        found: list[Record[K, V]] = []
        reader = self._open_reader(self.starts, False)
        while len(found) < count and (records := await poll(reader, self._topic)) is not None:
            found += records
        return found[:count]

    def page(self) -> Page:
        found = run_blocking(self._first(_SHOWN_MAX + 1))
        rows = self._with_schemas(found[:_SHOWN_MAX])
        title = f"{'The first ' if len(found) > len(rows) else ''}{count(len(rows), 'record')} of {self._topic.name}"
        if self._follow:
            title += "; a loop waits for more"
        return Page(title, [record_grid(rows, CELL_MAX)] if rows else [])

    def __reduce__(self) -> tuple[Any, ...]:
        return _unpickled_reader, (
            self._topic.name,
            self._topic.specs,
            self.starts,
            self.ends,
            self._last,
            self._follow,
            self._bad_as_null,
        )

    def __repr__(self) -> str:
        offsets = ", ".join(
            f"{partition}: {start} to {'...' if self._follow else self.ends[partition]}"
            for partition, start in self.starts.items()
        )
        return f"<ottla.Range of {self._topic.name}, offsets {offsets}>"


def _unpickled_reader(name: str, specs: tuple[SerdeSpec, SerdeSpec], *arguments: Any) -> RangeReader[Any, Any]:
    client: Any = Disconnected()
    return RangeReader(client, TopicSerdes(name, *specs, client), *arguments)


class Range[K, V](AttributeHints, Displayable):
    """The records of a topic between fixed start and end offsets, created by `Topic.read`.

    Every iteration yields the same records. With `follow`, there is no end and the loop waits for new records.

    A range with an end is truthy if it contains a record, and supports `len` and indexing like a list. Both fetch and
    keep all its records, whereas iterating keeps none. A notebook and `print()` show the first ten records.

    A range is also a table for any tool that reads Arrow: polars.DataFrame(recent), or duckdb.sql("select key, count(*)
    from recent group by key"). Its columns are partition, offset, timestamp, key, value and headers. Keys and values
    with the str or json serde are text. In a typed topic, their type comes from the class or schema or, with
    "registry", from the subject's latest version. All others are bytes.

    >>> numbers = kafka.topic("numbers", value="int")
    >>> numbers.send_many([1, 2])
    2
    >>> recent = numbers.read()
    >>> numbers.send_many([3])
    1
    >>> [record.value for record in recent]
    [1, 2]
    >>> len(recent), recent[-1].value
    (2, 2)
    """

    def __init__(self, reader: RangeReader[K, V]) -> None:
        self._reader = reader

    def __iter__(self) -> Iterator[Record[K, V]]:
        return iter(self._reader)

    def __len__(self) -> int:
        return len(self._reader.all())

    def __bool__(self) -> bool:
        self._reader.check_has_end()
        return next(iter(self), None) is not None

    @overload
    def __getitem__(self, index: int) -> Record[K, V]: ...
    @overload
    def __getitem__(self, index: slice) -> list[Record[K, V]]: ...
    def __getitem__(self, index: int | slice) -> Record[K, V] | list[Record[K, V]]:
        try:
            return self._reader.all()[index]
        except IndexError:
            raise IndexError(f"{self!r} has no record at index {index}; it has {len(self)}") from None

    def __eq__(self, other: object) -> bool:
        """Compares like a list. Otherwise `read() != []` would always be true."""
        return self._reader.all() == other if isinstance(other, list) else NotImplemented

    __hash__ = object.__hash__

    def to_arrow(self) -> Any:
        """Fetches the records as a `pyarrow.Table`."""
        return library("pyarrow", "to_arrow").table(self)

    def to_pandas(self) -> Any:
        """Fetches the records as a `pandas.DataFrame`. This also requires pyarrow."""
        return pandas_frame(self)

    def to_polars(self) -> Any:
        """Fetches the records as a `polars.DataFrame`.

        >>> orders = kafka.topic("orders", value="str")
        >>> orders.send_many(["tea", "milk"])
        2
        >>> orders.read().to_polars().select("offset", "value").rows()
        [(0, 'tea'), (1, 'milk')]
        """
        return library("polars", "to_polars").DataFrame(self)

    def __arrow_c_stream__(self, requested_schema: Any = None) -> Any:
        return self._reader.export(self._reader.table_starts())

    def __arrow_c_schema__(self) -> Any:
        return _native.schema_of_stream(self._reader.export({}))

    def _page(self) -> Page:
        return self._reader.page()

    def __reduce__(self) -> tuple[Any, ...]:
        return Range, (self._reader,)

    def __repr__(self) -> str:
        return repr(self._reader)
