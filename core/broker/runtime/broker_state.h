// The values that all parts of a broker read: its identity, its settings, the current metadata image and the time. The
// broker updates them during each turn. This struct holds no components. A component names those that it needs in its
// constructor, and its module passes them in.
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
  SettingValues* const settings;
  LimitMonitor limit_monitor;
  // This sink counts reports of limits, and passes log lines on to the host's sink.
  LogSink* const sink = &limit_monitor;
  Entropy* const entropy;
  const std::vector<BrokerListener>* listeners = nullptr;
  MemoryBudget memory;
  std::string cluster_id;
  // The secret seeds the fake salts for unknown users (see BrokerOptions).
  std::string sasl_secret;
  // The setting replica.selector.class turns this on.
  bool fetch_from_follower = false;

  // This is the newest metadata image. A waiting request must copy the pointer if it needs to keep this version.
  ImagePtr image;
  // If the authorizer is null, every operation is allowed.
  std::shared_ptr<const Authorizer> authorizer;
  // The time is updated at each tick.
  Instant now;
  Timestamp wall;
  // This budget limits the work on requests in one turn. BrokerRuntime::expire_requests() explains when it is renewed.
  TurnBudget budget;
  // The epoch is -1 until the broker has registered.
  int64_t broker_epoch = -1;
  // The leader of the metadata quorum is the controller. The id is kNoBroker if this node knows of no leader.
  BrokerId quorum_leader = kNoBroker;
  int64_t voter_count = 1;
  // This caches fetch.max.bytes, because every fetch needs it.
  int64_t fetch_size_max = INT32_MAX;
};

}  // namespace ottla
