"""The PostgreSQL source: it starts from its position, and then alternates between checks, copies and changes.

docs/internals/connectors.md gives the reasons for its rules.
"""

from __future__ import annotations

import contextlib
import functools
import math
import time
from collections.abc import Iterator, Mapping, Sequence

from ottla._common.clock import monotonic
from ottla.connectors import output, recomputing
from ottla.connectors.endpoint import Endpoint, Unavailable
from ottla.connectors.postgres import connection, notices, pgoutput, slot_of, tables
from ottla.connectors.postgres.active import ActiveTables
from ottla.connectors.postgres.changes import Changes
from ottla.connectors.postgres.copying import Snapshot
from ottla.connectors.postgres.members import Members, Survey
from ottla.connectors.postgres.position import WHOLE, Copy, Gap, Position
from ottla.connectors.postgres.publication import Publication
from ottla.connectors.postgres.session import Session
from ottla.connectors.postgres.slot import Server, Slot
from ottla.connectors.postgres.topics import Topic, Writer, failure_of
from ottla.connectors.run import Run
from ottla.sql.database import quote_if_needed
from ottla.sql.runtime.catalog import Catalog, Connector, typed
from ottla.sql.runtime.feed import Link
from ottla.sql.runtime.pipeline import Paused

_CHECK_SECONDS = 10  # between two looks at the database's catalog
_REPORT_SECONDS = 1  # also between two looks for a published table that has lost its replica identity


def check(link: Link, catalog: Catalog, connector: Connector, endpoint: Endpoint) -> list[str]:
    """Raises Paused with all that is missing, and returns warnings. It changes nothing."""
    with Session(endpoint, "ottla", link.check) as session:
        server = Server(session, slot_of(connector))
        members, stored = Members(link, catalog, connector, endpoint, session, server, None), catalog.current(connector)
        started = {table.topic for table in stored.tables} if stored else set()
        survey = members.survey(started, None)
        _refuse(members.refusals(survey))
        if session.is_pooled:
            with Session(endpoint, "ottla", link.check, replicates=True):
                pass  # it raises if the pooler cannot pass it
    new = [it.table for it in survey.members if it.table and not it.problems and it.given.topic not in started]
    return [it for it in (server.warnings() | notices.of_tables(new)).values() if it]


def follow(run: Run) -> None:
    with contextlib.ExitStack() as stack:
        _Source(stack, run).follow()


def drop(connector: Connector, endpoint: Endpoint) -> None:
    with Session(endpoint, "ottla", lambda: None) as session:
        slot = Slot(session, slot_of(connector))
        slot.end_others(time.sleep)
        slot.drop()
        Publication(session, connector).drop_own()


def is_transient(error: Exception) -> bool:
    return connection.is_transient(error) or connection.is_race(error)


def _refuse(problems: Sequence[str]) -> None:
    if problems:
        heading = "the database is not ready:\n  " if len(problems) > 1 else ""
        raise Paused(heading + "\n  ".join(dict.fromkeys(problems)))


class _Source:
    def __init__(self, stack: contextlib.ExitStack, run: Run) -> None:
        self._run, name = run, slot_of(run.connector)
        self._connect = functools.partial(Session, run.endpoint, name, run.link.check, is_dedicated=True)
        self._session = stack.enter_context(self._connect())
        self._slot, self._server = Slot(self._session, name), Server(self._session, name)
        if self._server.is_standby and run.position is not None:
            raise Unavailable("the server is a standby")
        stored = typed(Position | None, run.position)
        members = Members(run.link, run.catalog, run.connector, run.endpoint, self._session, self._server, stored)
        self._members = members
        self._publication, self._inspector = members.publication, members.inspector
        self._reported, self._has_unsafe = -math.inf, False
        self._position = position = stored or Position("", 0, 0)
        position.excluded = self._inspector.exclusions.known
        survey = members.survey(position.tables, stored and stored.withheld)
        _refuse(members.refusals(survey) if stored is None else members.server_problems())
        run.claim()  # any later owner ends this session, so a zombie cannot change the slot or the publication
        self._slot.end_others(run.sleep)
        self._publication.remove_unsafe()
        self._active, self._writer = ActiveTables(run, position, members), Writer(run, position)
        with self._connect(replicates=True) as replication:
            self._start(replication, survey)
        self._writer.commit()

    def _start(self, replication: Session, survey: Survey) -> None:
        """Makes sure that the slot has all changes from the position on, and begins the copies that were asked for."""
        system, slot, position = replication.execute("IDENTIFY_SYSTEM")[0], self._slot, self._position
        needs_slot = self._run.position is None
        publication = self._publication
        if not needs_slot and (gap := slot.gap(position, system, publication, lambda: self._connect(replicates=True))):
            given = [it.given for it in survey.members if it.has_topic and it.given.topic in position.tables]
            if any(position.tables[it.topic].recopies == it.recopies for it in given):
                name = quote_if_needed(self._run.connector.name)
                raise Paused(f"changes may be missing, because {gap}. To copy all tables again, run RECOPY {name}")
            needs_slot = True
        publication.create()
        if (oid := publication.oid()) is None:
            raise Paused(f"the publication {publication.name} does not exist; have a DBA create it, then RESUME")
        self._update(survey)
        self._active.report_copies()
        if not needs_slot:
            return

        def report() -> None:
            self._publication.remove_unsafe()
            if blocker := slot.blocker(replication):
                self._run.report(progress=blocker[1])

        position.system, position.publication, position.count, position.last = system, oid, 0, (0, 0)
        position.lsn = slot.create(replication, report)
        if not self._publication.is_own:
            self._publication.drop_own()

    def follow(self) -> None:
        while True:
            with self._streaming(self._position, self._active.topics):
                self._follow()
                self._changes.catch_up(0)  # a replay can end only between two transactions
            while self._active.ready:
                gap, topics = self._active.next_replay()
                with self._streaming(gap, topics):
                    self._changes.catch_up(self._position.lsn)
                self._active.end_replay(topics.values())
                self._writer.commit()

    @contextlib.contextmanager
    def _streaming(self, cursor: Position | Gap, topics: Mapping[str, Topic]) -> Iterator[None]:
        """Starts a stream at the cursor, which it moves. The slot is free again afterwards."""
        with self._connect(replicates=True) as session:
            stream = pgoutput.Stream(session, self._slot.name, self._publication.name, cursor.lsn)
            with stream.answering():
                stream.confirm(cursor.lsn, self._position.kept)
                self._changes = Changes(self._run, stream, self._writer, self._inspector, topics, cursor, self._report)
                self._sweep(topics)
                yield
            self._slot.release(session)

    def _follow(self) -> None:
        """Returns when it needs a new stream, as when a paused table is ready for a replay."""
        run, active = self._run, self._active
        while True:
            if (request := run.request()) is not None:
                self._changes.catch_up(self._slot.now())
            self._check_tables()
            while not active.ready and any(topic.state.copy for topic in active.topics.values()):
                has_partitions = any(it.state.copy and it.table.kind == "p" for it in active.topics.values())
                self._copy()
                if has_partitions and self._server.version == 14:  # its stream may not notice an attached partition
                    return
                self._check_tables()
            if active.ready:
                return
            self._report(is_due=True, progress=None)
            if request is not None:
                run.answer(request)
            due = monotonic() + _CHECK_SECONDS
            self._changes.follow(
                lambda: monotonic() >= due or self._has_unsafe or run.request() is not None  # noqa: B023
            )

    def _catch_up(self) -> int:
        self._changes.catch_up(lsn := self._slot.now())
        return lsn

    def _survey(self) -> Survey:
        return self._members.survey(self._position.tables, self._position.withheld)

    def _update(self, survey: Survey) -> None:
        self._active.has_news |= self._position.withheld != survey.withheld
        self._position.withheld = survey.withheld
        self._active.update(survey)
        self._run.warn("patterns", "; ".join([*survey.unmatched, *survey.warnings]))
        started = (it.table for it in survey.members if it.table and it.given.topic in self._position.tables)
        self._run.warn("old records", notices.of_old_records(self._run, started))
        self._warn(notices.of_tables([topic.table for topic in self._active.topics.values()]))
        self._warn(Server(self._session, self._slot.name).warnings())

    def _warn(self, warnings: Mapping[str, str | None]) -> None:
        for key, text in warnings.items():
            self._run.warn(key, text)

    def _check_tables(self) -> None:
        """Follows the DDL that sends nothing. The stream goes first, as its TRUNCATE may explain a new file."""
        active, self._has_unsafe = self._active, False
        if active.vanished:
            self._catch_up()
            active.release_vanished(self._changes.names)
        survey = self._survey()
        caught_up: set[str] = set()
        while changed := active.changed(survey) - caught_up:  # so a dropped table does not lose its last changes
            caught_up |= changed
            self._catch_up()
            survey = self._survey()
        if self._publication.oid() != self._position.publication:
            raise Unavailable(f"the publication {self._publication.name} was dropped")
        if self._publication.restore_options():
            survey = self._survey()
        self._changes.commit()
        self._update(survey)
        output.Output.look_up(self._run.link, (topic.output for topic in active.topics.values()), is_forced=True)
        for topic in [*active.topics.values()]:
            try:
                topic.output.check()
                topic.declare(topic.fields())
            except Exception as error:
                if (reason := failure_of(error)) is None:
                    raise
                active.pause(topic, reason)
                continue
            self._run.warn(f"partitions of {topic.output.topic}", topic.partition_warning())
            if topic.table.facts != topic.state.facts:
                self._plan_copy(topic)
                active.has_news = True
        has_news, active.has_news = active.has_news, False
        self._changes.commit(has_news=has_news)
        self._changes.forget_routes()
        if self._inspector.exclusions.settle([topic.table.oid for topic in active.topics.values()], self._catch_up):
            self._changes.commit(has_news=True)
        active.report_copies()
        self._run.warn("queries", "; ".join(recomputing.start(self._run.link, self._run.catalog, active.topics)))

    def _plan_copy(self, topic: Topic) -> None:
        table, state = topic.table, topic.state
        reason = table.silent_change(state.facts)
        if state.copy is not None and state.copy.parts[0] == WHOLE and state.copy.after is None:
            pass  # all its rows are still to be copied
        elif reason is not None and self._run.connector.options.recopy == "auto":
            topic.note("copied", reason)
            state.copy = Copy([WHOLE])
        else:
            state.stale = state.stale or reason
            copy, leaves = state.copy or Copy([]), [part["oid"] for part in table.leaves]
            if reason is not None:  # the last key may be of another type or table
                copy.after = None
            copy.parts = [oid for oid in copy.parts if oid in (WHOLE, *leaves)]
            known = [table.oid, *(oid for oid in leaves if state.facts.get(f"file {oid}", tables.NEW) != tables.NEW)]
            copy.parts += [oid for oid in leaves if oid not in known and table.attachments(oid)]
            state.copy = copy if copy.parts else None
        state.facts = table.facts

    def _copy(self) -> None:
        """Copies what one snapshot allows. No key goes back in time, because the stream stops at that snapshot."""
        topics = self._active.topics
        with self._connect(replicates=True) as session:

            def follow_meanwhile() -> None:
                if blocker := self._slot.blocker(session):
                    self._report(progress=blocker[1], is_due=True)
                    self._changes.catch_up(blocker[0])

            snapshot = Snapshot(session, self._slot.name, self._run.directory, follow_meanwhile)
            self._changes.catch_up(snapshot.lsn)
            for topic in [it for it in topics.values() if it.state.copy]:
                is_usable = False
                with topic.alone():
                    is_usable = snapshot.copy(
                        topic, self._inspector, self._writer, lambda it: self._report(True, progress=it)
                    )
                self._active.report_copies()
                if not is_usable:
                    break
        self._changes.forget_routes()  # those that were skipped until now
        self._sweep(topics)

    def _sweep(self, topics: Mapping[str, Topic]) -> None:
        for topic in [*topics.values()]:
            with topic.alone():
                self._writer.sweep(topic)

    def _report(self, is_due: bool = False, **fields: str | None) -> None:
        if not is_due and monotonic() - self._reported < _REPORT_SECONDS:
            return
        self._reported, topics = monotonic(), self._active.topics.values()
        self._has_unsafe |= self._publication.remove_unsafe()
        if (slot := self._slot.state()) is None:
            raise Unavailable(f"the replication slot {self._slot.name} is missing")
        lag = max(0, slot["now"] - self._changes.lsn)
        if not lag and not any(it.state.copy or it.state.sweep for it in topics):
            self._run.steps.failure = None  # the step was committed after all, or its rows are no longer wanted
        self._warn(notices.of_topics(topics, f"RECOPY {quote_if_needed(self._run.connector.name)}"))
        self._run.report(lag=lag, wal_size=slot["size"], **fields)
