"""A secure cluster of an older build is upgraded under load, rolled back, upgraded again, and finalized.

`make test-upgrade` builds that commit, and passes its `ottla` as --against. The command line, the SQL worker and the
backups always have the version to which the nodes are moving.
"""

import contextlib
import json
import pathlib
import re
import subprocess
import sys
import time

import ottla
import suite
from harness import fetched
from harness.fleet import Fleet
from harness.node import reserved_port
from harness.programs import Program
from harness.routine_application import Application
from harness.secured import Credentials
from harness.waiting import eventually
from harness.writers import TIMEOUT_SECONDS
from upgraded_data import KINDS

PASSWORD = "the password of the admin"
RESTORED = ("ledger", "events", "counts", "orders", "spent", "people", "java-out", "c-out")


class UpgradedCluster(Fleet):
    """`tools` is the program that runs the commands."""

    def __init__(self, folder, program):
        (folder / "secret").write_text("a" * 32)
        (folder / "password").write_text(PASSWORD)
        settings = {
            "ottla.bootstrap.secret.file": folder / "secret",
            "ottla.admin.password.file": folder / "password",
            "default.replication.factor": 3,
            "min.insync.replicas": 2,
            "log.cleaner.backoff.ms": 200,
            "metadata.log.max.record.bytes.between.snapshots": 1 << 16,
        }
        super().__init__(folder, settings)
        self.folder, self.tools, secrets = folder, program, self[1].data / "ottla.secure"
        self.config = secrets / "admin.properties"
        self.credentials = Credentials("SCRAM-SHA-512", "admin", PASSWORD, secrets / "trust.pem")
        for node in self:
            node.program = program
            node.settings["ottla.schema.registry.listener"] = f"127.0.0.1:{reserved_port()}"

    def command(self, *words, config=None):
        return [self.tools, *words, "--bootstrap-server", self.address, "--command-config", config or self.config]

    def call(self, *words, input=None, config=None):
        command = self.command(*words, config=config)
        return subprocess.run(command, input=input, capture_output=True, text=True, timeout=TIMEOUT_SECONDS)

    def run(self, *words, **options):
        done = self.call(*words, **options)
        assert done.returncode == 0, f"{words}: {done.stdout}{done.stderr}"
        return done.stdout

    def create(self, topic, *settings, partitions=1):
        self.run("topic", "create", topic, f"--partitions={partitions}", *(f"--set={each}" for each in settings))

    def read(self, topic):
        return [json.loads(line) for line in self.run("consume", topic, "--json").splitlines()]

    def topic_settings(self, topic):
        rows = map(json.loads, self.run("config", "show", "topic", topic, "--all", "--json").splitlines())
        return {row["name"]: row["value"] for row in rows}

    def level(self):
        return json.loads(self.run("upgrade", "--json"))["finalizedFeatures"]["ottla.version"]


def compare_replicas(cluster):
    said = cluster.run("scrub")
    agreeing, replicated = re.search(r"The replicas agree in (\d+) of (\d+) replicated partitions\.\n", said).groups()
    assert agreeing == replicated and "not checked" not in said, said
    return f"the replicas agree in all {replicated} partitions"


def compare_restore(cluster, archive):
    def records(kafka, topic):
        return sorted((each.partition, each.offset, each.key, each.value) for each in kafka.topic(topic).read())

    cluster.run("backup", "verify", archive)
    with ottla.connect(config=cluster.config) as source, ottla.Cluster(restore=ottla.Archive(archive)) as restored:
        for topic in RESTORED:
            assert records(restored, topic) == records(source, topic), topic
    return f"{len(RESTORED)} topics of a backup that both versions have continued"


def test_no_call_fails_and_nothing_is_lost(confluent, jars, tmp_path):
    older, archive = pathlib.Path(suite.options.against), tmp_path / "archive"
    newer = tmp_path / "ottla"  # this environment has the connectors' libraries, but not the package's script
    newer.write_text(f'#!/bin/sh\nexec "{sys.executable}" -m ottla "$@"\n')
    newer.chmod(0o755)
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(contextlib.closing(UpgradedCluster(tmp_path, older))).start()
        cluster.create("settings")
        first_level, first_settings = cluster.level(), cluster.topic_settings("settings")
        for topic in ("java-in", "java-out", "c-in", "c-out"):
            cluster.create(topic, partitions=6)
        classes, credentials = fetched.get("java", again=False), cluster.credentials
        java = Program(tmp_path / "java.log", "Routine", cluster.address, classpath=[classes], credentials=credentials)
        stack.callback(java.process.kill)
        application = stack.enter_context(contextlib.closing(Application(confluent, cluster.address, credentials)))
        java.wait_until(
            "its first record", lambda: "runs" in java.output() and application.check() and application.received
        )
        kinds = [kind(cluster, stack) for kind in KINDS]

        def take_step(what):
            began = time.monotonic()
            for kind in kinds:
                kind.step()
            cluster.run("backup", archive)
            assert application.check() and java.process.poll() is None, java.output()[-3000:]
            print(f"{what}: {time.monotonic() - began:.0f} s", flush=True)

        take_step("the older cluster")
        for what, program in ("upgrade", newer), ("rollback", older), ("second upgrade", newer):
            cluster.tools = program
            for node in cluster:
                assert node.stop() == 0, node.log()[-3000:]
                node.program = program
                node.start().await_ready()
                take_step(f"{what} of node {node.id}")
            assert cluster.level() == first_level
            # The metadata log gets the settings that only the newer version has, and the older one must live with them.
            for name, value in cluster.topic_settings("settings").items():
                if value and (name not in first_settings or name == "retention.ms"):
                    cluster.run("config", "set", "topic", "settings", f"{name}={value}")
            cluster.run("produce", "settings", input="usable\n")
        cluster.run("upgrade", "finalize")
        take_step(f"level {first_level} is raised to {cluster.level()}")

        java.process.stdin.close()
        results = [application.finish()]
        assert java.process.wait(TIMEOUT_SECONDS) == 0, java.output()[-3000:]
        results += [re.search("^Java: .*", java.output(), re.M)[0], *(kind.check() for kind in kinds)]
        cluster.run("backup", archive)
        results += [compare_restore(cluster, archive), compare_replicas(cluster)]
        eventually(lambda: "Nothing is wrong" in cluster.call("cluster").stdout, lambda: cluster.call("cluster"))
        assert not [line for node in cluster for line in node.lines("level=error")]
        print(*results, sep="\n")
