"""The registry's clients for Node and Go exchange records with confluent-kafka. `make test-ci` runs this file.

Each program under clients/ reads one JSON object: the registry's URL, the order, and a case for each format. It writes
the order to the case's topic, reads the record that confluent-kafka wrote, and prints both. Bytes are base64.
"""

import base64
import json
import subprocess

import ottla
import pytest
from harness import fetched, languages
from orders import ORDER, TEXTS, compiled, connect, read, write

pytestmark = pytest.mark.slow


def text_of(data):
    return base64.b64encode(data).decode()


def run(group, request):
    try:
        folder = fetched.get(group, again=False)
        environment = languages.environment("node") if group == "registry_node" else None
    except fetched.Missing as missing:
        pytest.skip(str(missing))
    command = ["node", folder / "main.mjs"] if group == "registry_node" else [folder / "registry"]
    done = subprocess.run(
        command, input=json.dumps(request), capture_output=True, encoding="utf-8", env=environment, timeout=120
    )
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


@pytest.mark.parametrize("group", ["registry_node", "registry_go"])
def test_a_client_exchanges_all_formats_with_confluent_kafka(group):
    with ottla.Cluster(nodes=3) as cluster:
        url = cluster.schema_registry_url
        cases = [
            {
                "type": kind,
                "reference": name,
                "customer": customer,
                "schema": order,
                "topic": f"theirs-{kind}",
                "record": text_of(write(connect(url), kind, f"ours-{kind}")),
            }
            for kind, (name, customer, order) in TEXTS.items()
        ]
        results = run(group, {"url": url, "order": ORDER, "descriptors": text_of(compiled()), "cases": cases})

        assert len(results) == len(cases)
        for case, result in zip(cases, results):
            assert read(connect(url), case["type"], case["topic"], base64.b64decode(result["written"])) == ORDER
            if group == "registry_node":
                assert result["read"] == ORDER
            else:  # pkg/sr has no codecs, so it reads the schema
                assert result["read"] == [case["type"], case["reference"]]
