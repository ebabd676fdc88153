"""Tracks the event-time progress of a query's input, and when silent partitions are lifted. The time is passed in."""

from __future__ import annotations

import collections
from collections.abc import Collection, Mapping

from ottla.sql.model import SECOND

Partition = tuple[str, int]  # the name of a source, and the number

NEVER = -(2**62)  # the watermark of a partition without records
_LEAD_MAX = 10 * SECOND  # how far a partition may get ahead of one that has records to read


class Watermarks:
    """Only `current` has an effect on results, so a replay need not repeat the others.

    marks      for each partition that counts for the watermark, its greatest event time minus the grace
    promised   for each source that queries write, their watermark. It replaces the marks of that source
    current    the watermark of the query, after its last step
    """

    def __init__(self, partitions: Collection[Partition], idle: int | None) -> None:
        self.marks = dict.fromkeys(partitions, NEVER)
        self.promised: dict[str, int] = {}
        self.current = NEVER
        self._idle = idle
        self._silent_since: dict[Partition, float] = {}
        self._foremost: dict[str, collections.deque[tuple[float, int]]] = {}  # by source: since when it was what

    def of_sources(self, marks: Mapping[Partition, int] | None = None) -> dict[str, int]:
        """The watermark of each source, if these partitions had these marks."""
        least: dict[str, int] = {}
        for (name, _), mark in {**self.marks, **(marks or {})}.items():
            least[name] = min(mark, least.get(name, mark))
        return {**least, **self.promised}

    def _greatest(self) -> dict[str, int]:
        return {name: mark for (name, _), mark in sorted(self.marks.items(), key=lambda item: item[1])}

    def idle_lifts(
        self, now: float, at_end: Collection[Partition], clocks: Mapping[str, int] | None = None
    ) -> dict[Partition, int]:
        """Lifts each partition that has been silent for `idle` to the mark that its source's leading partition had
        `idle` ago.

        Using the current mark would make records late that a bulk load is still sending to another partition.

        clocks   the sources whose times are those of the clock, with their grace. They follow the clock while silent
        """
        if self._idle is None:
            return {}
        then, targets = now - self._idle / SECOND, {}
        self._silent_since = {key: self._silent_since.get(key, now) for key in at_end if key in self.marks}
        greatest = self._greatest()
        for name in greatest.keys() - self.promised.keys():
            history = self._foremost.setdefault(name, collections.deque())
            if not history or history[-1][1] != greatest[name]:
                history.append((now, greatest[name]))
            while len(history) > 1 and history[1][0] <= then:
                history.popleft()
            targets[name] = history[0][1] if history[0][0] <= then else NEVER
        needed = max([NEVER, *greatest.values(), *self.promised.values()])
        for name, grace in (clocks or {}).items():
            targets[name] = max(targets[name], min(needed, round(now * SECOND) - grace))
        return {
            key: targets[key[0]]
            for key, since in self._silent_since.items()
            if since <= then and self.marks[key] < targets.get(key[0], NEVER)
        }

    def settled(self, now: float, clocks: Mapping[str, int] | None = None) -> bool:
        """Whether idleness will lift no partition, unless more records come."""
        greatest = self._greatest()
        needed = max([NEVER, *greatest.values(), *self.promised.values()])
        for name, grace in (clocks or {}).items():
            if needed <= round(now * SECOND) - grace:
                greatest[name] = needed
        own = {key: mark for key, mark in self.marks.items() if key[0] not in self.promised}
        return self._idle is None or all(mark == greatest[name] for (name, _), mark in own.items())

    def ahead(self, at_end: Collection[Partition]) -> set[Partition]:
        """The partitions whose records would only wait in the state until the others have caught up."""
        behind = [mark for key, mark in self.marks.items() if key not in at_end]
        return {key for key, mark in self.marks.items() if mark > min(behind) + _LEAD_MAX} if behind else set()


def thinned(history: list[list[int]], size_max: int) -> list[list[int]]:
    """Thins the history to `size_max` entries. An entry is a watermark and the offsets from which it applies.

    The newest quarter is kept. Older entries are increasingly far apart, because most readers are near the end.
    """
    while len(history) > max(size_max, 2):
        totals = [0, *(sum(entry[1:]) for entry in history)]
        gaps = [(after - before) / (1 + abs(totals[-1] - before)) ** 0.5 for before, after in zip(totals, totals[2:])]
        closest = gaps.index(min(gaps[: len(gaps) - size_max // 4]))
        history = history[:closest] + history[closest + 1 :]
    return history
