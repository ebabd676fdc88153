"""Two clusters on one folder of the bucket: what an attached topic refuses, and whose records a take-over keeps."""

import shutil

import confluent_kafka
import ottla
import pytest
from helpers import eventually
from tiered_topics import TIERED, await_eviction, await_upload, numbers, open_cluster, tiers, values

KEPT_ON_DISK = TIERED | {"local.retention.ms": -1}


def send_each(cluster, sent):
    """Both clusters get batches with the same offsets and epochs, so only their contents differ."""
    for value in sent:
        cluster.topic("t").send(value).result()


@pytest.mark.thorough
@pytest.mark.parametrize("heirs_count", [0, 2, 4, 6], ids=["none", "fewer", "as many", "more"])
def test_a_former_owner_that_takes_a_topic_back_gets_the_buckets_records_on_all_replicas(tmp_path, heirs_count):
    shared, late = numbers(0, 3), [b"late %d" % number for number in range(4)]
    heirs = [b"heir %d" % number for number in range(heirs_count)]
    with open_cluster(tmp_path / "bucket", nodes=3, path=tmp_path / "data") as former:
        former.create_topic("t", replication_factor=3, settings=KEPT_ON_DISK)
        send_each(former, shared)
        await_upload(former)
        with open_cluster(tmp_path / "bucket") as heir:
            heir.admin.attach_topic("t")
            heir.admin.take_over_topic("t")
            send_each(heir, heirs)
            await_upload(heir)
        send_each(former, late)
        eventually(lambda: tiers(former).state == "halted")
        assert values(former) == shared + late

        assert former.admin.take_over_topic("t") == 1
        send_each(former, [b"last"])
        for node in 1, 2, 3:
            former.heal()
            former.move_leader("t", to=node)
            assert values(former) == [*shared, *(heirs or late), b"last"]
    if heirs:
        on_disk = b"".join(path.read_bytes() for path in (tmp_path / "data").rglob("*.log"))
        assert all(value in on_disk for value in late), "a copy has the records that the bucket contradicts"


@pytest.fixture
def owner(tmp_path):
    with open_cluster(tmp_path, {"ottla.remote.delete.delay.ms": 3_600_000}) as cluster:
        cluster.create_topic("t", settings=TIERED | {"retention.ms": 3_600_000, "retention.bytes": 1_000_000})
        send_each(cluster, numbers(0, 3))
        await_upload(cluster)
        yield cluster


@pytest.fixture
def heir(owner, tmp_path):
    with open_cluster(tmp_path) as cluster:
        cluster.admin.attach_topic("t")
        yield cluster


@pytest.mark.parametrize("name, longer", [("retention.ms", -1), ("retention.ms", 7_200_000), ("retention.bytes", -1)])
def test_a_take_over_is_refused_until_the_retention_is_as_long_as_the_sources(owner, heir, name, longer):
    owner.admin.change_settings("topic", "t", {name: longer})
    eventually(lambda: heir.admin.list_remote_topics()[0].settings[name] == str(longer))
    owner.close()
    with pytest.raises(ottla.Error, match=f"ottla config set topic t {name}={longer}"):
        heir.admin.take_over_topic("t")
    assert tiers(heir).state == "attached"
    heir.admin.change_settings("topic", "t", {name: longer})
    assert heir.admin.take_over_topic("t") == 1 and values(heir) == numbers(0, 3)


@pytest.mark.parametrize("change", ["has grown to 2 partitions", "has begun a new folder for partition 0"])
def test_a_take_over_is_refused_if_the_source_has_other_folders_than_at_the_attach(owner, heir, change):
    if "grown" in change:
        owner.alter_topic("t", partitions=2)
    else:
        off = {"remote.storage.enable": False, "remote.log.delete.on.disable": True}
        owner.admin.change_settings("topic", "t", off)
        owner.admin.change_settings("topic", "t", {"remote.storage.enable": True})
    owner.topic("t").send(b"new", partition=1 if "grown" in change else 0).result()
    await_upload(owner)
    owner.close()
    with pytest.raises(ottla.Error, match=change):
        heir.admin.take_over_topic("t")
    with pytest.raises(ottla.Error, match=change if "grown" in change else "already exists"):
        heir.admin.attach_topic("t")
    heir.delete_topic("t")
    heir.admin.attach_topic("t")
    assert heir.admin.take_over_topic("t") > 0 and b"new" in values(heir)


def test_a_take_over_is_refused_if_the_source_is_gone(owner, heir, tmp_path):
    with pytest.raises(ottla.Error, match="must have remote.storage.enable=true"):
        heir.admin.attach_topic("again", source="t", settings={"remote.storage.enable": False})
    owner.close()
    shutil.rmtree(tmp_path / heir.admin.list_remote_topics()[0].id)
    with pytest.raises(ottla.Error, match="is no longer in the bucket"):
        heir.admin.take_over_topic("t")
    assert tiers(heir).state == "attached"


def test_neither_a_marker_nor_a_dead_letter_takes_an_offset_of_an_attached_topic(tmp_path):
    with open_cluster(tmp_path) as owner, open_cluster(tmp_path) as reader:
        owner.create_topic("t", settings=TIERED)
        send_each(owner, numbers(0, 3))
        await_upload(owner)
        reader.admin.attach_topic("dlq.t", source="t")

        producer = confluent_kafka.Producer({"bootstrap.servers": reader.bootstrap_servers, "transactional.id": "till"})
        producer.init_transactions(30)
        producer.begin_transaction()
        producer.produce("dlq.t", b"refused")
        with pytest.raises(confluent_kafka.KafkaException):
            producer.commit_transaction(30)
        producer.abort_transaction(30)
        eventually(lambda: reader.admin.list_transactions()["transactions"][0]["state"] == "completeabort")

        reader.topic("jobs").send(b"poison").result()
        with reader.topic("jobs").queue("workers", dead_letters="dlq.t") as queue:
            next(iter(queue)).reject()
        eventually(lambda: "attached read-only" in str(reader.admin.run("describe_group", {"group": "workers"})))

        assert tiers(reader, "dlq.t").end_offset == 3
        send_each(owner, numbers(3, 5))
        eventually(lambda: values(reader, "dlq.t") == numbers(0, 5))


def test_the_disks_keep_the_records_whose_objects_are_missing_also_after_a_restart(tmp_path):
    def is_reported(cluster):
        return "remote_objects_missing" in {each["code"] for each in cluster.admin.describe_cluster()["problems"]}

    bucket, data = tmp_path / "bucket", tmp_path / "data"
    with open_cluster(bucket, {"ottla.remote.scrub.interval.ms": 20}, path=data) as cluster:
        cluster.create_topic("t", settings=KEPT_ON_DISK)
        send_each(cluster, numbers(0, 3))
        await_upload(cluster)
        lost = {path: path.read_bytes() for path in bucket.glob("*/*/data/*")}
        for path in lost:
            path.unlink()
        eventually(lambda: is_reported(cluster))

    with open_cluster(bucket, {"ottla.remote.scrub.interval.ms": 20}, path=data) as cluster:
        cluster.admin.change_settings("topic", "t", {"local.retention.ms": 1})
        cluster.advance_time(hours=1)
        assert tiers(cluster).local_start_offset == 0 and values(cluster) == numbers(0, 3)
        for path, content in lost.items():
            path.write_bytes(content)
        await_eviction(cluster)
        assert values(cluster) == numbers(0, 3) and not is_reported(cluster)
