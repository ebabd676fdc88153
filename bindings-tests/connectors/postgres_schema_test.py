"""A source of PostgreSQL: types, bad values, and DDL."""

import json

import pytest
from harness.waiting import eventually
from ottla.connectors.postgres import source as source_module
from sourcing import ORDERS, QUIET, assert_equal, changes, pause_reason, rows, started

pytestmark = QUIET

VALUES = [  # the type and the value in PostgreSQL, and in DuckDB
    ("bool", "'t'", "BOOLEAN", "true"),
    ("int2", "-32768", "SMALLINT", "-32768"),
    ("int8", "9223372036854775807", "BIGINT", "9223372036854775807"),
    ("float4", "'1.0000001'", "FLOAT", "'1.0000001'"),
    ("float8", "0.1::float8 + 0.2::float8", "DOUBLE", "'0.30000000000000004'"),
    ("float8", "'NaN'", "DOUBLE", "'nan'"),
    ("float8", "'-Infinity'", "DOUBLE", "'-inf'"),
    ("numeric(38,2)", f"-{'9' * 36}.99", "DECIMAL(38,2)", f"'-{'9' * 36}.99'"),
    ("numeric(39,0)", "9" * 39, "VARCHAR", f"'{'9' * 39}'"),
    ("numeric", "'NaN'", "VARCHAR", "'NaN'"),
    ("price", "1.5", "DECIMAL(6,2)", "1.5"),
    ("price[]", "'{1.5,NULL}'", "DECIMAL(6,2)[]", "[1.5, NULL]"),
    ("text", "''", "VARCHAR", "''"),
    ("text", "NULL", "VARCHAR", "NULL"),
    ("text", r"'\N'", "VARCHAR", r"'\N'"),
    ("text", r"E',ü\\n\t\n\r\b\f\x0b\x01\\'", "VARCHAR", r"',ü\n' || decode('\x09\x0A\x0D\x08\x0C\x0B\x01') || '\'"),
    ("char(3)", "'a'", "VARCHAR", "'a  '"),
    ("uuid", f"'{'1' * 32}'", "UUID", f"'{'1' * 32}'"),
    ("json", """'{"a":[1,"NaN"]}'""", "JSON", """'{"a":[1,"NaN"]}'"""),
    ("jsonb", "'[0.10000000000000000001]'", "JSON", "'[0.10000000000000000001]'"),
    ("bytea", r"'\x005cff'", "BLOB", r"'\x00\x5C\xFF'"),
    ("bytea[]", r"ARRAY['\x00'::bytea, '']", "BLOB[]", r"['\x00'::BLOB, '']"),
    ("date", "'2024-02-03'", "DATE", "'2024-02-03'"),
    ("date", "'-infinity'", "DATE", "'-infinity'"),
    ("time", "'23:59:59.999999'", "TIME", "'23:59:59.999999'"),
    ("timestamp", "'0001-02-03 04:05:06.000007'", "TIMESTAMP", "'0001-02-03 04:05:06.000007'"),
    ("timestamptz", "'2024-02-03 04:05:06.7+05:30'", "TIMESTAMP WITH TIME ZONE", "'2024-02-02 22:35:06.7Z'"),
    ("timestamptz", "'infinity'", "TIMESTAMP WITH TIME ZONE", "'infinity'"),
    ("timestamp[]", "'{2024-02-03 04:05:06}'", "TIMESTAMP[]", "['2024-02-03 04:05:06']"),
    ("interval", "'1 month 2 s'", "VARCHAR", "'1 mon 00:00:02'"),
    ("text[]", r"""ARRAY['a b', '', 'NULL', NULL, '"\{,}']""", "VARCHAR[]", r"""['a b', '', 'NULL', NULL, '"\{,}']"""),
    ("int[]", "'{}'", "INTEGER[]", "[]"),
    ("box[]", "'{(1,1),(0,0);(2,2),(0,0)}'", "VARCHAR", "'{(1,1),(0,0);(2,2),(0,0)}'"),
    ("mood[]", "'{sad}'", "VARCHAR[]", "['sad']"),
]


@pytest.mark.parametrize("value_format", ["avro", "json"])
def test_a_copy_and_a_change_give_the_same_exact_values_whatever_the_settings(kafka, db, value_format):
    settings = "DateStyle = 'German'", "TimeZone = 'Asia/Kolkata'", "IntervalStyle = iso_8601", "bytea_output = escape"
    columns = ", ".join(f"c{at} {type}" for at, (type, *_) in enumerate(VALUES))
    db("CREATE DOMAIN price AS numeric(6, 2); CREATE TYPE mood AS ENUM ('sad')")
    db(f"CREATE TABLE orders (id int PRIMARY KEY, {columns})")
    db(f"INSERT INTO orders VALUES (1, {', '.join(value for _, value, *_ in VALUES)})")
    for setting in (*settings, "extra_float_digits = -3", "client_encoding = LATIN1"):
        db(f"ALTER DATABASE {db.name} SET {setting}")
    source = started(kafka, db, value_format=value_format)
    db(f"INSERT INTO orders SELECT 2, {', '.join(f'c{at}' for at in range(len(VALUES)))} FROM orders")
    source.wait()
    found = ", ".join(f"typeof(c{at}), c{at}::VARCHAR" for at in range(len(VALUES)))
    wanted = ", ".join(f"'{type}', ({value})::{type}::VARCHAR" for *_, type, value in VALUES)
    assert rows(kafka, f"SELECT {found} FROM orders") == 2 * rows(kafka, f"SELECT {wanted}")


BAD = [
    ("numeric(5,2)", "NaN"),
    ("time", "24:00:00"),
    ("timestamp", "0044-03-15 10:00:00 BC"),
    ("timestamptz", "10000-01-01 00:00:00+00"),
    ("date", "0044-03-15 BC"),
    ("date[]", '{"0044-03-15 BC"}'),
    ("int[]", "{{1},{2}}"),
    ("int[]", "[0:0]={1}"),
    ("numeric", "1.005"),  # for DECIMAL(5, 2)
    ("timestamp", "2024-02-03 04:05:06"),  # for DATE
    ("text", "007"),  # for INTEGER. As a key, it would replace the row 7
    ("int8", "9007199254740993"),  # for DOUBLE
    ("numeric", "0.123456789"),  # for FLOAT
]


def test_a_value_that_would_change_is_a_dead_letter_if_the_user_allows_that(kafka, db):
    db(f"CREATE TABLE orders (id int PRIMARY KEY, {', '.join(f'c{at} {it[0]}' for at, it in enumerate(BAD))})")
    db("ALTER TABLE orders REPLICA IDENTITY FULL; INSERT INTO orders (id, c8, c11, c12) VALUES (-1, 1.500, 1e18, 0.10)")
    types = "c8 DECIMAL(5, 2), c9 DATE, c10 INTEGER, c11 DOUBLE, c12 FLOAT"
    source = started(kafka, db, on_error="dead_letter", types=types)
    db("; ".join(f"INSERT INTO orders (id, c{at}) VALUES ({at}, '{text}')" for at, (_, text) in enumerate(BAD)))
    db("DELETE FROM orders WHERE id = 0")
    with pytest.warns(RuntimeWarning, match="dead_letters"):
        source.wait()
    assert changes(kafka) == [("copy", -1), ("delete", 0)]
    letters = list(kafka.topic(f"{db.name}_dead_letters").read())
    assert [json.loads(it.value_bytes)[f"c{it.key}"] for it in letters] == [text for _, text in BAD]
    assert dict(letters[0].headers)["ottla.sql.reason"] == b"column c0 is DECIMAL(5,2), and cannot hold NaN"


def test_a_bad_value_pauses_it_and_recopy_gets_past_that_change(kafka, db):
    db("CREATE TABLE orders (id int PRIMARY KEY, day date); INSERT INTO orders VALUES (1, '2024-01-01')")
    source = started(kafka, db)
    db("UPDATE orders SET day = '0044-03-15 BC'")
    assert "the row with key 1 of orders is bad: column day is DATE, and cannot hold 0044-03-15 BC" in pause_reason(
        source
    )
    source.recopy()
    assert "the row with key 1 of orders is bad" in pause_reason(source)
    db("UPDATE orders SET day = '2025-01-01'")
    source.recopy()
    assert_equal(source, kafka, db)


def test_a_row_that_is_too_large_pauses_it(kafka, db):
    db("CREATE TABLE orders (id int PRIMARY KEY, note text); INSERT INTO orders VALUES (1, 'tea')")
    source = started(kafka, db)
    db("INSERT INTO orders VALUES (2, repeat('x', 3000000))")
    assert_equal(source, kafka, db)
    db("INSERT INTO orders VALUES (3, repeat('x', 17000000))")
    assert "the row with key 3 of orders is bad: it has 170000" in pause_reason(source)


def test_odd_names_are_quoted_and_can_be_renamed(kafka, db):
    db("""CREATE SCHEMA "a'b"; CREATE TABLE "a'b"."C""d" ("my id" int PRIMARY KEY, key text, headers text, t1 int)""")
    db("""INSERT INTO "a'b"."C""d" VALUES (1, 'k', 'h', 1)""")
    source = started(kafka, db, '''"a'b"."C""d"''', rename='"my id" AS id')
    db("""INSERT INTO "a'b"."C""d" VALUES (2, 'k', 'h', 2)""")
    source.wait()
    assert rows(kafka, "SELECT id, key, headers, t1 FROM a_b_C_d ORDER BY id") == [(1, "k", "h", 1), (2, "k", "h", 2)]


# --- DDL


def test_a_new_or_wider_column_reaches_a_running_query(kafka, db):
    db(ORDERS)
    source = started(kafka, db)
    query = kafka.sql("CREATE TABLE total AS SELECT 1 AS one, sum(n) AS n FROM orders GROUP BY 1")
    db("UPDATE orders SET n = 0 WHERE id = 1; ALTER TABLE orders ADD note int; INSERT INTO orders VALUES (4, 4, 4)")
    assert_equal(source, kafka, db)
    assert changes(kafka)[3:] == [("update", 1), ("insert", 4)]
    db(f"ALTER TABLE orders ALTER id TYPE int8, ALTER n TYPE int8; UPDATE orders SET n = {2**40} WHERE id = 1")
    assert_equal(source, kafka, db)
    query.wait()
    assert rows(kafka, "SELECT n FROM total") == [(2**40 + 9,)]


SILENT = {
    "default": ("ALTER TABLE orders ADD note int DEFAULT 7", "*"),
    "using": ("ALTER TABLE orders ALTER n TYPE int USING n * 2", "*"),
    "using after truncate": (
        "TRUNCATE orders; INSERT INTO orders VALUES (1, 1); ALTER TABLE orders ALTER n TYPE int USING n * 2",
        "*",
    ),
    "renamed": ("ALTER TABLE orders RENAME n TO m", "id, m"),
    "added and renamed": (
        "ALTER TABLE orders ADD a int; UPDATE orders SET a = id; ALTER TABLE orders RENAME a TO b",
        "id, b",
    ),
    "added twice": (
        "ALTER TABLE orders ADD a int; UPDATE orders SET a = id; ALTER TABLE orders DROP a, ADD a int",
        "id, a",
    ),
    "dropped and added": ("ALTER TABLE orders DROP n, ADD n int", "id, n"),
    "created again": (f"DROP TABLE orders; {ORDERS}; DELETE FROM orders WHERE id = 2", "id, n"),
    "swapped": (
        f"ALTER TABLE orders RENAME TO old; {ORDERS}; UPDATE old SET n = 0; DELETE FROM orders WHERE id = 2",
        "id, n",
    ),
    "without its key for a while": (
        "ALTER TABLE orders REPLICA IDENTITY FULL, DROP CONSTRAINT orders_pkey; INSERT INTO orders VALUES (1, 0);"
        "DELETE FROM orders WHERE n = 0; ALTER TABLE orders ADD PRIMARY KEY (id)",
        "*",
    ),
    "enum": ("ALTER TYPE mood RENAME VALUE 'sad' TO 'glad'", "*"),
    "unpublished": ("ALTER PUBLICATION {0} DROP TABLE orders; DELETE FROM orders WHERE id = 1", "*"),
    "publishes less": ("ALTER PUBLICATION {0} SET (publish = 'insert'); DELETE FROM orders WHERE id = 1", "*"),
}


@pytest.mark.parametrize("case", SILENT)
def test_ddl_that_changes_rows_and_sends_nothing_causes_a_copy(kafka, db, case):
    db(f"{ORDERS}; CREATE TYPE mood AS ENUM ('sad'); ALTER TABLE orders ADD mood mood DEFAULT 'sad'")
    source, (ddl, columns) = started(kafka, db), SILENT[case]
    db(ddl.format(*db("SELECT pubname FROM pg_publication")[0]))
    assert_equal(source, kafka, db, columns)
    db("DELETE FROM orders WHERE id = 3")
    assert_equal(source, kafka, db, columns)


@pytest.mark.parametrize("value_format", ["avro", "json"])
def test_a_column_whose_name_only_changes_its_case_pauses_it_until_it_keeps_the_old_name(kafka, db, value_format):
    db(ORDERS)
    source = started(kafka, db, value_format=value_format)
    db('ALTER TABLE orders RENAME n TO "N"; INSERT INTO orders VALUES (4, 4)')
    assert "column N of orders differs from the former column n only in case" in pause_reason(source)
    assert_equal(started(kafka, db, value_format=value_format, rename='"N" AS n'), kafka, db)


def test_harmless_ddl_causes_no_copy(kafka, db):
    db(f"{ORDERS}; CREATE TYPE mood AS ENUM ('sad'); ALTER TABLE orders ADD mood mood, ADD note varchar(5)")
    source = started(kafka, db)
    db("ALTER TABLE orders ALTER n SET NOT NULL, ALTER n SET DEFAULT 1, ALTER note TYPE text, ADD more int")
    db("ALTER TYPE mood ADD VALUE 'glad'; CREATE INDEX ON orders (n); GRANT SELECT ON orders TO PUBLIC; ANALYZE orders")
    assert_equal(source, kafka, db)
    assert len(changes(kafka)) == 3


def test_a_dropped_column_stays_as_null_and_nobody_has_to_wait_for_that(kafka, db, monkeypatch):
    monkeypatch.setattr(source_module, "_CHECK_SECONDS", 0.2)
    db(ORDERS)
    started(kafka, db)
    db("ALTER TABLE orders DROP n")
    eventually(lambda: rows(kafka, "SELECT * FROM orders ORDER BY id") == [(1, None), (2, None), (3, None)], seconds=8)


def test_manual_recopy_only_warns(kafka, db):
    db(ORDERS)
    source = started(kafka, db, recopy="manual")
    db("VACUUM FULL orders")
    source.wait()
    assert "because it was rewritten" in source.status().warning and len(changes(kafka)) == 3
    source.recopy("orders")
    source.wait()
    assert "rewritten" not in source.status().warning and len(changes(kafka)) == 6


def test_a_new_partition_is_copied_alone_and_a_lost_one_is_swept(kafka, db):
    db("CREATE TABLE orders (id int PRIMARY KEY, n int) PARTITION BY RANGE (id)")
    db("CREATE TABLE low PARTITION OF orders FOR VALUES FROM (0) TO (10); INSERT INTO orders VALUES (1, 1), (2, 2)")
    source = started(kafka, db)
    attach = "ALTER TABLE orders ATTACH PARTITION high FOR VALUES FROM (10) TO (20)"
    db(f"CREATE TABLE high (n int, id int PRIMARY KEY); INSERT INTO high VALUES (0, 11); {attach}")
    source.wait()
    db("UPDATE orders SET id = 12 WHERE id = 2")
    assert_equal(source, kafka, db)
    assert changes(kafka)[2:] == [("copy", 11), ("delete", 2), ("insert", 12)]
    for ddl in (
        f"ALTER TABLE orders DETACH PARTITION high; UPDATE high SET n = 5; {attach}",
        "TRUNCATE low",
        "ALTER TABLE orders DETACH PARTITION high",
        "INSERT INTO high VALUES (0, 13)",
        attach,
        "DROP TABLE high",
    ):
        db(ddl)
        assert_equal(source, kafka, db)


def test_each_change_of_a_new_partition_arrives_once(kafka, db):
    db("CREATE TABLE orders (id serial PRIMARY KEY, n int DEFAULT 0) PARTITION BY RANGE (id)")
    source, like = started(kafka, db), "(LIKE orders INCLUDING ALL)"
    for statement in (
        "CREATE TABLE a PARTITION OF orders FOR VALUES FROM (0) TO (10); INSERT INTO orders VALUES (1)",
        "CREATE TABLE b PARTITION OF orders FOR VALUES FROM (10) TO (20) PARTITION BY RANGE (id)",
        "CREATE TABLE b1 PARTITION OF b DEFAULT; INSERT INTO b1 VALUES (11)",
        f"CREATE TABLE c {like}; INSERT INTO c VALUES (21);"
        "ALTER TABLE orders ATTACH PARTITION c FOR VALUES FROM (20) TO (30)",
        "INSERT INTO orders VALUES (22)",
        f"CREATE TABLE d {like} PARTITION BY RANGE (id); CREATE TABLE d1 PARTITION OF d DEFAULT",
        "INSERT INTO d VALUES (31); ALTER TABLE orders ATTACH PARTITION d FOR VALUES FROM (30) TO (40)",
    ):
        db(statement)
    assert_equal(source, kafka, db)
    keys = sorted(key for _, key in changes(kafka))
    if db("SELECT current_setting('server_version_num')::int < 150000")[0][0] and keys.count(22) == 2:
        keys.remove(22)  # there, the copy of an attached partition cannot rely on the stream
    assert keys == [1, 11, 21, 22, 31]
    for statement in (
        "CREATE TABLE e PARTITION OF orders FOR VALUES FROM (40) TO (50); INSERT INTO orders VALUES (41), (42)",
        "ALTER TABLE orders DETACH PARTITION e; DELETE FROM e WHERE id = 41",
        "ALTER TABLE orders ATTACH PARTITION e FOR VALUES FROM (40) TO (50)",
    ):
        db(statement)
    assert_equal(source, kafka, db)


@pytest.mark.parametrize("end", ["DROP TABLE", "TRUNCATE"])
def test_a_partition_that_loses_its_rows_before_any_check_is_swept(kafka, db, end):
    db("CREATE TABLE orders (id int PRIMARY KEY) PARTITION BY LIST (id)")
    source = started(kafka, db)
    db("CREATE TABLE rest PARTITION OF orders DEFAULT; INSERT INTO orders VALUES (1)")
    db(f"{end} rest")
    assert_equal(source, kafka, db)
    assert changes(kafka) == [("insert", 1), ("sweep", 1)]


def test_another_type_pauses_it_until_the_old_one_is_kept(kafka, db):
    db(ORDERS)
    source = started(kafka, db)
    db("ALTER TABLE orders ALTER n TYPE text; UPDATE orders SET n = '7' WHERE id = 1")
    assert "column n of orders has changed from INTEGER to VARCHAR" in pause_reason(source)
    assert_equal(started(kafka, db, types="n INTEGER"), kafka, db, "id, n::int")


@pytest.mark.parametrize("ddl", ["ALTER n TYPE text", "DROP CONSTRAINT orders_pkey, ADD PRIMARY KEY (id, n)"])
def test_delete_topic_starts_anew_after_another_type_or_key(kafka, db, ddl):
    db(ORDERS)
    source = started(kafka, db)
    db(f"UPDATE orders SET n = n + 1; ALTER TABLE orders {ddl}; DELETE FROM orders WHERE id = 1")
    assert f"RECOPY {db.name} orders DELETE TOPIC" in pause_reason(source)
    source.recopy("orders", delete_topic=True)
    assert_equal(source, kafka, db)


def test_a_column_that_is_excluded_later_leaves_the_rows(kafka, db):
    db(ORDERS)
    started(kafka, db)
    started(kafka, db, exclude="n")
    assert rows(kafka, "SELECT count(n) FROM orders") == [(0,)]
    assert_equal(started(kafka, db, replace=True), kafka, db)
