"""Faults of disks."""

from __future__ import annotations

from dataclasses import dataclass

from ottla.faults._base import Fault, FaultApi, Node, Seconds, duration_ms


@dataclass(frozen=True)
class LostRecords:
    """The records that one replica has lost in a power cut. Other replicas may still have them.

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
        """Makes each of a node's writes of records take `delay` longer, and each sync that a producer waits for.

        That delays producers and commits at this node, and `acks=all` wherever it is an in-sync follower.
        """
        self._await_unhindered_sends()
        return Fault(self, self._fault("slow_disk", node=node, delay_ms=duration_ms("delay", delay)))

    def full_disk(self, node: Node | int) -> Fault:
        """Leaves a node no disk space for the records of producers. Reads and offset commits go on.

        Its partitions continue without it if `min.insync.replicas` other replicas have space. The others refuse writes
        with KAFKA_STORAGE_ERROR.
        """
        self._await_unhindered_sends()
        return Fault(self, self._fault("full_disk", node=node))

    def power_cut(self, *nodes: Node | int, restart: bool = True) -> list[LostRecords]:
        """Ends these nodes at the same moment, or all nodes, and loses the records that they have not synced.

        Returns what each replica has lost. The nodes that ran start again, unless `restart` is false.

        >>> with ottla.Cluster() as cluster:
        ...     _ = cluster.topic("clicks").send_many([b"a", b"b"])
        ...     cluster.power_cut()
        [LostRecords(node=1, topic='clicks', partition=0, start=0, end=2)]
        """
        return [LostRecords(**lost) for lost in self._fault("power_cut", nodes=nodes or None, restart=restart)["lost"]]
