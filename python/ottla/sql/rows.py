"""Results, and the database in this process that holds them."""

from __future__ import annotations

import contextlib
import functools
import itertools
import operator
import os
import shutil
import tempfile
import threading
import weakref
from collections.abc import AsyncIterator, Iterable, Iterator, Sequence
from typing import Any, ClassVar

from ottla import _native
from ottla._client.range import pandas_frame
from ottla._common.extras import library
from ottla._display.render import CELL_MAX, ROWS_MAX, Displayable, Grid, Page, count, printable
from ottla.sql import database
from ottla.sql.database import literal, quote
from ottla.sql.syntax import column_advice

_FETCH_ROWS = 2048
_NUMBERS = ("INT", "INTEGER", "FLOAT", "DOUBLE")

Shape = tuple[Sequence[str], Sequence[str], int]
"""The names and the types of a table's columns, and the number of its rows."""


class Row(tuple[Any, ...]):
    """A row: a tuple whose values can also be accessed by column name.

    >>> [row] = kafka.sql("SELECT 'ann' AS customer, count(*)")
    >>> row, row.customer, row["count_star()"]
    (Row(customer='ann', count_star()=1), 'ann', 1)
    >>> dict(row)
    {'customer': 'ann', 'count_star()': 1}
    """

    __slots__ = ()
    _places: ClassVar[dict[str, int]] = {}
    # pandas and other libraries recognize a named tuple by this attribute.
    _fields: ClassVar[tuple[str, ...]] = ()

    def __new__(cls, *values: Any) -> Row:
        return super().__new__(cls, values)

    def keys(self) -> list[str]:
        """The names of the columns."""
        return list(self._places)

    def __getitem__(self, at: Any) -> Any:
        return super().__getitem__(self._places[at] if isinstance(at, str) else at)

    def __getattr__(self, name: str) -> Any:
        raise AttributeError(f"there is no column {name}{column_advice(name, self._places)}")

    def __reduce__(self) -> tuple[Any, ...]:
        return _row, (list(self._places), tuple(self))

    def __repr__(self) -> str:
        return f"Row({', '.join(f'{name}={value!r}' for name, value in zip(self._places, self))})"


def _row_class(names: Sequence[str]) -> type[Row]:
    places = {name: at for at, name in enumerate(names)}
    columns = {name: property(operator.itemgetter(at)) for name, at in places.items() if not name.startswith("__")}
    return type("Row", (Row,), {**columns, "__slots__": (), "_places": places, "_fields": tuple(names)})


def _row(names: Sequence[str], values: tuple[Any, ...]) -> Row:
    return _row_class(names)(*values)


class ResultTable:
    """The table in a `Store` that holds a result. It is dropped with this object. Users see it as `Rows`.

    title   the heading of a report, such as the result of SHOW. It is None for the result of a query
    """

    def __init__(self, store: Store, name: str, title: str | None, shape: Shape | None = None) -> None:
        self.store = store
        self.name = name
        self.title = title
        weakref.finalize(self, store.unused.append, name)
        if shape is None:
            with store.cursor() as db:
                relation, [(size,)] = db.table(name), db.execute(f"SELECT count(*) FROM {name}").fetchall()
                shape = relation.columns, [str(type) for type in relation.types], size
        self.columns: list[str] = list(shape[0])
        self.types: list[str] = list(shape[1])
        self._count: int = shape[2]

    def fetch(self, columns: str, rest: str = "") -> Iterator[tuple[Any, ...]]:
        with self.store.cursor() as db:
            db.execute(f"SELECT {columns} FROM {self.name} {rest}")
            while rows := db.fetchmany(_FETCH_ROWS):
                yield from rows

    def after(self, count: int) -> ResultTable:
        """Returns a copy without the first `count` rows."""
        with self.store.cursor() as db:
            return self.store.rows(db, f"FROM {self.name} OFFSET {count}")

    def __len__(self) -> int:
        return self._count

    def __arrow_c_stream__(self, requested_schema: Any = None) -> Any:
        return self.store.connect().table(self.name).__arrow_c_stream__()

    @property
    def numeric(self) -> list[bool]:
        return [type.endswith(_NUMBERS) or (type.startswith("DECIMAL") and type[-1] == ")") for type in self.types]

    def page(self) -> Page:
        texts, half = "COLUMNS(*)::VARCHAR", ROWS_MAX // 2
        if self.title is not None:
            rows = [[printable(cell or "") for cell in row] for row in self.fetch(texts)]
        else:
            # The grid replaces the row after the first half by an ellipsis.
            shown = [*self.fetch(texts, f"LIMIT {half + 1}")]
            shown += self.fetch(texts, f"OFFSET {max(half + 1, self._count - half)}")
            rows = [["NULL" if cell is None else printable(cell, CELL_MAX) for cell in row] for row in shown]
        rows_max = ROWS_MAX if self.title is None else len(rows)
        grid = Grid([printable(name) for name in self.columns], rows, numeric=self.numeric, rows_max=rows_max)
        return Page(printable(self.title or count(self._count, "row")), [grid])


class Rows(Displayable):
    """The result of a pull query, or of SHOW, DESCRIBE or EXPLAIN. It is immutable and outlives its connection.

    Provisional: this API may change in a minor release.

    Any tool that reads Arrow accepts it: polars.DataFrame(rows). Iterating yields each `Row`, `len` counts them, and
    `rows["name"]` is a column as a list. In Python values, nanoseconds are dropped and a month counts as 30 days.

    columns   the names of the columns
    types     their types, as DuckDB writes them

    >>> kafka.topic("orders", value="json").send_many([{"item": "tea", "price": 3}, {"item": "milk", "price": 1}])
    2
    >>> rows = kafka.sql("SELECT item, price FROM orders ORDER BY price")
    >>> rows["item"], list(rows)[0]
    (['milk', 'tea'], Row(item='milk', price=1))
    >>> print(rows)
    2 rows
    <BLANKLINE>
    item  price
    milk      1
    tea       3
    """

    def __init__(self, table: ResultTable) -> None:
        self._table = table
        self.columns: list[str] = list(table.columns)
        self.types: list[str] = list(table.types)

    def __len__(self) -> int:
        return len(self._table)

    def __iter__(self) -> Iterator[Row]:
        return map(functools.partial(tuple.__new__, _row_class(self.columns)), self._table.fetch("*"))

    async def __aiter__(self) -> AsyncIterator[Row]:
        for row in self:
            yield row

    def __getitem__(self, column: str) -> list[Any]:
        if not isinstance(column, str):
            raise TypeError(f"expects the name of a column, not {column!r}; list(rows) has the rows")
        if column.lower() not in map(str.lower, self.columns):
            raise KeyError(f"there is no column {column!r}{column_advice(column, self.columns)}")
        return [value for (value,) in self._table.fetch(quote(column))]

    def to_arrow(self) -> Any:
        """Returns the rows as a `pyarrow.Table`."""
        return library("pyarrow", "to_arrow").table(self)

    def to_pandas(self) -> Any:
        """Returns the rows as a `pandas.DataFrame`. This also requires pyarrow.

        `pandas.DataFrame(rows)` works without pyarrow, but pandas then converts integer columns that contain a NULL to
        floats, and an empty result has no columns.
        """
        return pandas_frame(self)

    def to_polars(self) -> Any:
        """Returns the rows as a `polars.DataFrame`."""
        return library("polars", "to_polars").DataFrame(self)

    def __arrow_c_stream__(self, requested_schema: Any = None) -> Any:
        return self._table.__arrow_c_stream__()

    def __arrow_c_schema__(self) -> Any:
        return _native.schema_of_stream(self.__arrow_c_stream__())

    def _page(self) -> Page:
        return self._table.page()

    def __reduce__(self) -> tuple[Any, ...]:
        raise TypeError("a result belongs to its process and cannot be pickled; pickle list(rows) instead")

    def __repr__(self) -> str:
        return f"<Rows, {len(self)} of {', '.join(self.columns)}>"


class Message(Displayable):
    """The result of a statement that returns no rows: a description of what it did.

    text   the same as `str(message)`

    >>> kafka.sql("CREATE STREAM orders (id BIGINT)")
    <Message: Created stream orders>
    """

    def __init__(self, text: str) -> None:
        self.text = text

    def _page(self) -> Page:
        return Page(self.text, [])

    def __repr__(self) -> str:
        return f"<Message: {self.text}>"


class Arrow:
    """Exposes only an object's Arrow stream. For a data frame that it recognizes, DuckDB would import pyarrow."""

    def __init__(self, table: Any) -> None:
        self.__arrow_c_stream__ = table.__arrow_c_stream__


class Store:
    """An in-memory database that is opened on first use. It is thread-safe.

    is_locked   if True, it cannot access files, URLs or extensions, and its settings cannot be changed
    """

    def __init__(self, *, is_locked: bool = False) -> None:
        self._is_locked = is_locked
        # The next `connect` drops these tables.
        self.unused: list[str] = []
        # Once the database is open, this directory holds temporary files. Even a locked database can access it.
        self.directory = ""
        self._db: database.Connection | None = None
        self._lock = threading.Lock()
        self._numbers = itertools.count()

    def connect(self) -> database.Connection:
        """A connection with its own temporary tables."""
        with self._lock:
            if self._db is None:
                self.directory = directory = tempfile.mkdtemp(prefix="ottla-sql-")
                weakref.finalize(self, _remove, directory, os.getpid())
                if self._is_locked:
                    self._db = database.connect(directory=directory)
                else:
                    # With several threads, first() and list() would not follow the order of the rows.
                    self._db = database.connect().execute(f"SET threads = 1; SET temp_directory = {literal(directory)}")
            db = self._db.cursor()
            if not self._is_locked:
                # Otherwise DuckDB would resolve table names to Ottla's own Python variables.
                db.execute("SET python_enable_replacements = false")
            while self.unused:
                db.execute(f"DROP TABLE IF EXISTS {self.unused.pop()}")
            return db

    @contextlib.contextmanager
    def cursor(self) -> Iterator[database.Connection]:
        try:
            with self.connect() as db:
                yield db
        except RuntimeError as error:
            # DuckDB raises this error in place of a signal handler's exception.
            if str(error) == "Query interrupted":
                raise error.__cause__ or KeyboardInterrupt from None
            raise

    def new_name(self) -> str:
        return f"_ottla_{next(self._numbers)}"

    def rows(
        self, db: database.Connection, select: str, parameters: Any = None, title: str | None = None
    ) -> ResultTable:
        table = self.new_name()
        db.execute(f"CREATE TABLE {table} AS {select}", parameters)
        return ResultTable(self, table, title)

    def report(self, title: str, columns: str, rows: Iterable[Sequence[Any]]) -> ResultTable:
        """`columns` is a string such as "name, lag BIGINT". A column without a type holds strings."""
        typed = [[*column.split(), "VARCHAR"][:2] for column in columns.split(", ")]
        values = [list(column) for column in zip(*rows)] or [[] for _ in typed]
        select = ", ".join(f"unnest(?::{type}[]) AS {quote(name)}" for name, type in typed)
        with self.cursor() as db:
            return self.rows(db, f"SELECT {select}", values, title)


def _remove(directory: str, pid: int) -> None:
    if pid == os.getpid():
        shutil.rmtree(directory, ignore_errors=True)
