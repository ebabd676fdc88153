// AlterUserScramCredentials, version 0: answered by the controller.
#include "core/wire/messages/51_alter_user_scram_credentials.h"

#include <set>

#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla {
namespace {

using Asked = wire::AlterUserScramCredentialsRequest;

void refuse(Request& request, const Asked& asked, ErrorCode error, std::string_view why) {
  using Response = wire::AlterUserScramCredentialsResponse;
  std::set<std::string_view> names;
  for (const auto& one : asked.deletions) names.insert(one.name.view());
  for (const auto& one : asked.upsertions) names.insert(one.name.view());
  const auto users = request.arena().array<Response::User>(names.size());
  size_t count = 0;
  for (const std::string_view name : names) {
    users[count].user = name;
    users[count].error_code = static_cast<int16_t>(error);
    users[count++].error_message = why;
  }
  Response response;
  response.results = users;
  request.answer(response);
}

}  // namespace

void handle_alter_user_scram_credentials(Services& services, RequestPtr request,
                                         const wire::AlterUserScramCredentialsRequest& asked) {
  forward<Asked, refuse>(services, std::move(request), asked, kControllerWaitMs);
}

}  // namespace ottla
