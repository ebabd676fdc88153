// A transaction coordinator on a log in memory, producers' requests to it, and partitions that take its markers.
//
//   TransactionFixture fixture;                                           // transactions v2; topics of four partitions
//   const ProducerIdAndEpoch producer = fixture.begin("t", {kA0, kB1});   // init, add
//   EXPECT_EQ(fixture.end("t", producer, true)->error(), ErrorCode::none);
//   EXPECT_EQ(fixture.status("t"), "CompleteCommit");
#pragma once

#include <gtest/gtest.h>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/coordinators/transaction/transaction_coordinator.h"
#include "core/metadata/tests/image_testing.h"
#include "core/replication/state_machine/tests/coordinator_fixture_testing.h"

namespace ottla::transaction_testing {

inline const TopicPartition kA0{metadata_testing::topic_name(0), PartitionIndex(0)};
inline const TopicPartition kA3{metadata_testing::topic_name(0), PartitionIndex(3)};
inline const TopicPartition kB1{metadata_testing::topic_name(1), PartitionIndex(1)};

inline ProducerIdAndEpoch bumped(ProducerIdAndEpoch producer, int16_t by = 1) {
  return {producer.producer, producer.epoch + by};
}

// One request and the response to it.
class TestRequest {
 public:
  [[nodiscard]] bool has_response() const { return response_count_ > 0; }
  // Both expect that the request got exactly one response.
  [[nodiscard]] ErrorCode error() const;
  [[nodiscard]] ProducerIdAndEpoch producer() const;

 private:
  friend class TestReply;
  int response_count_ = 0;
  TransactionResult result_;
};
using TestRequestPtr = std::shared_ptr<TestRequest>;

// Partitions that take markers, at once or on demand. They keep what they took, and fail the test if one transaction
// gets both a commit and an abort.
class TestMarkers final : public MarkerChannel {
 public:
  void write_markers(const TransactionMarkers& markers, MarkerReplyPtr reply) override;
  void take_waiting();
  void drop_waiting();  // requests that wait never get a response

  bool hold = false;                                    // requests wait for take_waiting()
  std::map<TopicPartition, ErrorCode> injected_errors;  // partitions that return an error instead of writing
  [[nodiscard]] size_t waiting_count() const { return waiting_.size(); }
  // The last marker of this producer and epoch in the partition: true for a commit, false for an abort, or none.
  [[nodiscard]] std::optional<bool> end_of(const ProducerIdAndEpoch& producer, const TopicPartition& partition) const;
  [[nodiscard]] const std::vector<TransactionMarkers>& requests() const { return requests_; }

 private:
  struct Waiting {
    TransactionMarkers markers;
    MarkerReplyPtr reply;
  };
  using Key = std::pair<std::pair<int64_t, int16_t>, TopicPartition>;
  void take(const TransactionMarkers& markers, MarkerReply& reply);

  std::deque<Waiting> waiting_;
  std::map<Key, bool> written_;
  std::vector<TransactionMarkers> requests_;
};

class TransactionFixture final : public coordinator_testing::CoordinatorFixture, private ProducerIdSource {
 public:
  // `level` is that of the feature transaction.version.
  explicit TransactionFixture(int16_t level = kTransactionsV2);

  TransactionCoordinator& coordinator() { return static_cast<TransactionCoordinator&>(shard()); }
  void run_until_idle() override;  // commits what was written, and runs what is due now
  // Expects that replaying the log up to any batch gives the state that the running coordinator had there, and that a
  // compacted log gives the same.
  void expect_replay_matches_at_every_batch();

  TestRequestPtr send_init(const std::string& id, const std::optional<ProducerIdAndEpoch>& known = std::nullopt,
                           Duration timeout = Duration::from_s(60));
  TestRequestPtr send_add(const std::string& id, const ProducerIdAndEpoch& producer,
                          std::vector<TopicPartition> partitions);
  TestRequestPtr send_end(const std::string& id, const ProducerIdAndEpoch& producer, bool commits);
  // The same three, followed by run_until_idle().
  TestRequestPtr init(const std::string& id, const std::optional<ProducerIdAndEpoch>& known = std::nullopt,
                      Duration timeout = Duration::from_s(60));
  TestRequestPtr add(const std::string& id, const ProducerIdAndEpoch& producer, std::vector<TopicPartition> partitions);
  TestRequestPtr end(const std::string& id, const ProducerIdAndEpoch& producer, bool commits);
  // Returns a new producer whose transaction has these partitions.
  ProducerIdAndEpoch begin(const std::string& id, const std::vector<TopicPartition>& partitions,
                           Duration timeout = Duration::from_s(60));
  // From DescribeTransactions: the name of the state, or of the error.
  std::string status(const std::string& id);
  std::vector<TopicPartition> described_partitions(const std::string& id);
  TransactionPtr find(const std::string& id);
  // Writes a record directly to the log, and reloads the coordinator.
  void inject(const std::string& id, const Transaction& transaction);
  void set_level(int16_t level);

  TestMarkers markers;
  TransactionContext context;
  int16_t client_version;
  int ids_left = 1'000'000;  // producer ids that can still be given out

 private:
  std::unique_ptr<CoordinatorShard> make(Timeline& timeline, CoordinatorWriter& writer) override;
  std::string dump() override { return coordinator().hard_state().dump(); }
  std::optional<ProducerId> take() override;

  int64_t next_producer_ = 1000;
};

}  // namespace ottla::transaction_testing
