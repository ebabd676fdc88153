"""The floor of a worker: `python sql_copy.py SERVERS SOURCE TARGET` copies a topic in transactions, without any SQL.

Its group has the name of the target. It prints a line when it is ready, and runs until it is killed.
"""

import sys

import ottla

servers, source, target = sys.argv[1:]
with ottla.connect(servers) as kafka, kafka.consumer() as consumer, kafka.transactional(target) as producer:
    partitions = [(source, info.partition) for info in kafka.topic(source).partitions()]
    consumer.assign(partitions)
    for partition in partitions:
        consumer.seek(partition, "earliest")
    print("ready", flush=True)
    while True:
        if batch := consumer.poll_arrow():
            with producer.transaction() as out:
                out.send_arrow(target, batch.topics[source])
                out.send_offsets(target, batch.offsets)
