"""The commands that move replicas: `ottla balance`, `cluster drain`, `topic alter` and `topic reassign`."""

import json
import signal
import subprocess
import time

import pytest
from harness.cli import OTTLA
from harness.waiting import eventually

THROTTLE = "ottla.replication.catch.up.bytes.per.second"
RECORDS = "".join(f"{number}:{number:0999}\n" for number in range(2000))  # 2 MB


def partitions(nodes, topic):
    return [json.loads(line) for line in nodes.run("topic", "describe", topic, "--json").splitlines()]


def replicas(nodes, topic):
    return [[replica["node"] for replica in partition["replicas"]] for partition in partitions(nodes, topic)]


def fill(nodes, topic, *options):
    nodes.run("topic", "create", topic, *options)
    nodes.run("produce", topic, "--key-separator", ":", input=RECORDS)


def has_all_records(nodes, topic):
    return sorted(int(line) for line in nodes.run("consume", topic).splitlines()) == list(range(2000))


def refusal(nodes, *words):
    done = nodes.run(*words, check=False)
    assert done.returncode != 0, done.stdout
    return " ".join(done.stderr.split())


def test_a_new_node_gets_its_share_and_a_second_plan_is_empty(fleet):
    nodes = fleet(count=4)
    for id in (1, 2, 3):
        nodes[id].launch()
    for id in (1, 2, 3):
        nodes[id].await_ready()
    fill(nodes, "orders", "--partitions", "40")
    nodes[4].start().await_ready()
    before = replicas(nodes, "orders")
    plan = json.loads(nodes.run("balance", "--plan", "--json"))
    assert [(node["replicasAfter"], node["leadersAfter"]) for node in plan["nodes"]] == [(30, 10)] * 4
    assert 1e6 < plan["bytes"] < 2e6 and replicas(nodes, "orders") == before

    assert nodes.run("balance").endswith("The moves are complete.\n")
    assert sum(4 in ids for ids in replicas(nodes, "orders")) == 30
    eventually(lambda: sum(partition["leader"] == 4 for partition in partitions(nodes, "orders")) == 10)
    assert nodes.run("balance") == "Nothing needs to move.\n"
    assert has_all_records(nodes, "orders")


@pytest.mark.thorough
def test_a_drain_survives_the_controllers_death_and_its_node_gets_no_new_topics(fleet):
    nodes = fleet({THROTTLE: 200_000}, count=5).start()
    fill(nodes, "orders", "--partitions", "10")
    nodes.run("cluster", "drain", "5", "--no-wait")
    controller = json.loads(nodes.run("quorum", "--json"))["leaderId"]
    command = [OTTLA, "cluster", "drain", "5", "--bootstrap-server", nodes.address]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as drain:
        assert drain.stdout.readline().startswith("Already moving:")
        nodes[controller].stop(signal.SIGKILL)
        nodes[controller].launch()
        assert "Node 5 has no replicas" in drain.stdout.read()
    assert drain.returncode == 0
    nodes[controller].await_ready()
    nodes.run("topic", "create", "prices", "--partitions", "20")
    assert not any(5 in ids for topic in ("orders", "prices") for ids in replicas(nodes, topic))
    assert "1 are cordoned" in refusal(nodes, "topic", "create", "wide", "--replication-factor", "5")
    assert all(5 not in move["to"] for move in json.loads(nodes.run("balance", "--plan", "--json"))["moves"])
    nodes[5].stop()
    assert has_all_records(nodes, "orders")
    eventually(lambda: nodes.run("cluster", "remove", "5", check=False).returncode == 0)


def test_a_drain_is_refused_before_anything_moves_and_can_be_cancelled(fleet):
    nodes = fleet({THROTTLE: 1024}, count=4).start()
    fill(nodes, "orders", "--partitions", "4")
    before = replicas(nodes, "orders")
    assert "needs 3 replicas, and only nodes 1 and 2 can take one" in refusal(nodes, "cluster", "drain", "3", "4")
    assert "no broker 9, only nodes 1, 2, 3 and 4" in refusal(nodes, "cluster", "drain", "9")
    assert replicas(nodes, "orders") == before and "cordoned" not in nodes.run("config", "show", "node", "3")

    assert "Node 3 is a voter" in nodes.run("cluster", "drain", "3", "--no-wait")
    advice = ("moving to other nodes", "Node 3 is cordoned")
    eventually(lambda: all(phrase in " ".join(nodes.run("cluster", "--check").split()) for phrase in advice))
    assert "moving to other nodes" in " ".join(nodes.run("topic", "describe", "orders").split())
    assert "node 3 is cordoned" in refusal(nodes, "topic", "reassign", "orders", "--partition", "0", "--replicas", "3")
    count = sum(3 in ids for ids in before)
    assert nodes.run("cluster", "drain", "3", "--cancel").startswith(f"Cancelled {count} move")
    eventually(lambda: [sorted(ids) for ids in replicas(nodes, "orders")] == [sorted(ids) for ids in before])
    assert "cordoned" not in nodes.run("config", "show", "node", "3") and has_all_records(nodes, "orders")


@pytest.mark.thorough
def test_the_replicas_of_a_dead_node_are_rebuilt_unless_it_had_the_only_one(fleet):
    nodes = fleet(count=4).start()
    fill(nodes, "orders", "--partitions", "8")
    nodes.run("topic", "create", "single", "--replication-factor", "1")
    nodes.run("topic", "reassign", "single", "--partition", "0", "--replicas", "4")
    nodes.run("topic", "create", "other", "--replication-factor", "1")
    nodes.run("topic", "reassign", "other", "--partition", "0", "--replicas", "1")
    nodes[4].stop(signal.SIGKILL)
    eventually(lambda: partitions(nodes, "single")[0]["leader"] == -1)
    assert "single-0 has no leader" in refusal(nodes, "cluster", "drain", "4")
    assert "node 4 is down" in refusal(nodes, "topic", "reassign", "other", "--partition", "0", "--replicas", "4,1")
    nodes.run("topic", "delete", "single")
    nodes.run("cluster", "drain", "4")
    assert [sorted(ids) for ids in replicas(nodes, "orders")] == [[1, 2, 3]] * 8 and has_all_records(nodes, "orders")


@pytest.mark.thorough
def test_a_topic_gets_more_partitions_and_another_replication_factor(fleet):
    nodes = fleet().start()
    fill(nodes, "orders", "--partitions", "3", "--replication-factor", "1")
    assert "would not be an increase" in refusal(
        nodes, "topic", "alter", "orders", "--partitions", "2", "--replication-factor", "3"
    )
    assert "needs 4 replicas" in refusal(nodes, "topic", "alter", "orders", "--replication-factor", "4")
    assert "needs --partitions or" in refusal(nodes, "topic", "alter", "orders")
    assert 'no topic "order"' in refusal(nodes, "topic", "alter", "order", "--replication-factor", "2")
    assert [len(ids) for ids in replicas(nodes, "orders")] == [1] * 3

    nodes.run("topic", "alter", "orders", "--partitions", "5", "--replication-factor", "3")
    assert [len(ids) for ids in replicas(nodes, "orders")] == [3] * 5
    nodes.run("topic", "alter", "orders", "--replication-factor", "2")
    assert [len(ids) for ids in replicas(nodes, "orders")] == [2] * 5 and has_all_records(nodes, "orders")
    nodes.run("config", "set", "topic", "orders", "min.insync.replicas=2")
    lower = ("topic", "alter", "orders", "--replication-factor", "1", "--plan")
    eventually(lambda: "min.insync.replicas is 2" in " ".join(nodes.run(*lower, check=False).stderr.split()))

    nodes.run("topic", "create", "prices")
    nodes.run("topic", "alter", "prices", "--replication-factor", "2")
    time.sleep(1.5)  # the controller adds replicas to topics with the default factor once a second
    assert [len(ids) for ids in replicas(nodes, "prices")] == [2]
    for wrong, reason in (("1,1", "no duplicates"), ("1,9", "no broker 9")):
        assert reason in refusal(nodes, "topic", "reassign", "orders", "--partition", "0", "--replicas", wrong)
    assert "no partition 5" in refusal(nodes, "topic", "reassign", "orders", "--partition", "5", "--replicas", "1")


@pytest.mark.slow
def test_a_leader_obeys_kafkas_throttle(fleet):
    nodes = fleet().start()
    nodes.run("topic", "create", "orders", "--replication-factor", "1")
    nodes.run("topic", "reassign", "orders", "--partition", "0", "--replicas", "1")
    for _ in range(10):
        nodes.run("produce", "orders", "--key-separator", ":", input=RECORDS)
    nodes.run("config", "set", "node", "1", "leader.replication.throttled.rate=5000000")
    began = time.monotonic()
    plan = json.loads(nodes.run("topic", "reassign", "orders", "--partition", "0", "--replicas", "2", "--json"))
    rate = plan["bytes"] / (time.monotonic() - began)
    print(f"{rate:.0f} bytes a second")
    assert rate < 5.5e6
    eventually(lambda: partitions(nodes, "orders")[0]["leader"] == 2)

    nodes.run("config", "set", "node", "2", "leader.replication.throttled.rate=0")
    nodes.run("topic", "reassign", "orders", "--partition", "0", "--replicas", "3", "--no-wait")
    eventually(lambda: nodes[2].metrics()["ottla_replica_throttled_seconds_total"] > 10)
    nodes.run("topic", "alter", "orders", "--partitions", "2")
    assert [len(ids) for ids in replicas(nodes, "orders")] == [2, 1]
    nodes.run("config", "set", "node", "2", "leader.replication.throttled.rate=1000000000")
    eventually(lambda: replicas(nodes, "orders")[0] == [3])


@pytest.mark.slow
def test_a_follower_obeys_kafkas_throttle_for_all_its_leaders_together(fleet):
    nodes = fleet({"ottla.replication.window.bytes": 65536}).start()
    nodes.run("topic", "create", "orders", "--partitions", "2", "--replication-factor", "1")
    for index in (0, 1):
        nodes.run("topic", "reassign", "orders", "--partition", str(index), "--replicas", str(index + 1))
    for _ in range(5):
        nodes.run("produce", "orders", "--key-separator", ":", "--set", "batch.size=16384", input=RECORDS)
    nodes.run("config", "set", "node", "3", "follower.replication.throttled.rate=3000000")
    began = time.monotonic()
    for index in (0, 1):
        nodes.run("topic", "reassign", "orders", "--partition", str(index), "--replicas", "3", "--no-wait")
    eventually(lambda: replicas(nodes, "orders") == [[3], [3]])
    assert time.monotonic() - began > 2.5  # 10 MB, less the last batch of each leader


def test_the_default_min_isr_follows_the_number_of_replicas_and_can_be_restored(fleet):
    nodes = fleet().start()
    nodes.run("topic", "create", "two", "--replication-factor", "2")
    nodes.run("topic", "create", "three", "--replication-factor", "3")

    def minimums():
        shown = (nodes.run("config", "show", "topic", name, "min.insync.replicas") for name in ("two", "three"))
        return [int(text.split()[-1]) for text in shown]

    assert minimums() == [1, 2]
    nodes.run("config", "set", "node", "all", "min.insync.replicas=1")
    eventually(lambda: minimums() == [1, 1])
    nodes.run("config", "unset", "node", "all", "min.insync.replicas")
    eventually(lambda: minimums() == [1, 2])
