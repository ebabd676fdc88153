#include "cluster/server/console/api.h"

#include <algorithm>
#include <cstring>

#include "cluster/clients/admin/operations.h"
#include "cluster/clients/admin/parameters.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/model/limits/console.h"

namespace ottla::console {
namespace {

constexpr Duration kReadTimeout = Duration::from_s(4);
constexpr Duration kChangeTimeout = Duration::from_s(30);

// A row of the table, as in cluster/clients/admin/parameters.h.
template <admin::Literal name, auto function, class... Parameters>
constexpr ApiOperation api_row(bool changes = false) {
  const auto handler = [](Call& call, const admin::Arguments& given) {
    return to_json(admin::call_with<function, Parameters...>(call, given));
  };
  return {name.text, admin::kParameterNames<Parameters...>, handler, changes};
}

std::string read_subject(const admin::Arguments& given, const char* name) {
  std::string subject = given.text(name);
  if (subject.empty()) admin::Arguments::refuse(name, "a name");
  return subject;
}

using admin::Flag;
using admin::Text;
using Subject = admin::Parameter<"subject", read_subject>;
using Filter = Text<"filter", "">;
using FirstRow = admin::Count<"first", 0, 0, INT32_MAX>;
using RowCount = admin::Count<"count", 50, 1, limits::kConsoleRowsMax>;

constexpr std::string_view kReadParameters[] = {"topic", "partition", "partitions", "from",    "cursor",
                                                "after", "limit",     "full",       "aborted", "text",
                                                "key",   "header",    "pattern",    "field"};
constexpr std::string_view kProduceParameters[] = {"topic", "partition",   "key",    "keyFormat",
                                                   "value", "valueFormat", "headers"};
constexpr bool kIsChange = true;
constexpr ApiOperation kApiOperations[] = {
    {"login"},
    {"logout"},
    {"session"},
    {"simulate"},
    api_row<"view_cluster", view_cluster>(),
    api_row<"view_topics", view_topics, Filter, Flag<"internal">, Text<"sort", "name">, Flag<"descending">, FirstRow,
            RowCount>(),
    api_row<"view_topic", view_topic, Text<"topic">, FirstRow, RowCount>(),
    api_row<"view_topic_groups", view_topic_groups, Text<"topic">, FirstRow, RowCount>(),
    api_row<"view_groups", view_groups, Filter, FirstRow, RowCount>(),
    api_row<"view_group", view_group, Text<"group">, FirstRow, RowCount>(),
    api_row<"list_queries", list_queries>(),
    {"read_records", kReadParameters, read_records},
    {"produce", kProduceParameters, produce, kIsChange},
    api_row<"view_subjects", view_subjects, Filter, FirstRow, RowCount>(),
    api_row<"view_subject", view_subject, Subject, admin::Number<"version">,
            admin::Optional<admin::Count<"against", 0, 0, INT32_MAX>>>(),
    api_row<"register_schema", register_schema, Subject, Text<"schemaType", "AVRO">, Text<"schema">,
            admin::Parameter<"references", &admin::Arguments::find>, Flag<"dryRun">>(kIsChange),
    api_row<"delete_subject", delete_subject, Subject>(kIsChange),
};

int32_t status_of(ErrorCode code) {
  using enum ErrorCode;
  if (code == sasl_authentication_failed) return 401;
  if (is_denial(code)) return 403;
  if (code == unknown_topic_or_partition || code == group_id_not_found || code == resource_not_found ||
      code == transactional_id_not_found) {
    return 404;
  }
  if (code == invalid_argument || code == invalid_request || code == invalid_record) return 400;
  return is_retriable(code) || code == closed || code == out_of_resources ? 503 : 409;
}

}  // namespace

ApiOperation find_operation(std::string_view name) {
  std::string names;
  for (const ApiOperation& operation : kApiOperations) {
    if (operation.name == name) return operation;
  }
  for (const admin::Operation& operation : admin::all_operations()) {
    if (operation.name == name) return {operation.name, operation.parameters, nullptr, operation.changes};
  }
  for (const ApiOperation& operation : kApiOperations) names.append(names.empty() ? "" : ", ").append(operation.name);
  for (const admin::Operation& operation : admin::all_operations()) names.append(", ").append(operation.name);
  throw admin::Error(ErrorCode::resource_not_found, "there is no operation " + std::string(name) + ", only " + names);
}

std::string run_operation(const ApiOperation& operation, Session& session, const JsonValue& arguments, bool changes,
                          const std::atomic<bool>& is_cancelled) {
  const admin::Arguments given(arguments, {operation.parameters.begin(), operation.parameters.end()});
  const RegistryCancellation cancellation(is_cancelled);
  Call call(session, operation.changes ? kChangeTimeout : kReadTimeout, is_cancelled, changes);
  if (operation.handler != nullptr) return operation.handler(call, given);
  const auto found = std::ranges::find(admin::all_operations(), operation.name, &admin::Operation::name);
  const auto start = [&](admin::Admin admin) { return found->start(admin, given); };
  return changes ? call.run(start) : call.read(start);
}

HttpResponse error_response(int32_t status, ErrorCode code, std::string_view text) {
  return {.status = status,
          .content_type = "application/json",
          .body = to_json(Fields{{"error", text}, {"code", error_name(code)}})};
}

HttpResponse error_response(const admin::Error& error) {
  return error_response(status_of(error.code), error.code, error.with_caveat(error.what()));
}

bool passes_filter(std::string_view name, const std::string& filter) {
  if (filter.size() > name.size()) return false;
  // Unlike find(), this takes linear time.
  return ::memmem(lower_case(name).data(), name.size(), lower_case(filter).data(), filter.size()) != nullptr;
}

}  // namespace ottla::console
