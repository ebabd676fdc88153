"""echo.py ADDRESS TOPIC writes 0, 1, 2 and so on with the default settings of librdkafka, and prints what its group
reads."""

import itertools
import sys
import threading
import time

import confluent_kafka

address, topic = sys.argv[1:]
settings = {"bootstrap.servers": address}


def write():
    producer = confluent_kafka.Producer(settings)
    for number in itertools.count():
        producer.produce(topic, str(number))
        producer.flush()
        time.sleep(0.02)


threading.Thread(target=write, daemon=True).start()
consumer = confluent_kafka.Consumer(settings | {"group.id": topic, "auto.offset.reset": "earliest"})
consumer.subscribe([topic])
while True:
    record = consumer.poll()
    if record is not None and not record.error():
        print(record.value().decode(), flush=True)
