"""The tables that explain a failure."""

from __future__ import annotations

import datetime
from typing import Any

from ottla._display.render import Grid, printable

_ROWS_MAX = 60


def fault_table(faults: list[dict[str, Any]]) -> Grid:
    rows = [(_time(fault), fault["hits"], printable(fault["description"])) for fault in faults]
    return Grid(("time", "hits", "fault"), rows, rows_max=_ROWS_MAX)


def error_table(errors: list[dict[str, Any]]) -> Grid:
    rows = [
        (_time(error), error["node"], printable(error["clientId"]), error["api"], error["error"], error["count"])
        for error in errors
    ]
    return Grid(("time", "node", "client", "api", "error", "count"), rows, rows_max=_ROWS_MAX)


def _time(entry: dict[str, Any]) -> str:
    return datetime.datetime.fromtimestamp(entry["timeMs"] / 1000).time().isoformat("milliseconds")
