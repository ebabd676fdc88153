// The operations of the console's API: all of cluster/clients/admin/operations.h, and those that only pages need.
#pragma once

#include <string>
#include <string_view>

#include "cluster/clients/admin/arguments.h"
#include "cluster/server/console/session.h"
#include "core/foundation/http/message.h"

namespace ottla::console {

// Returns its result as JSON, or throws an admin::Error.
using Handler = std::string (*)(Call&, const admin::Arguments&);

struct ApiOperation {
  std::string_view name;
  std::string_view arguments;  // with a comma and a space between them
  Handler handler = nullptr;   // null: it is one of cluster/clients/admin, or the Console answers it itself
  bool changes = false;

  [[nodiscard]] bool has_dry_run() const { return arguments.find("dryRun") != arguments.npos; }
};
// Throws an admin::Error that names all if there is no such operation.
ApiOperation find_operation(std::string_view name);
// Blocks. It throws an admin::Error.
std::string run_operation(const ApiOperation& operation, Session& session, const JsonValue& arguments, bool changes,
                          const std::atomic<bool>& is_cancelled);

HttpResponse error_response(int32_t status, ErrorCode code, std::string_view text);
HttpResponse error_response(const admin::Error& error);

// The rows of a list that the arguments `first` and `count` choose.
struct Rows {
  Rows(const admin::Arguments& given, size_t total);
  size_t first;
  size_t end;
};
// Whether the name has the argument `filter` in it, in any case.
bool passes_filter(std::string_view name, const std::string& filter);

// views.cc
std::string view_cluster(Call& call, const admin::Arguments& given);
std::string view_topics(Call& call, const admin::Arguments& given);
std::string view_topic(Call& call, const admin::Arguments& given);
std::string view_topic_groups(Call& call, const admin::Arguments& given);
std::string view_groups(Call& call, const admin::Arguments& given);
std::string view_group(Call& call, const admin::Arguments& given);
// queries.cc
std::string list_queries(Call& call, const admin::Arguments& given);
// records/
std::string read_records(Call& call, const admin::Arguments& given);
std::string produce(Call& call, const admin::Arguments& given);
// schemas.cc
std::string view_subjects(Call& call, const admin::Arguments& given);
std::string view_subject(Call& call, const admin::Arguments& given);
std::string register_schema(Call& call, const admin::Arguments& given);
std::string delete_subject(Call& call, const admin::Arguments& given);

}  // namespace ottla::console
