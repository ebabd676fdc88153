"""Deletes what applications have left in a cluster, for `Cluster.reset`."""

from __future__ import annotations

import contextlib

from ottla._client.api import client_of
from ottla._common.error_codes import ErrorCode
from ottla._sql import sessions_of
from ottla.connection import Connection
from ottla.errors import DeliveryError, Error, RegistryError, error_with

_FLUSH_SECONDS = 30
_GROUP_RESOURCE = 32  # in ListConfigResources
_SCHEMA_IS_REFERENCED = 42206


def delete_topics_and_groups(connection: Connection) -> None:
    sessions_of(connection).close(is_deleted=True)  # its queries would create their topics again
    with contextlib.suppress(DeliveryError):  # it was logged, and all records are about to be deleted
        connection.flush(_FLUSH_SECONDS)
    for transaction in connection.admin.list_transactions()["transactions"]:
        if transaction["state"] == "ongoing":
            connection.admin.abort_transaction(transaction["transactionalId"])
    for group in connection.groups():
        try:
            connection.group(group).delete(missing_ok=True)
        except Error as error:
            if error.code != ErrorCode.NON_EMPTY_GROUP:
                raise
    _reset_group_settings(connection)
    for topic in connection.topics():
        connection.delete_topic(topic, missing_ok=True)


def _reset_group_settings(connection: Connection) -> None:
    """Group settings outlive their groups, so they must be reset separately."""
    response = connection.admin.send_request("ListConfigResources", {"resourceTypes": [_GROUP_RESOURCE]})
    if response["errorCode"]:
        raise error_with(response["errorCode"], "cannot list the groups that have settings")
    for group in (resource["resourceName"] for resource in response["configResources"]):
        settings = connection.admin.describe_settings("group", group)
        connection.group(group).configure(
            {setting["name"]: None for setting in settings if setting.get("source") == "group"}
        )


def delete_subjects(connection: Connection) -> None:
    """A subject can be deleted only after those that refer to it."""
    left = client_of(connection).registry.request("GET", "/subjects?deleted=true", about="subjects")
    if left:
        from ottla._serialization.typed import forget_schemas  # imported late, because few programs need it

        forget_schemas(client_of(connection))
    while left:
        referenced = []
        for subject in left:
            try:
                connection.subject(subject).delete(permanent=True)
            except RegistryError as error:
                referenced.append(subject)
                if error.error_code != _SCHEMA_IS_REFERENCED or referenced == left:
                    raise
        left = referenced
