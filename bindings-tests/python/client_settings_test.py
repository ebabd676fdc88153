"""Single settings of the client, and their combinations. setting_effects_test.py goes through all settings."""

import ottla
import pytest
from helpers import SECONDS, eventually


@pytest.fixture
def numbers(kafka, name):
    kafka.create_topic(name, partitions=1)
    topic = kafka.topic(name, value="int")
    topic.send_many(range(1_000))
    return topic


@pytest.mark.parametrize("setting, size, first", [(None, None, 500), (7, None, 7), (7, 100, 7), (7, 3, 3)])
def test_max_poll_records(servers, kafka, name, setting, size, first):
    kafka.create_topic(name, partitions=1)
    with (
        ottla.connect(servers, max_poll_records=setting, batch_size=100_000, linger_ms=60_000) as own,
        own.consumer(name, value="int") as consumer,
    ):
        for number in range(1_000):
            own.topic(name, value="int").send(number, key=str(number), headers={"n": b"%d" % number})
        own.flush()
        consumer.subscribe(name)
        polls = []
        while sum(map(len, polls)) < 1_000:
            polls.append(consumer.poll(SECONDS, max_records=size))
            assert polls[-1]
        assert len(polls[0]) == max(map(len, polls)) == first
        assert [(record.value, record.key, record.headers) for poll in polls for record in poll] == [
            (n, str(n), [("n", b"%d" % n)]) for n in range(1_000)
        ]


def test_what_max_poll_records_holds_back_is_neither_lost_nor_committed(servers, numbers):
    partition = (numbers.name, 0)
    with ottla.connect(servers, max_poll_records=2) as own, own.consumer(numbers.name, value="int") as consumer:

        def poll():
            return [record.value for record in consumer.poll(SECONDS)]

        consumer.assign([partition])
        assert poll() == [0, 1]
        consumer.commit()
        assert consumer.committed(partition) == consumer.position(partition) == 2
        consumer.pause(partition)
        assert consumer.poll(0.1) == []
        consumer.resume(partition)
        assert poll() == [2, 3]
        consumer.seek(partition, 1)
        assert poll() == [1, 2]


def test_a_loop_with_max_poll_records_reads_to_the_end(servers, numbers):
    with (
        ottla.connect(servers, max_poll_records=7) as own,
        own.topic(numbers.name, value="int").consume(numbers.name, follow=False) as records,
    ):
        assert [record.value for record in records] == list(range(1_000))


def test_transaction_timeout_ms(servers, kafka, name, caplog):
    with ottla.connect(servers, transaction_timeout_ms=12_345) as own, own.transactional(name):
        response = kafka.admin.send_request(
            "DescribeTransactions", {"transactionalIds": [name]}, to=f"transaction {name}"
        )
        assert response["transactionStates"][0]["transactionTimeoutMs"] == 12_345
    assert caplog.text == ""


@pytest.mark.parametrize("settings", [{"acks": 1}, {"enable.idempotence": False}])
def test_transactions_need_an_idempotent_producer(script, servers, settings):
    program = script(f"import ottla\nottla.connect({servers!r}, settings={settings!r}).transactional('billing')")
    assert "SettingError: BAD_SETTING: transactions need acks=all" in program.end(1)[1]


def test_an_ordinary_file_is_accepted_in_silence(servers, tmp_path, caplog):
    (tmp_path / "client.properties").write_text("""
        client.dns.lookup=use_all_dns_ips
        session.timeout.ms=45000
        group.id=billing
        retries=3
        connections.max.idle.ms=180000
        enable.metrics.push=False
        metric.reporters=
        allow.auto.create.topics=false
        key.serializer=org.apache.kafka.common.serialization.StringSerializer
        key.deserializer=org.apache.kafka.common.serialization.StringDeserializer
        value.deserializer=org.apache.kafka.common.serialization.ByteArrayDeserializer
        security.protocol=PLAINTEXT
        ssl.endpoint.identification.algorithm=https
    """)
    ottla.connect(servers, config=tmp_path / "client.properties").close()
    assert caplog.text == ""


TLS = {"security.protocol": "SSL"}


@pytest.mark.parametrize(
    "settings, why",
    [
        ({"default.api.timeout.ms": 1}, "each call takes its timeout as an argument. Remove the setting"),
        ({"allow.auto.create.topics": True}, "create it first"),
        ({"value.deserializer": "org.apache.kafka.common.serialization.StringDeserializer"}, 'value="str"'),
        ({"max.in.flight.requests.per.connection": 6}, "enable.idempotence=false"),
        ({"compression.zstd.level": 9, "compression.type": "gzip"}, "needs compression.type=zstd"),
        ({"delivery.timeout.ms": 100, "linger.ms": 100}, "expects more than linger.ms"),
        ({"retry.backoff.ms": 2, "retry.backoff.max.ms": 1}, "is above retry.backoff.max.ms"),
        ({"reconnect.backoff.ms": 2, "reconnect.backoff.max.ms": 1}, "is above reconnect.backoff.max.ms"),
        ({"connections.max.idle.ms": 0}, "at least 100"),
        ({"heartbeat.interval.ms": 6000, "session.timeout.ms": 6000}, "expects less than session.timeout.ms"),
        ({"group.remote.assignor": "range", "group.protocol": "classic"}, "needs the consumer protocol"),
        ({"group.remote.assignor": "range", "session.timeout.ms": 6000}, "consumer.session.timeout.ms"),
        ({"ssl.truststore.location": "x", "security.protocol": "PLAINTEXT"}, "needs a security.protocol with SSL"),
        (TLS | {"sasl.mechanism": "PLAIN"}, "needs a security.protocol with SASL"),
        (TLS | {"ssl.keystore.password": "x"}, "needs ssl.keystore.location"),
        (TLS | {"ssl.truststore.location": "x", "ssl.truststore.certificates": "x"}, "use only one"),
        ({"basic.auth.user.info": "a:b", "bearer.auth.token": "x"}, "use only one"),
        ({"basic.auth.credentials.source": "SASL_INHERIT"}, "needs a security.protocol with SASL"),
    ],
)
def test_a_setting_that_could_not_take_effect_is_refused(servers, settings, why):
    with pytest.raises(ottla.SettingError, match=why) as raised:
        ottla.connect(servers, timeout=0, settings=settings)
    assert any(name in raised.value.message for name in settings)


def test_several_batches_in_flight_without_idempotence_survive_retries_and_splits():
    given = {"enable.idempotence": False, "max.in.flight.requests.per.connection": 8, "batch.size": 2000}
    with ottla.Cluster(message_max_bytes=600, client=given | {"retry.backoff.ms": 1}) as cluster:
        cluster.inject("Produce", error="NOT_ENOUGH_REPLICAS", probability=0.2, seed=1)
        topic = cluster.topic("numbers", value="int")
        topic.send_many(range(3000))
        assert sorted(record.value for record in topic.read()) == list(range(3000))


def test_a_queue_says_that_its_group_has_the_session_timeout(servers, numbers, caplog):
    with ottla.connect(servers, session_timeout_ms=6000) as own, own.topic(numbers.name).queue(numbers.name):
        eventually(lambda: "set the group's share.session.timeout.ms" in caplog.text)


def test_a_chosen_protocol_has_no_fallback():
    with ottla.Cluster(topics=["orders"]) as cluster:
        cluster.topic("orders").send(b"tea").result()
        cluster.inject("ConsumerGroupHeartbeat", error="UNSUPPORTED_VERSION")
        with cluster.topic("orders").consume("default", follow=False) as records:
            assert len(list(records)) == 1
        with (
            ottla.connect(cluster.bootstrap_servers, group_protocol="consumer") as kafka,
            pytest.raises(ottla.Error, match="supports only the classic protocol; remove group.protocol"),
            kafka.topic("orders").consume("chosen", follow=False) as records,
        ):
            list(records)


def test_a_security_setting_without_its_effect_is_refused(servers):
    with pytest.raises(ottla.SettingError, match="sasl.oauthbearer.sub.claim.name: .* is refused"):
        ottla.connect(servers, timeout=0, security_protocol="SSL", sasl_oauthbearer_sub_claim_name="email")
    for setting in ("ssl.truststore.location", "sasl.jaas.config"):
        with pytest.raises(ottla.SettingError, match=f"{setting} needs security.protocol"):
            ottla.connect(servers, settings={setting: "x"})


def test_a_cluster_takes_the_settings_of_its_own_client():
    with ottla.Cluster(max_request_size=3_000_000, message_max_bytes=3_000_000) as cluster:
        assert cluster.topic("large").send_many([bytes(2_000_000)]) == 1


@pytest.mark.parametrize(
    "options, error",
    [({"compression_type": "zstd"}, "MESSAGE_TOO_LARGE"), ({"client": {"compression.type": "zstd"}}, None)],
)
def test_a_name_that_nodes_and_clients_have_means_the_nodes(options, error):
    with ottla.Cluster(message_max_bytes=5_000, **options) as cluster:
        failure = cluster.topic("zeros").send(bytes(10_000)).exception(SECONDS)
        assert (failure and failure.name) == error


def test_a_cluster_refuses_a_wrong_client_setting_at_once(tmp_path):
    with pytest.raises(ottla.SettingError, match="linger.ms"):
        ottla.Cluster(tmp_path, linger_ms="soon")
    with pytest.raises(TypeError, match="linger.ms is given twice"):
        ottla.Cluster(linger_ms=1, client={"linger.ms": 2})
    with pytest.raises(TypeError, match="a Cluster starts its own nodes"):
        ottla.Cluster(bootstrap_servers="broker:9092")
    ottla.Cluster(tmp_path).close()  # the first one has freed its directory


@pytest.mark.parametrize("name", ["client.rack", "client.id", "acks"])
def test_a_list_is_refused_for_a_setting_with_one_value(servers, name):
    with pytest.raises(TypeError, match=f"{name}: expects a single value"):
        ottla.connect(servers, settings={name: ["1", "0"]})


@pytest.mark.parametrize("setting", ["enable.auto.commit=false", "auto.offset.reset=none"])
def test_a_queue_warns_of_a_setting_that_is_only_for_consumer_groups(servers, name, setting, caplog):
    with ottla.connect(servers, settings=dict([setting.split("=")])) as kafka:
        kafka.topic(name).send(b"tea").result()
        with kafka.topic(name).queue(name, follow=False) as jobs:
            assert [job.value for job in jobs] == [b"tea"]
    assert f"{setting} applies only to consumer groups" in caplog.text
