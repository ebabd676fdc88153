"""Tests that a cluster leaves its process as it was, and what happens to a cluster when its process ends."""

import gc
import json
import pickle
import sys
import textwrap
import warnings
import weakref

import ottla
import pytest
from helpers import is_free, needs_threads_in_a_fork, responds

CYCLES = 1000


@pytest.fixture(autouse=True)
def _(temporary):
    pass


# --- collected, ended


def test_a_collected_cluster_closes_with_a_warning(temporary):
    cluster = ottla.Cluster()
    servers = cluster.bootstrap_servers
    with pytest.warns(ResourceWarning, match=f"unclosed <ottla.Cluster at {servers}"):
        del cluster
        gc.collect()
    assert is_free(servers) and list(temporary.iterdir()) == []


def test_a_cluster_in_a_cycle_with_its_log_is_collected():
    class Holder:
        def log(self, level, line):
            pass

    holder = Holder()
    holder.cluster = ottla.Cluster(log=holder.log)
    servers, alive = holder.cluster.bootstrap_servers, weakref.ref(holder)
    with pytest.warns(ResourceWarning) as caught:
        del holder
        gc.collect()
    caught.clear()  # the warning has the cluster as its source
    gc.collect()
    assert alive() is None and is_free(servers)


def test_a_closed_or_failed_cluster_gives_no_warning():
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        with ottla.Cluster():
            pass
        with pytest.raises(ottla.SettingError):
            ottla.Cluster(no_such_setting=1)
        gc.collect()


@pytest.mark.parametrize(
    "end", ["", "sys.exit(3)", "1 / 0", "threading.Thread(target=lambda: time.sleep(0.2)).start()"]
)
@pytest.mark.thorough
def test_the_end_of_the_interpreter_closes_open_clusters(script, temporary, end):
    program = script(
        "import ottla, sys, threading, time\nlines = []\nc = ottla.Cluster(log=lambda *line: lines.append(line))\n"
        f"print(c.bootstrap_servers)\n{end}",
        "-X",
        "dev",
    )
    servers = program.line()
    _, err = program.end({"sys.exit(3)": 3, "1 / 0": 1}.get(end, 0))
    assert is_free(servers) and list(temporary.iterdir()) == []
    assert "ZeroDivisionError" in err if end == "1 / 0" else err == ""


def test_after_a_kill_the_port_is_free_and_the_next_open_cleans_up(script, temporary):
    program = script("import ottla, time\nc = ottla.Cluster()\nprint(c.bootstrap_servers)\ntime.sleep(60)")
    servers = program.line()
    assert responds(servers)
    with ottla.Cluster():
        assert len(list(temporary.iterdir())) == 2  # the directory in use was not touched
    assert responds(servers)
    program.kill()
    assert is_free(servers)
    assert len(list(temporary.iterdir())) == 1
    with ottla.Cluster() as cluster:
        assert list(temporary.iterdir()) == [cluster.data_directory.parent]
    assert list(temporary.iterdir()) == []


# --- forks

FORKED = """
import os, ottla, sys
cluster = ottla.Cluster()
servers = cluster.bootstrap_servers
child = os.fork()
if child == 0:
    BODY
_, status = os.waitpid(child, 0)
print("child", os.waitstatus_to_exitcode(status), cluster.bootstrap_servers == servers)
cluster.close()
"""
BODIES = {
    "queries": (
        "try:\n        cluster.bootstrap_servers\n    except ottla.Error as error:\n"
        "        sys.exit(7 if error.code == ottla.ErrorCode.INVALID_STATE and 'fork' in error.message else 1)"
    ),
    "closes": (
        "try:\n        cluster.close()\n    except ottla.Error as error:\n"
        "        sys.exit(7 if error.code == ottla.ErrorCode.INVALID_STATE else 1)"
    ),
    "ends": "sys.exit(7)",
    "forgets": "del cluster\n    sys.exit(7)",
    "leaves": "cluster.__exit__(None, None, None)\n    sys.exit(7 if not cluster.closed else 1)",
    "opens its own": "with ottla.Cluster() as own:\n        sys.exit(7 if own.bootstrap_servers != servers else 1)",
    "has a repr": "sys.exit(7 if repr(cluster) == '<ottla.Cluster INVALID_STATE>' else 1)",
}


@pytest.mark.skipif("not hasattr(os, 'waitstatus_to_exitcode')")
@pytest.mark.parametrize("what", BODIES)
@pytest.mark.thorough
def test_a_fork_leaves_the_parents_cluster_alone(script, temporary, what):
    if what in ("closes", "opens its own"):
        needs_threads_in_a_fork()
    program = script(FORKED.replace("BODY", BODIES[what]), "-X", "dev", "-W", "ignore::DeprecationWarning")
    assert program.line() == "child 7 True"
    _, err = program.end()
    assert err == ""
    assert list(temporary.iterdir()) == []


def test_a_cluster_cannot_be_pickled():
    with ottla.Cluster() as cluster, pytest.raises(TypeError, match="pass its bootstrap_servers"):
        pickle.dumps(cluster)


# --- leaks


MEASURED = """
import gc, json, os, resource, sys
sys.path[:] = {path!r}
import ottla, pytest
from helpers import responds

def used_after(count):
    for _ in range(count):
        cycle()
    gc.collect()
    with open("/proc/self/statm") as file:
        resident_kib = int(file.read().split()[1]) * resource.getpagesize() // 1024
    return len(os.listdir("/proc/self/task")), len(os.listdir("/proc/self/fd")), resident_kib

{cycle}
print(json.dumps([used_after({warming_cycles}), used_after({cycles})]))
"""


def growth(script, cycle, warming_cycles):
    """How many threads, descriptors and KiB of memory a process gains in CYCLES calls of `cycle`, which is source text.

    It has a process of its own, because the clients of earlier tests may still open and close connections in this one.
    """
    text = MEASURED.format(path=sys.path, cycle=textwrap.dedent(cycle), warming_cycles=warming_cycles, cycles=CYCLES)
    before, after = json.loads(script(text).line())
    return [end - start for start, end in zip(before, after, strict=True)]


@pytest.mark.not_sanitized("it measures resident memory, and the sanitizer keeps what was freed")
@pytest.mark.slow
@pytest.mark.linux("it reads /proc")
def test_many_clusters_leave_the_process_as_it_was(script, temporary):
    cycle = """
    def cycle():
        with ottla.Cluster(log=lambda level, line: None) as cluster:
            assert responds(cluster.bootstrap_servers)
        with pytest.raises(ottla.SettingError):
            ottla.Cluster(num_partitions=0)
    """
    threads, descriptors, resident_kib = growth(script, cycle, 20)
    assert (threads, descriptors) == (0, 0)
    assert list(temporary.iterdir()) == []
    assert resident_kib < 2 * CYCLES + 2048, "KiB a cycle"


@pytest.mark.not_sanitized("it measures resident memory, and the sanitizer keeps what was freed")
@pytest.mark.slow
@pytest.mark.linux("it reads /proc")
def test_a_thousand_connections_leave_the_process_as_it_was(script):
    servers = script(
        "import ottla\nwith ottla.Cluster() as cluster:\n    print(cluster.bootstrap_servers)\n    input()"
    ).line()
    cycle = f"""
    def cycle():
        with ottla.connect({servers!r}, retry_backoff_ms=1) as kafka:
            some = kafka.topic("some")
            stored = some.send(b"x").result()
            assert [record.value for record in some.read(start=stored.offset)] == [b"x"]
    """
    threads, descriptors, resident_kib = growth(script, cycle, 50)
    assert (threads, descriptors) == (0, 0)
    assert resident_kib < 1024
