#include "cluster/server/node/config/references.h"

#include <algorithm>
#include <cstdlib>

#include "core/foundation/model/limits/properties.h"
#include "core/foundation/model/properties.h"
#include "core/foundation/model/settings.h"
#include "core/foundation/os/named_file.h"

namespace ottla {
namespace {

Result<std::string, std::string> read_file_reference(const std::string& target) {
  const size_t colon = target.find(':');
  OTTLA_TRY(std::string text, read_user_file(target.substr(0, colon), limits::kPropertiesSizeMax));
  if (colon == std::string::npos) return text.erase(text.find_last_not_of("\r\n") + 1);
  const auto properties = parse_properties(text);
  if (!properties.ok()) return Failure("line " + std::to_string(properties.error().line) + " of the file is malformed");
  const auto last = std::find_if(properties->rbegin(), properties->rend(),
                                 [&](const Property& property) { return property.name == target.substr(colon + 1); });
  if (last == properties->rend()) return Failure(std::string("the file has no such key"));
  return last->value;
}

Result<std::string, std::string> read_variable_reference(const std::string& name) {
  const char* value = std::getenv(name.c_str());
  if (value == nullptr) return Failure(std::string("there is no such environment variable"));
  return std::string(value);
}

}  // namespace

Result<std::string, std::string> resolve_references(std::string_view value, std::set<std::string>* variables) {
  std::string resolved;
  while (true) {
    const size_t begin = std::min(value.find("${env:"), value.find("${file:"));
    if (begin == std::string_view::npos) return resolved.append(value);
    if (begin > 0 && value[begin - 1] == '$') {
      resolved.append(value.substr(0, begin)).append("{");
      value.remove_prefix(begin + 2);
      continue;
    }
    resolved.append(value.substr(0, begin));
    value.remove_prefix(begin);
    const size_t colon = value.find(':');
    const size_t end = value.find('}');
    if (end == std::string_view::npos)
      return Failure(std::string(value.substr(0, colon + 1)) + " is missing its closing }");
    const std::string target(value.substr(colon + 1, end - colon - 1));
    const bool is_variable = value.starts_with("${env:");
    const auto text = is_variable ? read_variable_reference(target) : read_file_reference(target);
    if (!text.ok()) return Failure(std::string(value.substr(0, end + 1)) + ": " + text.error());
    if (is_variable && variables != nullptr) variables->insert(target);
    resolved += *text;
    value.remove_prefix(end + 1);
  }
}

bool declares_built_in_provider(std::string_view name, std::string_view value) {
  if (name == "config.providers.env.class")
    return value == "org.apache.kafka.common.config.provider.EnvVarConfigProvider";
  if (name == "config.providers.file.class")
    return value == "org.apache.kafka.common.config.provider.FileConfigProvider";
  SettingList providers(value);
  while (const auto provider = providers.next()) {
    if (*provider != "env" && *provider != "file") return false;
  }
  return name == "config.providers";
}

}  // namespace ottla
