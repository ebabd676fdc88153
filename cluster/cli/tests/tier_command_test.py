"""`ottla tier`, with clusters that share a directory as their bucket."""

import json
import os
import pty
import re
import shutil
import subprocess

import pytest
from harness.cli import OTTLA
from harness.fleet import Fleet
from harness.node import Node
from harness.waiting import eventually

TIERED = ["--set", "remote.storage.enable=true"]
KEYED = ["--key-separator", ":"]


@pytest.fixture
def bucket(tmp_path):
    (tmp_path / "bucket").mkdir()
    return tmp_path / "bucket"


def settings_for(bucket):
    return {
        "ottla.remote.url": f"file:{bucket}",
        "ottla.remote.upload.ms": 0,
        "remote.log.manager.task.interval.ms": 50,
        "remote.log.manager.task.retry.backoff.ms": 10,
        "remote.log.manager.task.retry.backoff.max.ms": 100,
        "ottla.schema.registry.listener": "off",
    }


@pytest.fixture
def start(tmp_path, bucket, request):
    """Starts a cluster of one node on the bucket."""

    def start_node(name, settings=None):
        node = Node(tmp_path / name, settings_for(bucket) | (settings or {}))
        request.addfinalizer(node.kill)
        return node.start()

    return start_node


@pytest.fixture
def owner(start):
    """A cluster that has uploaded ten records of the topic `clicks`, in two partitions."""
    node = start("owner")
    run(node, "topic", "create", "clicks", "--partitions", "2", *TIERED)
    write(node, "clicks", range(10))
    return node


def run(node, *words, input=None):
    done = node.run(*words, input=input)
    assert done.returncode == 0, done.stderr
    return done.stdout


def refusal(node, *words, input=None):
    done = node.run(*words, input=input or "")
    assert done.returncode == 1, done.stdout + done.stderr
    return flat(done.stderr)


def flat(text):
    return " ".join(text.split())


def rows(node, *words):
    return [json.loads(line) for line in run(node, *words, "--json").splitlines()]


def states(node, topic="clicks"):
    return {log["state"] for log in rows(node, "tier", "describe", topic)}


def write(node, topic, numbers):
    """Returns when the records are in the bucket."""
    run(node, "produce", topic, *KEYED, input="".join(f"{number}:{topic} {number}\n" for number in numbers))

    def is_uploaded():
        logs = rows(node, "tier", "describe", topic)
        return all(log["state"] == "owned" and log["remoteEndOffset"] == log["highWatermark"] for log in logs)

    eventually(is_uploaded, node.log, 60)


def read(node, topic):
    return sorted(run(node, "consume", topic, "--format", "%p %o %k %s\\n").splitlines())


def contents(bucket):
    return {path: path.read_bytes() for path in bucket.rglob("*") if path.is_file()}


def await_sweeps(bucket):
    """The owner deletes a root a moment after it has committed the next one."""
    eventually(lambda: all(len(os.listdir(roots)) == 1 for roots in bucket.glob("*/*/roots")))


def problems(node):
    return {problem["code"] for problem in json.loads(node.run("cluster", "--json").stdout)["problems"]}


def test_an_attached_topic_has_the_same_offsets_follows_its_owner_and_never_writes(owner, start, bucket):
    reader = start("reader")
    [listed] = rows(reader, "tier", "list")
    assert (listed["topic"], listed["partitions"], listed["ownedAs"], listed["attachedAs"]) == ("clicks", 2, None, [])
    line = ["completion", "words", "--", "tier", "attach", "-b", reader.address, "cl"]
    assert subprocess.run([OTTLA, *line], capture_output=True, text=True).stdout == "clicks\n"

    attach = ["tier", "attach", "clicks", "--as", "history"]
    assert "Topic history is attached." in run(reader, *attach)
    assert read(reader, "history") == read(owner, "clicks") and len(read(reader, "history")) == 10
    assert {log["state"] for log in rows(reader, *attach)} == {"attached"}, "a repeated attach changes nothing"
    assert run(reader, "tier", "list").endswith("attached as history\n")
    assert run(owner, "tier", "list").endswith("owned\n")

    write(owner, "clicks", range(10, 20))
    eventually(lambda: read(reader, "history") == read(owner, "clicks"))

    owner.stop()
    before = contents(bucket)
    assert "attached read-only" in refusal(reader, "produce", "history", input="tea\n")
    assert "attached" in refusal(reader, "topic", "delete-records", "history", "--before", "latest", "--yes")
    assert "attached read-only" in refusal(reader, "topic", "alter", "history", "--partitions", "3")
    run(reader, "config", "set", "node", "all", "ottla.remote.delete.delay.ms=0")
    run(reader, "topic", "delete", "history")
    assert rows(reader, *attach) and len(read(reader, "history")) == 20
    assert contents(bucket) == before


def test_the_commands_show_both_tiers(owner):
    logs = rows(owner, "tier", "describe")
    assert [(log["topic"], log["partition"], log["logStartOffset"], log["waitingBytes"]) for log in logs] == [
        ("clicks", 0, 0, 0),
        ("clicks", 1, 0, 0),
    ]
    assert sum(log["remoteEndOffset"] for log in logs) == 10
    assert all(log["remoteBytes"] > 0 and log["localBytes"] > 0 for log in logs)

    run(owner, "config", "set", "topic", "clicks", "remote.log.copy.disable=true")
    run(owner, "produce", "clicks", input="x" * 500_000 + "\n")
    texts = [run(owner, *words.split()) for words in ("tier describe", "tier list", "topic describe", "cluster")]
    assert all(len(line) <= 80 for text in texts for line in text.splitlines()), texts
    assert "clicks-0 owned 0 0" in flat(texts[0]) and re.search(r"500\.\d kB 500\.\d kB", flat(texts[0]))
    assert "TIERED-TOPIC STATE IN-BUCKET ON-LEADERS WAITING clicks owned" in flat(texts[2])
    assert "Tiered storage has 2 partitions (owned)" in texts[3] and "of which 500." in flat(texts[3])


def test_a_tiered_topic_is_not_described_as_compacted_by_the_clusters_default(owner):
    run(owner, "topic", "create", "plain")
    run(owner, "config", "set", "node", "all", "log.cleanup.policy=compact")

    def policy(topic):
        settings = rows(owner, "config", "show", "topic", topic, "--all")
        return next(setting["value"] for setting in settings if setting["name"] == "cleanup.policy")

    assert (policy("plain"), policy("clicks")) == ("compact", "delete")


def test_a_take_over_asks_first_halts_the_former_owner_and_is_audited(owner, start):
    heir = start("heir", {"ottla.audit.enable": "true"})
    run(heir, "tier", "attach", "clicks")
    said = refusal(heir, "tier", "take-over", "clicks")
    assert "Stop the former owner first" in said and "pass --yes" in said and states(heir) == {"attached"}

    keyboard, terminal = pty.openpty()
    with open(keyboard, "wb", 0) as keyboard, open(terminal, "rb", 0) as terminal:
        keyboard.write(b"yes\n")
        command = [OTTLA, "tier", "take-over", "clicks", "-b", heir.address]
        done = subprocess.run(command, stdin=terminal, capture_output=True, text=True, timeout=120)
    assert done.stdout == "This cluster has taken over 2 partitions of topic clicks.\n", done.stderr
    history = read(owner, "clicks")
    write(heir, "clicks", range(10, 20))
    assert set(history) < set(read(heir, "clicks")) and len(read(heir, "clicks")) == 20
    assert "There is nothing to take over" in run(heir, "tier", "take-over", "clicks")

    run(owner, "produce", "clicks", *KEYED, input="".join(f"{number}:late\n" for number in range(10)))
    eventually(lambda: states(owner) == {"halted"} and "remote_log_halted" in problems(owner))
    assert "clicks-0 is halted: " in run(owner, "tier", "describe")
    assert "2 partitions (halted)" in owner.run("cluster").stdout
    assert owner.metrics()["ottla_remote_partitions_halted"] == 2

    def audited():
        entries = [json.loads(line) for line in heir.run("audit").stdout.splitlines()]
        return [entry for entry in entries if "Remote" in entry["operation"]]

    attach, take_over = eventually(lambda: len(audited()) == 2 and audited())
    assert (attach["operation"], take_over["operation"]) == ("AttachRemoteTopic", "TakeOverRemoteTopic")
    assert all((entry["request"]["name"], entry["outcome"]) == ("clicks", "success") for entry in (attach, take_over))
    assert len(attach["request"]["folderIds"]) == 2

    # The former owner can take the folders back, and keeps the records that it has accepted meanwhile.
    heir.stop()
    assert rows(owner, "tier", "take-over", "clicks", "--yes") == [{"topic": "clicks", "takenOver": 2}]
    assert states(owner) == {"owned"}
    eventually(lambda: "remote_log_halted" not in problems(owner))


def test_a_wrong_url_halts_and_is_named_and_cannot_be_taken_over(owner, bucket, tmp_path):
    (wrong := tmp_path / "wrong").mkdir()
    await_sweeps(bucket)
    owner.settings["ottla.remote.url"] = f"file:{wrong}"
    before = contents(bucket)
    owner.restart()
    eventually(lambda: states(owner) == {"halted"} and "remote_log_halted" in problems(owner))
    assert "its folder lacks the root" in flat(run(owner, "tier", "describe"))
    assert "If ottla.remote.url is wrong, correct it" in flat(owner.run("cluster").stdout)
    assert str(wrong) in run(owner, "tier", "list")

    said = refusal(owner, "tier", "take-over", "clicks", "--yes", "--timeout", "1s")
    assert "is not ready in time: its folder" in said and "The take-over has begun" in said
    assert contents(bucket) == before and not contents(wrong)


def test_correcting_the_url_needs_no_take_over(owner, bucket, tmp_path):
    (wrong := tmp_path / "wrong").mkdir()
    for folder, state in (wrong, "halted"), (bucket, "owned"):
        owner.settings["ottla.remote.url"] = f"file:{folder}"
        owner.restart()
        eventually(lambda: states(owner) == {state})  # noqa: B023
    write(owner, "clicks", range(10, 20))
    eventually(lambda: "remote_log_halted" not in problems(owner))


def test_a_deleted_topic_is_brought_back_by_its_id_and_can_grow(owner, start):
    history = read(owner, "clicks")
    [first] = rows(owner, "tier", "list")
    run(owner, "topic", "delete", "clicks")
    assert "first run `ottla tier attach`" in refusal(owner, "tier", "take-over", "clicks")
    run(owner, "topic", "create", "clicks", *TIERED)
    write(owner, "clicks", [99])

    said = refusal(owner, "tier", "attach", "clicks")
    assert "2 topics named clicks" in said and first["topicId"] in said and said.endswith("with --id")
    assert "another name with --as" in refusal(owner, "tier", "attach", "clicks", "--id", first["topicId"])
    run(owner, "tier", "attach", "clicks", "--id", first["topicId"], "--as", "old", "--set", "retention.ms=-1")
    run(owner, "tier", "take-over", "old", "--yes")
    assert read(owner, "old") == history and "retention.ms" in run(owner, "config", "show", "topic", "old")

    run(owner, "topic", "alter", "old", "--partitions", "3")
    write(owner, "old", range(10, 30))
    reader = start("reader")
    assert len(rows(reader, "tier", "attach", "old")) == 3 and read(reader, "old") == read(owner, "old")


def test_an_attach_does_not_wait_for_a_partition_without_a_root_and_names_a_damaged_one(owner, start, bucket):
    await_sweeps(bucket)
    owner.stop()
    reader = start("reader")
    [root] = bucket.glob("*/1-*/roots/*")
    root.write_bytes(root.read_bytes()[::-1])
    said = refusal(reader, "tier", "attach", "clicks", "--timeout", "3s")
    assert "partition clicks-1 is not ready in time: " in said and root.name in said and "is attached" in said

    root.unlink()
    assert [log["highWatermark"] > 0 for log in rows(reader, "tier", "attach", "clicks")] == [True, False]
    shutil.rmtree(root.parents[1])
    assert len(rows(reader, "tier", "attach", "clicks", "--as", "again")) == 2


def test_each_leader_reports_its_part(owner, bucket, tmp_path, request):
    nodes = Fleet(tmp_path / "three", settings_for(bucket))
    request.addfinalizer(nodes.close)
    nodes.start()
    logs = rows(nodes[1], "tier", "attach", "clicks", "--replication-factor", "1")
    assert len({log["leader"] for log in logs}) == 2 and read(nodes[2], "clicks") == read(owner, "clicks")
    assert all(log["highWatermark"] == log["remoteEndOffset"] > 0 for log in logs)

    nodes.kill(logs[0]["leader"])
    lost, kept = rows(nodes[logs[1]["leader"]], "tier", "describe")
    assert "leader" in lost["problem"] and lost["localBytes"] is None and lost["remoteBytes"] == logs[0]["remoteBytes"]
    assert kept == logs[1]


def test_bad_input_is_named(owner, start, bucket):
    run(owner, "topic", "create", "plain")
    assert "topic plain is not tiered" in refusal(owner, "tier", "describe", "plain")
    assert "topic plain is not tiered" in refusal(owner, "tier", "take-over", "plain", "--yes")
    assert 'there is no topic "missing"' in refusal(owner, "tier", "describe", "missing")
    assert f"{bucket} has no topic missing" in refusal(owner, "tier", "attach", "missing")
    assert "has no topic clicks with the id x" in refusal(owner, "tier", "attach", "clicks", "--id", "x")
    assert "INVALID_TOPIC" in refusal(owner, "tier", "attach", "clicks", "--as", "a b")
    assert "nonsense" in refusal(owner, "tier", "attach", "clicks", "--as", "twin", "--set", "nonsense=1")
    assert owner.run("tier", "attach", "clicks", "--timeout", "soon").returncode == 2
    run(owner, "tier", "attach", "clicks", "--as", "twin")
    assert "'clicks' of this cluster owns the same folders" in refusal(owner, "tier", "take-over", "twin", "--yes")

    without = start("without", {"ottla.remote.url": None})
    assert "Start it with ottla.remote.url" in refusal(without, "tier", "list")
    assert "Start it with ottla.remote.url" in refusal(without, "tier", "attach", "clicks")
    assert run(without, "tier", "describe") == "No topic is tiered.\n" and "Tiered" not in run(without, "cluster")
