// The values that all parts of a broker read: its identity, its settings, the current metadata image and the time. The
// broker updates them during each turn. This struct holds no components: each component names the others that it needs
// in its constructor.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "core/broker/runtime/limit_monitor.h"
#include "core/broker/runtime/listener.h"
#include "core/foundation/base/entropy.h"
#include "core/foundation/base/time.h"
#include "core/foundation/base/turn_budget.h"
#include "core/foundation/model/memory_budget.h"
#include "core/foundation/model/settings_values.h"
#include "core/metadata/image.h"

namespace ottla {

class Authorizer;

struct BrokerState {
  // The settings, the sink and the entropy must outlive this object.
  BrokerState(BrokerId id, SettingValues& node, LogSink& host_sink, Entropy& random)
      : self(id), settings(&node), limit_monitor(host_sink), entropy(&random) {}
  BrokerState(const BrokerState&) = delete;
  BrokerState& operator=(const BrokerState&) = delete;

  const BrokerId self;
  SettingValues* const settings;  // of the node
  LimitMonitor limit_monitor;
  LogSink* const sink = &limit_monitor;  // passes lines on to the host's sink
  Entropy* const entropy;
  const std::vector<BrokerListener>* listeners = nullptr;
  MemoryBudget memory;
  std::string cluster_id;
  std::string sasl_secret;           // see BrokerOptions
  bool fetch_from_follower = false;  // replica.selector.class

  ImagePtr image;                                // the newest; a request that waits must copy it to keep this version
  std::shared_ptr<const Authorizer> authorizer;  // null: every operation is allowed
  Instant now;                                   // of the last tick
  Timestamp wall;
  TurnBudget budget;                   // for requests; Broker::tick() explains when it is renewed
  int64_t broker_epoch = -1;           // -1: not registered yet
  BrokerId quorum_leader = kNoBroker;  // the controller; kNoBroker if this node knows none
  int64_t voter_count = 1;             // of the metadata quorum
  int64_t fetch_size_max = INT32_MAX;  // fetch.max.bytes, which every fetch needs
};

}  // namespace ottla
