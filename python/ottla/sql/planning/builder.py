"""Chooses the rule for each operation of a query, or rejects it if no rule fits. Expressions are already bound."""

from __future__ import annotations

import itertools
import math
from collections.abc import Sequence
from typing import Any

import duckdb

from ottla.sql import syntax
from ottla.sql.model import Options
from ottla.sql.planning.binder import Binder
from ottla.sql.rules.close import Block, Close, CloseSessions, Session
from ottla.sql.rules.fold import Aggregate, Fold
from ottla.sql.rules.join import (
    AsOfJoin,
    BufferedJoin,
    InnerStreamJoin,
    Join,
    LookupJoin,
    Span,
    StreamJoin,
    TableJoin,
    propagate_time,
)
from ottla.sql.rules.map import Map, Union
from ottla.sql.rules.recompute import Accumulate, Collect, RecomputeBlock
from ottla.sql.rules.source import Scan, Source
from ottla.sql.rules.stage import (
    Expression,
    LatenessRule,
    Retention,
    Stage,
    TimeAttribute,
    duration_text,
    key_part,
    listed,
)
from ottla.sql.syntax import Node

# One record may fall into at most this many hopping windows.
HOPS_MAX = 1000

# The result of these depends on the order of the rows. The plan gives them one that a replay repeats.
_PICKS = {"first": "arg_min_null", "arbitrary": "arg_min_null", "last": "arg_max_null", "any_value": "arg_min"}
_EXTREMES = ("arg_min", "arg_max", "argmin", "argmax", "min_by", "max_by")
_SEQUENCES = {"list", "array_agg", "string_agg", "group_concat", "listagg", "mode", "lttb"}
_NUMBERINGS = {"row_number", "ntile", "lag", "lead"}
_VALUES = {"first_value", "last_value", "nth_value"}
_RANKS = {"row_number", "rank", "dense_rank", "rank_dense"}

_EQUAL = ("COMPARE_EQUAL", "COMPARE_NOT_DISTINCT_FROM")
_ABOVE = ("COMPARE_GREATERTHAN", "COMPARE_GREATERTHANOREQUALTO")
_BELOW = ("COMPARE_LESSTHAN", "COMPARE_LESSTHANOREQUALTO")


def sources_of(stage: Stage) -> list[Source]:
    return [ancestor for ancestor in stage.ancestors() if isinstance(ancestor, Source)]


def _names(stage: Stage) -> str:
    return " and ".join(source.relation.name for source in sources_of(stage)) or "constant rows"


def backlog_note(stream: str, table: str) -> str:
    return (
        f"the existing records of {stream} are joined with the current rows of {table}, not with the rows as of each "
        "record's time; use ASOF JOIN for that"
    )


def _unnests(node: Node) -> bool:
    return any(part.get("function_name") in ("unnest", "unlist") for part in syntax.walk(node))


def _ascending(node: Node, is_ascending: bool = True) -> Node:
    return {"type": "ASCENDING" if is_ascending else "DESCENDING", "null_order": "ORDER_DEFAULT", "expression": node}


class Builder:
    """notes   what a user should know about the plan"""

    def __init__(self, binder: Binder, options: Options) -> None:
        self.binder = binder
        self.options = options
        self.is_final = binder.select.emit == "final"
        self.notes: list[str] = []
        # These window functions have no PARTITION BY. The plan is refused unless each turns out to be a top-N.
        self.unkeyed: list[tuple[Accumulate, Node]] = []
        # This maps the id of each rank column to its stage.
        self._ranks: dict[str, Stage] = {}

    def _labels(self, ids: Sequence[str]) -> str:
        return ", ".join(map(self.binder.label, ids))

    # --- Without state

    def compute(self, stage: Stage, nodes: Sequence[Node]) -> tuple[Stage, list[str]]:
        """A stage that has a column for each expression, and their ids."""
        binder, ids, computed = self.binder, dict[Any, str](), {}
        for node in nodes:
            if (signature := syntax.signature(node)) not in ids:
                ids[signature] = id = binder.id_of(node) or ""
                if not id:
                    expression, label = binder.expression(node), binder.text(node)
                    ids[signature] = id = binder.new_id(label, binder.type_of(expression), label=label)
                    if _unnests(node) or not self._compute_early(stage, id, expression):
                        computed[id] = expression
        if computed:
            stage = Map(stage, computed=computed)
            if any(map(_unnests, nodes)):
                stage.multiplies()
        return stage, [ids[syntax.signature(node)] for node in nodes]

    def _compute_early(self, stage: Stage, id: str, expression: Expression) -> bool:
        """Computes before a join or a top-N of streams, so that an error is attributed to its record on arrival."""
        if isinstance(stage, Map) and stage.rest.uses and stage.rest.uses <= self._ranks.keys():
            ranking = stage.inputs[0]
            if isinstance(ranking, (Accumulate, Close)) and set() < expression.uses <= ranking.inputs[0].columns:
                ranking.inputs[0] = Map(ranking.inputs[0], computed={id: expression})
                ranking.columns.add(id)
                stage.columns.add(id)
                return True
        if isinstance(stage, StreamJoin) and expression.uses:
            for side in range(2 if isinstance(stage, InnerStreamJoin) else 1):
                if expression.uses <= stage.inputs[side].columns:
                    stage.inputs[side] = Map(stage.inputs[side], computed={id: expression})
                    stage.columns.add(id)
                    return True
            if expression.uses <= stage.inputs[1].columns:
                # The right side is only checked for errors. The value is computed after the join, for rows without a
                # match, too.
                deleted = stage.deleted if isinstance(stage, AsOfJoin) else None
                sql = f"if({deleted or 'false'}, NULL, ({expression.sql}) ISNULL)"
                tried = self.binder.new_id("tried", "BOOLEAN")
                uses = expression.uses.union([deleted] if deleted else [])
                stage.inputs[1] = Map(stage.inputs[1], computed={tried: Expression(sql, uses)})
                stage.inputs[1].needed.add(tried)
        return False

    def filter(self, stage: Stage, conditions: Sequence[Node]) -> Stage:
        if not conditions:
            return stage
        what = "keeps the rows where " + " AND ".join(map(self.binder.text, conditions))
        condition = self._all(conditions)
        filtered = Map(stage, what, rest=condition._replace(sql=f"WHERE {condition.sql}"))
        for node in conditions:
            self._note_limit(filtered, node)
        return filtered

    def _all(self, conditions: Sequence[Node]) -> Expression:
        parts = [self.binder.expression(node) for node in conditions]
        sql = " AND ".join(f"({part.sql})" for part in parts) or "true"
        return Expression(sql, frozenset().union(*(part.uses for part in parts)))

    def _note_limit(self, filtered: Stage, node: Node) -> None:
        """Tells a stage that ranks the rows of a stream when only the first ranks pass a filter after it."""
        kind = node["type"]
        if kind == "COMPARE_BETWEEN":
            rank, limit, kind = node["input"], node["upper"], _BELOW[1]
        elif kind in (*_BELOW, *_EQUAL):
            rank, limit = node["left"], node["right"]
        elif kind in _ABOVE:
            rank, limit, kind = node["right"], node["left"], _BELOW[_ABOVE.index(kind)]
        else:
            return
        id, count = self.binder.id_of(rank), syntax.integer_of(limit)
        if id not in self._ranks or id is None or count is None:
            return
        count -= kind == _BELOW[0]
        if count == 1 or kind in _EQUAL:
            filtered.implies.append((frozenset(), id))
        stage = filtered
        while isinstance(stage, Map):
            stage = stage.inputs[0]
        if stage is self._ranks[id] and isinstance(stage, Accumulate):
            stage.limit = id, count

    def lateral(self, stage: Stage, table: Node, is_outer: bool) -> tuple[Stage, list[tuple[str, str]]]:
        """Joins each row with a table function of its columns, such as unnest. Returns the new names and ids, too."""
        binder = self.binder
        uses = binder.ids_in(table["function"])
        item = syntax.render(binder.db, syntax.select_of([syntax.column("x")], {**table, "alias": "_item"}))
        item = item.partition(" FROM ")[2]
        columns = binder.describe(f"SELECT _item.* FROM {binder.nulls(uses)}, {item}")
        names = [(name, binder.new_id(name, type, label=name)) for name, type in columns]
        ids = [id for _, id in names]
        rest = f"{'LEFT' if is_outer else ''} JOIN (FROM {item}) AS _item({listed(ids)}) ON true"
        what = f"joins each row with {binder.text(table['function'])}"
        return Map(stage, what, rest=Expression(rest, uses), added=ids).multiplies(), names

    def union(self, inputs: list[Stage], columns: list[list[str | None]], node: Node) -> tuple[Stage, list[str]]:
        """`columns` has for each input its id of each column."""
        binder = self.binder
        if len({stage.is_table for stage in inputs}) > 1:
            raise binder.unsupported("a UNION of a stream with a table", node)
        arms = (f"SELECT {listed(f'NULL::{binder.types[id]}' if id else 'NULL' for id in ids)}" for ids in columns)
        types = [type for _, type in binder.describe(" UNION ALL ".join(arms))]
        labels = [binder.label(next(id for id in ids if id)) for ids in zip(*columns)]
        ids = [binder.new_id(label, type, label=label) for label, type in zip(labels, types)]
        branches: list[dict[str, Expression]] = [{} for _ in inputs]
        for branch, own in zip(branches, columns):
            for id, source in zip(ids, own):
                sql = source if source and binder.types[source] == binder.types[id] else None
                cast = f"{source or 'NULL'}::{binder.types[id]}"
                branch[id] = Expression(sql or cast, frozenset([source] if source else []))
        record, identity = {}, None
        for part in ("time", "order", "key"):
            if all(part in stage.record for stage in inputs):
                record[part] = id = binder.new_id(part, binder.types[inputs[0].record[part]])
                for branch, stage in zip(branches, inputs):
                    branch[id] = Expression(stage.record[part], frozenset([stage.record[part]]))
        if all(stage.keys and stage.is_table for stage in inputs):
            identity = binder.new_id("row", "VARCHAR")
            for at, (branch, stage) in enumerate(zip(branches, inputs)):
                sql = f"row({listed([str(at), *(key_part(id, binder.types[id]) for id in stage.keys[0])])})::VARCHAR"
                branch[identity] = Expression(sql, frozenset(stage.keys[0]))
        stage = Union(inputs, branches)
        stage.joined_on = []
        stage.record, stage.keys = record, [[identity]] if identity else []
        return stage, ids

    # --- Windows

    def window(self, stage: Stage, call: Node, time: Node, arguments: list[Node]) -> tuple[Stage, str, str]:
        """Adds the bounds of tumble, hop or session to a stream, and returns their ids."""
        binder, kind, ts = self.binder, call["function_name"], self.binder.id_of(time)
        if stage.is_table:
            raise binder.refuse(f"{kind} needs a stream, but the rows of {_names(stage)} here are a table", call)
        if ts is None or ts not in stage.times:
            known = [binder.label(id) for id in stage.times if id in binder.labels]
            advice = f"the event time of {_names(stage)} is {' or '.join(known)}" if known else "these rows have none"
            raise binder.refuse(f"{kind} needs a stream's event time; {advice}", time)
        lengths = [binder.duration(node) for node in arguments[kind == "session" :]]
        if min(lengths) <= 0:
            raise binder.refuse(f"the intervals of {kind} must be positive", arguments[-1])
        event = stage.times[ts]
        start, end = (binder.new_id(name, "TIMESTAMP", label=name) for name in ("window_start", "window_end"))
        # The lag is one less, because a window's end is later than all of its records.
        bound = TimeAttribute(event.lag - 1, (), end, ts)
        if kind == "session":
            parts = syntax.arguments_of(arguments[0]) if arguments[0].get("function_name") == "row" else arguments[:1]
            stage, key = self.compute(stage, parts)
            session, what = Session(ts, key, lengths[0], start, end), f"finds the sessions of {self._labels(key)}"
            stage = CloseSessions(stage, what, session) if self.is_final else Accumulate(stage, what, session, None)
            keeps_closed = isinstance(stage, CloseSessions) and stage.keeps_closed
            event.require_watermark(LatenessRule(event.lag + (session.gap - 1 if keeps_closed else 0)))
            stage.columns |= {start, end}
            stage.times = {end: bound}
            stage.implies += [(frozenset([*key, start]), end), (frozenset([*key, end]), start)]
            return stage, start, end

        slide, size = lengths[0], lengths[-1]
        event.require_watermark(LatenessRule(event.lag, slide, size))
        hops = math.ceil(size / slide)
        if hops > HOPS_MAX:
            raise binder.refuse(f"a record would fall into {hops} windows; at most {HOPS_MAX} may overlap", call)
        first = f"time_bucket(to_microseconds({slide}), {ts}::TIMESTAMP, TIMESTAMP '1970-01-01')"
        what, keys, uses = f"adds windows of {duration_text(size)}", stage.keys, frozenset([ts])
        if slide == size:
            stage = Map(stage, what, {start: Expression(first, uses)})
        else:
            back = listed(f"to_microseconds({slide * n})" for n in range(hops))
            stage = Map(stage, what, {start: Expression(f"{first} - unnest([{back}])", uses)}).multiplies()
            stage.keys = [[*key, start] for key in keys]
        stage = Map(stage, computed={end: Expression(f"{start} + to_microseconds({size})", frozenset([start]))})
        if size % slide:
            stage = Map(stage, rest=Expression(f"WHERE {ts} < {end}", frozenset([ts, end])))
        stage.times.update({end: bound, start: bound._replace(lag=bound.lag + size)})
        stage.implies += [(frozenset([start]), end), (frozenset([end]), start)]
        return stage, start, end

    # --- Aggregates and window functions

    def order(self, stage: Stage, visible: Sequence[str]) -> list[Node]:
        """Columns that order the rows independently of batching, starting with the record's time."""
        parts = [stage.record[part] for part in ("order", "partition", "offset") if part in stage.record]
        rest = stage.keys[0] if stage.keys else [id for id in visible if id in stage.columns]
        return [syntax.column(id) for id in dict.fromkeys([*parts[: 1 if stage.keys else 3], *rest])]

    def _in_order(self, call: Node, order: list[Node]) -> Node:
        """An aggregate whose result does not depend on the order in which its rows come."""
        binder, name, arguments = self.binder, call["function_name"], syntax.arguments_of(call)
        own = call["order_bys"]["orders"]
        row = f"row({listed(f'${at + 1}' for at in range(len(order)))})"
        if name in _PICKS and not call["distinct"]:
            # These aggregates become arg_min or arg_max, because with ORDER BY their state would keep all rows.
            modifiers = [
                f"'{'DESC' if ordering['type'] == 'DESCENDING' else 'ASC'} "
                f"{'NULLS FIRST' if ordering['null_order'] == 'NULLS FIRST' else 'NULLS LAST'}'"
                for ordering in (*own, *map(_ascending, order))
            ]
            keys = [*(ordering["expression"] for ordering in own), *order]
            parts = listed(f"${at + 2}, {modifier}" for at, modifier in enumerate(modifiers))
            picked = binder.parse(f"{_PICKS[name]}($1, create_sort_key({parts}))", arguments[0], *keys)
            return {**picked, "filter": call["filter"]} if keys else call
        if name.startswith(_EXTREMES) and not own and order:
            sql = "if($1 IS NULL, NULL, row($1, $2))"
            ranked = binder.parse(sql, arguments[1], binder.parse(row, *order))
            return {
                **call,
                "arguments": [call["arguments"][0], {"name": "", "expression": ranked}, *call["arguments"][2:]],
            }
        # mode() WITHIN GROUP has no argument, and its order leaves no tie.
        if name in _SEQUENCES and arguments or name in _PICKS or name.startswith(_EXTREMES):
            orders = [*own, *map(_ascending, arguments[:1] if call["distinct"] else order)]
            return {**call, "order_bys": {**call["order_bys"], "orders": orders}}
        return call

    def aggregate(
        self, stage: Stage, groups: Sequence[Node], calls: Sequence[Node], visible: Sequence[str]
    ) -> tuple[Stage, list[str], list[str]]:
        """Returns the stage, the ids of the groups' expressions, and those of the calls."""
        binder, order = self.binder, self.order(stage, visible)
        labels = [binder.text(call) for call in calls]
        ordered = [self._in_order(call, order) for call in calls]
        # The arguments become columns first, so that their errors arise when a record comes, and the state is small.
        arguments = [
            part
            for call in ordered
            for part in (
                *syntax.arguments_of(call),
                *(ordering["expression"] for ordering in call["order_bys"]["orders"]),
            )
            if binder.ids_in(part)
        ]
        arguments += [call["filter"] for call in ordered if call["filter"]]
        source, ids = self.compute(stage, [*groups, *arguments])
        columns = {syntax.signature(node): syntax.column(id) for node, id in zip(arguments, ids[len(groups) :])}
        ordered = [syntax.rewrite(call, lambda part: columns.get(syntax.signature(part))) for call in ordered]
        outputs = {}
        for label, call in zip(labels, ordered):
            expression = binder.expression(call)
            outputs[binder.new_id(label, binder.type_of(expression), label=label)] = expression

        named = key = list(dict.fromkeys(ids[: len(groups)]))
        window = source.window_timer(key) or source.window_timer(sorted(source.determined(key)))
        if window and window.column not in key:
            # The key has the start of a session, so add its end, which the timer needs.
            key = [*key, window.column]
        is_final = self.is_final and window is not None and not source.is_table
        what = f"computes {', '.join(labels)}" if labels else "finds distinct rows"
        if named:
            what += f" by {self._labels(named)}"
        folds = {id: self._foldable(call, binder.types[id]) for id, call in zip(outputs, ordered)}
        block, retention = Block(key, outputs, True), self.options.retention
        if not source.is_table and all(folds.values()):
            stage = Fold(source, what, key, {id: fold for id, fold in folds.items() if fold}, is_final, retention)
        elif is_final and window:
            stage = Close(source, what, block, window)
        elif source.is_table:
            is_of_tables = all(it.relation.kind == "table" for it in sources_of(source))
            keeps_empty = binder.select.dialect == "ksqldb" and is_of_tables and bool(outputs)
            stage = RecomputeBlock(source, what, block, keeps_empty=keeps_empty)
        else:
            stage = RecomputeBlock(Collect(source, key, retention), what, block)
        stage.columns = {*key, *outputs}
        stage.keys, stage.record, stage.joined_on = [named], {}, []
        stage.implies = [(causes, id) for causes, id in source.implies if {*causes, id} <= set(key)]
        stage.times = {id: time for id, time in source.times.items() if id in key and time.window}
        if window:
            # Only the window that closes the groups is still a time attribute of the result.
            own = stage.times[window.column].window
            stage.times = {id: time for id, time in stage.times.items() if time.window == own}
        if any(call["function_name"].startswith(("approx_quantile", "approx_top_k", "reservoir")) for call in calls):
            self.notes.append("Approximate quantiles and top values depend on the batches.")
        if any(binder.types[id] in ("DOUBLE", "FLOAT") for id in outputs):
            self.notes.append("The last bits of floating-point aggregates depend on the batches.")
        return stage, ids[: len(groups)], list(outputs)

    def _foldable(self, call: Node, type: str) -> Aggregate | None:
        """DuckDB can export the state of most aggregates. The only way to find out is to try."""
        binder = self.binder
        bare = binder.expression({**call, "filter": None, "distinct": False})
        query = (
            f"SELECT finalize(combine(s, s)) FROM (SELECT {bare.sql} EXPORT_STATE AS s FROM {binder.nulls(bare.uses)})"
        )
        try:
            if binder.describe(query)[0][1] != type or call["distinct"] and not bare.uses:
                return None
            binder.db.execute(query).fetchall()
        except duckdb.BinderException, duckdb.NotImplementedException, duckdb.InvalidInputException:
            return None
        filter = binder.expression(call["filter"]).sql if call["filter"] else "true"
        distinct = tuple(sorted(bare.uses)) if call["distinct"] else ()
        return Aggregate(bare._replace(uses=binder.ids_in(call)), filter, distinct)

    def over(self, stage: Stage, calls: Sequence[Node], visible: Sequence[str]) -> tuple[Stage, list[str]]:
        """Window functions. Their key is what all of them have in PARTITION BY."""
        binder, order = self.binder, self.order(stage, visible)
        labels = [call["function_name"] + "()" for call in calls]
        parts = [
            part
            for call in calls
            for part in (
                *call["partitions"],
                *(ordering["expression"] for ordering in call["orders"]),
                *syntax.arguments_of(call),
            )
            if binder.ids_in(part)
        ]
        source, ids = self.compute(stage, parts)
        columns = {syntax.signature(node): syntax.column(id) for node, id in zip(parts, ids)}
        calls = [syntax.rewrite(call, lambda part: columns.get(syntax.signature(part))) for call in calls]
        partitions = [[id for id in map(binder.id_of, call["partitions"]) if id] for call in calls]
        key = [id for id in dict.fromkeys(partitions[0]) if all(id in others for others in partitions)]
        outputs = {}
        for label, call in zip(labels, calls):
            expression = binder.expression(self._without_ties(source, call, order))
            outputs[binder.new_id(label, binder.type_of(expression))] = expression

        block, window = Block(key, outputs, False), source.window_timer(key)
        what = f"computes {', '.join(labels)}" + (f" by {self._labels(key)}" if key else "")
        if source.is_table:
            stage = RecomputeBlock(source, what, block)
        elif self.is_final and window:
            stage = Close(source, what, block, window)
        else:
            stage = Accumulate(source, what, block, self.options.retention)
            if not key:
                self.unkeyed.append((stage, calls[0]))
        stage.columns |= set(outputs)
        stage.times = {}
        if window:
            propagate_time(stage, source, window.column, window.lag)
        for id, call, partition in zip(outputs, calls, partitions):
            # With an ORDER BY among its arguments, row_number counts within its frame, and so identifies no row.
            if call["function_name"] == "row_number" and not call["arg_orders"]:
                stage.keys = [[*partition, id], *stage.keys]
            if call["function_name"] in _RANKS:
                # Other functions would see only the rows that a top-N keeps.
                self._ranks[id] = stage if len(calls) == 1 and not call["arg_orders"] else source
        return stage, list(outputs)

    def _without_ties(self, stage: Stage, call: Node, order: list[Node]) -> Node:
        name, own = call["function_name"], call["orders"]
        last = own[-1] if own else None
        times = {*stage.times, stage.record.get("time")}
        is_newest_first = last and last["type"] == "DESCENDING" and self.binder.id_of(last["expression"]) in times
        orders = [*own, *(_ascending(node, not is_newest_first) for node in order)]
        counts_rows = "ROWS" in call["start"] + call["end"] and call["exclude_clause"] in ("NO_OTHER", "CURRENT_ROW")
        if name in _NUMBERINGS and not call["arg_orders"]:
            # These functions ignore their frame. It is replaced, because a RANGE frame allows only one ORDER BY
            # expression.
            frame = {"start": "UNBOUNDED_PRECEDING", "end": "CURRENT_ROW_RANGE", "start_expr": None, "end_expr": None}
            call = {**call, **frame, "orders": orders}
        elif counts_rows and name not in (*_RANKS, "percent_rank", "cume_dist"):
            call = {**call, "orders": orders}
        if (
            name in {*_VALUES, *_PICKS, *_SEQUENCES}
            or name.startswith(_EXTREMES)
            or call["arg_orders"]
            and name in _NUMBERINGS
        ):
            ties = [_ascending(syntax.arguments_of(call)[0])] if call["distinct"] else orders
            call = {**call, "arg_orders": [*call["arg_orders"], *ties]}
        return call

    # --- Joins

    def join(
        self, left: Stage, right: Stage, kind: str, conditions: list[Node], node: Node
    ) -> tuple[Stage, dict[Any, str]]:
        """Also returns ids for expressions that it has computed, by their signatures."""
        if node.get("ref_type") == "ASOF":
            return self._as_of(left, right, kind, conditions, node), {}
        if kind == "RIGHT" or kind == "INNER" and left.is_table and not right.is_table:
            left, right, kind = right, left, "LEFT" if kind == "RIGHT" else kind
        if kind != "FULL":
            # A condition that uses only one side becomes a filter before the join, which keeps rows out of the state.
            own = [part for part in conditions if self.binder.ids_in(part) <= right.columns]
            right, conditions = self.filter(right, own), [part for part in conditions if part not in own]
        if kind in ("INNER", "SEMI"):
            own = [part for part in conditions if self.binder.ids_in(part) <= left.columns]
            left, conditions = self.filter(left, own), [part for part in conditions if part not in own]
        what = f"{kind.lower()} joins {_names(left)} with {_names(right)}"
        is_plain_table = all(source.relation.kind == "table" for source in sources_of(right)) and right.is_table
        if not left.is_table and not right.is_table:
            return self._with_later_time(self._join_streams(left, right, what, kind, conditions, node), left, right), {}
        left, right, join = self._equalities(left, right, kind, conditions)
        if not left.is_table and is_plain_table and kind != "FULL":
            for source in sources_of(right):
                source.lookup = True
            note = backlog_note(_names(left), _names(right))
            self.notes.append(f"The result depends on timing: {note}.")
            return LookupJoin(left, right, what, join), {}

        left, right = (side if side.is_table else Collect(side, [], self.options.retention) for side in (left, right))
        if kind == "INNER" and join.matches_one(left) and not join.matches_one(right):
            left, right, join = right, left, join._replace(pairs=[(b, a) for a, b in join.pairs])
        known, merged = {}, []
        for a, b in join.pairs if kind == "FULL" else ():
            both = [self.binder.parse(f"coalesce({x}, {y})") for x, y in ((a, b), (b, a))]
            type = self.binder.type_of(self.binder.expression(both[0]))
            merged.append(self.binder.new_id(a, type, label=self.binder.text(both[0])))
            known.update({syntax.signature(spelling): merged[-1] for spelling in both})
        marker = None
        if kind == "FULL" and not (0 < len(merged) == len(conditions) and all(map(join.matches_one, (left, right)))):
            marker = self.binder.new_id("has_left", "BOOLEAN")
            left = Map(left, computed={marker: Expression("true")})
        return TableJoin(left, right, what, join, merged, marker), known

    def _with_later_time(self, stage: Stage, left: Stage, right: Stage) -> Stage:
        """In ksqlDB a joined record has the later of the two timestamps."""
        times = [side.record.get("time", "") for side in (left, right)]
        if self.binder.select.dialect != "ksqldb" or not set(times) <= stage.columns:
            return stage
        id = self.binder.new_id("time", "TIMESTAMP")
        stage = Map(stage, computed={id: Expression(f"greatest({listed(times)})", frozenset(times))})
        stage.record["time"] = id
        stage.times |= {id: stage.times[times[0]]} if times[0] in stage.times else {}
        return stage

    def _equalities(self, left: Stage, right: Stage, kind: str, conditions: list[Node]) -> tuple[Stage, Stage, Join]:
        """Makes a column of each side of an equality."""
        binder, pairs, parts = self.binder, list[tuple[str, str]](), []
        for part in conditions:
            sides = [part["left"], part["right"]] if part["type"] in _EQUAL else []
            for a, b in itertools.permutations(sides, 2):
                uses = binder.ids_in(a), binder.ids_in(b)
                if all(uses) and uses[0] <= left.columns and uses[1] <= right.columns:
                    types = [binder.type_of(binder.expression(side)) for side in (a, b)]
                    # The comparison casts a text, and so must the key. Only an ENUM is cast itself.
                    if types.count("VARCHAR") == 1 and not any(type.startswith("ENUM") for type in types):
                        other = types[types[0] == "VARCHAR"]
                        a, b = (binder.parse(f"$1::{other}", x) if t == "VARCHAR" else x for x, t in zip((a, b), types))
                    (left, (x,)), (right, (y,)) = self.compute(left, [a]), self.compute(right, [b])
                    if not any(x in pair or y in pair for pair in pairs):
                        pairs.append((x, y))
                    part = {**part, "left": syntax.column(x), "right": syntax.column(y)}
                    break
            parts.append(part)
        return left, right, Join(kind, self._all(parts), pairs)

    def _sum(self, node: Node, times: set[str]) -> dict[str, int] | None:
        """An expression as a sum of time columns, with their signs, and of microseconds, which are under ""."""
        binder = self.binder
        if (id := binder.id_of(node)) is not None:
            return {id: 1} if id in times else None
        if not binder.ids_in(node):
            is_interval = binder.type_of(binder.expression(node)) == "INTERVAL"
            return {"": binder.duration(node)} if is_interval else None
        if node.get("function_name") not in ("+", "-") or len(node["arguments"]) != 2:
            return None
        a, b = syntax.arguments_of(node)
        return self._combined(a, b, 1 if node["function_name"] == "+" else -1, times)

    def _combined(self, a: Node, b: Node, sign: int, times: set[str]) -> dict[str, int] | None:
        if not self.binder.ids_in([a, b]) <= times:
            return None
        x, y = self._sum(a, times), self._sum(b, times)
        return None if x is None or y is None else {id: x.get(id, 0) + sign * y.get(id, 0) for id in {*x, *y}}

    def _spans(self, left: Stage, right: Stage, conditions: list[Node]) -> dict[tuple[str, str], list[float]]:
        """For pairs of a left and a right time, the least and the greatest difference that the conditions allow."""
        comparisons = []
        for part in conditions:
            if part["type"] == "COMPARE_BETWEEN":
                comparisons += [(_ABOVE[1], part["input"], part["lower"]), (_BELOW[1], part["input"], part["upper"])]
            elif part["type"] in (*_EQUAL, *_ABOVE, *_BELOW):
                comparisons.append((part["type"], part["left"], part["right"]))
        spans: dict[tuple[str, str], list[float]] = {}
        for kind, a, b in comparisons:
            terms = self._combined(a, b, -1, {*left.times, *right.times}) or {}
            constant = terms.pop("", 0)
            for x, y in itertools.permutations(terms, 2):
                if len(terms) == 2 and x in left.times and y in right.times and terms[x] * terms[y] == -1:
                    span, limit = spans.setdefault((x, y), [-math.inf, math.inf]), -constant * terms[y]
                    if kind in _EQUAL or (kind in _ABOVE) == (terms[y] > 0):
                        span[0] = max(span[0], limit)
                    if kind in _EQUAL or (kind in _BELOW) == (terms[y] > 0):
                        span[1] = min(span[1], limit)
        return spans

    def _join_streams(
        self, left: Stage, right: Stage, what: str, kind: str, conditions: list[Node], node: Node
    ) -> Stage:
        binder, retention = self.binder, self.options.retention
        spans = self._spans(left, right, conditions)
        bounded = [Span(*pair, int(low), int(high)) for pair, (low, high) in spans.items() if high - low < math.inf]
        span = min(bounded, key=lambda candidate: candidate.high - candidate.low, default=None)
        left, right, join = self._equalities(left, right, kind, conditions)
        if span is None:
            kept = [limit for limit in (Retention.of(left, retention), Retention.of(right, retention)) if limit]
            if len(kept) < 2:
                if not left.times or not right.times:
                    raise binder.refuse("a join of streams needs the event time of both sides; select it", node)
                x, y = (binder.label(next(iter(side.times))) for side in (left, right))
                raise binder.refuse(
                    f"{_names(left)} and {_names(right)} would be kept forever; add a bound such as AND b.{y} BETWEEN "
                    f"a.{x} AND a.{x} + INTERVAL 1 HOUR, or WITH (retention = '7d')",
                    node.get("condition") or node,
                )
            if kind == "INNER":
                return InnerStreamJoin(left, right, what, join, kept)
            # An unmatched row can be emitted only after its last possible match, so the retention becomes a time bound.
            (x, length), (y, _) = kept
            span, interval = Span(x, y, -length, length), f"to_microseconds({length})"
            sql = f"{join.condition.sql} AND {y} BETWEEN {x} - {interval} AND {x} + {interval}"
            join = join._replace(condition=Expression(sql, join.condition.uses | {x, y}))
            self.notes.append(f"Rows match only if their times are at most {duration_text(length)} apart.")
        if kind == "INNER":
            return InnerStreamJoin(left, right, what, join, span)
        if kind != "FULL":
            return BufferedJoin(left, right, what, join, span)
        mirrored = Join("ANTI", join.condition, [(b, a) for a, b in join.pairs])
        inputs: list[Stage] = [
            BufferedJoin(left, right, what, join._replace(kind="LEFT"), span),
            BufferedJoin(
                right,
                left,
                "finds the right rows without a match",
                mirrored,
                Span(*span[1::-1], -span.high, -span.low),
            ),
        ]
        branches = [
            {
                id: Expression(id, frozenset([id])) if id in side.columns else Expression(f"NULL::{binder.types[id]}")
                for id in inputs[0].columns
            }
            for side in inputs
        ]
        stage = Union(inputs, branches)
        stage.joined_on = [[f"coalesce({a}, {b})"] for a, b in join.pairs if a not in left.times]
        return stage

    def _as_of(self, left: Stage, right: Stage, kind: str, conditions: list[Node], node: Node) -> Stage:
        binder, place, deleted = self.binder, node.get("condition") or node, None
        if left.is_table or kind not in ("INNER", "LEFT") or right.is_table and not isinstance(right, Scan):
            advice = (
                "use ASOF JOIN or ASOF LEFT JOIN, with a stream on the left and a stream or a table name on the right"
            )
            raise binder.unsupported("this ASOF JOIN", place, advice)
        table_key, rowkey = right.keys[0] if right.is_table else [], None
        if isinstance(right, Scan) and right.is_table:
            right.as_stream()
            deleted = right.ids["_deleted"]
            rowkey = right.ids["rowkey"] if "rowkey" in dict(right.source.relation.pseudocolumns) else None
            self.notes.append(f"The join sees all versions of {_names(right)}; a pull query sees only the newest.")
        order = [*right.keys[0]] if right.keys else sorted(id for id in right.columns if id in binder.labels)
        others = [part for part in conditions if part["type"] not in _EQUAL]
        spans = self._spans(left, right, others)
        left, right, join = self._equalities(left, right, kind, conditions)
        pair, (low, high) = next(iter(spans.items()), (("", ""), (0, math.inf)))
        if len(join.pairs) != len(conditions) - 1 or low > -math.inf or high == math.inf:
            times = [binder.label(next(iter(side.times), "rowtime__")) for side in (left, right)]
            reason = "ASOF JOIN needs equalities, and one comparison of the event times, as in a.{} >= b.{}"
            raise binder.refuse(reason.format(*times), place)
        matched = {id for _, id in join.pairs}
        if table_key and not (set(table_key) <= right.determined(matched) and matched <= {*table_key, rowkey}):
            raise binder.refuse(
                f"ASOF JOIN with a table needs equalities on its key alone: {self._labels(table_key)}", place
            )
        what = f"{kind.lower()} joins {_names(left)} with the newest earlier row of {_names(right)}"
        return AsOfJoin(left, right, what, join, Span(*pair, 0, int(high)), order, deleted)
