"""The foreign clients: where they are found, and how tests speak to one.

A client is a driver: a small program in the client's language, under drivers/, that takes commands as lines of JSON and
answers each with one line (drivers/README.md has the commands). The head of its source says `client: NAME`, what it
`offers:`, and which program it `needs:` beyond its group. Every file with such a head is in the matrix; there is no
list.
"""

import base64
import collections
import contextlib
import dataclasses
import json
import os
import pathlib
import queue
import re
import subprocess
import sys
import threading
import time

import pytest

from harness import fetched, languages

SOURCES = {
    "python": "python/*.py",
    "java": "java/*.java",
    "go": "go/*/*.go",
    "node": "node/*.mjs",
    "rust": "rust/src/*.rs",
}
RESPONSE_SECONDS = 60
STARTED = (int(time.time()) - 3600) * 1000  # a time for records; retention would delete those of a fixed one
REFEREE, STAND_IN = (
    "confluent-kafka",
    "kafka-python",
)  # the first checks what others write, the second writes what the first reads


@dataclasses.dataclass(frozen=True)
class Client:
    name: str
    group: str
    source: pathlib.Path
    offers: frozenset
    needs: tuple

    def command(self):
        """The command line of its driver. Raises fetched.Missing."""
        folder = fetched.get(self.group, again=False)
        for program in self.needs:
            fetched.need(program)
        return {
            "python": [sys.executable, self.source],
            "java": fetched.java(self.source.stem, folder),
            "go": [folder / self.source.parent.name],
            "node": ["node", folder / self.source.name],
            "rust": [folder / "rskafka"],
        }[self.group]

    def environment(self):
        """The environment of its driver. Go and Rust are only needed to build one."""
        found = languages.environment("node") if self.group == "node" else os.environ
        return found | {"PYTHONPATH": str(fetched.CLIENTS / "python")}


def find_clients():
    clients = {}
    for group, pattern in SOURCES.items():
        for source in sorted(fetched.SOURCES.glob(pattern)):
            head = source.read_text()[:3000]
            assert not re.search(r"\w offers: ", head), f"{source}: each `offers:` must begin a line, or tests are lost"
            declared = collections.defaultdict(list)
            for word, rest in re.findall(r"^(?://[!/]? )?(client|offers|needs): (.*)$", head, re.M):
                declared[word].append(rest.strip())
            for name in declared["client"]:
                clients[name] = Client(
                    name, group, source, frozenset(" ".join(declared["offers"]).split()), tuple(declared["needs"])
                )
    return clients


CLIENTS = find_clients()


class Refused(Exception):
    """An error that a client reports. `code` is Kafka's, or None if the client hides it."""

    def __init__(self, code, message):
        super().__init__(f"{code}: {message}")
        self.code = code


class Ended(AssertionError):
    """A driver has exited, with this output. One that connects at its start ends when authentication fails."""


@dataclasses.dataclass(frozen=True)
class Record:
    """A record to produce, or one that was read. The offset does not count when they are compared. None is null."""

    value: bytes | None = None
    key: bytes | None = None
    headers: tuple = ()
    timestamp: int | None = None
    partition: int | None = 0
    offset: int | None = dataclasses.field(default=None, compare=False)


def text_of(data):
    return None if data is None else base64.b64encode(data).decode()


def bytes_of(text):
    return None if text is None else base64.b64decode(text)


def record_of(fields, partition):
    """A record that a driver has read."""
    headers = tuple((key, bytes_of(value)) for key, value in fields["headers"])
    return Record(
        bytes_of(fields["value"]), bytes_of(fields["key"]), headers, fields["timestamp"], partition, fields["offset"]
    )


class Driver:
    """A running driver, which takes one command at a time."""

    def __init__(self, client, address, credentials=None):
        self.client, self.address, self.credentials = client, address, credentials
        self.process, self.missing = None, None

    def start(self):
        if self.missing or (self.process and self.process.poll() is None):
            return
        try:
            command, environment = self.client.command(), self.client.environment()
        except fetched.Missing as missing:
            self.missing = f"{self.client.name}: {missing}"
            return
        environment |= self.credentials.environment() if self.credentials else {}
        self.process = subprocess.Popen(
            [*command, self.address],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            env=environment,
        )
        self.responses, self.stderr_lines = queue.Queue(), collections.deque(maxlen=50)
        threading.Thread(target=self.read, args=(self.process, self.responses), daemon=True).start()
        self.listener = threading.Thread(target=self.listen, args=(self.process, self.stderr_lines), daemon=True)
        self.listener.start()

    @staticmethod
    def read(process, responses):
        for line in process.stdout:
            responses.put(line)
        responses.put(None)

    @staticmethod
    def listen(process, stderr_lines):
        for line in process.stderr:
            stderr_lines.append(line)

    def close(self):
        if self.process is None:
            return
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.close()
        try:
            self.process.wait(10)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()

    def call(self, do, **words):
        """The response to a command. Raises Refused."""
        with contextlib.suppress(BrokenPipeError):  # the end of its output is reported below
            self.process.stdin.write(json.dumps({"do": do} | words) + "\n")
            self.process.stdin.flush()
        try:
            line = self.responses.get(timeout=RESPONSE_SECONDS)
        except queue.Empty:
            self.process.kill()  # a late response would be taken for the next command's
            self.process.wait()
            raise AssertionError(f"{self.client.name} does not answer {do}\n" + "".join(self.stderr_lines)) from None
        if line is None:
            self.listener.join(10)
            raise Ended(f"{self.client.name} ended\n" + "".join(self.stderr_lines))
        response = json.loads(line)
        if "error" in response:
            raise Refused(response["error"]["code"], response["error"]["message"])
        return response

    def produce(self, topic, records, **how):
        """Returns (partition, offset) or Refused for each record."""
        sent = []
        for record in records:
            words = {"partition": record.partition, "key": text_of(record.key), "value": text_of(record.value)}
            words["headers"] = [[key, text_of(value)] for key, value in record.headers]
            sent.append(words | ({} if record.timestamp is None else {"timestamp": record.timestamp}))
        response = self.call(
            "produce", topic=topic, records=sent, **({"codec": "none", "acks": "all", "idempotent": False} | how)
        )
        assert len(response["records"]) == len(records)
        return [
            Refused(result["error"]["code"], result["error"]["message"])
            if "error" in result
            else (result["partition"], result.get("offset"))
            for result in response["records"]
        ]

    def fetch(self, topic, partition=0, start="start", count=1, timeout_ms=20_000):
        """At most `count` records from `start` on: "start", "end" (the last `count`), an offset, or {"time": ms}."""
        response = self.call(
            "fetch", topic=topic, partition=partition, **{"from": start}, count=count, timeout_ms=timeout_ms
        )
        return [record_of(fields, partition) for fields in response["records"]]


def there(driver):
    """Starts the driver, or starts it again if it got stuck. Skips the test if its client could not be fetched."""
    driver.start()
    if driver.missing:
        pytest.skip(driver.missing)
    return driver


@contextlib.contextmanager
def drivers_of(node):
    """Name -> a driver for the node, which there() starts."""
    drivers = {name: Driver(client, node.address, node.credentials) for name, client in CLIENTS.items()}
    try:
        yield drivers
    finally:
        for driver in drivers.values():
            driver.close()
