"""Deletes the data files and the log entries of a Delta table that are past its retention."""

# mypy: disable-error-code="import-not-found,import-untyped"

from __future__ import annotations

import re
import time

from deltalake import DeltaTable

from ottla.connectors.lake.delta_files import version_of
from ottla.connectors.lake.upkeep import RETENTION_SECONDS, WRITE_SECONDS, Files
from ottla.sql.runtime.pipeline import Paused

RETENTION, LOG_RETENTION = "delta.deletedFileRetentionDuration", "delta.logRetentionDuration"
DEFAULT = f"interval {RETENTION_SECONDS // 86_400} days"

_UNITS = {"second": 1, "minute": 60, "hour": 3600, "day": 86_400, "week": 7 * 86_400}


def _seconds(table: DeltaTable, name: str) -> int:
    """deltalake takes its default for a text that it cannot parse, such as Spark's '30 days', and deletes too much."""
    text = table.metadata().configuration.get(name, DEFAULT)
    if not (found := re.fullmatch(rf"interval (\d+) ({'|'.join(_UNITS)})s?", text)):
        raise Paused(f"its property {name} is {text!r}; write it like 'interval 30 days'")
    return int(found[1]) * _UNITS[found[2]]


def vacuum(table: DeltaTable, folder: Files) -> bool:
    """A bounded piece of work. Returns whether more is left.

    deltalake says which files have expired. But it would delete any number at once, and also those of a table in a
    subfolder, and with a short retention those that another writer is about to commit.
    """
    if not folder.is_vacuum_due(min(_seconds(table, RETENTION), _seconds(table, LOG_RETENTION))):
        return False
    version, settled = table.version(), time.time() - WRITE_SECONDS
    times = folder.times()
    removed = set(table.vacuum(dry_run=True))
    partitions = "".join(f"{re.escape(it)}=[^/]*/" for it in table.metadata().partition_columns)
    data_file = re.compile(rf"(_change_data/)?{partitions}(part|cdc)-[^/]*\.parquet")

    def is_dead(path: str) -> bool:
        if (due := version_of(path)) is not None and due <= version:
            return True
        return path in removed or (bool(data_file.fullmatch(path)) and times[path] < settled)

    expired = [path for path in table.vacuum(dry_run=True, full=True) if path in times and is_dead(path)]
    if table.metadata().configuration.get("delta.enableExpiredLogCleanup", "true").lower() == "true":
        table.cleanup_metadata()
    return folder.vacuum(expired, len(times))
