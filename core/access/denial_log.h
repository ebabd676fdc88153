// Logs the requests that the authorizer has denied. Brokers and the controller each have one.
#pragma once

#include <string>
#include <string_view>

#include "core/access/authorizer.h"
#include "core/foundation/base/log_rate_limiter.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/model/limits/protocol.h"

namespace ottla {

// An action that the authorizer has denied. It points into the authorizer's ACLs.
struct DeniedAction {
  DeniedAction(AclOperation denied, ResourceType on, std::string_view named, const Authorizer::Decision& decision)
      : operation(denied), type(on), name(named.substr(0, limits::kTopicNameSizeMax)), denied_by(decision.by) {}

  AclOperation operation;
  ResourceType type;
  std::string name;
  const StandardAcl* denied_by;  // null: no ACL allows it
};

class DenialLog {
 public:
  void log(LogSink& sink, Instant now, const Authorizer::Client& client, const DeniedAction& action) {
    if (!lines_.try_acquire(now)) return;
    sink.warn("authorization failed",
              {{"user", client.principal.text()},
               {"client", client.host},
               {"operation", acl_operation_name(action.operation)},
               {"on", resource_type_name(action.type)},
               {"name", action.name},
               {"acl", action.denied_by == nullptr ? std::string("no ACL allows it") : action.denied_by->text()},
               {"suppressed", lines_.take_suppressed_count()}});
  }

 private:
  LogRateLimiter lines_;
};

}  // namespace ottla
