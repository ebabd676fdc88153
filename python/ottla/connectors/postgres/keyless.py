"""The rows of a table without a key. Its topic is a stream, in which each row adds to or takes from the table's rows.

A generation begins with a copy or a TRUNCATE. The table has each row as often as the sum of its `_diff` in the newest
generation, so the order of the records does not matter.
"""

from __future__ import annotations

import contextlib
import pathlib
import sqlite3
import zlib
from collections.abc import Iterable, Iterator

from ottla.connectors.postgres.pgoutput import NULL
from ottla.connectors.postgres.position import TableState
from ottla.connectors.postgres.records import NEXT_VALUE, Field, row_end
from ottla.connectors.postgres.tables import STREAM_COLUMNS
from ottla.sql.runtime.pipeline import Paused

FIELDS = tuple(Field("", column, column.type) for column in STREAM_COLUMNS)
"""They follow the table's own fields."""

_REPEATS_MAX = 10_000  # more equal rows than these become one record, because they must all be in one step


def end(state: TableState, operation: str, diff: int, lsn: int, time: int) -> bytes:
    """What follows the values of a row."""
    return f"\0,{operation}\0,{diff}\0,{state.generation}".encode() + row_end(operation, lsn, time)


def begin_generation(state: TableState, field_count: int, lsn: int, time: int) -> list[bytes]:
    """Returns the row that ends the former one. A mere counter could repeat itself after a restore of the cluster."""
    former, state.generation = state.generation, max((state.generation or 0) + 1, time)
    nulls = NEXT_VALUE.join(NULL for _ in range(field_count - len(FIELDS)))
    return [nulls + end(state, "truncate", 0, lsn, time)] if former else []


def rank(row: bytes) -> int:
    """The place of a row in a copy. A column that is added with NULL does not change it."""
    return zlib.crc32((NEXT_VALUE + row).replace(NEXT_VALUE + NULL, b""))


def is_copied(state: TableState, row: bytes) -> bool:
    """Whether a change of this row is to be written. Otherwise the rest of the copy will have its result."""
    if state.copy is None or state.copy.after is None:
        return bool(state.generation)
    return rank(row) <= int(state.copy.after[0])


class Spool:
    """Sorts a copy on the local disk. The database could do that only while it keeps the table locked."""

    def __init__(self, db: sqlite3.Connection, after: list[str] | None) -> None:
        self._db, self._after = db, int(after[0]) if after else -1
        db.executescript("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; CREATE TABLE rows (rank, row)")

    def add(self, rows: Iterable[bytes]) -> None:
        ranked = ((rank(row), row) for row in rows)
        self._db.executemany("INSERT INTO rows VALUES (?, ?)", (it for it in ranked if it[0] > self._after))

    def sorted(self) -> Iterator[tuple[int, bytes, int]]:
        """The rank, the values and the `_diff` of each record."""
        for place, row, count in self._db.execute("SELECT rank, row, count(*) FROM rows GROUP BY 1, 2 ORDER BY 1, 2"):
            if count > _REPEATS_MAX:
                yield place, row, count
            else:
                yield from ((place, row, 1) for _ in range(count))


@contextlib.contextmanager
def spool(directory: pathlib.Path, after: list[str] | None) -> Iterator[Spool]:
    file = directory / "copy.sqlite"
    try:
        with contextlib.closing(sqlite3.connect(file)) as db:
            yield Spool(db, after)
    except sqlite3.Error as error:
        raise Paused(f"its copy cannot be sorted in {directory}: {error}. Set TMPDIR to a larger disk") from None
    finally:
        file.unlink(missing_ok=True)
