"""The options of pytest that all tests share, and the build under test.

OTTLA_PROGRAM names the program of another build than build/release. pyproject.toml lists the markers.
"""

import functools
import os
import pathlib
import re
import sys

import pytest

ROOT = pathlib.Path(__file__).parents[1]
PROGRAM = pathlib.Path(os.environ.setdefault("OTTLA_PROGRAM", str(ROOT / "build/release/bin/ottla"))).resolve()
BUILD = PROGRAM.parents[1]

# No test may reach the cluster of a developer's profile.
os.environ["XDG_CONFIG_HOME"] = str(BUILD / "config")
os.environ.pop("OTTLA_PROFILE", None)

options = None  # those of pytest_addoption(), from the time when pytest collects tests


def stress(usual, under_stress):
    """Chooses a duration or a limit. With --stress, tests run for longer and expect an idle machine."""
    return under_stress if options.stress else usual


def count(usual, under_stress):
    """Chooses a number of rounds or of random cases. --count overrides it."""
    return stress(usual, under_stress) if options.count is None else options.count


def in_tiers(seeds, quick, in_ci):
    """Parameters of which the first `quick` have no marker. CI runs the first `in_ci`, and `make test-all` all."""
    marks = [()] * quick + [pytest.mark.slow] * (in_ci - quick) + [pytest.mark.long] * len(seeds)
    return [pytest.param(seed, marks=mark) for seed, mark in zip(seeds, marks)]


def examples(usual, under_stress):
    """The settings of a Hypothesis test. Only with --stress does each run try other examples."""
    import hypothesis.configuration

    hypothesis.configuration.set_hypothesis_home_dir(ROOT / "build/.hypothesis")
    return hypothesis.settings(
        max_examples=count(usual, under_stress),
        derandomize=not options.stress,
        database=None,
        deadline=None,
        suppress_health_check=list(hypothesis.HealthCheck),  # they measure time
    )


@functools.cache
def cmake_variable(name):
    cache = BUILD / "CMakeCache.txt"
    found = re.search(rf"^{name}:\w+=(.*)", cache.read_text(), re.M) if cache.exists() else None
    return found[1] if found else ""


def compiler(usual):
    """The command that compiles a program which loads the library: `usual`, unless the library has sanitizers."""
    if sanitizers := cmake_variable("OTTLA_SANITIZE"):
        return f"{cmake_variable('CMAKE_C_COMPILER')} -fsanitize={sanitizers} -fsanitize-link-c++-runtime -lstdc++"
    return usual


def pytest_addoption(parser):
    add = parser.getgroup("suite", "Ottla's own tests").addoption
    add("--stress", action="store_true", help="run for longer, and check the time limits that need an idle machine")
    add("--count", type=int, help="the number of rounds or of random cases")
    add("--seed", type=int, default=0, help="the first seed of the random queries")
    add("--update", action="store_true", help="rewrite the generated pages, notebooks and golden files that differ")
    add("--nodes", type=int, default=1, help="the number of nodes that the foreign clients speak to")
    add("--secure", action="store_true", help="run the foreign clients over SASL_SSL, against one node")
    add("--against", metavar="PROGRAM", help="another build of ottla, for benchmarks and for the upgrade")


def pytest_configure(config):
    global options
    options = options or config.option  # pytester configures pytest again in this process
    if config.option.secure and config.option.nodes != 1:
        raise pytest.UsageError("--secure runs one node; leave out --nodes")
    if config.getoption("dist", None) == "load":
        config.option.dist = "loadfile"  # the tests of a file share their cluster
        config.option.maxworkerrestart = "0"  # in this mode, each new worker would repeat the test that has crashed


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_auto_num_workers():
    """The tests wait for two thirds of their time."""
    return 2 * (len(os.sched_getaffinity(0)) if sys.platform == "linux" else os.cpu_count())


def deselect(config, items, is_unwanted):
    config.hook.pytest_deselected(items=[item for item in items if is_unwanted(item)])
    items[:] = [item for item in items if not is_unwanted(item)]


def pytest_itemcollected(item):
    if item.get_closest_marker("long"):
        item.add_marker(pytest.mark.slow)
    if item.nodeid.startswith((".ci/", "cluster/bench/")):  # these test our own tools
        item.add_marker(pytest.mark.thorough)


def pytest_collection_modifyitems(config, items):
    if cmake_variable("OTTLA_SANITIZE"):
        deselect(config, items, lambda item: item.get_closest_marker("not_sanitized"))
    if sys.platform != "linux":
        deselect(config, items, lambda item: item.get_closest_marker("linux"))
