"""The registry of faults, and `heal`. With --stress and -s, an idle machine also measures its time."""

import concurrent.futures
import signal
import statistics
import threading
import time

import ottla
import pytest
import suite
from helpers import eventually
from ottla._testing.isolation import Isolation

ROUNDS = suite.count(0, 20)


@pytest.fixture
def three():
    with ottla.Cluster(nodes=3) as cluster:
        cluster.create_topic("orders", 3, replication_factor=3)
        cluster.wait()
        yield cluster


def kill(*numbers):
    return lambda cluster: [cluster.nodes[number - 1].kill() for number in numbers]


def cut_until_fenced(cluster):
    cluster.cut(1)

    def partitions():
        return cluster.admin.run("metadata", {"node": 2})["topics"][0]["partitions"]

    eventually(lambda: all(1 not in partition["isr"] for partition in partitions()))


BREAKS = {
    "nothing": lambda cluster: None,
    "requests dropped": lambda cluster: cluster.inject(drop="request"),
    "slow disk": lambda cluster: cluster.slow_disk(2, 30),
    "node paused": lambda cluster: cluster.nodes[0].pause(),
    "node cut off": lambda cluster: cluster.cut(1),
    "node fenced": cut_until_fenced,
    **{f"killed {numbers}": kill(*numbers) for numbers in ([1], [3], [1, 2], [1, 3], [2, 3], [1, 2, 3])},
}


@pytest.mark.parametrize("name", BREAKS)
def test_a_healed_cluster_is_whole(three, name):
    times = []
    for count in range(1, max(ROUNDS, 1) + 1):
        three.topic("orders").send(b"tea").result()
        isolation = Isolation(three)
        BREAKS[name](three)
        time.sleep(0.1)  # the other nodes react
        began = time.perf_counter()
        isolation.end()
        times.append((time.perf_counter() - began) * 1000)
        three.wait(0)
        assert three.faults() == [] and {node.state for node in three.nodes} == {"running"}
        assert len(list(three.topic("orders").read())) == count
    if ROUNDS:
        print(f"\n{name}: median {statistics.median(times):.1f} ms, longest {max(times):.1f} ms")
        assert statistics.median(times) < 50


def test_each_fault_ends_by_itself(three):
    three.nodes[2].pause()
    three.nodes[2].kill()
    with three.cut(1, 2):
        killed, cut = three.faults()
        assert (killed.description, cut.description) == ("node 3 is killed", "the link between nodes 1 and 2 is cut")
        killed.heal()
        assert three.nodes[2].alive and not killed.active and cut.active
        three.heal()
    assert not cut.active


def test_a_fault_that_never_matched_says_so_unless_its_block_has_failed(three, recwarn):
    with pytest.raises(KeyError), three.inject("Produce", delay=1):
        raise KeyError
    with three.inject("Produce", delay=0.001) as fault:
        three.topic("orders").send(b"tea").result()
        three.heal()
    assert fault.hits >= 1 and not [warning for warning in recwarn if warning.category is ottla.UnmatchedFaultWarning]
    with pytest.warns(ottla.UnmatchedFaultWarning, match="never matched: .*ordres") as caught:
        with three.inject("Produce", topic="ordres", delay=1):
            three.topic("orders").send(b"tea").result()
    assert caught[0].filename == __file__


@pytest.mark.thorough
def test_the_history_drops_only_faults_that_have_ended():
    with ottla.Cluster() as cluster:
        lasting = cluster.inject("Produce", delay=1)
        cluster.nodes[0].pause()
        ended = cluster.faults()[1]
        for _ in range(501):
            cluster.nodes[0].resume()
            cluster.nodes[0].pause()
        assert len(cluster.fault("history")) == 1002 and lasting.active and not ended.active
    assert not lasting.active
    with pytest.raises(ottla.ClosedError):
        _ = lasting.hits


def test_wrong_calls_are_refused(three):
    for operation, arguments, message in [
        ("melt", {}, "there is no operation melt, only .*heal"),
        ("kill", {}, "kill: needs the argument node"),
        ("kill", {"node": "one"}, 'expects a node number, not "one"'),
        ("kill", {"nodes": 1}, "has no argument nodes, only node"),
        ("remove", {"id": 99}, "there is no fault 99"),
    ]:
        with pytest.raises(ottla.Error, match=message):
            three.fault(operation, **arguments)
    with ottla.Cluster() as other, pytest.raises(ValueError, match="belongs to another cluster"):
        three.full_disk(other.nodes[0])


def test_an_operation_that_waits_can_be_interrupted_and_holds_up_nothing():
    with ottla.Cluster() as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        cluster.nodes[0].pause()
        waiting = pool.submit(cluster.fence_producer, "billing")
        previous = signal.signal(signal.SIGUSR1, signal.default_int_handler)
        with pytest.raises(KeyboardInterrupt):
            threading.Timer(0.2, signal.raise_signal, [signal.SIGUSR1]).start()
            cluster.fence_producer("billing")
        signal.signal(signal.SIGUSR1, previous)
        assert cluster.nodes[0].state == "paused"
        cluster.close()
        assert isinstance(waiting.exception(), ottla.ClosedError)


def test_a_cluster_closes_although_a_fault_holds_its_records_back():
    cluster = ottla.Cluster()
    cluster.inject("Produce", error="NOT_ENOUGH_REPLICAS")
    cluster.topic("orders").send(b"tea")
    with pytest.raises(ottla.TimedOutError, match="not all records"):
        cluster.close(timeout=0.1)
    assert cluster.closed
