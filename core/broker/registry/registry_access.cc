#include "core/broker/registry/registry_access.h"

#include "core/access/authorizer.h"
#include "core/access/denial_log.h"
#include "core/broker/security/audit_log.h"

namespace ottla {

bool RegistryPermissions::on_topic(AclOperation operation, std::string_view topic, bool is_quiet) const {
  return authorize(operation, ResourceType::topic, topic, is_quiet);
}

bool RegistryPermissions::on_cluster(AclOperation operation) const {
  return authorize(operation, ResourceType::cluster, kClusterResourceName, false);
}

bool RegistryPermissions::authorize(AclOperation operation, ResourceType type, std::string_view name,
                                    bool is_quiet) const {
  if (context_.broker.authorizer == nullptr) return true;
  const Authorizer::Client client{principal_, host_};
  const Authorizer::Decision decision = context_.broker.authorizer->authorize(client, operation, type, name);
  if (!decision.allowed && !is_quiet && !is_quiet_) {
    context_.denials.log(*context_.broker.sink, context_.broker.now, client, {operation, type, name, decision});
    context_.audit.add_denial(client, "HTTP", operation, type, name);
  }
  return decision.allowed;
}

HttpResponse refuse_registry_request(LogSink& sink, std::string_view user, bool is_too_large) {
  constexpr int32_t kUnavailable = 503;
  constexpr int32_t kTooLarge = 42209;
  report_limit(sink, Limit::http_memory, user);
  if (!is_too_large)
    return registry::error_response(kUnavailable, "Too many requests are waiting at this node. Try again");
  return registry::error_response(kTooLarge, "The request needs more memory than ottla.memory.budget.bytes allows it");
}

}  // namespace ottla
