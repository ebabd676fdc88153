"""The summaries that clusters, topics and groups display. _display/render.py renders them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import Any

from ottla._client.client import Client
from ottla._display.render import ROWS_MAX, Cell, Grid, Page, bar, count, heights

TIMEOUT_SECONDS = 3  # a summary is not worth a longer wait


async def cluster_page(client: Client, title: str, states: Mapping[int, str] | None = None) -> Page:
    """`states` has the state of each node, if the cluster is in this process."""
    running = [node for node, state in (states or {}).items() if state == "running"]
    asked = {"node": running[0], "leaders": running} if running else {}
    metadata = await client.admin("metadata", TIMEOUT_SECONDS, node=asked.get("node"))
    shown = [topic for topic in metadata["topics"] if not topic["internal"]]
    bounds = await _bounds(client, [topic["topic"] for topic in shown], **asked)
    # The metadata lag behind.
    down = {node for node, state in (states or {}).items() if state in ("stopped", "killed")}
    partitions = [partition for topic in shown for partition in topic["partitions"]]
    for partition in partitions:
        partition["isr"] = [node for node in partition["isr"] if node not in down]
    addresses = {node["id"]: node["address"] for node in metadata["nodes"]}
    nodes: list[list[Cell]] = []
    leads = Counter(partition["leader"] for partition in partitions if partition["leader"] not in down)
    in_sync = Counter(node for partition in partitions for node in partition["isr"])
    for node in sorted(states or addresses):
        nodes.append([node, (states or {}).get(node, "running"), addresses.get(node, ""), leads[node], in_sync[node]])
    if len(nodes) > ROWS_MAX:  # the middle of the table is omitted, and must not hide a node that does not run
        nodes.sort(key=lambda row: row[1] == "running")
        stopped = Counter(row[1] for row in nodes if row[1] != "running")
        title += "".join(f"; {number} {state}" for state, number in stopped.items())
    topics: list[list[Cell]] = []
    for topic in shown:
        sizes = [end - start for start, end in bounds.get(topic["topic"], {}).values()]
        replication_factor = max((len(partition["replicas"]) for partition in topic["partitions"]), default=0)
        total = len(topic["partitions"])
        complete = sum(len(partition["isr"]) >= len(partition["replicas"]) for partition in topic["partitions"])
        fully_in_sync = "all" if complete == total else f"{complete} of {total}"
        topics.append([topic["topic"], total, replication_factor, fully_in_sync, sum(sizes), heights(sizes)])
    grids = [Grid(["node", "state", "address", "leaders", "in-sync replicas"], nodes)] if len(nodes) > 1 else []
    if topics:
        grids.append(Grid(["topic", "partitions", "replicas", "fully in sync", "offsets", "by partition"], topics))
    return Page(title, grids)


async def topic_page(client: Client, name: str) -> Page:
    topic = await client.describe_topic(name, TIMEOUT_SECONDS)
    bounds = (await _bounds(client, [name])).get(name, {})
    largest = max((end - start for start, end in bounds.values()), default=0)
    rows: list[list[Cell]] = []
    for partition in topic["partitions"]:
        index = partition["partition"]
        start, end = bounds.get(index, (None, None))
        missing = sorted(set(partition["replicas"]) - set(partition["isr"]))
        isr = _numbers(partition["isr"]) + (f", not {_numbers(missing)}" if missing else "")
        leader = partition["leader"] if partition["leader"] >= 0 else None
        rows.append([index, leader, isr, start, end, "" if start is None or end is None else bar(end - start, largest)])
    title = (
        f"Topic {name}: {count(len(rows), 'partition')}, "
        f"{count(sum(end - start for start, end in bounds.values()), 'offset')}"
    )
    return Page(title, [Grid(["partition", "leader", "isr", "start", "end", "size"], rows)])


def lag_of(position: Mapping[str, int], start: int, end: int) -> int:
    """`position` is a result of the operation group_offsets, or empty if the group has none in this partition."""
    return position.get("lag", max(0, end - position.get("offset", start)))


async def group_page(client: Client, name: str, positions: Mapping[tuple[str, int], Any]) -> Page:
    rows: list[list[Cell]] = []
    lag = 0
    for topic, bounds in (await _bounds(client, sorted({topic for topic, _ in positions}))).items():
        for index, (start, end) in bounds.items():
            position = positions.get((topic, index), {})
            behind = lag_of(position, start, end)
            lag += behind
            progress = bar(end - behind - start, end - start)
            rows.append(
                [
                    topic,
                    index,
                    position.get("offset"),
                    end,
                    behind,
                    progress + "░" * (12 - len(progress)) if end > start else "",
                ]
            )
    title = f"Group {name}: " + (
        "it has no committed offsets"
        if not rows
        else f"{count(lag, 'offset')} behind"
        if lag
        else "it has read everything"
    )
    return Page(title, [Grid(["topic", "partition", "committed", "end", "lag", "progress"], rows)] if rows else [])


def _numbers(nodes: Any) -> str:
    return " ".join(str(node) for node in sorted(nodes))


async def _bounds(client: Client, topics: list[str], **asked: Any) -> dict[str, dict[int, tuple[int, int]]]:
    """By topic, the start and end offsets of each partition whose leader responds."""
    if not topics:
        return {}
    found = await client.admin(
        "list_offsets", TIMEOUT_SECONDS, topics=topics, timestamps=["earliest", "latest"], required="none", **asked
    )
    return {
        topic["topic"]: {
            partition["partition"]: tuple(partition["offsets"])
            for partition in topic["partitions"]
            if None not in partition["offsets"]
        }
        for topic in found["topics"]
    }
