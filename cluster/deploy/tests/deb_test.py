"""The Debian package and its unit. No systemd runs here, so the tests check what its options demand of the program."""

import json
import os
import re
import signal
import socket
import subprocess

import pytest
from containers import DEPLOY, package, run
from harness.cli import OTTLA
from harness.waiting import eventually

UNIT = DEPLOY / "debian/ottla.service"


def option(name):
    return re.findall(rf"^{name}=(.*)", UNIT.read_text(), re.M)


@pytest.fixture(scope="module")
def deb(tmp_path_factory):
    return package("deb", tmp_path_factory.mktemp("deb"))


def in_copy_of_this_system(folder, script):
    """The script's changes to /etc, /usr and /var end with it, and it does not see a systemd that may run here."""
    setup = f"mount -t tmpfs layers {folder}; mount -t tmpfs run /run; cd {folder}\n"
    for name in ("etc", "usr", "var"):
        layers = f"lowerdir=/{name},upperdir={name},workdir={name}.work"
        setup += f"mkdir {name} {name}.work; mount -t overlay -o {layers} overlay /{name}\n"
    return run("unshare", "--mount", "--pid", "--fork", "--mount-proc", "bash", "-exc", setup + script)


def test_the_package_has_these_files(deb):
    listing = [line.split() for line in run("dpkg-deb", "--contents", deb).splitlines()]
    assert {line[1] for line in listing} == {"root/root"}
    assert {line[5][1:]: line[0] for line in listing if line[0][0] != "d"} == {
        "/etc/ottla/backup.env": "-rw-r--r--",
        "/etc/ottla/mirror.env": "-rw-r--r--",
        "/etc/ottla/node.properties": "-rw-r--r--",
        "/lib/systemd/system/ottla-backup.service": "-rw-r--r--",
        "/lib/systemd/system/ottla-mirror.service": "-rw-r--r--",
        "/lib/systemd/system/ottla.service": "-rw-r--r--",
        "/usr/bin/ottla": "-rwxr-xr-x",
        "/usr/share/doc/ottla/THIRD-PARTY-LICENSES.txt.gz": "-rw-r--r--",
        "/usr/share/doc/ottla/copyright": "-rw-r--r--",
        "/usr/share/ottla/alerts.yml": "-rw-r--r--",
        "/usr/share/ottla/dashboard.json": "-rw-r--r--",
    }
    assert "libssl3" in run("dpkg-deb", "--field", deb, "Depends")


def test_it_installs_runs_upgrades_and_leaves_the_data_when_it_is_purged(deb, tmp_path):
    script = f"""
        export PATH=/usr/sbin:/usr/bin
        dpkg --install {deb}
        test "$(stat -c '%U %G %a' /etc/ottla)" = 'root ottla 750'
        # It exits with 0 for a key that it does not know.
        test -z "$(systemd-analyze verify /lib/systemd/system/ottla*.service 2>&1)"
        install -d -o ottla -g ottla -m 700 /var/lib/ottla
        setpriv --reuid ottla --regid ottla --clear-groups {option("ExecStart")[0]} &
        ottla health --wait 60
        echo tea | ottla produce orders
        node=$!
        command=$(sed -n 's/^ExecStart=//p' /lib/systemd/system/ottla-backup.service)
        OPTIONS=$(sed -n 's/^OPTIONS=//p' /etc/ottla/backup.env) \\
          setpriv --reuid ottla --regid ottla --clear-groups sh -c "exec $command" &
        timeout 60 sh -c 'until ottla backup verify /var/backups/ottla; do sleep 0.1; done'
        kill $! $node; wait $!; wait $node
        echo num.partitions=3 >> /etc/ottla/node.properties
        dpkg --install {deb}
        grep -q num.partitions /etc/ottla/node.properties
        dpkg --purge ottla
        test ! -e /usr/bin/ottla -a ! -e /etc/ottla -a -d /var/lib/ottla/orders-0
    """
    in_copy_of_this_system(tmp_path, script)


def test_the_unit_is_hardened():
    shown = run("systemd-analyze", "security", "--offline=true", UNIT)
    assert float(re.search(r"Overall exposure level for \S+ ([\d.]+)", shown)[1]) <= 1.5


def system_calls(names):
    found = set()
    for name in names:
        members = run("systemd-analyze", "syscall-filter", name).splitlines()[1:] if name[0] == "@" else None
        found |= {name} if members is None else system_calls([m.strip() for m in members if m.strip()[:1] not in "#"])
    return found


def test_a_secure_node_stays_within_the_units_filters_and_notifies_systemd(tmp_path):
    allowed, denied = option("SystemCallFilter")
    allowed = system_calls(allowed.split()) - system_calls(denied.lstrip("~").split())
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind("\0notify")
        systemd.settimeout(120)
        command = ["strace", "-f", "-o", tmp_path / "calls", OTTLA, "node", "--secure", "--name", "localhost"]
        command += ["--config", DEPLOY / "debian/node.properties", "--data", tmp_path / "data"]
        traced = subprocess.Popen(command, env=os.environ | {"NOTIFY_SOCKET": "@notify"})
        try:
            while not systemd.recv(1000).startswith(b"READY=1"):
                pass
            admin = ["--command-config", tmp_path / "data/ottla.secure/admin.properties"]
            run(OTTLA, "produce", "orders", *admin, input="tea\n")
            assert json.loads(run(OTTLA, "consume", "orders", "--group", "g", "--json", *admin))["value"] == "tea"
            run("strace", "-f", "-o", tmp_path / "copier", OTTLA, "backup", tmp_path / "archive", *admin)
            run(OTTLA, "topic", "delete", "orders", *admin)
        finally:
            os.kill(int(run("pgrep", "--parent", traced.pid)), signal.SIGTERM)
        assert traced.wait(60) == 0
    calls = (tmp_path / "calls").read_text() + (tmp_path / "copier").read_text()
    used = set(re.findall(r"^\d+ +(\w+)\(", calls, re.M))
    assert "accept4" in used and used - allowed == set()
    # The resolver asks netlink for the machine's addresses, and does without them.
    assert set(re.findall(r"socket\((AF_\w+)", calls)) - {"AF_NETLINK"} <= set(
        option("RestrictAddressFamilies")[0].split()
    )
    assert "PROT_WRITE|PROT_EXEC" not in calls


def test_the_example_in_the_settings_forms_a_secure_cluster(engine):
    example = re.sub(r"^#(?=\w)", "", (DEPLOY / "debian/node.properties").read_text(), flags=re.M)
    example = example.replace(
        "/var/lib/ottla", "/var/lib/ottla/data"
    )  # systemd would make the directory the node's own
    for id, name in enumerate(["alpha", "beta", "gamma"], 1):
        settings = example.replace("node.id=1", f"node.id={id}").replace("://alpha", f"://{name}")
        machine = engine.create(name, arguments=option("ExecStart")[0].split()[1:])
        machine.mount_files(
            "/etc/ottla", {"node.properties": settings, "bootstrap-secret": "a" * 32, "admin-password": "b" * 32}
        )
        machine.start()
    for machine in engine.containers:
        machine.await_healthy()
    shown = ["ottla", "cluster", "--command-config", "/var/lib/ottla/data/ottla.secure/admin.properties"]
    eventually(lambda: engine.containers[0].exec(*shown).count("broker, voter") == 2)
