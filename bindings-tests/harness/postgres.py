"""A real PostgreSQL and a PgBouncer for one test or file, from Debian. `.ci/setup connectors` installs them."""

import contextlib
import os
import pathlib
import pwd
import shutil
import signal
import socket
import subprocess
import tempfile

import pytest

from harness.node import reserved_port
from harness.waiting import eventually

PASSWORD = "a-secret-password"
SETTINGS = {"wal_level": "logical", "listen_addresses": "127.0.0.1", "unix_socket_directories": "", "fsync": "off"}


def programs():
    """The folder with the programs of the newest installed server."""
    found = sorted(pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb"), key=lambda path: int(path.parts[-3]))
    initdb = shutil.which("initdb") or (found and found[-1])
    if not initdb:
        pytest.skip("PostgreSQL is not installed; run `.ci/setup connectors`")
    return pathlib.Path(initdb).resolve().parent


def _folder_and_user():
    """A new folder for a server, and the arguments with which Popen runs it. The servers refuse to run as root."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="ottla-postgres-"))
    if os.getuid() != 0:
        return folder, {}
    nobody = pwd.getpwnam("nobody")
    os.chown(folder, nobody.pw_uid, nobody.pw_gid)
    return folder, {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}


class Postgres:
    """A server on loopback, as a context manager. Its superuser is `postgres`, with `PASSWORD`.

    It does not sync by default. Tests crash its processes and not the machine, so the page cache loses nothing.
    With a `primary`, it is a standby of that server.
    """

    def __init__(self, primary=None, **settings):
        self._primary = primary
        self.port = reserved_port()
        self.settings = SETTINGS | {"port": self.port} | settings
        self.programs = programs()
        self.folder, self._user = _folder_and_user()
        self.process = None

    def __enter__(self):
        (self.folder / "password").write_text(PASSWORD)
        options = ["-Upostgres", "--auth=scram-sha-256", "--pwfile=password", "-EUTF8", "--no-locale", "--no-sync"]
        create = [self.programs / "initdb", "-Ddata", *options]
        if self._primary is not None:
            create = self._primary.command("pg_basebackup", "-Ddata", "-R", "--checkpoint=fast", "--no-sync", "-d")
        subprocess.run(create, cwd=self.folder, check=True, stdout=subprocess.DEVNULL, **self._user)
        self.start()
        return self

    def __exit__(self, *_):
        if self.process is not None:
            self.crash()
        shutil.rmtree(self.folder)

    def start(self):
        options = [f"-c{name}={value}" for name, value in self.settings.items()]
        with (self.folder / "log").open("a") as log:
            command = [self.programs / "postgres", "-Ddata", *options]
            self.process = subprocess.Popen(command, cwd=self.folder, stderr=log, **self._user)
        ready = [self.programs / "pg_isready", "-q", "-h127.0.0.1", f"-p{self.port}"]
        eventually(lambda: self.process.poll() is not None or subprocess.run(ready).returncode == 0, self.log)
        assert self.process.poll() is None, self.log()

    def crash(self):
        """Ends all its processes without a checkpoint, so that the next start runs crash recovery."""
        self.process.send_signal(signal.SIGQUIT)
        self.process.wait()
        self.process = None

    def log(self):
        return (self.folder / "log").read_text(errors="replace")[-4000:]

    def url(self, database="postgres", user="postgres"):
        """A URL without the password. Clients take that from PGPASSWORD."""
        return f"postgresql://{user}@127.0.0.1:{self.port}/{database}"

    def command(self, program, *words, database="postgres"):
        """The command line of a client such as psql or pgbench."""
        return ["env", f"PGPASSWORD={PASSWORD}", str(self.programs / program), *words, self.url(database)]

    def psql(self, sql, database="postgres"):
        """Runs statements, each in its own transaction, and returns the rows as lines with | between the columns."""
        words = self.command("psql", "-XAtq", "-vON_ERROR_STOP=1", database=database)
        done = subprocess.run(words, input=sql, capture_output=True, text=True)
        assert done.returncode == 0, done.stderr
        return done.stdout.splitlines()

    @contextlib.contextmanager
    def database(self, name):
        """Creates a database, and yields its URL. At the end it drops the database and its replication slots."""
        self.psql(f'CREATE DATABASE "{name}"')
        yield self.url(name)
        self.psql(f'DROP DATABASE "{name}" WITH (FORCE)')


class PgBouncer:
    """A pooler for all databases and users of a server, as a context manager. `settings` are those of its file.

    mode   "transaction" or "session"
    """

    def __init__(self, server, mode="transaction", **settings):
        self._program = shutil.which("pgbouncer") or shutil.which("pgbouncer", path="/usr/sbin")
        if not self._program:
            pytest.skip("PgBouncer is not installed; run `.ci/setup connectors`")
        self.server, self.port = server, reserved_port()
        self.folder, self._user = _folder_and_user()
        listening = {"listen_addr": "127.0.0.1", "listen_port": self.port, "unix_socket_dir": ""}
        login = {"auth_type": "scram-sha-256", "auth_file": "users", "auth_user": "postgres"}
        self.settings = listening | login | {"pool_mode": mode} | settings

    def __enter__(self):
        lines = ["[databases]", f"* = host=127.0.0.1 port={self.server.port}", "[pgbouncer]"]
        lines += [f"{name} = {value}" for name, value in self.settings.items()]
        (self.folder / "pgbouncer.ini").write_text("\n".join(lines) + "\n")
        (self.folder / "users").write_text(f'"postgres" "{PASSWORD}"\n')
        with (self.folder / "log").open("a") as log:
            self.process = subprocess.Popen([self._program, "pgbouncer.ini"], cwd=self.folder, stderr=log, **self._user)
        eventually(lambda: self.process.poll() is not None or self._listens(), self.log)
        assert self.process.poll() is None, self.log()
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder)

    def _listens(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def log(self):
        return (self.folder / "log").read_text(errors="replace")[-4000:]

    def url(self, database="postgres", user="postgres"):
        """A URL without the password, like that of the server."""
        return f"postgresql://{user}@127.0.0.1:{self.port}/{database}"
