"""The rows that wait for a unique value of another row. They are kept in the target, and committed with its offsets."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence

from ottla._display.render import count
from ottla.connectors.postgres.layout import WAITING, Layout
from ottla.connectors.postgres.session import Session
from ottla.connectors.postgres.writing import Change, Writer, parameter
from ottla.sql.database import quote
from ottla.sql.runtime.pipeline import Paused

_ROWS_MAX, _SIZE_MAX = 1_000_000, 256 << 20  # of one table. Each step reads them all


class Waiting:
    """Those of one table, in one transaction that has the table's advisory lock.

    is_current   whether the offsets count any rows. If not, stored ones belong to offsets that are gone
    names        the columns that they have. Another task may know more of them than this one
    """

    def __init__(self, session: Session, layout: Layout, *, is_current: bool) -> None:
        self._session, self._layout = session, layout
        self._table = layout.table.beside(WAITING)
        self._own = f"{self._table} WHERE target = {layout.table.regclass}"
        self._ids: dict[Change, int] = {}
        self.names: list[str] = []
        if WAITING in layout.own_tables and not is_current:
            session.execute(f"DELETE FROM {self._own}")
        elif WAITING in layout.own_tables:
            found = session.rows(f"SELECT id, data FROM {self._own} ORDER BY id")
            self._ids = {Change(it["data"], False, None): it["id"] for it in found}
            names = session.rows(f"SELECT DISTINCT json_object_keys(data::json) AS name FROM {self._own}")
            self.names = [it["name"] for it in names if it["name"] in layout.columns]

    def without(self, writer: Writer, newer: Sequence[Change]) -> list[Change]:
        """The waiting rows whose keys have no newer change."""
        older = list(self._ids)
        if not older or not newer:
            return older
        last = f"max(_ottla_n) OVER (PARTITION BY {', '.join(map(quote, writer.key))})"
        kept = writer.session.rows(
            f"""SELECT n FROM (SELECT _ottla_n AS n, {last} AS last FROM {writer.records}) AS numbered
            WHERE n = last AND n < {len(older)} ORDER BY n""",
            parameter([*older, *newer]),
        )
        return [older[it["n"]] for it in kept]

    def store(self, reasons: Mapping[Change, str]) -> None:
        """Makes these the waiting rows. One that waits already is not written again."""
        if len(reasons) > _ROWS_MAX or sum(len(change.data) for change in reasons) > _SIZE_MAX:
            raise Paused(f"too many rows wait: {self.describe(reasons)}")
        if gone := [id for change, id in self._ids.items() if change not in reasons]:
            ids = "SELECT json_array_elements_text($1::json)::bigint"
            self._session.execute(f"DELETE FROM {self._own} AND id = ANY (ARRAY({ids}))", parameters=[json.dumps(gone)])
        if new := [[change.data, reason] for change, reason in reasons.items() if change not in self._ids]:
            self._session.execute(
                f"""INSERT INTO {self._table}
                SELECT {self._layout.table.regclass}, {max(self._ids.values(), default=0)} + n, it ->> 0, it ->> 1
                FROM json_array_elements($1::json) WITH ORDINALITY AS given (it, n)""",
                parameters=[json.dumps(new)],
            )

    def describe(self, reasons: Mapping[Change, str]) -> str | None:
        if not reasons:
            return None
        return (
            f"table {self._layout.table} lacks the last change of {count(len(reasons), 'row')}, kept in {self._table}. "
            f"The first waits for a change of another row: {next(iter(reasons.values()))}"
        )
