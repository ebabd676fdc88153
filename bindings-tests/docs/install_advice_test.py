"""Ottla is not published, so nothing may tell a user to install it by its name, which anybody could take."""

import importlib.metadata
import json
import re
import shlex
import subprocess
import tomllib

import pytest
from ottla._common.extras import install_command
from pages import ROOT

NAME = "ottla"
INSTALLER = r"\b(pip3?|pipx|uv pip|uv tool|uv|poetry|conda|mamba|micromamba) +(install|add)\b"
BY_NAME = re.compile(rf"""(?<![\w/.{{-]){NAME}\[[a-z{{]|{INSTALLER}[^\n`#;&|]*?[ '"]{NAME}(?![\w/-]|\.\w)""")


def test_no_page_and_no_message_installs_ottla_by_its_name():
    # The extras in pyproject.toml name each other, which pip resolves within the file that it was given.
    pattern = rf"{NAME}\[|(install|add) .*{NAME}"
    search = ["git", "-c", "safe.directory=*", "grep", "--untracked", "-InE", pattern, "--", ".", ":!pyproject.toml"]
    lines = subprocess.run(search, cwd=ROOT, capture_output=True, text=True, check=True).stdout.splitlines()
    assert [line for line in lines if BY_NAME.search(line)] == []


def test_the_search_tells_a_name_from_a_path():
    for text in ("pip install {}", "pip install -q pytest '{}==1'", "uv add {}.", "needs `{}[sql]`"):
        assert BY_NAME.search(text.format(NAME)), text
    for text in ("pip install {}-*.whl", "pip install './{}[sql]'", "pip install {}/", "pip install . && {} node"):
        assert not BY_NAME.search(text.format(NAME)), text


@pytest.mark.parametrize("origin", ["my checkout", "ottla-0.1.0-py3-none-any.whl"])
def test_a_message_names_where_ottla_came_from_or_else_the_libraries(tmp_path, monkeypatch, origin):
    extras = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["optional-dependencies"]
    lines = [
        f'Requires-Dist: {it}; extra == "{extra}"' for extra, requirements in extras.items() for it in requirements
    ]
    (tmp_path / "METADATA").write_text("\n".join([f"Name: {NAME}", *lines]))
    monkeypatch.setattr(importlib.metadata, "distribution", lambda name: importlib.metadata.Distribution.at(tmp_path))

    def names(extra):
        return [re.match(r"\w+", word)[0] for word in shlex.split(install_command(extra))[2:]]

    assert names("sql") == ["duckdb"]
    (tmp_path / "direct_url.json").write_text(json.dumps({"url": (tmp_path / origin).as_uri()}))
    assert names("delta") == ["deltalake", "duckdb", "pyarrow"], "the file is gone"
    (tmp_path / origin).touch()
    assert shlex.split(install_command("delta")) == ["pip", "install", f"{tmp_path / origin}[delta]"]
