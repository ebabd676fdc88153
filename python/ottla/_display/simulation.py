"""What a notebook shows for a simulation: the playground, and a picture and a text for places where that cannot run."""

from __future__ import annotations

import base64
import importlib.util
import io
import textwrap
import urllib.parse
from collections.abc import Callable
from typing import Any

from ottla._display.plots import DARK_GREY, matplotlib
from ottla._display.table import Table

_LINE_SIZE, _LINE_INCHES = 115, 0.2


def mime_bundle(
    title: str, texts: list[str], state: dict[str, Any], tables: Callable[[], dict[str, Table]]
) -> dict[str, Any]:
    """A front end shows the richest of these that it can. `state` is the query of the playground's link."""
    lines = [line for text in texts for line in textwrap.wrap(text, _LINE_SIZE) or [""]]

    bundle: dict[str, Any] = {"text/plain": "\n".join([title, *lines])}
    if importlib.util.find_spec("matplotlib"):
        bundle["image/png"] = _picture(title, lines, tables())
    if importlib.util.find_spec("anywidget"):
        from ottla._display.widget import Playground

        widget = Playground(urllib.parse.urlencode(state, doseq=True))
        view = {"version_major": 2, "version_minor": 1, "model_id": widget.model_id}
        bundle["application/vnd.jupyter.widget-view+json"] = view
    return bundle


def _picture(title: str, lines: list[str], tables: dict[str, Table]) -> str:
    """A PNG in base64. It includes the text, because a notebook shows only one part of a bundle."""
    text_inches = 0.5 + _LINE_INCHES * len(lines)
    plot_inches = sum(_plot_inches(table) for table in tables.values())
    # A figure of pyplot would be shown a second time, at the end of the cell.
    figure = matplotlib("figure").Figure(figsize=(9, text_inches + plot_inches), dpi=100, layout="constrained")
    above, below = figure.subfigures(2, height_ratios=[text_inches, plot_inches])
    style = {"va": "top", "parse_math": False}
    above.text(0.01, 1 - 0.08 / text_inches, title, fontsize=12, weight="bold", **style)
    above.text(0.01, 1 - 0.38 / text_inches, "\n".join(lines), fontsize=10, linespacing=1.4, color=DARK_GREY, **style)
    for axes, (name, table) in zip(below.subplots(len(tables), sharex=True, squeeze=False).flat, tables.items()):
        table.plot(ax=axes)
        if len(tables) > 1:
            axes.set_ylabel(name, rotation=0, ha="right", va="center")
            axes.label_outer()
    png = io.BytesIO()
    figure.savefig(png, format="png", facecolor="white", metadata={"Software": None})
    return base64.b64encode(png.getvalue()).decode()


def _plot_inches(table: Table) -> float:
    if "node" in table.columns:
        return 1.1 + 0.8 * min(5, len(set(table["node"])))
    return 0.7 + 0.4 * min(8, len(set(table["partition"]))) if "member" in table.columns else 0.9
