"""Tests that the extension uses only the exported functions of the C library. So C can do whatever Python can."""

import pathlib
import re
import subprocess

import pytest
from helpers import ROOT
from ottla import _native

pytestmark = [
    pytest.mark.not_sanitized("it checks the symbols of the wheel as it is shipped"),
    pytest.mark.linux(".ci/macho.py checks the files for macOS"),
]

PACKAGE = pathlib.Path(_native.__file__).parent


def symbols(path, *options):
    return subprocess.run(["nm", "-D", *options, str(path)], check=True, capture_output=True, text=True).stdout


def functions_of_the_header():
    return set(
        re.findall(r"\b(ottla_\w+)\s*\(", re.sub(r"/\*.*?\*/", "", (ROOT / "capi/ottla.h").read_text(), flags=re.S))
    )


def test_the_extension_calls_only_functions_of_the_header():
    called = set(re.findall(r"\bU (\w*ottla\w*)", symbols(_native.__file__, "--undefined-only")))
    assert "ottla_cluster_open" in called
    assert called <= functions_of_the_header()


def test_the_extension_includes_only_public_headers():
    sources = sorted((ROOT / "python" / "src").iterdir())
    assert len(sources) > 5
    for source in sources:
        for included in re.findall(r'#include ["<]([^">]*)[">]', source.read_text()):
            allowed = ("ottla/ottla.h", "pybind11/", "fast_float/", "python/src/")
            assert "/" not in included or included.startswith(allowed), f"{source.name}: {included}"


def test_the_extension_exports_only_its_module():
    shown = {line.split()[-1].split("@")[0] for line in symbols(_native.__file__, "--defined-only").splitlines()}
    assert {name for name in shown if not name.startswith("_Z")} <= {"PyInit__native", "_init", "_fini"}


def test_the_package_has_the_whole_c_library():
    """The package brings the C library along, with all functions of the header."""
    library = next(PACKAGE.glob("libottla.so.*"))
    shown = {
        line.split()[-1].split("@")[0] for line in symbols(library, "--defined-only").splitlines() if " T " in line
    }
    assert shown == {*functions_of_the_header(), "ottla_program_main"}


def test_the_program_does_not_repeat_the_code_of_the_library():
    assert (PACKAGE / "bin/ottla").stat().st_size < 1 << 20


@pytest.mark.parametrize("name", ["libottla.so", "_native"])
def test_the_binaries_are_stripped(name):
    path = next(path for path in PACKAGE.iterdir() if path.name.startswith(name) and ".so" in path.name)
    sections = subprocess.run(["readelf", "-SW", str(path)], check=True, capture_output=True, text=True).stdout
    assert ".dynsym" in sections and ".symtab" not in sections and ".debug" not in sections
