"""The playground's lessons. docs/internals/lessons.md describes the file that they come from."""

from __future__ import annotations

import difflib
import functools
import json
from collections.abc import Mapping
from typing import Any

from ottla._common.web import read_web_file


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

    >>> acks = ottla.lesson("acks").lesson
    >>> acks.question, acks.knob, acks.values
    ('When is a record safe?', 'acks', ('1', '0', 'all'))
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

    def value(self, value: str | int | None = None) -> str:
        """Returns the one of `values` that this number, truth value or text stands for. None stands for the first."""
        if value is None:
            value = self.values[0]
        text = str(value).lower() if isinstance(value, bool) else str(value)
        if text not in self._choices:
            raise ValueError(
                f"lesson {self.id}: {self.knob} is one of {', '.join(map(repr, self.values))}, not {value!r}"
            )
        return text

    def script(self, value: str | int | None = None) -> dict[str, Any]:
        """Returns the experiment for a value of the knob: nodes, settings, steps and end."""
        choice = self._choices[self.value(value)]
        script: dict[str, Any] = {"settings": {}} | self._script | choice.get("script", {})
        return script | {
            "settings": {name: text.replace("{value}", choice["value"]) for name, text in script["settings"].items()},
            "steps": [step.replace("{value}", choice["value"]) for step in script["steps"]],
        }

    def outcome(self, value: str | int | None, summary: Mapping[str, float]) -> str | None:
        """Returns what has happened with this value of the knob, or None if the figures of the run do not show it.

        >>> sim = ottla.lesson("acks", 1)
        >>> print(sim.lesson.outcome(1, sim.summary()))
        The leader acknowledged three records that only it had. ...
        """
        choice = self._choices[self.value(value)]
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


def find_lesson(id: str) -> Lesson:
    known = _by_id()
    if id not in known:
        nearest = difflib.get_close_matches(id, known, n=1)
        hint = f"did you mean {nearest[0]!r}?" if nearest else f"the lessons are {', '.join(known)}"
        raise ValueError(f"there is no lesson {id!r}; {hint}")
    return known[id]
