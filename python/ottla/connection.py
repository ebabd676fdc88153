"""A connection to a cluster: Ottla, Apache Kafka, or any other that speaks Kafka's protocol."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Any

from ottla._client.api import BaseConnection
from ottla._client.client import Client
from ottla._client.settings import SettingValue, client_settings
from ottla._client.summaries import cluster_page
from ottla._common.sync import run_blocking
from ottla._common.validation import milliseconds
from ottla._display.render import Displayable, Page
from ottla._sql import SqlApi, SqlSessions

__all__ = ["Connection", "connect"]


class Connection(BaseConnection, SqlApi, Displayable):
    """A thread-safe connection to a cluster, created by `ottla.connect`.

    A forked child gets its own connection when it uses this one. Records in flight stay with the parent.

    Buffered records are sent, and any failures logged, when the interpreter or a `multiprocessing` child exits. A child
    that is terminated, for example by `with Pool()`, keeps sending for up to five seconds unless it handles SIGTERM
    itself. Nothing is sent or logged after `os._exit` or any other fatal signal, so call `flush()` first.

    >>> with ottla.Cluster() as cluster, ottla.connect(cluster.bootstrap_servers) as connection:
    ...     _ = connection.create_topic("orders")
    ...     connection.topics()
    ['orders']
    """

    def __init__(self, client: Client, *, sql_read_only: bool) -> None:
        super().__init__(client)
        self._sql = SqlSessions(client, is_read_only=sql_read_only)

    def _sql_sessions(self) -> SqlSessions:
        return self._sql

    def __enter__(self) -> Connection:
        return self

    def _page(self) -> Page:
        return run_blocking(
            cluster_page(self._client, f"Cluster at {dict(self._client.settings)['bootstrap.servers']}")
        )


def connect(
    bootstrap_servers: str | list[str] | Mapping[str, Any] | None = None,
    *,
    config: str | os.PathLike[str] | None = None,
    schema_registry: str | list[str] | None = None,
    timeout: float = 10,
    sql_read_only: bool = False,
    settings: Mapping[str, SettingValue] | None = None,
    **keywords: SettingValue,
) -> Connection:
    """Connects to a cluster.

    Instead of addresses, you can pass the whole configuration of a confluent-kafka client, as a dictionary with
    librdkafka's names. Keys are then hashed with CRC32 and a new group starts at the latest offset, as in librdkafka,
    unless the dictionary says otherwise. All other defaults are this client's own.

    config            a client properties file, such as the one that `ottla user add` writes, with the cluster's address
                      and the credentials. The other arguments override it
    schema_registry   one or more schema registry URLs for typed topics. Defaults to the cluster's own registry
    timeout           how many seconds to keep trying before a NotConnectedError names the step that failed. With 0, it
                      connects in the background. Rejected credentials raise an Error with the code
                      SASL_AUTHENTICATION_FAILED immediately
    sql_read_only     if True, `sql()` may only read topics. It cannot change anything, or access files, URLs,
                      extensions, settings or Python variables. The connection's other methods are not restricted
    settings          producer and consumer settings under their Kafka names: {"linger.ms": 0}
    keywords          more settings, with underscores in place of dots

    >>> with ottla.Cluster() as cluster, ottla.connect(cluster.bootstrap_servers, compression_type="zstd") as kafka:
    ...     kafka.topic("orders", value="json").send({"id": 1}, key="eu").result().offset
    0
    """
    client = Client(client_settings(bootstrap_servers, config, schema_registry, settings, keywords))
    if timeout:
        try:
            client.native.connect(milliseconds(timeout))
        except BaseException:
            client.release()
            raise
    return Connection(client, sql_read_only=sql_read_only)
