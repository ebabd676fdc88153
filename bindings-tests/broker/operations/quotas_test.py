"""Quotas with Kafka's clients and kafka-configs. `make bench-quotas` measures for a minute."""

import contextlib
import statistics
import subprocess
import time

import pytest
import suite
from broker.tools.tools_test import CONFIGS, TOOLS, run
from harness import fetched
from harness.node import Node
from harness.protocol import Connection, batch
from harness.waiting import eventually

IS_BENCHMARK = suite.options.stress
SECONDS = suite.stress(6, 60)
START_SECONDS = 100  # a JVM starts slowly on a busy machine
RATE = 250_000
BATCH = 16384

pytestmark = pytest.mark.usefixtures("jars")


def commands(address, records):
    """Clients that go as fast as they may. Each has its name as its client id and as its topic."""
    java = f"--bootstrap-server {address} --topic NAME --num-records {10**7} --command-property client.id=NAME"
    kcat = f"kcat -q -b {address} -t NAME -X client.id=NAME"
    producer, consumer = (fetched.java(f"{TOOLS}.{kind}Performance") for kind in ("Producer", "Consumer"))
    clients = {
        "java-in": (producer, f"{java} buffer.memory=1000000 --record-size 1000 --throughput -1"),
        "java-out": (consumer, f"{java} --fetch-size {BATCH} --timeout 600000"),
        "librdkafka-in": ([], f"{kcat} -P -X batch.size={BATCH} -X queue.buffering.max.messages=1000 -l {records}"),
        "librdkafka-out": ([], f"{kcat} -C -X max.partition.fetch.bytes={BATCH}"),
    }
    return {name: program + words.replace("NAME", name).split() for name, (program, words) in clients.items()}


def moved_bytes(node, names):
    """The time, and what each client has moved, at a moment when none has anything left in its bucket."""

    def sample():
        now, page = time.monotonic(), node.metrics()
        if page["ottla_quota_throttled_connections"] == len(names) and time.monotonic() - now < 0.05:
            return now, {
                name: page[f'ottla_topic_bytes_{name.split("-")[1]}_total{{topic="{name}"}}'] for name in names
            }

    return eventually(sample, "the clients are never all throttled", START_SECONDS)


def median_latency(connection, seconds):
    """Of a producer without a quota."""
    times, end = [], time.monotonic() + seconds
    topics = [dict(name="bystander", partition_data=[dict(records=batch())])]
    while (start := time.monotonic()) < end:
        response = connection.call("Produce", 9, acks=1, timeout_ms=30_000, topic_data=topics)
        times.append(time.monotonic() - start)
        assert response["throttle_time_ms"] == response["responses"][0]["partition_responses"][0]["error_code"] == 0
        time.sleep(0.01)
    return statistics.median(times)


def test_java_and_librdkafka_keep_to_their_quotas_and_slow_nobody_else(tmp_path):
    records = tmp_path / "records"
    records.write_text(("x" * 999 + "\n") * (RATE // 1000 * (SECONDS + START_SECONDS)))
    with contextlib.ExitStack() as stack:
        node = stack.enter_context(Node(tmp_path))
        connection = stack.enter_context(contextlib.closing(Connection(node.address)))
        clients = commands(node.address, records)
        connection.call("Metadata", 9, topics=[dict(name=name) for name in [*clients, "bystander"]])
        for name in "java-out", "librdkafka-out":
            subprocess.run(
                ["kcat", "-Pb", node.address, "-t", name, f"-Xbatch.size={BATCH}", "-l", records], check=True
            )
        alone = median_latency(connection, SECONDS / 10)
        rates = [dict(key=key, value=RATE) for key in ("producer_byte_rate", "consumer_byte_rate")]
        for name, command in clients.items():
            entity = [dict(entity_type="client-id", entity_name=name)]
            connection.call("AlterClientQuotas", 1, entries=[dict(entity=entity, ops=rates)])
            stack.callback(stack.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL)).kill)
        start, before = moved_bytes(node, clients)
        beside = median_latency(connection, SECONDS)
        end, after = moved_bytes(node, clients)

    shares = {name: (after[name] - before[name]) / (end - start) / RATE for name in clients}
    print(
        f"\nof the quota, in {end - start:.0f} s:", ", ".join(f"{name} {share:.1%}" for name, share in shares.items())
    )
    print(f"another producer's median latency: {alone * 1e6:.0f} us alone, {beside * 1e6:.0f} us beside them")
    assert shares == pytest.approx(dict.fromkeys(clients, 1), abs=0.05)
    assert beside < 1.5 * alone or not IS_BENCHMARK


def test_kafka_configs_sets_describes_and_deletes_quotas(standalone):
    who = ["--entity-type", "users", "--entity-name", "ann", "--entity-type", "clients", "--entity-default"]
    run(standalone, CONFIGS, "--alter", *who, "--add-config", "producer_byte_rate=1024,request_percentage=12.5")
    run(standalone, CONFIGS, "--alter", *who, "--delete-config", "producer_byte_rate")
    shown = run(standalone, CONFIGS, "--describe", "--entity-type", "users", "--entity-type", "clients")
    assert "user-principal 'ann', the default client-id are request_percentage=12.5\n" in shown
