"""A source of PostgreSQL: DDL on types, which changes the text of values but no row."""

import pytest
from ottla.connectors.postgres.enums import Layout
from sourcing import QUIET, assert_equal, changes, rows, started

pytestmark = QUIET

TYPES = """
CREATE TYPE mood AS ENUM ('new', 'a'); CREATE DOMAIN feeling AS mood; CREATE TYPE pair AS (note text, moods feeling[]);
CREATE TYPE swing AS RANGE (subtype = mood, multirange_type_name = swings)"""
COLUMNS = {  # a table for each type, and its value for a label
    "mood": "'{0}'",
    "feeling": "'{0}'",
    "pair": "ROW('x,\"y', ARRAY['{0}'::feeling])",
    "swing": "swing('{0}', NULL)",
    "swings": "swings(swing('{0}', '{0}', '[]'))",
}


def insert(key, label):
    return "; ".join(f"INSERT INTO of_{type} VALUES ({key}, {value.format(label)})" for type, value in COLUMNS.items())


def rename(old, new):
    return f"ALTER TYPE mood RENAME VALUE '{old}' TO '{new}'"


def add(label):
    return f"ALTER TYPE mood ADD VALUE '{label}'"


MIGRATIONS = {
    "a label named new": [rename("new", "old")],
    "there and back": [rename("a", "b"), insert(2, "b"), rename("b", "a")],
    "added and renamed": [add("c"), insert(3, "c"), rename("c", "d")],
    "added, renamed and added again": [add("e f"), insert(4, "e f"), rename("e f", "g"), add("e f")],
    "a new attribute": ["ALTER TYPE pair ADD ATTRIBUTE more int"],
}


@pytest.fixture
def source(kafka, db):
    db(TYPES)
    db("; ".join(f"CREATE TABLE of_{type} (id int PRIMARY KEY, value {type})" for type in COLUMNS))
    db(insert(1, "new"))
    return started(kafka, db, *(f"of_{type}" for type in COLUMNS))


def test_no_label_stays_stale_in_any_type(source, kafka, db):
    for name, statements in MIGRATIONS.items():
        for statement in statements:
            db(statement)
        source.wait()
        for type in COLUMNS:
            select = f"SELECT id, value::text FROM of_{type} ORDER BY id"
            assert rows(kafka, select) == db(select), f"a stale label in {type}: {name}"


def test_a_label_that_is_only_added_and_used_causes_no_copy(source, kafka, db):
    db(add('b, "c"'))
    db(insert(2, 'b, "c"'))
    for type in COLUMNS:
        assert_equal(source, kafka, db, "id, value::text", f"of_{type}")
        assert changes(kafka, f"of_{type}") == [("copy", 1), ("insert", 2)]


def test_the_labels_of_a_value_are_found_at_any_depth(db):
    db(TYPES)
    odd = ["", "NULL", "empty", ' a\\"(,)[]{} ']
    for label in odd:
        db(add(label))
    mood = Layout("enum", 1)
    pairs = Layout("array", 4, (Layout("composite", 3, (None, Layout("array", 2, (mood,)))),))
    swings = Layout("multirange", 6, (Layout("range", 5, (mood,)),))
    for label in odd:
        [texts] = db(
            f"""SELECT ARRAY[[ROW('new', ARRAY[NULL, it::feeling])::pair, NULL, ROW(NULL, NULL)::pair]]::text,
              swings(swing('new', 'new', '[]'), swing(it, NULL))::text FROM (SELECT '{label}'::mood AS it) AS given"""
        )
        assert list(pairs.labels(texts[0])) == [(1, label)]
        assert set(swings.labels(texts[1])) == {(1, "new"), (1, label)}
