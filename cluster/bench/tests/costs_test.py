"""What whole nodes spend on one request, in counts that do not jitter: system calls, allocations and instructions.

One request is in flight at a time, so no turn serves two. A change that raises a count must say why.
"""

import collections
import pathlib
import re
import subprocess
import sys
import time

import measure
import peers
import pytest

pytestmark = pytest.mark.not_sanitized("it counts allocations and system calls, and the sanitizer has its own")

REQUESTS = 1000
BACKGROUND = 0.25  # for each request and node: indexes that grow
# For each second and link between nodes. The quorum's heartbeats and the timers of replication go by the clock, so a
# slow machine has more of them for each request.
SYSTEM_CALLS_PER_SECOND = 200
ALLOCATIONS_PER_SECOND = 6000

# The mode of load.cc, its options, whether the topic is persisted, and the number of nodes.
REQUEST_KINDS = {
    "produce": ("produce", {}, False, 1),
    "persisted produce": ("produce", {}, True, 1),
    "replicated produce": ("produce", {}, False, 3),
    "fetch": ("fetch", {"batch_size": 16 << 10, "size_max": 64 << 10}, False, 1),
}
SYSTEM_CALLS = {
    "produce": 4,  # epoll_wait, recvfrom, pwritev, sendmsg
    # And the journal's pwritev and fdatasync on another thread, which wakes the loop: write, epoll_wait, read.
    "persisted produce": 9,
    # The leader's four, and for each follower: sendmsg, epoll_wait, recvfrom, pwritev, sendmsg, epoll_wait, recvfrom.
    "replicated produce": 18,
    "fetch": 6,  # epoll_wait, recvfrom, preadv2 to find the batches, and sendfile between two sendmsg
}
# These are made once for each turn of the event loop and for each sync, however many requests those serve.
# core/broker/tests/allocation_test.cc checks that the broker makes none for a request.
ALLOCATIONS = {"produce": 4, "persisted produce": 13, "replicated produce": 35.5, "fetch": 4}
# Outside the kernel, with GCC 12 on x86-64. Other compilers and libraries may take INSTRUCTIONS_SLACK times as many.
INSTRUCTIONS = {"request": 11_100, "turn": 12_500}
INSTRUCTIONS_SLACK = 1.2


class WrappedNodes(peers.Ottla):
    """`before` is the command that starts each node. In it, {} stands for a file of that node."""

    def __init__(self, folder, kind, *before):
        super().__init__(peers.PROGRAM, "Ottla", folder / "node", REQUEST_KINDS[kind][3])
        self.before = before
        self.files = [folder / f"{id}.counts" for id in self.ports]

    def command(self, properties):
        file = self.files[int(properties.stem) - 1]
        return [str(word).format(file) for word in super().command(properties)]


def during_requests(node, kind, read):
    """What `read()` returns for each node's file, before and after the requests, and the seconds in between."""
    mode, options, persisted, _ = REQUEST_KINDS[kind]
    with node, node.topic(1, persisted) as topic:
        load = measure.start_load(topic, mode, in_flight=1, requests_max=REQUESTS, seconds=59, **options)
        started = time.monotonic()
        before = list(map(read, node.files))
        assert measure.finish_load(load)["requests"] == REQUESTS
        after = list(map(read, node.files))
        return zip(before, after), time.monotonic() - started


@pytest.mark.parametrize("kind", REQUEST_KINDS)
def test_system_calls_of_a_request(kind, tmp_path):
    if subprocess.run(["strace", "-o", "/dev/null", "true"], capture_output=True).returncode != 0:
        pytest.skip("this machine cannot trace system calls")
    node = WrappedNodes(tmp_path, kind, "strace", "--daemonize", "--follow-forks", "--decode-fds", "--output", "{}")
    pattern = re.compile(r"^\d+ +(\w+)\(([^,\n]*)", re.M)  # the call, and its first argument
    traces, seconds = during_requests(node, kind, lambda trace: pattern.findall(trace.read_text()))
    made = [call for before, after in traces for call in after[len(before) :]]
    # The metadata log grows and is read by the clock, so only the topic's files count.
    reads = sum(name == "preadv2" and re.search(r"/bench\d+-0/", file) is not None for name, file in made)
    assert reads >= REQUESTS if kind == "fetch" else reads < REQUESTS / 10, "batches for followers are read back"
    calls = collections.Counter(name for name, _ in made)
    del calls["futex"]  # how often a thread has to wait for a lock does jitter
    timed = SYSTEM_CALLS_PER_SECOND * seconds * (node.size - 1)
    assert REQUESTS <= calls.total() <= REQUESTS * (SYSTEM_CALLS[kind] + BACKGROUND * node.size) + timed, calls


@pytest.mark.parametrize("kind", REQUEST_KINDS)
def test_allocations_of_a_request(kind, tmp_path):
    library = tmp_path / "count.so"
    source = pathlib.Path(__file__).with_name("count_allocations.c")
    subprocess.run(["gcc", "-shared", "-fPIC", source, "-o", library], check=True)
    node = WrappedNodes(tmp_path, kind, "env", f"LD_PRELOAD={library}", "ALLOCATIONS={}")
    for counter in node.files:
        counter.write_bytes(bytes(8))
    counts, seconds = during_requests(node, kind, lambda counter: int.from_bytes(counter.read_bytes(), sys.byteorder))
    before, after = map(sum, zip(*counts))
    assert before > 0, "the start of a node allocates, so the counter does not work"
    timed = ALLOCATIONS_PER_SECOND * seconds * (node.size - 1)
    assert after - before <= REQUESTS * (ALLOCATIONS[kind] + BACKGROUND * node.size) + timed


@pytest.mark.slow
def test_instructions_of_a_produce_and_of_its_turn(tmp_path):
    callgrind = ["valgrind", "-q", "--tool=callgrind", "--compress-strings=no", "--callgrind-out-file={}"]
    node = WrappedNodes(tmp_path, "produce", *callgrind)

    def since_last_call(file):
        subprocess.run(["vgdb", f"--pid={node.pids[0]}", "dump"], check=True, capture_output=True)
        return max(tmp_path.glob(f"{file.name}.*")).read_text()

    ((_, counts),), _ = during_requests(node, "produce", since_last_call)
    total = int(re.search(r"^totals: (\d+)", counts, re.M)[1])
    calls = r"^cfn=.*(?:Broker::client_received|ProduceQueue::flush)\(.*\ncalls=.*\n\S+ (\d+)"
    request = sum(map(int, re.findall(calls, counts, re.M)))
    found = {"request": request / REQUESTS, "turn": (total - request) / REQUESTS}
    assert all(count / 2 < found[part] < count * INSTRUCTIONS_SLACK for part, count in INSTRUCTIONS.items()), found
