#include "core/broker/health/foreign_nodes.h"

#include <algorithm>

namespace ottla {
namespace {

constexpr size_t kForeignNodesMax = 16;
constexpr size_t kForeignAddressSizeMax = 300;
// A foreign node stays in the list for this long after its last attempt to open a link.
constexpr Duration kForeignNodeRetention = Duration::from_s(10);
// A node of another cluster can make this node refuse writes only this soon after the start, so that a stray connection
// cannot stop an established cluster.
constexpr Duration kClaimablePeriod = Duration::from_s(60);

}  // namespace

void ForeignNodes::add(BrokerId node, std::string_view address, bool is_caller, bool is_formatted) {
  const bool is_new_cluster = is_formatted || broker_.now - kClaimablePeriod < started_at_;
  if (is_caller && (is_new_cluster || is_claimed())) claimed_until_ = broker_.now + kForeignNodeRetention;
  const std::string name =
      "node " + std::to_string(node.value()) + " at " + std::string(address.substr(0, kForeignAddressSizeMax));
  if (refused_at_.contains(name) || refused_at_.size() < kForeignNodesMax) refused_at_[name] = broker_.now;
}

void ForeignNodes::tick() {
  started_at_ = std::min(started_at_, broker_.now);
  if (refused_at_.empty()) return;
  std::erase_if(refused_at_, [this](const auto& each) { return each.second + kForeignNodeRetention < broker_.now; });
}

std::vector<std::string> ForeignNodes::list() const {
  std::vector<std::string> names;
  for (const auto& [name, time] : refused_at_) names.push_back(name);
  return names;
}

bool ForeignNodes::is_claimed() const { return broker_.now < claimed_until_ && broker_.image->brokers().size() <= 1; }

}  // namespace ottla
