#include "core/client/share/held_records.h"

#include <gtest/gtest.h>

#include <map>
#include <set>

#include "core/foundation/base/prng.h"

namespace ottla {
namespace {

TEST(HeldRecords, a_run_with_one_outcome_is_one_acknowledgement_in_any_order) {
  HeldRecords held;
  held.add({Offset(10), Offset(15), {}, {}});
  for (const int64_t offset : {12, 14, 10, 13, 11})
    held.acknowledge(Offset(offset), Offset(offset + 1), HeldRecords::Outcome::accept);
  const auto taken = held.take_acknowledgements();
  ASSERT_EQ(taken.size(), 1U);
  EXPECT_EQ(taken[0].end - taken[0].first, 5);
  EXPECT_TRUE(held.locks().empty());
}

TEST(HeldRecords, behaves_like_a_set_of_offsets_and_acknowledges_each_once) {
  Prng prng(1);
  HeldRecords held;
  std::set<int64_t> locked;
  std::map<int64_t, std::set<HeldRecords::Outcome>> pending;
  for (int step = 0; step < 3000; ++step) {
    const auto first = static_cast<int64_t>(prng.below(40));
    const int64_t end = first + 1 + static_cast<int64_t>(prng.below(8));
    const auto outcome = static_cast<HeldRecords::Outcome>(prng.below(4));
    const bool adds = prng.below(2) == 0;
    if (adds) held.add({Offset(first), Offset(end), {}, {}});
    if (!adds) held.acknowledge(Offset(first), Offset(end), outcome);
    for (int64_t offset = first; offset < end; ++offset) {
      if (adds) locked.insert(offset);
      if (!adds && locked.erase(offset) > 0) pending[offset].insert(outcome);
    }
    ASSERT_EQ(held.count(), std::ssize(locked));
    for (int64_t offset = 0; offset < 50; ++offset) ASSERT_EQ(held.contains(Offset(offset)), locked.contains(offset));
    if (step % 10 != 0) continue;
    for (const auto& acknowledgement : held.take_acknowledgements()) {
      for (int64_t offset = acknowledgement.first.value(); offset < acknowledgement.end.value(); ++offset) {
        ASSERT_TRUE(!pending.empty() && pending.begin()->first == offset) << "acknowledgements do not ascend";
        ASSERT_TRUE(pending.begin()->second.contains(acknowledgement.outcome));
        pending.erase(offset);
      }
    }
    ASSERT_TRUE(pending.empty());
  }
}

}  // namespace
}  // namespace ottla
