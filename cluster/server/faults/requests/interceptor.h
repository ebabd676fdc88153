// Applies a cluster's rules to the requests of one node, and logs them. While there is no rule and the log is off,
// requests go straight to their handlers.
#pragma once

#include <memory>
#include <string_view>

#include "cluster/server/faults/requests/request_log.h"
#include "cluster/server/faults/requests/rules.h"
#include "core/broker/broker.h"

namespace ottla::intercept {

// What the interceptors of all nodes share. It belongs to their loop.
struct Interception {
  bool (*is_exempt)(std::string_view client_id) = nullptr;
  Rules rules;
  RequestLog log;
  ClientErrors errors;
};

// For NodeOptions::make_interceptor.
decltype(BrokerOptions::make_interceptor) interceptor_factory(std::shared_ptr<Interception> shared);

}  // namespace ottla::intercept
