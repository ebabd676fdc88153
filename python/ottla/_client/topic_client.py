"""Sends and reads the records of one topic, for the `Topic` of both clients."""

from __future__ import annotations

import datetime
import functools
import math
import operator
import re
import uuid
from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any

from ottla import _native
from ottla._client.client import CACHED_PRODUCER, Client, OffsetBounds
from ottla._client.producer import Delivery, Producer, outcome_text, with_reason
from ottla._client.range import Position, Range, RangeReader, record_grid, timestamp_of
from ottla._client.record import TopicSerdes
from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla._common.validation import (
    NamedTopic,
    TopicOrName,
    check_int,
    check_key,
    check_values,
    header_list,
    milliseconds,
)
from ottla._serialization import frames
from ottla._serialization.columns import INTEGER_FORMATS, TEXT_FORMATS, columns_of, names_of
from ottla._serialization.serdes import Serde, SerdeSpec
from ottla.errors import DeliveryError, Error, TimedOutError, UnknownTopicError

if TYPE_CHECKING:
    from ottla._serialization.typed import TypedSerde


_LIKELY_TIMESTAMPS = range(1_500_000_000_000, 4_000_000_000_000)  # milliseconds of the years 2017 to 2096
_COUNT_SECONDS = 10  # how long read(count=...) waits by default
_CREATION_CHECK_SECONDS = 0.05

Headers = Mapping[str, bytes | str | None] | Iterable[tuple[str, bytes | str | None]]
"""The headers of a record: a mapping, or pairs if a name occurs more than once. A str becomes UTF-8."""


def _check_microseconds(frame: Any) -> None:
    """Checks the times of a polars frame, because its rows use Python's times, which have microsecond resolution."""
    for name, kind in frame.schema.items():
        if re.search(r"'ns'|(^|[( ])Time\b", str(kind)) and (
            kind.is_nested() or (frame[name].to_physical() % 1000 != 0).any()
        ):
            raise frames.nanoseconds_error(name)


def _duckdb_rows(relation: Any) -> Iterable[Any]:
    names = relation.columns
    if len(set(names)) < len(names):
        raise ValueError(f"the relation has several columns with the same name: {names!r:.200}")
    for name, kind in zip(names, relation.types):
        if re.search(r"\b(TIME|TIMESTAMP|TIMESTAMPTZ)_NS\b", str(kind)):
            raise frames.nanoseconds_error(name)
    return (dict(zip(names, row)) for row in relation.fetchall())


def record_options(
    topic: TopicSerdes, headers: Headers | None, partition: int | None, timestamp: Any
) -> tuple[Any, ...]:
    """Validates the options of a record, and converts them for the extension."""
    check_int("partition", partition, 0)
    if partition is not None and partition >= 2**31:
        raise ValueError(f"partition: {partition} is not a valid partition number")
    ms = timestamp if timestamp is None or type(timestamp) is int else timestamp_of(timestamp, "timestamp")
    if ms is not None and not 0 <= ms < 2**63:
        raise ValueError(
            f"timestamp: expects a time in 1970 or later that fits in 64 bits as milliseconds, not {timestamp!r}"
        )
    pairs = None if headers is None else header_list(headers)
    for typed in topic.typed:
        if pairs and typed.header_in(pairs) is not None:
            raise ValueError(
                f"headers: {typed.header} would name a schema other than the one the topic writes; remove it"
            )
    return pairs, partition, ms


def _id_as_text(key: Any) -> Any:
    """Turns an integer or a UUID into text. Other values are left for the serde to validate."""
    if hasattr(key, "__index__") and not isinstance(key, bool):
        return str(operator.index(key))
    return str(key) if isinstance(key, uuid.UUID) else key


def _field(value: Any, name: str) -> Any:
    """An item, or an attribute if the value has no items."""
    return value[name] if hasattr(value, "__getitem__") else getattr(value, name)


def _timestamp_function(name: str, topic: TopicSerdes) -> Callable[[Any], int | None]:
    """Reads a field as the library reads a table's column: in whole milliseconds, and in UTC without a time zone."""

    def timestamp_of_value(value: Any) -> int | None:
        time = _field(value, name)
        if isinstance(time, datetime.datetime):
            time = time.replace(microsecond=time.microsecond // 1000 * 1000, tzinfo=time.tzinfo or datetime.UTC)
        return record_options(topic, None, None, time)[2]  # type: ignore[no-any-return]

    return timestamp_of_value


def key_function(key: str | Callable[[Any], Any] | None, serde: Serde) -> Callable[[Any], Any] | None:
    if not isinstance(key, str):
        return key
    takes_text = serde.name == "str"

    def key_of(value: Any) -> Any:
        field = _field(value, key)
        return _id_as_text(field) if takes_text and type(field) is not str else field

    return key_of


def _is_table(values: Any) -> bool:
    if frames.is_a(values, "DataFrame", "Series"):
        return frames.is_exact_in_arrow(values)
    return hasattr(values, "__arrow_c_stream__") and not isinstance(values, Range)


def _is_relation(values: Any) -> bool:
    return hasattr(type(values), "fetchall")  # of DuckDB, whose instance also has an attribute for each column


def _changes_in_arrow(relation: Any, is_typed: bool) -> bool:
    """Whether DuckDB's Arrow export changes values, or gives a typed topic different values than the rows would."""
    altered = "UHUGEINT|TIME WITH TIME ZONE" + ("|TUPLE|TIMESTAMP_NS" if is_typed else "")
    has_duplicates = len(set(relation.columns)) < len(relation.columns)
    return has_duplicates or any(re.search(rf"\b({altered})\b", str(kind)) for kind in relation.types)


def rows_of(values: Any, is_typed: bool) -> Iterable[Any]:
    if frames.is_a(values, "DataFrame"):
        return frames.rows_of_frame(values, maps_as_dicts=is_typed)
    if not _is_table(values):
        return values  # type: ignore[no-any-return]
    if _is_relation(values):
        return _duckdb_rows(values)
    if hasattr(values, "iter_rows"):
        _check_microseconds(values)
        return values.iter_rows(named=True)  # type: ignore[no-any-return]
    if hasattr(values, "to_batches"):
        return frames.rows_of_pyarrow(values, maps_as_dicts=is_typed)
    raise TypeError(f"cannot iterate over the rows of a {type(values).__name__}; wrap it in polars.DataFrame(...)")


def arrow_stream(table: Any) -> Any:
    table = frames.for_arrow(table)
    if not hasattr(table, "__arrow_c_stream__"):
        raise TypeError(f"table: expects a data frame or another Arrow table, not {type(table).__name__}")
    return table.__arrow_c_stream__()


def _constant(result: Any) -> Callable[[Any], Any]:
    return lambda _: result


def _identity(encoded: Any) -> Any:
    return encoded


class TopicClient:
    """A topic's serdes with the client that reaches it. With a `producer`, it sends in that one's transaction."""

    def __init__(self, client: Client, serdes: TopicSerdes, producer: Producer | None = None) -> None:
        self.client = client
        self.serdes = serdes
        self.name = serdes.name
        self.send_cache = client.send_cache if producer is None else {CACHED_PRODUCER: producer}
        self.encoding = (serdes.name, serdes.value.encode, serdes.key.encode, serdes.value.name == "bytes")

    @property
    def producer(self) -> Producer:
        return self.send_cache.get(CACHED_PRODUCER) or self.client.producer

    def prepare(
        self, value: Any, key: Any, headers: Headers | None, partition: int | None, timestamp: Position
    ) -> Callable[[], Delivery]:
        """Encodes a record now, because the caller may change the value before the returned function sends it."""
        record = (
            None if value is None else self.serdes.value.encode(value),
            None if key is None else self.serdes.key.encode(key),
            *record_options(self.serdes, headers, partition, timestamp),
        )
        return functools.partial(self._send_encoded, *record)

    def unprepared(self, value: Any, key: Any) -> list[TypedSerde]:
        """The serdes that must ask the schema registry before they can encode this record."""
        parts = (self.serdes.typed_key, key), (self.serdes.typed_value, value)
        return [typed for typed, part in parts if typed is not None and part is not None and not typed.can_write()]

    def _dumped(self, value: Any, key: Any) -> tuple[Any, Any]:
        """Returns the value and key in a form that can be validated now and encoded later."""
        return (
            value if value is None or self.serdes.typed_value is None else self.serdes.typed_value.dumped(value),
            key if key is None or self.serdes.typed_key is None else self.serdes.typed_key.dumped(key),
        )

    def prepare_later(
        self, value: Any, key: Any, headers: Headers | None, partition: int | None, timestamp: Position
    ) -> Callable[[], Delivery]:
        """Like `prepare`, but copies the record now, and the returned function encodes it."""

        def snapshot(part: Any, serde: Serde, typed: TypedSerde | None) -> Callable[[], bytes | None]:
            if part is None or typed is None:
                encoded = None if part is None else serde.encode(part)
                return lambda: encoded
            return functools.partial(typed.encode, typed.snapshot(part))

        encode_value = snapshot(value, self.serdes.value, self.serdes.typed_value)
        encode_key = snapshot(key, self.serdes.key, self.serdes.typed_key)
        options = record_options(self.serdes, headers, partition, timestamp)
        return lambda: self._send_encoded(encode_value(), encode_key(), *options)

    def _send_encoded(self, *record: Any) -> Delivery:
        producer = self.send_cache.get(CACHED_PRODUCER) or self.producer
        return producer.send(producer, (self.name, _identity, _identity, True), *record)

    async def send_many(
        self, values: Iterable[Any], key: str | Callable[[Any], Any] | None, timestamp: str | None
    ) -> int:
        check_values(values)
        check_key(key)
        if timestamp is not None and not isinstance(timestamp, str):
            raise TypeError(f"timestamp: expects the name of a field, not {timestamp!r}; send() takes a record's time")
        producer = self.producer
        table = await self._table_sending(producer, values, key, timestamp)
        sending = table or await self._value_sending(
            producer,
            rows_of(values, self.serdes.typed_value is not None),
            key_function(key, self.serdes.key),
            timestamp,
        )
        try:
            await self._send_all(producer, sending, True)
        except Error as error:
            if table is None or self.serdes.typed_value is None or error.code != ErrorCode.INVALID_ARGUMENT:
                raise
            raise ValueError(error.message) from None  # as for a row that passes through Python
        return self._count_of("send_many", sending.outcome())

    async def _value_sending(
        self, producer: Producer, values: Iterable[Any], key_of: Callable[[Any], Any] | None, timestamp: str | None
    ) -> _native.Sending:
        sending = _native.ValueSending(producer.native, self.encoding)
        timestamp_of_value = None if timestamp is None else _timestamp_function(timestamp, self.serdes)
        # An encoder must not wait for the registry in an event loop. So the values go one by one until none has to.
        encoders = [typed for typed in self.serdes.typed if key_of is not None or typed is not self.serdes.typed_key]
        if not all(typed.can_write() for typed in encoders):
            values = iter(values)
            for value in values:
                key = None if key_of is None else key_of(value)
                time = None if timestamp_of_value is None else timestamp_of_value(value)
                if unprepared := self.unprepared(value, key):
                    value, key = self._dumped(value, key)
                    self.prepare_later(value, key, None, None, None)  # a wrong value registers nothing
                    for typed in unprepared:
                        await self.client.call(typed.prepare_writes)
                sending.feed([value], _constant(key), _constant(time))
                await self._send_all(producer, sending, False)
                if sending.has_failed() or all(typed.can_write() for typed in encoders):
                    break
        sending.feed(values, key_of, timestamp_of_value)
        return sending

    async def send_arrow(self, table: Any, *, waits: bool) -> int:
        """Without `waits` the rows are part of a transaction, whose next call reports any failed record."""
        producer, stream = self.producer, arrow_stream(table)
        texts = names_of(columns_of(stream), TEXT_FORMATS) if self.serdes.typed else []
        encoding = [typed for typed in self.serdes.typed if typed.what in texts]
        for typed in encoding:
            if not typed.can_write():
                await self.client.call(typed.prepare_writes)
        encoders, plain = {typed.what: typed.table_encoder() for typed in encoding}, (None, None)
        sending = producer.native.record_table(
            self.name, stream, *encoders.get("key", plain), *encoders.get("value", plain)
        )
        await self._send_all(producer, sending, waits)
        return self._count_of("send_arrow", sending.outcome()) if waits else sending.outcome()[0]

    async def _table_sending(
        self, producer: Producer, values: Any, key: str | Callable[[Any], Any] | None, timestamp: str | None
    ) -> _native.Sending | None:
        """Returns None unless the library can turn these values into records."""
        typed = self.serdes.typed_value
        if not _is_table(values) or callable(key) or (key is not None and self.serdes.key.name != "str"):
            return None
        if _is_relation(values) and _changes_in_arrow(values, typed is not None):
            return None
        if self.serdes.value.name == "json" and self.serdes.key.name == "str":
            stream = arrow_stream(values)
            return producer.native.json_table(self.name, stream, key or "", timestamp or "", None, None)
        if typed is None:
            return None
        # A relation may read a source that can be read only once.
        stream = arrow_stream(type(values).limit(values, 0) if _is_relation(values) else values)
        columns = columns_of(stream)
        keys, times = names_of(columns, f"{TEXT_FORMATS}|{INTEGER_FORMATS}"), names_of(columns, "ts.:.*")
        if key not in (None, *keys) or timestamp not in (None, *times) or typed.takes(columns) is False:
            return None
        if not typed.can_write():
            await self.client.call(typed.prepare_writes)
        if not typed.takes(columns):
            return None
        stream = arrow_stream(values) if _is_relation(values) else stream
        return producer.native.json_table(self.name, stream, key or "", timestamp or "", *typed.table_encoder())

    async def _send_all(self, producer: Producer, sending: _native.Sending, waits: bool) -> None:
        try:
            await self.client.send_all(producer, sending, waits)
        except Error as error:
            count, *_, not_stored_count = sending.outcome()
            error.may_be_stored = count > not_stored_count  # the records before the error are on their way
            raise

    def _count_of(self, method: str, outcome: tuple[int, int, int, bytes, bool, int]) -> int:
        count, failed, code, reason, may_be_stored, not_stored_count = outcome
        if not code:
            return count
        text = f"topic {self.name}: record {failed} of {method} {outcome_text(may_be_stored)}: {ErrorCode(code).name}"
        text = with_reason(text, reason)
        in_doubt = count - failed - not_stored_count
        if later := in_doubt - may_be_stored:
            text += f" ({later} of the later records may be stored)"
        raise DeliveryError(ErrorCode(code), text, stored=failed, may_be_stored=in_doubt > 0)

    async def read(
        self,
        *,
        start: Position = None,
        end: Position = None,
        last: int | None = None,
        count: int | None = None,
        timeout: float | None = None,
        partition: int | None = None,
        follow: bool = False,
        bad_rows: str = "raise",
    ) -> RangeReader[Any, Any]:
        check_int("last", last, 1)
        check_int("count", count, 1)
        if count is not None and (follow or end is not None or last is not None):
            raise ValueError(
                "count: expects a number of records to wait for, and cannot be combined with end, last or follow"
            )
        if count is None and timeout is not None:
            raise ValueError("timeout: expects a count of records to wait for, as in read(count=3, timeout=5)")
        check_int("partition", partition, 0)
        if last is not None and (follow or start is not None):
            raise ValueError(
                "last: expects a number of records, at least 1, and cannot be combined with start or follow"
            )
        if follow and end is not None:
            raise ValueError("follow: a range that has an end cannot follow")
        if bad_rows not in ("raise", "null") or (bad_rows == "null" and not self.serdes.typed):
            raise ValueError(f'bad_rows: expects "raise", or "null" for a typed topic, not {bad_rows!r}')
        await self.client.flush_topic(self.name)
        if count is not None:
            seconds = _COUNT_SECONDS if timeout is None else timeout
            return await self._read_first(count, seconds, start, partition, bad_rows == "null")
        bounds = await self.client.offset_bounds(self.name, partition)
        starts = await self.offsets("earliest" if start is None else start, bounds, "start", partition)
        ends = await self.offsets("latest" if end is None else end, bounds, "end", partition)
        return RangeReader(self.client, self.serdes, starts, ends, last, follow, bad_rows == "null")

    async def _read_first(
        self, count: int, timeout: float, start: Position, partition: int | None, bad_as_null: bool
    ) -> RangeReader[Any, Any]:
        deadline = monotonic() + (timeout if timeout == math.inf else milliseconds(timeout) / 1000)
        while True:
            try:
                bounds = await self.client.offset_bounds(self.name, partition)
                break
            except UnknownTopicError as error:
                if monotonic() >= deadline:
                    text = f"no record arrived within {timeout} s: {error.message}"
                    raise TimedOutError(ErrorCode.TIMED_OUT, text, retriable=True) from None
            start = None if start == "latest" else start  # all records of the topic will be new
            await self.client.sleep(_CREATION_CHECK_SECONDS)
        starts = await self.offsets("earliest" if start is None else start, bounds, "start", partition)
        first: RangeReader[Any, Any] = RangeReader(
            self.client, self.serdes, starts, bounds.ends, None, False, bad_as_null
        )
        found = await first.keep_first(count, start if isinstance(start, int) else 0, deadline)
        if len(found) == count:
            return first
        text = f"no record arrived within {timeout} s"
        if found:
            table = record_grid(found, 200).text()
            text = f"only {len(found)} of {count} records arrived within {timeout} s:\n{table}"
        raise TimedOutError(ErrorCode.TIMED_OUT, f"topic {self.name}: {text}", retriable=True)

    async def offsets(
        self, position: Position, bounds: OffsetBounds, what: str, only: int | None = None
    ) -> dict[int, int]:
        leaders, starts, ends = bounds
        if position in ("earliest", "latest"):
            return starts if position == "earliest" else ends
        if isinstance(position, int):
            if position < 0:
                raise ValueError(
                    f'{what}: expects an offset of 0 or more, not {position}; you can also use "earliest", "latest" '
                    "or last=10"
                )
            if position in _LIKELY_TIMESTAMPS and position > max(ends.values()):
                raise ValueError(
                    f"{what}: a number is an offset, and {position} looks like a timestamp; pass it as a datetime"
                )
            return {partition: min(max(position, starts[partition]), ends[partition]) for partition in leaders}
        found = await self.client.offsets_at(self.name, timestamp_of(position, what), partition=only)
        return {
            partition: end if found.get(partition, -1) < 0 else min(found[partition], end)
            for partition, end in ends.items()
        }


class BaseTopic(NamedTopic):
    """What the topics of the blocking client and of `ottla.aio` share."""

    def __init__(self, topic: TopicClient) -> None:
        self.name: str = topic.name
        self._topic = topic


def topic_client_of(topic: BaseTopic) -> TopicClient:
    return topic._topic  # noqa: SLF001


def specs_of(topic: TopicOrName) -> tuple[SerdeSpec, SerdeSpec]:
    """The key and value serdes of a topic as they were given, or the defaults for a name."""
    return topic_client_of(topic).serdes.specs if isinstance(topic, BaseTopic) else ("str", "bytes")
