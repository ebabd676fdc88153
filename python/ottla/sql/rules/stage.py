"""What all stages of a plan have in common.

A column has an id that is unique in its plan, and keeps it in all stages. The result of a stage is a stream or a table.
Its *delta* is what the present step has changed: the new rows of a stream, or the old and the new rows of a table,
which the column `_new` tells apart. A stage holds nothing that changes while a query runs; that is in the `Store`.
"""

from __future__ import annotations

import datetime
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Literal, NamedTuple

from ottla.sql.model import SECOND
from ottla.sql.rules.store import Store


class Expression(NamedTuple):
    """An SQL expression, and the ids of the columns that it uses."""

    sql: str
    uses: frozenset[str] = frozenset()


class WatermarkSpec:
    """What a plan requires of the watermark of one source.

    is_required      some stage acts on the source's watermark, so each record needs an event time
    is_tracked       the query tracks the watermark of each partition, if only for the queries that read its result
    lateness_rules   a record is late if one of these rules says so
    """

    def __init__(self) -> None:
        self.is_required = self.is_tracked = False
        self.lateness_rules: list[LatenessRule] = []


class TimeAttribute(NamedTuple):
    """Describes a column that follows the watermark: in all future rows it is above `watermark - lag`.

    specs    the specs of the sources whose event time this column is
    window   for a window bound, the id of the window's end
    base     for a window bound, the id of the time column that the window was computed from
    """

    lag: int
    specs: tuple[WatermarkSpec, ...]
    window: str = ""
    base: str = ""

    def require_watermark(self, lateness_rule: LatenessRule | None) -> None:
        """Records that a stage acts on the watermark, and which records arrive too late for that stage."""
        for spec in self.specs:
            spec.is_required = True
            if lateness_rule:
                spec.lateness_rules.append(lateness_rule)


class LatenessRule(NamedTuple):
    """A record is late if its time is at or below `watermark - lag`. With windows, its whole first window must be."""

    lag: int
    slide: int = 1
    size: int = 1

    def earliest_on_time(self, watermark: int) -> int:
        return (watermark - self.lag + 1 - self.size) // self.slide * self.slide + self.size


class Timer(NamedTuple):
    """An event-time timer for each row of a table. It fires when the watermark reaches the row's `column + lag`."""

    column: str
    lag: int

    def fired(self, watermark: int) -> str:
        """Returns the SQL condition for the rows whose timers have fired at this watermark."""
        # Without the cast, the limit would be cast to TIMESTAMP_NS, whose range is too small.
        return f"{self.column}::TIMESTAMP <= make_timestamp({watermark - self.lag})"


class Step(NamedTuple):
    store: Store
    old_watermark: int
    watermark: int
    is_first: bool

    @property
    def advances_watermark(self) -> bool:
        return self.watermark > self.old_watermark

    @property
    def is_cleanup_due(self) -> bool:
        """Expired state is deleted only when the watermark reaches another second."""
        return self.watermark // SECOND != self.old_watermark // SECOND


Reading = Timer | Literal["nothing", "all"]
"""Which rows of a table the next stage reads besides the delta: none, all, or those whose timer has not fired."""


class Stage:
    """One operator of a plan.

    name      the prefix of its tables in the store. The plan assigns it
    number    the number by which EXPLAIN and error messages refer to it
    columns   the ids that it can produce
    keys      sets of columns, each of which identifies a row
    implies   pairs of columns and another column that they determine
    times     its time attributes, by their ids
    record    the ids of the "time", "partition", "offset" and "key" of the record that a row came from, of whether
              it was "empty", and of the time that puts it in "order"
    joined_on after a join of streams, for each equality of other columns than times, the SQL that may stand for it
    needed    the columns that later stages use
    only_upserts   its result is a table from which no row is ever deleted
    """

    rule = "map"

    def __init__(self, *inputs: Stage, what: str = "") -> None:
        """Begins as a copy of the first input."""
        first = inputs[0] if inputs else None
        self.inputs = list(inputs)
        self.what = what
        self.name = ""
        self.number = 0
        self.is_table: bool = first.is_table if first else False
        self.columns: set[str] = set(first.columns) if first else set()
        self.keys: list[list[str]] = list(first.keys) if first else []
        self.implies: list[tuple[frozenset[str], str]] = list(first.implies) if first else []
        self.times: dict[str, TimeAttribute] = dict(first.times) if first else {}
        self.record: dict[str, str] = dict(first.record) if first else {}
        self.joined_on: list[list[str]] = first.joined_on if first else []
        self.only_upserts = False
        self.needed: set[str] = set()
        self.reading: Reading = "nothing"

    # --- Planning

    def push_down_projection(self) -> None:
        """Tells the inputs which columns and stored rows this stage reads. All later stages have already done so."""
        for source in self.inputs:
            source.needed |= self.needed & source.columns
            source.reading = self.reading

    def ancestors(self) -> list[Stage]:
        """All stages that it depends on, each after its inputs, and then itself."""
        return list(dict.fromkeys([*(stage for source in self.inputs for stage in source.ancestors()), self]))

    def determined(self, columns: Iterable[str]) -> set[str]:
        known = set(columns)
        while more := {column for causes, column in self.implies if causes <= known} - known:
            known |= more
        return known

    def window_timer(self, key: Iterable[str]) -> Timer | None:
        """Returns the timer that closes a row's window, or None if the key has no window bound."""
        windows = [Timer(id, self.times[id].lag) for id in key if id in self.times and self.times[id].window]
        return min(windows, key=lambda timer: timer.lag, default=None)

    def state_bound(self) -> str:
        """Describes what bounds its state, for display. Empty for a stateless stage."""
        return ""

    def delays(self) -> bool:
        """Whether some of its output waits for the watermark."""
        return self.rule in ("buffer", "close") or bool(getattr(self, "retention", None))

    def split_by(self) -> Collection[str] | None:
        """Rows that differ in one of these columns never affect each other. None means that no rows do."""
        return None

    # --- Running

    def delta(self) -> str:
        """A table or a subquery with the needed columns."""
        return f"{self.name}_delta"

    def rows(self) -> str:
        """A table or a subquery with the needed columns of all present rows, if the result is a table."""
        return f"{self.name}_rows"

    def has_changed(self, store: Store) -> bool:
        return store.counts[f"{self.name}_delta"] > 0

    def create(self, store: Store) -> None:
        """Creates its tables."""

    def conversions(self, old: Mapping[str, str], new: Mapping[str, str]) -> dict[str, str]:
        """A select list for each table of its state that a cast cannot convert from the old types of the ids."""
        return {}

    def late(self, store: Store) -> str | None:
        """A query for the partitions and offsets of the step's records that only its state shows to be late."""
        return None

    def run(self, step: Step) -> None:
        """Brings its delta and its rows up to date. The inputs have already run."""

    def expire(self, step: Step) -> None:
        """Drops the state that no later step needs. All stages have already run."""

    def waits_for(self, store: Store) -> tuple[int, str] | None:
        """The lowest watermark at which it would emit more rows, and a description of those rows."""
        return None

    def choose_cleanup_timer(self, own: Timer | None) -> Timer | None:
        """Returns the timer that deletes rows from the stage's result table, or None if all rows must be kept.

        `own` fires when the stage itself no longer needs a row. It applies only if the next stage reads no stored rows.
        """
        return own if self.reading == "nothing" else None if self.reading == "all" else self.reading


class Retention(NamedTuple):
    """Drops the state that has received no record for a given time."""

    column: str
    duration: int

    @staticmethod
    def of(stream: Stage, duration: int | None) -> Retention | None:
        if duration is None or stream.is_table or not stream.times:
            return None
        column = min(stream.times, key=lambda id: bool(stream.times[id].window))
        stream.times[column].require_watermark(None)
        return Retention(column, duration)

    def due(self, stage: Stage, step: Step) -> str | None:
        """The time up to which rows are dropped at the start of this step, if that has moved."""
        limit = (step.old_watermark - self.duration) // SECOND * SECOND
        return f"make_timestamp({limit})" if step.store.update_scalar(f"{stage.name}_retention", limit) else None

    def __str__(self) -> str:
        return f"a retention of {duration_text(self.duration)}"


def listed(columns: Iterable[str]) -> str:
    """Formats a select list. It returns a dummy column if there are none, because SQL has no empty list."""
    items = sorted(columns) if isinstance(columns, (set, frozenset)) else columns
    return ", ".join(items) or "true AS _none"


def same_key(key: Sequence[str], left: str, right: str) -> str:
    return " AND ".join(f"{left}.{id} IS NOT DISTINCT FROM {right}.{id}" for id in key) or "true"


def key_part(id: str, type: str) -> str:
    """Values that SQL considers equal must give the same bytes, but zero and NaN have a sign."""
    is_float = type in ("FLOAT", "DOUBLE")
    return f"if({id} = 0 OR isnan({id}), abs({id}), {id})" if is_float else id


def duration_text(microseconds: int) -> str:
    for unit, size in (("d", 86_400), ("h", 3600), ("m", 60), ("s", 1)):
        if microseconds and microseconds % (size * SECOND) == 0:
            return f"{microseconds // (size * SECOND)}{unit}"
    return f"{microseconds / 1000:.0f}ms"


def time_text(microseconds: int) -> str:
    try:
        time = datetime.datetime(1970, 1, 1) + datetime.timedelta(microseconds=microseconds)
    except OverflowError:
        return f"{microseconds // SECOND} s after 1970"
    return time.isoformat(" ", "milliseconds" if time.microsecond else "seconds")
