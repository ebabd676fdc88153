"""The transactional producer."""

from __future__ import annotations

import contextlib
import logging
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from ottla._client.client import Client
from ottla._client.consumer import TopicPartition, checked_offsets
from ottla._client.consumption import Consumption, GroupReader, reader_of
from ottla._client.producer import Delivery, Producer, Report, with_reason
from ottla._client.record import TopicSerdes
from ottla._client.topic import Topic
from ottla._client.topic_client import BaseTopic, TopicClient, specs_of, topic_client_of
from ottla._common.error_codes import ErrorCode
from ottla._common.sync import run_blocking
from ottla._common.validation import TopicOrName, check_name, topic_name
from ottla.errors import ClosedError, Error, FencedError, TimedOutError, error_with

_log = logging.getLogger("ottla")

_GRACE_MS = 30  # how long to wait for the end of a transaction after Ctrl-C


class QuietProducer(Producer):
    def report_failure(self, delivery: Report) -> None:
        """Does nothing, because the transaction's commit reports the failure."""


class TransactionalTopics(dict[TopicOrName, Topic[Any, Any]]):
    """The topics of one transaction, which send with its producer."""

    def __init__(self, client: Client, producer: Producer) -> None:
        super().__init__()
        self._client = client
        self.producer = producer

    def __missing__(self, topic: TopicOrName) -> Topic[Any, Any]:
        if isinstance(topic, BaseTopic) and (given := topic_client_of(topic)).client is self._client:
            serdes = given.serdes
        else:
            # Another connection may have another registry.
            serdes = TopicSerdes(topic_name(topic), *specs_of(topic), self._client)
        self[topic] = Topic(None, TopicClient(self._client, serdes, self.producer))
        return self[topic]


class Transaction:
    """An open transaction. `read_committed` consumers see its records once it is committed, and none if it is aborted.

    >>> invoices = kafka.topic("invoices", value="str")
    >>> with kafka.transactional("billing-1") as producer, producer.transaction() as out:
    ...     out.send_many(invoices, ["invoice 1", "invoice 2"])
    ...     list(invoices.read())  # not committed yet
    2
    []
    """

    def __init__(self, topics: TransactionalTopics) -> None:
        self._topics = topics

    def send(self, topic: str | Topic[Any, Any], value: Any, **options: Any) -> Delivery:
        """Sends a record like `Topic.send`. `topic` is a `Topic`, or a topic name if the values are bytes."""
        return self._topics[topic].send(value, **options)

    def send_many(
        self,
        topic: str | Topic[Any, Any],
        values: Iterable[Any],
        *,
        key: str | Callable[[Any], Any] | None = None,
        timestamp: str | None = None,
    ) -> int:
        """Sends all values as `Topic.send_many` does."""
        return self._topics[topic].send_many(values, key=key, timestamp=timestamp)

    def send_arrow(self, topic: str | Topic[Any, Any], table: Any) -> int:
        """Sends a table like `Topic.send_arrow`, but leaves it to the commit to wait until the records are stored.

        If a record is not stored, a later `send_arrow` or the commit raises the error.

        In a transaction, batches never exceed batch.size. For large tables, increase it up to the topics'
        max.message.bytes: `ottla.connect(..., batch_size=512 * 1024)`.
        """
        return run_blocking(topic_client_of(self._topics[topic]).send_arrow(table, waits=False))

    def send_offsets(self, group: str, offsets: Mapping[TopicPartition, int]) -> None:
        """Adds these next offsets, from any topics, to the transaction. The group must have no members.

        A transaction can hold the offsets of only one group. An older writer of those offsets is fenced only through
        the transactional id.

        >>> kafka.topic("orders").send_many([b"tea", b"milk"])
        2
        >>> with kafka.consumer() as consumer, kafka.transactional("copy-1") as producer:
        ...     consumer.assign([("orders", 0)])
        ...     batch = consumer.poll_arrow(timeout=30)
        ...     with producer.transaction() as out:
        ...         out.send_offsets("copy", batch.offsets)
        ...         out.send_arrow("archive", batch.topics["orders"])
        2
        >>> kafka.group("copy").offsets()
        {('orders', 0): 2}
        """
        check_name("group", group)
        for topic, partition, offset in checked_offsets("offsets", offsets):
            self._topics.producer.native.send_group_offset_to_transaction(group, topic, partition, offset)


RawRecord = tuple[bytes | None, bytes | None, list[tuple[str, bytes]], int | None, int]
"""The value, the key, the headers, the partition, and the timestamp in milliseconds."""


def send_raw(out: Transaction, topic: str, records: Iterable[RawRecord]) -> None:
    """For Ottla's own connectors. Validating the options, as `send` does, would cost more than sending the record."""
    producer, encoding = out._topics.producer, (topic, bytes, bytes, True)  # noqa: SLF001
    send = producer.send
    for value, key, headers, partition, timestamp in records:
        send(producer, encoding, value, key, headers, partition, timestamp)


class TransactionManager:
    """Begins and ends the transactions of one transactional id, for the producers of both clients."""

    def __init__(self, client: Client, transactional_id: str) -> None:
        self.id = transactional_id
        self.client = client
        self._producer: Producer | None = self._create_producer()
        client.transactional_producers.add(self)

    @property
    def is_closed(self) -> bool:
        return self._producer is None

    def close(self) -> None:
        if self._producer is not None:
            self._producer.close()
            self._producer = None

    # --- `ottla.aio` overrides these two (see _common/sync.py).

    def _create_producer(self) -> Producer:
        return QuietProducer(self.client.native, self.client.block_ms, self.id)

    async def _wait_for_result(self, producer: Producer, wait_ms: int) -> int | None:
        """The error code of the initialization, commit or abort in progress; None after `wait_ms`."""
        return producer.native.wait_for_result(wait_ms)

    # --- Transactions

    async def init_transactions(self) -> None:
        """Waits until older producers with this id are fenced. Closes the producer if that fails."""
        try:
            await self._wait_for_fencing(self.client.max_block_ms)
        except BaseException:
            self.close()
            raise

    async def _wait_for_fencing(self, wait_ms: int) -> None:
        producer = self._open_producer()
        code = await self._wait_for_result(producer, wait_ms)
        if code is None:
            text = f"the coordinator of {self.id} did not respond within max.block.ms"
            raise TimedOutError(ErrorCode.TIMED_OUT, text, retriable=True)
        if code:
            raise error_with(code, with_reason(f"transactional id {self.id}", producer.native.result_reason()))

    async def _end(self, commit: bool, has_offsets: bool = False) -> tuple[int, BaseException | None]:
        """Ends the transaction. Returns the error code, and any exception that a signal handler raised.

        Such an exception does not end the wait, since the transaction ends anyway. Ctrl-C does, and closes the
        producer. A commit with offsets needs a second Ctrl-C: a member that left now could overwrite the transaction's
        offsets with older ones.
        """
        producer = self._open_producer()
        producer.native.end_transaction(commit)
        interruption: BaseException | None = None
        wait_ms = -1
        while True:
            try:
                code = await self._wait_for_result(producer, wait_ms)
            except ClosedError:
                raise
            except BaseException as error:
                if isinstance(error, KeyboardInterrupt):
                    if has_offsets and not isinstance(interruption, KeyboardInterrupt):
                        _log.warning(
                            "the transaction of %s is being committed; press Ctrl-C again to stop waiting", self.id
                        )
                    else:
                        wait_ms = _GRACE_MS
                interruption = error
            else:
                if code is not None:
                    return code, interruption
                if wait_ms >= 0:
                    self.close()
                    return ErrorCode.CLOSED, interruption

    async def begin(self, records: GroupReader[Any, Any] | None) -> TransactionalTopics:
        producer = self._open_producer()
        if records is not None:
            await records.begin_transaction()
        try:
            producer.native.begin_transaction()
        except BaseException:
            if records is not None:
                records.end_transaction(is_committed=False)
            raise
        return TransactionalTopics(self.client, producer)

    async def commit(self, records: GroupReader[Any, Any] | None) -> None:
        try:
            if records is not None:
                await records.send_offsets_to_transaction(self._open_producer())
            code, interruption = await self._end(True, has_offsets=records is not None)
            if code:
                raise interruption or self._commit_error(code)
        except BaseException as error:
            await self.abort(records, error)
            raise
        if records is not None:
            records.end_transaction(is_committed=True)
        if interruption is not None:
            raise interruption

    def _commit_error(self, code: int) -> Error:
        native = self._open_producer().native
        is_in_doubt = native.result_may_be_stored()
        # The library's text says so if the outcome is unknown.
        text = f"transactional id {self.id}" if is_in_doubt else f"the transaction of {self.id} was not committed"
        error = error_with(code, with_reason(text, native.result_reason()))
        error.may_be_stored = is_in_doubt
        return error

    async def abort(self, records: GroupReader[Any, Any] | None, cause: BaseException) -> None:
        try:
            code, interruption = await self._end(False)
        except ClosedError:
            code, interruption = int(ErrorCode.CLOSED), None
        if code and not isinstance(cause, (FencedError, ClosedError)):
            _log.error("the transaction of %s could not be aborted: %s", self.id, ErrorCode(code).name)
        if records is not None and code:
            # Only the committed offsets show how the transaction has ended. The next member starts from them.
            await records.close()
        elif records is not None:
            records.end_transaction(is_committed=False)
        if interruption is not None:
            raise interruption

    def _open_producer(self) -> Producer:
        if self._producer is None:
            raise ClosedError(ErrorCode.CLOSED, f"the producer {self.id} was closed", fatal=True)
        return self._producer


class TransactionalProducer:
    """A transactional producer, created by `Connection.transactional`. Use it from one thread at a time.

    >>> with kafka.transactional("billing-1") as producer, producer.transaction() as out:
    ...     _ = out.send("invoices", b"invoice 1").result()
    ...     raise KeyError("this aborts")
    Traceback (most recent call last):
    KeyError: 'this aborts'
    >>> list(kafka.topic("invoices").read())
    []
    """

    def __init__(self, manager: TransactionManager) -> None:
        self._manager = manager

    @contextlib.contextmanager
    def transaction(self, records: Consumption[Any, Any] | None = None) -> Iterator[Transaction]:
        """Begins a transaction. It commits at the end of the `with` block, or aborts on an exception.

        records    the result of `Topic.consume`. The transaction commits the offsets of its current records, which are
                   redelivered after an abort. Not allowed with `auto_ack=False`

        >>> orders = kafka.topic("orders")
        >>> orders.send_many([b"tea", b"milk"])
        2
        >>> with kafka.transactional("billing-1") as producer, orders.consume("billing", follow=False) as records:
        ...     for batch in records.batches(1_000):
        ...         with producer.transaction(records) as out:
        ...             _ = out.send_many("invoices", [b"invoice for " + record.value for record in batch])
        >>> kafka.group("billing").offsets()
        {('orders', 0): 2}
        """
        reader = reader_of(records)
        out = Transaction(run_blocking(self._manager.begin(reader)))
        try:
            yield out
        except BaseException as error:
            run_blocking(self._manager.abort(reader, error))
            raise
        run_blocking(self._manager.commit(reader))

    def close(self) -> None:
        """Closes the producer, and aborts any open transaction."""
        self._manager.close()

    def __enter__(self) -> TransactionalProducer:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __repr__(self) -> str:
        manager = self._manager
        return f"<ottla.{type(self).__name__} {manager.id}{', closed' if manager.is_closed else ''}>"
