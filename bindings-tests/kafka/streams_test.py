"""A Kafka Streams application counts words exactly once, although its worker and the node are killed."""

import collections
import signal

import fetched
import pytest
from clients import Record, Refused
from programs import Program

PARTITIONS = 2
LINES = 150  # written before each fault
WORDS = 7


@pytest.fixture
def application(tmp_path, standalone, standalone_referee):
    for topic in ("lines", "counts"):
        standalone_referee.call("create", topic=topic, partitions=PARTITIONS, configs={})
    try:
        classes = fetched.get("java", again=False)
    except fetched.Missing as missing:
        pytest.skip(str(missing))
    program = Program(
        tmp_path / "streams.log", "WordCount", standalone.address, tmp_path / "state", classpath=[classes]
    )
    yield program
    program.end(signal.SIGKILL)


class Count:
    """The words that were written, and their counts."""

    def __init__(self, standalone_referee, application):
        self.standalone_referee, self.application = standalone_referee, application
        self.written, self.counted = collections.Counter(), collections.defaultdict(list)
        self.next = dict.fromkeys(range(PARTITIONS), 0)

    def write(self):
        lines = [f"all word{i % WORDS}" for i in range(LINES)]
        result = self.standalone_referee.produce(
            "lines", [Record(line.encode(), partition=i % PARTITIONS) for i, line in enumerate(lines)], idempotent=True
        )
        assert all(isinstance(place, tuple) for place in result), result
        self.written.update(word for line in lines for word in line.split())

    def read(self):
        """Reads new counts, and returns how many there are."""
        for partition, start in self.next.items():
            for record in self.standalone_referee.fetch("counts", partition, start=start, count=LINES, timeout_ms=100):
                self.next[partition] = record.offset + 1
                self.counted[record.key.decode()].append(int(record.value))
        return sum(map(len, self.counted.values()))

    def wait_for(self, count):
        self.application.wait_until(f"{count} counts are read", lambda: self.read() >= count)


def holds_records(standalone_referee, topic):
    """Whether any partition has records. Control records do not count, so the ends of the log cannot tell."""
    try:
        return any(standalone_referee.fetch(topic, partition, timeout_ms=100) for partition in range(PARTITIONS))
    except Refused:
        return True  # records were deleted after the client had asked for the log's start


def test_words_are_counted_exactly_once_though_worker_and_node_are_killed(standalone, standalone_referee, application):
    count = Count(standalone_referee, application)
    for kill in (lambda: application.restart(signal.SIGKILL), lambda: standalone.restart(signal.SIGKILL), lambda: None):
        seen = count.written.total()
        count.write()
        count.wait_for(seen + 1)  # it has started to count
        kill()
    count.wait_for(count.written.total())
    assert count.counted == {word: list(range(1, total + 1)) for word, total in count.written.items()}
    between = "word-count-counted-repartition"
    assert all(output["end"] for output in standalone_referee.call("ends", topic=between)["ends"])
    application.wait_until("what was counted is deleted", lambda: not holds_records(standalone_referee, between))
    assert count.read() == count.written.total()
