"""Tables with named columns, which a simulation returns."""

from __future__ import annotations

from collections import namedtuple
from collections.abc import Iterator
from typing import Any

from ottla import _native
from ottla._display.render import Displayable, Grid, Page, count, heights

Column = tuple[str, str, list[Any]]  # its name, its format in Arrow, and its values


class Table(Displayable):
    """A table with named columns. Any tool that reads Arrow accepts it: polars.DataFrame(table).

    `table["name"]` is a column as a list. Iterating yields the rows as named tuples, and `len` counts them.

    >>> sim = ottla.Simulation(nodes=3)
    >>> sim.create_topic("orders")
    >>> sim.run(ms=5)
    >>> history = sim.history("orders")
    >>> history.columns[:2]
    ['ms', 'node']
    >>> set(history.where(node=3)["node"])  # the rows with these values, and a column as a list
    {3}
    >>> max(row.log_end for row in history)
    0
    """

    def __init__(self, columns: list[Column]) -> None:
        self._columns = columns

    @property
    def columns(self) -> list[str]:
        """The names of the columns."""
        return [name for name, _, _ in self._columns]

    def __len__(self) -> int:
        return len(self._columns[0][2]) if self._columns else 0

    def __getitem__(self, column: str) -> list[Any]:
        for name, _, values in self._columns:
            if name == column:
                return list(values)
        raise KeyError(f"there is no column {column!r}; the columns are {', '.join(self.columns)}")

    def __iter__(self) -> Iterator[Any]:
        row = namedtuple("Row", self.columns)  # type: ignore[misc]
        return map(row._make, zip(*(values for _, _, values in self._columns)))

    def where(self, **values: Any) -> Table:
        """Returns the rows whose columns have these values."""
        wanted = [(self[name], value) for name, value in values.items()]
        kept = [at for at in range(len(self)) if all(column[at] == value for column, value in wanted)]
        return Table([(name, kind, [column[at] for at in kept]) for name, kind, column in self._columns])

    def plot(self, *columns: str, ax: Any = None) -> Any:
        """Plots a simulation's log or history, or only these columns of a history, and returns matplotlib's axes.

        `ax` specifies the axes to draw on. This requires matplotlib. See `ottla.plot` for more plots.
        """
        from ottla._display.plots import plot  # imported late, because few programs need it

        return plot(self, columns, ax)

    def _page(self) -> Page:
        # Each numeric column has a sparkline under its name.
        numbers = [
            column if all(type(value) in (int, float) for value in column) else [] for _, _, column in self._columns
        ]
        sparklines = [heights([value - min(column) for value in column], 8) for column in numbers]
        return Page(
            count(len(self), "row"),
            [Grid(self.columns, [tuple(row) for row in self], sparklines if any(sparklines) else None)],
        )

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Table) and self._columns == other._columns

    __hash__ = None  # type: ignore[assignment]

    def __arrow_c_schema__(self) -> Any:
        return _native.schema_of(self._columns)

    def __arrow_c_stream__(self, requested_schema: Any = None) -> Any:
        return _native.stream_of(self._columns)

    def __repr__(self) -> str:
        return f"<ottla.Table of {len(self)} rows: {', '.join(self.columns)}>"
