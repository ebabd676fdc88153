"""Kafka's tools for transactions, and its verifiable producer and consumer, against `ottla node`."""

import contextlib
import json
import re

import pytest
from harness.transactors import transactor
from tools_test import TOOLS, run

TRANSACTIONS = f"{TOOLS}.TransactionsCommand"

pytestmark = pytest.mark.usefixtures("jars")


@pytest.fixture
def txn_client(node):
    with contextlib.closing(transactor("confluent-kafka", node.address)) as driver:
        yield driver


def begun(txn_client, topic, *values):
    """Opens a transaction whose transactional id is the topic's name."""
    txn_client.call("init", name=topic, id=topic, timeout_ms=60_000)
    txn_client.call("begin", name=topic)
    txn_client.call("send", name=topic, topic=topic, partition=0, values=values)


def table(output):
    """Rows of a tool's table, as dictionaries by the names in its first line."""
    lines = [re.split(r"\t+", line.strip()) for line in output.splitlines() if line.strip()]
    names = [name.strip() for name in lines[0]]
    return [dict(zip(names, map(str.strip, line))) for line in lines[1:]]


def test_open_transactions_are_listed_and_described(node, txn_client):
    begun(txn_client, "listed", "x")
    [listed] = [row for row in table(run(node, TRANSACTIONS, "list")) if row["TransactionalId"] == "listed"]
    assert listed["Coordinator"] == "7"
    assert listed["TransactionState"] == "Ongoing"
    [described] = table(run(node, TRANSACTIONS, "describe", "--transactional-id", "listed"))
    assert described["TransactionState"] == "Ongoing"
    assert described["TransactionTimeoutMs"] == "60000"
    assert described["TopicPartitions"] == "listed-0"
    [producer] = table(run(node, TRANSACTIONS, "describe-producers", "--topic", "listed", "--partition", "0"))
    assert producer["ProducerId"] == described["ProducerId"] == listed["ProducerId"]
    assert producer["CurrentTransactionStartOffset"] == "0"
    txn_client.call("end", name="listed", commit=True)
    [described] = table(run(node, TRANSACTIONS, "describe", "--transactional-id", "listed"))
    assert described["TransactionState"] in ("PrepareCommit", "CompleteCommit")


def test_a_transaction_is_aborted_by_topic_and_offset(node, txn_client):
    begun(txn_client, "stuck", "of the stuck")
    begun(txn_client, "stuck-behind", "elsewhere")
    txn_client.call("send", name="stuck-behind", topic="stuck", partition=0, values=["behind"])
    txn_client.call("end", name="stuck-behind", commit=True)
    run(node, TRANSACTIONS, "abort", "--topic", "stuck", "--partition", "0", "--start-offset", "0")
    read = txn_client.call("read", topic="stuck", partition=0, count=1, committed=True, timeout_ms=10_000)
    assert read["values"] == ["behind"]


def test_no_transaction_hangs(node, txn_client):
    begun(txn_client, "open", "x")
    assert table(run(node, TRANSACTIONS, "find-hanging", "--broker-id", "7")) == []


def test_the_verifiable_consumer_reads_from_the_verifiable_producer(node):
    output = run(node, f"{TOOLS}.VerifiableProducer", "--topic", "verified", "--max-messages", "500", "--acks", "-1")
    sent = [json.loads(line) for line in output.splitlines() if line.startswith("{")]
    assert sum(line["name"] == "producer_send_success" for line in sent) == 500
    assert sent[-1]["acked"] == 500
    output = run(
        node, f"{TOOLS}.VerifiableConsumer", "--topic", "verified", "--group-id", "verified", "--max-messages", "500"
    )
    read = [json.loads(line) for line in output.splitlines() if line.startswith("{")]
    assert sum(line["count"] for line in read if line["name"] == "records_consumed") == 500
    assert [line for line in read if line["name"] == "offsets_committed"][-1]["offsets"][0]["offset"] == 500
