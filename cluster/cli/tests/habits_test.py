"""Fifty everyday commands of kcat, rpk and Kafka's tools, put behind our subcommands.

They follow kcat's README and help, rpk's reference, and Kafka's quick start and "Basic Kafka Operations". Our
subcommand replaces the words that choose the tool and its action. Only names and numbers are adapted.

Each runs in a shell, where $B is a node and $NEW an unused name. Partition 0 of the topic $T has the values a to d, and
its partition 1 is empty. The group $G has read the first record.
"""

import contextlib
import dataclasses
import json
import os
import signal
import subprocess
import sys
import uuid

import pytest
from harness.cli import OTTLA
from harness.node import Node


@dataclasses.dataclass
class Works:
    command: str
    output: str
    check: str = ""  # prints the effect; without it, the command itself does


@dataclasses.dataclass
class NamesOurs:
    command: str
    spelling: str


@dataclasses.dataclass
class Unsupported:
    command: str
    reason: str


ALL = "a\nb\nc\nd\n"
ADDED = "ottla consume $T --start -1h"
OFFSET = "ottla group describe $G | awk '/-0 / {print $2}'"
SIZES = """ottla topic list | awk -v name=$T 'index($1, name) == 1 {print $2}'"""
HEADERS = f"{ADDED} --json | grep -o '\"headers.*'"
POLICY = "ottla config show topic $NEW | grep -o compact"
AT = "--bootstrap-server $B"

KCAT = [
    Works("ottla consume -b $B -t $T", ALL),
    Works("ottla consume -b $B -G $G $T", "4\n", OFFSET),
    Unsupported("ottla consume -b $B -G $G $T other", "reads one topic"),
    Works("ottla consume -b $B -t $T -p 0 -o -2 -e", "c\nd\n"),
    Works("ottla consume -b $B -t $T -o beginning -c 1 -q", "a\n"),
    Works("ottla consume -b $B -t $T -o s@1600000001000 -o e@1600000003000", "b\nc\n"),
    Works("ottla consume -b $B -t $T -K:", "A:a\nB:b\nC:c\nD:d\n"),
    NamesOurs("ottla consume -b $B -t $T -J", "--json"),
    NamesOurs(r"ottla consume -b $B -t $T -f '%t[%p] at %o: %k, %S bytes: %s\n'", "--format"),
    NamesOurs("ottla consume -b $B -t $T -s avro -r http://localhost:8081", "--schema-registry"),
    Works(
        "seq 1000 | tr -c x x | ottla produce -b $B -t $T -z snappy",
        "snappy\n",
        "ottla log dump --json $DATA/$T-*/*.log | grep -o snappy | uniq",
    ),
    Works(
        "echo abc: | ottla produce -b $B -t $T -Z -K:",
        '"key":"abc","value":null\n',
        f"{ADDED} --json | grep -o '\"key.*null'",
    ),
    Works(
        "echo x | ottla produce -b $B -t $T -H 'h=a b' -H null -H h=",
        '"headers":[{"name":"h","value":"a b"},{"name":"null","value":null},{"name":"h","value":""}]}\n',
        HEADERS,
    ),
    Works("echo x | ottla produce -b $B -X enable.idempotence=true -t $T", "x\n", ADDED),
    Unsupported("seq 2 > file; ottla produce -b $B -t $T -p 0 file", "one record per line"),
    Works("ottla topic describe -b $B -t $T | grep -c -e '-[01] '", "2\n"),
]
RPK = [
    Works("ottla topic create $NEW", "2\n1\n", SIZES),
    Works("ottla topic create -c cleanup.policy=compact -r 1 -p 3 $NEW", "2\n3\ncompact\n", f"{SIZES}; {POLICY}"),
    Works("ottla topic list -X brokers=$B | grep -c $T", "1\n"),
    Works("ottla topic delete $T", "", SIZES),
    NamesOurs("ottla topic alter $T --num 2", "--partitions"),
    NamesOurs("ottla topic alter $T --set retention.ms=1000", "ottla config set topic"),
    Works("ottla topic delete-records $T --offset 2 --partitions 0 --no-confirm", "c\nd\n", "ottla consume $T"),
    Works(
        "echo x | ottla produce $T -k key -H h:v",
        'key\tx\n"headers":[{"name":"h","value":"v"}]}\n',
        f"{ADDED} --keys; {HEADERS}",
    ),
    Works("echo x | ottla produce $T -p 1", "x\n", "ottla consume $T --partition 1"),
    NamesOurs(r"echo k v | ottla produce $T -f '%k %v\n'", "--key-separator"),
    Works("ottla consume $T -n 1", "a\n"),
    Works("ottla consume $T -p 0,1 -o 1:3", "b\nc\n"),
    Works(r"ottla consume $T -g $G --num 2 --format '%k %v\n'; " + OFFSET, "B b\nC c\n3\n"),
    NamesOurs("ottla consume $T -o @-48h:-24h", "--start"),
    Works("ottla group reset $G --to end --topics $T", "4\n", OFFSET),
    Works("ottla group describe $G | grep -o 'lag is 3'", "lag is 3\n"),
    Works("ottla profile create local --set brokers=$B", ALL, "OTTLA_BOOTSTRAP= ottla consume $T"),
]
KAFKA = [
    Works(
        f"ottla topic create {AT} --topic $NEW --partitions 3 --replication-factor 1 --config cleanup.policy=compact",
        "2\n3\ncompact\n",
        f"{SIZES}; {POLICY}",
    ),
    Works(f"ottla topic create {AT} --if-not-exists --topic $T", ALL, "ottla consume $T"),
    Works(f"ottla topic list {AT} | grep -c $T", "1\n"),
    Works(f"ottla topic describe --topic $T {AT} | grep -c -e '-[01] '", "2\n"),
    Works(f"ottla topic alter {AT} --topic $T --partitions 4", "4\n", SIZES),
    Works(f"ottla topic delete {AT} --topic $T", "", SIZES),
    Works(f"echo x | ottla produce --topic $T {AT}", "x\n", ADDED),
    NamesOurs(f"ottla produce --topic $T {AT} --property parse.key=true --property key.separator=:", "--key-separator"),
    Works(f"ottla consume --topic $T --from-beginning {AT}", ALL),
    Works(f"ottla consume --topic $T --partition 0 --offset 1 --max-messages 2 {AT}", "b\nc\n"),
    NamesOurs(f"ottla consume --topic $T --from-beginning --property print.key=true {AT}", "--keys"),
    Works(f"ottla group list {AT} | grep -c $G", "1\n"),
    Works(f"ottla group describe {AT} --group $G | grep -o 'lag is 3'", "lag is 3\n"),
    Works(f"ottla group delete {AT} --group $G", "", 'ottla group list | sed -n "/$G/p"'),
    Works(f"ottla group reset {AT} --group $G --topic $T --to-latest --execute", "4\n", OFFSET),
    NamesOurs(
        f"ottla config set {AT} --entity-type topics --entity-name $T --add-config retention.ms=1000",
        "ottla config set topic",
    ),
    NamesOurs(f"ottla topic delete-records {AT} --offset-json-file offsets.json", "--before"),
]
FIFTY = [*KCAT, *RPK, *KAFKA]

# These mean different things in different tools, or would do harm if they were guessed.
REFUSED = [
    NamesOurs("ottla group reset $G --to -1", "--shift-by"),
    NamesOurs("ottla group reset --group $G --topic $T --to-latest", "--execute"),
    NamesOurs("ottla group reset $G --shift-by 1", "--execute"),
    NamesOurs("ottla group reset $G --to-datetime 2020-01-01T00:00:00.000 --execute", "--to, with a trailing Z"),
    NamesOurs("ottla group reset $G --topic $T:0 --to latest", "--partition"),
    NamesOurs("ottla group reset $G", "--to"),
    Unsupported("ottla group reset $G --to-latest --execute=false", "execute"),
    Unsupported("ottla group reset $G '' --to latest", "non-empty"),
    Unsupported("ottla group reset $G $T -p '' --to latest", "non-empty"),
    Unsupported("ottla consume $T -g ''", "non-empty"),
    Unsupported("ottla topic delete $T -b ''", "non-empty"),
    Unsupported("ottla topic delete $T --command-config=", "non-empty"),
    Unsupported("ottla group reset $G $T --shift-by 1 --execute", "has committed no offset"),
    NamesOurs("ottla topic delete $T __consumer_offsets", "--yes"),
    NamesOurs("ottla topic delete-records $T --before latest", "--yes"),
    Unsupported("ottla topic delete-records $T --before 2 --yes", "-1 ends at offset 0"),
    Unsupported("ottla topic delete-records $T -p 0 --before +2 --yes", "--before +2: expects"),
    Unsupported("ottla topic delete-records $T -p 0,2 --before 2 --yes", "has no partition 2"),
    NamesOurs("ottla topic create $NEW -X retention.ms=1", "--command-config"),
    NamesOurs("ottla consume $T -f json", "--json"),
    NamesOurs("ottla consume $T --format json", "--json"),
    NamesOurs("ottla consume $T --format %T", "%d"),
    Unsupported("ottla consume $T --format '%v{hex}'", "modifiers"),
    Unsupported("ottla consume $T --format %s%", "not a placeholder"),
    Unsupported(r"ottla consume $T --format '%s\x4'", "backslash"),
    NamesOurs("ottla consume $T -o end", "--follow"),
    NamesOurs("ottla consume $T -o stored", "--group"),
    Unsupported("ottla consume $T -o 1 -o 2", "twice"),
    Unsupported("ottla consume $T -o :2 -f", "--follow"),
    Unsupported("ottla consume $T -g $G -o beginning", "excludes"),
    Unsupported("ottla consume $T -g $G -n 0", "--max-messages"),
    NamesOurs("echo x | ottla produce $T -H a:b=c", "name=value"),
    NamesOurs("echo x | ottla produce $T -k=a", "a space"),
    Unsupported("echo x | ottla produce $T -p 2", "partition 2"),
]
MORE = [
    Works("ottla consume -Ceqt $T -o+1 -c2", "b\nc\n"),
    Works("ottla consume $T -o -9223372036854775807 -o :end", ALL),
    Works("ottla consume $T -o +9223372036854775807", ""),
    Works("ottla consume $T -o @1600000002", "c\nd\n"),
    Works("ottla consume $T -f -n 4", ALL),
    Works("ottla consume $T -g $NEW --from-beginning -X auto.offset.reset=latest", ALL),
    Works(r"ottla consume $T -n 1 --format '%t %p %o %d\t%K%%\x41%{' | sed s/$T/T/", "T 0 0 1600000000000\t1%A{"),
    Works("echo | ottla produce $T -Z -H a=b:c -H d", "-1 -1 0 a=b:c,d=NULL", ADDED + " --format '%K %S %V %h'"),
    Works("echo x | ottla produce --key= $T -p -1", "0 x", ADDED + " --format '%K %s'"),
    Works("echo x | ottla produce $T -k -z", "-z\tx\n", ADDED + " --keys"),
    Works(r"printf 'k\tv\n' > file; ottla produce -P -t $T -K '\t' -l file", "k=v\n", ADDED + " -K="),
    Works("for p in 0 1; do echo $p | ottla produce $T -k k -p $p; done", "0\n1\n", f"{ADDED} -p 0; {ADDED} -p 1"),
    Works("ottla group reset $G $T -p 0 --shift-by +2 --execute", "3\n", OFFSET),
    Works("ottla group reset $G $T -p 0 --shift-by -9 --execute", "0\n", OFFSET),
    Works("ottla group reset $G $T -p 0 --shift-by 9223372036854775807 --execute", "4\n", OFFSET),
    Works("ottla group reset $G $T -p 0 --shift-by 2 --dry-run", "1\n", OFFSET),
    Works(
        "ottla group reset $NEW $T --share --to start; ottla group reset $NEW --shift-by 2 --execute",
        "2\n",
        f"G=$NEW; {OFFSET}",
    ),
    Works("ottla topic delete --if-exists $NEW $T", "", SIZES),
    Works("ottla topic delete-records $T --before @1600000003000 --yes", "d\n", "ottla consume $T"),
    Works("ottla topic delete-records $T --before latest --yes", "", "ottla consume $T"),
    Works("ottla topic delete-records $T --before latest --dry-run", ALL, "ottla consume $T"),
]


class NodeShell:
    def __init__(self, node, folder, **variables):
        self.folder = folder
        self.variables = os.environ | variables | {"XDG_CONFIG_HOME": str(folder), "OTTLA_PROGRAM": OTTLA}
        self.variables["B"] = self.variables["OTTLA_BOOTSTRAP"] = f"127.0.0.1:{node.port}"

    def run(self, script, stdin=subprocess.DEVNULL):
        command = ["bash", "-eo", "pipefail", "-c", 'ottla() { "$OTTLA_PROGRAM" "$@"; }; ' + script]
        variables = self.variables | ({"OTTLA_BOOTSTRAP": "nowhere"} if "$B" in script else {})
        return subprocess.run(
            command, cwd=self.folder, env=variables, stdin=stdin, capture_output=True, text=True, timeout=60
        )

    def output(self, script):
        done = self.run(script)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def error(self, script):
        done = self.run(script)
        assert done.returncode in (1, 2) and done.stdout == "", done
        return done.stderr


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    node = Node(tmp_path_factory.mktemp("node"), {"log.retention.ms": -1}).start()
    yield node
    node.stop()


@pytest.fixture
def shell(node, tmp_path):
    name = uuid.uuid4().hex[:12]
    shell = NodeShell(node, tmp_path, T=name, NEW=f"{name}.new", G=f"{name}.group", DATA=f"{node.folder}/data")
    records = [
        {"key": value.upper(), "value": value, "timestamp": 1_600_000_000_000 + 1000 * offset}
        for offset, value in enumerate("abcd")
    ]
    (tmp_path / "records").write_text("\n".join(map(json.dumps, records)))
    shell.output(
        "ottla topic create $T; ottla produce $T records --json; ottla group reset $G $T --to 1;"
        "ottla topic alter $T --partitions 2"
    )
    return shell


def test_at_least_45_of_the_50_work_or_name_our_spelling():
    assert len(FIFTY) == 50 and sum(not isinstance(case, Unsupported) for case in FIFTY) >= 45


@pytest.mark.slow
@pytest.mark.parametrize("case", [*FIFTY, *REFUSED, *MORE], ids=lambda case: case.command)
def test_a_command_has_its_effect_or_changes_nothing(shell, case):
    if isinstance(case, Works):
        output = shell.output(case.command)
        assert (shell.output(case.check) if case.check else output) == case.output
    else:
        assert (case.spelling if isinstance(case, NamesOurs) else case.reason) in shell.error(case.command)
        assert shell.output(f"ottla consume $T; {OFFSET}; {SIZES}") == ALL + "1\n2\n"


# --- A group whose output fails


def test_head_makes_a_member_leave_its_group(shell):
    shell.output("seq -f %0200g 5000 | ottla produce $NEW")
    assert shell.output("{ ottla consume $NEW --group $NEW || echo $? > code; } | head -1 | wc -l") == "1\n"
    assert shell.output("cat code") == "141\n"
    assert "is empty" in shell.output("ottla group describe $NEW")
    assert shell.output("ottla consume $NEW --group $NEW | wc -l") == "5000\n"


@contextlib.contextmanager
def piped_member(shell, *words):
    """Yields a member of $G. Of its three lines, only the first has been taken from the pipe."""
    command = [OTTLA, "consume", shell.variables["T"], "--group", shell.variables["G"], *words]
    command += ["--set", "auto.commit.interval.ms=100"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, bufsize=0, env=shell.variables) as member:
        try:
            assert member.stdout.read(2) == b"b\n"
            yield member
        finally:
            member.kill()


needs_pipe_size = pytest.mark.skipif(sys.platform != "linux", reason="the writer must see how much is in a pipe")


@needs_pipe_size
@pytest.mark.parametrize("words", [[], ["-n3"], pytest.param(["-f"], marks=pytest.mark.slow)], ids=str)
def test_records_that_stay_in_a_pipe_are_not_committed(shell, words):
    with piped_member(shell, *words) as member:
        with pytest.raises(subprocess.TimeoutExpired):
            member.wait(2 if "-f" in words else 0.6)
        member.stdout.close()
        assert member.wait(60) == -signal.SIGPIPE
    assert shell.output(OFFSET) == "1\n"


@needs_pipe_size
def test_a_signal_ends_the_wait_for_the_reader_of_a_pipe(shell):
    with piped_member(shell) as member:
        member.terminate()
        assert member.wait(60) == 0
    assert shell.output(OFFSET) == "1\n"


def test_a_member_that_follows_commits_what_was_taken_from_its_pipe(shell):
    with piped_member(shell, "-f") as member:
        assert member.stdout.readline() + member.stdout.readline() == b"c\nd\n"
        shell.output(f'until [ "$({OFFSET})" = 4 ]; do sleep 0.1; done')


def test_a_reader_may_leave_after_the_number_of_records_that_it_asked_for(shell):
    assert shell.output(f"ottla consume $T -g $G -n 2 | head -2; {OFFSET}") == "b\nc\n3\n"


def test_a_full_disk_makes_a_member_leave_without_a_commit(shell):
    assert "cannot write the output" in shell.error("ottla consume $T --group $G > /dev/full")
    assert "is empty" in shell.output("ottla group describe $G")
    assert shell.output(OFFSET) == "1\n"


# --- Changes that cannot be undone


def test_a_distance_is_not_taken_for_an_offset(shell):
    assert "--shift-by" in shell.error("ottla group reset $G $T --partition 0 --to +2")
    assert shell.output(OFFSET) == "1\n"


@pytest.mark.parametrize("answer, left", [("no", ALL), ("yes", "")])
def test_a_terminal_is_asked_before_records_are_deleted(shell, answer, left):
    keyboard, terminal = os.openpty()
    with open(keyboard, "wb", buffering=0) as keys, open(terminal) as stdin:
        keys.write(f"{answer}\n".encode())
        assert "Type yes" in shell.run("ottla topic delete-records $T --before latest", stdin).stderr
    assert shell.output("ottla consume $T") == left


def test_an_internal_topic_is_deleted_only_with_yes(tmp_path):
    node = Node(tmp_path, {"offsets.topic.num.partitions": 1}).start()
    try:
        shell = NodeShell(node, tmp_path)
        shell.output("ottla topic create t; ottla group reset g t --to 0")
        assert "loses the state of all groups" in shell.error("ottla topic delete __consumer_offsets")
        assert "was deleted" in shell.output("ottla topic delete __consumer_offsets --yes")
    finally:
        node.stop()
