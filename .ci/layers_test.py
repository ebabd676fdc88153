"""Breaks each rule of the layer check once, in a small source tree made for the test, and expects the checker to
notice.
"""

import subprocess
import sys

import layers
import pytest
import suite

MODULES = """\
core/foundation/base:
core/foundation/model: core/foundation/base
core/foundation/io: core/foundation/base
core/foundation/os: core/foundation/base core/foundation/io
core/broker: core/foundation/base
cluster/transport/net: core/foundation/base core/foundation/io
cluster/server/node: core/foundation/base cluster/transport/net
cluster/cli: core/foundation/base cluster/server/node
"""


class Tree:
    def __init__(self, root):
        self.root = root
        self.build = root / "build"
        self.build.mkdir()
        (self.build / "modules.txt").write_text(MODULES)
        (self.build / "batches.txt").write_text("")

    def file(self, path, text):
        target = self.root / path
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_text(text)

    def library(self, module, source):
        """Compiles `source` into the module's library, as CMake would."""
        name = module.replace("/", "_")
        code = self.build / f"{name}.cc"
        code.write_text(source)
        subprocess.run(["g++", "-std=c++23", "-O1", "-fPIC", "-c", str(code), "-o", f"{code}.o"], check=True)
        subprocess.run(["ar", "rcs", str(self.build / f"lib{name}.a"), f"{code}.o"], check=True)

    def findings(self):
        return layers.check_all(self.root, self.build)[0].findings


@pytest.fixture
def tree(tmp_path):
    return Tree(tmp_path)


def only(findings):
    assert len(findings) == 1, findings
    return findings[0]


def test_finds_nothing_when_all_rules_are_kept(tree):
    tree.file("core/foundation/base/a.h", "#pragma once\n#include <vector>\n// a thread would throw std::thread here\n")
    tree.file(
        "core/foundation/model/b.cc", '#include "core/foundation/base/a.h"\nconst char* text = "throw std::mutex";\n'
    )
    tree.library("core/foundation/base", "int twice(int n) { return 2 * n; }")
    assert tree.findings() == []


def test_an_include_that_the_table_does_not_allow(tree):
    tree.file("core/foundation/model/b.h", "#pragma once\n")
    tree.file("core/foundation/io/a.cc", '#include "core/foundation/model/b.h"\n')
    found = only(tree.findings())
    assert found.startswith('core/foundation/io/a.cc:1: #include "core/foundation/model/b.h"')
    assert "core/foundation/io may use core/foundation/base" in found


def test_an_include_of_test_support_by_a_library(tree):
    tree.file("core/foundation/base/tests/count_testing.h", "#pragma once\n")
    tree.file("core/foundation/base/a.cc", '#include "core/foundation/base/tests/count_testing.h"\n')
    assert "test support" in only(tree.findings())


def test_an_include_that_does_not_start_at_the_root(tree):
    tree.file("core/foundation/base/a.h", "#pragma once\n")
    tree.file("core/foundation/base/a.cc", '#include "a.h"\n')
    assert "repository's root" in only(tree.findings())


def test_tests_may_include_what_they_like(tree):
    tree.file("core/foundation/model/b.h", "#pragma once\n")
    tree.file("core/foundation/io/tests/a_test.cc", '#include "core/foundation/model/b.h"\n#include <thread>\n')
    assert tree.findings() == []


def test_a_test_outside_the_tests_folder(tree):
    tree.file("core/foundation/base/a_test.cc", "")
    assert "the module's tests/" in only(tree.findings())


def test_a_cycle_in_the_table(tree):
    (tree.build / "modules.txt").write_text(
        "core/foundation/base: core/foundation/io\ncore/foundation/io: core/foundation/base\n"
    )
    assert "no cycles" in only(tree.findings())


def test_core_may_not_use_cluster(tree):
    (tree.build / "modules.txt").write_text("cluster/transport/net: \ncore/foundation/base: cluster/transport/net\n")
    assert "core uses only core" in only(tree.findings())


def test_a_cycle_of_headers(tree):
    tree.file("core/foundation/base/a.h", '#pragma once\n#include "core/foundation/base/b.h"\n')
    tree.file("core/foundation/base/b.h", '#pragma once\n#include "core/foundation/base/a.h"\n')
    assert "core/foundation/base/a.h -> core/foundation/base/b.h -> core/foundation/base/a.h" in only(tree.findings())


@pytest.mark.parametrize(
    "header, rule",
    [
        ("thread", "no threads"),
        ("mutex", "no threads"),
        ("chrono", "no clocks"),
        ("random", "no random device"),
        ("stdexcept", "no exceptions"),
        ("sys/socket.h", "sockets only"),
        ("unistd.h", "POSIX"),
        ("fstream", "files only"),
        ("kj/async.h", "KJ"),
        ("capnp/rpc.h", "KJ"),
        ("spdlog/spdlog.h", "spdlog only"),
        ("pybind11/pybind11.h", "pybind11 only"),
        ("nlohmann/json.hpp", "nlohmann/json"),
        ("unordered_map", "order that depends on a hash"),
        ("zstd.h", "core/protocol/record"),
        ("regex", "standard headers listed"),
    ],
)
def test_a_header_outside_its_modules(tree, header, rule):
    tree.file("core/foundation/model/a.cc", f"#include <{header}>\n")
    assert rule in only(tree.findings())


@pytest.mark.parametrize("header", ["kj/async.h", "thread", "sys/socket.h", "unistd.h"])
def test_cluster_may_use_what_core_may_not(tree, header):
    tree.file("cluster/transport/net/a.cc", f"#include <{header}>\n")
    assert tree.findings() == []


@pytest.mark.parametrize("header", ["spdlog/spdlog.h", "kj/async.h"])
def test_the_node_logs_and_has_a_loop(tree, header):
    tree.file("cluster/server/node/a.cc", f"#include <{header}>\n")
    assert tree.findings() == []


@pytest.mark.parametrize(
    "path, header, rule",
    [
        ("cluster/transport/net/a.cc", "spdlog/spdlog.h", "spdlog only"),
        ("cluster/cli/a.cc", "kj/async.h", "modules of cluster/ that have a loop"),
        ("cluster/cli/a.cc", "capnp/rpc.h", "modules of cluster/ that have a loop"),
        ("cluster/server/node/a.cc", "sys/socket.h", "sockets only"),
    ],
)
def test_a_header_outside_its_module_of_cluster(tree, path, header, rule):
    tree.file(path, f"#include <{header}>\n")
    assert rule in only(tree.findings())


@pytest.mark.parametrize(
    "line, rule",
    [
        ("co_await next();", "no coroutines"),
        ("::pipe2(ends, O_CLOEXEC);", "macOS lacks this"),
        ("co_return 1;", "no coroutines"),
        ("auto io = kj::setupAsyncIo();", "loop"),
        ("auto& executor = kj::getCurrentThreadExecutor();", "loop"),
    ],
)
def test_a_word_that_cluster_may_not_use(tree, line, rule):
    tree.file("cluster/transport/net/a.cc", f"void f() {{\n  {line}\n}}\n")
    found = only(tree.findings())
    assert found.startswith("cluster/transport/net/a.cc:2: ") and rule in found


@pytest.mark.parametrize(
    "line, rule",
    [
        ("std::thread worker;", "no threads"),
        ("thread_local int count;", "no threads"),
        ("auto t = std::chrono::steady_clock::now();", "no clocks"),
        ("std::random_device device;", "no random device"),
        ("if (bad) throw 1;", "no exceptions"),
        ("try { go(); } catch (...) {}", "no exceptions"),
        ("std::unordered_map<int, int> table;", "order that depends on a hash"),
        ('std::cout << "x";', "LogSink"),
        ("std :: mutex lock;", "no threads"),
        ("return __builtin_ia32_rdtsc();", "no clocks"),
        ("__builtin_ia32_rdrand64_step(&n);", "no random device"),
        ("unordered_map<int, int> table;", "order that depends on a hash"),
        ("using namespace std;", "write std:: out"),
        ("namespace s = std;", "write std:: out"),
        ("std::map<const Node*, int> order;", "order that depends on an address"),
        ("std::set<Node *> order;", "order that depends on an address"),
        ("auto n = reinterpret_cast<uintptr_t>(p);", "order that depends on an address"),
        ('asm volatile("syscall");', "no assembler"),
        ("#define WORKER std::thread", "no threads"),
    ],
)
def test_a_word_that_core_may_not_use(tree, line, rule):
    tree.file("core/foundation/model/a.cc", f"void f() {{\n  {line}\n}}\n")
    found = only(tree.findings())
    assert found.startswith("core/foundation/model/a.cc:2: ") and rule in found


@pytest.mark.parametrize(
    "text, rule",
    [
        ("#define WHICH <thread>\n#include WHICH\n", "must name its file itself"),
        ("#include_next <thread>\n", "must name its file itself"),
        ("/* first */ #include <thread>\n", "no threads"),
        ("#inc\\\nlude <thread>\n", "no threads"),
    ],
)
def test_an_include_in_disguise(tree, text, rule):
    tree.file("core/foundation/model/a.cc", text)
    assert rule in only(tree.findings())


def test_an_include_in_a_comment_is_none(tree):
    tree.file("core/foundation/model/a.cc", "/*\n#include <thread>\n*/\n")
    assert tree.findings() == []


@pytest.mark.parametrize("name", ["a.inc", "a.cpp", "a.c", "a.ipp"])
def test_a_source_by_another_suffix(tree, name):
    tree.file(f"core/foundation/model/{name}", "#include <thread>\n")
    assert "no threads" in only(tree.findings())


def test_line_numbers_stay_right_after_a_continued_line(tree):
    tree.file("core/foundation/model/a.cc", "#define TWO(a) \\\n  (a, \\\n   a)\nstd::mutex lock;\n")
    assert only(tree.findings()).startswith("core/foundation/model/a.cc:4: std::mutex lock;")


@pytest.mark.parametrize(
    "code, rule",
    [
        ("services.image->find_topic(name);", "through RequestAuthorizer"),
        ("view.image().find_topic(\n    request.topic_id);", "through RequestAuthorizer"),
        ("image.for_each_topic([&](const TopicImage& topic) { return true; });", "through RequestAuthorizer"),
        ("services.image->topic(name);", "through RequestAuthorizer"),
        ("services.groups->coordinators.find(id);", "through RequestAuthorizer"),
        ("services_->transactions->coordinators->find(id);", "through RequestAuthorizer"),
        ("auth.find_group(Permission::none(), id);", "without a permission"),
    ],
)
def test_a_handler_that_looks_something_up_without_a_permission(tree, code, rule):
    tree.file("core/broker/api/99_new.cc", f"\n{code}\n")
    found = only(tree.findings())
    assert found.startswith("core/broker/api/99_new.cc:2: ") and rule in found


def test_a_handler_may_look_up_through_the_request_authorizer(tree):
    tree.file(
        "core/broker/api/99_new.cc", "auth.find_topic(\n    AclOperation::read, name); services.metrics->topic(name);\n"
    )
    tree.file("core/broker/transactions/markers.cc", "services.image->find_topic(name);\n")
    assert tree.findings() == []


def test_a_property_whose_result_is_ignored(tree):
    tree.file("core/foundation/io/tests/a_test.cc", "TEST(A, b) {\n  rc::check([] {});\n}\n")
    assert "must check the result" in only(tree.findings())


def test_a_system_call_outside_core_os(tree):
    tree.library("core/foundation/io", "#include <unistd.h>\nlong take(char* to) { return read(0, to, 1); }")
    found = only(tree.findings())
    assert "calls read()" in found and "outside core/foundation/os" in found


def test_a_system_call_that_no_include_shows(tree):
    tree.library("core/foundation/io", 'extern "C" long syscall(long, ...);\nlong f() { return syscall(39); }')
    assert "calls syscall()" in only(tree.findings())


def test_core_os_may_call_the_system(tree):
    tree.library("core/foundation/os", "#include <unistd.h>\nlong take(char* to) { return read(0, to, 1); }")
    assert tree.findings() == []


@pytest.mark.parametrize("modules", ["core/foundation/model core/foundation/io", "core/foundation/os core/broker"])
def test_a_system_call_in_a_library_that_modules_share(tree, modules):
    (tree.build / "batches.txt").write_text(f"shared_batch: {modules}\n")
    tree.library("shared_batch", "#include <unistd.h>\nlong take(char* to) { return read(0, to, 1); }")
    found = only(tree.findings())
    assert found.startswith("libshared_batch.a") and "calls read()" in found


def test_a_thread_in_a_library_of_core(tree):
    tree.library("core/foundation/io", "#include <thread>\nvoid f() { std::thread([] {}).join(); }")
    assert any("no threads or clocks" in found for found in tree.findings())


def test_a_clock_in_a_library_of_core(tree):
    tree.library(
        "core/foundation/io",
        "#include <chrono>\nlong f() { return std::chrono::steady_clock::now().time_since_epoch().count(); }",
    )
    assert "no threads or clocks" in only(tree.findings())


@pytest.mark.parametrize(
    "source, rule",
    [
        ("#include <ostream>\nvoid f(std::ostream& out) { out << 3; }", "no files or streams"),
        ("#include <new>\nvoid none();\nvoid f() { std::set_new_handler(none); }\nvoid none() {}", "mutable state"),
    ],
)
def test_forbidden_functions_of_the_standard_library(tree, source, rule):
    tree.library("core/foundation/io", source)
    assert rule in only(tree.findings())


def test_an_exception_in_a_library_of_core(tree):
    tree.library("core/foundation/io", "void f() { throw 1; }")
    assert any("no exceptions" in found for found in tree.findings())


@pytest.mark.parametrize(
    "source",
    [
        "int count;",
        "static int count = 3; int next() { return ++count; }",
        "int next() { static int count; return ++count; }",
        "thread_local int count = 1; int* at() { return &count; }",
        '__attribute__((section("mine"))) int count = 3; int next() { return ++count; }',
    ],
)
def test_process_wide_mutable_state(tree, source):
    tree.library("core/foundation/io", source)
    found = only(tree.findings())
    assert "count" in found and "mutable state" in found


def test_constant_tables_with_addresses_are_allowed(tree):
    tree.library("core/foundation/io", 'extern const char* const names[2]; const char* const names[] = {"a", "b"};')
    assert tree.findings() == []


def test_arithmetic_functions_of_the_compiler_are_allowed(tree):
    tree.library(
        "core/foundation/io",
        "int f(unsigned long n) { return __builtin_popcountl(n); }\n__int128 g(__int128 a, "
        "__int128 b) { return a / b; }",
    )
    assert tree.findings() == []


def test_the_command_fails_and_names_line_and_rule(tree):
    tree.file("core/foundation/io/a.cc", '#include "core/foundation/model/b.h"\n')
    tree.file("core/foundation/model/b.h", "#pragma once\n")
    tree.library("core/foundation/base", "int twice(int n) { return 2 * n; }")
    done = subprocess.run(
        [sys.executable, layers.__file__, "--root", str(tree.root), "--build", str(tree.build)],
        capture_output=True,
        text=True,
    )
    assert done.returncode == 1
    assert (
        'core/foundation/io/a.cc:1: #include "core/foundation/model/b.h"' in done.stdout
        and "rule: core/foundation/io may use" in done.stdout
    )


def test_the_command_fails_where_nothing_was_built(tree):
    done = subprocess.run(
        [sys.executable, layers.__file__, "--root", str(tree.root), "--build", str(tree.build)],
        capture_output=True,
        text=True,
    )
    assert done.returncode == 1 and "is " in done.stdout


def test_the_command_fails_where_a_module_was_not_built(tree):
    tree.file("core/foundation/base/a.cc", "int twice(int n) { return 2 * n; }\n")
    tree.file("core/foundation/model/b.cc", "int thrice(int n) { return 3 * n; }\n")
    tree.library("core/foundation/base", "int twice(int n) { return 2 * n; }")
    command = [sys.executable, layers.__file__, "--root", str(tree.root), "--build", str(tree.build)]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 1 and "core/foundation/model not built" in done.stdout
    tree.library("core/foundation/model", "int thrice(int n) { return 3 * n; }")
    assert subprocess.run(command, capture_output=True, text=True).returncode == 0


@pytest.mark.not_sanitized("it checks the symbols of the libraries as they are shipped")
def test_the_project_keeps_to_its_layers():
    command = [sys.executable, layers.__file__, "--root", suite.ROOT, "--build", suite.BUILD]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
