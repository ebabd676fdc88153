"""Mirrors, backups and restores of tiered topics."""

import ottla
import pytest
from helpers import eventually
from tiered_topics import TIERED, await_eviction, numbers, open_cluster, tiers, values, write_transactions

WEEK_MS = 604_800_000


@pytest.fixture
def source(tmp_path):
    """Its topic t has the offsets from 0 to 103, all of them only in the bucket."""
    with open_cluster(tmp_path / "bucket") as cluster:
        cluster.create_topic("t", settings=TIERED | {"retention.ms": WEEK_MS})
        write_transactions(cluster)
        cluster.topic("t").send_many(numbers(3, 100))
        await_eviction(cluster)
        yield cluster


@pytest.fixture
def target(tmp_path):
    with open_cluster(tmp_path / "another bucket") as cluster:
        yield cluster


def records(cluster):
    return [(record.offset, record.timestamp, record.value) for record in cluster.topic("t").read()]


def setting(cluster, name):
    return next(each["value"] for each in cluster.admin.describe_settings("topic", "t") if each["name"] == name)


def await_copy(source, target):
    source.flush()
    wanted = source.topic("t").partitions()[0][-2:]
    eventually(lambda: "t" in target.topics() and target.topic("t").partitions()[0][-2:] == wanted)


def test_a_mirror_is_tiered_like_its_source_and_follows_its_log_start(source, target):
    source.admin.delete_records("t", {0: 1})
    mirror = ottla.Mirror(source, target)
    with mirror.start() as copier:
        await_copy(source, target)
        await_eviction(target)
        assert records(target) == records(source)
        source.admin.delete_records("t", {0: 50})
        source.topic("t").send(b"new")
        await_copy(source, target)
        assert mirror.verify()["differences"] == []
        mirror.promote(quiet=0.01)
        copier.wait(30)
    assert tiers(target).start_offset == 50 and records(target) == records(source)
    assert target.topic("t").send(b"own").result().offset == 104


@pytest.mark.thorough
def test_a_mirror_stays_tiered_when_its_source_does_not(source, target):
    with ottla.Mirror(source, target).start():
        await_copy(source, target)
        off = {"remote.storage.enable": False, "remote.log.delete.on.disable": True, "retention.ms": 2 * WEEK_MS}
        source.admin.change_settings("topic", "t", off)
        source.topic("t").send(b"new")
        eventually(lambda: setting(target, "retention.ms") == str(2 * WEEK_MS))
        await_copy(source, target)
        await_eviction(target)
        assert values(target) == [b"new"]


@pytest.mark.thorough
def test_an_attached_topic_is_mirrored_and_backed_up_while_it_grows(source, tmp_path):
    archive = ottla.Archive(tmp_path / "archive")
    with open_cluster(tmp_path / "bucket") as attached, ottla.Cluster() as plain:
        attached.admin.attach_topic("t")
        with ottla.Mirror(attached, plain).start():
            for value in numbers(100, 103):
                assert archive.backup(attached)["problems"] == []
                source.topic("t").send(value)
                await_copy(source, plain)
        assert records(plain) == records(source) and plain.admin.describe_remote_logs() == []
        archive.backup(attached)
    with ottla.Cluster(restore=archive) as restored:
        assert records(restored) == records(source)


@pytest.mark.parametrize("local_ms, restored_ms", [(1, 1), (None, WEEK_MS)])
def test_a_restore_keeps_the_local_retention(source, target, tmp_path, local_ms, restored_ms):
    source.admin.change_settings("topic", "t", {"local.retention.ms": local_ms})
    source.admin.delete_records("t", {0: 4})
    archive = ottla.Archive(tmp_path / "archive")
    archive.backup(source)
    archive.restore(target)
    assert (setting(target, "retention.ms"), setting(target, "local.retention.ms")) == ("-1", str(restored_ms))
    target.advance_time(days=8)
    assert tiers(target)[3:7] == (4, 103, 103, 103) and records(target) == records(source)


def test_a_restore_without_a_bucket_keeps_all_records_on_the_disks(source, tmp_path):
    archive = ottla.Archive(tmp_path / "archive")
    archive.backup(source)
    assert archive.verify()["errors"] == []
    with ottla.Cluster() as plain:
        assert "no ottla.remote.url" in " ".join(archive.restore(plain)["warnings"])
        assert records(plain) == records(source)


@pytest.mark.parametrize("is_taken_over", [False, True], ids=["attached", "taken over"])
def test_a_backup_without_records_restores_groups_up_to_the_end_of_the_bucket(source, tmp_path, is_taken_over):
    source.fail_bucket()
    source.topic("t").send_many(numbers(100, 110))
    source.topic("other").send(b"tea")
    source.flush()
    for group, offset, is_share in ("behind", 40, False), ("ahead", 110, False), ("workers", 108, True):
        source.admin.run("reset_offsets", {"group": group, "topic": "t", "to": str(offset), "share": is_share})
    archive = ottla.Archive(tmp_path / "archive")
    assert archive.backup(source, no_records="t")["offsets"] == 1
    assert archive.verify()["errors"] == []
    source.close()

    def offsets():
        return {group: new.group(group).offsets()["t", 0] for group in new.groups()}

    with open_cluster(tmp_path / "bucket") as new:
        if not is_taken_over:
            assert "ottla tier attach" in " ".join(archive.restore(new)["warnings"])
            assert new.topics() == ["other"] and offsets() == {}
            archive = ottla.Archive(tmp_path / "archive", topics="t")
        new.admin.attach_topic("t")
        if is_taken_over:
            new.admin.take_over_topic("t")
        assert archive.restore(new)["groups"] == 3
        assert offsets() == {"behind": 40, "ahead": 103, "workers": 103} and values(new, "other") == [b"tea"]

        new.admin.run("reset_offsets", {"group": "behind", "topic": "t", "to": "60"})
        assert ottla.Archive(tmp_path / "archive", topics="t").restore(new)["groups"] == 0
        assert offsets()["behind"] == 60


@pytest.mark.thorough
def test_the_records_of_a_topic_can_be_left_out_and_taken_in_again(source, tmp_path):
    archive = ottla.Archive(tmp_path / "archive")
    source.topic("plain").send(b"tea").result()
    assert archive.backup(source)["offsets"] == 104
    without = archive.backup(source, no_records=["t", "plain", "typo"])
    assert without["offsets"] == 0 and "'typo'" in without["warnings"][0] and without["warnings"][1].endswith(": plain")
    assert archive.backup(source)["offsets"] == 104
    with ottla.Cluster(restore=archive) as restored:
        assert records(restored) == records(source)
