"""Connectors: a source copies a database or files into topics, and a sink copies a topic out, exactly once.

Create them with `Connection.source` and `Connection.sink`, with `ottla source` and `ottla sink`, or in SQL.
"""

from ottla.connectors.handle import Connector, Status, TableStatus
from ottla.connectors.target import Step, Target
from ottla.connectors.verification.result import Difference, TableVerification, Verification

__all__ = ["Connector", "Difference", "Status", "Step", "TableStatus", "TableVerification", "Target", "Verification"]
