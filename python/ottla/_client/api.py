"""The methods that connections and clusters share, except those of SQL, which is built on them."""

from __future__ import annotations

import warnings
from collections.abc import Mapping
from typing import Any, Literal, overload

from ottla._client.admin import Admin
from ottla._client.client import Client
from ottla._client.consumer import Consumer
from ottla._client.group import Group
from ottla._client.record import TopicSerdes
from ottla._client.settings import SettingValue, changes_of
from ottla._client.subject import Subject
from ottla._client.topic import Topic
from ottla._client.topic_client import TopicClient, specs_of
from ottla._client.transactions import TransactionalProducer, TransactionManager
from ottla._common.hints import AttributeHints, keyword_hints
from ottla._common.sync import blocking, run_blocking
from ottla._common.validation import NamedTopic, TopicOrName, check_int, topic_name
from ottla._serialization.serdes import SerdePair, SerdeSpec
from ottla.errors import Error

_DRAIN_SECONDS = 2  # a topic may be deleted just because it takes no records
_LIST_SECONDS = 6  # long enough for an unresponsive broker to be fenced, and for a second attempt

CONNECTION_HINTS = {
    **{name: f"use admin.{name}()" for name in vars(Admin) if not name.startswith("_")},
    **dict.fromkeys(("create_user", "add_user"), "admin.set_password() adds a user"),
    "set_quota": "use admin.change_quotas()",
    **{name: f"use ottla.Archive(path).{name}(cluster)" for name in ("backup", "restore")},
    "mirror": "use ottla.Mirror(source, target)",
    "request": "admin.send_request() sends a request",
}


class ClientApi(AttributeHints):
    """The methods that `Connection` and `Cluster` share."""

    _own_hints = CONNECTION_HINTS

    def _connect(self) -> BaseConnection:
        raise NotImplementedError

    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: Literal["bytes"] = ...) -> Topic[str, bytes]: ...
    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: Literal["str"]) -> Topic[str, str]: ...
    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: Literal["int"]) -> Topic[str, int]: ...
    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: Literal["float"]) -> Topic[str, float]: ...
    @overload
    def topic[V](self, name: str, *, key: Literal["str"] = ..., value: SerdePair[V]) -> Topic[str, V]: ...
    @overload
    def topic[V](self, name: str, *, key: Literal["str"] = ..., value: type[V]) -> Topic[str, V]: ...
    @overload
    def topic(self, name: str, *, key: Literal["str"] = ..., value: SerdeSpec) -> Topic[str, Any]: ...
    @overload
    def topic[K, V](self, name: str, *, key: type[K], value: type[V]) -> Topic[K, V]: ...
    @overload
    def topic(self, name: str, *, key: SerdeSpec, value: Literal["bytes"] = ...) -> Topic[Any, bytes]: ...
    @overload
    def topic(self, name: str, *, key: SerdeSpec, value: Literal["str"]) -> Topic[Any, str]: ...
    @overload
    def topic(self, name: str, *, key: SerdeSpec, value: Literal["int"]) -> Topic[Any, int]: ...
    @overload
    def topic(self, name: str, *, key: SerdeSpec, value: Literal["float"]) -> Topic[Any, float]: ...
    @overload
    def topic[V](self, name: str, *, key: SerdeSpec, value: SerdePair[V]) -> Topic[Any, V]: ...
    @overload
    def topic[V](self, name: str, *, key: SerdeSpec, value: type[V]) -> Topic[Any, V]: ...
    @overload
    def topic(self, name: str, *, key: SerdeSpec, value: SerdeSpec) -> Topic[Any, Any]: ...
    @overload
    def topic(self, name: NamedTopic, *, key: SerdeSpec = ..., value: SerdeSpec = ...) -> Topic[Any, Any]: ...
    def topic(
        self, name: TopicOrName, *, key: SerdeSpec | None = None, value: SerdeSpec | None = None
    ) -> Topic[Any, Any]:
        """Returns a topic for sending and reading.

        key, value   the key and value serdes: "bytes", "str", "json", "int" or "float" (Java's Long and Double), a pair
                     of functions (encode, decode), or `Json(Model)` for a Pydantic model as plain JSON. By default,
                     keys are "str" and values "bytes". If `name` is a `Topic`, its serdes are the defaults

        A typed topic keeps its schemas in the registry, and its records use Confluent's wire format. Its serde is a
        dataclass, a TypedDict, a Pydantic model, a Protobuf class, a `Schema` or schema text. Sending the first record
        registers that schema, and records of other versions are resolved to it. The "registry" serde reads each record
        as a dict using the record's own schema, and writes with the version that is the subject's latest when the first
        record is sent. A request to the registry may take up to max.block.ms.

        >>> kafka.topic("orders", value="json")
        <ottla.Topic orders, key=str, value=json>
        >>> import dataclasses
        >>> Order = dataclasses.make_dataclass("Order", [("id", int)])
        >>> _ = kafka.topic("orders", value=Order).send(Order(1))
        >>> [record.value for record in kafka.topic("orders", value="registry").read()]
        [{'id': 1}]
        """
        default_key, default_value = specs_of(name)
        connection = self._connect()
        client = client_of(connection)
        serdes = TopicSerdes(
            topic_name(name), default_key if key is None else key, default_value if value is None else value, client
        )
        return Topic(connection, TopicClient(client, serdes))

    @blocking
    @keyword_hints
    async def create_topic(
        self,
        name: TopicOrName,
        partitions: int | None = None,
        *,
        replication_factor: int | None = None,
        settings: Mapping[str, SettingValue] | None = None,
        exist_ok: bool = False,
        key: SerdeSpec | None = None,
        value: SerdeSpec | None = None,
    ) -> Topic[Any, Any]:
        """Creates a topic and returns it. If it already exists, raises a TopicExistsError unless `exist_ok` is set.

        partitions, replication_factor   default to the cluster's settings
        key, value                       the serdes of the returned topic, as for `topic()`

        >>> prices = kafka.create_topic("prices", partitions=3, settings={"cleanup.policy": "compact"}, value="json")
        >>> prices, len(prices.partitions())
        (<ottla.Topic prices, key=str, value=json>, 3)
        """
        topic: Topic[Any, Any] = self.topic(name, key=key, value=value)  # type: ignore[arg-type]
        check_int("partitions", partitions, 1)
        check_int("replication_factor", replication_factor, 1)
        await client_of(self).admin(
            "create_topic",
            topic=topic,
            partitions=partitions,
            replicationFactor=replication_factor,
            settings=changes_of(settings or {}),
            existOk=bool(exist_ok),
        )
        return topic

    @blocking
    @keyword_hints
    async def alter_topic(
        self,
        name: TopicOrName,
        *,
        partitions: int | None = None,
        replication_factor: int | None = None,
        timeout: float = 600,
    ) -> None:
        """Adds partitions to a topic or changes its replication factor, and waits until the replicas are in sync.

        Existing records stay where they are, so new records for a key may go to a different partition than earlier
        ones.

        >>> prices = kafka.create_topic("prices")
        >>> kafka.alter_topic(prices, partitions=3)
        >>> len(prices.partitions())
        3
        """
        check_int("partitions", partitions, 1)
        check_int("replication_factor", replication_factor, 1)
        await client_of(self).admin(
            "alter_topic", timeout, topic=topic_name(name), partitions=partitions, replicationFactor=replication_factor
        )

    @blocking
    async def delete_topic(self, name: TopicOrName, *, missing_ok: bool = False) -> None:
        """Deletes a topic with all its records.

        It first waits up to two seconds for the records that this connection has sent. If any producer still holds a
        record for the topic afterwards and the cluster auto-creates topics, the topic is created again.

        A tiered topic's records leave the bucket after ottla.remote.delete.delay.ms, and never if it is only attached.

        >>> orders = kafka.create_topic("orders")
        >>> kafka.delete_topic(orders)
        >>> kafka.topics()
        []
        """
        client, topic = client_of(self), topic_name(name)
        await client.drains_within(_DRAIN_SECONDS)
        await client.admin("delete_topic", topic=topic, missingOk=bool(missing_ok))

    @blocking
    async def topics(self, *, internal: bool = False) -> list[str]:
        """Returns the sorted names of all topics. With `internal`, this includes internal topics.

        >>> _ = kafka.create_topic("orders")
        >>> kafka.topics()
        ['orders']
        """
        topics = (await client_of(self).admin("metadata"))["topics"]
        return [topic["topic"] for topic in topics if internal or not topic["internal"]]

    @blocking
    async def groups(self) -> list[str]:
        """Returns the sorted names of all groups. A RuntimeWarning names any broker that is down and may have more.

        >>> kafka.groups()
        []
        """
        found = await client_of(self).admin("list_groups", _LIST_SECONDS, requestTimeoutMs=_LIST_SECONDS * 2000 // 3)
        if not found["complete"]:
            missing = "; ".join(f"broker {broker['node']} {broker['reason']}" for broker in found["missing"])
            text = f"the list of groups may be incomplete: {missing or 'some have no coordinator'}"
            warnings.warn(text, RuntimeWarning, stacklevel=1)
        return [group["group"] for group in found["groups"]]

    def group(self, name: str) -> Group:
        """Returns a group of any type, for inspecting its members and lag, and changing its offsets and settings.

        >>> kafka.group("billing").offsets()
        {}
        """
        return Group(client_of(self), name)

    @blocking
    async def subjects(self) -> list[str]:
        """Returns the sorted names of all subjects in the schema registry.

        >>> kafka.subjects()
        []
        """
        client = client_of(self)
        registry = client.registry
        return sorted(await client.call(lambda: registry.request("GET", "/subjects", about="subjects")))

    def subject(self, name: str) -> Subject:
        """Returns a schema registry subject, for registering, checking, reading and deleting its versions.

        >>> kafka.subject("orders-value").compatibility()
        'BACKWARD'
        """
        return Subject(client_of(self), name)

    @keyword_hints
    def consumer(
        self, group: str | None = None, *, key: SerdeSpec = "str", value: SerdeSpec = "bytes", auto_ack: bool = True
    ) -> Consumer[Any, Any]:
        """Returns a Kafka-style consumer with `subscribe()`, `assign()` and `poll()`. `Topic.consume` is simpler.

        group        the group id, by default the group.id setting; without one, no offsets are committed
        key, value   the key and value serdes, as for `topic()`
        auto_ack     if False, only `commit()` commits; the next `poll()` does not acknowledge the previous records

        >>> kafka.topic("orders").send_many([b"tea"])
        1
        >>> with kafka.consumer() as consumer:
        ...     consumer.assign([("orders", 0)])
        ...     consumer.seek(("orders", 0), "-1h")
        ...     [record.value for record in consumer.poll(timeout=30)]
        [b'tea']
        """
        return Consumer(client_of(self), group, key, value, auto_ack)

    def transactional(self, transactional_id: str) -> TransactionalProducer:
        """Returns a transactional producer. It fences older producers with this id, and aborts their open transaction.

        >>> with kafka.transactional("billing-1") as producer, producer.transaction() as out:
        ...     _ = out.send("invoices", b"invoice 1")
        """
        manager = TransactionManager(client_of(self), transactional_id)
        run_blocking(manager.init_transactions())
        return TransactionalProducer(manager)

    @property
    def admin(self) -> Admin:
        """Admin operations on nodes, replicas, settings, users, ACLs, quotas and transactions.

        >>> kafka.admin.describe_cluster()["health"]
        'healthy'
        """
        return Admin(client_of(self))


class BaseConnection(ClientApi):
    """A connection without SQL."""

    def __init__(self, client: Client) -> None:
        self._client = client

    def _connect(self) -> BaseConnection:
        return self

    def flush(self, timeout: float | None = None) -> None:
        """Waits until all records that were sent are stored.

        Raises a DeliveryError if any failed and their deliveries were never checked.

        >>> delivery = kafka.topic("orders").send(b"tea")
        >>> kafka.flush()
        >>> delivery.done()
        True
        """
        self._client.flush_blocking(timeout)

    def close(self, timeout: float | None = None) -> None:
        """Waits for the records in flight, and closes the connection.

        Without a `timeout` it waits until they are stored or fail, which can take up to delivery.timeout.ms.

        It also closes the connection's consumers and queues. A loop that is waiting for records raises a ClosedError.
        """
        self._client.close(timeout)

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        try:
            self.close()
        except Error:
            if error is None:  # otherwise it was logged, and must not hide the error that ends the block
                raise

    def __repr__(self) -> str:
        return repr(self._client)

    def __reduce__(self) -> str | tuple[Any, ...]:
        return self._client.__reduce__()


def client_of(connection: ClientApi) -> Client:
    """Returns the client behind a connection. A cluster connects on the first call."""
    return connection._connect()._client  # noqa: SLF001
