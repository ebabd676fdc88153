// The routes that delete. A soft delete hides a version, whose id still answers. A hard delete must follow a soft one.

#include "core/coordinators/registry/operation.h"
#include "core/coordinators/registry/records.h"
#include "core/coordinators/registry/subject.h"
#include "core/foundation/model/quoted.h"

namespace ottla::registry {
namespace {

constexpr char kNotDeletedFirst[] =
    " was not deleted first before being permanently deleted. Delete it without permanent=true first.";

// A soft-deleted schema still needs its references, so it prevents their hard delete.
OrRefusal<void> require_unreferenced(Operation& operation, const Version& version, bool is_hard,
                                     bool is_whole_subject) {
  for (const VersionPtr& referrer : operation.state.referrers(version)) {
    if ((referrer->is_deleted && !is_hard) || (is_whole_subject && referrer->subject == version.subject)) continue;
    const std::string name = operation.may_read(referrer->subject)
                                 ? "version " + std::to_string(referrer->number) + " of " + quoted(referrer->subject)
                                 : "another subject";
    return refuse(Code::referenced, "One or more references exist to the schema. Version " +
                                        std::to_string(version.number) + " of " + quoted(version.subject) +
                                        " is referenced by " + name + "; delete that " +
                                        (is_hard ? "permanently first" : "first"));
  }
  return {};
}

void write_hard_delete(Operation& operation, const Versions& versions) {
  const State& state = operation.state;
  const std::string& subject = operation.subject;
  CoordinatorRecords& records = operation.records;
  write_highest_id(records, context_of(subject), state.highest_id(context_of(subject)));
  for (const VersionPtr& version : versions) write_version_tombstone(records, *version);
  if (versions.size() < state.versions(subject).size()) return;
  write_subject_deletion(records, subject, std::nullopt);
  if (state.own_config(subject) != nullptr) write_config(records, subject, std::nullopt);
  if (state.own_mode(subject) != nullptr) write_mode(records, subject, std::nullopt);
}

}  // namespace

Answer delete_subject(Operation& operation) {
  const std::string& subject = operation.subject;
  const bool is_hard = operation.flag("permanent");
  OTTLA_TRY_DONE(operation.require_subject(true));
  const bool is_live = operation.state.latest(subject, false) != nullptr;
  if (!is_hard && !is_live) {
    return refuse(Code::subject_deleted, subject_text(subject) + " was soft deleted. Use permanent=true to remove it.");
  }
  if (is_hard && is_live) {
    return refuse(Code::subject_not_deleted, subject_text(subject) + kNotDeletedFirst);
  }
  OTTLA_TRY_DONE(operation.require_writable());
  const Versions versions = operation.state.versions(subject);
  JsonValue numbers = JsonValue::array();
  for (const VersionPtr& version : versions) {
    if (version->is_deleted != is_hard) continue;
    OTTLA_TRY_DONE(require_unreferenced(operation, *version, is_hard, true));
    numbers.elements().push_back(JsonValue::of_integer(version->number));
  }
  if (is_hard) {
    write_hard_delete(operation, versions);
  } else {
    // It covers every version, because compaction drops an earlier record of this kind.
    write_subject_deletion(operation.records, subject, versions.back()->number);
  }
  return numbers;
}

// A context ends with its last version, so nothing is left to delete. Its highest id stays.
Answer delete_context(Operation& operation) {
  if (!operation.subject.empty() && operation.state.versions_with_prefix(operation.subject).empty()) {
    return JsonValue::object();
  }
  return refuse(Code::context_not_empty, "The context is the default one, or has subjects; delete them permanently");
}

Answer delete_version(Operation& operation) {
  const bool is_hard = operation.flag("permanent");
  OTTLA_TRY(const VersionPtr version, operation.find_version(is_hard || operation.arguments.version != kLatestVersion));
  const std::string name = subject_text(version->subject) + " Version " + std::to_string(version->number);
  if (!is_hard && version->is_deleted) {
    return refuse(Code::version_deleted, name + " was soft deleted. Use permanent=true to remove it.");
  }
  if (is_hard && !version->is_deleted) {
    return refuse(Code::version_not_deleted, name + kNotDeletedFirst);
  }
  OTTLA_TRY_DONE(operation.require_writable());
  OTTLA_TRY_DONE(require_unreferenced(operation, *version, is_hard, false));
  if (is_hard) {
    write_hard_delete(operation, {version});
  } else {
    Version deleted = *version;
    deleted.is_deleted = true;
    write_version(operation.records, deleted);
  }
  return JsonValue::of_integer(version->number);
}

}  // namespace ottla::registry
