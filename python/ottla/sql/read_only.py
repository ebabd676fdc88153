"""Enforces `sql_read_only`: rejects everything except reading topics.

Its databases are also locked against files, URLs, extensions and changes of settings. That alone would leave open the
tables with other statements' results, DuckDB's catalog and settings, and functions that take pointers.
"""

from __future__ import annotations

import functools
import re

import duckdb

from ottla.errors import SqlError
from ottla.sql import database, syntax
from ottla.sql.dialects import parser, tokens
from ottla.sql.model import Select
from ottla.sql.planning.batch import WINDOWS, Lookup, source_name
from ottla.sql.planning.planner import TABLE_FUNCTIONS
from ottla.sql.syntax import Node

_REFUSAL = "this connection may only read topics"
_VERBS = (*parser.QUERY_STARTS, "SHOW", "LIST", "DESCRIBE", "PRINT")
_QUERY_NODES = ("SELECT_NODE", "SET_OPERATION_NODE", "RECURSIVE_CTE_NODE")  # WITH also takes DELETE, COPY and others
_LIMITS = ("memory_limit", "state_max")
_SYSTEM_FUNCTIONS = re.compile(
    "current_setting|current_query|getvariable|get_block_size|format_type|index_key|pg_get_.*"  # read DuckDB's state
    "|setseed|write_log|nextval|currval|setval|sleep_ms|pg_sleep"  # have side effects
    "|json_(de)?serialize_.*"  # take a statement as a text
    "|__.*|combine|finalize|to_aggregate_state"  # trust their arguments to be DuckDB's internal data
)


def check_verbs(text: str) -> None:
    """Runs before the script is parsed, because parsing a CREATE already lets DuckDB evaluate its types."""
    for statement in filter(None, tokens.separate(tuple(tokens.scan(text)), ";")):
        is_explained = statement[0].word == "EXPLAIN"
        if is_explained and len(statement) <= 2:  # the name of a query
            continue
        if (verb := statement[is_explained]).word not in _VERBS:
            raise SqlError(f"{_REFUSAL}, with SELECT, SHOW, DESCRIBE, EXPLAIN and PRINT", text, verb.at)


def check_query(query: parser.Query, lookup: Lookup) -> None:
    for name in _LIMITS:
        if name in query.given:
            raise SqlError(f"{_REFUSAL}, and cannot set {name}")
    check_select(query.untranslated(lookup), lookup)
    for key in query.partition_by:
        check_select(Select(f"SELECT {key}"), lookup)


def check_select(select: Select, lookup: Lookup) -> None:
    try:
        with database.for_types().cursor() as db:
            nodes = list(syntax.walk(syntax.parse(db, select.sql)))
    except duckdb.Error as error:
        if str(error) == syntax.NO_SELECT:
            raise syntax.refusal(f"{_REFUSAL}, with a SELECT in which each PIVOT has IN (...)", select) from None
        raise syntax.sql_error(error, select) from None
    except RecursionError:
        raise syntax.refusal("the query is nested too deeply", select) from None

    # No name of WITH is also that of a table, so it does not matter where DuckDB takes it to be in scope.
    ctes = {cte["key"].lower() for node in nodes if "cte_map" in node for cte in node["cte_map"]["map"]}
    for name in sorted(ctes):
        if re.search(r'^_ottla_|[."]', name) or name in _system_views():
            raise syntax.refusal(f"{_REFUSAL}, and cannot use the name {name} in WITH", select)
    for node in nodes:
        if problem := _problem(node, ctes, lookup):
            raise syntax.refusal(f"{_REFUSAL}, and {problem}", select, node)


def _problem(node: Node, ctes: set[str], lookup: Lookup) -> str | None:
    kind = node["type"]
    if "cte_map" in node and kind not in _QUERY_NODES:
        return f"cannot {kind.partition('_')[0]}"
    if kind == "SHOW_REF" and not node.get("query"):
        return "cannot list DuckDB's catalog"
    if _SYSTEM_FUNCTIONS.fullmatch(function := node.get("function_name", "").lower()):
        return f"cannot call {function}()"
    name = source_name(node)
    if kind == "TABLE_FUNCTION":
        function, arguments = node["function"]["function_name"], node["function"]["arguments"]
        if function not in TABLE_FUNCTIONS:
            return f"cannot call {function}()"
        if function in WINDOWS:
            if not name or arguments[0]["name"]:
                return f"{function}() must begin with the name of a stream"
            name = name.strip('"')  # `batch_query` quotes it
    if name is not None and name.lower() not in ctes and lookup(name) is None:
        return f"there is no stream, table or topic {name}"
    return None


@functools.cache
def _system_views() -> frozenset[str]:
    """Those that DuckDB finds without the name of a schema."""
    with database.for_types().cursor() as db:
        found = db.execute("SELECT view_name FROM duckdb_views() WHERE schema_name <> 'information_schema'")
        return frozenset(name for (name,) in found.fetchall())
