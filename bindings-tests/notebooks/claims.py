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


@after(1, "groups-knob")
def one_group_shares_the_records_and_separate_groups_each_get_all(processed):
    assert processed == {"the same": [0, 2, 2], "different": [4, 4, 4]}


# --- 2: partitions, keys and segment files


@after(2, "keys")
def the_orders_of_a_city_are_in_one_partition_and_in_order(cities, found):
    for city in cities:
        assert sum(city in dict(records) for records in found.values()) == 1
    for records in found.values():
        numbers = [order for _, order in records]
        assert numbers == sorted(numbers)


@after(2, "keys-lesson")
def a_producer_that_takes_turns_scatters_the_keys(ottla):
    figures = ottla.lesson("keys", "RoundRobinPartitioner").summary()
    assert figures["split_keys"] > 0 and figures["out_of_order"] > 0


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


@after(2, "retention-knob")
def a_new_group_misses_four_records_and_starts_where_its_setting_says(offsets, consumer):
    assert offsets == {"earliest": [4, 5, 6], "latest": [6], "none": []}
    assert consumer.error is not None


@after(2, "attach")
def the_history_is_only_in_the_bucket_and_keeps_its_offsets(log, history, shop):
    assert log.local_start_offset == log.remote_end_offset == len(shop)
    assert [(record.offset, record.value) for record in history] == list(enumerate(shop))


@after(2, "zero-copy")
def records_are_copied_only_with_tls(sent):
    assert sent[False]["zero_copy"] > 10_000_000 and 0 < sent[False]["copied"] < 100_000
    assert sent[True]["zero_copy"] == 0 and sent[True]["copied"] > 10_000_000


# --- 3: producer settings


@after(3, "linger")
def lingering_saves_requests(requests):
    assert requests == {0: 6, 5: 3, 25: 1}


@after(3, "acks-knob")
def only_acks_all_keeps_what_no_follower_had(missing):
    assert missing[0] == missing[1] != [] and missing["all"] == []


@after(3, "seeds")
def acks_0_loses_nearly_always_acks_1_seldom_and_acks_all_never(lost):
    bad = {acks: sum(count > 0 for count in counts) for acks, counts in lost.items()}
    assert bad["acks=0"] > 80
    assert 0 < bad["acks=1"] < 20
    assert bad["acks=all"] == 0


@after(3, "retries")
def only_idempotence_prevents_duplicates(stored):
    assert stored == {False: ["order 1", "order 1"], True: ["order 1"]}


@after(3, "in-flight")
def a_later_batch_overtakes_unless_it_waits_or_has_a_sequence_number(ottla, logs):
    assert logs == {5: ["order 2", "order 1"], 1: ["order 1", "order 2"]}
    sim = ottla.Simulation(nodes=1)
    sim.create_topic("orders")
    producer = sim.producer("orders", count=1, linger_ms=0, batch_size=1, enable_idempotence=True)
    sim.run(ms=10)
    sim.step("refuse leader")
    producer.send(2)
    sim.run(ms=1_000)
    assert sim.log("orders")["record"] == ["order 1", "order 2", "order 3"]
    assert producer.request_count == 5  # the broker has refused the last batch too


@after(3, "power")
def only_persisted_records_survive_a_power_failure(gone):
    assert gone["replicated"] > 0 and gone["persisted"] == 0


# --- 4: consumer groups


def assignment(sim):
    """The number of the member that reads each partition."""
    latest = {row.partition: row.member for row in sim.history(group="billing")}
    return [member and int(member.removeprefix("billing-")) for _, member in sorted(latest.items())]


@after(4, "first")
@after(4, "slow")
def the_first_member_reads_all_partitions(sim):
    assert assignment(sim) == [1, 1, 1, 1]


@after(4, "second")
def each_member_has_two_partitions(sim):
    assert assignment(sim) == [1, 1, 2, 2]


@after(4, "racks")
def the_consumer_fetches_in_its_rack_and_does_not_hold_up_the_producer(ottla, sources):
    assert sources == {"rack-1": [1] * 4, "rack-3": [3] * 4}
    figures = ottla.lesson("pull", "rack-3").summary()
    assert figures["processing_ms"] > 10 * figures["acknowledgement_ms"]


@after(4, "timeouts")
def a_record_waits_for_the_session_timeout_unless_the_member_closes(waited):
    default, shorter, closed = waited.values()
    assert default > 40_000 > 16_000 > shorter > 5_000 > closed > 0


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
    first, second = later.consumers
    assert second.handled["record"][0] in first.handled["record"]


# --- 5: leader failover


@after(5, "waiting")
def only_the_leader_has_the_last_three_records(before):
    assert before.leader("orders").number == 2
    assert [len(before.log("orders", node=node)) for node in (1, 2, 3)] == [2, 5, 2]


@after(5, "explain")
def the_producer_waits_for_the_high_watermark(before, reason):
    assert "The high watermark is at 2" in reason
    assert before.summary()["waiting"] == 3


@after(5, "history")
def the_old_leader_truncates_to_the_high_watermark_and_catches_up(history):
    old = history.where(node=2)
    assert [end for end, _ in itertools.groupby(old["log_end"])][-3:] == [5, 2, 6]
    assert max(old.where(role="leader")["high_watermark"]) == 2
    assert "truncated: 3" in [text.get_text() for text in history.plot().texts]


@after(5, "outcome")
def acks_all_loses_and_duplicates_nothing(sim):
    assert len(sim.lost()) == len(sim.duplicates()) == 0


@after(5, "acks-1")
def acks_1_loses_the_truncated_records(sim):
    assert sim.lost()["record"] == ["order 3", "order 4", "order 5"]
    assert all(sim.log("orders", node=node)["record"] == ["order 1", "order 2", "order 6"] for node in (1, 2, 3))


@after(5, "min-isr-knob")
def the_leader_refuses_a_write_if_the_isr_is_too_small(accepted):
    assert accepted == {2: 2, 3: 1}


@after(5, "quorum-knob")
def only_five_voters_survive_two_failures(written):
    assert written == {3: 1, 5: 2}


@after(5, "real")
def a_real_cluster_fails_over_without_loss(moved, values):
    assert moved and values == list(range(2_000))


# --- 6: transactions


@after(6, "commit-knob")
def the_order_gets_two_invoices_none_or_one(billed):
    assert {commit: len(invoices) for commit, invoices in billed.items()} == {"last": 2, "first": 0, "transaction": 1}


@after(6, "open")
def the_second_transaction_is_open(sim):
    assert sim.log("invoices").where(state="open")["record"] == [f"invoice for order {n}" for n in (4, 5, 6)]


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
