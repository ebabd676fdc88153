"""Mirrors and backups between real clusters, through the package and so through the program."""

import contextlib
import dataclasses
import datetime
import http.server
import json
import pathlib
import re
import socket
import ssl
import subprocess
import threading
import time
import urllib.parse
import urllib.request

import http_proxy
import ottla
import pytest
from harness.raw_client import crc32c
from harness.waiting import times_out_with
from helpers import eventually
from ottla._common.c_library import PROGRAM


@dataclasses.dataclass
class Order:
    id: int


def fill(cluster):
    orders = cluster.create_topic("orders", 2, settings={"retention.ms": 86_400_000}, value=Order)
    orders.send_many([Order(number) for number in range(10)], key=lambda order: str(order.id))
    cluster.flush()
    cluster.admin.delete_records(orders, {0: 1})
    with cluster.transactional("till") as till:
        with contextlib.suppress(KeyError), till.transaction() as aborted:
            aborted.send("paid", b"aborted").result()
            raise KeyError
        with till.transaction() as committed:
            committed.send("paid", b"committed")
    cluster.admin.run("reset_offsets", {"group": "billing", "topic": "orders", "to": "3"})
    cluster.admin.run("reset_offsets", {"group": "workers", "topic": "paid", "to": "2", "share": True})
    cluster.group("workers").configure({"share.isolation.level": "read_committed"})


def content(cluster):
    def records(topic):
        return sorted((r.partition, r.offset, r.timestamp, r.key, repr(r.value)) for r in topic.read())

    return {
        "orders": records(cluster.topic("orders", value=Order)),
        "paid": records(cluster.topic("paid")),
        "groups": {name: cluster.group(name).offsets() for name in cluster.groups()},
        "subjects": cluster.subjects(),
        "isolation": cluster.group("workers").settings()["share.isolation.level"],
    }


@pytest.fixture
def source():
    with ottla.Cluster() as cluster:
        fill(cluster)
        yield cluster


@pytest.fixture
def target():
    with ottla.Cluster() as cluster:
        yield cluster


def test_a_mirror_between_secure_clusters_copies_all_and_shows_no_secret(tmp_path, caplog):
    with ottla.Cluster(secure=True) as source, ottla.Cluster(secure=True, nodes=3) as target:
        fill(source)
        source.admin.set_password("shop", "a-secret-of-the-shop")
        source.admin.create_acl("shop", "read", "topic", "orders")
        source.admin.change_quotas({"user": "shop"}, {"producer_byte_rate": 1000})
        secrets = [re.search(r'password="(.*?)"', each.config.read_text())[1] for each in (source, target)]
        mirror = ottla.Mirror(source, target, acls=True, quotas=True)
        with mirror.start() as copier:
            seen = pathlib.Path(f"/proc/{copier._process.pid}/cmdline")
            assert not seen.exists() or not any(secret in seen.read_text() for secret in secrets)
            eventually(lambda: [(each["state"], each["lag"]) for each in mirror.status()] == [("mirroring", 0)] * 2)
            with pytest.raises(ottla.Error, match="is a read-only mirror"):
                target.topic("paid").send(b"early").result()
            assert mirror.promote()["topics"] == ["orders", "paid"]
            copier.wait(30)
        assert content(target) == content(source)
        assert [each.value for each in target.topic("paid").read()] == [b"committed"]
        assert target.admin.list_acls() == source.admin.list_acls()
        assert target.admin.list_quotas() == source.admin.list_quotas()
        assert target.topic("paid").send(b"new").result().offset == 4
        assert mirror.verify()["differences"] == target.admin.list_mirrors() == []
        assert "Create these users with `ottla user add`: shop" in caplog.text

        ottla.Archive(tmp_path / "archive", acls=True).backup(source)
        assert (tmp_path / "archive").stat().st_mode & 0o077 == 0
        stored = b"".join(path.read_bytes() for path in tmp_path.rglob("*") if path.is_file())
        for secret in [*secrets, "a-secret-of-the-shop"]:
            assert secret not in caplog.text and secret.encode() not in stored


@pytest.mark.thorough
def test_the_documented_acls_suffice_and_an_append_needs_cluster_action_and_write():
    def connect_as_copier(cluster, acls):
        cluster.admin.set_password("copier", "a-password")
        for acl in acls:
            cluster.admin.create_acl("copier", *acl)
        jaas = 'username="copier" password="a-password";'
        return ottla.connect(config=cluster.config, settings={"sasl.jaas.config": jaas})

    of_source = [("read", "topic", "*"), ("describe-configs", "topic", "*"), ("describe", "group", "*")]
    of_source += [("describe-configs", "group", "*")]
    of_target = [(each, "topic", "*") for each in ("create", "read", "alter", "alter-configs")]
    of_target += [("read", "group", "*"), ("alter-configs", "group", "*"), ("alter-configs", "cluster")]
    of_append = [("write", "topic", "*"), ("cluster-action", "cluster")]
    with ottla.Cluster(secure=True) as source, ottla.Cluster(secure=True) as target:
        fill(source)
        with connect_as_copier(source, of_source) as reader, connect_as_copier(target, of_target) as writer:
            mirror = ottla.Mirror(reader, writer)
            for acl in of_append:
                target.admin.create_acl("copier", *acl)
                with mirror.start():
                    times_out_with("cannot append to the target", lambda seconds: mirror.promote(timeout=seconds))
                assert len(target.topic("paid").read()) == 0
                target.admin.delete_acl("copier", *acl)
            for acl in of_append:
                target.admin.create_acl("copier", *acl)
            mirror.promote()
        assert content(target) == content(source)


def test_a_mirror_follows_new_topics_partitions_and_settings(source, target):
    with ottla.Mirror(source, target, topics="orders|late", exclude=["paid"]).start():
        assert target.topics() == ["orders"]
        source.alter_topic("orders", partitions=3)
        source.admin.change_settings("topic", "orders", {"retention.ms": 5_000_000})
        source.topic("late").send(b"tea").result()
        eventually(lambda: target.topics() == ["late", "orders"] and len(target.topic("late").read()) == 1)
        eventually(lambda: len(target.topic("orders").partitions()) == 3)
        eventually(lambda: "5000000" in [each["value"] for each in target.admin.describe_settings("topic", "orders")])


def test_a_failover_needs_no_source_and_aborts_what_is_open(source, target):
    mirror = ottla.Mirror(source, target)
    with source.transactional("open") as till, mirror.start(), till.transaction() as transaction:
        transaction.send("paid", b"open").result()
        eventually(lambda: any(each["partitionsWithOpenTransactions"] for each in mirror.status()))
        times_out_with("paid-0 has an open transaction", lambda seconds: mirror.promote(timeout=seconds))
        assert ottla.Mirror("127.0.0.1:1", target).failover()["abortedTransactions"] == {"paid": 1}
    target.topic("paid").send(b"new").result()
    assert [each.value for each in target.topic("paid").read()] == [b"committed", b"new"]


def test_a_backup_keeps_a_group_and_a_topic_that_it_may_no_longer_describe(target, tmp_path, caplog):
    with ottla.Cluster(secure=True) as source:
        fill(source)
        config = tmp_path / "copier.properties"
        add = [PROGRAM, "user", "add", "copier", "--file", "-", "--command-config", source.config]
        config.write_bytes(subprocess.run(add, capture_output=True, check=True).stdout)
        for resource in ("topic", "group"):
            source.admin.create_acl("copier", "all", resource, "*")
        archive = ottla.Archive(tmp_path / "archive", schemas=False)
        with ottla.connect(config=config) as copier:
            archive.backup(copier)
            for resource in (("group", "billing"), ("topic", "paid")):
                deny = [PROGRAM, "acl", "deny", "copier", "describe", *resource, "--command-config", source.config]
                subprocess.run(deny, capture_output=True, check=True)
            with pytest.raises(ottla.Error, match="the backup was written, but has the problems"):
                archive.backup(copier)
        assert "group billing keeps the offsets" in caplog.text and "topic paid keeps the records" in caplog.text
        assert "has a problem" in archive.verify()["errors"][0]
        with pytest.raises(ottla.Error, match="--salvage restores what is intact, and --until"):
            archive.restore(target)
        archive.restore(target, salvage=True)
        assert len(target.topic("paid").read()) == len(source.topic("paid").read()) > 0
        assert target.group("billing").offsets() == source.group("billing").offsets() != {}


@pytest.mark.thorough
def test_a_topic_of_the_target_is_never_touched(source, target, tmp_path):
    target.topic("paid").send(b"own").result()
    with pytest.raises(ottla.TopicExistsError, match="already has paid"):
        ottla.Mirror(source, target, topics="paid").start()
    with pytest.raises(ottla.Error, match="are the same cluster"):
        ottla.Mirror(target, target).start()
    ottla.Archive(tmp_path).backup(source)
    with pytest.raises(ottla.TopicExistsError, match="never overwrites"):
        ottla.Archive(tmp_path).restore(target)
    assert (target.topics(), target.subjects()) == (["paid"], [])
    assert ottla.Mirror(source, target, topics="paid").verify()["differences"] != []


def test_a_cluster_starts_from_a_backup_and_returns_to_it_at_a_reset(source, tmp_path):
    archive = ottla.Archive(tmp_path)
    first = archive.backup(source)
    expected = content(source)
    assert archive.backup(source, keep="1d")["addedBytes"] == 0 < first["addedBytes"]
    assert archive.backups()[0] == first and archive.verify()["errors"] == []
    with ottla.Cluster(restore=tmp_path, topics=["orders", "other"]) as restored:
        assert content(restored) == expected
        restored.topic("paid").send(b"of a test")
        restored.reset()
        assert content(restored) == expected


def test_a_restore_goes_back_to_before_a_mistake(source, target, tmp_path):
    archive = ottla.Archive(tmp_path)
    archive.backup(source)
    source.topic("paid").send(b"before").result()
    expected = content(source)
    time.sleep(0.01)
    moment = datetime.datetime.now()
    time.sleep(0.01)
    source.topic("paid").send(b"after").result()
    source.subject("orders-value").delete(permanent=True)
    source.delete_topic("orders")
    archive.backup(source)
    assert archive.restore(target, until=moment)["retentionMs"]["orders"] == 86_400_000
    assert content(target) == expected


def test_an_unfinished_restore_does_not_choose_the_moment_of_another(source, target, tmp_path):
    ottla.Archive(tmp_path / "first", topics="orders").backup(source)
    next((tmp_path / "first/objects").iterdir()).unlink()
    with pytest.raises(ottla.Error, match="is missing"):
        ottla.Archive(tmp_path / "first").restore(target)
    source.topic("later").send(b"tea")
    ottla.Archive(tmp_path / "second", topics="later").backup(source)
    assert ottla.Archive(tmp_path / "second").restore(target)["records"] == 1


@pytest.mark.slow
def test_schemas_that_cannot_be_copied_show_in_the_status(source, target):
    target.subject("other-value").register('"string"')
    mirror = ottla.Mirror(source, target)
    with mirror.start():
        eventually(lambda: "cannot copy schemas" in (mirror.status()[0]["problem"] or ""))


def test_a_deleted_topic_is_restored_into_its_cluster_whose_registry_stays_as_it_is(source, tmp_path):
    expected = content(source)
    source.subject("orders-value").set_compatibility("FULL")
    ottla.Archive(tmp_path).backup(source)
    source.subject("orders-value").set_compatibility("NONE")
    source.delete_topic("orders")
    ottla.Archive(tmp_path).backup(source)
    ottla.Archive(tmp_path, topics="orders").restore(source)
    assert content(source) == expected and source.subject("orders-value").compatibility() == "NONE"
    assert source.subject("new").register(record_schema("new")).id == 2


def record_schema(field):
    return json.dumps({"type": "record", "name": "R", "fields": [{"name": field, "type": "int", "default": 0}]})


@pytest.mark.thorough
def test_each_side_of_a_move_has_its_own_schema_ids(source, target):
    ottla.Mirror(source, target).start().close()
    ottla.Mirror(source, target, topics="paid").promote()
    refund = target.subject("shared").register(record_schema("refund"))
    price = source.subject("shared").register(record_schema("price"))
    assert (price.id, refund.id) == (2, 1_000_001)
    warnings = ottla.Mirror(source, target).promote()["warnings"]
    [warning] = [text for text in warnings if "whose mirror is still empty" not in text]
    assert "copied as a deleted version, so that its id 2 still resolves" in warning
    assert target.subject("shared").schema().id == refund.id
    with urllib.request.urlopen(f"{target.schema_registry_url}/schemas/ids/2") as page:
        assert b"price" in page.read()
    assert ottla.Mirror(source, target).verify()["differences"] == []
    with ottla.Cluster() as third:
        ottla.Mirror(target, third).start().close()
        ottla.Mirror(target, third).promote()
        assert third.subject("new").register(record_schema("new")).id == 2_000_001


def test_clusters_that_mirror_each_other_keep_their_own_schema_ids(source, target):
    target.topic("back").send(b"tea").result()
    with ottla.Mirror(source, target, topics="orders").start():
        eventually(lambda: "orders-value" in target.subjects())
    with ottla.Mirror(target, source, topics="back").start():
        first = target.subject("first").register(record_schema("first"))
        ottla.Mirror(target, source, topics="back").promote()
    second = source.subject("second").register(record_schema("second"))
    ottla.Mirror(source, target, topics="orders").promote()
    third = target.subject("third").register(record_schema("third"))
    fourth = source.subject("fourth").register(record_schema("fourth"))
    assert len({each.id for each in (first, second, third, fourth)}) == 4


def test_verify_finds_an_id_that_names_two_schemas(source, target):
    target.subject("other-value").register('"string"')
    ottla.Mirror(source, target, schemas=False).start().close()
    [difference] = ottla.Mirror(source, target).verify()["differences"]
    assert (
        difference == "schema 1 of subject orders-value is a different schema at the target, under subject other-value"
    )


def test_a_deleted_topic_keeps_its_schema(source, target, tmp_path):
    expected = content(source)["orders"]
    ottla.Archive(tmp_path).backup(source)
    source.subject("paid-value").register('"bytes"')
    source.subject("orders-value").delete(permanent=True)
    source.delete_topic("orders")
    for _ in range(2):
        ottla.Archive(tmp_path).backup(source)
    ottla.Archive(tmp_path, topics="orders|paid").restore(target)
    assert content(target)["orders"] == expected


def test_a_batch_above_a_lowered_segment_size_is_restored_and_replicated(tmp_path):
    with ottla.Cluster() as source, ottla.Cluster(nodes=3) as target:
        source.create_topic("large", 1, settings={"max.message.bytes": 3 << 20})
        with ottla.connect(source.bootstrap_servers, settings={"max.request.size": 3 << 20}) as producer:
            producer.topic("large").send(bytes(2 << 20)).result()
        source.admin.change_settings("topic", "large", {"segment.bytes": 1 << 20})
        ottla.Archive(tmp_path).backup(source)
        ottla.Archive(tmp_path).restore(target, replication_factor=3)
        assert [len(each.value) for each in target.topic("large").read()] == [2 << 20]
        assert len(target.topic("large").partitions()[0].isr) == 3


def test_a_restore_ends_by_naming_what_it_has_left_out_or_changed(target, tmp_path):
    with ottla.Cluster(secure=True, nodes=3) as source:
        source.create_topic("orders", 1, replication_factor=3, settings={"min.insync.replicas": 2})
        source.admin.create_acl("shop", "read", "topic", "orders")
        ottla.Archive(tmp_path).backup(source)
    words = [PROGRAM, "restore", tmp_path, "--bootstrap-server", target.bootstrap_servers]
    output = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=True).stdout
    ending = output.partition("ottla: ")[2]
    assert (
        "left out 1 ACL; use --acls to copy ACLs" in ending and "orders (1 of 3)" in ending and "Restored" not in ending
    )
    settings = {each["name"]: each["value"] for each in target.admin.describe_settings("topic", "orders")}
    assert settings["min.insync.replicas"] == "2"
    with ottla.Cluster(secure=True) as secure:
        ottla.Archive(tmp_path, exclude=".*", acls=True).restore(secure)
        assert len(secure.admin.list_acls()) == 1


@pytest.mark.parametrize("nodes", [1, 3])
def test_a_second_founding_restores_from_the_archive_of_the_first_but_adds_nothing_to_it(tmp_path, nodes):
    archive, fixed = ottla.Archive(tmp_path / "first"), {"ottla.cluster.id": "AAECAwQFBgcICQoLDA0ODw"}
    with ottla.Cluster(nodes=nodes, settings=fixed) as first:
        first.create_topic("orders", 1, value=Order).send(Order(1)).result()
        backups = [archive.backup(first)]
    with ottla.Cluster(nodes=nodes, settings=fixed) as second:
        ottla.Archive(tmp_path / "first", topics="orders").restore(second)
        # The first cluster may have given the next ids to other schemas.
        assert second.subject("new").register(record_schema("new")).id > 1_000_000
        with pytest.raises(ottla.Error, match="this is another cluster with the same id"):
            archive.backup(second, keep="1h")
        with pytest.raises(ottla.Error, match="this is another cluster with the same id"):
            archive.follow(second, keep="1h").wait(60)
        assert archive.backups() == backups
        assert ottla.Archive(tmp_path / "second").backup(second)["offsets"] == 1


def test_a_user_who_sees_no_topic_makes_no_backup(tmp_path):
    with ottla.Cluster(secure=True) as source:
        fill(source)
        source.admin.set_password("blind", "a-password")
        jaas = {"sasl.jaas.config": 'username="blind" password="a-password";'}
        with ottla.connect(config=source.config, settings=jaas) as blind, pytest.raises(ottla.Error, match="no topic"):
            ottla.Archive(tmp_path).backup(blind)
    assert ottla.Archive(tmp_path).backups() == []


@pytest.mark.parametrize(
    "kind, old, new, error",
    [
        ("state", b'"86400000"', b'"tomorrow"', "retention.ms"),
        ("state", b'3,""]', b'3,"' + b"x" * 5000 + b'"]', "group billing"),
        ("schemas", b"long", b"lung", "cannot restore the schemas"),
    ],
    ids=["a setting", "a group", "a schema"],
)
def test_verify_finds_what_a_cluster_would_refuse(source, tmp_path, kind, old, new, error):
    ottla.Archive(tmp_path).backup(source)
    [path] = (tmp_path / "manifests").iterdir()
    manifest = json.loads(path.read_text())
    file = tmp_path / manifest[kind]["key"]
    file.write_bytes(changed := file.read_bytes().replace(old, new))
    manifest[kind] |= {"size": len(changed), "crc32c": crc32c(changed)}
    path.write_text(json.dumps(manifest))
    [found] = ottla.Archive(tmp_path).verify()["errors"]
    assert error in found


def test_a_damaged_manifest_hides_no_backup_and_a_salvage_lists_what_is_lost(source, target, tmp_path):
    archive = ottla.Archive(tmp_path)
    for value in (b"lost", b"kept", b"not listed"):
        source.topic("paid").send(value).result()
        archive.backup(source)
    max((tmp_path / "manifests").iterdir()).write_text("{")
    min((tmp_path / "objects").glob("*paid*")).unlink()
    assert [each["complete"] for each in archive.backups()] == [True, True, False]
    assert archive.restore(target, salvage=True)["lost"] == [{"topic": "paid", "partition": 0, "first": 0, "end": 5}]
    assert [(each.offset, each.value) for each in target.topic("paid").read()] == [(5, b"kept")]


@pytest.mark.parametrize("folder", ["objects", "metadata", "manifests"])
def test_damage_is_an_error_that_names_the_file(source, target, tmp_path, folder):
    ottla.Archive(tmp_path).backup(source)
    for copy in tmp_path.glob("metadata/*.copy"):
        copy.unlink()
    for file in sorted((tmp_path / folder).iterdir()):
        intact = file.read_bytes()
        file.write_bytes(intact[:-2])
        assert file.name in ottla.Archive(tmp_path).verify()["errors"][0]
        with pytest.raises(ottla.Error, match=re.escape(file.name)):
            ottla.Archive(tmp_path).restore(target)
        file.write_bytes(intact)
    ottla.Archive(tmp_path).restore(target)  # it continues the failed ones
    assert content(target) == content(source)


def test_continuous_backups_have_metrics_and_end_at_a_signal(source, tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    words = ["backup", tmp_path, "--follow", "--interval", "200ms", "--metrics", address]
    with subprocess.Popen([PROGRAM, *words, "--bootstrap", source.bootstrap_servers], stdout=subprocess.PIPE) as backup:
        assert b"2 topics, 13 offsets, 2 groups" in backup.stdout.readline() and backup.stdout.readline()
        with urllib.request.urlopen(f"http://{address}/metrics") as page:
            metrics = dict(line.split() for line in page.read().decode().splitlines() if line[0] != "#")
        backup.terminate()
        backup.stdout.read()
    assert backup.returncode == 0
    assert float(metrics["ottla_backups_total"]) >= 2 and float(metrics["ottla_backup_interval_seconds"]) == 0.2


def test_the_throttle_limits_the_rate(target, tmp_path):
    for _ in range(20):
        target.topic("large").send(bytes(50_000)).result()
    began = time.monotonic()
    assert ottla.Archive(tmp_path, throttle=500_000).backup(target)["addedBytes"] > 1_000_000
    assert time.monotonic() - began > 1.2


def test_a_copier_ends_with_its_parent(script, source, tmp_path):
    child = script(f"""
        import os, ottla
        print(ottla.Archive({str(tmp_path)!r}).follow({source.bootstrap_servers!r})._process.pid, flush=True)
        os._exit(0)
    """)
    pid = child.process.stdout.readline().strip()
    eventually(lambda: subprocess.run(["ps", "-ostat=", "-p", pid], capture_output=True).stdout[:1] in (b"", b"Z"))
    child.process.communicate()


@pytest.mark.parametrize(
    "call, error, text",
    [
        (lambda kafka, path: ottla.Mirror(7, kafka).start(), TypeError, "source: expects a Cluster"),
        (lambda kafka, path: ottla.Mirror("nowhere", kafka).start(), ottla.Error, "expects host:port"),
        (
            lambda kafka, path: ottla.Mirror(kafka, kafka, topics="*").status(),
            ottla.Error,
            "not a valid regular expression",
        ),
        (lambda kafka, path: ottla.Mirror(kafka, kafka, topics=[]), ValueError, "at least one"),
        (lambda kafka, path: ottla.Mirror(kafka, kafka).promote(), ottla.Error, "no mirror topics"),
        (lambda kafka, path: ottla.Mirror(kafka, kafka).promote(quiet=0), ValueError, "quiet: expects .* above zero"),
        (lambda kafka, path: ottla.Mirror(kafka, kafka).promote(timeout=-1), ValueError, "timeout: expects"),
        (lambda kafka, path: ottla.Archive(path).backup(kafka, keep=float("inf")), ValueError, "keep: expects"),
        (lambda kafka, path: ottla.Archive(path).backup(kafka, keep="a month"), ottla.Error, "such as 30s"),
        (lambda kafka, path: ottla.Archive(path).restore(kafka), ottla.Error, "there is no backup"),
        (lambda kafka, path: ottla.Archive(path).restore(kafka, until=5), TypeError, "until: expects"),
        (lambda kafka, path: ottla.Archive("gs://bucket").backups(), ottla.Error, "a directory, or s3://"),
        (lambda kafka, path: ottla.Archive("s3://key:secret@bucket").backups(), ottla.Error, "AWS_. variables"),
        (lambda kafka, path: ottla.Cluster(restore=path / "missing"), ottla.Error, "there is no archive at"),
    ],
)
def test_bad_input_is_named(target, tmp_path, call, error, text):
    with pytest.raises(error, match=text) as raised:
        call(target, tmp_path)
    assert "secret@" not in str(raised.value)


class Aws(http.server.BaseHTTPRequestHandler):
    """S3, STS, the agent of a container, and the metadata service.

    It checks no signature; `make stress-s3` runs real stores.
    """

    protocol_version = "HTTP/1.1"
    wbufsize = -1
    log_message = staticmethod(lambda *_: None)

    def respond(self):
        body, url = self.rfile.read(int(self.headers.get("content-length", 0))), urllib.parse.urlsplit(self.path)
        status, text = self.outcome(url.path, dict(urllib.parse.parse_qsl(url.query)), body)
        self.send_response(status)
        self.send_header("content-length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_GET = do_PUT = do_POST = respond

    def outcome(self, path, query, body):
        files = self.server.files
        if self.command == "POST":
            assert b"WebIdentityToken=of-the-pod" in body
            return (
                200,
                b"<AccessKeyId>sts</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>",
            )
        if path == "/of-the-container":
            assert self.headers["authorization"] == "of-the-pod"
            return 200, json.dumps({"AccessKeyId": "container", "SecretAccessKey": "s", "Token": "t"}).encode()
        if path.startswith("/latest/"):
            role = json.dumps({"AccessKeyId": "instance", "SecretAccessKey": "s", "Token": "t"}).encode()
            return 200, role if path.endswith("/role") else b"role"
        self.server.keys.append(re.search(r"Credential=(\w+)", self.headers["authorization"])[1])
        if len(self.server.keys) == 3:
            return 503, b"<Error><Code>SlowDown</Code></Error>"
        if self.command == "PUT":
            files[path.removeprefix("/bucket/")] = body
            return 200, b""
        if "prefix" not in query:
            return 200, files[path.removeprefix("/bucket/")]
        keys = [key for key in sorted(files) if key.startswith(query["prefix"]) and key > query.get("start-after", "")]
        return 200, f"<ListBucketResult>{''.join(f'<Key>{key}</Key>' for key in keys)}</ListBucketResult>".encode()


@pytest.mark.parametrize("key", ["variable", "shared", "sts", "container", "instance"])
@pytest.mark.thorough
def test_the_credentials_for_s3_come_from_where_aws_has_them(source, tmp_path, monkeypatch, key):
    (tmp_path / "token").write_text("of-the-pod\n")
    (tmp_path / "credentials").write_text("[other]\naws_access_key_id = shared\naws_secret_access_key = s\n")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Aws) as server:
        server.files, server.keys = {}, []
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}"
        own = {
            "variable": {"AWS_ACCESS_KEY_ID": "variable", "AWS_SECRET_ACCESS_KEY": "s"},
            "shared": {"AWS_SHARED_CREDENTIALS_FILE": tmp_path / "credentials", "AWS_PROFILE": "other"},
            "sts": {"AWS_WEB_IDENTITY_TOKEN_FILE": tmp_path / "token", "AWS_ROLE_ARN": "arn:role"},
            "container": {
                "AWS_CONTAINER_CREDENTIALS_FULL_URI": f"{url}/of-the-container",
                "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": tmp_path / "token",
            },
            "instance": {"AWS_EC2_METADATA_SERVICE_ENDPOINT": url},
        }
        for name, value in {"HOME": tmp_path, "AWS_ACCESS_KEY_ID": "", "AWS_ENDPOINT_URL": url, **own[key]}.items():
            monkeypatch.setenv(name, str(value))
        ottla.Archive("s3://bucket/prod").backup(source)
        with ottla.Cluster(restore="s3://bucket/prod") as restored:
            assert content(restored) == content(source)
        server.shutdown()
    assert set(server.keys) == {key}


@pytest.mark.parametrize("scheme, method", [("http", "GET"), ("https", "CONNECT")])
def test_s3_is_reached_by_the_proxy_that_the_environment_names(source, tmp_path, monkeypatch, scheme, method):
    pem = tmp_path / "s3.pem"
    key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-keyout", pem, "-out", pem]
    names = ["-subj", "/CN=s3", "-addext", "subjectAltName=DNS:s3.invalid"]
    subprocess.run(["openssl", "req", "-x509", *key, *names], check=True, capture_output=True)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Aws) as server, http_proxy.running() as proxy:
        server.files, server.keys = {}, []
        if scheme == "https":
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(pem)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        variables = {"AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "s", "AWS_CA_BUNDLE": pem, "no_proxy": "other"}
        variables |= {"AWS_ENDPOINT_URL": f"{scheme}://s3.invalid:{server.server_port}", f"{scheme}_proxy": proxy.url}
        for name, value in variables.items():
            monkeypatch.setenv(name, str(value))
        ottla.Archive("s3://bucket").backup(source)
        assert ottla.Archive("s3://bucket").verify()["errors"] == []
        server.shutdown()
    assert (method, "s3.invalid", True) in proxy.seen
