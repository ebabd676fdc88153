"""The tests of our own client again, with Apache Kafka on the other side: the newest one, and the last before 4.0."""

import os
import pathlib
import subprocess
import sys

import pytest
from harness import fetched
from harness.apache import ApacheKafka

TESTS = pathlib.Path(__file__).parents[2] / "python"
# These files send most kinds of requests. The others mostly test what the package does with the responses.
MAIN_FILES = ["connection", "group", "group_admin", "admin", "scenario"]
OTHER_FILES = ["table", "arrow", "consumer", "aio", "fork_and_exit", "wrong_values"]
SQL = [
    "handles_test.py::test_a_query_runs_pauses_and_continues_on_another_connection",
    "handles_test.py::test_a_push_query_of_a_table_has_the_present_rows_and_then_changes_and_deletions",
    "statements_test.py::test_or_replace_keeps_the_totals_of_a_table",
    "workers_test.py::test_a_paused_worker_wakes_up",
    "workers_test.py::test_a_query_of_a_program_goes_to_the_workers_when_the_program_ends",
]
SECONDS = 600
# Otherwise members would get their assignments every five seconds, and those be computed once a second.
NEW = {
    f"group.{kind}.{name}": 50
    for kind in ("consumer", "share")
    for name in (
        "heartbeat.interval.ms",
        "min.heartbeat.interval.ms",
        "assignment.interval.ms",
        "min.assignment.interval.ms",
    )
} | {"group.share.min.record.lock.duration.ms": 1000}


def folder_of(jars):
    try:
        return fetched.get(jars, again=False)
    except fetched.Missing as missing:
        pytest.skip(str(missing))


def run_tests(address, tests):
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", *tests]
    done = subprocess.run(
        command, env={**os.environ, "OTTLA_BOOTSTRAP": address}, capture_output=True, text=True, timeout=SECONDS
    )
    assert done.returncode == 0, done.stdout[-10_000:] + done.stderr


@pytest.mark.parametrize(
    "jars, settings, files, sql",
    [
        pytest.param("tools", NEW, [*MAIN_FILES, "queue"], SQL[:1], id="4.3"),
        pytest.param("tools", NEW, OTHER_FILES, SQL[1:], id="4.3-rest", marks=pytest.mark.long),
        pytest.param("old_broker", {}, MAIN_FILES + OTHER_FILES, SQL, id="3.9", marks=pytest.mark.long),
    ],
)
def test_our_client_works_with_apache_kafka(jars, settings, files, sql, tmp_path):
    pytest.importorskip("ottla", reason="the Python package is not installed: the package registry does not answer")
    folder = folder_of(jars)
    with ApacheKafka(folder, tmp_path / "kafka", {**settings, "group.min.session.timeout.ms": 1000}) as address:
        run_tests(address, [TESTS / f"{name}_test.py" for name in files])
        run_tests(address, [TESTS.parent / "sql" / test for test in sql])


def test_our_consumer_detects_that_apache_kafka_has_lost_records(tmp_path):
    ottla = pytest.importorskip(
        "ottla", reason="the Python package is not installed: the package registry does not answer"
    )
    settings = NEW | {"broker.session.timeout.ms": 3000, "broker.heartbeat.interval.ms": 300}
    broker = ApacheKafka(folder_of("tools"), tmp_path, settings)
    segment = tmp_path / "data" / "t-0" / f"{0:020}.log"

    def send_and_consume(topic, values):
        topic.send_many(values)
        with topic.consume("g", follow=False) as records:
            assert [record.value for record in records] == values

    with broker as address, ottla.connect(address) as kafka:
        kafka.create_topic("t", 1)
        send_and_consume(kafka.topic("t"), [b"kept"])
        size = segment.stat().st_size
        send_and_consume(kafka.topic("t"), [b"lost", b"too"])
    os.truncate(segment, size)  # as a power cut would
    with broker as address, ottla.connect(address) as kafka:
        send_and_consume(kafka.topic("t"), [b"new 1", b"new 2", b"new 3"])
