// Serves the requests that a ShareRouter sends, whether they come from another node or from this one.
#pragma once

#include <functional>

#include "core/broker/partitions/internal_append.h"
#include "core/broker/peers/share_messages.h"
#include "core/broker/runtime/broker_state.h"

namespace ottla {

class BatchValidator;
class GroupCoordinators;
class Metrics;

// The responder is called once, possibly before serve() returns. The request is not accessed after the responder is
// called or after serve() returns.
using ShareResponder = std::function<void(ShareResponse)>;

class ShareRequests {
 public:
  // All arguments must outlive this object.
  ShareRequests(const BrokerState& broker, GroupCoordinators& groups, ReplicaManager& replicas,
                InternalAppends& appends, TopicConfigCache& topics, BatchValidator& validator, Metrics& metrics)
      : broker_(broker),
        groups_(groups),
        replicas_(replicas),
        appends_(appends),
        topics_(topics),
        validator_(validator),
        metrics_(metrics) {}

  // Responds when the loads and saves are committed.
  void serve(const ShareStateRequest& request, ShareResponder respond);
  // Appends the dead letters, and responds when they are committed. The topic's rules apply as they do to a producer,
  // but ACLs do not.
  void serve(const DeadLettersRequest& request, ShareResponder respond);

 private:
  Result<AppendedBatch, ErrorCode> append_dead_letters(Replica& replica, const DeadLettersRequest& request);

  const BrokerState& broker_;
  GroupCoordinators& groups_;
  ReplicaManager& replicas_;
  InternalAppends& appends_;
  TopicConfigCache& topics_;
  BatchValidator& validator_;
  Metrics& metrics_;
};

}  // namespace ottla
