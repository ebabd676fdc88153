"""What `Consumer.poll_arrow` returns: records as Arrow tables, without a Python object for each."""

from __future__ import annotations

from typing import Any

from ottla import _native
from ottla._client.record import TopicSerdes
from ottla._common.hints import AttributeHints


class Records(AttributeHints):
    """The records of one topic in a `RecordBatch`, as a table for every tool that reads Arrow, any number of times.

    Its columns are partition, offset, timestamp, key, value and headers, as those of a `Range`. Keys and values are
    bytes, whatever the consumer's serdes are. The records of each partition are in order.

    So that no record makes the table unreadable, a header's name has U+FFFD for bytes that are not UTF-8. A timestamp
    more than 140,000 years from 1970 is -1 ms, as that of a record without one.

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
        """Decodes the keys or values that are typed in `topic`, a `Topic`. Returns the records with more columns.

        decoded_key     only if the topic's key is typed. It has the type of the class or schema, as in a `Range`. With
                        "registry" that is the subject's latest version when this `Topic` object first decodes a batch
        decoded_value   the same for the value
        problem         text: why the key or the value cannot be decoded, which is null then. Null for a good record

        A map with the same key twice and a timestamp beyond 64 bits of microseconds are problems, as DuckDB would fail
        on the whole table.

        A key or value that is null stays null, and is no problem. This call waits for the registry, also in an event
        loop. A registry that does not answer raises an error, and makes no record bad.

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
        serdes = getattr(topic, "_inner", topic)
        if not isinstance(serdes, TopicSerdes) or not serdes._typed:
            raise TypeError(f'topic: expects a typed topic, such as kafka.topic(name, value="registry"), not {topic!r}')
        if serdes.name != self.topic:
            raise ValueError(f"topic: these records are from topic {self.topic}, not from {serdes.name}")
        keys, values = (typed.batch_decoder() if typed else None for typed in (serdes._typed_key, serdes._typed_value))
        wait_ms = serdes._typed[0]._registry().wait_ms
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
    """What one `Consumer.poll_arrow` has read. `len` counts its records; it may have none.

    topics        the `Records` of each topic that has some
    offsets       the next offset of each partition whose position has moved. A position also moves past transaction
                  markers and aborted records, so a batch without records can have offsets
    end_offsets   the last stable offset of each assigned partition, as the latest fetch has told it; the high watermark
                  with read_uncommitted. A partition is missing until its first fetch is answered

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
