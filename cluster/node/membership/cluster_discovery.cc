#include "cluster/node/membership/cluster_discovery.h"

#include <algorithm>
#include <utility>

namespace ottla {

ClusterDiscovery::ClusterDiscovery(Loop& loop, Links& links, Options options)
    : loop_(loop), links_(links), options_(std::move(options)), is_member_(!options_.self.cluster.empty()) {
  host_ = std::make_unique<Host>(loop, handler_, *options_.threads, nullptr, *options_.sink);
  host_->connect_peers(links);
  for (const VoterAddress& voter : options_.voters) voters_.push_back({.at = voter});
  links.set_self(options_.self);
  loop_.add_handler(*this);
}

ClusterDiscovery::~ClusterDiscovery() {
  loop_.remove_handler(*this);
  *self_ = nullptr;
}

void ClusterDiscovery::listen(FileDescriptor socket) {
  host_->listen(ListenerId(0), "CONTROLLER", std::move(socket), {});
}

void ClusterDiscovery::turn(Instant now) {
  if (now_ == Instant()) {
    member_deadline_ = now + kMemberTimeout;
    log_at_ = now + Duration::from_s(1);
  }
  now_ = now;
  poll_at_ = now + kPollInterval;
  if (duplicate_id_deadline_ == Instant::never()) finish_discovery();
  if (found_.has_value()) return;
  std::string missing;
  for (size_t i = 0; i < voters_.size(); ++i) {
    const Voter& voter = voters_[i];
    if (voter.at.id == options_.self.id) continue;
    if (!voter.has_responded) missing += (missing.empty() ? "" : ", ") + voter.at.address;
    if (voters_[i].is_in_flight) continue;
    voters_[i].is_in_flight = true;
    links_.describe_node(voter.at.address,
                         [finder = self_, i](const Result<NodeDescription, std::string>& description) {
                           if (*finder == nullptr) return;
                           (*finder)->voters_[i].is_in_flight = false;
                           if (description.ok()) (*finder)->on_description(i, *description);
                         });
  }
  if (now < log_at_) return;
  log_at_ = now + kLogInterval;
  options_.sink->info("waits for the other nodes, to join their cluster or to bootstrap one", {{"missing", missing}});
}

void ClusterDiscovery::on_description(size_t index, const NodeDescription& description) {
  const PeerNode& node = description.node;
  Voter& voter = voters_[index];
  const bool is_self = node.incarnation == options_.self.incarnation;
  if (found_.has_value()) return;
  if (node.id == options_.self.id && !is_self) {
    if (std::exchange(voter.is_reported, true)) return;
    options_.sink->error("another node has the same node.id", {{"address", voter.at.address}});
    return;
  }
  if (voter.at.id != kNoBroker && voter.at.id != node.id) {
    if (std::exchange(voter.is_reported, true)) return;
    options_.sink->error("a node has another node.id than in the settings",
                         {{"address", voter.at.address}, {"expected", voter.at.id.value()}, {"node", node.id.value()}});
    return;
  }
  if (const auto duplicate = description.others.find(options_.self.id); duplicate != description.others.end())
    return on_duplicate_id(duplicate->second);
  duplicate_id_deadline_ = Instant::never();
  voter.at.id = node.id;
  voter.has_responded = true;
  voter.is_reported = false;
  is_bootstrapped_ |= description.leader != kNoBroker;
  for (const auto& [id, address] : description.others) links_.add(id, address);
  if (options_.self.cluster.empty() && !node.cluster.empty()) {
    options_.self.cluster = node.cluster;
    options_.self.recovery = node.recovery;
    links_.set_self(options_.self);
  }
  finish_discovery();
}

void ClusterDiscovery::on_duplicate_id(const std::string& address) {
  if (duplicate_id_deadline_ == Instant::never()) duplicate_id_deadline_ = now_ + kDuplicateIdTimeout;
  if (now_ >= duplicate_id_deadline_) error_ = duplicate_id_text(options_.self, address);
}

std::string duplicate_id_text(const PeerNode& self, const std::string& other) {
  return "node.id must be another one: two nodes have the id " + std::to_string(self.id.value()) + ". The one at " +
         other + " runs, so the one at " + self.address +
         " cannot. A node that joins without a node.id is given a free one";
}

void ClusterDiscovery::finish_discovery() {
  const BrokerId self = options_.self.id;
  const auto all = [&](const auto& holds) { return std::all_of(voters_.begin(), voters_.end(), holds); };
  const bool all_responded = all([&](const Voter& voter) { return voter.has_responded || voter.at.id == self; });
  if (options_.self.cluster.empty()) {
    const bool is_first = all([&](const Voter& voter) { return voter.at.id >= self; }) &&
                          !all([&](const Voter& voter) { return voter.at.id != self; });
    if (!all_responded || !is_first) return;
    options_.self.cluster =
        options_.new_cluster_id.empty() ? Uuid::random(*options_.entropy).text() : options_.new_cluster_id;
    links_.set_self(options_.self);
  }
  const bool ids_known = all([](const Voter& voter) { return voter.at.id != kNoBroker; });
  if (!ids_known && !is_bootstrapped_ && (!is_member_ || now_ < member_deadline_)) return;
  found_.emplace(DiscoveredCluster{.cluster_id = options_.self.cluster, .voters = {}, .existed = is_bootstrapped_});
  found_->recovery = options_.self.recovery;
  for (const Voter& voter : voters_) {
    if (voter.at.id != kNoBroker && (ids_known || voter.at.id != self)) found_->voters.push_back(voter.at);
  }
}

}  // namespace ottla
