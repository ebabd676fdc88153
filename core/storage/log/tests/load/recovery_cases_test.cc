#include "core/storage/log/load/recovery_cases.h"

#include <gtest/gtest.h>

#include <set>

namespace ottla {
namespace {

TEST(RecoveryCases, decide_what_the_end_of_a_segment_means) {
  using Stop = SegmentScan::Stop;
  using enum RecoveryAction;
  const struct {
    SegmentEnding ending;
    Mark mark;
    RecoveryAction action;
    bool may_lack_records = false;
  } rows[] = {
      {{.is_last = true}, Mark::whole_tail, go_on},
      {{.reaches_next = true}, Mark::reaches_next_segment, go_on},
      {{.stop = Stop::damaged, .reaches_next = true}, Mark::reaches_next_segment, go_on},
      {{.stop = Stop::bound, .is_import = true, .was_durable = true, .reaches_next = true},
       Mark::reaches_next_segment,
       go_on},
      {{.is_import = true, .was_durable = true, .may_skip = true}, Mark::gap_explained, go_on},

      {{.differs = true, .is_last = true}, Mark::differs_from_journal, quarantine},
      {{.differs = true, .reaches_next = true}, Mark::differs_from_journal, quarantine},
      {{.stop = Stop::zeros, .differs = true, .is_last = true}, Mark::differs_from_journal, quarantine},
      {{.is_import = true, .was_durable = true, .is_last = true}, Mark::durable_batches_missing, quarantine},
      {{.stop = Stop::damaged, .is_import = true, .was_durable = true, .may_skip = true},
       Mark::durable_batches_missing,
       quarantine},
      {{.stop = Stop::out_of_order, .is_import = true, .is_last = true}, Mark::import_out_of_order, quarantine},

      {{}, Mark::tail_lost_before_next, end_log},
      {{.stop = Stop::bound, .may_skip = true}, Mark::tail_lost_before_next, end_log},
      {{.stop = Stop::zeros, .is_last = true}, Mark::zero_tail, end_log},
      {{.stop = Stop::incomplete_batch}, Mark::short_tail, end_log},
      {{.stop = Stop::damaged, .is_last = true}, Mark::torn_tail, end_log, true},
      {{.stop = Stop::out_of_order, .is_last = true}, Mark::torn_tail, end_log, true},
  };
  std::set<Mark> reached;
  for (const auto& row : rows) {
    SCOPED_TRACE(testing::Message() << "row " << &row - rows);
    const RecoveryCase& found = find_recovery_case(row.ending);
    EXPECT_EQ(kMarkNames[static_cast<size_t>(found.mark)], kMarkNames[static_cast<size_t>(row.mark)]);
    EXPECT_EQ(found.action, row.action);
    EXPECT_EQ(found.may_lack_records, row.may_lack_records);
    EXPECT_EQ(found.text.empty(), row.action == go_on) << "an operator is told why";
    reached.insert(found.mark);
  }
  EXPECT_EQ(reached.size(), std::size(kRecoveryCases));
}

}  // namespace
}  // namespace ottla
