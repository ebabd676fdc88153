"""GROUP BY on a stream: the state of each aggregate is DuckDB's own, and a step combines it with that of the batch."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import NamedTuple

from ottla.sql.rules.close import first_to_close
from ottla.sql.rules.stage import Expression, Retention, Stage, Step, Timer, listed, same_key
from ottla.sql.rules.store import Store
from ottla.sql.serialization.widening import scale

_CASTABLE = re.compile(
    r"(count|min|max|(arg_?(min|max)|(min|max)_by)\w*|list|array_agg|median|quantile\w*|bit_(and|or|xor)"
    r"|stddev\w*|var\w*|covar_\w+|corr|regr_\w+|skewness|kurtosis\w*|product)\("
)
"""The aggregates whose states hold only counts, doubles, or their arguments in their own types."""


class Aggregate(NamedTuple):
    """A call of an aggregate function.

    call       the call without its FILTER and DISTINCT
    filter     the id of the column with the condition of FILTER
    distinct   with DISTINCT, the ids of its arguments
    """

    call: Expression
    filter: str = "true"
    distinct: tuple[str, ...] = ()

    def converted(self, state: str, old: Mapping[str, str], new: Mapping[str, str]) -> str | None:
        """SQL that converts a state to the new types of the ids, once it is assigned to its column. None if none does.

        DuckDB casts a state field by field. But a sum lacks its decimal point there, so 7 would become 0.07.
        """
        call = self.call.sql.replace('"', "")
        if all(old[id] == new[id] for id in self.call.uses) or _CASTABLE.match(call):
            return state
        if not (found := re.fullmatch(r"(sum|avg|mean)\((\w+)\)", call)):
            return None
        before, after = scale(old[found[2]]), scale(new[found[2]])
        if before is None:
            return state
        factor = f"/ {10**before}" if after is None else f"* {10 ** (after - before)}"
        if found[1] == "sum":
            return f"{state}::HUGEINT {factor}"
        fields = f"({state}::STRUCT(count UBIGINT, value HUGEINT))"
        return f"{{'count': {fields}.count, 'value': {fields}.value {factor}}}"


class Fold(Stage):
    """With `is_final` the result is a stream: each window is emitted once, when the watermark has reached its end."""

    rule = "fold"

    def __init__(
        self,
        source: Stage,
        what: str,
        key: list[str],
        aggregates: dict[str, Aggregate],
        is_final: bool,
        retention: int | None,
    ) -> None:
        super().__init__(source, what=what)
        self.key = key
        self.aggregates = aggregates
        self.window = source.window_timer(key)
        self.is_final = is_final
        self.retention = None if self.window or not key else Retention.of(source, retention)
        self.is_table = not is_final
        self.only_upserts = not self.retention

    def push_down_projection(self) -> None:
        self.aggregates = {id: aggregate for id, aggregate in self.aggregates.items() if id in self.needed}
        uses = [aggregate.call.uses for aggregate in self.aggregates.values()]
        self.inputs[0].needed.update(self.key, *uses, self.retention[:1] if self.retention else ())
        self.cleanup_timer: Timer | None = self.window if self.is_final else self.choose_cleanup_timer(self.window)

    def state_bound(self) -> str:
        rows = "a row for each key" if self.key else "one row"
        if self._distinct():
            rows += " and distinct value"
        if self.cleanup_timer:
            return f"{rows} of an open window"
        return f"{rows}, with {self.retention}" if self.retention else rows

    def delays(self) -> bool:
        return self.is_final or super().delays()

    def split_by(self) -> Collection[str]:
        return self.key

    # --- Tables: `state` has the key and the exported states; `merged` has the old and new states of a step's keys;
    # `seen` has the values that a DISTINCT aggregate has had, and `fresh` those that the step adds.

    def _distinct(self) -> dict[str, Aggregate]:
        return {id: aggregate for id, aggregate in self.aggregates.items() if aggregate.distinct}

    def _keyed_tables(self) -> list[str]:
        return [f"{self.name}_state", *(f"{self.name}_seen_{id}" for id in self._distinct())]

    def _values(self, aggregate: Aggregate) -> list[str]:
        return list(dict.fromkeys([*self.key, *aggregate.distinct]))

    def _partial(self) -> str:
        """The states of the batch alone. A DISTINCT aggregate sees only its fresh values, which are further rows."""
        source = f"SELECT *, '' AS _for FROM {self.inputs[0].delta()}"
        items = list(self.key)
        for id, aggregate in self.aggregates.items():
            condition = f"_for = '' AND {aggregate.filter}" if self._distinct() else aggregate.filter
            if aggregate.distinct:
                source += f" UNION ALL BY NAME SELECT *, '{id}' AS _for FROM {self.name}_fresh_{id}"
                condition = f"_for = '{id}'"
            filter = "" if condition == "true" else f"FILTER ({condition})"
            items.append(f"{aggregate.call.sql} {filter} EXPORT_STATE AS {id}")
        if self.retention:
            items.append(f"max({self.retention.column}::TIMESTAMP) AS _last")
        groups = f"GROUP BY {listed(self.key)}" if self.key else ""
        return f"SELECT {listed(items or ['count(*) > 0 AS _none'])} FROM ({source}) {groups}"

    def _merge(self) -> str:
        items = [f"p.{id}" for id in self.key] + [f"combine(s.{id}, p.{id}) AS {id}" for id in self.aggregates]
        items += ["greatest(s._last, p._last) AS _last"] if self.retention else []
        old = [f"s.{id} AS old_{id}" for id in self.aggregates]
        return f"""SELECT {listed(items)}, {listed(["s.rowid AS _row", *old])}
            FROM ({self._partial()}) AS p LEFT JOIN {self.name}_state AS s ON {same_key(self.key, "p", "s")}"""

    def _finalized(self, prefix: str = "") -> str:
        return listed(f"finalize({prefix}{id}) AS {id}" if id in self.aggregates else id for id in sorted(self.needed))

    def rows(self) -> str:
        return f"(SELECT {self._finalized()} FROM {self.name}_state)"

    def delta(self) -> str:
        if self.is_final:
            return super().delta()
        dropped = f"UNION ALL SELECT {self._finalized()}, false FROM {self.name}_dropped" if self.retention else ""
        return f"""(SELECT {self._finalized()}, true AS _new FROM {self.name}_merged
            UNION ALL SELECT {self._finalized("old_")}, false FROM {self.name}_merged WHERE _row NOTNULL {dropped})"""

    def has_changed(self, store: Store) -> bool:
        tables = ["delta"] if self.is_final else ["merged", "dropped"]
        return any(store.counts.get(f"{self.name}_{table}") for table in tables)

    def create(self, store: Store) -> None:
        for id, aggregate in self._distinct().items():
            values = f"SELECT {listed(self._values(aggregate))} FROM {self.inputs[0].delta()}"
            store.create(f"{self.name}_seen_{id}", values, is_state=True)
            store.create(f"{self.name}_fresh_{id}", values)
        store.create(f"{self.name}_state", self._partial(), is_state=True)
        store.create(f"{self.name}_merged", self._merge())
        if self.retention:
            store.create(f"{self.name}_dropped", f"FROM {self.name}_state")
        if self.is_final:
            store.create(self.delta(), f"FROM {self.rows()}")

    def conversions(self, old: Mapping[str, str], new: Mapping[str, str]) -> dict[str, str]:
        items = [f"{it.converted(id, old, new)} AS {id}" for id, it in self.aggregates.items()]
        return {f"{self.name}_state": f"* REPLACE ({listed(items)})"} if items else {}

    def run(self, step: Step) -> None:
        store, state, merged = step.store, f"{self.name}_state", f"{self.name}_merged"
        if self.retention:
            self._drop_old_keys(step, self.retention)
        if self.inputs[0].has_changed(store) or step.is_first:
            for id, aggregate in self._distinct().items():
                values, seen, fresh = self._values(aggregate), f"{self.name}_seen_{id}", f"{self.name}_fresh_{id}"
                batch = f"SELECT DISTINCT {listed(values)} FROM {self.inputs[0].delta()} WHERE {aggregate.filter}"
                if store.put(fresh, f"FROM ({batch}) AS p ANTI JOIN {seen} AS s ON {same_key(values, 'p', 's')}"):
                    store.insert(seen, f"FROM {fresh}")
            if store.put(merged, self._merge()):
                store.delete(state, f"rowid IN (SELECT _row FROM {merged})")
                columns = [*self.key, *self.aggregates, *(["_last"] if self.retention else [])]
                store.insert(state, f"SELECT {listed(columns)} FROM {merged}")
        else:
            store.clear(merged)
        if self.is_final and self.window:
            if store.counts[state] and (store.counts[merged] or step.advances_watermark):
                closed = self.window.fired(step.watermark)
                store.put(self.delta(), f"SELECT {self._finalized()} FROM {state} WHERE {closed}")
            else:
                store.clear(self.delta())

    def _drop_old_keys(self, step: Step, retention: Retention) -> None:
        store, dropped = step.store, f"{self.name}_dropped"
        limit = retention.due(self, step)
        if not limit:
            store.clear(dropped)
        elif store.put(dropped, f"FROM {self.name}_state WHERE _last <= {limit}"):
            for table in self._keyed_tables():
                store.delete(table, f"EXISTS (FROM {dropped} AS d WHERE {same_key(self.key, 's', 'd')})")

    def expire(self, step: Step) -> None:
        if self.cleanup_timer and (self.has_changed(step.store) if self.is_final else step.is_cleanup_due):
            for table in self._keyed_tables():
                step.store.delete(table, self.cleanup_timer.fired(step.watermark))

    def waits_for(self, store: Store) -> tuple[int, str] | None:
        if not self.is_final or not self.window:
            return None
        return first_to_close(store, f"{self.name}_state", self.window, self.times[self.window.column].window)
