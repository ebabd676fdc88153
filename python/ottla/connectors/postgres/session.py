"""A source's connection to its database. Unlike psycopg's own methods, it stops waiting when the task is stopped."""

from __future__ import annotations

import contextlib
import json
import select
from collections.abc import Callable
from typing import Any

import psycopg
import psycopg.errors
from psycopg.pq import ExecStatus

from ottla.connectors.endpoint import Endpoint
from ottla.connectors.postgres.connection import connect

TICK_SECONDS = 0.1  # the longest wait without a look at the task

_SETTINGS = {
    "standard_conforming_strings": "on",
    "row_security": "off",  # a policy then raises, and hides no rows
    "search_path": "",  # so no function or operator of another user runs with the source's rights
}
_NO_TIMEOUTS = """
SELECT set_config(name, '0', false) FROM pg_settings WHERE name IN ('statement_timeout', 'lock_timeout',
  'idle_session_timeout', 'idle_in_transaction_session_timeout', 'transaction_timeout')"""


def lsn_text(lsn: int) -> str:
    return f"{lsn >> 32:X}/{lsn & 0xFFFFFFFF:X}"


def lsn_number(text: str) -> int:
    high, low = (int(half, 16) for half in text.split("/"))
    return high << 32 | low


class Session:
    """Its application_name is `name`, by which a successor ends it. `check` raises if it must stop waiting."""

    def __init__(self, endpoint: Endpoint, name: str, check: Callable[[], None], *, replicates: bool = False) -> None:
        parameters = {"replication": "database"} if replicates else {}
        self._db = connect(endpoint, _SETTINGS, application_name=name, **parameters)
        self._pg, self._check = self._db.pgconn, check
        self.version, self.pid = self._pg.server_version // 10_000, self._pg.backend_pid

    def __enter__(self) -> Session:
        with contextlib.ExitStack() as stack:
            stack.push(self)
            self.execute(_NO_TIMEOUTS)
            stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        """A backend that waits for a lock would not notice that its client has left."""
        if self._pg.is_busy():
            with contextlib.suppress(psycopg.Error):
                self._db.cancel_safe(timeout=1)
        self._db.close()

    def execute(self, sql: str, on_wait: Callable[[], None] | None = None) -> list[str]:
        """Returns the texts in the first row of the last statement. After a COPY, call `receive`."""
        self._pg.send_query(sql.encode())
        while self._pg.flush():
            self.wait(0.001)
            self._pg.consume_input()
        return self._results(on_wait)

    def rows(self, sql: str) -> list[dict[str, Any]]:
        """The rows of a SELECT, as JSON values."""
        return list(json.loads(self.execute(f"SELECT coalesce(json_agg(found), '[]') FROM ({sql}) AS found")[0]))

    def _results(self, on_wait: Callable[[], None] | None = None) -> list[str]:
        row: list[str] = []
        while True:
            while self._pg.is_busy():
                if not self.wait(TICK_SECONDS) and on_wait is not None:
                    on_wait()
                self._pg.consume_input()
            result = self._pg.get_result()
            if result is None or result.status in (ExecStatus.COPY_OUT, ExecStatus.COPY_BOTH):
                return row
            if result.status == ExecStatus.FATAL_ERROR:
                error = psycopg.errors.error_from_result(result)
                raise error if error.sqlstate else psycopg.OperationalError(str(error))
            row = [(result.get_value(0, at) or b"").decode() for at in range(result.nfields if result.ntuples else 0)]

    def wait(self, seconds: float) -> bool:
        """Waits until the server has sent something."""
        self._check()
        poll = select.poll()
        poll.register(self._pg.socket, select.POLLIN)
        return bool(poll.poll(seconds * 1000))

    def receive(self) -> tuple[list[bytes], bool]:
        """The messages of a COPY that have arrived, and whether they are its last ones. It does not wait."""
        messages: list[bytes] = []
        get = self._pg.get_copy_data
        size, data = get(1)
        if size == 0:  # reading only now limits the buffer, and lets a last error come before the connection's end
            self._pg.consume_input()
            size, data = get(1)
        while size > 0:
            messages.append(bytes(data))
            size, data = get(1)
        if size < 0:
            self._results()
        return messages, size < 0

    def send(self, message: bytes) -> None:
        self._pg.put_copy_data(message)
        self._pg.flush()
