"""The scenarios of `make bench-sql`. sql_report.py has their targets."""

import collections
import concurrent.futures
import contextlib
import functools
import json
import pathlib
import re
import statistics
import subprocess
import sys
import threading
import time

import measure
import ottla
import peers
import sql_report
from harness.local_flink import LocalFlink
from ottla.sql import database, flink
from ottla.sql.runtime import snapshot
from ottla.sql.runtime.catalog import Catalog
from ottla.sql.runtime.worker import WORKERS
from peers import PATIENCE_SECONDS, BenchError, wait_for
from targets import attempt

sys.path.append(str(peers.ROOT / "bindings-tests" / "sql"))
import nexmark  # noqa: E402
from nexmark import QUERIES, Query  # noqa: E402

REPORT = sql_report.REPORT
HAS_PEERS = False
COMPARES_BUILDS = False
SIZES = {"events": [4_000_000], "keys": [1_000_000], "windowed": [100_000_000], "records": [1_000_000]}
RATE_QUERIES = {
    "filter": QUERIES["q2"],
    "projection": QUERIES["q1"],
    "aggregate": QUERIES["q17"],
    "lookup-join": QUERIES["q13"],
    "stream-join": QUERIES["q20"],
    "interval-join": Query(
        "STREAM",
        """SELECT a.id, a.seller, b.bidder, b.price FROM auction a JOIN bid b
        ON b.auction = a.id AND b.ts BETWEEN a.ts AND a.ts + INTERVAL 10 SECOND WHERE a.category = 10""",
    ),
    "asof-join": Query(
        "STREAM",
        """SELECT b.auction, b.price, a.category FROM bid b
        ASOF JOIN auction a ON b.auction = a.id AND b.ts >= a.ts""",
    ),
    "hopping": Query(  # q5 with one auction for each window, because Flink's top-N has no ties
        "STREAM",
        """SELECT auction, window_start, window_end, bids FROM (
          SELECT auction, window_start, window_end, count(*) AS bids
          FROM hop(bid, ts, INTERVAL 2 SECOND, INTERVAL 10 SECOND) GROUP BY auction, window_start, window_end)
        QUALIFY row_number() OVER (PARTITION BY window_start, window_end ORDER BY bids DESC, auction) = 1""",
        final=True,
    ),
    "top-n": QUERIES["q19"],
    "sessions": QUERIES["q11"],
}
LATENCY_QUERIES = {
    "filter": Query("STREAM", "SELECT auction, price FROM bid WHERE bidder > 0"),
    "aggregate": Query("TABLE", "SELECT auction, count(*) AS bids, max(price) AS price FROM bid GROUP BY auction"),
    "lookup-join": QUERIES["q13"],
    "stream-join": Query(
        "STREAM", "SELECT b.auction, b.price, a.seller FROM bid b JOIN auction a ON b.auction = a.id", retention=True
    ),
}
WINDOWED = Query(
    "STREAM",
    """SELECT auction, window_start, window_end, count(*) AS bids, max(price) AS price
    FROM tumble(bid, ts, INTERVAL 10 SECOND) GROUP BY ALL""",
    final=True,
)
LONG_SECONDS = 5 * PATIENCE_SECONDS  # for a query over all events
FLINK_QUIET_SECONDS = 3  # a job has ended when it has read all, and three checkpoints have written nothing
FLINK_JVM = ("-Xms4g", "-Xmx4g", "-XX:+UseParallelGC")
FIRST_RESULT = """
import time
began = time.perf_counter()
import ottla
with ottla.Cluster() as kafka:
    kafka.topic("orders", value="json").send_many([{"customer": "ann", "amount": 2}] * 3)
    kafka.sql("CREATE STREAM orders (customer VARCHAR, amount DECIMAL(10,2))")
    kafka.sql("CREATE TABLE spent AS SELECT customer, sum(amount) AS total FROM orders GROUP BY customer").wait()
    rows = list(kafka.sql("SELECT customer, total FROM spent"))
    print(time.perf_counter() - began)
assert [tuple(row) for row in rows] == [("ann", 6)], rows
"""
DUCKDB_ALONE = """
import time
began = time.perf_counter()
import duckdb
duckdb.sql("SELECT 1").fetchall()
print(time.perf_counter() - began)
"""


def run(bench):
    for count in bench.sizes["events"]:
        with contextlib.closing(Backlog(bench, count)) as backlog:
            attempt(bench, copy, count, backlog)
            for name, query in RATE_QUERIES.items():
                attempt(bench, rate, count, backlog, query, name=f"rate-{name}")
            for name in sql_report.ON_FLINK:
                attempt(bench, on_flink, count, backlog, RATE_QUERIES[name], name=f"flink-{name}")
    for name, query in {"copy": None, **LATENCY_QUERIES}.items():
        attempt(bench, latency, None, bench, query, name=f"latency-{name}")
    attempt(bench, latency, None, bench, LATENCY_QUERIES["filter"], "persisted", name="latency-persisted")
    attempt(bench, idle, None, bench)
    for scenario, key in ((random_keys, "keys"), (windows, "windowed"), (bad_records, "records")):
        for size in bench.sizes[key]:
            attempt(bench, scenario, size, bench, size)
    attempt(bench, silent_partition, None, bench)
    attempt(bench, first_result, None, bench)


class Node(peers.Ottla):
    """One node, a connection `kafka` to it, and the processes that work for it."""

    def __init__(self, bench, durability="replicated"):
        super().__init__(peers.PROGRAM, "Ottla", bench.folder / "node", 1)
        self.settings = {
            **self.settings,
            "ottla.default.durability": durability,
            "log.retention.ms": -1,  # the events are old
            "log.retention.check.interval.ms": 1000,
        }

    def __enter__(self):
        super().__enter__()
        self.kafka = ottla.connect(self.address, linger_ms=0)
        return self

    def __exit__(self, *error):
        try:
            self.kafka.close()
        finally:
            super().__exit__(*error)

    @contextlib.contextmanager
    def python(self, *arguments, **options):
        """A process that is killed after the block."""
        command = [*peers.ENDS_WITH_US, sys.executable, *arguments]
        temporary = ["env", f"TMPDIR={self.folder}"]
        with subprocess.Popen([*temporary, *command], stdin=subprocess.DEVNULL, **options) as process:
            try:
                yield process
            finally:
                process.kill()

    @contextlib.contextmanager
    def worker(self):
        """A new `ottla sql --serve`, when it has joined its group. It leaves the group, unless it is killed."""
        log = self.folder / "worker.log"
        with (
            log.open("w") as out,
            self.python("-m", "ottla", "sql", "--serve", "--bootstrap-server", self.address, stderr=out) as process,
        ):
            wait_for("the start of a worker", lambda: process.poll() is not None or self.worker_count())
            if process.poll() is not None:
                raise BenchError(f"the worker has ended:\n{log.read_text()[-2000:]}")
            try:
                yield process
            finally:
                process.terminate()
                process.wait(PATIENCE_SECONDS)

    def worker_count(self):
        return len(self.kafka.group(WORKERS).members()) if WORKERS in self.kafka.groups() else 0

    @contextlib.contextmanager
    def copier(self, source):
        """sql_copy.py, which writes the topic `result`."""
        self.kafka.create_topic("result", nexmark.PARTITIONS)
        script = pathlib.Path(__file__).with_name("sql_copy.py")
        try:
            with self.python(script, self.address, source, "result", stdout=subprocess.PIPE) as process:
                if not process.stdout.readline():
                    raise BenchError("sql_copy.py has ended")
                yield process
        finally:
            self.kafka.delete_topic("result")

    @contextlib.contextmanager
    def query(self, statement):
        """The persistent query `result`, which is left to a worker."""
        query = self.kafka.sql(statement, run=False)
        try:
            yield query
        finally:
            self.kafka.sql(f"DROP {statement.split()[1]} result DELETE TOPIC")

    def definition(self):
        catalog = Catalog(self.kafka)
        catalog.refresh()
        return catalog.get("result")

    def committed(self, group):
        """The sum of a group's offsets. It counts records, as long as no transaction has written the topics."""
        return sum(self.kafka.group(group).offsets().values()) if group in self.kafka.groups() else 0


class Backlog:
    """A node with so many events in its topics, and Flink. Each starts when a scenario first needs it."""

    def __init__(self, bench, count):
        self.bench, self.events, self.counts = bench, nexmark.Events(count), {}
        self.stack = contextlib.ExitStack()
        self.close = self.stack.close

    @functools.cached_property
    def node(self):
        node = self.stack.enter_context(Node(self.bench))
        nexmark.declare(node.kafka)
        self.counts = {name: self.events.send(node.kafka, name) for name in nexmark.COLUMNS}
        return node

    @functools.cached_property
    def flink(self):
        folder, settings = self.bench.folder / "flink", {"pipeline.object-reuse": "true"}
        return self.stack.enter_context(LocalFlink(peers.fetched.get("flink"), folder, settings, FLINK_JVM))

    def count_of(self, query):
        return sum(self.counts[name] for name in query.sources)


def rate_figures(count, cpu_seconds):
    return {"million_per_second": count / cpu_seconds / 1e6, "record_ns": cpu_seconds / count * 1e9}


def copy(note, backlog):
    """The client alone copies the bids to another topic, with their offsets, in one transaction for each batch. It is
    the floor of a query that writes as much as it reads."""
    node, count = backlog.node, backlog.counts["bid"]
    with node.copier("bid") as process:
        used = measure.cpu_seconds(process.pid)
        wait_for("the copy", lambda: node.committed("result") == count, 0.05)
        note(**rate_figures(count, measure.cpu_seconds(process.pid) - used))
        records = node.kafka.topic("result").read  # the last commit's markers may still be on their way
        wait_for("the copy's end", lambda: backlog.events.count_rows(records()) == count)


def duckdb_alone(events, query):
    """The CPU time of one thread for the SELECT in one batch: from JSON texts in memory, to JSON texts."""
    with database.connect() as db:
        for name in query.sources:
            db.register(
                "records", events.db.sql(f"SELECT {nexmark.json_of(name)} AS value FROM {name}").__arrow_c_stream__()
            )
            db.execute(f"CREATE TABLE raw_{name} AS FROM records")
            used = {
                column: type
                for column, type in nexmark.COLUMNS[name].items()
                if re.search(rf"\b{column}\b", query.select)
            }
            db.execute(f"CREATE VIEW {name} AS SELECT unnest(from_json(value, '{json.dumps(used)}')) FROM raw_{name}")
        db.execute("SET threads = 1")
        began = time.process_time()
        db.sql(f"SELECT sum(strlen(to_json(result))) FROM ({query.select}) AS result").fetchall()
        return time.process_time() - began


def rate(note, backlog, query):
    """The topics have so many Nexmark events, and a new worker runs the query over them, exactly once. The CPU is that
    of all its threads from CREATE until the result is committed, snapshots included. The result is compared with
    DuckDB's batch answer. DuckDB alone runs the same SELECT once on JSON texts in memory, and checks no record."""
    node, count = backlog.node, backlog.count_of(query)
    with node.worker() as worker:
        used, began = measure.cpu_seconds(worker.pid), time.perf_counter()
        with node.query(query.statement("result")) as running:
            running.wait(LONG_SECONDS)
            seconds = time.perf_counter() - began
            note(**rate_figures(count, measure.cpu_seconds(worker.pid) - used))
            note(wall_million_per_second=count / seconds / 1e6, peak_mb=measure.resident_mb([worker.pid], "VmHWM"))
            note(read=count, rows=backlog.events.compare(query, node.kafka.sql("SELECT * FROM result")))
    note(duckdb_million_per_second=count / duckdb_alone(backlog.events, query) / 1e6)


def on_flink(note, backlog, query):
    """Flink runs what `ottla sql --flink` prints for the same query and topics, exactly once, with one slot and its
    state on the heap. About half of the records warm the job up, and are not measured. The CPU is that of the JVM
    from a checkpoint at that point until the result is committed, without the JIT compilers. The result is compared
    with DuckDB's batch answer."""
    node, count, cluster = backlog.node, backlog.count_of(query), backlog.flink
    with node.query(query.statement("result")), contextlib.ExitStack() as stack:
        definition = node.definition()
        job = flink.submit(node.kafka, definition, cluster.gateway, topic=f"flink{next(node.numbers)}")
        columns = ", ".join(f"{database.quote(name)} {type}" for name, type in definition.relation.columns)
        node.kafka.sql(f"CREATE {query.kind} {job.topic} ({columns})")
        stack.callback(node.kafka.sql, f"DROP {query.kind} {job.topic} DELETE TOPIC")
        stack.callback(job.stop)
        usage, warm, progress, changed = measure.Usage([cluster.process.pid]), 0, (0, []), time.monotonic()
        while progress[0] < count or time.monotonic() - changed < FLINK_QUIET_SECONDS:
            time.sleep(0.05)
            now = (
                node.committed(job.topic),
                [partition.end_offset for partition in node.kafka.topic(job.topic).partitions()],
            )
            if now != progress:
                progress, changed = now, time.monotonic()
                figures, seconds = usage.figures(), changed - usage.began
                if warm < count / 2 and warm < now[0] < 0.8 * count:  # a fifth at least is measured
                    usage, warm = measure.Usage(usage.pids), now[0]
            elif time.monotonic() - changed > FLINK_QUIET_SECONDS and progress[0] < count:
                if (status := job.status()) in ("FAILED", "CANCELED") or time.monotonic() - changed > PATIENCE_SECONDS:
                    raise BenchError(f"the job is {status}, and has stalled:\n{cluster.log.read_text()[-2000:]}")
                time.sleep(0.5)
        note(**rate_figures(count - warm, figures["cpu_seconds"] - figures["compiling_cores"] * seconds))
        note(measured=count - warm, compiling_cores=figures["compiling_cores"])
        note(rows=backlog.events.compare(query, node.kafka.sql(f"SELECT * FROM {job.topic}")))


def percentiles(seconds):
    cuts = statistics.quantiles(seconds, n=100, method="inclusive")
    return {"p50_ms": cuts[49] * 1e3, "p99_ms": cuts[98] * 1e3}


@contextlib.contextmanager
def paced(count, rate, send):
    """A thread calls `send(number)` at this rate. The list that this yields gets the time before each call."""
    times, stopping = [], threading.Event()

    def send_all():
        began = time.perf_counter()
        for number in range(count):
            if stopping.wait(began + number / rate - time.perf_counter()):
                return
            times.append(time.perf_counter())
            send(number)

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        sending = pool.submit(send_all)
        try:
            yield times
        finally:
            stopping.set()
            sending.result()


def arrivals(kafka, is_done):
    """Each committed value of the topic `result`, with the time at which a consumer has it."""
    with kafka.consumer(value="json") as consumer:
        partitions = [("result", info.partition) for info in kafka.topic("result").partitions()]
        consumer.assign(partitions)
        for partition in partitions:
            consumer.seek(partition, "earliest")
        while not is_done():
            records, now = consumer.poll(PATIENCE_SECONDS), time.perf_counter()
            if not records:
                raise BenchError(f"no result has come for {PATIENCE_SECONDS} s")
            yield from ((record.value, now) for record in records)


def latency(note, bench, query, durability="replicated"):
    """A producer sends 1,000 bids a second, for 12 s. Each is timed from before its `send` until a `read_committed`
    consumer has a result that includes it. The first sixth is left out. In `latency-copy` the client alone copies the
    bids. `latency-persisted` is the filter on a node that syncs each write."""
    count, events = round(12_000 * bench.effort.scale), nexmark.Events(20_000)
    bids = f"(SELECT * REPLACE (row_number() OVER (ORDER BY n) - 1 AS price) FROM bid ORDER BY n LIMIT {count})"
    rows = events.db.sql(f"SELECT auction, {nexmark.json_of('bid')} FROM {bids} ORDER BY price").fetchall()
    pending, delays = collections.defaultdict(collections.deque), {}
    for number, (auction, _) in enumerate(rows):
        pending[auction].append(number)
    with Node(bench, durability) as node, contextlib.ExitStack() as stack:
        nexmark.declare(node.kafka)
        events.send(node.kafka, "shelf")
        events.send(node.kafka, "auction", events.between("auction", 0, events.count))
        process = stack.enter_context(node.worker() if query else node.copier("bid"))
        if query:
            stack.enter_context(node.query(query.statement("result"))).wait(PATIENCE_SECONDS)
        topic = node.kafka.topic("bid", value="str")
        used, began = measure.cpu_seconds(process.pid), time.perf_counter()
        with paced(count, 1000, lambda number: topic.send(rows[number][1], key=str(rows[number][0]))) as sent:
            for row, now in arrivals(node.kafka, lambda: len(delays) == count):
                # A bid's price is its number. An aggregate includes the earlier bids of its auction.
                numbers = [row["price"]]
                if query and query.kind == "TABLE":
                    waiting = pending[row["auction"]]
                    numbers = [
                        waiting.popleft()
                        for _ in range(sum(pending_number <= row["price"] for pending_number in waiting))
                    ]
                delays.update({number: now - sent[number] for number in numbers})
        cores = (measure.cpu_seconds(process.pid) - used) / (time.perf_counter() - began)
    note(**percentiles([delays[number] for number in range(count // 6, count)]), cpu_percent=100 * cores)


def idle(note, bench):
    """A worker has no query for 10 s. Then it has a query with open windows, and no record comes for 20 s. The CPU is
    that of the whole process, with its heartbeats and statuses."""
    events = nexmark.Events(10_000)
    with Node(bench) as node, node.worker() as worker:
        nexmark.declare(node.kafka, ["bid"])
        events.send(node.kafka, "bid", events.between("bid", 0, events.count))
        note(no_query_percent=100 * measure.idle_cores([worker.pid], 10 * bench.effort.scale))
        with node.query(f"CREATE STREAM result AS {WINDOWED.select} EMIT FINAL") as running:
            running.wait(PATIENCE_SECONDS)
            note(cpu_percent=100 * measure.idle_cores([worker.pid], 20 * bench.effort.scale))


def random_keys(note, bench, count):
    """Bids come from so many bidders with random ids: one from each, and then three times as many in random order. The
    query counts and sums them by bidder. Then its worker is killed, and one more bid is sent. When the group has
    noticed, a new worker starts. Its time runs from the start of its process until that bid is in the result."""
    query = Query("TABLE", "SELECT bidder, count(*) AS bids, sum(price) AS total FROM bid GROUP BY bidder")
    events = nexmark.Events(4 * count * 50 // 46)
    place = "n // 50 * 46 + n % 50 - 4"
    bidder = f"(hash(if({place} < {count}, {place}, draw(n, 12, {count}))) >> 1)::BIGINT"
    bids = f"SELECT * REPLACE ({bidder} AS bidder) {events.between('bid', 0, events.count)}"
    last = f"FROM ({bids}) WHERE n = 4"
    events.db.execute(f"CREATE OR REPLACE VIEW bid AS {bids} UNION ALL {last}")
    with Node(bench) as node:
        nexmark.declare(node.kafka, ["bid"])
        sent = events.send(node.kafka, "bid", bids)
        with contextlib.ExitStack() as stack:
            with node.worker() as worker:
                used = measure.cpu_seconds(worker.pid)
                running = stack.enter_context(node.query(query.statement("result")))
                running.wait(LONG_SECONDS)
                note(**rate_figures(sent, measure.cpu_seconds(worker.pid) - used))
                note(peak_mb=measure.resident_mb([worker.pid], "VmHWM"))
                worker.kill()
            events.send(node.kafka, "bid", last)
            wait_for("the end of the worker's session", lambda: not node.worker_count(), 0.1)
            began = time.perf_counter()
            with node.worker() as worker:
                running.wait(LONG_SECONDS)
                note(recovery_seconds=time.perf_counter() - began)
                note(recovery_peak_mb=measure.resident_mb([worker.pid], "VmHWM"))
            note(rows=events.compare(query, node.kafka.sql("SELECT * FROM result")))
    note(duckdb_million_per_second=sent / duckdb_alone(events, query) / 1e6)


def windows(note, bench, count):
    """So many bids are counted by auction, in tumbling windows of ten seconds. They are sent in 100 parts, while the
    worker runs, and retention deletes old ones. Its resident memory is sampled after each part. The growth is the
    highest sample of the last quarter, divided by that of the first. The windows' counts must add up to the bids."""
    events, parts = nexmark.Events(count * 50 // 46), 100
    cuts = [events.count * part // parts for part in range(parts + 1)]
    kept = max(count * 130 // parts, 1 << 20)  # for each partition, so three parts in all
    with Node(bench) as node, node.worker() as worker:
        nexmark.declare(node.kafka, ["bid"], {"retention.bytes": 2 * kept, "segment.bytes": kept})
        with node.query(WINDOWED.statement("result")) as running:
            running.wait(PATIENCE_SECONDS)
            group = snapshot.group_of(node.definition())
            sent, samples, used = 0, [], measure.cpu_seconds(worker.pid)
            for low, high in zip(cuts, cuts[1:]):
                before, sent = sent, sent + events.send(node.kafka, "bid", events.between("bid", low, high))
                wait_for("a part", lambda: node.committed(group) >= before)
                samples.append(measure.resident_mb([worker.pid]))
            events.send(node.kafka, "bid", events.closing("bid"))
            running.wait(PATIENCE_SECONDS)
            note(**rate_figures(sent, measure.cpu_seconds(worker.pid) - used))
            note.scenario["resident_mb"] = samples
            first, last = max(samples[: parts // 4]), max(samples[-parts // 4 :])
            note(first_mb=first, last_mb=last, growth=last / first)
            note(peak_mb=measure.resident_mb([worker.pid], "VmHWM"))
            ((counted,),) = node.kafka.sql("SELECT sum(bids)::BIGINT FROM result")
            if counted != sent:
                raise BenchError(f"the windows have {counted} of {sent} bids")


def bad_records(note, bench, count):
    """Of so many bids, 100 are bad: cut off, not UTF-8, not an object, with a text for a number, or with a URL for
    which the query's cast raises. The dead letters must be these records, byte for byte, and the result the others."""
    query = Query("STREAM", "SELECT auction, price, CAST(split_part(url, '=', 2) AS INTEGER) AS channel_id FROM bid")
    events, good = nexmark.Events(count * 50 // 46 + 50), f"encode({nexmark.json_of('bid')})"
    damaged = [
        f"{good}[:50]",
        rf"{good} || '\xFF'::BLOB",
        "'[1]'::BLOB",
        f"""encode(replace(decode({good}), '"price":' || price, '"price":"high"'))""",
        f"encode(replace(decode({good}), '=', '=x'))",
    ]
    events.db.execute(
        f"""CREATE TABLE numbered AS SELECT *, row_number() OVER (ORDER BY hash(n)) AS place
          FROM ({events.between("bid", 0, events.count)} LIMIT {count});
        CREATE VIEW records AS SELECT *, if(place <= 100, [{", ".join(damaged)}][place % 5 + 1], {good}) AS value
          FROM numbered;
        CREATE OR REPLACE VIEW bid AS FROM numbered WHERE place > 100"""
    )
    with Node(bench) as node, node.worker() as worker:
        nexmark.declare(node.kafka, ["bid"])
        node.kafka.topic("bid").send_arrow(events.db.sql("SELECT value FROM records ORDER BY n"))
        used = measure.cpu_seconds(worker.pid)
        with node.query(query.statement("result")) as running:
            running.wait(LONG_SECONDS)
            note(**rate_figures(count, measure.cpu_seconds(worker.pid) - used))
            letters = collections.Counter(record.value for record in node.kafka.topic("result_dead_letters").read())
            bad = collections.Counter(
                row[0] for row in events.db.sql("SELECT value FROM records WHERE place <= 100").fetchall()
            )
            note(dead_letters=letters.total(), wrong_letters=(letters - bad).total() + (bad - letters).total())
            note(rows=events.compare(query, node.kafka.sql("SELECT * FROM result")))


def window_delays(node, seconds, partitions):
    """For each window: the time from the first record beyond its end until its result."""
    kafka, count = node.kafka, seconds * 100 + 3
    kafka.create_topic("ticks", 2)
    kafka.sql("CREATE STREAM ticks (ts TIMESTAMP) WITH (timestamp = 'ts', timestamp_unit = 'ms', grace = '0s')")
    topic, select = kafka.topic("ticks", value="json"), "SELECT epoch(window_end)::INT AS second, count(*) AS ticks"
    with node.query(
        f"CREATE STREAM result AS {select} FROM tumble(ticks, ts, INTERVAL 1 SECOND) GROUP BY window_end EMIT FINAL"
    ) as running:
        running.wait(PATIENCE_SECONDS)
        delays = []
        with paced(count, 100, lambda number: topic.send({"ts": number * 10}, partition=number % partitions)) as sent:
            for row, now in arrivals(kafka, lambda: len(delays) == seconds):
                if row["ticks"] != 100:
                    raise BenchError(f"a window has {row['ticks']} of 100 records")
                delays.append(now - sent[row["second"] * 100])
    kafka.sql("DROP STREAM ticks DELETE TOPIC")
    return delays


def silent_partition(note, bench):
    """One of two partitions gets 100 records a second, for 10 s. Windows last a second, and have no grace. Each is
    timed from the first record beyond its end until a consumer has its result. In the floor both partitions get
    records."""
    seconds = max(1, round(10 * bench.effort.scale))
    with Node(bench) as node, node.worker():
        note(delay_ms=max(window_delays(node, seconds, 1)) * 1e3)
        note(floor_delay_ms=max(window_delays(node, seconds, 2)) * 1e3)


def first_result(note, bench):
    """A new Python imports `ottla`, starts an embedded cluster, sends records, declares their stream, creates an
    aggregate, waits for it, and reads it with a pull query. The floor imports DuckDB and selects 1. The figures are the
    medians of five processes."""

    def seconds(script):
        done = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, timeout=PATIENCE_SECONDS)
        if done.returncode != 0:
            raise BenchError(done.stderr)
        return float(done.stdout)

    for key, script in (("first_result_ms", FIRST_RESULT), ("duckdb_first_ms", DUCKDB_ALONE)):
        note(**{key: statistics.median(seconds(script) * 1e3 for _ in range(max(1, round(5 * bench.effort.scale))))})
