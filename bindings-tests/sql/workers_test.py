"""Workers as processes, which are killed, paused and ended while records flow.

`make stress-sql-faults` kills more workers and leaders, and limits a take-over as an idle machine allows.
"""

import contextlib
import os
import random
import signal
import subprocess
import sys
import threading
import time

import ottla
import pytest
import suite
from harness.fleet import StaticFleet
from harness.node import PROGRAM
from harness.waiting import eventually
from ottla.sql.runtime import snapshot
from ottla.sql.runtime.catalog import Catalog
from ottla.sql.runtime.worker import Worker
from shop import SECONDS, Shop, state_keys, stream

pytestmark = pytest.mark.thorough

SESSION_SECONDS = 6
ANY_STATE = "starting", "recovering", "running"
KILLS = suite.count(3, 100)
TAKE_OVER_SECONDS = suite.stress(30, 10)

WORKER = """
import logging, sys, ottla
from ottla.sql.runtime.worker import Worker
logging.basicConfig(level=logging.INFO, format="%(asctime)s %(process)d %(levelname)s %(message)s")
with ottla.connect(sys.argv[1], timeout=0, settings=dict(one.split("=") for one in sys.argv[2:])) as kafka:
    Worker(kafka).run()
"""
EAGER_WORKER = f"import ottla.sql.runtime.task; ottla.sql.runtime.task._SNAPSHOT_AGE_SECONDS_MAX = 0.3{WORKER}"
SHORT_SESSION = "session.timeout.ms=1500", "heartbeat.interval.ms=200"


@pytest.fixture
def spawn(tmp_path):
    """Starts a Python program, by default a worker."""
    started = []

    def start(servers, *settings, program=WORKER):
        command = [sys.executable, "-c", program, servers, *settings]
        started.append(subprocess.Popen(command, cwd="/", env={**os.environ, "TMPDIR": str(tmp_path)}))
        return started[-1]

    yield start
    for process in started:
        process.kill()
        process.wait()


def owners(catalog, states=("running",)):
    """For each task, the id of the process that has last said that it runs it, or None."""
    catalog.refresh()
    found = {}
    for query in filter(lambda definition: definition.is_query, catalog.definitions()):
        statuses = catalog.statuses(query)
        for index in range(query.options.tasks):
            is_running = statuses.get(index, {}).get("state") in states
            found[query.name, index] = int(statuses[index]["worker"].rpartition(":")[2]) if is_running else None
    return found


def await_owners(catalog, *processes):
    pids = {process.pid for process in processes}
    eventually(lambda: set(owners(catalog).values()) <= pids, f"only {pids} run tasks")


@contextlib.contextmanager
def flowing(shop):
    stopping, errors = threading.Event(), []

    def send():
        try:
            while not stopping.wait(shop.random.uniform(0.05, 0.4)):
                shop.send(30)
        except Exception as error:
            errors.append(error)

    sender = threading.Thread(target=send)
    sender.start()
    try:
        yield
    finally:
        stopping.set()
        sender.join()
    assert not errors


@pytest.mark.slow
def test_killed_workers_and_leaders_lose_and_double_nothing(tmp_path, spawn):
    """Each round kills workers and a leader at once. The session timeout is the one that Kafka's defaults allow."""
    seed = random.randrange(1 << 32)
    print(f"seed {seed}")
    choice = random.Random(seed)
    settings = {"min.insync.replicas": 2, "default.replication.factor": 3}
    with StaticFleet(tmp_path / "nodes", settings) as nodes, ottla.connect(nodes.address) as kafka:
        shop, catalog = Shop(kafka, run=False, seed=seed), Catalog(kafka)
        workers = [spawn(nodes.address) for _ in range(min(4, max(2, KILLS - 1)))]
        shop.send()
        shop.wait()
        await_owners(catalog, *workers)
        topics = [
            "orders",
            "big",
            *(snapshot.topic_of(definition) for definition in catalog.definitions() if definition.is_query),
        ]

        def is_in_sync():
            metadata = kafka.admin.send_request("Metadata", {"topics": None})
            return all(
                len(partition["isrNodes"]) == 3 for topic in metadata["topics"] for partition in topic["partitions"]
            )

        worker_kills, leader_kills, seconds = 0, 0, {False: [], True: []}
        with flowing(shop):
            while worker_kills + leader_kills < KILLS:
                eventually(is_in_sync, "all replicas are in sync")
                leader = choice.choice(kafka.topic(choice.choice(topics)).partitions()).leader
                found = kafka.admin.send_request(
                    "FindCoordinator", {"keyType": 0, "coordinatorKeys": ["_ottla_sql_workers"]}
                )
                is_coordinator = leader == found["coordinators"][0]["nodeId"]
                busy = set(owners(catalog, ANY_STATE).values())
                workers.sort(key=lambda worker: (worker.pid not in busy, choice.random()))
                victims, workers = workers[:3], workers[3:]
                shop.send(30)
                time.sleep(choice.uniform(0, 0.04))  # the steps for these orders are under way
                killed = time.monotonic()
                for victim in victims:
                    assert victim.poll() is None
                    victim.kill()
                nodes.kill(leader)
                workers += [spawn(nodes.address, program=choice.choice([WORKER, EAGER_WORKER])) for _ in victims]
                nodes.start(leader)
                worker_kills, leader_kills = worker_kills + len(victims), leader_kills + 1
                if leader_kills % 4 == 0 and worker_kills + leader_kills < KILLS:  # the next round hits the recoveries
                    pids = {worker.pid for worker in workers}
                    eventually(lambda pids=pids: set(owners(catalog, ANY_STATE).values()) <= pids, "all tasks start")
                else:
                    await_owners(catalog, *workers)
                    seconds[is_coordinator].append(round(time.monotonic() - killed, 1))
                    shop.wait()  # so each task has new steps to lose in the next round
        shop.check()
        print(
            f"{worker_kills} workers and {leader_kills} leaders killed, {len(shop.orders)} orders; all tasks run again "
            f"after {sorted(seconds[False])} s, and after {sorted(seconds[True])} s if the group lost its coordinator"
        )
        for worker in workers:
            worker.terminate()
        assert [worker.wait(SECONDS) for worker in workers] == [0] * len(workers)
    assert all(duration < TAKE_OVER_SECONDS for duration in seconds[False])
    # A new coordinator starts all sessions anew, also those of the killed workers.
    assert all(duration < TAKE_OVER_SECONDS + SESSION_SECONDS for duration in seconds[True])


def test_a_source_is_compacted_while_the_worker_is_down(kafka, servers, spawn):
    compacted = {"segment.ms": 1, "min.cleanable.dirty.ratio": 0}
    shop = Shop(kafka, ["countries"], run=False, customers=compacted)
    worker = spawn(servers, *SHORT_SESSION)
    shop.send(150)
    shop.wait()
    worker.kill()
    assert "step" in state_keys(kafka, "countries")
    read = {(record.partition, record.offset) for record in kafka.topic("customers").read()}

    shop.send(300)
    time.sleep(0.01)  # longer than segment.ms
    shop.send(90)  # this rolls them

    def is_compacted():
        left = read & {(record.partition, record.offset) for record in kafka.topic("customers").read()}
        return len(left) < len(read) / 4

    eventually(is_compacted, "most of what the query has read is removed")
    spawn(servers, *SHORT_SESSION)
    shop.check()


def test_a_paused_worker_wakes_up(kafka, servers, spawn):
    shop, catalog = Shop(kafka, ["seconds", "countries"], run=False), Catalog(kafka)
    zombie = spawn(servers, *SHORT_SESSION)
    await_owners(catalog, zombie)
    with flowing(shop):
        shop.wait()
        shop.send(30)
        time.sleep(random.uniform(0, 0.02))  # probably within a step
        zombie.send_signal(signal.SIGSTOP)
        successor = spawn(servers, *SHORT_SESSION)
        await_owners(catalog, successor)
        shop.wait()
        zombie.send_signal(signal.SIGCONT)
        group = kafka.group("_ottla_sql_workers")
        eventually(lambda: sum(bool(member.partitions) for member in group.members()) == 2, "both have slots")
        shop.wait()
        successor.terminate()
        assert successor.wait(SECONDS) == 0
        await_owners(catalog, zombie)
    shop.check()


OWNER = """
import sys, time, ottla
kafka = ottla.connect(sys.argv[1])
kafka.sql("CREATE OR REPLACE STREAM copied AS SELECT n FROM numbers").wait()
while "end" not in kafka.topics():
    time.sleep(0.05)
"""


def test_a_query_of_a_program_goes_to_the_workers_when_the_program_ends(kafka, servers, spawn):
    kafka.create_topic("numbers")
    kafka.sql("CREATE STREAM numbers (n BIGINT)")
    catalog = Catalog(kafka)
    worker = spawn(servers, *SHORT_SESSION)
    eventually(lambda: any(member.partitions for member in kafka.group("_ottla_sql_workers").members()), "it has slots")
    program = spawn(servers, program=OWNER)
    eventually(lambda: owners(catalog) == {("copied", 0): program.pid}, "the program runs its query")
    query = kafka.sql("CREATE OR REPLACE STREAM copied AS SELECT n FROM numbers", run=False)
    for n in range(5):
        kafka.topic("numbers", value="json").send({"n": n})
        query.wait(timeout=SECONDS)
    await_owners(catalog, program)
    kafka.create_topic("end")
    assert program.wait(SECONDS) == 0
    kafka.topic("numbers", value="json").send({"n": 5})
    query.wait(timeout=SECONDS)
    await_owners(catalog, worker)
    assert stream(kafka, "copied") == [{"n": n} for n in range(6)]


def test_a_worker_needs_only_the_documented_acls(tmp_path):
    with ottla.Cluster(secure=True, group_initial_rebalance_delay_ms=0) as cluster:

        def run(*words):
            options = ["--bootstrap-server", cluster.bootstrap_servers, "--command-config", cluster.config]
            subprocess.run([PROGRAM, *words, *options], cwd=tmp_path, check=True, capture_output=True, timeout=SECONDS)

        def allow(kind, name, *operations):
            for operation in operations:
                run("acl", "allow", "worker", operation, kind, name)

        cluster.topic("numbers").send_many([b'{"n": 1}', b"bad"])
        run("user", "add", "worker")
        with ottla.connect(config=tmp_path / "worker.properties") as kafka:
            with pytest.raises(ottla.Error, match="AUTHORIZATION_FAILED"):
                Worker(kafka).run()
            allow("topic", "_ottla_sql*", "create", "read", "write", "delete")
            allow("group", "_ottla_sql*", "read", "delete")
            allow("transactional-id", "_ottla_sql*", "write")
            allow("topic", "numbers", "read")
            allow("topic", "total", "create", "write", "describe-configs")
            kafka.sql("CREATE STREAM numbers (n INT)")
            query = kafka.sql("CREATE TABLE total AS SELECT sum(n) AS total FROM numbers", run=False)
            with contextlib.closing(Worker(kafka)) as worker:
                threading.Thread(target=worker.run).start()
                with pytest.raises(ottla.Error, match="paused: TOPIC_AUTHORIZATION_FAILED.*total_dead_letters"):
                    query.wait()
                allow("topic", "total_dead_letters", "create", "write")
                kafka.sql("RESUME total", run=False)
                query.wait()
                kafka.sql("DROP TABLE total")
        assert stream(cluster, "total")[-1] == {"total": 1}
