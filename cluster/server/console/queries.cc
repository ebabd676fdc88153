// The streams, tables and continuous queries of a cluster. Workers keep them in a compacted topic, as JSON
// (python/ottla/sql/runtime/catalog.py).
#include <map>

#include "cluster/server/console/api.h"
#include "cluster/server/console/records/scan.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::console {
namespace {

constexpr const char* kCatalogTopic = "_ottla_sql";
constexpr std::string_view kDefinitionKey = "definition/";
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

// The copies are text, which takes far less memory than a tree.
void copy_members(const JsonValue& from, std::initializer_list<const char*> names, JsonValue& to) {
  for (const char* name : names) {
    if (const JsonValue* value = from.find(name)) to.add(name, JsonValue::of_digits(value->dump()));
  }
}

}  // namespace

std::string list_queries(Call& call, const admin::Arguments&) {
  const std::map<std::string, std::string> values = read_catalog(call);
  // Any number of definitions may name the same statuses.
  size_t size = 0;
  const auto parse = [&](const std::string& text) {
    call.check_open();
    size += 16 * sizeof(JsonValue::Member) + text.size();
    if (size > call.budget().result_size_max) throw LimitError("the queries", call.budget().result_size_max);
    return parse_json(text, {.value_count_max = call.budget().json_values_max / 2});
  };
  JsonValue definitions = JsonValue::array();
  for (const auto& [key, text] : values) {
    if (!key.starts_with(kDefinitionKey)) continue;
    JsonValue& out = definitions.elements().emplace_back(JsonValue::object());
    const auto stored = parse(text);
    if (!stored.ok() || integer_member(*stored, "version") != 1 || stored->find("relation") == nullptr) {
      out.add("name", JsonValue::of_string(key.substr(kDefinitionKey.size())));
      out.add("error", JsonValue::of_string("its definition is damaged, or of a later version"));
      continue;
    }
    copy_members(*stored, {"name", "text", "paused"}, out);
    copy_members(*stored->find("relation"), {"kind", "topic"}, out);
    const JsonValue* select = stored->find("select");
    const JsonValue* options = stored->find("options");
    out.add("query", JsonValue::of_boolean(select != nullptr && !select->is_null()));
    out.add("taskCount", JsonValue::of_integer(options == nullptr ? 1 : integer_member(*options, "tasks").value_or(1)));
    JsonValue& tasks = out.add("tasks", JsonValue::array());
    const std::string prefix = "status/" + std::string(text_member(*stored, "id").value_or("")) + "/";
    for (auto at = values.lower_bound(prefix); at != values.end() && at->first.starts_with(prefix); ++at) {
      const auto status = parse(at->second);
      if (!status.ok()) continue;
      JsonValue& task = tasks.elements().emplace_back(JsonValue::object());
      task.add("task", JsonValue::of_integer(read_integer(at->first.substr(prefix.size())).value_or(-1)));
      copy_members(*status,
                   {"state", "worker", "reason", "lag", "watermark", "records_in", "records_out", "late", "bad",
                    "state_size", "waits_for", "updated"},
                   task);
    }
  }
  JsonValue result = JsonValue::object();
  result.add("now", JsonValue::of_integer(wall_now().ms()));
  result.add("definitions", std::move(definitions));
  return result.dump();
}

}  // namespace ottla::console
