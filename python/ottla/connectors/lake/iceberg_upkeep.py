"""Compacts an Iceberg table, chooses the snapshots to expire, and deletes the files that no snapshot needs.

pyiceberg can only remove snapshots from the metadata. It deletes no data file or manifest, and has no compaction.
"""

# mypy knows the fields of pyiceberg's models only by their names in JSON, such as snapshot-id.
# mypy: disable-error-code="import-not-found,import-untyped,call-arg", allow-subclassing-any

from __future__ import annotations

import itertools
import re
import time
import uuid
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

import pyarrow.parquet
from pyiceberg.io import FileIO
from pyiceberg.io.pyarrow import PyArrowFileIO, parquet_file_to_data_file
from pyiceberg.manifest import (
    DataFile,
    FileFormat,
    ManifestContent,
    ManifestEntry,
    ManifestEntryStatus,
    write_manifest,
    write_manifest_list,
)
from pyiceberg.table import Table, Transaction
from pyiceberg.table.locations import load_location_provider
from pyiceberg.table.metadata import TableMetadata
from pyiceberg.table.refs import MAIN_BRANCH, SnapshotRefType
from pyiceberg.table.snapshots import (
    Operation,
    Snapshot,
    SnapshotSummaryCollector,
    Summary,
    ancestors_of,
    update_snapshot_summaries,
)
from pyiceberg.table.update import (
    AddSnapshotUpdate,
    AssertRefSnapshotId,
    RemoveSnapshotsUpdate,
    SetSnapshotRefUpdate,
    UpdateTableMetadata,
)

from ottla.connectors.files import columns
from ottla.connectors.lake import parquet, upkeep
from ottla.sql.runtime.pipeline import Paused

OFFSETS = "ottla.offsets"  # a property of the table and of each snapshot
KEEP_COUNT, KEEP_MS = "history.expire.min-snapshots-to-keep", "history.expire.max-snapshot-age-ms"

_RECENT, _RECENT_DEFAULT = "ottla.recent-snapshots", 100
_COMPACTED_MAX = 1000  # files at a time
_HEAD_SIZE = 8192  # bytes of a metadata file, among which its table's id is


def offsets_in(snapshot: Snapshot) -> str | None:
    return snapshot.summary.additional_properties.get(OFFSETS) if snapshot.summary else None


def without_bounds(data: Any) -> dict[str, str]:
    """The settings that a commit of these rows needs."""
    return {f"write.metadata.metrics.column.{it}": "counts" for it in columns.with_extreme_times(data)}


def write_file(io: FileIO, metadata: TableMetadata, data: Any) -> DataFile:
    """Unlike pyiceberg's writer, it keeps a NULL list or map of structs apart from an empty one."""
    path = load_location_provider(metadata.location, metadata.properties).new_data_location(f"{uuid.uuid4()}.parquet")
    with io.new_output(path).create() as file:
        pyarrow.parquet.write_table(data, file, compression="zstd", store_decimal_as_integer=True)
    settings = {"properties": metadata.properties | without_bounds(data)}
    return parquet_file_to_data_file(io, metadata.model_copy(update=settings), path)


class _Updates(UpdateTableMetadata["_Updates"]):
    """Its commit fails if the table has had another snapshot since it was loaded, and is never retried."""

    def __init__(self, table: Table, *updates: Any) -> None:
        super().__init__(Transaction(table, autocommit=True))
        self._result = updates, (AssertRefSnapshotId(ref=MAIN_BRANCH, snapshot_id=table.metadata.current_snapshot_id),)

    def _commit(self) -> Any:
        return self._result


# --- Compaction


def obstacle(table: Table) -> str | None:
    """Why the table cannot be compacted."""
    if table.metadata.format_version != 2:
        return f"format version {table.metadata.format_version}"
    if not all(spec.is_unpartitioned() for spec in table.specs().values()):
        return "partitions"
    snapshot = table.current_snapshot()
    manifests = snapshot.manifests(table.io) if snapshot else []
    if any(
        it.content == ManifestContent.DELETES and (it.has_added_files() or it.has_existing_files()) for it in manifests
    ):
        return "delete files"
    return None


def _field_id(field: Any) -> bytes:
    if (id := (field.metadata or {}).get(b"PARQUET:field_id")) is None:
        raise Paused(f"column {field.name} has no field id in one of its data files")
    return bytes(id)


def read(table: Table, files: Iterable[DataFile]) -> Iterator[Any]:
    """The rows of these files, in Arrow tables of a bounded size."""
    schema = table.schema().as_arrow()

    def batches(file: DataFile) -> Iterator[Any]:
        with table.io.new_input(file.file_path).open() as source:
            yield from parquet.read(parquet.open_file(source), schema, _field_id)

    return parquet.chunks(it for file in files for it in batches(file))


def compact(table: Table, summary: Mapping[str, str]) -> bool:
    """Merges a bounded number of small files. Returns whether there were any."""
    if (parent := table.current_snapshot()) is None:
        return False
    entries = {manifest: manifest.fetch_manifest_entry(table.io) for manifest in parent.manifests(table.io)}
    files = [it.data_file for own in entries.values() for it in own if it.data_file.file_format == FileFormat.PARQUET]
    small = upkeep.small_files(files, lambda it: it.file_size_in_bytes)[0][:_COMPACTED_MAX]
    sizes = itertools.accumulate(it.file_size_in_bytes for it in small)
    old = [it for it, size in zip(small, sizes) if size <= upkeep.REWRITE_SIZE_MAX]
    new = [write_file(table.io, table.metadata, it) for it in read(table, old)]
    if len(new) >= len(old):  # rows that compress to nothing may fill the memory before they fill a file
        for file in new:
            table.io.delete(file.file_path)
        return False
    _commit_replacement(table, parent, entries, set(old), new, summary)
    return True


def _commit_replacement(
    table: Table,
    parent: Snapshot,
    entries: Mapping[Any, list[ManifestEntry]],
    old: set[DataFile],
    new: list[DataFile],
    properties: Mapping[str, str],
) -> None:
    """pyiceberg has no snapshot of the kind `replace`, and a streaming reader would fail at its `overwrite`."""
    metadata, places, name = table.metadata, table.location_provider(), uuid.uuid4()
    id, number = metadata.new_snapshot_id(), metadata.next_sequence_number()
    touched = [manifest for manifest, own in entries.items() if any(it.data_file in old for it in own)]
    changes = SnapshotSummaryCollector()
    output = table.io.new_output(places.new_metadata_location(f"{name}-m0.avro"))
    with write_manifest(2, table.spec(), table.schema(), output, id, "deflate") as writer:
        for file in new:
            changes.add_file(file, table.schema())
            writer.add(ManifestEntry.from_args(status=ManifestEntryStatus.ADDED, snapshot_id=id, data_file=file))
        for entry in (it for manifest in touched for it in entries[manifest]):
            if entry.data_file in old:
                changes.remove_file(entry.data_file, table.schema())
                writer.delete(entry)
            else:
                writer.existing(entry)
    path = places.new_metadata_location(f"snap-{id}-0-{name}.avro")
    with write_manifest_list(2, table.io.new_output(path), id, parent.snapshot_id, number, "deflate") as manifests:
        manifests.add_manifests(
            [writer.to_manifest_file(), *(it for it in entries if it not in touched and entries[it])]
        )
    totals = update_snapshot_summaries(Summary(Operation.OVERWRITE, **changes.build(), **properties), parent.summary)
    snapshot = Snapshot(
        snapshot_id=id,
        parent_snapshot_id=parent.snapshot_id,
        sequence_number=number,
        manifest_list=path,
        summary=Summary(Operation.REPLACE, **totals.additional_properties),
        schema_id=metadata.current_schema_id,
    )
    head = SetSnapshotRefUpdate(ref_name=MAIN_BRANCH, type=SnapshotRefType.BRANCH, snapshot_id=id)
    _Updates(table, AddSnapshotUpdate(snapshot=snapshot), head).commit()


# --- Snapshots


def _retention_ms(metadata: TableMetadata) -> int:
    return int(metadata.properties.get(KEEP_MS, upkeep.RETENTION_SECONDS * 1000))


def _expired(metadata: TableMetadata) -> list[Snapshot]:
    """Those past the retention, and most of the sink's older ones, because each commit writes the list of all again."""
    retention, now = _retention_ms(metadata), time.time() * 1000
    newest = sorted(metadata.snapshots, key=lambda it: (it.timestamp_ms, it.sequence_number), reverse=True)
    kept = {it.snapshot_id for it in newest[: int(metadata.properties.get(KEEP_COUNT, 1))]}
    kept |= {ref.snapshot_id for ref in metadata.refs.values()}
    for name, ref in metadata.refs.items():
        if name != MAIN_BRANCH and ref.snapshot_ref_type == SnapshotRefType.BRANCH:
            kept |= {it.snapshot_id for it in ancestors_of(metadata.snapshot_by_id(ref.snapshot_id), metadata)}
    for snapshot in ancestors_of(metadata.current_snapshot(), metadata):  # the offsets are found by way of these
        kept.add(snapshot.snapshot_id)
        if offsets_in(snapshot) is not None:
            break
    recent, period_before, ended = int(metadata.properties.get(_RECENT, _RECENT_DEFAULT)), None, now
    for at, snapshot in enumerate(newest):
        period = snapshot.timestamp_ms * upkeep.PERIODS // max(1, retention)
        # A snapshot serves readers until the next one replaces it, so its retention counts from then.
        if ended > now - retention and (at < recent or period != period_before or offsets_in(snapshot) is None):
            kept.add(snapshot.snapshot_id)
        period_before, ended = period, snapshot.timestamp_ms
    return [it for it in newest if it.snapshot_id not in kept]


# --- Files


def _name(path: str) -> str:
    """Files are compared by name, because one folder has many spellings, such as s3: and s3a:."""
    return path.rpartition("/")[2]


def _needed_by(snapshots: Iterable[Snapshot], io: FileIO, folder: upkeep.Files) -> set[str]:
    snapshots = list(snapshots)
    manifests = {it for own in folder.each(lambda it: it.manifests(io), snapshots) for it in own}
    names = {_name(it.manifest_list) for it in snapshots} | {_name(it.manifest_path) for it in manifests}
    for some in itertools.batched(manifests, 16, strict=False):
        for entries in folder.each(lambda it: it.fetch_manifest_entry(io), some):
            names.update(_name(it.data_file.file_path) for it in entries)
    return names


def vacuum(table: Table) -> bool:
    """Expires snapshots, and deletes a bounded number of files that nothing names. Returns whether more are left."""
    if table.properties.get("gc.enabled", "true").lower() != "true":
        return False
    if expired := _expired(table.metadata):
        _Updates(table, RemoveSnapshotsUpdate(snapshot_ids=[it.snapshot_id for it in expired])).commit()
    io = PyArrowFileIO(table.io.properties)
    scheme, host, root = io.parse_location(table.location(), io.properties)
    folder, retention = upkeep.Files(io.fs_by_scheme(scheme, host), root), _retention_ms(table.metadata) / 1000
    if not folder.is_vacuum_due(retention):
        return False
    now, times = time.time(), folder.times("data") | folder.times("metadata")
    metadata = table.refresh().metadata  # after the listing, so it names each listed file that was committed by then
    needed = _needed_by(metadata.snapshots, table.io, folder) | {_name(table.metadata_location)}
    needed |= {_name(it.metadata_file) for it in metadata.metadata_log}
    needed |= {_name(it.statistics_path) for it in (*metadata.statistics, *metadata.partition_statistics)}
    unnamed = [it for it in times if _name(it) not in needed and it.endswith((".parquet", ".avro", ".metadata.json"))]

    def require_own(path: str) -> None:
        with folder.system.open_input_stream(f"{folder.root}/{path}", "gzip" if ".gz." in path else None) as file:
            found = re.search(rb'"table-uuid"\s*:\s*"([^"]+)"', file.read(_HEAD_SIZE))
        if not found or found[1].decode() != str(metadata.table_uuid):
            raise Paused(f"its folder has {path} of another table, such as a renamed one, so no file is deleted")

    folder.each(require_own, [it for it in unnamed if it.endswith(".json")])
    # No writer is about to commit a file that a snapshot has had.
    committed = _needed_by(expired, table.io, folder) if retention < upkeep.WRITE_SECONDS else set()
    old = [it for it in unnamed if times[it] < now - retention]
    dead = [it for it in old if times[it] < now - upkeep.WRITE_SECONDS or _name(it) in committed]
    return folder.vacuum(dead, len(times))
