// Random producers with both kinds of transactions, over restarts and power losses, and with late requests of earlier
// transactions. Readers see exactly the committed records, once and in order.
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "core/broker/tests/coordinators/transactions_testing.h"
#include "core/foundation/base/prng.h"

namespace ottla::transaction_history_test {
namespace {

const std::string kTopics[] = {"a", "b"};
constexpr int kSteps = 150;

enum class Outcome : uint8_t { open, committed, aborted };

struct Writer {
  std::string id;
  bool v2 = false;
  ProducerIdAndEpoch producer = {};
  int transaction = -1;  // the number of the open transaction; -1: none
  std::set<std::string> added = {};
  std::map<std::string, int32_t> sequences = {};
  std::optional<int64_t> staged = {};
  std::optional<int64_t> offset = {};                 // committed by its group
  std::vector<TransactionHost::Produced> ended = {};  // requests of earlier transactions

  [[nodiscard]] wire::Version produce_version() const { return v2 ? 12 : 11; }
};

class History {
 public:
  explicit History(uint64_t seed) : prng_(seed) {
    for (int i = 0; i < 4; ++i) {
      Writer& writer = writers_.emplace_back();
      writer.id = "id" + std::to_string(i);
      writer.v2 = i % 2 == 1;
      init(writer);
    }
  }

  void run() {
    for (int step = 0; step < kSteps && !testing::Test::HasFailure(); ++step) {
      Writer& writer = writers_[prng_.below(writers_.size())];
      switch (prng_.below(16)) {
        case 0: restart(); break;
        case 1: init(writer); break;
        case 2:
        case 3: late(writer); break;
        case 4:
        case 5:
        case 6: stage(writer); break;
        case 7:
        case 8:
        case 9: end(writer, prng_.chance(2, 3)); break;
        default: produce(writer); break;
      }
      verify(false);
    }
    for (Writer& writer : writers_) end(writer, true);
    host_.pass(Duration::from_s(2));
    verify(true);
  }

 private:
  // Repeats a call as long as its error asks for that.
  template <class Call>
  ErrorCode with_retries(Call&& call) {
    for (int i = 0; i < 100; ++i) {
      const ErrorCode error = call();
      if (!is_retriable(error)) return error;
      host_.pass(Duration::from_ms(20));
    }
    ADD_FAILURE() << "it never ends";
    return ErrorCode::request_timed_out;
  }

  void init(Writer& writer) {
    EXPECT_EQ(with_retries([&] { return host_.init(writer.id, writer.producer); }), ErrorCode::none);
    if (writer.transaction >= 0) ended(writer, Outcome::aborted);
    writer.sequences.clear();
    writer.ended
        .clear();  // the epoch has changed; a repeated request in the same epoch would be answered as a duplicate
  }
  void begin(Writer& writer) {
    if (writer.transaction >= 0) return;
    writer.transaction = static_cast<int>(outcomes_.size());
    outcomes_.push_back(Outcome::open);
  }
  void produce(Writer& writer) {
    begin(writer);
    const std::string& topic = kTopics[prng_.below(2)];
    if (!writer.v2 && writer.added.insert(topic).second) {
      EXPECT_EQ(with_retries([&] { return host_.add(writer.id, writer.producer, topic); }), ErrorCode::none);
    }
    const std::string value = std::to_string(++values_);
    const TransactionHost::Produced what{topic, writer.producer, writer.sequences[topic]++,
                                         value, writer.id,       writer.produce_version()};
    EXPECT_EQ(with_retries([&] { return host_.produce(what); }), ErrorCode::none) << writer.id;
    written_[topic].emplace_back(value, writer.transaction);
    writer.added.insert(topic);
    if (prng_.chance(1, 2)) writer.ended.push_back(what);
  }
  void stage(Writer& writer) {
    begin(writer);
    if (!writer.v2) {
      EXPECT_EQ(with_retries([&] { return host_.add_offsets(writer.id, writer.producer, writer.id); }),
                ErrorCode::none);
    }
    writer.staged = ++values_;
    EXPECT_EQ(with_retries([&] {
                return host_.commit_offset(writer.id, writer.producer, *writer.staged, writer.v2 ? 5 : 3, writer.id);
              }),
              ErrorCode::none);
    EXPECT_EQ(host_.offset_of(writer.id), TransactionHost::kUnstable);
  }
  void end(Writer& writer, bool commit) {
    // With v2 the coordinator does not know a transaction in which nothing was written.
    if (writer.transaction < 0) return;
    const ProducerIdAndEpoch before = writer.producer;
    EXPECT_EQ(with_retries([&] { return host_.end(writer.id, writer.producer, commit, writer.v2 ? 5 : 4); }),
              ErrorCode::none);
    if (writer.v2) {
      EXPECT_NE(writer.producer, before);
      writer.sequences.clear();
    }
    ended(writer, commit ? Outcome::committed : Outcome::aborted);
  }
  void ended(Writer& writer, Outcome outcome) {
    outcomes_[static_cast<size_t>(writer.transaction)] = outcome;
    if (outcome == Outcome::committed && writer.staged) writer.offset = writer.staged;
    writer.staged.reset();
    writer.transaction = -1;
    writer.added.clear();
  }

  // Sends a batch of an ended transaction again. Its sequence would fit, outside of any transaction or in a later one.
  void late(Writer& writer) {
    if (writer.ended.empty()) return;
    TransactionHost::Produced what = writer.ended[prng_.below(writer.ended.size())];
    if (what.producer == writer.producer && (writer.transaction >= 0 || writer.v2))
      return;  // it could belong to the present transaction
    if (what.producer == writer.producer) what.sequence = writer.sequences[what.topic];
    what.value = "late";
    EXPECT_NE(host_.produce(what), ErrorCode::none) << writer.id;
  }

  void restart() {
    if (prng_.chance(1, 2)) {
      host_.stop();
    } else {
      host_.cut_power();
    }
    host_.start_again();
  }

  // Readers of committed records must see them in order, and nothing after the first open transaction.
  void verify(bool at_rest) {
    for (const std::string& topic : kTopics) {
      std::vector<std::string> expected;
      for (const auto& [value, transaction] : written_[topic]) {
        const Outcome outcome = outcomes_[static_cast<size_t>(transaction)];
        if (outcome == Outcome::open) break;
        if (outcome == Outcome::committed) expected.push_back(value);
      }
      const std::vector<std::string> read = host_.read(topic, true);
      EXPECT_LE(read.size(), expected.size());
      if (at_rest) {
        EXPECT_EQ(read, expected) << topic;
      } else {
        EXPECT_TRUE(std::equal(read.begin(), read.end(), expected.begin(),
                               expected.begin() + static_cast<ptrdiff_t>(std::min(read.size(), expected.size()))));
      }
    }
    for (const Writer& writer : writers_) {
      const std::optional<int64_t> committed = host_.offset_of(writer.id);
      if (committed == TransactionHost::kUnstable) {
        EXPECT_FALSE(at_rest);
      } else if (at_rest || !writer.staged) {
        EXPECT_EQ(committed, writer.offset) << writer.id;
      }
    }
  }

  Prng prng_;
  TransactionHost host_;
  std::vector<Writer> writers_;
  std::vector<Outcome> outcomes_;                                            // by transaction
  std::map<std::string, std::vector<std::pair<std::string, int>>> written_;  // by topic: value and transaction
  int64_t values_ = 0;
};

TEST(TransactionHistory, shows_exactly_the_committed_records) {
  for (uint64_t seed = 1; seed <= 40 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    History(seed).run();
  }
}

}  // namespace
}  // namespace ottla::transaction_history_test
