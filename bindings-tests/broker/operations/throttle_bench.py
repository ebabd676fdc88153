"""How closely a move keeps to its throttle, and what it costs a producer beside it: `make bench-failover`."""

import contextlib
import os
import pathlib
import statistics
import sys
import time

import pytest
from harness.writers import SyncFloor, Ticker, Topic

sys.path.append(str(pathlib.Path(__file__).parents[3] / "cluster/cli/tests"))
from harness.fleet import Fleet
from moves_test import THROTTLE  # noqa: E402

SECONDS = 8


@pytest.mark.parametrize(
    ("setting", "rate"), [("leader.replication.throttled.rate", 20_000_000), (THROTTLE, 100 << 20)]
)
def test_a_move_keeps_to_its_throttle_and_producers_keep_their_latency(confluent, tmp_path, setting, rate):
    with contextlib.closing(Fleet(tmp_path, {"min.insync.replicas": 2})) as nodes:
        nodes.start()
        Topic(confluent, nodes).await_isr()
        nodes.run("topic", "create", "large", "--replication-factor", "1")
        nodes.run("topic", "reassign", "large", "--partition", "0", "--replicas", "1")
        filler = confluent.Producer({"bootstrap.servers": nodes.address})
        for _ in range(rate * SECONDS // 100_000):
            filler.produce("large", bytes(100_000))
        assert filler.flush(120) == 0
        del filler
        os.sync()  # or writing these records back would slow the usual latency
        nodes.run("config", "set", "node", "1", f"{setting}={rate}")
        size = sum(segment.stat().st_size for segment in nodes[1].folder.glob("data/large-0/*.log"))

        def p99_ms(latencies):
            return 1000 * statistics.quantiles(latencies, n=100)[98]

        ticker, floor = Ticker(confluent, nodes.address, 0), SyncFloor(tmp_path)
        try:
            ticker.await_more(200)
            began = len(ticker.latencies), len(floor.latencies)
            time.sleep(SECONDS)
            usual, usual_floor = p99_ms(ticker.latencies[began[0] :]), p99_ms(floor.latencies[began[1] :])
            began, began_at = (len(ticker.latencies), len(floor.latencies)), time.monotonic()
            nodes.run("topic", "reassign", "large", "--partition", "0", "--replicas", "1,2")
            measured = size / (time.monotonic() - began_at)
            meanwhile, later_floor = p99_ms(ticker.latencies[began[0] :]), p99_ms(floor.latencies[began[1] :])
        finally:
            ticker.stop(), floor.stop()
    print(f"\n{setting}={rate}: {measured:.0f} bytes a second; p99 {usual:.1f} ms before, {meanwhile:.1f} ms meanwhile")
    print(f"a bare sync of the same disk: p99 {usual_floor:.1f} ms before, {later_floor:.1f} ms meanwhile")
    assert measured == pytest.approx(rate, rel=0.1) and meanwhile <= 2 * usual
