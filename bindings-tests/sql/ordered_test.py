"""With default settings, ordered records are never late, and the result is the batch answer over all of them.

A random case is a chain of queries in a cluster. Its records are a backlog, or come while it runs: one source after
the other, or one partition after the other. --count says how many cases run, and --seed with which they begin.
"""

import collections
import dataclasses
import json
import random
import time

import engine
import pytest
import suite
from engine import START
from oracle_test import batch_answer
from ottla.sql import database
from random_queries import Queries

pytestmark = [pytest.mark.thorough, pytest.mark.filterwarnings("ignore::RuntimeWarning")]

PARTITIONS = 3
SEEDS = range(suite.options.seed, suite.options.seed + suite.count(8, 100))
DECLARATIONS = [
    *(
        f"CREATE STREAM {name} (id BIGINT, k BIGINT, v BIGINT, s VARCHAR, l BIGINT[], ts TIMESTAMP) "
        f"WITH (timestamp = 'ts', timestamp_unit = 'ms', partitions = {PARTITIONS})"
        for name in "ab"
    ),
    *(
        f"CREATE TABLE {name} (id BIGINT PRIMARY KEY, k BIGINT, v BIGINT) WITH (key_format = 'json')"
        for name in ("t", "u", "dim", "prices")
    ),
]
Sent = collections.namedtuple("Sent", "partition timestamp key value")


class Chains(Queries):
    """Some streams of a query are the results of other queries, which mix their partitions."""

    def __init__(self, rng, is_final):
        super().__init__(rng, is_final)
        self.selects, self.statements = {}, []

    def stream(self, depth):
        if depth > 0:
            return super().stream(depth)
        select = super().stream(0)
        while self._random.random() < 0.6:
            name = f"c{len(self.selects)}"
            options, key = self._pick(("", "PARTITION BY k"), ("", "PARTITION BY v"), ("WITH (partitions = 1)", ""))
            self.selects[name] = select
            self.statements.append(f"CREATE STREAM {name} {options} AS {select} {key}")
            select = f"SELECT id, k, v, ts FROM {name}"
        return select


def make_records(rng, name):
    """Those of a stream span about ten minutes, and are in the order of time."""
    records, now = [], START
    for at in range(400 if name in "ab" else 12):
        now += rng.choice([0, 500, 1000, 5000]) * (1 if name in "ab" else 30)
        fields = {"k": rng.choice([None, 0, 1, 2, 3]), "v": rng.choice([None, *range(10)])}
        if name in "ab":
            value = {**fields, "id": at, "s": str(rng.randrange(10)), "l": rng.sample(range(9), 2), "ts": now}
            records.append(Sent(rng.randrange(PARTITIONS), now, str(at), json.dumps(value)))
        else:
            records.append(Sent(0, now, str(rng.randrange(4)), json.dumps(fields)))
    return records


def send(kafka, name, records):
    for record in records:
        kafka.topic(name).send(
            record.value.encode(), key=record.key, partition=record.partition, timestamp=record.timestamp
        )
    kafka.flush()


@pytest.mark.parametrize("seed", suite.in_tiers(SEEDS, quick=0, in_ci=4))
def test_a_random_chain_over_ordered_records_equals_its_batch_answer(kafka, seed):
    rng = random.Random(seed)
    chains = Chains(rng, is_final=rng.random() < 0.4)
    select = chains.closed(2) if chains.is_final else chains._pick(lambda: chains._windows(2), lambda: chains.stream(1))
    derived = {name: dataclasses.replace(engine.RELATIONS["a"], name=name) for name in chains.selects}
    plan = engine.plan(select, final=chains.is_final, relations={**engine.RELATIONS, **derived})
    last = f"CREATE OR REPLACE {plan.kind} result {{}} AS {select} {'EMIT FINAL' if chains.is_final else ''}"
    # Where output waits for the watermark, partitions may be only the grace of five seconds apart.
    pace = rng.choice(["backlog", "sources"] if plan.delays else ["backlog", "sources", "partitions"])
    print(pace, *chains.statements, last, sep=";\n")
    kafka.sql(";".join(DECLARATIONS))
    records = {name: make_records(rng, name) for name in engine.RELATIONS}
    for name in records if pace == "backlog" else records.keys() - set("ab"):
        send(kafka, name, records[name])
    *_, query = [kafka.sql(statement) for statement in (*chains.statements, last.replace("{}", ""))]
    for name in rng.sample("ab", 2) if pace != "backlog" else ():
        for at in range(PARTITIONS) if pace == "partitions" else [None]:
            send(kafka, name, [record for record in records[name] if at in (None, record.partition)])
            time.sleep(1.3)  # longer than `idle`
    query.wait()
    assert query.status().late == 0, "a record is late"

    kafka.sql(last.replace("{}", "WITH (max_delay = '0s')")).wait()  # the clock ends all windows and joins
    common = ", ".join(f"{name} AS ({sql})" for name, sql in chains.selects.items())
    with database.connect() as db:
        expected = batch_answer(db, f"{common and 'WITH'} {common} FROM ({select})", records)
    assert sorted(kafka.sql("SELECT row(*COLUMNS(*))::VARCHAR AS text FROM result")["text"]) == expected


def declare_events(kafka, name, count, seconds, partitions):
    """Sends records that are so many seconds apart."""
    options = f"timestamp = 'ts', timestamp_unit = 'ms', partitions = {partitions}"
    kafka.sql(f"CREATE STREAM {name} (id BIGINT, ts TIMESTAMP) WITH ({options})")
    records = ({"id": at, "ts": START + 1000 * seconds * at} for at in range(count))
    kafka.topic(name, value="json").send_many(records, key="id")


@pytest.mark.parametrize("options, key", [("", "PARTITION BY id % 7"), ("WITH (partitions = 1)", "")])
def test_a_backlog_through_a_chain_gives_the_batch_answer(kafka, options, key):
    declare_events(kafka, "events", 200_000, 1, 6)
    kafka.sql(f"CREATE STREAM mixed {options} AS FROM events {key}")
    hours = "AS SELECT window_start, count(*) AS n FROM tumble(mixed, ts, INTERVAL 1 HOUR) GROUP BY ALL"
    changes = kafka.sql(f"CREATE TABLE changes {hours}")
    changes.wait()
    final = kafka.sql(f"CREATE STREAM final {hours} EMIT FINAL")  # it comes when its source is complete
    final.wait()
    assert (changes.status().late, final.status().late) == (0, 0), "a record is late"
    assert sum(changes.rows()["n"]) == 200_000 and sorted(final) == sorted(changes)[:-1]
    assert "waits until the queries that write mixed reach the watermark" in final.status().waits_for


def test_a_chain_waits_for_the_slowest_source_of_its_first_query(kafka):
    declare_events(kafka, "fast", 130, 1, 1)
    declare_events(kafka, "slow", 0, 1, 1)
    kafka.sql("CREATE STREAM mixed WITH (partitions = 1) AS FROM fast UNION ALL FROM slow")
    minutes = "SELECT count(*) AS n FROM tumble(mixed, ts, INTERVAL 1 MINUTE) GROUP BY window_end EMIT FINAL"
    query = kafka.sql(f"CREATE STREAM minutes AS {minutes}")
    query.wait()
    kafka.topic("slow", value="json").send_many({"ts": START + 1000 * at} for at in range(130))
    query.wait()
    assert query.status().late == 0, "a record is late"
    assert list(query) == [(120,), (120,)]


@pytest.mark.parametrize("join", ["JOIN", "LEFT JOIN"])
def test_a_source_that_comes_slowly_loses_no_partner(kafka, join):
    declare_events(kafka, "orders", 60, 10, 2)
    declare_events(kafka, "payments", 0, 10, 2)
    query = kafka.sql(
        f"CREATE STREAM paid AS SELECT o.id, p.ts FROM orders o {join} payments p WITHIN 1 HOUR ON o.id = p.id"
    )
    query.wait()
    time.sleep(1.3)  # longer than `idle`
    for at in range(2):
        payments = ({"id": id, "ts": START + 10_000 * id} for id in range(30 * at, 30 * at + 30))
        kafka.topic("payments", value="json").send_many(payments, key="id")
        query.wait()
    for name in ("orders", "payments"):
        kafka.sql(f"INSERT INTO {name} VALUES (NULL, '2024-01-01')")
    query.wait()
    assert sorted(row.id for row in query if row.ts) == list(range(60)) and query.status().late == 0


@pytest.mark.parametrize("tasks", [1, 2])
def test_neither_a_restart_nor_a_silent_task_holds_the_watermark_of_a_chain(kafka, tasks):
    declare_events(kafka, "events", 0, 1, 2)
    for at in range(130):
        kafka.topic("events", value="json").send({"ts": START + 1000 * at}, partition=0)
    copy = f"CREATE OR REPLACE STREAM copy WITH (tasks = {tasks}) AS FROM events"
    kafka.sql(copy).wait()
    kafka.sql(f"{copy} WHERE id ISNULL")
    minutes = "SELECT count(*) AS n FROM tumble(copy, ts, INTERVAL 1 MINUTE) GROUP BY window_end EMIT FINAL"
    query = kafka.sql(f"CREATE STREAM minutes AS {minutes}")
    query.wait()
    assert list(query) == [(60,), (60,)]


def test_an_as_of_join_does_not_wait_for_a_table_that_never_changes(kafka):
    kafka.sql(
        "CREATE TABLE prices (item VARCHAR PRIMARY KEY, price INT); CREATE STREAM sales (item VARCHAR);"
        "INSERT INTO prices (item, price, rowtime) VALUES ('tea', 3, '2024-01-01');"
        "INSERT INTO sales (item, rowtime) VALUES ('tea', '2024-02-01'), ('tea', '2024-03-01')"
    )
    query = kafka.sql(
        "CREATE STREAM priced AS SELECT price FROM sales s ASOF JOIN prices p ON s.item = p.item AND s.rowtime "
        ">= p.rowtime"
    )
    query.wait()
    assert list(query) == [(3,)]
