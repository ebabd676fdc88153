"""Volumes that are not mounted, folders that an operator has moved, and a damaged metadata log."""

import contextlib
import re
import shutil
import signal
import struct
import time

import pytest
from harness.cli import ottla
from harness.fleet import Fleet
from harness.waiting import eventually
from recover_test import files, recover

pytestmark = pytest.mark.thorough

NUMBERS = [str(number) for number in range(100)]
METADATA = "__cluster_metadata-0/00000000000000000000.log"


def words(text):
    return " ".join(text.split())


def diagnosis(nodes):
    return words(nodes.run("cluster", check=False).stdout)


@contextlib.contextmanager
def founded_by_the_first(folder, count, settings=None):
    """Each node has the data directories `a` and `b`. All but the first have ottla.join."""
    with contextlib.closing(Fleet(folder, settings, count)) as nodes:
        for node in nodes:
            node.a, node.b = node.folder / "a", node.folder / "b"
            node.data = f"{node.a},{node.b}"
            del node.settings["controller.quorum.bootstrap.servers"]
            if node.id > 1:
                node.settings["ottla.join"] = nodes[1].address
            node.start().await_ready()
        yield nodes


def write_numbers(nodes, *options):
    nodes.run("topic", "create", "t", "--partitions", "2", *options)
    for partition in (0, 1):
        nodes.run("produce", "t", "--partition", str(partition), input="\n".join(NUMBERS[partition::2]))


def read_numbers(nodes, *options):
    return sorted(nodes.run("consume", "t", *options).split(), key=int)


@contextlib.contextmanager
def unmounted(directory):
    mounted = directory.rename(directory.with_suffix(".volume"))
    directory.mkdir()
    yield
    shutil.rmtree(directory)
    mounted.rename(directory)


def refused_start(node):
    assert node.launch().process.wait(30) > 0
    return words(node.log())


@pytest.mark.parametrize(("count", "settings"), [(1, {}), (3, {}), (1, {"ottla.secure": "true"})])
def test_a_node_whose_first_directory_is_empty_refuses_and_changes_nothing(tmp_path, count, settings):
    with founded_by_the_first(tmp_path, count) as nodes:
        write_numbers(nodes)
        first = nodes[1]
        first.stop()
        before, usual = files(first.b), first.settings
        with unmounted(first.a):
            first.settings = usual | ({"listeners": f"SASL_SSL://{first.address}", **settings} if settings else {})
            assert f"{first.a}: is empty, but this node's other data directories are in use" in refused_start(first)
            assert files(first.b) == before and not any(files(first.a).values())
        first.settings = usual
        first.start().await_ready()
        assert read_numbers(nodes) == NUMBERS
        eventually(lambda: "Nothing is wrong" in diagnosis(nodes), lambda: diagnosis(nodes))


def test_a_node_that_has_lost_its_first_disk_rejoins(tmp_path):
    with founded_by_the_first(tmp_path, 3) as nodes:
        write_numbers(nodes)
        nodes[1].stop()
        shutil.rmtree(nodes[1].a)
        nodes[1].settings["ottla.join"] = nodes[2].address
        nodes[1].start().await_ready()
        eventually(lambda: "Nothing is wrong" in diagnosis(nodes), lambda: diagnosis(nodes))
        nodes[2].stop()
        assert read_numbers(nodes) == NUMBERS


@pytest.mark.parametrize("settings", [{}, {"ottla.cluster.id": "AAECAwQFBgcICQoLDA0ODw"}], ids=["new id", "same id"])
def test_two_foundings_refuse_and_report_each_other(tmp_path, settings):
    with founded_by_the_first(tmp_path, 3, settings) as nodes:
        write_numbers(nodes)
        eventually(lambda: "Nothing is wrong" in diagnosis(nodes))
        first = nodes[1]
        first.stop()
        with unmounted(first.a), unmounted(first.b):
            first.launch()
            eventually(lambda: first.probe("live")[0] == 200 and first.metrics()["ottla_foreign_nodes"] > 0)
            eventually(lambda: nodes[2].metrics()["ottla_foreign_nodes"] + nodes[3].metrics()["ottla_foreign_nodes"])
            eventually(lambda: "belongs to a different cluster than node 1" in words(first.run("cluster").stdout))
            assert re.search("Another cluster|a different cluster", words(nodes[2].run("cluster").stdout))
            refused = first.run(
                "produce", "t", "--set", "delivery.timeout.ms=2000", "--set", "request.timeout.ms=1000", input="100"
            )
            assert refused.returncode != 0 and not first.is_ready()
            nodes[3].stop()
            nodes[3].start().await_ready()  # although ottla.join names the other cluster
            assert len(nodes.running()) == 3
            first.stop()
        first.start().await_ready()
        assert read_numbers(nodes) == NUMBERS
        eventually(lambda: "Nothing is wrong" in diagnosis(nodes), lambda: diagnosis(nodes))


def test_backups_continue_a_cluster_with_new_topics_but_not_its_second_founding(tmp_path):
    archive = tmp_path / "archive"
    with founded_by_the_first(tmp_path, 1, {"ottla.cluster.id": "AAECAwQFBgcICQoLDA0ODw"}) as nodes:
        # A node encodes the metadata of such a large topic apart from the rest of its response.
        nodes.run("topic", "create", "earlier", "--partitions", "128")
        nodes.run("backup", archive)
        nodes.run("topic", "delete", "earlier")
        write_numbers(nodes)
        nodes.run("backup", archive)
        before, first = files(archive), nodes[1]
        first.stop()
        with unmounted(first.a), unmounted(first.b):
            first.start().await_ready()
            nodes.run("topic", "create", "t")
            refused = nodes.run("backup", archive, "--keep", "1h", "--anew", ".*", check=False)
            assert refused.returncode == 1 and "this is another cluster with the same id" in words(refused.stderr)
            assert files(archive) == before
            first.stop()
        first.start().await_ready()
        assert "1 topic, 100 offsets" in nodes.run("backup", archive)


@pytest.mark.parametrize("spares_folders", [False, True])
def test_a_wipe_that_spares_meta_properties_founds_another_cluster(tmp_path, spares_folders):
    archive = tmp_path / "archive"
    with founded_by_the_first(tmp_path, 1) as nodes:
        write_numbers(nodes)
        nodes.run("backup", archive)
        before, first = files(archive), nodes[1]
        first.stop()
        for entry in sorted([*first.a.rglob("*"), *first.b.rglob("*")], reverse=True):
            if entry.is_file() and entry.name != "meta.properties":
                entry.unlink()
            elif entry.is_dir() and not spares_folders:
                entry.rmdir()
        first.start().await_ready()
        nodes.run("topic", "create", "t")
        refused = nodes.run("backup", archive, "--keep", "1h", "--anew", ".*", check=False)
        assert refused.returncode == 1 and "this is another cluster with the same id" in words(refused.stderr)
        assert files(archive) == before
        first.stop()
        first.start().await_ready()
        assert "t" in nodes.run("topic", "list").split()


def move_folders(source, target):
    moved = [folder.rename(target / folder.name) for folder in list(source.glob("t-*"))]
    assert moved
    return moved


@pytest.mark.parametrize("count", [1, 3])
def test_a_folder_that_was_moved_to_the_other_disk_is_used(tmp_path, count):
    with founded_by_the_first(tmp_path, count) as nodes:
        write_numbers(nodes)
        node = nodes[1]
        node.stop()
        move_folders(node.a, node.b)
        node.start().await_ready()
        assert read_numbers(nodes) == NUMBERS
        assert not list(node.a.glob("t-*")) and not list(node.folder.glob("*/*-stray"))
        eventually(lambda: "Nothing is wrong" in diagnosis(nodes), lambda: diagnosis(nodes))

        # The controller has learnt of the move: it misses the replicas when their new disk is gone.
        node.stop()
        with unmounted(node.b):
            node.launch()
            eventually(lambda: "partitions=2" in node.log().rpartition("a data directory is missing")[2])
            node.stop()


def with_small_segments(nodes):
    """Returns the stopped node, and the folder of t-0 with its place in the other data directory."""
    write_numbers(nodes, "--set", "segment.ms=1")
    nodes.run("produce", "t", "--partition", "0", input="100")
    node = nodes[1]
    node.stop()
    source, target = (node.a, node.b) if (node.a / "t-0").exists() else (node.b, node.a)
    assert len(list(source.glob("t-0/*.log"))) > 1
    return node, source / "t-0", target / "t-0"


def remove(files):
    for file in list(files):
        file.unlink()


@pytest.mark.parametrize(
    "left", ["no file", "the first segment", "the last segment", "all but the copy's last segment"]
)
def test_the_complete_folder_is_used_after_a_move_that_left_another_one(tmp_path, left):
    with founded_by_the_first(tmp_path, 1) as nodes:
        node, source, target = with_small_segments(nodes)
        shutil.copytree(source, target)
        segments = sorted(source.glob("*.log"))
        if left == "all but the copy's last segment":
            (target / segments[-1].name).unlink()
        else:
            kept = {"no file": None, "the first segment": segments[0], "the last segment": segments[-1]}[left]
            remove(file for file in source.iterdir() if file != kept)
        node.start().await_ready()
        assert read_numbers(nodes) == [*NUMBERS, "100"]
        assert "quarantined" not in node.log()
        if left == "no file":
            eventually(lambda: "Nothing is wrong" in diagnosis(nodes), lambda: diagnosis(nodes))

        # The diagnosis advises deleting what was set aside.
        node.stop()
        [stray] = node.folder.glob("*/*-stray")
        shutil.rmtree(stray)
        node.start().await_ready()
        assert read_numbers(nodes) == [*NUMBERS, "100"]


def test_a_node_refuses_to_choose_between_two_parts_of_a_folder(tmp_path):
    with founded_by_the_first(tmp_path, 1) as nodes:
        node, source, target = with_small_segments(nodes)
        target.mkdir()
        first = min(source.glob("*.log"))
        first.rename(target / first.name)
        assert f"{source} and {target} belong to the same partition" in refused_start(node)
        assert not list(node.folder.glob("*/*-stray"))

        for file in list(source.iterdir()):
            file.rename(target / file.name)
        node.start().await_ready()
        assert read_numbers(nodes) == [*NUMBERS, "100"]


@pytest.mark.parametrize("own", ["complete", "empty", "missing"])
def test_an_older_copy_of_a_folder_is_never_used(tmp_path, own):
    with founded_by_the_first(tmp_path, 1) as nodes:
        node, source, target = with_small_segments(nodes)
        older = shutil.copytree(source, tmp_path / "older")
        node.start().await_ready()
        nodes.run("produce", "t", "--partition", "0", input="101")
        node.stop()
        older.rename(target)
        if own != "complete":
            newer = source.rename(tmp_path / "newer")
            if own == "empty":
                source.mkdir()
            both = (
                f"{source} and {target} belong" if own == "empty" else f"{source} is missing, and {target} is an older"
            )
            assert both in refused_start(node)
            newer.replace(source)
        node.start().await_ready()
        assert read_numbers(nodes) == [*NUMBERS, "100", "101"]


def test_a_moved_folder_is_used_although_its_young_log_was_not_loaded_since_a_kill(tmp_path):
    with founded_by_the_first(tmp_path, 1, {"log.initial.task.delay.ms": 86_400_000}) as nodes:
        write_numbers(nodes, "--set", "ottla.durability=replicated")
        node = nodes[1]
        node.stop(signal.SIGKILL)
        node.start().await_ready()
        node.stop()
        move_folders(node.a, node.b)
        node.start().await_ready()
        assert read_numbers(nodes) == NUMBERS
        assert not list(node.folder.glob("*/*-stray"))


def test_a_moved_folder_is_used_although_its_disk_was_not_mounted_at_first(tmp_path):
    with founded_by_the_first(tmp_path, 1) as nodes:
        write_numbers(nodes)
        node = nodes[1]
        node.stop()
        move_folders(node.a, node.b)
        with unmounted(node.b):
            node.launch()
            eventually(lambda: "a data directory is missing" in node.log())
            node.stop()
        node.start().await_ready()
        assert read_numbers(nodes) == NUMBERS
        eventually(lambda: "Nothing is wrong" in diagnosis(nodes), lambda: diagnosis(nodes))


def test_a_deleted_folder_is_reported_before_anybody_asks_for_it(tmp_path):
    with founded_by_the_first(tmp_path, 1, {"log.initial.task.delay.ms": 86_400_000}) as nodes:
        write_numbers(nodes)
        node = nodes[1]
        node.stop()
        shutil.rmtree(next(node.a.glob("t-*")))
        for _ in range(2):
            node.start().await_ready()
            eventually(lambda: "is damaged" in diagnosis(nodes), lambda: diagnosis(nodes))
            node.stop()


def test_a_disk_is_retired_by_moving_its_folders(tmp_path):
    with founded_by_the_first(tmp_path, 1) as nodes:
        write_numbers(nodes)
        node = nodes[1]
        node.stop()
        move_folders(node.b, node.a)
        node.data = node.a
        node.start().await_ready()
        assert read_numbers(nodes) == NUMBERS


def test_records_that_were_set_aside_are_reported_until_they_are_deleted(tmp_path):
    with founded_by_the_first(tmp_path, 1) as nodes:
        write_numbers(nodes)
        node = nodes[1]
        node.stop()
        shutil.copytree(next(node.a.glob("t-*")), node.b / "unknown-0")
        node.start().await_ready()
        eventually(lambda: "has set aside records" in diagnosis(nodes))
        assert "Nothing is wrong" not in diagnosis(nodes)
        shutil.rmtree(next(node.b.glob("*-stray")))
        assert "Nothing is wrong" in diagnosis(nodes)


def batches(log):
    """The position and the bytes of each."""
    at = 0
    while at < len(log):
        size = 12 + struct.unpack_from(">i", log, at + 8)[0]
        yield at, log[at : at + size]
        at += size


def damage_batch(node, text, change):
    """Changes the first batch of the metadata log that has this text."""
    log = bytearray((node.a / METADATA).read_bytes())
    at, batch = next(each for each in batches(log) if text in each[1])
    log[at : at + len(batch)] = change(batch)
    (node.a / METADATA).write_bytes(log)


def flip(position):
    def change(batch):
        batch[position] ^= 4
        return batch

    return change


def zeros(batch):
    return bytes(len(batch))


@pytest.mark.parametrize("change", [flip(7), flip(11), flip(15), flip(-9)], ids=["offset", "length", "epoch", "record"])
def test_a_flipped_bit_in_the_metadata_log_costs_nothing(tmp_path, change):
    with founded_by_the_first(tmp_path, 1) as nodes:
        write_numbers(nodes, "--set", "retention.ms=987654321")
        node = nodes[1]
        node.stop()
        damage_batch(node, b"987654321", change)
        assert f"ottla quorum recover --data {node.data}`" in refused_start(node)
        before = files(node.a)
        assert "all its records can be restored" in recover(node.a, "--dry-run")[1] and files(node.a) == before
        assert recover(node.a, "--yes")[0] == 0
        node.start().await_ready()
        nodes.run("produce", "t", input="100")
        node.stop(signal.SIGKILL)
        node.start().await_ready()
        assert read_numbers(nodes) == [*NUMBERS, "100"]
        assert "987654321" in nodes.run("config", "show", "topic", "t")


def test_a_topic_whose_creation_is_lost_comes_back_from_its_folders(tmp_path):
    with founded_by_the_first(tmp_path, 1) as nodes:
        write_numbers(nodes, "--set", "retention.ms=987654321")
        nodes.run("topic", "create", "later")
        node = nodes[1]
        node.stop()
        damage_batch(node, b"987654321", zeros)
        code, text = recover(node.a, "--yes")
        assert code == 1 and "all 2 data directories of the node are needed" in text
        code, text = recover(node.data, "--yes")
        assert code == 0 and re.search(r"offsets \d+ to \d+ are lost.* again: t ", text), text
        node.start().await_ready()
        assert read_numbers(nodes) == NUMBERS and "later" in nodes.run("topic", "list")
        assert re.search(r"retention\.ms +topic +-1", nodes.run("config", "show", "topic", "t"))


def test_a_loss_at_the_end_of_the_metadata_log_is_named_after_a_kill(tmp_path):
    with founded_by_the_first(tmp_path, 1) as nodes:
        node = nodes[1]
        write_numbers(nodes, "--set", "retention.ms=987654321")
        node.stop()
        node.start().await_ready()
        nodes.run("topic", "create", "later")
        node.stop(signal.SIGKILL)
        log = (node.a / METADATA).read_bytes()
        at = next(at for at, batch in batches(log) if b"987654321" in batch)
        (node.a / METADATA).write_bytes(log[:at])
        code, text = recover(node.data, "--yes")
        assert code == 0 and re.search(r"offsets \d+ to \d+ are lost", text), text
        node.start().await_ready()
        assert read_numbers(nodes) == NUMBERS


def test_retention_waits_for_an_initial_delay_that_is_set(fleet):
    nodes = fleet({"log.initial.task.delay.ms": 86_400_000, "log.retention.check.interval.ms": 100}, 1).start()
    write_numbers(nodes, "--set", "retention.ms=1")
    time.sleep(2)
    assert read_numbers(nodes) == NUMBERS
    nodes[1].stop()
    del nodes[1].settings["log.initial.task.delay.ms"]
    nodes[1].start().await_ready()

    def is_empty():
        done = nodes.run("consume", "t", check=False)  # it fails if retention deletes what it is reading
        return (done.returncode, done.stdout) == (0, "")

    eventually(is_empty)


@pytest.mark.parametrize("lost", [b"ottla.secure", b"\x02t\x03\x09User:eve"], ids=["that it is secure", "a denial"])
def test_a_salvage_never_opens_a_secure_cluster(fleet, tmp_path, lost):
    (tmp_path / "secret").write_text("a" * 32 + "\n")
    nodes = fleet({"ottla.bootstrap.secret.file": tmp_path / "secret"}, 1).start()
    node = nodes[1]
    node.a = node.data
    admin = ("--command-config", node.data / "ottla.secure/admin.properties")
    nodes.run("topic", "create", "t", *admin)
    nodes.run("produce", "t", *admin, input="1")
    nodes.run("user", "add", "eve", "--read", "*", "--file", tmp_path / "eve.properties", *admin)
    nodes.run("acl", "deny", "eve", "read", "topic", "t", *admin)
    node.stop()
    damage_batch(node, lost, zeros)
    code, text = recover(node.data, "--yes")
    assert code == 0 and "new ACLs deny everything" in text, text
    assert ottla("user", "reset", "admin", "--data", node.data).returncode == 0
    node.start().await_ready()
    assert read_numbers(nodes, *admin) == ["1"]
    refused = nodes.run("consume", "t", "--command-config", tmp_path / "eve.properties", check=False)
    assert refused.returncode != 0 and refused.stdout == ""
