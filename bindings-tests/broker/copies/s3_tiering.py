"""Tiered storage on real stores, with kills, an outage, bad settings and damage. `make stress-s3` runs this."""

import contextlib
import hashlib
import json
import random
import re
import shutil
import signal
import time

import pytest
import suite
from harness import s3
from harness.fleet import StaticFleet
from harness.node import Node, get, reserved_port
from harness.transactors import transactor
from harness.waiting import eventually
from harness.writers import FAST_RECONNECT, TIMEOUT_SECONDS, Counter, Topic, Transactor, Writer, others

BUCKET = "history"
SETTINGS = {
    "ottla.remote.url": f"s3://{BUCKET}/prod",
    "remote.log.manager.task.interval.ms": 500,
    "remote.log.manager.task.retry.backoff.max.ms": 1000,
    "log.retention.check.interval.ms": 500,
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 3,
}
TIERED = {"remote.storage.enable": "true", "local.retention.ms": "1000", "segment.ms": "2000"}
COUNTER, TRANSACTOR, JAVA, BULK = PARTITIONS = range(4)
SMALL = (COUNTER, TRANSACTOR, JAVA)
ISOLATIONS = ("read_committed", "read_uncommitted")
PAUSE_SECONDS_MAX = 5  # far below the time for which a request to the store may hang
RETRIABLE = {6, 56}  # an old version of Fetch gets NOT_LEADER_OR_FOLLOWER in place of KAFKA_STORAGE_ERROR


def tiers(cluster):
    """What `ottla tier describe` says about each partition. A leader that is not ready leaves its own offsets out."""

    def described():
        done = cluster.run("tier", "describe", "t", "--json")
        found = [json.loads(line) for line in getattr(done, "stdout", done).splitlines()]
        return all(each["highWatermark"] is not None for each in found) and found

    return eventually(described, "a partition has no leader")


def await_only_remote(cluster):
    def is_done():
        return all(each["localStartOffset"] == each["highWatermark"] for each in tiers(cluster))

    eventually(is_done, lambda: tiers(cluster))


def objects():
    """The key of each object in the bucket, with its checksum."""
    listing = s3.curl(f"{BUCKET}?list-type=2").stdout.decode()
    assert "<IsTruncated>false<" in listing
    return dict(re.findall(r"<Key>(.*?)</Key>.*?<ETag>(.*?)</ETag>", listing))


def large_value(number):
    return random.Random(number).randbytes(100_000)


def digest(value):
    return value if len(value) < 100 else hashlib.sha256(value).digest()


def write_large(confluent, address, partition, numbers):
    producer = confluent.Producer({"bootstrap.servers": address, "enable.idempotence": True, **FAST_RECONNECT})
    errors = []
    for number in numbers:
        producer.produce("t", large_value(number), partition=partition, on_delivery=lambda *got: errors.append(got[0]))
    assert producer.flush(TIMEOUT_SECONDS) == 0 and not any(errors), errors


def read(confluent, address, partitions, isolation="read_committed"):
    """For each partition: (offset, timestamp, value), from offset 0. OFFSET_OUT_OF_RANGE is a failure."""
    settings = {"bootstrap.servers": address, "group.id": "unused", "enable.auto.commit": False, **FAST_RECONNECT}
    settings |= {"isolation.level": isolation, "auto.offset.reset": "error", "enable.partition.eof": True}
    settings |= {"check.crcs": True, "fetch.wait.max.ms": 100, "fetch.error.backoff.ms": 100}
    found, left = {index: [] for index in partitions}, set(partitions)
    with contextlib.closing(confluent.Consumer(settings)) as consumer:
        consumer.assign([confluent.TopicPartition("t", index, 0) for index in left])
        while left:
            record = consumer.poll(3 * TIMEOUT_SECONDS)
            assert record is not None, "the reader does not reach the end"
            if record.error():
                assert record.error().name() == "_PARTITION_EOF", record.error()
                left.discard(record.partition())
            else:
                found[record.partition()].append((record.offset(), record.timestamp()[1], digest(record.value())))
    return found


class SlowTransactor(Transactor):
    def step(self):
        super().step()
        time.sleep(0.2)


class JavaTransactor(Writer):
    """Aborts each third transaction. Each stays open for a moment, so some span two segments."""

    def __init__(self, confluent, address, partition):
        super().__init__(confluent, address, partition)
        self.driver, self.number, self.committed = transactor("java", address), 0, []
        self.call("init", id="java", timeout_ms=TIMEOUT_SECONDS * 1000)
        self.start()

    @property
    def stored(self):
        return len(self.committed)

    def call(self, command, **fields):
        return self.driver.call(command, name="java", topic="t", partition=self.partition, **fields)

    def step(self):
        self.number += 1
        values = [f"{self.number}.{part}" for part in range(2)]
        self.call("begin")
        for value in values:
            self.call("send", values=[value])
            time.sleep(0.1)
        self.call("end", commit=self.number % 3 != 0)
        self.committed += values if self.number % 3 else []


class Rereader(Writer):
    """Reads the small partitions from their start again and again, with librdkafka and with Java."""

    def __init__(self, confluent, address, java_writer):
        super().__init__(confluent, address, None)
        self.address, self.java_writer, self.driver = address, java_writer, transactor("java", address)
        self.seen, self.stored = {index: [] for index in SMALL}, 0
        self.start()

    def step(self):
        for index, records in read(self.confluent, self.address, SMALL).items():
            shorter, self.seen[index] = sorted([records, self.seen[index]], key=len)
            assert shorter == self.seen[index][: len(shorter)], f"partition {index} has changed"
        expected = self.java_writer.committed.copy()
        found = read_with_java(self.driver, len(expected))[: len(expected)]
        assert found == expected[: len(found)]  # the bucket may be out
        self.stored += 1
        self.stopping.wait(3)


def read_with_java(driver, count):
    return driver.call("read", topic="t", partition=JAVA, count=count, committed=True, timeout_ms=40_000)["values"]


def await_progress(workers):
    """Returns the seconds until each has stored more."""
    began, before = time.monotonic(), [worker.stored for worker in workers]
    for worker, stored in zip(workers, before):
        eventually(lambda: worker.stored > stored or worker.failures, f"{type(worker).__name__} is stuck")
        assert not worker.failures[:5]
    return time.monotonic() - began


def start_writers(stack, confluent, address):
    writers = [SlowTransactor(confluent, address, TRANSACTOR), JavaTransactor(confluent, address, JAVA)]
    stack.callback(writers[1].driver.close)
    for writer in writers:
        stack.callback(writer.stopping.set)
    return writers


def stall_the_bucket(confluent, store, nodes, topic, writers):
    """The leader is killed, too. Its successor has nothing in its cache, so no consumer can get the first record."""
    store.send_signal(signal.SIGSTOP)
    began, leader = time.monotonic(), topic.await_isr()
    nodes.kill(leader)
    nodes.start(leader)
    topic.await_isr()
    await_progress(writers)
    before, pauses = tiers(nodes), []
    settings = {"group.id": "unused", "enable.auto.commit": False, "auto.offset.reset": "latest", **FAST_RECONNECT}
    with contextlib.closing(confluent.Consumer({"bootstrap.servers": nodes.address, **settings})) as consumer:
        consumer.assign([confluent.TopicPartition("t", COUNTER, 0)])

        def is_reported():
            pauses.append(await_progress(writers))
            assert consumer.poll(1) is None
            return "cannot update the bucket" in " ".join(nodes.run("cluster", "--all").split())

        eventually(is_reported, lambda: nodes.run("cluster"))
        for earlier, now in zip(before, tiers(nodes)):
            assert now["localStartOffset"] <= now["remoteEndOffset"] == earlier["remoteEndOffset"]
        store.send_signal(signal.SIGCONT)
        seconds = time.monotonic() - began
        assert consumer.poll(TIMEOUT_SECONDS).offset() == 0
    eventually(lambda: tiers(nodes)[COUNTER]["localStartOffset"] > now["remoteEndOffset"], "uploads do not resume")
    print(f"\nan outage of {seconds:.0f} s: all writers stored more within {max(pauses):.1f} s, {len(pauses)} times")
    assert max(pauses) < PAUSE_SECONDS_MAX


def replace_a_disk(confluent, nodes, topic):
    """The node with the new disk must then serve the history, which it has never had."""
    emptied = topic.await_isr()
    nodes[emptied].wipe()
    nodes.start(emptied)
    topic.await_isr()
    order = ",".join(map(str, [emptied, *others(emptied)]))
    nodes.run("topic", "reassign", "t", f"--partition={COUNTER}", f"--replicas={order}")
    nodes.run("topic", "elect", "t")
    eventually(lambda: topic.await_isr() == emptied, "it does not become the leader")
    assert read(confluent, nodes.address, [COUNTER])[COUNTER][0][0] == 0
    assert nodes[emptied].metrics()["ottla_remote_read_bytes_total"] > 0


def test_the_history_outlives_faults_and_its_cluster(confluent, tmp_path, monkeypatch):
    kill_count, choices = suite.count(3, 50), random.Random(suite.options.seed)
    settings = SETTINGS | {"default.replication.factor": 3, "min.insync.replicas": 2}
    with contextlib.ExitStack() as stack:
        store = stack.enter_context(s3.bucket(BUCKET, tmp_path, monkeypatch))
        nodes = stack.enter_context(StaticFleet(tmp_path / "lost", settings))
        topic = Topic(confluent, nodes, partition_count=len(PARTITIONS), config=TIERED)
        counter = Counter(confluent, nodes.address, COUNTER, rest_seconds=1)
        stack.callback(counter.stopping.set)
        writers = [counter, *start_writers(stack, confluent, nodes.address)]
        java, bulk_count = writers[JAVA], 0
        rereader = Rereader(confluent, nodes.address, java)
        stack.callback(rereader.driver.close)
        stack.callback(rereader.stopping.set)
        eventually(lambda: all(each["localStartOffset"] > 0 for each in tiers(nodes)[:BULK]), lambda: tiers(nodes))

        for number in range(kill_count):
            leader = topic.await_isr()
            # The upload of these records is due about when the kill comes.
            write_large(confluent, nodes.address, BULK, range(bulk_count, bulk_count := bulk_count + 20))
            time.sleep(choices.uniform(0, 2))
            victims = [leader, *others(leader)][: {4: 2, 9: 3}.get(number % 10, 1)]
            nodes.kill(*victims)
            nodes.start(*victims)
            await_progress(writers)
            assert not rereader.failures
            if number == kill_count // 3:
                stall_the_bucket(confluent, store, nodes, topic, writers)
            if number == 2 * kill_count // 3:
                replace_a_disk(confluent, nodes, topic)
        topic.await_isr()
        await_progress([rereader])
        for worker in (*writers, rereader):
            worker.stop()
            assert not worker.failures[:5]
        assert counter.producer.flush(TIMEOUT_SECONDS) == 0
        await_only_remote(nodes)
        summaries = [counter.check(), writers[TRANSACTOR].check(), f"{java.stored // 2} of {java.number} in Java"]
        original = {isolation: read(confluent, nodes.address, PARTITIONS, isolation) for isolation in ISOLATIONS}
        committed = original["read_committed"]
        assert [value.decode() for *_, value in committed[JAVA]] == java.committed
        assert [value for *_, value in committed[BULK]] == [digest(large_value(each)) for each in range(bulk_count)]
        for index in SMALL:
            assert rereader.seen[index] == committed[index][: len(rereader.seen[index])]
        for index in (TRANSACTOR, JAVA):
            assert len(original["read_uncommitted"][index]) > len(committed[index]), "nothing was aborted"
        ends = [each["highWatermark"] for each in tiers(nodes)]
        assert nodes.run("cluster", "--wait", check=False).returncode == 0, nodes.run("cluster")
        print(f"{kill_count} kills: {', '.join(summaries)}, {bulk_count / 10:.0f} MB; {rereader.stored} rereads")

        # This transaction is still open when its cluster is lost, so nobody may ever see it.
        java.call("begin")
        java.call("send", values=["open"])
        time.sleep(3)
        nodes.kill(1, 2, 3)
        logs = [node.log() for node in nodes]
        shutil.rmtree(tmp_path / "lost")
        assert not [line for log in logs for line in log.splitlines() if "level=error" in line or s3.SECRET in line]

        heirs = stack.enter_context(StaticFleet(tmp_path / "heirs", settings))
        heirs.run("tier", "attach", "t")
        assert [each["highWatermark"] for each in tiers(heirs)] == ends
        for isolation in ISOLATIONS:
            assert read(confluent, heirs.address, PARTITIONS, isolation) == original[isolation]
        with contextlib.closing(transactor("java", heirs.address)) as driver:
            assert read_with_java(driver, java.stored) == java.committed
        assert heirs.run("produce", "t", input="refused\n", check=False).returncode != 0
        assert heirs.total('ottla_remote_requests_total{request="put"}') == 0

        # The new producers get ids that the history already has.
        heirs.run("tier", "take-over", "t", "--yes")
        writers = start_writers(stack, confluent, heirs.address)
        eventually(lambda: await_progress(writers) and all(writer.number > 10 for writer in writers))
        for writer in writers:
            writer.stop()
            assert not writer.failures
        writers[0].group.close()
        write_large(confluent, heirs.address, BULK, [bulk_count])
        await_only_remote(heirs)
        heirs.kill(1, 2, 3)
        heirs.start()
        added = {
            COUNTER: [],
            TRANSACTOR: [b"%d" % number for number in writers[0].committed for _ in range(2)],
            JAVA: [value.encode() for value in writers[1].committed],
            BULK: [digest(large_value(bulk_count))],
        }
        for index, records in read(confluent, heirs.address, PARTITIONS).items():
            old, new = records[: len(committed[index])], records[len(committed[index]) :]
            assert old == committed[index] and [value for *_, value in new] == added[index]
            assert all(offset >= ends[index] for offset, *_ in new)
        print(f"a new cluster has read the offsets up to {ends}, has taken them over, and has written on")


# --- One node

RECORD_COUNT = 200  # they take three objects


@contextlib.contextmanager
def tiered_node(confluent, tmp_path, monkeypatch, store=s3.minio):
    """A node whose records are only in the bucket."""
    with s3.bucket(BUCKET, tmp_path, monkeypatch, store), Node(tmp_path / "node", SETTINGS) as node:
        assert node.run("topic", "create", "t", "--set=remote.storage.enable=true").returncode == 0
        write_large(confluent, node.address, 0, range(RECORD_COUNT))
        assert node.run("config", "set", "topic", "t", "local.retention.ms=1").returncode == 0
        await_only_remote(node)
        yield node


def assert_whole(confluent, node, count):
    found = [(offset, value) for offset, _, value in read(confluent, node.address, [0])[0]]
    assert found == [(number, digest(large_value(number))) for number in range(count)]


def fetch(node, offset):
    """Returns the error and the records, as soon as there is either."""

    def response():
        error, _, records = client.fetch("t", offset)
        return (error or records) and (error, records)

    with node.client() as client:
        return eventually(response, node.log)


def await_problems(node, *texts):
    def are_named():
        assert fetch(node, 0)[0] in RETRIABLE
        return all(re.search(text, " ".join(node.run("cluster", "--all").stdout.split())) for text in texts)

    eventually(are_named, lambda: node.run("cluster").stdout + node.log())


@pytest.mark.parametrize("store", [s3.minio, s3.seaweedfs])
def test_another_node_reads_what_one_has_uploaded(confluent, tmp_path, monkeypatch, store):
    with tiered_node(confluent, tmp_path, monkeypatch, store) as owner, Node(tmp_path / "other", SETTINGS) as other:
        assert_whole(confluent, owner, RECORD_COUNT)
        assert other.run("tier", "attach", "t").returncode == 0
        assert_whole(confluent, other, RECORD_COUNT)
        assert owner.run("config", "set", "topic", "t", "retention.ms=1").returncode == 0
        eventually(lambda: len(objects()) == 1, objects)  # the root


def test_bad_settings_are_named_and_delete_nothing(confluent, tmp_path, monkeypatch):
    wrong_secret, token = "another-secret", "a-session-token"
    nowhere = {"HOME": str(tmp_path), "AWS_EC2_METADATA_DISABLED": "true"}
    cases = [
        ("SignatureDoesNotMatch", {"AWS_SECRET_ACCESS_KEY": wrong_secret}, None),
        ("InvalidAccessKeyId", {"AWS_ACCESS_KEY_ID": "nobody"}, None),
        ("InvalidToken", {"AWS_SESSION_TOKEN": token}, None),
        ("AWS_ACCESS_KEY_ID", {"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", **nowhere}, None),
        ("refused", {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{reserved_port()}"}, None),
        ("NoSuchBucket", {}, "s3://absent/prod"),
        ("is halted .* lacks the root", {}, f"s3://{BUCKET}/another"),
    ]
    with tiered_node(confluent, tmp_path, monkeypatch) as node:
        eventually(lambda: sum("/roots/" in key for key in objects()) == 1, objects)
        before, shown, count = objects(), [], RECORD_COUNT
        for problem, variables, url in cases:
            assert node.stop() == 0
            node.settings["ottla.remote.url"] = url or SETTINGS["ottla.remote.url"]
            node.start(environment=variables)
            write_large(confluent, node.address, 0, range(count, count := count + 1))
            if "halted" in problem:
                await_problems(node, f"{problem}[^!]*consumers cannot read its history")
            else:
                await_problems(node, f"cannot update the bucket [^!]*{problem}", "cannot read partition t-0 from the")
            assert tiers(node)[0]["localStartOffset"] == RECORD_COUNT and objects() == before
            commands = ["cluster --all", "cluster --json", "tier describe", "tier list", "config show node 1 --all"]
            for done in (node.run(*command.split()) for command in commands):
                assert done.returncode != 2, done.stderr  # it is no mistake of usage
                shown += [done.stdout, done.stderr]
            shown += [node.output(), get(node.metrics_url)[1], node.probe("ready")[1]]
        assert node.stop() == 0
        node.settings |= SETTINGS
        node.start()
        await_only_remote(node)
        assert_whole(confluent, node, count)
        assert node.run("cluster", "--wait").returncode == 0
        stored = b"".join(path.read_bytes() for path in node.data.rglob("*") if path.is_file())
        for secret in (s3.SECRET, wrong_secret, token):
            assert secret not in "".join([*shown, node.log()]) and secret.encode() not in stored
        node.expected_errors = node.lines("remote_log_halted")


def test_a_damaged_object_is_never_served(confluent, tmp_path, monkeypatch):
    def store(key, data):
        (tmp_path / "object").write_bytes(data)
        assert s3.curl(f"{BUCKET}/{key}", f"-T{tmp_path}/object").returncode == 0

    def flipped(data, at):
        return data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :]

    with tiered_node(confluent, tmp_path, monkeypatch) as node:
        eventually(lambda: sum("/roots/" in key for key in objects()) == 1, objects)
        first, second, *_, root = sorted(objects())
        whole = {key: s3.curl(f"{BUCKET}/{key}").stdout for key in (first, second, root)}
        for key, data in [
            (first, flipped(whole[first], 50_000)),
            (first, whole[first][:50_000]),
            (first, whole[second]),
            (root, flipped(whole[root], len(whole[root]) // 2)),
        ]:
            store(key, data)
            node.restart()  # the cache is empty then
            await_problems(node, "cannot read partition t-0 from the bucket[^!]* is damaged")
            if key != root:
                error, records = fetch(node, RECORD_COUNT - 1)
                assert error == 0 and large_value(RECORD_COUNT - 1) in records
            store(key, whole[key])
            assert_whole(confluent, node, RECORD_COUNT)
