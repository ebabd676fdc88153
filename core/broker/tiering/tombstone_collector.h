// Empties the folders of deleted topics, ottla.remote.delete.delay.ms after their deletion. The delay lets an operator
// bring a topic back, and outlasts the PUTs that were in flight. The live broker with the lowest id does this work. It is
// harmless if two brokers believe that they are the one.
#pragma once

#include <map>
#include <string>

#include "core/broker/tiering/tiering_context.h"

namespace ottla {

class TombstoneCollector {
 public:
  explicit TombstoneCollector(TieringContext& context) : context_(context) {}

  // Call this when the tombstones or the brokers have changed.
  void request_scan() { next_scan_ = std::min(next_scan_, context_.broker.now + kScanPause); }
  // Call this when the image has got a tombstone without a time.
  void note_deletion() { last_deletion_ = context_.is_clock_trusted ? context_.broker.wall : Timestamp::none(); }
  void turn();
  [[nodiscard]] Instant next_deadline() const;

  // Whether everything that is due has been done, or cannot be done.
  [[nodiscard]] bool has_caught_up() const;
  // Says why folders cannot be emptied. The text is empty unless that keeps failing.
  [[nodiscard]] std::string failure() const { return failures_.are_lasting() ? failures_.last : ""; }

 private:
  // A scan visits all tombstones, so changes that follow each other share one.
  static constexpr Duration kScanPause = Duration::from_ms(50);

  [[nodiscard]] bool is_collector() const;
  [[nodiscard]] bool may_begin_more() const;
  void handle(const RemoteLogPtr& tombstone);
  void empty_folder(const RemoteLogPtr& tombstone);
  void commit(RemoteLogChange::Kind kind, RemoteLog changed);

  TieringContext& context_;
  Instant next_scan_ = Instant::never();
  // A scan pauses at this tombstone while too much is running. So every tombstone gets its turn, even if others fail.
  RemoteLogPtr paused_at_;
  Instant next_step_;
  // All tombstones existed at this time. A test may advance the time before the next scan.
  Timestamp last_deletion_ = Timestamp::none();
  // The folders for which a commit or a job is running.
  std::map<RemoteFolder, TaskLifetime> busy_;
  size_t job_count_ = 0;
  TaskFailures failures_;
};

}  // namespace ottla
