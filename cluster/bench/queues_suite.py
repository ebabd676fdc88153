"""The scenarios of `make bench-queues`. queues_report.py has their targets."""

import contextlib
import functools
import time

import confluent_kafka
import measure
import ottla
import queues_report
from peers import PATIENCE_SECONDS, BenchError, wait_for
from report import median_of
from targets import attempt, note_ratios

REPORT = queues_report.REPORT
HAS_PEERS = True
COMPARES_BUILDS = False
SIZES = {"acknowledged": [10_000_000], "together": [10]}
PARTITIONS = 3
WORKERS = 3  # of each partition; their batches fit into the default of share.partition.max.record.locks


def run(bench):
    with contextlib.ExitStack() as stack:
        brokers = functools.cache(lambda: [stack.enter_context(peer.cluster(1)) for peer in bench.brokers])
        for scenario in (one_at_a_time, batches, first_job):  # small requests warm a JVM up soonest
            attempt(bench, scenario, None, bench, brokers)
    for count in bench.sizes["acknowledged"]:
        attempt(bench, load, count, bench, count)


def work(peer, topic, job_count, record_size=100, **options):
    """Fills the topic, and lets a share group of the same name accept its jobs. Returns the sample of that window."""
    with ottla.connect(peer.address) as kafka:
        kafka.group(topic.name).reset(0, topic.name, share=True)
        (found,) = kafka.admin.send_request("Metadata", {"topics": [{"name": topic.name}]})["topics"]
    options |= {"size_max": job_count * record_size, "record_size": record_size, "batch_size": 16 << 10}
    workers = measure.start_load(topic, "share", topic_id=found["topicId"], workers=WORKERS, **options)
    usage = measure.Usage(topic.pids)
    sample = measure.finish_load(workers) | usage.figures()
    return sample | {
        "jobs_per_second": sample["records"] / sample["seconds"],
        "job_ns": sample["seconds"] / sample["records"] * 1e9,
        "job_cpu_ns": sample["cpu_seconds"] / sample["records"] * 1e9,
        "job_size": sample["bytes"] / sample["records"],
    }


def note_medians(note, bench, brokers, window, *keys):
    note.scenario["samples"] = samples = measure.alternate(brokers, window, bench.effort)
    for key in keys:
        note(**{f"kafka_{key}" if peer.is_jvm else key: median_of(samples[peer.name], key) for peer in brokers})
    return samples


def throughput(note, bench, brokers, job_count, **options):
    def window(peer, seconds=2 * bench.effort.seconds):
        with peer.topic(PARTITIONS) as topic:
            return work(peer, topic, round(job_count * bench.effort.scale), seconds=seconds, **options)

    for peer in brokers:
        if peer.is_jvm:
            bench.warm_up(peer, functools.partial(window, seconds=8 * bench.effort.seconds))
            if not bench.warm_ups[-1]["steady"]:
                note.scenario["seen"] = [f"{peer.name} was still compiling or getting faster after its warm-up"]
    samples = note_medians(note, bench, brokers, window, "jobs_per_second", "job_ns", "job_cpu_ns", "job_size")
    if len(samples) == 2:
        note_ratios(note, *([sample["job_cpu_ns"] for sample in some] for some in samples.values()))


def batches(note, bench, brokers):
    """Nine workers take jobs of 100 bytes from three partitions, which have them in batches of 16 KiB. Each fetch asks
    for 500 jobs, as Java's does by default, and accepts those of the fetch before."""
    throughput(note, bench, brokers(), 5_000_000, max_records=500)


def one_at_a_time(note, bench, brokers):
    """As `batches`, but each fetch asks for exactly one job."""
    throughput(note, bench, brokers(), 200_000, max_records=1, exact="true")


def first_job(note, bench, brokers):
    """A share consumer of confluent-kafka is created, joins a new group, and polls a topic that has a job. The broker
    has served other groups before."""

    def window(peer):
        with peer.topic(1) as topic, ottla.connect(peer.address) as kafka:
            group = kafka.group(topic.name)
            group.configure({"share.auto.offset.reset": "earliest"})
            group.offsets()  # its coordinator is ready afterwards
            kafka.topic(topic.name).send(b"job").result()
            settings = {"bootstrap.servers": peer.address, "group.id": group.name, "log_level": 0}
            began = time.perf_counter()
            with confluent_kafka.ShareConsumer(settings) as consumer:
                consumer.subscribe([topic.name])
                wait_for("the first job", lambda: consumer.poll(0.1), pause=0)
                return {"first_ms": (time.perf_counter() - began) * 1e3}

    note_medians(note, bench, brokers(), window, "first_ms")


def load(note, bench, count):
    """Workers accept so many jobs of 10 bytes, a few with each request. Then the node is killed and started again. The
    time includes the recovery of its logs."""

    def offsets():
        with ottla.connect(node.address) as kafka:
            return kafka.group(topic.name).offsets()

    with bench.brokers[0].cluster(1) as node, node.topic(PARTITIONS) as topic:
        together = bench.sizes["together"][0]
        sample = work(node, topic, count, 10, max_records=together, exact="true", seconds=10 * PATIENCE_SECONDS)
        if sample["records"] < count:
            raise BenchError(f"only {sample['records']} jobs were accepted in time")
        logs = node.folder.glob("*/__consumer_offsets-*/*.log")
        note(requests=int(sample["requests"]), state_mb=sum(path.stat().st_size for path in logs) / 1e6)
        before = offsets()
        node.kill(1)
        began = time.perf_counter()
        node.start(1)
        if (after := offsets()) != before:
            raise BenchError(f"the group's offsets were {before}, and are {after} after the restart")
        note(load_ms=(time.perf_counter() - began) * 1e3)
