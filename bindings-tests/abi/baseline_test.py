"""Tests that the stable ABI only grows: everything in baseline.c is unchanged, and every addition is in baseline.c.

Names that ottla.h marks as provisional may change. abi_test.py checks that the library exports exactly the symbols of
ottla.map.
"""

import pathlib
import re
import shutil
import subprocess

import pytest
from abi_test import ROOT, listed

pytestmark = pytest.mark.not_sanitized("it checks the library as it is shipped")

BASELINE = pathlib.Path(__file__).with_name("baseline.c")
FILES = ("ottla.h", "error_codes.h", "ottla.map")

# These have no fixed value: the version, include guards, and attributes.
NOT_CONSTANTS = re.compile(r"OTTLA_(VERSION_(MAJOR|MINOR|PATCH|NUMBER)|OTTLA_H|ERROR_CODES_H|API|NODISCARD|NOEXCEPT)")


@pytest.fixture
def api(tmp_path):
    """A copy of the files that define the API, in a directory with the name that #include expects."""
    directory = tmp_path / "ottla"
    directory.mkdir()
    for name in FILES:
        shutil.copy(ROOT / "capi" / name, directory)
    return directory


def baseline_rows():
    """Each name in the baseline. A function has its symbol version, and other names have None."""
    rows, version = {}, None
    for kind, name in re.findall(r"^([A-Z]+)\(([\w.]+)", BASELINE.read_text(), re.M):
        if kind == "SINCE":
            version = name
        else:
            assert name not in rows, f"{name} has two rows"
            rows[name] = version if kind == "SIGNATURE" else None
    return rows


def declared_names(api):
    """The functions, types and constants of the headers."""
    code = re.sub(r"/\*.*?\*/", "", (api / "ottla.h").read_text() + (api / "error_codes.h").read_text(), flags=re.S)
    names = set(re.findall(r"\b(?:ottla|OTTLA)_\w+", code)) - {"ottla_error_codes"}  # the tag of the enum
    return {name for name in names if not NOT_CONSTANTS.fullmatch(name)}


def provisional_names(api):
    """The functions, types and constants whose comment ends with (provisional)."""
    marked = re.findall(r"\(provisional\) \*/\n((?:#define .*\n)+|[^;]*;)", (api / "ottla.h").read_text())
    return set(re.findall(r"(?<=#define )\w+|\bottla_\w+(?=[(;])", "".join(marked)))


def violations(api):
    rows, names, symbols = baseline_rows(), declared_names(api), listed((api / "ottla.map").read_text())
    found = [f"{name} was removed" for name in sorted(set(rows) - names)]
    provisional = provisional_names(api)
    stable = (names | set(symbols)) - provisional
    found += [f"{name} is new: append it to {BASELINE.name}" for name in sorted(stable - set(rows))]
    frozen = set(re.findall(r"\w+", BASELINE.read_text()))  # includes the types that stable functions use
    found += [f"{name} is part of the stable ABI, and cannot be provisional" for name in sorted(provisional & frozen)]
    for name, version in rows.items():
        if version is not None and symbols.get(name) != version:
            found.append(f"{name} is no longer exported with the symbol version {version}")
    command = ["gcc", "-std=c11", "-pedantic-errors", "-fsyntax-only", "-I", api.parent, BASELINE]
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode != 0:
        found += re.findall(r'static assertion failed: "(.*)"', done.stderr) or [done.stderr]
    return found


def test_the_api_matches_the_baseline(api):
    found = violations(api)
    assert not found, "The stable ABI only grows, so that existing programs keep working:\n" + "\n".join(found)


@pytest.mark.parametrize(
    "file, old, new, expected",
    [
        ("ottla.h", "ottla_code_count(", "ottla_code_total(", "ottla_code_count was removed"),
        ("ottla.h", "ottla_code_at(size_t", "ottla_code_at(int32_t", "ottla_code_at has changed its type"),
        ("ottla.h", "int32_t ottla_error_code(", "int64_t ottla_error_code(", "ottla_error_code has changed its type"),
        ("ottla.h", "int32_t level", "int64_t level", "ottla_log_callback has changed its type"),
        ("ottla.h", "struct ottla_queue ottla_queue", "void ottla_queue", "ottla_queue has changed its type"),
        ("ottla.h", "OTTLA_LOG_ERROR 3", "OTTLA_LOG_ERROR 4", "OTTLA_LOG_ERROR has changed its value"),
        ("ottla.h", "#define OTTLA_LOG_ERROR", "#define OTTLA_LOG_FATAL", "OTTLA_LOG_ERROR was removed"),
        (
            "ottla.h",
            "#define OTTLA_LOG_ERROR",
            "#define OTTLA_LOG_FATAL 4\n#define OTTLA_LOG_ERROR",
            "OTTLA_LOG_FATAL is new",
        ),
        ("ottla.h", "typedef void (*", "void ottla_new(void);\ntypedef void (*", "ottla_new is new"),
        ("ottla.h", "queue. (since 0.1)", "queue. (provisional)", "ottla_producer_open is part of the stable ABI"),
        ("ottla.h", "simulation. (provisional)", "simulation. (since 0.1)", "ottla_simulation_destroy is new"),
        ("error_codes.h", "CLOSED = -103", "CLOSED = -199", "OTTLA_ERROR_CLOSED has changed its value"),
        ("ottla.map", "ottla_version;", "", "ottla_version is no longer exported"),
        ("ottla.map", "OTTLA_0.1 {", "OTTLA_0.9 {", "ottla_version is no longer exported with the symbol version 0.1"),
    ],
)
def test_a_change_is_reported(api, file, old, new, expected):
    text = (api / file).read_text()
    assert old in text
    (api / file).write_text(text.replace(old, new))
    assert any(violation.startswith(expected) for violation in violations(api))


@pytest.mark.parametrize(
    "old, new",
    [
        ("int64_t to_us", "int32_t to_us"),
        ("ottla_simulation_rewind", "ottla_simulation_replay"),
        ("ottla_worker", "ottla_share_consumer"),
        ("OTTLA_JOB_UNSTARTED 5", "OTTLA_JOB_UNSTARTED 4"),
    ],
)
def test_a_provisional_name_may_change(api, old, new):
    assert old in (api / "ottla.h").read_text()
    for name in FILES:
        (api / name).write_text((api / name).read_text().replace(old, new))
    assert violations(api) == []
