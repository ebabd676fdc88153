"""A real PostgreSQL for one test or file, from Debian's package. `.ci/setup connectors` installs it."""

import contextlib
import os
import pathlib
import pwd
import shutil
import signal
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
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="ottla-postgres-"))
        self.process = None
        self._user = {}
        if os.getuid() == 0:  # the server refuses to run as root
            nobody = pwd.getpwnam("nobody")
            self._user = {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}
            os.chown(self.folder, nobody.pw_uid, nobody.pw_gid)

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
