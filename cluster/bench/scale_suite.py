"""The scenarios of `make bench-scale`: how the costs of a cluster grow. scale_report.py has their targets."""

import collections
import concurrent.futures
import contextlib
import json
import math
import os
import re
import statistics
import struct
import subprocess
import sys
import tempfile
import time

import bulk_client
import main_suite
import measure
import peers
import scale_report
import surroundings
from peers import PATIENCE_SECONDS, BenchError, wait_for
from scale_peers import EmbeddedNodes, Machine, Nodes
from targets import attempt, compare

REPORT = scale_report.REPORT
HAS_PEERS = False
COMPARES_BUILDS = False
SIZES = {
    "partitions": [300, 3_000, 30_000],
    "checkpoint_ms": [10_000],
    "batches": [1_000],
    "producers": [110_000],
    "simulated": [10_000, 100_000, 1_000_000],
    "brokers": [100],
    "nodes": [100],
    "processes": [30],
    "cpu_percent": [50, 200],
    "round_trip_ms": [2, 20, 100],
    "spread": [],  # these two take long, so they run only on request
    "spread_replicated": [],
    "spread_nodes": [10],
}
TOPIC_SIZE_MAX = 1000  # partitions
PROBES = ["replicated", "persisted"]  # the probes' topics, named after their durability
PACED = {"width": 100, "in_flight": 1}  # a write to all partitions that leaves the cores time for others
SIMULATION = peers.PROGRAM.parents[1] / "microbench/scale_bench"
SIMULATION_SECONDS_MAX = 20 * 60
SPREAD_SECONDS_MAX = 10 * 60  # for a step that concerns all partitions
# Any error, and any warning that something has failed. A node that is down causes other warnings, which are expected.
TROUBLE = re.compile(r'level=error|descriptor|open files|msg="[^"]*(cannot (?!call)|could not|failed|quarantin|damage)')
# name, nodes, bytes of a batch (0: one record of 100 bytes), connections, requests in flight on each
LOADS = [
    ("256k-3", 3, 256 << 10, main_suite.CONNECTIONS, 1),
    ("256k-3-pipelined", 3, 256 << 10, 1, 5),
    ("16k-3", 3, 16 << 10, main_suite.CONNECTIONS, 1),
    ("16k-3-pipelined", 3, 16 << 10, 1, 5),
    ("record-3", 3, 0, 1, 1),
    ("record-3-pipelined", 3, 0, 1, 32),
    ("16k-1", 1, 16 << 10, main_suite.CONNECTIONS, 1),
    ("16k-1-pipelined", 1, 16 << 10, 1, 5),
]
LOOP_LOADS = {
    "256k": {"mode": "produce", "batch_size": 256 << 10},
    "16k": {"mode": "produce", "batch_size": 16 << 10},
    "gzip": {"mode": "produce", "batch_size": 256 << 10, "compression": "gzip"},
    "tls": {"mode": "rdkafka", "tls": True, "setting": main_suite.RDKAFKA},
}


def run(bench):
    sizes = bench.sizes
    for size in sizes["partitions"]:
        with contextlib.closing(Filled(bench.folder, size, sizes["checkpoint_ms"][0] / 1e3)) as filled:
            for scenario in FILLED:
                attempt(bench, scenario, size, filled, within=filled.use)
    for scenario, key in ((zstd, "batches"), (producers, "producers"), (embedded, "nodes"), (processes, "processes")):
        for size in sizes[key]:
            attempt(bench, scenario, size, bench, size)
    for name, *shape in LOADS:
        attempt(bench, cpu, None, bench, *shape, name=f"cpu-{name}")
    for name, options in LOOP_LOADS.items():
        attempt(bench, two_loops, None, bench, options, name=f"two-loops-{name}")
    for scenario, key in ((cpu_limit, "cpu_percent"), (distance, "round_trip_ms")):
        for size in sizes[key]:
            attempt(bench, scenario, size, bench, size)
    for key, factor in (("spread", 1), ("spread_replicated", 3)):
        for size in sizes[key]:
            attempt(bench, spread, size, bench, size, factor, name=key.replace("_", "-"))
    for size in sizes["simulated"]:
        attempt(bench, simulation, size, size, sizes["brokers"][0])


@contextlib.contextmanager
def watched(note, nodes):
    """Notes what went wrong in the nodes during the block, and what they used."""
    try:
        yield nodes
        note(peak_mb=nodes.largest_peak_mb())
    except Exception as error:
        error.last_lines = nodes.last_lines()
        raise
    finally:
        lines, refusals = nodes.new_warnings(), nodes.client.refusals
        logged = collections.Counter(re.search(r'level=\w+( msg="[^"]*")?', line)[0] for line in lines)
        seen = [f"{count:,} × `{message}`" for message, count in logged.most_common(8)]
        seen += [f"{count:,} × error code {code}" for code, count in refusals.items()]
        note.scenario["seen"] = seen
        note(refused=sum(refusals.values()), trouble_lines=sum(bool(TROUBLE.search(line)) for line in lines))
        print("".join(f"    seen: {line}\n" for line in seen), end="", flush=True)
        refusals.clear()


class Filled:
    """Three nodes with so many partitions, for several scenarios. One that fails leaves the next a new cluster."""

    def __init__(self, folder, size, interval):
        self.folder, self.size, self.interval = folder, size, interval
        self.stack, self.nodes, self.cannot_fill = contextlib.ExitStack(), None, False

    def close(self):
        self.nodes = None
        self.stack.close()

    @contextlib.contextmanager
    def use(self, note):
        if self.cannot_fill:
            raise BenchError("the partitions could not be created for an earlier scenario")
        note.scenario["checkpoint_seconds"] = self.interval
        try:
            if is_new := self.nodes is None:
                settings = {"log.flush.offset.checkpoint.interval.ms": int(self.interval * 1e3)}
                if self.interval < 1:  # a test does not wait 5 s for the leaders to return
                    settings["leader.imbalance.check.interval.seconds"] = 1
                self.cannot_fill = True
                self.nodes = self.stack.enter_context(Nodes(self.folder, 3, settings))
                self.client = self.nodes.client
            with watched(note, self.nodes):
                if is_new:
                    self.fill()
                    self.cannot_fill = False
                yield
        except Exception:
            self.close()
            raise

    def fill(self):
        self.client.write([key for name in PROBES for key in self.client.create(name, 3, durability=name)])
        self.nodes.longest_turn_ms()
        began, counts = time.monotonic(), map(len, bulk_client.chunks(range(self.size), TOPIC_SIZE_MAX))
        self.keys = [key for i, count in enumerate(counts) for key in self.client.create(f"many{i}", count)]
        self.write()
        self.creation = {"create_s": time.monotonic() - began, "turn_ms": self.nodes.longest_turn_ms()}
        self.await_preferred_leaders()

    def write(self):
        return self.client.write(self.keys)

    def await_all(self, what, condition):
        wait_for(what, lambda: all(map(condition, self.client.metadata()[1].values())), 0.2)

    def await_preferred_leaders(self):
        self.await_all(
            "the return of the leaders",
            lambda partition: partition.leader == partition.replicas[0] and partition.isr_count == 3,
        )

    def await_checkpoints(self):
        """Waits until each node has synced the segments with all that was acknowledged, so it has no work left."""
        for id, unsynced in [(id, journal.unsynced()) for id, journal in self.nodes.journals.items()]:
            self.nodes.await_synced(id, unsynced)

    @contextlib.contextmanager
    def probed(self, note):
        """Notes the longest waits of the probes, and the longest turn, during the block."""
        command = [*peers.ENDS_WITH_US, sys.executable, bulk_client.__file__, str(self.nodes.ports[1]), *PROBES]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as probe:
            try:
                probe.stdout.readline()
                self.nodes.longest_turn_ms()
                yield
                results = json.loads(probe.communicate(timeout=PATIENCE_SECONDS)[0])
            finally:
                probe.kill()
        for topic in PROBES:
            note(**{f"wait_{topic}_ms": max(result["longest_ms"] for result in results if result["topic"] == topic)})
        for result in results:
            self.client.refusals.update({int(code): count for code, count in result["refusals"].items()})
        note(turn_ms=self.nodes.longest_turn_ms())

    def fail_over(self, note, victim):
        began = time.monotonic()
        self.nodes.kill_node(victim)
        self.write()
        note(failover_s=time.monotonic() - began)
        self.bring_back(note, victim)

    def bring_back(self, note, id):
        self.client.ports.sort(key=lambda port: port == self.nodes.ports[id])  # its metadata are old at first
        self.await_all("a node's leaving the ISRs", lambda partition: partition.isr_count < 3)
        self.nodes.longest_turn_ms()
        began = time.monotonic()
        self.nodes.spawn(id)
        self.await_all("a node's return to the ISRs", lambda partition: partition.isr_count == 3)
        note(in_sync_s=time.monotonic() - began)
        self.await_preferred_leaders()
        self.write()
        note(lost=self.client.count_lost(), return_turn_ms=self.nodes.longest_turn_ms())


def create(note, filled):
    """Topics of up to 1,000 partitions are created one after another, and each partition gets a record. Then each gets
    another, which shows what a write to all partitions takes when nothing has failed."""
    note(**filled.creation, write_all_s=filled.write(), descriptors=filled.nodes.most_descriptors())


def checkpoints(note, filled):
    """Twice, each partition gets a record, and every node syncs all its segments at the end of its checkpoint interval.
    The records come 100 partitions at a time for each leader. The probes write all the while, and until the journal of
    every node says that these segments are synced."""
    with filled.probed(note):
        for _ in range(2):
            filled.client.write(filled.keys, **PACED)
            filled.await_checkpoints()


def burst(note, filled):
    """Each partition gets a record, with 4,000 partitions in flight to each leader. That takes all the cores. The
    probes then wait in line with those records, and not for background work. So this scenario has no target."""
    with filled.probed(note):
        note(write_all_s=filled.write())


def idle(note, filled):
    """Nobody writes for one checkpoint interval, so the CPU time includes a checkpoint. The median tenth of that time
    shows a node between checkpoints. Then a client asks five times for the Metadata of all topics, and for the metrics.
    The figures are those of the node that uses most, and the median times."""
    nodes = filled.nodes
    filled.await_checkpoints()
    readings = [(time.monotonic(), *map(measure.cpu_seconds, nodes.pids))]
    for _ in range(10):
        time.sleep(filled.interval / 10)
        readings.append((time.monotonic(), *map(measure.cpu_seconds, nodes.pids)))

    def percent(first, last):
        seconds, *used = (after - before for before, after in zip(first, last))
        return 100 * max(used) / seconds

    def median_ms(call):
        times = [time.monotonic(), *(call() and time.monotonic() for _ in range(5))]
        return statistics.median(after - before for before, after in zip(times, times[1:])) * 1e3

    note(
        idle_percent=percent(readings[0], readings[-1]),
        quiet_percent=statistics.median(map(percent, readings, readings[1:])),
        resident_mb=max(measure.resident_mb([pid]) for pid in nodes.pids),
        descriptors=nodes.most_descriptors(),
        metadata_ms=median_ms(lambda: filled.client.ask(bulk_client.metadata_request())),
        metrics_ms=median_ms(lambda: nodes.metrics(1)),
    )


def large_topic(note, filled):
    """A topic with a third as many partitions as the cluster has is created, and each partition gets a record, as in
    `checkpoints`. Then it is deleted. The probes write until its directories are gone."""

    def count_left():
        names = (name for id in filled.nodes.ports for name in os.listdir(filled.nodes.folder / str(id)))
        return filled.nodes.pids and sum(name.startswith("large-") for name in names)

    with filled.probed(note):
        began = time.monotonic()
        filled.client.write(filled.client.create("large", max(1, filled.size // 3)), **PACED)
        note(create_s=time.monotonic() - began)
        began = time.monotonic()
        filled.client.delete("large")
        while left := count_left():  # the disk may take minutes for all
            wait_for("the removal of a partition's directory", lambda: time.sleep(0.25) or count_left() < left)
        note(delete_s=time.monotonic() - began)


def kill_in_checkpoint(note, filled):
    """As `kill-controller`, but the signal comes when the nodes have just begun a checkpoint: 0.1 s after a whole
    number of intervals since their start. The time at which another node has synced its segments confirms that."""
    victim, _ = filled.client.quorum()
    filled.write()
    other = victim % 3 + 1
    unsynced = filled.nodes.journals[other].unsynced()
    started = filled.nodes.started[victim]
    due = started + math.ceil((time.monotonic() - started) / filled.interval) * filled.interval
    time.sleep(max(0, due - time.monotonic()))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        synced = pool.submit(filled.nodes.await_synced, other, unsynced, 0.1)
        time.sleep(0.1)
        filled.fail_over(note, victim)
        note(checkpoint_s=synced.result() - due)


def kill_controller(note, filled):
    """Each partition gets a record, and the controller gets SIGKILL. The failover lasts until every partition of the
    cluster has acknowledged a new record. Then the node starts again. When it leads its partitions again, each
    partition gets a record, and all that were ever acknowledged are read back."""
    filled.write()
    filled.fail_over(note, filled.client.quorum()[0])


def kill_broker(note, filled):
    """As `kill-controller`, with a node that is not the controller."""
    filled.write()
    filled.fail_over(note, filled.client.quorum()[0] % 3 + 1)


def stop(note, filled):
    """Each partition gets a record, and the controller gets SIGTERM. Each gets another while the node is down. Then it
    starts again, as in `kill-controller`."""
    id, _ = filled.client.quorum()
    filled.write()
    note(stop_s=filled.nodes.stop_node(id))
    filled.write()
    filled.bring_back(note, id)


FILLED = [create, checkpoints, burst, idle, kill_in_checkpoint, kill_controller, kill_broker, stop, large_topic]


def zstd(note, bench, count):
    """One request has a small zstd batch for each of so many partitions of one leader. A batch has 550 records of 100
    bytes. The request is sent three times."""
    with Nodes(bench.folder, 3) as nodes, watched(note, nodes):
        keys = nodes.client.create("wide", count, replicas=[1, 2, 3])
        nodes.client.write(keys)
        records = bulk_client.batch([os.urandom(50).hex().encode() for _ in range(5)] * 110, zstd=True)
        nodes.longest_turn_ms()
        seconds = [nodes.client.write(keys, records, count) for _ in range(3)]
        note(turn_ms=nodes.longest_turn_ms(), write_all_s=max(seconds), lost=nodes.client.count_lost())


def producers(note, bench, count):
    """So many producers get an id, and each writes one record to the same `replicated` partition, without retries."""
    # They come within seconds, and a partition forgets none within the retry window.
    with Nodes(bench.folder, 3, {"ottla.producer.retry.window.ms": 0}) as nodes, watched(note, nodes):
        keys, ids = nodes.client.create("one", 1, durability="replicated", replicas=[1, 2, 3]), set()
        nodes.client.write(keys)
        nodes.longest_turn_ms()
        with bulk_client.Connection(nodes.ports[1]) as leader:

            def has_all_ids():
                requests = [bulk_client.request(22, 0, struct.pack(">hi", -1, 60_000))] * (count - len(ids))
                results = (response.take("4xhq") for response in leader.ask_all(requests, 64))
                ids.update(id for error, id in results if error == 0)
                return len(ids) == count

            wait_for("getting the producer ids", has_all_ids)
            requests = (
                bulk_client.produce_request(keys, bulk_client.batch([b""], producer_id=id)) for id in sorted(ids)
            )
            for response in leader.ask_all(requests, 64):
                nodes.client.refusals.update(error for _, error, _ in response.produced() if error != 0)
        note(turn_ms=nodes.longest_turn_ms())


def lose_a_tenth(note, bench, nodes):
    with nodes, watched(note, nodes):
        client = nodes.client
        note(start_s=nodes.start_seconds)
        began = time.monotonic()
        keys = client.create("spread", 10 * nodes.size)
        client.write(keys)
        note(create_s=time.monotonic() - began, write_all_s=client.write(keys))
        wait_for("the choice of three voters", lambda: len(client.quorum()[1]) >= 3)
        time.sleep(2 * bench.effort.scale)
        percent = 100 * measure.idle_cores(nodes.pids, 5 * bench.effort.scale)
        note(all_idle_percent=percent, all_resident_mb=measure.resident_mb(nodes.pids))

        controller, voters = client.quorum()
        ports, partitions = client.metadata()
        killed, pauses = set(), []
        for id in [controller, *sorted(set(ports) - set(voters))]:
            if len(killed) < math.ceil(nodes.size / 10):
                if all(set(partition.replicas) - killed - {id} for partition in partitions.values()):
                    began = time.monotonic()
                    nodes.kill_node(id)
                    client.write(keys)
                    pauses.append(time.monotonic() - began)
                    killed.add(id)
        if len(killed) < nodes.size / 10:
            raise BenchError(f"only {len(killed)} brokers can be killed without taking a partition's last replica")
        note(killed=len(killed), failover_s=max(pauses), lost=client.count_lost())


def embedded(note, bench, count):
    """`ottla.Cluster` runs so many nodes in one process, with ten partitions for each. A tenth of the nodes are killed
    one after another, and stay down: first the controller, then brokers that are neither voters nor a partition's last
    replica. After each, every partition must acknowledge a record. At the end all records are read back."""
    lose_a_tenth(note, bench, EmbeddedNodes(bench.folder, count))


def processes(note, bench, count):
    """As `embedded`, but each node is a process. All start at once, and join the first."""
    lose_a_tenth(note, bench, Nodes(bench.folder, count, joins=True))


def spread(note, bench, size, replication_factor):
    """So many partitions are spread over several processes, which share one disk. Topics of 1,000 partitions are
    created one after another, and each partition gets a record. Then the controller gets SIGKILL. If the partitions
    have other replicas, those that it led get a record meanwhile. It starts again. Then all nodes get SIGKILL and start
    again, and every record is read back."""
    with Nodes(bench.folder, bench.sizes["spread_nodes"][0], joins=True) as nodes, watched(note, nodes):
        client = nodes.client
        wait_for("the choice of three voters", lambda: len(client.quorum()[1]) >= 3)
        note(nodes=nodes.size, replication_factor=replication_factor)
        began, topics = time.monotonic(), [f"many{i}" for i in range(math.ceil(size / TOPIC_SIZE_MAX))]
        groups = list(bulk_client.chunks(topics, 10))  # a step of the client takes seconds, however many there are
        counts = iter(map(len, bulk_client.chunks(range(size), TOPIC_SIZE_MAX)))
        for group in groups:
            client.write([key for topic in group for key in client.create(topic, next(counts), replication_factor)])
        note(create_s=time.monotonic() - began, turn_ms=nodes.longest_turn_ms())

        def await_in_sync():
            def is_in_sync(group):
                found = client.metadata(group)[1]
                has_all = {topic for topic, _ in found} == set(group)
                return has_all and all(p.leader > 0 and p.isr_count == replication_factor for p in found.values())

            for group in groups:
                wait_for("the return to the ISRs", lambda: is_in_sync(group), 0.2, SPREAD_SECONDS_MAX)

        await_in_sync()
        note(all_idle_percent=100 * measure.idle_cores(nodes.pids, 20 * bench.effort.scale))
        note(all_resident_mb=measure.resident_mb(nodes.pids), descriptors=nodes.most_descriptors())

        controller = client.quorum()[0]
        led = [
            key for group in groups for key, found in client.metadata(group)[1].items() if found.leader == controller
        ]
        nodes.longest_turn_ms()
        began = time.monotonic()
        nodes.kill_node(controller)
        client.ports.sort(key=lambda port: port == nodes.ports[controller])  # its metadata are old at first
        if replication_factor > 1:
            client.write(led)
            note(led_failover_s=time.monotonic() - began)
        wait_for("the fencing of the node", lambda: controller not in client.metadata([])[0])
        began = time.monotonic()
        nodes.spawn(controller)
        wait_for("the return of the node", lambda: controller in client.metadata([])[0], 0.2, SPREAD_SECONDS_MAX)
        await_in_sync()
        client.write(led)
        note(back_s=time.monotonic() - began, return_turn_ms=nodes.longest_turn_ms())

        for id in list(nodes.processes):
            nodes.kill_node(id)
        began = time.monotonic()
        nodes.start(*nodes.ports)
        await_in_sync()
        note(restart_s=time.monotonic() - began)
        began = time.monotonic()
        note(lost=client.count_lost(), read_all_s=time.monotonic() - began, restart_turn_ms=nodes.longest_turn_ms())


def cpu(note, bench, size, batch_size, connections, in_flight):
    """The broker CPU of all nodes is compared with that of the floor, in windows that alternate. The durability is
    `replicated`. Each connection writes to a partition of its own. A name has the size of a batch and the number of
    replicas; `record` is a batch of one record of 100 bytes."""
    note(connections=connections, in_flight=in_flight)
    options = {"batch_size": batch_size, "record_size": 1000 if batch_size else 100, "in_flight": in_flight}
    with bench.clusters(size) as (cluster, floor):
        compare(note, bench, cluster, floor, main_suite.load_window(bench, size, "produce", connections, **options))


def two_loops(note, bench, options):
    """One process with two nodes is compared with one node, in windows that alternate. Eight connections each keep one
    request in flight to a partition of their own, which has one replica. The durability is `replicated`. For TLS,
    one librdkafka producer writes to the eight partitions. The client shares the cores with the nodes."""
    load = main_suite.load_window(bench, 1, partitions=8, **options)

    def window(peer):
        before = measure.threads(peer.pids)
        sample = load(peer)
        loops = {id: ran for id, (name, ran, _) in measure.threads(peer.pids).items() if name.startswith("ottla-node")}
        used = [ran - before[id][1] for id, ran in loops.items()]
        if peer.loop_count > 1 and len(used) != peer.loop_count:
            raise BenchError(f"{len(used)} threads have the name of an event loop, and {peer.loop_count} should")
        return sample | {"loop_percent": 100 * max(used) / sum(used) if peer.loop_count > 1 else 100}

    with Machine("two nodes", bench.folder, 2) as two, Machine("one node", bench.folder, 1) as one:
        samples = compare(note, bench, two, one, window)
    note(loop_percent=statistics.median(sample["loop_percent"] for sample in samples))
    for key, peer in (("two_loops_mb", two), ("one_loop_mb", one)):
        note(**{key: statistics.median(sample["mb_per_second"] for sample in note.scenario["samples"][peer.name])})


def latency_of(bench, peer):
    with peer.topic(1) as topic:
        return measure.finish_load(
            measure.start_load(topic, "latency", seconds=2 * bench.effort.scale, rate=200, record_size=100)
        )


def cpu_limit(note, bench, percent):
    """One node runs in a cgroup that allows it so many percent of a core in each 100 ms. A probe sends 200 records a
    second to a consumer: first alone, then beside nine connections that produce 16 KiB batches as fast as they can."""
    with surroundings.cpu_limit(percent) as before:
        node = peers.Ottla(peers.PROGRAM, "Ottla", bench.folder / "limited", 1)
        node.before = before
        with node, node.topic(main_suite.CONNECTIONS) as topic:
            note(quiet_p99_ms=latency_of(bench, node)["p99_ms"])
            load = measure.start_load(topic, "stream", batch_size=16 << 10, in_flight=1)
            measure.begin_load(load)
            busy = latency_of(bench, node)
            done = measure.finish_load(load)
    note(p50_ms=busy["p50_ms"], p99_ms=busy["p99_ms"], mb_per_second=done["bytes"] / done["seconds"] / 1e6)


def distance(note, bench, round_trip_ms):
    """Relays add so many milliseconds to each round trip between three nodes. A probe sends 200 records a second to a
    consumer. Afterwards, nine connections each keep 16 batches of 256 KiB in flight, and each node leads a third of
    them. The relays share the cores with the nodes. TCP's own windows have no effect through them."""
    with surroundings.DistantNodes(bench.folder, round_trip_ms / 1e3) as nodes:
        note(quiet_p50_ms=latency_of(bench, nodes)["p50_ms"])
        with nodes.topic(main_suite.CONNECTIONS) as topic:
            load = measure.start_load(topic, "stream", batch_size=256 << 10, in_flight=16)
            time.sleep(2 * bench.effort.scale)  # a leader's window grows to its limit
            measure.begin_load(load)
            time.sleep(2 * bench.effort.scale)
            done = measure.finish_load(load)
    note(mb_per_second=done["bytes"] / done["seconds"] / 1e6)


def simulation(note, size, brokers):
    """The program `scale_bench` simulates a cluster with so many partitions: their creation, the death of a broker, and
    that of the controller. Work is counted in the units of a turn's budget. The peak memory is the whole program's."""
    if not SIMULATION.exists():
        raise BenchError(f"the program {SIMULATION.name} is not built")
    command = [*peers.ENDS_WITH_US, SIMULATION, "--partitions", str(size), "--brokers", str(brokers), "--json"]
    with tempfile.TemporaryFile("w+") as out, tempfile.TemporaryFile("w+") as errors:
        process = subprocess.Popen(command, stdout=out, stderr=errors)
        peak_mb = measure.await_exit(process, SIMULATION_SECONDS_MAX)
        out.seek(0), errors.seek(0)
        if process.returncode != 0:
            raise BenchError(f"{SIMULATION.name} has exited with {process.returncode}:\n{errors.read()[-2000:]}")
        result = json.loads(out.readlines()[-1])
    note(brokers=result["brokers"], new_controller_s=result["new_controller_seconds"])
    for phase in result["phases"]:
        name = phase["name"].replace(" ", "_")
        note(**{f"{name}_s": phase["simulated_seconds"]})
        for role in ("controller", "broker"):
            work, ms = phase[f"{role}_longest_turn_work"], phase[f"{role}_longest_turn_cpu_ms"]
            note(**{f"{name}_{role}_work": work, f"{name}_{role}_ms": ms})
    note(controller_mb=result["controller_memory_mb"], broker_mb=result["broker_memory_mb"])
    note(wall_s=result["wall_seconds"], program_peak_mb=peak_mb)
