"""One node becomes three while foreign clients write, and then the first one dies."""

import contextlib
import signal

from harness.node import Node
from harness.waiting import eventually
from harness.writers import FAST_RECONNECT, TIMEOUT_SECONDS, Counter, Transactor

TOPICS = ("t", "__consumer_offsets", "__transaction_state")
REFUSED = 'ottla_topic_failed_produces_total{topic="t"}'
SETTINGS = {
    "min.insync.replicas": 2,
    "auto.leader.rebalance.enable": "false",  # a former leader refuses writes, and that is not what is tested
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 3,
}


def test_all_topics_get_three_replicas_and_no_write_is_refused(confluent, tmp_path, monkeypatch):
    # A client that knows only the first node is lost with it. By itself librdkafka looks for new ones every five
    # minutes.
    monkeypatch.setitem(FAST_RECONNECT, "topic.metadata.refresh.interval.ms", 1000)
    with contextlib.ExitStack() as stack:
        first = Node(tmp_path / "first", SETTINGS).start()
        stack.callback(first.kill)
        admin = confluent.admin.AdminClient({"bootstrap.servers": first.address, **FAST_RECONNECT})
        admin.create_topics([confluent.admin.NewTopic("t", 3)])["t"].result(TIMEOUT_SECONDS)
        writers = [Counter(confluent, first.address, 0), Transactor(confluent, first.address, 1)]
        for writer in writers:
            stack.callback(writer.stopping.set)
        eventually(lambda: all(writer.stored for writer in writers), "nothing is written")

        def isr_sizes():
            topics = admin.list_topics(timeout=TIMEOUT_SECONDS).topics
            return {len(partition.isrs) for name in TOPICS for partition in topics[name].partitions.values()}

        assert isr_sizes() == {1}
        refused_before = first.metrics()[REFUSED]
        joiners = [Node(tmp_path / name).launch("--join", first.address) for name in ("second", "third")]
        for joiner in joiners:
            stack.callback(joiner.kill)
        eventually(lambda: isr_sizes() == {3}, "replicas are missing")
        assert first.metrics()[REFUSED] == refused_before

        def all_vote():
            result = first.metrics()
            return (
                result["ottla_quorum_voters"] == 3
                and result["ottla_quorum_committed_offset"] == result["ottla_quorum_log_end_offset"]
            )

        eventually(all_vote, "the new nodes do not vote")
        for client in (*(writer.producer for writer in writers), writers[1].group):
            # The nodes may have joined since its last refresh.
            assert len(client.list_topics(timeout=TIMEOUT_SECONDS).brokers) == 3
        assert first.stop(signal.SIGKILL) == -signal.SIGKILL
        for writer in writers:
            stored = writer.stored
            eventually(lambda: writer.stored > stored + 1, "nothing is acknowledged any more")
            writer.stop()
            writer.settings["bootstrap.servers"] = joiners[0].address
            writer.check()
