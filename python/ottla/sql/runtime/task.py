"""A task runs a persistent query, or its share of the partitions, exactly once: each step is one transaction."""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import functools
import logging
import math
import pathlib
import shutil
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla._common.sync import run_blocking
from ottla._display.render import count as counted
from ottla.errors import Error, FencedError, RegistryError, SqlError
from ottla.sql import database
from ottla.sql.database import literal, quote
from ottla.sql.model import Relation
from ottla.sql.planning import replacing
from ottla.sql.runtime import evolution, snapshot
from ottla.sql.runtime.catalog import MALFORMED, Catalog, Definition, Job, typed
from ottla.sql.runtime.feed import (
    ANY_TIMESTAMP,
    POLL_SECONDS,
    RECORD_SIZE_MAX,
    Feed,
    Link,
    Offsets,
    first_offsets,
    topic_settings,
)
from ottla.sql.runtime.pipeline import Paused, Step
from ottla.sql.runtime.snapshot import Entry, StateLog, Stored
from ottla.sql.runtime.watermarks import NEVER, thinned
from ottla.sql.serialization import discovery, formats

# A snapshot is due when the steps since the last one have cost this many times its CPU time, and at least the minimum.
_SNAPSHOT_COST_FACTOR = 10
_REPLAY_SECONDS_MIN = 1
_SNAPSHOT_AGE_SECONDS_MAX = 60
# A task that stops writes a last snapshot only if that costs at most this much.
_LAST_SNAPSHOT_SECONDS_MAX = 1
# A replay stops merging steps once they have this many records.
_REPLAY_RECORDS_MAX = 200_000
BATCH_SIZE_MAX = 512 << 10
# A busy task reports its status at this interval.
_REPORT_SECONDS = 1
# A task that has had no records for this long reports its status at once.
_QUIET_SECONDS = 0.02
# These are the first and the longest backoff.
_BACKOFF_SECONDS = 0.1, 5
# A reason in a status is cut after this many characters.
_REASON_SIZE_MAX = 2000
# A status keeps only the last few warnings. The log has all of them.
_WARNINGS_MAX = 3
# A status keeps at most this many output watermarks, with at most this many offsets in total. A reader that starts late
# uses them to close its windows while it reads the backlog.
_WRITTEN_MAX = 32
_WRITTEN_OFFSETS_MAX = 2000

# Warnings that begin like this are dropped for a new revision, which may be able to read those numbers.
_NOT_WIDENED = "it skips numbers that do not fit the inferred types"

# This is the format of the log line about a paused task.
PAUSED = "%s is paused: %s"
# Both lists of states begin with the worst. `TABLE_STATES` is for the tables of a connector.
STATES = ("paused", "stopped", "recovering", "starting", "running")
TABLE_STATES = ("paused", "recovering", "left_out", "copying")

TOO_LARGE = ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.RECORD_LIST_TOO_LARGE
_REFUSED = (
    *TOO_LARGE,
    ErrorCode.INVALID_RECORD,
    ErrorCode.INVALID_TIMESTAMP,
    ErrorCode.INVALID_ARGUMENT,
    ErrorCode.INVALID_TRANSACTION_TIMEOUT,
    ErrorCode.POLICY_VIOLATION,
    ErrorCode.UNSUPPORTED_VERSION,
    ErrorCode.MALFORMED,
)

_log = logging.getLogger("ottla.sql")


@dataclasses.dataclass(frozen=True)
class Status:
    """The status that a task reports, or the sum over a query's tasks. It reflects only committed work."""

    # The state is one of `STATES`. "stopped" means that no worker runs the task.
    state: str = "starting"
    worker: str = ""
    # This says why the task is paused, recovering, stopped or still starting.
    reason: str | None = None
    # A query's lag is a number of offsets.
    lag: int = 0
    # The watermark is in microseconds since 1970.
    watermark: int | None = None
    records_in: int = 0
    records_out: int = 0
    late: int = 0
    bad: int = 0
    state_size: int = 0
    waits_for: str | None = None
    steps: int = 0
    # The result has the rows of this revision of the definition.
    revision: int = 0
    # Each item has a source, a partition and the next offset.
    offsets: list[Any] = dataclasses.field(default_factory=list)
    # This has the id of each topic that the offsets refer to.
    topics: dict[str, str] = dataclasses.field(default_factory=dict)
    # A task is settled if it will run no further step unless a new record arrives.
    settled: bool = False
    written: list[list[int]] = dataclasses.field(default_factory=list)
    """Watermarks of the result, newest last. Each is followed by the offsets from which it applies."""
    # This has the upstream watermark of each source that other queries write.
    followed: dict[str, int] = dataclasses.field(default_factory=dict)
    # The task made this report at this time, in seconds since 1970.
    reported: float = 0
    # This is the time of the worker's last heartbeat.
    updated: float = 0
    # A program chose to run the query itself at this time. It is 0 for a worker of the group.
    since: float = 0
    # This counts the errors that have made the task recover or pause.
    failures: int = 0
    # A connector has caught up with the requests of `Catalog.request_wait` up to this one.
    answered: int = 0
    # This says how far a source connector's copy has come.
    progress: str | None = None
    # The warning describes what needs attention, apart from dead letters.
    warning: str | None = None
    # A source connector's replication slot holds this many bytes of WAL.
    wal_size: int | None = None
    tables: list[list[str]] = dataclasses.field(default_factory=list)
    """Of a connector: the name, state, reason and topic of the first tables that are not simply running."""
    # This counts all of a connector's tables that are not simply running, by state.
    table_counts: dict[str, int] = dataclasses.field(default_factory=dict)
    # Only connectors count their warnings.
    warning_count: int = 0

    @staticmethod
    def from_json(fields: Mapping[str, Any]) -> Status:
        """An unreadable status is treated as missing."""
        with contextlib.suppress(*MALFORMED):
            status: Status = typed(Status, {name: fields[name] for name in fields.keys() & vars(Status())})
            has_positions = all(list(map(type, position)) == [str, int, int] for position in status.offsets)
            has_tables = all(len(table) == 4 and table[1] in TABLE_STATES for table in status.tables)
            if status.state in STATES and has_positions and has_tables and all(status.written):
                return status
        return Status()


def is_denied(error: Exception | None) -> bool:
    return isinstance(error, Error) and error.name.endswith(("AUTHORIZATION_FAILED", "AUTHENTICATION_FAILED"))


def is_permanent(error: Exception) -> bool:
    """Whether another attempt would fail in the same way."""
    if not isinstance(error, Error) or isinstance(error, SqlError):
        return True
    if isinstance(error, RegistryError):
        return not error.retriable
    return error.code in _REFUSED or is_denied(error)


def dead_letter_topic(definition: Job) -> str:
    return f"{snapshot.safe_name(definition)}_dead_letters"


def create_dead_letter_topic(link: Link, definition: Job) -> None:
    settings = {"cleanup.policy": "delete", "max.message.bytes": str(RECORD_SIZE_MAX), **ANY_TIMESTAMP}
    link.create_topic(dead_letter_topic(definition), 1, settings=settings, exist_ok=True)


class Spool:
    """A database for records that are copied or replayed. It is opened at its first use."""

    def __init__(self, directory: pathlib.Path) -> None:
        self._directory = directory
        self._db: database.Connection | None = None
        self._tables: set[str] = set()

    @property
    def db(self) -> database.Connection:
        if self._db is None:
            self._db = database.connect(directory=str(self._directory), sql="")
        return self._db

    def run(self, sql: str, records: Any) -> list[Any]:
        """Runs a statement that reads `records` by the name _records."""
        self.db.register("_records", records)
        try:
            return self.db.execute(sql).fetchall()
        finally:
            self.db.unregister("_records")

    def append(self, table: str, records: Any) -> None:
        verb = f"INSERT INTO {quote(table)}" if table in self._tables else f"CREATE TABLE {quote(table)} AS"
        self.run(f"{verb} SELECT * FROM _records", records)
        self._tables.add(table)

    def clear(self) -> None:
        while self._tables:
            self.db.execute(f"DROP TABLE {quote(self._tables.pop())}")

    def close(self) -> None:
        if self._db is not None:
            self._db.close()


class Spooled:
    """What a SELECT on a spool gives, as a table that can be read any number of times."""

    def __init__(self, spool: Spool, select: str) -> None:
        self._db, self._select = spool.db, select
        self._count: int = self._db.execute(f"SELECT count(*) FROM ({select})").fetchall()[0][0]
        # Each reader needs its own cursor, because a cursor has only one open result.
        self._cursors: list[database.Connection] = []

    def __len__(self) -> int:
        return self._count

    def __arrow_c_stream__(self, requested_schema: Any = None) -> Any:
        self._cursors.append(self._db.cursor())
        return self._cursors[-1].sql(self._select).__arrow_c_stream__()


class Task:
    """One task of a query or a connector. Its worker calls `run` again after a failure, if it still owns the task.

    status     the last report. The worker publishes it
    retry_at   the time for the next `run`, by monotonic()
    """

    def __init__(
        self,
        connection: Link,
        catalog: Catalog,
        definition: Job,
        index: int,
        status: Status,
        on_report: Callable[[], None],
    ) -> None:
        self.definition = definition
        self.index = index
        self.status = status
        self.stopping = threading.Event()
        self.is_fenced = False
        self.retry_at = 0.0
        self._connection = connection
        self._catalog = catalog
        self._on_report = on_report
        self._backoff = _BACKOFF_SECONDS[0]
        self._name = f"{definition.noun} {definition.name}" + (
            f", task {index}" if definition.options.tasks > 1 else ""
        )

    def run(self) -> None:
        """Recovers, and runs until `stopping` is set or something fails. The status says how it has ended."""
        self.is_fenced = False
        try:
            self._run()
            self._set(state="stopped", reason=None)
        except Exception as error:
            self.is_fenced = isinstance(error, FencedError)
            if self.stopping.is_set():
                self._set(state="stopped", reason=None)
            elif self._is_permanent(error):
                reason = self._reason(error)[:_REASON_SIZE_MAX]
                _log.error(PAUSED, self._name, reason, exc_info=not isinstance(error, (Paused, Error)))
                self._set(state="paused", reason=reason, failures=self.status.failures + 1)
            else:
                self.retry_at = monotonic() + self._backoff
                self._backoff = min(2 * self._backoff, _BACKOFF_SECONDS[1])
                _log.log(logging.INFO if self.is_fenced else logging.WARNING, "%s will retry: %s", self._name, error)
                self._set(state="recovering", reason=str(error)[:_REASON_SIZE_MAX], failures=self.status.failures + 1)

    def _run(self) -> None:
        raise NotImplementedError

    def _is_permanent(self, error: Exception) -> bool:
        return is_permanent(error)

    def _reason(self, error: Exception) -> str:
        """Why the task is paused."""
        return str(error) if isinstance(error, (Paused, Error)) else f"{type(error).__name__}: {error}"

    def _set(self, **fields: Any) -> None:
        self.status = dataclasses.replace(self.status, **fields)
        self._on_report()

    def _note_progress(self) -> None:
        self._backoff = _BACKOFF_SECONDS[0]

    def _take_over(self, link: Link) -> StateLog | None:
        """Fences the former owner. Returns None, and stops the task, if it was paused, dropped or replaced."""
        log = StateLog(link, self.definition, self.index)
        # DROP and PAUSE change the catalog, and then fence. So they fence this producer, or this sees the change.
        self._catalog.refresh()
        current = self._catalog.current(self.definition)
        if current is None or current.paused or not self.definition.is_exactly(current):
            self.stopping.set()
            return None
        return log


class QueryTask(Task):
    definition: Definition

    def __init__(
        self,
        *arguments: Any,
        wait_for_lookups: Callable[[Link, Catalog, Definition, Callable[[str], None]], None],
        trusts: Callable[[Definition], bool],
    ) -> None:
        """`trusts` says whether it may replay steps with an earlier revision, which anybody may have written."""
        super().__init__(*arguments)
        self._wait_for_lookups = wait_for_lookups
        self._trusts = trusts

    def _reason(self, error: Exception) -> str:
        if isinstance(error, Error) and error.code in TOO_LARGE:
            return f"{error}; increase max.message.bytes of topic {self.definition.relation.topic}, then RESUME"
        return super()._reason(error)

    def _run(self) -> None:
        definition = self.definition
        limit = int(topic_settings(self._connection, definition.relation.topic).get("max.message.bytes", 1 << 20))
        with contextlib.ExitStack() as stack:
            link = stack.enter_context(Link(self._connection, self.stopping, batch_size=min(limit, BATCH_SIZE_MAX)))
            if (log := self._take_over(link)) is None:
                return
            try:
                started = monotonic()
                opened = stack.enter_context(contextlib.ExitStack())
                recover = functools.partial(
                    _Attempt, opened, link, self._catalog, log, definition, self.index, self._trusts
                )
                while (attempt := recover()).switch_revision():
                    opened.close()
                seconds = monotonic() - started
                _log.info("%s runs from step %d, after %.2f s of recovery", self._name, attempt.number, seconds)
                if attempt.number == 0:
                    self._wait_for_lookups(link, self._catalog, definition, self._waiting(link))
                self._follow(attempt)
            except Paused:
                # The claim fails in a zombie, which must not pause the query because of deleted records that the owner
                # read in time.
                log.claim()
                raise

    def _waiting(self, link: Link) -> Callable[[str], None]:
        """A function that reports why the task cannot begin, and sleeps. It raises if the task is being stopped."""
        started = monotonic()

        def wait(reason: str) -> None:
            if reason != self.status.reason:
                self._set(state="starting", reason=reason)
            run_blocking(link.client.sleep(min(_REPORT_SECONDS, (monotonic() - started) / 10)))

        return wait

    def _follow(self, attempt: _Attempt) -> None:
        self._set(**attempt.report(self.status))
        reported = earliest = monotonic()
        while not self.stopping.is_set():
            is_busy = attempt.advance(POLL_SECONDS if attempt.number == self.status.steps else _QUIET_SECONDS)
            if is_busy:
                self._note_progress()
            now = monotonic()
            if attempt.differs_from(self.status) and now >= (reported + _REPORT_SECONDS if is_busy else earliest):
                self._set(**attempt.report(self.status))
                reported = monotonic()
                earliest = reported + min(_REPORT_SECONDS, _SNAPSHOT_COST_FACTOR * (reported - now))
        self._set(**attempt.report(self.status))
        attempt.finish()


class _Attempt:
    """The state of a task, from its recovery until something fails. Costs are seconds of this thread's CPU time.

    It recovers with the revision that ran the committed steps, because another one would not repeat them.
    """

    def __init__(
        self,
        stack: contextlib.ExitStack,
        link: Link,
        catalog: Catalog,
        log: StateLog,
        definition: Definition,
        index: int,
        trusts: Callable[[Definition], bool],
    ) -> None:
        self._link, self._log, self._definition, self._index = link, log, definition, index
        self._catalog, self._stack = catalog, stack
        # These are wider types for undeclared topics that the query could not switch to.
        self._refused: set[Relation] = set()
        directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="ottla-sql-")))
        self._files = directory / "files"
        self._files.mkdir()
        started = time.thread_time()
        (first, files), steps = log.read(self._files)
        self._origin, self._successor = first, None
        self._plan = plan = definition.plan()
        if (former := Definition.from_json(first.definition.encode())).revision != definition.revision:
            is_same = (former.select, former.sources) == (definition.select, definition.sources)
            if steps and plan.has_state and not is_same and not trusts(former):
                raise Paused(
                    "its last steps must be replayed with an earlier revision, which this program has not defined. "
                    f"RESUME it where a worker runs, or first run that statement here, with OR REPLACE: {former.text}"
                )
            self._successor = definition, plan
            self._definition, self._plan = definition, plan = former, former.plan()
            if reason := replacing.obstacle(plan, self._successor[1], former.relation.key_format):
                raise Paused(f"the query is incompatible with its state: {reason}; drop the query and create it again")
        self._lookups = {source.relation.name for source in plan.sources if source.lookup}
        self._codec = formats.Codec(link, definition.relation)
        self._has_dead_letter_topic = False
        # Compaction may remove a record whose effect is written. Replay needs it, or its retraction would never come.
        self._copied = {
            relation.name
            for relation in (source.relation for source in plan.sources if plan.has_state)
            if relation.kind == "table"
            or "compact" in topic_settings(link, relation.topic).get("cleanup.policy", "compact")
        }
        self._spool = stack.enter_context(contextlib.closing(Spool(self._files)))
        self.feed = self._open_feed(first.offsets)
        if first.state is not None:
            self.feed.pipeline.load(str(files), first.state)
        loaded = time.thread_time()
        self._replay(steps, first.totals.get("bad", 0))
        for stored in (Stored(first, files), *steps):
            if stored.entry.files:
                shutil.rmtree(stored.directory)
        last = steps[-1].entry if steps else first
        self.number = last.number
        self.feed.is_new = last.number == 0 or self.feed.pipeline.rewrites
        self._totals = collections.Counter(last.totals)
        # These are the committed offsets. The feed's offsets may be ahead of them.
        self._offsets = dict(self.feed.offsets)
        self._snapshot_cost = loaded - started
        self._replay_cost = time.thread_time() - loaded
        # This is the time of the first step since the last snapshot.
        self._changed_at = monotonic() if steps else None

    def switch_revision(self) -> bool:
        """If it has recovered with an earlier revision, it writes a snapshot for the current one, and ends."""
        if self._successor is None:
            return False
        former, directory = self._plan, str(self._files / "former")
        state = self.feed.pipeline.save(directory)
        self.feed.close()
        self._definition, self._plan = self._successor
        self.feed = self._open_feed(self._offsets)
        pipeline = self.feed.pipeline
        pipeline.load(directory, state, former)
        pipeline.warnings = [text for text in pipeline.warnings if not text.startswith(_NOT_WIDENED)]
        for source, columns in replacing.gained(former, self._plan).items():
            name = source.relation.name
            [before] = (it for it in former.sources if it.relation.name == name)
            if not (columns and source.keeps_rows):
                continue
            if missed := pipeline.fill(source, before, columns, self._reread(source.relation)):
                self._warn(
                    f"when it gained {', '.join(sorted(columns))}, that stayed NULL in {counted(missed, 'row')} of "
                    f"{name}, whose record was gone or bad there; the next record of a key repairs its row"
                )
        pipeline.rewrites |= self.number > 0 and replacing.changes_rows(former, self._plan)
        self._origin = dataclasses.replace(self._origin, definition=self._definition.to_json().decode())
        self._snapshot()
        return True

    def _open_feed(self, offsets: Offsets) -> Feed:
        state_topic = snapshot.topic_of(self._definition)
        feed = Feed(
            self._link,
            self._catalog,
            self._plan,
            offsets,
            self._encoder(),
            directory=self._files.parent,
            topic_ids={**self._origin.topics, state_topic: self._link.describe(state_topic).id},
            owns=self._owns,
            is_current=self._is_current,
        )
        self._stack.enter_context(feed).check_topics()
        feed.pipeline.on_misfits = self._widen
        return feed

    def _reread(self, source: Relation) -> Iterator[Any]:
        """Batches with the remaining records of a source that the committed steps have read."""
        ends = {key: offset for key, offset in self._offsets.items() if key[0] == source.name}
        starts = first_offsets(self._link, [source], {})
        self.feed.seek({key: starts[key] for key in ends})
        while any(self.feed.positions[key] < end for key, end in ends.items()):
            self._link.check()
            yield from self.feed.poll(POLL_SECONDS, ends)[0].values()

    def _is_current(self) -> bool:
        """Stops the task if the query has a later revision. The catalog gets wider types before any record has them."""
        self._catalog.refresh()
        current = self._catalog.current(self._definition) or self._definition
        if current.revision != self._definition.revision:
            self._link.stop()
        return current.revision == self._definition.revision

    def _widen(self, source: Relation, values: Iterable[bytes]) -> None:
        """Stops the task for a revision that can read these values, if the source's types come from a sample."""
        if source.value_format != "json" or self._catalog.get(source.name) is not None:
            return
        wider = discovery.widened(source, values)
        if wider == source or wider in self._refused:
            return
        try:
            evolution.widen_source(self._link, self._catalog, self._definition, wider)
        except SqlError as error:
            self._refused.add(wider)
            self._warn(f"{_NOT_WIDENED} of {source.name}: {error.reason}")
        else:
            self._link.stop()
            self._link.check()

    def _warn(self, text: str) -> None:
        """Shows a warning in the status. A snapshot becomes due, because a replay would not repeat the warning."""
        pipeline, text = self.feed.pipeline, text[:_REASON_SIZE_MAX]
        if text not in pipeline.warnings:
            _log.warning("query %s: %s", self._definition.name, text)
            pipeline.warnings = [*pipeline.warnings, text][-_WARNINGS_MAX:]
            self._replay_cost = math.inf

    def _encoder(self) -> Callable[[str], str]:
        relation, plan = self._definition.relation, self._plan
        count = self._link.describe(relation.topic).partition_count
        counts = {
            partition_count
            for source, partition_count in self._origin.partition_counts.items()
            if source not in self._lookups
        }
        kept = (
            f"CASE WHEN _partition < {count if plan.keeps_partitions and counts == {count} else 0} THEN _partition END"
        )
        return lambda rows: formats.encode(
            relation,
            f"(SELECT * REPLACE ({kept} AS _partition) FROM {rows})",
            keyed=plan.keyed,
            unnamed=plan.unnamed_key,
        )

    def _owns(self, source: str, partition: int) -> bool:
        tasks = self._definition.options.tasks
        if source in self._lookups or tasks == 1:
            return True
        if partition >= self._origin.partition_counts[source] and self._plan.has_state:
            raise Paused(
                f"partitions were added to {source}, so keys have moved away from the tasks that have their state; "
                "create the query again with tasks = 1"
            )
        return partition % tasks == self._index

    # --- Replay

    def _replay(self, steps: list[Stored], bad: int) -> None:
        """`bad` is the number of bad records before these steps."""
        feed = self.feed
        needed = [entry for entry, _ in steps if self._plan.has_state]
        polled = {key for entry in needed for key in entry.offsets if key[0] in entry.counts.keys() - entry.copies}
        for group in self._merged(steps):
            ends = {key: offset for entry, _ in group for key, offset in entry.offsets.items()}
            for key in sorted(ends.keys() - feed.offsets.keys()):
                feed.add_partition(*key)
            if self._plan.has_state or group[0].entry.number == 1:
                self._link.check()
                feed.seek({key: feed.offsets.get(key, 0) for key in polled})
                batches = self._records_of(group, {key: ends.get(key, 0) for key in polled})
                skipped = [tuple(position) for entry, _ in group for position in entry.skipped]
                found = sum(it.bad for it in feed.pipeline.run(batches, group[-1].entry.watermark, replay=skipped))
                if (lost := bad + found - group[-1].entry.totals.get("bad", 0)) > 0:
                    raise Paused(
                        f"the state cannot be recovered: {counted(lost, 'record')} that the query has read would now "
                        "be bad. Restore what read them, such as a schema or the earlier release of Ottla, then RESUME "
                        "and PAUSE it there; or drop the query and create it again"
                    )
            bad = group[-1].entry.totals.get("bad", 0)
            feed.offsets.update(ends)
            stored = {(name, at): watermark for entry, _ in group for name, at, watermark in entry.marks}
            tracked = feed.pipeline.watermarks.by_partition
            tracked.update({key: stored[key] for key in stored.keys() & tracked})
        self._spool.clear()

    def _merged(self, steps: list[Stored]) -> Iterator[list[Stored]]:
        """Groups the steps that give the same state if they run as one."""
        known = set(self.feed.offsets)
        group: list[Stored] = []
        is_copied: dict[str, bool] = {}
        count = 0
        for stored in steps:
            entry = stored.entry
            if group and not (
                self._plan.can_merge
                and count < _REPLAY_RECORDS_MAX
                and group[-1].entry.number > 1
                # Which records are late depends on the watermark just before their step.
                and not entry.has_late
                and not self._lookups & entry.counts.keys()
                and entry.offsets.keys() <= known
                and all(is_copied.get(name, name in entry.copies) == (name in entry.copies) for name in entry.counts)
            ):
                yield group
                group, is_copied, count = [], {}, 0
            group.append(stored)
            is_copied.update({name: name in entry.copies for name in entry.counts})
            count += sum(entry.counts.values())
            known.update(entry.offsets)
        if group:
            yield group

    def _records_of(self, group: list[Stored], ends: Offsets) -> dict[str, Any]:
        """The records of these steps, as one batch for each source, however the fetches cut them now."""
        self._spool.clear()
        counts: collections.Counter[str] = collections.Counter()
        copies = collections.defaultdict(list)
        for entry, directory in group:
            counts.update(entry.counts)
            for name, file in entry.copies.items():
                copies[name].append(literal(str(directory / file)))
        selects = {name: f"FROM read_parquet([{', '.join(copies[name])}], union_by_name = true)" for name in copies}
        ends = {key: 0 if key[0] in copies else end for key, end in ends.items()}
        while any(self.feed.positions[key] < end for key, end in ends.items()):
            self._link.check()
            batches, moved = self.feed.poll(POLL_SECONDS, ends)
            for name, records in batches.items():
                self._spool.append(name, records)
                selects[name] = f"FROM {quote(name)}"
            if not moved:
                self.feed.check_topics()
        found = {name: Spooled(self._spool, select) for name, select in selects.items()}
        for name in counts.keys() | found.keys():
            if (count := len(found.get(name, ()))) != counts[name]:
                raise Paused(
                    f"the state cannot be recovered: {name} has {count} records where the query read {counts[name]}; "
                    "drop the query and create it again"
                )
        return found

    # --- Steps

    def advance(self, timeout: float) -> bool:
        """Commits the steps of the next batch, and a snapshot if one is due. Returns whether there was a step."""
        started, number = time.thread_time(), self.number
        for step in self.feed.steps(timeout):
            self._commit(step, is_whole=step.is_last and self.number == number)
            if not step.is_last:
                self._link.check()
        if self.number > number:
            self._replay_cost += time.thread_time() - started
            self._changed_at = self._changed_at or monotonic()
        if self._changed_at is not None and (
            self._replay_cost >= max(_SNAPSHOT_COST_FACTOR * self._snapshot_cost, _REPLAY_SECONDS_MIN)
            or monotonic() - self._changed_at >= _SNAPSHOT_AGE_SECONDS_MAX
        ):
            self._snapshot()
        return self.number > number

    def finish(self) -> None:
        """Writes a final snapshot. The next owner then needs no replay, so retention cannot delete records it needs."""
        if self._changed_at is not None and self._plan.has_state and self._snapshot_cost <= _LAST_SNAPSHOT_SECONDS_MAX:
            self._snapshot()

    def _commit(self, step: Step, is_whole: bool) -> None:
        definition = self._definition
        moved = {key: offset for key, offset in self.feed.offsets.items() if self._offsets.get(key) != offset}
        entry = Entry(
            self.number + 1, moved, watermark=step.watermark, has_late=step.late > 0, skipped=list(step.skipped)
        )
        watermarks = self.feed.pipeline.watermarks.by_partition
        entry.marks = [[*key, watermark] for key, watermark in watermarks.items() if key in moved]
        copies = self._files / "copies"
        for at, (name, records) in enumerate(self.feed.batches.items()):
            select = "FROM _records" if is_whole else f"FROM _records WHERE {self._is_in_step(name, moved)}"
            if name in self._copied:
                copies.mkdir(exist_ok=True)
                entry.copies[name] = f"{at}.parquet"
                sql = f"COPY ({select}) TO {literal(str(copies / entry.copies[name]))}"
                entry.counts[name] = self._spool.run(sql, records)[0][0]
            else:
                entry.counts[name] = (
                    len(records) if is_whole else self._spool.run(f"SELECT count(*) {select}", records)[0][0]
                )
        self._totals.update(
            records_in=sum(entry.counts.values()), records_out=step.output_count, late=step.late, bad=step.bad
        )
        entry.totals = dict(self._totals)

        # Every task reads the lookup tables, but only the first commits their offsets and dead letters.
        shared = self._lookups if self._index else set()
        dead_letters = [letters for name, letters in step.dead_letters.items() if name not in shared]
        if dead_letters and not self._has_dead_letter_topic:
            create_dead_letter_topic(self._link, definition)
            self._has_dead_letter_topic = True
        offsets = {(self.feed.topics[name], at): offset for (name, at), offset in moved.items() if name not in shared}
        with self._log.producer.transaction() as out:
            if step.output is not None:
                self._codec.send(out, step.output)
            for letters in dead_letters:
                out.send_arrow(dead_letter_topic(definition), letters)
            self._log.write_step(out, entry, copies)
            out.send_offsets(snapshot.group_of(definition), offsets)
        self.number += 1
        self._offsets.update(moved)
        if entry.copies:
            shutil.rmtree(copies)

    def _is_in_step(self, source: str, moved: Offsets) -> str:
        """The condition for the records of a batch that a step has taken, if the batch was halved."""
        ranges = [
            f'("partition" = {at} AND "offset" >= {self._offsets[name, at]} AND "offset" < {end})'
            for (name, at), end in moved.items()
            if name == source
        ]
        return " OR ".join(ranges) or "false"

    def _snapshot(self) -> None:
        started = time.thread_time()
        directory = self._files / "snapshot"
        directory.mkdir()
        state = self.feed.pipeline.save(str(directory))
        entry = dataclasses.replace(
            self._origin, number=self.number, offsets=self._offsets, totals=dict(self._totals), state=state
        )
        self._log.write_snapshot(entry, directory)
        shutil.rmtree(directory)
        self._snapshot_cost, self._replay_cost, self._changed_at = time.thread_time() - started, 0, None

    def differs_from(self, status: Status) -> bool:
        now = self.number, self.feed.is_settled, self.feed.pipeline.watermarks.upstream
        return now != (status.steps, status.settled, status.followed) or self._has_newer_output_watermark(status)

    def _has_newer_output_watermark(self, status: Status) -> bool:
        last = status.written[-1][0] if status.written else NEVER
        return self._definition.has_watermark and self.feed.pipeline.output_watermark() > last

    def _written(self, status: Status) -> list[list[int]]:
        """The ends are read after the steps were committed, so they are beyond all records of these steps."""
        if not self._has_newer_output_watermark(status):
            return status.written
        topic = self._definition.relation.topic
        found = run_blocking(self._link.client.list_offsets(topic, "earliest", "latest", readCommitted=False))[
            "partitions"
        ]
        starts, ends = zip(*(partition["offsets"] for partition in found))
        kept = [entry for entry in status.written if any(end > start for start, end in zip(starts, entry[1:]))]
        size_max = min(_WRITTEN_MAX, _WRITTEN_OFFSETS_MAX // len(ends))
        return thinned([*kept, [self.feed.pipeline.output_watermark(), *ends]], size_max)

    def report(self, last: Status) -> dict[str, Any]:
        """Fields of the next status."""
        pipeline = self.feed.pipeline
        return {
            **{name: self._totals[name] for name in ("records_in", "records_out", "late", "bad")},
            "state": "running",
            "reason": None,
            "warning": "; ".join(pipeline.warnings) or None,
            "lag": self.feed.lag,
            "watermark": None if pipeline.watermarks.current == NEVER else pipeline.watermarks.current,
            "written": self._written(last),
            "followed": pipeline.watermarks.upstream,
            "state_size": pipeline.size_bytes(),
            # Finding what the output waits for is costly, and while there is lag the awaited record may already exist.
            "waits_for": None if self.feed.lag else pipeline.waits_for(),
            "steps": self.number,
            "revision": self._definition.revision - pipeline.rewrites,
            "offsets": [[*key, offset] for key, offset in self._offsets.items()],
            "topics": self._origin.topics,
            "settled": self.feed.is_settled,
            "reported": time.time(),
        }
