"""Tests of the pytest plugin. Each runs pytest on a small test file, as a user would."""

import textwrap

import ottla
import pytest

CLIENT = """
    import socket, struct
    import pytest

    def partitions(cluster, topic):
        '''The number of partitions, from a Metadata request. None if the topic does not exist.'''
        host, port = cluster.bootstrap_servers.split(":")
        name = topic.encode()
        body = struct.pack(">hhihih", 3, 4, 0, -1, 1, len(name)) + name + bytes([0])
        with socket.create_connection((host, int(port)), timeout=20) as client:
            client.sendall(struct.pack(">i", len(body)) + body)
            response = client.recv(struct.unpack(">i", client.recv(4, socket.MSG_WAITALL))[0], socket.MSG_WAITALL)
        at = response.rindex(name)
        code, = struct.unpack_from(">h", response, at - 4)
        return None if code else struct.unpack_from(">i", response, at + len(name) + 1)[0]
"""


@pytest.fixture(autouse=True)
def _(temporary):
    pass


@pytest.fixture
def run(pytester, temporary):
    def run(text, ini="", *options, **outcomes):
        pytester.makeini(f"[pytest]\n{ini}")
        pytester.makepyfile(test_it=textwrap.dedent(CLIENT) + textwrap.dedent(text))
        result = pytester.runpytest("-p", "no:cacheprovider", *options)
        result.assert_outcomes(**(outcomes or {"passed": text.count("def test_")}))
        assert list(temporary.iterdir()) == []
        return result

    return run


def test_a_group_takes_no_offsets_into_the_next_test(run):
    run("""
    def test_first(ottla_cluster, ottla_topic):
        ottla_cluster.topic(ottla_topic).send(b"tea")
        with ottla_cluster.topic(ottla_topic).consume("billing", follow=False) as records:
            assert len(list(records)) == 1

    def test_second(ottla_cluster, ottla_topic):
        with pytest.raises(TimeoutError, match="it has no committed offsets"):
            ottla_cluster.group("billing").wait_until_caught_up(timeout=0.1)
    """)


def test_pytest_rewrites_the_assertions_of_the_tests_but_not_those_of_the_package(pytester):
    pytester.makepyfile("""
    import ottla.cluster

    def test_it():
        assert "@pytest_ar" in globals() and "@pytest_ar" not in vars(ottla.cluster)
    """)
    pytester.runpytest_subprocess("-p", "no:cacheprovider").assert_outcomes(passed=1)


def test_each_test_gets_its_own_topic(run):
    run("""
    topics = set()

    def test_one(ottla_cluster, ottla_topic):
        assert partitions(ottla_cluster, ottla_topic) == 1
        assert partitions(ottla_cluster, ottla_topic + "x") is None
        topics.add(ottla_topic)

    def test_another(ottla_topic):
        assert ottla_topic not in topics

    @pytest.mark.parametrize("odd", ["a/b c" * 100])
    def test_with_an_odd_name(ottla_cluster, ottla_topic, odd):
        assert partitions(ottla_cluster, ottla_topic) == 1
    """)


def test_a_mark_sets_the_options_of_the_topic(run):
    run(
        """
    @pytest.mark.ottla_topic(partitions=3, settings={"cleanup.policy": ["compact", "delete"]})
    def test_marked(ottla_cluster, ottla_topic):
        assert partitions(ottla_cluster, ottla_topic) == 3
    """,
        "",
        "--strict-markers",
    )


@pytest.mark.thorough
def test_the_error_of_a_wrong_mark_says_why(run):
    result = run(
        """
    @pytest.mark.ottla_topic(settings={"cleanup.policy": "never"})
    def test_setting(ottla_topic): pass

    @pytest.mark.ottla_topic(3)
    def test_argument(ottla_topic): pass
    """,
        errors=2,
    )
    result.stdout.fnmatch_lines(["*INVALID_CONFIG: topic test_setting-*", "*takes keyword arguments only*"])


def test_settings_come_from_the_ini(run):
    run(
        """
    def test_settings(ottla_cluster, ottla_topic):
        assert partitions(ottla_cluster, ottla_topic) == 4
    """,
        "ottla_settings =\n  num.partitions = 4\n  log.retention.ms=1000",
    )


def test_the_number_of_nodes_comes_from_the_ini(run):
    run(
        """
    def test_nodes(ottla_cluster, ottla_topic):
        assert len(ottla_cluster.bootstrap_servers.split(",")) == 3
    """,
        "ottla_nodes = 3",
    )


def test_the_cluster_starts_from_the_backup_that_the_ini_names(run, pytester):
    with ottla.Cluster() as recorded:
        recorded.topic("orders").send(b"tea")
        ottla.Archive(pytester.path / "recorded").backup(recorded)
    run(
        """
    def test_records(ottla_cluster):
        assert [record.value for record in ottla_cluster.topic("orders").read()] == [b"tea"]
    """,
        "ottla_restore = recorded",
    )


@pytest.mark.parametrize("folders", [("own", "others"), ("others", "own")])
def test_a_folder_may_define_its_own_cluster(run, pytester, folders):
    for folder, count in {"own": 5, "others": 4}.items():
        pytester.mkdir(folder).joinpath(f"test_{folder}.py").write_text(
            textwrap.dedent(CLIENT)
            + textwrap.dedent(f"""
            def test_partitions(ottla_cluster, ottla_topic):
                assert partitions(ottla_cluster, ottla_topic) == {count}
        """)
        )
    (pytester.path / "own/conftest.py").write_text(
        textwrap.dedent("""
        import ottla, pytest

        @pytest.fixture(scope="session")
        def ottla_cluster():
            with ottla.Cluster(num_partitions=5) as cluster:
                yield cluster
    """)
    )
    run("def test_here(ottla_cluster): pass", "ottla_settings = num.partitions=4", *folders, "test_it.py", passed=3)


@pytest.mark.parametrize("ini, clusters", [("", 1), ("ottla_scope = module", 1), ("ottla_scope = function", 2)])
def test_the_ini_option_sets_the_scope(run, ini, clusters):
    run(
        f"""
    servers = []

    @pytest.mark.parametrize("time", [1, 2])
    def test_scope(ottla_cluster, time):
        servers.append(ottla_cluster.bootstrap_servers)
        assert not ottla_cluster.closed

    def test_count():
        assert len(set(servers)) == {clusters}
    """,
        ini,
        passed=3,
    )


@pytest.mark.parametrize(
    "ini, expected",
    [
        ("ottla_scope = forever", "ottla_scope must be one of session*not 'forever'"),
        ("ottla_settings = num.partitions", "*does not have the form name=value"),
    ],
)
def test_a_wrong_ini_option_is_reported(pytester, ini, expected):
    pytester.makeini(f"[pytest]\n{ini}")
    pytester.makepyfile("def test_it(ottla_cluster): pass")
    result = pytester.runpytest("-p", "no:cacheprovider")
    assert result.ret != 0
    pytest.LineMatcher((result.stdout.str() + result.stderr.str()).splitlines()).fnmatch_lines([f"*{expected}*"])


def test_the_error_of_a_failed_open_says_why(run):
    run("def test_it(ottla_cluster): pass", "ottla_settings = num.partition=4", errors=1).stdout.fnmatch_lines(
        ["*UNKNOWN_SETTING*num.partitions*"]
    )


@pytest.mark.linux("it reads /proc")
def test_no_cluster_is_opened_if_no_test_uses_one(pytester):
    pytester.makepyfile("""
    import os

    def test_nothing():
        assert len(os.listdir("/proc/self/task")) == 1
    """)
    pytester.runpytest_subprocess("-p", "no:cacheprovider").assert_outcomes(passed=1)


OWN_CLUSTER = """
    import ottla

    @pytest.fixture(scope="module")
    def shared():
        with ottla.Cluster(nodes=3) as cluster:
            yield cluster

    @pytest.fixture
    def ottla_cluster(shared):
        return shared
"""


@pytest.mark.parametrize("fixtures", ["", OWN_CLUSTER], ids=["the plugin's cluster", "a cluster of its own"])
def test_a_failed_test_prints_its_faults_and_leaves_none(run, fixtures):
    tests = """
    def test_earlier(ottla_cluster):
        ottla_cluster.nodes[2].pause()

    def test_breaks(ottla_cluster, ottla_topic):
        ottla_cluster.record_requests()
        ottla_cluster.inject("Produce", error="NOT_ENOUGH_REPLICAS", times=2)
        ottla_cluster.topic(ottla_topic).send(b"tea").result()
        ottla_cluster.nodes[0].kill()
        ottla_cluster.nodes[1].kill()
        assert False

    def test_next(ottla_cluster):
        assert ottla_cluster.faults() == [] and ottla_cluster.topics() == []
        ottla_cluster.create_topic("orders", replication_factor=3)
        with pytest.raises(Exception, match="record_requests"):
            ottla_cluster.requests()
    """
    output = run(fixtures + tests, "ottla_nodes = 3", passed=2, failed=1).stdout
    faults = ["*- Ottla: faults -*", "* 2  *NOT_ENOUGH_REPLICAS*", "* node 1 is killed", "* node 2 is killed"]
    output.fnmatch_lines([*faults, "*- Ottla: last errors given to clients -*", "* Produce * NOT_ENOUGH_REPLICAS *"])
    output.no_fnmatch_line("*node 3 is paused*")


def test_a_record_that_a_fault_held_back_does_not_reach_the_next_test(run):
    run("""
    def test_first(ottla_cluster, ottla_topic):
        ottla_cluster.inject("Produce", error="NOT_ENOUGH_REPLICAS")
        with pytest.raises(TimeoutError):
            ottla_cluster.topic(ottla_topic).send(b"tea").result(0.3)

    def test_second(ottla_cluster):
        ottla_cluster.flush(timeout=5)
    """)


def test_the_faults_of_a_fixture_last_as_long_as_it_does(run):
    run("""
    @pytest.fixture(scope="module")
    def slow(ottla_cluster):
        ottla_cluster.record_requests()
        with ottla_cluster.inject("CreateTopics", delay=0.001) as fault:
            yield fault

    @pytest.fixture
    def paused(ottla_cluster):
        ottla_cluster.nodes[0].pause()
        yield
        assert len(ottla_cluster.faults()) == 2  # the test's own has ended
        ottla_cluster.nodes[0].resume()

    @pytest.fixture
    def careless(ottla_cluster):
        ottla_cluster.nodes[0].kill()

    def test_first(ottla_cluster, ottla_topic, paused, slow):
        ottla_cluster.inject(disconnect=True)

    def test_second(ottla_topic, careless):
        pass

    def test_third(careless):
        pass

    def test_last(ottla_cluster, slow):
        assert [fault.id for fault in ottla_cluster.faults()] == [slow.id]
        assert len(ottla_cluster.requests("CreateTopics")) == 0 and ottla_cluster.topics() == []
    """)


def test_an_asynchronous_test_gets_a_connection_in_its_own_loop(run):
    run("""
    import asyncio, ottla

    used = []

    @pytest.fixture
    def anyio_backend():
        return "asyncio"

    @pytest.mark.anyio
    async def test_with_a_plugin(ottla_aio, ottla_topic):
        ottla_aio.topic(ottla_topic).send(b"tea")
        assert len(await ottla_aio.topic(ottla_topic).read(count=1)) == 1
        used.append(ottla_aio)

    def test_without_one(ottla_aio):
        async def main():
            (await ottla_aio.create_topic("orders")).send(b"not awaited")

        asyncio.run(main())

    def test_it_was_flushed_and_closed(ottla_cluster, ottla_aio):
        assert len(ottla_cluster.topic("orders").read()) == 1
        assert "closed" in repr(used[0])
    """)
