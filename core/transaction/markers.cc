// Has the end of a transaction written to each of its partitions, and asks again until all of them have it.
#include "core/transaction/transaction_coordinator.h"
#include "core/transaction/transaction_times.h"

namespace ottla {

class TransactionCoordinator::MarkerHandler final : public MarkerReply {
 public:
  MarkerHandler(std::shared_ptr<TransactionCoordinator*> coordinator, std::string id, uint64_t request_id)
      : coordinator_(std::move(coordinator)), id_(std::move(id)), request_id_(request_id) {}
  ~MarkerHandler() override {
    if (*coordinator_ != nullptr) (*coordinator_)->on_marker_request_ended(id_, request_id_);
  }
  void on_result(const TopicPartition& partition, ErrorCode error) override {
    if (*coordinator_ != nullptr) (*coordinator_)->on_marker_result(id_, request_id_, partition, error);
  }

 private:
  std::shared_ptr<TransactionCoordinator*> coordinator_;
  std::string id_;
  uint64_t request_id_;
};

void TransactionCoordinator::prepared(const std::string& id) {
  const auto found = soft_.endings.find(id);
  if (found != soft_.endings.end() && found->second.request_id == 0) wake_at(id, now_);
}

void TransactionCoordinator::send_markers(const std::string& id, const TransactionPtr& transaction) {
  if (!is_committed(id, transaction)) return wake_at(id, now_ + kMarkerBackoffMax);
  Ending& ending = soft_.endings.find(id)->second;
  std::erase_if(ending.unwritten, [&](const TopicPartition& partition) { return is_gone(partition); });
  if (ending.unwritten.empty()) return complete(id);
  TransactionMarkers markers{.producer = {transaction->producer, transaction->epoch},
                             .commit = transaction->status == TransactionStatus::prepare_commit,
                             .coordinator_epoch = journal_.epoch(),
                             .transaction_version = transaction->client_version,
                             .partitions = {ending.unwritten.begin(), ending.unwritten.end()}};
  ending.request_id = ++marker_request_count_;
  wake_at(id, Instant::never());
  // The answer may come from inside, and the ending go.
  context_.markers->write_markers(markers, std::make_unique<MarkerHandler>(self_, id, ending.request_id));
}

bool TransactionCoordinator::is_gone(const TopicPartition& partition) const {
  const TopicImage* topic = context_.image->find_topic(partition.topic);
  return topic == nullptr || topic->find(partition.partition) == nullptr;
}

void TransactionCoordinator::on_marker_result(const std::string& id, uint64_t request_id,
                                              const TopicPartition& partition, ErrorCode error) {
  const auto found = soft_.endings.find(id);
  if (found == soft_.endings.end() || found->second.request_id != request_id) return;
  if (error != ErrorCode::none) {
    context_.sink->debug("a partition refused a marker",
                         {{"id", id}, {"partition", partition.text()}, {"why", error_name(error)}});
  }
  if (error != ErrorCode::none && error != ErrorCode::invalid_producer_epoch) return;
  found->second.unwritten.erase(partition);
  if (found->second.unwritten.empty()) complete(id);
}

void TransactionCoordinator::on_marker_request_ended(const std::string& id, uint64_t request_id) {
  const auto found = soft_.endings.find(id);
  if (found == soft_.endings.end() || found->second.request_id != request_id) return;
  Ending& ending = found->second;
  ending.request_id = 0;
  wake_at(id, now_ + ending.backoff);
  ending.backoff = std::min(ending.backoff * 2, kMarkerBackoffMax);
}

// When this record cannot be written, send_markers() comes back here: it finds no partition without a marker.
void TransactionCoordinator::complete(const std::string& id) {
  const TransactionPtr now = find(id);
  Transaction next = *now;
  const bool commit = now->status == TransactionStatus::prepare_commit;
  next.status = commit ? TransactionStatus::complete_commit : TransactionStatus::complete_abort;
  next.partitions.clear();
  if (now->next_producer != kNoProducer) {
    next.producer = now->next_producer;
    next.epoch = ProducerEpoch(0);
    next.next_producer = kNoProducer;
  }
  if (write(id, std::move(next)) != ErrorCode::none) wake_at(id, now_ + kMarkerBackoffMax);
}

}  // namespace ottla
