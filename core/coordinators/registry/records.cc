#include "core/coordinators/registry/records.h"

namespace ottla::registry {
namespace {

JsonValue scope_json(std::string_view scope) { return scope.empty() ? JsonValue() : JsonValue::of_string(scope); }

// Compaction compares the bytes of keys, so the order of their members must never change.
JsonValue record_key(std::string_view type, std::string_view member, JsonValue name,
                     std::optional<int32_t> version = {}) {
  JsonValue key = JsonValue::object();
  key.add("keytype", JsonValue::of_string(type));
  key.add(member, std::move(name));
  if (version) key.add("version", JsonValue::of_integer(*version));
  key.add("magic", JsonValue::of_integer(version ? 1 : 0));
  return key;
}

// A null value makes a tombstone.
void add_json_record(CoordinatorRecords& records, const JsonValue& key, const JsonValue& value) {
  const auto write_key = [&](BytesBuffer& out) { out.append(BytesView::of(key.dump())); };
  if (value.is_null()) return records.add_tombstone(write_key);
  records.add(write_key, [&](BytesBuffer& out) { out.append(BytesView::of(value.dump())); });
}

void add_scope_record(CoordinatorRecords& records, std::string_view type, std::string_view scope, JsonValue value) {
  if (!value.is_null() && !scope.empty()) value.add("subject", scope_json(scope));
  add_json_record(records, record_key(type, "subject", scope_json(scope)), value);
}

}  // namespace

void write_version(CoordinatorRecords& records, const Version& version) {
  JsonValue value = version_json(version);
  add_content(value, *version.content);
  value.add("deleted", JsonValue::of_boolean(version.is_deleted));
  add_json_record(records, record_key("SCHEMA", "subject", scope_json(version.subject), version.number), value);
}

void write_version_tombstone(CoordinatorRecords& records, const Version& version) {
  add_json_record(records, record_key("SCHEMA", "subject", scope_json(version.subject), version.number), {});
}

void write_highest_id(CoordinatorRecords& records, std::string_view context, int32_t id) {
  add_json_record(records, record_key("HIGHEST_ID", "context", JsonValue::of_string(context)),
                  object_of("id", JsonValue::of_integer(id)));
}

void write_subject_deletion(CoordinatorRecords& records, std::string_view subject,
                            std::optional<int32_t> version_last) {
  add_scope_record(records, "DELETE_SUBJECT", subject,
                   version_last ? object_of("version", JsonValue::of_integer(*version_last)) : JsonValue());
}

void write_config(CoordinatorRecords& records, std::string_view scope, const std::optional<Config>& config) {
  add_scope_record(records, "CONFIG", scope, config ? config_json(*config, "compatibilityLevel") : JsonValue());
}

void write_mode(CoordinatorRecords& records, std::string_view scope, std::optional<Mode> mode) {
  add_scope_record(records, "MODE", scope,
                   mode ? object_of("mode", JsonValue::of_string(mode_name(*mode))) : JsonValue());
}

}  // namespace ottla::registry
