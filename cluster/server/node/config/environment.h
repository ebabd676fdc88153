// The names of settings as environment variables, as in the image apache/kafka: after the prefix, _ stands for a dot,
// __ for an underscore and ___ for a dash.
//
//   KAFKA_LOG_RETENTION_HOURS   log.retention.hours
//   OTTLA_LOG_LEVEL             ottla.log.level
//   OTTLA_NODE_ID               node.id, because there is no ottla.node.id
//   CLUSTER_ID                  ottla.cluster.id
//
// The scripts of that image read further variables, which name the files for TLS and SASL.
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

// A setting that the scripts of Kafka's image derive from a variable. Its value may be a reference (references.h).
struct DerivedSetting {
  std::string_view name;
  std::string value;
};
// For KAFKA_SSL_KEYSTORE_FILENAME and its relatives, and for a KAFKA_OPTS that names a JAAS file. Otherwise nothing.
std::optional<DerivedSetting> derive_setting(std::string_view variable, std::string_view value);

struct UnknownVariable {
  std::string text;                // for the user, with the name that was probably meant
  bool concerns_security = false;  // then the node must not start without it
};
UnknownVariable explain_unknown_variable(std::string_view variable, std::string_view setting);

}  // namespace ottla
