"""Tasks that share a connection of `ottla.aio` wait for their own records, and get their own errors."""

import asyncio
import contextlib

import ottla
import pytest

SECONDS = 10
TOO_LARGE = bytes(2000)


@pytest.fixture
def cluster():
    """Topic "in" has three records, "out" refuses large ones, and records for "stuck" are retried until a heal."""
    with ottla.Cluster() as cluster:
        cluster.topic("in", value="int").send_many(range(3))
        cluster.create_topic("out", settings={"max.message.bytes": 1000})
        cluster.create_topic("stuck")
        cluster.inject("Produce", topic="stuck", error="NOT_ENOUGH_REPLICAS")
        yield cluster


@pytest.fixture
def run(cluster):
    async def connected(test):
        async with ottla.aio.connect(cluster.bootstrap_servers) as kafka:
            task = asyncio.create_task(test(kafka))
            done, _ = await asyncio.wait({task}, timeout=SECONDS)
            cluster.heal()
            assert done, "the task is stuck"
            task.result()

    return lambda test: asyncio.run(connected(test))


@pytest.fixture(params=["consume", "queue"])
def join(request):
    return lambda kafka, **options: getattr(kafka.topic("in", value="int"), request.param)("g", **options)


@pytest.mark.parametrize("follow", [True, False])
def test_a_stuck_record_of_another_task_does_not_stop_a_loop(run, join, follow):
    async def copy(kafka):
        async with join(kafka, follow=follow) as records:
            async for record in records:
                kafka.topic("out").send(b"copy")
                if record.value == 2:
                    records.stop()

    async def test(kafka):
        stuck = kafka.topic("stuck").send(b"tea")
        await asyncio.create_task(copy(kafka))
        assert len([record async for record in kafka.topic("out").read()]) == 3
        assert await kafka.group("g").lag("in") == 0 and not stuck.done()

    run(test)


def test_a_failed_record_of_another_task_does_not_end_a_loop(run, join):
    async def count(records):
        return len([record async for record in records])

    async def test(kafka):
        async with join(kafka, follow=False) as records:
            kafka.topic("out").send(TOO_LARGE)
            assert await asyncio.create_task(count(records)) == 3
        with pytest.raises(ottla.DeliveryError):
            await kafka.flush()

    run(test)


@pytest.mark.parametrize("in_child", [False, True])
def test_a_loop_commits_nothing_if_its_own_record_fails(run, join, in_child):
    """Also if the flush of another task has raised that failure first."""

    async def test(kafka):
        sent = asyncio.Event()

        async def send():
            kafka.topic("out").send(TOO_LARGE)
            sent.set()

        async def flush():
            await sent.wait()
            with pytest.raises(ottla.DeliveryError):
                await kafka.flush()

        other = asyncio.create_task(flush())
        with pytest.raises(ottla.DeliveryError):
            async with join(kafka, follow=False) as records:
                async for record in records:
                    if record.value == 0:
                        await (asyncio.create_task(send()) if in_child else send())
                        await other
        assert await kafka.group("g").lag("in") == 3

    run(test)


@pytest.mark.parametrize("is_wrapped", [False, True])
def test_a_loop_knows_its_records_if_another_task_fetches_for_it(run, join, is_wrapped):
    async def fetch(loop):
        return await loop.__anext__()

    async def test(kafka):
        with pytest.raises(ottla.DeliveryError):
            async with join(kafka, follow=False) as records:
                loop = records.__aiter__()
                for _ in range(3):
                    if (await asyncio.create_task(fetch(loop) if is_wrapped else loop.__anext__())).value == 0:
                        kafka.topic("out").send(TOO_LARGE)
        assert await kafka.group("g").lag("in") == 3

    run(test)


def test_another_flush_does_not_hide_a_failure_if_another_task_fetches_for_the_loop(run, join):
    async def fetch(loop):
        return await loop.__anext__()

    async def test(kafka):
        with pytest.raises(ottla.DeliveryError):
            async with join(kafka, follow=False) as records:
                loop = records.__aiter__()
                for _ in range(3):
                    if (await asyncio.create_task(fetch(loop))).value == 0:
                        kafka.topic("out").send(TOO_LARGE)
                        await asyncio.gather(kafka.flush(), return_exceptions=True)
        assert await kafka.group("g").lag("in") == 3

    run(test)


def test_one_loop_of_a_task_does_not_hide_a_failure_from_its_other_loop(run):
    async def test(kafka):
        topic = kafka.topic("in")
        with pytest.raises(ottla.DeliveryError):
            async with topic.consume("left") as left, topic.consume("right") as right:
                loops = left.__aiter__(), right.__aiter__()
                for step in range(2):
                    for loop in loops:
                        await loop.__anext__()
                    if step == 0:
                        kafka.topic("out").send(TOO_LARGE)
        assert [await kafka.group(name).lag("in") for name in ("left", "right")] == [3, 3]

    run(test)


@pytest.mark.parametrize("has_block", [False, True])
def test_a_job_is_not_done_if_the_record_of_an_older_task_fails(run, has_block):
    async def work(kafka, handed):
        job = await handed
        async with job if has_block else contextlib.AsyncExitStack():
            kafka.topic("out").send(TOO_LARGE)
            await job.done()

    async def test(kafka):
        handed = asyncio.get_running_loop().create_future()
        worker = asyncio.create_task(work(kafka, handed))
        if has_block:
            kafka.topic("stuck").send(b"tea")
        async with kafka.topic("in").queue("g", auto_ack=False) as queue:
            handed.set_result(await queue.__aiter__().__anext__())
            with pytest.raises(ottla.DeliveryError):
                await worker
        assert await kafka.group("g").lag("in") == 3

    run(test)


def test_a_commit_of_another_task_does_not_pass_a_record_whose_output_is_stuck(run):
    async def test(kafka):
        records = await kafka.topic("in").consume("g")
        loop = records.__aiter__()
        await loop.__anext__()
        kafka.topic("out").send(b"copy")
        commit = asyncio.create_task(records.commit())
        await asyncio.sleep(0)
        await loop.__anext__()
        kafka.topic("stuck").send(b"copy")
        third = asyncio.create_task(loop.__anext__())
        await commit
        assert await kafka.group("g").offsets() == {("in", 0): 1}
        third.cancel()

    run(test)


@pytest.mark.parametrize("flushes", [False, True])
def test_a_loop_continues_after_a_failure_that_it_has_caught(run, flushes):
    async def test(kafka):
        async with kafka.topic("in").consume("g", follow=False) as records:
            async for _ in records:
                delivery = kafka.topic("out").send(TOO_LARGE)
                with pytest.raises(ottla.Error, match="MESSAGE_TOO_LARGE"):
                    await (kafka.flush() if flushes else delivery)
        assert await kafka.group("g").lag("in") == 0

    run(test)


@pytest.mark.parametrize("partition", [0, 99], ids=["refused by the broker", "never sent"])
@pytest.mark.parametrize("gives_up_first", [False, True])
def test_the_close_does_not_raise_an_error_that_was_caught(run, partition, gives_up_first):
    async def test(kafka):
        delivery = kafka.topic("out").send(TOO_LARGE, partition=partition)
        if gives_up_first:
            with pytest.raises(ottla.Error):
                await delivery.result(0)
        while not delivery.done():
            await asyncio.sleep(0.01)
        with pytest.raises(ottla.Error, match="MESSAGE_TOO_LARGE|no partition 99"):
            await delivery

    run(test)


def test_a_flush_raises_all_failures_at_once(run):
    async def test(kafka):
        with pytest.raises(ottla.TimedOutError):
            await kafka.topic("out").send(b"tea", partition=99).result(0)
        kafka.topic("out").send(TOO_LARGE)
        with pytest.raises(ottla.DeliveryError, match="2 records were not stored"):
            await kafka.flush()

    run(test)


@pytest.mark.slow
def test_a_task_is_cancelled_in_seconds_while_the_broker_is_down(cluster, run, join):
    async def copy(kafka, sent):
        async with join(kafka) as records:
            async for record in records:
                if record.value == 0:
                    await kafka.topic("out").send(b"first")
                    cluster.nodes[0].kill()
                    kafka.topic("out").send(b"second")
                    sent.set()

    async def test(kafka):
        sent = asyncio.Event()
        task = asyncio.create_task(copy(kafka, sent))
        await sent.wait()
        await asyncio.sleep(0.1)
        task.cancel()
        await asyncio.wait({task})
        assert task.cancelled()

    run(test)
    assert cluster.group("g").lag("in") == 3


@pytest.mark.slow
def test_a_cancelled_task_leaves_its_connection_to_send_the_rest(cluster, run):
    async def send():
        async with ottla.aio.connect(cluster.bootstrap_servers) as own:
            own.topic("stuck").send(b"tea")
            raise asyncio.CancelledError

    async def test(kafka):
        await asyncio.wait({asyncio.create_task(send())})
        cluster.heal()
        assert (await kafka.topic("stuck").read(count=1))[0].value == b"tea"

    run(test)
