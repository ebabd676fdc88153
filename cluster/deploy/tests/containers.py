"""Runs the image's files as an engine would: under bwrap as PID 1, as another user, each with its own address."""

import contextlib
import ctypes
import itertools
import json
import os
import pathlib
import signal
import socket
import subprocess
import tarfile
import threading

from harness.cli import OTTLA
from harness.node import get
from harness.waiting import eventually

DEPLOY = pathlib.Path(__file__).parents[1]
ROOT = DEPLOY.parents[1]
CLONE_NEWNET = 0x40000000
HOST_NUMBERS = itertools.count(2)
# 100 records with keys, which spread them over all partitions; and what `ottla consume` prints of them.
KEYED = ["--key-separator", ":"]
RECORDS, VALUES = "".join(f"{key}:tea\n" for key in range(100)), "tea\n" * 100


def run(*command, check=True, **options):
    done = subprocess.run([*map(str, command)], capture_output=True, text=True, timeout=300, **options)
    assert done.returncode == 0 or not check, done.stdout + done.stderr
    return done.stdout if check else done


def package(kind, folder):
    return pathlib.Path(run(DEPLOY / "package.py", kind, OTTLA, folder).strip())


@contextlib.contextmanager
def own_network():
    """Moves this thread, and what it starts, into a new network namespace with a bridge."""
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net") as before:
        assert libc.unshare(CLONE_NEWNET) == 0, "these tests make namespaces, and so need root"
        try:
            commands = "link set lo up\nlink add hub type bridge\naddr add 10.9.0.1/24 dev hub\nlink set hub up\n"
            run("ip", "-batch", "-", input=commands)
            yield
        finally:
            libc.setns(before.fileno(), CLONE_NEWNET)


class Image:
    def __init__(self, folder):
        self.root = folder / "root"
        with tarfile.open(package("image", folder)) as archive:
            [self.manifest] = json.load(archive.extractfile("manifest.json"))
            self.config = json.load(archive.extractfile(self.manifest["Config"]))["config"]
            [layer] = self.manifest["Layers"]
            self.root.mkdir()
            subprocess.run(["tar", "-xpC", self.root], input=archive.extractfile(layer).read(), check=True)
        # An engine adds these mount points.
        for name in ("proc", "dev", "etc/ottla-secrets"):
            (self.root / name).mkdir()
        (self.root / "etc/hosts").touch()


class Container:
    def __init__(self, engine, name, environment=None, hostname=None, user=None, arguments=None, read_only=True):
        self.engine, self.name, self.hostname = engine, name, hostname or name
        self.environment, self.arguments = environment or {}, arguments
        self.user = (user or engine.image.config["User"]).split(":")
        self.folder = engine.folder / name
        self.folder.mkdir()
        self.mounts = {}  # a path in the container -> bwrap's option, and the folder
        self.process = self.address = None
        for path in [*engine.image.config["Volumes"], *([] if read_only else ["/tmp"])]:
            self.volume(path).chmod((engine.image.root / path[1:]).stat().st_mode)

    def volume(self, path):
        folder = self.folder / path.replace("/", "_")
        folder.mkdir(exist_ok=True)
        self.mounts[path] = "--bind", folder
        return folder

    def mount_files(self, path, files):
        folder = self.volume(path)
        self.mounts[path] = "--ro-bind", folder
        for name, text in files.items():
            (folder / name).write_text(text)

    def command(self, *words):
        image = self.engine.image
        line = ["nsenter", f"--net=/proc/{self.holder.pid}/ns/net"]
        line += ["setpriv", "--reuid", self.user[0], "--regid", self.user[1], "--clear-groups"]
        line += ["bwrap", "--unshare-pid", "--as-pid-1", "--unshare-uts", "--hostname", self.hostname]
        line += ["--ro-bind", image.root, "/", "--proc", "/proc", "--dev", "/dev"]
        line += ["--ro-bind", self.folder / "hosts", "/etc/hosts", "--chdir", image.config["WorkingDir"], "--clearenv"]
        for path, (option, folder) in self.mounts.items():
            line += [option, folder, path]
        for name, value in (dict(each.split("=", 1) for each in image.config["Env"]) | self.environment).items():
            line += ["--setenv", name, value]
        return [*map(str, line), *words]

    def start(self):
        """Each start gives it a new address."""
        number = next(HOST_NUMBERS)
        self.address, self.link = f"10.9.0.{number}", f"veth{number}"
        self.holder = subprocess.Popen(
            ["unshare", "--net", "sh", "-c", "echo; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE
        )
        self.holder.stdout.readline()
        outside = f"link add {self.link} type veth peer name eth0 netns {self.holder.pid}\n"
        outside += f"link set {self.link} master hub up\n"
        inside = f"link set lo up\naddr add {self.address}/24 dev eth0\nlink set eth0 up\n"
        run("ip", "-batch", "-", input=outside)
        run("nsenter", f"--net=/proc/{self.holder.pid}/ns/net", "ip", "-batch", "-", input=inside)
        self.engine.publish_names()
        config = self.engine.image.config
        with open(self.folder / "log", "a") as log:
            command = self.command(*config["Entrypoint"], *(self.arguments or config["Cmd"]))
            self.process = subprocess.Popen(command, stdout=log, stderr=log)
        return self

    def pid(self):
        """That of the program, which is bwrap's child."""
        return int(run("pgrep", "--parent", self.process.pid))

    def stop(self, number=signal.SIGTERM):
        """Its exit code. Its address and its name are gone afterwards."""
        if self.process.poll() is None:
            os.kill(self.pid(), number)
        code = self.process.wait(60)
        run("ip", "link", "delete", self.link)
        self.holder.communicate()
        self.process = self.address = None
        self.engine.publish_names()
        return code

    def exec(self, *words, **options):
        return run(*self.command(*words), **options)

    def log(self):
        return (self.folder / "log").read_text()

    def get(self, port, path, **options):
        assert self.process.poll() is None, self.log()
        return get(f"http://{self.address}:{port}{path}", **options)

    def is_healthy(self):
        assert self.process.poll() is None, self.log()
        kind, *command = self.engine.image.config["Healthcheck"]["Test"]
        assert kind == "CMD"
        return self.exec(*command, check=False).returncode == 0

    def await_healthy(self):
        eventually(self.is_healthy, self.log)
        return self


class Engine:
    def __init__(self, image, folder):
        folder.chmod(0o755)
        self.image, self.folder, self.containers, self.listeners = image, folder, [], []

    def create(self, name, **options):
        """The others find it by `name`, while it runs."""
        self.containers.append(Container(self, name, **options))
        return self.containers[-1]

    def publish_names(self):
        running = [each for each in self.containers if each.address]
        names = "".join(f"{each.address} {each.name}\n" for each in running)
        for each in running:
            with open(each.folder / "hosts", "a+") as hosts:  # in place, because the file is mounted
                hosts.truncate(0)
                hosts.write(f"127.0.0.1 localhost\n{names}{each.address} {each.hostname}\n")

    def publish_port(self, port, container, target, host="127.0.0.1"):
        """Forwards a port of the test's own network."""

        def copy(source, sink):
            with contextlib.suppress(OSError), source:
                while data := source.recv(65536):
                    sink.sendall(data)
                sink.shutdown(socket.SHUT_RDWR)

        def accept(listener):
            with contextlib.suppress(OSError):
                while client := listener.accept()[0]:
                    server = socket.socket()
                    server.connect_ex((container.address or "0.0.0.1", int(target)))
                    for ends in (client, server), (server, client):
                        threading.Thread(target=copy, args=ends, daemon=True).start()

        self.listeners.append(socket.create_server((host, int(port))))
        threading.Thread(target=accept, args=[self.listeners[-1]], daemon=True).start()

    def close(self):
        for listener in self.listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()
        for container in self.containers:
            if container.process is not None:
                print(f"--- {container.name}\n{container.log()[-6000:]}")
                container.stop(signal.SIGKILL)
