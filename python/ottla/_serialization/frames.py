"""Converts pandas frames and pyarrow tables into rows or into Arrow without changing their values.

A frame's own export to Arrow is not used. Whether that keeps the index depends on the index's values, and it guesses
one type for a column of Python objects.
"""

from __future__ import annotations

import importlib.util
import sys
from collections.abc import Iterator
from typing import Any

_ROWS_AT_ONCE = 10_000  # that exist as Python objects


def nanoseconds_error(column: str) -> ValueError:
    return ValueError(
        f"column {column} has nanoseconds, which Python values cannot hold; cast it to microseconds or to text"
    )


def is_a(value: Any, *classes: str, module: str = "pandas") -> bool:
    """An isinstance check that imports nothing: if the module is not loaded, no such value can exist."""
    return isinstance(value, tuple(getattr(sys.modules.get(module), name, ()) for name in classes))


def _columns(frame: Any) -> dict[str, Any]:
    """The named levels of the index, and then the columns. An index of integers without a name only numbers rows."""
    pandas = sys.modules["pandas"]
    if frame.columns.nlevels > 1:
        raise ValueError("the frame's columns have several levels; give each column one name")
    own = {str(name): frame.iloc[:, at].reset_index(drop=True) for at, name in enumerate(frame.columns)}
    if len(own) < len(frame.columns):
        raise ValueError(f"the frame has several columns with the same name: {list(frame.columns)!r:.200}")
    levels: dict[str, Any] = {}
    for at, name in enumerate(frame.index.names):
        level = pandas.Series(frame.index.get_level_values(at))
        if name is None:
            if len(level) and level.dtype.kind not in "iu":
                raise ValueError(
                    "the frame's index has labels but no name; rename_axis(...) makes it a column, and "
                    "reset_index(drop=True) drops it"
                )
        elif (same := own.get(str(name), levels.get(str(name)))) is None:
            levels[str(name)] = level
        elif not level.equals(same):
            raise ValueError(f"the frame's index {name} differs from its column {name}; rename one, or drop the index")
    return {**levels, **own}


def _has_arrow_type(column: Any) -> bool:
    pandas = sys.modules["pandas"]
    if isinstance(column.dtype, pandas.CategoricalDtype):
        return pandas.api.types.infer_dtype(column.dtype.categories) in ("string", "integer")
    if isinstance(column.dtype, pandas.SparseDtype):
        return False
    if column.dtype == object:
        return bool(pandas.api.types.infer_dtype(column, skipna=True) == "string")
    return column.dtype.kind in "biufM" or isinstance(column.dtype, (pandas.StringDtype, pandas.ArrowDtype))


def is_exact_in_arrow(values: Any) -> bool:
    """Whether Arrow preserves the values. If not, the rows must go through Python. A series has no rows."""
    if is_a(values, "Series") or importlib.util.find_spec("pyarrow") is None:
        return False
    columns = _columns(values)
    return bool(columns) and all(map(_has_arrow_type, columns.values()))


def _check_types(table: Any) -> None:
    for field in table.schema:
        if "extension<pandas." in str(field.type):  # Arrow has only the number of a period, without its unit
            raise TypeError(f"column {field.name} has pandas periods or intervals; cast it to text")


def for_arrow(table: Any) -> Any:
    """Prepares a pandas frame for Arrow. Any other table is returned unchanged."""
    if is_a(table, "DataFrame"):
        import pyarrow  # type: ignore

        columns = _columns(table).items()
        table = pyarrow.table({name: pyarrow.array(column, from_pandas=True) for name, column in columns})
    if is_a(table, "Table", "RecordBatch", "RecordBatchReader", module="pyarrow"):
        _check_types(table)
    return table


def _plain(value: Any, column: str) -> Any:
    """The value in Python's own types."""
    if type(value) in (str, int, float, bool):
        return value
    if type(value) is dict:
        return {name: _plain(part, column) for name, part in value.items()}
    is_exact = is_a(value, "generic", "ndarray", module="numpy") and value.dtype.kind in "biufOU"
    if is_exact and value.dtype.char != "g":  # a long double
        value = value.tolist()
    if type(value) in (list, tuple):
        return type(value)(_plain(part, column) for part in value)
    if is_a(value, "Timestamp", "Timedelta"):
        if value.nanosecond if is_a(value, "Timestamp") else value.nanoseconds:
            raise nanoseconds_error(column)
        return value.to_pydatetime() if is_a(value, "Timestamp") else value.to_pytimedelta()
    return str(value) if is_a(value, "Period", "Interval") else value


def _to_list(arrow: Any, maps_as_dicts: bool) -> Any:
    """Before version 20, pyarrow always gives a map as a list of pairs."""
    if maps_as_dicts and int(sys.modules["pyarrow"].__version__.partition(".")[0]) >= 20:
        return arrow.to_pylist(maps_as_pydicts="strict")
    return arrow.to_pylist()


def _cells(column: Any, maps_as_dicts: bool) -> Any:
    if is_a(column.dtype, "ArrowDtype"):  # through numpy, the integers and times in a struct or a list would change
        return _to_list(column.array.__arrow_array__(), maps_as_dicts)
    # Through objects, because the integers of a categorical would become floats beside a missing value.
    return column.astype(object).tolist()


def rows_of_frame(frame: Any, maps_as_dicts: bool) -> Iterator[dict[str, Any]]:
    """Values that pandas treats as missing (NaN, NaT and NA) become None."""
    columns = _columns(frame)
    for name, column in columns.items():
        if "time64[ns]" in str(column.dtype):
            raise nanoseconds_error(name)
    for start in range(0, len(frame), _ROWS_AT_ONCE):
        rows: list[dict[str, Any]] = [{} for _ in range(min(_ROWS_AT_ONCE, len(frame) - start))]
        for name, column in columns.items():
            part = column.iloc[start : start + _ROWS_AT_ONCE]
            for row, value, is_missing in zip(rows, _cells(part, maps_as_dicts), part.isna().tolist()):
                row[name] = None if is_missing else _plain(value, name)
        yield from rows


def rows_of_pyarrow(table: Any, maps_as_dicts: bool) -> Iterator[dict[str, Any]]:
    _check_types(table)
    if len(set(table.schema.names)) < len(table.schema):
        raise ValueError(f"the table has several columns with the same name: {table.schema.names!r:.200}")
    fine = [field for field in table.schema if "[ns" in str(field.type)]
    for field in fine:
        if "time64[ns]" in str(field.type):
            raise nanoseconds_error(field.name)
    for batch in table.to_batches():
        for row in _to_list(batch, maps_as_dicts):
            row.update({field.name: _plain(row[field.name], field.name) for field in fine})
            yield row
