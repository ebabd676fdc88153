"""Tracks the watermarks of a query's input, and advances those of idle partitions. The wall-clock time is passed in."""

from __future__ import annotations

import collections
from collections.abc import Collection, Mapping

from ottla.sql.model import SECOND

Partition = tuple[str, int]
"""The name of a source, and the number of one of its partitions."""

# This is the watermark of a partition that has had no record.
NEVER = -(2**62)
# Watermark alignment pauses a partition that is further than this ahead of a partition with unread records.
_DRIFT_MAX = 10 * SECOND


class Watermarks:
    """Only `current` has an effect on results, so a replay need not repeat the others.

    by_partition   the watermark of each tracked partition: its greatest event time minus the grace period
    upstream       for each source that other queries write, their output watermark. It overrides `by_partition`
    current        the watermark of the query, after its last step
    """

    def __init__(self, partitions: Collection[Partition], idle: int | None) -> None:
        self.by_partition = dict.fromkeys(partitions, NEVER)
        self.upstream: dict[str, int] = {}
        self.current = NEVER
        self._idle = idle
        self._idle_since: dict[Partition, float] = {}
        # For each source, this has the recent watermarks of its leading partition, and when each was first seen.
        self._leading: dict[str, collections.deque[tuple[float, int]]] = {}

    def of_sources(self, pending: Mapping[Partition, int] | None = None) -> dict[str, int]:
        """Returns the watermark of each source, as if the `pending` partition watermarks were already applied."""
        least: dict[str, int] = {}
        for (name, _), watermark in {**self.by_partition, **(pending or {})}.items():
            least[name] = min(watermark, least.get(name, watermark))
        return {**least, **self.upstream}

    def _greatest(self) -> dict[str, int]:
        return {name: watermark for (name, _), watermark in sorted(self.by_partition.items(), key=lambda item: item[1])}

    def idle_advances(
        self, now: float, at_end: Collection[Partition], wall_clock_sources: Mapping[str, int] | None = None
    ) -> dict[Partition, int]:
        """Returns new watermarks for the partitions that have had no record for the idle timeout.

        Each gets the watermark that its source's leading partition had one timeout ago. Its current watermark
        would make records late that a bulk load is still sending to another partition.

        wall_clock_sources   the grace period of each source whose event times are wall-clock times. While such a source
                             is idle, its watermark follows the clock
        """
        if self._idle is None:
            return {}
        then, targets = now - self._idle / SECOND, {}
        self._idle_since = {key: self._idle_since.get(key, now) for key in at_end if key in self.by_partition}
        greatest = self._greatest()
        for name in greatest.keys() - self.upstream.keys():
            history = self._leading.setdefault(name, collections.deque())
            if not history or history[-1][1] != greatest[name]:
                history.append((now, greatest[name]))
            while len(history) > 1 and history[1][0] <= then:
                history.popleft()
            targets[name] = history[0][1] if history[0][0] <= then else NEVER
        needed = max([NEVER, *greatest.values(), *self.upstream.values()])
        for name, grace in (wall_clock_sources or {}).items():
            targets[name] = max(targets[name], min(needed, round(now * SECOND) - grace))
        return {
            key: targets[key[0]]
            for key, since in self._idle_since.items()
            if since <= then and self.by_partition[key] < targets.get(key[0], NEVER)
        }

    def settled(self, now: float, wall_clock_sources: Mapping[str, int] | None = None) -> bool:
        """Whether the idle timeout will advance no partition's watermark, unless more records arrive."""
        greatest = self._greatest()
        needed = max([NEVER, *greatest.values(), *self.upstream.values()])
        for name, grace in (wall_clock_sources or {}).items():
            if needed <= round(now * SECOND) - grace:
                greatest[name] = needed
        own = {key: watermark for key, watermark in self.by_partition.items() if key[0] not in self.upstream}
        return self._idle is None or all(watermark == greatest[name] for (name, _), watermark in own.items())

    def too_far_ahead(self, at_end: Collection[Partition]) -> set[Partition]:
        """Returns the partitions to pause for watermark alignment. Their records would only wait in the state."""
        behind = [watermark for key, watermark in self.by_partition.items() if key not in at_end]
        return (
            {key for key, watermark in self.by_partition.items() if watermark > min(behind) + _DRIFT_MAX}
            if behind
            else set()
        )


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
