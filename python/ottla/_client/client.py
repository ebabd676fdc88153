"""The client behind a connection: its native client and producer, its shutdown, and common requests.

Topics, consumers and groups are built on it. Users see only the `Connection` that holds it.
"""

from __future__ import annotations

import atexit
import functools
import json
import logging
import math
import os
import threading
import time
import warnings
import weakref
from collections.abc import Callable, Collection, Mapping
from typing import Any, ClassVar, NamedTuple, Protocol

from ottla import _native
from ottla._client.child_exit import flush_when_child_exits
from ottla._client.producer import SLOW_CLOSE_SECONDS, Producer, Report, warn_of_slow_close
from ottla._client.record import Record, TopicSerdes
from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla._common.sync import run_blocking
from ottla._common.validation import NamedTopic, check_name, milliseconds
from ottla._serialization.registry import Registry
from ottla.errors import ClosedError, DeliveryError, Error, SettingError, error_with

Readable = _native.Reader | _native.Consumer | _native.Worker

_log = logging.getLogger("ottla")

_POLL_STEP_S = 0.05  # how long it may take until a wait notices a signal, stop() or close()
_MEMBERS_CLOSE_S = 5  # how long a close waits for members of groups that are still open; the cluster may be gone
_RECORDS_AT_ONCE = 65_536  # before it notices Ctrl-C

# The extension looks for this key in a `send_cache`. The producer is there while it may be used without checks.
CACHED_PRODUCER = "_cached_producer"

_open: weakref.WeakSet[Client] = weakref.WeakSet()
_lock = threading.RLock()  # two threads must not each create a connection's producer: only one would be flushed
_is_exiting = False  # the interpreter has closed the connections, and will not do that again
_inherited: list[Any] = []  # in a forked child, the objects that the parent still uses
_orphans: list[Producer] = []  # of connections that were garbage-collected with records in flight


class _Closeable(Protocol):
    def close(self) -> None: ...


class _Member(Protocol):
    async def close(self, timeout: float | None) -> None: ...
    def abandon(self) -> None: ...
    def on_flush_error(self, failed: list[Report]) -> None: ...


class Flushable(Protocol):
    """The records that must be stored before a loop acknowledges its input: a connection's, or an `OwnSends`."""

    async def flush(self) -> None: ...
    def flush_failure(self) -> Error | None: ...
    def is_sending(self) -> bool: ...


class OffsetBounds(NamedTuple):
    """For each partition: the leader, the log start offset, and the last stable offset."""

    leaders: dict[int, int]
    starts: dict[int, int]
    ends: dict[int, int]


def no_response(timeout: float | None) -> tuple[int, str]:
    return ErrorCode.TIMED_OUT, f"the cluster did not respond within {timeout:.3g} s"


class Disconnected:
    """Replaces the connection of an object that was pickled."""

    send_cache: ClassVar[dict[str, Producer]] = {}

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):
            raise AttributeError(name)
        raise Error(
            ErrorCode.INVALID_STATE, "an unpickled object has no connection; open one and get the topic from it"
        )


def _json_of(arguments: Mapping[str, Any]) -> str:
    def plain(value: Any) -> Any:
        if isinstance(value, NamedTopic):
            return value.name
        if isinstance(value, Mapping):
            return dict(value)
        raise TypeError(f"expects names, numbers, topics, and lists and dictionaries of these, not {value!r}")

    return json.dumps(arguments, default=plain)


class Client:
    """Its methods that wait are coroutines which never suspend. `before_release` may end what depends on it."""

    has_event_loop = False

    def __init__(self, settings: list[tuple[str, str]]) -> None:
        if dict(settings).get("value.deserializer", "").strip().endswith(".StringDeserializer"):
            raise SettingError(
                ErrorCode.UNSUPPORTED_SETTING,
                'value.deserializer: in Python, values are bytes unless you pass value="str" to topic() or consumer(). '
                "Remove the setting",
            )
        self.settings = settings
        self.max_block_ms = int(dict(settings).get("max.block.ms", "60000"))
        self.block_ms = self.max_block_ms  # how long a native send may block
        self.pid = -1
        self._notes_steps = False
        self.transactional_producers: weakref.WeakSet[_Closeable] = weakref.WeakSet()
        self.send_cache: dict[str, Producer] = {}
        self.before_release: Callable[[], None] | None = None
        self.is_closed = False
        self._open_client()
        with _lock:
            _open.add(self)

    def _open_client(self) -> None:
        self._native: Any = _native.Client(self.settings, _log.log)
        self._members: weakref.WeakSet[_Member] = weakref.WeakSet()  # its consumers and queues
        self.created_producer: Producer | None = None
        self.send_cache.clear()
        self._created_registry: Registry | None = None
        self.pid = os.getpid()

    @property
    def native(self) -> Any:
        if self.is_closed:
            raise ClosedError(ErrorCode.CLOSED, "the connection was closed", fatal=True)
        if self.pid != os.getpid():
            with _lock:
                if self.pid != os.getpid():
                    _inherited.append((self._native, self.created_producer))  # their threads are the parent's
                    self._open_client()
        return self._native

    @property
    def _cached_producer(self) -> Producer | None:
        return self.send_cache.get(CACHED_PRODUCER)

    @property
    def producer(self) -> Producer:
        if (cached := self.send_cache.get(CACHED_PRODUCER)) is not None:
            return cached
        with _lock:
            client = self.native  # raises if it is closed, and opens another one in a forked child
            flush_when_child_exits(_flush_connections)
            if self.created_producer is None:
                self.created_producer = Producer(client, self.block_ms)
                if self._notes_steps:
                    self.created_producer.note_steps()
            self.send_cache[CACHED_PRODUCER] = self.created_producer
            return self.created_producer

    def note_steps(self) -> None:
        with _lock:
            self._notes_steps = True
            if self.created_producer is not None:
                self.created_producer.note_steps()

    @property
    def registry(self) -> Registry:
        with _lock:
            client = self.native
            if self._created_registry is None:
                self._created_registry = Registry(client, self.max_block_ms, dict(self.settings))
            return self._created_registry

    # --- Shutdown

    def flush_blocking(self, timeout: float | None = None) -> None:
        if self.created_producer is not None and self.pid == os.getpid() and not self.is_closed:
            self.created_producer.flush(timeout, self._on_flush_error)

    def _on_flush_error(self, failed: list[Report]) -> None:
        for member in self.members():
            member.on_flush_error(failed)

    def flush_failure(self) -> Error | None:
        """The last failure that a flush raised. Only one flush raises it, but others may depend on its records."""
        return None if self.created_producer is None else self.created_producer.flush_failure

    def is_sending(self) -> bool:
        """Whether a flush would have to wait."""
        producer = self.send_cache.get(CACHED_PRODUCER)
        return producer is not None and producer.is_busy()

    def close(self, timeout: float | None = None) -> None:
        if self.is_closed:
            return
        try:
            producer = self._cached_producer
            if timeout is None and producer is not None and not producer.drains_within(SLOW_CLOSE_SECONDS):
                warn_of_slow_close()
            self.flush_blocking(timeout)
            run_blocking(self.close_members(timeout))
            with _lock:
                self.is_closed = True
                producer = self.send_cache.pop(CACHED_PRODUCER, None)
            if producer is not None:
                producer.flush(timeout, self._on_flush_error)  # what callbacks and other threads have sent meanwhile
        finally:
            self.release()

    def members(self) -> list[_Member]:
        with _lock:
            return list(self._members) if self.pid == os.getpid() else []

    def members_in_process(self) -> list[_Member]:
        """The group members of all connections in this process to the same servers."""
        servers = dict(self.settings).get("bootstrap.servers")
        with _lock:
            same = [other for other in list(_open) if dict(other.settings).get("bootstrap.servers") == servers]
        return [member for other in same for member in other.members()]

    def add_member(self, member: _Member) -> None:
        with _lock:
            self._members.add(member)

    async def close_members(self, timeout: float | None) -> None:
        deadline = monotonic() + (_MEMBERS_CLOSE_S if timeout is None else timeout)
        for member in self.members():
            try:
                await member.close(max(0, deadline - monotonic()))
            except DeliveryError:
                raise
            except Error as error:  # the records that are not committed come again
                _log.error("%s", error)
            except Exception:
                _log.exception("a rebalance listener raised an exception")

    def flush_at_exit(self, timeout: float | None) -> None:
        """Any thread may call this when the process exits."""
        if self.created_producer is not None:
            self.created_producer.flush_at_exit(timeout)

    def release(self) -> None:
        """Closes the connection without a flush."""
        try:
            if self.before_release is not None:
                self.before_release()
        finally:
            self.before_release = None
            self._release()

    def _release(self) -> None:
        _open.discard(self)
        self.is_closed = True
        for member in self.members():
            member.abandon()
        if self.pid == os.getpid() and self.created_producer is not None:
            self.created_producer.close()
        for producer in list(self.transactional_producers):
            producer.close()
        if self.pid == os.getpid() and self._created_registry is not None:
            self._created_registry.native.close()  # records keep it for its schemas, but not the client
        self.send_cache.clear()
        self.created_producer = self._created_registry = self._native = None

    def keep_open_at_exit(self) -> None:
        """Its owner closes it, because a thread may still use it when the interpreter exits."""
        _open.discard(self)

    def __reduce__(self) -> str | tuple[Any, ...]:
        raise TypeError(
            "a connection belongs to its process and cannot be pickled; open a new one in the other process"
        )

    def __repr__(self) -> str:
        servers = dict(self.settings)["bootstrap.servers"]
        return f"<ottla.Connection to {servers}{', closed' if self.is_closed else ''}>"

    def __del__(self) -> None:
        # An object without is_closed never opened a connection.
        if getattr(self, "is_closed", True) or self.pid != os.getpid():
            return
        if _is_exiting:
            self.flush_at_exit(None)
        warnings.warn(f"unclosed {self!r}", ResourceWarning, stacklevel=2, source=self)
        _orphans[:] = [producer for producer in _orphans if producer.is_busy()]
        if self.created_producer is not None and self.created_producer.is_busy():
            _orphans.append(self.created_producer)  # its records are still sent

    # --- The methods that block. `ottla.aio` overrides them (see _common/sync.py).

    async def run(self, operation: Callable[..., None], *args: Any, timeout: float | None = None) -> tuple[int, str]:
        """Starts a library operation, and returns the error code and the text of its result."""
        queue = _native.Queue(1)
        operation(*args, queue, 0)
        results = queue.poll(-1 if timeout is None else milliseconds(timeout))
        return results[0][1:] if results else no_response(timeout)

    async def poll_once[T](self, source: Readable, poll: Callable[[int], T], seconds: float) -> T:
        """Returns poll(wait_ms). If the result is empty, part of the wait time has elapsed."""
        return poll(math.ceil(min(seconds, _POLL_STEP_S) * 1000))

    async def send_all(self, producer: Producer, sending: _native.Sending, waits: bool) -> None:
        """With `waits`, returns only when every record has a result, and stops sending at the first failure."""
        while sending.send(_RECORDS_AT_ONCE) and not (waits and sending.has_failed()):
            pass
        if waits:
            sending.wait(-1)

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    async def drains_within(self, timeout: float) -> bool:
        """Waits like a flush, but leaves the failures for the next flush to raise."""
        producer = self._cached_producer
        return producer is None or producer.drains_within(timeout)

    async def flush(self) -> None:
        self.flush_blocking()

    async def flush_topic(self, topic: str) -> None:
        """Waits at least for the records that were sent to this topic."""
        self.flush_blocking()

    async def call[T](self, function: Callable[[], T]) -> T:
        """Calls a function that waits for the schema registry."""
        return function()

    # --- Requests

    async def result(self, operation: Callable[..., None], *args: Any, timeout: float | None = None) -> str:
        code, text = await self.run(operation, *args, timeout=timeout)
        if code:
            raise error_with(code, text)
        return text

    async def poll_reader(
        self, reader: _native.Reader, topic: TopicSerdes, *, blocks: bool = False
    ) -> list[Record[Any, Any]] | None:
        """Returns the next records, or None at the end. With `blocks`, it works without the connection's event loop."""
        poll_once = functools.partial(Client.poll_once, self) if blocks else self.poll_once
        while not reader.at_end():
            _ = self.native  # raises if it is closed
            if records := await poll_once(reader, functools.partial(reader.poll, Record, topic), math.inf):
                return records
        return None

    async def run_admin(self, operation: str, arguments: str, timeout_ms: int) -> tuple[int, str]:
        return await self.run(self.native.admin, operation, arguments, timeout_ms)

    async def load_schemas(self, topic: TopicSerdes, records: Collection[Record[Any, Any]]) -> None:
        """Fetches the schemas that these records of a typed topic refer to, so that decoding needs no request."""
        for loader in topic.schema_loaders(records) if records else ():
            await self.call(loader)

    async def request(self, api: str, body: Mapping[str, Any] | None, to: str = "", timeout: float = 30) -> Any:
        code, text = await self.run(self.native.request, api, _json_of(body or {}), to, milliseconds(timeout))
        if code:
            raise error_with(code, f"{api}: {text or ErrorCode(code).name.lower().replace('_', ' ')}")
        return json.loads(text)

    async def admin(self, operation: str, timeout: float = 30, /, **arguments: Any) -> Any:
        """Runs an operation of docs/reference/admin.md. The library retries it until the timeout."""
        code, text = await self.run_admin(operation, _json_of(arguments), milliseconds(timeout))
        if code:
            raise error_with(code, text)
        return json.loads(text)

    async def describe_topic(self, topic: str, timeout: float = 30) -> Any:
        return (await self.admin("metadata", timeout, topics=[topic]))["topics"][0]

    async def list_offsets(self, topic: str, *timestamps: int | str, **arguments: Any) -> Any:
        """The topic's description, in which each partition has an offset for each timestamp."""
        return (await self.admin("list_offsets", topics=[topic], timestamps=timestamps, **arguments))["topics"][0]

    async def offsets_at(self, topic: str, timestamp: int | str, **arguments: Any) -> dict[int, int]:
        """Returns the first offset at or after the timestamp in each partition, or -1 if all records are older."""
        found = await self.list_offsets(topic, timestamp, **arguments)
        return {listed["partition"]: listed["offsets"][0] for listed in found["partitions"]}

    async def offset_bounds(self, topic: str, only: int | None = None) -> OffsetBounds:
        check_name("topic", topic)
        bounds = OffsetBounds({}, {}, {})
        for listed in (await self.list_offsets(topic, "earliest", "latest", partition=only))["partitions"]:
            index = listed["partition"]
            bounds.leaders[index] = listed["leader"]
            bounds.starts[index], bounds.ends[index] = listed["offsets"]
        return bounds


@atexit.register
def close_connections() -> None:
    """Sends the buffered records when the interpreter exits."""
    global _is_exiting
    _is_exiting = True
    for client in list(_open):
        if client.pid == os.getpid():
            try:
                client.close()
            except Error:
                pass  # it was logged
    _flush_connections(None)


def _flush_connections(timeout: float | None) -> None:
    """Waits for the records of all connections. Failures are logged."""
    deadline = monotonic() + (timeout or 0)
    with _lock:
        flushes = [client.flush_at_exit for client in list(_open) if client.pid == os.getpid()]
    for flush in (*flushes, *(producer.flush_at_exit for producer in _orphans)):
        flush(None if timeout is None else max(0, deadline - monotonic()))


def _after_fork() -> None:
    global _lock
    _lock = threading.RLock()  # a thread of the parent may have held it
    for client in _open:
        client.send_cache.clear()
    _inherited.extend(_orphans)
    _orphans.clear()


os.register_at_fork(after_in_child=_after_fork)
