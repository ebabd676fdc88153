"""Every way of sending either stores all records or reports that it did not."""

import asyncio
import signal
import sys
import threading

import ottla
import pytest
from helpers import SECONDS, needs_threads_in_a_fork

METHODS = ["fork", "spawn", "forkserver"]

# No record leaves before a flush, so a test cannot pass because the process happened to live long enough.
PROGRAM = """
import asyncio, atexit, concurrent.futures, gc, multiprocessing, os, signal, sys, threading, time
BEFORE
import ottla

def connect(**settings):
    return ottla.connect(SERVERS, linger_ms=60_000, **settings).topic(TOPIC, value="int")

shared = connect()

def send(number):
    shared.send(number)

def send_all():
    for number in range(100):
        send(number)

def send_on_own_connection():
    own = connect()
    for number in range(100):
        own.send(number)

def send_after_return():
    threading.Thread(target=lambda: (time.sleep(0.2), send_all())).start()

def send_before_and_after_return():
    send(0)
    threading.Thread(target=lambda: (time.sleep(0.2), [send(number) for number in range(1, 100)])).start()

def send_and_raise():
    send_all()
    raise SystemExit(3)

def send_and_wait(sent):
    send_all()
    sent.send(None)
    # Python runs a handler only after the sleep if the signal comes just before it, so the sleeps are short.
    for _ in range(1000):
        time.sleep(0.1)

def send_from_loop():
    async def main():
        kafka = await ottla.aio.connect(SERVERS, linger_ms=60_000)
        for number in range(100):
            kafka.topic(TOPIC, value="int").send(number)
    asyncio.run(main())
    gc.collect()

def run(context, function):
    child = context.Process(target=function)
    child.start()
    child.join()
    print(child.exitcode)

def start_waiting(context, function=send_and_wait, **options):
    ours, theirs = context.Pipe()
    child = context.Process(target=function, args=(theirs,), **options)
    child.start()
    ours.recv()
    return child

MORE

if __name__ == "__main__":
    context = multiprocessing.get_context(METHOD)
    MAIN
"""


@pytest.fixture
def topic(kafka, name):
    kafka.create_topic(name, partitions=1)
    return kafka.topic(name, value="int")


@pytest.fixture
def program(script, servers, topic, tmp_path):
    """Runs PROGRAM from a file, which the children of spawn and forkserver import.

    Returns its output and its error output.
    """

    def run(main, method="fork", more="", before=""):
        if method == "fork":
            needs_threads_in_a_fork()
        parts = {
            "MORE": more,
            "BEFORE": before,
            "MAIN": main.replace("\n", "\n    "),
            "SERVERS": repr(servers),
            "METHOD": repr(method),
            "TOPIC": repr(topic.name),
        }
        text = PROGRAM
        for word, part in parts.items():
            text = text.replace(word, part)
        (tmp_path / "program.py").write_text(text)
        return script(
            "import os, sys\nos.execv(sys.executable, [sys.executable, '-W', 'ignore::DeprecationWarning', "
            f"{str(tmp_path / 'program.py')!r}])"
        ).end()

    return run


def stored(topic):
    return sorted(record.value for record in topic.read())


ALL = list(range(100))


@pytest.mark.parametrize("method", METHODS)
@pytest.mark.parametrize(
    "function",
    [
        "send_all",
        "send_on_own_connection",
        "send_after_return",
        "send_before_and_after_return",
        "send_and_raise",
        "send_from_loop",
    ],
)
@pytest.mark.thorough
def test_a_child_sends_its_records_before_it_ends(program, topic, method, function):
    assert program(f"run(context, {function})", method) == ("3\n" if function == "send_and_raise" else "0\n", "")
    assert stored(topic) == ALL


@pytest.mark.parametrize("method", METHODS)
def test_a_child_that_sends_while_it_imports(program, topic, method):
    assert program("run(context, int)", method, more="send(0 if __name__ == '__main__' else 1)") == ("0\n", "")
    assert stored(topic) == ([0] if method == "fork" else [0, 1])


def test_a_child_of_a_child(program, topic):
    more = "def both():\n    send(100)\n    run(multiprocessing.get_context('fork'), send_all)"
    assert program("send(101)\nrun(context, both)", more=more) == ("0\n0\n", "")
    assert stored(topic) == [*ALL, 100, 101]


POOLS = {
    "with": "with context.Pool(2) as pool:\n    pool.map(send, range(100))",  # which terminates the workers
    "close": "pool = context.Pool(2, maxtasksperchild=3)\npool.map(send, range(100))\npool.close()\npool.join()",
    "forgotten": "pool = context.Pool(2)\npool.map(send, range(100))",
    "executor": (
        "with concurrent.futures.ProcessPoolExecutor(2, context) as pool:\n    list(pool.map(send, range(100)))"
    ),
}


@pytest.mark.parametrize("method", METHODS)
@pytest.mark.parametrize("pool", POOLS)
@pytest.mark.thorough
def test_the_workers_of_a_pool_send_their_records(program, topic, method, pool):
    assert program(POOLS[pool], method) == ("", "")
    assert stored(topic) == ALL


@pytest.mark.parametrize("method", METHODS)
@pytest.mark.thorough
def test_a_worker_that_has_sent_while_it_imported_sends_its_records(program, topic, method):
    assert program(POOLS["with"], method, more="send(-1)") == ("", "")
    assert [value for value in stored(topic) if value >= 0] == ALL


@pytest.mark.thorough
@pytest.mark.parametrize("method", METHODS)
def test_a_terminated_child_sends_its_records_and_dies_of_the_signal(program, topic, method):
    assert program(
        "child = start_waiting(context)\nchild.terminate()\nchild.join()\nprint(child.exitcode)", method
    ) == (f"{-signal.SIGTERM}\n", "")
    assert stored(topic) == ALL


def test_a_daemon_sends_its_records_when_its_parent_ends(program, topic):
    assert program("start_waiting(context, daemon=True)") == ("", "")
    assert stored(topic) == ALL


def test_a_child_keeps_its_own_handler_of_sigterm(program, topic):
    more = "def handle(sent):\n    signal.signal(signal.SIGTERM, lambda *_: sys.exit(4))\n    send_and_wait(sent)"
    assert program(
        "child = start_waiting(context, handle)\nchild.terminate()\nchild.join()\nprint(child.exitcode)", more=more
    ) == ("4\n", "")
    assert stored(topic) == ALL


WITHOUT_CLUSTER = """
def lose(sent=None):
    with ottla.Cluster() as cluster:
        some = ottla.connect(cluster.bootstrap_servers, delivery_timeout_ms=60_000 if sent else 300).topic("t")
        some.send(b"stored").result()
    some.send(b"lost")
    if sent:
        sent.send(None)
        time.sleep(100)
"""


def test_a_child_logs_what_it_could_not_store(program):
    assert "a record for topic t was not stored: TIMED_OUT" in program("run(context, lose)", more=WITHOUT_CLUSTER)[1]


@pytest.mark.thorough
def test_a_terminated_child_logs_what_it_could_not_store(program):
    out, err = program(
        "child = start_waiting(context, lose)\nchild.terminate()\nchild.join()\nprint(child.exitcode)",
        more=WITHOUT_CLUSTER,
    )
    assert out == f"{-signal.SIGTERM}\n" and "terminating with unacknowledged records" in err


ENDS = {
    "threads": "for number in range(100):\n    threading.Thread(target=send, args=(number,)).start()",
    "executor": "concurrent.futures.ThreadPoolExecutor(8).map(send, range(100))",
    "late thread": "send_after_return()",
    "event loop": "send_from_loop()",
    "flush and _exit": "send_all()\nshared.connection.flush()\nos._exit(0)",
}


@pytest.mark.parametrize("end", ENDS)
@pytest.mark.thorough
def test_a_program_that_does_not_close(program, topic, end):
    assert program(ENDS[end]) == ("", "")
    assert stored(topic) == ALL


def test_an_exit_handler_that_runs_after_ours(program, topic):
    assert program("pass", before="atexit.register(lambda: send_on_own_connection())") == ("", "")
    assert stored(topic) == ALL


def at_once(call, count=8):
    barrier = threading.Barrier(count)
    threads = [
        threading.Thread(target=lambda number=number: (barrier.wait(SECONDS), call(number))) for number in range(count)
    ]
    interval = sys.getswitchinterval()
    sys.setswitchinterval(1e-6)
    try:
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    finally:
        sys.setswitchinterval(interval)


def test_threads_that_send_the_first_records_at_once(servers, topic):
    for _ in range(10):
        with ottla.connect(servers, linger_ms=60_000) as kafka:
            at_once(kafka.topic(topic.name, value="int").send)
    assert stored(topic) == sorted(10 * list(range(8)))


def test_threads_that_first_use_a_cluster_at_once_share_its_connection():
    with ottla.Cluster() as cluster:
        found = []
        at_once(lambda _: found.append(cluster.topic("orders").connection))
        assert len(found) == 8 and len(set(found)) == 1  # the one that close() flushes


def test_close_waits_for_what_a_callback_sends(servers, topic):
    with ottla.connect(servers, linger_ms=60_000) as kafka:
        some = kafka.topic(topic.name, value="int")
        left, refused = list(range(1, 10)), []

        def send_next(_):
            try:
                some.send(left[0]).add_done_callback(send_next)
                left.pop(0)
            except ottla.ClosedError:
                refused.append(left[0])

        some.send(0).add_done_callback(send_next)
    assert len(refused) == 1 and stored(topic) == list(range(refused[0]))


def test_an_event_loop_sends_a_value_as_it_was(servers, kafka, topic):
    async def main():
        async with ottla.aio.connect(servers) as connection:
            some, value = connection.topic(topic.name, value="json"), {}
            for number in range(3):  # they wait until the topic's leader is known
                value["id"] = number
                some.send(value)
            with pytest.raises(TypeError, match="JSON cannot represent"):
                some.send(object())

    asyncio.run(asyncio.wait_for(main(), SECONDS))
    assert [record.value for record in kafka.topic(topic.name, value="json").read()] == [
        {"id": number} for number in range(3)
    ]


def test_a_flush_does_not_wait_for_a_record_that_is_sent_during_it(servers, topic):
    """Another thread may run between any two calls of a flush. The profile function sends in its place."""
    with ottla.connect(servers, linger_ms=60_000) as connection:
        some = connection.topic(topic.name, value="int")
        first = some.send(0)
        sys.setprofile(lambda _, event, __: event == "c_return" and some.send(1))
        try:
            connection.flush(10)
        finally:
            sys.setprofile(None)
        assert first.done()


def test_a_flush_sends_the_record_of_a_thread_that_still_waits_for_metadata():
    with ottla.Cluster() as cluster:
        cluster.create_topic("orders")
        with ottla.connect(cluster.bootstrap_servers, linger_ms=60_000) as connection:
            cluster.nodes[0].pause()
            sender = threading.Thread(target=connection.topic("orders").send, args=(b"tea",))
            sender.start()
            with pytest.raises(TimeoutError):
                while sender.is_alive():
                    connection.flush(0.01)
            threading.Timer(0.2, cluster.nodes[0].resume).start()
            connection.flush(10)
            sender.join()
        assert [record.value for record in cluster.topic("orders").read()] == [b"tea"]


@pytest.mark.parametrize("setting", ["max.message.bytes", "segment.bytes"])
def test_a_refusal_for_size_names_the_limit_and_its_setting(setting):
    async def from_loop():
        async with ottla.aio.connect(cluster.bootstrap_servers, max_request_size=2**22) as kafka:
            await kafka.topic("small").send_many([value])

    def in_transaction():
        with cluster.transactional("large") as producer, producer.transaction() as out:
            out.send(small, value)

    with ottla.Cluster(max_request_size=2**22, message_max_bytes=2**22) as cluster:
        cluster.create_topic("small", settings={setting: 2**20})
        small, value = cluster.topic("small"), bytes(2**20)
        ways = lambda: small.send(value).result(), lambda: small.send_many([value]), lambda: asyncio.run(from_loop())
        for send in (*ways, in_transaction):
            with pytest.raises(ottla.Error, match=f"{2**20} bytes that the topic's {setting} allows"):
                send()
        with pytest.raises(ottla.Error, match=f"max.request.size allows {2**22}"):
            small.send(bytes(2**22))
        with pytest.raises(ottla.Error, match=f"at most {50 * 2**20}, regardless of max.request.size"):
            small.send(bytes(50 * 2**20))


def test_the_first_record_for_a_new_partition_is_stored(servers, kafka, name):
    async def main():
        async with ottla.aio.connect(servers) as connection:
            for count in (2, 3):
                await connection.topic(name).send(b"old")
                kafka.topic(name).send(b"old").result()
                growth = {"name": name, "count": count, "assignments": None}
                kafka.admin.send_request("CreatePartitions", {"topics": [growth], "timeoutMs": 30_000})
                assert kafka.topic(name).send(b"new", partition=count - 1).result().offset == 0
                assert (await connection.topic(name).send(b"new", partition=count - 1)).offset == 1
                with pytest.raises(ottla.UnknownTopicError, match=f"has no partition {count}"):
                    await connection.topic(name).send(b"early", partition=count)

    kafka.create_topic(name, partitions=1)
    asyncio.run(asyncio.wait_for(main(), SECONDS))
