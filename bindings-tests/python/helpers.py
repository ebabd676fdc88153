"""What the tests of the Python package share, beside the fixtures."""

import functools
import pathlib
import signal
import socket
import subprocess
import sys

import pytest
import suite
from harness import waiting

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


# This limit is below a group's session timeout, so that a member that only times out fails a test.
eventually = functools.partial(waiting.eventually, seconds=SECONDS)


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


def needs_threads_in_a_fork():
    if suite.cmake_variable("OTTLA_SANITIZE") == "thread":
        pytest.skip("this machine cannot start threads in a fork under the thread sanitizer")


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
