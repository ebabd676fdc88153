#include "core/replication/raft/bootstrap.h"

#include <algorithm>
#include <string>

namespace ottla::raft {
namespace {

constexpr Duration kFirstLogDelay = Duration::from_s(1);
constexpr Duration kLogInterval = Duration::from_s(10);

}  // namespace

Bootstrap::Bootstrap(Context& context) : context_(context) {
  if (!context.options.voters.has_value()) return;
  const auto& ids = *context.options.voters;
  state_.configured = ids.size();
  state_.is_lowest = !ids.empty() && *std::min_element(ids.begin(), ids.end()) == context.self.id;
  state_.joins = std::find(ids.begin(), ids.end(), context.self.id) == ids.end();
}

void Bootstrap::start() {
  state_.self = context_.self;
  log_at_ = context_.now + kFirstLogDelay;
}

void Bootstrap::send_requests() {
  if (!context_.options.voters.has_value() || state_.joins || !state_.is_lowest) return;
  std::string missing;
  for (const BrokerId id : *context_.options.voters) {
    if (id == context_.self.id) continue;
    send_request(id);
    if (state_.reported_empty.find(id) == nullptr)
      missing += (missing.empty() ? "" : ", ") + std::to_string(id.value());
  }
  if (missing.empty() || context_.now < log_at_) return;
  log_at_ = context_.now + kLogInterval;
  context_.sink.info("waiting for the other voters to bootstrap a cluster", {{"voters", missing}});
}

void Bootstrap::send_request(BrokerId node) {
  if (!context_.options.voters.has_value() || state_.joins || !state_.is_lowest || node == context_.self.id) return;
  const auto& voters = *context_.options.voters;
  if (std::find(voters.begin(), voters.end(), node) == voters.end()) return;
  context_.send(node, BootstrapRequest{.round = round_, .voters = voters});
}

void Bootstrap::on_request(BrokerId from, const BootstrapRequest& request) {
  context_.send(from, BootstrapResponse{.round = request.round,
                                        .node = context_.self,
                                        .is_empty = context_.log.empty(),
                                        .voters_match = context_.options.voters == request.voters});
}

void Bootstrap::on_response(BrokerId from, const BootstrapResponse& response) {
  if (!context_.log.empty() || response.node.id != from) return;
  if (!response.voters_match) {
    context_.sink.error("cannot bootstrap a cluster: another node's settings name other voters",
                        {{"node", from.value()}});
    return;
  }
  if (!response.is_empty) {  // there is a cluster
    state_.reported_empty = state_.confirmed_empty = {};
    return;
  }
  const auto all_reported = [&] { return state_.reported_empty.count() + 1 == state_.configured; };
  const bool is_second_round = all_reported();
  if (is_second_round && response.round != round_) return;  // its request was sent before all had reported
  record_empty(state_, response.node);
  if (is_second_round || !all_reported()) return;
  ++round_;
  send_requests();
}

}  // namespace ottla::raft
