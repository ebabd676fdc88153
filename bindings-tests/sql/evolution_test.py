"""A stream or table gets new and wider columns while queries read it."""

import dataclasses
import decimal
import re

import ottla
import pytest
from engine import RELATIONS, Run, plan
from harness.waiting import eventually
from ottla.sql.model import Column, Relation
from ottla.sql.planning import replacing
from ottla.sql.runtime import evolution, task, worker
from ottla.sql.runtime.catalog import Catalog
from ottla.sql.runtime.feed import Link
from ottla.sql.runtime.snapshot import StateLog
from shop import definition_of, stream

pytestmark = pytest.mark.thorough

D = decimal.Decimal


def refused(kafka, text, reason):
    with pytest.raises(ottla.SqlError, match=re.escape(reason)):
        kafka.sql(text, run=False)


def columns(kafka, name):
    return {row.name: row.type for row in kafka.sql(f"DESCRIBE {name}")}


def rows(query):
    query.wait()
    assert query.status().bad == 0
    return sorted(query)


def test_a_type_widens_if_it_holds_every_value():
    wider = """SMALLINT > INTEGER; INTEGER > BIGINT; BIGINT > HUGEINT; UINTEGER > BIGINT; BIGINT > DECIMAL(19,0)
        INTEGER > DOUBLE; FLOAT > DOUBLE; DECIMAL(10,2) > DECIMAL(12,4); INTEGER[][] > BIGINT[][]
        MAP(VARCHAR, INTEGER) > MAP(VARCHAR, BIGINT); STRUCT(a STRUCT(b FLOAT))[] > STRUCT(z DATE, a STRUCT(b DOUBLE))[]
        STRUCT(a STRUCT(b UUID)) > STRUCT(a STRUCT(b UUID, "c d" JSON)); DATE > TIMESTAMP"""
    for old, new in (case.strip().split(" > ") for case in re.split("[;\n]", wider)):
        assert replacing.widens(old, new) and replacing.widens(old, old) and not replacing.widens(new, old), (old, new)
    others = """BIGINT > DOUBLE; INTEGER > FLOAT; INTEGER > UBIGINT; BIGINT > DECIMAL(20,2); HUGEINT > DECIMAL(38,0)
        DECIMAL(10,2) > DECIMAL(10,4); INTEGER > VARCHAR; INTEGER > INTEGER[]; INTEGER[2] > BIGINT[3]
        MAP(INTEGER, DATE) > MAP(BIGINT, DATE); STRUCT(a DATE) > STRUCT(b DATE); DATE > TIMESTAMP_NS"""
    for old, new in (case.strip().split(" > ") for case in re.split("[;\n]", others)):
        assert not replacing.widens(old, new), (old, new)


def plan_with(sql, type, **options):
    """The column v has this type."""
    relations = {
        name: dataclasses.replace(it, columns=tuple(Column(c, type if c == "v" else t) for c, t in it.columns))
        for name, it in RELATIONS.items()
    }
    return plan(sql, relations=relations, **options)


NUMBERS = (
    "SELECT k, sum(v), avg(v), min(v), max(v), count(v), count(DISTINCT v), sum(DISTINCT v), list(v), "
    "first(v), last(v), arg_max(id, v), arg_min(v, id), round(stddev(v), 3), round(corr(v, id), 3), "
    "quantile_disc(v, 0.5), product(v), sum(v) FILTER (id > 1), sum(v * 2) FROM a GROUP BY k"
)
STRUCTS = "SELECT k, max(v), list(v), last(v), arg_max(v, id), sum(v.x), count(DISTINCT v) FROM a GROUP BY k"
CHANGES = [
    (NUMBERS, "SMALLINT", "INTEGER", [7, -3, 7], [70_000, 7]),
    (NUMBERS, "SMALLINT", "DECIMAL(10,2)", [7, -3, 7], [7.25, 7]),
    (NUMBERS, "BIGINT", "HUGEINT", [7, -3, 7], [2**70, 7]),
    (NUMBERS, "BIGINT", "DOUBLE", [7, -3, 7], [7.5, 7]),
    (NUMBERS, "DECIMAL(4,1)", "DECIMAL(30,3)", [7.5, -3, 7], [7.125, 7.5]),
    ("SELECT k, sum(v), avg(v), min(v), list(v) FROM a GROUP BY k", "FLOAT", "DOUBLE", [7.5, -3, 7], [0.1, 7]),
    ("SELECT median(v), bit_or(v), round(var_pop(v), 3) FROM a", "INTEGER", "BIGINT", [7, -3], [70_000, 7]),
    (STRUCTS, "STRUCT(x INTEGER)", "STRUCT(w DATE, x BIGINT)", [{"x": 1}, {"x": 5}], [{"x": 2**40}, {"x": 5}]),
    ("SELECT k, sum(v), string_agg(id) FROM t GROUP BY k", "INTEGER", "DECIMAL(12,2)", [7, 8, 9], [0.25]),
    ("SELECT v, count(*) FROM t WHERE v > 0 GROUP BY v", "INTEGER", "BIGINT", [7, 8, 9], [8, 2**40]),
    ("SELECT k, v FROM a QUALIFY row_number() OVER (ORDER BY v DESC) < 3", "INTEGER", "BIGINT", [7, 9], [2**40]),
]


@pytest.mark.parametrize("sql, old, new, earlier, later", CHANGES, ids=[f"{it[1]} to {it[2]}" for it in CHANGES])
def test_a_converted_state_gives_the_result_of_a_query_that_had_the_wider_type(tmp_path, sql, old, new, earlier, later):
    def send(run, values):
        return run.send(run.plan.sources[0].relation.name, *({"id": at, "k": 1, "v": v} for at, v in enumerate(values)))

    run, wide = Run(plan_with(sql, old), tmp_path), Run(plan_with(sql, new), tmp_path)
    assert replacing.obstacle(run.plan, wide.plan) is None and not replacing.changes_rows(run.plan, wide.plan)
    send(run, earlier), send(wide, earlier)
    former, saved = run.plan, run.pipeline.save(str(tmp_path / "snapshot"))
    run.plan = wide.plan
    run.restart()
    run.pipeline.load(str(tmp_path / "snapshot"), saved, former)
    assert send(run, later) == send(wide, later) and not run.dead


def test_a_query_does_not_follow_a_type_that_would_change_its_keys_or_its_state():
    cases = {
        "SELECT v, count(*) FROM a GROUP BY v": ("DECIMAL(12,2)", "its key v would change from INTEGER"),
        "SELECT v::VARCHAR, count(*) FROM a GROUP BY 1": ("DECIMAL(12,2)", "depend on CAST(v AS VARCHAR)"),
        "SELECT hash(v) % 8, count(*) FROM a GROUP BY 1": ("BIGINT", "depend on hash(v)"),
        "SELECT id FROM t WHERE v // 2 = 3": ("DECIMAL(12,2)", "v // 2"),
        "SELECT first(id ORDER BY v) FROM a": ("BIGINT", "depend on create_sort_key"),
        "SELECT approx_count_distinct(v) FROM a": ("BIGINT", "approx_count_distinct(v) cannot be converted"),
        "SELECT v::VARCHAR, count(*) FROM a GROUP BY ALL": ("BIGINT", None),
        "SELECT if(v > 5, 'large', 'small'), count(*) FROM a GROUP BY 1": ("DECIMAL(12,2)", None),
        "SELECT k, first(id ORDER BY v) FROM t GROUP BY k": ("BIGINT", None),
        "SELECT max(x) FROM (SELECT v AS x FROM a UNION ALL SELECT k FROM b)": ("BIGINT", None),
        "SELECT a.v, b.v AS w FROM a FULL JOIN b ON a.id = b.id AND a.ts = b.ts": ("BIGINT", None),
        "SELECT v::VARCHAR FROM a": ("DECIMAL(12,2)", None),
    }
    for sql, (type, reason) in cases.items():
        found = replacing.obstacle(plan_with(sql, "INTEGER"), plan_with(sql, type))
        assert reason in (found or "") if reason else found is None, (sql, found)
    for sql in ("SELECT id FROM t WHERE v <= 0.1", "SELECT count(DISTINCT v) FROM a"):
        assert "not the same number" in replacing.obstacle(plan_with(sql, "FLOAT"), plan_with(sql, "DOUBLE"))
    texts = "SELECT id, v::VARCHAR FROM t"
    assert replacing.changes_rows(plan_with(texts, "INTEGER"), plan_with(texts, "DECIMAL(12,2)"))


def test_the_rows_that_a_join_of_streams_has_kept_have_null_in_a_new_column(tmp_path):
    join = "SELECT a.*, b.v AS theirs FROM a JOIN b ON a.id = b.id AND a.ts = b.ts"
    narrow = dataclasses.replace(RELATIONS["a"], columns=(Column("id", "BIGINT"), Column("ts", "TIMESTAMP")))
    wide = dataclasses.replace(narrow, columns=(Column("v", "BIGINT"), *narrow.columns))
    old, new = (plan(join, relations={**RELATIONS, "a": it}) for it in (narrow, wide))
    assert replacing.obstacle(old, new) is None
    assert "different state" in replacing.obstacle(
        old, plan(join.replace("b.v", "b.k"), relations={**RELATIONS, "a": wide})
    )
    run = Run(old, tmp_path)
    run.send("a", {"id": 1})
    saved, run.plan = run.pipeline.save(str(tmp_path / "snapshot")), new
    run.restart()
    run.pipeline.load(str(tmp_path / "snapshot"), saved, old)
    run.send("a", {"id": 2, "v": 5})
    assert [row[:8] for row in run.send("b", {"id": 1}, {"id": 2})] == ["(5, 2, '", "(NULL, 1"]


ORDERS = "CREATE OR REPLACE STREAM orders (customer VARCHAR, {}) WITH (value_format = '{}')".format
CHAIN = """CREATE OR REPLACE STREAM big AS FROM orders WHERE amount > 1;
    CREATE OR REPLACE TABLE spent AS SELECT customer, sum(amount) AS total FROM big GROUP BY customer"""


@pytest.mark.parametrize("format", ["json", "avro"])
def test_a_chain_of_queries_follows_wider_types_and_replays_with_the_old_ones(kafka, other, monkeypatch, format):
    monkeypatch.setattr(task, "_REPLAY_SECONDS_MIN", 3600)
    monkeypatch.setattr(task._Attempt, "finish", lambda self: None)
    kafka.sql(ORDERS("amount DECIMAL(4,1), at_ STRUCT(x INT)", format))
    spent = kafka.sql(f"INSERT INTO orders VALUES ('ann', 7.5, {{x: 1}}); {CHAIN}")
    assert rows(spent) == [("ann", D("7.5"))]
    other.sql(ORDERS("note VARCHAR, amount DECIMAL(12,3), at_ STRUCT(y INT, x BIGINT)", format))
    other.sql("INSERT INTO orders VALUES ('ann', 'new', 100000.125, {y: 2, x: 5000000000})")
    assert rows(spent) == [("ann", D("100007.625"))]
    assert list(kafka.sql("FROM big")) == [
        ("ann", D("7.5"), {"y": None, "x": 1}),
        ("ann", D("100000.125"), {"y": 2, "x": 5_000_000_000}),
    ]
    assert columns(kafka, "spent")["total"] == "DECIMAL(38,3)"
    assert len(list(kafka.topic("spent").read())) == 2, "no row is written again"


def test_a_task_runs_no_record_with_types_that_were_replaced(kafka, other, monkeypatch):
    copied = kafka.sql(ORDERS("amount INT", "json") + "; CREATE STREAM copied AS FROM orders")
    copied.wait()
    with monkeypatch.context() as patch:
        patch.setattr(worker.LocalWorker, "_reconcile", lambda self: None)  # its supervisor is slow to notice
        other.sql(ORDERS("amount BIGINT", "json") + "; INSERT INTO orders VALUES ('ann', 5000000000)")
        [task_] = (running.task for running in copied._context.local._running.values())
        eventually(lambda: task_.status.bad or task_.status.state == "stopped", "the task has fetched the record")
        assert not task_.status.bad, "the task has misread the record"
    assert rows(copied) == [("ann", 5_000_000_000)]


def test_a_program_that_was_killed_continues_with_the_types_of_today(servers, kafka, monkeypatch):
    monkeypatch.setattr(task, "_REPLAY_SECONDS_MIN", 3600)
    monkeypatch.setattr(task._Attempt, "finish", lambda self: None)
    kafka.sql(ORDERS("amount INT", "json") + "; INSERT INTO orders VALUES ('ann', 7)")
    with ottla.connect(servers) as first:
        first.sql(CHAIN).wait()
    kafka.sql(ORDERS("amount DECIMAL(12,2), note VARCHAR", "json") + "; INSERT INTO orders VALUES ('ann', 2.25, 'x')")
    assert rows(kafka.sql(CHAIN)) == [("ann", D("9.25"))]
    assert [row.get("note") for row in stream(kafka, "big")] == [None, "x"]


@pytest.mark.parametrize("dialect", ["duckdb", "ksqldb"])
def test_a_star_takes_a_new_column_of_a_table_when_it_is_replaced(kafka, dialect):
    kafka.sql(f"SET dialect = '{dialect}'; SET 'auto.offset.reset' = 'earliest'")
    declare = "CREATE OR REPLACE TABLE {} (id INT PRIMARY KEY, {}) WITH (format = 'json', partitions = 2)".format
    join = "CREATE OR REPLACE TABLE j WITH (format = 'json') AS SELECT t.*, u.b AS theirs FROM t JOIN u ON t.id = u.id"
    kafka.sql(f"{declare('t', 'a INT')}; {declare('u', 'b INT')}; INSERT INTO u VALUES (1, 10), (2, 20), (3, 30)")
    query = kafka.sql(f"INSERT INTO t VALUES (1, 1), (2, 2); {join}")
    kafka.sql(declare("t", "a BIGINT, b VARCHAR") + "; INSERT INTO t VALUES (2, 2, 'old'), (2, 2, 'two'), (3, 3, 'x')")
    assert rows(query) == [(1, 1, 10), (2, 2, 20), (3, 3, 30)]
    query = kafka.sql(join)
    assert rows(query) == [(1, 1, None, 10), (2, 2, "two", 20), (3, 3, "x", 30)]
    kafka.sql("INSERT INTO u VALUES (3, 31)")
    assert rows(query)[2] == (3, 3, "x", 31)


def test_ksqldb_s_sum_and_an_insert_are_translated_again(kafka):
    kafka.sql("SET dialect = 'ksqldb'; SET 'auto.offset.reset' = 'earliest'")
    declare = "CREATE OR REPLACE STREAM {} (k VARCHAR KEY, n {}) WITH (value_format = 'json')".format
    kafka.sql(f"{declare('a', 'INT')}; {declare('b', 'INT')}; INSERT INTO a VALUES ('x', 7)")
    kafka.sql("INSERT INTO b SELECT * FROM a")
    total = kafka.sql("CREATE TABLE total AS SELECT k, SUM(n) AS n FROM b GROUP BY k")
    assert rows(total) == [("x", 7)]
    refused(kafka, declare("a", "BIGINT"), "it would insert BIGINT into B.N, so widen that column first")
    kafka.sql(f"{declare('b', 'BIGINT')}; {declare('a', 'BIGINT')}; INSERT INTO a VALUES ('x', 5000000000)")
    assert rows(total) == [("x", 5_000_000_007)]


def test_a_change_that_cannot_be_followed_changes_nothing(kafka):
    declare = "CREATE OR REPLACE TABLE t (id {} PRIMARY KEY, a {}, b {}) WITH (key_format = 'kafka')".format
    kafka.sql(declare("INT", "INT", "INT"))
    kafka.sql("INSERT INTO t VALUES (1, 2, 3); CREATE TABLE copied WITH (value_format = 'avro') AS FROM t").wait()
    kafka.sql("CREATE TABLE by_a AS SELECT a, count(*) AS n FROM copied GROUP BY a", run=False)
    cases = {
        ("BIGINT", "INT", "INT"): "the same key would get different bytes in the format kafka",
        ("INT", "BIGINT", "INT"): "query by_a cannot follow the change of copied.a from INTEGER to BIGINT: its key a",
        ("INT", "INT", "DECIMAL(12,2)"): "do not fit the subject copied-value",
        ("INT", "INT", "SMALLINT"): "its column b is SMALLINT, but was INTEGER",
    }
    for types, reason in cases.items():
        refused(kafka, declare(*types), reason)
    assert {*columns(kafka, "t").values()} == {"INTEGER"} and definition_of(kafka, "copied").revision == 0


def test_alter_adds_columns_to_a_declaration(kafka):
    kafka.sql("CREATE STREAM s (a INT); CREATE STREAM copied AS FROM s", run=False)
    kafka.sql("ALTER STREAM s ADD COLUMN b MAP<STRING, INT>, ADD c DECIMAL(4, 2)")
    assert columns(kafka, "s") == {"a": "INTEGER", "b": "MAP(VARCHAR, INTEGER)", "c": "DECIMAL(4,2)"}
    refused(kafka, "ALTER STREAM s ADD COLUMN B INT", "s already has a column B")
    refused(kafka, "ALTER STREAM s ADD COLUMN k INT KEY", "KEY")
    refused(kafka, "ALTER STREAM s DROP COLUMN b", "ALTER can only ADD COLUMN")
    refused(kafka, "ALTER STREAM s", "ADD COLUMN")
    refused(kafka, "ALTER STREAM copied ADD COLUMN b INT", "to change a query, use CREATE OR REPLACE")


def test_a_state_is_converted_and_filled_from_a_compacted_topic_despite_failures(kafka, monkeypatch):
    failures, write = [], StateLog.write_snapshot

    def write_snapshot(*arguments):
        if not failures or failures[0] == "after":
            write(*arguments)
        if failures:
            raise ottla.Error(ottla.ErrorCode.TRANSPORT, f"it fails {failures.pop(0)} the snapshot", retriable=True)

    monkeypatch.setattr(StateLog, "write_snapshot", write_snapshot)
    settings = {"cleanup.policy": "compact", "segment.ms": 1, "min.cleanable.dirty.ratio": "0"}
    kafka.create_topic("t", settings=settings)
    declare = "CREATE OR REPLACE TABLE t (id INT PRIMARY KEY, n {}, note VARCHAR)".format
    copy = "CREATE OR REPLACE TABLE copied AS SELECT id, n{} FROM t".format
    kafka.sql(declare("INT"))
    kafka.sql("INSERT INTO t VALUES (1, 7, 'one'), (2, 8, 'two'), (3, 9, 'three')")
    kafka.sql(copy("")).wait()
    kafka.sql(f"PAUSE copied; {declare('DECIMAL(12,2)')}; INSERT INTO t VALUES (2, 8.25, 'new')")
    kafka.topic("t", key="bytes").send(None, key=b"3")

    def is_compacted():
        kafka.sql("INSERT INTO t VALUES (4, 0, 'four')")
        return not {1, 2} & {record.offset for record in kafka.topic("t", key="bytes").read()}

    eventually(is_compacted, "compaction has removed the records behind two rows")
    failures += ["before", "after"]
    assert rows(kafka.sql(copy(", note"))) == [(1, 7, "one"), (2, D("8.25"), "new"), (4, 0, "four")]
    assert not failures


def test_a_writer_declares_its_table_as_often_as_it_likes(kafka):
    def declare(*columns):
        relation = Relation("t", "table", "t", tuple(Column(*it.split()) for it in columns), ("id",), key_format="json")
        with Link(kafka) as link:
            evolution.declare(link, Catalog(link), relation)

    kafka.create_topic("t", settings={"cleanup.policy": "compact"})
    declare("id INT", "n INT")
    total = kafka.sql("INSERT INTO t VALUES (1, 7), (2, 1); CREATE TABLE total AS SELECT sum(n) FROM t")
    assert rows(total) == [(8,)]
    for _ in range(2):
        declare("note VARCHAR", "id BIGINT", "n BIGINT")
    kafka.topic("t").send(b'{"n": 5000000000}', key="1")
    assert rows(total) == [(5_000_000_001,)] and definition_of(kafka, "total").revision == 1
    with pytest.raises(ottla.SqlError, match="it would lose its column note"):
        declare("id BIGINT", "n BIGINT")
    with pytest.raises(ottla.SqlError, match=r"its key id would change from BIGINT to DECIMAL\(30,2\)"):
        declare("note VARCHAR", "id DECIMAL(30,2)", "n BIGINT")


def test_a_program_follows_only_the_types_of_its_own_statement(kafka, other):
    kafka.sql("CREATE STREAM s (n INT, secret INT)")
    query = kafka.sql("CREATE STREAM copied AS SELECT n FROM s")
    own = query._definition
    wider = dataclasses.replace(own.sources[0], columns=(Column("n", "BIGINT"), Column("secret", "BIGINT")))
    relation = dataclasses.replace(own.relation, columns=wider.columns[:1])
    followed = dataclasses.replace(own, revision=1, sources=(wider,), relation=relation)
    assert evolution.is_widened(own, followed)
    select = dataclasses.replace(own.select, sql="SELECT secret AS n FROM s")
    text = "CREATE STREAM copied AS SELECT secret AS n FROM s"
    forged = dataclasses.replace(followed, select=select, text=text)
    assert not evolution.is_widened(dataclasses.replace(own, text=text), forged)
    assert not evolution.is_widened(
        own, dataclasses.replace(followed, sources=(dataclasses.replace(wider, topic="x"),))
    )
    Catalog(other).put(dataclasses.replace(followed, select=select))
    eventually(lambda: query.status().state == "stopped", "the program has left the query")


@pytest.mark.parametrize("on_error", ["dead_letter", "stop"])
def test_a_sum_over_an_undeclared_topic_that_began_with_7_takes_a_later_fraction(kafka, on_error):
    text = f"CREATE OR REPLACE TABLE total WITH (on_error = '{on_error}') AS SELECT sum(n) AS n, max(o.x) AS x FROM t"
    source = kafka.topic("t", value="json")
    source.send({"n": 7, "o": {"x": 2**60 + 1}})
    total = kafka.sql(text)
    twice = kafka.sql("CREATE TABLE twice AS SELECT sum(2 * n) AS n FROM total")
    assert rows(twice) == [(14,)]
    source.send_many([{"n": 7.5, "o": {"x": 0.5}}, *[{"n": 0}] * 600])
    assert rows(twice) == [(29,)] and rows(total) == [(14.5, 2**60 + 1)], "a DOUBLE would round x"
    assert columns(kafka, "total")["n"] == "DECIMAL(38,1)"
    assert kafka.sql(text)._definition.revision == 1


def test_a_fraction_in_a_key_of_an_undeclared_topic_stays_a_bad_record(kafka):
    source = kafka.topic("t", value="json")
    source.send({"n": 7})
    counts = kafka.sql("CREATE TABLE counts AS SELECT n, count(*) FROM t GROUP BY n")
    source.send_many([{"n": 7.5}, {"n": 7}])
    with pytest.warns(RuntimeWarning, match="1 bad record|skips numbers"):
        counts.wait()
    assert re.search("1 bad record.*skips numbers .* of t: .*its key n would change", counts.status().warning)
    assert list(counts) == [(7, 2)]


def test_one_record_with_very_many_decimal_places_does_not_end_a_sum(kafka):
    source = kafka.topic("t")
    source.send_many([b'{"n": 7}'] * 3)
    total = kafka.sql("CREATE TABLE total AS SELECT sum(n) FROM t")
    assert rows(total) == [(21,)]
    source.send_many([b'{"n": 0.%b}' % (b"3" * 37), b'{"n": 1}'])
    with pytest.warns(RuntimeWarning, match="1 bad record"):
        total.wait()
    assert list(total) == [(22,)]


@pytest.mark.filterwarnings("error::RuntimeWarning")
@pytest.mark.parametrize("policy", ["delete", "compact"])
def test_a_pull_query_takes_a_fraction_that_is_not_in_the_sample(kafka, policy):
    kafka.create_topic("t", 1, settings={"cleanup.policy": policy})
    source = kafka.topic("t", value="json")
    for at, n in enumerate([*[1] * 600, 7.5, *[1] * 600]):
        source.send({"n": n}, key=str(at))
    assert list(kafka.sql("SELECT sum(n) FROM t")) == [(1207.5,)]


@pytest.mark.filterwarnings("error::RuntimeWarning")
def test_a_restarted_program_continues_its_queries_after_its_sources_have_gained_columns(servers, kafka):
    statements = """CREATE STREAM IF NOT EXISTS copied AS FROM s; INSERT INTO target SELECT * FROM copied;
        CREATE TABLE IF NOT EXISTS total AS SELECT sum(target.n) AS note FROM target"""
    sampled = "CREATE TABLE IF NOT EXISTS sampled AS SELECT sum(o.x) FROM t"
    kafka.sql("CREATE STREAM s (n INT); CREATE STREAM target (n BIGINT); INSERT INTO s VALUES (1)")
    kafka.topic("t", value="json").send({"o": {"x": 1}}).result()
    with ottla.connect(servers) as first:
        assert rows(first.sql(statements)) == rows(first.sql(sampled)) == [(1,)]
    kafka.sql("CREATE OR REPLACE STREAM s (a DATE, n BIGINT); ALTER STREAM target ADD COLUMN note VARCHAR")
    kafka.sql("INSERT INTO s VALUES (NULL, 5000000000)")
    kafka.topic("t", value="json").send({"new": 1, "o": {"x": 2**70, "y": 1}})
    assert rows(kafka.sql(statements)) == [(5_000_000_001,)]
    assert rows(kafka.sql(sampled)) == [(2**70 + 1,)]


def test_the_queries_behind_a_table_with_json_keys_follow_a_wider_key(kafka):
    declare = "CREATE OR REPLACE TABLE t (id {} PRIMARY KEY, n INT) WITH (key_format = 'json')".format
    kafka.sql(f"{declare('INT')}; CREATE STREAM s (id INT); INSERT INTO t VALUES (1, 1); CREATE TABLE copied AS FROM t")
    kafka.sql("CREATE STREAM unnamed AS SELECT t.n FROM s JOIN t ON s.id = t.id PARTITION BY t.id", run=False)
    sums = kafka.sql("CREATE TABLE sums AS SELECT id, sum(n) FROM copied GROUP BY id")
    assert rows(sums) == [(1, 1)]
    kafka.sql(f"{declare('BIGINT')}; INSERT INTO t VALUES (1, 2), (5000000000, 3)")
    assert rows(sums) == [(1, 2), (5_000_000_000, 3)]
    assert {record.key for record in kafka.topic("sums").read()} == {"1", "5000000000"}
