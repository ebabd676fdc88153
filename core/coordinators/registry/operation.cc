#include "core/coordinators/registry/operation.h"

#include <set>

#include "core/coordinators/registry/subject.h"
#include "core/foundation/model/quoted.h"

namespace ottla::registry {

bool Operation::flag(std::string_view parameter) const {
  const std::string_view value = arguments.target.parameter(parameter).value_or("");
  return value == "true" || value == "True" || value == "TRUE";
}

OrRefusal<void> Operation::authorize(AclOperation operation, std::string_view name) const {
  const std::string_view topic = topic_of_subject(name);
  if (permissions.on_topic(operation, topic, false)) return {};
  return refuse(Code::forbidden,
                denial_text("Access to the subject " + quoted(name) + " is denied; it needs " +
                            std::string(acl_operation_name(operation)) + " on the topic " + quoted(topic)));
}

OrRefusal<void> Operation::authorize_cluster() const {
  if (permissions.on_cluster(AclOperation::alter_configs)) return {};
  return refuse(Code::forbidden,
                denial_text("Access is denied; imports and global settings need ALTER_CONFIGS on the cluster"));
}

std::string Operation::denial_text(const std::string& message) const {
  return message + ". The user is " + permissions.user() +
         ". An administrator can find the cause with `ottla acl why`.";
}

bool Operation::may_read(std::string_view name) {
  ++cost;
  return permissions.on_topic(AclOperation::describe, topic_of_subject(name), true);
}

VersionPtr Operation::first_readable(const Versions& versions) {
  std::set<std::pair<std::string_view, int32_t>> seen;
  for (const VersionPtr& version : versions) {
    for (Versions users{version}; !users.empty();) {
      const VersionPtr user = std::move(users.back());
      users.pop_back();
      if (may_read(user->subject)) return version;
      if (!analysis.may_visit()) return nullptr;
      for (VersionPtr& referrer : state.referrers(*user)) {
        if (seen.emplace(referrer->subject, referrer->number).second) users.push_back(std::move(referrer));
      }
    }
  }
  return nullptr;
}

OrRefusal<void> Operation::finish_analysis() {
  const Analysis::Progress progress = analysis.finish();
  if (progress == Analysis::Progress::done) return {};
  if (progress == Analysis::Progress::needs_work) return refuse(Code::needs_work, {});
  limit = analysis.budget().exceeded();
  const char* const advice =
      limit == Limit::job_memory
          ? "; use smaller schemas, or raise that setting"
          : "; use smaller schemas, delete old versions, or choose a level that is not transitive";
  return refuse(Code::too_large, "Parsing and comparing the schemas takes " + analysis.budget().excess() + advice);
}

OrRefusal<void> Operation::require_subject(bool with_deleted) const {
  if (state.latest(subject, with_deleted) != nullptr) return {};
  const bool is_deleted = state.latest(subject, true) != nullptr;
  return refuse(Code::no_subject, subject_text(subject) + " not found." +
                                      (is_deleted ? " It is soft-deleted; use deleted=true to see it." : ""));
}

OrRefusal<void> Operation::require_writable() const {
  const Mode mode = state.mode(subject);
  if (mode != Mode::read_only && mode != Mode::read_only_override) return {};
  return refuse(Code::not_permitted, (subject.empty() ? "The registry" : "Subject " + subject) +
                                         " is in read-only mode; changes need READWRITE mode");
}

OrRefusal<VersionPtr> Operation::find_version(bool with_deleted) const {
  const int32_t number = arguments.version;
  VersionPtr version = number == kLatestVersion ? state.latest(subject, with_deleted) : state.find(subject, number);
  if (version != nullptr && (with_deleted || !version->is_deleted)) return version;
  OTTLA_TRY_DONE(require_subject(with_deleted));
  return refuse(Code::no_version, "Version " + std::to_string(number) + " not found. " + subject_text(subject) +
                                      (version != nullptr ? " has it soft-deleted; use deleted=true to see it."
                                                          : " has no such version."));
}

OrRefusal<std::vector<SchemaContentPtr>> Operation::formatted(const Versions& versions) {
  std::vector<SchemaContentPtr> contents;
  for (const VersionPtr& version : versions) contents.push_back(version->content);
  if (arguments.target.parameter("format") != "serialized") return contents;

  std::vector<FindingPtr> findings;
  for (const VersionPtr& version : versions) {
    const bool is_protobuf = version->content->type == SchemaType::protobuf;
    findings.push_back(is_protobuf ? analysis.ask(Question::serialized_text, analysis.parse(*version)) : nullptr);
  }
  OTTLA_TRY_DONE(finish_analysis());
  for (size_t at = 0; at < versions.size(); ++at) {
    if (findings[at] == nullptr) continue;
    if (findings[at]->texts.empty()) {
      return refuse(Code::invalid_schema, "The stored schema " + std::to_string(versions[at]->id) +
                                              " cannot be serialized: " + findings[at]->schema->error.value_or(""));
    }
    SchemaContent serialized = *contents[at];
    serialized.text = findings[at]->texts[0];
    contents[at] = std::make_shared<const SchemaContent>(std::move(serialized));
  }
  return contents;
}

Answer Operation::describe(const VersionPtr& version) {
  OTTLA_TRY(const auto contents, formatted({version}));
  return describe_version(*version, *contents[0]);
}

OrRefusal<void> Operation::require_memory(size_t size) {
  const Environment& environment = state.environment();
  if (state.counts().memory_size + size <= environment.state_size_max &&
      *environment.contents_size <= Environment::kStatesMax * environment.state_size_max) {
    return {};
  }
  limit = Limit::schema_memory;
  return refuse(Code::too_large,
                "The registry has at most " + std::to_string(environment.state_size_max) +
                    " bytes of memory; delete schemas with permanent=true, or raise ottla.memory.budget.bytes");
}

JsonValue describe_version(const Version& version, const SchemaContent& formatted) {
  JsonValue object = version_json(version);
  add_content(object, formatted);
  if (version.is_deleted) object.add("deleted", JsonValue::of_boolean(true));
  return object;
}

}  // namespace ottla::registry
