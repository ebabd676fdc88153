#include "core/replica/replication_traffic.h"

#include <algorithm>
#include <utility>

#include "core/model/limits.h"

namespace ottla {

namespace {

constexpr size_t kChunkSizeMax = 256 * limits::kKiB;  // of one partition, before the next has its turn
constexpr size_t kPartitionsInMessage = 1'000;
// A new high watermark waits this long for the next records, which carry it. Otherwise it would take a message for
// itself after each record of a slow producer.
constexpr Duration kHighWatermarkDelay = Duration::from_ms(5);

}  // namespace

// --- Incoming messages

void ReplicationTraffic::receive(BrokerId from, const ReplicationMessage& message, Timestamp wall) {
  wall_ = wall;
  std::visit([&](const auto& body) { on_message(from, body); }, message);
}

void ReplicationTraffic::on_message(BrokerId from, const ReplicationRequest& request) {
  Peer& peer = peers_[from];
  for (const ReplicationRequest::Partition& one : request.partitions) {
    Replica* replica = replicas_.find(one.stream.topic, one.stream.index);
    if (replica == nullptr || !replica->ready() || replica->as_leader_ == nullptr) {
      peer.responses.partitions.push_back({.stream = one.stream, .epoch_end = {}, .log_start = {}});
      continue;
    }
    peer.responses.partitions.push_back(replica->as_leader_->open(from, request.broker_epoch, one, replica->log()));
    replica->mark_changed();
  }
}

void ReplicationTraffic::on_message(BrokerId from, const ReplicationResponse& on_response) {
  for (const ReplicationResponse::Partition& one : on_response.partitions) {
    if (Replica* replica = replicas_.find(one.stream.topic, one.stream.index)) replica->on_response(from, one);
  }
}

// The bytes count as received even if their stream has ended, or the leader would wait for them for ever.
void ReplicationTraffic::on_message(BrokerId from, const ReplicationBatches& data) {
  Peer& peer = peers_[from];
  for (const ReplicationBatches::Partition& one : data.partitions) {
    peer.progress.received[static_cast<size_t>(data.window)] += one.batches.size();
    if (Replica* replica = replicas_.find(one.stream.topic, one.stream.index)) replica->on_batches(from, one, wall_);
  }
}

void ReplicationTraffic::on_message(BrokerId from, const ReplicationProgress& progress) {
  Peer& peer = peers_[from];
  for (size_t i = 0; i < kReplicationWindowCount; ++i) peer.windows[i].received = progress.received[i];
  for (const ReplicationProgress::Partition& one : progress.partitions) {
    if (Replica* replica = replicas_.find(one.stream.topic, one.stream.index)) replica->on_progress(from, one);
  }
}

// --- Outgoing messages

void ReplicationTraffic::gather(Replica& replica) {
  if (!replica.ready()) return;
  if (replica.as_leader_ != nullptr) {
    const auto wake = [&](BrokerId follower, ReplicationWindow which, PendingUpdate update, bool is_new) {
      Window& window = peers_[follower].windows[static_cast<size_t>(which)];
      if (is_new) window.waiting.push_back(replica.number());
      const bool can_wait = update == PendingUpdate::high_watermark && !context_.fetch_from_follower;
      window.due = std::min(window.due, can_wait ? context_.now + kHighWatermarkDelay : context_.now);
    };
    replica.as_leader_->wake_followers(replica.local_state(), wake);
  }
  if (replica.as_follower_ == nullptr) return;
  PartitionFollower& following = *replica.as_follower_;
  if (const auto progress = following.take_progress(replica.log())) {
    peers_[following.leader()].progress.partitions.push_back(*progress);
  }
  const StreamNumber next(last_stream_.value() + 1);
  if (const auto request = following.take_request(replica.log(), next, replica.partition_epoch_, context_.now)) {
    last_stream_ = next;
    peers_[following.leader()].requests.partitions.push_back(*request);
  }
  replica.poll();
}

void ReplicationTraffic::drain_messages(int64_t broker_epoch, std::vector<ReplicationEnvelope>& out) {
  for (const LogNumber number : changed_) {
    if (Replica* replica = replicas_.find(number)) gather(*replica);
  }
  changed_.clear();
  for (auto& [id, peer] : peers_) {
    if (!peer.requests.partitions.empty()) {
      peer.requests.broker_epoch = broker_epoch;
      out.push_back({.to = id, .message = std::exchange(peer.requests, {})});
    }
    if (!peer.responses.partitions.empty()) out.push_back({.to = id, .message = std::exchange(peer.responses, {})});
    if (!peer.progress.partitions.empty() || peer.progress.received != peer.reported_received) {
      out.push_back({.to = id, .message = peer.progress});
      peer.progress.partitions.clear();
      peer.reported_received = peer.progress.received;
    }
    for (const ReplicationWindow window : {ReplicationWindow::in_sync, ReplicationWindow::catching_up}) {
      send_batches(id, peer, window, out);
    }
  }
}

Instant ReplicationTraffic::next_deadline() const {
  Instant next = Instant::never();
  for (const auto& [id, peer] : peers_) {
    for (const Window& window : peer.windows) {
      if (window.due > context_.now) next = std::min(next, window.due);
    }
  }
  return next;
}

// Round robin: each queued partition sends a chunk, until the window is full or the queue is empty.
void ReplicationTraffic::send_batches(BrokerId to, Peer& peer, ReplicationWindow which,
                                      std::vector<ReplicationEnvelope>& out) {
  using What = PartitionLeader::Chunk::What;
  Window& window = peer.windows[static_cast<size_t>(which)];
  if (window.due > context_.now) return;
  ReplicationBatches message{.window = which, .partitions = {}};
  size_t size = 0;
  const auto send = [&] {
    if (message.partitions.empty()) return;
    out.push_back({.to = to, .message = std::exchange(message, {.window = which, .partitions = {}})});
    size = 0;
  };
  const size_t chunk_size = std::min(kChunkSizeMax, context_.replication_window_size / 4);
  std::vector<LogNumber>& waiting = window.waiting;
  size_t next = 0;  // whose turn it is
  while (!waiting.empty() && window.sent - window.received < context_.replication_window_size) {
    next %= waiting.size();
    Replica* replica = replicas_.find(waiting[next]);
    PartitionLeader::Chunk chunk;
    if (replica != nullptr && replica->as_leader_ != nullptr) chunk = replica->next_chunk(to, which, chunk_size);
    if (chunk.what == What::stream_end)
      out.push_back({.to = to, .message = ReplicationResponse{.partitions = {chunk.end}}});
    if (chunk.what != What::batches) {
      waiting[next] = waiting.back();  // the last one has not had its turn either
      waiting.pop_back();
      continue;
    }
    ++next;
    window.sent += chunk.next.batches.size();
    size += chunk.next.batches.size();
    message.partitions.push_back(std::move(chunk.next));
    if (size >= chunk_size || message.partitions.size() == kPartitionsInMessage) send();
  }
  // The partitions that had no turn come first next time.
  if (next < waiting.size())
    std::rotate(waiting.begin(), waiting.begin() + static_cast<ptrdiff_t>(next), waiting.end());
  if (waiting.empty()) window.due = Instant::never();
  send();
}

}  // namespace ottla
