"""Fixtures with the built library and an installed one."""

import subprocess

import pytest
import suite


@pytest.fixture(scope="session")
def build():
    return suite.BUILD


@pytest.fixture(scope="session")
def library(build):
    return build / "lib/libottla.so"


@pytest.fixture(scope="session")
def prefix(build, tmp_path_factory):
    """A folder in which the build is installed for these tests."""
    where = tmp_path_factory.mktemp("installed")
    subprocess.run(
        ["cmake", "--install", str(build), "--prefix", str(where)], check=True, capture_output=True, text=True
    )
    return where
