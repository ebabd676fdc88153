"""Random calls on both kinds of consumers, with and without asyncio, against a model of what must be committed."""

import asyncio
import contextlib
import inspect
import random
import time

import ottla
import pytest
import suite
from helpers import GROUP_PROTOCOLS

SECONDS = 30
PARTITIONS, END = 3, 60
STEPS = 60


async def done(result):
    return await result if inspect.isawaitable(result) else result


@contextlib.asynccontextmanager
async def entered(manager):
    async with contextlib.AsyncExitStack() as stack:
        is_async = hasattr(manager, "__aenter__")
        yield await stack.enter_async_context(manager) if is_async else stack.enter_context(manager)


@pytest.fixture(params=[ottla, ottla.aio], ids=["blocking", "asyncio"])
def check(request, servers, kafka, name):
    """Runs a model for some seeds, each with a group of its own."""
    kafka.create_topic(name, partitions=PARTITIONS)
    for offset in range(END):
        for partition in range(PARTITIONS):
            kafka.topic(name).send(b"%d" % offset, partition=partition)
        if offset % 7 == 0:
            kafka.flush()  # so a fetch has only some of the records
    kafka.flush()

    async def run(model, seed):
        protocol = list(GROUP_PROTOCOLS.values())[seed % len(GROUP_PROTOCOLS)]
        settings = {"fetch_max_wait_ms": 5, "max_partition_fetch_bytes": 400, "auto_commit_interval_ms": 20, **protocol}
        async with entered(request.param.connect(servers, **settings)) as connection:
            group = kafka.group(f"{name}-{seed}")
            await model(connection, name, group, random.Random(seed), auto_ack=seed % 2 == 0).run()

    def for_seeds(model):
        for seed in range(suite.options.seed, suite.options.seed + suite.count(6, 300)):
            print("seed", seed)
            asyncio.run(run(model, seed))

    return for_seeds


class Model:
    def __init__(self, connection, topic, group, chance, auto_ack):
        self.connection, self.topic, self.group, self.chance, self.auto_ack = connection, topic, group, chance, auto_ack
        self.committed = dict.fromkeys(range(PARTITIONS), 0)  # when no commit is under way

    def stored(self):
        offsets = self.group.offsets()
        return {partition: offsets.get((self.topic, partition), 0) for partition in range(PARTITIONS)}

    async def run(self):
        await self.open()
        steps, weights = zip(*self.steps().items())
        for step in self.chance.choices(steps, weights, k=STEPS):
            print(step.__name__)
            await step()
        await self.close()

    async def reopen(self):
        await self.close()
        await self.open()


class Polling(Model):
    """A poll or a commit acknowledges each position. Until then the records of the last poll hold it back."""

    def steps(self):
        return {self.poll: 12, self.seek: 5, self.pause: 3, self.commit: 4, self.rebalance: 0.5, self.reopen: 1}

    async def open(self):
        self.positions, self.unacked, self.paused = {}, {}, set()
        self.consumer = await done(self.connection.consumer(self.group.name, auto_ack=self.auto_ack))
        self.consumer.subscribe(self.topic, on_assigned=self.on_assigned, on_revoked=self.on_revoked)
        await self.poll_until(lambda: len(self.positions) == PARTITIONS)

    async def on_change(self):
        """A position can be committed only when it is known."""
        for partition, position in self.positions.items():
            assert await done(self.consumer.position((self.topic, partition))) == position

    def on_assigned(self, partitions):
        self.positions |= {partition: self.committed[partition] for _, partition in partitions}

    def on_revoked(self, partitions):
        for _, partition in partitions:
            acked = self.unacked.pop(partition, self.positions.pop(partition))
            self.committed[partition] = acked if self.auto_ack else self.committed[partition]
            self.paused.discard(partition)

    async def poll(self):
        self.unacked = {}
        size = self.chance.randint(1, 12)
        has_more = any(at < END for partition, at in self.positions.items() if partition not in self.paused)
        if self.chance.random() < 0.25:
            batch = await done(self.consumer.poll_arrow(0.01, size))
            moved = {partition: offset for (_, partition), offset in batch.offsets.items()}
            assert sum(offset - self.positions[partition] for partition, offset in moved.items()) == len(batch) <= size
            found = [
                (partition, at) for partition, end in moved.items() for at in range(self.positions[partition], end)
            ]
        else:
            waits = has_more and len(self.positions) == PARTITIONS and not self.is_rebalancing
            records = await done(self.consumer.poll(SECONDS if waits else 0.01, max_records=size))
            assert len(records) <= size and (records or not waits)
            found = [(record.partition, int(record.value)) for record in records]
        for partition, offset in found:
            assert offset == self.positions[partition] and partition not in self.paused
            self.unacked.setdefault(partition, offset)
            self.positions[partition] += 1

    is_rebalancing = False

    async def poll_until(self, condition, other=None):
        self.is_rebalancing, deadline = True, time.monotonic() + SECONDS
        while not condition():
            assert time.monotonic() < deadline
            await self.poll()
            if other is not None:
                assert await done(other.poll(0)) == []
        self.is_rebalancing = False
        await self.on_change()

    async def seek(self):
        partition, to = self.chance.randrange(PARTITIONS), self.chance.randint(0, END)
        self.consumer.seek((self.topic, partition), to)
        self.positions[partition] = to
        if partition in self.unacked and to <= self.unacked[partition]:
            del self.unacked[partition]
        await self.on_change()

    async def pause(self):
        partition = self.chance.randrange(PARTITIONS)
        self.paused ^= {partition}
        (self.consumer.pause if partition in self.paused else self.consumer.resume)((self.topic, partition))
        await self.on_change()

    async def commit(self):
        await done(self.consumer.commit())
        self.unacked, self.committed = {}, dict(self.positions)
        assert self.stored() == self.committed

    async def rebalance(self):
        """Another member takes partitions, reads nothing, and leaves."""
        async with entered(self.connection.consumer(self.group.name, auto_ack=False)) as other:
            other.subscribe(self.topic, on_assigned=lambda partitions: [other.pause(each) for each in partitions])
            await self.poll_until(lambda: other.assignment() and len(self.positions) < PARTITIONS, other)
            stored = self.stored()
            assert all(stored[partition] == self.committed[partition] for _, partition in other.assignment())
        await self.poll_until(lambda: len(self.positions) == PARTITIONS)

    async def close(self):
        await done(self.consumer.close())
        assert not self.positions and self.stored() == self.committed


class Looping(Model):
    """A record is acknowledged when the loop asks for the next one, or by ack(), a commit or a transaction."""

    def steps(self):
        steps = {self.next: 16, self.new_loop: 4, self.commit: 2, self.reopen: 1}
        return steps | ({self.transaction: 3} if self.auto_ack else {self.ack: 8})

    async def open(self):
        self.positions, self.current, self.unacked = dict(self.committed), [], []
        self.in_transaction = False
        topic = self.connection.topic(self.topic)
        self.records = await done(topic.consume(self.group.name, follow=False, auto_ack=self.auto_ack))
        await self.new_loop()

    def acked(self):
        return {
            partition: min(
                (record.offset for record in self.unacked if record.partition == partition), default=position
            )
            for partition, position in self.positions.items()
        }

    def give_back(self, records):
        for record in records:
            if record in self.unacked:
                self.positions[record.partition] = min(self.positions[record.partition], record.offset)
        self.unacked = [record for record in self.unacked if record.offset < self.positions[record.partition]]
        self.current = []

    def move_on(self):
        self.current = []
        if self.auto_ack and not self.in_transaction:
            self.unacked = []

    async def new_loop(self):
        self.give_back(self.current)
        self.size = self.chance.choice([None, None, 4, 9])
        loop = self.records if self.size is None else self.records.batches(self.size, timeout=0.01)
        self.loop = loop.__aiter__() if hasattr(loop, "__aiter__") else iter(loop)
        await self.next()  # a generator starts only now

    async def next(self):
        self.move_on()
        try:
            found = await self.loop.__anext__() if hasattr(self.loop, "__anext__") else next(self.loop, None)
        except StopAsyncIteration:
            found = None
        if found is None:
            assert set(self.positions.values()) == {END}
            self.loop = iter(())
            return
        self.current = [found] if self.size is None else found
        assert 0 < len(self.current) <= (self.size or 1)
        for record in self.current:
            assert record.offset == int(record.value) == self.positions[record.partition]
            self.positions[record.partition] += 1
        self.unacked += self.current

    async def ack(self):
        for record in self.chance.sample(self.unacked, min(len(self.unacked), 6)):
            self.records.ack(record)
            self.unacked.remove(record)

    async def commit(self):
        self.move_on()
        await done(self.records.commit())
        assert self.stored() == self.acked()

    async def transaction(self):
        commits = self.chance.random() < 0.5
        async with entered(self.connection.transactional(f"{self.group.name}-writer")) as producer:
            with contextlib.suppress(KeyError):
                async with entered(producer.transaction(self.records)):
                    self.in_transaction = True
                    for _ in range(self.chance.randint(0, 3)):
                        await self.chance.choice([self.next, self.next, self.new_loop])()
                    if not commits:
                        raise KeyError
        async with entered(self.connection.transactional(f"{self.group.name}-writer")):  # it waits for the markers
            self.in_transaction = False
        if commits:
            ends = {record.partition: self.positions[record.partition] for record in self.unacked}
            assert ends.items() <= self.stored().items()
            self.move_on()
        else:
            self.give_back(self.unacked)
        await self.new_loop()

    async def close(self):
        await done(self.records.close())
        self.committed = self.acked()
        assert self.stored() == self.committed


def test_a_polled_consumer_commits_what_the_model_says(check):
    check(Polling)


@pytest.mark.thorough
def test_a_loop_commits_what_the_model_says(check):
    check(Looping)
