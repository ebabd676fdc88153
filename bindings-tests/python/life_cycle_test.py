"""Nodes of a cluster in this process are stopped cleanly, restarted in turn, and added."""

import re
import socket
from concurrent.futures import ThreadPoolExecutor

import confluent_kafka
import ottla
import pytest
from helpers import eventually


@pytest.fixture
def three():
    with ottla.Cluster(nodes=3, topics=["orders"], min_insync_replicas=2) as cluster:
        yield cluster


def send(cluster, numbers):
    cluster.topic("orders", value="int").send_many(numbers)


def stored(cluster):
    return [record.value for record in cluster.topic("orders", value="int").read()]


def states(cluster):
    return [node.state for node in cluster.nodes]


def stopped_so_far(cluster):
    return [int(number) for number in re.findall(r"node (\d+) is stopped", str(cluster.fault("history")))]


# --- Stop


def test_a_stopped_leader_has_handed_over_and_shut_down_cleanly(three):
    send(three, range(100))
    leader = three.leader("orders")
    leader.stop()
    assert (leader.state, leader.alive) == ("stopped", False)
    assert (three.data_directory / f"node-{leader.number}/.kafka_cleanshutdown").exists()
    assert leader.number not in three.topic("orders").partitions()[0].isr
    with pytest.raises(ottla.Error, match="is not running"):
        leader.stop()
    send(three, range(100, 200))
    three.heal()
    assert stored(three) == list(range(200))
    leader.pause()
    with pytest.raises(ottla.Error, match="is paused; resume it"):
        leader.stop()
    leader.kill()
    assert leader.state == "killed"


@pytest.mark.parametrize("nodes", [1, 2, 3])
def test_a_power_cut_takes_nothing_from_stopped_nodes(nodes):
    with ottla.Cluster(nodes=nodes) as cluster:
        send(cluster, range(100))
        for node in cluster.nodes:
            node.stop()
        for call in (cluster.add_node, lambda: cluster.controller):
            with pytest.raises(ottla.Error, match="too few nodes are running to elect a controller"):
                call()
        assert cluster.fault("power_cut")["lost"] == []
        cluster.heal()
        assert stored(cluster) == list(range(100))


@pytest.mark.parametrize("interruption", ["heal", pytest.param("close", marks=pytest.mark.slow)])
def test_a_stop_can_be_interrupted(tmp_path, interruption):
    with ottla.Cluster(tmp_path, nodes=3) as cluster, ThreadPoolExecutor() as threads:
        node = next(node for node in cluster.nodes if node != cluster.controller)
        cluster.cut(node)  # so that it waits for the controller
        stop = threads.submit(node.stop)
        eventually(lambda: stopped_so_far(cluster) or stop.done())
        getattr(cluster, interruption)()
        with pytest.raises(ottla.Error, match="while it was stopping|was closed"):
            stop.result()
        assert cluster.closed or states(cluster) == ["running"] * 3


def test_the_controller_is_the_leader_of_the_quorum(three):
    for end in (ottla.Node.stop, ottla.Node.kill):
        former = three.controller
        end(former)
        assert former != three.controller
        former.restart()
        quorum = {"topics": [{"topicName": "__cluster_metadata", "partitions": [{"partitionIndex": 0}]}]}
        [topic] = three.admin.send_request("DescribeQuorum", quorum)["topics"]
        assert topic["partitions"][0]["leaderId"] == three.controller.number


def test_the_only_node_may_have_any_id_but_cannot_get_a_second_then():
    with ottla.Cluster(node_id=7) as cluster:
        cluster.rolling_restart()
        with pytest.raises(ottla.SettingError, match="node.id"):
            cluster.add_node()
        assert [cluster.controller] == cluster.nodes


# --- Rolling restart


@pytest.mark.slow
@pytest.mark.parametrize("nodes", [1, 2, 3])
def test_rolling_restarts_lose_nothing_of_a_foreign_producer(nodes):
    with ottla.Cluster(nodes=nodes, topics={"orders": 3}) as cluster, ThreadPoolExecutor() as threads:
        producer = confluent_kafka.Producer(
            {"bootstrap.servers": cluster.bootstrap_servers, "enable.idempotence": True}
        )
        errors, count = [], 0
        for _ in range(3):
            restart, warm = None, count + 30
            while restart is None or not restart.done():
                producer.produce(
                    "orders", str(count), partition=count % 3, callback=lambda error, _: errors.append(error)
                )
                producer.poll(0.001)
                count += 1
                if count == warm:
                    assert producer.flush(60) == 0  # it is connected to all leaders
                    restart = threads.submit(cluster.rolling_restart)
            restart.result()
        assert producer.flush(60) == 0 and errors == [None] * count
        records = list(cluster.topic("orders").read())
        for partition in range(3):
            numbers = [int(record.value) for record in records if record.partition == partition]
            assert numbers == list(range(partition, count, 3))


def test_a_rolling_restart_takes_the_controller_last(three):
    controller = three.controller.number
    three.rolling_restart()
    assert stopped_so_far(three) == [*sorted({1, 2, 3} - {controller}), controller]
    three.wait(0)
    assert three.faults() == []


@pytest.mark.slow
def test_a_rolling_restart_stops_no_node_while_a_replica_is_behind():
    with ottla.Cluster(nodes=3, topics=["orders"], replica_lag_time_max_ms=300) as cluster:
        cluster.move_leader("orders", to=1)
        cluster.slow_follower(2, delay=600)
        send(cluster, range(10))
        with pytest.raises(ottla.TimedOutError, match="orders-0: node ., which has a replica, is not in sync"):
            cluster.rolling_restart(timeout=1)
        assert stopped_so_far(cluster) == []


def test_a_rolling_restart_needs_all_nodes_and_links(three):
    for fault, problem in {
        "kill": "node 3 is not running",
        "pause": "node 3 is paused",
        "cut": "a link is cut",
    }.items():
        three.fault(fault, node=3)
        with pytest.raises(ottla.Error, match=problem):
            three.rolling_restart()
        three.heal()
    assert stopped_so_far(three) == []


# --- Adding nodes


def test_an_added_node_gets_replicas_and_obeys_faults(three):
    before = three.bootstrap_servers
    three.create_topic("wide", 8)
    node = three.add_node()
    assert three.nodes[3:] == [node] and three.bootstrap_servers.rpartition(",")[0] == before
    assert three.admin.balance()["moves"]
    topic = three.create_topic("everywhere", replication_factor=4)
    three.move_leader(topic, to=node)
    with three.inject("Produce", node=node, error="NOT_ENOUGH_REPLICAS", times=1) as fault:
        topic.send(b"tea").result()
    assert fault.hits == 1
    node.kill()
    three.nodes[0].kill()
    assert three.controller in three.nodes[1:3]  # two of four nodes run, but node 4 is no voter
    three.reset()
    assert states(three) == ["running"] * 4


@pytest.mark.parametrize("secure", [False, True])
def test_one_node_grows_into_a_cluster_that_can_do_without_it(secure):
    with ottla.Cluster(secure=secure) as cluster:
        send(cluster, range(100))
        assert [cluster.add_node().number for _ in range(2)] == [2, 3]
        cluster.nodes[0].kill()
        assert cluster.controller.number != 1
        assert cluster.topics() == ["orders"]
        assert cluster.add_node().number == 4
        cluster.heal()
        assert stored(cluster) == list(range(100))


@pytest.mark.slow
@pytest.mark.parametrize("secure", [False, True])
def test_a_directory_grows_from_one_node_as_the_errors_say(tmp_path, secure):
    with ottla.Cluster(tmp_path, secure=secure) as cluster:
        with pytest.raises(ottla.Error, match="move everything except ottla.secure into a new folder node-1"):
            cluster.add_node()
        send(cluster, range(100))
    entries = [entry for entry in tmp_path.iterdir() if entry.name != "ottla.secure"]
    (tmp_path / "node-1").mkdir()
    for entry in entries:
        entry.rename(tmp_path / "node-1" / entry.name)
    with ottla.Cluster(tmp_path, nodes=2, secure=secure) as cluster:
        cluster.add_node()
        cluster.create_topic("everywhere", replication_factor=3).send(b"tea").result()
    with pytest.raises(ottla.SettingError, match="holds the data of at least 3 nodes"):
        ottla.Cluster(tmp_path, nodes=2, secure=secure)
    with ottla.Cluster(tmp_path, nodes=3, secure=secure) as cluster:
        cluster.rolling_restart()
        assert stored(cluster) == list(range(100)) and len(cluster.topic("everywhere").read()) == 1


def test_a_node_whose_port_is_taken_is_not_added():
    while True:
        taken = socket.create_server(("127.0.0.1", 0))
        port = taken.getsockname()[1]
        try:
            cluster = ottla.Cluster(port=port - 1)
            break
        except ottla.InUseError:
            taken.close()
    with taken, cluster:
        with pytest.raises(ottla.InUseError, match=str(port)):
            cluster.add_node()
        assert states(cluster) == ["running"] and stopped_so_far(cluster) == []
        taken.close()
        cluster.add_node()
        assert cluster.bootstrap_servers == f"127.0.0.1:{port - 1},127.0.0.1:{port}"
