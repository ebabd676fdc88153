#include "core/broker/security/registry_writes.h"

#include <algorithm>

#include "core/foundation/json/json.h"
#include "core/foundation/model/limits/audit.h"
#include "core/foundation/model/limits/registry.h"

namespace ottla {
namespace {

constexpr std::string_view kRecordedMembers[] = {"id",    "version",   "schemaType", "compatibility",
                                                 "alias", "normalize", "mode",       "error_code"};

void add_short_member(JsonValue& to, std::string_view name, const JsonValue& value) {
  to.add(name, value.text().size() <= limits::kAuditNameSizeMax ? value : JsonValue());
}

// Copies the recorded members of a JSON body. Schemas, their rules and their metadata are left out, because they are
// large and may contain secrets. Returns false if the body is too large to parse on the event loop.
bool add_registry_members(JsonValue& to, std::string_view body) {
  if (body.size() > limits::kRegistryInlineBodySizeMax) return false;
  const auto parsed = parse_json(body);
  if (!parsed.ok()) return true;
  // The response to a deletion is a bare version or a list of versions, not an object.
  if (!parsed->is_object() && to.members().empty()) to.add("versions", *parsed);
  for (const auto& [name, value] : parsed->members()) {
    if (!value.is_array() && !value.is_object() &&
        std::ranges::find(kRecordedMembers, name) != std::end(kRecordedMembers))
      add_short_member(to, name, value);
  }
  return true;
}

}  // namespace

void audit_registry_write(AuditLog& log, const Principal& principal, std::string_view client,
                          const HttpRequest& request, const HttpResponse* response, size_t paid_size) {
  // Only known query parameters are recorded, because the query string may contain anything, even a token.
  const HttpTarget target = HttpTarget::parse(request.target).value_or(HttpTarget());
  std::string path;
  for (const std::string& segment : target.path) path += '/' + percent_encode(segment);
  JsonValue asked = JsonValue::object();
  asked.add("path", JsonValue::of_string(path));
  for (const char* name : {"permanent", "force"}) {
    if (const auto value = target.parameter(name)) add_short_member(asked, name, JsonValue::of_string(*value));
  }
  JsonValue got = JsonValue::object();
  bool is_whole = add_registry_members(asked, request.body);
  if (response != nullptr) is_whole &= add_registry_members(got, response->body);
  const AuditEntry entry{.operation = request.method,
                         .outcome = response == nullptr ? AuditOutcome::unknown : outcome_of_status(response->status),
                         .principal = principal,
                         .client = client,
                         .via = "registry",
                         .request = asked.dump(),
                         .response = response == nullptr ? "" : got.dump(),
                         .is_truncated = !is_whole};
  log.add_admitted(entry, paid_size);
}

}  // namespace ottla
