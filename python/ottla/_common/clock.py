"""The clock of all timeouts. It goes on while a test has frozen the time with freezegun or time-machine."""

import time


def monotonic() -> float:
    """The seconds of `time.monotonic()`, by a call that those libraries leave alone."""
    return time.clock_gettime(time.CLOCK_MONOTONIC)
