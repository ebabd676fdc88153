#include "cluster/clients/mirror/archive/format.h"

#include <algorithm>
#include <cstdio>
#include <ctime>

#include "cluster/clients/admin/share_offsets.h"
#include "core/foundation/json/json.h"
#include "core/foundation/model/limits/http.h"
#include "core/foundation/model/limits/mirrors.h"
#include "core/foundation/model/settings.h"
#include "core/foundation/model/topic_name.h"

namespace ottla::mirror {
namespace {

constexpr int64_t kArchiveFormat = 1;
constexpr size_t kTimeSize = 20;

std::string format_time(Timestamp time, const char* format) {
  const std::time_t seconds = time.ms() / 1000;
  std::tm parts{};
  char text[64];
  return std::string(text, std::strftime(text, sizeof(text), format, ::gmtime_r(&seconds, &parts))) +
         std::to_string(1000 + time.ms() % 1000).substr(1) + "Z";
}

// --- Writing

std::string file_text(const admin::Fields& fields) {
  return to_json(admin::Fields{{"format", kArchiveFormat}} + fields) + "\n";
}

admin::Fields part_fields(const Part& part) { return {{"key", part.key}, {"size", part.size}, {"crc32c", part.crc}}; }

admin::Fields archived_partition_fields(const ArchivedPartition& partition) {
  const auto& last = partition.last;
  return {
      {"start", partition.start},
      {"end", partition.end},
      {"completeAt", partition.complete_at.ms()},
      {"last", last ? admin::JsonArray({last->base, last->crc, last->last_record.value() + 1, last->last_record_crc})
                    : admin::Json::omitted()},
      {"stopped", admin::omit_if_empty(partition.stop_reason)}};
}

admin::Fields topic_fields(const std::pair<const std::string, ArchivedTopic>& entry) {
  const auto& [name, topic] = entry;
  return {{"name", name},
          {"id", topic.id.text()},
          {"generation", topic.generation},
          {"origin", topic.origin},
          {"renewedAt", topic.renewed_at},
          {"size", topic.size},
          {"firstSize", topic.first_size},
          {"mayLackTombstones", admin::omit_if(!topic.may_lack_tombstones, true)},
          {"noRecords", admin::omit_if(!topic.omits_records, true)},
          {"missingSince", topic.missing_since ? topic.missing_since->ms() : admin::Json::omitted()},
          {"schemas", topic.schemas ? part_fields(*topic.schemas) : admin::Json::omitted()},
          {"replicas", admin::omit_if(topic.replica_count <= 0, topic.replica_count)},
          {"settings", topic.settings},
          {"partitions", admin::JsonArray(topic.partitions, archived_partition_fields)}};
}

admin::Fields group_fields(const std::pair<const std::string, GroupOffsets>& entry) {
  const GroupOffsets& group = entry.second;
  admin::JsonArray offsets;
  for (const auto& [partition, offset] : group.offsets)
    offsets.add(admin::JsonArray(
        {partition.topic, partition.partition, offset, admin::OffsetDetails::find(group.metadata, partition)}));
  return {{"name", entry.first},
          {"share", group.is_share},
          {"settings", admin::omit_if_empty(group.settings)},
          {"offsets", offsets}};
}

admin::JsonArray acl_row(const StandardAcl& acl) {
  return admin::JsonArray({static_cast<int>(acl.resource.type), acl.resource.name,
                           static_cast<int>(acl.resource.pattern), acl.principal.text(), acl.host,
                           static_cast<int>(acl.operation), static_cast<int>(acl.permission)});
}

// --- Reading

// A value of a file, with its name for errors.
class Field {
 public:
  Field(const JsonValue* value, std::string_view name) : value_(value), name_(name) {}

  [[nodiscard]] bool exists() const { return value_ != nullptr && !value_->is_null(); }
  Field operator[](std::string_view name) const { return {of(JsonValue::Kind::object).find(name), name}; }
  [[nodiscard]] Field at(size_t index) const { return {index < list().size() ? &list()[index] : nullptr, name_}; }
  [[nodiscard]] const std::string& text() const { return of(JsonValue::Kind::string).text(); }
  [[nodiscard]] bool is_true() const { return exists() && of(JsonValue::Kind::boolean).is_true(); }
  [[nodiscard]] double real() const { return of(JsonValue::Kind::number).real().value_or(0); }
  template <class Int = int64_t>
  [[nodiscard]] Int number(int64_t max = std::min<int64_t>(std::numeric_limits<Int>::max(),
                                                           limits::kMirroredOffsetMax)) const {
    const int64_t value = of(JsonValue::Kind::number).integer().value_or(-1);
    check(value >= 0 && value <= max);
    return static_cast<Int>(value);
  }
  [[nodiscard]] Uuid uuid() const {
    const std::optional<Uuid> id = Uuid::parse(text());
    if (!id) throw wrong();
    return *id;
  }
  [[nodiscard]] Offset offset() const { return Offset(number()); }
  [[nodiscard]] Timestamp time() const { return Timestamp::from_ms(number()); }

  template <class Visit>
  void for_each(Visit visit) const {
    for (const JsonValue& element : list()) visit(Field(&element, name_));
  }
  template <class Visit>
  void for_each_member(Visit visit) const {
    for (const auto& member : of(JsonValue::Kind::object).members())
      visit(member.name, Field(&member.value, member.name));
  }
  void check(bool is_valid) const {
    if (!is_valid) throw wrong();
  }

 private:
  [[nodiscard]] Error wrong() const {
    return {ErrorCode::malformed, "its member " + std::string(name_) + " is missing or invalid"};
  }
  [[nodiscard]] const std::vector<JsonValue>& list() const { return of(JsonValue::Kind::array).elements(); }
  [[nodiscard]] const JsonValue& of(JsonValue::Kind kind) const {
    if (value_ == nullptr || value_->kind() != kind) throw wrong();
    return *value_;
  }

  const JsonValue* value_;
  std::string_view name_;
};

JsonValue parse_file(std::string_view text) {
  auto json = parse_json(text, {.value_count_max = limits::kArchiveJsonValuesMax});
  if (!json.ok()) throw Error(ErrorCode::malformed, "it is not JSON: " + json.error());
  if (Field(&*json, "format")["format"].number() != kArchiveFormat)
    throw Error(ErrorCode::malformed, "it was written by a later version of Ottla");
  return std::move(*json);
}

Part read_part(const Field& field, const std::string& folder) {
  Part part{field["key"].text(), field["size"].number(limits::kHttpResponseSizeMax),
            field["crc32c"].number<uint32_t>()};
  field["key"].check(part.key.starts_with(folder + "/") && is_archive_name(part.key.substr(folder.size() + 1)));
  return part;
}

ArchivedTopic read_topic(const Field& field) {
  ArchivedTopic topic{field["id"].uuid(),
                      field["generation"].number(),
                      field["origin"].number(),
                      field["renewedAt"].number(),
                      field["size"].number(),
                      field["firstSize"].number(),
                      field["mayLackTombstones"].is_true()};
  topic.omits_records = field["noRecords"].is_true();
  if (field["missingSince"].exists()) topic.missing_since = field["missingSince"].time();
  if (field["schemas"].exists()) topic.schemas = read_part(field["schemas"], kMetadataFolder);
  if (field["replicas"].exists()) topic.replica_count = field["replicas"].number<int32_t>();
  field["settings"].for_each_member(
      [&](const std::string& name, const Field& value) { topic.settings[name] = value.text(); });
  field["partitions"].for_each([&](const Field& entry) {
    ArchivedPartition partition{entry["start"].offset(), entry["end"].offset(), std::nullopt,
                                entry["completeAt"].time()};
    entry["start"].check(partition.start <= partition.end);
    if (const Field last = entry["last"]; last.exists())
      partition.last = {last.at(0).offset(), last.at(1).number<uint32_t>(), last.at(2).offset() - 1,
                        last.at(3).number<uint32_t>()};
    if (entry["stopped"].exists()) partition.stop_reason = entry["stopped"].text();
    topic.partitions.push_back(std::move(partition));
  });
  return topic;
}

AccessRules read_rules(const Field& state) {
  AccessRules rules;
  state["acls"].for_each([&](const Field& acl) {
    const auto principal = Principal::parse(acl.at(3).text());
    acl.check(principal.has_value());
    const ResourcePattern resource{ResourceType(acl.at(0).number<int8_t>()), PatternType(acl.at(2).number<int8_t>()),
                                   acl.at(1).text()};
    rules.acls.push_back({{},
                          resource,
                          *principal,
                          acl.at(4).text(),
                          AclOperation(acl.at(5).number<int8_t>()),
                          AclPermission(acl.at(6).number<int8_t>())});
  });
  state["quotas"].for_each([&](const Field& entry) {
    admin::QuotaInfo& quotas = rules.quotas.emplace_back();
    entry["entity"].for_each_member([&](const std::string& type, const Field& name) {
      quotas.owner[type] = name.exists() ? std::optional(name.text()) : std::nullopt;
    });
    entry["quotas"].for_each_member(
        [&](const std::string& name, const Field& value) { quotas.values[name] = value.real(); });
  });
  state["users"].for_each([&](const Field& user) { rules.users.push_back(user.text()); });
  return rules;
}

}  // namespace

std::string compact_time_text(Timestamp time) { return format_time(time, "%Y%m%dT%H%M%S."); }

std::string time_text(Timestamp time) { return format_time(time, "%Y-%m-%dT%H:%M:%S."); }

std::optional<Timestamp> time_of_name(std::string_view name) {
  if (name.size() < kTimeSize || !std::ranges::all_of(name, is_topic_name_character)) return std::nullopt;
  const auto number = [name](size_t at, size_t size) {
    return static_cast<int>(read_integer(name.substr(at, size)).value_or(0));
  };
  std::tm parts{};
  parts.tm_year = number(0, 4) - 1900, parts.tm_mon = number(4, 2) - 1, parts.tm_mday = number(6, 2);
  parts.tm_hour = number(9, 2), parts.tm_min = number(11, 2), parts.tm_sec = number(13, 2);
  const Timestamp time = Timestamp::from_ms(int64_t{::timegm(&parts)} * 1000 + number(16, 3));
  return time.ms() >= 0 && name.starts_with(compact_time_text(time)) ? std::optional(time) : std::nullopt;
}

ClusterIdentity source_of(const Manifest& manifest, const ArchivedState& state) {
  ClusterIdentity source{manifest.cluster_id, manifest.founding};
  source.topic_ids.insert(manifest.other_topic_ids.begin(), manifest.other_topic_ids.end());
  for (const auto& [name, topic] : state.topics) source.topic_ids.insert(topic.id);
  return source;
}

std::string encode(const Manifest& manifest) {
  const admin::JsonArray other_ids(manifest.other_topic_ids, [](const Uuid& id) { return id.text(); });
  const admin::JsonArray indexes(manifest.indexes, [](const IndexPart& index) {
    return part_fields(index) + admin::Fields{{"extents", index.extent_count}};
  });
  return file_text({{"clusterId", manifest.cluster_id},
                    {"foundingId", admin::omit_if(manifest.founding.is_zero(), manifest.founding.text())},
                    {"otherTopicIds", admin::omit_if(manifest.other_topic_ids.empty(), other_ids)},
                    {"begun", manifest.begun.ms()},
                    {"complete", manifest.is_complete},
                    {"topics", manifest.topic_count},
                    {"offsets", manifest.offset_count},
                    {"groups", manifest.group_count},
                    {"addedBytes", manifest.added_size},
                    {"problems", manifest.problems},
                    {"warnings", admin::omit_if_empty(manifest.warnings)},
                    {"state", part_fields(manifest.state)},
                    {"schemas", manifest.schemas ? part_fields(*manifest.schemas) : admin::Json()},
                    {"earlierSchemas", omit_if(manifest.earlier_schemas.empty(),
                                               admin::JsonArray(manifest.earlier_schemas, part_fields))},
                    {"indexes", indexes}});
}

void decode(std::string_view text, Manifest& manifest) {
  const JsonValue json = parse_file(text);
  const Field root(&json, "manifest");
  manifest.cluster_id = root["clusterId"].text();
  if (root["foundingId"].exists()) manifest.founding = root["foundingId"].uuid();
  if (root["otherTopicIds"].exists())
    root["otherTopicIds"].for_each([&](const Field& id) { manifest.other_topic_ids.push_back(id.uuid()); });
  manifest.begun = root["begun"].time();
  manifest.is_complete = root["complete"].is_true();
  manifest.topic_count = root["topics"].number();
  manifest.offset_count = root["offsets"].number();
  manifest.group_count = root["groups"].number();
  manifest.added_size = root["addedBytes"].number();
  root["problems"].for_each([&](const Field& problem) { manifest.problems.push_back(problem.text()); });
  if (root["warnings"].exists())
    root["warnings"].for_each([&](const Field& warning) { manifest.warnings.push_back(warning.text()); });
  if (root["earlierSchemas"].exists())
    root["earlierSchemas"].for_each(
        [&](const Field& part) { manifest.earlier_schemas.push_back(read_part(part, kMetadataFolder)); });
  manifest.state = read_part(root["state"], kMetadataFolder);
  root.check(json.find("schemas") != nullptr);
  if (root["schemas"].exists()) manifest.schemas = read_part(root["schemas"], kMetadataFolder);
  root["indexes"].for_each([&](const Field& index) {
    manifest.indexes.push_back({read_part(index, kMetadataFolder), index["extents"].number<int32_t>()});
  });
}

std::string encode(const ArchivedState& state) {
  return file_text({{"topics", admin::JsonArray(state.topics, topic_fields)},
                    {"groups", admin::JsonArray(state.groups, group_fields)},
                    {"acls", admin::JsonArray(state.rules.acls, acl_row)},
                    {"quotas", state.rules.quotas},
                    {"users", state.rules.users},
                    {"schemaIdFloor", admin::omit_if(state.schema_id_floor <= 0, state.schema_id_floor)}});
}

void decode(std::string_view text, ArchivedState& state) {
  const JsonValue json = parse_file(text);
  const Field root(&json, "state");
  root["topics"].for_each([&](const Field& topic) {
    topic["name"].check(!validate_topic_name(topic["name"].text()));
    state.topics[topic["name"].text()] = read_topic(topic);
  });
  root["groups"].for_each([&](const Field& entry) {
    GroupOffsets& group = state.groups[entry["name"].text()];
    group.is_share = entry["share"].is_true();
    if (entry["settings"].exists())
      entry["settings"].for_each_member(
          [&](const std::string& name, const Field& value) { group.settings[name] = value.text(); });
    entry["offsets"].for_each([&](const Field& offset) {
      const TopicPartition partition{offset.at(0).text(), PartitionIndex(offset.at(1).number<int32_t>())};
      group.offsets[partition] = Offset(offset.at(2).number(INT64_MAX));
      if (!offset.at(3).text().empty()) group.metadata[partition] = offset.at(3).text();
    });
  });
  state.rules = read_rules(root);
  if (root["schemaIdFloor"].exists()) state.schema_id_floor = root["schemaIdFloor"].number<int32_t>();
}

std::string encode(const Index& index) {
  const auto object_fields = [](const ArchivedObject& object) {
    const admin::JsonArray extents(object.extents, [](const Extent& extent) {
      return admin::JsonArray({extent.partition, extent.first, extent.end, extent.size});
    });
    return part_fields(object) +
           admin::Fields{{"topic", object.topic}, {"generation", object.generation}, {"extents", extents}};
  };
  return file_text({{"objects", admin::JsonArray(index, object_fields)}});
}

void decode(std::string_view text, Index& index) {
  const JsonValue json = parse_file(text);
  Field(&json, "index")["objects"].for_each([&](const Field& field) {
    ArchivedObject object{read_part(field, kObjectsFolder), field["topic"].text(), field["generation"].number()};
    int64_t left = object.size;
    field["extents"].for_each([&](const Field& extent) {
      object.extents.push_back(
          {extent.at(0).number<int32_t>(), extent.at(1).offset(), extent.at(2).offset(), extent.at(3).number(left)});
      left -= object.extents.back().size;
    });
    field["extents"].check(left == 0);
    index.push_back(std::move(object));
  });
}

}  // namespace ottla::mirror
