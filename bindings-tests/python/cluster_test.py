"""Tests of opening, using and closing a cluster, and of its settings and its log."""

import logging
import pathlib
import socket

import ottla
import pytest
from harness.node import reserved_port
from helpers import is_free, responds


@pytest.fixture(autouse=True)
def _(temporary):
    pass


def test_a_cluster_serves_and_leaves_nothing_behind(temporary):
    with ottla.Cluster() as cluster:
        servers, data = cluster.bootstrap_servers, cluster.data_directory
        assert responds(servers)
        assert isinstance(data, pathlib.Path) and temporary in data.parents and (data / "meta.properties").exists()
        assert not cluster.closed
    assert cluster.closed
    assert is_free(servers)
    assert list(temporary.iterdir()) == []


def test_a_with_block_that_raises_closes_the_cluster(temporary):
    with pytest.raises(ZeroDivisionError), ottla.Cluster() as cluster:
        servers = cluster.bootstrap_servers
        _ = 1 / 0
    assert cluster.closed and is_free(servers)
    assert list(temporary.iterdir()) == []


def test_a_cluster_may_be_closed_twice():
    cluster = ottla.Cluster()
    cluster.close()
    cluster.close()


@pytest.mark.parametrize("use", [lambda c: c.bootstrap_servers, lambda c: c.data_directory, lambda c: c.__enter__()])
def test_using_a_closed_cluster_raises_closed_error(use):
    cluster = ottla.Cluster()
    cluster.close()
    with pytest.raises(ottla.ClosedError, match="closed") as raised:
        use(cluster)
    assert raised.value.code == ottla.ErrorCode.CLOSED


def test_the_repr_shows_address_and_directory():
    with ottla.Cluster() as cluster:
        assert repr(cluster) == f"<ottla.Cluster at {cluster.bootstrap_servers}, data in {cluster.data_directory}>"
    assert repr(cluster) == "<ottla.Cluster closed>"


def test_two_clusters_run_side_by_side():
    with ottla.Cluster() as first, ottla.Cluster() as second:
        assert first.bootstrap_servers != second.bootstrap_servers
        assert first.data_directory != second.data_directory
        assert responds(first.bootstrap_servers) and responds(second.bootstrap_servers)
        first.close()
        assert responds(second.bootstrap_servers)


@pytest.mark.parametrize("kind", [str, pathlib.Path])
def test_data_in_a_path_stay(tmp_path, temporary, kind):
    path = tmp_path / "made by itself"
    with ottla.Cluster(kind(path)) as cluster:
        assert cluster.data_directory == path
        identity = (path / "meta.properties").read_text()
    with ottla.Cluster(kind(path)):
        assert (path / "meta.properties").read_text() == identity
    assert list(temporary.iterdir()) == []


def test_a_path_in_use_is_refused(tmp_path):
    with ottla.Cluster(tmp_path / "data") as cluster:
        with pytest.raises(ottla.InUseError) as raised:
            ottla.Cluster(tmp_path / "data")
        assert raised.value.code == ottla.ErrorCode.DIRECTORY_IN_USE
        assert str(tmp_path) in raised.value.message
        assert responds(cluster.bootstrap_servers)


@pytest.mark.parametrize("nodes", [1, 3])
@pytest.mark.thorough
def test_the_error_names_this_process_if_it_uses_the_path(tmp_path, script, nodes):
    with ottla.Cluster(tmp_path / "data", nodes=nodes):
        with pytest.raises(ottla.InUseError, match=r"another cluster in this process has it open; call its close\(\)"):
            ottla.Cluster(tmp_path / "data", nodes=nodes)
        _, output = script(
            f"import ottla; other = ottla.Cluster(); ottla.Cluster('{tmp_path}/data', nodes={nodes})"
        ).end(1)
        assert "InUseError" in output and "another cluster in this process" not in output


def test_a_cluster_has_every_name_of_a_connection():
    assert {name for name in dir(ottla.Connection) if not name.startswith("_")} <= set(dir(ottla.Cluster))
    with ottla.Cluster() as cluster:
        cluster.create_topic("small", settings={"max.message.bytes": 1000})
        cluster.topic("small").send(bytes(2000))
        with pytest.raises(ottla.DeliveryError):
            cluster.flush()


def test_an_impossible_path_is_named_in_the_error(tmp_path):
    with pytest.raises(ottla.Error) as raised:
        ottla.Cluster(tmp_path / "nowhere" / "at all")
    assert raised.value.code == ottla.ErrorCode.NO_SUCH_FILE and "nowhere" in raised.value.message


def test_a_path_must_be_one_directory(tmp_path):
    assert "has a comma" in str(open_error(ValueError, tmp_path / "a,b"))
    (tmp_path / "file").touch()
    error = open_error(ottla.SettingError, tmp_path / "file")
    assert str(error) == f"BAD_SETTING: log.dirs: {tmp_path / 'file'}: there is a file where a directory is expected"
    assert [path.name for path in tmp_path.iterdir() if path.name != "temporary"] == ["file"]


def test_an_address_of_ipv6_has_brackets():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("this machine cannot speak IPv6")
    with ottla.Cluster(listeners="PLAINTEXT://[::1]:0") as cluster:
        assert cluster.bootstrap_servers.startswith("[::1]:")
        cluster.create_topic("t", partitions=2)


def test_an_address_in_use_is_refused():
    with socket.socket() as other:
        other.bind(("127.0.0.1", 0))
        other.listen()
        address = f"127.0.0.1:{other.getsockname()[1]}"
        with pytest.raises(ottla.InUseError, match=address) as raised:
            ottla.Cluster(listeners=f"PLAINTEXT://{address}")
    assert raised.value.code == ottla.ErrorCode.ADDRESS_IN_USE


# --- several nodes


def test_a_cluster_may_have_several_nodes(temporary):
    with ottla.Cluster(nodes=3) as cluster:
        servers = cluster.bootstrap_servers.split(",")
        assert len(set(servers)) == 3 and all(responds(server) for server in servers)
        cluster.create_topic("t", partitions=3)
    assert all(is_free(server) for server in servers)
    assert list(temporary.iterdir()) == []


def test_nodes_have_subdirectories_in_a_path(tmp_path):
    for _ in range(2):
        with ottla.Cluster(tmp_path / "data", nodes=3) as cluster:
            assert cluster.data_directory == tmp_path / "data"
    assert sorted(path.name for path in (tmp_path / "data").iterdir()) == ["node-1", "node-2", "node-3"]
    assert "holds the data of several nodes" in str(open_error(ottla.SettingError, tmp_path / "data"))


def test_the_next_nodes_listen_at_the_next_ports():
    port = reserved_port(3)
    with ottla.Cluster(nodes=3, listeners=f"PLAINTEXT://127.0.0.1:{port}") as cluster:
        assert cluster.bootstrap_servers == ",".join(f"127.0.0.1:{port + node}" for node in range(3))


@pytest.mark.parametrize("nodes", [-1, 0, 101])
def test_an_invalid_number_of_nodes_is_rejected(nodes):
    assert f"cannot be {nodes}; expects 1 to 100" in str(open_error(ottla.SettingError, nodes=nodes))


def test_the_number_of_nodes_is_a_number():
    assert str(open_error(TypeError, nodes="3")) == "nodes must be an int, not str"


# --- settings


def open_error(error, *args, **keywords):
    with pytest.raises(error) as raised:
        ottla.Cluster(*args, **keywords)
    return raised.value


@pytest.mark.parametrize("keywords", [{"settings": {"log.retention.mss": 1}}, {"log_retention_mss": 1}])
def test_an_unknown_setting_gives_the_nearest_name(keywords):
    error = open_error(ottla.SettingError, **keywords)
    assert error.code == ottla.ErrorCode.UNKNOWN_SETTING
    assert "log.retention.mss" in error.message and "nearest is log.retention.ms" in error.message


def test_the_error_of_a_bad_value_says_what_would_be_right():
    error = open_error(ottla.SettingError, num_partitions="many")
    assert error.code == ottla.ErrorCode.BAD_SETTING
    assert all(word in error.message for word in ("num.partitions", "many", "whole number"))
    assert not (error.retriable or error.abortable)


def test_an_unsupported_setting_is_refused():
    error = open_error(ottla.SettingError, authorizer_class_name="some.Authorizer")
    assert error.code == ottla.ErrorCode.UNSUPPORTED_SETTING


def test_a_setting_that_is_given_twice_is_refused(tmp_path):
    assert "num.partitions is given twice" in str(
        open_error(TypeError, settings={"num.partitions": 1}, num_partitions=2)
    )
    assert "log.dirs is given twice" in str(open_error(TypeError, tmp_path, log_dirs=str(tmp_path)))
    assert "log.dir is given twice" in str(open_error(TypeError, tmp_path, log_dir=str(tmp_path)))


def test_a_path_with_blanks_at_an_end_is_refused():
    assert "whitespace" in str(open_error(ValueError, " here"))


def test_arguments_of_wrong_types_are_refused():
    assert str(open_error(TypeError, 3)) == "path must be a str or a path, not int"
    assert str(open_error(TypeError, settings="num.partitions=3")) == "settings must be a dictionary, not str"


@pytest.mark.parametrize("value", [b"1", {"a": 1}, object(), [b"1"]])
def test_values_of_wrong_types_are_refused(value):
    assert str(open_error(TypeError, num_partitions=value)).startswith("num.partitions: the value must be a str")


def test_values_are_written_as_kafka_writes_them(tmp_path):
    lines = []
    directories = [tmp_path / "a", tmp_path / "b"]
    settings = {
        "auto.create.topics.enable": False,
        "background.threads": 3,
        "log.retention.hours": None,
        "log.dirs": directories,
    }
    for directory in directories:
        directory.mkdir()
    with ottla.Cluster(settings=settings, log=lambda level, line: lines.append((level, line))) as cluster:
        assert cluster.data_directory == directories[0]
        assert all((directory / "meta.properties").exists() for directory in directories)
    assert any(level == logging.WARNING and "background.threads" in line for level, line in lines), (
        "the cluster warns that this setting has no effect"
    )
    assert "True" in open_error(ottla.SettingError, auto_create_topics_enable="True?").message


# --- the log


def test_the_log_goes_to_logging(caplog):
    with (
        caplog.at_level(logging.DEBUG, "broker"),
        ottla.Cluster(log=logging.getLogger("broker").log, ottla_log_level="debug"),
    ):
        pass
    assert {record.levelno for record in caplog.records} <= {
        logging.DEBUG,
        logging.INFO,
        logging.WARNING,
        logging.ERROR,
    }
    assert any("msg=" in record.getMessage() for record in caplog.records)


def test_exceptions_of_the_log_do_no_harm(monkeypatch):
    dropped = []
    monkeypatch.setattr("sys.unraisablehook", dropped.append)

    def log(level, line):
        raise KeyError(line)

    with ottla.Cluster(log=log, background_threads=3) as cluster:
        assert responds(cluster.bootstrap_servers)
    assert dropped and all(failure.exc_type is KeyError for failure in dropped)


def test_a_log_must_be_callable():
    assert "log must be a callable" in str(open_error(TypeError, log="broker.log"))


def test_a_cluster_without_a_log_prints_nothing(capfd):
    with ottla.Cluster(background_threads=3) as cluster:
        responds(cluster.bootstrap_servers)
    assert capfd.readouterr() == ("", "")
