"""The recipes fail with their bugs and pass with their fixes, and chaos tells the two apart.

`make stress-chaos` takes 50 runs and as many seeds.
"""

import concurrent.futures
import contextlib
import itertools
import re
import runpy
import threading
import time

import ottla
import pytest
import suite
from helpers import ROOT

pytestmark = pytest.mark.thorough

pytest.importorskip("confluent_kafka", reason="it could not be fetched: the package registry does not answer")

RUNS = suite.count(1, 50)
AT_ONCE = 8  # a run mostly waits
CHAOS_SECONDS = 3 if RUNS > 1 else 1
FAILURES = {
    "lost_acknowledgement": "stored: [b'tea', b'tea', b'milk']",
    "early_commit": "billed: [b'milk']",
    "acks_one": "confirmed: [b'tea'], stored: []",
    "offset_reset": "shipped: []",
    "zombie_producer": "billed: [b'tea', b'tea']",
}


def load(name):
    return runpy.run_path(str(ROOT / f"examples/python/recipes/{name}.py"))


@contextlib.contextmanager
def shop(partitions=1):
    with ottla.Cluster(nodes=3) as cluster:
        cluster.create_topic("orders", partitions)
        cluster.create_topic("invoices", partitions)
        cluster.wait()
        yield cluster


def run_all(run):
    """The results of run(1) to run(RUNS)."""
    with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
        return list(pool.map(run, range(1, RUNS + 1)))


def values(cluster, topic):
    return sorted(record.value for record in cluster.topic(topic).read())


def new_orders(pause):
    end = time.monotonic() + CHAOS_SECONDS
    for number in itertools.takewhile(lambda _: time.monotonic() < end, itertools.count()):
        yield b"%04d" % number
        time.sleep(pause)


@pytest.mark.parametrize("recipe", FAILURES)
def test_a_recipe_fails_with_its_bug_and_passes_with_its_fix(recipe):
    [test] = (function for name, function in load(f"{recipe}_test").items() if name.startswith("test_"))

    def run(_):
        with shop() as cluster, pytest.raises(AssertionError, match=re.escape(FAILURES[recipe])):
            test(cluster, fixed=False)
        with shop() as cluster:
            test(cluster, fixed=True)

    run_all(run)


def has_duplicates(_, stored):
    return len(set(stored)) < len(stored)


def has_losses(confirmed, stored):
    return not set(confirmed) <= set(stored)


@pytest.mark.parametrize("fixed", [False, True], ids=["bug", "fix"])
@pytest.mark.parametrize("recipe, is_wrong", [("lost_acknowledgement", has_duplicates), ("acks_one", has_losses)])
def test_chaos_catches_the_bug_and_not_the_fix(recipe, is_wrong, fixed):
    place_orders = load(f"{recipe}_test")["place_orders"]

    def is_caught(seed):
        with shop(partitions=3) as cluster:
            with cluster.chaos(seed):
                confirmed = place_orders(cluster.bootstrap_servers, new_orders(pause=0.02), fixed)
            stored = values(cluster, "orders")
            assert stored
            return is_wrong(confirmed, stored)

    seeds = [seed for seed, caught in enumerate(run_all(is_caught), 1) if caught]
    print(f"{recipe} fails in {len(seeds)} of {RUNS} seeds: {seeds}")
    if fixed:
        assert not seeds
    else:
        assert len(seeds) >= RUNS // 5
        assert seeds or any(map(is_caught, range(RUNS + 1, 51)))  # a few seeds may all miss it


def test_an_exactly_once_application_survives_chaos():
    work = load("exactly_once")["run"]

    def run(seed):
        stop = threading.Event()
        with shop(partitions=3) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
            worker = pool.submit(work, cluster.bootstrap_servers, stop)
            with cluster.chaos(seed) as chaos:
                try:
                    sent = {order: cluster.topic("orders").send(order) for order in new_orders(pause=0.2)}
                    cluster.flush()
                    cluster.group("billing").wait_until_caught_up("orders", timeout=120)
                finally:
                    stop.set()
                    worker.result()
                chaos.heal()
                # The last transaction's markers may be on their way. Fencing waits for them.
                cluster.fence_producer("billing-1")
                assert values(cluster, "invoices") == values(cluster, "orders") == list(sent)
            return chaos.hits

    hits = run_all(run)
    print(f"exactly_once passes in {RUNS} seeds, with {min(hits)} to {max(hits)} faults each")
    assert min(hits) > 0
