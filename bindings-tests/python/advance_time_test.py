"""advance_time() ages what a cluster holds, and nothing else. --stress enlarges the last two tests."""

import datetime
import threading

import ottla
import pytest
import suite
from helpers import GROUP_PROTOCOLS, SECONDS, eventually

SIZE = suite.count(20, 2000)
DAY_MS = 86_400_000
COMPACT = {"cleanup.policy": "compact"}
SMALL = {"offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 2}


@pytest.fixture(params=[1, 3])
def cluster(request):
    with ottla.Cluster(nodes=request.param, settings=SMALL) as cluster:
        yield cluster


one_node = pytest.mark.parametrize("cluster", [1], indirect=True)
three_nodes = pytest.mark.parametrize("cluster", [3], indirect=True)


def create(cluster, name="t", **options):
    cluster.create_topic(name, **{"replication_factor": len(cluster.nodes), **options})
    return cluster.topic(name, key="str", value="str")


def write(topic, *values, **options):
    for value in values:
        topic.send(value, **options).result()


def ago(**amount):
    return datetime.datetime.now(datetime.UTC).replace(microsecond=0) - datetime.timedelta(**amount)


def values(topic):
    return [record.value for record in topic.read()]


@one_node
def test_an_expired_transactional_id_is_fatal_for_its_producer(cluster):
    topic = create(cluster)
    with cluster.transactional("billing") as producer:
        cluster.advance_time(days=8)
        for _ in range(2):
            with pytest.raises(ottla.Error) as raised, producer.transaction() as out:
                out.send(topic, "lost")
            assert raised.value.fatal and raised.value.code == ottla.ErrorCode.INVALID_PRODUCER_ID_MAPPING
    with cluster.transactional("billing") as producer, producer.transaction() as out:
        out.send(topic, "new")
    assert values(topic) == ["new"]


def sizes(cluster):
    """The bytes that each node has of the topic t."""
    request = {"topics": [{"topic": "t", "partitions": [0]}]}
    responses = [
        cluster.admin.send_request("DescribeLogDirs", request, to=f"broker {node.number}") for node in cluster.nodes
    ]
    return [response["results"][0]["topics"][0]["partitions"][0]["partitionSize"] for response in responses]


def transaction_state(cluster):
    response = cluster.admin.send_request("DescribeTransactions", {"transactionalIds": ["x"]}, to="transaction x")
    [state] = response["transactionStates"]
    return state["transactionState"] or ottla.ErrorCode(state["errorCode"]).name


def test_retention_has_run_on_every_replica_and_later_records_are_new(cluster):
    topic, kept = create(cluster), create(cluster, "kept", settings={"retention.ms": 2**63 - 1})
    write(topic, "old")
    write(kept, "kept")
    [before] = kept.read()
    cluster.advance_time(days=8)
    assert set(sizes(cluster)) == {0}
    write(topic, "new")
    cluster.advance_time(days=6)
    assert [(record.offset, record.value) for record in topic.read()] == [(1, "new")]
    for _ in range(3):
        cluster.advance_time(days=200 * 365)
    assert [record.timestamp for record in kept.read()] == [before.timestamp]


@pytest.mark.parametrize("policy", ["delete", "compact,delete"])
def test_ages_add_up_for_records_with_one_timestamp(cluster, policy):
    topic = create(cluster, settings={"cleanup.policy": policy})
    two_days_ago = ago(days=2)
    for value, left in [("a", "a"), ("b", "ab"), ("c", "bc"), ("d", "cd")]:
        write(topic, value, key=value, timestamp=two_days_ago)
        cluster.advance_time(days=2)
        assert values(topic) == list(left)


def test_compaction_keeps_its_lag_and_a_tombstone_its_retention(cluster):
    topic = create(cluster, settings={**COMPACT, "min.compaction.lag.ms": DAY_MS})
    write(topic, "a1", "a2", key="a")
    write(topic, "b1", None, key="b")
    for hours, left in [(23, ["a1", "a2", "b1", None]), (2, ["a2", None]), (22, ["a2", None]), (2, ["a2"])]:
        cluster.advance_time(hours=hours)
        assert len(set(sizes(cluster))) == 1
        assert values(topic) == left


def test_one_advance_compacts_whatever_the_dirty_ratio_and_drops_tombstones(cluster):
    topic = create(cluster, settings={**COMPACT, "min.cleanable.dirty.ratio": 0.99})
    write(topic, "a", key="a")
    write(topic, "b", None, key="b")
    cluster.advance_time(days=2)
    assert values(topic) == ["a"]
    write(topic, None, key="a")
    cluster.advance_time(hours=1)
    assert values(topic) == [None]


@one_node
@pytest.mark.parametrize("protocol", ["consumer", "classic"])
def test_offsets_expire_only_in_empty_groups(cluster, protocol):
    write(create(cluster, settings={"retention.ms": -1}), "a")
    with ottla.connect(cluster.bootstrap_servers, **GROUP_PROTOCOLS[protocol]) as kafka:
        with kafka.topic("t").consume("left", follow=False) as records:
            assert len(list(records)) == 1
        with kafka.topic("t").consume("live") as records:
            next(iter(records))
            records.commit()
            members = cluster.group("live").members()
            cluster.advance_time(days=4)
            cluster.group("later").reset("latest", "t")
            assert cluster.group("left").offsets() == {("t", 0): 1}
            cluster.advance_time(days=4)
            assert sorted(cluster.groups()) == ["later", "live"]
            assert cluster.group("live").offsets() == cluster.group("later").offsets() == {("t", 0): 1}
            assert cluster.group("live").members() == members


def test_a_transaction_times_out_and_holds_nothing_back(cluster):
    topic = create(cluster, settings=COMPACT)
    with (
        cluster.transactional("x") as producer,
        pytest.raises(ottla.Error, match="the transaction of x was not committed"),
    ):
        with producer.transaction() as transaction:
            transaction.send(topic, "aborted", key="a").result()
            write(topic, "b1", "b2", key="b")
            cluster.advance_time(seconds=1)
            assert (transaction_state(cluster), values(topic)) == ("Ongoing", [])
            cluster.advance_time(hours=1)
            assert len(set(sizes(cluster))) == 1
            assert (transaction_state(cluster), values(topic)) == ("CompleteAbort", ["b2"])
    cluster.advance_time(days=8)
    assert transaction_state(cluster) == "TRANSACTIONAL_ID_NOT_FOUND"
    with cluster.transactional("x") as producer, producer.transaction() as transaction:
        transaction.send(topic, "committed", key="a")
    eventually(lambda: values(topic) == ["b2", "committed"])


@one_node
def test_a_partition_forgets_an_idle_producer_which_can_still_write(cluster):
    def producer_count():
        response = cluster.admin.send_request("DescribeProducers", {"topics": [{"name": "t", "partitionIndexes": [0]}]})
        return len(response["topics"][0]["partitions"][0]["activeProducers"])

    topic = create(cluster)
    for value in "ab":
        write(topic, value, timestamp=ago(hours=1))
        cluster.advance_time(hours=13)
        assert producer_count() == 1
    cluster.advance_time(hours=13)
    assert producer_count() == 0
    write(topic, "c")
    assert values(topic) == ["a", "b", "c"]


@three_nodes
def test_an_expired_producer_can_write_to_a_leader_that_once_refused_it(cluster):
    topic = create(cluster)
    write(topic, "a")
    first = cluster.leader("t")
    cluster.move_leader("t")
    write(topic, "b")
    cluster.advance_time(days=2)
    cluster.move_leader("t", to=first)
    topic.send("c").result(SECONDS)
    assert values(topic) == ["a", "b", "c"]


@three_nodes
def test_a_node_that_was_down_knows_the_ages_as_leader_and_coordinator(cluster):
    topic = create(cluster)
    cluster.group("first").reset("latest", "t")
    node = cluster.leader("t")
    node.kill()
    write(topic, "first")
    cluster.advance_time(days=4)
    write(topic, "second")
    cluster.group("second").reset("latest", "t")
    cluster.heal()
    cluster.move_leader("t", to=node)
    cluster.move_coordinator(group="first")
    cluster.advance_time(days=4)
    assert (values(topic), cluster.groups()) == (["second"], ["second"])


@three_nodes
def test_the_only_replica_catches_up_when_its_node_returns(cluster):
    topic = create(cluster, replication_factor=1)
    write(topic, "old")
    cluster.leader("t").kill()
    cluster.advance_time(days=8)
    cluster.heal()
    write(topic, "new")
    eventually(lambda: topic.partitions()[0].start_offset == 1)
    assert values(topic) == ["new"]


@one_node
def test_a_restart_keeps_ages_metadata_and_schemas(cluster):
    topic = create(cluster)
    cluster.subject("s").register('"string"')
    for value in "ab":
        write(topic, value)
        cluster.nodes[0].kill()
        cluster.nodes[0].restart()
        cluster.advance_time(days=4)
    assert (values(topic), cluster.subjects()) == (["b"], ["s"])


def test_logs_that_are_not_loaded_age_and_certificates_do_not(tmp_path):
    with ottla.Cluster(tmp_path, secure=True) as cluster:
        write(create(cluster), "old")
        write(create(cluster, "table", settings=COMPACT), "1", "2", key="a")
    with ottla.Cluster(tmp_path, secure=True) as cluster:
        cluster.advance_time(days=100 * 365)
        assert (values(cluster.topic("t")), values(cluster.topic("table"))) == ([], [b"2"])


def test_it_returns_while_a_producer_commits_transactions(cluster):
    topic, stop, written = create(cluster, settings=COMPACT), threading.Event(), []

    def produce():
        with cluster.transactional("x") as producer:
            while not stop.is_set():
                with producer.transaction() as transaction:
                    transaction.send(topic, str(len(written)), key=str(len(written)))
                written.append(str(len(written)))

    thread = threading.Thread(target=produce)
    thread.start()
    try:
        eventually(lambda: written)
        for _ in range(5):
            cluster.advance_time(seconds=1)
        assert thread.is_alive()
    finally:
        stop.set()
        thread.join()
    eventually(lambda: values(topic) == written)


@three_nodes
def test_without_a_quorum_nothing_ages(cluster):
    topic = create(cluster)
    write(topic, "a")
    cluster.nodes[0].pause()
    cluster.nodes[1].pause()
    with pytest.raises(ottla.Error, match="time cannot advance without a quorum"):
        cluster.advance_time(days=8)
    cluster.heal()
    cluster.advance_time(days=1)
    assert values(topic) == ["a"]


@three_nodes
def test_a_timeout_says_what_it_waits_for_and_the_cluster_catches_up_later(cluster):
    topic = create(cluster)
    write(topic, "a")
    follower = next(node for node in cluster.nodes if node != cluster.leader("t"))
    with (
        cluster.slow_follower(follower, 60),
        ottla.connect(cluster.bootstrap_servers, acks=1, enable_idempotence=False) as kafka,
    ):
        write(kafka.topic("t"), b"b")
        with pytest.raises(ottla.TimedOutError, match=r"time has advanced, but node \d is waiting for the .* of t-0"):
            cluster.advance_time(days=8, timeout=1)
    eventually(lambda: topic.partitions()[0].start_offset == 2)


@one_node
def test_wrong_amounts_are_refused(cluster):
    for amount in [{}, {"days": 0}, {"hours": -1}]:
        with pytest.raises(ValueError, match="expects an amount above 0"):
            cluster.advance_time(**amount)
    for days in [1e30, float("inf")]:
        with pytest.raises(ValueError, match="200 years"):
            cluster.advance_time(days=days)
    with pytest.raises(TypeError, match="seconds or a timedelta"):
        cluster.advance_time("8d")
    for by_ms in [0, -1, 1.5, "1", 201 * 365 * DAY_MS, 2**70]:
        with pytest.raises(ottla.Error, match="byMs: expects from 1 ms to 200 years"):
            cluster.fault("advance_time", by_ms=by_ms)
    cluster.advance_time(datetime.timedelta(days=1), hours=12)
    assert "time has advanced by 36 hours" in str(cluster.fault("history"))


def test_many_advances(cluster):
    topic = create(cluster, settings={"retention.ms": 500 * DAY_MS})
    for number in range(SIZE):
        write(topic, str(number))
        cluster.advance_time(days=365)
    assert values(topic) == [str(SIZE - 1)]


@pytest.mark.parametrize(("policy", "left"), [("delete", []), ("compact", ["2"])])
def test_many_partitions(cluster, policy, left):
    topic = create(cluster, partitions=SIZE, settings={"cleanup.policy": policy})
    for partition in range(SIZE):
        for value in "12":
            topic.send(value, key="a", partition=partition)
    cluster.flush()
    cluster.advance_time(days=8, timeout=120)
    assert values(topic) == left * SIZE
