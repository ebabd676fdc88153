"""A setting of the client takes effect, or is refused.

`EFFECTS` shows the effect of each accepted setting. Every other row of the settings table must be refused.
"""

import base64
import contextlib
import http.server
import itertools
import os
import random
import re
import secrets
import socket
import ssl
import threading
import time
import types

import ottla
import pytest
from harness.keys import Certificate, openssl
from helpers import ROOT, SECONDS, eventually
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st

pytestmark = pytest.mark.thorough

CLOCK_ERROR = 0.01  # the request log counts whole milliseconds of another clock than the client's


class Bench(contextlib.ExitStack):
    """One experiment. Its topic, its group and its clients have the same name."""

    def __init__(self, cluster, certificates=None):
        super().__init__()
        self.cluster, self.certificates, self.name = cluster, certificates, f"bench-{secrets.token_hex(4)}"
        cluster.create_topic(self.name, partitions=3)
        cluster.record_requests()

    def connect(self, servers=None, **given):
        kafka = ottla.connect(servers or self.cluster.bootstrap_servers, **{"client_id": self.name, **given})
        return self.enter_context(kafka)

    def topic(self, **given):
        return self.connect(**given).topic(self.name)

    def consumer(self, **given):
        consumer = self.enter_context(self.connect(**given).consumer(self.name))
        consumer.subscribe(self.name)
        return consumer

    def inject(self, api, **fault):
        return self.enter_context(self.cluster.inject(api, client_id=self.name, **fault))

    def requests(self, api, count=1, consumer=None, seconds=SECONDS):
        """Waits for at least so many."""
        deadline = time.monotonic() + seconds
        while len(found := self.cluster.requests(api, client_id=self.name)) < count:
            assert time.monotonic() < deadline, f"only {len(found)} of {count} {api} requests"
            consumer.poll(0.02) if consumer else time.sleep(0.02)
        return found

    def gaps(self, api, count, consumer=None):
        times = [request.time.timestamp() for request in self.requests(api, count + 1, consumer)[: count + 1]]
        return [later - earlier + CLOCK_ERROR for earlier, later in itertools.pairwise(times)]

    def batches(self):
        """The sizes of the batches, by request."""
        return [[part.records for part in sent.topic_data[0].partition_data] for sent in self.requests("Produce")]

    def listen(self, **given):
        """Returns a listening socket, to which a client with these settings connects."""
        listener = self.enter_context(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(SECONDS)
        self.connect(f"127.0.0.1:{listener.getsockname()[1]}", timeout=0, **given)
        return listener

    def tls_context(self):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.certificates.server.both)
        return context

    def serve_http(self, status=200, *, tls=False):
        """Returns the URL of a server, and the list of its requests. Without a status it never responds."""
        seen = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
                seen.append(
                    types.SimpleNamespace(time=time.monotonic(), login=self.headers["Authorization"], body=body)
                )
                if status is None:
                    self.rfile.read()
                else:
                    self.wfile.write(b"HTTP/1.1 %d X\r\nConnection: close\r\nContent-Length: 2\r\n\r\n[]" % status)

            do_POST = do_GET

        server = self.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        if tls:
            server.socket = self.tls_context().wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        self.callback(server.shutdown)
        return f"{'https' if tls else 'http'}://127.0.0.1:{server.server_port}", seen


@pytest.fixture(scope="module")
def cluster():
    with ottla.Cluster(group_min_session_timeout_ms=1000) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def certificates(tmp_path_factory):
    folder = tmp_path_factory.mktemp("certificates")
    authority = Certificate(folder / "authority", "/CN=ours")
    own = {name: Certificate(folder / name, f"/CN={name}", authority) for name in ("server", "client")}
    return types.SimpleNamespace(authority=authority, **own)


@pytest.fixture
def bench(cluster, certificates):
    with Bench(cluster, certificates) as bench:
        yield bench


EFFECTS = {}  # the names of settings, and the function that shows their effect


def shows(names):
    return lambda function: EFFECTS.setdefault(names, function)


# The settings whose effect another test shows.
ELSEWHERE = {
    "batch.size": "python/setting_effects_test.py::test_only_a_single_record_makes_a_batch_larger_than_batch_size",
    "max.request.size": "python/setting_effects_test.py::test_no_request_has_more_records_than_max_request_size",
    "retries": "python/setting_effects_test.py::test_a_batch_is_sent_again_as_often_as_retries_allows",
    "max.poll.records": "python/client_settings_test.py::test_max_poll_records",
    "transaction.timeout.ms": "python/client_settings_test.py::test_transaction_timeout_ms",
    "check.crcs": "../core/client/tests/fetcher_test.cc::compares_checksums_unless_check_crcs_is_false",
    "security.protocol sasl.mechanism sasl.jaas.config": (
        "python/librdkafka_settings_test.py::test_a_user_connects_with_tls_and_a_password"
    ),
    "ssl.cipher.suites ssl.enabled.protocols ssl.protocol": (
        "broker/security/security_settings_test.py::test_our_client_uses_only_its_cipher_suites_and_versions"
    ),
    "ssl.keystore.location ssl.keystore.password ssl.truststore.location ssl.truststore.password": (
        "broker/security/certificates_test.py::test_node_and_client_read_the_stores_of_openssl"
    ),
    "auto.register.schemas": (
        "schemas/typed_topic_test.py::test_without_auto_registration_a_topic_only_looks_its_schema_up"
    ),
    "use.latest.version": "schemas/typed_topic_test.py::test_a_class_writes_with_a_latest_version_that_is_not_its_own",
    "basic.auth.credentials.source": (
        "../cluster/clients/records/tests/registry_transport_test.cc::those_that_the_user_names_win"
    ),
}

# --- Connections


def own_sockets(port):
    """The buffer sizes of this process's connections to the port, by their addresses."""
    found = {}
    for number in os.listdir("/dev/fd"):
        with contextlib.suppress(OSError):
            copy = os.dup(int(number))
            try:
                link = socket.socket(fileno=copy)
            except OSError:
                os.close(copy)
                continue
            with link:
                if link.family == socket.AF_INET and link.getpeername()[1] == port:
                    options = (socket.SO_SNDBUF, socket.SO_RCVBUF)
                    found[link.getsockname()] = [link.getsockopt(socket.SOL_SOCKET, option) for option in options]
    return found


@shows("bootstrap.servers client.id acks request.timeout.ms")
def fields_of_a_produce_request(bench):
    bench.topic(acks=1, request_timeout_ms=12_345).send(b"tea").result()
    assert [(sent.acks, sent.timeout_ms) for sent in bench.requests("Produce")] == [(1, 12_345)]


@shows("metadata.max.age.ms")
def metadata_ages(bench):
    bench.connect(metadata_max_age_ms=60)
    bench.requests("Metadata", 5)


@shows("send.buffer.bytes receive.buffer.bytes")
def socket_buffers(bench):
    listener = bench.listen(send_buffer_bytes=20_000, receive_buffer_bytes=30_000)
    with listener.accept()[0]:
        [sizes] = own_sockets(listener.getsockname()[1]).values()
    assert sizes in ([20_000, 30_000], [40_000, 60_000])  # Linux doubles them


@shows("connections.max.idle.ms")
def idle_connections_close(bench):
    port = int(bench.cluster.bootstrap_servers.rpartition(":")[2])
    others = own_sockets(port).keys()
    topic = bench.topic(connections_max_idle_ms=100)
    topic.send(b"tea", partition=0).result()
    eventually(lambda: own_sockets(port).keys() <= others)
    assert topic.send(b"milk", partition=0).result().offset == 1


@shows("reconnect.backoff.ms")
def reconnects_late(bench):
    listener = bench.listen(reconnect_backoff_ms=400)
    with listener.accept()[0]:
        closed = time.monotonic()
    listener.accept()[0].close()
    assert time.monotonic() - closed >= 0.4 - CLOCK_ERROR


@shows("reconnect.backoff.max.ms")
def reconnects_soon(bench):
    listener, start = bench.listen(reconnect_backoff_max_ms=1), time.monotonic()
    for _ in range(200):
        listener.accept()[0].close()
    assert time.monotonic() - start < 199 * 0.05, "it waits for the default of reconnect.backoff.ms"


@shows("socket.connection.setup.timeout.ms")
def a_silent_handshake_ends(bench):
    trust = {"security_protocol": "SSL", "ssl_truststore_location": bench.certificates.authority.public}
    with bench.listen(socket_connection_setup_timeout_ms=200, **trust).accept()[0] as link:
        link.settimeout(8)  # below the default
        while link.recv(10_000):
            pass


@shows("retry.backoff.ms")
def all_retries_wait(bench):
    errors = {"Produce": "NOT_ENOUGH_REPLICAS", "ConsumerGroupHeartbeat": "COORDINATOR_LOAD_IN_PROGRESS"}
    errors |= {"Fetch": "KAFKA_STORAGE_ERROR"}
    for api, error in errors.items():
        bench.inject(api, error=error, times=1)
    bench.topic(retry_backoff_ms=300).send(b"tea").result()
    consumer = bench.consumer(retry_backoff_ms=300)
    assert {api: min(0.3, *bench.gaps(api, 1, consumer)) for api in errors} == dict.fromkeys(errors, 0.3)


@shows("retry.backoff.max.ms")
def the_backoff_grows(bench):
    bench.inject("Produce", error="NOT_ENOUGH_REPLICAS", times=15)
    bench.topic(retry_backoff_ms=5, retry_backoff_max_ms=40).send(b"tea").result(SECONDS)  # 164 s without the limit
    assert min(bench.gaps("Produce", 15)[3:]) >= 0.04


# --- Producers


@shows("enable.idempotence")
def idempotence_needs_a_producer_id(bench):
    for is_idempotent in (False, True):
        bench.topic(enable_idempotence=is_idempotent).send(b"tea").result()
        assert bool(bench.requests("InitProducerId", 0)) == is_idempotent


@shows("linger.ms")
def a_record_lingers(bench):
    topic, start = bench.topic(linger_ms=300), time.monotonic()
    delivery = topic.send(b"tea")
    eventually(delivery.done)
    assert time.monotonic() - start >= 0.3 - CLOCK_ERROR


@shows("buffer.memory max.block.ms")
def a_full_buffer_blocks(bench):
    topic = bench.topic(buffer_memory=1000, max_block_ms=1000, linger_ms=60_000)
    topic.send(bytes(1000))
    start = time.monotonic()
    with pytest.raises(ottla.Error, match="buffer.memory"):
        topic.send(b"tea")
    assert 1 - CLOCK_ERROR <= time.monotonic() - start < SECONDS


@shows("delivery.timeout.ms")
def a_delivery_times_out(bench):
    bench.inject("Produce", error="NOT_ENOUGH_REPLICAS")
    assert bench.topic(delivery_timeout_ms=300).send(b"tea").exception(SECONDS).name == "TIMED_OUT"


@shows("compression.type compression.gzip.level compression.lz4.level compression.zstd.level")
def higher_levels_compress_better(bench):
    text = " ".join(random.Random(1).choices(["tea", "milk", "sugar", "lemon", "honey"], k=10_000)).encode()
    for codec, levels in {"gzip": (1, 9), "lz4": (1, 17), "zstd": (1, 12)}.items():
        for level in levels:
            bench.topic(compression_type=codec, **{f"compression_{codec}_level": level}).send(text).result()
        [low], [high] = bench.batches()[-2:]
        assert high < low < len(text), codec


@shows("max.in.flight.requests.per.connection")
def requests_in_flight(bench):
    for count, is_idempotent in [(1, True), (2, True), (2, False), (7, False)]:
        topic = bench.topic(max_in_flight_requests_per_connection=count, enable_idempotence=is_idempotent, batch_size=0)
        for partition in range(3):
            topic.send(b"first", partition=partition).result()
        bench.cluster.record_requests()
        with bench.inject("Produce", delay=SECONDS):
            deliveries = [topic.send(b"tea", partition=partition) for partition in range(3) for _ in range(10)]
            bench.requests("Produce", count, seconds=SECONDS / 2)
            time.sleep(0.1)
            assert len(bench.requests("Produce")) == count
        assert len({(one.result().partition, one.result().offset) for one in deliveries}) == 30


@shows("partitioner.class partitioner.ignore.keys")
def partitions_of_one_key(bench):
    def count(**given):
        topic = bench.topic(batch_size=0, **given)
        return len({one.result().partition for one in [topic.send(b"tea", key="eu") for _ in range(50)]})

    assert (count(), count(partitioner_class="roundrobin"), count(partitioner_ignore_keys=True)) == (1, 3, 3)


# --- Consumers


@shows("group.instance.id group.remote.assignor client.rack max.poll.interval.ms")
def fields_of_a_heartbeat(bench):
    given = {"group_instance_id": "one", "group_remote_assignor": "range", "client_rack": "north"}
    first = bench.requests("ConsumerGroupHeartbeat", 1, bench.consumer(max_poll_interval_ms=54_321, **given))[0]
    assert [first.instance_id, first.server_assignor, first.rack_id] == list(given.values())
    assert first.rebalance_timeout_ms == 54_321


@shows("group.protocol")
def the_classic_protocol(bench):
    bench.requests("JoinGroup", 1, bench.consumer(group_protocol="classic"))
    assert bench.requests("ConsumerGroupHeartbeat", 0) == []


@shows("session.timeout.ms")
def a_session_timeout(bench):
    assert bench.requests("JoinGroup", 1, bench.consumer(session_timeout_ms=6000))[0].session_timeout_ms == 6000


@shows("heartbeat.interval.ms")
def frequent_heartbeats(bench):
    bench.requests("Heartbeat", 15, bench.consumer(heartbeat_interval_ms=20))  # 45 s by default


@shows("partition.assignment.strategy")
def assignors(bench):
    first = bench.requests("JoinGroup", 1, bench.consumer(partition_assignment_strategy=["roundrobin", "range"]))[0]
    assert [protocol.name for protocol in first.protocols] == ["roundrobin", "range"]


@shows("group.id")
def the_default_group(bench):
    kafka = bench.connect(group_id=bench.name)
    for offset, group in enumerate([None, f"{bench.name}-other"], 1):
        with kafka.consumer(group) as consumer:
            consumer.assign([(bench.name, 0)])
            consumer.position((bench.name, 0))  # a position that is found after the commit would be committed over it
            consumer.commit({(bench.name, 0): offset})
    for offset, group in enumerate([bench.name, f"{bench.name}-other"], 1):
        with bench.cluster.consumer(group) as consumer:
            assert consumer.committed((bench.name, 0)) == offset


@shows("fetch.min.bytes fetch.max.bytes fetch.max.wait.ms max.partition.fetch.bytes isolation.level")
def fields_of_a_fetch(bench):
    sizes = {"fetch_min_bytes": 12, "fetch_max_bytes": 34_567, "max_partition_fetch_bytes": 8901}
    consumer = bench.consumer(fetch_max_wait_ms=23, isolation_level="read_uncommitted", **sizes)
    fetches = bench.requests("Fetch", 5, consumer)
    first_size = fetches[0].request.topics[0].partitions[0].partition_max_bytes
    assert [fetches[-1].min_bytes, fetches[-1].max_bytes, first_size] == list(sizes.values())
    assert (fetches[-1].max_wait_ms, fetches[-1].isolation_level) == (23, 0)


@shows("auto.offset.reset")
def a_new_group_starts_at_the_end(bench):
    topic = bench.topic(auto_offset_reset="latest")
    topic.send(b"tea").result()
    with topic.consume(bench.name, follow=False) as records:
        assert list(records) == []


@shows("enable.auto.commit auto.commit.interval.ms")
def automatic_commits(bench):
    partition = (bench.name, 0)
    bench.topic().send(b"tea", partition=0).result()
    for is_enabled in (False, True):
        with bench.connect(enable_auto_commit=is_enabled, auto_commit_interval_ms=10).consumer(bench.name) as consumer:
            consumer.assign([partition])
            assert consumer.poll(SECONDS) and not consumer.poll(0.3)
            if is_enabled:
                eventually(lambda: consumer.committed(partition) == 1, seconds=4)  # below the default interval
        assert (bench.cluster.consumer(bench.name).committed(partition) == 1) == is_enabled


@shows("exclude.internal.topics")
def a_pattern_matches_internal_topics(bench):
    bench.requests("Fetch", 1, bench.consumer())  # so that the topic of the offsets exists
    for excludes in (True, False):
        with bench.connect(exclude_internal_topics=excludes).consumer(f"{bench.name}-{excludes}") as consumer:
            consumer.subscribe(re.compile(f"__consumer_offsets|{bench.name}"))
            while not consumer.assignment():
                consumer.poll(0.02)
            assert (("__consumer_offsets", 0) in consumer.assignment()) != excludes


# --- TLS, tokens and the schema registry


@shows("ssl.truststore.certificates ssl.keystore.certificate.chain ssl.keystore.key ssl.key.password")
def certificates_in_the_settings(bench):
    made, context = bench.certificates, bench.tls_context()
    context.verify_mode = ssl.CERT_REQUIRED
    context.load_verify_locations(made.authority.public)
    listener = bench.listen(
        security_protocol="SSL",
        ssl_truststore_certificates=made.authority.public.read_text(),
        ssl_keystore_certificate_chain=made.client.public.read_text(),
        ssl_keystore_key=openssl("pkey", "-in", made.client.key, "-aes256", "-passout", "pass:sesame").decode(),
        ssl_key_password="sesame",
    )
    with context.wrap_socket(listener.accept()[0], server_side=True) as link:
        assert link.getpeercert()["subject"] == ((("commonName", "client"),),)


@shows("ssl.endpoint.identification.algorithm")
def a_certificate_for_another_name(bench):
    def shakes_hands(algorithm):
        listener = bench.enter_context(socket.create_server(("127.0.0.1", 0)))
        trust = {"security_protocol": "SSL", "ssl_truststore_location": bench.certificates.authority.public}
        address = f"localhost:{listener.getsockname()[1]}"
        bench.connect(address, timeout=0, ssl_endpoint_identification_algorithm=algorithm, **trust)
        with contextlib.suppress(OSError), bench.tls_context().wrap_socket(listener.accept()[0], server_side=True):
            return True
        return False

    assert (shakes_hands("https"), shakes_hands("")) == (False, True)


def token_requests(bench, status, count, seconds=SECONDS, **given):
    url, seen = bench.serve_http(status)
    bench.connect(
        timeout=0,
        security_protocol="SASL_PLAINTEXT",
        sasl_mechanism="OAUTHBEARER",
        sasl_oauthbearer_token_endpoint_url=url,
        sasl_oauthbearer_client_credentials_client_id="robot",
        sasl_oauthbearer_client_credentials_client_secret="a&b",
        **given,
    )
    eventually(lambda: len(seen) >= count, seconds=seconds)
    return seen


def basic(login):
    return f"Basic {base64.b64encode(login).decode()}"


@shows(
    "sasl.oauthbearer.token.endpoint.url sasl.oauthbearer.client.credentials.client.id sasl.oauthbearer.scope "
    "sasl.oauthbearer.client.credentials.client.secret sasl.oauthbearer.header.urlencode"
)
def fields_of_a_token_request(bench):
    first = token_requests(bench, 503, 1, sasl_oauthbearer_scope="orders", sasl_oauthbearer_header_urlencode=True)[0]
    assert first.login == basic(b"robot:a%26b") and "scope=orders" in first.body


@shows("sasl.login.retry.backoff.ms")
def a_token_request_waits(bench):
    first, second = token_requests(bench, 503, 2, sasl_login_retry_backoff_ms=500)[:2]
    assert second.time - first.time >= 0.5 - CLOCK_ERROR


@shows("sasl.login.retry.backoff.max.ms")
def token_requests_come_soon(bench):
    token_requests(bench, 503, 12, sasl_login_retry_backoff_max_ms=10)  # a minute by default


@shows("sasl.login.read.timeout.ms")
def a_token_request_times_out(bench):
    token_requests(bench, None, 2, seconds=8, sasl_login_read_timeout_ms=100)  # below the default


@shows("schema.registry.url schema.registry.ssl.truststore.location basic.auth.user.info bearer.auth.token")
def logins_at_a_registry(bench):
    url, seen = bench.serve_http(tls=True)
    trust = {"schema_registry_ssl_truststore_location": bench.certificates.authority.public}
    for login in ({"basic_auth_user_info": "ann:sesame"}, {"bearer_auth_token": "ticket"}):
        assert bench.connect(schema_registry_url=url, **trust, **login).subjects() == []
    assert [request.login for request in seen] == [basic(b"ann:sesame"), "Bearer ticket"]


# --- The table


@pytest.mark.parametrize("show", EFFECTS.values(), ids=lambda show: show.__name__)
def test_an_accepted_setting_has_its_effect(bench, show):
    show(bench)


@pytest.mark.parametrize("names, test", ELSEWHERE.items(), ids=[names.split()[0] for names in ELSEWHERE])
def test_the_other_tests_exist(names, test):
    file, function = test.split("::")
    assert re.search(rf"\b{function}[()]", (ROOT / "bindings-tests" / file).read_text())


def client_rows():
    """The rows of the settings table for producers and consumers, by name."""
    text = "".join(file.read_text() for file in (ROOT / "core/foundation/model/settings").glob("*.inc"))
    return dict(re.findall(r'^(?:producer\w*|consumer\w*|clients|everywhere)\("(.*?)"(.*(?:\n .*)*)', text, re.M))


def test_every_other_setting_is_refused():
    def is_refused(name, value):
        try:
            ottla.connect("127.0.0.1:1", timeout=0, settings={name: value}).close()
        except ottla.SettingError as error:
            return error.name == "UNSUPPORTED_SETTING" and name in error.message
        return False

    rows, shown = client_rows(), set(" ".join([*EFFECTS, *ELSEWHERE]).split())
    assert len(rows) > 130 and shown < rows.keys()
    others = ["other", True, False, 77, 77_777, 0.2, 0.6]
    values = {name: others + " ".join(re.findall(r'one_of\w*\("(.*?)"', row)).split() for name, row in rows.items()}
    accepted = {name for name in rows.keys() - shown if not any(is_refused(name, value) for value in values[name])}
    assert accepted == set(), "show the effect of these settings in EFFECTS, or refuse them"


# --- Generated values

examples = settings(max_examples=15, deadline=None, phases=[Phase.explicit, Phase.generate])
record_sizes = st.lists(st.integers(0, 700), min_size=1, max_size=8)


def send_burst(bench, sizes, at_once, **given):
    """Sends more records than fit in flight, so that batches would grow if they could."""
    topic, values = bench.topic(**given), [bytes(size) for size in sizes] * (300 // len(sizes))
    if at_once:
        topic.send_many(values)
    else:
        for value in values:
            topic.send(value, partition=0)
        topic.connection.flush()
    assert sorted(record.value for record in bench.cluster.topic(bench.name).read()) == sorted(values)
    return bench.batches()


@examples
@given(limit=st.integers(0, 20_000), sizes=record_sizes, at_once=st.booleans(), acks=st.sampled_from(["1", "all"]))
@example(limit=1000, sizes=[100], at_once=True, acks="all")
def test_only_a_single_record_makes_a_batch_larger_than_batch_size(cluster, limit, sizes, at_once, acks):
    largest_alone = 61 + max(sizes) + 9  # with the header of the batch, and that of the record
    with Bench(cluster) as bench:
        batches = send_burst(bench, sizes, at_once, batch_size=limit, acks=acks)
    assert max(map(max, batches)) <= max(limit, largest_alone)


def test_batches_grow_while_batch_size_is_not_set(cluster):
    with Bench(cluster) as bench:
        assert max(map(max, send_burst(bench, [1000], at_once=True))) > 16_384


@examples
@given(limit=st.integers(1000, 20_000), sizes=record_sizes, at_once=st.booleans())
@example(limit=1000, sizes=[100], at_once=False)
def test_no_request_has_more_records_than_max_request_size(cluster, limit, sizes, at_once):
    with Bench(cluster) as bench:
        assert max(map(sum, send_burst(bench, sizes, at_once, max_request_size=limit))) <= limit


@examples
@given(retries=st.integers(0, 5), failures=st.integers(1, 6), is_idempotent=st.booleans())
@example(retries=3, failures=4, is_idempotent=True)
def test_a_batch_is_sent_again_as_often_as_retries_allows(cluster, retries, failures, is_idempotent):
    with Bench(cluster) as bench:
        bench.inject("Produce", error="NOT_ENOUGH_REPLICAS", times=failures)
        topic = bench.topic(retries=retries, retry_backoff_ms=1, enable_idempotence=is_idempotent)
        error = topic.send(b"tea").exception(SECONDS)
        assert (error and error.name) == (None if failures <= retries else "NOT_ENOUGH_REPLICAS")
        assert len(bench.requests("Produce")) == min(retries, failures) + 1


@examples
@given(
    classic=st.fixed_dictionaries(
        {},
        optional={
            "session_timeout_ms": st.integers(1000, 100_000),
            "heartbeat_interval_ms": st.integers(50, 999),
            "partition_assignment_strategy": st.sampled_from(["range", "roundrobin", "cooperative-sticky"]),
        },
    ),
    protocol=st.sampled_from([None, "classic", "consumer", " CONSUMER "]),
)
@example(classic={"session_timeout_ms": 6000}, protocol=None)
def test_a_classic_setting_selects_its_protocol_or_is_refused(cluster, classic, protocol):
    with Bench(cluster) as bench:
        if protocol == "classic" or (classic and protocol is None):
            joined = bench.requests("JoinGroup", 1, bench.consumer(group_protocol=protocol, **classic))[0]
            assert joined.session_timeout_ms == classic.get("session_timeout_ms", 45_000)
        elif classic:
            with pytest.raises(ottla.SettingError, match="cannot be used with group.protocol=consumer"):
                bench.connect(group_protocol=protocol, **classic)
        else:
            bench.requests("ConsumerGroupHeartbeat", 1, bench.consumer(group_protocol=protocol))
