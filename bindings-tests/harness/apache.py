"""A node of Apache Kafka itself, from the jars that fetched.py gets."""

import contextlib
import socket
import subprocess

from harness.fetched import SHORT_LIVED_JVM
from harness.node import reserved_port
from harness.waiting import eventually

READY_SECONDS = 120
JAVA = ["java", *SHORT_LIVED_JVM, "-Xmx512M", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp"]
CLUSTER_ID = "AAECAwQFBgcICQoLDA0ODw"
API_VERSIONS_REQUEST = bytes.fromhex("0000000a0012000000000001ffff")  # ApiVersions 0


def is_up(address):
    host, port = address.split(":")
    with contextlib.suppress(OSError), socket.create_connection((host, int(port)), timeout=READY_SECONDS) as client:
        client.sendall(API_VERSIONS_REQUEST)
        return client.recv(8) != b""
    return False


class ApacheKafka:
    """`with ApacheKafka(jars, folder) as address:` runs it until the block ends."""

    def __init__(self, jars, folder, settings=None):
        self.command = [*JAVA, f"{jars}/*"]
        self.folder = folder
        self.address = f"127.0.0.1:{reserved_port()}"
        controller = f"127.0.0.1:{reserved_port()}"
        self.settings = {
            "process.roles": "broker,controller",
            "node.id": 1,
            "controller.quorum.voters": f"1@{controller}",
            "listeners": f"PLAINTEXT://{self.address},CONTROLLER://{controller}",
            "controller.listener.names": "CONTROLLER",
            "log.dirs": folder / "data",
            "offsets.topic.num.partitions": 1,
            "offsets.topic.replication.factor": 1,
            "transaction.state.log.num.partitions": 1,
            "transaction.state.log.replication.factor": 1,
            "transaction.state.log.min.isr": 1,
            "share.coordinator.state.topic.num.partitions": 1,
            "share.coordinator.state.topic.replication.factor": 1,
            "share.coordinator.state.topic.min.isr": 1,
            "group.initial.rebalance.delay.ms": 0,
            **(settings or {}),
        }

    def __enter__(self):
        self.folder.mkdir(exist_ok=True)
        properties, log = self.folder / "node.properties", self.folder / "node.log"
        properties.write_text("".join(f"{name}={value}\n" for name, value in self.settings.items()))
        if not (self.folder / "data" / "meta.properties").exists():
            subprocess.run(
                [*self.command, "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", properties],
                check=True,
                capture_output=True,
            )
        with log.open("w") as out:
            self.process = subprocess.Popen(
                [*self.command, "kafka.Kafka", properties], stdin=subprocess.DEVNULL, stdout=out, stderr=out
            )
        try:
            eventually(lambda: is_up(self.address) or self.process.poll() is not None)
            assert self.process.poll() is None
        except AssertionError:
            self.__exit__()
            raise AssertionError(f"Apache Kafka does not start:\n{log.read_text()[-3000:]}") from None
        return self.address

    def __exit__(self, *_):
        self.process.kill()  # its files go, so it need not end well
        self.process.wait()
