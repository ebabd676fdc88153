"""A topic in a cluster, for sending and reading records."""

from __future__ import annotations

import datetime
import functools
import math
import operator
import re
import uuid
from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from ottla import _native
from ottla._client.base_connection import BaseConnection, Disconnected, OffsetBounds
from ottla._client.consumer import Consumption, close_idle_members
from ottla._client.producer import Delivery, Producer, outcome_text, with_reason
from ottla._client.queue import Queue, QueueOptions
from ottla._client.range import Position, Range, record_grid, timestamp_of
from ottla._client.record import TopicSerdes
from ottla._client.summaries import topic_page
from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla._common.hints import keyword_hints
from ottla._common.sync import blocking, run_blocking
from ottla._common.validation import (
    TopicOrName,
    check_int,
    check_key,
    check_name,
    check_values,
    header_list,
    milliseconds,
)
from ottla._display.render import Displayable, Page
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


class PartitionState(NamedTuple):
    """The leader, replicas, ISR and offsets of a partition.

    partition      the partition's number
    leader         the id of its leader; None if it has none
    replicas       the ids of the nodes that hold a replica
    isr            the ids of the in-sync replicas
    start_offset   the log start offset; None without a leader
    end_offset     the last stable offset; None without a leader

    >>> kafka.topic("orders").send_many([b"tea", b"milk"])
    2
    >>> kafka.topic("orders").partitions()
    [PartitionState(partition=0, leader=1, replicas=[1], isr=[1], start_offset=0, end_offset=2)]
    """

    partition: int
    leader: int | None
    replicas: list[int]
    isr: list[int]
    start_offset: int | None
    end_offset: int | None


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


def _record_options(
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
    for typed in topic._typed:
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
        return _record_options(topic, None, None, time)[2]  # type: ignore[no-any-return]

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
    altered = "UHUGEINT|TIME WITH TIME ZONE" + r"|TUPLE|TIMESTAMP_NS" * is_typed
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


class Topic[K, V](TopicSerdes, Displayable):
    """A topic with the serdes for its keys and values, created by `Connection.topic`.

    name         its name
    connection   the `Connection` that it uses

    >>> orders = kafka.topic("orders", value="json")
    >>> _ = orders.send({"id": 1}, key="eu")
    >>> [(record.key, record.value) for record in orders.read()]
    [('eu', {'id': 1})]
    """

    def __init__(self, connection: Any, name: str, key: SerdeSpec, value: SerdeSpec) -> None:
        super().__init__(name, key, value, connection)
        self.connection = connection
        self._connection: BaseConnection = connection
        # The extension reads these two. The AttributeHints of the connection would take a tenth of the time of send().
        self._connection_state = vars(connection)
        self._encoding = (name, self._value.encode, self._key.encode, self._value.name == "bytes")

    @_native.send_method
    def send(
        self,
        value: V | None,
        *,
        key: K | None = None,
        headers: Headers | None = None,
        partition: int | None = None,
        timestamp: Position = None,
    ) -> Delivery:
        """Sends a record in the background, and returns its delivery.

        By default, keys are partitioned the same way as in Kafka's Java producer. A `value` of None sends a null, which
        is a tombstone in a compacted topic. If the buffer is full, this blocks for up to max.block.ms.

        timestamp   milliseconds since 1970, or a datetime in 1970 or later; a naive datetime means local time.
                    Fractions of a millisecond are dropped, with a warning

        >>> kafka.topic("orders", value="str").send("tea", key="eu", headers={"source": b"shop"}).result()
        RecordMetadata(topic='orders', partition=0, offset=0)
        """
        producer = self._connection_state.get("_cached_producer") or self._connection._producer
        if headers is None and partition is None and timestamp is None:
            return producer.send(producer, self._encoding, value, key, None, None, None)
        return producer.send(
            producer, self._encoding, value, key, *_record_options(self, headers, partition, timestamp)
        )

    def _prepare(
        self, value: Any, key: Any, headers: Headers | None, partition: int | None, timestamp: Position
    ) -> Callable[[], Delivery]:
        """Encodes a record now, because the caller may change the value before the returned function sends it."""
        record = (
            None if value is None else self._value.encode(value),
            None if key is None else self._key.encode(key),
            *_record_options(self, headers, partition, timestamp),
        )
        return functools.partial(self._send_encoded, *record)

    def _unprepared(self, value: Any, key: Any) -> list[TypedSerde]:
        """The serdes that must ask the schema registry before they can encode this record."""
        parts = (self._typed_key, key), (self._typed_value, value)
        return [typed for typed, part in parts if typed is not None and part is not None and not typed.can_write()]

    def _dumped(self, value: Any, key: Any) -> tuple[Any, Any]:
        """Returns the value and key in a form that can be validated now and encoded later."""
        return (
            value if value is None or self._typed_value is None else self._typed_value.dumped(value),
            key if key is None or self._typed_key is None else self._typed_key.dumped(key),
        )

    def _prepare_later(
        self, value: Any, key: Any, headers: Headers | None, partition: int | None, timestamp: Position
    ) -> Callable[[], Delivery]:
        """Like `_prepare`, but copies the record now, and the returned function encodes it."""

        def snapshot(part: Any, serde: Serde, typed: TypedSerde | None) -> Callable[[], bytes | None]:
            if part is None or typed is None:
                encoded = None if part is None else serde.encode(part)
                return lambda: encoded
            return functools.partial(typed.encode, typed.snapshot(part))

        encode_value = snapshot(value, self._value, self._typed_value)
        encode_key = snapshot(key, self._key, self._typed_key)
        options = _record_options(self, headers, partition, timestamp)
        return lambda: self._send_encoded(encode_value(), encode_key(), *options)

    def _send_encoded(self, *record: Any) -> Delivery:
        producer = self._connection._cached_producer or self._connection._producer
        return producer.send(producer, (self.name, _identity, _identity, True), *record)

    def _sending_with(self, connection: Any) -> Topic[K, V]:
        """The same topic, with the schemas that it has registered."""
        other: Topic[K, V] = object.__new__(type(self))
        vars(other).update(
            vars(self), connection=connection, _connection=connection, _connection_state=vars(connection)
        )
        return other

    @keyword_hints
    @blocking
    async def send_many(
        self,
        values: Iterable[V | None],
        *,
        key: str | Callable[[Any], K | None] | None = None,
        timestamp: str | None = None,
    ) -> int:
        """Sends all values, waits until they are stored, and returns their count.

        For a data frame or any other Arrow table, each row becomes one value: an object with the row's columns. In
        JSON, timestamps become ISO 8601 strings and NaN is an error. A typed topic encodes each row with its schema.

        key         a function that returns the key of a value, or the name of the field that holds it. If the topic's
                    keys are str, an integer or a UUID in that field is converted to a string
        timestamp   the name of the field or column that holds the record's time. If omitted or null, the current time
                    is used. It is rounded down to milliseconds, and is taken as UTC if it has no time zone

        Raises a DeliveryError if a record fails. Its `stored` attribute is the number of records before that one, and
        its `may_be_stored` is False only if none of the rest can be stored.

        >>> orders = kafka.topic("orders", value="json")
        >>> orders.send_many([{"id": 1, "country": "de"}, {"id": 2, "country": "fr"}], key="country")
        2
        """
        check_values(values)
        check_key(key)
        if timestamp is not None and not isinstance(timestamp, str):
            raise TypeError(f"timestamp: expects the name of a field, not {timestamp!r}; send() takes a record's time")
        producer = self._connection._producer
        table = await self._table_sending(producer, values, key, timestamp)
        sending = table or await self._value_sending(
            producer, rows_of(values, self._typed_value is not None), key_function(key, self._key), timestamp
        )
        try:
            await self._send_all(producer, sending, True)
        except Error as error:
            if table is None or self._typed_value is None or error.code != ErrorCode.INVALID_ARGUMENT:
                raise
            raise ValueError(error.message) from None  # as for a row that passes through Python
        return self._count_of("send_many", sending.outcome())

    async def _value_sending(
        self, producer: Producer, values: Iterable[Any], key_of: Callable[[Any], Any] | None, timestamp: str | None
    ) -> _native.Sending:
        sending = _native.ValueSending(producer._native, self._encoding)
        timestamp_of_value = None if timestamp is None else _timestamp_function(timestamp, self)
        # An encoder must not wait for the registry in an event loop. So the values go one by one until none has to.
        encoders = [typed for typed in self._typed if key_of is not None or typed is not self._typed_key]
        if not all(typed.can_write() for typed in encoders):
            values = iter(values)
            for value in values:
                key = None if key_of is None else key_of(value)
                time = None if timestamp_of_value is None else timestamp_of_value(value)
                if unprepared := self._unprepared(value, key):
                    value, key = self._dumped(value, key)
                    self._prepare_later(value, key, None, None, None)  # a wrong value registers nothing
                    for typed in unprepared:
                        await self._connection._call(typed.prepare_writes)
                sending.feed([value], _constant(key), _constant(time))
                await self._send_all(producer, sending, False)
                if sending.has_failed() or all(typed.can_write() for typed in encoders):
                    break
        sending.feed(values, key_of, timestamp_of_value)
        return sending

    @blocking
    async def send_arrow(self, table: Any) -> int:
        """Sends one record per row of a data frame or any other Arrow table, waits until they are stored, and returns
        their count. Each column is one part of the record, and only `value` is required.

        value       bytes or text, sent unchanged; a null is a tombstone. If the topic's value is typed, text is taken
                    as plain JSON and encoded with the schema
        key         the same for the key
        timestamp   timestamps, or milliseconds since 1970; a null means now. Timestamps are rounded down to
                    milliseconds, and are taken as UTC if they have no time zone
        headers     lists of structs of a name and a value, or maps
        partition   integers; for a null, the key determines the partition, as in `send`

        An `offset` column is ignored, so you can send records that you have read. Any other column is an error. A row
        that cannot become a record is also an error, raised after the earlier rows were sent. Raises a DeliveryError
        like `send_many`.

        >>> import duckdb
        >>> orders = kafka.topic("orders", value="str")
        >>> orders.send_arrow(duckdb.sql("from (values ('eu', 'tea'), ('us', null)) rows(key, value)"))
        2
        >>> [(record.key, record.value) for record in orders.read()]
        [('eu', 'tea'), ('us', None)]
        """
        return await self._send_arrow(table, True)

    async def _send_arrow(self, table: Any, waits: bool) -> int:
        """Without `waits` the rows are part of a transaction, whose next call reports any failed record."""
        producer, stream = self._connection._producer, arrow_stream(table)
        texts = names_of(columns_of(stream), TEXT_FORMATS) if self._typed else []
        encoding = [typed for typed in self._typed if typed._what in texts]
        for typed in encoding:
            if not typed.can_write():
                await self._connection._call(typed.prepare_writes)
        encoders, plain = {typed._what: typed.table_encoder() for typed in encoding}, (None, None)
        sending = producer._native.record_table(
            self.name, stream, *encoders.get("key", plain), *encoders.get("value", plain)
        )
        await self._send_all(producer, sending, waits)
        return self._count_of("send_arrow", sending.outcome()) if waits else sending.outcome()[0]

    async def _table_sending(
        self, producer: Producer, values: Any, key: str | Callable[[Any], Any] | None, timestamp: str | None
    ) -> _native.Sending | None:
        """Returns None unless the library can turn these values into records."""
        typed = self._typed_value
        if not _is_table(values) or callable(key) or (key is not None and self._key.name != "str"):
            return None
        if _is_relation(values) and _changes_in_arrow(values, typed is not None):
            return None
        if self._value.name == "json" and self._key.name == "str":
            stream = arrow_stream(values)
            return producer._native.json_table(self.name, stream, key or "", timestamp or "", None, None)
        if typed is None:
            return None
        # A relation may read a source that can be read only once.
        stream = arrow_stream(type(values).limit(values, 0) if _is_relation(values) else values)
        columns = columns_of(stream)
        keys, times = names_of(columns, f"{TEXT_FORMATS}|{INTEGER_FORMATS}"), names_of(columns, "ts.:.*")
        if key not in (None, *keys) or timestamp not in (None, *times) or typed.takes(columns) is False:
            return None
        if not typed.can_write():
            await self._connection._call(typed.prepare_writes)
        if not typed.takes(columns):
            return None
        stream = arrow_stream(values) if _is_relation(values) else stream
        return producer._native.json_table(self.name, stream, key or "", timestamp or "", *typed.table_encoder())

    async def _send_all(self, producer: Producer, sending: _native.Sending, waits: bool) -> None:
        try:
            await self._connection._send_all(producer, sending, waits)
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

    @blocking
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
        bad_rows: Literal["raise", "null"] = "raise",
    ) -> Range[K, V]:
        """Returns the committed records that are currently in the topic, including those sent on this connection.

        start, end   an offset, "earliest", "latest", a datetime, "-1h" for an hour ago, or
                     "2026-01-31T12:00:00+00:00"; the end is exclusive
        last         return only this many of the newest records
        count        wait until there are this many records from `start`, and return exactly those. Also waits for the
                     topic to be created
        timeout      how many seconds to wait for `count`; 10 by default. The TimedOutError shows the records that did
                     arrive
        partition    read only this partition
        follow       keep waiting for new records
        bad_rows     with "null", a typed key or value that cannot be decoded becomes null in a table instead of raising
                     an error

        >>> numbers = kafka.topic("numbers", value="int")
        >>> numbers.send_many(range(10))
        10
        >>> [record.value for record in numbers.read(start=2, end=5)]
        [2, 3, 4]
        >>> [record.value for record in numbers.read(last=2)]
        [8, 9]
        >>> numbers.read(start=8, count=3, timeout=0.1)
        Traceback (most recent call last):
        ottla.errors.TimedOutError: TIMED_OUT: topic numbers: only 2 of 3 records arrived within 0.1 s:
        partition  offset  key   value
                0       8  None  8
                0       9  None  9
        """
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
        if bad_rows not in ("raise", "null") or (bad_rows == "null" and not self._typed):
            raise ValueError(f'bad_rows: expects "raise", or "null" for a typed topic, not {bad_rows!r}')
        await self._connection._flush_topic(self.name)
        if count is not None:
            seconds = _COUNT_SECONDS if timeout is None else timeout
            return await self._read_first(count, seconds, start, partition, bad_rows == "null")
        bounds = await self._connection._offset_bounds(self.name, partition)
        starts = await self._offsets("earliest" if start is None else start, bounds, "start", partition)
        ends = await self._offsets("latest" if end is None else end, bounds, "end", partition)
        return Range(self._connection, self, starts, ends, last, follow, bad_rows == "null")

    async def _read_first(
        self, count: int, timeout: float, start: Position, partition: int | None, bad_as_null: bool
    ) -> Range[K, V]:
        deadline = monotonic() + (timeout if timeout == math.inf else milliseconds(timeout) / 1000)
        while True:
            try:
                bounds = await self._connection._offset_bounds(self.name, partition)
                break
            except UnknownTopicError as error:
                if monotonic() >= deadline:
                    text = f"no record arrived within {timeout} s: {error.message}"
                    raise TimedOutError(ErrorCode.TIMED_OUT, text, retriable=True) from None
            start = None if start == "latest" else start  # all records of the topic will be new
            await self._connection._sleep(_CREATION_CHECK_SECONDS)
        starts = await self._offsets("earliest" if start is None else start, bounds, "start", partition)
        first: Range[K, V] = Range(self._connection, self, starts, bounds.ends, None, False, bad_as_null)
        found = await first._keep_first(count, start if isinstance(start, int) else 0, deadline)
        if len(found) == count:
            return first
        text = f"no record arrived within {timeout} s"
        if found:
            table = record_grid(found, 200).text()
            text = f"only {len(found)} of {count} records arrived within {timeout} s:\n{table}"
        raise TimedOutError(ErrorCode.TIMED_OUT, f"topic {self.name}: {text}", retriable=True)

    @keyword_hints
    @blocking
    async def consume(self, group: str, *, follow: bool = True, auto_ack: bool = True) -> Consumption[K, V]:
        """Joins a consumer group, and returns the records of this member. A new group starts at the earliest offset.

        follow     if False, the loop ends once the group has read the records that exist now. It waits for records held
                   by other members, which after a crash takes until the session timeout. It also closes members that
                   earlier loops on this thread left open
        auto_ack   if False, only `ack(record)` acknowledges a record, from any thread; advancing the loop does not

        >>> orders = kafka.topic("orders", value="str")
        >>> orders.send_many(["tea", "milk"])
        2
        >>> with orders.consume(group="billing", follow=False) as records:
        ...     [record.value for record in records]
        ['tea', 'milk']
        """
        check_name("group", group)
        if not follow:
            close_idle_members(self._connection, self.name, group)
        await self._connection._admin("find_or_create_topic", topic=self.name)
        if not follow:
            await self._connection._flush_topic(self.name)  # so the loop includes what this connection has sent
        return Consumption(self._connection, self, group, follow, auto_ack)

    @keyword_hints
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
        """Returns the jobs for one worker in a share group. A new group starts at the earliest offset.

        follow         if False, the loop ends once the group has finished the jobs that existed when the loop began
        auto_ack       if False, only the methods of `Job` finish a job, from any thread
        prefetch       the maximum number of jobs that this worker holds. Higher values are faster but less fair. Jobs
                       that the loop has not received by the time it closes do not use up an attempt
        attempts       how many times the group delivers a job before it gives up; 5 for a new group
        backoff        the delay in seconds before the second attempt. It doubles with each further attempt; 1 for a new
                       group
        dead_letters   the topic for jobs that are rejected or out of attempts, such as "dlq.jobs"; "" for none

        The last three are group settings, so they apply to all its workers. None leaves a setting unchanged.

        >>> jobs = kafka.topic("jobs", value="str")
        >>> jobs.send_many(["cat.png", "dog.png"])
        2
        >>> with jobs.queue("workers", follow=False) as queue:
        ...     [job.value for job in queue]
        ['cat.png', 'dog.png']
        """
        options = QueueOptions(group, follow, auto_ack, prefetch, attempts, backoff, dead_letters)
        options.check(self.name)
        run_blocking(options.apply(self._connection, self.name))
        return Queue(self._connection, self, options)

    @blocking
    async def partitions(self) -> list[PartitionState]:
        """Returns the leader, replicas, ISR and offsets of each partition, in order.

        >>> orders = kafka.create_topic("orders", partitions=2)
        >>> [(one.partition, one.isr) for one in orders.partitions()]
        [(0, [1]), (1, [1])]
        """
        found = await self._connection._list_offsets(self.name, "earliest", "latest", required="online")
        return [
            PartitionState(
                partition["partition"],
                None if partition["leader"] < 0 else partition["leader"],
                partition["replicas"],
                partition["isr"],
                *partition["offsets"],
            )
            for partition in found["partitions"]
        ]

    async def _offsets(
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
        found = await self._connection._offsets_at(self.name, timestamp_of(position, what), partition=only)
        return {
            partition: end if found.get(partition, -1) < 0 else min(found[partition], end)
            for partition, end in ends.items()
        }

    def __reduce__(self) -> tuple[Any, ...]:
        return Topic, (Disconnected(), self.name, *self._specs)  # for its records, which another process may decode

    def _page(self) -> Page:
        return run_blocking(topic_page(self._connection, self.name))

    def __repr__(self) -> str:
        return f"<ottla.Topic {self.name}, key={self._key.name}, value={self._value.name}>"
