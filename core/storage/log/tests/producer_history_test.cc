// Producer state over long histories, compared with the results of Kafka's own classes (testdata/README.md), and with a
// reference that keeps every batch for ever and searches in them.
#include <gtest/gtest.h>
#include <rapidcheck.h>

#include <map>
#include <sstream>

#include "core/foundation/base/prng.h"
#include "core/storage/log/tests/files/log_files_testing.h"
#include "core/storage/log/tests/producer_testing.h"

namespace ottla {
namespace {

using producer_testing::Partition;

constexpr int64_t kGoldenExpirationMs = 60'000;

BatchOrigin origin_of(const std::string& name) {
  if (name == "CLIENT") return BatchOrigin::client;
  return name == "COORDINATOR" ? BatchOrigin::coordinator : BatchOrigin::replication;
}

std::string encoded_snapshot(const ProducerState& state) {
  return log_testing::written_by([&](BytesBuffer& out) { state.encode_snapshot(out); });
}

// Does the operations of a history, and returns the results in Kafka's terms.
class GoldenReplay {
 public:
  std::string data(std::istringstream& words) {
    std::string origin;
    int64_t id = 0, offset = 0, timestamp = 0;
    int epoch = 0, sequence = 0, count = 0;
    bool transactional = false;
    words >> origin >> id >> epoch >> sequence >> count >> offset >> timestamp >> transactional;
    p_.state.set_map_end(Offset(offset));
    p_.now = timestamp;
    const ProducerBatch batch = p_.data(id, static_cast<int16_t>(epoch), sequence, count, transactional);
    const auto check_result = p_.state.check(batch, origin_of(origin));
    if (!check_result.ok()) return kafka_name(check_result.error());
    if (check_result->duplicate) {
      return "DUPLICATE " + std::to_string(check_result->duplicate->first_offset.value()) + " " +
             std::to_string(check_result->duplicate->last_offset.value());
    }
    p_.state.apply(batch);
    return "NONE";
  }

  std::string marker(std::istringstream& words) {
    std::string origin;
    int64_t id = 0, offset = 0, timestamp = 0;
    int epoch = 0, coordinator_epoch = 0, transaction_version = 0;
    bool commit = false;
    words >> origin >> id >> epoch >> coordinator_epoch >> commit >> offset >> timestamp >> transaction_version;
    p_.state.set_map_end(Offset(offset));
    p_.now = timestamp;
    const ProducerBatch batch =
        p_.marker(id, static_cast<int16_t>(epoch), commit,
                  {coordinator_epoch, static_cast<int16_t>(transaction_version), origin_of(origin)});
    const auto check_result = p_.state.check(batch, origin_of(origin));
    if (!check_result.ok()) return kafka_name(check_result.error());
    const auto ended = p_.state.apply(batch);
    if (!ended) return "NONE";
    return (ended->aborted ? "ABORTED " : "COMMITTED ") + std::to_string(ended->first_offset.value()) + " " +
           std::to_string(p_.state.last_stable_after(*ended).value());
  }

  // "producers undecided unstable"
  [[nodiscard]] std::string state() const {
    const auto number = [](std::optional<Offset> offset) {
      return std::to_string(offset.value_or(Offset(-1)).value());
    };
    return std::to_string(p_.state.count()) + " " + number(p_.state.first_unstable_offset(Offset(INT64_MAX))) + " " +
           number(p_.state.first_unstable_offset(high_watermark_));
  }

  std::string run(const std::string& operation, std::istringstream& words) {
    if (operation == "data") return data(words);
    if (operation == "marker") return marker(words);
    int64_t number = 0;
    words >> number;
    if (operation == "committed") {
      high_watermark_ = Offset(number);
      p_.state.remove_replicated_transactions(high_watermark_);
    } else if (operation == "expire") {
      p_.state.expire(Timestamp::from_ms(number), Duration::from_ms(kGoldenExpirationMs));
    } else {
      p_.state.set_map_end(Offset(number));
      const std::string snapshot = encoded_snapshot(p_.state);
      if (operation == "reload") {
        p_.state = ProducerState::decode_snapshot(Offset(number), BytesView::of(snapshot)).value();
        high_watermark_ = Offset(number);
      }
      return hex_encode(BytesView::of(producer_testing::sorted_by_producer(snapshot)));
    }
    return "";
  }

 private:
  static std::string kafka_name(LogError error) {
    switch (error_code(error)) {
      case ErrorCode::out_of_order_sequence_number: return "OUT_OF_ORDER_SEQUENCE_NUMBER";
      case ErrorCode::invalid_producer_epoch: return "INVALID_PRODUCER_EPOCH";
      case ErrorCode::invalid_txn_state: return "INVALID_TXN_STATE";
      case ErrorCode::transaction_coordinator_fenced: return "TRANSACTION_COORDINATOR_FENCED";
      default: return "unexpected " + std::string(text(error.code()));
    }
  }

  Partition p_;
  Offset high_watermark_{0};
};

TEST(ProducerHistory, gets_the_same_results_as_from_kafka) {
  std::map<std::string, int> results;
  GoldenReplay replay;
  int line = 0;
  for (const auto& fields : log_testing::golden_lines("producers.tsv")) {
    ++line;
    std::istringstream words(fields[0]);
    std::string operation;
    words >> operation;
    if (operation == "start") {
      replay = GoldenReplay();
      continue;
    }
    const std::string result = replay.run(operation, words);
    ASSERT_EQ(result, fields[1]) << "line " << line << ": " << fields[0];
    ASSERT_EQ(replay.state(), fields[2]) << "line " << line << ": " << fields[0];
    ++results[operation == "data" || operation == "marker" ? result.substr(0, result.find(' ')) : operation];
  }
  for (const char* seen :
       {"NONE", "DUPLICATE", "OUT_OF_ORDER_SEQUENCE_NUMBER", "INVALID_PRODUCER_EPOCH", "INVALID_TXN_STATE",
        "TRANSACTION_COORDINATOR_FENCED", "COMMITTED", "ABORTED", "committed", "expire", "snapshot", "reload"}) {
    EXPECT_GE(results[seen], 10) << seen;
  }
}

// The reference keeps all batches that were ever stored, in order, and finds each result by a search.
class Reference {
 public:
  std::string send(const ProducerBatch& batch) {
    const ProducerBatch* last = nullptr;  // this producer's last one, data or marker
    std::vector<const ProducerBatch*> window;
    bool open = false;
    for (const ProducerBatch& stored : stored_) {
      if (stored.producer_id != batch.producer_id) continue;
      if (last != nullptr && stored.epoch != last->epoch) window.clear();
      last = &stored;
      open = stored.marker ? false : open || stored.transactional;
      if (!stored.marker) window.push_back(&stored);
    }
    if (window.size() > 5) window.erase(window.begin(), window.end() - 5);
    if (!batch.marker) {
      for (const ProducerBatch* sent : window) {
        if (sent->epoch == batch.epoch && sent->first_sequence == batch.first_sequence &&
            sent->last_sequence == batch.last_sequence) {
          return "again " + Partition::range(sent->first_offset, sent->last_offset);
        }
      }
    }
    if (last != nullptr && batch.epoch < last->epoch) {
      return batch.marker ? "marker of an old producer epoch" : "producer epoch too old";
    }
    if (!batch.marker && last != nullptr) {
      const bool continues = last->epoch == batch.epoch && !window.empty();
      const int64_t expected = continues ? (int64_t{window.back()->last_sequence.value()} + 1) % (int64_t{1} << 31) : 0;
      if (batch.first_sequence.value() != expected) return "sequence out of order";
      if (open && !batch.transactional) return "batch does not fit the producer's transaction";
    }
    stored_.push_back(batch);
    return Partition::range(batch.first_offset, batch.last_offset);
  }

  [[nodiscard]] std::optional<Offset> first_unstable_offset(Offset high_watermark) const {
    std::optional<Offset> first;
    std::map<ProducerId, Offset> open;
    const auto lower = [&](Offset offset) { first = first ? std::min(*first, offset) : offset; };
    for (const ProducerBatch& stored : stored_) {
      if (!stored.marker) {
        if (stored.transactional) open.try_emplace(stored.producer_id, stored.first_offset);
      } else if (const auto at = open.find(stored.producer_id); at != open.end()) {
        if (stored.last_offset >= high_watermark) lower(at->second);
        open.erase(at);
      }
    }
    for (const auto& [id, offset] : open) lower(offset);
    return first;
  }

 private:
  std::vector<ProducerBatch> stored_;
};

// The state forgets, is written and read back with its windows, and is truncated. The reference does none of that, and
// both must give the same results.
TEST(ProducerHistory, gets_the_same_results_as_from_the_whole_log) {
  int64_t duplicates = 0, rejected = 0, restarts = 0;
  EXPECT_TRUE(rc::check([&] {
    Prng prng(*rc::gen::arbitrary<uint64_t>());
    Partition p;
    Reference reference;
    Offset high_watermark(0);
    std::array<int32_t, 3> next{};
    std::array<int16_t, 3> epoch{};
    std::array<bool, 3> open{};
    for (int32_t& sequence : next) sequence = prng.chance(1, 2) ? 0 : INT32_MAX - static_cast<int32_t>(prng.below(20));
    for (int step = 0; step < 120; ++step) {
      const size_t who = prng.below(3);
      const auto id = static_cast<int64_t>(who);
      ++p.now;
      if (prng.chance(1, 8)) {
        const auto marker_epoch = static_cast<int16_t>(epoch[who] + prng.between(-1, 1));
        if (marker_epoch < 0) continue;
        const ProducerBatch marker = p.marker(id, marker_epoch, prng.chance(1, 2));
        const std::string result = p.send(marker, BatchOrigin::coordinator);
        RC_ASSERT(result == reference.send(marker));
        if (result[0] == 'm') continue;
        if (marker_epoch > epoch[who]) next[who] = 0;
        epoch[who] = marker_epoch;
        open[who] = false;
      } else if (prng.chance(1, 12)) {
        high_watermark = Offset(prng.between(high_watermark.value(), p.end().value()));
        p.state.remove_replicated_transactions(high_watermark);
      } else if (prng.chance(1, 12)) {
        const std::string windows = log_testing::written_by([&](BytesBuffer& out) { p.state.encode_windows(out); });
        ProducerState again = ProducerState::decode_snapshot(p.end(), BytesView::of(encoded_snapshot(p.state))).value();
        RC_ASSERT(again.restore_windows(BytesView::of(windows)).value());
        RC_ASSERT(again.producers() == p.state.producers());
        p.state = std::move(again);
        high_watermark = p.end();  // as if every ended transaction were replicated
        ++restarts;
      } else {
        const auto back = static_cast<int32_t>(prng.chance(1, 3) ? prng.below(14) : 0);
        auto sequence = static_cast<int32_t>((int64_t{next[who]} - back) & INT32_MAX);
        auto batch_epoch = epoch[who];
        if (prng.chance(1, 10)) batch_epoch = static_cast<int16_t>(batch_epoch + prng.between(-1, 1));
        if (batch_epoch < 0) continue;
        if (batch_epoch > epoch[who]) sequence = static_cast<int32_t>(prng.below(2));
        const auto count = static_cast<int32_t>(1 + prng.below(2));
        const bool transactional = open[who] ? !prng.chance(1, 10) : prng.chance(1, 4);
        const ProducerBatch batch = p.data(id, batch_epoch, sequence, count, transactional);
        const std::string result = p.send(batch, BatchOrigin::client);
        RC_ASSERT(result == reference.send(batch));
        if (result.starts_with("again")) ++duplicates;
        if (result[0] < '0' || result[0] > '9') {
          ++rejected;
        } else {
          next[who] = static_cast<int32_t>((int64_t{sequence} + count) & INT32_MAX);
          epoch[who] = batch_epoch;
          open[who] = open[who] || transactional;
        }
      }
      RC_ASSERT(p.state.first_unstable_offset(high_watermark) == reference.first_unstable_offset(high_watermark));
    }
  }));
  EXPECT_GT(duplicates, 100);
  EXPECT_GT(rejected, 100);
  EXPECT_GT(restarts, 100);
}

}  // namespace
}  // namespace ottla
