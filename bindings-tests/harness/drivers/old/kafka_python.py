"""The scenario of old_releases_test.py for kafka-python 2 and 3."""

import sys

from kafka import KafkaAdminClient, KafkaConsumer, KafkaProducer, TopicPartition
from kafka.admin import NewTopic

SERVERS, NAME, STARTED = {"bootstrap_servers": sys.argv[1]}, sys.argv[2], int(sys.argv[3])
PLACE = TopicPartition(NAME, 0)
if "api_version_auto_timeout_ms" in KafkaAdminClient.DEFAULT_CONFIG:
    SERVERS["api_version_auto_timeout_ms"] = 30_000  # a busy machine may need more than its two seconds


def member(**settings):
    return KafkaConsumer(
        NAME, **SERVERS, group_id=NAME, auto_offset_reset="earliest", enable_auto_commit=False, **settings
    )


admin = KafkaAdminClient(**SERVERS)
admin.create_topics([NewTopic(NAME, 2, 1)])
for i, codec in enumerate(("none", "gzip", "snappy", "lz4", "zstd")):
    producer = KafkaProducer(**SERVERS, acks="all", compression_type=None if codec == "none" else codec)
    print("sent", producer.send(NAME, codec.encode(), partition=0, timestamp_ms=STARTED + i).get().offset)
    producer.close()

consumer = member()
for _ in range(5):
    print("read", next(consumer).value.decode())
consumer.commit()
print("earliest", consumer.beginning_offsets([PLACE])[PLACE])
print("at a time", consumer.offsets_for_times({PLACE: STARTED + 2})[PLACE].offset)
print("latest", consumer.end_offsets([PLACE])[PLACE])
consumer.close()

if hasattr(KafkaProducer, "init_transactions"):
    producer = KafkaProducer(**SERVERS, transactional_id=NAME)
    producer.init_transactions()
    for value, end in ((b"aborted", producer.abort_transaction), (b"last", producer.commit_transaction)):
        producer.begin_transaction()
        producer.send(NAME, value, partition=0).get()
        end()
    consumer = member(isolation_level="read_committed")
else:
    producer = KafkaProducer(**SERVERS)
    producer.send(NAME, b"last", partition=0).get()
    consumer = member()
print("resumed with", next(consumer).value.decode())
for client in (producer, consumer, admin):
    client.close()
