#include "core/broker/peers/peer_requests.h"

#include <iterator>

namespace ottla {

uint64_t PeerRequests::send(BrokerId to, PeerMessage request, size_t response_kind, Callback done) {
  const uint64_t id = request.correlation_id = ++last_correlation_id_;
  const Instant deadline = request.timeout > Duration() ? now_ + request.timeout : Instant::never();
  pending_.emplace(id, Pending{to, response_kind, deadline, std::move(done)});
  deadlines_.emplace(deadline, id);
  post(to, std::move(request));
  return id;
}

void PeerRequests::withdraw(uint64_t correlation_id, Body notice) {
  if (const std::optional<Pending> pending = extract(correlation_id))
    post(pending->to, {.correlation_id = correlation_id, .what = std::move(notice)});
}

void PeerRequests::respond(const Requester& to, Body response) {
  if (!to.is_connected()) return;
  post(to.node, {.correlation_id = to.correlation_id, .quorum_epoch = to.quorum_epoch, .what = std::move(response)});
}

void PeerRequests::notify_requesters(const PeerMessage& notice) {
  for (const auto& [node, link] : links_) post(node, notice);
}

void PeerRequests::post(BrokerId to, PeerMessage message) {
  (to == self_ ? local_ : outgoing_).push_back({.to = to, .message = std::move(message)});
}

std::optional<PeerRequests::Pending> PeerRequests::extract(uint64_t correlation_id) {
  auto entry = pending_.extract(correlation_id);
  if (entry.empty()) return std::nullopt;
  deadlines_.erase({entry.mapped().deadline, correlation_id});
  return std::move(entry.mapped());
}

void PeerRequests::complete(uint64_t correlation_id, Outcome<Body> outcome) {
  if (const std::optional<Pending> pending = extract(correlation_id)) pending->done(std::move(outcome));
}

void PeerRequests::receive(BrokerId from, PeerMessage message) {
  const size_t kind = message.what.index();
  const auto found = pending_.find(message.correlation_id);
  if (found != pending_.end() && found->second.to == from && found->second.response_kind == kind)
    return complete(message.correlation_id, std::move(message.what));
  if (handlers_[kind] == nullptr) return;
  std::shared_ptr<bool>& link = links_[from];
  if (link == nullptr) link = std::make_shared<bool>(true);
  handlers_[kind]({from, message.correlation_id, message.timeout, message.quorum_epoch, link}, std::move(message.what));
}

// The callback of a lost request may send it again. The new request uses the next link, so it must not be aborted here.
void PeerRequests::peer_closed(BrokerId peer) {
  if (const auto link = links_.extract(peer)) *link.mapped() = false;
  std::erase_if(outgoing_, [&](const PeerEnvelope& envelope) { return envelope.to == peer; });
  std::vector<uint64_t> lost;
  for (const auto& [id, pending] : pending_) {
    if (pending.to == peer) lost.push_back(id);
  }
  for (const uint64_t id : lost) abort(id);
}

void PeerRequests::tick() {
  while (!deadlines_.empty() && deadlines_.begin()->first <= now_)
    complete(deadlines_.begin()->second, Failure(PeerFailure::timeout));
}

Instant PeerRequests::next_deadline() const {
  if (!local_.empty()) return now_;
  return deadlines_.empty() ? Instant::never() : deadlines_.begin()->first;
}

bool PeerRequests::turn() {
  if (local_.empty()) return false;
  for (PeerEnvelope& envelope : std::exchange(local_, {})) receive(self_, std::move(envelope.message));
  return true;
}

void PeerRequests::collect(std::vector<PeerEnvelope>& messages) {
  std::move(outgoing_.begin(), outgoing_.end(), std::back_inserter(messages));
  outgoing_.clear();
}

}  // namespace ottla
