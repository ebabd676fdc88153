// One step of a call, as the handlers of the routes see it, and those handlers. Only this module uses it.
#pragma once

#include "core/coordinators/registry/analysis.h"
#include "core/coordinators/registry/registry.h"

namespace ottla::registry {

// Confluent's error codes.
enum class Code : int32_t {
  needs_work = 0,  // no error: the step ends, and the call goes on after a job
  bad_request = 400,
  no_route = 404,
  wrong_method = 405,
  wrong_media_type = 415,
  forbidden = 40301,
  no_subject = 40401,
  no_version = 40402,
  no_schema = 40403,
  subject_deleted = 40404,
  subject_not_deleted = 40405,
  version_deleted = 40406,
  version_not_deleted = 40407,
  no_config = 40408,
  no_mode = 40409,
  incompatible = 40901,
  invalid_schema = 42201,
  invalid_version = 42202,
  invalid_config = 42203,
  invalid_mode = 42204,
  not_permitted = 42205,
  referenced = 42206,
  invalid_subject = 42208,
  too_large = 42209,
  context_not_empty = 42211,
};

struct Refusal {
  Code code;
  std::string message;
};
template <class T>
using OrRefusal = Result<T, Refusal>;
inline Failure<Refusal> refuse(Code code, std::string message) { return Failure(Refusal{code, std::move(message)}); }

// A message about a subject begins as Confluent's does, because tests of applications look for those words. The name
// must have passed check_scope_name().
inline std::string subject_text(const std::string& name) { return "Subject '" + name + "'"; }

// What a request's target says.
struct Arguments {
  HttpTarget target;
  std::string context;  // of /contexts/C/, or of the parameter `subject`
  std::string subject;  // a qualified subject or scope
  int32_t version = kLatestVersion;
  int32_t id = 0;
  std::optional<Uuid> guid;
  size_t offset = 0;
  size_t limit = SIZE_MAX;
};

struct Operation {
  const Arguments& arguments;
  const JsonValue& body;
  std::string_view cluster_id;
  State& state;
  const Permissions& permissions;
  Analysis& analysis;
  std::string subject;  // after an alias was followed
  CoordinatorRecords records{};
  int64_t cost = 0;              // beyond that of the state's lookups and of the analysis
  std::optional<Limit> limit{};  // that made it refuse
  // With needs_work: it makes the answer in a job, and does not use the state.
  std::function<JsonValue()> render{};
  size_t rendered_size = 0;  // about that of this answer

  [[nodiscard]] bool flag(std::string_view parameter) const;

  // --- Access
  OrRefusal<void> authorize(AclOperation operation, std::string_view name) const;
  OrRefusal<void> authorize_cluster() const;
  // Appends the user, and where to look, to the message of a denial.
  [[nodiscard]] std::string denial_text(const std::string& message) const;
  [[nodiscard]] bool may_read(std::string_view name);
  // The first version that the caller may read, in its own subject or through a schema that refers to it.
  VersionPtr first_readable(const Versions& versions);

  // --- What several routes do
  // Refuses with needs_work if a job has to do what the analysis was asked for.
  OrRefusal<void> finish_analysis();
  [[nodiscard]] OrRefusal<void> require_subject(bool with_deleted) const;
  [[nodiscard]] OrRefusal<void> require_writable() const;
  // The version that the path names.
  [[nodiscard]] OrRefusal<VersionPtr> find_version(bool with_deleted) const;
  // The versions' contents, in the format that the request asks for.
  OrRefusal<std::vector<SchemaContentPtr>> formatted(const Versions& versions);
  OrRefusal<JsonValue> describe(const VersionPtr& version);
  // Refuses if the state may not grow by this much.
  OrRefusal<void> require_memory(size_t size);
};

JsonValue describe_version(const Version& version, const SchemaContent& formatted);

using Answer = OrRefusal<JsonValue>;

// reading.cc
Answer get_schema(Operation& operation);
Answer get_schema_text(Operation& operation);
Answer list_subjects_of_schema(Operation& operation);
Answer list_versions_of_schema(Operation& operation);
Answer list_ids_of_guid(Operation& operation);
Answer list_schemas(Operation& operation);
Answer list_subjects(Operation& operation);
Answer list_contexts(Operation& operation);
Answer list_versions(Operation& operation);
Answer list_referrers(Operation& operation);
Answer get_version(Operation& operation);
Answer get_version_text(Operation& operation);
Answer get_version_by_metadata(Operation& operation);
// registering.cc
Answer register_schema(Operation& operation);
Answer look_up_schema(Operation& operation);
Answer check_against_subject(Operation& operation);
Answer check_against_version(Operation& operation);
// deleting.cc
Answer delete_subject(Operation& operation);
Answer delete_version(Operation& operation);
Answer delete_context(Operation& operation);
// configuring.cc
Answer get_config(Operation& operation);
Answer put_config(Operation& operation);
Answer delete_config(Operation& operation);
Answer get_mode(Operation& operation);
Answer put_mode(Operation& operation);
Answer delete_mode(Operation& operation);
Answer get_id_floor(Operation& operation);
Answer put_id_floor(Operation& operation);

}  // namespace ottla::registry
