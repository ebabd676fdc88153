"""Connections and records in a fork, in a pickle, and when their process exits."""

import os
import pickle

import ottla
import pytest
from helpers import eventually, needs_threads_in_a_fork

pytestmark = pytest.mark.thorough

SECONDS = 30


@pytest.fixture
def topic(kafka, name):
    kafka.create_topic(name, partitions=1)
    return kafka.topic(name, value="str")


def values(topic):
    return [record.value for record in topic.read()]


def in_child(call):
    """Runs the call in a forked child, and returns what it returns as text, or its error."""
    reading, writing = os.pipe()
    child = os.fork()
    if child == 0:
        try:
            output = str(call())
        except BaseException as error:
            output = f"{type(error).__name__}: {error}"
        os.write(writing, output.encode())
        os._exit(0)
    os.close(writing)
    with os.fdopen(reading) as pipe:
        output = pipe.read()
    assert os.waitpid(child, 0)[1] == 0
    return output


# --- forks


def test_a_forked_child_has_a_connection_of_its_own(topic):
    needs_threads_in_a_fork()
    topic.send("parent").result()
    assert in_child(lambda: (topic.send("child").result(SECONDS).offset, values(topic))) == "(1, ['parent', 'child'])"
    topic.send("parent again").result()
    assert values(topic) == ["parent", "child", "parent again"]


def test_unsent_records_stay_the_parents(script, servers, topic):
    needs_threads_in_a_fork()
    program = script(f"""
import os, ottla, sys
some = ottla.connect({servers!r}, linger_ms=60_000).topic({topic.name!r})
some.send(b"parent")
child = os.fork()
if child == 0:
    some.send(b"child")
    sys.exit()  # sends what waits in the child
print(os.waitpid(child, 0)[1])
""")
    assert program.line() == "0"
    program.end()
    assert values(topic) == ["child", "parent"]


def test_the_parents_deliveries_and_consumers_raise_in_the_child(topic):
    with topic.consume(topic.name) as records:
        delivery = topic.send("x")
        assert "and this process is a fork of it; open another one here" in in_child(lambda: delivery.result(SECONDS))
        assert "and this process is a fork of it; open another one here" in in_child(lambda: next(iter(records)))
        assert next(iter(records)).value == "x"
    assert delivery.result(SECONDS).offset == 0


# --- pickling


def test_records_batches_and_ranges_can_be_pickled(kafka, topic):
    orders = kafka.topic(topic.name, value="json")
    stored = orders.send({"id": 1}, key="eu", headers={"h": b"x"}).result()
    assert pickle.loads(pickle.dumps(stored)) == stored
    (record,) = orders.read()
    with orders.consume(topic.name, follow=False) as records:
        (batch,) = records.batches(10, timeout=0)
    for copy in (pickle.loads(pickle.dumps(record)), *pickle.loads(pickle.dumps(batch))):
        assert (copy.topic, copy.partition, copy.offset, copy.timestamp) == (topic.name, 0, 0, record.timestamp)
        assert (copy.key, copy.value, copy.headers) == ("eu", {"id": 1}, [("h", b"x")])
    assert repr(pickle.loads(pickle.dumps(orders.read()))) == f"<ottla.Range of {topic.name}, offsets 0: 0 to 1>"


def test_errors_can_be_pickled(topic):
    with pytest.raises(ottla.UnknownTopicError) as caught:
        topic.read(partition=3)
    copy = pickle.loads(pickle.dumps(caught.value))
    assert (type(copy), str(copy), copy.code) == (
        ottla.UnknownTopicError,
        str(caught.value),
        ottla.ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    )


# --- the end of the process


@pytest.mark.parametrize("end, code", [("", 0), ("sys.exit(3)", 3), ("1 / 0", 1), ("del kafka, some", 0)])
def test_buffered_records_are_sent_when_the_interpreter_exits(servers, topic, script, end, code):
    script(f"""
import ottla, sys
kafka = ottla.connect({servers!r}, linger_ms=60_000)
some = kafka.topic({topic.name!r})
some.send(b"last words")
{end}
""").end(code)
    assert values(topic) == ["last words"]


def test_buffered_records_are_sent_when_an_event_loop_has_ended(servers, topic, script):
    script(f"""
import asyncio, ottla
async def main():
    kafka = await ottla.aio.connect({servers!r}, linger_ms=60_000)
    await kafka.topics()
    kafka.topic({topic.name!r}).send(b"last words")
asyncio.run(main())
""").end()
    assert values(topic) == ["last words"]


def test_a_cluster_that_is_gone_does_not_block_the_exit(script):
    """The record might still be stored, so the exit waits for delivery.timeout.ms."""
    program = script("""
import ottla
cluster = ottla.Cluster()
kafka = ottla.connect(cluster.bootstrap_servers, delivery_timeout_ms=300, request_timeout_ms=100, linger_ms=0)
kafka.topic("t").send(b"x").result()
cluster.close()
kafka.topic("t").send(b"y")
""")
    assert "was not stored" in program.end()[1]


READING = """
import ottla, threading, time
cluster = ottla.Cluster()
orders = cluster.topic("orders")
orders.send(b"1").result()
started = threading.Event()
def read():
    READ
threading.Thread(target=read, daemon=True).start()
started.wait()
time.sleep(0.1)
print("end")
"""


@pytest.mark.parametrize(
    "read",
    ["for record in orders.read(follow=True): started.set()", "for record in orders.consume('g'): started.set()"],
)
def test_a_blocked_daemon_thread_does_not_break_the_exit(script, read):
    program = script(READING.replace("READ", read))
    assert program.line() == "end"
    program.end(0)


def test_a_daemon_thread_that_frees_a_client_does_not_break_the_exit(script):
    """The main thread keeps the GIL until the exit, so the other one waits for it inside the client's destructor."""
    script("""
import sys, threading, time
from ottla import _native
clients = [_native.Client([("bootstrap.servers", "127.0.0.1:1")], lambda level, line: None)]
class Lingering:
    def __del__(self, sleep=time.sleep):
        sleep(0.1)  # releases the GIL while the interpreter finalizes
sys.lingering = Lingering()
sys.setswitchinterval(2)
threading.Thread(target=clients.clear, daemon=True).start()
end = time.monotonic() + 0.3
while time.monotonic() < end:
    pass
""").end(0)


def test_an_idle_fork_exits_cleanly(script):
    program = script("""
import os, ottla, sys
with ottla.Cluster() as cluster:
    cluster.topic("orders").send(b"1").result()
    child = os.fork()
    if child == 0:
        sys.exit(0)
    print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
""")
    assert program.line() == "0"
    program.end(0)


def test_the_exit_sends_buffered_records_to_a_cluster_of_the_same_process(script, tmp_path):
    script(
        f"import ottla\ncluster = ottla.Cluster({str(tmp_path / 'data')!r})\n"
        "kafka = ottla.connect(cluster.bootstrap_servers, linger_ms=60_000)\nkafka.topic('orders').send(b'last')"
    ).end(0)
    with ottla.Cluster(tmp_path / "data") as cluster:
        assert [record.value for record in cluster.topic("orders").read()] == [b"last"]


def test_a_failure_is_logged_although_nobody_waits(caplog):
    with ottla.Cluster() as gone:
        connection = ottla.connect(gone.bootstrap_servers, delivery_timeout_ms=200, request_timeout_ms=100, linger_ms=0)
        orders = connection.topic("orders")
        orders.send(b"1").result(SECONDS)
    with caplog.at_level("ERROR", "ottla"):
        orders.send(b"2")
        eventually(lambda: caplog.records)
    assert "a record for topic orders was not stored: TIMED_OUT" in caplog.text
    connection._client.release()
