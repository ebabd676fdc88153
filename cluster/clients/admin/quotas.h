// The quotas of users, client ids and addresses.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/clients/admin/admin.h"
#include "cluster/clients/admin/text.h"

namespace ottla::admin {

// Whom quotas are for: names by their type, which is "user", "client-id" or "ip". Nothing stands for the default.
using QuotaOwner = std::map<std::string, std::optional<std::string>, std::greater<>>;
std::string owner_text(const QuotaOwner& owner);  // "user alice with the default client-id"

struct QuotaInfo {
  QuotaOwner owner;
  std::map<std::string, std::optional<double>> values{};  // in a change, nothing removes a quota
};
void write(const QuotaInfo& quotas, JsonWriter& json);
std::string quota_text(double value);  // "1048576", "0.5"

// The quotas of all owners that have the parts of `filter`, sorted.
Future<std::vector<QuotaInfo>> fetch_quotas(Admin admin, QuotaOwner filter);
// Makes all changes or none, and returns them.
Future<QuotaInfo> change_quotas(Admin admin, QuotaInfo changes);

}  // namespace ottla::admin
