"""The summaries that clusters, topics and groups display. _display.py renders them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import Any

from ottla._base_connection import EARLIEST, LATEST, BaseConnection
from ottla._display import ROWS_MAX, Cell, Grid, Page, bar, count, heights
from ottla.errors import Error

TIMEOUT_SECONDS = 3  # for each response: a summary is not worth a longer wait


async def cluster_page(connection: BaseConnection, title: str, states: Mapping[int, str] | None = None) -> Page:
    """`states` has the state of each node, if the cluster is in this process."""
    running = [node for node, state in (states or {}).items() if state == "running"]
    metadata = await connection._request(
        "Metadata", {"topics": None}, f"broker {running[0]}" if running else "", TIMEOUT_SECONDS
    )
    killed = {node for node, state in (states or {}).items() if state == "killed"}  # the metadata lag behind
    partitions = [
        partition for topic in metadata["topics"] if not topic["isInternal"] for partition in topic["partitions"]
    ]
    for partition in partitions:
        partition["isrNodes"] = [node for node in partition["isrNodes"] if node not in killed]
    addresses = {broker["nodeId"]: f"{broker['host']}:{broker['port']}" for broker in metadata["brokers"]}
    nodes: list[list[Cell]] = []
    leads = Counter(partition["leaderId"] for partition in partitions if partition["leaderId"] not in killed)
    in_sync = Counter(node for partition in partitions for node in partition["isrNodes"])
    for node in sorted(states or addresses):
        nodes.append([node, (states or {}).get(node, "running"), addresses.get(node, ""), leads[node], in_sync[node]])
    if len(nodes) > ROWS_MAX:  # the middle of the table is omitted, and must not hide a node that does not run
        nodes.sort(key=lambda row: row[1] == "running")
        stopped = Counter(row[1] for row in nodes if row[1] != "running")
        title += "".join(f"; {number} {state}" for state, number in stopped.items())
    topics: list[list[Cell]] = []
    for topic in sorted(metadata["topics"], key=lambda topic: topic["name"]):
        if topic["isInternal"]:
            continue
        sizes = [end - start for start, end in (await _bounds(connection, topic, running or None)).values()]
        replication_factor = max((len(partition["replicaNodes"]) for partition in topic["partitions"]), default=0)
        under_replicated = sum(
            len(partition["isrNodes"]) < len(partition["replicaNodes"]) for partition in topic["partitions"]
        )
        topics.append(
            [
                topic["name"],
                len(topic["partitions"]),
                replication_factor,
                f"{len(topic['partitions']) - under_replicated} of {len(topic['partitions'])}"
                if under_replicated
                else "all",
                sum(sizes),
                heights(sizes),
            ]
        )
    grids = [Grid(["node", "state", "address", "leaders", "in-sync replicas"], nodes)] if len(nodes) > 1 else []
    if topics:
        grids.append(Grid(["topic", "partitions", "replicas", "fully in sync", "offsets", "by partition"], topics))
    return Page(title, grids)


async def topic_page(connection: BaseConnection, name: str) -> Page:
    topic = await connection._describe_topic(name)
    bounds = await _bounds(connection, topic, None)
    largest = max((end - start for start, end in bounds.values()), default=0)
    rows: list[list[Cell]] = []
    for partition in sorted(topic["partitions"], key=lambda partition: partition["partitionIndex"]):
        index = partition["partitionIndex"]
        start, end = bounds.get(index, (None, None))
        missing = sorted(set(partition["replicaNodes"]) - set(partition["isrNodes"]))
        isr = _numbers(partition["isrNodes"]) + (f", not {_numbers(missing)}" if missing else "")
        leader = partition["leaderId"] if partition["leaderId"] >= 0 else None
        rows.append([index, leader, isr, start, end, "" if start is None or end is None else bar(end - start, largest)])
    title = (
        f"Topic {name}: {count(len(rows), 'partition')}, "
        f"{count(sum(end - start for start, end in bounds.values()), 'offset')}"
    )
    return Page(title, [Grid(["partition", "leader", "isr", "start", "end", "size"], rows)])


async def group_page(connection: BaseConnection, name: str, committed: Mapping[tuple[str, int], int]) -> Page:
    rows: list[list[Cell]] = []
    lag = 0
    for topic in sorted({topic for topic, _ in committed}):
        bounds = await _bounds(connection, await connection._describe_topic(topic), None)
        for index, (start, end) in bounds.items():
            offset = committed.get((topic, index))
            at = start if offset is None else offset
            lag += max(0, end - at)
            progress = bar(at - start, end - start)
            rows.append(
                [
                    topic,
                    index,
                    offset,
                    end,
                    max(0, end - at),
                    progress + "░" * (12 - len(progress)) if end > start else "",
                ]
            )
    title = f"Group {name}: " + (
        "it has committed nothing"
        if not rows
        else f"{count(lag, 'offset')} behind"
        if lag
        else "it has read everything"
    )
    return Page(title, [Grid(["topic", "partition", "committed", "end", "lag", "progress"], rows)] if rows else [])


def _numbers(nodes: Any) -> str:
    return " ".join(str(node) for node in sorted(nodes))


async def _bounds(connection: BaseConnection, topic: Any, running: list[int] | None) -> dict[int, tuple[int, int]]:
    """The start and end offsets of each partition whose leader responds."""
    leaders = {partition["partitionIndex"]: partition["leaderId"] for partition in topic["partitions"]}
    found: dict[int, tuple[int, int]] = {}
    for leader in sorted(set(leaders.values())):
        if leader < 0 or (running is not None and leader not in running):
            continue
        led = {partition: node for partition, node in leaders.items() if node == leader}
        try:
            start = await connection._list_offsets(topic["name"], led, EARLIEST, TIMEOUT_SECONDS)
            end = await connection._list_offsets(topic["name"], led, LATEST, TIMEOUT_SECONDS)
        except Error:
            continue  # it has just lost the leadership, or does not respond
        found.update({partition: (start[partition], end[partition]) for partition in led})
    return dict(sorted(found.items()))
