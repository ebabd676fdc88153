"""What `Consumer`, `Consumption` and `Queue` share.

Only the library tracks which records a consumer has returned. They are "current" until `advance()`, "processed" after
that, and acknowledged by `ack_processed()`. Python stores no records or offsets. If an exception occurs before the
records reach the caller, `rewind()` returns the current records to the library.
"""

from __future__ import annotations

import contextlib
import logging
import threading
from collections.abc import Callable
from typing import Any, Self

from ottla import _native
from ottla._client.client import Client, Flushable, Readable
from ottla._client.producer import Report
from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla._common.sync import blocking
from ottla.errors import ClosedError, Error

_log = logging.getLogger("ottla")

COMMIT_MS = 5000  # how long a commit retries
_INTERRUPTED_CLOSE_S = 1  # how long a close waits for the cluster after Ctrl-C or a cancellation


class Member:
    """A consumer or a queue's worker as its client sees it. It belongs to the thread that reads."""

    _factory = "consume()"
    _handle: Any

    def __init__(self, client: Client, group: str | None, sends: Flushable | None = None) -> None:
        """It acknowledges only when `sends` are stored. By default, these are all records that the client sends."""
        self.client = client
        self.sends: Flushable = client if sends is None else sends
        self.group = group
        self.name = "this consumer" if group is None else f"group {group}"
        self.is_closed = False
        self.is_stopped = False
        self.is_polling = False  # the current records are not the caller's yet
        self._thread: int | None = None

    @property
    def native(self) -> Any:
        if (handle := self._handle) is None:
            raise self._closed_error()
        return handle

    def _closed_error(self) -> ClosedError:
        text = f"{self.name}: this member has left the group because it or its connection was closed"
        return ClosedError(ErrorCode.CLOSED, text, fatal=True)

    def check_usable(self) -> None:
        if self.is_closed:
            raise self._closed_error()
        current = threading.get_ident()
        if self._thread is None:
            self._thread = current
        if self._thread != current:
            text = f"{self.name}: another thread is reading these records; each thread needs its own {self._factory}"
            raise Error(ErrorCode.INVALID_STATE, text)

    def _open(self, native: Readable) -> None:
        self._handle = native
        self.client.add_member(self)

    async def poll_until[T](self, poll: Callable[[int], T], deadline: float) -> T | None:
        """Calls poll(wait_ms) until it has a result. Returns None at the deadline, at the end, and after stop()."""
        while True:
            self.check_usable()
            if self.is_stopped:
                return None
            left = max(0, deadline - monotonic())
            if found := await self.client.poll_once(self.native, poll, left):
                return found
            if not left or self.native.at_end():
                return None

    async def _prepare_close(self) -> None:
        raise NotImplementedError

    async def close(self, timeout: float | None = None) -> None:
        """Any thread may call this. It ends a wait for records."""
        if self.is_closed:
            return
        close = self.native.close
        self.is_closed = self.is_stopped = True
        try:
            await self._prepare_close()
        except BaseException as error:
            # An error of the commit must not hide this one.
            limit = timeout if isinstance(error, Exception) and not self.client.is_closed else _INTERRUPTED_CLOSE_S
            await self.client.run(close, timeout=limit)
            raise
        await self.client.result(close, timeout=timeout)
        self._drop_handle()  # not earlier, because that would cancel the commit

    def _drop_handle(self) -> None:
        """The handle keeps the client's thread and sockets. A call on another thread has its own reference to it."""
        self._handle = None

    def on_flush_error(self, failed: list[Report]) -> None:
        """Called on any thread when a blocking flush raises these failures. No other flush will raise them."""

    def abandon(self) -> None:
        """Leaves the group without acknowledging more, and without waiting."""
        if not self.is_closed:
            self.is_closed = self.is_stopped = True
            self.native.close(_native.Queue(1), 0)

    def __reduce__(self) -> tuple[Any, ...]:
        raise TypeError("a group member belongs to its process and cannot be pickled; pickle its records instead")


class Polling:
    """Guards the time until the caller receives the records. If the poll raises or is cancelled, nobody gets them."""

    def __init__(self, member: Member) -> None:
        self._member = member

    def __enter__(self) -> None:
        self._member.is_polling = True

    def __exit__(self, kind: type[BaseException] | None, *_: Any) -> None:
        self._member.is_polling = False
        if kind is not None:
            with contextlib.suppress(ClosedError):
                self._member.native.rewind(False)


class BaseConsumer:
    """A consumer belongs to the thread that reads, and leaves its group at the end of the `with` block."""

    _member: Member

    @blocking
    async def close(self) -> None:
        """Commits the acknowledged records, and leaves the group."""
        await self._member.close()

    def __reduce__(self) -> tuple[Any, ...]:
        return self._member.__reduce__()

    def __enter__(self: Self) -> Self:
        return self

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        try:
            self.close()
        except Error as close_error:
            if error is None:
                raise
            _log.error("%s", close_error)  # it must not hide the error that ends the block
