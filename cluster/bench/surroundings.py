"""What a production node meets and a test machine lacks: a CPU limit, and distance between the nodes."""

import contextlib
import os
import pathlib
import queue
import socket
import threading
import time

import peers
from peers import BenchError

QUOTA_PERIOD_US = 100_000  # as in Kubernetes


@contextlib.contextmanager
def cpu_limit(percent):
    """Makes a cgroup with that part of a core. Yields the words that run a command in it."""
    root, quota = pathlib.Path("/sys/fs/cgroup"), QUOTA_PERIOD_US * percent // 100
    is_version_1 = (root / "cpu/cpu.cfs_quota_us").exists()
    group = (root / "cpu" if is_version_1 else root) / f"ottla-bench-{os.getpid()}"
    name, text = ("cpu.cfs_quota_us", quota) if is_version_1 else ("cpu.max", f"{quota} {QUOTA_PERIOD_US}")
    try:
        if not is_version_1 and "cpu" not in (root / "cgroup.subtree_control").read_text().split():
            raise OSError("it is not enabled")
        group.mkdir()
        (group / name).write_text(str(text))
    except OSError as error:
        with contextlib.suppress(OSError):
            group.rmdir()
        raise BenchError(f"a CPU limit needs root, and a cgroup with the controller cpu: {error}") from None
    try:
        yield ["sh", "-c", f'echo $$ > {group}/cgroup.procs && exec "$@"', "sh"]
    finally:
        group.rmdir()


class Relay(contextlib.AbstractContextManager):
    """Passes connections on to a port, and delays the bytes in each direction."""

    def __init__(self, port, seconds):
        self.listener, self.seconds = socket.create_server(("127.0.0.1", 0)), seconds
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, args=(port,), daemon=True).start()

    def __exit__(self, *_):
        self.listener.shutdown(socket.SHUT_RDWR)  # ends accept()
        self.listener.close()

    def accept(self, port):
        with contextlib.suppress(OSError):
            while caller := self.listener.accept()[0]:
                try:
                    callee = socket.create_connection(("127.0.0.1", port))
                except ConnectionRefusedError:  # the node is still starting
                    caller.close()
                    continue
                for source, target in ((caller, callee), (callee, caller)):
                    target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    delayed = queue.SimpleQueue()
                    threading.Thread(target=self.receive, args=(source, delayed), daemon=True).start()
                    threading.Thread(target=self.send, args=(delayed, target), daemon=True).start()

    def receive(self, source, delayed):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 20):
                delayed.put((time.monotonic() + self.seconds, data))
        delayed.put(None)

    @staticmethod
    def send(delayed, target):
        with contextlib.suppress(OSError):
            for due, data in iter(delayed.get, None):
                time.sleep(max(due - time.monotonic(), 0))
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)


class DistantNodes(peers.Ottla):
    """Three nodes that reach each other only through relays. Clients reach them directly."""

    def __init__(self, folder, round_trip_seconds):
        super().__init__(peers.PROGRAM, "Ottla", folder / "distant", 3)
        self.relays = {id: Relay(port, round_trip_seconds / 2) for id, port in self.controller_ports.items()}

    def __exit__(self, *error):
        super().__exit__(*error)
        for relay in self.relays.values():
            relay.__exit__()

    def write_properties(self, id, settings):
        addresses = {id: f"127.0.0.1:{relay.port}" for id, relay in self.relays.items()}
        relayed = {
            "advertised.listeners": f"PLAINTEXT://127.0.0.1:{self.ports[id]},CONTROLLER://{addresses[id]}",
            "controller.quorum.voters": ",".join(f"{id}@{address}" for id, address in addresses.items()),
        }
        super().write_properties(id, settings | relayed)
