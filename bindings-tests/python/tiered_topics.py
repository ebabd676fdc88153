"""What the tests of tiered storage share. A tiered topic of these tests keeps no record on its disks for long."""

import contextlib

import ottla
from helpers import eventually

TIERED = {"remote.storage.enable": True, "local.retention.ms": 1, "retention.ms": -1}
FAST = {
    "remote.log.manager.task.interval.ms": 20,
    "remote.log.manager.task.retry.backoff.ms": 10,
    "remote.log.manager.task.retry.backoff.max.ms": 50,
    "log.initial.task.delay.ms": 0,
    "log.retention.check.interval.ms": 20,
    "ottla.remote.upload.ms": 0,
    "ottla.remote.delete.delay.ms": 0,
    "offsets.topic.num.partitions": 1,
}


def open_cluster(bucket, settings=None, **options):
    return ottla.Cluster(remote_url=bucket, settings=FAST | (settings or {}), **options)


def tiers(cluster, topic="t"):
    """Describes both tiers of the topic's only partition."""
    [log] = cluster.admin.describe_remote_logs(topic)
    return log


def await_upload(cluster, topic="t"):
    await_end(cluster, topic, "remote_end_offset")


def await_eviction(cluster, topic="t"):
    """Waits until the topic's records are only in the bucket."""
    await_end(cluster, topic, "local_start_offset")


def await_end(cluster, topic, field):
    def is_at_end():
        logs = cluster.admin.describe_remote_logs(topic)
        return logs and all(log.end_offset is not None and getattr(log, field) == log.end_offset for log in logs)

    cluster.flush()
    eventually(is_at_end, lambda: cluster.admin.describe_remote_logs(topic))


def numbers(first, end):
    return [b"%d" % number for number in range(first, end)]


def values(cluster, topic="t", **bounds):
    return [record.value for record in cluster.topic(topic).read(**bounds)]


def write_transactions(cluster, topic="t"):
    """Commits the value 0, aborts 1, and commits 2. With their markers, they take six offsets."""
    with cluster.transactional("till") as producer:
        for value in numbers(0, 3):
            with contextlib.suppress(KeyError), producer.transaction() as transaction:
                transaction.send(topic, value).result()
                if value == b"1":
                    raise KeyError
    eventually(lambda: cluster.topic(topic).partitions()[0].end_offset % 2 == 0 and b"2" in values(cluster, topic))
