#include "capi/src/options.h"

#include <algorithm>
#include <string>

#include "capi/src/client.h"
#include "core/foundation/model/settings.h"
#include "core/foundation/model/settings/rules.h"

// The header's levels are those of the log.
static_assert(OTTLA_LOG_DEBUG == static_cast<int>(ottla::LogLevel::debug));
static_assert(OTTLA_LOG_INFO == static_cast<int>(ottla::LogLevel::info));
static_assert(OTTLA_LOG_WARN == static_cast<int>(ottla::LogLevel::warn));
static_assert(OTTLA_LOG_ERROR == static_cast<int>(ottla::LogLevel::error));

ottla_options* ottla_options_create() noexcept { return new ottla_options; }

ottla_error* ottla_options_set(ottla_options* options, const char* name, const char* value) noexcept {
  if (ottla_error* error = check(options, __func__)) return error;
  if (name == nullptr) return null_argument_error(__func__, "the name");
  if (value == nullptr) return null_argument_error(__func__, "the value");
  options->values.settings.emplace_back(name, value);
  return nullptr;
}

bool ottla_setting_exists(const char* scope, const char* name) noexcept {
  if (scope == nullptr || name == nullptr) return false;
  return std::ranges::any_of(ottla::kSettingScopes, [&](ottla::SettingScope candidate) {
    return ottla::scope_name(candidate) == scope && ottla::find_setting(candidate, name) != nullptr;
  });
}

bool ottla_setting_is_list(const char* scope, const char* name) noexcept {
  if (scope == nullptr || name == nullptr) return false;
  return std::ranges::any_of(ottla::kSettingScopes, [&](ottla::SettingScope candidate) {
    if (ottla::scope_name(candidate) != scope) return false;
    const auto parsed = ottla::parse_setting_name(candidate, name);
    if (!parsed.ok()) return false;
    // Kafka gives these two lists the type string.
    const ottla::SettingValidator* rule = parsed->setting->rule;
    return parsed->setting->type == ottla::SettingType::list || rule == &ottla::setting_validators::kProtocolMap ||
           rule == &ottla::setting_validators::kCountPerAddress;
  });
}

ottla_error* ottla_options_set_log(ottla_options* options, ottla_log_callback callback, void* context) noexcept {
  if (ottla_error* error = check(options, __func__)) return error;
  options->values.log = nullptr;
  if (callback != nullptr) {
    options->values.log = [callback, context](ottla::LogLevel level, const std::string& line) {
      callback(context, static_cast<int32_t>(level), line.c_str());
    };
  }
  return nullptr;
}

ottla_error* ottla_options_set_log_queue(ottla_options* options, ottla_queue* queue) noexcept {
  if (ottla_error* error = check(options, __func__)) return error;
  if (ottla_error* error = check(queue, __func__)) return error;
  options->values.log = [events = queue->events, dropped_count = queue->dropped_count](ottla::LogLevel level,
                                                                                       const std::string& line) {
    if (events->reserve() == 0) {
      ++*dropped_count;
    } else {
      events->add(static_cast<uint64_t>(level), ErrorCode::none, line);
    }
  };
  return nullptr;
}

ottla_error* ottla_options_set_node_count(ottla_options* options, int32_t count) noexcept {
  if (ottla_error* error = check(options, __func__)) return error;
  options->values.node_count = count;
  return nullptr;
}

void ottla_options_destroy(ottla_options* options) noexcept { ottla::capi::destroy(options, __func__); }
