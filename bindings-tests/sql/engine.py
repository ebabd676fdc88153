"""Drives a pipeline without a cluster: records go in as lists, and what it writes is collected."""

import collections
import dataclasses
import json

import duckdb
from ottla.sql.database import quote
from ottla.sql.model import SECOND, Column, Options, Relation, Select
from ottla.sql.planning.plan import plan_query
from ottla.sql.runtime.pipeline import Pipeline

START = 1_700_000_040_000  # milliseconds, a whole minute
END_OF_TIME = 4_000_000_000 * SECOND
GRACE = 4000

_STREAM = "id BIGINT, k BIGINT, v BIGINT, s VARCHAR, l BIGINT[], ts TIMESTAMP"
_TABLE = "id BIGINT, k BIGINT, v BIGINT"


def _relation(name, kind, columns, **fields):
    parsed = tuple(Column(*column.split()) for column in columns.split(", "))
    return Relation(name, kind, name, parsed, grace=GRACE * 1000, **fields)


RELATIONS = {
    **{name: _relation(name, "stream", _STREAM, timestamp="ts", timestamp_unit="ms") for name in ("a", "b")},
    **{name: _relation(name, "table", _TABLE, key=("id",), key_format="json") for name in ("t", "u", "dim", "prices")},
}
DEFAULTS = {name: dataclasses.replace(relation, grace=None) for name, relation in RELATIONS.items()}

Record = collections.namedtuple("Record", "partition offset timestamp key value")

_db = duckdb.connect(config={"threads": 1})


class Batch:
    """Records as the client hands them over."""

    _SHAPE = [{"partition": "INT", "offset": "BIGINT", "timestamp": "BIGINT", "key": "VARCHAR", "value": "VARCHAR"}]

    def __init__(self, records):
        self._text = json.dumps([record._asdict() for record in records]).replace("'", "''")

    def __arrow_c_stream__(self, requested_schema=None):
        rows = f"SELECT unnest(from_json('{self._text}', '{json.dumps(self._SHAPE)}'), recursive := true)"
        query = f"""SELECT partition, "offset", epoch_ms(timestamp)::TIMESTAMP_MS AS timestamp, encode(key) AS key,
            encode(value) AS value, []::STRUCT(name VARCHAR, value BLOB)[] AS headers FROM ({rows})"""
        return _db.cursor().sql(query).__arrow_c_stream__()


def plan(sql, *, final=False, kind=None, partition_by=(), relations=RELATIONS, **options):
    select = Select(sql, emit="final" if final else None, partition_by=partition_by, by_offset="by_offset" in sql)
    return plan_query(select, lambda name: relations.get(name.lower()), Options(**options), kind)


class Run:
    """
    appended   the rows of a stream, in order
    upserted   the rows of a table, by key
    dead       the kind and the reason of each dead letter, by source, partition and offset
    """

    def __init__(self, plan, directory, partitions=1):
        self.plan = plan
        self.directory = str(directory)
        self.partitions = {name: range(partitions) for name in RELATIONS}
        self.appended, self.upserted, self.dead = [], {}, {}
        self._ends = collections.Counter()
        self.restart()

    def restart(self):
        def encode(rows):
            names = ", ".join(quote(column.name) for column in self.plan.columns)
            return f"SELECT _key::VARCHAR, _deleted, row({names})::VARCHAR FROM {rows}"

        self.pipeline = Pipeline(self.plan, self.partitions, self.directory, encode)

    def commit(self, step):
        rows = step.output.fetchall() if step.output is not None else []
        assert len(rows) == step.output_count
        if self.plan.kind == "table":
            assert len({key for key, _, _ in rows}) == len(rows), "a step writes a key twice"
            self.upserted.update({key: None if is_deleted else row for key, is_deleted, row in rows})
        else:
            self.appended += [row for _, _, row in rows]
        for name, letters in step.dead_letters.items():
            for (headers,) in letters.select("headers").fetchall():
                said = {header["name"].removeprefix("ottla.sql."): header["value"].decode() for header in headers}
                place = name, int(said["partition"]), int(said["offset"])
                assert place not in self.dead, "a dead letter is written twice"
                self.dead[place] = said["kind"], said["reason"]

    def rows(self):
        return sorted([*self.appended, *filter(None, self.upserted.values())])

    def send(self, name, *values, partition=0):
        """Runs a step. `ts` is in seconds from the start; a number for a table is the key of a tombstone."""
        records = []
        for value in values:
            fields = {"id": value} if isinstance(value, int) else dict(value)
            time = START + round(fields.pop("ts", 0) * 1000)
            fields |= {"ts": time} if RELATIONS[name].kind == "stream" else {}
            text = None if isinstance(value, int) else json.dumps(fields)
            records.append(Record(partition, self._ends[name, partition], time, str(fields.get("id", 0)), text))
            self._ends[name, partition] += 1
        for step in self.pipeline.run({name: Batch(records)}):
            self.commit(step)
        return self.rows()

    def advance_watermark(self, watermark=END_OF_TIME):
        for step in self.pipeline.run({}, watermark):
            self.commit(step)
        return self.rows()
