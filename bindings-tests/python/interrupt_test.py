"""Ctrl-C ends every call that waits, at once, and a member of a group leaves it."""

import statistics
import time

import pytest

LIMIT_SECONDS = 0.1
TRIES = 5
ROUNDS = 20  # this machine may be busy, but not always

PROGRAM = """
import itertools, ottla
cluster = ottla.Cluster()
kafka = ottla.connect(cluster.bootstrap_servers, buffer_memory=10_000)
some = kafka.topic("some")
some.send(b"x").result()
SETUP
while True:
    try:
        print("waits")
        WAIT
    except KeyboardInterrupt:
        print("interrupted")
"""
GONE = "cluster.close()"  # so nothing is acknowledged any more
JOINED = "records = some.consume('g').__enter__(); next(iter(records))"
WAITS = {
    "result": (GONE, "some.send(b'y').result()"),
    "flush": (GONE, "some.send(b'y'); kafka.flush()"),
    "send": (GONE, "for _ in itertools.count(): some.send(bytes(1000))"),
    "send_many": (GONE, "some.send_many(bytes(1000) for _ in itertools.count())"),
    "read": ("", "list(some.read(follow=True))"),
    "consume": (JOINED, "list(records)"),
    "queue": ("", "list(some.queue('workers'))"),
    "batches": (JOINED, "list(records.batches(10))"),
    "commit": (f"{JOINED}; {GONE}", "records.commit()"),
    "wait_until_caught_up": ("", "kafka.group('nobody').wait_until_caught_up(timeout=1000)"),
    "connect": ("", "ottla.connect('127.0.0.1:1', timeout=1000)"),
    # A request fails at once if it is sent before the client has noticed that its connection is closed.
    "request": (f"{GONE}; import time; time.sleep(0.5)", "kafka.admin.send_request('Metadata', timeout=1000)"),
    "future": (GONE, "some.send(b'y').future().result()"),
    "create_topic": (GONE, "kafka.create_topic('other')"),
    "poll": (
        "consumer = kafka.consumer(); consumer.assign([('some', 0)]); consumer.poll(timeout=30)",
        "consumer.poll(timeout=1000)",
    ),
    "position": (
        f"{GONE}; consumer = kafka.consumer(); consumer.assign([('some', 0)])",
        "consumer.position(('some', 0))",
    ),
    "transactional": (GONE, "kafka.transactional('t')"),
    "transaction": (
        f"producers = [kafka.transactional(str(number)) for number in range({TRIES * ROUNDS + 1})]; {GONE}",
        "with producers.pop().transaction() as out: out.send(some, b'y')",
    ),
    "wait": (
        "three = ottla.Cluster(nodes=3); three.create_topic('t', replication_factor=3); three.nodes[0].kill()",
        "three.wait(1000)",
    ),
}


@pytest.mark.parametrize("wait", WAITS)
@pytest.mark.thorough
def test_ctrl_c_ends_the_wait(script, wait):
    setup, call = WAITS[wait]
    program = script(PROGRAM.replace("SETUP", setup).replace("WAIT", call))
    for _ in range(ROUNDS):
        taken = []
        for _ in range(TRIES):
            assert program.line() == "waits"
            time.sleep(0.05)
            began = time.monotonic()
            program.interrupt()
            assert program.line() == "interrupted"
            taken.append(time.monotonic() - began)
        if statistics.median(taken) < LIMIT_SECONDS:
            program.kill()
            return
    raise AssertionError(f"the wait ends after {taken} seconds")


def test_ctrl_c_in_a_consuming_loop_leaves_the_group(script):
    program = script("""
import ottla
with ottla.Cluster() as cluster:
    cluster.topic("some").send(b"x").result()
    members = lambda: cluster.admin.send_request(
        "ConsumerGroupDescribe", {"groupIds": ["g"]}, to="group g"
    )["groups"][0]["members"]
    try:
        with cluster.topic("some").consume("g") as records:
            for record in records:
                print("waits", len(members()))
    except KeyboardInterrupt:
        print("left", len(members()), cluster.group("g").lag())
""")
    assert program.line() == "waits 1"
    time.sleep(0.1)
    program.interrupt()
    assert program.line() == "left 0 0"
    program.end()


def test_a_commit_with_offsets_needs_a_second_ctrl_c(script):
    program = script("""
import logging, sys, ottla
logging.basicConfig(stream=sys.stdout)
cluster = ottla.Cluster()
cluster.topic("some").send(b"x").result()
records = cluster.topic("some").consume("g")
next(iter(records))
with cluster.transactional("t").transaction(records):
    cluster.nodes[0].pause()
    print("waits")
""")
    assert program.line() == "waits"
    time.sleep(0.2)
    program.interrupt()
    assert "press Ctrl-C again to stop waiting" in program.line()
    time.sleep(0.2)
    program.interrupt()
    assert "could not be aborted: CLOSED" in program.line()
