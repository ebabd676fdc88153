"""One topic of a sink with its target: how it recovers, how it follows the columns, and its part of a step."""

from __future__ import annotations

import contextlib
import dataclasses
import math
import tempfile
import time
from collections.abc import Mapping
from typing import Any, NamedTuple

from ottla._client.transactions import Transaction
from ottla._common.clock import monotonic
from ottla._display.render import count
from ottla.connectors import sink_moves, sink_rows
from ottla.connectors.endpoint import Endpoint, Unavailable
from ottla.connectors.run import Run, recopy_text
from ottla.connectors.sink_position import Position, Positions, key_of
from ottla.connectors.target import Destination, DriverTarget, Refused, Step
from ottla.sql import database
from ottla.sql.database import quote_if_needed
from ottla.sql.model import REGISTRY_FORMATS
from ottla.sql.rows import Store
from ottla.sql.runtime.catalog import Connector
from ottla.sql.runtime.feed import Bounds, Link, identity_of, topic_settings
from ottla.sql.runtime.pipeline import Paused
from ottla.sql.serialization.discovery import discover, latest_schema
from ottla.sql.serialization.widening import follows_exactly

# If a target refuses a whole step of at least this many rows, the target is at fault rather than the rows.
_ALL_REFUSED_MIN = 10
# A warning names at most this many fields.
_LEFT_OUT_MAX = 20
# An idle sink commits its offsets again at this interval, because a group's offsets would otherwise expire.
_IDLE_COMMIT_SECONDS = 86_400
# This is the initial estimate of the time that one table's part of a step takes.
_FIRST_STEP_SECONDS = 0.1


class Shared(NamedTuple):
    """What the tables of a task have in common."""

    run: Run
    driver: Any
    # This is what the driver's `connect` has returned.
    connection: Any
    positions: Positions
    store: Store
    db: database.Connection


def destination_of(sink: Connector, index: int, endpoint: Endpoint, position: Position, connection: Any) -> Destination:
    relation, names = position.relation, tuple(position.named(position.offsets))
    columns, own = (*relation.columns, *position.dropped), endpoint.for_topic(sink, relation.topic)
    return Destination(own, sink, relation.topic, columns, position.key, names, index, position.number, connection)


def known(topic: str, bounds: Bounds | None) -> Bounds:
    if bounds is None:
        raise Unavailable(f"the offsets of topic {topic} are not available")
    return bounds


def current_bounds(link: Link, topic: str, *, is_stable: bool = False) -> Bounds:
    return known(topic, link.bounds([topic], is_stable=is_stable).get(topic))


def remedy(sink: Connector, topic: str) -> str:
    """The sentence that tells how to start a table anew."""
    if sink.splits_topics:
        return "Delete its target, drop the connector and create it again"
    statement = recopy_text(sink, topic) if sink.has_many_topics else f"RECOPY {quote_if_needed(sink.name)}"
    return f"To replace the rows in its target with those that the topic has now, run {statement}"


def own_offsets(
    target: DriverTarget, position: Position, destination: Destination, again: str
) -> dict[str, int] | None:
    """What the target has of this task's partitions. `again` says what to do with the rows of an earlier topic."""
    if (offsets := target.offsets()) is None:
        return None
    topic = position.relation.topic
    if any(name.startswith(f"{topic}/") and name.split("/")[1] != position.topic_id for name in offsets):
        raise Paused(f"the target has the rows of another topic that was also named {topic}. {again}")
    if not position.has_steps and destination.endpoint.function is None:
        if others := {name.split("/")[0] for name in offsets} - {topic}:
            raise Paused(
                f"the target has the rows of topic {min(others)}; choose another one, or combine them in a query"
            )
    return {name: offsets[name] for name in position.named(position.offsets) if name in offsets}


class Table:
    """A topic whose target is open. After any error it is closed, and a new one starts from the committed position.

    position   it is ahead of the committed one until the sink stores it
    next       the offsets of the consumer
    ends       those of the topic, as of the last fetch
    goal       the offsets up to which it must write without delay, or None
    batches    the records that are read, and not yet written
    size       their bytes
    missing    says which rows wait inside the target, if its user allows none to be missing
    seconds    how long its part of the last step took
    """

    def __init__(self, stack: contextlib.ExitStack, shared: Shared, position: Position, bounds: Bounds) -> None:
        self._shared, self._run, self._link = shared, shared.run, shared.run.link
        run, sink, relation = shared.run, shared.run.connector, position.relation
        self.topic, self.found, self._remedy = relation.topic, bounds.topic, remedy(sink, relation.topic)
        self._stops = (sink.options.on_error or ("stop" if relation.kind == "table" else "dead_letter")) == "stop"
        # The columns of an undeclared topic were derived from these schemas.
        self._schemas: list[Any] = []
        self._left_out: set[str] = set()
        self._decoded = self._decoding(position)
        stack.callback(self._forget_records)
        self.batches: list[Any] = []
        self.size, self.seconds, self.maintained = 0, _FIRST_STEP_SECONDS, -math.inf
        self.has_recovered = False
        self.missing: str | None = None

        if self.found.id != position.topic_id != identity_of(self._link, self.topic, self.found.id):
            raise Paused(f"topic {self.topic} was deleted and created again. {self._remedy}")
        owned = [at for at in bounds.ends if not sink.splits_topics or at % sink.options.tasks == run.index]
        has_grown = position.has_steps and len(owned) > len(position.offsets)
        position = dataclasses.replace(position, offsets={at: position.offsets.get(at, 0) for at in owned})
        destination = destination_of(sink, run.index, run.endpoint, position, shared.connection)
        self._destination = destination._replace(stops=self._stops, report=self._report, check_stopped=self._link.check)
        self._target: DriverTarget = stack.enter_context(shared.driver.open_target(self._destination))
        known = position.offsets | (position.ends or {})
        self.position = position = self._reconciled(position)
        self.next = dict(position.offsets)
        self.check_bounds(bounds)
        if position.has_steps and any(offset > known[at] for at, offset in self.next.items()):
            raise Paused(
                "its target has steps that this cluster does not know, as after a restore or a failover, and new "
                f"records may have taken their offsets. {self._remedy}. If you know that topic {self.topic} has lost "
                "no record, keep the target, and drop the connector: a new one continues from the target's offsets"
            )
        self.ends = {at: bounds.ends[at] for at in owned}
        self.goal: dict[int, int] | None = dict(self.ends)
        # `_probe` has a time, and the end offsets at that time.
        self._read_at, self._probe = position.read_at, (bounds.time, dict(self.ends))
        settings = topic_settings(self._link, self.topic) if relation.kind == "table" else {}
        is_compacted = "compact" in settings.get("cleanup.policy", "")
        self.tombstone_seconds = int(settings["delete.retention.ms"]) / 1000 if is_compacted else math.inf
        if relation.kind == "table" and not settings:
            self._warn("deletes", f"it cannot notice missed deletes without DescribeConfigs on topic {self.topic}")
        self.check_tombstones()
        if not position.moves:
            # Clear the warning, because a source connector may have replaced the topic during this run.
            self._warn("partitions", None)
        # This file lists the superseded records.
        self._skipped: str | None = None
        if relation.kind == "table" and self.found.partition_count > 1:
            is_rewound = any(offset < known[at] for at, offset in position.offsets.items()) and position.ends is None
            self._order_moved_keys(stack, has_grown=has_grown, starts_over=is_rewound or not position.has_steps)

    def _warn(self, key: str, text: str | None) -> None:
        if text and self._run.connector.has_many_topics:
            text = f"table {self.topic}: {text}"
        self._run.warn(f"{self.topic}/{key}", text)

    def _report(self, text: str | None) -> None:
        self._run.report(progress=text and f"table {self.topic}: {text}")

    # --- Recovery

    def _reconciled(self, position: Position) -> Position:
        """The offsets in the target win. So a restored target catches up, and a recreated sink continues."""
        stored = own_offsets(self._target, position, self._destination, self._remedy)
        location = self._destination.endpoint.location
        if stored is None and position.has_steps and position.location != location:
            raise Paused(f"it has written to {position.location}, and {location} would lack those rows. {self._remedy}")
        position = dataclasses.replace(position, location=location, read_at=position.read_at or time.time())
        if stored is None or stored == position.stored:
            return position
        if position.ends is not None and stored == position.stored | position.named(position.ends):
            return dataclasses.replace(position.at(position.offsets | position.ends), stored=stored)
        first = self._run.connector.starts[position.relation.name] if position.starts is None else position.starts
        names = dict(zip(position.offsets, position.named(position.offsets)))
        offsets = {at: stored.get(name, first.get(at, 0)) for at, name in names.items()}
        if position.has_steps or stored:
            warning = "its target was restored, so it continues from the offsets in its target"
            if not stored:
                warning = "its target is new or was emptied, so it starts again from the beginning"
            elif not position.has_steps:
                warning = "it continues from the offsets that an earlier sink has stored in its target"
            if stored and position.relation.kind == "table":
                warning += ". If they are older than the topic's delete.retention.ms, deleted rows may stay there"
            self._warn("offsets", warning)
        return dataclasses.replace(position.at(offsets), stored=stored, read_at=time.time())

    def _order_moved_keys(self, stack: contextlib.ExitStack, *, has_grown: bool, starts_over: bool) -> None:
        """Records after the barrier are in their keys' present partitions, so they are newer than all before it."""
        position, barrier = self.position, self.position.barrier
        if has_grown or starts_over:
            barrier = current_bounds(self._link, self.topic, is_stable=True).ends
        moves = sink_moves.Moves(0, 0, False)
        if barrier is not None and not self.has_read(barrier) and (has_grown or starts_over or position.superseded):
            directory = stack.enter_context(tempfile.TemporaryDirectory(dir=self._shared.store.directory))
            self._report("it reads all keys first, to find those that have moved to another partition")
            try:
                file = f"{directory}/superseded.parquet"
                moves = sink_moves.find_moves(self._link, self.topic, barrier, self.tombstone_seconds, file)
            finally:
                self._report(None)
            self._skipped = file if moves.superseded else None
        doubt = self._doubt(moves, has_grown=has_grown, starts_over=starts_over) or position.moves
        self.position = dataclasses.replace(position, barrier=barrier, superseded=moves.superseded, moves=doubt)
        if doubt:
            self._warn("partitions", f"keys have moved in topic {self.topic}, as when partitions are added. {doubt}")

    def _doubt(self, moves: sink_moves.Moves, *, has_grown: bool, starts_over: bool) -> str:
        """What the records cannot settle, or nothing."""
        if moves.is_old and starts_over:
            return "Compaction may have removed their deletes, so the target may have rows that were deleted"
        if moves.tied:
            keys = count(moves.tied, "key")
            return f"For {keys}, two partitions have records with the same timestamp, so the older one may have won"
        if not (has_grown or moves.superseded):
            return ""
        if self._run.connector.splits_topics:
            return "Its tasks keep no order among each other, so an older change of a key may overwrite a newer one"
        if not self._shared.driver.MERGES:
            return (
                "It skips the changes that a key has left in its former partition, unless it has written them before. "
                "_offset does not order those and the later ones"
            )
        return ""

    def check_bounds(self, bounds: Bounds) -> None:
        if self.position.loss:
            raise Paused(f"{self.position.loss}. {self._remedy}")
        for at, offset in self.next.items():
            if offset < bounds.starts[at]:
                raise Paused(
                    f"it needs offset {offset} of partition {at} of topic {self.topic}, but the records before "
                    f"{bounds.starts[at]} were deleted, by retention or otherwise. {self._remedy}"
                )
        for at, offset in (self.position.ends or self.next).items():
            if offset > bounds.ends[at]:
                self.pause_for_loss(
                    f"it has read partition {at} of topic {self.topic} up to offset {offset}, but that ended at "
                    f"{bounds.ends[at]}: the cluster has lost records, as after a restore"
                )

    def pause_for_loss(self, loss: str) -> None:
        """The position keeps the reason. New records will take the lost offsets, and a later run would skip them."""
        self._shared.positions.store(dataclasses.replace(self.position, loss=loss))
        raise Paused(f"{loss}. {self._remedy}")

    def check_tombstones(self) -> None:
        """Notes up to which time it has read. Raises if compaction may have removed an unread tombstone."""
        now = time.time()
        if now - self._read_at > self.tombstone_seconds and self.position.has_steps:
            ends = current_bounds(self._link, self.topic).ends
            if any(ends[at] > offset for at, offset in self.position.offsets.items()):
                raise Paused(
                    f"it is {(now - self._read_at) / 3600:.1f} hours behind, which is more than delete.retention.ms of "
                    f"topic {self.topic}, so compaction may have removed deletes that it has not read. {self._remedy}. "
                    "If you know that it has not, increase that setting and RESUME"
                )
            self._read_at = now
        if self.has_read(self._probe[1]):
            self._read_at, self._probe = max(self._read_at, self._probe[0]), (now, dict(self.ends))

    def catch_up(self, bounds: Bounds) -> None:
        """Sets the goal for a `wait`, which must also notice that the target of an idle table has lost rows."""
        if own_offsets(self._target, self.position, self._destination, self._remedy) not in (
            None,
            self.position.stored,
        ):
            raise Unavailable("the offsets in its target have changed")
        self.goal = {at: bounds.ends[at] for at in self.next}

    # --- Reading

    def has_read(self, ends: Mapping[int, int]) -> bool:
        return all(offset >= ends.get(at, 0) for at, offset in self.next.items())

    @property
    def repeats(self) -> bool:
        return self.position.ends is not None

    @property
    def can_write(self) -> bool:
        """A repeated step must have exactly the same records."""
        return self.position.ends is None or self.has_read(self.position.ends)

    @property
    def limits(self) -> dict[int, int] | None:
        """The offsets at which it must stop reading for now."""
        ends, barrier = self.position.ends, self.position.barrier
        if ends is None and barrier is not None and not self.has_read(barrier):
            ends = barrier
        return None if ends is None else {at: ends.get(at, 0) for at in self.next}

    @property
    def lag(self) -> int:
        return sum(max(0, end - self.position.offsets[at]) for at, end in self.ends.items())

    # --- Columns

    def _follow_columns(self) -> Position:
        """The catalog was read after the poll. A source declares a new column before it writes one."""
        position, old = self.position, self.position.relation
        declared = self._run.catalog.get(old.name)
        new = old
        if declared is not None and declared.relation.topic == self.topic:
            new = declared.relation
        elif old.value_format in REGISTRY_FORMATS:
            schemas = [latest_schema(self._link, f"{self.topic}-{what}") for what in ("key", "value")]
            if schemas != self._schemas:
                new, self._schemas = dataclasses.replace(discover(self._link, self.topic), name=old.name), schemas
        elif old.value_format == "json":
            self._warn_of_fields()
        if new == old:
            return position
        if (new.kind, key_of(new)) != (old.kind, key_of(old)):
            raise Paused(f"the key of {old.name} has changed. {self._remedy}")
        types = {name.lower(): type for name, type in new.columns}
        before = (*old.columns, *position.dropped)
        for name, type in before:
            if not follows_exactly(type, types.get(name.lower(), type)):
                raise Paused(
                    f"column {name} of {old.name} has changed from {type} to {types[name.lower()]}. {self._remedy}"
                )
        dropped = tuple(it for it in before if it.name.lower() not in types)
        position = dataclasses.replace(position, relation=new, dropped=dropped)
        self._decoded = self._decoding(position)
        return position

    def _decoding(self, position: Position) -> sink_rows.Decoded:
        shared = self._shared
        return sink_rows.Decoded(self._link, shared.store, shared.db, position, merges=shared.driver.MERGES)

    def _warn_of_fields(self) -> None:
        relation = self.position.relation
        found = sink_rows.unknown_fields(self._shared.db, relation, self.batches)
        if found - self._left_out and len(self._left_out) < _LEFT_OUT_MAX:
            self._left_out = set(sorted(self._left_out | found)[:_LEFT_OUT_MAX])
            self._warn(
                "fields",
                f"it leaves out the fields {', '.join(sorted(self._left_out))}, which the first records "
                f"lacked; to copy them from now on, declare all columns: CREATE {relation.kind.upper()} ...",
            )

    # --- Writing

    def begin_step(self) -> None:
        """Decodes the records. The position of a new step must be committed before `write`, with the dead letters."""
        is_new, started = self.position.ends is None, monotonic()
        if is_new:
            position = self._follow_columns()
            self.position = dataclasses.replace(position, number=position.number + 1, ends=dict(self.next))
        decoded = self._decoded
        decoded.load(self.batches, self._skipped)
        self.seconds = monotonic() - started
        if is_new:
            self._count_bad(decoded)
            return self._run.totals.update(records_in=sum(map(len, self.batches)), records_out=decoded.count)
        decoded.mark({(at, offset): "refused" for at, offset in self.position.refused})
        # More records can be bad than in the first attempt, for example if a schema was deleted.
        if decoded.bad > self.position.bad:
            raise Paused(f"it must repeat its last step, but {decoded.first_problem()}. Fix that, and RESUME")

    def _count_bad(self, decoded: sink_rows.Decoded) -> None:
        """The next commit must have the dead letters."""
        if decoded.bad and self._stops:
            raise Paused(
                f"{decoded.first_problem()}. Fix that and RESUME, or replace the connector with on_error = "
                "'dead_letter' to skip such records"
            )
        self._run.totals.update(bad=decoded.bad, records_out=-decoded.bad)
        self.position = dataclasses.replace(self.position, bad=self.position.bad + decoded.bad)

    def send_dead_letters(self, out: Transaction) -> None:
        for letters in self._decoded.dead_letters():
            self._run.send_dead_letters(out, letters)

    def write(self) -> None:
        position, decoded, started = self.position, self._decoded, monotonic()
        assert position.ends is not None
        ends = position.named(position.ends)
        step = Step(self._destination.step_id(position.number), position.number, position.key, position.stored, ends)
        while (rows := decoded.rows()) is not None:
            try:
                self._target.commit(rows, step)
                self.position = dataclasses.replace(self.position, stored=position.stored | ends)
                break
            except Refused as refusal:
                self._set_aside(decoded, refusal.reasons, len(rows))
            self._link.check()
        self._forget_records()
        self.seconds += monotonic() - started
        self.has_recovered = True

    def _set_aside(self, decoded: sink_rows.Decoded, reasons: Mapping[int, str], total: int) -> None:
        if len(reasons) == total >= _ALL_REFUSED_MIN:
            raise Paused(
                f"the target refuses all {total} rows of a step: {reasons[min(reasons)]}. Fix that, and RESUME"
            )
        places = decoded.places(list(reasons))
        refused = {place: self._run.endpoint.scrub(reasons[row]) for row, place in places.items()}
        decoded.mark(refused)
        self._count_bad(decoded)
        self.position = dataclasses.replace(self.position, refused=(*self.position.refused, *refused))
        with self._shared.positions.transaction(self.position) as out:
            self.send_dead_letters(out)

    def _forget_records(self) -> None:
        self._decoded.clear()
        self.batches, self.size = [], 0

    def finish(self) -> bool:
        """Notes that the target has all that was read. Returns whether the position is worth a commit."""
        committed = self._shared.positions[self.topic]
        is_old = self._read_at - committed.read_at > min(self.tombstone_seconds / 20, _IDLE_COMMIT_SECONDS)
        if self.goal is not None and self.has_read(self.goal):
            self.goal, self.has_recovered = None, True
        is_same = (self.next, None, self.position.moves) == (committed.offsets, committed.ends, committed.moves)
        if is_same and not is_old:
            return False
        self.position = dataclasses.replace(self.position.at(dict(self.next)), read_at=self._read_at)
        if self.position.barrier is not None and self.has_read(self.position.barrier):
            self.position, self._skipped = dataclasses.replace(self.position, barrier=None, superseded=0), None
        return True

    @property
    def needs_upkeep(self) -> bool:
        return hasattr(self._target, "maintain") or hasattr(self._target, "retry")

    def maintain(self) -> None:
        """The target decides by itself whether anything is due."""
        self.maintained = monotonic()
        if (maintain := getattr(self._target, "maintain", None)) is not None:
            self._warn("maintenance", maintain())
        if self._destination.endpoint.function is None and (retry := getattr(self._target, "retry", None)):
            text = retry()
            self._warn("waiting", None if self._stops else text)
            self.missing = text if self._stops else None
