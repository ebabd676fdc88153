"""Groups of each type, as `ottla.Group` and `ottla group` show and change them. The tests also run on Apache Kafka."""

import datetime
import os
import subprocess
import sys

import confluent_kafka
import ottla
import pytest
from confluent_kafka import AcknowledgeType
from helpers import eventually

STREAMS_GROUP_DESCRIBE = 89


@pytest.fixture
def group(kafka, name):
    """It does not exist yet. The topic of the same name has four records in the first of its two partitions."""
    kafka.create_topic(name, partitions=2)
    for hours in (4, 3, 2, 1):
        kafka.topic(name).send(
            b"job",
            partition=0,
            timestamp=datetime.datetime.now().replace(microsecond=0) - datetime.timedelta(hours=hours),
        )
    kafka.flush()
    return kafka.group(name)


@pytest.fixture
def new_broker(kafka):
    versions = kafka.admin.send_request("ApiVersions", {"clientSoftwareName": "test", "clientSoftwareVersion": "1"})
    if STREAMS_GROUP_DESCRIBE not in [api["apiKey"] for api in versions["apiKeys"]]:
        pytest.skip("this broker has no share groups and no streams groups")


@pytest.fixture
def command(servers):
    """Returns the output of `ottla group`, with single spaces."""

    def run(*words):
        line = [sys.executable, "-m", "ottla", "group", *words, "--bootstrap-server", servers]
        return " ".join(subprocess.run(line, stdout=subprocess.PIPE, text=True, check=True).stdout.split())

    return run


def worker(servers, name, *outcomes):
    """A member that has taken all records. It holds those whose outcome is None."""
    settings = {"bootstrap.servers": servers, "group.id": name, "share.acknowledgement.mode": "explicit"}
    consumer = confluent_kafka.ShareConsumer(settings | {"client.id": "worker"})
    consumer.subscribe([name])
    jobs = eventually(lambda: consumer.poll(0.1))
    assert len(jobs) == len(outcomes)
    for job, outcome in zip(jobs, outcomes):
        if outcome is not None:
            consumer.acknowledge(job, outcome)
    assert list(consumer.commit_sync().values()) == [None]
    return consumer


def test_a_consumer_group_is_reset_and_deleted(kafka, group, name):
    assert group.reset("latest", name) == group.offsets() == {(name, 0): 4, (name, 1): 0}
    assert group.reset(1, name, partition=0) == {(name, 0): 1}
    assert group.reset("-150m") == group.reset(datetime.timedelta(minutes=150)) == {(name, 0): 2, (name, 1): 0}
    assert group.progress()[0] == ottla.GroupProgress(name, 0, 2, 4, 2, None, None, None)
    with pytest.raises(ottla.Error, match="is a classic group, not a share group"):
        group.reset("earliest", share=True)
    with pytest.raises(ValueError, match="to: expects an offset"):
        group.reset("yesterday")
    group.delete()
    group.delete(missing_ok=True)
    with pytest.raises(ottla.Error, match="there is no group"):
        group.progress()


def test_a_setting_is_changed_and_restored(new_broker, group):
    group.configure({"share.auto.offset.reset": "earliest"})
    eventually(lambda: group.settings()["share.auto.offset.reset"] == "earliest")
    with pytest.raises(ottla.Error, match="share.auto.offset.reset"):
        group.configure({"share.auto.offset.reset": "soon"})
    group.configure({"share.auto.offset.reset": None})
    eventually(lambda: group.settings()["share.auto.offset.reset"] == "latest")


@pytest.mark.thorough
def test_the_lag_of_a_share_group_counts_the_records_that_are_not_finished(
    new_broker, kafka, servers, group, name, command
):
    command("reset", name, name, "--to", "earliest", "--share")
    assert group.lag() == 4
    with worker(servers, name, None, AcknowledgeType.ACCEPT, AcknowledgeType.ACCEPT, AcknowledgeType.REJECT):
        assert (group.offsets(), group.lag(), group.lag(name)) == ({(name, 0): 0, (name, 1): 0}, 1, 1)
        assert [(member.client_id, member.partitions) for member in group.members()] == [
            ("worker", [(name, 0), (name, 1)])
        ]
        assert f"{name} share stable" in command("list")
        assert f"Share group {name} is stable, with 1 member. Its total lag is 1." in command("describe", name)
        assert "DELETE" in kafka.admin.run("describe_permissions", {"group": name})["group"]
        with pytest.raises(ottla.TimedOutError, match="1 offsets behind"):
            group.wait_until_caught_up(timeout=0)
        for change in (group.delete, lambda: group.reset("latest")):
            with pytest.raises(ottla.Error, match="Stop them first"):
                change()
    eventually(lambda: not group.members())
    assert f"CURRENT-LAG NEW-LAG {name}-0 0 0 1 4" in command("reset", name, "--to", "earliest", "--dry-run")
    group.reset("latest")
    group.wait_until_caught_up()
    group.delete()
    assert name not in kafka.groups()


@pytest.mark.skipif("OTTLA_BOOTSTRAP" in os.environ, reason="Apache Kafka does not report these records")
def test_a_share_group_says_why_its_dead_letters_are_stuck(kafka, servers, group, name, command):
    group.configure({"errors.deadletterqueue.topic.name": f"dlq.{name}"})
    group.reset("earliest", name, share=True)
    worker(servers, name, AcknowledgeType.REJECT, *[AcknowledgeType.ACCEPT] * 3).close()
    kafka.topic(name).send(b"later", partition=0).result()
    assert eventually(lambda: group.progress()[0].dead_letter_problem) == f"the topic dlq.{name} does not exist"
    shown = command("describe", name)
    assert f"LAG WAITING UNFINISHED DEAD {name}-0 0 5 2 1 1 0 {name}-1 0 0 0 0 0 0" in shown
    assert "Dead letters cannot be written: the topic" in shown
    kafka.create_topic(f"dlq.{name}", settings={"errors.deadletterqueue.group.enable": True})
    eventually(lambda: group.progress()[0] == ottla.GroupProgress(name, 0, 4, 5, 1, 0, 1, None))


def test_a_streams_group_shows_its_tasks_and_their_inputs(new_broker, kafka, group, name, command):
    def heartbeat(epoch, **fields):
        body = {"groupId": name, "memberId": "member", "memberEpoch": epoch, **fields}
        response = kafka.admin.send_request("StreamsGroupHeartbeat", body, to=f"group {name}")
        assert response["errorCode"] == 0, response
        return response

    narrow = f"{name}-narrow"
    kafka.create_topic(narrow, partitions=1)
    group.configure({"streams.initial.rebalance.delay.ms": 0})
    group.reset(1, name, partition=0)
    topology = {"subtopologies": [{"subtopologyId": "0", "sourceTopics": [name, narrow]}]}
    none = dict.fromkeys(("activeTasks", "standbyTasks", "warmupTasks"), [])
    last = heartbeat(0, topology=topology, processId="process", rebalanceTimeoutMs=60_000, **none)
    eventually(lambda: last["activeTasks"] or last.update(heartbeat(last["memberEpoch"])))

    assert [member.partitions for member in group.members()] == [[(name, 0), (name, 1), (narrow, 0)]]
    assert sorted(kafka.admin.run("group_members", {"group": name})[0]["activeTasks"]) == ["0_0", "0_1"]
    assert [(progress.topic, progress.lag) for progress in group.progress()] == [(name, 3), (name, 0), (narrow, 0)]
    shown = command("describe", name)
    assert f"Streams group {name} is stable, with 1 member. Its total lag is 3." in shown
    assert "ACTIVE STANDBY CLIENT-ID HOST CONSUMER-ID 1 2 0 " in shown
    heartbeat(-1)
    group.reset("latest")
    assert group.lag() == 0
    group.delete()
    assert name not in kafka.groups()
