#include "cluster/server/node/local/local_links.h"

#include <utility>

#include "core/foundation/os/posix_clock.h"

namespace ottla {

void LocalNetwork::cut(BrokerId node, BrokerId other) {
  const bool is_new = cuts_.insert(std::minmax(node, other)).second;
  OTTLA_ASSERT(is_new && node != other, node.value(), other.value());
  if (!running_.contains(node) || !running_.contains(other)) return;
  running_[node]->lose(other, PeerCloseReason::link);
  running_[other]->lose(node, PeerCloseReason::link);
}

void LocalNetwork::heal(BrokerId node, BrokerId other) {
  const size_t healed = cuts_.erase(std::minmax(node, other));
  OTTLA_ASSERT(healed == 1, node.value(), other.value());
  for (const auto& [id, peer] : {std::pair(node, other), std::pair(other, node)}) {
    if (!running_.contains(id)) continue;
    if (running_.contains(peer)) {
      running_[id]->events_.push_back({peer, running_[peer]->self_.incarnation});
    } else {
      running_[id]->events_.push_back({peer, PeerCloseReason::process});  // only now can this node learn that
    }
  }
}

LocalLinks::~LocalLinks() {
  if (network_.running_.erase(self_.id) == 0) return;  // it never started
  for (const auto& [id, other] : network_.running_) {
    if (!network_.is_cut(self_.id, id)) other->lose(self_.id, PeerCloseReason::process);
  }
}

void LocalLinks::lose(BrokerId peer, PeerCloseReason loss) {
  std::erase_if(events_, [&](const PeerEvent& event) { return event.peer == peer; });
  delayed_.drop_from(peer);
  events_.push_back({peer, loss});
}

void LocalLinks::start(PeerNode self, PeerListener& listener) {
  self_ = std::move(self);
  listener_ = &listener;
  for (const auto& [id, other] : network_.running_) {
    if (network_.is_cut(self_.id, id)) continue;
    other->events_.push_back({self_.id, self_.incarnation});
    events_.push_back({id, other->self_.incarnation});
  }
  const bool is_new = network_.running_.emplace(self_.id, this).second;
  OTTLA_ASSERT(is_new, self_.id.value());
}

void LocalLinks::take(AcceptedSocket connection) {
  sink_.warn("refused a node from another process: this cluster runs in a single process",
             {{"address", connection.address.text}});
}

void LocalLinks::receive(BrokerId from, PeerMessage&& message) {
  auto* batches = std::get_if<ReplicationBatches>(std::get_if<ReplicationMessage>(&message.what));
  if (batches != nullptr && (!delayed_.empty() || network_.delay_of(self_.id) > Duration())) {
    delayed_.hold(from, *batches, monotonic_now());
    if (batches->partitions.empty()) return;
  }
  events_.push_back({from, std::move(message)});
}

Instant LocalLinks::next_delivery() const {
  return delayed_.empty() ? Instant::never() : delayed_.first_sent() + network_.delay_of(self_.id);
}

void LocalLinks::deliver_events() {
  if (!delayed_.empty()) delayed_.release(monotonic_now() - network_.delay_of(self_.id), events_);
  dispatch_events(events_, listener_);
}

// The broker has just received all events, so its messages are meant for the peer's current incarnation.
void LocalLinks::send(std::vector<PeerEnvelope>& messages) {
  for (PeerEnvelope& envelope : messages) {
    const auto to = network_.running_.find(envelope.to);
    if (network_.is_cut(self_.id, envelope.to)) {
      events_.push_back({envelope.to, PeerCloseReason::link});
    } else if (to == network_.running_.end()) {
      events_.push_back({envelope.to, PeerCloseReason::process});
    } else {
      to->second->receive(self_.id, std::move(envelope.message));
    }
  }
  messages.clear();
}

}  // namespace ottla
