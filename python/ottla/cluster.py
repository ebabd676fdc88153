"""A cluster inside this process."""

from __future__ import annotations

import atexit
import functools
import os
import pathlib
import resource
import sys
import time
import warnings
import weakref
from collections.abc import Callable, Iterable, Mapping
from types import TracebackType
from typing import Any

from ottla import _native
from ottla._client.base_connection import close_connections
from ottla._client.settings import SettingValue, is_only_for_clients, pairs_of
from ottla._client.summaries import cluster_page
from ottla._cluster.console import Console
from ottla._cluster.copies import Archive
from ottla._cluster.reset import delete_subjects, delete_topics_and_groups
from ottla._common.error_codes import ErrorCode
from ottla._common.sync import run_blocking
from ottla._common.validation import NamedTopic, TopicOrName, check_int, milliseconds, topic_name
from ottla._display.render import Displayable, Page, count
from ottla.connection import ClientApi, Connection, connect
from ottla.errors import Error, InUseError
from ottla.faults._base import Fault, Node, Seconds
from ottla.faults._chaos import ChaosFaults
from ottla.faults._cluster import ClusterFaults
from ottla.faults._disks import DiskFaults
from ottla.faults._requests import RequestFaults
from ottla.faults._time import TimeFaults

__all__ = ["Cluster", "LogCallback", "NetworkPartition", "Node"]

LogCallback = Callable[[int, str], Any]
"""A function that gets each log line of a cluster, with its level as the module `logging` numbers them."""

_FEW_NODES = 9  # they need no more file descriptors than a process has by default
_MACOS_OPEN_MAX = 10240
_ADDRESSES_SHOWN = 3
_PORT_MAX = 65535

_open: weakref.WeakSet[Cluster] = weakref.WeakSet()


class NetworkPartition:
    """A network partition between nodes; `Cluster.cut` creates it."""

    def __init__(self, cluster: Cluster, links: list[Fault]) -> None:
        self._cluster = cluster
        self._links = links

    def heal(self) -> None:
        """Restores the links. A second call does nothing."""
        for link in self._links:
            link.heal()

    def __enter__(self) -> NetworkPartition:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if not self._cluster.closed:
            self.heal()


class Cluster(ClientApi, RequestFaults, ClusterFaults, DiskFaults, TimeFaults, ChaosFaults, Displayable):
    """A Kafka-compatible cluster inside this process. It also has every method of a `Connection`.

    By default it listens on a free port of 127.0.0.1 and keeps its data in a temporary directory, which is removed when
    it closes. If the process is killed, the next cluster removes that directory. With a `path`, the data stay there.

    nodes      the number of nodes, from 1 to 100. All of them run in this process, and each is a broker. Up to nine are
               all voters; of more, the first five are. A `path` has a subdirectory for each. For more than nine, the
               process's soft limit on file descriptors is raised to its hard limit
    port       the port for clients, in place of a free one. Each further node takes the next
    topics     topics to create, unless they exist: their names, or their numbers of partitions by name
    restore    a backup to start from: the directory or "s3://BUCKET/PREFIX" of `ottla backup`, or an `Archive`
    secure     True: clients need TLS and SASL, and ACLs apply, as with `ottla node --secure`. `config` has the admin's
               credentials
    path       the log directory (the setting log.dirs); it is created if only its last part is missing
    settings   settings by Kafka's names: {"log.retention.ms": 1000}. A value is a str, a number, a bool, a path, or a
               list of these. None means the default. docs/reference/settings.md in the sources lists all settings
    log        a callable that gets each log line as (level, line). The level is that of the module `logging`, so you
               can pass logging.getLogger("ottla").log. The cluster waits for the callable, which runs on one of its
               threads: keep it brief, and do not close the cluster in it. The setting ottla.log.level (default: info)
               is the lowest level that is logged
    keywords   more settings, with underscores in place of dots: log_retention_ms=1000
    client     settings of the cluster's own connection: {"compression.type": "zstd"}. One that only clients have may
               also be among the others: max_request_size=5_000_000. There, a name that nodes have too means theirs

    Raises ottla.Error: a SettingError for a wrong setting, and an InUseError if the path or an address is in use.

    It is thread-safe. It belongs to the process that opened it: in a forked child every call fails, and leaving a
    `with` block there does nothing. An open cluster that is garbage-collected closes with a ResourceWarning. When the
    interpreter exits, it closes all open clusters.

    >>> with ottla.Cluster(topics=["orders"], num_partitions=3) as cluster:
    ...     print(cluster.bootstrap_servers)  # for any Kafka client
    ...     len(cluster.topic("orders").partitions())
    127.0.0.1:...
    3
    """

    def __init__(
        self,
        path: str | os.PathLike[str] | None = None,
        *,
        settings: Mapping[str, SettingValue] | None = None,
        log: LogCallback | None = None,
        nodes: int = 1,
        port: int | None = None,
        topics: Iterable[TopicOrName] | Mapping[str, int] = (),
        restore: str | os.PathLike[str] | Archive | None = None,
        secure: bool = False,
        client: Mapping[str, SettingValue] | None = None,
        **keywords: SettingValue,
    ) -> None:
        if log is not None and not callable(log):
            raise TypeError(f"log must be a callable that takes a level and a line, not {type(log).__name__}")
        if not isinstance(nodes, int):
            raise TypeError(f"nodes must be an int, not {type(nodes).__name__}")
        if nodes > _FEW_NODES or sys.platform == "darwin":  # which gives a process only 256
            _raise_descriptor_limit()
        pairs = list(pairs_of(path, settings, {"ottla_secure": secure or None, **keywords}))
        if port is not None:
            pairs.append(_listener_at(port, dict(pairs)))
        self._first_topics = _partitions_by_name(topics)
        self._archive = restore if restore is None or isinstance(restore, Archive) else Archive(restore)
        of_client = {name: value for name, value in pairs if is_only_for_clients(name)}
        pairs = [pair for pair in pairs if pair[0] not in of_client]
        self._client_settings = dict(pairs_of(None, client, of_client))
        if "bootstrap.servers" in self._client_settings:
            raise TypeError(
                "bootstrap.servers: a Cluster starts its own nodes; to reach another cluster, use ottla.connect()"
            )
        self._log_dirs: set[str] = {
            os.path.realpath(directory)
            for name, value in pairs
            if name in ("log.dirs", "log.dir")
            for directory in value.split(",")
        }
        self._log = log
        self._pid = os.getpid()
        # The library keeps a reference to the callable. A weak reference to the cluster lets it be collected all the
        # same.
        try:
            self._native = _native.Cluster(
                pairs, None if log is None else functools.partial(_forward_log, weakref.ref(self)), nodes
            )
        except InUseError as error:
            if error.code != ErrorCode.DIRECTORY_IN_USE or not any(
                self._log_dirs & other._log_dirs for other in list(_open)
            ):
                raise
            advice = (
                "another cluster in this process has it open; call its close() first, as in cluster.close(), or "
                "restart the notebook's kernel"
            )
            raise InUseError(error.code, f"{', '.join(sorted(self._log_dirs))} is in use: {advice}") from None
        self._closed = False
        self._connection: Connection | None = None
        self._connections: dict[int, Connection] = {}  # the same, for an atomic setdefault()
        _open.add(self)
        try:
            if self._client_settings:
                self._connect()  # so that a wrong setting raises here
            self._create_first_topics()
        except BaseException:
            self.close()
            raise

    def _create_first_topics(self) -> None:
        if self._archive is not None:
            self._archive.restore(self)
        for name, partitions in self._first_topics.items():
            self.create_topic(name, partitions, exist_ok=True)

    @property
    def bootstrap_servers(self) -> str:
        """The value for the clients' setting bootstrap.servers: "127.0.0.1:40123".

        Several nodes are separated by commas.
        """
        return self._native.bootstrap_servers()

    @property
    def schema_registry_url(self) -> str:
        """The value for the serializers' setting schema.registry.url: "http://127.0.0.1:40124".

        The first use opens the port. All nodes share it, so it stays open when one is killed.
        """
        return self._native.schema_registry_url()

    @property
    def data_directory(self) -> pathlib.Path:
        """The directory that holds the data; the first one if there are several.

        In a cluster that was opened with one node, it holds only that node's data.
        """
        return pathlib.Path(self._native.data_directory())

    @property
    def config(self) -> pathlib.Path | None:
        """The admin's client properties file, for `ottla.connect` and Java's clients; None unless it is secure."""
        file = self.data_directory / "ottla.secure/admin.properties"
        return file if file.exists() else None

    @property
    def closed(self) -> bool:
        """Whether the cluster was closed."""
        return self._closed

    @property
    def nodes(self) -> list[Node]:
        """The nodes, including those that were stopped or killed."""
        return [Node(self, number) for number in range(1, self._node_count + 1)]

    @property
    def controller(self) -> Node:
        """The active controller. It waits for an election, and raises an Error if most voters are down.

        >>> with ottla.Cluster(nodes=3) as cluster:
        ...     first = cluster.controller
        ...     first.stop()
        ...     cluster.controller == first
        False
        """
        return self._node_of(self._fault("controller")["node"])

    def add_node(self, timeout: Seconds = 60) -> Node:
        """Starts a further node, and returns it when it serves clients. `bootstrap_servers` has its address then.

        New topics use it at once, and `admin.balance()` moves existing replicas to it. It stays until the cluster
        closes, also after a timeout. A cluster with a `path` must be opened with the new number of nodes from then on.

        The only node of a temporary cluster restarts for this. With a `path`, a cluster needs two nodes to grow.

        >>> with ottla.Cluster(nodes=3) as cluster:
        ...     cluster.add_node()
        <ottla.Node 4>
        """
        if self._node_count >= _FEW_NODES:
            _raise_descriptor_limit()
        node = Node(self, self._fault("add_node", timeout=timeout)["node"])
        if self._connection is not None:
            # This connects the cluster's client to every node. Those that it knows so far may stop next.
            run_blocking(self._connection._admin("describe_activity"))
        return node

    def rolling_restart(self, timeout: Seconds = 60) -> None:
        """Stops and restarts each node in turn, the controller last.

        Before and after each node, it waits until all replicas are in sync. The timeout is for all nodes together.
        Raises an Error if a node does not run or is paused, or a link is cut.

        >>> with ottla.Cluster(nodes=3) as cluster:
        ...     sent = cluster.topic("orders").send_many([b"tea", b"milk"])
        ...     cluster.rolling_restart()
        ...     len(cluster.topic("orders").read())
        2
        """
        self._fault("rolling_restart", timeout=timeout)

    def console(self, *, height: int = 720) -> Console:
        """The web console, which a notebook shows in a frame of this height. The first call opens its port.

        It has buttons that kill, pause and cut off nodes. In a secure cluster it asks for a user and a password.
        """
        return Console(self, self._native.console_url(), height)

    def leader(self, topic: TopicOrName, partition: int = 0) -> Node:
        """The leader of a partition.

        >>> with ottla.Cluster(nodes=3) as cluster:
        ...     orders = cluster.create_topic("orders", replication_factor=3)
        ...     cluster.leader(orders).kill()
        ...     orders.send(b"tea").result().offset  # a new leader has taken over
        0
        """
        leaders = run_blocking(self._connect()._offset_bounds(topic_name(topic), partition)).leaders
        return self._node_of(leaders[partition])

    def cut(self, node: Node | int, *others: Node | int) -> NetworkPartition:
        """Creates a network partition between a node and others, or all others. Clients still reach it.

        >>> with ottla.Cluster(nodes=3) as cluster:
        ...     with cluster.cut(1, 3):
        ...         pass  # no message passes between nodes 1 and 3
        ...     isolation = cluster.cut(1)
        ...     isolation.heal()
        """
        first, *rest = (given.number if isinstance(given, Node) else given for given in (node, *others))
        for number in (first, *rest):
            if not isinstance(number, int):
                raise TypeError(f"cut: expects nodes or their numbers, not {number!r}")
        rest = rest or [peer.number for peer in self.nodes if peer.number != first]
        return NetworkPartition(self, [Fault(self, link) for link in self._fault("cut", node=first, others=rest)])

    def fault(self, operation: str, /, **arguments: Any) -> Any:
        """Runs any operation of docs/reference/faults.md by its name. `client_id` is clientId there.

        >>> with ottla.Cluster() as cluster:
        ...     cluster.fault("pause", node=1)["description"]
        'node 1 is paused'
        """
        return self._fault(operation, **arguments)

    def wait(self, timeout: float = 30) -> None:
        """Waits until all replicas are in sync. The TimedOutError names an under-replicated partition and the reason.

        >>> with ottla.Cluster(nodes=3) as cluster:
        ...     orders = cluster.create_topic("orders", replication_factor=3)
        ...     cluster.wait()
        ...     sorted(orders.partitions()[0].isr)
        [1, 2, 3]
        """
        self._native.wait(milliseconds(timeout))

    def flush(self, timeout: float | None = None) -> None:
        """Waits until all records that were sent are stored, as `Connection.flush` does."""
        self._connect().flush(timeout)

    def reset(self, *, keep_schemas: bool = False) -> None:
        """Makes the cluster empty for the next test, at the same addresses.

        It heals all faults, aborts open transactions, and deletes all topics, groups and subjects. Then it creates the
        topics of the arguments `restore` and `topics` again, and empties the request log. Users, ACLs, quotas, added
        nodes and the settings of the nodes stay. So does a group that still has members, but without its offsets.

        keep_schemas   True: the subjects stay. That suits serializers of other clients that remember the ids of schemas

        >>> with ottla.Cluster(topics=["orders"]) as cluster:
        ...     _ = cluster.topic("orders").send(b"tea"), cluster.topic("invoices").send(b"3 euros")
        ...     cluster.reset()
        ...     cluster.topics(), len(cluster.topic("orders").read())
        (['orders'], 0)
        """
        self.heal()
        delete_topics_and_groups(self._connect())
        if not keep_schemas:
            delete_subjects(self._connect())
        self._create_first_topics()
        self._fault("record_requests", enabled=self._is_recording())

    def _drains_within(self, seconds: float) -> bool:
        producer = None if self._connection is None else self._connection._cached_producer
        return producer is None or producer.drains_within(seconds)

    def _connect(self) -> Connection:
        if self._connection is None or self._closed:
            made = connect(self.bootstrap_servers, config=self.config, settings=self._client_settings)
            # Another thread may have connected meanwhile. close() flushes one connection, so all must use that one.
            self._connection = self._connections.setdefault(0, made)
            if self._connection is not made:
                made.close()
        return self._connection

    def _sql_session(self) -> Any:
        return self._connect()._sql_session()

    def close(self, timeout: float | None = None) -> None:
        """Stops the cluster. When this returns, the port is free.

        It first waits for the records of its own client, as `Connection.close` does. It also stops if that fails.

        A cluster with a `path` first completes the requests in progress, and syncs its files. Others remove their
        directory. A second close waits for the first one and succeeds. A KeyboardInterrupt ends the wait but not the
        shutdown. If the cluster's own log callable calls this, it raises an Error with the code INVALID_STATE.
        """
        if self._pid != os.getpid():
            self._native.close()  # raises an error that names the owner
            return
        try:
            if self._connection is not None:
                self._connection.close(timeout)
        finally:
            self._stop()

    def _stop(self) -> None:
        self._connection = None
        self._connections.clear()
        self._closed = True
        _open.discard(self)
        try:
            self._native.close()
        except Error as error:
            if (
                error.code == ErrorCode.INVALID_STATE and self._is_serving()
            ):  # the close was rejected, so it is still open
                self._closed = False
                _open.add(self)
            raise

    def _is_serving(self) -> bool:
        try:
            self._native.bootstrap_servers()
        except Error:
            return False
        return True

    def __enter__(self) -> Cluster:
        self._native.bootstrap_servers()  # raises if it is closed or belongs to another process
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._pid == os.getpid():
            self.close()

    def __del__(self) -> None:
        # An object without _closed never opened a cluster.
        if getattr(self, "_closed", True) or self._pid != os.getpid():
            return
        warnings.warn(f"unclosed {self!r}", ResourceWarning, stacklevel=2, source=self)
        try:
            self.close()
        except Error as error:
            if error.code != ErrorCode.INVALID_STATE:
                raise
            # The cluster's own log callable had the last reference. The native part then closes on another thread.

    def _addresses(self) -> str:
        addresses = self.bootstrap_servers.split(",")
        if len(addresses) <= _FEW_NODES:
            return ",".join(addresses)
        return f"{','.join(addresses[:_ADDRESSES_SHOWN])} and {len(addresses) - _ADDRESSES_SHOWN} more"

    def _page(self) -> Page:
        at = self._addresses()
        # The only node of a cluster may have any id.
        states = {node.number: node.state for node in self.nodes} if self._node_count > 1 else None
        return run_blocking(
            cluster_page(self._connect(), f"Cluster of {count(self._node_count, 'node')} at {at}", states)
        )

    def __repr__(self) -> str:
        if self._closed:
            return "<ottla.Cluster closed>"
        try:
            return f"<ottla.Cluster at {self._addresses()}, data in {self.data_directory}>"
        except Error as error:
            return f"<ottla.Cluster {error.name}>"

    def __reduce__(self) -> str | tuple[Any, ...]:
        raise TypeError("a cluster belongs to its process and cannot be pickled; pass its bootstrap_servers")


def _listener_at(port: int, settings: Mapping[str, str]) -> tuple[str, str]:
    check_int("port", port, 0)
    if port > _PORT_MAX:
        raise ValueError(f"port: expects a number up to {_PORT_MAX}, not {port}")
    if "listeners" in settings:
        raise TypeError("listeners is given twice, because port sets it too")
    protocol = "SASL_SSL" if settings.get("ottla.secure") == "true" else "PLAINTEXT"
    return "listeners", f"{protocol}://127.0.0.1:{port}"


def _partitions_by_name(topics: Iterable[TopicOrName] | Mapping[str, int]) -> dict[str, int | None]:
    if isinstance(topics, (str, NamedTopic)) or not isinstance(topics, Iterable):
        raise TypeError(f'topics: expects a list or a dictionary, as in ["orders"] or {{"orders": 3}}, not {topics!r}')
    given: Mapping[Any, int | None] = topics if isinstance(topics, Mapping) else dict.fromkeys(topics)
    return {topic_name(topic, "topics"): partitions for topic, partitions in given.items()}


def _raise_descriptor_limit() -> None:
    """The library leaves this to the program, because select() in C cannot watch descriptors from 1024 on."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard != resource.RLIM_INFINITY:
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    elif 0 <= soft < _MACOS_OPEN_MAX:  # macOS may refuse its own hard limit
        resource.setrlimit(resource.RLIMIT_NOFILE, (_MACOS_OPEN_MAX, hard))


def _forward_log(reference: weakref.ref[Cluster], level: int, line: str) -> None:
    cluster = reference()
    if cluster is not None and cluster._log is not None:
        cluster._log(level, line)


@atexit.register
def _close_all() -> None:
    """Closes all clusters while Python's threads still run, because a closing cluster may log.

    Connections to them go first.
    """
    close_connections()
    for cluster in list(_open):
        if cluster._pid == os.getpid():
            try:
                cluster.close()
            except Error as error:
                warnings.warn(f"cannot close {cluster!r} at interpreter exit: {error}", ResourceWarning, stacklevel=1)
    while _native.detached_call_count():
        time.sleep(0.01)


def _after_fork() -> None:
    _open.clear()
    _native.forget_detached_calls()


os.register_at_fork(after_in_child=_after_fork)
