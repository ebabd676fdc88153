"""One node becomes three while foreign clients write, and then the first one dies."""

import contextlib
import signal
import subprocess

from node import PROGRAM, Node, lasting_port
from writers import IMPATIENT, PATIENCE, Counter, Transactor, await_true

TOPICS = ("t", "__consumer_offsets", "__transaction_state")
REFUSED = 'ottla_topic_failed_produces_total{topic="t"}'
SETTINGS = {
    "min.insync.replicas": 2,
    "auto.leader.rebalance.enable": "false",  # a former leader refuses writes, and that is not what is tested
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 3,
}


def test_all_topics_get_three_copies_and_no_write_is_refused(confluent, tmp_path, monkeypatch):
    # A client that knows only the first node is lost with it. By itself librdkafka looks for new ones every five minutes.
    monkeypatch.setitem(IMPATIENT, "topic.metadata.refresh.interval.ms", 1000)
    with contextlib.ExitStack() as stack:
        founder = Node(tmp_path / "founder", SETTINGS)
        stack.callback(founder.process.kill)
        admin = confluent.admin.AdminClient({"bootstrap.servers": founder.address, **IMPATIENT})
        admin.create_topics([confluent.admin.NewTopic("t", 3)])["t"].result(PATIENCE)
        writers = [Counter(confluent, founder.address, 0), Transactor(confluent, founder.address, 1)]
        for writer in writers:
            stack.callback(writer.stopping.set)
        await_true("nothing is written", lambda: all(writer.stored for writer in writers))

        def copies_in_sync():
            topics = admin.list_topics(timeout=PATIENCE).topics
            return {len(partition.isrs) for name in TOPICS for partition in topics[name].partitions.values()}

        assert copies_in_sync() == {1}
        refused_before = founder.metrics()[REFUSED]
        ports = [lasting_port(), lasting_port()]
        for port in ports:
            settings = ["--set", f"log.dirs={tmp_path / str(port)}", "--set", f"listeners=PLAINTEXT://127.0.0.1:{port}"]
            joiner = subprocess.Popen([PROGRAM, "node", "--join", founder.address, *settings], stdout=subprocess.DEVNULL)
            stack.callback(joiner.wait)
            stack.callback(joiner.kill)
        await_true("copies are missing", lambda: copies_in_sync() == {3})
        assert founder.metrics()[REFUSED] == refused_before

        def all_vote():
            told = founder.metrics()
            return told["ottla_quorum_voters"] == 3 and told["ottla_quorum_committed_offset"] == told["ottla_quorum_log_end_offset"]

        await_true("the new nodes do not vote", all_vote)
        founder.stop(signal.SIGKILL)
        for writer in writers:
            stored = writer.stored
            await_true("nothing is acknowledged any more", lambda: writer.stored > stored + 1)
            writer.stop()
            writer.settings["bootstrap.servers"] = f"127.0.0.1:{ports[0]}"
            writer.check()
