"""The clusters of the suite `scale`. Unlike those of peers.py they have Ottla's defaults, and a raw client."""

import collections
import contextlib
import os
import pathlib
import re
import resource
import struct
import subprocess
import sys
import tempfile
import time
import urllib.request

import measure
import peers
from bulk_client import Client
from peers import PATIENCE_SECONDS, BenchError, reserved_port, wait_for

DESCRIPTORS_MAX = 4096
FRAME_HEADER = struct.Struct(">10xQ8xI84x")  # of the journal: the salt, and the size of the body
FRAME_ALIGNMENT = 4096


class Journal:
    """Follows the journal of a running node. It dumps only new frames, to leave the cores to the nodes."""

    def __init__(self, folder):
        self.folder = folder
        self.positions = collections.Counter()  # of the last frame that was read, in each file
        self.copies = {}

    def unsynced(self):
        """The logs with batches that are durable only in the journal, each with the first frame that has such."""
        for path in sorted(self.folder.glob("ottla.journal.[0-9]*")):
            with contextlib.suppress(FileNotFoundError):  # a checkpoint has freed it, and the next file has all logs
                for frame, kind, log in self.new_records(path):
                    if kind == "batches":
                        self.copies.setdefault(log, frame)
                    else:
                        self.copies.pop(log, None)
        return set(self.copies.items())

    def new_records(self, path):
        """Begins with the last frame of the call before, which may have been half written."""
        with path.open("rb") as file, tempfile.TemporaryDirectory() as folder:
            file.seek(position := self.positions[path])
            frames = []
            while len(block := file.read(FRAME_ALIGNMENT)) == FRAME_ALIGNMENT:
                salt, size = FRAME_HEADER.unpack_from(block)
                if salt != int(path.suffix[1:], 16):
                    break
                frames.append(block + file.read((FRAME_HEADER.size + size - 1) // FRAME_ALIGNMENT * FRAME_ALIGNMENT))
            self.positions[path] = position + sum(map(len, frames[:-1]))
            part = pathlib.Path(folder, path.name)
            part.write_bytes(b"".join(frames))
            command = ["nice", "-n", "19", peers.PROGRAM, "log", "dump", "--json", part]
            printed = subprocess.run(command, capture_output=True, text=True).stdout
        if len(frames) > 1 and '"journalRecord"' not in printed:
            raise BenchError(f"the dump of {path.name} has no records: {printed[:300]}")
        return re.findall(
            r'"frame":(\d+),"position":\d+,"kind":"(batches|synced|manifest|remove)","log":(\d+)', printed
        )


class Nodes(peers.Cluster):
    """Processes with a limit on descriptors. The first three are the voters, or the others join the first."""

    def __init__(self, folder, size, settings=None, joins=False):
        super().__init__("Ottla", folder / "nodes", size)
        self.settings, self.joins = settings or {}, joins
        self.metrics_ports = {id: reserved_port() for id in self.ports}
        self.client = Client(self.ports.values(), lambda: self.pids)
        self.started = {}  # when each node was last started
        self.peak_mb = 0  # of the processes that have ended
        self.killed = []  # processes that may not have ended yet
        self.log_positions = collections.Counter()
        self.journals = {id: Journal(self.folder / str(id)) for id in self.ports}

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
        """Does not wait for the exit, as no client would. A thread that syncs the file system can delay it."""
        self.peak_mb = self.largest_peak_mb()
        self.killed.append(self.processes.pop(id))
        self.killed[-1].kill()

    def await_exits(self):
        while self.killed:
            self.killed.pop().wait()

    def spawn(self, *ids):
        self.await_exits()
        super().spawn(*ids)

    def __exit__(self, *error):
        self.await_exits()
        super().__exit__(*error)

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

    def await_synced(self, id, unsynced, pause=0.5):
        """Waits until the node has synced these logs, which its journal has listed. Returns time.monotonic()."""
        while unsynced := unsynced & self.journals[id].unsynced():  # the disk may take minutes for all
            wait_for("the sync of a segment", lambda: unsynced - self.journals[id].unsynced(), pause)
        return time.monotonic()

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


class Machine(peers.Cluster):
    """One process with so many event loops. Its topics have one replica."""

    settings = {"ottla.default.durability": "replicated", "log.segment.delete.delay.ms": 50}

    def __init__(self, name, folder, loop_count):
        super().__init__(name, folder / f"loops-{loop_count}", 1)
        self.loop_count, self.ports = loop_count, {1: reserved_port(3 * loop_count)}
        self.tls_ports = {1: self.ports[1] + 2}
        self.client = Client(self.ports.values(), lambda: self.pids)

    def configure(self, id):
        names = ["PLAINTEXT", "CONTROLLER", "SSL"]  # each further node takes the next three ports
        listeners = ",".join(f"{name}://127.0.0.1:{port}" for port, name in enumerate(names, self.ports[id]))
        keystore = {"ssl.keystore.type": "PEM", "ssl.keystore.location": peers.CERTIFICATE}
        self.write_properties(id, {"listeners": listeners, **keystore})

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
