"""A connection to a cluster: Ottla, Apache Kafka, or any other that speaks Kafka's protocol."""

from __future__ import annotations

import os
import threading
import warnings
from collections.abc import Mapping, Sequence
from typing import Any, Literal, overload

from ottla import _sql
from ottla._client.admin import Admin
from ottla._client.base_connection import BaseConnection
from ottla._client.consumer import Consumer
from ottla._client.group import Group
from ottla._client.settings import SettingValue, changes_of, client_settings
from ottla._client.subject import Subject
from ottla._client.summaries import cluster_page
from ottla._client.topic import Topic
from ottla._client.transactions import TransactionalProducer
from ottla._common.hints import AttributeHints, keyword_hints
from ottla._common.sync import blocking, run_blocking
from ottla._common.validation import NamedTopic, TopicOrName, check_int, milliseconds, topic_name
from ottla._display.render import Displayable, Page
from ottla._serialization.serdes import SerdePair, SerdeSpec
from ottla.errors import Error

__all__ = ["Connection", "connect"]


_DRAIN_SECONDS = 2  # a topic may be deleted just because it takes no records
_LIST_SECONDS = 6  # long enough for an unresponsive broker to be fenced, and for a second attempt


class ClientApi(AttributeHints):
    """The methods that `Connection` and `Cluster` share."""

    _own_hints = {
        **{name: f"use admin.{name}()" for name in vars(Admin) if not name.startswith("_")},
        **dict.fromkeys(("create_user", "add_user"), "admin.set_password() adds a user"),
        "set_quota": "use admin.change_quotas()",
        **{name: f"use ottla.Archive(path).{name}(cluster)" for name in ("backup", "restore")},
        "mirror": "use ottla.Mirror(source, target)",
        "request": "admin.send_request() sends a request",
    }

    def _connect(self) -> BaseConnection:
        raise NotImplementedError

    def _sql_session(self) -> Any:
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
        default_key, default_value = name._specs if isinstance(name, NamedTopic) else ("str", "bytes")
        return Topic(
            self._connect(),
            topic_name(name),
            default_key if key is None else key,
            default_value if value is None else value,
        )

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
        await self._connect()._admin(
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
        await self._connect()._admin(
            "alter_topic", timeout, topic=topic_name(name), partitions=partitions, replicationFactor=replication_factor
        )

    @blocking
    async def delete_topic(self, name: TopicOrName, *, missing_ok: bool = False) -> None:
        """Deletes a topic with all its records.

        It first waits up to two seconds for the records that this connection has sent. If any producer still holds a
        record for the topic afterwards and the cluster auto-creates topics, the topic is created again.

        >>> orders = kafka.create_topic("orders")
        >>> kafka.delete_topic(orders)
        >>> kafka.topics()
        []
        """
        connection, topic = self._connect(), topic_name(name)
        await connection._drains_within(_DRAIN_SECONDS)
        await connection._admin("delete_topic", topic=topic, missingOk=bool(missing_ok))

    @blocking
    async def topics(self, *, internal: bool = False) -> list[str]:
        """Returns the sorted names of all topics. With `internal`, this includes internal topics.

        >>> _ = kafka.create_topic("orders")
        >>> kafka.topics()
        ['orders']
        """
        topics = (await self._connect()._admin("metadata"))["topics"]
        return [topic["topic"] for topic in topics if internal or not topic["internal"]]

    @blocking
    async def groups(self) -> list[str]:
        """Returns the sorted names of all groups. A RuntimeWarning names any broker that is down and may have more.

        >>> kafka.groups()
        []
        """
        found = await self._connect()._admin("list_groups", _LIST_SECONDS, requestTimeoutMs=_LIST_SECONDS * 2000 // 3)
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
        return Group(self._connect(), name)

    @blocking
    async def subjects(self) -> list[str]:
        """Returns the sorted names of all subjects in the schema registry.

        >>> kafka.subjects()
        []
        """
        connection = self._connect()
        registry = connection._registry
        return sorted(await connection._call(lambda: registry.request("GET", "/subjects", about="subjects")))

    def subject(self, name: str) -> Subject:
        """Returns a schema registry subject, for registering, checking, reading and deleting its versions.

        >>> kafka.subject("orders-value").compatibility()
        'BACKWARD'
        """
        return Subject(self._connect(), name)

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
        return Consumer(self._connect(), group, key, value, auto_ack)

    def transactional(self, transactional_id: str) -> TransactionalProducer:
        """Returns a transactional producer. It fences older producers with this id, and aborts their open transaction.

        >>> with kafka.transactional("billing-1") as producer, producer.transaction() as out:
        ...     _ = out.send("invoices", b"invoice 1")
        """
        connection = self._connect()
        producer = TransactionalProducer(connection, transactional_id)
        try:
            run_blocking(producer._init_transactions(connection._block_ms))
        except BaseException:
            producer.close()
            raise
        return producer

    def sql(self, text: str, parameters: _sql.Parameters | None = None, *, run: bool = True) -> Any:
        """Executes SQL statements, and returns the result of the last one. Requires the extra `sql`.

        A pull query, SHOW, DESCRIBE and EXPLAIN return `Rows`. A persistent query returns its `Query`, and a push query
        its `Changes`. Other statements return a `Message`. Each statement sees everything that this connection sent
        earlier. A pull query can also read files, and data frames in the caller's variables.

        parameters   a list of values for `?` or `$1`, or a dict for `$name`. Never format a value into the SQL text
        run          if True, a persistent query runs on a thread in this process until the connection is closed. If
                     False, it is left for workers to run

        Raises a SqlError that points to the position in the text. Statements before the failing one have already taken
        effect, unless the text could not be parsed.

        >>> kafka.topic("orders", value="json").send_many([{"amount": 3}, {"amount": 4}])
        2
        >>> list(kafka.sql("SELECT sum(amount) AS total FROM orders"))
        [Row(total=7)]
        >>> list(kafka.sql("SELECT amount FROM orders WHERE amount > ?", [3]))
        [Row(amount=4)]
        """
        return self._sql_session().execute(text, parameters, run=run, variables=_sql.variables_of_caller())

    def source(self, url: str, *tables: str, name: str | None = None, replace: bool = False, **options: Any) -> Any:
        """Copies tables of PostgreSQL into topics and then follows their changes, or copies files into a topic.

        Provisional: this API may change in a minor release.

        Returns an `ottla.connectors.Connector`, which runs on a thread until the connection is closed. The same call
        later continues from there, exactly once. Requires the extra `postgres` or `files`.

        url       postgresql://host/database, or parquet+, csv+ or jsonl+ before a folder or a bucket
        tables    the tables to copy, or patterns such as "sales.*" and "*"; for files, the one topic to write
        name      by default the name of the database, or that of the topic and the format
        replace   if True, a connector of this name may get another URL or lose tables. It keeps its position
        options   those of CREATE SOURCE CONNECTOR, such as prefix="shop_" or exclude=["customers.password"]

        Raises a SqlError, before anything is changed, that has the SQL which the database still needs.
        """
        given = _sql.source_options(url, tables, options)
        return self._sql_session().connector("source", name, given, replace=replace)

    def sink(
        self,
        source: str | Sequence[str],
        target: Any,
        *,
        name: str | None = None,
        replace: bool = False,
        **options: Any,
    ) -> Any:
        """Copies streams, tables or topics into PostgreSQL, Delta, Iceberg or files, or passes them to a function.

        Provisional: this API may change in a minor release.

        Returns an `ottla.connectors.Connector`, which runs on a thread until the connection is closed. The same call
        later continues from there, exactly once. A function gets each batch at least once. A missing library raises an
        ImportError that names its extra.

        source    a name, a pattern such as "shop_*", or a list of those. Unless it is one name, each topic gets a
                  subfolder or a table of its own name, and a function finds the topic in `Step.topic`
        target    postgresql://host/database, or delta+, iceberg+, parquet+ or jsonl+ before a folder or a bucket. Or a
                  function that takes `Rows`, and a `Step` if it has a second parameter. Or a `Target`
        name      by default the names of the source and of the kind of target, as in orders_delta
        replace   if True, a connector of this name may get another target or lose topics. It keeps its position
        options   those of CREATE SINK CONNECTOR, such as commit="10s" or table="sales.orders"

        >>> kafka.topic("orders", value="json").send_many([{"amount": 3}, {"amount": 4}])
        2
        >>> kafka.sink("orders", lambda rows: print(rows["amount"]), name="printer").wait()
        [3, 4]
        """
        given = {**options, "source": source, "url": target}
        return self._sql_session().connector("sink", name, given, replace=replace)

    def verify(
        self,
        source: str,
        target: str,
        *tables: str,
        sink: str | None = None,
        limit: int = 10,
        timeout: float | None = 60,
    ) -> Any:
        """Compares the tables of a database with what sinks have made of them, and names the rows that differ.

        Provisional: this API may change in a minor release.

        Returns an `ottla.connectors.Verification`, which is true if all tables are equal. The application and the
        connectors keep running, and a row that is only on its way is no difference.

        source    the database, as postgresql://host/database
        target    the URL of a sink or of a workers' connection, or a folder above those of several sinks
        tables    the tables to compare. By default, all that reach this target
        sink      the name of the sink, if the URL does not identify it
        limit     how many rows of each table it names. It counts all
        timeout   how many seconds a connector may take to catch up
        """
        return self._sql_session().verify(source, target, tables, sink=sink, limit=limit, timeout=timeout)

    def connector(self, name: str) -> Any:
        """Returns the `ottla.connectors.Connector` of an existing source or sink, wherever it runs.

        Provisional: this API may change in a minor release.
        """
        return self._sql_session().named_connector(name)

    @property
    def admin(self) -> Admin:
        """Admin operations on nodes, replicas, settings, users, ACLs, quotas and transactions.

        >>> kafka.admin.describe_cluster()["health"]
        'healthy'
        """
        return Admin(self._connect())


class Connection(ClientApi, BaseConnection, Displayable):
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

    def __init__(self, settings: list[tuple[str, str]]) -> None:
        super().__init__(settings)
        self._sql_sessions: dict[int, Any] = {}  # by process, because a forked child has no threads of its parent
        self._sql_lock = threading.Lock()
        self._sql_read_only = False
        self._is_temporary = False  # its cluster is deleted when it closes

    def _connect(self) -> BaseConnection:
        return self

    def _sql_session(self, *, flushes: bool = True) -> Any:
        session = _sql.module("connectors.session").Session
        with self._sql_lock:
            _ = self._client  # raises if it is closed
            if os.getpid() not in self._sql_sessions:
                self._sql_sessions[os.getpid()] = session(self, flushes=flushes, is_read_only=self._sql_read_only)
            return self._sql_sessions[os.getpid()]

    def _close_sql(self, *, is_deleted: bool = False) -> None:
        """`is_deleted` says that the cluster's records will not outlive this call."""
        if (session := self._sql_sessions.pop(os.getpid(), None)) is not None:
            session.close(is_deleted=is_deleted or self._is_temporary)

    def _release(self) -> None:
        try:
            self._close_sql()
        finally:
            super()._release()

    def __enter__(self) -> Connection:
        return self

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        try:
            self.close()
        except Error:
            if error is None:  # otherwise it was logged, and must not hide the error that ends the block
                raise

    def _page(self) -> Page:
        return run_blocking(cluster_page(self, f"Cluster at {dict(self._settings)['bootstrap.servers']}"))

    def __repr__(self) -> str:
        return f"<ottla.Connection to {dict(self._settings)['bootstrap.servers']}{', closed' if self._closed else ''}>"

    def __reduce__(self) -> str | tuple[Any, ...]:
        raise TypeError(
            "a connection belongs to its process and cannot be pickled; open a new one in the other process"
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
    connection = Connection(client_settings(bootstrap_servers, config, schema_registry, settings, keywords))
    connection._sql_read_only = sql_read_only
    if timeout:
        try:
            connection._client.connect(milliseconds(timeout))
        except BaseException:
            connection._release()
            raise
    return connection
