"""Every block of every Markdown page runs, and prints what the page shows."""

import textwrap

import pytest
from pages import Page, PageError, all_pages, matches
from runner import run_page


def marks_of(page):
    if page.is_slow:
        return [pytest.mark.slow]
    return [] if page.name.startswith(("README.md", "docs/start/")) else [pytest.mark.thorough]


PAGES = [
    pytest.param(page, id=page.name, marks=marks_of(page))
    for page in all_pages()
    if page.blocks() and not page.needs_connectors
]


@pytest.mark.parametrize("page", PAGES)
def test_a_page_does_what_it_shows(page, tmp_path):
    run_page(page, tmp_path)


WRONG_PAGES = {
    "a command fails": ("```sh\ntrue\nfalse\n```", "false\n--- ends with 1"),
    "a command prints something else": ("```console\n$ echo 1\n2\n```", "the page shows\n2"),
    "a command prints more": ("```console\n$ echo 1\n```", "prints\n1"),
    "a command does not fail": ("<!-- test: fails -->\n```sh\ntrue\n```", "ends with 0"),
    "a pipe begins with a failure": ("```sh\nfalse | cat\n```", "ends with 1"),
    "a command that should fail is misspelt": ("<!-- test: fails -->\n```sh\notla\n```", "ends with 127"),
    "a node does not start": ("```sh\nottla node --set no.such=1 --set num.partitions=x\n```", "num.partitions"),
    "a hidden block fails": ("<!-- test: hidden\n```sh\nfalse\n```\n-->", "ends with 1"),
    "an option outlives its block": ("<!-- test: hidden; fails\n```sh\nfalse\n```\n-->\n```sh\nfalse\n```", "md:6"),
    "Python raises": ("```python\n1 / 0\n```", "ZeroDivisionError"),
    "Python prints something else": ('```python\nprint(1)\n```\n```text title="Output"\n2\n```', "the page shows\n2"),
    "an output has no program": ('```text title="Output"\n2\n```', "follows a block of Python"),
    "a block in a list fails": ("1. Run:\n\n" + textwrap.indent("```sh\nfalse\n```", "    "), "ends with 1"),
    "nothing runs a language": ("```go\npackage main\n```", "nothing runs a block of 'go'"),
    "nothing uses a file": ('```c title="a.c"\nint a;\n```', "no command follows"),
    "an excerpt is stale": ("<!-- test: from Makefile -->\n```make\nno-such-target:\n```", "does not have this"),
    "an option is misspelt": ("<!-- test: retyr -->\n```sh\ntrue\n```", "'retyr' is no option"),
    "a reason is missing": ("<!-- test: not run -->\n```sh\ntrue\n```", "'not run' is no option"),
}


@pytest.mark.parametrize("text, error", WRONG_PAGES.values(), ids=WRONG_PAGES)
def test_a_wrong_page_fails(text, error, tmp_path):
    with pytest.raises(PageError, match=error):
        run_page(Page("wrong.md", text + "\n"), tmp_path)


@pytest.mark.parametrize(
    "shown, printed, numbers_vary, expected",
    [
        ("a  b\n", " a\nb", False, True),
        ("a b", "ab", False, False),
        ("a\n...\nd", "a\nb\nc\nd", False, True),
        ("a ...", "b a", False, False),
        ("port 9092", "port 40123", False, False),
        ("port 9092", "port 40123", True, True),
        ("port 9092", "port none", True, False),
        ("Cluster 2CM4hLPsTvCmXGbGG1aI0A:", "Cluster -AECAwQFBgcICQoLDA0O_w:", False, True),
        ("ottla_partitions_count", "ottla_partitions_total", False, False),
    ],
)
def test_outputs_are_compared(shown, printed, numbers_vary, expected):
    assert matches(shown, printed, numbers_vary) == expected
