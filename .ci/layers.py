#!/usr/bin/env python3
"""Checks that the modules keep to their layers, and prints each offending line with the rule that it breaks.

    .ci/layers.py --build build/release [--root .]

CMakeLists.txt says what each module may use (ottla_module), and CMake writes that to BUILD/modules.txt.
BUILD/batches.txt lists the modules that share a library. The tables below have the other rules. They bind libraries
only, not tests, benchmarks and fuzzers.
"""

import argparse
import pathlib
import re
import subprocess
import sys

SOURCE = (".cc", ".h", ".hpp", ".inc", ".ipp", ".tcc", ".cpp", ".cxx", ".c", ".S", ".s")
NOT_LIBRARY = re.compile(r"/tests/")

# ---- The tables -----------------------------------------------------------------------------------------------------

# Standard headers that core may include: values, containers, algorithms. No clocks, threads, files, streams,
# exceptions.
CORE_STANDARD = set(
    """
    algorithm any array atomic bit bitset cassert cctype charconv cinttypes climits cmath compare concepts cstdarg
    cstddef cstdint cstdio cstdlib cstring deque functional initializer_list iterator limits list map memory new numbers
    numeric optional queue ranges ratio set source_location span stack string string_view tuple type_traits typeindex
    unordered_map unordered_set utility variant vector version
""".split()
)

NO_HASH_ORDER = "no order that depends on a hash: use core/foundation/base/hash_map.h, which cannot be iterated"

# Headers with a rule that only some modules may break. `modules` are prefixes of folders.
ONLY_IN = [
    (
        r"^(unordered_map|unordered_set)$",
        ["core/foundation/base/hash_map.h", "cluster", "capi"],
        NO_HASH_ORDER,
    ),
    (
        r"^(immintrin|nmmintrin|wmmintrin|arm_acle|cpuid)\.h$",
        ["core/foundation/base"],
        "intrinsics only in core/foundation/base",
    ),
    (
        r"^(crt_externs|libproc|malloc)\.h$",
        ["core/foundation/os/system.cc"],
        "the systems differ only in core/foundation/os/system.cc",
    ),
    (r"^(sys/auxv|asm/hwcap)\.h$", ["core/foundation/base"], "only core/foundation/base asks what the CPU can do"),
    (
        r"^sys/random\.h$",
        ["core/foundation/base/keyed_hash.cc", "core/foundation/os"],
        "no random device in core, except for the secret of hash tables, which nothing can observe",
    ),
    (
        r"^(zlib|isa-l/.*|lz4.*|zstd.*|snappy.*)\.h$",
        ["core/protocol/record"],
        "compression libraries only in core/protocol/record",
    ),
    (
        r"^(kj|capnp)/",
        ["cluster/transport/net", "cluster/server/node", "cluster/transport/rpc", "cluster/server/embedded"],
        "KJ and Cap'n Proto only in the modules of cluster/ that have a loop",
    ),
    (r"^google/protobuf/", ["cluster/schema"], "libprotobuf only in cluster/schema"),
    (
        r"^re2/",
        [
            "cluster/schema/json_schema/regex.cc",
            "cluster/server/console/records/filter.cc",
            "cluster/server/node/security/principal_mapper.cc",
        ],
        "RE2 only behind json_schema/regex.h, records/filter.h and security/principal_mapper.h",
    ),
    (r"^spdlog/", ["cluster/server/node"], "spdlog only in cluster/server/node; other modules log through LogSink"),
    (r"^(pybind11/|Python\.h$)", ["python"], "pybind11 only in python/"),
    (
        r"^nlohmann/",
        ["cluster", "core/foundation/json/json.cc"],
        "nlohmann/json only in cluster/; core reads JSON with core/foundation/json",
    ),
    (
        r"^fast_float/",
        ["core/foundation/base/real_chars.h", "python"],
        "fast_float only behind core/foundation/base/real_chars.h",
    ),
    (r"^llhttp\.h$", ["cluster/transport/http/parser.cc"], "llhttp only behind cluster/transport/http/parser.h"),
    (r"^CLI/", ["cluster"], "CLI11 only in cluster/"),
    (
        r"^mutex$",
        ["cluster", "capi", "python", "core/foundation/os"],
        "no threads below cluster/; only core/foundation/os is called by them",
    ),
    (
        r"^(thread|shared_mutex|condition_variable|future|semaphore|barrier|latch|stop_token|pthread\.h)$",
        ["cluster", "capi", "python"],
        "no threads below cluster/",
    ),
    (
        r"^(chrono|ctime|time\.h|sys/time\.h|random)$",
        ["cluster", "capi", "python", "core/foundation/os"],
        "no clocks and no random device in core: callers pass instants, timestamps and Entropy",
    ),
    (r"^(exception|stdexcept)$", ["cluster", "capi", "python"], "no exceptions in core"),
    (
        r"^poll\.h$",
        ["cluster/transport/net", "cluster/transport/http/client.cc", "cluster/cli/output.cc"],
        "sockets only in cluster/transport/net and in the HTTP client; the program polls only the pipe of its output",
    ),
    (
        r"^(sys/socket\.h|sys/un\.h|netinet/.*|arpa/.*|netdb\.h|sys/epoll\.h|sys/select\.h)$",
        ["cluster/transport/net", "cluster/transport/http/client.cc"],
        "sockets only in cluster/transport/net, and in the HTTP client, which blocks and has no loop",
    ),
    (
        r"^(unistd\.h|fcntl\.h|dirent\.h|signal\.h|csignal|errno\.h|cerrno|sys/.*|linux/.*|filesystem|fstream|iostream)$",
        ["cluster", "capi", "python", "core/foundation/os"],
        "POSIX and files only in core/foundation/os, cluster/ and above",
    ),
]

# Words that must not occur in core's code. Comments and strings do not count, macros do.
CORE_WORDS = [
    (r"\bthrow\b|\btry\s*\{|\bcatch\s*\(", "no exceptions in core"),
    (
        r"\bstd\s*::\s*(thread|jthread|mutex|recursive_mutex|shared_mutex|condition_variable|future|promise|async)\b|\bthread_local\b",
        "no threads below cluster/",
    ),
    (
        r"\bstd\s*::\s*chrono\b|\bclock_gettime\b|\bgettimeofday\b|\b(__|__builtin_ia32_)rdtscp?\b|\b__builtin_readcyclecounter\b",
        "no clocks in core: callers pass instants and timestamps",
    ),
    (
        r"\bstd\s*::\s*random_device\b|\bs?rand\s*\(|\bgetrandom\b|\b(_|__builtin_ia32_)rd(rand|seed)",
        "no random device in core: Prng is seeded, ids come from Entropy",
    ),
    (
        r"\bunordered_(multi)?(map|set)\b|\b_Hashtable\b|\b__gnu_cxx\b",
        NO_HASH_ORDER,
    ),
    (
        r"\bstd\s*::\s*((multi)?(map|set)|less|greater)\s*<\s*(const\s+)?[\w:]+(\s+const)?\s*\*|\bu?intptr_t\b",
        "no order that depends on an address",
    ),
    (r"\bstd\s*::\s*(cout|cerr|clog|cin)\b", "core logs through LogSink"),
    (r"\b(asm|__asm|__asm__)\b", "no assembler in core: a system call there has no symbol that this check could find"),
    (
        r"\busing\s+namespace\s+std\b|\bnamespace\s+\w+\s*=\s*(::\s*)?std\b",
        "write std:: out: these rules search for its names",
    ),
]
# Words that must not occur in the code of cluster.
CLUSTER_WORDS = [
    (
        r"\bco_(await|return|yield)\b",
        "no coroutines: GCC crashes on one that returns kj::Promise, and destroys twice inside co_await expressions",
    ),
    (
        r"\bkj\s*::\s*(setupAsyncIo|getCurrentThreadExecutor)\b",
        "use the loop of net/loop.h, which polls the system itself",
    ),
]
# What macOS lacks, and the files that have its substitutes. No build here would notice it elsewhere.
LINUX_WORDS = (
    r"\b(accept4|pipe2|eventfd|epoll_\w+|sendfile|memfd_create|prctl|execvpe|fallocate|fdatasync|syncfs|"
    r"preadv2|renameat2|getrandom|sigtimedwait|mallopt|fopencookie|pthread_setname_np|environ|SOCK_(CLOEXEC|NONBLOCK)|"
    r"MSG_MORE|POLLRDHUP|SO_PEERCRED|TCP_(KEEPIDLE|USER_TIMEOUT))\b",
    "macOS lacks this: use core/foundation/os/system.h, or socket_calls.h or thread.h in cluster/transport/net",
)
LINUX_WORDS_IN = (
    "core/foundation/os/system.cc",
    *(f"cluster/transport/net/{name}.cc" for name in ("socket_calls", "thread", "local_name")),
    *(f"cluster/cli/{name}.cc" for name in ("child_process", "output")),
)
# Handlers reach what a client names only through RequestAuthorizer, whose lookups require a permission.
HANDLERS = "core/broker/api/"
# The first implements the lookups. The second passes a result to a group that a handler has found already.
NOT_HANDLERS = (HANDLERS + "request_authorizer.", HANDLERS + "streams_topics.")
LOOK_UP = re.compile(
    r"(?:\.|->)\s*(?:find_topic|find_partition|for_each_topic)\s*\(|\bimage_?(?:\(\))?\s*(?:\.|->)\s*topic\s*\(|\bcoordinators\s*(?:\.|->)\s*(?:shards\(\)\.)?find\s*\("
)
WITH_PERMISSION = re.compile(
    r"\s*(?:AclOperation\s*::|Permission\s*::\s*on_cluster\b|(?:operation|permission|kPermission)\s*,|permission_for\s*\()"
)
CORE_WORDS_EXEMPT = {
    ("core/foundation/base/hash_map.h", "unordered_map"): "the wrapper itself",
}

# C functions that core's libraries may call. Any other is a system call or leads to one.
CORE_C_SYMBOLS = re.compile(
    r"""^(
    mem(cpy|move|cmp|set|chr|rchr|mem)|bcmp|str(len|cmp|ncmp|chr|nlen)|abort|
    __cxa_(pure_virtual|atexit|guard_(acquire|release|abort))|__dso_handle|__stack_chk_(fail|guard)|__mem(cpy|move|set)_chk|
    _GLOBAL_OFFSET_TABLE_|
    __gxx_personality_v0|_Unwind_Resume|__libc_single_threaded|__tls_get_addr|__cpu_(model|indicator_init|features2)|getauxval|
    __(popcount|clz|ctz|u?div|u?mod|mul)[dst]i[23]|  # arithmetic that a plain CPU has no instruction for
    (f?(ceil|floor|round|abs|fmod|log2?|exp|pow)|log|sqrt|ldexp|nan)f?|
    __(asan|ubsan|tsan|sanitizer|sancov)_.*
)$""",
    re.X,
)
# More C functions for some modules, each with its reason.
MODULE_C_SYMBOLS = [
    (
        "core/foundation/base",
        r"^(fprintf|stderr|__fprintf_chk)$",
        "the report of a failed assertion when no hook is set",
    ),
    ("core/foundation/base", r"^getentropy$", "the secret of hash tables"),
    (
        "core/protocol/record",
        r"^(crc32.*|adler32|(isal_)?(in|de)flate.*|LZ4.*|XXH.*|ZSTD.*|snappy_.*|malloc|free|calloc)$",
        "the compression libraries",
    ),
    (
        "core/foundation/json",
        r"^(localeconv|(__isoc23_)?strto(d|ll|ull)|__errno_location|(__)?snprintf(_chk)?|__assert_fail)$",
        "nlohmann/json converts numbers and words its errors",
    ),
    ("core/foundation/os", r".*", "the one module with system calls"),
]
# C++ symbols (demangled) that core's libraries may not need.
CORE_CXX_FORBIDDEN = [
    (
        r"std::chrono|std::thread|std::this_thread|std::mutex|std::condition_variable|std::__condvar|std::__future_base",
        "no threads or clocks in core",
    ),
    (r"std::random_device", "no random device in core"),
    (
        r"std::filesystem|std::basic_(i|o|)fstream|std::basic_filebuf|std::ios_base|std::(basic_)?(i|o|io)stream|std::w?(cout|cerr|clog|cin)\b",
        "no files or streams in core",
    ),
    (
        r"std::set_(new_handler|terminate)|std::pmr::set_default_resource|std::locale::global",
        "no process-wide mutable state in core",
    ),
    (r"__cxa_(throw|rethrow|begin_catch|allocate_exception)", "no exceptions in core"),
    (r"\bkj::|\bcapnp::|\bspdlog::|\bpybind11::", "KJ, Cap'n Proto, spdlog and pybind11 stay in their modules"),
]
# The process-wide mutable state that core may have, by demangled name, with the reason. Nothing else may be in .data,
# .bss or a custom section.
STATE_EXEMPT = {
    "ottla::(anonymous namespace)::crash_hook": "a crash has no object to ask",
    "ottla::crc32c_extend(unsigned int, ottla::BytesView)::kernel": "constant after the first call, which asks the CPU",
    "ottla::process_hash_secret()::secret": "constant after the first call",
    "ottla::sim::exclusions()::all": "a constant table of lists, which GCC 12 cannot build at compile time",
}
CONSTANT_SECTIONS = (
    ".rodata",
    ".data.rel.ro",
    ".text",
    ".eh_frame",
    ".gcc_except_table",
    ".init_array",
    ".fini_array",
    ".debug",
    ".note",
    ".group",
    "*UND*",
)


# ---- Reading --------------------------------------------------------------------------------------------------------


class Layers:
    def __init__(self, root, modules):
        self.root = pathlib.Path(root)
        self.modules = modules  # folder -> folders it may use, in the table's order
        self.findings = []

    def find(self, where, text, rule):
        self.findings.append(f"{where}: {text.strip()}\n    rule: {rule}")

    def module_of(self, path):
        inside = [module for module in self.modules if path.startswith(module + "/")]
        return max(inside, key=len) if inside else None

    def sources(self):
        for module in self.modules:
            for file in sorted((self.root / module).rglob("*")):
                if file.suffix in SOURCE and not NOT_LIBRARY.search(f"/{file.relative_to(self.root)}"):
                    path = file.relative_to(self.root).as_posix()
                    if self.module_of(path) == module:
                        yield module, path, file


def read_modules(text):
    modules = {}
    for line in text.splitlines():
        folder, _, uses = line.partition(":")
        if folder.strip():
            modules[folder.strip()] = uses.split()
    return modules


def joined(text):
    """Joins lines that a backslash continues, and adds empty lines after them to keep line numbers."""
    return re.sub(
        r"(?:[^\n]*\\\n)+[^\n]*", lambda m: m.group(0).replace("\\\n", "") + "\n" * m.group(0).count("\\\n"), text
    )


def without(text, starts):
    """Replaces comments or strings, whichever begin with `starts`, by blanks. Line numbers stay."""

    def blank(match):
        found = match.group(0)
        return re.sub(r"[^\n]", " ", found) if found.startswith(starts) else found

    pattern = (
        r'R"(?P<d>[^(\s]*)\(.*?\)(?P=d)"|//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"|(?<![0-9a-zA-Z_])\'(?:\\.|[^\'\\\n])+\''
    )
    return re.sub(pattern, blank, joined(text), flags=re.S)


def without_comments(text):
    return without(text, ("/",))


def without_comments_and_strings(text):
    return without(text, ("/", '"', "'", "R"))


# ---- The checks -----------------------------------------------------------------------------------------------------


def check_table(layers):
    """Modules are declared lowest first, so a module that uses itself or a later one makes a cycle."""
    seen = set()
    for module, uses in layers.modules.items():
        for used in uses:
            if used not in layers.modules:
                layers.find("CMakeLists.txt", f"ottla_module({module} USES {used})", f"there is no module {used}")
            elif used not in seen:
                layers.find(
                    "CMakeLists.txt",
                    f"ottla_module({module} USES {used})",
                    "no cycles: a module uses only modules above its line",
                )
            if module.startswith("core/") and not used.startswith("core/"):
                layers.find("CMakeLists.txt", f"ottla_module({module} USES {used})", "core uses only core")
        seen.add(module)


def check_includes(layers):
    graph = {}
    for module, path, file in layers.sources():
        text = without_comments(file.read_text(encoding="utf-8"))
        for number, line in enumerate(text.splitlines(), 1):
            where = f"{path}:{number}"
            match = re.match(r'\s*#\s*include\s*(?:"([^"]+)"|<([^>]+)>)', line)
            if not match:
                if re.match(r"\s*(#|%:)\s*(include|import)|\s*import\b\s*[<\"]", line):
                    layers.find(where, line, "an include must name its file itself, or these rules cannot read it")
            elif match.group(1):
                check_own_include(layers, module, path, where, line, match.group(1), graph)
            else:
                check_outside_include(layers, module, path, where, line, match.group(2))
    check_include_cycles(layers, graph)


def check_own_include(layers, module, path, where, line, included, graph):
    target = layers.module_of(included)
    if target is None or not (layers.root / included).exists():
        layers.find(
            where,
            line,
            "a quoted include names an existing file of a module, from the repository's root; "
            "outside libraries take <>",
        )
        return
    if NOT_LIBRARY.search(included):
        layers.find(where, line, "a library does not include test support")
    if target != module and target not in layers.modules[module]:
        allowed = " ".join(layers.modules[module]) or "nothing"
        layers.find(where, line, f"{module} may use {allowed} (ottla_module in CMakeLists.txt), not {target}")
    graph.setdefault(path, []).append((included, where, line))


def check_outside_include(layers, module, path, where, line, included):
    for pattern, modules, rule in ONLY_IN:
        if re.match(pattern, included):
            if not any(path == r or path.startswith(r + "/") for r in modules):
                layers.find(where, line, rule)
            return
    if module.startswith("core/") and included not in CORE_STANDARD:
        layers.find(
            where,
            line,
            "core includes only the standard headers listed in .ci/layers.py, and each outside library in its module",
        )


def check_include_cycles(layers, graph):
    done, path_now = set(), []

    def visit(file):
        if file in done:
            return
        path_now.append(file)
        for included, where, line in graph.get(file, []):
            if included in path_now:
                layers.find(where, line, "no cycles: " + " -> ".join(path_now[path_now.index(included) :] + [included]))
            else:
                visit(included)
        path_now.pop()
        done.add(file)

    for file in sorted(graph):
        visit(file)


def check_words(layers):
    for module, path, file in layers.sources():
        words = [] if path in LINUX_WORDS_IN else [LINUX_WORDS]
        if module.startswith("cluster/"):
            words += CLUSTER_WORDS
        elif module.startswith("core/") and module != "core/foundation/os":
            words = CORE_WORDS
        code = without_comments_and_strings(file.read_text(encoding="utf-8"))
        for number, line in enumerate(code.splitlines(), 1):
            if re.match(r"\s*#\s*include\b", line):
                continue
            for pattern, rule in words:
                match = re.search(pattern, line)
                if match and (path, match.group(0)) not in CORE_WORDS_EXEMPT:
                    layers.find(f"{path}:{number}", line, rule)


def check_look_ups(layers):
    for _, path, file in layers.sources():
        if not path.startswith(HANDLERS) or path.startswith(NOT_HANDLERS):
            continue
        code = without_comments_and_strings(file.read_text(encoding="utf-8"))
        lines = code.splitlines()

        def find(match, rule):
            number = code.count("\n", 0, match.start())
            layers.find(f"{path}:{number + 1}", lines[number], rule)

        for match in LOOK_UP.finditer(code):
            if not WITH_PERMISSION.match(code, match.end()):
                find(
                    match,
                    "a handler finds topics, groups and transactions through RequestAuthorizer "
                    "(core/broker/api/request_authorizer.h), and names the operation",
                )
        for match in re.finditer(r"\bPermission\s*::\s*(none|On)\b", code):
            find(
                match,
                "a handler looks nothing up without a permission: name an operation, or use Permission::on_cluster()",
            )


def check_test_files(layers):
    for _, path, _ in layers.sources():
        if re.search(r"_(test|testing|bench|fuzz)\.\w+$", path):
            layers.find(
                path,
                "a test file among the library's sources",
                "tests, fixtures, benchmarks and fuzzers go into the module's tests/",
            )


def check_properties(layers):
    """rapidcheck's check() only returns its result, so a test that ignores it cannot fail."""
    for module in layers.modules:
        for file in sorted((layers.root / module).rglob("*_test.cc")):
            for number, line in enumerate(
                without_comments_and_strings(file.read_text(encoding="utf-8")).splitlines(), 1
            ):
                if re.match(r"\s*rc::check\(", line):
                    layers.find(
                        f"{file.relative_to(layers.root).as_posix()}:{number}",
                        line,
                        "a test must check the result of a property: EXPECT_TRUE(rc::check(...))",
                    )


def run(*command, text=None):
    return subprocess.run(command, input=text, check=True, capture_output=True, text=True).stdout


def check_symbols(layers, archive, modules):
    """Checks what a built library of core calls and keeps. Its symbols show that whatever the includes look like.

    A symbol does not tell which module needs it, so a module's exemptions count only in a library of its own.
    """
    module = modules[0] if len(modules) == 1 else None
    own_rules = [re.compile(pattern) for prefix, pattern, _ in MODULE_C_SYMBOLS if module == prefix]
    member = "?"
    undefined = run("nm", "-u", str(archive))
    mangled = sorted({word for word in undefined.split() if word.startswith("_Z")})
    readable = dict(zip(mangled, run("c++filt", text="\n".join(mangled)).splitlines()))
    for line in undefined.splitlines():
        if line.endswith(":"):
            member = line[:-1]
            continue
        parts = line.split()
        if len(parts) != 2:
            continue
        symbol = parts[1].split("@")[0]
        where = f"{archive.name}({member})"
        if symbol.startswith("_Z"):
            name = readable[parts[1]]
            for pattern, rule in CORE_CXX_FORBIDDEN:
                if re.search(pattern, name) and module != "core/foundation/os":
                    layers.find(where, f"needs {name}", rule)
        elif (
            re.match(r"__cxa_(throw|rethrow|begin_catch|allocate_exception)$", symbol)
            and module != "core/foundation/os"
        ):
            layers.find(where, f"needs {symbol}", "no exceptions in core")
        elif not CORE_C_SYMBOLS.match(symbol) and not any(r.match(symbol) for r in own_rules):
            layers.find(
                where,
                f"calls {symbol}()",
                "no system calls in core outside core/foundation/os (the C functions allowed stand in .ci/layers.py)",
            )
    check_state(layers, archive)


def check_state(layers, archive):
    for line in run("objdump", "-t", "-C", str(archive)).splitlines():
        match = re.match(r"[0-9a-f]{16} .{6}[O ] (\S+)\t[0-9a-f]+\s+(?:\.hidden )?(.*)$", line)
        if not match or match.group(1).startswith(CONSTANT_SECTIONS):
            continue
        name = match.group(2)
        if (
            name.startswith((".", "guard variable for"))
            or name in STATE_EXEMPT
            or name.startswith(("__asan", "__odr_asan", ".L"))
        ):
            continue
        layers.find(
            archive.name,
            f"{name} in {match.group(1)}",
            "no process-wide mutable state in core (exemptions stand in .ci/layers.py)",
        )


def unbuilt(layers, build):
    """Modules of core that have sources but no library, so that their symbols were not checked."""
    modules = {module for module, _, file in layers.sources() if module.startswith("core/") and file.suffix == ".cc"}
    return sorted(module for module in modules if not archive_of(build, module).exists())


def archive_of(build, module):
    batches = read_modules((build / "batches.txt").read_text())
    name = next((batch for batch, modules in batches.items() if module in modules), module.replace("/", "_"))
    return build / f"lib{name}.a"


def check_all(root, build):
    layers = Layers(root, read_modules((build / "modules.txt").read_text()))
    check_table(layers)
    check_includes(layers)
    check_words(layers)
    check_look_ups(layers)
    check_test_files(layers)
    check_properties(layers)
    archives = {}
    for module in layers.modules:
        archive = archive_of(build, module)
        if module.startswith("core/") and archive.exists():
            archives.setdefault(archive, []).append(module)
    for archive, modules in archives.items():
        check_symbols(layers, archive, modules)
    return layers, len(archives)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--root", type=pathlib.Path, default=pathlib.Path("."))
    parser.add_argument("--build", type=pathlib.Path, required=True)
    options = parser.parse_args()
    layers, archives = check_all(options.root, options.build)
    for finding in layers.findings:
        print(finding)
    files = sum(1 for _ in layers.sources())
    if files == 0 or archives == 0:
        print(f"layers: read {files} files and {archives} libraries: is {options.build} built?")
        return 1
    missing = unbuilt(layers, options.build)
    if missing:
        print(f"layers: {' '.join(missing)} not built: their symbols were not read")
        return 1
    print(
        f"layers: {len(layers.modules)} modules, {files} files, {archives} libraries of core: "
        f"{len(layers.findings)} broken rules"
    )
    return 1 if layers.findings else 0


if __name__ == "__main__":
    sys.exit(main())
