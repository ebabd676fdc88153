"""The admin methods for tiered storage. cluster/cli/tests/tier_command_test.py has the operations' special cases."""

import asyncio
import datetime

import ottla
import pytest
from harness.waiting import eventually

NOON = datetime.datetime(2026, 12, 24, 12, tzinfo=datetime.UTC)


@pytest.fixture
def settings(tmp_path):
    """The settings for a bucket that has three records of the topic `clicks`, from a cluster that is gone."""
    settings = {"ottla.remote.url": f"file:{tmp_path}", "ottla.remote.upload.ms": 0}
    with ottla.Cluster(settings=settings) as owner:
        clicks = owner.create_topic("clicks", settings={"remote.storage.enable": True, "retention.ms": -1})
        for value in b"a", b"b", b"c":
            clicks.send(value, timestamp=NOON).result()
        eventually(lambda: owner.admin.describe_remote_logs(clicks)[0].remote_end_offset == 3)
    return settings


def test_a_cluster_attaches_a_topic_and_takes_it_over(settings):
    with ottla.Cluster(nodes=3, settings=settings) as cluster:
        admin = cluster.admin
        [found] = listed = admin.list_remote_topics()
        assert (found.name, found.partitions, found.newest, found.owned_as) == ("clicks", 1, NOON, None)
        assert str(listed).split()[-8:] == [
            "partitions",
            "newest",
            "clicks",
            found.id,
            "1",
            "2026-12-24",
            "12:00",
            "UTC",
        ]

        [log] = attached = admin.attach_topic("history", source="clicks", settings={"retention.ms": None})
        assert isinstance(log, ottla.RemoteLog) and log[:7] == ("history", 0, "attached", 0, 3, 3, 3)
        assert repr(attached) == f"[{log!r}]" and "remote&nbsp;end" in attached._repr_html_()
        history = cluster.topic("history")
        assert [(record.offset, record.value) for record in history.read()] == [(0, b"a"), (1, b"b"), (2, b"c")]
        with pytest.raises(ottla.Error, match="attached read-only"):
            history.send(b"d").result()
        assert admin.list_remote_topics()[0].attached_as == ["history"]

        admin.change_settings("topic", history, {"retention.ms": -1})
        assert (admin.take_over_topic(history), admin.take_over_topic(history)) == (1, 0)
        assert history.send(b"d").result().offset == 3
        assert admin.list_remote_topics()[0].owned_as == "history"


def test_asyncio_has_the_same_methods(settings):
    async def main(address):
        async with ottla.aio.connect(address) as kafka:
            [found] = await kafka.admin.list_remote_topics()
            await kafka.admin.attach_topic("history", source_id=found.id)
            assert await kafka.admin.take_over_topic("history") == 1
            return await kafka.admin.describe_remote_logs()

    with ottla.Cluster(settings=settings) as cluster:
        assert [(log.topic, log.state) for log in asyncio.run(main(cluster.bootstrap_servers))] == [
            ("history", "owned")
        ]


def test_bad_input_raises(settings):
    with ottla.Cluster(settings=settings, topics=["plain"]) as cluster:
        admin = cluster.admin
        assert admin.describe_remote_logs("plain") == [] and str(admin.describe_remote_logs()) == "0 tiered partitions"
        for call in admin.describe_remote_logs, admin.take_over_topic:
            with pytest.raises(ottla.UnknownTopicError):
                call("missing")
        with pytest.raises(ottla.Error, match="has no topic missing"):
            admin.attach_topic("missing")
        with pytest.raises(ottla.TopicExistsError):
            admin.attach_topic("plain", source="clicks")
        with pytest.raises(ottla.Error, match="remote.storage.enable"):
            admin.take_over_topic("plain")
        with pytest.raises(ValueError, match="replication_factor"):
            admin.attach_topic("clicks", replication_factor=0)


def test_each_request_needs_its_acls(settings):
    with ottla.Cluster(secure=True, settings=settings) as cluster:
        admin = cluster.admin
        [found] = admin.send_request("ListRemoteTopics")["topics"]
        admin.attach_topic("secret", source="clicks")
        admin.set_password("ann", "secret")
        attach = {"name": "history", "sourceTopicId": found["topicId"], "folderIds": found["folderIds"]}
        requests = {"ListRemoteTopics": {}, "AttachRemoteTopic": attach, "TakeOverRemoteTopic": {"name": "history"}}
        with ottla.connect(config=cluster.config, sasl_jaas_config='username="ann" password="secret";') as ann:

            def outcomes():
                return [ann.admin.send_request(api, body)["errorCode"] for api, body in requests.items()]

            code = ottla.ErrorCode
            admin.create_acl("ann", "describe", "cluster")
            admin.create_acl("ann", "all", "topic", "history")
            assert outcomes() == [code.CLUSTER_AUTHORIZATION_FAILED] * 3
            admin.delete_acl("ann", "all", "topic", "history")
            admin.create_acl("ann", "alter", "cluster")
            assert outcomes() == [0, code.TOPIC_AUTHORIZATION_FAILED, code.UNKNOWN_TOPIC_OR_PARTITION]
            admin.create_acl("ann", "create", "topic", "history")
            assert outcomes() == [0, 0, 0]

            assert ann.admin.describe_remote_logs() == []
            for name in "secret", "missing":
                with pytest.raises(ottla.Error, match="TOPIC_AUTHORIZATION_FAILED"):
                    ann.admin.describe_remote_logs(name)
            admin.create_acl("ann", "describe", "topic", "secret")
            assert [log.topic for log in ann.admin.describe_remote_logs()] == ["secret"]
