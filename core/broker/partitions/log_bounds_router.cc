#include "core/broker/partitions/log_bounds_router.h"

#include "core/metadata/features.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {

LogBoundsRouter::LogBoundsRouter(const BrokerState& broker, PeerRequests& peers, ReplicaManager& replicas)
    : broker_(broker), peers_(peers), replicas_(replicas) {
  peers.serve<EndOffsetsRequest>([this](const Requester& requester, const EndOffsetsRequest& request) {
    peers_.respond(requester, serve(request));
  });
}

bool LogBoundsRouter::may_ask_others() const {
  return broker_.image->feature(kOttlaVersion) >= ottla_version::kEndOffsets;
}

void LogBoundsRouter::request(BrokerId leader, EndOffsetsRequest request, Callback done) {
  constexpr Duration kTimeout = Duration::from_s(1);
  if (leader == broker_.self) return done(serve(request));
  if (leader == kNoBroker || !may_ask_others()) return done({});
  auto on_outcome = [count = request.partitions.size(),
                     done = std::move(done)](PeerRequests::Outcome<EndOffsetsResponse> outcome) {
    if (!outcome.ok()) return done({});
    outcome->ends.resize(count, Offset(-1));
    outcome->starts.resize(count, Offset(-1));
    done(*outcome);
  };
  peers_.send<EndOffsetsResponse>(leader, {.timeout = kTimeout, .what = std::move(request)}, std::move(on_outcome));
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

// A log without other replicas may be dormant, and its high watermark is then its log end. After a crash the log end is
// unknown, so the log is loaded in order to answer the next request.
std::pair<Offset, Offset> LogBoundsRouter::local_bounds(const EndOffsetsRequest::Partition& partition) {
  constexpr std::pair kUnknown{Offset(-1), Offset(-1)};
  const PartitionImage* image = broker_.image->find_partition(partition.topic, partition.index);
  if (image == nullptr || image->leader != broker_.self) return kUnknown;
  if (const Replica* replica = replicas_.table().peek({partition.topic, partition.index})) {
    const bool knows =
        replica->state() == ReplicaState::leading && replica->ready() && replica->is_high_watermark_current();
    return knows ? std::pair(replica->log_start(), replica->high_watermark()) : kUnknown;
  }
  const TopicImage* topic = broker_.image->find_topic(partition.topic);
  const Log* log = replicas_.logs().find(*topic, partition.index);
  if (image->replicas().size() > 1 || broker_.image->is_tiered(*topic)) return kUnknown;
  // A log is created on first use, so a missing log is empty.
  if (log == nullptr) return {Offset(0), Offset(0)};
  if (log->ends_known()) return {log->log_start(), log->log_end()};
  (void)replicas_.find(*topic, partition.index);
  return kUnknown;
}

}  // namespace ottla
