"""The scenarios of `make bench-threads`: a secure cluster, and what network threads gain on a large machine."""

import contextlib
import dataclasses
import functools
import math
import pathlib
import tempfile

import report
from main_suite import CONNECTIONS, PARTITIONS, RDKAFKA, RDKAFKA_LOAD, load_window, with_rates
from measure import SlowCores, begin_load, finish_load, recycle_memory, start_load

REPORT = report
HAS_PEERS = True
COMPARES_BUILDS = True
SIZES = {"cap_percent": [4]}  # of a core, for each thread in the scenarios `cores-*`


def run(bench):
    secure(bench)
    streams(bench, "cores-plaintext", 16, [], is_secure=False)
    fetches(bench)


def secure(bench):
    if not any(map(bench.only.search, ["secure-3", "cores-16k", "cores-256k"])):
        return
    window = load_window(bench, 3, "rdkafka", PARTITIONS, tls=True, setting=RDKAFKA)
    description = (
        f"{RDKAFKA_LOAD} TLS protects the client's connections and those between the nodes. Ottla's cluster is secure, "
        "so it also authenticates the client and checks its ACLs."
    )
    with contextlib.ExitStack() as stack:
        clusters = [stack.enter_context(peer.cluster(3, secure=True)) for peer in bench.brokers]
        for cluster in clusters:
            if cluster.is_jvm:
                bench.warm_up(cluster, window, 1)
        title, metrics = "librdkafka, 1,000 B records, three secure nodes", ["mb_per_second", "cpu_seconds_per_gb"]
        bench.measure("secure-3", "A secure cluster", title, description, metrics, clusters, window)
        for kib in (16, 256):  # last, because the threads keep their caps
            streams(bench, f"cores-{kib}k", kib, [cluster for cluster in clusters if cluster.is_jvm])


def streams(bench, name, kib, kafkas, is_secure=True):
    percent, seconds = bench.sizes["cap_percent"][0], 4 * bench.effort.seconds

    def window(peer, percent=percent, seconds=seconds):
        with peer.topic(CONNECTIONS) as topic:
            settings = peer.over_tls(topic) if is_secure else []
            load = start_load(topic, "stream", batch_size=kib << 10, in_flight=5, setting=settings)
            cores = SlowCores(topic.pids, percent)
            cores.follow(seconds)
            recycle_memory(bench.folder, bench.effort.size_max // 2)
            return capped_window(peer, load, cores, seconds)

    title = f"{kib} KiB batches, three {'secure' if is_secure else 'plaintext'} nodes, slow cores"
    load = (
        "Nine partitions each have a producer with five requests in flight, and a consumer. The same connections run "
        f"for {seconds:g} s before the window."
    )
    warming = functools.partial(window, percent=math.inf, seconds=seconds / 4)  # it adds no caps
    with slow_clusters(bench, name, 3, is_secure) as clusters:
        if clusters:
            emulate(bench, name, title, load, ["consumed_percent"], [*clusters, *kafkas], window, warming)


def fetches(bench):
    percent, seconds = bench.sizes["cap_percent"][0], 4 * bench.effort.seconds

    def window(peer):
        with peer.topic(CONNECTIONS) as topic:
            load = start_load(topic, "fetch", seconds=seconds, size_max=18 << 20, batch_size=256 << 10)
            return capped_window(peer, load, SlowCores(topic.pids, percent), seconds)

    with slow_clusters(bench, "cores-fetch", 1, is_secure=False) as clusters:
        for cluster in clusters:
            window(cluster)  # the threads get their caps in it
        if clusters:
            load = "Nine connections fetch 1 MiB at a time from the page cache, and check the checksums."
            emulate(bench, "cores-fetch", "Fetch, one plaintext node, slow cores", load, [], clusters, window, None)


def capped_window(peer, load, cores, seconds):
    begin_load(load)
    used = cores.measure(seconds)
    sample = with_rates(finish_load(load) | used)
    loops = {"loops_seconds_per_gb": sample["main_threads_seconds"] / sample["bytes"] * 1e9}
    return sample if peer.is_jvm else sample | loops


@contextlib.contextmanager
def slow_clusters(bench, name, size, is_secure):
    """A cluster of each build of Ottla, and one without network threads. There are none if the scenario is skipped."""
    builds = [(peer, 3) for peer in bench.brokers if peer.name != "Apache Kafka"]
    builds.append((dataclasses.replace(bench.brokers[0], name=report.NO_THREADS), 0))
    if not bench.only.search(name):
        builds = []
    elif not SlowCores.are_allowed():
        builds = []
        bench.note(f"The scenario {name} is skipped: `chrt --deadline` fails. It needs root, and all cores.")
    with tempfile.TemporaryDirectory(dir=bench.folder) as folder, contextlib.ExitStack() as stack:
        clusters = [
            dataclasses.replace(peer, folder=pathlib.Path(folder)).cluster(
                size, secure=is_secure, settings={"num.network.threads": n, "ottla.network.threads.eager": "true"}
            )
            for peer, n in builds
        ]
        yield list(map(stack.enter_context, clusters))


def emulate(bench, name, title, load, more_metrics, among, window, warming):
    """Measures an emulation of a large machine, on which the busiest threads limit the throughput."""
    percent = bench.sizes["cap_percent"][0]
    description = (
        f"A broker's thread may use {percent}% of a core. {load} Ottla has num.network.threads=3, which is Kafka's "
        "default, and runs again with 0. The emulation holds while the busiest thread keeps to its cap, and the "
        "machine has time left."
    )
    metrics = ["mb_per_second", *more_metrics, "cpu_seconds_per_gb", "loops_seconds_per_gb"]
    metrics += ["busiest_percent", "machine_percent"]
    bench.measure(name, "Many slow cores, emulated", title, description, metrics, among, window, warming)
    for figure in report.figures(bench.scenarios[-1], "busiest_percent"):
        if figure.median > 1.25 * percent:
            bench.note(f"In {name}, a thread of {figure.peer} has run without its cap. The kernel may have refused it.")
