"""Runs a plan: batches of records and the time go in, and records come out. It has no client, thread or clock."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import hashlib
import os
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import duckdb

from ottla.sql import database
from ottla.sql.database import literal, quote
from ottla.sql.model import KEY_BYTES, LONG_GRACE, SECOND, Relation
from ottla.sql.planning.plan import Plan
from ottla.sql.rules import stage as rules
from ottla.sql.rules.map import Map
from ottla.sql.rules.recompute import Accumulate, Recompute
from ottla.sql.rules.source import ARRIVAL, RECORD_COLUMNS, Source
from ottla.sql.rules.stage import duration_text, listed, same_key, time_text
from ottla.sql.rules.store import Store
from ottla.sql.runtime.watermarks import NEVER, Partition, Watermarks
from ottla.sql.serialization.decoding import Decoder, misfits
from ottla.sql.syntax import reason_of

Skipped = Sequence[tuple[str, int, int]]
"""The source, the partition and the offset of each record that a step has left out."""

# A step ends after this many records that raise, because finding each of them takes several tries.
_FAILING_RECORDS_MAX = 100
# The size of the state is measured again after this many records.
_MEASURE_EVERY = 1000
# The long default grace period shrinks while the state is larger than state_max divided by this.
_LONG_GRACE_SHARE = 16
# With max_delay, an idle query runs a step just to delete expired state when its watermark is this far behind.
_IDLE_STEP = 60 * SECOND
# The reason in a dead letter's header is cut after this many characters.
_REASON_SIZE_MAX = 1000
_SNAPSHOT_FILE = "state.duckdb"
_MACHINE_ERRORS = (duckdb.OutOfMemoryException, duckdb.IOException, duckdb.InternalException, duckdb.FatalException)


class Paused(Exception):
    """Raised when the query cannot continue. The message says why, and what would help."""


def dead_letter_headers(topic: str, kind: str, reason: str) -> str:
    """The SQL for the headers that a dead letter gains. `kind` and `reason` are SQL, too."""
    headers = {
        "source": literal(topic),
        "partition": "_partition::VARCHAR",
        "offset": "_offset::VARCHAR",
        "kind": kind,
        "reason": f"left({reason}, {_REASON_SIZE_MAX})",
    }
    items = listed(f"{{'name': 'ottla.sql.{name}', 'value': encode({value})}}" for name, value in headers.items())
    return f"[{items}]"


@dataclasses.dataclass
class Step:
    """What one transaction writes. The Arrow streams are valid until the next step.

    offsets     the next offsets of the partitions that had records
    watermark   the query's watermark after this step; a replay must set it
    skipped     the records whose expressions raised; a replay must leave them out
    is_last     whether this step consumed the rest of the batches
    """

    output: Any = None
    output_count: int = 0
    dead_letters: dict[str, Any] = dataclasses.field(default_factory=dict)
    offsets: dict[Partition, int] = dataclasses.field(default_factory=dict)
    watermark: int = NEVER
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
    """A step is committed in DuckDB when it is yielded. If its Kafka transaction fails, the pipeline must be discarded.

    partitions   of each source, by its name
    directory    the only directory that its SQL can access; it spills there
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
        counted = [
            (name, at) for name, it in self._sources.items() if it.watermark_spec.is_tracked for at in partitions[name]
        ]
        self.watermarks = Watermarks(counted, plan.options.idle)
        # A table may be idle forever, so its watermark follows the clock, unless a column holds its event time.
        self.wall_clock_sources = {
            name: source.grace
            for name, source in self._sources.items()
            if source.watermark_spec.is_required
            and source.relation.kind == "table"
            and source.relation.timestamp is None
        }
        # If no output waits for the watermark, a source without an explicit grace period gets the long default.
        self._extra_grace = {
            name: 0 if source.has_grace or plan.delays else LONG_GRACE - source.grace
            for name, source in self._sources.items()
        }
        self._db = database.connect(
            directory=os.fspath(directory), memory_limit=plan.options.memory_limit, sql=plan.text
        )
        self._store = store = Store(self._db)
        self._encode = encode or "FROM {}".format
        self._output = self._encode(plan.output())
        # If this is set, the next step has no records, and writes all rows of a table whose columns have changed.
        self.rewrites = False
        # The status shows these warnings. They are saved with the state.
        self.warnings: list[str] = []
        # This callback gets the values that do not fit their columns before they become dead letters. It may raise.
        self.on_misfits: Callable[[Relation, Iterable[bytes]], None] = lambda relation, values: None
        self._decodes = {name: self._decoding(source) for name, source in self._sources.items()}
        self._views: dict[str, str] = {}
        self._is_first = True
        self._unmeasured_count = 0
        # This caches the result of `_waits` until the next step.
        self._waiting: list[tuple[int, str]] | None = None
        for source in plan.sources:
            types = {
                source.slots[name]: type for name, type in source.types.items() if source.slots[name] in source.needed
            }
            nulls = listed(
                f"NULL::{type} AS {id}"
                for id, type in {**types, **RECORD_COLUMNS}.items()
                if id != "_arrival" or id in types
            )
            store.create(f"{source.name}_batch", f"SELECT {nulls}, '' AS _problem, 0::BIGINT AS _time")
            if "_arrival" in source.needed:
                store.create(
                    f"{source.name}_arrivals", "SELECT 0 AS _partition, NULL::TIMESTAMP AS _last", is_state=True
                )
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
        items = [
            *(name for name in RECORD_COLUMNS if name != "_arrival"),
            *(f"{quote(name)} AS {source.slots[name]}" for name in names),
        ]
        problem, time = "_problem", "NULL::BIGINT"
        if source.watermark_spec.is_tracked:
            event = relation.event_time
            if event not in names:
                names.append(event)
            # A tombstone has no value.
            value = f"coalesce({quote(event)}, if(_deleted, _timestamp, NULL)::{source.types[event]})"
            items = [
                f"{value} AS {source.slots[event]}" if item.startswith(f"{quote(event)} AS ") else item
                for item in items
            ]
            time = f"epoch_us({value}::TIMESTAMP)"
            # One record from the future would make all later ones late.
            is_ahead = f"{time} > epoch_us(_timestamp) + {relation.ahead_max}"
            ahead = f"its event time is more than {duration_text(relation.ahead_max)} after its timestamp (ahead_max)"
            if source.watermark_spec.is_required:
                problem = f"""CASE WHEN _problem NOTNULL THEN _problem
                    WHEN {time} ISNULL THEN {literal(f"it has no event time in {relation.timestamp or event}")}
                    WHEN {is_ahead} THEN {literal(ahead)} END"""
            else:
                time = f"if({is_ahead}, NULL, {time})"
        if source.needs_keys:
            if KEY_BYTES not in names:
                names.append(KEY_BYTES)
            problem = (
                f"coalesce({problem}, if({KEY_BYTES} ISNULL, 'it has no key, by which tasks split the query', NULL))"
            )
        return Decoder(relation, names), f"{listed(items)}, {problem} AS _problem, {time} AS _time"

    def _load(self, source: Source, records: Any) -> int:
        decoder, items = self._decodes[source.relation.name]
        rows = f"SELECT {items} FROM ({decoder.rows(self._db, records, f'{source.name}_raw')})"
        batch, arrivals = f"{source.name}_batch", f"{source.name}_arrivals"
        if arrivals not in self._store.state:
            return self._store.put(batch, rows)
        items = f"* EXCLUDE (_last), greatest(_last, {ARRIVAL}) AS _arrival"
        joined = f"({rows}) LEFT JOIN {arrivals} USING (_partition)"
        count = self._store.put(batch, f"SELECT {items} FROM {joined} ORDER BY _partition, _offset")
        both = f"FROM {arrivals} UNION ALL SELECT _partition, _arrival FROM {batch}"
        self._store.put(arrivals, f"SELECT _partition, max(_last) AS _last FROM ({both}) GROUP BY _partition")
        return count

    def _show(self, source: Source, condition: str, count: int) -> None:
        """Makes the good records for which the condition holds the ones that the stages see."""
        self._store.counts[source.records] = count
        if self._views.get(source.records) != condition:
            rows = f"SELECT *, rowid AS _n FROM {source.name}_batch WHERE _problem ISNULL AND {condition}"
            if source.skips_empty:
                rows += " AND NOT _deleted"
            self._db.execute(f"CREATE OR REPLACE VIEW {source.records} AS {rows}")
            self._views[source.records] = condition

    def _range(self, part: _Part) -> str:
        is_whole = part.end - part.start == self._store.counts[f"{part.source.name}_batch"]
        return "true" if is_whole else f"rowid BETWEEN {part.start} AND {part.end - 1}"

    # --- Steps

    def run(self, batches: Mapping[str, Any], watermark: int = NEVER, replay: Skipped | None = None) -> Iterator[Step]:
        """Runs Arrow batches of records, by the names of their sources. The watermark then is at least `watermark`.

        That is one step, unless many records raise. With `replay` it writes nothing, leaves out those records, and
        takes exactly that watermark.
        """
        try:
            is_large = self._check_size() > self.plan.options.state_max // _LONG_GRACE_SHARE
            if is_large and self.plan.is_timed and replay is None:
                watermark = max(watermark, (self.next_watermark() + self.input_watermark()) // 2)
            parts = []
            for name, source in self._sources.items():
                if name in batches:
                    parts.append(_Part(source, 0, self._load(source, batches[name])))
                else:
                    self._store.clear(f"{source.name}_batch")
                if positions := [
                    f"({number}, {offset})" for source_name, number, offset in replay or () if source_name == name
                ]:
                    self._reject(source, f"(_partition, _offset) IN ({listed(positions)})", "it raised")
            self._unmeasured_count += sum(part.end for part in parts)
            is_last = False
            while not is_last:
                step, parts = self._next_step(parts, watermark, replay is not None)
                step.is_last = is_last = not parts
                yield step
        except duckdb.OutOfMemoryException as error:
            raise Paused(f"{self._largest()} needs more than memory_limit; increase the limit") from error

    def _reject(self, source: Source, condition: str, reason: str) -> list[tuple[str, int, int]]:
        table = f"{source.name}_batch"
        self._db.execute(f"UPDATE {table} SET _problem = $1 WHERE {condition}", [reason])
        return [
            (source.relation.name, partition, offset)
            for partition, offset in self._store.fetch(f"SELECT _partition, _offset FROM {table} WHERE {condition}")
        ]

    def _next_step(self, parts: list[_Part], watermark: int, is_muted: bool) -> tuple[Step, list[_Part]]:
        """Runs all parts, or as many records as it can without too many tries. Returns the rest, too."""
        skipped: list[tuple[str, int, int]] = []
        rest: list[_Part] = []
        while True:
            try:
                step = self._step(parts, NEVER if rest else watermark, is_muted)
                step.skipped = skipped
                return step, rest
            except _MACHINE_ERRORS:
                raise
            except duckdb.Error as error:
                found: list[tuple[str, int, int]] = []
                for at, part in enumerate(parts if not is_muted and not self._error_alone([]) else ()):
                    for row, reason in self._failing_records(
                        part, [earlier for earlier in parts[:at] if earlier.source.lookup]
                    ):
                        found += self._reject(part.source, f"rowid = {row}", reason)
                        if len(found) == _FAILING_RECORDS_MAX or self.plan.options.on_error == "stop":
                            rest = [part._replace(start=row + 1), *parts[at + 1 :], *rest]
                            parts = [*parts[:at], part._replace(end=row + 1)]
                            break
                    else:
                        continue
                    break
                if not found:
                    advice = "guard the expression with try(...) or nullif(...), in CREATE OR REPLACE"
                    cause = self._failing_row(parts, watermark) or "no single record causes this"
                    raise Paused(f"{reason_of(error)}; {cause}; {advice}") from error
                skipped += found
                rest = _joined(rest)

    def _failing_records(self, part: _Part, lookups: list[_Part]) -> Iterator[tuple[int, str]]:
        """Finds the records that raise on their own, and the reasons, by bisecting the part."""
        if part.end > part.start and (reason := self._error_alone([*lookups, part])):
            if part.end - part.start == 1:
                yield part.start, reason
            else:
                middle = (part.start + part.end) // 2
                yield from self._failing_records(part._replace(end=middle), lookups)
                yield from self._failing_records(part._replace(start=middle), lookups)

    def _error_alone(self, parts: list[_Part]) -> str | None:
        """Runs records through the per-record stages, and discards the result."""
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

    def _failing_row(self, parts: list[_Part], watermark: int) -> str | None:
        """Names a row of a join or an aggregate for which an expression raises. It keeps nothing."""
        store, labels = self._store, self.plan.labels
        with contextlib.suppress(duckdb.Error):
            watermark = max(watermark, self.next_watermark(self._admit_all(parts, Step(), is_muted=True)))
        step = rules.Step(store, self.watermarks.current, watermark, self._is_first)
        with contextlib.suppress(duckdb.Error), store.transaction(keep=False):
            for stage in self.plan.stages:
                stage.run(step)
                for expression in stage.expressions() if isinstance(stage, Map) else ():
                    source = stage.inputs[0]
                    known = [*(id for key in source.keys[:1] for id in key), *sorted(expression.uses)]
                    ids = [id for id in dict.fromkeys(known) if id in source.needed and id in labels]
                    rows = source.rows() if self.rewrites and source.is_table else source.delta()
                    texts = listed(f"left({id}::VARCHAR, 100)" for id in ids)
                    for row in store.fetch(
                        f"SELECT {texts} FROM {rows} WHERE try(({expression.sql}) ISNULL) ISNULL LIMIT 1"
                    ):
                        return "the row has " + " and ".join(
                            f"{labels[id]} = {text or 'NULL'}" for id, text in zip(ids, row)
                        )
        return None

    def _run_stages(self, step: rules.Step, is_muted: bool) -> int:
        for stage in self.plan.stages:
            stage.run(step)
        has_output = not is_muted and (self.rewrites or self.plan.result.has_changed(step.store))
        output = self._encode(self.plan.output(every_row=True)) if self.rewrites else self._output
        count = step.store.put("_output", output) if has_output else 0
        for stage in self.plan.stages:
            stage.expire(step)
        return count

    def _step(self, parts: list[_Part], watermark: int, is_muted: bool) -> Step:
        step, store = Step(), self._store
        pending = self._admit_all(parts, step, is_muted)
        old_watermark = self.watermarks.current
        step.watermark = watermark if is_muted else max(watermark, self.next_watermark(pending))
        with store.transaction():
            step.output_count = self._run_stages(
                rules.Step(store, old_watermark, step.watermark, self._is_first), is_muted
            )
        step.output = self._db.table("_output") if step.output_count else None
        self.watermarks.by_partition.update(pending)
        self.watermarks.current, self._waiting = step.watermark, None
        self._is_first = self.rewrites = False
        return step

    def _admit_all(self, parts: list[_Part], step: Step, is_muted: bool) -> dict[Partition, int]:
        """Admits the records of all parts. Returns the new watermarks of their partitions."""
        pending: dict[Partition, int] = {}
        for source in self.plan.sources:
            if not any(part.source is source for part in parts):
                self._show(source, "false" if self._store.counts[f"{source.name}_batch"] else "true", 0)
        for part in parts:
            self._admit(part, step, pending, is_muted)
        return pending

    def _admit(self, part: _Part, step: Step, pending: dict[Partition, int], is_muted: bool) -> None:
        """Sets the bad and the late records of a part aside, and puts its partitions' new watermarks into `pending`."""
        store, source, rows = self._store, part.source, self._range(part)
        name, batch, old_watermark = source.relation.name, f"{source.name}_batch", self.watermarks.current
        first = max(
            (rule.earliest_on_time(old_watermark) for rule in source.watermark_spec.lateness_rules), default=None
        )
        is_late, time = "false" if first is None else f"_time < {first}", "CASE WHEN _problem ISNULL THEN _time END"
        if queries := [sql for it in self.plan.stages if (sql := it.late(store)) and source in it.ancestors()]:
            self._show(source, f"{rows} AND _time < {old_watermark}", 1)
            if store.put(f"{source.name}_late", " UNION ALL ".join(queries)):
                is_late = (
                    f"({is_late} OR (_partition, _offset) IN (SELECT (_partition, _offset) FROM {source.name}_late))"
                )
        counts = f"count(_problem), count(*) FILTER (_problem ISNULL AND {is_late})"
        bad = count = 0
        for number, last, problems, late, greatest in store.fetch(
            f"SELECT _partition, max(_offset), {counts}, max({time}) FROM {batch} WHERE {rows} GROUP BY _partition"
        ):
            step.offsets[name, number] = last + 1
            bad, count = bad + problems, count + late
            if greatest is not None:
                pending[name, number] = max(greatest - source.grace, self.watermarks.by_partition[name, number])
        self._show(source, f"{rows} AND NOT {is_late}" if count else rows, part.end - part.start - bad - count)
        step.bad += bad
        step.late += count
        if bad and not is_muted:
            self.on_misfits(source.relation, misfits(store.db, f"(FROM {batch} WHERE {rows})", f"{source.name}_raw"))
        if bad and self.plan.options.on_error == "stop" and not is_muted:
            query = f"SELECT _partition, _offset, _problem FROM {batch} WHERE {rows} AND _problem NOTNULL LIMIT 1"
            ((number, offset, reason),) = store.fetch(query)
            raise Paused(f"the record at offset {offset} of {source.relation.topic}-{number} is bad: {reason}")
        if (bad or count) and not is_muted:
            step.dead_letters[name] = self._dead_letters(source, f"{rows} AND (_problem NOTNULL OR {is_late})")

    def _dead_letters(self, source: Source, rows: str) -> Any:
        advice = literal(
            f", and the watermark was {time_text(self.watermarks.current)}; a longer grace period would have accepted "
            "it"
        )
        late = f"'it is late: its event time is ' || make_timestamp(_time) || {advice}"
        items = dead_letter_headers(
            source.relation.topic, "if(_problem ISNULL, 'late', 'bad')", f"coalesce(_problem, {late})"
        )
        self._store.put(
            f"{source.name}_dead",
            f"""SELECT r.key, r.value, if(_timestamp >= '1970-01-01', _timestamp, NULL) AS timestamp,
              list_concat(r.headers, {items}) AS headers
            FROM (SELECT *, rowid AS _n FROM {source.name}_batch WHERE {rows})
            JOIN {source.name}_raw AS r ON r.partition = _partition AND r."offset" = _offset ORDER BY _n""",
        )
        return self._db.table(f"{source.name}_dead")

    # --- Time

    def add_partition(self, source: str, partition: int) -> None:
        if self._sources[source].watermark_spec.is_tracked:
            self.watermarks.by_partition.setdefault(
                (source, partition), self.watermarks.of_sources().get(source, NEVER)
            )

    def input_watermark(self) -> int:
        """The least watermark of the sources."""
        return min(self.watermarks.of_sources().values(), default=NEVER)

    def next_watermark(self, pending: Mapping[Partition, int] | None = None) -> int:
        """Returns the query's watermark after a step that applies the `pending` partition watermarks."""
        sources = self.watermarks.of_sources(pending) if self.plan.is_timed else {}
        least = min((watermark - self._extra_grace[name] for name, watermark in sources.items()), default=NEVER)
        return max(least, self.watermarks.current)

    def wall_clock_watermark(self, now: float) -> int:
        """The watermark that `max_delay` gives a query that has caught up. An idle query runs hardly any step."""
        delay = self.plan.options.max_delay
        if delay is None or not self.plan.is_timed:
            return NEVER
        watermark = round(now * SECOND) - delay
        is_useful = (
            any(needed <= watermark for needed, _ in self._waits()) or watermark - self.watermarks.current > _IDLE_STEP
        )
        return watermark if is_useful else NEVER

    def output_watermark(self) -> int:
        """Returns a lower bound on the event time of future output records, except those from out-of-order input."""
        watermark = self.watermarks.current if self.plan.delays else self.input_watermark()
        return NEVER if self.plan.lag is None or watermark == NEVER else (watermark - self.plan.lag + 1) // 1000 * 1000

    def _waits(self) -> list[tuple[int, str]]:
        if self._waiting is None:
            self._waiting = sorted(found for stage in self.plan.stages if (found := stage.waits_for(self._store)))
        return self._waiting

    def waits_for(self) -> str | None:
        """Describes the first output that waits for the watermark, and the record that would release it."""
        for needed, what in self._waits()[:1]:
            sources, by_partition = self.watermarks.of_sources(), self.watermarks.by_partition
            name = min(sources, key=sources.__getitem__)
            source, is_followed = self._sources[name], name in self.watermarks.upstream
            grace = source.grace if source.has_grace or not is_followed else 0
            time = time_text(-(-(needed + grace) // 1000) * 1000)
            if is_followed:
                return f"{what} waits until the queries that write {name} reach the watermark {time}"
            _, number = min((key for key in by_partition if key[0] == name), key=by_partition.__getitem__)
            return f"{what} waits for a record at or after {time} in {source.relation.topic}-{number}"
        return None

    # --- State

    def sizes(self) -> dict[str, int]:
        """The rows that each stage with state keeps."""
        store = self._store
        return {
            f"stage {stage.number} ({stage.what})": sum(
                store.counts[table] for table in store.state if table.startswith(f"{stage.name}_")
            )
            for stage in self.plan.stages
            if stage.state_bound()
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

    def _check_size(self) -> int:
        """Returns the size of the rows that are not deleted, or 0 if it is not time to measure."""
        store, limit = self._store, self.plan.options.state_max
        if self._unmeasured_count < _MEASURE_EVERY:
            return 0
        self._unmeasured_count = 0
        if (size := self.size_bytes()) > limit:
            for table in set(store.counts) - {*store.state, *self._views}:
                store.clear(table)
            if (size := self.size_bytes()) > limit:
                advice = "add a retention or a window, set max_delay if a source is silent, or increase state_max"
                raise Paused(
                    f"the state has {size} bytes, more than state_max; {self._largest()} is the largest; {advice}"
                )
        return int(size * store.live_share())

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
            "rewrites": self.rewrites,
            "warnings": list(self.warnings),
            "marks": dict(self._store.scalars),
            "watermark": self.watermarks.current,
            "watermarks": [[*key, watermark] for key, watermark in self.watermarks.by_partition.items()],
        }

    def load(self, directory: str, saved: Mapping[str, Any], former: Plan | None = None) -> None:
        """`former` is the plan that has saved the state, if that was an earlier revision."""
        problem = f"the state was saved by another version (DuckDB {saved['duckdb']}) and is incompatible"
        advice = "run that version, or DROP the query and create it again"
        if former is None and saved["tables"] != self._fingerprint:
            raise Paused(f"{problem}; {advice}")
        conversions: dict[str, str] = {}
        for stage in self.plan.stages:
            conversions |= stage.conversions((former or self.plan).types, self.plan.types)
        try:
            if self._store.state:
                self._store.load(os.path.join(directory, _SNAPSHOT_FILE), conversions)
        except duckdb.Error as error:
            raise Paused(f"the state cannot be loaded: {reason_of(error)}; {advice}") from error
        self._is_first, self.rewrites = saved["is_first"], saved["rewrites"]
        self._store.scalars = dict(saved["marks"])
        self.warnings = [str(text) for text in saved.get("warnings", ())]
        loaded = {(name, number): watermark for name, number, watermark in saved["watermarks"]}
        self.watermarks.by_partition = {key: loaded.get(key, NEVER) for key in self.watermarks.by_partition}
        self.watermarks.current = saved["watermark"]

    def fill(self, source: Source, former: Source, columns: Collection[str], batches: Iterable[Any]) -> int:
        """Fills new columns of a table's rows from its earlier records. Returns how many rows it could not fill.

        A row only takes them from the record that it came from: the last one that gives this very row when it is read
        as `former` did. If that record is gone, or bad in a new column, they are NULL.

        It adds and deletes no row: compaction may have removed the record behind a row whose effect is written.
        """
        store, batch, key = self._store, f"{source.name}_batch", listed(source.key)
        decoder, items = self._decoding(former)
        types = {source.slots[name]: type for name, type in source.types.items()}
        is_same = " AND ".join(
            f"TRY_CAST(o.{id} AS {types[id]}) IS NOT DISTINCT FROM s.{id}"
            for id in sorted((former.needed & source.needed) - {"_arrival"})
        )
        new = [source.slots[name] for name in columns]
        row_key = listed(f"s.{id}" for id in source.key)
        found = listed(f"if(r._problem ISNULL, r.{id}, NULL) AS {id}" for id in new)
        origins = f"""SELECT {row_key}, {found}, r._problem ISNULL AS _is_filled
            FROM _former AS o JOIN {source.rows()} AS s ON {is_same}
            JOIN {batch} AS r ON r._partition = o._partition AND r._offset = o._offset
            WHERE o._problem ISNULL AND NOT o._deleted
            QUALIFY row_number() OVER (PARTITION BY {row_key} ORDER BY r.rowid DESC) = 1"""
        matches = same_key(source.key, "s", "r")
        store.put("_filled", f"SELECT {key} FROM {source.rows()} LIMIT 0")
        for records in batches:
            self._load(source, records)
            store.put("_former", f"SELECT {items} FROM ({decoder.rows(self._db, records, '_former_raw')})")
            store.put("_origins", origins)
            values = listed(f"{id} = r.{id}" for id in new)
            store.fetch(f"UPDATE {source.rows()} AS s SET {values} FROM _origins AS r WHERE {matches}")
            store.delete("_filled", f"EXISTS (FROM _origins AS r WHERE {matches})")
            store.insert("_filled", f"SELECT {key} FROM _origins WHERE _is_filled")
        missed = store.counts[source.rows()] - store.counts["_filled"]
        for table in {"_former", "_origins", "_filled"} & store.counts.keys():
            store.clear(table)
        store.put(source.delta(), f"SELECT *, NULL::BIGINT AS _row, true AS _new FROM {source.rows()}")
        store.counts[source.records] = 1
        for stage in self.plan.stages:
            if isinstance(stage, Recompute) and not isinstance(stage, Accumulate):
                stage.run(rules.Step(store, self.watermarks.current, self.watermarks.current, False))
        return missed


def _joined(parts: list[_Part]) -> list[_Part]:
    """One part for each source that has records left. Its parts follow each other."""
    joined: dict[Source, _Part] = {}
    for part in parts:
        if part.end > part.start:
            joined[part.source] = joined.get(part.source, part)._replace(end=part.end)
    return list(joined.values())
