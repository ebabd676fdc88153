// Two simulated clusters, a bucket, and processes that run this module's operations between them. Everything is a
// function of the seed.
//
// An operation blocks, so each process has a thread. Only one thread runs at a time: the test's thread advances both
// worlds by a millisecond, and then lets each process run whose wait is over.
#pragma once

#include <list>
#include <map>
#include <semaphore>
#include <thread>

#include "cluster/clients/mirror/archive/archive.h"
#include "core/sim/seeded_entropy.h"
#include "core/sim/world/world.h"

namespace ottla::mirror {

// Parts of the warnings that a copy may be wrong. The simulation fails if a user gets one without a cause. The tests of the
// rules expect the same words, so a new wording cannot turn that check off.
inline constexpr const char* kSourceTruncated = "the source was truncated";
inline constexpr const char* kTombstonesMissed = "tombstones and transaction markers";

class TwoClusters;

// It fails, loses answers, and applies requests late. It counts a key that gets other bytes as a violation.
class SimBucket final : public Bucket {
 public:
  SimBucket(TwoClusters& clusters, uint64_t seed) : clusters_(clusters), prng_(seed) {}

  BucketResult<> put(const std::string& key, BytesView bytes, const Cancelled&) override;
  BucketResult<Bytes> get(const std::string& key, std::optional<Range>, const Cancelled&) override;
  BucketResult<Listing> list(const std::string& folder, Listed, const std::string& after, const Cancelled&) override;
  BucketResult<> remove(const std::string& key, const Cancelled&) override;
  [[nodiscard]] std::string url(const std::string& key) const override { return "sim/" + key; }

  std::map<std::string, std::string> files;
  uint32_t faults_in_100 = 0;
  size_t late_count = 0;  // requests that are still to be applied
  size_t removed_count = 0;
  std::string violation;

 private:
  BucketResult<> change(const std::function<void()>& apply);

  TwoClusters& clusters_;
  Prng prng_;
};

class SimProcess final : public Host {
 public:
  SimProcess(TwoClusters& clusters, uint64_t seed, std::function<void(SimProcess&)> main);
  ~SimProcess() override { kill(); }

  // What it has sent may still arrive.
  void kill();
  void pause(Duration duration);
  void resume();
  [[nodiscard]] bool is_running() const { return is_running_; }
  [[nodiscard]] bool has_succeeded() const { return has_succeeded_; }
  [[nodiscard]] size_t call_count() const { return call_count_; }  // of the bucket, that have not ended

  [[nodiscard]] Instant now() const override;
  [[nodiscard]] Timestamp wall() const override;
  Entropy& entropy() override { return random; }
  void run_until(const std::function<Instant()>& due) override;
  void start(Duration delay, std::function<void()> work, std::function<void()> done) override;
  void tell(const std::string&) override {}
  void warn(const std::string& text) override { warnings += text + "\n"; }
  void show(const Progress&) override {}

  sim::SeededEntropy random;
  Cluster source;
  Cluster target;
  Archive archive;
  std::string warnings;
  std::string error;  // that has ended it

 private:
  friend class TwoClusters;
  void take_turn();
  void switch_to_process();

  struct Connection {
    explicit Connection(sim::SimClient& connected) : client(connected) {}
    sim::SimClient& client;
    admin::Scheduler scheduler{client.client()};
  };

  TwoClusters& clusters_;
  Prng prng_;
  std::list<Connection> connections_;
  std::function<Instant()> due_ = [] { return Instant(); };
  std::list<std::function<void()>> completions_;
  size_t call_count_ = 0;
  Instant paused_until_;
  bool is_running_ = true;
  bool is_killed_ = false;
  bool has_succeeded_ = false;
  std::binary_semaphore may_run_{0};
  std::binary_semaphore has_run_{0};
  std::thread thread_;
};

// A record as a consumer gets it: "key=value".
using Records = std::map<Offset, std::string>;

class TwoClusters {
 public:
  TwoClusters(uint64_t seed, size_t machine_count);
  ~TwoClusters();

  [[nodiscard]] Instant now() const { return source.clock().now(); }
  [[nodiscard]] Timestamp wall() const { return sim::SimWallClock().at(now()) + wall_jump; }

  // Returns whether it was done in time.
  bool run_until(const std::function<bool()>& done, Duration limit);
  void run(Duration duration) {
    run_until([] { return false; }, duration);
  }
  SimProcess& start(std::function<void(SimProcess&)> main) {
    return processes.emplace_back(*this, prng.next(), std::move(main));
  }
  // Runs a process to its end.
  SimProcess& run(std::function<void(SimProcess&)> main);
  // The same, but it throws if the process fails.
  void must(std::function<void(SimProcess&)> main);

  // With an ordinary consumer.
  Records read(sim::World& world, const TopicPartition& partition, bool committed);
  Offset offset_at(sim::World& world, const TopicPartition& partition, Timestamp at, bool committed = false);
  // With a new idempotent producer. Returns the last record's offset. A value is also its key, and "-a" deletes a.
  Offset write(sim::World& world, const TopicPartition& partition, const std::vector<std::string>& values);

  Prng prng;
  sim::World source;
  sim::World target;
  const std::shared_ptr<SimBucket> bucket;
  Duration wall_jump;             // of the processes' clocks
  std::function<void()> on_step;  // in each millisecond
  std::list<SimProcess> processes;
};

void add_records(const CompletedFetch& fetched, Records& records);

}  // namespace ottla::mirror
