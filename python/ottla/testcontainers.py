"""A class with the methods of Testcontainers' `KafkaContainer`, whose cluster runs in this process."""

from __future__ import annotations

import collections
import os
import pathlib
import re
import warnings
import weakref
from collections.abc import Iterable, Mapping
from typing import Any

from ottla._common.validation import TopicOrName
from ottla.cluster import Cluster
from ottla.errors import Error

__all__ = ["KafkaContainer"]

_HOST = "127.0.0.1"
_LINES_MAX = 100_000
# Variables and settings that connect the parts of a container, or tune its JVM.
_OF_THE_JVM = re.compile(r"KAFKA_(\w+_OPTS|JMX_\w+|\w*LOG4J_\w+)")
_OF_THE_CONTAINER = re.compile(
    r"(advertised\.)?listeners|listener\.security\.protocol\.map|inter\.broker\.listener\.name|process\.roles"
    r"|(broker|node)\.id|controller\.(listener\.names|quorum\.\S+)|(zookeeper|confluent)\.\S+|log\.dirs?"
)

_started: weakref.WeakSet[KafkaContainer] = weakref.WeakSet()
_running: set[KafkaContainer] = set()  # as in Docker, one that nobody refers to goes on


class KafkaContainer:
    """A replacement for `testcontainers.kafka.KafkaContainer`. It needs no Docker, and starts in milliseconds.

    The image has no effect. `port` is the container port that identifies the listener in `get_exposed_port`. `nodes`
    and `topics` are as for `ottla.Cluster`. Methods that need a real container, such as `exec` and `with_network`,
    raise an AttributeError that says so.

    >>> from ottla.testcontainers import KafkaContainer
    >>> with KafkaContainer().with_env("KAFKA_NUM_PARTITIONS", "3") as container:
    ...     print(container.get_bootstrap_server())
    127.0.0.1:...
    """

    def __init__(
        self,
        image: str = "",
        port: int = 9093,
        wait_strategy_check_string: str = "",
        listener_name: str = "PLAINTEXT",
        security_protocol: str = "PLAINTEXT",
        *,
        env: Mapping[str, object] | None = None,
        nodes: int = 1,
        topics: Iterable[TopicOrName] | Mapping[str, int] = (),
    ) -> None:
        self.image, self.port = image, port
        self.listener_name, self.security_protocol = listener_name, security_protocol
        self.env = dict(env or {})
        """The variables that `with_env` has set."""
        self._nodes, self._topics = nodes, topics
        self._host_port = 0
        self._cluster: Cluster | None = None
        self._lines: collections.deque[str] = collections.deque(maxlen=_LINES_MAX)
        self._last_report = ""

    def with_env(self, key: str, value: object) -> KafkaContainer:
        """Sets a variable. KAFKA_NUM_PARTITIONS means the num.partitions setting. `start` rejects unknown settings."""
        self.env[key] = value
        return self

    def with_envs(self, **variables: object) -> KafkaContainer:
        """Calls `with_env` for each variable."""
        self.env.update(variables)
        return self

    def with_env_file(self, env_file: str | os.PathLike[str]) -> KafkaContainer:
        """Calls `with_env` for each NAME=VALUE line in the file."""
        for line in map(str.strip, pathlib.Path(env_file).read_text(encoding="utf-8").splitlines()):
            found = re.fullmatch(r"""(?:export )?(\w+) *= *(["']?)(.*?)\2(?: +#.*)?""", line)
            if found:
                self.env[found[1]] = found[3]
            elif line and not line.startswith("#"):
                raise ValueError(f"{env_file}: {line!r} does not have the form NAME=VALUE")
        return self

    def with_cluster_id(self, cluster_id: str) -> KafkaContainer:
        """Sets the id of the cluster."""
        return self.with_env("CLUSTER_ID", cluster_id)

    def with_bind_ports(self, container: str | int, host: str | int | None = None) -> KafkaContainer:
        """Listens on port `host` instead of a free port."""
        self._check_port(container)
        self._host_port = int(host or 0)
        return self

    def with_kraft(self) -> KafkaContainer:
        """Has no effect, because Ottla always uses KRaft."""
        return self

    def with_name(self, name: str) -> KafkaContainer:
        """Has no effect."""
        return self

    def with_exposed_ports(self, *ports: str | int) -> KafkaContainer:
        """Has no effect."""
        return self

    def waiting_for(self, strategy: object) -> KafkaContainer:
        """Has no effect, because `start` returns when the cluster is ready."""
        return self

    def start(self, timeout: float = 30) -> KafkaContainer:
        """Starts the cluster."""
        if self._cluster is None:
            lines = self._lines
            self._cluster = Cluster(
                settings=self._settings(),
                nodes=self._nodes,
                topics=self._topics,
                log=lambda _, line: lines.append(line),
            )
            self._cluster.fault("client_errors")  # they are recorded from the first call on
            _started.add(self)
            _running.add(self)
        return self

    def stop(self, force: bool = True, delete_volume: bool = True) -> None:
        """Stops the cluster, and removes its directory."""
        if self._cluster is not None:
            cluster, self._cluster = self._cluster, None
            _running.discard(self)
            cluster.close()

    def __enter__(self) -> KafkaContainer:
        return self.start()

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self._last_report = self._report(0) if kind is not None else ""
        self.stop()

    @property
    def cluster(self) -> Cluster:
        """The running `ottla.Cluster`, which provides the faults and the schema registry."""
        if self._cluster is None:
            raise RuntimeError("the container is not running; call start(), or use a with block")
        return self._cluster

    @property
    def status(self) -> str:
        """Either "running" or "not_started"."""
        return "not_started" if self._cluster is None else "running"

    def get_bootstrap_server(self) -> str:
        """Returns the value for the clients' bootstrap.servers setting."""
        return self.cluster.bootstrap_servers

    def get_container_host_ip(self) -> str:
        """Always returns 127.0.0.1."""
        return _HOST

    def get_exposed_port(self, port: str | int) -> int:
        """Returns the first node's port."""
        self._check_port(port)
        return int(self.get_bootstrap_server().split(",")[0].rpartition(":")[2])

    def get_logs(self) -> tuple[bytes, bytes]:
        """Returns the nodes' last 100,000 log lines as standard output, and an empty standard error."""
        return "".join(line + "\n" for line in self._lines.copy()).encode(), b""

    def __getattr__(self, name: str) -> Any:
        raise AttributeError(f"Ottla's KafkaContainer has no {name}: its cluster runs in this process, not in Docker")

    def _check_port(self, port: str | int) -> None:
        if str(port).partition("/")[0] != str(self.port):
            raise ValueError(f"the container exposes only port {self.port}, not {port}")

    def _settings(self) -> dict[str, Any]:
        given: dict[str, Any] = {}
        for variable, value in self.env.items():
            prefix, _, rest = variable.partition("_")
            name = re.sub("_{1,3}", lambda run: "._-"[len(run[0]) - 1], rest.lower())
            if variable in ("CLUSTER_ID", "KAFKA_CLUSTER_ID"):
                given["ottla.cluster.id"] = value
            elif prefix == "OTTLA":
                given[f"ottla.{name}"] = value
            elif variable == "KAFKA_OPTS":  # it may name a JAAS file
                warnings.warn("KAFKA_OPTS has no effect: it is for the JVM, and there is none", stacklevel=3)
            elif prefix == "KAFKA" and not _OF_THE_JVM.fullmatch(variable):
                given[name] = value
        protocols = dict(re.findall(r"(\w+):(\w+)", str(given.get("listener.security.protocol.map", ""))))
        protocol = protocols.get(self.listener_name, self.security_protocol)
        return {name: value for name, value in given.items() if not _OF_THE_CONTAINER.fullmatch(name)} | {
            "listeners": f"{self.listener_name}://{_HOST}:{self._host_port}",
            "listener.security.protocol.map": f"{self.listener_name}:{protocol}",
        }

    def _report(self, since: float) -> str:
        if self._cluster is None or self._cluster.closed:
            report, self._last_report = self._last_report, ""
            return report
        try:
            return str(self._cluster.fault("report", since=int(since * 1000))["text"])
        except Error as error:  # it must not hide the test's own failure
            return f"the faults cannot be reported: {error}"


def _reports(since: float) -> list[tuple[str, str]]:
    """For the pytest plugin: the sections of a test that has failed."""
    return [("Ottla: KafkaContainer", text) for each in list(_started) if (text := each._report(since))]
