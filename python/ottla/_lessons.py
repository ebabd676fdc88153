"""The playground's lessons. docs/internals/lessons.md describes the file that they come from."""

from __future__ import annotations

import difflib
import functools
import json
from collections.abc import Mapping
from typing import Any

from ottla._common.web import read_web_file
from ottla.simulation import Simulation


class Lesson:
    """A question about Kafka, and an experiment with one knob that answers it. `ottla.lessons()` lists them.

    id             its name for `ottla.lesson()`
    title          a few words
    question       what it answers
    introduction   what happens in the experiment
    knob           the name of what you can change
    values         the values of the knob
    figures        the figures of `Simulation.summary()` that matter here
    takeaway       what to remember
    """

    def __init__(self, fields: Mapping[str, Any]) -> None:
        self._script: dict[str, Any] = fields["script"]
        self._choices: dict[str, dict[str, Any]] = {choice["value"]: choice for choice in fields["knob"]["values"]}
        self.id: str = fields["id"]
        self.title: str = fields["title"]
        self.question: str = fields["question"]
        self.introduction: str = fields["introduction"]
        self.knob: str = fields["knob"]["name"]
        self.values: tuple[str, ...] = tuple(self._choices)
        self.figures: tuple[str, ...] = tuple(fields["figures"])
        self.takeaway: str = fields["takeaway"]

    def _choice(self, value: str | int | None) -> dict[str, Any]:
        if value is None:
            value = self.values[0]
        text = str(value).lower() if isinstance(value, bool) else str(value)
        if text not in self._choices:
            raise ValueError(
                f"lesson {self.id}: {self.knob} is one of {', '.join(map(repr, self.values))}, not {value!r}"
            )
        return self._choices[text]

    def script(self, value: str | int | None = None) -> dict[str, Any]:
        """Returns the experiment for a value of the knob: nodes, settings, steps and end."""
        choice = self._choice(value)
        script: dict[str, Any] = {"settings": {}} | self._script | choice.get("script", {})
        return script | {
            "settings": {name: text.replace("{value}", choice["value"]) for name, text in script["settings"].items()},
            "steps": [step.replace("{value}", choice["value"]) for step in script["steps"]],
        }

    def run(self, value: str | int | None = None, *, seed: int = 1) -> Simulation:
        """Returns a simulation that has run the experiment to its end."""
        script = self.script(value)
        sim = Simulation(seed=seed, nodes=script["nodes"], settings=script["settings"])
        for step in script["steps"]:
            ms, has_time, line = step.rpartition("@")
            if has_time:
                sim.run(ms=float(ms) - sim.ms)
            sim.step(line)
        sim.run(ms=script["end"] - sim.ms)
        sim.lesson = self
        sim.knob = self._choice(value)["value"]
        return sim

    def outcome(self, value: str | int | None, summary: Mapping[str, float]) -> str | None:
        """Returns what has happened with this value of the knob, or None if the figures of the run do not show it.

        >>> sim = ottla.lesson("acks", 1)
        >>> print(sim.lesson.outcome(1, sim.summary()))
        The leader acknowledged three records that only it had. ...
        """
        choice = self._choice(value)
        for figure, expected in choice["conditions"].items():
            lowest, highest = expected if isinstance(expected, list) else (expected, expected)
            if not lowest <= summary[figure] <= highest:
                return None
        return str(choice["outcome"])

    def __repr__(self) -> str:
        return f"<ottla.Lesson {self.id}: {self.question}>"


@functools.cache
def _by_id() -> dict[str, Lesson]:
    return {fields["id"]: Lesson(fields) for fields in json.loads(read_web_file("playground/lessons.json"))["lessons"]}


def lessons() -> list[Lesson]:
    """Returns the playground's lessons, in the order of the course.

    >>> ottla.lessons()[0]
    <ottla.Lesson groups: Who gets a record?>
    """
    return list(_by_id().values())


def lesson(id: str, value: str | int | None = None, *, seed: int = 1) -> Simulation:
    """Runs a lesson with a value of its knob, by default the first. Returns the simulation, which you can continue.

    >>> [len(ottla.lesson("acks", acks).lost()) for acks in (0, 1, "all")]
    [3, 3, 0]
    """
    known = _by_id()
    if id not in known:
        nearest = difflib.get_close_matches(id, known, n=1)
        hint = f"did you mean {nearest[0]!r}?" if nearest else f"the lessons are {', '.join(known)}"
        raise ValueError(f"there is no lesson {id!r}; {hint}")
    return known[id].run(value, seed=seed)
