"""What the benchmark compares: clusters of Ottla, of Apache Kafka, and of the floor. All listen on loopback."""

import concurrent.futures
import contextlib
import dataclasses
import functools
import glob
import itertools
import os
import pathlib
import shutil
import socket
import struct
import subprocess
import sys
import time

import confluent_kafka.admin

ROOT = pathlib.Path(__file__).parents[2]
sys.path.append(str(ROOT / "bindings-tests"))
from harness import fetched  # noqa: E402, F401 (for bench.py)
from harness.node import reserved_port  # noqa: E402

PROGRAM = pathlib.Path(os.environ.get("OTTLA_PROGRAM", ROOT / "build/release/bin/ottla")).resolve()
BENCH_PROGRAMS = PROGRAM.parents[1] / "bench"
CERTIFICATE = ROOT / "cluster/transport/net/tests/testdata/localhost.pem"  # with its key
PATIENCE_SECONDS = 120
ENDS_WITH_US = [shutil.which("setpriv"), "--pdeathsig", "KILL"]  # no broker outlives a benchmark that is killed
METADATA_REQUEST = bytes.fromhex("0000000e0003000100000001ffff00000000")  # version 1, for no topic
JAVA = os.path.join(os.environ["JAVA_HOME"], "bin/java") if "JAVA_HOME" in os.environ else "java"
# The heap is that of kafka-server-start.sh. The rest is what the documentation advises under "Java Version".
KAFKA_JVM = (
    "-Xmx1g -Xms1g -XX:MetaspaceSize=96m -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 "
    "-XX:G1HeapRegionSize=16M -XX:MinMetaspaceFreeRatio=50 -XX:MaxMetaspaceFreeRatio=80 "
    "-XX:+ExplicitGCInvokesConcurrent"
).split()


class BenchError(Exception):
    """A measurement cannot be made."""


def wait_for(what, condition, pause=0.01, seconds=PATIENCE_SECONDS):
    end = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > end:
            raise BenchError(f"{what} takes more than {seconds} s")
        time.sleep(pause)
    return result


def broker_count(port):
    """How many brokers the one at this port knows."""
    with contextlib.suppress(OSError, struct.error), socket.create_connection(("127.0.0.1", port), 5) as client:
        client.sendall(METADATA_REQUEST)
        return struct.unpack(">iii", client.recv(12, socket.MSG_WAITALL))[2]
    return 0


def java(jars, *arguments, options=()):
    return [JAVA, *options, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", f"{jars}/*", *map(str, arguments)]


@dataclasses.dataclass
class Topic:
    name: str
    ports: list  # of each partition's leader
    pids: list  # of the processes that serve it


class Cluster:
    """Nodes that are brokers and controllers. Ottla and Kafka get the same settings, but for those of a subclass.

    `with cluster:` starts it, and removes it afterwards.
    """

    is_jvm = False
    is_broker = True
    settings = {}
    tls_client = {"security.protocol": "ssl", "ssl.ca.location": str(CERTIFICATE)}  # librdkafka's, for `tls_ports`
    admin_client = {}

    def __init__(self, name, folder, size, tls=False, secure=False, settings=None):
        """With `tls` there is a listener for it. A `secure` cluster also has TLS between its nodes."""
        self.settings = self.settings | (settings or {})
        self.name, self.folder, self.size, self.is_secure = name, folder, size, secure
        ids = range(1, size + 1)
        self.ports = {id: reserved_port() for id in ids}
        self.tls_ports = {id: reserved_port() for id in ids if tls or secure}
        self.controller_ports = {id: reserved_port() for id in ids}
        self.address = ",".join(f"127.0.0.1:{port}" for port in self.ports.values())
        self.processes = {}
        self.numbers = itertools.count()

    def configure(self, id):
        listeners = {"PLAINTEXT": self.ports, "CONTROLLER": self.controller_ports, "SSL": self.tls_ports}
        voters = ",".join(f"{voter}@127.0.0.1:{port}" for voter, port in self.controller_ports.items())
        settings = {
            "node.id": id,
            "process.roles": "broker,controller",
            "listeners": ",".join(f"{name}://127.0.0.1:{ports[id]}" for name, ports in listeners.items() if ports),
            "controller.listener.names": "CONTROLLER",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL",
            "controller.quorum.voters": voters,
            "min.insync.replicas": min(2, self.size),
            "offsets.topic.replication.factor": self.size,
            "transaction.state.log.replication.factor": self.size,
            "transaction.state.log.min.isr": min(2, self.size),
            "share.coordinator.state.topic.replication.factor": self.size,
            "share.coordinator.state.topic.min.isr": min(2, self.size),
            "group.initial.rebalance.delay.ms": 0,
            "log.segment.delete.delay.ms": 50,  # a window's files go before the next window
            "socket.send.buffer.bytes": -1,  # the kernel sizes the buffers
            "socket.receive.buffer.bytes": -1,
            **({"ssl.keystore.type": "PEM", "ssl.keystore.location": CERTIFICATE} if self.tls_ports else {}),
        }
        self.write_properties(id, self.secured(id, settings) if self.is_secure else settings)

    def write_properties(self, id, settings):
        settings = {"log.dirs": self.folder / str(id), **settings, **self.settings}
        (self.folder / f"{id}.properties").write_text("".join(f"{name}={value}\n" for name, value in settings.items()))

    def format(self):
        """Prepares the data directories, for a broker that does not do that itself."""

    def __enter__(self):
        self.folder.mkdir()
        try:
            for id in self.ports:
                self.configure(id)
            self.format()
            self.start_seconds = self.start(*self.ports)
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def __exit__(self, _, error, __):
        if error and not hasattr(error, "last_lines"):
            error.last_lines = self.last_lines()
        self.kill(*self.processes)
        # A file system that discards freed blocks waits for the disk at each file, so partitions go side by side.
        paths = glob.glob(f"{glob.escape(str(self.folder))}/*/*")
        commands = (["/bin/rm", "-rf", *paths[at : at + 200]] for at in range(0, len(paths), 200))
        with concurrent.futures.ThreadPoolExecutor(64) as pool:
            list(pool.map(subprocess.check_call, commands))
        shutil.rmtree(self.folder)

    def last_lines(self):
        """The ends of three nodes' logs, for the report of a failure. Nodes that have ended come first."""
        ids = sorted(self.ports, key=lambda id: id not in self.processes or self.processes[id].poll() is None)
        paths = [path for id in ids[:3] if (path := self.folder / f"{id}.log").exists()]
        return [f"{path.name}: {line[:300]}" for path in paths for line in path.read_text().splitlines()[-8:]]

    def spawn(self, *ids):
        for id in ids:
            with (self.folder / f"{id}.log").open("a") as log:
                command = [*ENDS_WITH_US, *self.command(self.folder / f"{id}.properties")]
                self.processes[id] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def start(self, *ids):
        """Returns the seconds until each of these nodes lists all brokers."""
        began = time.perf_counter()
        self.spawn(*ids)
        for id in ids:
            pause = 0.02 if self.is_jvm else 0.0005  # polling must not take the processor from what starts
            wait_for(f"the start of {self.name}", lambda: self.pids and self.broker_count(id) == self.size, pause)
        return time.perf_counter() - began

    def broker_count(self, id):
        return broker_count(self.ports[id])

    def kill(self, *ids):
        for id in ids:
            process = self.processes.pop(id)
            process.kill()
            process.wait()
        vars(self).pop("admin", None)  # a new client does not wait for a node that was killed

    @functools.cached_property
    def admin(self):
        return confluent_kafka.admin.AdminClient(
            {"bootstrap.servers": self.address, "log_level": 0} | self.admin_client
        )

    @property
    def pids(self):
        for id, process in self.processes.items():
            if process.poll() is not None:
                raise BenchError(f"{self.name} has ended:\n{(self.folder / f'{id}.log').read_text()[-2000:]}")
        return [process.pid for process in self.processes.values()]

    @contextlib.contextmanager
    def topic(self, partitions, persisted=False, config=None):
        """A new topic with a replica on each node, whose leaders take turns. Its files are gone after the block."""
        name = f"bench{next(self.numbers)}"
        replicas = [[(index + i) % self.size + 1 for i in range(self.size)] for index in range(partitions)]
        config = self.persisted if persisted else config or {}
        new = confluent_kafka.admin.NewTopic(name, partitions, replica_assignment=replicas, config=config)
        self.admin.create_topics([new])[name].result(PATIENCE_SECONDS)
        wait_for("a topic's creation", lambda: name in self.admin.list_topics(timeout=PATIENCE_SECONDS).topics)
        yield Topic(name, [self.ports[ids[0]] for ids in replicas], self.pids)
        self.delete_topic(name)

    def over_tls(self, topic):
        """Gives the topic the ports for TLS, and returns a client's settings as NAME=VALUE."""
        tls_ports = {port: self.tls_ports[id] for id, port in self.ports.items()}
        topic.ports = [tls_ports[port] for port in topic.ports]
        return [f"{name}={value}" for name, value in self.tls_client.items()]

    def set_config(self, topic, name, value):
        kafka = confluent_kafka.admin
        entry = kafka.ConfigEntry(name, value, incremental_operation=kafka.AlterConfigOpType.SET)
        resource = kafka.ConfigResource("topic", topic.name, incremental_configs=[entry])
        self.admin.incremental_alter_configs([resource])[resource].result(PATIENCE_SECONDS)

    def segments(self, topic):
        """The files of its records, which have the same names with both brokers."""
        return sorted(self.folder.glob(f"*/{topic.name}-*/*.log"))

    def delete_topic(self, name):
        self.admin.delete_topics([name])[name].result(PATIENCE_SECONDS)
        wait_for("a topic's deletion", lambda: not list(self.folder.glob(f"*/{name}-*")))


class Ottla(Cluster):
    settings = {  # as Kafka's defaults
        "ottla.default.durability": "replicated",
        "broker.session.timeout.ms": 9000,
        "ottla.replica.stall.timeout.ms": 30_000,
    }
    persisted = {"ottla.durability": "persisted"}

    def __init__(self, program, *arguments, **options):
        super().__init__(*arguments, **options)
        self.program = program
        self.before = []  # a command that runs a node's command line

    def secured(self, id, settings):
        """A secure node has one port for everything."""
        password, self.tls_ports = "benchmark-password", self.ports
        (self.folder / "password").write_text(password)
        (self.folder / "secret").write_text(password * 2)
        self.admin_client = self.tls_client = {
            "security.protocol": "sasl_ssl",
            "ssl.ca.location": str(self.folder / "1/ottla.secure/trust.pem"),
            "sasl.mechanism": "SCRAM-SHA-256",
            "sasl.username": "admin",
            "sasl.password": password,
        }
        return {
            name: value for name, value in settings.items() if not name.startswith(("controller.", "listener.", "ssl."))
        } | {
            "listeners": f"SASL_SSL://127.0.0.1:{self.ports[id]}",
            "controller.quorum.bootstrap.servers": self.address,
            "ottla.bootstrap.secret.file": self.folder / "secret",
            "ottla.admin.password.file": self.folder / "password",
        }

    def broker_count(self, id):
        if not self.is_secure:
            return super().broker_count(id)
        if " listens at " not in (self.folder / f"{id}.log").read_text():  # librdkafka also sees nodes that still join
            return 0
        time.sleep(0.05)
        return len(self.admin.list_topics(timeout=PATIENCE_SECONDS).brokers)

    def command(self, properties):
        return [*self.before, self.program, "node", "--config", properties]


class Kafka(Cluster):
    is_jvm = True
    settings = {
        "replica.socket.receive.buffer.bytes": -1,
        "log.initial.task.delay.ms": 100,  # it would delete no topic's files in its first 30 seconds
    }
    persisted = {"flush.messages": "1"}

    def __init__(self, jars, *arguments, **options):
        super().__init__(*arguments, **options)
        self.jars = jars

    def secured(self, _, settings):
        return settings | {
            "inter.broker.listener.name": "SSL",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL,SSL:SSL",
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": CERTIFICATE,
        }

    def format(self):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(self.format_node, self.ports))

    def format_node(self, id):
        arguments = ["format", "-t", "AAECAwQFBgcICQoLDA0ODw", "-c", self.folder / f"{id}.properties"]
        command = java(self.jars, "kafka.tools.StorageTool", *arguments, options=["-XX:TieredStopAtLevel=1"])
        done = subprocess.run(command, capture_output=True, text=True)
        if done.returncode != 0:
            raise BenchError(f"Kafka's format step has failed: {done.stdout}{done.stderr}")

    def command(self, properties):
        return java(self.jars, "kafka.Kafka", properties, options=KAFKA_JVM)


class Floor(contextlib.AbstractContextManager):
    """floor.cc, which serves only the raw modes of load.cc. Each topic has new processes."""

    is_jvm = False
    is_broker = False

    def __init__(self, name, folder, size, all_lead=False, **_):
        self.name, self.folder, self.size = name, folder.parent, size
        self.shape = "all-lead" if all_lead else "one-leader"

    def __exit__(self, *_):
        pass

    @contextlib.contextmanager
    def topic(self, partitions, persisted=False):
        durability = "persisted" if persisted else "replicated"
        command = [BENCH_PROGRAMS / "bench_floor", str(self.size), durability, self.shape]
        with subprocess.Popen([*ENDS_WITH_US, *command], cwd=self.folder, stdout=subprocess.PIPE, text=True) as leader:
            try:
                ports, pids = ([int(word) for word in leader.stdout.readline().split()] for _ in range(2))
                yield Topic("bench", [ports[index % len(ports)] for index in range(partitions)], pids)
            finally:
                leader.kill()
                leader.stdout.read()  # it ends when the followers have ended, too
