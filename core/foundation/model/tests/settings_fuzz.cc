// Loads any bytes as a settings file, as the start of a node does. Refused values must not get in, and all values that
// did get in must be describable.
#include <cstddef>
#include <cstdint>

#include "core/foundation/base/assert.h"
#include "core/foundation/model/properties.h"
#include "core/foundation/model/settings_load.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ottla;
  const auto properties = parse_properties({reinterpret_cast<const char*>(data), size});
  if (!properties) return 0;
  SettingValues values(SettingScope::node, SettingProfile::node);
  const SettingReport report = load_settings(values, *properties);
  OTTLA_ASSERT(report.errors.size() + report.warnings.size() <= properties->size());
  (void)check_node_settings(values);
  for (const Property& property : *properties) {
    const Setting* setting = find_setting(SettingScope::node, property.name);
    if (setting == nullptr) continue;
    const SettingDescription description = values.describe(*setting);
    (void)values.synonyms(*setting);
    if (description.source == ConfigSource::default_config || !description.value) continue;
    OTTLA_ASSERT(check_setting(*setting, setting->name, *description.value).ok(), property.name);
  }
  return 0;
}
