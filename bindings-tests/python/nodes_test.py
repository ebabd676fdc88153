"""Nodes of a cluster in this process that are killed, paused and cut off, and come back."""

import os
import pathlib
import threading

import ottla
import pytest

SECONDS = 60  # no wait here takes as long, unless something is broken


@pytest.fixture(scope="module")
def shared():
    # After these times a leader shrinks its ISR, and the controller fences an unresponsive broker.
    with ottla.Cluster(
        nodes=3, replica_lag_time_max_ms=500, broker_session_timeout_ms=1000, broker_heartbeat_interval_ms=200
    ) as cluster:
        yield cluster


@pytest.fixture
def cluster(shared):
    shared.wait(SECONDS)
    return shared


def create(cluster, name):
    cluster.create_topic(name, partitions=1, replication_factor=3)
    cluster.wait(SECONDS)
    return cluster.topic(name, value="int")


def test_what_was_acknowledged_survives_the_leader(cluster):
    cluster.create_topic("orders", partitions=1, replication_factor=3)
    orders = cluster.topic("orders", value="int")
    orders.send_many(range(10_000))
    leader = cluster.leader("orders")
    assert leader in cluster.nodes
    leader.kill()
    orders.send_many(range(10_000, 20_000))
    assert cluster.leader("orders") != leader
    assert [record.value for record in orders.read()] == list(range(20_000))
    leader.restart()


def test_all_nodes_can_be_killed_and_started_again(cluster):
    cluster.create_topic("all", replication_factor=3)
    topic = cluster.topic("all", value="int")
    topic.send_many(range(100))
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        node.restart()
    topic.send_many(range(100, 200))
    assert [record.value for record in topic.read()] == list(range(200))


def test_a_node_in_the_wrong_state_or_with_a_wrong_number_is_refused(cluster):
    node = cluster.nodes[0]
    with pytest.raises(ottla.Error, match="node 1 is already running"):
        node.restart()
    node.kill()
    with pytest.raises(ottla.Error, match="node 1 is not running"):
        node.kill()
    node.restart()
    with pytest.raises(ottla.Error, match="there is no node 4; the cluster has nodes 1 to 3"):
        ottla.Node(cluster, 4).kill()


def test_a_paused_follower_leaves_the_isr_and_rejoins_it(cluster):
    topic = create(cluster, "paused")
    topic.send_many(range(100))
    leader = cluster.leader("paused")
    follower = next(node for node in cluster.nodes if node != leader)
    assert [node.state for node in cluster.nodes] == ["running"] * 3
    follower.pause()
    assert follower.state == "paused" and follower.alive
    with pytest.raises(ottla.TimedOutError, match=f"-0: node {follower.number}, which has a replica, is paused"):
        cluster.wait(0)
    topic.send_many(range(100, 200))  # acknowledged once it has left the ISR
    for _ in range(3):  # whichever node gets the request
        assert cluster.leader("paused") == leader
    follower.resume()
    cluster.wait(SECONDS)
    assert [record.value for record in topic.read()] == list(range(200))


def test_others_take_over_from_a_paused_leader(cluster):
    topic = create(cluster, "taken-over")
    topic.send_many(range(100))
    leader = cluster.leader("taken-over")
    leader.pause()
    other = next(node for node in cluster.nodes if node != leader)
    servers = cluster.bootstrap_servers.split(",")[other.number - 1]
    with ottla.connect(servers, request_timeout_ms=1000) as connection:
        connection.topic("taken-over", value="int").send_many(range(100, 200))
    leader.resume()
    cluster.wait(SECONDS)
    assert [record.value for record in topic.read()] == list(range(200))


def test_a_paused_node_can_be_killed_and_others_restart_meanwhile(cluster):
    first, second, _ = cluster.nodes
    first.pause()
    second.kill()
    second.restart()
    first.kill()
    assert first.state == "killed" and not first.alive
    first.restart()
    assert first.state == "running"


def test_a_cut_link_heals_at_the_end_of_its_block(cluster):
    topic = create(cluster, "cut")
    leader = cluster.leader("cut")
    follower = next(node for node in cluster.nodes if node != leader)
    with cluster.cut(leader, follower.number):
        topic.send_many(range(100))  # acknowledged when the other follower has them
        with pytest.raises(
            ottla.TimedOutError, match="-0: node ., which has a replica, is (not in sync|cut off from its leader)"
        ):
            cluster.wait(0)
    cluster.wait(SECONDS)
    assert [record.value for record in topic.read()] == list(range(100))


def test_a_node_can_be_cut_off_from_all_others(cluster):
    topic = create(cluster, "cut-off")
    cut = cluster.cut(cluster.leader("cut-off"))
    with pytest.raises(ottla.Error, match="the link between nodes . and . is already cut"):
        cluster.cut(cluster.leader("cut-off"))
    cut.heal()
    cut.heal()
    topic.send_many(range(100))
    assert [record.value for record in topic.read()] == list(range(100))


def test_a_node_that_is_restarted_behind_a_cut_link_does_not_hold_up_the_caller(cluster):
    node = cluster.nodes[2]
    with cluster.cut(node):
        node.kill()
        node.restart()
        assert node.state == "running"


def test_states_and_links_that_do_not_fit_are_refused(cluster):
    node = cluster.nodes[0]
    with pytest.raises(ottla.Error, match="node 1 is not paused"):
        node.resume()
    node.pause()
    with pytest.raises(ottla.Error, match="node 1 is paused already"):
        node.pause()
    with pytest.raises(ottla.Error, match="node 1 is paused; resume it"):
        node.restart()
    node.resume()
    with pytest.raises(ottla.Error, match="node 1 has no link to itself; expects two nodes"):
        cluster.cut(1, 1)
    with pytest.raises(ottla.Error, match="there is no node 4; the cluster has nodes 1 to 3"):
        cluster.cut(1, 4)
    with pytest.raises(TypeError, match="cut: expects nodes or their numbers, not 'one'"):
        cluster.cut("one")


def test_a_cluster_that_keeps_its_data_closes_with_a_paused_node_and_a_cut_link(tmp_path):
    with ottla.Cluster(tmp_path / "data", nodes=3) as cluster:
        cluster.nodes[0].pause()
        cluster.cut(2, 3)
    with ottla.Cluster(tmp_path / "data", nodes=3) as cluster:
        cluster.wait(SECONDS)


def test_a_wait_ends_when_the_cluster_closes():
    cluster = ottla.Cluster(nodes=3)
    cluster.create_topic("t", replication_factor=3)
    cluster.nodes[0].kill()
    found = []

    def wait():
        try:
            cluster.wait(SECONDS)
        except ottla.Error as error:
            found.append(error)

    waits = threading.Thread(target=wait)
    waits.start()
    cluster.close()
    waits.join(SECONDS)
    assert [type(error) for error in found] == [ottla.ClosedError]


@pytest.mark.not_sanitized("it measures resident memory, and the sanitizer keeps what was freed")
@pytest.mark.slow
@pytest.mark.linux("it reads /proc")
def test_a_leader_that_dies_a_hundred_times_takes_no_record_and_leaves_nothing_behind():
    def in_use():
        return len(os.listdir("/proc/self/fd")), int(
            pathlib.Path("/proc/self/statm").read_text().split()[1]
        ) * os.sysconf("SC_PAGE_SIZE")

    with ottla.Cluster(nodes=3) as cluster:
        topic = create(cluster, "orders")
        for number in range(100):
            topic.send_many(range(number * 100, number * 100 + 100))
            leader = cluster.leader("orders")
            leader.kill()
            leader.restart()
            cluster.wait(SECONDS)
            if number == 9:
                descriptors, memory = in_use()
        assert [record.value for record in topic.read()] == list(range(10_000))
        assert in_use()[0] <= descriptors + 10  # clients connect when they need to; a leak would take hundreds
        assert in_use()[1] <= memory + 16 * 1024 * 1024


def test_the_only_node_comes_back_at_its_port():
    with ottla.Cluster() as cluster:
        cluster.topic("orders").send(b"tea").result()
        cluster.nodes[0].kill()
        cluster.nodes[0].restart()
        assert [record.value for record in cluster.topic("orders").read()] == [b"tea"]


@pytest.mark.thorough
def test_a_close_logs_why_it_waits_and_can_time_out(caplog):
    with ottla.Cluster() as cluster:
        hasty, patient = (
            ottla.connect(cluster.bootstrap_servers, delivery_timeout_ms=4000, request_timeout_ms=1000)
            for _ in range(2)
        )
        for kafka in (hasty, patient):
            kafka.topic("orders").send(b"tea").result()
        cluster.nodes[0].kill()
        hasty.topic("orders").send(b"milk")
        with pytest.raises(ottla.TimedOutError):
            hasty.close(timeout=0.1)
        patient.topic("orders").send(b"milk")
        with pytest.raises(ottla.DeliveryError):
            patient.close()
        assert "close is waiting up to delivery.timeout.ms for records" in caplog.text
