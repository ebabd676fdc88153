"""A hundred nodes in this process, and in a simulation."""

import subprocess
import sys

import ottla

SECONDS = 120


def test_a_hundred_nodes_survive_the_loss_of_a_tenth():
    # A node may reuse a port that a client of another test still connects to. That client could auto-create "orders".
    with ottla.Cluster(nodes=100) as cluster:
        cluster.create_topic("on-a-hundred-nodes", partitions=100, replication_factor=3)
        cluster.wait(SECONDS)
        topic = cluster.topic("on-a-hundred-nodes")
        replica_sets = [set(partition.isr) for partition in topic.partitions()]
        sent = []

        def write():
            for partition in range(100):
                value = b"%d" % len(sent)
                sent.append((value, topic.send(value, partition=partition)))

        lost = set()
        for number in [1, 2, *range(6, 101)]:  # three of the five voters stay
            if len(lost) == 10 or any(replicas <= lost | {number} for replicas in replica_sets):
                continue  # no partition can survive the loss of all its replicas
            write()
            cluster.nodes[number - 1].kill()
            lost.add(number)
            write()
            cluster.flush(SECONDS)
        assert len(lost) == 10
        acknowledged = {(done.result().partition, done.result().offset): value for value, done in sent}
        assert {(record.partition, record.offset): record.value for record in topic.read()} == acknowledged
        assert len(acknowledged) == len(sent)

        lines = str(cluster).splitlines()
        assert lines[0].endswith("and 97 more; 10 killed") and sum(" killed " in line for line in lines[1:]) == 10
        assert len(lines) < 30 and len(repr(cluster)) < 200
        cluster.nodes[0].restart()


def run_with_descriptors(soft, hard):
    program = f"""
import resource, ottla
resource.setrlimit(resource.RLIMIT_NOFILE, ({soft}, {hard}))
try:
    ottla.Cluster(nodes=40).close()
except ottla.Error as error:
    print(error)
"""
    return subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True).stdout


def test_many_nodes_get_the_descriptors_that_the_process_may_have():
    assert run_with_descriptors(1024, 4096) == ""
    assert "40 nodes need at least 1280 file descriptors, but the process is limited to 1024" in run_with_descriptors(
        1024, 1024
    )


def test_a_simulation_has_a_hundred_nodes():
    sim = ottla.Simulation(seed=3, nodes=100)
    sim.create_topic("orders", partitions=20, replication_factor=3)
    producer = sim.producer("orders", every_ms=5)
    sim.run(ms=100)
    leader = sim.leader("orders")
    leader.kill()
    sim.run(ms=1000)
    assert sim.leader("orders") != leader
    assert len(producer.deliveries) > 100 and len(sim.lost()) == 0
    assert len(set(sim.history("orders")["node"])) == 3
