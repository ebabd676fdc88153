"""Which tables a source of PostgreSQL copies: patterns, tables that join later, and a publication of a DBA."""

import dataclasses
import re

import ottla
import pytest
from harness.postgres import PASSWORD
from harness.waiting import eventually
from ottla.connectors import statements
from ottla.connectors.connections import Connections
from ottla.connectors.postgres import members
from ottla.connectors.postgres import source as source_module
from ottla.sql.model import SourceTable
from ottla.sql.runtime.catalog import Catalog
from processes import Processes
from sourcing import ORDERS, QUIET, assert_equal, changes, pause_reason, published, refusal, reported, rows, started

pytestmark = QUIET
USERS = "CREATE TABLE users (id int PRIMARY KEY, password int); INSERT INTO users VALUES (1, 1234)"
PARTITIONED = (
    "CREATE TABLE days (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE rest PARTITION OF days DEFAULT"
)


def topics(kafka):
    return sorted(name for name in kafka.topics() if not name.startswith("_"))


def test_all_copies_the_tables_of_all_schemas_and_names_those_that_it_leaves_out(cluster, kafka, db, tmp_path):
    db(f"""{ORDERS}; {PARTITIONED}; CREATE VIEW seen AS SELECT 1;
        CREATE TABLE logs (n int); INSERT INTO logs VALUES (1);
        CREATE SCHEMA sales; CREATE TABLE sales.items (id int PRIMARY KEY);
        CREATE TABLE sales_items (id int PRIMARY KEY);
        CREATE TABLE taken (id int PRIMARY KEY); CREATE TABLE tmp_a (id int PRIMARY KEY);
        CREATE TABLE spatial (id int PRIMARY KEY); ALTER EXTENSION plpgsql ADD TABLE spatial""")
    kafka.topic(f"{db.name}_taken").send(b"tea").result()
    with Processes(cluster.bootstrap_servers, tmp_path) as processes:
        output = processes.run("source", db.url, "--all", "--exclude-tables=tmp_*", "--once")
    assert "table logs is left out: logs has no primary key" in output
    assert f"table sales.items is left out: it would share topic {db.name}_sales_items with sales_items" in output
    assert f"table taken is left out: topic {db.name}_taken has records" in output
    assert published(db) == ["days", "orders", "sales_items"]
    db("UPDATE logs SET n = 2; INSERT INTO days VALUES (1)")

    source = started(kafka, db, "*", exclude_tables="tmp_*")  # the tables that have joined do not count as lost
    assert changes(kafka, f"{db.name}_days") == [("insert", 1)] and len(changes(kafka, f"{db.name}_orders")) == 3
    with pytest.raises(ottla.SqlError, match=r"has the option exclude_tables for tmp_\*"):
        kafka.source(db.url, "*")
    with pytest.raises(ottla.SqlError, match="--replace"):
        kafka.source(db.url, "o*", exclude_tables="tmp_*", prefix=f"{db.name}_")

    before = topics(kafka)
    kafka.sink(f"{db.name}_orders", db.url).wait()
    source.recopy("days")
    source.wait()
    assert "a sink writes it" in reported(source, "left_out")[f"{db.name}_orders"] and topics(kafka) == before
    assert changes(kafka, f"{db.name}_days")[1:] == [("copy", 1)]


def test_a_new_table_joins_once_publishing_it_is_safe(kafka, db):
    db(f"{ORDERS}; CREATE TABLE items (id int PRIMARY KEY)")
    source = started(kafka, db, "order*")
    db("CREATE TABLE order_lines (id int, n int); INSERT INTO order_lines VALUES (1, 1)")
    source.wait()
    db("UPDATE order_lines SET n = 2")
    assert [*reported(source, "left_out")] == ["order_lines"]
    db("ALTER TABLE order_lines ADD PRIMARY KEY (id)")
    with db.connect() as maintenance:
        maintenance.execute("LOCK TABLE order_lines IN SHARE UPDATE EXCLUSIVE MODE")
        with pytest.raises(ottla.TimedOutError):
            source.wait(0.01)
        eventually(lambda: "order_lines" in reported(source, "recovering"))
        db("UPDATE orders SET n = 0 WHERE id = 1")
        eventually(lambda: len(changes(kafka)) == 4, "the other tables wait for the lock")
    assert_equal(source, kafka, db, table="order_lines")
    assert source.status().tables == () and topics(kafka) == ["order_lines", "orders"]

    db("INSERT INTO order_lines VALUES (2, 2); ALTER TABLE order_lines RENAME TO order_rows")
    assert_equal(source, kafka, db, table="order_rows")
    assert "it was dropped or renamed" in reported(source, "left_out")["order_lines"]
    assert changes(kafka, "order_lines")[-1] == ("insert", 2)
    source.recopy("order_lines", delete_topic=True)
    source.wait()
    assert source.status().tables == () and topics(kafka) == ["order_rows", "orders"]


@pytest.mark.parametrize("limit", ["TABLES_MAX", "_LIST_SIZE_MAX"])
def test_tables_beyond_a_limit_are_left_out_and_those_that_have_joined_stay(kafka, db, monkeypatch, limit):
    db(ORDERS)
    source = started(kafka, db, "*", prefix="")
    monkeypatch.setattr(members, limit, 0)
    db("CREATE TABLE items (id int PRIMARY KEY); DELETE FROM orders WHERE id = 1")
    assert_equal(source, kafka, db)
    assert "those from items on are left out" in source.status().warning and published(db) == ["orders"]


def test_a_table_that_loses_its_key_just_before_it_is_published_stays_out(kafka, db, monkeypatch):
    db(f"{ORDERS}; {USERS}")
    add = source_module.Publication.add

    def racing(publication, table):
        if table.name == "users":
            db("ALTER TABLE users DROP CONSTRAINT users_pkey")
        try:
            add(publication, table)
        finally:
            seen.append(published(db))

    seen = []
    monkeypatch.setattr(source_module.Publication, "add", racing)
    source = kafka.source(db.url, "*")
    eventually(lambda: len(seen) == 2)
    assert seen == [["orders"], ["orders"]], "a table without an identity was published"
    source.wait()
    assert "users has no primary key" in reported(source, "left_out")["users"]


@pytest.mark.parametrize(
    "ddl", ["ALTER TABLE users DROP CONSTRAINT users_pkey", "ALTER TABLE rest REPLICA IDENTITY NOTHING"]
)
def test_a_table_that_loses_its_identity_leaves_the_publication_before_the_next_check(kafka, db, monkeypatch, ddl):
    monkeypatch.setattr(source_module, "_CHECK_SECONDS", 1000)
    db(f"{USERS}; {PARTITIONED}")
    source = started(kafka, db, "users", "days")
    db(ddl)
    eventually(lambda: len(published(db)) == 1, "the application's updates keep failing", seconds=20)
    db("UPDATE users SET password = 0; DELETE FROM days")
    eventually(lambda: len(reported(source, "paused")) == 1)


@pytest.mark.parametrize(
    ("given", "tables", "patterns"),
    [
        ('Sales.*, "a*", "B"*, *.t1, t2*.x_*3', [("public", "a*")], "sales.* public.B* *.t1 t2*.x_*3"),
        ("*, orders", [("public", "orders")], "*.*"),
    ],
)
def test_only_a_star_outside_quotes_makes_a_pattern(given, tables, patterns):
    source, *_ = statements.parse("source", None, {"url": "postgresql:///shop", "tables": given})
    assert [(it.schema, it.name) for it in source.tables] == tables
    assert " ".join(map(".".join, source.selection.patterns)) == patterns


def test_an_exclusion_that_matches_nothing_is_refused(kafka, db):
    db(f"{USERS}; {PARTITIONED}")
    for options, said in [
        ({"exclude": "*.pasword"}, "exclude names *.pasword, which no table of the source has"),
        ({"exclude": "user.password"}, "exclude names user.password, which no table"),
        ({"exclude": "password"}, "*.password for all tables"),
        ({"exclude": "users.*"}, "use exclude_tables"),
        ({"exclude_tables": "user"}, "exclude_tables names user, which matches no table"),
        ({"exclude_tables": "rest"}, "a partition of days"),
    ]:
        assert said in refusal(kafka, db, "*", **options)
    assert "no table matches sales.*" in refusal(kafka, db, "sales.*")


def test_no_migration_lets_a_pattern_copy_what_was_excluded(kafka, db):
    db(f"{ORDERS}; {USERS}; CREATE TABLE secrets (id int PRIMARY KEY); ALTER TABLE users ADD token int DEFAULT 1234")
    source = started(kafka, db, "*", prefix="", exclude="users.password, *.token", exclude_tables="secrets")
    db("ALTER TABLE users RENAME token TO key; UPDATE users SET key = 1")
    db("""ALTER TABLE orders ADD token int; UPDATE orders SET token = 1234;
        CREATE TABLE users_new (LIKE users INCLUDING ALL); INSERT INTO users_new SELECT * FROM users;
        CREATE TABLE keys AS SELECT id, key FROM users; ALTER TABLE keys ADD PRIMARY KEY (id);
        ALTER TABLE secrets RENAME TO old; CREATE TABLE secrets (id int PRIMARY KEY)""")
    source.wait()
    assert reported(source, "left_out").keys() == {"users_new", "keys", "old"} and topics(kafka) == ["orders", "users"]
    assert rows(kafka, "FROM users") == [(1,)] and len(rows(kafka, "FROM orders")[0]) == 2
    db("DROP TABLE secrets; CREATE TABLE items (id int PRIMARY KEY)")
    source.wait()
    assert "no table joins while exclude_tables names secrets" in reported(source, "left_out")["items"]


def test_an_excluded_table_stays_out_under_the_name_of_one_that_has_joined(kafka, db):
    db(f"{ORDERS}; CREATE TABLE secrets (LIKE orders INCLUDING ALL); CREATE PUBLICATION dba FOR ALL TABLES")
    source = started(kafka, db, "*", prefix="", exclude_tables="secrets", publication="dba")
    db("DROP TABLE orders; ALTER TABLE secrets RENAME TO orders; INSERT INTO orders VALUES (4, 1234)")
    assert "it was secrets" in pause_reason(source)
    assert [key for _, key in changes(kafka)] == [1, 2, 3], "an excluded row was copied"


def test_the_rewrite_of_a_table_that_is_left_out_holds_up_no_other(kafka, db):
    db(f"""{ORDERS}; CREATE TABLE docs (id int PRIMARY KEY, body text);
        INSERT INTO docs SELECT 1, string_agg(md5(i::text), '') FROM generate_series(1, 1000) i""")
    db("VACUUM docs")
    source = started(kafka, db, "*", prefix="")
    with db.connect() as migration:
        migration.execute("CLUSTER docs USING docs_pkey")
        source.wait(30)
    assert "docs has large values" in reported(source, "left_out")["docs"]


def test_neither_a_pattern_nor_the_catalog_reaches_beyond_a_connection(kafka, db, tmp_path, monkeypatch):
    db(f"{ORDERS}; {USERS}; CREATE TABLE order_notes (id int PRIMARY KEY); CREATE TABLE secrets (id int PRIMARY KEY)")
    file = tmp_path / "c.toml"
    permitted = 'tables = ["order*", "users"]\ntopics = ["orders", "users", "s*"]'
    file.write_text(f'[shop]\nurl = "{db.url}"\ndirection = "source"\n{permitted}')
    endpoint, follow = Connections(str(file)).endpoint, source_module.follow

    def on_worker(run):
        run.endpoint = endpoint(dataclasses.replace(run.connector, connection="shop"))
        follow(run)

    monkeypatch.setattr(source_module, "follow", on_worker)
    source = started(kafka, db, "*", prefix="", exclude="users.password")
    catalog = Catalog(kafka)
    forged = [SourceTable("public", name, name, recopies=1, joined=True) for name in ("users", "secrets")]
    catalog.change_connector(db.name, lambda: catalog.connector(db.name).with_joined(forged))
    source.wait()
    assert topics(kafka) == ["orders", "users"], "it has left its connection"
    assert reported(source, "left_out").keys() == {"secrets", "order_notes"} and rows(kafka, "FROM users") == [(1,)]


# --- A publication of a DBA


def test_the_sql_of_a_refusal_is_all_that_a_plain_role_needs_and_it_takes_nothing_from_the_application(kafka, db):
    user, app = f"{db.name}_reader", f"{db.name}_app"
    db(f"""CREATE ROLE {user} LOGIN PASSWORD '{PASSWORD}'; CREATE ROLE {app}; GRANT ALL ON SCHEMA public TO {app};
        REVOKE USAGE ON SCHEMA public FROM PUBLIC;
        SET ROLE {app}; {ORDERS}; {PARTITIONED}; CREATE TABLE heirs () INHERITS (orders);
        ALTER TABLE orders ENABLE ROW LEVEL SECURITY; GRANT SELECT (id, n) ON orders TO {user}""")
    url = db.server.url(db.name, user)
    for statement in re.findall(r": ([A-Z]+ .*;)", refusal(kafka, db, "orders", "days", url=url)):
        db(statement)
    name, entries = f"ottla_{db.name}", "SELECT p.xmin::text, r.oid FROM pg_publication p, pg_publication_rel r"
    before = db(entries)
    source = kafka.source(url, "*", prefix="", publication=name)
    source.wait()
    db(f"SET ROLE {app}; UPDATE orders SET n = 0; DELETE FROM heirs; INSERT INTO days VALUES (1)")
    assert_equal(source, kafka, db)
    assert changes(kafka, "days") == [("insert", 1)]

    db(f"SET ROLE {app}; {USERS}; GRANT SELECT ON users TO {user}")
    source.wait()
    assert db(entries) == before
    db(reported(source, "left_out")["users"].rpartition(": ")[2])
    assert_equal(source, kafka, db, table="users")
    source.drop()
    assert published(db) == ["days", "orders", "users"]


def test_one_round_of_sql_publishes_each_table_and_the_status_tells_of_failing_updates(kafka, db):
    def run_sql(text):
        for statement in re.findall(r"(?:ALTER|CREATE) [^;]*;", text):
            db(statement)
            db("UPDATE logs SET n = 1; UPDATE later SET n = 1")

    db(f"{ORDERS}; CREATE TABLE logs (n int); CREATE UNLOGGED TABLE logs_2 (id int PRIMARY KEY)")
    db("CREATE TABLE later (n int)")
    run_sql(refusal(kafka, db, "orders", "logs", "logs_2", publication="dba"))
    assert published(db) == ["logs", "logs_2", "orders"]
    source = started(kafka, db, "orders", "logs", "logs_2", "l*", publication="dba")
    run_sql(reported(source, "left_out")["later"])
    source.wait()
    assert source.status().tables == ()
    db("ALTER TABLE orders DROP CONSTRAINT orders_pkey")
    run_sql(pause_reason(source).partition("its updates and deletes fail now")[2])
    db("UPDATE orders SET n = 0")


def test_a_publication_that_would_lose_changes_is_refused(kafka, db):
    db(f"{ORDERS}; {PARTITIONED}")
    cases = [
        ("FOR TABLE days", "orders", 'ALTER PUBLICATION "Dba" ADD TABLE orders;'),
        ("FOR TABLE orders WITH (publish = 'insert, update, delete')", "orders", "lacks inserts, updates, deletes or"),
        ("FOR ALL TABLES", "days", "lacks publish_via_partition_root"),
        ("FOR TABLE days, rest WITH (publish_via_partition_root)", "rest", "as those of its partitioned table"),
    ]
    if db("SELECT current_setting('server_version_num')::int >= 150000")[0][0]:
        cases += [(f"FOR TABLE orders {it}", "orders", "filter or a column list") for it in ("(id)", "WHERE (id > 1)")]
    for made, table, said in cases:
        db(f'DROP PUBLICATION IF EXISTS "Dba"; CREATE PUBLICATION "Dba" {made}')
        with pytest.raises(ottla.SqlError, match=re.escape(said)):
            kafka.source(db.url, table, publication='"Dba"')
    db('DROP PUBLICATION "Dba"; CREATE PUBLICATION "Dba" FOR ALL TABLES')
    source = started(kafka, db, publication='"Dba"')
    db("INSERT INTO days VALUES (1); DELETE FROM orders WHERE id = 1")
    assert_equal(source, kafka, db)


def test_a_sink_does_not_overwrite_a_table_of_that_publication_but_continues_its_own(kafka, db):
    db(f"{ORDERS}; CREATE SCHEMA copies; CREATE PUBLICATION dba FOR ALL TABLES")
    source = started(kafka, db, publication="dba")
    with pytest.raises(ottla.SqlError, match="is published, and a source reads this database"):
        kafka.sink("orders", db.url)
    sink = kafka.sink("orders", db.url, schema="copies")
    sink.wait()
    sink.pause()
    db("DELETE FROM orders WHERE id > 1")
    source.wait()
    sink.resume()
    sink.wait()
    assert db("TABLE copies.orders") == [(1, 1)]
