"""The scenarios of `make bench-registry`. registry_report.py has their targets."""

import concurrent.futures
import contextlib
import copy
import http.client
import json
import statistics
import struct
import time
import urllib.parse

import duckdb
import main_suite
import measure
import ottla
import peers
import registry_report
from bulk_client import varint
from peers import PATIENCE_SECONDS, BenchError
from targets import attempt, compare

REPORT = registry_report.REPORT
HAS_PEERS = False
COMPARES_BUILDS = True
SIZES = {"nodes": [1, 3], "schemas": [10_000], "records": [2_000_000]}
FIELDS = [
    {"name": "id", "type": "long"},
    {"name": "customer", "type": "string"},
    {"name": "amount", "type": "double"},
    {"name": "placed", "type": {"type": "long", "logicalType": "timestamp-millis"}},
    {"name": "note", "type": ["null", "string"], "default": None},
]


def run(bench):
    for scenario, key in ((first_registration, "nodes"), (load, "schemas"), (columns, "records")):
        for size in bench.sizes[key]:
            attempt(bench, scenario, size, bench, size)
    attempt(bench, reads, None, bench)
    for scenario in (ids, payloads, validation_off) if bench.against else (ids, payloads):
        for size in registry_report.RECORD_SIZES:
            attempt(bench, scenario, None, bench, size, name=f"{scenario.__name__.replace('_', '-')}-{size}")
    if bench.against:
        attempt(bench, unused, None, bench)


class Registry(contextlib.AbstractContextManager):
    def __init__(self, port):
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_SECONDS)

    def __exit__(self, *_):
        self.connection.close()

    def call(self, method, path, body=None):
        self.connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        response = self.connection.getresponse()
        if response.status != 200:
            raise BenchError(f"{method} {path} gets {response.status}: {response.read().decode()}")
        return json.load(response)

    def register(self, subject, name="Order"):
        schema = json.dumps({"type": "record", "name": name, "fields": FIELDS})
        return self.call("POST", f"/subjects/{subject}/versions", {"schema": schema})["id"]


def registry_port(cluster):
    return urllib.parse.urlsplit(cluster.schema_registry_url).port


def order_head(schema_id, number):
    """A record in Confluent's wire format, up to the text of its note."""
    customer = b"customer-%d" % (number % 1000)
    fields = varint(number) + varint(len(customer)) + customer + struct.pack("<d", 0.5) + varint(1_700_000_000_000)
    return struct.pack(">bi", 0, schema_id) + fields + varint(1)


class Node(peers.Ottla):
    """One node with its registry. Each of its topics has a subject, and the settings `config`."""

    config = {}

    def __init__(self, bench):
        super().__init__(peers.PROGRAM, "Ottla", bench.folder / "node", 1)
        self.port = peers.reserved_port()
        self.settings = {**self.settings, "ottla.schema.registry.listener": f"127.0.0.1:{self.port}"}

    @contextlib.contextmanager
    def topic(self, partitions, persisted=False):
        with super().topic(partitions, config=self.config) as topic, Registry(self.port) as registry:
            if registry.register(f"{topic.name}-value") != 1:
                raise BenchError("the only schema does not have the id 1")
            yield topic


def first_registration(note, bench, nodes):
    """A new `ottla.Cluster` with so many nodes opens its registry's port, and registers a schema. That creates the
    topic `__schemas`. The figure is the median of nine clusters."""
    times = []
    for _ in range(max(1, round(9 * bench.effort.scale))):
        with ottla.Cluster(nodes=nodes) as cluster:
            began = time.perf_counter()
            with Registry(registry_port(cluster)) as registry:
                registry.register("orders-value")
                times.append((time.perf_counter() - began) * 1e3)
    note(first_ms=statistics.median(times), first_longest_ms=max(times))


def reads(note, bench):
    """Nine connections each keep one `GET /schemas/ids/1` in flight. The CPU is that of all threads of the node."""
    with Node(bench) as node, Registry(node.port) as registry:
        path = peers.Topic(f"/schemas/ids/{registry.register('orders-value')}", [node.port] * 9, node.pids)

        def window(_):
            process, usage = measure.start_load(path, "http", seconds=bench.effort.seconds), measure.Usage(node.pids)
            return measure.finish_load(process) | usage.figures()

        samples = measure.alternate([node], window, bench.effort)[node.name]
    note(reads_per_second=statistics.median(sample["requests"] / sample["seconds"] for sample in samples))
    note(read_us=statistics.median(sample["cpu_seconds"] / sample["requests"] * 1e6 for sample in samples))


def load(note, bench, count):
    """Eight connections register so many different schemas, each under a subject of its own. Then the node is killed
    and started again, five times. Its first request asks for the last schema. The figures are medians."""

    def register(first):
        with Registry(node.port) as registry:
            return [registry.register(f"orders{i}-value", f"Order{i}") for i in range(first, count, 8)]

    with Node(bench) as node, concurrent.futures.ThreadPoolExecutor(8) as pool:
        began = time.perf_counter()
        if sorted(id for some in pool.map(register, range(8)) for id in some) != list(range(1, count + 1)):
            raise BenchError("the schemas do not have consecutive ids")
        note(registrations_per_second=count / (time.perf_counter() - began))
        loads, restarts = [], []
        for _ in range(5):
            node.kill(1)
            start_seconds, began = node.start(1), time.perf_counter()
            with Registry(node.port) as registry:
                registry.call("GET", f"/schemas/ids/{count}")
                loads.append((time.perf_counter() - began) * 1e3)
            restarts.append(start_seconds * 1e3 + loads[-1])
        note(load_ms=statistics.median(loads), restart_ms=statistics.median(restarts))
        note(resident_mb=measure.resident_mb(node.pids))


def columns(note, bench, count):
    """DuckDB aggregates each column of a topic with so many Avro records of five fields, in an embedded cluster. The
    time includes the fetches. The figures are the medians of five queries."""
    aggregates = "count(*), sum(id), max(customer), sum(amount), epoch(max(placed)), count(note)"
    query = f"select {aggregates} from (select value.* from orders)"
    with ottla.Cluster() as kafka, Registry(registry_port(kafka)) as registry:
        schema_id, raw = registry.register("orders-value"), kafka.topic("orders")
        for number in range(count):
            raw.send(order_head(schema_id, number) + varint(4) + b"gift")
        kafka.flush()
        samples = []
        for _ in range(5):
            database = duckdb.connect()
            database.register("orders", kafka.topic("orders", value="registry").read())
            began, used = time.perf_counter(), time.process_time()
            rows = database.sql(query).fetchall()
            samples.append((time.perf_counter() - began, time.process_time() - used))
            if rows[0][:2] != (count, count * (count - 1) // 2):
                raise BenchError(f"DuckDB's answer is wrong: {rows}")
    seconds, cpu_seconds = map(statistics.median, zip(*samples))
    note(
        million_per_second=count / seconds / 1e6,
        record_ns=seconds / count * 1e9,
        record_cpu_ns=cpu_seconds / count * 1e9,
    )


def produce_window(bench, size):
    head = order_head(1, 12345)
    head += next(varint(rest) for rest in range(size) if len(head) + len(varint(rest)) + rest == size)
    options = {"batch_size": 16 << 10, "record_size": size, "prefix": list(head)}
    return main_suite.load_window(bench, 1, "produce", main_suite.CONNECTIONS, **options)


def compare_with_unchecked(note, bench, size, setting):
    with Node(bench) as unchecked:
        checked = copy.copy(unchecked)
        checked.name, checked.config = "checked", {setting: "true"}
        compare(note, bench, checked, unchecked, produce_window(bench, size))


def ids(note, bench, size):
    """Nine connections each keep a batch of 16 KiB in flight, with records of so many bytes. Windows on one node
    alternate between a topic with `confluent.value.schema.validation` and one without."""
    compare_with_unchecked(note, bench, size, "confluent.value.schema.validation")


def payloads(note, bench, size):
    """As `ids`, with `ottla.schema.validation.payload`. It has no target."""
    compare_with_unchecked(note, bench, size, "ottla.schema.validation.payload")


def validation_off(note, bench, size):
    """As `ids`, but no topic is checked, and windows alternate between this build and one without a registry."""
    with bench.clusters(1) as (own, other, _):
        compare(note, bench, own, other, produce_window(bench, size))


def unused(note, bench):
    """A node of this build and one of a build without a registry start on their existing data, in turns, 100 times.
    The figures are medians."""
    with bench.clusters(1) as (own, other, _):
        times, sizes = {own: [], other: []}, {own: [], other: []}
        for _ in range(round(100 * bench.effort.scale)):
            for node in times:
                node.kill(1)
                times[node].append(node.start(1) * 1e3)
                sizes[node].append(measure.resident_mb(node.pids))
    (own_ms, other_ms), (own_mb, other_mb) = (map(statistics.median, by_node.values()) for by_node in (times, sizes))
    note(start_ms=own_ms, later_ms=own_ms - other_ms, resident_mb=own_mb, more_mb=own_mb - other_mb)
