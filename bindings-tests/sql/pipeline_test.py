"""When a pipeline writes, what it keeps, and what it does with records that raise."""

import dataclasses
import itertools

import duckdb
import engine
import pytest
from engine import START
from ottla.sql.model import SECOND, Column
from ottla.sql.runtime.pipeline import Paused
from ottla.sql.runtime.watermarks import NEVER, Watermarks, thinned

pytestmark = [pytest.mark.not_sanitized("it is slow there, and formats_test.py runs the decoder"), pytest.mark.thorough]

TEN = "tumble(a, ts, INTERVAL 10 SECOND)"
SESSIONS = "session(a, ts, k, INTERVAL 3 SECOND)"
NEAR = "a.k = b.k AND b.ts BETWEEN a.ts AND a.ts + INTERVAL 5 SECOND"


@pytest.fixture
def start(tmp_path):
    return lambda sql, partitions=1, **how: engine.Run(engine.plan(sql, **how), tmp_path, partitions)


@pytest.mark.parametrize("aggregate", ["sum(v)", "mode(v)"])
def test_a_window_is_final_when_all_partitions_have_reached_its_end(start, aggregate):
    run = start(f"SELECT {aggregate}, second(window_end) FROM {TEN} GROUP BY window_end", partitions=2, final=True)
    assert run.send("a", {"v": 7, "ts": 9.999}, {"ts": 60}) == []
    assert run.send("a", {"ts": 13.999}, partition=1) == []
    assert run.pipeline.waits_for() == (
        "the window that ends at 2023-11-14 22:14:10 waits for a record at or after 2023-11-14 22:14:14 in a-1"
    )
    assert run.send("a", {"ts": 14}, partition=1) == ["(7, 10)"]


def test_a_session_is_final_one_gap_after_its_last_record(start):
    run = start(f"SELECT k, count(*), second(window_start) FROM {SESSIONS} GROUP BY k, window_start", final=True)
    assert run.send("a", {"k": 1, "ts": 1}, {"k": 1, "ts": 3}, {"k": 2, "ts": 9.999}) == []
    assert "22:14:10 in a-0" in run.pipeline.waits_for()
    assert run.send("a", {"k": 2, "ts": 10}) == ["(1, 2, 1)"]


def test_a_row_without_partner_is_written_when_none_can_come(start):
    run = start(f"SELECT a.id FROM a ANTI JOIN b ON {NEAR}")
    run.send("a", {"id": 1, "k": 1}, {"id": 2, "k": 2}, {"id": 3, "ts": 60})
    assert run.send("b", {"ts": 9}) == []
    assert run.send("b", {"k": 2, "ts": 5}, {"ts": 9.001}) == ["(1,)"]


def test_a_record_is_late_only_if_its_window_was_final(start):
    records = {"k": 1, "ts": 0}, {"k": 1, "ts": 9.999}, {"k": 1, "ts": 10}
    for sql, late, rows in (
        ("SELECT k, count(*) FROM a GROUP BY k", [], ["(1, 4)"]),
        (f"SELECT second(window_end), count(*) FROM {TEN} GROUP BY ALL", [1, 2], ["(20, 1)", "(30, 1)"]),
    ):
        run = start(sql)
        run.send("a", {"k": 1, "ts": 23.999})
        assert run.send("a", *records) == rows, "a record of an open window is late"
        assert [offset for _, _, offset in run.dead] == late
    assert "its event time is 2023-11-14 22:14:09.999, and the watermark was 2023-11-14 22:14:19.999" in str(run.dead)


def test_a_record_is_late_for_a_session_only_if_that_was_given(start):
    run = start(f"SELECT k, count(*), second(window_start) FROM {SESSIONS} GROUP BY k, window_start", final=True)
    assert run.send("a", {"k": 1, "ts": 6}, {"k": 9, "ts": 14}) == ["(1, 1, 6)"]
    run.send("a", {"k": 1, "ts": 8.999}, {"k": 1, "ts": 9}, {"k": 2, "ts": 7}, {"k": 2, "ts": 7.001})
    assert [offset for _, _, offset in run.dead] == [2, 4]
    assert run.advance_watermark() == ["(1, 1, 6)", "(1, 1, 9)", "(2, 1, 7)", "(9, 1, 14)"]


def test_a_left_row_is_in_time_until_it_would_have_been_given(start):
    run = start(f"SELECT a.id, b.id AS other FROM a LEFT JOIN b ON {NEAR}")
    run.send("b", {"id": 1, "k": 1, "ts": 6})
    run.advance_watermark((START + 10_000) * 1000)
    run.send("a", {"id": 1, "k": 1, "ts": 4.999}, {"id": 2, "k": 1, "ts": 5})
    assert run.advance_watermark() == ["(2, 1)"] and list(run.dead) == [("a", 0, 0)]


@pytest.mark.parametrize(
    "sql", [f"SELECT window_end, count(*) FROM {TEN} GROUP BY ALL", f"SELECT a.id FROM a JOIN a AS b ON {NEAR}"]
)
def test_the_grace_is_a_day_where_it_delays_nothing(start, sql):
    run = start(sql, relations=engine.DEFAULTS)
    run.send("a", {"ts": 86_400})
    run.send("a", {"ts": -0.001}, {"ts": 0})
    assert list(run.dead) == [("a", 0, 1)]


def test_the_grace_of_a_day_shrinks_to_keep_the_state_small(start):
    run = start(f"SELECT a.s FROM a JOIN a AS b ON {NEAR}", relations=engine.DEFAULTS, state_max=160 << 20)
    for second in range(60):
        run.send("a", *({"s": f"{second}-{at}".ljust(500), "ts": 60 * second} for at in range(1000)))
    assert 5_000 < sum(run.pipeline.sizes().values()) < 60_000 and not run.dead


def test_latest_by_offset_goes_by_offset_in_a_partition_and_by_time_between_them(start, tmp_path):
    run = start("SELECT k, earliest_by_offset(id), latest_by_offset(id) FROM a GROUP BY k", partitions=2)
    assert run.send("a", {"id": 1, "ts": 9}, {"id": 2, "ts": 1}) == ["(NULL, 1, 2)"]
    saved = run.pipeline.save(str(tmp_path / "snapshot"))
    run.restart()
    run.pipeline.load(str(tmp_path / "snapshot"), saved)
    assert run.send("a", {"id": 3, "ts": 0}) == ["(NULL, 1, 3)"]
    assert run.send("a", {"id": 4, "ts": 9}, partition=1) == ["(NULL, 1, 4)"]


def test_a_record_from_the_future_makes_no_other_late(start):
    run = start(f"SELECT window_end, count(*) FROM {TEN} GROUP BY ALL")
    values = f'{{"ts": {START + 3_600_001}}}', '{"id": 1}', f'{{"ts": {START}}}'
    (step,) = run.pipeline.run(
        {"a": engine.Batch([engine.Record(0, at, START, "", value) for at, value in enumerate(values)])}
    )
    run.commit(step)
    assert (step.bad, step.late, step.output_count) == (2, 0, 1)
    assert "ahead_max" in run.dead["a", 0, 0][1] and "no event time in ts" in run.dead["a", 0, 1][1]


@pytest.mark.parametrize(
    "sql, expected",
    [
        ("SELECT k, first(id), last(id), list(id), arg_max(id, v) FROM a GROUP BY k", "(1, 1, 3, [1, 2, 3], 3)"),
        ("SELECT k, id FROM a QUALIFY row_number() OVER (PARTITION BY k ORDER BY v) = 1", "(1, 1)"),
        ("SELECT k, id FROM a QUALIFY row_number() OVER (PARTITION BY k ORDER BY ts DESC) = 1", "(1, 3)"),
    ],
)
def test_ties_do_not_depend_on_which_partition_is_read_first(start, sql, expected):
    for order in ((1, 2, 3), (3, 1, 2), (2, 3, 1)):
        run = start(sql, partitions=4)
        for id in order:
            run.send("a", {"id": id, "k": 1, "v": 0}, partition=id)
        assert run.rows() == [expected], "a tie is decided by the order of arrival"


def test_an_as_of_join_takes_the_last_version_and_none_after_a_tombstone(start):
    run = start("SELECT a.id, t.v FROM a ASOF JOIN t ON a.k = t.id AND a.ts >= t.rowtime")
    run.send("t", {"id": 1, "v": 1}, {"id": 1, "v": 2}, {"id": 2, "v": 3}, 2, {"id": 1, "v": 4, "ts": 20})
    assert run.send("a", {"id": 1, "k": 1, "ts": 1}, {"id": 2, "k": 2, "ts": 1}, {"ts": 20}) == ["(1, 2)"]


@pytest.mark.parametrize(
    "sql, how",
    [
        (f"SELECT k, window_end, count(DISTINCT id) FROM {TEN} GROUP BY ALL", {}),
        (f"SELECT k, window_end, sum(v) FROM {TEN} GROUP BY ALL", {"final": True}),
        (f"SELECT k, window_end, mode(v) FROM {TEN} GROUP BY ALL", {}),
        (f"SELECT k, window_end, mode(v) FROM {TEN} GROUP BY ALL", {"final": True}),
        (f"SELECT k, window_start, count(*) FROM {SESSIONS} GROUP BY ALL", {}),
        (f"SELECT k, window_start, count(*) FROM {SESSIONS} GROUP BY ALL", {"final": True}),
        (f"SELECT window_end, max(n) FROM (SELECT k, window_end, count(*) n FROM {TEN} GROUP BY ALL) GROUP BY 1", {}),
        (f"SELECT a.id FROM a JOIN b ON {NEAR}", {}),
        (f"SELECT a.id FROM a FULL JOIN b ON {NEAR}", {}),
        ("SELECT a.id FROM a ASOF JOIN b ON a.v = b.v AND a.ts >= b.ts", {}),
        ("SELECT v, id FROM a QUALIFY rank() OVER (PARTITION BY v ORDER BY id DESC) <= 2", {}),
        ("SELECT a.id FROM a JOIN b USING (k)", {"retention": 20 * SECOND}),
        ("SELECT k, count(DISTINCT id), mode(v) FROM a GROUP BY k", {"retention": 20 * SECOND}),
        ("SELECT k, count(DISTINCT id) FROM a GROUP BY k", {"retention": 20 * SECOND}),
        ("SELECT DISTINCT ON (id) id, v FROM a", {"retention": 20 * SECOND}),
    ],
)
@pytest.mark.slow
def test_the_state_does_not_grow_with_time(start, sql, how):
    run, sizes = start(sql, **how), []
    for minute in range(6):
        records = [{"id": at, "k": at // 2, "v": at % 3, "ts": at} for at in range(minute * 60, minute * 60 + 60)]
        for source in run.plan.sources:
            run.send(source.relation.name, *records)
        sizes.append(sum(run.pipeline.sizes().values()))
    assert 0 < sizes[-1] <= max(sizes[:3]), "the state grows"


@pytest.mark.parametrize("aggregate", ["count(*)", "cardinality(histogram(id))"])
def test_retention_deletes_a_silent_key_from_the_table(start, aggregate):
    run = start(f"SELECT k, {aggregate} FROM a GROUP BY k", retention=60 * SECOND)
    run.send("a", {"id": 1, "k": 1}, {"id": 2, "k": 2}, {"id": 3, "k": 2, "ts": 30}, {"id": 4, "k": 3, "ts": 70})
    assert run.send("a", {"id": 5, "k": 3}) == ["(2, 2)", "(3, 2)"]
    assert not run.dead and not run.plan.can_merge


@pytest.mark.parametrize(
    "sql, how",
    [
        ("SELECT s::INT FROM a", {}),
        ("SELECT s, s::INT FROM a QUALIFY row_number() OVER (PARTITION BY s ORDER BY ts DESC) = 1", {}),
        (f"SELECT window_end, mode(s::INT) FROM {TEN} GROUP BY ALL", {"final": True}),
        (f"SELECT a.s::INT FROM a LEFT JOIN b ON {NEAR}", {}),
    ],
)
def test_a_record_that_raises_is_a_dead_letter_when_it_comes(start, sql, how):
    run = start(sql, **how)
    run.send("a", {"s": "1"}, {"s": "one"}, {"s": "1"})
    assert list(run.dead) == [("a", 0, 1)] and "'one'" in run.dead["a", 0, 1][1]
    assert run.advance_watermark()


def test_many_records_that_raise_take_several_steps(start):
    run = start("SELECT count(*), sum(s::INT) FROM a")
    records = [engine.Record(0, at, START, "", f'{{"s": "{1 if at % 8 == 7 else "x"}"}}') for at in range(128)]
    steps = []
    for step in run.pipeline.run({"a": engine.Batch(records)}):
        run.commit(step)
        steps.append((step.offsets["a", 0], len(step.skipped), step.is_last))
    assert steps == [(114, 100, False), (128, 12, True)]
    assert run.rows() == ["(16, 16)"] and len(run.dead) == 112


def test_on_error_stop_names_the_record(start):
    with pytest.raises(Paused, match="offset 1 of a-0 is bad: Could not convert string 'x'"):
        start("SELECT s::INT FROM a", on_error="stop").send("a", {"s": "1"}, {"s": "x"})


def test_a_record_is_not_blamed_for_an_expression_over_its_aggregate(start):
    with pytest.raises(Paused, match=r"Division by zero.*the row has sum\(k\) = 0 and sum\(v\) = 10"):
        start("SELECT sum(v) // sum(k) FROM a").send("a", {"v": 10, "k": 0})


def test_an_error_that_no_single_record_causes_pauses(start):
    run = start("SELECT sum(v)::TINYINT FROM a")
    run.send("a", {"v": 100})
    with pytest.raises(Paused, match=r"200.*the row has sum\(v\) = 200"):
        run.send("a", {"v": 100})
    assert not run.dead


def test_an_error_after_a_join_of_tables_names_the_key(start):
    run = start("SELECT t.id, t.v // u.v FROM t JOIN u ON t.k = u.id")
    run.send("u", {"id": 1, "v": 1}, {"id": 2, "v": 0})
    with pytest.raises(Paused, match="Division by zero.*the row has id = 8 and v = 5 and v = 0"):
        run.send("t", {"id": 7, "k": 1, "v": 5}, {"id": 8, "k": 2, "v": 5})


def test_a_full_join_does_not_lose_one_of_two_rows_with_a_null_key(start):
    sums = "(SELECT k, sum(v) AS v FROM {} GROUP BY k)"
    run = start(f"SELECT k, x.v, y.v AS w FROM {sums.format('a')} x FULL JOIN {sums.format('b')} y USING (k)")
    run.send("a", {"v": 1})
    with pytest.raises(Paused, match="NULL key"):
        run.send("b", {"v": 2})


def test_an_as_of_join_that_looks_back_keeps_the_versions_that_it_needs(start):
    run = start("SELECT b.v FROM a ASOF JOIN b ON a.ts - INTERVAL 10 SECOND >= b.ts")
    run.send("b", *({"v": at, "ts": at} for at in range(40)))
    run.advance_watermark((START + 30_000) * 1000)
    assert run.send("a", {"ts": 30}, {"ts": 60}) == ["(20,)"]


def test_a_rank_of_one_is_not_constant_after_an_outer_join(start):
    firsts = "SELECT k, row_number() OVER (PARTITION BY k ORDER BY id) AS n FROM a QUALIFY n = 1"
    run = start(f"SELECT n, count(*) FROM t LEFT JOIN ({firsts}) f ON t.id = f.k GROUP BY n")
    run.send("t", {"id": 1}, {"id": 2})
    assert run.send("a", {"k": 1}) == ["(1, 1)", "(NULL, 1)"]


def test_a_full_join_keeps_both_rows_that_a_further_condition_parts(start):
    run = start("SELECT t.id, u.id AS other FROM t FULL JOIN u ON t.id = u.id AND t.v < u.v")
    run.send("t", {"id": 1, "v": 2})
    assert run.send("u", {"id": 1, "v": 1}) == ["(1, NULL)", "(NULL, 1)"]


def test_a_full_join_tells_the_null_keys_of_its_sides_apart(start):
    sums = "(SELECT k, sum(v) AS v FROM {} GROUP BY k)"
    run = start(f"SELECT x.k, y.k AS j, x.v FROM {sums.format('a')} x FULL JOIN {sums.format('b')} y ON x.v = y.v")
    run.send("a", {"v": 1})
    assert run.send("b", {"v": 2}) == ["(NULL, NULL, 1)", "(NULL, NULL, NULL)"]


@pytest.mark.parametrize(
    "sql, how",
    [
        (f"SELECT a.k, a.ts FROM a LEFT JOIN b ON {NEAR}", {}),
        ("SELECT k, max(ts) FROM a GROUP BY k", {"retention": SECOND}),
        ("SELECT DISTINCT ON (k) k, ts FROM a", {"retention": SECOND}),
    ],
)
def test_an_event_time_keeps_its_nanoseconds(start, monkeypatch, sql, how):
    columns = (Column("k", "BIGINT"), Column("ts", "TIMESTAMP_NS"))
    monkeypatch.setitem(engine.RELATIONS, "a", dataclasses.replace(engine.RELATIONS["a"], columns=columns))
    run, time = start(sql, **how), "2023-11-14 22:14:00.123456789"
    (step,) = run.pipeline.run({"a": engine.Batch([engine.Record(0, 0, START, "", f'{{"ts": "{time}"}}')])})
    run.commit(step)
    assert run.advance_watermark() == [f"(NULL, '{time}')"]


def test_zero_is_one_key_whatever_its_sign(start):
    run = start("SELECT round(v / 10) AS tens, count(*) FROM a GROUP BY tens")
    run.send("a", {"v": -1})
    assert run.send("a", {"v": 1}) == ["(0.0, 2)"]


@pytest.mark.parametrize("key, dead", [("rowkey", [("a", 0, 0)]), ("rowpartition", [])])
def test_tasks_that_split_by_key_take_no_record_without_one(start, key, dead):
    run = start(f"SELECT {key}, count(*) FROM a GROUP BY ALL", tasks=2)
    records = [engine.Record(0, at, START, record_key, '{"id": 1}') for at, record_key in enumerate((None, "x"))]
    (step,) = run.pipeline.run({"a": engine.Batch(records)})
    run.commit(step)
    assert list(run.dead) == dead, "each task would write its own count under the key NULL"


def test_a_record_that_raises_only_without_the_others_is_not_blamed(start):
    run = start("SELECT sum(v)::UINTEGER, sum(s::INT) FROM a")
    run.send("a", {"v": 5})
    assert run.send("a", {"v": -4}, {"v": 3}, {"v": -3}, {"s": "x"}) == ["(1, NULL)"]
    assert list(run.dead) == [("a", 0, 4)]


@pytest.mark.parametrize("join", [f"LEFT JOIN b ON {NEAR}", "ASOF JOIN b ON a.k = b.k AND a.ts >= b.ts"])
def test_a_partner_that_raises_is_a_dead_letter_when_it_comes(start, join):
    run = start(f"SELECT b.s::INT FROM a {join}")
    run.send("a", {"k": 1})
    run.send("b", {"k": 1, "s": "1"}, {"k": 1, "s": "one"})
    assert run.advance_watermark() == ["(1,)"]
    assert list(run.dead) == [("b", 0, 1)]


def test_a_record_is_tried_without_the_lookup_that_would_drop_it(start):
    """DuckDB may compute it in a step and not in a try, which would pause the query (seed 1000544 of the oracle)."""
    run = start("SELECT x.v FROM (SELECT k, s::INT AS v FROM a) x JOIN dim ON x.k = dim.id")
    run.send("dim", {"id": 10})
    assert run.send("a", {"k": 10, "s": "1"}, {"k": 0, "s": "x"}, {"k": 10, "s": "x"}) == ["(1,)"]
    assert list(run.dead) == [("a", 0, 1), ("a", 0, 2)]


def test_state_beyond_its_bound_pauses_and_names_the_stage(start):
    run = start("SELECT s, count(*) FROM a GROUP BY s", state_max=3 << 20)
    with pytest.raises(Paused, match=r"more than state_max; stage \d+ \(computes count\(\*\) by s\)"):
        for round in range(20):
            run.send("a", *({"s": f"{round}-{at}".ljust(500)} for at in range(1000)))
    assert round > 1


def test_a_snapshot_keeps_what_parquet_would_round(start, tmp_path):
    run = start("SELECT sum(v), max(to_microseconds(k)) FROM a")
    run.send("a", {"v": 2**62 + 1, "k": 5})
    saved = run.pipeline.save(str(tmp_path / "snapshot"))
    run.restart()
    run.pipeline.load(str(tmp_path / "snapshot"), saved)
    assert run.send("a", {"v": 2**62}) == [f"({2**63 + 1}, '00:00:00.000005')"]
    with pytest.raises(Paused, match="is incompatible"):
        start("SELECT sum(k) FROM a").pipeline.load(str(tmp_path / "snapshot"), saved)


def test_only_a_small_state_is_saved_in_small_blocks(start, tmp_path):
    def save(run, name):
        run.pipeline.save(str(tmp_path / name))
        (file,) = (tmp_path / name).iterdir()
        with duckdb.connect(file, read_only=True) as db:
            return db.sql("SELECT block_size FROM pragma_database_size()").fetchall()[0][0], file.stat().st_size

    run = start("SELECT n, count(*) FROM a, range(k) AS _(n) GROUP BY n")
    run.send("a", {"k": 10})
    assert save(run, "small")[1] < 50_000
    run.send("a", {"k": 30_000})
    assert save(run, "large")[0] == 256 << 10


def test_a_result_that_mixes_partitions_is_in_the_order_of_time_and_of_each_partition(start):
    run = start("SELECT id FROM a", partitions=2, partition_by=("k",))
    times = {0: (1, 5, 3), 1: (2, 4, 6)}
    records = [
        engine.Record(partition, at, START, "", f'{{"id": {time}, "ts": {START + time}}}')
        for partition in times
        for at, time in enumerate(times[partition])
    ]
    (step,) = run.pipeline.run({"a": engine.Batch(records)})
    run.commit(step)
    assert run.appended == [f"({id},)" for id in (1, 2, 4, 5, 3, 6)]


def test_an_idle_partition_advances_to_an_earlier_watermark_of_the_leading_one():
    busy, idle = ("a", 0), ("a", 1)
    watermarks = Watermarks([busy, idle], SECOND)
    for now, mark in ((0.0, 100), (0.5, 200), (0.9, 300)):
        watermarks.by_partition[busy] = mark
        assert watermarks.idle_advances(now, {idle}) == {}
    assert watermarks.idle_advances(1.6, {idle}) == {idle: 200}, "a bulk load would make its own records late"
    assert not watermarks.settled(1.6)
    assert watermarks.too_far_ahead(set()) == {busy} and not watermarks.too_far_ahead({idle})
    assert watermarks.idle_advances(1.7, set()) == watermarks.idle_advances(2.6, {idle}) == {}


def test_an_idle_source_does_not_advance_with_another_and_a_table_follows_the_clock():
    watermarks = Watermarks([("a", 0), ("b", 0)], SECOND)
    watermarks.by_partition["a", 0] = 60 * SECOND
    for now in (50, 52):
        assert watermarks.idle_advances(now, {("b", 0)}) == {}, "another source advances it"
    assert watermarks.idle_advances(53, {("b", 0)}, {"b": 5 * SECOND}) == {("b", 0): 48 * SECOND}


def test_a_history_of_watermarks_stays_short_and_covers_the_whole_topic():
    history = []
    for at in range(1, 10_001):
        history = thinned([*history, [at, at]], 32)
    offsets = [0, *(offset for _, offset in history)]
    assert len(history) == 32 and offsets[-8:] == list(range(9993, 10_001))
    assert max(after - before for before, after in itertools.pairwise(offsets)) < 1500


def test_max_delay_follows_the_clock_only_when_that_closes_a_window(start):
    run = start(f"SELECT count(*) FROM {TEN} GROUP BY window_end", final=True, max_delay=30 * SECOND, idle=None)
    run.send("a", {"ts": 1})
    run.advance_watermark((START + 1000) * 1000)
    assert run.pipeline.wall_clock_watermark(START / 1000 + 39) == NEVER
    assert run.advance_watermark(run.pipeline.wall_clock_watermark(START / 1000 + 40)) == ["(1,)"]
    assert (
        run.pipeline.wall_clock_watermark(START / 1000 + 99)
        == NEVER
        < run.pipeline.wall_clock_watermark(START / 1000 + 101)
    )
