"""The task of a connector. It takes over from the former owner, runs the driver, and decides what a failure means."""

from __future__ import annotations

import logging
import pathlib
import tempfile
import traceback
from collections.abc import Callable
from typing import Any

from ottla.connectors import sink
from ottla.connectors.endpoint import Endpoint, Unavailable, explained
from ottla.connectors.run import Run
from ottla.connectors.steps import StepLimit
from ottla.errors import Error
from ottla.sql.runtime.catalog import Connector
from ottla.sql.runtime.feed import Link
from ottla.sql.runtime.pipeline import Paused
from ottla.sql.runtime.task import BATCH_SIZE_MAX, Task

_log = logging.getLogger("ottla.sql")


class ConnectorTask(Task):
    definition: Connector

    def __init__(self, *arguments: Any, resolve: Callable[[Connector], Endpoint]) -> None:
        super().__init__(*arguments)
        self._resolve, self._steps = resolve, StepLimit()

    def _is_permanent(self, error: Exception) -> bool:
        return not isinstance(error, Unavailable) and super()._is_permanent(error)

    def _run(self) -> None:
        connector = self.definition
        endpoint = self._resolve(connector)
        try:
            driver = endpoint.driver(connector.kind)
        except ImportError as error:  # another worker may have the library
            raise Unavailable(str(error)) from None
        with (
            Link(self._connection, self.stopping, batch_size=BATCH_SIZE_MAX) as link,
            tempfile.TemporaryDirectory(prefix="ottla-connector-") as directory,
        ):
            if (log := self._take_over(link)) is None:
                return
            try:
                folder = pathlib.Path(directory)
                run = Run(link, self._catalog, log, connector, self.index, endpoint, folder, self._report, self._steps)
                sink.follow(run, driver) if connector.kind == "sink" else driver.follow(run)
            except Error as error:
                if super()._is_permanent(error):
                    log.claim()
                raise
            except BaseException as error:  # also a function's sys.exit(), and a panic of Rust in deltalake
                link.check()
                log.claim()  # a zombie's failure may come from its successor's work, and must not pause the connector
                failure = explained(error, endpoint, driver)
                if isinstance(failure, Paused) and not isinstance(error, Paused):
                    _log.error("%s", endpoint.scrub("".join(traceback.format_exception(error))))
                raise failure from None

    def _report(self, **fields: Any) -> None:
        before = self.status
        self._set(**fields)
        if self.status.records_in != before.records_in or self.status.steps > before.steps + 1:
            self._note_progress()
