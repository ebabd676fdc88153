// A ShareFetch or a ShareAcknowledge in progress. It applies the acknowledgements, then acquires or waits for records,
// and responds when the coordinator has committed the state changes of both. The operation is owned by whatever it
// waits for.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "core/broker/api/services.h"
#include "core/broker/partitions/partition_access.h"
#include "core/broker/shares/share_sessions.h"

namespace ottla {

class ShareOperation : public ShareWaiter, public std::enable_shared_from_this<ShareOperation> {
 public:
  ShareOperation(Services& services, RequestContextPtr context) : services_(services), context_(std::move(context)) {}

 protected:
  using Refusal = SharePartition::Refusal;
  static constexpr int32_t kFirstEpoch = 0;
  static constexpr int32_t kFinalEpoch = -1;

  // The state of one partition in the response.
  struct Part {
    // The share-partition's leader is pinned, so that it stays alive until the operation has responded.
    SharePartitionLeader* leader = nullptr;
    bool has_acknowledgements = false;
    std::vector<SharePartition::Acknowledgement> acknowledgements;
    std::vector<FailureReason> reasons;
    // This flag is set until the coordinator has saved the share-partition state that includes the acknowledgements.
    bool awaits_confirmation = false;
    // The records that the acknowledgements caused the group to give up on.
    SharePartition::Dropped dropped;
    Refusal acknowledge_error;
    ErrorCode fetch_error = ErrorCode::none;
    Acquisition acquisition;
    // This was the leader's generation when the records were acquired. It changes if the leader drops its state.
    uint64_t generation = 0;
  };

  // --- The steps of a request
  // A step that returns false has set refusal_.
  template <class Request>
  bool read_request(const Request& request);
  bool continue_session(int32_t epoch);
  void acknowledge();
  // Sends the response, either now or when the coordinator has saved all state changes of the request.
  void finish();

  bool refuse(ErrorCode error, std::string_view message);
  // Returns an error if this client cannot use the partition at this broker.
  [[nodiscard]] ErrorCode check_access(const ShareTopicPartition& id) const;
  void await_save(Part& part, SharePartitionLeader& leader, SaveSequence save);
  virtual void on_save_failed() {}
  virtual void respond() = 0;
  // Fills the fields that ShareFetch and ShareAcknowledge responses have in common, and calls `fill` with each part and
  // its partition in the response.
  template <class Response, class Fill>
  Response make_response(Fill fill);

  Services& services_;
  RequestContextPtr context_;
  std::string_view group_;
  std::string_view member_;
  ShareSessionPtr session_;
  // An error here refuses the whole request.
  Refusal refusal_;
  std::map<ShareTopicPartition, Part> parts_;

 private:
  void on_available(SharePartitionLeader&) override {}
  void on_save_ended(SharePartitionLeader& partition, bool is_committed) override;
  bool check_request(size_t partition_count);
  struct Batch {
    int64_t first;
    int64_t last;
    wire::Array<int8_t> types;
    bool is_unstarted;
    std::string_view reason;
  };
  static void read_batch(Part& part, const Batch& batch, bool may_renew);
  Refusal acknowledge(const ShareTopicPartition& id, Part& part);
  [[nodiscard]] int32_t lock_duration_ms() const;
  [[nodiscard]] CurrentLeader current_leader(const ShareTopicPartition& id) const;

  // Counts the outstanding saves of share-partition state, plus one until the operation itself calls finish().
  size_t wait_count_ = 1;
};

template <class Request>
bool ShareOperation::read_request(const Request& request) {
  group_ = request.group_id.or_empty();
  member_ = request.member_id.or_empty();
  size_t count = 0;
  for (const auto& topic : request.topics) count += topic.partitions.size();
  if (!check_request(count)) return false;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      Part& part = parts_[{topic.topic_id, PartitionIndex(partition.partition_index)}];
      for (const auto& batch : partition.acknowledgement_batches) {
        read_batch(part,
                   {batch.first_offset, batch.last_offset, batch.acknowledge_types, batch.ottla_is_unstarted,
                    batch.ottla_reason.view()},
                   request.is_renew_ack);
      }
    }
  }
  return true;
}

template <class Response, class Fill>
Response ShareOperation::make_response(Fill fill) {
  Response response;
  if (refusal_.error != ErrorCode::none) {
    response.error_code = static_cast<int16_t>(refusal_.error);
    response.error_message = refusal_.message;
    return response;
  }
  wire::Arena& arena = context_->arena();
  const auto topics = arena.array<typename Response::Topic>(parts_.size());
  auto* partition = arena.array<typename Response::Partition>(parts_.size()).data();
  LeaderEndpoints<typename Response::NodeEndpoint> endpoints(*services_.image, arena);
  size_t topic_count = 0;
  for (auto& [id, part] : parts_) {
    partition->partition_index = id.second.value();
    fill(part, *partition);
    if (part.dropped.count > 0 && part.acknowledge_error.error == ErrorCode::none) {
      partition->ottla_dropped_count = part.dropped.count;
      partition->ottla_dropped_last = part.dropped.last.value();
    }
    if (part.fetch_error == ErrorCode::not_leader_or_follower ||
        part.acknowledge_error.error == ErrorCode::not_leader_or_follower) {
      const CurrentLeader hint = current_leader(id);
      partition->current_leader = {hint.leader_id, hint.leader_epoch};
      endpoints.add(hint);
    }
    if (topic_count == 0 || topics[topic_count - 1].topic_id != id.first) topics[topic_count++].topic_id = id.first;
    auto& of_topic = topics[topic_count - 1].partitions;
    of_topic = std::span(partition - of_topic.size(), of_topic.size() + 1);
    ++partition;
  }
  response.acquisition_lock_timeout_ms = lock_duration_ms();
  response.responses = topics.first(topic_count);
  response.node_endpoints = endpoints.list();
  return response;
}

}  // namespace ottla
