"""`ottla profile`, and which cluster a command uses."""

import os
import re

import pytest
from harness.cli import OTTLA, ottla, output_of


@pytest.fixture(autouse=True)
def profiles(tmp_path, monkeypatch):
    """The profiles one and two have the ports 1 and 2, and the second is current."""
    for name in ("OTTLA_BOOTSTRAP", "OTTLA_COMMAND_CONFIG", "XDG_CONFIG_HOME"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    assert output_of("profile", "list") == "There are no profiles.\n"
    output_of("profile", "create", "one", "-b", "127.0.0.1:1")
    output_of("profile", "create", "two", "-b", "127.0.0.1:2")
    return tmp_path / ".config/ottla/profiles"


def port_tried(*words):
    found = re.search(r"no node responds at 127.0.0.1:(\d)\b", ottla("topic", "list", *words).stderr)
    return int(found[1]) if found else "default"


def test_the_current_profile_counts_until_it_is_cleared_or_deleted():
    assert port_tried() == 2
    output_of("profile", "use", "one")
    assert port_tried() == 1
    assert output_of("profile", "list").split()[3:] == ["one", "yes", "127.0.0.1:1", "two", "no", "127.0.0.1:2"]
    output_of("profile", "clear")
    assert port_tried() == "default"
    output_of("profile", "use", "two")
    output_of("profile", "delete", "two")
    assert "profile" not in ottla("topic", "list").stderr
    assert output_of("completion", "words", "--", "consume", "--profile", "") == "one\n"


def test_the_command_line_comes_first_and_then_the_environment(monkeypatch):
    assert port_tried("--profile", "one") == 1
    assert port_tried("--profile", "one", "-b", "127.0.0.1:9092") == "default"
    monkeypatch.setenv("OTTLA_PROFILE", "one")
    assert (port_tried(), port_tried("--profile", "two"), port_tried("-b", "127.0.0.1:3")) == (1, 2, 3)
    monkeypatch.setenv("OTTLA_BOOTSTRAP", "127.0.0.1:4")
    assert "OTTLA_PROFILE and OTTLA_BOOTSTRAP are both set" in ottla("topic", "list").stderr
    monkeypatch.delenv("OTTLA_PROFILE")
    assert (port_tried(), port_tried("--profile", "one")) == (4, 1)
    assert "OTTLA_BOOTSTRAP is set" in ottla("profile", "use", "one").stderr


def test_the_settings_of_a_profile_go_to_no_other_cluster(node, monkeypatch):
    output_of("profile", "create", "tls", "-b", "127.0.0.1:1", "--set", "security.protocol=SSL")
    address = f"127.0.0.1:{node().port}"
    output_of("topic", "create", "t", "-b", address)
    output_of("consume", "t", "-X", f"bootstrap.servers={address}")
    monkeypatch.setenv("OTTLA_PROFILE", "tls")
    assert ottla("run", "--", OTTLA, "topic", "list").returncode == 0


def test_a_named_console_gets_the_password_of_a_profile_only_on_request():
    login = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";'
    settings = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", f"sasl.jaas.config={login}"]
    output_of("profile", "create", "sasl", "-b", "127.0.0.1:1", *(f"--set={setting}" for setting in settings))
    command = ["fault", "list", "--console", "http://0.0.0.0:1"]
    assert "the password would be sent" in ottla(*command, "--profile", "sasl").stderr
    assert "0.0.0.0:1" in ottla(*command).stderr


def test_the_default_address_as_an_option_comes_before_the_file_in_the_environment(profiles, monkeypatch):
    monkeypatch.setenv("OTTLA_COMMAND_CONFIG", str(profiles / "one.properties"))
    assert (port_tried(), port_tried("-b", "127.0.0.1:9092")) == (1, "default")


def test_a_reference_to_a_file_works_in_any_directory(tmp_path, monkeypatch):
    (tmp_path / "port").write_text("3\n")
    output_of("profile", "create", "three", "-b", "127.0.0.1:${file:port}")
    monkeypatch.chdir("/")
    assert port_tried() == 3


def test_a_copy_is_private_keeps_references_and_works_in_any_directory(profiles, tmp_path, monkeypatch):
    monkeypatch.setenv("RACK", "secret")
    kept = "security.protocol=SSL\nclient.rack=${env:RACK}\nclient.id=a\\nb\\\\\\u0020\n"
    (tmp_path / "file").write_text(f"bootstrap.servers=old:1\n{kept}ssl.truststore.location=ca.pem\n")
    output_of("profile", "create", "copy", "--command-config", "file", "-b", "new:1")
    copy = profiles / "copy.properties"
    assert copy.read_text() == f"{kept}ssl.truststore.location={tmp_path}/ca.pem\nbootstrap.servers=new:1\n"
    assert copy.stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize(
    "line, why",
    [
        ("profile create one -b a:1", "already exists"),
        ("profile create ../new -b a:1", "expects a name"),
        ("profile create new", "bootstrap.servers is missing"),
        ("profile create new -b a:1 --set ligner.ms=1", "the nearest is linger.ms"),
        ("profile use new", 'there is no profile "new"'),
        ("topic list --profile new", 'there is no profile "new"'),
        ("topic list --profile one --command-config file", "excludes"),
    ],
)
@pytest.mark.thorough
def test_a_mistake_changes_nothing(profiles, line, why):
    done = ottla(*line.split())
    assert done.returncode != 0 and why in done.stderr
    assert sorted(os.listdir(profiles)) == ["current", "one.properties", "two.properties"]
    assert (port_tried(), port_tried("--profile", "one")) == (2, 1)
