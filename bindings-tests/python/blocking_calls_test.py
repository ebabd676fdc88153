"""Tests of waits: other threads run meanwhile, Ctrl-C ends the wait, and a program ends cleanly all the same.

A cluster waits for its log callable. So a callable that sleeps makes an open or a close take long here.
"""

import threading
import time

import ottla
import pytest
from helpers import is_free, responds

SLOW = """
import ottla, socket, sys, threading, time
slow = threading.Event()
def log(level, line):
    if slow.is_set():
        slow.clear()
        while not is_waiting():
            time.sleep(0.01)
        print("waiting")
        time.sleep(SLEEP)
"""


@pytest.fixture(autouse=True)
def _(temporary):
    pass


def test_other_threads_run_during_a_wait():
    entered, leave = threading.Event(), threading.Event()

    def log(level, line):
        entered.set()
        leave.wait(20)

    opened = []
    opener = threading.Thread(target=lambda: opened.append(ottla.Cluster(log=log, background_threads=3)))
    opener.start()
    assert entered.wait(20)
    assert not opened  # it waits for the log, and this thread runs
    leave.set()
    opener.join(20)
    assert responds(opened[0].bootstrap_servers)
    opened[0].close()


def test_another_thread_may_close_a_cluster():
    cluster = ottla.Cluster()
    closer = threading.Thread(target=cluster.close)
    closer.start()
    closer.join(20)
    assert cluster.closed
    with pytest.raises(ottla.ClosedError):
        _ = cluster.bootstrap_servers


def test_many_threads_may_use_and_close_one_cluster():
    cluster = ottla.Cluster()
    servers = cluster.bootstrap_servers
    outcomes, start = [], threading.Barrier(8)

    def use():
        start.wait()
        try:
            while True:
                assert cluster.bootstrap_servers == servers
                cluster.close()
        except ottla.ClosedError:
            outcomes.append("closed")

    threads = [threading.Thread(target=use) for _ in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(20)
    assert outcomes == ["closed"] * 8


def test_many_threads_may_open_clusters_at_once():
    clusters = []
    threads = [threading.Thread(target=lambda: clusters.append(ottla.Cluster())) for _ in range(6)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(30)
    assert len({cluster.bootstrap_servers for cluster in clusters}) == 6
    for cluster in clusters:
        assert responds(cluster.bootstrap_servers)
        cluster.close()


def test_ctrl_c_ends_the_wait_for_an_open(script, temporary):
    program = script(
        SLOW.replace("SLEEP", "2")
        + """
slow.set()
is_waiting = lambda: True
started = time.monotonic()
try:
    ottla.Cluster(log=log, background_threads=3)
except KeyboardInterrupt:
    print("interrupted", time.monotonic() - started < 1.5)
"""
    )
    assert program.line() == "waiting"
    program.interrupt()
    assert program.line() == "interrupted True"
    program.end()
    assert list(temporary.iterdir()) == []  # the interrupted open continued, and its cluster was closed before the end


def test_ctrl_c_ends_the_wait_for_a_close(script, temporary):
    program = script(
        SLOW.replace("SLEEP", "2")
        + """
cluster = ottla.Cluster(log=log, ottla_log_level="debug")
print(cluster.bootstrap_servers)
slow.set()
is_waiting = lambda: cluster.closed
host, port = cluster.bootstrap_servers.split(":")
junk = socket.create_connection((host, int(port)))
junk.sendall(b"GET / HTTP/1.1")  # a line in the log
started = time.monotonic()
try:
    cluster.close()
except KeyboardInterrupt:
    print("interrupted", time.monotonic() - started < 1.5, cluster.closed)
cluster.close()  # waits for the first
print("closed", time.monotonic() - started > 1.5)
"""
    )
    servers = program.line()
    assert program.line() == "waiting"
    program.interrupt()
    assert program.line() == "interrupted True True"
    assert program.line() == "closed True"
    program.end()
    assert is_free(servers) and list(temporary.iterdir()) == []


def test_ctrl_c_in_a_with_block_closes_the_cluster(script, temporary):
    program = script(
        "import ottla, time\nwith ottla.Cluster() as c:\n    print(c.bootstrap_servers)\n    time.sleep(60)"
    )
    servers = program.line()
    assert responds(servers)
    program.interrupt()
    _, err = program.end(-2)
    assert "KeyboardInterrupt" in err
    assert is_free(servers) and list(temporary.iterdir()) == []


SEND_JUNK = """
def provoke_log_line(servers):
    '''Sends junk, which makes the cluster log a line.'''
    host, port = servers.split(":")
    with socket.create_connection((host, int(port))) as junk:
        junk.sendall(b"GET / HTTP/1.1")
"""


def test_a_log_cannot_close_its_own_cluster(script, temporary):
    program = script(
        "import ottla, socket, threading"
        + SEND_JUNK
        + """
logged = threading.Event()
def log(level, line):
    if cluster is not None and not logged.is_set():
        try:
            cluster.close()
        except ottla.Error as error:
            print(error)
        logged.set()
cluster = None
cluster = ottla.Cluster(log=log, ottla_log_level="debug")
provoke_log_line(cluster.bootstrap_servers)
logged.wait(20)
print(cluster.closed, bool(cluster.bootstrap_servers))
cluster.close()
print(cluster.closed)
"""
    )
    assert "INVALID_STATE" in (output := program.line()) and "log callback" in output
    assert program.line() == "False True"
    assert program.line() == "True"
    program.end()
    assert list(temporary.iterdir()) == []


def test_a_cluster_closes_even_if_its_log_has_the_last_reference(script, temporary):
    program = script(
        "import ottla, socket, threading, time, weakref"
        + SEND_JUNK
        + """
entered, leave = threading.Event(), threading.Event()
def log(level, line):
    if ready:
        entered.set()
        leave.wait(20)
ready = []
cluster = ottla.Cluster(log=log, ottla_log_level="debug")
ready.append(True)
print(cluster.bootstrap_servers)
provoke_log_line(cluster.bootstrap_servers)
entered.wait(20)
last = weakref.ref(cluster)
del cluster
leave.set()
while last() is not None:
    time.sleep(0.01)
"""
    )
    servers = program.line()
    _, err = program.end()
    assert "unclosed" not in err  # such warnings are off by default
    assert is_free(servers) and list(temporary.iterdir()) == []


def test_an_idle_cluster_uses_no_processor_time():
    with ottla.Cluster():
        started = time.process_time()
        threading.Event().wait(0.5)
        assert time.process_time() - started < 0.1
