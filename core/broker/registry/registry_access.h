// Authenticates and authorizes the clients of the schema registry, with the users and the ACLs of Kafka's clients.
#pragma once

#include <optional>
#include <string>

#include "core/broker/services.h"
#include "core/registry/registry.h"

namespace ottla {

// An Authorization header, as the first message of a SASL mechanism.
struct HttpCredentials {
  std::string_view mechanism;
  std::string message;
};

// Basic needs a listener with PLAIN or SCRAM, and Bearer one with OAUTHBEARER. The error is for the log.
Result<HttpCredentials, std::string> read_credentials(const BrokerListener& listener, std::string_view authorization);
// 401. It never says whether a user exists.
HttpResponse unauthenticated_response(const BrokerListener& listener);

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

}  // namespace ottla
