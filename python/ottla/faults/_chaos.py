"""Random faults."""

from __future__ import annotations

from ottla.faults._base import FaultApi


class ChaosFaults(FaultApi):
    """The methods of a `Cluster` for random faults."""
