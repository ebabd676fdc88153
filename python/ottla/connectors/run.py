"""What a source or a sink gets from its task: its position, transactions that move it, and its status."""

from __future__ import annotations

import collections
import contextlib
import logging
import pathlib
import time
from collections.abc import Callable, Iterator
from typing import Any

from ottla._client.transactions import Transaction
from ottla._common.sync import run_blocking
from ottla._display.render import count
from ottla.connectors.endpoint import Endpoint
from ottla.connectors.positions import PositionLog
from ottla.connectors.steps import StepLimit
from ottla.sql.database import quote, quote_if_needed
from ottla.sql.runtime.catalog import Catalog, Connector
from ottla.sql.runtime.feed import Link
from ottla.sql.runtime.snapshot import StateLog
from ottla.sql.runtime.task import TABLE_STATES, create_dead_letter_topic, dead_letter_topic

_COUNTERS = ("records_in", "records_out", "bad")
_WARNINGS_MAX, _TABLES_MAX = 10, 200  # in a status, which is one record. The log has all
_TEXT_SIZE_MAX = 1000  # characters of a warning, or of a table's reason

_log = logging.getLogger("ottla.sql")


def table_text(name: str, state: str, reason: str) -> str:
    text = f"table {name} is {'being copied' if state == 'copying' else state.replace('_', ' ')}"
    return f"{text}: {reason}" if reason else text


def recopy_text(connector: Connector, topic: str) -> str:
    """RECOPY reads a table's name as PostgreSQL does, so capitals need quotes."""
    return f"RECOPY {quote_if_needed(connector.name)} {quote_if_needed(topic) if topic.islower() else quote(topic)}"


class Run:
    """One run of a task, from its takeover until it fails or is stopped. The former owner is fenced by now.

    Its owner loops until something raises. `link.check()` and `sleep` raise when the task is being stopped.

    directory   for temporary files
    position    the last committed one, as JSON values. A new source has None
    totals      the counters records_in, records_out and bad. `commit` stores them
    steps       for a source. While it has a failure, the task is recovering
    """

    def __init__(
        self,
        link: Link,
        catalog: Catalog,
        log: StateLog,
        connector: Connector,
        index: int,
        endpoint: Endpoint,
        directory: pathlib.Path,
        on_report: Callable[..., None],
        steps: StepLimit,
    ) -> None:
        self.link, self.catalog, self.connector, self.index = link, catalog, connector, index
        self.endpoint, self.directory, self.steps = endpoint, directory, steps
        self._log, self._on_report = log, on_report
        self._positions = PositionLog(log, directory)
        self.position: Any = self._positions.last.state
        self.totals = collections.Counter(self._positions.last.totals)
        self._answered = 0
        self._warnings: dict[str, str] = {}
        self._tables: dict[str, list[str]] = {}
        self._notices = self._collect_notices()
        self._has_dead_letter_topic = False

    @contextlib.contextmanager
    def commit(self, position: Any) -> Iterator[Transaction]:
        """A transaction that also stores this position. If it raises, its outcome is unknown, and the run must end."""
        with self._log.producer.transaction() as out:
            yield out
            entry, cut = self._positions.write(out, position, dict(self.totals))
        self.position = position
        self._positions.note_commit(entry, cut)

    def claim(self) -> None:
        """Raises if this run was fenced."""
        self._log.claim()

    def send_dead_letters(self, out: Transaction, records: Any) -> None:
        out.send_arrow(self.dead_letter_topic(), records)

    def dead_letter_topic(self) -> str:
        """Creates it if it is missing."""
        if not self._has_dead_letter_topic:
            create_dead_letter_topic(self.link, self.connector)
            self._has_dead_letter_topic = True
        return dead_letter_topic(self.connector)

    def report(self, **fields: Any) -> None:
        """Says that the task is running, and sets these fields of its `Status`. The others keep their values."""
        last, failure = self._positions.last, self.steps.failure
        counters = {name: last.totals.get(name, 0) for name in _COUNTERS}
        state = "running" if failure is None else "recovering"
        own = {"state": state, "reason": failure, "steps": last.number, "revision": self.connector.revision}
        self._on_report(**{**own, **counters, **self._notices, "reported": time.time(), **fields})

    def warn(self, key: str, text: str | None) -> None:
        """Shows a warning in the status, until the run ends or this is called with the same key and None."""
        text = text and self.endpoint.scrub(text)[:_TEXT_SIZE_MAX]
        if self._set_notice(self._warnings, key, text or None) and text:
            _log.warning("connector %s: %s", self.connector.name, text)

    def report_table(self, name: str, state: str | None, reason: str = "", *, topic: str = "") -> None:
        """Shows that a table has one of TABLE_STATES, until the run ends or this is called with None."""
        assert state is None or state in TABLE_STATES
        table = state and [name, state, reason and self.endpoint.scrub(reason)[:_TEXT_SIZE_MAX], topic]
        if self._set_notice(self._tables, name, table) and table and state != "copying":
            _log.warning("connector %s: %s", self.connector.name, table_text(*table[:3]))

    def _set_notice(self, notices: dict[str, Any], key: str, value: Any) -> bool:
        """Returns whether this has changed the status."""
        if notices.get(key) == value:
            return False
        if value is None:
            del notices[key]
        else:
            notices[key] = value
        self._notices = self._collect_notices()
        self._on_report(**self._notices)
        return True

    def _collect_notices(self) -> dict[str, Any]:
        warnings = list(self._warnings.values())
        if (more := len(warnings) - _WARNINGS_MAX) > 0:
            warnings[_WARNINGS_MAX:] = [f"the log has {count(more, 'more warning')}"]
        return {
            "warning": "; ".join(warnings) or None,
            "warning_count": len(self._warnings),
            "tables": sorted(self._tables.values(), key=lambda it: (TABLE_STATES.index(it[1]), not it[3]))[
                :_TABLES_MAX
            ],
            "table_counts": dict(collections.Counter(table[1] for table in self._tables.values())),
        }

    def request(self) -> int | None:
        """The number of a `wait` that is not answered yet. It costs no request.

        The task then notes how far its input goes now, commits all that without delay, and calls `answer`.
        """
        newest = self.catalog.newest_wait(self.connector)
        return newest if newest > self._answered else None

    def answer(self, request: int) -> None:
        self._answered, self.steps.failure = request, None
        self.report(answered=request)

    def sleep(self, seconds: float) -> None:
        run_blocking(self.link.client.sleep(seconds))
