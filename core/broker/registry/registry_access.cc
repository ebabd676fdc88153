#include "core/broker/registry/registry_access.h"

#include "core/access/authorizer.h"
#include "core/access/denial_log.h"

namespace ottla {

bool RegistryPermissions::on_topic(AclOperation operation, std::string_view topic, bool is_quiet) const {
  return authorize(operation, ResourceType::topic, topic, is_quiet);
}

bool RegistryPermissions::on_cluster(AclOperation operation) const {
  return authorize(operation, ResourceType::cluster, kClusterResourceName, false);
}

bool RegistryPermissions::authorize(AclOperation operation, ResourceType type, std::string_view name,
                                    bool is_quiet) const {
  if (services_.authorizer == nullptr) return true;
  const Authorizer::Client client{principal_, host_};
  const Authorizer::Decision decision = services_.authorizer->authorize(client, operation, type, name);
  if (!decision.allowed && !is_quiet && !is_quiet_)
    services_.denials->log(*services_.sink, services_.now, client, {operation, type, name, decision});
  return decision.allowed;
}

}  // namespace ottla
