"""max.decompressed.message.bytes bounds a record wherever a broker decompresses it."""

import datetime

import ottla
import pytest
from helpers import eventually

LIMIT = "max.decompressed.message.bytes"


def value_of_record(size):
    """The value of a record without a key that has this size after its length field."""
    return bytes(size - (7 if size < 8192 else 8))


def set_limit(cluster, topic, size):
    cluster.admin.change_settings("topic", topic, {LIMIT: size})


# The second record does not fit the buffer of the check, and the event loop leaves it to a job.
@pytest.mark.parametrize("limit", [1000, 900_000])
@pytest.mark.parametrize("codec", ["gzip", "snappy", "lz4", "zstd"])
def test_a_compressed_record_may_have_the_limit_and_no_more(codec, limit):
    with ottla.Cluster(settings={LIMIT: limit}, client={"compression.type": codec}) as cluster:
        orders = cluster.create_topic("orders")
        orders.send(value_of_record(limit)).result()
        error = orders.send(value_of_record(limit + 1)).exception()
        assert (
            error.name == "INVALID_RECORD" and f"maximum record size of {limit}" in str(error) and LIMIT in str(error)
        )
        orders.send_many([bytes(limit // 2)] * 5)
        assert len(orders.read()) == 6
        cluster.create_topic("scans", settings={LIMIT: limit + 1}).send(value_of_record(limit + 1)).result()


@pytest.mark.parametrize("stored_as", ["producer", "zstd"])
def test_an_uncompressed_batch_is_not_limited(stored_as):
    with ottla.Cluster(client={"compression.type": "none"}) as cluster:
        orders = cluster.create_topic("orders", settings={LIMIT: 100, "compression.type": stored_as})
        assert orders.send(bytes(5000)).result().offset == 0


@pytest.mark.parametrize("size", [5000, 900_000])
def test_a_search_by_time_fails_at_a_stored_record_until_the_limit_is_raised(size):
    start = datetime.datetime.now(datetime.UTC) - datetime.timedelta(minutes=1)
    with ottla.Cluster(client={"compression.type": "zstd"}) as cluster:
        orders = cluster.create_topic("orders")
        orders.send(bytes(size)).result()
        set_limit(cluster, "orders", 1000)
        with pytest.raises(ottla.Error, match="INVALID_RECORD"):
            orders.read(start=start)
        assert [len(record.value) for record in orders.read()] == [size]
        set_limit(cluster, "orders", size + 100)
        assert [len(record.value) for record in orders.read(start=start)] == [size]


@pytest.mark.parametrize("was_compacted", [False, True])
def test_compaction_stops_at_a_stored_record_and_keeps_the_partition(was_compacted):
    def sizes():
        return [len(record.value) for record in stock.read()]

    lines = []
    with ottla.Cluster(client={"compression.type": "zstd"}, log=lambda _, line: lines.append(line)) as cluster:
        stock = cluster.create_topic("stock", settings={"cleanup.policy": "compact"})
        stock.send(bytes(5000), key="scan").result()
        if was_compacted:
            cluster.advance_time(days=8)
        set_limit(cluster, "stock", 1000)
        stock.send_many([b"1", b"22"], key=lambda _: "tea")
        with pytest.raises(ottla.TimedOutError):
            cluster.advance_time(days=8, timeout=0.2)
        eventually(lambda: any("compaction failed" in line and LIMIT in line for line in lines), "a pass has failed")
        stock.send(b"333", key="tea").result()
        assert sizes() == [5000, 1, 2, 3]
