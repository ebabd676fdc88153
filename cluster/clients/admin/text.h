// Words and JSON for the results of operations. Each result has one JSON form: its overload of write(). An overload
// of write_members() writes the same without the braces, for an object that has further members.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/clients/admin/future.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/base/json_writer.h"
#include "core/foundation/model/ids.h"

namespace ottla::admin {

// "1 node", "3 nodes".
std::string count_text(size_t count, std::string_view thing);
// "node 3", "nodes 2 and 3", "nodes 1, 2 and 3". Of more than twelve, the rest are counted: "... and 30 more".
std::string nodes_text(const std::set<int32_t>& ids);
// Kafka's words for states begin with capitals; ours do not.

void write_ids(std::span<const int32_t> ids, JsonWriter& json);
// A number, or null.
void write_offset(const std::optional<Offset>& offset, JsonWriter& json);
void write_optional(std::optional<int64_t> number, JsonWriter& json);

inline void write(Done, JsonWriter& json) { json.begin_object(), json.end_object(); }

template <class T>
void write(const std::vector<T>& list, JsonWriter& json) {
  json.begin_array();
  for (const T& element : list) write(element, json);
  json.end_array();
}

template <class T>
std::string to_json(const T& result) {
  std::string text;
  JsonWriter json(text);
  write(result, json);
  return text;
}
// "14:03:59.120", in the local time zone, of milliseconds since 1970.
std::string time_of_day_text(int64_t ms);

}  // namespace ottla::admin
