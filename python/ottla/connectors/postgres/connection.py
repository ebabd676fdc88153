"""Connections to PostgreSQL whose text formats do not depend on the settings of the server or of the user."""

from __future__ import annotations

import os
from typing import Any

import psycopg
import psycopg.conninfo

from ottla.connectors.endpoint import Endpoint

_FORMATS = {
    "DateStyle": "ISO, YMD",
    "TimeZone": "UTC",
    "IntervalStyle": "postgres",
    "bytea_output": "hex",
    "extra_float_digits": "3",
}
_DEFAULTS = {  # so that a dead server is noticed within half a minute
    "connect_timeout": os.environ.get("PGCONNECT_TIMEOUT", "10"),
    "keepalives_idle": "10",
    "keepalives_interval": "5",
    "keepalives_count": "3",
    "tcp_user_timeout": "30000",
    "fallback_application_name": "ottla",
}
_WRONG_LOGIN = ("authentication failed", "no password supplied", "does not exist", "no pg_hba.conf entry")

Connection = psycopg.Connection[tuple[Any, ...]]


def connect(endpoint: Endpoint, settings: dict[str, str] | None = None, **parameters: str) -> Connection:
    """A connection in autocommit mode. `parameters` are libpq's, and override those of the URL."""
    given = {**_DEFAULTS, **psycopg.conninfo.conninfo_to_dict(endpoint.url), "client_encoding": "UTF8", **parameters}
    db = psycopg.connect(psycopg.conninfo.make_conninfo("", **given), autocommit=True, prepare_threshold=None)
    try:
        db.execute("; ".join(f"SET {name} = '{value}'" for name, value in (_FORMATS | (settings or {})).items()))
    except BaseException:
        db.close()
        raise
    return db


def is_transient(error: Exception) -> bool:
    """A lost connection, a deadlock, a busy slot, a full disk, a timeout, or a standby that may be promoted."""
    if not isinstance(error, psycopg.Error):
        return isinstance(error, OSError)
    if error.sqlstate is None:  # libpq gives no code for a connection that it could not make
        return isinstance(error, psycopg.OperationalError) and not any(text in str(error) for text in _WRONG_LOGIN)
    return error.sqlstate.startswith(("08", "40", "53", "57", "55006", "55P03", "25P03", "25006"))
