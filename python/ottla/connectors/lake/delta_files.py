"""Merges changes into a Delta table by rewriting only the small, sorted files that have their keys.

deltalake writes no deletion vectors. Its merge reads all files between the least and the greatest changed key, and
mixes the rows of those that it rewrites. So this module writes the files, and deltalake commits them.
"""

# mypy: disable-error-code="import-not-found,import-untyped"

from __future__ import annotations

import bisect
import contextlib
import datetime
import decimal
import itertools
import json
import re
import time
import uuid
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import pyarrow
import pyarrow.compute
import pyarrow.parquet
from deltalake import DeltaTable
from deltalake.transaction import AddAction, RemoveAction
from pyarrow import types

from ottla.connectors.files import columns
from ottla.connectors.lake import layout, parquet
from ottla.connectors.lake.layout import File
from ottla.connectors.lake.upkeep import REWRITE_SIZE_MAX, Files
from ottla.sql import database

STATISTICS_COUNT = "delta.dataSkippingNumIndexedCols"

_NAME = re.compile(r"part-v(\d+)-p(\d+)-[0-9a-f]{32}\.parquet")  # the version that is to add it, and File.passes
_FEATURES = {"timestampNtz", "appendOnly", "invariants"}  # the last two matter only if the table uses them
_KEY_TEXT_MAX, _TEXT_MAX = 1000, 64  # characters of a bound
_COLUMN_SIZE = 2 << 10  # the least bytes of a file per column, because each column has metadata
_GROUP_FILES_MAX = 1000
_FETCH_SIZE_MAX = 1 << 20


class _Last:
    """Stands for NULL, which Arrow sorts after all values."""

    def __lt__(self, other: object) -> bool:
        return False

    def __gt__(self, other: object) -> bool:
        return other is not self


_LAST = _Last()


def version_of(path: str) -> int | None:
    """The only version that can add this file, if a sink has written it."""
    return int(found[1]) if (found := _NAME.fullmatch(path)) else None


def statistics_count(table: DeltaTable) -> int | None:
    """How many of the first columns have statistics, or None for all."""
    return count if (count := int(table.metadata().configuration.get(STATISTICS_COUNT, 32))) >= 0 else None


def obstacle(table: DeltaTable) -> str | None:
    """What the table has that only deltalake's own writer respects."""
    protocol, metadata = table.protocol(), table.metadata()
    if metadata.partition_columns:
        return "partitions"
    if features := set(protocol.writer_features or ()) - _FEATURES:
        return f"the feature {min(features)}"
    if protocol.min_writer_version not in (1, 2, 7):
        return f"writer version {protocol.min_writer_version}"
    if re.search(r'"(nullable|containsNull|valueContainsNull)":false|"delta\.invariants"', table.schema().to_json()):
        return "constraints"
    return None


def _size(text: str) -> int | None:
    """In bytes. Databricks also writes it like '100mb'."""
    found = re.fullmatch(r"(\d+) ?([kmg]?)b?", text.lower())
    return int(found[1]) * 1024 ** " kmg".index(found[2] or " ") if found else None


def _name_of(field: Any) -> str:
    return str(field.name).lower()


def _has_bounds(type: Any) -> bool:
    return any(it(type) for it in (types.is_integer, types.is_string, types.is_decimal, types.is_temporal))


def _comparable(array: Any) -> list[Any]:
    """Python values that sort as Arrow sorts these. A time may be outside the years of a datetime."""
    if types.is_temporal(array.type):
        array = array.cast("int32" if types.is_date(array.type) else "int64")
    return list(array.to_pylist())


class SortedFiles:
    """The data files of one version of a table. The methods write new files, and return the actions to commit."""

    def __init__(self, table: DeltaTable, folder: Files, key: Sequence[str]) -> None:
        self._folder, self._version = folder, table.version() + 1
        self._schema = pyarrow.schema(table.schema().to_arrow())
        fields = {_name_of(field): field for field in self._schema}
        self._key = pyarrow.schema([fields[name.lower()] for name in key])
        actions = pyarrow.table(table.get_add_actions(flatten=True))
        known = set(actions.column_names)
        self._order = [it.name for it in self._key if _has_bounds(it.type) and f"min.{it.name}" in known]
        self._described = {*self._order, *self._schema.names[: statistics_count(table)]}
        self._files = list(self._list(actions))
        wanted = _size(table.metadata().configuration.get("delta.targetFileSize", ""))
        wanted = wanted or layout.file_size_for(sum(it.size for it in self._files))
        self._file_size = max(wanted, _COLUMN_SIZE * len(self._schema))

    def _list(self, actions: Any) -> Iterator[File]:
        names = self._order
        parts = [[_comparable(actions[f"{it}.{name}"]) for it in ("min", "max", "null_count")] for name in names]
        # Other writers round and cut their bounds in many ways, so only those of integers are exact.
        integers = len(list(itertools.takewhile(lambda name: types.is_integer(self._key.field(name).type), names)))
        facts = (actions[it].to_pylist() for it in ("path", "size_bytes", "num_records"))
        for at, (path, size, row_count) in enumerate(zip(*facts)):
            own, low, high = _NAME.fullmatch(path), [], []
            for lows, highs, null_counts in parts if own else parts[:integers]:
                if lows[at] is None or highs[at] is None or null_counts[at] != 0:
                    break
                low.append(lows[at])
                high.append(highs[at])
            yield File(path, size, row_count or 0, tuple(low), tuple(high), int(own[2]) if own else None)

    @property
    def are_in_its_folder(self) -> bool:
        """False for a shallow clone, for example, whose paths are URLs."""
        return all(re.fullmatch(r"[\w.-]+", it.path) for it in self._files)

    # --- A step

    def merge(self, data: Any, written: Sequence[str]) -> list[Any]:
        """`data` has each key once, in the table's columns and `_deleted`. An update sets only the `written` ones."""
        data = self._sorted(data)
        is_deleted, rows = data["_deleted"].combine_chunks(), data.select(self._schema.names).cast(self._schema)
        others = [name for name in self._schema.names if name.lower() not in map(str.lower, written)]
        keys = [_hashable(rows[name]) for name in self._key.names]

        def matches(old: Any, start: int, end: int) -> Any:
            """For each old row, the index of its change in this slice of the rows, or NULL."""
            found = _indexes([_hashable(old[name]) for name in self._key.names], [it[start:end] for it in keys])
            return pyarrow.compute.add(found, _int64(start))

        def changed(old: Any, changes: Any) -> Any:
            is_updated = pyarrow.compute.invert(is_deleted.take(changes))  # a filter drops the rows of a NULL, too
            new = rows.take(changes.filter(is_updated))
            for name in others:
                at = self._schema.get_field_index(name)
                new = new.set_column(at, self._schema.field(at), old[name].filter(is_updated))
            return pyarrow.concat_tables([old.filter(changes.is_null()), new])

        def rewrite(candidate: tuple[File, int, int]) -> tuple[list[Any], list[Any]]:
            file, start, end = candidate
            with self._open(file) as source:
                found = [matches(it, start, end) for it in parquet.read(source, self._key, _name_of)]
                if all(it.null_count == len(it) for it in found):
                    return [], []
                changes, tables = pyarrow.concat_arrays(found), parquet.read(source, self._schema, _name_of)
                tables = (changed(it, changes[at : at + len(it)]) for at, it in _with_starts(tables))
                return [changes.drop_null()], self._replace([file], tables, file.passes or 0, changes_data=True)

        results = self._folder.each(rewrite, self._candidates(rows))
        found = pyarrow.chunked_array([it for arrays, _ in results for it in arrays], "int64").combine_chunks()
        # New keys get files of their own. So inserts rewrite nothing, and the range of a file never grows.
        is_found = pyarrow.compute.is_in(pyarrow.arange(0, len(rows)), found)
        new = rows.filter(pyarrow.compute.invert(pyarrow.compute.or_(is_found, is_deleted)))
        return [*(it for _, actions in results for it in actions), *self._replace([], [new], 0, changes_data=True)]

    def _candidates(self, rows: Any) -> Iterator[tuple[File, int, int]]:
        """The files that may have a key of these sorted rows, each with the slice of the rows that its bounds allow."""
        if not self._files:
            return
        values = ([_LAST if it is None else it for it in _comparable(rows[name])] for name in self._order)
        keys, rest = list(zip(*values)), [_LAST for _ in self._order]
        for file in self._files:
            if not file.low:
                yield file, 0, len(rows)
            elif (start := bisect.bisect_left(keys, file.low)) < (end := bisect.bisect(keys, (*file.high, *rest))):
                yield file, start, end

    # --- Compaction

    def compact(self) -> list[Any]:
        """A bounded piece of work. It returns no actions if the files are in order."""
        chosen, size = [], 0
        for group in layout.groups(self._files, self._file_size, len(self._order)):
            sizes = itertools.accumulate(it.size for it in group[:_GROUP_FILES_MAX])
            chosen.append(group := group[: max(4, sum(it <= REWRITE_SIZE_MAX for it in sizes))])
            if (size := size + sum(it.size for it in group)) >= REWRITE_SIZE_MAX:
                break

        def rewrite(group: list[File]) -> list[Any]:
            return self._replace(group, self._read(group), min(it.passes or 0 for it in group) + 1, changes_data=False)

        return [action for actions in self._folder.each(rewrite, chosen) for action in actions]

    # --- Files

    @contextlib.contextmanager
    def _open(self, file: File) -> Iterator[Any]:
        """A small file is fetched at once, because a bucket would get a request for each of its parts."""
        with self._folder.system.open_input_file(f"{self._folder.root}/{file.path}") as source:
            yield parquet.open_file(
                source if file.size > _FETCH_SIZE_MAX else pyarrow.BufferReader(source.read_buffer())
            )

    def _read(self, files: Iterable[File]) -> Iterator[Any]:
        for file in files:
            with self._open(file) as source:
                yield from parquet.read(source, self._schema, _name_of)

    def _sorted(self, rows: Any) -> Any:
        if not self._order:
            return rows
        keys = rows.select(self._order).rename_columns([f"k{at}" for at in range(len(self._order))])  # without dots
        return rows.take(pyarrow.compute.sort_indices(keys, [(name, "ascending") for name in keys.column_names]))

    def _replace(self, old: list[File], tables: Iterable[Any], passes: int, *, changes_data: bool) -> list[Any]:
        def write(piece: tuple[Any, Any]) -> AddAction:
            rows, content = piece
            path = f"part-v{self._version}-p{passes}-{uuid.uuid4().hex}.parquet"
            with self._folder.system.open_output_stream(f"{self._folder.root}/{path}") as file:
                file.write(content)
            return AddAction(path, content.size, {}, int(time.time() * 1000), changes_data, self._statistics(rows))

        added = [it for rows in parquet.chunks(tables) for it in self._folder.each(write, self._cut(rows))]
        return [*added, *(RemoveAction(it.path, changes_data, int(time.time() * 1000), it.size, {}) for it in old)]

    def _cut(self, rows: Any) -> list[tuple[Any, Any]]:
        """The rows of each new file, and its bytes."""
        rows = self._sorted(rows)
        whole = _encode(rows)
        if (count := min(len(rows), round(whole.size / self._file_size))) <= 1:
            return [(rows, whole)]
        ends = [len(rows) * at // count for at in range(count + 1)]
        return [(part := rows.slice(start, end - start), _encode(part)) for start, end in itertools.pairwise(ends)]

    def _statistics(self, rows: Any) -> str:
        lows, highs, null_counts = [], [], {}
        plain = [it for it in self._schema if it.name in self._described and not types.is_nested(it.type)]
        extreme = columns.with_extreme_times(rows.select([it.name for it in plain if types.is_temporal(it.type)]))
        for field in plain:
            null_counts[field.name] = rows[field.name].null_count
            if field.name not in extreme and (bounds := _bounds(rows[field.name], field.name in self._order)):
                lows.append(f"{_json(field.name)}:{bounds[0]}")
                highs.append(f"{_json(field.name)}:{bounds[1]}")
        return (
            f'{{"numRecords":{len(rows)},"minValues":{{{",".join(lows)}}},"maxValues":{{{",".join(highs)}}},'
            f'"nullCount":{_json(null_counts)}}}'
        )


def _int64(number: int) -> Any:
    return pyarrow.scalar(number, pyarrow.int64())


def _with_starts(tables: Iterable[Any]) -> Iterator[tuple[int, Any]]:
    """Each table, after the number of rows before it."""
    start = 0
    for table in tables:
        yield start, table
        start += len(table)


def _hashable(column: Any) -> Any:
    """Arrow cannot look up a nested value, so that becomes its text."""
    if types.is_nested(column.type):
        with database.for_types().cursor() as db:
            column = (
                db.from_arrow(pyarrow.table({"k": column}).__arrow_c_stream__())
                .select("k::VARCHAR")
                .to_arrow_table()[0]
            )
    return column.combine_chunks()


def _indexes(wanted: Sequence[Any], given: Sequence[Any]) -> Any:
    """For each row of the `wanted` columns, the index of the equal one of the `given`, or NULL. NULL equals NULL."""
    compute, sides = pyarrow.compute, (wanted[0], given[0])
    for pair in zip(wanted[1:], given[1:]):  # one number stands for all values so far
        earlier = [compute.multiply(compute.index_in(it, sides[1]), _int64(1 << 31)) for it in sides]
        sides = tuple(compute.add(a, compute.index_in(b, pair[1])) for a, b in zip(earlier, pair))
    return compute.index_in(*sides)


def _encode(rows: Any) -> Any:
    """In a small file, dictionaries cost time and save no space."""
    out = pyarrow.BufferOutputStream()
    pyarrow.parquet.write_table(
        rows, out, compression="zstd", use_dictionary=False, store_schema=False, store_decimal_as_integer=True
    )
    return out.getvalue()


def _json(value: object) -> str:
    """Some releases of Delta's kernel misread an escaped character above U+1FFFF, and would skip its file."""
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))


def _bounds(array: Any, is_key: bool) -> tuple[str, str] | None:
    """In JSON. Python's encoder would round a decimal."""
    if not _has_bounds(array.type) or array.null_count == len(array):
        return None
    low, high = (it.as_py() for it in pyarrow.compute.min_max(array).values())
    if isinstance(low, (int, decimal.Decimal)):
        return f"{decimal.Decimal(low):f}", f"{decimal.Decimal(high):f}"
    if isinstance(low, datetime.datetime):  # Delta has milliseconds here, so the upper bound is rounded up
        if high.date() == datetime.date.max:
            return None
        times = (low, high + datetime.timedelta(microseconds=999))
        low, high = (it.isoformat(timespec="milliseconds").replace("+00:00", "Z") for it in times)
    elif isinstance(low, datetime.date):
        low, high = low.isoformat(), high.isoformat()
    else:
        length = _KEY_TEXT_MAX if is_key else _TEXT_MAX
        if len(high) > length and high[length] == "\U0010ffff":
            return None
        low, high = low[:length], high if len(high) <= length else high[:length] + "\U0010ffff"
    return _json(low), _json(high)
