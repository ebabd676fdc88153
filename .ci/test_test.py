"""Everyone relies on the test runner, so it must notice each way in which a test can get lost."""

import importlib.machinery
import importlib.util
import pathlib
import re
import stat
import subprocess
import sys

import pytest

HERE = pathlib.Path(__file__).parent


def load_runner():
    loader = importlib.machinery.SourceFileLoader("runner", str(HERE / "test"))
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader("runner", loader))
    sys.modules["runner"] = module  # dataclasses looks the module up there
    sys.dont_write_bytecode, kept = True, sys.dont_write_bytecode
    loader.exec_module(module)
    sys.dont_write_bytecode = kept
    return module


runner = load_runner()

ONE_PASSED = (
    '{"testsuites": [{"testsuite": [{"classname": "A", "name": "b", "status": "RUN", "result": "COMPLETED"}]}]}'
)
ONE_FAILED = (
    '{"testsuites": [{"testsuite": [{"classname": "A", "name": "b", "status": "RUN", "result": "COMPLETED", '
    '"failures": [{"failure": "a.cc:7  wanted 1"}]}]}]}'
)
ONE_DISABLED = (
    '{"testsuites": [{"testsuite": [{"classname": "A", "name": "b", "status": "RUN", "result": "COMPLETED"}, '
    '{"classname": "A", "name": "DISABLED_c", "status": "NOTRUN", "result": "SUPPRESSED"}]}]}'
)


def program(build, script):
    """Runs a shell script in the place of a test program. It finds the path of its report in $report."""
    (build / "test").mkdir()
    (build / "test-logs").mkdir()
    path = build / "test" / "some_test"
    path.write_text("#!/bin/sh\nreport=${1#--gtest_output=json:}\n" + script)
    path.chmod(path.stat().st_mode | stat.S_IXUSR)
    return runner.google_test(build, "unit", "some_test")


def pytest_file(build, source):
    (build / "test-logs").mkdir()
    path = build / "some_test.py"
    path.write_text(source)
    return runner.pytest(build, "other", "some_test", str(path), "-p", "no:cacheprovider", "--rootdir", str(build))


def test_finds_the_table_of_clients_in_the_output_of_pytest():
    table = (
        "            kcat\nrecords   ok\n1 clients, 1 behaviours: 1 ran well, 0 failed, 0 skipped, "
        "0 not offered by the client"
    )
    for after in ("1 passed in 0.10s", "====== short test summary info ======\nFAILED x\n1 failed in 0.10s"):
        assert (
            runner.matrix(f".\n====== clients x behaviours ======\n{table}\n{after}")
            == f"\nclients x behaviours\n{table}"
        )
    assert runner.matrix("1 passed in 0.10s") == ""


def test_a_program_that_passes(tmp_path):
    outcome = program(tmp_path, f"echo '{ONE_PASSED}' > $report\n")
    assert (outcome.passed, outcome.failed, outcome.skipped) == (1, 0, [])


@pytest.mark.parametrize(
    "script",
    [
        "kill -SEGV $$\n",
        f"echo '{ONE_PASSED}' > $report; kill -ABRT $$\n",
        f"echo '{ONE_PASSED}' > $report; exit 1\n",
        "exit 0\n",
        "echo '{\"testsu' > $report\n",
        "echo '[1]' > $report\n",
        "echo '{\"testsuites\": []}' > $report\n",
    ],
    ids=[
        "crashes",
        "crashes after its tests",
        "fails after its tests",
        "reports nothing",
        "reports half",
        "reports nonsense",
        "runs no test",
    ],
)
def test_a_program_with_a_contradictory_report_fails(tmp_path, capsys, script):
    assert program(tmp_path, script).failed == 1


def test_ignores_the_report_of_an_earlier_run(tmp_path, capsys):
    (tmp_path / "test-logs").mkdir()
    (tmp_path / "test-logs" / "some_test.json").write_text(ONE_PASSED)
    (tmp_path / "test").mkdir()
    (tmp_path / "test" / "some_test").symlink_to("/bin/true")
    assert runner.google_test(tmp_path, "unit", "some_test").failed == 1


def test_counts_disabled_tests_as_skipped(tmp_path):
    assert program(tmp_path, f"echo '{ONE_DISABLED}' > $report\n").skipped == [
        ("A.DISABLED_c", "disabled in the source")
    ]


def test_finds_why_google_test_skipped_a_test(tmp_path):
    report = ONE_PASSED.replace("COMPLETED", "SKIPPED")
    output = "[ RUN      ] A.b\na.cc:2: Skipped\nthis machine cannot fly\n[  SKIPPED ] A.b (0 ms)"
    outcome = program(tmp_path, f"echo '{report}' > $report; echo '{output}'\n")
    assert outcome.skipped == [("A.b", "this machine cannot fly")]


def test_ignores_gtest_filters_in_the_environment(tmp_path, monkeypatch):
    monkeypatch.setenv("GTEST_FILTER", "Nothing.*")
    assert program(tmp_path, f"[ -z \"$GTEST_FILTER\" ] && echo '{ONE_PASSED}' > $report\n").passed == 1


def test_counts_every_skipped_case_of_a_python_test(tmp_path):
    outcome = pytest_file(
        tmp_path,
        "import pytest\n@pytest.mark.parametrize('n', range(3))\ndef test_a(n):\n"
        "    pytest.skip('registry does not answer')\n",
    )
    assert [reason for _, reason in outcome.skipped] == ["registry does not answer"] * 3


def test_the_verdict_names_each_failed_test_with_its_reason(tmp_path, capsys):
    (tmp_path / "c").mkdir()
    (tmp_path / "python").mkdir()
    outcomes = [
        program(tmp_path / "c", f"echo '{ONE_FAILED}' > $report; exit 1\n"),
        pytest_file(tmp_path / "python", "def test_a():\n    assert 1 == 2, 'numbers differ'\n"),
    ]
    assert runner.verdict(outcomes, budgets_bind=True) == 1
    output = capsys.readouterr().out
    assert "failed: some_test A.b: a.cc:7 wanted 1\n" in output
    assert re.search(r"^failed: some_test \S*some_test.test_a: AssertionError: numbers differ", output, re.M)


def checked(build, *command):
    (build / "test-logs").mkdir()
    outcome = runner.check(build, "other", "some_check", list(command))
    return outcome.passed, outcome.failed


def test_a_report_of_a_sanitizer_fails_the_run(tmp_path):
    assert runner.sanitizer_reports(tmp_path).passed == 1
    (tmp_path / "report.17").write_text("==17==ERROR\nSUMMARY: AddressSanitizer: heap-use-after-free in start\n")
    outcome = runner.sanitizer_reports(tmp_path)
    assert (outcome.passed, outcome.failed) == (0, 1)
    assert outcome.failures[0][1] == "SUMMARY: AddressSanitizer: heap-use-after-free in start"


def test_a_check_counts_as_one_test(tmp_path):
    assert checked(tmp_path, "true") == (1, 0)


def test_a_check_that_fails_says_why(tmp_path, capsys):
    assert checked(tmp_path, "sh", "-c", "echo reason >&2; exit 1") == (0, 1)
    assert "reason" in capsys.readouterr().out


def test_a_check_that_does_not_end_is_killed_and_fails(tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(runner, "LONGEST_SECONDS", 0.2)
    assert checked(tmp_path, "sleep", "30") == (0, 1)
    assert "no end within" in capsys.readouterr().out


def test_a_program_that_does_not_end_is_killed_and_fails(tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(runner, "LONGEST_SECONDS", 0.2)
    assert program(tmp_path, f"echo '{ONE_PASSED}' > $report; exec sleep 30\n").failed == 1


def test_a_python_run_that_ends_without_output_fails(tmp_path, capsys):
    assert pytest_file(tmp_path, "import os\nos._exit(0)\n").failed == 1


@pytest.mark.parametrize(
    "required, reason, code",
    [
        ("", "no node here", 0),
        ("1", "no node here", 1),
        ("1", "the registry does not answer", 0),
        ("1", "this machine cannot: its CPU lacks an instruction", 0),
    ],
)
def test_a_needless_skip_fails_when_every_test_is_required(monkeypatch, capsys, required, reason, code):
    monkeypatch.setenv("OTTLA_REQUIRE", required)
    outcome = runner.Outcome("some_test", "unit", passed=1, skipped=[("A.b", reason)])
    assert runner.verdict([outcome], budgets_bind=True) == code
    assert f"skipped: some_test A.b: {reason}" in capsys.readouterr().out


def test_prints_skips_with_the_same_reason_in_one_line(monkeypatch, capsys):
    monkeypatch.setenv("OTTLA_REQUIRE", "1")
    outcome = runner.Outcome(
        "some_test",
        "unit",
        passed=1,
        skipped=[("A.b", "no node here"), ("A.c", "no node here"), ("A.d", "no java here")],
    )
    assert runner.verdict([outcome], budgets_bind=True) == 1
    output = capsys.readouterr().out
    assert "skipped: some_test A.b and 1 more: no node here" in output
    assert "1 passed, 3 failed, 3 skipped" in output


@pytest.mark.parametrize(
    "outcome, code",
    [
        (runner.Outcome("t", "unit", passed=1), 0),
        (runner.Outcome("t", "unit", passed=1, failed=1), 1),
        (runner.Outcome("t", "unit"), 1),
        (runner.Outcome("t", "unit", passed=1, processor_seconds=3601), 1),
        (runner.Outcome("t", "unit", passed=1, seconds=3601), 0),
        (runner.Outcome("t", "a group without a budget", passed=1), 1),
    ],
    ids=["passes", "fails", "runs nothing", "takes too much", "waits for a busy machine", "counts against no budget"],
)
def test_the_verdict(capsys, outcome, code):
    assert runner.verdict([outcome], budgets_bind=True) == code
    assert ("everything passed" in capsys.readouterr().out) == (code == 0)


def make(tree, *arguments):
    return subprocess.run(["make", *arguments], cwd=tree, capture_output=True, text=True, timeout=60)


@pytest.fixture
def make_tree(tmp_path):
    """The Makefile with commands that only log when they begin and end."""
    (tmp_path / "Makefile").write_text((HERE.parent / "Makefile").read_text())
    (tmp_path / ".ci").mkdir()
    for name in ("setup", "build", "wheel", "test", "demo", "fuzz", "lint"):
        path = tmp_path / ".ci" / name
        path.write_text("#!/bin/sh\necho begin >> log; sleep 0.05; echo end >> log\n")
        path.chmod(0o755)
    return tmp_path


def test_two_targets_of_a_parallel_make_do_not_share_a_build_folder(make_tree):
    assert make(make_tree, "-j4", "tsan", "asan", "build").returncode == 0
    lines = (make_tree / "log").read_text().split()
    assert lines == ["begin", "end"] * (len(lines) // 2) and len(lines) >= 16


@pytest.mark.parametrize("name, arguments", [("setup", "clients"), ("build", "test")])
def test_a_step_that_fails_beside_another_fails_make_test(make_tree, name, arguments):
    assert make(make_tree, "test").returncode == 0
    (make_tree / ".ci" / name).write_text(f'#!/bin/sh\n[ "$*" != {arguments} ]\n')
    assert make(make_tree, "test").returncode != 0


def test_a_benchmark_that_fails_fails_the_run(make_tree):
    benches = make_tree / "build" / "release" / "microbench"
    benches.mkdir(parents=True)
    (benches / "a_bench").symlink_to("/bin/false")
    (benches / "b_bench").symlink_to("/bin/true")
    assert make(make_tree, "microbench").returncode != 0


@pytest.fixture
def build_tree(tmp_path, monkeypatch):
    """.ci/build with a cmake that only logs how it was called."""
    programs = tmp_path / "programs"
    programs.mkdir()
    (programs / "cmake").write_text('#!/bin/sh\necho "$1 ${CCACHE_DISABLE:-cached}" >> log\n')
    (programs / "cmake").chmod(0o755)
    monkeypatch.setenv("PATH", f"{programs}:/usr/bin:/bin")
    for name in ("CCACHE_DISABLE", "CCACHE_DIR", "XDG_CACHE_HOME"):
        monkeypatch.delenv(name, raising=False)
    return tmp_path


def build(tree):
    log = tree / "log"
    log.unlink(missing_ok=True)
    subprocess.run([str(HERE / "build"), "test"], cwd=tree, check=True, capture_output=True, timeout=60)
    return log.read_text().splitlines()


def test_a_build_folder_is_configured_for_each_build(build_tree):
    for _ in range(2):
        assert [line.split()[0] for line in build(build_tree)] == ["--preset", "--build"]


def test_the_shards_of_a_program_cover_it_once(tmp_path):
    (tmp_path / "tests.txt").write_text("core_sim_world_test\nsome_test\n")
    jobs = list(runner.programs(tmp_path))
    assert [(job.simulated, job.run.keywords["variables"][1:]) for job in jobs] == [
        (True, ["GTEST_TOTAL_SHARDS=2", "GTEST_SHARD_INDEX=0"]),
        (True, ["GTEST_TOTAL_SHARDS=2", "GTEST_SHARD_INDEX=1"]),
        (False, ["GTEST_TOTAL_SHARDS=1", "GTEST_SHARD_INDEX=0"]),
    ]


def test_a_user_without_a_home_builds_without_the_cache(build_tree, monkeypatch):
    monkeypatch.setenv("HOME", str(build_tree))
    assert build(build_tree)[-1] == "--build cached"
    monkeypatch.setenv("HOME", "/proc/nowhere")
    assert build(build_tree)[-1] == "--build 1"


def fuzz(tree, programs, sources):
    (tree / "core" / "base").mkdir(parents=True)
    (tree / "cluster").mkdir()
    (tree / "fuzz").mkdir()
    for name in sources:
        (tree / "core" / "base" / f"{name}.cc").touch()
    for name, script in programs.items():
        (tree / "fuzz" / name).write_text("#!/bin/sh\n" + script)
        (tree / "fuzz" / name).chmod(0o755)
    return subprocess.run([str(HERE / "fuzz"), ".", "1"], cwd=tree, capture_output=True, text=True, timeout=60)


CLEAN = "echo 'stat::number_of_executed_units: 5'\n"


def test_ignores_fuzzers_whose_source_is_gone(tmp_path):
    done = fuzz(tmp_path, {"a_fuzz": CLEAN, "old_fuzz": "exit 1\n"}, ["a_fuzz"])
    assert done.returncode == 0 and "1 fuzzers clean" in done.stdout


@pytest.mark.parametrize(
    "programs, why",
    [
        ({}, "was not built"),
        ({"a_fuzz": "exit 77\n"}, "the input lies in"),
        ({"a_fuzz": "kill -SEGV $$\n"}, "the input lies in"),
        ({"a_fuzz": "exit 0\n"}, "ran no input"),
    ],
    ids=["not built", "finds something", "crashes", "does nothing"],
)
def test_a_fuzzer_that_did_not_run_clean_fails(tmp_path, programs, why):
    done = fuzz(tmp_path, programs, ["a_fuzz"])
    assert done.returncode == 1 and why in done.stdout
