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


def problems(cluster):
    return {each["code"]: each for each in cluster.admin.describe_cluster()["problems"]}


def leave_markers_behind(cluster):
    """Commits one transaction and aborts another. A third stays open, so the upload ends before their markers."""
    producers = {}
    for name in "committed", "aborted", "open":
        producer = producers[name] = confluent_kafka.Producer(
            {"bootstrap.servers": cluster.bootstrap_servers, "transactional.id": name, "log_level": 0}
        )
        producer.init_transactions(30)
        producer.begin_transaction()
        producer.list_topics("t", 30)
        producer.produce("t", name.encode())
        producer.flush(30)
    producers["committed"].commit_transaction(30)
    producers["aborted"].abort_transaction(30)
    eventually(lambda: (tiers(cluster).remote_end_offset, tiers(cluster).end_offset) == (2, 5))


def copied_values(cluster, how, tmp_path):
    with ottla.Cluster() as copy:
        if how == "restore":
            archive = ottla.Archive(tmp_path / "archive")
            archive.backup(cluster)
            archive.restore(copy)
        else:
            mirror = ottla.Mirror(cluster, copy)
            with mirror.start():
                eventually(lambda: "t" in copy.topics() and b"last" in values(copy))
        return values(copy)


@pytest.mark.thorough
@pytest.mark.parametrize("how", ["restore", "mirror"])
def test_a_take_over_writes_the_markers_that_were_not_uploaded(tmp_path, how):
    with open_cluster(tmp_path / "bucket") as former:
        former.create_topic("t", settings=TIERED)
        leave_markers_behind(former)
    with open_cluster(tmp_path / "bucket") as heir:
        heir.admin.attach_topic("t")
        heir.admin.take_over_topic("t")
        assert heir.topic("t").send(b"last").result().offset == 4
        assert values(heir) == copied_values(heir, how, tmp_path) == [b"committed", b"last"]


@pytest.mark.thorough
def test_a_former_owner_does_not_take_the_markers_of_a_take_over_for_its_own_records(tmp_path):
    with open_cluster(tmp_path / "bucket", path=tmp_path / "data") as former:
        former.create_topic("t", settings=KEPT_ON_DISK)
        leave_markers_behind(former)
        with open_cluster(tmp_path / "bucket") as heir:
            heir.admin.attach_topic("t")
            heir.admin.take_over_topic("t")
        former.admin.change_settings("topic", "t", {"retention.bytes": 1_000_000})
        eventually(lambda: tiers(former).state == "halted")
        former.admin.change_settings("topic", "t", {"retention.bytes": None})
        former.admin.take_over_topic("t")
        assert former.topic("t").send(b"last").result().offset == 4
        assert values(former) == copied_values(former, "restore", tmp_path) == [b"committed", b"last"]


@pytest.mark.thorough
def test_a_take_over_of_an_older_copy_of_the_bucket_puts_the_markers_into_the_gap(tmp_path):
    bucket = tmp_path / "bucket"
    with open_cluster(bucket) as cluster:
        cluster.create_topic("t", settings=TIERED)
        leave_markers_behind(cluster)
        eventually(lambda: len(list(bucket.glob("*/*/roots/*"))) == 1)
        shutil.copytree(bucket, tmp_path / "older")
        with cluster.transactional("open"):
            await_eviction(cluster)
        eventually(lambda: len(list(bucket.glob("*/*/roots/*"))) == 1)
        shutil.rmtree(bucket)
        (tmp_path / "older").rename(bucket)
        send_each(cluster, [b"last"])
        eventually(lambda: tiers(cluster).state == "halted")
        cluster.admin.take_over_topic("t")
        assert values(cluster) == copied_values(cluster, "restore", tmp_path) == [b"committed", b"last"]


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


def await_leaders_refusal(heir, reason):
    """The request bypasses the checks of the admin client, as a source that changes just after them does."""
    assert heir.admin.send_request("TakeOverRemoteTopic", {"name": "t"})["errorCode"] == 0
    heir.advance_time(1)
    eventually(lambda: reason in (tiers(heir).problem or ""), lambda: tiers(heir))
    assert tiers(heir).state == "claiming"


@pytest.mark.parametrize("name, longer", [("retention.ms", -1), ("retention.ms", 7_200_000), ("retention.bytes", -1)])
def test_a_take_over_is_refused_until_the_retention_is_as_long_as_the_sources(owner, heir, name, longer):
    owner.admin.change_settings("topic", "t", {name: longer})
    eventually(lambda: heir.admin.list_remote_topics()[0].settings[name] == str(longer))
    owner.close()
    with pytest.raises(ottla.Error, match=f"ottla config set topic t {name}={longer}"):
        heir.admin.take_over_topic("t")
    assert tiers(heir).state == "attached"
    await_leaders_refusal(heir, f"waits until the topic has its source's {name}={longer}")
    heir.admin.change_settings("topic", "t", {name: longer})
    eventually(lambda: tiers(heir).state == "owned")
    assert values(heir) == numbers(0, 3) and tiers(heir).problem is None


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
    reported = change.removesuffix(" for partition 0")
    eventually(lambda: reported in str(problems(heir).get("remote_source_changed")), lambda: problems(heir))
    assert reported in tiers(heir).problem and tiers(heir).halt_reason is None and values(heir) == numbers(0, 3)
    with pytest.raises(ottla.Error, match=change):
        heir.admin.take_over_topic("t")
    with pytest.raises(ottla.Error, match=change if "grown" in change else "already exists"):
        heir.admin.attach_topic("t")
    await_leaders_refusal(heir, reported)
    heir.delete_topic("t")
    heir.admin.attach_topic("t")
    assert heir.admin.take_over_topic("t") > 0 and b"new" in values(heir)
    eventually(lambda: not problems(heir), lambda: problems(heir))


def test_a_partition_without_a_folder_is_reported_until_it_is_attached_again(owner, tmp_path):
    owner.alter_topic("t", partitions=2)
    owner.topic("t").send(b"new", partition=1).result()
    await_upload(owner)
    owner.close()
    [folder] = tmp_path.glob("*/1-*")
    away = folder.rename(tmp_path / "away")
    with open_cluster(tmp_path) as reader:
        with pytest.warns(RuntimeWarning, match="t-1: the bucket has nothing of it"):
            reader.admin.attach_topic("t")
        away.rename(folder)
        eventually(lambda: "has begun a new folder" in str(problems(reader).get("remote_source_changed")))
        reader.delete_topic("t")
        reader.admin.attach_topic("t")
        assert b"new" in values(reader)


def test_a_source_that_was_lost_while_it_grew_is_taken_over_with_the_partitions_that_have_folders(owner, tmp_path):
    owner.alter_topic("t", partitions=2)
    eventually(lambda: owner.admin.list_remote_topics()[0].partitions == 2 and list(tmp_path.glob("*/1-*/roots/*")))
    owner.advance_time(1)
    [first] = tmp_path.glob("*/0-*")
    before = shutil.copytree(first, tmp_path / "before")
    owner.alter_topic("t", partitions=3)
    owner.advance_time(1)
    eventually(lambda: list(tmp_path.glob("*/2-*/roots/*")))
    owner.close()
    for folder in first, *tmp_path.glob("*/2-*"):
        shutil.rmtree(folder)
    before.rename(first)
    with open_cluster(tmp_path) as heir:
        heir.admin.attach_topic("t")
        assert heir.admin.take_over_topic("t") == 2 and values(heir) == numbers(0, 3)


def test_a_damaged_root_of_an_attached_partition_is_a_failing_read(owner, heir, tmp_path):
    owner.close()
    newest = max(tmp_path.glob("*/*/roots/*"))
    end, version, nonce = newest.name.split("-", 2)
    newest.with_name(f"{end}-{int(version) + 1:020}-{nonce}").write_bytes(b"damaged")
    eventually(lambda: problems(heir).keys() == {"remote_reads_failing"}, lambda: problems(heir))


def test_a_deleted_topic_is_listed_as_such_until_the_time_has_passed(owner):
    assert [topic.deleted for topic in owner.admin.list_remote_topics()] == [False]
    owner.delete_topic("t")
    owner.advance_time(minutes=59)
    assert [topic.deleted for topic in owner.admin.list_remote_topics()] == [True]
    owner.advance_time(minutes=1)
    assert owner.admin.list_remote_topics() == []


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
    bucket, data = tmp_path / "bucket", tmp_path / "data"
    with open_cluster(bucket, {"ottla.remote.scrub.interval.ms": 20}, path=data) as cluster:
        cluster.create_topic("t", settings=KEPT_ON_DISK)
        send_each(cluster, numbers(0, 3))
        await_upload(cluster)
        lost = {path: path.read_bytes() for path in bucket.glob("*/*/data/*")}
        for path in lost:
            path.unlink()
        eventually(lambda: "remote_objects_missing" in problems(cluster))

    with open_cluster(bucket, {"ottla.remote.scrub.interval.ms": 20}, path=data) as cluster:
        cluster.admin.change_settings("topic", "t", {"local.retention.ms": 1})
        cluster.advance_time(hours=1)
        assert tiers(cluster).local_start_offset == 0 and values(cluster) == numbers(0, 3)
        for path, content in lost.items():
            path.write_bytes(content)
        await_eviction(cluster)
        assert values(cluster) == numbers(0, 3) and "remote_objects_missing" not in problems(cluster)
