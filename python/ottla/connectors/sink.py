"""The loop of a sink: it reads a step, commits the step's range in Kafka, and then writes the target.

A successor repeats exactly that range, unless the target has it. docs/internals/connectors.md gives the reasons.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import math
import time
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla._common.sync import run_blocking
from ottla.connectors.endpoint import Endpoint, Unavailable
from ottla.connectors.run import Run
from ottla.connectors.target import Destination, Refused, Step, Target
from ottla.errors import Error
from ottla.sql.database import quote
from ottla.sql.model import REGISTRY_FORMATS, SECOND, Column, Relation
from ottla.sql.rows import Rows, Store
from ottla.sql.runtime import snapshot
from ottla.sql.runtime.catalog import Connector, as_json, typed
from ottla.sql.runtime.feed import Link, identity_of, topic_settings
from ottla.sql.runtime.pipeline import Paused, dead_letter_headers
from ottla.sql.serialization import connect, formats, json_values
from ottla.sql.serialization.decoding import Decoder
from ottla.sql.serialization.discovery import discover, latest_schema
from ottla.sql.widening import widens

_STEP_SIZE_MAX = 64 << 20  # bytes of keys, values and headers
_STEP_RECORDS_MAX = 250_000  # small records take far more memory in DuckDB than their bytes
_POLL_RECORDS_MAX = 100_000
_TICK_SECONDS = 0.05  # the longest delay before it notices a `wait`
_GATHER_SECONDS = 0.5  # between polls while a step is open, because each batch costs a statement
_CHECK_SECONDS = 2  # between searches for new partitions, and for a topic that was replaced
_ALL_REFUSED_MIN = 10  # if a target refuses a whole step of this many rows, the target is at fault
_LEFT_OUT_MAX = 20  # fields that a warning names
_AGAIN = "Delete its target, drop the connector and create it again"


@dataclasses.dataclass(frozen=True)
class _Position:
    relation: Relation  # what the last step has read
    topic_id: str
    offsets: dict[int, int]  # the records before these are in the target, or are dead letters
    location: str = ""  # of the target
    dropped: tuple[Column, ...] = ()  # columns that the relation no longer has. They stay in the rows, as NULL
    stored: dict[str, int] = dataclasses.field(default_factory=dict)  # the offsets that the target has
    number: int = 0  # of the last step
    ends: dict[int, int] | None = None  # of the last step, while the target may lack it
    refused: tuple[tuple[int, ...], ...] = ()  # the partition and the offset of each row that the target rejects
    bad: int = 0  # that step's dead letters, which include those
    read_at: float = 0  # all records that are not in the target were written after this time
    loss: str = ""  # says which records before `offsets` the cluster has lost

    def to_json(self) -> Any:
        return json.loads(json.dumps(as_json(self)))

    def at(self, offsets: dict[int, int]) -> _Position:
        """The position without an unfinished step."""
        return dataclasses.replace(self, offsets=offsets, ends=None, refused=(), bad=0, loss="")

    def named(self, offsets: Mapping[int, int]) -> dict[str, int]:
        return {f"{self.relation.topic}/{self.topic_id}/{at}": offset for at, offset in offsets.items()}


def first_position(link: Link, sink: Connector, index: int) -> Any:
    [relation] = sink.sources
    topic_id = identity_of(link, relation.topic, link.describe(relation.topic).id)
    offsets = {at: start for at, start in sink.starts[relation.name].items() if at % sink.options.tasks == index}
    return _Position(relation, topic_id, offsets).to_json()


def check(link: Link, sink: Connector, endpoint: Endpoint, driver: Any) -> None:
    """Raises if a new sink could not write its target. It changes nothing."""
    position = typed(_Position, first_position(link, sink, 0))
    with driver.open_target(_destination(sink, 0, endpoint, position)) as target:
        _own_offsets(target, position, endpoint)


def follow(run: Run, driver: Any) -> None:
    while True:  # each round has a fixed set of partitions
        with contextlib.ExitStack() as stack:
            _Sink(stack, run, driver).follow()


def _key_of(relation: Relation) -> tuple[str, ...]:
    return relation.key if relation.kind == "table" else ()


def _destination(sink: Connector, index: int, endpoint: Endpoint, position: _Position) -> Destination:
    relation, names = position.relation, tuple(position.named(position.offsets))
    columns = (*relation.columns, *position.dropped)
    return Destination(endpoint, sink, relation.topic, columns, _key_of(relation), names, index, position.number)


def _own_offsets(target: Target, position: _Position, endpoint: Endpoint) -> dict[str, int] | None:
    """What the target has of this task's partitions."""
    if (offsets := target.offsets()) is None:
        return None
    topic = position.relation.topic
    if any(name.startswith(f"{topic}/") and name.split("/")[1] != position.topic_id for name in offsets):
        raise Paused(f"the target has the rows of another topic that was also named {topic}. {_AGAIN}")
    others = {name.split("/")[0] for name in offsets} - {topic}
    if others and not position.number and endpoint.function is None:
        raise Paused(f"the target has the rows of topic {min(others)}; choose another one, or combine them in a query")
    return {name: offsets[name] for name in position.named(position.offsets) if name in offsets}


def _unknown(structure: Any, columns: Sequence[Column]) -> Iterator[str]:
    """The paths of the fields in a json_structure() that these columns lack."""
    types = {name.lower(): type.rstrip("[]") for name, type in columns}
    while isinstance(structure, list):
        [structure] = structure
    for name, inner in structure.items() if isinstance(structure, dict) else ():
        if (type := types.get(name.lower())) is None:
            yield name
        elif type.startswith("STRUCT"):
            yield from (f"{name}.{path}" for path in _unknown(inner, json_values.shape(type).parts))


class _Sink:
    def __init__(self, stack: contextlib.ExitStack, run: Run, driver: Any) -> None:
        self._run, self._link, self._driver = run, run.link, driver
        position: _Position = typed(_Position, run.position)
        self._topic, options = position.relation.topic, run.connector.options
        if self._topic != run.connector.sources[0].topic:  # a connection permits that one
            raise Paused(f"its position is for topic {self._topic}; drop the connector and create it again")
        self._interval = (driver.COMMIT if options.commit is None else options.commit) / SECOND
        self._stops = (options.on_error or ("stop" if position.relation.kind == "table" else "dead_letter")) == "stop"
        self._store = Store(is_locked=True)
        self._db = stack.enter_context(self._store.cursor())
        self._codec = formats.Codec(self._link, position.relation)
        self._schemas: list[Any] = []  # from which the columns of an undeclared topic were found
        self._left_out: set[str] = set()

        self._found = self._link.describe(self._topic)
        if position.topic_id not in (self._found.id, identity_of(self._link, self._topic, self._found.id)):
            raise Paused(f"topic {self._topic} was deleted and created again. {_AGAIN}")
        owned = range(run.index, self._found.partition_count, options.tasks)
        if position.relation.kind == "table" and position.number and len(owned) > len(position.offsets):
            run.warn(
                "partitions",
                f"partitions were added to {self._topic}, so keys have moved. If the sink was behind at that "
                "time, an older change of a key may overwrite a newer one",
            )
        position = dataclasses.replace(position, offsets={at: position.offsets.get(at, 0) for at in owned})
        self._destination = _destination(run.connector, run.index, run.endpoint, position)
        self._target: Target = stack.enter_context(driver.open_target(self._destination))
        known = position.offsets | (position.ends or {})
        self._position = position = self._reconciled(position)
        self._next = dict(position.offsets)  # of the consumer
        self._check_bounds()
        if position.number and any(offset > known[at] for at, offset in self._next.items()):
            raise Paused(
                "its target has steps that this cluster does not know, as after a restore or a failover, and new "
                f"records may have taken their offsets. {_AGAIN}. If you know that topic {self._topic} has lost no "
                "record, keep the target: the new connector continues from its offsets"
            )
        self._consumer = stack.enter_context(self._link.consumer(auto_ack=False))
        self._consumer.assign([(self._topic, at) for at in owned])
        for at, offset in self._next.items():
            self._consumer.seek((self._topic, at), offset)
        self._ends = self._fetch_ends()
        self._read_at, self._probe = position.read_at, (time.time(), dict(self._ends))  # the ends at some time
        settings = topic_settings(self._link, self._topic)
        is_compacted = position.relation.kind == "table" and "compact" in settings.get("cleanup.policy", "")
        self._tombstone_seconds = int(settings["delete.retention.ms"]) / 1000 if is_compacted else math.inf
        if position.relation.kind == "table" and not settings:
            run.warn("deletes", f"it cannot notice missed deletes without DescribeConfigs on topic {self._topic}")

    # --- Recovery

    def _reconciled(self, position: _Position) -> _Position:
        """The offsets in the target win. So a restored target catches up, and a recreated sink continues."""
        stored, location = _own_offsets(self._target, position, self._run.endpoint), self._run.endpoint.location
        if stored is None and position.number and position.location != location:
            raise Paused(f"it has written to {position.location}, and {location} would lack those rows. {_AGAIN}")
        position = dataclasses.replace(position, location=location, read_at=position.read_at or time.time())
        if stored is None or stored == position.stored:
            return position
        if position.ends is not None and stored == position.stored | position.named(position.ends):
            return dataclasses.replace(position.at(position.offsets | position.ends), stored=stored)
        first = self._run.connector.starts[position.relation.name]
        names = dict(zip(position.offsets, position.named(position.offsets)))
        offsets = {at: stored.get(name, first.get(at, 0)) for at, name in names.items()}
        if position.number or stored:
            warning = "its target was restored, so it continues from the offsets in its target"
            if not stored:
                warning = "its target is new or was emptied, so it starts again from the beginning"
            elif not position.number:
                warning = "it continues from the offsets that an earlier sink has stored in its target"
            if stored and position.relation.kind == "table":
                warning += ". If they are older than the topic's delete.retention.ms, deleted rows may stay there"
            self._run.warn("offsets", warning)
        return dataclasses.replace(position.at(offsets), stored=stored, read_at=time.time())

    def _check_bounds(self) -> None:
        if self._position.loss:
            raise Paused(f"{self._position.loss}. {_AGAIN}")
        _, starts, ends = run_blocking(self._link._offset_bounds(self._topic))
        for at, offset in self._next.items():
            if offset < starts[at]:
                raise Paused(
                    f"it needs offset {offset} of partition {at} of topic {self._topic}, but the records before "
                    f"{starts[at]} were deleted, by retention or otherwise. To copy what remains: {_AGAIN.lower()}"
                )
        high_watermarks = run_blocking(self._link._offsets_at(self._topic, "latest", readCommitted=False))
        for at, offset in (self._position.ends or self._next).items():
            if offset > high_watermarks[at]:
                self._pause_for_loss(
                    f"it has read partition {at} of topic {self._topic} up to offset {offset}, but that ended at "
                    f"{high_watermarks[at]}: the cluster has lost records, as after a restore"
                )

    def _pause_for_loss(self, loss: str) -> None:
        """The position keeps the reason. New records will take the lost offsets, and a later run would skip them."""
        with self._run.commit(dataclasses.replace(self._position, loss=loss).to_json()):
            pass
        raise Paused(f"{loss}. {_AGAIN}")

    def _check_tombstones(self) -> None:
        """Notes up to which time it has read. Raises if compaction may have removed an unread tombstone."""
        now = time.time()
        if now - self._read_at > self._tombstone_seconds and self._position.number:
            if any(end > self._position.offsets[at] for at, end in self._fetch_ends().items()):
                raise Paused(
                    f"it is {(now - self._read_at) / 3600:.1f} hours behind, which is more than delete.retention.ms of "
                    f"topic {self._topic}, so compaction may have removed deletes that it has not read. {_AGAIN}. If "
                    "you know that it has not, increase that setting and RESUME"
                )
            self._read_at = now
        if self._has_read(self._probe[1]):
            self._read_at, self._probe = max(self._read_at, self._probe[0]), (now, dict(self._ends))

    # --- Reading

    def follow(self) -> None:
        """Returns when the topic has new partitions, or was replaced."""
        run = self._run
        self._check_tombstones()
        self._report()
        if self._position.ends is not None:
            self._write(self._read_again(self._position.ends), is_repeat=True)
        batches: list[Any] = []
        count = size = 0
        request, began = run.request(), None
        goal: dict[int, int] | None = self._fetch_ends()  # it ends a step as soon as it has read this far
        written, checked = -math.inf, monotonic()
        while True:
            self._link.check()
            if goal is None and (request := run.request()) is not None:
                if _own_offsets(self._target, self._position, self._run.endpoint) not in (None, self._position.stored):
                    raise Unavailable("the offsets in its target have changed")  # otherwise only a step would notice
                goal = self._fetch_ends()
            for records in self._poll():
                batches.append(records)
                count, size, began = count + len(records), size + self._size(records), began or monotonic()
            self._check_tombstones()
            now, is_read = monotonic(), self._has_read(self._ends)
            has_reached = goal is not None and self._has_read(goal)
            is_full = size >= _STEP_SIZE_MAX or count >= _STEP_RECORDS_MAX
            due = (written if is_read else began) + self._interval if began else checked + _CHECK_SECONDS
            if has_reached or is_full or now >= due:
                if self._link.describe(self._topic) != self._found:
                    return
                self._step(batches)
                written = now if batches else written
                batches, count, size, began, checked = [], 0, 0, None, now
                if has_reached and request is not None:
                    run.answer(request)
                if has_reached:
                    request = goal = None
            elif batches and is_read:
                while run.request() is None and (left := min(now + _GATHER_SECONDS, due) - monotonic()) > 0:
                    run.sleep(min(left, _TICK_SECONDS))

    def _fetch_ends(self) -> dict[int, int]:
        """The high watermarks. A commit returns before its markers are written, so the last stable offsets may lag."""
        ends = run_blocking(self._link._offsets_at(self._topic, "latest", readCommitted=False))
        return {at: ends[at] for at in self._next}

    def _has_read(self, ends: Mapping[int, int]) -> bool:
        return all(self._next[at] >= end for at, end in ends.items())

    def _poll(self, ends: Mapping[int, int] | None = None) -> list[Any]:
        limits = None if ends is None else {(self._topic, at): ends.get(at, 0) for at in self._next}
        try:
            batch = self._consumer.poll_arrow(_TICK_SECONDS, _POLL_RECORDS_MAX, ends=limits)
        except Error as error:
            if error.code == ErrorCode.OFFSET_OUT_OF_RANGE:
                if "log was truncated" in error.message:
                    self._pause_for_loss(error.message)
                self._check_bounds()
            raise
        self._next.update({at: offset for (_, at), offset in batch.offsets.items()})
        self._ends.update({at: end for (_, at), end in batch.end_offsets.items()})
        return list(batch.topics.values())

    def _read_again(self, ends: Mapping[int, int]) -> list[Any]:
        batches: list[Any] = []
        while not self._has_read(ends):
            self._link.check()
            batches += self._poll(ends)
        return batches

    def _scan(self, batches: list[Any], sql: str) -> Iterator[tuple[Any, ...]]:
        """Runs a statement on each batch, which it names _records."""
        for records in batches:
            self._db.register("_records", records)
            yield from self._db.execute(sql).fetchall()
        self._db.execute("DROP VIEW IF EXISTS _records")

    def _size(self, records: Any) -> int:
        headers = "list_sum([strlen(it.name) + coalesce(octet_length(it.value), 0) FOR it IN headers])"
        sql = f'SELECT sum(octet_length("key")), sum(octet_length("value")), sum({headers}) FROM _records'
        return sum(size or 0 for sizes in self._scan([records], sql) for size in sizes)

    # --- Columns

    def _follow_columns(self, batches: list[Any]) -> _Position:
        """Runs after the poll. A source declares a new column before it writes one, so no record is ahead of this."""
        position, old = self._position, self._position.relation
        self._run.catalog.refresh()
        declared = self._run.catalog.get(old.name)
        new = old
        if declared is not None and declared.relation.topic == self._topic:
            new = declared.relation
        elif old.value_format in REGISTRY_FORMATS:
            schemas = [latest_schema(self._link, f"{self._topic}-{what}") for what in ("key", "value")]
            if schemas != self._schemas:
                new, self._schemas = dataclasses.replace(discover(self._link, self._topic), name=old.name), schemas
        elif old.value_format == "json":
            self._warn_of_fields(batches)
        if new == old:
            return position
        if (new.kind, _key_of(new)) != (old.kind, _key_of(old)):
            raise Paused(f"the key of {old.name} has changed. {_AGAIN}")
        types = {name.lower(): type for name, type in new.columns}
        before = (*old.columns, *position.dropped)
        for name, type in before:
            if not widens(type, types.get(name.lower(), type)):
                raise Paused(f"column {name} of {old.name} has changed from {type} to {types[name.lower()]}. {_AGAIN}")
        self._codec = formats.Codec(self._link, new)
        return dataclasses.replace(
            position, relation=new, dropped=tuple(it for it in before if it.name.lower() not in types)
        )

    def _warn_of_fields(self, batches: list[Any]) -> None:
        relation = self._position.relation
        known = [Column(formats.field_name(relation, name), type) for name, type in relation.columns]
        row = connect.place_of_row(relation.kind, formats.parts_of(relation, "value"), 'decode("value")')
        names = self._scan(batches, f"SELECT DISTINCT unnest(try(json_keys({row}))) FROM _records")
        found = set(_unknown({name: None for (name,) in names if name != "__deleted"}, known))
        if any(type.startswith("STRUCT") for _, type in known):
            sql = f"SELECT DISTINCT try(json_structure(json_extract({row}))) FROM _records"
            for (text,) in self._scan(batches, sql):
                with contextlib.suppress(RecursionError):  # one very deep record must not pause the sink
                    found |= {path for path in _unknown(json.loads(text or "{}"), known) if "." in path}
        if found - self._left_out and len(self._left_out) < _LEFT_OUT_MAX:
            self._left_out = set(sorted(self._left_out | found)[:_LEFT_OUT_MAX])
            self._run.warn(
                "fields",
                f"it leaves out the fields {', '.join(sorted(self._left_out))}, which the first records "
                f"lacked; to copy them from now on, declare all columns: CREATE {relation.kind.upper()} ...",
            )

    # --- Writing

    def _step(self, batches: list[Any]) -> None:
        position = self._position
        if batches:
            position = self._follow_columns(batches)
            self._position = dataclasses.replace(position, number=position.number + 1, ends=dict(self._next))
            self._write(batches, is_repeat=False)
        elif self._next != position.offsets or self._read_at - position.read_at > self._tombstone_seconds / 20:
            self._finish()

    def _write(self, batches: list[Any], *, is_repeat: bool) -> None:
        """Writes the step of the position. A repeat has committed its dead letters and its counts already."""
        position, run = self._position, self._run
        assert position.ends is not None
        self._decode(batches)
        if is_repeat:
            self._mark({(at, offset): "refused" for at, offset in position.refused})
            if self._count("_problem NOTNULL") > position.bad:  # a schema was deleted, for example
                raise Paused(f"it must repeat its last step, but {self._first_problem()}. Fix that, and RESUME")
        else:
            count = self._count("true")
            run.totals.update(records_in=count, records_out=count)
            self._commit_step(batches)
        ends = position.named(position.ends)
        number = position.number
        step = Step(self._destination.step_id(number), number, _key_of(position.relation), position.stored, ends)
        while True:
            self._db.execute("DELETE FROM _step WHERE _problem NOTNULL")
            if not len(rows := self._rows()):
                break
            try:
                self._target.commit(rows, step)
                self._position = dataclasses.replace(self._position, stored=position.stored | ends)
                break
            except Refused as refusal:
                self._set_aside(refusal.reasons, len(rows), batches)
        self._db.execute("DROP VIEW _kept; DROP TABLE _step")
        self._finish()

    def _decode(self, batches: list[Any]) -> None:
        relation = self._position.relation
        decoder = Decoder(relation, [name for name, _ in relation.columns])
        columns = ", ".join(f"{quote(name)} {type}" for name, type in relation.columns)
        self._db.execute(
            "CREATE TABLE _step (_partition INTEGER, _offset BIGINT, _timestamp TIMESTAMP, _deleted BOOLEAN, "
            f"_problem VARCHAR, {columns})"
        )
        for records in batches:
            select = decoder.rows(self._db, self._codec.prepare(records), "_decoded")
            self._db.execute(f"INSERT INTO _step BY NAME {select}; DROP VIEW _decoded")

    def _count(self, condition: str) -> int:
        return int(self._db.execute(f"SELECT count(*) FROM _step WHERE {condition}").fetchall()[0][0])

    def _rows(self) -> Rows:
        """The rows for the target, in the order of the view _kept. A target that merges gets each key once."""
        position, kept = self._position, "FROM _step"
        relation, key = position.relation, ", ".join(map(quote, _key_of(position.relation)))
        items = [quote(name) for name, _ in relation.columns]
        items += [f"NULL::{type} AS {quote(name)}" for name, type in position.dropped]
        if key and self._driver.MERGES:
            # A key is in two partitions only after partitions were added. Offsets cannot order those records.
            newest = f"FROM _step QUALIFY row_number() OVER (PARTITION BY {key}, _partition ORDER BY _offset DESC) = 1"
            last = f"SELECT max((_timestamp, _partition, _offset)) AS place FROM ({newest}) GROUP BY {key}"
            kept += f" SEMI JOIN ({last}) AS l ON _partition = l.place[2] AND _offset = l.place[3]"
            kept += " ORDER BY _partition, _offset"
        elif not key:
            kept += " WHERE NOT _deleted"  # in ksqlDB's dialect, a stream skips records without a value
        self._db.execute(f"CREATE OR REPLACE VIEW _kept AS {kept}")
        items += ["_deleted", "_offset"] * bool(key)
        return self._store.rows(self._db, f"SELECT {', '.join(items)} FROM _kept")

    def _set_aside(self, reasons: Mapping[int, str], count: int, batches: list[Any]) -> None:
        if len(reasons) == count >= _ALL_REFUSED_MIN:
            raise Paused(
                f"the target refuses all {count} rows of a step: {reasons[min(reasons)]}. Fix that, and RESUME"
            )
        places = self._db.execute(
            "FROM (SELECT row_number() OVER () - 1 AS n, _partition, _offset FROM _kept) WHERE n IN (SELECT unnest(?))",
            [list(reasons)],
        ).fetchall()
        refused = {(at, offset): self._run.endpoint.scrub(reasons[row]) for row, at, offset in places}
        self._mark(refused)
        self._position = dataclasses.replace(self._position, refused=(*self._position.refused, *refused))
        self._commit_step(batches)

    def _mark(self, reasons: Mapping[tuple[int, int], str]) -> None:
        if reasons:
            self._db.execute(
                "UPDATE _step SET _problem = marks.reason FROM (SELECT unnest(?) AS part, unnest(?) AS place, "
                "unnest(?) AS reason) AS marks WHERE (_partition, _offset) = (marks.part, marks.place)",
                [*map(list, zip(*reasons)), list(reasons.values())],
            )

    def _commit_step(self, batches: list[Any]) -> None:
        """Commits the step's range, with its rows that have a problem as dead letters."""
        bad = self._count("_problem NOTNULL")
        if bad and self._stops:
            raise Paused(
                f"{self._first_problem()}. Fix that and RESUME, or replace the connector with on_error = "
                "'dead_letter' to skip such records"
            )
        self._run.totals.update(bad=bad, records_out=-bad)
        self._position = dataclasses.replace(self._position, bad=self._position.bad + bad)
        with self._run.commit(self._position.to_json()) as out:
            for records in batches if bad else ():
                self._run.send_dead_letters(out, self._dead_letters(records))

    def _first_problem(self) -> str:
        first = "SELECT _partition, _offset, _problem FROM _step WHERE _problem NOTNULL LIMIT 1"
        [(at, offset, problem)] = self._db.execute(first).fetchall()
        return f"the record at offset {offset} of partition {at} of topic {self._topic} is bad: {problem}"

    def _dead_letters(self, records: Any) -> Rows:
        self._db.register("_records", records)
        headers = dead_letter_headers(self._topic, "'bad'", "_problem")
        return self._store.rows(
            self._db,
            f"""SELECT r.key, r.value, if(_timestamp >= '1970-01-01', _timestamp, NULL) AS timestamp,
              list_concat(r.headers, {headers}) AS headers
            FROM (SELECT _partition, _offset, _timestamp, _problem FROM _step WHERE _problem NOTNULL)
            JOIN _records AS r ON r.partition = _partition AND r."offset" = _offset ORDER BY _partition, _offset""",
        )

    def _finish(self) -> None:
        """Notes that the target is up to date, so that a restart repeats nothing. The group's offsets follow."""
        offsets = dict(self._next)
        self._position = dataclasses.replace(self._position.at(offsets), read_at=self._read_at)
        with self._run.commit(self._position.to_json()) as out:
            out.send_offsets(
                snapshot.group_of(self._run.connector), {(self._topic, at): it for at, it in offsets.items()}
            )
        self._report()

    def _report(self) -> None:
        position = self._position
        self._run.report(
            offsets=[[position.relation.name, *item] for item in position.offsets.items()],
            lag=sum(max(0, end - position.offsets[at]) for at, end in self._ends.items()),
        )
