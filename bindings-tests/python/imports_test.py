"""The package has a few public modules, and its imports follow the layers in pyproject.toml."""

import ast
import pathlib
import shutil
import subprocess
import sys

import ottla
import pytest
from helpers import ROOT

pytestmark = pytest.mark.thorough

PACKAGE = pathlib.Path(ottla.__file__).parent


def lint_imports(folder):
    """Runs Import Linter on the package `ottla` in this folder."""
    program = "from importlinter.cli import lint_imports_command; lint_imports_command()"
    command = [sys.executable, "-c", program, "--no-cache", "--config", ROOT / "pyproject.toml"]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=120)


def test_no_import_runs_upwards_or_in_a_cycle():
    done = lint_imports(ROOT / "python")
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize(
    "file, text, complaint",
    [
        ("_client/admin.py", "import ottla.cluster", "ottla._client is not allowed to import ottla.cluster"),
        ("sql/rows.py", "def late():\n    import ottla.aio", "ottla.sql is not allowed to import ottla.aio"),
        ("errors.py", "if TYPE_CHECKING:\n    from ottla import plot", "errors is not allowed to import ottla.plot"),
        ("_common/sync.py", "from ottla._common import hints", "No modules or folders import each other BROKEN"),
        ("_without_layer.py", "", "ottla._without_layer"),
    ],
)
def test_a_wrong_import_is_found_however_it_is_written(tmp_path, file, text, complaint):
    shutil.copytree(ROOT / "python/ottla", tmp_path / "ottla", symlinks=True)
    with (tmp_path / "ottla" / file).open("a") as source:
        print(text, file=source)
    done = lint_imports(tmp_path)
    assert done.returncode == 1 and complaint in done.stdout, done.stdout + done.stderr


def test_no_module_imports_the_names_that_a_package_around_it_exports():
    """Import Linter finds no cycle through an enclosing `__init__.py`, as in `from ottla import Cluster`."""
    inits = {".".join(file.relative_to(PACKAGE.parent).parent.parts): file for file in PACKAGE.rglob("__init__.py")}
    exporting = {name: file.parent for name, file in inits.items() if f"from {name}" in file.read_text("utf-8")}
    for file in PACKAGE.rglob("*.py"):
        around = {name: folder for name, folder in exporting.items() if folder in file.parents}
        assert "ottla" in around
        for node in ast.walk(ast.parse(file.read_text(encoding="utf-8"))):
            if isinstance(node, ast.Import):
                assert not any(alias.name in around for alias in node.names), file
            elif isinstance(node, ast.ImportFrom):
                assert node.level == 0, file
                if folder := around.get(node.module):
                    assert {alias.name for alias in node.names} <= {path.stem for path in folder.iterdir()}, file


def test_only_these_modules_are_public():
    public = {file.stem for file in PACKAGE.glob("[a-z]*.py")}
    assert public == {"aio", "cluster", "connection", "errors", "plot", "pytest_plugin", "simulation", "testcontainers"}
    assert {file.parent.name for file in PACKAGE.glob("[a-z]*/__init__.py")} == {"connectors", "faults", "sql"}


def test_importing_the_package_loads_no_slow_module(script):
    slow = {"asyncio", "concurrent.futures", "matplotlib", "multiprocessing", "pytest"}
    slow |= {"google.protobuf", "ottla._serialization.typed", "pydantic"}
    assert script(f"import sys, ottla.plot; print(sorted({slow} & set(sys.modules)))").line() == "[]"
