"""The clock for all timeouts. It keeps running when a test freezes time with freezegun or time-machine."""

import time


def monotonic() -> float:
    """The same as `time.monotonic()`, but through a call that those libraries do not patch."""
    return time.clock_gettime(time.CLOCK_MONOTONIC)
