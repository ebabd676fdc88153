"""A setting of the client has its effect, or the client warns that it has none."""

import ottla
import pytest
from helpers import SECONDS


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


@pytest.mark.parametrize(
    "setting, value", [("group.id", "billing"), ("compression.zstd.level", 9), ("send.buffer.bytes", 1), ("retries", 3)]
)
def test_a_setting_without_its_effect_is_logged_once(servers, caplog, setting, value):
    ottla.connect(
        servers, settings={setting: value, "linger.ms": 1, "check.crcs": False, "max.poll.records": 1}
    ).close()
    assert [(record.levelname, f"{setting} has" in record.message) for record in caplog.records] == [("WARNING", True)]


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
