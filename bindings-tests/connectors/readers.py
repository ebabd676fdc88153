"""Reads what a sink has written, without deltalake and pyiceberg: DuckDB reads the files that the metadata names."""

import json
import os
import pathlib
import sqlite3
import tempfile
import urllib.parse

import duckdb
import fastavro


def read(url, items="*", rest=""):
    """The rows at a sink's URL, as dicts, by `SELECT items FROM ... rest`. Their order is not defined."""
    system, _, place = url.partition("+")
    with tempfile.TemporaryDirectory() as scratch, duckdb.connect(config={"threads": 1}) as db:
        db.execute("SET TimeZone = 'UTC'")
        if not (parts := _READERS[system](db, place, lambda path: _local(path, scratch))):
            return []
        found = db.execute(f"SELECT {items} FROM ({' UNION ALL BY NAME '.join(parts)}) {rest}")
        return [dict(zip([column[0] for column in found.description], row)) for row in found.fetchall()]


def read_table(url, key):
    """The present rows of a table, sorted by the `key` columns. Only Delta has merged the changes already."""
    key = ", ".join(map(_quote, key))
    if url.startswith("delta+"):
        return read(url, rest=f"ORDER BY {key}")
    newest = f"QUALIFY row_number() OVER (PARTITION BY {key} ORDER BY _offset DESC) = 1 AND NOT _deleted"
    return read(url, "* EXCLUDE (_deleted, _offset)", f"{newest} ORDER BY {key}")


def _quote(name):
    return '"' + name.replace('"', '""') + '"'


def _local(path, scratch):
    """Downloads a file or a folder if it is in a bucket."""
    if not path.startswith("s3://"):
        return pathlib.Path(path.removeprefix("file://"))
    import pyarrow.fs

    store = pyarrow.fs.S3FileSystem(endpoint_override=os.environ["AWS_ENDPOINT_URL"], region="us-east-1")
    path = path.removeprefix("s3://")
    found = [store.get_file_info(path), *store.get_file_info(pyarrow.fs.FileSelector(path, True, recursive=True))]
    for info in (it for it in found if it.is_file):
        (copy := pathlib.Path(scratch, info.path)).parent.mkdir(parents=True, exist_ok=True)
        copy.write_bytes(store.open_input_file(info.path).read())
    return pathlib.Path(scratch, path)


def _parquet(db, place, local):
    """pyarrow reads these files, because DuckDB has written them."""
    import pyarrow.parquet

    paths = sorted(local(place).glob("[!.]*"))
    for number, path in enumerate(paths):
        db.register(f"file{number}", pyarrow.parquet.read_table(path))
    return [f"FROM file{number}" for number in range(len(paths))]


def json_lines(folder):
    """The objects as Python's strict parser reads them."""
    lines = [line for path in sorted(folder.glob("[!.]*")) for line in path.read_bytes().splitlines()]
    return [json.loads(line, parse_constant=int) for line in lines]


def _jsonl(db, place, local):
    folder = local(place)
    if not json_lines(folder):
        return []
    return [f"FROM read_json('{folder}/*.jsonl', union_by_name = true, sample_size = -1)"]


def delta_actions(folder):
    """From the first commit, or from the oldest checkpoint if the log was cleaned."""
    import pyarrow.parquet

    paths, rows, first = sorted(folder.glob("_delta_log/" + "[0-9]" * 20 + ".json")), [], 0
    if paths and int(paths[0].stem) > 0:
        checkpoint = min(folder.glob("_delta_log/*.checkpoint.parquet"))
        rows = pyarrow.parquet.read_table(checkpoint, columns=["add", "metaData"]).to_pylist()
        first = int(checkpoint.name[:20]) + 1
        paths = [path for path in paths if int(path.stem) >= first]
    assert [int(path.stem) for path in paths] == list(range(first, first + len(paths)))
    rows += [json.loads(line) for path in paths for line in path.read_text().splitlines()]
    return [(kind, action) for row in rows for kind, action in row.items() if action is not None]


def _delta(db, place, local):
    folder, files, names = local(place), {}, []
    for kind, action in delta_actions(folder):
        if kind == "add":
            files[action["path"]] = folder / urllib.parse.unquote(action["path"])
        elif kind == "remove":
            del files[action["path"]]
        elif kind == "metaData":
            names = [field["name"] for field in json.loads(action["schemaString"])["fields"]]
    empty = f"(SELECT {', '.join(f'NULL AS {_quote(name)}' for name in names)} LIMIT 0)"
    return [empty, *(f"FROM read_parquet('{path}')" for path in files.values())] if files else []


def iceberg_metadata(place, local=pathlib.Path):
    """A catalog must be in SQLite, and be configured by a variable."""
    if place.startswith("catalog://"):
        catalog, *namespace, table = place.removeprefix("catalog://").split("/")
        db = sqlite3.connect(os.environ[f"PYICEBERG_CATALOG__{catalog.upper()}__URI"].removeprefix("sqlite:///"))
        sql = "SELECT metadata_location FROM iceberg_tables WHERE table_namespace = ? AND table_name = ?"
        found = db.execute(sql, (".".join(namespace), table)).fetchone()
        db.close()
        return json.loads(local(found[0]).read_bytes()) if found else {}
    hint = pathlib.Path(place, "metadata/version-hint.text")
    return json.loads(hint.with_name(f"v{hint.read_text()}.metadata.json").read_bytes()) if hint.exists() else {}


def _iceberg(db, place, local):
    def records(path):
        with local(path).open("rb") as file:
            return list(fastavro.reader(file))

    metadata, parts = iceberg_metadata(place, local), []
    for snapshot in metadata.get("snapshots", ()):
        if snapshot["snapshot-id"] != metadata["current-snapshot-id"]:
            continue
        [schema] = (it for it in metadata["schemas"] if it["schema-id"] == metadata["current-schema-id"])
        entries = [it for manifest in records(snapshot["manifest-list"]) for it in records(manifest["manifest_path"])]
        for path in (local(it["data_file"]["file_path"]) for it in entries if it["status"] != 2):
            names = dict(db.execute(f"SELECT field_id, name FROM parquet_schema('{path}')").fetchall())
            items = [
                f"{_quote(names[it['id']]) if it['id'] in names else 'NULL'} AS {_quote(it['name'])}"
                for it in schema["fields"]
            ]
            parts.append(f"SELECT {', '.join(items)} FROM read_parquet('{path}')")
    return parts


_READERS = {"parquet": _parquet, "jsonl": _jsonl, "delta": _delta, "iceberg": _iceberg}
