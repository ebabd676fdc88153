"""The plan of a continuous query: its stages, its result, and what EXPLAIN says about both."""

from __future__ import annotations

import collections

import duckdb

from ottla.sql import syntax
from ottla.sql.database import concrete, quote
from ottla.sql.model import INTERNAL_COLUMNS, Column, Kind, Options, Select
from ottla.sql.planning.batch import Lookup, batch_query, free_tables, source_name
from ottla.sql.planning.binder import Binder, Name, binding
from ottla.sql.planning.builder import sources_of
from ottla.sql.planning.planner import TABLE_FUNCTIONS, Planner, Result
from ottla.sql.rules.close import Close, CloseSessions
from ottla.sql.rules.fold import Fold
from ottla.sql.rules.join import LookupJoin, StreamJoin
from ottla.sql.rules.map import Map
from ottla.sql.rules.recompute import Recompute
from ottla.sql.rules.source import Constant, Scan, Source
from ottla.sql.rules.stage import Stage, key_part, listed, same_key

__all__ = ["Plan", "batch_query", "plan_query"]


def plan_query(select: Select, lookup: Lookup, options: Options | None = None, kind: Kind | None = None) -> Plan:
    """Raises a SqlError if the query is invalid or cannot run continuously. `kind` is what CREATE says it is."""
    with binding(select) as binder:
        tree = syntax.parse(binder.db, select.sql)
        expected = _bind(binder, tree, lookup)
        planner = Planner(binder, lookup, options or Options())
        return Plan(planner, planner.query(tree, {}), expected, kind)


def _bind(binder: Binder, tree: syntax.Node, lookup: Lookup) -> list[Column]:
    """Has DuckDB check the text as a whole, and returns the columns that it gives the result."""
    for node in syntax.walk(tree):
        if node["type"] == "TABLE_FUNCTION" and node["function"]["function_name"] not in TABLE_FUNCTIONS:
            raise binder.unsupported(f"{node['function']['function_name']}()", node["function"])
    for table in free_tables(tree):
        name = source_name(table) or ""
        if lookup(name) is None:
            is_file = "/" in name or name.lower().endswith((".csv", ".json", ".parquet"))
            if is_file:
                raise binder.unsupported("a file or a URL", table)
            raise binder.refuse(f"there is no stream, table or topic {name}; SHOW TOPICS lists the topics", table)
    sql, reads = batch_query(binder.db, binder.select, lookup)
    for relation, names in reads:
        types = dict((*relation.columns, *relation.pseudocolumns))
        types = {name: type for name, type in types.items() if name in names or name in dict(relation.columns)}
        binder.db.execute(f"CREATE TEMP VIEW {quote(relation.name)} AS FROM {syntax.typed_nulls(types)}")
    try:
        return [Column(*column) for column in binder.describe(sql)]
    except duckdb.Error as error:
        raise syntax.sql_error(error, binder.select, [relation for relation, _ in reads]) from None


class Plan:
    """The plan of a query. It is immutable after planning, so that tasks and recoveries can share it.

    kind               whether the result is a stream or a table
    columns            the result's columns; `ids` has their ids, and `key_ids` those of the key
    key                the columns that the key of a record holds; none if that is internal, or the input's own key
    unnamed_key        the only part of a stream's key, if that is not selected
    keyed              the key is made of values, rather than of the input's bytes
    timestamp          the column with the result's event time
    lag                all later records are above the watermark minus this; None if the result has no such time
    delays             some output waits for the watermark
    is_timed           stages act on the watermark
    lost_time          the event time of the input, if the result lacks it
    can_split          tasks may each read some partitions of the one source that is not a lookup table
    can_merge          a replay may run several steps as one
    mixes_times        the result is in the order of time only within each step
    keeps_partitions   each row stays in the order, and may stay in the partition, of its record
    """

    def __init__(self, planner: Planner, result: Result, expected: list[Column], kind: Kind | None) -> None:
        binder, builder, stage = planner.binder, planner.builder, result.stage
        self.options, self.labels, self.types = builder.options, binder.labels, binder.types
        self._is_ksqldb = binder.select.dialect == "ksqldb"
        self.text = " ".join([binder.select.sql, *binder.select.partition_by])
        self.kind: Kind = kind or ("table" if stage.is_table else "stream")
        self.ids = [id for _, id in result.columns]
        self.columns = self._checked_columns(binder, expected, result)
        if not sources_of(stage):
            raise binder.refuse("a continuous query needs a stream or a table to read")
        if self.kind == "stream" and stage.is_table:
            raise binder.refuse(
                "these rows change as records arrive; write CREATE TABLE, or use a window and EMIT FINAL"
            )
        if self._is_ksqldb and self.kind == "table" and not stage.is_table and binder.select.emit != "final":
            raise binder.refuse("these rows are a stream; write CREATE STREAM, or add GROUP BY")
        stage, self.key_ids = self._choose_key(planner, result)
        self.keyed = self.key_ids is not None
        self._key_values = [key_part(id, binder.types[id]) if self.kind == "table" else id for id in self.key_ids or ()]
        names = {id: column.name for id, column in reversed(list(zip(self.ids, self.columns)))}
        self.key = tuple(names[id] for id in self.key_ids or ()) if set(self.key_ids or ()) <= set(names) else ()
        self._parts = self.key or tuple(f"part{at + 1}" for at in range(len(self.key_ids or ())))
        is_unnamed = self.kind == "stream" and not self.key and len(self.key_ids or ()) == 1
        self.unnamed_key = Column("part1", binder.types[self.key_ids[0]]) if self.key_ids and is_unnamed else None
        # The end of a window is better than its start, since windows are given in that order.
        times = sorted((time.lag, id) for id, time in stage.times.items() if id in names and not stage.is_table)
        self.timestamp = names[times[0][1]] if times else None
        lost = [*map(binder.labels.get, stage.times), *(source.relation.lost_time for source in sources_of(stage))]
        lost = [name for name in lost if name and name != "rowtime" and self.kind == "stream" and not times]
        self.lost_time = lost[0] if lost else None
        self._time = min(stage.times, key=lambda id: (stage.times[id].lag, id), default=stage.record.get("time"))

        self.result = stage
        self.stages = stage.ancestors()
        self.sources = sources_of(stage)
        self.record_stages, self.last_record_stages = self._record_stages()
        is_row_wise = not stage.is_table and all(
            ancestor.rule in ("map", "source") for ancestor in self._main_path(stage)
        )
        self._is_by_record = is_row_wise and "offset" in stage.record
        self.keeps_partitions = self._is_by_record and not self.keyed
        stage.needed |= {*self.ids, *(self.key_ids or ())}
        if not stage.is_table:
            parts = ["time"] if self.keyed else ["time", "key"]
            if self._is_by_record:
                parts += ["partition", "offset"]
            stage.needed |= {stage.record[part] for part in parts if part in stage.record}
            stage.needed |= {self._time} if self._time and not self.keeps_partitions else set()
        # ksqlDB passes a record without a value on, if nothing but the select list stands in its way.
        is_plain = all(
            type(it) in (Source, Scan) or (type(it) is Map and not it.rest.sql and it.keys) for it in self.stages
        )
        self._empty = stage.record["empty"] if self._is_ksqldb and is_plain and kind == "stream" else "false"
        if self._empty != "false":
            stage.needed.add(self._empty)
            self.sources[0].skips_empty = False
        for ancestor in reversed(self.stages):
            ancestor.push_down_projection()
        # The stages that EXPLAIN lists get the first numbers.
        for number, ancestor in enumerate(sorted(self.stages, key=lambda it: not it.what), 1):
            ancestor.number = number
        for number, ancestor in enumerate(
            sorted(self.stages, key=lambda it: (not it.state_bound(), it not in self.sources)), 1
        ):
            # Stateful stages are named first, so that adding a filter does not rename the tables of the state.
            ancestor.name = f"s{number}"

        self.is_timed = any(source.watermark_spec.is_required for source in self.sources)
        self.has_state = self.is_timed or any(ancestor.state_bound() for ancestor in self.stages)
        self.delays = any(ancestor.delays() for ancestor in self.stages)
        self.lag = self._choose_watermarks(times[0][1] if times else stage.record.get("time", ""))
        self.can_merge = not any(getattr(ancestor, "retention", None) for ancestor in self.stages)
        is_by_watermark = any(ancestor.rule in ("buffer", "close", "fold") for ancestor in self.stages)
        self.mixes_times = self.kind == "stream" and not self.keeps_partitions and not is_by_watermark
        self.can_split = self._can_split()
        self._check(planner)
        self.notes = list(dict.fromkeys([*builder.notes, *self._notes()]))

    def _choose_watermarks(self, id: str) -> int | None:
        """A query that needs no watermark keeps one for its readers, if its result has the event time `id`."""
        time = self.result.times.get(id) if self.kind == "stream" else None
        for spec in (source.watermark_spec for source in self.sources):
            spec.is_tracked = spec.is_required or (not self.is_timed and time is not None and spec in time.specs)
        return time.lag if time and all(spec.is_tracked for spec in time.specs) else None

    def _checked_columns(self, binder: Binder, expected: list[Column], result: Result) -> tuple[Column, ...]:
        if [binder.types[id] for id in self.ids] != [type for _, type in expected]:
            advice = "name each column, and use unnest only on lists"
            raise binder.unsupported("a select list whose columns only DuckDB can determine", None, advice)
        counts = collections.Counter(name.lower() for name, _ in expected)
        tables = {(column.name.lower(), binder.id_of(column.value)): column.table for column in result.scope}
        # Columns of different tables that have the same name get the table's name as a prefix, as in ksqlDB.
        for at, ((name, type), id) in enumerate(zip(expected, self.ids)):
            if counts[name.lower()] > 1 and len({*tables.values()}) > 1 and (table := tables.get((name.lower(), id))):
                expected[at] = Column(f"{table}_{name}", type)
        for name, count in collections.Counter(name.lower() for name, _ in expected).items():
            if count > 1 or name in INTERNAL_COLUMNS:
                problem = f"{count} columns named {name}" if count > 1 else f"a column with the reserved name {name}"
                raise binder.refuse(f"the result has {problem}; rename it with AS, or remove it with EXCLUDE")
        return tuple(Column(name, concrete(type)) for name, type in expected)

    def _choose_key(self, planner: Planner, result: Result) -> tuple[Stage, list[str] | None]:
        binder, stage, selected = planner.binder, result.stage, list(dict.fromkeys(self.ids))
        if binder.select.partition_by:
            # In ksqlDB's dialect, the translation uses PARTITION BY to name the key of a table.
            if self.kind == "table" and not self._is_ksqldb:
                raise binder.refuse("a table's key comes from its GROUP BY or its source; PARTITION BY is for streams")
            scope = [Name("", column.name, syntax.column(id)) for column, id in zip(self.columns, self.ids)]
            scope += [column for column in result.scope if binder.ids_in(column.value) <= stage.columns]
            nodes = [binder.resolve(binder.parse(text), scope) for text in binder.select.partition_by]
            stage, ids = planner.builder.compute(stage, nodes)
            return stage, list(dict.fromkeys(ids))
        if self.kind == "stream" and stage.joined_on:
            parts = [min(values, key=lambda value: value not in selected) for values in stage.joined_on]
            stage, ids = planner.builder.compute(stage, [binder.parse(part) for part in parts])
            return stage, list(dict.fromkeys(ids))
        if self.kind == "stream":
            # The key leaves out the window bounds, so that the windows of a group stay in one partition, and in order.
            key = [id for id in stage.keys[0] if id not in stage.times] if stage.keys and not stage.record else []
            key = [id for id in key if binder.labels.get(id) != "window_start"]
            return stage, key if key and set(key) <= set(selected) else None

        choices = []
        for key in stage.keys:
            parts = [id for id in key if id in selected and id not in stage.determined([])]
            for id in selected:
                if id in stage.determined(key) and (stage.determined([*parts, id]) - stage.determined(parts)) & set(
                    key
                ):
                    parts.append(id)
            choices.append((parts, [id for id in key if id not in stage.determined(parts)]))
        for parts, missing in sorted(choices, key=lambda choice: bool(choice[1])):
            if not missing or stage.is_table and (self._is_ksqldb or not any(id in binder.labels for id in missing)):
                return stage, parts + missing
        if named := [binder.labels[id] for _, missing in choices[:1] for id in missing if id in binder.labels]:
            raise binder.refuse(f"a table needs its key: also select {' and '.join(named)}")
        advice = "add GROUP BY" if stage.is_table else "add GROUP BY, or write CREATE STREAM"
        raise binder.refuse(f"a table needs a key, and these rows have none; {advice}")

    @staticmethod
    def _main_path(stage: Stage) -> list[Stage]:
        """The stages that a row comes through, without the tables that it is looked up in."""
        inputs = stage.inputs[:1] if isinstance(stage, LookupJoin) else stage.inputs
        return [stage, *(upstream for source in inputs for upstream in Plan._main_path(source))]

    def _record_stages(self) -> tuple[list[Stage], list[Stage]]:
        """The stages before rows meet, and the last of them. Only their errors can be blamed on one record."""
        lookups = {
            stage for join in self.stages if isinstance(join, LookupJoin) for stage in join.inputs[1].ancestors()
        }
        combining = {stage for stage in self.stages if stage.rule not in ("source", "constant", "map")} - lookups
        before = [stage for stage in self.stages if combining.isdisjoint(stage.ancestors())]
        read = {self.result, *(source for stage in self.stages if stage not in before for source in stage.inputs)}
        # Whether DuckDB computes a row without a partner depends on the batch, so rows are tried without the join.
        read |= {join.inputs[0] for join in before if isinstance(join, LookupJoin)}
        return before, [stage for stage in before if stage in read]

    def _can_split(self) -> bool:
        path = self._main_path(self.result)
        scans = [stage for stage in path if isinstance(stage, Scan)]
        if len(scans) != 1 or scans[0].source.lookup or self.has_state and self.result.is_table and not self.key_ids:
            return False
        if any(isinstance(stage, Constant) for stage in path):
            # Every task would emit the constant rows.
            return False
        keys = [set(key) for stage in path if (key := stage.split_by()) is not None]
        is_by_partition = all(scans[0].record["partition"] in key for key in keys)
        scans[0].source.needs_keys = self.options.tasks > 1 and not is_by_partition
        return all(any(set(part) <= key for part in scans[0].record_key()) for key in keys)

    def _check(self, planner: Planner) -> None:
        binder = planner.binder
        closes = (Close, CloseSessions, StreamJoin)
        is_closing = any(
            isinstance(stage, closes) or isinstance(stage, Fold) and stage.is_final for stage in self.stages
        )
        if binder.select.emit == "final" and not is_closing and (self.result.is_table or not self.is_timed):
            raise binder.refuse(
                "these rows change as records arrive, so none is final; group by the window_start or window_end of "
                "tumble, hop or session, or remove EMIT FINAL"
            )
        if self.has_state and (node := binder.unstable):
            name = f"{node['function_name']}()" if "function_name" in node else node["column_names"][0]
            advice = "use hash(rowpartition, rowoffset)" if "rand" in name or "uuid" in name else "use rowtime"
            raise binder.refuse(f"{name} would differ after a restart; {advice}", node)
        for relation in (it.relation for it in self.sources if it.watermark_spec.is_required and it.relation.lost_time):
            raise binder.refuse(
                f"{relation.name} has no event time, because its query does not select {relation.lost_time}; select "
                "it there, or add WITH (timestamp = 'rowtime') there to use the record timestamps"
            )
        for stage, call in planner.builder.unkeyed:
            if not stage.limit:
                raise binder.unsupported("OVER without PARTITION BY", call)
        if self.options.tasks > 1 and not self.can_split:
            raise binder.refuse(
                "tasks can split a query only if it reads one stream or table, and each GROUP BY and PARTITION BY "
                "includes the record key; remove the tasks option"
            )

    def _notes(self) -> list[str]:
        notes = [
            f"Stage {stage.number} has no key, so each step recomputes all of it."
            for stage in self.stages
            if isinstance(stage, Recompute) and not stage.key and not getattr(stage, "limit", None)
        ]
        if not self.can_merge:
            notes.append("Retention drops state, so the result can differ from the result over all records.")
        elif self.options.retention:
            notes.append("No stage uses the retention: it applies only to the state of streams, outside windows.")
        return notes

    def explain(self) -> list[tuple[str, str, str, str]]:
        """For each stage: its number, its rule, what it does, and what bounds its state."""
        return [
            (str(stage.number), stage.rule, stage.what, stage.state_bound() or "none")
            for stage in self.stages
            if stage.what
        ]

    def output(self, *, every_row: bool = False) -> str:
        """A subquery with what a step writes: the columns, `_key`, `_deleted`, `_timestamp` and `_partition`."""
        stage, record = self.result, self.result.record
        items = [f"{id}::{type} AS {quote(name)}" for id, (name, type) in zip(self.ids, self.columns)]
        if self.key_ids is None:
            items.append(f"{'NULL' if self._is_ksqldb else record.get('key', 'NULL')}::BLOB AS _key")
        else:
            named = [f"{quote(name)} := {value}" for name, value in zip(self._parts, self._key_values)]
            parts = listed(named or ["part1 := 'all'"])
            items.append(f"struct_pack({parts}) AS _key")
        time = record.get("time") if not stage.is_table else None
        items.append(
            f"if({time} >= '1970-01-01', {time}, NULL) AS _timestamp" if time else "NULL::TIMESTAMP AS _timestamp"
        )
        items.append(f"{record['partition'] if self.keeps_partitions else 'NULL::INTEGER'} AS _partition")
        if stage.is_table:
            rows = f"FROM {stage.delta()} WHERE _new"
            if every_row:
                rows = f"SELECT *, true AS _new FROM {stage.rows()}"
            elif not stage.only_upserts:
                on = same_key(self.key_ids or [], "o", "n")
                gone = f"FROM _changes AS o ANTI JOIN (FROM _changes WHERE _new) AS n ON {on}"
                rows = (
                    f"WITH _changes AS (FROM {stage.delta()}) FROM _changes WHERE _new UNION ALL {gone} WHERE NOT _new"
                )
            return f"(SELECT {listed(items)}, NOT _new AS _deleted FROM ({rows}))"
        return f"(SELECT {listed(items)}, {self._empty} AS _deleted FROM {stage.delta()} {self._order()})"

    def _order(self) -> str:
        """Rows keep the order of their partition, and are otherwise in the order of time, for windows on the result."""
        record = self.result.record
        if not self._is_by_record:
            return f"ORDER BY {self._time}, row_number() OVER ()" if self._time else ""
        if self.keeps_partitions and all(
            isinstance(stage, (Source, Scan, Map)) and not getattr(stage, "added", ()) for stage in self.stages
        ):
            return ""
        position = f"{record['partition']}, {record['offset']}, row_number() OVER ()"
        latest = f"max({self._time}) OVER (PARTITION BY {record['partition']} ORDER BY {record['offset']})"
        return f"ORDER BY {position}" if self.keeps_partitions else f"ORDER BY {latest}, {position}"
