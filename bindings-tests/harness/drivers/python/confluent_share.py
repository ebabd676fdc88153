"""The members of share groups in confluent-kafka's driver. They poll and acknowledge when the driver is told to."""

import driver
from confluent_kafka import AcknowledgeType, KafkaException, ShareConsumer


class ShareMembers:
    def __init__(self, servers):
        self.settings = servers | {"share.acknowledgement.mode": "explicit", "fetch.wait.max.ms": 50}
        self.consumers, self.held = {}, {}

    def share_join(self, member, group, topic):
        self.consumers[member] = ShareConsumer(self.settings | {"group.id": group})
        self.consumers[member].subscribe([topic])

    def share_poll(self, member):
        self.held[member], records = self.consumers[member].poll(0.1), []
        for r in self.held[member]:
            if r.error():
                raise KafkaException(r.error())
            record = driver.record(r.offset(), r.timestamp()[1], r.key(), r.value(), r.headers() or ())
            records.append(record | {"partition": r.partition(), "attempt": r.delivery_count()})
        return {"records": records}

    def share_acknowledge(self, member, types):
        for record, number in zip(self.held[member], types):
            self.consumers[member].acknowledge(record, AcknowledgeType(number))
        for problem in filter(None, self.consumers[member].commit_sync().values()):
            raise problem

    def share_leave(self, member):
        self.consumers.pop(member).close()
