"""Kafka Connect copies lines from a file to a topic, and from there to another file, while its worker and the nodes are
killed.
"""

import contextlib
import json
import re
import signal
import urllib.error
import urllib.request

import pytest
from harness.programs import Program

LINES = 100  # written before each fault
TOPIC = "lines"
RUNTIME = "org.apache.kafka.connect"
WORKER = {
    "listeners": "http://127.0.0.1:0",
    "plugin.discovery": "service_load",  # the default searches every jar
    "key.converter": f"{RUNTIME}.storage.StringConverter",
    "value.converter": f"{RUNTIME}.storage.StringConverter",
    "offset.flush.interval.ms": 500,
    "reconnect.backoff.max.ms": 200,
    "consumer.fetch.max.wait.ms": 50,
    "consumer.isolation.level": "read_committed",
}
SESSION = {"session.timeout.ms": 1000, "heartbeat.interval.ms": 300}  # so that a killed member is noticed soon
DISTRIBUTED = {
    "group.id": "connect",
    "exactly.once.source.support": "enabled",
    "scheduled.rebalance.max.delay.ms": 0,
    "producer.transaction.timeout.ms": 3000,  # the next worker waits for the transactions of a killed one
    **{f"{kind}.storage.topic": f"connect-{kind}" for kind in ("config", "offset", "status")},
    **{f"{kind}.storage.replication.factor": -1 for kind in ("config", "offset", "status")},
    **SESSION,
    **{f"consumer.{name}": value for name, value in SESSION.items()},
}

pytestmark = [pytest.mark.usefixtures("jars"), pytest.mark.three_nodes]


@pytest.fixture
def standalone_settings():
    return {"group.min.session.timeout.ms": SESSION["session.timeout.ms"]}


class Lines:
    """The files at both ends."""

    def __init__(self, folder):
        self.source, self.sink = folder / "source.txt", folder / "sink.txt"
        self.written = []
        self.write()

    def write(self):
        new = [f"line {len(self.written) + i}" for i in range(LINES)]
        self.written += new
        with open(self.source, "a") as file:
            file.writelines(f"{line}\n" for line in new)

    def arrived(self):
        return self.sink.read_text().splitlines() if self.sink.exists() else []

    def connectors(self):
        return {
            "source": {
                "connector.class": f"{RUNTIME}.file.FileStreamSourceConnector",
                "file": str(self.source),
                "topic": TOPIC,
            },
            "sink": {
                "connector.class": f"{RUNTIME}.file.FileStreamSinkConnector",
                "file": str(self.sink),
                "topics": TOPIC,
            },
        }


@pytest.fixture
def lines(tmp_path):
    return Lines(tmp_path)


@contextlib.contextmanager
def worker(folder, node, kind, settings, *connectors):
    properties = folder / "worker.properties"
    properties.write_text(
        "".join(
            f"{name}={value}\n" for name, value in {"bootstrap.servers": node.address, **WORKER, **settings}.items()
        )
    )
    program = Program(
        folder / "worker.log",
        f"{RUNTIME}.cli.Connect{kind}",
        properties,
        *connectors,
        verbose=[f"{RUNTIME}.runtime.rest.RestServer"],
    )
    try:
        yield program
    finally:
        program.end(signal.SIGKILL)


def in_topic(standalone_referee, count):
    """Expects this many lines, and no others after them."""
    records = standalone_referee.fetch(TOPIC, count=count)
    records += standalone_referee.fetch(TOPIC, start=records[-1].offset + 1, timeout_ms=500)
    return [record.value.decode() for record in records]


def test_a_standalone_worker_goes_on_where_it_stopped(tmp_path, standalone, standalone_referee, lines):
    files = []
    for name, config in lines.connectors().items():
        files.append(tmp_path / f"{name}.json")
        files[-1].write_text(json.dumps({"name": name, "config": config}))
    with worker(
        tmp_path, standalone, "Standalone", {"offset.storage.file.filename": tmp_path / "offsets"}, *files
    ) as connect:
        connect.wait_until("the first lines are through", lambda: lines.arrived() == lines.written)
        connect.restart()
        lines.write()
        connect.wait_until("all lines are through", lambda: len(lines.arrived()) >= len(lines.written))
    assert in_topic(standalone_referee, len(lines.written)) == lines.written == lines.arrived()


def configure(connect, name, config):
    """Uses the worker's REST interface, whose port is in its log. Returns whether the worker accepted it."""
    url = re.search(r"REST server listening at (http://[\d.:]+)/.*REST resources initialized", connect.output(), re.S)
    if not url:
        return False
    request = urllib.request.Request(
        f"{url[1]}/connectors/{name}/config",
        json.dumps(config).encode(),
        {"Content-Type": "application/json"},
        method="PUT",
    )
    try:
        with urllib.request.urlopen(request, timeout=30) as response:
            return response.status == 201
    except urllib.error.HTTPError as refusal:
        assert refusal.code in (409, 503), refusal.read()  # it is not ready yet
        return False


def test_a_distributed_worker_and_each_node_are_killed_and_no_line_is_in_the_topic_twice(
    tmp_path, standalone, standalone_referee, lines
):
    with worker(tmp_path, standalone, "Distributed", DISTRIBUTED) as connect:
        for name, config in lines.connectors().items():
            connect.wait_until(f"it takes the {name}", lambda: configure(connect, name, config))
        connect.wait_until("the first lines are through", lambda: lines.arrived() == lines.written)
        for victim in (connect, standalone):
            lines.write()
            victim.restart(signal.SIGKILL)
            connect.wait_until("all lines are through", lambda: set(lines.written) == set(lines.arrived()))
    assert in_topic(standalone_referee, len(lines.written)) == lines.written
