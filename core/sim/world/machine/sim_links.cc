#include "core/sim/world/machine/sim_links.h"

#include <algorithm>

#include "core/metadata/remote_logs.h"
#include "core/protocol/wire/registry.h"
#include "core/replication/raft/message_text.h"
#include "core/sim/world/machine/sim_machine.h"

namespace ottla::sim {
namespace {

std::string api_of(int16_t key) { return wire::find_api(key)->name; }

std::string text(const ControllerRequest& request) {
  struct Texts {
    std::string operator()(const ForwardedRequest& m) {
      return m.api_key == kRemoteLogChangeKey ? "RemoteLogChange" : api_of(m.api_key) + " of client " + m.client_id;
    }
    std::string operator()(const RegisterBroker&) { return "BrokerRegistration"; }
    std::string operator()(const BrokerHeartbeat& m) {
      return "BrokerHeartbeat: metadata up to " + std::to_string(m.metadata_end.value()) +
             (m.wants_shutdown ? ", wants to shut down" : "");
    }
    std::string operator()(const AllocateProducerIds&) { return "AllocateProducerIds"; }
    std::string operator()(const AlterPartition& m) {
      std::string text = "AlterPartition: new ISR";
      for (const AlterPartition::Partition& partition : m.partitions) {
        text += " of " + std::to_string(partition.index.value()) + ", epoch " +
                std::to_string(partition.partition_epoch) + ":";
        for (const AlterPartition::Replica& replica : partition.isr) text += " " + std::to_string(replica.id.value());
      }
      return text;
    }
  };
  return std::visit(Texts(), request.what);
}

std::string text(const ControllerResponse& response) {
  return std::string(error_name(response.error)) + " " + response.message;
}

std::string text(const TransactionCheck& check) {
  return (check.adds ? "add " : "verify ") + std::to_string(check.partitions.size()) + " partition(s)" +
         (check.adds ? " to transaction " : " in transaction ") + check.id;
}

std::string text(const WriteMarkersRequest& wanted) {
  const TransactionMarkers& markers = wanted.markers;
  return std::string(markers.commit ? "commit" : "abort") + " producer " +
         std::to_string(markers.producer.producer.value()) + " of epoch " +
         std::to_string(markers.producer.epoch.value()) + " in " + markers.partitions.front().text() + " and " +
         std::to_string(markers.partitions.size() - 1) + " more";
}

std::string text(const TransactionCheckResult& verdict) {
  std::string text = "transaction response:";
  for (const ErrorCode error : verdict.errors) text += " " + std::string(error_name(error));
  return text;
}

std::string text_of_stream(const ReplicationStream& stream) {
  return std::to_string(stream.index.value()) + " of " + stream.topic.text().substr(0, 4) + " (" +
         std::to_string(stream.number.value()) + ")";
}

std::string text(const ReplicationRequest& message) {
  std::string text = "replication request:";
  for (const ReplicationRequest::Partition& partition : message.partitions) {
    text += " " + text_of_stream(partition.stream) + " from " + std::to_string(partition.log_end.value()) +
            " of epoch " + std::to_string(partition.last_epoch.value()) + " in " +
            std::to_string(partition.leader_epoch.value());
  }
  return text;
}

std::string text(const ReplicationResponse& message) {
  constexpr const char* kVerdicts[] = {"continues at", "diverges at", "is reset to", "must wait at", "is behind"};
  std::string text = "replication response:";
  for (const ReplicationResponse::Partition& partition : message.partitions) {
    text += " " + text_of_stream(partition.stream) + " " + kVerdicts[static_cast<size_t>(partition.verdict)] + " " +
            std::to_string(partition.epoch_end.end_offset.value());
  }
  return text;
}

std::string text(const ReplicationBatches& message) {
  std::string text = message.window == ReplicationWindow::in_sync ? "batches" : "catch-up batches";
  for (const ReplicationBatches::Partition& partition : message.partitions) {
    text += " " + text_of_stream(partition.stream) + " at " + std::to_string(partition.start.value()) + ": " +
            std::to_string(partition.batches.size()) + " bytes, committed " +
            std::to_string(partition.high_watermark.value());
  }
  return text;
}

std::string text(const RepairMessage& message) {
  return std::string(message.is_response ? "repair response" : "repair request") + " for offsets " +
         std::to_string(message.start.value()) + " to " + std::to_string(message.end.value());
}

std::string text(const ReplicationProgress& message) {
  std::string text = "replication progress:";
  for (const ReplicationProgress::Partition& partition : message.partitions) {
    text += " " + text_of_stream(partition.stream) + " up to " + std::to_string(partition.ends.log_end.value()) +
            ", synced " + std::to_string(partition.ends.synced_end.value());
  }
  return text;
}

std::string text(const RegistryRequest& request) {
  const std::string epoch = " in epoch " + std::to_string(request.leader_epoch.value());
  if (const auto* write = std::get_if<RegistryWrite>(&request.what)) return write->method + " " + write->target + epoch;
  return "fetch schemas from " + std::to_string(std::get<RegistryFetch>(request.what).position.value()) + epoch;
}

std::string text(const RegistryResponse& response) {
  if (response.error != ErrorCode::none) return "registry: " + std::string(error_name(response.error));
  if (const auto* result = std::get_if<RegistryWriteResult>(&response.what)) return "registry: " + result->body;
  const RegistryRecords& records = std::get<RegistryRecords>(response.what);
  return std::to_string(records.batches.size()) + " bytes of schemas, committed up to " +
         std::to_string(records.committed_end.value());
}

// Roughly: only batches count with their true size.
int64_t wire_size(const PeerMessage& message) {
  constexpr int64_t kStructSize = 64;
  int64_t size = kStructSize;
  if (const auto* append = std::get_if<AppendEntriesRequest>(std::get_if<QuorumMessage>(&message.what)))
    size += std::ssize(append->batches);
  if (const auto* data = std::get_if<ReplicationBatches>(std::get_if<ReplicationMessage>(&message.what))) {
    for (const auto& partition : data->partitions) size += kStructSize + std::ssize(partition.batches);
  }
  return size;
}

}  // namespace

std::string text_of(const PeerMessage& message) {
  if (const auto* payload = std::get_if<QuorumMessage>(&message.what)) return ottla::text_of(*payload);
  if (const auto* payload = std::get_if<ReplicationMessage>(&message.what)) {
    return std::visit([](const auto& alternative) { return text(alternative); }, *payload);
  }
  const std::string number = "(" + std::to_string(message.correlation_id) + ") ";
  if (const auto* request = std::get_if<ControllerRequest>(&message.what)) return number + text(*request);
  if (const auto* response = std::get_if<ControllerResponse>(&message.what)) return number + text(*response);
  if (const auto* check = std::get_if<TransactionCheck>(&message.what)) return number + text(*check);
  if (const auto* wanted = std::get_if<WriteMarkersRequest>(&message.what)) return number + text(*wanted);
  if (const auto* request = std::get_if<RegistryRequest>(&message.what)) return number + text(*request);
  if (const auto* response = std::get_if<RegistryResponse>(&message.what)) return number + text(*response);
  if (std::holds_alternative<EndOffsetsRequest>(message.what)) return number + "list end offsets";
  if (std::holds_alternative<EndOffsetsResponse>(message.what)) return number + "end offsets";
  if (std::holds_alternative<ShareStateRequest>(message.what)) return number + "load or save share-partitions";
  if (std::holds_alternative<InternalProduceRequest>(message.what)) return number + "write dead letters";
  if (std::holds_alternative<LeaderResponse>(message.what)) return number + "share response";
  if (std::holds_alternative<ConditionsRequest>(message.what)) return number + "describe conditions";
  if (std::holds_alternative<ConditionsResponse>(message.what)) return number + "conditions";
  if (const auto* request = std::get_if<DigestRequest>(&message.what))
    return number + (request->range.has_value() ? "compute a digest" : "hold compaction");
  if (const auto* response = std::get_if<DigestResponse>(&message.what))
    return number + "digest response " + response->reason;
  if (std::holds_alternative<FencingRequest>(message.what)) return number + "am I fenced?";
  if (const auto* response = std::get_if<FencingResponse>(&message.what))
    return number + (response->is_fenced ? "fenced" : "not fenced");
  return number + text(std::get<TransactionCheckResult>(message.what));
}

SimLinks::NodePair& SimLinks::pair_of(BrokerId first, BrokerId second) {
  OTTLA_ASSERT(first != second && machines_.contains(first) && machines_.contains(second), first.value(),
               second.value());
  NodePair& pair = pairs_[std::minmax(first, second)];
  pair.ends[0].node = std::min(first, second);
  pair.ends[1].node = std::max(first, second);
  return pair;
}

bool SimLinks::has_link(BrokerId node, BrokerId peer) const {
  const auto pair = pairs_.find(std::minmax(node, peer));
  return pair != pairs_.end() && pair->second.ends[node < peer ? 0 : 1].link != 0;
}

Duration SimLinks::added_latency(BrokerId first, BrokerId second) const {
  const auto pair = pairs_.find(std::minmax(first, second));
  return pair == pairs_.end() ? Duration() : pair->second.added_latency;
}

Duration SimLinks::latency(const NodePair& pair) {
  const Duration usual = Duration::from_us(prng_.between(20, 500));
  return pair.added_latency + (slow_one_in_ > 0 && prng_.chance(1, slow_one_in_) ? usual * 100 : usual);
}

void SimLinks::send(BrokerId from, PeerEnvelope envelope) {
  if (on_send) on_send(envelope.to, envelope.message);
  if (!machines_.contains(envelope.to)) return;  // a node that has no id yet, or has never started
  NodePair& pair = pair_of(from, envelope.to);
  Endpoint& end = end_of(pair, from);
  if (end.link == 0 && pair.initiator == nullptr) open(pair, end);
  const uint64_t link = end.link == 0 ? pair.link : end.link;
  Instant arrives = clock_.now() + latency(pair);
  ++sent_;
  if (on_departure) on_departure(sent_, from, envelope.to, envelope.message, arrives);
  if (bytes_per_second_ > 0) {
    const auto before = std::find_if(end.sent.rbegin(), end.sent.rend(), [&](const Packet& packet) {
      return packet.message.has_value() && channel_of(*packet.message) == channel_of(envelope.message);
    });
    if (before != end.sent.rend()) arrives = std::max(arrives, before->arrives);
    arrives = arrives + Duration::from_us(wire_size(envelope.message) * 1'000'000 / bytes_per_second_);
  }
  // The message overtakes slower ones of other channels.
  auto place = end.sent.end();
  for (; place != end.sent.begin(); --place) {
    const Packet& before = *std::prev(place);
    if (before.arrives > arrives && before.link == link && before.message.has_value() &&
        channel_of(*before.message) != channel_of(envelope.message)) {
      continue;
    }
    arrives = std::max(arrives, before.arrives);
    break;
  }
  // A heartbeat must not wait for the seconds that a large message of another channel takes.
  if (bytes_per_second_ > 0 && place == end.sent.begin() && end.link != 0 && end.delivery.has_value())
    clock_.cancel(*std::exchange(end.delivery, std::nullopt));
  end.sent.insert(place, {.link = link, .arrives = arrives, .message = std::move(envelope.message), .number = sent_});
  if (end.link != 0) deliver_later(pair, end);
}

void SimLinks::open(NodePair& pair, Endpoint& from) {
  const uint64_t link = ++pair.link;
  pair.initiator = &from;
  pair.connecting_since = clock_.now();
  clock_.after(latency(pair), [this, &pair, link] { try_connect(pair, link); });
}

void SimLinks::try_connect(NodePair& pair, uint64_t link) {
  if (pair.link != link || pair.initiator == nullptr) return;
  Endpoint& from = *pair.initiator;
  Endpoint& to = pair.other(from);
  const auto fail = [&](std::string_view why, PeerCloseReason reason) {
    pair.initiator = nullptr;
    discard_packets(from, link);
    trace_.record(from.node, to.node, why);
    time_out(pair, to);
    machine(from).notify([peer = to.node, reason](Broker& broker) { broker.peer_closed(peer, reason); });
  };
  if (is_cut(from, to) || is_cut(to, from) || !machine(to).has_power()) {
    if (clock_.now() < pair.connecting_since + kConnectTimeout) {
      clock_.after(retry_delay(), [this, &pair, link] { try_connect(pair, link); });
      return;
    }
    return fail("no link can be opened", PeerCloseReason::link);
  }
  if (!machine(to).running() || refusing_.contains(to.node))
    return fail("the link is refused", PeerCloseReason::process);
  const Offset recovery = machine(to).broker().recovery();
  if (const Offset own = machine(from).broker().recovery(); own != recovery) {
    fail("the link is refused, because the nodes belong to different recoveries", PeerCloseReason::link);
    if (own < recovery && machine(to).broker().quorum().leader != kNoBroker)
      machine(from).notify([peer = to.node, recovery](Broker& broker) { broker.superseded_by(peer, recovery); });
    return;
  }
  pair.initiator = nullptr;
  trace_.record(from.node, to.node, "a link is open");
  for (Endpoint& end : pair.ends) {
    if (end.link != 0) close(pair, end, false);
    discard_packets(end, link - 1);
    end.link = link;
    const BrokerId peer = pair.other(end).node;
    machine(end).notify([peer, incarnation = machine(pair.other(end)).broker().incarnation()](Broker& broker) {
      broker.peer_opened(peer, incarnation);
    });
    deliver_later(pair, end);
  }
}

// This end waited for the link that the other one could not open.
void SimLinks::time_out(NodePair& pair, Endpoint& end) {
  if (!discard_packets(end, pair.link)) return;
  machine(end).notify(
      [peer = pair.other(end).node](Broker& broker) { broker.peer_closed(peer, PeerCloseReason::link); });
}

void SimLinks::deliver_later(NodePair& pair, Endpoint& from) {
  if (from.sent.empty() || from.delivery.has_value()) return;
  from.delivery = clock_.at(from.sent.front().arrives, [this, &pair, &from] {
    from.delivery.reset();
    deliver(pair, from);
  });
}

void SimLinks::deliver(NodePair& pair, Endpoint& from) {
  if (from.sent.empty()) return;
  Packet& packet = from.sent.front();
  Endpoint& to = pair.other(from);
  if (pair.initiator != nullptr && packet.link == pair.link) return;  // it waits for the link that is being opened
  if (clock_.now() < from.delayed_until) {
    packet.arrives = from.delayed_until;
    return deliver_later(pair, from);
  }
  if (is_cut(from, to) || !machine(to).has_power()) {
    from.blocked_since = std::min(from.blocked_since, clock_.now());
    if (clock_.now() < from.blocked_since + kSendTimeout) {
      packet.arrives = clock_.now() + retry_delay();
      return deliver_later(pair, from);
    }
    const uint64_t link = packet.link;
    from.blocked_since = Instant::never();
    discard_packets(from, link);
    if (from.link == link) close(pair, from, false);
    if (to.link == link) time_out_later(pair, to);
    return deliver_later(pair, from);
  }
  from.blocked_since = Instant::never();
  if (packet.link != to.link) {  // the process that had this link is gone, or has another one
    const uint64_t link = packet.link;
    discard_packets(from, link);
    if (from.link == link) close(pair, from, true);
    return deliver_later(pair, from);
  }
  const bool is_new = packet.message.has_value() && !std::exchange(packet.was_observed, true);
  if (is_new && on_arrival && on_arrival(from.node, to.node, *packet.message)) return deliver_later(pair, from);
  if (on_end && packet.message.has_value()) on_end(packet.number, true);
  std::optional<PeerMessage> message = std::move(packet.message);
  from.sent.pop_front();
  if (message.has_value()) {
    ++delivered_;
    if (trace_.on()) trace_.record(from.node, to.node, text_of(*message));
    machine(to).notify([peer = from.node, payload = std::move(*message)](Broker& broker) mutable {
      broker.peer_message(peer, std::move(payload));
    });
  } else {
    close(pair, to, true);
  }
  deliver_later(pair, from);
}

void SimLinks::close(NodePair& pair, Endpoint& end, bool reconnects) {
  discard_packets(end, end.link);
  end.link = 0;
  if (!machine(end).running()) return;
  const BrokerId peer = pair.other(end).node;
  machine(end).notify([peer](Broker& broker) { broker.peer_closed(peer, PeerCloseReason::link); });
  if (reconnects && pair.initiator == nullptr) open(pair, end);
}

void SimLinks::time_out_later(NodePair& pair, Endpoint& end) {
  clock_.after(kSendTimeout, [this, &pair, &end, link = end.link] {
    if (end.link == link) close(pair, end, true);
  });
}

bool SimLinks::discard_packets(Endpoint& end, uint64_t first_link, uint64_t last_link) {
  const auto is_discarded = [&](const Packet& packet) { return packet.link >= first_link && packet.link <= last_link; };
  for (const Packet& packet : end.sent) {
    if (on_end && packet.message.has_value() && is_discarded(packet)) on_end(packet.number, false);
  }
  return std::erase_if(end.sent, is_discarded) > 0;
}

void SimLinks::cut(BrokerId from, BrokerId to) {
  trace_.record(from, to, "the link is cut: no message arrives");
  cuts_.insert({from, to});
}

void SimLinks::heal(BrokerId from, BrokerId to) {
  if (cuts_.erase({from, to}) > 0) trace_.record(from, to, "the link is healed");
}

void SimLinks::delay(BrokerId from, BrokerId to, Duration duration) {
  if (trace_.on()) trace_.record(from, to, "the link is delayed for " + std::to_string(duration.us()) + " us");
  Endpoint& end = end_of(pair_of(from, to), from);
  end.delayed_until = std::max(end.delayed_until, clock_.now() + duration);
}

void SimLinks::set_latency(BrokerId first, BrokerId second, Duration added) {
  trace_.record(first, second, "the link has " + std::to_string(added.us()) + " us of added latency");
  pair_of(first, second).added_latency = added;
}

void SimLinks::refuse(BrokerId node, bool refuses) {
  trace_.record(node, refuses ? "refuses new links" : "takes new links again");
  refuses ? (void)refusing_.insert(node) : (void)refusing_.erase(node);
}

void SimLinks::heal_all() {
  if (cuts_.empty() && refusing_.empty()) return;
  trace_.record("all links", "are healed");
  cuts_.clear();
  refusing_.clear();
}

void SimLinks::drop(BrokerId first, BrokerId second) {
  trace_.record(first, second, "the link is dropped");
  NodePair& pair = pair_of(first, second);
  for (Endpoint& end : pair.ends) {
    if (end.link != 0) close(pair, end, true);
  }
}

void SimLinks::process_ended(BrokerId node, bool closes_links) {
  for (auto& [nodes, pair] : pairs_) {
    if (nodes.first != node && nodes.second != node) continue;
    Endpoint& end = end_of(pair, node);
    Endpoint& other = pair.other(end);
    if (pair.initiator == &end) {
      pair.initiator = nullptr;
      discard_packets(end, pair.link);
      time_out(pair, other);
    } else if (pair.initiator != nullptr) {
      // The next process may get the link that is being opened, but not what this one had queued for it.
      discard_packets(end, pair.link, pair.link);
    }
    if (!closes_links && other.link != 0 && other.link == end.link) time_out_later(pair, other);
    if (end.link != 0 && closes_links) {
      Instant arrives = clock_.now() + latency(pair);
      if (!end.sent.empty()) arrives = std::max(arrives, end.sent.back().arrives);
      end.sent.push_back({.link = end.link, .arrives = arrives, .message = std::nullopt});
      deliver_later(pair, end);
    }
    end.link = 0;
  }
}

}  // namespace ottla::sim
