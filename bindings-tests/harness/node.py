"""`ottla node` as a process. It takes a free port and keeps it when it is started again."""

import collections
import concurrent.futures
import contextlib
import os
import pathlib
import random
import re
import signal
import socket
import subprocess
import threading
import urllib.request

PROGRAM = pathlib.Path(
    os.environ.get("OTTLA_PROGRAM", pathlib.Path(__file__).parents[2] / "build/release/bin/ottla")
).resolve()
READY_SECONDS = 30
ID = 7
PORT_LOCKS = collections.deque(maxlen=100)


def reserved_port():
    """A free port that the system gives to nobody by itself, so that a node can come back to it."""
    while True:
        port = random.randrange(10_000, 30_000)
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
            # Until its node listens there, this name keeps all tests on this machine from choosing the port again.
            PORT_LOCKS.append(socket.create_server(f"\0ottla-test-port-{port}", family=socket.AF_UNIX))
            return port


class Node:
    id = ID
    protocol = "PLAINTEXT"
    credentials = None  # what a driver needs to authenticate (secured.py)

    def __init__(self, data, settings=None, enter=(), options=()):
        """`enter`: what its command begins with, if it runs on a machine of its own (machines.py)."""
        self.data, self.settings, self.enter, self.options = data, settings or {}, enter, options
        self.output = []
        self.address = "127.0.0.1:0"
        self.start()

    def start(self):
        settings = {
            "node.id": ID,
            "log.dirs": self.data,
            "listeners": f"{self.protocol}://{self.address}",
            "ottla.metrics.listener": "127.0.0.1:0",
            "group.initial.rebalance.delay.ms": 0,
            **self.settings,
        }
        command = [*self.enter, PROGRAM, "node", *self.options]
        for name, value in settings.items():
            command += ["--set", f"{name}={value}"]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        output, ready = [], threading.Event()
        self.reader = threading.Thread(target=self.read, args=(output, ready), daemon=True)
        self.reader.start()
        assert ready.wait(READY_SECONDS), "the node does not say where it listens"
        found = re.search(rf"listens at {self.protocol}://([\d.]+:\d+)", "".join(output))
        assert found, "".join(output)
        self.address = found[1]

    @property
    def brokers(self):
        return {self.id: self.address}

    def folder(self, topic=None, partition=0):
        """Where the partition's leader keeps its files; without a topic, the folder of any node."""
        return self.data

    def metrics(self):
        """Name with labels -> value."""
        url = re.search(r"metrics at (\S+?),", "".join(self.output[::-1]))[1]
        with urllib.request.urlopen(url, timeout=READY_SECONDS) as page:
            lines = page.read().decode().splitlines()
        return {
            name: float(value)
            for name, _, value in (line.rpartition(" ") for line in lines if not line.startswith("#"))
        }

    def read(self, output, ready):
        for line in self.process.stdout:
            output.append(line)
            self.output.append(line)
            if "listens at" in line:
                ready.set()
        ready.set()

    def stop(self, by=signal.SIGTERM):
        assert self.process.poll() is None, "the node is gone:\n" + "".join(self.output[-40:])
        self.process.send_signal(by)
        code = self.process.wait(30)
        self.reader.join(10)
        assert code == (0 if by == signal.SIGTERM else -by)

    def restart(self, by=signal.SIGTERM):
        self.stop(by)
        self.start()

    def close(self):
        self.stop()
        errors = [line for line in self.output if "level=error" in line]
        assert not errors, errors


class Nodes:
    """Three nodes that are one cluster: `nodes[1]` to `nodes[3]`. `settings` are those of all; `own` gives those of
    one.

    They may run on `machines` of their own (machines.py), which have their folders already.
    """

    def __init__(self, folder, settings=None, own=lambda id: {}, machines=None):
        folder.mkdir(exist_ok=True)
        hosts = {id: machines[id].host if machines else "127.0.0.1" for id in (1, 2, 3)}
        controllers = {id: f"{host}:{reserved_port()}" for id, host in hosts.items()}
        shared = {
            "process.roles": "broker,controller",
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": ",".join(f"{id}@{address}" for id, address in controllers.items()),
        }

        def start(id):
            listeners = f"PLAINTEXT://{hosts[id]}:{reserved_port()},CONTROLLER://{controllers[id]}"
            special = {**shared, "node.id": id, "listeners": listeners, **(settings or {}), **own(id)}
            node = Node(folder / str(id), special, enter=machines[id].enter if machines else ())
            node.controller = controllers[id]
            return id, node

        with concurrent.futures.ThreadPoolExecutor() as pool:
            # A node that exits at its start fails first, and says why. The others only wait for it.
            started = concurrent.futures.as_completed([pool.submit(start, id) for id in controllers])
            self.nodes = dict(sorted(future.result() for future in started))
        self.address = ",".join(node.address for node in self.nodes.values())

    def __getitem__(self, id):
        return self.nodes[id]

    def kill(self, *ids):
        for id in ids:
            self[id].process.kill()
        for id in ids:
            self[id].process.wait(READY_SECONDS)

    def start(self, *ids):
        """At the same time, since nodes may wait for each other."""
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda id: self[id].start(), ids))

    def restart(self, by=signal.SIGTERM):
        """One after the other."""
        for node in self.nodes.values():
            node.restart(by)

    def close(self):
        with contextlib.ExitStack() as stack:
            for node in self.nodes.values():
                if node.process.poll() is None:
                    stack.callback(node.close)
