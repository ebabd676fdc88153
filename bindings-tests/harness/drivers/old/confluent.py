"""The scenario of old_releases_test.py for confluent-kafka."""

import sys

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

SERVERS, NAME, STARTED = {"bootstrap.servers": sys.argv[1]}, sys.argv[2], int(sys.argv[3])


def member():
    consumer = Consumer(SERVERS | {"group.id": NAME, "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.subscribe([NAME])
    return consumer


def value_of(record):
    if record.error():
        raise KafkaException(record.error())
    return record.value().decode().strip()


def send(producer, value, **more):
    results = []
    # librdkafka does not compress a batch that would grow.
    producer.produce(NAME, value.ljust(500), partition=0, on_delivery=lambda *result: results.append(result), **more)
    producer.flush()
    [(error, record)] = results
    assert error is None, error
    return record.offset()


admin = AdminClient(SERVERS)
admin.create_topics([NewTopic(NAME, 2, 1)])[NAME].result()
for i, codec in enumerate(("none", "gzip", "snappy", "lz4", "zstd")):
    producer = Producer(SERVERS | {"compression.type": codec})
    producer.list_topics(NAME)  # otherwise the client asks for the leader a second later
    print("sent", send(producer, codec, timestamp=STARTED + i))

consumer = member()
for _ in range(5):
    print("read", value_of(consumer.poll()))
consumer.commit(asynchronous=False)
earliest, latest = consumer.get_watermark_offsets(TopicPartition(NAME, 0))
print("earliest", earliest)
print("at a time", consumer.offsets_for_times([TopicPartition(NAME, 0, STARTED + 2)])[0].offset)
print("latest", latest)
consumer.close()

producer = Producer(SERVERS | {"transactional.id": NAME})
producer.init_transactions()
for value, end in (("aborted", producer.abort_transaction), ("last", producer.commit_transaction)):
    producer.begin_transaction()
    send(producer, value)
    end()
consumer = member()
print("resumed with", value_of(consumer.poll()))
consumer.close()
