"""A cluster with simulated time, network and disks. You can stop it, break it, ask what happened, and rewind."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Literal, NoReturn

from ottla import _native
from ottla._client.settings import SettingValue, pairs_of
from ottla._cluster.console import Console
from ottla._display.table import Table

__all__ = ["Reader", "SimulatedFault", "SimulatedNode", "Simulation", "Worker", "Writer"]


def _line(command: str, *words: object, **named: object) -> str:
    """A line as the library reads it: `writer orders acks=all`. Values that are None are left out."""
    parts = [command, *(_text(command, word, " =") for word in words)]
    parts += [f"{name}={_text(name, value)}" for name, value in named.items() if value is not None]
    return " ".join(parts)


def _text(what: str, value: object, unwanted: str = " ") -> str:
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, float):
        return f"{value:.3f}"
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


class SimulatedNode:
    """A node of a simulation.

    number   its number, starting at 1
    """

    def __init__(self, simulation: Simulation, number: int) -> None:
        self._simulation = simulation
        self.number = number

    @property
    def state(self) -> str:
        """One of "running", "paused", "killed" and "powered off"."""
        return self._simulation._do("state", self.number)

    @property
    def alive(self) -> bool:
        """Whether its process exists, even if it is paused."""
        return self.state in ("running", "paused")

    def kill(self) -> None:
        """Kills the process, like `kill -9`. Whatever it held in memory is lost, and its files are unchanged."""
        self._simulation._do("kill", self.number)

    def power_cut(self) -> None:
        """Kills the process, and also loses whatever the disk had not synced."""
        self._simulation._do("power-cut", self.number)

    def restart(self) -> None:
        """Starts the node again after kill() or power_cut()."""
        self._simulation._do("restart", self.number)

    def pause(self) -> None:
        """Pauses the process until resume(), as SIGSTOP does. The other nodes see it as unresponsive."""
        self._simulation._do("pause", self.number)

    def resume(self) -> None:
        """Resumes a paused node."""
        self._simulation._do("resume", self.number)

    def slow(self, ms: float) -> SimulatedFault:
        """Makes the node react up to `ms` later to each request, message and timer, like an overloaded machine."""
        return SimulatedFault(self._simulation, [_line("slow", self.number, ms)], [_line("slow", self.number, 0)])

    def full_disk(self) -> SimulatedFault:
        """Fills the node's disk. Its partitions continue without it if they can, and otherwise reject writes."""
        return SimulatedFault(self._simulation, [_line("full-disk", self.number)], [_line("free-disk", self.number)])

    def __eq__(self, other: object) -> bool:
        return isinstance(other, SimulatedNode) and (self._simulation, self.number) == (other._simulation, other.number)

    def __hash__(self) -> int:
        return hash((id(self._simulation), self.number))

    def __repr__(self) -> str:
        return f"<ottla.SimulatedNode {self.number}, {self.state}>"


class _Client:
    """A simulated client. The simulation's commands refer to it by its name."""

    def __init__(self, simulation: Simulation, name: str) -> None:
        self._simulation = simulation
        self.name = name

    def __str__(self) -> str:
        return self.name

    def __repr__(self) -> str:
        return f"<ottla.{type(self).__name__} {self.name}>"


class Writer(_Client):
    """A producer that writes as simulated time passes, created by `Simulation.writer`.

    name   its name in the simulation's tables and explanations
    """

    @property
    def deliveries(self) -> Table:
        """Returns the outcome of each record: record, partition, sent_ms, acknowledged_ms, offset, error."""
        return self._simulation._table("deliveries", self.name)

    @property
    def request_count(self) -> int:
        """How many Produce requests it has sent."""
        return int(self._simulation._do("requests", self.name))

    def stop(self) -> None:
        """Stops writing. Records that it has already written are still delivered."""
        self._simulation._do("stop", self.name)

    def drop_connections(self) -> None:
        """Drops its connections, along with any responses in flight."""
        self._simulation._do("drop", self.name)


class Member(_Client):
    """A consumer that reads as a member of a group as simulated time passes."""

    @property
    def handled(self) -> Table:
        """Returns one row for each time that it processed a record: ms, record, partition, offset."""
        return self._simulation._table("handled", self.name)

    def close(self) -> None:
        """Leaves the group, which rebalances immediately."""
        self._simulation._do("stop", self.name)

    def restart(self) -> None:
        """Starts a new process in its place."""
        self._simulation._do("restart", self.name)

    def pause(self) -> None:
        """Pauses it until resume(). It sends no heartbeats while paused."""
        self._simulation._do("pause", self.name)

    def resume(self) -> None:
        """Resumes it after a pause."""
        self._simulation._do("resume", self.name)


class Reader(Member):
    """A group member that only reads, and spends some time on each record. Created by `Simulation.reader`.

    name   its name in the simulation's tables and explanations
    """

    def kill(self) -> None:
        """Kills it without leaving the group. The group removes it when its session times out."""
        self._simulation._do("kill", self.name)


class Worker(Member):
    """A member of a group that writes "invoice for order 17" for each order that it reads, and then commits its offset.

    With `exactly_once` it does both in a transaction, whose id is its name.

    name   its name in the simulation's tables and explanations
    """

    def kill(self, *, before: Literal["read", "write", "commit"] | None = None) -> None:
        """Kills it without leaving the group, either now or the next time it reaches the given step of its work."""
        self._simulation._do("kill", self.name, before=before)

    def restart(self) -> None:
        """Starts a new process in its place, even while it is paused.

        resume() then wakes the old process as a zombie.
        """
        super().restart()

    @property
    def error(self) -> str | None:
        """The Kafka name of the error that ended one of its processes, such as a fenced zombie."""
        return self._simulation._do("error", self.name) or None


class SimulatedFault:
    """A fault of a simulation, which lasts until heal() or the end of the `with` block."""

    def __init__(self, simulation: Simulation, steps: list[str], healing_steps: list[str]) -> None:
        self._simulation = simulation
        self._healing_steps = healing_steps
        for step in steps:
            simulation._native.call(step)

    def heal(self) -> None:
        """Ends the fault. A second call does nothing."""
        for step in self._healing_steps:
            self._simulation._native.call(step)
        self._healing_steps = []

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

    seed       determines all random choices: how long messages and disks take, and what is lost in a power cut
    nodes      from 1 to 100. With up to nine nodes, all are voters; with more, the first five are
    settings   node settings, as for ottla.Cluster. Keywords also work: min_insync_replicas=2. A setting that has no
               effect raises a SettingError
    workload   repeats a run of the simulator's own tests, with its faults; explain() says how it ended, and events()
               what happened. Other calls raise an error. `replication_factor` applies to its partitions

    >>> sim = ottla.Simulation(seed=7, nodes=3)
    >>> sim.create_topic("orders", replication_factor=3)
    >>> writer = sim.writer("orders", acks="all", every_ms=1)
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
            self._workload_result = self._do("workload", workload, replication_factor=replication_factor)

    def _set(self, native: _native.Simulation, seed: int, nodes: int) -> None:
        self._native = native
        self._workload_result = None
        self.seed = seed
        self.nodes = [SimulatedNode(self, number) for number in range(1, nodes + 1)]

    def _do(self, command: str, *words: object, **named: object) -> str:
        return self._native.call(_line(command, *words, **named))

    def _table(self, command: str, *words: object, **named: object) -> Table:
        return Table(self._native.table(_line(command, *words, **named)))

    @property
    def ms(self) -> float:
        """The simulated time, which is 0.0 until the first run()."""
        return float(self._do("now"))

    def run(self, ms: float) -> None:
        """Advances time. Clients and nodes run during that time."""
        self._native.run(_line("run", ms))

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
        then = object.__new__(Simulation)
        then._set(self._native.rewind(round(ms * 1000)), self.seed, len(self.nodes))
        return then

    # --- The cluster

    def node(self, number: int) -> SimulatedNode:
        """Returns the node with this number, starting at 1."""
        self._do("state", number)  # raises if there is none
        return self.nodes[number - 1]

    def leader(self, topic: str, partition: int = 0) -> SimulatedNode:
        """Returns the node that leads a partition, as far as the cluster knows.

        If there is none, raises an Error that explains why.
        """
        return self.nodes[int(self._do("leader", topic, partition=partition)) - 1]

    def cut(self, node: int, *others: int) -> SimulatedFault:
        """Cuts a node off from the given nodes, or from all other nodes. Clients can still reach it.

        >>> sim = ottla.Simulation(nodes=3)
        >>> sim.create_topic("orders")
        >>> with sim.cut(1, 3):
        ...     sim.run(ms=50)
        """
        return SimulatedFault(self, self._for_links("cut", node, others), self._for_links("heal", node, others))

    def latency(self, node: int, *others: int, ms: float) -> SimulatedFault:
        """Adds `ms` to each message between a node and the given nodes, or all other nodes, in both directions.

        It replaces any earlier latency on these links. Clients are not affected.

        >>> sim = ottla.Simulation(nodes=3)
        >>> sim.create_topic("orders")
        >>> with sim.latency(3, ms=20):
        ...     sim.run(ms=50)
        """
        return SimulatedFault(
            self, self._for_links("latency", node, others, ms), self._for_links("latency", node, others, 0)
        )

    def _for_links(self, command: str, node: int, others: tuple[int, ...], *words: object) -> list[str]:
        peers = others or [peer.number for peer in self.nodes if peer.number != node]
        if not peers and command == "latency":
            raise ValueError("latency: a single node has no links; use slow() to delay its responses to clients")
        return [_line(command, node, peer, *words) for peer in peers]

    def create_topic(
        self,
        name: str,
        *,
        partitions: int = 1,
        replication_factor: int | None = None,
        settings: Mapping[str, SettingValue] | None = None,
        **keywords: SettingValue,
    ) -> None:
        """Creates a topic, and returns when all its replicas are in sync.

        The default replication factor is 3, if there are enough nodes.
        """
        named = dict(pairs_of(None, settings, keywords))
        self._do("topic", name, partitions=partitions, replication_factor=replication_factor, **named)

    # --- Clients

    def writer(
        self,
        topic: str,
        *,
        acks: int | Literal["all"] = "all",
        every_ms: float = 1,
        records: int = 1,
        linger_ms: float = 0,
        idempotent: bool | None = None,
        retries: bool = True,
    ) -> Writer:
        """Creates a client that writes "order 1", "order 2" and so on, to all partitions in turn.

        acks         "all": all replicas in the ISR have the record; 1: the leader has it; 0: there is no response
        every_ms     how often it writes
        records      how many records it writes each time
        linger_ms    how long it waits for more records before it sends a batch
        idempotent   whether a resent record is stored only once; the default with acks="all"
        retries      whether it resends records that got no response

        >>> sim = ottla.Simulation(nodes=3)
        >>> sim.create_topic("orders")
        >>> writer = sim.writer("orders", every_ms=10)
        >>> sim.run(ms=25)
        >>> writer.deliveries["record"]
        ['order 1', 'order 2', 'order 3']
        """
        named = {
            "acks": acks,
            "every_ms": every_ms,
            "records": records,
            "linger_ms": linger_ms,
            "idempotent": idempotent,
            "retries": retries,
        }
        return Writer(self, self._do("writer", topic, **named))

    def reader(
        self,
        topic: str,
        *,
        group: str = "readers",
        protocol: Literal["consumer", "classic"] = "consumer",
        record_ms: float = 0,
        commit_ms: float = 100,
        poll_ms: float = 5000,
    ) -> Reader:
        """Creates a member of a consumer group.

        protocol    "consumer", in which the coordinator assigns the partitions, or "classic", in which the members do
        record_ms   how long it spends on each record
        commit_ms   how often it commits its offsets
        poll_ms     the maximum time between two records; if it takes longer, it leaves the group

        A member that sends no heartbeats is removed after the session timeout: 1 s, unless the simulation sets
        group.consumer.session.timeout.ms.

        >>> sim = ottla.Simulation(nodes=3)
        >>> sim.create_topic("orders")
        >>> writer, reader = sim.writer("orders"), sim.reader("orders", group="billing")
        >>> sim.run(ms=1000)
        >>> reader.handled["record"][0]
        'order 1'
        """
        named = {
            "group": group,
            "protocol": protocol,
            "record_ms": record_ms,
            "commit_ms": commit_ms,
            "poll_ms": poll_ms,
        }
        return Reader(self, self._do("reader", topic, **named))

    def worker(
        self,
        source: str,
        target: str,
        *,
        group: str = "workers",
        exactly_once: bool = True,
        batch: int = 5,
        every_ms: float = 5,
        protocol: Literal["consumer", "classic"] = "consumer",
    ) -> Worker:
        """Creates a client that reads orders from one topic, and writes an invoice for each to another topic.

        exactly_once   whether it writes and commits in one transaction; otherwise it writes first and then commits
        batch          how many records it processes at a time
        every_ms       the time between two of its steps: read, write, commit

        >>> sim = ottla.Simulation(nodes=3)
        >>> sim.create_topic("orders")
        >>> sim.create_topic("invoices")
        >>> writer, worker = sim.writer("orders", every_ms=10), sim.worker("orders", "invoices")
        >>> sim.run(ms=1000)
        >>> sim.log("invoices").where(state="committed")["record"][0]
        'invoice for order 1'
        """
        named = {
            "group": group,
            "exactly_once": exactly_once,
            "batch": batch,
            "every_ms": every_ms,
            "protocol": protocol,
        }
        return Worker(self, self._do("worker", source, target, **named))

    @property
    def workers(self) -> list[Worker]:
        """All workers."""
        return [Worker(self, name) for name in self._table("clients").where(kind="worker")["name"]]

    @property
    def readers(self) -> list[Reader]:
        """All readers."""
        return [Reader(self, name) for name in self._table("clients").where(kind="reader")["name"]]

    @property
    def writers(self) -> list[Writer]:
        """All writers."""
        return [Writer(self, name) for name in self._table("clients").where(kind="writer")["name"]]

    # --- Queries

    def explain(
        self,
        about: str | Writer | Member | None = None,
        *,
        partition: int | None = None,
        group: str | None = None,
        transaction: str | None = None,
    ) -> str:
        """Explains the current state: where a topic's high watermark is, why it has no leader, what a client is doing
        or waiting for, who reads what in a group, or what holds back the readers of a transaction. For a workload, it
        says whether every invariant held.
        """
        if self._workload_result is not None:
            return self._workload_result
        return self._native.call(_query("explain", about, partition, group, transaction))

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
        return Table(self._native.table(_query("history", topic, partition, group, transaction)))

    def log(self, topic: str, *, partition: int = 0, node: int | None = None) -> Table:
        """Returns the log of a node (by default the leader): offset, kind, record, producer, producer_epoch, state.

        `state` is that of the record's transaction: "open", "committed" or "aborted". A record outside a transaction
        is "committed" even above the high watermark; `history` has the high watermark.
        """
        return self._table("log", topic, partition=partition, node=node)

    def lost(self, topic: str | None = None) -> Table:
        """Returns acknowledged records that no reader will get: record, topic, partition, offset, acknowledged_ms."""
        return self._table("lost", *([topic] if topic is not None else []))

    def duplicates(self, topic: str | None = None) -> Table:
        """Returns records that appear again at a later offset: record, topic, partition, offset, first_offset."""
        return self._table("duplicates", *([topic] if topic is not None else []))

    def events(self, *, all: bool = False) -> Table:
        """Returns the event log: ms, who, what. With `all`, it also includes every message."""
        return self._table("events", all=all)

    @property
    def steps(self) -> Table:
        """Returns the steps that you took: ms, step."""
        return self._table("steps")

    def console(self, *, height: int = 720) -> Console:
        """Returns a page with the replicas of all topics and a time slider up to now. A notebook shows it in a frame.

        The page works on a replay, so steps that you take there do not change this simulation.
        """
        return Console(self, self._native.console_url(), height)

    def __repr__(self) -> str:
        when = f"at {self.ms:g} ms" if self._workload_result is None else "after a workload"
        return f"<ottla.Simulation seed={self.seed}, {len(self.nodes)} nodes, {when}>"

    def __reduce__(self) -> str | tuple[Any, ...]:
        raise TypeError("a simulation cannot be pickled; create another one with the same seed and steps")
