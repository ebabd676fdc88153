"""EMIT FINAL: rows are kept until the watermark has passed their window, and then the block runs on them once."""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple

from ottla.sql.rules.map import Map
from ottla.sql.rules.source import Scan
from ottla.sql.rules.stage import Expression, Stage, Step, Timer, listed, same_key, time_text
from ottla.sql.rules.store import Store


class Block(NamedTuple):
    """Aggregates or window functions, whose rows affect each other only if they have the same key."""

    key: list[str]
    outputs: dict[str, Expression]
    is_grouped: bool

    def uses(self, needed: set[str]) -> set[str]:
        return set(self.key).union(*(self.outputs[id].uses if id in self.outputs else [id] for id in needed))

    def sql(self, columns: set[str], source: str) -> str:
        items = [f"{self.outputs[id].sql} AS {id}" if id in self.outputs else id for id in sorted(columns)]
        groups = f"GROUP BY {listed(self.key) if self.key else '()'}" if self.is_grouped else ""
        return f"SELECT {listed(items)} FROM {source} {groups}"


def first_to_close(store: Store, table: str, timer: Timer, end: str) -> tuple[int, str] | None:
    ((time,),) = store.fetch(f"SELECT epoch_us(min({timer.column})) FROM {table}")
    if time is None:
        return None
    return time + timer.lag, f"the window that {'ends' if timer.column == end else 'starts'} at {time_text(time)}"


class Close(Stage):
    rule = "close"

    def __init__(self, source: Stage, what: str, block: Block, window: Timer) -> None:
        super().__init__(source, what=what)
        self.block = block
        self.window = window

    def push_down_projection(self) -> None:
        self.inputs[0].needed |= self.block.uses(self.needed)

    def state_bound(self) -> str:
        return "the rows of open windows"

    def split_by(self) -> Collection[str]:
        return self.block.key

    def create(self, store: Store) -> None:
        store.create(f"{self.name}_state", f"FROM {self.inputs[0].delta()}", is_state=True)
        store.create(self.delta(), self.block.sql(self.needed, f"{self.name}_state"))

    def run(self, step: Step) -> None:
        store, state, closed = step.store, f"{self.name}_state", self.window.fired(step.watermark)
        has_rows = self.inputs[0].has_changed(store)
        if has_rows:
            store.insert(state, f"FROM {self.inputs[0].delta()}")
        if not store.counts[state] or not (has_rows or step.advances_watermark):
            store.clear(self.delta())
        elif store.put(self.delta(), self.block.sql(self.needed, f"(FROM {state} WHERE {closed})")):
            store.delete(state, closed)

    def waits_for(self, store: Store) -> tuple[int, str] | None:
        return first_to_close(store, f"{self.name}_state", self.window, self.times[self.window.column].window)


def sessions(source: str, time: str, key: list[str], gap: int, start: str, end: str) -> str:
    """The rows of the source with the bounds of their sessions, as the macro `session` gives them."""
    order, span = f"PARTITION BY {listed(key)} ORDER BY {time}", f"to_microseconds({gap})"
    return f"""
        SELECT * EXCLUDE (_begins, {start}), {start}, max({time}::TIMESTAMP) OVER (PARTITION BY {listed(key)}, {start})
          + {span} AS {end}
        FROM (SELECT *, max(_begins) OVER ({order}) AS {start}
              FROM (SELECT *, if({time} < lag({time}) OVER ({order}) + {span}, NULL, {time}::TIMESTAMP) AS _begins
                    FROM {source}))"""


class Session(NamedTuple):
    time: str
    key: list[str]
    gap: int
    start: str
    end: str


class CloseSessions(Stage):
    """Emits the rows of a session with its bounds, once the watermark has reached its end.

    keeps_closed   whether it keeps the end of each closed session for one more gap, in the table NAME_given. A record
                   behind the watermark is then late only if it would extend a closed session. This requires that each
                   input row comes from one record
    """

    rule = "close"

    def __init__(self, source: Stage, what: str, session: Session) -> None:
        super().__init__(source, what=what)
        self.session = session
        # A record whose time is exactly the end of a session begins the next session.
        self.lag = source.times[session.time].lag - 1
        first, *maps = source.ancestors()[1:]
        self.keeps_closed = isinstance(first, Scan) and all(type(stage) is Map for stage in maps)

    def push_down_projection(self) -> None:
        self.inputs[0].needed |= self.needed & self.inputs[0].columns | {self.session.time, *self.session.key}
        self.inputs[0].needed |= {self.record["partition"], self.record["offset"]} if self.keeps_closed else set()

    def state_bound(self) -> str:
        return "the rows of open sessions"

    def split_by(self) -> Collection[str]:
        return self.session.key

    def create(self, store: Store) -> None:
        store.create(f"{self.name}_state", f"FROM {self.inputs[0].delta()}", is_state=True)
        store.create(self.delta(), sessions(f"(SELECT *, rowid AS _row FROM {self.name}_state)", *self.session))
        store.create(f"{self.name}_given", self._ends(), is_state=True)

    def _ends(self) -> str:
        return f"SELECT DISTINCT {listed([*self.session.key, self.session.end])} FROM {self.delta()}"

    def late(self, store: Store) -> str | None:
        if not self.keeps_closed or not store.counts[f"{self.name}_given"]:
            return None
        on = f"{same_key(self.session.key, 'r', 'g')} AND r.{self.session.time} < g.{self.session.end}"
        position = f"{self.record['partition']} AS _partition, {self.record['offset']} AS _offset"
        return f"SELECT {position} FROM {self.inputs[0].delta()} AS r SEMI JOIN {self.name}_given AS g ON {on}"

    def expire(self, step: Step) -> None:
        if self.keeps_closed and self.has_changed(step.store):
            step.store.insert(f"{self.name}_given", self._ends())
        if step.is_cleanup_due:
            cleanup_timer = Timer(self.session.end, self.lag + self.session.gap)
            step.store.delete(f"{self.name}_given", cleanup_timer.fired(step.watermark))

    def run(self, step: Step) -> None:
        store, state, session = step.store, f"{self.name}_state", self.session
        if self.inputs[0].has_changed(store):
            store.insert(state, f"FROM {self.inputs[0].delta()}")
        if not store.counts[state] or not step.advances_watermark:
            return store.clear(self.delta())
        # A session can end only where a row has just become one gap old.
        aged = Timer(session.time, self.lag + session.gap)
        keys = f"FROM {state} WHERE {aged.fired(step.watermark)} AND NOT {aged.fired(step.old_watermark)}"
        on = same_key(session.key, "s", "k")
        rows = sessions(f"(SELECT *, s.rowid AS _row FROM {state} AS s SEMI JOIN ({keys}) AS k ON {on})", *session)
        if store.put(self.delta(), f"FROM ({rows}) WHERE {Timer(session.end, self.lag).fired(step.watermark)}"):
            store.delete(state, f"rowid IN (SELECT _row FROM {self.delta()})")

    def waits_for(self, store: Store) -> tuple[int, str] | None:
        rows = sessions(
            f"(SELECT {listed({self.session.time, *self.session.key})} FROM {self.name}_state)", *self.session
        )
        return first_to_close(store, f"({rows})", Timer(self.session.end, self.lag), self.session.end)
