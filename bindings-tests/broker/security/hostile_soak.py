"""One user attacks a node of a secure cluster that has a small memory budget, while another user writes to that node.

`make stress-hostile` runs each attack by itself, and then all for ten minutes. It needs an idle machine.
"""

import base64
import collections
import contextlib
import functools
import gzip
import http.client
import json
import multiprocessing
import pathlib
import re
import ssl
import struct
import subprocess
import threading
import time

import hostile_schemas
import pytest
import suite
from harness import hostile_console
from harness.node import PROGRAM, reserved_port
from harness.protocol import Connection, batch_of, encode, varint
from harness.secured import SecureNode

BUDGET = {"ottla.memory.budget.bytes": 256_000_000}
GZIP, ZSTD = 1, 4
TLS = ssl._create_unverified_context()


def record_head(index, value_size):
    """All of a record that comes before its value. A zero follows the value."""
    fields = b"\0\0" + varint(2 * index) + b"\x01" + varint(2 * value_size)
    return varint(2 * (len(fields) + value_size + 1)) + fields


def gzip_batch(values):
    records = b"".join(record_head(index, len(value)) + value + b"\0" for index, value in enumerate(values))
    return batch_of(gzip.compress(records), len(values), GZIP)


def zstd_zeros(size):
    """A batch with one record of zeros: a raw block, and then blocks that repeat one byte."""

    def block(kind, count, content, is_last=False):
        return (count << 3 | kind << 1 | is_last).to_bytes(3, "little") + content

    head = record_head(0, size)
    runs = [block(1, min(2**17, size - at), b"\0") for at in range(0, size, 2**17)]
    frame = [b"\x28\xb5\x2f\xfd\x00\x88", block(0, len(head), head), *runs, block(0, 1, b"\0", True)]
    return batch_of(b"".join(frame), 1, ZSTD)


def produce(topic, batches):
    data = [dict(name=topic, partition_data=[dict(records=each) for each in batches])]
    return dict(acks=-1, timeout_ms=30_000, topic_data=data)


class Cluster:
    """Its first node is the controller, leads all topics, and is attacked."""

    def __init__(self, folder, stack):
        self.turns = folder / "turns"
        source = pathlib.Path(__file__).with_name("longest_turn.c")
        subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-o", folder / "probe.so", source], check=True)
        self.registry, self.console = (f"https://127.0.0.1:{reserved_port()}" for _ in range(2))
        settings = {
            "ottla.schema.registry.listener": self.registry.removeprefix("https://"),
            "ottla.console.listener": self.console.removeprefix("https://"),
            "offsets.topic.num.partitions": 3,
            "log.retention.check.interval.ms": 1000,
            "log.initial.task.delay.ms": 0,
        }
        probe = ["env", f"LD_PRELOAD={folder}/probe.so", f"LONGEST_TURN_FILE={self.turns}"]
        self.node = SecureNode(folder, BUDGET | settings, before=probe).start("--secure")
        stack.callback(self.node.kill)
        self.mallory = self.node.add_user("mallory", "--group", "mallory*")
        self.node.admin("acl", "allow", "mallory", "all", "topic", "mallory*")
        self.ann = self.node.add_user("ann", "--write", "orders")
        self.nobody = self.node.add_user("nobody")
        # These create the internal topics.
        self.request("PUT", "/config/mallory", {"compatibility": "NONE"})
        self.call(self.mallory, "FindCoordinator", 2, key="mallory")
        self.nodes = [self.node]
        invite = [PROGRAM, "invite", "--data", self.node.data, "--file", folder / "token"]
        for id in (8, 9):
            invited = subprocess.check_output(invite, stderr=subprocess.DEVNULL)
            settings = BUDGET | {"node.id": id, "ottla.schema.registry.listener": "off"}
            self.nodes.append(SecureNode(folder / str(id), settings).start(*invited.decode().split()[2:]))
            stack.callback(self.nodes[-1].kill)
        self.create("orders", {"min.insync.replicas": 2}, followers=(8, 9))

    def connect(self, user):
        connection = Connection(self.node.address, TLS)
        connection.exchange(encode("SaslHandshake", 1, dict(mechanism="PLAIN")))
        connection.exchange(encode("SaslAuthenticate", 2, dict(auth_bytes=f"\0{user.user}\0{user.secret}")))
        return connection

    def call(self, user, api, version, **body):
        with contextlib.closing(self.connect(user)) as connection:
            return connection.call(api, version, **body)

    def create(self, name, configs, followers=()):
        configs = [dict(name=key, value=str(value)) for key, value in configs.items()]
        assignments = [dict(broker_ids=[self.node.id, *followers])]
        topic = dict(name=name, num_partitions=-1, replication_factor=-1, assignments=assignments, configs=configs)
        (created,) = self.call(self.node.credentials, "CreateTopics", 4, topics=[topic])["topics"]
        assert created["error_code"] == 0, created

    def request(self, method, path, body):
        """To the registry, as mallory."""
        login = base64.b64encode(f"mallory:{self.mallory.secret}".encode()).decode()
        headers = {"Authorization": f"Basic {login}", "Content-Type": "application/json"}
        with contextlib.closing(hostile_console.connect(self.registry)) as connection:
            connection.request(method, path, json.dumps(body), headers)
            return json.load(connection.getresponse())

    def sender(self, user, frame):
        def send():
            with contextlib.closing(self.connect(user)) as connection:
                connection.exchange(frame)

        return send

    def holder(self, user, data, count):
        """Each call opens a connection that sends the data and reads nothing. The last `count` stay open."""
        held = collections.deque(maxlen=count)

        def hold():
            held.append(self.connect(user))
            held[-1].socket.settimeout(0.1)
            held[-1].socket.sendall(data)

        return hold

    def peak_mb(self):
        status = pathlib.Path(f"/proc/{self.node.process.pid}/status").read_text()
        return int(re.search(r"VmHWM:\s+(\d+)", status)[1]) * 1024 // 10**6


# An attack prepares what it needs. It returns functions, each of which a thread calls again and again.


def colliding_fetch(cluster):
    def fetch(version, topics):
        return encode("Fetch", version, dict(session_epoch=0, topics=[dict(each, partitions=[{}]) for each in topics]))

    ids = [dict(topic_id=struct.pack("<QQ", at * 0x9E3779B97F4A7C15 % 2**64, at)) for at in range(1, 40_001)]
    names = [dict(topic=str(at).rjust(32_000, "x")) for at in range(60)]
    # The first has more elements than a request may have, and the second nearly that many.
    return [
        cluster.sender(cluster.nobody, frame) for frame in (fetch(13, ids), fetch(13, ids[:24_900]), fetch(12, names))
    ]


def schema_references(cluster):
    lookups = []
    for make in (hostile_schemas.json_references, hostile_schemas.protobuf_imports, hostile_schemas.json_patterns):
        preparations, lookup = make(f"mallory-{make.__name__}", versions=40)
        for request in preparations:
            assert "error_code" not in (response := cluster.request(*request)), response
        lookups.append(functools.partial(cluster.request, *lookup))
    return lookups


def unread_offsets(cluster):
    cluster.create("mallory-offsets", {})
    topics = [dict(name="mallory-offsets", partitions=[dict(committed_metadata="x" * 4000)])]

    def commit(group):
        committed = cluster.call(cluster.mallory, "OffsetCommit", 2, group_id=group, topics=topics)
        return committed["topics"][0]["partitions"][0]["error_code"] == 0

    group = next(filter(commit, (f"mallory-{at}" for at in range(1000))))  # one that this node coordinates

    def fetch(indexes):
        topics = [dict(name="mallory-offsets", partition_indexes=indexes)]
        return cluster.holder(cluster.mallory, encode("OffsetFetch", 5, dict(group_id=group, topics=topics)), 8)

    return [fetch([0] * 60_000), fetch([0] * 49_000)]


def unread_responses(cluster):
    frame = encode("FindCoordinator", 4, dict(coordinator_keys=[""] * 49_000))
    return [cluster.holder(cluster.nobody, frame * 6, 150)]


def unfinished_requests(cluster):
    frame = encode("Produce", 9, produce("x", [bytes(4_000_000)]))
    return [cluster.holder(cluster.nobody, frame[:-1], 150)]


def converted_batches(cluster):
    small = {"retention.bytes": 10**7, "segment.bytes": 10**8, "file.delete.delay.ms": 0}
    cluster.create("mallory-plain", {"compression.type": "uncompressed", **small})
    requests = (produce("mallory-plain", batches) for batches in ([zstd_zeros(10**6)] * 1500, [zstd_zeros(90 * 10**6)]))
    return [cluster.sender(cluster.mallory, encode("Produce", 9, request)) for request in requests]


def slow_jobs(cluster):
    cluster.create("mallory-validated", hostile_schemas.VALIDATING_TOPIC)
    schema_id = cluster.request(*hostile_schemas.slow_validation("mallory-validated"))["id"]
    batch = gzip_batch(hostile_schemas.slow_values(schema_id, 2400))
    validate = cluster.sender(cluster.mallory, encode("Produce", 9, produce("mallory-validated", [batch] * 10)))
    preparations, check = hostile_schemas.slow_compatibility("mallory-checked")
    for request in preparations:
        cluster.request(*request)
    cluster.create("mallory-noise", {})
    tokens = [hostile_console.log_in(cluster.console, "mallory", cluster.mallory.secret) for _ in range(2)]
    hostile_console.store(cluster.console, tokens[0], "mallory-noise")
    searches = [
        functools.partial(hostile_console.search, cluster.console, token, "mallory-noise", pattern)
        for token, pattern in zip(tokens, (hostile_console.EXPENSIVE_PATTERN, hostile_console.ALLOWED_PATTERN))
    ]
    return [validate] * 2 + [functools.partial(cluster.request, *check)] * 16 + searches * 4


ATTACKS = [colliding_fetch, schema_references, unread_offsets, unread_responses, unfinished_requests]
ATTACKS += [converted_batches, slow_jobs]


def repeat_all(actions):
    def repeat(action):
        while True:
            with contextlib.suppress(OSError, http.client.HTTPException):  # the node may close the connection
                action()
            time.sleep(0.1)

    for action in actions:
        threading.Thread(target=repeat, args=(action,)).start()


def write_for(cluster, seconds):
    """The times of another user's writes. Every second batch needs a job."""
    requests = [produce("orders", [gzip_batch([bytes(size)])]) for size in (100, 100_000)]
    times, end = [], time.monotonic() + seconds
    with contextlib.closing(cluster.connect(cluster.ann)) as connection:
        while (began := time.monotonic()) < end:
            response = connection.call("Produce", 9, **requests[len(times) % 2])
            times.append(time.monotonic() - began)
            assert response["responses"][0]["partition_responses"][0]["error_code"] == 0
            time.sleep(0.02)
    return sorted(times)


RUNS = {each.__name__: ([each], 10) for each in ATTACKS} | {"all": (ATTACKS, suite.count(4, 600))}


@pytest.mark.parametrize(("attacks", "seconds"), RUNS.values(), ids=RUNS)
def test_a_node_serves_others_while_a_user_attacks_it(tmp_path, attacks, seconds):
    with contextlib.ExitStack() as stack:
        cluster = Cluster(tmp_path, stack)
        cluster.turns.touch()
        actions = [action for attack in attacks for action in attack(cluster)]
        attacker = multiprocessing.get_context("fork").Process(target=repeat_all, args=(actions,))
        attacker.start()
        stack.callback(attacker.kill)
        times = write_for(cluster, seconds)
        p99, peak, turn = times[len(times) * 99 // 100], cluster.peak_mb(), float(cluster.turns.read_text().split()[-1])
        log = "".join(node.log() for node in cluster.nodes)
        print(f"\npeak {peak} MB, longest turn {turn} ms, {len(times)} writes with a p99 of {p99 * 1000:.0f} ms")
        print("limits:", *sorted(set(re.findall(r"limit=(\w+)", log))))
        began = time.monotonic()
        assert cluster.node.stop() == 0
        print(f"stopped in {(stop := time.monotonic() - began):.1f} s")
        cluster.node.start()  # nothing that the user has stored ends the next start
        time.sleep(5)
        assert max(peak, cluster.peak_mb()) < 400
        assert "User:ann" not in log
        assert "fenced a broker" not in log
        assert turn < 50 and p99 < 0.1 and stop < 5
