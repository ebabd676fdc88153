"""Translates a ksqlDB SELECT into a DuckDB SELECT with the same column names and key, which skips the same rows.

ksql.py has already rewritten the syntax. Names that it added are lowercase, and the user's names are uppercase.
"""

from __future__ import annotations

import dataclasses
import functools
import itertools
from collections.abc import Iterator
from typing import NamedTuple

from ottla.sql import syntax
from ottla.sql.database import quote
from ottla.sql.dialects.ksql_expressions import Expressions
from ottla.sql.model import WINDOW_BOUNDS, Relation, Select
from ottla.sql.planning.batch import Lookup, source_name
from ottla.sql.planning.binder import Binder, binding
from ottla.sql.serialization import formats, json_values
from ottla.sql.syntax import Node, signature

_OTHER = "SET dialect = 'duckdb'"
_POSITIONS = {"ROWPARTITION": "INTEGER", "ROWOFFSET": "BIGINT"}


class _Item(NamedTuple):
    name: str
    value: Node


def translate(select: Select, lookup: Lookup, *, is_persistent: bool) -> Select:
    """A persistent query gets the columns of its key first, and names them in `partition_by`."""
    with binding(select) as binder:
        return _Translation(binder, lookup).select(syntax.parse(binder.db, select.sql), is_persistent)


def constants(sql: str) -> str:
    """Translates a row of VALUES, without its parentheses."""
    with binding(Select(f"SELECT {sql}")) as binder:
        expressions = _Translation(binder, lambda name: None).expressions
        cells = syntax.parse(binder.db, binder.select.sql)["select_list"]
        return ", ".join(syntax.render(binder.db, expressions.translate(cell)) for cell in cells)


class _Translation:
    def __init__(self, binder: Binder, lookup: Lookup) -> None:
        self._binder, self._lookup = binder, lookup
        self.expressions = Expressions(binder, self._column)
        # The sources are keyed by their aliases.
        self._sources: dict[str, Relation] = {}
        # These columns are in no source: the bounds of the window, and the key that a join generates.
        self._made: dict[str, Node] = {}
        # Each column of the key has a list: first its value, and then the other names for it.
        self._key: list[list[Node]] = []
        self._window: int | None = None
        self._is_qualified = True

    # --- Names

    def _own(self, alias: str, name: str) -> Node | None:
        relation, types = self._sources[alias], dict(self._sources[alias].columns)
        own = name if name in types else next((it for it in types if it.upper() == name.upper()), None)
        if own is None and name not in ("ROWTIME", *_POSITIONS):
            return None
        column = own or (relation.event_time if name == "ROWTIME" else name.lower())
        type = types.get(column) or _POSITIONS.get(name, "TIMESTAMP")
        node = {**syntax.column(""), "column_names": [alias, column][not self._is_qualified :], "sqltype": type}
        if name == "ROWTIME" and type.startswith("TIMESTAMP"):
            return {**self.expressions.make("epoch_ms($1)", node), "is_time": True}
        return {**node, "is_time": True} if name in WINDOW_BOUNDS else node

    def _find(self, node: Node) -> tuple[str | None, str, list[str]]:
        """The source, the column and the fields that a name stands for."""
        path = node["column_names"]
        aliases = {alias.upper(): alias for alias in self._sources}
        if len(path) > 1 and (alias := aliases.get(path[0].upper())) and self._own(alias, path[1]):
            return alias, path[1], path[2:]
        having = [alias for alias in self._sources if self._own(alias, path[0])]
        if path[-1] in self._made and not having:
            return None, path[-1], []
        if len(having) != 1:
            problem = (
                f"is ambiguous: it could belong to {' or '.join(having)}; write {having[0]}.{path[0]}"
                if having
                else "is not a column"
            )
            columns = [name for source in self._sources.values() for name, _ in source.columns]
            if columns and not having:
                problem += syntax.column_advice(path[:2][-1] if path[0].upper() in aliases else path[0], columns)
            raise self._binder.refuse(f"{'.'.join(path[:2])} {problem}", node)
        return having[0], path[0], path[1:]

    def _column(self, node: Node) -> Node:
        alias, name, fields = self._find(node)
        found = self._made[name] if alias is None else self._own(alias, name)
        return self.expressions.fields({**(found or {}), "query_location": node["query_location"]}, fields)

    def _value(self, node: Node) -> Node:
        return self.expressions.guarded(self.expressions.translate(node))

    def _all(self, conditions: list[Node]) -> Node:
        return functools.reduce(functools.partial(self._binder.parse, "$1 AND $2"), conditions)

    # --- FROM

    def _from(self, table: Node, filtered: Node | None) -> Node:
        if table["type"] == "JOIN":
            return self._join(table)
        name = source_name(filtered["from_table"] if filtered else table)
        if (relation := self._lookup(name) if name else None) is None:
            reason = (
                f"there is no stream, table or topic {name}"
                if name
                else "in ksqlDB a SELECT needs FROM with a stream or a table"
            )
            raise self._binder.refuse(reason, table)
        alias = table["alias"] or name or ""
        self._sources[alias] = relation
        self._key, self._window = [[self._own(alias, column) or {}] for column in relation.key], relation.window
        if table["type"] != "TABLE_FUNCTION":
            return table
        make, arguments = self.expressions.make, table["function"]["arguments"]
        bounds = [{**syntax.column(name), "sqltype": "TIMESTAMP"} for name in ("window_start", "window_end")]
        self._window, gap = self._binder.duration(arguments[-1]["expression"]), 0
        if table["function"]["function_name"] == "session":
            # In ksqlDB, two rows of a session may be exactly the gap apart, and a session ends at its last row.
            self._window, gap, self._is_qualified = 0, self._window + 1000, False
            key = arguments[2]["expression"]
            parts = [
                self._value(it) for it in (syntax.arguments_of(key) if key.get("function_name") == "row" else [key])
            ]
            row = f"row({', '.join(f'${at + 1}' for at in range(len(parts)))})"
            arguments[2]["expression"], self._is_qualified = self._binder.parse(row, *parts), True
            arguments[3]["expression"] = self._binder.parse(f"to_microseconds({gap})")
        for name, bound, less in zip(WINDOW_BOUNDS, bounds, (0, gap // 1000)):
            self._made[name] = {**make(f"epoch_ms($1) - {less}", bound), "is_time": True}
        return table

    def _join(self, join: Node) -> Node:
        left = self._from(join["left"], None)
        key, window, first = self._key, self._window, next(iter(self._sources.values()))
        lefts, right = set(self._sources), self._from(join["right"], None)
        ours, theirs = first.window, self._window
        if (ours is None, ours == 0) != (theirs is None, theirs == 0):
            raise self._binder.refuse(
                "the keys on both sides of a join must have the same kind of window, or none", right
            )
        windows = zip(key[-2:], self._key[-2:][: 0 if ours is None else 1 if ours else 2])
        is_of_streams = first.kind == list(self._sources.values())[-1].kind == "stream"
        self._window = window
        written, *bounds = syntax.conjuncts(join["condition"]) or [join]
        is_own = any(part.get("function_name", "").startswith("to_") for part in syntax.walk(bounds[-1:]))
        if written["type"] != "COMPARE_EQUAL" or (bounds and not is_own) or len(bounds) > 2:
            raise self._binder.refuse(
                f"in ksqlDB the ON clause of a join must be one equality; for other conditions, {_OTHER}", written
            )
        if is_of_streams and not bounds:
            raise self._binder.refuse("a join of streams needs WITHIN, as in JOIN b WITHIN 1 HOUR ON ...", written)
        bounds += [self._binder.parse("$1 = $2", a[0], b[0]) for a, b in windows]
        sides = [self._value(written[side]) for side in ("left", "right")]
        if not any(part.get("column_names", [""])[0] in lefts for part in syntax.walk(sides[0])):
            sides.reverse()
        condition = self._all([self._binder.parse("$1 = $2", *sides), *bounds])
        is_key = bool(key) and signature(sides[0]) in map(signature, key[0])
        columns = [side for side in sides if side["class"] == "COLUMN_REF"]
        window_key = [] if window is None else key[1:]
        if first.kind == "table" and not is_key:
            # A foreign-key join keeps the key of the left table.
            self._key = key
        elif join["join_type"] in ("FULL", "OUTER") or not (columns or is_key):
            name = next(it for it in _numbered("ROWKEY") if not any(self._own(alias, it) for alias in self._sources))
            self._made[name] = self.expressions.make("try(coalesce($1, $2))", *sides)
            self._key = [[self._made[name]], *window_key]
        else:
            self._key = [[sides[join["join_type"] == "RIGHT"], *columns, *(key[0] if is_key else ())], *window_key]
        return {**join, "left": left, "right": right, "condition": condition}

    # --- The select list

    def _star(self, star: Node, is_repartitioned: bool) -> Iterator[_Item]:
        wanted = star["relation_name"].upper()
        if not wanted:
            yield from (_Item(name, value) for name, value in self._made.items() if name not in WINDOW_BOUNDS)
        if wanted and wanted not in map(str.upper, self._sources):
            raise self._binder.refuse(
                f"{wanted} is not a stream or table in this query; for a struct, write {wanted}->*", star
            )
        for alias, relation in self._sources.items():
            values = [name for name, _ in relation.columns if name not in relation.key]
            inferred = {name for what in relation.inferred for name, _ in formats.parts_of(relation, what)}
            for name in [*values, *relation.key] if is_repartitioned else [*relation.key, *values]:
                if wanted in ("", alias.upper()):
                    own = name.upper() if relation.dialect != "ksqldb" or name in inferred else name
                    yield _Item(f"{alias}_{own}" if len(self._sources) > 1 else own, self._own(alias, name) or {})

    def _items(self, nodes: list[Node], is_repartitioned: bool) -> list[_Item]:
        items: list[_Item] = []
        for node in nodes:
            if node["class"] == "STAR":
                items += self._star(node, is_repartitioned)
                continue
            if syntax.name_of(node) in ("window_start", "window_end"):
                continue
            if node.get("function_name") == "unnest":
                struct = self.expressions.translate(syntax.arguments_of(node)[0])
                if (shape := json_values.shape(struct["sqltype"])).kind == "STRUCT":
                    items += [
                        _Item(name, self.expressions.guarded(self.expressions.fields(struct, [name])))
                        for name, _ in shape.parts
                    ]
                    continue
            name = node["alias"]
            if not name and node["class"] == "COLUMN_REF":
                alias, name, fields = self._find(node)
                if fields:
                    name = self._fresh(fields[-1], items)
                elif alias and sum(self._own(other, name) is not None for other in self._sources) > 1:
                    name = f"{alias}_{name}"
            elif not name and node["type"] == "STRUCT_EXTRACT":
                name = self._fresh(node["children"][1]["literal"]["text"], items)
            items.append(_Item(name or self._fresh("KSQL_COL", items), self._value({**node, "alias": ""})))
        return items

    def _fresh(self, stem: str, items: list[_Item]) -> str:
        """A name that no source and no earlier item has."""
        taken = {item.name for item in items} | {name for it in self._sources.values() for name, _ in it.columns}
        return next(name for name in _numbered(stem) if name not in taken)

    def _with_key(self, items: list[_Item], has_star: bool) -> list[_Item]:
        """The key's columns come first. The bounds of a window are among them, and need not be selected."""
        key: list[_Item] = []
        bounds = self._key[-2:] if self._window is not None else []
        for names in self._key[: len(self._key) - len(bounds)]:
            found = next(
                (item for name in (*names[1:], names[0]) for item in items if signature(item.value) == signature(name)),
                None,
            )
            if found is None and not has_star:
                wanted = self._binder.text(names[0]).replace("TRY", "")
                raise self._binder.refuse(f"the key of the result is missing from its columns; also select {wanted}")
            key.append(_Item(found.name if found else self._fresh("KSQL_COL", items + key), names[0]))
            items = [item for item in items if item is not found]
        key += [_Item(name, names[0]) for name, names in zip(WINDOW_BOUNDS, bounds)]
        items = [item for item in items if not (bounds and item.name in WINDOW_BOUNDS)]
        for name in {item.name for item in items} & {"ROWTIME", *_POSITIONS, *WINDOW_BOUNDS}:
            raise self._binder.refuse(f"every stream and table already has a {name}; rename this one with AS")
        if not items:
            raise self._binder.refuse("the result has no column besides its key; select one, or AS_VALUE of the key")
        return key + items

    # --- The other clauses

    def select(self, node: Node, is_persistent: bool) -> Select:
        binder, select = self._binder, self._binder.select
        ctes = node["cte_map"]["map"]
        has_more = node["type"] != "SELECT_NODE" or node["qualify"] or node["aggregate_handling"] != "STANDARD_HANDLING"
        modifiers = {modifier["type"] for modifier in node["modifiers"]} - {"LIMIT_MODIFIER"}
        if has_more or modifiers or any(cte["key"] != "_filtered" for cte in ctes):
            raise binder.refuse(f"ksqlDB has no WITH, UNION, DISTINCT, ORDER BY or QUALIFY; to use them, {_OTHER}")
        filtered = ctes[0]["value"]["query_node"] if ctes else None
        node["from_table"] = self._from(node["from_table"], filtered)
        for block in filter(None, (node, filtered)):
            block["where_clause"] = block["where_clause"] and self._value(block["where_clause"])
        is_table = all(relation.kind == "table" for relation in self._sources.values())
        if select.partition_by:
            if is_table or node["group_expressions"]:
                raise binder.refuse("a table's key comes from its GROUP BY or its source; PARTITION BY is for streams")
            keys = [self._value(binder.parse(text)) for text in select.partition_by if text != "NULL"]
            self._key = [[key] for key in keys] + self._window_key()
        if node["group_expressions"]:
            self._group(node)
        items = self._items(node["select_list"], bool(select.partition_by))
        if not node["group_expressions"] and binder.has_aggregate([item.value for item in items]):
            raise binder.refuse("in ksqlDB an aggregate needs GROUP BY; write GROUP BY 1 for one row")
        node["having"] = node["having"] and self._value(node["having"])
        if is_persistent:
            has_star = any(item["class"] == "STAR" for item in node["select_list"])
            items = self._with_key(items, has_star and bool(select.partition_by))
        node["select_list"] = [{**value, "alias": name} for name, value in items]
        key = tuple(quote(item.name) for item in items[: len(self._key)]) if is_persistent else ()
        sql = syntax.render(binder.db, node)
        return dataclasses.replace(select, sql=sql, origins=(0,), partition_by=key, rewritten=True, window=self._window)

    def _window_key(self) -> list[list[Node]]:
        """Returns the parts of the key that are the bounds of a window. A key without a window has none."""
        return [] if self._window is None else self._key[-2:]

    def _group(self, node: Node) -> None:
        """A row whose key has a NULL is left out, and so is a window that begins before 1970."""
        expressions = self.expressions
        bounds = [it for it in node["group_expressions"] if syntax.name_of(it) in ("window_start", "window_end")]
        plain = [expressions.translate(it) for it in node["group_expressions"] if it not in bounds]
        # As a bare number, a constant would be the place of a selected column.
        groups = [
            expressions.make("try($1)", it) if it["class"] == "CONSTANT" else expressions.guarded(it) for it in plain
        ]
        expressions.groups = {signature(it): group for it, group in zip(plain, groups)}
        conditions = [expressions.make("$1 NOTNULL", group) for group in groups]
        conditions += [expressions.make("$1 >= 0", self._made["WINDOWSTART"])] if bounds else []
        node["where_clause"] = self._all([*conditions, *syntax.conjuncts(node["where_clause"])])
        kept = [[self._made[name]] for name in WINDOW_BOUNDS] if bounds else self._window_key()
        node["group_expressions"] = groups + (bounds or [names[0] for names in kept])
        node["group_sets"] = [list(range(len(node["group_expressions"])))]
        self._key = [[group] for group in groups] + kept


def _numbered(stem: str) -> Iterator[str]:
    yield f"{stem}_0" if stem == "KSQL_COL" else stem
    yield from (f"{stem}_{number}" for number in itertools.count(1))
