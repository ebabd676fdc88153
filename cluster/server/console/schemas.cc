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

std::string subject_argument(const admin::Arguments& given) {
  std::string subject = given.text("subject");
  if (subject.empty()) admin::Arguments::refuse("subject", "a name");
  return subject;
}

}  // namespace

std::string view_subjects(Call& call, const admin::Arguments& given) {
  const std::string filter = given.text("filter", "");
  std::vector<std::string> names;
  if (value_of(call.registry()->may_have_schemas(call.deadline()))) {
    const JsonValue listed = call_registry(call, "GET", "/subjects");
    for (const JsonValue& subject : listed.elements()) {
      if (passes_filter(subject.text(), filter)) names.push_back(subject.text());
    }
  }
  std::ranges::sort(names);
  const Rows page(given, names.size());
  JsonValue result = JsonValue::object();
  result.add("total", JsonValue::of_integer(std::ssize(names)));
  JsonValue& subjects = result.add("subjects", JsonValue::array());
  for (size_t i = page.first; i < page.end; ++i) {
    JsonValue latest = get_if_there(call, subject_path(names[i]) + "/versions/latest");
    std::erase_if(latest.members(), [](const auto& member) {
      return member.name != "version" && member.name != "id" && member.name != "schemaType";
    });
    if (!latest.is_object()) latest = JsonValue::object();
    latest.add("subject", JsonValue::of_string(names[i]));
    subjects.elements().push_back(std::move(latest));
  }
  return result.dump();
}

std::string view_subject(Call& call, const admin::Arguments& given) {
  const std::string subject = subject_argument(given);
  const std::string path = subject_path(subject) + "/versions";
  JsonValue versions = call_registry(call, "GET", path);
  const auto wanted = given.number<int32_t>("version");
  JsonValue shown = call_registry(call, "GET", path + "/" + (wanted ? std::to_string(*wanted) : "latest"));
  int64_t previous = 0;  // there is none
  for (const JsonValue& version : versions.elements()) {
    if (version.integer() < integer_member(shown, "version")) previous = version.integer().value_or(0);
  }
  const size_t against = given.count("against", static_cast<size_t>(previous), 0, INT32_MAX);
  const JsonValue config = get_if_there(call, "/config/" + percent_encode(subject) + "?defaultToGlobal=true");
  const auto level = text_member(config, "compatibilityLevel");
  JsonValue result = JsonValue::object();
  result.add("versions", std::move(versions));
  result.add("compatibility", level ? JsonValue::of_string(*level) : JsonValue());
  result.add("shown", std::move(shown));
  result.add("against", against > 0 ? call_registry(call, "GET", path + "/" + std::to_string(against)) : JsonValue());
  return result.dump();
}

std::string register_schema(Call& call, const admin::Arguments& given) {
  const std::string path = subject_path(subject_argument(given)) + "/versions";
  JsonValue body = JsonValue::object();
  body.add("schemaType", JsonValue::of_string(given.text("schemaType", "AVRO")));
  body.add("schema", JsonValue::of_string(given.text("schema")));
  if (const JsonValue* references = given.find("references")) body.add("references", *references);
  return call_registry(call, "POST", given.flag("dryRun") ? "/compatibility" + path + "?verbose=true" : path,
                       body.dump())
      .dump();
}

std::string delete_subject(Call& call, const admin::Arguments& given) {
  return call_registry(call, "DELETE", subject_path(subject_argument(given))).dump();
}

}  // namespace ottla::console
