"""Chooses the files of a merged Delta table to write again, so that a key is in the range of only a few small files."""

from __future__ import annotations

import bisect
import collections
import heapq
import itertools
import math
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

FILE_SIZE = 128 << 10  # what one changed row costs

_SMALL_TABLE_FILES = 256
_FAN = 4
_PASSES_MAX = 30  # ends the rewriting of files that it does not improve, such as rows that compress to nothing


class File(NamedTuple):
    path: str
    size: int
    row_count: int
    low: tuple[Any, ...]  # the bounds of the first key columns, as far as the file has them
    high: tuple[Any, ...]
    passes: int | None  # how often compaction has written its newest rows. None if another writer has made the file


def file_size_for(table_size: int) -> int:
    """In a large table, the size of the files and their number grow alike, because each file has costs of its own."""
    return max(FILE_SIZE, math.isqrt(table_size * FILE_SIZE // _SMALL_TABLE_FILES))


def groups(files: Sequence[File], file_size: int, key_length: int) -> Iterator[list[File]]:
    """Each group is to be sorted, and cut into files of that size. No file is in two groups."""
    sound = []
    for file in files:
        if file.passes is None or (file.size > _FAN * file_size and file.row_count > 1):
            yield [file]
        elif file.passes < _PASSES_MAX:
            sound.append(file)
    for level in _levels([it for it in sound if len(it.low) == key_length]):
        # The bounds are those of each column. So even in a sorted table, 2 * key_length - 1 files may share a key.
        overlapping = list(_overlapping(level, _FAN + 2 * (key_length - 1)))
        yield from overlapping or _small_neighbours(level, file_size)
    unbounded = sorted((it for it in sound if len(it.low) < key_length), key=lambda it: it.size)
    yield from _small_neighbours(unbounded, file_size)


def _levels(files: list[File]) -> Iterator[list[File]]:
    """Files whose ranges are about equally wide, by their lower bounds.

    A few scattered new rows make a file that overlaps all others. Merging it with those would rewrite the whole table.
    """
    files = sorted(files, key=lambda it: (it.low, it.high))
    lows, levels = [it.low for it in files], collections.defaultdict(list)
    for file in files:
        width = bisect.bisect_left(lows, file.high) - bisect.bisect_right(lows, file.low)
        levels[max(width, 1).bit_length() // 2 if width >= _FAN else 0].append(file)
    return (levels[it] for it in sorted(levels, reverse=True))


def _overlapping(files: list[File], count: int) -> Iterator[list[File]]:
    """Groups of at least this many files whose ranges share a key."""
    begun: list[tuple[tuple[Any, ...], File]] = []
    for file in files:
        if begun and begun[0][0] <= file.low and len(begun) >= count:
            yield [it for _, it in begun]
            begun = []
        while begun and begun[0][0] <= file.low:
            heapq.heappop(begun)
        heapq.heappush(begun, (file.high, file))
    if len(begun) >= count:
        yield [it for _, it in begun]


def _small_neighbours(files: list[File], file_size: int) -> Iterator[list[File]]:
    for is_small, run in itertools.groupby(files, lambda it: it.size < file_size / 2):
        if is_small and len(group := list(run)) >= _FAN:
            yield group
