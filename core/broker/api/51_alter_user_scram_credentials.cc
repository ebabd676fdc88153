// AlterUserScramCredentials, version 0: forwarded to the controller.
#include "core/protocol/wire/messages/51_alter_user_scram_credentials.h"

#include <set>

#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::alter_user_scram_credentials {
namespace {

using Request = wire::AlterUserScramCredentialsRequest;

void refuse(RequestContext& context, const Request& request, ErrorCode error, std::string_view why) {
  using Response = wire::AlterUserScramCredentialsResponse;
  std::set<std::string_view> names;
  for (const auto& deletion : request.deletions) names.insert(deletion.name.view());
  for (const auto& upsertion : request.upsertions) names.insert(upsertion.name.view());
  const auto users = context.arena().array<Response::User>(names.size());
  size_t count = 0;
  for (const std::string_view name : names) {
    users[count].user = name;
    users[count].error_code = static_cast<int16_t>(error);
    users[count++].error_message = why;
  }
  Response response;
  response.results = users;
  context.respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::AlterUserScramCredentialsRequest& request) {
  forward<Request, refuse>(services, std::move(context), request, kControllerWaitMs);
}

}  // namespace ottla::api::alter_user_scram_credentials
