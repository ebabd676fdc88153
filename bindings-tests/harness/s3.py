"""Real S3 servers on loopback, from conda-forge. Their first use fetches them into build/."""

import contextlib
import json
import os
import subprocess

import suite

from harness.node import reserved_port
from harness.waiting import eventually

SERVERS = suite.ROOT / "build/s3-servers/bin"
KEY, SECRET = "operator", "a-secret-key"


def minio(folder, port):
    return [SERVERS / "minio", "server", folder, f"--address=127.0.0.1:{port}", "--console-address=127.0.0.1:0"]


def seaweedfs(folder, port):
    user = {"name": KEY, "credentials": [{"accessKey": KEY, "secretKey": SECRET}], "actions": ["Admin"]}
    (folder / "s3.json").write_text(json.dumps({"identities": [user]}))
    ports = [
        f"-{part}.port{kind}={reserved_port()}" for part in ("master", "volume", "filer") for kind in ("", ".grpc")
    ]
    options = [f"-s3.port={port}", f"-s3.port.grpc={reserved_port()}", f"-s3.config={folder}/s3.json", *ports]
    options += ["-master.volumeSizeLimitMB=64", "-volume.max=100", "-s3.port.iceberg=0"]
    return [SERVERS / "weed", "server", f"-dir={folder}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3", *options]


def curl(path, *words):
    """Sends a signed request to the server that bucket() has started. Returns the finished process."""
    command = ["curl", "-sf", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", f"-u{KEY}:{SECRET}"]
    command += ["-Hx-amz-content-sha256:UNSIGNED-PAYLOAD", f"{os.environ['AWS_ENDPOINT_URL']}/{path}"]
    return subprocess.run([*command, *words], capture_output=True)


@contextlib.contextmanager
def bucket(name, tmp_path, monkeypatch, program=minio):
    """Starts a server with this empty bucket, sets the standard AWS variables for it, and yields its process."""
    if not SERVERS.exists():  # Debian has neither
        fetch = ["micromamba", "create", "-yq", "-p", SERVERS.parent, "--override-channels", "-c", "conda-forge"]
        subprocess.run([*fetch, "minio-server", "seaweedfs"], check=True)
    folder, port = tmp_path / "store", reserved_port()
    folder.mkdir()
    variables = {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{port}", "AWS_ACCESS_KEY_ID": KEY}
    for variable, value in (variables | {"AWS_SECRET_ACCESS_KEY": SECRET}).items():
        monkeypatch.setenv(variable, value)
    environment = os.environ | {"MINIO_ROOT_USER": KEY, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_BROWSER": "off"}
    with (tmp_path / "store.log").open("w") as log:
        server = subprocess.Popen(program(folder, port), env=environment, stdout=log, stderr=log, cwd=folder)
    try:
        # SeaweedFS has buckets long before it has volumes, which only a large object needs.
        (tmp_path / "first").write_bytes(os.urandom(10_000_000))
        first = f"{name}/first"
        for words in ([name, "-XPUT"], [first, f"-T{tmp_path}/first"], [first, "-XDELETE"]):
            eventually(lambda: curl(*words).returncode == 0, "the store")
        yield server
    finally:
        server.kill()
        server.wait()
