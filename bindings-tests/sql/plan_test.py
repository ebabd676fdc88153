"""What the planner makes of a query, and what it refuses."""

import engine
import ottla
import pytest
from ottla.sql import database
from ottla.sql.model import Select
from ottla.sql.planning.plan import batch_query

pytestmark = pytest.mark.not_sanitized("it runs DuckDB and none of our C++")

MINUTE = "tumble(a, ts, INTERVAL 1 MINUTE)"
NEAR = "b.ts BETWEEN a.ts AND a.ts + INTERVAL 1 HOUR"


@pytest.mark.parametrize(
    "sql, how, rules, kind, key",
    [
        ("SELECT * FROM a WHERE v > 1", {}, [], "stream", ()),
        ("SELECT * FROM a", {"partition_by": ("k",)}, [], "stream", ("k",)),
        ("SELECT a.id, t.v FROM a JOIN t ON a.k = t.id", {}, [], "stream", ()),
        ("SELECT k, sum(v), count(DISTINCT s), median(v) FROM a GROUP BY k", {}, ["fold"], "table", ("k",)),
        ("SELECT k, latest_by_offset(v), geomean(v) FROM a GROUP BY ALL", {}, ["fold"], "table", ("k",)),
        ("SELECT lower(s) AS name, count(*) FROM a GROUP BY name", {}, ["fold"], "table", ("name",)),
        ("SELECT k, histogram(v) FROM a GROUP BY k", {}, ["recompute", "recompute"], "table", ("k",)),
        ("SELECT k, min(v) FROM t GROUP BY k", {}, ["recompute"], "table", ("k",)),
        (
            f"SELECT window_end, sum(v) FROM {MINUTE} GROUP BY window_start, window_end",
            {},
            ["fold"],
            "table",
            ("window_end",),
        ),
        (f"SELECT k, window_end, sum(v) FROM {MINUTE} GROUP BY ALL", {"final": True}, ["fold"], "stream", ("k",)),
        (f"SELECT window_end, mode(v) FROM {MINUTE} GROUP BY ALL", {"final": True}, ["close"], "stream", ()),
        (f"SELECT a.id FROM a JOIN b ON a.k = b.k AND {NEAR}", {}, ["delta"], "stream", ()),
        (f"SELECT a.id FROM a, b WHERE a.k = b.k AND {NEAR}", {}, ["delta"], "stream", ()),
        (f"SELECT a.id FROM a WHERE NOT EXISTS (FROM b WHERE a.k = b.k AND {NEAR})", {}, ["buffer"], "stream", ()),
        ("SELECT a.id FROM a ASOF JOIN t ON a.k = t.id AND a.ts >= t.rowtime", {}, ["buffer"], "stream", ()),
        ("SELECT t.id, u.v FROM u JOIN t ON t.k = u.id", {}, ["recompute"], "table", ("id",)),
        ("SELECT coalesce(u.id, t.id) AS n, u.v FROM t FULL JOIN u ON t.id = u.id", {}, ["recompute"], "table", ("n",)),
        (
            "SELECT *, row_number() OVER (PARTITION BY k ORDER BY v) AS n FROM a QUALIFY n <= 3",
            {},
            ["recompute"],
            "table",
            ("k", "n"),
        ),
        (
            "FROM a QUALIFY row_number() OVER (PARTITION BY id ORDER BY ts DESC) = 1",
            {},
            ["recompute"],
            "table",
            ("id",),
        ),
        ("FROM a ORDER BY v DESC LIMIT 10", {}, ["recompute"], "table", ()),
    ],
)
def test_the_first_rule_that_fits_is_taken(sql, how, rules, kind, key):
    plan = engine.plan(sql, **how)
    assert [rule for _, rule, _, _ in plan.explain() if rule not in ("source", "map")] == rules
    assert (plan.kind, plan.key) == (kind, key)


@pytest.mark.parametrize(
    "sql, how, advice, place",
    [
        ("SELECT * FROM a ORDER BY v", {}, "keep the first ten with LIMIT 10", "v"),
        ("SELECT * FROM a LIMIT 3", {}, "LIMIT needs ORDER BY", "3"),
        ("SELECT k, max(now()) FROM a GROUP BY k", {}, "now() would differ after a restart; use rowtime", "now"),
        ("SELECT k, count(*) FROM a WHERE ts > ago('1 hour') GROUP BY k", {}, "would differ after a restart", "ago"),
        ("SELECT 'é', k, sum(random()) FROM a GROUP BY k", {}, "random() would differ", "random"),
        ("SELECT k, count(*) FROM a WHERE ts > current_date GROUP BY k", {}, "current_date would differ", "current"),
        ("SELECT a.id FROM a JOIN b ON a.k = b.k", {}, "a and b would be kept forever", "a.k"),
        ("SELECT a.id FROM a JOIN b ON b.ts > a.ts", {}, "WITH (retention = '7d')", "b.ts"),
        ("SELECT k, sum(v) FROM a GROUP BY k", {"kind": "stream"}, "write CREATE TABLE", "SELECT"),
        ("SELECT k, sum(v) FROM a GROUP BY k", {"final": True}, "remove EMIT FINAL", "SELECT"),
        ("SELECT * FROM a", {"kind": "table"}, "write CREATE STREAM", "SELECT"),
        ("FROM tumble(t, rowtime, INTERVAL 1 DAY)", {}, "tumble needs a stream", "tumble"),
        ("FROM tumble(a, rowtime, INTERVAL 1 DAY)", {}, "the event time of a is ts", "rowtime"),
        ("FROM tumble(a, ts, INTERVAL 1 MONTH)", {}, "use days", ""),
        ("FROM hop(a, ts, INTERVAL 1 SECOND, INTERVAL 1 DAY)", {}, "at most 1000 may overlap", "hop"),
        ("SELECT sum(v) FROM a GROUP BY k", {}, "a table needs its key: also select k", "SELECT"),
        ("SELECT v FROM t", {}, "also select id", "SELECT"),
        ("WITH RECURSIVE r AS (SELECT id FROM a UNION SELECT id + 1 FROM r) FROM r", {}, "recursion", ""),
        ("SELECT sum(v) OVER (ORDER BY ts) FROM a", {}, "OVER without PARTITION BY", "sum"),
        ("SELECT (SELECT max(v) FROM t WHERE t.k = a.k) FROM a", {}, "write it as a JOIN", "(SELECT max"),
        ("FROM a WHERE k NOT IN (SELECT k FROM t)", {}, "write EXISTS or NOT EXISTS", ""),
        ("SELECT id, regexp_split_to_table(v::TEXT, '') FROM t", {}, "a table needs a key", "SELECT"),
        ("SELECT x FROM a, (SELECT unnest(l) AS x)", {}, "write unnest(...) in FROM", ""),
        ("FROM a, read_csv('/etc/passwd')", {}, "it works in a pull query", "read_csv"),
        ("FROM 'https://example.com/x.parquet'", {}, "a file or a URL", "'https"),
        ("SELECT 1 FROM a\nWHERE nope > 1", {}, "no column nope; the columns are id, k", "nope"),
        ("SELECT * FROM orders", {}, "there is no stream, table or topic orders", "orders"),
        ("SELECT id, k AS id FROM a", {}, "2 columns named id", "SELECT"),
        ("SELECT unnest({'x': {'y': v, 'z': 1}}, recursive := true) FROM a", {}, "use unnest only on lists", "SELECT"),
        ("SELECT a.id FROM a ASOF JOIN t ON a.k = t.k AND a.ts >= t.rowtime", {}, "on its key alone: id", "a.k"),
        ("SELECT a.id FROM a ASOF JOIN b ON a.v >= b.v", {}, "as in a.ts >= b.ts", "a.v"),
        ("SELECT k, sum(v) FROM a GROUP BY k", {"tasks": 2}, "remove the tasks option", "SELECT"),
    ],
)
def test_a_refusal_says_where_and_what_to_write(sql, how, advice, place):
    with pytest.raises(ottla.SqlError) as raised:
        engine.plan(sql, **how)
    assert advice in raised.value.reason
    assert sql[raised.value.position :].startswith(place)


@pytest.mark.parametrize(
    "sql, can_split",
    [
        ("SELECT a.id, t.v FROM a JOIN t ON a.k = t.id", True),
        ("SELECT rowkey, k, sum(v) FROM a GROUP BY ALL", True),
        ("SELECT id, v FROM t WHERE v > 1", True),
        ("SELECT count(*) FROM a", False),
        ("SELECT k, sum(v) FROM t GROUP BY k", False),
        ("FROM a ORDER BY v LIMIT 1", False),
        ("SELECT x, id FROM (VALUES (1)) AS c(x) LEFT JOIN t ON x = id", False),
        (f"SELECT a.id FROM a JOIN b ON a.rowkey = b.rowkey AND {NEAR}", False),
    ],
)
def test_tasks_split_only_what_the_partitions_keep_apart(sql, can_split):
    assert engine.plan(sql).can_split == can_split


@pytest.mark.parametrize(
    "sql",
    [
        "SELECT s.upper() AS u, s ~ 'a' AS m, 7 / 2 AS half, 1e0 AS one FROM a",
        "SELECT v + 1 AS w, w * 2 AS x, [v * k FOR k IN l] AS y FROM a WHERE w > 1",
        "SELECT struct_pack(k, v) AS p, (p).v AS q, to_json(a)::VARCHAR AS j FROM a",
        "SELECT * EXCLUDE (l) REPLACE (v + 1 AS v) RENAME (s AS text) FROM a",
        "SELECT k, sum(v) AS v FROM a GROUP BY k HAVING v > 2 AND sum(v) < 100",
        "SELECT k + 1 AS k, count(*) FROM a GROUP BY k + 1 HAVING k + 1 > 1",
        "SELECT k + 10 AS k, a.k AS g FROM a GROUP BY k HAVING k < 2",
        "SELECT k + 10 AS k, max(v) + 10 AS v FROM a GROUP BY 1 HAVING k > 10 AND max(v) < 3",
        "SELECT id + 10 AS id, rank() OVER (PARTITION BY k ORDER BY v) FROM a QUALIFY id < 3",
        "SELECT id, name FROM a JOIN (VALUES (1, 'one'), (2, 'two')) AS names(k, name) USING (k)",
        "SELECT id, n, x FROM a LEFT JOIN unnest(l) WITH ORDINALITY AS items(x, n) ON true",
        "SELECT id, v FROM a UNION ALL BY NAME SELECT s, id FROM a",
        "WITH a(x, y) AS (SELECT k, v FROM a), b AS (FROM a WHERE y > 1) SELECT x, max(y) FROM b GROUP BY 1",
        "SELECT count(*) FROM (SELECT generate_subscripts(l || l, 1) FROM a)",
        "SELECT wavg(weight := k, value := v) FROM a",
        "SELECT x = y AS same FROM (SELECT uuid() AS x, uuid() AS y FROM a)",
        "SELECT id, cume_dist() OVER (PARTITION BY ts ORDER BY k ROWS 1 PRECEDING) AS share FROM a",
        "SELECT id, row_number() OVER (PARTITION BY k ORDER BY id RANGE 1 PRECEDING) AS n FROM a",
        "SELECT v + 1 AS w, count(*) AS v FROM a GROUP BY w HAVING w > 2",
        "SELECT 1 AS one FROM a GROUP BY ()",
        "SELECT mode() WITHIN GROUP (ORDER BY v DESC) AS m FROM a",
        "SELECT id, e FROM a LEFT JOIN (SELECT 'a'::ENUM('a') AS e) ON s = e",
        "SELECT k, sum(v) AS total, rank() OVER (ORDER BY sum(v)) AS place FROM a GROUP BY k",
    ],
)
@pytest.mark.thorough
def test_names_mean_what_they_mean_to_duckdb(sql, tmp_path):
    rows = [(1, 1, 2, "a", [1, 2]), (2, 1, 3, "ab", []), (3, 2, 1, None, [5]), (4, 0, 0, "b", None)]
    run = engine.Run(engine.plan(sql), tmp_path)
    for row in rows:
        run.send("a", dict(zip(("id", "k", "v", "s", "l"), row)))
    with database.connect() as db:
        db.execute(f"CREATE TABLE a({', '.join(' '.join(column) for column in engine.RELATIONS['a'].columns)})")
        db.executemany(f"INSERT INTO a VALUES (?, ?, ?, ?, ?, epoch_ms({engine.START}))", rows)
        assert [column.name for column in run.plan.columns] == db.sql(sql).columns
        expected = db.execute(f"SELECT row(*COLUMNS(*))::VARCHAR FROM ({sql}) ORDER BY 1").fetchall()
    assert run.rows() == [row for (row,) in expected] != []


def test_a_star_leaves_out_the_pseudocolumns_that_a_query_names():
    sql = "SELECT *, rowoffset FROM t WHERE rowkey <> ''"
    assert [column.name for column in engine.plan(sql).columns] == ["id", "k", "v", "rowoffset"]
    with database.connect() as db:
        text, ((relation, columns),) = batch_query(db, Select(sql), engine.RELATIONS.get)
        assert columns == ["id", "k", "v", "rowkey", "rowoffset"]
        db.execute(f"CREATE TABLE {relation.name}({', '.join(f'{name} TEXT' for name in columns)})")
        assert db.sql(text).columns == ["id", "k", "v", "rowoffset"]


def test_explain_says_what_bounds_each_stage_and_where_the_batch_answer_differs():
    plan = engine.plan("SELECT t.k, histogram(a.v) FROM a JOIN t ON a.k = t.id WHERE a.v > 0 GROUP BY ALL")
    assert [row[1:] for row in plan.explain()] == [
        ("source", "reads the stream a", "none"),
        ("map", "keeps the rows where (v > 0)", "none"),
        ("source", "reads the table t", "a row for each key"),
        ("map", "inner joins a with t", "none"),
        ("recompute", "keeps the rows of a stream", "nothing: it keeps all rows"),
        ("recompute", "computes histogram(v) by k", "its result"),
    ]
    assert "depends on timing" in plan.notes[0]
