"""pgbench runs through a source, a join and every kind of sink, while processes are killed and both servers crash.

`make stress-connectors` uses pgbench's whole tables and 50 kills, and also runs it on Apache Kafka.
"""

import contextlib
import json
import random
import signal
import subprocess
import sys
import time

import ottla
import pytest
import readers
import suite
from harness import fetched
from harness.apache import ApacheKafka
from harness.fleet import StaticFleet
from harness.waiting import eventually
from processes import Processes

KILLS = suite.count(3, 50)
ACCOUNTS = suite.stress(1000, 100_000)
SECONDS = suite.stress(200, 600)
LAKES = "delta", "iceberg", "parquet", "jsonl"
SHORT_SESSION = "-Xsession.timeout.ms=3000", "-Xheartbeat.interval.ms=300"
NODES = {"group.min.session.timeout.ms": 1000, "group.initial.rebalance.delay.ms": 0}

# pgbench's own transaction, and then a delete and a changed key.
SCRIPT = f"""
\\set aid random(1, {ACCOUNTS})
\\set delta random(-5000, 5000)
\\set back random(1, 2000)
BEGIN;
UPDATE pgbench_accounts SET abalance = abalance + :delta WHERE aid = :aid;
UPDATE pgbench_tellers SET tbalance = tbalance + :delta WHERE tid = :aid % 10 + 1;
UPDATE pgbench_branches SET bbalance = bbalance + :delta WHERE bid = 1;
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (:aid % 10 + 1, 1, :aid, :delta, now())
  RETURNING id \\gset
DELETE FROM pgbench_history WHERE id = :id - :back AND :back % 5 = 0;
UPDATE pgbench_history SET id = -id WHERE id = :id - :back AND :back % 5 = 1;
END;
"""
JOIN = "SELECT h.id, h.aid, h.delta, a.abalance FROM pgbench_history h JOIN pgbench_accounts a ON h.aid = a.aid"
TABLES = {  # what the sinks copy: the key, and the same rows in the database
    "joined": ("id", JOIN),
    "pgbench_accounts": ("aid", "SELECT * FROM pgbench_accounts"),
}
FUNCTION = """
import json, os, pathlib, sys, threading, ottla
def save(rows, step):
    draft = pathlib.Path(sys.argv[2], f".{os.getpid()}")
    draft.write_text("".join(json.dumps(dict(row)) + "\\n" for row in rows))
    draft.rename(draft.with_name(f"{step.id}.jsonl"))
ottla.connect(sys.argv[1], timeout=200).sink("joined", save)
threading.Event().wait()
"""


class Pipeline:
    """Two workers, a program with a function, and pgbench. `attach` points them at a cluster."""

    def __init__(self, stack, db, folder):
        self.stack, self.db, self.folder, self.dice = stack, db, folder, random.Random(suite.options.seed)
        self.bench, self.kills, self.zombies = None, 0, 0
        subprocess.run(db.server.command("pgbench", "-iq", database=db.name), check=True, capture_output=True)
        db(f"DELETE FROM pgbench_accounts WHERE aid > {ACCOUNTS}")
        db("ALTER TABLE pgbench_history ADD id bigserial PRIMARY KEY; CREATE SCHEMA copies")
        (folder / "script.sql").write_text(SCRIPT)
        (folder / "function").mkdir()
        sections = {"shop": (db.url, "source"), "dwh": (db.url, "sink")}
        sections |= {kind: (f"{kind}+{folder}/{kind}", "sink") for kind in LAKES}
        (folder / "connections.toml").write_text(
            "".join(
                f'[{name}]\nurl = "{url}"\ndirection = "{direction}"\ntopics = ["*"]\n'
                + ('tables = ["*"]\n' if url == db.url else "")
                for name, (url, direction) in sections.items()
            )
        )
        stack.callback(self.stop_load)

    def attach(self, servers):
        self.servers = servers
        self.kafka = self.stack.enter_context(ottla.connect(servers))
        (logs := self.folder / f"logs-{servers[-5:]}").mkdir()
        self.processes = self.stack.enter_context(Processes(servers, logs))
        self.workers, self.function = [self.start_worker(), self.start_worker()], None

    def start_worker(self):
        return self.processes.start("sql", "--serve", "--connections", self.folder / "connections.toml", *SHORT_SESSION)

    def restart_function(self):
        if self.function is not None:
            self.function.kill()
        self.function = subprocess.Popen([sys.executable, "-c", FUNCTION, self.servers, self.folder / "function"])
        self.processes.started.append(self.function)

    def create(self):
        sql = self.kafka.sql
        self.load()
        tables = "pgbench_accounts, pgbench_branches, pgbench_history, pgbench_tellers"
        sql(f"CREATE SOURCE CONNECTOR shop WITH (connection = 'shop', tables = '{tables}', partitions = 2)")
        eventually(lambda: len(sql("SHOW TABLES")) == 4, self.statuses, SECONDS)
        self.kill_owner("shop")  # during the copy
        sql(f"CREATE TABLE joined AS {JOIN}", run=False)
        for table in TABLES:
            own = {"dwh": f"table = 'copies.{table}', tasks = 2", **dict.fromkeys(LAKES, "commit = '3s'")}
            for name, options in own.items():
                sql(f"CREATE SINK CONNECTOR {table}_{name} WITH (connection = '{name}', source = '{table}', {options})")
        self.restart_function()

    def load(self):
        """Starts pgbench, or starts it again after a crash of Postgres."""
        if self.bench is None or self.bench.poll() is not None:
            words = "-n", "-c2", f"-R{suite.stress(50, 100)}", "-T100000", "-f", self.folder / "script.sql"
            command = self.db.server.command("pgbench", *words, database=self.db.name)
            self.bench = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def stop_load(self):
        if self.bench is not None:
            self.bench.kill()
            self.bench.wait()
        busy = "SELECT FROM pg_stat_activity WHERE application_name = 'pgbench'"
        eventually(lambda: self.db.server.process is None or not self.db(busy))

    def statuses(self):
        rows = [*self.kafka.sql("SHOW CONNECTORS"), *self.kafka.sql("SHOW QUERIES")]
        assert not [(row.name, row.reason) for row in rows if row.state == "paused"]
        return {row.name: row for row in rows}

    def owner(self, name):
        """Waits until a worker runs this connector or query, and returns it."""

        def find():
            for at, worker in enumerate(self.workers):
                if worker.poll() is not None:  # it has started while the only broker was down
                    assert "cannot reach the cluster" in worker.log.read_text()
                    self.workers[at] = self.start_worker()
            row = self.statuses()[name]
            return row.state == "running" and next((it for it in self.workers if f":{it.pid}" in row.worker), None)

        return eventually(find, self.statuses, SECONDS)

    def kill_owner(self, name):
        victim = self.owner(name)
        time.sleep(self.dice.uniform(0, 2))
        victim.kill()
        self.workers[self.workers.index(victim)] = self.start_worker()
        self.kills += 1

    def make_zombie(self, name):
        """Stops the owner until the other worker has taken over and has written."""
        zombie = self.owner(name)
        time.sleep(self.dice.uniform(0, 2))
        zombie.send_signal(signal.SIGSTOP)
        eventually(lambda: self.owner(name) is not zombie, self.statuses, SECONDS)
        written = self.statuses()[name].records_out
        eventually(lambda: self.statuses()[name].records_out > written, self.statuses, SECONDS)
        zombie.send_signal(signal.SIGCONT)
        self.zombies += 1

    def disturb(self, kills, *faults):
        """Spreads the other faults evenly among the kills."""
        names = ["shop", "shop", "joined", *(f"{table}_{kind}" for table in TABLES for kind in ("dwh", *LAKES))]
        for number in range(kills):
            self.load()
            self.kill_owner(self.dice.choice(names))
            if number % 3 == 0:
                self.restart_function()
            if number % 6 == 1:
                self.make_zombie(self.dice.choice(names))
            for fault in faults[number * len(faults) // kills : (number + 1) * len(faults) // kills]:
                fault()

    def crash_postgres(self):
        self.db.server.crash()
        self.db.server.start()
        self.stop_load()

    def add_column(self, name):
        self.db(f"ALTER TABLE pgbench_accounts ADD {name} bigint")
        self.db(f"UPDATE pgbench_accounts SET {name} = abalance * 1000000000::bigint WHERE aid % 50 = 0")

    def check(self):
        self.stop_load()
        eventually(lambda: "joined_save" in self.statuses())
        for name in ["shop", *(row.name for row in self.kafka.sql("SHOW CONNECTORS"))]:
            self.kafka.connector(name).wait(SECONDS)
        assert not any(row.bad for row in self.statuses().values())
        for table, (key, select) in TABLES.items():
            wanted = self.rows(f"{select} ORDER BY 1")
            assert len(wanted) > 20
            assert self.rows(f"SELECT * FROM copies.{table} ORDER BY 1") == wanted
            urls = [f"{kind}+{self.folder}/{kind}/{table}" for kind in LAKES]
            if table == "joined":
                urls.append(f"jsonl+{self.folder}/function")
            for url in urls:
                assert readers.read_table(url, [key]) == wanted, url
                if not url.startswith("delta"):  # these have each change once, and none is missing
                    changes = [tuple(row.values()) for row in readers.read(url, f"{key}, _offset")]
                    assert len(changes) == len(set(changes)), url
                    if table != "joined":  # compaction may have thinned that topic
                        assert len(changes) == sum(1 for _ in self.kafka.topic(table).read()), url
        counts = {name: row.records_out for name, row in self.statuses().items() if name in ("shop", "joined")}
        print(f"\nthe targets are exact after {self.kills} kills and {self.zombies} zombies; records: {counts}")

    def rows(self, select):
        """Reads with psql, which does not share the sink's library."""
        return [json.loads(line) for line in self.db.server.psql(f"SELECT to_json(t) FROM ({select}) t", self.db.name)]


@pytest.fixture
def pipeline(db, tmp_path):
    with contextlib.ExitStack() as stack:
        yield Pipeline(stack, db, tmp_path)


def test_every_target_equals_the_database_under_faults_and_after_a_move(pipeline, tmp_path):
    settings = NODES | {"default.replication.factor": 3, "min.insync.replicas": 2}
    nodes = pipeline.stack.enter_context(StaticFleet(tmp_path / "nodes", settings))
    pipeline.attach(nodes.address)
    pipeline.create()

    def crash_node():
        nodes[pipeline.dice.choice([1, 2, 3])].restart(signal.SIGKILL)

    crashes = [pipeline.crash_postgres, crash_node] * suite.stress(1, 4)
    pipeline.disturb(KILLS, crashes[0], lambda: pipeline.add_column("bonus"), *crashes[1:])
    pipeline.check()

    target = pipeline.stack.enter_context(ottla.Cluster(settings=NODES))
    pipeline.load()
    mirror = ottla.Mirror(pipeline.kafka, target)
    with mirror.start():
        pipeline.kill_owner("shop")
        pipeline.processes.__exit__()  # with open transactions and unfinished steps
        mirror.promote()
    pipeline.attach(target.bootstrap_servers)
    pipeline.restart_function()
    pipeline.disturb(suite.stress(1, 5), lambda: pipeline.add_column("malus"))
    pipeline.check()


@pytest.mark.long
def test_every_target_equals_the_database_on_apache_kafka(pipeline, tmp_path):
    apache = ApacheKafka(fetched.get("tools"), tmp_path / "kafka", NODES)
    pipeline.attach(pipeline.stack.enter_context(apache))
    pipeline.create()

    def crash_broker():
        apache.process.kill()
        apache.process.wait()
        apache.__enter__()

    pipeline.disturb(suite.stress(3, 10), pipeline.crash_postgres, lambda: pipeline.add_column("bonus"), crash_broker)
    pipeline.check()
