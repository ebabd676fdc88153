// DescribeUserScramCredentials, version 0: the SCRAM mechanisms of users. A user that is asked for by name and
// has none is RESOURCE_NOT_FOUND, or DUPLICATE_RESOURCE if it is named twice.
#include "core/protocol/wire/messages/50_describe_user_scram_credentials.h"

#include <map>
#include <string>
#include <vector>

#include "core/access/credentials.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/api/services.h"

namespace ottla::api::describe_user_scram_credentials {

void handle(Services& services, RequestContextPtr context, const wire::DescribeUserScramCredentialsRequest& request) {
  using Response = wire::DescribeUserScramCredentialsResponse;
  if (!RequestAuthorizer(services, *context).cluster(AclOperation::describe)) {
    Response refusal;
    refusal.error_code = static_cast<int16_t>(ErrorCode::cluster_authorization_failed);
    const auto results = context->arena().array<Response::User>(request.users.or_empty().size());
    for (auto& result : results) result.error_code = refusal.error_code;
    refusal.results = results;
    return context->respond(refusal);
  }
  wire::Arena& arena = context->arena();
  std::map<std::string, std::vector<Response::CredentialInfo>, std::less<>> known;
  for_each_credential(*services.image, [&](std::string_view user, ScramMechanism mechanism, int32_t iterations) {
    known[std::string(user)].push_back({static_cast<int8_t>(mechanism), iterations});
  });
  // This counts how often the request names each user.
  std::map<std::string_view, int> wanted;
  for (const auto& user : request.users.or_empty()) ++wanted[user.name.view()];
  if (wanted.empty()) {
    for (const auto& entry : known) wanted.emplace(entry.first, 1);
  }

  const auto results = arena.array<Response::User>(wanted.size());
  size_t count = 0;
  for (const auto& [name, times] : wanted) {
    Response::User& result = results[count++];
    result.user = arena.copy(name);
    result.error_message = wire::null;
    const auto found = known.find(name);
    if (times > 1 || found == known.end()) {
      result.error_code =
          static_cast<int16_t>(times > 1 ? ErrorCode::duplicate_resource : ErrorCode::resource_not_found);
      result.error_message = times > 1 ? "The user is named more than once." : "The user has no SCRAM credentials.";
      continue;
    }
    result.credential_infos = arena.copy_array(found->second);
  }
  Response response;
  response.error_message = wire::null;
  response.results = results;
  context->respond(response);
}

}  // namespace ottla::api::describe_user_scram_credentials
