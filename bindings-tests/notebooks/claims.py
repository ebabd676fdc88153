"""What the prose of the notebooks claims. notebooks_test.py runs each function in its notebook's kernel.

`@after(5, "kill")` runs a function after the cell with the id "kill" of notebook 5. Its parameters name the variables
of the notebook that it gets. It must not change them, nor let the time of a simulation pass.
"""

import collections
import inspect
import itertools

CLAIMS = collections.defaultdict(list)


def after(notebook, cell):
    def register(claim):
        CLAIMS[notebook, cell].append(claim)
        return claim

    return register


def check(notebook, cell, variables):
    for claim in CLAIMS[notebook, cell]:
        claim(*(variables[name] for name in inspect.signature(claim).parameters))


# --- 1: topics, offsets and consumer groups


@after(1, "read-again")
def reading_removes_nothing(again, shop):
    assert again == shop and len(shop) == 10


@after(1, "produce")
def the_other_producer_has_delivered(waiting):
    assert waiting == 0


@after(1, "consume")
def the_other_consumer_gets_all_records(messages):
    assert [message.offset() for message in messages] == list(range(12))


@after(1, "plot")
def each_group_has_its_own_offset(committed, orders):
    assert committed == {"billing": {("orders", 0): 4}, "statistics": {("orders", 0): 12}}
    assert len(list(orders.read())) == 12


@after(1, "resume")
def billing_resumes_with_order_5(billed):
    assert billed == [5, 6, 7, 8, 9, 10, 11, 12]


# --- 2: partitions, keys and segment files


@after(2, "keys")
def the_orders_of_a_city_are_in_one_partition_and_in_order(cities, found):
    for city in cities:
        assert sum(city in dict(records) for records in found.values()) == 1
    for records in found.values():
        numbers = [order for _, order in records]
        assert numbers == sorted(numbers)


@after(2, "hot-key")
def one_partition_has_nearly_all_records(orders):
    assert max(partition.end_offset for partition in orders.partitions()) > 200


@after(2, "batches")
def the_segment_is_seven_batches_and_nothing_else(batches, segment):
    sizes = [size for *_, size in batches(segment)]
    assert len(sizes) == 7 and sum(sizes) == len(segment)


@after(2, "index")
def an_entry_has_the_last_offset_and_the_position_of_a_batch(batches, segment, entries):
    assert 2 <= len(entries) < 7
    assert set(entries) <= {(last, position) for position, _, last, _ in batches(segment)}


@after(2, "find")
def a_lookup_seeks_and_then_scans(start, position):
    assert 0 < start < position


@after(2, "compact")
def the_latest_record_of_each_key_keeps_its_offset(contents):
    assert contents() == [(3, "mint", 3), (4, "black", 5), (5, "green", 7), (6, "white", 8)]


# --- 3: producer settings


@after(3, "linger")
def lingering_saves_requests(requests):
    assert requests[0] > 4 * requests[5] > 16 * requests[50]


@after(3, "seeds")
def acks_0_loses_nearly_always_acks_1_seldom_and_acks_all_never(lost):
    bad = {acks: sum(count > 0 for count in counts) for acks, counts in lost.items()}
    assert bad["acks=0"] > 160
    assert 0 < bad["acks=1"] < 40
    assert bad["acks=all"] == 0


@after(3, "latency")
def acks_all_costs_a_little_latency(median_latency_ms):
    assert median_latency_ms(1) < median_latency_ms("all") < 5


@after(3, "retries")
def only_idempotence_prevents_duplicates(plain, idempotent):
    assert plain == {"lost": 0, "duplicates": 10}
    assert idempotent == {"lost": 0, "duplicates": 0}


@after(3, "power")
def only_persisted_records_survive_a_power_failure(gone):
    assert gone["replicated"] > 0 and gone["persisted"] == 0


# --- 4: consumer groups


def assignment(sim):
    """The number of the member that reads each partition."""
    latest = {row.partition: row.member for row in sim.history(group="billing")}
    return [member and int(member.removeprefix("billing-")) for _, member in sorted(latest.items())]


@after(4, "first")
@after(4, "takeover")
@after(4, "slow")
def the_first_member_reads_all_partitions(sim):
    assert assignment(sim) == [1, 1, 1, 1]


@after(4, "second")
def each_member_has_two_partitions(sim):
    assert assignment(sim) == [1, 1, 2, 2]


@after(4, "plot")
def two_partitions_wait_for_the_session_timeout(sim):
    history = sim.history(group="billing")
    assert {row.partition for row in history if row.member is None and row.ms >= 4_000} == {2, 3}
    assert 4_500 < min(row.ms for row in history if row.partition == 2 and row.member and row.ms > 4_000) < 5_100


@after(4, "plot")
def the_lag_grows_until_the_rebalance_and_then_shrinks(sim):
    latest, totals = {}, []
    for row in sim.history(group="billing"):
        latest[row.partition] = row.lag
        totals.append(sum(latest.values()))
    assert max(totals) > 100 and totals[-1] < 25


def pauses(history, joined):
    """The partitions that stopped after the third member joined, and for how many milliseconds partition 0 did."""
    rows = [row for row in history if row.partition == 0 and row.ms > joined]
    stopped = {row.partition for row in history if row.member is None and row.ms > joined}
    return stopped, sum(then.ms - row.ms for row, then in zip(rows, rows[1:]) if row.member is None)


@after(4, "classic")
def all_partitions_stop_and_the_first_member_gets_its_own_back(history, joined):
    stopped, waited = pauses(history, joined)
    assert stopped == {0, 1, 2, 3} and waited > 50
    assert [history.where(partition=partition)["member"][-1] for partition in (0, 1)] == ["billing-1"] * 2


@after(4, "consumer")
def only_the_partition_that_moves_stops(history, joined):
    assert pauses(history, joined) == ({3}, 0)


@after(4, "slow")
def the_slow_member_still_processes_a_record_that_the_first_has_processed(sim, slow):
    assert "is processing" in sim.explain(slow)
    later = sim.at(ms=sim.ms)
    later.run(ms=500)
    first, second = later.readers
    assert second.handled["record"][0] in first.handled["record"]


# --- 5: leader failover


def states(sim, leader, moments):
    """The role and the log end offset of the first leader, the second leader and the third node, at each moment."""
    history = sim.history("orders")
    second = next(row.node for row in history.where(role="leader") if row.node != leader.number)
    nodes = [leader.number, second, *{1, 2, 3} - {leader.number, second}]
    latest = [{row.node: row for row in history if row.ms <= ms} for ms in moments.values()]
    return [[(at[node].role if at[node].alive else "down", at[node].log_end) for node in nodes] for at in latest]


@after(5, "waiting")
def the_producer_waits_for_the_high_watermark(reason):
    assert "is waiting for" in reason and "The high watermark is at 60" in reason


@after(5, "failover")
def the_new_leader_gets_the_last_records_from_the_producer(sim, leader, moments):
    assert states(sim, leader, moments) == [
        [("leader", 60), ("follower", 60), ("follower", 60)],
        [("leader", 80), ("follower", 60), ("follower", 60)],
        [("down", 80), ("follower", 60), ("follower", 60)],
        [("down", 80), ("leader", 60), ("follower", 60)],
        [("down", 80), ("leader", 80), ("follower", 80)],
    ]


@after(5, "truncation")
def the_old_leader_truncates_and_catches_up(sim, leader, moments):
    old = [first for first, _, _ in states(sim, leader, moments)]
    assert old == [("starting", 80), ("follower", 60), ("follower", 80)]


@after(5, "history")
def the_plot_shows_the_truncation(history):
    assert "truncated: 20" in [text.get_text() for text in history.plot().texts]


@after(5, "outcome")
def acks_all_loses_and_duplicates_nothing(sim):
    assert len(sim.lost()) == len(sim.duplicates()) == 0


@after(5, "acks-1")
def acks_1_loses_the_truncated_records(sim):
    assert len(sim.lost()) == 20


@after(5, "real")
def a_real_cluster_fails_over_without_loss(moved, values):
    assert moved and values == list(range(2_000))


# --- 6: transactions


@after(6, "at-least-once")
def three_invoices_are_duplicates(sim):
    assert sim.duplicates("invoices")["record"] == [f"invoice for order {number}" for number in (4, 5, 6)]


@after(6, "restart")
@after(6, "zombie")
@after(6, "side-effects")
def no_invoice_is_a_duplicate(sim):
    assert len(sim.duplicates("invoices")) == 0


@after(6, "log")
def the_log_has_committed_aborted_and_open_invoices(sim):
    log = sim.log("invoices")
    assert log.where(kind="record", state="committed")["record"] == [f"invoice for order {n}" for n in range(1, 10)]
    assert log["state"][4:8] == ["aborted"] * 4
    assert list(itertools.dropwhile(lambda state: state != "open", log["state"])) == ["open"] * 3


@after(6, "invoices")
def each_order_has_one_invoice_after_any_crash(runs):
    assert [len(of_step) for of_step in runs.values()] == [30, 30, 30]
    for invoices in itertools.chain(*runs.values()):
        assert len(invoices) > 30
        assert invoices == [f"invoice for order {number}" for number in range(1, len(invoices) + 1)]


@after(6, "zombie")
def the_zombie_is_fenced(worker):
    assert worker.error in ("INVALID_PRODUCER_EPOCH", "PRODUCER_FENCED")


@after(6, "side-effects")
def three_orders_are_processed_twice(twice):
    assert twice == ["order 4", "order 5", "order 6"]


# --- 7: DuckDB and polars


@after(7, "polars")
def polars_and_duckdb_agree(newest, latest):
    assert newest["offset"].to_list() == [offset for _, offset, _ in latest.fetchall()]


@after(7, "late")
def every_window_has_late_orders(sales, late):
    times = sales.select("epoch(bought), epoch(arrived)").fetchall()
    windows = [bought // 60 for bought, arrived in times if arrived // 60 > bought // 60]
    assert len(times) == 240
    assert all(arrived >= bought for bought, arrived in times)  # no dot lies below the diagonal
    assert late == len(windows) > 20 and len(set(windows)) == 10


@after(7, "changelog")
def the_latest_values_are_the_complete_counts(totals, arrivals):
    assert totals == collections.Counter(order["bought"][11:16] for _, order in arrivals)


# --- 8: schema evolution


@after(8, "refused")
def the_refused_class_has_left_no_trace(subject, old_app):
    assert subject.versions() == [1] and len(list(old_app.read())) == 6


@after(8, "resolve")
def each_app_sees_its_own_fields(new_view, old_view):
    assert [vars(order) for order in old_view] == [{"id": 6, "tea": "green"}, {"id": 7, "tea": "mint"}]
    assert [order.cups for order in new_view] == [1, 2]


@after(8, "broken")
def the_old_app_misses_the_tea(failure):
    assert "offset 20" in failure and "tea" in failure


@after(8, "broken")
def only_a_transitive_level_refuses_the_tea_as_a_number(subject, make_dataclass):
    fourth = make_dataclass("Order", [("id", int), ("tea", int, 0)])
    assert subject.check(fourth) == []
    subject.set_compatibility("BACKWARD_TRANSITIVE")
    assert subject.check(fourth) != []
    subject.set_compatibility("BACKWARD")


# --- 9: continuous SQL


@after(9, "more")
def the_table_has_the_sums_of_all_orders(sales, arrivals):
    sums = collections.Counter()
    for _, order in arrivals:
        sums[order["tea"]] += order["euros"]
    assert {row.tea: row.euros for row in sales} == sums and sales.status().late == 0


@after(9, "waits")
def the_last_minute_is_missing(minutes):
    assert sorted(row.window_start.minute for row in minutes) == list(range(9))
    assert "12:10:30" in minutes.status().waits_for


@after(9, "close-window")
def a_later_order_closes_the_last_minute(minutes):
    assert sorted(row.window_start.minute for row in minutes) == list(range(10))


@after(9, "late")
def only_the_order_of_a_final_window_is_a_dead_letter(kafka, records, bought_at):
    assert [record.value["id"] for record in kafka.topic("minutes_dead_letters", value="json").read()] == [242]
    assert any(record.timestamp.timestamp() // 60 > bought_at(record).timestamp() // 60 for record in records)


@after(9, "check")
def the_continuous_counts_equal_the_batch_answer(compared):
    assert compared["continuous"] == compared["batch"]
    assert (sum(compared["batch"]), sum(compared["late"])) == (240, 1)


# --- 10: a work queue


@after(10, "slow")
def each_job_runs_once_and_the_slow_worker_takes_fewest(attempts):
    assert sorted(job for _, job, *_ in attempts) == list(range(16))
    counts = collections.Counter(worker for worker, *_ in attempts)
    assert counts["slow"] < min(counts["fast 1"], counts["fast 2"])


@after(10, "retry")
def the_wait_doubles_and_other_jobs_run_meanwhile(attempts):
    failed = sorted((start, end) for _, job, start, end, _ in attempts if job == 2)
    waits = [later[0] - earlier[1] for earlier, later in zip(failed, failed[1:])]
    assert len(waits) == 3 and all(wait >= 0.19 * 2**index for index, wait in enumerate(waits))
    assert any(job != 2 and failed[0][1] < start < failed[-1][0] for _, job, start, _, _ in attempts)


@after(10, "letters")
def only_the_poison_job_is_dead_and_nothing_is_left(kafka):
    assert [letter.value for letter in kafka.topic("dlq.pictures").read()] == [b"bomb.png"]
    assert kafka.group("resizers").lag() == 0


# --- 11: change data capture


@after(11, "changes")
def each_committed_change_is_one_record_and_a_delete_is_a_tombstone(records):
    operations = [dict(record.headers)["ottla.source.op"] for record in records]
    assert operations == [b"copy"] * 3 + [b"insert", b"update", b"delete"]
    assert [record.value and record.value["cups"] for record in records] == [2, 1, 4, 1, 3, None]


@after(11, "update")
def a_change_of_either_table_reaches_the_lake(before, after):
    assert (before, after) == ({"black": 12, "green": 15}, {"green": 18})


@after(11, "pause")
def the_wal_piles_up_only_while_the_source_is_paused(kilobytes, paused):
    assert all(kilobytes[earlier] < kilobytes[later] for earlier, later in zip(paused, paused[1:]))
    assert kilobytes[12] < kilobytes[paused[-1]] / 2


@after(11, "check")
def the_lake_equals_the_database_and_no_order_is_doubled(found, expected, kafka):
    assert found == expected
    assert len(list(kafka.topic("orders").read())) == 7 + 12_000
