"""Asks a broker every case of authorization_cases.py as every principal. `python authorization.py` records Apache Kafka's answers anew."""

import collections
import contextlib
import itertools
import pathlib
import re
import tempfile

import fetched
from apache import ApacheKafka
from node import lasting_port
from protocol import ERRORS, SERVED, Connection, decode, encode
from rights_cases import CASES
from rights_scene import PREFIX, Admin, Scene, credential, rule

RECORDING = pathlib.Path(__file__).parent / "testdata/rights.txt"
OPERATIONS = "unknown any all read write create delete alter describe cluster_action describe_configs alter_configs idempotent_write create_tokens describe_tokens two_phase_commit".split()
KINDS = {"topic": 2, "group": 3, "cluster": 4, "transaction": 5}
RIGHTS = {
    "topic": "read write create delete alter describe describe_configs alter_configs",
    "group": "read delete describe describe_configs alter_configs",
    "transaction": "write describe two_phase_commit",
    "cluster": "create delete alter describe cluster_action describe_configs alter_configs idempotent_write",
}
# A user's name lists its rights. A rule denies what follows "not_".
USERS = [
    "none",
    *(f"{kind}.{operation}" for kind, operations in RIGHTS.items() for operation in [*operations.split(), "all"]),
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
STRANGERS = ["no-login", "wrong-password"]
PRINCIPALS = STRANGERS + USERS
SETTINGS = {
    "node.id": 1,
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS;User:super",
    "sasl.enabled.mechanisms": "SCRAM-SHA-256",
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
}
# These members carry what a refusal must hold back. A summary says whether they are filled.
CONTENTS = set("records members configs acls matching_acls credential_infos replica_nodes current_voters log_dir".split())
POSITIONS = set("offset base_offset high_watermark end_offset low_watermark committed_offset".split())
CHANGES_METADATA = re.compile("Metadata that|(Create|Delete)(Topics|Acls|Partitions)|(Incremental)?Alter")


def summary(message, words):
    """The errors, names and authorized operations of an answer. The order of its lists does not count."""
    said, inner = [], []
    for name, value in message.items():
        if name.endswith("error_code"):
            said += [ERRORS[value]] if value else []
        elif name.endswith("authorized_operations"):
            said += ["may=" + ",".join(word for bit, word in enumerate(OPERATIONS) if value >> bit & 1)] if value >= 0 else []
        elif name in CONTENTS and value or name in POSITIONS and value > 0:
            said.append(name)
        elif name == "old_style_offsets" and value:
            said.append("offset")
        elif isinstance(value, (str, bytes)) and value in words:
            said.append(words[value])
        if name not in ("brokers", "configs") and isinstance(value, (list, dict)):
            items = [item for item in (value if isinstance(value, list) else [value]) if isinstance(item, dict)]
            if name == "topics":  # a list of all topics has those of other scenes
                items = [item for item in items if not item.get("name") or item["name"] in words]
            inner += sorted(f"({text})" for item in items if (text := summary(item, words)))
    return " ".join(said + inner)


def changes(before, after, words):
    def tell(fact):
        if fact.endswith("-end"):
            return f"{fact}{after[fact][0] - before[fact][0]:+}"
        return f"{fact}=" + ",".join(sorted(str(words.get(value, value)) for value in after[fact]))

    return "".join(f" => {tell(fact)}" for fact in after if after[fact] != before[fact])


class Examiner:
    """Everybody is a super user at `address`, and must log in at `entrance`."""

    def __init__(self, address, entrance, is_kafka=False):
        self.admin, self.entrance, self.is_kafka = Admin(Connection(address)), entrance, is_kafka
        self.admin.do("AlterUserScramCredentials", 0, upsertions=[credential(user) for user in USERS])
        rules = [
            rule(user, KINDS[kind], "kafka-cluster" if kind == "cluster" else PREFIX, OPERATIONS.index(operation), kind != "cluster", denied)
            for user in USERS
            for kind, denied, operation in re.findall(r"(\w+)\.(not_)?(\w+)", user)
        ]
        self.admin.do("CreateAcls", 3, creations=rules)
        for _ in range(2):  # Kafka applies the settings of one batch before its rules
            self.admin.await_metadata()
        self.connections = {}
        self.listed = {api["api_key"]: range(api["min_version"], api["max_version"] + 1) for api in self.admin.do("ApiVersions", 0)["api_keys"]}

    def close(self):
        for connection in self.admin.connection, *self.connections.values():
            connection.close()

    def versions(self, case):
        """Brokers list more versions of Produce than they take, and may not list the APIs of telemetry."""
        return [version for version in self.listed.get(SERVED[case.api], [0]) if version in case.versions and (case.api != "Produce" or version >= 3)]

    def exchange(self, who, frame):
        if who not in self.connections:
            connection = self.connections[who] = Connection(self.entrance)
            if who == "wrong-password":
                assert ERRORS[connection.log_in("super", "guess")] == "SASL_AUTHENTICATION_FAILED"
            elif who != "no-login":
                assert connection.log_in(who, "secret") == 0
        answer = self.connections[who].exchange(frame)
        if not answer or who in STRANGERS:
            self.connections.pop(who).close()
        return answer

    def ask(self, case, version):
        """Principal -> the answer and what has changed. A scene serves until somebody changes it."""
        told, scene = {}, None
        for who in PRINCIPALS:
            if scene is None:
                scene = Scene(self.admin, case.variant)
                frame = encode(case.api, version, case.make(scene))
                before = scene.state()
            answer = self.exchange(who, frame)
            said = summary(decode(case.api, version, answer), scene.words) or "ok" if answer else "closed"
            if self.is_kafka and answer and said != told.get("none") and CHANGES_METADATA.match(case.title):
                self.admin.await_metadata()
            changed = changes(before, scene.state(), scene.words)
            told[who] = said + changed
            if changed or "MEMBER_ID_REQUIRED" in said:
                scene = None
        return told


def write_case(title, by_version):
    text = ""
    for told, versions in itertools.groupby(by_version, by_version.get):
        versions = list(versions)
        text += f"\n{title}, versions {versions[0]}-{versions[-1]}\n"
        for place, (said, _) in enumerate(collections.Counter(told.values()).most_common()):
            text += f"  {' '.join(who for who in told if told[who] == said) if place else '*'}: {said}\n"
    return text


def read_recording():
    """Title -> version -> principal -> answer."""
    cases = collections.defaultdict(dict)
    for title, first, last, lines in re.findall(r"^(.*), versions (\d+)-(\d+)\n((?:  .*\n)+)", RECORDING.read_text(), re.M):
        told = {who: said for names, said in re.findall(r"  (.*?): (.*)", lines) for who in names.split()}
        for version in range(int(first), int(last) + 1):
            cases[title][version] = {who: told.get(who, told["*"]) for who in PRINCIPALS}
    return dict(cases)


def guarded_kafka(jars, folder, entrance):
    own = {
        "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required;",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
        "connection.failed.authentication.delay.ms": 0,
        "controller.quorum.append.linger.ms": 0,
        "log.index.size.max.bytes": 65536,
    }
    kafka = ApacheKafka(jars, folder, {**SETTINGS, **own})
    kafka.settings["listeners"] += f",SASL_PLAINTEXT://{entrance}"
    return kafka


def record(jars):
    entrance = f"127.0.0.1:{lasting_port()}"
    release = next(jars.glob("kafka-clients-*.jar")).stem.rpartition("-")[2]
    with tempfile.TemporaryDirectory() as folder, guarded_kafka(jars, pathlib.Path(folder), entrance) as address:
        with contextlib.closing(Examiner(address, entrance, is_kafka=True)) as examiner, RECORDING.open("w", buffering=1) as out:
            out.write(f"# What Apache Kafka {release} answers to whom. `python authorization.py` writes this file.\n")
            out.write("# A user's name lists its rights, and * stands for all others. What the request has changed follows =>.\n")
            for case in CASES:
                out.write(write_case(case.title, {version: examiner.ask(case, version) for version in examiner.versions(case)}))


if __name__ == "__main__":
    record(fetched.get("tools", again=False))
