"""The programs in examples/python run, and do what they say."""

import json
import pathlib
import re
import subprocess
import sys
import urllib.error
import urllib.request

import ottla
import pytest

pytestmark = pytest.mark.thorough

EXAMPLES = pathlib.Path(__file__).parents[2] / "examples" / "python"
SECONDS = 60


@pytest.fixture(scope="module")
def cluster():
    with ottla.Cluster() as cluster:
        yield cluster


def run(program, cluster):
    done = subprocess.run(
        [sys.executable, EXAMPLES / program, cluster.bootstrap_servers], capture_output=True, text=True, timeout=SECONDS
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_the_service_passes_its_test(tmp_path):
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", EXAMPLES / "test_service.py"],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        timeout=SECONDS,
    )
    assert done.returncode == 0 and "1 passed" in done.stdout, done.stdout + done.stderr


def test_frames_go_in_and_come_out(cluster):
    pytest.importorskip("duckdb", reason="duckdb could not be fetched: the package registry does not answer")
    pytest.importorskip("polars", reason="polars could not be fetched: the package registry does not answer")
    assert run("frame_to_topic.py", cluster) == "4 rows are stored\n"
    output = run("topic_as_table.py", cluster)
    assert re.search(r"de\s+│\s+8\.0", output) and "shape: (4, 2)" in output


@pytest.mark.parametrize(
    "form, module, stored",
    [("avro", "fastavro", b"\x02\x06tea"), ("protobuf", "google.protobuf", b"\x08\x01\x12\x03tea")],
)
def test_a_pair_of_functions_writes_and_reads_another_format(cluster, form, module, stored):
    pytest.importorskip(module, reason=f"{module} could not be fetched: the package registry does not answer")
    plain = cluster.topic(f"{form}-orders")
    plain.send(b"\xff").result()
    bad, good = run(f"{form}_values.py", cluster).splitlines()
    assert f"topic {form}-orders, partition 0, offset 0: cannot decode the value" in bad
    assert good == "1 tea"
    assert [record.value for record in plain.read(start=1)] == [stored]


def test_the_web_handler_responds_when_an_order_is_stored(cluster):
    with subprocess.Popen(
        [sys.executable, EXAMPLES / "web_handler.py", cluster.bootstrap_servers, "0"],
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        text=True,
    ) as handler:
        try:
            url = re.search(r"http://\S+", handler.stdout.readline())[0]
            with urllib.request.urlopen(url + "/eu", data=b'{"id": 1}', timeout=SECONDS) as response:
                assert (response.status, json.load(response)) == (201, {"topic": "orders", "partition": 0, "offset": 0})
            with pytest.raises(urllib.error.HTTPError, match="400"):
                urllib.request.urlopen(url, data=b"{", timeout=SECONDS)
        finally:
            handler.kill()
    assert [(record.key, record.value) for record in cluster.topic("orders", value="json").read()] == [
        ("eu", {"id": 1})
    ]
