"""Tiered storage in a directory, where it meets each of the other features."""

import concurrent.futures
import contextlib
import datetime
import os
import socket
import zlib

import confluent_kafka
import ottla
import pytest
from helpers import SECONDS, eventually
from tiered_topics import (
    TIERED,
    await_eviction,
    await_upload,
    numbers,
    open_cluster,
    tiers,
    values,
    write_transactions,
)

FOR_EVER = 3600
DAY_MS = 86_400_000
# A node that a busy machine holds up keeps its partitions.
STEADY = {"broker.session.timeout.ms": 20_000, "ottla.replica.stall.timeout.ms": 20_000}


@pytest.fixture
def bucket(tmp_path):
    return tmp_path / "the bucket"


@pytest.fixture
def one(bucket):
    with open_cluster(bucket) as cluster:
        cluster.create_topic("t", settings=TIERED)
        yield cluster


@pytest.fixture
def three(bucket):
    with open_cluster(bucket, STEADY, nodes=3) as cluster:
        cluster.create_topic("t", replication_factor=3, settings=TIERED)
        yield cluster


def add_history(cluster, first=0, end=100):
    cluster.topic("t").send_many(numbers(first, end))
    await_eviction(cluster)


def objects(bucket, folder="*"):
    return [name for path, _, names in os.walk(bucket) if bucket.joinpath(path).match(folder) for name in names]


def read_with_librdkafka(cluster, count, **settings):
    """It would skip to the end if it were told that its offset is out of range."""
    settings |= {"bootstrap.servers": cluster.bootstrap_servers, "group.id": "g", "fetch.error.backoff.ms": 10}
    with contextlib.closing(confluent_kafka.Consumer(settings)) as consumer:
        consumer.assign([confluent_kafka.TopicPartition("t", 0, 0)])
        read = []

        def has_all():
            read.extend(message.value() for message in consumer.consume(count, 0.05) if not message.error())
            return len(read) >= count

        eventually(has_all, lambda: f"read {len(read)} records")
        return read


# --- Reads


def test_records_that_only_the_bucket_has_are_read_also_after_a_restart(bucket, tmp_path):
    with open_cluster(bucket, path=tmp_path / "data") as cluster:
        cluster.create_topic("t", settings=TIERED)
        add_history(cluster, 0, 50)
        add_history(cluster, 50, 100)
        assert tiers(cluster)[2:7] == ("owned", 0, 100, 100, 100)
        assert values(cluster) == numbers(0, 100)
    with open_cluster(bucket.as_uri(), path=tmp_path / "data") as cluster:
        cluster.admin.change_settings("topic", "t", {"local.retention.ms": -1})
        cluster.topic("t").send_many(numbers(100, 110))
        assert values(cluster, start=42) == numbers(42, 110)
        assert read_with_librdkafka(cluster, 110) == numbers(0, 110)


def test_a_fetch_of_the_history_does_not_wait_for_its_minimum_size(one):
    add_history(one, 0, 50)
    add_history(one, 50, 100)
    patient = {"fetch.min.bytes": 10_000_000, "fetch.wait.max.ms": 280_000, "socket.timeout.ms": 300_000}
    assert read_with_librdkafka(one, 100, **patient) == numbers(0, 100)


def test_a_search_by_time_finds_records_in_both_tiers(one):
    noon = datetime.datetime.now(datetime.UTC).replace(microsecond=0) - datetime.timedelta(days=1)
    times = [noon + datetime.timedelta(minutes=minute) for minute in range(6)]
    for number, time in enumerate(times):
        one.topic("t").send(b"%d" % number, timestamp=time).result()
        if number == 3:
            await_eviction(one)
            one.admin.change_settings("topic", "t", {"local.retention.ms": -1})
    assert tiers(one).local_start_offset == 4
    for number, time in enumerate(times):
        assert values(one, start=time - datetime.timedelta(seconds=1)) == numbers(number, 6)


def test_aborted_records_in_the_bucket_stay_hidden_and_an_open_transaction_is_not_uploaded(one):
    write_transactions(one)
    await_eviction(one)
    assert values(one) == read_with_librdkafka(one, 2) == [b"0", b"2"]
    assert read_with_librdkafka(one, 3, **{"isolation.level": "read_uncommitted"}) == numbers(0, 3)
    with one.transactional("slow") as producer, producer.transaction() as transaction:
        transaction.send("t", b"3").result()
        one.advance_time(seconds=5)
        assert tiers(one)[4:7] == (6, 6, 7)
    eventually(lambda: tiers(one).local_start_offset == 8)
    assert values(one) == [b"0", b"2", b"3"]


def test_a_queue_gets_jobs_from_the_bucket_and_writes_dead_letters_of_them(one):
    add_history(one)
    seen = []
    with one.topic("t").queue("workers", follow=False, backoff=0, dead_letters="dlq.t") as queue:
        for job in queue:
            seen.append(job.value)
            if job.value == b"3" and job.attempt == 1:
                job.retry()
            if job.value == b"7":
                job.reject()
    assert sorted(seen) == sorted([*numbers(0, 100), b"3"])
    assert values(one, "dlq.t", count=1) == [b"7"]


@pytest.mark.thorough
def test_a_pull_query_reads_the_bucket(one):
    one.topic("t", value="json").send_many({"amount": amount} for amount in range(100))
    await_eviction(one)
    assert list(one.sql("SELECT sum(amount) AS total FROM t")) == [(4950,)]


@pytest.mark.thorough
def test_a_secure_cluster_sends_large_remote_batches_over_tls(bucket):
    sent = [os.urandom(300_000) for _ in range(20)]
    with open_cluster(bucket, secure=True) as cluster:
        cluster.create_topic("t", settings=TIERED).send_many(sent)
        await_eviction(cluster)
        assert values(cluster) == sent


@pytest.mark.thorough
def test_a_history_that_is_larger_than_its_share_of_the_memory_is_uploaded_and_read(bucket):
    """The share is 16 MiB, and each of the partitions would like to have several objects in memory."""
    value = os.urandom(250_000)
    with open_cluster(bucket, {"ottla.memory.budget.bytes": 128 << 20}) as cluster:
        topic = cluster.create_topic("t", 8, settings=TIERED)
        with cluster.fail_bucket():
            for number in range(320):
                topic.send(value, partition=number % 8)
            cluster.flush()
        await_eviction(cluster)
        assert [zlib.crc32(record.value) for record in topic.read()] == [zlib.crc32(value)] * 320


# --- Retention and deletion


def test_advance_time_applies_the_local_retention_and_then_the_total_one(bucket):
    with ottla.Cluster(remote_url=bucket) as cluster:
        retention = {"local.retention.ms": DAY_MS, "retention.ms": 30 * DAY_MS}
        topic = cluster.create_topic("t", settings=TIERED | retention)
        topic.send(b"old").result()
        cluster.advance_time(days=20)
        assert tiers(cluster)[3:7] == (0, 1, 1, 1)
        topic.send(b"new").result()
        cluster.advance_time(hours=2)
        assert tiers(cluster)[3:7] == (0, 1, 2, 2) and values(cluster) == [b"old", b"new"]
        cluster.advance_time(days=11)
        assert tiers(cluster)[3:7] == (1, 2, 2, 2) and values(cluster) == [b"new"]
        cluster.advance_time(days=20)
        assert values(cluster) == []
        eventually(lambda: not objects(bucket, "data"))


def test_records_are_deleted_during_an_outage_and_their_objects_after_it(one, bucket):
    add_history(one, 0, 50)
    add_history(one, 50, 100)
    count = len(objects(bucket, "data"))
    with one.fail_bucket():
        one.admin.delete_records("t", {0: 60})
        assert one.topic("t").partitions()[0].start_offset == 60
    eventually(lambda: len(objects(bucket, "data")) < count)
    assert values(one) == numbers(60, 100)


def test_deleting_a_topic_empties_its_folder_and_no_other(one, bucket):
    (bucket / "notes").mkdir()
    (bucket / "notes/today").write_text("of a person")
    add_history(one)
    one.delete_topic("t")
    eventually(lambda: os.listdir(bucket) == ["notes"], lambda: objects(bucket))
    one.create_topic("t", settings=TIERED)
    add_history(one, 100, 110)
    assert values(one) == numbers(100, 110) and (bucket / "notes/today").exists()


def test_tiering_is_turned_off_only_with_its_history_and_can_be_turned_on_again(one, bucket):
    add_history(one)
    with pytest.raises(ottla.Error, match="remote.log.delete.on.disable"):
        one.admin.change_settings("topic", "t", {"remote.storage.enable": False})
    one.admin.change_settings("topic", "t", {"remote.storage.enable": False, "remote.log.delete.on.disable": True})
    one.topic("t").send_many(numbers(100, 110))
    eventually(lambda: not os.listdir(bucket), lambda: objects(bucket))
    assert values(one) == numbers(100, 110)
    one.admin.change_settings("topic", "t", {"remote.storage.enable": True})
    add_history(one, 110, 120)
    assert tiers(one).start_offset == 100 and values(one) == numbers(100, 120)


def test_a_full_disk_drops_what_the_bucket_has(one):
    one.admin.change_settings("topic", "t", {"local.retention.ms": -1})
    one.topic("t").send_many(numbers(0, 100))
    await_upload(one)
    assert tiers(one).local_start_offset == 0
    with one.full_disk(1):
        await_eviction(one)
        assert values(one) == numbers(0, 100)


# --- Outages


@pytest.mark.parametrize("outage", ["fails", "hangs", "is not mounted"])
def test_an_outage_blocks_no_producer_and_makes_no_consumer_skip(one, bucket, outage):
    add_history(one)
    one.record_requests()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with contextlib.ExitStack() as stack:
            if outage == "is not mounted":
                stack.callback(bucket.rename(bucket.with_name("elsewhere")).rename, bucket)
            else:
                stack.enter_context(one.fail_bucket() if outage == "fails" else one.slow_bucket(FOR_EVER))
            one.topic("t").send_many(numbers(100, 200))
            one.flush(SECONDS)
            reads = [pool.submit(read_with_librdkafka, one, 200), pool.submit(values, one)]
            # Each reader has had a response without records.
            eventually(lambda: 2 <= len(one.requests("Fetch", client_id="rdkafka")) <= len(one.requests("Fetch")) - 2)
            assert tiers(one)[3:7] == (0, 100, 100, 200) and [read.result() for read in reads if read.done()] == []
            assert values(one, start=100) == numbers(100, 200)
        assert [read.result() for read in reads] == [numbers(0, 200)] * 2
    await_eviction(one)


def test_a_fault_of_the_bucket_can_be_for_one_node_and_ends_with_heal(three):
    leader = three.leader("t")
    other = three.fail_bucket(node=leader.number % 3 + 1)
    add_history(three)
    own = three.fail_bucket(node=leader)
    three.topic("t").send(b"100").result()
    eventually(lambda: own.hits > 0)
    assert other.hits == 0 and tiers(three).remote_end_offset == 100
    three.heal()
    await_eviction(three)


def test_a_store_that_never_responds_delays_neither_the_start_nor_the_stop(tmp_path, monkeypatch):
    with socket.create_server(("127.0.0.1", 0)) as store:
        monkeypatch.setenv("AWS_ENDPOINT_URL_S3", f"http://127.0.0.1:{store.getsockname()[1]}")
        monkeypatch.setenv("AWS_ACCESS_KEY_ID", "a")
        monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "s")
        store.settimeout(SECONDS)
        with open_cluster("s3://history/prod", path=tmp_path) as cluster:
            cluster.create_topic("t", settings=TIERED).send(b"tea").result()
            with store.accept()[0] as request:
                assert request.recv(4096).startswith(b"GET /history/?")
                began = datetime.datetime.now()
                cluster.close()
                assert datetime.datetime.now() - began < datetime.timedelta(seconds=15)  # A request lasts for 20.


# --- Several nodes


def test_each_new_leader_serves_the_history_and_continues_it(three):
    for round in range(3):
        add_history(three, 10 * round, 10 * round + 10)
        leader = three.leader("t")
        leader.kill()
        assert values(three) == numbers(0, 10 * round + 10)
        three.heal()


@pytest.mark.thorough
def test_a_scrub_finds_the_replicas_equal_and_a_recopied_one_leads(three):
    add_history(three)
    three.admin.change_settings("topic", "t", {"local.retention.ms": -1})
    three.topic("t").send_many(numbers(100, 200))
    await_upload(three)
    report = three.admin.scrub("t")
    assert report["damage"] == [] and report["comparisons"] == report["equal"] > 0
    follower = three.leader("t").number % 3 + 1
    three.admin.recopy_replica("t", 0, follower)
    three.heal()
    three.move_leader("t", to=follower)
    assert values(three) == numbers(0, 200)


@pytest.mark.parametrize("is_fast", [False, True], ids=["copy", "fast"])
@pytest.mark.thorough
def test_a_fast_move_copies_none_of_what_the_bucket_has(bucket, is_fast):
    with open_cluster(bucket, STEADY | {"follower.fetch.last.tiered.offset.enable": is_fast}, nodes=2) as cluster:
        cluster.create_topic("t", replication_factor=1, settings=TIERED | {"local.retention.ms": -1})
        write_transactions(cluster)
        cluster.topic("t").send_many(numbers(3, 1000))
        await_upload(cluster)
        added = cluster.add_node()
        cluster.admin.reassign("t", {0: [added.number]})
        assert cluster.leader("t") == added
        log = eventually(lambda: (found := tiers(cluster)).local_bytes is not None and found)
        assert (log.local_bytes == 0, log.local_start_offset) == (is_fast, log.end_offset if is_fast else 0)
        cluster.topic("t").send(b"1000").result()
        assert values(cluster) == [b"0", *numbers(2, 1001)]


@pytest.mark.thorough
def test_the_balancer_and_a_drain_move_tiered_partitions(bucket):
    with open_cluster(bucket, STEADY, nodes=2) as cluster:
        topic = cluster.create_topic("t", 6, replication_factor=2, settings=TIERED)
        topic.send_many(numbers(0, 120), key=bytes.decode)
        await_eviction(cluster)
        cluster.add_node()
        assert cluster.admin.balance()["moves"]
        cluster.admin.drain(1)
        assert all(sorted(partition.replicas) == [2, 3] for partition in topic.partitions())
        topic.send_many(numbers(120, 240), key=bytes.decode)
        await_eviction(cluster)
        assert sorted(values(cluster)) == sorted(numbers(0, 240))


# --- Bad input


@pytest.mark.parametrize(
    "options, error, text",
    [
        ({"remote_url": "s3://ann:secret@history"}, ottla.SettingError, "ottla.remote.url: expects s3://BUCKET/PREFIX"),
        ({"remote_url": "gs://history"}, ottla.SettingError, "or file:PATH"),
        ({"remote_url": "/no/such/parent"}, ottla.SettingError, "/no/such/parent"),
        ({"remote_url": 7}, TypeError, "remote_url must be a path"),
        ({"remote_url": "s3://a", "ottla_remote_url": "s3://b"}, TypeError, "given twice"),
        ({"remote_log_storage_system_enable": True}, ottla.SettingError, "set ottla.remote.url"),
    ],
)
def test_a_wrong_url_is_named_without_its_password(options, error, text):
    with pytest.raises(error, match=text) as raised:
        ottla.Cluster(**options)
    assert "secret" not in str(raised.value)


def test_a_cluster_without_a_bucket_has_no_faults_of_it():
    with ottla.Cluster() as cluster, pytest.raises(ottla.Error, match="has no bucket"):
        cluster.fail_bucket()
