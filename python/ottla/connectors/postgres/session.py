"""A connection to PostgreSQL that stops waiting when its task is stopped, unlike psycopg's own methods."""

from __future__ import annotations

import contextlib
import json
import select
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

import psycopg
import psycopg.errors
from psycopg.pq import ExecStatus, TransactionStatus

from ottla.connectors.endpoint import Endpoint
from ottla.connectors.postgres.connection import application_name, connect, set_statements
from ottla.sql.runtime.pipeline import Paused

TICK_SECONDS = 0.1  # the longest wait without a look at the task

_SETTINGS = {
    "jit": "off",  # the planner overrates the recursive queries of the catalog, and compiling one takes a second
    "row_security": "off",  # a policy then raises, and hides no rows
    "search_path": "",  # so no function or operator of another user runs with the source's rights
}
_TIMEOUTS = {  # with the first version that has each
    "statement_timeout": 0,
    "lock_timeout": 0,
    "idle_in_transaction_session_timeout": 0,
    "idle_session_timeout": 14,
    "transaction_timeout": 17,
}
_NO_REPLICATION = (
    "the URL leads to a connection pooler that passes no replication connections, and a source needs those; use the "
    "host and the port of the database itself"
)


def lsn_text(lsn: int) -> str:
    return f"{lsn >> 32:X}/{lsn & 0xFFFFFFFF:X}"


def lsn_number(text: str) -> int:
    high, low = (int(half, 16) for half in text.split("/"))
    return high << 32 | low


def is_later(xid: int, other: int) -> bool:
    """Compares the ids of two transactions, which wrap around."""
    return 0 < (xid - other) % 2**32 < 2**31


class Session:
    """It connects when it is entered. `check` raises if it must stop waiting.

    Behind a pooler, its backend also serves others. Its settings then last only for each transaction.

    name           its application_name, by which a successor ends it. None leaves that to the URL
    replicates     if True, it is a replication connection. No pooler shares the backend of one
    is_dedicated   if True, it becomes one if it meets a pooler. It may then be ended by its name
    settings       by default those of a source, which has no timeouts
    is_pooled      whether its backend may serve others between two transactions
    pid            of its backend, unless it is pooled
    """

    def __init__(
        self,
        endpoint: Endpoint,
        name: str | None,
        check: Callable[[], None],
        *,
        replicates: bool = False,
        is_dedicated: bool = False,
        settings: Mapping[str, str] | None = None,
    ) -> None:
        self._endpoint, self._name, self._check, self._settings = endpoint, name, check, settings
        self._replicates, self._is_dedicated = replicates, is_dedicated
        self.version, self.pid, self.is_pooled = 0, 0, True

    def __enter__(self) -> Session:
        with contextlib.ExitStack() as stack:
            self._connect(stack, self._replicates)
            if self.is_pooled and self._is_dedicated:
                stack.close()
                self._connect(stack, replicates=True)
            no_timeouts = {name: "0" for name, since in _TIMEOUTS.items() if self.version >= since}
            settings = dict(_SETTINGS | no_timeouts if self._settings is None else self._settings)
            settings["application_name"] = self._name or application_name(self._endpoint)
            if self.is_pooled:
                self._local_settings = set_statements(settings)
            else:
                self.execute(set_statements(settings, "SESSION"))
            stack.pop_all()
        return self

    def _connect(self, stack: contextlib.ExitStack, replicates: bool) -> None:
        parameters = {"replication": "database"} if replicates else {}
        try:
            self._db = connect(self._endpoint, **parameters)
        except psycopg.OperationalError as error:
            if "unsupported startup parameter: replication" in str(error).lower():
                raise Paused(_NO_REPLICATION) from None
            raise
        stack.push(self)
        self._pg, self._local_settings, self.is_pooled, self._may_cancel = self._db.pgconn, "", True, False
        self.version, self.pid = self._pg.server_version // 10_000, int(self.execute("SELECT pg_backend_pid()")[0])
        if replicates:
            try:
                self.execute("IDENTIFY_SYSTEM")
            except psycopg.errors.SyntaxError:  # the pooler has ignored the parameter
                raise Paused(_NO_REPLICATION) from None
        self.is_pooled = not replicates and self.pid != self._pg.backend_pid  # a pooler invents the second

    def __exit__(self, *_: object) -> None:
        """A backend that is busy or waits for a lock would not notice that its client has left."""
        if not self.is_closed and self._pg.transaction_status == TransactionStatus.ACTIVE and self._may_cancel:
            with contextlib.suppress(psycopg.Error):
                self._db.cancel_safe(timeout=1)
        self._db.close()

    @property
    def is_closed(self) -> bool:
        return self._db.closed

    @contextlib.contextmanager
    def transaction(self) -> Iterator[None]:
        """Commits unless the task is being stopped. After an error, the session is either idle or closed."""
        try:
            self.execute("BEGIN ISOLATION LEVEL READ COMMITTED")
            yield
            self._check()
            self.execute("COMMIT")
        finally:
            if self.is_closed or self._pg.transaction_status == TransactionStatus.ACTIVE:
                self.__exit__()
            elif self._pg.transaction_status != TransactionStatus.IDLE:
                self.execute("ROLLBACK")

    def execute(
        self, sql: str, on_wait: Callable[[], None] | None = None, *, parameters: Sequence[str] = ()
    ) -> list[str]:
        """Returns the texts in the first row of the last statement. After a COPY, call `receive`.

        `parameters` are the values of $1 and so on. They need a transaction, and a single statement.
        """
        is_idle = self._pg.transaction_status == TransactionStatus.IDLE
        self._may_cancel = not (self.is_pooled and is_idle)  # otherwise the backend may be another's by then
        if parameters:
            assert not is_idle
            self._pg.send_query_params(sql.encode(), [it.encode() for it in parameters])
        else:
            if is_idle and "\\" in sql and self._pg.parameter_status(b"standard_conforming_strings") != b"on":
                raise Paused("standard_conforming_strings is off behind a pooler; connect to the database itself")
            self._pg.send_query((self._local_settings + sql if is_idle else sql).encode())
        while self._pg.flush():
            self.wait(TICK_SECONDS, select.POLLIN | select.POLLOUT)
            self._pg.consume_input()
        return self._results(on_wait)

    def rows(self, sql: str, parameters: Sequence[str] = ()) -> list[dict[str, Any]]:
        """The rows of a SELECT, as JSON values."""
        select = f"SELECT coalesce(json_agg(found), '[]') FROM ({sql}) AS found"
        return list(json.loads(self.execute(select, parameters=parameters)[0]))

    def _results(self, on_wait: Callable[[], None] | None = None) -> list[str]:
        """It reads on after an error, so that the session can take another statement."""
        row: list[str] = []
        failure: psycopg.Error | None = None
        while True:
            try:
                while self._pg.is_busy():
                    if not self.wait(TICK_SECONDS) and on_wait is not None:
                        on_wait()
                    self._pg.consume_input()
            except psycopg.OperationalError as lost:
                raise failure or lost from None
            result = self._pg.get_result()
            if result is None or result.status in (ExecStatus.COPY_OUT, ExecStatus.COPY_BOTH):
                if failure is not None:
                    raise failure
                return row
            if result.status == ExecStatus.FATAL_ERROR and failure is None:
                error = psycopg.errors.error_from_result(result)
                failure = error if error.sqlstate else psycopg.OperationalError(str(error))
            row = [(result.get_value(0, at) or b"").decode() for at in range(result.nfields if result.ntuples else 0)]

    def wait(self, seconds: float, events: int = select.POLLIN) -> bool:
        """Waits until the server has sent something."""
        self._check()
        poll = select.poll()
        poll.register(self._pg.socket, events)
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
