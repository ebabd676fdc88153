"""Helpers for the tests of the Python package.

The tests use the installed package, in the environment that `make test` makes.
"""

import os
import pathlib
import re
import secrets
import signal
import socket
import subprocess
import sys
import time

import ottla
import pytest

pytest_plugins = ["pytester"]

ROOT = pathlib.Path(__file__).parents[2]
API_VERSIONS_REQUEST = bytes.fromhex("0000000a001200000000004dffff")  # ApiVersions 0, correlation 77
SECONDS = 30
# The settings of a connection whose members use one of the group protocols.
GROUP_PROTOCOLS = {
    "consumer": {},
    "classic": {"group_protocol": "classic", "heartbeat_interval_ms": 50},
    "cooperative": {
        "group_protocol": "classic",
        "heartbeat_interval_ms": 50,
        "partition_assignment_strategy": "cooperative-sticky",
    },
}


def eventually(condition):
    deadline = time.monotonic() + SECONDS
    while not (result := condition()):
        assert time.monotonic() < deadline
        time.sleep(0.02)
    return result


def responds(servers):
    """Whether a Kafka broker responds at this address."""
    host, port = servers.split(":")
    with socket.create_connection((host, int(port)), timeout=SECONDS) as client:
        client.sendall(API_VERSIONS_REQUEST)
        return client.recv(8, socket.MSG_WAITALL)[4:] == bytes.fromhex("0000004d")


def is_free(servers):
    """Whether another program could listen on this address now."""
    host, port = servers.split(":")
    with socket.socket() as other:
        other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            other.bind((host, int(port)))
            other.listen()
        except OSError:
            return False
    return True


def enable_ctrl_c():
    """Makes Ctrl-C work. A shell that starts the tests in the background makes them and their children ignore it."""
    signal.signal(signal.SIGINT, signal.default_int_handler)


class Script:
    """A Python program that runs beside the test."""

    def __init__(self, text, *options):
        self.process = subprocess.Popen(
            [sys.executable, "-u", *options, "-c", text],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            cwd="/",
            preexec_fn=enable_ctrl_c,
        )

    def line(self):
        line = self.process.stdout.readline().strip()
        assert line, self.process.communicate(timeout=SECONDS)
        return line

    def interrupt(self):
        self.process.send_signal(signal.SIGINT)

    def kill(self):
        self.process.kill()
        self.process.wait(SECONDS)

    def end(self, code=0):
        """Waits for the end and returns the rest of standard output and standard error."""
        out, err = self.process.communicate(timeout=SECONDS)
        assert self.process.returncode == code, out + err
        return out, err


@pytest.fixture
def script(temporary):
    started = []

    def start(text, *options):
        started.append(Script(text, *options))
        return started[-1]

    yield start
    for child in started:
        if child.process.poll() is None:
            child.process.kill()
            child.process.communicate()


@pytest.fixture
def temporary(tmp_path, monkeypatch):
    """The folder in which clusters create their temporary directories during this test."""
    folder = tmp_path / "temporary"
    folder.mkdir()
    monkeypatch.setenv("TMPDIR", str(folder))
    return folder


@pytest.fixture(scope="session")
def servers():
    """What the tests of the client connect to: a cluster in this process, or that at OTTLA_BOOTSTRAP, which may be
    Apache Kafka.
    """
    if "OTTLA_BOOTSTRAP" in os.environ:
        yield os.environ["OTTLA_BOOTSTRAP"]
        return
    # A member gets its assignment with its next heartbeat.
    settings = {
        "group.consumer.min.heartbeat.interval.ms": 50,
        "group.consumer.heartbeat.interval.ms": 50,
        "group.initial.rebalance.delay.ms": 0,
        "group.share.min.record.lock.duration.ms": 1000,
    }
    with ottla.Cluster(settings=settings) as cluster:
        yield cluster.bootstrap_servers


@pytest.fixture(scope="session")
def kafka(servers):
    with ottla.connect(servers) as connection:
        yield connection


@pytest.fixture
def pyplot():
    """matplotlib without a window. The test's figures are closed after it."""
    pyplot = pytest.importorskip(
        "matplotlib.pyplot", reason="matplotlib could not be fetched: the package registry does not answer"
    )
    pyplot.switch_backend("Agg")
    yield pyplot
    pyplot.close("all")


@pytest.fixture
def name(request):
    """For a topic or group of this test alone, also if the cluster has seen these tests before."""
    return f"{re.sub('[^a-z0-9]+', '-', request.node.name.lower()).strip('-')[:200]}-{secrets.token_hex(3)}"
