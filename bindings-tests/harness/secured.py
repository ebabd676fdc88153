"""A node with `ottla.secure`, and the credentials of its users."""

import dataclasses
import json
import pathlib
import re
import subprocess
import tempfile

from harness.node import PROGRAM, Node
from harness.waiting import eventually

TIMEOUT_SECONDS = 30


@dataclasses.dataclass(frozen=True)
class Credentials:
    mechanism: str
    user: str
    secret: str  # a password or a token
    trust: pathlib.Path

    def environment(self):
        """The credentials as a driver takes them."""
        return {f"SASL_{name.upper()}": str(value) for name, value in vars(self).items()}

    def settings(self):
        """The credentials as our own program takes them."""
        jaas = (
            f'token="{self.secret}";'
            if self.mechanism == "OAUTHBEARER"
            else f'username="{self.user}" password="{self.secret}";'
        )
        return {
            "security.protocol": "SASL_SSL",
            "ssl.truststore.location": self.trust,
            "sasl.mechanism": self.mechanism,
            "sasl.jaas.config": jaas,
        }


def ottla(address, settings, *words):
    """Runs our own program with these settings in the file of `--command-config`."""
    with tempfile.NamedTemporaryFile("w") as file:
        file.writelines(f"{name}={value}\n" for name, value in settings.items())
        file.flush()
        return subprocess.run(
            [PROGRAM, *words, "--bootstrap", address, "--command-config", file.name],
            capture_output=True,
            text=True,
            timeout=TIMEOUT_SECONDS,
        )


def topics_seen(address, settings):
    done = ottla(address, settings, "topic", "list", "--json")
    assert done.returncode == 0, done.stderr
    return {json.loads(line)["topic"] for line in done.stdout.splitlines()}


def refused_start(data, settings):
    """What a secure node says when it does not start with these settings."""
    settings = {
        "ottla.secure": "true",
        "log.dirs": data,
        "listeners": "SASL_SSL://127.0.0.1:0",
        "ottla.metrics.listener": "127.0.0.1:0",
    } | settings
    done = subprocess.run(
        [PROGRAM, "node", *(f"--set={name}={value}" for name, value in settings.items())],
        capture_output=True,
        text=True,
        timeout=TIMEOUT_SECONDS,
    )
    assert done.returncode > 0
    return done.stdout + done.stderr


class SecuredNode(Node):
    """Its `credentials` is the admin's. A node with a certificate of another authority than its own needs `trust`."""

    protocol = "SASL_SSL"

    def __init__(self, data, settings=None, trust=None, enter=()):
        super().__init__(data, {"ottla.secure": "true"} | (settings or {}), enter)
        self.trust = trust or data / "ottla.secure/trust.pem"
        self.credentials = self.credentials_in(data / "ottla.secure/admin.properties")

    def credentials_in(self, file):
        user, password = re.search(r'username="(.*)" password="(.*)"', file.read_text()).groups()
        return Credentials("SCRAM-SHA-512", user, password, self.trust)

    def admin(self, *words):
        done = ottla(self.address, self.credentials.settings(), *words)
        assert done.returncode == 0, done.stderr

    def add_user(self, name, *permissions):
        """The user's files lie beside the node's data."""
        file = self.data.parent / f"{name}.properties"
        self.admin("user", "add", name, *permissions, "--file", file)
        return self.credentials_in(file)

    def give_topic(self, topic, user):
        """Creates a topic that only this user sees. The list of topics then tells who a client is to the node."""
        self.admin("topic", "create", topic, "--partitions", "1")
        self.admin("acl", "allow", f"User:{user}", "all", "topic", topic)

    def listener(self, name):
        return re.search(rf"\b{name}://([\d.]+:\d+)", "".join(self.output))[1]

    def wait_for_line(self, *parts, since=0):
        """Returns the first line of the log that has all the parts."""
        lines = eventually(
            lambda: [line for line in self.output[since:] if all(part in line for part in parts)],
            lambda: "".join(self.output),
            TIMEOUT_SECONDS,
        )
        return lines[0]
