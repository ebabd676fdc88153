#!/usr/bin/env python3
"""Packs the test kits with a compiled program: FOLDER gets a Maven repository, maven/, and npm's packages.

The Go kit needs no package. A tag of the repository publishes it (docs/internals/releasing.md).
"""

import argparse
import hashlib
import html
import io
import json
import os
import pathlib
import runpy
import shutil
import tarfile
import tempfile
import types
import zipfile

HERE = pathlib.Path(__file__).resolve().parent
deploy = types.SimpleNamespace(**runpy.run_path(str(HERE.parent / "deploy/package.py")))
VERSION = deploy.VERSION
# The classifier for Maven, as os-maven-plugin spells it, and the name in Node.
PLATFORMS = {
    ("linux", "x86_64"): ("linux-x86_64", "linux-x64"),
    ("linux", "aarch64"): ("linux-aarch_64", "linux-arm64"),
    ("macos", "aarch64"): ("osx-aarch_64", "darwin-arm64"),
}
PROGRAM_POM = f"""<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.github.ottla</groupId><artifactId>ottla-parent</artifactId><version>{VERSION}</version></parent>
  <artifactId>ottla-program</artifactId>
  <packaging>pom</packaging>
  <name>The program ottla, in a jar for each platform</name>
</project>
"""


def origin_elements():
    """What Maven Central asks for. Only the repository knows it."""
    url, maintainer = (html.escape(os.environ.get(f"OTTLA_{name}", "")) for name in ("REPOSITORY_URL", "MAINTAINER"))
    scm = f"<url>{url}</url><scm><url>{url}</url><connection>scm:git:{url}.git</connection></scm>"
    developers = f"<developers><developer><name>{maintainer}</name></developer></developers>"
    return (scm if url else "") + (developers if maintainer else "")


def pack_for_maven(program, classifier, licenses, work, folder, is_trial):
    def publish(artifact, suffix, content):
        path = folder / f"maven/io/github/ottla/{artifact}/{VERSION}/{artifact}-{VERSION}{suffix}"
        deploy.put(path, content)
        for name in ("md5", "sha1"):
            deploy.put(path.with_name(f"{path.name}.{name}"), hashlib.new(name, path.read_bytes()).hexdigest())

    sources = shutil.copytree(HERE / "jvm", work / "jvm")
    for pom in sources.rglob("pom.xml"):
        text = pom.read_text().replace("<version>0.0.0<", f"<version>{VERSION}<")
        pom.write_text(text.replace("<licenses>", origin_elements() + "<licenses>"))
    goals = ["package"] if is_trial else ["package", "source:jar-no-fork", "javadoc:jar"]
    deploy.run("mvn", "-B", "-q", "-DskipTests", *goals, cwd=sources)
    publish("ottla-parent", ".pom", sources / "pom.xml")
    for module in ("junit", "spring"):
        publish(f"ottla-{module}", ".pom", sources / module / "pom.xml")
        for jar in (sources / module / "target").glob("*.jar"):
            publish(f"ottla-{module}", jar.name.partition(VERSION)[2], jar)
    with zipfile.ZipFile(work / "program.jar", "w", zipfile.ZIP_DEFLATED) as jar:
        jar.writestr(f"io/github/ottla/{classifier}/ottla", program)
        jar.writestr(f"io/github/ottla/{classifier}/ottla.sha256", hashlib.sha256(program).hexdigest())
        for name, text in licenses.items():
            jar.writestr(f"META-INF/{name}", text)
    publish("ottla-program", ".pom", PROGRAM_POM)
    publish("ottla-program", f"-{classifier}.jar", work / "program.jar")


def write_npm_package(path, manifest, files):
    with tarfile.open(path, "w:gz", compresslevel=6) as archive:
        for name, content in (files | {"package.json": json.dumps(manifest, indent=2).encode()}).items():
            entry = tarfile.TarInfo(f"package/{name}")
            entry.size, entry.mode = len(content), 0o755 if name == "ottla" else 0o644
            archive.addfile(entry, io.BytesIO(content))


def pack_for_npm(program, platform, licenses, folder):
    files = {path.name: path.read_bytes() for path in sorted((HERE / "node").iterdir())}
    manifest = json.loads(files["package.json"]) | {"version": VERSION}
    if url := os.environ.get("OTTLA_REPOSITORY_URL"):
        manifest["repository"] = {"type": "git", "url": f"git+{url}.git"}
    platforms = {f"@ottla/{name}": VERSION for _, name in PLATFORMS.values()}
    files["LICENSE"] = licenses["LICENSE"]
    write_npm_package(folder / f"ottla-{VERSION}-npm.tgz", manifest | {"optionalDependencies": platforms}, files)
    system, processor = platform.split("-")
    own = {"name": f"@ottla/{platform}", "description": "The program of the package ottla", "preferUnplugged": True}
    own |= {"os": [system], "cpu": [processor], "version": VERSION, "license": manifest["license"]}
    write_npm_package(folder / f"ottla-{VERSION}-npm-{platform}.tgz", own, licenses | {"ottla": program})


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=pathlib.Path)
    parser.add_argument("program", type=lambda path: deploy.Program(pathlib.Path(path)))
    parser.add_argument("--trial", action="store_true", help="leave out the libraries' licenses, sources and Javadoc")
    options = parser.parse_args()
    licenses = {"LICENSE": (deploy.ROOT / "LICENSE").read_bytes()}
    if not options.trial:
        licenses[deploy.LICENSES] = deploy.licenses_text().encode()
    classifier, platform = PLATFORMS[options.program.system, options.program.processor]
    options.folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as name:
        work = pathlib.Path(name)
        options.program.install(work / "ottla")
        program = (work / "ottla").read_bytes()
        pack_for_npm(program, platform, licenses, options.folder)
        pack_for_maven(program, classifier, licenses, work, options.folder, options.trial)
    print(f"made {options.folder}/maven and {options.folder}/ottla-{VERSION}-npm*.tgz")


if __name__ == "__main__":
    main()
