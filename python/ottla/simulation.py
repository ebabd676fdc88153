"""A cluster with simulated time, network and disks. You can stop it, break it, ask what happened, and rewind."""

from __future__ import annotations

import itertools
import json
from collections.abc import Mapping, Sequence
from typing import Any, Literal, NoReturn

from ottla import _native
from ottla._client.settings import SettingValue, pairs_of
from ottla._cluster.console import Console
from ottla._display.table import Table
from ottla._lessons import Lesson, find_lesson
from ottla._scripts import simulate

__all__ = [
    "SimulatedConsumer",
    "SimulatedFault",
    "SimulatedMember",
    "SimulatedNode",
    "SimulatedProducer",
    "SimulatedWorker",
    "Simulation",
    "simulate",
]

_PARTITIONS_SHOWN = 4  # as in the playground


def _line(command: str, *words: object, **named: object) -> str:
    """A line as the library reads it: `producer orders acks=all`. Values that are None are left out."""
    parts = [command, *(_text(command, word, " =") for word in words)]
    parts += [f"{name}={_text(name, value)}" for name, value in named.items() if value is not None]
    return " ".join(parts)


def _text(what: str, value: object, unwanted: str = " ") -> str:
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, float):
        return f"{value:.3f}"
    if isinstance(value, (list, tuple)):
        return ",".join(_text(what, item, " ,") for item in value)
    text = str(value)
    if not text or text.split() != [text] or any(character in text for character in unwanted):
        raise ValueError(f"{what}: expects a single word without spaces, not {text!r}")
    return text


def _query(command: str, about: object, partition: int | None, group: str | None, transaction: str | None) -> str:
    """The line for `explain` or `history`, which are about exactly one thing."""
    if sum(argument is not None for argument in (about, group, transaction)) != 1:
        raise TypeError(
            f"{command}: expects one of a topic{' or a client' if command == 'explain' else ''}, group=... "
            "and transaction=..."
        )
    words = [] if about is None else [about]
    return _line(command, *words, partition=partition, group=group, transaction=transaction)


class _Lab:
    """Runs the commands of one simulation. The handles of its nodes, clients and faults share it."""

    def __init__(self, native: _native.Simulation) -> None:
        self.native = native

    def step(self, line: str) -> str:
        return self.native.call(line)

    def query(self, line: str) -> Table:
        return Table(self.native.table(line))

    def do(self, command: str, *words: object, **named: object) -> str:
        return self.step(_line(command, *words, **named))

    def table(self, command: str, *words: object, **named: object) -> Table:
        return self.query(_line(command, *words, **named))

    def __reduce__(self) -> str | tuple[Any, ...]:
        raise TypeError("a simulation cannot be pickled; create another one with the same seed and steps")


class SimulatedNode:
    """A node of a simulation.

    number   its number, starting at 1
    """

    def __init__(self, lab: _Lab, number: int) -> None:
        self._lab = lab
        self.number = number

    @property
    def state(self) -> str:
        """One of "running", "paused", "stopping", "stopped", "killed" and "powered off"."""
        return self._lab.do("state", self.number)

    @property
    def alive(self) -> bool:
        """Whether its process exists, even if it is paused."""
        return self.state in ("running", "paused", "stopping")

    def kill(self) -> None:
        """Kills the process, like `kill -9`. Whatever it held in memory is lost, and its files are unchanged."""
        self._lab.do("kill", self.number)

    def power_cut(self) -> None:
        """Kills the process, and also loses whatever the disk had not synced."""
        self._lab.do("power-cut", self.number)

    def stop(self) -> None:
        """Begins a clean shutdown, as SIGTERM does. The node first hands over its partitions, which takes some time."""
        self._lab.do("stop", self.number)

    def restart(self) -> None:
        """Starts the node again after kill(), power_cut() or stop()."""
        self._lab.do("restart", self.number)

    def pause(self) -> None:
        """Pauses the process until resume(), as SIGSTOP does. The other nodes see it as unresponsive."""
        self._lab.do("pause", self.number)

    def resume(self) -> None:
        """Resumes a paused node."""
        self._lab.do("resume", self.number)

    def isolate(self) -> SimulatedFault:
        """Cuts the node off from all other nodes. Clients can still reach it."""
        return SimulatedFault(self._lab, _line("isolate", self.number), _line("heal", self.number))

    def refuse(self) -> None:
        """Makes the node refuse its next Produce request with NOT_ENOUGH_REPLICAS, which producers retry."""
        self._lab.do("refuse", self.number)

    def slow(self, ms: float) -> SimulatedFault:
        """Makes the node react up to `ms` later to each request, message and timer, like an overloaded machine."""
        return SimulatedFault(self._lab, _line("slow", self.number, ms), _line("slow", self.number, 0))

    def full_disk(self) -> SimulatedFault:
        """Fills the node's disk. Its partitions continue without it if they can, and otherwise reject writes."""
        return SimulatedFault(self._lab, _line("full-disk", self.number), _line("free-disk", self.number))

    def __eq__(self, other: object) -> bool:
        return isinstance(other, SimulatedNode) and (self._lab, self.number) == (other._lab, other.number)

    def __hash__(self) -> int:
        return hash((id(self._lab), self.number))

    def __repr__(self) -> str:
        return f"<ottla.SimulatedNode {self.number}, {self.state}>"


class _Client:
    """A simulated client. The simulation's commands refer to it by its name."""

    def __init__(self, lab: _Lab, name: str) -> None:
        self._lab = lab
        self.name = name

    def __str__(self) -> str:
        return self.name

    def __repr__(self) -> str:
        return f"<ottla.{type(self).__name__} {self.name}>"


class SimulatedProducer(_Client):
    """A producer that sends records as simulated time passes, created by `Simulation.producer`.

    name   its name in the simulation's tables and explanations
    """

    @property
    def deliveries(self) -> Table:
        """Returns the outcome of each record: record, key, partition, sent_ms, acknowledged_ms, offset, error."""
        return self._lab.table("deliveries", self.name)

    @property
    def request_count(self) -> int:
        """How many Produce requests it has sent."""
        return int(self._lab.do("requests", self.name))

    def send(self, count: int = 1) -> None:
        """Sends so many records now, in addition to those that it sends by itself."""
        self._lab.do("send", self.name, count)

    def stop(self) -> None:
        """Stops sending. The records in its buffer are still delivered."""
        self._lab.do("stop", self.name)

    def drop_connections(self) -> None:
        """Drops its connections, along with any responses in flight."""
        self._lab.do("drop", self.name)


class SimulatedMember(_Client):
    """What consumers and workers share: they read as members of a group as simulated time passes.

    name   its name in the simulation's tables and explanations
    """

    @property
    def group(self) -> str:
        """The name of its group."""
        return str(self._lab.table("clients").where(name=self.name)["group"][0])

    @property
    def handled(self) -> Table:
        """Returns one row for each time that it processed a record: ms, record, key, partition, offset, node.

        `node` is the one that it fetched the record from.
        """
        return self._lab.table("handled", self.name)

    @property
    def error(self) -> str | None:
        """The Kafka name of the error that ended one of its processes, such as a fenced zombie."""
        return self._lab.do("error", self.name) or None

    def kill(self) -> None:
        """Kills it without leaving the group. The group removes it when its session times out."""
        self._lab.do("kill", self.name)

    def close(self) -> None:
        """Leaves the group, which rebalances immediately. With enable.auto.commit, it commits first."""
        self._lab.do("stop", self.name)

    def restart(self) -> None:
        """Starts a new process in its place."""
        self._lab.do("restart", self.name)

    def pause(self) -> None:
        """Pauses it until resume(). It sends no heartbeats while paused."""
        self._lab.do("pause", self.name)

    def resume(self) -> None:
        """Resumes it after a pause."""
        self._lab.do("resume", self.name)


class SimulatedConsumer(SimulatedMember):
    """A group member that only reads, and spends some time on each record. Created by `Simulation.consumer`.

    name   its name in the simulation's tables and explanations
    """


class SimulatedWorker(SimulatedMember):
    """A group member that writes "invoice for order 17" for each order that it reads. Created by `Simulation.worker`.

    name   its name in the simulation's tables and explanations, and its transactional id
    """

    def kill(self, *, before: Literal["read", "write", "commit"] | None = None) -> None:
        """Kills it without leaving the group, either now or the next time it reaches the given step of its work."""
        self._lab.do("kill", self.name, before=before)

    def restart(self) -> None:
        """Starts a new process in its place, even while it is paused.

        resume() then wakes the old process as a zombie.
        """
        super().restart()


class SimulatedFault:
    """A fault of a simulation, which lasts until heal() or the end of the `with` block."""

    def __init__(self, lab: _Lab, step: str, healing_step: str) -> None:
        self._lab = lab
        self._healing_step: str | None = healing_step
        lab.step(step)

    def heal(self) -> None:
        """Ends the fault. A second call does nothing."""
        if self._healing_step is not None:
            self._lab.step(self._healing_step)
        self._healing_step = None

    def __enter__(self) -> SimulatedFault:
        return self

    def __exit__(self, *_: object) -> None:
        self.heal()


def _refuse_values_of_nodes(name: str, values: object) -> NoReturn:
    raise TypeError(f"{name}: the nodes of a simulation share their settings; expects a single value, not a list")


class Simulation:
    """A cluster with simulated time, network and disks. The brokers are the same, but time passes only when you say so.

    Provisional: this API may change in a minor release.

    The same seed and the same steps produce the same history, byte for byte. Whatever you set up before the first `run`
    happens at 0 ms. Queries change nothing.

    A notebook cell that ends in a simulation shows it in the playground, if anywidget is installed. Steps that you take
    there change only a copy. Otherwise the cell shows a plot and an explanation.

    seed       determines all random choices: how long messages and disks take, and when a producer sends
    nodes      from 1 to 100. With up to nine nodes, all are voters; with more, the first five are
    settings   node settings, as for ottla.Cluster. Keywords also work: min_insync_replicas=2. A setting that has no
               effect raises a SettingError
    workload   repeats a run of the simulator's own tests, with its faults; explain() says how it ended, and events()
               what happened. Other calls raise an error. `replication_factor` applies to its partitions

    >>> sim = ottla.Simulation(seed=7, nodes=3)
    >>> sim.create_topic("orders", replication_factor=3)
    >>> producer = sim.producer("orders", acks="all", every_ms=1)
    >>> sim.run(ms=60)
    >>> sim.leader("orders").kill()
    >>> sim.run(ms=200)
    >>> print(sim.explain("orders"))
    The high watermark ...
    >>> len(sim.lost())
    0
    """

    _workload_result: str | None  # how the run of a workload ended

    seed: int
    """The seed that it was created with."""
    nodes: list[SimulatedNode]
    """The nodes, including those that are not running."""
    lesson: Lesson | None = None
    """The lesson that `ottla.lesson()` has run in it."""
    knob: str | None = None
    """The value of that lesson's knob."""

    def __init__(
        self,
        *,
        seed: int = 1,
        nodes: int = 3,
        workload: Literal["records", "groups", "transactions", "cluster", "schemas", "queues"] | None = None,
        replication_factor: int | None = None,
        settings: Mapping[str, SettingValue] | None = None,
        **keywords: SettingValue,
    ) -> None:
        if replication_factor is not None and workload is None:
            raise ValueError("replication_factor needs a workload; without one, pass it to create_topic()")
        if not 0 <= seed < 2**64 or seed != int(seed):
            raise ValueError(f"a seed must be a whole number from 0 to 2**64 - 1, not {seed}")
        pairs = list(pairs_of(None, settings, keywords, _refuse_values_of_nodes))
        self._set(_native.Simulation(pairs, nodes, seed), seed, nodes)
        if workload is not None:
            self._workload_result = self._lab.do("workload", workload, replication_factor=replication_factor)

    def _set(self, native: _native.Simulation, seed: int, nodes: int) -> None:
        self._lab = _Lab(native)
        self._workload_result = None
        self.seed = seed
        self.nodes = [SimulatedNode(self._lab, number) for number in range(1, nodes + 1)]

    @property
    def ms(self) -> float:
        """The simulated time, which is 0.0 until the first run()."""
        return float(self._lab.do("now"))

    def run(self, ms: float) -> None:
        """Advances time. Clients and nodes run during that time."""
        self._lab.native.run(_line("run", ms))

    def step(self, line: str) -> str:
        """Takes a step, or answers a query whose result is a text, in the words of `ottla sim`.

        >>> sim = ottla.Simulation(nodes=3)
        >>> sim.create_topic("orders", replicas=[2, 3, 1])
        >>> sim.step("kill leader")
        ''
        >>> sim.step("state 2")
        'killed'
        """
        return self._lab.step(line)

    def at(self, ms: float) -> Simulation:
        """Returns a new simulation that replays the same steps up to this time. This simulation is unchanged.

        A step that you took at exactly this time has not yet been taken in the copy, so `sim.at(ms=60)` is the moment
        before a kill at 60 ms. Whatever nodes and clients did at this time has already happened, so `sim.at(ms=row.ms)`
        includes that row of a history.

        >>> sim = ottla.Simulation(nodes=3)
        >>> sim.create_topic("orders")
        >>> sim.run(ms=100)
        >>> sim.at(ms=60).ms, sim.ms
        (60.0, 100.0)
        """
        then: Simulation = object.__new__(Simulation)
        then._set(self._lab.native.rewind(round(ms * 1000)), self.seed, len(self.nodes))
        return then

    # --- The cluster

    def node(self, number: int) -> SimulatedNode:
        """Returns the node with this number, starting at 1."""
        self._lab.do("state", number)  # raises if there is none
        return self.nodes[number - 1]

    def leader(self, topic: str, partition: int = 0) -> SimulatedNode:
        """Returns the node that leads a partition, as far as the cluster knows.

        If there is none, raises an Error that explains why.
        """
        return self.nodes[int(self._lab.do("leader", topic, partition=partition)) - 1]

    def follower(self, topic: str, partition: int = 0) -> SimulatedNode:
        """Returns the first running follower in a partition's ISR. It is the controller only if there is no other."""
        return self.nodes[int(self._lab.do("node", "follower", topic=topic, partition=partition)) - 1]

    def controller(self) -> SimulatedNode:
        """Returns the node that leads the metadata quorum."""
        return self.nodes[int(self._lab.do("node", "controller")) - 1]

    def coordinator(self) -> SimulatedNode:
        """Returns the node that coordinates all groups."""
        return self.nodes[int(self._lab.do("node", "coordinator")) - 1]

    def owner(self, topic: str, partition: int = 0, *, group: str | None = None) -> SimulatedMember:
        """Returns the member that reads a partition for a group, by default for the first group."""
        name = self._lab.do("member", "owner", topic=topic, partition=partition, group=group)
        members: list[SimulatedMember] = [*self.consumers, *self.workers]
        return next(member for member in members if member.name == name)

    def cut(self, node: int, other: int, *others: int) -> SimulatedFault:
        """Cuts the links between a node and the others that are given. `node.isolate()` cuts all of its links.

        >>> sim = ottla.Simulation(nodes=3)
        >>> sim.create_topic("orders")
        >>> with sim.cut(1, 3):
        ...     sim.run(ms=50)
        """
        peers = (other, *others)
        return SimulatedFault(self._lab, _line("cut", node, peers), _line("heal", node, peers))

    def latency(self, node: int, *others: int, ms: float) -> SimulatedFault:
        """Adds `ms` to each message between a node and the given nodes, or all other nodes, in both directions.

        It replaces any earlier latency on these links. Clients are not affected.

        >>> sim = ottla.Simulation(nodes=3)
        >>> sim.create_topic("orders")
        >>> with sim.latency(3, ms=20):
        ...     sim.run(ms=50)
        """
        peers = others or "all"
        return SimulatedFault(self._lab, _line("latency", node, peers, ms), _line("latency", node, peers, 0))

    def create_topic(
        self,
        name: str,
        *,
        partitions: int = 1,
        replication_factor: int | None = None,
        replicas: Sequence[int] | None = None,
        settings: Mapping[str, SettingValue] | None = None,
        **keywords: SettingValue,
    ) -> None:
        """Creates a topic, and returns when all its replicas are in sync.

        replication_factor   by default 3, if there are enough nodes
        replicas             the nodes that hold it. The first leads partition 0, the second partition 1, and so on
        """
        own = {
            "partitions": partitions,
            "replication_factor": replication_factor,
            "replicas": None if replicas is None else list(replicas),
        }
        self._lab.do("topic", name, **own, **dict(pairs_of(None, settings, keywords)))

    # --- Clients

    def producer(
        self,
        topic: str,
        *,
        every_ms: float | None = None,
        records: int | None = None,
        count: int | None = None,
        keys: int | Sequence[str] | None = None,
        value_bytes: int | None = None,
        wait: bool | None = None,
        settings: Mapping[str, SettingValue] | None = None,
        **keywords: SettingValue,
    ) -> SimulatedProducer:
        """Creates a client that sends "order 1", "order 2" and so on.

        every_ms      how often it sends; by default every millisecond
        records       how many records it sends each time; by default one
        count         how many records it sends in all. With 0, it sends only when you call send()
        keys          the keys that the records take in turn. A number means "a", "b", "c" and so on
        value_bytes   the size to which it pads each value
        wait          whether it waits for the result of each record before it sends the next
        settings      Kafka's settings of producers. Keywords also work: acks=1, linger_ms=20. A setting that has no
                      effect raises a SettingError

        >>> sim = ottla.Simulation(nodes=3)
        >>> sim.create_topic("orders")
        >>> producer = sim.producer("orders", count=3, keys=["ann", "bob"], linger_ms=0)
        >>> sim.run(ms=25)
        >>> producer.deliveries["record"], producer.deliveries["key"]
        (['order 1', 'order 2', 'order 3'], ['ann', 'bob', 'ann'])
        """
        own = {
            "every_ms": every_ms,
            "records": records,
            "count": count,
            "keys": keys if keys is None or isinstance(keys, (int, str)) else list(keys),
            "value_bytes": value_bytes,
            "wait": wait,
        }
        return SimulatedProducer(
            self._lab, self._lab.do("producer", topic, **own, **dict(pairs_of(None, settings, keywords)))
        )

    def consumer(
        self,
        topic: str,
        *,
        record_ms: float | None = None,
        settings: Mapping[str, SettingValue] | None = None,
        **keywords: SettingValue,
    ) -> SimulatedConsumer:
        """Creates a member of a consumer group, by default of the group "consumers".

        record_ms   how long it spends on each record; by default no time
        settings    Kafka's settings of consumers. Keywords also work: group_id="billing", max_poll_records=10

        A member that sends no heartbeats is removed after its session timeout. That is 45 s, unless the simulation
        sets group.consumer.session.timeout.ms, or a member of a classic group sets session.timeout.ms.

        >>> sim = ottla.Simulation(nodes=3)
        >>> sim.create_topic("orders")
        >>> producer, consumer = sim.producer("orders"), sim.consumer("orders", group_id="billing")
        >>> sim.run(ms=1000)
        >>> consumer.handled["record"][0]
        'order 1'
        """
        named = dict(pairs_of(None, settings, keywords))
        return SimulatedConsumer(self._lab, self._lab.do("consumer", topic, record_ms=record_ms, **named))

    def worker(
        self,
        source: str,
        target: str,
        *,
        commit: Literal["transaction", "last", "first"] | None = None,
        every_ms: float | None = None,
        settings: Mapping[str, SettingValue] | None = None,
        **keywords: SettingValue,
    ) -> SimulatedWorker:
        """Creates a client that reads orders from one topic, and writes an invoice for each to another topic.

        commit     whether it commits its offsets in one "transaction" with the invoices, which is the default, "last"
                   after it has written them, or "first" before it writes them
        every_ms   the time between two of its steps, which are read, write and commit; by default 5 ms
        settings   Kafka's settings of consumers and producers. Keywords also work. The default group is "workers"

        >>> sim = ottla.Simulation(nodes=3)
        >>> sim.create_topic("orders")
        >>> sim.create_topic("invoices")
        >>> producer, worker = sim.producer("orders", every_ms=10), sim.worker("orders", "invoices")
        >>> sim.run(ms=1000)
        >>> sim.log("invoices").where(state="committed")["record"][0]
        'invoice for order 1'
        """
        named = dict(pairs_of(None, settings, keywords))
        return SimulatedWorker(
            self._lab, self._lab.do("worker", source, target, commit=commit, every_ms=every_ms, **named)
        )

    @property
    def workers(self) -> list[SimulatedWorker]:
        """All workers."""
        return [SimulatedWorker(self._lab, name) for name in self._lab.table("clients").where(kind="worker")["name"]]

    @property
    def consumers(self) -> list[SimulatedConsumer]:
        """All consumers."""
        return [
            SimulatedConsumer(self._lab, name) for name in self._lab.table("clients").where(kind="consumer")["name"]
        ]

    @property
    def producers(self) -> list[SimulatedProducer]:
        """All producers."""
        return [
            SimulatedProducer(self._lab, name) for name in self._lab.table("clients").where(kind="producer")["name"]
        ]

    # --- Queries

    def explain(
        self,
        about: str | SimulatedProducer | SimulatedMember | None = None,
        *,
        partition: int | None = None,
        group: str | None = None,
        transaction: str | None = None,
    ) -> str:
        """Explains the current state: where a topic's high watermark is, why it has no leader, what a client is doing
        or waiting for, who reads what in a group, or what holds back the consumers of a transaction. For a workload, it
        says whether every invariant held.
        """
        if self._workload_result is not None:
            return self._workload_result
        return self._lab.step(_query("explain", about, partition, group, transaction))

    def history(
        self,
        topic: str | None = None,
        *,
        partition: int | None = None,
        group: str | None = None,
        transaction: str | None = None,
    ) -> Table:
        """Returns the history of a partition, a group or a producer's transactions. There is one row per change, which
        applies until the next one, and final rows for the current time.

        topic        a row for each node: ms, node, alive, role, epoch, log_start, log_end, synced_end, high_watermark,
                     in_isr. A node that is not running keeps its last offsets. `role` is the node's own view
        group        a row for each partition: ms, topic, partition, member, committed, end, lag. `member` is None while
                     nobody reads it
        transaction  a row for each partition to which the producer of that name writes: ms, state, topic, partition,
                     first_offset, log_end, high_watermark, last_stable_offset. `first_offset` is that of the
                     transaction that is open there. read_committed consumers stop at `last_stable_offset`

        >>> sim = ottla.Simulation(nodes=3)
        >>> sim.create_topic("orders")
        >>> sim.run(ms=10)
        >>> sorted({row.role for row in sim.history("orders")} & {"leader", "follower"})
        ['follower', 'leader']
        """
        return self._lab.query(_query("history", topic, partition, group, transaction))

    def log(self, topic: str, *, partition: int = 0, node: int | None = None) -> Table:
        """Returns a node's log, by default the leader's: offset, kind, record, key, producer, producer_epoch, state.

        It lacks the records that retention or compaction has removed.

        `state` is that of the record's transaction: "open", "committed" or "aborted". A record outside a transaction
        is "committed" even above the high watermark; `history` has the high watermark.
        """
        return self._lab.table("log", topic, partition=partition, node=node)

    def lost(self, topic: str | None = None) -> Table:
        """Returns acknowledged records that the leader lacks: record, topic, partition, offset, acknowledged_ms.

        Records that retention or compaction has removed are not among them. Neither are those of a leader that is down
        and has no successor yet.
        """
        return self._lab.table("lost", *([topic] if topic is not None else []))

    def duplicates(self, topic: str | None = None) -> Table:
        """Returns records that appear again at a later offset: record, topic, partition, offset, first_offset."""
        return self._lab.table("duplicates", *([topic] if topic is not None else []))

    def summary(self) -> dict[str, float]:
        """Returns figures of the run so far, such as how many records were sent, acknowledged, lost and processed.

        >>> summary = ottla.lesson("acks", 1).summary()
        >>> summary["acknowledged"], summary["lost"]
        (6, 3)
        """
        return {
            row.figure: row.value if row.figure.endswith("_ms") else int(row.value)
            for row in self._lab.table("summary")
        }

    def events(self, *, all: bool = False) -> Table:
        """Returns the event log: ms, who, what. With `all`, it also includes every message."""
        return self._lab.table("events", all=all)

    @property
    def partitions(self) -> Table:
        """Returns the partitions of the topics that you created, in that order: topic, partition."""
        return self._lab.table("partitions")

    @property
    def steps(self) -> Table:
        """Returns the steps that you took: ms, step."""
        return self._lab.table("steps")

    @property
    def script(self) -> dict[str, Any]:
        """All that repeats this simulation up to now: seed, nodes, settings, steps and end. `simulate` takes it."""
        script: dict[str, Any] = json.loads(self._lab.do("script"))
        return script

    def recording(self) -> dict[str, Any]:
        """Runs the script again, and returns all that the playground shows: the state's changes, messages and events.

        >>> sim = ottla.Simulation(nodes=3)
        >>> sim.create_topic("orders")
        >>> sim.run(ms=10)
        >>> sim.nodes[2].kill()
        >>> sim.recording()["events"][0]["text"]
        'Node 3 is killed.'
        """
        recording: dict[str, Any] = json.loads(simulate(self.script))
        return recording

    def console(self) -> Console:
        """Serves this simulation in the playground, for a browser: `sim.console().open()`. A notebook needs only `sim`.

        The page works on a replay, so steps that you take there do not change this simulation.
        """
        return Console(self, self._lab.native.console_url(), None)

    def _repr_mimebundle_(self, include: object = None, exclude: object = None) -> dict[str, Any]:
        from ottla._display.simulation import mime_bundle  # imported late, because only a notebook needs it

        if self._workload_result is not None:
            return {"text/plain": self._workload_result}
        partitions = list(self.partitions)[:_PARTITIONS_SHOWN]
        if not partitions:
            return {"text/plain": repr(self)}
        groups = list(dict.fromkeys(member.group for member in (*self.consumers, *self.workers)))
        return mime_bundle(*_description(self, partitions, groups), lambda: _tables(self, partitions, groups))

    def __repr__(self) -> str:
        when = f"at {self.ms:g} ms" if self._workload_result is None else "after a workload"
        return f"<ottla.Simulation seed={self.seed}, {len(self.nodes)} nodes, {when}>"

    def __reduce__(self) -> str | tuple[Any, ...]:
        return self._lab.__reduce__()


def _description(sim: Simulation, partitions: list[Any], groups: list[str]) -> tuple[str, list[str], dict[str, Any]]:
    """The title and the texts that a notebook shows, and the query of the playground's link."""
    if sim.lesson is not None and _is_only_its_lesson(sim):
        title = sim.lesson.question
        outcome = sim.lesson.outcome(sim.knob, sim.summary()) or sim.explain(partitions[0].topic)
        texts = [sim.lesson.introduction, "", f"{sim.lesson.knob} = {sim.knob}", outcome]
        state = {"lesson": sim.lesson.id, "knob": sim.knob, "seed": sim.seed}
    else:
        title = f"The simulation at {sim.ms:g} ms"
        texts = [f"{topic}-{index}: {sim.explain(topic, partition=index)}" for topic, index in partitions]
        texts += [
            line for group in groups[:1] for line in sim.explain(group=group).splitlines()[: _PARTITIONS_SHOWN + 1]
        ]
        state = _link_state(sim)
    return title, texts, state


def _is_only_its_lesson(sim: Simulation) -> bool:
    assert sim.lesson is not None
    script = sim.lesson.script(sim.knob)
    return (len(sim.steps), sim.ms) == (len(script["steps"]), script["end"])


def _link_state(sim: Simulation) -> dict[str, Any]:
    """The members of a link's query, as web/playground/playground.js lists them."""
    script = sim.script
    settings = [f"{name}={value}" for name, value in script["settings"].items()]
    return {"seed": sim.seed, "nodes": len(sim.nodes), "set": settings, "step": script["steps"], "end": sim.ms}


def _tables(sim: Simulation, partitions: list[Any], groups: list[str]) -> dict[str, Table]:
    """What shows most of this simulation, by the title of its plot."""
    for group in [] if sim.workers else groups:  # a worker's effect is in the logs
        if _has_handover(history := sim.history(group=group)):
            return {f"group {group}": history}
    if len(partitions) > 1:
        return {f"{topic}-{index}": sim.log(topic, partition=index) for topic, index in partitions}
    [(topic, index)] = partitions
    return {f"{topic}-{index}": sim.history(topic, partition=index)}


def _has_handover(history: Table) -> bool:
    owners: dict[tuple[str, int], list[str | None]] = {}
    for row in history:
        owners.setdefault((row.topic, row.partition), []).append(row.member)
    return any(old is not None and new != old for each in owners.values() for old, new in itertools.pairwise(each))


def lesson(id: str, value: str | int | None = None, *, seed: int = 1) -> Simulation:
    """Runs a lesson with a value of its knob, by default the first. Returns the simulation, which you can continue.

    >>> [len(ottla.lesson("acks", acks).lost()) for acks in (0, 1, "all")]
    [3, 3, 0]
    """
    found = find_lesson(id)
    script = found.script(value)
    sim = Simulation(seed=seed, nodes=script["nodes"], settings=script["settings"])
    for step in script["steps"]:
        ms, has_time, line = step.rpartition("@")
        if has_time:
            sim.run(ms=float(ms) - sim.ms)
        sim.step(line)
    sim.run(ms=script["end"] - sim.ms)
    sim.lesson, sim.knob = found, found.value(value)
    return sim
