"""The SQL resources of one connection. Its statements and the query handles that they return share them."""

from __future__ import annotations

import os
import threading
import weakref
from collections.abc import Callable, Iterable
from typing import Any

from ottla._client.client import Client
from ottla._common.error_codes import ErrorCode
from ottla._display.render import count
from ottla.errors import ClosedError, Error
from ottla.sql.background import Background, Watch
from ottla.sql.database import quote_if_needed
from ottla.sql.model import Relation
from ottla.sql.pull import Puller, warn
from ottla.sql.rows import Store
from ottla.sql.runtime import worker
from ottla.sql.runtime.catalog import Catalog, Connector, Definition, Job
from ottla.sql.runtime.feed import Link
from ottla.sql.runtime.task import Status, dead_letter_topic


class Context:
    """Owns a separate connection with the settings that SQL needs, the catalog, the local database and all threads."""

    def __init__(self, client: Client, *, flushes: bool, is_locked: bool) -> None:
        self._pid = os.getpid()
        self._flush: Callable[[], None] = client.flush_blocking if flushes else lambda: None
        self._closing = threading.Event()
        # INSERT ... VALUES puts a key where send() puts it. Queries do not, because any worker may run them.
        has_crc32 = dict(client.settings).get("partitioner.class", "").strip() == "consistent_random"
        partitioner = "consistent_random" if has_crc32 else "murmur2_random"
        self.link = Link(client, self._closing, auto_offset_reset="earliest", partitioner_class=partitioner)
        self.catalog = Catalog(self.link)
        self.store = Store(is_locked=is_locked)
        self.puller = Puller(self.link, self.store)
        self.local: worker.LocalWorker | None = None
        # This maps the id of each connector that was given a URL in this process to its endpoint.
        self.endpoints: dict[str, Any] = {}
        self.watches: dict[str, Watch] = {}
        self.pumps: weakref.WeakSet[Background] = weakref.WeakSet()
        # These two remember, by query id, the number of dead letters and the warning that were last reported.
        self._warned_counts: dict[str, int] = {}
        self._warned_texts: dict[str, str] = {}
        self._lock = threading.Lock()

    def close(self) -> None:
        """Stops the queries that run here. Their definitions and their state stay in the cluster."""
        with self._lock:
            if self._closing.is_set() or self._pid != os.getpid():
                return
            self._closing.set()
            threads = [*self.watches.values(), *self.pumps]
        for thread in threads:
            thread.stopping.set()
        if self.local is not None:
            self.local.close()
        for thread in threads:
            thread.close()
        self.link.close()

    def flush(self) -> None:
        if self._closing.is_set():
            raise ClosedError(ErrorCode.CLOSED, "the connection was closed", fatal=True)
        self._flush()

    def current[J: Job](self, job: J) -> J:
        """Reads the catalog, and returns the latest definition of a query or a connector. Raises if it was dropped."""
        self.catalog.refresh()
        current = self.catalog.current(job)
        if current is None:
            raise Error(ErrorCode.INVALID_STATE, f"{job.noun} {job.name} was dropped")
        return current

    def run(self, definition: Definition, *, is_new: bool) -> None:
        """Runs a query here. An existing one stays with the workers; if another program runs it, this stands by."""
        is_running = not is_new and self.status(definition).state not in ("stopped", "paused")
        if is_running and not any(status.get("since") for status in self.catalog.statuses(definition).values()):
            return
        self.local_worker().start(definition, standby=is_running)

    def local_worker(self) -> worker.LocalWorker:
        with self._lock:
            self.link.check()
            self.local = self.local or worker.LocalWorker(self.link)
            return self.local

    def pause(self, query: Job) -> None:
        worker.pause(self.link, self.catalog, query, self.local)

    def resume(self, query: Job) -> None:
        self.catalog.set_paused(query, False)
        if self.local is not None:
            self.local.wake()

    def status(self, query: Job) -> Status:
        return worker.status(self.link, self.catalog, query, self.local)

    def is_used_by(self, connector: Connector, relation: Relation, *, deletes_topic: bool) -> bool:
        """Whether a connector needs this stream or table, or with `deletes_topic` its topic."""
        topic = relation.topic
        if relation.name.lower() in connector.topics or (deletes_topic and topic in connector.topics.values()):
            return True
        if not connector.reads(topic) or not connector.patterns:
            return False
        tasks = worker.task_statuses(self.catalog, connector, self.local)
        names = {it.relation.name for it in self.catalog.definitions() if it.relation.topic == topic}
        is_chosen = relation.name.lower() == topic.lower() or names == {relation.name}
        return (deletes_topic or is_chosen) and topic in worker.topics_read(self.link, connector, tasks)

    def warn_of_dead_letters(self, queries: Iterable[Job]) -> None:
        """Warns once each time that a query has new dead letters, or a new warning in its status."""
        for query in queries:
            tasks = worker.task_statuses(self.catalog, query, self.local)
            late, bad = sum(task.late for task in tasks), sum(task.bad for task in tasks)
            if late + bad > self._warned_counts.get(query.id, 0):
                self._warned_counts[query.id] = late + bad
                warn(f"{query.noun} {query.name}: {dead_letters_text(query, late, bad)}")
            text = next((task.warning for task in tasks if task.warning), None)
            if text and isinstance(query, Definition) and text != self._warned_texts.get(query.id):
                self._warned_texts[query.id] = text
                warn(f"query {query.name}: {text}")

    def warn_of_gaps(self, relations: Iterable[Relation]) -> None:
        """Warns if these relations are missing rows because an upstream query is not running or has skipped records."""
        queries = list(worker.leading_to(self.catalog, {relation.topic for relation in relations}, set()))
        self.warn_of_dead_letters(queries)
        for query in queries:
            states = {task.state for task in worker.task_statuses(self.catalog, query, self.local)}
            if (query.paused or states & {"stopped", "paused"}) and (status := self.status(query)).lag:
                cause = status.reason or f"run RESUME {quote_if_needed(query.name)}"
                warn(
                    f"the rows are not up to date: query {query.name} is {status.state}, with a lag of "
                    f"{status.lag}: {cause}"
                )


def dead_letters_text(query: Job, late: int, bad: int) -> str | None:
    counts = " and ".join(count(total, f"{kind} record") for kind, total in (("late", late), ("bad", bad)) if total)
    return f"its result is missing {counts}; see topic {dead_letter_topic(query)}" if counts else None
