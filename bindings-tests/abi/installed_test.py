"""Tests that users can build programs with the installed library: with several compilers, pkg-config, CMake, and the
examples.
"""

import os
import pathlib
import re
import socket
import subprocess

import pytest

pytestmark = pytest.mark.not_sanitized("it checks the library as it is shipped")

ROOT = pathlib.Path(__file__).resolve().parents[2]

EXAMPLES = ROOT / "examples/c"
WARNINGS = ["-Wall", "-Wextra", "-pedantic", "-Werror", "-Wstrict-prototypes", "-Wconversion", "-Wshadow"]


def run(*command, **options):
    done = subprocess.run([str(part) for part in command], capture_output=True, text=True, **options)
    assert done.returncode == 0, f"{' '.join(map(str, command))}\n{done.stdout}{done.stderr}"
    return done.stdout


def directory_of(prefix, name):
    """The folder with this file: lib, or lib/<machine> on some systems."""
    return next(path.parent for path in sorted(prefix.rglob(name)))


@pytest.fixture(scope="module")
def environment(prefix):
    return os.environ | {
        "LD_LIBRARY_PATH": str(directory_of(prefix, "libottla.so")),
        "PKG_CONFIG_PATH": str(directory_of(prefix, "ottla.pc")),
    }


@pytest.mark.parametrize("compiler", ["gcc", pytest.param("clang-22", marks=pytest.mark.slow)])
@pytest.mark.parametrize("standard", ["c11", "c17"])
def test_the_header_compiles_as_strict_c(prefix, tmp_path, compiler, standard):
    source = tmp_path / "include.c"
    source.write_text(
        "#include <ottla/ottla.h>\nint version(void);\nint version(void) { return (int)ottla_version_number(); }\n"
    )
    run(compiler, f"-std={standard}", *WARNINGS, "-I", prefix / "include", "-c", source, "-o", tmp_path / "out.o")


@pytest.mark.parametrize("compiler", ["g++", pytest.param("clang++-22", marks=pytest.mark.slow)])
@pytest.mark.parametrize("standard", ["c++17", "c++23"])
@pytest.mark.parametrize("header", ["ottla.h", "ottla.hpp"])
@pytest.mark.thorough
def test_the_headers_compile_as_cxx(prefix, tmp_path, compiler, standard, header):
    source = tmp_path / "include.cpp"
    source.write_text(f"#include <ottla/{header}>\nint version() {{ return ottla_version_number(); }}\n")
    flags = [flag for flag in WARNINGS if flag != "-Wstrict-prototypes"]
    run(compiler, f"-std={standard}", *flags, "-I", prefix / "include", "-c", source, "-o", tmp_path / "out.o")


def test_the_compiler_warns_of_an_ignored_error(prefix, tmp_path):
    source = tmp_path / "ignores.c"
    source.write_text("#include <ottla/ottla.h>\nvoid f(ottla_cluster* c) { ottla_cluster_close(c); }\n")
    done = subprocess.run(
        ["gcc", "-std=c11", "-Wall", "-Werror", "-I", prefix / "include", "-c", source, "-o", tmp_path / "out.o"],
        capture_output=True,
        text=True,
    )
    assert done.returncode != 0 and "unused-result" in done.stderr


def run_example(program, environment, *arguments):
    """Runs the example. It must respond to a client until the test presses Enter, and free its port then."""
    process = subprocess.Popen(
        [str(program), *arguments],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        env=environment,
    )
    try:
        line = process.stdout.readline()
        assert "clients connect to 127.0.0.1:" in line, line + process.stderr.read()
        address = line.split("clients connect to ")[1].split(";")[0].strip()
        host, port = address.split(":")
        with socket.create_connection((host, int(port)), timeout=10) as client:
            client.sendall(bytes.fromhex("0000000a001200000000004dffff"))  # ApiVersions 0, correlation 77
            assert client.recv(8, socket.MSG_WAITALL)[4:] == bytes.fromhex("0000004d")
        _, log = process.communicate("\n", timeout=30)
        assert process.returncode == 0, log
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection((host, int(port)), timeout=10)
        return line, log
    finally:
        if process.poll() is None:
            process.kill()
            process.communicate()


def test_the_example_builds_with_pkg_config(environment, tmp_path):
    flags = run("pkg-config", "--cflags", "--libs", "ottla", env=environment).split()
    program = tmp_path / "cluster"
    run("gcc", "-std=c11", *WARNINGS, EXAMPLES / "cluster.c", *flags, "-o", program)
    line, _ = run_example(program, environment, "num.partitions=3")
    directory = line.split("data in ")[1].strip()
    assert directory.startswith("/") and not os.path.exists(directory)
    version = run("pkg-config", "--modversion", "ottla", env=environment).strip()
    assert line.startswith(f"ottla {version}: ")


@pytest.mark.slow
def test_the_examples_build_with_cmake(prefix, environment, tmp_path):
    run(
        "cmake",
        "-S",
        EXAMPLES,
        "-B",
        tmp_path,
        f"-DCMAKE_PREFIX_PATH={prefix}",
        "-DCMAKE_C_FLAGS=-Wall -Wextra -pedantic -Werror",
        "-DCMAKE_CXX_FLAGS=-Wall -Wextra -pedantic -Werror",
    )
    run("cmake", "--build", tmp_path)
    run_example(tmp_path / "cluster", environment)
    run_example(tmp_path / "cluster_cpp", environment)
    orders = ["tea", "milk", "sugar"]
    for program in ("orders", "orders_cpp"):
        lines = run(tmp_path / program, env=environment, timeout=60).splitlines()
        stored = sorted(f"{order} is stored at offset {offset}" for offset, order in enumerate(orders))
        assert sorted(lines[:3]) == stored  # in any order
        assert lines[3:] == [f"read {order}" for order in orders] + [f"billed {order}" for order in orders]


def test_the_library_component_works_after_it_is_moved(build, tmp_path):
    """The archive of the release has this component."""
    run("cmake", "--install", build, "--component", "library", "--prefix", tmp_path / "installed")
    moved = (tmp_path / "installed").rename(tmp_path / "moved")
    assert not (moved / "bin").exists()
    for path in [*moved.rglob("*.pc"), *moved.rglob("*.cmake")]:
        assert not re.search(f"{re.escape(str(tmp_path))}|{re.escape(str(build))}|/usr/", path.read_text()), path
    assert directory_of(moved, "ottla-config.cmake") == directory_of(moved, "ottla-config-version.cmake")
    search = os.environ | {"PKG_CONFIG_PATH": str(directory_of(moved, "ottla.pc"))}
    flags = run("pkg-config", "--cflags", "--libs", "ottla", env=search).split()
    run("gcc", "-std=c11", EXAMPLES / "cluster.c", *flags, "-o", tmp_path / "cluster")
    run_example(tmp_path / "cluster", {"LD_LIBRARY_PATH": str(directory_of(moved, "libottla.so"))})


def test_a_c_program_sees_each_kind_of_request_fault(environment, tmp_path):
    flags = run("pkg-config", "--cflags", "--libs", "ottla", env=environment).split()
    run("gcc", "-std=c11", "-Wall", "-Wextra", "-Werror", EXAMPLES / "faults.c", *flags, "-o", tmp_path / "faults")
    seen = re.findall(r"(\S+): after (\d+) ms (.*)", run(tmp_path / "faults", env=environment, timeout=60))
    assert {name: outcome for name, _, outcome in seen} == {
        "error": "error POLICY_VIOLATION, throttled for 0 ms; 1 hit, no topic",
        "error-applied": "error POLICY_VIOLATION, throttled for 0 ms; 1 hit, the topic exists",
        "delay": "error NONE, throttled for 0 ms; 1 hit, the topic exists",
        "drop-request": "no response; 1 hit, no topic",
        "drop-response": "no response; 1 hit, the topic exists",
        "disconnect": "no response; 1 hit, no topic",
        "throttle": "error NONE, throttled for 200 ms; 1 hit, the topic exists",
    }
    # A delay counts from the start of the broker's turn, which may be a moment before the request.
    assert {name for name, ms, _ in seen if int(ms) >= 150} >= {"delay", "drop-request", "drop-response"}


def test_the_example_prints_errors(environment, tmp_path):
    flags = run("pkg-config", "--cflags", "--libs", "ottla", env=environment).split()
    program = tmp_path / "cluster"
    run("gcc", "-std=c11", EXAMPLES / "cluster.c", *flags, "-o", program)
    done = subprocess.run([str(program), "num.partition=3"], capture_output=True, text=True, env=environment)
    assert done.returncode == 1
    assert done.stderr.startswith("UNKNOWN_SETTING: ") and "num.partitions" in done.stderr


def test_a_temporary_directory_is_not_synced(environment, tmp_path):
    flags = run("pkg-config", "--cflags", "--libs", "ottla", env=environment).split()
    program = tmp_path / "cluster"
    run("gcc", "-std=c11", EXAMPLES / "cluster.c", *flags, "-o", program)
    calls = tmp_path / "calls"
    trace = ["strace", "-f", "-o", calls, "-e", "trace=fsync,fdatasync,syncfs,openat", program]
    if subprocess.run(["strace", "-o", "/dev/null", "true"], capture_output=True).returncode != 0:
        pytest.skip("this machine cannot trace system calls")
    run(*trace, input="\n", env=environment)
    assert "meta.properties" in calls.read_text()
    assert not re.search(r"sync(fs)?\(", calls.read_text())
    run(*trace, f"log.dirs={tmp_path / 'kept'}", input="\n", env=environment)
    assert re.search(r"sync(fs)?\(", calls.read_text()), (
        "a directory that stays is synced, or this test could not notice syncs"
    )


@pytest.mark.thorough
def test_a_program_may_contain_its_own_kj(environment, tmp_path):
    """The program's KJ must have the same version. Two versions would be mixed up (docs/internals/decisions.md)."""
    flags = run("pkg-config", "--cflags", "--libs", "ottla", env=environment).split()
    program = tmp_path / "own_kj"
    run(
        "g++",
        "-std=c++17",
        pathlib.Path(__file__).with_name("own_kj.cpp"),
        *flags,
        "-l:libkj-async.a",
        "-l:libkj.a",
        "-lpthread",
        "-o",
        program,
    )
    assert run(program, env=environment, timeout=60) == "both\n"


def test_the_program_is_installed(prefix):
    assert "ottla" in run(prefix / "bin/ottla", "--version")


def test_configuring_fails_at_once_on_windows(tmp_path):
    done = subprocess.run(
        ["cmake", "-DCMAKE_HOST_WIN32=1", "-S", str(ROOT), "-B", str(tmp_path)], capture_output=True, text=True
    )
    assert done.returncode != 0 and "for Linux and macOS only" in done.stderr
    assert "compiler" not in done.stdout
