"""Tests that libottla.so exports exactly the functions that ottla.h declares and ottla.map lists."""

import os
import pathlib
import re
import subprocess

import pytest

pytestmark = pytest.mark.not_sanitized("it checks the library as it is shipped")

ROOT = pathlib.Path(__file__).resolve().parents[2]

HEADER = (ROOT / "capi/ottla.h").read_text()
MAP = (ROOT / "capi/ottla.map").read_text()
MAJOR, MINOR = map(int, re.findall(r"project\(ottla VERSION (\d+)\.(\d+)", (ROOT / "CMakeLists.txt").read_text())[0])

# The libraries that libottla.so may need. The wheel has to bring each of them along, so think of its size before you
# add one.
NEEDED = re.compile(
    r"^(lib(c|m|gcc_s|stdc\+\+|z|isal|lz4|zstd|snappy|llhttp|protobuf|re2|asan|ubsan|tsan)\.so(\.\d+)*"
    r"|ld-linux.*|libkj(-async)?-.*\.so|lib(absl|utf8)_.*)$"
)


def declared():
    """Each function of the header with its symbol version: "0.1" if it is stable, or "PROVISIONAL_0.1"."""
    functions = {}
    for match in re.finditer(r"/\*((?:(?!\*/).)*)\*/\s*OTTLA_API([^;]*);", HEADER, re.S):
        name = re.search(r"\b(ottla_\w+)\s*\(", match.group(2)).group(1)
        mark = re.search(r"\((?:since (\d+\.\d+)|provisional)\)\s*$", match.group(1))
        assert mark, f"{name}: its comment must end with (since ...) or (provisional)"
        functions[name] = mark.group(1) or f"PROVISIONAL_{MAJOR}.{MINOR}"
    assert len(functions) == len(re.findall(r"^OTTLA_API", HEADER, re.M)), "a function without a comment of its own"
    return functions


def listed(text=MAP):
    """Each symbol of the map with its version."""
    symbols = {}
    for version, body in re.findall(r"OTTLA_((?:PROVISIONAL_)?\d+\.\d+)\s*\{(.*?)\}", text, re.S):
        for name in re.findall(r"^\s*(ottla_\w+);", body, re.M):
            symbols[name] = version
    return symbols


def exported(library):
    symbols = {}
    for line in subprocess.run(
        ["nm", "-D", "--defined-only", str(library)], check=True, capture_output=True, text=True
    ).stdout.splitlines():
        _, kind, name = line.split()
        if kind == "A":
            continue  # a version, not a function
        name, _, version = name.partition("@@")
        symbols[name] = (kind, version.removeprefix("OTTLA_"))
    return symbols


def test_the_header_and_the_list_agree():
    assert declared() == listed()


def test_the_library_exports_exactly_the_list(library):
    assert exported(library) == {name: ("T", version) for name, version in listed().items()}


def test_the_comparison_is_not_empty():
    """Guards against a pattern that no longer finds anything: empty lists would be equal."""
    assert len(listed()) > 20
    assert "ottla_cluster_open" in declared()


def test_no_function_is_newer_than_the_library():
    versions = {since.removeprefix("PROVISIONAL_") for since in declared().values()}
    assert all(tuple(map(int, version.split("."))) <= (MAJOR, MINOR) for version in versions)


def dynamic(library, tag):
    text = subprocess.run(["readelf", "-dW", str(library)], check=True, capture_output=True, text=True).stdout
    return re.findall(rf"\({tag}\).*\[(.*)\]", text)


def test_the_namespace_of_ottla_hpp_has_the_version():
    assert f"inline namespace v{MAJOR}_{MINOR} {{" in (ROOT / "capi/ottla.hpp").read_text()


def test_the_soname_has_the_version_of_the_interface(library):
    assert dynamic(library, "SONAME") == ["libottla.so.0"]


def test_the_library_needs_only_known_libraries(library):
    unknown = [name for name in dynamic(library, "NEEDED") if not NEEDED.match(name)]
    assert unknown == []


def test_the_header_defines_only_arrows_structures_and_no_enums():
    """Handles are declared but never defined, and the only function types are callbacks."""
    without_comments = re.sub(r"/\*.*?\*/", "", HEADER, flags=re.S)
    assert re.findall(r"\bstruct\s+(\w*)\s*\{", without_comments) == ["ArrowSchema", "ArrowArray", "ArrowArrayStream"]
    assert not re.search(r"\benum\s+\w*\s*\{", without_comments)
    for handle in re.findall(r"typedef struct (\w+) (\w+);", without_comments):
        assert handle[0] == handle[1]


@pytest.mark.parametrize("file", ["lib/libottla.so", "bin/ottla"])
@pytest.mark.linux("it checks the flags of ELF files")
def test_what_is_shipped_is_hardened(build, file):
    command = ["readelf", "--wide", "--program-headers", "--dynamic", "--dyn-syms", build / file]
    text = subprocess.check_output(command, text=True, env=os.environ | {"LC_ALL": "C"})
    for pattern in ("type is DYN", "GNU_RELRO", "BIND_NOW", "GNU_STACK.* RW ", "__stack_chk_fail", r"__\w+_chk@"):
        assert re.search(pattern, text), pattern
