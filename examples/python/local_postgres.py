"""A throwaway PostgreSQL server, for postgres_to_delta.py and for the notebook on change data capture."""

import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile

MISSING = """\
This needs the programs of a PostgreSQL server, version 14 or later. Install them with one of these commands:
    sudo apt install postgresql
    conda install -c conda-forge postgresql"""


@contextlib.contextmanager
def local_postgres(database):
    """Starts a server with this empty database, and yields its URL. At the end it deletes the server.

    The server listens only on a socket in a private folder. Clients find that through PGHOST, which this sets.
    """
    initdb = shutil.which("initdb") or max(pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
    if initdb is None:
        raise SystemExit(MISSING)
    user = "nobody" if os.getuid() == 0 else None  # PostgreSQL refuses to run as root

    with tempfile.TemporaryDirectory(prefix="ottla-postgres-") as folder:

        def run(program, *words):
            command = [pathlib.Path(initdb).resolve().with_name(program), *words]
            subprocess.run(command, cwd=folder, user=user, check=True, stdout=subprocess.DEVNULL)

        if user:
            shutil.chown(folder, user)
        os.environ.update(PGHOST=folder, PGUSER="postgres")
        run("initdb", "-Ddata", "-Upostgres", "--auth=trust", "-EUTF8", "--no-locale", "--no-sync")
        settings = f"-h '' -k '{folder}' -c wal_level=logical -c max_slot_wal_keep_size=1GB"
        run("pg_ctl", "-Ddata", "--log=log", f"--options={settings}", "start")
        try:
            run("createdb", database)
            yield f"postgresql:///{database}"
        finally:
            run("pg_ctl", "-Ddata", "--mode=immediate", "stop")
