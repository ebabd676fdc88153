#!/usr/bin/env python3
"""Checks the Mach-O files of a wheel for macOS, since no machine here can run them: .ci/macho.py WHEEL

Each must be for arm64 and macOS 13, export only Ottla's symbols, import only from libSystem and Ottla's library, and
have a valid signature. macOS on arm64 kills a process that loads a file without one.
"""

import fnmatch
import hashlib
import pathlib
import re
import struct
import subprocess
import sys
import tempfile
import zipfile

ROOT = pathlib.Path(__file__).resolve().parents[1]
SYSTEM = "/usr/lib/libSystem.B.dylib"
LIBRARY = "@rpath/libottla.0.dylib"
FUNCTIONS = set(re.findall(r"^ +(ottla_\w+);", (ROOT / "capi/ottla.map").read_text(), re.M))
# A file -> what it exports, the libraries that it loads, and where it looks for them.
FILES = {
    "ottla/bin/ottla": (set(), [SYSTEM, LIBRARY], ["@loader_path/.."]),
    "ottla/libottla.0.dylib": (FUNCTIONS | {"ottla_program_main"}, [SYSTEM], []),
    "ottla/_native.cpython-3*-darwin.so": ({"PyInit__native"}, [SYSTEM, LIBRARY], ["@loader_path"]),
}


def output(tool, *options):
    return subprocess.run([f"llvm-{tool}-19", *options], check=True, capture_output=True, text=True).stdout


def is_signed(content, commands):
    """Whether the code directory has the SHA-256 of each page before the signature."""
    found = re.search(r"cmd LC_CODE_SIGNATURE\s+cmdsize \d+\s+dataoff (\d+)", commands)
    if not found:
        return False
    start = int(found[1])
    directory = start + struct.unpack_from(">I", content, start + 16)[0]
    hashes, count, limit, page_bits = struct.unpack_from(">16xI8xII3xB", content, directory)
    pages = [content[at : min(at + (1 << page_bits), limit)] for at in range(0, limit, 1 << page_bits)]
    digests = b"".join(hashlib.sha256(page).digest() for page in pages)
    return limit == start and content[directory + hashes :][: 32 * count] == digests


def problems(path, exported, libraries, search_paths):
    commands = output("objdump", "--macho", "--private-headers", path)
    imports = output("nm", "-m", "--undefined-only", path).splitlines()
    exports = set(re.findall(r"^0x\w+ +_(\S+)", output("objdump", "--macho", "--exports-trie", path), re.M))
    found = {
        "processor": (re.findall(r"^MH_MAGIC_64 +(\w+)", commands, re.M), ["ARM64"]),
        "system": (re.findall(r"platform (\w+)\s+sdk \S+\s+minos (\S+)", commands), [("macos", "13.0")]),
        "libraries": (sorted(re.findall(r"cmd LC_\w*LOAD_\w*DYLIB\s+cmdsize \d+\s+name (\S+)", commands)), libraries),
        "search paths": (re.findall(r"cmd LC_RPATH\s+cmdsize \d+\s+path (\S+)", commands), search_paths),
        "missing or foreign exports": (sorted(exports ^ exported), []),
        # The linker has refused all that macOS 13 lacks. But it leaves any symbol of an extension to Python.
        "unbound imports": ([line for line in imports if not re.search(r"\(from lib|external _+Py", line)], []),
        "weak imports": ([line for line in imports if "weak external" in line], []),
        "signature": (is_signed(path.read_bytes(), commands), True),
    }
    print(f"  {path.name}: {path.stat().st_size // 1024} KiB, {len(exports)} exports, {len(imports)} imports")
    return [f"{path.name}: {name}: {has}; expects {wants}" for name, (has, wants) in found.items() if has != wants]


def main(wheel):
    found = []
    with zipfile.ZipFile(wheel) as archive, tempfile.TemporaryDirectory() as folder:
        for pattern, expected in FILES.items():
            names = fnmatch.filter(archive.namelist(), pattern)
            if len(names) != 1:
                sys.exit(f"{wheel} has {len(names)} files named {pattern}; expects one")
            found += problems(pathlib.Path(archive.extract(names[0], folder)), *expected)
    sys.exit("\n".join(found) or 0)


if __name__ == "__main__":
    main(sys.argv[1]) if len(sys.argv) == 2 else sys.exit(__doc__)
