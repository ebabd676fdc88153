"""Classes with the methods of Testcontainers' `KafkaContainer` and `RedpandaContainer`, which need no Docker."""

from __future__ import annotations

import collections
import os
import pathlib
import re
import warnings
from collections.abc import Iterable, Mapping
from typing import Any, Self

from ottla._common.validation import TopicOrName
from ottla._testing.container_report import ContainerReport
from ottla.cluster import Cluster

__all__ = ["KafkaContainer", "RedpandaContainer"]

_HOST = "127.0.0.1"
_LINES_MAX = 100_000
# Variables and settings that connect the parts of a container, or tune its JVM.
_OF_THE_JVM = re.compile(r"KAFKA_(\w+_OPTS|JMX_\w+|\w*LOG4J_\w+)")
_OF_THE_CONTAINER = re.compile(
    r"(advertised\.)?listeners|listener\.security\.protocol\.map|inter\.broker\.listener\.name|process\.roles"
    r"|(broker|node)\.id|controller\.(listener\.names|quorum\.\S+)|(zookeeper|confluent)\.\S+|log\.dirs?"
    r"|security\.inter\.broker\.protocol|sasl\.mechanism\.(inter\.broker|controller)\.protocol"
)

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
        self._host_ports: dict[int, int] = {}  # by the exposed ports of the container; 0 is any free port
        self._cluster: Cluster | None = None
        self._lines: collections.deque[str] = collections.deque(maxlen=_LINES_MAX)
        self._report: ContainerReport | None = None

    def with_env(self, key: str, value: object) -> Self:
        """Sets a variable. KAFKA_NUM_PARTITIONS means the num.partitions setting. `start` rejects unknown settings."""
        self.env[key] = value
        return self

    def with_envs(self, **variables: object) -> Self:
        """Calls `with_env` for each variable."""
        self.env.update(variables)
        return self

    def with_env_file(self, env_file: str | os.PathLike[str]) -> Self:
        """Calls `with_env` for each NAME=VALUE line in the file."""
        for line in map(str.strip, pathlib.Path(env_file).read_text(encoding="utf-8").splitlines()):
            found = re.fullmatch(r"""(?:export )?(\w+) *= *(["']?)(.*?)\2(?: +#.*)?""", line)
            if found:
                self.env[found[1]] = found[3]
            elif line and not line.startswith("#"):
                raise ValueError(f"{env_file}: {line!r} does not have the form NAME=VALUE")
        return self

    def with_cluster_id(self, cluster_id: str) -> Self:
        """Sets the id of the cluster."""
        return self.with_env("CLUSTER_ID", cluster_id)

    def with_bind_ports(self, container: str | int, host: str | int | None = None) -> Self:
        """Listens on port `host` instead of a free port."""
        self._host_ports[_port_number(container)] = int(host or 0)
        return self

    def with_kraft(self) -> Self:
        """Has no effect, because Ottla always uses KRaft."""
        return self

    def with_name(self, name: str) -> Self:
        """Has no effect."""
        return self

    def with_exposed_ports(self, *ports: str | int) -> Self:
        """Also opens the listeners of KAFKA_LISTENERS that have these ports. Other ports have no effect."""
        for port in ports:
            self._host_ports.setdefault(_port_number(port), 0)
        return self

    def waiting_for(self, strategy: object) -> Self:
        """Has no effect, because `start` returns when the cluster is ready."""
        return self

    def start(self, timeout: float = 30) -> Self:
        """Starts the cluster."""
        if self._cluster is None:
            for port, host_port in self._host_ports.items():
                if host_port:
                    self._check_port(port)
            lines = self._lines
            self._cluster = Cluster(
                settings=self._settings(),
                nodes=self._nodes,
                topics=self._topics,
                log=lambda _, line: lines.append(line),
            )
            self._cluster.fault("client_errors")  # they are recorded from the first call on
            self._report = ContainerReport(type(self).__name__, self._cluster)
            _running.add(self)
        return self

    def stop(self, force: bool = True, delete_volume: bool = True) -> None:
        """Stops the cluster, and removes its directory."""
        if self._cluster is not None:
            cluster, self._cluster = self._cluster, None
            _running.discard(self)
            cluster.close()

    def __enter__(self) -> Self:
        return self.start()

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is not None and self._report is not None:
            self._report.keep()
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
        """Returns the port at which the first node serves what the container would serve at `port`."""
        self._check_port(port)
        servers = self.cluster.listeners[self._listeners()[_port_number(port)]]
        return int(servers.split(",")[0].rpartition(":")[2])

    def get_logs(self) -> tuple[bytes, bytes]:
        """Returns the nodes' last 100,000 log lines as standard output, and an empty standard error."""
        return "".join(line + "\n" for line in self._lines.copy()).encode(), b""

    def __getattr__(self, name: str) -> Any:
        raise AttributeError(
            f"Ottla's {type(self).__name__} has no {name}: its cluster runs in this process, not in Docker"
        )

    def _listeners(self) -> dict[int, str]:
        """The names of the exposed client listeners, by their ports in the container."""
        taken = {self.listener_name, *re.findall(r"\w+", str(self.env.get("KAFKA_CONTROLLER_LISTENER_NAMES", "")))}
        declared = re.findall(r"(\w+)://[^,]*:(\d+)", str(self.env.get("KAFKA_LISTENERS", "")))
        further = {int(port): name for name, port in declared if name not in taken and int(port) in self._host_ports}
        return {self.port: self.listener_name} | {port: name for port, name in further.items() if port != self.port}

    def _ports(self) -> list[int]:
        return list(self._listeners())

    def _check_port(self, port: str | int) -> None:
        if _port_number(port) not in self._ports():
            raise ValueError(
                f"the container exposes only port {' and '.join(map(str, self._ports()))}, not {port}; a further "
                "listener needs an entry in KAFKA_LISTENERS, and its port in with_exposed_ports()"
            )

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
        protocols.setdefault(self.listener_name, self.security_protocol)
        protocols.setdefault("BROKER", "PLAINTEXT")  # as in the map that Testcontainers sets
        listeners = self._listeners()
        # The nodes share this process, so the listeners at which they would reach each other are not opened.
        unopened = tuple(f"listener.name.{name.lower()}." for name in protocols if name not in listeners.values())
        given = {name: value for name, value in given.items() if not name.startswith(unopened)}
        return {name: value for name, value in given.items() if not _OF_THE_CONTAINER.fullmatch(name)} | {
            "listeners": [f"{name}://{_HOST}:{self._host_ports.get(port, 0)}" for port, name in listeners.items()],
            "listener.security.protocol.map": [f"{name}:{protocols.get(name, name)}" for name in listeners.values()],
        }


class RedpandaContainer(KafkaContainer):
    """A replacement for `testcontainers.kafka.RedpandaContainer`: a `KafkaContainer` with a schema registry.

    The brokers are Ottla's, so KAFKA_* variables set their settings, and there is neither `rpk` nor an admin API.

    >>> from ottla.testcontainers import RedpandaContainer
    >>> with RedpandaContainer() as container:
    ...     print(container.get_bootstrap_server(), container.get_schema_registry_address())
    127.0.0.1:... http://127.0.0.1:...
    """

    redpanda_port = 9092
    """The container's port for Kafka clients."""
    schema_registry_port = 8081
    """The container's port for the schema registry."""

    def __init__(
        self,
        image: str = "",
        *,
        env: Mapping[str, object] | None = None,
        nodes: int = 1,
        topics: Iterable[TopicOrName] | Mapping[str, int] = (),
    ) -> None:
        super().__init__(image, self.redpanda_port, env=env, nodes=nodes, topics=topics)

    def get_schema_registry_address(self) -> str:
        """Returns the value for the serializers' schema.registry.url setting."""
        return self.cluster.schema_registry_url

    def get_exposed_port(self, port: str | int) -> int:
        """Returns the first node's port for 9092, and the schema registry's for 8081."""
        if _port_number(port) == self.schema_registry_port:
            return int(self.get_schema_registry_address().rpartition(":")[2])
        return super().get_exposed_port(port)

    def _ports(self) -> list[int]:
        return [*super()._ports(), self.schema_registry_port]

    def _settings(self) -> dict[str, Any]:
        for variable in self.env:
            if variable.startswith(("REDPANDA_", "RP_", "RPK_")):
                warnings.warn(f"{variable} has no effect: use the KAFKA_* variable of the setting", stacklevel=3)
        port = self._host_ports.get(self.schema_registry_port)
        return super()._settings() | ({"ottla.schema.registry.listener": f"{_HOST}:{port}"} if port else {})


def _port_number(port: str | int) -> int:
    """Docker also writes a port as "9092/tcp"."""
    return int(str(port).partition("/")[0])
