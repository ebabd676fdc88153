// The smallest shard: named counters. A record sets a counter, a tombstone removes it. A record in a transaction takes
// effect when the transaction is committed.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/replication/state_machine/coordinator_shard.h"

namespace ottla::coordinator_testing {

// The outcome of one request.
struct Outcome {
  int sent = 0;
  int refused = 0;
  ErrorCode error = ErrorCode::none;
};

class OutcomeReply final : public Reply {
 public:
  explicit OutcomeReply(Outcome& outcome) : outcome_(outcome) {}
  void send() override { ++outcome_.sent; }
  void refuse(ErrorCode error) override {
    ++outcome_.refused;
    outcome_.error = error;
  }

 private:
  Outcome& outcome_;
};

class Counters final : public CoordinatorShard {
 public:
  Counters(Timeline& timeline, CoordinatorWriter& writer) : values_(timeline), writer_(writer) {}

  // Writes all of them, or none.
  void set(const std::vector<std::pair<std::string, int>>& values, Outcome& outcome, const ProducerIdAndEpoch& of = {});
  void remove(const std::string& name, Outcome& outcome);
  // Gets its response when the counter is set next.
  void wait(const std::string& name, Outcome& outcome);
  void read(Outcome& outcome) { writer_.respond(std::make_unique<OutcomeReply>(outcome)); }

  [[nodiscard]] std::map<std::string, int> newest() const;
  [[nodiscard]] std::map<std::string, int> committed() const;
  [[nodiscard]] int loaded_count() const { return loaded_count_; }
  [[nodiscard]] int rolled_back_count() const { return rolled_back_count_; }

  bool replay(const ReplayedRecord& record) override;
  void replay_end_transaction_marker(const ProducerIdAndEpoch& transaction, bool committed) override;
  void on_loaded(Instant, Timestamp) override { ++loaded_count_; }
  void on_rolled_back(ErrorCode reason) override;
  void on_unloaded(ErrorCode reason) override;
  void tick(Instant, Timestamp) override {}
  [[nodiscard]] Instant next_deadline() const override { return Instant::never(); }

 private:
  void refuse_waiting(ErrorCode reason);

  TimelineMap<std::string, int> values_;
  CoordinatorWriter& writer_;
  std::map<std::string, std::vector<ReplyPtr>> waiting_;
  std::map<int64_t, std::vector<std::pair<std::string, int>>>
      open_;  // by producer; tests with transactions roll nothing back
  int loaded_count_ = 0;
  int rolled_back_count_ = 0;
};

class CountersFactory final : public CoordinatorShardFactory {
 public:
  std::unique_ptr<CoordinatorShard> make(Timeline& timeline, CoordinatorWriter& writer) override {
    ++made;
    return std::make_unique<Counters>(timeline, writer);
  }
  int made = 0;
};

}  // namespace ottla::coordinator_testing
