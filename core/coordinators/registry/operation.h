// The handlers of the REST routes, and their view of one step of a call. Only this module uses this header.
#pragma once

#include "core/coordinators/registry/analysis.h"
#include "core/coordinators/registry/registry.h"

namespace ottla::registry {

// The error codes of Confluent's Schema Registry.
enum class Code : int32_t {
  // needs_work is not an error. The step ends, and the call continues after a job has run.
  needs_work = 0,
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

// The arguments in a request's path and query.
struct Arguments {
  HttpTarget target;
  // The context comes from the path /contexts/C/, or from the query parameter `subject`.
  std::string context;
  // The subject or scope is qualified with its context (subject.h).
  std::string subject;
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
  // If the request names an alias, this is the subject that the alias stands for.
  std::string subject;
  CoordinatorRecords records{};
  // The handler's cost towards the event loop's turn budget. Lookups in the state and schema analysis are counted
  // separately.
  int64_t cost = 0;
  // If a limit made the handler refuse the request, this field names that limit.
  std::optional<Limit> limit{};
  // A handler that returns needs_work may set this function to build the response in a job. The function must not use
  // the registry's state.
  std::function<JsonValue()> render{};
  // Estimates the size of the response that `render` builds.
  size_t rendered_size = 0;

  [[nodiscard]] bool flag(std::string_view parameter) const;

  // --- Access
  OrRefusal<void> authorize(AclOperation operation, std::string_view name) const;
  OrRefusal<void> authorize_cluster() const;
  // Appends the user's name to the message of a denial, and a hint on how to find the cause.
  [[nodiscard]] std::string denial_text(const std::string& message) const;
  [[nodiscard]] bool may_read(std::string_view name);
  // Returns the first schema version that the client may read. Access to the version's subject is enough, and so is
  // access to a schema that refers to the version.
  VersionPtr first_readable(const Versions& versions);

  // --- Steps that several routes share
  // Fails with needs_work if the open questions of the analysis need a job.
  OrRefusal<void> finish_analysis();
  [[nodiscard]] OrRefusal<void> require_subject(bool with_deleted) const;
  [[nodiscard]] OrRefusal<void> require_writable() const;
  // Returns the version that the request's path names.
  [[nodiscard]] OrRefusal<VersionPtr> find_version(bool with_deleted) const;
  // Returns the contents of the versions, in the format that the request asks for.
  OrRefusal<std::vector<SchemaContentPtr>> formatted(const Versions& versions);
  OrRefusal<JsonValue> describe(const VersionPtr& version);
  // Fails if the registry's state may not grow by `size` bytes.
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
