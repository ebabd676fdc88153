"""The statements that write rows into a target's table. The rows travel as one parameter, so they create nothing."""

from __future__ import annotations

import contextlib
import math
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

import psycopg

from ottla._common.clock import monotonic
from ottla.connectors.postgres.layout import Layout
from ottla.connectors.postgres.session import Session
from ottla.connectors.target import Refused
from ottla.sql.database import quote
from ottla.sql.runtime.pipeline import Paused

REFUSALS = psycopg.DataError, psycopg.IntegrityError, psycopg.errors.ProgramLimitExceeded

_CONFLICTS = psycopg.errors.UniqueViolation, psycopg.errors.ExclusionViolation
_STATEMENT_ROWS_MAX = 5000
_SEARCH_SECONDS, _SEARCH_STATEMENTS_MAX = 1, 2000  # in one transaction, after the first row that fails
_SAMPLE_ROWS = 20


class Change(NamedTuple):
    data: str  # a JSON object with Postgres's text of each value
    is_deleted: bool
    row: int | None  # its index in the step. None for a row that has waited


def parameter(changes: Sequence[Change]) -> list[str]:
    return [f"[{','.join(change.data for change in changes)}]"]


def pieces(changes: Sequence[Change]) -> Iterator[Sequence[Change]]:
    return (changes[at : at + _STATEMENT_ROWS_MAX] for at in range(0, len(changes), _STATEMENT_ROWS_MAX))


class Writer:
    """Writes these columns of a table.

    records   a subquery for the rows of `parameter`, named r. Its column _ottla_n numbers them from 0
    matches   the condition that a row t of the table has the key of r
    """

    def __init__(self, session: Session, layout: Layout, names: Sequence[str], key: Sequence[str]) -> None:
        self.session, self.layout, self.names, self.key = session, layout, names, key
        texts = ", ".join(f"{quote(name)} text" for name in names)
        values = ", ".join(f"c{at}::{layout.columns[name]['type']} AS {quote(name)}" for at, name in enumerate(names))
        self.records = (
            f"(SELECT n - 1 AS _ottla_n, {values} FROM ROWS FROM (json_to_recordset($1::json) AS ({texts})) "
            f"WITH ORDINALITY AS given ({', '.join(f'c{at}' for at in range(len(names)))}, n)) AS r"
        )
        self.matches = " AND ".join(f"t.{name} = r.{name}" for name in map(quote, key))

    def run(self, sql: str, changes: Sequence[Change]) -> None:
        self.session.execute(sql, parameters=parameter(changes))

    def write(self, changes: Sequence[Change]) -> None:
        """The deletes go first, because they may free a unique value."""
        for piece in pieces([change for change in changes if change.is_deleted]):
            self.delete(piece)
        for piece in pieces([change for change in changes if not change.is_deleted]):
            self.upsert(piece)

    def delete(self, changes: Sequence[Change]) -> None:
        self.run(f"DELETE FROM {self.layout.only} AS t USING {self.records} WHERE {self.matches}", changes)

    def upsert(self, changes: Sequence[Change]) -> None:
        """Writes the rows in their order. Without a key it inserts them."""
        names = ", ".join(map(quote, self.names))
        sql = f"INSERT INTO {self.layout.table} ({names}) OVERRIDING SYSTEM VALUE SELECT {names} FROM {self.records}"
        if self.key:
            updates = ", ".join(f"{quote(it)} = excluded.{quote(it)}" for it in self.names if it not in self.key)
            action = f"UPDATE SET {updates}" if updates else "NOTHING"
            sql += f" ON CONFLICT ({', '.join(map(quote, self.key))}) DO {action}"
        self.run(sql, changes)

    def convert(self, changes: Sequence[Change]) -> None:
        """Raises if a text is no value of its column's type."""
        self.run(f"SELECT count(r::text) FROM {self.records}", changes)


@contextlib.contextmanager
def savepoint(session: Session) -> Iterator[None]:
    session.execute("SAVEPOINT attempt")
    try:
        yield
    except REFUSALS:
        session.execute("ROLLBACK TO attempt; RELEASE attempt")
        raise
    session.execute("RELEASE attempt")


class Search:
    """Writes the rows that Postgres takes, and finds the others by halving. It is bounded, because it holds locks.

    waiting   the rows of a table that may succeed later, each with the reason
    """

    def __init__(self, session: Session, *, has_key: bool, stops: bool) -> None:
        self._session, self._has_key, self._stops = session, has_key, stops
        self.waiting: dict[Change, str] = {}
        self._refused: dict[int, str] = {}
        self._deadline, self._statements = math.inf, 0

    def write(self, changes: Sequence[Change], write: Callable[[Sequence[Change]], None]) -> None:
        """Raises Refused with the refused rows that it has found in its time, which may not be all."""
        at, size = 0, _STATEMENT_ROWS_MAX
        while at < len(changes) and (size == _STATEMENT_ROWS_MAX or not self.is_over()):
            piece = changes[at : at + size]
            if self._attempt(piece, write):
                at, size = at + len(piece), min(2 * size, _STATEMENT_ROWS_MAX)
            elif len(piece) > 1:
                size = len(piece) // 2
            else:
                at, size = at + 1, 1
        rest = changes[at:]
        if self._refused:
            if len(self._refused) == at and len(changes) > _SAMPLE_ROWS and not self._stops:
                self._check_sample(rest, write)
            raise Refused(self._refused)
        self.waiting.update(dict.fromkeys(rest, "too many rows before it have failed"))

    def is_over(self) -> bool:
        is_enough = self._stops and bool(self._refused)
        return is_enough or monotonic() > self._deadline or self._statements >= _SEARCH_STATEMENTS_MAX

    def _attempt(self, piece: Sequence[Change], write: Callable[[Sequence[Change]], None]) -> bool:
        if self._deadline < math.inf:
            self._statements += 1
        try:
            with savepoint(self._session):
                write(piece)
        except REFUSALS as error:
            if len(piece) == 1:
                self._note(piece[0], error)
            return False
        return True

    def _note(self, change: Change, error: psycopg.Error) -> None:
        self._deadline = min(self._deadline, monotonic() + _SEARCH_SECONDS)
        reason = str(error.diag.message_primary)
        if isinstance(error, psycopg.errors.UntranslatableCharacter) and error.diag.message_detail:
            reason = error.diag.message_detail
        if change.row is None or (self._has_key and not change.is_deleted and isinstance(error, _CONFLICTS)):
            self.waiting[change] = reason
        else:
            self._refused[change.row] = f"Postgres refuses it: {reason}"

    def _check_sample(self, rest: Sequence[Change], write: Callable[[Sequence[Change]], None]) -> None:
        """If the table takes no row at all, it is at fault, and the rows must not become dead letters."""
        sample = rest[:: max(1, len(rest) // _SAMPLE_ROWS)]
        if sample and not any(self._attempt([change], write) for change in sample):
            raise Paused(
                f"the target refuses all {len(self._refused)} rows that the sink has tried of a step: "
                f"{next(iter(self._refused.values()))}. Fix that, and RESUME"
            )
