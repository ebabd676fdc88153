#include "core/broker/runtime/dynamic_settings.h"

#include <string>

#include "core/foundation/model/handles/topics.h"
#include "core/replication/replica/durability_policy.h"

namespace ottla {
namespace {

void warn_if_overridden(const SettingValues& node, std::string_view name, std::string_view value, LogSink& sink) {
  if (!is_cluster_wide_setting(name)) return;
  const auto own = node.values_from(ConfigSource::static_broker);
  const auto at = own.find(name);
  if (at == own.end() || at->second == value) return;
  sink.warn(
      "a setting of this node has no effect, because the cluster has one value for all nodes. To change that, alter "
      "the cluster-wide broker defaults",
      {{"setting", name}, {"here", at->second}, {"cluster", value}});
}

bool apply(SettingValues& node, const ConfigMap* wanted, ConfigSource source, LogSink& sink) {
  bool changed = false;
  const auto current = node.values_from(source);
  for (const auto& [name, value] : current) {
    if (wanted == nullptr || !wanted->contains(name)) changed |= node.unset(name, source);
  }
  if (wanted == nullptr) return changed;
  for (const auto& [name, value] : *wanted) {
    if (const auto before = current.find(name); before != current.end() && before->second == value) continue;
    const auto taken = node.set(name, value, source);
    if (taken.ok()) {
      changed = true;
      if (!current.contains(name)) warn_if_overridden(node, name, value, sink);
    } else {
      sink.warn("ignored a setting in the metadata log", {{"setting", name}, {"why", taken.error().text}});
    }
  }
  return changed;
}

}  // namespace

bool apply_broker_settings(SettingValues& node, const MetadataImage& image, BrokerId self, LogSink& sink) {
  const ConfigMap* of_all = image.configs(ConfigResource::Type::broker, {});
  const ConfigMap* of_self = image.configs(ConfigResource::Type::broker, std::to_string(self.value()));
  bool changed = apply(node, of_all, ConfigSource::dynamic_default_broker, sink);
  if (leaves_min_isr_unset(image)) {
    warn_if_overridden(node, settings::kMinInsyncReplicas.name, "not set", sink);
    changed |= node.unset(settings::kMinInsyncReplicas.name, ConfigSource::static_broker);
  }
  return apply(node, of_self, ConfigSource::dynamic_broker, sink) || changed;
}

}  // namespace ottla
