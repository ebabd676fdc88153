"""A cluster under load is destroyed, and restored from MinIO and from SeaweedFS. `make stress-s3` runs this."""

import contextlib
import dataclasses
import os
import shutil
import subprocess
import time

import ottla
import pytest
import suite
from copy_load import PARTITIONS, Load, create_topics, read_all
from harness import s3
from harness.fleet import StaticFleet
from harness.node import PROGRAM

INTERVAL = 2


@dataclasses.dataclass
class Order:
    id: int


@pytest.fixture(params=[s3.minio, s3.seaweedfs])
def archive(request, tmp_path, monkeypatch):
    with s3.bucket("backups", tmp_path, monkeypatch, request.param):
        yield "s3://backups/prod"


def test_a_destroyed_cluster_is_restored(confluent, archive, tmp_path, monkeypatch):
    settings = {"default.replication.factor": 3, "min.insync.replicas": 2, "log.cleaner.backoff.ms": 500}
    with contextlib.ExitStack() as stack:
        nodes = stack.enter_context(StaticFleet(tmp_path / "lost", settings))
        create_topics(confluent, nodes.address)
        load = stack.enter_context(Load(confluent, nodes.address))
        words = ["backup", "--follow", archive, f"--interval={INTERVAL}s", "--keep=1d", "--bootstrap", nodes.address]
        backup = stack.enter_context(subprocess.Popen([PROGRAM, *words]))
        stack.callback(backup.kill)
        with ottla.connect(nodes.address) as kafka:
            kafka.topic("orders", value=Order).send_many(map(Order, range(100)))
            kafka.topic("large").send_many(os.urandom(500_000) for _ in range(100))  # several objects
            kafka.flush()
            kafka.admin.run("reset_offsets", {"group": "billing", "topic": "orders", "to": "60"})
        time.sleep(suite.count(10, 20))
        assert backup.poll() is None
        destroyed = time.time()
        nodes.kill(1, 2, 3)
        backup.kill()
        load.stop(abandons=True)

        # The directories are opened once more, to see what the original had.
        nodes.start(1, 2, 3)
        original = {topic: read_all(confluent, nodes.address, topic, "read_uncommitted") for topic in ("plain", "paid")}
        keyed = read_all(confluent, nodes.address, "keyed")
        nodes.kill(1, 2, 3)
        shutil.rmtree(tmp_path / "lost")

        assert ottla.Archive(archive).verify()["errors"] == []
        restored = stack.enter_context(ottla.Cluster(nodes=3, restore=archive, group_initial_rebalance_delay_ms=0))
        lost_seconds = 0
        for topic, partitions in original.items():
            copied = read_all(confluent, restored.bootstrap_servers, topic, "read_uncommitted")
            for index in range(PARTITIONS):
                assert copied[index] and copied[index] == partitions[index][: len(copied[index])]
                lost = [
                    each[0]
                    for each in load.acknowledged
                    if each[1:3] == (topic, index) and each[3] > copied[index][-1][0]
                ]
                lost_seconds = max(lost_seconds, destroyed - min(lost, default=destroyed))
        print(f"\n{len(load.acknowledged)} records; the last {lost_seconds:.2f} s are lost, of {INTERVAL} s at most")
        assert lost_seconds <= INTERVAL
        visible = [
            fields[3] for records in read_all(confluent, restored.bootstrap_servers, "paid") for fields in records
        ]
        assert visible and not any(value.startswith(b"aborted") for value in visible)
        written = read_all(confluent, restored.bootstrap_servers, "paid", "read_uncommitted")
        ended = {fields[3] for records in written for fields in records[:-1]}  # the last one may lack its marker
        assert {value for value in ended if value.startswith(b"wanted")} <= set(visible)
        for before, copied in zip(keyed, read_all(confluent, restored.bootstrap_servers, "keyed")):
            assert {fields[2] for fields in copied} == {fields[2] for fields in before}
            by_offset = {fields[0]: fields for fields in before}  # each side has compacted by itself
            assert all(by_offset.get(fields[0], fields) == fields for fields in copied)
        assert len(restored.topic("large").read()) == 100
        with restored.topic("orders", value=Order).consume(group="billing", follow=False) as orders:
            assert [record.value.id for record in orders] == list(range(60, 100))

    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "another-secret")
    with pytest.raises(ottla.Error, match="SignatureDoesNotMatch") as raised:
        ottla.Archive(archive).backups()
    assert "another-secret" not in str(raised.value)
