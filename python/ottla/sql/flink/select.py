"""Translates a DuckDB SELECT into Flink SQL: joins, windows, groups and ranks. It resolves all names itself."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from ottla.sql.database import Connection
from ottla.sql.flink.expressions import Expressions, Refusal, Term, field, flink_type, interval, name, only
from ottla.sql.planning.batch import source_name
from ottla.sql.syntax import Node, arguments_of, conjuncts, integer_of, name_of

PASSED = ("_key", "_time", "_partition", "_offset", "_event", "_joined")
"""The record fields that a stream's row carries, for building the output record and for breaking ties in a rank."""

_RANK = "ROW_NUMBER() OVER"
_MILLISECOND = 1000


class Field(NamedTuple):
    name: str
    term: Term
    table: str = ""
    # `SELECT *` leaves out a hidden field.
    is_hidden: bool = False


@dataclasses.dataclass
class Input:
    """A relation that FROM can name. Its terms refer to its columns, each prefixed with "{t}."."""

    sql: str
    fields: list[Field]
    versions: tuple[Term, str, str] | None = None
    """For a table that ASOF can read: its key, the view of its versions, and the column that is that view's key."""
    # These terms identify a row of a grouped or ranked result.
    key: tuple[Term, ...] = ()
    is_grouped: bool = False

    def passed(self, wanted: str) -> Term | None:
        return next((column.term for column in self.fields if column.is_hidden and column.name == wanted), None)


def within(term: Term, table: str) -> Term:
    """A term of an input, where the input has this name."""

    def placed(sql: str) -> str:
        return sql.replace("{t}.", table + ".")

    return Term(placed(term.sql), term.type, time=term.time and placed(term.time), window=(*map(placed, term.window),))


class Translation:
    def __init__(self, db: Connection, *, passes_joined: bool) -> None:
        self.db = db
        # If this is set, the join column is the key of the result, although the query does not select it.
        self.passes_joined = passes_joined
        # The common table expressions of all nesting levels are collected here, under unique names.
        self.common_tables: list[str] = []

    def query(self, node: Node, inputs: Mapping[str, Input]) -> Input:
        inputs = dict(inputs)
        for entry in node["cte_map"]["map"]:
            only(entry["value"], "WITH", "query_node", "aliases", "materialized")
            found = _renamed(self.query(entry["value"]["query_node"], inputs), entry["value"]["aliases"])
            own = name(f"{entry['key']}_{len(self.common_tables) + 1}")
            self.common_tables.append(f"{own} AS {found.sql}")
            inputs[entry["key"].lower()] = dataclasses.replace(found, sql=own)
        if node["type"] == "SELECT_NODE":
            return _Block(self, inputs).select(node)
        if node.get("setop_type") != "UNION" or not node["setop_all"]:
            raise Refusal(node.get("setop_type", "recursion").replace("_", " "), node, "use UNION ALL")
        only(node, "UNION ALL", "cte_map", "setop_type", "setop_all", "children")
        return _Block(self, inputs).union([self.query(child, inputs) for child in node["children"]])


def _renamed(found: Input, names: list[str]) -> Input:
    if not names:
        return found
    fields = [column._replace(name=new) for column, new in zip(found.fields, names)]
    return dataclasses.replace(found, fields=fields + found.fields[len(fields) :])


def _nested(sql: str) -> str:
    return f"(\n{sql}\n)"


class _Block:
    def __init__(self, translation: Translation, inputs: Mapping[str, Input]) -> None:
        self._translation, self._inputs = translation, inputs
        self._expressions = Expressions(translation.db, self._column, self._over)
        self._fields: list[Field] = []
        self._aliases: dict[str, Term] = {}
        self._passed: dict[str, Term] = {}
        self._filters: list[str] = []
        self._session_key: list[str] | None = None
        # The GROUP BY terms are set only while HAVING is translated.
        self._groups: list[Term] | None = None
        self._partitions: list[Term] = []
        self._ranks: set[str] = set()
        self._tables = 0

    # Names

    def _column(self, parts: list[str]) -> Term:
        lower = [part.lower() for part in parts]
        fields = [column for column in self._fields if not (column.is_hidden and column.name in PASSED)]
        found = [(column.term, parts[2:]) for column in fields if [column.table, column.name.lower()] == lower[:2]]
        found += [(column.term, parts[1:]) for column in fields if column.name.lower() == lower[0]]
        if len(parts) == 1 and lower[0] in self._aliases:
            is_alias = self._groups is not None and not self._expressions.is_in_aggregate
            if not found or (is_alias and found[0][0] not in (self._groups or ())):
                return self._aliases[lower[0]]
        if not found:
            raise Refusal(f"the name {'.'.join(parts)}")
        term, rest = found[0]
        for part in rest:
            term = field(term, part)
        return term

    def _add(self, found: Input, alias: str, side: str) -> str:
        """Makes the columns of an input visible, and returns its name for Flink."""
        self._tables += 1
        table = name(alias or f"_{self._tables}")
        self._fields += [
            Field(column.name, within(column.term, table), alias.lower(), column.is_hidden) for column in found.fields
        ]
        if side in ("FULL", "OUTER"):
            self._passed = {}
        elif side == "RIGHT":
            # In a RIGHT join, each row of the result comes from a row of this input.
            self._passed = {column: within(term, table) for column in PASSED if (term := found.passed(column))}
        return table

    # FROM

    def _input(self, node: Node) -> tuple[Input, str]:
        source = source_name(node) or ""
        if node["type"] == "SUBQUERY":
            found = self._translation.query(node["subquery"]["node"], self._inputs)
        elif source.lower() in self._inputs and node.get("with_ordinality") != "WITH_ORDINALITY":
            found = self._inputs[source.lower()]
            found = self._window(node["function"], found) if "function" in node else found
        else:
            what = node.get("function", {}).get("function_name") or node["type"].lower().replace("_", " ")
            raise Refusal(f"{what} in FROM", node)
        known = "catalog_name schema_name table_name subquery function column_name_alias with_ordinality"
        only(node, "FROM", *known.split())
        return _renamed(found, node["column_name_alias"]), node["alias"] or source

    def _window(self, call: Node, source: Input) -> Input:
        function, arguments = call["function_name"].lower(), arguments_of(call)
        for argument in call["arguments"]:
            only(argument, f"an argument of {function}", "expression")
        if any(column.name.lower() in ("window_start", "window_end", "window_time") for column in source.fields):
            raise Refusal("a window on rows that have the bounds of a window", call, "rename those columns in WITH")
        inner = _Block(self._translation, {})
        inner._fields = source.fields
        time = inner._expressions.term(arguments[1]).time
        if time is None or not time.startswith("{t}."):
            raise Refusal("a window on a computed time", arguments[1], "compute that time in a separate stream")
        spans = arguments[3:] if function == "session" else arguments[2:]
        sizes = [int(inner._expressions.cast(inner._expressions.term(span), "INTERVAL").value or 0) for span in spans]
        start, end, table = "{t}.window_start", "{t}.window_end", source.sql
        bounds = [Term(bound, "TIMESTAMP", window=(start, end)) for bound in (start, end)]
        if function == "hop" and sizes[1] % sizes[0]:
            raise Refusal("a hopping window whose size is not a multiple of its slide", call)
        if function == "session":
            key = arguments[2]
            parts = arguments_of(key) if key.get("function_name") == "row" else [key]
            if any(part["class"] != "COLUMN_REF" for part in parts):
                raise Refusal("a session with a computed key", key, "compute the key in WITH")
            self._session_key = [part["column_names"][-1] for part in parts]
            table += f" PARTITION BY ({', '.join(inner._expressions.term(part).sql for part in parts)})".replace(
                "{t}.", ""
            )
            # Flink joins two rows that are exactly the gap apart, and Ottla does not.
            sizes = [sizes[0] - _MILLISECOND]
            bounds[1] = bounds[1]._replace(sql=f"({end} + {interval(_MILLISECOND)})")
        sql = f"TABLE({function.upper()}(TABLE {table}, DESCRIPTOR({time[4:]}), {', '.join(map(interval, sizes))}))"
        fields = [column._replace(term=column.term._replace(time=None)) for column in source.fields]
        return Input(sql, [*fields, Field("window_start", bounds[0]), Field("window_end", bounds[1])])

    def _from(self, node: Node) -> str:
        if node["type"] != "JOIN":
            found, alias = self._input(node)
            return f"{found.sql} AS {self._add(found, alias, 'RIGHT')}"
        known = ("left", "right", "condition", "join_type", "ref_type", "using_columns", "is_implicit")
        only(node, "a join", *known, "nearest_count", "nearest_order_type")
        left, side, form, using = self._from(node["left"]), node["join_type"], node["ref_type"], node["using_columns"]
        sides = {"REGULAR": "INNER LEFT RIGHT FULL OUTER ANTI", "CROSS": "INNER", "ASOF": "INNER LEFT"}.get(form, "")
        if side not in sides.split() or (using and form == "ASOF"):
            raise Refusal(f"{form} {side} JOIN{' USING' if using else ''}".replace("REGULAR ", ""), node)
        if side not in ("INNER", "LEFT", "ANTI") and (using or self._filters):
            raise Refusal("a right or full join with USING, or after an anti join,", node)
        lefts, count = [self._column([column]) for column in using], len(self._fields)
        found, alias = self._input(node["right"])
        table = self._add(found, alias, side)
        rights = {column.name.lower(): column.term for column in reversed(self._fields[count:])}
        pairs = [(term, rights[column.lower()]) for term, column in zip(lefts, using)]
        conditions = [self._expressions.compare(a, "=", b).sql for a, b in pairs]
        others = []
        for part in conjuncts(node["condition"]):
            conditions.append(self._expressions.condition(part))
            if part["type"] == "COMPARE_EQUAL":
                a, b = self._expressions.term(part["left"]), self._expressions.term(part["right"])
                pairs.append((b, a) if a in rights.values() else (a, b))
            else:
                others.append(part)
        pairs = [(a, b) for a, b in pairs if b in rights.values()]
        using = [column.lower() for column in using]
        for at in range(count, len(self._fields)):
            column = self._fields[at]
            self._fields[at] = column._replace(is_hidden=column.is_hidden or column.name.lower() in using)
        if form == "ASOF":
            return f"{left}\n{side} JOIN {self._versions(node, found, table, pairs, others, len(conditions))}"
        if self._translation.passes_joined and (keys := [(a, b) for a, b in pairs if not a.time and not a.window]):
            a, b = self._expressions.common(list(keys[0]))
            either = Term(f"COALESCE({a.sql}, {b.sql})", a.type)
            self._passed["_joined"] = {"RIGHT": keys[0][1], "FULL": either, "OUTER": either}.get(side, keys[0][0])
        if side == "ANTI":
            # An anti join becomes an outer join with a filter, because Flink's NOT EXISTS keeps both sides forever.
            if not pairs:
                raise Refusal("an anti join without an equality with a column of its right side", node)
            self._filters.append(f"{pairs[0][1].sql} IS NULL")
            del self._fields[count:]
        side = {"ANTI": "LEFT", "OUTER": "FULL"}.get(side, side)
        return f"{left}\n{side} JOIN {found.sql} AS {table} ON {' AND '.join(conditions) or 'TRUE'}"

    def _versions(
        self, node: Node, found: Input, table: str, pairs: list[tuple[Term, Term]], others: list[Node], count: int
    ) -> str:
        """The right side of a temporal join, and its condition."""
        sides = {"COMPARE_GREATERTHANOREQUALTO": ("left", "right"), "COMPARE_LESSTHANOREQUALTO": ("right", "left")}
        if found.versions and count == 2 and len(pairs) == len(others) == 1 and others[0]["type"] in sides:
            key, view = within(found.versions[0], table), found.versions[1]
            later, earlier = (self._expressions.term(others[0][side]) for side in sides[others[0]["type"]])
            (value, column), is_column = pairs[0], later.time and later.time.startswith("`")
            if is_column and column.sql == key.sql and earlier.time == f"{table}.`_event_time`":
                if self._expressions.common([value, column])[0].type == key.type:
                    on = f"{self._expressions.cast(value, key.type).sql} = {table}.{found.versions[2]}"
                    # A tombstone is a version of its row that matches nothing.
                    on += f" AND {table}.`_value` IS NOT NULL"
                    return f"{view} FOR SYSTEM_TIME AS OF {later.time} AS {table} ON {on}"
        instead = "use ASOF JOIN t ON s.k = t.key AND s.time >= t.time, where t is a table with a text or integer key"
        raise Refusal("this ASOF JOIN", node, instead)

    # Ranks

    def _over(self, node: Node) -> Term:
        if node["type"] != "WINDOW_ROW_NUMBER":
            raise Refusal(f"{node['function_name']} with OVER", instead="use row_number")
        only(node, "row_number", "function_name", "partitions", "orders", "start", "end", "exclude_clause")
        partitions = list(map(self._expressions.term, node["partitions"]))
        return self._rank(
            partitions, [(self._expressions.term(order["expression"]), order) for order in node["orders"]]
        )

    def _rank(self, partitions: list[Term], orders: list[tuple[Term, Node]]) -> Term:
        keys = [
            f"{term.sql} {'DESC' if how['type'] == 'DESCENDING' else 'ASC'} "
            f"NULLS {'FIRST' if 'FIRST' in how['null_order'] else 'LAST'}"
            for term, how in orders
        ]
        times = [self._passed[column].sql for column in ("_time", "_event") if column in self._passed]
        is_newest_first = any(term.sql in times and how["type"] == "DESCENDING" for term, how in orders[-1:])
        ties = [self._passed[column].sql for column in ("_time", "_partition", "_offset") if column in self._passed]
        direction = " DESC" if is_newest_first else ""
        keys += [tie + direction for tie in ties if all(tie != term.sql for term, _ in orders)]
        self._partitions, by = partitions, ", ".join(_grouped(partitions))
        sql = f"{_RANK} ({by and f'PARTITION BY {by} '}ORDER BY {', '.join(keys)})"
        self._ranks.add(sql)
        if len(self._ranks) > 1 or not keys:
            raise Refusal("a second rank in one SELECT" if keys else "row_number without ORDER BY")
        return Term(sql, "BIGINT")

    def _top(self, node: Node, items: list[Field]) -> tuple[Term, str] | None:
        """The rank that QUALIFY or LIMIT keeps rows by, and the condition on it."""
        modifiers = {
            modifier["type"]: modifier for modifier in node["modifiers"] if modifier["type"] != "DISTINCT_MODIFIER"
        }
        if modifiers:
            if sorted(modifiers) != ["LIMIT_MODIFIER", "ORDER_MODIFIER"] or node["qualify"]:
                raise Refusal("ORDER BY without LIMIT, LIMIT without ORDER BY, or either with QUALIFY,", node)
            limit = modifiers["LIMIT_MODIFIER"]
            only({**limit, "percent": limit["limit_type"] != "ROW_COUNT"}, "LIMIT", "limit", "limit_type")
            orders = [
                (self._item(order["expression"], items, True), order) for order in modifiers["ORDER_MODIFIER"]["orders"]
            ]
            return self._rank([], orders), f"<= {self._expressions.term(limit['limit']).sql}"
        if not (qualify := node["qualify"]):
            return None
        sign = {"COMPARE_LESSTHANOREQUALTO": "<=", "COMPARE_LESSTHAN": "<", "COMPARE_EQUAL": "="}.get(qualify["type"])
        if sign:
            rank, bound = (self._expressions.term(qualify[side]) for side in ("left", "right"))
            if rank.sql in self._ranks and bound.type == "INTEGER" and bound.value:
                return rank, f"{sign} {bound.sql}"
        raise Refusal("this QUALIFY", qualify, "use QUALIFY row_number() OVER (...) <= 3")

    # SELECT

    def _item(self, node: Node, items: list[Field], prefers_alias: bool = False) -> Term:
        """An expression of GROUP BY or ORDER BY, which may be the number or the name of an item."""
        if number := integer_of(node):
            return items[number - 1].term
        wanted = name_of(node) if prefers_alias else None
        named = [column.term for column in items if wanted and column.name.lower() == wanted.lower()]
        return named[0] if named else self._expressions.term(node)

    def _items(self, node: Node) -> Iterator[Field]:
        if node["class"] != "STAR":
            term = self._expressions.term(node)
            if node["alias"]:
                self._aliases[node["alias"].lower()] = term
            yield Field(node["alias"] or node.get("column_names", [""])[-1], term)
            return
        only(node, "*", "relation_name", "exclude_list")
        table, excluded = node["relation_name"].lower(), [column.lower() for column in node["exclude_list"]]
        for column in self._fields:
            if not column.is_hidden and table in ("", column.table) and column.name.lower() not in excluded:
                try:
                    flink_type(column.term.type)
                except Refusal:
                    raise Refusal(f"the column {column.name} of the type {column.term.type}", node) from None
                yield Field(column.name, column.term)

    def select(self, node: Node) -> Input:
        known = "modifiers cte_map select_list from_table where_clause group_expressions group_sets having qualify"
        only(node, "SELECT", *known.split(), "aggregate_handling")
        expressions, source = self._expressions, self._from(node["from_table"])
        passed = self._passed
        if node["group_expressions"] or node["aggregate_handling"] == "FORCE_AGGREGATES":
            self._passed = {}
        items = [item for selected in node["select_list"] for item in self._items(selected)]
        filters = self._filters + [expressions.condition(clause) for clause in filter(None, [node["where_clause"]])]
        groups = [self._item(expression, items) for expression in node["group_expressions"]]
        if node["group_sets"] not in ([], [list(range(len(groups)))]):
            raise Refusal("ROLLUP, CUBE or GROUPING SETS", node["group_expressions"][0])
        distinct = next((modifier for modifier in node["modifiers"] if modifier["type"] == "DISTINCT_MODIFIER"), None)
        if distinct:
            only(distinct, "DISTINCT")
            if groups or expressions.aggregates or self._ranks or node["qualify"] or len(node["modifiers"]) > 1:
                raise Refusal("DISTINCT with an aggregate or a rank", node, "put one of them into a subquery")
        if distinct or node["aggregate_handling"] == "FORCE_AGGREGATES":
            parts = [*expressions.aggregates, _RANK]
            groups = [
                column.term
                for column in items
                if not column.term.constant and not any(p in column.term.sql for p in parts)
            ]
        self._groups = groups
        having = node["having"] and expressions.condition(node["having"])
        self._groups = None
        is_grouped = bool(groups or expressions.aggregates)
        self._passed = passed = {} if is_grouped else passed
        top = self._top(node, items)

        if self._session_key is not None:
            # Flink would push a filter below the session windows, which would split the sessions.
            key, others = (
                {self._column([part]) for part in self._session_key},
                {group for group in groups if not group.window},
            )
            if filters or self._tables > 1 or key != others or all(group in key for group in groups):
                instead = "group by its key and its bounds, and filter or join in WITH before it"
                raise Refusal("this use of session", node["from_table"], instead)
        rest = f"\nFROM {source}" + (f"\nWHERE {' AND '.join(filters)}" if filters else "")
        rest += (f"\nGROUP BY {', '.join(_grouped(groups))}" if groups else "") + (
            f"\nHAVING {having}" if having else ""
        )
        if is_grouped:
            items = [column._replace(term=column.term._replace(time=None)) for column in items]
        if self._session_key is not None:
            items = [column._replace(term=column.term._replace(window=())) for column in items]
        fields = items + [Field(column, term._replace(time=None), is_hidden=True) for column, term in passed.items()]
        found, columns = self._project(
            fields, [*self._partitions, top[0]] if top else [group for group in groups if not group.constant]
        )
        found.sql = _nested(f"SELECT {_listed(columns)}{rest}")
        found.is_grouped = is_grouped and not self._ranks
        if top:
            if any(_RANK in sql and sql != top[0].sql for sql in columns):
                raise Refusal("an expression over a rank", node["qualify"], "compute it in an outer SELECT")
            found.sql = _nested(f"SELECT * FROM {found.sql}\nWHERE {columns[top[0].sql]} {top[1]}")
        return found

    def union(self, parts: list[Input]) -> Input:
        rows = [[cell for cell in part.fields if not cell.is_hidden] for part in parts]
        for wanted in PASSED:
            terms = [term for part in parts if (term := part.passed(wanted))]
            if len(terms) == len(parts):
                rows = [[*row, Field(wanted, term, is_hidden=True)] for row, term in zip(rows, terms)]
        fields: list[Field] = []
        selects: list[list[str]] = [[] for _ in parts]
        for at, column in enumerate(zip(*rows)):
            terms = self._expressions.common([within(cell.term, "`_`") for cell in column])
            has_time = all(term.time for term in terms)
            for select, term in zip(selects, terms):
                select.append(f"{term.sql} AS `_{at}`")
                if has_time:
                    select.append(f"{term.time} AS `_{at}_time`")
            time = f"{{t}}.`_{at}_time`" if has_time else None
            fields.append(column[0]._replace(term=Term(f"{{t}}.`_{at}`", terms[0].type, time=time)))
        texts = (f"SELECT {', '.join(select)} FROM {part.sql} AS `_`" for select, part in zip(selects, parts))
        return Input(_nested("\nUNION ALL\n".join(texts)), fields)

    def _project(self, fields: list[Field], key: list[Term]) -> tuple[Input, dict[str, str]]:
        """The result of a block, and the name of each expression that it selects."""
        columns: dict[str, str] = {}

        def column(sql: str, wanted: str) -> str:
            is_free = wanted and name(wanted).lower() not in map(str.lower, columns.values())
            return "{t}." + columns.setdefault(sql, name(wanted if is_free else f"_{len(columns) + 1}"))

        def outside(term: Term, wanted: str = "") -> Term:
            if term.constant is not None:
                flink_type((term := self._expressions.common([term])[0]).type)
            own = column(term.sql, wanted)
            time = column(term.time, f"{wanted}_time") if term.time and term.time.startswith("`") else None
            window = tuple(column(bound, bound.rpartition(".")[2].strip("`")) for bound in term.window)
            return Term(own, term.type, time=time, window=window)

        found = Input("", [output._replace(term=outside(output.term, output.name)) for output in fields])
        found.key = tuple(outside(term._replace(time=None, window=())) for term in key)
        return found, columns


def _grouped(terms: list[Term]) -> list[str]:
    """Flink closes a window, and drops its state, only if it groups by both of its bounds."""
    return list(dict.fromkeys(sql for term in terms for sql in term.window or (term.sql,)))


def _listed(columns: dict[str, str]) -> str:
    return ",\n  ".join(f"{sql} AS {own}" for sql, own in columns.items())
