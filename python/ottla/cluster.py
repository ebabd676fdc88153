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
from typing import Any, NamedTuple

from ottla import _native
from ottla._client.api import ClientApi, client_of
from ottla._client.client import Client, close_connections
from ottla._client.settings import SettingValue, is_only_for_clients, pairs_of, values_of_nodes
from ottla._client.summaries import cluster_page
from ottla._cluster.console import Console
from ottla._cluster.copies import Archive
from ottla._cluster.reset import delete_subjects, delete_topics_and_groups
from ottla._common.error_codes import ErrorCode
from ottla._common.sync import run_blocking
from ottla._common.validation import NamedTopic, TopicOrName, check_int, milliseconds, topic_name
from ottla._display.render import Displayable, Page, count
from ottla._sql import SqlApi, SqlSessions, sessions_of
from ottla.connection import Connection, connect
from ottla.errors import Error, InUseError
from ottla.faults._base import Fault, Node, Seconds, is_recording
from ottla.faults._buckets import BucketFaults
from ottla.faults._chaos import ChaosFaults
from ottla.faults._cluster import ClusterFaults
from ottla.faults._disks import DiskFaults
from ottla.faults._requests import RequestFaults
from ottla.faults._time import TimeFaults

__all__ = ["Cluster", "LogCallback", "NetworkPartition", "Node"]

LogCallback = Callable[[int, str], Any]
"""A function that receives each log line of a cluster, with its level as a `logging` level number."""

_FEW_NODES = 9  # they need no more file descriptors than a process has by default
_MACOS_OPEN_MAX = 10240
_ADDRESSES_SHOWN = 3
_PORT_MAX = 65535


class _Opened(NamedTuple):
    """The process that has opened a cluster, and the directories that it was given."""

    pid: int
    log_dirs: set[str]


_open: weakref.WeakKeyDictionary[Cluster, _Opened] = weakref.WeakKeyDictionary()


class NetworkPartition:
    """A network partition between nodes, created by `Cluster.cut`."""

    def __init__(self, cluster: Cluster, links: list[Fault]) -> None:
        self._cluster = cluster
        self._links = links

    def heal(self) -> None:
        """Restores the links. A second call does nothing."""
        for link in self._links:
            link.heal()

    def __enter__(self) -> NetworkPartition:
        return self

    def __exit__(self, *_: object) -> None:
        if not self._cluster.closed:
            self.heal()


class Cluster(
    ClientApi, SqlApi, RequestFaults, ClusterFaults, DiskFaults, BucketFaults, TimeFaults, ChaosFaults, Displayable
):
    """A Kafka-compatible cluster inside this process. It also has every method of a `Connection`.

    By default it listens on a free port on 127.0.0.1 and keeps its data in a temporary directory, which is removed on
    close. If the process is killed, the next cluster removes that directory. With a `path`, the data persists.

    nodes        the number of nodes, from 1 to 100. They all run in this process, and each is a broker. With up to nine
                 nodes, all are voters; with more, the first five are. Each node gets a subdirectory of `path`. With
                 more than nine nodes, the process's soft limit on file descriptors is raised to the hard limit
    port         the client port to use instead of a free one. Each additional node takes the next port
    topics       topics to create if they do not exist: a list of names, or a dictionary from name to partition count
    restore      a backup to start from: the directory or "s3://BUCKET/PREFIX" written by `ottla backup`, or an
                 `Archive`
    remote_url   the bucket for topics with remote.storage.enable (the ottla.remote.url setting): "s3://BUCKET/PREFIX",
                 or a directory as a path or a "file:" URL. The directory is created if its parent exists, and is kept
                 on close. For S3, the AWS_* environment variables are read when a node starts
    secure       if True, clients need TLS and SASL, and ACLs apply, as with `ottla node --secure`. The admin's
                 credentials are in `config`
    path         the log directory (the log.dirs setting). It is created if its parent exists
    settings     settings under their Kafka names: {"log.retention.ms": 1000}. A value is a str, a number, a bool, a
                 path, or a list of these. None means the default. docs/reference/settings.md in the sources lists all
                 settings. For a node setting that takes a single value, a list has the value of each node: ["a", "b",
                 "c"] for broker.rack. A name such as "node.2.broker.rack" sets any setting for that node alone
    log          a callable that receives each log line as (level, line). The level is a `logging` level, so you can
                 pass logging.getLogger("ottla").log. The callable runs on one of the cluster's threads and blocks it,
                 so keep it short and do not close the cluster from it. The ottla.log.level setting (default: info) is
                 the lowest level that is logged
    keywords     more settings, with underscores in place of dots: log_retention_ms=1000
    client       settings for the cluster's own connection: {"compression.type": "zstd"}. You can also pass a
                 client-only setting with the other settings: max_request_size=5_000_000. There, a name that both nodes
                 and clients have refers to the node setting

    Raises ottla.Error: a SettingError for an invalid setting, or an InUseError if the path or an address is in use.

    It is thread-safe. It belongs to the process that opened it: in a forked child every call fails, and leaving a
    `with` block there does nothing. An open cluster that is garbage-collected closes with a ResourceWarning. All open
    clusters are closed when the interpreter exits.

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
        remote_url: str | os.PathLike[str] | None = None,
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
        divide = functools.partial(values_of_nodes, nodes)
        named = {"ottla_secure": secure or None, "ottla.remote.url": _url_of_bucket(remote_url)}
        pairs = list(pairs_of(path, settings, {**named, **keywords}, divide))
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
                pairs,
                None if log is None else functools.partial(_forward_log, weakref.WeakMethod(self._write_log)),
                nodes,
            )
        except InUseError as error:
            if error.code != ErrorCode.DIRECTORY_IN_USE or not any(
                self._log_dirs & other.log_dirs for other in list(_open.values())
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
        _open[self] = _Opened(self._pid, self._log_dirs)
        try:
            if self._client_settings:
                self._connect()  # so that a wrong setting raises here
            self._create_first_topics()
        except BaseException:
            self.close()
            raise

    def _write_log(self, level: int, line: str) -> None:
        assert self._log is not None
        self._log(level, line)

    def _create_first_topics(self) -> None:
        if self._archive is not None:
            self._archive.restore(self)
        for name, partitions in self._first_topics.items():
            self.create_topic(name, partitions, exist_ok=True)

    @property
    def bootstrap_servers(self) -> str:
        """The value for the clients' bootstrap.servers setting, such as "127.0.0.1:40123".

        The addresses of multiple nodes are separated by commas.
        """
        return self._native.bootstrap_servers()

    @property
    def listeners(self) -> dict[str, str]:
        """The bootstrap servers of each client listener, by its name. `bootstrap_servers` has those of the first.

        >>> with ottla.Cluster(
        ...     listeners="INSIDE://127.0.0.1:0,OUTSIDE://127.0.0.1:0",
        ...     listener_security_protocol_map="INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT",
        ... ) as cluster:
        ...     print(cluster.listeners["OUTSIDE"])
        127.0.0.1:...
        """
        return {listener["name"]: listener["bootstrapServers"] for listener in self.fault("listeners")}

    @property
    def schema_registry_url(self) -> str:
        """The value for the serializers' schema.registry.url setting, such as "http://127.0.0.1:40124".

        The port is opened on first use. All nodes share it, so it stays open when a node is killed.
        """
        return self._native.schema_registry_url()

    @property
    def data_directory(self) -> pathlib.Path:
        """The directory that holds the data; the first one if there are several.

        If the cluster was opened with one node, this directory holds only that node's data.
        """
        return pathlib.Path(self._native.data_directory())

    @property
    def config(self) -> pathlib.Path | None:
        """The admin's client properties file, for `ottla.connect` and Java clients. None unless `secure` was set."""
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
        """The active controller. Waits for an election, and raises an Error if a majority of the voters are down.

        >>> with ottla.Cluster(nodes=3) as cluster:
        ...     first = cluster.controller
        ...     first.stop()
        ...     cluster.controller == first
        False
        """
        return self._node_of(self.fault("controller")["node"])

    def add_node(self, timeout: Seconds = 60) -> Node:
        """Starts another node, and returns it once it serves clients. `bootstrap_servers` then includes its address.

        New topics use it immediately, and `admin.balance()` moves existing replicas to it. It remains until the cluster
        closes, even if this call times out. From then on, a cluster with a `path` must be opened with the new number of
        nodes.

        In a temporary single-node cluster, the existing node is restarted. A cluster with a `path` can grow only if it
        already has at least two nodes.

        >>> with ottla.Cluster(nodes=3) as cluster:
        ...     cluster.add_node()
        <ottla.Node 4>
        """
        if self._node_count >= _FEW_NODES:
            _raise_descriptor_limit()
        node = Node(self, self.fault("add_node", timeout=timeout)["node"])
        if self._connection is not None:
            # This connects the cluster's client to every node. Those that it knows so far may stop next.
            run_blocking(client_of(self._connection).admin("describe_activity"))
        return node

    def rolling_restart(self, timeout: Seconds = 60) -> None:
        """Stops and restarts each node in turn, the controller last.

        Before and after each node, it waits until all replicas are in sync. The timeout covers the whole restart.
        Raises an Error if a node is down or paused, or if a link is cut.

        >>> with ottla.Cluster(nodes=3) as cluster:
        ...     sent = cluster.topic("orders").send_many([b"tea", b"milk"])
        ...     cluster.rolling_restart()
        ...     len(cluster.topic("orders").read())
        2
        """
        self.fault("rolling_restart", timeout=timeout)

    def console(self, *, height: int = 720) -> Console:
        """Returns the web console, which a notebook shows in a frame of this height. The first call opens its port.

        It has buttons to kill, pause and isolate nodes. In a secure cluster it asks for a user and a password.
        """
        return Console(self, self._native.console_url(), height)

    def leader(self, topic: TopicOrName, partition: int = 0) -> Node:
        """Returns the leader of a partition.

        >>> with ottla.Cluster(nodes=3) as cluster:
        ...     orders = cluster.create_topic("orders", replication_factor=3)
        ...     cluster.leader(orders).kill()
        ...     orders.send(b"tea").result().offset  # a new leader has taken over
        0
        """
        leaders = run_blocking(client_of(self).offset_bounds(topic_name(topic), partition)).leaders
        return self._node_of(leaders[partition])

    def cut(self, node: Node | int, *others: Node | int) -> NetworkPartition:
        """Cuts a node off from the given nodes, or from all other nodes. Clients can still reach it.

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
        return NetworkPartition(self, [Fault(self, link) for link in self.fault("cut", node=first, others=rest)])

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
        """Empties the cluster for the next test. Its addresses stay the same.

        It heals all faults, aborts open transactions, and deletes all topics, groups and subjects. Then it recreates
        the topics from the `restore` and `topics` arguments, and clears the request log. Users, ACLs, quotas, added
        nodes and node settings are kept. A group that still has members is also kept, but loses its offsets.

        keep_schemas   if True, the subjects are kept. Use this if other clients' serializers cache schema ids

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
        self.fault("record_requests", enabled=is_recording(self))

    def _connected_client(self) -> Client | None:
        return None if self._connection is None else client_of(self._connection)

    def _connect(self) -> Connection:
        if self._connection is None or self._closed:
            made = connect(self.bootstrap_servers, config=self.config, settings=self._client_settings)
            sessions_of(made).is_temporary = not self._log_dirs
            # Another thread may have connected meanwhile. close() flushes one connection, so all must use that one.
            self._connection = self._connections.setdefault(0, made)
            if self._connection is not made:
                made.close()
        return self._connection

    def _sql_sessions(self) -> SqlSessions:
        return sessions_of(self._connect())

    def close(self, timeout: float | None = None) -> None:
        """Stops the cluster. When this returns, the port is free.

        It first waits for its own client's records, like `Connection.close`. The cluster stops even if that fails.

        A cluster with a `path` first completes the requests in progress and syncs its files. A temporary cluster
        removes its directory. A second close waits for the first one and succeeds. A KeyboardInterrupt ends the wait
        but not the shutdown. If the cluster's own log callable calls this, it raises an Error with the code
        INVALID_STATE.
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
        _open.pop(self, None)
        try:
            self._native.close()
        except Error as error:
            if (
                error.code == ErrorCode.INVALID_STATE and self._is_serving()
            ):  # the close was rejected, so it is still open
                self._closed = False
                _open[self] = _Opened(self._pid, self._log_dirs)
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

    def __exit__(self, *_: object) -> None:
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
            cluster_page(client_of(self), f"Cluster of {count(self._node_count, 'node')} at {at}", states)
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


def _url_of_bucket(location: str | os.PathLike[str] | None) -> str | None:
    if location is None or (isinstance(location, str) and (":" in location.partition("/")[0] or not location)):
        return location
    if not isinstance(location, (str, os.PathLike)):
        raise TypeError(f'remote_url must be a path or "s3://BUCKET/PREFIX", not {type(location).__name__}')
    return pathlib.Path(location).absolute().as_uri()


def _raise_descriptor_limit() -> None:
    """The library leaves this to the program, because select() in C cannot watch descriptors from 1024 on."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard != resource.RLIM_INFINITY:
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    elif 0 <= soft < _MACOS_OPEN_MAX:  # macOS may refuse its own hard limit
        resource.setrlimit(resource.RLIMIT_NOFILE, (_MACOS_OPEN_MAX, hard))


def _forward_log(reference: weakref.WeakMethod[LogCallback], level: int, line: str) -> None:
    if (write := reference()) is not None:
        write(level, line)


@atexit.register
def _close_all() -> None:
    """Closes all clusters while Python's threads still run, because a closing cluster may log.

    Connections to them are closed first.
    """
    close_connections()
    for cluster, opened in list(_open.items()):
        if opened.pid == os.getpid():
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
