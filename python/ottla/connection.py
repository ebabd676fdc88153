"""A connection to a cluster: Ottla, Apache Kafka, or any other that speaks Kafka's protocol."""

from __future__ import annotations

import atexit
import json
import os
import threading
import time
import warnings
import weakref
from collections.abc import Callable, Coroutine, Mapping
from types import TracebackType
from typing import Any, Literal, Optional, TypeVar, Union, overload

from ottla import _native
from ottla.checks import check_name, check_whole, milliseconds
from ottla.codecs import CodecPair, CodecSpec
from ottla.codes import ErrorCode
from ottla.consumer import Consumer
from ottla.consuming import tell_of_late
from ottla.delivery import QUIET_SECONDS, Outbox, tell_of_slow_close
from ottla.display import Page, Shown
from ottla.ending import flush_when_child_ends
from ottla.errors import ClosedError, Error, NotConnectedError, TopicExistsError, UnknownTopicError, error_with
from ottla.group import Group
from ottla.guesses import Guessed, guessed
from ottla.pages import cluster_page
from ottla.record import Record
from ottla.settings import SettingValue, pairs_of, read_properties, text_of
from ottla.topic import Topic
from ottla.transactions import TransactionalProducer
from ottla.waiting import blocking, finish

T = TypeVar("T")
V = TypeVar("V")
LIST_SECONDS = 6  # time enough for a silent broker to be fenced, and for a second attempt

_open: weakref.WeakSet[Connection] = weakref.WeakSet()
_opening = threading.RLock()  # two threads must not each make what a connection has once: only one would be flushed
_is_ending = False  # the interpreter has closed the connections, and will not do that again


class Topics(Guessed):
    """What one can do with a cluster. `Connection` and `Cluster` offer it alike."""

    def _connect(self) -> Connection:
        raise NotImplementedError

    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: Literal["bytes"] = ...) -> Topic[str, bytes]: ...
    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: Literal["str"]) -> Topic[str, str]: ...
    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: Literal["int"]) -> Topic[str, int]: ...
    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: Literal["float"]) -> Topic[str, float]: ...
    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: CodecPair[V]) -> Topic[str, V]: ...
    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: CodecSpec) -> Topic[str, Any]: ...
    @overload
    def topic(self, name: str, *, key: CodecSpec, value: Literal["bytes"] = ...) -> Topic[Any, bytes]: ...
    @overload
    def topic(self, name: str, *, key: CodecSpec, value: Literal["str"]) -> Topic[Any, str]: ...
    @overload
    def topic(self, name: str, *, key: CodecSpec, value: Literal["int"]) -> Topic[Any, int]: ...
    @overload
    def topic(self, name: str, *, key: CodecSpec, value: Literal["float"]) -> Topic[Any, float]: ...
    @overload
    def topic(self, name: str, *, key: CodecSpec, value: CodecPair[V]) -> Topic[Any, V]: ...
    @overload
    def topic(self, name: str, *, key: CodecSpec, value: CodecSpec) -> Topic[Any, Any]: ...
    def topic(self, name: str, *, key: CodecSpec = "str", value: CodecSpec = "bytes") -> Topic[Any, Any]:
        """Returns a topic to send to and to read from.

        key, value   how they become bytes: "bytes", "str", "json", "int" or "float" (Java's Long and Double), or a pair of functions
                     (encode, decode)
        """
        return Topic(self._connect(), name, key, value)

    @blocking
    @guessed
    async def create_topic(
        self, name: str, partitions: Optional[int] = None, *, replication_factor: Optional[int] = None, settings: Optional[Mapping[str, SettingValue]] = None,
        exist_ok: bool = False,
    ) -> None:
        """Creates a topic. Numbers that are not given are the cluster's. Raises a TopicExistsError, unless `exist_ok`."""
        connection = self._connect()
        check_name("topic", name)
        check_whole("partitions", partitions, 1)
        check_whole("replication_factor", replication_factor, 1)
        if not isinstance(settings or {}, Mapping):
            raise TypeError(f"settings must be a dictionary, not {type(settings).__name__}")
        configs = [{"name": key, "value": text_of(key, value)} for key, value in (settings or {}).items() if value is not None]
        topic = {"name": name, "numPartitions": partitions or -1, "replicationFactor": replication_factor or -1, "configs": configs}

        async def ask() -> None:
            told = (await connection._request("CreateTopics", {"topics": [topic], "timeoutMs": 30_000}))["topics"][0]
            connection._check(told["errorCode"], f"topic {name}", told.get("errorMessage"))

        try:
            await connection._insist(ask)
        except TopicExistsError:
            if not exist_ok:
                raise
        await connection._see(name, True)

    @blocking
    async def delete_topic(self, name: str, *, missing_ok: bool = False) -> None:
        """Deletes a topic with all its records."""
        connection = self._connect()
        told = (await connection._request("DeleteTopics", {"topics": [{"name": name}], "timeoutMs": 30_000}))["responses"][0]
        if not (missing_ok and told["errorCode"] == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION):
            connection._check(told["errorCode"], f"topic {name}", told.get("errorMessage"))
        await connection._see(name, False)

    @blocking
    async def topics(self, *, internal: bool = False) -> list[str]:
        """The names of all topics, sorted; with `internal` also those that the cluster keeps for itself."""
        told = (await self._connect()._request("Metadata", {"topics": None}))["topics"]
        return sorted(topic["name"] for topic in told if internal or not topic["isInternal"])

    @blocking
    async def groups(self) -> list[str]:
        """The names of all groups, sorted. If some may be missing because a broker is away, a RuntimeWarning names it."""
        connection = self._connect()
        end = time.monotonic() + LIST_SECONDS  # until then another broker may take its groups
        while True:
            names, missing = await connection._insist(connection._list_groups)
            if not missing or time.monotonic() >= end:
                break
            await connection._pause(0.1)
        if missing:
            warnings.warn(f"the list of groups may be incomplete: {'; '.join(missing)}", RuntimeWarning, stacklevel=1)
        return sorted(names)

    def group(self, name: str) -> Group:
        """Returns a consumer group, to ask how far it has read."""
        return Group(self._connect(), name)

    @guessed
    def consumer(self, group: Optional[str] = None, *, key: CodecSpec = "str", value: CodecSpec = "bytes", by_hand: bool = False) -> Consumer[Any, Any]:
        """Returns a consumer that you steer: `subscribe()` or `assign()` says what it reads. `Topic.consume` is simpler.

            with kafka.consumer() as consumer:
                consumer.assign([("orders", 0)])
                consumer.seek(("orders", 0), "-1h")
                records = consumer.poll()

        group        keeps its offsets; without one nothing is committed
        key, value   how they become bytes, as for `topic()`
        by_hand      True: only `commit()` commits, and not the next `poll()`
        """
        return Consumer(self._connect(), group, key, value, by_hand)

    def transactional(self, name: str) -> TransactionalProducer:
        """Returns a producer of transactions, and fences an older one of this name: what that left open is aborted.

            with kafka.transactional("billing-1") as producer:
                with producer.transaction() as out:
                    out.send("invoices", b"...")
        """
        connection = self._connect()
        producer = TransactionalProducer(connection, name)
        try:
            finish(producer._open(connection._block_ms))
        except BaseException:
            producer.close()
            raise
        return producer

    @blocking
    async def request(self, api: str, body: Optional[Mapping[str, Any]] = None, *, to: str = "", timeout: float = 30) -> Any:
        """Sends any request of Kafka's protocol, and returns the answer, both as dictionaries with Kafka's names.

            connection.request("DescribeGroups", {"groups": ["billing"]}, to="group billing")

        to    who gets it: any broker, "broker 2", "partition 0 of orders" (its leader), "group ID" or "transaction ID" (its coordinator)

        Raises an Error if no answer comes. What the broker refuses is in the answer.
        """
        return await self._connect()._request(api, body, to, timeout)


class Connection(Topics, Shown):
    """A connection to a cluster; `ottla.connect` makes it. Any thread may use it.

    A forked child gets a connection of its own when it uses this one. Records that were under way stay with the parent.

    Records that are under way are sent when the interpreter or a child of `multiprocessing` ends, and a failure is logged then. A child
    that is terminated, as `with Pool()` does it, goes on sending for up to five seconds, unless it handles SIGTERM itself. Nothing is
    sent or logged after `os._exit`, or another signal that ends the process: call `flush()` before.
    """

    def __init__(self, settings: list[tuple[str, str]]) -> None:
        self._settings = settings
        self._block_ms = int(dict(settings).get("max.block.ms", "60000"))
        self._process = -1
        self._producers: weakref.WeakSet[TransactionalProducer] = weakref.WeakSet()
        self._closed = False
        self._open()
        with _opening:
            _open.add(self)

    def _open(self) -> None:
        self._native: Any = _native.Client(self._settings, tell_of_late)
        self._made_outbox: Optional[Outbox] = None
        self._live_outbox: Optional[Outbox] = None  # the same while it may be used without another look
        self._process = os.getpid()

    def _connect(self) -> Connection:
        return self

    @property
    def _client(self) -> Any:
        if self._closed:
            raise ClosedError(ErrorCode.CLOSED, "the connection was closed", fatal=True)
        if self._process != os.getpid():
            with _opening:
                if self._process != os.getpid():
                    _inherited.append((self._native, self._made_outbox))  # the threads behind them are the parent's
                    self._open()
        return self._native

    @property
    def _outbox(self) -> Outbox:
        with _opening:
            _ = self._client  # raises if it is closed, and opens another one in a forked child
            flush_when_child_ends(_flush_connections)
            if self._made_outbox is None:
                self._made_outbox = Outbox(self)
            self._live_outbox = self._made_outbox
            return self._made_outbox

    def flush(self, timeout: Optional[float] = None) -> None:
        """Waits until all records that were sent are stored. Raises a DeliveryError if some are not and nobody has looked at them."""
        if self._made_outbox is not None and self._process == os.getpid() and not self._closed:
            self._made_outbox.flush(timeout)

    def close(self, timeout: Optional[float] = None) -> None:
        """Waits for the records that are under way, and ends the connection.

        Without a `timeout` it waits until they are stored or have failed, which takes up to delivery.timeout.ms.
        """
        if self._closed:
            return
        try:
            if timeout is None and self._live_outbox is not None and not self._live_outbox.empties_within(QUIET_SECONDS):
                tell_of_slow_close()
            self.flush(timeout)
            with _opening:
                self._closed = True
                outbox, self._live_outbox = self._live_outbox, None
            if outbox is not None:
                outbox.flush(timeout)  # what callbacks and other threads have sent meanwhile
        finally:
            self._end()

    def _flush_last(self, timeout: Optional[float]) -> None:
        """For the end of a process, from any thread."""
        if self._made_outbox is not None:
            self._made_outbox.drain(timeout)

    def _end(self) -> None:
        _open.discard(self)
        self._closed = True
        if self._process == os.getpid() and self._made_outbox is not None:
            self._made_outbox.close()
        for producer in list(self._producers):
            producer.close()
        self._made_outbox = self._live_outbox = self._native = None

    def __enter__(self) -> Connection:
        return self

    def __del__(self) -> None:
        # An object without _closed never opened a connection.
        if getattr(self, "_closed", True) or self._process != os.getpid():
            return
        if _is_ending:
            self._flush_last(None)
        warnings.warn(f"unclosed {self!r}", ResourceWarning, stacklevel=2, source=self)
        _orphans[:] = [outbox for outbox in _orphans if outbox.is_busy()]
        if self._made_outbox is not None and self._made_outbox.is_busy():
            _orphans.append(self._made_outbox)  # its records are sent all the same

    def __exit__(self, kind: Optional[type[BaseException]], error: Optional[BaseException], trace: Optional[TracebackType]) -> None:
        if error is None:
            self.close()
            return
        try:
            self.close()
        except Error:
            pass  # it was logged, and must not hide the error that ends the block

    def _page(self) -> Page:
        return finish(cluster_page(self, f"Cluster at {dict(self._settings)['bootstrap.servers']}"))

    def __repr__(self) -> str:
        return f"<ottla.Connection to {dict(self._settings)['bootstrap.servers']}{', closed' if self._closed else ''}>"

    def __reduce__(self) -> Union[str, tuple[Any, ...]]:
        raise TypeError("a connection belongs to its process and cannot be pickled; open another one there")

    # --- Requests

    # The ways to wait (ottla/_sync.py).
    async def _call(self, api: str, body: str, to: str, timeout_ms: int) -> tuple[int, str]:
        return self._client.call(api, body, to, timeout_ms)  # type: ignore[no-any-return]

    async def _pause(self, seconds: float) -> None:
        time.sleep(seconds)

    async def _take(self, reader: _native.Reader, topic: Topic[Any, Any]) -> Optional[list[Record[Any, Any]]]:
        return reader.take(Record, topic, -1)

    async def _flush(self) -> None:
        self.flush()

    async def _request(self, api: str, body: Optional[Mapping[str, Any]], to: str = "", timeout: float = 30) -> Any:
        code, text = await self._call(api, json.dumps(body or {}), to, milliseconds(timeout))
        if code:
            raise error_with(code, f"{api}: {text or ErrorCode(code).name.lower().replace('_', ' ')}")
        return json.loads(text)

    def _check(self, code: int, about: str, text: Optional[str] = None) -> None:
        if code:
            raise error_with(code, f"{about}: {text or _meanings()[code]}")

    async def _list_groups(self) -> tuple[set[str], list[str]]:
        """The groups that brokers coordinate, and why others may be missing."""
        metadata = await self._request("Metadata", {"topics": [{"name": "__consumer_offsets"}], "allowAutoTopicCreation": False})
        partitions = metadata["topics"][0]["partitions"]
        down = {number for partition in partitions if partition["leaderId"] < 0 for number in partition["offlineReplicas"]}
        missing = [f"broker {number} is down" for number in sorted(down)]
        # A fenced broker is listed for a while, so only the leaders are asked, unless the user may not see them.
        leaders = {partition["leaderId"] for partition in partitions} - {-1}
        names: set[str] = set()
        for number in sorted(leaders if partitions else (broker["nodeId"] for broker in metadata["brokers"])):
            to = f"broker {number}"
            try:
                told = await self._request("ListGroups", None, to, LIST_SECONDS * 2 / 3)
            except Error as error:
                if not error.retriable:
                    raise
                missing.append(f"{to} does not answer")
                continue
            self._check(told["errorCode"], to)
            names.update(group["groupId"] for group in told["groups"])
        return names, missing

    async def _describe(self, topic: str) -> Any:
        told = (await self._request("Metadata", {"topics": [{"name": topic}], "allowAutoTopicCreation": False}))["topics"][0]
        if told["errorCode"] == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
            raise UnknownTopicError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"there is no topic {topic}")
        self._check(told["errorCode"], f"topic {topic}")
        return told

    async def _find_or_create(self, topic: str) -> None:
        """Raises an UnknownTopicError if there is no such topic, and the cluster does not create it (auto.create.topics.enable)."""
        try:
            await self._describe(topic)
        except UnknownTopicError:
            told = (await self._request("Metadata", {"topics": [{"name": topic}], "allowAutoTopicCreation": True}))["topics"][0]
            if told["errorCode"] == ErrorCode.TOPIC_AUTHORIZATION_FAILED:
                raise error_with(told["errorCode"], f"there is no topic {topic}, and this user may not create it") from None
            await self._see(topic, True, 2)
            await self._describe(topic)

    async def _see(self, topic: str, exists: bool, patience: float = 10) -> None:
        """Waits until brokers know that a topic has come or gone: Kafka's learn it a moment after the answer."""
        end = time.monotonic() + patience
        while time.monotonic() < end:
            try:
                await self._describe(topic)
                is_there = True
            except Error as error:
                is_there = error.code != ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
            if is_there == exists:
                return
            await self._pause(0.02)

    async def _insist(self, ask: Callable[[], Coroutine[Any, Any, T]], patience: float = 30) -> T:
        """Repeats what a cluster refuses only for now, for instance while it elects a leader."""
        end = time.monotonic() + patience
        while True:
            try:
                return await ask()
            except Error as error:
                if not error.retriable or error.code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION or time.monotonic() >= end:
                    raise
            await self._pause(0.02)


_inherited: list[Any] = []  # in a forked child, what the parent goes on using
_orphans: list[Outbox] = []  # of connections that are gone, with records under way


def _meanings() -> dict[int, str]:
    return {code: meaning for code, _, meaning, *_ in _native.codes()}


def client_settings(servers: Any, config: Any, settings: Optional[Mapping[str, SettingValue]], keywords: Mapping[str, SettingValue]) -> list[tuple[str, str]]:
    of_file = {} if config is None else read_properties(config)
    text = of_file.get("bootstrap.servers") if servers is None else text_of("bootstrap_servers", servers)
    if not text:
        raise ValueError('bootstrap_servers: expects the address of a broker, as in "broker:9092"')
    return [*of_file.items(), ("bootstrap.servers", text), *pairs_of(None, settings, keywords)]


def connect(
    bootstrap_servers: Union[str, list[str], None] = None,
    *,
    config: Union[str, os.PathLike[str], None] = None,
    timeout: float = 10,
    settings: Optional[Mapping[str, SettingValue]] = None,
    **keywords: SettingValue,
) -> Connection:
    """Connects to a cluster.

        with ottla.connect("broker:9092") as kafka:
            kafka.topic("orders", value="json").send({"id": 1}, key="eu")

    config      a file of settings, such as `ottla user add` writes: where the cluster is, and who logs in. The other arguments overrule it
    timeout     how many seconds to try; a NotConnectedError then names the step that failed. 0 connects in the background
    settings    settings of producers and consumers by Kafka's names: {"linger.ms": 0}
    keywords    more settings, with underscores in place of dots: compression_type="zstd"
    """
    connection = Connection(client_settings(bootstrap_servers, config, settings, keywords))
    if timeout:
        try:
            connection._client.connect(milliseconds(timeout))
        except Error as error:
            connection._end()
            raise NotConnectedError(error.code, error.message, retriable=True) from None
        except BaseException:
            connection._end()
            raise
    return connection


@atexit.register
def close_connections() -> None:
    """Sends what waits when the interpreter ends."""
    global _is_ending
    _is_ending = True
    for connection in list(_open):
        if connection._process == os.getpid():
            try:
                connection.close()
            except Error:
                pass  # it was logged
    _flush_connections(None)


def _flush_connections(timeout: Optional[float]) -> None:
    """Waits for the records of all connections. Failures are logged."""
    end = time.monotonic() + (timeout or 0)
    with _opening:
        flushes = [connection._flush_last for connection in list(_open) if connection._process == os.getpid()]
    for flush in (*flushes, *(outbox.drain for outbox in _orphans)):
        flush(None if timeout is None else max(0, end - time.monotonic()))


def _in_child() -> None:
    global _opening
    _opening = threading.RLock()  # a thread of the parent may have held it
    for connection in _open:
        connection._live_outbox = None
    _inherited.extend(_orphans)
    _orphans.clear()


os.register_at_fork(after_in_child=_in_child)
