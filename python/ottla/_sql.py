"""The SQL methods of connections and clusters, and the `%%ottla_sql` magic. They import `ottla.sql` on first use."""

from __future__ import annotations

import collections
import importlib
import os
import sys
import threading
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from ottla._client.client import Client
from ottla._common.extras import install_command
from ottla._common.validation import Parameters

if TYPE_CHECKING:
    from ottla.connectors.session import Session

_DUCKDB_MAJOR = "2"


def require_duckdb() -> None:
    """Call this before you import a module of SQL. Its ImportError explains how to install DuckDB."""
    try:
        version = importlib.import_module("duckdb").__version__
    except ModuleNotFoundError as error:
        if error.name != "duckdb":
            raise
        raise ImportError(f"SQL needs DuckDB: {install_command('sql')}", name="duckdb") from None
    if version.split(".")[0] != _DUCKDB_MAJOR:
        raise ImportError(f"SQL needs DuckDB {_DUCKDB_MAJOR}, not {version}: {install_command('sql')}", name="duckdb")


def source_options(url: str, names: Sequence[str], options: Mapping[str, Any]) -> dict[str, Any]:
    """The options of CREATE SOURCE CONNECTOR for a call or a command, whose names are tables or a topic."""
    if not isinstance(url, str) or not names or not all(isinstance(name, str) for name in names):
        raise TypeError("expects a URL, and then the names of the tables to copy or of the topic to write")
    return {**options, "url": url, ("tables" if url.startswith("postgres") else "kafka_topic"): list(names)}


def variables_of_caller() -> Mapping[str, Any]:
    """The variables of the function that has called the caller."""
    frame = sys._getframe(2)
    return collections.ChainMap(dict(frame.f_locals), frame.f_globals)


class SqlSessions:
    """The SQL session of a connection. Each process has its own, because a forked child has no threads of its parent.

    flushes        whether a statement first waits for the client's records. An event loop does that itself
    is_temporary   whether the cluster is deleted when the connection closes
    """

    def __init__(self, client: Client, *, is_read_only: bool, flushes: bool = True) -> None:
        self._client = client
        self._is_read_only = is_read_only
        self._flushes = flushes
        self.is_temporary = False
        self._by_process: dict[int, Session] = {}
        self._lock = threading.Lock()

    @property
    def is_used(self) -> bool:
        return bool(self._by_process)

    def get(self) -> Session:
        require_duckdb()
        from ottla.connectors.session import Session

        with self._lock:
            _ = self._client.native  # raises if it is closed
            if os.getpid() not in self._by_process:
                self._client.before_release = self.close
                session = Session(self._client, flushes=self._flushes, is_read_only=self._is_read_only)
                self._by_process[os.getpid()] = session
            return self._by_process[os.getpid()]

    def close(self, *, is_deleted: bool = False) -> None:
        """`is_deleted` says that the cluster's records will not outlive this call."""
        if (session := self._by_process.pop(os.getpid(), None)) is not None:
            session.close(is_deleted=is_deleted or self.is_temporary)


class SqlApi:
    """The methods of `Connection` and `Cluster` for SQL and connectors."""

    def _sql_sessions(self) -> SqlSessions:
        raise NotImplementedError

    def _sql_session(self) -> Session:
        return self._sql_sessions().get()

    def sql(self, text: str, parameters: Parameters | None = None, *, run: bool = True) -> Any:
        """Executes SQL statements, and returns the result of the last one. Requires the extra `sql`.

        A pull query, SHOW, DESCRIBE and EXPLAIN return `Rows`. A persistent query returns its `Query`, and a push query
        its `Changes`. Other statements return a `Message`. Each statement sees everything that this connection sent
        earlier. A pull query can also read files, and data frames in the caller's variables.

        parameters   a list of values for `?` or `$1`, or a dict for `$name`. Never format a value into the SQL text
        run          if True, a persistent query that the text creates runs on a thread in this process until the
                     connection is closed. If False, it is left for workers to run. RESUME starts no thread

        Raises a SqlError that points to the position in the text. Statements before the failing one have already taken
        effect, unless the text could not be parsed.

        >>> kafka.topic("orders", value="json").send_many([{"amount": 3}, {"amount": 4}])
        2
        >>> list(kafka.sql("SELECT sum(amount) AS total FROM orders"))
        [Row(total=7)]
        >>> list(kafka.sql("SELECT amount FROM orders WHERE amount > ?", [3]))
        [Row(amount=4)]
        """
        return self._sql_session().execute(text, parameters, run=run, variables=variables_of_caller())

    def source(self, url: str, *tables: str, name: str | None = None, replace: bool = False, **options: Any) -> Any:
        """Copies tables of PostgreSQL into topics and then follows their changes, or copies files into a topic.

        Provisional: this API may change in a minor release.

        Returns an `ottla.connectors.Connector`, which runs on a thread until the connection is closed. The same call
        later continues from there, exactly once. Requires the extra `postgres` or `files`.

        url       postgresql://host/database, or parquet+, csv+ or jsonl+ before a folder or a bucket
        tables    the tables to copy, or patterns such as "sales.*" and "*"; for files, the one topic to write
        name      by default the name of the database, or that of the topic and the format
        replace   if True, a connector of this name may get another URL or lose tables. It keeps its position
        options   those of CREATE SOURCE CONNECTOR, such as prefix="shop_" or exclude=["customers.password"]

        Raises a SqlError, before anything is changed, that has the SQL which the database still needs.
        """
        given = source_options(url, tables, options)
        return self._sql_session().connector("source", name, given, replace=replace)

    def sink(
        self,
        source: str | Sequence[str],
        target: Any,
        *,
        name: str | None = None,
        replace: bool = False,
        **options: Any,
    ) -> Any:
        """Copies streams, tables or topics into PostgreSQL, Delta, Iceberg or files, or passes them to a function.

        Provisional: this API may change in a minor release.

        Returns an `ottla.connectors.Connector`, which runs on a thread until the connection is closed. The same call
        later continues from there, exactly once. A function gets each batch at least once. A missing library raises an
        ImportError that names its extra.

        source    a name, a pattern such as "shop_*", or a list of those. Unless it is one name, each topic gets a
                  subfolder or a table of its own name, and a function finds the topic in `Step.topic`
        target    postgresql://host/database, or delta+, iceberg+, parquet+ or jsonl+ before a folder or a bucket. Or a
                  function that takes `Rows`, and a `Step` if it has a second parameter. Or a `Target`
        name      by default the names of the source and of the kind of target, as in orders_delta
        replace   if True, a connector of this name may get another target or lose topics. It keeps its position
        options   those of CREATE SINK CONNECTOR, such as commit="10s" or table="sales.orders"

        >>> kafka.topic("orders", value="json").send_many([{"amount": 3}, {"amount": 4}])
        2
        >>> kafka.sink("orders", lambda rows: print(rows["amount"]), name="printer").wait()
        [3, 4]
        """
        given = {**options, "source": source, "url": target}
        return self._sql_session().connector("sink", name, given, replace=replace)

    def verify(
        self,
        source: str,
        target: str,
        *tables: str,
        sink: str | None = None,
        limit: int = 10,
        timeout: float | None = 60,
    ) -> Any:
        """Compares the tables of a database with what sinks have made of them, and names the rows that differ.

        Provisional: this API may change in a minor release.

        Returns an `ottla.connectors.Verification`, which is true if all tables are equal. The application and the
        connectors keep running, and a row that is only on its way is no difference.

        source    the database, as postgresql://host/database
        target    the URL of a sink or of a workers' connection, or a folder above those of several sinks
        tables    the tables to compare. By default, all that reach this target
        sink      the name of the sink, if the URL does not identify it
        limit     how many rows of each table it names. It counts all
        timeout   how many seconds a connector may take to catch up
        """
        return self._sql_session().verify(source, target, tables, sink=sink, limit=limit, timeout=timeout)

    def connector(self, name: str) -> Any:
        """Returns the `ottla.connectors.Connector` of an existing source or sink, wherever it runs.

        Provisional: this API may change in a minor release.
        """
        return self._sql_session().named_connector(name)


def sessions_of(connection: SqlApi) -> SqlSessions:
    return connection._sql_sessions()  # noqa: SLF001


def register_magic() -> None:
    """Does nothing outside IPython."""
    shell = getattr(sys.modules.get("IPython"), "get_ipython", lambda: None)()
    if shell is None:
        return

    def ottla_sql(line: str, cell: str) -> Any:
        """Runs the SQL of a cell: `%%ottla_sql [result =] [connection]`.

        `connection` is a variable that holds a connection or a cluster. You can omit it if there is only one, or if it
        is named kafka. The result is assigned to the variable `result`. A push query shows its rows until it is
        interrupted. `$name` in the SQL is a parameter that takes the value of that variable, unless the connection is
        read-only.
        """
        variables = shell.user_ns
        target, _, name = (part.strip() for part in line.rpartition("="))
        if target and not target.isidentifier():
            raise ValueError(f"%%ottla_sql expects [result =] [connection], and the SQL on the next line, not {line!r}")
        found = {key: value for key, value in variables.items() if key[0] != "_" and issubclass(type(value), SqlApi)}
        name = name or (next(iter(found)) if len(found) == 1 else "kafka")
        if name not in found:
            known = f"found {', '.join(found)}" if found else "first run kafka = ottla.connect(...)"
            raise ValueError(f"%%ottla_sql expects the variable of a connection or a cluster, not {name!r}; {known}")
        session = sessions_of(found[name]).get()
        from ottla.sql.query import Changes

        result = session.execute(cell, {} if session.is_read_only else variables, variables=variables)
        if target:
            variables[target] = result
        elif isinstance(result, Changes):
            with result:
                return result.watch()
        return result

    shell.register_magic_function(ottla_sql, "cell")
