// How a cluster begins. Of the voters that the settings name, the one with the lowest id founds it, when all have said
// that their logs are empty, and then all have said so again (rules.h). Until then it also looks for a leader: there
// may be a cluster already.
#include <algorithm>

#include "core/raft/quorum.h"

namespace ottla {

namespace {

constexpr Duration kTellEvery = Duration::from_s(10);

}  // namespace

BootstrapState Quorum::make_founding(const Options& options) {
  if (!options.voters.has_value()) return {};
  const auto& ids = *options.voters;
  BootstrapState bootstrap;
  bootstrap.configured = ids.size();
  bootstrap.is_lowest = !ids.empty() && *std::min_element(ids.begin(), ids.end()) == options.self;
  bootstrap.joins = std::find(ids.begin(), ids.end(), options.self) == ids.end();
  return bootstrap;
}

// Only the node that is to found the cluster asks, and only the voters that the settings name.
void Quorum::ask_whether_empty(BrokerId node) {
  if (!options_.voters.has_value() || founding_.joins || !founding_.is_lowest || node == options_.self) return;
  const auto& voters = *options_.voters;
  if (std::find(voters.begin(), voters.end(), node) == voters.end()) return;
  send(node, BootstrapRequest{.round = founding_round_, .voters = voters});
}

void Quorum::ask_who_is_empty() {
  if (founding_.joins || !founding_.is_lowest) return;
  std::string missing;
  for (const BrokerId id : *options_.voters) {
    if (id == options_.self) continue;
    ask_whether_empty(id);
    if (founding_.reported_empty.find(id) == nullptr) missing += (missing.empty() ? "" : ", ") + std::to_string(id.value());
  }
  if (missing.empty() || now_ < tell_at_) return;
  tell_at_ = now_ + kTellEvery;
  sink_.info("waits for the other voters to found a cluster", {{"voters", missing}});
}

void Quorum::hear(BrokerId from, const BootstrapRequest& question) {
  send(from, BootstrapResponse{.round = question.round,
                            .node = self(),
                            .is_empty = log_end() == Offset(0),
                            .voters_match = options_.voters == question.voters});
}

void Quorum::hear(BrokerId from, const BootstrapResponse& answer) {
  if (log_end() > Offset(0) || answer.node.id != from) return;
  if (!answer.voters_match) {
    sink_.error("cannot found a cluster: another node's settings name other voters", {{"node", from.value()}});
    return;
  }
  if (!answer.is_empty) {  // there is a cluster
    founding_.reported_empty = founding_.confirmed_empty = {};
    return;
  }
  const auto all_said_so = [&] { return founding_.reported_empty.count() + 1 == founding_.configured; };
  const bool is_second_round = all_said_so();
  if (is_second_round && answer.round != founding_round_) return;  // it was asked before all had said so
  record_empty(founding_, answer.node);
  if (is_second_round || !all_said_so()) return;
  ++founding_round_;
  ask_who_is_empty();
}

}  // namespace ottla
