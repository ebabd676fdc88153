"""Where the schema registry listens, and how clients learn that."""

import contextlib
import http.client
import json
import os
import re
import socket
import ssl
import subprocess
import urllib.parse

import ottla
import pytest

OTTLA = os.environ.get("OTTLA_PROGRAM", "build/release/bin/ottla")
LISTENER = "ottla.schema.registry.listener"


def connect(url):
    return contextlib.closing(http.client.HTTPConnection(urllib.parse.urlsplit(url).netloc, timeout=30))


def response_of(connection):
    response = connection.getresponse()
    return response.status, json.loads(response.read())


def get(url, path="/schemas/types", **headers):
    with connect(url) as connection:
        connection.request("GET", path, headers=headers)
        return response_of(connection)


def told_url(kafka, **options):
    return kafka.admin.send_request("DescribeCluster", {"ottlaIncludeSchemaRegistryUrl": True}, **options).get(
        "ottlaSchemaRegistryUrl", ""
    )


def listening_count():
    own = set()
    for name in os.listdir("/proc/self/fd"):
        with contextlib.suppress(OSError):
            own.add(os.readlink(f"/proc/self/fd/{name}"))
    with open("/proc/net/tcp") as table:
        return sum(row[3] == "0A" and f"socket:[{row[9]}]" in own for row in map(str.split, table))


@contextlib.contextmanager
def node(folder, *words):
    """Its first line of output, and the URL in the second."""
    listeners = "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0"
    command = [OTTLA, "node", "--set", f"log.dirs={folder}", "--set", listeners, *words]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process.stdout.readline(), re.fullmatch(r"schema registry at (\S+)\n", process.stdout.readline())[1]
        finally:
            process.terminate()
    assert process.returncode == 0


def test_an_embedded_cluster_opens_the_port_when_asked():
    before = listening_count()
    with ottla.Cluster() as cluster, ottla.connect(cluster.bootstrap_servers) as kafka:
        assert not kafka.admin.send_request("DescribeCluster").get("ottlaSchemaRegistryUrl")
        assert listening_count() == before + 1
        url = told_url(kafka)
        assert re.fullmatch(r"http://127\.0\.0\.1:\d+", url) and url == cluster.schema_registry_url
        assert listening_count() == before + 2
        assert get(url)[0] == 200
    assert listening_count() == before


def test_the_port_outlives_its_nodes():
    with ottla.Cluster(nodes=3) as cluster:
        url = cluster.schema_registry_url
        first, second, third = cluster.nodes
        first.kill()
        second.pause()
        assert get(url)[0] == 200
        third.kill()
        status, body = get(url)
        assert (status, body["error_code"]) == (503, 503)
        second.resume()
        assert get(url)[0] == 200


def test_a_request_in_progress_learns_that_its_node_was_killed():
    with ottla.Cluster(nodes=3) as cluster, connect(cluster.schema_registry_url) as connection:
        cluster.nodes[1].kill()
        cluster.nodes[2].kill()
        connection.request("PUT", "/config", '{"compatibility": "NONE"}', {"Content-Type": "application/json"})
        assert get(cluster.schema_registry_url)[0] == 200  # so the write has arrived, and waits for a leader
        cluster.nodes[0].kill()
        status, body = response_of(connection)
        assert (status, body["error_code"]) == (500, 50002)


def test_the_setting_turns_it_off_or_moves_it():
    with ottla.Cluster(settings={LISTENER: "off"}) as cluster, ottla.connect(cluster.bootstrap_servers) as kafka:
        assert told_url(kafka) == ""
        with pytest.raises(ottla.Error, match=f"{LISTENER} is off"):
            _ = cluster.schema_registry_url
    with ottla.Cluster(settings={LISTENER: "127.0.0.2:0"}) as cluster:
        address = cluster.schema_registry_url.removeprefix("http://")
        assert address.startswith("127.0.0.2:")
        with pytest.raises(ottla.Error, match=f"{LISTENER}: cannot bind"):
            ottla.Cluster(settings={LISTENER: address})


def test_only_its_own_setting_takes_an_open_registry_off_loopback():
    everywhere = {"listeners": "PLAINTEXT://0.0.0.0:0", "ottla.insecure.listeners": "true"}
    with ottla.Cluster(settings=everywhere) as cluster, pytest.raises(ConnectionRefusedError):
        get(f"http://127.0.0.2:{urllib.parse.urlsplit(cluster.schema_registry_url).port}")
    lines = []
    with ottla.Cluster(settings={LISTENER: "0.0.0.0:0"}, log=lambda _, line: lines.append(line)) as cluster:
        assert get(cluster.schema_registry_url.replace("127.0.0.1", "127.0.0.2"))[0] == 200
    assert any("the schema registry is not on loopback" in line for line in lines)


def test_refusals_have_the_registrys_shape():
    with ottla.Cluster(settings={"ottla.http.host.names": "registry.example"}) as cluster:
        url = cluster.schema_registry_url
        assert get(url, Host="registry.example")[0] == 200
        status, body = get(url, Host="evil.example")
        assert (status, body["error_code"]) == (403, 403) and "ottla.http.host.names" in body["message"]
        with connect(url) as connection:  # it sends all before it reads
            connection.request("POST", "/subjects/a/versions", bytes(9_000_000), {"Content-Type": "application/json"})
            assert response_of(connection)[1]["error_code"] == 413


def test_a_secure_cluster_serves_it_with_its_certificate():
    with ottla.Cluster(settings={"ottla.secure": "true"}) as cluster:
        url = urllib.parse.urlsplit(cluster.schema_registry_url)
        trust = ssl.create_default_context(cafile=cluster.config.parent / "trust.pem")
        with contextlib.closing(http.client.HTTPSConnection(url.netloc, context=trust, timeout=30)) as connection:
            connection.request("GET", "/subjects")
            assert (url.scheme, response_of(connection)[0]) == ("https", 401)


def test_the_program_takes_a_free_port_if_8081_is_taken(tmp_path):
    with contextlib.ExitStack() as stack:
        with contextlib.suppress(OSError):
            stack.enter_context(socket.create_server(("127.0.0.1", 8081)))
        urls = [stack.enter_context(node(tmp_path / name))[1] for name in "ab"]
        assert len(set(urls)) == 2 and [get(url)[0] for url in urls] == [200, 200]


def test_nodes_on_threads_all_name_the_port_of_the_first(tmp_path):
    with node(tmp_path, "--nodes", "2", "--set", f"{LISTENER}=127.0.0.1:0") as (line, url):
        with ottla.connect(re.search(r"PLAINTEXT://([\d.:]+)", line)[1]) as kafka:
            brokers = [broker["brokerId"] for broker in kafka.admin.send_request("DescribeCluster")["brokers"]]
            assert [told_url(kafka, to=f"broker {id}") for id in brokers] == [url, url]
        assert get(url)[0] == 200


def test_the_metrics_page_keeps_its_connection_and_counts_the_registrys_requests(tmp_path):
    with node(tmp_path, "--set", "ottla.metrics.listener=127.0.0.1:0") as (line, url):
        assert get(url)[0] == 200 and get(url, Host="evil.example")[0] == 403
        with connect(re.search(r"metrics at (\S+),", line)[1]) as connection:
            for method, path, status in [("GET", "/", 404), ("DELETE", "/metrics", 405), ("GET", "/metrics", 200)]:
                connection.request(method, path)
                response = connection.getresponse()
                page = response.read().decode()
                assert (response.status, response.will_close) == (status, False)
        assert {"ottla_http_requests_total 1", "ottla_http_refused_total 1"} <= set(page.splitlines())
