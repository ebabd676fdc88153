"""Chaos repeats its faults, keeps to its limits, and explains a failure. recipes_test.py runs applications under it."""

import re

import ottla
import pytest
from helpers import eventually

KILLS_NODE_2 = 5  # a seed that does so in its first round


def wait_for(cluster, chaos, text, count=1):
    """The descriptions of its faults, up to the one with which `text` has occurred so often."""

    def history():
        return [fault["description"] for fault in cluster.fault("history", after=chaos.id)]

    def up_to_text():
        faults = history()
        found = [at for at, description in enumerate(faults) if text in description]
        return len(found) >= count and faults[: found[count - 1] + 1]

    return eventually(up_to_text, history)


@pytest.fixture
def cluster():
    with ottla.Cluster(nodes=3) as cluster:
        cluster.create_topic("orders")
        yield cluster


def test_a_seed_repeats_its_faults(cluster):
    def faults(seed):
        with cluster.chaos(seed) as chaos:
            return wait_for(cluster, chaos, "is killed")

    assert faults(1) == faults(1) != faults(2)


def test_it_begins_at_once_also_on_one_node():
    with ottla.Cluster() as cluster:
        with cluster.chaos() as chaos:
            assert cluster.fault("history", after=chaos.id)
            assert cluster.topic("orders").send(b"tea").result().offset == 0
        assert cluster.faults() == []


def test_its_end_heals_its_own_faults_and_no_others(cluster):
    other = cluster.inject("DeleteTopics", delay=0.1)
    with cluster.chaos(KILLS_NODE_2) as chaos:
        wait_for(cluster, chaos, "node 2 is killed")
    assert [fault.id for fault in cluster.faults()] == [other.id]
    assert [node.state for node in cluster.nodes] == ["running"] * 3
    cluster.wait(timeout=0.001)
    assert chaos.hits > 0


def test_it_takes_no_second_node_down(cluster):
    cluster.nodes[0].kill()
    chaos = cluster.chaos(KILLS_NODE_2)
    assert wait_for(cluster, chaos, "kill")[-1] == "chaos skipped kill: a node has another fault"
    chaos.heal()
    assert [node.state for node in cluster.nodes] == ["killed", "running", "running"]


def test_a_topic_with_one_replica_keeps_its_records(cluster):
    cluster.create_topic("single", 3, replication_factor=1)
    single = cluster.topic("single", value="int")
    count = 0
    with cluster.chaos(KILLS_NODE_2):
        while not any("is killed" in fault["description"] for fault in cluster.fault("history")):
            single.send(count, partition=count % 3).result()
            count += 1
    assert sorted(record.value for record in single.read()) == list(range(count))


def test_batches_in_flight_are_stored_once_and_in_order(cluster):
    with ottla.connect(cluster.bootstrap_servers, batch_size=100) as kafka:
        for seed in range(1, 5):
            cluster.create_topic(f"numbers-{seed}")
            numbers = kafka.topic(f"numbers-{seed}", value="int")
            with cluster.chaos(seed):
                numbers.send_many(range(100))
                assert [record.value for record in numbers.read()] == list(range(100))


def test_healing_and_closing_end_it(cluster):
    wait_for(cluster, cluster.chaos(KILLS_NODE_2), "is killed")
    with pytest.raises(ottla.Error, match="chaos is already running"):
        cluster.chaos()
    cluster.heal()
    assert cluster.faults() == []
    chaos = cluster.chaos(KILLS_NODE_2)
    wait_for(cluster, chaos, "is killed")
    cluster.close()
    assert not chaos.active


def test_a_failure_prints_the_seed_and_the_faults(cluster, capsys):
    with pytest.raises(KeyError), cluster.chaos() as chaos:
        raise KeyError
    report = capsys.readouterr().err
    assert f"chaos(seed={chaos.seed})" in report and "not the client's timing" in report and "for Produce" in report


def test_pytest_runs_tests_under_chaos_and_prints_the_seed(pytester):
    pytester.makepyfile("""
        import pytest

        @pytest.fixture
        def calm(ottla_cluster):
            assert not ottla_cluster.faults()
            yield
            assert not ottla_cluster.faults()

        def test_with(ottla_cluster, calm):
            assert not ottla_cluster.faults()

        @pytest.mark.ottla_no_chaos
        def test_without(ottla_cluster):
            assert not ottla_cluster.faults()
    """)
    pytester.runpytest("--strict-markers").assert_outcomes(passed=2)
    first = pytester.runpytest("--ottla-chaos")
    first.assert_outcomes(passed=1, failed=1)
    option, seed = re.search(r"(--ottla-chaos-seed=(\d+))", first.stdout.str()).groups()
    lines = ["*Ottla: faults*", f"*chaos with seed {seed}", "*for Produce*", "*not the client's timing*"]
    pytester.runpytest(option).stdout.fnmatch_lines(lines)
