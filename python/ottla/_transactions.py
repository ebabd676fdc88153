"""Records that count together or not at all."""

from __future__ import annotations

import contextlib
import logging
from collections.abc import Callable, Iterable, Iterator
from types import TracebackType
from typing import TYPE_CHECKING, Any, Optional, Union

from ottla.codes import ErrorCode
from ottla.consuming import Outcome
from ottla.delivery import Delivery, Outbox
from ottla.errors import ClosedError, FencedError, TimedOutError, error_with
from ottla.topic import Topic
from ottla.waiting import finish

if TYPE_CHECKING:
    from ottla.connection import Connection
    from ottla.consuming import Consumption

_log = logging.getLogger("ottla")
_LAST_WAIT_MS = 30  # for the end of a transaction, after Ctrl-C


class TransactionOutbox(Outbox):
    def failed(self, delivery: Delivery) -> None:
        """The end of the transaction tells of it."""


class _Writing:
    """What a topic needs of a connection in order to send."""

    def __init__(self, outbox: Outbox) -> None:
        self._live_outbox = self._outbox = outbox


class Transaction:
    """A transaction that is open. Its records are seen when it has been committed, all at once; those who read committed records see
    nothing of one that was aborted."""

    def __init__(self, outbox: Outbox) -> None:
        self._writing = _Writing(outbox)
        self._topics: dict[Any, Topic[Any, Any]] = {}

    def _topic(self, topic: Union[str, Topic[Any, Any]]) -> Topic[Any, Any]:
        found = self._topics.get(topic)
        if found is None:
            name, specs = (topic, ("str", "bytes")) if isinstance(topic, str) else (topic.name, topic._specs)
            found = self._topics[topic] = Topic(self._writing, name, *specs)
        return found

    def send(self, topic: Union[str, Topic[Any, Any]], value: Any, **options: Any) -> Delivery:
        """Sends a record as `Topic.send` does. `topic` is a topic, or the name of one whose values are bytes."""
        return self._topic(topic).send(value, **options)

    def send_many(self, topic: Union[str, Topic[Any, Any]], values: Iterable[Any], *, key: Union[str, Callable[[Any], Any], None] = None) -> int:
        """Sends all values as `Topic.send_many` does."""
        return self._topic(topic).send_many(values, key=key)


class TransactionalProducer:
    """A producer of transactions; `Connection.transactional` makes it. One thread at a time may use it."""

    def __init__(self, connection: Connection, name: str) -> None:
        self._name = name
        self._outbox: Optional[Outbox] = self._make_outbox(connection)
        connection._producers.add(self)

    # What waits. `ottla.aio` has other ways (ottla/_sync.py).

    def _make_outbox(self, connection: Connection) -> Outbox:
        return TransactionOutbox(connection, self._name)

    async def _outcome(self, outbox: Outbox, wait_ms: int) -> Optional[int]:
        """The code with which the opening or the end of a transaction came out; None if the time is over."""
        return outbox._native.outcome(wait_ms)

    async def _open(self, wait_ms: int) -> None:
        """Waits until older producers of this name are fenced."""
        code = await self._outcome(self._live(), wait_ms)
        if code is None:
            raise TimedOutError(ErrorCode.TIMED_OUT, f"the coordinator of {self._name} did not answer within max.block.ms", retriable=True)
        if code:
            raise error_with(code, f"transactional id {self._name}")

    async def _end(self, commits: bool, moves_group: bool = False) -> tuple[int, Optional[BaseException]]:
        """Ends the transaction. An exception of a signal handler does not end the wait, since the transaction ends all the same. It comes
        back with the code.

        Ctrl-C does end the wait, and the producer with it. A commit that moves a group needs it twice: a member that left now could
        commit an older offset behind the transaction's.
        """
        outbox = self._live()
        outbox._native.start_end(commits)
        interruption: Optional[BaseException] = None
        wait_ms = -1
        while True:
            try:
                code = await self._outcome(outbox, wait_ms)
            except ClosedError:
                raise
            except BaseException as error:
                if isinstance(error, KeyboardInterrupt):
                    if moves_group and not isinstance(interruption, KeyboardInterrupt):
                        _log.warning("the transaction of %s is being committed; another Ctrl-C ends the wait", self._name)
                    else:
                        wait_ms = _LAST_WAIT_MS
                interruption = error
            else:
                if code is not None:
                    return code, interruption
                if wait_ms >= 0:
                    self.close()
                    return ErrorCode.CLOSED, interruption

    def _begin(self, records: Optional[Consumption[Any, Any]]) -> Transaction:
        outbox = self._live()
        if records is not None:
            records._join()
        try:
            outbox._native.begin()
        except BaseException:
            if records is not None:
                records._part(Outcome.ABORTED)
            raise
        return Transaction(outbox)

    async def _commit(self, records: Optional[Consumption[Any, Any]]) -> None:
        try:
            if records is not None:
                records._hand_over(self._live()._native)
            code, interruption = await self._end(True, moves_group=records is not None)
            if code:
                raise interruption or error_with(code, f"the transaction of {self._name} is not committed")
        except BaseException as error:
            await self._abort(records, error)
            raise
        if records is not None:
            records._part(Outcome.COMMITTED)
        if interruption is not None:
            raise interruption

    async def _abort(self, records: Optional[Consumption[Any, Any]], why: BaseException) -> None:
        try:
            code, interruption = await self._end(False)
        except ClosedError:
            code, interruption = int(ErrorCode.CLOSED), None
        if code and not isinstance(why, (FencedError, ClosedError)):
            _log.error("the transaction of %s could not be aborted: %s", self._name, ErrorCode(code).name)
        if records is not None:
            records._part(Outcome.UNKNOWN if code else Outcome.ABORTED)
            if code:
                await records._quit()
        if interruption is not None:
            raise interruption

    @contextlib.contextmanager
    def transaction(self, records: Optional[Consumption[Any, Any]] = None) -> Iterator[Transaction]:
        """Opens a transaction. The end of the `with` block commits it, and an exception aborts it.

            for batch in records.batches(1_000):
                with producer.transaction(records) as out:
                    out.send_many("invoices", map(bill, batch))

        records    what `Topic.consume` returns. The transaction commits that its group is done with the records in hand, and an abort
                   brings them again
        """
        out = self._begin(records)
        try:
            yield out
        except BaseException as error:
            finish(self._abort(records, error))
            raise
        finish(self._commit(records))

    def _live(self) -> Outbox:
        if self._outbox is None:
            raise ClosedError(ErrorCode.CLOSED, f"the producer {self._name} was closed", fatal=True)
        return self._outbox

    def close(self) -> None:
        """Ends the producer. What is open is aborted."""
        if self._outbox is not None:
            self._outbox.close()
            self._outbox = None

    def __enter__(self) -> TransactionalProducer:
        return self

    def __exit__(self, kind: Optional[type[BaseException]], error: Optional[BaseException], trace: Optional[TracebackType]) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<ottla.{type(self).__name__} {self._name}{', closed' if self._outbox is None else ''}>"
