"""Compares tables in rounds. In each, it reads the database, lets the connectors catch up, and reads the target."""

from __future__ import annotations

import collections
import contextlib
import math
import tempfile
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

import psycopg

from ottla._common.clock import monotonic
from ottla._display.render import count
from ottla.connectors.endpoint import Endpoint, Unavailable
from ottla.connectors.verification import catching_up, pairs
from ottla.connectors.verification.catching_up import CatchUp
from ottla.connectors.verification.comparison import Comparison, Pair, Tools
from ottla.connectors.verification.database import Database
from ottla.connectors.verification.result import TableVerification, Verification
from ottla.errors import ClosedError, SqlError
from ottla.sql import database, pull
from ottla.sql.context import Context
from ottla.sql.runtime.catalog import Connector
from ottla.sql.runtime.pipeline import Paused
from ottla.sql.runtime.task import dead_letter_topic

_ATTEMPTS = 3  # for a table that is altered, or whose changing rows do not match
_ROUND_SECONDS = 60  # of reading the database. A round ends after the table that exceeds this
_MEMORY_MAX = 512 << 20  # of DuckDB, which spills the rest
_NOTE_SIZE_MAX = 1000
LIMIT_MAX = 100_000


def verify(
    context: Context,
    source_url: str,
    target_url: str,
    names: Sequence[str],
    *,
    sink: str | None,
    limit: int,
    timeout: float | None,
    on_progress: Callable[[str], None] | None = None,
) -> Verification:
    """See `Connection.verify`."""
    if not all(isinstance(it, str) for it in (source_url, target_url, *names)):
        raise TypeError("expects the URL of a database, the URL of a target, and then the names of tables")
    if not 0 <= limit <= LIMIT_MAX:
        raise ValueError(f"limit must be from 0 to {LIMIT_MAX}, not {limit}")
    if not source_url.startswith(("postgresql://", "postgres://")):
        raise SqlError("the first URL is that of the source's database, and begins with postgresql://")
    try:
        source, target = Endpoint.of("source", source_url), Endpoint.of("sink", target_url)
    except ValueError as error:
        raise SqlError(str(error)) from None
    target.driver("sink")

    def tick(progress: str) -> None:
        context.link.check()
        pull.check_cancellation()
        if on_progress is not None:
            on_progress(progress)

    def scrub(text: str) -> str:
        return source.scrub(target.scrub(text))

    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="ottla-verify-"))
        db = stack.enter_context(database.connect(directory=directory, memory_limit=_MEMORY_MAX, sql=""))
        db_source = stack.enter_context(contextlib.closing(Database(source)))
        db_target = stack.enter_context(contextlib.closing(Database(target))) if target.system == "postgresql" else None
        tools = Tools(context, db_source, db_target, db, directory, math.inf if timeout is None else timeout, tick)
        try:
            if db_source.is_standby():
                raise SqlError(f"{source.location} is a standby, whose rows may be older; use the primary")
            context.catalog.refresh()
            sources = _start(tools, pairs.find_sources(context, source, db_source.slots()))
            chosen, skipped, notes = pairs.select(
                context, sources, pairs.find_pairs(context, sources, target, sink), names
            )
        except SqlError as error:
            raise SqlError(scrub(error.reason)) from None
        except (Paused, psycopg.Error) as error:
            raise SqlError(scrub(str(error).strip())) from None
        results = sorted([*_compare(tools, chosen, limit, scrub), *skipped], key=lambda it: it.name)
        return Verification(tuple(results), (*notes, *_notes(tools, chosen)))


def _start(tools: Tools, sources: Sequence[Connector]) -> list[Connector]:
    """Lets the sources declare their new tables and columns, and returns their present definitions."""
    return [catching_up.ask(tools, source, ()).connector for source in sources]


def _compare(
    tools: Tools, chosen: Sequence[Pair], limit: int, scrub: Callable[[str], str]
) -> Iterator[TableVerification]:
    left, attempts = collections.deque(chosen), collections.Counter[int]()
    while left:
        with contextlib.closing(_Round(tools, scrub)) as round:
            outcomes = round.run(left, limit)
        for pair, result, may_change in outcomes:
            attempts[id(pair)] += 1
            if may_change and attempts[id(pair)] < _ATTEMPTS:
                left.append(pair)
            else:
                yield result


def _notes(tools: Tools, chosen: Sequence[Pair]) -> Iterator[str]:
    for connector in {it.id: it for pair in chosen for it in (pair.source, pair.sink)}.values():
        answer, name = catching_up.look(tools, connector), f"{connector.kind} {connector.name}"
        if answer.is_idle:
            yield f"{name} is {answer.state}"
        if bad := sum(task.bad for task in answer.tasks):
            topic = dead_letter_topic(connector)
            yield f"{name} has skipped {count(bad, 'bad row')}, which a new copy may skip again; see topic {topic}"


class _Outcome(NamedTuple):
    pair: Pair
    result: TableVerification
    may_change: bool  # another attempt could decide it


class _Round:
    """Compares some tables together, so that the connectors catch up once for all of them."""

    def __init__(self, tools: Tools, scrub: Callable[[str], str]) -> None:
        self._tools, self._scrub = tools, scrub
        self._opened: list[Comparison] = []
        self._active: list[Comparison] = []
        self._outcomes: list[_Outcome] = []

    def close(self) -> None:
        for comparison in self._opened:
            comparison.close()

    def run(self, left: collections.deque[Pair], limit: int) -> list[_Outcome]:
        """Takes its tables from `left`."""
        tools, end = self._tools, monotonic() + _ROUND_SECONDS
        while left and monotonic() < end:
            with self._alone(pair := left.popleft()):
                self._begin(pair)
        sources = CatchUp(tools, {it: it.pair.source for it in self._active})
        doubts = self._each(sources.source_doubt)
        ends = self._each(Comparison.mark)
        sinks = CatchUp(tools, {it: it.pair.sink for it in self._active})
        doubts = self._each(lambda it: doubts[it] or sinks.sink_doubt(it, ends[it]))
        self._each(lambda it: it.read_target(doubts[it]))
        again = CatchUp(tools, {it: it.pair.source for it in self._active if it.needs_lookup})
        self._each(lambda it: it.check_lookup(again.source_doubt(it)) if it.needs_lookup else None)
        results = self._each(lambda it: it.result(limit, is_declared=sources.answer(it).has_caught_up))
        for comparison, result in results.items():
            may_change = result.verdict == "undecided" and not doubts[comparison]
            self._outcomes.append(_Outcome(comparison.pair, result, may_change))
        return self._outcomes

    def _begin(self, pair: Pair) -> None:
        catching_up.look(self._tools, pair.source).check_table(pair.table.topic, ["paused", "left_out"])
        catching_up.look(self._tools, pair.sink).check_table(pair.table.topic, ["paused"])
        self._opened.append(comparison := Comparison(self._tools, pair, len(self._opened)))
        comparison.read_database()
        self._active.append(comparison)

    def _each[T](self, step: Callable[[Comparison], T]) -> dict[Comparison, T]:
        results = {}
        for comparison in self._active:
            with self._alone(comparison.pair):
                results[comparison] = step(comparison)
        self._active = list(results)
        return results

    @contextlib.contextmanager
    def _alone(self, pair: Pair) -> Iterator[None]:
        """A table that cannot be compared does not stop the others."""
        try:
            yield
        except ClosedError:
            raise
        except Exception as error:
            text = str(error) if isinstance(error, (Paused, Unavailable)) else f"{type(error).__name__}: {error}"
            note = self._scrub(f"not compared: {text.strip()}")[:_NOTE_SIZE_MAX]
            result = TableVerification(pair.name, "undecided", notes=(note,))
            self._outcomes.append(_Outcome(pair, result, may_change=not isinstance(error, Paused)))
