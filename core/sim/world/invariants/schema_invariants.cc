#include "core/sim/world/invariants/schema_invariants.h"

#include "core/coordinators/registry/entities.h"
#include "core/coordinators/registry/toy_format.h"

namespace ottla::sim {
namespace {

JsonValue json_body(const HttpResponse& response) { return parse_json(response.body).value_or({}); }

// Whether a write may have happened, or may still happen, although it was not acknowledged.
bool has_unknown_outcome(const std::optional<HttpResponse>& response) {
  return !response.has_value() || registry::int_member(json_body(*response), "error_code") == 50002;
}

bool can_read(const std::string& reader, const std::string& writer) {
  SchemaBudget unlimited;
  const auto parse = [&](const std::string& text) {
    return *toy_parser().parse(SchemaType::avro, text, {}, unlimited);
  };
  return parse(reader)->incompatibilities(*parse(writer)).empty();
}

}  // namespace

void SchemaInvariants::report(const Subject& subject, const std::string& what) {
  invariants_.report_violation("subject " + subject.qualified() + ": " + what);
}

void SchemaInvariants::observe(const Subject& subject, int32_t id, const std::string& text) {
  const std::string& known = texts_.try_emplace({subject.context, id}, text).first->second;
  if (known != text) report(subject, "id " + std::to_string(id) + " names another schema: " + text + " after " + known);
  if (refused_.contains(text)) report(subject, "a registration that was refused has happened: " + text);
}

bool SchemaInvariants::registered(Subject& subject, const std::string& text,
                                  const std::optional<HttpResponse>& response) {
  if (has_unknown_outcome(response)) {
    subject.may_be_written = true;
    return false;
  }
  if (response->status != 200) {
    if (response->status != 409 && response->status < 500) report(subject, "a registration got " + response->body);
    refused_.insert(text);
    return false;
  }
  subject.ids.push_back(registry::int_member(json_body(*response), "id").value_or(-1));
  observe(subject, subject.ids.back(), text);
  return true;
}

bool SchemaInvariants::deleted(Subject& subject, size_t node, const std::optional<HttpResponse>& response) {
  if (!response.has_value() || response->status >= 500) return false;
  const bool is_hard = subject.deletion == Deletion::hard_begun;
  if (response->status == 200) {
    subject.deletion = is_hard ? Deletion::hard : Deletion::soft;
    subject.deleting_node = node;
  } else if (!(is_hard && subject.may_be_written && invariants_.exempt(Exemption::late_registration))) {
    report(subject, "it was acknowledged, and its deletion got " + response->body);
  }
  return response->status == 200;
}

void SchemaInvariants::read_by_id(const Subject& before, const Subject& after, int32_t id, size_t node,
                                  const HttpResponse& response) {
  const std::string what = "id " + std::to_string(id) + " on node " + std::to_string(node + 1);
  if (response.status >= 500) return;
  if (response.status != 200) {
    if (after.deletion < Deletion::hard_begun) report(after, what + " was acknowledged, and got " + response.body);
    return;
  }
  observe(after, id, std::string(registry::text_member(json_body(response), "schema")));
  if (before.deletion == Deletion::hard && before.deleting_node == node && !excuses_as_stale(response))
    report(after, what + " is served after that node has deleted it");
}

void SchemaInvariants::listed(const Subject& before, const Subject& after, const HttpResponse& response) {
  if (response.status >= 500) return;
  if (response.status != 200) return report(after, "its list got " + response.body);
  std::set<int32_t> missing(before.ids.begin(), before.ids.end());
  std::string previous;
  JsonValue versions = json_body(response);
  for (const JsonValue& version : versions.elements()) {
    const int32_t id = registry::int_member(version, "id").value_or(-1);
    const int32_t number = registry::int_member(version, "version").value_or(-1);
    const std::string text(registry::text_member(version, "schema"));
    observe(after, id, text);
    missing.erase(id);
    if (!previous.empty() && !can_read(text, previous)) report(after, text + " cannot read " + previous);
    previous = text;
    // A late registration may begin a deleted subject anew.
    if (after.may_be_written && after.deletion != Deletion::none && invariants_.exempt(Exemption::late_registration))
      continue;
    if (ids_.try_emplace({after.qualified(), number}, id).first->second != id)
      report(after, "version " + std::to_string(number) + " has another id");
    if (before.deletion >= Deletion::soft && !excuses_as_stale(response))
      report(after, "it was deleted, and has come back");
  }
  if (!missing.empty() && after.deletion == Deletion::none && !excuses_as_stale(response))
    report(after, "id " + std::to_string(*missing.begin()) + " was acknowledged, and is not listed");
}

}  // namespace ottla::sim
