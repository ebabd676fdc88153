"""The file source: it copies each file of a folder into a stream once, in the order of their names."""

from __future__ import annotations

import base64
import contextlib
import dataclasses
import difflib
import hashlib
import os
import re
from typing import Any

from ottla._common.clock import monotonic
from ottla.connectors import output
from ottla.connectors.endpoint import Endpoint, Unavailable
from ottla.connectors.files import reading
from ottla.connectors.files.folder import Folder
from ottla.connectors.files.folder import is_transient as is_transient
from ottla.connectors.files.written import File, Place, Written
from ottla.connectors.run import Run
from ottla.sql import database
from ottla.sql.database import literal, quote, quote_if_needed
from ottla.sql.model import INTERNAL_COLUMNS, Column, later
from ottla.sql.runtime.catalog import Catalog, Connector, as_json, typed
from ottla.sql.runtime.feed import Link
from ottla.sql.runtime.pipeline import Paused

FILES_MAX = 20_000  # the position is one record, with 24 bytes for each file
_COLUMNS_MAX = 1000
_NAME_SIZE, _STAMP_SIZE = 16, 8  # characters of a hash
_LIST_SECONDS = {True: 1, False: 10}  # on a disk and in a bucket
_STEP_SECONDS = 1  # for which it gathers small files
_TICK_SECONDS = 0.05
_PACKED = r"(\.(gz|bz2|zst))?$"
_ENDINGS = {"parquet": r"(?i)\.parquet$", "csv": r"\.(?i:csv)" + _PACKED, "jsonl": r"\.(?i:jsonl?|ndjson)" + _PACKED}


@dataclasses.dataclass(frozen=True)
class _Position:
    owned: output.Owned
    done: str  # for each finished file that still exists: the hash of its name, and that of its size and time
    file: str  # the same for the present file, or nothing
    row: int  # the rows of that file that are written
    is_empty: bool = False  # the folder had no file at the last look
    topic_id: str = later("")  # in the cluster where it last ran, if that has a copy of the owned topic
    unseen: tuple[str, ...] = later(())  # the columns that its options name, but that no file has had


def check(link: Link, catalog: Catalog, connector: Connector, endpoint: Endpoint) -> list[str]:
    if output.is_new(catalog, connector, topic := connector.tables[0].topic):
        output.check_unused(link, catalog, topic, "stream")
    return _list(Folder(endpoint), endpoint.system)[1]


def drop(connector: Connector, endpoint: Endpoint) -> None:
    """The files stay."""


def follow(run: Run) -> None:
    with database.connect(directory=str(run.directory)) as db:
        _Source(run, db).follow()


def _hash(text: str, size: int) -> str:
    return base64.b64encode(hashlib.sha256(os.fsencode(text)).digest())[:size].decode()


def _list(folder: Folder, format: str) -> tuple[dict[str, Any], list[str]]:
    """The files of this format, and a warning about others. The URL may also name one file."""
    if (own := folder.system.get_file_info(folder.path)).is_file:
        return {own.base_name: own}, []
    if folder.is_local and not os.path.isdir(folder.path):  # perhaps it is not mounted, so nothing may be forgotten
        raise Unavailable(f"there is no file or folder {folder.path}")
    found = folder.files()
    files = {name: info for name, info in found.items() if re.search(_ENDINGS[format], name)}
    if len(files) > FILES_MAX:
        raise Paused(
            f"{folder.name} has {len(files)} files, but a source can remember at most {FILES_MAX}. Move away those "
            "that it has copied, or use a source for each subfolder"
        )
    others = [name for name in found if name not in files]
    warnings = [f"it leaves out files that do not end in .{format}, such as {name}" for name in others[:1]]
    if partitioned := next((name for name in files if "=" in name.rpartition("/")[0]), None):
        warnings.append(f"the values in a path such as {partitioned} do not become columns")
    return files, warnings


class _Source:
    def __init__(self, run: Run, db: database.Connection) -> None:
        self._run, self._db, self._folder = run, db, Folder(run.endpoint)
        [self._table] = run.connector.tables
        position = run.position and typed(_Position, run.position)
        deletion = output.deletion(run.catalog, self._table.topic, "stream")
        again = f"DROP CONNECTOR {quote_if_needed(run.connector.name)}; {deletion}"
        self._output = output.Output(run, self._table.topic, "stream", position and position.owned, again)
        is_free = run.connector.options.value_format is None and self._output.relation is None
        if position is None and is_free and run.endpoint.system != "parquet":  # Avro promotes no long to a decimal
            self._output.owned = dataclasses.replace(self._output.owned, value_format="json")
        position = position or _Position(self._output.owned, "", "", 0, topic_id=self._output.id)
        self._done = dict(re.findall(f"(.{{{_NAME_SIZE}}})(.{{{_STAMP_SIZE}}})", position.done))
        self._file, self._row = position.file, position.row
        self._is_empty, self._unseen = position.is_empty, position.unseen
        self._topic_id = position.topic_id or position.owned.topic_id
        self._written: Written | None = None
        self._columns: tuple[Column, ...] = ()  # of the table _rows, which has the rows of the next step
        self._count = self._size = 0
        self._seen: set[str] = set()  # the names of columns, in lower case
        self._committed = monotonic()
        self._progress: dict[str, Any] = {}

    def follow(self) -> None:
        run = self._run
        while True:
            request = run.request()
            files, warnings = _list(self._folder, run.endpoint.system)
            run.warn("folder", "; ".join(warnings))
            new = self._new(files)
            if self._topic_id != self._output.id:
                new = self._begin_repair(files, new)
            for at, name in enumerate(new):
                self._progress = {"lag": len(new) - at, "progress": f"{name}, file {at + 1} of {len(new)}"}
                self._copy(name, files[name])
            self._progress = {"lag": 0, "progress": None}
            if self._written is not None:
                self._written.close()
                self._written, self._topic_id = None, self._output.id  # so a crash before this repeats the repair
            named = self._table.columns if self._seen else self._table.columns.intersection(self._unseen)
            self._unseen = tuple(sorted(it for it in named if it.lower() not in self._seen))
            self._commit()
            unseen = ", ".join(self._unseen)
            run.warn("options", unseen and f"its options name the column {unseen}, which no file has had")
            run.report(**self._progress)
            if request is not None:
                run.answer(request)
            due = monotonic() + _LIST_SECONDS[self._folder.is_local]
            while run.request() is None and monotonic() < due:
                run.sleep(_TICK_SECONDS)

    def _stamp(self, info: Any) -> str:
        """A bucket gives fractions of a second only in a listing."""
        time = info.mtime_ns if self._folder.is_local else (info.mtime_ns or 0) // 10**9
        return _hash(f"{info.size} {time}", _STAMP_SIZE)

    def _changed(self, name: str) -> Paused:
        return Paused(
            f"{name} has changed after its rows were read; a file must appear whole, as by a rename. Remove it and "
            "RESUME. Under a new name, all of it would be copied again"
        )

    def _new(self, files: dict[str, Any]) -> list[str]:
        """The files to copy, beginning with the unfinished one. It forgets those that are gone."""
        names = {_hash(name, _NAME_SIZE): name for name in files}
        present = self._file[:_NAME_SIZE]
        if self._is_empty and files:  # a disk that was not mounted comes back with the same files
            self._done = {
                key: it for key, it in self._done.items() if key in names and it == self._stamp(files[names[key]])
            }
        self._is_empty = not files
        if self._is_empty and not present:
            return []
        for key, stamp in (self._done | {present: self._file[_NAME_SIZE:]}).items():
            if key in names and stamp != self._stamp(files[names[key]]):
                raise self._changed(names[key])
        self._done = {key: stamp for key, stamp in self._done.items() if key in names}
        if present and present not in names:
            self._run.warn("removed", f"a file was removed when only {self._row} of its rows were copied")
            self._file, self._row = "", 0
        return [names[key] for key in sorted(names, key=lambda key: key != present) if key not in self._done]

    def _begin_repair(self, files: dict[str, Any], new: list[str]) -> list[str]:
        """Goes back to the first row that retention has kept, and returns the files to copy from there."""
        topic, names = self._table.topic, {_hash(name, _NAME_SIZE): name for name in files}
        warning = (
            f"topic {topic} was mirrored or restored, so it writes the rows that the topic lacks. It cannot do that "
            "for files that were removed"
        )
        self._run.warn("repair", warning)
        if not files:  # a disk may not be mounted yet
            return new
        self._run.report(progress=f"comparing topic {topic} with the files")
        order = [File(name, self._stamp(files[name])) for name in (*(names[key] for key in self._done), *new)]
        self._written = Written(self._run, self._db, topic, order)
        arrived, kept = self._written.bounds()
        reached = Place(len(self._done), 0 if self._file[:_NAME_SIZE] in self._done else self._row)
        if arrived < min(kept, reached):
            since, until = order[arrived.file].name, order[min(kept.file, reached.file, len(order) - 1)].name
            self._run.warn(
                "repair",
                f"{warning}, nor for those from {since} to {until}, as the topic has deleted old records. If it lacks "
                "the rows of one, give that file a new name",
            )
        first = min(kept, reached)  # `arrived` knows neither dead letters nor the holes of an unfinished repair
        left = order[first.file :]
        self._file, self._row = (_hash(left[0].name, _NAME_SIZE) + left[0].stamp, first.row) if left else ("", 0)
        return [file.name for file in left]

    def _copy(self, name: str, info: Any) -> None:
        key, stamp, system = _hash(name, _NAME_SIZE), self._stamp(info), self._folder.system
        batches = reading.batches(self._db, system, info.path, self._run.endpoint.system, self._row, self._wanted)
        with contextlib.closing(batches):
            while True:
                try:
                    batch = next(batches, None)
                except Exception as error:
                    self._commit()  # so the files before this one are copied
                    if isinstance(error, FileNotFoundError) or is_transient(error):
                        raise Unavailable(f"{name}: {error}") from None
                    raise Paused(f"{name} cannot be read: {error}. Fix that or remove the file, and RESUME") from None
                if (now := system.get_file_info(info.path)).is_file and self._stamp(now) != stamp:
                    raise self._changed(name) if self._row else Unavailable(f"{name} is still being written")
                if batch is None:
                    break
                self._add(File(name, stamp), batch)
                self._file, self._row = key + stamp, self._row + batch.rows
                is_full = self._count >= reading.ROWS_MAX or self._size >= reading.SIZE_MAX
                if is_full or monotonic() - self._committed > _STEP_SECONDS:
                    self._commit()
        self._done[key], self._file, self._row = stamp, "", 0

    def _wanted(self, names: list[str]) -> dict[str, reading.Want]:
        """Names ignore case, unless an option has the exact one."""

        def option(values: Any, name: str) -> Any:
            return values.get(name, values.get(name.lower()))

        table, relation = self._table, self._output.relation
        declared = {column.name.lower(): column for column in (relation.columns if relation else ())}
        wants: dict[str, reading.Want] = {}
        taken: set[str] = set()
        valid = "[A-Za-z_][A-Za-z0-9_]*" if self._output.owned.value_format == "avro" else r"[^\0\ud800-\udfff]+"
        if len(declared.keys() | map(str.lower, names)) > _COLUMNS_MAX:
            raise Paused(f"with it, the stream would have more than {_COLUMNS_MAX} columns")
        self._seen.update(map(str.lower, names))
        if len(set(names)) < len(names):
            raise Paused(f"it has two columns named {next(it for it in names if names.count(it) > 1)!r}")
        lowered = {name.lower(): name for name in names if not option(dict.fromkeys(table.exclude, True), name)}
        for name in (it for it in table.exclude if it.lower() not in self._seen):  # a typo would publish a secret
            for close in difflib.get_close_matches(name.lower(), lowered, 1, 0.85):
                raise Paused(f"exclude names {name}, but the file has only the column {lowered[close]}")
        for name in names:
            if option(dict.fromkeys(table.exclude, True), name):
                continue
            new, fixed = option(table.rename, name) or name, option(dict(table.types), name)
            if not re.fullmatch(valid, new) or new.lower() in taken or new.lower() in (*INTERNAL_COLUMNS, "_row"):
                raise Paused(f"a column cannot be named {new!r}; set rename = '{quote(name)} AS other'")
            taken.add(new.lower())
            new, type = declared.get(new.lower(), (new, None))
            wants[name] = reading.Want(new, fixed or type, fixed is not None)
        return wants

    def _add(self, file: File, batch: reading.Batch) -> None:
        db, relation, name = self._db, self._output.relation, file.name
        if relation is None and not batch.columns:
            raise Paused(f"{name} has no values from which to infer columns; declare the stream, or remove the file")
        if not self._columns or not set(batch.columns) <= set(self._columns):
            self._commit()
            self._columns = self._output.declare(batch.columns).columns
            own = ", ".join(f"{quote(name)} {type}" for name, type in self._columns)
            more = f"_problem VARCHAR, {output.ORIGINAL} VARCHAR, _row BIGINT, _key VARCHAR"
            db.execute(f"CREATE OR REPLACE TABLE _rows ({own}, {more})")
        number = f"_row + {self._row + 1}"
        original = "NULL" if self._table.exclude else output.ORIGINAL  # it may have the excluded columns
        is_missing = "true"
        if self._written is not None:
            is_missing = self._written.lacks(file, f"read.{number}", self._row + 1, self._row + batch.rows)
        db.execute(
            f"""INSERT INTO _rows BY NAME SELECT * REPLACE ({number} AS _row, {original} AS {output.ORIGINAL},
              'row ' || {number} || {literal(f" of {name}: ")} || _problem AS _problem),
              {literal(file.stamp + name)} AS _key
            FROM ({batch.select}) AS read WHERE {is_missing} ORDER BY _row"""
        )
        self._count, self._size = self._count + batch.rows, self._size + batch.size

    def _commit(self) -> None:
        self._run.link.check()
        done = "".join(map("".join, self._done.items()))
        owned = self._output.owned
        topic_id = "" if self._topic_id == owned.topic_id else self._topic_id
        position = as_json(_Position(owned, done, self._file, self._row, self._is_empty, topic_id, self._unseen))
        if position != self._run.position:
            file, stamp = f"_key[{_STAMP_SIZE + 1}:]", f"_key[:{_STAMP_SIZE}]"
            headers = output.headers("ottla", file=file, row="_row::VARCHAR", stamp=stamp)
            items = f"* EXCLUDE (_key), false AS _deleted, now() AS _timestamp, {headers} AS {output.HEADERS}"
            with self._run.commit(position) as out:
                if self._count:
                    try:
                        self._output.send(out, self._db, f"SELECT {items} FROM _rows")
                    except output.BadRow as error:
                        raise Paused(f"{error}. Fix or remove the file, or set on_error = 'dead_letter'") from None
                    self._db.execute("DELETE FROM _rows")
            self._run.report(**self._progress)
        self._count, self._size, self._committed = 0, 0, monotonic()
