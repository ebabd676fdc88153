"""The scenarios of `make bench-tiering`. tiering_report.py has their targets."""

import contextlib
import functools
import pathlib
import signal
import statistics
import subprocess
import time

import measure
import peers
import tiering_report
from harness.raw_client import RawClient, batch
from peers import BenchError, wait_for
from report import median_of
from slow_store import Store
from targets import attempt, note_ratios

REPORT = tiering_report.REPORT
HAS_PEERS = False
COMPARES_BUILDS = False
SIZES = {"partitions": [32], "read_mib": [256], "seek_mib": [2304], "history_mib": [64]}
MIB, GIB = 1 << 20, 1 << 30
DELAY_MS = 30
BATCH_SIZE = 16 << 10
RECORD_SIZE = 1000  # the default of bench_load
SETTINGS = {
    "remote.log.storage.system.enable": "true",
    "remote.log.manager.task.interval.ms": 250,
    "log.retention.check.interval.ms": 250,
    "remote.log.reader.threads": 32,  # Ottla's default
}
TIERED = {"remote.storage.enable": "true", "retention.ms": "-1"}
LATEST, EARLIEST_LOCAL, LATEST_TIERED = -1, -4, -5  # of ListOffsets


def run(bench):
    with contextlib.ExitStack() as stack:
        kafka = functools.cache(lambda: start_kafka(bench, stack))
        for count in bench.sizes["partitions"]:  # this warms the JVM up for the others
            attempt(bench, read_many, count, bench, kafka, count)
        attempt(bench, read_one, None, bench, kafka)
        seeks = functools.cache(lambda: measure_seeks(bench, kafka()))
        for scenario in (seek, seek_again):
            attempt(bench, scenario, None, seeks)
    latencies = functools.cache(lambda: measure_latencies(bench))
    for scenario in (uploads, outage):
        attempt(bench, scenario, None, latencies)
    for scenario in (write, move, attach):
        attempt(bench, scenario, None, bench)


# --- The peers


class TieredOttla(peers.Ottla):
    def __init__(self, folder, store, size=1, settings=None):
        settings = SETTINGS | {"ottla.remote.url": store.url, "min.insync.replicas": 1} | (settings or {})
        super().__init__(peers.PROGRAM, "Ottla", folder, size, settings=settings)
        self.store, self.before = store, ["/usr/bin/env", *store.variables]

    def take_reads(self):
        return [request for request in self.store.take_requests() if request.method == "GET" and request.size]


class TieredKafka(peers.Kafka):
    def __init__(self, jars, folder, class_path):
        self.reads = folder / "reads"
        settings = {
            "remote.log.storage.manager.class.name": "SlowTieredStorage",
            "remote.log.storage.manager.class.path": class_path,
            "remote.log.metadata.manager.listener.name": "PLAINTEXT",
            "rlmm.config.remote.log.metadata.topic.replication.factor": 1,
            "rlmm.config.remote.log.metadata.topic.min.isr": 1,
            "rlmm.config.remote.log.metadata.topic.num.partitions": 1,
            "rsm.config.dir": folder / "store",
            "rsm.config.delay.ms": DELAY_MS,
            "rsm.config.reads.file": self.reads,
        }
        super().__init__(jars, "Apache Kafka", folder, 1, settings=SETTINGS | settings)

    def take_reads(self):
        """Returns a byte for each."""
        found = self.reads.read_bytes() if self.reads.exists() else b""
        self.reads.write_bytes(b"")
        return found


def start_kafka(bench, stack):
    """Returns a list, which is empty if Kafka cannot be fetched."""
    bench.jars = bench.fetch_kafka("tools")
    if not bench.jars:
        return []
    (jar,) = peers.fetched.get("kafka_tests").glob("kafka-storage-[0-9]*-test.jar")
    classes, source = bench.folder / "classes", pathlib.Path(__file__).with_name("SlowTieredStorage.java")
    subprocess.run([f"{peers.JAVA}c", "-proc:none", "-d", classes, "-cp", f"{bench.jars}/*:{jar}", source], check=True)
    return [stack.enter_context(TieredKafka(bench.jars, bench.folder / "kafka", f"{classes}:{jar}"))]


@contextlib.contextmanager
def tiered_ottla(bench, size=1, settings=None, store_before=()):
    with (
        Store(peers.reserved_port(), DELAY_MS / 1000, [*peers.ENDS_WITH_US, *store_before]) as store,
        TieredOttla(bench.folder / "ottla", store, size, settings) as cluster,
    ):
        yield cluster


# --- Histories


def offsets(topic, which):
    with RawClient(topic.ports[0]) as client:  # the topics here have one leader
        return [client.list_offset(topic.name, which, index) for index in range(len(topic.ports))]


def fill(topic, size):
    load = measure.start_load(topic, "produce", size_max=size, batch_size=BATCH_SIZE, seconds=peers.PATIENCE_SECONDS)
    measure.finish_load(load)


def drop_local_records(peer, topic):
    """Waits until only the store has the records, and returns the end of the first partition."""
    peer.set_config(topic, "local.retention.ms", "1")
    ends = offsets(topic, LATEST)
    wait_for("the upload", lambda: offsets(topic, EARLIEST_LOCAL) == ends, 0.1)
    files = f"*/{topic.name}-*/*.log*"
    wait_for("the deletion of the segments", lambda: len(list(peer.folder.glob(files))) <= len(ends), 0.1)
    return ends[0]


def scaled(bench, name):
    return int(bench.sizes[name][0] * MIB * bench.effort.scale)


def note_medians(note, samples, *keys):
    for key in keys:
        for peer, prefix in (("Ottla", ""), ("floor", "floor_"), ("Apache Kafka", "kafka_")):
            if samples.get(peer) and key in samples[peer][0]:
                note(**{prefix + key: median_of(samples[peer], key)})


def note_ratios_of(note, samples, key, own, other):
    note.scenario["samples"] = samples
    note_ratios(note, *([sample[key] for sample in samples[name]] for name in (own, other)))


# --- Reads


def read_cold(note, bench, kafka, partition_count, size, warms_up):
    floor = []

    def window(peer):
        with peer.topic(partition_count, config=TIERED) as topic:
            readers = measure.start_load(topic, "fetch", size_max=size, batch_size=BATCH_SIZE, once="true", seconds=90)
            drop_local_records(peer, topic)
            peer.take_reads()
            measure.recycle_memory(bench.folder, size)
            usage = measure.Usage(topic.pids)
            sample = measure.finish_load(readers) | usage.figures()
            reads, read_size = peer.take_reads(), sample["bytes"]
            if peer is node:
                seconds = node.store.repeat(reads)
                floor.append({"seconds": seconds, "mb_per_second": read_size / 1e6 / seconds})
                sample["in_flight"] = sum(each.ended - each.began for each in reads) / sample["seconds"]
        node.store.clear()
        return sample | {
            "mb_per_second": read_size / 1e6 / sample["seconds"],
            "requests_per_gib": len(reads) / read_size * GIB,
            "cpu_per_gb": sample["cpu_seconds"] / read_size * 1e9,
        }

    with tiered_ottla(bench) as node:
        for peer in kafka if warms_up and bench.effort.warm_up_seconds else ():
            window(peer)
        samples = measure.alternate([node, *kafka], window, bench.effort) | {"floor": floor}
    note_medians(note, samples, "mb_per_second", "requests_per_gib", "in_flight", "cpu_per_gb")
    note_ratios_of(note, samples, "seconds", "Ottla", "floor")
    for peer in kafka:
        note(kafka_ratio=median_of(samples["Ottla"], "seconds") / median_of(samples[peer.name], "seconds"))


def read_one(note, bench, kafka):
    """A consumer reads a partition of 256 MiB that only the store has, with fetches of 1 MiB. It has records of 1,000
    bytes in batches of 16 KiB, and sizes count only their values. The ratio is Ottla's time divided by the floor's.
    Apache Kafka has no read-ahead, so it sends one request for each fetch."""
    read_cold(note, bench, kafka(), 1, scaled(bench, "read_mib"), warms_up=False)


def read_many(note, bench, kafka, count):
    """As `read-one`, but so many consumers each read a partition of 32 MiB. Both brokers have 32 threads for reads. The
    floor has four connections for each partition. It receives each byte once, while a broker also checks it and passes
    it on to a consumer on the same cores."""
    read_cold(note, bench, kafka(), count, count * scaled(bench, "read_mib") // 8, warms_up=True)


def measure_seeks(bench, kafka):
    """Returns the samples of the first seeks into a part of the history, and those of the second ones."""
    count, first, again = bench.effort.rounds_max, {}, {}

    def fetch(peer, client, topic, offset, samples):
        peer.take_reads()
        began = time.perf_counter()
        error, _, records = client.fetch(topic.name, offset, wait_ms=10_000)
        sample = {"first_ms": (time.perf_counter() - began) * 1e3}
        if error or not records:
            raise BenchError(f"a fetch from {peer.name} has returned no records, and error {error}")
        time.sleep(3 * DELAY_MS / 1000)  # a read-ahead would count, too
        reads = wait_for("a read from the store", peer.take_reads)
        samples.setdefault(peer.name, []).append(sample | {"requests": len(reads)})
        if not peer.is_jvm:
            samples.setdefault("floor", []).append({"first_ms": peer.store.repeat(reads, at_a_time=1) * 1e3})

    def seek_twice(peer, topic, end, number):
        """The offsets lie in the second half of the history. In Kafka, each pair has a segment of its own."""
        with RawClient(topic.ports[0]) as client:
            client.api_versions()
            offset = (end // 2 + number * (end // 3 // count)) | 1  # no block begins at an odd offset
            fetch(peer, client, topic, offset, first)
            fetch(peer, client, topic, offset + min(5 * MIB // RECORD_SIZE, end // 4), again)

    cache_size = 32 * MIB
    with (
        tiered_ottla(bench, settings={"ottla.memory.budget.bytes": 8 * cache_size}) as node,
        node.topic(1, config=TIERED) as topic,
        node.topic(1, config=TIERED) as other,
    ):
        fill(topic, scaled(bench, "seek_mib"))
        fill(other, 2 * cache_size)
        end, other_end = drop_local_records(node, topic), drop_local_records(node, other)
        for number in range(count):
            with RawClient(other.ports[0]) as client:  # this pushes the index out of the cache
                for offset in range(0, other_end, MIB // 2 // RECORD_SIZE):
                    client.fetch(other.name, offset, wait_ms=10_000, size=1)
            seek_twice(node, topic, end, number)
    for peer in kafka:
        segment_size = max(int(32 * MIB * bench.effort.scale), MIB)
        with peer.topic(1, config=TIERED | {"segment.bytes": str(segment_size)}) as topic:
            fill(topic, 3 * (count + 1) * segment_size)
            end = drop_local_records(peer, topic)
            for number in range(count):
                seek_twice(peer, topic, end, number)
    return first, again


def note_seeks(note, samples):
    note_medians(note, samples, "first_ms", "requests")
    note_ratios_of(note, samples, "first_ms", "Ottla", "floor")


def seek(note, seeks):
    """A consumer fetches from the second half of a history of 2.25 GiB, which is long enough to have an index page.
    Nothing of its index is cached, so Ottla reads the root, the page and the records. The floor sends those requests
    one after the other. Apache Kafka's consumer seeks into a segment whose indexes are not cached."""
    note_seeks(note, seeks()[0])


def seek_again(note, seeks):
    """After each such fetch, the consumer seeks 5 MiB further. The index is cached then, and the records are not."""
    note_seeks(note, seeks()[1])


# --- Writes


def write_steadily(topic, mb_per_second, seconds):
    options = {"record_size": BATCH_SIZE, "rate": round(mb_per_second * 1e6 / BATCH_SIZE), "seconds": seconds}
    return measure.start_load(topic, "latency", **options)


def await_first_root(cluster):
    requests = cluster.store.take_requests
    wait_for("the first root", lambda: any(request.method == "PUT" for request in requests()))


def measure_latencies(bench):
    samples, seconds = {"uploads": [], "outage": [], "not tiered": []}, 4.5 * bench.effort.scale
    with tiered_ottla(bench, store_before=["/usr/bin/chrt", "--idle", "0"]) as node:
        for _ in range(min(bench.effort.rounds_max, 5)):
            for name, found in samples.items():
                with node.topic(1, config={} if name == "not tiered" else TIERED) as topic:
                    load = write_steadily(topic, 32, seconds)
                    if name != "not tiered":
                        await_first_root(node)
                    if name == "outage":
                        node.store.process.send_signal(signal.SIGSTOP)
                    measure.recycle_memory(bench.folder, int(seconds * 64e6))
                    found.append(measure.finish_load(load))
                node.store.process.send_signal(signal.SIGCONT)
                time.sleep(0.3 * bench.effort.scale)  # the requests of the deleted topic end
                node.store.clear()
    return samples


def note_latencies(note, samples, name):
    note(p99_ms=median_of(samples[name], "p99_ms"), base_p99_ms=median_of(samples["not tiered"], "p99_ms"))
    note_ratios_of(note, {key: samples[key] for key in (name, "not tiered")}, "p99_ms", name, "not tiered")


def uploads(note, latencies):
    """A producer sends 32 MB a second in records of 16 KiB, with acks=all, and a consumer waits for them. A record's
    latency ends when the consumer has it. A window of 4.5 seconds has two uploads of 64 MiB, and is compared with one
    on a topic without tiering. The store would have other machines, so it gets a core only when nothing else wants
    it."""
    note_latencies(note, latencies(), "uploads")


def outage(note, latencies):
    """As `uploads`, but the store responds to nothing."""
    note_latencies(note, latencies(), "outage")


def write(note, bench):
    """A producer sends a GiB to one partition, at 64 MB a second. So an upload has little more than the 64 MiB that
    make it due. The count includes listings and roots."""
    size_due, requests = int(64 * MIB * bench.effort.scale), []

    def find_roots():
        requests.extend(node.store.take_requests())
        return [at for at, each in enumerate(requests) if each.method == "PUT" and "/roots/" in each.path]

    settings = {"ottla.remote.upload.bytes": size_due}
    with tiered_ottla(bench, settings=settings) as node, node.topic(1, config=TIERED) as topic:
        load = write_steadily(topic, 64, 17 * bench.effort.scale)
        await_first_root(node)
        measure.finish_load(load)
        roots = wait_for("an upload", find_roots)
    del requests[roots[-1] + 1 :]  # an upload may be under way
    size = sum(request.size for request in requests if request.method == "PUT") / GIB
    deletes = sum(request.method == "DELETE" for request in requests)
    note(uploads=len(roots), requests_per_gib=(len(requests) - deletes) / size, deletes_per_gib=deletes / size)


# --- Long histories

# The whole log is uploaded, unless the topic's remote.copy.lag.ms is -1.
UPLOADS_ALL = {"ottla.remote.upload.ms": 0}
HELD = TIERED | {"remote.copy.lag.ms": "-1"}


def make_history(bench, cluster, name, factor):
    """Only the first node has the topic. Its records are both on its disk and in the store."""
    new = peers.confluent_kafka.admin.NewTopic(name, 1, replica_assignment=[[1]], config=HELD)
    cluster.admin.create_topics([new])[name].result(peers.PATIENCE_SECONDS)
    topic = peers.Topic(name, [cluster.ports[1]], cluster.pids)
    fill(topic, factor * scaled(bench, "history_mib"))
    cluster.set_config(topic, "remote.copy.lag.ms", "0")
    (end,) = offsets(topic, LATEST)
    wait_for("the upload", lambda: offsets(topic, LATEST_TIERED) == [end - 1], 0.1)
    return topic


def compare_histories(note, store, rounds, window):
    """`window(name, factor)` prepares, and yields the function that is timed."""
    samples = {"short": [], "long": []}
    for _ in range(rounds):
        for name, factor in (("short", 1), ("long", 16)):
            with window(name, factor) as timed:
                store.take_requests()
                began = time.perf_counter()
                timed()
                samples[name].append({"ms": (time.perf_counter() - began) * 1e3})
                samples[name][-1]["requests"] = len(store.take_requests())
    for key in ("ms", "requests"):
        note(**{f"{name}_{key}": statistics.median(each[key] for each in found) for name, found in samples.items()})
    note_ratios_of(note, samples, "ms", "long", "short")


def move(note, bench):
    """A partition has a history of 64 MiB or of 1 GiB, both on its node and in the store, and 8 MiB that are not yet
    uploaded. It gets a replica on an empty node, with `follower.fetch.last.tiered.offset.enable`. The time lasts from
    the start of `ottla topic reassign` until that replica is in sync."""
    tail = batch([bytes(RECORD_SIZE)] * 16)

    @contextlib.contextmanager
    def window(name, factor):
        topic = make_history(bench, cluster, name, factor)
        cluster.set_config(topic, "remote.copy.lag.ms", "-1")
        measure.write_back(cluster.segments(topic), evicts=False)
        with RawClient(topic.ports[0]) as producer:
            for _ in range(int(8 * MIB * bench.effort.scale) // len(tail)):
                producer.produce(name, tail)

        def reassign():
            command = [peers.PROGRAM, "topic", "reassign", name, "--partition=0", "--replicas=1,2", "--no-wait"]
            subprocess.run([*command, "--bootstrap-server", cluster.address], check=True, stdout=subprocess.DEVNULL)
            described = functools.partial(cluster.admin.list_topics, name, peers.PATIENCE_SECONDS)
            wait_for("the move", lambda: len(described().topics[name].partitions[0].isrs) == 2, 0.002)

        yield reassign
        cluster.delete_topic(name)
        cluster.store.clear()

    settings = UPLOADS_ALL | {"follower.fetch.last.tiered.offset.enable": "true", "ottla.balance.auto": "false"}
    settings["log.segment.delete.delay.ms"] = 500  # as by default, the leader removes its files after the move
    with tiered_ottla(bench, 2, settings) as cluster:
        compare_histories(note, cluster.store, min(bench.effort.rounds_max, 5), window)


def attach(note, bench):
    """A new node attaches a topic with a history of 64 MiB or of 1 GiB. The time lasts from the start of
    `ottla tier attach` until a consumer has the first record."""

    @contextlib.contextmanager
    def window(name, _):
        def read_first():
            command = [peers.PROGRAM, "tier", "attach", name, "--bootstrap-server", node.address]
            stack.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL))
            wait_for("the first record", lambda: consumer.fetch(name, 0, wait_ms=0)[2], 0.002)

        with contextlib.ExitStack() as stack:
            node = stack.enter_context(TieredOttla(bench.folder / "reader", owner.store))
            consumer = stack.enter_context(RawClient(node.ports[1]))
            yield read_first

    with tiered_ottla(bench, settings=UPLOADS_ALL) as owner:
        for name, factor in (("short", 1), ("long", 16)):
            make_history(bench, owner, name, factor)
        owner.kill(1)
        compare_histories(note, owner.store, bench.effort.rounds_max, window)
