"""Sends a broker every case of authorization_cases.py as every principal.

`python authorization.py` records Apache Kafka's responses anew.
"""

import collections
import contextlib
import itertools
import pathlib
import re
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).parents[2]))  # for the harness, when this file runs as a script
from authorization_cases import CASES
from authorization_fixture import PREFIX, Admin, Fixture, acl, credential
from harness import fetched
from harness.apache import ApacheKafka
from harness.node import reserved_port
from harness.protocol import ERRORS, SERVED, Connection, decode, encode

RECORDING = pathlib.Path(__file__).parent / "testdata/authorization.txt"
OPERATIONS = (
    "unknown any all read write create delete alter describe cluster_action describe_configs alter_configs "
    "idempotent_write create_tokens describe_tokens two_phase_commit"
).split()
KINDS = {"topic": 2, "group": 3, "cluster": 4, "transaction": 5}
PERMISSIONS = {
    "topic": "read write create delete alter describe describe_configs alter_configs",
    "group": "read delete describe describe_configs alter_configs",
    "transaction": "write describe two_phase_commit",
    "cluster": "create delete alter describe cluster_action describe_configs alter_configs idempotent_write",
}
# A user's name lists its permissions. An ACL denies what follows "not_".
USERS = [
    "none",
    *(f"{kind}.{operation}" for kind, operations in PERMISSIONS.items() for operation in [*operations.split(), "all"]),
    "topic.describe+topic.create",
    "topic.describe+cluster.create",
    "topic.create+topic.describe_configs",
    "topic.all+topic.not_describe",
    "group.read+topic.read",
    "group.read+topic.describe",
    "group.describe+topic.describe",
    "group.delete+topic.read",
    "transaction.write+topic.write",
    "transaction.write+group.read",
    "transaction.write+group.read+topic.read",
    "transaction.describe+topic.describe",
    "super",
]
UNAUTHENTICATED = ["unauthenticated", "wrong-password"]
PRINCIPALS = UNAUTHENTICATED + USERS
SETTINGS = {
    "node.id": 1,
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS;User:super",
    "sasl.enabled.mechanisms": "SCRAM-SHA-256",
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
}
# These members carry what a refusal must hold back. A summary says whether they are filled.
CONTENTS = set(
    "records acquired_records members configs acls matching_acls credential_infos replica_nodes current_voters "
    "log_dir".split()
)
POSITIONS = set("offset base_offset start_offset high_watermark end_offset low_watermark committed_offset".split())
# The recorded Kafka lacks these APIs. Each is compared with a case that needs the same permissions.
NEWER_THAN_KAFKA = {
    "UnregisterController": "UnregisterBroker",
    "StreamsGroupTopologyDescriptionUpdate": "ShareAcknowledge without a session",
}
CHANGES_METADATA = re.compile("Metadata that|(Create|Delete)(Topics|Acls|Partitions)|(Incremental)?Alter")


def summary(message, words):
    """The errors, names and authorized operations of a response. The order of its lists does not count."""
    output, inner = [], []
    for name, value in message.items():
        if name.endswith("error_code"):
            output += [ERRORS[value]] if value else []
        elif name.endswith("authorized_operations"):
            output += (
                ["may=" + ",".join(word for bit, word in enumerate(OPERATIONS) if value >> bit & 1)]
                if value >= 0
                else []
            )
        elif name in CONTENTS and value or name in POSITIONS and value > 0:
            output.append(name)
        elif name == "old_style_offsets" and value:
            output.append("offset")
        elif isinstance(value, (str, bytes)) and value in words:
            output.append(words[value])
        if name not in ("brokers", "configs") and isinstance(value, (list, dict)):
            items = [item for item in (value if isinstance(value, list) else [value]) if isinstance(item, dict)]
            if name == "topics":  # a list of all topics has those of other fixtures
                items = [item for item in items if not item.get("name") or item["name"] in words]
            inner += sorted(f"({text})" for item in items if (text := summary(item, words)))
    return " ".join(output + inner)


def changes(before, after, words):
    def tell(fact):
        if fact.endswith("-end"):
            return f"{fact}{after[fact][0] - before[fact][0]:+}"
        return f"{fact}=" + ",".join(sorted(str(words.get(value, value)) for value in after[fact]))

    return "".join(f" => {tell(fact)}" for fact in after if after[fact] != before[fact])


class Prober:
    """Everybody is a super user at `address`, and must authenticate at `sasl_address`."""

    def __init__(self, address, sasl_address, is_kafka=False):
        self.admin, self.sasl_address, self.is_kafka = Admin(Connection(address)), sasl_address, is_kafka
        self.admin.do("AlterUserScramCredentials", 0, upsertions=[credential(user) for user in USERS])
        acls = [
            acl(
                user,
                KINDS[kind],
                "kafka-cluster" if kind == "cluster" else PREFIX,
                OPERATIONS.index(operation),
                kind != "cluster",
                denied,
            )
            for user in USERS
            for kind, denied, operation in re.findall(r"(\w+)\.(not_)?(\w+)", user)
        ]
        self.admin.do("CreateAcls", 3, creations=acls)
        for _ in range(2):  # Kafka applies the settings of one batch before its ACLs
            self.admin.await_metadata()
        self.connections = {}
        self.listed = {
            api["api_key"]: range(api["min_version"], api["max_version"] + 1)
            for api in self.admin.do("ApiVersions", 0)["api_keys"]
        }

    def close(self):
        for connection in self.admin.connection, *self.connections.values():
            connection.close()

    def versions(self, case):
        """Brokers list more versions of Produce than they take, and may not list the APIs of telemetry."""
        return [
            version
            for version in self.listed.get(SERVED[case.api], [0])
            if version in case.versions and (case.api != "Produce" or version >= 3)
        ]

    def exchange(self, who, frame):
        if who not in self.connections:
            connection = self.connections[who] = Connection(self.sasl_address)
            if who == "wrong-password":
                assert ERRORS[connection.authenticate("super", "guess")] == "SASL_AUTHENTICATION_FAILED"
            elif who != "unauthenticated":
                assert connection.authenticate(who, "secret") == 0
        response = self.connections[who].exchange(frame)
        if not response or who in UNAUTHENTICATED:
            self.connections.pop(who).close()
        return response

    def call(self, case, version):
        """Principal -> the response and what has changed. A fixture serves until somebody changes it."""
        result, fixture = {}, None
        for who in PRINCIPALS:
            if fixture is None:
                fixture = Fixture(self.admin, case.variant)
                frame = encode(case.api, version, case.make(fixture))
                before = fixture.state()
            response = self.exchange(who, frame)
            output = summary(decode(case.api, version, response), fixture.words) or "ok" if response else "closed"
            if self.is_kafka and response and output != result.get("none") and CHANGES_METADATA.match(case.title):
                self.admin.await_metadata()
            changed = changes(before, fixture.state(), fixture.words)
            result[who] = output + changed
            if changed or "MEMBER_ID_REQUIRED" in output or "acquired_records" in output:
                fixture = None
        return result


def write_case(title, by_version):
    text = ""
    for result, versions in itertools.groupby(by_version, by_version.get):
        versions = list(versions)
        text += f"\n{title}, versions {versions[0]}-{versions[-1]}\n"
        for place, (output, _) in enumerate(collections.Counter(result.values()).most_common()):
            text += f"  {' '.join(who for who in result if result[who] == output) if place else '*'}: {output}\n"
    return text


def read_recording():
    """Title -> version -> principal -> response."""
    cases = collections.defaultdict(dict)
    for title, first, last, lines in re.findall(
        r"^(.*), versions (\d+)-(\d+)\n((?:  .*\n)+)", RECORDING.read_text(), re.M
    ):
        result = {who: output for names, output in re.findall(r"  (.*?): (.*)", lines) for who in names.split()}
        for version in range(int(first), int(last) + 1):
            cases[title][version] = {who: result.get(who, result["*"]) for who in PRINCIPALS}
    return {**cases, **{api: cases[title] for api, title in NEWER_THAN_KAFKA.items()}}


def secured_kafka(jars, folder, sasl_address):
    own = {
        "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config": (
            "org.apache.kafka.common.security.scram.ScramLoginModule required;"
        ),
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
        "connection.failed.authentication.delay.ms": 0,
        "controller.quorum.append.linger.ms": 0,
        "log.index.size.max.bytes": 65536,
    }
    kafka = ApacheKafka(jars, folder, {**SETTINGS, **own})
    kafka.settings["listeners"] += f",SASL_PLAINTEXT://{sasl_address}"
    return kafka


def record(jars):
    sasl_address = f"127.0.0.1:{reserved_port()}"
    release = next(jars.glob("kafka-clients-*.jar")).stem.rpartition("-")[2]
    with tempfile.TemporaryDirectory() as folder, secured_kafka(jars, pathlib.Path(folder), sasl_address) as address:
        with (
            contextlib.closing(Prober(address, sasl_address, is_kafka=True)) as prober,
            RECORDING.open("w", buffering=1) as out,
        ):
            out.write(
                f"# What Apache Kafka {release} returns to each principal. "
                "`python authorization.py` writes this file.\n"
            )
            out.write(
                "# A user's name lists its permissions, and * stands for all others. "
                "What the request has changed follows =>.\n"
            )
            for case in CASES:
                if case.api in NEWER_THAN_KAFKA:
                    continue
                out.write(
                    write_case(case.title, {version: prober.call(case, version) for version in prober.versions(case)})
                )


if __name__ == "__main__":
    record(fetched.get("tools", again=False))
