// DescribeConfigs, versions 0 to 4: settings of topics, of this broker, of all brokers, of groups and of client
// metrics.
//
// A broker describes only itself. An empty broker name stands for the dynamic defaults of all brokers. Each setting
// comes with its value and its source, and on request with its synonyms and its documentation. Sensitive settings have
// no value. A resource that is named twice is answered once.
//
// Some tools read a default replication factor and send it back in CreateTopics, or compare it with
// min.insync.replicas. So these defaults are described as they apply to this cluster. They depend on the registered
// brokers and not on the running ones, so a restart does not change them.
//
// A setting with a listener's prefix is listed if it is set. broker_loggers.h explains the loggers.
#include <map>
#include <span>
#include <vector>

#include "core/broker/api/broker_loggers.h"
#include "core/broker/api/cluster_view.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/api/request_steps.h"
#include "core/broker/runtime/internal_topics.h"
#include "core/foundation/base/parse_integer.h"
#include "core/foundation/model/handles/controller.h"
#include "core/foundation/model/handles/groups.h"
#include "core/foundation/model/handles/topics.h"
#include "core/foundation/model/handles/transactions.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/requests.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/messages/32_describe_configs.h"
#include "core/replication/controller/replica_placer.h"
#include "core/replication/replica/durability_policy.h"
#include "core/replication/replica/replication_rules.h"

namespace ottla::api::describe_configs {
namespace {

using Request = wire::DescribeConfigsRequest;
using Response = wire::DescribeConfigsResponse;

enum : int8_t { kTopic = 2, kBroker = 4, kBrokerLogger = 8, kClientMetrics = 16, kGroup = 32 };

struct ResourceKey {
  int8_t type = 0;
  wire::String name;
  const Request::Resource* request = nullptr;

  friend bool operator==(const ResourceKey& a, const ResourceKey& b) { return a.type == b.type && a.name == b.name; }
  friend auto operator<=>(const ResourceKey& a, const ResourceKey& b) {
    return a.type != b.type ? a.type <=> b.type : a.name <=> b.name;
  }
};

// Returns the default of a node's setting, lowered to what the cluster's size allows. Returns nullopt if the default
// does not depend on the cluster's size.
std::optional<int64_t> fitted_default(const BrokerState& state, std::string_view name) {
  const SettingValues& node = *state.settings;
  const MetadataImage& image = *state.image;
  const auto default_up_to = [&](std::string_view setting, int64_t most) {
    const SettingValues defaults(SettingScope::node, node.profile());
    return std::min(defaults.get(settings::IntegerSetting{SettingScope::node, setting}), std::max<int64_t>(most, 1));
  };
  const auto is_drained = [&](BrokerId id) { return is_cordoned(image, id); };
  const std::string_view factor_name = settings::kDefaultReplicationFactor.name;
  if (name == factor_name) return default_up_to(name, usable_machine_count(image, is_drained));
  if (name == settings::kMinInsyncReplicas.name) {
    // The result is the minimum ISR of a topic with the default replication factor. An explicitly configured factor may
    // put several replicas on one machine, so it is capped by the number of brokers.
    const int64_t broker_count = std::ranges::count_if(image.brokers(), [&](const auto& each) {
      return !each.second->directories.empty() && !is_drained(each.first);
    });
    const int64_t factor = node.source(factor_name) == ConfigSource::default_config
                               ? default_up_to(factor_name, usable_machine_count(image, is_drained))
                               : std::min(node.get(settings::kDefaultReplicationFactor), broker_count);
    return default_up_to(name, static_cast<int64_t>(effective_min_isr(kUnsetMinIsr, static_cast<size_t>(factor), 0)));
  }
  if (name == settings::kTransactionStateLogMinIsr.name) {
    return default_up_to(
        name, std::min(node.get(settings::kTransactionStateLogReplicationFactor), internal_topic_replicas_max(state)));
  }
  if (name == settings::kOffsetsTopicReplicationFactor.name ||
      name == settings::kTransactionStateLogReplicationFactor.name ||
      name == "share.coordinator.state.topic.replication.factor" || name == "share.coordinator.state.topic.min.isr")
    return default_up_to(name, internal_topic_replicas_max(state));
  return std::nullopt;
}

class ConfigDescriber {
 public:
  ConfigDescriber(Services& services, RequestContext& context, const Request& request)
      : services_(services), auth_(services, context), arena_(context.arena()), request_(request) {}

  void describe(const Request::Resource& resource, Response::Resource& result) {
    result.resource_type = resource.resource_type;
    result.resource_name = resource.resource_name;
    result.error_message = wire::null;
    const ErrorCode error = authorize(resource);
    if (error != ErrorCode::none) return refuse(result, error, error_info(error).description);
    switch (resource.resource_type) {
      case kTopic: return describe_topic(resource, result);
      case kBroker: return describe_broker(resource, result);
      case kGroup: return describe_group(resource, result);
      case kClientMetrics: return describe_client_metrics(resource, result);
      case kBrokerLogger: return describe_loggers(resource, result);
      default: return refuse(result, ErrorCode::invalid_request, "Unknown resource type.");
    }
  }

  static void refuse(Response::Resource& result, ErrorCode error, wire::Nullable<wire::String> why) {
    result.error_code = static_cast<int16_t>(error);
    result.error_message = why;
  }

 private:
  [[nodiscard]] ErrorCode authorize(const Request::Resource& resource) const {
    constexpr AclOperation kDescribe = AclOperation::describe_configs;
    const std::string_view name = resource.resource_name.view();
    switch (resource.resource_type) {
      case kTopic: return auth_.topic(kDescribe, name) ? ErrorCode::none : ErrorCode::topic_authorization_failed;
      case kGroup: return auth_.group(kDescribe, name) ? ErrorCode::none : ErrorCode::group_authorization_failed;
      default: return auth_.cluster(kDescribe) ? ErrorCode::none : ErrorCode::cluster_authorization_failed;
    }
  }

  // Selects the settings that a DescribeConfigs request asks for.
  class Filter {
   public:
    Filter(const Request::Resource& resource, SettingScope scope, wire::Arena& arena)
        : scope_(scope), keys_(resource.configuration_keys.or_empty()) {
      if (keys_.empty()) return;
      wanted_ = arena.array<bool>(all_settings().size());
      for (const wire::String key : keys_) {
        if (const Setting* setting = find_setting(scope, key)) wanted_[place(*setting)] = true;
      }
    }
    [[nodiscard]] bool takes(const Setting& setting) const {
      return setting.in(scope_) && (wanted_.empty() || wanted_[place(setting)]);
    }
    [[nodiscard]] bool takes(const std::string& name) const {
      return keys_.empty() || std::ranges::count(keys_, wire::String(std::string_view(name))) > 0;
    }

   private:
    static size_t place(const Setting& setting) { return static_cast<size_t>(&setting - all_settings().data()); }
    SettingScope scope_;
    wire::Array<wire::String> keys_;
    std::span<bool> wanted_;
  };

  void describe_topic(const Request::Resource& resource, Response::Resource& result) {
    if (const auto fault = validate_topic_name(resource.resource_name)) {
      return refuse(result, ErrorCode::invalid_topic_exception,
                    join("Topic name is invalid: it ", topic_name_error_message(*fault)));
    }
    const TopicImage* topic = auth_.find_topic(AclOperation::describe_configs, resource.resource_name.view()).image;
    if (topic == nullptr) return refuse(result, ErrorCode::unknown_topic_or_partition, wire::null);
    describe_all(services_.topic_settings(*topic), SettingScope::topic, resource, result, topic);
  }

  void describe_broker(const Request::Resource& resource, Response::Resource& result) {
    const std::string_view name = resource.resource_name;
    if (name.empty()) return describe_broker_defaults(resource, result);
    if (names_this_broker(name, result)) describe_all(*services_.settings, SettingScope::node, resource, result);
  }

  void describe_loggers(const Request::Resource& resource, Response::Resource& result) {
    if (!names_this_broker(resource.resource_name, result)) return;
    const auto keys = resource.configuration_keys.or_empty();
    if (!keys.empty() && std::ranges::count(keys, wire::String(broker_loggers::kRoot)) == 0) return;
    const auto configs = arena_.array<Response::Config>(1);
    configs[0].name = broker_loggers::kRoot;
    configs[0].value = broker_loggers::kLevelNames[static_cast<size_t>(services_.limit_monitor.level())];
    configs[0].config_source = broker_loggers::kConfigSource;
    configs[0].documentation = wire::null;
    result.configs = configs;
  }

  // Returns whether `name` is this broker's id. If not, sets the error in `result`.
  bool names_this_broker(std::string_view name, Response::Resource& result) {
    const auto id = parse_integer<int32_t>(name);
    if (!id) {
      refuse(result, ErrorCode::invalid_request, join("A broker id must be a number, not ", name));
    } else if (*id != services_.self.value()) {
      refuse(result, ErrorCode::invalid_request,
             join("A broker can describe only itself; this one is ", std::to_string(services_.self.value())));
    }
    return result.error_code == 0;
  }

  void describe_group(const Request::Resource& resource, Response::Resource& result) {
    if (resource.resource_name.empty()) return refuse(result, ErrorCode::invalid_request, "The group has no name.");
    describe_stored(ConfigResource::Type::group, SettingScope::group, ConfigSource::dynamic_group, resource, result);
  }

  void describe_client_metrics(const Request::Resource& resource, Response::Resource& result) {
    if (resource.resource_name.empty())
      return refuse(result, ErrorCode::invalid_request, "The subscription has no name.");
    describe_stored(ConfigResource::Type::client_metrics, SettingScope::client_metrics,
                    ConfigSource::dynamic_client_metrics, resource, result);
  }

  void describe_stored(ConfigResource::Type type, SettingScope scope, ConfigSource source,
                       const Request::Resource& resource, Response::Resource& result) {
    SettingValues values(scope, services_.settings->profile(), services_.settings);
    if (const ConfigMap* set = services_.image->configs(type, resource.resource_name)) {
      // Settings that this release does not know or accept are left out.
      for (const auto& [name, value] : *set) (void)values.set(name, value, source).ok();
    }
    describe_all(values, scope, resource, result);
  }

  void describe_all(const SettingValues& values, SettingScope scope, const Request::Resource& resource,
                    Response::Resource& result, const TopicImage* topic = nullptr) {
    const Filter filter(resource, scope, arena_);
    const ListenerValues of_listeners =
        scope == SettingScope::node ? listener_values(values, filter) : ListenerValues();
    size_t count = of_listeners.size();
    for (const Setting& setting : all_settings()) count += filter.takes(setting) ? 1 : 0;
    const auto configs = arena_.array<Response::Config>(count);
    count = 0;
    for (const Setting& setting : all_settings()) {
      if (!filter.takes(setting)) continue;
      SettingDescription description =
          topic != nullptr ? describe_topic_setting(values, setting, *topic) : values.describe(setting);
      const std::optional<std::string> fitted = default_of(setting, scope, topic);
      if (fitted && values.source(setting.name) == ConfigSource::default_config) description.value = fitted;
      if (setting.is_internal && description.source == ConfigSource::default_config) continue;
      Response::Config& config = configs[count++];
      fill_config(setting, description.value, description.source, config);
      config.read_only = description.read_only;
      if (!request_.include_synonyms) continue;
      std::vector<SettingSynonym> synonyms = values.synonyms(setting);
      if (fitted) synonyms.back().value = fitted;
      fill_synonyms(setting, synonyms, config);
    }
    for (const auto& [name, own] : of_listeners) {
      const Setting& setting = *parse_setting_name(scope, name).value().setting;
      Response::Config& config = configs[count++];
      fill_config(setting, own.front().value, own.front().source, config);
      config.name = arena_.copy(name);
      config.read_only = values.describe(setting).read_only;
      if (!request_.include_synonyms) continue;
      std::vector<SettingSynonym> synonyms = values.synonyms(setting);
      synonyms.insert(synonyms.begin(), own.begin(), own.end());
      fill_synonyms(setting, synonyms, config);
    }
    result.configs = configs.first(count);
  }

  // Returns the value that would apply if the setting were not set anywhere. Returns nullopt if that is always the
  // default from the table of settings.
  [[nodiscard]] std::optional<std::string> default_of(const Setting& setting, SettingScope scope,
                                                      const TopicImage* topic) const {
    if (topic != nullptr && setting.name == settings::kMinInsyncReplicas.name)
      return describe_topic_setting(SettingValues(scope, services_.settings->profile()), setting, *topic).value;
    const auto fitted = scope == SettingScope::node ? fitted_default(services_, setting.name) : std::nullopt;
    return fitted ? std::optional(std::to_string(*fitted)) : std::nullopt;
  }

  // This maps each listener-prefixed setting to its values from all sources, with the effective value first.
  using ListenerValues = std::map<std::string, std::vector<SettingSynonym>>;
  static ListenerValues listener_values(const SettingValues& node, const Filter& filter) {
    ListenerValues found;
    for (const ConfigSource source :
         {ConfigSource::dynamic_broker, ConfigSource::dynamic_default_broker, ConfigSource::static_broker}) {
      for (const auto& [name, value] : node.values_from(source)) {
        if (find_setting(SettingScope::node, name) != nullptr || !filter.takes(name)) continue;
        found[name].push_back({name, value, source});
      }
    }
    return found;
  }

  // Lists only the values that were set for all brokers.
  void describe_broker_defaults(const Request::Resource& resource, Response::Resource& result) {
    constexpr SettingScope kScope = SettingScope::node;
    const ConfigMap* set = services_.image->configs(ConfigResource::Type::broker, {});
    if (set == nullptr) return;
    const Filter filter(resource, kScope, arena_);
    const auto configs = arena_.array<Response::Config>(set->size());
    size_t count = 0;
    for (const auto& [name, value] : *set) {
      const auto parsed = parse_setting_name(kScope, name);
      if (!parsed.ok() || !filter.takes(name)) continue;
      const Setting& setting = *parsed.value().setting;
      Response::Config& config = configs[count++];
      fill_config(setting, value, ConfigSource::dynamic_default_broker, config);
      config.name = arena_.copy(name);
      if (request_.include_synonyms)
        fill_synonyms(setting, {{name, value, ConfigSource::dynamic_default_broker}}, config);
    }
    result.configs = configs.first(count);
  }

  void fill_config(const Setting& setting, const std::optional<std::string>& value, ConfigSource source,
                   Response::Config& config) {
    config.name = setting.name;
    config.value = shown(setting, value);
    config.is_default = source == ConfigSource::default_config;
    config.config_source = static_cast<int8_t>(source);
    config.is_sensitive = setting.is_sensitive();
    config.config_type = static_cast<int8_t>(setting.type);
    config.documentation = wire::null;
    if (request_.include_documentation) {
      config.documentation = setting.support_reason.empty()
                                 ? wire::String(setting.description)
                                 : join(setting.description, " Here: ", setting.support_reason);
    }
  }

  void fill_synonyms(const Setting& setting, const std::vector<SettingSynonym>& found, Response::Config& config) {
    const auto synonyms = arena_.array<Response::Synonym>(found.size());
    for (size_t i = 0; i < synonyms.size(); ++i) {
      synonyms[i] = {arena_.copy(found[i].name), shown(setting, found[i].value), static_cast<int8_t>(found[i].source)};
    }
    config.synonyms = synonyms;
  }

  // Hides sensitive values, and the parts of a URL that may hold a secret: the query and the user info before the host.
  wire::Nullable<wire::String> shown(const Setting& setting, const std::optional<std::string>& value) {
    if (!value || setting.is_sensitive()) return wire::null;
    if (!setting.name.ends_with(".url")) return arena_.copy(*value);
    std::string url = *value;
    if (const size_t query = url.find_first_of("?#"); query != url.npos) url.replace(query + 1, url.npos, "[hidden]");
    const size_t scheme_end = url.find("://");
    if (const size_t at = url.rfind('@'); at != url.npos && scheme_end < at)
      url.replace(scheme_end + 3, at - scheme_end - 3, "[hidden]");
    return arena_.copy(url);
  }
  wire::String join(std::string_view a, std::string_view b, std::string_view c = {}) {
    std::string text(a);
    return arena_.copy(text.append(b).append(c));
  }

  Services& services_;
  RequestAuthorizer auth_;
  wire::Arena& arena_;
  const Request& request_;
};

// Describes one resource in each step.
class ConfigListing {
 public:
  ConfigListing(Services& services, RequestContextPtr context, const Request& request)
      : services_(services), context_(std::move(context)), request_(request) {
    resources_ = context_->arena().array<ResourceKey>(request.resources.size());
    for (size_t i = 0; i < resources_.size(); ++i) {
      const Request::Resource& resource = request.resources[i];
      resources_[i] = {resource.resource_type, resource.resource_name, &resource};
    }
    resources_ = distinct(resources_, context_->arena());
    results_ = context_->arena().array<Response::Resource>(resources_.size());
  }

  [[nodiscard]] bool done() const { return next_ == resources_.size(); }
  [[nodiscard]] bool abandoned() const { return !context_->open(); }

  int64_t step() {
    const ResourceKey& resource = resources_[next_];
    Response::Resource& result = results_[next_];
    if (++next_ > limits::kConfigResourcesDescribedMax || other_count_ > limits::kOtherConfigsDescribedMax) {
      if (!std::exchange(has_refused_, true))
        report_limit(*services_.sink, Limit::described_configs, context_->account_name());
      result.resource_type = resource.type;
      result.resource_name = resource.name;
      ConfigDescriber::refuse(result, ErrorCode::invalid_request, "Too many resources in one request.");
      return 1;
    }
    ConfigDescriber(services_, *context_, request_).describe(*resource.request, result);
    if (resource.type != kTopic) other_count_ += result.configs.size();
    return 2 + static_cast<int64_t>(result.configs.size());
  }

  void finish(bool) {
    Response response;
    response.results = results_;
    context_->respond(response);
  }

 private:
  Services& services_;
  RequestContextPtr context_;
  const Request& request_;
  std::span<ResourceKey> resources_;
  std::span<Response::Resource> results_;
  size_t next_ = 0;
  // This counts the described settings of resources other than topics. They are limited separately, because a client
  // can invent any number of names for such resources.
  size_t other_count_ = 0;
  bool has_refused_ = false;
};

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DescribeConfigsRequest& request) {
  DelayedSteps<ConfigListing>::run(services, {services, std::move(context), request});
}

}  // namespace ottla::api::describe_configs
