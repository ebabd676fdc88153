"""Reading as a member of a consumer group."""

from __future__ import annotations

import collections
import enum
import logging
import threading
import time
import weakref
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any, Generic, Optional, TypeVar

from ottla import _native
from ottla.checks import check_whole, milliseconds
from ottla.codes import ErrorCode
from ottla.errors import Error
from ottla.membership import Member
from ottla.record import Record
from ottla.waiting import blocking, finish

if TYPE_CHECKING:
    from ottla.topic import Topic

K = TypeVar("K")
V = TypeVar("V")

_log = logging.getLogger("ottla")
_LOOK_MS = 100  # how long it may take until stop() is noticed
_live: weakref.WeakValueDictionary[int, Consumption[Any, Any]] = weakref.WeakValueDictionary()


def tell_of_late(level: int, line: str) -> None:
    """Gets the library's warning that a member has kept its records for too long. Only the loop knows which record that is."""
    late = [one for one in (found() for found in _live.valuerefs()) if one is not None and one._is_late()]
    for one in late:
        record, one._told_of = one._in_hand[0], one._since
        _log.warning(
            "group %s goes on without this member, which works on topic %s, partition %d, offset %d for longer than max.poll.interval.ms (%g s); it joins again when that is done",
            one._group, record.topic, record.partition, record.offset, one._late_s,
        )
    if not late:
        _log.log(level, "%s", line)


class Outcome(enum.Enum):
    """How a transaction has ended."""

    COMMITTED = enum.auto()
    ABORTED = enum.auto()
    UNKNOWN = enum.auto()


class Consumption(Member, Generic[K, V]):
    """The records that a group gives to this member; `Topic.consume` makes it.

        with orders.consume(group="billing") as records:
            for record in records:
                handle(record)

    A record is done when the loop asks for the next one, and what this connection has sent until then is stored. If the loop ends early,
    also by an exception, the record in hand comes again: to you, or to the member that takes over. What is done is committed every
    auto.commit.interval.ms, before a partition goes to another member, by `commit()`, and at the end of the `with` block.

    With `by_hand=True` a record is done when `done(record)` says so, from any thread and in any order. What is committed never passes
    the first record that is not done.

    Whoever works on a record for longer than max.poll.interval.ms holds up the group. Then a warning names the record, and the group goes
    on without this member until the loop asks for the next one.

    It belongs to the thread that reads it. Only `done()` and `stop()` may be called from others, and `stop()` from signal handlers.
    """

    def __init__(self, topic: Topic[K, V], group: str, follow: bool, by_hand: bool = False) -> None:
        super().__init__(group)
        self._topic = topic
        self._native = _native.Consumer(topic.connection._client, group, [topic.name], follow)
        settings = dict(topic.connection._settings)
        self._by_hand = by_hand
        self._late_s = float(settings.get("max.poll.interval.ms", 300_000)) / 1000
        # The library commits what it was told is done. If it is told nothing for too long, it assumes that the caller has gone.
        self._tell_s = min(float(settings.get("auto.commit.interval.ms", 5000)) / 1000, self._late_s / 4)
        self._next_tell = time.monotonic() + self._tell_s
        self._since = time.monotonic()  # when the loop got what it has in hand
        self._told_of = 0.0  # the same, when a warning named it
        self._waiting: collections.deque[Record[K, V]] = collections.deque()  # records that were taken and not handed out
        self._gathered: list[Record[K, V]] = []  # the batch that is being filled
        self._stay = 0  # the number of the stay in the group in which these records were taken; the library counts the stays
        self._is_stale = False  # a transaction has records of an earlier stay
        self._in_hand: list[Record[K, V]] = []
        self._staged: Optional[list[Record[K, V]]] = None  # in a transaction, what it is done with
        self._done: dict[int, int] = {}  # by partition, what the library was not told yet
        self._stopped = False
        _live[id(self)] = self

    def done(self, record: Record[K, V]) -> None:
        """Says that a record is done, with `by_hand=True`."""
        if not self._by_hand:
            raise Error(ErrorCode.INVALID_STATE, f"group {self._group}: a record is done when the loop asks for the next one; consume(by_hand=True) leaves it to you")
        self._native.finished(self._topic.name, record.partition, record.offset)

    def stop(self) -> None:
        """Ends the loop before its next record."""
        self._stopped = True

    @blocking
    async def commit(self, timeout: float = 30) -> None:
        """Commits now. The record in hand counts as done, unless you say so by hand."""
        self._check()
        self._finish()
        await self._commit(milliseconds(timeout))

    def __iter__(self) -> Iterator[Record[K, V]]:
        self._begin_again()
        while (record := finish(self._next())) is not None:
            yield record
            # Most records are here already. They need a look at the clock, and none of the other work of _next().
            while self._waiting and self._in_hand and self._staged is None and not self._by_hand and not self._stopped and threading.get_ident() == self._thread:
                now = time.monotonic()
                if now >= self._next_tell:
                    break
                self._since = now
                self._done[record.partition] = record.offset + 1
                record = self._take_up()
                yield record

    def batches(self, size: int, timeout: float = 1) -> Iterator[list[Record[K, V]]]:
        """Hands out up to `size` records at once, and waits up to `timeout` seconds to fill a batch. A batch is done when the loop
        asks for the next one."""
        check_whole("size", size, 1)
        self._begin_again()
        while batch := finish(self._batch(size, timeout)):
            yield batch

    def _begin_again(self) -> None:
        """A new loop begins with what the last one has left in hand."""
        self._check()
        self._put_back(self._in_hand)
        self._in_hand = []

    # A signal handler may raise between any two steps. So a record is always noted in its new place before it leaves the old one: at
    # worst it comes twice.

    def _take_up(self) -> Record[K, V]:
        record = self._waiting[0]
        self._in_hand = [record]
        self._waiting.popleft()
        return record

    def _put_back(self, records: list[Record[K, V]]) -> None:
        if records and self._waiting and self._waiting[0] is records[-1]:
            self._waiting.popleft()
        self._waiting.extendleft(reversed(records))

    async def _next(self) -> Optional[Record[K, V]]:
        """The next record, which is in hand then; None at the end of everything, and after stop()."""
        await self._go_on()
        if not await self._find(None):
            return None
        self._since = time.monotonic()
        return self._take_up()

    async def _batch(self, size: int, timeout: float) -> list[Record[K, V]]:
        await self._go_on()
        self._gathered = []
        end = None
        try:
            while len(self._gathered) < size and await self._find(end):
                self._gathered.append(self._waiting[0])
                self._waiting.popleft()
                end = end or time.monotonic() + timeout
        except BaseException:
            self._put_back(self._gathered)  # nobody has seen them
            raise
        self._in_hand, self._since = self._gathered, time.monotonic()
        return self._in_hand

    async def _go_on(self) -> None:
        """What is in hand is done, because the loop asks for more."""
        self._check()
        self._finish()
        if time.monotonic() >= self._next_tell:
            await self._tell()

    async def _find(self, end: Optional[float]) -> bool:
        """Whether a record waits, if need be after some time."""
        while not self._stopped:
            if self._waiting:
                return True
            if end is not None and time.monotonic() >= end:
                break
            wait_ms = _LOOK_MS if end is None else max(0, min(_LOOK_MS, int((end - time.monotonic()) * 1000)))
            if await self._take(wait_ms):
                break
        return False

    def _finish(self) -> None:
        if self._staged is not None:
            self._staged += self._in_hand
        elif not self._by_hand:
            for record in self._in_hand:
                self._done[record.partition] = record.offset + 1
        self._in_hand = []

    async def _tell(self) -> None:
        """Tells the library what is done. That includes what the handlers have sent: it must be stored first."""
        if self._done:
            try:
                await self._topic.connection._flush()
            except Error:
                self._done.clear()  # these records come again, to the next member
                await self._quit()
                raise
        self._next_tell = time.monotonic() + self._tell_s
        for partition, offset in self._done.items():
            self._native.handled(self._topic.name, partition, offset)
        self._done.clear()
        if not self._closed and not self._native.keeps():
            self._waiting.clear()  # another member gets them

    def _is_late(self) -> bool:
        return bool(self._in_hand) and self._told_of != self._since and time.monotonic() - self._since > self._late_s / 2

    # The ways to wait, which `ottla.aio` replaces (ottla/_sync.py).

    async def _take(self, wait_ms: int) -> bool:
        """Fetches more records. Returns whether everything is read."""
        await self._tell()
        stay = self._native.take(Record, self._topic, wait_ms, self._waiting)
        if stay and stay != self._stay:  # the group has gone on without this member meanwhile, and others get what it had
            self._stay = stay
            self._gathered.clear()
            self._is_stale = bool(self._staged)
        return not stay and self._native.done()

    async def _commit(self, wait_ms: int) -> None:
        await self._tell()
        self._native.commit(wait_ms)

    async def _leave(self) -> None:
        await self._tell()
        self._native.close()

    # --- In a transaction (ottla/_transactions.py), which commits what is done

    def _join(self) -> None:
        self._check()
        if self._staged is not None:
            raise Error(ErrorCode.INVALID_STATE, f"group {self._group}: another transaction has these records")
        self._staged = []
        self._is_stale = False

    def _hand_over(self, writer: Any) -> None:
        self._finish()
        if self._is_stale:
            raise Error(ErrorCode.UNKNOWN_MEMBER_ID, f"group {self._group} has gone on without this member, so others get these records; take new ones")
        for partition, offset in self._ends():
            writer.add_offset(self._native.handle(), self._topic.name, partition, offset)

    def _part(self, outcome: Outcome) -> None:
        """The transaction has ended. What was aborted comes again."""
        self._finish()
        if outcome is Outcome.COMMITTED:
            for partition, offset in self._ends():
                self._native.committed(self._topic.name, partition, offset)
        elif outcome is Outcome.ABORTED and not self._is_stale and self._native.keeps():
            self._put_back(self._staged or [])
        self._staged = None

    async def _quit(self) -> None:
        """Leaves the group, because only the group knows how the transaction has ended. The next member begins where the group is."""
        if not self._closed:
            self._closed = True
            await self._leave()

    def _ends(self) -> Iterable[tuple[int, int]]:
        return {record.partition: record.offset + 1 for record in self._staged or ()}.items()

    def __repr__(self) -> str:
        return f"<ottla.Consumption of {self._topic.name} by group {self._group}{', closed' if self._closed else ''}>"
