"""Which tables a source copies now. A table joins, pauses and continues by itself, and the others are not affected."""

from __future__ import annotations

import dataclasses
import datetime
from collections.abc import Collection, Iterable, Iterator
from typing import Any

from ottla._common.clock import monotonic
from ottla.connectors import output
from ottla.connectors.postgres.members import Member, Members, Survey
from ottla.connectors.postgres.position import WHOLE, Copy, Gap, Position, TableState
from ottla.connectors.postgres.publication import Busy
from ottla.connectors.postgres.session import lsn_text
from ottla.connectors.postgres.tables import Table
from ottla.connectors.postgres.topics import Topic, failure_of, recopy_statement
from ottla.connectors.run import Run
from ottla.sql.database import quote_if_needed
from ottla.sql.model import SECOND
from ottla.sql.runtime.catalog import typed
from ottla.sql.runtime.pipeline import Paused

_REASON_SIZE_MAX = 650  # characters, which leaves room in the status for the gap
_REPORT_SECONDS = 1


class ActiveTables:
    """It changes the states of the tables in the position, and the caller commits them.

    topics     of the tables whose changes are being written, by name
    ready      of the paused tables that can continue, once the changes that the slot has kept for them are replayed
    vanished   the states of the tables that were gone before the stream had caught up, by schema and name
    has_news   whether it has changed a state. The caller resets it
    """

    def __init__(self, run: Run, position: Position, members: Members) -> None:
        self._run, self._position, self._members = run, position, members
        self.topics: dict[str, Topic] = {}
        self.ready: dict[str, Topic] = {}
        self.vanished: dict[tuple[str, str], TableState] = {}
        self.has_news = False
        self._failures: dict[str, tuple[str, Any]] = {}  # by topic: why a row has failed, and how its table was then
        self._deleted: set[str] = set()  # topics. To ask for a missing one again would take seconds
        self._copying: set[str] = set()  # the tables that the status shows in that state
        self._reported: set[str] = set()  # and those that it shows in another

    def changed(self, survey: Survey) -> set[str]:
        """The topics whose tables are gone, or differ from their facts."""
        facts = {it.given.topic: it.table.facts for it in survey.members if it.table}
        return {name for name, topic in self.topics.items() if facts.get(name) != topic.state.facts}

    def update(self, survey: Survey) -> None:
        """Lets each table join, pause or continue. The stream must have no rows that are not committed."""
        states, reported = self._position.tables, self._reported
        self._note_deleted(survey)
        self._members.register(survey, states)
        self._reported = set()
        for member in self._with_progress(survey.members):
            name = member.given.topic
            state = states.get(name) if member.has_topic else None
            if state and state.gap and state.gap.is_held and state.recopies != member.given.recopies:
                state.gap, self.has_news = dataclasses.replace(state.gap, is_held=False), True
            try:
                problem = self._problem(member) or self._open(member, state)
            except Busy:
                self._report(member, "recovering", "it will be published when no other session alters or vacuums it")
                continue
            if problem is None:
                continue
            if state is None:
                self._report(member, "left_out" if member.given.joined else "paused", problem)
            else:
                self._pause(member, state, problem)
        for name in reported - self._reported:
            self._run.report_table(name, None)
        for name in states.keys() - {member.given.topic for member in survey.members if member.has_topic}:
            del states[name]
            self.topics.pop(name, None)
            self.has_news = True
        held = {int(it.facts["table"]) for it in states.values() if it.gap and it.gap.is_held}
        started = (it.table for it in survey.members if it.given.topic in states)
        self._members.publication.keep_only(held | {table.oid for table in started if table})

    def _with_progress(self, members: list[Member]) -> Iterator[Member]:
        """To create thousands of topics takes minutes, in which a published table may lose its identity."""
        reported = monotonic()
        for at, member in enumerate(members):
            if monotonic() - reported >= _REPORT_SECONDS:
                self._members.publication.remove_unsafe()
                self._run.report(progress=f"preparing the topics: {at:,} of {len(members):,} tables")
                reported = monotonic()
            yield member

    def _note_deleted(self, survey: Survey) -> None:
        """Finds the deleted topics. A pattern's table is forgotten when both it and its topic are gone."""
        started = self._position.tables.keys()
        self._deleted = started & self._deleted | self._run.link.missing(started - self._deleted)
        survey.members = [
            it for it in survey.members if not (it.is_gone and it.given.joined and it.given.topic in self._deleted)
        ]

    def _problem(self, member: Member) -> str | None:
        """A row that has failed is tried again only if its table has changed, or in the next run."""
        name = member.given.topic
        if member.table is None or member.problems:
            if member.has_topic:
                self._failures.pop(name, None)
            return " ".join(it if it.endswith(";") else f"{it}." for it in member.problems).removesuffix(".")
        if name in self._failures and self._failures[name][1] != _shape(member.table):
            del self._failures[name]
        return self._failures[name][0] if name in self._failures else None

    def _open(self, member: Member, state: TableState | None) -> str | None:
        """Makes the table active or ready, or returns why it cannot be."""
        table, name = member.table, member.given.topic
        assert table is not None
        try:
            if state and name in self._deleted:
                if name in self.topics or state.recopies == table.given.recopies:
                    raise output.deleted(name, f"{recopy_statement(self._run, table.given)} DELETE TOPIC")
                state = None
            topic = self.topics.get(name) or Topic(self._run, table, state, self.fail)
            state = topic.state
            is_anew = state.recopies != table.given.recopies
            if topic.is_stream and not is_anew and not topic.forgives and _was_unpublished(table, state):
                raise Paused("it was not published all the time, so some of its changes are lost")
            if topic.is_stream and not table.is_full:
                raise Paused(f"its topic is a stream, but it has a primary key now; run {topic.recopy} DELETE TOPIC")
            if not topic.is_stream and table.key is None:
                raise Paused(f"it has lost its primary key; add that again, or run {topic.recopy} DELETE TOPIC")
            if table.entry is None:
                table = self._publish(table)
            if name in self.topics:
                topic.table = table
                return None
            topic.table = table
            if is_anew or state.gap:
                topic.declare(topic.fields())
        except Exception as error:
            if isinstance(error, Busy) or (reason := failure_of(error)) is None:
                raise
            return reason
        self._position.tables[name], self.has_news = state, True
        self._deleted.discard(name)
        if state.gap and state.gap.is_held:
            self.ready[name] = topic
            self._report(member, "recovering", f"it replays its changes {_since(state.gap)}")
            return None
        if is_anew or (state.gap and (topic.forgives or self._run.connector.options.recopy == "auto")):
            state.facts, state.recopies, state.stale = table.facts, table.given.recopies, None
            state.copy = Copy([WHOLE], forgives=True, gap=state.gap)
            if state.gap and not is_anew:
                topic.note("copied", f"its changes {_since(state.gap)} were skipped")
        elif state.gap:
            state.stale = f"it was paused, and lacks the changes {_since(state.gap)}"
        state.gap, self.topics[name] = None, topic
        return None

    def _publish(self, table: Table) -> Table:
        self._members.publication.add(table)
        now = self._members.inspector.tables([table.given]).get(table.given.topic)
        if now is None or now.entry is None:
            raise Busy
        return now

    def fail(self, topic: Topic, reason: str) -> None:
        """Pauses a table whose row cannot be written. Its rows since the last commit are not written either."""
        self._failures[topic.output.topic] = reason, _shape(topic.table)
        stored = self._run.position["tables"][topic.output.topic]  # a step of its copy may have failed
        topic.state.copy, topic.state.generation = typed(Copy | None, stored["copy"]), stored.get("generation")
        self.pause(topic, reason)

    def pause(self, topic: Topic, reason: str) -> None:
        self._pause(Member(topic.table.given, topic.table), topic.state, reason)

    def _pause(self, member: Member, state: TableState, reason: str) -> None:
        name = member.given.topic
        topic = self.topics.pop(name, None) or self.ready.pop(name, None)
        if topic is not None:
            topic.is_paused = True
        if topic is not None or state.gap is None:
            state.gap, self.has_news = self._gap(member, state, is_caught_up=topic is not None), True
            if topic is None and state.gap.is_held and self._has_ended(member, state):
                self.vanished[member.given.schema, member.given.name] = state
                return self._report(member, "recovering", f"{reason}; it looks for changes that are not written")
        connector, recopy = quote_if_needed(self._run.connector.name), recopy_statement(self._run, member.given)
        reason, since = reason[:_REASON_SIZE_MAX], _since(state.gap)
        reason += " " if reason.endswith(";") else ". "
        if "DELETE TOPIC" in reason:
            reason += "That also empties the tables of its queries and sinks, which get only the present rows again. "
        if state.gap.is_held and self._has_ended(member, state):
            reason += f"Its last changes {since} are not written, so the slot keeps all later WAL; "
            reason += f"to accept their loss, run {recopy}"
        elif state.gap.is_held:
            reason += (
                f"The slot keeps its changes {since}, and all later WAL. After a fix, RESUME {connector} writes them; "
                f"to accept their loss, run {recopy}"
            )
        elif member.is_gone and member.given.joined:
            reason += f"Its topic keeps the rows that it had, without changes {since}; to delete it, run {recopy}"
            return self._report(member, "left_out", f"{reason} DELETE TOPIC")
        else:
            reason += f"Its changes {since} are skipped, and a new copy will replace them"
        if member.is_gone and not member.given.joined:
            reason += ". If it is gone for good, remove it from the source's tables with --replace"
        self._report(member, "paused", reason)

    def _gap(self, member: Member, state: TableState, *, is_caught_up: bool) -> Gap:
        """It begins at the last commit. The slot keeps the changes if no automatic copy could replace them."""
        stored, name = self._run.position, member.given.topic
        if state.gap is not None:  # a replay has failed
            return typed(Gap, stored["tables"][name]["gap"])  # type: ignore[no-any-return]
        if state.copy and state.copy.gap and (state.copy.forgives or not self._needs_every_change(state)):
            return state.copy.gap
        is_replaced = state.recopies != member.given.recopies or (state.copy is not None and state.copy.forgives)
        is_held = self._needs_every_change(state) and not is_replaced
        is_held = is_held and not (is_caught_up and self._has_ended(member, state))
        return Gap(stored["lsn"], stored["count"], tuple(stored["last"]), is_held)

    def _has_ended(self, member: Member, state: TableState) -> bool:
        """Of the tables that are gone, only a named one that was renamed has more changes to lose."""
        return member.is_gone and (member.given.joined or not self._members.exists(int(state.facts["table"])))

    def release_vanished(self, changed: Collection[tuple[str, str]]) -> None:
        """The stream has caught up, and had changes of these tables. The slot need not keep any for the others."""
        for path, state in self.vanished.items():
            if state.gap and path not in changed and all(it.state is not state for it in self.ready.values()):
                state.gap, self.has_news = dataclasses.replace(state.gap, is_held=False), True
        self.vanished.clear()

    def _needs_every_change(self, state: TableState) -> bool:
        return state.generation is not None or self._run.connector.options.recopy == "manual"

    def next_replay(self) -> tuple[Gap, dict[str, Topic]]:
        """Takes the ready tables that have the same gap. They share one object, so that a replay moves them all."""
        gap = next(iter(self.ready.values())).state.gap
        assert gap is not None
        topics = {name: topic for name, topic in self.ready.items() if topic.state.gap == gap}
        for topic in topics.values():
            topic.state.gap = gap
        return gap, topics

    def end_replay(self, topics: Iterable[Topic]) -> None:
        for topic in topics:
            if not topic.is_paused:
                topic.state.gap = None
                self.topics[topic.output.topic] = self.ready.pop(topic.output.topic)

    def _report(self, member: Member, state: str, reason: str) -> None:
        self._reported.add(member.name)
        self._copying.discard(member.name)
        has_topic = member.has_topic and member.given.topic in self._position.tables
        self._run.report_table(member.name, state, reason, topic=member.given.topic if has_topic else "")

    def report_copies(self) -> None:
        copying = {topic.table.name: topic for topic in self.topics.values() if topic.state.copy}
        for name in self._copying - copying.keys():
            self._run.report_table(name, None)
        for name, topic in copying.items():
            gap = topic.state.copy and topic.state.copy.gap
            reason = f"that replaces its changes {_since(gap)}" if gap else ""
            self._run.report_table(name, "copying", reason, topic=topic.output.topic)
        self._copying = set(copying)
        self._reported -= self._copying


def _shape(table: Table) -> Any:
    return table.facts, [part["is_full"] for part in table.leaves]


def _was_unpublished(table: Table, state: TableState) -> bool:
    return state.facts["table"] == str(table.oid) and state.facts["publication"] != table.entry


def _since(gap: Gap) -> str:
    if not gap.last[1]:
        return f"since LSN {lsn_text(gap.lsn)}"
    time = datetime.datetime.fromtimestamp(gap.last[1] // SECOND, datetime.UTC)
    return f"since LSN {lsn_text(gap.lsn)} (after {time:%Y-%m-%d %H:%M:%S} UTC)"
