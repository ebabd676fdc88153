"""A Delta table. A stream is appended and a table is merged. Application transactions hold the offsets."""

# mypy: disable-error-code="import-not-found,import-untyped"

from __future__ import annotations

import contextlib
import datetime
import hashlib
from collections.abc import Iterator, Mapping
from typing import Any

import pyarrow
from deltalake import CommitProperties, DeltaTable, Transaction, write_deltalake
from deltalake.exceptions import CommitFailedError, TableNotFoundError

from ottla.connectors.endpoint import Unavailable
from ottla.connectors.files import columns
from ottla.connectors.files.folder import Folder, require_one_task, s3_settings
from ottla.connectors.files.folder import is_transient as is_transient
from ottla.connectors.target import Destination, Step, Target
from ottla.sql.model import SECOND
from ottla.sql.rows import Rows
from ottla.sql.runtime.pipeline import Paused

COMMIT = 60 * SECOND
MERGES = True

_COMPACT_STEPS = 100
_HISTORY_MAX = 1000  # commits of others since the last step, among which a RESTORE is found
_STEP = "ottla.step"  # in the information of a commit
_EXPIRY = "delta.setTransactionRetentionDuration"
_STATISTICS, _STATISTICS_MAX = "delta.dataSkippingStatsColumns", 32


def open_target(destination: Destination) -> contextlib.AbstractContextManager[Target]:
    require_one_task(destination)
    return contextlib.nullcontext(_Delta(destination))


def _on_this_version(**properties: Any) -> CommitProperties:
    """A commit fails if any other has come since the table was loaded. So the offsets that were checked still hold."""
    return CommitProperties(max_commit_retries=0, **properties)


@contextlib.contextmanager
def _conflicts() -> Iterator[None]:
    try:
        yield
    except CommitFailedError as error:
        if str(error).endswith("transaction: 0") or "oncurrent" in str(error):  # 0 is the number of retries
            raise Unavailable("another writer has changed the table during this step") from error
        raise


def _fingerprint(offset_name: str) -> int:
    return int.from_bytes(hashlib.sha256(offset_name.split("/")[1].encode()).digest()[:6], "big")


def _quote(name: str) -> str:
    return "`" + name.replace("`", "``") + "`"


def _schema(table: DeltaTable) -> Any:
    return pyarrow.schema(table.schema().to_arrow())


class _Delta:
    def __init__(self, destination: Destination) -> None:
        self._folder = Folder(destination.endpoint)
        self._topic, self._names = destination.topic, destination.offset_names
        self._options: dict[str, str] = {}
        if self._folder.url.startswith("s3://"):
            s3 = s3_settings()
            self._options = {"AWS_REGION": self._folder.system.region, "conditional_put": "etag"}
            if "endpoint" in s3:
                self._options |= {"AWS_ENDPOINT_URL": s3["endpoint"], "AWS_ALLOW_HTTP": "true"}
        self._known: tuple[Any, dict[str, int]] = (None, {})  # the offsets in one version of one table
        if (table := self._load()) is None:
            self._folder.require_empty("They are not a Delta table, so choose an empty folder")
        elif _EXPIRY in table.metadata().configuration:
            raise Paused(f"{self._folder.name} has {_EXPIRY}, which would delete the sink's offsets; unset it")
        else:
            fit = columns.Fit(columns.DELTA, destination.columns, _schema(table))
            if destination.is_new and not self._offsets(table):
                fit.refuse_narrower()

    def _load(self) -> DeltaTable | None:
        """Always anew, because an update would not notice that the table was replaced."""
        try:
            return DeltaTable(self._folder.url, storage_options=self._options)
        except TableNotFoundError:
            return None

    def offsets(self) -> Mapping[str, int]:
        table = self._load()
        return {} if table is None else self._offsets(table)

    def _offsets(self, table: DeltaTable) -> dict[str, int]:
        if (version := (table.metadata().id, table.version())) != self._known[0]:
            self._known = version, self._read_offsets(table)
        return self._known[1]

    def _read_offsets(self, table: DeltaTable) -> dict[str, int]:
        commits = (it for limit in (2, _HISTORY_MAX) for it in table.history(limit))  # it reads them all at once
        for commit in (it for it in commits if it["version"] <= table.version()):
            if commit.get(_STEP) == self._topic:
                break
            if commit.get("operation") == "RESTORE":
                # It takes back the rows, but not the application transactions.
                to = {name: it for name, it in commit["operationParameters"].items() if it not in (None, "null")}
                old = DeltaTable(self._folder.url, storage_options=self._options)
                old.load_as_version(int(to["version"]) if "version" in to else _time(to))
                return self._read_offsets(old)
        # Application transactions cannot be listed. So one more, named after the topic, tells which id it had.
        if table.transaction_version(f"ottla/{self._topic}") not in (None, *map(_fingerprint, self._names)):
            return {f"{self._topic}/another/0": 0}
        found = {name: table.transaction_version(f"ottla/{name}") for name in self._names}
        if all(offset is None for offset in found.values()):
            others = {commit.get(_STEP) for commit in table.history(_HISTORY_MAX)} - {None, self._topic}
            return {f"{topic}/another/0": 0 for topic in others}
        return {name: offset for name, offset in found.items() if offset is not None}

    def commit(self, rows: Rows, step: Step) -> None:
        table = self._load()
        step.check({} if table is None else self._offsets(table))
        wanted = list(zip(rows.columns, rows.types))[: -2 if step.key else None]
        fit = columns.Fit(columns.DELTA, wanted, None if table is None else _schema(table))
        data = fit.arrow(rows, *["_deleted"] * bool(step.key))
        empty = data.select(range(len(fit.columns))).slice(0, 0)
        offsets = {**step.ends, self._topic: _fingerprint(self._names[0])}
        properties = _on_this_version(
            app_transactions=[Transaction(f"ottla/{name}", offset) for name, offset in offsets.items()],
            custom_metadata={_STEP: self._topic},
        )
        with _conflicts():
            if table is None:
                table = self._create(empty)
            elif fit.changed:
                _change_columns(table, fit, empty)
            _drop_statistics(table, columns.with_extreme_times(data))
            step.check(self._offsets(table))  # those changes may have loaded a newer version
            version = table.version()
            if step.key:
                _merge(table, data, step.key, [name for name, _ in wanted], properties)
            if table.version() == version:  # a merge that changes no row commits nothing
                write_deltalake(table, empty if step.key else data, mode="append", commit_properties=properties)
            self._known = (table.metadata().id, table.version()), {**step.starts, **step.ends}
            if step.number % _COMPACT_STEPS == 0:
                table.optimize.compact(max_concurrent_tasks=1)

    def _create(self, empty: Any) -> DeltaTable:
        write_deltalake(
            self._folder.url,
            empty,
            mode="ignore",
            configuration={"delta.checkpointInterval": "10"},
            storage_options=self._options,
            commit_properties=_on_this_version(),
        )
        return DeltaTable(self._folder.url, storage_options=self._options)


def _time(parameters: Mapping[str, Any]) -> Any:
    """The time of a RESTORE, as deltalake or Spark has noted it."""
    if "datetime" in parameters:
        return datetime.datetime.fromtimestamp(int(parameters["datetime"]) / 1000, datetime.UTC)
    return datetime.datetime.fromisoformat(parameters["timestamp"])


def _change_columns(table: DeltaTable, fit: columns.Fit, empty: Any) -> None:
    if not fit.narrower:
        write_deltalake(table, empty, mode="append", schema_mode="merge", commit_properties=_on_this_version())
        return
    # deltalake lacks Delta's type widening, so all rows are written again.
    old = _schema(table)
    fields = [field.with_type(empty[field.name].type) if field.name in fit.changed else field for field in old]
    schema = pyarrow.schema([*fields, *list(empty.schema)[len(old) :]])

    def widened(batch: Any) -> Any:
        new = [pyarrow.nulls(len(batch), field.type) for field in list(schema)[len(old) :]]
        return pyarrow.record_batch([*batch.columns, *new], names=schema.names).cast(schema)

    batches = map(widened, pyarrow.RecordBatchReader.from_stream(table.scan()))
    write_deltalake(
        table,
        pyarrow.RecordBatchReader.from_batches(schema, batches),
        mode="overwrite",
        schema_mode="overwrite",
        partition_by=table.metadata().partition_columns,
        commit_properties=_on_this_version(),
    )


def _drop_statistics(table: DeltaTable, names: list[str]) -> None:
    """The table keeps this setting, because a later merge or compaction meets the same values."""
    if not names:
        return
    setting = table.metadata().configuration.get(_STATISTICS)
    plain = [_quote(field.name) for field in _schema(table) if not pyarrow.types.is_nested(field.type)]
    had = plain[:_STATISTICS_MAX] if setting is None else setting.split(",")
    kept = ",".join(it for it in had if it.strip() not in (*names, *map(_quote, names)))
    if kept != setting:
        table.alter.set_table_properties({_STATISTICS: kept}, commit_properties=_on_this_version())


def _merge(table: DeltaTable, data: Any, key: tuple[str, ...], names: list[str], properties: CommitProperties) -> None:
    spelled = {name.lower(): name for name in data.column_names}
    keys = [spelled[name.lower()] for name in key]
    # With =, the bounds of the keys decide which files are read. Only those of integers are exact.
    has_bounds = all(pyarrow.types.is_integer(data[name].type) and not data[name].null_count for name in keys)
    equals = "=" if has_bounds else "IS NOT DISTINCT FROM"
    predicate = " AND ".join(f"(t.{name} {equals} s.{name})" for name in map(_quote, keys))
    values = {name: f"s.{name}" for name in (_quote(spelled[name.lower()]) for name in names)}
    merge = table.merge(data, predicate, "s", "t", streamed_exec=not has_bounds, commit_properties=properties)
    merge.when_matched_delete("s._deleted").when_matched_update(values)
    merge.when_not_matched_insert(values, "NOT s._deleted").execute()
