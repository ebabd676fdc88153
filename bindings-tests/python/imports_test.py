"""The package has a few public modules, and no import cycle."""

import ast
import graphlib
import pathlib

import ottla
import pytest

PACKAGE = pathlib.Path(ottla.__file__).parent


def import_graph(package):
    """The modules that each module imports: also inside functions, for type checkers only, and in stubs."""
    files = {
        ".".join(("ottla", *file.relative_to(package).with_suffix("").parts)).removesuffix(".__init__"): file
        for file in package.rglob("*.py*")
        if file.suffix in (".py", ".pyi")
    }
    graph = {}
    for module, file in files.items():
        names = []
        for node in ast.walk(ast.parse(file.read_text(encoding="utf-8"))):
            if isinstance(node, ast.Import):
                names += [alias.name for alias in node.names]
            elif isinstance(node, ast.ImportFrom):
                folder = ["ottla", *file.relative_to(package).parts][: -node.level]  # empty for an absolute import
                names += [".".join(filter(None, [*folder, node.module, alias.name])) for alias in node.names]
        graph[module] = {
            max((known for known in files if f"{name}.".startswith(f"{known}.")), key=len)
            for name in names
            if name.partition(".")[0] == "ottla"
        }
    return graph


def test_there_is_no_import_cycle():
    graph = import_graph(PACKAGE)
    assert "ottla.connection" in graph["ottla.cluster"] and "ottla.sql.query" in graph["ottla.sql.session"]
    graphlib.TopologicalSorter(graph).prepare()  # its CycleError lists the cycle


def test_connectors_depend_on_sql_and_sql_not_on_them():
    def imported_by(package):
        found = (names for module, names in import_graph(PACKAGE).items() if module.startswith(package))
        return {".".join(name.split(".")[:2]) for names in found for name in names}

    assert "ottla.sql" in imported_by("ottla.connectors") and "ottla.connectors" not in imported_by("ottla.sql")


@pytest.mark.parametrize(
    "text",
    [
        "import ottla.first",
        "from ottla import first",
        "from .first import Name",
        "from ottla import Name",
        "def late():\n    from ottla.first import Name",
        "if TYPE_CHECKING:\n    from ottla.first import Name",
    ],
)
def test_a_cycle_is_found_however_it_is_written(tmp_path, text):
    (tmp_path / "__init__.py").write_text("from ottla.first import Name")
    (tmp_path / "first.py").write_text("from ottla import second")
    (tmp_path / "second.py").write_text(text)
    with pytest.raises(graphlib.CycleError):
        graphlib.TopologicalSorter(import_graph(tmp_path)).prepare()


def test_only_these_modules_are_public():
    public = {file.stem for file in PACKAGE.glob("[a-z]*.py")}
    assert public == {"aio", "cluster", "connection", "errors", "plot", "pytest_plugin", "simulation", "testcontainers"}
    assert {file.parent.name for file in PACKAGE.glob("[a-z]*/__init__.py")} == {"connectors", "faults", "sql"}


def test_importing_the_package_loads_no_slow_module(script):
    slow = {"asyncio", "concurrent.futures", "matplotlib", "multiprocessing", "pytest"}
    slow |= {"google.protobuf", "ottla._serialization.typed", "pydantic"}
    assert script(f"import sys, ottla.plot; print(sorted({slow} & set(sys.modules)))").line() == "[]"
