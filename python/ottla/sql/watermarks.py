"""The watermarks of a query's partitions, and when idle partitions are lifted. The time is passed in."""

from __future__ import annotations

import collections
from collections.abc import Collection

from ottla.sql.model import SECOND

Partition = tuple[str, int]  # the name of a source, and the number

NEVER = -(2**62)  # the watermark of a partition without records
_LEAD_MAX = 10 * SECOND  # how far a partition may get ahead of one that has records to read


class Watermarks:
    """marks   for each partition that counts, the time below which its records are late"""

    def __init__(self, partitions: Collection[Partition], idle: int | None) -> None:
        self.marks = dict.fromkeys(partitions, NEVER)
        self._idle = idle
        self._silent_since: dict[Partition, float] = {}
        self._foremost: collections.deque[tuple[float, int]] = collections.deque()  # since when it was what

    @property
    def least(self) -> int:
        return min(self.marks.values(), default=NEVER)

    @property
    def current(self) -> int | None:
        """The watermark of the query."""
        return None if self.least == NEVER else self.least

    def raised(self, *marks: dict[Partition, int]) -> dict[Partition, int]:
        """The marks as they are when none is below these."""
        return {key: max(mark, *(more.get(key, NEVER) for more in marks)) for key, mark in self.marks.items()}

    def idle_lifts(self, now: float, at_end: Collection[Partition]) -> dict[Partition, int]:
        """Lifts each partition that was silent for `idle` to the watermark that the foremost one had `idle` ago.

        The present one would make the records of a bulk load late that are still on their way to another partition.
        """
        if self._idle is None or not self.marks:
            return {}
        then, history = now - self._idle / SECOND, self._foremost
        self._silent_since = {key: self._silent_since.get(key, now) for key in at_end if key in self.marks}
        foremost = max(self.marks.values())
        if not history or history[-1][1] != foremost:
            history.append((now, foremost))
        while len(history) > 1 and history[1][0] <= then:
            history.popleft()
        mark = history[0][1] if history[0][0] <= then else NEVER
        return {key: mark for key, since in self._silent_since.items() if since <= then and self.marks[key] < mark}

    def settled(self, at_end: Collection[Partition]) -> bool:
        """Whether idleness will lift none of these partitions, unless more records come."""
        foremost = max(self.marks.values(), default=NEVER)
        return self._idle is None or all(self.marks.get(key, foremost) == foremost for key in at_end)

    def ahead(self, at_end: Collection[Partition]) -> set[Partition]:
        """The partitions whose records would only wait in the state until the others have caught up."""
        behind = [mark for key, mark in self.marks.items() if key not in at_end]
        return {key for key, mark in self.marks.items() if mark > min(behind) + _LEAD_MAX} if behind else set()
