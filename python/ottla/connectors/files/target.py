"""A folder of Parquet or JSON lines files. A step names its file, so a repeat replaces it with the same rows."""

# mypy: disable-error-code="import-not-found,import-untyped"

from __future__ import annotations

import contextlib
import glob
import os
import secrets
from collections.abc import Iterator
from typing import Any

import pyarrow
import pyarrow.parquet

from ottla.connectors.endpoint import Endpoint
from ottla.connectors.files import columns
from ottla.connectors.files.folder import Folder, sync, whole_file
from ottla.connectors.files.folder import is_transient as is_transient
from ottla.connectors.target import Destination, DriverTarget, Step
from ottla.sql.database import literal, quote
from ottla.sql.model import SECOND
from ottla.sql.rows import ResultTable
from ottla.sql.runtime.pipeline import Paused
from ottla.sql.serialization import json_values

COMMIT = 60 * SECOND
MERGES = False
# A reset cannot be undone: the files hold the history of the changes, and there is no earlier version to restore.
RESET_IS_FINAL = True


def open_target(destination: Destination) -> contextlib.AbstractContextManager[DriverTarget]:
    folder = Folder(destination.endpoint)
    if destination.is_new:
        advice = "A new sink cannot tell which rows they have, so choose an empty folder"
        folder.require_empty(advice, but=f"{destination.connector.id}-")
    last = destination.step_id(destination.step_count)
    for name in folder.files():
        if name.startswith(last.rpartition("-")[0] + "-") and name.partition(".")[0] > last:
            raise Paused(
                f"{folder.name} has {name}, from a step that this cluster does not know, as after a restore. The sink "
                f"will write those rows again, so delete this task's files after {last}, then RESUME"
            )
    return contextlib.nullcontext(_Files(folder, destination.endpoint.system))


def reset_target(destination: Destination) -> None:
    """Deletes only the steps that this task knows, so a zombie cannot delete those of its successor."""
    folder, last = Folder(destination.endpoint), destination.step_id(destination.step_count)
    folder.require_empty("This sink has not written them, so delete them yourself", but=f"{destination.connector.id}-")
    for name in folder.files():
        if name.partition(".")[0] <= last:
            destination.check_stopped()
            folder.system.delete_file(f"{folder.path}/{name}")
    if folder.is_local and os.path.isdir(folder.path):
        sync(folder.path)


def open_files(endpoint: Endpoint) -> Iterator[Any]:
    folder = Folder(endpoint)
    for info in folder.files().values():
        with folder.system.open_input_file(info.path) as file:
            yield file


def read_target(endpoint: Endpoint) -> Iterator[Any]:
    """Arrow batches with the rows of a folder of Parquet files."""
    for file in open_files(endpoint):
        yield from pyarrow.parquet.ParquetFile(file).iter_batches()


class _Files:
    def __init__(self, folder: Folder, format: str) -> None:
        self._folder, self._format = folder, format
        self._may_repeat = True

    def offsets(self) -> None:
        return None

    def commit(self, rows: ResultTable, step: Step) -> None:
        typed = list(zip(map(quote, rows.columns), rows.types))
        if self._format == "parquet":
            items = ", ".join(f"{name}::{columns.stored(columns.PARQUET, type)} AS {name}" for name, type in typed)
            options = "FORMAT parquet, COMPRESSION zstd"
        else:
            texts = [json_values.write(type, name, "json") for name, type in typed]
            items = json_values.write_object(list(zip(rows.columns, texts)))
            if any("JSON" in type for type in rows.types):
                # A JSON value keeps the line breaks between its tokens, but each row must be one line.
                items = f"replace(replace({items}, chr(10), ' '), chr(13), ' ')"
            options = "FORMAT csv, HEADER false, QUOTE '', ESCAPE ''"
        local = f"{rows.store.directory}/step"
        columns.refusing(rows, items, lambda db, select: db.execute(f"COPY ({select}) TO {literal(local)} ({options})"))
        with pyarrow.memory_map(local) as file:
            self._put(f"{step.id}.{self._format}", file.read_buffer())
        os.remove(local)

    def _put(self, name: str, data: pyarrow.Buffer) -> None:
        folder, system = self._folder.path, self._folder.system
        if self._folder.is_local:
            for left in glob.glob(glob.escape(f"{folder}/.{name}.") + "*.tmp") if self._may_repeat else ():
                # A task that was killed while it wrote this step has left this temporary file.
                with contextlib.suppress(FileNotFoundError):
                    os.remove(left)
            self._may_repeat = False
            with whole_file(f"{folder}/{name}") as file:
                file.write(data)
            return
        # Writing in place is not atomic in Azure, where opening a blob empties it.
        is_atomic = system.type_name != "abfs"
        path = f"{folder}/{name}" if is_atomic else f"{folder}/.{name}.{secrets.token_hex(8)}.tmp"
        with system.open_output_stream(path, compression=None) as file:
            # The data is written in one call, because closing the file after an error would publish the first part.
            file.write(data)
        if not is_atomic:
            system.copy_file(path, f"{folder}/{name}")
            system.delete_file(path)
