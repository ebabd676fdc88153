"""Joins: of a stream with a table, of two streams, and of two tables."""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple

from ottla.sql.rules.recompute import Recompute
from ottla.sql.rules.stage import (
    Expression,
    LatenessRule,
    Retention,
    Stage,
    Step,
    Timer,
    duration_text,
    listed,
    time_text,
)
from ottla.sql.rules.store import Store

# An as-of join deletes superseded versions when their number has doubled since the last time, and is at least this.
_PRUNE_MIN = 8


class Join(NamedTuple):
    """`pairs` has the left and right columns that the condition needs to be equal."""

    # The kind is INNER, LEFT, FULL, SEMI or ANTI.
    kind: str
    condition: Expression
    pairs: list[tuple[str, str]]

    def sql(self, items: str, left: str, right: str) -> str:
        return f"SELECT {items} FROM {left} AS _left {self.kind} JOIN {right} AS _right ON {self.condition.sql}"

    def push_down_projection(self, stage: Stage, *more: str) -> None:
        for source in stage.inputs:
            source.needed |= {*stage.needed, *self.condition.uses, *more} & source.columns

    def describe(self, stage: Stage) -> None:
        """Gives a stage, which began as a copy of its left input, the columns and keys of the join."""
        if self.kind in ("SEMI", "ANTI"):
            return
        left, right = stage.inputs
        stage.columns |= right.columns
        # What is constant on one side may also be NULL after an outer join.
        stage.implies = [(causes, id) for causes, id in left.implies if causes or self.kind != "FULL"]
        stage.implies += [(causes, id) for causes, id in right.implies if causes or self.kind == "INNER"]
        if self.kind == "INNER":
            stage.implies += [(frozenset([a]), b) for pair in self.pairs for a, b in (pair, pair[::-1])]
        stage.keys = left.keys if self.kind != "FULL" and self.matches_one(right) else []
        stage.keys = stage.keys + (right.keys if self.kind == "INNER" and self.matches_one(left) else [])
        constants = left.determined([]) | right.determined([])
        both = [[id for id in (*a, *b) if id not in constants] for a in left.keys[:2] for b in right.keys[:2]]
        stage.keys = stage.keys or both
        if self.kind == "FULL":
            stage.record = {}

    def matches_one(self, side: Stage) -> bool:
        """Whether a row of the other side has at most one match in this one."""
        known = side.determined(id for pair in self.pairs for id in pair)
        return any(set(key) <= known for key in side.keys)

    def columns(self) -> list[str]:
        return [id for pair in self.pairs for id in pair]


class Span(NamedTuple):
    """The bounds of an interval join: the time column `right` is from `low` to `high` microseconds after `left`."""

    left: str
    right: str
    low: int
    high: int


def propagate_time(stage: Stage, source: Stage, column: str, lag: int) -> None:
    """Records that a stage emits the rows of a source up to `lag` behind the watermark, by one of its time columns."""
    known = source.times[column]
    for id, time in source.times.items():
        if id == column or time.window and (time.base == column or time.window == known.window):
            stage.times[id] = time._replace(lag=time.lag + lag - known.lag)


class LookupJoin(Stage):
    """Joins the new rows of a stream with the present rows of a table."""

    def __init__(self, stream: Stage, table: Stage, what: str, join: Join) -> None:
        super().__init__(stream, table, what=what)
        self.join = join
        join.describe(self)

    def push_down_projection(self) -> None:
        self.join.push_down_projection(self)
        self.inputs[1].reading = "all"

    def delta(self) -> str:
        return f"({self.join.sql(listed(self.needed), self.inputs[0].delta(), self.inputs[1].rows())})"

    def has_changed(self, store: Store) -> bool:
        return self.inputs[0].has_changed(store)


class StreamJoin(Stage):
    """Keeps the rows of both streams until their cleanup timers fire."""

    def __init__(self, left: Stage, right: Stage, what: str, join: Join, span: Span | None) -> None:
        super().__init__(left, right, what=what)
        self.join = join
        self.span = span
        self.cleanup_timers: list[Timer | None] = [None, None]
        join.describe(self)
        self.times = {}
        sides = 2 if join.kind == "INNER" else 1
        self.joined_on = [list(pair[:sides]) for pair in join.pairs if pair[0] not in left.times]
        if span:
            # This timer fires for a left row when all right rows that can match it have arrived.
            self.emit_timer = Timer(span.left, right.times[span.right].lag + span.high)
            self.lag = max(left.times[span.left].lag, self.emit_timer.lag)
            propagate_time(self, left, span.left, self.lag)
            # A buffered join can accept a left row until its timer fires, because its matches are kept that long.
            first, second = left.times[span.left], right.times[span.right]
            first.require_watermark(LatenessRule(self.lag if self.rule == "buffer" else first.lag))
            second.require_watermark(LatenessRule(second.lag))

    def push_down_projection(self) -> None:
        self.join.push_down_projection(self, *(timer.column for timer in self.cleanup_timers if timer))

    def state_bound(self) -> str:
        span = self.span.high - self.span.low if self.span else 0
        return f"the rows of {duration_text(span)}" if span else "the rows of open windows"

    def split_by(self) -> Collection[str]:
        return self.join.columns()

    def sides(self) -> tuple[str, str]:
        return f"{self.name}_left", f"{self.name}_right"

    def create(self, store: Store) -> None:
        for table, source in zip(self.sides(), self.inputs):
            store.create(table, f"FROM {source.delta()}", is_state=True)
        store.create(self.delta(), self.join.sql(listed(self.needed), *self.sides()))

    def keep(self, side: int, store: Store) -> bool:
        """Adds the new rows of a side to its state. Returns whether there may be any."""
        has_rows = self.inputs[side].has_changed(store)
        if has_rows:
            store.insert(self.sides()[side], f"FROM {self.inputs[side].delta()}")
        return has_rows

    def expire(self, step: Step) -> None:
        for table, timer in zip(self.sides(), self.cleanup_timers):
            if timer and step.is_cleanup_due:
                step.store.delete(table, timer.fired(step.watermark))


class InnerStreamJoin(StreamJoin):
    """An inner join of streams: new left rows with the old right ones, and all left rows with the new right ones."""

    rule = "delta"

    def __init__(self, left: Stage, right: Stage, what: str, join: Join, bound: Span | list[Retention]) -> None:
        super().__init__(left, right, what, join, bound if isinstance(bound, Span) else None)
        self.retention = None
        if isinstance(bound, Span):
            lag = left.times[bound.left].lag - bound.low
            self.cleanup_timers = [self.emit_timer, Timer(bound.right, lag)]
            propagate_time(self, right, bound.right, max(right.times[bound.right].lag, lag))
        else:
            self.cleanup_timers = [Timer(*retention) for retention in bound]
            self.retention = bound[0]

    def state_bound(self) -> str:
        return str(self.retention or super().state_bound())

    def run(self, step: Step) -> None:
        store, (left, right), items = step.store, self.sides(), listed(self.needed)
        self.keep(0, store)
        pairs = []
        if self.inputs[0].has_changed(store) and store.counts[right]:
            pairs.append(self.join.sql(items, self.inputs[0].delta(), right))
        if self.inputs[1].has_changed(store) and store.counts[left]:
            pairs.append(self.join.sql(items, left, self.inputs[1].delta()))
        if pairs:
            store.put(self.delta(), " UNION ALL ".join(pairs))
        else:
            store.clear(self.delta())
        self.keep(1, store)


class BufferedJoin(StreamJoin):
    """Buffers each left row until the watermark has passed its last possible match, and then joins it once."""

    rule = "buffer"

    def __init__(self, left: Stage, right: Stage, what: str, join: Join, span: Span) -> None:
        super().__init__(left, right, what, join, span)
        self.cleanup_timers = [None, Timer(span.right, self.lag - span.low)]

    def joined(self, ready: str) -> str:
        return self.join.sql(listed(self.needed), ready, self.sides()[1])

    def run(self, step: Step) -> None:
        store, left, ready = step.store, self.sides()[0], self.emit_timer.fired(step.watermark)
        has_rows = self.keep(0, store)
        self.keep(1, store)
        if store.counts[left] and (has_rows or step.advances_watermark):
            store.put(self.delta(), self.joined(f"(FROM {left} WHERE {ready})"))
            store.delete(left, ready)
        else:
            store.clear(self.delta())

    def waits_for(self, store: Store) -> tuple[int, str] | None:
        ((time,),) = store.fetch(f"SELECT epoch_us(min({self.emit_timer.column})) FROM {self.sides()[0]}")
        return None if time is None else (time + self.emit_timer.lag, f"the join of the row of {time_text(time)}")


class AsOfJoin(BufferedJoin):
    """The right rows are versions. Of those with the same time, the last in `order` wins.

    deleted   the column that marks a table's tombstones. They are versions, too, which match nothing
    """

    def __init__(
        self, left: Stage, right: Stage, what: str, join: Join, span: Span, order: list[str], deleted: str | None
    ) -> None:
        super().__init__(left, right, what, join, span)
        self.cleanup_timers = [None, None]
        self.keys, self.joined_on = left.keys, left.joined_on
        self.time, self.order, self.deleted = span.right, order, deleted
        # Among the versions of a key whose timers have fired, only the newest can still match a left row.
        self.version_timer = Timer(span.right, self.lag - span.high)

    def push_down_projection(self) -> None:
        self.join.push_down_projection(self, *self.order, self.deleted or "")

    def state_bound(self) -> str:
        return "the waiting left rows, and the newest version of each key"

    def _rank(self, *also: str) -> str:
        key = [*(right for _, right in self.join.pairs), *also]
        order = listed(f"{id} DESC" for id in (self.time, *self.order))
        return f"row_number() OVER ({f'PARTITION BY {listed(key)}' if key else ''} ORDER BY {order})"

    def joined(self, ready: str) -> str:
        wanted = " AND ".join(f"{left} IS NOT DISTINCT FROM {right}" for left, right in self.join.pairs)
        versions = f"{self.sides()[1]} SEMI JOIN {ready} ON {wanted}" if wanted else self.sides()[1]
        items = [
            f"if({self.deleted}, NULL, {id}) AS {id}" if self.deleted and id in self.inputs[1].columns else id
            for id in sorted(self.needed)
        ]
        join = self.join._replace(kind=f"ASOF {self.join.kind}")
        sql = join.sql(listed(items), ready, f"(FROM {versions} QUALIFY {self._rank(self.time)} = 1)")
        return sql + (f" WHERE NOT _right.{self.deleted}" if self.deleted and self.join.kind == "INNER" else "")

    def expire(self, step: Step) -> None:
        store, right = step.store, self.sides()[1]
        if step.is_cleanup_due and store.counts[right] >= max(2 * store.scalars.get(right, 0), _PRUNE_MIN):
            old = f"SELECT rowid FROM {right} WHERE {self.version_timer.fired(step.watermark)}"
            store.delete(right, f"rowid IN ({old} QUALIFY {self._rank()} > 1 OR {self.deleted or 'false'})")
            store.scalars[right] = store.counts[right]


class TableJoin(Recompute):
    """If the left table has a key, a right row touches the left rows that it matches. Otherwise equal columns do.

    merged   for a full join, an id for each pair: the column of the side that is there
    marker   for a full join in which those are no key, a left column that is never NULL. Without it, a left and a right
             row whose keys are NULL would get the same key
    """

    def __init__(self, left: Stage, right: Stage, what: str, join: Join, merged: list[str], marker: str | None) -> None:
        self.join = join
        self.merged = merged
        self.windows = [
            ((a, b), max(left.times[a].lag, right.times[b].lag))
            for a, b in join.pairs
            if left.window_timer([a]) and right.window_timer([b])
        ]
        self.by_left_key = bool(left.keys) and join.kind != "FULL" and not self.windows
        key = left.keys[0] if self.by_left_key else merged or [a for a, _ in join.pairs]
        super().__init__(left, right, what=what, key=key, window=None)
        join.describe(self)
        self.columns |= set(merged)
        self.is_merged_key = bool(merged) and not marker
        if marker:
            self.keys = [[*key, marker] for key in self.keys]
        elif self.is_merged_key:
            self.keys = [merged, *self.keys]
        self.times = {}
        for (a, b), lag in self.windows[:1]:
            self.window = Timer(key[join.pairs.index((a, b))], lag)
            if merged:
                self.times = {self.window.column: left.times[a]._replace(lag=lag, window=self.window.column)}
            else:
                propagate_time(self, left, a, lag)

    def push_down_projection(self) -> None:
        super().push_down_projection()
        self.join.push_down_projection(self)
        for side, source in enumerate(self.inputs):
            source.reading = Timer(self.windows[0][0][side], self.windows[0][1]) if self.windows else "all"

    def split_by(self) -> Collection[str]:
        return self.join.columns()

    def _side_key(self, side: int) -> list[str]:
        return [pair[side] for pair in self.join.pairs]

    def touched(self) -> str:
        left, right = self.inputs
        if self.by_left_key:
            matching = self.join._replace(kind="SEMI").sql(listed(self.key), left.rows(), right.delta())
            return f"{super().touched()} UNION ALL {matching}"
        items = [listed(f"{id} AS {own}" for id, own in zip(self._side_key(side), self.key)) for side in (0, 1)]
        return f"SELECT {items[0]} FROM {left.delta()} UNION ALL SELECT {items[1]} FROM {right.delta()}"

    def result(self) -> str:
        left, right = (source.rows() for source in self.inputs)
        if self.by_left_key:
            return self.join.sql(listed(self.needed), self.of_touched(left), right)
        merged = {id: f"coalesce({a}, {b}) AS {id}" for id, (a, b) in zip(self.merged, self.join.pairs)}
        items = listed(merged.get(id, id) for id in sorted(self.needed))
        sql = self.join.sql(items, self.of_touched(left, self._side_key(0)), self.of_touched(right, self._side_key(1)))
        if self.is_merged_key:
            # Two rows with the same merged key would become one record of the result's table.
            reason = "both sides of a FULL JOIN have rows with the same key that do not match, such as a NULL key"
            reason += ", which IS NOT DISTINCT FROM would match"
            sql += f" QUALIFY if(count(*) OVER (PARTITION BY {listed(self.merged)}) > 1, error('{reason}'), true)"
        return sql
