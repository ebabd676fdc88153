"""Ottla: a Kafka-compatible cluster inside this process, and a client for any Kafka cluster.

>>> import ottla
>>> with ottla.Cluster() as cluster:
...     print(cluster.bootstrap_servers)  # any Kafka client can connect
127.0.0.1:...

This module exports all public names except those in `ottla.aio`, the asyncio client, and `ottla.plot`. In the examples,
`kafka` is a connection to an empty cluster.

`python -m ottla` and the `ottla` command run the bundled program, which starts nodes and provides the admin tools.
"""

from typing import TYPE_CHECKING as _TYPE_CHECKING
from typing import Any as _Any

import ottla._common.plain_imports as _plain_imports  # noqa: F401
from ottla._client.admin import Admin
from ottla._client.arrow import RecordBatch, Records
from ottla._client.consumer import Consumer
from ottla._client.consumption import Consumption
from ottla._client.group import Group, GroupMember, GroupProgress, RevivedJobs
from ottla._client.producer import Delivery, RecordMetadata
from ottla._client.queue import Job, Queue
from ottla._client.range import Range
from ottla._client.record import Record
from ottla._client.settings import SettingValue
from ottla._client.subject import Subject
from ottla._client.tiering import RemoteLog, RemoteTopic
from ottla._client.topic import PartitionState, Topic
from ottla._client.transactions import Transaction, TransactionalProducer
from ottla._cluster.console import Console
from ottla._cluster.copies import Archive, Copier, Mirror
from ottla._common.c_library import get_include, get_library
from ottla._common.error_codes import ErrorCode
from ottla._display.table import Table
from ottla._lessons import Lesson, lessons
from ottla._native import version as _version
from ottla._serialization.pydantic_values import Json
from ottla._serialization.schema import Avro, Schema, SchemaReference
from ottla._sql import register_magic as _register_magic
from ottla.cluster import Cluster, LogCallback, Node
from ottla.connection import Connection, connect
from ottla.errors import (
    ClosedError,
    DecodeError,
    DeliveryError,
    Error,
    FencedError,
    InUseError,
    NotConnectedError,
    RegistryError,
    SettingError,
    SqlError,
    TimedOutError,
    TopicExistsError,
    UnknownTopicError,
)
from ottla.faults._base import Fault, UnmatchedFaultWarning
from ottla.faults._chaos import Chaos
from ottla.faults._disks import LostRecords
from ottla.faults._requests import LoggedRequest, RequestLog
from ottla.simulation import Simulation, lesson

__version__ = _version()
"""The version of the package and its library."""

__all__ = [
    "Admin",
    "Archive",
    "Avro",
    "Chaos",
    "ClosedError",
    "Cluster",
    "Connection",
    "Console",
    "Consumer",
    "Consumption",
    "Copier",
    "DecodeError",
    "Delivery",
    "DeliveryError",
    "Error",
    "ErrorCode",
    "Fault",
    "FencedError",
    "Group",
    "GroupMember",
    "GroupProgress",
    "InUseError",
    "Job",
    "Json",
    "Lesson",
    "LogCallback",
    "LoggedRequest",
    "LostRecords",
    "Mirror",
    "Node",
    "NotConnectedError",
    "PartitionState",
    "Queue",
    "Range",
    "Record",
    "RecordBatch",
    "RecordMetadata",
    "Records",
    "RegistryError",
    "RemoteLog",
    "RemoteTopic",
    "RequestLog",
    "RevivedJobs",
    "Schema",
    "SchemaReference",
    "SettingError",
    "SettingValue",
    "Simulation",
    "SqlError",
    "Subject",
    "Table",
    "TimedOutError",
    "Topic",
    "TopicExistsError",
    "Transaction",
    "TransactionalProducer",
    "UnknownTopicError",
    "UnmatchedFaultWarning",
    "__version__",
    "connect",
    "get_include",
    "get_library",
    "lesson",
    "lessons",
]

_register_magic()

if _TYPE_CHECKING:
    from ottla import aio as aio
    from ottla import plot as plot


def __getattr__(name: str) -> _Any:
    """Imports `ottla.aio` and `ottla.plot` on first use. asyncio takes longer to import than everything else."""
    if name not in ("aio", "plot"):
        raise AttributeError(f"module 'ottla' has no attribute {name!r}")
    import importlib

    return importlib.import_module(f"ottla.{name}")
