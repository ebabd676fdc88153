"""The options of `ottla sql`. `sql_shell` does the work."""

from __future__ import annotations

import argparse
import decimal
import functools
import json
import pathlib
import sys
from collections.abc import Sequence

from ottla._commands import common
from ottla.connection import Connection


def _parameter(argument: str) -> tuple[str, object]:
    name, equals, value = argument.partition("=")
    if not equals or not name.rstrip(":"):
        raise argparse.ArgumentTypeError(f"expects NAME=TEXT or NAME:=JSON, not {argument}")
    try:
        return (name[:-1], json.loads(value, parse_float=decimal.Decimal)) if name[-1] == ":" else (name, value)
    except ValueError:
        raise argparse.ArgumentTypeError(f"{value} is not JSON; to pass a string, write {name[:-1]}=...") from None


def _parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = common.Parser(
        prog="ottla sql",
        allow_abbrev=False,
        description="Runs SQL over topics. If no statements are given, it reads them from standard input or shows a "
        "prompt. It exits with status 1 at the first statement that fails. See docs/guides/sql.md for "
        "examples.",
    )
    what = parser.add_mutually_exclusive_group()
    what.add_argument("sql", nargs="?", metavar="SQL", help="the statements, separated by semicolons")
    what.add_argument("-f", "--file", metavar="FILE", help="read the statements from this file; - means standard input")
    what.add_argument("--serve", action="store_true", help="run the cluster's queries and connectors as a worker")
    what.add_argument("--flink", metavar="NAME", help="print this persistent query as a script for Apache Flink")
    add = parser.add_argument
    add("--connections", metavar="FILE", help="with --serve: a TOML file with the connections that connectors may use")
    add("--flink-gateway", metavar="URL", help="submit that script to Flink's SQL Gateway, and print the job")
    add("--dialect", choices=("duckdb", "ksqldb"), help="the SQL dialect of the statements (default: duckdb)")
    add(
        "--param",
        action="append",
        default=[],
        type=_parameter,
        metavar="NAME=TEXT",
        help="the value of the parameter $NAME; NAME:=JSON passes a number, a list or another value",
    )
    add("--read-only", action="store_true", help="only allow statements that read topics: no writes, files or settings")
    add("--json", action="store_true", help="print JSON, one object per line")
    options = common.parse(parser, arguments)
    if options.flink_gateway is not None and options.flink is None:
        parser.error("--flink-gateway needs --flink NAME")
    if not options.serve and (options.connections or options.metrics):
        parser.error("--connections and --metrics need --serve")
    if (options.read_only or options.param) and (options.serve or options.flink is not None):
        parser.error("--read-only and --param apply to statements, not to --serve or --flink")
    return options


def _serve(connection: Connection, file: str | None) -> None:
    from ottla.connectors.connections import Connections
    from ottla.connectors.task import ConnectorTask
    from ottla.sql.runtime.worker import Worker

    Worker(connection, functools.partial(ConnectorTask, resolve=Connections(file).endpoint)).run()


def main(arguments: Sequence[str]) -> int:
    options = _parse(arguments)

    if options.file not in (None, "-"):
        try:
            options.sql = pathlib.Path(options.file).read_text(encoding="utf-8")
        except (OSError, ValueError) as error:
            common.complain(error)
            return 1

    def work(connection: Connection) -> int:
        from ottla._commands.sql_shell import Shell

        shell = Shell(connection, as_json=options.json, dialect=options.dialect, parameters=dict(options.param))
        if options.serve:
            _serve(connection, options.connections)
        elif options.flink is not None:
            shell.flink(options.flink, options.flink_gateway)
        elif options.sql is not None:
            shell.execute(options.sql)
        elif options.file is None and sys.stdin.isatty():
            shell.prompt()
        else:
            shell.read(sys.stdin)
        return 0

    return common.run(options, work, is_service=options.serve, read_only=options.read_only)
