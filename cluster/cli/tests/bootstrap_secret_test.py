"""A secure cluster that forms without a person, from a list of initial voters and a shared secret."""

import base64
import json
import signal
import ssl
import subprocess
import tarfile
import time

import pytest
from harness.node import get, samples
from harness.waiting import eventually

pytestmark = pytest.mark.thorough

PASSWORD = "the admin's password"


@pytest.fixture
def secure(fleet, tmp_path):
    (tmp_path / "secret").write_text("a" * 32 + "\n")
    (tmp_path / "password").write_text(PASSWORD + "\n")
    settings = {"ottla.bootstrap.secret.file": tmp_path / "secret", "ottla.admin.password.file": tmp_path / "password"}
    return lambda **options: fleet(settings, **options)


def admin(nodes, *words, **options):
    config = nodes[1].folder / "admin.properties"
    if not config.exists():
        config.write_text((nodes[1].data / "ottla.secure/admin.properties").read_text())
    return nodes.run(*words, "--command-config", config, **options)


def has_three_voters(nodes):
    return admin(nodes, "cluster", check=False).stdout.count("broker, voter") == 2


def cluster_id(node):
    return next(line for line in (node.data / "meta.properties").read_text().split() if line.startswith("cluster.id"))


def keeps_waiting(node, reason):
    eventually(lambda: reason in node.log() or node.is_ready(), node.log)
    time.sleep(1)
    assert not node.is_ready() and not (node.data / "meta.properties").exists(), "the attack succeeded"
    assert node.probe("live")[0] == 200


def test_nodes_form_one_cluster_and_come_back_together(secure):
    nodes = secure(count=4).start()
    assert len({cluster_id(node) for node in nodes}) == 1
    eventually(lambda: has_three_voters(nodes))
    admin(nodes, "produce", "orders", input="tea\n")
    assert PASSWORD in (nodes[1].folder / "admin.properties").read_text()
    for node in nodes:
        node.stop(signal.SIGKILL)
    nodes.start()
    assert admin(nodes, "consume", "orders") == "tea\n"


def members(nodes):
    """Maps the id of each node that the quorum's leader knows to its role."""
    done = admin(nodes, "quorum", "--json", check=False)
    return {each["id"]: each["role"] for each in json.loads(done.stdout)["nodes"]} if done.returncode == 0 else {}


def voters(nodes):
    return [node for node, role in members(nodes).items() if role != "observer"]


def bootstrap_without(nodes, late):
    """The late node reports to node 1 that it has no cluster, but looks for one at a port where nobody listens."""
    name = "controller.quorum.bootstrap.servers"
    listed, late.settings[name] = late.settings[name], nodes[1].controller_address
    for node in nodes:
        node.launch()
    for node in nodes:
        if node is not late:
            node.await_ready()
    late.kill()
    late.settings[name] = listed


def test_the_listed_nodes_become_the_voters_although_another_comes_first_and_the_first_restarts(secure):
    nodes = secure(count=4)
    bootstrap_without(nodes, nodes[3])
    nodes[1].restart(signal.SIGKILL)
    # The restarted leader knows an observer only once that has fetched from it.
    eventually(lambda: 2 in members(nodes), lambda: members(nodes))
    assert voters(nodes) == [1]
    assert "as soon as node 3 can" in admin(nodes, "quorum", "add", "2", check=False).stderr
    nodes[3].launch().await_ready()
    eventually(lambda: voters(nodes) == [1, 2, 3], lambda: voters(nodes))


def test_a_node_without_an_id_does_not_get_that_of_a_listed_node(secure):
    nodes = secure(count=4)
    joining = nodes.nodes.pop(4)
    bootstrap_without(nodes, nodes[3])
    del joining.settings["node.id"], joining.settings["controller.quorum.bootstrap.servers"]
    joining.settings["ottla.join"] = nodes[1].address
    nodes.nodes[4] = joining.launch()
    eventually(lambda: list(members(nodes)) == [1, 2, 4], lambda: members(nodes))
    assert voters(nodes) == [1]


def test_five_listed_nodes_become_five_voters(secure):
    nodes = secure(count=6, voter_count=5).start()
    eventually(lambda: voters(nodes) == [1, 2, 3, 4, 5], lambda: voters(nodes), 30)


def test_an_operator_fills_the_place_of_a_listed_node_that_never_joins(secure):
    nodes = secure(count=5)
    bootstrap_without(nodes, nodes[3])
    assert "Node 5 is registered as a future voter" in admin(nodes, "quorum", "add", "5", check=False).stderr
    eventually(lambda: voters(nodes) == [1, 2, 5], lambda: voters(nodes), 30)


def test_the_first_node_with_an_empty_disk_bootstraps_no_second_cluster(secure):
    nodes = secure().start()
    eventually(lambda: has_three_voters(nodes))
    admin(nodes, "produce", "orders", input="tea\n")
    before = cluster_id(nodes[1])
    nodes[1].wipe()
    nodes[2].wipe()
    nodes[3].stop(signal.SIGKILL)
    (nodes[1].folder / "log").unlink()
    nodes[1].launch(), nodes[2].launch()
    keeps_waiting(nodes[1], "has no cluster yet")
    nodes[3].launch()  # it has no majority, so it can admit nobody
    (nodes[1].folder / "log").write_text("")
    time.sleep(2)
    keeps_waiting(nodes[1], "")
    assert cluster_id(nodes[3]) == before


def test_the_first_node_rejoins_with_an_empty_disk_and_votes_again(secure):
    nodes = secure().start()
    eventually(lambda: has_three_voters(nodes))
    admin(nodes, "produce", "orders", input="tea\n")
    nodes[1].wipe()
    nodes[1].start().await_ready()
    nodes[2].stop(signal.SIGKILL)
    assert cluster_id(nodes[1]) == cluster_id(nodes[3])
    admin(nodes, "topic", "create", "later", "--replication-factor", "2")
    assert admin(nodes, "consume", "orders") == "tea\n"


def test_a_node_with_another_secret_is_not_admitted_and_trusts_nobody(secure, tmp_path):
    nodes = secure(count=4)
    (tmp_path / "other").write_text("b" * 32)
    nodes[4].settings["ottla.bootstrap.secret.file"] = tmp_path / "other"
    for node in nodes:
        node.launch()
    for id in (1, 2, 3):
        nodes[id].await_ready()
    keeps_waiting(nodes[4], "has a different bootstrap secret")
    assert nodes[4].stop() == 0
    assert "node=4" not in nodes[1].log(), "the attack succeeded"

    # The secret is replaced without a restart.
    (tmp_path / "secret").write_text("b" * 32)
    nodes[4].start().await_ready()


def test_a_short_or_missing_secret_stops_a_new_node(secure, tmp_path):
    node = secure()[1]
    (tmp_path / "secret").write_text("hunter2")
    done = subprocess.run(node.command(), capture_output=True, text=True, timeout=60)
    assert done.returncode == 2 and "at least 32 random characters" in done.stderr and "hunter2" not in done.stderr
    (tmp_path / "secret").unlink()
    done = subprocess.run(node.command(), capture_output=True, text=True, timeout=60)
    assert done.returncode == 2 and "ottla.bootstrap.secret.file" in done.stderr


def test_metrics_need_tls_a_login_and_a_permission_and_probes_need_nothing(secure):
    nodes = secure(count=1, voter_count=1).start()
    node = nodes[1]
    trust = ssl.create_default_context(cafile=node.data / "ottla.secure/trust.pem")

    def scrape(user=None, password=None, scheme="https"):
        login = {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()} if user else {}
        return get(f"{scheme}://127.0.0.1:{node.probe_port}/metrics", trust, login)

    assert scrape()[0] == 401, "the attack succeeded"
    assert scrape("admin", "wrong")[0] == 401, "the attack succeeded"
    assert scrape("admin", PASSWORD, "http")[0] == 403, "the attack succeeded"
    status, page = scrape("admin", PASSWORD)
    assert status == 200
    days = (samples(page)['ottla_certificate_expiry_timestamp_seconds{listener="SASL_SSL"}'] - time.time()) / 86400
    assert 360 < days < 366

    # As in a pod: the admin's file refers to the password's, and the new user's settings need no other file.
    config = node.folder / "admin.properties"
    config.write_text(
        "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\nssl.truststore.type=PEM\n"
        f"ssl.truststore.location={node.data}/ottla.secure/trust.pem\n"
        'sasl.jaas.config=ScramLoginModule required username="admin" '
        f'password="${{file:{node.folder.parent}/password}}";\n'
    )
    printed = admin(nodes, "user", "add", "prometheus", "--file", "-")
    assert "ssl.truststore.certificates=-----BEGIN CERTIFICATE" in printed
    password = json.loads(printed.split("password=")[1].split(";")[0])
    assert scrape("prometheus", password)[0] == 403, "the attack succeeded"
    admin(nodes, "acl", "allow", "prometheus", "describe", "cluster")
    assert scrape("prometheus", password)[0] == 200
    assert node.probe("ready") == (200, "ready\n")
    assert get(f"https://127.0.0.1:{node.probe_port}/health/live", trust)[0] == 200

    (node.folder / "prometheus.properties").write_text(printed)
    refused = nodes.run(
        "user", "add", "eve", "--file", "-", "--command-config", node.folder / "prometheus.properties", check=False
    )
    assert (refused.returncode, refused.stdout) == (1, "")
    assert "backslash" in admin(nodes, "user", "add", "domain\\name", "--file", "-", check=False).stderr

    archive, url = node.folder / "report.tar.gz", f"https://127.0.0.1:{node.probe_port}"
    admin(nodes, "report", "--output", archive, "--metrics", url, "--log", node.folder.parent / "secret")
    with tarfile.open(archive) as report:
        assert b"ottla_partitions_offline 0" in report.extractfile("ottla-report/metrics-1.txt").read()
        assert "ottla-report/log-1.txt" not in report.getnames()
