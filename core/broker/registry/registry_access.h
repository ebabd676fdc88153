// Authorizes the clients of the schema registry, with the ACLs of Kafka's clients. Refuses those that hold too much.
#pragma once

#include <string>

#include "core/broker/services.h"
#include "core/coordinators/registry/registry.h"

namespace ottla {

class RegistryPermissions final : public registry::Permissions {
 public:
  // All three outlive this object. `is_quiet`: no denial is logged.
  RegistryPermissions(const Services& services, const Principal& principal, const std::string& host,
                      bool is_quiet = false)
      : services_(services), principal_(principal), host_(host), is_quiet_(is_quiet) {}

  [[nodiscard]] bool on_topic(AclOperation operation, std::string_view topic, bool is_quiet) const override;
  [[nodiscard]] bool on_cluster(AclOperation operation) const override;

 private:
  [[nodiscard]] bool authorize(AclOperation operation, ResourceType type, std::string_view name, bool is_quiet) const;

  const Services& services_;
  const Principal& principal_;
  const std::string& host_;
  const bool is_quiet_;
};

// Reports that a request gets no place to wait (user_shares.h), and returns its response.
HttpResponse refuse_registry_request(const Services& services, std::string_view user, bool is_too_large);

}  // namespace ottla
