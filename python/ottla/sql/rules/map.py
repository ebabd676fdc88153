"""Stages without state. They are subqueries that DuckDB inlines, so they run no statement of their own."""

from __future__ import annotations

from collections.abc import Collection

from ottla.sql.rules.stage import Expression, Stage, listed
from ottla.sql.rules.store import Store


class Map(Stage):
    """Turns each row into any number of rows, independently of the other rows.

    computed   new columns
    rest       what follows the input in FROM: a lateral join or a WHERE
    added      the new columns that `rest` has
    """

    def __init__(
        self,
        source: Stage,
        what: str = "",
        computed: dict[str, Expression] | None = None,
        rest: Expression | None = None,
        added: Collection[str] = (),
    ) -> None:
        super().__init__(source, what=what)
        self.computed = computed or {}
        self.rest = rest or Expression("")
        self.added = added
        self.columns |= {*self.computed, *added}
        self.only_upserts = source.only_upserts and not rest

    def multiplies(self) -> Map:
        """Records that a row may produce several rows, so the input's keys are no longer unique."""
        self.keys = []
        self.only_upserts = False
        # An unnest multiplies the rows even if no later stage reads its column.
        self.needed |= set(self.computed)
        return self

    def push_down_projection(self) -> None:
        super().push_down_projection()
        for expression in (self.rest, *(self.computed[id] for id in self.needed if id in self.computed)):
            self.inputs[0].needed |= expression.uses & self.inputs[0].columns

    def expressions(self) -> list[Expression]:
        """What it computes of each row, if that is one value."""
        condition = self.rest._replace(sql=self.rest.sql.removeprefix("WHERE "))
        used = [self.computed[id] for id in sorted(self.needed) if id in self.computed]
        if condition != self.rest:
            used.insert(0, condition)
        return [it for it in used if "unnest(" not in it.sql]

    def _select(self, source: str, *more: str) -> str:
        items = [f"{self.computed[id].sql} AS {id}" if id in self.computed else id for id in sorted(self.needed)]
        return f"(SELECT {listed([*items, *more])} FROM {source} AS _input {self.rest.sql})"

    def delta(self) -> str:
        return self._select(self.inputs[0].delta(), *(["_new"] if self.is_table else []))

    def rows(self) -> str:
        return self._select(self.inputs[0].rows())

    def has_changed(self, store: Store) -> bool:
        return self.inputs[0].has_changed(store)


class Union(Stage):
    """UNION ALL. A branch has an expression for each column."""

    def __init__(self, inputs: list[Stage], branches: list[dict[str, Expression]]) -> None:
        super().__init__(*inputs, what="has the rows of all its inputs")
        self.branches = branches
        self.columns = set(branches[0])
        self.keys, self.implies, self.times, self.record = [], [], {}, {}
        for id in branches[0]:
            found = [source.times.get(branch[id].sql) for source, branch in zip(inputs, branches)]
            times = [time for time in found if time]
            if not self.is_table and len(times) == len(inputs):
                self.times[id] = times[0]._replace(
                    lag=max(time.lag for time in times),
                    specs=tuple(spec for time in times for spec in time.specs),
                    window=id if all(time.window for time in times) else "",
                    base="",
                )

    def push_down_projection(self) -> None:
        for source, branch in zip(self.inputs, self.branches):
            source.needed.update(*(branch[id].uses for id in self.needed))
            source.reading = self.reading

    def _select(self, sources: list[str], *more: str) -> str:
        lists = (
            listed([*(f"{branch[id].sql} AS {id}" for id in sorted(self.needed)), *more]) for branch in self.branches
        )
        return f"({' UNION ALL '.join(f'SELECT {items} FROM {source}' for items, source in zip(lists, sources))})"

    def delta(self) -> str:
        return self._select([source.delta() for source in self.inputs], *(["_new"] if self.is_table else []))

    def rows(self) -> str:
        return self._select([source.rows() for source in self.inputs])

    def has_changed(self, store: Store) -> bool:
        return any(source.has_changed(store) for source in self.inputs)
