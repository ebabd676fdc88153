#include "core/broker/transactions/transaction_router.h"

#include <algorithm>
#include <map>

#include "core/broker/partitions/coordinator_shards.h"
#include "core/broker/transactions/markers.h"
#include "core/foundation/model/limits/peers.h"
#include "core/foundation/model/topic_name.h"

namespace ottla {
namespace {

// If the coordinator does not respond to a check within this time, the producer gets a retriable error.
constexpr Duration kCheckTimeout = Duration::from_s(2);

TransactionCheckResult result_of(size_t partition_count, ErrorCode error) {
  return {.errors = std::vector<ErrorCode>(partition_count, error)};
}

}  // namespace

class TransactionRouter::CombinedResult {
 public:
  CombinedResult(size_t partition_count, TransactionCheckCallback checked)
      : checked_(std::move(checked)), left_(partition_count) {
    combined_.errors.resize(partition_count);
  }
  void on_result(size_t begin, const TransactionCheckResult& part) {
    std::copy(part.errors.begin(), part.errors.end(), combined_.errors.begin() + static_cast<std::ptrdiff_t>(begin));
    // The coordinator may have been replaced between two parts of the check, so the combined result takes the oldest
    // coordinator epoch. A part without an epoch has failed for its own partitions only.
    const bool is_first = combined_.coordinator_epoch == kNoLeaderEpoch;
    if (part.coordinator_epoch != kNoLeaderEpoch &&
        (is_first || part.coordinator_epoch < combined_.coordinator_epoch)) {
      combined_.coordinator_epoch = part.coordinator_epoch;
    }
    left_ -= part.errors.size();
    if (left_ == 0) checked_(combined_);
  }

 private:
  const TransactionCheckCallback checked_;
  TransactionCheckResult combined_;
  size_t left_;
};

TransactionRouter::TransactionRouter(const BrokerState& broker, PeerRequests& peers, Markers* markers)
    : broker_(broker), peers_(peers), markers_(markers) {
  peers.serve<WriteMarkersRequest>(
      [this](const Requester& requester, const WriteMarkersRequest& request) { write(requester, request); });
}

void TransactionRouter::serve_checks(CheckLocally check_locally) {
  check_locally_ = std::move(check_locally);
  peers_.serve<TransactionCheck>(
      [this](const Requester& requester, TransactionCheck check) { look_up(requester, std::move(check)); });
}

// --- Outgoing requests

void TransactionRouter::send(BrokerId node, PeerMessage request, size_t partition_count,
                             TransactionCheckCallback on_result) {
  peers_.send<TransactionCheckResult>(
      node, std::move(request),
      [partition_count, on_result = std::move(on_result)](PeerRequests::Outcome<TransactionCheckResult> outcome) {
        TransactionCheckResult result = outcome.ok() ? std::move(*outcome) : TransactionCheckResult();
        result.errors.resize(partition_count, ErrorCode::network_exception);
        on_result(result);
      });
}

void TransactionRouter::write_markers(const TransactionMarkers& markers, MarkerReplyPtr reply) {
  const std::shared_ptr<MarkerReply> shared_reply = std::move(reply);
  const Markers::Marker marker = Markers::Marker::of(markers);
  std::map<BrokerId, WriteMarkersRequest> elsewhere;
  for (const TopicPartition& partition : markers.partitions) {
    const PartitionImage* image = broker_.image->find_partition(partition.topic, partition.partition);
    if (image == nullptr || image->leader == kNoBroker || image->leader == broker_.self) {
      markers_->write(marker, partition,
                      [shared_reply, partition](ErrorCode error) { shared_reply->on_result(partition, error); });
      continue;
    }
    WriteMarkersRequest& request = elsewhere[image->leader];
    if (request.leader_epochs.size() == limits::kPeerPartitionsMax) {
      send_markers(image->leader, std::exchange(request, {}), shared_reply);
    }
    if (request.leader_epochs.empty()) {
      request.markers = {.producer = markers.producer,
                         .commit = markers.commit,
                         .coordinator_epoch = markers.coordinator_epoch,
                         .transaction_version = markers.transaction_version,
                         .partitions = {}};
    }
    request.markers.partitions.push_back(partition);
    request.leader_epochs.push_back(image->leader_epoch);
  }
  for (auto& [leader, request] : elsewhere) send_markers(leader, std::move(request), shared_reply);
}

void TransactionRouter::send_markers(BrokerId leader, WriteMarkersRequest request,
                                     const std::shared_ptr<MarkerReply>& shared_reply) {
  const size_t count = request.markers.partitions.size();
  auto on_result = [shared_reply, partitions = request.markers.partitions](const TransactionCheckResult& result) {
    for (size_t i = 0; i < partitions.size(); ++i) shared_reply->on_result(partitions[i], result.errors[i]);
  };
  send(leader, {.what = std::move(request)}, count, std::move(on_result));
}

bool TransactionRouter::check(const TransactionCheck& check, const TransactionCheckCallback& checked) {
  const TopicImage* topic = broker_.image->find_topic(kTransactionStateTopic);
  if (topic == nullptr) return false;
  const BrokerId coordinator = topic->find(coordinating_partition(check.id, topic->partitions.size()))->leader;
  if (coordinator == kNoBroker || coordinator == broker_.self) return false;
  const size_t count = check.partitions.size();
  const auto split = std::make_shared<CombinedResult>(count, checked);
  for (size_t begin = 0; begin < count; begin += limits::kPeerPartitionsMax) {
    const std::span part =
        std::span(check.partitions).subspan(begin).first(std::min(count - begin, limits::kPeerPartitionsMax));
    TransactionCheck request{
        .id = check.id, .producer = check.producer, .adds = check.adds, .partitions = {part.begin(), part.end()}};
    send(coordinator, {.timeout = kCheckTimeout, .what = std::move(request)}, part.size(),
         [split, begin](const TransactionCheckResult& result) { split->on_result(begin, result); });
  }
  return true;
}

// --- Incoming requests

void TransactionRouter::write(const Requester& coordinator, const WriteMarkersRequest& request) {
  const std::vector<TopicPartition>& partitions = request.markers.partitions;
  OTTLA_ASSERT(partitions.size() == request.leader_epochs.size(), partitions.size(), request.leader_epochs.size());
  const auto all = std::make_shared<CombinedResult>(
      partitions.size(),
      [&peers = peers_, coordinator](const TransactionCheckResult& result) { peers.respond(coordinator, result); });
  Markers::Marker marker = Markers::Marker::of(request.markers);
  marker.link = coordinator.link;
  for (size_t i = 0; i < partitions.size(); ++i) {
    marker.leader_epoch = request.leader_epochs[i];
    markers_->write(marker, partitions[i], [all, i](ErrorCode error) { all->on_result(i, result_of(1, error)); });
  }
}

// This node may not know a new partition yet. If that partition were added to the transaction, the coordinator would
// treat it as deleted, and would end the transaction without writing a marker to it.
void TransactionRouter::look_up(const Requester& leader, TransactionCheck check) {
  const auto respond = [&peers = peers_, leader](const TransactionCheckResult& result) {
    peers.respond(leader, result);
  };
  const auto is_unknown = [&](const TopicPartition& partition) {
    return broker_.image->find_partition(partition.topic, partition.partition) == nullptr;
  };
  if (check.adds && std::ranges::any_of(check.partitions, is_unknown))
    return respond(result_of(check.partitions.size(), ErrorCode::coordinator_not_available));
  check_locally_(std::move(check), respond);
}

}  // namespace ottla
