"""A cluster in the process with TLS, SASL and ACLs."""

import asyncio
import base64
import hashlib
import subprocess
import sys
import time

import ottla
import pytest
from helpers import eventually
from ottla._client.settings import read_properties


def add_user(cluster, file, *acl_options):
    subprocess.run(
        [
            sys.executable,
            "-m",
            "ottla",
            "user",
            "add",
            file.stem,
            *acl_options,
            "--file",
            file,
            "--command-config",
            cluster.config,
        ],
        check=True,
    )
    return file


@pytest.mark.parametrize("nodes", [1, 3])
def test_a_user_does_what_the_admin_allows(nodes, tmp_path):
    with ottla.Cluster(secure=True, nodes=nodes) as cluster:
        cluster.topic("orders").send(b"tea").result()
        billing = add_user(cluster, tmp_path / "billing.properties", "--read", "orders")
        with ottla.connect(config=billing, sasl_mechanism="PLAIN") as kafka:
            assert [record.value for record in kafka.topic("orders").read()] == [b"tea"]
            with pytest.raises(ottla.Error, match="AUTHORIZATION_FAILED"):
                kafka.topic("orders").send(b"milk").result(20)
        with pytest.raises(ottla.NotConnectedError):
            ottla.connect(cluster.bootstrap_servers, timeout=0.3)


def test_a_wrong_password_fails_at_once_and_is_not_retriable():
    async def from_loop(**settings):
        async with ottla.aio.connect(**settings):
            pass

    with ottla.Cluster(secure=True) as cluster:
        wrong = {"config": cluster.config, "sasl_jaas_config": 'username="admin" password="guess";', "timeout": 60}
        for connect in (lambda: ottla.connect(**wrong), lambda: asyncio.run(from_loop(**wrong))):
            began = time.monotonic()
            with pytest.raises(ottla.Error, match="wrong user or password") as raised:
                connect()
            assert time.monotonic() - began < 30
            assert raised.value.code == ottla.ErrorCode.SASL_AUTHENTICATION_FAILED
            assert not raised.value.retriable


def test_an_outage_is_not_blamed_on_a_password_that_was_wrong_earlier():
    salted = base64.b64encode(hashlib.pbkdf2_hmac("sha512", b"tea", b"salt", 4096)).decode()
    credential = {"name": "billing", "mechanism": 2, "iterations": 4096, "salt": "c2FsdA==", "saltedPassword": salted}
    user = {"sasl_mechanism": "SCRAM-SHA-512", "sasl_jaas_config": 'username="billing" password="tea";'}
    with ottla.Cluster(secure=True) as cluster, ottla.connect(config=cluster.config, timeout=0, **user) as kafka:
        with pytest.raises(ottla.Error, match="SASL_AUTHENTICATION_FAILED"):
            kafka._client.native.connect(30_000)
        assert (
            cluster.admin.send_request("AlterUserScramCredentials", {"upsertions": [credential]})["results"][0][
                "errorCode"
            ]
            == 0
        )
        kafka.topics()
        cluster.nodes[0].kill()
        with pytest.raises(ottla.NotConnectedError):
            eventually(lambda: kafka._client.native.connect(0) and False, "the client does not notice")


@pytest.mark.thorough
def test_a_new_controller_does_not_bring_the_first_password_back(tmp_path):
    with ottla.Cluster(secure=True, nodes=3) as cluster:
        admin = add_user(cluster, tmp_path / "admin.properties")
        for node in cluster.nodes:
            node.kill()
            node.restart()
        with ottla.connect(cluster.bootstrap_servers, config=admin) as kafka:
            assert (
                "Remove the voter first"
                in kafka.admin.send_request("UnregisterBroker", {"brokerId": 2})["errorMessage"]
            )
            assert (
                "Remove the voter"
                in kafka.admin.send_request("UnregisterController", {"controllerId": 2})["errorMessage"]
            )


def test_a_log_directory_stays_secure(tmp_path):
    async def read(cluster):
        async with ottla.aio.connect(cluster.bootstrap_servers, config=cluster.config) as kafka:
            return [record.value async for record in kafka.topic("orders").read()]

    with ottla.Cluster(tmp_path) as cluster:
        assert cluster.config is None
        cluster.topic("orders").send(b"tea")
    for secure in (True, False):
        with ottla.Cluster(tmp_path, secure=secure) as cluster:
            assert cluster.config is not None
            assert asyncio.run(read(cluster)) == [b"tea"]


def test_a_file_of_settings_is_read_as_java_reads_it(tmp_path):
    file = tmp_path / "client.properties"
    file.write_text("# a comment \\\n\nclient.id = a\\\n   b=\\u0063\\\\\nacks=1\n")
    assert read_properties(file) == {"client.id": "ab=c\\", "acks": "1"}
    file.write_text("acks=1\nsecret\n")
    with pytest.raises(ValueError, match="line 2: expects name=value"):
        ottla.connect(config=file)
