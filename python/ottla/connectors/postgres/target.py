"""A table in PostgreSQL as a target. One transaction compares and sets the offsets, and writes the rows."""

from __future__ import annotations

import contextlib
import functools
import json
from collections.abc import Callable, Iterator, Mapping, Sequence

import psycopg

from ottla._common.clock import monotonic
from ottla._display.render import count
from ottla.connectors.connections import target_table
from ottla.connectors.endpoint import Endpoint, Unavailable
from ottla.connectors.postgres import moves
from ottla.connectors.postgres.connection import is_transient as is_transient
from ottla.connectors.postgres.layout import OFFSETS, OWN, WAITING, Layout, Name, version_of
from ottla.connectors.postgres.session import TICK_SECONDS, Session
from ottla.connectors.postgres.target_types import has_json, repeated_key, text_of
from ottla.connectors.postgres.waiting import Waiting
from ottla.connectors.postgres.writing import Change, Search, Writer
from ottla.connectors.target import Destination, Refused, Step
from ottla.sql.database import literal, quote
from ottla.sql.model import SECOND, Column
from ottla.sql.rows import ResultTable
from ottla.sql.runtime.pipeline import Paused

COMMIT = SECOND
MERGES = True

_SETTINGS = {
    "idle_in_transaction_session_timeout": "30s",
    "lock_timeout": "500ms",  # others wait behind us meanwhile. It is below deadlock_timeout, so that we give way
    "row_security": "off",
    "jit": "off",
}
_DDL_TIMEOUT = "SET LOCAL lock_timeout = '100ms'"  # even readers queue behind a statement that waits for this lock
_ATTEMPTS, _PAUSE_SECONDS = 3, 0.5  # for a transaction that does not get a lock
_REFUSED_MAX, _SEARCH_SECONDS_MAX = 10_000, 60  # for one step
_RETRY_SECONDS, _RETRY_COST_FACTOR = 1, 10  # waiting rows are tried after that time, and that many times their cost
_COUNT = "/waiting/rows"  # after the topic, among the offsets. A version that knows no waiting rows pauses for it

# A source's own publication has the name of its slot. Nothing in the database tells which of a DBA's it reads.
_PUBLISHED = """
    SELECT FROM pg_publication_tables, (VALUES ('^ottla_[0-9a-f]{{8}}$')) AS source (name)
    WHERE (schemaname, tablename) = ({}, {}) AND (pubname ~ name
      OR EXISTS (SELECT FROM pg_replication_slots WHERE slot_name ~ name AND database = current_database())
        AND starts_with(obj_description(to_regclass({}), 'pg_class'), {}) IS NOT TRUE)"""
_OLDEST_HOLDER = """
    SELECT pid FROM pg_locks JOIN pg_stat_activity USING (pid)
    WHERE relation = to_regclass({}) AND datname = current_database() AND granted ORDER BY xact_start LIMIT 1"""
_HOLDERS = """
    SELECT pid FROM pg_locks, unnest(ARRAY[{}]) AS name
    WHERE locktype = 'advisory' AND granted AND objsubid = 1
      AND classid::bigint << 32 | objid::bigint = hashtextextended(name, 0)
      AND database = (SELECT oid FROM pg_database WHERE datname = current_database())"""
_NOT_POOLED = literal("ottla: this backend serves only a sink")  # the name of a shared advisory lock
_IN_A_MESSAGE = "state = 'active' AND wait_event = 'ClientRead' AND query_start < now() - interval '30s'"


class _Altered(Unavailable):
    """The table has changed since its layout was read."""


class _RowsWait(Exception):
    """The step must be written together with the waiting rows, because it may replace them."""


class Database:
    """The one connection of all tables of a task. It connects again if that was lost."""

    def __init__(self, stack: contextlib.ExitStack, endpoint: Endpoint, check_stopped: Callable[[], None]) -> None:
        self._stack, self._session = stack, Session(endpoint, None, check_stopped, settings=_SETTINGS)
        stack.enter_context(self._session)

    @property
    def session(self) -> Session:
        if self._session.is_closed:
            self._stack.close()
            self._stack.enter_context(self._session)
        return self._session


@contextlib.contextmanager
def connect(endpoint: Endpoint, check_stopped: Callable[[], None]) -> Iterator[Database]:
    with contextlib.ExitStack() as stack:
        yield Database(stack, endpoint, check_stopped)


@contextlib.contextmanager
def open_target(destination: Destination) -> Iterator[_Table]:
    table = _Table(destination)
    table.check()
    with contextlib.closing(table):
        yield table


def reset_target(destination: Destination) -> None:
    """Empties a table that we have created. It is not dropped, because its grants, indexes and views would go, too."""
    with contextlib.closing(_Table(destination)) as table:
        table.reset()


def _locks(*names: str) -> str:
    return f"SELECT {', '.join(f'pg_advisory_xact_lock(hashtextextended({literal(it)}, 0))' for it in names)}"


class _Table:
    def __init__(self, destination: Destination) -> None:
        self._destination, self._key = destination, destination.key
        self._database: Database = destination.connection
        self._table = table = Name(*target_table(destination.connector, destination.topic))
        self._offsets = f"{table.beside(OFFSETS)} WHERE target = {table.regclass}"
        self._select_offsets = f"(SELECT coalesce(json_object_agg(source, next_offset), '{{}}') FROM {self._offsets})"
        self._columns: Sequence[Column] = destination.columns
        self._layout: Layout | None = None  # if it is known to hold these columns
        self._has_waiting, self._waiting_text, self._retry_at = False, "", 0.0
        self._searched, self._search_began, self._refused_count = "", 0.0, 0  # of the last step with refused rows
        self._reported: str | None = None
        if table.name in (OFFSETS, WAITING):
            raise Paused(f"table {table.name} holds the positions of sinks; choose another one")
        published = _PUBLISHED.format(*map(literal, (*table, str(table), OWN)))
        if not destination.connector.options.table and self._session.rows(published):
            raise Paused(
                f"table {table} is published, and a source reads this database, so this sink could overwrite it with "
                "its own older rows; name the target with the option table, or choose another schema"
            )

    @property
    def _session(self) -> Session:
        return self._database.session

    def _report(self, text: str | None) -> None:
        if text != self._reported:
            self._reported = text
            self._destination.report(text)

    def close(self) -> None:
        self._report(None)

    def check(self) -> None:
        """Raises Paused if the table could not hold the rows. It changes nothing."""
        Layout.read(self._session, self._table).changes(self._columns, self._key)

    def offsets(self) -> dict[str, int]:
        """The offsets name their table by its oid, so they follow a renamed table and end with a dropped one."""
        try:
            return self._parse_offsets(self._session.execute(f"SELECT {self._select_offsets}")[0])
        except psycopg.errors.UndefinedTable, psycopg.errors.InvalidSchemaName:
            return self._parse_offsets("{}")

    def _parse_offsets(self, text: str) -> dict[str, int]:
        offsets: dict[str, int] = json.loads(text)
        self._has_waiting = any(name.endswith(_COUNT) for name in offsets)
        return {name: offset for name, offset in offsets.items() if not name.endswith(_COUNT)}

    def commit(self, rows: ResultTable, step: Step) -> None:
        columns = [*map(Column, rows.columns, rows.types)][: -2 if self._key else None]
        if columns != list(self._columns):
            self._columns, self._layout = columns, None
        began = monotonic()
        try:
            changes = self._export(rows)  # before the transaction, which must never be idle for long
            self._with_locks(functools.partial(self._write_step, changes, step), self._partitions(step))
        except Refused as refusal:
            self._count_refused(refusal.reasons, step, began)
            raise

    def retry(self) -> str | None:
        """Tries the waiting rows again, if that is due. Returns why some still wait."""
        if self._has_waiting and (monotonic() >= self._retry_at or not self._waiting_text):
            self._with_locks(lambda: self._write_carefully([], None))
        return self._waiting_text if self._has_waiting else None

    def reset(self) -> None:
        self._with_locks(self._reset, [f"{self._table} {name}" for name in self._destination.offset_names])

    # --- Locks

    def _partitions(self, step: Step) -> list[str]:
        """The names of the advisory locks that keep others from writing the step's partitions."""
        return [f"{self._table} {name}" for name in sorted(step.ends)]

    def _with_locks(self, work: Callable[[], None], own_locks: Sequence[str] = ()) -> None:
        """Repeats the work if it does not get a lock. In between, it has no lock and is in no queue."""
        for attempt in range(1, _ATTEMPTS + 1):
            try:
                work()
                return self._report(None)
            except psycopg.errors.LockNotAvailable, psycopg.errors.DeadlockDetected:
                self._end_zombies(own_locks)
                holders = self._session.rows(_OLDEST_HOLDER.format(literal(str(self._table))))
                text = f"waiting for a lock on table {self._table}"
                text += "".join(f", which process {holder['pid']} uses" for holder in holders)
                if attempt == _ATTEMPTS:
                    raise Unavailable(f"it is {text}") from None
                self._report(text)
                for _ in range(round(_PAUSE_SECONDS / TICK_SECONDS)):
                    self._session.wait(TICK_SECONDS)
            except _Altered:
                if attempt == _ATTEMPTS:
                    raise

    def _end_zombies(self, locks: Sequence[str]) -> None:
        """Ends a former owner that was stopped in its transaction.

        A pooled backend could commit and serve the application before the signal arrives. So it is left to its own
        idle_in_transaction_session_timeout, unless it is stuck in the middle of a message, where that does not apply.
        """
        if locks:
            with contextlib.suppress(psycopg.errors.InsufficientPrivilege):  # it is another user's
                self._session.execute(
                    f"""SELECT count(pg_terminate_backend(pid)) FROM (
                      SELECT pid FROM pg_stat_activity WHERE pid IN ({_HOLDERS.format(", ".join(map(literal, locks)))})
                        AND (pid IN ({_HOLDERS.format(_NOT_POOLED)}) OR {_IN_A_MESSAGE})) AS zombies"""
                )

    # --- Writing

    def _export(self, rows: ResultTable) -> list[Change]:
        values = ", ".join(f"{literal(name)}, ({text_of(name, type)})::VARCHAR || ''" for name, type in self._columns)
        lacks_key = " OR ".join(f"{quote(name)} IS NULL" for name in self._key)
        flags = f"_deleted, NOT _deleted AND ({lacks_key})" if self._key else "false, false"
        with rows.store.cursor() as db:
            found = db.execute(f"SELECT json_object({values}), {flags} FROM {rows.name}").fetchall()
        if bad := [at for at, (_, _, is_bad) in enumerate(found) if is_bad]:
            raise Refused(dict.fromkeys(bad, "its key has a NULL, so an upsert would never find its row"))
        return [Change(data, is_deleted, at) for at, (data, is_deleted, _) in enumerate(found)]

    def _write_step(self, changes: Sequence[Change], step: Step) -> None:
        """The usual step needs one statement for its deletes and one for its other rows."""
        layout = self._layout or self._fit()
        if self._lost_in_jsonb(changes, layout):  # the column may have been altered since
            return self._write_carefully(changes, step)
        try:
            with self._transaction(layout, step) as session:
                if self._has_waiting:
                    raise _RowsWait
                Writer(session, layout, [name for name, _ in self._columns], self._key).write(changes)
        except (psycopg.Error, _Altered, _RowsWait) as error:
            if is_transient(error):
                raise
            self._write_carefully(changes, step)

    def _lost_in_jsonb(self, changes: Sequence[Change], layout: Layout) -> dict[int, str]:
        """The rows of which a column of the type jsonb would drop a member, with the reasons."""
        names = [name for name, type in self._columns if has_json(type) and layout.columns[name]["type"] == "jsonb"]
        reasons = {}
        for at, change in enumerate(changes if names else ()):
            texts = json.loads(change.data)
            for name in names:
                if (key := repeated_key(texts[name] or "null")) is not None:
                    reasons[at] = (
                        f"its {name} has the key {key[:100]!r} twice, and jsonb would drop one. To keep both: "
                        f"ALTER TABLE {self._table} ALTER {quote(name)} TYPE json"
                    )
        return reasons

    def _write_carefully(self, changes: Sequence[Change], step: Step | None) -> None:
        """Orders the rows by their unique values, lets blocked ones wait, and finds those that Postgres refuses."""
        began, layout = monotonic(), self._fit()
        if reasons := self._lost_in_jsonb(changes, layout):
            raise Refused(reasons)
        if changes and not self._has_waiting:
            self._report(f"looking for the rows that Postgres refuses, among {count(len(changes), 'row')}")
        with self._transaction(layout, step, is_careful=True) as session:
            search = Search(session, has_key=bool(self._key), stops=self._destination.stops)
            names = [name for name, _ in self._columns]
            if not self._key:
                return search.write(changes, Writer(session, layout, names, ()).upsert)
            layout = self._current(layout)  # another task may have created the table of waiting rows
            waiting = Waiting(session, layout, is_current=self._has_waiting)
            writer = Writer(session, layout, [*dict.fromkeys([*names, *waiting.names])], self._key)
            search.write(changes, writer.convert)
            search.write([it for it in changes if it.is_deleted], writer.delete)
            moves.write(
                writer, [*(it for it in changes if not it.is_deleted), *waiting.without(writer, changes)], search
            )
            if search.waiting and WAITING not in layout.own_tables:
                session.execute(_locks(str(self._table.beside(OFFSETS))))
                for statement in Layout.read(session, self._table).creation(WAITING):
                    session.execute(statement)
            waiting.store(search.waiting)
            if self._has_waiting:
                session.execute(f"DELETE FROM {self._offsets} AND source LIKE '%{_COUNT}'")
            if search.waiting:
                session.execute(self._store_offsets({self._destination.topic + _COUNT: len(search.waiting)}))
        self._has_waiting, self._waiting_text = bool(search.waiting), waiting.describe(search.waiting) or ""
        self._retry_at = monotonic() + max(_RETRY_SECONDS, _RETRY_COST_FACTOR * (monotonic() - began))

    def _current(self, layout: Layout) -> Layout:
        if (now := Layout.read(self._session, self._table)).version != layout.version:
            raise _Altered(f"table {self._table} was altered during this step")
        return now

    @contextlib.contextmanager
    def _transaction(self, layout: Layout, step: Step | None, *, is_careful: bool = False) -> Iterator[Session]:
        """Checks the offsets before the writes, and again after them: only their lock keeps the table as it is."""
        session, locks = self._session, self._partitions(step) if step else []
        begin = [_locks(*locks)]
        if is_careful:  # all tasks share the waiting rows, and a deferred error would not show which row is at fault
            begin = [_locks(*locks, str(self._table)), "SET CONSTRAINTS ALL IMMEDIATE"]
        if not session.is_pooled:
            begin.insert(0, f"SELECT pg_advisory_xact_lock_shared(hashtextextended({_NOT_POOLED}, 0))")
        with session.transaction():
            before = self._parse_offsets(session.execute("; ".join([*begin, f"SELECT {self._select_offsets}"]))[0])
            if step is not None:
                step.check(before)
            yield session
            version, after = session.execute(f"SELECT {version_of(self._table)}, {self._select_offsets}")
            if version != layout.version:
                self._layout = None
                raise _Altered(f"table {self._table} was altered during this step")
            if step is not None:
                step.check(json.loads(after))
                session.execute(self._store_offsets(step.ends))

    def _store_offsets(self, offsets: Mapping[str, int]) -> str:
        rows = ", ".join(f"({self._table.regclass}, {literal(name)}, {offset})" for name, offset in offsets.items())
        return (
            f"INSERT INTO {self._table.beside(OFFSETS)} VALUES {rows} "
            "ON CONFLICT (target, source) DO UPDATE SET next_offset = excluded.next_offset"
        )

    def _count_refused(self, reasons: Mapping[int, str], step: Step, began: float) -> None:
        """The sink repeats the step without these rows, and it may then find more."""
        if self._searched != step.id:
            self._searched, self._search_began, self._refused_count = step.id, began, 0
        if self._refused_count >= _REFUSED_MAX or began > self._search_began + _SEARCH_SECONDS_MAX:
            self._searched = ""
            raise Paused(
                f"{self._refused_count} rows of one step are bad, and there are more: {reasons[min(reasons)]}. Fix "
                "that, and RESUME. Without a fix, RESUME continues the search"
            )
        self._refused_count += len(reasons)

    # --- DDL

    def _fit(self) -> Layout:
        """Makes the table hold the columns. Its locks block even readers, so it has a transaction of its own."""
        session, self._layout = self._session, None
        if (layout := Layout.read(session, self._table)).changes(self._columns, self._key):
            with session.transaction():
                session.execute(f"{_locks(str(self._table.beside(OFFSETS)))}; {_DDL_TIMEOUT}")  # against other tasks
                altering = functools.partial(self._report, f"altering table {self._table}")
                for statement in Layout.read(session, self._table).changes(self._columns, self._key):
                    session.execute(statement, altering)
                layout = Layout.read(session, self._table)
        self._layout = layout
        return layout

    def _reset(self) -> None:
        session, table, topic = self._session, self._table, self._destination.topic
        if others := {name.split("/")[0] for name in self.offsets()} - {topic}:
            raise Paused(f"table {table} has the rows of topic {min(others)}; choose another one")
        with session.transaction():
            session.execute(f"{_locks(str(table.beside(OFFSETS)))}; {_DDL_TIMEOUT}")
            self._destination.claim()  # a successor takes this lock before it fills the table again
            if (layout := Layout.read(session, table)).oid is None:
                return
            if layout.is_own and layout.child and not layout.is_partitioned:
                raise Paused(f"table {layout.child} inherits from {table}, and would be emptied with it")
            changes = layout.changes(self._columns, self._key, is_emptied=layout.is_own)
            if layout.is_own:
                changes.insert(0, f"TRUNCATE {table}")
            elif session.rows(f"SELECT FROM {layout.only} LIMIT 1"):
                raise Paused(
                    f"a sink empties only the tables that it has created. This deletes all rows of {table}, also those "
                    f"that others have written: TRUNCATE {layout.only}"
                )
            changes += [f"DELETE FROM {table.beside(it)} WHERE target = {table.regclass}" for it in layout.own_tables]
            session.execute("; ".join(changes))
