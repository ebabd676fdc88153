"""The examples for other languages are tests that bring their own cluster.

They pass with the library as users install it.
"""

import os
import pathlib
import shutil
import subprocess

import pytest
from harness import languages
from harness.fetched import go_environment, need
from harness.fetching import CLIENTS, Missing, run

ROOT = pathlib.Path(__file__).parents[3]
EXAMPLES = ROOT / "examples"
SECONDS = 600  # Rust's client is compiled with all its dependencies


@pytest.fixture(scope="module")
def installed(tmp_path_factory):
    """The folders in which compilers and programs find the library, by the variable that lists such folders."""
    program = pathlib.Path(os.environ.get("OTTLA_PROGRAM", ROOT / "build/release/bin/ottla")).resolve()
    prefix = tmp_path_factory.mktemp("installed")
    subprocess.run(["cmake", "--install", program.parents[1], "--prefix", prefix], check=True, capture_output=True)
    return {
        name: next(prefix.rglob(file)).parent
        for name, file in (("LD_LIBRARY_PATH", "libottla.so"), ("PKG_CONFIG_PATH", "ottla.pc"))
    }


@pytest.fixture
def passes(installed, tmp_path):
    """Runs an example's own test in a copy of its folder.

    What it needs is fetched first, so that an unreachable registry is no failure.
    """

    def check(name, environment, fetch, test):
        folder = tmp_path / name
        shutil.copytree(EXAMPLES / name, folder)
        try:
            variables = languages.with_folders(environment(), installed)
            run(f"what examples/{name} needs", fetch, cwd=folder, env=variables)
        except Missing as missing:
            if "does not answer" in str(missing) or "this machine cannot" in str(missing):
                pytest.skip(str(missing))
            raise
        done = subprocess.run(test, cwd=folder, env=variables, capture_output=True, text=True, timeout=SECONDS)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    return check


def test_an_example_keeps_the_libraries_of_an_unpacked_compiler(passes, installed):
    """A machine with a Rust of its own does not need them, and so does not show this."""
    output = passes(
        "rust", lambda: os.environ | {"LD_LIBRARY_PATH": "/unpacked/lib"}, ["true"], ["printenv", "LD_LIBRARY_PATH"]
    )
    assert output == f"{installed['LD_LIBRARY_PATH']}:/unpacked/lib\n"


@pytest.mark.long
def test_go(passes):
    assert "PASS: TestOrdersComeBack" in passes(
        "go", go_environment, ["go", "mod", "download"], ["go", "test", "-v", "./..."]
    )


@pytest.mark.long  # it compiles its crates for minutes
def test_rust(passes):
    def environment():
        return languages.environment("rust") | {"CARGO_TARGET_DIR": str(CLIENTS / "rust-build" / "target")}

    assert "2 passed" in passes("rust", environment, ["cargo", "fetch"], ["cargo", "test"])


def test_node(passes):
    install = ["npm", "ci", "--silent", "--no-audit", "--no-fund", "--ignore-scripts"]
    assert "# pass 2" in passes(
        "node", lambda: languages.environment("node"), install, ["node", "--test", "--test-reporter=tap"]
    )


@pytest.mark.long
def test_java(passes):
    def environment():
        need("mvn")
        need("javac")
        return dict(os.environ)

    maven = ["mvn", "-B", "test"]
    fetch = [
        *maven,
        "-Dtest=None",
        "-Dsurefire.failIfNoSpecifiedTests=false",
    ]  # runs no test, but shows whether the registry answers
    assert "Tests run: 2, Failures: 0, Errors: 0, Skipped: 0" in passes("java", environment, fetch, maven)
