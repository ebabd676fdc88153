"""Copies tables in the order of their keys, from a snapshot that fits the position of the stream."""

from __future__ import annotations

import pathlib
import re
import time
from collections.abc import Callable, Iterator

from ottla._common.clock import monotonic
from ottla.connectors.postgres import keyless
from ottla.connectors.postgres.pgoutput import NULL
from ottla.connectors.postgres.position import WHOLE, Copy, Sweep
from ottla.connectors.postgres.records import NEXT_VALUE, row_end
from ottla.connectors.postgres.session import TICK_SECONDS, Session, is_later, lsn_number
from ottla.connectors.postgres.tables import Inspector
from ottla.connectors.postgres.topics import STEP_SIZE_MAX, Batch, Topic, Writer
from ottla.sql.database import literal, quote
from ottla.sql.model import SECOND

_SNAPSHOT_SECONDS_MAX = 300  # a snapshot holds back VACUUM, and the stream with its WAL
_FIRST_STEP_ROWS = 100  # they show how large the rows are
_PAGES = 2048  # of a table without a key, in one SELECT
_ESCAPES = {b"N": NULL, b"b": b"\b", b"f": b"\f", b"n": b"\n", b"r": b"\r", b"t": b"\t", b"v": b"\v", b"\\": b"\\"}
_BACKSLASH = b"\0\0"


def _unescaped(text: bytes) -> bytes:
    """Undoes the escapes of COPY's text format."""
    if b"\\" not in text:
        return text
    text = text.replace(b"\\\\", _BACKSLASH)
    for letter in set(re.findall(rb"\\(.)", text)):
        text = text.replace(b"\\" + letter, _ESCAPES[letter])
    return text.replace(_BACKSLASH, b"\\")


class Snapshot:
    """A transaction that sees exactly the commits before `lsn`. It needs a replication session of its own."""

    def __init__(self, session: Session, name: str, directory: pathlib.Path, on_wait: Callable[[], None]) -> None:
        self._session, self._directory, slot = session, directory, f"{name}_{session.pid}"
        session.execute("BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ")
        created = session.execute(f"CREATE_REPLICATION_SLOT {slot} TEMPORARY LOGICAL pgoutput USE_SNAPSHOT", on_wait)
        session.execute(f"DROP_REPLICATION_SLOT {slot}")
        session.execute("SAVEPOINT unlocked")
        self.lsn, self._time = lsn_number(created[1]), round(time.time() * SECOND)
        self._deadline = monotonic() + _SNAPSHOT_SECONDS_MAX
        self._limit = 0  # the rows of the next SELECT

    def copy(self, topic: Topic, inspector: Inspector, writer: Writer, report: Callable[[str], None]) -> bool:
        """Continues the topic's copy. The stream must be at `lsn`. Returns False if the rest needs a new snapshot."""
        self._limit = _FIRST_STEP_ROWS
        if topic.is_stream:
            return self._copy_stream(topic, inspector, writer, report)
        while (copy := topic.state.copy) is not None:
            if not self._lock(topic, inspector, report):
                return False
            table = now = topic.table
            if copy.parts[0] == WHOLE and copy.after is None:
                ends = topic.output.ends()
                topic.state.sweep = Sweep(ends, self.lsn, self._time) if any(ends.values()) else None
            self._limit = min(self._limit, writer.rows_max)
            for lines, is_last in self._steps(self._select(topic, copy)):
                writer.commit([self._advance(topic, copy, lines, is_last)])
                of = f" of about {now.estimate:,}" if now.estimate > copy.count and copy.parts[:1] == [WHOLE] else ""
                report(f"copying {table.name}: {copy.count:,}{of} rows")
                if monotonic() > self._deadline or topic.is_paused:
                    return False
        return True

    def _lock(self, topic: Topic, inspector: Inspector, report: Callable[[str], None]) -> bool:
        """Returns whether the table is still as the position describes it."""
        table = topic.table
        waiting = f"waiting for a lock on {table.name}"
        self._session.execute(f"LOCK TABLE {table.only} IN ACCESS SHARE MODE", lambda: report(waiting))
        now = inspector.tables([table.given]).get(table.given.topic)
        if now is None or now.facts != topic.state.facts:  # a rewritten table looks empty in an older snapshot
            return False
        topic.table = now
        return True

    def _copy_stream(self, topic: Topic, inspector: Inspector, writer: Writer, report: Callable[[str], None]) -> bool:
        """Without a key, it reads the whole table, and then writes the remaining rows in the order of their ranks."""
        state, copy = topic.state, topic.state.copy
        assert copy is not None
        with keyless.spool(self._directory, copy.after) as spool:
            if not self._read_pages(topic, inspector, spool, report):
                return False
            batch, is_open = Batch(topic, topic.fields()), True
            if copy.after is None:
                batch.rows, copy.count = keyless.begin_generation(state, len(batch.fields), self.lsn, self._time), 0
            last = size = 0
            for rank, row, diff in spool.sorted():
                if size and rank != last and (len(batch.rows) >= writer.rows_max or size >= STEP_SIZE_MAX):
                    copy.after, copy.count, copy.forgives = [str(last)], copy.count + len(batch.rows), False
                    writer.commit([batch])
                    if topic.is_paused:
                        return False
                    report(f"copying {topic.table.name}: {copy.count:,} rows")
                    batch, size = Batch(topic, batch.fields), 0
                    if is_open and monotonic() > self._deadline:
                        self._session.execute("ROLLBACK")
                        is_open = False
                batch.rows.append(row + keyless.end(state, "copy", diff, self.lsn, self._time))
                last, size = rank, size + len(batch.rows[-1])
            state.copy = None
            writer.commit([batch])
        return is_open and monotonic() <= self._deadline

    def _read_pages(
        self, topic: Topic, inspector: Inspector, spool: keyless.Spool, report: Callable[[str], None]
    ) -> bool:
        """A row that the snapshot sees keeps its page, unless the table is rewritten."""
        first, count = 0, None
        while count is None or first < count:
            if not self._lock(topic, inspector, report):
                return False
            table = topic.table
            if count is None:
                pages = f"SELECT pg_relation_size({table.oid}) / current_setting('block_size')::int"
                count = int(self._session.execute(pages)[0])
            columns = ", ".join(quote(it["name"]) for it in table.copied)
            where = f"ctid >= '({first},0)' AND ctid < '({first + _PAGES},0)'"
            for lines, _ in self._steps(f"SELECT {columns} FROM {table.only} WHERE {where}"):
                spool.add(_unescaped(line[:-1].replace(b"\t", NEXT_VALUE)) for line in lines)
            first += _PAGES
            report(f"reading {table.name}: {min(first, count):,} of {count:,} pages")
        return True

    def _select(self, topic: Topic, copy: Copy) -> str:
        """The limit makes it use the index. Without the key's own operators, > could differ from ORDER BY."""
        table = topic.table
        conditions, key = [self._unstreamed(topic, copy.parts[0])], table.key_attributes
        if copy.parts[0] != WHOLE:  # the user may have no right on the partition itself
            conditions += filter(None, self._session.execute(f"SELECT pg_get_partition_constraintdef({copy.parts[0]})"))
        if copy.after is not None:
            columns = ", ".join(f"{quote(it['name'])}::{it['found'].sql}" for it in key)
            conditions.append(f"({columns}) > ({', '.join(map(literal, copy.after))})")
        self._session.execute(f"SET LOCAL search_path = {', '.join(['pg_catalog', *table.schemas])}")
        columns, order = (", ".join(quote(it["name"]) for it in chosen) for chosen in (table.copied, key))
        where = " AND ".join(f"({condition})" for condition in conditions)
        return f"SELECT {columns} FROM {table.only} WHERE {where} ORDER BY {order} LIMIT {self._limit}"

    def _unstreamed(self, topic: Topic, part: int) -> str:
        """The condition for the rows of an attached partition that the stream has not had.

        Once the ids have wrapped around, an old row may have the id of a recent transaction. The stream of version 14
        may lack changes of such a partition.
        """
        attachments = topic.table.attachments(part)
        xids = [xid for xid in topic.streamed.get(part, ()) if all(is_later(xid, it) for it in attachments)]
        if not xids or self._session.version == 14:
            return "true"
        has_wrapped = f"pg_snapshot_xmax(pg_current_snapshot()) >= '{2**32}'"
        return f"{has_wrapped} OR xmin::text::int8 NOT IN (SELECT unnest('{{{','.join(map(str, xids))}}}'::int8[]))"

    def _steps(self, select: str) -> Iterator[tuple[list[bytes], bool]]:
        """The lines of each step, and whether the part ends with them. The table is unlocked before the last ones.

        The limit aims at half the size of a step, so that a SELECT rarely keeps its lock during a commit.
        """
        self._session.execute(f"COPY ({select}) TO STDOUT")
        lines: list[bytes] = []
        count = size = sent = 0
        while True:
            received, has_ended = self._session.receive()
            lines += received
            count, size = count + len(received), size + sum(map(len, received))
            if has_ended:
                self._session.execute("ROLLBACK TO unlocked")
                is_last = count < self._limit
                self._limit = count * STEP_SIZE_MAX // (2 * size + 1) + 1
                yield lines, is_last
                return
            if size - sent >= STEP_SIZE_MAX:
                yield lines, False
                lines.clear()
                sent = size
            elif not received:
                self._session.wait(TICK_SECONDS)

    def _advance(self, topic: Topic, copy: Copy, lines: list[bytes], is_last: bool) -> Batch:
        """Moves the copy past these lines, and returns them as rows."""
        copy.count, copy.forgives = copy.count + len(lines), False
        if is_last:
            copy.parts, copy.after = copy.parts[1:], None
            topic.state.copy = copy if copy.parts else None
        elif lines:
            values = dict(zip((it["name"] for it in topic.table.copied), lines[-1][:-1].split(b"\t")))
            copy.after = [_unescaped(values[it["name"]]).decode() for it in topic.table.key_attributes]
        end, batch = row_end("copy", self.lsn, self._time), Batch(topic, topic.fields())
        for first in range(0, len(lines), 100):  # many at once are faster, and few of the largest fit in memory
            text = b"".join(lines[first : first + 100])
            batch.rows.append(_unescaped(text.replace(b"\t", NEXT_VALUE).replace(b"\n", end)))
        return batch
