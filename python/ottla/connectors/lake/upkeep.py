"""Which tables a sink maintains, when it does so, and how it deletes files."""

# mypy: disable-error-code="import-not-found,import-untyped"

from __future__ import annotations

import concurrent.futures
import contextlib
import math
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

import pyarrow.fs

from ottla._common.clock import monotonic
from ottla.connectors.endpoint import Unavailable
from ottla.connectors.target import Destination
from ottla.sql.runtime.pipeline import Paused

MARK = "ottla.maintain"  # a property of the table
RETENTION_SECONDS = 7 * 86_400
PERIODS = 28  # in a retention. Each has one vacuum, and Iceberg keeps one snapshot of each
WRITE_SECONDS = 3600  # a younger file that the table does not name may belong to a commit that is still to come
REWRITE_SIZE_MAX = 16 << 20  # bytes of files that one compaction reads, unless a single file has more

_OPT_IN = "run the sink with --maintain, or with the option maintain = true"
_CHECK_STEPS, _CHECK_SECONDS = 8, 3600
_RETRY_SECONDS = 60
_TURN_SECONDS = 2  # after this time, a call begins no more work
_DELETES_MAX = 2000  # files at a time, unless the folder is large
_REQUESTS_MAX = 8  # to a bucket at the same time
_SMALL_SIZES, _SMALL_COUNT = (256 << 10, 8 << 20), 16
_VACUUMED = "_ottla_vacuumed"  # an empty file in the table's folder


class Outcome(NamedTuple):
    """Of one bounded piece of maintenance."""

    has_more: bool = False
    warning: str | None = None


class Upkeep:
    """Decides whether a sink maintains its table, and when. It keeps nothing of the table in memory."""

    def __init__(self, destination: Destination) -> None:
        self._name, self._option = destination.endpoint.location, destination.connector.options.maintain
        self._steps, self._due = 0, -math.inf
        self._warning: str | None = None

    def may_change(self, properties: Mapping[str, str]) -> bool:
        return is_marked(properties) if self._option is None else self._option

    def must_mark(self, properties: Mapping[str, str]) -> bool:
        return bool(self._option) and not is_marked(properties)

    @property
    def marks_new_table(self) -> bool:
        return self._option is not False

    def require_own(self, properties: Mapping[str, str], need: str) -> None:
        if not self.may_change(properties):
            raise Paused(f"{need}, but the sink does not maintain {self._name}. To allow that, {_OPT_IN}")

    def not_maintained(self) -> Outcome:
        if self._option is False:
            return Outcome()
        return Outcome(
            warning=f"{self._name} lacks the property {MARK}, so it is neither compacted nor vacuumed. To have that "
            f"done, {_OPT_IN}. If you maintain it yourself, use --no-maintain or maintain = false"
        )

    def note_step(self, *, is_urgent: bool = False) -> None:
        self._steps += _CHECK_STEPS if is_urgent else 1

    def run(self, work: Callable[[], Outcome]) -> str | None:
        """Calls `work` if it is due, and returns the present warning. A failure is only a warning."""
        began = monotonic()
        if began < self._due and self._steps < _CHECK_STEPS:
            return self._warning
        self._steps = 0
        try:
            while (outcome := work()).has_more and monotonic() < began + _TURN_SECONDS:
                pass
            self._warning, pause = outcome.warning, 0 if outcome.has_more else _CHECK_SECONDS
        except Unavailable:  # another writer came first, which is no failure
            pause = _RETRY_SECONDS
        except KeyboardInterrupt, SystemExit:
            raise
        except BaseException as error:  # a panic of Rust is no Exception
            reason = error if isinstance(error, Paused) else f"{type(error).__name__}: {error}"
            self._warning = f"the maintenance of {self._name} has failed, and will be tried again: {reason}"
            pause = _RETRY_SECONDS
        self._due = monotonic() + pause
        return self._warning


def both(vacuum: Callable[[], bool], compact: Callable[[], Outcome]) -> Outcome:
    """Neither the failure nor the backlog of one keeps the other from its work."""
    try:
        has_more = vacuum()
    finally:
        outcome = compact()
    return Outcome(has_more or outcome.has_more, outcome.warning)


def is_marked(properties: Mapping[str, str]) -> bool:
    return properties.get(MARK, "").lower() == "true"


def small_files[T](files: Iterable[T], size_of: Callable[[T], int]) -> tuple[list[T], int]:
    """The files of an appended table that are due to be merged, and the size that they are below.

    Only files of a similar size are merged, so a large file is not written again for each few rows.
    """
    files = sorted(files, key=size_of)
    for low, high in zip((0, *_SMALL_SIZES), _SMALL_SIZES):
        if len(similar := [it for it in files if low <= size_of(it) < high]) >= _SMALL_COUNT:
            return similar, high
    return [], 0


class Files:
    """The files in a table's folder. Paths are relative to it."""

    def __init__(self, system: Any, root: str) -> None:
        self.system, self.root = system, root.rstrip("/")

    def each[T, R](self, function: Callable[[T], R], items: Iterable[T]) -> list[R]:
        """Like `map`. For a bucket it uses threads, because each request takes long."""
        if isinstance(self.system, pyarrow.fs.LocalFileSystem):
            return list(map(function, items))
        with concurrent.futures.ThreadPoolExecutor(_REQUESTS_MAX) as threads:
            return list(threads.map(function, items))

    def times(self, folder: str = "") -> dict[str, float]:
        """When each file below this folder was written."""
        selector = pyarrow.fs.FileSelector(f"{self.root}/{folder}".rstrip("/"), allow_not_found=True, recursive=True)
        found = self.system.get_file_info(selector)
        return {it.path[len(self.root) + 1 :]: it.mtime_ns / 1e9 for it in found if it.is_file}

    def is_vacuum_due(self, retention_seconds: float) -> bool:
        """The time is in the table's folder, so that short runs neither skip a vacuum nor each repeat it."""
        info = self.system.get_file_info(f"{self.root}/{_VACUUMED}")
        return not info.is_file or abs(time.time() - info.mtime_ns / 1e9) >= retention_seconds / PERIODS

    def vacuum(self, paths: Sequence[str], listed_count: int) -> bool:
        """Deletes a bounded number of these files. Returns whether some are left.

        The rest needs another listing. With a fixed bound, the vacuum of a large folder would never catch up.
        """

        def delete(path: str) -> None:
            with contextlib.suppress(FileNotFoundError):
                self.system.delete_file(f"{self.root}/{path}")

        count = max(_DELETES_MAX, listed_count // PERIODS)
        self.each(delete, paths[:count])
        if len(paths) > count:
            return True
        self.system.open_output_stream(f"{self.root}/{_VACUUMED}").close()
        return False
