"""The result of `Consumer.poll_arrow`: records as Arrow tables, without a Python object per record."""

from __future__ import annotations

from typing import Any

from ottla import _native
from ottla._client.topic_client import BaseTopic, topic_client_of
from ottla._common.hints import AttributeHints


class Records(AttributeHints):
    """One topic's records in a `RecordBatch`. Any tool that accepts Arrow can read them, any number of times.

    As in a `Range`, the columns are partition, offset, timestamp, key, value and headers. Keys and values are bytes,
    regardless of the consumer's serdes. Within each partition, the records are in order.

    Two substitutions prevent a single record from making the table unreadable. In a header name, bytes that are not
    UTF-8 become U+FFFD. A timestamp more than 140,000 years from 1970 becomes -1 ms, which means no timestamp.

    topic   the name of its topic

    >>> import duckdb
    >>> kafka.topic("orders").send_many([b"tea", b"milk"])
    2
    >>> with kafka.consumer() as consumer:
    ...     consumer.assign([("orders", 0)])
    ...     orders = consumer.poll_arrow(timeout=30).topics["orders"]
    >>> duckdb.sql('select "offset", value from orders').fetchall()
    [(0, b'tea'), (1, b'milk')]
    """

    def __init__(self, batches: _native.Batches, topic: str, count: int) -> None:
        self.topic = topic
        self._batches = batches
        self._count = count

    def decoded(self, topic: Any) -> Records:
        """Decodes the keys or values that `topic`, a `Topic`, declares as typed. Returns the records with extra
        columns.

        decoded_key     present only if the topic's key is typed. Its type comes from the class or schema, as in a
                        `Range`. With "registry", the schema is the subject's latest version at the time this `Topic`
                        object first decodes a batch
        decoded_value   the same for the value
        problem         why the key or value could not be decoded, as text; the decoded column is then null. Null for a
                        valid record

        A map with a duplicate key, and a timestamp that does not fit in 64 bits as microseconds, are also reported as
        problems, because DuckDB would otherwise fail on the whole table.

        A null key or value stays null, and is not a problem. This call blocks on the registry, even in an event loop.
        If the registry does not respond, the call raises an error instead of marking records as bad.

        >>> import duckdb
        >>> numbers = kafka.topic("numbers", value=ottla.Schema('"long"'))
        >>> numbers.send_many([7]) + kafka.topic("numbers").send_many([b"garbage"])
        2
        >>> with kafka.consumer() as consumer:
        ...     consumer.assign([("numbers", 0)])
        ...     rows = consumer.poll_arrow(timeout=30).topics["numbers"].decoded(numbers)
        >>> duckdb.sql("select decoded_value, problem is not null from rows").fetchall()
        [(7, False), (None, True)]
        """
        serdes = topic_client_of(topic).serdes if isinstance(topic, BaseTopic) else None
        if serdes is None or not serdes.typed:
            raise TypeError(f'topic: expects a typed topic, such as kafka.topic(name, value="registry"), not {topic!r}')
        if serdes.name != self.topic:
            raise ValueError(f"topic: these records are from topic {self.topic}, not from {serdes.name}")
        keys, values = (typed.batch_decoder() if typed else None for typed in (serdes.typed_key, serdes.typed_value))
        wait_ms = serdes.typed[0].client.registry.wait_ms
        return Records(self._batches.decode(self.topic, keys, values, wait_ms), self.topic, self._count)

    def __len__(self) -> int:
        return self._count

    def __arrow_c_stream__(self, requested_schema: Any = None) -> Any:
        return self._batches.export(self.topic)

    def __arrow_c_schema__(self) -> Any:
        return _native.schema_of_stream(self.__arrow_c_stream__())

    def __reduce__(self) -> tuple[Any, ...]:
        raise TypeError(
            "polled records belong to their process and cannot be pickled; convert them to a data frame first"
        )

    def __repr__(self) -> str:
        return f"<ottla.Records of {self.topic}: {self._count}>"


class RecordBatch(AttributeHints):
    """The result of one `Consumer.poll_arrow` call. `len` gives the number of records, which may be zero.

    Provisional: this API may change in a minor release.

    topics        the `Records` of each topic that has any
    offsets       the next offset of each partition whose position has advanced. A position also advances past
                  transaction markers and aborted records, so a batch without records can still have offsets
    end_offsets   the last stable offset of each assigned partition, as of the latest fetch, or the high watermark with
                  read_uncommitted. A partition is missing until its first fetch returns

    >>> kafka.topic("orders").send_many([b"tea", b"milk", b"sugar"])
    3
    >>> with kafka.consumer() as consumer:
    ...     consumer.assign([("orders", 0)])
    ...     batch = consumer.poll_arrow(timeout=30, max_records=2)
    >>> len(batch), batch.offsets, batch.end_offsets
    (2, {('orders', 0): 2}, {('orders', 0): 3})
    """

    def __init__(self, batches: _native.Batches) -> None:
        self.offsets: dict[tuple[str, int], int] = {}
        self.end_offsets: dict[tuple[str, int], int] = {}
        counts: dict[str, int] = {}
        for topic, partition, count, start, next_offset, end in batches.partitions():
            if count:
                counts[topic] = counts.get(topic, 0) + count
            if next_offset > start:
                self.offsets[topic, partition] = next_offset
            if end >= 0:
                self.end_offsets[topic, partition] = end
        self.topics = {topic: Records(batches, topic, count) for topic, count in counts.items()}

    def __len__(self) -> int:
        return sum(map(len, self.topics.values()))

    def __repr__(self) -> str:
        return f"<ottla.RecordBatch of {len(self)} records>"
