"""The scenarios of `make bench`. `run()` measures them; each description says what a window does."""

import concurrent.futures
import contextlib
import copy
import dataclasses
import functools
import os
import pathlib
import random
import re
import subprocess
import sys
import time
import types

import confluent_kafka.admin
import ottla
import report
from harness.writers import Ticker, Topic
from measure import (
    Usage,
    begin_load,
    disk_read_size,
    finish_load,
    recycle_memory,
    resident_mb,
    start_load,
    threads,
    write_back,
)
from peers import PATIENCE_SECONDS, BenchError, Floor, java, wait_for

REPORT = report
HAS_PEERS = True  # Apache Kafka, or another build
COMPARES_BUILDS = True
SIZES = {}
PARTITIONS = 3
# Kafka handles one request of a connection at a time, and Ottla several. So the raw load has one in flight on each of
# many connections, each to a partition of its own: then both brokers have the same number under way.
CONNECTIONS = 9
NODES = {1: "one node", 3: "three nodes"}
RDKAFKA = ["acks=all", "linger.ms=5", "queue.buffering.max.kbytes=65536"]
RDKAFKA_LOAD = "One producer with acks=all and linger.ms=5 sends as fast as it can. Its own work limits the rate, too."
CLEANER_BACKOFF_MS = 100
LIVE_LOAD = "Meanwhile the load of `latency-1` runs on another topic. The latencies are its own, and its CPU counts."
SUMMARY = [  # the chart of the README
    ("produce-16k-1", "mb_per_second"),
    ("produce-16k-1", "cpu_seconds_per_gb"),
    ("produce-256k-1", "mb_per_second"),
    ("produce-256k-1", "cpu_seconds_per_gb"),
    ("persisted-1", "mb_per_second"),
    ("persisted-1", "cpu_seconds_per_gb"),
    ("partitions-1000", "p50_ms"),
    ("partitions-1000-slow", "p50_ms"),
    ("start-1", "start_ms"),
    ("start-1", "resident_mb"),
]


def run(bench):
    for size in filter(functools.partial(is_wanted, bench), NODES):
        with bench.clusters(size, tls=size == 1, settings={"log.cleaner.backoff.ms": CLEANER_BACKOFF_MS}) as peers:
            brokers = [peer for peer in peers if peer.is_broker]
            for broker in brokers:
                if broker.is_jvm:
                    bench.warm_up(broker, functools.partial(mixed_window, bench.effort))
            on_clusters(bench, size, peers, brokers)
    for size in NODES:
        start(bench, size)
    if not bench.against:  # the package is that of this build
        python_clients(bench)
        pytest_session(bench)
    for is_slow in (False, True):
        for partitions in (100, 1000):
            many_partitions(bench, partitions, is_slow)


def on_clusters(bench, size, peers, brokers):
    throughput(bench, size, peers, brokers)
    latency(bench, size, peers)
    if size == 1:
        kafkas_tools(bench, brokers)
    memory_after_load(bench, size, brokers)
    defaults(bench, size, peers)
    transactions(bench, size, brokers)
    if size == 1:
        backlog(bench, brokers)
        compaction(bench, brokers)
    if size == 3:
        failover(bench, brokers)


def is_wanted(bench, size):
    """Whether a scenario needs the clusters of this size, whose start and warm-up take minutes."""
    names, dry_run = [], copy.copy(bench)
    dry_run.measure = lambda name, *_: names.append(name)
    on_clusters(dry_run, size, [], [])
    return any(map(bench.only.search, names))


def mixed_window(effort, peer):
    """Many small requests of each kind, which make a JVM compile its request path soonest."""
    with peer.topic(PARTITIONS) as first, peer.topic(PARTITIONS) as second:
        options = {"seconds": 8 * effort.seconds, "record_size": 100, "batch_size": 2000}
        loads = [
            start_load(first, "produce", size_max=effort.size_max // peer.size, **options),
            start_load(second, "fetch", size_max=6000, **options),
        ]
        usage = Usage(peer.pids)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            samples = list(pool.map(finish_load, loads))
        return {"records": sum(sample["records"] for sample in samples)} | usage.figures()


def with_rates(sample):
    return sample | {
        "mb_per_second": sample["bytes"] / sample["seconds"] / 1e6,
        "cpu_seconds_per_gb": sample["cpu_seconds"] / sample["bytes"] * 1e9,
    }


def load_window(bench, size, mode, partitions, persisted=False, tls=False, in_flight=1, **options):
    """A window of bench_load on a new topic with `size` replicas, as a function of the peer."""
    written = {}  # by each peer in its last window

    def window(peer):
        size_max = bench.effort.size_max // (4 if mode == "fetch" else size)
        with peer.topic(partitions, persisted) as topic:
            own = options | {"seconds": bench.effort.seconds, "size_max": size_max, "in_flight": in_flight}
            if tls:
                own["setting"] = [*own["setting"], *peer.over_tls(topic)]
            load = start_load(topic, mode, **own)
            if mode != "fetch":
                recycle_memory(bench.folder, int(min(size_max, written.get(peer.name, size_max) * 1.3) * size))
            usage = Usage(topic.pids)
            sample = finish_load(load) | usage.figures()
        written[peer.name] = sample["bytes"]
        return with_rates(sample)

    return window


def throughput(bench, size, peers, brokers):
    def scenario(name, title, description, mode, among=peers, **options):
        window = load_window(bench, size, mode, PARTITIONS if mode == "rdkafka" else CONNECTIONS, **options)
        metrics = ["mb_per_second", "cpu_seconds_per_gb"]
        section = f"Throughput, {NODES[size]}"
        bench.measure(f"{name}-{size}", section, f"{title}, {NODES[size]}", description, metrics, among, window)

    batches = "Nine connections each keep one request in flight: records of 1,000 bytes, acks=all, no idempotence."
    among = list(peers)
    if size > 1:
        among.append(Floor(report.FLOOR_OF_LEADERS, bench.folder / "floor", size, all_lead=True))
    for kib in (256, 16):
        scenario(f"produce-{kib}k", f"Produce, {kib} KiB batches", batches, "produce", among, batch_size=kib << 10)
    synced = f"{batches} Every replica syncs a batch to its disk before it counts."
    scenario("persisted", "Produce, 16 KiB batches, persisted", synced, "produce", persisted=True, batch_size=16 << 10)
    fetches = "Nine connections fetch 1 MiB at a time from the page cache, and check the checksums."
    scenario("fetch", "Fetch", fetches, "fetch", batch_size=256 << 10)

    for name, record_size in (("100", 100), ("1k", 1000)):
        title = f"librdkafka, {record_size:,} B records"
        scenario(f"rdkafka-{name}", title, RDKAFKA_LOAD, "rdkafka", brokers, record_size=record_size, setting=RDKAFKA)
    if size == 1:
        scenario("tls", "librdkafka, 1,000 B records, TLS", RDKAFKA_LOAD, "rdkafka", brokers, tls=True, setting=RDKAFKA)
        compressed = f"{batches} A broker must decompress each batch to validate it. Sizes count before compression."
        for codec in ("gzip", "lz4", "zstd"):
            title = f"Produce, {codec} batches"
            scenario(codec, title, compressed, "produce", brokers, batch_size=256 << 10, compression=codec)


def defaults(bench, size, peers):
    for in_flight, requests in ((1, "one request"), (5, "five requests")):
        options = {"in_flight": in_flight, "batch_size": 16 << 10}
        synced, unsynced = (
            load_window(bench, size, "produce", CONNECTIONS, persisted=x, **options) for x in (True, False)
        )
        description = (
            f"Nine connections each keep {requests} in flight: batches of 16 KiB, acks=all. Ottla and the floor "
            "acknowledge a batch when every replica has synced it to its disk. Kafka does not sync."
        )
        bench.measure(
            f"defaults-{in_flight}x-{size}",
            "Each broker's default durability",
            f"Synced against not synced, {requests} in flight, {NODES[size]}",
            description,
            ["mb_per_second", "cpu_seconds_per_gb"],
            peers,
            lambda peer: (unsynced if peer.is_jvm else synced)(peer),
        )


def transactions(bench, size, brokers):
    def window(peer):
        with peer.topic(CONNECTIONS) as topic:
            load = start_load(topic, "transactions", seconds=2 * bench.effort.seconds)
            usage = Usage(topic.pids)
            sample = finish_load(load) | usage.figures()
        return sample | {
            "commits_per_second": sample["records"] / sample["seconds"],
            "cpu_us_per_commit": sample["cpu_seconds"] / sample["records"] * 1e6,
        }

    description = (
        "Nine producers each commit one transaction after the other, with the requests of Kafka's Java client 4. A "
        "transaction writes a record of 1,000 bytes. Its latency counts from that request until the commit is "
        "confirmed. Neither broker syncs. Every transaction is read back with read_committed. If the markers of the "
        "last transaction are still under way, Kafka waits for add.partitions.to.txn.retry.backoff.ms, which is 20."
    )
    metrics = ["commits_per_second", "cpu_us_per_commit", "p50_ms", "p99_ms"]
    title = f"Transactions, {NODES[size]}"
    bench.measure(f"transactions-{size}", "Transactions", title, description, metrics, brokers, window)


def beside_live_load(peer, work):
    """`work()` returns its records, bytes and seconds."""
    with peer.topic(1) as topic:
        live = start_load(topic, "latency", seconds=PATIENCE_SECONDS, until_input=True, record_size=100)
        usage = Usage(topic.pids)
        begin_load(live)
        done = work()
        return with_rates(finish_load(live) | done | usage.figures())


def backlog(bench, brokers):
    size = bench.effort.size_max // 2

    def window(peer):
        with peer.topic(CONNECTIONS) as topic:
            load = start_load(topic, "fetch", once=True, size_max=size, batch_size=256 << 10)
            write_back(peer.segments(topic), evicts=True)
            recycle_memory(bench.folder, size)
            before = disk_read_size(topic.pids)
            sample = beside_live_load(peer, lambda: finish_load(load))
            return sample | {"from_disk_percent": (disk_read_size(topic.pids) - before) / sample["bytes"] * 100}

    description = (
        f"Nine connections fetch a backlog of {size >> 20} MiB that is not in the page cache, and check the checksums. "
        f"The host of a virtual disk may still have it in its memory. {LIVE_LOAD}"
    )
    metrics = ["mb_per_second", "cpu_seconds_per_gb", "p50_ms", "p99_ms", "from_disk_percent"]
    bench.measure(
        "backlog-1", "Beside live producers", "A cold backlog, one node", description, metrics, brokers, window
    )


def compaction(bench, brokers):
    count, value = int(1_000_000 * bench.effort.scale), b"x" * 400
    keys = random.Random(1).choices([b"%08d" % key for key in range(count // 10)], k=count) if brokers else []

    def fill(peer, topic):
        settings = {"bootstrap.servers": peer.address, "enable.idempotence": True, "queue.buffering.max.messages": 0}
        with contextlib.closing(confluent_kafka.Producer(settings | {"log_level": 0})) as producer:
            for key in keys:
                producer.produce(topic.name, value, key)
            if producer.flush(PATIENCE_SECONDS) > 0:
                raise BenchError(f"{peer.name} does not acknowledge")

    def check(peer, topic, active_base):
        """The active segment is left alone, and the closed one keeps the last record of each of its keys."""
        last = {key: offset for offset, key in enumerate(keys[:active_base])}
        settings = {"bootstrap.servers": peer.address, "group.id": "unused", "enable.auto.commit": False}
        with contextlib.closing(confluent_kafka.Consumer(settings | {"fetch.queue.backoff.ms": 1})) as consumer:
            consumer.assign([confluent_kafka.TopicPartition(topic.name, 0, 0)])
            for offset in [*sorted(last.values()), *range(active_base, count)]:
                record = consumer.poll(PATIENCE_SECONDS)
                if record is None or (record.offset(), record.key(), record.value()) != (offset, keys[offset], value):
                    raise BenchError(f"after the compaction, {peer.name} does not go on at offset {offset}")

    def window(peer):
        # Ottla compacts only what it has synced, and would wait some seconds with that.
        with peer.topic(1, config={"segment.bytes": str(count * len(value)), "flush.messages": str(count)}) as topic:
            fill(peer, topic)
            closed, active = peer.segments(topic)
            write_back([closed, active], evicts=False)
            size = closed.stat().st_size

            def has_shrunk():
                with contextlib.suppress(FileNotFoundError):  # Kafka renames the old file first
                    return closed.stat().st_size < size

            def compact():
                began = time.monotonic()
                peer.set_config(topic, "cleanup.policy", "compact")
                wait_for("the compaction", has_shrunk, 0.005)
                return {"records": count, "bytes": size, "seconds": time.monotonic() - began}

            sample = beside_live_load(peer, compact)
            check(peer, topic, int(active.stem))
        return sample

    description = (
        f"A partition has {count:,} records of {len(value)} bytes with {count // 10:,} random keys, synced and "
        "cached. The time counts from the change to cleanup.policy=compact until its closed segment is replaced. It "
        f"includes up to {CLEANER_BACKOFF_MS} ms of log.cleaner.backoff.ms. Every record that is left is checked. "
        f"{LIVE_LOAD}"
    )
    metrics = ["mb_per_second", "cpu_seconds_per_gb", "p50_ms", "p99_ms"]
    bench.measure(
        "compaction-1", "Beside live producers", "Compaction, one node", description, metrics, brokers, window
    )


def latency(bench, size, peers):
    def window(peer, rate=1000):
        with peer.topic(1) as topic:
            load = start_load(topic, "latency", seconds=bench.effort.scale, rate=rate, record_size=100)
            usage = Usage(topic.pids)
            return finish_load(load) | usage.figures()

    description = (
        "A producer sends 1,000 records of 100 bytes a second with acks=all, and a consumer waits for them. The time "
        "counts from when a record was due to be sent until it is fetched. The warm-up runs at three times the rate."
    )
    title, metrics = f"End to end, {NODES[size]}", ["p50_ms", "p99_ms"]
    bench.measure(
        f"latency-{size}", "Latency", title, description, metrics, peers, window, lambda peer: window(peer, 3000)
    )


def many_partitions(bench, partitions, is_slow):
    """What the default durability costs. Each peer keeps its node and its topic for all windows."""
    name, rate, value = f"partitions-{partitions}{'-slow' if is_slow else ''}", 2000, b"x" * 1000
    if not bench.only.search(name):
        return
    library = bench.folder / "slow_sync.so"
    if is_slow:
        source = pathlib.Path(__file__).with_name("slow_sync.c")
        subprocess.run(["gcc", "-shared", "-fPIC", source, "-o", library], check=True)

    @contextlib.contextmanager
    def writing_to(peer):
        node = peer.cluster(1)
        node.before = ["env", f"LD_PRELOAD={library}"] if is_slow else []
        with node, node.topic(partitions, persisted=peer.name != report.REPLICATED) as topic:
            settings = {"bootstrap.servers": node.address, "acks": "all", "linger.ms": 5, "log_level": 0}
            producer = confluent_kafka.Producer(settings)
            writer = types.SimpleNamespace(name=peer.name, is_jvm=False, topic=topic, producer=producer)
            window(writer, partitions)  # the first batch of a partition opens its files
            yield writer
            producer.close()  # its requests for metadata would create the topic again

    def window(writer, count=None):
        count = count or int(rate * bench.effort.scale)
        waits, usage, began = [], Usage(writer.topic.pids), time.perf_counter()

        def acknowledged(due, error, _):
            if error:
                raise BenchError(f"{writer.name} has refused a record: {error}")
            waits.append((time.perf_counter() - due) * 1e3)

        for index in range(count):
            due = began + index / rate
            while time.perf_counter() < due:
                writer.producer.poll(0.001)
            callback = functools.partial(acknowledged, due)
            writer.producer.produce(writer.topic.name, value, partition=index % partitions, on_delivery=callback)
        if writer.producer.flush(PATIENCE_SECONDS) > 0:
            raise BenchError(f"{writer.name} does not acknowledge")
        waits.sort()
        return usage.figures() | {"records": count, "p50_ms": waits[count // 2], "p99_ms": waits[count * 99 // 100]}

    title = f"{partitions:,} partitions, persisted, {'slow syncs' if is_slow else 'local disk'}"
    description = (
        f"One librdkafka producer with acks=all and linger.ms=5 sends {rate:,} records of {len(value):,} bytes a "
        "second to one node, round robin. The time counts from when a record was due to be sent until it is "
        "acknowledged. A topic that is `replicated` waits for no sync, so the difference is what `persisted` costs."
    )
    if is_slow:
        description += " Each sync takes 2 ms longer, as on a network volume."
    among = [peer for peer in bench.brokers if peer.name != "Apache Kafka"]
    among.append(dataclasses.replace(among[0], name=report.REPLICATED))
    with contextlib.ExitStack() as stack:
        writers = [stack.enter_context(writing_to(peer)) for peer in among]
        bench.measure(name, "Many partitions", title, description, ["p50_ms", "p99_ms"], writers, window)


def kafkas_tools(bench, brokers):
    """Nothing of ours is in these measurements, but for the pattern that reads the tool's result."""
    if bench.jars is None:
        return
    scale = bench.effort.scale

    def run_tool(peer, partitions, tool, pattern, *arguments):
        with peer.topic(partitions) as topic:
            target = ["--bootstrap-server", peer.address, "--topic", topic.name]
            command = java(bench.jars, f"org.apache.kafka.tools.{tool}", *target, *arguments, options=["-Xmx512m"])
            usage = Usage(topic.pids)
            done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS)
            used = usage.figures()
        if done.returncode != 0 or not (found := re.findall(pattern, done.stdout)):
            raise BenchError(f"{tool}: {done.stdout}{done.stderr}")
        return float(found[-1]), used | {"printed": done.stdout.splitlines()[-2:]}

    def producer_window(peer):
        count = int(500_000 * scale)
        arguments = ["--num-records", count, "--throughput", -1, "--payload-file", payload]
        arguments += ["--command-property", "batch.size=262144", "linger.ms=5"]
        recycle_memory(bench.folder, count * 1000)
        pattern = rf"{count} records sent, ([\d.]+) records/sec"
        rate, used = run_tool(peer, PARTITIONS, "ProducerPerformance", pattern, *arguments)
        return with_rates(used | {"records": count, "bytes": count * 1000, "seconds": count / rate})

    def latency_window(peer):
        count = int(3000 * scale)
        arguments = ["--num-records", count, "--producer-acks", "all", "--record-size", 100]
        mean, used = run_tool(peer, 1, "EndToEndLatency", r"Avg latency: ([\d.]+) ms", *arguments)
        return used | {"records": count, "mean_ms": mean}

    payload = bench.folder / "payload"  # the tool would spend its time on random values otherwise
    payload.write_text("x" * 1000)
    section = "Kafka's own tools"
    description = (
        f"The class behind kafka-producer-perf-test.sh sends {int(500_000 * scale):,} records of 1,000 bytes with "
        "batch.size=262144, linger.ms=5, and the defaults acks=all and idempotence. Each window has a new JVM."
    )
    metrics = ["mb_per_second", "cpu_seconds_per_gb"]
    title = "ProducerPerformance, one node"
    bench.measure("java-producer", section, title, description, metrics, brokers, producer_window)
    description = (
        f"The class behind kafka-e2e-latency.sh sends {int(3000 * scale):,} records of 100 bytes with acks=all, each "
        "when the one before has been consumed. Each window has a new JVM, whose own warm-up is part of the figure."
    )
    title = "EndToEndLatency, one node"
    bench.measure("java-latency", section, title, description, ["mean_ms"], brokers, latency_window)


def memory_after_load(bench, size, brokers):
    description = "The resident memory of all nodes after the scenarios above. The page cache does not count."
    title = f"After the load, {NODES[size]}"

    def window(peer):
        return {"resident_mb": resident_mb(peer.pids)}

    bench.measure(f"memory-{size}", "Start and memory", title, description, ["resident_mb"], brokers, window, None)


def start(bench, size):
    def window(peer):
        with peer.cluster(size) as cluster:
            waited = sum(waited for _, _, waited in threads(cluster.pids).values())
            time.sleep(bench.effort.seconds)
            return {
                "start_ms": cluster.start_seconds * 1e3,
                "resident_mb": resident_mb(cluster.pids),
                "processes": size,
                "waiting_threads": waited / cluster.start_seconds,
            }

    description = (
        "The time from the start of the processes, on empty data directories, until each lists all brokers in a "
        "Metadata response; and their resident memory a moment later. Kafka's format step does not count."
    )
    metrics = ["start_ms", "resident_mb"]
    bench.measure(
        f"start-{size}", "Start and memory", f"Start, {NODES[size]}", description, metrics, bench.brokers, window, None
    )


def failover(bench, brokers):
    killed = {peer.name: 0 for peer in brokers}

    def window(peer):
        """Each node is killed in its turn, so the active controller is among them."""
        victim = killed[peer.name] = killed[peer.name] % 3 + 1
        topic = Topic(confluent_kafka, peer, leader=victim)
        topic.await_isr()
        ticker = Ticker(confluent_kafka, peer.address, 0)
        ticker.await_more(100)
        peer.kill(victim)
        usage = Usage(peer.pids)
        ticker.await_more(100)
        used = usage.figures()
        ticker.stop()
        pause_ms = ticker.longest_pause_ms()
        ticker.producer.close()  # its requests for metadata would create the topic again
        peer.start(victim)
        topic.await_isr()
        peer.delete_topic("t")
        return used | {"pause_ms": pause_ms, "records": ticker.sent}

    description = (
        "An idempotent producer with short back-offs writes a record every 5 ms, and the partition's leader gets "
        "SIGKILL. The figure is the longest time between two acknowledgements. Every record is read back, once and in "
        "order. Kafka waits for broker.session.timeout.ms, which is 9 s by default and can be lowered. Ottla notices "
        "the closed connections; if a leader only stops responding, Ottla waits for a timeout, too."
    )
    bench.measure("failover", "Failover", "A leader is killed", description, ["pause_ms"], brokers, window, None)


def python_clients(bench):
    count, value = int(500_000 * bench.effort.scale), b"x" * 100

    @contextlib.contextmanager
    def own(topic):
        with ottla.connect(node.address) as kafka:
            records = kafka.topic(topic)
            records.send(value).result()

            def send():
                for _ in range(count - 1):
                    records.send(value)
                kafka.flush()

            yield send, lambda: sum(len(record.value) for record in records.read())

    @contextlib.contextmanager
    def confluent(topic):
        settings = {"bootstrap.servers": node.address, "log_level": 0}
        producer = confluent_kafka.Producer(settings | {"enable.idempotence": True, "queue.buffering.max.messages": 0})
        producer.produce(topic, value)
        producer.flush()
        consumer = confluent_kafka.Consumer(settings | {"group.id": "unused", "fetch.queue.backoff.ms": 1})
        consumer.get_watermark_offsets(confluent_kafka.TopicPartition(topic, 0), PATIENCE_SECONDS)  # connects

        def send():
            for _ in range(count - 1):
                producer.produce(topic, value)
            producer.flush()

        def read():
            consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
            total, end = 0, time.monotonic() + PATIENCE_SECONDS
            while total < count * len(value) and time.monotonic() < end:
                records = consumer.consume(min(1000, count - total // len(value)), 1)
                total += sum(len(record.value()) for record in records)
            return total

        with contextlib.closing(consumer):
            yield send, read

    def window(client):
        with node.topic(1) as topic, client.open(topic.name) as (send, read):
            began = time.perf_counter()
            send()
            sent = time.perf_counter()
            total = read()
            ended = time.perf_counter()
        if total != count * len(value):
            raise BenchError(f"{client.name} has read {total} bytes instead of {count * len(value)}")
        return {"sent_per_second": count / (sent - began) / 1e3, "read_per_second": count / (ended - sent) / 1e3}

    clients = [
        types.SimpleNamespace(name="Ottla", open=own, is_jvm=False),
        types.SimpleNamespace(name="confluent-kafka", open=confluent, is_jvm=False),
    ]
    description = (
        f"A loop in Python sends {count:,} records of 100 bytes one by one, with idempotence and acks=all, and another "
        "loop reads their values. confluent-kafka has no delivery callback, and consumes 1,000 records with each call. "
        "The broker is one node of Ottla for both."
    )
    with bench.brokers[0].cluster(1) as node:
        metrics = ["sent_per_second", "read_per_second"]
        bench.measure("python", "Python", "The Python client", description, metrics, clients, window)


PYTEST_FIXTURES = {
    "Ottla": """
@pytest.fixture
def servers(ottla_cluster):
    return ottla_cluster.bootstrap_servers
""",
    "Apache Kafka": """
@pytest.fixture
def servers(tmp_path):
    sys.path.insert(0, {here!r})
    import peers
    with peers.Kafka({jars!r}, "Apache Kafka", tmp_path / "kafka", 1) as cluster:
        yield cluster.address
""",
    "librdkafka's mock": """
@pytest.fixture
def servers():
    owner = confluent_kafka.Producer({{"test.mock.num.brokers": 1}})
    yield "{{0.host}}:{{0.port}}".format(owner.list_topics().brokers[1])
""",
}
PYTEST_TEST = """
def test_first_record(servers):
    producer = confluent_kafka.Producer({{"bootstrap.servers": servers, "retry.backoff.ms": 10, "linger.ms": 0}})
    while not producer.list_topics("orders").topics["orders"].partitions:
        pass
    producer.produce("orders", b"tea", partition=0)
    assert producer.flush(60) == 0
    settings = {{"group.id": "unused", "enable.auto.commit": False, "fetch.wait.max.ms": 10}}
    consumer = confluent_kafka.Consumer({{"bootstrap.servers": servers, **settings}})
    consumer.list_topics("orders")
    consumer.assign([confluent_kafka.TopicPartition("orders", 0, 0)])
    assert consumer.poll(60).value() == b"tea"
"""


def pytest_session(bench):
    environment = os.environ | {"PYTHONDONTWRITEBYTECODE": ""}

    def window(peer):
        text = "import sys, confluent_kafka, pytest\n" + PYTEST_FIXTURES[peer.name] + PYTEST_TEST
        (bench.folder / "test_first.py").write_text(text.format(here=sys.path[0], jars=str(bench.jars)))
        plugins = [] if peer.name == "Ottla" else ["-p", "no:ottla"]
        began = time.perf_counter()
        command = [sys.executable, "-m", "pytest", "-q", *plugins, "--basetemp=pytest", "test_first.py"]
        done = subprocess.run(
            command, cwd=bench.folder, env=environment, capture_output=True, text=True, timeout=PATIENCE_SECONDS
        )
        if done.returncode != 0:
            raise BenchError(done.stdout + done.stderr)
        return {"session_ms": (time.perf_counter() - began) * 1e3}

    description = (
        "A whole pytest process with one test: its fixture starts a broker, and confluent-kafka writes a record and "
        "reads it. Kafka is formatted and started from its jars, which is less work than a container."
    )
    names = [name for name in PYTEST_FIXTURES if bench.jars or name != "Apache Kafka"]
    peers = [types.SimpleNamespace(name=name) for name in names]
    if bench.only.search("pytest"):  # the first session in an environment compiles its modules, and keeps the result
        window(peers[0])
    title = "A pytest session, from import to first record"
    bench.measure("pytest", "Python", title, description, ["session_ms"], peers, window, None)
