"""The application of drivers/java/Routine.java on librdkafka, with its default settings.

A long run may hang in a deadlock of librdkafka 2.16 (its issue 5476). A consumer's thread rdk:main then waits for
a lock in rd_kafka_metadata_refresh_topics().
"""

import collections
import concurrent.futures
import itertools
import threading
import time

from harness.cli import ottla
from harness.waiting import eventually

# librdkafka leaves the retries of admin requests to its caller. Kafka declares these errors as retriable.
RETRIABLE = {
    "_TRANSPORT",
    "_DESTROY_BROKER",
    "_NOENT",  # list_offsets() says that for LEADER_NOT_AVAILABLE
    "NOT_CONTROLLER",
    "NOT_LEADER_FOR_PARTITION",
    "LEADER_NOT_AVAILABLE",
    "OFFSET_NOT_AVAILABLE",
    "FENCED_LEADER_EPOCH",
    "UNKNOWN_LEADER_EPOCH",
    "UNKNOWN_TOPIC_OR_PART",
}


class Application:
    def __init__(self, confluent, address, credentials=None):
        self.confluent, self.settings = confluent, {"bootstrap.servers": address, "log_level": 0}
        self.settings |= credentials.librdkafka_settings() if credentials else {}
        self.stops_writing, self.stops_reading = threading.Event(), threading.Event()
        self.sent, self.received, self.counts = 0, set(), collections.Counter()
        self.admin = confluent.admin.AdminClient(self.settings)
        threads = concurrent.futures.ThreadPoolExecutor(4)
        self.writers = [threads.submit(self.produce), threads.submit(self.administer)]
        self.readers = [threads.submit(self.process), threads.submit(self.consume)]

    def check(self):
        """Raises what has ended a thread."""
        for each in self.writers + self.readers:
            if each.done():
                each.result()
        return True

    def finish(self):
        self.stops_writing.set()
        for each in self.writers:
            each.result()
        eventually(lambda: self.check() and len(self.received) == self.sent, self.describe_missing)
        self.close()
        self.check()
        return f"librdkafka: {self.sent} records, {dict(self.counts)}"

    def describe_missing(self):
        """Tells a consumer that has stalled, whose group has lag, from records that are lost."""
        missing = sorted(set(range(self.sent)) - self.received)
        at = ("--bootstrap-server", self.settings["bootstrap.servers"])
        groups = "".join(ottla("group", "describe", group, *at).stdout for group in ("c-in", "c-out"))
        return f"{len(missing)} of {self.sent} records are missing: {missing[:20]}; {dict(self.counts)}\n{groups}"

    def close(self):
        self.stops_writing.set(), self.stops_reading.set()
        concurrent.futures.wait(self.writers + self.readers)

    def polls(self, topic, **settings):
        """Yields the consumer and its next records."""
        consumer = self.confluent.Consumer(
            self.settings | {"group.id": topic, "auto.offset.reset": "earliest"} | settings
        )
        consumer.subscribe([topic])
        try:
            while not self.stops_reading.is_set():
                if records := consumer.consume(500, 0.2):
                    assert not [record.error() for record in records if record.error()]
                    yield consumer, records
        finally:
            consumer.close()

    def produce(self):
        producer, errors = self.confluent.Producer(self.settings), []
        while not self.stops_writing.wait(0.01):
            producer.produce("c-in", str(self.sent), str(self.sent), on_delivery=lambda e, _: e and errors.append(e))
            self.sent += 1
            producer.poll(0)
            assert not errors
        producer.flush()
        assert not errors

    def retry(self, call, *arguments):
        while True:
            try:
                return call(*arguments)
            except self.confluent.KafkaException as problem:
                if not problem.args[0].retriable() or self.stops_reading.is_set():
                    raise
                self.counts[problem.args[0].name()] += 1

    def process(self):
        """The producer is not idempotent, so a number may have two places. Each place is copied once."""
        producer, place = (
            self.confluent.Producer(self.settings | {"transactional.id": "c"}),
            self.confluent.TopicPartition,
        )
        self.retry(producer.init_transactions)
        for consumer, records in self.polls("c-in", **{"enable.auto.commit": False}):
            producer.begin_transaction()
            try:
                for record in records:
                    producer.produce("c-out", f"{record.partition()}@{record.offset()}", record.key())
                ends = {record.partition(): record.offset() + 1 for record in records}
                offsets = [place("c-in", *each) for each in ends.items()]
                self.retry(producer.send_offsets_to_transaction, offsets, consumer.consumer_group_metadata())
                self.retry(producer.commit_transaction)
                self.counts["transactions"] += 1
            except self.confluent.KafkaException as problem:
                if not problem.args[0].txn_requires_abort():
                    raise
                self.retry(producer.abort_transaction)
                self.counts[f"aborts for {problem.args[0].name()}"] += 1
                for start in {record.partition(): record.offset() for record in reversed(records)}.items():
                    consumer.seek(place("c-in", *start))

    def consume(self):
        copies = {}
        for _, records in self.polls("c-out"):
            for record in records:
                assert copies.setdefault(record.value(), record.offset()) == record.offset(), "a record is doubled"
                self.received.add(int(record.key()))

    def call(self, request, done=None):
        """`done` is the error that a change causes if only its response was lost."""
        for attempt in itertools.count():
            try:
                for future in request().values():
                    future.result()
                self.counts["admin calls"] += 1
                return
            except self.confluent.KafkaException as problem:
                error = problem.args[0].name()
                self.counts[error] += 1
                if error == done:
                    return
                if error not in RETRIABLE or attempt == 100:
                    raise
                time.sleep(0.1)
                if "LEADER" in error or error == "_NOENT":  # it would use its cache for minutes
                    self.admin.list_topics(timeout=60)

    def administer(self):
        """Only Java asks about groups: librdkafka 2.16 may crash in these calls when a coordinator moves."""
        kinds, admin = self.confluent.admin, self.admin
        change = kinds.ConfigEntry("retention.ms", "60000", incremental_operation=kinds.AlterConfigOpType.SET)
        latest = {self.confluent.TopicPartition("c-in", 0): kinds.OffsetSpec.latest()}

        def administer_topic(name):
            self.call(lambda: admin.create_topics([kinds.NewTopic(name, 1, 3)]), "TOPIC_ALREADY_EXISTS")
            self.call(lambda: admin.create_partitions([kinds.NewPartitions(name, 2)]), "INVALID_PARTITIONS")
            self.call(
                lambda: admin.incremental_alter_configs(
                    [kinds.ConfigResource("topic", name, incremental_configs=[change])]
                )
            )
            self.call(lambda: admin.describe_topics(self.confluent.TopicCollection([name])))
            self.call(lambda: admin.list_offsets(latest))
            self.call(lambda: admin.delete_topics([name]), "UNKNOWN_TOPIC_OR_PART")

        for round in itertools.count():
            if self.stops_writing.wait(0.2):
                return
            administer_topic(f"c-{round}")
