#include "core/broker/peers/transaction_router.h"

#include <algorithm>

#include "core/broker/coordinators/coordinator_shards.h"
#include "core/broker/coordinators/markers.h"
#include "core/model/limits.h"
#include "core/model/topic_name.h"

namespace ottla {
namespace {

// After a timeout the producer gets a retriable error.
constexpr Duration kCheckTimeout = Duration::from_s(2);

TransactionCheckResult result_of(size_t partition_count, ErrorCode error) {
  return {.errors = std::vector<ErrorCode>(partition_count, error)};
}

}  // namespace

// Is sent when its last partition has a result, unless the link is gone by then: the sender may have restarted, and
// would reuse the correlation ids.
class TransactionRouter::PendingResponse {
 public:
  PendingResponse(TransactionRouter& route, BrokerId to, uint64_t correlation_id, std::shared_ptr<const bool> link)
      : route_(route), to_(to), correlation_id_(correlation_id), link_(std::move(link)) {}

  [[nodiscard]] const std::shared_ptr<const bool>& link() const { return link_; }
  void wait_for(size_t partition_count) { result_.errors.resize(left_ = partition_count); }
  void on_result(size_t partition, ErrorCode error) {
    result_.errors[partition] = error;
    if (--left_ == 0) send(std::move(result_));
  }
  void send(TransactionCheckResult result) {
    if (*link_)
      route_.outgoing_.push_back(
          {.to = to_, .message = {.correlation_id = correlation_id_, .what = std::move(result)}});
  }

 private:
  TransactionRouter& route_;
  const BrokerId to_;
  const uint64_t correlation_id_;
  const std::shared_ptr<const bool> link_;
  TransactionCheckResult result_;
  size_t left_ = 0;
};

class TransactionRouter::SplitCheck {
 public:
  SplitCheck(size_t partition_count, TransactionCheckCallback checked)
      : checked_(std::move(checked)), left_(partition_count) {
    combined_.errors.resize(partition_count);
  }
  void on_result(size_t begin, const TransactionCheckResult& part) {
    std::copy(part.errors.begin(), part.errors.end(), combined_.errors.begin() + static_cast<std::ptrdiff_t>(begin));
    // The coordinator may have been replaced in between. The older epoch counts. A part without an epoch is an
    // error for all its partitions, and says nothing about the others.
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

const PartitionImage* TransactionRouter::find(const TopicPartition& partition) const {
  const TopicImage* topic = services_.image->find_topic(partition.topic);
  return topic == nullptr ? nullptr : topic->find(partition.partition);
}

// --- Outgoing requests

void TransactionRouter::send(BrokerId node, Duration timeout, decltype(PeerMessage::what) what,
                             PendingRequest pending) {
  const uint64_t correlation_id = ++last_correlation_id_;
  pending.sent_to = node;
  pending_.emplace(correlation_id, std::move(pending));
  if (timeout > Duration()) due_.emplace_back(services_.now + timeout, correlation_id);
  outgoing_.push_back(
      {.to = node, .message = {.correlation_id = correlation_id, .timeout = timeout, .what = std::move(what)}});
}

void TransactionRouter::write_markers(const TransactionMarkers& markers, MarkerReplyPtr reply) {
  const std::shared_ptr<MarkerReply> shared_reply = std::move(reply);
  const Markers::Marker marker = Markers::Marker::of(markers);
  std::map<BrokerId, WriteMarkersRequest> elsewhere;
  for (const TopicPartition& partition : markers.partitions) {
    const PartitionImage* image = find(partition);
    if (image == nullptr || image->leader == kNoBroker || image->leader == services_.self) {
      services_.markers->write(
          marker, partition, [shared_reply, partition](ErrorCode error) { shared_reply->on_result(partition, error); });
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
  PendingRequest pending{
      .partition_count = request.markers.partitions.size(),
      .on_result = [shared_reply, partitions = request.markers.partitions](const TransactionCheckResult& result) {
        for (size_t i = 0; i < partitions.size(); ++i) {
          shared_reply->on_result(partitions[i], result.errors[i]);
        }
      }};
  send(leader, Duration(), std::move(request), std::move(pending));
}

bool TransactionRouter::check(const TransactionCheck& check, const TransactionCheckCallback& checked) {
  const TopicImage* topic = services_.image->find_topic(kTransactionStateTopic);
  if (topic == nullptr) return false;
  const BrokerId coordinator = topic->find(coordinating_partition(check.id, topic->partitions.size()))->leader;
  if (coordinator == kNoBroker || coordinator == services_.self) return false;
  const size_t count = check.partitions.size();
  const auto split = std::make_shared<SplitCheck>(count, checked);
  for (size_t begin = 0; begin < count; begin += limits::kPeerPartitionsMax) {
    const std::span part =
        std::span(check.partitions).subspan(begin).first(std::min(count - begin, limits::kPeerPartitionsMax));
    send(coordinator, kCheckTimeout,
         TransactionCheck{
             .id = check.id, .producer = check.producer, .adds = check.adds, .partitions = {part.begin(), part.end()}},
         {.partition_count = part.size(),
          .on_result = [split, begin](const TransactionCheckResult& result) { split->on_result(begin, result); }});
  }
  return true;
}

void TransactionRouter::take(uint64_t correlation_id, TransactionCheckResult result) {
  const auto taken = pending_.extract(correlation_id);
  while (!due_.empty() && !pending_.contains(due_.front().second)) due_.pop_front();
  const PendingRequest& pending = taken.mapped();
  result.errors.resize(pending.partition_count, ErrorCode::network_exception);
  pending.on_result(result);
}

void TransactionRouter::tick() {
  while (!due_.empty() && due_.front().first <= services_.now) take(due_.front().second, {});
}

// --- Incoming requests

void TransactionRouter::receive(BrokerId from, PeerMessage message) {
  if (auto* result = std::get_if<TransactionCheckResult>(&message.what)) {
    const auto found = pending_.find(message.correlation_id);
    if (found != pending_.end() && found->second.sent_to == from) take(message.correlation_id, std::move(*result));
    return;
  }
  std::shared_ptr<bool>& link = links_[from];
  if (link == nullptr) link = std::make_shared<bool>(true);
  const auto response = std::make_shared<PendingResponse>(*this, from, message.correlation_id, link);
  if (const auto* request = std::get_if<WriteMarkersRequest>(&message.what)) {
    write(*request, response);
  } else if (auto* check = std::get_if<TransactionCheck>(&message.what)) {
    look_up(std::move(*check), response);
  }
}

void TransactionRouter::write(const WriteMarkersRequest& request, const std::shared_ptr<PendingResponse>& response) {
  const std::vector<TopicPartition>& partitions = request.markers.partitions;
  OTTLA_ASSERT(partitions.size() == request.leader_epochs.size(), partitions.size(), request.leader_epochs.size());
  response->wait_for(partitions.size());
  Markers::Marker marker = Markers::Marker::of(request.markers);
  marker.link = response->link();
  for (size_t i = 0; i < partitions.size(); ++i) {
    marker.leader_epoch = request.leader_epochs[i];
    services_.markers->write(marker, partitions[i], [response, i](ErrorCode error) { response->on_result(i, error); });
  }
}

// This node may not know a new partition yet. If it were added, the coordinator would take it for a deleted one, and
// end the transaction without a marker there.
void TransactionRouter::look_up(TransactionCheck check, const std::shared_ptr<PendingResponse>& response) {
  const auto is_unknown = [&](const TopicPartition& partition) { return find(partition) == nullptr; };
  if (check.adds && std::ranges::any_of(check.partitions, is_unknown)) {
    return response->send(result_of(check.partitions.size(), ErrorCode::coordinator_not_available));
  }
  check_transaction_locally(services_, std::move(check),
                            [response](const TransactionCheckResult& result) { response->send(result); });
}

// --- Links

// What has not been sent yet would go by the next link, although its request has ended.
void TransactionRouter::peer_closed(BrokerId peer) {
  if (const auto link = links_.extract(peer)) *link.mapped() = false;
  std::erase_if(outgoing_, [&](const PeerEnvelope& envelope) { return envelope.to == peer; });
  std::vector<uint64_t> lost;
  for (const auto& [correlation_id, pending] : pending_) {
    if (pending.sent_to == peer) lost.push_back(correlation_id);
  }
  for (const uint64_t correlation_id : lost) take(correlation_id, {});
}

void TransactionRouter::collect(std::vector<PeerEnvelope>& messages) {
  std::move(outgoing_.begin(), outgoing_.end(), std::back_inserter(messages));
  outgoing_.clear();
}

}  // namespace ottla
