#include "cluster/server/console/api.h"

#include <algorithm>
#include <cstring>

#include "cluster/clients/admin/operations.h"
#include "core/foundation/base/ascii.h"

namespace ottla::console {
namespace {

constexpr Duration kReadTimeout = Duration::from_s(4);
constexpr Duration kChangeTimeout = Duration::from_s(30);

constexpr bool kIsChange = true;
constexpr ApiOperation kApiOperations[] = {
    {"login", ""},
    {"logout", ""},
    {"session", ""},
    {"simulate", ""},
    {"view_cluster", "", view_cluster},
    {"view_topics", "filter, internal, sort, descending, first, count", view_topics},
    {"view_topic", "topic, first, count", view_topic},
    {"view_topic_groups", "topic, first, count", view_topic_groups},
    {"view_groups", "filter, first, count", view_groups},
    {"view_group", "group, first, count", view_group},
    {"list_queries", "", list_queries},
    {"read_records",
     "topic, partition, partitions, from, cursor, after, limit, full, aborted, text, key, header, pattern, field",
     read_records},
    {"produce", "topic, partition, key, keyFormat, value, valueFormat, headers", produce, kIsChange},
    {"view_subjects", "filter, first, count", view_subjects},
    {"view_subject", "subject, version, against", view_subject},
    {"register_schema", "subject, schemaType, schema, references, dryRun", register_schema, kIsChange},
    {"delete_subject", "subject", delete_subject, kIsChange},
};

int32_t status_of(ErrorCode code) {
  using enum ErrorCode;
  if (code == sasl_authentication_failed) return 401;
  if (error_name(code).ends_with("AUTHORIZATION_FAILED")) return 403;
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
    if (operation.name == name) return {operation.name, operation.arguments, nullptr, operation.changes};
  }
  for (const ApiOperation& operation : kApiOperations) names.append(names.empty() ? "" : ", ").append(operation.name);
  for (const admin::Operation& operation : admin::all_operations()) names.append(", ").append(operation.name);
  throw admin::Error(ErrorCode::resource_not_found, "there is no operation " + std::string(name) + ", only " + names);
}

std::string run_operation(const ApiOperation& operation, Session& session, const JsonValue& arguments, bool changes,
                          const std::atomic<bool>& is_cancelled) {
  const admin::Arguments given(arguments, operation.arguments);
  const RegistryCancellation cancellation(is_cancelled);
  Call call(session, operation.changes ? kChangeTimeout : kReadTimeout, is_cancelled, changes);
  if (operation.handler != nullptr) return operation.handler(call, given);
  const auto found = std::ranges::find(admin::all_operations(), operation.name, &admin::Operation::name);
  const auto start = [&](admin::Admin admin) { return found->start(admin, given); };
  return changes ? call.run(start) : call.read(start);
}

HttpResponse error_response(int32_t status, ErrorCode code, std::string_view text) {
  HttpResponse response{.status = status, .content_type = "application/json"};
  JsonWriter json(response.body);
  json.begin_object();
  json.key("error"), json.string(text);
  json.key("code"), json.string(error_name(code));
  json.end_object();
  return response;
}

HttpResponse error_response(const admin::Error& error) {
  return error_response(status_of(error.code), error.code,
                        error.what() + (error.caveat.empty() ? "" : ". " + error.caveat));
}

Rows::Rows(const admin::Arguments& given, size_t total)
    : first(std::min(total, given.count("first", 0, 0, INT32_MAX))),
      end(std::min(total, first + given.count("count", 50, 1, limits::kConsoleRowsMax))) {}

bool passes_filter(std::string_view name, const std::string& filter) {
  if (filter.size() > name.size()) return false;
  // Unlike find(), this takes linear time.
  return ::memmem(lower_case(name).data(), name.size(), lower_case(filter).data(), filter.size()) != nullptr;
}

}  // namespace ottla::console
