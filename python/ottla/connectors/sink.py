"""The loop of a sink: it reads a step, commits the step's ranges in Kafka, and then writes each topic's target.

A successor repeats exactly those ranges, unless the targets have them. docs/internals/connectors.md gives the reasons.
"""

from __future__ import annotations

import contextlib
import dataclasses
import logging
import math
import re
import traceback
from collections.abc import Callable, Collection, Iterator
from typing import Any

from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla.connectors import sink_rows, sink_topics
from ottla.connectors.endpoint import Endpoint, Unavailable, explained
from ottla.connectors.run import Run
from ottla.connectors.sink_position import NO_TOPICS, Positions
from ottla.connectors.sink_table import Shared, Table, current_bounds, destination_of, known, own_offsets
from ottla.errors import Error, FencedError
from ottla.sql.model import SECOND
from ottla.sql.rows import Store
from ottla.sql.runtime.catalog import Catalog, Connector
from ottla.sql.runtime.feed import Link, TopicInfo
from ottla.sql.runtime.pipeline import Paused
from ottla.sql.runtime.task import is_permanent

_STEP_SIZE_MAX = 64 << 20  # bytes of keys, values and headers, over all topics
_STEP_RECORDS_MAX = 250_000  # small records take far more memory in DuckDB than their bytes
_STEP_SECONDS_MAX = 5  # it takes no more tables into a step than it has written in this time
_POLL_RECORDS_MAX = 100_000
_TICK_SECONDS = 0.05  # the longest delay before it notices a `wait`
_IDLE_PARTITION_SECONDS = 0.003  # between the polls of an idle sink, because a poll costs time for every partition
_GATHER_SECONDS = 0.5  # between polls while a step is open, because each batch costs a statement
_GATHER_TABLES = 15  # more busy tables make that time longer, up to a tenth of the time between steps
_CHECK_SECONDS = 2, 10  # between searches for new topics and partitions, and for topics that were replaced
_CHECK_TOPIC_SECONDS = 0.02  # each topic of the cluster adds to the cost of a search, and so to that time
_UPKEEP_SECONDS = 2  # between two steps, for the maintenance of targets
_BACKOFF_SECONDS = 0.1, 5, 60  # of a table: the first, the longest, and the longest after a slow failure
_SLOW_FAILURE_FACTOR = 4  # the other tables get this many times as long as a failing attempt took

_log = logging.getLogger("ottla.sql")


def first_position(link: Link, sink: Connector, index: int) -> Any:
    return NO_TOPICS if sink.has_many_topics else sink_topics.first_position(link, sink, index).to_json()


def check(link: Link, catalog: Catalog, sink: Connector, endpoint: Endpoint, driver: Any) -> None:
    """Raises if a new sink could not write its target, or none of its targets. It changes nothing."""
    failures: list[Exception] = []
    with _connect(driver, endpoint, link) as connection:
        for position in sink_topics.first_positions(link, catalog, sink, endpoint):
            try:
                destination = destination_of(sink, 0, endpoint, position, connection)
                with driver.open_target(destination) as target:
                    own_offsets(target, position, destination, "Delete that copy, or choose another target")
                return
            except Paused as failure:
                failures.append(failure)
    if failures:
        raise failures[0]


def follow(run: Run, driver: Any) -> None:
    store = Store(is_locked=True)
    with (
        _connect(driver, run.endpoint, run.link) as connection,
        store.cursor() as db,
        run.link.consumer(auto_ack=False) as consumer,
        contextlib.closing(_Sink(Shared(run, driver, connection, Positions(run), store, db), consumer)) as sink,
    ):
        sink.follow()


def _connect(driver: Any, endpoint: Endpoint, link: Link) -> contextlib.AbstractContextManager[Any]:
    return driver.connect(endpoint, link.check) if hasattr(driver, "connect") else contextlib.nullcontext()


@dataclasses.dataclass
class _Failure:
    """Why a table is paused or recovering. It is tried again at `retry_at`, or when its topic changes."""

    reason: str
    is_paused: bool
    retry_at: float
    backoff: float


class _Sink:
    def __init__(self, shared: Shared, consumer: Any) -> None:
        self._shared, self._run, self._link, self._positions = shared, shared.run, shared.run.link, shared.positions
        commit = shared.run.connector.options.commit
        self._interval = (shared.driver.COMMIT if commit is None else commit) / SECOND
        self._consumer, self._topics = consumer, sink_topics.Topics(shared)
        self._found: dict[str, TopicInfo | None] = {}  # the topics that it must read. A deleted one has None
        self._tables: dict[str, Table] = {}  # those of them that are open
        self._stacks: dict[str, contextlib.ExitStack] = {}
        self._failures: dict[str, _Failure] = {}
        self._unassigned: set[str] = set()  # topics that were opened or closed since the last poll
        self._idle_seconds, self._probe_seconds = 0.0, math.inf  # they depend on the open tables
        self._request: int | None = None  # the `wait` that the goals of the tables stand for
        self._checked = self._written = -math.inf
        self._began: float | None = None  # when the first records of the next step came

    def close(self) -> None:
        for topic in list(self._stacks):
            self._close(topic)

    def follow(self) -> None:
        self._request = self._run.request()
        self._check_topics(is_urgent=True)
        self._open_tables()
        self._report()
        while True:
            self._link.check()
            if self._has_new_request():
                self._begin_wait()
            self._open_tables()
            has_moved = self._poll()
            now, tables = monotonic(), list(self._tables.values())
            is_read = self._began is not None and all(table.has_read(table.ends) for table in tables)
            due = math.inf if self._began is None else (self._written if is_read else self._began) + self._interval
            if now >= due or (self._began is not None and self._is_full()):
                self._write(tables, now)
            elif urgent := self._urgent():
                self._write(urgent, now)
            elif now >= self._checked + self._check_seconds():
                self._check_topics()
                self._each([table for table in tables if table.batches], Table.check_tombstones)
                self._write([table for table in tables if not table.batches], now)
            elif is_read:
                self._gather(due)
            elif not has_moved and self._began is None and not self._has_goals():
                self._sleep(now + self._idle_seconds - _TICK_SECONDS)
            self._answer()

    # --- Tables

    def _check_topics(self, *, is_urgent: bool = False) -> None:
        """Closes each table whose topic was deleted, replaced or has new partitions, and discards its records."""
        before, self._found = self._found, self._topics.find(is_urgent=is_urgent)
        self._checked = monotonic()
        if before != self._found:
            for topic in (it for it in before if before[it] != self._found.get(it, "gone")):
                self._close(topic)
                if topic in self._failures:
                    self._failures[topic].retry_at, self._failures[topic].is_paused = 0, False

    def _check_seconds(self) -> float:
        shortest, longest = _CHECK_SECONDS
        return min(max(shortest, _CHECK_TOPIC_SECONDS * self._topics.listed_count), longest, self._probe_seconds)

    def _open_tables(self) -> None:
        if len(self._tables) == len(self._found):
            return
        now, failures = monotonic(), self._failures
        closed = [it for it in self._found if it not in self._tables]
        due = [it for it in closed if it not in failures or failures[it].retry_at <= now]
        bounds = self._link.bounds([topic for topic in due if self._found[topic] is not None])
        for topic in due:
            with self._alone(topic):
                if (position := self._topics.position(topic, self._found[topic], bounds.get(topic))) is None:
                    del self._found[topic]
                    self._clear_failure(topic)
                    continue
                self._stacks[topic] = stack = contextlib.ExitStack()
                self._tables[topic] = Table(stack, self._shared, position, bounds[topic])
                self._found[topic] = bounds[topic].topic
                self._unassigned.add(topic)

    def _close(self, topic: str) -> None:
        if self._tables.pop(topic, None) is not None:
            self._unassigned.add(topic)
        if (stack := self._stacks.pop(topic, None)) is not None:
            stack.close()

    @contextlib.contextmanager
    def _alone(self, topic: str) -> Iterator[None]:
        """With many topics, an error in this block closes only this table. After a PAUSE, no block begins."""
        self._link.check()
        started = monotonic()
        try:
            yield
        except BaseException as error:  # also a function's sys.exit(), and a panic of Rust in deltalake
            if isinstance(error, Paused) and topic in self._tables and self._topics.is_being_replaced(topic):
                error = Unavailable(str(error))  # its declaration and its schemas may be gone before the topic is
            if not self._run.connector.has_many_topics or self._positions.is_in_doubt or isinstance(error, FencedError):
                raise error
            self._link.check()
            self._close(topic)
            self._note_failure(topic, error, monotonic() - started)

    def _note_failure(self, topic: str, error: BaseException, seconds: float) -> None:
        run, before = self._run, self._failures.get(topic)
        if isinstance(error, Error):
            reason, is_paused = str(error), is_permanent(error)
        else:
            failure = explained(error, run.endpoint, self._shared.driver)
            reason, is_paused = str(failure), isinstance(failure, Paused)
        if before is None or before.reason != reason:
            run.claim()  # a zombie's failure may come from its successor's work, and must not be shown
            if is_paused and not isinstance(error, (Paused, Error)):
                _log.error("%s", run.endpoint.scrub("".join(traceback.format_exception(error))))
        first, longest, longest_after_slow = _BACKOFF_SECONDS
        backoff = first if before is None else min(2 * before.backoff, longest)
        delay = math.inf if is_paused else max(backoff, min(_SLOW_FAILURE_FACTOR * seconds, longest_after_slow))
        self._failures[topic] = _Failure(reason, is_paused, monotonic() + delay, backoff)
        run.report_table(topic, "paused" if is_paused else "recovering", reason, topic=topic)

    def _clear_failure(self, topic: str) -> None:
        if self._failures.pop(topic, None) is not None:
            self._run.report_table(topic, None)

    def _each(self, tables: Collection[Table], work: Callable[[Table], object]) -> list[Table]:
        """Returns the tables for which the work has succeeded."""
        for table in self._still_open(tables):
            with self._alone(table.topic):
                work(table)
        return self._still_open(tables)

    def _still_open(self, tables: Collection[Table]) -> list[Table]:
        return [table for table in tables if self._tables.get(table.topic) is table]

    # --- Waits

    def _has_new_request(self) -> bool:
        """It first reaches its present goals, or callers that keep asking would move them forever."""
        return self._run.request() not in (None, self._request) and not self._has_goals()

    def _begin_wait(self) -> None:
        self._request = self._run.request()
        self._check_topics(is_urgent=True)
        bounds = self._link.bounds(list(self._tables))
        self._each(list(self._tables.values()), lambda it: it.catch_up(known(it.topic, bounds.get(it.topic))))

    def _answer(self) -> None:
        """A table that is recovering holds the answer back. When it is open again, it has a goal of its own."""
        if self._request is None or self._has_goals() or self._is_recovering():
            return
        self._each(list(self._tables.values()), self._maintain_table)
        if not self._is_recovering():
            self._run.answer(self._request)
            self._request = None

    def _has_goals(self) -> bool:
        return any(table.goal is not None for table in self._tables.values())

    def _is_recovering(self) -> bool:
        closed = self._found.keys() - self._tables.keys()
        are_paused = all(topic in self._failures and self._failures[topic].is_paused for topic in closed)
        return bool(self._topics.unavailable) or not are_paused

    # --- Reading

    def _assign(self) -> None:
        tables = self._tables.values()
        partitions = [(table.topic, at) for table in tables for at in table.next]
        self._consumer.assign(partitions)
        for topic in self._unassigned & self._tables.keys():
            for at, offset in self._tables[topic].next.items():
                self._consumer.seek((topic, at), offset)
        self._unassigned.clear()
        self._idle_seconds = min(_IDLE_PARTITION_SECONDS * len(partitions), self._interval, _CHECK_SECONDS[0])
        self._probe_seconds = max(_TICK_SECONDS, min((it.tombstone_seconds / 20 for it in tables), default=math.inf))

    def _limits(self) -> dict[tuple[str, int], int]:
        limited = {table.topic: limits for table in self._tables.values() if (limits := table.limits) is not None}
        repeats = [self._tables[topic] for topic in limited if self._tables[topic].repeats]
        if repeats and self._is_full():  # each repeat had a step's size to itself, so they must take turns
            first = max(repeats, key=lambda table: table.size).topic
            limited = {it.topic: dict.fromkeys(it.next, 0) for it in self._tables.values()} | {first: limited[first]}
        return {(topic, at): end for topic, limits in limited.items() for at, end in limits.items()}

    def _is_full(self) -> bool:
        tables = [table for table in self._tables.values() if table.batches]
        count = sum(len(records) for table in tables for records in table.batches)
        return count >= _STEP_RECORDS_MAX or sum(table.size for table in tables) >= _STEP_SIZE_MAX

    def _poll(self) -> bool:
        """Returns whether there may be more to read."""
        if self._unassigned:
            self._assign()
        if not self._tables:
            self._run.sleep(_TICK_SECONDS)
            return False
        try:
            batch = self._consumer.poll_arrow(
                0 if self._urgent() else _TICK_SECONDS, _POLL_RECORDS_MAX, ends=self._limits()
            )
        except Error as error:
            self._on_poll_error(error)
            return True
        for (topic, at), offset in batch.offsets.items():
            self._tables[topic].next[at] = offset
        for (topic, at), end in batch.end_offsets.items():
            self._tables[topic].ends[at] = end
        for topic, records in batch.topics.items():
            self._tables[topic].batches.append(records)
            self._tables[topic].size += sink_rows.size_of(self._shared.db, records)
            self._began = self._began or monotonic()
        return bool(batch.offsets)

    def _on_poll_error(self, error: Error) -> None:
        """Only the message says which topic has failed. A poll that fails has delivered nothing."""
        named = re.search(r"\btopic ([\w.-]+)", error.message)
        if named is None or (table := self._tables.get(named[1])) is None:
            raise error
        self._check_topics()
        if self._still_open([table]):
            with self._alone(table.topic):
                if error.code == ErrorCode.OFFSET_OUT_OF_RANGE:
                    if "log was truncated" in error.message:
                        table.pause_for_loss(error.message)
                    table.check_bounds(current_bounds(self._link, table.topic))
                raise error

    def _gather(self, due: float) -> None:
        busy = sum(bool(table.batches) for table in self._tables.values())
        seconds = max(_GATHER_SECONDS, min(_GATHER_SECONDS * busy / _GATHER_TABLES, self._interval / 10))
        self._sleep(min(monotonic() + seconds, due))

    def _sleep(self, until: float) -> None:
        """The consumer keeps fetching meanwhile. A `wait` ends the sleep."""
        if self._request is None or not self._has_goals():
            while not self._has_new_request() and (left := until - monotonic()) > 0:
                self._run.sleep(min(left, _TICK_SECONDS))

    # --- Writing

    def _urgent(self) -> list[Table]:
        """The tables that have read a step to repeat, or else those with a goal once they have all reached it."""
        tables = [table for table in self._tables.values() if table.goal is not None]
        if repeats := [it for it in tables if it.repeats and it.can_write]:
            return repeats
        return tables if all(not it.repeats and it.has_read(it.goal or {}) for it in tables) else []

    def _write(self, tables: list[Table], now: float) -> None:
        """Writes all that these tables have read, in as many steps as that takes."""
        tables = [table for table in tables if table.can_write]
        if has_records := any(table.batches for table in tables):
            self._run.catalog.refresh()
            self._check_topics()
        tables = self._each(tables, Table.check_tombstones)
        step: list[Table] = []
        for table in (it for it in tables if it.batches or it.repeats):
            if step and sum(it.seconds for it in step) + table.seconds > _STEP_SECONDS_MAX:
                self._finish(self._step(step))
                step = []
            step.append(table)
        self._step(step)
        self._finish(self._still_open(tables))
        self._maintain()
        if has_records:
            self._written = now
        if not any(table.batches and not table.repeats for table in self._tables.values()):
            self._began = None

    def _step(self, tables: list[Table]) -> list[Table]:
        new = [table for table in tables if not table.repeats]
        tables = self._each(tables, Table.begin_step)
        if new := self._still_open(new):
            with self._positions.transaction(*(table.position for table in new)) as out:
                for table in new:
                    table.send_dead_letters(out)
        return self._each(tables, Table.write)

    def _finish(self, tables: list[Table]) -> None:
        """Notes that these targets are up to date, so that a restart repeats nothing."""
        if changed := [table.position for table in tables if table.finish()]:
            self._positions.advance(*changed)
            self._report()
        for topic in self._failures.keys() & (table.topic for table in tables):
            if self._tables[topic].has_recovered:
                self._clear_failure(topic)

    def _maintain(self) -> None:
        """Takes the tables in turn, because the upkeep of all of them could delay the next step for minutes."""
        until = monotonic() + _UPKEEP_SECONDS
        for table in sorted((it for it in self._tables.values() if it.needs_upkeep), key=lambda it: it.maintained):
            if monotonic() < until:
                self._each([table], self._maintain_table)

    def _maintain_table(self, table: Table) -> None:
        """A table whose target lacks rows stays open, because a later record may be what those wait for."""
        table.maintain()
        if table.topic not in self._failures:
            state = "recovering" if table.missing else None
            self._run.report_table(table.topic, state, table.missing or "", topic=table.topic)

    def _report(self) -> None:
        """The offsets of many topics would make each status large. `SHOW CONNECTORS` takes those from the group."""
        fields: dict[str, Any] = {"lag": sum(table.lag for table in self._tables.values())}
        if not self._run.connector.has_many_topics:
            [position] = [table.position for table in self._tables.values()] or self._positions.values()
            fields["offsets"] = [[self._run.connector.sources[0].name, *item] for item in position.offsets.items()]
        self._run.report(**fields)
