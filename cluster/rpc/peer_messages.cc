// What goes over the links. Each message has a number, so that the receiver keeps the order over both connections.
#include <capnp/message.h>
#include <kj/debug.h>

#include <algorithm>

#include "cluster/rpc/convert.h"
#include "cluster/rpc/peer_links.h"
#include "core/model/limits.h"
#include "core/os/posix_clock.h"

namespace ottla {

void PeerLinks::send(std::vector<PeerEnvelope>& messages) {
  const Instant now = monotonic_now();
  for (PeerEnvelope& envelope : messages) {
    if (envelope.to == kNoBroker) {
      answer_newcomer(std::move(envelope.message));
      continue;
    }
    Peer& peer = peers_[envelope.to];
    peer.id = envelope.to;
    if (peer.link != nullptr) {
      say(peer, envelope.message);
    } else if (!has_untold_loss(peer.id)) {
      peer.waiting.push_back(std::move(envelope.message));
      want_link(peer, now);
    }
  }
  messages.clear();
}

// Whether the broker has yet to hear that a link has ended. Then it will take all that it sent before for lost, so none
// of that may go by the next link.
bool PeerLinks::has_untold_loss(BrokerId peer) const {
  return std::any_of(news_.begin(), news_.end(), [&](const PeerEvent& news) {
    return news.peer == peer && std::holds_alternative<PeerLoss>(news.what);
  });
}

void PeerLinks::say(Peer& peer, const PeerMessage& message) {
  if (peer.link == nullptr) return;  // it has just ended
  Link& link = *peer.link;
  if (link.control->unanswered_size() + link.data->unanswered_size() > limits::kPeerInFlightSizeMax) {
    sink_.warn("a node takes no messages, so its link is closed", {{"node", peer.id.value()}});
    return link_ended(peer);
  }
  const auto try_to_say = [&](PeerConnection& connection, size_t size_max, LinkCounts::Traffic& count) {
    PeerConnection::Saying saying = connection.begin_to_say(link.said + 1);
    std::vector<Bytes> lent;
    write(message, saying.initMessage(), &lent);
    const size_t size = saying.asReader().getMessage().totalSize().wordCount * sizeof(capnp::word);
    if (size > size_max) return size;
    ++link.said;
    count.add(size);
    connection.say(kj::mv(saying), size, std::move(lent));
    return size_t{0};
  };
  if (try_to_say(*link.control, limits::kPeerControlSizeMax, counts_.control_sent) == 0) return;
  if (const size_t size = try_to_say(*link.data, limits::kPeerMessageSizeMax, counts_.data_sent); size != 0) {
    sink_.warn("a message to another node is too large, and is not sent", {{"node", peer.id.value()}, {"size", size}});
  }
}

void PeerLinks::arrived(Duration took) {
  ++counts_.arrivals;
  counts_.ack_time = counts_.ack_time + took;
}

LinkCounts PeerLinks::counts() const {
  LinkCounts counts = counts_;
  counts.open = static_cast<size_t>(
      std::count_if(peers_.begin(), peers_.end(), [](const auto& each) { return each.second.link != nullptr; }));
  return counts;
}

void PeerLinks::heard(PeerConnection& connection, uint64_t number, peer::Message::Reader said) {
  KJ_REQUIRE(connection.peer != kNoBroker && !connection.is_closed);
  Peer& peer = peers_.at(connection.peer);
  // This node may have called, and not know yet that the link is open.
  const bool is_open = peer.link != nullptr && peer.link->has(connection);
  Link& link = is_open ? *peer.link : *peer.next;
  auto message = read(said, connection.stream().memory());
  const size_t size = said.totalSize().wordCount * sizeof(capnp::word);
  // The one that the others wait for is always welcome.
  const bool is_too_early = number != link.heard + 1 && (link.early.size() >= limits::kPeerEarlyMax ||
                                                         link.early_size > limits::kPeerInFlightSizeMax);
  if (!message.has_value() || number <= link.heard || is_too_early ||
      !link.early.emplace(number, Early{std::move(*message), size}).second) {
    sink_.warn("a node breaks the protocol between nodes, so its link is closed", {{"node", peer.id.value()}});
    return ended(connection);
  }
  link.early_size += size;
  (&connection == link.data ? counts_.data_received : counts_.control_received).add(size);
  if (is_open) take_up(peer);
}

void PeerLinks::take_up(Peer& peer) {
  Link& link = *peer.link;
  while (!link.early.empty() && link.early.begin()->first == link.heard + 1) {
    Early& next = link.early.begin()->second;
    link.early_size -= next.size;
    news_.push_back({peer.id, std::move(next.message)});
    link.early.erase(link.early.begin());
    ++link.heard;
  }
}

void PeerLinks::deliver_events() { tell(news_, listener_); }

}  // namespace ottla
