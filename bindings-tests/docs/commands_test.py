"""Every command in the Markdown pages is run, also one in running text, or has a reason here why it is not.

A command that is in no table below is run as it stands, against three nodes at the default ports.
"""

import re
import shlex
import subprocess

import pytest
from manual_test import LONGEST_SECONDS, network  # noqa: F401 (a fixture)
from readme_test import ROOT

PROGRAMS = r"ottla|make|pip|cmake|kcat|kafka-\S+\.sh|source|python3?|openssl|mvn|javac?|(build/\S+|\.ci)/\w+"
COMMAND = re.compile(rf"(\w+=\S+ )*({PROGRAMS})( .*)?|--[a-z].*")
NAMES = {
    "ottla",
    "python",
    "openssl",
    "source",
    "build/release/bin/ottla",
    ".ci/setup",
}  # of a program, a folder or a field

ONE = ["ottla node", "ottla topic create greetings", "echo hello | ottla produce greetings"]
THREE = [ONE[0], *["ottla node --join localhost:9093"] * 2, *ONE[1:]]
SECURE = [
    "ottla node --secure --name 127.0.0.1",
    "ottla topic create salaries",
    "ottla user add billing --read 'orders.*' --write 'orders.*'",
]
CERTIFICATE = ROOT / "cluster/net/tests/testdata/localhost.pem"
API_VERSIONS_REQUEST = "0000000a0012000000000001ffff"
METRICS = (
    'python3 -c "import urllib.request as u; '
    "assert b'ottla_quorum_leads 1' in u.urlopen('http://127.0.0.1:9404/metrics').read()\""
)
DOWN = "until ottla cluster | grep -q 'Node {} is down'; do sleep 0.1; done"

# The steps that run a command which needs more than THREE, or which a page shows only in part. `{}` stands for it.
# `stop N` stops the node that was started as the Nth.
STEPS = {
    "ottla node": ["{}"],
    "ottla node --dev 3": ["{}", "ottla cluster --bootstrap-server localhost:9094"],
    "ottla node --secure": ["{} --name 127.0.0.1", "ottla cluster"],
    "ottla node --config server.properties --set log.retention.hours=24": [
        "echo num.partitions=2 > server.properties",
        "{}",
    ],
    "--set ottla.metrics.listener=127.0.0.1:9404": ["ottla node {}", METRICS],
    "--secure": ["ottla node --dev 3 {}"],
    "--join": ["ottla node", "ottla node {} localhost:9093"],
    "--set node.id=3": [*THREE, "stop 3", "ottla node --join localhost:9093 --set log.dirs=new {}"],
    "--name beta": ["ottla node --secure {}"],
    "ottla demo": ["{}"],
    "ottla consume": [*ONE, "{} greetings | grep -q hello"],
    "--start -1h": [*ONE, "ottla consume greetings {} | grep -q hello"],
    "--group billing": [*ONE, "ottla consume greetings {} | grep -q hello"],
    "--json": [*ONE, "ottla consume greetings {}", "ottla cluster {}", "ottla topic list {}", "ottla quorum {}"],
    "ottla produce --json": [*ONE, "ottla consume greetings --json | {} greetings"],
    "--bootstrap-server localhost:9094": [*THREE, "stop 1", "ottla cluster {}"],
    "ottla cluster --bootstrap-server beta:9092": [*ONE, "{}"],
    "ottla cluster remove 3": [*THREE[:3], "stop 3", DOWN.format(3), "{}"],
    "ottla cluster remove 4": [*THREE[:3], THREE[1], "stop 4", DOWN.format(4), "{}"],
    "ottla topic": [*ONE, "{} list"],
    "ottla group": [*ONE, "{} list"],
    "ottla transaction": [*ONE, "{} list"],
    "ottla config": [*ONE, "{} show topic greetings"],
    "ottla log dump": [*ONE, "{} ottla-data/greetings-0/*.log"],
    "ottla log dump FILE...": [
        *ONE,
        "ottla log dump ottla-data/greetings-0/*.log ottla-data/greetings-0/partition.metadata",
    ],
    "ottla wire decode --request --header": [f"{{}} {API_VERSIONS_REQUEST}"],
    "ottla invite": [*SECURE, "{}"],
    "--file": [*SECURE, "ottla invite {} token"],
    "ottla user add": [*SECURE, "{} shop"],
    "ottla user reset admin": [SECURE[0], "stop 1", "{}", "ottla node", "ottla cluster"],
    "ottla acl allow": [*SECURE, "{} billing read topic salaries"],
    "ottla acl why billing write salaries": [*SECURE, "{} || [ $? = 1 ]"],
    "ottla topic list --command-config billing.properties": [*SECURE, "{}"],
    "--command-config": [*SECURE, "ottla topic list {} billing.properties"],
    "kcat -F": [*SECURE, "{} billing.librdkafka.conf -L"],
    "openssl x509 -subject -nameopt RFC2253": [f"{{}} -noout -in {CERTIFICATE}"],
}

# Commands that this file does not run, by pattern, and why.
NOT_RUN = {
    r"make( .*)?": "it builds for minutes, or runs this test; test_a_target_of_make_exists checks the name",
    r"cmake --(preset|build) .*|\.ci/setup .*|build/(python-env|release/bench)/.*|python3 -m pytest "
    r".*": "a step of make test or make bench, which runs it",
    r"\.ci/run": "it runs this test",
    r"\.ci/mutants": "make mutants runs it, for minutes; .ci/mutants_test.py tests it",
    r"OTTLA_UPDATE_PAGES=1 .*": (
        "it rewrites pages of the repository; make test runs the same test without the variable"
    ),
    r"OTTLA_SECURE=1 .*": "it runs all of Kafka's clients again, for minutes",
    r"cmake --install .*": "bindings-tests/abi runs it, with the build under test",
    r"pip install \.": "it compiles everything again; make test builds the same wheel from the build under test",
    r"pip install ottla": "there is no release yet",
    r"--strict": "an option of mypy, with which package_test.py runs it",
    r"kafka-\S+\.sh.*": (
        "Kafka's scripts are not published with its jars; bindings-tests/kafka runs the classes behind them"
    ),
    r"(mvn|javac?) .*|python \.\./authorization\.py": (
        "it overwrites reference data in the repository, from jars that the tests do not fetch"
    ),
    r"OTTLA_TOKEN=\.\.\. .*|--trust authority\.pem": "manual_test.py runs it, with a real token or certificate",
}
BLOCKS_WITH_TESTS = {
    "README.md": {"console"},
    "cluster/MANUAL.md": {"console", "sh"},
}  # readme_test.py and manual_test.py run these


def pages():
    """CHANGELOG.md describes earlier versions."""
    listed = subprocess.run(
        ["git", "-c", "safe.directory=*", "ls-files", "*.md"], cwd=ROOT, capture_output=True, text=True, check=True
    ).stdout
    return [page for page in listed.split() if page != "CHANGELOG.md"]


def commands_in(text, blocks_with_tests=()):
    fenced = re.compile(r"```(\w*)\n(.*?)```", re.S)
    found = []
    for language, block in fenced.findall(text):
        if language == "console" and language not in blocks_with_tests:
            found += re.findall(r"^\$ (.*)", block, re.M)
        elif language in ("sh", "bash", "shell") and language not in blocks_with_tests:
            found += [re.sub(r" +#.*", "", line) for line in block.splitlines() if line]
    prose = fenced.sub("", text)
    spans = re.findall(r"^    (\S.*)", prose, re.M) + [
        " ".join(span.split()) for span in re.findall(r"`([^`]+)`", prose)
    ]
    return found + [span for span in spans if COMMAND.fullmatch(span) and span not in NAMES]


COMMANDS = sorted(
    {
        command
        for page in pages()
        for command in commands_in((ROOT / page).read_text(encoding="utf-8"), BLOCKS_WITH_TESTS.get(page, ()))
    }
)


def has_reason(command):
    return any(re.fullmatch(pattern, command) for pattern in NOT_RUN)


def test_commands_are_found_in_all_forms():
    page = (
        "Say `ottla\n  node` with `--join`, not `ottla.durability`.\n\n    mvn test\n\n```sh\nls  # all\n```\n"
        "```console\n$ pwd\n/\n```\n"
    )
    assert commands_in(page) == ["ls", "pwd", "mvn test", "ottla node", "--join"]


def test_the_tables_name_only_commands_of_the_pages():
    assert [command for command in STEPS if command not in COMMANDS] == []
    assert [pattern for pattern in NOT_RUN if not any(re.fullmatch(pattern, command) for command in COMMANDS)] == []


@pytest.mark.parametrize("command", [command for command in COMMANDS if not has_reason(command)])
def test_a_command_works(network, command):  # noqa: F811 (the fixture)
    for step in STEPS.get(command, [*THREE, "{}"]):
        step = step.replace("{}", command).replace("beta", "127.0.0.1")
        if step.startswith("ottla node"):
            network.start(step)
        elif step.startswith("stop "):
            stop(network.nodes[int(step.split()[1]) - 1])
        else:
            network.run(["bash", "-c", step])
    for node in reversed(network.nodes):
        stop(node)


def stop(node):
    node.terminate()
    assert node.wait(LONGEST_SECONDS) == 0


@pytest.mark.parametrize("command", [command for command in COMMANDS if re.fullmatch(r"make( .*)?", command)])
def test_a_target_of_make_exists(command):
    subprocess.run([*shlex.split(command), "--dry-run"], cwd=ROOT, capture_output=True, check=True)
