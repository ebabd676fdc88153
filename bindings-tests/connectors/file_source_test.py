"""The source of Parquet, CSV and JSON lines files."""

import datetime
import gzip
import os
from decimal import Decimal
from unittest import mock

import ottla
import pyarrow
import pyarrow.parquet
import pytest
from harness import s3
from ottla._common.sync import run_blocking
from ottla.connectors import output
from ottla.connectors.endpoint import Unavailable
from ottla.connectors.files import reading, source
from ottla.sql import database
from pyarrow.fs import LocalFileSystem

pytestmark = [pytest.mark.thorough, pytest.mark.filterwarnings("ignore:.*dead_letters")]


@pytest.fixture
def folder(tmp_path):
    (tmp_path / "in").mkdir()
    return tmp_path / "in"


def put(folder, name, data):
    hidden = folder / ".part"
    if isinstance(data, dict):
        pyarrow.parquet.write_table(pyarrow.table(data), hidden, use_deprecated_int96_timestamps="96" in name)
    else:
        hidden.write_bytes(data.encode() if isinstance(data, str) else data)
    hidden.rename(folder / name)


def rows(kafka, items="*"):
    return [tuple(row) for row in kafka.sql(f"SELECT {items} FROM orders ORDER BY rowoffset")]


def columns(kafka):
    found = kafka.sql("SELECT * FROM orders LIMIT 0")
    return dict(zip(found.columns, found.types))


def dead_letters(kafka):
    records = kafka.topic("files_dead_letters", value="bytes").read()
    return [(it.value, dict(it.headers)["ottla.sql.reason"].decode()) for it in records]


def copy(kafka, format, folder, **options):
    files = kafka.source(f"{format}+{folder}", "orders", name="files", partitions=1, **options)
    files.wait()
    return files


def test_each_file_is_copied_once(kafka, folder):
    put(folder, "a.csv", "\ufeffid,item\r\n1,tea\r\n\r\n")
    put(folder, "_b.csv", "id\n9\n")
    files = copy(kafka, "csv", folder)
    (folder / "more").mkdir()
    put(folder, "more/c.csv.gz", gzip.compress(b'ITEM,id,note\n"a,""b""\nc",2,""\n,"",x'))
    put(folder, "0.txt", "id\n9\n")
    files.wait()
    files.pause()
    files.resume()
    files.wait()
    assert rows(kafka) == [(1, "tea", None), (2, 'a,"b"\nc', ""), (None, None, "x")]
    status = files.status()
    assert (status.lag, status.records_out) == (0, 3) and "such as 0.txt" in status.warning
    *_, last = kafka.topic("orders").read()
    assert dict(last.headers) == {"ottla.file": b"more/c.csv.gz", "ottla.row": b"2", "ottla.stamp": mock.ANY}
    (folder / "0.txt").unlink()
    files.wait()
    assert files.status().warning is None


@pytest.mark.parametrize("format", ["csv", "jsonl", "parquet"])
def test_it_continues_in_the_middle_of_a_file(kafka, folder, monkeypatch, format):
    def send(*arguments):
        real(*arguments)
        sent.append(arguments)
        if len(sent) == 2:
            put(folder, f"a.{format}", data([100]))  # its name comes first, but it must wait
        if len(sent) in (2, 4):
            raise Unavailable("a failure before the commit")

    def data(ids):
        lines = ["id", *map(str, ids)] if format == "csv" else [f'{{"id":{it}}}' for it in ids]
        return {"id": list(ids)} if format == "parquet" else "\n".join(lines)

    real, sent = output.Output.send, []
    monkeypatch.setattr(output.Output, "send", send)
    monkeypatch.setattr(reading, "ROWS_MAX", 3)
    put(folder, f"b.{format}", data(range(10)))
    copy(kafka, format, folder)
    assert rows(kafka) == [(it,) for it in (*range(10), 100)]


def fail_over(kafka, files, keeps, origin):
    """Replaces the topic by a mirror with two partitions, which has the records of these ids."""
    files.pause()
    records = [it for it in kafka.topic("orders", value="json").read() if it.value["id"] in keeps]
    kafka.delete_topic("orders")
    kafka.create_topic("orders", 2, settings={"ottla.origin.id": origin})
    for it in sorted(records, key=lambda it: it.value["id"]):
        kafka.topic("orders", value="json").send(it.value, headers=it.headers, partition=it.value["id"] % 2).result()


def test_it_neither_skips_nor_repeats_rows_after_a_failover_to_a_partial_mirror(kafka, folder, monkeypatch):
    def lines(*ids):
        return "".join(f'{{"id":{it}}}\n' for it in ids)

    def assert_rows(*ids):
        files.resume()
        files.wait()
        assert sorted(rows(kafka)) == [(it,) for it in ids], "a row is lost or repeated"

    monkeypatch.setattr(reading, "ROWS_MAX", 2)
    put(folder, "c.jsonl", lines(0))
    files = copy(kafka, "jsonl", folder)
    origin = run_blocking(kafka._client.describe_topic("orders"))["topicId"]
    (folder / "c.jsonl").unlink()
    put(folder, "a.jsonl", lines(1, 2, 3))
    files.wait()
    put(folder, "c.jsonl", lines(4, 5, "[", 6))  # its name was used before
    files.wait()
    fail_over(kafka, files, {0, 1, 2, 3, 5}, origin)
    assert_rows(*range(7))
    assert "was mirrored or restored" in files.status().warning and len(dead_letters(kafka)) == 1

    fail_over(kafka, files, {0, 1, *range(3, 7)}, origin)  # an unfinished repair leaves such a hole
    kafka.delete_topic("files_dead_letters")
    assert_rows(*range(7))
    assert len(dead_letters(kafka)) == 1

    [state] = [it for it in kafka.topics() if it.startswith("_ottla_sql") and "files" in it]
    files.pause()
    position = [it for it in kafka.topic(state).read() if it.key_bytes == b"snapshot"][-1].value_bytes
    put(folder, "b.jsonl", lines(7, 8, 9, 10))
    assert_rows(*range(11))
    fail_over(kafka, files, {*range(9), 10}, origin)
    kafka.topic(state).send(position, key="snapshot", partition=0).result()  # now the topic is ahead of the position
    assert_rows(*range(11))

    fail_over(kafka, files, {*range(10)}, origin)
    request = {"topics": [{"name": "orders", "partitions": [{"partitionIndex": 1, "offset": 2}]}], "timeoutMs": 5000}
    kafka.admin.send_request("DeleteRecords", request, to="partition 1 of orders")
    assert_rows(0, 2, *range(4, 11))  # what retention has deleted does not come back


def test_a_changed_file_pauses_and_a_removed_one_is_forgotten(kafka, folder):
    put(folder, "a.jsonl", '{"id":1}\n')
    files = copy(kafka, "jsonl", folder)
    put(folder, "a.jsonl", '{"id":1}\n{"id":2}\n')
    with pytest.raises(ottla.Error, match="a.jsonl has changed"):
        files.wait()
    os.remove(folder / "a.jsonl")
    files.resume()
    files.wait()
    put(folder, "a.jsonl", '{"id":3}\n')
    files.wait()
    assert rows(kafka) == [(1,), (3,)]


def test_csv_values_are_never_altered(kafka, folder):
    header = "zip,n,big,price,exact,flag,day\n"
    put(folder, "a.csv", f"{header}01234,7,{2**70},1.5,0.1234567890123456789012,true,2020-01-02\n")
    files = copy(kafka, "csv", folder)
    bad = ["1,007,,,,,", "1,,,0.1234567890123456789012,,,", "1,,,,,1,", "1,,,,,,2020-01-02 03:00:00", "1,2"]
    text = "\n".join([f"{header}99,7.25,,{2**53},,,", f"1,{2**64},,,,,", *bad])
    put(folder, "b.csv", text.encode() + b"\n\xff,,,,,,")
    files.wait()
    first = ("01234", 7, 2**70, 1.5, Decimal("0.1234567890123456789012"), True, datetime.date(2020, 1, 2))
    assert rows(kafka) == [first, ("99", 7.25, None, 2**53, None, None, None), ("1", 2**64, *[None] * 5)]
    letters = dead_letters(kafka)
    assert [value.decode() for value, _ in letters] == [*bad, "\\xff,,,,,,"]
    assert letters[0][1].startswith("row 3 of b.csv: n: expects DECIMAL(22,2), not ")


def test_json_values_are_never_altered(kafka, folder):
    nested = '{"a":[0.1234567890123456789012]}'
    put(folder, "a.jsonl", f'{{"id":{2**53 + 1},"code":"007","more":{nested},"late":null}}\n')
    files = copy(kafka, "jsonl", folder)
    bad = ['{"id":"007"}', '{"code":7}', "[1]", '{"id":', '{"id":1e400}']
    put(folder, "b.jsonl", "\n".join(['{"id":0.5,"more":{"b":1},"late":true}', *bad]))
    put(folder, "c.jsonl", '{"ID":3}')
    put(folder, "d.jsonl", "nothing")
    files.wait()
    assert rows(kafka) == [(2**53 + 1, "007", nested, None), (0.5, None, '{"b":1}', True), (3, None, None, None)]
    assert [value.decode() for value, _ in dead_letters(kafka)] == [*bad, "nothing"]


def test_parquet_keeps_its_types_and_may_widen_them(kafka, folder):
    time = pyarrow.array([1_000_000_001], pyarrow.timestamp("ns"))
    put(folder, "a.parquet", {"id": pyarrow.array([1], "int32"), "s": [{"a": 1}], "t": time, "none": [None]})
    put(folder, "b.parquet", {"id": [2**40], "s": [{"a": 2, "b": b"\xff"}], "u": pyarrow.array([2**64 - 1], "uint64")})
    put(folder, "c96.parquet", {"id": pyarrow.array([3], "int8"), "far": [datetime.datetime(9999, 1, 1)]})
    files = copy(kafka, "parquet", folder)
    assert rows(kafka, "id, s, t::VARCHAR, u, far") == [
        (1, {"a": 1, "b": None}, "1970-01-01 00:00:01.000000001", None, None),
        (2**40, {"a": 2, "b": b"\xff"}, None, 2**64 - 1, None),
        (3, None, None, None, datetime.datetime(9999, 1, 1)),
    ]
    for name, data, message in [
        ("d96.parquet", {"far": time}, "column far has nanoseconds"),
        ("d.parquet", {"long": time.cast("int64").cast(pyarrow.duration("ns"))}, "column long has nanoseconds"),
        ("d.parquet", {"id": ["x"]}, "column id of orders has changed from BIGINT to VARCHAR"),
        ("d.parquet", "PAR1", "d.parquet cannot be read"),
    ]:
        put(folder, name, data)
        with pytest.raises(ottla.Error, match=message):
            files.wait()
        os.remove(folder / name)
        files.resume()


def test_a_time_with_a_zone_keeps_its_nanoseconds(kafka, folder):
    put(folder, "a.parquet", {"t": pyarrow.array([1_000_000_001], pyarrow.timestamp("ns", "Europe/Oslo"))})
    copy(kafka, "parquet", folder)
    assert rows(kafka, "t::VARCHAR") == [("1970-01-01 00:00:01.000000001+00",)]


@pytest.mark.parametrize("format", ["csv", "parquet"])
def test_options_exclude_rename_and_convert_columns(kafka, folder, format):
    data = {"Unit Price": [1.5, 1.255], "Secret": ["x", "x"]}
    put(folder, f"a.{format}", data if format == "parquet" else "Unit Price,Secret\n01.5,x\n1.255,x\n")
    with pytest.raises(ottla.Error, match="""set rename = '"Unit Price" AS other'"""):
        copy(kafka, format, folder, value_format="avro")
    options = {"rename": '"Unit Price" AS price', "types": '"Unit Price" DECIMAL(4,2)', "exclude": "secret, pasword"}
    with pytest.raises(ottla.Error, match=f"row 2 of a.{format}: .*expects DECIMAL.*1.255"):
        copy(kafka, format, folder, on_error="stop", **options)
    files = copy(kafka, format, folder, **options)
    assert (columns(kafka), rows(kafka)) == ({"price": "DECIMAL(4,2)"}, [(1.5,)])
    assert "the column pasword, which no file has had" in files.status().warning
    assert [value for value, _ in dead_letters(kafka)] == [None]  # it would have the excluded column


def test_a_parquet_file_that_repeats_a_large_value_is_read_in_small_batches(folder):
    put(folder, "a.parquet", {"note": ["x" * 2000] * 20_000})
    wanted = lambda names: {"note": reading.Want("note", None, False)}  # noqa: E731
    with database.connect() as db:
        found = list(reading.batches(db, LocalFileSystem(), str(folder / "a.parquet"), "parquet", 0, wanted))
    assert sum(it.rows for it in found) == 20_000 and max(it.size for it in found) < 2 * reading.SIZE_MAX


def test_the_limit_of_columns_holds_across_files(kafka, folder, monkeypatch):
    monkeypatch.setattr(source, "_COLUMNS_MAX", 2)
    for name in "abc":
        put(folder, f"{name}.jsonl", f'{{"{name}": 1}}')
    with pytest.raises(ottla.Error, match=r"c\.jsonl cannot be read: .* more than 2 columns"):
        copy(kafka, "jsonl", folder)


def test_what_cannot_work_is_refused(kafka, folder, monkeypatch):
    with pytest.raises(ottla.SqlError, match="there is no file or folder"):
        copy(kafka, "csv", folder / "missing")
    put(folder, "a.csv", 'id\n1\n"2\n3\n')
    put(folder, "b.csv", "id\n1\n")
    monkeypatch.setattr(source, "FILES_MAX", 1)
    with pytest.raises(ottla.SqlError, match="has 2 files, but a source can remember at most 1"):
        copy(kafka, "csv", folder)
    with pytest.raises(ottla.Error, match="a.csv cannot be read: line 4 is not valid CSV"):
        copy(kafka, "csv", folder / "a.csv")


@pytest.mark.long
@pytest.mark.parametrize("format", ["jsonl", "parquet"])
def test_it_reads_what_a_sink_has_written_to_a_bucket(kafka, tmp_path, monkeypatch, format):
    with s3.bucket("lake", tmp_path, monkeypatch):
        kafka.sql("CREATE STREAM first (id BIGINT)")
        sink, files = kafka.sink("first", f"{format}+s3://lake/a"), copy(kafka, format, "s3://lake/a")
        for id in (1, 2):
            kafka.sql(f"INSERT INTO first VALUES ({id})")
            sink.wait()
            files.wait()
        assert rows(kafka) == [(1,), (2,)]
        files.drop()
        sink.drop()


@pytest.mark.parametrize(("name", "text"), [("a.csv", "id,ID\n1,100\n"), ("a.jsonl", '{"id": 1, "ID": 100}\n')])
def test_columns_of_a_file_that_differ_in_case_keep_their_own_values(kafka, tmp_path, name, text):
    (tmp_path / name).write_text(text)
    kafka.source(f"{name[2:]}+{tmp_path}", "t", rename='"ID" AS other').wait()
    assert list(kafka.sql("SELECT id, other FROM t")) == [(1, 100)]


def test_a_file_source_stops_at_a_mistyped_exclude_and_warns_of_values_in_paths(kafka, tmp_path):
    (tmp_path / "year=2023").mkdir()
    (tmp_path / "year=2023/a.csv").write_text("id,password\n1,secret\n")
    with pytest.warns(RuntimeWarning, match="year=2023/a.csv do not become columns"):
        source = kafka.source(f"csv+{tmp_path}", "t", exclude="pasword")
    with pytest.raises(ottla.Error, match="exclude names pasword, but the file has only the column password"):
        source.wait()
    assert list(kafka.topic("t").read()) == []


def test_files_that_return_to_an_empty_folder_are_copied_again_only_if_they_differ(kafka, tmp_path):
    (folder := tmp_path / "mount").mkdir()
    for id, name in enumerate(["a.csv", "b.csv"]):
        (folder / name).write_text(f"id\n{id}\n")
    source = kafka.source(f"csv+{folder}", "t")
    source.wait()
    source.pause()
    folder.rename(tmp_path / "away")
    folder.mkdir()
    source.resume()
    source.wait()
    (tmp_path / "away/b.csv").write_text("id\n20\n")
    (tmp_path / "away").rename(folder)
    source.wait()
    assert kafka.sql("FROM t")["id"] == [0, 1, 20]
