"""The scenarios of `make bench-mirror`. mirror_report.py has their targets."""

import contextlib
import signal
import statistics
import subprocess
import time

import measure
import mirror_report
import ottla
import peers
from peers import BenchError, wait_for
from targets import attempt, note_ratios

REPORT = mirror_report.REPORT
HAS_PEERS = False
COMPARES_BUILDS = False
SIZES = {"partitions": [10_000]}
INTERNAL_TOPICS = "checkpoints.topic heartbeats.topic offset-syncs.topic config.storage offset.storage status.storage"


def run(bench):
    bench.jars = bench.fetch_kafka("tools") if any(map(bench.only.search, ("cpu", "latency"))) else None
    if bench.jars:
        with peers.Kafka(bench.jars, "Apache Kafka", bench.folder / "kafka", 1) as kafka:
            for scenario in (cpu, latency):
                attempt(bench, scenario, None, bench, kafka)
    for count in bench.sizes["partitions"]:
        attempt(bench, partitions, count, bench, count)


def new_node(bench, name):
    return peers.Ottla(peers.PROGRAM, "Ottla", bench.folder / name, 1)


@contextlib.contextmanager
def running(bench, command):
    with (bench.folder / "copier.log").open("a") as log:
        process = subprocess.Popen([*peers.ENDS_WITH_US, *command], stdout=log, stderr=log)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def mirror(source, target, *words):
    return [peers.PROGRAM, "mirror", *words, "--from", source.address, "--bootstrap-server", target.address]


def mirror_maker(bench, source, target, topic):
    """It has the heap and the collector of connect-mirror-maker.sh, and its default settings."""
    settings = {"clusters": "a,b", "a.bootstrap.servers": source.address, "b.bootstrap.servers": target.address}
    settings |= {"a->b.enabled": "true", "a->b.topics": topic, "replication.factor": 1}
    settings |= {"replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"}
    settings |= {f"{name}.replication.factor": 1 for name in INTERNAL_TOPICS.split()}
    file = bench.folder / "mirror.properties"
    file.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
    options = ["-Xms256M", "-Xmx2G", "-XX:+UseG1GC"]
    return peers.java(bench.jars, "org.apache.kafka.connect.mirror.MirrorMaker", file, options=options)


def record_count(connection, topic):
    return (
        sum(each.end_offset or 0 for each in connection.topic(topic).partitions())
        if topic in connection.topics()
        else 0
    )


def cpu(note, bench, kafka):
    """Each copier copies a topic with nine partitions from Apache Kafka to a node of Ottla. A round writes 500 MB in
    batches of 16 KiB with records of 1,000 bytes while the copiers are paused, and then lets one after the other catch
    up. Two rounds warm the JVM up, and five are measured. The rate includes the work of both brokers on the same
    cores."""
    with contextlib.ExitStack() as stack:
        topic = stack.enter_context(kafka.topic(9))
        source = stack.enter_context(ottla.connect(kafka.address))
        nodes = [stack.enter_context(new_node(bench, name)) for name in ("ours", "theirs")]
        targets = [stack.enter_context(ottla.connect(node.address)) for node in nodes]
        commands = [mirror(kafka, nodes[0], "--topics", topic.name), mirror_maker(bench, kafka, nodes[1], topic.name)]
        copiers = [stack.enter_context(running(bench, command)) for command in commands]
        for target in targets:
            wait_for("the start of a copier", lambda: topic.name in target.topics(), 0.1)
        producer = peers.confluent_kafka.Producer({"bootstrap.servers": kafka.address, "batch.size": 16384})
        count, costs, rates = int(500_000 * bench.effort.scale), ([], []), ([], [])
        for round in range(7):
            for copier in copiers:
                copier.send_signal(signal.SIGSTOP)
            for number in range(count):
                producer.produce(topic.name, bytes(1000), partition=number % 9)
                if number % 50_000 == 0:
                    producer.flush()
            producer.flush()
            total = record_count(source, topic.name)
            for copier, target, cost, rate in zip(copiers, targets, costs, rates):
                used, began = measure.cpu_seconds(copier.pid), time.monotonic()
                copier.send_signal(signal.SIGCONT)
                wait_for("a copy", lambda: record_count(target, topic.name) >= total, 0.05)
                if round >= 2:
                    cost.append((measure.cpu_seconds(copier.pid) - used) / count * 1e6)
                    rate.append(count / 1e3 / (time.monotonic() - began))
        note_ratios(note, *costs)
        note(cpu_per_gb=statistics.median(costs[0]), base_cpu_per_gb=statistics.median(costs[1]))
        note(mb_per_second=statistics.median(rates[0]), base_mb_per_second=statistics.median(rates[1]))
        ours, theirs = (measure.resident_mb([copier.pid], "VmHWM") for copier in copiers)
        note(peak_mb=ours, base_peak_mb=theirs)


def latency(note, bench, kafka):
    """A producer sends 1,000 records of 1,000 bytes a second to Apache Kafka with acks=all, and a consumer waits for
    them there. Windows of three seconds alternate between a topic with a mirror and one without, after four of each for
    the JVM. The ratio is that of the 99th percentiles. The mirror and its target would have other machines, so they get
    a core only when nothing else wants it."""
    p99s, node = ([], []), new_node(bench, "target")
    node.before = ["chrt", "--idle", "0"]
    with node, ottla.connect(node.address) as target:
        for round in range(2 * 11):
            with kafka.topic(1) as topic, contextlib.ExitStack() as stack:
                if is_mirrored := round % 2 == 0:
                    stack.enter_context(running(bench, [*node.before, *mirror(kafka, node, "--topics", topic.name)]))
                    wait_for("the start of the mirror", lambda: topic.name in target.topics(), 0.1)
                time.sleep(bench.effort.scale)  # Kafka removes the topic of the last window
                sample = measure.finish_load(measure.start_load(topic, "latency", seconds=3 * bench.effort.scale))
                if is_mirrored:
                    wait_for("the copy", lambda: record_count(target, topic.name) >= sample["records"])
            p99s[round % 2].append(sample["p99_ms"])
    own, usual = (samples[4:] for samples in p99s)
    note_ratios(note, own, usual)
    note(p99_ms=statistics.median(own), base_p99_ms=statistics.median(usual))


def partitions(note, bench, count):
    """A node of Ottla has so many partitions in topics of 100, each with 100 records of 1,000 bytes. A mirror copies
    them to another node, idles for ten seconds, and is promoted."""
    with new_node(bench, "source") as source, new_node(bench, "target") as target:
        names = [f"topic{number}" for number in range(max(count // 100, 1))]
        for name in names:
            with ottla.connect(source.address) as connection:
                topic = connection.create_topic(name, min(count, 100))
                for number in range(100 * min(count, 100)):
                    topic.send(bytes(1000), partition=number // 100)
        began = time.monotonic()
        with running(bench, mirror(source, target)) as copier, ottla.connect(target.address) as copy:
            wait_for("the copy", lambda: [each["lag"] for each in copy.admin.list_mirrors()] == [0] * len(names), 0.5)
            note(copy_seconds=time.monotonic() - began)
            note(idle_cores=measure.idle_cores([copier.pid], 10 * bench.effort.scale))
            note(peak_mb=measure.resident_mb([copier.pid], "VmHWM"))
            began = time.monotonic()
            subprocess.run(mirror(source, target, "promote"), check=True, stdout=subprocess.DEVNULL)
            note(promote_seconds=time.monotonic() - began)
            if sum(record_count(copy, name) for name in names) != 100 * count:
                raise BenchError("the target lacks records")
