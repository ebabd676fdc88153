"""The instructions of a node for one request, counted by Valgrind: `make bench-quotas AGAINST=path/to/ottla`."""

import contextlib
import pathlib
import re
import shutil
import tempfile

import pytest
import suite
from harness import node
from harness.protocol import Connection, batch, encode

COUNT = 10_000
AGAINST = suite.options.against
PRODUCE = dict(acks=1, timeout_ms=30_000, topic_data=[dict(name="t", partition_data=[dict(records=batch())])])
FRAMES = {
    "Metadata": encode("Metadata", 9, dict(topics=[dict(name="t")])),
    "Produce": encode("Produce", 9, PRODUCE),
    "Fetch": encode("Fetch", 11, dict(topics=[dict(topic="t", partitions=[dict(partition_max_bytes=100)])])),
}
QUOTAS = dict(
    entity=[dict(entity_type="user", entity_name=None)],
    ops=[dict(key=key, value=1e9) for key in ("producer_byte_rate", "consumer_byte_rate", "request_percentage")],
)


def instructions(frames, options):
    """From the start of a node to its end."""
    with tempfile.TemporaryDirectory() as folder:
        valgrind = ["valgrind", "-q", "--tool=cachegrind", "--cache-sim=no", f"--cachegrind-out-file={folder}/counts"]
        running = node.Node(pathlib.Path(folder), {"ottla.default.durability": "replicated"}, valgrind)
        with contextlib.closing(running.start(*options)):
            with contextlib.closing(Connection(running.address)) as connection:
                assert all(connection.exchange(frame) for frame in frames)
        return int(re.search(r"^summary: (\d+)", pathlib.Path(folder, "counts").read_text(), re.M)[1])


def measure(title, *first, options=()):
    first = [*first, *FRAMES.values()]
    base = instructions(first, options)
    counts = {
        api: round((instructions(first + [frame] * COUNT, options) - base) / COUNT) for api, frame in FRAMES.items()
    }
    print(f"\ninstructions for each request, {title}: {counts}")
    return counts


@pytest.mark.skipif(not shutil.which("valgrind"), reason="needs valgrind")
def test_a_request_without_quotas_costs_no_more_than_in_another_build(monkeypatch):
    ours = measure("without quotas")
    measure("with quotas that are not reached", encode("AlterClientQuotas", 1, dict(entries=[QUOTAS])))
    dev = measure("with --dev and no fault", options=["--dev", "1"])
    if AGAINST:
        monkeypatch.setattr(node, "PROGRAM", AGAINST)
        theirs = measure(AGAINST)
        assert [api for api in FRAMES if max(ours[api], dev[api]) > 1.01 * theirs[api]] == []
