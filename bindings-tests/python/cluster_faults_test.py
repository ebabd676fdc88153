"""Faults of leaders, coordinators, groups and producers, as librdkafka and Ottla's own client see them."""

import contextlib
import time

import confluent_kafka
import ottla
import pytest
from helpers import GROUP_PROTOCOLS, SECONDS, eventually

FAST_HEARTBEATS = {"group.consumer.min.heartbeat.interval.ms": 50, "group.consumer.heartbeat.interval.ms": 50}


@pytest.fixture(scope="module")
def three():
    # A node that a busy machine holds up must keep its partitions.
    with ottla.Cluster(nodes=3, settings=FAST_HEARTBEATS, broker_session_timeout_ms=20_000) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def one():
    with ottla.Cluster(settings=FAST_HEARTBEATS) as cluster:
        yield cluster


@pytest.fixture
def topic(three, name):
    """A topic that node 1 leads, with one record on all nodes."""
    three.create_topic(name)
    three.move_leader(name, to=1)
    three.topic(name).send(b"first").result()
    yield three.topic(name)
    three.heal()


def config(cluster, settings):
    return {"bootstrap.servers": cluster.bootstrap_servers} | {k.replace("_", "."): v for k, v in settings.items()}


def producer_of(cluster, **settings):
    return confluent_kafka.Producer(config(cluster, settings))


def consumer_of(cluster, group, **settings):
    settings = {"group_id": group, "fetch_wait_max_ms": 20, "fetch_error_backoff_ms": 20, **settings}
    return contextlib.closing(confluent_kafka.Consumer(config(cluster, settings)))


def deliver(producer, topic, value):
    errors = []
    producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
    producer.flush(SECONDS)
    assert errors == [None]


def values(topic):
    return [record.value for record in topic.read()]


def ask_each_node(cluster, api, body):
    return [cluster.admin.send_request(api, body, to=f"broker {node.number}") for node in cluster.nodes]


def partitions_on_each_node(cluster, name):
    body = {"topics": [{"name": name}], "allowAutoTopicCreation": False}
    return [response["topics"][0]["partitions"] for response in ask_each_node(cluster, "Metadata", body)]


def coordinators(cluster, key, key_type):
    responses = ask_each_node(cluster, "FindCoordinator", {"coordinatorKeys": [key], "keyType": key_type})
    return {response["coordinators"][0]["nodeId"] for response in responses}


def test_a_leader_moves_to_each_node_in_turn_and_no_record_is_lost(three, topic, name):
    producer = producer_of(three, enable_idempotence=True)
    leaders = []
    for _ in range(3):
        leaders.append(three.move_leader(topic).number)
        for [partition] in partitions_on_each_node(three, name):
            assert partition["leaderId"] == partition["replicaNodes"][0] == leaders[-1]
        deliver(producer, name, b"theirs")
        topic.send(b"ours").result()
    assert sorted(leaders) == [1, 2, 3]
    assert values(topic) == [b"first"] + [b"theirs", b"ours"] * 3


def test_a_leader_moves_only_to_a_node_that_runs(three, topic):
    three.nodes[2].kill()
    with pytest.raises(ottla.Error, match="node 3 is killed"):
        three.move_leader(topic, to=3)
    assert three.move_leader(topic) == three.nodes[1]
    three.nodes[2].restart()
    assert three.move_leader(topic, to=three.nodes[2]) == three.leader(topic.name) == three.nodes[2]


def test_a_group_keeps_its_offsets_when_its_coordinator_moves(three, topic, name):
    with consumer_of(three, name) as consumer:
        consumer.commit(offsets=[confluent_kafka.TopicPartition(name, 0, 1)], asynchronous=False)
    before = coordinators(three, name, 0)
    assert {three.move_coordinator(name).number} == coordinators(three, name, 0) != before
    assert three.group(name).offsets() == {(name, 0): 1}


def test_a_transaction_survives_the_move_of_its_coordinator(three, topic, name):
    with three.transactional(name) as producer, producer.transaction() as out:
        out.send(name, b"second").result()
        before = coordinators(three, name, 1)
        assert {three.move_coordinator(transactional_id=name).number} == coordinators(three, name, 1) != before
    eventually(lambda: values(topic) == [b"first", b"second"])


def test_a_slow_follower_delays_acknowledgements(three, topic):
    with three.slow_follower(2, 0.1), three.slow_follower(2, 0.2):
        began = time.monotonic()
        topic.send(b"late").result()
        assert time.monotonic() - began >= 0.3
        assert sorted(topic.partitions()[0].isr) == [1, 2, 3]


def test_records_with_acks_1_die_with_a_leader_whose_followers_are_slow(three, topic, name):
    producer = producer_of(three, acks=1)
    producer.list_topics(name, SECONDS)
    with three.slow_follower(2, 600), three.slow_follower(3, 600):
        deliver(producer, name, b"lost")
        three.nodes[0].kill()
    topic.send(b"second").result()
    three.heal()
    three.move_leader(topic, to=1)
    assert values(topic) == [b"first", b"second"]


@pytest.mark.thorough
def test_an_unclean_election_loses_records_that_a_consumer_has_read(three, topic, name):
    with consumer_of(three, name, auto_offset_reset="error", enable_auto_commit=False) as consumer:
        consumer.assign([confluent_kafka.TopicPartition(name, 0, 0)])
        with three.slow_follower(3, 600):
            topic.send_many([b"lost", b"too"])
            eventually(lambda: sorted(topic.partitions()[0].isr) == [1, 2])
            assert len(three.admin.send_request("Metadata", {"topics": []})["brokers"]) == 3
            assert [consumer.poll(SECONDS).value() for _ in range(3)] == [b"first", b"lost", b"too"]
            with pytest.raises(ottla.Error, match="node 2 is not behind"):
                three.unclean_election(topic, to=2)
            assert three.unclean_election(topic) == 2
        assert three.leader(name).number == 3
        assert "truncation detected" in consumer.poll(SECONDS).error().str()
    with pytest.raises(ottla.Error, match="OUT_OF_ORDER_SEQUENCE_NUMBER"):
        topic.send(b"after a gap").result()
    topic.send(b"second").result()
    for node in three.nodes:
        three.move_leader(topic, to=node)
        assert values(topic) == [b"first", b"second"]


@contextlib.contextmanager
def member(cluster, name, client, protocol, **settings):
    """Yields a function that polls until partitions are assigned, and returns the listeners that were called."""
    calls = []
    assigned, revoked, lost = (
        lambda *given, what=what: given[-1] and calls.append(what) for what in ("assigned", "revoked", "lost")
    )
    settings = {"group_protocol": "consumer", **GROUP_PROTOCOLS[protocol], **settings}
    with contextlib.ExitStack() as stack:
        if client == "ottla":
            kafka = stack.enter_context(ottla.connect(cluster.bootstrap_servers, **settings))
            consumer = stack.enter_context(kafka.consumer(name))
            consumer.subscribe(name, on_assigned=assigned, on_revoked=revoked, on_lost=lost)
        else:
            consumer = stack.enter_context(consumer_of(cluster, name, **settings))
            consumer.subscribe([name], on_assign=assigned, on_revoke=revoked, on_lost=lost)

        def until_assigned():
            calls.clear()
            eventually(lambda: (consumer.poll(0.02), "assigned" in calls)[1])
            return calls

        yield until_assigned


@pytest.mark.parametrize("protocol", ["consumer", "classic"])
@pytest.mark.parametrize("client", ["ottla", "librdkafka"])
def test_a_member_revokes_in_a_rebalance_and_loses_its_partitions_in_an_eviction(one, name, client, protocol):
    one.create_topic(name, partitions=2)
    with member(one, name, client, protocol, client_id="till", group_instance_id="till-1") as until_assigned:
        assert until_assigned() == ["assigned"]
        one.rebalance(name)
        assert until_assigned() == ["revoked", "assigned"]
        with pytest.raises(ottla.Error, match=r'not "tll". The group has 1 member: .* \(client till\)'):
            one.evict(name, "tll")
        [described] = one.group(name).members()
        assert one.evict(name, "till-1") == described.id
        assert until_assigned() == ["lost", "assigned"]


def heartbeats_of(cluster, api, group):
    def heartbeat(member_id, epoch, **fields):
        body = {"groupId": group, "memberId": member_id, "memberEpoch": epoch, **fields}
        return cluster.admin.send_request(api, body, to=f"group {group}")

    return heartbeat


def test_a_share_group_evicts_the_member_that_is_named(one, name):
    one.create_topic(name)
    with ottla.connect(one.bootstrap_servers, client_id="worker") as kafka:
        for member_id in "ab":
            heartbeats_of(kafka, "ShareGroupHeartbeat", name)(member_id, 0, subscribedTopicNames=[name])
    with pytest.raises(ottla.Error, match="Evict a member instead"):
        one.rebalance(name)
    with pytest.raises(ottla.Error, match="exactly one member"):
        one.evict(name, "worker")
    assert [one.evict(name, "b"), one.evict(name, "worker")] == ["b", "a"]
    with pytest.raises(ottla.Error, match="has no members"):
        one.evict(name)


def test_a_streams_group_rebalances_and_evicts(one, name):
    one.create_topic(name)
    one.group(name).configure({"streams.initial.rebalance.delay.ms": 0})
    heartbeat = heartbeats_of(one, "StreamsGroupHeartbeat", name)
    topology = {"subtopologies": [{"subtopologyId": "0", "sourceTopics": [name]}]}
    none = dict.fromkeys(("activeTasks", "standbyTasks", "warmupTasks"), [])
    last = heartbeat("a", 0, topology=topology, processId="process", rebalanceTimeoutMs=60_000, **none)
    eventually(lambda: last["activeTasks"] or last.update(heartbeat("a", last["memberEpoch"])))
    one.rebalance(name)
    assert heartbeat("a", last["memberEpoch"])["activeTasks"] == []
    assert heartbeat("a", last["memberEpoch"], **none)["activeTasks"] == last["activeTasks"]
    assert one.evict(name) == "a"
    assert one.group(name).members() == []


def test_a_fenced_producer_cannot_commit(one, name):
    one.create_topic(name)
    theirs = producer_of(one, transactional_id=name)
    theirs.init_transactions(SECONDS)
    theirs.begin_transaction()
    deliver(theirs, name, b"aborted")
    one.fence_producer(name)
    with pytest.raises(confluent_kafka.KafkaException, match="_FENCED"):
        theirs.commit_transaction(SECONDS)
    with one.transactional(name) as ours:
        with ours.transaction() as out:
            out.send(name, b"kept")
        one.fence_producer(name)
        with pytest.raises(ottla.FencedError), ours.transaction() as out:
            out.send(name, b"refused")
    assert values(one.topic(name)) == [b"kept"]


def test_a_refusal_says_why(one, three, topic, name):
    one.create_topic(name)
    for call, reason in [
        (lambda: one.move_leader(name), "only one replica"),
        (lambda: one.unclean_election(name), "only one replica"),
        (lambda: one.slow_follower(1, 1), "no followers"),
        (lambda: one.move_coordinator(), "either a group or a transactional id"),
        (lambda: one.move_coordinator("nobody"), "no group"),
        (lambda: one.rebalance("nobody"), "no group"),
        (lambda: one.fence_producer("nobody"), "no transactional id"),
        (lambda: three.move_leader("nothing"), "no topic"),
        (lambda: three.move_leader(topic, 1), "the topic has 1 partition"),
        (lambda: three.move_leader(topic, to=4), "no node 4"),
        (lambda: three.unclean_election(topic), "no replica is behind .* slow down a follower"),
        (lambda: three.unclean_election("__consumer_offsets"), "internal"),
    ]:
        with pytest.raises(ottla.Error, match=reason):
            call()
