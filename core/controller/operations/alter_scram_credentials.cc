// AlterUserScramCredentials: sets and deletes the passwords of users, or rather what their hashes are. Each user may
// have one change in a request.
#include <map>
#include <set>

#include "core/access/credentials.h"
#include "core/controller/operations/operations.h"
#include "core/model/limits.h"
#include "core/wire/records/metadata_security.h"

namespace ottla::operations {
namespace {

using Request = wire::AlterUserScramCredentialsRequest;
using Response = wire::AlterUserScramCredentialsResponse;

Refusal check_name(std::string_view user, int8_t mechanism) {
  if (user.empty() || user.size() > kUserNameSizeMax) {
    return {ErrorCode::unacceptable_credential,
            "A user needs a name of at most " + std::to_string(kUserNameSizeMax) + " bytes."};
  }
  if (mechanism == static_cast<int8_t>(ScramMechanism::sha256) ||
      mechanism == static_cast<int8_t>(ScramMechanism::sha512))
    return {};
  return {ErrorCode::unsupported_sasl_mechanism, "SCRAM mechanisms are 1 (SCRAM-SHA-256) and 2 (SCRAM-SHA-512)."};
}

Refusal check(const Request::Upsertion& asked) {
  if (Refusal refusal = check_name(asked.name, asked.mechanism)) return refusal;
  if (asked.iterations < kScramIterationsMin || asked.iterations > kScramIterationsMax) {
    return {ErrorCode::unacceptable_credential, "iterations: expects " + std::to_string(kScramIterationsMin) + " to " +
                                                    std::to_string(kScramIterationsMax) + ", not " +
                                                    std::to_string(asked.iterations) + "."};
  }
  const size_t size = asked.mechanism == static_cast<int8_t>(ScramMechanism::sha256) ? 32 : 64;
  if (asked.salted_password.view().size() != size)
    return {ErrorCode::unacceptable_credential, "The salted password must have " + std::to_string(size) + " bytes."};
  if (asked.salt.view().empty() || asked.salt.view().size() > limits::kScramSaltMax)
    return {ErrorCode::unacceptable_credential, "The salt is empty or too long."};
  return {};
}

void add(Operation& operation, const Request::Upsertion& asked) {
  const ScramCredential made =
      make_credential(static_cast<ScramMechanism>(asked.mechanism), asked.salted_password.view().text(),
                      asked.salt.view().text(), asked.iterations);
  operation.records.add(credential_record(asked.name.view(), static_cast<ScramMechanism>(asked.mechanism), made));
}

void remove(Operation& operation, const Request::Deletion& asked) {
  wire::RemoveUserScramCredentialRecord record;
  record.name = asked.name;
  record.mechanism = asked.mechanism;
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

Response alter_scram_credentials(Operation& operation, const Request& request) {
  std::map<std::string_view, int> changes;  // of each user
  for (const Request::Deletion& one : request.deletions) ++changes[one.name.view()];
  for (const Request::Upsertion& one : request.upsertions) ++changes[one.name.view()];
  std::set<std::string_view> answered;
  const auto users = operation.arena.array<Response::User>(changes.size());
  size_t count = 0;
  const auto answer = [&](wire::String user, const auto& check_it, const auto& change) {
    if (!answered.insert(user.view()).second) return;
    Refusal refusal;
    if (changes[user.view()] > 1) {
      refusal = {ErrorCode::duplicate_resource, "A user may have only one change in a request."};
    } else {
      refusal = check_it();
    }
    if (!refusal) change();
    users[count].user = user;
    refusal.write_to(users[count++], operation);
  };
  for (const Request::Deletion& one : request.deletions) {
    const auto check_it = [&]() -> Refusal {
      if (Refusal refusal = check_name(one.name, one.mechanism)) return refusal;
      if (find_credential(operation.image, static_cast<ScramMechanism>(one.mechanism), one.name)) return {};
      return {ErrorCode::resource_not_found, "The user has no such credential."};
    };
    answer(one.name, check_it, [&] { remove(operation, one); });
  }
  for (const Request::Upsertion& one : request.upsertions) {
    answer(
        one.name, [&] { return check(one); }, [&] { add(operation, one); });
  }
  Response response;
  response.results = users;
  return response;
}

}  // namespace ottla::operations
