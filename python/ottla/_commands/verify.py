"""The options and the exit status of `ottla verify`. `ottla.connectors.verification` does the work."""

from __future__ import annotations

import argparse
import importlib.util
from collections.abc import Sequence

from ottla._commands import common
from ottla._common.clock import monotonic
from ottla._common.extras import install_command
from ottla._sql import sessions_of
from ottla.connection import Connection

_STATUSES = {"equal": 0, "undecided": 1, "different": 3}  # as those of `ottla mirror verify`
_PROGRESS_SECONDS = 5


def _parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = common.Parser(
        prog="ottla verify",
        allow_abbrev=False,
        description="Compares the tables of a source's database with a sink's target, and names the rows that differ. "
        "It works while the application and the connectors run. It exits with 0 if all tables are equal, 3 if a row "
        "differs, and 1 if it cannot tell. See docs/guides/connectors.md for examples.",
    )
    add = parser.add_argument
    add("source", metavar="DATABASE", help="the URL of the source's database, as in postgresql://HOST/DATABASE")
    add("target", metavar="TARGET", help="the URL of a sink or of its connection, or a folder above several sinks")
    add("tables", metavar="TABLE", nargs="*", help="the tables to compare (default: all that reach the target)")
    add("--sink", metavar="NAME", help="the sink, if the URL does not identify it")
    add("--limit", metavar="N", type=int, default=10, help="name up to this many rows of each table (default: 10)")
    add(
        "--timeout",
        metavar="SECONDS",
        type=float,
        default=60,
        help="how long a connector may take to catch up (default: 60)",
    )
    return common.parse(parser, arguments)


def main(arguments: Sequence[str]) -> int:
    options = _parse(arguments)
    if importlib.util.find_spec("duckdb") is None:
        common.complain(f"verify needs the extra postgres: {install_command('postgres')}")
        return 1
    due = monotonic() + _PROGRESS_SECONDS

    def show(progress: str) -> None:
        nonlocal due
        if monotonic() >= due:
            common.complain(progress)
            due = monotonic() + _PROGRESS_SECONDS

    def work(connection: Connection) -> int:
        given = {name: getattr(options, name) for name in ("sink", "limit", "timeout")}
        result = (
            sessions_of(connection)
            .get()
            .verify(options.source, options.target, options.tables, on_progress=show, **given)
        )
        print(result)
        return _STATUSES[result.verdict]

    return common.run(options, work, is_service=False)
