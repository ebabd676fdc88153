"""Runs one connector in the foreground, for `ottla source` and `ottla sink`."""

from __future__ import annotations

import logging
import sys
import time
from collections.abc import Mapping
from typing import Any

from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla._display.render import count, printable
from ottla.connectors import statements
from ottla.connectors.run import table_text
from ottla.errors import Error, SqlError, TimedOutError
from ottla.sql.context import Context
from ottla.sql.database import quote_if_needed
from ottla.sql.runtime import catalog, worker
from ottla.sql.runtime.task import PAUSED, Status

_LOOK_SECONDS = 0.25
# The progress of a copy is printed at most once in this interval.
_PROGRESS_SECONDS = 2
# With --once, the command gives up if the connector has been failing for this long.
_FAILURE_SECONDS = 60


def run(context: Context, definition: catalog.Connector, *, once: bool) -> str:
    """Runs until it is interrupted, or with `once` returns a summary. Raises if it is paused or replaced."""
    watcher = _Watcher(context, definition, gives_up=once)
    before = watcher.written()
    # The log line about a pause is suppressed, because the command exits with the same reason.
    logging.getLogger("ottla.sql").addFilter(lambda record: record.msg != PAUSED)
    _say(f"connector {definition.name} is a {statements.describe(definition)}")
    try:
        if once:
            _wait_for_queries(context, definition)
            statements.wait(context, definition, None, watcher.look)
            return f"Connector {definition.name} has copied {count(watcher.written() - before, 'row')}"
        while True:
            time.sleep(_LOOK_SECONDS)
            try:
                context.catalog.refresh(age_max=4 * _LOOK_SECONDS)
            except Error as error:
                # A retriable error is ignored here, because the task reports it and retries.
                if not error.retriable:
                    raise
            watcher.look()
    except Error as error:
        if error.code == ErrorCode.INVALID_STATE and "RESUME" in error.message:
            raise Error(error.code, f"{error.message}. Running this command again also resumes it") from None
        raise
    finally:
        if definition.reads_database and context.catalog.current(definition):
            _say(
                "the replication slot keeps all new WAL until this source runs again. To remove the source for good, "
                "add --drop to this command"
            )


def _wait_for_queries(context: Context, definition: catalog.Connector) -> None:
    """Waits for as long as they run. One that nobody runs would make the command hang."""
    while True:
        try:
            return statements.wait_for_queries(context, definition, monotonic() + _FAILURE_SECONDS)
        except TimedOutError:
            topics = {query.relation.topic for query in statements.feeding(context, definition)}
            queries = worker.leading_to(context.catalog, topics, set())
            if any(it.lag and it.state in ("stopped", "recovering") for it in map(context.status, queries)):
                raise


def drop(context: Context, kind: str, name: str | None, given: Mapping[str, Any]) -> str:
    wanted, endpoint, _ = statements.parse(kind, name, given)
    context.catalog.refresh()
    found = statements.named(context, wanted.name)
    if found.kind != kind or found.location not in ("", wanted.location):
        raise SqlError(
            f"connector {found.name} is a {statements.describe(found)}; to drop it anyway, use DROP CONNECTOR"
        )
    return statements.drop(context, found, endpoint)


def _say(text: str) -> None:
    print("ottla:", printable(text), file=sys.stderr, flush=True)


class _Watcher:
    """Prints the progress of a copy, and raises when the command should end."""

    def __init__(self, context: Context, definition: catalog.Connector, *, gives_up: bool) -> None:
        self._context, self._definition, self._gives_up = context, definition, gives_up
        self._said, self._said_at = "", -_PROGRESS_SECONDS * 1.0
        # This is the time of the first failure since the count of written rows last changed.
        self._failed_at: float | None = None
        self._written = 0

    def _tasks(self) -> list[Status]:
        current = self._context.catalog.current(self._definition) or self._definition
        return worker.task_statuses(self._context.catalog, current, self._context.local)

    def written(self) -> int:
        return sum(task.records_out for task in self._tasks())

    def look(self) -> None:
        context, name, now = self._context, self._definition.name, monotonic()
        current, tasks = context.catalog.current(self._definition), self._tasks()
        if current is None or context.local is None or not context.local.has_chosen(current):
            raise Error(ErrorCode.INVALID_STATE, f"connector {name} was {'replaced' if current else 'dropped'}")
        if current.paused and any(task.state == "paused" for task in tasks):
            worker.check_not_paused(current, tasks)
        failures = [task.reason for task in tasks if task.state == "recovering"]
        failures += [table_text(*table[:3]) for task in tasks for table in task.tables if table[1] == "recovering"]
        failing = next(iter(failures), None)
        # Only written rows prove that a failure is over, because the state is also "running" during a failing attempt.
        if (written := self.written()) != self._written:
            self._written, self._failed_at = written, None
        if failing is not None and self._failed_at is None:
            self._failed_at = now
        if failing is not None and self._gives_up and now > (self._failed_at or now) + _FAILURE_SECONDS:
            raise Error(ErrorCode.TIMED_OUT, f"connector {name} has failed for {_FAILURE_SECONDS} s: {failing}")
        text = f"it is paused until RESUME {quote_if_needed(name)}" if current.paused else tasks[0].progress or ""
        if tasks[0].worker not in ("", context.local.name):
            text = f"{tasks[0].worker} runs it now, and this process stands by"
        if text != self._said and (not text or now >= self._said_at + _PROGRESS_SECONDS):
            _say(text or f"connector {name} is following new changes")
            self._said, self._said_at = text, now
