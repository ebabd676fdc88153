"""The PostgreSQL source: it starts from its position, and then alternates between checks, copies and changes.

docs/internals/connectors.md gives the reasons for its rules.
"""

from __future__ import annotations

import contextlib
import functools
import logging
import math
import time
from collections.abc import Iterator, Sequence

import psycopg

from ottla._common.clock import monotonic
from ottla.connectors import output
from ottla.connectors.endpoint import Endpoint, Unavailable
from ottla.connectors.postgres import connection, pgoutput, slot_of, tables
from ottla.connectors.postgres.changes import Changes
from ottla.connectors.postgres.copying import Snapshot
from ottla.connectors.postgres.exclusions import Exclusions
from ottla.connectors.postgres.position import WHOLE, Copy, Position
from ottla.connectors.postgres.session import Session
from ottla.connectors.postgres.slot import Server, Slot
from ottla.connectors.postgres.tables import Inspector, Table
from ottla.connectors.postgres.topics import Topic, Writer
from ottla.connectors.run import Run
from ottla.sql.database import quote_if_needed
from ottla.sql.runtime.catalog import Catalog, Connector, typed
from ottla.sql.runtime.feed import Link
from ottla.sql.runtime.pipeline import Paused

_CHECK_SECONDS = 10  # between two looks at the database's catalog
_REPORT_SECONDS = 1
_RACES = "42704", "42710", "42P01", "23505"  # an object was just dropped or created. The next start sorts that out

_log = logging.getLogger("ottla.sql")


def check(link: Link, catalog: Catalog, connector: Connector, endpoint: Endpoint) -> list[str]:
    """Raises Paused with all that is missing, and returns warnings. It changes nothing."""
    name = slot_of(connector)
    with Session(endpoint, "ottla", link.check) as session:
        inspector = Inspector(session, name, Exclusions(session, connector, None))
        server, found = Server(session, name), inspector.tables(connector.tables)
        new = [table for topic, table in found.items() if output.is_new(catalog, connector, topic)]
        problems = [*_missing(connector, found), *_problems(server, found)]
        _refuse([*problems, *_first_problems(link, catalog, connector, session, new)])
        if session.is_pooled:
            with Session(endpoint, "ottla", link.check, replicates=True):
                pass  # it raises if the pooler cannot pass it
        for table in new:
            output.check_unused(link, table.given.topic, "table")
    return list(_warnings(server, new))


def follow(run: Run) -> None:
    with contextlib.ExitStack() as stack:
        _Source(stack, run).follow()


def drop(connector: Connector, endpoint: Endpoint) -> None:
    with Session(endpoint, "ottla", lambda: None) as session:
        slot = Slot(session, slot_of(connector))
        slot.end_others(time.sleep)
        slot.drop()
        slot.unpublish()


def is_transient(error: Exception) -> bool:
    return connection.is_transient(error) or (isinstance(error, psycopg.Error) and error.sqlstate in _RACES)


def _refuse(problems: Sequence[str]) -> None:
    if problems:
        raise Paused("\n  ".join(["the database is not ready:"] * (len(problems) > 1) + [*dict.fromkeys(problems)]))


def _missing(connector: Connector, found: dict[str, Table]) -> list[str]:
    return [f"the database has no table {tables.name_of(it)}" for it in connector.tables if it.topic not in found]


def _problems(server: Server, found: dict[str, Table]) -> Iterator[str]:
    yield from server.problems()
    for table in found.values():
        yield from tables.problems(table, list(found.values()), server.user, server.version)


def _first_problems(
    link: Link, catalog: Catalog, source: Connector, session: Session, new: list[Table]
) -> Iterator[str]:
    """What refuses a new table. Later it only matters when a change meets it."""
    for table in new:
        given, names = table.given, [it["name"] for it in table.copied]
        yield from tables.unknown_columns(table, "types", [name for name, _ in given.types])
        yield from tables.unknown_columns(table, "rename", list(given.rename))
        yield from tables.column_problems(table, names, output.value_format(link, catalog, source, given.topic))
        toasts = [part["toast"] for part in table.leaves if part["toast"] and not part["is_full"]]
        may_be_unread = any(it["is_toastable"] and it not in table.copied for it in table.attributes)
        large = f"SELECT 1 FROM unnest(ARRAY{toasts}::oid[]) AS toast WHERE pg_relation_size(toast) > 0"
        if toasts and not may_be_unread and session.rows(large):
            yield f"{table.name} has large values, which an update leaves out: {tables.full_identity(table)}"


def _warnings(server: Server, new: list[Table]) -> Iterator[str]:
    yield from server.warnings()
    for table in new:
        if table.has_heirs:
            yield f"the rows of the tables that inherit from {table.name} are left out; list those tables, too"
        generated = {it["name"] for it in table.attributes if it["generated"]}.difference(table.given.exclude)
        if generated:
            yield f"the generated columns of {table.name} are left out: {', '.join(sorted(generated))}"
        if any(part["toast"] and not part["is_full"] for part in table.leaves):
            yield (
                f"it will pause if an update of {table.name} leaves a value of over 2 kB unchanged. To prevent that, "
                f"at the cost of more WAL: {tables.full_identity(table)}"
            )


class _Source:
    def __init__(self, stack: contextlib.ExitStack, run: Run) -> None:
        self._run, name = run, slot_of(run.connector)
        self._connect = functools.partial(Session, run.endpoint, name, run.link.check, is_dedicated=True)
        self._session = stack.enter_context(self._connect())
        position = typed(Position | None, run.position)
        self._exclusions = Exclusions(self._session, run.connector, position)
        self._slot, self._inspector = Slot(self._session, name), Inspector(self._session, name, self._exclusions)
        self._server, self._reported = Server(self._session, name), -math.inf
        if self._server.is_standby and run.position is not None:
            raise Unavailable("the server is a standby")
        states = position.tables if position else {}
        found = self._describe()
        new = [table for topic, table in found.items() if topic not in states]
        _refuse([*_first_problems(run.link, run.catalog, run.connector, self._session, new)])
        if new and run.connector.connection is not None:  # nobody has called `check`
            for warning in _warnings(self._server, new):
                _log.warning("connector %s: %s", run.connector.name, warning)
        self._topics = [Topic(run, found[it.topic], states.get(it.topic)) for it in run.connector.tables]
        run.claim()  # any later owner ends this session, so a zombie cannot change the slot or the publication
        self._slot.end_others(run.sleep)
        replication = stack.enter_context(self._connect(replicates=True))
        position = self._start(replication, position)
        position.excluded = self._exclusions.known
        position.tables = {topic.output.topic: topic.state for topic in self._topics}
        self._writer = Writer(run, position)
        self._writer.commit()
        stream = stack.enter_context(pgoutput.Stream(replication, name, position.lsn).answering())
        self._changes = Changes(run, stream, self._writer, self._inspector, self._topics, self._report)

    def _start(self, replication: Session, position: Position | None) -> Position:
        """Returns a position from which the slot has all changes, and begins the copies that were asked for."""
        system, slot = replication.execute("IDENTIFY_SYSTEM")[0], self._slot
        recopied = [topic for topic in self._topics if topic.state.recopies != topic.table.given.recopies]
        if position is not None and (gap := slot.gap(position, system, lambda: self._connect(replicates=True))):
            if len(recopied) < len(self._topics):
                name = quote_if_needed(self._run.connector.name)
                raise Paused(f"changes may be missing, because {gap}. To copy all tables again, run RECOPY {name}")
            position = None
        found = self._published({topic.output.topic: topic.table for topic in self._topics})
        for topic in recopied:
            topic.table = table = found[topic.output.topic]
            state = topic.state
            state.facts, state.recopies, state.stale = table.facts, table.given.recopies, None
            state.copy = Copy([WHOLE], forgives=True)
        if position is not None:
            return position

        def report() -> None:
            if blocker := slot.blocker(replication):
                self._run.report(progress=blocker[1])

        publication = slot.publication() or {}
        return Position(system, publication["oid"], slot.create(replication, report))

    def follow(self) -> None:
        run = self._run
        for topic in self._topics:
            self._writer.sweep(topic)
        while True:
            if (request := run.request()) is not None:
                self._changes.catch_up(self._slot.now())
            self._check_tables()
            while any(topic.state.copy for topic in self._topics):
                self._copy()
                self._check_tables()
            self._report(is_due=True, progress=None)
            if request is not None:
                run.answer(request)
            due = monotonic() + _CHECK_SECONDS
            self._changes.follow(lambda: monotonic() >= due or run.request() is not None)  # noqa: B023

    def _describe(self) -> dict[str, Table]:
        connector = self._run.connector
        found = self._inspector.tables(connector.tables)
        if (missing := _missing(connector, found)) and self._run.position is not None:
            raise Unavailable(missing[0])  # a migration may be about to create it again
        _refuse([*missing, *_problems(self._server, found)])
        return found

    def _published(self, found: dict[str, Table]) -> dict[str, Table]:
        return self._describe() if self._slot.publish(list(found.values())) else found

    def _catch_up(self) -> int:
        self._changes.catch_up(lsn := self._slot.now())
        return lsn

    def _check_tables(self) -> None:
        """Follows the DDL that sends nothing. The stream goes first, as its TRUNCATE may explain a new file."""
        found = self._describe()
        if any(found[it.output.topic].facts != it.state.facts for it in self._topics):
            self._changes.catch_up(self._slot.now())
            found = self._describe()
        if self._slot.publication() is None:
            raise Unavailable(f"the publication {self._slot.name} was dropped")
        found, has_news = self._published(found), False
        self._changes.commit()
        output.Output.look_up((topic.output for topic in self._topics), is_forced=True)
        for topic in self._topics:
            topic.table = table = found[topic.output.topic]
            topic.output.check()
            self._run.warn(f"partitions of {topic.output.topic}", topic.partition_warning())
            topic.declare(topic.fields())
            if table.facts != topic.state.facts:
                self._plan_copy(topic)
                has_news = True
        self._changes.commit(has_news=has_news)
        self._changes.forget_routes()
        if self._exclusions.settle([topic.table.oid for topic in self._topics], self._catch_up):
            self._changes.commit(has_news=True)

    def _plan_copy(self, topic: Topic) -> None:
        table, state = topic.table, topic.state
        reason = table.silent_change(state.facts)
        if state.copy is not None and state.copy.parts[0] == WHOLE and state.copy.after is None:
            pass  # all its rows are still to be copied
        elif reason is not None and self._run.connector.options.recopy == "auto":
            _log.warning("connector %s copies %s again, because %s", self._run.connector.name, table.name, reason)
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
        if any(topic.table.kind == "p" for topic in self._topics):
            self._slot.refresh_partitions()
        with self._connect(replicates=True) as session:

            def follow_meanwhile() -> None:
                if blocker := self._slot.blocker(session):
                    self._report(progress=blocker[1], is_due=True)
                    self._changes.catch_up(blocker[0])

            snapshot = Snapshot(session, self._slot.name, follow_meanwhile)
            self._changes.catch_up(snapshot.lsn)
            for topic in self._topics:
                if not snapshot.copy(topic, self._inspector, self._writer, lambda it: self._report(True, progress=it)):
                    break
        self._changes.forget_routes()  # those that were skipped until now
        for topic in self._topics:
            self._writer.sweep(topic)

    def _report(self, is_due: bool = False, **fields: str | None) -> None:
        if not is_due and monotonic() - self._reported < _REPORT_SECONDS:
            return
        self._reported = monotonic()
        if (slot := self._slot.state()) is None:
            raise Unavailable(f"the replication slot {self._slot.name} is missing")
        stale = [
            f"{it.output.topic} may differ from its table, because {it.state.stale}; run {it.recopy}"
            for it in self._topics
            if it.state.stale
        ]
        lag = max(0, slot["now"] - self._changes.lsn)
        if not lag and not any(it.state.copy or it.state.sweep for it in self._topics):
            self._run.steps.failure = None  # the step was committed after all, or its rows are no longer wanted
        self._run.warn("stale", ". ".join(stale))
        self._run.report(lag=lag, wal_size=slot["size"], **fields)
