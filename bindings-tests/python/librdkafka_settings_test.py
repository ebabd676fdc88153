"""`connect` takes the configuration of a confluent-kafka client."""

import asyncio
import base64
import hashlib

import ottla
import pytest
from helpers import SECONDS
from ottla._client.librdkafka import translate
from ottla._client.settings import read_properties


def test_the_names_of_librdkafka_have_their_effect(servers, name, caplog):
    configuration = {
        "metadata.broker.list": servers,
        "message.max.bytes": 2000,
        "queue.buffering.max.ms": 0.5,
        "message.timeout.ms": 0,
        "partitioner": "murmur2_random",
        "enable.partition.eof": False,
        "default.topic.config": {"auto.offset.reset": "error"},
    }

    async def main():
        async with ottla.aio.connect(configuration, max_request_size=2500) as kafka:
            await kafka.topic(name).send(bytes(3000))

    with ottla.connect(configuration) as kafka, kafka.consumer() as consumer:
        kafka.topic(name).send(b"tea").result(SECONDS)
        with pytest.raises(ottla.Error, match="max.request.size allows 2000"):
            kafka.topic(name).send(bytes(3000))
        consumer.assign([(name, 0)])
        with pytest.raises(ottla.Error, match="auto.offset.reset"):
            consumer.poll(SECONDS)
    assert caplog.text == ""
    with pytest.raises(ottla.Error, match="max.request.size allows 2500"):
        asyncio.run(main())


@pytest.mark.parametrize(
    "theirs, ours",
    [
        ({"bootstrap.servers": "a, b:1,[::1]"}, {"bootstrap.servers": ["a:9092", "b:1", "[::1]:9092"]}),
        ({"queue.buffering.max.kbytes": "2"}, {"buffer.memory": 2048}),
        ({"auto.commit.enable": 0}, {"enable.auto.commit": False}),
        ({"acks": 1, "request.required.acks": "1", "client.id": None}, {"acks": 1}),
        ({"socket.timeout.ms": 1}, {"request.timeout.ms": 1}),
        ({"socket.send.buffer.bytes": 0}, {"send.buffer.bytes": -1}),
        ({"compression.codec": "lz4", "compression.level": 2}, {"compression.type": "lz4", "compression.lz4.level": 2}),
        ({"max.in.flight": 6}, {"max.in.flight.requests.per.connection": 6, "enable.idempotence": False}),
        ({"ssl.endpoint.identification.algorithm": "none"}, {"ssl.endpoint.identification.algorithm": ""}),
    ],
)
def test_values_are_translated(theirs, ours):
    assert translate(theirs) == ours


@pytest.mark.parametrize("chosen", [{}, {"partitioner": "consistent_random"}, {"partitioner": "murmur2_random"}])
def test_a_key_goes_where_librdkafka_sends_it(servers, kafka, name, chosen):
    confluent_kafka = pytest.importorskip(
        "confluent_kafka", reason="confluent-kafka could not be fetched: the package registry does not answer"
    )
    configuration = {"bootstrap.servers": servers, **chosen}
    keys = [bytes([255 - size]) * size for size in range(1, 50)]
    kafka.create_topic(name, partitions=7)
    producer = confluent_kafka.Producer(configuration)
    for key in keys:
        producer.produce(name, b"theirs", key)
    assert producer.flush(SECONDS) == 0
    with ottla.connect(configuration) as other:
        topic = other.topic(name, key="bytes")
        theirs = {record.key: record.partition for record in topic.read()}
        deliveries = {key: topic.send(b"ours", key=key) for key in keys}
        assert {key: delivery.result().partition for key, delivery in deliveries.items()} == theirs


def test_empty_keys_are_spread_as_by_librdkafka(servers, name):
    with ottla.connect({"bootstrap.servers": servers, "batch.size": 1}) as kafka:
        kafka.create_topic(name, partitions=2)
        assert {kafka.topic(name).send(b"tea", key="").result().partition for _ in range(20)} == {0, 1}


def test_a_new_group_starts_at_the_end_unless_something_says_otherwise(servers, kafka, name, tmp_path):
    def values(group, configuration, **options):
        with ottla.connect({"bootstrap.servers": servers, **configuration}, **options) as other:
            with other.topic(name).consume(f"{name}-{group}", follow=False) as records:
                return [record.value for record in records]

    kafka.topic(name).send(b"tea").result()
    (tmp_path / "file").write_text("auto.offset.reset=earliest")
    assert values("default", {}) == []
    assert values("dictionary", {"auto.offset.reset": "smallest"}) == [b"tea"]
    assert values("keyword", {}, auto_offset_reset="earliest") == [b"tea"]
    assert values("file", {}, config=tmp_path / "file") == [b"tea"]


def test_the_files_of_a_certificate_are_read(tmp_path):
    for part in ("certificate", "key"):
        (tmp_path / part).write_text(part)
    files = {f"ssl.{part}.location": tmp_path / part for part in ("certificate", "key")}
    assert translate(files) == {"ssl.keystore.certificate.chain": "certificate", "ssl.keystore.key": "key"}


def test_a_default_passes_and_so_does_what_the_client_does_anyway(servers, caplog):
    ottla.connect({"bootstrap.servers": servers, "socket.keepalive.enable": True, "batch.num.messages": 10000}).close()
    assert caplog.text == ""


def test_one_error_names_all_settings_that_only_librdkafka_has():
    with pytest.raises(ottla.SettingError, match="error_cb: .* batch.num.messages: .* debug: "):
        translate({"error_cb": print, "batch.num.messages": 1, "debug": "all"})


@pytest.mark.parametrize(
    "setting, value",
    [
        ("partitioner", "fnv1a"),
        ("enable.auto.offset.store", False),
        ("enable.ssl.certificate.verification", False),
        ("ssl.crl.location", "revoked.pem"),
        ("ssl.key.location", "missing.pem"),
        ("on_delivery", print),
        ("compression.level", 3),
        ("transactional.id", "billing-1"),
        ("sasl.username", "alice"),
        ("metadata.broker.list", "another:9092"),
        ("linger.ms", "soon"),
    ],
)
def test_what_the_client_cannot_obey_is_refused(servers, setting, value):
    with pytest.raises(ottla.SettingError, match=setting):
        ottla.connect({"bootstrap.servers": servers, setting: value})


def test_a_user_connects_with_tls_and_a_password():
    password = 'a "b\\ username=c;'
    salted = base64.b64encode(hashlib.pbkdf2_hmac("sha256", password.encode(), b"salt", 4096)).decode()
    credential = {"name": "alice", "mechanism": 1, "iterations": 4096, "salt": "c2FsdA==", "saltedPassword": salted}
    with ottla.Cluster(secure=True) as cluster:
        cluster.admin.send_request("AlterUserScramCredentials", {"upsertions": [credential]})
        configuration = {
            "bootstrap.servers": cluster.bootstrap_servers,
            "security.protocol": "sasl_ssl",
            "ssl.ca.pem": read_properties(cluster.config)["ssl.truststore.certificates"],
            "sasl.mechanisms": "SCRAM-SHA-256",
            "sasl.username": "alice",
        }
        ottla.connect({**configuration, "sasl.password": password}).close()
        with pytest.raises(ottla.Error, match="SASL_AUTHENTICATION_FAILED"):
            ottla.connect({**configuration, "sasl.password": "a "})
