"""The scenarios of `make bench-connectors`. connectors_report.py has their targets."""

import contextlib
import functools
import itertools
import math
import os
import pathlib
import resource
import shutil
import statistics
import subprocess
import sys
import time
import types

import connectors_report
import duckdb
import measure
import ottla
import peers
from connectors_report import APPENDING, FORMATS, LAKES, MERGING, SOURCES
from harness.debezium import JSON_CONVERTER, Debezium
from harness.postgres import PASSWORD, Postgres
from ottla.sql.runtime.catalog import Catalog
from ottla.sql.serialization import formats
from peers import BenchError, wait_for
from sql_suite import LONG_SECONDS, Node
from targets import attempt

sys.path.append(str(peers.ROOT / "bindings-tests" / "connectors"))
import lake_commits  # noqa: E402
import readers  # noqa: E402

REPORT = connectors_report.REPORT
HAS_PEERS = False
COMPARES_BUILDS = False
SIZES = {"rows": [400_000], "transaction": [1_000_000], "records": [2_000_000], "commits": [1000], "tables": [200]}
# The options of connect-standalone.sh and kafka-run-class.sh.
CONNECT_JVM = (
    "-Xms256M -Xmx2G -server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 "
    "-XX:+ExplicitGCInvokesConcurrent -XX:MaxInlineLevel=15 -Djava.awt.headless=true"
).split()
SCHEMALESS = {
    **{f"{what}.converter": JSON_CONVERTER for what in ("key", "value")},
    **{f"{what}.converter.schemas.enable": "false" for what in ("key", "value")},
}
# PostgreSQL and DuckDB both read these.
COLUMNS = "id BIGINT {}, customer BIGINT, item VARCHAR, quantity INTEGER, price DECIMAL(10, 2), placed TIMESTAMPTZ"
ROWS = """SELECT {id} AS id, n AS customer, 'item number ' || n % 1000 AS item, (n % 10)::INTEGER AS quantity,
    (n % 10000 * 0.01)::DECIMAL(10, 2) AS price, to_timestamp(1800000000 + n) AS placed
    FROM generate_series(1, {count}) AS numbers(n)"""
INSERT = "INSERT INTO orders " + ROWS.replace("{id}", "nextval('ids')")
UPDATE = "UPDATE orders SET quantity = quantity + 1 WHERE id <= {count}"
DRIVERS = "ottla.connectors.delta, ottla.connectors.iceberg, ottla.connectors.postgres.target"
FUNCTION = """
import sys, ottla
totals = []
with ottla.connect(sys.argv[1]) as kafka:
    kafka.sink(sys.argv[2], lambda rows: totals.append((len(rows), sum(rows["customer"]))), name="sum").wait(None)
    kafka.sql("DROP CONNECTOR sum")
print(*map(sum, zip(*totals)))
"""


def run(bench):
    os.environ["PGPASSWORD"] = PASSWORD
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # pip compiles a user's libraries, but `.ci/setup` does not
    subprocess.run([sys.executable, "-c", f"import {DRIVERS}"], check=True)
    with Node(bench) as node, Postgres() as postgres:
        for count in bench.sizes["rows"]:
            with contextlib.closing(Sources(bench, node, postgres, count)) as sources:
                for scenario in (copy, inserts, updates, small, paced, idle_source):
                    attempt(bench, scenario, count, sources)
        attempt(bench, first_row, None, bench, node, postgres)
        for count in bench.sizes["transaction"]:
            attempt(bench, transaction, count, node, postgres, count)
        for count in bench.sizes["tables"]:
            attempt(bench, tables, count, bench, node, postgres, count)
        sinks = Sinks(node, postgres)
        for count in bench.sizes["records"]:
            for format, target in itertools.product(FORMATS, APPENDING):
                attempt(bench, append, count, sinks, format, target, count, name=f"{format}-{target}")
            for target in MERGING:
                attempt(bench, merge, count // 2, sinks, target, count // 2, name=f"merge-{target}")
        attempt(bench, idle_sink, None, bench, sinks)
        for count, target in itertools.product(bench.sizes["commits"], LAKES):
            attempt(bench, commits, count, node.folder / f"{target}{count}", target, count, name=f"commits-{target}")


# --- Sources


class Source(contextlib.ExitStack):
    """One of SOURCES, with its own database. That has the table `orders` with so many rows.

    For Ottla it may have more tables like that, which are empty.
    """

    def __init__(self, name, node, postgres, count, table_count=1):
        super().__init__()
        for group in () if name == "ottla" else ("tools", "debezium"):
            peers.fetched.get(group)  # a download must not count as its start
        self.name, self.node, self.postgres = name, node, postgres
        self.database, self.written, self.read = f"shop{next(node.numbers)}", 0, 0
        self.topic = f"{self.database}.public.orders" if name != "ottla" else f"{self.database}_orders"
        self.folder = node.folder / self.database
        self.folder.mkdir()
        postgres.psql(f"CREATE DATABASE {self.database}")
        postgres.psql(f"CREATE SEQUENCE ids; CREATE TABLE orders ({COLUMNS.format('PRIMARY KEY')})", self.database)
        self.tables = ["orders", *(f"orders{number}" for number in range(1, table_count))]
        for table in self.tables[1:]:
            postgres.psql(f"CREATE TABLE {table} (LIKE orders INCLUDING ALL)", self.database)
        self.change(INSERT, count)

    def start(self):
        """Returns when its topic exists."""
        node, name = self.node, self.database
        self.callback(self.drop_database)
        if self.name == "ottla":
            command = ["source", self.postgres.url(name), *self.tables, f"--prefix={name}_", "-b", node.address]
            log = self.enter_context((self.folder / "worker.log").open("w"))
            self.process = self.enter_context(node.python("-m", "ottla", *command, stderr=log))
        else:
            settings = {name: SCHEMALESS if self.name == "schemaless" else {}}
            worker = Debezium(self.folder, node.address, self.postgres, name, jvm=CONNECT_JVM, **settings)
            self.process = self.enter_context(worker).process
        self.pids = [self.process.pid]
        kafka = self.enter_context(ottla.connect(node.address, isolation_level="read_committed"))
        self.consumer = self.enter_context(kafka.consumer())
        partitions = [(self.topic.removesuffix("orders") + table, 0) for table in self.tables]
        self.wait_for("its start", lambda: partitions[-1][0] in kafka.topics(), 0.01)
        self.consumer.assign(partitions)
        for partition in partitions:
            self.consumer.seek(partition, "earliest")

    def drop_database(self):
        own = f"FROM pg_replication_slots WHERE database = '{self.database}'"
        self.postgres.psql(f"SELECT pg_terminate_backend(active_pid, 10000) {own}")
        self.postgres.psql(f"DROP DATABASE {self.database} WITH (FORCE)")

    def wait_for(self, what, condition, pause=0):
        wait_for(f"{SOURCES[self.name]}: {what}", lambda: self.process.poll() is not None or condition(), pause)
        if self.process.poll() is not None:
            raise BenchError(f"{SOURCES[self.name]} has ended:\n{(self.folder / 'worker.log').read_text()[-2000:]}")

    def change(self, statement, count):
        self.postgres.psql(statement.format(count=count), self.database)
        self.written += count

    def pgbench(self, count, *options):
        """Each transaction inserts one row into each table."""
        inserts = "\\;".join(INSERT.format(count=1).replace("orders", table) for table in self.tables)
        mode = "-Mprepared" if len(self.tables) == 1 else "-Msimple"
        command = self.postgres.command("pgbench", "-nf-", mode, f"-t{count}", *options, database=self.database)
        subprocess.run(command, input=inserts, text=True, capture_output=True, check=True)
        self.written += count * len(self.tables)

    def poll(self):
        """Waits for more committed records, and counts them."""
        before = self.read

        def has_more():
            self.read += len(self.consumer.poll_arrow(1, 100_000))
            return self.read > before

        self.wait_for(f"the record after {before} of {self.written}", has_more)

    def copy(self):
        self.start()
        usage, before = measure.Usage(self.pids), 0
        while self.read < self.written:
            self.poll()
            if self.read <= self.written / 2:
                usage, before = measure.Usage(self.pids), self.read
        whole = measure.cpu_seconds(self.process.pid) / self.written * 1e6
        self.copied = self.costs(usage, self.written - before) | {"cold_us": whole, "peak_mb": self.peak_mb()}

    def window(self, work):
        """The CPU time per row, from before `work(self)` until a consumer has a record for each of its changes."""
        usage, before = measure.Usage(self.pids), self.read
        work(self)
        while self.read < self.written:
            self.poll()
        return self.costs(usage, self.read - before)

    def costs(self, usage, count):
        figures, seconds = usage.figures(), time.monotonic() - usage.began
        if self.read != self.written:
            raise BenchError(f"{SOURCES[self.name]} has sent {self.read} records for {self.written} changes")
        if "libarrow" in pathlib.Path(f"/proc/{self.process.pid}/maps").read_text():
            raise BenchError("the source has imported pyarrow, which its extra does not install")
        warm = figures["cpu_seconds"] - figures["compiling_cores"] * seconds
        return {"cold_us": figures["cpu_seconds"] / count * 1e6, "warm_us": warm / count * 1e6}

    def peak_mb(self):
        return measure.resident_mb(self.pids, "VmHWM")


class Sources:
    """All of SOURCES, when they have copied their tables. They start when a scenario first needs them."""

    def __init__(self, bench, node, postgres, count):
        self.bench, self.node, self.postgres, self.count = bench, node, postgres, count
        self.stack = contextlib.ExitStack()
        self.close = self.stack.close

    @functools.cached_property
    def all(self):
        all = [self.stack.enter_context(Source(name, self.node, self.postgres, self.count)) for name in SOURCES]
        for source in all:
            source.copy()
        return all

    def measure(self, note, work):
        samples = measure.alternate(self.all, lambda source: source.window(work), self.bench.effort)
        note.scenario["samples"] = samples
        compare(note, "cold_us", [statistics.mean(it["cold_us"] for it in own) for own in samples.values()])
        compare(note, "warm_us", [min(it["warm_us"] for it in own) for own in samples.values()])
        compare(note, "peak_mb", [source.peak_mb() for source in self.all])


def compare(note, key, figures):
    """Notes a figure for each of SOURCES, and the ratio of Ottla's to the better one of Debezium."""
    note(**{f"{name}_{key}": figure for name, figure in zip(SOURCES, figures)})
    note(**{f"ratio_{key}": figures[0] / min(figures[1:])})


def copy(note, sources):
    """One source after the other starts, and copies a table with so many rows. The figure with warm-up is all CPU time
    of the process. The warm one is that of the second half of the rows."""
    for key in ("cold_us", "warm_us", "peak_mb"):
        compare(note, key, [source.copied[key] for source in sources.all])


def inserts(note, sources):
    """The same processes follow their tables. In each window, one transaction inserts an eighth as many rows."""
    sources.measure(note, lambda source: source.change(INSERT, math.ceil(sources.count / 8)))


def updates(note, sources):
    """In each window, one transaction updates one column in an eighth of the copied rows."""
    sources.measure(note, lambda source: source.change(UPDATE, math.ceil(sources.count / 8)))


def small(note, sources):
    """In each window, pgbench runs 20,000 transactions of one insert, as fast as one connection can."""
    sources.measure(note, lambda source: source.pgbench(round(20_000 * sources.bench.effort.scale)))


def paced(note, sources):
    """In each window, pgbench runs 1,000 transactions of one insert a second, for 3 s. So a source is mostly idle, and
    pays for each wake-up and each commit."""
    sources.measure(note, lambda source: source.pgbench(round(3000 * sources.bench.effort.scale), "-R1000"))


def idle_source(note, sources):
    """Then nothing changes for 20 s."""
    usages = [measure.Usage(source.pids) for source in sources.all]
    time.sleep(seconds := 20 * sources.bench.effort.scale)
    compare(note, "idle_percent", [100 * usage.figures()["cpu_seconds"] / seconds for usage in usages])


def first_row(note, bench, node, postgres):
    """A new source starts for a table of 1,000 rows. Its time runs from the start of its process until a
    `read_committed` consumer has a row. The figures are medians."""

    def window(peer):
        with Source(peer.name, node, postgres, 1000) as source:
            began = time.perf_counter()
            source.start()
            source.poll()
            return {"first_seconds": time.perf_counter() - began, "peak_mb": source.peak_mb()}

    samples = measure.alternate([types.SimpleNamespace(name=name) for name in SOURCES], window, bench.effort)
    note.scenario["samples"] = samples
    for key in ("first_seconds", "peak_mb"):
        compare(note, key, [statistics.median(it[key] for it in own) for own in samples.values()])


def transaction(note, node, postgres, count):
    """A new `ottla source` follows a table of one row. Then one transaction inserts so many rows."""
    with Source("ottla", node, postgres, 1) as source:
        source.copy()
        note(row_us=source.window(lambda _: source.change(INSERT, count))["cold_us"], peak_mb=source.peak_mb())


def tables(note, bench, node, postgres, count):
    """One `ottla source` follows so many tables. For 20 s, five transactions a second insert a row into each, so every
    step has all tables. Then nothing changes for 20 s. The start includes creating and declaring the topics."""
    seconds = 20 * bench.effort.scale
    with Source("ottla", node, postgres, 1, count) as source:
        source.copy()
        source.window(lambda _: source.pgbench(1))
        note(start_seconds=measure.cpu_seconds(source.process.pid))
        row_us = source.window(lambda _: source.pgbench(round(5 * seconds), "-R5"))["cold_us"]
        note(row_us=row_us, busy_percent=100 * 5 * count * row_us / 1e6)
        note(idle_percent=100 * measure.idle_cores(source.pids, seconds), peak_mb=source.peak_mb())


# --- Sinks


class Sinks:
    def __init__(self, node, postgres):
        self.node, self.postgres = node, postgres
        self.topic = functools.cache(self.new_topic)

    def new_topic(self, format, count, keys):
        """A declared stream with three partitions. With `keys` it is a table, which updates so many keys in turn."""
        kafka, name = self.node.kafka, f"orders{next(self.node.numbers)}"
        kind, columns = ("TABLE", COLUMNS.format("PRIMARY KEY")) if keys else ("STREAM", COLUMNS.format(""))
        kafka.sql(f"CREATE {kind} {name} ({columns}) WITH (value_format = '{format}', partitions = 3)")
        catalog = Catalog(kafka)
        catalog.refresh()
        relation = catalog.get(name).relation
        rows = ROWS.format(id=f"(hash(n % {keys}) >> 1)::BIGINT" if keys else "n", count=count)
        fields = f"{'struct_pack(id)' if keys else 'NULL'} AS _key, false AS _deleted, now() AS _timestamp"
        records = formats.encode(relation, f"(SELECT *, {fields}, NULL AS _partition FROM ({rows}))", keyed=bool(keys))
        formats.Codec(kafka, relation).send(None, duckdb.connect().sql(records))
        return name

    def once(self, target, format, count, keys=None):
        """Copies a topic into a new target, and checks that. Returns the CPU time and the peak memory."""
        node, topic, name = self.node, self.topic(format, count, keys), f"copy{next(self.node.numbers)}"
        folder, check = node.folder / name, "count(*) AS count, sum(customer) AS total"
        url = [self.postgres.url(), f"--table={name}"] if target == "postgres" else [f"{target}+{folder}"]
        command = ["-m", "ottla", "sink", topic, *url, "--once", f"--name={name}", "-b", node.address]
        command = ["-c", FUNCTION, node.address, topic] if target == "function" else command
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        with (node.folder / "sink.log").open("w+") as log, node.python(*command, stdout=log, stderr=log) as process:
            peak_mb = measure.await_exit(process, LONG_SECONDS)
            cpu_seconds = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - sum(before[:2])
        printed = pathlib.Path(log.name).read_text()
        if process.returncode != 0:
            raise BenchError(f"the sink has failed:\n{printed[-2000:]}")
        if target == "function":
            found = printed.split()
        elif target == "postgres":
            found = self.postgres.psql(f"SELECT {check} FROM {name}; DROP TABLE {name}")[0].split("|")
        elif target == "jsonl":  # `readers` would parse each line in Python
            found = duckdb.sql(f"SELECT {check} FROM '{folder}/*.jsonl'").fetchall()[0]
        else:
            found = readers.read(url[0], check)[0].values()
        shutil.rmtree(folder, ignore_errors=True)
        newest = range(1, count + 1)[-(keys or count) :]
        if (found := [*map(int, found)]) != (wanted := [len(newest), sum(newest)]):
            raise BenchError(f"the target has the count and the sum {found}, not {wanted}")
        return cpu_seconds, peak_mb

    def measure(self, note, target, format, count, keys=None):
        start_seconds, _ = self.once(target, format, 1, keys and 1)
        seconds, peak_mb = self.once(target, format, count, keys)
        running_rate = round(count / (seconds - start_seconds)) if seconds > start_seconds else None
        note(record_ns=seconds / count * 1e9, rate=round(count / seconds), running_rate=running_rate)
        note(start_seconds=start_seconds, peak_mb=peak_mb)


def append(note, sinks, format, target, count):
    """`ottla sink --once` copies a stream with so many records. The name gives the topic's format and the target. The
    function adds up one column in Python. Start-up is the CPU time of the same command for a single record."""
    sinks.measure(note, target, format, count)


def merge(note, sinks, target, count):
    """`ottla sink --once` merges a table in Avro into its target. Each of its random keys has two records, one in each
    half of the topic."""
    sinks.measure(note, target, "avro", count, count // 2)


def commits(note, folder, target, count):
    """A table has a thousand times as many rows, and each commit updates a random one. A step is the target's commit
    and its maintenance. At the end, the retention is made to pass, and new runs vacuum the table."""
    note(**lake_commits.measure(target, folder, count * 1000, count))
    shutil.rmtree(folder)


def idle_sink(note, bench, sinks):
    """A sink into PostgreSQL has copied its topic, and no record comes for 20 s."""
    node, topic = sinks.node, sinks.topic("avro", 1, None)
    command = ["sink", topic, sinks.postgres.url(), "--table=idle", "-b", node.address]
    with node.python("-m", "ottla", *command, stderr=subprocess.DEVNULL) as process:
        wait_for("the copy", lambda: sinks.postgres.psql("SELECT to_regclass('idle')") == ["idle"], 0.2)
        note(idle_percent=100 * measure.idle_cores([process.pid], 20 * bench.effort.scale))
        if process.poll() is not None:
            raise BenchError("the sink has ended")
