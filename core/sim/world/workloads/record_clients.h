// The clients of the record workload. They produce, consume, create and delete topics, and delete records. Each has its
// own SimClient, acts at random moments, and reports its acknowledgements to Invariants.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/client/producer/partitioner.h"
#include "core/sim/world/invariants/invariants.h"
#include "core/sim/world/world.h"

namespace ottla::sim {

// Produces numbered records, so that Invariants can verify what is read later.
class VerifiableProducer {
 public:
  // Writes to one of the partitions each time, after `pause_max` at most.
  VerifiableProducer(World& world, Invariants& invariants, uint32_t number, std::vector<TopicPartition> partitions,
                     const ProducerOptions& options, Duration pause_max = Duration::from_ms(4));
  // From now on the client chooses the partition of each record. All partitions must be those of one topic.
  void use_partitioner();
  std::function<bool()> may_write = [] { return true; };

  // Groups of records that were acknowledged completely.
  [[nodiscard]] uint64_t operation_count() const { return operations_; }
  [[nodiscard]] bool idle() const { return producer_->idle(); }
  void quiesce() { task_.stop(); }
  SimClient& client() { return client_; }

 private:
  struct Group {
    size_t left;
    bool failed = false;
  };
  void act();
  void poll();
  RecordNumber append(const TopicPartition& partition, const ClientTopic* topic);

  const SimClock& clock_;
  Invariants& invariants_;
  uint32_t number_;
  std::vector<TopicPartition> partitions_;
  Prng prng_;
  ProducerOptions options_;
  Instant idle_until_;  // so that partitions also fail while nobody writes
  SimClient& client_;
  Producer* producer_;
  std::vector<Delivery> deliveries_;
  std::map<RecordNumber, Group> groups_;  // by their first record
  std::optional<Partitioner> partitioner_;
  uint64_t operations_ = 0;
  PeriodicTask task_;
};

// Fetches partitions without a group, and has Invariants verify each record.
class VerifiableConsumer {
 public:
  VerifiableConsumer(World& world, Invariants& invariants, std::vector<TopicPartition> partitions,
                     const FetcherOptions& options);
  // Called with everything that was read, in addition to Invariants.
  std::function<void(const TopicPartition&, const Invariants::Content&)> on_seen;
  void quiesce() { task_.stop(); }
  SimClient& client() { return client_; }
  [[nodiscard]] bool reads(const TopicPartition& partition) const { return fetcher_.position(partition).has_value(); }
  [[nodiscard]] bool has_read(const TopicPartition& partition, Offset end) const {
    return fetcher_.position(partition) >= end;
  }

 private:
  void act();  // goes back to an earlier offset now and then
  void poll();

  Invariants& invariants_;
  std::vector<TopicPartition> partitions_;
  Prng prng_;
  SimClient& client_;
  Fetcher& fetcher_;
  PeriodicTask task_;
};

// Creates a topic, writes to it at once, deletes it in two of three cases, and begins again.
class TopicLifecycleClient {
 public:
  TopicLifecycleClient(World& world, Invariants& invariants, uint32_t number);
  // This may add to the settings of each new topic.
  std::function<void(std::map<std::string, std::string>&)> configure = [](auto&) {};

  [[nodiscard]] uint64_t operation_count() const { return operations_; }
  [[nodiscard]] bool idle() const { return state_ == State::idle; }
  void quiesce() { quiescing_ = true; }
  SimClient& client() { return client_; }
  // Topics that must exist, and topics that must not.
  [[nodiscard]] const std::set<std::string>& existing() const { return existing_; }
  [[nodiscard]] const std::set<std::string>& deleted() const { return deleted_; }
  [[nodiscard]] uint64_t created_count() const { return created_; }

 private:
  enum class State : uint8_t { idle, creating, producing, deleting };
  void act();
  void create();
  void produce();
  void remove();
  void poll();

  Invariants& invariants_;
  uint32_t number_;
  Prng prng_;
  SimClient& client_;
  bool may_be_fenced_;  // every broker of several, for a moment
  State state_ = State::idle;
  bool quiescing_ = false;
  std::string topic_;
  int32_t partition_count_ = 1;
  Producer* producer_ = nullptr;
  std::vector<Delivery> deliveries_;
  std::set<std::string> existing_;
  std::set<std::string> deleted_;
  uint64_t operations_ = 0;
  uint64_t created_ = 0;
  uint64_t topics_ = 0;
  PeriodicTask task_;
};

// Deletes the first records of partitions, one request at a time.
class DeleteRecordsClient {
 public:
  DeleteRecordsClient(World& world, Invariants& invariants, std::vector<TopicPartition> partitions);

  [[nodiscard]] uint64_t deletion_count() const { return deletions_; }
  [[nodiscard]] bool idle() const { return !in_flight_; }
  void quiesce() { task_.stop(); }

 private:
  void act();
  void on_response(const TopicPartition& partition, Offset target, const OffsetOutcome& outcome);

  Invariants& invariants_;
  std::vector<TopicPartition> partitions_;
  Prng prng_;
  SimClient& client_;
  bool in_flight_ = false;
  size_t losses_ = 0;  // the partition's loss count when the request was sent
  uint64_t deletions_ = 0;
  PeriodicTask task_;
};

// A partition from its start to its high watermark.
struct PartitionContents {
  std::string error;  // why it could not be read; empty if it was
  Offset start;
  Offset end;
  Invariants::Content content;
};
// With `read_committed` it is read with read_committed; it is then an error not to reach the high watermark.
PartitionContents read_all(World& world, SimClient& client, Invariants& invariants, const TopicPartition& partition,
                           Duration at_most, bool read_committed = false);
// Like read_all(), for records that no client has written. They are passed to `read`, and the returned content is
// empty.
PartitionContents fetch_all(World& world, SimClient& client, const TopicPartition& partition, Duration at_most,
                            bool read_committed, const std::function<void(const CompletedFetch&)>& read);

}  // namespace ottla::sim
