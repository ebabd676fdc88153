// The operations of the console's API: every admin operation, plus those that only the console's pages need.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "cluster/clients/admin/arguments.h"
#include "cluster/server/console/session.h"
#include "core/foundation/http/message.h"

namespace ottla::console {

using admin::Fields;
using admin::Json;
using admin::JsonArray;

struct ApiOperation {
  std::string_view name;
  std::span<const std::string_view> parameters{};  // their names
  // Returns the result as JSON, or throws an admin::Error. It is null for admin operations, and for the operations that
  // the Console answers itself.
  std::string (*handler)(Call&, const admin::Arguments&) = nullptr;
  bool changes = false;

  [[nodiscard]] bool has_dry_run() const { return std::ranges::count(parameters, "dryRun") > 0; }
};
// If there is no such operation, this throws an admin::Error that lists them all.
ApiOperation find_operation(std::string_view name);
// Blocks until the operation has finished. Throws an admin::Error if it fails.
std::string run_operation(const ApiOperation& operation, Session& session, const JsonValue& arguments, bool changes,
                          const std::atomic<bool>& is_cancelled);

HttpResponse error_response(int32_t status, ErrorCode code, std::string_view text);
HttpResponse error_response(const admin::Error& error);

// One page of a list with `total` rows: up to `count` rows, starting at index `start`.
struct Rows {
  Rows(size_t start, size_t count, size_t total) : first(std::min(total, start)), end(std::min(total, first + count)) {}
  size_t first;
  size_t end;
};
// Whether `name` contains `filter`, ignoring case.
bool passes_filter(std::string_view name, const std::string& filter);

// views.cc
Json view_cluster(Call& call);
Json view_topics(Call& call, const std::string& filter, bool shows_internal, const std::string& sort,
                 bool is_descending, size_t first, size_t count);
Json view_topic(Call& call, const std::string& topic, size_t first, size_t count);
Json view_topic_groups(Call& call, const std::string& topic, size_t first, size_t count);
Json view_groups(Call& call, const std::string& filter, size_t first, size_t count);
Json view_group(Call& call, const std::string& name, size_t first, size_t count);
// queries.cc
Json list_queries(Call& call);
// records/. These two read their own arguments, because their meanings depend on each other.
std::string read_records(Call& call, const admin::Arguments& given);
std::string produce(Call& call, const admin::Arguments& given);
// schemas.cc
Json view_subjects(Call& call, const std::string& filter, size_t first, size_t count);
Json view_subject(Call& call, const std::string& subject, std::optional<int32_t> version,
                  std::optional<size_t> against);
Json register_schema(Call& call, const std::string& subject, const std::string& type, const std::string& schema,
                     const JsonValue* references, bool is_dry_run);
Json delete_subject(Call& call, const std::string& subject);

}  // namespace ottla::console
