"""PostgreSQL as a source and as a target. This module itself needs no library."""

from __future__ import annotations

from ottla.sql.database import literal, quote
from ottla.sql.runtime.catalog import Connector

GONE = NO_TABLE, DROPPED, ATTACHED = "the database has no table", "it was dropped or renamed", "it is now a partition"
"""How the status of a table begins if no copy could fill its topic again."""


def slot_of(source: Connector) -> str:
    """The name of its replication slot, and of its publication."""
    return f"ottla_{source.id}"


def drop_statements(source: Connector) -> str:
    """The SQL that removes what a source has created in its database."""
    slot = slot_of(source)
    return f"SELECT pg_drop_replication_slot({literal(slot)}); DROP PUBLICATION IF EXISTS {quote(slot)};"
