"""Plots of topics, segment files and simulations. They need matplotlib: `pip install matplotlib`.

Provisional: this API may change in a minor release.

Each function draws a new figure and returns matplotlib's axes; if there are several panels, the axes of the first
panel. A notebook shows the figure. A script saves it with `axes.figure.savefig("plot.png")`. The logs and histories of
a simulation can also be plotted with `Table.plot()`.
"""

from __future__ import annotations

import datetime
import itertools
import os
import pathlib
import random
import struct
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from ottla._client.record import Record
from ottla._client.topic import Topic
from ottla._display.plots import BOXES_MAX, COLOURS, DARK_GREY, GREY, RED, label_rows, legend_below, matplotlib, panels
from ottla._display.table import Table

__all__ = ["group", "jobs", "late_records", "offsets", "runs", "schema_ids", "segment"]


_BATCH_HEADER_SIZE = 61


def offsets(topic: Topic[Any, Any], groups: Iterable[str] = ()) -> Any:
    """Plots each partition of a topic from its start to its end offset, with the committed offsets of consumer groups.

    A bar ends at the last stable offset. The distance from a group's line to that end is the group's lag.

    >>> orders = kafka.topic("orders")
    >>> orders.send_many([b"tea", b"milk"])
    2
    >>> axes = ottla.plot.offsets(orders, groups=["billing"])
    """
    names = [groups] if isinstance(groups, str) else list(groups)
    committed = {name: topic.connection.group(name).offsets() for name in names}
    partitions = topic.partitions()
    bounds = {partition.partition: (partition.start_offset or 0, partition.end_offset or 0) for partition in partitions}
    low, high = min(start for start, _ in bounds.values()), max(end for _, end in bounds.values())
    [axes] = panels(min(12, 1.2 + 0.6 * len(partitions)))
    for row, (start, end) in bounds.items():
        if high - low <= BOXES_MAX:
            axes.barh(row, 1, left=range(start, end), height=0.6, color=GREY, edgecolor="white", linewidth=2)
        else:
            axes.barh(row, end - start, left=start, height=0.6, color=GREY)
    for place, name in enumerate(names):
        marks = {row: offset for (of, row), offset in committed[name].items() if of == topic.name}
        axes.vlines(
            list(marks.values()),
            [row - 0.42 for row in marks],
            [row + 0.42 for row in marks],
            color=COLOURS[place % len(COLOURS)],
            linewidth=3 * (len(names) - place),  # groups at the same offset do not hide each other
            label=name,
        )
    label_rows(
        axes,
        [
            f"{topic.name}-{partition.partition}{' (no leader)' if partition.leader is None else ''}"
            for partition in partitions
        ],
    )
    axes.set_xlabel("offset")
    axes.xaxis.get_major_locator().set_params(integer=True, nbins=13 if high < 1000 else 6)
    axes.use_sticky_edges = False
    axes.margins(x=0.02)
    if names:
        axes.legend(title="committed offset", frameon=False, loc="upper left", bbox_to_anchor=(1, 1))
    return axes


class _Batch(NamedTuple):
    position: int
    first_offset: int
    last_offset: int
    data: bytes


def _batches(path: pathlib.Path) -> Iterator[_Batch]:
    """Stops at the first batch that is incomplete or in another format, as in a segment that is being written."""
    with path.open("rb") as file:
        while len(header := file.read(_BATCH_HEADER_SIZE)) == _BATCH_HEADER_SIZE:
            position = file.tell() - len(header)
            first, length, magic, last_delta = struct.unpack_from(">qi4xb6xi", header)
            size = 12 + length
            if magic != 2 or not len(header) <= size <= path.stat().st_size - position:
                return
            yield _Batch(position, first, first + last_delta, header + file.read(size - len(header)))


def _fields(batch: bytes) -> Iterator[tuple[str, int, int]]:
    """The start and size of each key and value. Those of compressed batches and of transaction markers are left out."""
    at = _BATCH_HEADER_SIZE

    def varint() -> int:
        nonlocal at
        value = shift = 0
        for byte in batch[at : at + 10]:
            value, shift, at = value | (byte & 0x7F) << shift, shift + 7, at + 1
            if byte < 0x80:
                break
        return value >> 1 ^ -(value & 1)

    is_plain = batch[22] & 0x27 == 0  # the attributes name no codec, and no control batch
    while is_plain and at < len(batch) and (length := varint()) > 0:
        end, at = at + length, at + 1  # after the record's attributes
        varint(), varint()  # the deltas of its timestamp and offset
        for field in ("key", "value"):
            size = max(0, varint())  # a null has -1
            yield field, at, size
            at += size
        at = end


def segment(path: str | os.PathLike[str], *, batches: int = 12) -> Any:
    """Plots the first record batches of a segment file byte by byte, one batch per row.

    It shows the keys and values of uncompressed batches, and the entries of the offset index next to the file.

    path      a `.log` file in the directory of a partition
    batches   the maximum number of batches to show

    >>> with ottla.Cluster() as cluster:
    ...     _ = cluster.topic("orders").send(b"tea", key="eu").result()
    ...     [path] = cluster.data_directory.glob("orders-0/*.log")
    ...     axes = ottla.plot.segment(path)
    """
    file = pathlib.Path(path)
    found = list(itertools.islice(_batches(file), batches))
    if not found:
        raise ValueError(f"{file} does not begin with a record batch")
    index = file.with_suffix(".index")
    entries = index.read_bytes() if index.exists() and file.stem.isdigit() else b""
    indexed = {
        position: int(file.stem) + delta
        for delta, position in struct.iter_unpack(">ii", entries[: len(entries) // 8 * 8])
        if position > 0  # the unused end of an index is zeros
    }
    colours = {"batch header": GREY, "key": COLOURS[4], "value": "#F0B64A", "other record data": "#EFECE4"}
    longest = max(len(batch.data) for batch in found)
    [axes] = panels(1.1 + 0.45 * len(found))
    for row, batch in enumerate(found):
        axes.barh(row, len(batch.data), height=0.7, color=colours["other record data"])
        axes.barh(row, _BATCH_HEADER_SIZE, height=0.7, color=GREY)
        words = f"offsets {batch.first_offset} to {batch.last_offset}"
        axes.text(longest / 100, row, words, va="center", fontsize=9)
        for field, start, size in _fields(batch.data):
            if size < longest / 500:
                continue  # thinner than a pixel
            axes.barh(row, size, left=start, height=0.7, color=colours[field])
            text = batch.data[start : start + size].decode("ascii", errors="replace")
            if longest <= 125 and text.isascii() and text.isprintable():  # a character is as wide as a byte
                style = {"family": "monospace", "fontsize": 7, "ha": "center", "va": "center", "parse_math": False}
                axes.text(start + size / 2, row, text, **style)
    labels = [f"byte {batch.position}" for batch in found]
    for row, batch in enumerate(found):
        if batch.position in indexed:
            labels[row] = f"index: offset {indexed[batch.position]}\n→ {labels[row]}"
    label_rows(axes, labels)
    for label, batch in zip(axes.get_yticklabels(), found):
        label.set(color=RED if batch.position in indexed else "black", fontsize=9)
    axes.set(xlabel="bytes from the start of the batch", xlim=(0, longest))
    legend_below(axes, colours)
    return axes


def late_records[K, V](
    records: Iterable[Record[K, V]],
    *,
    event_time: Callable[[Record[K, V]], datetime.datetime],
    window: datetime.timedelta,
) -> Any:
    """Plots which records arrived after their tumbling window ended and, below that, the count for each window.

    A record's timestamp is taken as its arrival time. Windows are aligned to 1970, as in Kafka Streams. The axes show
    UTC.

    event_time   a function that returns the event time of a record; a naive datetime means local time
    window       the size of a window

    >>> from datetime import datetime, timedelta
    >>> orders = kafka.topic("orders", value="json")
    >>> _ = orders.send({"bought": "2026-03-02T12:00:30Z"}, timestamp="2026-03-02T12:01:10+00:00")
    >>> def bought(record):
    ...     return datetime.strptime(record.value["bought"], "%Y-%m-%dT%H:%M:%S%z")
    >>> axes = ottla.plot.late_records(orders.read(), event_time=bought, window=timedelta(minutes=1))
    """
    if window <= datetime.timedelta(0):
        raise ValueError(f"window: expects a positive duration, not {window}")
    utc = datetime.UTC
    epoch = datetime.datetime.fromtimestamp(0, utc)
    times = [(event_time(record).astimezone(utc), record.timestamp) for record in records]
    if not times:
        raise ValueError("records: there are none to plot")

    def start_of(time: datetime.datetime) -> datetime.datetime:
        return time - (time - epoch) % window

    starts = sorted({start_of(event) for event, _ in times})
    ends = [start + window for start in starts]
    above, below = panels(6.4, rows=2, sharex=True, height_ratios=[3, 1])
    above.hlines(ends, starts, ends, color=DARK_GREY, linewidth=1.5, label="end of the window")
    counted = [0] * len(starts)
    for is_late, label, colour, marker in ((False, "on time", COLOURS[0], "o"), (True, "late", COLOURS[5], "D")):
        dots = [(event, arrival) for event, arrival in times if (arrival >= start_of(event) + window) == is_late]
        above.scatter([x for x, _ in dots], [y for _, y in dots], s=20, color=colour, marker=marker, label=label)
        counts = Counter(start_of(event) for event, _ in dots)
        heights = [counts[start] for start in starts]
        below.bar(starts, heights, bottom=counted, width=window * 0.96, align="edge", color=colour)
        counted = heights
    above.set(ylabel="arrival time")
    above.legend(frameon=False, loc="upper left")
    below.set(xlabel="event time", ylabel="records", xlim=(starts[0], ends[-1]))
    dates = matplotlib("dates")
    for axis in (above.yaxis, below.xaxis):
        axis.set_major_formatter(dates.ConciseDateFormatter(axis.get_major_locator(), tz=utc, show_offset=False))
    return above


def schema_ids(records: Iterable[Record[Any, Any]]) -> Any:
    """Plots the records of each partition by offset, in the colour of the schema id that their value begins with.

    >>> numbers = kafka.topic("numbers", value=ottla.Schema('"long"'))
    >>> numbers.send_many([1, 2])
    2
    >>> axes = ottla.plot.schema_ids(numbers.read())
    """
    found: dict[int, list[tuple[tuple[str, int], int]]] = {}  # by id; -1 is none
    for record in records:
        data = record.value_bytes or b""
        number = int.from_bytes(data[1:5], "big") if len(data) >= 5 and data[0] == 0 else -1
        found.setdefault(number, []).append(((record.topic, record.partition), record.offset))
    if not found:
        raise ValueError("records: there are none to plot")
    partitions = sorted({partition for places in found.values() for partition, _ in places})
    rows = {partition: row for row, partition in enumerate(partitions)}
    [axes] = panels(min(12, 1.6 + 0.6 * len(rows)))
    colours, legend = itertools.cycle(COLOURS), {}
    for number, places in sorted(found.items()):
        colour = legend["no schema id" if number < 0 else f"schema id {number}"] = GREY if number < 0 else next(colours)
        at = [rows[partition] for partition, _ in places]
        axes.barh(at, 0.85, left=[offset for _, offset in places], height=0.6, color=colour)
    label_rows(axes, [f"{topic}-{partition}" for topic, partition in partitions])
    axes.set_xlabel("offset")
    axes.xaxis.get_major_locator().set_params(integer=True)
    legend_below(axes, legend)
    return axes


def group(history: Table, *, events: Mapping[str, float] | None = None, start_ms: float = 0, lag: bool = True) -> Any:
    """Plots which member of a simulated consumer group reads each partition over time. In a gap, no member does.

    history    the result of `Simulation.history(group=...)`
    events     labels, each with the time in milliseconds at which to draw a line
    start_ms   where the time axis begins
    lag        whether a second panel shows the group's lag, summed over all partitions

    >>> sim = ottla.Simulation()
    >>> sim.create_topic("orders", partitions=2)
    >>> producer, consumer = sim.producer("orders", every_ms=5), sim.consumer("orders", group_id="billing")
    >>> sim.run(ms=200)
    >>> consumer.kill()
    >>> sim.run(ms=100)
    >>> axes = ottla.plot.group(sim.history(group="billing"), events={"crash": 200})
    """
    if "member" not in history.columns:
        raise TypeError(f"history: expects the table of Simulation.history(group=...), not {history!r}")
    rows = panels(4.8, rows=2, sharex=True, height_ratios=[3, 2]) if lag else panels(2.7)
    history.plot(ax=rows[0]).set_xlabel("")
    if lag:
        latest, totals = {}, []
        for row in history:
            latest[row.topic, row.partition] = row.lag
            totals.append(sum(latest.values()))
        rows[1].fill_between(history["ms"], totals, step="post", color=GREY)
        rows[1].set(ylabel="lag (records)", ylim=(0, None))
    for label, ms in (events or {}).items():
        for axes in rows:
            axes.axvline(ms, color=RED, linewidth=1.2, linestyle=":")
        above = {"xycoords": ("data", "axes fraction"), "xytext": (0, 3), "textcoords": "offset points"}
        rows[0].annotate(label, (ms, 1), color=RED, ha="center", **above)
    rows[-1].set(xlabel="milliseconds", xlim=(start_ms, max(history["ms"], default=None)))
    return rows[0]


def runs(counts: Mapping[str, Sequence[int]], *, label: str) -> Any:
    """Plots a count from many runs of a simulation, such as the lost records: one row per variant, one dot per run.

    counts   the name of each variant, with the count of each of its runs
    label    what was counted

    >>> axes = ottla.plot.runs({"acks=1": [0, 0, 3], "acks=all": [0, 0, 0]}, label="lost records")
    """
    [axes] = panels(0.8 + 0.9 * len(counts))
    jitter = random.Random(0).uniform  # so that equal counts do not hide each other
    for row, values in enumerate(counts.values()):
        xs = [value + jitter(-0.17, 0.17) for value in values]
        ys = [row + jitter(-0.35, 0.35) for _ in values]
        axes.scatter(xs, ys, s=16, color=COLOURS[row % len(COLOURS)], alpha=0.7, linewidth=0)
        words = f"at least one in\n{sum(value > 0 for value in values)} of {len(values)} runs"
        axes.text(1.02, row, words, va="center", transform=axes.get_yaxis_transform())
    label_rows(axes, list(counts))
    axes.set_xlabel(label)
    axes.xaxis.get_major_locator().set_params(integer=True, min_n_ticks=1)
    return axes


def jobs(attempts: Iterable[tuple[str, Any, float, float, bool]]) -> Any:
    """Plots the work on a queue: a row for each worker, and a bar for each attempt at a job.

    attempts   for each attempt: the worker, the job's label, the start and the end in seconds, and whether it succeeded

    >>> axes = ottla.plot.jobs([("ann", "cat.png", 0.0, 0.4, False), ("bob", "cat.png", 1.4, 1.7, True)])
    """
    bars = list(attempts)
    workers = sorted({worker for worker, *_ in bars})
    origin = min((start for _, _, start, _, _ in bars), default=0)
    [axes] = panels(1.2 + 0.5 * len(workers))
    for worker, label, start, end, succeeded in bars:
        row, colour = workers.index(worker), COLOURS[0] if succeeded else RED
        bar = axes.barh(row, end - start, left=start - origin, height=0.6, color=colour, edgecolor="white")
        if len(bars) <= BOXES_MAX:
            axes.bar_label(bar, [str(label)], label_type="center", color="white", fontsize=9)
    label_rows(axes, workers)
    axes.set_xlabel("seconds")
    legend_below(axes, {"succeeded": COLOURS[0], "failed": RED})
    return axes
