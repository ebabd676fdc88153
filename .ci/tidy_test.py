"""A finding of clang-tidy fails the check, in whichever changed file it is."""

import json
import pathlib
import shutil

import pytest
import scripts

tidy = scripts.load("tidy")
pytestmark = pytest.mark.slow  # it needs Clang

CLEAN = {"core/a.h": "int a();", "core/a.cc": '#include "core/a.h"\nint a() { return 1; }', "core/b.cc": "int b();"}
FINDINGS = {
    "readability-identifier-naming": ("core/a.h", "int BadName();"),
    "bugprone-integer-division": ("core/b.cc", "double half(int n) { return 1.0 * (n / 2); }"),
    "clang-analyzer-core.NullDereference": ("core/b.cc", "int read(int* at) { return at ? 0 : *at; }"),
}


@pytest.fixture
def build(tmp_path, monkeypatch):
    """A build with one unity batch."""
    shutil.copy(pathlib.Path(__file__).parents[1] / ".clang-tidy", tmp_path)
    monkeypatch.chdir(tmp_path)
    unit = tmp_path / "build/Unity/unit.cxx"
    unit.parent.mkdir(parents=True)
    unit.write_text(f'#include "{tmp_path}/core/a.cc"\n#include "{tmp_path}/core/b.cc"\n')
    entry = {"file": str(unit), "command": f"c++ -I{tmp_path} --param=gcc-only=1 -o unit.o -c {unit}"}
    (tmp_path / "build/compile_commands.json").write_text(json.dumps([entry]))
    (tmp_path / "build/modules.txt").write_text("core: \n")
    (tmp_path / "core").mkdir()
    for name, text in CLEAN.items():
        (tmp_path / name).write_text(text)
    return tmp_path / "build"


def test_clean_sources_pass(build, capsys):
    assert tidy.run(build) == 0 and "no findings in 2 sources" in capsys.readouterr().out


@pytest.mark.parametrize("check", FINDINGS)
def test_a_planted_finding_fails_if_its_file_has_changed(build, capsys, check):
    name, text = FINDINGS[check]
    pathlib.Path(name).write_text(text)
    for changed in (None, {name}):
        assert tidy.run(build, changed) == 1 and f"[{check}" in capsys.readouterr().out
    assert tidy.run(build, {"README.md"}) == 0


def test_the_modules_of_a_shared_batch_are_checked_apart(build):
    sources = ["core/a.cc", "core/b.cc", "core/inner/c.cc"]
    (build / "Unity/unit.cxx").write_text("".join(f'#include "{build.parent / source}"\n' for source in sources))
    (build / "modules.txt").write_text("core: \ncore/inner: core\n")
    assert [batch for batch, _ in tidy.batches(build)] == [sources[:2], sources[2:]]


def test_sources_that_the_time_limit_leaves_out_are_counted(build, capsys):
    assert tidy.run(build, seconds=0) == 0 and "2 sources UNCHECKED" in capsys.readouterr().out
