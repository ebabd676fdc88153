// AlterUserScramCredentials, version 0: forwarded to the controller.
#include "core/protocol/wire/messages/51_alter_user_scram_credentials.h"

#include <set>

#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::alter_user_scram_credentials {
namespace {

using Request = wire::AlterUserScramCredentialsRequest;

void refuse(RequestContext& context, const Request& request, ErrorCode error, std::string_view why) {
  std::set<std::string_view> names;
  for (const auto& deletion : request.deletions) names.insert(deletion.name.view());
  for (const auto& upsertion : request.upsertions) names.insert(upsertion.name.view());
  refuse_each(context, &wire::AlterUserScramCredentialsResponse::results, names, error, why,
              [](auto& result, std::string_view name) { result.user = name; });
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::AlterUserScramCredentialsRequest& request) {
  forward<Request, refuse>(services, std::move(context), request, kControllerWaitMs);
}

}  // namespace ottla::api::alter_user_scram_credentials
