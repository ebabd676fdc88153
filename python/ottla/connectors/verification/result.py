"""What a comparison of a database with a target has found."""

from __future__ import annotations

import collections
import dataclasses
from collections.abc import Mapping
from typing import Literal

from ottla._display.render import CELL_MAX, Displayable, Grid, Page, count, printable

Verdict = Literal["equal", "different", "undecided"]


@dataclasses.dataclass(frozen=True)
class Difference:
    """A row that is not the same in the database and in the target.

    kind         "missing" from the target, "extra" or "duplicated" in it, or "different"
    key          the texts of its key columns. Without a key, the beginnings of its first values
    columns      those that differ, if it is "different"
    is_decided   False if a change that is still on its way may explain it
    """

    kind: Literal["missing", "extra", "duplicated", "different"]
    key: Mapping[str, str | None]
    columns: tuple[str, ...] = ()
    is_decided: bool = True


@dataclasses.dataclass(frozen=True)
class TableVerification:
    """The result for one table.

    name          the table in the database. If several sinks copy it, the name of one follows in parentheses
    verdict       "equal", "different", or "undecided" if the table or some rows could not be compared
    rows          how many rows were read from the database, or None if the table was not compared
    missing       the number of rows that the target lacks
    extra         the number that only the target has, or that it has too often
    different     the number that have other values
    undecided     the number that do not match, but may only be on their way
    changing      the number that changed during the comparison, and that match the topic at both ends
    differences   the first of the rows that do not match
    notes         what was not compared or not decided, and why
    repair        the command that repairs the differences, or None
    """

    name: str
    verdict: Verdict
    rows: int | None = None
    missing: int = 0
    extra: int = 0
    different: int = 0
    undecided: int = 0
    changing: int = 0
    differences: tuple[Difference, ...] = ()
    notes: tuple[str, ...] = ()
    repair: str | None = None


@dataclasses.dataclass(frozen=True, repr=False)
class Verification(Displayable):
    """The result of `Connection.verify`. It is true only if all tables are equal, and `result[name]` is one table.

    Provisional: this API may change in a minor release.

    tables   a `TableVerification` for each table
    notes    what concerns no single table, such as dead letters
    """

    tables: tuple[TableVerification, ...]
    notes: tuple[str, ...] = ()

    @property
    def verdict(self) -> Verdict:
        """The verdict is "different" if any table is, "equal" if all are, and otherwise "undecided"."""
        verdicts = {table.verdict for table in self.tables}
        return "different" if "different" in verdicts else "equal" if verdicts == {"equal"} else "undecided"

    def __bool__(self) -> bool:
        return self.verdict == "equal"

    def __getitem__(self, name: str) -> TableVerification:
        return {table.name: table for table in self.tables}[name]

    def __repr__(self) -> str:
        return f"<Verification: {self._summary()}>"

    def _summary(self) -> str:
        verdicts = collections.Counter(table.verdict for table in self.tables)
        return ", ".join(f"{count(total, 'table')} {verdict}" for verdict, total in sorted(verdicts.items()))

    def _page(self) -> Page:
        counters = [it for it in ("missing", "extra", "different", "undecided") if self._any(it)]
        tables = [
            [printable(it.name), it.verdict, it.rows, *(getattr(it, name) for name in counters)] for it in self.tables
        ]
        rows = [
            [printable(table.name), *_cells(difference)] for table in self.tables for difference in table.differences
        ]
        notes = [f"{table.name}: {note}" for table in self.tables for note in table.notes] + list(self.notes)
        repairs = dict.fromkeys(table.repair for table in self.tables if table.repair)
        grids = [
            Grid(["table", "verdict", "rows", *counters], tables),
            Grid(["table", "row", "difference"], rows),
            Grid(["notes"], [[printable(note)] for note in notes]),
            Grid(["repair"], [[printable(repair)] for repair in repairs]),
        ]
        return Page(self._summary(), [dataclasses.replace(it, rows_max=len(it.rows)) for it in grids if it.rows])

    def _any(self, counter: str) -> bool:
        return any(getattr(table, counter) for table in self.tables)


def _cells(difference: Difference) -> list[str]:
    key = ", ".join(f"{name}={'NULL' if text is None else text}" for name, text in difference.key.items())
    what = f"differs in {', '.join(difference.columns)}" if difference.columns else difference.kind
    return [printable(key, CELL_MAX), printable(what if difference.is_decided else f"undecided: {what}")]
