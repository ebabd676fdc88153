// The streams, tables, continuous queries and connectors of a cluster. Workers keep them in a compacted topic, as JSON
// (python/ottla/sql/runtime/catalog.py).
#include <map>

#include "cluster/server/console/api.h"
#include "cluster/server/console/records/scan.h"
#include "core/foundation/model/limits/console.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::console {
namespace {

constexpr const char* kCatalogTopic = "_ottla_sql";
constexpr std::string_view kDefinitionKey = "definition/";
constexpr std::string_view kConnectorKey = "connector/";
constexpr size_t kCatalogEntrySize = 128;  // beside its key and its value

// The last value of each key.
std::map<std::string, std::string> read_catalog(Call& call) {
  std::map<std::string, std::string> values;
  Ranges ranges;
  try {
    ranges = fetch_bounds(call, {.topic = kCatalogTopic}).ranges;
  } catch (const admin::Error& error) {
    if (error.code != ErrorCode::unknown_topic_or_partition) throw;
    return values;
  }
  const size_t size_max = std::min(call.budget().received_size_max, 4 * limits::kConsoleRecordsSizeMax);
  size_t size = 0;
  const auto keep = [&](const ScannedRecord& scanned) {
    const std::string key(scanned.record.key().value_or(BytesView()).text());
    if (const auto old = values.extract(key); !old.empty())
      size -= kCatalogEntrySize + key.size() + old.mapped().size();
    if (scanned.record.has_value())
      size += kCatalogEntrySize + key.size() + (values[key] = scanned.record.value()->text()).size();
    if (size > size_max) throw LimitError("the queries", size_max);
  };
  if (ranges.empty() || !scan(call, std::move(ranges), {.deadline = call.deadline(), .is_bulk = true}, keep).empty())
    throw admin::Error(ErrorCode::timed_out, std::string("topic ") + kCatalogTopic + " cannot be read now");
  return values;
}

// Leaves out the members that `from` does not have.
Fields copy_members(const JsonValue& from, std::initializer_list<const char*> names) {
  Fields copies;
  for (const char* name : names) {
    if (const JsonValue* value = from.find(name)) copies.add(name, Json::verbatim(value->dump()));
  }
  return copies;
}

// The topics that a source writes, or the topics and patterns that a sink reads.
JsonArray topics_of(const JsonValue& connector) {
  JsonArray topics;
  for (const char* name : {"tables", "sources"}) {
    const JsonValue* list = connector.find(name);
    if (list == nullptr || !list->is_array()) continue;
    for (const JsonValue& item : list->elements()) topics.add(std::string(text_member(item, "topic").value_or("")));
  }
  const JsonValue* options = connector.find("options");
  const JsonValue* given = options == nullptr ? nullptr : options->find("topics");
  if (given == nullptr || !given->is_array()) return topics;
  for (const JsonValue& item : given->elements()) {
    if (item.is_string() && item.text().contains('*')) topics.add(std::string(item.text()));
  }
  return topics;
}

}  // namespace

Json list_queries(Call& call) {
  const std::map<std::string, std::string> values = read_catalog(call);
  // Any number of definitions may name the same statuses.
  size_t size = 0;
  const auto parse = [&](const std::string& text) {
    call.check_open();
    size += 16 * sizeof(JsonValue::Member) + text.size();
    if (size > call.budget().result_size_max) throw LimitError("the queries", call.budget().result_size_max);
    return parse_json(text, {.value_count_max = call.budget().json_values_max / 2});
  };
  const auto tasks_of = [&](const JsonValue& stored) {
    JsonArray tasks;
    const std::string prefix = "status/" + std::string(text_member(stored, "id").value_or("")) + "/";
    for (auto at = values.lower_bound(prefix); at != values.end() && at->first.starts_with(prefix); ++at) {
      const auto status = parse(at->second);
      if (!status.ok()) continue;
      tasks.add(Fields{{"task", read_integer(at->first.substr(prefix.size())).value_or(-1)}} +
                copy_members(*status, {"state", "worker", "reason", "lag", "watermark", "records_in", "records_out",
                                       "late", "bad", "state_size", "waits_for", "updated", "failures", "progress",
                                       "warning", "wal_size", "tables"}));
    }
    const JsonValue* options = stored.find("options");
    return Fields{{"taskCount", options == nullptr ? 1 : integer_member(*options, "tasks").value_or(1)},
                  {"tasks", std::move(tasks)}};
  };
  JsonArray definitions;
  JsonArray connectors;
  for (const auto& [key, text] : values) {
    const bool is_connector = key.starts_with(kConnectorKey);
    if (!is_connector && !key.starts_with(kDefinitionKey)) continue;
    const auto stored = parse(text);
    if (!stored.ok() || integer_member(*stored, "version") != 1 ||
        stored->find(is_connector ? "kind" : "relation") == nullptr) {
      definitions.add(Fields{{"name", key.substr(key.find('/') + 1)},
                             {"error", "its definition is damaged, or from a later version"}});
    } else if (is_connector) {
      connectors.add(copy_members(*stored, {"name", "kind", "connection", "location", "paused"}) +
                     Fields{{"topics", topics_of(*stored)}} + tasks_of(*stored));
    } else {
      const JsonValue* select = stored->find("select");
      definitions.add(copy_members(*stored, {"name", "text", "paused"}) +
                      copy_members(*stored->find("relation"), {"kind", "topic"}) +
                      Fields{{"query", select != nullptr && !select->is_null()}} + tasks_of(*stored));
    }
  }
  return Fields{
      {"now", wall_now().ms()}, {"definitions", std::move(definitions)}, {"connectors", std::move(connectors)}};
}

}  // namespace ottla::console
