"""Runs each notebook in a fresh kernel, and compares what it shows with what is stored in it.

    python -m pytest bindings-tests/notebooks --update   # stores what they show now

Cells that show a real address, or what moves with every change of the code, are tagged `varies`: the exact milliseconds
of a simulation, and which of its nodes leads. They must show the same kinds of things, but may say something else. A
cell without the tag should show the same for every seed. What the prose claims is asserted in claims.py.
"""

import base64
import io
import pathlib
import re

import ottla
import pytest
import suite
from claims import CLAIMS

pytestmark = pytest.mark.slow

nbformat = pytest.importorskip(
    "nbformat", reason="what notebooks need could not be fetched: the package registry does not answer"
)
nbclient = pytest.importorskip(
    "nbclient", reason="what notebooks need could not be fetched: the package registry does not answer"
)
numpy = pytest.importorskip("numpy")
image = pytest.importorskip("PIL.Image")

FOLDER = pathlib.Path(__file__).parents[2] / "notebooks"
NOTEBOOKS = sorted(FOLDER.glob("*.ipynb"))
WITH_CONNECTORS = [FOLDER / "11-change-data-capture.ipynb"]  # ../connectors/guides_test.py runs these
CELL_SECONDS = 300  # nothing here takes as long, unless it hangs
UPDATES = suite.options.update
WIDGET = "application/vnd.jupyter.widget-view+json"


def number_of(path):
    return int(path.name.partition("-")[0])


def code_cells(notebook):
    return [cell for cell in notebook.cells if cell.cell_type == "code"]


def checking(number, cell):
    """A cell that checks the claims about another one. It adds no name to the notebook's."""
    return nbformat.v4.new_code_cell(
        f"__import__('sys').path.append({str(pathlib.Path(__file__).parent)!r})\n"
        f"__import__('claims').check({number}, {cell.id!r}, globals())"
    )


def run(notebook, number=None):
    """The same notebook with what its cells show now. It raises if a claim about the notebook of this number fails."""
    fresh = nbformat.from_dict(notebook)
    own, fresh.cells = fresh.cells, []
    for cell in own:
        fresh.cells += [cell, checking(number, cell)] if (number, cell.id) in CLAIMS else [cell]
    nbclient.NotebookClient(
        fresh,
        timeout=CELL_SECONDS,
        kernel_name="python3",
        coalesce_streams=True,
        store_widget_state=False,
        resources={"metadata": {"path": str(FOLDER)}},
    ).execute()
    fresh.cells = own
    for count, cell in enumerate(code_cells(fresh), 1):
        cell.metadata.pop("execution", None)  # when it ran
        for output in cell.outputs:
            output.get("data", {}).pop(WIDGET, None)  # without its kernel, it would be an error instead of the picture
        for counted in (cell, *(output for output in cell.outputs if "execution_count" in output)):
            counted.execution_count = count  # without the cells that checked claims
    fresh.metadata = {
        "kernelspec": {"display_name": "Python 3", "language": "python", "name": "python3"},
        "language_info": {"name": "python"},
    }
    return fresh


def shown(cell):
    """What a cell shows: the kind of each output, and its text. Pieces of standard output belong together."""
    found = []
    for output in cell.get("outputs", []):
        if output.output_type == "stream":
            if found and found[-1][0] == output.name:
                found[-1] = (output.name, found[-1][1] + output.text)
            else:
                found.append((output.name, output.text))
        else:
            found += [(kind, content) for kind, content in sorted(output.data.items())]
    return found


def pixels(png):
    return numpy.asarray(image.open(io.BytesIO(base64.b64decode(png))).convert("RGBA"), dtype=int)


def check_picture(now, stored, varies):
    """Another processor may round a line to the next pixel, so a few pixels may differ."""
    now = pixels(now)
    assert (now[..., 3] == 255).all(), "the picture has no ground of its own, and is unreadable on a dark page"
    if varies:
        return
    stored = pixels(stored)
    assert now.shape == stored.shape, "the picture has another size than the stored one"
    assert (abs(now - stored).max(axis=-1) > 32).mean() < 0.002, "the picture differs from the stored one"


def check(cell, stored):
    now, before = shown(cell), shown(stored)
    varies = "varies" in cell.metadata.get("tags", [])
    assert "stderr" not in dict(now), dict(now)["stderr"]
    assert [kind for kind, _ in now] == [kind for kind, _ in before], (
        f"other outputs than the stored ones, after:\n{cell.source}"
    )
    for (kind, text), (_, expected) in zip(now, before):
        if kind == "image/png":
            check_picture(text, expected, varies)
        elif not varies:
            assert text == expected, f"another output than the stored one, after:\n{cell.source}"


def check_notebook(path):
    stored = nbformat.read(path, as_version=4)
    fresh = run(stored, number_of(path))
    if UPDATES:
        nbformat.write(fresh, path)
        stored = fresh
    for cell, before in zip(fresh.cells, stored.cells):
        check(cell, before)
    assert any(kind == "image/png" for cell in fresh.cells for kind, _ in shown(cell)), "there is no picture"


@pytest.mark.parametrize("path", sorted({*NOTEBOOKS} - {*WITH_CONNECTORS}), ids=lambda path: path.stem)
def test_a_notebook_shows_what_is_stored_in_it(path):
    check_notebook(path)


def test_the_notebooks_were_run_from_top_to_bottom():
    assert NOTEBOOKS
    for path in NOTEBOOKS:
        cells = nbformat.read(path, as_version=4).cells
        counts = [cell.execution_count for cell in cells if cell.cell_type == "code"]
        assert counts == list(range(1, len(counts) + 1)), f"{path.name} was not run from top to end"


def test_the_notebooks_sort_in_order_and_the_readme_lists_them():
    assert [number_of(path) for path in NOTEBOOKS] == list(range(1, len(NOTEBOOKS) + 1))
    assert re.findall(r"\((\S+\.ipynb)\)", (FOLDER / "README.md").read_text()) == [path.name for path in NOTEBOOKS]


def links(path):
    cells = nbformat.read(path, as_version=4).cells
    return re.findall(r"]\((\S+?)\)", "\n".join(cell.source for cell in cells if cell.cell_type == "markdown"))


def test_every_link_leads_to_a_file_that_jupyter_serves():
    """GitHub serves the whole repository. The site's build checks the links there, and their anchors."""
    [root] = re.findall(r"--ServerApp.root_dir=(\S+)", (FOLDER.parent / "Makefile").read_text())
    targets = {(FOLDER / link.partition("#")[0]).resolve() for path in NOTEBOOKS for link in links(path)}
    assert len(targets) > len(NOTEBOOKS)
    assert [it for it in targets if not (it.is_file() and it.is_relative_to((FOLDER.parent / root).resolve()))] == []


def test_every_lesson_has_a_picture_and_a_link_to_the_playground():
    pictured = set()
    for path in NOTEBOOKS:
        for cell in code_cells(nbformat.read(path, as_version=4)):
            if (found := re.search(r'ottla\.lesson\("(.+?)".*\)\Z', cell.source)) and "image/png" in dict(shown(cell)):
                assert f"../docs/playground/README.md#lesson={found[1]}" in links(path)
                pictured.add(found[1])
    assert pictured == {lesson.id for lesson in ottla.lessons()}


def test_no_notebook_is_saved_with_a_widget():
    """GitHub may refuse a notebook with the state of widgets. Without the state, Jupyter shows an error for each."""
    for path in NOTEBOOKS:
        assert WIDGET not in path.read_text() and "widgets" not in nbformat.read(path, as_version=4).metadata, path.name


def test_every_claim_has_its_cell_and_every_notebook_has_claims():
    cells = {(number_of(path), cell.id) for path in NOTEBOOKS for cell in code_cells(nbformat.read(path, as_version=4))}
    assert set(CLAIMS) - cells == set()
    assert {number for number, _ in CLAIMS} == {number for number, _ in cells}


def test_a_false_claim_fails():
    false = notebook("billed = [4, 5]")
    false.cells[0].id = "resume"
    with pytest.raises(
        nbclient.exceptions.CellExecutionError, match="(?s)billing_resumes_with_order_5.*AssertionError"
    ):
        run(false, 1)


def notebook(*sources, tags=()):
    cells = [nbformat.v4.new_code_cell(source) for source in sources]
    for cell in cells:
        cell.metadata["tags"] = list(tags)
    return nbformat.v4.new_notebook(cells=cells)


def test_this_test_can_fail():
    """One kernel runs all of them, because a kernel takes a while to start."""
    plot = "import matplotlib.pyplot as plt; _ = plt.figure(figsize=(1, 1), facecolor='{}').add_subplot().axis('off')"
    sources = [
        "print(1)",
        "import sys; print(1, file=sys.stderr)",
        "1",
        "print(2)",
        *(plot.format(ground) for ground in ("white", "black", "none")),
    ]
    one, complaint, value, two, light, dark, bare = run(notebook(*sources)).cells
    for cell in (one, value, light):
        check(cell, cell)
    for cell, stored, text in (
        (complaint, complaint, "1"),
        (value, one, "other outputs"),
        (one, value, "other outputs"),
        (two, one, "another output"),
        (dark, light, "differs"),
        (bare, light, "no ground"),
    ):
        with pytest.raises(AssertionError, match=text):
            check(cell, stored)
    two.metadata["tags"] = dark.metadata["tags"] = ["varies"]
    check(two, one)
    check(dark, light)
    with pytest.raises(nbclient.exceptions.CellExecutionError, match="ZeroDivisionError"):
        run(notebook("1 / 0"))
