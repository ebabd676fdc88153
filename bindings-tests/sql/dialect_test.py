"""Statements are parsed, ksqlDB's forms mean in DuckDB what they should, and errors point at the user's text."""

import datetime
import pathlib
import random
import re

import duckdb
import pytest
from ottla import SqlError
from ottla.sql import database, functions
from ottla.sql.dialects import ksql, options, parser
from ottla.sql.model import SECOND, Column, Options, Relation
from ottla.sql.planning.plan import plan_query

PUBLIC = functions.MACROS.keys() - functions.INTERNAL
RELATIONS = {
    "clicks": Relation("clicks", "stream", "clicks", (Column("ts", "TIMESTAMP"),), timestamp="ts"),
    "sales": Relation("sales", "stream", "sales", (Column("who", "VARCHAR"),)),
    "people": Relation("people", "table", "people", (Column("who", "VARCHAR"),)),
    "minutes": Relation("minutes", "table", "minutes", (Column("window_start", "TIMESTAMP"),)),
    "own": Relation("own", "stream", "own", (Column("windowstart", "BIGINT"),)),
}


@pytest.fixture(scope="module")
def db():
    with database.connect() as db:
        db.execute("""
            CREATE MACRO second_(n) AS TIMESTAMP '1970-01-01' + to_seconds(n);
            CREATE TABLE clicks AS SELECT who, n, second_(n) AS ts
              FROM (VALUES ('ann', 1), ('ann', 8), ('ann', 15), ('bob', 9)) t(who, n);
            CREATE TABLE sales AS SELECT who, n AS m, second_(n) AS rowtime
              FROM (VALUES ('ann', 0), ('ann', 11), ('bob', 30)) t(who, n);
            CREATE TABLE people AS FROM (VALUES ('ann', 'no'), ('bob', 'no')) t(who, land);
            CREATE TABLE minutes AS SELECT second_(60) AS window_start;
            CREATE TABLE own AS SELECT 7 AS windowstart""")
        yield db


def one(text):
    (statement,) = parser.parse(text)
    return statement


def rows(db, text):
    """The sorted rows of a SELECT, with times as seconds since 1970."""
    found = db.execute(one(text).select(RELATIONS.get).sql).fetchall()
    epoch = datetime.datetime(1970, 1, 1)
    return sorted(
        tuple((x - epoch).total_seconds() if isinstance(x, datetime.datetime) else x for x in row) for row in found
    )


@pytest.mark.parametrize(
    ("text", "kind", "fields"),
    [
        ("drop stream s", parser.Drop, ("s", "stream", False, False)),
        ('DROP TABLE IF EXISTS "a""b" DELETE TOPIC', parser.Drop, ('a"b', "table", True, True)),
        ("list all topics extended", parser.Show, ("topics", True)),
        ("SHOW QUERIES", parser.Show, ("queries", False)),
        ("DESCRIBE `my-topic` EXTENDED", parser.Describe, ("my-topic", True)),
        ("DESCRIBE EXTENDED s", parser.Describe, ("s", True)),
        ("DESCRIBE extended", parser.Describe, ("extended", False)),
        ("EXPLAIN Spent", parser.Explain, ("Spent",)),
        ("PAUSE q", parser.Control, ("pause", "q")),
        ("RESUME ALL", parser.Control, ("resume", None)),
        ('TERMINATE "all"', parser.Control, ("terminate", "all")),
        ("SET 'auto.offset.reset'='LATEST'", parser.Set, ("auto.offset.reset", "latest")),
        ("UNSET 'auto.offset.reset'", parser.Set, ("auto.offset.reset", None)),
        ("set Dialect = 'ksqlDB'", parser.Set, ("dialect", "ksqldb")),
        ("SET 'cache.max.bytes.buffering' = '0'", parser.Set, ("cache.max.bytes.buffering", "0")),
        ("PRINT my-topic FROM BEGINNING INTERVAL 2 LIMIT 3", parser.Print, ("my-topic", True, 2, 3)),
        ("PRINT 'Orders'", parser.Print, ("Orders", False, 1, None)),
    ],
)
def test_simple_statements(text, kind, fields):
    assert one(f"-- é;\n{text} /* ; */;") == kind(text, *fields)


def test_a_script_is_split_only_outside_quotes_and_comments():
    parts = ["SELECT 'é;', \"ü;\", `ö;` /* ; /* ; */ ; */ -- ;\n, $a$;$a$, e'\\';'", "SHOW\u00a0TOPICS"]
    script = f";{parts[0]};; -- the end;\n{parts[1]}"
    assert parser.split(script) == [statement.text for statement in parser.parse(script)] == parts
    assert [
        end for end in range(len(script) + 1) if script[:end].endswith(";") and parser.is_complete(script[:end])
    ] == [
        1,
        len(parts[0]) + 2,
        len(parts[0]) + 3,
        script.index("\nSHOW"),
    ]
    assert parser.parse(" -- nothing") == []


def test_a_declaration_becomes_a_relation():
    create = one("""CREATE SOURCE TABLE IF NOT EXISTS Crm (id STRING PRIMARY KEY, `At` timestamp, raw BYTES,
        m MAP<STRING, ARRAY<DECIMAL(4, 2)>>, s STRUCT<key INT, `a b` ARRAY<BYTES>>, d STRUCT(a text)[],)
        WITH (KAFKA_TOPIC = 'c''s', format = 'AVRO', timestamp = 'at', grace = '1.5 minutes', partitions = 3)""")
    types = {
        "id": "VARCHAR",
        "At": "TIMESTAMP",
        "raw": "BLOB",
        "m": "MAP(VARCHAR, DECIMAL(4,2)[])",
        "s": 'STRUCT("key" INTEGER, "a b" BLOB[])',
        "d": "STRUCT(a VARCHAR)[]",
    }
    columns = tuple(Column(*item) for item in types.items())
    assert create.relation() == Relation(
        "Crm", "table", "c's", columns, ("id",), "At", 90 * SECOND, key_format="avro", value_format="avro"
    )
    assert (create.source, create.if_not_exists, create.replace, create.partitions) == (True, True, False, 3)
    assert one("CREATE TABLE t (a INT, b INT, PRIMARY KEY (B, a))").key == ("b", "a")


def test_discovered_columns_complete_a_declaration():
    found = Relation("t", "stream", "t", (Column("k", "VARCHAR"), Column("v", "BIGINT")), ("k",), value_format="avro")
    create = one("CREATE TABLE t (id INT PRIMARY KEY) WITH (value_format = 'avro')")
    assert create.discovers
    assert create.relation(found).columns == (("id", "INTEGER"), ("v", "BIGINT"))
    assert one("CREATE STREAM t").relation(found) == found
    assert not one("CREATE TABLE t (id INT PRIMARY KEY)").discovers


def test_a_query_takes_its_options_from_with_and_grace_period_and_set():
    create = one("""CREATE OR REPLACE TABLE t WITH (idle = 'never', state_max = '2GiB', kafka_topic = 'out') AS
        SELECT count(*) FROM clicks WINDOW TUMBLING (SIZE 1 HOUR, GRACE PERIOD 2 SECONDS) GROUP BY who EMIT FINAL""")
    assert create.query.options(Options(start="latest")) == Options("latest", 2 * SECOND, None, state_max=2 << 30)
    assert (create.topic, create.given, create.query.emit) == ("out", {}, "final")
    assert one("FROM s EMIT CHANGES WITH (start = '-1h') LIMIT 1").options(Options(start="latest")).start == "-1h"
    insert = one("EXPLAIN INSERT INTO s (a, b) WITH (tasks = 2) WITH c AS (FROM t) FROM c").target
    assert (insert.columns, insert.query.options().tasks) == (("a", "b"), 2)


@pytest.mark.parametrize(
    ("text", "sql", "emit", "limit", "partition_by"),
    [
        ("FROM s LIMIT 3", "FROM s LIMIT 3", None, None, ()),
        ("FROM s EMIT CHANGES LIMIT 3", "FROM s", "changes", 3, ()),
        ("FROM s LIMIT 0 EMIT FINAL", "FROM s", "final", 0, ()),
        ("FROM s ORDER BY a EMIT CHANGES LIMIT 3", "FROM s ORDER BY a LIMIT 3", "changes", None, ()),
        ("FROM s PARTITION BY a->b, f(c, d) EMIT CHANGES LIMIT 1", "FROM s", "changes", 1, ("a.b", "f(c, d)")),
        ("SELECT s.limit, emit FROM s EMIT CHANGES", "SELECT s.limit, emit FROM s", "changes", None, ()),
    ],
)
def test_clauses_that_duckdb_does_not_know_are_taken_off(text, sql, emit, limit, partition_by):
    select = one(text).select(RELATIONS.get)
    assert (select.sql, select.emit, one(text).limit, select.partition_by) == (sql, emit, limit, partition_by)


@pytest.mark.parametrize(
    "text",
    [
        "SELECT j->'a', j->>'b', j -> (p), j -> lower(p), a<>b, a>>1, MAP([1], [2]), CAST(x AS STRUCT(a INT)) FROM s",
        "SELECT mode() WITHIN GROUP (ORDER BY a), sum(a) OVER session FROM s WINDOW session AS (PARTITION BY b)",
        "SELECT count(*) FILTER (a > 1), datesub('day', a, b), reduce(l, lambda a, b: a + b, 0) /* é */ FROM s",
        "SELECT windowstart, 'a'\n'b' AS windowend FROM own",
    ],
)
def test_duckdbs_own_sql_is_not_changed(text):
    select = one(text).select(RELATIONS.get)
    assert (select.sql, select.rewritten) == (text, False)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (
            "SELECT who, count(*) FROM clicks WINDOW TUMBLING (SIZE 10 SECONDS, RETENTION 1 DAY) GROUP BY 1",
            [("ann", 1, 10, 20), ("ann", 2, 0, 10), ("bob", 1, 0, 10)],
        ),
        (
            "SELECT c.WINDOWEND AS e, sum(c.n) FROM clicks c WINDOW HOPPING (SIZE 20 SECONDS, ADVANCE BY 10 SECONDS)"
            " WHERE who = 'ann' GROUP BY ALL HAVING count(*) > 1",
            [(10, 9, -10), (20, 24, 0)],
        ),
        (
            "SELECT c.who, count(*) FROM clicks AS c WINDOW w SESSION (10 SECONDS) GROUP BY c.who, length(c.who)",
            [("ann", 3, 1, 25), ("bob", 1, 9, 19)],
        ),
        (  # the click that WHERE leaves out does not join the two others
            "SELECT who, count(*) FROM clicks WINDOW SESSION (10 SECONDS) WHERE n <> 8 AND who = 'ann' GROUP BY who",
            [("ann", 1, 1, 11), ("ann", 1, 15, 25)],
        ),
        (
            "SELECT land, count(*) FROM sales JOIN people p ON sales.who = p.who WINDOW TUMBLING (SIZE 20 SECONDS)"
            " GROUP BY land",
            [("no", 1, 20, 40), ("no", 2, 0, 20)],
        ),
        ("SELECT n, m FROM clicks c JOIN sales WITHIN 3 SECONDS ON c.who = sales.who", [(1, 0), (8, 11)]),
        (
            "SELECT n, m, land FROM clicks c JOIN sales s WITHIN (4 SECONDS, 0 SECONDS) GRACE PERIOD 1 SECOND"
            " ON c.who = s.who OR m > 20 LEFT OUTER JOIN people p ON p.who = c.who",
            [(1, 0, "no"), (15, 11, "no")],
        ),
        (  # the second join counts from the later of the first two records
            "SELECT c.n, m, d.n FROM clicks c JOIN sales s WITHIN 3 SECONDS ON c.who = s.who"
            " JOIN clicks d WITHIN (0 SECONDS, 4 SECONDS) ON d.who = c.who",
            [(1, 0, 1), (8, 11, 15)],
        ),
        ("SELECT WINDOWSTART AS windowstart FROM minutes", [(60,)]),
        ("SELECT EXPLODE(ARRAY[1, 2]), s->* FROM (SELECT STRUCT(a := 3) AS s)", [(1, 3), (2, 3)]),
    ],
)
def test_windows_and_joins_of_ksqldb(db, text, expected):
    assert rows(db, text) == expected


CALLS = {
    "STRUCT(`a b` := STRUCT(c := MAP('k' := 1, 'l' := 2)))->`a b`->c['l']": 2,
    "CAST(ARRAY[STRUCT(a := 'x')] AS ARRAY<STRUCT<a BYTES>>)": [{"a": b"x"}],
    "transform(filter([{a: 1}, {a: 2}], x => x->a > 1), y -> y->a)": [2],
    "reduce([1, 2], 10, (total, x) => total - x)": 7,
    "[timestampadd(MINUTES, 1 + 1, second_(0)), timestampsub(MILLISECONDS, 1000, second_(3))]::TEXT[]": [
        "1970-01-01 00:02:00",
        "1970-01-01 00:00:02",
    ],
    "dateadd(DAYS, 3, datesub(DAYS, 1, from_days(0)))": datetime.date(1970, 1, 3),
    "timeadd(HOURS, 2, timesub(HOUR, 1, TIME '10:00'))": datetime.time(11),
    "format_timestamp(second_(61), 'H ''o''''clock'' ''''yy')": "0 o'clock '70",
    "format_timestamp(second_(61), 'yyyy-MM-dd''T''HH:mm:ss.SSS %', 'Asia/Tokyo')": "1970-01-01T09:01:01.000 %",
    "timestamptostring(1000, 'ss') || timestamptostring(second_(2), 'ss')": "0102",
    "stringtotimestamp('1970-01-01 10', 'yyyy-MM-dd HH', 'Asia/Tokyo')": 3_600_000,
    "parse_timestamp('2.1.1970', 'd.M.yyyy')": 86400,
    "format_date(parse_date('2020-03-01', 'yyyy-MM-dd'), 'EEE d MMM')": "Sun 1 Mar",
    "[earliest_by_offset(nullif(n, 1)), latest_by_offset(nullif(n, 9)), count_distinct(who)] FROM clicks": [8, 15, 2],
    "[collect_list(n), collect_set(n % 2), topk(n % 2, 2), topkdistinct(n % 2, 2)] FROM clicks": [
        [1, 8, 15, 9],
        [0, 1],
        [1, 1],
        [1, 0],
    ],
    "[stddev_sample(range), correlation(range, -range)] FROM range(3)": pytest.approx([1, -1]),
    "[unix_timestamp(from_unixtime(1234)), unix_date(DATE '1970-02-01')]": [1234, 31],
    "convert_tz(second_(0), 'UTC', 'Asia/Tokyo')": 9 * 3600,
    "[initcap('éa  bC'), initcap(NULL), initcap('')]": ["Éa  Bc", None, ""],
    "[mask('Aé 1'), mask_left('Ab1', 1), mask_right('Ab1', 1), mask_right('Ab1', 9)]": ["Xx-n", "Xb1", "Abn", "Xxn"],
    "[mask_keep_left('Ab1', 1), mask_keep_right('Ab1', 1)]": ["Axn", "Xx1"],
    "[url_encode_param('a b+'), url_decode_param('a+b%2B')]": ["a+b%2B", "a b+"],
    "[url_extract_protocol(u), url_extract_host(u), url_extract_path(u), url_extract_query(u), url_extract_fragment(u)]"
    " FROM (SELECT 'https://me@a.org:81/b?c=d#e' AS u)": ["https", "a.org", "/b", "c=d", "e"],
    "[url_extract_port('http://[::1]:81'), url_extract_port('http://a/')]": [81, None],
    """[extractjsonfield(j, '$.a[0]') FOR j IN ['{"a": ["b"]}', '{']]""": ["b", None],
    "[is_json_string('1'), is_json_string('{'), is_json_string(NULL)]": [True, False, False],
    "[to_json_string({a: 1}), to_json_string(NULL), array_join([1, 2]), array_join([1, 2], '')]": [
        '{"a":1}',
        "null",
        "1,2",
        "12",
    ],
    "[array_max([1, NULL, 3]), array_min([1, 3]), as_value(5)]": [3, 1, 5],
    "[array_remove([1, NULL, 1], 1), array_except([3, 1, 3, 2], [1]), array_union([3, 1], [1, 2])]": [
        [None],
        [3, 2],
        [3, 1, 2],
    ],
    "[latest_by_offset(nullif(n, 9), false), earliest_by_offset(nullif(n, 1), true)] FROM clicks": [None, 8],
    "[latest_by_offset(nullif(n, 9), 2), earliest_by_offset(nullif(n, 1), 2, false), latest_by_offset(n, 9)]"
    " FROM clicks": [[8, 15], [None, 8], [1, 8, 15, 9]],
    "format_timestamp(TIMESTAMPTZ '2020-01-01 00:00:00Z', 'HH', 'Asia/Tokyo')": "09",
    "[url_extract_parameter('/?ab=1&a=b+c=', name) FOR name IN ['a', 'b']]": ["b c=", None],
    "[from_bytes(to_bytes('é', 'utf8'), 'hex'), from_bytes(to_bytes('YQ==', 'BASE64'), 'ascii')]": ["C3A9", "a"],
    """[json_array_contains(j, 'a') FOR j IN ['[1, "a"]', '[["a"]]', '[', NULL]]""": [True, False, False, False],
    "slice([1, 2, 3], 2, 3)": [2, 3],
    "map_union(as_map(['a', 'b'], [1, 2]), MAP('b' := 3))": {"a": 1, "b": 3},
    "[geo_distance(0, 0, 0, 90), geo_distance(0, 0, 0, 90, 'MILES')]": pytest.approx([10007.5, 6218.8], abs=0.1),
    "from_unixtime(max(n * 1000)) FROM clicks": 15,
    "[abs(unix_timestamp() - epoch_ms(now())), unix_date() - unix_date(now())]": [0, 0],
    "[mask('Ab 1', '*', NULL, '9', NULL), mask_keep_right('Ab1', 1, '*', '+', '#', '-')]": ["*b 9", "*+1"],
    "topk(n % 8, who, 2) FROM clicks": [{"sort_col": 7, "col0": "ann"}, {"sort_col": 1, "col0": "ann"}],
    "[instr('a-b-c-', '-', 3), instr('a-b-c-', '-', 3, 2), instr('a-b-c-', '-', -2), instr('a', 'b', 1)]": [4, 6, 4, 0],
    "[encode('é', 'utf8', 'hex'), encode('0x6162', 'hex', 'base64'), elt(field('b', 'a', 'b'), 'x', 'y')]": [
        "c3a9",
        "YWI=",
        "y",
    ],
    "transform(filter(MAP('a' := 1, 'b' := 2), (k, v) => v > 1), (k, v) => ucase(k), (k, v) => v * 2)": {"B": 4},
    "reduce(MAP('a' := 1, 'b' := 2), 10, (total, k, v) => total + v)": 13,
    "[split_to_map('a=1/b=2/a=3/c', '/', '='), json_records('{\"a\": [1]}')]": [{"a": "3", "b": "2"}, {"a": "[1]"}],
    "[json_concat('{\"a\":1}', '{\"a\":2}'), json_concat('[1]', '2'), json_items('[{}]')[1]]": [
        '{"a":2}',
        "[1,2]",
        "{}",
    ],
    "entries(MAP('b' := 1, 'a' := 2), true)": [{"K": "a", "V": 2}, {"K": "b", "V": 1}],
    "list(x) FROM (SELECT cube_explode([1, NULL]) AS x)": [[None, None], [1, None]],
    "[int_from_bytes(unhex('01000000'), 'LITTLE_ENDIAN'), bigint_from_bytes(unhex('01')),"
    " double_from_bytes(unhex('4000000000000000'))]": [
        1,
        None,
        2,
    ],
    "format_time(parse_time('7 PM', 'h a'), 'HH:mm') || datetostring(stringtodate('1971', 'yyyy'), ' yy')": "19:00 71",
    "format_timestamp(second_(0), 'XXX Z', 'Asia/Kolkata') || format_timestamp(second_(0), ' X')": "+05:30 +0530 Z",
    "convert_tz(second_(0), '+0200', '+05:00')": 3 * 3600,
}


@pytest.mark.parametrize("call", CALLS)
def test_functions_of_ksqldb(db, call):
    assert rows(db, f"SELECT {call}") == [(CALLS[call],)]


@pytest.mark.parametrize(("column", "can_split"), [("ROWKEY INT KEY", True), ("rowkey INT", False)])
def test_a_declared_rowkey_is_an_ordinary_column(column, can_split):
    relations = {
        "s": one(f"CREATE STREAM s ({column}, v INT)").relation(),
        "t": one("CREATE TABLE t (ROWKEY INT PRIMARY KEY, w INT)").relation(),
    }

    def plan(text):
        return plan_query(one(text).select(relations.get), relations.get)

    assert plan("SELECT rowkey, sum(v) FROM s GROUP BY rowkey").can_split == can_split
    assert plan("SELECT w FROM s ASOF JOIN t ON s.v = t.rowkey AND s.rowtime >= t.rowtime").kind == "stream"


def test_an_arrow_from_json_to_the_name_of_a_column_is_refused():
    lookup = {"s": one("CREATE STREAM s (j JSON, r STRUCT(p INT), p VARCHAR)").relation()}.get
    assert one("SELECT j->a->p, r->p, j->(p) FROM s").select(lookup).sql == "SELECT j.a.p, r.p, j->(p) FROM s"
    for path in ("p", "s.p"):
        with pytest.raises(SqlError, match=rf"write j.{path} for that field, or j -> \({path}\) for the path"):
            one(f"SELECT j->{path} FROM s").select(lookup)


def test_every_macro_is_tested_and_hides_no_function_of_duckdb():
    assert [name for name in PUBLIC if not any(f"{name}(" in call for call in CALLS)] == []
    with duckdb.connect() as plain:
        theirs = {name for (name,) in plain.execute("SELECT function_name FROM duckdb_functions()").fetchall()}
    assert theirs & set(functions.MACROS) == set()


def test_the_reference_lists_every_option_and_function():
    page = (pathlib.Path(__file__).parents[2] / "docs/reference/sql.md").read_text()
    assert [name for name in options.OPTIONS if f"| `{name}` |" not in page] == []
    assert [name for name in (*PUBLIC, *ksql.REWRITTEN) if not re.search(f"`{name}[(`]", page)] == []


def test_each_character_of_a_rewritten_select_knows_its_place():
    text = "CREATE TABLE t AS SELECT 'é', `é`->one /* ü */ FROM clicks WINDOW SESSION (1 DAY) WHERE two GROUP BY three"
    select = one(text).query.select(RELATIONS.get)
    assert select.rewritten
    assert len(select.origins) == len(select.sql)
    for word, written in [("one", "one"), ("two", "two"), ("three", "three"), ('"é"', "`é`"), ("session", "WINDOW")]:
        assert select.place(select.sql.index(word)) == (text, text.index(written))


REFUSED = {  # ^ marks the place
    "^SELEC 1": "expected SELECT, CREATE",
    "PRINT^": "expected a topic",
    "SELECT ^'é; SHOW TOPICS": "quote is not closed",
    "SELECT 1 ^/* ; SHOW TOPICS": "comment is not closed",
    "SELECT ^(1": "is not closed",
    "SELECT (1^]": "has no matching opening bracket",
    "SELECT '^\0'": "cannot contain",
    "SELECT " + "(" * 100 + "^(": "at most 100 levels deep",
    "SHOW ^FUNCTIONS": "TOPICS, STREAMS, TABLES, QUERIES or CONNECTORS",
    "DROP STREAM ^my-topic": "needs quotes",
    "DROP STREAM^": "expected a name",
    "DROP STREAM a ^b": "expected the end of the statement, but found b",
    "CREATE STREAM s WITH (kafka_topic = 't' ^partitions = 1)": "expected a comma or the end of the list, but found",
    "SET ^'ksql.functions.collect_list.limit' = '9'": "WITH",
    "EXPLAIN ^CREATE STREAM s (a INT)": "a statement with a SELECT",
    "CREATE OR REPLACE STREAM ^IF NOT EXISTS s": "contradict",
    "CREATE STREAM s ^(a INT) AS SELECT 1": "cast the columns",
    "CREATE STREAM s (é ^VARCHR)": "valid types include VARCHAR",
    "CREATE STREAM s (a^)": "needs a type",
    "CREATE STREAM s (a ARRAY<INT, ^INT>)": "one type",
    "CREATE STREAM s (a INT, ^A INT)": "two columns",
    "CREATE STREAM s (a INT ^NOT NULL)": "found NOT",
    "CREATE STREAM s (a INT ^PRIMARY KEY)": "marked KEY",
    "CREATE TABLE s (a INT ^KEY)": "marked PRIMARY KEY",
    "CREATE TABLE s (a INT, ^PRIMARY KEY (b))": "b must be a column",
    "CREATE STREAM s (h STRING ^HEADER('a'))": "BYTES HEADER",
    "CREATE STREAM s WITH (^kafka_topik = 'a')": "did you mean kafka_topic",
    "CREATE STREAM s WITH (TIMESTAMP_FORMAT = ^'YYYY')": "YYYY is not supported",
    "CREATE STREAM s WITH (value_format = ^'XML')": "one of 'json'",
    "CREATE STREAM s WITH (value_delimiter = ^'::')": "one character",
    "CREATE STREAM s ^WITH (window_type = 'session')": "ksqlDB's dialect",
    "SELECT encode(a, 'hex', ^'utf16')": "takes 'hex'",
    "SELECT ^filter(m, 1, (k, v) => true)": "on a map",
    "CREATE STREAM s WITH (format = 'json', ^key_format = 'json')": "earlier option",
    "CREATE STREAM s WITH (grace = ^5)": "such as '500ms'",
    "CREATE STREAM s WITH (partitions = ^0)": "from 1",
    "CREATE STREAM s WITH (^start = 'latest')": "is a query option",
    "CREATE STREAM s WITH (start = ^'-1') AS FROM t": "a relative time",
    "INSERT INTO s WITH (^partitions = 1) SELECT 1": "option of CREATE",
    "INSERT INTO s (a, ^a) VALUES (1, 2)": "twice",
    "CREATE STREAM s AS FROM t ^LIMIT 1": "needs ORDER BY",
    "FROM t EMIT CHANGES LIMIT 1 ^OFFSET 1": "found OFFSET",
    "FROM t ^PARTITION BY a": "pull query",
    "SELECT format_date(d, ^'QQ')": "QQ is not supported",
    "FROM a JOIN b WITHIN 1 DAY ^GRACE PERIOD 1 DAY ON true EMIT CHANGES WITH (grace = '1s')": "one grace",
}
REFUSED_LATER = {
    "CREATE STREAM s (ts BIGINT) WITH (timestamp = ^'tss')": "did you mean ts",
    "SELECT 'é' FROM ^people WINDOW TUMBLING (SIZE 1 DAY) GROUP BY a": "people is a table",
    "SELECT 1 FROM ^(FROM clicks) WINDOW TUMBLING (SIZE 1 DAY) GROUP BY a": "write tumble",
    "SELECT 1 FROM clicks ^WINDOW TUMBLING (SIZE 1 DAY)": "needs GROUP BY",
    "SELECT 1 FROM clicks ^WHERE a WINDOW TUMBLING (SIZE 1 DAY) GROUP BY a": "before WHERE",
    "SELECT 1 FROM clicks WINDOW TUMBLING (SIZE ^0 DAYS) GROUP BY a": "too short",
    "SELECT 1 FROM clicks WINDOW TUMBLING (SIZE 1 ^WEEK) GROUP BY a": "HOURS or DAYS",
    "SELECT 1 FROM clicks WINDOW SESSION (1 DAY) GROUP BY ^ALL": "name the columns",
    "SELECT 1 FROM clicks JOIN people ON true ^WINDOW SESSION (1 DAY) GROUP BY a": "into a separate stream",
    "FROM clicks JOIN sales WITHIN 1 DAY ON true ^WINDOW TUMBLING (SIZE 1 DAY) GROUP BY a": "into a separate stream",
    "FROM clicks FULL JOIN sales WITHIN 1 DAY ON true JOIN own ^WITHIN 1 DAY ON true": "into a separate stream",
    "FROM clicks JOIN ^people WITHIN 1 DAY ON true": "people is a table",
}


def resolve(statement):
    if isinstance(statement, parser.Create) and not statement.query:
        statement.relation()
    query = statement if isinstance(statement, parser.Query) else getattr(statement, "query", None)
    return query and query.select(RELATIONS.get)


@pytest.mark.parametrize("marked", [*REFUSED, *REFUSED_LATER], ids=lambda marked: ascii(marked[:90]))
def test_a_refusal_names_the_place_and_what_would_be_right(marked):
    script = f"SELECT 'ü€'; -- ß\n{marked}" if marked in REFUSED else marked
    with pytest.raises(SqlError, match={**REFUSED, **REFUSED_LATER}[marked]) as raised:
        resolve(parser.parse(script.replace("^", ""))[-1])
    assert raised.value.position == script.index("^")


def test_a_damaged_statement_raises_nothing_but_sql_error():
    texts = [text.replace("^", "") for text in (*REFUSED, *REFUSED_LATER)] + [f"SELECT {call}" for call in CALLS]
    texts = [re.findall(r"'[^']*'|\w+|->|=>|:=|\S", text) for text in texts]
    words = [word for text in texts for word in text]
    chance = random.Random(0)
    for _ in range(2000):
        text = list(chance.choice(texts))
        at = chance.randrange(len(text))
        text[at : at + chance.randrange(4)] = chance.sample(words, chance.randrange(2))
        try:
            for statement in parser.parse(" ".join(text)):
                resolve(statement)
        except SqlError as error:
            assert error.position is None or 0 <= error.position <= len(error.args[1])
