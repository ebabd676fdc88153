// Authorizes the clients of the schema registry with the same ACLs as Kafka clients, and refuses those whose waiting
// requests use too much memory.
#pragma once

#include <string>

#include "core/broker/runtime/broker_state.h"
#include "core/coordinators/registry/registry.h"
#include "core/foundation/model/principal.h"

namespace ottla {

class AuditLog;
class DenialLog;

// What an authorization needs: the broker's ACLs, and the two logs that record denials.
struct AccessContext {
  const BrokerState& broker;
  DenialLog& denials;
  AuditLog& audit;
};

class RegistryPermissions final : public registry::Permissions {
 public:
  // The principal and the host must outlive this object. If `is_quiet` is set, denials are not logged.
  RegistryPermissions(const AccessContext& context, const Principal& principal, const std::string& host,
                      bool is_quiet = false)
      : context_(context), principal_(principal), host_(host), is_quiet_(is_quiet) {}

  [[nodiscard]] bool on_topic(AclOperation operation, std::string_view topic, bool is_quiet) const override;
  [[nodiscard]] bool on_cluster(AclOperation operation) const override;
  [[nodiscard]] std::string user() const override { return principal_.name; }

 private:
  [[nodiscard]] bool authorize(AclOperation operation, ResourceType type, std::string_view name, bool is_quiet) const;

  const AccessContext context_;
  const Principal& principal_;
  const std::string& host_;
  const bool is_quiet_;
};

// Reports that there is no room for a request to wait (user_shares.h), and returns the error response for it.
HttpResponse refuse_registry_request(LogSink& sink, std::string_view user, bool is_too_large);

}  // namespace ottla
