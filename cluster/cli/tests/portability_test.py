"""What goes wrong only on macOS. `make stress-portable` runs these tests on its code, too."""

import os
import socket
import subprocess
import time

from harness.cli import OTTLA
from harness.node import Node
from harness.preloads import preloading


def test_a_disk_that_ignores_case_has_one_spelling_of_a_topic_at_a_time(tmp_path):
    script = """
        ottla topic create orders --partitions 3 > /dev/null
        echo tea | ottla produce orders
        ! ottla topic create Orders
        ottla consume orders
        ottla topic delete orders > /dev/null
        ottla topic create Orders --partitions 3 > /dev/null
        echo coffee | ottla produce Orders
        ottla consume Orders
    """
    variables = os.environ | preloading("ignore_case", tmp_path / "ignore_case.so")
    variables["PATH"] = f"{os.path.dirname(OTTLA)}:{variables['PATH']}"
    command = [OTTLA, "run", "--nodes", "3", "--", "sh", "-ec", script]
    done = subprocess.run(command, env=variables, capture_output=True, text=True, timeout=60)
    assert (done.returncode, done.stdout) == (0, "tea\ncoffee\n"), done.stderr
    assert "collides with existing topic: orders" in done.stderr and "ignores case" in done.stderr


def test_a_node_sleeps_while_it_waits_for_the_rest_of_a_connection_preface(tmp_path):
    node = Node(tmp_path).start()

    def cpu_seconds():
        return node.metrics()["process_cpu_seconds_total"]

    try:
        with socket.create_connection(("127.0.0.1", node.port), timeout=30) as client:
            client.sendall(b"\x89O")
            before = cpu_seconds()
            time.sleep(1)
            assert cpu_seconds() - before < 0.2
            client.sendall(b"xx")  # now it is a client's request, of a negative size
            assert client.recv(1) == b""
    finally:
        node.stop()
