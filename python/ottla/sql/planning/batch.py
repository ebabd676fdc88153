"""The batch form of a SELECT, over whole tables. Pull queries run it, and it defines what a continuous query means."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

import duckdb

from ottla.sql import syntax
from ottla.sql.database import Connection, literal, quote
from ottla.sql.model import Relation, Select
from ottla.sql.syntax import Node

Lookup = Callable[[str], "Relation | None"]

WINDOWS = {"tumble": "source, time, size", "hop": "source, time, slide, size", "session": "source, time, key, gap"}


def source_name(table: Node) -> str | None:
    """The name that a table reference reads, by itself or through a window."""
    if table["type"] == "BASE_TABLE":
        return ".".join(table["qualified_name"]["path"])
    if table["type"] == "TABLE_FUNCTION" and table["function"]["function_name"] in WINDOWS:
        for source in syntax.arguments_of(table["function"])[:1]:
            return source["literal"]["text"] if source["class"] == "CONSTANT" else syntax.name_of(source)
    return None


def free_tables(value: Any, ctes: frozenset[str] = frozenset()) -> Iterator[Node]:
    """The table references that read a name which no common table expression defines."""
    if isinstance(value, dict):
        if value.get("type") == "RECURSIVE_CTE_NODE":
            ctes |= {value["cte_name"].lower()}
        for cte in value["cte_map"]["map"] if "cte_map" in value else ():
            yield from free_tables(cte["value"], ctes)
            ctes |= {cte["key"].lower()}
        if "type" in value and (name := source_name(value)) and name.lower() not in ctes:
            yield value
        value = [item for name, item in value.items() if name != "cte_map"]
    if isinstance(value, list):
        for item in value:
            yield from free_tables(item, ctes)


def _starred(table: Node) -> list[Node]:
    """The table references of a FROM whose columns `*` expands to."""
    if table["type"] != "JOIN":
        return [table]
    return _starred(table["left"]) + ([] if table["join_type"] in ("SEMI", "ANTI") else _starred(table["right"]))


def batch_query(db: Connection, select: Select, lookup: Lookup) -> tuple[str, list[tuple[Relation, list[str]]]]:
    """The SQL to run, and each relation that it reads with the columns that a table of that name must have."""
    try:
        tree = syntax.parse(db, select.sql)
    except duckdb.Error as error:
        raise syntax.sql_error(error, select) from None
    nodes = list(syntax.walk(tree))
    names = {name.lower() for node in nodes for name in (*node.get("column_names", ()), *node.get("using_columns", ()))}
    names |= {name.lower() for text in select.partition_by for name in _names_in(db, text)}
    natural = [node for node in nodes if node.get("ref_type") == "NATURAL"]
    needs_all = natural or any(node["type"] in ("STAR", "PIVOT", "POSITIONAL_REFERENCE", "SHOW_REF") for node in nodes)

    is_changed = False
    for node in nodes:
        if node["type"] == "TABLE_FUNCTION" and not node["alias"] and (name := source_name(node)):
            node["alias"], is_changed = name, True

    used: dict[Relation, set[str]] = {}
    hidden: dict[int, tuple[str, list[str]]] = {}  # by the identity of a table reference: its alias and pseudocolumns
    for table in free_tables(tree):
        name = source_name(table) or ""
        if relation := lookup(name):
            alias = table["alias"] or name
            is_whole = needs_all or alias.lower() in names and _is_row(nodes, alias) or table["column_name_alias"]
            hidden[id(table)] = alias, [column.name for column in relation.pseudocolumns if column.name in names]
            columns = [column.name for column in relation.columns if is_whole or column.name.lower() in names]
            used.setdefault(relation, set()).update(columns, hidden[id(table)][1])
            if table["type"] == "BASE_TABLE" and name.lower() != relation.name.lower() or "." in name:
                path = {"path": [relation.name]}  # the name of a topic may have dots
                table.update(
                    alias=alias, catalog_name="", schema_name="", table_name=relation.name, qualified_name=path
                )
                is_changed = True

    for node in nodes:
        if node["type"] == "SELECT_NODE":
            tables = [hidden[id(table)] for table in _starred(node["from_table"]) if id(table) in hidden]
            if natural and any(columns for _, columns in tables):
                raise syntax.refusal("NATURAL would join on pseudocolumns; write USING (...)", select, natural[0])
            is_changed |= _hide(node["select_list"], tables)

    for node in nodes:  # as a bare name, the source of a window could also be a column of a table before it
        if node["type"] == "TABLE_FUNCTION" and (name := source_name(node)):
            node["function"]["arguments"][0]["expression"] = syntax.expression(db, literal(quote(name)))
            is_changed = True

    reads = []
    for relation, wanted in used.items():
        columns = [name for name, _ in (*relation.columns, *relation.pseudocolumns) if name in wanted]
        reads.append((relation, columns or [relation.columns[0].name]))
    return syntax.render(db, tree) if is_changed else select.sql, reads


def _names_in(db: Connection, expression: str) -> list[str]:
    return [name for node in syntax.walk(syntax.expression(db, expression)) for name in node.get("column_names", ())]


def _is_row(nodes: list[Node], alias: str) -> bool:
    return any([name.lower() for name in node.get("column_names", ())] == [alias.lower()] for node in nodes)


def _hide(value: Any, tables: list[tuple[str, list[str]]]) -> bool:
    """Makes each `*` in a select list leave out these columns. Returns whether it changed one."""
    if isinstance(value, list):
        return any([_hide(item, tables) for item in value])
    if not isinstance(value, dict) or "cte_map" in value:  # a subquery has tables of its own
        return False
    if value.get("type") != "STAR":
        return _hide(list(value.values()), tables)
    excluded = {name.lower() for name in value["exclude_list"]}
    excluded |= {f"{item['table']}.{item['column']}".lower() for item in value["qualified_exclude_list"]}
    added = [
        {"catalog": "", "schema": "", "table": alias, "column": name}
        for alias, names in tables
        for name in names
        if value["relation_name"].lower() in ("", alias.lower()) and not {name, f"{alias.lower()}.{name}"} & excluded
    ]
    if value["expr"]:  # COLUMNS('pattern') takes no EXCLUDE
        return False
    value["qualified_exclude_list"] += added
    return bool(added)
