"""Reads a table's data file in the table's present columns, with bounded memory."""

# mypy: disable-error-code="import-not-found,import-untyped"

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Any

import pyarrow
import pyarrow.parquet

_CHUNK_SIZE = 128 << 20  # bytes in memory
_BATCH_ROWS = 16_384

type Identity = Callable[[Any], object]  # what a field has in common with the same field of an older file


def open_file(source: Any) -> Any:
    is_in_memory = isinstance(source, pyarrow.BufferReader)
    return pyarrow.parquet.ParquetFile(source, coerce_int96_timestamp_unit="us", pre_buffer=not is_in_memory)


def read(file: Any, schema: Any, identity: Identity) -> Iterator[Any]:
    """The rows as Arrow tables. A column or a field that the file lacks is NULL."""
    has, wanted = file.schema_arrow, set(map(identity, schema))
    names = [field.name for field in has if identity(field) in wanted]
    is_whole = len(names) == len(has) or any("." in name for name in names)  # a dot would select a field
    for batch in file.iter_batches(_BATCH_ROWS, columns=None if is_whole else names, use_threads=False):
        arrays = _fields(dict(zip(map(identity, batch.schema), batch.columns)), len(batch), schema, identity)
        yield pyarrow.table(arrays, schema=schema)


def _fields(has: dict[object, Any], count: int, fields: Any, identity: Identity) -> list[Any]:
    return [
        _as_type(has[identity(it)], it.type, identity) if identity(it) in has else pyarrow.nulls(count, it.type)
        for it in fields
    ]


def _as_type(array: Any, type: Any, identity: Identity) -> Any:
    if not pyarrow.types.is_nested(type):
        return array if array.type == type else array.cast(type)
    if pyarrow.types.is_struct(type):
        arrays = _fields(
            {identity(it): array.field(at) for at, it in enumerate(array.type)}, len(array), type, identity
        )
        return pyarrow.StructArray.from_arrays(arrays, fields=list(type), mask=array.is_null())
    if pyarrow.types.is_map(type):
        keys, items = _as_type(array.keys, type.key_type, identity), _as_type(array.items, type.item_type, identity)
        return pyarrow.MapArray.from_arrays(array.offsets, keys, items, type, mask=array.is_null())
    kind = pyarrow.LargeListArray if pyarrow.types.is_large_list(type) else pyarrow.ListArray
    return kind.from_arrays(
        array.offsets, _as_type(array.values, type.value_type, identity), type, mask=array.is_null()
    )


def chunks(tables: Iterable[Any]) -> Iterator[Any]:
    """Joins small Arrow tables to large ones. None of those is empty."""
    parts: list[Any] = []
    size = 0
    for table in filter(len, tables):
        parts.append(table)
        if (size := size + table.nbytes) >= _CHUNK_SIZE:
            yield pyarrow.concat_tables(parts)
            parts, size = [], 0
    if parts:
        yield pyarrow.concat_tables(parts)
