"""The load under which mirrors and backups are tested, and a reader that trusts nothing of ours."""

import contextlib
import itertools
import threading
import time

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
PARTITIONS = 3
TOPICS = {
    "plain": {},
    "paid": {},
    "keyed": {"cleanup.policy": "compact", "segment.ms": "500", "min.cleanable.dirty.ratio": "0.01"},
}
QUIET = {"log_level": 0, "reconnect.backoff.max.ms": 200}


def create_topics(confluent, address, topics=TOPICS):
    admin = confluent.admin.AdminClient({"bootstrap.servers": address, **QUIET})
    wanted = [confluent.admin.NewTopic(name, PARTITIONS, config=settings) for name, settings in topics.items()]
    for future in admin.create_topics(wanted).values():
        future.result(60)


class Load(contextlib.AbstractContextManager):
    """Idempotent producers with all codecs write to `plain` and `keyed`, and a transactional one to `paid`.

    The values of aborted transactions begin with "aborted".
    """

    def __init__(self, confluent, address):
        self.confluent, self.settings = confluent, {"bootstrap.servers": address, "linger.ms": 5, **QUIET}
        self.acknowledged = []  # (time, topic, partition, offset, value)
        self.stopping, self.is_abandoned, self.errors = threading.Event(), False, []
        self.threads = [threading.Thread(target=self.run, args=(work,)) for work in (self.write, self.transact)]
        for thread in self.threads:
            thread.start()

    def run(self, work):
        try:
            work()
        except Exception as error:
            self.errors.append(error)

    def note(self, error, record):
        if error is None:
            self.acknowledged.append((time.time(), record.topic(), record.partition(), record.offset(), record.value()))

    def write(self):
        settings = [self.settings | {"enable.idempotence": True, "compression.type": codec} for codec in CODECS]
        producers = [self.confluent.Producer(each) for each in settings]
        for number in itertools.takewhile(lambda _: not self.stopping.wait(0.002), itertools.count()):
            producer, value = producers[number % len(producers)], b"%d " % number * 20
            producer.produce("plain", value, headers={"n": "1"}, on_delivery=self.note)
            producer.produce("keyed", None if number % 7 == 0 else value, key=b"%d" % (number % 50))
            producer.poll(0)
        for producer in producers:
            assert producer.flush(0 if self.is_abandoned else 60) == 0 or self.is_abandoned
            producer.purge()

    def retry(self, call):
        """Returns False if the transaction has to be aborted."""
        while not self.is_abandoned:
            try:
                return call(1) or True
            except self.confluent.KafkaException as raised:
                if raised.args[0].txn_requires_abort():
                    return False
                if not raised.args[0].retriable():
                    raise
        return True

    def transact(self):
        producer = self.confluent.Producer(self.settings | {"transactional.id": "till"})
        self.retry(producer.init_transactions)
        for number in itertools.takewhile(lambda _: not self.stopping.wait(0.005), itertools.count()):
            producer.begin_transaction()
            for partition in range(PARTITIONS):
                value = b"%s %d" % (b"wanted" if number % 3 else b"aborted", number)
                producer.produce("paid", value, partition=partition, on_delivery=self.note)
            while producer.flush(1) and not self.is_abandoned:  # so that each aborted transaction has records
                pass
            if number % 3 == 0 or not self.retry(producer.commit_transaction):
                self.retry(producer.abort_transaction)

    def stop(self, abandons=False):
        """`abandons`: the cluster is gone."""
        self.is_abandoned |= abandons
        self.stopping.set()
        for thread in self.threads:
            thread.join()
        assert self.errors == [] or self.is_abandoned, self.errors

    def __exit__(self, *_):
        self.stop(abandons=True)


def read_all(confluent, address, topic, isolation="read_committed"):
    """For each partition: (offset, timestamp, key, value, headers)."""
    settings = {"bootstrap.servers": address, "group.id": "reader", "enable.auto.commit": False, **QUIET}
    settings |= {
        "isolation.level": isolation,
        "enable.partition.eof": True,
        "check.crcs": True,
        "fetch.wait.max.ms": 20,
    }
    found, left = [[] for _ in range(PARTITIONS)], set(range(PARTITIONS))
    with contextlib.closing(confluent.Consumer(settings)) as consumer:
        consumer.assign([confluent.TopicPartition(topic, index, confluent.OFFSET_BEGINNING) for index in left])
        while left:
            record = consumer.poll(60)
            assert record is not None and (not record.error() or record.error().name() == "_PARTITION_EOF")
            if record.error():
                left.discard(record.partition())
            else:
                fields = (record.offset(), record.timestamp(), record.key(), record.value(), record.headers())
                found[record.partition()].append(fields)
    return found


def assert_same(confluent, source, target):
    for topic, isolation in itertools.product(("plain", "paid"), ("read_committed", "read_uncommitted")):
        copied = read_all(confluent, target, topic, isolation)
        assert all(copied) and copied == read_all(confluent, source, topic, isolation), topic

    def table(address):
        latest = {key: value for records in read_all(confluent, address, "keyed") for _, _, key, value, _ in records}
        return {key: value for key, value in latest.items() if value is not None}

    assert table(target) == table(source)
