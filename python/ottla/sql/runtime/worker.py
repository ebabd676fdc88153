"""Decides which process runs which task, and what statements and `wait` ask of the tasks, wherever they run.

Exactly-once processing depends only on fencing. The rules here just keep two processes from fencing each other forever.
"""

from __future__ import annotations

import atexit
import collections
import contextlib
import dataclasses
import functools
import logging
import os
import secrets
import signal
import socket
import threading
import time
import zlib
from collections.abc import Callable, Iterator
from typing import Any

from ottla._client.api import BaseConnection, client_of
from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla._common.sync import run_blocking
from ottla.errors import ClosedError, Error, SqlError, TimedOutError, UnknownTopicError
from ottla.sql.database import quote_if_needed
from ottla.sql.model import SECOND, Relation
from ottla.sql.runtime import evolution, snapshot
from ottla.sql.runtime.catalog import TOPIC, Catalog, Connector, Definition, Job
from ottla.sql.runtime.feed import POLL_SECONDS, Link, first_offsets, identity_of
from ottla.sql.runtime.task import STATES, TABLE_STATES, QueryTask, Status, Task, dead_letter_topic, is_denied
from ottla.sql.runtime.watermarks import NEVER

WORKERS = f"{TOPIC}_workers"
"""The group of the workers, and its topic. The topic has no records: a partition is a slot for tasks."""

# If a task's status is older than this, its worker is considered gone.
STALE_SECONDS = 7
_HEARTBEAT_SECONDS = 2
# A task's status is published at most once in this interval.
_PUBLISH_SECONDS = 0.2
# Stopping tasks get this long to end their step and write a last snapshot.
_STOP_SECONDS = 3
# The worker then gets this long to publish their last statuses and leave the group.
_FAREWELL_SECONDS = 2
_SLOT_COUNT = 32
# A program remembers this many of its definitions, so that it can replay their steps after replacing them.
_GIVEN_MAX = 1000
_NO_WORKER = "no worker is running it; start one with `ottla sql --serve`"
_NO_PROGRAM = "no process is running it; start its command or its program again"

_log = logging.getLogger("ottla.sql")

# A task is identified by the id of its query or connector, and by its index.
_Key = tuple[str, int]

MakeTask = Callable[..., Task]
"""Makes the task of a connector from the arguments of `Task`. It knows the URLs, which the catalog must not have."""


@dataclasses.dataclass
class _Running:
    task: Task
    thread: threading.Thread | None = None
    published: Status | None = None
    published_at: float = float("-inf")

    @property
    def is_alive(self) -> bool:
        return self.thread is not None and self.thread.is_alive()


class _Supervisor:
    """A thread that follows the catalog, starts and stops tasks, and publishes their statuses."""

    # The supervisor reads the catalog at this interval.
    _tick_seconds: float

    def __init__(self, connection: BaseConnection) -> None:
        self.name = f"{socket.gethostname()}:{os.getpid()}"
        # This is the error of the last round of supervision, if that failed.
        self.error: Exception | None = None
        self._pid = os.getpid()
        self._stopping, self._wake = threading.Event(), threading.Event()
        self._link = Link(connection, self._stopping)
        self._catalog = Catalog(self._link)
        self._running: dict[_Key, _Running] = {}
        # For each task, this has the newest status by which a program claims it, and when that was first seen.
        self._claims: dict[_Key, tuple[Status, float]] = {}
        self._thread = threading.Thread(target=self._supervise, name="ottla-sql", daemon=True)

    def _since(self, definition: Job, index: int) -> float | None:
        """The rank of this process for a task: the highest one runs it. None if it does not want the task."""
        raise NotImplementedError

    def _poll(self, stack: contextlib.ExitStack) -> None:
        """Finds out what `_since` needs. The stack is closed at the end."""

    def _trusts(self, revision: Definition) -> bool:
        return True

    def _task_maker(self, connector: Job) -> MakeTask:
        raise NotImplementedError

    def _may_start(self) -> bool:
        """Whether it may start a task, which fences any other owner."""
        return True

    def close(self) -> None:
        """Stops the tasks, and leaves them to others. If the cluster is silent, it gives up after a few seconds."""
        self._stopping.set()
        if self._pid != os.getpid() or self._thread is threading.current_thread():
            return
        self._wake.set()
        self._join_tasks()
        if self._thread.ident is None:
            self._link.close()
        else:
            self._thread.join(_FAREWELL_SECONDS)

    def _supervise(self) -> None:
        with self._link, contextlib.ExitStack() as stack:
            while not self._stopping.is_set():
                self._wake.clear()
                try:
                    self._poll(stack)
                    self._catalog.refresh()
                    self._reconcile()
                    self.error = None
                except Exception as error:
                    self._on_error(error)
                    self._stopping.wait(1)
                self._wake.wait(self._next_tick())
            try:
                self._stop_all()
            except Error as error:
                _log.warning("%s cannot tell others that its queries have stopped: %s", self.name, error)

    def _on_error(self, error: Exception) -> None:
        if not self._stopping.is_set() and str(error) != str(self.error):
            _log.warning("%s cannot supervise its queries: %s", self.name, error, exc_info=not isinstance(error, Error))
        self.error = error

    def _next_tick(self) -> float:
        is_urgent = any(
            not running.is_alive or running.task.status != running.published for running in self._running.values()
        )
        return min(self._tick_seconds, _PUBLISH_SECONDS / 2) if is_urgent else self._tick_seconds

    def _reconcile(self) -> None:
        wanted = {
            (definition.id, index): (definition, since)
            for definition in self._catalog.jobs()
            if not definition.paused
            for index in range(definition.options.tasks)
            if (since := self._since(definition, index)) is not None and since >= self._claimed(definition, index)
        }
        for key, running in list(self._running.items()):
            task = running.task
            if key not in wanted or not task.definition.is_exactly(wanted[key][0]):
                task.stopping.set()
            if not running.is_alive and (task.stopping.is_set() or task.status.state == "paused"):
                self._retire(running, restarts=key in wanted and isinstance(task.definition, Connector))
                del self._running[key]
                # The task is not restarted until the catalog has been read again, because it may have changed.
                wanted.pop(key, None)
                self._wake.set()
        for key, (definition, since) in wanted.items():
            if key not in self._running:
                before = self._stored(definition, key[1]) or Status()
                first = dataclasses.replace(before, state="starting", reason=None, worker=self.name, since=since)
                make: MakeTask = functools.partial(QueryTask, wait_for_lookups=_wait_for_lookups, trusts=self._trusts)
                if isinstance(definition, Connector):
                    make = self._task_maker(definition)
                self._running[key] = _Running(
                    make(self._link, self._catalog, definition, key[1], first, self._wake.set)
                )
        for running in self._running.values():
            task = running.task
            has_ended = task.stopping.is_set() or task.status.state == "paused"
            if not running.is_alive and not has_ended and monotonic() >= task.retry_at and self._may_start():
                task.is_fenced = False
                running.thread = threading.Thread(
                    target=task.run, name=f"ottla-sql-{task.definition.name}", daemon=True
                )
                running.thread.start()
            age = monotonic() - running.published_at
            is_due = age >= (_HEARTBEAT_SECONDS if task.status == running.published else _PUBLISH_SECONDS)
            if is_due and running.thread is not None and not task.is_fenced and not has_ended:
                self._publish(running)
        ids = {definition.id for definition in self._catalog.jobs()}
        self._claims = {key: claim for key, claim in self._claims.items() if key[0] in ids}

    def _stored(self, definition: Job, index: int) -> Status | None:
        fields = self._catalog.statuses(definition).get(index)
        return None if fields is None else Status.from_json(fields)

    def _claimed(self, definition: Job, index: int) -> float:
        """The highest rank among the programs that run this task. Their liveness is judged by the local clock alone."""
        key, now = (definition.id, index), monotonic()
        found = self._stored(definition, index) or Status()
        claim, seen = self._claims.get(key, (Status(), now))
        if found.since and found != claim and (found.since >= claim.since or now - seen > STALE_SECONDS):
            claim, seen = self._claims[key] = found, now
        return 0 if claim.state in ("stopped", "paused") or now - seen > STALE_SECONDS else claim.since

    def _publish(self, running: _Running) -> None:
        task = running.task
        running.published, running.published_at = task.status, monotonic()
        fields = {**vars(running.published), "updated": time.time()}
        self._catalog.put_status(task.definition, task.index, fields)

    def _retire(self, running: _Running, *, restarts: bool = False) -> None:
        """Reports how a task ended, unless another owner has reported since."""
        task = running.task
        stored = self._stored(task.definition, task.index)
        is_own = stored is None or (stored.worker, stored.since) == (self.name, task.status.since)
        if self._catalog.current(task.definition) is None:
            if stored is not None:
                # A heartbeat was written concurrently with the DROP, so delete it.
                self._catalog.put_status(task.definition, task.index, None)
        elif task.status.state == "paused":
            self._publish(running)
            self._catalog.set_paused(task.definition, True)
        else:
            task.status = dataclasses.replace(task.status, state="starting" if restarts else "stopped", reason=None)
            if is_own:
                self._publish(running)
            _log.info(
                "%s has stopped task %d of %s %s", self.name, task.index, task.definition.noun, task.definition.name
            )

    def _join_tasks(self) -> None:
        deadline, tasks = monotonic() + _STOP_SECONDS, list(self._running.values())
        for running in tasks:
            running.task.stopping.set()
        for running in tasks:
            if running.thread is not None and running.is_alive:
                running.thread.join(max(0, deadline - monotonic()))

    def _stop_all(self) -> None:
        self._join_tasks()
        if self._running:
            self._catalog.refresh()
        while self._running:
            self._retire(self._running.popitem()[1])


class LocalWorker(_Supervisor):
    """Runs chosen queries on threads of this process, until it is closed or the interpreter exits.

    The workers of the group leave these queries to it, and take them over afterwards. Of two programs that choose the
    same query, the later one runs it.
    """

    _tick_seconds = 1

    def __init__(self, connection: BaseConnection) -> None:
        super().__init__(connection)
        # This maps the id of each chosen job to its definition and to this process's rank for it.
        self._chosen: dict[str, tuple[Job, float]] = {}
        # The keys are the ids of connectors.
        self._task_makers: dict[str, MakeTask] = {}
        self._given: collections.deque[Definition] = collections.deque(maxlen=_GIVEN_MAX)
        self._lock = threading.Lock()

    def start(
        self, definition: Job, *, standby: bool = False, make_task: MakeTask | None = None, restart: bool = False
    ) -> None:
        """Runs a query that is in the catalog, whenever it is not paused, until it is dropped or replaced.

        It runs only this exact definition, because whoever may write the catalog could put another under its id. With
        `standby` it ranks below all programs that have chosen the query before, and so runs it after them. With
        `restart` it replaces the tasks that it already runs.
        """
        # The round trip through JSON gives the definition the form that the catalog will return.
        definition = definition.from_json(definition.to_json())
        with self._lock:
            if self._stopping.is_set() or self._pid != os.getpid():
                raise ClosedError(ErrorCode.CLOSED, "the queries of this connection were stopped", fatal=True)
            if isinstance(definition, Definition):
                self._given.append(definition)
            elif make_task is not None:
                self._task_makers[definition.id] = make_task
            for (id, _), running in list(self._running.items()):
                if restart and id == definition.id:
                    running.task.stopping.set()
            if not self.has_chosen(definition) or not (standby or (definition.id, 0) in self._running):
                self._chosen[definition.id] = definition, 1 / time.time() if standby else time.time()
            if self._thread.ident is None:
                # This handler runs before those that close connections and clusters.
                atexit.register(self.close)
                self._thread.start()
        self.wake()

    def _trusts(self, revision: Definition) -> bool:
        given = list(self._given)
        return any(map(revision.is_exactly, given)) or any(evolution.is_restated(own, revision) for own in given)

    def _task_maker(self, connector: Job) -> MakeTask:
        return self._task_makers[connector.id]

    @property
    def is_closed(self) -> bool:
        return self._stopping.is_set()

    def has_tasks_of(self, definition: Job) -> bool:
        """Whether a task of this query or connector runs here, or has ended and is not yet retired."""
        return any(id == definition.id for id, _ in list(self._running))

    def has_chosen(self, definition: Job) -> bool:
        """A query stays chosen while it follows the types of its sources, and a connector through RECOPY."""
        own, _ = chosen = self._chosen.get(definition.id, (None, 0))
        if isinstance(own, Connector) and isinstance(definition, Connector):
            return own.without_recopies().is_exactly(definition.without_recopies())
        if not (isinstance(own, Definition) and isinstance(definition, Definition)):
            return False
        if not evolution.is_widened(own, definition):
            return own.is_exactly(definition)
        if self._chosen[definition.id] is chosen:
            self._chosen[definition.id] = definition, chosen[1]
        return True

    def wake(self) -> None:
        """Makes it check the catalog now, because this process has changed it."""
        self._wake.set()

    def statuses(self, definition: Job) -> dict[int, Status]:
        """Returns the statuses of the tasks that it runs. They are newer than those in the catalog."""
        tasks = [running.task for key, running in list(self._running.items()) if key[0] == definition.id]
        return {
            task.index: dataclasses.replace(task.status, updated=time.time())
            for task in tasks
            if not task.is_fenced and not task.stopping.is_set()
        }

    def close(self) -> None:
        atexit.unregister(self.close)
        super().close()

    def _since(self, definition: Job, index: int) -> float | None:
        return self._chosen[definition.id][1] if self.has_chosen(definition) else None


class Worker(_Supervisor):
    """Shares all queries of the cluster with the other workers, and with `make_task` the connectors of connections."""

    _tick_seconds = 0.5

    def __init__(self, connection: BaseConnection, make_task: MakeTask | None = None) -> None:
        super().__init__(connection)
        self._make_task = make_task
        self._client_id = f"{self.name}-{secrets.token_hex(4)}"
        self._consumer: Any = None
        self._slots: set[int] = set()
        self._slot_count = _SLOT_COUNT

    def run(self) -> None:
        """Runs until `close` or, in the main thread, until SIGTERM or Ctrl-C. Raises if the cluster rejects it."""
        with contextlib.ExitStack() as stack:
            if threading.current_thread() is threading.main_thread():
                before = signal.signal(signal.SIGTERM, signal.default_int_handler)
                stack.callback(signal.signal, signal.SIGTERM, before)
            stack.callback(self.close)
            with contextlib.suppress(KeyboardInterrupt):
                self._thread.start()
                # The kernel may deliver a signal to another thread. Its handler then runs only when this one wakes.
                while not self._stopping.wait(POLL_SECONDS):
                    pass
        if self.error is not None and is_denied(self.error):
            raise self.error
        _log.info("%s has ended", self.name)

    def _on_error(self, error: Exception) -> None:
        super()._on_error(error)
        if is_denied(error):
            self._stopping.set()

    def _poll(self, stack: contextlib.ExitStack) -> None:
        if self._consumer is None:
            # If an earlier consumer has failed, closing it makes it leave the group.
            stack.close()
            with contextlib.suppress(UnknownTopicError):
                self._slot_count = len(run_blocking(self._link.client.describe_topic(WORKERS))["partitions"])
            self._link.create_topic(WORKERS, self._slot_count, exist_ok=True)
            link = Link(self._link, client_id=self._client_id, auto_offset_reset="latest", fetch_max_wait_ms=5000)
            self._consumer = stack.enter_context(stack.enter_context(link).consumer(WORKERS, auto_ack=False))
            self._consumer.subscribe(WORKERS)
        try:
            self._consumer.poll(0.001)
        except Error as error:
            if not error.retriable:
                self._consumer = None
            raise
        slots = {slot for _, slot in self._consumer.assignment()}
        if slots != self._slots:
            self._slots = slots
            _log.info("%s has %d of %d slots", self.name, len(slots), self._slot_count)

    def _may_start(self) -> bool:
        """A worker that was paused or cut off may not know yet that it has lost its slots. The coordinator does."""
        return any(member.client_id == self._client_id for member in self._link.group(WORKERS).members())

    def _task_maker(self, connector: Job) -> MakeTask:
        assert self._make_task is not None
        return self._make_task

    def _since(self, definition: Job, index: int) -> float | None:
        if isinstance(definition, Connector) and (definition.connection is None or self._make_task is None):
            return None
        # An odd stride spreads a query's tasks over the workers, with range assignment as well as round-robin.
        stride = self._slot_count // definition.options.tasks | 1
        slot = (zlib.crc32(definition.name.lower().encode()) + index * stride) % self._slot_count
        return 0 if slot in self._slots else None


# --- What statements do besides changing the catalog. Call these outside of `Catalog.change`.


def prepare(connection: BaseConnection, definition: Definition) -> None:
    """Makes a query ready to run. Call it when its topic exists, before the catalog gets it; `forget` undoes it."""
    plan, tasks = definition.plan(), definition.options.tasks
    sources = [source.relation for source in plan.sources]
    lookups = {source.relation.name for source in plan.sources if source.lookup}
    with Link(connection) as link:
        found = {relation.topic: link.describe(relation.topic) for relation in (*sources, definition.relation)}
        counts = {source.name: found[source.topic].partition_count for source in sources}
        split = {name: count for name, count in counts.items() if name not in lookups}
        if tasks > max(split.values(), default=1) or (tasks > 1 and plan.has_state and len(set(split.values())) > 1):
            have = ", ".join(f"{name} has {count}" for name, count in split.items())
            raise SqlError(f"tasks = {tasks} needs sources with equal numbers of partitions, at least {tasks}; {have}")
        offsets = first_offsets(link, sources, {} if definition.restarts else definition.starts)
        origins = [
            snapshot.Entry(
                0,
                {key: offset for key, offset in offsets.items() if key[0] in lookups or key[1] % tasks == index},
                topics={topic: identity_of(link, topic, description.id) for topic, description in found.items()},
                partition_counts=counts,
                definition=definition.to_json().decode(),
            )
            for index in range(tasks)
        ]
        snapshot.create(link, definition, origins)


def fence(connection: BaseConnection, definition: Job) -> None:
    """Fences the running tasks, so that none of them can commit another step."""
    for index in range(definition.options.tasks):
        connection.transactional(snapshot.transactional_id(definition, index)).close()


def forget(connection: BaseConnection, definition: Job, *, keeps_group: bool = False) -> None:
    """Fences the tasks, and deletes the state topic and the group. The query must be dropped or paused.

    `keeps_group` is for a query that has never run: the group may be that of another query of its name.
    """
    fence(connection, definition)
    connection.delete_topic(snapshot.topic_of(definition), missing_ok=True)
    if not keeps_group:
        connection.admin.run("delete_group", {"group": snapshot.group_of(definition), "missingOk": True})


def pause(connection: BaseConnection, catalog: Catalog, definition: Job, local: LocalWorker | None = None) -> None:
    """PAUSE. When this returns, the query writes nothing more. RESUME only has to change the catalog."""
    catalog.set_paused(definition, True)
    if local is not None:
        local.wake()
    # Give the tasks time to write a last snapshot before they are fenced.
    for _ in attempts(monotonic() + _STOP_SECONDS):
        catalog.refresh()
        runs_here = local is not None and local.has_tasks_of(definition)
        if not runs_here and all(
            task.state in ("stopped", "paused") for task in task_statuses(catalog, definition, None)
        ):
            break
    fence(connection, definition)


# --- Statuses


def task_statuses(catalog: Catalog, definition: Job, local: LocalWorker | None) -> list[Status]:
    stored = {index: Status.from_json(fields) for index, fields in catalog.statuses(definition).items()}
    stored.update(local.statuses(definition) if local is not None else {})
    found = [stored.get(index, Status()) for index in range(definition.options.tasks)]
    is_chosen = local is not None and local.has_chosen(definition) and not local.is_closed
    absent = _NO_PROGRAM if isinstance(definition, Connector) and definition.connection is None else _NO_WORKER
    for index, task in enumerate(found):
        is_over = task.state == "stopped" or (task.state == "paused" and not definition.paused)
        if is_over or (task.state != "paused" and time.time() - task.updated > STALE_SECONDS):
            state, reason = ("starting", None) if is_chosen and not definition.paused else ("stopped", absent)
            found[index] = dataclasses.replace(task, state=state, reason=reason, worker="")
    return found


def status(connection: Link, catalog: Catalog, definition: Job, local: LocalWorker | None = None) -> Status:
    """The status of a query, summed over its tasks, as of the last catalog read. The lag is current."""
    definition = catalog.current(definition) or definition
    tasks = task_statuses(catalog, definition, local)
    worst = min(tasks, key=lambda task: STATES.index(task.state))
    if definition.paused and worst.state != "paused":
        worst = Status("paused", reason=_why_paused(definition))
    # Only a source connector itself can know its lag.
    lag = 0 if definition.sources else sum(task.lag for task in tasks)
    offsets = _offsets(tasks)
    is_many = isinstance(definition, Connector) and definition.has_many_topics
    if isinstance(definition, Connector) and is_many:
        lag = _lag_of_topics(connection, definition, tasks)
    for source in () if is_many else definition.sources:
        # If the topic was deleted, the status's reason already says so.
        with contextlib.suppress(UnknownTopicError):
            _, starts, ends = run_blocking(client_of(connection).offset_bounds(source.topic))
            starts.update(definition.starts.get(source.name, {}))
            lag += sum(max(0, end - offsets.get((source.name, at), starts[at])) for at, end in ends.items())
    watermarks = [task.watermark for task in tasks if task.watermark is not None]
    summed = ("records_in", "records_out", "late", "bad", "state_size", "steps", "failures", "warning_count")
    totals: dict[str, Any] = {name: sum(getattr(task, name) for task in tasks) for name in summed}
    warnings = [task.warning for task in tasks if task.warning]
    counts = {state: [task.table_counts.get(state, 0) for task in tasks] for state in TABLE_STATES}
    return Status(
        state=worst.state,
        reason=worst.reason,
        worker="" if definition.paused else ", ".join(sorted({task.worker for task in tasks} - {""})),
        lag=lag,
        watermark=min(watermarks) if len(watermarks) == len(tasks) else None,
        waits_for=next((task.waits_for for task in tasks if task.waits_for), None),
        progress=tasks[0].progress,
        warning="; ".join(warnings if is_many else warnings[:1]) or None,
        wal_size=tasks[0].wal_size,
        tables=list({table[0]: table for task in reversed(tasks) for table in task.tables}.values()),
        table_counts={state: sum(each) if is_many else max(each) for state, each in counts.items()},
        settled=lag == 0 and all(task.settled for task in tasks),
        updated=min(task.updated for task in tasks),
        **totals,
    )


def topics_read(connection: BaseConnection, sink: Connector, tasks: list[Status]) -> list[str]:
    """The topics that a sink of many topics copies or will copy: all that it selects, unless it has left them out."""
    left_out = {table[3] for task in tasks for table in task.tables if table[1] == "left_out"}
    topics = [topic for topic in connection.topics() if sink.reads(topic) and topic not in left_out]
    if len(left_out) < sum(task.table_counts.get("left_out", 0) for task in tasks):
        # The statuses name only some of the topics that were left out, so ask the group which ones it reads.
        joined = {topic for topic, _ in connection.group(snapshot.group_of(sink)).offsets()}
        return [topic for topic in topics if topic in joined]
    return topics


def _lag_of_topics(link: Link, sink: Connector, tasks: list[Status]) -> int:
    """Its statuses have no offsets, but its group has."""
    try:
        offsets = link.group(snapshot.group_of(sink)).offsets()
    except Error as error:
        if not is_denied(error):
            raise
        return sum(task.lag for task in tasks)
    lag = 0
    for topic, (found, starts, ends, _) in link.bounds(topics_read(link, sink, tasks), is_stable=True).items():
        starts.update(sink.starts.get(start_key(topic, found.id), {}))
        lag += sum(max(0, end - offsets.get((topic, at), starts[at])) for at, end in ends.items())
    return lag


def start_key(topic: str, topic_id: str) -> str:
    """The key of a topic in the `starts` of a sink of many topics. A later topic of that name has other offsets."""
    return f"{topic}/{topic_id}"


def _offsets(tasks: list[Status]) -> dict[tuple[str, int], int]:
    """The least offset of each partition, because all tasks read a lookup table."""
    return {
        (source, at): offset for source, at, offset in sorted((x for task in tasks for x in task.offsets), reverse=True)
    }


def wait(
    connection: Link,
    catalog: Catalog,
    definition: Definition,
    timeout: float | None = 60,
    local: LocalWorker | None = None,
) -> list[Definition]:
    """Waits until all earlier records have reached the query's topic through its upstream queries. Returns them all.

    Raises an Error with the code INVALID_STATE if one of them is paused or gone, and a TimedOutError.
    """
    deadline = monotonic() + (float("inf") if timeout is None else timeout)
    connection.flush(timeout)
    catalog.refresh()
    definition = catalog.current(definition) or definition
    chain = [*leading_to(catalog, {source.topic for source in definition.sources}, {definition.id}), definition]
    for at, query in enumerate(chain):
        _wait_for(connection, catalog, query, local, deadline, settles=any(later.delays for later in chain[at:]))
    return chain


def leading_to(catalog: Catalog, topics: set[str], seen: set[str]) -> Iterator[Definition]:
    """Returns the queries upstream of these topics, each after its own upstream queries."""
    for definition in catalog.definitions():
        if (
            definition.is_query
            and topics & {definition.relation.topic, dead_letter_topic(definition)}
            and definition.id not in seen
        ):
            seen.add(definition.id)
            yield from leading_to(catalog, {source.topic for source in definition.sources}, seen)
            yield definition


def _wait_for_lookups(link: Link, catalog: Catalog, definition: Definition, on_wait: Callable[[str], None]) -> None:
    """Waits, because a new query would otherwise join its stream's backlog with tables that are not filled yet."""
    topics = {source.relation.topic for source in definition.plan().sources if source.lookup}
    # The writers are looked up again after each wait, because one may have been replaced meanwhile.
    done: set[str] = set()
    while writer := next(
        (candidate for candidate in leading_to(catalog, topics, set()) if candidate.id not in done), None
    ):
        reason = f"it is waiting for query {writer.name} to catch up, because its lookup join depends on it"
        _wait_for(link, catalog, writer, None, float("inf"), functools.partial(on_wait, reason), settles=writer.delays)
        done.add(writer.id)


def _upstream_watermark(catalog: Catalog, source: Relation, reader: Definition, local: LocalWorker | None) -> int:
    """The watermark that a reader will have for a source when it has read all that its writers have reported."""
    watermarks = []
    for writer in catalog.writers(source):
        tasks = task_statuses(catalog, writer, local)
        own = [task.written[-1][0] if task.written else NEVER for task in tasks]
        watermarks += [
            max(own) if task.settled and writer.options.idle is not None else it for task, it in zip(tasks, own)
        ]
    grace = source.grace if reader.options.grace is None else reader.options.grace
    return min(watermarks, default=NEVER) - (grace or 0)


def _wait_for(
    connection: Link,
    catalog: Catalog,
    query: Definition,
    local: LocalWorker | None,
    deadline: float,
    on_wait: Callable[[], None] | None = None,
    *,
    settles: bool,
) -> None:
    """With `on_wait`, which is called between checks, a paused or dropped query is not an error.

    settles   it also waits until the watermark has come as far as those records allow
    """
    goal: dict[tuple[str, int], int] = {}
    # A task may know a topic by its own id, or by the id of its origin.
    ids: dict[str, set[str]] = {}
    for source in query.sources:
        try:
            topic_id = run_blocking(client_of(connection).describe_topic(source.topic))["topicId"]
            ids[source.topic] = {topic_id, identity_of(connection, source.topic, topic_id)}
            ends = run_blocking(client_of(connection).offset_bounds(source.topic)).ends
            goal.update({(source.name, at): end for at, end in ends.items()})
        except UnknownTopicError:
            # The query will pause, and its status will say that the topic is missing.
            ids[source.topic] = set()
    upstream = {source.name: _upstream_watermark(catalog, source, query, local) for source in query.sources}
    reached: list[Status] | None = None
    # A task may never settle while records keep arriving. But its idle partitions advance within this time.
    patience = (query.options.idle or 0) / SECOND + 1
    refreshed = monotonic()
    for _ in attempts(deadline, on_wait):
        is_local = local is not None and len(local.statuses(query)) == query.options.tasks
        if not is_local or monotonic() - refreshed > _PUBLISH_SECONDS:
            catalog.refresh()
            refreshed = monotonic()
        current = catalog.current(query)
        if current is None:
            if on_wait:
                return
            raise Error(ErrorCode.INVALID_STATE, f"query {query.name} was dropped")
        tasks = task_statuses(catalog, current, local)
        if not on_wait:
            check_not_paused(current, tasks)
        offsets = _offsets(tasks)
        is_same = all(task.steps and all(task.topics.get(topic) in ids[topic] for topic in ids) for task in tasks)
        is_revised = current.paused or all(task.revision == current.revision for task in tasks)
        if is_same and is_revised and all(offsets.get(key, 0) >= end for key, end in goal.items()):
            reached = reached or tasks
            if current.paused or not settles:
                break
            if all(
                (task.settled or task.reported > then.reported + patience)
                and all(watermark >= upstream[name] for name, watermark in task.followed.items())
                for task, then in zip(tasks, reached)
            ):
                break
    else:
        now = status(connection, catalog, query, local)
        cause = now.reason or (local and local.error) or f"it is {now.state}, and {now.lag} offsets behind"
        raise TimedOutError(ErrorCode.TIMED_OUT, f"query {query.name} has not caught up: {cause}", retriable=True)
    wait_until_stable(connection, [query.relation.topic], deadline, on_wait)
    if any(task.late or task.bad for task in tasks):
        # Somebody may have deleted the dead letter topic.
        with contextlib.suppress(UnknownTopicError):
            wait_until_stable(connection, [dead_letter_topic(query)], deadline, on_wait)


def _why_paused(job: Job) -> str | None:
    """For a job that no error has paused."""
    if isinstance(job, Definition) and job.awaits_sources:
        return "RECOPY has deleted its result, and the source connector starts it when its tables are declared again"
    return None


def check_not_paused(job: Job, tasks: list[Status]) -> None:
    if job.paused:
        reason = next((task.reason for task in tasks if task.state == "paused"), _why_paused(job))
        advice = f": {reason}" if reason else f"; run RESUME {quote_if_needed(job.name)}"
        raise Error(ErrorCode.INVALID_STATE, f"{job.noun} {job.name} is paused{advice}")


def _latest_offsets(connection: BaseConnection, topics: list[str], *, is_committed: bool) -> dict[tuple[str, int], int]:
    listing = client_of(connection).admin(
        "list_offsets", topics=topics, timestamps=["latest"], readCommitted=is_committed
    )
    found = run_blocking(listing)["topics"]
    return {(it["topic"], listed["partition"]): listed["offsets"][0] for it in found for listed in it["partitions"]}


def wait_until_stable(
    connection: BaseConnection, topics: list[str], deadline: float, on_wait: Callable[[], None] | None = None
) -> None:
    """A commit returns before its markers are written. This waits until readers see all that the topics have now."""
    high_watermarks = _latest_offsets(connection, topics, is_committed=False)
    for _ in attempts(deadline, on_wait):
        stable = _latest_offsets(connection, topics, is_committed=True)
        if not (topics := sorted({it[0] for it, end in high_watermarks.items() if stable.get(it, end) < end})):
            return
    raise TimedOutError(ErrorCode.TIMED_OUT, f"an open transaction hides the end of topic {topics[0]}", retriable=True)


def attempts(deadline: float, on_wait: Callable[[], None] | None = None) -> Iterator[None]:
    """Yields at once, and then at growing intervals until the deadline."""
    interval = 0.002
    yield
    while (left := deadline - monotonic()) > 0:
        if on_wait:
            on_wait()
        time.sleep(min(interval, left))
        interval = min(1.2 * interval, 0.05)
        yield
