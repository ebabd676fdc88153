"""Attacks on a connection whose SQL may only read topics."""

import asyncio

import duckdb
import ottla
import pytest
from ottla.sql import database, syntax

REFUSED = "this connection may only read topics"
CHANGES = """
    DROP STREAM orders DELETE TOPIC
    SELECT 1; /* */ drop stream orders
    INSERT INTO orders VALUES ('eve', 1)
    INSERT INTO orders SELECT 'eve', 1
    CREATE STREAM other (a INT)
    CREATE OR REPLACE STREAM copied AS FROM orders
    EXPLAIN CREATE STREAM other AS FROM orders
    PAUSE ALL
    RESUME copied
    TERMINATE copied
    WITH a AS (SELECT 1) INSERT INTO orders FROM a
    WITH a AS (DELETE FROM orders RETURNING *) FROM a
    WITH a AS (INSERT INTO _ottla_0 VALUES (1) RETURNING *) FROM a
"""
FILES = """
    FROM 'secret.csv'
    FROM secret.csv
    FROM read_text('secret.csv')
    SELECT (FROM system.main."READ_CSV"('secret.csv')) FROM orders
    FROM glob('*')
    FROM (SUMMARIZE 'secret.csv')
    FROM tumble('secret.csv', now(), INTERVAL 1 DAY)
    FROM query('FROM ''secret.csv''')
    PIVOT 'secret.csv' ON a
    FROM read_csv('secret.csv') EMIT CHANGES
    EXPLAIN FROM 'secret.csv'
    SELECT json_serialize_plan('FROM ''secret.csv''')
    COPY orders TO 'out.csv'
    WITH a AS (COPY (SELECT 1) TO 'out.csv') FROM a
    ATTACH 'out.db'
    FROM enable_logging(storage = 'file', storage_path = 'out')
    FROM 'http://127.0.0.1:1/a.csv'
    INSTALL httpfs
    FROM sqlite_scan('a', 'b')
"""
SETTINGS = """
    SET dialect = 'ksqldb'
    UNSET 'auto.offset.reset'
    PRAGMA version
    FROM duckdb_settings()
    FROM pg_settings
    SELECT ('secret_directory')."Current_Setting"()
    SELECT current_setting('secret_directory') FROM orders EMIT CHANGES
    SELECT * FROM orders PARTITION BY current_setting('secret_directory') EMIT CHANGES
    SELECT setseed(0)
    FROM orders EMIT CHANGES WITH (memory_limit = '1TB')
"""
PROCESS = """
    FROM frame
    FROM arrow_scan(NULL, NULL, NULL)
    FROM _ottla_0
    FROM memory.main._ottla_0
    FROM query_table('_ottla_0')
    FROM (SHOW TABLES)
    FROM (DESCRIBE _ottla_0)
    FROM information_schema.columns
    SELECT pg_get_viewdef(1)
    SELECT index_key({'table': '_ottla_0'}, 'a', 1)
    FROM tumble('_ottla' || '_0', now(), INTERVAL 1 DAY)
    FROM tumble(ts := orders, source := '_ottla_0', size := INTERVAL 1 DAY)
    WITH RECURSIVE _ottla_0 AS (FROM _ottla_0 UNION FROM _ottla_0) FROM _ottla_0
    WITH "main._ottla_0" AS (SELECT 1) FROM main._ottla_0
    WITH pg_settings AS (FROM pg_settings) FROM pg_settings
    WITH "duc\N{KELVIN SIGN}db_tables" AS (SELECT 1) FROM duckdb_tables
"""


@pytest.fixture
def reader(servers, kafka, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "secret.csv").write_text("a\n1\n")
    kafka.sql("CREATE STREAM orders (customer VARCHAR, amount INT); INSERT INTO orders VALUES ('ann', 7), ('bob', 1)")
    kafka.sql("CREATE STREAM copied AS FROM orders", run=False)
    with ottla.connect(servers, sql_read_only=True) as connection:
        yield connection


@pytest.mark.slow
def test_topics_can_be_read_in_every_way(kafka, reader):
    kafka.sql("CREATE TABLE homes (name VARCHAR PRIMARY KEY, city VARCHAR); INSERT INTO homes VALUES ('ann', 'Ulm')")
    kafka.topic("page.views", value="json").send({"page": 3}).result()
    for text in [
        "SELECT *, o.rowoffset FROM orders o JOIN homes ON name = customer WHERE amount::TEXT BETWEEN '1' AND '8'",
        'FROM "page.views" UNION ALL FROM page.views',
        "WITH o AS (SELECT rowtime AS t FROM orders) FROM hop(o, t, INTERVAL 1 DAY, INTERVAL 2 DAY)",
        "SELECT customer, latest_by_offset(amount) FROM orders WINDOW SESSION (1 DAY) GROUP BY customer",
        "WITH RECURSIVE n(i) AS (VALUES (1) UNION SELECT i + 1 FROM n WHERE i < 3) FROM n, range(2), unnest([1])",
        "PIVOT orders ON customer IN ('ann', 'bob') USING sum(amount)",
        "SELECT max FROM (SUMMARIZE orders)",
        "SELECT sum(amount) FROM orders EMIT CHANGES WITH (start = 'earliest') LIMIT 1",
        "PRINT orders FROM BEGINNING LIMIT 1",
        "SHOW TOPICS; LIST QUERIES; DESCRIBE orders; EXPLAIN FROM orders; EXPLAIN copied;",
    ]:
        assert sorted(reader.sql(text), key=repr) == sorted(kafka.sql(text), key=repr) != [], text


def test_everything_else_is_refused(kafka, reader, tmp_path):
    def state():
        return {name: len(kafka.topic(name).read()) for name in kafka.topics()}, [*tmp_path.iterdir()]

    frame, before = reader.sql("SELECT ? AS secret", [7]), state()
    assert frame._table.name == "_ottla_0"
    for attack in filter(None, (CHANGES + FILES + SETTINGS + PROCESS).splitlines()):
        with pytest.raises(ottla.SqlError, match=REFUSED):
            reader.sql(attack)
            pytest.fail(f"executed: {attack}")
    with pytest.raises(ottla.SqlError, match="Circular reference"):
        reader.sql("WITH frame AS (FROM frame) FROM frame")
    assert (state(), list(frame)) == (before, [(7,)])


def test_a_quoted_name_does_not_become_sql(reader):
    secret = "current_setting('secret_directory')"
    for attack, what in [
        (f'"{secret}, row_number"() OVER ()', "window function"),
        (f'"{secret}, row_number() OVER (), main".row_number() OVER ()', "window function"),
        (f'OPERATOR("{secret} || 1".+) 2', "operator"),
        ('OPERATOR("1); CREATE MACRO planted() AS 1; SELECT (1".+) 2', "operator"),
        (f'$ "$$$ || {secret}"', "parameter"),
    ]:
        with pytest.raises(ottla.SqlError, match=f"there is no {what}"):
            reader.sql(f"SELECT {attack} FROM tumble(orders, rowtime, INTERVAL 1 DAY) EMIT CHANGES")


def test_duckdb_keeps_the_quotes_of_all_other_names():
    """A query is checked as a tree, and runs as a text that DuckDB writes from that tree."""
    places = """@.@ AS @; @.@(@ := 1); (a).@; (a).@(); f(@ := 1) OVER (); {@: 1}; 1::@.@; 1::STRUCT(@ UNION(@ INT));
        a COLLATE @; f(lambda @: 1); @.* EXCLUDE (@.@); * REPLACE (1 AS @); * RENAME (@ AS @); extract(@ FROM a);
        1 FROM @.@ @(@) JOIN @.@() @(@) USING (@); 1 FROM (DESCRIBE @); 1 FROM a UNPIVOT (@ FOR @ IN (@));
        1 FROM a PIVOT (sum(a) AS @ FOR @ IN (1 AS @) GROUP BY @) @(@);
        (WITH RECURSIVE @(@) USING KEY (@) AS (SELECT 1 UNION SELECT 2) SELECT 1)"""
    with database.for_types().cursor() as db:
        for place in places.split(";"):
            tree = syntax.parse(db, "SELECT " + place.replace("@", database.quote("a'b\" ) \\")))
            assert syntax.signature(syntax.parse(db, syntax.render(db, tree))) == syntax.signature(tree), place


def test_its_database_is_locked_in_case_a_statement_gets_through(reader):
    with reader._sql_session().store.cursor() as db:
        for text in ("FROM 'secret.csv'", "COPY (SELECT 1) TO 'out.csv'", "LOAD httpfs", "SET threads = 2"):
            with pytest.raises(duckdb.Error, match="disabled|locked"):
                db.execute(text)


def test_it_works_in_an_event_loop_and_creates_no_topic(servers, kafka):
    async def attack():
        async with ottla.aio.connect(servers, sql_read_only=True) as reader:
            assert list(await reader.sql("SHOW STREAMS")) == []
            await reader.sql("CREATE STREAM orders (a INT)")

    before = kafka.topics(internal=True)
    with pytest.raises(ottla.SqlError, match=REFUSED):
        asyncio.run(attack())
    assert kafka.topics(internal=True) == before
