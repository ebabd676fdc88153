"""Threads that work in the background, and the live display behind `watch`."""

from __future__ import annotations

import atexit
import os
import sys
import threading
import time
import weakref
from collections.abc import Callable
from typing import Any

from ottla._common.clock import monotonic
from ottla._display.render import Page
from ottla.errors import Error

_REDRAW_SECONDS = 0.5
_CLOSE_SECONDS = 5

_threads: weakref.WeakSet[Background] = weakref.WeakSet()


class Background:
    """A thread that ends with its connection or with the interpreter."""

    def __init__(self) -> None:
        self.stopping = threading.Event()
        self._thread = threading.Thread(target=self.run, name="ottla-sql-" + type(self).__name__.lower(), daemon=True)

    def run(self) -> None:
        raise NotImplementedError

    def start(self) -> None:
        _threads.add(self)
        self._thread.start()

    def close(self) -> None:
        self.stopping.set()
        if self._thread.is_alive() and self._thread is not threading.current_thread():
            self._thread.join(_CLOSE_SECONDS)


@atexit.register
def _close_all() -> None:
    for thread in list(_threads):
        thread.close()


os.register_at_fork(after_in_child=_threads.clear)


class Screen:
    """The output of a notebook's cell, or standard output."""

    def __init__(self) -> None:
        ipython = sys.modules.get("IPython")
        self.is_in_notebook = ipython is not None and hasattr(ipython.get_ipython(), "kernel")
        self._handle: Any = None
        self._shown = ""

    def show(self, page: Page) -> None:
        text, before = page.text(), self._shown
        if text == before:
            return
        self._shown = text
        if not self.is_in_notebook:
            clear = "\x1b[H\x1b[2J" if sys.stdout.isatty() else "\n" if before else ""
            print(clear + text, flush=True)
        elif self._handle is None:
            display = sys.modules["IPython.display"].display
            self._handle = display({"text/plain": text, "text/html": page.html()}, raw=True, display_id=True)
        else:
            self._handle.update({"text/plain": text, "text/html": page.html()}, raw=True)


class Watch(Background):
    """Redraws a page whenever it changes."""

    def __init__(self, page: Callable[[], Page], deadline: float) -> None:
        super().__init__()
        self._page, self._deadline = page, deadline
        self._screen, self._lock = Screen(), threading.Lock()
        self.is_in_notebook = self._screen.is_in_notebook
        self._last = page()

    def show(self) -> None:
        self._screen.show(self._last)

    def run(self) -> None:
        cost = 0.0
        while (left := self._deadline - monotonic()) > 0:
            if self.stopping.wait(min(left, max(_REDRAW_SECONDS, 10 * cost))):
                break
            started = time.thread_time()
            self.redraw()
            cost = time.thread_time() - started
        self.stopping.set()

    def redraw(self) -> None:
        with self._lock:
            if self.stopping.is_set():
                return
            try:
                page = self._last = self._page()
            except Error as error:
                page = Page(f"This is not up to date: {error.message}", self._last.grids)
                if not error.retriable:
                    self.stopping.set()
            self._screen.show(page)
