"""A worker that bills each order exactly once, also under chaos."""

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition


def run(servers, stop):
    """Works until the event `stop` is set."""
    common = {"bootstrap.servers": servers}
    group = {
        "group.id": "billing",
        "group.instance.id": "billing-1",  # a new consumer replaces the old one at once
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
    }
    transactional = {
        "transactional.id": "billing-1",
        # Without this, librdkafka 2.16 may hang after all nodes were down.
        "metadata.recovery.strategy": "none",
    }
    with Producer(common | transactional) as producer:
        retry(producer.init_transactions)
        while not stop.is_set():
            # After an abort, a new consumer starts at the committed offsets.
            with Consumer(common | group) as consumer:
                consumer.subscribe(["orders"])
                try:
                    while not stop.is_set():
                        bill_next_order(consumer, producer)
                except KafkaException as failure:
                    if not failure.args[0].txn_requires_abort():
                        raise
                    retry(producer.abort_transaction)


def bill_next_order(consumer, producer):
    order = consumer.poll(0.1)
    if order is None or order.error():
        return
    offsets = [TopicPartition(order.topic(), order.partition(), order.offset() + 1)]
    membership = consumer.consumer_group_metadata()
    producer.begin_transaction()
    producer.produce("invoices", order.value())
    retry(producer.send_offsets_to_transaction, offsets, membership)
    retry(producer.commit_transaction)


def retry(call, *arguments):
    while True:
        try:
            return call(*arguments)
        except KafkaException as failure:
            if not failure.args[0].retriable():
                raise
