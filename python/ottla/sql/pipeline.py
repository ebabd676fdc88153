"""Runs a plan: batches of records and the time go in, and records come out. It has no client, thread or clock."""

from __future__ import annotations

import dataclasses
import functools
import hashlib
import os
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import duckdb

from ottla.sql import database
from ottla.sql.database import literal, quote
from ottla.sql.decoding import Decoder
from ottla.sql.model import KEY_BYTES, SECOND
from ottla.sql.plan import Plan
from ottla.sql.rules import stage as rules
from ottla.sql.rules.source import RECORD_COLUMNS, Source
from ottla.sql.rules.stage import duration_text, listed, time_text
from ottla.sql.store import Store
from ottla.sql.syntax import reason_of
from ottla.sql.watermarks import NEVER, Partition, Watermarks

Skipped = Sequence[tuple[str, int, int]]  # source, partition and offset

_CULPRITS_MAX = 100  # a step ends after this many records that raise, since finding each takes several tries
_MEASURE_EVERY = 1000  # records after which the size of the state is measured again
_RUN_RECORDS = 256  # only if so many successive records span more than the grace, each is checked for lateness
_REASON_SIZE_MAX = 1000  # characters in a dead letter's header
_SNAPSHOT_FILE = "state.duckdb"
_MACHINE_ERRORS = (duckdb.OutOfMemoryException, duckdb.IOException, duckdb.InternalException, duckdb.FatalException)


class Paused(Exception):
    """The query cannot go on. The message says why, and what would help."""


@dataclasses.dataclass
class Step:
    """What one transaction writes. The Arrow streams are valid until the next step.

    offsets   the next offsets of the partitions that had records
    skipped   the records whose expressions raised; a replay must leave them out
    is_last   the batches are used up
    """

    output: Any = None
    output_count: int = 0
    dead_letters: dict[str, Any] = dataclasses.field(default_factory=dict)
    offsets: dict[Partition, int] = dataclasses.field(default_factory=dict)
    lifts: dict[Partition, int] = dataclasses.field(default_factory=dict)
    skipped: list[tuple[str, int, int]] = dataclasses.field(default_factory=list)
    late: int = 0
    bad: int = 0
    is_last: bool = True


class _Part(NamedTuple):
    """Some records of a source's batch, by their rows in its table."""

    source: Source
    start: int
    end: int


class Pipeline:
    """A step is committed in DuckDB when it is yielded. If its Kafka transaction fails, the pipeline is useless.

    partitions   of each source, by its name
    directory    the only one that its SQL can reach; it spills there
    encode       makes the query for the output from a subquery of `Plan.output`
    """

    def __init__(
        self,
        plan: Plan,
        partitions: Mapping[str, Collection[int]],
        directory: str,
        encode: Callable[[str], str] | None = None,
    ) -> None:
        self.plan = plan
        self._sources = {
            source.relation.name: source for source in sorted(plan.sources, key=lambda source: not source.lookup)
        }
        timed = [
            (name, number) for name, source in self._sources.items() if source.timed for number in partitions[name]
        ]
        self.watermarks = Watermarks(timed, plan.options.idle)
        self._db = database.connect(
            directory=os.fspath(directory), memory_limit=plan.options.memory_limit, sql=plan.text
        )
        self._store = store = Store(self._db)
        self._output = encode(plan.output()) if encode else f"FROM {plan.output()}"
        self._decodes = {name: self._decoding(source) for name, source in self._sources.items()}
        self._views: dict[str, str] = {}
        self._is_first = True
        self._unmeasured = 0  # records
        self._waiting: list[tuple[int, str]] | None = None  # until the next step
        for source in plan.sources:
            types = {
                source.slots[name]: type for name, type in source.types.items() if source.slots[name] in source.needed
            }
            nulls = listed(f"NULL::{type} AS {id}" for id, type in {**types, **RECORD_COLUMNS}.items())
            store.create(f"{source.name}_batch", f"SELECT {nulls}, '' AS _problem, 0::BIGINT AS _time")
            store.create(f"{source.name}_late", "SELECT 0::BIGINT AS _n, 0::BIGINT AS _mark")
            self._show(source, "true", 0)
        try:
            for stage in plan.stages:
                stage.create(store)
            store.create("_output", self._output)
        except duckdb.Error as error:
            raise Paused(f"the query cannot run: {reason_of(error)}") from error

    def close(self) -> None:
        self._db.close()

    # --- Decoding

    @staticmethod
    def _decoding(source: Source) -> tuple[Decoder, str]:
        relation = source.relation
        names = [name for name, id in source.slots.items() if id in source.needed and name not in RECORD_COLUMNS]
        items = [*RECORD_COLUMNS, *(f"{quote(name)} AS {source.slots[name]}" for name in names)]
        problem, time = "_problem", "NULL::BIGINT"
        if source.timed:
            event = relation.event_time
            names += [event] * (event not in names)
            # A tombstone has no value.
            value = f"coalesce({quote(event)}, if(_deleted, _timestamp, NULL)::{source.types[event]})"
            items = [
                f"{value} AS {source.slots[event]}" if item.startswith(f"{quote(event)} AS ") else item
                for item in items
            ]
            time = f"epoch_us({value}::TIMESTAMP)"
            # One record from the future would make all later ones of its partition late.
            ahead = f"its event time is more than {duration_text(relation.ahead_max)} after its timestamp (ahead_max)"
            problem = f"""CASE WHEN _problem NOTNULL THEN _problem
                WHEN {time} ISNULL THEN {literal(f"it has no event time in {relation.timestamp or event}")}
                WHEN {time} > epoch_us(_timestamp) + {relation.ahead_max} THEN {literal(ahead)} END"""
        if source.needs_keys:
            names += [KEY_BYTES] * (KEY_BYTES not in names)
            problem = (
                f"coalesce({problem}, if({KEY_BYTES} ISNULL, 'it has no key, by which tasks split the query', NULL))"
            )
        return Decoder(relation, names), f"{listed(items)}, {problem} AS _problem, {time} AS _time"

    def _show(self, source: Source, condition: str, count: int) -> None:
        """Makes the good records for which the condition holds the ones that the stages see."""
        self._store.counts[source.records] = count
        if self._views.get(source.records) != condition:
            rows = f"SELECT *, rowid AS _n FROM {source.name}_batch WHERE _problem ISNULL AND {condition}"
            self._db.execute(f"CREATE OR REPLACE VIEW {source.records} AS {rows}")
            self._views[source.records] = condition

    def _range(self, part: _Part) -> str:
        is_whole = part.end - part.start == self._store.counts[f"{part.source.name}_batch"]
        return "true" if is_whole else f"rowid BETWEEN {part.start} AND {part.end - 1}"

    # --- Steps

    def run(
        self, batches: Mapping[str, Any], lifts: Mapping[Partition, int] | None = None, replay: Skipped | None = None
    ) -> Iterator[Step]:
        """Runs Arrow batches of records, by the names of their sources, and then lifts partitions.

        That is one step, unless many records raise. With `replay` it writes nothing, and leaves out those records.
        """
        try:
            self._check_size()
            parts = []
            for name, source in self._sources.items():
                if name in batches:
                    decoder, items = self._decodes[name]
                    rows = f"SELECT {items} FROM ({decoder.rows(self._db, batches[name], f'{source.name}_raw')})"
                    parts.append(_Part(source, 0, self._store.put(f"{source.name}_batch", rows)))
                else:
                    self._store.clear(f"{source.name}_batch")
                if positions := [
                    f"({number}, {offset})" for source_name, number, offset in replay or () if source_name == name
                ]:
                    self._reject(source, f"(_partition, _offset) IN ({listed(positions)})", "it raised")
            self._unmeasured += sum(part.end for part in parts)
            is_last = False
            while not is_last:
                step, parts = self._next_step(parts, dict(lifts or {}), replay is not None)
                step.is_last = is_last = not parts
                yield step
        except duckdb.OutOfMemoryException as error:
            raise Paused(f"{self._largest()} needs more than memory_limit; raise it") from error

    def _reject(self, source: Source, condition: str, reason: str) -> list[tuple[str, int, int]]:
        table = f"{source.name}_batch"
        self._db.execute(f"UPDATE {table} SET _problem = $1 WHERE {condition}", [reason])
        return [
            (source.relation.name, *row)
            for row in self._store.fetch(f"SELECT _partition, _offset FROM {table} WHERE {condition}")
        ]

    def _next_step(self, parts: list[_Part], lifts: dict[Partition, int], is_muted: bool) -> tuple[Step, list[_Part]]:
        """Runs all parts, or as many records as it can without too many tries. Returns the rest, too."""
        skipped: list[tuple[str, int, int]] = []
        rest: list[_Part] = []
        while True:
            try:
                step = self._step(parts, {} if rest else lifts, is_muted)
                step.skipped = skipped
                return step, rest
            except _MACHINE_ERRORS:
                raise
            except duckdb.Error as error:
                found: list[tuple[str, int, int]] = []
                for at, part in enumerate(parts if not is_muted and not self._error_alone([]) else ()):
                    for row, reason in self._culprits(
                        part, [earlier for earlier in parts[:at] if earlier.source.lookup]
                    ):
                        found += self._reject(part.source, f"rowid = {row}", reason)
                        if len(found) == _CULPRITS_MAX or self.plan.options.on_error == "stop":
                            rest = [part._replace(start=row + 1), *parts[at + 1 :], *rest]
                            parts = [*parts[:at], part._replace(end=row + 1)]
                            break
                    else:
                        continue
                    break
                if not found:
                    advice = "no single record causes this; guard the expression, for instance with try(...)"
                    raise Paused(f"{reason_of(error)}; {advice}") from error
                skipped += found
                rest = _joined(rest)

    def _culprits(self, part: _Part, lookups: list[_Part]) -> Iterator[tuple[int, str]]:
        """The records that raise by themselves, with the reasons. It halves the part until it has found each."""
        if part.end > part.start and (reason := self._error_alone([*lookups, part])):
            if part.end - part.start == 1:
                yield part.start, reason
            else:
                middle = (part.start + part.end) // 2
                yield from self._culprits(part._replace(end=middle), lookups)
                yield from self._culprits(part._replace(start=middle), lookups)

    def _error_alone(self, parts: list[_Part]) -> str | None:
        """Runs records through the stages that take each by itself, and keeps nothing."""
        store, ranges = self._store, {part.source: self._range(part) for part in parts}
        for source in self.plan.sources:
            self._show(source, ranges.get(source, "false"), int(source in ranges))
        try:
            with store.transaction(keep=False):
                for stage in self.plan.record_stages:
                    stage.run(rules.Step(store, NEVER, NEVER, self._is_first))
                for stage in self.plan.last_record_stages:
                    store.put("_tried", self._output if stage is self.plan.result else f"FROM {stage.delta()}")
        except _MACHINE_ERRORS:
            raise
        except duckdb.Error as error:
            return reason_of(error)
        return None

    def _run_stages(self, step: rules.Step, is_muted: bool) -> int:
        for stage in self.plan.stages:
            stage.run(step)
        has_output = not is_muted and self.plan.result.has_changed(step.store)
        count = step.store.put("_output", self._output) if has_output else 0
        for stage in self.plan.stages:
            stage.expire(step)
        return count

    def _step(self, parts: list[_Part], lifts: dict[Partition, int], is_muted: bool) -> Step:
        step, store, marks = Step(lifts=lifts), self._store, dict[Partition, int]()
        for source in self.plan.sources:
            if not any(part.source is source for part in parts):
                self._show(source, "false" if store.counts[f"{source.name}_batch"] else "true", 0)
        for part in parts:
            self._admit(part, step, marks, is_muted)
        marks = self.watermarks.raised(marks, lifts)
        now = min(marks.values(), default=NEVER)
        with store.transaction():
            step.output_count = self._run_stages(
                rules.Step(store, self.watermarks.least, now, self._is_first), is_muted
            )
        step.output = self._db.table("_output") if step.output_count else None
        self.watermarks.marks, self._is_first, self._waiting = marks, False, None
        return step

    def _admit(self, part: _Part, step: Step, marks: dict[Partition, int], is_muted: bool) -> None:
        """Sets the bad and the late records of a part aside, and notes how far its partitions get."""
        store, source, rows = self._store, part.source, self._range(part)
        name, batch, late = source.relation.name, f"{source.name}_batch", f"{source.name}_late"
        time = "CASE WHEN _problem ISNULL THEN _time END"
        times = f"min({time}), max({time})" if source.timed else "NULL, NULL"
        runs = f"_partition, rowid // {_RUN_RECORDS}" if source.drops_late else "_partition"
        bad, disordered = 0, {}
        for number, last, problems, least, greatest in sorted(
            store.fetch(
                f"SELECT _partition, max(_offset), count(_problem), {times} FROM {batch} WHERE {rows} GROUP BY {runs}"
            )
        ):
            step.offsets[name, number] = last + 1
            bad += problems
            if greatest is not None:
                mark = self.watermarks.marks[name, number]
                marks[name, number] = max(greatest - source.grace, marks.get((name, number), mark))
                if source.drops_late and least < marks[name, number]:
                    disordered[number] = mark
        store.clear(late)
        if disordered:
            before = " ".join(f"WHEN {number} THEN {mark}" for number, mark in disordered.items())
            latest = "max(_time) OVER (PARTITION BY _partition ORDER BY _offset ROWS UNBOUNDED PRECEDING)"
            store.put(
                late,
                f"""SELECT rowid AS _n, greatest(CASE _partition {before} END, {latest} - {source.grace}) AS _mark
                FROM {batch} WHERE {rows} AND _problem ISNULL AND _partition IN ({listed(map(str, disordered))})
                QUALIFY _time < _mark""",
            )
        count = store.counts[late]
        self._show(
            source,
            f"{rows} AND rowid NOT IN (SELECT _n FROM {late})" if count else rows,
            part.end - part.start - bad - count,
        )
        step.bad += bad
        step.late += count
        if bad and self.plan.options.on_error == "stop" and not is_muted:
            query = f"SELECT _partition, _offset, _problem FROM {batch} WHERE {rows} AND _problem NOTNULL LIMIT 1"
            ((number, offset, reason),) = store.fetch(query)
            raise Paused(f"the record at offset {offset} of {source.relation.topic}-{number} is bad: {reason}")
        if (bad or count) and not is_muted:
            step.dead_letters[name] = self._dead_letters(source, rows)

    def _dead_letters(self, source: Source, rows: str) -> Any:
        late = "'it is late: its event time ' || make_timestamp(_time) || ' is before ' || make_timestamp(_mark)"
        headers = {
            "source": literal(source.relation.topic),
            "partition": "_partition::VARCHAR",
            "offset": "_offset::VARCHAR",
            "kind": "if(_problem ISNULL, 'late', 'bad')",
            "reason": f"left(coalesce(_problem, {late} || ', the watermark of its partition'), {_REASON_SIZE_MAX})",
        }
        items = listed(f"{{'name': 'ottla.sql.{name}', 'value': encode({value})}}" for name, value in headers.items())
        self._store.put(
            f"{source.name}_dead",
            f"""SELECT r.key, r.value, if(_timestamp >= '1970-01-01', _timestamp, NULL) AS timestamp,
              list_concat(r.headers, [{items}]) AS headers
            FROM (SELECT *, rowid AS _n FROM {source.name}_batch WHERE {rows})
            LEFT JOIN {source.name}_late USING (_n)
            JOIN {source.name}_raw AS r ON r.partition = _partition AND r."offset" = _offset
            WHERE _problem NOTNULL OR _mark NOTNULL ORDER BY _n""",
        )
        return self._db.table(f"{source.name}_dead")

    # --- Time

    def add_partition(self, source: str, partition: int) -> None:
        if self._sources[source].timed:
            self.watermarks.marks.setdefault((source, partition), self.watermarks.least)

    def lifts(self, now: float, at_end: Collection[Partition]) -> dict[Partition, int]:
        """The watermarks that the next step should set. `at_end` has the partitions that have nothing to read."""
        lifts, delay = self.watermarks.idle_lifts(now, at_end), self.plan.options.max_delay
        if delay is not None and all(key in at_end for key in self.watermarks.marks):
            mark = round(now * SECOND) - delay
            if any(needed <= mark for needed, _ in self._waits()):  # an idle query runs no step
                lifts.update({key: mark for key, old in self.watermarks.raised(lifts).items() if old < mark})
        return lifts

    def _waits(self) -> list[tuple[int, str]]:
        if self._waiting is None:
            self._waiting = sorted(found for stage in self.plan.stages if (found := stage.waits_for(self._store)))
        return self._waiting

    def waits_for(self) -> str | None:
        """Which rows are held back, and which record would release them."""
        for needed, what in self._waits()[:1]:
            name, number = min(self.watermarks.marks, key=self.watermarks.marks.__getitem__)
            source = self._sources[name]
            time = time_text(-(-(needed + source.grace) // 1000) * 1000)
            return f"{what} waits for a record at or after {time} in {source.relation.topic}-{number}"
        return None

    # --- State

    def sizes(self) -> dict[str, int]:
        """The rows that each stage with state keeps."""
        store = self._store
        return {
            f"stage {stage.name[1:]} ({stage.what})": sum(
                store.counts[table] for table in store.state if table.startswith(f"{stage.name}_")
            )
            for stage in self.plan.stages
            if stage.bound()
        }

    def size_bytes(self) -> int:
        query = "SELECT sum(memory_usage_bytes + temporary_storage_bytes) FROM duckdb_memory()"
        return int(self._store.fetch(query)[0][0]) if self.plan.has_state else 0

    def _largest(self) -> str:
        sizes = self.sizes()
        return max(
            (f"{stage}, with {rows} rows," for stage, rows in sizes.items() if rows == max(sizes.values())),
            default="a step",
        )

    def _check_size(self) -> None:
        store, limit = self._store, self.plan.options.state_max
        if self._unmeasured < _MEASURE_EVERY:
            return
        self._unmeasured = 0
        if self.size_bytes() > limit:
            for table in set(store.counts) - {*store.state, *self._views}:
                store.clear(table)
            if (size := self.size_bytes()) > limit:
                advice = "add a retention or a window, or raise state_max"
                raise Paused(f"the state has {size} bytes, more than state_max; {self._largest()} is largest; {advice}")

    @functools.cached_property
    def _fingerprint(self) -> str:
        query = "SELECT table_name, column_name, data_type FROM duckdb_columns() WHERE table_name IN $1 ORDER BY ALL"
        return hashlib.sha256(
            repr(self._db.execute(query, [self._store.state or [""]]).fetchall()).encode()
        ).hexdigest()[:16]

    def save(self, directory: str) -> dict[str, Any]:
        """Writes the state into a directory inside the pipeline's own. `load` needs its files and what this returns."""
        if self._store.state:
            os.makedirs(directory, exist_ok=True)
            self._store.save(os.path.join(directory, _SNAPSHOT_FILE))
        return {
            "duckdb": duckdb.__version__,
            "tables": self._fingerprint,
            "is_first": self._is_first,
            "marks": dict(self._store.marks),
            "watermarks": [[*key, mark] for key, mark in self.watermarks.marks.items()],
        }

    def load(self, directory: str, saved: Mapping[str, Any]) -> None:
        problem = f"the state was saved by another version (DuckDB {saved['duckdb']}) and does not fit"
        advice = "run that version, or DROP the query and create it again"
        if saved["tables"] != self._fingerprint:
            raise Paused(f"{problem}; {advice}")
        try:
            if self._store.state:
                self._store.load(os.path.join(directory, _SNAPSHOT_FILE))
        except duckdb.Error as error:
            raise Paused(f"the state cannot be loaded: {reason_of(error)}; {advice}") from error
        self._is_first, self._store.marks = saved["is_first"], dict(saved["marks"])
        marks = {(name, number): mark for name, number, mark in saved["watermarks"]}
        least = min(marks.values(), default=NEVER)
        self.watermarks.marks = {**dict.fromkeys(self.watermarks.marks, least), **marks}


def _joined(parts: list[_Part]) -> list[_Part]:
    """One part for each source that has records left. Its parts follow each other."""
    joined: dict[Source, _Part] = {}
    for part in parts:
        if part.end > part.start:
            joined[part.source] = joined.get(part.source, part)._replace(end=part.end)
    return list(joined.values())
