"""Handles for continuous queries: `Query` for a persistent query, and `Changes` for a push query."""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import itertools
import math
import pathlib
import queue
import re
import shutil
import tempfile
import weakref
from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING, Any

from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla._display.render import ROWS_MAX, Displayable, Grid, Page
from ottla.errors import ClosedError, Error, SqlError
from ottla.sql import database, syntax
from ottla.sql.background import Background, Screen, Watch
from ottla.sql.context import Context, dead_letters_text
from ottla.sql.database import quote
from ottla.sql.model import Relation
from ottla.sql.planning import replacing
from ottla.sql.planning.plan import Plan
from ottla.sql.pull import warn_of_records
from ottla.sql.rows import Arrow, Message, ResultTable, Row, Rows, Store
from ottla.sql.runtime import worker
from ottla.sql.runtime.catalog import Definition
from ottla.sql.runtime.feed import POLL_SECONDS, Feed, Link, Offsets
from ottla.sql.runtime.pipeline import Paused

if TYPE_CHECKING:
    from ottla.sql.flink import Job

__all__ = ["Changes", "Message", "Query", "Row", "Rows", "Status"]

_EPOCH = datetime.datetime(1970, 1, 1)
# A push query waits when this many batches are in its queue.
_BATCHES_AHEAD_MAX = 2


@dataclasses.dataclass(frozen=True)
class Status(Displayable):
    """The state and progress of a persistent query.

    state         "starting", "running", "recovering", "paused", or "stopped" if no process runs it
    reason        why it is not running, or None
    worker        the host and the process that run it
    lag           how many offsets of its sources it has not processed
    watermark     the event time, in UTC, up to which its input is complete; None if it has none
    waits_for     what an open window waits for, or None
    records_in    the number of records that it has read
    records_out   the number of records that it has written
    late          the number of records that it sent to the NAME_dead_letters topic because they were late
    bad           the number of records that it sent there for any other reason
    state_size    the size of its state in bytes
    warning       what its result is missing, such as late or bad records, and why; or None

    >>> _ = kafka.sql("CREATE STREAM orders (id BIGINT); INSERT INTO orders VALUES (1), (2)")
    >>> status = kafka.sql("CREATE STREAM copied AS SELECT * FROM orders", run=False).status()
    >>> status.state, status.lag
    ('stopped', 2)
    """

    state: str
    reason: str | None
    worker: str
    lag: int
    watermark: datetime.datetime | None
    waits_for: str | None
    records_in: int
    records_out: int
    late: int
    bad: int
    state_size: int
    warning: str | None

    def _page(self) -> Page:
        rows = [[name, str(value)] for name, value in vars(self).items() if value not in (None, "")]
        return Page(_summary(self), [Grid(["status", "value"], rows)])


def _summary(status: Status) -> str:
    return "; ".join(
        filter(None, [f"{status.state}, lag {status.lag}", status.warning, status.reason, status.waits_for])
    )


def status_of(context: Context, definition: Definition) -> Status:
    """Returns the status as of the last time that the catalog was read."""
    found = context.status(definition)
    warnings = [dead_letters_text(definition, found.late, found.bad), found.warning]
    known = {**vars(found), "warning": "; ".join(filter(None, warnings)) or None}
    fields = {field.name: known[field.name] for field in dataclasses.fields(Status)}
    if found.watermark is not None:
        earliest, latest = ((bound - _EPOCH) // bound.resolution for bound in (_EPOCH.min, _EPOCH.max))
        fields["watermark"] = _EPOCH + datetime.timedelta(microseconds=min(max(found.watermark, earliest), latest))
    return Status(**fields)


class Query(Displayable):
    """A persistent query, returned by CREATE ... AS SELECT, INSERT INTO ... SELECT, PAUSE and RESUME.

    Provisional: this API may change in a minor release.

    For a table, look up rows by key: `query[key]`, or `query[first, second]` for a two-column key. Iterating yields all
    rows, and any tool that reads Arrow accepts the query. Like a pull query, these read what has been committed so far.

    name    its name
    topic   the topic that it writes

    >>> _ = kafka.sql("CREATE STREAM orders (customer VARCHAR, amount INT)")
    >>> spent = kafka.sql("CREATE TABLE spent AS SELECT customer, sum(amount) AS total FROM orders GROUP BY customer")
    >>> _ = kafka.sql("INSERT INTO orders VALUES ('ann', 3), ('bob', 1), ('ann', 4)")
    >>> spent.wait()
    >>> spent["ann"], "cy" in spent
    (Row(customer='ann', total=7), False)
    """

    def __init__(self, context: Context, definition: Definition) -> None:
        self._context = context
        self._definition = definition
        self.name = definition.name
        self.topic = definition.relation.topic

    def wait(self, timeout: float | None = 60) -> None:
        """Waits until everything that was sent earlier is reflected in the result, including through upstream queries.

        A window stays open until a later record closes it. Raises a TimedOutError on timeout, or an Error if the query
        is paused. New late or bad records in these queries cause a RuntimeWarning.
        """
        context = self._context
        context.flush()
        chain = worker.wait(context.link, context.catalog, self._definition, timeout, context.local)
        context.warn_of_dead_letters(chain)
        for watch in list(context.watches.values()):
            watch.redraw()

    def status(self) -> Status:
        """Returns its state, lag, watermark and counters, wherever it runs."""
        self._context.flush()
        return status_of(self._context, self._context.current(self._definition))

    def pause(self) -> None:
        """Pauses the query and keeps its state, like PAUSE. It writes nothing after this returns."""
        self._context.pause(self._context.current(self._definition))

    def resume(self) -> None:
        """Resumes the query, like RESUME."""
        self._context.resume(self._context.current(self._definition))

    def flink(self, *, topic: str | None = None) -> str:
        """Returns the same query as a script for Apache Flink. Raises a SqlError if it cannot be translated.

        topic   the new topic that the script writes; by default the query's topic plus "_flink"
        """
        from ottla.sql import flink

        return flink.script(self._context.link, self._context.current(self._definition), topic=topic)

    def submit_to_flink(self, gateway: str, *, topic: str | None = None) -> Job:
        """Creates that topic, and starts the script through the SQL Gateway at this URL. The query keeps running."""
        from ottla.sql import flink

        return flink.submit(self._context.link, self._context.current(self._definition), gateway, topic=topic)

    def rows(self) -> Rows:
        """Returns all rows committed so far."""
        self._context.flush()
        return Rows(_select(self._context, self._definition, ""))

    def get(self, key: Any) -> Row | None:
        """Returns the row with this key in a table, or None."""
        relation = self._definition.relation
        if relation.kind != "table" or not relation.key:
            raise SqlError(
                f"{self.name} is not a table with key columns; use SELECT ... FROM {relation.name} WHERE ..."
            )
        parts = list(key) if isinstance(key, tuple) else [key]
        if len(parts) != len(relation.key):
            raise TypeError(f"key: expects a value for each of {', '.join(relation.key)}, not {key!r}")
        self._context.flush()
        condition = " AND ".join(f"{quote(column)} IS NOT DISTINCT FROM ?" for column in relation.key)
        with syntax.sql_errors():
            found = _select(self._context, self._definition, f"WHERE {condition}", parts)
        return next(iter(list(Rows(found))), None)

    def __getitem__(self, key: Any) -> Row:
        row = self.get(key)
        if row is None:
            raise KeyError(key)
        return row

    def __contains__(self, key: Any) -> bool:
        return self.get(key) is not None

    def __iter__(self) -> Iterator[Row]:
        return iter(self.rows())

    def __arrow_c_stream__(self, requested_schema: Any = None) -> Any:
        return self.rows().__arrow_c_stream__()

    def watch(self, seconds: float | None = None) -> None:
        """Shows its status and rows (for a stream, the newest rows), and redraws them when they change.

        In a notebook this returns immediately, so that other cells can run. The table redraws in its cell until
        `seconds` have passed, the query is dropped, or `watch` is called again. Elsewhere it returns after `seconds` or
        Ctrl-C.
        """
        watch = new_watch(self._context, self._definition, seconds)
        watch.show()
        if watch.is_in_notebook:
            return watch.start()
        with contextlib.suppress(KeyboardInterrupt), contextlib.closing(watch):
            watch.run()

    def _page(self) -> Page:
        relation, status = self._definition.relation, status_of(self._context, self._context.current(self._definition))
        return Page(f"Query {self.name}, into {relation.kind} {relation.name}: {_summary(status)}", [])

    def __repr__(self) -> str:
        return f"<Query {self.name}>"


def _select(
    context: Context,
    query: Definition,
    rest: str,
    parameters: Any = None,
    last: int | None = None,
    *,
    warns: bool = True,
) -> ResultTable:
    """Runs a pull query on the result of a persistent query. `rest` is what follows the FROM clause."""
    relation = context.current(query).relation
    if warns:
        context.warn_of_gaps([relation])
    with context.store.cursor() as db:
        reads = [(relation, [name for name, _ in relation.columns])]
        return context.puller.run(db, f"FROM {quote(relation.name)} {rest}", reads, parameters, last)


def new_watch(context: Context, query: Definition, seconds: float | None) -> Watch:
    """Creates the live display of a query, and closes the query's previous one."""
    name = query.name.lower()
    if (earlier := context.watches.get(name)) is not None:
        earlier.close()
    watch = context.watches[name] = Watch(lambda: _rows_page(context, query), _deadline(seconds))
    return watch


def _rows_page(context: Context, query: Definition) -> Page:
    relation = query.relation
    if relation.kind == "table":
        order = f"ORDER BY {', '.join(map(quote, relation.key))}" if relation.key else ""
        rows = _select(context, query, order, warns=False)
    else:
        # Twice as many offsets are read, because the markers of transactions have offsets, too.
        newest = f"OFFSET (SELECT greatest(0, count(*) - {ROWS_MAX}) FROM {quote(relation.name)})"
        rows = _select(context, query, newest, last=2 * ROWS_MAX, warns=False)
    status = status_of(context, query)
    return Page(f"{relation.kind.capitalize()} {relation.name}: {_summary(status)}", rows.page().grids)


def _deadline(seconds: float | None) -> float:
    return monotonic() + (math.inf if seconds is None else seconds)


Widen = Callable[[Plan, Relation, Iterable[bytes]], Plan | None]
"""Returns a plan that can continue from this one, and reads these values of a source with wider types; or None."""


class _WiderPlanError(Exception):
    """Discards a step of a push query, which then continues with `plan`."""

    def __init__(self, plan: Plan) -> None:
        self.plan = plan


class Pump(Background):
    """Runs a push query. Its queue receives batches of rows and warnings, and finally an exception or None."""

    def __init__(
        self, context: Context, plan: Plan, offsets: Offsets, ends: Offsets, limit: int | None, widen: Widen
    ) -> None:
        super().__init__()
        self._widen = widen
        # This is set once the current rows of a table have been emitted.
        self._is_present = False
        # This is set once the temporary table _rows exists. It has the last change of each key that is not deleted.
        self._has_rows = False
        self.queue: queue.Queue[Any] = queue.Queue(_BATCHES_AHEAD_MAX)
        self._connection, self._plan, self._offsets, self._ends = context.link, plan, offsets, ends
        self._store: Store = context.store
        self._catalog = context.catalog
        # The thread calls this when it has added to the queue, and when it ends.
        self.notify: Callable[[], None] = lambda: None
        self._left = math.inf if limit is None else limit
        self.columns = [name for name, _ in plan.columns]
        self._listed = ", ".join(map(quote, self.columns))
        if plan.kind == "table":
            self.columns.append("_deleted" if "deleted" in map(str.lower, self.columns) else "deleted")

    def run(self) -> None:
        try:
            with Link(self._connection, self.stopping) as link, self._store.cursor() as db:
                with tempfile.TemporaryDirectory(prefix="ottla-sql-") as directory:
                    self._run_plans(link, db, pathlib.Path(directory))
            self._put(None)
        except Paused as reason:
            self._put(Error(ErrorCode.INVALID_STATE, f"the push query has ended: {reason}"))
        except Exception as error:
            self._put(error)
        finally:
            self.notify()

    def _run_plans(self, link: Link, db: database.Connection, directory: pathlib.Path) -> None:
        def on_misfits(source: Relation, values: Iterable[bytes]) -> None:
            if (wider := self._widen(self._plan, source, values)) is not None:
                raise _WiderPlanError(wider)

        former, saved, offsets, is_new = None, {}, self._offsets, True
        files = directory / "former"
        while True:
            with Feed(link, self._catalog, self._plan, offsets, self._portable, directory=directory) as feed:
                pipeline = feed.pipeline
                pipeline.on_misfits = on_misfits
                if former is not None:
                    pipeline.load(str(files), saved, former)
                    shutil.rmtree(files, ignore_errors=True)
                    pipeline.rewrites |= not is_new and replacing.changes_rows(former, self._plan)
                    feed.is_new = is_new or pipeline.rewrites
                try:
                    return self._follow(feed, db)
                except _WiderPlanError as wider:
                    saved, offsets, is_new = pipeline.save(str(files)), feed.offsets, feed.is_new
                    former, self._plan = self._plan, wider.plan

    def _portable(self, rows: str) -> str:
        """Arrow would change the values of some types, so they are passed as strings."""
        lossy = r"\b(BIT|UHUGEINT|TIME WITH TIME ZONE)\b"
        texts = [
            f"{quote(name)}::VARCHAR AS {quote(name)}" for name, type in self._plan.columns if re.search(lossy, type)
        ]
        return f"SELECT * REPLACE ({', '.join(texts)}) FROM {rows}" if texts else f"FROM {rows}"

    def _put(self, item: Any) -> None:
        while not self.stopping.is_set():
            with contextlib.suppress(queue.Full):
                self.queue.put(item, timeout=POLL_SECONDS)
                return self.notify()

    def _follow(self, feed: Feed, db: database.Connection) -> None:
        is_table = self._plan.kind == "table"
        typed = ", ".join(f"{quote(name)}::{type} AS {quote(name)}" for name, type in self._plan.columns)
        if self._has_rows:
            # The rows were stored by an earlier plan, so convert them to the new types.
            db.execute(f"CREATE OR REPLACE TEMP TABLE _rows AS SELECT {typed}, _key, _deleted FROM _rows")
        while self._left > 0 and not self.stopping.is_set():
            for step in feed.steps():
                for source, records in step.dead_letters.items():
                    db.register("_step", Arrow(records))
                    total, headers = db.execute("SELECT count(*), first(headers) FROM _step").fetchall()[0]
                    told = {name.removeprefix("ottla.sql."): value for name, value in map(dict.values, headers)}
                    first = (
                        b"partition %b, offset %b: %b" % (told["partition"], told["offset"], told["reason"])
                    ).decode()
                    self._put((source, total, first))
                if not step.output_count:
                    continue
                db.register("_step", Arrow(step.output))
                if not is_table:
                    self._emit(db, f"SELECT {typed} FROM _step")
                    continue
                db.execute(f"CREATE OR REPLACE TEMP TABLE _new AS SELECT {typed}, _key, _deleted FROM _step")
                if not self._has_rows:
                    db.execute("CREATE TEMP TABLE _rows AS FROM _new LIMIT 0")
                    self._has_rows = True
                if self._is_present:
                    # A deleted row is emitted with its last values.
                    gone = "_rows SEMI JOIN (FROM _new WHERE _deleted) n ON _rows._key IS NOT DISTINCT FROM n._key"
                    self._emit(
                        db,
                        f"SELECT {self._listed}, true AS {self.columns[-1]} FROM {gone} "
                        f"UNION ALL SELECT {self._listed}, false FROM _new WHERE NOT _deleted",
                    )
                db.execute(
                    "DELETE FROM _rows USING _new WHERE _rows._key IS NOT DISTINCT FROM _new._key; "
                    "INSERT INTO _rows FROM _new WHERE NOT _deleted"
                )
            if (
                is_table
                and not self._is_present
                and all(feed.offsets[partition] >= end for partition, end in self._ends.items())
            ):
                self._is_present = True
                if self._has_rows:
                    self._emit(db, f"SELECT {self._listed}, false AS {self.columns[-1]} FROM _rows")

    def _emit(self, db: database.Connection, select: str) -> None:
        rows = self._store.rows(db, select if self._left == math.inf else f"{select} LIMIT {self._left}")
        self._left -= len(rows)
        if len(rows):
            self._put(rows)


class ChangeReader:
    """Starts a push query, and takes the rows from its queue. The blocking and the asyncio `Changes` both use it."""

    def __init__(self, pump: Pump) -> None:
        self.pump = pump
        # `next_row` has returned `_taken` rows of `_batch`, and `_rows` yields the others.
        self._rows: Iterator[Row] = iter(())
        self._batch: ResultTable | None = None
        self._taken = 0
        self.has_ended = False
        weakref.finalize(self, pump.stopping.set)
        pump.start()

    def poll(self, timeout: float) -> ResultTable | None:
        """Returns the rows that `next_row` has left of the last batch, or else the next batch, if one arrives."""
        if self._batch is not None and self._taken < len(self._batch):
            rest, self._batch, self._rows = self._batch.after(self._taken), None, iter(())
            return rest
        if self.pump.stopping.is_set() and not self.has_ended:
            raise ClosedError(ErrorCode.CLOSED, "the connection of this push query was closed", fatal=True)
        try:
            item = None if self.has_ended else self.pump.queue.get(timeout=timeout)
        except queue.Empty:
            return None
        if isinstance(item, ResultTable):
            return item
        if isinstance(item, tuple):
            warn_of_records(item[0], item[1], "late or bad record", item[2])
            return None
        self.has_ended = True
        if item is not None:
            raise item
        return None

    def next_row(self, timeout: float) -> Row | None:
        if self._batch is None or self._taken >= len(self._batch):
            batch = self.poll(timeout)
            self._batch, self._taken, self._rows = batch, 0, iter(Rows(batch) if batch else ())
        try:
            row = next(self._rows, None)
        except BaseException:
            # Ctrl-C has ended the iterator, so the rest of the batch needs a new one.
            self._rows = itertools.islice(Rows(self._batch) if self._batch else (), self._taken, None)
            raise
        self._taken += 1
        return row

    def batches(self) -> Iterator[ResultTable]:
        while not self.has_ended:
            if (rows := self.poll(POLL_SECONDS)) is not None:
                yield rows

    def close(self) -> None:
        self.has_ended = True
        self.pump.close()


class Changes(Displayable):
    """A push query, returned by SELECT ... EMIT CHANGES. Iterating yields the current rows, and then each change.

    Provisional: this API may change in a minor release.

    If the result is a table, its last column is `deleted`. A row with `deleted` set was removed from the table, and
    holds its last values. Any other row replaces the row with the same key, so select `rowkey` from a table that has no
    key columns. Changes to one key that arrive together are merged.

    It runs on a thread until it reaches its LIMIT, `close` is called, or its `with` block ends. After `break` or
    Ctrl-C, the next loop continues where this one stopped. Late and bad records are skipped, with a RuntimeWarning.

    columns   the names of the columns

    >>> _ = kafka.sql("CREATE TABLE prices (item VARCHAR PRIMARY KEY, price INT); INSERT INTO prices VALUES ('tea', 3)")
    >>> with kafka.sql("SELECT * FROM prices EMIT CHANGES LIMIT 2") as changes:
    ...     for change in changes:
    ...         print(change)
    ...         _ = kafka.topic("prices").send(None, key="tea")
    Row(item='tea', price=3, deleted=False)
    Row(item='tea', price=3, deleted=True)
    """

    def __init__(self, reader: ChangeReader) -> None:
        self._reader = reader
        self.columns = reader.pump.columns

    def __iter__(self) -> Changes:
        return self

    def __next__(self) -> Row:
        while not self._reader.has_ended:
            if (row := self._reader.next_row(POLL_SECONDS)) is not None:
                return row
        raise StopIteration

    def batches(self) -> Iterator[Rows]:
        """Yields rows in batches, without a Python object per row. A table's current rows form one batch.

        >>> _ = kafka.sql("CREATE STREAM orders (id BIGINT); INSERT INTO orders VALUES (1), (2), (3)")
        >>> sum(len(rows) for rows in kafka.sql("SELECT * FROM orders EMIT CHANGES LIMIT 3").batches())
        3
        """
        for table in self._reader.batches():
            yield Rows(table)

    def watch(self, seconds: float | None = None) -> None:
        """Consumes the rows and shows the newest, until the query ends, `seconds` have passed, or Ctrl-C."""
        screen, deadline = Screen(), _deadline(seconds)
        screen.show(self._page())
        shown: list[Any] = []
        total = 0
        with contextlib.suppress(KeyboardInterrupt):
            while not self._reader.has_ended and (left := deadline - monotonic()) > 0:
                if (rows := self._reader.poll(min(left, POLL_SECONDS))) is not None:
                    [grid] = rows.after(max(0, len(rows) - ROWS_MAX)).page().grids
                    shown, total = [*shown, *grid.rows][-ROWS_MAX:], total + len(rows)
                    screen.show(Page(f"The last {len(shown)} of {total}", [dataclasses.replace(grid, rows=shown)]))

    def close(self) -> None:
        """Ends the query, and any loop over it. Any thread may call this."""
        self._reader.close()

    def __enter__(self) -> Changes:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _page(self) -> Page:
        ended = ", ended" if self._reader.has_ended else ""
        return Page(f"Push query with the columns {', '.join(self.columns)}{ended}", [])

    def __repr__(self) -> str:
        return f"<Changes of {', '.join(self.columns)}>"
