"""The consumer that a loop iterates."""

from __future__ import annotations

import contextlib
import functools
import logging
import math
import threading
from collections.abc import Callable, Iterator
from typing import Any

from ottla import _native
from ottla._client.client import Client, Flushable
from ottla._client.member import COMMIT_MS, BaseConsumer, Member, Polling
from ottla._client.producer import Producer, Report, delivery_error, latest_step, step_of, steps
from ottla._client.record import Record, TopicSerdes
from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla._common.sync import blocking, run_blocking
from ottla._common.validation import check_int, check_name, milliseconds
from ottla.errors import Error

_log = logging.getLogger("ottla")

_ACK_INTERVAL_MAX_S = 1  # a rebalance waits for the acknowledgements
_YIELD_INTERVAL_S = 0.02  # how long a loop over records keeps an event loop to itself


class GroupReader[K, V](Member):
    """The member behind a `Consumption`. It decides when a record is acknowledged."""

    native: _native.Consumer

    def __init__(
        self,
        client: Client,
        topic: TopicSerdes,
        group: str,
        follow: bool,
        auto_ack: bool,
        sends: Flushable | None = None,
    ) -> None:
        super().__init__(client, group, sends)
        self.topic = topic
        self._topics = {topic.name: topic}
        self._auto_ack = auto_ack
        self._in_transaction = False  # the transaction acknowledges the records
        commit_interval_s = float(dict(client.settings).get("auto.commit.interval.ms", 5000)) / 1000
        self._ack_interval_s = min(commit_interval_s, _ACK_INTERVAL_MAX_S)
        self._ack_at = monotonic() + self._ack_interval_s
        self._step = 0  # of the current records
        self._failed: list[Report] = []  # a flush has raised these, and unacknowledged records may depend on them
        self._loop_count = 0  # that are running
        self._at_once_until = 0.0  # see _next_at_once()
        self._open(_native.Consumer(client.native, group, [topic.name], follow))
        self._next_record: Callable[[], Record[K, V] | None] = self.native.next_record_function(Record, topic)
        if auto_ack and not client.has_event_loop:
            client.note_steps()

    def ack(self, record: Record[K, V]) -> None:
        if self._auto_ack:
            text = (
                "a record is acknowledged when the loop asks for the next one; to acknowledge records yourself, use "
                "consume(auto_ack=False)"
            )
            raise Error(ErrorCode.INVALID_STATE, f"group {self.group}: {text}")
        if not isinstance(record, Record):
            raise TypeError(f"record: expects a single record from the loop, not {type(record).__name__}")
        if record.topic != self.topic.name:  # its offset would acknowledge another record
            raise ValueError(f"record: expects a record from topic {self.topic.name}, not from {record.topic}")
        self.native.ack(self.topic.name, record.partition, record.offset)

    async def commit(self, timeout: float) -> None:
        if isinstance(timeout, Record):
            raise TypeError("commit() takes no record; with consume(auto_ack=False), ack(record) acknowledges one")
        timeout_ms = milliseconds(timeout)
        self.check_usable()
        if not self.is_polling:  # another task may commit meanwhile
            self.native.advance()
        await self._ack_processed()
        await self.client.result(self.native.commit, timeout_ms, timeout=timeout)

    def __iter__(self) -> Iterator[Record[K, V]]:
        next_at_once, now = self._next_at_once if self.topic.typed else self._next_record, monotonic
        with self._loop():
            while (record := run_blocking(self._next())) is not None:
                yield record
                until = self._at_once_until
                while not self.is_stopped and now() < until and (record := next_at_once()) is not None:
                    self._step = latest_step[0] = next(steps)
                    yield record

    def batches(self, size: int, timeout: float) -> Iterator[list[Record[K, V]]]:
        check_int("size", size, 1)
        with self._loop():
            while batch := run_blocking(self.next_batch(size, timeout)):
                yield batch

    @contextlib.contextmanager
    def _loop(self) -> Iterator[None]:
        self.restart_loop()
        self._loop_count += 1
        try:
            yield
        finally:
            self._loop_count -= 1

    def is_idle(self) -> bool:
        """Whether this thread iterated over it earlier and has since left the loop."""
        return self._has_loop_ended() and not self.is_closed and self._thread == threading.get_ident()

    def _has_loop_ended(self) -> bool:
        return self._loop_count == 0

    def restart_loop(self) -> None:
        """A new loop starts with the records that the previous loop stopped at."""
        self.check_usable()
        self.native.rewind(False)

    def _next_at_once(self) -> Record[K, V] | None:
        """The fast path of `_next`: the next record, if it needs no wait and no other work is due."""
        if self.is_stopped or monotonic() >= self._at_once_until:
            return None
        record = self._next_record()
        if record is not None and self.topic.typed and not self.topic.has_schemas(record):
            self.native.rewind(False)
            return None
        return record

    async def _next(self) -> Record[K, V] | None:
        """The next record; None at the end, and after stop()."""
        return next(iter(await self.next_batch(1, 0)), None)

    async def next_batch(self, size: int, timeout: float) -> list[Record[K, V]]:
        self.check_usable()
        self.native.advance()  # the loop asks for more, so it has processed its current records
        if monotonic() >= self._ack_at:
            await self._ack_processed()
        batch: list[Record[K, V]] = []
        deadline = math.inf
        with Polling(self):
            while len(batch) < size and (records := await self._fetch(size - len(batch), deadline)):
                if batch and not self._in_transaction and not self.native.is_assignment_valid():
                    self.native.rewind(False)  # other members get the earlier ones, so the batch begins anew
                    batch, deadline = [], math.inf
                    continue
                batch += records
                deadline = min(deadline, monotonic() + timeout)
            if self.topic.typed:
                await self.client.load_schemas(self.topic, batch)
            if self._failed and not self.native.has_processed():
                self._failed = []
        self._step = latest_step[0] = next(steps)
        self._at_once_until = min(self._ack_at, monotonic() + _YIELD_INTERVAL_S)
        return batch

    async def _fetch(self, count: int, deadline: float) -> list[Record[K, V]] | None:
        poll = functools.partial(self.native.poll, Record, self._topics, count)
        if records := await self.poll_until(poll, 0):
            return records
        await self._ack_processed()  # so the group's lag reaches zero, or a rebalance goes on
        return await self.poll_until(poll, deadline)

    async def _ack_processed(self) -> None:
        """Acknowledges the processed records, once everything that their handlers sent is stored."""
        self._ack_at = monotonic() + self._ack_interval_s
        if not self._auto_ack or self._in_transaction or not self.native.has_processed():
            return
        try:
            await self.sends.flush()
            if self._failed:
                raise delivery_error(self._failed)
        except Error:
            self._auto_ack = False  # the next member gets these records
            await self.close()
            raise
        if self._auto_ack:  # a flush that ran at the same time may have got the failure
            self.native.ack_processed()

    def on_flush_error(self, failed: list[Report]) -> None:
        """When the handler's own flush raises, that covers failures for the current records, but not earlier ones."""
        if self._thread != threading.get_ident() or any(step_of(each) < self._step for each in failed):
            self._failed = failed

    async def _prepare_close(self) -> None:
        await self._ack_processed()

    def _drop_handle(self) -> None:
        super()._drop_handle()
        self._next_record = lambda: None

    # --- For a transaction, which commits the offsets of all unacknowledged records (transactions.py)

    async def begin_transaction(self) -> None:
        self.check_usable()
        if not self._auto_ack:
            # The transaction would commit past unacknowledged records, and ack() would commit outside of it.
            text = (
                "a transaction acknowledges its records itself, so it cannot take records from consume(auto_ack=False)"
            )
            raise Error(ErrorCode.INVALID_STATE, f"group {self.group}: {text}")
        if self._in_transaction:
            raise Error(
                ErrorCode.INVALID_STATE, f"group {self.group}: these records already belong to another transaction"
            )
        await self._ack_processed()  # an abort must not bring back those before the current ones
        self._in_transaction = True

    async def send_offsets_to_transaction(self, producer: Producer) -> None:
        producer.native.send_offsets_to_transaction(self.native)
        # A commit that is under way could replace these offsets with older ones. This one follows it, and leaves their
        # partitions out, so its result does not matter.
        await self.client.run(self.native.commit, COMMIT_MS)

    def end_transaction(self, *, is_committed: bool) -> None:
        """The records of an aborted transaction are redelivered."""
        if self.is_closed:
            return
        if is_committed:
            self.native.mark_committed()
        else:
            self.native.rewind(True)
        self._in_transaction = False

    def __repr__(self) -> str:
        return f"<ottla.Consumption of {self.topic.name} by group {self.group}{', closed' if self.is_closed else ''}>"


class Consumption[K, V](BaseConsumer):
    """An iterable over the records of one consumer group member, created by `Topic.consume`.

    A record is acknowledged once the loop asks for the next one and everything that this connection has sent so far is
    stored. If the loop exits early, including through an exception, the current record is redelivered, either to you or
    to the member that takes over. Acknowledged offsets are committed every auto.commit.interval.ms, before a partition
    is revoked, on `commit()`, and at the end of the `with` block.

    With `auto_ack=False`, only `ack(record)` acknowledges a record. You can call it from any thread and in any order.
    The committed offset never passes the first unacknowledged record.

    If processing a record takes longer than max.poll.interval.ms, a warning identifies the record and the member leaves
    the group. It rejoins when the loop asks for the next record.

    Use it only from the thread that iterates. Other threads may call only `ack()`, `stop()` and `close()`, and signal
    handlers only `stop()`. After `stop()` the loop ends normally; after `close()` it raises a ClosedError.

    >>> orders = kafka.topic("orders", value="str")
    >>> orders.send_many(["tea", "milk", "sugar"])
    3
    >>> with orders.consume(group="billing") as records:
    ...     for record in records:
    ...         if record.value == "sugar":
    ...             break
    >>> kafka.group("billing").offsets()  # sugar will be redelivered
    {('orders', 0): 2}
    """

    _member: GroupReader[K, V]

    def __init__(self, reader: GroupReader[K, V]) -> None:
        self._member = reader

    def ack(self, record: Record[K, V]) -> None:
        """Acknowledges a record. Requires `auto_ack=False`.

        >>> numbers = kafka.topic("numbers", value="int")
        >>> numbers.send_many(range(4))
        4
        >>> with numbers.consume(group="billing", follow=False, auto_ack=False) as records:
        ...     for record in records:
        ...         if record.value != 2:
        ...             records.ack(record)
        >>> kafka.group("billing").offsets()
        {('numbers', 0): 2}
        """
        self._member.ack(record)

    def stop(self) -> None:
        """Ends the loop before its next record."""
        self._member.is_stopped = True

    @blocking
    async def commit(self, timeout: float = 30) -> None:
        """Commits now. This acknowledges the current record, unless `auto_ack` is False."""
        await self._member.commit(timeout)

    def __iter__(self) -> Iterator[Record[K, V]]:
        return iter(self._member)

    def batches(self, size: int, timeout: float = 1) -> Iterator[list[Record[K, V]]]:
        """Yields up to `size` records at a time, waiting up to `timeout` seconds to fill a batch.

        A batch is acknowledged when the loop asks for the next one.

        >>> numbers = kafka.topic("numbers", value="int")
        >>> numbers.send_many(range(5))
        5
        >>> with numbers.consume(group="billing", follow=False) as records:
        ...     [[record.value for record in batch] for batch in records.batches(2, timeout=30)]
        [[0, 1], [2, 3], [4]]
        """
        return self._member.batches(size, timeout)

    def __repr__(self) -> str:
        return repr(self._member)


def reader_of(records: Consumption[Any, Any] | None) -> GroupReader[Any, Any] | None:
    if records is not None and not isinstance(records, Consumption):
        raise TypeError(f"records: expects the result of Topic.consume, not {type(records).__name__}")
    return None if records is None else records._member  # noqa: SLF001


async def prepare_group(client: Client, topic: str, group: str, follow: bool) -> None:
    """Does what must precede a new `GroupReader`."""
    check_name("group", group)
    if not follow:
        _close_idle_members(client, topic, group)
    await client.admin("find_or_create_topic", topic=topic)
    if not follow:
        await client.flush_topic(topic)  # so the loop includes what this connection has sent


def _close_idle_members(client: Client, topic: str, group: str) -> None:
    """An interrupted notebook cell leaves its member open, which would hold records for max.poll.interval.ms."""
    for member in client.members_in_process():
        if isinstance(member, GroupReader) and (member.topic.name, member.group) == (topic, group) and member.is_idle():
            _log.warning("group %s: closing a member that an earlier loop over topic %s left open", group, topic)
            member.abandon()
