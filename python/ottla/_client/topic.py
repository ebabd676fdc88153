"""A topic in a cluster, for sending and reading records."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, Literal, NamedTuple

from ottla import _native
from ottla._client.client import CACHED_PRODUCER, Disconnected
from ottla._client.consumption import Consumption, GroupReader, prepare_group
from ottla._client.producer import Delivery
from ottla._client.queue import Job, Queue, QueueOptions, QueueWorker
from ottla._client.range import Position, Range
from ottla._client.record import TopicSerdes
from ottla._client.summaries import topic_page
from ottla._client.topic_client import BaseTopic, Headers, TopicClient, record_options
from ottla._common.hints import keyword_hints
from ottla._common.sync import blocking, run_blocking
from ottla._common.validation import (
    TopicOrName,
)
from ottla._display.render import Displayable, Page
from ottla._serialization.serdes import SerdeSpec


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


class Topic[K, V](BaseTopic, Displayable):
    """A topic with the serdes for its keys and values, created by `Connection.topic`.

    name         its name
    connection   the `Connection` that it uses

    >>> orders = kafka.topic("orders", value="json")
    >>> _ = orders.send({"id": 1}, key="eu")
    >>> [(record.key, record.value) for record in orders.read()]
    [('eu', {'id': 1})]
    """

    def __init__(self, connection: Any, topic: TopicClient) -> None:
        super().__init__(topic)
        self.connection = connection
        self._client = topic.client
        self._serdes = topic.serdes
        # The extension's fast path of send() reads these two.
        self._connection_state = topic.send_cache
        self._encoding = topic.encoding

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
        producer = self._connection_state.get(CACHED_PRODUCER) or self._topic.producer
        if headers is None and partition is None and timestamp is None:
            return producer.send(producer, self._encoding, value, key, None, None, None)
        return producer.send(
            producer, self._encoding, value, key, *record_options(self._serdes, headers, partition, timestamp)
        )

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
        return await self._topic.send_many(values, key, timestamp)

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
        return await self._topic.send_arrow(table, waits=True)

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
        return Range(
            await self._topic.read(
                start=start,
                end=end,
                last=last,
                count=count,
                timeout=timeout,
                partition=partition,
                follow=follow,
                bad_rows=bad_rows,
            )
        )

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
        await prepare_group(self._client, self.name, group, follow)
        return Consumption(GroupReader(self._client, self._serdes, group, follow, auto_ack))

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
        run_blocking(options.apply(self._client, self.name))
        return Queue(QueueWorker(self._client, self._serdes, options, Job))

    @blocking
    async def partitions(self) -> list[PartitionState]:
        """Returns the leader, replicas, ISR and offsets of each partition, in order.

        >>> orders = kafka.create_topic("orders", partitions=2)
        >>> [(one.partition, one.isr) for one in orders.partitions()]
        [(0, [1]), (1, [1])]
        """
        found = await self._client.list_offsets(self.name, "earliest", "latest", required="online")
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

    def __reduce__(self) -> tuple[Any, ...]:
        return _unpickled_topic, (self.name, *self._serdes.specs)

    def _page(self) -> Page:
        return run_blocking(topic_page(self._client, self.name))

    def __repr__(self) -> str:
        return f"<ottla.Topic {self.name}, key={self._serdes.key.name}, value={self._serdes.value.name}>"


def _unpickled_topic(name: str, key: SerdeSpec, value: SerdeSpec) -> Topic[Any, Any]:
    client: Any = Disconnected()
    return Topic(client, TopicClient(client, TopicSerdes(name, key, value, client)))
