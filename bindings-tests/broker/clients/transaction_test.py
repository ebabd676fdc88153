"""Transactions of foreign clients. Committed records are read exactly once, and all others never."""

import contextlib

import pytest
from harness.clients import Refused
from harness.transactors import TRANSACTORS, transactor


@pytest.fixture(scope="module", params=TRANSACTORS)
def txn_client(request, node):
    with contextlib.closing(transactor(request.param, node.address, node.credentials)) as driver:
        yield driver


class Writer:
    """A transactional producer."""

    made = 0

    def __init__(self, txn_client, id, timeout_ms=30_000):
        Writer.made += 1
        self.txn_client, self.name = txn_client, f"producer {Writer.made}"
        txn_client.call("init", name=self.name, id=id, timeout_ms=timeout_ms)

    def begin(self):
        self.txn_client.call("begin", name=self.name)

    def send(self, topic, *values):
        self.txn_client.call("send", name=self.name, topic=topic, partition=0, values=values)

    def offsets(self, group, topic, offset):
        self.txn_client.call("offsets", name=self.name, group=group, topic=topic, partition=0, offset=offset)

    def end(self, commit):
        self.txn_client.call("end", name=self.name, commit=commit)


def read(txn_client, topic, count, committed=True, timeout_ms=20_000):
    return txn_client.call("read", topic=topic, partition=0, count=count, committed=committed, timeout_ms=timeout_ms)[
        "values"
    ]


def nothing_more(txn_client, topic, count):
    """Reads for long enough to notice records beyond `count`."""
    values = read(txn_client, topic, count + 1, timeout_ms=500)
    assert len(values) == count
    return values


def test_reads_committed_records_and_no_aborted_ones(txn_client, topic):
    writer = Writer(txn_client, topic)
    for i in range(6):
        writer.begin()
        writer.send(topic, f"{i}a", f"{i}b")
        writer.send(topic + "-beside", f"{i}c")
        writer.end(commit=i % 2 == 0)
    wanted = [f"{i}{letter}" for i in (0, 2, 4) for letter in "ab"]
    assert read(txn_client, topic, 6) == wanted == nothing_more(txn_client, topic, 6)
    assert (
        read(txn_client, topic + "-beside", 3) == ["0c", "2c", "4c"] == nothing_more(txn_client, topic + "-beside", 3)
    )
    assert len(read(txn_client, topic, 12, committed=False)) == 12


def test_reads_nothing_from_the_first_open_transaction_on(txn_client, topic):
    slow, quick = Writer(txn_client, topic + "-slow"), Writer(txn_client, topic + "-quick")
    slow.begin()
    slow.send(topic, "slow")
    quick.begin()
    quick.send(topic, "quick")
    quick.end(commit=True)
    assert nothing_more(txn_client, topic, 0) == []
    slow.end(commit=True)
    assert read(txn_client, topic, 2) == ["slow", "quick"]


def test_a_zombie_is_fenced(txn_client, topic):
    zombie = Writer(txn_client, topic)
    zombie.begin()
    zombie.send(topic, "of the zombie")
    successor = Writer(txn_client, topic)
    with pytest.raises(Refused):
        zombie.send(topic, "too late")
        zombie.end(commit=True)
    successor.begin()
    successor.send(topic, "of its successor")
    successor.end(commit=True)
    assert read(txn_client, topic, 1) == ["of its successor"] == nothing_more(txn_client, topic, 1)


def test_an_abandoned_transaction_is_aborted_after_its_timeout(txn_client, topic):
    lazy, quick = Writer(txn_client, topic + "-lazy", timeout_ms=1500), Writer(txn_client, topic + "-quick")
    lazy.begin()
    lazy.send(topic, "given up")
    quick.begin()
    quick.send(topic, "seen")
    quick.end(commit=True)
    assert read(txn_client, topic, 1) == ["seen"]
    with pytest.raises(Refused):
        lazy.send(topic, "late")
        lazy.end(commit=True)
    assert nothing_more(txn_client, topic, 1) == ["seen"]


def test_a_groups_offsets_are_part_of_the_transaction(txn_client, topic):
    writer = Writer(txn_client, topic)

    def committed():
        return txn_client.call("committed", group=topic, topic=topic, partition=0)["offset"]

    for offset, commit, left in ((5, False, None), (7, True, 7), (9, False, 7)):
        writer.begin()
        writer.send(topic, "beside")
        writer.offsets(topic, topic, offset)
        writer.end(commit)
        assert committed() == left
