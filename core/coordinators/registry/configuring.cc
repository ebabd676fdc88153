// The routes of configs and modes, whose subject is a scope (subject.h), and of the floor of ids.
#include <algorithm>

#include "core/coordinators/registry/operation.h"
#include "core/coordinators/registry/records.h"
#include "core/coordinators/registry/subject.h"
#include "core/foundation/model/limits/registry.h"
#include "core/foundation/model/quoted.h"

namespace ottla::registry {
namespace {

JsonValue mode_json(Mode mode) { return object_of("mode", JsonValue::of_string(mode_name(mode))); }
JsonValue floor_json(int32_t floor) { return object_of("floor", JsonValue::of_integer(floor)); }

Failure<Refusal> not_configured(const Operation& operation, Code code, std::string_view what) {
  return refuse(code, subject_text(operation.subject) + " does not have subject-level " + std::string(what) +
                          " configured. Use defaultToGlobal=true to see the one that applies.");
}

Failure<Refusal> nothing_to_delete(const Operation& operation, const std::string& what) {
  return refuse(Code::no_subject, subject_text(operation.subject) + " not found. It has no " + what + " of its own.");
}

OrRefusal<void> require_room_for_setting(Operation& operation) {
  OTTLA_TRY_DONE(operation.require_memory(operation.subject.size()));
  if (operation.state.setting_count() < 2 * limits::kRegistrySubjectsMax) return {};
  return refuse(Code::too_large, "The registry holds at most " + std::to_string(2 * limits::kRegistrySubjectsMax) +
                                     " configs and modes; delete some");
}

OrRefusal<Config> read_sent_config(const Operation& operation) {
  // To store these without applying them would leave fields unencrypted that the user believes to be safe.
  for (const char* name : {"defaultMetadata", "overrideMetadata", "defaultRuleSet", "overrideRuleSet"}) {
    if (find_member(operation.body, name) == nullptr) continue;
    return refuse(Code::invalid_config, quoted(name) + " is not supported; send metadata and ruleSet with the schema");
  }
  // Some clients send back what they have read.
  const bool is_echo = find_member(operation.body, "compatibility") == nullptr;
  auto config = read_config(operation.body, is_echo ? "compatibilityLevel" : "compatibility");
  if (!config.ok()) return refuse(Code::invalid_config, config.error());
  if (config->group.value_or("").size() > limits::kSubjectSizeMax) {
    return refuse(Code::invalid_config, "\"compatibilityGroup\" is too long; expects at most " +
                                            std::to_string(limits::kSubjectSizeMax) + " bytes");
  }
  if (!config->alias.value_or("").empty()) {
    const std::string target = qualify(*config->alias, context_of(operation.subject));
    const bool are_subjects = !split_subject(target).name.empty() && !split_subject(operation.subject).name.empty();
    const std::optional<std::string> why =
        are_subjects ? check_scope_name(target) : "a subject's alias must be a subject";
    if (why) return refuse(Code::invalid_subject, "\"alias\" is " + quoted(*config->alias) + "; " + *why);
    OTTLA_TRY_DONE(operation.authorize(AclOperation::describe, target));
  }
  return *config;
}

}  // namespace

Answer get_config(Operation& operation) {
  const std::string& scope = operation.subject;
  const Config* own = operation.state.own_config(scope);
  Config config = operation.state.config(scope);
  if (!scope.empty() && !operation.flag("defaultToGlobal")) {
    if (own == nullptr) return not_configured(operation, Code::no_config, "compatibility");
    config = {config.level, own->normalize, own->alias, own->group};  // clients rely on a level
  }
  return config_json(config, "compatibilityLevel");
}

Answer put_config(Operation& operation) {
  OTTLA_TRY(const Config sent, read_sent_config(operation));
  OTTLA_TRY_DONE(operation.require_writable());
  Config config = sent;
  if (const Config* own = operation.state.own_config(operation.subject)) {
    config.fill_from(*own);
    const size_t added_size = sent.alias.value_or("").size() + sent.group.value_or("").size();
    if (added_size > 0) OTTLA_TRY_DONE(operation.require_memory(added_size));
  } else {
    OTTLA_TRY_DONE(require_room_for_setting(operation));
  }
  if (config.alias == "") config.alias.reset();
  write_config(operation.records, operation.subject, config);
  return config_json(sent, "compatibility");
}

Answer delete_config(Operation& operation) {
  const std::string& scope = operation.subject;
  if (!scope.empty() && operation.state.own_config(scope) == nullptr) {
    return nothing_to_delete(operation, "config");
  }
  OTTLA_TRY_DONE(operation.require_writable());
  write_config(operation.records, scope, std::nullopt);
  return config_json(operation.state.config(scope), "compatibilityLevel");
}

Answer get_mode(Operation& operation) {
  const std::string& scope = operation.subject;
  if (!scope.empty() && !operation.flag("defaultToGlobal") && operation.state.own_mode(scope) == nullptr) {
    return not_configured(operation, Code::no_mode, "mode");
  }
  return mode_json(operation.state.mode(scope));
}

Answer put_mode(Operation& operation) {
  const State& state = operation.state;
  const std::string& scope = operation.subject;
  const std::optional<Mode> mode = read_mode(operation.body);
  if (!mode) {
    return refuse(Code::invalid_mode, "Invalid mode " + quoted(text_member(operation.body, "mode")) +
                                          "; expects READWRITE, READONLY, READONLY_OVERRIDE or IMPORT");
  }
  if (mode == Mode::importing) {
    OTTLA_TRY_DONE(operation.authorize_cluster());
    const Versions versions =
        split_subject(scope).name.empty() ? state.versions_with_prefix(scope) : state.versions(scope);
    const bool is_empty = std::ranges::all_of(versions, &Version::is_deleted);
    if (!is_empty && state.mode(scope) != Mode::importing && !operation.flag("force")) {
      return refuse(Code::not_permitted,
                    "Cannot import since found existing subjects. Delete them, or add force=true.");
    }
  }
  if (state.own_mode(scope) == nullptr) OTTLA_TRY_DONE(require_room_for_setting(operation));
  write_mode(operation.records, scope, mode);
  return mode_json(*mode);
}

Answer delete_mode(Operation& operation) {
  const std::string& scope = operation.subject;
  const Mode* own = operation.state.own_mode(scope);
  if (!scope.empty() && own == nullptr) return nothing_to_delete(operation, "mode");
  write_mode(operation.records, scope, std::nullopt);
  return mode_json(own == nullptr ? Mode::read_write : *own);
}

Answer get_id_floor(Operation& operation) { return floor_json(operation.state.id_floor()); }

Answer put_id_floor(Operation& operation) {
  constexpr int32_t kFloorMax = 2'000'000'000;  // it never falls, so ids must be left above it
  const int32_t floor = int_member(operation.body, "floor").value_or(-1);
  if (floor < 0 || floor > kFloorMax)
    return refuse(Code::invalid_config,
                  "\"floor\" is not valid; expects a number from 0 to " + std::to_string(kFloorMax));
  if (floor > operation.state.id_floor()) write_highest_id(operation.records, State::kAllContexts, floor);
  return floor_json(std::max(floor, operation.state.id_floor()));
}

}  // namespace ottla::registry
