"""The plots of `Table.plot()`, and what they share with `ottla.plot`. matplotlib is loaded only here."""

from __future__ import annotations

import importlib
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
RED, GREY, DARK_GREY = "#C4361E", "#CFCABD", "#6B675C"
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
    """The log end offset of each replica as steps, with the high watermark beneath them.

    Records that a node truncated are a hollow box.
    """
    nodes = sorted(set(table["node"]))
    for node in nodes:
        rows = list(table.where(node=node))
        colour = COLOURS[(node - 1) % len(COLOURS)]
        ends = [row.log_end if row.alive else float("nan") for row in rows]
        axes.step(
            [row.ms for row in rows],
            ends,
            where="post",
            color=colour,
            linewidth=1.6 * (len(nodes) - nodes.index(node)),
            label=f"node {node}",
            zorder=3,
        )
        for before, after in zip(rows, rows[1:]):
            if before.alive and not after.alive:
                axes.axvline(after.ms, color=RED, linewidth=1.4, zorder=1)
                axes.annotate(
                    f" node {node} dies", (after.ms, 1), xycoords=("data", "axes fraction"), color=RED, va="top"
                )
        for start, end, low, high in _truncated_tails(table, rows):
            axes.fill_between(
                [start, end], low, high, facecolor="none", edgecolor=colour, linestyle="--", linewidth=1.3, zorder=2
            )
            place = (start, (low + high) / 2)  # further to the right, the new leader's line crosses the box
            axes.annotate(
                f"truncated: {high - low}",
                place,
                (6, 0),
                textcoords="offset points",
                color=colour,
                va="center",
                weight="bold",
                zorder=4,
            )
    times, marks = _high_watermark(table)
    axes.step(
        times,
        marks,
        where="post",
        color=GREY,
        linewidth=2 * len(nodes) + 7,
        solid_capstyle="butt",
        label="high watermark",
        zorder=1,
    )
    axes.set_ylabel("offset")
    axes.legend(frameon=False, loc="best")


def _truncated_tails(table: Table, rows: list[Any]) -> Iterator[tuple[float, float, int, int]]:
    """What each node held from an old leader epoch beyond the start of the next: the time span and the offsets."""
    begins = {row.epoch: row for row in reversed(list(table)) if row.role == "leader"}
    ended = None
    for before, after in zip(rows, rows[1:]):
        if before.alive and not after.alive:
            ended = after.ms
        next_leads = min(
            (row for epoch, row in begins.items() if epoch > before.epoch), key=lambda row: row.epoch, default=None
        )
        if after.epoch > before.epoch and next_leads is not None and next_leads.log_end < before.log_end:
            until = next((row.ms for row in rows if row.ms > after.ms and row.log_end != before.log_end), after.ms)
            yield ended or next_leads.ms, until, next_leads.log_end, before.log_end


def _high_watermark(table: Table) -> tuple[list[float], list[int]]:
    """The current leader's high watermark. Followers learn it slightly later."""
    times: list[float] = []
    marks: list[int] = []
    highest = 0
    for row in table:
        if row.alive and row.role == "leader":
            highest = max(highest, row.high_watermark)
        times.append(row.ms)
        marks.append(highest)
    return times, marks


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
        axes.legend(frameon=False, loc="upper left", bbox_to_anchor=(1, 1))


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
    """A box for each offset, in the colour of its state. It shows the record's number, or the kind of the marker."""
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
            axes.text(row.offset, 0.5, row.record.rpartition(" ")[2], color=ink, **centred)
        else:
            axes.text(row.offset, 0.5, row.kind, rotation=90, **centred)
    stable = next((row.offset for row in rows if row.state == "open"), None)
    if stable is not None:
        axes.axvline(stable - 0.5, color=RED, linewidth=2, label="last stable offset")
    axes.set(xlabel="offset", ylim=(-0.1, 1.1), yticks=[])
    axes.margins(x=0.01)
    axes.spines[["top", "right", "left"]].set_visible(False)
    if few:
        axes.set_xticks([row.offset for row in rows])
    if rows:
        axes.legend(frameon=False, loc="lower center", bbox_to_anchor=(0.5, 1), ncols=5)
    return axes


# By a column that only this kind of history has.
_PLOTS: dict[str, Callable[[Any, Any], None]] = {
    "log_start": _topic,
    "member": _group,
    "last_stable_offset": _transaction,
}
