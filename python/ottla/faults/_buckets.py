"""Faults of the bucket of tiered storage."""

from __future__ import annotations

from ottla.faults._base import Fault, FaultApi, Node, Seconds, duration_ms


class BucketFaults(FaultApi):
    """The methods of a `Cluster` for faults of its bucket. They raise an Error if it has no `remote_url`."""

    def slow_bucket(self, delay: Seconds, *, node: Node | int | None = None) -> Fault:
        """Adds `delay` to each request that one node, or any node, makes to the bucket.

        This delays uploads, and consumers of records that are only in the bucket. It never delays producers.
        """
        return Fault(self, self.fault("slow_bucket", delay_ms=duration_ms("delay", delay), node=node))

    def fail_bucket(self, *, node: Node | int | None = None) -> Fault:
        """Fails each request that one node, or any node, makes to the bucket.

        Records stay on the disks until they can be uploaded. Consumers of records that are only in the bucket get
        KAFKA_STORAGE_ERROR and retry, unless the leader has those records in memory.
        """
        return Fault(self, self.fault("fail_bucket", node=node))
