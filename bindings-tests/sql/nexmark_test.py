"""Nexmark's queries, from topic to topic, give DuckDB's batch answers."""

import nexmark
import pytest

COUNT, RATE = 12_000, 100  # two minutes
CUTS = [0, 4_321, 4_400, COUNT]  # within windows and sessions


@pytest.fixture(scope="module")
def events():
    return nexmark.Events(COUNT, RATE)


@pytest.mark.parametrize("name", nexmark.QUERIES)
@pytest.mark.slow
def test_a_query_equals_its_batch_answer(kafka, events, name):
    query = nexmark.QUERIES[name]
    streams = [source for source in query.sources if source in nexmark.STREAMS]
    nexmark.declare(kafka, query.sources)
    if "shelf" in query.sources:
        events.send(kafka, "shelf")
    running = kafka.sql(query.statement(name))
    for low, high in zip(CUTS, CUTS[1:]):
        for stream in streams:
            events.send(kafka, stream, events.between(stream, low, high))
        running.wait()
    for stream in streams:
        events.send(kafka, stream, events.closing(stream))
    running.wait()
    events.compare(query, kafka.sql(f"SELECT * FROM {name}"))


def test_the_events_have_the_proportions_of_nexmark(events):
    counts = [
        events.db.sql(f"SELECT count(*) FROM {name} WHERE n < {COUNT}").fetchall()[0][0] for name in nexmark.STREAMS
    ]
    assert counts == [COUNT // 50, COUNT // 50 * 3, COUNT // 50 * 46]
    bids = events.between("bid", 990_000, 1_000_000)
    (size,) = events.db.sql(f"SELECT avg(strlen({nexmark.json_of('bid')})) {bids}").fetchall()[0]
    assert 115 < size < 125
