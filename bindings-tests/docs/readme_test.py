"""Tests that the commands and examples in the README work, and that the pages name only files that exist."""

import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import textwrap

import pytest

ROOT = pathlib.Path(__file__).parents[2]
CLIENTS = ROOT / "build" / "kafka-clients" / "python"  # the Python clients of bindings-tests/kafka
PROGRAM = pathlib.Path(os.environ.get("OTTLA_PROGRAM", "build/release/bin/ottla")).resolve()


NODE_ADDRESS = "127.0.0.1:9092"  # a node listens here by default


def shown_blocks(page):
    """Yields the commands of each ```console block with their outputs."""
    for block in re.findall(r"```console\n(.*?)```", (ROOT / page).read_text(encoding="utf-8"), re.S):
        yield [tuple(shown.partition("\n")[::2]) for shown in re.split(r"^\$ ", block, flags=re.M)[1:]]


def shown_commands(page):
    return [shown for block in shown_blocks(page) for shown in block]


@pytest.fixture
def environment():
    return {**os.environ, "PATH": f"{PROGRAM.parent}:{os.environ['PATH']}"}


@pytest.fixture
def node(environment, tmp_path):
    """Starts the node in the README, but on a free port."""
    command = ["ottla", "node", "--set", "listeners=PLAINTEXT://127.0.0.1:0"]
    process = subprocess.Popen(
        command, env=environment, cwd=tmp_path, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
    )
    try:
        yield re.search(r"PLAINTEXT://([\w.:]+)", process.stdout.readline())[1]
        process.send_signal(signal.SIGTERM)
        assert process.wait(timeout=20) == 0
    finally:
        process.kill()
        process.wait()


def check(command, output, environment):
    done = subprocess.run(["bash", "-c", command], env=environment, capture_output=True, text=True, timeout=20)
    assert done.returncode == 0, done.stderr
    assert done.stdout == output


@pytest.mark.parametrize(
    "command, output", [shown for shown in shown_commands("README.md") if shown[0].startswith("ottla wire")]
)
def test_a_command_prints_the_output_in_the_readme(command, output, environment):
    check(command, output, environment)


def test_the_node_in_the_readme_serves_the_client_in_the_readme(node, environment):
    commands = shown_commands("README.md")
    assert commands[0] == ("ottla node", "")
    if shutil.which("kcat") is None:
        pytest.skip("kcat is not installed")
    with_address = [shown for shown in commands if NODE_ADDRESS in shown[0]]
    assert len(with_address) >= 2
    for command, output in with_address:
        check(command.replace(NODE_ADDRESS, node), output, environment)


def test_every_command_in_the_readme_is_tested():
    of_manual = [command for command, _ in shown_commands("cluster/MANUAL.md")]  # manual_test.py runs them
    for command, _ in shown_commands("README.md"):
        assert command in of_manual or command.startswith("ottla wire") or NODE_ADDRESS in command, command


def test_the_readme_has_examples():
    assert len(shown_commands("README.md")) >= 6
    assert [len(shown_code(language)) for language in ("python", "c")] == [9, 1]


# --- Python and C


def shown_code(language):
    return re.findall(rf"```{language}\n(.*?)```", (ROOT / "README.md").read_text(encoding="utf-8"), re.S)


@pytest.fixture
def python(tmp_path):
    """Runs Python code with the package and a Kafka client."""
    pytest.importorskip(
        "ottla", reason="what makes the wheel could not be fetched: the package registry does not answer"
    )
    if not (CLIENTS / "confluent_kafka").is_dir():
        pytest.skip("confluent-kafka could not be fetched: the package registry does not answer")

    def run(*arguments):
        environment = {**os.environ, "PYTHONPATH": str(CLIENTS), "TMPDIR": str(tmp_path)}
        done = subprocess.run(
            [sys.executable, *arguments], cwd=tmp_path, env=environment, capture_output=True, text=True, timeout=60
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    return run


def test_the_first_example_has_ten_lines_and_prints_its_result(python):
    lines = shown_code("python")[0]
    assert len([line for line in lines.splitlines() if line.strip()]) <= 10
    record, servers = re.findall(r"print\(.*\)  # (.*)", lines)
    assert re.fullmatch(re.escape(record) + r"\n127\.0\.0\.1:\d+\n", python("-c", lines))
    assert servers.startswith("127.0.0.1:")


def test_the_settings_in_the_readme_exist(python, tmp_path):
    python(
        "-c",
        "import logging, ottla\nwith "
        + shown_code("python")[1].strip()
        + " as cluster:\n    cluster.bootstrap_servers",
    )
    assert (tmp_path / "data" / "meta.properties").exists()


def test_the_client_in_the_readme_works(python):
    shown = textwrap.indent(shown_code("python")[2].replace('"localhost:9092"', "cluster.bootstrap_servers"), "    ")
    printed = python("-c", f"import ottla\nwith ottla.Cluster() as cluster:\n{shown}")
    assert re.match(r"\d\n", printed) and "{'id': 3, 'country': 'fr'}" in printed


def test_the_tables_in_the_readme_work(python):
    pytest.importorskip("duckdb", reason="duckdb could not be fetched: the package registry does not answer")
    pytest.importorskip("polars", reason="polars could not be fetched: the package registry does not answer")
    shown = textwrap.indent(shown_code("python")[3], "    ")
    printed = python(
        "-c",
        f"""import duckdb, ottla, polars
with ottla.Cluster() as kafka:
    orders = kafka.topic("orders", value="json")
    orders.send_many([{{"id": 1}}, {{"id": 2}}], key=lambda order: "eu")
{shown}
""",
    )
    assert "eu" in printed and "shape: (2, 6)" in printed


def test_the_group_in_the_readme_works(python):
    shown = textwrap.indent(shown_code("python")[4].replace('group="billing"', 'group="billing", follow=False'), "    ")
    printed = python(
        "-c",
        f"""import ottla
handle = lambda record: print(record.value)
with ottla.Cluster() as kafka:
    orders = kafka.topic("orders", value="str")
    orders.send_many(["tea", "milk"])
{shown}
    kafka.group("billing").wait_until_caught_up()
""",
    )
    assert printed == "tea\nmilk\n"


def test_the_consumer_in_the_readme_works(python):
    shown = textwrap.indent(shown_code("python")[5], "    ")
    printed = python(
        "-c",
        f"""import ottla
seen = []
running = lambda: len(seen) < 2
handle = lambda record: seen.append(record.value)
load = save = lambda partitions: print(sorted(partitions))
with ottla.Cluster() as kafka:
    kafka.topic("refunds", value="json").send(1).result()
    kafka.topic("orders", value="json").send(2).result()
{shown}
    print(sorted(seen), [record.value_bytes for record in recent])
""",
    )
    assert printed.endswith("\n[('orders', 0), ('refunds', 0)]\n[1, 2] [b'2']\n")


def test_the_transactions_in_the_readme_work(python):
    shown = textwrap.indent(shown_code("python")[6].replace('group="billing"', 'group="billing", follow=False'), "    ")
    printed = python(
        "-c",
        f"""import ottla
bill = lambda record: b"bill for " + record.value_bytes
with ottla.Cluster() as kafka:
    orders = kafka.topic("orders", value="str")
    orders.send_many(["tea", "milk"])
{shown}
    print([record.value for record in kafka.topic("invoices").read()], kafka.group("billing").lag())
""",
    )
    assert printed == "[b'bill for tea', b'bill for milk'] 0\n"


def test_the_client_for_asyncio_in_the_readme_works(python):
    shown = textwrap.indent(shown_code("python")[7].replace('"localhost:9092"', "servers"), "    ")
    printed = python(
        "-c",
        f"import asyncio, ottla\nasync def main(servers):\n{shown}\nwith ottla.Cluster() as cluster:\n"
        "    asyncio.run(main(cluster.bootstrap_servers))",
    )
    assert printed == "{'id': 5}\n"


def test_the_fixtures_in_the_readme_work(python, tmp_path):
    (tmp_path / "test_readme.py").write_text("import pytest\n\n" + shown_code("python")[8])
    assert "1 passed" in python("-m", "pytest", "-q", "-p", "no:cacheprovider", "test_readme.py")


def test_the_c_example_opens_a_cluster(tmp_path):
    program = """
        #include <ottla/ottla.h>
        #include <stdio.h>
        int main(void) {
          %s
          puts(error == NULL ? servers : ottla_error_message(error));
          ottla_cluster_destroy(cluster);
          return error != NULL;
        }
    """
    (tmp_path / "shown.c").write_text(textwrap.dedent(program) % shown_code("c")[0])
    build = PROGRAM.parents[1]
    flags = [
        "-std=c11",
        "-Wall",
        "-Wextra",
        "-pedantic",
        "-Werror",
        f"-I{build}/include",
        f"-L{build}/lib",
        "-lottla",
        f"-Wl,-rpath,{build}/lib",
    ]
    subprocess.run(
        [*os.environ.get("OTTLA_CC", "gcc").split(), "shown.c", *flags, "-o", "shown"], cwd=tmp_path, check=True
    )
    printed = subprocess.run(["./shown"], cwd=tmp_path, capture_output=True, text=True, timeout=20)
    assert (printed.returncode, printed.stderr) == (0, "") and re.fullmatch(r"127\.0\.0\.1:\d+\n", printed.stdout)


PAGES = ["README.md", "ARCHITECTURE.md", "CONTRIBUTING.md", "SECURITY.md", "CHANGELOG.md", "cluster/MANUAL.md"]


@pytest.mark.parametrize("page", PAGES)
def test_no_placeholder_is_left(page):
    assert re.findall(r"@[A-Z_]+@", (ROOT / page).read_text(encoding="utf-8")) == []


@pytest.mark.parametrize("page", PAGES)
def test_links_lead_to_files_that_exist(page):
    for target in re.findall(r"\]\((?!http)([^)#]+)", (ROOT / page).read_text(encoding="utf-8")):
        assert ((ROOT / page).parent / target).exists(), f"{page} links to {target}, which is not there"


def test_architecture_names_only_files_that_exist():
    """Paths from the root anywhere on the page, and in the table of modules the files that one starts with."""
    text = (ROOT / "ARCHITECTURE.md").read_text(encoding="utf-8")
    modules = re.findall(r"^\| `((?:core|cluster|capi|python)[\w/]*)` \| [^|]*\| (.*) \|$", text, re.M)
    assert len(modules) >= 18
    named = [f"{module}/{file}" for module, files in modules for file in re.findall(r"`([^`]+)`", files)]
    named += re.findall(r"`((?:core|cluster|capi|python|bindings-tests)/(?![^`]*(?:NN_|NAME|\*))[\w/.-]+)`", text)
    assert len(named) >= 70
    missing = [path for path in named if not (ROOT / path).exists()]
    assert missing == []
