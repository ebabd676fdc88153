"""An application, migrations and the two commands beside them, for the tests that copy a whole database."""

import collections
import contextlib
import random
import signal
import threading
import time

import psycopg
import readers
import suite
from harness.waiting import eventually

SECONDS = 300  # in which a connector must catch up
NATIVE = r"^(boolean|(small|big)int|integer|real|numeric\(.*|date|timestamp .*|bytea|text)(\[\])?$"
COLUMNS = f"""
SELECT attname, format_type(coalesce(nullif(typbasetype, 0), atttypid), atttypmod) ~ '{NATIVE}'
FROM pg_attribute JOIN pg_type AS t ON t.oid = atttypid
WHERE attrelid = %s::regclass AND attnum > 0 AND NOT attisdropped AND attgenerated = '' ORDER BY attnum"""


class Application:
    """Runs its `transactions` at random on a thread, and notes every error. `$n` in one is a new number each time."""

    def __init__(self, url, transactions, per_second):
        self.url, self.transactions, self.per_second = url, list(transactions), per_second
        self.errors, self.count, self.slowest = [], 0, 0
        self._stopping, self._thread = threading.Event(), threading.Thread(target=self._run)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self.stop()

    def stop(self):
        self._stopping.set()
        self._thread.join()

    def wait_for(self, count):
        goal = self.count + count
        eventually(lambda: self.count >= goal or self.errors, "the application hangs")
        assert not self.errors

    def _run(self):
        dice = random.Random(suite.options.seed)
        with psycopg.connect(self.url, autocommit=True, prepare_threshold=None) as db:
            while not self._stopping.wait(1 / self.per_second):
                sql, began = dice.choice(self.transactions).replace("$n", str(self.count)), time.monotonic()
                try:
                    db.execute(f"SET LOCAL lock_timeout = '30s'; {sql}")
                except psycopg.Error as error:
                    self.errors.append(f"{sql}: {error}")
                self.count, self.slowest = self.count + 1, max(self.slowest, time.monotonic() - began)


def migrate(url, sql):
    """Like a careful tool, it gives up a lock before that could deadlock with the application, and tries again."""

    def attempt():
        with contextlib.suppress(psycopg.errors.LockNotAvailable), psycopg.connect(url) as db:
            db.execute(f"SET LOCAL lock_timeout = '300ms'; {sql}")
            return True

    eventually(attempt, f"something keeps a lock that this needs: {sql}", 60)


class Commands:
    """Keeps some commands running, as a service manager would. They are known by the names of their connectors."""

    def __init__(self, kafka, processes):
        self.kafka, self.processes, self.dice = kafka, processes, random.Random(suite.options.seed)
        self.words, self.running, self.kills = {}, {}, 0

    def start(self, name, *words):
        self.words[name] = words = words or self.words[name]
        self.running[name] = self.processes.start(*words)

    def logs(self):
        return "\n".join(f"--- {it.log.name}\n{it.log.read_text()[-3000:]}" for it in self.processes.started[-6:])

    def wait_until_running(self, name):
        def is_running():
            assert all(process.poll() is None for process in self.running.values()), self.logs()
            rows = [row for row in self.kafka.sql("SHOW CONNECTORS") if row.name == name]
            return any(row.state == "running" and row.worker.endswith(f":{self.running[name].pid}") for row in rows)

        eventually(is_running, self.logs, SECONDS)

    def kill(self, name):
        self.wait_until_running(name)
        time.sleep(self.dice.uniform(0, suite.stress(0.5, 3)))
        self.running[name].send_signal(signal.SIGKILL)
        self.running[name].wait()
        self.kills += 1
        self.start(name)

    def verify(self, source, target):
        """A source may need a moment to notice a new table, and the sink to notice its topic."""
        for name in self.running:
            self.wait_until_running(name)
        return self.kafka.verify(source, target, timeout=SECONDS)


def assert_lake_equals(db, table, url, without=()):
    """Compares without `verify` and without deltalake, and returns the number of rows."""
    columns = [column for column in db(COLUMNS, [table]) if column[0] not in without]
    [(only,)] = db(
        "SELECT CASE relkind WHEN 'r' THEN 'ONLY' ELSE '' END FROM pg_class WHERE oid = %s::regclass", [table]
    )
    items = ", ".join(
        name if is_native else f"CASE WHEN {name} NOTNULL THEN concat({name}) END" for name, is_native in columns
    )
    wanted = collections.Counter(map(_hashable, db(f"SELECT {items} FROM {only} {table}")))
    found, rows = collections.Counter(), readers.read(url)
    assert not any(name in row for row in rows for name in without)
    newest = max((row.get("_generation", 0) for row in rows), default=0)
    for row in (it for it in rows if it.get("_generation", 0) == newest):
        found[_hashable([row[name] for name, _ in columns])] += row.get("_diff", 1)
    assert found == wanted, f"{table} lacks {list(wanted - found)[:3]}, and has {list(found - wanted)[:3]} too often"
    return wanted.total()


def _hashable(value):
    return tuple(map(_hashable, value)) if isinstance(value, (list, tuple)) else value
