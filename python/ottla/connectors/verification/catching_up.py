"""Lets connectors catch up, and says why a target may still lack changes. A doubt is such a reason, or empty."""

from __future__ import annotations

import time
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from ottla._common.clock import monotonic
from ottla.connectors.postgres import slot_of
from ottla.connectors.run import table_text
from ottla.connectors.verification.comparison import Comparison, Tools
from ottla.sql.database import quote
from ottla.sql.runtime import snapshot, worker
from ottla.sql.runtime.catalog import Connector
from ottla.sql.runtime.pipeline import Paused
from ottla.sql.runtime.task import Status

_REFRESH_SECONDS = 0.1
_STUCK = "paused", "recovering"


class Answer(NamedTuple):
    """How far a connector has come. One that does not run is not waited for."""

    connector: Connector
    tasks: Sequence[Status]
    has_caught_up: bool = False

    @property
    def is_idle(self) -> bool:
        return self.connector.paused or any(task.state in ("stopped", "paused") for task in self.tasks)

    @property
    def state(self) -> str:
        return "paused" if self.connector.paused else "stopped"

    @property
    def doubt(self) -> str:
        name = f"{self.connector.kind} {self.connector.name}"
        if self.has_caught_up:
            if any(sum(it.table_counts.get(state, 0) for state in _STUCK) > len(it.tables) for it in self.tasks):
                return f"{name} has more paused tables than its status lists, and this may be one"
            return ""
        if self.is_idle:
            return f"{name} is {self.state}, and may have changes to copy; run it, and verify again"
        cause = next((text for it in self.tasks for text in (it.reason, it.progress) if text), "increase the timeout")
        return f"{name} has not caught up: {cause}"

    def table(self, topic: str, states: Collection[str]) -> str | None:
        """Describes the table of this topic if it has one of these states."""
        tables = (it for task in self.tasks for it in task.tables if (it[3] or it[0]) == topic and it[1] in states)
        return next((table_text(*it[:3]) for it in tables), None)

    def check_table(self, topic: str, states: Collection[str] = (*_STUCK, "left_out")) -> None:
        if text := self.table(topic, states):
            raise Paused(f"in {self.connector.kind} {self.connector.name}, {text}")


def look(tools: Tools, connector: Connector) -> Answer:
    catalog = tools.context.catalog
    catalog.refresh(age_max=_REFRESH_SECONDS)
    current = catalog.current(connector) or connector
    return Answer(current, worker.task_statuses(catalog, current, tools.context.local))


def ask(tools: Tools, connector: Connector, topics: Collection[str]) -> Answer:
    """Like `wait`, but it does not raise, and only these topics must have recovered."""
    context, request = tools.context, None
    for _ in worker.attempts(monotonic() + tools.timeout):
        tools.tick(f"waiting for {connector.kind} {connector.name}")
        answer = look(tools, connector)
        if request is not None and all(task.answered >= request for task in answer.tasks):
            answer, request = answer._replace(has_caught_up=True), None
            if not any(answer.table(topic, ["recovering"]) for topic in topics):
                break
            time.sleep(_REFRESH_SECONDS)
        if answer.is_idle:
            break
        if request is None:
            request = context.catalog.request_wait(connector)
            if context.local is not None:
                context.local.wake()
    return answer


class CatchUp:
    """Asks the sources or the sinks of some comparisons, each once."""

    def __init__(self, tools: Tools, connectors: Mapping[Comparison, Connector]) -> None:
        self._tools, self._connectors = tools, connectors
        topics = {it.pair.table.topic for it in connectors}
        by_id = {it.id: it for it in connectors.values()}
        self._answers = {id: ask(tools, connector, topics) for id, connector in by_id.items()}
        self._changed: dict[str, set[str] | None] = {}  # by the id of an idle source

    def answer(self, comparison: Comparison) -> Answer:
        """Raises Paused if the connector does not copy that table now."""
        answer = self._answers[self._connectors[comparison].id]
        answer.check_table(comparison.pair.table.topic)
        return answer

    def source_doubt(self, comparison: Comparison) -> str:
        """An idle source has caught up if it has finished its copies, and its slot has no change of this table."""
        answer = self.answer(comparison)
        source, [task] = answer.connector, answer.tasks
        is_copying = task.progress or task.table_counts.get("copying") or task.revision != source.revision
        last = self._tools.context.catalog.statuses(source).get(0, {})
        was_killed = last.get("state") not in ("stopped", "paused")  # so it may not have reported a copy
        if answer.has_caught_up or not answer.is_idle or is_copying or was_killed:
            return answer.doubt
        if source.id not in self._changed:
            publication = quote(source.options.publication or slot_of(source))
            self._changed[source.id] = self._tools.source.changed_tables(slot_of(source), publication)
        changed = self._changed[source.id]
        return answer.doubt if changed is None or changed & comparison.table.files.keys() else ""

    def sink_doubt(self, comparison: Comparison, ends: Mapping[int, int]) -> str:
        """An idle sink has caught up if its group has these offsets."""
        answer, topic = self.answer(comparison), comparison.pair.table.topic
        if answer.has_caught_up or not answer.is_idle:
            return answer.doubt
        offsets = self._tools.context.link.group(snapshot.group_of(answer.connector)).offsets()
        is_current = all(task.revision == answer.connector.revision for task in answer.tasks)
        return (
            "" if is_current and all(offsets.get((topic, at), 0) >= end for at, end in ends.items()) else answer.doubt
        )
