"""The steps that compare one table with one target. The caller lets the connectors catch up between them."""

from __future__ import annotations

import dataclasses
import shlex
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from ottla._common.clock import monotonic
from ottla.connectors.connections import target_table
from ottla.connectors.endpoint import Endpoint, Unavailable
from ottla.connectors.postgres.tables import STREAM_COLUMNS
from ottla.connectors.run import recopy_text
from ottla.connectors.verification import targets, values
from ottla.connectors.verification.database import Database, Table
from ottla.connectors.verification.result import TableVerification, Verdict
from ottla.connectors.verification.rows import AFTER_LOOKUP, BEFORE_LOOKUP, BEFORE_TARGET, Rows
from ottla.sql import database
from ottla.sql.context import Context
from ottla.sql.model import Column, Relation, SourceTable
from ottla.sql.runtime.catalog import Connector
from ottla.sql.runtime.feed import Bounds
from ottla.sql.runtime.pipeline import Paused
from ottla.sql.serialization import formats
from ottla.sql.serialization.decoding import Decoder

_DELETED, _OFFSET = Column("_deleted", "BOOLEAN"), Column("_offset", "BIGINT")
_CHANGE = STREAM_COLUMNS[1:]  # _diff and _generation, of a table without a key
_POLL_SECONDS = 0.25
_TICK_ROWS = 5000
_NOT_COPIED = "the source does not copy them"


class Pair(NamedTuple):
    """A table, and the connectors that lead from it to a target."""

    source: Connector
    table: SourceTable
    sink: Connector
    endpoint: Endpoint  # of this table's target
    name: str  # of the table, and of the sink if several copy it


class Tools(NamedTuple):
    """What all comparisons share. `tick` takes the progress, and raises if they must stop."""

    context: Context
    source: Database
    target: Database | None  # unless the target is a folder
    db: database.Connection
    directory: str
    timeout: float
    tick: Callable[[str], None]


class Comparison:
    """Any step may raise. `Unavailable` says that another attempt may succeed."""

    def __init__(self, tools: Tools, pair: Pair, number: int) -> None:
        self._tools, self.pair = tools, pair
        self.table, self._relation, _ = self._described = self._describe()
        given, declared = pair.table, dict(self._relation.columns)
        self._names = {  # in the topic, by the name in the database
            name: column
            for name in self.table.types
            if (column := given.rename.get(name, name)) in declared and name not in given.exclude
        }
        self._key = [name for column in self._relation.key for name in self._names if self._names[name] == column]
        if len(self._key) < len(self._relation.key):
            raise Paused(f"its topic has the key {', '.join(self._relation.key)}, which the table lacks")
        self._columns = [Column(column, declared[column]) for column in self._names.values()]
        self._arrays = [name for name, column in self._names.items() if declared[column].endswith("[]")]
        normalizers = [
            values.normalizer(
                declared[column], is_converted=name in dict(given.types), has_one_null=pair.endpoint.system == "jsonl"
            )
            for name, column in self._names.items()
        ]
        self._rows = Rows(tools.db, tools.directory, f"table{number}", list(self._names), normalizers, self._key)
        self._marks: list[Bounds] = []  # of the topic, where each phase begins
        self._count, self._doubt = 0, ""
        self.needs_lookup = False

    def close(self) -> None:
        self._rows.close()

    def _describe(self) -> tuple[Table, Relation, int]:
        """The last item is the revision of the sink, which may have emptied its target in a new one."""
        given, catalog = self.pair.table, self._tools.context.catalog
        if (table := self._tools.source.describe(given.schema, given.name)) is None:
            raise Unavailable("the database has no such table")
        catalog.refresh()
        if (declared := catalog.get(given.topic)) is None:
            raise Unavailable(f"its source has not declared topic {given.topic} yet")
        return table, declared.relation, (catalog.current(self.pair.sink) or self.pair.sink).revision

    def mark(self) -> Mapping[int, int]:
        """Begins the next phase. A commit returns before its markers are written, so these are the high watermarks."""
        topic = self.pair.table.topic
        bounds = self._tools.context.link.bounds([topic]).get(topic)
        if bounds is None or any(it.topic.id != bounds.topic.id for it in self._marks):
            raise Unavailable(f"topic {topic} is not available, or was created again")
        self._marks.append(bounds)
        return bounds.ends

    def read_database(self) -> None:
        self.mark()
        rows = self._tools.source.rows(self.table, list(self._names), self._key, self._arrays)
        self._count = self._rows.add("source", ((row, False, 0, 0) for row in self._ticking(rows, "the database")))

    def read_target(self, doubt: str) -> None:
        """`doubt` says why the target may lack changes from before `read_database`, if it may."""
        count = self._rows.add("target", self._ticking(self._target_rows(), "the target"))
        if (connection := self.pair.sink.connection) and self._count and not count and not doubt:
            raise Paused(
                f"{self.pair.endpoint.location} has no rows of it. Is that the URL of connection {connection}?"
            )
        has_suspects, skips_columns = self._rows.find_suspects() > 0, len(self._names) < len(self.table.types)
        if (has_suspects or skips_columns) and self._describe() != self._described:
            raise Unavailable("it or its sink was altered during the comparison")
        if not has_suspects:
            return
        if doubt:
            self._doubt = doubt
            return self._rows.doubt_all()
        self.mark()
        self._read_topic(BEFORE_TARGET)
        self._read_topic(BEFORE_LOOKUP)
        self.needs_lookup = self._rows.doubt_changed() > 0
        if self.needs_lookup:
            keys = self._rows.doubted_keys()
            rows = self._tools.source.lookup(self.table, list(self._names), self._key, self._arrays, keys)
            self._rows.add("lookup", ((row, False, 0, 0) for row in self._ticking(rows, "the database")))

    def check_lookup(self, doubt: str) -> None:
        """`doubt` says why the topic may lack changes from before the lookup, if it may."""
        self._doubt = doubt
        self.mark()
        self._read_topic(AFTER_LOOKUP)
        self._rows.clear_changed()

    def _ticking[T](self, rows: Iterable[T], place: str) -> Iterator[T]:
        for count, row in enumerate(rows):
            if count % _TICK_ROWS == 0:
                self._tools.tick(f"reading {self.pair.name} in {place}" + (f": {count:,} rows" if count else ""))
            yield row

    def _target_rows(self) -> Iterator[tuple[Sequence[Any], bool, int, int]]:
        tools, pair = self._tools, self.pair
        if not self._key:
            more: Sequence[Column] = _CHANGE
        else:
            more = () if pair.endpoint.driver("sink").MERGES else (_DELETED, _OFFSET)
        columns = [*self._columns, *more]
        if tools.target is None:
            rows = targets.read_folder(tools.db, pair.endpoint, columns)
        else:
            table = target_table(pair.sink, pair.table.topic)
            rows = targets.read_postgres(tools.target, *table, columns, self._relation.key)
        if not self._key:
            return map(_counted, rows)
        if more:
            return ((row, row[-2] == "true", _integer(row[-1]), 0) for row in rows)
        return ((row, False, 0, 0) for row in rows)

    def _read_topic(self, phase: int) -> None:
        rows = self._ticking(self._records(self._marks[phase].ends, self._marks[phase + 1].ends), "the topic")
        if self._key:
            self._rows.add("topic", ((row, row[-2] == "true", _integer(row[-1]), phase) for row in rows))
        else:
            self._rows.add("topic", map(_counted, rows))

    def _records(self, starts: Mapping[int, int], ends: Mapping[int, int]) -> Iterator[Sequence[Any]]:
        tools, topic = self._tools, self._relation.topic
        limits = {(topic, at): end for at, end in ends.items() if starts.get(at, 0) < end}
        if not limits:
            return
        columns = [*self._columns, *((_DELETED, _OFFSET) if self._key else _CHANGE)]
        codec = formats.Codec(tools.context.link, self._relation)
        decoder = Decoder(self._relation, [name for name, _ in self._relation.columns])
        with tools.context.link.consumer(auto_ack=False) as consumer, tools.db.cursor() as db:
            consumer.assign(limits)
            for partition in limits:
                consumer.seek(partition, starts.get(partition[1], 0))
            deadline = monotonic() + tools.timeout
            while any(consumer.position(partition) < end for partition, end in limits.items()):
                tools.tick(f"reading {self.pair.name} in the topic")
                if monotonic() > deadline:
                    raise Unavailable(f"an open transaction hides the end of topic {topic}")
                for records in consumer.poll_arrow(_POLL_SECONDS, ends=limits).topics.values():
                    yield from targets.texts(db, decoder.rows(db, codec.prepare(records), "records"), columns)
                    deadline = monotonic() + tools.timeout

    def result(self, limit: int, *, is_declared: bool) -> TableVerification:
        """`is_declared` says that the source has seen the table's columns, and has declared those that it copies."""
        counts = self._rows.counts()
        counts["extra"] += counts.pop("duplicated", 0)
        skipped = self._skipped_columns(is_declared)
        notes = [f"columns not compared, because {why}: {', '.join(names)}" for why, names in skipped.items()]
        if counts["undecided"]:
            notes.append(self._doubt or "the undecided rows keep changing, and do not match their topic")
        verdict: Verdict = "undecided" if counts["undecided"] or _NOT_COPIED in skipped else "equal"
        found = TableVerification(self.pair.name, verdict, self._count, notes=tuple(notes), **counts)  # type: ignore[arg-type]
        if found.missing or found.extra or found.different:
            found = dataclasses.replace(found, verdict="different", repair=self._repair(found))
        return dataclasses.replace(found, differences=tuple(self._rows.differences(limit)))

    def _skipped_columns(self, is_declared: bool) -> dict[str, list[str]]:
        skipped: dict[str, list[str]] = {}
        for name in (it for it in self.table.types if it not in self._names):
            if name in self.pair.table.exclude:
                why = "the source excludes them"
            elif name in self.table.generated:
                why = "they are generated"
            elif is_declared and any(table.exclude for table in self.pair.source.tables):
                why = "the source excludes them by another name"
            else:
                why = _NOT_COPIED
            skipped.setdefault(why, []).append(name)
        known = {self.pair.table.rename.get(name, name) for name in self.table.types}
        known |= set() if self._key else {name for name, _ in STREAM_COLUMNS}
        if dropped := [name for name, _ in self._relation.columns if name not in known]:
            skipped["the table no longer has them"] = dropped
        return skipped

    def _repair(self, found: TableVerification) -> str:
        """A new copy replaces each row of the topic. Only the sink's own removes a row that the topic never had."""
        connectors = [self.pair.source, self.pair.sink] if found.extra and self._key else [self.pair.source]
        return "ottla sql " + shlex.quote("; ".join(recopy_text(it, self.pair.table.topic) for it in connectors))


def _integer(text: Any) -> int:
    """A row that somebody else has added may lack our columns. It is then newer than all of ours."""
    return (1 << 62) if text is None else int(text)


def _counted(row: Sequence[Any]) -> tuple[Sequence[Any], bool, int, int]:
    """A change of a table without a key. The generation of a row that somebody else has added is unknown."""
    diff, generation = row[-2:]
    return row, False, 1 if diff is None else int(diff), -1 if generation is None else int(generation)
