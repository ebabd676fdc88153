"""The options of `ottla source` and `ottla sink`. `ottla.connectors.command` does the work."""

from __future__ import annotations

import argparse
import importlib.util
from collections.abc import Sequence

from ottla import _sql
from ottla._commands import common
from ottla._common.extras import install_command
from ottla._sql import sessions_of
from ottla.connection import Connection

_DESCRIPTIONS = {
    "source": "Copies tables of PostgreSQL into topics and then follows their changes, or copies files into a topic.",
    "sink": "Copies streams, tables or topics into PostgreSQL, Delta Lake, Iceberg or files.",
}
_DEFAULT_NAMES = {"source": "the database, or the topic and the format", "sink": "the source and the kind of target"}
_ON_ERROR = "on_error", "POLICY", "for a bad row: dead_letter or stop (default: stop for a table, else dead_letter)"
_OPTIONS = {  # those of CREATE CONNECTOR
    "source": [
        ("prefix", "TEXT", "begin the name of each table's topic with this (default with --all: DATABASE_)"),
        ("exclude_tables", "TABLES", "leave these out of what a pattern selects, as in 'sessions, tmp_*'"),
        ("exclude", "COLUMNS", "leave these out, as in 'customers.password, *.note'"),
        ("types", "COLUMNS", "give these another type, as in 'orders.valid_to VARCHAR'"),
        ("rename", "COLUMNS", "give these another name, as in 'orders.from AS origin'"),
        ("publication", "NAME", "read this publication and never alter it, so that the user need not own the tables"),
        ("recopy", "WHEN", "when to copy a table again after DDL that logs no changes: auto or manual"),
        ("value_format", "FORMAT", "the format of the values: avro or json (default: avro, but json for text files)"),
        ("partitions", "N", "the number of partitions of a new topic"),
        ("replicas", "N", "the replication factor of a new topic"),
        _ON_ERROR,
    ],
    "sink": [
        ("table", "NAME", "the table in PostgreSQL (default: the name of the source)"),
        ("schema", "NAME", "the schema in PostgreSQL, which gets a table for each source (default: public)"),
        ("commit", "DURATION", "the time between two commits (default: 1s for PostgreSQL, else 1m)"),
        ("start", "WHERE", "earliest, latest, -1h or a time (default: earliest)"),
        ("tasks", "N", "split the topics, or the partitions of one, among this many threads"),
        _ON_ERROR,
    ],
}


def _parse(kind: str, arguments: Sequence[str]) -> argparse.Namespace:
    parser = common.Parser(
        prog=f"ottla {kind}",
        allow_abbrev=False,
        description=f"{_DESCRIPTIONS[kind]} It runs until Ctrl-C, and the same command continues from there, exactly "
        "once. It exits with status 1 if an error pauses it. See docs/guides/connectors.md for examples.",
    )
    add = parser.add_argument
    if kind == "source":
        add("url", metavar="URL", help="either postgresql://HOST/DATABASE, or parquet+, csv+ or jsonl+ before a folder")
        add(
            "tables",
            metavar="TABLE",
            nargs="*",
            help="tables, or patterns such as 'sales.*'; for files, the topic",
        )
        add("--all", action="store_true", help="copy the tables of all schemas, including those that are created later")
    else:
        add("source", metavar="SOURCE", nargs="+", help="the streams, tables or topics to copy, or a pattern: 'shop_*'")
        add(
            "url",
            metavar="URL",
            help="either postgresql://HOST/DATABASE, or delta+, iceberg+, parquet+ or jsonl+ before a folder",
        )
    add("--name", help=f"the name under which it keeps its position (default: {_DEFAULT_NAMES[kind]})")
    what = parser.add_mutually_exclusive_group().add_argument
    what("--once", action="store_true", help="copy what exists now, and exit")
    dropped = "the connector and its replication slot" if kind == "source" else "the connector"
    what("--drop", action="store_true", help=f"remove {dropped}")
    fewer = "tables and options" if kind == "source" else "topics"
    add("--replace", action="store_true", help=f"allow another URL or fewer {fewer}, and keep the position")
    emptied = "" if kind == "source" else ", into an emptied target"
    add("--copy-again", metavar="TABLE", help=f"first copy this table or '*' again{emptied}, as RECOPY does")
    if kind == "source":
        add("--delete-topic", action="store_true", help="with --copy-again: replace the topic, for a new type or key")
    for name, metavar, text in _OPTIONS[kind]:
        add(f"--{name.replace('_', '-')}", metavar=metavar, help=text)
    if kind == "sink":
        text = "compact and vacuum a Delta or an Iceberg table (default: only if a sink has created and marked it)"
        add("--maintain", action=argparse.BooleanOptionalAction, help=text)
    options = common.parse(parser, arguments)
    options.delete_topic = getattr(options, "delete_topic", False)
    if options.delete_topic and options.copy_again is None:
        parser.error("--delete-topic needs --copy-again TABLE")
    if options.drop and options.copy_again is not None:
        parser.error("--drop cannot be combined with --copy-again")
    if kind == "source" and options.all:
        if not options.url.startswith("postgres"):
            parser.error("--all selects the tables of a database, so the URL must begin with postgresql://")
        options.tables.append("*")
    elif kind == "source" and not options.tables:
        parser.error("name the tables to copy, or give --all; for files, name the topic to write")
    return options


def main(kind: str, arguments: Sequence[str]) -> int:
    options = _parse(kind, arguments)
    if importlib.util.find_spec("duckdb") is None:
        extras = "postgres or files" if kind == "source" else "postgres, delta, iceberg or files"
        common.complain(f"a {kind} needs the extra {extras}, as in {install_command('postgres')}")
        return 1
    given = {name: getattr(options, name) for name, *_ in _OPTIONS[kind]}
    if kind == "source":
        given = _sql.source_options(options.url, options.tables, given)
    else:
        given |= {"source": options.source, "url": options.url, "maintain": options.maintain}

    def work(connection: Connection) -> int:
        from ottla.connectors import command

        session = sessions_of(connection).get()
        if options.drop:
            print(command.drop(session.context, kind, options.name, given))
        else:
            definition = session.create_connector(kind, options.name, given, replace=options.replace)
            if options.copy_again is not None:
                table = None if options.copy_again == "*" else options.copy_again
                session.handle_for(definition).recopy(table, delete_topic=options.delete_topic)
            print(command.run(session.context, definition, once=options.once))
        return 0

    return common.run(options, work, is_service=False)
