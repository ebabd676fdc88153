"""`make test-packages` runs these tests, as root. Each module has an isolated network of its own."""

import os
import pathlib
import sys
import tempfile

import pytest

ROOT = pathlib.Path(__file__).parents[3]
sys.path.append(str(ROOT / "cluster/cli/tests"))
os.environ["PATH"] = f"{ROOT}/build/deploy-tools/bin:{os.environ['PATH']}"

from containers import Engine, Image, own_network  # noqa: E402


@pytest.fixture(scope="module", autouse=True)
def network():
    with own_network():
        yield


@pytest.fixture(scope="session")
def open_folder():
    """Unlike pytest's own folders, other users can enter it."""
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o755)
        yield pathlib.Path(folder)


@pytest.fixture(scope="session")
def image(open_folder):
    return Image(open_folder / "image")


@pytest.fixture
def engine(image, open_folder):
    made = Engine(image, pathlib.Path(tempfile.mkdtemp(dir=open_folder)))
    yield made
    made.close()
