"""Imports `ottla.sql` on first use, and defines the `%%ottla_sql` magic."""

from __future__ import annotations

import collections
import importlib
import sys
from collections.abc import Mapping, Sequence
from typing import Any

from ottla._common.extras import install_command

Parameters = Sequence[Any] | Mapping[str, Any]

_DUCKDB_MAJOR = "2"


def module(name: str) -> Any:
    """Imports a module of the package that needs DuckDB. The ImportError explains how to install that."""
    try:
        version = importlib.import_module("duckdb").__version__
    except ModuleNotFoundError as error:
        if error.name != "duckdb":
            raise
        raise ImportError(f"SQL needs DuckDB: {install_command('sql')}", name="duckdb") from None
    if version.split(".")[0] != _DUCKDB_MAJOR:
        raise ImportError(f"SQL needs DuckDB {_DUCKDB_MAJOR}, not {version}: {install_command('sql')}", name="duckdb")
    return importlib.import_module(f"ottla.{name}")


def source_options(url: str, names: Sequence[str], options: Mapping[str, Any]) -> dict[str, Any]:
    """The options of CREATE SOURCE CONNECTOR for a call or a command, whose names are tables or a topic."""
    if not isinstance(url, str) or not names or not all(isinstance(name, str) for name in names):
        raise TypeError("expects a URL, and then the names of the tables to copy or of the topic to write")
    return {**options, "url": url, ("tables" if url.startswith("postgres") else "kafka_topic"): list(names)}


def variables_of_caller() -> Mapping[str, Any]:
    """The variables of the function that has called the caller."""
    frame = sys._getframe(2)
    return collections.ChainMap(dict(frame.f_locals), frame.f_globals)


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
        found = {
            key: value for key, value in variables.items() if key[0] != "_" and hasattr(type(value), "_sql_session")
        }
        name = name or (next(iter(found)) if len(found) == 1 else "kafka")
        if name not in found:
            known = f"found {', '.join(found)}" if found else "first run kafka = ottla.connect(...)"
            raise ValueError(f"%%ottla_sql expects the variable of a connection or a cluster, not {name!r}; {known}")
        session = found[name]._sql_session()
        result = session.execute(cell, {} if session.is_read_only else variables, variables=variables)
        if target:
            variables[target] = result
        elif isinstance(result, module("sql.query").Changes):
            with result:
                return result.watch()
        return result

    shell.register_magic_function(ottla_sql, "cell")
