"""`ottla node` as a process: starts, stops, crashes, restarts, and hostile clients."""

import contextlib
import json
import re
import signal
import struct
import subprocess
import threading
import time

import pytest
from harness.cli import OTTLA
from harness.node import READY
from harness.raw_client import Closed, RawClient, batch
from harness.waiting import eventually


def misused(*arguments):
    return subprocess.run([OTTLA, "node", *arguments], capture_output=True, text=True, timeout=20)


# ---- Start and stop


def test_prints_its_address_and_stops_on_sigterm(node, tmp_path):
    it = node("node.id=7", "listeners=PLAINTEXT://127.0.0.1:0", "ottla.metrics.listener=127.0.0.1:0")
    addresses = r"listens at PLAINTEXT://127\.0\.0\.1:\d+, metrics at http://127\.0\.0\.1:\d+/metrics"
    data = re.escape(f"{tmp_path}/data")
    assert re.match(rf"ottla \S+: node 7 {addresses}, data in {data}, ready after \d+ ms\n", it.output())
    with it.client() as client:
        assert client.create_topic("t") == 0
    assert it.stop() == 0
    assert (tmp_path / "data" / ".kafka_cleanshutdown").exists()
    last = (tmp_path / "log").read_text().splitlines()[-1]
    assert re.fullmatch(r"time=\S+Z level=info msg=stopped", last)


def test_stops_on_sigint(node):
    assert node().stop(signal.SIGINT) == 0


def test_logs_json_when_set(node, tmp_path):
    assert node("ottla.log.format=json").stop() == 0
    lines = [json.loads(line) for line in (tmp_path / "log").read_text().splitlines()]
    assert lines[-1]["msg"] == "stopped" and lines[-1]["level"] == "info"


def test_a_file_of_settings(tmp_path):
    config = tmp_path / "server.properties"
    config.write_text(
        f"# as Kafka's\nlisteners=PLAINTEXT://127.0.0.1:0\nlog.dirs={tmp_path}/data\nnode.id=3\nnum.io.threads=8\n"
    )
    process = subprocess.Popen(
        [OTTLA, "node", "--config", str(config)], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    )
    assert READY.fullmatch(process.stdout.readline())[1] == "3"
    process.terminate()
    _, log = process.communicate(timeout=20)
    assert process.returncode == 0
    assert "num.io.threads has no effect" in log


def test_refuses_new_listeners_while_it_runs(node):
    done = node().run("config", "set", "node", "1", "listeners=PLAINTEXT://127.0.0.1:1")
    assert done.returncode == 1 and "listeners: it can only be changed by a restart" in done.stderr


def test_refuses_wrong_settings(tmp_path):
    done = misused("--set", "listenerz=x", "--set", "num.partitions=0")
    assert done.returncode == 2 and done.stdout == ""
    assert done.stderr.startswith(
        'ottla: --set: unknown node setting "listenerz"; the nearest is listeners\nottla: --set: num.partitions'
    )
    assert misused("--nonsense").returncode == 2
    done = misused("--set", "listeners=PLAINTEXT://0.0.0.0:0", "--set", f"log.dirs={tmp_path}/data")
    assert done.returncode == 2 and "ottla.insecure.listeners" in done.stderr
    assert not (tmp_path / "data").exists()


def test_refuses_a_directory_in_use(node, tmp_path):
    node()
    done = misused("--set", "listeners=PLAINTEXT://127.0.0.1:0", "--set", f"log.dirs={tmp_path}/data")
    assert done.returncode == 1 and f"{tmp_path}/data" in done.stderr


def test_refuses_a_port_in_use(node, tmp_path):
    it = node()
    done = misused("--set", f"listeners=PLAINTEXT://127.0.0.1:{it.port}", "--set", f"log.dirs={tmp_path}/other")
    assert done.returncode == 1 and "Address already in use" in done.stderr
    assert not (tmp_path / "other").exists()


# ---- Crashes


@pytest.mark.parametrize("durability", ["persisted", "replicated"])
@pytest.mark.thorough
def test_keeps_acknowledged_records_when_killed(node, durability):
    """The page cache survives the process, so everything acknowledged must be there, and no batch may be torn."""
    it = node(f"ottla.default.durability={durability}")
    records = batch([b"x" * 100] * 10)
    with it.client() as client:
        assert client.create_topic("t") == 0
    acknowledged = 0
    for _ in range(5):
        stop = time.monotonic() + 0.15
        killer = threading.Timer(0.15, it.process.kill)
        killer.start()
        try:
            with it.client() as client:
                while time.monotonic() < stop + 5:
                    error, base = client.produce("t", records)
                    assert error == 0
                    assert base >= acknowledged
                    acknowledged = base + 10
        except Closed, ConnectionError:
            pass
        killer.join()
        it.stop()
        it.start()
        with it.client() as client:
            batches = client.read_all("t")
            end = sum(count for _, count in batches)
            assert end >= acknowledged > 0
            acknowledged = end
    assert it.stop() == 0


def test_a_second_signal_ends_it_at_once(node):
    it = node()
    with it.client() as client:
        client.create_topic("t")
        # The first stop may or may not wait for this consumer. After the second signal the node must end either way.
        client.socket.sendall(client.frame(1, 4, client.fetch_body("t", 0, wait_ms=60_000)))
        it.process.send_signal(signal.SIGTERM)
        assert it.stop() in (0, 1)
    it.start()
    assert it.stop() == 0


# ---- Hostile clients (cluster/server/node/tests/many_clients_test.cc checks how much they slow others)


@pytest.mark.not_sanitized("it measures resident memory, and the sanitizer keeps what was freed")
def test_slow_senders_cost_little_memory(node):
    it = node()
    with it.client() as client:
        memory = it.resident()
        drips = [it.client() for _ in range(200)]
        frame = client.frame(18, 0, b"")
        big = struct.pack(">i", 90 << 20) + struct.pack(">hhi", 0, 7, 1)  # announces 90 MiB
        for at in range(len(big)):
            for drip in drips:
                drip.socket.sendall(big[at : at + 1])
        assert it.resident() - memory < 200 * (64 << 10), "memory follows what came, not what was announced"
        client.api_versions()
        for drip in drips:
            drip.socket.close()
        slow = it.client()
        for at in range(len(frame)):
            slow.socket.sendall(frame[at : at + 1])
            time.sleep(0.001)
        assert slow.read_response()


@pytest.mark.not_sanitized("it measures resident memory, and the sanitizer keeps what was freed")
def test_stops_reading_from_a_client_that_does_not_read(node):
    it = node("ottla.default.durability=replicated")
    with it.client() as client:
        assert client.create_topic("t") == 0
        records = batch([b"x" * 1000] * 500)
        for _ in range(20):
            assert client.produce("t", records)[0] == 0
        memory = it.resident()
        with it.client(receive_buffer=4096) as slow:
            slow.socket.settimeout(1)
            frame = slow.frame(1, 4, slow.fetch_body("t", 0, size=8 << 20))
            sent = 0
            try:
                for _ in range(200_000):
                    slow.socket.sendall(frame)
                    sent += 1
            except TimeoutError:
                pass
            assert sent < 200_000, "it went on reading"
            assert it.resident() - memory < 16 << 20
            client.api_versions()
        # The responses that were cut off no longer need their files.
        assert client.produce("t", records)[0] == 0
    assert it.stop() == 0


def test_caps_on_connections(node):
    it = node("max.connections.per.ip=2")
    with it.client() as first, it.client() as second:
        first.api_versions(), second.api_versions()
        with pytest.raises(Closed):
            with it.client() as third:
                third.api_versions()

    def is_served():
        with contextlib.suppress(Closed, ConnectionError), it.client() as again:
            again.api_versions()
            return True

    eventually(is_served, "the node still counts the closed connections", 5)


def test_closes_idle_connections(node):
    it = node("connections.max.idle.ms=300")
    with it.client() as client:
        client.api_versions()
        started = time.monotonic()
        with pytest.raises(Closed):
            client.receive(1)
        assert time.monotonic() - started > 0.2


@pytest.mark.parametrize(
    "frame",
    [
        struct.pack(">i", 0x7FFFFFFF) + b"\0" * 100,
        struct.pack(">i", -1),
        struct.pack(">i", 3) + b"abc",
        b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n",
        b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03" + b"\0" * 64,
        struct.pack(">i", 8) + struct.pack(">hhi", 999, 0, 1),
    ],
    ids=["endless", "negative", "short", "http", "tls", "unknown"],
)
def test_closes_the_connection_after_a_malformed_request(node, frame):
    it = node()
    with it.client() as client, it.client() as bystander:
        client.socket.sendall(frame)
        with pytest.raises((Closed, ConnectionError)):
            client.receive(1)
        bystander.api_versions()


# ---- Several nodes


def test_several_nodes_run_in_one_process(tmp_path):
    """They stop at once, because none has to hand anything over to the others. And they find their data again."""
    command = [
        OTTLA,
        "node",
        "--dev",
        "3",
        "--set",
        "listeners=PLAINTEXT://127.0.0.1:0",
        "--set",
        f"log.dirs={tmp_path}/data",
    ]
    for start in range(2):
        process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        ready = process.stdout.readline()
        ports = re.findall(r"PLAINTEXT://127\.0\.0\.1:(\d+)", ready)
        assert (
            re.fullmatch(r"ottla \S+: 3 nodes listen at .*, data in \S+/data, ready after \d+ ms\n", ready)
            and len(set(ports)) == 3
        )
        for port in ports:
            with RawClient(int(port)) as client:
                assert client.create_topic(f"t-{start}-{port}") == 0
        process.terminate()
        _, log = process.communicate(timeout=20)
        assert process.returncode == 0
        assert log.splitlines()[-1].endswith("msg=stopped") and "level=warn" not in log
    assert sorted(path.name for path in (tmp_path / "data").iterdir()) == ["node-1", "node-2", "node-3"]
    done = misused("--set", "listeners=PLAINTEXT://127.0.0.1:0", "--set", f"log.dirs={tmp_path}/data")
    assert done.returncode == 1 and "holds the data of several nodes" in done.stderr


@pytest.mark.parametrize("option", ["--dev", "--nodes"])
@pytest.mark.parametrize("number", ["0", "101", "three"])
def test_refuses_a_strange_number_of_nodes(option, number):
    done = misused(option, number)
    assert done.returncode == 2 and option in done.stderr
