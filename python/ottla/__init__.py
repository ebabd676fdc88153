"""Ottla: a Kafka-compatible cluster inside this process.

    import ottla

    with ottla.Cluster() as cluster:
        print(cluster.bootstrap_servers)  # "127.0.0.1:40123": any Kafka client connects

`python -m ottla` and the command `ottla` run the program, which starts nodes and has tools for their files.
"""

from typing import TYPE_CHECKING as _TYPE_CHECKING
from typing import Any as _Any

from ottla._native import version as _version
from ottla.cluster import Cluster, LogCallback, Node
from ottla.codes import ErrorCode
from ottla.connection import Connection, connect
from ottla.consumer import Consumer
from ottla.consuming import Consumption
from ottla.delivery import Delivery, Stored
from ottla.errors import (
    ClosedError, DecodeError, DeliveryError, Error, FencedError, InUseError, NotConnectedError, SettingError, TimedOutError, TopicExistsError, UnknownTopicError,
)
from ottla.group import Group, GroupMember
from ottla.reading import Range
from ottla.record import Record
from ottla.settings import SettingValue
from ottla.simulation import Simulation
from ottla.table import Table
from ottla.topic import PartitionState, Topic
from ottla.transactions import TransactionalProducer

__version__ = _version()
__all__ = [
    "ClosedError", "Cluster", "Connection", "Consumer", "Consumption", "DecodeError", "Delivery", "DeliveryError", "Error", "ErrorCode", "FencedError", "Group", "GroupMember", "InUseError", "LogCallback", "Node",
    "NotConnectedError", "PartitionState", "Range", "Record", "SettingError", "SettingValue", "Simulation", "Stored", "Table", "TimedOutError", "Topic", "TopicExistsError", "TransactionalProducer",
    "UnknownTopicError", "__version__", "connect",
]

if _TYPE_CHECKING:
    from ottla import aio as aio


def __getattr__(name: str) -> _Any:
    """Imports `ottla.aio` when it is first used, because asyncio takes longer to import than all the rest."""
    if name != "aio":
        raise AttributeError(f"module 'ottla' has no attribute {name!r}")
    import importlib

    return importlib.import_module("ottla.aio")
