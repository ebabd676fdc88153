// Tells in the log which requests the access rules have refused. Brokers and the controller each have one.
#pragma once

#include <string>
#include <string_view>

#include "core/access/authorizer.h"
#include "core/base/log_sink.h"
#include "core/base/log_rate_limiter.h"
#include "core/model/limits.h"

namespace ottla {

// A right that a client lacks. It points into the rules.
struct DeniedAction {
  DeniedAction(AclOperation wanted, ResourceType on, std::string_view named, const Authorizer::Verdict& verdict)
      : operation(wanted), type(on), name(named.substr(0, limits::kTopicNameSizeMax)), denied_by(verdict.by) {}

  AclOperation operation;
  ResourceType type;
  std::string name;
  const StandardAcl* denied_by;  // null: no rule allows it
};

class DenialLog {
 public:
  void tell(LogSink& sink, Instant now, const Authorizer::Asker& asker, const DeniedAction& right) {
    if (!lines_.may_log(now)) return;
    sink.warn("refused a request",
              {{"user", asker.principal.text()},
               {"client", asker.host},
               {"operation", acl_operation_name(right.operation)},
               {"on", resource_type_name(right.type)},
               {"name", right.name},
               {"rule", right.denied_by == nullptr ? std::string("none allows it") : right.denied_by->text()},
               {"untold", lines_.take_suppressed_count()}});
  }

 private:
  LogRateLimiter lines_;
};

}  // namespace ottla
