#include "core/protocol/wire/secrets.h"

#include "core/foundation/model/settings.h"

namespace ottla::wire {

std::string_view setting_name_in(const Schema& schema, const void* structure) {
  return value_at<String>(schema.all().front().in(structure)).view();
}

bool is_public_setting(std::string_view name) {
  using enum SettingScope;
  for (const SettingScope scope : {node, topic, group, client_metrics}) {
    if (const Setting* setting = find_setting(scope, name)) return !setting->is_sensitive();
  }
  return false;
}

}  // namespace ottla::wire
