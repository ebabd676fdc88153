"""Tests of the installed package: its files, its types and its program."""

import importlib.metadata
import pathlib
import re
import signal
import subprocess
import sys
import textwrap

import ottla
import pytest
from helpers import ROOT, responds

pytestmark = pytest.mark.not_sanitized("it checks the files and the types of the wheel as it is shipped")

PACKAGE = pathlib.Path(ottla.__file__).parent


def run(*command, code=0, **options):
    done = subprocess.run([str(part) for part in command], capture_output=True, text=True, timeout=120, **options)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout


def test_the_tests_use_the_installed_package():
    assert ROOT / "python" not in PACKAGE.parents


def test_the_version_is_that_of_the_project():
    output = re.search(r"project\(ottla VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
    assert ottla.__version__ == importlib.metadata.version("ottla") == output


def test_the_package_has_the_licence():
    licence = [file for file in importlib.metadata.files("ottla") if file.name == "LICENSE"]
    assert len(licence) == 1
    assert licence[0].read_text() == (ROOT / "LICENSE").read_text()
    assert importlib.metadata.metadata("ottla")["License-Expression"] == "Apache-2.0"


@pytest.mark.linux("the licences come from Debian")
def test_the_package_has_the_licences_of_its_libraries():
    """Those that auditwheel put into the wheel, and those that are compiled in, which in a portable wheel are all."""
    files = importlib.metadata.files("ottla")
    bundled = {re.match(r"lib([a-z0-9]+)", file.name)[1] for file in files if file.parts[0] == "ottla.libs"}
    compiled_in = {
        "pybind11",
        "kj",
        "capnp",
        "zlib",
        "isal",
        "lz4",
        "zstd",
        "snappy",
        "re2",
        "spdlog",
        "fmt",
        "cli11",
        "protobuf",
        "llhttp",
        "nlohmann-json",
    }
    licences = {file.stem: file.read_text() for file in files if file.parts[-3:-1] == ("licenses", "others")}
    assert bundled | compiled_in <= set(licences)
    assert [name for name, text in licences.items() if "copyright" not in text.lower()] == []


def test_the_package_has_no_superfluous_files():
    names = {file.name for file in PACKAGE.rglob("*") if file.is_file() and "__pycache__" not in file.parts}
    folders = ROOT / "python/ottla", ROOT / "cluster/server/console/web"
    sources = {file.name for folder in folders for file in folder.rglob("*") if file.is_file()}
    library = "libottla.0.dylib" if sys.platform == "darwin" else "libottla.so.0"
    headers = {"ottla.h", "ottla.hpp", "error_codes.h"}
    assert names - sources == {"ottla", next(PACKAGE.glob("_native*.so")).name, library, *headers}


def test_a_c_program_needs_only_the_package(tmp_path):
    library = pathlib.Path(ottla.get_library())
    assert library.parent == PACKAGE and PACKAGE in pathlib.Path(ottla.get_include()).parents
    flags = "-I", ottla.get_include(), library, f"-Wl,-rpath,{library.parent}"
    run("gcc", "-std=c11", ROOT / "examples/c/orders.c", *flags, "-o", tmp_path / "orders")
    assert run(tmp_path / "orders", env={}).endswith("billed sugar\n")


def script():
    return pathlib.Path(sys.executable).parent / "ottla"


@pytest.mark.parametrize("command", [[sys.executable, "-m", "ottla"], ["the script"]])
def test_the_package_has_the_program(command, tmp_path):
    command = [script()] if command == ["the script"] else command
    assert run(*command, "--version").split() == ["ottla", ottla.__version__]
    assert "Usage: ottla" in run(*command, "--help")
    node = subprocess.Popen(
        [*command, "node", "--set", "listeners=PLAINTEXT://127.0.0.1:0"],
        cwd=tmp_path,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        text=True,
    )
    try:
        assert responds(re.search(r"PLAINTEXT://([\w.:]+)", node.stdout.readline())[1])
        node.send_signal(signal.SIGTERM)  # reaches the program itself
        assert node.wait(30) == 0
    finally:
        node.kill()
        node.communicate()


@pytest.mark.linux("macOS has no LD_LIBRARY_PATH")
def test_the_program_ignores_another_library_on_the_search_path(tmp_path):
    (tmp_path / "libottla.so.0").write_text("no library")
    assert "ottla" in run(PACKAGE / "bin/ottla", "--version", env={"LD_LIBRARY_PATH": str(tmp_path)})


def test_the_command_starts_the_program_without_importing_the_package():
    done = subprocess.run([sys.executable, "-X", "importtime", script(), "--version"], capture_output=True, text=True)
    assert re.findall(r"\S*ottla\S*$", done.stderr, re.M) == ["_ottla_program"]


@pytest.mark.linux("it reads /proc")
def test_an_import_starts_no_thread_and_opens_no_file():
    output = run(
        sys.executable,
        "-c",
        "import os, ottla; print(len(os.listdir('/proc/self/task')), len(os.listdir('/proc/self/fd')))",
        cwd="/",
    )
    bare = run(
        sys.executable,
        "-c",
        "import os; print(len(os.listdir('/proc/self/task')), len(os.listdir('/proc/self/fd')))",
        cwd="/",
    )
    assert output == bare


# --- types

USE = """
    import logging
    import pathlib
    import ottla

    with ottla.Cluster(
        pathlib.Path("/tmp/x"),
        settings={"log.retention.ms": 1000, "log.dirs": ["a"]},
        log=logging.getLogger().log, num_partitions=3,
    ) as cluster:
        servers: str = cluster.bootstrap_servers
        data: pathlib.Path = cluster.data_directory
    try:
        cluster.close()
    except ottla.SettingError as error:
        code: ottla.ErrorCode = error.code
        later: bool = error.retriable and code is not ottla.ErrorCode.ADDRESS_IN_USE
"""
MISUSE = [
    ("ottla.Cluster(num_partitions=object())", "arg-type"),
    ("ottla.Cluster(log='file')", "arg-type"),
    ("ottla.Cluster().bootstrap_servers + 1", "operator"),
    ("ottla.ErrorCode.NO_SUCH_CODE", "attr-defined"),
    ("ottla.Cluster().bootstrap", "attr-defined"),
    ("ottla.Cluster().topic('x', value='str').send(1)", "arg-type"),
]


@pytest.fixture
def mypy(tmp_path):
    pytest.importorskip("mypy", reason="mypy could not be fetched: the package registry does not answer")

    def check(text, code=0):
        (tmp_path / "use.py").write_text(textwrap.dedent(text))
        return run(
            sys.executable,
            "-m",
            "mypy",
            "--strict",
            "--cache-dir",
            ROOT / "build" / ".mypy_cache",
            "use.py",
            code=code,
            cwd=tmp_path,
        )

    return check


@pytest.mark.slow
def test_mypy_accepts_correct_use(mypy):
    mypy(USE)


@pytest.mark.thorough
def test_a_topic_knows_the_types_of_its_records(mypy):
    mypy("""
        import dataclasses
        import uuid
        from typing import Any, Optional
        from typing import assert_type
        import ottla

        def encode(id: uuid.UUID) -> bytes:
            return id.bytes

        def decode(data: bytes) -> uuid.UUID:
            return uuid.UUID(bytes=data)

        @dataclasses.dataclass
        class Order:
            id: int

        async def use(kafka: ottla.Connection, other: ottla.aio.Connection) -> None:
            assert_type(kafka.topic("x"), ottla.Topic[str, bytes])
            assert_type(kafka.topic("x", value="json"), ottla.Topic[str, Any])
            assert_type(kafka.topic("x", key="int", value="float"), ottla.Topic[Any, float])
            assert_type(kafka.topic("x", value=(encode, decode)), ottla.Topic[str, uuid.UUID])
            assert_type(kafka.topic("x", value=Order), ottla.Topic[str, Order])
            assert_type(kafka.topic("x", value=ottla.Json(Order)), ottla.Topic[str, Order])
            assert_type(other.topic("x", key=Order, value=Order), ottla.aio.Topic[Order, Order])
            assert_type(kafka.topic("x", value=kafka.subject("x-value").schema()), ottla.Topic[str, Any])
            assert_type(await other.subject("x-value").versions(), list[int])
            for record in kafka.topic("x", value="str").read():
                assert_type(record.value, Optional[str])
            async for number in other.topic("x", value="int").consume("g"):
                assert_type(number.value, Optional[int])
            for job in kafka.topic("x", value=Order).queue("g"):
                assert_type(job, ottla.Job[str, Order])
            async for awaited in other.topic("x", value=Order).queue("g"):
                assert_type(awaited.value, Optional[Order])
    """)


@pytest.mark.thorough
def test_mypy_finds_wrong_use(mypy):
    output = mypy("import ottla\n" + "\n".join(line for line, _ in MISUSE), code=1)
    assert re.findall(r"use.py:(\d+): error: .*\[([\w-]+)\]", output) == [
        (str(number), kind) for number, (_, kind) in enumerate(MISUSE, 2)
    ]


@pytest.mark.slow
def test_mypy_accepts_the_package_itself(mypy):
    """The tests of the connectors check the modules that need psycopg."""
    options = "--exclude", "connectors/(postgres|verification)/", "--cache-dir", ROOT / "build" / ".mypy_cache"
    run(sys.executable, "-m", "mypy", "--strict", "-p", "ottla", *options, cwd="/")


def test_the_stub_matches_the_extension():
    stub = (PACKAGE / "_native.pyi").read_text()
    from ottla import _native

    assert {name for name in vars(_native) if not name.startswith("__")} == set(
        re.findall(r"^(?:def|class) (\w+)", stub, re.M)
    )
    for name, body in re.findall(r"^class (\w+):\n((?:    .*\n)+)", stub, re.M):
        assert {method for method in vars(getattr(_native, name)) if not method.startswith("_")} == set(
            re.findall(r"^    (?:def )?([a-z]\w*)[(:[]", body, re.M)
        )


@pytest.mark.slow
def test_stubtest_accepts_the_stub(mypy, tmp_path):
    # A stub cannot name the metaclass of pybind11, and Producer.send is a property that returns a function. Members are
    # still compared.
    (tmp_path / "allowed").write_text("ottla._native.[A-Z][A-Za-z]+\nottla._native.Producer.send\n")
    run(sys.executable, "-m", "mypy.stubtest", "ottla._native", "--allowlist", "allowed", cwd=tmp_path)
