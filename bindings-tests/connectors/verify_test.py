"""`verify` compares a database with a target: it finds what differs, and nothing that is only on its way."""

import asyncio
import json

import ottla
import ottla.aio
import pyarrow
import pytest
from deltalake import DeltaTable, write_deltalake
from harness.postgres import PASSWORD
from harness.waiting import eventually
from ottla.connectors import Difference
from ottla.connectors.verification.comparison import Comparison
from ottla.connectors.verification.database import Database
from ottla.sql.runtime.pipeline import Paused
from processes import Processes
from sourcing import ORDERS, QUIET, pause_reason, started

pytestmark = QUIET

COLUMNS = {  # a type, two values, and a third that is almost the first
    "smallint": ("1", "-32768", "2"),
    "bigint": ("9007199254740993", "0", "9007199254740992"),
    "numeric(30, 10)": ("12345678901234567890.123456789", "-0.5", "12345678901234567890.1234567891"),
    "numeric": ("1.10", "NaN", "1.1"),
    "real": ("1.1", "NaN", "1.1000001"),
    "float8": ("1e-300", "-Infinity", "1.0000000000000002e-300"),
    "boolean": ("true", "false", "false"),
    "text": ('a\tb\r\n\\N "é" ', "", 'a\tb\r\n\\N "é"'),
    "char(4)": ("a", "NULL", "A"),
    "bytea": ("\\x00ff", "", "\\x00fe"),
    "uuid": ("a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", None, "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a12"),
    "date": ("2020-01-10", "infinity", "2020-01-01"),
    "time": ("10:00:00", "00:00:00.1", "10:00:00.000001"),
    "timestamp": ("2020-01-10 00:00:00", "-infinity", "2020-01-10 00:00:00.000001"),
    "timestamptz": ("2020-01-01 10:00:00.12+02", "0001-01-01 00:00+00", "2020-01-01 10:00:00.12+00"),
    "interval": ("1 day", None, "24 hours"),
    "json": ('{"b": 1, "a": [1.50, "\\u00e9"]}', "null", '{"b": 0, "b": 1, "a": [1.50, "\\u00e9"]}'),
    "jsonb": ('{"n": 0.12345678901234567890123}', '"text"', '{"n": 0.12345678901234567890124}'),
    "text[]": ('{"a,b",NULL,"\\""}', "{}", '{"a,b","NULL","\\""}'),
    "bytea[]": ('{"\\\\x01"}', "{NULL}", '{"\\\\x02"}'),
    "jsonb[]": ('{"{\\"a\\": 1}"}', '{"\\"s\\""}', '{"{\\"a\\": 2}"}'),
    "timestamptz[]": ('{"2020-01-01 10:00+00"}', None, '{"2020-01-01 11:00+00"}'),
}


def silently(db, sql, parameters=None):
    """Changes the rows of the table `things` while no publication has it, as if the source had lost those changes."""
    [(publication,)] = db("SELECT pubname FROM pg_publication")
    with db.connect() as connection:
        connection.execute(f"ALTER PUBLICATION {publication} DROP TABLE things")
        connection.execute(sql, parameters)
        connection.execute(f"ALTER PUBLICATION {publication} ADD TABLE things")


def between(monkeypatch, step, action, *, after=False):
    """Runs the action before or after that step of each comparison."""
    original = getattr(Comparison, step)

    def hooked(*arguments):
        if not after:
            action()
        original(*arguments)
        if after:
            action()

    monkeypatch.setattr(Comparison, step, hooked)


def found(table):
    return [(it.kind, *it.key.values(), *it.columns) for it in table.differences]


@pytest.fixture
def copied(kafka, db):
    """The source of the table orders, and its sink into the table copy."""
    db(ORDERS)
    source = started(kafka, db)
    sink = kafka.sink("orders", db.url, table="copy", commit="1h")
    sink.wait()
    return source, sink


def test_each_target_equals_the_database_in_every_type_until_one_digit_differs(kafka, db, tmp_path):
    names = [f"c{at}" for at in range(len(COLUMNS))]
    db(f"CREATE TABLE things (id int PRIMARY KEY, {', '.join(map(' '.join, zip(names, COLUMNS)))})")
    first, second, almost = zip(*COLUMNS.values())
    for id, row in enumerate([first, second, [None] * len(names), first]):
        db(f"INSERT INTO things VALUES ({id}{', %s' * len(names)})", row)
    source = started(kafka, db, "things", recopy="manual")
    urls = [db.url, *(f"{system}+{tmp_path}/{system}" for system in ("delta", "iceberg", "parquet", "jsonl"))]
    for url in urls:
        kafka.sink("things", url, **{"table": "copy"} if url == db.url else {}).wait()
    db("DELETE FROM things WHERE id = 3; UPDATE things SET c0 = 7 WHERE id = 2")
    for url in urls:
        result = kafka.verify(db.url, url)
        assert result and result["things"].rows == 3, f"{url}\n{result}"

    silently(db, f"UPDATE things SET ({', '.join(names)}) = ({', '.join(['%s'] * len(names))}) WHERE id = 0", almost)
    source.wait()
    for url in urls:
        assert found(kafka.verify(db.url, url)["things"]) == [("different", "0", *names)], url


def test_it_names_the_rows_that_were_changed_in_a_lake_and_its_command_repairs_them(kafka, cluster, db, tmp_path):
    db(f"{ORDERS}; ALTER TABLE orders ADD note text")
    url, secret_url = f"delta+{tmp_path}/lake/orders", db.url.replace("@", f":{PASSWORD}@")
    started(kafka, db)
    kafka.sink("orders", url).wait()
    table = DeltaTable(tmp_path / "lake/orders")
    table.update({"n": "7"}, predicate="id = 1")
    table.delete("id = 2")
    added = pyarrow.table({"id": [3, 10], "n": [3, 0], "note": [None, None]}, pyarrow.schema(table.schema().to_arrow()))
    write_deltalake(table, added, mode="append")

    result = kafka.verify(db.url, url)
    assert not result and result.verdict == "different" and repr(result) == "<Verification: 1 table different>"
    assert found(result["orders"]) == [("different", "1", "n"), ("missing", "2"), ("duplicated", "3"), ("extra", "10")]
    assert result["orders"].differences[0] == Difference("different", {"id": "1"}, ("n",))
    assert "differs&nbsp;in&nbsp;n" in result._repr_html_()
    with Processes(cluster.bootstrap_servers, tmp_path) as processes:
        output = processes.run("verify", secret_url, f"delta+{tmp_path}/lake", "--limit=2", status=3)
    repair = f"RECOPY {db.name} orders; RECOPY orders_delta orders"
    assert [line.split() for line in output.splitlines() if line and not line.startswith("ottla: ")] == [
        "1 table different".split(),
        "table verdict rows missing extra different".split(),
        "orders different 3 1 2 1".split(),
        "table row difference".split(),
        "orders id=1 differs in n".split(),
        "orders id=2 missing".split(),
        ["repair"],
        f"ottla sql '{repair}'".split(),
    ]
    kafka.sql(repair)
    assert kafka.verify(db.url, url)


def test_a_file_of_changes_that_was_altered_or_removed_is_found(kafka, db, tmp_path):
    db(ORDERS)
    source, sinks = started(kafka, db), [kafka.sink("orders", f"{it}+{tmp_path}/{it}") for it in ("parquet", "jsonl")]
    for change in "SELECT", "UPDATE orders SET n = 0 WHERE id = 1; DELETE FROM orders WHERE id = 2":
        db(change)
        for connector in source, *sinks:
            connector.wait()
    max((tmp_path / "parquet").iterdir()).unlink()
    assert found(kafka.verify(db.url, f"parquet+{tmp_path}/parquet")["orders"]) == [
        ("different", "1", "n"),
        ("extra", "2"),
    ]
    (tmp_path / "jsonl/mine.jsonl").write_text(json.dumps({"id": 3, "n": "three"}))
    kafka.sink("orders", f"jsonl+{tmp_path}/second", name="second")
    result = kafka.verify(db.url, f"jsonl+{tmp_path}")
    assert {it.name: found(it) for it in result.tables} == {
        "orders (orders_jsonl)": [("different", "3", "n")],
        "orders (second)": [],
    }


def test_rows_that_change_during_every_step_are_no_difference_and_hide_none(kafka, db, copied, monkeypatch):
    numbers = iter(range(10, 100))

    def write():
        number = next(numbers)
        db(f"UPDATE orders SET n = n + 1 WHERE id = 1; INSERT INTO orders VALUES ({number}, 0)")
        db(f"DELETE FROM orders WHERE id IN (2, {number - 1})")
        for connector in copied:
            connector.wait()

    for step in "read_database", "read_target", "check_lookup":
        between(monkeypatch, step, write)
    between(monkeypatch, "read_database", write, after=True)
    result = kafka.verify(db.url, db.url)
    assert result and result["orders"].changing == 3, f"a row on its way was reported:\n{result}"
    db("UPDATE copy SET n = 0 WHERE id = 3")
    assert found(kafka.verify(db.url, db.url)["orders"]) == [("different", "3", "n")]


@pytest.mark.parametrize("end", ["source", "sink"])
def test_a_changing_row_is_not_equal_if_a_connector_loses_its_last_change(kafka, db, monkeypatch, end):
    db("CREATE TABLE things (id int PRIMARY KEY, n int); INSERT INTO things VALUES (1, 1)")
    source, sink = started(kafka, db, "things", recopy="manual"), kafka.sink("things", db.url, table="copy")
    update = "UPDATE things SET n = n + 1"

    def write():
        db(update)
        source.wait()
        sink.wait()
        silently(db, update) if end == "source" else db(update)

    between(monkeypatch, "read_database", write, after=True)
    if end == "sink":
        between(monkeypatch, "read_target", lambda: db("UPDATE copy SET n = n - 1"))
    table = kafka.verify(db.url, db.url)["things"]
    assert (table.verdict, table.undecided) == ("undecided", 1), "a row that keeps a wrong value was counted as equal"
    assert table.differences == (Difference("different", {"id": "1"}, ("n",), is_decided=False),)


def test_a_row_that_moves_in_a_target_with_a_nullable_key_is_read_once(kafka, db, monkeypatch):
    db("CREATE TABLE things (id int PRIMARY KEY, n int); INSERT INTO things SELECT generate_series(1, 600), 0")
    db("CREATE TABLE copy (id int UNIQUE, n int); INSERT INTO copy VALUES (NULL, 0)")
    started(kafka, db, "things")
    kafka.sink("things", db.url, table="copy").wait()
    read = Database._read

    def read_and_move(self, select, *arguments):
        rows = read(self, select, *arguments)
        if "copy" in select.table.sql:
            db("UPDATE copy SET n = n WHERE id = 1")
        return rows

    monkeypatch.setattr(Database, "_read", read_and_move)
    assert found(kafka.verify(db.url, db.url)["things"]) == [("extra", None)]


def test_a_migration_during_the_comparison_is_no_difference(kafka, db, copied, monkeypatch):
    migrations = ["ALTER TABLE orders DROP n", "ALTER TABLE orders ADD total numeric(5, 2) DEFAULT 1.5"]
    between(monkeypatch, "read_database", lambda: migrations and db(migrations.pop(0)), after=True)
    result = kafka.verify(db.url, db.url)
    assert result and result["orders"].notes == ("columns not compared, because the table no longer has them: n",), str(
        result
    )


def test_a_table_without_a_key_is_a_multiset(kafka, db, monkeypatch):
    db("CREATE TABLE logs AS SELECT 'old' AS line, 0 AS n; ALTER TABLE logs REPLICA IDENTITY FULL")
    source = started(kafka, db, "logs")
    db("TRUNCATE logs; INSERT INTO logs SELECT 'a', i % 300 FROM generate_series(1, 900) i; INSERT INTO logs SELECT")
    source.wait()
    kafka.sink("logs", db.url, table="copy").wait()
    write = "INSERT INTO logs VALUES ('a', 1); UPDATE logs SET line = line || 'b' WHERE n = 2"
    between(monkeypatch, "read_database", lambda: db(write), after=True)
    result = kafka.verify(db.url, db.url)
    assert result and (result["logs"].rows, result["logs"].changing) == (901, 7), str(result)

    db("UPDATE copy SET line = NULL WHERE ctid = (SELECT min(ctid) FROM copy WHERE n = 7)")
    db("INSERT INTO copy (line, n) VALUES ('a', 1)")
    table = kafka.verify(db.url, db.url)["logs"]
    assert sorted(found(table), key=str) == [("extra", "a", "1"), ("extra", None, "7"), ("missing", "a", "7")]
    assert (table.missing, table.extra) == (1, 2)


def test_a_table_that_is_paused_or_left_out_is_not_equal_and_stops_no_other(kafka, db, tmp_path):
    db(f"{ORDERS}; CREATE TABLE prices (id int PRIMARY KEY, n numeric(3, 1)); CREATE TABLE logs (n int)")
    db("CREATE TABLE unused (id int PRIMARY KEY); ALTER TABLE orders ADD secret int")
    started(kafka, db, "*", prefix="", exclude="orders.secret")
    url = f"iceberg+{tmp_path}"
    kafka.sink("*", url, name="lake")
    db("INSERT INTO prices VALUES (1, 'NaN'); DELETE FROM prices")
    db("ALTER TABLE orders RENAME secret TO former; ALTER TABLE orders ADD secret int")
    result = kafka.verify(db.url, url)
    verdicts = {table.name: table.verdict for table in result.tables}
    assert verdicts == {"logs": "undecided", "orders": "equal", "prices": "undecided", "unused": "equal"}, str(result)
    assert "table prices is paused" in result["prices"].notes[0] and "leaves it out" in result["logs"].notes[0]
    assert "columns not compared, because the source excludes them by another name: former" in result["orders"].notes
    assert result.verdict == "undecided" and kafka.verify(db.url, url, "public.orders", "unused")
    assert [table.name for table in kafka.verify(db.url, f"{url}/orders").tables if table.verdict == "equal"] == [
        "orders"
    ]


def test_connectors_that_do_not_run_leave_open_only_what_they_may_still_copy(kafka, db, copied):
    source, sink = copied
    for connector in copied:
        connector.pause()
    eventually(lambda: not db("SELECT FROM pg_replication_slots WHERE active"))
    result = kafka.verify(db.url, db.url)
    assert result and result.notes == (f"source {db.name} is paused", "sink orders_postgresql is paused")
    db("DELETE FROM copy WHERE id = 1; CREATE TABLE other AS SELECT 1")
    assert kafka.verify(db.url, db.url)["orders"].missing == 1

    db("UPDATE orders SET n = 0 WHERE id = 2")
    for connector, name in (source, f"source {db.name}"), (sink, "sink orders_postgresql"):
        table = kafka.verify(db.url, db.url)["orders"]
        assert (table.verdict, table.undecided, table.repair) == ("undecided", 2, None), "it has raised a false alarm"
        assert table.notes == (f"{name} is paused, and may have changes to copy; run it, and verify again",)
        connector.resume()
        connector.wait()
    table = kafka.verify(db.url, db.url)["orders"]
    assert found(table) == [("missing", "1")] and table.repair == f"ottla sql 'RECOPY {db.name} orders'"
    kafka.sql(f"RECOPY {db.name} orders")
    assert kafka.verify(db.url, db.url)


def test_a_sink_that_does_not_catch_up_decides_nothing(kafka, db, copied):
    with db.connect() as blocker:
        blocker.execute("LOCK copy IN EXCLUSIVE MODE")
        db("UPDATE orders SET n = 0")
        copied[0].wait()
        for seconds in (1, 3, 10, 30):  # on a busy machine, the time may be over before the source has responded
            table = kafka.verify(db.url, db.url, timeout=seconds)["orders"]
            assert (table.verdict, table.different) == ("undecided", 0)
            if not table.notes[0].startswith("source "):
                break
    assert "sink orders_postgresql" in table.notes[0]


def test_it_follows_the_column_options_and_says_what_it_has_not_compared(kafka, db, tmp_path):
    db(
        """CREATE TYPE kind AS ENUM ('b', 'a'); CREATE DOMAIN known AS kind;
        CREATE TABLE users (kind known, "Name" text, password text, zip text, born date, age numeric(4, 1),
          PRIMARY KEY ("Name", kind));
        INSERT INTO users SELECT kind, i, 'secret', i, '0044-03-15 BC', 1.5
        FROM generate_series(1, 1100) i, unnest(enum_range(NULL::kind)) kind;
        UPDATE users SET age = 'NaN' WHERE "Name" = '7' AND kind::text = 'a';
        CREATE TABLE logs (id int PRIMARY KEY);
        CREATE ROLE auditor LOGIN PASSWORD 'a-secret-password';
        GRANT SELECT (kind, "Name", zip, born, age) ON users TO auditor"""
    )
    options = {"exclude": "users.password", "rename": "users.zip AS code", "on_error": "dead_letter"}
    with pytest.warns(RuntimeWarning, match="bad record"):
        started(kafka, db, "users", "logs", types="users.zip INTEGER, users.born VARCHAR", **options)
    url = f"parquet+{tmp_path}"
    kafka.sink("users", url)
    result = kafka.verify(db.server.url(db.name, "auditor"), url)
    assert (result["users"].rows, found(result["users"])) == (2200, [("missing", "7", "a")])
    assert result["users"].notes == ("columns not compared, because the source excludes them: password",)
    assert result.notes[0] == "tables not compared, because no sink copies them into this target: logs"
    assert f"has skipped 1 bad row, which a new copy may skip again; see topic {db.name}_dead" in result.notes[1]
    assert kafka.verify(db.url, url, "logs").verdict == "undecided"
    db("ALTER TABLE users ENABLE ROW LEVEL SECURITY")
    [note] = kafka.verify(db.server.url(db.name, "auditor"), url)["users"].notes
    assert note.startswith("not compared") and "row-level security" in note


def test_wrong_arguments_are_explained_without_a_password(kafka, db, copied, tmp_path):
    url = db.url.replace("@", f":{PASSWORD}@")
    for arguments, message in [
        ((f"delta+{tmp_path}", url), "the first URL is that of the source's database"),
        ((url, f"delta+{tmp_path}"), f"no sink copies a topic of source {db.name} into delta"),
        ((db.server.url(), url), "no source reads postgresql://"),
        ((url, url, "order"), "has a table order; did you mean orders"),
        ((url, url, url), "has a table postgresql://postgres:"),
        ((f"{url}x", url), "does not exist"),
    ]:
        with pytest.raises(ottla.SqlError, match=message) as caught:
            kafka.verify(*arguments)
        assert PASSWORD not in str(caught.value)


def test_it_finds_the_connectors_of_workers_and_works_with_asyncio(cluster, kafka, db, tmp_path):
    db(ORDERS)
    (tmp_path / "c.toml").write_text(
        f'[shop]\nurl = "{db.url}"\ndirection = "source"\ntopics = ["*"]\ntables = ["*"]\n'
        f'[lake]\nurl = "jsonl+{tmp_path}/lake"\ndirection = "sink"\ntopics = ["*"]\n'
    )

    async def verify():
        async with ottla.aio.connect(cluster.bootstrap_servers) as connection:
            return await connection.verify(db.url, f"jsonl+{tmp_path}/lake")

    with Processes(cluster.bootstrap_servers, tmp_path) as processes:
        processes.start("sql", "--serve", "--connections", tmp_path / "c.toml")
        kafka.sql("CREATE SOURCE CONNECTOR shop WITH (connection = 'shop', tables = 'orders')").wait()
        kafka.sql("CREATE SINK CONNECTOR lake WITH (connection = 'lake', source = 'orders', path = 'a/b')").wait()
        db("DELETE FROM orders WHERE id = 1")
        result = asyncio.run(verify())
        assert result and result["orders"].rows == 2, str(result)
        assert "Is that the URL of connection lake?" in kafka.verify(db.url, f"jsonl+{tmp_path}/no")["orders"].notes[0]
        kafka.sql("CREATE SINK CONNECTOR other WITH (connection = 'other', source = 'orders')")
        with pytest.raises(ottla.SqlError, match="the sinks lake, other use several connections"):
            asyncio.run(verify())
        assert kafka.verify(db.url, f"jsonl+{tmp_path}/lake", sink="lake")


def test_a_dropped_table_is_listed_once(kafka, db, tmp_path):
    db(f"{ORDERS}; {ORDERS.replace('orders', 'old')}")
    started(kafka, db, "*", prefix="")
    kafka.sink("*", url := f"jsonl+{tmp_path}")
    db("DROP TABLE old")
    result = kafka.verify(db.url, url)
    assert [(it.name, it.verdict) for it in result.tables] == [("old", "undecided"), ("orders", "equal")]
    assert "it was dropped or renamed" in result["old"].notes[0]


def test_a_source_that_is_killed_before_it_reports_a_copy_causes_no_false_alarm(kafka, other, db, monkeypatch):
    def die(_):
        raise Paused("killed")

    db(f"{ORDERS}; CREATE SCHEMA copy")
    source = started(other, db, "public.*", prefix="")
    kafka.sink("*", db.url, schema="copy")
    kafka.connector(source.name).wait()
    monkeypatch.setattr("ottla.sql.runtime.worker._Supervisor._publish", lambda *_: None)
    monkeypatch.setattr("ottla.connectors.postgres.source._Source._copy", die)
    db(ORDERS.replace("orders", "later"))
    pause_reason(source)
    eventually(lambda: not db("SELECT FROM pg_replication_slots WHERE active"))
    assert kafka.verify(db.url, db.url)["later"].verdict == "undecided"
