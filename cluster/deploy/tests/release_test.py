"""What can be checked of a release without compiling it."""

import tarfile

import suite
from containers import DEPLOY, ROOT, package, run
from harness.cli import OTTLA


def test_the_linters_accept_the_workflows_and_the_scripts():
    run("actionlint", cwd=ROOT)
    scripts = [
        ".ci/release",
        ".ci/trial",
        ".ci/macos",
        ".ci/portable",
        DEPLOY / "debian/postinst",
        DEPLOY / "debian/prerm",
    ]
    run("shellcheck", "--external-sources", *scripts, cwd=ROOT)


def test_a_tag_must_name_the_version():
    version = run(OTTLA, "--version").split()[1]
    run(ROOT / ".ci/release", "check", f"v{version}")
    assert f"expects v{version}" in run(ROOT / ".ci/release", "check", "v99.0.0", check=False).stderr


def test_the_archive_has_the_program_and_the_licenses(tmp_path):
    with tarfile.open(package("archive", tmp_path)) as archive:
        files = {member.name.split("/")[1]: archive.extractfile(member).read() for member in archive if member.isfile()}
    assert sorted(files) == ["LICENSE", "THIRD-PARTY-LICENSES.txt", "ottla"]
    for holder in (b"Sandstorm", b"Yann Collet", b"Fedor Indutny", b"GCC RUNTIME LIBRARY EXCEPTION"):
        assert holder in files["THIRD-PARTY-LICENSES.txt"]


def test_the_archive_of_the_library_has_all_that_a_c_program_needs(tmp_path):
    with tarfile.open(run(DEPLOY / "package.py", "library", suite.BUILD, tmp_path).strip()) as archive:
        files = {member.name.partition("/")[2] for member in archive if not member.isdir()}
    version = run(OTTLA, "--version").split()[1]
    assert files == {
        "LICENSE",
        "THIRD-PARTY-LICENSES.txt",
        *(f"examples/{path.name}" for path in (ROOT / "examples/c").iterdir()),
        *(f"include/ottla/{name}" for name in ("ottla.h", "ottla.hpp", "error_codes.h")),
        *(f"lib/libottla.so{suffix}" for suffix in ("", ".0", f".{version}")),
        *(f"lib/cmake/ottla/ottla-config{suffix}.cmake" for suffix in ("", "-release", "-version")),
        "lib/pkgconfig/ottla.pc",
    }
