"""Consumer groups, from Python."""

import concurrent.futures
import signal
import threading
import time

import ottla
import pytest
from helpers import GROUP_PROTOCOLS, eventually

SECONDS = 30


@pytest.fixture(scope="module", params=GROUP_PROTOCOLS)
def kafka(request, servers):
    """A connection whose members use one of the group protocols."""
    with ottla.connect(servers, auto_commit_interval_ms=100, **GROUP_PROTOCOLS[request.param]) as connection:
        yield connection


@pytest.fixture
def numbers(kafka, name):
    """A topic with three partitions and the numbers 0 to 29."""
    kafka.create_topic(name, partitions=3)
    topic = kafka.topic(name, value="int")
    for number in range(30):
        topic.send(number, partition=number % 3)
    kafka.flush()
    return topic


def test_a_group_reads_each_record_once(numbers):
    with numbers.consume(numbers.name, follow=False) as records:
        assert sorted(record.value for record in records) == list(range(30))
    with numbers.consume(numbers.name, follow=False) as records:
        assert list(records) == []
    with numbers.consume(f"{numbers.name}-2", follow=False) as records:
        assert len(list(records)) == 30


def test_the_current_record_is_redelivered_after_an_early_exit(numbers):
    seen = []
    with pytest.raises(KeyError), numbers.consume(numbers.name, follow=False) as records:
        for record in records:
            seen.append(record.value)
            if len(seen) == 5:
                raise KeyError
    with numbers.consume(numbers.name, follow=False) as records:
        rest = [record.value for record in records]
    assert sorted(seen[:4] + rest) == list(range(30))
    assert seen[4] in rest


def test_a_commit_includes_the_current_record(numbers):
    with numbers.consume(numbers.name, follow=False) as records:
        first = next(iter(records))
        records.commit()
    with numbers.consume(numbers.name, follow=False) as records:
        assert first.value not in [record.value for record in records]


def test_batches(numbers):
    with numbers.consume(numbers.name, follow=False) as records:
        batches = [[record.value for record in batch] for batch in records.batches(8, timeout=0.2)]
    assert all(len(batch) <= 8 for batch in batches)
    assert sorted(sum(batches, [])) == list(range(30))


def test_threads_acknowledge_records_in_any_order(numbers):
    with numbers.consume(numbers.name, follow=False, auto_ack=False) as records:
        taken = list(records)
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(records.ack, (record for record in reversed(taken) if record.value != 13)))
    assert len(taken) == 30
    with numbers.consume(numbers.name, follow=False) as records:
        assert sorted(record.value for record in records) == [13, 16, 19, 22, 25, 28], (
            "nothing beyond the first unacknowledged record"
        )
        with pytest.raises(ottla.Error, match="yourself, use consume\\(auto_ack=False\\)"):
            records.ack(taken[0])


def test_ack_takes_only_a_record_of_its_topic(kafka, numbers):
    other = kafka.topic(f"{numbers.name}-other")
    other.send(b"tea", partition=0).result()
    [foreign] = other.read()
    with numbers.consume(numbers.name, follow=False, auto_ack=False) as records:
        taken = list(records)
        for wrong in (3, taken):
            with pytest.raises(TypeError, match=f"record: expects a single record .*, not {type(wrong).__name__}"):
                records.ack(wrong)
        with pytest.raises(
            ValueError, match=f"record: expects a record from topic {numbers.name}, not from {other.name}"
        ):
            records.ack(foreign)
    with numbers.consume(numbers.name, follow=False) as records:
        assert len(list(records)) == 30


def test_a_slow_handler_is_named_and_the_loop_joins_again(servers, name, caplog):
    with ottla.connect(servers, max_poll_interval_ms=1000) as kafka:
        kafka.create_topic(name, partitions=1)
        topic = kafka.topic(name, value="int")
        topic.send_many(range(3))
        seen = []
        with topic.consume(name, follow=False) as records:
            for record in records:
                seen.append(record.value)
                if len(seen) == 2:
                    eventually(lambda: caplog.records)
    assert "did not poll for max.poll.interval.ms, so it leaves the group" in caplog.text
    assert f"group={name} topic={name} partition=0 offset=1" in caplog.text
    assert seen in ([0, 1, 1, 2], [0, 1, 0, 1, 2]), "what was not committed comes again"


def test_two_members_share_the_partitions(numbers):
    seen = {1: [], 2: []}
    consumptions = {}

    def read(number):
        with numbers.consume(numbers.name) as records:
            consumptions[number] = records
            for record in records:
                seen[number].append((record.partition, record.value))

    threads = [threading.Thread(target=read, args=(number,)) for number in seen]
    for thread in threads:
        thread.start()
    value, end = 30, time.monotonic() + SECONDS
    # Each member gets new records of a partition, as soon as the group has rebalanced.
    while not all(any(seen_value >= 30 for _, seen_value in seen[number]) for number in seen):
        assert time.monotonic() < end, seen
        numbers.send(value, partition=value % 3).result()
        value += 1
    numbers.connection.group(numbers.name).wait_until_caught_up(numbers.name, timeout=SECONDS)
    for records in consumptions.values():
        records.stop()
    for thread in threads:
        thread.join(SECONDS)
        assert not thread.is_alive()
    assert {seen_value for number in seen for _, seen_value in seen[number]} == set(range(value))


def test_the_lag_of_a_group(kafka, numbers):
    group = kafka.group(numbers.name)
    assert group.offsets() == {} and group.lag() == 0 and group.lag(numbers.name) == 30
    with pytest.raises(
        TimeoutError, match=f"group {numbers.name} did not catch up within 0 s: it has no committed offsets"
    ):
        group.wait_until_caught_up(timeout=0)
    with numbers.consume(numbers.name, follow=False) as records:
        for record in records:
            if record.value == 3:
                break
    assert 0 < group.lag() <= 30
    with pytest.raises(TimeoutError, match="offsets behind"):
        group.wait_until_caught_up(timeout=0)
    with numbers.consume(numbers.name, follow=False) as records:
        list(records)
    group.wait_until_caught_up(timeout=SECONDS)
    assert group.offsets() == {(numbers.name, partition): 10 for partition in range(3)}


def test_a_second_thread_is_refused(numbers):
    with numbers.consume(numbers.name) as records:
        next(iter(records))
        caught = []

        def read():
            try:
                next(iter(records))
            except ottla.Error as error:
                caught.append(str(error))

        thread = threading.Thread(target=read)
        thread.start()
        thread.join(SECONDS)
    assert caught == [
        f"INVALID_STATE: group {numbers.name}: another thread is reading these records; "
        "each thread needs its own consume()"
    ]
    with pytest.raises(ottla.ClosedError, match=f"group {numbers.name}: this member has left"):
        next(iter(records))


def test_a_member_may_come_before_the_first_record(kafka, name):
    with kafka.topic(name).consume(name) as records:
        kafka.topic(name).send(b"first")
        for record in records:
            assert record.value == b"first"
            break


def test_a_missing_topic_is_named():
    with (
        ottla.Cluster(auto_create_topics_enable=False) as cluster,
        pytest.raises(ottla.UnknownTopicError, match="there is no topic nowhere"),
    ):
        cluster.topic("nowhere").consume("g")


def test_a_new_loop_begins_with_the_record_whose_handler_failed(numbers):
    handled, failures = [], [4, 17]
    with numbers.consume(numbers.name, follow=False) as records:
        while len(handled) < 30:
            try:
                for record in records:
                    if record.value in failures:
                        failures.remove(record.value)
                        raise KeyError(record.value)
                    handled.append(record.value)
            except KeyError:
                continue
    assert sorted(handled) == list(range(30)) and failures == []


@pytest.mark.thorough
def test_a_signal_handler_that_raises_costs_no_record(numbers):
    """It may raise anywhere: while the loop waits, and between any two steps of it."""

    class Alarm(Exception):
        pass

    def ring(*_):
        raise Alarm

    handled, alarms = set(), 0
    end = time.monotonic() + 2
    previous = signal.signal(signal.SIGALRM, ring)
    try:
        with numbers.consume(numbers.name) as records:
            while len(handled) < 30 or time.monotonic() < end:
                try:
                    signal.setitimer(signal.ITIMER_REAL, 0.002)
                    if alarms % 10 == 0:
                        numbers.send(alarms + 30, partition=0)
                    for record in records:
                        handled.add(record.value)
                except Alarm:
                    alarms += 1
            signal.setitimer(signal.ITIMER_REAL, 0)
            numbers.connection.flush()
            wanted = {record.value for record in numbers.read()}
            give_up = threading.Timer(SECONDS, records.stop)
            give_up.start()
            while handled != wanted and give_up.is_alive():
                for record in records:
                    handled.add(record.value)
                    if handled == wanted:
                        break
            give_up.cancel()
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, previous)
    assert handled == wanted and alarms > 10
