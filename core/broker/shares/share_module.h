// The module that delivers the records of share groups from the partitions that this broker leads. It owns the share
// sessions and the share-partitions, and polls those share-partitions that have something to do.
// docs/internals/share-groups.md explains the design.
//
// A share-partition loads its state from the group's coordinator, then delivers records, and is dropped when it is
// unused. Each load fences the earlier ones. Otherwise a deposed leader could overwrite its successor's state, and
// acknowledged records would be delivered again.
#pragma once

#include <map>
#include <string>

#include "core/broker/runtime/broker_runtime.h"
#include "core/broker/shares/share_sessions.h"
#include "core/broker/shares/share_state_router.h"

namespace ottla {

class PartitionModule;

class ShareModule {
 public:
  // The references must outlive this object.
  ShareModule(BrokerRuntime& broker, PartitionModule& partitions, GroupCoordinators& groups);

  [[nodiscard]] ShareContext& context() { return context_; }
  [[nodiscard]] ShareSessions& sessions() { return sessions_; }
  // Returns the share-partition, and creates it if necessary. The caller must pin it.
  SharePartitionLeader& partition(const std::string& group, const ShareTopicPartition& id);

  void apply(const MetadataDelta& delta);
  void on_log_advanced(LogNumber log);
  void tick();
  // Polls the share-partitions that are due, and returns whether there were any.
  bool turn();
  [[nodiscard]] Instant next_deadline() const;
  // Stops all use of the logs, because they are about to close.
  void stop() { context_.has_stopped = true; }

  [[nodiscard]] int64_t turn_work() const { return context_.budget.spent(); }
  void write_metrics(std::string& text) const;

 private:
  ShareStateRouter router_;
  ShareContext context_;
  std::map<SharePartitionKey, SharePartitionLeader> partitions_;
  ShareSessions sessions_;
};

}  // namespace ottla
