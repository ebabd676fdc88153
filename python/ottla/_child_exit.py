"""Sends the last records of a child of `multiprocessing`.

Such a child ends by `os._exit`, which skips `atexit`. If it is a daemon or the worker of a `Pool`, its parent may end it by SIGTERM.
"""

from __future__ import annotations

import os
import signal
import sys
import threading
from collections.abc import Callable
from typing import Optional

from ottla import _native

TERMINATED_SECONDS = 5  # how long a child goes on sending after SIGTERM

Flush = Callable[[Optional[float]], None]

_watched = -1  # the process for which all is arranged
_defers_sigterm = -1  # the process for which that is arranged


def flush_when_child_ends(flush: Flush) -> None:
    """Has flush(timeout) called when this process ends, if it is a child of `multiprocessing`."""
    global _watched
    if _watched == os.getpid() or "multiprocessing" not in sys.modules:
        return
    import multiprocessing.util

    if multiprocessing.parent_process() is None:
        # A new child imports the main module before it knows its parent, and drops its finalizers after that.
        if getattr(multiprocessing.current_process(), "_inheriting", False):
            multiprocessing.util.register_after_fork(flush, flush_when_child_ends)
            _flush_at_sigterm(flush)  # a child of spawn does not call that hook, and ends through atexit
        return
    _watched = os.getpid()
    if multiprocessing.util.is_exiting():  # the caller is a thread that has outlived the child's function
        _flush_after_threads(flush)
    else:
        multiprocessing.util.Finalize(None, _at_exit, (flush,), exitpriority=-sys.maxsize)
    _flush_at_sigterm(flush)


def _flush_at_sigterm(flush: Flush) -> None:
    global _defers_sigterm
    if _defers_sigterm == os.getpid():
        return
    _defers_sigterm = os.getpid()
    reading, writing = os.pipe()
    if _native.defer_sigterm(writing, TERMINATED_SECONDS + 1):
        threading.Thread(target=_at_sigterm, args=(flush, reading), name="ottla-sigterm", daemon=True).start()
    else:
        os.close(reading)
        os.close(writing)


def _running() -> list[threading.Thread]:
    """The other threads for which the process waits before it ends."""
    own = (threading.main_thread(), threading.current_thread())
    return [one for one in threading.enumerate() if one.is_alive() and not one.daemon and one not in own]


def _flush_after_threads(flush: Flush) -> None:
    """The child waits for its threads after its finalizers, and so for this one, too."""

    def run() -> None:
        while threads := _running():
            threads[0].join()
        flush(None)

    threading.Thread(target=run, name="ottla-exit", daemon=False).start()


def _at_exit(flush: Flush) -> None:
    if _running():
        _flush_after_threads(flush)
    else:
        flush(None)


def _at_sigterm(flush: Flush, reading: int) -> None:
    if os.read(reading, 1):
        try:
            flush(TERMINATED_SECONDS)
        finally:
            os.kill(os.getpid(), signal.SIGTERM)
