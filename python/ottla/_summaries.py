"""What clusters, topics and groups tell when they are shown (ottla/_display.py)."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Optional

from ottla.display import Cell, Grid, Page, bar, count, heights
from ottla.errors import Error
from ottla.reading import EARLIEST, LATEST, list_offsets

if TYPE_CHECKING:
    from ottla.connection import Connection

PATIENCE = 3  # seconds for each answer: a picture is not worth a longer wait


async def cluster_page(connection: Connection, title: str, states: Optional[Mapping[int, str]] = None) -> Page:
    """`states` says what was done to each node, if the cluster is in this process."""
    awake = [node for node, state in (states or {}).items() if state == "runs"]
    told = await connection._request("Metadata", {"topics": None}, f"broker {awake[0]}" if awake else "", PATIENCE)
    killed = {node for node, state in (states or {}).items() if state == "killed"}  # the metadata learn it a moment later
    partitions = [partition for topic in told["topics"] if not topic["isInternal"] for partition in topic["partitions"]]
    for partition in partitions:
        partition["isrNodes"] = [node for node in partition["isrNodes"] if node not in killed]
    addresses = {broker["nodeId"]: f"{broker['host']}:{broker['port']}" for broker in told["brokers"]}
    nodes: list[list[Cell]] = []
    for node in sorted(states or addresses):
        leads = 0 if node in killed else sum(partition["leaderId"] == node for partition in partitions)
        in_sync = sum(node in partition["isrNodes"] for partition in partitions)
        nodes.append([node, (states or {}).get(node, "runs"), addresses.get(node, ""), leads, in_sync])
    topics: list[list[Cell]] = []
    for topic in sorted(told["topics"], key=lambda topic: topic["name"]):
        if topic["isInternal"]:
            continue
        sizes = [end - first for first, end in (await _bounds(connection, topic, awake or None)).values()]
        copies = max((len(partition["replicaNodes"]) for partition in topic["partitions"]), default=0)
        lacking = sum(len(partition["isrNodes"]) < len(partition["replicaNodes"]) for partition in topic["partitions"])
        topics.append([topic["name"], len(topic["partitions"]), copies, f"{len(topic['partitions']) - lacking} of {len(topic['partitions'])}" if lacking else "all", sum(sizes), heights(sizes)])
    grids = [Grid(["node", "state", "address", "leads", "copies in sync"], nodes)] if len(nodes) > 1 else []
    if topics:
        grids.append(Grid(["topic", "partitions", "copies", "in sync", "offsets", "by partition"], topics))
    return Page(title, grids)


async def topic_page(connection: Connection, name: str) -> Page:
    topic = await connection._describe(name)
    bounds = await _bounds(connection, topic, None)
    most = max((end - first for first, end in bounds.values()), default=0)
    rows: list[list[Cell]] = []
    for partition in sorted(topic["partitions"], key=lambda partition: partition["partitionIndex"]):
        index = partition["partitionIndex"]
        first, end = bounds.get(index, (None, None))
        missing = sorted(set(partition["replicaNodes"]) - set(partition["isrNodes"]))
        in_sync = _numbers(partition["isrNodes"]) + (f", not {_numbers(missing)}" if missing else "")
        leader = partition["leaderId"] if partition["leaderId"] >= 0 else None
        rows.append([index, leader, in_sync, first, end, "" if first is None or end is None else bar(end - first, most)])
    title = f"Topic {name}: {count(len(rows), 'partition')}, {count(sum(end - first for first, end in bounds.values()), 'offset')}"
    return Page(title, [Grid(["partition", "leader", "in sync", "first", "end", "how full"], rows)])


async def group_page(connection: Connection, name: str, committed: Mapping[tuple[str, int], int]) -> Page:
    rows: list[list[Cell]] = []
    behind = 0
    for topic in sorted({topic for topic, _ in committed}):
        bounds = await _bounds(connection, await connection._describe(topic), None)
        for index, (first, end) in bounds.items():
            place = committed.get((topic, index))
            at = first if place is None else place
            behind += max(0, end - at)
            done = bar(at - first, end - first)
            rows.append([topic, index, place, end, max(0, end - at), done + "░" * (12 - len(done)) if end > first else ""])
    title = f"Group {name}: " + ("it has committed nothing" if not rows else f"{count(behind, 'offset')} behind" if behind else "it has read everything")
    return Page(title, [Grid(["topic", "partition", "committed", "end", "behind", "how far"], rows)] if rows else [])


def _numbers(nodes: Any) -> str:
    return " ".join(str(node) for node in sorted(nodes))


async def _bounds(connection: Connection, topic: Any, awake: Optional[list[int]]) -> dict[int, tuple[int, int]]:
    """The first offset and the end of each partition whose leader answers."""
    leaders = {partition["partitionIndex"]: partition["leaderId"] for partition in topic["partitions"]}
    found: dict[int, tuple[int, int]] = {}
    for leader in sorted(set(leaders.values())):
        if leader < 0 or (awake is not None and leader not in awake):
            continue
        led = {partition: node for partition, node in leaders.items() if node == leader}
        try:
            first = await list_offsets(connection, topic["name"], led, EARLIEST, PATIENCE)
            end = await list_offsets(connection, topic["name"], led, LATEST, PATIENCE)
        except Error:
            continue  # it has just lost its place, or does not answer
        found.update({partition: (first[partition], end[partition]) for partition in led})
    return dict(sorted(found.items()))
