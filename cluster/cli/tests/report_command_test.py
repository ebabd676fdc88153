"""`ottla report`: what the archive has, and what it must never have."""

import json
import re
import stat
import subprocess
import tarfile

import pytest
from harness.cli import OTTLA, ottla, output_of
from harness.secured import SecureNode


def files_of(archive):
    with tarfile.open(archive, "r:gz") as tar:
        return {member.name.removeprefix("ottla-report/"): tar.extractfile(member).read().decode() for member in tar}


def test_a_report_describes_the_cluster_and_this_machine(node, tmp_path):
    started = node("num.partitions=2")
    at = ["--bootstrap-server", f"127.0.0.1:{started.port}"]
    output_of("topic", "create", "orders", "--set", "retention.ms=12345678", *at)
    output_of("group", "reset", "billing", "orders", "--to", "earliest", *at)
    archive = tmp_path / "report.tar.gz"
    given = ["--data", tmp_path / "data", "--log", tmp_path / "log", "--metrics", started.metrics_url]
    done = ottla("report", "--output", archive, *given, *at)
    assert (done.returncode, done.stderr) == (0, "")
    assert stat.S_IMODE(archive.stat().st_mode) == 0o600
    subprocess.run(["tar", "-tzf", archive], check=True, capture_output=True)
    files = files_of(archive)
    parsed = {name: json.loads(text) for name, text in files.items() if name.endswith(".json")}
    assert files["notes.txt"] == "Nothing is missing.\n"
    assert files["version.txt"].startswith(output_of("--version"))
    assert all(fact in files["machine.txt"] for fact in ("kernel: Linux", "MemTotal", "Max open files", "are free"))
    assert parsed["cluster.json"]["health"] == "healthy" and parsed["quorum.json"]["leaderId"] == 1
    assert "metadata.version" in parsed["features.json"]["finalizedFeatures"]
    assert "orders" in [topic["topic"] for topic in parsed["topics.json"]]
    assert {"topic": "orders", "name": "retention.ms", "value": "12345678", "source": "topic"} in parsed[
        "topic-settings.json"
    ]
    settings = {setting["name"]: setting["value"] for setting in parsed["node-1/settings.json"]}
    assert settings["num.partitions"] == "2" and "log.retention.hours" not in settings
    assert "orders-1" in parsed["node-1/log-dirs.json"][0]["replicaBytes"]
    assert [group["group"] for group in parsed["groups.json"]["groups"]] == ["billing"]
    assert [row["lag"] for row in parsed["group-offsets.json"][0]] == [0, 0]
    assert parsed["transactions.json"]["complete"]
    assert re.search(r"^meta.properties\t\d+$", files["data.txt"], re.M)
    assert "\nottla_" in files["metrics-1.txt"]

    before = archive.read_bytes()
    done = ottla("report", "--output", archive, *at)
    assert done.returncode == 1 and "File exists; choose another file with --output" in done.stderr
    assert archive.read_bytes() == before


@pytest.mark.thorough
def test_the_rest_is_written_when_no_node_responds(tmp_path):
    log = tmp_path / "long.log"
    log.write_text("".join(f"line {number}\n" for number in range(600_000)))
    given = ["--log", log, "--log", "gone.log", "--log", "/dev/stdin", "--data", "gone"]
    given += ["--metrics", "http://ann:hunter2@127.0.0.1:1/metrics", "--bootstrap-server", "127.0.0.1:1"]
    done = subprocess.run(
        [OTTLA, "report", *given], cwd=tmp_path, input=log.read_text(), capture_output=True, text=True, timeout=60
    )
    [archive] = tmp_path.glob("ottla-report-*.tar.gz")
    files = files_of(archive)
    assert done.returncode == 0 and archive.name in done.stdout
    assert set(files) == {"version.txt", "machine.txt", "log-1.txt", "log-3.txt", "notes.txt"}
    assert done.stderr == "".join(f"ottla: {line}\n" for line in files["notes.txt"].splitlines())
    assert re.findall(r"^(.*?) is missing", files["notes.txt"], re.M) == [
        "log-2.txt",
        "data.txt",
        "the cluster",
        "metrics-1.txt",
    ]
    assert "hunter2" not in files["notes.txt"]
    for name in ("log-1.txt", "log-3.txt"):
        tail = files[name].partition("\n")[2]
        assert 2_000_000 < len(tail) <= 2 << 20 and log.read_text().endswith("\n" + tail)


@pytest.mark.slow
def test_a_node_without_a_quorum_is_still_described(three, tmp_path):
    at = ["--bootstrap-server", f"127.0.0.1:{three[0].port}"]
    for other in three[1:]:
        other.process.kill()
    done = ottla("report", "--output", tmp_path / "report.tar.gz", *at)
    files = files_of(tmp_path / "report.tar.gz")
    assert done.returncode == 0 and "node-2 is missing: the node is " in files["notes.txt"]
    assert {"cluster.json", "features.json", "groups.json", "node-1/settings.json", "node-1/log-dirs.json"} <= set(
        files
    )


def test_a_report_has_no_secret_and_no_record(tmp_path):
    node = SecureNode(tmp_path).start("--secure", "--set", "ssl.key.password=planted-setting")
    try:
        admin = ["--command-config", node.admin_config]
        output_of("user", "add", "ann", "--file", tmp_path / "ann.properties", "--json", *admin)
        token = re.search(r"OTTLA_TOKEN=(\S+)", ottla("invite", "--data", node.data).stdout)[1]
        output_of("topic", "create", "orders", *admin)
        subprocess.run([OTTLA, "produce", "orders", *admin], input="planted-record\n", text=True, check=True)
        secure = [path for path in (node.data / "ottla.secure").rglob("*") if path.is_file()]
        keys = [path for path in secure if b"PRIVATE KEY" in path.read_bytes()]
        configs = node.admin_config.read_text() + (tmp_path / "ann.properties").read_text()
        careless = tmp_path / "careless.log"
        careless.write_text(f"it starts\n{configs}OTTLA_TOKEN={token}\n{keys[0].read_text()}it ends\n")
        (tmp_path / "link.log").symlink_to(keys[0])
        [segment] = node.data.glob("orders-0/*.log")
        assert b"planted-record" in segment.read_bytes()
        logs = [tmp_path / "log", careless, segment, tmp_path / "link.log", node.admin_config]
        given = [word for log in logs for word in ("--log", log)]
        done = ottla("report", "--output", tmp_path / "report.tar.gz", "--data", node.data, *given, *admin)
    finally:
        node.stop()
    files = files_of(tmp_path / "report.tar.gz")
    assert re.findall(r"^ottla: (.*?) is missing", done.stderr, re.M) == ["log-3.txt", "log-4.txt", "log-5.txt"]
    assert "it starts" in files["log-2.txt"] and "it ends" in files["log-2.txt"]
    assert "ssl.key.password" in files["node-1/settings.json"]
    assert "orders-0/" in files["data.txt"] and "ottla.secure/" not in files["data.txt"]
    passwords = re.findall(r'password="?([^"\s;]+)', configs)
    blocks = re.findall(r"BEGIN [A-Z ]*PRIVATE KEY-----(.*?)-----END", "".join(key.read_text() for key in keys), re.S)
    key_lines = [line for block in blocks for line in block.split() if len(line) > 16]
    assert len(set(passwords)) == 2 and key_lines
    everything = "".join(files.values())
    assert [secret for secret in ["planted", token, *passwords, *key_lines] if secret in everything] == []
