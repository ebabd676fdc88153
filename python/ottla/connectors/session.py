"""Adds the statements and the calls of connectors to a session of SQL."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ottla.connectors import handle, statements
from ottla.connectors.endpoint import Endpoint
from ottla.connectors.verification.result import Verification
from ottla.errors import SqlError
from ottla.sql import session
from ottla.sql.dialects import parser
from ottla.sql.query import Message
from ottla.sql.runtime import catalog
from ottla.sql.session import Names, Outcome, error_at


class Session(session.Session):
    """The session of every connection."""

    def close(self, *, is_deleted: bool) -> None:
        """`is_deleted` says that the cluster's records will not outlive this call."""
        self.context.close()
        if is_deleted:
            statements.drop_slots(self.context)

    def handle_for(self, outcome: Outcome | catalog.Connector) -> Any:
        if isinstance(outcome, catalog.Connector):
            return handle.Connector(self.context, outcome)
        return super().handle_for(outcome)

    def connector(self, kind: str, name: str | None, given: Mapping[str, Any], *, replace: bool) -> handle.Connector:
        """Implements `Connection.source` and `Connection.sink`."""
        return handle.Connector(self.context, self.create_connector(kind, name, given, replace=replace))

    def create_connector(
        self, kind: str, name: str | None, given: Mapping[str, Any], *, replace: bool
    ) -> catalog.Connector:
        """Creates a connector, or continues the one of this name, and runs it in this process."""
        if self.is_read_only:
            raise SqlError("this connection may only read topics, so it cannot create a connector")
        self.context.flush()
        self.catalog.refresh()
        if_exists = "replace" if replace else "continue"
        return statements.create(self.context, kind, name, given, Names(self, {}), if_exists=if_exists, run=True)

    def named_connector(self, name: str) -> handle.Connector:
        # A read-only session gets no handle, because even `wait` writes to the catalog.
        if self.is_read_only:
            raise SqlError("this connection may only read topics; SHOW CONNECTORS has the statuses")
        self.catalog.refresh()
        return handle.Connector(self.context, statements.named(self.context, name))

    def verify(self, source: str, target: str, tables: Sequence[str], **options: Any) -> Verification:
        """See `Connection.verify`."""
        # Verifying asks the connectors to catch up, which writes to the catalog.
        if self.is_read_only:
            raise SqlError("this connection may only read topics, so it cannot verify a target")
        self.context.flush()
        # If psycopg is missing, this raises an ImportError that names the extra to install.
        Endpoint("postgresql").driver("source")
        from ottla.connectors.verification.verify import verify

        return verify(self.context, source, target, tables, **options)

    def _execute(self, statement: parser.Statement, run: bool, names: Names) -> Any:
        match statement:
            case parser.CreateConnector():
                if_exists = "replace" if statement.replace else "keep" if statement.if_not_exists else "refuse"
                return statements.create(
                    self.context, statement.kind, statement.name, statement.given, names, if_exists=if_exists, run=run
                )
            case parser.OnConnector():
                return self._on_connector(statement)
            case parser.Show(what="connectors"):
                return handle.show(self.context)
            case parser.Control(name=str(name)) if found := self.catalog.connector(name):
                if statement.action == "terminate":
                    raise error_at(f"{found.name} is a connector; use DROP CONNECTOR", statement, name)
                connector = handle.Connector(self.context, found)
                connector.pause() if statement.action == "pause" else connector.resume()
                return found
        return super()._execute(statement, run, names)

    def _on_connector(self, statement: parser.OnConnector) -> Any:
        context = self.context
        if statement.if_exists and self.catalog.connector(statement.name) is None:
            return Message(f"There is no connector {statement.name}")
        found = statements.named(context, statement.name)
        if statement.action == "drop":
            return Message(statements.drop(context, found))
        if statement.action == "describe":
            return handle.describe(context, found)
        return statements.recopy(context, found, statement.table, deletes_topic=statement.delete_topic)
