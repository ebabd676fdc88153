"""Renders metrics.md and apis.md of docs/reference from running nodes, and clients.md from the clients' tests."""

import collections
import contextlib
import os
import re
import subprocess
import sys
import urllib.request

from harness import protocol
from harness.clients import CLIENTS
from harness.fetched import OLD_RELEASES
from harness.fleet import StaticFleet
from harness.node import PROGRAM, Node
from harness.waiting import eventually
from pages import ROOT

METRICS = """\
# Metrics

This page lists every metric that a node serves in the text format of Prometheus.
[Monitoring](../operating/monitoring.md) shows how to turn them on, and which to watch. Times are in seconds and sizes
in bytes. A metric with the label `api` or `topic` has a series only for the APIs and topics that the node has served.
"""
METRIC_SECTIONS = {  # the first pattern that matches a name takes it
    "Requests": "ottla_(request|response|fetch)",
    "Connections": "ottla_(connections|frames|sockets|network|certificate|ca_|jwks|reauth)",
    "Replication": "ottla_(partitions_|isr|leader|replica_|truncations)",
    "Topics": "ottla_(topic|partitions)",
    "Groups and transactions": "ottla_(group|streams|transaction)",
    "Share groups": "ottla_share",
    "Mirrors": "ottla_mirror",
    "Tiered storage": "ottla_remote",
    "Quotas": "ottla_quota",
    "Repair and balance": "ottla_(scrub|replicas_(damaged|repaired)|loss|balance|nodes_dead)",
    "Logs and disks": "ottla_(log|journal|cleaner|replicas|segment|sync|disk|directories)",
    "Metadata and its quorum": "ottla_(metadata|quorum|brokers|version|foreign)",
    "Links between nodes": "ottla_link",
    "The schema registry": "ottla_registry",
    "The schema registry's port": "ottla_http",
    "The console": "ottla_console",
    "The audit log": "ottla_audit",
    "Process": "ottla_(node|turn|loop|jobs|limit|memory|isolated|clock|condition)|process",
}
# These have no samples on nodes without TLS and OAuth.
LABELS_WITH_TLS = {"ottla_certificate_": "listener", "ottla_jwks_": "listener", "ottla_network_thread_": "thread"}
APIS = """\
# Kafka APIs and versions

This page lists the requests of Kafka's protocol that a broker serves, with the versions in its ApiVersions response. A
client takes the highest version that both sides know. [ACLs](acls.md) says what each request needs, and
[Differences from Apache Kafka](differences.md) where a response is not Kafka's.

## Served

| API | Key | Versions |
| --- | ---: | --- |
{served}
Ottla has nine requests of its own, with keys from 1000 on: [MirrorAppend](../internals/mirror.md#the-broker),
[DescribeConditions, Scrub and RecopyReplica](../internals/self-checks.md),
[ReviveRecords](../internals/share-groups.md#reviving-records), and [DescribeRemoteLogs, ListRemoteTopics,
AttachRemoteTopic and TakeOverRemoteTopic](../internals/tiering.md#attach-and-take-over). They are listed only for
Ottla's client.

## Not served

The ApiVersions response leaves out these APIs of Kafka.

| API | Key |
| --- | ---: |
{others}
Ottla's nodes talk to each other in a protocol of their own. So they also serve none of the APIs that only Kafka's
controllers have, and cannot form one cluster with Kafka's nodes.
"""
OLD_CLIENTS = """
## Old releases

These releases run one scenario with their defaults. They create a topic, send with each codec, read in a group, commit,
and look up offsets. Those that have transactions abort one and commit one.

| Client | Version |
| --- | --- |
"""
CLIENT_MATRIX = """\
# Tested clients

This page lists the Kafka clients that Ottla's tests use, and the behaviours that each one is tested for. `make test`
runs confluent-kafka, and `make test-ci` runs all of them.

| Client | Language | Version | Tests |
| --- | --- | --- | ---: |
{clients}
A client is left out of a test if it lacks the feature, or if its driver does not use the feature. That says nothing
about whether the feature works with Ottla. [The drivers' page](../../bindings-tests/harness/drivers/README.md) explains
the variants, such as `group:range`, and how to add a client.
"""
BEHAVIOURS = {
    "Producing": ["produce", "restart"],
    "Consuming": ["read", "groups"],
    "Share groups": ["share"],
    "Transactions": ["transaction", "exactly_once"],
    "Administration": ["admin_client"],
    "Authentication": ["sasl"],
}
# The language of each group of drivers, the file that pins its clients, and a pattern for the version of one.
MANIFESTS = {
    "java": ("Java", "pom.xml", r"<kafka>(.*)</kafka>"),
    "python": ("Python", "drivers/python/requirements.txt", r"^{}(?:\[.*\])?==(.*)"),
    "go": ("Go", "drivers/go/go.mod", r"/{} v(.*)"),
    "node": ("JavaScript", "drivers/node/package.json", r'"{}": "(.*)"'),
    "rust": ("Rust", "drivers/rust/Cargo.toml", r'^{} = . version = "=(.*?)"'),
}


def scrape(node):
    """Name -> (type, help, labels). The labels are None for a metric that has no series."""
    with urllib.request.urlopen(node.metrics_url, timeout=60) as response:
        text = response.read().decode()
    found = re.findall(r"^# HELP (\S+) (.*)\n# TYPE \S+ (\w+)\n([^#\n].*)?", text, re.M)
    return {
        name: (kind, description, re.findall(r'\b(?!le=)(\w+)="', series) if series else None)
        for name, description, kind, series in found
    }


def metrics(folder):
    settings = {"ottla.metrics.partitions.max": 10, "ottla.metrics.lag.interval.ms": 100}
    with StaticFleet(folder, settings) as nodes:
        address = ("--bootstrap-server", nodes.address)
        subprocess.run([PROGRAM, "produce", "orders", *address], input=b"tea\n", check=True)
        subprocess.run([PROGRAM, "group", "reset", "billing", "orders", "--to", "earliest", *address], check=True)
        assert subprocess.run([PROGRAM, "topic", "create", "orders", *address], capture_output=True).returncode == 1
        subprocess.run([PROGRAM, "topic", "create", "copy", "--set", "ottla.mirror.source=a", *address], check=True)
        found, pages = {}, []

        def is_complete():
            """Every metric has shown its labels, and one node is the controller."""
            pages[:] = [scrape(nodes[id]) for id in (1, 2, 3)]
            found.update({name: facts for page in pages for name, facts in page.items() if facts[2] is not None})
            for prefix, label in LABELS_WITH_TLS.items():
                found.update({name: (*pages[0][name][:2], [label]) for name in pages[0] if name.startswith(prefix)})
            return all(page.keys() <= found.keys() for page in pages) and len({len(page) for page in pages}) > 1

        eventually(is_complete, lambda: pages)
    sections, order = collections.defaultdict(str), list(max(pages, key=len))
    for name, (kind, description, labels) in sorted(found.items(), key=lambda item: order.index(item[0])):
        title = next(title for title, pattern in METRIC_SECTIONS.items() if re.match(pattern, name))
        by = " by " + " and ".join(f"`{label}`" for label in labels) if labels else ""
        where = "" if all(name in page for page in pages) else " Only the controller has it."
        sections[title] += f"\n### `{name}`\n\n*{kind.capitalize()}*{by}. {description}{where}\n"
    return METRICS + "".join(f"\n## {title}\n{sections[title]}" for title in METRIC_SECTIONS)


def apis(folder):
    with Node(folder) as node, contextlib.closing(protocol.Connection(node.address)) as connection:
        listed = {api["api_key"]: api for api in connection.call("ApiVersions", 0)["api_keys"]}
    known = subprocess.run([PROGRAM, "wire", "list"], capture_output=True, text=True, check=True).stdout
    served = others = ""
    rows = re.findall(r"^(\d+) +(\w+) +(\d+)", known.partition("\n\n")[0], re.M)
    for key, name, decoded_from in sorted(rows, key=lambda row: row[1]):
        if api := listed.pop(int(key), None):
            first, last = api["min_version"], api["max_version"]
            versions = f"{first} to {last}" if first < last else str(first)
            if first < int(decoded_from):
                versions = f"{decoded_from} to {last}; listed from {first}, as in Kafka, for old versions of librdkafka"
            served += f"| {name} | {key} | {versions} |\n"
        elif int(key) < 1000:
            others += f"| {name} | {key} |\n"
    assert not listed
    return APIS.format(served=served, others=others)


def client_tests():
    """File -> (test, variant) -> clients, as pytest collects them."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("OTTLA_", "PYTEST_"))}
    command = [sys.executable, "-m", "pytest", "--collect-only", "-q", ROOT / "bindings-tests/broker"]
    ids = subprocess.run(command, capture_output=True, text=True, check=True, env=environment).stdout
    files = collections.defaultdict(lambda: collections.defaultdict(set))
    pattern = rf"(\w+)_test\.py::test_(\w+)\[({'|'.join(CLIENTS)})(?:-(.*))?\]$"
    for file, test, client, variant in re.findall(pattern, ids, re.M):
        files[file][test, variant].add(client)
    assert files.keys() == {file for names in BEHAVIOURS.values() for file in names}
    return files


def who(tested):
    missing = CLIENTS.keys() - tested
    if len(missing) < len(tested):
        return "all but " + ", ".join(sorted(missing)) if missing else "all"
    return ", ".join(sorted(tested))


def clients():
    files, rows = client_tests(), ""
    for name, client in sorted(CLIENTS.items()):
        language, manifest, pattern = MANIFESTS[client.group]
        if client.needs:  # a program of the system, which a driver only calls
            language, version = "command line", "the system's package"
        else:
            version = re.search(pattern.format(name), (ROOT / "bindings-tests/harness" / manifest).read_text(), re.M)[1]
        count = sum(name in tested for tests in files.values() for tested in tests.values())
        rows += f"| {name} | {language} | {version} | {count} |\n"
    page = CLIENT_MATRIX.format(clients=rows)
    for title, names in BEHAVIOURS.items():
        variants = collections.defaultdict(list)  # those that the same clients run share a row
        for file in names:
            for (test, variant), tested in files[file].items():
                variants[test, who(tested)] += [f"`{variant}`"] if variant else []
        page += f"\n## {title}\n\n| Behaviour | Tested with |\n| --- | --- |\n"
        for (test, tested), words in variants.items():
            behaviour = test.replace("_", " ").capitalize().replace(" groups offsets", " group's offsets")
            page += f"| {behaviour}{': ' if words else ''}{', '.join(words)} | {tested} |\n"
    return page + OLD_CLIENTS + "".join(f"| {old.client} | {old.version} |\n" for old in OLD_RELEASES)
