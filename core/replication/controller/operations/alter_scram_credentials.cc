// AlterUserScramCredentials: sets and deletes the SCRAM credentials of users. Each user may
// have one change in a request.
#include <map>
#include <set>

#include "core/access/credentials.h"
#include "core/foundation/model/limits/authentication.h"
#include "core/protocol/wire/records/metadata_security.h"
#include "core/replication/controller/operations/operations.h"

namespace ottla::operations {
namespace {

using ScramRequest = wire::AlterUserScramCredentialsRequest;
using ScramResponse = wire::AlterUserScramCredentialsResponse;

ApiError check_name(std::string_view user, int8_t mechanism) {
  if (user.empty() || user.size() > kUserNameSizeMax) {
    return {ErrorCode::unacceptable_credential,
            "A user needs a name of at most " + std::to_string(kUserNameSizeMax) + " bytes."};
  }
  if (mechanism == static_cast<int8_t>(ScramMechanism::sha256) ||
      mechanism == static_cast<int8_t>(ScramMechanism::sha512))
    return {};
  return {ErrorCode::unsupported_sasl_mechanism, "SCRAM mechanisms are 1 (SCRAM-SHA-256) and 2 (SCRAM-SHA-512)."};
}

ApiError check(const ScramRequest::Upsertion& requested) {
  if (ApiError error = check_name(requested.name, requested.mechanism)) return error;
  if (requested.iterations < kScramIterationsMin || requested.iterations > kScramIterationsMax) {
    return {ErrorCode::unacceptable_credential, "iterations: expects " + std::to_string(kScramIterationsMin) + " to " +
                                                    std::to_string(kScramIterationsMax) + ", not " +
                                                    std::to_string(requested.iterations) + "."};
  }
  // Anybody could compute the keys that follow from an empty one.
  if (requested.salted_password.view().empty())
    return {ErrorCode::unacceptable_credential, "The salted password is empty."};
  if (requested.salt.view().empty() || requested.salt.view().size() > limits::kScramSaltMax)
    return {ErrorCode::unacceptable_credential, "The salt is empty or too long."};
  return {};
}

void add(Operation& operation, const ScramRequest::Upsertion& requested) {
  const ScramCredential made =
      make_credential(static_cast<ScramMechanism>(requested.mechanism), requested.salted_password.view().text(),
                      requested.salt.view().text(), requested.iterations);
  operation.records.add(
      credential_record(requested.name.view(), static_cast<ScramMechanism>(requested.mechanism), made));
}

void remove(Operation& operation, const ScramRequest::Deletion& requested) {
  wire::RemoveUserScramCredentialRecord record;
  record.name = requested.name;
  record.mechanism = requested.mechanism;
  operation.records.add(record);
}

}  // namespace

wire::UserScramCredentialRecord credential_record(std::string_view user, ScramMechanism mechanism,
                                                  const ScramCredential& credential) {
  wire::UserScramCredentialRecord record;
  record.name = user;
  record.mechanism = static_cast<int8_t>(mechanism);
  record.salt = wire::Bytes(BytesView::of(credential.salt));
  record.stored_key = wire::Bytes(BytesView::of(credential.stored_key));
  record.server_key = wire::Bytes(BytesView::of(credential.server_key));
  record.iterations = credential.iterations;
  return record;
}

ScramResponse alter_scram_credentials(Operation& operation, const ScramRequest& request) {
  // Counts the requested changes for each user.
  std::map<std::string_view, int> changes;
  for (const ScramRequest::Deletion& deletion : request.deletions) ++changes[deletion.name.view()];
  for (const ScramRequest::Upsertion& upsertion : request.upsertions) ++changes[upsertion.name.view()];
  std::set<std::string_view> handled;
  const auto users = operation.arena.array<ScramResponse::User>(changes.size());
  size_t count = 0;
  const auto result = [&](wire::String user, const auto& validate, const auto& change) {
    if (!handled.insert(user.view()).second) return;
    ApiError error = validate();
    if (!error && changes[user.view()] > 1)
      error = {ErrorCode::duplicate_resource, "A user may have only one change in a request."};
    if (!error) change();
    users[count].user = user;
    error.write_to(users[count++], operation);
  };
  for (const ScramRequest::Deletion& deletion : request.deletions) {
    const auto validate = [&]() -> ApiError {
      if (ApiError error = check_name(deletion.name, deletion.mechanism)) return error;
      if (find_credential(operation.image, static_cast<ScramMechanism>(deletion.mechanism), deletion.name)) return {};
      return {ErrorCode::resource_not_found, "Attempt to delete a user credential that does not exist."};
    };
    result(deletion.name, validate, [&] { remove(operation, deletion); });
  }
  for (const ScramRequest::Upsertion& upsertion : request.upsertions) {
    result(upsertion.name, [&] { return check(upsertion); }, [&] { add(operation, upsertion); });
  }
  ScramResponse response;
  response.results = users;
  return response;
}

}  // namespace ottla::operations
