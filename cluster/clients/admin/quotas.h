// The quotas of users, client ids and addresses.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/clients/admin/admin.h"
#include "cluster/clients/admin/text.h"

namespace ottla::admin {

// The entity that quotas apply to. It maps "user", "client-id" or "ip" to a name, or to nullopt for the default.
using QuotaOwner = std::map<std::string, std::optional<std::string>, std::greater<>>;
std::string owner_text(const QuotaOwner& owner);  // "user alice with the default client-id"

struct QuotaInfo {
  QuotaOwner owner;
  std::map<std::string, std::optional<double>> values{};  // in a change, nullopt removes a quota

  [[nodiscard]] Fields fields() const;
};
std::string quota_text(double value);  // "1048576", "0.5"

// The quotas of all owners that match every part of `filter`, sorted.
Future<std::vector<QuotaInfo>> fetch_quotas(Admin admin, QuotaOwner filter);
// Makes all changes or none, and returns them.
Future<QuotaInfo> change_quotas(Admin admin, QuotaInfo changes);

}  // namespace ottla::admin
