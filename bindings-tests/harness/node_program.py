"""`ottla node` as a process of a test."""

import collections
import contextlib
import os
import pathlib
import random
import re
import signal
import socket
import subprocess

from harness.raw_client import RawClient

OTTLA = os.path.abspath(os.environ.get("OTTLA_PROGRAM", "build/release/bin/ottla"))
READY = re.compile(
    r"ottla \S+: node (\d+) listens at PLAINTEXT://127\.0\.0\.1:(\d+)(?:, metrics at (\S+))?, data in (.*), "
    r"ready after (\d+) ms\n"
)


def ottla(*arguments):
    return subprocess.run([OTTLA, *arguments], capture_output=True, text=True, timeout=60)


def output_of(*arguments):
    done = ottla(*arguments)
    assert done.returncode == 0 and done.stderr == "", done.stderr
    assert all(len(line) <= 80 for line in done.stdout.splitlines()) or "--json" in arguments, done.stdout
    return done.stdout


PORT_LOCKS = collections.deque(maxlen=100)


def stable_port():
    """A free port that the system gives to nobody by itself, so that a node can come back to it."""
    while True:
        port = random.randrange(10_000, 30_000)
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
            # Until its node listens there, this name keeps all tests on this machine from choosing the port again.
            PORT_LOCKS.append(socket.create_server(f"\0ottla-test-port-{port}", family=socket.AF_UNIX))
            return port


class Node:
    def __init__(self, folder, *settings, before=(), listeners="PLAINTEXT://127.0.0.1:0"):
        """`before` is a command that runs the node's command line, which follows it."""
        self.listeners = listeners
        self.folder = pathlib.Path(folder)
        self.settings = settings
        self.before = list(before)
        self.start()

    def start(self):
        given = [f"listeners={self.listeners}", f"log.dirs={self.folder}/data", *self.settings]
        command = [*self.before, OTTLA, "node"] + [part for setting in given for part in ("--set", setting)]
        self.log = open(self.folder / "log", "a")
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=self.log, text=True)
        line = self.process.stdout.readline()
        self.ready = READY.fullmatch(line)
        assert self.ready, f"printed {line!r} and {(self.folder / 'log').read_text()}"
        self.port = int(self.ready[2])

    def stop(self, number=signal.SIGTERM):
        """Its exit code."""
        self.process.send_signal(number)
        code = self.process.wait(20)
        self.process.stdout.close()
        self.log.close()
        return code

    def client(self, **options):
        return RawClient(self.port, **options)

    def resident(self):
        return int(re.search(r"VmRSS:\s+(\d+)", pathlib.Path(f"/proc/{self.process.pid}/status").read_text())[1]) * 1024

    def descriptors(self):
        return len(os.listdir(f"/proc/{self.process.pid}/fd"))

    def alive(self):
        return self.process.poll() is None
