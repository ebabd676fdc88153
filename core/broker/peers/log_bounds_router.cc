#include "core/broker/peers/log_bounds_router.h"

#include "core/metadata/features.h"
#include "core/replica/replica_manager.h"

namespace ottla {

bool LogBoundsRouter::may_ask_others() const {
  return services_.image->feature(kOttlaVersion) >= ottla_version::kEndOffsets;
}

void LogBoundsRouter::request(BrokerId leader, EndOffsetsRequest request, Callback done) {
  constexpr Duration kTimeout = Duration::from_s(1);
  if (leader == services_.self) return done(serve(request));
  if (leader == kNoBroker || !may_ask_others()) return done({});
  const uint64_t id = ++last_correlation_id_;
  pending_.emplace(id, PendingRequest{leader, request.partitions.size(), services_.now + kTimeout, std::move(done)});
  outgoing_.push_back(
      {.to = leader, .message = {.correlation_id = id, .timeout = kTimeout, .what = std::move(request)}});
}

EndOffsetsResponse LogBoundsRouter::serve(const EndOffsetsRequest& request) {
  EndOffsetsResponse response;
  for (const EndOffsetsRequest::Partition& partition : request.partitions) {
    const auto [start, end] = local_bounds(partition);
    response.starts.push_back(start);
    response.ends.push_back(end);
  }
  return response;
}

// A log without other replicas may be dormant. Then its end is its high watermark. After a crash that end is unknown,
// so the log is loaded for the next request.
std::pair<Offset, Offset> LogBoundsRouter::local_bounds(const EndOffsetsRequest::Partition& partition) {
  constexpr std::pair kUnknown{Offset(-1), Offset(-1)};
  const TopicImage* topic = services_.image->find_topic(partition.topic);
  const PartitionImage* image = topic == nullptr ? nullptr : topic->find(partition.index);
  if (image == nullptr || image->leader != services_.self) return kUnknown;
  if (const Replica* replica = services_.replicas->peek(partition.topic, partition.index)) {
    const bool knows = replica->state() == ReplicaState::leading && replica->is_high_watermark_current();
    return knows ? std::pair(replica->log_start(), replica->high_watermark()) : kUnknown;
  }
  const Log* log = services_.replicas->find_log(*topic, partition.index);
  if (image->replicas().size() > 1) return kUnknown;
  if (log == nullptr) return {Offset(0), Offset(0)};  // it is created at its first use
  if (log->ends_known()) return {log->log_start(), log->log_end()};
  (void)services_.replicas->find(*topic, partition.index);
  return kUnknown;
}

void LogBoundsRouter::receive(BrokerId from, PeerMessage message) {
  if (const auto* request = std::get_if<EndOffsetsRequest>(&message.what)) {
    outgoing_.push_back({.to = from, .message = {.correlation_id = message.correlation_id, .what = serve(*request)}});
    return;
  }
  const auto found = pending_.find(message.correlation_id);
  if (found == pending_.end() || found->second.sent_to != from) return;
  auto& response = std::get<EndOffsetsResponse>(message.what);
  response.ends.resize(found->second.partition_count, Offset(-1));
  response.starts.resize(found->second.partition_count, Offset(-1));
  pending_.extract(found).mapped().done(response);
}

void LogBoundsRouter::tick() {
  while (!pending_.empty() && next_deadline() <= services_.now) pending_.extract(pending_.begin()).mapped().done({});
}

Instant LogBoundsRouter::next_deadline() const {
  return pending_.empty() ? Instant::never() : pending_.begin()->second.deadline;
}

// A response must not reach the next process of that node, which numbers its requests anew.
void LogBoundsRouter::peer_closed(BrokerId peer) {
  std::erase_if(outgoing_, [&](const PeerEnvelope& envelope) { return envelope.to == peer; });
  for (auto next = pending_.begin(); next != pending_.end();) {
    if (const auto at = next++; at->second.sent_to == peer) pending_.extract(at).mapped().done({});
  }
}

void LogBoundsRouter::collect(std::vector<PeerEnvelope>& messages) {
  std::move(outgoing_.begin(), outgoing_.end(), std::back_inserter(messages));
  outgoing_.clear();
}

}  // namespace ottla
