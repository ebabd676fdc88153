#!/usr/bin/env python3
"""Packs a compiled program, on Debian. The program may be for x86_64 or aarch64, whatever this machine is.
Of a program for macOS it makes only the archive.

package.py image|deb|archive PROGRAM FOLDER    writes one file into FOLDER, and prints its path
package.py library BUILD FOLDER                the same for the archive of the C library in a build for Linux
package.py licenses FOLDER                     the same for the licenses of all third-party code
"""

import argparse
import gzip
import importlib.metadata
import io
import json
import os
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
VERSION = re.search(r"project\(ottla VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
LICENSES = "THIRD-PARTY-LICENSES.txt"

# Name -> the Debian package whose copyright file covers it. llhttp and pybind11 come from elsewhere.
LIBRARIES = {
    "Cap'n Proto": "libcapnp-dev",
    "CLI11": "libcli11-dev",
    "fmt": "libfmt-dev",
    "GCC's runtime libraries": "libstdc++6",
    "ISA-L": "libisal-dev",
    "LZ4": "liblz4-dev",
    "nlohmann/json": "nlohmann-json3-dev",
    "Protocol Buffers": "libprotobuf-dev",
    "RE2": "libre2-dev",
    "Snappy": "libsnappy-dev",
    "spdlog": "libspdlog-dev",
    "zlib": "zlib1g-dev",
    "Zstandard": "libzstd-dev",
    "glibc (only in the image)": "libc6",
    "OpenSSL (only in the image, and for macOS)": "libssl3",
    "Mozilla's CA certificates (only in the image)": "ca-certificates",
}


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, **options)
    if done.returncode != 0:
        sys.exit(f"{done.stdout}{done.stderr}package: {' '.join(map(str, command))} failed")
    return done.stdout


def put(path, content, mode=0o644):
    """`content` is text, bytes, or the path of a file."""
    path.parent.mkdir(parents=True, exist_ok=True)
    content = content.read_bytes() if isinstance(content, pathlib.Path) else content
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    path.chmod(mode)


def commit_time():
    """All files get this time, so that two builds of one program are equal."""
    return os.environ.get("SOURCE_DATE_EPOCH") or run("git", "-C", ROOT, "log", "-1", "--format=%ct").strip()


def licenses_text():
    texts = {name: pathlib.Path(f"/usr/share/doc/{each}/copyright").read_text() for name, each in LIBRARIES.items()}
    texts["llhttp"] = (ROOT / "build/llhttp/copyright").read_text()
    for package in importlib.metadata.distributions(name="pybind11"):  # .ci/release has it installed
        texts["pybind11 (only in the wheels)"] = package.read_text("licenses/LICENSE")
    listing = "".join(f"  {name}\n" for name in texts)
    # Debian's files only refer to the common licenses.
    for name in sorted(set(re.findall(r"/usr/share/common-licenses/([\w.-]*\w)", "".join(texts.values())))):
        if (path := pathlib.Path("/usr/share/common-licenses", name)).exists():
            texts[str(path)] = path.read_text()
    sections = "".join(f"\n{'=' * 100}\n{name}\n{'=' * 100}\n{text}" for name, text in texts.items())
    return (
        f"Ottla {VERSION} contains code of these projects. Debian's archive has their sources.\n\n{listing}{sections}"
    )


def needed(path):
    names = re.findall(r"Shared library: \[(.*)\]", run("readelf", "--dynamic", path, env=os.environ | {"LC_ALL": "C"}))
    return {name for name in names if not name.startswith("ld-linux")}


def library_path(system, processor, name):
    folders = (system / prefix / f"{processor}-linux-gnu" for prefix in ("lib", "usr/lib"))
    return next(folder / name for folder in folders if (folder / name).exists())


def installed(name):
    return library_path(pathlib.Path("/"), platform.machine(), name)


def package_of(name):
    return run("dpkg-query", "--search", f"*/lib/{platform.machine()}-linux-gnu/{name}").partition(":")[0]


def download(packages, architecture, work):
    """Unpacks Debian's packages for another processor. Returns their root, and the control file of each."""
    (work / "lists/partial").mkdir(parents=True)
    settings = {"APT::Architecture": architecture, "APT::Architectures": architecture, "Dir::Cache": work}
    settings |= {"Dir::State::Lists": work / "lists", "Dir::State::status": "/dev/null"}
    apt = ["apt-get", *(f"-o{name}={value}" for name, value in settings.items())]
    run(*apt, "update")
    run(*apt, "download", *packages, cwd=work)
    files = {package: next(work.glob(f"{package}_*.deb")) for package in packages}
    for file in files.values():
        run("dpkg-deb", "--extract", file, work / "system")
    return work / "system", {package: run("dpkg-deb", "--field", file) for package, file in files.items()}


class Program:
    def __init__(self, path):
        self.path = path
        with open(path, "rb") as file:
            header = file.read(20)
        self.system = "macos" if header.startswith(b"\xcf\xfa\xed\xfe") else "linux"
        self.processor = (
            "aarch64" if self.system == "macos" else {62: "x86_64", 183: "aarch64"}[header[18]]
        )  # e_machine
        self.architecture = ARCHITECTURES[self.processor]

    def install(self, path):
        put(path, self.path, 0o755)
        run(os.environ.get("STRIP", "strip"), "--strip-all", path)

    def install_with_licenses(self, root):
        self.install(root / "usr/bin/ottla")
        put(root / "usr/share/doc/ottla/copyright", ROOT / "LICENSE")
        put(root / f"usr/share/doc/ottla/{LICENSES}.gz", gzip.compress(licenses_text().encode(), mtime=0))

    def libraries(self):
        """All that it loads. It opens libssl itself, when a connection needs TLS."""
        found = needed(self.path) | {"libssl.so.3"}
        while more := {each for name in found for each in needed(installed(name))} - found:
            found |= more
        return sorted(found)


def install_libraries(program, root, work):
    libraries = program.libraries()
    packages = sorted({package_of(name) for name in libraries})
    if program.processor == platform.machine():
        system = pathlib.Path("/")
        controls = {each: run("dpkg-query", "--status", f"{each}:{program.architecture}") for each in packages}
    else:
        system, controls = download(packages, program.architecture, work)
    for name in libraries:
        put(root / f"usr/lib/{program.processor}-linux-gnu/{name}", library_path(system, program.processor, name))
    loader = re.search(r"\[.*: /(.*)\]", run("readelf", "--program-headers", program.path))[1]
    put(root / loader, library_path(system, program.processor, os.path.basename(loader)), 0o755)
    # Vulnerability scanners find the libraries' versions by these files.
    put(root / "etc/os-release", pathlib.Path("/etc/os-release"))
    for package, control in controls.items():
        fields = re.findall(r"^(?:Package|Source|Version|Architecture): .*\n", control, re.M)
        put(root / "var/lib/dpkg/status.d" / package, "".join(fields))


def with_tags(path, tags):
    """The archive of an image, with these names. buildah itself writes one name, and puts a registry before it."""
    result = io.BytesIO()
    with tarfile.open(path) as source, tarfile.open(fileobj=result, mode="w") as target:
        for member in source:
            content = source.extractfile(member).read() if member.isfile() else b""
            if member.name == "manifest.json":
                content = json.dumps([json.loads(content)[0] | {"RepoTags": tags}]).encode()
            member.size = len(content)
            if member.name != "repositories":
                target.addfile(member, io.BytesIO(content))
    return result.getvalue()


def image(program, work, folder):
    root = work / "context/root"
    program.install_with_licenses(root)
    install_libraries(program, root, work)
    put(root / "etc/ottla/node.properties", HERE / "image/node.properties")
    put(root / "etc/nsswitch.conf", "hosts: files dns\n")
    put(root / "etc/passwd", "ottla:x:1000:1000::/var/lib/ottla:/sbin/nologin\n")
    put(root / "etc/group", "ottla:x:1000:\n")
    # This machine's own bundle may have private CAs, too.
    certificates = sorted(pathlib.Path("/usr/share/ca-certificates/mozilla").glob("*.crt"))
    put(root / "etc/ssl/certs/ca-certificates.crt", "".join(path.read_text() for path in certificates))
    (root / "usr/lib/ssl").mkdir()
    (root / "usr/lib/ssl/cert.pem").symlink_to("../../../etc/ssl/certs/ca-certificates.crt")
    # A new volume gets the mode of its mount point. Files written for apache/kafka keep their data in the last two.
    for name in ("var/lib/ottla", "var/lib/kafka/data", "tmp"):
        (root / name).mkdir(parents=True)
        (root / name).chmod(0o1777)

    labels = {"title": "Ottla", "version": VERSION, "licenses": "Apache-2.0"}
    if source := os.environ.get("OTTLA_REPOSITORY_URL"):
        labels["source"] = source
    buildah = ["buildah", "--root", work / "storage", "--runroot", work / "run", "--storage-driver", "vfs"]
    options = ["--isolation=chroot", "--format=docker", f"--timestamp={commit_time()}"]  # OCI has no health check
    options += [f"--platform=linux/{program.architecture}", "--file", HERE / "image/Containerfile", "--tag=ottla"]
    options += [f"--label=org.opencontainers.image.{name}={value}" for name, value in labels.items()]
    run(*buildah, "build", *options, root.parent)
    run(*buildah, "push", "ottla", f"docker-archive:{work}/image.tar")
    # Debian 12's buildah cannot load the archive if it is compressed.
    path = folder / f"ottla-{VERSION}-image-{program.architecture}.tar"
    put(path, with_tags(work / "image.tar", [f"ottla:{VERSION}", "ottla:latest"]))
    return path


def deb(program, work, folder):
    root = work / "root"
    program.install_with_licenses(root)
    settings = ("node.properties", "mirror.env", "backup.env")
    for name in settings:
        put(root / "etc/ottla" / name, HERE / "debian" / name)
    unit = (HERE / "debian/ottla.service").read_text()
    put(root / "lib/systemd/system/ottla.service", unit)
    for name in ("ottla-mirror.service", "ottla-backup.service"):  # they get the node's hardening
        own = (HERE / "debian" / name).read_text()
        put(root / "lib/systemd/system" / name, own + "\n" + unit[unit.index("CapabilityBoundingSet=") :])
    for name in ("alerts.yml", "dashboard.json"):
        put(root / "usr/share/ottla" / name, HERE / "monitoring" / name)
    size = sum(path.stat().st_size for path in root.rglob("*") if path.is_file())
    versions = re.findall(r"GLIBC_2\.(\d+)", run("readelf", "--version-info", program.path))
    others = {package_of(name) for name in needed(program.path)} - {"libc6"} | {"libssl3", "passwd"}
    control = {
        "Package": "ottla",
        "Version": VERSION,
        "Architecture": program.architecture,
        "Maintainer": os.environ.get("OTTLA_MAINTAINER", "Ottla's maintainers"),
        "Installed-Size": size // 1024,
        "Depends": ", ".join([f"libc6 (>= 2.{max(map(int, versions))})", *sorted(others)]),
        "Section": "net",
        "Priority": "optional",
        "Description": "Kafka-compatible broker\n The program ottla, which is broker and client, and a systemd unit.",
    }
    put(root / "DEBIAN/control", "".join(f"{name}: {value}\n" for name, value in control.items()))
    put(root / "DEBIAN/conffiles", "".join(f"/etc/ottla/{name}\n" for name in settings))
    for name in ("postinst", "prerm"):
        put(root / "DEBIAN" / name, HERE / "debian" / name, 0o755)
    path = folder / f"ottla_{VERSION}_{program.architecture}.deb"
    run("dpkg-deb", "--root-owner-group", "--build", root, path, env=os.environ | {"SOURCE_DATE_EPOCH": commit_time()})
    return path


def archive_with_licenses(name, work, folder):
    """Packs the folder `name` of `work`."""
    shutil.copy(ROOT / "LICENSE", work / name)
    put(work / name / LICENSES, licenses_text())
    path = folder / f"{name}.tar.gz"
    run("tar", "--sort=name", "--owner=0", "--group=0", f"--mtime=@{commit_time()}", "-C", work, "-czf", path, name)
    return path


def archive(program, work, folder):
    name = f"ottla-{VERSION}-{program.system}-{program.processor}"
    program.install(work / name / "ottla")
    return archive_with_licenses(name, work, folder)


def library(build, work, folder):
    name = f"libottla-{VERSION}-linux-{Program(build / 'lib/libottla.so').processor}"
    run("cmake", "--install", build, "--component", "library", "--strip", "--prefix", work / name)
    shutil.copytree(ROOT / "examples/c", work / name / "examples")
    return archive_with_licenses(name, work, folder)


def main():
    kinds = {"image": image, "deb": deb, "archive": archive, "library": library}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("kind", choices=[*kinds, "licenses"])
    parser.add_argument("source", metavar="PROGRAM|BUILD", type=pathlib.Path, nargs="?")
    parser.add_argument("folder", type=pathlib.Path)
    given = parser.parse_args()
    if (given.source is None) != (given.kind == "licenses"):
        parser.error("expects a program for image, deb and archive, a build for library, and neither for licenses")
    os.umask(0o022)
    given.folder.mkdir(parents=True, exist_ok=True)
    if given.kind == "licenses":
        put(given.folder / LICENSES, licenses_text())
        return print(given.folder / LICENSES)
    with tempfile.TemporaryDirectory() as work:
        source = given.source if given.kind == "library" else Program(given.source)
        print(kinds[given.kind](source, pathlib.Path(work), given.folder))


if __name__ == "__main__":
    main()
