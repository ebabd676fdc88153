"""Measures many small commits to a large Delta or Iceberg table. It plays the sink, so it needs no cluster."""

import os
import random
import statistics
import time

import deltalake
import readers
from lakes_test import Task
from peers import BenchError

ROWS = """SELECT {key} AS id, n AS customer, 'item number ' || n % 1000 AS item, {quantity} AS quantity,
    (n % 10000 * 0.01)::DECIMAL(10, 2) AS price, to_timestamp(1800000000 + n) AS placed, false AS _deleted
    FROM {numbers} AS numbers(n)"""
STEP_ROWS = 250_000  # the most that a sink writes at once


def sizes(folder):
    return {path: path.stat().st_size for path in folder.rglob("*") if path.is_file()}


def measure(system, folder, row_count, commit_count, changed_count=1, key="n"):
    """Each commit updates so many random rows. The CPU time of a step includes the maintenance after it."""
    url, draw = f"{system}+{folder}", random.Random(1)

    def select(numbers, quantity):
        return ROWS.format(key=key, numbers=numbers, quantity=quantity)

    def open_task(number):
        return Task(url, f"SELECT * EXCLUDE (_deleted) FROM ({select('range(0)', 0)})", key=("id",), number=number)

    def maintain(task):
        if warning := task.target.maintain():
            raise BenchError(warning)

    task = open_task(0)
    for start in range(0, row_count, STEP_ROWS):
        task.write(select(f"range({start}, {min(row_count, start + STEP_ROWS)})", 0))
        maintain(task)
    seen, seconds, changed = sizes(folder), [], set()
    first_size = sum(seen.values())
    for number in range(commit_count):
        changed.update(numbers := draw.sample(range(row_count), changed_count))
        began = time.process_time()
        task.write(select(f"(SELECT unnest({numbers}::BIGINT[]))", 1))
        maintain(task)
        seconds.append(time.process_time() - began)
        if number % 5 == 4:  # Iceberg deletes a metadata file after ten commits
            seen |= sizes(folder)
    kept = sizes(folder)
    end_retention(task, system, folder)
    for _ in range(10):
        maintain(open_task(task.number))
    if (found := len(readers.read(url, "DISTINCT id", "WHERE quantity = 1"))) != len(changed):
        raise BenchError(f"the table has {found} changed rows, not {len(changed)}")
    tenth = max(1, commit_count // 10)
    return {
        "table_mb": first_size / 1e6,
        "commit_kb": (sum((seen | kept).values()) - first_size) / commit_count / 1e3,
        "retained_mb": sum(kept.values()) / 1e6,
        "vacuumed_mb": sum(sizes(folder).values()) / 1e6,
        "first_step_ms": statistics.mean(seconds[:tenth]) * 1e3,
        "last_step_ms": statistics.mean(seconds[-tenth:]) * 1e3,
    }


def end_retention(task, system, folder):
    """The metadata has times that cannot be changed. So the retention becomes a second, and the files a day old."""
    if system == "delta":
        names = ("delta.deletedFileRetentionDuration", "delta.logRetentionDuration")
        deltalake.DeltaTable(folder).alter.set_table_properties(dict.fromkeys(names, "interval 1 seconds"))
    else:
        setting = {"history.expire.max-snapshot-age-ms": "1000"}
        task.target._load().transaction().set_properties(setting).commit_transaction()
    for path in sizes(folder):
        os.utime(path, (path.stat().st_mtime - 86_400,) * 2)
    time.sleep(1.1)
