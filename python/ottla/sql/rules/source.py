"""The stages that begin a plan: the records of a topic, and constant rows."""

from __future__ import annotations

from collections.abc import Collection

from ottla.sql.model import KEY_BYTES, Relation
from ottla.sql.rules.stage import Stage, Step, TimeAttribute, WatermarkSpec, listed, same_key
from ottla.sql.rules.store import Store

RECORD_COLUMNS = {"_partition": "INTEGER", "_offset": "BIGINT", "_timestamp": "TIMESTAMP", "_deleted": "BOOLEAN"}
RECORD_COLUMNS["_arrival"] = "TIMESTAMP"
"""What a pipeline has of each record, besides `_problem` and the columns that it is asked for."""

ARRIVAL = "max(_timestamp) OVER (PARTITION BY _partition ORDER BY _offset ROWS UNBOUNDED PRECEDING)"
"""The greatest timestamp so far in a record's partition. It merges partitions, and keeps the order of each."""


class Source(Stage):
    """A stream or table that a query reads, however many times the query names it.

    The pipeline puts the good records of a step into the view `records`. A table keeps the last one of each key.

    slots           the id of each column, by its name
    watermark_spec  what later stages require of its watermark
    has_grace       the user has set its grace period
    skips_empty     its records without a value give no row
    lookup          a lookup join reads it
    needs_keys      tasks split its records by their keys, and those without one may be in any partition
    """

    rule = "source"

    def __init__(self, relation: Relation, grace: int | None, default_grace: int) -> None:
        super().__init__(what=f"reads the {relation.kind} {relation.name}")
        self.relation = relation
        self.has_grace = grace is not None
        self.grace = default_grace if grace is None else grace
        self.types = {**dict((*relation.columns, *relation.pseudocolumns)), KEY_BYTES: "BLOB", **RECORD_COLUMNS}
        self.slots = {name: name if name in RECORD_COLUMNS else f"c{name.encode().hex()}" for name in self.types}
        self.key = [self.slots[name] for name in relation.key or [KEY_BYTES]]
        self.watermark_spec = WatermarkSpec()
        self.lookup = self.needs_keys = False
        self.skips_empty = relation.kind == "stream" and relation.dialect == "ksqldb"
        self.keeps_rows = False

    @property
    def records(self) -> str:
        return f"{self.name}_records"

    def push_down_projection(self) -> None:
        if self.keeps_rows:
            self.needed |= set(self.key)

    def state_bound(self) -> str:
        return "a row for each key" if self.keeps_rows else ""

    def has_changed(self, store: Store) -> bool:
        return store.counts[self.records] > 0

    def create(self, store: Store) -> None:
        if self.keeps_rows:
            store.create(self.rows(), f"SELECT {listed(self.needed)} FROM {self.records}", is_state=True)
            store.create(self.delta(), self._changes())

    def _changes(self) -> str:
        columns, key = listed(self.needed), listed(self.key)
        return f"""
            SELECT {columns}, rowid AS _row, false AS _new
            FROM {self.rows()} AS s SEMI JOIN {self.records} AS r ON {same_key(self.key, "s", "r")}
            UNION ALL SELECT {columns}, NULL, true FROM {self.records}
            WHERE NOT _deleted AND _n IN (SELECT max(_n) FROM {self.records} GROUP BY {key})"""

    def run(self, step: Step) -> None:
        store = step.store
        if self.keeps_rows and self.has_changed(store):
            store.put(self.delta(), self._changes())
            store.delete(self.rows(), f"rowid IN (SELECT _row FROM {self.delta()})")
            store.insert(self.rows(), f"SELECT {listed(self.needed)} FROM {self.delta()} WHERE _new")
        elif self.keeps_rows:
            store.clear(self.delta())


class Scan(Stage):
    """One reference to a source, with its own column ids."""

    def __init__(self, source: Source, ids: dict[str, str], *, by_offset: bool) -> None:
        super().__init__(source)
        relation = source.relation
        self.source = source
        self.ids = ids
        self.is_table = relation.kind == "table"
        self.columns = set(ids.values())
        pseudo = dict(relation.pseudocolumns)
        self.record = {
            "time": ids["rowtime" if "rowtime" in pseudo else "_timestamp"],
            "partition": ids["rowpartition" if "rowpartition" in pseudo else "_partition"],
            "offset": ids["rowoffset" if "rowoffset" in pseudo else "_offset"],
            "key": ids[KEY_BYTES],
            "empty": ids["_deleted"],
        }
        self.record["order"] = ids["_arrival"] if by_offset else self.record["time"]
        self.key = [ids[name] for name in relation.key or [KEY_BYTES]]
        if self.is_table:
            self.keys = [self.key]
            if not relation.key and "rowkey" in pseudo:
                self.implies = [(frozenset([ids["rowkey"]]), ids[KEY_BYTES])]
        else:
            self.as_stream()

    def as_stream(self) -> None:
        """Emits every record, even for a table, where `_deleted` marks the tombstones."""
        self.is_table = False
        self.keys = [[self.record["partition"], self.record["offset"]]]
        time = self.source.relation.event_time
        if self.source.types.get(time, "").startswith("TIMESTAMP"):
            # The lag is one microsecond, because a record exactly at the watermark is on time.
            self.times = {self.ids[time]: TimeAttribute(1, (self.source.watermark_spec,))}

    def push_down_projection(self) -> None:
        self.source.needed |= {self.source.slots[name] for name, id in self.ids.items() if id in self.needed}
        self.source.keeps_rows |= self.is_table

    def _renamed(self, table: str, *more: str) -> str:
        items = [f"{self.source.slots[name]} AS {id}" for name, id in self.ids.items() if id in self.needed]
        return f"(SELECT {listed([*items, *more])} FROM {table})"

    def delta(self) -> str:
        return self._renamed(self.source.delta(), "_new") if self.is_table else self._renamed(self.source.records)

    def rows(self) -> str:
        return self._renamed(self.source.rows())

    def has_changed(self, store: Store) -> bool:
        return self.source.has_changed(store)

    def record_key(self) -> list[Collection[str]]:
        """The sets of columns that each determine the key of a record, and so its partition."""
        pseudo = [name for name, _ in self.source.relation.pseudocolumns if name in ("rowkey", "rowpartition")]
        return [self.key, *([self.ids[name]] for name in (KEY_BYTES, *pseudo))]


class Constant(Stage):
    """A table that reads no topic, such as VALUES. Its first id numbers the rows."""

    rule = "constant"

    def __init__(self, sql: str, ids: list[str]) -> None:
        super().__init__(what="has constant rows")
        self.is_table = True
        self.columns = set(ids)
        self.keys = [ids[:1]]
        self._sql = f"(FROM (SELECT row_number() OVER (), * FROM ({sql})) AS t({listed(ids)}))"

    def rows(self) -> str:
        return self._sql

    def create(self, store: Store) -> None:
        store.create(self.delta(), f"SELECT *, true AS _new FROM {self._sql}")

    def run(self, step: Step) -> None:
        if step.is_first:
            step.store.put(self.delta(), f"SELECT *, true AS _new FROM {self._sql}")
        else:
            step.store.clear(self.delta())
