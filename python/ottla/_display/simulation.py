"""What a notebook shows for a simulation: the playground, and a picture and a text for places where that cannot run."""

from __future__ import annotations

import base64
import importlib.util
import io
import itertools
import textwrap
import urllib.parse
from typing import Any

from ottla._display.plots import DARK_GREY, matplotlib
from ottla._display.table import Table

type Simulation = Any  # `ottla.simulation` imports this module, so this one cannot name its class.

_PARTITIONS_MAX = 4  # as in the playground
_LINE_SIZE, _LINE_INCHES = 115, 0.2


def mime_bundle(sim: Simulation) -> dict[str, Any]:
    """A front end shows the richest of these that it can."""
    partitions = list(sim.partitions)[:_PARTITIONS_MAX]
    if not partitions:
        return {"text/plain": repr(sim)}
    groups = list(dict.fromkeys(member.group for member in (*sim.consumers, *sim.workers)))
    if sim.lesson is not None and _is_only_its_lesson(sim):
        title = sim.lesson.question
        outcome = sim.lesson.outcome(sim.knob, sim.summary()) or sim.explain(partitions[0].topic)
        texts = [sim.lesson.introduction, "", f"{sim.lesson.knob} = {sim.knob}", outcome]
        state = {"lesson": sim.lesson.id, "knob": sim.knob, "seed": sim.seed}
    else:
        title = f"The simulation at {sim.ms:g} ms"
        texts = [f"{topic}-{index}: {sim.explain(topic, partition=index)}" for topic, index in partitions]
        texts += [line for group in groups[:1] for line in sim.explain(group=group).splitlines()[: _PARTITIONS_MAX + 1]]
        state = _link_state(sim)
    lines = [line for text in texts for line in textwrap.wrap(text, _LINE_SIZE) or [""]]

    bundle: dict[str, Any] = {"text/plain": "\n".join([title, *lines])}
    if importlib.util.find_spec("matplotlib"):
        bundle["image/png"] = _picture(title, lines, _tables(sim, partitions, groups))
    if importlib.util.find_spec("anywidget"):
        from ottla._display.widget import Playground

        widget = Playground(urllib.parse.urlencode(state, doseq=True))
        view = {"version_major": 2, "version_minor": 1, "model_id": widget.model_id}
        bundle["application/vnd.jupyter.widget-view+json"] = view
    return bundle


def _is_only_its_lesson(sim: Simulation) -> bool:
    assert sim.lesson is not None
    script = sim.lesson.script(sim.knob)
    return (len(sim.steps), sim.ms) == (len(script["steps"]), script["end"])


def _link_state(sim: Simulation) -> dict[str, Any]:
    """The members of a link's query, as web/playground/playground.js lists them."""
    script = sim.script
    settings = [f"{name}={value}" for name, value in script["settings"].items()]
    return {"seed": sim.seed, "nodes": len(sim.nodes), "set": settings, "step": script["steps"], "end": sim.ms}


def _tables(sim: Simulation, partitions: list[Any], groups: list[str]) -> dict[str, Table]:
    """What shows most of this simulation, by the title of its plot."""
    for group in [] if sim.workers else groups:  # a worker's effect is in the logs
        if _has_handover(history := sim.history(group=group)):
            return {f"group {group}": history}
    if len(partitions) > 1:
        return {f"{topic}-{index}": sim.log(topic, partition=index) for topic, index in partitions}
    [(topic, index)] = partitions
    return {f"{topic}-{index}": sim.history(topic, partition=index)}


def _has_handover(history: Table) -> bool:
    owners: dict[tuple[str, int], list[str | None]] = {}
    for row in history:
        owners.setdefault((row.topic, row.partition), []).append(row.member)
    return any(old is not None and new != old for each in owners.values() for old, new in itertools.pairwise(each))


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
