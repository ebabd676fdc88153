// The routes that read schemas, versions and subjects.
#include <algorithm>
#include <set>

#include "core/coordinators/registry/guid.h"
#include "core/coordinators/registry/operation.h"
#include "core/coordinators/registry/subject.h"
#include "core/foundation/model/limits/registry.h"

namespace ottla::registry {
namespace {

Versions versions_of_schema(const Operation& operation) {
  const Arguments& arguments = operation.arguments;
  return arguments.guid ? operation.state.versions_with_guid(*arguments.guid)
                        : operation.state.versions_with_id(arguments.context, arguments.id);
}

// A version that has the path's id or GUID, and that the caller may read.
OrRefusal<VersionPtr> find_readable_schema(Operation& operation) {
  const Arguments& arguments = operation.arguments;
  const auto is_readable = [&](const VersionPtr& version) { return operation.may_read(version->subject); };
  VersionPtr found = arguments.guid ? operation.state.find_by_guid(*arguments.guid, is_readable)
                                    : operation.state.find_by_id(arguments.context, arguments.id, is_readable);
  if (found != nullptr) return found;

  const Versions versions = versions_of_schema(operation);
  const std::string name = arguments.guid ? guid_text(*arguments.guid) : std::to_string(arguments.id);
  if (versions.empty()) return refuse(Code::no_schema, "Schema " + name + " not found");
  found = operation.first_readable(versions);
  if (found != nullptr) return found;
  // This logs the denial. Its message would reveal the subject.
  (void)operation.authorize(AclOperation::describe, versions[0]->subject);
  return refuse(Code::forbidden,
                operation.denial_text("Access to the schema " + name +
                                      " is denied; it needs DESCRIBE on the topic of a subject that uses it"));
}

OrRefusal<VersionPtr> find_readable_version(Operation& operation) {
  const VersionPtr numbered = operation.state.find(operation.subject, operation.arguments.version);
  if (numbered == nullptr || operation.first_readable({numbered}) == nullptr) {
    OTTLA_TRY_DONE(operation.authorize(AclOperation::describe, operation.arguments.subject));
    OTTLA_TRY_DONE(operation.authorize(AclOperation::describe, operation.subject));
  }
  return operation.find_version(operation.flag("deleted"));
}

void keep_readable(Operation& operation, Versions& versions) {
  std::string subject;
  bool is_readable = false;
  std::erase_if(versions, [&](const VersionPtr& version) {
    if (version->subject != subject) is_readable = operation.may_read(subject = version->subject);
    return !is_readable;
  });
}

// Applies the parameters `deleted` and `deletedOnly`.
void keep_wanted(const Operation& operation, Versions& versions) {
  const bool wants_live = !operation.flag("deletedOnly");
  const bool wants_deleted = !wants_live || operation.flag("deleted");
  std::erase_if(versions,
                [&](const VersionPtr& version) { return !(version->is_deleted ? wants_deleted : wants_live); });
}

// Keeps one version of each subject: the latest that is live, or else the latest.
void keep_latest(Versions& versions) {
  Versions kept;
  for (VersionPtr& version : versions) {
    if (kept.empty() || kept.back()->subject != version->subject) {
      kept.push_back(std::move(version));
    } else if (kept.back()->is_deleted || !version->is_deleted) {
      kept.back() = std::move(version);
    }
  }
  versions = std::move(kept);
}

// The readable versions that match `subjectPrefix`. A prefix that begins with ":*:" is for every context.
Versions versions_by_prefix(Operation& operation, std::string_view default_prefix) {
  constexpr std::string_view kEveryContext = ":*:";
  const std::string& context = operation.arguments.context;
  std::string_view prefix = operation.arguments.target.parameter("subjectPrefix").value_or(default_prefix);
  const bool is_everywhere = prefix.starts_with(kEveryContext) && context.empty();
  if (prefix.starts_with(kEveryContext)) prefix.remove_prefix(kEveryContext.size());
  const std::string qualified = qualify(prefix, context);
  const SubjectParts wanted = split_subject(qualified);

  Versions versions = operation.state.versions_with_prefix(is_everywhere ? std::string_view() : qualified);
  std::erase_if(versions, [&](const VersionPtr& version) {
    const SubjectParts parts = split_subject(version->subject);
    return !parts.name.starts_with(wanted.name) || (!is_everywhere && parts.context != wanted.context);
  });
  keep_readable(operation, versions);
  return versions;
}

template <class T>
void keep_page(const Operation& operation, std::vector<T>& items) {
  items.erase(items.begin(),
              items.begin() + static_cast<ptrdiff_t>(std::min(items.size(), operation.arguments.offset)));
  items.resize(std::min(items.size(), operation.arguments.limit));
}

// An array of the versions that `offset` and `limit` select.
JsonValue page_of(const Operation& operation, Versions versions, JsonValue (*to_json)(const Version&)) {
  keep_page(operation, versions);
  JsonValue list = JsonValue::array();
  for (const VersionPtr& version : versions) list.elements().push_back(to_json(*version));
  return list;
}

JsonValue subject_json(const Version& version) { return JsonValue::of_string(version.subject); }
JsonValue context_json(std::string_view context) { return JsonValue::of_string(context.empty() ? "." : context); }

void keep_one_of_each_id(Versions& versions) {
  std::map<std::pair<std::string_view, int32_t>, VersionPtr> by_id;
  for (const VersionPtr& version : versions) by_id.try_emplace({context_of(version->subject), version->id}, version);
  versions.clear();
  for (const auto& entry : by_id) versions.push_back(entry.second);
}

OrRefusal<Versions> readable_versions_of_schema(Operation& operation) {
  OTTLA_TRY_DONE(find_readable_schema(operation));
  Versions versions = versions_of_schema(operation);
  keep_readable(operation, versions);
  return versions;
}

Answer text_of(Operation& operation, const VersionPtr& version) {
  OTTLA_TRY(const auto contents, operation.formatted({version}));
  return verbatim_json(contents[0]->text);
}

}  // namespace

// The response has only what never changes, because a view that lags may give it.
Answer get_schema(Operation& operation) {
  OTTLA_TRY(const VersionPtr version, find_readable_schema(operation));
  OTTLA_TRY(const auto contents, operation.formatted({version}));
  JsonValue object = JsonValue::object();
  object.add("guid", JsonValue::of_string(guid_text(version->guid)));
  const std::string_view context = context_of(version->subject);
  if (context == operation.arguments.context) {
    object.add("id", JsonValue::of_integer(version->id));
    add_content(object, *contents[0]);
    return object;
  }
  // A GUID has led into a context that the client does not know.
  SchemaContent qualified = *contents[0];
  for (Reference& reference : qualified.references) {
    reference.subject = qualify(reference.subject, context);
    if (context_of(reference.subject).empty()) reference.subject.insert(0, ":.:");
  }
  add_content(object, qualified);
  return object;
}

Answer get_schema_text(Operation& operation) {
  OTTLA_TRY(const VersionPtr version, find_readable_schema(operation));
  return text_of(operation, version);
}

Answer list_subjects_of_schema(Operation& operation) {
  OTTLA_TRY(Versions versions, readable_versions_of_schema(operation));
  keep_wanted(operation, versions);
  keep_latest(versions);
  return page_of(operation, std::move(versions), subject_json);
}

Answer list_versions_of_schema(Operation& operation) {
  OTTLA_TRY(Versions versions, readable_versions_of_schema(operation));
  keep_wanted(operation, versions);
  return page_of(operation, std::move(versions), [](const Version& version) {
    JsonValue object = JsonValue::object();
    object.add("subject", subject_json(version));
    object.add("version", JsonValue::of_integer(version.number));
    return object;
  });
}

Answer list_ids_of_guid(Operation& operation) {
  OTTLA_TRY(Versions versions, readable_versions_of_schema(operation));
  keep_one_of_each_id(versions);
  return page_of(operation, std::move(versions), [](const Version& version) {
    JsonValue object = JsonValue::object();
    object.add("context", context_json(context_of(version.subject)));
    object.add("id", JsonValue::of_integer(version.id));
    return object;
  });
}

Answer list_schemas(Operation& operation) {
  Versions versions = versions_by_prefix(operation, "");
  keep_wanted(operation, versions);
  if (operation.flag("latestOnly")) keep_latest(versions);
  keep_page(operation, versions);
  constexpr size_t kOtherMembersSize = 100;
  size_t size = versions.size() * kOtherMembersSize;
  for (const VersionPtr& version : versions) size += version->subject.size() + version->content->size();
  const size_t size_max = operation.state.environment().response_size_max;
  if (size > size_max) {
    return refuse(Code::too_large, "The schemas have " + std::to_string(size) + " bytes; ask for at most " +
                                       std::to_string(size_max) + " with offset and limit");
  }
  OTTLA_TRY(auto contents, operation.formatted(versions));
  // Each is written at once, because a tree of them all would take many times the memory.
  auto render = [listed = std::move(versions), shown = std::move(contents)] {
    JsonValue list = JsonValue::array();
    for (size_t at = 0; at < listed.size(); ++at) {
      list.elements().push_back(verbatim_json(describe_version(*listed[at], *shown[at]).dump()));
    }
    return list;
  };
  if (size <= limits::kRegistryInlineListSizeMax) return render();
  operation.render = std::move(render);
  operation.rendered_size = size;
  return refuse(Code::needs_work, {});
}

Answer list_subjects(Operation& operation) {
  Versions versions = versions_by_prefix(operation, ":*:");
  keep_latest(versions);
  keep_wanted(operation, versions);
  return page_of(operation, std::move(versions), subject_json);
}

Answer list_contexts(Operation& operation) {
  Versions versions = operation.state.versions_with_prefix(":.");
  keep_readable(operation, versions);
  std::set<std::string_view> contexts{""};
  for (const VersionPtr& version : versions) contexts.insert(context_of(version->subject));
  JsonValue list = JsonValue::array();
  const std::string_view prefix = operation.arguments.target.parameter("contextPrefix").value_or("");
  for (const std::string_view context : contexts) {
    if (JsonValue name = context_json(context); name.text().starts_with(prefix)) list.elements().push_back(name);
  }
  keep_page(operation, list.elements());
  return list;
}

Answer list_versions(Operation& operation) {
  OTTLA_TRY_DONE(operation.require_subject(operation.flag("deleted") || operation.flag("deletedOnly")));
  Versions versions = operation.state.versions(operation.subject);
  keep_wanted(operation, versions);
  return page_of(operation, std::move(versions),
                 [](const Version& version) { return JsonValue::of_integer(version.number); });
}

Answer list_referrers(Operation& operation) {
  OTTLA_TRY(const VersionPtr referenced, operation.find_version(operation.arguments.version != kLatestVersion));
  Versions versions = operation.state.referrers(*referenced);
  keep_readable(operation, versions);
  keep_wanted(operation, versions);
  keep_one_of_each_id(versions);
  return page_of(operation, std::move(versions),
                 [](const Version& version) { return JsonValue::of_integer(version.id); });
}

Answer get_version(Operation& operation) {
  OTTLA_TRY(const VersionPtr version, find_readable_version(operation));
  return operation.describe(version);
}

Answer get_version_text(Operation& operation) {
  OTTLA_TRY(const VersionPtr version, find_readable_version(operation));
  return text_of(operation, version);
}

Answer get_version_by_metadata(Operation& operation) {
  OTTLA_TRY_DONE(operation.require_subject(operation.flag("deleted")));
  std::vector<std::string_view> keys;
  std::vector<std::string_view> values;
  for (const HttpField& field : operation.arguments.target.query) {
    if (field.name == "key") keys.push_back(field.value);
    if (field.name == "value") values.push_back(field.value);
  }
  if (keys.size() != values.size()) return refuse(Code::bad_request, "Expects one value parameter for each key");
  std::set<std::pair<std::string_view, std::string_view>> wanted;
  for (size_t at = 0; at < keys.size(); ++at) wanted.emplace(keys[at], values[at]);
  Versions versions = operation.state.versions(operation.subject);
  keep_wanted(operation, versions);
  for (; !versions.empty(); versions.pop_back()) {
    const auto has = [&](const auto& each) { return versions.back()->content->property(each.first) == each.second; };
    operation.cost += static_cast<int64_t>(std::min(wanted.size(), versions.back()->content->properties.size()) / 8);
    if (std::ranges::all_of(wanted, has)) return operation.describe(versions.back());
  }
  return refuse(Code::no_schema, "Schema not found: no version has these properties in its metadata");
}

}  // namespace ottla::registry
