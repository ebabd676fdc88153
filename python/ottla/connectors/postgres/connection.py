"""Connections to PostgreSQL. A pooler may give their backends to others, so a setting lasts for one transaction."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator, Mapping
from typing import Any

import psycopg
import psycopg.conninfo

from ottla.connectors.endpoint import Endpoint
from ottla.sql.database import literal

_FORMATS = {  # so that no text depends on the settings of the server or of the user
    "DateStyle": "ISO, YMD",
    "TimeZone": "UTC",
    "IntervalStyle": "postgres",
    "bytea_output": "hex",
    "extra_float_digits": "3",
    "standard_conforming_strings": "on",
}
_DEFAULTS = {  # so that a dead server is noticed within half a minute
    "connect_timeout": os.environ.get("PGCONNECT_TIMEOUT", "10"),
    "keepalives_idle": "10",
    "keepalives_interval": "5",
    "keepalives_count": "3",
    "tcp_user_timeout": "30000",
}
_WRONG_LOGIN = ("authentication failed", "no password supplied", "does not exist", "no pg_hba.conf entry")

Connection = psycopg.Connection[tuple[Any, ...]]


def connect(endpoint: Endpoint, **parameters: str) -> Connection:
    """A connection in autocommit mode that prepares no statements. `parameters` are libpq's, and override the URL's.

    A pooler restores the encoding for its next client. But PgBouncer leaves our application_name to a client that has
    none, so that is a setting like the others.
    """
    fixed = {"client_encoding": "UTF8", "application_name": ""}
    given = {**_DEFAULTS, **psycopg.conninfo.conninfo_to_dict(endpoint.url), **fixed, **parameters}
    return psycopg.connect(psycopg.conninfo.make_conninfo("", **given), autocommit=True, prepare_threshold=None)


def application_name(endpoint: Endpoint) -> str:
    given = psycopg.conninfo.conninfo_to_dict(endpoint.url).get("application_name")
    return str(given or os.environ.get("PGAPPNAME") or "ottla")


def set_statements(settings: Mapping[str, str], scope: str = "LOCAL") -> str:
    """The SQL for our text formats and these settings. It takes no snapshot."""
    return "".join(f"SET {scope} {name} = {literal(value)}; " for name, value in {**_FORMATS, **settings}.items())


@contextlib.contextmanager
def transaction(db: Connection, settings: Mapping[str, str], mode: str = "") -> Iterator[None]:
    """A transaction with our text formats and these settings. `mode` is what SET TRANSACTION takes."""
    with db.transaction():
        db.execute(
            set_statements({"application_name": "ottla", **settings}) + (f"SET TRANSACTION {mode}" if mode else "")
        )
        yield


def is_race(error: Exception) -> bool:
    """An object was just dropped or created. A source's next start sorts that out."""
    return isinstance(error, psycopg.Error) and error.sqlstate in ("42704", "42710", "42P01", "23505")


def is_transient(error: Exception) -> bool:
    """A lost connection, a deadlock, a busy slot, a full disk, a timeout, or a standby that may be promoted."""
    if not isinstance(error, psycopg.Error):
        return isinstance(error, OSError)
    if error.sqlstate is None:  # libpq gives no code for a connection that it could not make
        return isinstance(error, psycopg.OperationalError) and not any(text in str(error) for text in _WRONG_LOGIN)
    return error.sqlstate.startswith(("08", "40", "53", "57", "55006", "55P03", "25P03", "25006"))
