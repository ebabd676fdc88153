"""A Delta table. A stream is appended and a table is merged. Application transactions hold the offsets."""

# mypy: disable-error-code="import-not-found,import-untyped"

from __future__ import annotations

import contextlib
import datetime
import hashlib
from collections.abc import Iterator, Mapping
from typing import Any

import pyarrow
from deltalake import CommitProperties, DeltaTable, PostCommitHookProperties, Transaction, write_deltalake
from deltalake.exceptions import CommitFailedError, DeltaError, TableNotFoundError

from ottla.connectors.endpoint import Endpoint, Unavailable
from ottla.connectors.files import columns
from ottla.connectors.files.folder import Folder, require_one_task, s3_settings
from ottla.connectors.files.folder import is_transient as is_transient
from ottla.connectors.lake import delta_files, delta_vacuum, upkeep
from ottla.connectors.lake.upkeep import Outcome
from ottla.connectors.target import Destination, DriverTarget, Step
from ottla.sql.model import SECOND
from ottla.sql.rows import ResultTable
from ottla.sql.runtime.pipeline import Paused

COMMIT = 60 * SECOND
MERGES = True

_CHECKPOINT_STEPS = 20
# A RESTORE is searched for among at most this many commits that others have made since the last step.
_HISTORY_MAX = 1000
# A sink's commits have this key in their commit info.
_STEP = "ottla.step"
_EXPIRY = "delta.setTransactionRetentionDuration"
_STATISTICS = "delta.dataSkippingStatsColumns"
_CONFLICT = "another writer has changed the table during this step"
# Every sink writes an application transaction with this id. It outlasts the commits that name the sink's topic.
_ANY_TOPIC = "ottla"
# This value stands for a removed offset or fingerprint, because an application transaction cannot be removed.
_NO_OFFSETS = -1


def open_target(destination: Destination) -> contextlib.AbstractContextManager[DriverTarget]:
    require_one_task(destination)
    target = _Delta(destination)
    target.check()
    return contextlib.nullcontext(target)


def reset_target(destination: Destination) -> None:
    """Empties a table that the sink maintains, gives it the destination's columns, and forgets its offsets."""
    _Delta(destination).reset()


def _on_this_version(**properties: Any) -> dict[str, Any]:
    """The arguments of a commit that fails if any other has come since the table was loaded. So the offsets that were
    checked still hold. By default, deltalake would also clean the log of anybody's table."""
    return {
        "commit_properties": CommitProperties(max_commit_retries=0, **properties),
        "post_commithook_properties": PostCommitHookProperties(cleanup_expired_logs=False),
    }


@contextlib.contextmanager
def _conflicts() -> Iterator[None]:
    try:
        yield
    except CommitFailedError as error:
        # Both messages mean a conflict with another writer. The 0 is the number of retries.
        if str(error).endswith("transaction: 0") or "oncurrent" in str(error):
            raise Unavailable(_CONFLICT) from error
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
        self._files, self._upkeep = upkeep.Files(self._folder.system, self._folder.path), upkeep.Upkeep(destination)
        self._destination, self._topic, self._names = destination, destination.topic, destination.offset_names
        self._options = _storage_options(self._folder)
        # This caches the offsets of one version of one table.
        self._known: tuple[Any, dict[str, int]] = (None, {})

    def check(self) -> None:
        if (table := self._load()) is None:
            self._folder.require_empty("They are not a Delta table, so choose an empty folder")
        elif _EXPIRY in table.metadata().configuration:
            raise Paused(f"{self._folder.name} has {_EXPIRY}, which would delete the sink's offsets; unset it")
        else:
            fit = columns.Fit(columns.DELTA, self._destination.columns, _schema(table))
            if self._destination.is_new and not self._offsets(table):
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

    def _last_restore(self, table: DeltaTable) -> dict[str, Any] | None:
        """The parameters of a RESTORE since the last step. It takes back rows, but not application transactions."""
        for commit in table.history(_HISTORY_MAX):
            if commit["version"] > table.version():
                continue
            if commit.get(_STEP) == self._topic:
                break
            if commit.get("operation") == "RESTORE":
                return {name: it for name, it in commit["operationParameters"].items() if it not in (None, "null")}
        return None

    def _read_offsets(self, table: DeltaTable) -> dict[str, int]:
        if (to := self._last_restore(table)) is not None:
            old = DeltaTable(self._folder.url, storage_options=self._options)
            try:
                old.load_as_version(int(to["version"]) if "version" in to else _time(to))
            except DeltaError as error:
                if is_transient(error):
                    raise
                raise Paused(
                    f"{self._folder.name} was restored to a version that its log no longer has, so the sink cannot "
                    f"tell which rows it has ({error}). Restore it to another version, or copy it again with RECOPY"
                ) from None
            return self._read_offsets(old)
        # Application transactions cannot be listed. So one more, named after the topic, tells which id it had.
        if (fingerprint := table.transaction_version(f"ottla/{self._topic}")) == _NO_OFFSETS:
            return {}
        if fingerprint not in (None, *map(_fingerprint, self._names)):
            return {f"{self._topic}/another/0": 0}
        found = {name: table.transaction_version(f"ottla/{name}") for name in self._names}
        if all(offset is None for offset in found.values()):
            others = {commit.get(_STEP) for commit in table.history(_HISTORY_MAX)} - {None, self._topic}
            if not others and fingerprint is None and table.transaction_version(_ANY_TOPIC) is not None:
                others = {"(unknown)"}
            return {f"{topic}/another/0": 0 for topic in others}
        return {name: offset for name, offset in found.items() if offset not in (None, _NO_OFFSETS)}

    def _with_offsets(self, offsets: Mapping[str, int]) -> dict[str, Any]:
        """The arguments of a commit that stores these."""
        stored = {**dict.fromkeys(self._names, _NO_OFFSETS), **offsets}
        stored[self._topic] = _fingerprint(self._names[0]) if offsets else _NO_OFFSETS
        transactions = [Transaction(f"ottla/{name}", offset) for name, offset in stored.items()]
        return _on_this_version(
            app_transactions=[*transactions, Transaction(_ANY_TOPIC, 0)], custom_metadata={_STEP: self._topic}
        )

    def _commit_files(self, table: DeltaTable, actions: list[Any], offsets: Mapping[str, int]) -> None:
        """`table` stays at the version before."""
        version, partitions = table.version(), table.metadata().partition_columns
        table.create_write_transaction(actions, "append", table.schema(), partitions, **self._with_offsets(offsets))
        self._known = (table.metadata().id, version + 1), dict(offsets)

    def commit(self, rows: ResultTable, step: Step) -> None:
        table = self._load()
        step.check({} if table is None else self._offsets(table))
        wanted = list(zip(rows.columns, rows.types))[: -2 if step.key else None]
        fit = columns.Fit(columns.DELTA, wanted, None if table is None else _schema(table))
        data = fit.arrow(rows, "_deleted") if step.key else fit.arrow(rows)
        names, offsets = [name for name, _ in wanted], {**step.starts, **step.ends}
        with _conflicts():
            if table is None:
                table = self._create(fit.empty())
            elif fit.changed:
                self._change_columns(table, fit)
            self._drop_statistics(table, columns.with_extreme_times(data))
            # Check again, because changing the table may have loaded a newer version.
            step.check(self._offsets(table))
            version = table.version()
            if (files := self._sorted_files(table)) is not None:
                with self._reading(version):
                    actions = files.merge(data, names)
                self._commit_files(table, actions, offsets)
            elif step.key:
                _merge(table, data, step.key, names, self._with_offsets(offsets))
                if table.version() == version:
                    # A merge that changes no row commits nothing, so the offsets need their own commit.
                    self._commit_files(table, [], offsets)
            else:
                write_deltalake(table, data, mode="append", **self._with_offsets(offsets))
        self._known = (table.metadata().id, version + 1), offsets
        self._upkeep.note_step(is_urgent=data.nbytes > upkeep.REWRITE_SIZE_MAX)

    @contextlib.contextmanager
    def _reading(self, version: int) -> Iterator[None]:
        """With a short retention, another writer may replace a file of this version and delete it at once."""
        try:
            yield
        except FileNotFoundError as error:
            if (table := self._load()) is None or table.version() != version:
                raise Unavailable(_CONFLICT) from error
            raise

    def _sorted_files(self, table: DeltaTable) -> delta_files.SortedFiles | None:
        """None if deltalake writes the table's files."""
        key = self._destination.key
        if not key or not self._upkeep.may_change(table.metadata().configuration) or delta_files.obstacle(table):
            return None
        files = delta_files.SortedFiles(table, self._files, key)
        return files if files.are_in_its_folder else None

    def _create(self, empty: Any) -> DeltaTable:
        settings = {"delta.checkpointInterval": str(_CHECKPOINT_STEPS)}
        if self._upkeep.marks_new_table:
            settings |= self._marks({}, empty.schema)
        DeltaTable.create(
            self._folder.url,
            empty.schema,
            mode="ignore",
            configuration=settings,
            storage_options=self._options,
            raise_if_key_not_exists=False,
            **_on_this_version(),
        )
        return DeltaTable(self._folder.url, storage_options=self._options)

    def _marks(self, has: Mapping[str, str], schema: Any) -> dict[str, str]:
        """The properties to set on a table that has these. It keeps its own retention."""
        retention = has.get(delta_vacuum.RETENTION, delta_vacuum.DEFAULT)
        settings = dict.fromkeys((delta_vacuum.RETENTION, delta_vacuum.LOG_RETENTION), retention)
        key = {name.lower() for name in self._destination.key}
        if (count := max((at for at, name in enumerate(schema.names, 1) if name.lower() in key), default=0)) > 32:
            settings[delta_files.STATISTICS_COUNT] = str(count)
        return {name: value for name, value in settings.items() if name not in has} | {upkeep.MARK: "true"}

    def reset(self) -> None:
        if (table := self._load()) is None:
            return
        self._upkeep.require_own(table.metadata().configuration, "all rows of the table must be replaced")
        self._destination.claim()
        empty = columns.Fit(columns.DELTA, self._destination.columns).empty()
        with _conflicts():
            _overwrite(table, empty, self._with_offsets({}))

    def _change_columns(self, table: DeltaTable, fit: columns.Fit) -> None:
        empty = fit.empty()
        if not fit.narrower:
            write_deltalake(table, empty, mode="append", schema_mode="merge", **_on_this_version())
            return
        # deltalake lacks Delta's type widening, so all rows are written again.
        need = "column {} must change from {} to {}, which rewrites the table".format(*fit.narrower[0])
        self._upkeep.require_own(table.metadata().configuration, need)
        old = _schema(table)
        fields = [field.with_type(empty[field.name].type) if field.name in fit.changed else field for field in old]
        schema = pyarrow.schema([*fields, *list(empty.schema)[len(old) :]])
        parts = (fit.widened(pyarrow.table(it)) for it in pyarrow.RecordBatchReader.from_stream(table.scan()))
        batches = (batch for part in parts for batch in part.cast(schema).to_batches())
        _overwrite(table, pyarrow.RecordBatchReader.from_batches(schema, batches), _on_this_version())
        self._upkeep.note_step(is_urgent=True)

    def _drop_statistics(self, table: DeltaTable, names: list[str]) -> None:
        """The table keeps this setting, because a later merge or compaction meets the same values."""
        if not names:
            return
        setting = table.metadata().configuration.get(_STATISTICS)
        plain = [_quote(field.name) for field in _schema(table) if not pyarrow.types.is_nested(field.type)]
        had = plain[: delta_files.statistics_count(table)] if setting is None else setting.split(",")
        kept = ",".join(it for it in had if it.strip() not in (*names, *map(_quote, names)))
        if kept != setting:
            need = f"column {names[0]} has a time such as infinity, so the property {_STATISTICS} must be '{kept}'"
            self._upkeep.require_own(table.metadata().configuration, need)
            table.alter.set_table_properties({_STATISTICS: kept}, **_on_this_version())

    # --- Maintenance

    def maintain(self) -> str | None:
        return self._upkeep.run(self._maintain)

    @_conflicts()
    def _maintain(self) -> Outcome:
        if (table := self._load()) is None:
            return Outcome()
        settings = table.metadata().configuration
        if not self._upkeep.may_change(settings):
            return self._upkeep.not_maintained()
        offsets = self._offsets(table)
        if not offsets.keys() <= set(self._names):
            # A later sink writes another topic into this table.
            return Outcome()
        if self._upkeep.must_mark(settings):
            table.alter.set_table_properties(self._marks(settings, _schema(table)), False, **_on_this_version())
            return Outcome(has_more=True)
        if self._last_restore(table) is not None:
            # After a RESTORE, the offsets are only in the part of the log that is about to be cleaned, so commit them
            # again.
            self._commit_files(table, [], offsets)
            return Outcome(has_more=True)
        return upkeep.both(lambda: delta_vacuum.vacuum(table, self._files), lambda: self._compact(table, offsets))

    def _compact(self, table: DeltaTable, offsets: Mapping[str, int]) -> Outcome:
        if (files := self._sorted_files(table)) is not None:
            if actions := files.compact():
                self._commit_files(table, actions, offsets)
            return Outcome(has_more=bool(actions))
        sizes = pyarrow.table(table.get_add_actions())["size_bytes"].to_pylist()
        small, size = upkeep.small_files(sizes, int)
        if small:
            table.optimize.compact(target_size=4 * size, max_concurrent_tasks=1, **_on_this_version())
        if not self._destination.key:
            return Outcome()
        obstacle = delta_files.obstacle(table) or "files outside its folder"
        return Outcome(warning=f"{self._folder.name} has {obstacle}, so a change may read and rewrite large files")


def read_target(endpoint: Endpoint) -> Iterator[Any]:
    """Arrow streams with the rows of its newest version."""
    folder = Folder(endpoint)
    try:
        table = DeltaTable(folder.url, storage_options=_storage_options(folder))
    except TableNotFoundError:
        return
    yield pyarrow.RecordBatchReader.from_stream(table.scan())


def _storage_options(folder: Folder) -> dict[str, str]:
    if not folder.url.startswith("s3://"):
        return {}
    options = {"AWS_REGION": folder.system.region, "conditional_put": "etag"}
    if "endpoint" in (s3 := s3_settings()):
        options |= {"AWS_ENDPOINT_URL": s3["endpoint"], "AWS_ALLOW_HTTP": "true"}
    return options


def _time(parameters: Mapping[str, Any]) -> Any:
    """The time of a RESTORE, as deltalake or Spark has noted it."""
    if "datetime" in parameters:
        return datetime.datetime.fromtimestamp(int(parameters["datetime"]) / 1000, datetime.UTC)
    return datetime.datetime.fromisoformat(parameters["timestamp"])


def _overwrite(table: DeltaTable, data: Any, arguments: Mapping[str, Any]) -> None:
    partitions = table.metadata().partition_columns
    write_deltalake(table, data, mode="overwrite", schema_mode="overwrite", partition_by=partitions, **arguments)


def _merge(table: DeltaTable, data: Any, key: tuple[str, ...], names: list[str], arguments: Mapping[str, Any]) -> None:
    spelled = {name.lower(): name for name in data.column_names}
    keys = [spelled[name.lower()] for name in key]
    # With =, the bounds of the keys decide which files are read. Only those of integers are exact.
    has_bounds = all(pyarrow.types.is_integer(data[name].type) and not data[name].null_count for name in keys)
    equals = "=" if has_bounds else "IS NOT DISTINCT FROM"
    predicate = " AND ".join(f"(t.{name} {equals} s.{name})" for name in map(_quote, keys))
    values = {name: f"s.{name}" for name in (_quote(spelled[name.lower()]) for name in names)}
    merge = table.merge(data, predicate, "s", "t", streamed_exec=not has_bounds, **arguments)
    merge.when_matched_delete("s._deleted").when_matched_update(values)
    merge.when_not_matched_insert(values, "NOT s._deleted").execute()
