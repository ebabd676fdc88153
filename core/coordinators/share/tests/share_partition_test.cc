// Compares a share-partition with a model that keeps each record by itself, over random histories.
#include "core/coordinators/share/share_partition.h"

#include <gtest/gtest.h>

#include <map>

#include "core/foundation/base/prng.h"

namespace ottla::share_partition_test {
namespace {

using Verdict = SharePartition::Verdict;

constexpr DeliveryRules kRules{.delivery_count_max = 4,
                               .unfinished_max = 12,
                               .lock_duration = Duration::from_s(9),
                               .backoff = Duration::from_s(1),
                               .backoff_max = Duration::from_s(3)};

using Counts = std::map<int64_t, int>;  // by offset

Counts counts_of(const std::vector<UnfinishedRange>& ranges) {
  Counts counts;
  for (const UnfinishedRange& range : ranges) {
    for (Offset at = range.first; at < range.end; ++at) counts[at.value()] = range.delivery_count;
  }
  return counts;
}

class History {
 public:
  explicit History(uint64_t seed) : random_(seed) {}

  void step() {
    const ShareSessionId session(1 + random_.below(2));
    switch (below(8)) {
      case 0: pass_second(); break;
      case 1:
      case 2: fetch(session); break;
      default: below(30) == 0 ? end_session(session) : acknowledge(session);
    }
    std::erase_if(records_, [](const auto& entry) { return entry.second.is_finished; });
    Counts expected;
    for (const auto& [offset, record] : records_) expected[offset] = record.count;
    const ShareSnapshot snapshot = real_.snapshot();
    EXPECT_EQ(counts_of(snapshot.unfinished), expected);
    EXPECT_EQ(snapshot.next.value(), next_);
    EXPECT_EQ(decode_share_snapshot(encode_share_snapshot(snapshot)), snapshot);
  }

 private:
  static constexpr ShareSessionId kNobody{0};
  struct Record {
    int count = 0;
    ShareSessionId holder = kNobody;
    Instant until{};
    bool is_finished = false;
  };

  int64_t below(int64_t end) { return static_cast<int64_t>(random_.below(static_cast<uint64_t>(end))); }

  void release(Record& record) const {
    record = {record.count, kNobody, now_ + Duration::from_s(std::min(1 << (record.count - 1), 3)), record.count == 4};
  }

  void fetch(ShareSessionId session) {
    SharePartition::Demand demand{.count = 1 + below(6)};
    const int64_t end = next_ + below(5);
    Counts expected;
    int64_t count = demand.count;
    bool is_halved = false;
    for (int64_t at = 0; at < end && std::ssize(expected) < count; ++at) {
      if (at == next_ && std::ssize(records_) < kRules.unfinished_max) records_[next_++] = {};
      if (!records_.contains(at) || records_[at].until > now_) continue;
      const int attempt = records_[at].count + 1;
      if (attempt == 3 && !std::exchange(is_halved, true)) {
        if (!expected.empty()) break;
        count = std::clamp<int64_t>(end / 2, 1, count);
      }
      if (attempt < 4 || expected.empty()) expected[at] = attempt;
      if (attempt == 4) break;
    }
    std::vector<UnfinishedRange> acquired;
    real_.acquire(session, {Offset(0), Offset(end)}, demand, acquired);
    EXPECT_EQ(counts_of(acquired), expected);
    if (below(5) == 0) return real_.undo(acquired);
    real_.deliver(acquired, now_);
    for (const auto& [offset, attempt] : expected) records_[offset] = {attempt, session, now_ + kRules.lock_duration};
  }

  void acknowledge(ShareSessionId session) {
    if (records_.empty()) return;
    const int64_t first = std::next(records_.begin(), below(std::ssize(records_)))->first;
    const int64_t end = first + 1 + below(3);
    const SharePartition::Acknowledgement acknowledgement{Offset(first), Offset(end), static_cast<Verdict>(below(6))};
    bool is_held = true;
    for (int64_t at = first; at < end; ++at) is_held &= records_.contains(at) && records_[at].holder == session;
    EXPECT_EQ(real_.acknowledge(session, {&acknowledgement, 1}, now_).ok(), is_held);
    for (int64_t at = first; at < end && is_held; ++at) {
      switch (acknowledgement.verdict) {
        case Verdict::release: release(records_[at]); break;
        case Verdict::unstarted: records_[at] = {records_[at].count - 1}; break;
        case Verdict::renew: records_[at].until = now_ + kRules.lock_duration; break;
        default: records_[at].is_finished = true;
      }
    }
  }

  void end_session(ShareSessionId session) {
    real_.end_session(session, now_);
    for (auto& [offset, record] : records_) {
      if (record.holder == session) release(record);
    }
  }

  void pass_second() {
    now_ = now_ + Duration::from_s(1);
    real_.expire(now_);
    for (auto& [offset, record] : records_) {
      if (record.holder != kNobody && record.until <= now_) release(record);
    }
  }

  Prng random_;
  Instant now_;
  SharePartition real_{{.next = Offset(0)}, LeaderEpoch(0), {}, kRules};
  std::map<int64_t, Record> records_;  // the unfinished ones
  int64_t next_ = 0;
};

TEST(SharePartitionRanges, behave_like_single_records) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    History history(seed);
    for (int step = 0; step < 1000; ++step) {
      history.step();
      ASSERT_FALSE(HasFailure()) << "seed " << seed << ", step " << step;
    }
  }
}

TEST(SharePartitionDelivery, halves_a_batch_that_keeps_failing_until_its_last_attempt_is_alone) {
  constexpr ShareSessionId kSession(1);
  SharePartition partition({.next = Offset(0)}, LeaderEpoch(0), {}, {.delivery_count_max = 10});
  std::vector<size_t> sizes;
  for (int attempt = 1; attempt <= 10; ++attempt) {
    SharePartition::Demand demand{.count = 500, .is_exact = false};
    std::vector<UnfinishedRange> acquired;
    partition.acquire(kSession, {Offset(0), Offset(512)}, demand, acquired);
    sizes.push_back(counts_of(acquired).size());
    partition.deliver(acquired, Instant());
    partition.end_session(kSession, Instant());
  }
  EXPECT_EQ(sizes, (std::vector<size_t>{512, 512, 512, 512, 512, 256, 128, 64, 32, 1}));
}

}  // namespace
}  // namespace ottla::share_partition_test
