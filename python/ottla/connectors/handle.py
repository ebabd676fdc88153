"""The handle of a connector, its status, and the tables of SHOW CONNECTORS and DESCRIBE CONNECTOR."""

from __future__ import annotations

import collections
import dataclasses

from ottla._display.render import Displayable, Grid, Page, count
from ottla.connectors import selection, statements
from ottla.connectors.run import table_text
from ottla.sql.context import Context, dead_letters_text
from ottla.sql.pull import warn
from ottla.sql.rows import ResultTable
from ottla.sql.runtime import catalog, worker

_SLOT_WARNING = "while it does not run, its replication slot makes the database keep all new WAL"


@dataclasses.dataclass(frozen=True)
class TableStatus:
    """A table of a connector that is not simply running. The connector's other tables continue.

    name     the table of a source, or the stream or table that a sink reads
    state    "copying", "recovering", "paused" or "left_out"
    reason   why, and the command that helps
    topic    its topic, if it has one
    """

    name: str
    state: str
    reason: str
    topic: str

    def __str__(self) -> str:
        return table_text(self.name, self.state, self.reason)


@dataclasses.dataclass(frozen=True)
class Status(Displayable):
    """The state and progress of a connector.

    state         "starting", "running", "recovering", "paused", or "stopped" if no process runs it
    reason        why it is not running, or None
    worker        the host and the process that run it
    lag           what it has not copied yet: a sink's offsets, a database's bytes of WAL, or the number of files
    progress      how far a source's copy has come, or None
    wal_size      the bytes of WAL that a source's replication slot held at its last report, or None
    records_in    the number of records or rows that it has read
    records_out   the number that it has written
    bad           the number that it has sent to the NAME_dead_letters topic
    warning       something that needs attention although it is no error, or None
    tables        a `TableStatus` for each table that is not simply running, the worst first, and at most 200
    """

    state: str
    reason: str | None
    worker: str
    lag: int
    progress: str | None
    wal_size: int | None
    records_in: int
    records_out: int
    bad: int
    warning: str | None
    tables: tuple[TableStatus, ...]

    def _page(self) -> Page:
        return Page(_summary(self), [Grid(["status", "value"], _status_rows(self))])


def _summary(status: Status) -> str:
    parts = f"{status.state}, lag {status.lag}", status.progress, status.reason, _tables_summary(status), status.warning
    return "; ".join(filter(None, parts))


def _tables_summary(status: Status) -> str | None:
    counts = collections.Counter(table.state.replace("_", " ") for table in status.tables)
    return ", ".join(f"{count(total, 'table')} {state}" for state, total in counts.items()) or None


def _status_rows(status: Status) -> list[list[str]]:
    rows = [[name, str(it)] for name, it in vars(status).items() if it not in (None, "") and name != "tables"]
    return rows + [[f"table {it.name}", ": ".join(filter(None, [it.state, it.reason]))] for it in status.tables]


def status_of(context: Context, connector: catalog.Connector) -> Status:
    """Returns the status as of the last time that the catalog was read."""
    found = context.status(connector)
    holds_wal = found.wal_size is not None and found.state in ("paused", "stopped", "recovering")
    warnings = [_SLOT_WARNING if holds_wal else None, dead_letters_text(connector, 0, found.bad), found.warning]
    known = {**vars(found), "warning": "; ".join(filter(None, warnings)) or None}
    known["tables"] = tuple(TableStatus(*table) for table in found.tables)
    return Status(**{field.name: known[field.name] for field in dataclasses.fields(Status)})


def show(context: Context) -> ResultTable:
    rows = []
    for connector in context.catalog.connectors():
        status = status_of(context, connector)
        values = {**vars(status), "tables": _tables_summary(status)}
        rows.append((connector.name, statements.describe(connector), *values.values()))
    fields = [f"{it.name} BIGINT" if str(it.type).startswith("int") else it.name for it in dataclasses.fields(Status)]
    return context.store.report(f"Connectors: {len(rows)}", ", ".join(["name", "definition", *fields]), rows)


def describe(context: Context, connector: catalog.Connector) -> ResultTable:
    given = {name: it for name, it in vars(connector.options).items() if it != getattr(type(connector.options), name)}
    if connector.options.table:
        given["table"] = ".".join(connector.options.table)
    if connector.has_many_topics:
        tasks = worker.task_statuses(context.catalog, connector, context.local)
        given["topics"] = ", ".join(worker.topics_read(context.link, connector, tasks))
    if connector.options.commit is not None:
        given["commit"] = f"{connector.options.commit // 1000}ms"
    if chosen := connector.selection:
        given["patterns"] = ", ".join(map(selection.text, chosen.patterns))
        given["exclude_tables"] = ", ".join(map(selection.text, chosen.excluded))
    for table in connector.tables:
        parts = [f"without {name}" for name in table.exclude] + [f"{name} {type}" for name, type in table.types]
        parts += [f"{name} AS {new}" for name, new in table.rename.items()]
        given[f"topic {table.topic}"] = ", ".join([f"{table.schema}.{table.name}" if table.schema else "files", *parts])
    rows = _status_rows(status_of(context, connector))
    rows += [[name, str(value)] for name, value in given.items() if value not in (None, "")]
    return context.store.report(f"Connector {connector.name}: {statements.describe(connector)}", "name, value", rows)


class Connector(Displayable):
    """A source or a sink, returned by `Connection.source`, `Connection.sink` and CREATE CONNECTOR.

    Provisional: this API may change in a minor release.

    name   its name

    >>> _ = kafka.sql("CREATE STREAM orders (id BIGINT); INSERT INTO orders VALUES (1), (2)")
    >>> seen = []
    >>> copy = kafka.sink("orders", seen.extend, name="copy")
    >>> copy.wait()
    >>> seen, copy.status().records_out
    ([Row(id=1), Row(id=2)], 2)
    """

    def __init__(self, context: Context, definition: catalog.Connector) -> None:
        self._context = context
        self._definition = definition
        self.name = definition.name

    def wait(self, timeout: float | None = 60) -> None:
        """Waits until it has copied everything that exists now. It ends its step early for that.

        A sink also waits for the queries that lead to it, but not for a source. Raises a TimedOutError on timeout, or
        an Error if the connector or one of its tables is paused. New dead letters cause a RuntimeWarning.
        """
        statements.wait(self._context, self._definition, timeout)

    def status(self) -> Status:
        """Returns its state, lag and counters, wherever it runs."""
        self._context.flush()
        return status_of(self._context, self._context.current(self._definition))

    def pause(self) -> None:
        """Pauses the connector and keeps its position, like PAUSE."""
        self._context.pause(self._context.current(self._definition))
        if self.status().wal_size is not None:
            warn(f"connector {self.name}: {_SLOT_WARNING}")

    def resume(self) -> None:
        """Resumes the connector, and tries its paused tables again, like RESUME."""
        statements.resume(self._context, self._context.current(self._definition))

    def recopy(self, table: str | None = None, *, delete_topic: bool = False) -> None:
        """Copies this table or all tables again, like RECOPY. It also resumes the connector.

        A Postgres source reads its database again. A sink empties a target that it has created, and reads the topic
        from its start.

        delete_topic   if True, a source first deletes the topic with its schemas, so that types and keys can change.
                       The queries and the sinks that depend on the topic then rebuild their tables. A sink into files
                       pauses until it gets a RECOPY of its own
        """
        statements.recopy(self._context, self._context.current(self._definition), table, deletes_topic=delete_topic)

    def drop(self) -> str:
        """Removes the connector, like DROP CONNECTOR, and returns its message. Its topics and its target stay."""
        return statements.drop(self._context, self._context.current(self._definition))

    def _page(self) -> Page:
        current = self._context.current(self._definition)
        return Page(f"Connector {self.name}, a {statements.describe(current)}: {_summary(self.status())}", [])

    def __repr__(self) -> str:
        return f"<Connector {self.name}>"
