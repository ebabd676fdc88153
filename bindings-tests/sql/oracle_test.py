"""A continuous query gives what DuckDB answers to the same SELECT over all records that were neither late nor bad.

Each case has a random query, random records, batches, idle partitions, snapshots and crashes. --count says how many
cases run, and --seed with which they begin.
"""

import collections
import itertools
import json
import random

import engine
import pytest
import suite
from engine import GRACE, START, Batch, Record
from ottla.sql import database
from ottla.sql.runtime.watermarks import NEVER
from random_queries import Queries

pytestmark = [pytest.mark.thorough, pytest.mark.not_sanitized("it is slow there, and formats_test.py runs the decoder")]

PARTITIONS = 2
FIRST = suite.options.seed
SEEDS = range(FIRST, FIRST + suite.count(60, 2000))

NEAR = "a.k = b.k AND b.ts BETWEEN a.ts - INTERVAL 5 SECOND AND a.ts + INTERVAL 8 SECOND"
# Few random queries have these combinations.
CHOSEN = {
    "fold": "SELECT k, sum(v), count(DISTINCT v) FROM a GROUP BY k HAVING count(*) % 3 > 0",
    "inner_join": f"SELECT a.id, b.id AS other FROM a JOIN b ON {NEAR}",
    "left_join": f"SELECT a.id, b.id AS other FROM a LEFT JOIN b ON {NEAR}",
    "as_of": "SELECT a.id, p.v FROM a ASOF LEFT JOIN prices p ON a.k = p.id AND a.ts >= p.rowtime",
    "groups_of_a_table": "SELECT k, min(v), count(*) FROM t GROUP BY k",
    "foreign_key": "SELECT t.id, u.v FROM t LEFT JOIN u ON t.k = u.id",
    "final_sessions": "SELECT k, window_start, count(*) FROM session(a, ts, k, INTERVAL 4 SECOND) GROUP BY ALL",
    "final_windows_of_a_join": f"""WITH w AS (SELECT a.ts, b.v FROM a LEFT JOIN b ON {NEAR})
        SELECT window_end, count(*), sum(v) FROM tumble(w, ts, INTERVAL 3 SECOND) GROUP BY ALL""",
    "all_windows": """SELECT k, sum(n) FROM
        (SELECT k, window_end, count(*) AS n FROM tumble(a, ts, INTERVAL 3 SECOND) GROUP BY ALL) GROUP BY k""",
}

Committed = collections.namedtuple("Committed", "ends watermark skipped late")


def make_log(rng, relation, partition):
    records, now = [], START
    for offset in range(rng.randint(10, 40)):
        now += rng.choice([0, 500, 1000, 3000])
        time = now - rng.choice([0, 0, 0, 1000, GRACE, GRACE + 500, 20_000])
        fields = {"k": rng.choice([None, 0, 1, 2, 3]), "v": rng.choice([None, *range(10)])}
        if relation.kind == "table":
            key = rng.randrange(4) * PARTITIONS + partition
            value = None if rng.random() < 0.2 else json.dumps(fields)
        else:
            key = offset * PARTITIONS + partition
            text = "x" if rng.random() < 0.03 else str(rng.randrange(10))
            value = json.dumps(
                {**fields, "id": key, "s": text, "l": rng.sample(range(9), rng.randrange(3)), "ts": time}
            )
        records.append(Record(partition, offset, time, str(key), "{" if rng.random() < 0.02 else value))
    return records


def batches(logs, starts, ends):
    records = collections.defaultdict(list)
    for (name, partition), log in logs.items():
        records[name] += log[starts[name, partition] : ends[name, partition]]
    return {name: Batch(some) for name, some in records.items() if some}


def recover(run, logs, snapshot, journal):
    """Loads the snapshot and replays the committed steps after it, merged wherever that is allowed."""
    run.pipeline.close()
    run.restart()
    directory, saved, position = snapshot
    if saved:
        run.pipeline.load(directory, saved)
    skipped = []
    for step, following in itertools.zip_longest(journal, journal[1:]):
        skipped += step.skipped
        if following is None or following.late:
            for replayed in run.pipeline.run(batches(logs, position, step.ends), step.watermark, replay=skipped):
                assert replayed.output is None and not replayed.dead_letters
            position, skipped = step.ends, []


def run_randomly(rng, run, logs):
    """Returns all committed steps, and the number of crashes."""
    position = dict.fromkeys(logs, 0)
    snapshot, journal, history, crashes = (None, None, position), [], [], 0
    while not history or history[-1].watermark != engine.END_OF_TIME:
        marks = run.pipeline.watermarks.by_partition
        ends = {
            key: len(log) if key[0] == "dim" else min(len(log), position[key] + rng.choice([0, 1, 4, 12, 25]))
            for key, log in logs.items()
        }
        marks.update({key: max(marks[key], max(marks.values()) - 3_000_000) for key in marks if rng.random() < 0.04})
        is_read = all(position[key] == len(log) for key, log in logs.items())
        (step,) = run.pipeline.run(batches(logs, position, ends), engine.END_OF_TIME if is_read else NEVER)
        if rng.random() < 0.15:  # before its transaction is committed
            crashes += 1
            recover(run, logs, snapshot, journal)
            continue
        run.commit(step)
        position = ends
        journal.append(Committed(ends, step.watermark, step.skipped, step.late))
        history.append(journal[-1])
        if rng.random() < 0.25:
            directory = f"{run.directory}/{len(history)}"
            snapshot, journal = (directory, json.loads(json.dumps(run.pipeline.save(directory))), position), []
    return history, crashes


def good_records(run, logs, history, source):
    """Checks the source's dead letters, and returns its other records."""
    name, good = source.relation.name, []
    for partition in range(PARTITIONS):
        mark, start = NEVER, 0
        for step in history:
            for record in logs[name, partition][start : step.ends[name, partition]]:
                kind, _ = run.dead.get((name, partition, record.offset), (None, None))
                if record.value == "{" or kind == "bad":
                    assert kind == "bad" and (record.value == "{" or '"s": "x"' in record.value)
                    continue
                is_behind = source.watermark_spec.is_required and record.timestamp * 1000 < mark
                assert kind != "late" or is_behind, "a record is late only if it is below the query's watermark"
                if kind != "late":
                    good.append(record)
            mark, start = step.watermark, step.ends[name, partition]
    return good


def batch_answer(db, sql, tables):
    for name, records in tables.items():
        relation, shape = engine.RELATIONS[name], dict(engine.RELATIONS[name].columns)
        if name == "prices":  # ASOF sees each version, and a tombstone as one without values
            versions = {(record.key, record.timestamp): record for record in records}.values()
            rows = [
                {**json.loads(record.value or "{}"), "id": record.key, "rowtime": record.timestamp}
                for record in versions
            ]
            shape["rowtime"] = "TIMESTAMP"
        elif relation.kind == "table":
            last = {record.key: record.value for record in records}
            rows = [{**json.loads(value), "id": key} for key, value in last.items() if value]
        else:
            rows = [json.loads(record.value) for record in records]
        items = ", ".join(
            f"epoch_ms(r.{column}) AS {column}" if type == "TIMESTAMP" else f"r.{column}"
            for column, type in shape.items()
        )
        structure = json.dumps([shape]).replace("TIMESTAMP", "BIGINT")
        parsed = f"SELECT unnest(from_json('{json.dumps(rows)}', '{structure}')) AS r"
        db.execute(f"CREATE OR REPLACE TABLE {name} AS SELECT {items} FROM ({parsed})")
    # DuckDB may cast a row before a join drops it, where the query has dropped it first and so has not raised.
    sql = sql.replace("s::BIGINT AS v", "try(s::BIGINT) AS v")
    return sorted(row for (row,) in db.execute(f"SELECT row(*COLUMNS(*))::VARCHAR FROM ({sql})").fetchall())


@pytest.fixture(scope="module")
def db():
    with database.connect() as connection:
        connection.execute("SET threads = 1")
        yield connection


def check(rng, sql, is_final, db, directory):
    print(sql)
    plan = engine.plan(sql, final=is_final)
    logs = {
        (source.relation.name, partition): make_log(rng, source.relation, partition)
        for source in plan.sources
        for partition in range(PARTITIONS)
    }
    run = engine.Run(plan, directory, PARTITIONS)
    history, crashes = run_randomly(rng, run, logs)
    run.pipeline.close()

    expected = batch_answer(
        db, sql, {source.relation.name: good_records(run, logs, history, source) for source in plan.sources}
    )
    assert run.rows() == expected, "the result differs from the batch answer"
    stages = [stage.rule for stage in plan.stages if stage.rule not in ("map", "source")]
    return {"rows": len(expected), "crashes": crashes, "stages": stages}


@pytest.mark.parametrize("seed", suite.in_tiers(SEEDS, quick=10, in_ci=30))
def test_a_random_query_equals_its_batch_answer(seed, db, tmp_path, record_testsuite_property):
    rng = random.Random(seed)
    queries = Queries(rng, is_final=rng.random() < 0.4)
    sql = queries.query()
    record_testsuite_property(
        "case", json.dumps(check(rng, sql, queries.is_final and queries.has_closed, db, tmp_path))
    )


@pytest.mark.parametrize("name", CHOSEN)
def test_a_chosen_query_equals_its_batch_answer(name, db, tmp_path):
    for seed in SEEDS[::50]:
        check(random.Random(seed), CHOSEN[name], name.startswith("final"), db, tmp_path / str(seed))
