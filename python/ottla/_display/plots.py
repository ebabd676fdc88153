"""The plots of `Table.plot()`, and what they share with `ottla.plot`. matplotlib is loaded only here."""

from __future__ import annotations

import importlib
import itertools
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Protocol


class Table(Protocol):
    """What the plots need of an `ottla.Table`."""

    @property
    def columns(self) -> list[str]: ...
    def where(self, **values: Any) -> Table: ...
    def __getitem__(self, column: str) -> list[Any]: ...
    def __iter__(self) -> Iterator[Any]: ...


# These can be told apart by people who do not see all colours, and on paper.
COLOURS = ("#0072B2", "#E69F00", "#009E73", "#CC79A7", "#56B4E9", "#D55E00", "#8C6D31", "#4B4B4B", "#999999")
RED, LIGHT_BLUE, GREY, DARK_GREY = "#C4361E", "#A5CDE8", "#CFCABD", "#6B675C"
_QUIET_MS = 25  # a longer time without a change may be drawn as if it were this long
_BOXES_MIN = 10
BOXES_MAX = 30  # more offsets than these leave no room for a text in each


def matplotlib(module: str) -> Any:
    """Imports a module of matplotlib, on which the package does not depend."""
    try:
        return importlib.import_module(f"matplotlib.{module}")
    except ModuleNotFoundError as error:
        if (error.name or "").partition(".")[0] != "matplotlib":
            raise
        raise ModuleNotFoundError("plots need matplotlib: pip install matplotlib", name="matplotlib") from None


def panels(height: float, rows: int = 1, columns: int = 1, **options: Any) -> list[Any]:
    """The axes of a new figure that is as wide as a page, and `height` inches high."""
    _, grid = matplotlib("pyplot").subplots(
        rows, columns, figsize=(9, height), layout="constrained", squeeze=False, **options
    )
    for axes in grid.flat:
        axes.spines[["top", "right"]].set_visible(False)
    return list(grid.flat)


def label_rows(axes: Any, labels: Sequence[str]) -> None:
    """Names the rows 0, 1 and so on, with the first one on top."""
    axes.set_yticks(range(len(labels)), labels)
    axes.set_ylim(max(1, len(labels)) - 0.5, -0.5)
    axes.spines["left"].set_visible(False)
    axes.tick_params(left=False)


def legend_below(axes: Any, colours: dict[str, str]) -> None:
    patches = [matplotlib("patches").Patch(color=colour, label=label) for label, colour in colours.items()]
    axes.figure.legend(handles=patches, loc="outside lower center", ncols=min(len(patches), 5), frameon=False)


def plot(table: Table, columns: Sequence[str], axes: Any) -> Any:
    """Draws a log, a history, or these columns of a history, and returns the axes."""
    if "producer_epoch" in table.columns and not columns:
        return _log(table, panels(2.2)[0] if axes is None else axes)
    draw = next((draw for column, draw in _PLOTS.items() if column in table.columns), None)
    if draw is None:
        raise TypeError(
            f"cannot plot a table with the columns {', '.join(table.columns)}; only logs and histories can be plotted"
        )
    if axes is None:
        [axes] = panels(4.8)
    if columns:
        _columns(table, columns, axes)
    else:
        draw(table, axes)
    axes.set_xlabel("milliseconds")
    axes.spines[["top", "right"]].set_visible(False)
    return axes


def _columns(table: Table, columns: Sequence[str], axes: Any) -> None:
    """Steps over time, with a line for each node or partition."""
    by = "node" if "node" in table.columns else "partition"
    for column in columns:
        for value in sorted(set(table[by])):
            part = table.where(**{by: value})
            axes.step(part["ms"], part[column], where="post", label=f"{column}, {by} {value}")
    axes.legend(frameon=False)


def _topic(table: Table, axes: Any) -> None:
    """A lane for each replica, in which its log grows upwards. The lanes have the same scale."""
    nodes = sorted(set(table["node"]))
    longest = max([1, *table["log_end"]])
    for place, node in enumerate(nodes):
        _replica(list(table.where(node=node)), axes, ground=place + 0.4, record_height=0.62 / longest)
    label_rows(axes, [f"node {node}" for node in nodes])
    axes.margins(x=0)
    _shorten_quiet_time(sorted(set(table["ms"])), axes)
    parts = {
        "below the node's high watermark": COLOURS[0],
        "above it": LIGHT_BLUE,
        "the node is down or starting": GREY,
    }
    patches = [matplotlib("patches").Patch(color=colour, label=label) for label, colour in parts.items()]
    where = {"loc": "lower left", "bbox_to_anchor": (0, 1), "borderaxespad": 0, "borderpad": 0}
    axes.legend(handles=patches, title="records in the log", alignment="left", ncols=3, frameon=False, **where)


def _replica(rows: list[Any], axes: Any, ground: float, record_height: float) -> None:
    def y(offset: int) -> float:
        return ground - offset * record_height

    def fill(colour: str, ends: list[int]) -> None:
        starts = [y(min(row.log_start, end)) for row, end in zip(rows, ends)]
        axes.fill_between([row.ms for row in rows], starts, list(map(y, ends)), step="post", color=colour, linewidth=0)

    def write(text: str, ms: float, height: float, **style: Any) -> None:
        axes.annotate(text, (ms, height), (4, 0), textcoords="offset points", fontsize=9, **style)

    marks = [0]
    for row in rows:  # a node that restarts forgets its high watermark for a moment
        marks.append(min(row.log_end, max(marks[-1], row.high_watermark)))
    # Until a node has loaded its log, the history repeats the last offsets, which a power cut may have made false.
    serving = [row.alive and row.role != "starting" for row in rows]
    fill(GREY, [0 if serves else row.log_end for row, serves in zip(rows, serving)])
    fill(LIGHT_BLUE, [row.log_end if serves else 0 for row, serves in zip(rows, serving)])
    fill(COLOURS[0], [mark if serves else 0 for mark, serves in zip(marks[1:], serving)])
    axes.hlines(ground, rows[0].ms, rows[-1].ms, color=GREY, linewidth=0.8)
    write(f"end {rows[-1].log_end}", rows[-1].ms, y(rows[-1].log_end), va="center")

    top, since = ground - 0.68, None
    for row in rows:
        leads = row.alive and row.role == "leader"
        if since is None and leads:
            since = row.ms
            write("leader", since, top, va="bottom", weight="bold")
        if since is not None and (not leads or row is rows[-1]):
            axes.hlines(top, since, row.ms, color="black", linewidth=1.2)
            since = None
    for before, after in itertools.pairwise(rows):
        if after.log_end < before.log_end:
            axes.vlines(after.ms, y(after.log_end), y(before.log_end), color=RED, linewidth=2.5)
            write(f"truncated: {before.log_end - after.log_end}", after.ms, top, va="bottom", color=RED, weight="bold")


def _shorten_quiet_time(times: list[float], axes: Any) -> None:
    """A failover takes seconds, and what leads to it takes milliseconds. A linear axis could not show both."""
    gaps = list(itertools.pairwise(times))
    places = list(itertools.accumulate((min(end - start, _QUIET_MS) for start, end in gaps), initial=0.0))
    if not gaps or places[-1] > (times[-1] - times[0]) / 3:
        return
    interpolate = importlib.import_module("numpy").interp
    scale = (lambda ms: interpolate(ms, times, places)), (lambda place: interpolate(place, places, times))
    axes.set_xscale("function", functions=scale)
    ticks = [0]
    for index, place in enumerate(places):
        if place - places[ticks[-1]] > places[-1] / 14:
            ticks.append(index)
    axes.set_xticks([times[index] for index in ticks], [f"{times[index]:.0f}" for index in ticks])
    style = {"transform": axes.get_xaxis_transform(), "ha": "center", "va": "center"}
    for start, end in gaps:
        if end - start > 2 * _QUIET_MS:
            axes.text((start + end) / 2, 0, "//", fontsize=8, bbox={"color": "white", "pad": 0}, **style)


def _group(table: Table, axes: Any) -> None:
    """A line for each partition, in the colour of the member that reads it. A gap means that nobody does."""
    partitions = sorted({(row.topic, row.partition) for row in table})
    members = sorted({member for member in table["member"] if member is not None})
    for place, (topic, partition) in enumerate(partitions):
        rows = list(table.where(topic=topic, partition=partition))
        for row, following in zip(rows, rows[1:]):
            if row.member is not None and following.ms > row.ms:
                axes.barh(
                    place,
                    following.ms - row.ms,
                    left=row.ms,
                    height=0.62,
                    color=COLOURS[members.index(row.member) % len(COLOURS)],
                    linewidth=0,
                )
    for member in members:
        axes.barh(0, 0, color=COLOURS[members.index(member) % len(COLOURS)], label=member)
    label_rows(axes, [f"{topic}-{partition}" for topic, partition in partitions])
    if members:
        axes.legend(title="read by", frameon=False, loc="upper left", bbox_to_anchor=(1, 1))


def _transaction(table: Table, axes: Any) -> None:
    """The end of the log and the last stable offset of each partition. Readers must wait for the records in between."""
    for place, (topic, partition) in enumerate(sorted({(row.topic, row.partition) for row in table})):
        rows = table.where(topic=topic, partition=partition)
        colour = COLOURS[place % len(COLOURS)]
        times, ends, stable = rows["ms"], rows["log_end"], rows["last_stable_offset"]
        axes.step(times, ends, where="post", color=colour, linewidth=1.2)
        axes.step(times, stable, where="post", color=colour, linewidth=2.6, label=f"{topic}-{partition}")
        axes.fill_between(times, stable, ends, step="post", color=colour, alpha=0.25, linewidth=0)
    axes.set_ylabel("offset")
    axes.legend(frameon=False, loc="upper left", title="last stable offset")


def _log(table: Table, axes: Any) -> Any:
    """A box for each offset, in the colour of its state. It shows a record's number and key, or a marker's kind."""
    rows = list(table)
    colours = {"committed": COLOURS[0], "aborted": GREY, "open": COLOURS[1]}
    few = len(rows) <= BOXES_MAX
    for state in dict.fromkeys(row.state for row in rows):
        colour = colours.get(state, COLOURS[4])
        records = [row.offset for row in rows if row.state == state and row.kind == "record"]
        markers = [row.offset for row in rows if row.state == state and row.kind != "record"]
        if records:
            axes.bar(records, 1, width=0.9 if few else 1, color=colour, label=state)
        axes.bar(markers, 1, width=0.86, color="white", edgecolor=colour, linewidth=2 if few else 0)
    for row in rows if few else ():
        centred = {"ha": "center", "va": "center"}
        if row.kind == "record":
            ink = "white" if row.state == "committed" else "black"
            number = row.record.rpartition(" ")[2]
            axes.text(row.offset, 0.5, f"{number}\n{row.key}" if row.key else number, color=ink, **centred)
        else:
            axes.text(row.offset, 0.5, row.kind, rotation=90, **centred)
    stable = next((row.offset for row in rows if row.state == "open"), None)
    if stable is not None:
        axes.axvline(stable - 0.5, color=RED, linewidth=2, label="last stable offset")
    axes.set(xlabel="offset", ylim=(-0.1, 1.1), yticks=[])
    axes.margins(x=0.01)
    if rows:  # a few boxes should not fill the width
        axes.update_datalim([(rows[0].offset + _BOXES_MIN, 0)])
        axes.autoscale_view()
    axes.spines[["top", "right", "left"]].set_visible(False)
    if few:
        axes.set_xticks([row.offset for row in rows])
    if any(row.kind != "record" or row.state != "committed" for row in rows):
        axes.legend(frameon=False, loc="lower center", bbox_to_anchor=(0.5, 1), ncols=5)
    return axes


# By a column that only this kind of history has.
_PLOTS: dict[str, Callable[[Any, Any], None]] = {
    "log_start": _topic,
    "member": _group,
    "last_stable_offset": _transaction,
}
