// DescribeConditions, version 0: reports what is wrong with this node, or with another node that the client cannot
// reach, such as a dedicated controller.
//
// A request about another node gets BROKER_ID_NOT_REGISTERED if that node is not registered, and REQUEST_TIMED_OUT if
// it does not respond. Until an upgrade is finalized the other node may not know the message, so the request gets
// UNSUPPORTED_VERSION.
#include <memory>
#include <utility>

#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/health/health_module.h"
#include "core/broker/peers/peer_requests.h"
#include "core/metadata/features.h"
#include "core/protocol/wire/messages/1001_describe_conditions.h"

namespace ottla::api::describe_conditions {
namespace {

using Response = wire::DescribeConditionsResponse;

constexpr Duration kRelayTimeout = Duration::from_s(2);

void respond(RequestContext& context, const std::vector<ConditionReport>& reports) {
  wire::Arena& arena = context.arena();
  const auto conditions = arena.array<Response::Condition>(reports.size());
  for (size_t at = 0; at < reports.size(); ++at) {
    const auto& [code, severity, count, subjects, problem, remedy] = reports[at];
    const auto names = arena.array<wire::String>(subjects.size());
    for (size_t index = 0; index < names.size(); ++index) names[index] = arena.copy(subjects[index]);
    conditions[at] = {arena.copy(code),  static_cast<int8_t>(severity), count, names, arena.copy(problem),
                      arena.copy(remedy)};
  }
  Response response;
  response.conditions = conditions;
  context.respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DescribeConditionsRequest& request) {
  if (!RequestAuthorizer(services, *context).cluster(AclOperation::describe))
    return context->respond_with_error<Response>(ErrorCode::cluster_authorization_failed);
  const BrokerId node(request.node_id);
  if (node == kNoBroker || node == services.self) return respond(*context, services.health->conditions.reports());
  if (services.image->find_broker(node) == nullptr)
    return context->respond_with_error<Response>(ErrorCode::broker_id_not_registered);
  if (services.image->feature(kOttlaVersion) < ottla_version::kSelfChecks)
    return context->respond_with_error<Response>(ErrorCode::unsupported_version);
  const auto waiting = std::make_shared<RequestContextPtr>(std::move(context));
  services.peer_requests->send<ConditionsResponse>(
      node, {.timeout = kRelayTimeout, .what = ConditionsRequest()},
      [waiting](const PeerRequests::Outcome<ConditionsResponse>& outcome) {
        outcome.ok() ? respond(**waiting, outcome->conditions)
                     : (*waiting)->respond_with_error<Response>(ErrorCode::request_timed_out);
      });
}

}  // namespace ottla::api::describe_conditions
