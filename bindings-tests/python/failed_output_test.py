"""A loop of the blocking client does not acknowledge input whose output has failed, whoever has got the error."""

import concurrent.futures
import threading

import ottla
import pytest
from helpers import SECONDS

TOO_LARGE = bytes(2000)


@pytest.fixture
def kafka():
    """Topic "in" has three records, and "out" refuses large ones. Records are sent only by a flush."""
    with ottla.Cluster() as cluster, ottla.connect(cluster.bootstrap_servers, linger_ms=60_000) as kafka:
        kafka.topic("in", value="int").send_many(range(3))
        kafka.create_topic("out", settings={"max.message.bytes": 1000})
        yield kafka


@pytest.fixture(params=["consume", "queue"])
def join(request, kafka):
    return lambda: getattr(kafka.topic("in"), request.param)("g", follow=False)


def fail_in_another_thread(flush):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        assert isinstance(pool.submit(flush).exception(SECONDS), ottla.DeliveryError)


def test_the_flush_of_another_thread_does_not_hide_a_failure(kafka, join):
    with pytest.raises(ottla.DeliveryError, match="MESSAGE_TOO_LARGE"), join() as records:
        for record in records:
            if record.offset == 0:
                kafka.topic("out").send(TOO_LARGE)
                fail_in_another_thread(kafka.flush)
    assert kafka.group("g").lag("in") == 3


def test_thousands_of_checked_failures_do_not_hide_an_unchecked_one(kafka):
    _, *others = [kafka.topic("out").send(TOO_LARGE, partition=0) for _ in range(2000)]
    assert all(delivery.exception(SECONDS) for delivery in reversed(others))
    with pytest.raises(ottla.DeliveryError, match="MESSAGE_TOO_LARGE"):
        kafka.flush()


def test_the_flush_for_a_later_record_does_not_hide_a_failure(kafka, join):
    with pytest.raises(ottla.DeliveryError), join() as records:
        for record in records:
            if record.offset == 0:
                kafka.topic("out").send(TOO_LARGE)
            else:
                kafka.flush()
    assert kafka.group("g").lag("in") == 3


def test_a_loop_continues_after_it_has_caught_the_failure_of_its_current_record(kafka):
    with kafka.topic("in").consume("g", follow=False) as records:
        for record in records:
            if record.offset != 1:
                kafka.topic("out").send(TOO_LARGE)
                pytest.raises(ottla.DeliveryError, kafka.flush)
    assert kafka.group("g").lag("in") == 0


def test_a_failure_does_not_end_a_loop_that_had_no_records_then(kafka, join):
    with join() as records:
        kafka.topic("out").send(TOO_LARGE)
        fail_in_another_thread(kafka.flush)
        assert len(list(records)) == 3
    assert kafka.group("g").lag("in") == 0


def test_a_slow_callback_of_another_record_does_not_hide_a_failure(kafka, join):
    called, ended = threading.Event(), threading.Event()

    def callback(_):
        called.set()
        ended.wait(SECONDS)

    out = kafka.create_topic("keyed", settings={"cleanup.policy": "compact"})  # refuses records without a key
    with concurrent.futures.ThreadPoolExecutor() as pool:
        try:
            with pytest.raises(ottla.DeliveryError), join() as records:
                for record in records:
                    if record.offset == 0:  # both records are in one batch, so their results arrive together
                        first = out.send(b"tea")
                        first.add_done_callback(callback)
                        out.send(b"milk")
                        pool.submit(first.exception)
                        assert called.wait(SECONDS)
        finally:
            ended.set()
    assert kafka.group("g").lag("in") == 3
