"""Faults of leaders, coordinators, groups and producers."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ottla.faults._base import Fault, FaultApi, Node, Seconds, duration_ms, wait_for_earlier_sends

if TYPE_CHECKING:
    from ottla._client.group import Group
    from ottla._common.validation import TopicOrName


class ClusterFaults(FaultApi):
    """The methods of a `Cluster` for faults of leaders, coordinators, groups and producers."""

    def _move(self, operation: str, **arguments: Any) -> Node:
        return self._node_of(self.fault(operation, **arguments)["to"])

    def move_leader(self, topic: TopicOrName, partition: int = 0, to: Node | int | None = None) -> Node:
        """Makes another in-sync replica the leader and the preferred leader of a partition, and returns its node.

        >>> with ottla.Cluster(nodes=3, topics=["orders"]) as cluster:
        ...     cluster.move_leader("orders", to=2)
        <ottla.Node 2>
        """
        return self._move("move_leader", topic=topic, partition=partition, to=to)

    def move_coordinator(
        self, group: str | Group | None = None, *, transactional_id: str | None = None, to: Node | int | None = None
    ) -> Node:
        """Moves the coordinator of a group or of a transactional id to another node, and returns that node.

        >>> with ottla.Cluster(nodes=3) as cluster, cluster.transactional("billing-1"):
        ...     cluster.move_coordinator(transactional_id="billing-1", to=3)
        <ottla.Node 3>
        """
        return self._move("move_coordinator", group=group, transactional_id=transactional_id, to=to)

    def rebalance(self, group: str | Group) -> None:
        """Starts a rebalance. It does not wait for the members, which find out on their next heartbeat.

        They revoke their partitions and get them assigned again. Only members of a classic group with a cooperative
        assignor keep theirs while they rejoin.
        """
        self.fault("rebalance", group=group)

    def evict(self, group: str | Group, member: str | None = None) -> str:
        """Removes a member from its group as if its session had timed out, and returns its member id.

        member   its member id, instance id or client id; by default the member with the most partitions
        """
        return str(self.fault("evict", group=group, member=member)["member"])

    def fence_producer(self, transactional_id: str) -> None:
        """Fences a producer and aborts its open transaction, as if another one had started with this id."""
        self.fault("fence_producer", transactional_id=transactional_id)

    def slow_follower(self, node: Node | int, delay: Seconds) -> Fault:
        """Delays the records that a node replicates. Records in transit are lost if their leader is killed.

        Writes with acks=all wait for the node until it leaves the ISR after ottla.replica.stall.timeout.ms (3 s).
        """
        wait_for_earlier_sends(self)
        return Fault(self, self.fault("slow_follower", node=node, delay_ms=duration_ms("delay", delay)))

    def unclean_election(self, topic: TopicOrName, partition: int = 0, to: Node | int | None = None) -> int | None:
        """Elects a lagging replica, by default the one with the shortest log. Records that it does not have are lost.

        Returns the number of lost records, or None if the former leader is not running. Raises an Error if no replica
        is behind, so first call `slow_follower()` and write some records.

        >>> with ottla.Cluster(nodes=3, topics=["orders"], replica_lag_time_max_ms=300) as cluster:
        ...     leader = cluster.move_leader("orders", to=1)
        ...     with cluster.slow_follower(2, delay=60):
        ...         sent = cluster.topic("orders").send_many([b"tea", b"milk"])
        ...         cluster.unclean_election("orders")
        2
        """
        lost: int | None = self.fault("unclean_election", topic=topic, partition=partition, to=to)["lost"]
        return lost
