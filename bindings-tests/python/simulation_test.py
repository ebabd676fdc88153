"""Simulations from Python: the cells of a notebook about a leader that dies."""

import hashlib
import re
import shlex
import subprocess
import sys

import ottla
import pytest
from helpers import ROOT
from ottla._commands import sim as sim_command

SHORT_SESSIONS = {"group.consumer.session.timeout.ms": 1000, "group.consumer.heartbeat.interval.ms": 100}


def begin(**writing):
    sim = ottla.Simulation(seed=7, nodes=3)
    sim.create_topic("orders", replication_factor=3)
    return sim, sim.producer("orders", every_ms=1, linger_ms=0, **writing)


def test_a_leader_dies_and_nothing_is_lost():
    sim, producer = begin(acks="all")
    sim.run(ms=60)
    assert sim.ms == 60.0
    old = sim.leader("orders")
    old.kill()
    assert not old.alive
    assert "still counts as the leader of orders-0" in sim.explain("orders")
    sim.run(ms=200)
    assert sim.leader("orders") != old
    assert "The high watermark is at " in sim.explain("orders")
    assert len(sim.lost()) == len(sim.duplicates()) == 0
    deliveries = producer.deliveries
    assert deliveries["record"][:2] == ["order 1", "order 2"]
    assert (
        0 < deliveries["sent_ms"][0] < 1 < deliveries["sent_ms"][1] < 2
        and deliveries["sent_ms"][0] < deliveries["acknowledged_ms"][0]
    )
    history = sim.history("orders")
    assert history.columns == [
        "ms",
        "node",
        "alive",
        "role",
        "epoch",
        "log_start",
        "log_end",
        "synced_end",
        "high_watermark",
        "in_isr",
    ]
    now = {row.node: row for row in history}
    assert [now[node].ms for node in (1, 2, 3)] == [260.0] * 3
    assert not now[old.number].alive and not now[old.number].in_isr
    assert sorted(row.role for row in now.values()) == ["follower", "leader", "none"]


def test_one_goes_back_and_continues_without_the_kill():
    sim, _ = begin()
    sim.run(ms=60)
    before = sim.history("orders")
    sim.leader("orders").kill()
    sim.run(ms=100)
    then = sim.at(ms=60)
    assert (then.ms, sim.ms) == (60.0, 160.0)
    assert then.history("orders") == before
    then.run(ms=100)
    assert all(node.alive for node in then.nodes)
    assert len(then.producers[0].deliveries) == 160


def test_going_back_to_the_time_of_a_row_shows_that_row():
    sim, _ = begin()
    sim.run(ms=3)
    sim.create_topic("late")  # this takes time, too
    rows = list(sim.history("orders"))
    for row in rows[:15] + rows[-15:]:
        assert row in list(sim.at(ms=row.ms).history("orders"))


def test_a_setting_without_effect_is_refused():
    with pytest.raises(ottla.SettingError, match="controller.quorum.fetch.timeout.ms has no effect"):
        ottla.Simulation(controller_quorum_fetch_timeout_ms=100)


def test_clients_take_kafkas_settings_as_keywords_or_by_their_names():
    sim = ottla.Simulation()
    sim.create_topic("orders", partitions=2, replicas=[2, 3])
    producer = sim.producer("orders", count=0, keys=("ann",), acks=-1, settings={"linger.ms": 50})
    consumer = sim.consumer("orders", group_id="billing", enable_auto_commit=False)
    sim.run(ms=1000)
    producer.send(2)
    sim.run(ms=40)
    assert producer.request_count == 0
    sim.run(ms=1000)
    assert consumer.handled["key"] == ["ann", "ann"]
    assert set(sim.history(group="billing")["committed"]) == {0}
    assert (sim.owner("orders", 1).name, consumer.group) == ("billing-1", "billing")
    assert [tuple(row) for row in sim.partitions] == [("orders", 0), ("orders", 1)]
    assert (sim.leader("orders", 1), sim.follower("orders", 1)) == (sim.node(3), sim.node(2))
    with pytest.raises(ottla.SettingError, match=r"there is no commit.ms here; did you mean auto.commit.interval.ms\?"):
        sim.consumer("orders", commit_ms=100)
    with pytest.raises(ottla.SettingError, match="linger.ms is a setting of producers"):
        sim.consumer("orders", linger_ms=5)


def test_a_node_is_isolated_refuses_and_stops():
    sim, _ = begin()
    sim.consumer("orders")
    sim.run(ms=20)
    leader, controller, coordinator = sim.leader("orders"), sim.controller(), sim.coordinator()
    with leader.isolate():
        controller.refuse()
    coordinator.stop()
    assert (coordinator.state, coordinator.alive) == ("stopping", True)
    sim.run(ms=2000)
    assert (coordinator.state, coordinator.alive) == ("stopped", False)
    assert sim.coordinator() != coordinator
    assert sim.steps["step"][-4:-1] == [
        f"isolate {leader.number}",
        f"refuse {controller.number}",
        f"heal {leader.number}",
    ]


def test_a_seed_gives_the_same_history_on_every_machine():
    """A change of what brokers or clients do may change the sum. Another compiler, processor or system must not."""
    sim, _ = begin()
    sim.run(ms=20)
    sim.leader("orders").kill()
    sim.run(ms=80)
    rows = [tuple(row) for row in sim.history("orders")]
    assert hashlib.sha256(repr(rows).encode()).hexdigest()[:16] == "c2e4072799c2ae7b"


def test_a_cut_heals_at_the_end_of_its_block():
    sim, producer = begin()
    sim.run(ms=20)
    leader = sim.leader("orders").number
    other = leader % 3 + 1
    with sim.cut(leader, other):
        sim.run(ms=50)
        stood = sim.explain("orders")
        assert re.search(f"waiting for node {other} to confirm .* Node {other} is cut off from the leader", stood), (
            stood
        )
        assert "is waiting for" in sim.explain(producer)
    sim.run(ms=200)
    assert sim.explain("orders") != stood


def test_a_group_rebalances_when_a_member_joins_or_dies():
    sim = ottla.Simulation(seed=3, settings=SHORT_SESSIONS)
    sim.create_topic("orders", partitions=2)
    sim.producer("orders", every_ms=2)
    first = sim.consumer("orders", group_id="billing")
    sim.run(ms=1_000)
    second = sim.consumer("orders", group_id="billing")
    sim.run(ms=2_000)
    members = {row.partition: row.member for row in sim.history(group="billing")}
    assert sorted(members.values()) == ["billing-1", "billing-2"]
    first.kill()
    sim.run(ms=100)
    assert "its session of 1 s has not timed out" in sim.explain(group="billing")
    sim.run(ms=3_000)
    assert {row.partition: row.member for row in sim.history(group="billing")} == {0: "billing-2", 1: "billing-2"}
    assert second.handled["record"]
    assert sim.history(group="billing")["lag"][-1] < 200


def test_tables_go_to_every_tool_that_reads_arrow():
    duckdb = pytest.importorskip("duckdb", reason="duckdb could not be fetched: the package registry does not answer")
    polars = pytest.importorskip("polars", reason="polars could not be fetched: the package registry does not answer")
    sim, producer = begin()
    sim.run(ms=5)
    history = sim.history("orders")
    assert "<td" in history._repr_html_() and "high_watermark" in str(history)
    frame = polars.DataFrame(history)
    assert frame.columns == history.columns
    assert [tuple(row) for row in history] == frame.rows()
    deliveries = producer.deliveries
    assert polars.DataFrame(deliveries)["error"].to_list() == [None] * 5
    assert duckdb.sql("select max(log_end) from history where node = 1").fetchall() == [
        (max(history.where(node=1)["log_end"]),)
    ]


def test_an_error_says_what_is_expected():
    sim, _ = begin()
    with pytest.raises(ottla.Error, match="there is no node 4; the nodes are 1 to 3"):
        sim.node(4)
    with pytest.raises(ottla.UnknownTopicError, match="there is no topic tea; available: orders"):
        sim.explain("tea")
    with pytest.raises(ottla.Error, match="expects a non-negative number of milliseconds"):
        sim.run(ms=-1)
    with pytest.raises(ottla.Error, match="can only rewind to the past"):
        sim.at(ms=1_000)
    with pytest.raises(ValueError, match="topic: expects a single word without spaces, not 'my orders'"):
        sim.create_topic("my orders")
    with pytest.raises(KeyError, match="there is no column 'hw'; the columns are ms, node"):
        sim.history("orders")["hw"]
    with pytest.raises(ottla.SettingError):
        ottla.Simulation(log_retention_hour=1)


def test_a_worker_makes_each_invoice_once_although_it_dies():
    sim = ottla.Simulation(seed=2, settings=SHORT_SESSIONS)
    sim.create_topic("orders")
    sim.create_topic("invoices")
    producer = sim.producer("orders", every_ms=5)
    worker = sim.worker("orders", "invoices", group_id="billing")
    sim.run(ms=500)
    worker.kill(before="commit")
    sim.run(ms=500)
    assert "read_committed consumers stop at its first record" in sim.explain(transaction="billing-1")
    worker.restart()
    producer.stop()
    sim.run(ms=5_000)
    log = sim.log("invoices")
    assert {"commit", "abort", "record"} == set(log["kind"])
    assert sorted(log.where(kind="record", state="committed")["record"]) == sorted(
        f"invoice for {record}" for record in producer.deliveries["record"]
    )
    assert {"open", "committed", "aborted"} <= set(sim.history(transaction="billing-1")["state"])


@pytest.mark.thorough
def test_a_new_group_never_falls_behind_its_first_transaction():
    for seed in range(1, 41):
        sim = ottla.Simulation(seed=seed, nodes=3, settings=SHORT_SESSIONS)
        sim.create_topic("orders")
        sim.create_topic("invoices")
        worker = sim.worker("orders", "invoices", group_id="billing", max_poll_records=3)
        sim.producer("orders", every_ms=50, records=3)
        while not any(row.kind == "commit" for row in sim.log("invoices")):
            sim.run(ms=1)
        worker.kill()
        sim.run(ms=100)
        worker.restart()
        sim.run(ms=1500)
        assert sim.duplicates("invoices")["record"] == [], f"seed {seed}"


def test_events_give_no_length_for_a_pause_that_waits_for_resume():
    sim, _ = begin()
    consumer = sim.consumer("orders", group_id="billing")
    sim.run(ms=60)
    sim.leader("orders").pause()
    consumer.pause()
    sim.run(ms=10)
    pauses = [what for what in sim.events()["what"] if what.startswith("is paused")]
    assert pauses == ["is paused until it is resumed"] * 2


def test_a_run_of_the_simulators_tests_is_repeated():
    run = ottla.Simulation(workload="records", nodes=1, seed=1)
    assert run.explain().startswith("Every invariant held: ")
    assert run.events().columns == ["ms", "who", "what"]
    assert repr(run) == "<ottla.Simulation seed=1, 1 nodes, after a workload>"
    for call in (run.lost, run.nodes[0].kill, lambda: run.run(ms=1), lambda: run.at(ms=0)):
        with pytest.raises(ottla.Error, match="only its events can be listed"):
            call()
    with pytest.raises(ValueError, match="a seed must be a whole number"):
        ottla.Simulation(workload="records", seed=1.5)
    with pytest.raises(
        ottla.Error,
        match="there is no workload tea; available: records, groups, transactions, cluster, schemas and queues",
    ):
        ottla.Simulation(workload="tea")


# --- In a terminal


def shell(command, lines=None, code=0):
    done = subprocess.run(
        [sys.executable, "-m", *shlex.split(command)], input=lines, capture_output=True, text=True, timeout=120
    )
    assert done.returncode == code, done.stdout + done.stderr
    return done.stderr if code else done.stdout


@pytest.mark.slow
def test_the_examples_of_the_commands_docstring_print_a_line_for_each_event():
    dies, explained, run = (
        shell(line.split("   ")[0]) for line in re.findall(r"^    (ottla sim .*)", sim_command.__doc__, re.M)
    )
    assert re.search(r"^> kill leader\n +60\.000 .* is killed$", dies, re.M) and "> lost\n0 rows" in dies
    assert "The high watermark is at" in explained
    assert shell("ottla sim -", "topic orders\nproducer orders\n# a remark\nrun 60\nexplain orders\n") == explained
    # The guide for contributors has the same run as a line of Python.
    events = eval(re.search(r"`(ottla.Simulation\(workload=.*?)`", (ROOT / "docs/guides/simulation.md").read_text())[1])
    *lines, verdict = run.splitlines()
    assert verdict.startswith("Every invariant held") and len(lines) == len(events) > 100
    assert all(line.endswith(event.what) for line, event in zip(lines, events))


@pytest.mark.thorough
def test_the_command_says_what_is_wrong():
    assert "there is no node 4" in shell("ottla sim 'kill 4'", code=1)
    assert "--set: expects NAME=VALUE, not tea" in shell("ottla sim --set tea", code=2)
    assert "needs --workload" in shell("ottla sim --replication-factor 1", code=2)
    assert "cannot be combined with LINE" in shell("ottla sim --workload records lost", code=2)
    assert "takes no settings" in shell("ottla sim --workload records --set min.insync.replicas=2", code=2)
    assert "a seed must be a whole number from 0" in shell("ottla sim --workload records --seed -1", code=2)


def test_the_command_ends_quietly_when_its_pipe_is_closed():
    done = subprocess.run(
        f"{shlex.quote(sys.executable)} -m ottla sim --all | head -1",
        shell=True,
        capture_output=True,
        text=True,
        timeout=120,
    )
    assert (done.stdout, done.stderr) == ("> topic orders\n", "")


def test_a_replication_factor_without_a_workload_is_refused():
    with pytest.raises(ValueError, match="needs a workload"):
        ottla.Simulation(nodes=3, replication_factor=2)


def waits_ms(producer, start, end):
    """How long the records waited for their acknowledgements that were sent in this time."""
    return [row.acknowledged_ms - row.sent_ms for row in producer.deliveries if start <= row.sent_ms < end]


def test_latency_delays_acks_all_by_a_round_trip_until_it_is_healed():
    sim, producer = begin(acks="all")
    quick = sim.producer("orders", acks=1, linger_ms=0)
    sim.run(ms=50)
    with sim.latency(sim.follower("orders").number, ms=20):
        sim.run(ms=150)
    sim.run(ms=200)
    assert min(waits_ms(producer, 50, 150)) >= 40
    assert max(waits_ms(quick, 50, 150) + waits_ms(producer, 300, 350)) < 10
    assert list(sim.at(ms=400).history("orders")) == list(sim.history("orders"))


def test_a_slow_follower_holds_the_high_watermark_back():
    sim, producer = begin(acks="all")
    sim.run(ms=50)
    slow = sim.follower("orders")
    with slow.slow(ms=40):
        sim.run(ms=100)
        assert f"Node {slow.number} is slow." in sim.explain("orders")
    sim.run(ms=100)
    assert max(waits_ms(producer, 50, 150)) > 35
    assert max(waits_ms(producer, 180, 230)) < 10
    with pytest.raises(ottla.Error, match="slow: expects a non-negative number of milliseconds"):
        slow.slow(ms=-1)


def test_a_leader_with_a_full_disk_hands_over_and_rejoins_the_isr():
    sim, _ = begin(acks="all")
    sim.run(ms=50)
    full = sim.leader("orders")
    with full.full_disk():
        sim.run(ms=200)
        assert sim.leader("orders") != full
        assert not sim.history("orders").where(node=full.number)["in_isr"][-1]
    sim.run(ms=500)
    assert sim.history("orders").where(node=full.number)["in_isr"][-1]
    assert len(sim.lost()) == len(sim.duplicates()) == 0


def test_a_single_full_disk_refuses_writes_also_after_a_restart():
    sim = ottla.Simulation(nodes=1)
    sim.create_topic("orders")
    producer, node = sim.producer("orders", every_ms=20), sim.node(1)
    with node.full_disk():
        sim.run(ms=100)
        node.kill()
        node.restart()
        sim.run(ms=1000)
        assert len(sim.log("orders")) == 0
        assert sim.explain(producer).endswith("The leader has found its disk full, and refuses writes.")
    sim.run(ms=2000)
    assert sim.log("orders")["record"][:2] == ["order 1", "order 2"]
