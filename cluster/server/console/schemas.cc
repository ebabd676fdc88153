// The schema registry's subjects, through its REST API and with the session's credentials.
#include <algorithm>

#include "cluster/server/console/api.h"

namespace ottla::console {
namespace {

JsonValue call_registry(Call& call, std::string_view method, const std::string& target, std::string_view body = {}) {
  call.check_open();
  auto result = call.registry()->call(method, target, body, call.deadline());
  // The registry may be another server with other users. Its refusal says nothing about the session.
  if (!result.ok() && result.error().code == ErrorCode::sasl_authentication_failed)
    throw admin::Error(ErrorCode::cluster_authorization_failed, result.error().text);
  return value_of(std::move(result));
}

// Null if the registry has no such thing, or the user may not see it.
JsonValue get_if_there(Call& call, const std::string& target) {
  try {
    return call_registry(call, "GET", target);
  } catch (const admin::Error& error) {
    if (error.code != ErrorCode::resource_not_found && error.code != ErrorCode::topic_authorization_failed) throw;
    return {};
  }
}

Json json_of(const JsonValue& value) { return Json::verbatim(value.dump()); }

}  // namespace

Json view_subjects(Call& call, const std::string& filter, size_t first, size_t count) {
  std::vector<std::string> names;
  if (value_of(call.registry()->may_have_schemas(call.deadline()))) {
    const JsonValue listed = call_registry(call, "GET", "/subjects");
    for (const JsonValue& subject : listed.elements()) {
      if (passes_filter(subject.text(), filter)) names.push_back(subject.text());
    }
  }
  std::ranges::sort(names);
  const Rows page(first, count, names.size());
  JsonArray subjects;
  for (size_t i = page.first; i < page.end; ++i) {
    JsonValue latest = get_if_there(call, subject_path(names[i]) + "/versions/latest");
    std::erase_if(latest.members(), [](const auto& member) {
      return member.name != "version" && member.name != "id" && member.name != "schemaType";
    });
    if (!latest.is_object()) latest = JsonValue::object();
    latest.add("subject", JsonValue::of_string(names[i]));
    subjects.add(json_of(latest));
  }
  return Fields{{"total", names.size()}, {"subjects", subjects}};
}

Json view_subject(Call& call, const std::string& subject, std::optional<int32_t> version,
                  std::optional<size_t> against) {
  const std::string path = subject_path(subject) + "/versions";
  const JsonValue versions = call_registry(call, "GET", path);
  const JsonValue shown = call_registry(call, "GET", path + "/" + (version ? std::to_string(*version) : "latest"));
  int64_t previous = 0;  // there is none
  for (const JsonValue& listed : versions.elements()) {
    if (listed.integer() < integer_member(shown, "version")) previous = listed.integer().value_or(0);
  }
  const size_t other = against.value_or(static_cast<size_t>(previous));
  const JsonValue config = get_if_there(call, "/config/" + percent_encode(subject) + "?defaultToGlobal=true");
  return Fields{
      {"versions", json_of(versions)},
      {"compatibility", text_member(config, "compatibilityLevel")},
      {"shown", json_of(shown)},
      {"against", other > 0 ? json_of(call_registry(call, "GET", path + "/" + std::to_string(other))) : Json()}};
}

Json register_schema(Call& call, const std::string& subject, const std::string& type, const std::string& schema,
                     const JsonValue* references, bool is_dry_run) {
  const std::string path = subject_path(subject) + "/versions";
  const Fields body{{"schemaType", type},
                    {"schema", schema},
                    {"references", references == nullptr ? Json::omitted() : json_of(*references)}};
  return json_of(
      call_registry(call, "POST", is_dry_run ? "/compatibility" + path + "?verbose=true" : path, body.text()));
}

Json delete_subject(Call& call, const std::string& subject) {
  return json_of(call_registry(call, "DELETE", subject_path(subject)));
}

}  // namespace ottla::console
