"""The clusters of the suite `scale`. Unlike those of peers.py they have Ottla's defaults, and a raw client."""

import collections
import contextlib
import os
import re
import resource
import socket
import subprocess
import sys
import time
import urllib.request

import measure
import peers
from bulk_client import Client
from peers import PATIENCE_SECONDS, BenchError, reserved_port, wait_for

DESCRIPTORS_MAX = 4096


class Nodes(peers.Cluster):
    """Processes with a limit on descriptors. The first three are the voters, or the others join the first."""

    def __init__(self, folder, size, settings=None, joins=False):
        super().__init__("Ottla", folder / "nodes", size)
        self.settings, self.joins = settings or {}, joins
        self.metrics_ports = {id: reserved_port() for id in self.ports}
        self.client = Client(self.ports.values(), lambda: self.pids)
        self.started = {}  # when each node was last started
        self.peak_mb = 0  # of the processes that have ended
        self.log_positions = collections.Counter()

    def configure(self, id):
        addresses = {id: f"127.0.0.1:{port}" for id, port in self.controller_ports.items()}
        settings = {
            "node.id": id,
            "listeners": f"PLAINTEXT://127.0.0.1:{self.ports[id]},CONTROLLER://{addresses[id]}",
            "ottla.metrics.listener": f"127.0.0.1:{self.metrics_ports[id]}",
        }
        if not self.joins:
            settings["controller.quorum.voters"] = ",".join(f"{id}@{address}" for id, address in addresses.items())
        elif id > 1:
            settings["ottla.join"] = addresses[1]
        self.write_properties(id, settings)

    def command(self, properties):
        self.started[int(properties.stem)] = time.monotonic()
        return ["prlimit", f"--nofile={DESCRIPTORS_MAX}", peers.PROGRAM, "node", "--config", properties]

    def start(self, *ids):
        began = time.monotonic()
        self.spawn(*ids)
        for port in self.ports.values():
            wait_for("the start", lambda: self.pids and peers.broker_count(port) == self.size, 0.02)
        return time.monotonic() - began

    def kill_node(self, id):
        self.peak_mb = self.largest_peak_mb()
        self.kill(id)

    def stop_node(self, id):
        """Returns the seconds from SIGTERM until the process has ended."""
        began, process = time.monotonic(), self.processes[id]
        process.terminate()
        self.peak_mb = max(self.peak_mb, measure.await_exit(process, PATIENCE_SECONDS))
        if self.processes.pop(id).returncode != 0:
            raise BenchError(f"node {id} has exited with {process.returncode} after SIGTERM")
        return time.monotonic() - began

    def largest_peak_mb(self):
        return max(self.peak_mb, *(measure.resident_mb([pid], "VmHWM") for pid in self.pids))

    def most_descriptors(self):
        return max(len(os.listdir(f"/proc/{pid}/fd")) for pid in self.pids)

    def metrics(self, id, query=""):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://127.0.0.1:{self.metrics_ports[id]}/metrics{query}", timeout=PATIENCE_SECONDS) as page:
            return page.read().decode()

    def longest_turn_ms(self):
        """Of any node since the last call. None if the nodes do not have the metric."""
        try:
            pages = [self.metrics(id, "?reset=turn") for id in self.processes]
        except urllib.error.HTTPError:
            return None
        found = [re.search(r"^ottla_turn_longest_seconds (\S+)", page, re.M) for page in pages]
        return max(float(match[1]) for match in found) * 1e3 if all(found) else None

    def checkpoint_time(self, id):
        """When the node last wrote its checkpoint, by time.time()."""
        with contextlib.suppress(FileNotFoundError):
            return (self.folder / str(id) / "ottla.checkpoint").stat().st_mtime
        return 0

    def recovery_points(self, id):
        lines = (self.folder / str(id) / "recovery-point-offset-checkpoint").read_text().splitlines()[2:]
        return {(topic, int(index)): int(offset) for topic, index, offset in map(str.split, lines)}

    def new_warnings(self):
        """The lines of the levels warn and error since the last call."""
        lines = []
        for path in self.folder.glob("*.log"):
            data = path.read_bytes()
            lines += data[self.log_positions[path] :].decode(errors="replace").splitlines()
            self.log_positions[path] = len(data)
        return [line for line in lines if re.search(r"level=(warn|error)", line)]


EMBEDDED = """
import sys, ottla
with ottla.Cluster(sys.argv[1], nodes=int(sys.argv[2]), log=lambda _, line: print(line, file=sys.stderr)) as cluster:
    print(cluster.bootstrap_servers, flush=True)
    for line in sys.stdin:
        cluster.nodes[int(line) - 1].kill()
        print(flush=True)
"""


class EmbeddedNodes(Nodes):
    """`ottla.Cluster(nodes=size)`, in a process of its own so that the client does not count."""

    def __init__(self, folder, size):
        super().__init__(folder, 1)
        self.size = size

    def start(self, *_):
        limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        command = ["prlimit", f"--nofile={limit}", sys.executable, "-c", EMBEDDED, self.folder / "1", str(self.size)]
        began = time.monotonic()
        with (self.folder / "1.log").open("a") as log:
            pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": log}
            self.processes[1] = subprocess.Popen([*peers.ENDS_WITH_US, *command], text=True, **pipes)
        self.client.ports = [int(address.rpartition(":")[2]) for address in self.read_line().split(",")]
        for port in self.client.ports:
            wait_for("the start", lambda: self.pids and peers.broker_count(port) == self.size, 0.02)
        return time.monotonic() - began

    def read_line(self):
        if not (line := self.processes[1].stdout.readline()):
            raise BenchError("the process of ottla.Cluster has ended")
        return line

    def kill_node(self, id):
        print(id, file=self.processes[1].stdin, flush=True)
        self.read_line()


def free_ports(count):
    """The first of so many consecutive ports."""
    while True:
        first = reserved_port()
        with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
            for port in range(first, first + count):
                stack.enter_context(socket.create_server(("127.0.0.1", port)))
            return first


class Machine(peers.Cluster):
    """One process with so many event loops. Its topics have one replica."""

    settings = {"ottla.default.durability": "replicated", "log.segment.delete.delay.ms": 50}

    def __init__(self, name, folder, loop_count):
        super().__init__(name, folder / f"loops-{loop_count}", 1)
        self.loop_count, self.ports = loop_count, {1: free_ports(2 * loop_count)}
        self.client = Client(self.ports.values(), lambda: self.pids)

    def configure(self, id):
        clients, nodes = self.ports[id], self.ports[id] + 1  # each further node takes the next two
        self.write_properties(id, {"listeners": f"PLAINTEXT://127.0.0.1:{clients},CONTROLLER://127.0.0.1:{nodes}"})

    def command(self, properties):
        loops = ["--nodes", str(self.loop_count)] if self.loop_count > 1 else []
        return [peers.PROGRAM, "node", "--config", properties, *loops]

    def start(self, *ids):
        self.spawn(*ids)
        wait_for("the start", lambda: len(self.client.metadata([])[0]) == self.loop_count)

    @contextlib.contextmanager
    def topic(self, partitions, persisted=False):
        name = f"bench{next(self.numbers)}"
        keys = self.client.create(name, partitions, 1, "persisted" if persisted else None)
        wait_for("a topic's creation", lambda: self.client.metadata([name])[1])
        ports, placed = self.client.metadata([name])
        yield peers.Topic(name, [ports[placed[key].replicas[0]] for key in keys], self.pids)
        self.client.delete(name)
        wait_for("a topic's deletion", lambda: not any(name + "-" in path for path, _, _ in os.walk(self.folder)))
