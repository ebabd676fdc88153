"""A node with TLS and SASL, and the credentials of its users."""

import base64
import dataclasses
import json
import pathlib
import re
import ssl
import subprocess
import tempfile

from harness import cli
from harness.node import PROGRAM, Node, get, samples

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

    def librdkafka_settings(self):
        """The credentials of a user with a password."""
        return {
            "security.protocol": "SASL_SSL",
            "ssl.ca.location": str(self.trust),
            "sasl.mechanism": self.mechanism,
            "sasl.username": self.user,
            "sasl.password": self.secret,
        }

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


def refused_start(folder, settings):
    """The error message of a secure node that does not start with these settings."""
    return SecureNode(folder, {"ottla.secure": "true"} | settings).refused()


class SecureNode(Node):
    """`with` starts it with ottla.secure. A test that calls start() passes `--secure` or an invitation itself.

    A node whose certificate is from another CA than its own needs that CA's certificate as `trust`.
    """

    protocol = "SASL_SSL"

    def __init__(self, folder, settings=None, trust=None, before=()):
        super().__init__(folder, settings, before)
        self.admin_config = self.data / "ottla.secure/admin.properties"
        self.trust = trust or self.data / "ottla.secure/trust.pem"

    def __enter__(self):
        self.settings["ottla.secure"] = "true"
        return self.start()

    @property
    def credentials(self):
        """The admin's credentials."""
        return self.credentials_in(self.admin_config)

    def credentials_in(self, file):
        user, password = re.search(r'username="(.*)" password="(.*)"', file.read_text()).groups()
        return Credentials("SCRAM-SHA-512", user, password, self.trust)

    def admin(self, *words):
        done = ottla(self.address, self.credentials.settings(), *words)
        assert done.returncode == 0, done.stderr

    def add_user(self, name, *permissions):
        """Writes the user's files into the node's folder, and returns the credentials."""
        file = self.folder / f"{name}.properties"
        self.admin("user", "add", name, *permissions, "--file", file)
        return self.credentials_in(file)

    def give_topic(self, topic, user):
        """Creates a topic that only this user sees. The list of topics then tells who a client is to the node."""
        self.admin("topic", "create", topic, "--partitions", "1")
        self.admin("acl", "allow", f"User:{user}", "all", "topic", topic)

    def topics(self, file=None):
        """The topics that the user of this settings file sees, or the error message. The default user is the admin."""
        done = cli.ottla("topic", "list", "--command-config", file or self.admin_config, "--json")
        return set(re.findall(r'"topic":"([^"]+)"', done.stdout)) if done.returncode == 0 else done.stderr

    def create(self, topic, file=None):
        done = self.run("topic", "create", topic, "--command-config", file or self.admin_config)
        assert done.returncode == 0, done.stderr

    def metrics(self):
        login = base64.b64encode(f"{self.credentials.user}:{self.credentials.secret}".encode()).decode()
        url, context = self.metrics_url.replace("http", "https"), ssl.create_default_context(cafile=self.trust)
        status, page = get(url, context, {"Authorization": f"Basic {login}"})
        assert status == 200, page
        return samples(page)
