"""Makes a source's steps smaller while they fail or are slow, so that none can outlast its transaction for ever."""

from __future__ import annotations

import contextlib
import math
from collections.abc import Iterator

from ottla._common.clock import monotonic
from ottla._display.render import count as counted
from ottla.errors import Error

_SLOW_SECONDS = 5  # a transaction may take 30 s by default, and the delivery of a record 20 s
_SHRINK_FACTOR = 4


class StepLimit:
    """It belongs to a task, so a run learns from the failures of the runs before it.

    rows_max   how many rows a step should have. Fewer rows also mean fewer tables and bytes
    failure    why the last step with rows has failed, or None
    """

    def __init__(self) -> None:
        self.rows_max: float = math.inf
        self.failure: str | None = None

    @contextlib.contextmanager
    def attempt(self, row_count: int) -> Iterator[None]:
        """Surrounds the transaction of a step. One quick failure shrinks nothing, as it is rarely due to the size."""
        if not row_count:
            yield
            return
        began = monotonic()
        try:
            yield
        except Error as error:
            seconds = monotonic() - began
            if self.failure is not None or seconds > _SLOW_SECONDS:
                self.rows_max = min(self.rows_max, max(1, row_count // _SHRINK_FACTOR))
            self.failure = f"a step with {counted(row_count, 'row')} has failed after {seconds:.0f} s: {error}"
            raise
        self.failure, seconds = None, monotonic() - began
        if seconds > _SLOW_SECONDS:
            self.rows_max = max(1, int(row_count * _SLOW_SECONDS / seconds))
        elif seconds < _SLOW_SECONDS / _SHRINK_FACTOR:
            self.rows_max *= 2.0
