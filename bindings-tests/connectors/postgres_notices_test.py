"""A source of PostgreSQL: whatever it leaves out, skips or copies again is in its status."""

import pytest
from harness.waiting import eventually
from sourcing import ORDERS, QUIET, assert_equal, started

pytestmark = QUIET


def warning(source):
    source.wait()
    return source.status().warning or ""


def test_later_children_are_named_for_as_long_as_they_are_left_out(kafka, db):
    db(ORDERS)
    source = started(kafka, db)
    db("CREATE TABLE old (PRIMARY KEY (id)) INHERITS (orders); CREATE TABLE older () INHERITS (old)")
    source.wait()
    assert {(it.name, it.state) for it in source.status().tables} == {("old", "left_out"), ("older", "left_out")}
    assert "it inherits from orders" in source.status().tables[0].reason
    db("DROP TABLE older")
    assert not started(kafka, db, "orders", "old").status().tables


def test_a_later_generated_column_is_copied_if_the_stream_has_it_and_else_named(kafka, db):
    db(ORDERS)
    source = started(kafka, db)
    db("ALTER TABLE orders ADD twice int GENERATED ALWAYS AS (2 * n) STORED")
    source.wait()
    db("UPDATE orders SET n = 7 WHERE id = 1")
    if db("SELECT current_setting('server_version_num')::int >= 180000") == [(True,)]:
        assert_equal(source, kafka, db)
        db("ALTER TABLE orders DROP twice, ADD twice int GENERATED ALWAYS AS (2 * n) VIRTUAL")
    assert "it leaves out the generated columns orders.twice" in warning(source)
    source.pause()
    source.resume()
    assert "orders.twice" in warning(source)
    db("ALTER TABLE orders DROP twice")
    assert "generated" not in warning(source)


@pytest.mark.long
def test_the_status_has_the_risks_in_a_few_lines_until_they_are_gone(kafka, db):
    names = [f"t{at}" for at in range(7)]
    db("; ".join(f"CREATE TABLE {name} (id int PRIMARY KEY, note text)" for name in names))
    source = started(kafka, db, *names)
    said = warning(source)
    assert "will pause t0, t1, t2, t3, t4 and 2 more." in said and said.count("REPLICA IDENTITY FULL") == 1
    assert "max_slot_wal_keep_size" in said
    db("; ".join(f"ALTER TABLE {name} REPLICA IDENTITY FULL" for name in names))
    try:
        db("ALTER SYSTEM SET max_slot_wal_keep_size = '20GB'")
        db("SELECT pg_reload_conf()")
        eventually(lambda: not warning(source), source.status)
    finally:
        db("ALTER SYSTEM RESET max_slot_wal_keep_size")
        db("SELECT pg_reload_conf()")


def test_the_status_tells_of_a_new_copy_a_skipped_change_and_a_further_exclusion(kafka, db):
    db(f"{ORDERS}; ALTER TABLE orders ADD day date")
    source = started(kafka, db, exclude="n")
    db("VACUUM FULL orders")
    assert "it had to copy orders (it was rewritten" in warning(source)
    source.pause()
    db("UPDATE orders SET day = '0044-03-15 BC' WHERE id = 1; UPDATE orders SET day = NULL")
    db("ALTER TABLE orders RENAME n TO m; ALTER TABLE orders ADD n int")
    source.recopy()
    said = warning(source)
    assert "it has skipped changes of orders (column day is DATE" in said and "it also excludes orders.m" in said
