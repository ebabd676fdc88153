"""Under kills, stopped zombies and crashes of PostgreSQL, a topic has exactly the changes that a trigger has logged."""

import collections
import contextlib
import itertools
import random
import signal
import threading
import time

import psycopg
import pytest
import suite
from harness.waiting import eventually
from processes import Processes

KEYS = 45_000  # a copy takes three steps
SCHEMA = f"""
CREATE SEQUENCE versions;
CREATE TABLE orders (id int PRIMARY KEY, version bigint);
CREATE TABLE log (number bigserial, id int, version bigint);
INSERT INTO orders SELECT generate_series(1, {KEYS}), 0;
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  IF TG_OP <> 'INSERT' AND OLD.id IS DISTINCT FROM NEW.id THEN INSERT INTO log (id) VALUES (OLD.id); END IF;
  IF TG_OP <> 'DELETE' THEN INSERT INTO log (id, version) VALUES (NEW.id, NEW.version); END IF;
  RETURN NULL;
END $$;
CREATE TRIGGER note AFTER INSERT OR UPDATE OR DELETE ON orders FOR EACH ROW EXECUTE FUNCTION note()"""
WRITES = [
    "INSERT INTO orders VALUES ({0}, nextval('versions')) ON CONFLICT DO NOTHING",
    "UPDATE orders SET version = nextval('versions') WHERE id BETWEEN {0} AND {0} + 20",
    "UPDATE orders SET id = {1}, version = nextval('versions') WHERE id = {0}",
    "DELETE FROM orders WHERE id = {0}",
    "SELECT pg_sleep(0.03)",  # so that transactions commit in another order than they began
]


def write(db, seed, stopping):
    chance = random.Random(seed)
    while not stopping.wait(0.01):
        with contextlib.suppress(psycopg.OperationalError, psycopg.errors.UniqueViolation), db.connect() as session:
            while not stopping.is_set():
                for sql in chance.choices(WRITES, k=4):
                    session.execute(sql.format(*(chance.randrange(100) * KEYS // 100 for _ in range(2))))
                session.commit()


def wait_for_a_step(kafka, source):
    before = kafka.topic("orders").partitions()
    eventually(lambda: kafka.topic("orders").partitions() != before, source.log.read_text)


@pytest.mark.thorough
def test_the_topic_has_each_change_once_and_no_key_goes_back_in_time(cluster, kafka, db, postgres, tmp_path):
    db(SCHEMA)
    seed, stopping = random.randrange(2**32), threading.Event()
    chance, words = random.Random(seed), ("source", db.url, "orders", "--partitions=3")
    print("seed", seed)
    writers = [threading.Thread(target=write, args=(db, seed + at, stopping)) for at in (1, 2)]
    with Processes(cluster.bootstrap_servers, tmp_path) as processes, contextlib.ExitStack() as stack:
        processes.run(*words, "--once")
        for writer in writers:
            writer.start()
            stack.callback(writer.join)
        stack.callback(stopping.set)
        source, zombie = processes.start(*words), None
        faults = itertools.cycle(["stop", "rewrite", "kill", "crash", "huge", "kill"])
        for fault in itertools.islice(faults, suite.count(6, 60)):
            wait_for_a_step(kafka, source)
            time.sleep(chance.uniform(0, 0.3))
            if fault == "crash":
                postgres.crash()
                postgres.start()
                continue
            if fault == "rewrite":  # the next process copies the table again
                db("VACUUM FULL orders")
            if fault == "huge":
                db("BEGIN; LOCK orders; UPDATE orders SET version = nextval('versions'); COMMIT")
            if zombie is not None and chance.random() < 0.5:
                zombie.send_signal(signal.SIGCONT)
                time.sleep(0.2)
            if fault == "stop" and zombie is not None:
                zombie.kill()
            source.send_signal(signal.SIGSTOP if fault == "stop" else signal.SIGKILL)
            zombie, source = source if fault == "stop" else zombie, processes.start(*words)
        zombie.send_signal(signal.SIGCONT)
        stack.close()
        processes.run(*words, "--once")

    written, logged, last = collections.defaultdict(list), collections.defaultdict(list), {}
    for record in kafka.topic("orders", key="json", value="registry").read():
        key, version = record.key, record.value and record.value["version"]
        if dict(record.headers)["ottla.source.op"] == b"copy":
            assert version == last.get(key, 0), f"the copy of row {key} is not its last change"
        else:
            written[key].append(version)
        last[key] = version
    for key, version in db("SELECT id, version FROM log ORDER BY number"):
        logged[key].append(version)
    wrong = [key for key in written.keys() | logged.keys() if written[key] != logged[key]]
    assert not wrong, f"row {wrong[0]} has the changes {written[wrong[0]]}, not {logged[wrong[0]]}"
    assert {key: it for key, it in last.items() if it is not None} == dict(db("SELECT * FROM orders"))
    print(sum(map(len, logged.values())), "changes")
