"""A restarted worker gets its partitions before the session of its crashed process ends, which takes 45 seconds."""

import contextlib
import time

import ottla
import pytest
from helpers import GROUP_PROTOCOLS, SECONDS, eventually

WORKER = """
import ottla
kafka = ottla.connect({servers!r}, **{settings!r})
producer = {is_transactional} and kafka.transactional({name!r})
records = kafka.topic({name!r}).consume({name!r})
print(next(iter(records)).offset)
input()
"""


@pytest.fixture(params=["consumer", "classic"])
def protocol(request, kafka, name):
    kafka.create_topic(name, partitions=1)
    kafka.topic(name).send_many([b"tea"])
    return GROUP_PROTOCOLS[request.param]


@contextlib.contextmanager
def transactional_worker(servers, name, protocol):
    with ottla.connect(servers, **protocol) as own, own.transactional(name) as producer:
        with own.topic(name).consume(name) as records:
            yield producer, records


def members_when(kafka, group, condition):
    def matching():
        return condition(members := kafka.group(group).members()) and [members]  # an empty list may match

    [members] = eventually(matching, kafka.group(group).members)
    return members


@pytest.mark.parametrize("is_transactional", [False, True])
def test_a_killed_worker_is_replaced_at_once(script, servers, kafka, name, protocol, is_transactional):
    settings = protocol if is_transactional else {**protocol, "group_instance_id": "one"}
    program = WORKER.format(servers=servers, settings=settings, is_transactional=is_transactional, name=name)
    for _ in range(2):
        began = time.monotonic()
        worker = script(program)
        assert worker.line() == "0"
        assert time.monotonic() - began < SECONDS and len(kafka.group(name).members()) == 1
        worker.process.kill()
        worker.end(-9)


def test_the_newer_of_two_live_static_members_stays(servers, kafka, name, protocol):
    with ottla.connect(servers, group_instance_id="one", **protocol) as own:
        with own.consumer(name, auto_ack=False) as old, own.consumer(name) as new:
            for consumer in (old, new):
                consumer.subscribe(name)
                assert len(consumer.poll(SECONDS)) == 1
            members = kafka.group(name).members()
            with pytest.raises(ottla.FencedError):
                while old.poll(SECONDS):
                    pass
            kafka.topic(name).send_many([b"milk"])
            assert [record.value for record in new.poll(SECONDS)] == [b"milk"]
            assert kafka.group(name).members() == members


def test_a_replaced_transactional_worker_does_not_take_the_id_back(servers, kafka, name, protocol):
    with transactional_worker(servers, name, protocol) as (old_producer, old):
        next(iter(old))
        with transactional_worker(servers, name, protocol):
            members_when(kafka, name, lambda members: len(members) == 2)
            with pytest.raises(ottla.FencedError), old_producer.transaction() as out:
                out.send(name, b"late")


def test_a_transactional_worker_leaves_for_good(servers, kafka, name, protocol):
    with transactional_worker(servers, name, protocol) as (producer, records):
        next(iter(records))
        with producer.transaction(records):
            pass
    assert kafka.group(name).members() == [] and kafka.group(name).offsets() == {(name, 0): 1}


def test_the_consumers_of_one_transactional_worker_do_not_replace_each_other(servers, kafka, name):
    def instances():
        [group] = kafka.admin.send_request("ConsumerGroupDescribe", {"groupIds": [name]}, to=f"group {name}")["groups"]
        return {member["memberId"]: member["instanceId"] for member in group["members"] if member["instanceId"]}

    kafka.topic(name).send_many([b"tea"])
    with ottla.connect(servers) as own, own.transactional(name[-20:]):
        for _ in range(2):  # a closed consumer frees the id
            with own.topic(name).consume(name) as first:
                next(iter(first))
                before = instances()
                with own.topic(name).consume(name):
                    members_when(kafka, name, lambda members: len(members) == 2)
                    assert instances() == before and len(before) == 1


def test_a_takeover_outlasts_retriable_errors():
    with ottla.Cluster(group_instance_id="one") as cluster:
        cluster.topic("orders").send_many([b"tea"])
        with cluster.consumer("billing", auto_ack=False) as old, cluster.consumer("billing") as new:
            old.subscribe("orders")
            assert old.poll(SECONDS)
            with cluster.inject("ConsumerGroupDescribe", error="COORDINATOR_LOAD_IN_PROGRESS", times=5) as fault:
                new.subscribe("orders")
                assert new.poll(SECONDS) and fault.hits == 5
