"""The demo starts nodes of its own and kills one, or uses a cluster that runs."""

import re
import subprocess

from harness.cli import OTTLA


def demo(*words):
    return subprocess.run([OTTLA, "demo", "--records", "50000", *words], capture_output=True, text=True, timeout=60)


def test_nothing_is_lost_when_a_node_is_killed():
    done = demo()
    assert done.returncode == 0, done.stderr
    assert re.search(r"killed node \d", done.stdout)
    assert re.search(r"^lost +0$", done.stdout, re.M) and re.search(r"^duplicates +0$", done.stdout, re.M)
    assert re.search(r"^failover time +\d+\.\d+ s$", done.stdout, re.M)


def test_a_running_cluster_is_used(node):
    done = demo("--bootstrap-server", f"127.0.0.1:{node().port}")
    assert done.returncode == 0, done.stderr
    assert "killed" not in done.stdout and re.search(r"^lost +0$", done.stdout, re.M)


def test_a_missing_broker_is_named_at_once():
    done = demo("--bootstrap-server", "127.0.0.1:1")
    assert done.returncode == 1
    assert done.stderr == (
        "ottla: no broker responded at 127.0.0.1:1 (Connection refused); without --bootstrap-server, "
        "the demo starts nodes of its own\n"
    )
