"""An Iceberg table in a local folder or in a catalog. Rows are only appended, so a table arrives as its changes."""

# mypy: disable-error-code="import-not-found,import-untyped", allow-subclassing-any

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from pyiceberg import exceptions
from pyiceberg.catalog import Catalog, load_catalog
from pyiceberg.catalog.noop import NoopCatalog
from pyiceberg.expressions import AlwaysTrue
from pyiceberg.io import FileIO
from pyiceberg.io.pyarrow import ArrowScan, PyArrowFileIO
from pyiceberg.partitioning import UNPARTITIONED_PARTITION_SPEC
from pyiceberg.table import CommitTableResponse, Table, Transaction
from pyiceberg.table.metadata import TableMetadata, TableMetadataUtil, new_table_metadata
from pyiceberg.table.snapshots import ancestors_of
from pyiceberg.table.sorting import UNSORTED_SORT_ORDER
from pyiceberg.table.update import update_table_metadata
from pyiceberg.utils.config import Config

from ottla.connectors.endpoint import Endpoint, Unavailable
from ottla.connectors.files import columns, folder
from ottla.connectors.lake import iceberg_upkeep, upkeep
from ottla.connectors.lake.iceberg_upkeep import KEEP_COUNT, KEEP_MS, OFFSETS, offsets_in
from ottla.connectors.lake.upkeep import Outcome
from ottla.connectors.target import Destination, DriverTarget, Step
from ottla.sql.model import SECOND, Column
from ottla.sql.rows import ResultTable
from ottla.sql.runtime.pipeline import Paused

COMMIT = 60 * SECOND
MERGES = False

_OWN_TABLE = {
    upkeep.MARK: "true",
    KEEP_MS: str(upkeep.RETENTION_SECONDS * 1000),
    "write.metadata.delete-after-commit.enabled": "true",
    "write.metadata.previous-versions-max": "10",
}
# Earlier releases did not mark their tables, but gave them these properties.
_BEFORE_MARKS = {KEEP_COUNT: "100", KEEP_MS: "60000"}
_CONFLICTS = (exceptions.CommitFailedException, exceptions.TableAlreadyExistsError)
_UNAVAILABLE = (
    exceptions.CommitStateUnknownException,
    exceptions.ServerError,
    exceptions.ServiceUnavailableError,
    exceptions.TooManyRequestsError,
    exceptions.AuthorizationExpiredError,
)
# These names match the network errors of requests, botocore and SQLAlchemy.
_UNREACHABLE = re.compile("Connect(ion|Timeout)|Timeout|OperationalError")


def is_transient(error: Exception) -> bool:
    is_unreachable = bool(_UNREACHABLE.search(type(error).__name__))
    return isinstance(error, _UNAVAILABLE) or is_unreachable or folder.is_transient(error)


def connect(endpoint: Endpoint, check_stopped: Callable[[], None]) -> contextlib.AbstractContextManager[Catalog | None]:
    """The tables of a task share their catalog. In a local folder, each table is a catalog of its own."""
    return _load_catalog(endpoint) if "://" in endpoint.url else contextlib.nullcontext()


@contextlib.contextmanager
def open_target(destination: Destination) -> Iterator[DriverTarget]:
    folder.require_one_task(destination)
    with _table(destination) as target:
        target.check()
        yield target


def reset_target(destination: Destination) -> None:
    """Empties a table that the sink maintains, gives it the destination's columns, and forgets its offsets."""
    with _table(destination) as target:
        target.reset()


def read_target(endpoint: Endpoint) -> Iterator[Any]:
    """Arrow batches with the rows of its current snapshot. pyiceberg's own reader would hold all files in memory."""
    catalog, name = _catalog(endpoint)
    with catalog:
        try:
            table = catalog.load_table(name)
        except exceptions.NoSuchTableError, exceptions.NoSuchNamespaceError:
            return
        scan = table.scan()
        reader = ArrowScan(table.metadata, table.io, scan.projection(), scan.row_filter)
        for task in scan.plan_files():
            yield from reader.to_record_batches([task])


@contextlib.contextmanager
def _table(destination: Destination) -> Iterator[_Iceberg]:
    if destination.connection is not None:
        yield _Iceberg(destination.connection, _name(destination.endpoint), destination)
        return
    catalog, name = _catalog(destination.endpoint)
    with catalog:
        yield _Iceberg(catalog, name, destination)


@contextlib.contextmanager
def _conflicts() -> Iterator[None]:
    try:
        yield
    except _CONFLICTS as error:
        raise Unavailable("another writer has changed the table during this step") from error


def _catalog(endpoint: Endpoint) -> tuple[Catalog, tuple[str, ...]]:
    if "://" not in endpoint.url:
        return _FolderCatalog(folder.Folder(endpoint)), ("folder", "table")
    name = _name(endpoint)
    return _load_catalog(endpoint), name


def _parts(endpoint: Endpoint, count_min: int) -> list[str]:
    """The catalog, the namespace and perhaps the table."""
    found = re.fullmatch(r"catalog://([\w-]+(?:/[^/?]+)+)/?", endpoint.url)
    if found is None or found[1].count("/") + 1 < count_min:
        raise Paused(
            "an Iceberg table is in a local folder, or in a catalog: iceberg+catalog://CATALOG/NAMESPACE/TABLE, "
            "without TABLE for many topics. A table in a bucket needs a catalog to order its commits, whose warehouse "
            "is that bucket"
        )
    return found[1].split("/")


def _name(endpoint: Endpoint) -> tuple[str, ...]:
    return tuple(_parts(endpoint, 3)[1:])


def _load_catalog(endpoint: Endpoint) -> Catalog:
    name = _parts(endpoint, 2)[0]
    if not (settings := Config().get_catalog_config(name)):
        variable = f"PYICEBERG_CATALOG__{name.upper().replace('-', '_')}__URI"
        raise Paused(f"pyiceberg has no catalog {name}; add it to ~/.pyiceberg.yaml, or set {variable}")
    s3: dict[str, Any] = {f"s3.{name}": value for name, value in folder.s3_settings().items()}
    properties: dict[str, Any] = s3 | settings
    return load_catalog(name, **properties)


def _create_namespace(catalog: Catalog, namespace: tuple[str, ...]) -> None:
    if catalog.namespace_exists(namespace):
        return
    try:
        catalog.create_namespace_if_not_exists(namespace)
    except Exception:
        # A SQL catalog passes on its database's error if another task has just created the namespace.
        if not catalog.namespace_exists(namespace):
            raise


def _offsets(table: Table | None) -> dict[str, int]:
    """A rollback does not take back a property, and snapshots expire. So the offsets are in both."""
    if table is None:
        return {}
    ancestors = ancestors_of(table.current_snapshot(), table.metadata)
    found = next(filter(None, map(offsets_in, ancestors)), None)
    if found is None:
        found = table.properties.get(OFFSETS, "{}")
        if found in map(offsets_in, table.snapshots()):
            raise Paused(
                "the table was replaced, or rolled back to a snapshot without offsets, so the sink cannot tell which "
                f"rows it has. If it has none from this topic, remove its property {OFFSETS}, then RESUME"
            )
    return dict(json.loads(found))


class _Iceberg:
    def __init__(self, catalog: Catalog, name: tuple[str, ...], destination: Destination) -> None:
        self._catalog, self._name, self._destination = catalog, name, destination
        self._upkeep = upkeep.Upkeep(destination)
        changes = (Column("_deleted", "BOOLEAN"), Column("_offset", "BIGINT")) if destination.key else ()
        self._columns = (*destination.columns, *changes)

    def check(self) -> None:
        if (table := self._load()) is not None:
            fit = columns.Fit(columns.ICEBERG, self._columns, table.schema().as_arrow())
            if self._destination.is_new and not _offsets(table):
                fit.refuse_narrower()

    def _load(self) -> Table | None:
        try:
            table = self._catalog.load_table(self._name)
        except exceptions.NoSuchTableError, exceptions.NoSuchNamespaceError:
            return None
        if isinstance(self._catalog, _FolderCatalog) and not self._catalog.is_home_of(table):
            # New files would go to the original location, too, where the original table's vacuum would delete them.
            raise Paused(
                f"{self._destination.endpoint.location} was copied or moved from {table.location()}, and its metadata "
                "names the files there. Move it back, or choose an empty folder"
            )
        return table

    def offsets(self) -> Mapping[str, int]:
        return _offsets(self._load())

    def commit(self, rows: ResultTable, step: Step) -> None:
        table = self._load()
        step.check(before := _offsets(table))
        fit = columns.Fit(columns.ICEBERG, zip(rows.columns, rows.types), table and table.schema().as_arrow())
        data, offsets = fit.arrow(rows), {OFFSETS: json.dumps({**before, **step.ends})}
        with _conflicts():
            if table is None:
                _create_namespace(self._catalog, self._name[:-1])
                settings = _OWN_TABLE if self._upkeep.marks_new_table else {}
                table, fit.changed = self._catalog.create_table(self._name, data.schema, properties=settings), []
                # Check again, because the catalog may have loaded the table after another writer's first step.
                step.check(_offsets(table))
            with _transaction(table, iceberg_upkeep.without_bounds(data)) as transaction:
                if fit.changed:
                    self._change_columns(table, transaction, fit, {OFFSETS: json.dumps(before)})
                transaction.set_properties(offsets)
                _append(transaction, table.io, data, offsets)
        self._upkeep.note_step()

    def _change_columns(
        self, table: Table, transaction: Transaction, fit: columns.Fit, offsets: dict[str, str]
    ) -> None:
        """Iceberg promotes few types. For the others, the column is replaced and all rows are written again."""
        wanted = fit.empty().select(fit.changed).schema
        try:
            with transaction.update_schema() as update:
                update.union_by_name(wanted)
            return
        except exceptions.ValidationError, exceptions.ResolveError:
            if not fit.narrower:
                raise
        need = "column {} must change from {} to {}, which rewrites the table".format(*fit.narrower[-1])
        self._upkeep.require_own(table.properties, need)
        if obstacle := iceberg_upkeep.obstacle(table):
            raise Paused(f"{need}, but that has {obstacle}. Rename the column in the table, and RESUME")
        files, had = [task.file for task in table.scan().plan_files()], table.schema().as_arrow().names
        with transaction.update_snapshot(offsets).delete() as deletion:
            deletion.delete_by_predicate(AlwaysTrue())
        with transaction.update_schema() as update:
            for name in set(had) & set(fit.changed):
                update.delete_column((name,))
        with transaction.update_schema() as update:
            update.union_by_name(wanted)
        with transaction.update_schema() as update:
            for name in reversed(had):
                update.move_first((name,))
        metadata = transaction.table_metadata
        with transaction.update_snapshot(offsets).fast_append() as snapshot:
            for rows in iceberg_upkeep.read(table, files):
                data = fit.widened(rows).cast(metadata.schema().as_arrow())
                snapshot.append_data_file(iceberg_upkeep.write_file(table.io, metadata, data))

    def reset(self) -> None:
        if (table := self._load()) is None:
            return
        self._upkeep.require_own(table.properties, "all rows of the table must be replaced")
        self._destination.claim()
        empty, offsets = columns.Fit(columns.ICEBERG, self._columns).empty(), {OFFSETS: "{}"}
        had = columns.Fit(columns.ICEBERG, (), table.schema().as_arrow()).columns
        wanted = columns.Fit(columns.ICEBERG, (), empty.schema).columns
        with _conflicts(), _transaction(table, {}) as transaction:
            with transaction.update_snapshot(offsets).delete() as snapshot:
                snapshot.delete_by_predicate(AlwaysTrue())
            # The other columns keep their ids, so that older snapshots stay readable.
            with transaction.update_schema() as update:
                for name, _ in set(had) - set(wanted):
                    update.delete_column((name,))
            with transaction.update_schema() as update:
                update.union_by_name(empty.select([it.name for it in wanted if it not in had]).schema)
            transaction.set_properties(offsets)
            # An empty table had nothing to delete, so this snapshot makes sure that the offsets are stored.
            transaction.update_snapshot(offsets).fast_append().commit()

    # --- Maintenance

    def maintain(self) -> str | None:
        return self._upkeep.run(self._maintain)

    @_conflicts()
    def _maintain(self) -> Outcome:
        if (table := self._load()) is None:
            return Outcome()
        if not self._upkeep.may_change(table.properties):
            return self._upkeep.not_maintained()
        if self._upkeep.must_mark(table.properties):
            _mark(table)
        # This raises after a rollback, so that the snapshots that prove the rollback do not expire.
        _offsets(table)
        return upkeep.both(lambda: iceberg_upkeep.vacuum(table), lambda: self._compact(table))

    def _compact(self, table: Table) -> Outcome:
        if obstacle := iceberg_upkeep.obstacle(table):
            return Outcome(warning=f"{self._destination.endpoint.location} has {obstacle}, so it is not compacted")
        return Outcome(iceberg_upkeep.compact(table, {OFFSETS: json.dumps(_offsets(table))}))


def _mark(table: Table) -> None:
    """The table keeps its own retention."""
    has, transaction = dict(table.properties), table.transaction()
    if OFFSETS in has and _BEFORE_MARKS.items() <= has.items():
        transaction.remove_properties(KEEP_COUNT)
        del has[KEEP_MS]
    transaction.set_properties({name: it for name, it in _OWN_TABLE.items() if name not in has or name == upkeep.MARK})
    transaction.commit_transaction()


def _transaction(table: Table, settings: Mapping[str, str]) -> Transaction:
    """Its settings are for this commit only. A retry would append a zombie's rows after its successor's.

    pyiceberg copies the metadata about twenty times in a commit. So it gets only the snapshot that the commit follows.
    """
    settings = {
        "commit.manifest-merge.enabled": "true",
        **table.properties,
        **settings,
        "commit.retry.num-retries": "0",
    }
    snapshots = [it for it in table.snapshots() if it.snapshot_id == table.metadata.current_snapshot_id]
    table.metadata = table.metadata.model_copy(
        update={"properties": settings, "snapshots": snapshots, "snapshot_log": []}
    )
    return table.transaction()


def _append(transaction: Transaction, io: FileIO, data: Any, summary: dict[str, str]) -> None:
    metadata = transaction.table_metadata
    data = data.cast(metadata.schema().as_arrow())
    nested = [it.name for it in data.schema if re.search("(list|map)<.*struct<", str(it.type))]
    if not nested:
        transaction.append(data, summary)
        return
    # pyiceberg would write a NULL list or map of structs as an empty one.
    if not metadata.spec().is_unpartitioned():
        raise Paused(f"column {nested[0]} has structs in a list or a map, so its Iceberg table cannot be partitioned")
    with transaction.update_snapshot(summary).merge_append() as snapshot:
        snapshot.append_data_file(iceberg_upkeep.write_file(io, metadata, data))


def _local_path(location: str) -> str:
    """Spark writes file:/path."""
    return re.sub("^file:(//)?", "", location)


class _FolderCatalog(NoopCatalog):
    """One table in the layout of Iceberg's HadoopTables, which Spark, DuckDB and pyiceberg read by its path.

    A commit creates metadata/vN.metadata.json with a hard link, which fails if another writer has taken that number.
    """

    def __init__(self, place: folder.Folder) -> None:
        super().__init__("folder")
        self._root, self._metadata = place.path, pathlib.Path(place.path, "metadata")
        # This is the newest metadata version that the catalog has seen.
        self._version = 0
        if not self._newest():
            place.require_empty(
                "They are not an Iceberg table of this kind, so choose an empty folder", but="metadata/v"
            )

    def _newest(self, hinted: int = 0) -> int:
        """It lists the folder only at first, or if it has lost track. That has two files for each retained commit."""
        version = max(self._version, hinted)
        if not (self._version and self._path(version).exists()):
            found = (re.fullmatch(r"v(\d+)\.metadata\.json", path.name) for path in self._metadata.glob("v*"))
            version = max((int(it[1]) for it in found if it), default=0)
        while self._path(version + 1).exists():
            version += 1
        self._version = version
        return version

    def is_home_of(self, table: Table) -> bool:
        return os.path.realpath(_local_path(table.location())) == os.path.realpath(self._root)

    def _path(self, version: int) -> pathlib.Path:
        return self._metadata / f"v{version}.metadata.json"

    def _hinted(self) -> int:
        """The newest version. Readers find it by the hint, which a crash or a zombie may have left at an older one."""
        hint = self._metadata / "version-hint.text"
        while True:
            text = hint.read_text() if hint.exists() else ""
            if not (version := self._newest(int(text) if text.isdecimal() else 0)) or text == str(version):
                return version
            with folder.whole_file(str(hint)) as file:
                file.write(str(version).encode())

    def _write(self, version: int, metadata: TableMetadata) -> None:
        try:
            with folder.whole_file(str(self._path(version)), replaces=False) as file:
                file.write(metadata.model_dump_json().encode())
        except FileExistsError as error:
            raise exceptions.CommitFailedException(f"version {version} exists") from error
        self._hinted()

    def namespace_exists(self, namespace: Any) -> bool:
        return True

    def load_table(self, identifier: Any) -> Table:
        if not (version := self._hinted()):
            raise exceptions.NoSuchTableError(self._root)
        path = self._path(version)
        return Table(identifier, TableMetadataUtil.parse_raw(path.read_text("utf-8")), str(path), _Written(), self)

    def create_table(self, identifier: Any, schema: Any, *_: Any, **options: Any) -> Table:
        schema, properties = self._convert_schema_if_needed(schema), dict(options["properties"])
        metadata = new_table_metadata(schema, UNPARTITIONED_PARTITION_SPEC, UNSORTED_SORT_ORDER, self._root, properties)
        self._write(1, metadata)
        return Table(identifier, metadata, str(self._path(1)), _Written(), self)

    def commit_table(self, table: Table, requirements: Any, updates: Any) -> CommitTableResponse:
        current = self.load_table(table.name())
        for requirement in requirements:
            requirement.validate(current.metadata)
        metadata = update_table_metadata(current.metadata, updates, metadata_location=current.metadata_location)
        assert isinstance(table.io, _Written)
        for path in {*table.io.paths, *map(os.path.dirname, table.io.paths), self._root}:
            folder.sync(path)
        version = int(re.findall(r"\d+", current.metadata_location)[-1]) + 1
        self._write(version, metadata)
        return CommitTableResponse.model_construct(metadata=metadata, metadata_location=str(self._path(version)))


class _Written(PyArrowFileIO):
    """Notes the files of a commit, which must be on the disk before the metadata names them."""

    def __init__(self) -> None:
        super().__init__()
        self.paths: list[str] = []

    def new_output(self, location: str) -> Any:
        self.paths.append(_local_path(location))
        return super().new_output(location)
