"""What the ACLs do not allow raises the broker's error at once, and is not retried."""

import asyncio
import concurrent.futures
import gc
import subprocess
import sys
import threading
import time

import ottla
import pytest

SOON = 8  # seconds; less than every time-out of the client
ANY, TOPIC, GROUP, TRANSACTIONAL_ID = 1, 2, 3, 5
READ, WRITE, DESCRIBE = 3, 4, 8


class SecureCluster:
    """A secure cluster with the topic `orders`, and a user without ACLs."""

    def __init__(self, cluster, config, lines):
        self.cluster, self.config, self.lines = cluster, config, lines

    def allow(self, operation, kind, name):
        acl = {
            "resourceType": kind,
            "resourceName": name,
            "resourcePatternType": 3,
            "principal": "User:billing",
            "host": "*",
            "operation": operation,
            "permissionType": 3,
        }
        assert self.cluster.admin.send_request("CreateAcls", {"creations": [acl]})["results"][0]["errorCode"] == 0

    def allow_nothing(self):
        everything = {
            "resourceTypeFilter": ANY,
            "resourceNameFilter": None,
            "patternTypeFilter": ANY,
            "principalFilter": "User:billing",
            "hostFilter": None,
            "operation": ANY,
            "permissionType": ANY,
        }
        assert (
            self.cluster.admin.send_request("DeleteAcls", {"filters": [everything]})["filterResults"][0]["errorCode"]
            == 0
        )

    def stays_quiet(self):
        """Whether the broker's log, which has a line for each denied request, gets no more of them."""
        time.sleep(1)  # a Metadata request may have been waiting for its backoff when the error came
        before = len(self.lines)
        time.sleep(1)  # the log takes only so many lines in a second
        return self.lines[before:] == []


@pytest.fixture(scope="module")
def shared_secure(tmp_path_factory):
    lines, config = [], tmp_path_factory.mktemp("user") / "billing.properties"
    settings = {"group.initial.rebalance.delay.ms": 0}
    with ottla.Cluster(
        secure=True, settings=settings, log=lambda _, line: "User:billing" in line and lines.append(line)
    ) as cluster:
        cluster.topic("orders").send(b"tea").result()
        subprocess.run(
            [
                sys.executable,
                "-m",
                "ottla",
                "user",
                "add",
                "billing",
                "--file",
                config,
                "--command-config",
                cluster.config,
            ],
            check=True,
        )
        yield SecureCluster(cluster, config, lines)


@pytest.fixture
def secure(shared_secure):
    shared_secure.allow_nothing()
    return shared_secure


@pytest.fixture(params=["consumer", "classic"])
def user(request, secure):
    with ottla.connect(config=secure.config, group_protocol=request.param) as connection:
        yield connection


def error_name(call):
    """The name of the error that the call raises soon.

    It runs on a thread of its own, because it might never return.
    """
    outcome = concurrent.futures.Future()

    def run():
        try:
            outcome.set_result(call())
        except BaseException as error:
            outcome.set_exception(error)

    threading.Thread(target=run, daemon=True).start()
    error = outcome.exception(SOON)
    assert isinstance(error, ottla.Error) and not error.retriable, repr(error)
    assert "The user is billing" in error.message and error.message.count("`ottla acl why billing ") == 1, repr(error)
    return error.name


def consume(connection, group):
    with connection.topic("orders").consume(group, follow=False) as records:
        return [record.value for record in records]


def test_a_group_that_is_not_allowed(secure, user, name):
    secure.allow(READ, TOPIC, "orders")
    assert secure.stays_quiet()
    before = len(secure.lines)
    assert error_name(lambda: consume(user, name)) == "GROUP_AUTHORIZATION_FAILED"
    assert 1 <= len(secure.lines) - before <= 2
    for query in (user.group(name).offsets, user.group(name).members, user.group(name).lag):
        assert error_name(query) == "GROUP_AUTHORIZATION_FAILED"
    secure.allow(DESCRIBE, GROUP, name)
    assert error_name(lambda: consume(user, name)) == "GROUP_AUTHORIZATION_FAILED"
    secure.allow(READ, GROUP, name)
    assert consume(user, name) == [b"tea"]


STEPS = {
    "subscribe": lambda consumer: (consumer.subscribe("orders"), consumer.poll(60)),
    "assign": lambda consumer: (consumer.assign([("orders", 0)]), consumer.poll(60)),
    "position": lambda consumer: (consumer.assign([("orders", 0)]), consumer.position(("orders", 0))),
    "commit": lambda consumer: consumer.commit({("orders", 0): 1}),
}


@pytest.mark.parametrize("steps", STEPS)
@pytest.mark.parametrize("lacks", ["GROUP", "TOPIC"])
@pytest.mark.thorough
def test_a_consumer_that_subscribes_or_assigns(secure, user, name, steps, lacks):
    secure.allow(READ, *((TOPIC, "orders") if lacks == "GROUP" else (GROUP, name)))
    with user.consumer(name) as consumer:
        assert error_name(lambda: STEPS[steps](consumer)) == f"{lacks}_AUTHORIZATION_FAILED"
        assert secure.stays_quiet()


def test_a_consumer_without_a_group_recovers_once_it_is_authorized(secure):
    with ottla.connect(config=secure.config) as user, user.consumer() as consumer:
        consumer.assign([("orders", 0)])
        with pytest.raises(ottla.Error, match="TOPIC_AUTHORIZATION_FAILED"):
            consumer.poll(SOON)
        secure.allow(READ, TOPIC, "orders")
        time.sleep(1.1)  # for so long the client caches an authorization error
        assert [record.value for record in consumer.poll(SOON)] == [b"tea"]


def test_a_range_whose_topic_is_not_allowed_any_more(secure):
    secure.allow(READ, TOPIC, "orders")
    with ottla.connect(config=secure.config) as user:
        records = user.topic("orders").read()
        secure.allow_nothing()
        assert error_name(lambda: list(records)) == "TOPIC_AUTHORIZATION_FAILED"


def test_a_topic_that_may_not_be_created(secure, name):
    secure.allow(READ, TOPIC, name)
    with ottla.connect(config=secure.config) as user:
        assert error_name(lambda: user.topic(name).consume(name)) == "TOPIC_AUTHORIZATION_FAILED"


def test_a_producer_recovers_once_it_is_authorized(secure, name):
    secure.cluster.create_topic(name)
    with ottla.connect(config=secure.config) as user:

        def send():
            return user.topic(name).send(b"x").result()

        assert error_name(send) == "TOPIC_AUTHORIZATION_FAILED"
        secure.allow(WRITE, TOPIC, name)
        time.sleep(1.1)
        assert send().offset == 0


def test_records_that_wait_when_their_topic_is_forbidden(secure, name):
    secure.cluster.create_topic(name)
    secure.allow(WRITE, TOPIC, name)
    user = ottla.connect(config=secure.config, linger_ms=60_000, metadata_max_age_ms=50)
    try:
        user.topic(name).send(b"stored").result()
        delivery = user.topic(name).send(b"waits")
        secure.allow_nothing()
        time.sleep(0.3)
        assert error_name(delivery.result) == "TOPIC_AUTHORIZATION_FAILED"
    finally:
        user.close(0)
        delivery = None
        gc.collect()  # a delivery keeps its client alive, which would keep requesting the topic's metadata


def test_a_denial_has_the_command_that_explains_it(secure, name):
    secure.cluster.create_topic(name)
    secure.allow(DESCRIBE, TOPIC, name)
    with ottla.connect(config=secure.config) as user:
        error = user.topic(name).send(b"x").exception()
        assert not error.may_be_stored
        assert f"`ottla acl why billing write topic {name}`" in error.message
        with pytest.raises(ottla.Error, match=f"`ottla acl why billing read topic {name}`"):
            secure.cluster.topic(name).send(b"x").result()
            list(user.topic(name).read())
        with pytest.raises(ottla.RegistryError, match="The user is billing.*`ottla acl why`"):
            user.subject("orders-value").versions()
        for call in (lambda: user.create_topic("other"), lambda: user.delete_topic(name), user.topic("orders").read):
            assert error_name(call) == "TOPIC_AUTHORIZATION_FAILED"


@pytest.mark.parametrize(
    "words",
    ["produce orders", "consume orders", "work orders --group g -- true", "topic describe orders", "acl list"],
)
@pytest.mark.thorough
def test_the_program_names_the_denied_user(secure, words):
    command, *rest = words.split()
    options = ["--command-config", secure.config]
    line = [sys.executable, "-m", "ottla", command, *options, *rest]
    done = subprocess.run(line, input="tea\n", capture_output=True, text=True, timeout=30)
    assert done.returncode == 1 and "`ottla acl why billing " in done.stderr, done.stderr


def test_transactions(secure, name):
    secure.cluster.create_topic(name)
    secure.allow(DESCRIBE, TOPIC, name)
    with ottla.connect(config=secure.config) as user:
        assert error_name(lambda: user.transactional(name)) == "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"
        assert secure.stays_quiet()
        secure.allow(WRITE, TRANSACTIONAL_ID, name)
        with user.transactional(name) as producer, pytest.raises(ottla.Error, match="TOPIC_AUTHORIZATION_FAILED"):
            with producer.transaction() as out:
                assert error_name(out.send(name, b"first").result) == "TOPIC_AUTHORIZATION_FAILED"
                out.send(name, b"second")


def test_asyncio(secure, name):
    async def consume(user):
        async with user.topic("orders").consume(name) as records:
            async for _ in records:
                pass

    async def poll(user):
        async with user.consumer(name) as consumer:
            consumer.subscribe("orders")
            await consumer.poll(60)

    async def main(call):
        async with ottla.aio.connect(config=secure.config) as user:
            await call(user)

    secure.allow(READ, TOPIC, "orders")
    for call in (consume, poll, lambda user: user.group(name).offsets()):
        assert error_name(lambda call=call: asyncio.run(main(call))) == "GROUP_AUTHORIZATION_FAILED"
    assert (
        error_name(lambda: asyncio.run(main(lambda user: user.transactional(name))))
        == "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"
    )


@pytest.mark.parametrize(
    "words, expected",
    [
        (
            ["consume", "orders", "--group", "billing"],
            "group billing rejects this member: The principal is not authorized to do this to the group",
        ),
        (["group", "describe", "billing"], "GROUP_AUTHORIZATION_FAILED"),
    ],
)
def test_the_program(secure, words, expected):
    secure.allow(READ, TOPIC, "orders")
    done = subprocess.run(
        [sys.executable, "-m", "ottla", *words, "--command-config", secure.config],
        capture_output=True,
        text=True,
        timeout=SOON,
    )
    assert done.returncode == 1 and expected in done.stderr


def test_a_worker_needs_only_to_read_its_group_and_its_topic(secure, caplog):
    secure.cluster.group("workers").configure({"share.auto.offset.reset": "earliest"})
    with ottla.connect(config=secure.config) as user:

        def work():
            with user.topic("orders").queue("workers") as queue:
                return next(iter(queue)).value

        secure.allow(DESCRIBE, TOPIC, "orders")
        assert error_name(work) == "GROUP_AUTHORIZATION_FAILED"
        secure.allow(READ, GROUP, "workers")
        assert error_name(work) == "TOPIC_AUTHORIZATION_FAILED"
        assert "cannot configure a new group" in caplog.text
        secure.allow(READ, TOPIC, "orders")
        assert work() == b"tea"


def test_a_static_member_that_may_not_describe_its_group_waits_for_its_id(secure):
    secure.allow(READ, TOPIC, "orders")
    secure.allow(READ, GROUP, "static")
    secure.cluster.topic("salaries").send_many([b"1"])  # a group that reads it is hidden from the user
    with ottla.connect(config=secure.config, group_instance_id="one") as kafka, kafka.consumer("static") as new:
        with ottla.connect(config=secure.cluster.config, group_instance_id="one") as admin:
            with admin.consumer("static") as old:
                old.subscribe("salaries")
                assert old.poll(SOON)
                new.subscribe("orders")
                assert new.poll(1) == []
        assert new.poll(SOON)
