"""The node is killed once and stopped once while clients produce. Everything acknowledged must be there afterwards."""

import dataclasses
import signal
import threading

import pytest
import suite
from harness.clients import REFEREE, Record, Refused, drivers_of, there
from harness.matrix import needs
from harness.node import Node
from harness.secured import SecureNode
from harness.waiting import eventually

AT_ONCE = 20  # records per command
SETTLED = 3  # fully acknowledged commands between two restarts
LONGEST_SECONDS = 60


@dataclasses.dataclass
class Workload:
    """The values that one client sent, in order, and the offset of each that was acknowledged."""

    driver: object
    idempotent: bool
    sent: list = dataclasses.field(default_factory=list)
    places: dict = dataclasses.field(default_factory=dict)
    whole: int = 0  # fully acknowledged commands
    error: str = ""

    @property
    def topic(self):
        return "restarts-" + "".join(filter(str.isalnum, self.driver.client.name))

    def run(self, over):
        try:
            while not over.is_set():
                values = [b"%d" % (len(self.sent) + i) for i in range(AT_ONCE)]
                self.sent += values
                try:
                    result = self.driver.produce(
                        self.topic, [Record(value) for value in values], idempotent=self.idempotent
                    )
                except Refused:
                    continue  # no record was acknowledged
                acknowledged = {value: place for value, place in zip(values, result) if not isinstance(place, Refused)}
                self.places |= acknowledged
                self.whole += len(acknowledged) == AT_ONCE
        except BaseException as problem:  # the test of this client reports it
            self.error = repr(problem)


@pytest.fixture(scope="module")
def standalone(tmp_path_factory):
    """A node in its own process, so that it can be killed."""
    with (SecureNode if suite.options.secure else Node)(tmp_path_factory.mktemp("mortal")) as node:
        yield node


@pytest.fixture(scope="module")
def workloads(standalone):
    """Runs all clients at once, so that they share the restarts, and then reads all topics."""
    with drivers_of(standalone) as drivers:
        there(drivers[REFEREE])
        for driver in drivers.values():
            driver.start()
        workloads = {
            name: Workload(driver, "idempotent" in driver.client.offers)
            for name, driver in drivers.items()
            if not driver.missing and "none" in driver.client.offers
        }
        for workload in workloads.values():
            drivers[REFEREE].call("create", topic=workload.topic, partitions=1, configs={})
        run(workloads, standalone)
        yield workloads


def run(workloads, standalone):
    over = threading.Event()
    threads = [threading.Thread(target=workload.run, args=(over,)) for workload in workloads.values()]
    for thread in threads:
        thread.start()
    try:
        for by in (signal.SIGKILL, signal.SIGTERM, None):
            wanted = {name: workload.whole + SETTLED for name, workload in workloads.items()}

            def stalled():
                return [each for name, each in workloads.items() if each.whole < wanted[name] and not each.error]

            try:
                eventually(lambda: not stalled(), seconds=LONGEST_SECONDS)
            except AssertionError:  # only the tests of these clients fail
                for workload in stalled():
                    workload.error = f"nothing was acknowledged for {LONGEST_SECONDS} s"
            if by is not None:
                standalone.restart(by)
    finally:
        over.set()
        for thread in threads:
            thread.join()


@needs("none")
def test_nothing_acknowledged_is_lost_in_restarts(client, workloads):
    workload, referee = workloads[client.client.name], workloads[REFEREE].driver
    assert not workload.error
    end = referee.call("ends", topic=workload.topic)["ends"][0]["end"]
    read = referee.fetch(workload.topic, count=end)
    values = [record.value for record in read]
    assert len(values) == end
    assert set(values) <= set(workload.sent)
    assert set(workload.places) <= set(values)
    for value, (_, offset) in workload.places.items():
        assert offset is None or values[offset] == value
    if workload.idempotent:  # each record once, in the order of sending
        assert values == sorted(set(values), key=int)
