"""Connections: records in and out, from Python."""

import concurrent.futures
import datetime
import logging
import threading
import time

import ottla
import pytest
from helpers import eventually

SECONDS = 30


@pytest.fixture
def topic(kafka, name):
    """The name of a new topic with three partitions."""
    kafka.create_topic(name, partitions=3)
    return name


def values(records):
    return [record.value for record in records]


def test_records_come_back_as_they_were_sent(kafka, topic):
    orders = kafka.topic(topic, value="json")
    before = datetime.datetime.now(datetime.UTC)
    stored = orders.send({"id": 1, "name": "Zoë"}, key="eu", headers={"source": b"shop", "empty": None}).result()
    assert orders.send({"id": 2}, key="eu").result() == (topic, stored.partition, stored.offset + 1), (
        "a key stays in its partition"
    )
    first, second = orders.read()
    assert (first.topic, first.partition, first.offset) == stored
    assert (first.key, first.value, second.value) == ("eu", {"id": 1, "name": "Zoë"}, {"id": 2})
    assert (first.key_bytes, first.value_bytes) == (b"eu", '{"id":1,"name":"Zoë"}'.encode())
    assert (first.headers, second.headers) == ([("source", b"shop"), ("empty", None)], [])
    assert abs(first.timestamp - before) < datetime.timedelta(seconds=SECONDS)


@pytest.mark.parametrize(
    "serde, value, data",
    [
        ("bytes", b"\0\xff", b"\0\xff"),
        ("str", "Zoë", "Zoë".encode()),
        ("json", [1, None, "x"], b'[1,null,"x"]'),
        ("int", -2, b"\xff" * 7 + b"\xfe"),
        ("float", 0.5, b"\x3f\xe0" + bytes(6)),
        ((lambda value: value.encode("latin1"), lambda data: data.decode("latin1")), "ë", b"\xeb"),
    ],
)
def test_serdes(kafka, name, serde, value, data):
    some = kafka.topic(name, value=serde, key=serde)  # the cluster creates the topic
    some.send(value, key=value).result()
    some.send(None).result()
    record, null = some.read()
    assert (record.value, record.value_bytes, record.key, record.key_bytes) == (value, data, value, data)
    assert (null.value, null.value_bytes, null.key) == (None, None, None), "null is never the text null"


def test_a_wrong_serde_or_value_is_rejected_before_anything_is_sent(kafka, topic):
    with pytest.raises(ValueError, match="value: expects bytes, str, json, int, float or a pair of functions"):
        kafka.topic(topic, value="avro")
    with pytest.raises(TypeError, match="value: expects bytes, not {'id': 1}; topic.* takes other values"):
        kafka.topic(topic).send({"id": 1})
    assert list(kafka.topic(topic).read()) == []


def test_the_loop_continues_after_a_record_that_cannot_be_decoded(kafka, topic):
    kafka.topic(topic).send_many([b"1", b"{", b"3"])
    good, bad = [], []
    for record in kafka.topic(topic, value="json").read():
        try:
            good.append(record.value)
        except ottla.DecodeError as error:
            bad.append((str(error), record.value_bytes))
    assert sorted(good) == [1, 3]
    ((text, data),) = bad
    assert (
        text.startswith(f"MALFORMED: topic {topic}, partition ")
        and "cannot decode the value: " in text
        and data == b"{"
    )


def test_ranges(kafka, topic):
    numbers = kafka.topic(topic, value="int")
    for number in range(20):
        numbers.send(number, partition=number % 2, timestamp=1_000_000 + number)
    everything = numbers.read()
    numbers.send(20, partition=0, timestamp=1_000_020)
    assert sorted(values(everything)) == list(range(20)), "its end is where the topic ended when it was created"
    assert sorted(values(everything)) == list(range(20)), "it can be read again"
    assert values(numbers.read(partition=1)) == list(range(1, 20, 2))
    assert values(numbers.read(partition=0, start=2, end=4)) == [4, 6]
    assert values(numbers.read(partition=0, start=0, end=1)) == [0]
    assert values(numbers.read(last=3)) == [18, 19, 20]
    assert values(numbers.read(last=100, partition=2)) == []
    moment = datetime.datetime.fromtimestamp(1_000.015, datetime.UTC)
    assert sorted(values(numbers.read(start=moment))) == [15, 16, 17, 18, 19, 20]
    assert sorted(values(numbers.read(end=moment.isoformat()))) == list(range(15))
    assert values(numbers.read(start="-1h")) == []
    for wrong in ({"start": "yesterday"}, {"last": 0}, {"last": 1, "start": 1}, {"follow": True, "end": 1}):
        with pytest.raises(ValueError, match=next(iter(wrong)) + ": "):
            numbers.read(**wrong)


@pytest.mark.thorough
def test_a_range_ends_although_its_last_offsets_were_compacted_away():
    with ottla.Cluster(log_cleaner_backoff_ms=10) as cluster:
        cluster.create_topic(
            "prices", settings={"cleanup.policy": "compact", "segment.ms": 1, "min.cleanable.dirty.ratio": 0}
        )
        prices = cluster.topic("prices", value="int")
        prices.send(1, key="tea")
        prices.send(2, key="milk")
        early = prices.read()

        def is_compacted():
            prices.send(3, key="milk").result()
            return values(early) != [1, 2]

        eventually(is_compacted)
        assert values(early) == [1]


@pytest.mark.parametrize("compression", ["gzip", "snappy", "lz4", "zstd"])
def test_compressed_records_fit_where_plain_ones_would_not(servers, name, compression):
    with ottla.connect(servers, compression_type=compression) as kafka:
        kafka.create_topic(name, settings={"max.message.bytes": 2000})
        kafka.topic(name).send(bytes(10_000)).result()
        assert values(kafka.topic(name).read()) == [bytes(10_000)]


def test_following_sees_new_records(kafka, topic):
    numbers = kafka.topic(topic, value="int")
    numbers.send(1, partition=0).result()
    follower = iter(numbers.read(partition=0, follow=True))
    assert next(follower).value == 1
    for number in (2, 3):
        numbers.send(number, partition=0)  # the reader's wait must not hold it back
        assert next(follower).value == number


def test_sending_many(kafka, topic):
    orders = kafka.topic(topic, value="json")
    assert (
        orders.send_many(({"id": number, "country": f"c{number % 7}"} for number in range(10_000)), key="country")
        == 10_000
    )
    by_key = {}
    for record in orders.read():
        by_key.setdefault((record.key, record.partition), []).append(record.value["id"])
    assert len(by_key) == 7, "each key is in one partition"
    assert all(ids == sorted(ids) for ids in by_key.values())
    assert sum(len(ids) for ids in by_key.values()) == 10_000


def test_send_many_reports_how_many_are_stored(kafka, name):
    kafka.create_topic(name, partitions=1, settings={"max.message.bytes": 1000})
    small = kafka.topic(name)
    small.send_many([b"x"] * 3)
    with pytest.raises(ottla.DeliveryError, match="record 2 of send_many was not stored: MESSAGE_TOO_LARGE") as caught:
        small.send_many([b"a", b"b", b"x" * 5_000, b"d"])
    assert caught.value.stored == 2


def test_a_failure_that_nobody_has_read_is_logged_and_raised(kafka, name, caplog):
    kafka.create_topic(name, partitions=1, settings={"max.message.bytes": 1000})
    tiny = kafka.topic(name)
    with caplog.at_level(logging.ERROR, "ottla"):
        tiny.send(b"x" * 5_000)
        with pytest.raises(
            ottla.DeliveryError, match=f"1 records were not stored; the first was for topic {name}: MESSAGE_TOO_LARGE"
        ):
            kafka.flush()
    assert f"a record for topic {name} was not stored: MESSAGE_TOO_LARGE" in caplog.text
    kafka.flush()  # it is raised once
    failed = tiny.send(b"x" * 5_000)
    assert failed.exception(SECONDS).code == ottla.ErrorCode.MESSAGE_TOO_LARGE
    kafka.flush()  # somebody has read it


def test_the_end_of_a_with_block_hides_no_other_error(servers, topic):
    with pytest.raises(KeyError), ottla.connect(servers) as connection:
        connection.create_topic(f"{topic}-small", settings={"max.message.bytes": 1000})
        connection.topic(f"{topic}-small").send(b"x" * 5_000)
        raise KeyError


def test_waiting_for_a_result_skips_the_linger(servers, topic):
    with ottla.connect(servers, linger_ms=60_000) as slow:
        began = time.monotonic()
        delivery = slow.topic(topic).send(b"x")
        assert not delivery.done()
        assert delivery.result(SECONDS).offset == 0
        assert time.monotonic() - began < SECONDS


def test_callbacks(kafka, topic):
    called = threading.Event()
    delivery = kafka.topic(topic).send(b"x")
    delivery.add_done_callback(lambda completed: called.set() if completed is delivery and completed.done() else None)
    assert called.wait(SECONDS)
    called.clear()
    delivery.add_done_callback(lambda _: called.set())
    assert called.is_set(), "it is done already"


def test_a_delivery_becomes_a_standard_future(servers, name):
    with ottla.connect(servers, linger_ms=2 * SECONDS * 1000) as kafka:
        kafka.create_topic(name, partitions=1, settings={"max.message.bytes": 1000})
        stored = kafka.topic(name).send(b"x").future()
        assert not stored.cancel()
        assert concurrent.futures.wait([stored], SECONDS).done == {stored}
        assert stored.result() == (name, 0, 0)
        assert kafka.topic(name).send(bytes(2000)).future().exception(SECONDS).code == ottla.ErrorCode.MESSAGE_TOO_LARGE


def test_a_wait_times_out(topic, kafka):
    with ottla.Cluster() as gone:
        connection = ottla.connect(gone.bootstrap_servers, max_block_ms=200)
        some = connection.topic("t")
        some.send(b"1").result(SECONDS)
    delivery = some.send(b"2")
    with pytest.raises(TimeoutError, match="the record was not acknowledged within 0.2 s; it may still be stored"):
        delivery.result(0.2)
    with pytest.raises(
        ottla.TimedOutError, match="not taken within max.block.ms: there is no metadata yet for topic other"
    ):
        connection.topic("other").send(b"3")
    connection._client.release()


def test_topics_are_created_listed_and_deleted(kafka, name):
    kafka.create_topic(name, partitions=2)
    with pytest.raises(ottla.TopicExistsError):
        kafka.create_topic(name)
    kafka.create_topic(name, exist_ok=True)
    assert name in kafka.topics()
    kafka.delete_topic(name)
    assert name not in kafka.topics()
    with pytest.raises(LookupError, match=f"topic {name}"):
        kafka.delete_topic(name)
    kafka.delete_topic(name, missing_ok=True)
    with pytest.raises(ottla.UnknownTopicError, match=f"there is no topic {name}"):
        kafka.topic(name).read()
    with pytest.raises(ottla.SettingError, match="cleanup.policy"):
        kafka.create_topic(name, settings={"cleanup.policy": "burn"})


def test_a_topic_that_the_cluster_does_not_create_is_refused_at_once():
    with ottla.Cluster(auto_create_topics_enable=False) as cluster:
        began = time.monotonic()
        with pytest.raises(
            ottla.UnknownTopicError, match="there is no topic ordres, and the cluster does not auto-create topics"
        ):
            cluster.topic("ordres").send(b"x")
        assert time.monotonic() - began < 5, "it would wait for ten seconds if it did not know"


def test_a_send_to_a_name_that_collides_fails_at_once():
    with ottla.Cluster() as cluster:
        cluster.topic("a.b").send(b"x").result()
        with pytest.raises(ottla.Error, match="INVALID_TOPIC_EXCEPTION.*refuses to create topic a_b"):
            cluster.topic("a_b").send(b"x")
        cluster.delete_topic("a.b")
        assert cluster.topic("a_b").send(b"y").result().offset == 0


def test_any_request_can_be_sent(kafka):
    assert kafka.admin.send_request("DescribeCluster")["brokers"][0]["host"] == "127.0.0.1"
    assert (
        kafka.admin.send_request("DescribeGroups", {"groups": ["nobody"]}, to="group nobody")["groups"][0]["groupId"]
        == "nobody"
    )
    with pytest.raises(ottla.Error, match="there is no request Describe"):
        kafka.admin.send_request("Describe")
    with pytest.raises(ottla.Error, match="group: DescribeGroupsRequest has no such field"):
        kafka.admin.send_request("DescribeGroups", {"group": "nobody"})


def test_a_cluster_offers_the_same():
    with ottla.Cluster() as cluster:
        cluster.create_topic("t", partitions=1)
        cluster.topic("t", value="str").send_many(["a", "b"])
        assert values(cluster.topic("t", value="str").read()) == ["a", "b"]
        assert cluster.topics() == ["t"]


def test_connecting_names_the_step_that_failed():
    with pytest.raises(ConnectionError, match="cannot reach the cluster; 127.0.0.1:1: Connection refused"):
        ottla.connect("127.0.0.1:1", timeout=0.2)
    with pytest.raises(ottla.SettingError, match="Kafka's name for message.timeout.ms is delivery.timeout.ms"):
        ottla.connect("127.0.0.1:1", settings={"message.timeout.ms": 1})
    ottla.connect("127.0.0.1:1", timeout=0).close()


def test_a_closed_connection_raises_closed_error(servers):
    connection = ottla.connect(servers)
    connection.close()
    connection.close()
    for call in (connection.topics, lambda: connection.topic("t").send(b"x"), lambda: connection.topic("t").read()):
        with pytest.raises(ottla.ClosedError, match="the connection was closed"):
            call()
