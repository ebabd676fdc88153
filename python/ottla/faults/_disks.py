"""Faults of disks."""

from __future__ import annotations

from dataclasses import dataclass

from ottla.faults._base import Fault, FaultApi, Node, Seconds, duration_ms, wait_for_earlier_sends


@dataclass(frozen=True)
class LostRecords:
    """The records that one replica lost in a power cut. Other replicas may still have them.

    node        the id of the replica's node
    topic       the topic, which may be an internal one
    partition   the partition
    start       the offset of the first lost record
    end         the offset after the last one

    >>> with ottla.Cluster() as cluster:
    ...     _ = cluster.topic("clicks").send_many([b"a", b"b"])
    ...     {lost.topic: lost.end - lost.start for lost in cluster.power_cut()}
    {'clicks': 2}
    """

    node: int
    topic: str
    partition: int
    start: int
    end: int


class DiskFaults(FaultApi):
    """The methods of a `Cluster` for faults of disks."""

    def slow_disk(self, node: Node | int, delay: Seconds) -> Fault:
        """Adds `delay` to each record write on a node, and to each sync that a producer waits for.

        This delays producers and commits on this node, and `acks=all` writes wherever the node is an in-sync follower.
        """
        wait_for_earlier_sends(self)
        return Fault(self, self.fault("slow_disk", node=node, delay_ms=duration_ms("delay", delay)))

    def full_disk(self, node: Node | int) -> Fault:
        """Leaves a node with no disk space for produced records. Reads and offset commits continue.

        Its partitions continue without it if `min.insync.replicas` other replicas have space. The remaining partitions
        reject writes with KAFKA_STORAGE_ERROR.
        """
        wait_for_earlier_sends(self)
        return Fault(self, self.fault("full_disk", node=node))

    def power_cut(self, *nodes: Node | int, restart: bool = True) -> list[LostRecords]:
        """Cuts the power to these nodes, or to all nodes, at the same moment. Records they have not synced are lost.

        Returns what each replica lost. Nodes that were running are restarted, unless `restart` is false.

        >>> with ottla.Cluster() as cluster:
        ...     _ = cluster.topic("clicks").send_many([b"a", b"b"])
        ...     cluster.power_cut()
        [LostRecords(node=1, topic='clicks', partition=0, start=0, end=2)]
        """
        return [LostRecords(**lost) for lost in self.fault("power_cut", nodes=nodes or None, restart=restart)["lost"]]
