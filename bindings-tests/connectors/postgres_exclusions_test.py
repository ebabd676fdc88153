"""A source of PostgreSQL: an excluded column stays out of the cluster, whatever migrations do to it."""

import json

import pytest
from harness.waiting import eventually
from ottla.connectors.run import Run
from sourcing import QUIET, assert_equal, changes, pause_reason, rows, started

pytestmark = QUIET

USERS = """
CREATE TABLE {0} (id int PRIMARY KEY, gone int, name text, password text, note text);
ALTER TABLE {0} DROP gone, REPLICA IDENTITY FULL; INSERT INTO {0} VALUES (1, 'ann', 'secret', 'tea')"""
RENEW = "ALTER TABLE {0} RENAME password TO old; ALTER TABLE {0} ADD password text"
SWAP = "ALTER TABLE {0} RENAME password TO x; ALTER TABLE {0} RENAME note TO password; ALTER TABLE {0} RENAME x TO note"
WRITE = "UPDATE {0} SET password = 'secret', name = name || '!'"
MIGRATIONS = {
    "renewed": [WRITE, RENEW, WRITE],
    "renewed_twice": [RENEW, WRITE, RENEW.replace("old", "older"), WRITE],
    "swapped": [SWAP, WRITE],
    "swapped_back": [SWAP, WRITE, SWAP, WRITE],
    "renamed_back": [
        "ALTER TABLE {0} RENAME password TO x; UPDATE {0} SET name = 'bob'; ALTER TABLE {0} RENAME x TO password"
    ],
    "replaced": [
        "ALTER TABLE {0} ADD hash text; UPDATE {0} SET hash = password",
        "ALTER TABLE {0} DROP password; ALTER TABLE {0} RENAME hash TO password",
        WRITE,
    ],
    "derived": ["ALTER TABLE {0} ADD hint text GENERATED ALWAYS AS (left(password, 9)) STORED", WRITE],
}


def assert_no_secret(kafka):
    """In any record, which includes dead letters, positions and statuses."""
    for topic in kafka.topics():
        for record in kafka.topic(topic, key="bytes", value="bytes").read():
            assert b"secret" not in repr((record.key, record.value, record.headers)).encode(), f"a leak in {topic}"


def stop(source, db):
    source.pause()
    eventually(lambda: not db("SELECT 1 FROM pg_replication_slots WHERE active"), "the slot is in use")


@pytest.mark.parametrize("is_stopped", [pytest.param(False, marks=pytest.mark.long), True])
def test_an_exclusion_holds_for_the_column_and_for_its_name(kafka, db, is_stopped):
    tables = [it for it in MIGRATIONS if is_stopped or it != "replaced"]  # a running source meets hash too early
    db("; ".join(map(USERS.format, tables)))
    exclude = [f"{table}.password" for table in tables]
    source = started(kafka, db, *tables, exclude=exclude)
    if is_stopped:
        stop(source, db)
    for table in tables:
        for statement in MIGRATIONS[table]:
            db(statement.format(table))
    source.resume()
    for table in tables:
        assert_equal(source, kafka, db, "id, name", table)
    assert_no_secret(kafka)
    db("ALTER TABLE derived ALTER hint DROP EXPRESSION")
    source = started(kafka, db, *tables, exclude=exclude, replace=True, on_error="dead_letter")
    source.recopy(delete_topic=True)
    source.wait()
    db("; ".join(map(WRITE.format, tables)))
    assert_equal(source, kafka, db, "id, name, note", "renewed")
    assert_no_secret(kafka)


def test_a_dead_letter_and_a_new_slot_do_not_reveal_it(kafka, db):
    db(f"{USERS}; ALTER TABLE users ADD day date".format("users"))
    source = started(kafka, db, "users", exclude="password", on_error="dead_letter")
    db(f"{RENEW}; UPDATE users SET day = '0044-03-15 BC'; UPDATE users SET day = NULL".format("users"))
    with pytest.warns(RuntimeWarning, match="dead_letters"):
        source.wait()
    stop(source, db)
    db("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE database = current_database()")
    db("CREATE TABLE new (LIKE users INCLUDING ALL); INSERT INTO new TABLE users; DROP TABLE users")
    db("ALTER TABLE new RENAME TO users")
    source.recopy()
    assert_equal(source, kafka, db, "id, name", "users")
    assert_no_secret(kafka)
    started(kafka, db, "users", replace=True)
    assert rows(kafka, "SELECT old FROM users") == [("secret",)], "removing the option ends the exclusion"


def test_it_follows_the_migrations_of_a_paused_table(kafka, db):
    db(f"{USERS}; ALTER TABLE users ADD day date".format("users"))
    source = started(kafka, db, "users", exclude="password")
    db("UPDATE users SET day = '0044-03-15 BC'")
    pause_reason(source)
    db(f"{RENEW}; {WRITE}, day = NULL; {RENEW.replace('old', 'older')}".format("users"))
    assert_equal(source, kafka, db, "id, name", "users")
    assert_no_secret(kafka)


def test_a_change_whose_columns_cannot_be_told_apart_is_not_copied(kafka, db):
    db("CREATE TABLE users (id int PRIMARY KEY, name text, password text); ALTER TABLE users REPLICA IDENTITY FULL")
    source = started(kafka, db, "users", exclude="password")
    db(
        "INSERT INTO users VALUES (1, 'ann', 'secret'); ALTER TABLE users DROP name;"
        "ALTER TABLE users RENAME password TO name; ALTER TABLE users ADD password text; UPDATE users SET password = ''"
    )
    assert_equal(source, kafka, db, "id", "users")
    assert changes(kafka, "users") == [("copy", 1)] and "it had to copy users" in source.status().warning
    assert_no_secret(kafka)


@pytest.mark.long
def test_it_passes_to_children_partitions_and_renamed_tables(kafka, db):
    db(f"{USERS.format('users')}; CREATE TABLE admins (PRIMARY KEY (id)) INHERITS (users)")
    db("CREATE TABLE logins (id int PRIMARY KEY, name text, password text) PARTITION BY LIST (id)")
    db("CREATE TABLE early (password text, name text, id int NOT NULL)")
    db("ALTER TABLE logins ATTACH PARTITION early DEFAULT")
    source = started(kafka, db, "users", "admins", "logins", exclude="users.password, logins.password")
    db(f"{RENEW.format('users')}; {RENEW.format('logins')}")
    db("INSERT INTO admins (id, old, password) VALUES (2, 'secret', 'secret')")
    db("INSERT INTO logins VALUES (3, '', 'secret')")
    source.wait()
    stop(source, db)
    db("ALTER TABLE logins DETACH PARTITION early; ALTER TABLE users RENAME TO former")
    db("CREATE TABLE users (LIKE former INCLUDING ALL)")
    tables = "users", "admins", "logins", "early", "former"
    kafka.source(db.url, *tables, exclude="users.password, logins.password").resume()
    source.wait()
    assert [rows(kafka, f"SELECT id FROM {table}") for table in tables] == [[], [(2,)], [], [(3,)], [(1,)]]
    assert_no_secret(kafka)


def test_a_position_of_an_earlier_release_tells_which_column_was_excluded(kafka, db, monkeypatch):
    db(USERS.format("users"))
    source = started(kafka, db, "users", exclude="password")
    stop(source, db)
    for statement in (WRITE, RENEW, WRITE):
        db(statement.format("users"))
    start = Run.__init__

    def start_without_exclusions(run, *arguments):
        start(run, *arguments)
        run.position = json.loads(json.dumps(run.position))
        run.position.pop("excluded", None)

    monkeypatch.setattr(Run, "__init__", start_without_exclusions)
    source.resume()
    assert_equal(source, kafka, db, "id, name, note", "users")
    assert_no_secret(kafka)


def test_no_row_type_and_no_table_of_a_migration_tool_reveals_it(kafka, db):
    db(f"""{USERS.format("users")}; CREATE TABLE vault (id int PRIMARY KEY, token text);
        INSERT INTO vault VALUES (1, 'secret'); CREATE DOMAIN many AS vault[]; CREATE TYPE pair AS (n int, rows many);
        CREATE TABLE audit (id int PRIMARY KEY, old users); INSERT INTO audit SELECT 1, users FROM users;
        ALTER TABLE audit REPLICA IDENTITY FULL; CREATE SCHEMA repack; CREATE SCHEMA tool;
        ALTER EXTENSION plpgsql ADD SCHEMA tool; CREATE TABLE tool.jobs (id int PRIMARY KEY)""")
    for name in ("repack.table_1", "pgosc_st_vault"):
        db(f"CREATE TABLE {name} AS TABLE vault; ALTER TABLE {name} ADD PRIMARY KEY (id)")
    source = started(kafka, db, "*", "tool.*", prefix="", exclude="*.password", exclude_tables="vault")
    db("ALTER TABLE audit ADD new pair; INSERT INTO audit SELECT 2, users, (1, ARRAY[vault])::pair FROM users, vault")
    source.wait()
    assert "it also excludes audit.new, audit.old" in source.status().warning
    stop(source, db)
    db("""CREATE TYPE brief AS (row vault); ALTER TABLE audit ADD brief brief;
        UPDATE audit SET brief.row = vault FROM vault; DROP TYPE brief CASCADE""")
    source.resume()
    assert_equal(source, kafka, db, "id", "audit")
    assert "tool_jobs" in kafka.topics()
    assert_no_secret(kafka)


def test_a_change_under_an_excluded_name_is_not_written_and_a_copy_follows_the_old_name(kafka, db):
    db("CREATE TABLE notes (id int PRIMARY KEY, body text); ALTER TABLE notes REPLICA IDENTITY FULL")
    source = started(kafka, db, "*", prefix="", exclude_tables="private_*")
    db("""ALTER TABLE notes RENAME TO private_notes; INSERT INTO private_notes VALUES (1, 'secret');
        UPDATE private_notes SET body = 'tea'; ALTER TABLE private_notes RENAME TO notes""")
    assert_equal(source, kafka, db, table="notes")
    assert_no_secret(kafka)


@pytest.mark.filterwarnings("ignore:connector .*of that name")
def test_the_status_tells_where_an_excluded_column_may_still_be(kafka, db):
    db(f"{USERS.format('users')}; {USERS.format('backup')}")
    started(kafka, db, "*", prefix="")
    source = started(kafka, db, "*", prefix="", exclude="users.password")
    assert f"run RECOPY {db.name} users DELETE TOPIC" in source.status().warning
    source.recopy("users", delete_topic=True)
    source.wait()
    assert "older records" not in source.status().warning and "it copies backup.password" in source.status().warning
