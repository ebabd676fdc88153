"""Persistent and push queries as Python sees them: blocking, under asyncio, and in a notebook."""

import asyncio
import re
import signal
import subprocess
import sys
import threading
import types

import ottla
import polars
import pytest
from ottla._common.extras import install_command

ORDERS = """
    CREATE STREAM orders (id BIGINT, customer VARCHAR, amount INT);
    INSERT INTO orders VALUES (1, 'ann', 30), (2, 'bob', 5), (3, 'ann', 12)
"""
SUMS = "SELECT customer, sum(amount) AS total FROM orders GROUP BY customer"


def python(text, *arguments):
    done = subprocess.run([sys.executable, "-c", text, *arguments], capture_output=True, text=True, timeout=120)
    assert (done.returncode, done.stderr) == (0, ""), done.stdout + done.stderr
    return done.stdout


@pytest.fixture
def sql_threads():
    """Returns the threads of SQL that this test has started, and that do not end."""
    before = set(threading.enumerate())

    def left():
        threads = [thread for thread in set(threading.enumerate()) - before if thread.name.startswith("ottla-sql")]
        for thread in threads:
            thread.join(30)
        return [thread.name for thread in threads if thread.is_alive()]

    return left


def test_a_query_runs_pauses_and_continues_on_another_connection(kafka, other, capsys, sql_threads):
    kafka.sql(ORDERS)
    text = f"CREATE OR REPLACE TABLE spent AS {SUMS}"
    spent = kafka.sql(text)
    spent.wait()
    top = polars.DataFrame(kafka.sql("SELECT * FROM spent ORDER BY total DESC LIMIT 1"))
    assert top.rows() == [("ann", 42)] and len(polars.DataFrame(spent)) == 2
    assert spent["bob"] == ("bob", 5) and spent.get("cy") is None
    with pytest.raises(KeyError):
        spent["' OR true --"]
    status = spent.status()
    assert (status.state, status.lag, status.records_in) == ("running", 0, 3)
    assert str(spent) == "Query spent, into table spent: running, lag 0"
    spent.watch(0)
    assert capsys.readouterr().out.split()[-6:] == ["customer", "total", "ann", "42", "bob", "5"]

    other.sql("PAUSE spent; INSERT INTO orders VALUES (4, 'bob', 1)")
    assert (spent.status().state, spent.status().lag, spent["bob"].total) == ("paused", 1, 5)
    with pytest.raises(ottla.Error, match="RESUME spent"):
        spent.wait()
    spent.resume()
    spent.wait()
    assert spent["bob"].total == 6

    standby = other.sql(text)
    kafka.close()
    other.sql("INSERT INTO orders VALUES (5, 'bob', 1)")
    standby.wait()
    assert standby["bob"].total == 7
    other.close()
    assert sql_threads() == []
    with pytest.raises(ottla.ClosedError):
        spent.status()


def test_a_push_query_of_a_table_has_the_present_rows_and_then_changes_and_deletions(kafka, sql_threads):
    kafka.sql(ORDERS)
    with kafka.sql(f"{SUMS} HAVING total < 40 EMIT CHANGES") as changes:
        batches = changes.batches()
        assert list(next(batches)) == [("bob", 5, False)]
        kafka.sql("INSERT INTO orders VALUES (4, 'ann', 1), (5, 'bob', 1)")
        assert next(changes) == ("bob", 6, False)
        kafka.sql("INSERT INTO orders VALUES (6, 'bob', 50)")
        assert polars.DataFrame(next(batches)).to_dicts() == [{"customer": "bob", "total": 6, "deleted": True}]
    assert list(changes) == [] and sql_threads() == []


@pytest.mark.thorough
def test_a_push_query_of_a_stream_ends_at_its_limit_and_warns_of_bad_records(kafka):
    kafka.sql(ORDERS)
    kafka.topic("orders").send(b"not JSON")
    changes = kafka.sql("SELECT id FROM orders EMIT CHANGES LIMIT 4")
    latest = kafka.sql("SET 'auto.offset.reset' = 'latest'; SELECT id FROM orders EMIT CHANGES")
    kafka.sql("INSERT INTO orders (id) VALUES (4), (5)")
    with pytest.warns(RuntimeWarning, match="1 late or bad record of orders.*not JSON"):
        assert next(changes).id == 1
        assert [id for rows in changes.batches() for id in rows["id"]] == [2, 3, 4]
    assert [next(latest).id, next(latest).id] == [4, 5]

    before = signal.signal(signal.SIGALRM, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            signal.setitimer(signal.ITIMER_REAL, 0.05)
            next(latest)
    finally:
        signal.signal(signal.SIGALRM, before)
    kafka.sql("INSERT INTO orders (id) VALUES (6)")
    assert next(latest).id == 6
    kafka.close()
    with pytest.raises(ottla.ClosedError):
        next(latest)


@pytest.mark.thorough
def test_asyncio_has_the_same_handles_and_a_cancelled_wait_loses_no_row(servers, sql_threads):
    async def main():
        async with ottla.aio.connect(servers, linger_ms=20_000) as kafka:
            await kafka.sql(ORDERS)
            spent = await kafka.sql(f"CREATE TABLE spent AS {SUMS}")
            kafka.topic("orders", value="json").send({"customer": "bob", "amount": 1})
            await spent.wait()
            assert (await spent["bob"]).total == 6 and (await spent.status()).lag == 0
            assert sorted([row async for row in await kafka.sql("FROM spent")]) == [("ann", 42), ("bob", 6)]
            changes = await kafka.sql("FROM spent EMIT CHANGES")
            batches = changes.batches()
            assert len(await batches.__anext__()) == 2
            with pytest.raises(asyncio.TimeoutError):
                await asyncio.wait_for(batches.__anext__(), 0.01)
            await kafka.sql("INSERT INTO orders VALUES (4, 'cy', 2)")
            assert await changes.__anext__() == ("cy", 2, False)
            waiting = asyncio.ensure_future(changes.__anext__())
        with pytest.raises(ottla.ClosedError):
            await waiting

    asyncio.run(main())
    assert sql_threads() == []


def test_a_cancelled_pull_query_does_not_block_its_connection(servers):
    async def main():
        async with ottla.aio.connect(servers) as kafka:
            await kafka.sql("SELECT 1")
            endless = [kafka.sql("SELECT sum(hash(i)) FROM range(1000000000000) t(i)") for _ in range(2)]
            with pytest.raises(asyncio.TimeoutError):  # one runs, and the other waits for it
                await asyncio.wait_for(asyncio.gather(*endless), 0.3)
            assert list(await asyncio.wait_for(kafka.sql("SELECT 1"), 30)) == [(1,)]

    asyncio.run(main())


NOTEBOOK = f'''
import sys
from IPython.core.interactiveshell import InteractiveShell

shell, shown = InteractiveShell.instance(), []
shell.kernel = "as in a notebook"
shell.display_pub.publish = lambda data, update=False, **_: shown.append((update, data["text/plain"].split()))
for cell in [
    "import ottla; cluster = ottla.connect({{!r}})".format(sys.argv[1]),
    """%%ottla_sql\\n{ORDERS}""",
    """%%ottla_sql spent = cluster\\nCREATE TABLE spent AS {SUMS}""",
    "spent.wait(); spent.watch()",
    "who = 'bob'",
    "%%ottla_sql\\nINSERT INTO orders VALUES (4, $who, 2)",
    "spent.wait()",
]:
    shell.run_cell(cell).raise_error()
assert [update for update, _ in shown] == [False] + [True] * (len(shown) - 1), shown
assert (shown[0][1][-2:], shown[-1][1][-2:]) == (["bob", "5"], ["bob", "7"]), shown
shell.run_cell("%%ottla_sql\\nSELECT id FROM orders EMIT CHANGES LIMIT 2").raise_error()
assert ["id", "1", "2"] in [words[-3:] for _, words in shown], shown
shell.user_ns["changes"] = shell.user_ns["cluster"].sql("FROM spent EMIT CHANGES")  # all this runs at the exit
'''


@pytest.mark.thorough
def test_the_magic_runs_a_cell_and_a_table_redraws_in_its_cell(servers, tmp_path, monkeypatch):
    monkeypatch.setenv("IPYTHONDIR", str(tmp_path))
    assert "Inserted 3 rows into orders" in python(NOTEBOOK, servers)


def test_a_cluster_has_sql_and_the_package_does_not_import_it():
    script = """if True:
        import sys, ottla
        assert not {"duckdb", "ottla.sql"} & set(sys.modules)
        print(list(ottla.Cluster().sql("SELECT now() > '2020-01-01' AS n")))
        assert not {"pyarrow", "numpy", "pandas", "pytz", "sqlglot"} & set(sys.modules)
    """
    assert python(script) == "[Row(n=True)]\n"


@pytest.mark.parametrize("duckdb, reason", [(None, "DuckDB"), ("1.4.1", "DuckDB 2, not 1.4.1")])
def test_sql_says_how_to_get_what_it_needs(kafka, monkeypatch, duckdb, reason):
    with (
        monkeypatch.context() as patch,
        pytest.raises(ImportError, match=f"{reason}: {re.escape(install_command('sql'))}$"),
    ):
        patch.setitem(sys.modules, "duckdb", duckdb and types.SimpleNamespace(__version__=duckdb))
        kafka.sql("SELECT 1")


def test_wait_follows_dead_letters_to_the_query_that_writes_them(kafka):
    kafka.sql(f"{ORDERS}; CREATE STREAM copy AS FROM orders; CREATE STREAM copy_dead_letters (id VARCHAR)", run=False)
    kafka.topic("orders").send(b'{"id": "one"}')
    query = kafka.sql("CREATE STREAM wrong AS FROM copy_dead_letters")
    with pytest.raises(ottla.TimedOutError, match="query copy has not caught up"):
        query.wait(0.5)


def test_a_push_query_keeps_the_values_that_arrow_cannot_hold(kafka):
    kafka.sql(ORDERS)
    select = f"SELECT '101'::BIT AS a, [TIMETZ '12:00:00+02'] AS b, {2**128 - 1}::UHUGEINT AS c FROM orders"
    assert list(kafka.sql(f"{select} EMIT CHANGES LIMIT 3")) == list(kafka.sql(select))


@pytest.mark.thorough
def test_queries_close_their_sockets_without_the_garbage_collector():
    program = f"""
import gc, os, ottla
gc.disable()
for _ in range(3):
    with ottla.Cluster() as kafka:
        kafka.sql({ORDERS!r})
        kafka.sql("CREATE TABLE sums AS {SUMS}").wait()
    print(len(os.listdir("/dev/fd")))
"""
    first, *later = python(program).split()
    assert later == [first, first]
