"""Faults on requests, and the request log."""

from __future__ import annotations

from ottla.faults._base import FaultApi


class RequestFaults(FaultApi):
    """The methods of a `Cluster` for faults on requests, and the request log."""
