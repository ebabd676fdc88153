#include "cluster/cli/admin/schema_import.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "cluster/cli/admin/registry_requests.h"
#include "cluster/cli/record_client.h"
#include "cluster/clients/admin/fields.h"

namespace ottla::cli {
namespace {

using VersionName = std::pair<std::string, int32_t>;

struct SourceVersion {
  JsonValue json;  // as the source has sent it
  SchemaDefinition definition;
  bool is_deleted = false;
  bool is_in_target = false;
  bool is_deleted_in_target = false;
};
using SourceVersions = std::map<VersionName, SourceVersion>;

std::string version_text(const VersionName& name) {
  return "version " + std::to_string(name.second) + " of subject " + name.first;
}

void stop_if_interrupted() {
  if (is_interrupted()) throw CommandError("interrupted; run the same command again to continue the import");
}

const JsonValue& exported_member(const JsonValue& object, std::string_view name) {
  if (object.find(name) == nullptr) throw CommandError("the exported schemas lack the member " + std::string(name));
  return *object.find(name);
}

SourceVersions read_versions(const JsonValue& exported) {
  SourceVersions versions;
  for (const auto& [subject, entries] : exported_member(exported, "subjects").members()) {
    for (const JsonValue& entry : entries.elements()) {
      const VersionName name(subject, integer_member(entry, "version").value_or(0));
      const JsonValue& json = exported_member(entry, "schema");
      auto definition = expect_ok(SchemaDefinition::from_json(json), version_text(name) + ": ");
      if (!integer_member(json, "id")) throw CommandError(version_text(name) + " has no id");
      versions[name] = {json, std::move(definition), exported_member(entry, "deleted").is_true()};
    }
  }
  return versions;
}

std::string config_path(const std::string& subject) {
  return subject.empty() ? "/config" : "/config/" + percent_encode(subject);
}

std::string mode_path(const std::string& subject) { return "/mode/" + percent_encode(subject); }

// Throws unless the target has this version as the source has it.
void expect_same(RegistryClient& target, const VersionName& name, const SourceVersion& version) {
  const JsonValue found = fetch_version(target, name.first, name.second);
  const auto definition = SchemaDefinition::from_json(found);
  const auto guid = text_member(version.json, "guid");
  const int32_t id = *integer_member(version.json, "id");
  std::string difference;
  if (const auto other = integer_member(found, "id"); other != id) {
    difference = "the id " + std::to_string(other.value_or(-1)) + " here, and " + std::to_string(id) + " in the source";
  } else if (!definition.ok() || definition->to_json().dump() != version.definition.to_json().dump()) {
    difference = "a different schema here than in the source";
  } else if (guid && text_member(found, "guid").value_or(*guid) != *guid) {
    difference = "a different GUID here than in the source";
  }
  if (!difference.empty()) throw CommandError(version_text(name) + " has " + difference);
}

void renumber_taken_versions(RegistryClient& target, const std::string& subject, SourceVersions& versions,
                             ImportReport& report) {
  // Maps each version in the target registry to its schema id.
  std::map<int32_t, int32_t> ids;
  for (const int32_t number : fetch_versions(target, subject, true))
    ids[number] = integer_member(fetch_version(target, subject, number), "id").value_or(-1);
  const auto is_referenced = [&](const VersionName& name) {
    return std::ranges::any_of(versions, [&](const auto& other) {
      return std::ranges::any_of(other.second.definition.references, [&](const auto& reference) {
        return VersionName(referenced_subject(other.first.first, reference.subject), reference.version) == name;
      });
    });
  };
  std::vector<SourceVersions::node_type> taken;
  for (const auto& [number, id] : ids) {
    const auto found = versions.find({subject, number});
    if (found != versions.end() && integer_member(found->second.json, "id") != id && !is_referenced(found->first))
      taken.push_back(versions.extract(found));
  }
  for (SourceVersions::node_type& version : taken) {
    const int32_t id = *integer_member(version.mapped().json, "id");
    const auto holder = std::ranges::find(ids, id, [](const auto& present) { return present.second; });
    if (holder != ids.end()) {
      expect_same(target, {subject, holder->first}, version.mapped());
      continue;
    }
    report.renumbered.push_back(
        version_text(version.key()) +
        " is a different schema at the target. The source's schema is copied as a deleted version, so that its id " +
        std::to_string(id) + " still resolves");
    version.key().second = ids.rbegin()->first + 1;
    while (versions.contains(version.key())) ++version.key().second;
    version.mapped().is_deleted = true;
    versions.insert(std::move(version));
  }
}

void compare_with_target(RegistryClient& target, const std::set<std::string>& subjects, SourceVersions& versions) {
  for (const std::string& subject : subjects) {
    stop_if_interrupted();
    const std::vector<int32_t> all = fetch_versions(target, subject, true);
    const std::vector<int32_t> live = all.empty() ? all : fetch_versions(target, subject, false);
    for (const int32_t number : all) {
      const auto found = versions.find({subject, number});
      if (found == versions.end()) continue;
      expect_same(target, found->first, found->second);
      found->second.is_in_target = true;
      found->second.is_deleted_in_target = !std::ranges::binary_search(live, number);
    }
  }
}

// Throws if the id of a version that is to be imported names another schema in the target.
void expect_free_ids(RegistryClient& target, const SourceVersions& versions) {
  for (const auto& [name, version] : versions) {
    if (version.is_in_target) continue;
    stop_if_interrupted();
    const std::string id = std::to_string(*integer_member(version.json, "id"));
    const std::string_view context = context_prefix(name.first);
    const auto found = find_in_registry(
        target, "/schemas/ids/" + id + "?subject=" + percent_encode(context.empty() ? ":.:" : context));
    if (!found) continue;
    const auto definition = SchemaDefinition::from_json(*found);
    if (definition.ok() && definition->to_json().dump() == version.definition.to_json().dump()) continue;
    throw CommandError(version_text(name) + " has the id " + id + ", which belongs to a different schema here");
  }
}

// Each version comes after those that it refers to.
std::vector<VersionName> in_order_of_references(const SourceVersions& versions) {
  std::vector<VersionName> order;
  std::set<VersionName> seen;
  for (const auto& [root, unused] : versions) {
    if (!seen.insert(root).second) continue;
    std::vector<std::pair<VersionName, size_t>> path{{root, 0}};  // with the next reference of each
    while (!path.empty()) {
      const VersionName name = path.back().first;
      const auto& references = versions.at(name).definition.references;
      if (path.back().second == references.size()) {
        order.push_back(name);
        path.pop_back();
        continue;
      }
      const SchemaDefinition::Reference& reference = references[path.back().second++];
      const VersionName other(referenced_subject(name.first, reference.subject), reference.version);
      if (versions.contains(other) && seen.insert(other).second) path.emplace_back(other, 0);
    }
  }
  return order;
}

// Keeps one subject at a time in the mode IMPORT. So the others take registrations, and a killed import leaves at most
// one behind.
class ImportMode {
 public:
  ImportMode(RegistryClient& target, ImportReport& report) : target_(target), report_(report) {}

  void enter(const std::string& subject) {
    if (subject_ == subject) return;
    leave();
    const auto own = find_in_registry(target_, mode_path(subject));
    before_ = own ? text_member(*own, "mode").value_or("") : "";
    subject_ = subject;
    set(subject, "IMPORT");
  }

  void leave() {
    const auto subject = std::exchange(subject_, std::nullopt);
    if (!subject) return;
    if (before_ == "IMPORT") {
      report_.warnings.push_back("subject " + *subject + " was already in IMPORT mode, and stays in it");
    }
    try {
      before_.empty() ? void(find_in_registry(target_, mode_path(*subject), "DELETE")) : set(*subject, before_);
    } catch (const CommandError& error) {
      throw CommandError("subject " + *subject + " may have been left in IMPORT mode: " + error.what());
    }
  }

 private:
  void set(const std::string& subject, std::string_view mode) {
    call_registry(target_, "PUT", mode_path(subject) + "?force=true", admin::Fields{{"mode", mode}}.text());
  }

  RegistryClient& target_;
  ImportReport& report_;
  std::optional<std::string> subject_;
  std::string before_;  // its own mode; empty: it had none
};

// False: the target refuses it. That must not keep the rest from being imported, and the report has the reason.
bool offer(RegistryClient& target, std::string_view method, const std::string& path, const JsonValue& body,
           const std::string& what, ImportReport& report) {
  const auto done = target.call(method, path, body.dump(), registry_deadline());
  if (done.ok()) return true;
  if (done.error().code != ErrorCode::invalid_argument) throw CommandError(what + ": " + done.error().text);
  report.warnings.push_back(what + " was not imported: " + done.error().text);
  ++report.refused_count;
  return false;
}

bool import_version(RegistryClient& target, const VersionName& name, const SourceVersion& version,
                    ImportReport& report) {
  JsonValue body = version.definition.to_json();
  body.add("version", JsonValue::of_integer(name.second));
  for (const char* member : {"id", "guid", "metadata", "ruleSet"}) {
    if (const JsonValue* value = version.json.find(member)) body.add(member, *value);
  }
  if (!offer(target, "POST", subject_path(name.first) + "/versions", body, version_text(name), report)) return false;
  expect_same(target, name, version);
  return true;
}

void import_versions(RegistryClient& target, const SourceVersions& versions, ImportMode& mode, ImportReport& report) {
  const std::vector<VersionName> order = in_order_of_references(versions);
  std::set<VersionName> refused;
  for (const VersionName& name : order) {
    const SourceVersion& version = versions.at(name);
    if (version.is_in_target) {
      ++report.present_count;
      continue;
    }
    stop_if_interrupted();
    mode.enter(name.first);
    if (import_version(target, name, version, report)) {
      ++report.imported_count;
    } else {
      refused.insert(name);
    }
  }
  // A version can be deleted only after those that refer to it.
  for (auto name = order.rbegin(); name != order.rend(); ++name) {
    const SourceVersion& version = versions.at(*name);
    if (!version.is_deleted && version.is_deleted_in_target) {
      report.warnings.push_back(version_text(*name) + " is deleted here but not in the source, and stays deleted");
    }
    if (!version.is_deleted || version.is_deleted_in_target || refused.contains(*name)) continue;
    stop_if_interrupted();
    mode.enter(name->first);
    call_registry(target, "DELETE", subject_path(name->first) + "/versions/" + std::to_string(name->second));
    ++report.deleted_count;
  }
}

// Returns whether it has changed something. An empty subject means the global config.
bool import_config(RegistryClient& target, const std::string& subject, JsonValue wanted, ImportReport& report) {
  const std::string path = config_path(subject);
  const JsonValue present = find_in_registry(target, path).value_or(JsonValue());
  bool differs = false;
  for (JsonValue::Member& member : wanted.members()) {
    const JsonValue* other = present.find(member.name);
    differs |= !member.value.is_null() && (other == nullptr || other->dump() != member.value.dump());
    if (member.name == "compatibilityLevel") member.name = "compatibility";
  }
  const std::string what = subject.empty() ? "the global config" : "the config of " + subject;
  return differs && offer(target, "PUT", path, wanted, what, report);
}

}  // namespace

JsonValue export_schemas(RegistryClient& source) {
  std::set<std::string> names = fetch_subjects(source, true);
  JsonValue subjects = JsonValue::object();
  for (const std::string& subject : names) {
    // A version that is registered between the two lists must not look deleted.
    const std::vector<int32_t> all = fetch_versions(source, subject, true);
    const std::vector<int32_t> live = fetch_versions(source, subject, false);
    JsonValue& entries = subjects.members().emplace_back(JsonValue::Member{subject, JsonValue::array()}).value;
    for (const int32_t number : all) {
      stop_if_interrupted();
      JsonValue& entry = entries.elements().emplace_back(JsonValue::object());
      entry.add("version", JsonValue::of_integer(number));
      entry.add("deleted", JsonValue::of_boolean(!std::ranges::binary_search(live, number)));
      entry.add("schema", fetch_version(source, subject, number));
    }
  }
  names.merge(fetch_contexts(source));
  names.emplace();
  JsonValue configs = JsonValue::object();
  for (const std::string& subject : names) {
    stop_if_interrupted();
    if (auto config = find_in_registry(source, config_path(subject)))
      configs.members().push_back({subject, std::move(*config)});
  }
  JsonValue exported = JsonValue::object();
  exported.add("subjects", std::move(subjects));
  exported.add("configs", std::move(configs));
  return exported;
}

ImportReport import_schemas(const JsonValue& exported, RegistryClient& target, ImportOptions options) {
  std::set<std::string> subjects;
  for (const auto& subject : exported_member(exported, "subjects").members()) subjects.insert(subject.name);
  SourceVersions versions = read_versions(exported);
  ImportReport report{.subject_count = subjects.size()};
  try {
    compare_with_target(target, subjects, versions);
  } catch (const CommandError&) {
    if (!options.renumbers || is_interrupted()) throw;
    for (const std::string& subject : subjects) renumber_taken_versions(target, subject, versions, report);
    compare_with_target(target, subjects, versions);
  }
  expect_free_ids(target, versions);
  for (auto& [name, version] : versions) {
    if (options.only_adds && version.is_in_target) version.is_deleted = version.is_deleted_in_target;
  }
  ImportMode mode(target, report);
  try {
    import_versions(target, versions, mode, report);
  } catch (const CommandError& error) {
    try {
      mode.leave();
    } catch (const CommandError& second) {
      throw CommandError(std::string(error.what()) + "; " + second.what());
    }
    throw;
  }
  mode.leave();
  // Configs come last: their default metadata would change the schemas, and a delete may take a config along.
  for (const auto& [subject, config] : exported_member(exported, "configs").members()) {
    stop_if_interrupted();
    if (options.only_adds && find_in_registry(target, config_path(subject))) continue;
    if (import_config(target, subject, config, report)) ++report.config_count;
  }
  return report;
}

void end_import_modes(const JsonValue& exported, RegistryClient& target) {
  for (const auto& subject : exported_member(exported, "subjects").members()) {
    const auto mode = find_in_registry(target, mode_path(subject.name));
    if (mode && text_member(*mode, "mode") == "IMPORT") find_in_registry(target, mode_path(subject.name), "DELETE");
  }
}

}  // namespace ottla::cli
