"""A sink into a table that has more unique or exclusion constraints than its key."""

import random

import pytest
from harness.waiting import eventually, times_out_with

NOTE_DELETES = """
CREATE TABLE deleted (id int);
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO deleted VALUES (OLD.id); RETURN OLD; END';
CREATE TRIGGER note AFTER DELETE ON t FOR EACH ROW EXECUTE FUNCTION note()"""


class Seats:
    """A topic in which each key has a seat, which the table t has as n and as name."""

    def __init__(self, kafka, db, constraints, **options):
        db("CREATE TABLE t (id int PRIMARY KEY, n int, name text, own serial)")
        db(f"{constraints}; {NOTE_DELETES}")
        kafka.sql("CREATE TABLE t (id INT PRIMARY KEY, n INT, name VARCHAR) WITH (key_format = 'json', partitions = 2)")
        self.kafka, self.db, self.seats = kafka, db, {}
        self.sink = kafka.sink("t", db.url, commit="1h", **options)

    def move(self, seats):
        """The keys share a step."""
        with self.kafka.transactional("seats") as producer, producer.transaction() as out:
            for key, n in seats.items():
                value = None if n is None else f'{{"n": {n}, "name": "Seat {n}"}}'.encode()
                out.send("t", value, key=str(key), partition=key % 2)
        self.seats = {key: n for key, n in (self.seats | seats).items() if n is not None}

    def assert_equal(self):
        self.sink.wait()
        assert dict(self.db("SELECT id, n FROM t WHERE name = 'Seat ' || n")) == self.seats
        assert self.sink.status().tables == ()


REQUIRED = "ALTER TABLE t ALTER n SET NOT NULL, ALTER name SET NOT NULL"
PARTITIONED = """
DROP TABLE t; CREATE TABLE t (id int PRIMARY KEY, n int, name text, own serial) PARTITION BY RANGE (id);
CREATE TABLE low PARTITION OF t (UNIQUE (n)) FOR VALUES FROM (0) TO (5); CREATE TABLE high PARTITION OF t DEFAULT"""


@pytest.mark.parametrize(
    ("constraints", "needs_deletes"),
    [
        ("ALTER TABLE t ADD UNIQUE (n)", False),
        (f"{REQUIRED}, ADD UNIQUE (n), ADD UNIQUE (name)", False),
        (f"{REQUIRED}; CREATE UNIQUE INDEX ON t (lower(name)) WHERE own > 0", False),
        (f"{REQUIRED}, ADD CHECK (n < 99), ADD UNIQUE (n) DEFERRABLE", False),
        (f"{REQUIRED}, ADD CHECK (n < 99), ADD EXCLUDE USING gist (int4range(n, n + 1) WITH &&)", True),
        (f"{REQUIRED}, ADD twice int UNIQUE GENERATED ALWAYS AS (2 * n) STORED", True),
        (PARTITIONED, False),
    ],
)
def test_values_move_along_chains_and_cycles_in_one_step(kafka, db, constraints, needs_deletes):
    seats = Seats(kafka, db, constraints)
    seats.move({key: key for key in range(10)})
    seats.assert_equal()
    own = db("SELECT id, own FROM t ORDER BY id")
    seats.move({key: key + 1 for key in range(10)})
    seats.assert_equal()
    assert db("SELECT id FROM deleted") == []
    seats.move({0: 2, 1: 1, 2: 4, 3: 5, 4: 3, 8: 10, 9: 11})
    seats.assert_equal()
    assert db("SELECT id, own FROM t ORDER BY id") == own
    assert db("SELECT count(*) FROM deleted") == [(2 if needs_deletes else 0,)], "each cycle deletes at most one row"


def test_a_row_waits_in_the_target_for_a_change_that_comes_in_a_later_step(kafka, other, db):
    seats = Seats(kafka, db, f"{REQUIRED}, ADD UNIQUE (n)")
    seats.move({1: 1, 2: 2, 3: 3, 4: 4})
    seats.assert_equal()
    seats.move({1: 2, 3: 1, 5: 4, 7: 7})
    times_out_with(r'last change of 3 rows.*key \([24]\) has its value of "t_n_key"', seats.sink.wait)
    assert seats.sink.status().tables
    assert db("SELECT id, n FROM t ORDER BY id") == [(1, 1), (2, 2), (3, 3), (4, 4), (7, 7)], "no row may be lost"
    seats.sink.drop()
    seats.sink = other.sink("t", db.url, commit="1h")
    seats.move({2: 3, 5: None, 4: 9})
    seats.assert_equal()
    assert db("SELECT id FROM deleted UNION ALL SELECT id FROM _ottla_waiting") == []


def test_a_real_duplicate_is_named_and_is_written_once_the_constraint_is_gone(kafka, db):
    seats = Seats(kafka, db, "ALTER TABLE t ADD UNIQUE (n)", on_error="dead_letter")
    seats.move({2: 1, 6: 2})
    seats.sink.wait()
    seats.move({4: 1, 2: 2, 6: 1})
    seats.sink.wait()
    assert "lacks the last change of 1 row" in seats.sink.status().warning
    assert db("SELECT id, n FROM t ORDER BY id") == [(2, 2), (6, 1)], "the duplicate must not hold up the swap"
    db(eventually(lambda: seats.sink.status().warning.partition("also for the application: ")[2]))
    eventually(lambda: seats.sink.status().warning is None)
    seats.assert_equal()


@pytest.mark.parametrize("tasks", [pytest.param(1, marks=pytest.mark.long), 2])
def test_the_table_ends_up_equal_however_the_partitions_are_interleaved(kafka, db, tasks):
    print("seed", seed := random.randrange(1 << 32))
    draw, truth, unsent = random.Random(seed), {}, ([], [])
    seats = Seats(kafka, db, f"{REQUIRED}, ADD UNIQUE (n), ADD UNIQUE (name)", on_error="dead_letter", tasks=tasks)
    for _ in range(8):
        keys = draw.sample(range(20), 12)
        free = [n for n in range(22) if n not in {truth[key] for key in truth if key not in keys}]
        for key, n in zip(keys, [None, *draw.sample(free, 11)]):
            truth[key] = n
            unsent[key % 2].append((key, n))
        ahead = draw.choice(unsent)
        seats.move(dict(ahead))
        ahead.clear()
        seats.sink.wait()
    for rest in unsent:
        seats.move(dict(rest))
        seats.sink.wait()
    seats.assert_equal()
    assert seats.sink.status().bad == 0
