"""The producer of a connection, and the delivery reports of its records."""

from __future__ import annotations

import collections
import itertools
import logging
import threading
import weakref
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, NamedTuple

from ottla import _native
from ottla._common.error_codes import ErrorCode
from ottla._common.hints import AttributeHints
from ottla._common.validation import milliseconds
from ottla.errors import DeliveryError, Error, TimedOutError, error_with

if TYPE_CHECKING:
    from concurrent.futures import Future

_log = logging.getLogger("ottla")

SLOW_CLOSE_SECONDS = 3  # how long a close waits before it logs the reason

# A loop takes the next step for each record or batch, and a delivery notes the latest step of any loop. So a delivery
# whose step is at least that of a loop was sent after the loop got its current records.
steps = itertools.count(1)
latest_step = [0]


def warn_of_slow_close() -> None:
    _log.warning(
        "close is waiting up to delivery.timeout.ms for records that are not stored yet; close(timeout=...) gives up "
        "sooner"
    )


def timed_out(producer: Producer | None, topic: str, timeout: float | None) -> TimedOutError:
    """The error of a wait for one record of `topic`, or for all records if that is empty."""
    if topic:
        text = f"the record was not acknowledged within {timeout} s; it may still be stored"
    else:
        text = f"not all records were acknowledged within {timeout} s; they may still be stored"
    reason = None if producer is None or producer.is_closed else producer.native.last_error(topic)
    error = TimedOutError(ErrorCode.TIMED_OUT, with_reason(text, reason), retriable=True)
    error.may_be_stored = True
    return error


class RecordMetadata(NamedTuple):
    """Where a record is stored.

    topic       the name of its topic
    partition   its partition
    offset      its offset; -1 if the broker no longer knows it

    >>> kafka.topic("orders").send(b"tea").result()
    RecordMetadata(topic='orders', partition=0, offset=0)
    """

    topic: str
    partition: int
    offset: int


def with_reason(text: str, reason: bytes | None) -> str:
    """Appends the broker's reason for rejecting a record."""
    return f"{text}: {reason.decode(errors='replace')}" if reason else text


def outcome_text(may_be_stored: bool) -> str:
    """What has become of a record that has failed."""
    return "may be stored" if may_be_stored else "was not stored"


class Delivery(_native.Delivery, AttributeHints):
    """The pending result of a send. The record is sent in the background, even if nobody waits for it.

    topic   the name of the record's topic

    >>> delivery = kafka.topic("orders").send(b"tea")
    >>> delivery.result().offset
    0
    >>> delivery.done(), delivery.exception()
    (True, None)
    """

    __slots__ = ("_is_raised", "_step")  # they may be unset, because the extension creates the object
    _producer: Producer
    _is_raised: bool
    _step: int

    def done(self) -> bool:
        """Whether the record is stored or has failed."""
        if self._code is None:
            self._producer.poll(0)
        return self._code is not None

    def result(self, timeout: float | None = None) -> RecordMetadata:
        """Waits until the record is stored, and returns its position. Sends it immediately, ignoring linger.ms."""
        error = self.exception(timeout)
        if error is not None:
            raise error
        return RecordMetadata(self.topic, self._partition, self._offset)

    def exception(self, timeout: float | None = None) -> Error | None:
        """Waits like `result`, and returns the error, or None if the record was stored.

        The error's `may_be_stored` tells whether the record can have reached a log nevertheless.

        >>> _ = kafka.create_topic("small", settings={"max.message.bytes": 1000})
        >>> kafka.topic("small").send(bytes(2000)).exception().name
        'MESSAGE_TOO_LARGE'
        """
        if self._code is None:
            self._producer.wait(self, timeout)
        self._seen = True
        if not self._code:
            return None
        text = f"topic {self.topic}: the record {outcome_text(self._may_be_stored)}"
        error = error_with(self._code, with_reason(text, self._reason))
        error.may_be_stored = self._may_be_stored
        return error

    def add_done_callback(self, callback: Callable[[Delivery], Any]) -> None:
        """Calls callback(delivery) on one of the connection's threads when done, or immediately if already done.

        >>> import queue
        >>> done = queue.Queue()
        >>> kafka.topic("orders").send(b"tea").add_done_callback(done.put)
        >>> done.get()
        <ottla.Delivery to orders: stored>
        """
        if not callable(callback):
            raise TypeError(f"callback: expects a function that takes a delivery, not {callback!r}")
        if self._call_later(callback):
            self._producer.poll_eagerly()
        else:
            callback(self)

    def future(self) -> Future[RecordMetadata]:
        """Returns it as a `concurrent.futures.Future`. The record is sent at once and cannot be cancelled."""
        from concurrent.futures import Future  # imported late, because few programs need it

        future: Future[RecordMetadata] = Future()
        future.set_running_or_notify_cancel()

        def complete(_: Delivery) -> None:
            if (error := self.exception()) is None:
                future.set_result(self.result())
            else:
                future.set_exception(error)

        self.add_done_callback(complete)
        if not future.done():
            self._producer.native.flush()
        return future

    def _on_complete(self) -> None:
        """The extension calls this when the result arrives, if the delivery has callbacks or has failed."""
        callbacks, self._callbacks = self._callbacks, None
        if self._code and not self._seen and not callbacks:
            self._producer.report_failure(self)
        self._producer.on_reported(self)
        for callback in callbacks or ():
            try:
                callback(self)
            except Exception:
                _log.exception("a delivery callback raised an exception")

    def __reduce__(self) -> tuple[Any, ...]:
        raise TypeError("a delivery belongs to its process and cannot be pickled; pickle its result() instead")

    def __repr__(self) -> str:
        state = "in flight" if self._code is None else "stored" if self._code == 0 else ErrorCode(self._code).name
        return f"<ottla.Delivery to {self.topic}: {state}>"


class Unsent:
    """Takes the place of a delivery if an event loop could not pass its record to the library."""

    def __init__(self, topic: str, error: Error) -> None:
        self.topic = topic
        self._error = error
        self._code, self._reason = error.code, error.message.encode(errors="replace")
        self._seen = self._is_raised = self._may_be_stored = False

    def done(self) -> bool:
        return True

    def result(self, timeout: float) -> RecordMetadata:
        raise self.exception(timeout)

    def exception(self, timeout: float) -> Error:
        self._seen = True
        return self._error

    def add_done_callback(self, callback: Callable[[Unsent], Any]) -> None:
        callback(self)


Report = Delivery | Unsent

# The extension keeps the state of a record in its `Delivery`, because a second object would slow down every send. Only
# the functions from here to `Producer` use that state from outside.
# ruff: disable[SLF001]


def is_pending(report: Report) -> bool:
    return report._code is None


def has_failed_unseen(report: Report) -> bool:
    """Whether it has failed, and the program has not asked for its result."""
    return bool(report._code) and not report._seen


def step_of(report: Report) -> int:
    """The latest step of any loop when the record was sent, or 0 if its producer notes none."""
    return getattr(report, "_step", 0)


def _noting_steps(native_send: Callable[..., Delivery]) -> Callable[..., Delivery]:
    def send(*record: Any) -> Delivery:
        delivery = native_send(*record)
        delivery._step = latest_step[0]
        return delivery

    return send


def _set_raised(failure: Report) -> None:
    failure._is_raised = True


def _log_failure(failure: Report) -> None:
    why = with_reason(ErrorCode(failure._code or 0).name, failure._reason)
    _log.error("a record for topic %s %s: %s", failure.topic, outcome_text(failure._may_be_stored), why)


def _is_unchecked(failure: Report) -> bool:
    return not failure._seen and not getattr(failure, "_is_raised", False)


def delivery_error(failed: list[Report]) -> DeliveryError:
    code = ErrorCode(failed[0]._code or 0)
    first = with_reason(f"the first was for topic {failed[0].topic}: {code.name}", failed[0]._reason)
    in_doubt = sum(report._may_be_stored for report in failed)
    outcome = f"have failed, of which {in_doubt} may be stored" if in_doubt else "were not stored"
    return DeliveryError(code, f"{len(failed)} records {outcome}; {first}", may_be_stored=in_doubt > 0)


# ruff: enable[SLF001]


class Producer:
    """Sends records, and completes their deliveries."""

    def __init__(self, client: _native.Client, block_ms: int, transactional_id: str = "") -> None:
        self.native = _native.Producer(client, Delivery, block_ms, transactional_id)
        self.send: Callable[..., Delivery] = self.native.send
        self.poll = self.native.poll
        self._failed: collections.deque[Report] = collections.deque(maxlen=1000)
        self._unreported: set[Report] = set()  # the extension adds failures here before it calls _on_complete()
        self._failed_lock = threading.RLock()
        self.flush_failure: Error | None = None  # the last one that a flush has raised, on any thread
        self.is_closed = False
        self._eager = threading.Event()  # set once callbacks wait for results, or the producer is closed
        self._poller = self._start_poller()

    def note_steps(self) -> None:
        """Makes deliveries record the latest step. This has a cost, so only connections with loops enable it."""
        self.send = _noting_steps(self.native.send)

    def is_busy(self) -> bool:
        self.poll(0)
        return not self.native.is_complete(self.native.close_generation())

    def drains_within(self, seconds: float) -> bool:
        return self.native.wait(None, milliseconds(seconds))

    def wait(self, delivery: Delivery | None, timeout: float | None) -> None:
        """Sends everything at once, and waits for one delivery, or for all."""
        if not self.native.wait(delivery, -1 if timeout is None else milliseconds(timeout)):
            raise timed_out(self, "" if delivery is None else delivery.topic, timeout)

    def flush(self, timeout: float | None, on_error: Callable[[list[Report]], None]) -> None:
        self.wait(None, timeout)
        self.raise_unseen(on_error)

    def raise_unseen(self, on_error: Callable[[list[Report]], None] | None = None) -> None:
        """Raises unchecked failures, once each. `on_error` receives them before another flush can return."""
        with self._failed_lock:
            unreported = self._unreported.copy()  # first, because another thread moves them to _failed
            failed = dict.fromkeys([*(self._failed.popleft() for _ in range(len(self._failed))), *unreported])
            if unseen := list(filter(_is_unchecked, failed)):
                self.mark_raised(unseen)
                if on_error is not None:
                    on_error(unseen)
                raise delivery_error(unseen)  # another one, because a traceback keeps its frames alive

    def mark_raised(self, failed: list[Report]) -> None:
        """No flush raises these again. They are still unchecked for the loops that depend on them."""
        self.flush_failure = delivery_error(failed)
        for delivery in failed:
            _set_raised(delivery)

    def flush_at_exit(self, timeout: float | None) -> None:
        """Waits for all records, because the process is exiting. Nobody could catch an error, so it is logged."""
        if not self.drains_within(SLOW_CLOSE_SECONDS if timeout is None else timeout):
            if timeout is not None:
                _log.error("the process is terminating with unacknowledged records; they may not be stored")
                return
            warn_of_slow_close()
            self.native.wait(None, -1)

    def report_failure(self, delivery: Report) -> None:
        with self._failed_lock:
            if len(self._failed) == self._failed.maxlen and _is_unchecked(self._failed[0]):
                del self._failed[1]  # the oldest stays, because the program may check all later ones
            self._failed.append(delivery)
        _log_failure(delivery)

    def on_reported(self, delivery: Delivery) -> None:
        self._unreported.discard(delivery)

    def _start_poller(self) -> threading.Thread | None:
        """Failures must be logged and callbacks called, even if no thread waits for results."""
        poller = threading.Thread(
            target=_poll_loop, args=(weakref.ref(self), self._eager), name="ottla-deliveries", daemon=True
        )
        poller.start()
        return poller

    def poll_eagerly(self) -> None:
        """Completes deliveries without delay from now on, because callbacks wait for them."""
        self._eager.set()

    def close(self) -> None:
        self.is_closed = True
        self._eager.set()
        if self._poller is not None and self._poller is not threading.current_thread():
            self._poller.join()


def _poll_loop(reference: weakref.ref[Producer], eager: threading.Event) -> None:
    while True:
        is_eager = eager.wait(1)
        producer = reference()
        if producer is None or producer.is_closed:
            return
        producer.poll(50 if is_eager else 0)
        del producer
