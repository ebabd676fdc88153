// The state that all share sessions and share-partitions of one broker have in common.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>

#include "core/broker/runtime/broker_state.h"
#include "core/broker/runtime/job_queue.h"
#include "core/broker/runtime/purgatory.h"
#include "core/coordinators/share/share_partition.h"
#include "core/foundation/base/log_rate_limiter.h"
#include "core/protocol/record/decompression_scratch.h"

namespace ottla {

class ColdReads;
class Metrics;
class InternalProducer;
class PartitionLookup;
class SharePartitionLeader;
class ShareStateRouter;
class TopicConfigCache;
namespace remote {
class Reader;
}

// The other parts of the broker that share groups use. They must outlive the ShareModule.
struct ShareDependencies {
  const BrokerState& broker;
  PartitionLookup& partitions;
  TopicConfigCache& topics;
  ColdReads& cold_reads;
  remote::Reader& remote_reader;
  JobQueue& jobs;
  Purgatory& purgatory;
  ShareStateRouter& router;
  InternalProducer& producer;
  Metrics& metrics;
};

struct ShareContext : ShareDependencies {
  ShareContext(const ShareDependencies& dependencies, int64_t turn_work_max)
      : ShareDependencies(dependencies), budget(turn_work_max) {}

  // This budget covers the polls of share-partitions, and the reads of the fetches that those polls wake.
  TurnBudget budget;
  // The version is incremented whenever a group's settings may have changed.
  uint64_t settings_version = 1;
  // This counter numbers the fetches in the order in which they begin to wait.
  uint64_t wait_count = 0;
  bool has_stopped = false;

  // Share-partitions add themselves to these containers to be polled now, when a log changes, or at a given time.
  std::deque<SharePartitionLeader*> due;
  std::multimap<LogNumber, SharePartitionLeader*> by_log;
  std::multimap<Instant, SharePartitionLeader*> timers;

  size_t unpacked_size = 0;
  size_t dead_reasons_size = 0;
  // The number of dead-letter writes in flight.
  size_t dead_letter_write_count = 0;
  ShareOutcomeCounts outcomes{};
  uint64_t failed_save_count = 0;
  LogRateLimiter warnings;

  // These scratch buffers are used within one call, and are members only to reuse their memory.
  DecompressionScratch decompression;
  BytesBuffer rebuilt;
};

// The settings of a share group that a leader needs, parsed once.
class ShareSettings {
 public:
  // Reads the group's settings again if they may have changed since the last call, and returns whether it did.
  bool refresh(const ShareContext& context, std::string_view group);

  DeliveryRules rules;
  bool reads_committed = false;
  bool starts_at_earliest = false;
  // The start age is set if share.auto.offset.reset is by_duration.
  std::optional<Duration> start_age;
  std::string dead_letter_topic;
  bool copies_dead_records = false;

 private:
  uint64_t version_ = 0;
};

}  // namespace ottla
