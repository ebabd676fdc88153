"""The pages name only files that exist: in links, in code spans, in the table of modules and in the code map."""

import posixpath
import re

import pytest
from pages import ROOT, Page, all_pages

PATH = re.compile(r"(core|cluster|capi|python|bindings-tests|docs|examples|notebooks|\.ci|\.cmake)/[\w/.-]+")
FILE = re.compile(r"[\w.]+\.(h|cc|py|inc)")
PLACEHOLDER = re.compile(r"NN_|NAME")


def missing_paths(page):
    """Of the code spans that are paths from the root, and of the relative links."""
    paths = [span for span in page.spans() if PATH.fullmatch(span) and not PLACEHOLDER.search(span)]
    links = re.findall(r"\]\((?!\w+:)([^)#\s]+)", re.sub(r"`[^`]+`", "", page.prose))
    paths += [posixpath.normpath(posixpath.join(posixpath.dirname(page.name), link)) for link in links]
    return [path for path in paths if not (ROOT / path).exists()]


@pytest.mark.parametrize("page", all_pages(), ids=lambda page: page.name)
def test_a_page_names_only_files_that_exist(page):
    assert missing_paths(page) == []


def test_a_missing_file_is_found():
    text = "`core/client/client.h`, `core/client/gone.h`, `core/NAME.h`, [a](../LICENSE), [b](gone.md#top), [c](#top)"
    assert missing_paths(Page("docs/wrong.md", text)) == ["core/client/gone.h", "docs/gone.md"]


def test_the_table_of_modules_is_complete_and_its_files_exist():
    rows = dict(re.findall(r"^\| `([\w/]+)` \| [^|]*\| (.*) \|$", Page("ARCHITECTURE.md").text, re.M))
    modules = re.findall(r"^ottla_module\(([\w/]+)", (ROOT / "CMakeLists.txt").read_text(encoding="utf-8"), re.M)
    assert modules and set(modules) <= set(rows)
    paths = [f"{module}/{file}" for module, files in rows.items() for file in re.findall(r"`([^`]+)`", files)]
    assert [path for path in paths if not (ROOT / path).exists()] == []


def test_a_bare_file_name_in_the_code_map_lies_beside_the_path_before_it():
    paths, folder = [], None
    for span in Page("docs/internals/code-map.md").spans():
        if PATH.fullmatch(span):
            folder = ROOT / span if (ROOT / span).is_dir() else (ROOT / span).parent
        elif FILE.fullmatch(span):
            paths.append(folder / span)
    assert paths and [path for path in paths if not path.exists()] == []
