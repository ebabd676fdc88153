#include "cluster/clients/mirror/schemas.h"

#include <map>

#include "core/coordinators/registry/subject.h"
#include "core/foundation/json/json.h"
#include "core/foundation/model/limits/mirrors.h"

namespace ottla::mirror {
namespace {

constexpr int64_t kIdRangeSize = 1'000'000;

struct NamedSchema {
  std::string subject;  // one of those that have it
  std::string text;
};

// By context and id.
std::map<std::pair<std::string, int64_t>, NamedSchema> schemas_by_id(const std::string& exported) {
  std::map<std::pair<std::string, int64_t>, NamedSchema> found;
  if (exported.empty()) return found;
  const auto json = parse_json(exported, {.value_count_max = limits::kArchiveJsonValuesMax});
  const auto member = [](const JsonValue* object, std::string_view name) {
    if (object != nullptr && object->find(name) != nullptr) return object->find(name);
    throw Error(ErrorCode::malformed, "the exported schemas lack the member " + std::string(name));
  };
  for (const auto& [subject, versions] : member(json.ok() ? &*json : nullptr, "subjects")->members()) {
    for (const JsonValue& version : versions.elements()) {
      const JsonValue* schema = member(&version, "schema");
      const std::pair key(std::string(registry::context_of(subject)), member(schema, "id")->integer().value_or(0));
      found.try_emplace(key, NamedSchema{subject, member(schema, "schema")->text()});
    }
  }
  return found;
}

}  // namespace

int32_t fetch_id_floor(const Cluster& cluster) {
  return cluster.raise_id_floor ? cluster.raise_id_floor(0).value_or(0) : 0;
}

std::string separate_schema_ids(const Cluster& target, const std::string& exported, int32_t source_floor) {
  int64_t highest = source_floor;
  for (const auto& [key, schema] : schemas_by_id(exported)) highest = std::max(highest, key.second);
  // The source keeps at least half a range, and the result stays the same while it registers more schemas.
  const int64_t floor = (highest + kIdRangeSize * 3 / 2) / kIdRangeSize * kIdRangeSize;
  if (!target.raise_id_floor || target.raise_id_floor(static_cast<int32_t>(std::min<int64_t>(floor, INT32_MAX))))
    return "";
  return "the target's schema registry may give a new schema an id that the source also uses. Register schemas at only "
         "one of them";
}

SchemaComparison compare_schemas(const std::string& source, const std::string& target) {
  SchemaComparison result;
  const auto copies = schemas_by_id(target);
  for (const auto& [key, schema] : schemas_by_id(source)) {
    const auto copy = copies.find(key);
    const std::string name = "schema " + std::to_string(key.second) + " of subject " + schema.subject;
    if (copy == copies.end()) {
      result.missing.push_back(name + " is missing at the target");
    } else if (copy->second.text != schema.text) {
      result.different.push_back(name + " is a different schema at the target, under subject " + copy->second.subject);
    } else {
      ++result.same_count;
    }
  }
  return result;
}

}  // namespace ottla::mirror
