"""What a source needs of its database, and the replication slot that it keeps there."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from ottla._common.clock import monotonic
from ottla.connectors.endpoint import Unavailable
from ottla.connectors.postgres.pgoutput import Stream
from ottla.connectors.postgres.position import Position
from ottla.connectors.postgres.publication import Publication
from ottla.connectors.postgres.session import Session, lsn_number
from ottla.sql.database import literal

_VERSION_MIN = 14
_EXIT_SECONDS = 5  # for the sessions of the former owner
_SERVER = """
SELECT quote_ident(current_user) AS user, quote_ident(current_database()) AS database,
  rolsuper OR rolreplication OR EXISTS (
    SELECT FROM pg_roles WHERE rolname = 'rds_replication' AND pg_has_role(oid, 'USAGE')) AS may_replicate,
  has_database_privilege(current_database(), 'CREATE') AS may_create, pg_is_in_recovery() AS is_standby,
  (SELECT json_object_agg(name, setting) FROM pg_settings WHERE name IN ('wal_level', 'max_replication_slots',
    'max_wal_senders', 'max_slot_wal_keep_size', 'synchronous_standby_names')) AS settings,
  (SELECT count(*) FROM pg_replication_slots WHERE NOT starts_with(slot_name, {0})) AS max_replication_slots,
  (SELECT count(*) FROM pg_stat_replication WHERE application_name <> {0}) AS max_wal_senders,
  EXISTS (SELECT FROM pg_publication WHERE pubname = {0}) AS has_publication,
  EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = {0}) AS has_slot
FROM pg_roles WHERE rolname = current_user"""


class Server:
    """The settings of the server, and the rights of the user."""

    def __init__(self, session: Session, name: str) -> None:
        self.version = session.version
        [self._found] = session.rows(_SERVER.format(literal(name)))
        self.user, self.is_standby = self._found["user"], self._found["is_standby"]

    def problems(self, *, publishes: bool) -> Iterator[str]:
        found, settings, restart = self._found, self._found["settings"], "and restart the server"
        if self.version < _VERSION_MIN:
            yield f"the server is PostgreSQL {self.version}, but a source needs {_VERSION_MIN} or later"
        if self.is_standby:
            yield "the server is a standby; connect to the primary"
        if settings["wal_level"] != "logical":
            yield f"wal_level is {settings['wal_level']}: ALTER SYSTEM SET wal_level = logical; {restart}"
        for name in () if found["has_slot"] else ("max_replication_slots", "max_wal_senders"):
            if int(settings[name]) < found[name] + 2:  # one for the changes, and one for a copy
                yield f"a source needs two of the {name}: ALTER SYSTEM SET {name} = {found[name] + 10}; {restart}"
        if not found["may_replicate"]:
            yield f"{self.user} may not read the WAL: ALTER ROLE {self.user} REPLICATION;"
        if publishes and not found["may_create"] and not found["has_publication"]:
            yield f"{self.user} may not publish tables: GRANT CREATE ON DATABASE {found['database']} TO {self.user};"

    def warnings(self) -> dict[str, str | None]:
        """By the name of a setting."""
        settings = self._found["settings"]
        warnings: dict[str, str | None] = dict.fromkeys(("max_slot_wal_keep_size", "synchronous_standby_names"))
        if settings.get("max_slot_wal_keep_size") == "-1":
            warnings["max_slot_wal_keep_size"] = (
                "while it is stopped or paused, the database keeps all new WAL until its disk is full. To limit that: "
                "ALTER SYSTEM SET max_slot_wal_keep_size = '20GB'; SELECT pg_reload_conf()"
            )
        if "*" in settings["synchronous_standby_names"]:
            warnings["synchronous_standby_names"] = (
                "synchronous_standby_names has a *, so commits may wait for this source; name the standbys there"
            )
        return warnings


class Slot:
    """The replication slot of one source. All its sessions have the same name."""

    def __init__(self, session: Session, name: str) -> None:
        self._session, self.name = session, name
        self._row = f"FROM pg_replication_slots WHERE slot_name = {literal(name)}"

    def end_others(self, sleep: Callable[[float], None]) -> None:
        """Ends the sessions of former owners. A stopped zombie would keep the slot, and the snapshot of its copy."""
        others = f"""SELECT active_pid AS pid {self._row} AND active UNION SELECT pid FROM pg_stat_activity
            WHERE application_name = {literal(self.name)} AND pid <> pg_backend_pid() AND usename = session_user"""
        pids, deadline = [row["pid"] for row in self._session.rows(others)], monotonic() + _EXIT_SECONDS
        # Only the first list is ended, so that a zombie cannot keep ending the sessions of its successor.
        ending = f"SELECT pg_terminate_backend(pid) FROM ({others}) AS others WHERE pid = ANY (ARRAY{pids}::int[])"
        while pids and self._session.rows(ending):
            if monotonic() > deadline:
                raise Unavailable(f"the replication slot {self.name} is still in use")
            sleep(0.02)

    def state(self) -> dict[str, Any] | None:
        """`now` is the end of the WAL, and `size` the part of it that the slot keeps."""
        found = self._session.rows(
            f"""SELECT confirmed_flush_lsn - '0/0' AS confirmed, wal_status = 'lost' AS is_lost, now - '0/0' AS now,
              now - restart_lsn AS size, database = current_database() AS is_here
            FROM pg_current_wal_flush_lsn() AS now, (SELECT * {self._row}) AS slot"""
        )
        return found[0] if found else None

    def gap(
        self, position: Position, system: str, publication: Publication, connect: Callable[[], Session]
    ) -> str | None:
        """Why the changes after the position cannot be read. PostgreSQL would skip some such gaps silently."""
        slot = self.state()
        if system != position.system or (slot is not None and not slot["is_here"]):
            return "the database is not the one that it has read so far"
        if slot is None or slot["confirmed"] is None:
            return f"its replication slot {self.name} is missing, as after a failover"
        if slot["is_lost"]:
            return f"the database has removed WAL that the slot {self.name} needs; see max_slot_wal_keep_size"
        if slot["confirmed"] > position.kept:
            return f"its replication slot {self.name} is ahead of the topics, as after a restore of the cluster"
        end = position.lsn + bool(position.count)
        if slot["now"] < end:
            return "the database is behind the topics, as after a restore or a failover"
        if publication.oid() != position.publication:
            return f"its publication {publication.name} was dropped, or is not the one that it has read so far"
        expected = position.last if position.last[0] >= slot["confirmed"] else None
        if slot["confirmed"] < end and self._last_commit(end, publication.name, connect) != expected:
            return "the database has other transactions than those that were copied, as after a restore or a failover"
        return None

    def _last_commit(self, end: int, publication: str, connect: Callable[[], Session]) -> tuple[int, ...] | None:
        """A restored database uses the same LSNs again, so only its transactions tell it from one that has crashed."""
        with connect() as session:
            with Stream(session, self.name, publication, 0).answering() as stream:
                found = stream.last_commit(end)
            self.release(session)
        return found

    def release(self, reader: Session) -> None:
        """Ends the session that reads the slot, and waits until the slot is free."""
        self._session.execute(f"SELECT pg_terminate_backend({reader.pid}, {_EXIT_SECONDS * 1000})")

    def create(self, replication: Session, on_wait: Callable[[], None]) -> int:
        """Creates the slot anew, and returns its LSN. The publication must be older than the slot."""
        self.drop()
        options = "(SNAPSHOT 'nothing', FAILOVER)" if replication.version >= 17 else "NOEXPORT_SNAPSHOT"
        created = replication.execute(f"CREATE_REPLICATION_SLOT {self.name} LOGICAL pgoutput {options}", on_wait)
        return lsn_number(created[1])

    def drop(self) -> None:
        self._session.execute(f"SELECT pg_drop_replication_slot(slot_name) {self._row}")

    def blocker(self, creator: Session) -> tuple[int, str] | None:
        """If a new slot waits for a transaction: an LSN that is before the slot's, and a description."""
        [lsn] = self._session.execute("SELECT pg_current_wal_flush_lsn()")
        for found in self._session.rows(
            f"""SELECT transactionid, (SELECT min(pid) FROM pg_stat_activity WHERE backend_xid = transactionid) AS pid
            FROM pg_locks WHERE pid = {creator.pid} AND locktype = 'transactionid' AND NOT granted"""
        ):
            owner = f" of process {found['pid']}" if found["pid"] else ", which is prepared"
            return lsn_number(lsn), f"waiting for the end of transaction {found['transactionid']}{owner}"
        return None

    def now(self) -> int:
        """An LSN after all commits so far. The stream reads only flushed WAL, so an empty commit causes a flush."""
        [lsn] = self._session.execute("SELECT pg_current_wal_insert_lsn()")
        self._session.execute(f"SELECT pg_current_xact_id() WHERE pg_current_wal_flush_lsn() < {literal(lsn)}")
        return lsn_number(lsn)
