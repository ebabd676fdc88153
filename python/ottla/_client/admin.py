"""Admin operations. Each method is named after its operation in docs/reference/admin.md."""

from __future__ import annotations

import warnings
from collections.abc import Mapping, Sequence
from typing import Any, Literal

from ottla._client.client import Client
from ottla._client.settings import SettingValue, changes_of
from ottla._client.tiering import RemoteLog, RemoteTopic, remote_logs_of, remote_topics_of
from ottla._common.hints import AttributeHints
from ottla._common.sync import blocking
from ottla._common.validation import TopicOrName, check_int, topic_name

_Kind = Literal["topic", "group", "node", "logger"]
_Entity = Mapping[str, "str | None"]


class Admin(AttributeHints):
    """Admin operations on nodes, replicas, tiered storage, settings, users, ACLs, quotas and transactions.

    Get it from the `admin` attribute of a `Connection` or a `Cluster`. Each method is named after its operation in
    docs/reference/admin.md, and returns the same JSON that the `ottla` command prints. Those for tiered storage return
    lists of named tuples, which `print` and a notebook show as tables.

    >>> kafka.admin.describe_cluster()["health"]
    'healthy'
    """

    _own_hints = {
        **{name: f"use the connection's {name}()" for name in ("create_topic", "alter_topic", "delete_topic")},
        **dict.fromkeys(("create_user", "add_user"), "set_password() adds a user"),
        "set_quota": "use change_quotas()",
        "list_topics": "use the connection's topics()",
        "list_groups": "use the connection's groups()",
        "request": "use send_request()",
    }

    def __init__(self, client: Client) -> None:
        self._client = client

    # --- The cluster

    @blocking
    async def describe_cluster(self) -> dict[str, Any]:
        """Returns the nodes, partitions and problems of the cluster, as `ottla cluster --json` prints them.

        "health" is "healthy", "degraded", "unavailable" if there is no quorum, or "unknown" if this user may not
        describe the quorum. Each entry in "problems" has a stable "code", a "severity", a "problem" and a "remedy", and
        the "node" if one has reported it. Entries marked as "advice" do not affect the health.

        >>> cluster = kafka.admin.describe_cluster()
        >>> cluster["health"], cluster["problems"], [node["state"] for node in cluster["nodes"]]
        ('healthy', [], ['up'])
        """
        return dict(await self._client.admin("describe_cluster"))

    @blocking
    async def describe_quorum(self) -> Any:
        """Returns the leader, voters and observers of the metadata quorum. Raises an Error if it has no leader."""
        return await self._client.admin("describe_quorum")

    @blocking
    async def describe_activity(self) -> dict[str, Any]:
        """Returns the throughput of the "nodes", one hour of "history", and recent "events" such as elections."""
        return dict(await self._client.admin("describe_activity"))

    @blocking
    async def can_stop(self, *nodes: int) -> bool:
        """Returns whether the nodes with these ids can all be stopped now, like `ottla cluster can-stop`.

        They can if no partition would go offline or fall below min.insync.replicas, and the quorum would keep its
        majority. Raises an Error if that cannot be determined. `run("can_stop", ...)` also returns the reasons.

        >>> kafka.admin.can_stop(1)  # it is the only one
        False
        """
        return bool((await self._client.admin("can_stop", nodes=nodes))["canStop"])

    @blocking
    async def describe_upgrade(self) -> dict[str, Any]:
        """Returns the finalized "level" of the ottla.version feature, and the levels that the "nodes" support."""
        return dict(await self._client.admin("describe_upgrade"))

    @blocking
    async def finalize_upgrade(self, level: int | None = None, *, dry_run: bool = False) -> int:
        """Finalizes a level of the ottla.version feature, and returns it. You cannot roll back afterwards.

        level     defaults to the highest level that all nodes support
        dry_run   if True, only checks that the upgrade is possible

        If a node is down or too old, raises an Error that names it. Does nothing if the level is already finalized.
        """
        return int((await self._client.admin("finalize_upgrade", level=level, dryRun=bool(dry_run)))["level"])

    # --- Topics and replicas

    @blocking
    async def describe_topics(self, *topics: TopicOrName) -> list[dict[str, Any]]:
        """Returns the partitions of these topics, or of all topics, with the lag of each replica."""
        return list(await self._client.admin("describe_topics", topics=topics))

    @blocking
    async def delete_records(self, topic: TopicOrName, offsets: Mapping[int, int]) -> None:
        """Deletes the records below the given offset in each partition.

        >>> orders = kafka.topic("orders")
        >>> _ = orders.send(b"tea"), orders.send(b"milk")
        >>> kafka.admin.delete_records(orders, {0: 1})
        >>> [record.value for record in orders.read()]
        [b'milk']
        """
        await self._client.flush_topic(topic_name(topic))
        await self._client.admin("delete_records", topic=topic_name(topic), offsets=dict(offsets))

    @blocking
    async def reassign(
        self, topic: TopicOrName, replicas: Mapping[int, Sequence[int]], *, timeout: float = 600
    ) -> None:
        """Moves partitions to other nodes, and waits for the moves to finish. They continue after a timeout.

        replicas   the node ids for each partition. The first one is the preferred leader
        """
        await self._client.admin("reassign", timeout, topic=topic_name(topic), replicas=dict(replicas))

    @blocking
    async def balance(self, *, dry_run: bool = False, timeout: float = 600) -> dict[str, Any]:
        """Spreads replicas and leaders evenly across the nodes, like `ottla balance`, and returns the plan.

        >>> kafka.admin.balance(dry_run=True)["moves"]
        []
        """
        return dict(await self._client.admin("balance", timeout, dryRun=bool(dry_run)))

    @blocking
    async def drain(self, *nodes: int, dry_run: bool = False, timeout: float = 600) -> dict[str, Any]:
        """Moves all replicas off the nodes with these ids, like `ottla cluster drain`, and returns the plan.

        If the drain cannot succeed, raises an Error before anything moves.
        """
        return dict(await self._client.admin("drain", timeout, nodes=nodes, dryRun=bool(dry_run)))

    @blocking
    async def cancel_drain(self, *nodes: int) -> list[dict[str, Any]]:
        """Cancels the drain of the nodes with these ids, and returns the moves that were cancelled."""
        return list(await self._client.admin("cancel_drain", nodes=nodes))

    @blocking
    async def list_moves(self) -> list[dict[str, Any]]:
        """Returns the moves in progress. Each has a "topic", a "partition", and the "from" and "to" replicas."""
        return list(await self._client.admin("list_moves"))

    @blocking
    async def cancel_moves(self, topic: TopicOrName | None = None) -> list[dict[str, Any]]:
        """Cancels the moves of a topic, or all moves, and returns them."""
        return list(await self._client.admin("cancel_moves", topic=topic))

    @blocking
    async def elect_leaders(self, topic: TopicOrName, partition: int | None = None) -> list[dict[str, Any]]:
        """Elects the preferred leader of one partition, or of all partitions of the topic, and returns them."""
        return list(await self._client.admin("elect_leaders", topic=topic_name(topic), partition=partition))

    @blocking
    async def scrub(self, *topics: TopicOrName, timeout: float = 600) -> dict[str, Any]:
        """Checks the stored records of these topics, or of all topics, and compares their replicas, like `ottla scrub`.

        Returns the report.

        >>> kafka.admin.scrub()["damage"]
        []
        """
        return dict(await self._client.admin("scrub", timeout, topics=topics))

    @blocking
    async def recopy_replica(self, topic: TopicOrName, partition: int, broker: int) -> None:
        """Makes a broker replace its replica with a copy of the others, like `ottla scrub --recopy`.

        It returns when the broker has begun. The broker keeps its old files. Another replica must be in sync.
        """
        await self._client.admin("recopy_replica", topic=topic_name(topic), partition=partition, broker=broker)

    # --- Tiered storage

    @blocking
    async def describe_remote_logs(self, *topics: TopicOrName) -> list[RemoteLog]:
        """Returns both tiers of each partition of these topics, or of all topics, like `ottla tier describe`.

        A topic that is not tiered has no entries.

        >>> kafka.admin.describe_remote_logs()
        []
        """
        return remote_logs_of(await self._client.admin("describe_remote_logs", topics=topics))

    @blocking
    async def list_remote_topics(self, *, timeout: float = 60) -> list[RemoteTopic]:
        """Returns the topics in the cluster's bucket, whichever cluster wrote them, like `ottla tier list`."""
        return remote_topics_of(await self._client.admin("list_remote_topics", timeout))

    @blocking
    async def attach_topic(
        self,
        name: TopicOrName,
        *,
        source: str | None = None,
        source_id: str | None = None,
        replication_factor: int | None = None,
        settings: Mapping[str, SettingValue] | None = None,
        timeout: float = 60,
    ) -> list[RemoteLog]:
        """Creates a read-only topic from a topic in the bucket, like `ottla tier attach`, and returns its partitions.

        It returns when the history can be read. The topic has the same offsets as its source, and follows the source's
        uploads. Nothing is copied. If the topic is attached to that source already, nothing changes.

        name        the topic's name in this cluster
        source      its name in the bucket; by default `name`, or any name if `source_id` is given
        source_id   its id in the bucket, which is needed if several topics there have the same name
        settings    replace those of the source. A value of None restores the default
        """
        check_int("replication_factor", replication_factor, 1)
        attached = await self._client.admin(
            "attach_topic",
            timeout,
            topic=topic_name(name),
            source=source,
            sourceId=source_id,
            replicationFactor=replication_factor,
            settings=changes_of(settings or {}),
        )
        logs = remote_logs_of(attached)
        if troubled := next((log for log in logs if log.problem), None):
            warnings.warn(f"{troubled.topic}-{troubled.partition}: {troubled.problem}", RuntimeWarning, stacklevel=1)
        return logs

    @blocking
    async def take_over_topic(self, name: TopicOrName, *, timeout: float = 60) -> int:
        """Makes this cluster the owner of a topic's attached and halted partitions, like `ottla tier take-over`.

        It waits until that is done, and returns the number of these partitions. Stop the former owner first: its
        partitions halt, and the records that it has not uploaded never reach this cluster. To bring back a deleted
        topic, attach it and take it over.

        It is refused if the source has other folders than at the attach, or a longer retention than this topic.
        """
        return int((await self._client.admin("take_over_topic", timeout, topic=topic_name(name)))["takenOver"])

    # --- Settings and quotas

    @blocking
    async def describe_settings(self, kind: _Kind, name: TopicOrName | int) -> list[dict[str, Any]]:
        """Returns all settings of a topic, group, node or logger. Each has a "name", a "value" and a "source".

        name   for a node or a logger, the node id. Use "all" for the defaults that apply to every node
        """
        return list(await self._client.admin("describe_settings", kind=kind, name=_owner(name)))

    @blocking
    async def change_settings(self, kind: _Kind, name: TopicOrName | int, settings: Mapping[str, SettingValue]) -> None:
        """Changes settings atomically: either all of them change or none does. A value of None restores the default.

        >>> orders = kafka.create_topic("orders")
        >>> kafka.admin.change_settings("topic", orders, {"retention.ms": 60_000})
        >>> [one["value"] for one in kafka.admin.describe_settings("topic", orders) if one["name"] == "retention.ms"]
        ['60000']
        """
        await self._client.admin("change_settings", kind=kind, name=_owner(name), settings=changes_of(settings))

    @blocking
    async def list_quotas(self, entity: _Entity | None = None) -> list[dict[str, Any]]:
        """Returns each "entity" with its "quotas". With `entity`, returns only those that include its parts."""
        return list(await self._client.admin("list_quotas", entity=entity))

    @blocking
    async def change_quotas(self, entity: _Entity, quotas: Mapping[str, float | None]) -> None:
        """Sets quotas. A value of None removes the quota.

        entity   names for "user", "client-id" or "ip". A name of None sets the default for those without their own
                 quota

        >>> kafka.admin.change_quotas({"client-id": "billing"}, {"producer_byte_rate": 1000})
        >>> kafka.admin.list_quotas()
        [{'entity': {'client-id': 'billing'}, 'quotas': {'producer_byte_rate': 1000}}]
        """
        await self._client.admin("change_quotas", entity=entity, quotas=quotas)

    # --- Users and ACLs

    @blocking
    async def list_users(self) -> list[dict[str, Any]]:
        """Returns each "user" that has a password, with its "mechanisms"."""
        return list(await self._client.admin("list_users"))

    @blocking
    async def set_password(self, user: str, password: str) -> None:
        """Adds a SCRAM user, or changes an existing user's password.

        >>> with ottla.Cluster(secure=True) as cluster:
        ...     cluster.admin.set_password("billing", "a secret")
        ...     [one["user"] for one in cluster.admin.list_users()]
        ['admin', 'billing']
        """
        await self._client.admin("set_password", user=user, password=password)

    @blocking
    async def delete_user(self, user: str) -> None:
        """Deletes a user's password. The ACLs remain, and apply to any token or certificate with that name."""
        await self._client.admin("delete_user", user=user)

    @blocking
    async def list_acls(self) -> list[dict[str, Any]]:
        """Returns all ACLs, as `ottla acl list` prints them."""
        return list(await self._client.admin("list_acls"))

    @blocking
    async def create_acl(
        self,
        user: str,
        operation: str,
        type: str,
        name: TopicOrName | None = None,
        *,
        host: str = "*",
        deny: bool = False,
    ) -> None:
        """Creates an ACL that allows or denies a user an operation on a resource.

        operation   such as "read", "write" or "all"
        type        the resource type, such as "topic", "group" or "cluster"
        name        the resource name. A trailing * makes it a prefix. The cluster resource has no name

        >>> with ottla.Cluster(secure=True) as cluster:
        ...     cluster.admin.create_acl("billing", "read", "topic", "orders*")
        ...     cluster.admin.explain_acl("billing", "read", "topic", "orders-eu")["allowed"]
        True
        """
        await self._client.admin(
            "create_acl", user=user, operation=operation, type=type, name=name, host=host, deny=deny
        )

    @blocking
    async def delete_acl(
        self,
        user: str,
        operation: str,
        type: str,
        name: TopicOrName | None = None,
        *,
        host: str = "*",
        deny: bool = False,
    ) -> None:
        """Deletes the ACL that `create_acl` creates from the same arguments."""
        await self._client.admin(
            "delete_acl", user=user, operation=operation, type=type, name=name, host=host, deny=deny
        )

    @blocking
    async def explain_acl(
        self, user: str, operation: str, type: str, name: TopicOrName | None = None, *, host: str = "*"
    ) -> dict[str, Any]:
        """Returns whether the operation is "allowed", along with the deciding "acl" and an "explanation"."""
        return dict(
            await self._client.admin("explain_acl", user=user, operation=operation, type=type, name=name, host=host)
        )

    @blocking
    async def describe_permissions(
        self, *, topic: TopicOrName | None = None, group: str | None = None
    ) -> dict[str, Any]:
        """Returns the operations that this client may perform on the "cluster", the "topic" and the "group"."""
        return dict(await self._client.admin("describe_permissions", topic=topic, group=group))

    # --- Transactions

    @blocking
    async def list_transactions(self) -> dict[str, Any]:
        """Returns the coordinators' "transactions", whether the list is "complete", and the "missing" nodes."""
        return dict(await self._client.admin("list_transactions"))

    @blocking
    async def list_hanging_transactions(self) -> list[dict[str, Any]]:
        """Returns the transactions that are open in a partition but unknown to their coordinators."""
        return list(await self._client.admin("list_hanging_transactions"))

    @blocking
    async def abort_transaction(self, id: str | None = None, *, partition: str | None = None) -> None:
        """Aborts the open transaction of a transactional id, and fences its producer.

        partition   use instead of an id to abort the hanging transactions of a partition, such as "orders-0"
        """
        await self._client.admin("abort_transaction", id=id, partition=partition)

    # --- Mirrors

    @blocking
    async def list_mirrors(self) -> list[dict[str, Any]]:
        """Lists the mirror topics with their "state", "lag" and "problem". `ottla.Mirror` creates and promotes them.

        >>> kafka.admin.list_mirrors()
        []
        """
        return list(await self._client.admin("list_mirrors"))

    # --- Anything else

    @blocking
    async def run(self, operation: str, arguments: Mapping[str, Any] | None = None, *, timeout: float = 30) -> Any:
        """Runs any operation from docs/reference/admin.md with the given arguments, and returns its result.

        It finds the responsible nodes, retries until the timeout, and raises the brokers' errors.

        >>> kafka.admin.run("create_topic", {"topic": "orders", "partitions": 3})
        {'topic': 'orders'}
        """
        return await self._client.admin(operation, timeout, **(arguments or {}))

    @blocking
    async def send_request(
        self, api: str, body: Mapping[str, Any] | None = None, *, to: str = "", timeout: float = 30
    ) -> Any:
        """Sends any Kafka protocol request and returns the response. Both are dictionaries with Kafka's field names.

        to    the destination: any broker, "broker 2", "partition 0 of orders" (its leader), "group ID" or
              "transaction ID" (its coordinator)

        Raises an Error if no response arrives. Error codes from the broker are returned in the response.

        >>> response = kafka.admin.send_request("DescribeGroups", {"groups": ["billing"]}, to="group billing")
        >>> response["groups"][0]["groupId"]
        'billing'
        """
        return await self._client.request(api, body, to, timeout)

    def __repr__(self) -> str:
        return f"<ottla.Admin of {dict(self._client.settings)['bootstrap.servers']}>"


def _owner(name: TopicOrName | int) -> TopicOrName:
    return str(name) if isinstance(name, int) else name
