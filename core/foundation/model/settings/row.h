// The words in which the rows of settings/*.inc are written. Only settings/table.cc includes this.
//
//   node("max.connections", int32, kUnlimited, "Maximum number of client connections.").at_least(0).cluster_wide(),
//
// A row starts with its scope, name, type, Kafka's default and meaning. The calls after it say where it differs from a
// supported setting that has Kafka's default, takes any value of its type and changes by a restart.
#pragma once

#include "core/foundation/model/settings.h"
#include "core/foundation/model/settings/rules.h"

namespace ottla::setting_rows {

// --- Reasons that many rows share

inline constexpr std::string_view kOneLoop =
    "requests run to completion on one event loop; there is no pool of threads or queue between threads to size";
inline constexpr std::string_view kNoPurgatory =
    "parked requests are released when they complete; there is nothing to purge";
inline constexpr std::string_view kNoJava = "it names a Java class, and Ottla does not run Java";
inline constexpr std::string_view kNoReporters =
    "metrics are served by the node itself; there are no reporters to load";
inline constexpr std::string_view kNoTelemetry = "the node does not ask clients for their metrics";
inline constexpr std::string_view kBuiltInTiers =
    "tiered storage is built in and loads no Java classes; set ottla.remote.url to a bucket";
inline constexpr std::string_view kRemoteCache =
    "the index of a remote log is cached in memory, within ottla.memory.budget.bytes";
inline constexpr std::string_view kRemoteMetadata = "the metadata log has the state of remote logs";
inline constexpr std::string_view kRemoteRate = "the rate is limited by a token bucket that holds one second";
inline constexpr std::string_view kNoShareCoordinator = "the group coordinator keeps the state of share groups";
inline constexpr std::string_view kShareAssignment = "share group assignments are computed instantly by a formula";
inline constexpr std::string_view kAssignsAtOnce =
    "a new assignment is computed during the heartbeat that makes it necessary";
inline constexpr std::string_view kNoWarmupTasks = "tasks move immediately; there are no warm-up tasks";
inline constexpr std::string_view kOneTaskAssignor = "the sticky task assignor is the only one, and it reads no tags";
inline constexpr std::string_view kTwoCopies =
    "acks=all then means two copies. Unless this is set, a partition with fewer than three replicas needs only one";

// Ottla's client.
inline constexpr std::string_view kKeepsBootstrap =
    "the client always tries the bootstrap servers together with the brokers that it knows";
inline constexpr std::string_view kNoClusterCheck = "the client does not tell brokers which cluster it expects";
inline constexpr std::string_view kSystemBuffers = "the system grows the buffer as needed";
inline constexpr std::string_view kNoMetricsPush = "the client sends no metrics to the cluster";
inline constexpr std::string_view kGrowingBatches = "a batch always allocates memory as it grows";
inline constexpr std::string_view kRandomPartitions = "records without a key go to any partition that has a leader";
inline constexpr std::string_view kOwnSerdes =
    "records are bytes or UTF-8 text; the program converts other types, in Python with topic(name, value=...)";
inline constexpr std::string_view kPlainSerializers =
    "org.apache.kafka.common.serialization.ByteArraySerializer "
    "org.apache.kafka.common.serialization.StringSerializer";
inline constexpr std::string_view kPlainDeserializers =
    "org.apache.kafka.common.serialization.ByteArrayDeserializer "
    "org.apache.kafka.common.serialization.StringDeserializer";
inline constexpr std::string_view kConsumersCreateNothing = "a consumer never creates a topic, so create it first";
inline constexpr std::string_view kExactJobLimit = "a worker always has an exact job limit";
inline constexpr std::string_view kStoreFormats =
    "the file shows whether it is PEM or PKCS12, and may be either with JKS";

// Parts that will be built.
inline constexpr std::string_view kOneNode = "the nodes of a cluster do not use it yet";
inline constexpr std::string_view kNoClient = "Ottla's client does not use it yet";

// Only a part of security is built. A node refuses the settings of the other parts.
inline constexpr std::string_view kNoSasl =
    "this part of SASL is not implemented yet; the value would suggest an authentication that never happens";
inline constexpr std::string_view kNoSaslToTune = "this part of SASL is not implemented yet";
inline constexpr std::string_view kNoTokenRequests =
    "a node requests no tokens; nodes authenticate each other by certificates";
inline constexpr std::string_view kAnyNewCertificate = "a node takes any new certificate from its key store";
// check_node_settings() accepts such a setting only with ottla.insecure.listeners.
inline constexpr std::string_view kNoProtocolBetweenNodes =
    "the nodes do not authenticate each other or encrypt their links, except in a secure cluster (`ottla node "
    "--secure`), where they use certificates";
inline constexpr std::string_view kNoTokens = "delegation tokens are not implemented; nothing would check them";

struct Row : Setting {
  constexpr Row at_least(int64_t n) const { return between(n, maximum); }
  constexpr Row between(int64_t low, int64_t high) const {
    Row r = *this;
    r.minimum = low, r.maximum = high;
    return r;
  }
  constexpr Row between_reals(double low, double high) const {
    Row r = *this;
    r.lowest = low, r.highest = high;
    return r;
  }
  constexpr Row one_of(std::string_view list_of) const {
    Row r = *this;
    r.words = list_of;
    return r;
  }
  constexpr Row one_of_ignore_case(std::string_view list_of) const {
    Row r = one_of(list_of);
    r.ignore_case = true;
    return r;
  }
  constexpr Row follows(const SettingValidator& text_rule) const {
    Row r = *this;
    r.rule = &text_rule;
    return r;
  }

  // The kinds of support (settings.h). Each reason completes a sentence: "num.io.threads has no effect: <reason>".
  constexpr Row not_yet(std::string_view why) const { return not_supported(SettingSupport::not_yet, why); }
  constexpr Row no_effect(std::string_view why) const { return not_supported(SettingSupport::no_effect, why); }
  constexpr Row refused(std::string_view why) const { return not_supported(SettingSupport::refused, why); }
  constexpr Row built() const {
    Row r = *this;
    r.support = SettingSupport::supported, r.support_reason = {};
    return r;
  }
  constexpr Row not_supported(SettingSupport kind, std::string_view why) const {
    Row r = *this;
    r.support = kind, r.support_reason = why;
    return r;
  }
  // Takes only some of the legal words and refuses the others.
  constexpr Row only(std::string_view these, std::string_view why) const {
    Row r = *this;
    r.allowed = these, r.allowed_reason = why;
    return r;
  }

  // A setting that nothing reads. The values that describe what happens anyway pass, and all others are refused.
  constexpr Row fixed(std::string_view these, std::string_view why) const {
    Row r = refused(why).only(these, why);
    r.ignore_case = true;
    return r;
  }

  // Defaults that differ from Kafka's, with the reason: for nodes and embedded clusters, or for one of the two.
  constexpr Row ours(SettingDefault text, std::string_view why) const { return ours(text, text, why); }
  constexpr Row ours(SettingDefault a_node, SettingDefault an_embedded_cluster, std::string_view why) const {
    return on_node(a_node, why).embedded(an_embedded_cluster, why);
  }
  constexpr Row on_node(SettingDefault text, std::string_view why) const {
    Row r = *this;
    r.node_default = text, r.default_reason = why;
    return r;
  }
  constexpr Row embedded(SettingDefault text, std::string_view why) const {
    Row r = *this;
    r.embedded_default = text, r.default_reason = why;
    return r;
  }

  constexpr Row per_broker() const { return changed_by(SettingMutability::per_broker); }
  constexpr Row cluster_wide() const { return changed_by(SettingMutability::cluster_wide); }
  constexpr Row changed_by(SettingMutability change) const {
    Row r = *this;
    r.mutability = change;
    return r;
  }
  constexpr Row falls_back_to(std::string_view names) const {
    Row r = *this;
    r.fallbacks = names;
    return r;
  }
  // Node settings that hold the lowest and the highest value; "" where there is no such limit.
  constexpr Row limited_by(std::string_view lowest_allowed, std::string_view highest_allowed) const {
    Row r = *this;
    r.lower_limit = lowest_allowed, r.upper_limit = highest_allowed;
    return r;
  }
  constexpr Row clamped() const {
    Row r = *this;
    r.is_clamped = true;
    return r;
  }
  constexpr Row any_listener() const {
    Row r = *this;
    r.per_listener = true;
    return r;
  }
  constexpr Row internal() const {
    Row r = *this;
    r.is_internal = true;
    return r;
  }
};

constexpr uint8_t bit(SettingScope scope) { return static_cast<uint8_t>(1U << static_cast<unsigned>(scope)); }

constexpr Row row(uint8_t scopes, std::string_view name, SettingType type, SettingDefault value,
                  std::string_view description) {
  Row made{{name, scopes, type, value, value, value, description, {}}};
  // The range of an int or a short is a bound like any other.
  if (type == SettingType::int32) made = made.between(INT32_MIN, INT32_MAX);
  if (type == SettingType::int16) made = made.between(INT16_MIN, INT16_MAX);
  return made;
}

// The first word of a row: its scopes. Settings of topics, groups and other resources can change at any time.
constexpr Row node(std::string_view name, SettingType type, SettingDefault value, std::string_view description) {
  return row(bit(SettingScope::node), name, type, value, description);
}
constexpr Row topic(std::string_view name, SettingType type, SettingDefault value, std::string_view description) {
  return row(bit(SettingScope::topic), name, type, value, description).changed_by(SettingMutability::per_resource);
}
constexpr Row group(std::string_view name, SettingType type, SettingDefault value, std::string_view description) {
  return row(bit(SettingScope::group), name, type, value, description).changed_by(SettingMutability::per_resource);
}
constexpr Row client_metrics(std::string_view name, SettingType type, SettingDefault value,
                             std::string_view description) {
  return row(bit(SettingScope::client_metrics), name, type, value, description)
      .changed_by(SettingMutability::per_resource)
      .no_effect(kNoTelemetry);
}
constexpr Row quota(std::string_view name, SettingType type, SettingDefault value, std::string_view description) {
  return row(bit(SettingScope::quota), name, type, value, description).changed_by(SettingMutability::per_resource);
}
// Clients. Those settings that our client reads are marked as built(). It refuses all others (client_settings.h).
constexpr Row client_row(uint8_t scopes, std::string_view name, SettingType type, SettingDefault value,
                         std::string_view description) {
  return row(scopes, name, type, value, description).not_yet(kNoClient);
}
constexpr Row producer(std::string_view name, SettingType type, SettingDefault value, std::string_view description) {
  return client_row(bit(SettingScope::producer), name, type, value, description);
}
constexpr Row consumer(std::string_view name, SettingType type, SettingDefault value, std::string_view description) {
  return client_row(bit(SettingScope::consumer), name, type, value, description);
}
constexpr Row admin(std::string_view name, SettingType type, SettingDefault value, std::string_view description) {
  return client_row(bit(SettingScope::admin), name, type, value, description);
}
constexpr Row producer_and_consumer(std::string_view name, SettingType type, SettingDefault value,
                                    std::string_view description) {
  return client_row(bit(SettingScope::producer) | bit(SettingScope::consumer), name, type, value, description);
}
constexpr Row producer_and_admin(std::string_view name, SettingType type, SettingDefault value,
                                 std::string_view description) {
  return client_row(bit(SettingScope::producer) | bit(SettingScope::admin), name, type, value, description);
}
constexpr Row consumer_and_admin(std::string_view name, SettingType type, SettingDefault value,
                                 std::string_view description) {
  return client_row(bit(SettingScope::consumer) | bit(SettingScope::admin), name, type, value, description);
}
inline constexpr uint8_t kClients =
    bit(SettingScope::producer) | bit(SettingScope::consumer) | bit(SettingScope::admin);
constexpr Row clients(std::string_view name, SettingType type, SettingDefault value, std::string_view description) {
  return client_row(kClients, name, type, value, description);
}
constexpr Row everywhere(std::string_view name, SettingType type, SettingDefault value, std::string_view description) {
  return row(kClients | bit(SettingScope::node), name, type, value, description);
}

inline constexpr SettingDefault kRequired = SettingDefault::must_be_set();
inline constexpr const char* kNever = "9223372036854775807";  // how Kafka writes "never" and "no limit"
inline constexpr const char* kUnlimited = "2147483647";
using enum SettingType;

}  // namespace ottla::setting_rows
