"""Consumers that their caller steers: which partitions, from where, and what becomes of them when the group changes."""

from __future__ import annotations

import collections
import logging
import re
import time
from collections.abc import Callable, Collection, Iterable, Mapping
from typing import TYPE_CHECKING, Any, Generic, Optional, TypeVar, Union

from ottla import _native
from ottla.checks import check_name, check_whole
from ottla.codecs import CodecSpec
from ottla.codes import ErrorCode
from ottla.errors import Error, error_with
from ottla.guesses import guessed
from ottla.membership import Member
from ottla.reading import EARLIEST, LATEST, Place, timestamp_of
from ottla.record import Record
from ottla.topic import Topic
from ottla.waiting import blocking

if TYPE_CHECKING:
    from ottla.connection import Connection

K = TypeVar("K")
V = TypeVar("V")

Partition = tuple[str, int]
Listener = Callable[[Collection[Partition]], Any]

_log = logging.getLogger("ottla")
_ASSIGNED, _REVOKED, _LOST = 1, 2, 3


class _Topics(dict[str, Topic[Any, Any]]):
    """The topics of the records, each made when its first record comes."""

    def __init__(self, connection: Connection, key: CodecSpec, value: CodecSpec) -> None:
        super().__init__()
        self._how = connection, key, value

    def __missing__(self, name: str) -> Topic[Any, Any]:
        connection, key, value = self._how
        self[name] = Topic(connection, name, key, value)
        return self[name]


class Consumer(Member, Generic[K, V]):
    """Reads partitions as its caller steers it; `Connection.consumer` makes it. `Topic.consume` is simpler, and enough for most programs.

        with kafka.consumer("billing", value="json") as consumer:
            consumer.subscribe(["orders", "refunds"], on_revoked=save)
            while running:
                for record in consumer.poll():
                    handle(record)
            consumer.commit()

    A partition is a pair: ("orders", 0). What `poll()` has returned counts as done when `poll()` is called again. That is committed in the
    background, before a partition is given away, and at the end. The records of the last `poll()` come again unless `commit()` follows,
    because the loop may have been left early. With `by_hand=True` only `commit()` commits. Flush before that what your handlers have sent.

    It belongs to the thread that reads.
    """

    _maker = "consumer()"

    def __init__(self, connection: Connection, group: Optional[str], key: CodecSpec, value: CodecSpec, by_hand: bool) -> None:
        if group is not None:
            check_name("group", group)
        super().__init__(group)
        self._connection = connection
        self._topics = _Topics(connection, key, value)
        self._native = _native.Consumer(connection._client, group, not by_hand)
        self._answers = _native.Answers()
        self._size = int(dict(connection._settings).get("max.poll.records", 500))
        self._questions = 0
        self._assigned: set[Partition] = set()
        self._listeners: dict[int, Optional[Listener]] = {}
        self._waiting: collections.deque[Record[K, V]] = collections.deque()  # records that were taken and not returned
        self._in_hand: list[Record[K, V]] = []

    # --- What it reads

    @guessed
    def subscribe(
        self, topics: Union[str, Iterable[str], re.Pattern[str]], *, on_assigned: Optional[Listener] = None, on_revoked: Optional[Listener] = None,
        on_lost: Optional[Listener] = None,
    ) -> None:
        """Shares topics with the other members of the group. The next call replaces them.

        topics        names, or a compiled expression that whole names must match, also those of topics that come later
        on_assigned   gets the partitions that come; it may `seek()` before their first record
        on_revoked    gets those that go, while they can still be committed; also when the consumer is closed
        on_lost       gets those that others have already, after this member was silent for too long. Without it, on_revoked does

        `poll()` calls them.
        """
        self._check()
        if isinstance(topics, re.Pattern):
            self._native.subscribe_matching(("(?i)" if topics.flags & re.IGNORECASE else "") + topics.pattern)
        else:
            names = [topics] if isinstance(topics, str) else list(topics)
            for name in names:
                check_name("topic", name)
                if name.startswith("^"):
                    raise ValueError(f"topics: expects names; an expression is written re.compile({name[1:]!r})")
            self._native.subscribe(names)
        self._listeners = {_ASSIGNED: on_assigned, _REVOKED: on_revoked, _LOST: on_lost or on_revoked}

    def assign(self, partitions: Iterable[Partition]) -> None:
        """Reads these partitions, whatever others read. The next call replaces them; those that remain go on where they are."""
        self._check()
        chosen = {_checked(partition) for partition in partitions}
        self._finish()
        self._native.assign(sorted(chosen))
        self._drop(self._assigned - chosen)
        self._assigned = chosen

    def assignment(self) -> set[Partition]:
        """The partitions that it reads now."""
        return set(self._assigned)

    @blocking
    async def poll(self, timeout: float = 1, *, size: Optional[int] = None) -> list[Record[K, V]]:
        """Returns the next records, up to `size`, which is max.poll.records or 500. Waits for the first one up to `timeout` seconds."""
        self._check()
        check_whole("size", size, 1)
        self._finish()
        end = time.monotonic() + timeout
        while not self._waiting:
            changes = await self._take(max(0, int((end - time.monotonic()) * 1000)))
            await self._hear(changes)
            if not changes and not self._waiting and time.monotonic() >= end:
                break
        self._in_hand = [self._waiting.popleft() for _ in range(min(size or self._size, len(self._waiting)))]
        return self._in_hand[:]

    # --- Where it reads

    def seek(self, partition: Partition, place: Place) -> None:
        """Goes on at an offset, at "earliest" or "latest", or at a moment: a datetime, or "-1h" for an hour ago."""
        self._check()
        topic, number = _checked(partition)
        if isinstance(place, int):
            check_whole("place", place, 0)
            self._native.seek(topic, number, place)
        else:
            moment = {"earliest": EARLIEST, "latest": LATEST}.get(place) if isinstance(place, str) else None
            self._native.seek_to_time(topic, number, timestamp_of(place, "place") if moment is None else moment)
        self._drop({partition})

    def pause(self, partition: Partition) -> None:
        """Returns no records of the partition until `resume()`. The group does not give it to others."""
        self._check()
        topic, number = _checked(partition)
        first = self._first_waiting(partition)
        if first is not None:
            self._native.seek(topic, number, first)
            self._drop({partition})
        self._native.pause(topic, number)

    def resume(self, partition: Partition) -> None:
        """Goes on with a paused partition."""
        self._check()
        self._native.resume(*_checked(partition))

    @blocking
    async def position(self, partition: Partition) -> int:
        """The offset from which the next record comes."""
        self._check()
        return await self._position(_checked(partition))

    @blocking
    async def lag(self) -> int:
        """How many offsets of committed records are still to come in its partitions."""
        behind = 0
        for name in {topic for topic, _ in self._assigned}:
            _, _, ends = await self._connection._insist(self._topics[name]._bounds)
            for partition in self._assigned:
                if partition[0] == name:
                    behind += max(0, ends[partition[1]] - await self._position(partition))
        return behind

    # --- What is done

    @blocking
    async def commit(self, offsets: Optional[Mapping[Partition, int]] = None, *, wait: bool = True) -> None:
        """Commits what `poll()` has returned, or that the group goes on at `offsets`: {("orders", 0): 17}.

        wait    False: returns at once. A failure is logged
        """
        self._check()
        if self._group is None:
            raise Error(ErrorCode.INVALID_GROUP_ID, "this consumer has no group that could keep its offsets; name one when you make it")
        if offsets is None:
            self._finish()
            questions: list[tuple[Any, ...]] = [(self._answers.commit,)]
        elif not isinstance(offsets, Mapping):
            raise TypeError("offsets: expects nothing, or where the group goes on: {(record.topic, record.partition): record.offset + 1}")
        else:
            questions = [(self._answers.commit_offset, *_checked(partition), offset) for partition, offset in offsets.items()]
        for question in questions:
            await self._ask(*question) if wait else self._ask_beside(*question)

    @blocking
    async def committed(self, partition: Partition) -> Optional[int]:
        """The offset at which the group goes on; None if it has committed nothing there."""
        self._check()
        if self._group is None:
            return None
        return (await self._connection.group(self._group)._committed()).get(_checked(partition))

    # --- Inside

    def _finish(self) -> None:
        """What the caller has got is done, because it comes back."""
        ends = {(record._topic.name, record.partition): record.offset + 1 for record in self._in_hand}
        self._in_hand = []
        for (topic, partition), end in ends.items():
            self._native.handled(topic, partition, end)

    def _drop(self, partitions: Collection[Partition]) -> None:
        if partitions and self._waiting:
            self._waiting = collections.deque(record for record in self._waiting if (record.topic, record.partition) not in partitions)

    def _first_waiting(self, partition: Partition) -> Optional[int]:
        return next((record.offset for record in self._waiting if (record.topic, record.partition) == partition), None)

    async def _position(self, partition: Partition) -> int:
        first = self._first_waiting(partition)
        return int(await self._ask(self._answers.position, *partition)) if first is None else first

    async def _hear(self, changes: list[tuple[int, Partition]]) -> None:
        """Calls the listeners, all of them, whatever one raises."""
        failure: Optional[Exception] = None
        for kind in (_LOST, _REVOKED, _ASSIGNED):
            partitions = {partition for one, partition in changes if one == kind}
            if kind == _ASSIGNED:
                self._assigned |= partitions
            else:
                self._drop(partitions)
            try:
                await self._tell(kind, partitions)
            except Exception as error:
                failure = failure or error
            if kind != _ASSIGNED:
                self._assigned -= partitions
        if failure is not None:
            raise failure

    async def _tell(self, kind: int, partitions: set[Partition]) -> None:
        listener = self._listeners.get(kind)
        if listener is not None and partitions:
            await self._call(listener, partitions)

    async def _leave(self) -> None:
        self._in_hand = []  # nobody has said that they are done
        self._closed = False  # the listener may commit
        try:
            await self._tell(_REVOKED, set(self._assigned))
        finally:
            self._closed = True
            await self._end()

    # The ways to wait, which `ottla.aio` replaces (ottla/_sync.py).

    async def _take(self, wait_ms: int) -> list[tuple[int, Partition]]:
        return self._native.poll(Record, self._topics, wait_ms, self._waiting)

    async def _call(self, listener: Listener, partitions: Collection[Partition]) -> None:
        listener(partitions)

    async def _end(self) -> None:
        self._native.close()

    def _ask_beside(self, start: Callable[..., None], *arguments: Any) -> None:
        """Asks something whose answer is looked at with the next one."""
        self._questions += 1
        start(self._native, *arguments, self._questions)

    async def _ask(self, start: Callable[..., None], *arguments: Any) -> str:
        self._ask_beside(start, *arguments)
        question = self._questions
        while True:
            for tag, code, text in self._answers.take(-1):
                if tag == question:
                    if code:
                        raise error_with(code, text)
                    return text
                if code:
                    _log.error("%s", error_with(code, text))

    def __repr__(self) -> str:
        return f"<ottla.Consumer of {self._name}{', closed' if self._closed else ''}>"


def _checked(partition: Partition) -> Partition:
    if not (isinstance(partition, tuple) and len(partition) == 2 and isinstance(partition[0], str) and isinstance(partition[1], int)):
        raise TypeError(f'partition: expects a topic and a number, as in ("orders", 0), not {partition!r}')
    check_whole("partition", partition[1], 0)
    return partition
