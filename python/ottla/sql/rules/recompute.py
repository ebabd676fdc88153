"""The general rule: a step finds the keys that its rows touch, computes their result again, and compares.

As a result, no function needs code to retract a row: after a deletion, `min` and `median` are simply recomputed.
"""

from __future__ import annotations

from collections.abc import Collection

from ottla.sql.rules.close import Block, Session, sessions
from ottla.sql.rules.stage import Retention, Stage, Step, Timer, listed, same_key
from ottla.sql.rules.store import Store


def _old_keys(table: str, key: list[str], retention: Retention, limit: str) -> str:
    newest = f"max({retention.column}::TIMESTAMP)"
    return f"SELECT {listed(key)} FROM {table} GROUP BY {listed(key)} HAVING {newest} <= {limit}"


class Collect(Stage):
    """Keeps the rows of a stream as a table. Retention drops whole keys, or without a key single rows."""

    rule = "recompute"

    def __init__(self, source: Stage, key: list[str], retention: int | None) -> None:
        super().__init__(source, what="keeps the rows of a stream")
        self.is_table = True
        self.key = key
        self.retention = None if source.window_timer(key) else Retention.of(source, retention)

    def push_down_projection(self) -> None:
        self.cleanup_timer = self.choose_cleanup_timer(None)
        self.needed.update(self.key, *(it[:1] for it in (self.retention, self.cleanup_timer) if it))
        self.inputs[0].needed |= self.needed

    def state_bound(self) -> str:
        return "the rows of open windows" if self.cleanup_timer else str(self.retention or "nothing: it keeps all rows")

    def create(self, store: Store) -> None:
        store.create(self.rows(), f"SELECT {listed(self.needed)} FROM {self.inputs[0].delta()}", is_state=True)
        store.create(self.delta(), f"SELECT *, true AS _new FROM {self.rows()}")

    def run(self, step: Step) -> None:
        store, rows = step.store, self.rows()
        store.clear(self.delta())
        if self.retention and (limit := self.retention.due(self, step)):
            old = f"{self.retention.column}::TIMESTAMP <= {limit}"
            if self.key:
                keys = _old_keys(rows, self.key, self.retention, limit)
                old = f"EXISTS (FROM ({keys}) AS k WHERE {same_key(self.key, 's', 'k')})"
            if store.put(self.delta(), f"SELECT *, false AS _new FROM {rows} AS s WHERE {old}"):
                store.delete(rows, old)
        if self.inputs[0].has_changed(store):
            store.insert(self.delta(), f"SELECT {listed(self.needed)}, true FROM {self.inputs[0].delta()}")
            store.insert(rows, f"SELECT {listed(self.needed)} FROM {self.delta()} WHERE _new")

    def expire(self, step: Step) -> None:
        if self.cleanup_timer and step.is_cleanup_due:
            step.store.delete(self.rows(), self.cleanup_timer.fired(step.watermark))


class Recompute(Stage):
    """Keeps its result as a table. A row of the result is final once the timer `window` has fired for it."""

    rule = "recompute"

    def __init__(self, *inputs: Stage, what: str, key: list[str], window: Timer | None) -> None:
        super().__init__(*inputs, what=what)
        self.is_table = True
        self.key = key
        self.window = window

    def touched(self) -> str:
        """A query for the keys whose result may have changed. It may repeat them."""
        return f"SELECT {listed(self.key)} FROM {self.inputs[0].delta()}"

    def result(self) -> str:
        """A query for the needed columns of the touched keys' result."""
        raise NotImplementedError

    def of_touched(self, rows: str, key: list[str] | None = None) -> str:
        """The rows whose key is touched. `key` has the ids under which these rows hold it."""
        on = " AND ".join(f"s.{id} IS NOT DISTINCT FROM t.{own}" for id, own in zip(key or self.key, self.key))
        return f"(FROM {rows} AS s SEMI JOIN {self.name}_touched AS t ON {on})" if self.key else rows

    def push_down_projection(self) -> None:
        self.cleanup_timer = self.choose_cleanup_timer(self.window)
        self.needed.update(self.key, self.cleanup_timer[:1] if self.cleanup_timer else ())

    def state_bound(self) -> str:
        return "its result for open windows" if self.cleanup_timer else "its result"

    def split_by(self) -> Collection[str]:
        return self.key

    def create(self, store: Store) -> None:
        store.create(f"{self.name}_touched", self.touched())
        store.create(self.rows(), self.result(), is_state=True)
        store.create(self.delta(), f"SELECT *, true AS _new FROM {self.rows()}")

    def touch(self, step: Step) -> bool:
        store = step.store
        if not step.is_first and not any(source.has_changed(store) for source in self.inputs):
            return False
        return store.put(f"{self.name}_touched", f"SELECT DISTINCT * FROM ({self.touched()})") > 0 or step.is_first

    def run(self, step: Step) -> None:
        store, fresh = step.store, f"{self.name}_fresh"
        if not self.touch(step):
            return store.clear(self.delta())
        store.put(fresh, self.result())
        counted = f"SELECT *, 1 AS _count FROM {fresh} UNION ALL SELECT *, -1 FROM {self.of_touched(self.rows())}"
        changed = f"SELECT * EXCLUDE (_count), sum(_count) AS _change FROM ({counted}) GROUP BY ALL HAVING _change <> 0"
        if store.put(self.delta(), f"SELECT * EXCLUDE (_change), _change > 0 AS _new FROM ({changed})"):
            store.delete(self.rows(), f"EXISTS (FROM {self.name}_touched AS t WHERE {same_key(self.key, 's', 't')})")
            store.insert(self.rows(), f"FROM {fresh}")

    def expire(self, step: Step) -> None:
        if self.cleanup_timer and step.is_cleanup_due:
            step.store.delete(self.rows(), self.cleanup_timer.fired(step.watermark))


class RecomputeBlock(Recompute):
    """Aggregates or window functions over a table. With `keeps_empty` a group outlasts its last row, as in ksqlDB."""

    def __init__(self, source: Stage, what: str, block: Block, *, keeps_empty: bool = False) -> None:
        super().__init__(source, what=what, key=block.key, window=source.window_timer(block.key))
        self.block = block
        self.keeps_empty = keeps_empty

    def push_down_projection(self) -> None:
        super().push_down_projection()
        self.inputs[0].needed |= self.block.uses(self.needed)
        self.inputs[0].reading = self.window or "all"

    def result(self) -> str:
        rows = self.inputs[0].rows()
        sql = self.block.sql(self.needed, self.of_touched(rows))
        if not self.keeps_empty:
            return sql
        of_nothing = self.block._replace(key=[]).sql(self.needed - {*self.key}, f"(FROM {rows} LIMIT 0)")
        gone = f"FROM {self.name}_touched AS t ANTI JOIN _found AS s ON {same_key(self.key, 's', 't')}"
        return (
            f"WITH _found AS ({sql}) FROM _found UNION ALL SELECT {listed(self.needed)} FROM ({gone}), ({of_nothing})"
        )


class Accumulate(Recompute):
    """Window functions or sessions over a stream. The result has the input's columns, so it is the only state.

    limit   for top-N and deduplication: the id of a rank, and the greatest one that later stages want. A row beyond it
            can never come back, since a stream deletes none
    """

    def __init__(self, source: Stage, what: str, block: Block | Session, retention: int | None) -> None:
        window = source.window_timer(block.key)
        if isinstance(block, Session):
            window = Timer(block.end, source.times[block.time].lag - 1)
        super().__init__(source, what=what, key=block.key, window=window)
        self.block = block
        self.retention = None if window or not block.key else Retention.of(source, retention)
        self.limit: tuple[str, int] | None = None

    def push_down_projection(self) -> None:
        super().push_down_projection()
        source, block = self.inputs[0], self.block
        self.needed.update(*(it[:1] for it in (self.retention, self.limit) if it))
        self.needed |= block.uses(self.needed) if isinstance(block, Block) else {block.time}
        self._input = self.needed & source.columns
        source.needed |= self._input

    def state_bound(self) -> str:
        rows = f"{self.limit[1]} ranks of each key" if self.limit else "all rows"
        if self.cleanup_timer or self.retention:
            return rows + (" of an open window" if self.cleanup_timer else f", with {self.retention}")
        return rows if self.limit else "nothing: it keeps all rows"

    def _compute(self, source: str) -> str:
        if isinstance(self.block, Session):
            return f"SELECT {listed(self.needed)} FROM ({sessions(source, *self.block)})"
        return self.block.sql(self.needed, source) + (" QUALIFY {} <= {}".format(*self.limit) if self.limit else "")

    def result(self) -> str:
        old, columns = self.of_touched(self.rows()), listed(self._input)
        if self.retention:
            old += f" AS s ANTI JOIN {self.name}_dropped AS d ON {same_key(self.key, 's', 'd')}"
        return self._compute(f"(SELECT {columns} FROM {old} UNION ALL SELECT {columns} FROM {self.inputs[0].delta()})")

    def touched(self) -> str:
        return super().touched() + (f" UNION ALL FROM {self.name}_dropped" if self.retention else "")

    def create(self, store: Store) -> None:
        store.create(f"{self.name}_dropped", super().touched())
        # `result` reads the stage's own table, so that table must exist first.
        store.create(self.rows(), self._compute(self.inputs[0].delta()))
        super().create(store)

    def touch(self, step: Step) -> bool:
        dropped = f"{self.name}_dropped"
        step.store.clear(dropped)
        if self.retention and (limit := self.retention.due(self, step)):
            step.store.put(dropped, _old_keys(self.rows(), self.key, self.retention, limit))
        return super().touch(step._replace(is_first=step.store.counts[dropped] > 0))
