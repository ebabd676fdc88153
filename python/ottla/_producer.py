"""What becomes of records that are sent."""

from __future__ import annotations

import collections
import logging
import threading
import weakref
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, NamedTuple, Optional

from ottla import _native
from ottla.checks import milliseconds
from ottla.codes import ErrorCode
from ottla.errors import DeliveryError, Error, TimedOutError, error_with
from ottla.guesses import Guessed

if TYPE_CHECKING:
    from concurrent.futures import Future

    from ottla.connection import Connection

_log = logging.getLogger("ottla")
QUIET_SECONDS = 3  # how long a close waits before it says why


def tell_of_slow_close() -> None:
    _log.warning("closing waits for records that are not stored yet, for up to delivery.timeout.ms; close(timeout=...) gives up sooner")


class Stored(NamedTuple):
    """Where a record is stored. The offset is -1 if the broker does not know it any more."""

    topic: str
    partition: int
    offset: int


class Delivery(_native.Delivery, Guessed):
    """A record on its way. It is sent in the background, also if nobody waits for it."""

    __slots__ = ()

    def done(self) -> bool:
        """Whether it is stored or has failed."""
        if self._code is None:
            self._outbox.settle(0)
        return self._code is not None

    def result(self, timeout: Optional[float] = None) -> Stored:
        """Waits until the record is stored, and says where. The record is sent at once, without waiting for linger.ms."""
        error = self.exception(timeout)
        if error is not None:
            raise error
        return Stored(self.topic, self._partition, self._offset)

    def exception(self, timeout: Optional[float] = None) -> Optional[Error]:
        """Waits like `result`, and returns the error; None if the record is stored."""
        if self._code is None:
            self._outbox.wait(self, timeout, "the record was not acknowledged")
        self._seen = True
        return error_with(self._code, f"topic {self.topic}: the record is not stored") if self._code else None

    def add_done_callback(self, callback: Callable[[Delivery], Any]) -> None:
        """Calls callback(delivery) when it is done: on a thread of the connection, or at once if it is done already."""
        if not callable(callback):
            raise TypeError(f"callback: expects a function of a delivery, not {callback!r}")
        if self._call_later(callback):
            self._outbox.watch()
        else:
            callback(self)

    def future(self) -> Future[Stored]:
        """The same as a standard future, for `concurrent.futures.wait` and its like. The record is sent at once, and cannot be cancelled."""
        from concurrent.futures import Future  # only now, because few need it

        future: Future[Stored] = Future()
        future.set_running_or_notify_cancel()

        def settle(_: Delivery) -> None:
            if (error := self.exception()) is None:
                future.set_result(self.result())
            else:
                future.set_exception(error)

        self.add_done_callback(settle)
        if not future.done():
            self._outbox._native.flush()
        return future

    def _settled(self) -> None:
        """Called when the result is there, if the delivery has callbacks or has failed."""
        callbacks, self._callbacks = self._callbacks, None
        if self._code and not self._seen and not callbacks:
            self._outbox.failed(self)
        for callback in callbacks or ():
            try:
                callback(self)
            except Exception:
                _log.exception("a callback of a delivery has raised")

    def __reduce__(self) -> tuple[Any, ...]:
        raise TypeError("a delivery belongs to its process and cannot be pickled; what its result() returns can")

    def __repr__(self) -> str:
        state = "under way" if self._code is None else "stored" if self._code == 0 else ErrorCode(self._code).name
        return f"<ottla.Delivery to {self.topic}: {state}>"


class Outbox:
    """The records of a connection that are under way."""

    def __init__(self, connection: Connection, transactional_id: str = "") -> None:
        self._native = _native.Writer(connection._client, Delivery, connection._block_ms, transactional_id)
        self.send = self._native.send
        self.send_many = self._native.send_many
        self.send_table = self._native.send_table
        self.settle = self._native.settle
        self._failed: collections.deque[Delivery] = collections.deque(maxlen=1000)
        self._closed = False
        self._calls = threading.Event()  # callbacks wait for results, or it is closed
        self._watcher = self._start_watcher()

    def is_busy(self) -> bool:
        return not self._native.wait(None, 0)

    def empties_within(self, seconds: float) -> bool:
        self._native.flush()
        return self._native.wait(None, milliseconds(seconds))

    def wait(self, delivery: Optional[Delivery], timeout: Optional[float], why: str) -> None:
        """Sends everything at once, and waits for a delivery, or for all."""
        self._native.flush()
        if not self._native.wait(delivery, -1 if timeout is None else milliseconds(timeout)):
            raise TimedOutError(ErrorCode.TIMED_OUT, f"{why} within {timeout} s; it may still be stored", retriable=True)

    def flush(self, timeout: Optional[float] = None) -> None:
        self.wait(None, timeout, "not all records were acknowledged")
        unread = [one for one in self._failed if not one._seen]
        self._failed.clear()
        if unread:
            code = ErrorCode(unread[0]._code or 0)
            raise DeliveryError(code, f"{len(unread)} records are not stored; the first was for topic {unread[0].topic}: {code.name}")

    def drain(self, timeout: Optional[float]) -> None:
        """Waits for all records, because the process ends. Nobody could catch an error, so it is logged."""
        if not self.empties_within(QUIET_SECONDS if timeout is None else timeout):
            if timeout is not None:
                _log.error("the process is terminated with records that are not acknowledged; they may not be stored")
                return
            tell_of_slow_close()
            self._native.wait(None, -1)

    def failed(self, delivery: Delivery) -> None:
        self._failed.append(delivery)
        _log.error("a record for topic %s is not stored: %s", delivery.topic, ErrorCode(delivery._code or 0).name)

    def _start_watcher(self) -> Optional[threading.Thread]:
        """Somebody has to learn of failures, and call callbacks, also when no thread waits for results."""
        watcher = threading.Thread(target=_watch, args=(weakref.ref(self), self._calls), name="ottla-deliveries", daemon=True)
        watcher.start()
        return watcher

    def watch(self) -> None:
        """Hands out results at once from now on, because callbacks wait for them."""
        self._calls.set()

    def close(self) -> None:
        self._closed = True
        self._calls.set()
        if self._watcher is not None and self._watcher is not threading.current_thread():
            self._watcher.join()


def _watch(reference: weakref.ref[Outbox], calls: threading.Event) -> None:
    while True:
        hurries = calls.wait(1)
        outbox = reference()
        if outbox is None or outbox._closed:
            return
        outbox.settle(50 if hurries else 0)
        del outbox
