// The names of settings as environment variables, as in the image apache/kafka: after the prefix, _ stands for a dot,
// __ for an underscore and ___ for a dash.
//
//   KAFKA_LOG_RETENTION_HOURS   log.retention.hours
//   OTTLA_LOG_LEVEL             ottla.log.level
//   OTTLA_NODE_ID               node.id, because there is no ottla.node.id
//   CLUSTER_ID                  ottla.cluster.id
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace ottla {

std::map<std::string, std::string> environment_of_process();

// The name of the setting that a variable stands for, which may be unknown. Nothing for a variable without a prefix,
// for one that other commands read, and for those that Kubernetes sets for a service named kafka or ottla.
std::optional<std::string> setting_of_variable(std::string_view variable, std::string_view value);

struct UnknownVariable {
  std::string text;                // for the user, with the name that was probably meant
  bool concerns_security = false;  // then the node must not start without it
};
UnknownVariable explain_unknown_variable(std::string_view variable, std::string_view setting);

}  // namespace ottla
