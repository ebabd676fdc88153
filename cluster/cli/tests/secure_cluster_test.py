"""A secure cluster of several nodes: invitations, links, and nodes that are removed."""

import concurrent.futures
import contextlib
import resource
import selectors
import shutil
import signal
import socket
import ssl
import subprocess
import threading

import pytest
from harness.cli import OTTLA, ottla
from harness.preloads import shifted_clock, with_environment
from harness.secured import SecureNode
from harness.waiting import eventually

pytestmark = pytest.mark.thorough


class Cluster:
    def __init__(self, folder):
        self.folder = folder
        self.nodes = []
        self.first_node = self.new()

    def new(self):
        self.nodes.append(SecureNode(self.folder / f"machine-{len(self.nodes) + 1}"))
        return self.nodes[-1]

    def invite(self, by=None):
        """The words that follow `ottla node`."""
        done = ottla("invite", "--data", (by or self.first_node).data, "--file", self.folder / "token")
        assert done.returncode == 0, done.stderr
        return done.stdout.split()[2:]

    def grow(self, *words, by=None):
        return self.new().start(*self.invite(by), *words)

    def admin(self, *words, at=None, input=None, before=()):
        command = [
            *before,
            OTTLA,
            *words,
            "--command-config",
            self.first_node.admin_config,
            "--bootstrap-server",
            f"127.0.0.1:{(at or self.first_node).port}",
        ]
        return subprocess.run(
            command, input=input, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60
        ).stdout

    def expect_refusal(self, node, reason, *words):
        """Starts a node that will not get in, and waits until it logs the reason."""
        (node.folder / "log").write_text("")
        try:
            node.launch(*words).wait_for_line(reason)
        finally:
            node.kill()
        assert node.output() == "", "it has become ready"


@pytest.fixture
def cluster(tmp_path):
    it = Cluster(tmp_path)
    yield it
    for node in it.nodes:
        node.kill()


def has_ca_keys(node):
    return all((node.admin_config.parent / name).exists() for name in ("authority.pem", "nodes-authority.pem"))


def ended(sockets):
    """Those of the sockets that the node has closed. It has sent them nothing."""
    with selectors.DefaultSelector() as selector:
        for connection in sockets:
            selector.register(connection, selectors.EVENT_READ)
        return selector.select(0)


class Tap:
    """Passes connections on to a port, and keeps all bytes."""

    def __init__(self, port):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.streams = []
        threading.Thread(target=self.accept, args=(port,), daemon=True).start()

    def accept(self, port):
        while True:
            client, _ = self.listener.accept()
            with contextlib.suppress(OSError):
                server = socket.create_connection(("127.0.0.1", port))
                for pair in ((client, server), (server, client)):
                    threading.Thread(target=self.carry, args=pair, daemon=True).start()

    def carry(self, source, target):
        self.streams.append(stream := bytearray())
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                stream += data
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)


def offloaded_count(node):
    return sum(value for name, value in node.metrics().items() if name.startswith("ottla_network_thread_connections"))


def test_network_threads_carry_records_through_a_kill_and_a_stop(cluster):
    eager = "--set", "ottla.network.threads.eager=true"
    nodes = [cluster.first_node.start("--secure", *eager), cluster.grow(*eager), cluster.grow(*eager)]
    first = nodes[0]
    eventually(lambda: all(map(has_ca_keys, nodes)))
    first.admin("topic", "create", "orders", "--partitions", "6", "--replication-factor", "3")
    lines = [f"{number:07}" * 1000 + "\n" for number in range(9000)]
    assert cluster.admin("produce", "orders", input="".join(lines[:1000])) == ""
    eventually(lambda: offloaded_count(first) == 2)  # the data connections of its links
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for node, by, part in ((nodes[1], signal.SIGKILL, lines[1000:5000]), (nodes[2], signal.SIGTERM, lines[5000:])):
            producing = pool.submit(cluster.admin, "produce", "orders", input="".join(part))
            eventually(lambda: offloaded_count(first) > 2 or producing.done())
            node.restart(by)
            assert producing.result() == ""
            eventually(lambda: "Nothing is wrong" in cluster.admin("cluster"))
    assert sorted(cluster.admin("consume", "orders").splitlines(keepends=True)) == lines
    eventually(lambda: offloaded_count(first) == 2)
    assert first.metrics()['ottla_network_thread_busy_seconds_total{thread="1"}'] > 0

    # The setting applies to new connections, such as those of a link that is opened again.
    first.admin("config", "set", "node", "all", "num.network.threads=0")
    nodes[1].restart()
    eventually(lambda: "Nothing is wrong" in cluster.admin("cluster"))
    eventually(lambda: offloaded_count(first) == 1)


def test_a_quiet_node_starts_no_network_thread(cluster):
    node = cluster.first_node.start(
        "--secure", "--set", "ottla.network.threads.eager=false", "--set", "num.network.threads=3"
    )
    assert cluster.admin("produce", "orders", input=("x" * 9999 + "\n") * 300) == ""
    assert node.metrics()["ottla_network_threads"] == 0
    assert node.metrics()["ottla_loop_busy_seconds_total"] > 0


def test_three_nodes_stay_available_without_the_first(cluster):
    first = cluster.first_node.start("--secure")
    second = cluster.grow()
    assert not has_ca_keys(second), "it is not a voter until there is a third node"
    third = cluster.grow(by=second)
    assert [node.id for node in cluster.nodes] == [1, 2, 3]
    eventually(lambda: has_ca_keys(second) and has_ca_keys(third))
    assert all(
        path.stat().st_mode & 0o077 == 0 for path in [third.admin_config.parent, *third.admin_config.parent.iterdir()]
    )
    third.create("orders", first.admin_config)
    cluster.admin("produce", "orders", input="tea\n")
    first.stop(signal.SIGKILL)
    assert "not the only voter" in ottla("user", "reset", "admin", "--data", first.data).stderr
    eventually(lambda: cluster.admin("consume", "orders", at=third) == "tea\n")
    # The first node's machine is lost, and another one takes its place.
    replacement = cluster.grow("--set", "node.id=1", by=third)
    eventually(lambda: "Nothing is wrong" in cluster.admin("cluster", at=replacement))
    # All stop. The next one to start has no metadata yet, and knows all the same that the old first node is not a
    # member.
    for node in (replacement, second, third):
        node.stop(signal.SIGKILL)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(second.start)
        try:
            cluster.expect_refusal(first, "node 1 was removed")
        finally:
            third.start()
        waiting.result()
    eventually(lambda: cluster.admin("consume", "orders", at=second) == "tea\n")


def test_the_files_of_the_admin_and_of_users_work_while_the_first_node_is_down(cluster):
    first = cluster.first_node.start("--secure")
    nodes = [first, cluster.grow(), cluster.grow()]
    listed = f"bootstrap.servers={','.join(node.address for node in nodes)}\n"
    eventually(lambda: listed in first.admin_config.read_text(), first.admin_config.read_text, 10)
    eventually(lambda: all(map(has_ca_keys, nodes)))
    first.create("orders")
    first.add_user("billing", "--read", "orders")
    assert listed in (first.folder / "billing.librdkafka.conf").read_text()
    first.admin("user", "add", "far", "--at", "SASL_SSL://a:1,SASL_SSL://b:2", "--file", first.folder / "far")
    assert "bootstrap.servers=a:1,b:2\n" in (first.folder / "far").read_text()
    assert first.stop() == 0
    eventually(lambda: first.topics() == first.topics(first.folder / "billing.properties") == {"orders"}, first.topics)


def test_an_invitation_works_once_and_only_for_its_cluster(cluster):
    cluster.first_node.start("--secure")
    second = cluster.grow()
    other_cluster = cluster.new().start("--secure")
    _, address, _, file = cluster.invite()
    token = (cluster.folder / "token").read_text()
    newcomer = cluster.new()

    def refused(text, at=address):
        (cluster.folder / "other").write_text(text)
        return newcomer.refused("--join", at, "--token-file", cluster.folder / "other")

    assert "TLS: self-signed certificate" in refused(token, f"127.0.0.1:{other_cluster.port}")
    assert "not belong to the expected node" in refused(token, f"127.0.0.1:{second.port}")
    assert "the invitation was already used" in refused(token.strip() + "x")
    assert "invitation is not valid" in cluster.first_node.log()
    assert "incomplete" in refused(token[:40])
    (cluster.folder / "shared").mkdir()
    (cluster.folder / "shared").chmod(0o1777)
    assert "its own directory" in newcomer.refused(
        "--join", address, "--token-file", file, "--set", f"log.dirs={cluster.folder}/shared"
    )
    newcomer.start("--join", address, environment={"OTTLA_TOKEN": token})
    assert "the invitation was already used" in cluster.new().refused("--join", address, "--token-file", file)
    newcomer.stop()
    (cluster.folder / "token").unlink()
    assert newcomer.start("--join", address, "--token-file", file).id == 3, "the same command brings it back"


def test_nodes_that_join_at_once_get_different_ids(cluster):
    cluster.first_node.start("--secure")
    starts = []
    for _ in range(4):
        address = cluster.invite()[1]
        starts.append((cluster.new(), {"OTTLA_TOKEN": (cluster.folder / "token").read_text()}))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        nodes = pool.map(lambda start: start[0].start("--join", address, environment=start[1]), starts)
        assert sorted(node.id for node in nodes) == [2, 3, 4, 5]


def test_the_cluster_reports_a_node_whose_host_cannot_be_resolved(cluster):
    cluster.first_node.start("--secure")
    second = cluster.new()
    second.start(*cluster.invite(), "--set", f"advertised.listeners=SASL_SSL://misspelt.invalid:{second.port}")
    assert "Node 2 advertises the host misspelt.invalid" in cluster.admin("cluster")


def test_foreign_nodes_get_no_link(cluster):
    cluster.first_node.start("--secure")
    join = ("--join", f"127.0.0.1:{cluster.first_node.port}")
    plain = cluster.new()
    plain.settings["listeners"] = f"PLAINTEXT://127.0.0.1:{plain.port}"
    cluster.expect_refusal(plain, "requires an invitation", *join)
    # This one has the very name of a node, but from the CA for clients.
    second = cluster.grow()
    second.stop()
    own = second.admin_config.parent / "node.pem"
    authority = cluster.first_node.admin_config.parent / "authority.pem"
    request = subprocess.check_output(["openssl", "x509", "-x509toreq", "-in", own, "-key", own], text=True)
    forged = subprocess.run(
        ["openssl", "x509", "-req", "-CA", authority, "-set_serial", "7"],
        input=request,
        capture_output=True,
        text=True,
        check=True,
    )
    own.write_text(forged.stdout + own.read_text().split("-----END CERTIFICATE-----\n")[1])
    cluster.expect_refusal(second, "waiting")
    shutil.copy(cluster.first_node.admin_config.parent / "address", second.admin_config.parent)
    assert "TLS: " in ottla("invite", "--data", second.data).stderr


def test_a_removed_node_stays_out_also_when_another_gets_its_id(cluster):
    cluster.first_node.start("--secure")
    second = cluster.grow()
    its_invitation = cluster.invite(by=second)
    second.process.send_signal(signal.SIGSTOP)  # so its links stay open
    eventually(lambda: "unregistered node 2" in cluster.admin("cluster", "remove", "2"))
    second.process.send_signal(signal.SIGCONT)
    assert second.process.wait(30) == 1
    assert "ottla: node 2 was removed" in second.log()
    assert "the invitation was already used" in cluster.new().refused(*its_invitation)
    second.stop(signal.SIGKILL)
    replacement = cluster.grow("--set", "node.id=2")
    replacement.stop()
    cluster.expect_refusal(second, "node 2 was removed")
    shutil.copy(cluster.first_node.admin_config.parent / "address", second.admin_config.parent)
    assert "only a node of the cluster" in ottla("invite", "--data", second.data).stderr
    replacement.start()


def test_a_recording_of_all_connections_shows_no_secret(cluster):
    first, second = cluster.first_node, cluster.new()
    taps = [Tap(first.port), Tap(second.port)]
    first.start("--secure", "--set", f"advertised.listeners=SASL_SSL://{taps[0].address}")
    second.start(*cluster.invite(), "--set", f"advertised.listeners=SASL_SSL://{taps[1].address}")
    first.create("salaries")
    records = ("the secret sum " * 20_000 + "\n") * 10
    cluster.admin("produce", "salaries", input=records)
    for node in (first, second):
        assert (node.data / "salaries-0/00000000000000000000.log").read_bytes().count(b"the secret sum") == 200_000
    streams = [stream for tap in taps for stream in tap.streams]
    assert sum(map(len, streams)) > 2 * len(records), "replication has passed through the taps, too"
    password = first.admin_config.read_text().split('password="')[1].split('"')[0]
    for secret in (
        "secret sum",
        "salaries",
        password,
        (cluster.folder / "token").read_text().strip().split("-")[-1],
        "PRIVATE KEY",
    ):
        assert not any(secret.encode() in stream for stream in streams), secret


@pytest.mark.not_sanitized("libfaketime and the sanitizer deadlock at the start")
@pytest.mark.slow
def test_everything_connects_two_years_later(cluster):
    later = with_environment(shifted_clock("+2y"))
    first = cluster.first_node.start("--secure")
    second = cluster.grow()
    first.create("orders")
    assert "certificate has expired" in cluster.admin("topic", "list", before=later)
    second.stop(), first.stop()
    # The first has the CA key. The second has to request its certificate, and loads it while it runs.
    for node in (first, second):
        node.start(environment=shifted_clock("+2y"))
        eventually(lambda: "orders" in cluster.admin("topic", "list", at=node, before=later))


def test_an_invited_node_may_be_a_broker_alone_but_no_controller_alone(cluster):
    cluster.first_node.start("--secure", "--set", "node.id=5")
    assert "none can be only a controller" in cluster.new().refused("--secure", "--set", "process.roles=controller")
    broker = cluster.grow("--set", "process.roles=broker", "--set", "broker.id=1")
    assert broker.id == 1
    broker.create("orders", cluster.first_node.admin_config)


def test_nodes_can_connect_when_max_connections_is_reached(cluster):
    node = cluster.first_node.start("--secure", "--set", "max.connections=5")
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(socket.create_connection(("127.0.0.1", node.port), 20)) for _ in range(5)]
        assert "connection was lost" in cluster.admin("topic", "list")
        assert "max.connections is reached" in node.log()
        assert cluster.grow().id == 2
        assert not ended(clients), "the new node has not waited for their slots"


def test_handshakes_and_authentications_share_one_limit(cluster):
    resource.setrlimit(resource.RLIMIT_NOFILE, [resource.getrlimit(resource.RLIMIT_NOFILE)[1]] * 2)
    node = cluster.first_node.start("--secure")
    context = ssl.create_default_context(cafile=node.admin_config.parent / "trust.pem")
    with contextlib.ExitStack() as stack:

        def connect():
            return stack.enter_context(socket.create_connection(("127.0.0.1", node.port), 20))

        for _ in range(100):
            stack.enter_context(context.wrap_socket(connect(), server_hostname="localhost"))
        idle = [connect() for _ in range(950)]
        eventually(lambda: len(ended(idle)) >= 50)
        assert len(ended(idle)) == 50
        node.create("orders")


def test_a_flood_from_one_address_drops_no_connection_from_another(cluster):
    address = ("127.0.0.1", cluster.first_node.start("--secure").port)
    with contextlib.ExitStack() as stack:
        slow, *flood = (
            stack.enter_context(socket.create_connection(address, 20, (host, 0)))
            for host in ["127.0.0.2"] + ["127.0.0.3"] * 100
        )
        for peer in (slow, *flood):
            peer.sendall(b"\x89OTTLA\r\n")
        # The node allows 64 pending connections from nodes. It may read their greetings in any order, so we cannot tell
        # which 37 it drops.
        eventually(lambda: len(ended(flood)) >= 37)
        assert len(ended(flood)) == 37 and not ended([slow])
        context = ssl.create_default_context(cafile=cluster.first_node.admin_config.parent / "nodes-trust.pem")
        context.check_hostname = False
        assert stack.enter_context(context.wrap_socket(slow)).version() == "TLSv1.3"
