"""The classes that take the place of Testcontainers' KafkaContainer and RedpandaContainer."""

import gc
import weakref

import ottla
import pytest
from harness.node import reserved_port
from ottla.testcontainers import KafkaContainer, RedpandaContainer


def test_the_variables_of_a_container_become_settings(tmp_path):
    (tmp_path / "env").write_text('# ours\nKAFKA_NUM_PARTITIONS="3"\nexport KAFKA_HEAP_OPTS=-Xmx1G\n')
    container = KafkaContainer("confluentinc/cp-kafka:7.6.0").with_kraft().with_env_file(tmp_path / "env")
    container.with_envs(KAFKA_ADVERTISED_LISTENERS="PLAINTEXT://kafka:9092", KAFKA_BROKER_ID=1, TZ="UTC")
    with container.with_cluster_id("MkU3OEVBNTcwNTJENDM2Qg"):
        address = f"{container.get_container_host_ip()}:{container.get_exposed_port(9093)}"
        assert address == container.get_bootstrap_server() and container.status == "running"
        with ottla.connect(address) as kafka:
            assert len(kafka.create_topic("orders").partitions()) == 3
        assert "MkU3OEVBNTcwNTJENDM2Qg" in (container.cluster.data_directory / "meta.properties").read_text()
        assert b"level=info" in container.get_logs()[0]
    assert container.status == "not_started"


def test_security_is_never_dropped_silently():
    with pytest.raises(ottla.Error, match="keystore"):
        KafkaContainer().with_env("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", "BROKER:PLAINTEXT,PLAINTEXT:SSL").start()
    with pytest.raises(ottla.Error, match="sasl.jaas.config"):
        KafkaContainer().with_env("KAFKA_LISTENER_NAME_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG", "a required;").start()


def test_plain_users_come_from_the_jaas_variable_of_the_listener():
    users = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_shop="tea";'
    container = KafkaContainer().with_envs(
        KAFKA_LISTENER_SECURITY_PROTOCOL_MAP="BROKER:SASL_PLAINTEXT,PLAINTEXT:SASL_PLAINTEXT",
        KAFKA_SASL_ENABLED_MECHANISMS="PLAIN",
        KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL="PLAIN",
        KAFKA_LISTENER_NAME_BROKER_PLAIN_SASL_JAAS_CONFIG=users,
        KAFKA_LISTENER_NAME_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG=users,
    )
    login = {"security_protocol": "SASL_PLAINTEXT", "sasl_mechanism": "PLAIN"}
    with (
        container,
        ottla.connect(
            container.get_bootstrap_server(), sasl_jaas_config="username=shop password=tea;", **login
        ) as kafka,
    ):
        assert kafka.topic("orders").send(b"tea").result(30).offset == 0


def test_a_second_listener_has_its_own_port():
    container = KafkaContainer().with_exposed_ports("9094/tcp", 9095, 9999)
    container.with_envs(
        KAFKA_LISTENERS="PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092,OUTSIDE://:9094,CONTROLLER://:9095",
        KAFKA_LISTENER_SECURITY_PROTOCOL_MAP="BROKER:PLAINTEXT,OUTSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT",
        KAFKA_CONTROLLER_LISTENER_NAMES="CONTROLLER",
    )
    with container:
        first, second = container.get_exposed_port(9093), container.get_exposed_port(9094)
        assert container.get_bootstrap_server() == f"127.0.0.1:{first}" and second != first
        with ottla.connect(f"127.0.0.1:{second}") as kafka:
            assert kafka.topic("orders").send(b"tea").result().offset == 0
        for port in (9092, 9095, 9999):
            with pytest.raises(ValueError, match="only port 9093 and 9094"):
                container.get_exposed_port(port)


def test_the_listener_between_brokers_needs_no_protocol():
    container = KafkaContainer().with_env("KAFKA_LISTENERS", "PLAINTEXT://:9093,BROKER://:9092")
    with container.with_exposed_ports(9092):
        assert container.get_exposed_port(9092) != container.get_exposed_port(9093)


def test_redpanda_has_a_schema_registry():
    with RedpandaContainer("docker.redpanda.com/redpandadata/redpanda:v23.1.13") as redpanda:
        servers, url = redpanda.get_bootstrap_server(), redpanda.get_schema_registry_address()
        assert servers == f"127.0.0.1:{redpanda.get_exposed_port(redpanda.redpanda_port)}"
        assert url == f"http://127.0.0.1:{redpanda.get_exposed_port(redpanda.schema_registry_port)}"
        with ottla.connect(servers, schema_registry_url=url) as kafka:
            kafka.topic("orders", value=ottla.Schema('"string"')).send("tea").result()
            assert kafka.subjects() == ["orders-value"]
        with pytest.raises(ValueError, match="only port 9092 and 8081, not 9644"):
            redpanda.get_exposed_port(9644)


def test_redpanda_takes_fixed_ports_and_warns_of_its_own_variables():
    brokers, registry = reserved_port(), reserved_port()
    redpanda = RedpandaContainer(env={"RP_BOOTSTRAP_USER": "a:b"})
    redpanda.with_bind_ports(9092, brokers).with_bind_ports(8081, registry)
    with pytest.warns(UserWarning, match="RP_BOOTSTRAP_USER has no effect"), redpanda:
        assert (redpanda.get_exposed_port(9092), redpanda.get_exposed_port(8081)) == (brokers, registry)


def test_it_runs_without_a_reference():
    container = KafkaContainer().start()
    address, reference = container.get_bootstrap_server(), weakref.ref(container)
    del container
    gc.collect()
    with ottla.connect(address) as kafka:
        assert kafka.topics() == []
    reference().stop()


def test_what_it_cannot_do_is_an_error():
    with pytest.raises(ottla.Error, match="num.partitions"):
        KafkaContainer().with_env("KAFKA_NUM_PARTITION", 3).start()
    with pytest.raises(AttributeError, match="no with_network: .* not in Docker"):
        KafkaContainer().with_network(None)
    with pytest.raises(ValueError, match="exposes only port 9093"):
        KafkaContainer().with_bind_ports(9092, 9092).start()
    with pytest.raises(RuntimeError, match="call start"):
        KafkaContainer().get_bootstrap_server()


def test_a_failed_test_prints_the_faults(pytester):
    pytester.makepyfile(
        """
        import pytest
        from ottla.testcontainers import KafkaContainer

        @pytest.fixture
        def container():
            with KafkaContainer() as started:
                yield started

        def test_with_a_fixture(container):
            container.cluster.fault("pause", node=1)
            assert False

        def test_with_a_block():
            with KafkaContainer() as container:
                container.cluster.fault("kill", node=1)
                assert False
        """
    )
    pytester.runpytest_subprocess().stdout.fnmatch_lines(["*node 1 is paused", "*node 1 is killed"])
