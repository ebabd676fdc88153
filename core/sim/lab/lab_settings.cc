#include "core/sim/lab/lab_settings.h"

#include <algorithm>
#include <utility>

#include "core/foundation/model/settings.h"

namespace ottla::sim {

namespace {

// The settings that have an effect in a simulation, by the part of a client that reads them.
constexpr std::string_view kNetworkSettings[] = {
    "bootstrap.servers",    "connections.max.idle.ms",  "metadata.max.age.ms",
    "reconnect.backoff.ms", "reconnect.backoff.max.ms", "request.timeout.ms",
    "retry.backoff.ms",     "retry.backoff.max.ms",     "socket.connection.setup.timeout.ms"};
constexpr std::string_view kBatchSettings[] = {"acks",
                                               "batch.size",
                                               "buffer.memory",
                                               "compression.type",
                                               "compression.gzip.level",
                                               "compression.lz4.level",
                                               "compression.zstd.level",
                                               "delivery.timeout.ms",
                                               "enable.idempotence",
                                               "linger.ms",
                                               "max.in.flight.requests.per.connection",
                                               "max.request.size",
                                               "retries"};
// A worker chooses its partitions itself, and waits for its records before it writes more.
constexpr std::string_view kSendSettings[] = {"max.block.ms", "partitioner.class", "partitioner.ignore.keys"};
constexpr std::string_view kMemberSettings[] = {
    "auto.offset.reset",     "client.rack",      "fetch.max.bytes",
    "fetch.max.wait.ms",     "fetch.min.bytes",  "group.id",
    "group.instance.id",     "group.protocol",   "group.remote.assignor",
    "heartbeat.interval.ms", "isolation.level",  "max.partition.fetch.bytes",
    "max.poll.interval.ms",  "max.poll.records", "partition.assignment.strategy",
    "session.timeout.ms"};
// A worker commits by hand.
constexpr std::string_view kAutoCommitSettings[] = {"auto.commit.interval.ms", "enable.auto.commit"};

// Names that people try, and that look nothing like the right ones.
constexpr std::pair<std::string_view, std::string_view> kLikelyNames[] = {
    {"batch", "max.poll.records"},        {"commit.ms", "auto.commit.interval.ms"},
    {"exactly.once", "commit"},           {"group", "group.id"},
    {"idempotent", "enable.idempotence"}, {"poll.ms", "max.poll.interval.ms"},
    {"protocol", "group.protocol"},       {"rack", "client.rack"},
    {"transactional.id", "commit"}};

std::vector<std::string> effective_settings(ClientKind kind) {
  std::vector<std::string> names;
  const auto add = [&](const auto& list) {
    for (const std::string_view name : list) names.emplace_back(name);
  };
  add(kNetworkSettings);
  if (kind != ClientKind::consumer) add(kBatchSettings);
  if (kind != ClientKind::producer) add(kMemberSettings);
  if (kind == ClientKind::producer) add(kSendSettings);
  if (kind == ClientKind::consumer) add(kAutoCommitSettings);
  if (kind == ClientKind::worker) names.emplace_back("transaction.timeout.ms");
  return names;
}

// `names` are the step's own words, and its settings.
void reject_unknown_name(Step& step, const std::string& name, const std::vector<std::string>& names) {
  const std::string nearest = nearest_name(name, names);
  step.reject("there is no " + name + " here; " +
                  (nearest.empty() ? "it accepts Kafka's settings, and " + join_list(step.known_names())
                                   : "did you mean " + nearest + "?"),
              ErrorCode::unknown_setting);
}

void reject_client_setting(Step& step, ClientKind kind, const std::string& name, const std::string& value) {
  std::vector<std::string> names = step.known_names();
  for (std::string& setting : effective_settings(kind)) names.push_back(std::move(setting));
  std::string dotted = name;
  std::ranges::replace(dotted, '_', '.');
  for (const auto& [likely, right] : kLikelyNames) {
    if (dotted != likely || std::ranges::find(names, right) == names.end()) continue;
    return step.reject("there is no " + name + " here; did you mean " + std::string(right) + "?",
                       ErrorCode::unknown_setting);
  }
  const bool of_producers = find_setting(SettingScope::producer, name) != nullptr;
  const bool of_consumers = find_setting(SettingScope::consumer, name) != nullptr;
  std::string why;
  if (kind == ClientKind::producer && of_consumers && !of_producers) {
    why = " is a setting of consumers";
  } else if (kind == ClientKind::consumer && of_producers && !of_consumers) {
    why = " is a setting of producers";
  } else if (of_producers || of_consumers) {
    why = " has no effect on a simulated " + step.command();
  } else if (find_setting(SettingScope::topic, name) != nullptr) {
    why = " is a setting of topics";
  } else if (find_setting(SettingScope::node, name) != nullptr) {
    why = " is a setting of nodes, which the simulation takes when it is created";
  }
  if (!why.empty()) return step.reject(name + why, ErrorCode::unsupported_setting);
  // ClientSettings knows librdkafka's names.
  const auto refused = ClientSettings().set(name, value);
  if (!refused.ok() && name.contains('.') && nearest_name(name, names).empty())
    return step.reject(refused.error().text, refused.error().code);
  reject_unknown_name(step, name, names);
}

std::string address_text(const ClientEndpoint& address) { return address.host + ":" + std::to_string(address.port); }

void check_bootstrap(Step& step, const ClientSettings& settings, const std::vector<std::string>& addresses) {
  const Client::Options options = settings.client();
  for (const ClientEndpoint& server : options.network.bootstrap) {
    const std::string address = address_text(server);
    if (std::ranges::find(addresses, address) != addresses.end()) continue;
    step.reject("no node has the address " + address + "; the first node has " + addresses.front(),
                ErrorCode::bad_setting);
  }
}

}  // namespace

ClientSettings read_client_settings(Step& step, LabWorld& world, ClientKind kind) {
  std::vector<std::string> addresses;
  std::string servers;
  for (const ClientEndpoint& address : world.world().addresses()) {
    servers += servers.empty() ? "" : ",";
    servers += addresses.emplace_back(address_text(address));
  }
  std::map<std::string, std::string> given = step.rest();
  given.try_emplace("bootstrap.servers", servers);

  const std::vector<std::string> effective = effective_settings(kind);
  ClientSettings settings;
  for (const auto& [name, value] : given) {
    if (std::ranges::find(effective, name) == effective.end()) {
      reject_client_setting(step, kind, name, value);
    } else if (const auto done = settings.set(name, value); !done.ok()) {
      step.reject(done.error().text, done.error().code);
    }
  }
  if (step.has_error()) return settings;
  if (const auto checked = settings.check(); !checked.ok()) {
    step.reject(checked.error().text, checked.error().code);
    return settings;
  }
  check_bootstrap(step, settings, addresses);
  if (settings.is_set("auto.commit.interval.ms") && !settings.group_consumer().auto_commit)
    step.reject("auto.commit.interval.ms has no effect with enable.auto.commit=false", ErrorCode::bad_setting);
  return settings;
}

std::map<std::string, std::string> read_topic_settings(Step& step) {
  std::vector<std::string> names = step.known_names();
  for (const Setting& setting : all_settings()) {
    if (setting.in(SettingScope::topic)) names.emplace_back(setting.name);
  }
  std::map<std::string, std::string> given = step.rest();
  for (const auto& [name, value] : given) {
    const Setting* setting = find_setting(SettingScope::topic, name);
    if (setting == nullptr) {
      reject_unknown_name(step, name, names);
    } else if (const std::string warning = setting_warning(*setting, name); !warning.empty()) {
      step.reject(warning, ErrorCode::unsupported_setting);
    }
  }
  return given;
}

}  // namespace ottla::sim
