// Lives of a broker that is broken on purpose. Each bug that the broker's rooms can plant must be noticed within a
// number of lives. The sound broker passes the same lives, so what they notice is the bug.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <iterator>
#include <string_view>

#include "core/base/tests/planted_testing.h"
#include "core/sim/world/tests/seeds_testing.h"

namespace ottla::sim {
namespace {

struct Expected {
  std::string_view bug;
  uint64_t lives;         // several times as many as it took when the row was written
  std::string_view says;  // phrases separated by '|'; the broken promise must have one, or it has another cause
  RunFunction live = &run_record_workload;
  size_t machine_count = 0;  // 0: what is usual for this kind of life
  int replication_factor = 1;
};
// Compaction drops tombstones so early that copies which were away often miss some.
RunOutcome live_with_short_tombstones(uint64_t seed, const RunOptions& options) {
  RunOptions shorter = options;
  shorter.settings["log.cleaner.delete.retention.ms"] = "50";
  return run_group_workload(seed, shorter);
}

// An acknowledged record is gone, or another one is in its place.
constexpr std::string_view kLostOrRefused =
    "is lost|was acknowledged where|was read where|was acknowledged here and before|was refused";
constexpr Expected kExpected[] = {
    {"", 20, ""},
    // The producer's next batch may also be refused, because the one before it is gone.
    {"watermark_before_sync", 20, kLostOrRefused},
    {"answered_at_append", 20, kLostOrRefused},
    {"served_past_watermark", 10, "at or above the high watermark"},
    {"commit_before_sync", 100, "was created and is lost|was deleted and still exists"},
    // Two producers share an id. A batch of one is taken for a repetition of the other's, so it is acknowledged but not
    // stored; or it is refused as out of order.
    {"producer_ids_given_again", 50, kLostOrRefused},
    {"answers_overtake", 10, "had not asked"},
    {"session_forgets_news", 30, "does not get the last records"},
    {"log_start_not_written", 1000, "was deleted"},
    // A lookup that follows a transaction's commit does not see that commit yet. Or a power cut takes an answered
    // commit.
    {"commit_answered_at_once", 50,
     "offset regressed|not what was committed|while a transaction may change it|come again that were committed",
     run_group_workload},
    {"zombie_commit_accepted", 20, "a zombie's commit was accepted", run_group_workload},
    {"require_stable_ignored", 20, "while a transaction may change it", run_group_workload},
    {"given_before_given_up", 50, "has two owners|records come again that were committed", run_group_workload},
    {"aborted_not_listed", 10, "was read as committed|nobody had asked to commit", run_transaction_workload},
    // A power cut loses the decision but not all of its markers, so some partitions, or the group's offsets, disagree.
    {"marker_before_decision", 300, "was read as committed|it had committed|can be read", run_transaction_workload},
    // The producer's new process also begins anew with its sequence numbers.
    {"epoch_not_raised", 10, "came too late|OUT_OF_ORDER_SEQUENCE_NUMBER|was acknowledged where",
     run_transaction_workload},
    // A producer that may time out takes the fencing for a timeout, and its transaction for aborted.
    {"next_end_fenced", 20, "made no mistake, and its EndTxn|was aborted, but record|any more: PRODUCER_FENCED",
     run_transaction_workload},
    {"new_id_unknown", 50, "made no mistake, and its", run_transaction_workload},
    {"late_batch_let_in", 10, "came too late with|had been replaced before it came", run_transaction_workload},
    {"offsets_torn_off", 10, "its offsets are not|it had committed", run_transaction_workload},
    {"marker_asked_twice", 20,
     "was read as committed|it had committed|can be read|was aborted, but record|made no mistake, and its",
     run_transaction_workload, 3},
    // A partition without the marker takes the transaction for open, so a former process can add to it.
    {"refused_marker_counts", 20,
     "does not reach the end|was read as committed|can be read|was aborted, but record|came too late",
     run_transaction_workload, 3},
    {"answered_before_known", 150, "is unknown to the node that has created it", run_cluster_workload},
    {"lost_question_repeated", 20, "was refused: TOPIC_ALREADY_EXISTS|was refused: UNKNOWN_TOPIC",
     run_cluster_workload},
    // Bugs of the client.
    // If the batch was not stored, its sequence is missing, and the broker refuses the next one.
    {"retry_renews_sequence", 20, "here and before at|is there a second time|comes behind|was refused"},
    {"fetched_counts_as_done", 50, "records are skipped that nobody has handled|does not get all records",
     run_group_workload},
    {"old_fetches_kept", 200, "records come again|records are skipped", run_group_workload},
    {"earlier_count_as_done", 50, "records are skipped that nobody has handled|does not get all records",
     run_group_workload},
    {"keys_follow_leaders", 200, "comes here, and went to partition", run_record_workload, 3},
    {"joins_with_partitions", 100, "records come again that were committed", run_group_workload},
    // Members that had gone are there again, and an instance belongs to two.
    {"tombstones_missed", 200, "FENCED_INSTANCE_ID|has two owners|offset regressed", live_with_short_tombstones, 3, 3},
    // A leader that was replaced answers a write by what the next one has committed at its offset.
    {"outlives_its_leader", 200, kLostOrRefused, run_record_workload, 3, 3},
    {"old_end_told", 200, "the end fell", run_record_workload, 3, 3},
    {"old_offsets_told", 200, "offset regressed|not what was committed", run_group_workload, 3, 3},
    {"old_image_published", 200, "has set aside its copy of|a copy does not catch up", run_record_workload, 3, 3},
    {"preferred_leads_early", 200, "is lost|was acknowledged where|was read where|the end fell", run_record_workload, 3,
     3},
    {"serves_before_voting", 200, "serves with a new disk before it votes again", run_cluster_workload, 3, 3},
    {"empty_epoch_kept", 200, "a copy does not catch up", run_record_workload, 3, 3},
    {"turn_lost_with_link", 200, "a copy does not catch up", run_record_workload, 3, 3},
    {"vote_not_saved", 200, "two nodes lead epoch", run_cluster_workload},
    // A leader without the records is elected. They are gone, and others are in their places.
    {"acknowledges_unsynced", 200, "has another image|and is lost|and still exists|was refused|gave up",
     run_cluster_workload},
};

bool says_one_of(std::string_view text, std::string_view choices) {
  for (size_t begin = 0; begin <= choices.size();) {
    const size_t end = std::min(choices.find('|', begin), choices.size());
    if (text.find(choices.substr(begin, end - begin)) != std::string_view::npos) return true;
    begin = end + 1;
  }
  return false;
}

TEST(PlantedBug, is_noticed_for_the_right_reason) {
  const auto* row = std::ranges::find(kExpected, kPlantedBug, &Expected::bug);
  ASSERT_NE(row, std::end(kExpected)) << "kExpected has no row for " << kPlantedBug;
  const auto [bug, lives, says, live, machine_count, replication_factor] = *row;
  const RunOptions options{
      .machine_count = machine_count, .replication_factor = replication_factor, .acknowledged_min = 300};
  for (uint64_t seed = 1; seed <= lives; ++seed) {
    const RunOutcome life = live(seed, options);
    if (life.violation.empty()) continue;
    ASSERT_FALSE(bug.empty()) << "seed " << seed << ": " << life.violation;
    std::printf("[ CAUGHT   ] %lu of %lu lives: %s\n", static_cast<unsigned long>(seed),
                static_cast<unsigned long>(lives), life.violation.c_str());
    EXPECT_TRUE(says_one_of(life.violation, says)) << "seed " << seed << " noticed something else: " << life.violation;
    return;
  }
  EXPECT_TRUE(bug.empty()) << "the bug was not noticed within " << lives << " lives";
}

}  // namespace
}  // namespace ottla::sim
