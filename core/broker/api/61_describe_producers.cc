// DescribeProducers, version 0: the producers that this broker's replicas remember, also where it follows. A partition
// that is named twice is answered once.

#include <set>
#include <string_view>
#include <utility>

#include "core/broker/api/handlers.h"
#include "core/broker/api/ready_wait.h"
#include "core/broker/api/request_steps.h"
#include "core/broker/auth/request_authorizer.h"
#include "core/broker/partition_access.h"
#include "core/broker/services.h"
#include "core/protocol/wire/messages/61_describe_producers.h"

namespace ottla::api::describe_producers {
namespace {

using Request = wire::DescribeProducersRequest;
using Response = wire::DescribeProducersResponse;

wire::Array<Response::ActiveProducer> describe(const ProducerState& producers, wire::Arena& arena) {
  const std::vector<ProducerView> views = producers.producers();
  const auto described = arena.array<Response::ActiveProducer>(views.size());
  for (size_t i = 0; i < views.size(); ++i) {
    const ProducerView& view = views[i];
    described[i] = {.producer_id = view.producer_id.value(),
                    .producer_epoch = view.epoch.value(),
                    .last_sequence = view.last_sequence.value(),
                    .last_timestamp = view.last_timestamp.ms(),
                    .coordinator_epoch = view.coordinator_epoch,
                    .current_txn_start_offset =
                        view.transaction_first_offset.has_value() ? view.transaction_first_offset->value() : -1};
  }
  return described;
}

void try_handle(Services& services, RequestContextPtr context, const Request& request, bool last_attempt);

class ProducerLookup : public PartitionSteps<Request> {
 public:
  using PartitionSteps::PartitionSteps;
  [[nodiscard]] bool abandoned() const { return !context_->open(); }

  // One partition may have very many producers, so each is a step.
  int64_t step() {
    const Request::Topic& topic = current_topic();
    const Run run = take_run(topic.partition_indexes.size(), 1);
    Response::Topic& described = topics_[run.topic];
    if (run.begin == 0) {
      results_ = context_->arena().array<Response::Partition>(topic.partition_indexes.size());
      described.name = topic.name;
    }
    const auto [allowed, image] = authorizer_for(run).find_topic(AclOperation::read, topic.name.view());
    if (run.size() == 0) return 1;
    const int32_t index = topic.partition_indexes[run.begin];
    if (!named_.emplace(topic.name.view(), index).second) return 1;
    context_->memory().charge(64);  // the set's node
    Response::Partition& result = results_[described.partitions.size()];
    described.partitions = results_.first(described.partitions.size() + 1);
    result.partition_index = index;
    const PartitionAccess access = services_.partitions->access_replica(image, PartitionIndex(index), kNoLeaderEpoch);
    ErrorCode error = allowed ? access.error : ErrorCode::topic_authorization_failed;
    if (error == ErrorCode::none && !access.replica->ready()) {
      waits_.push_back(access.number);
      error = ErrorCode::not_leader_or_follower;
    }
    result.error_code = static_cast<int16_t>(error);
    if (error == ErrorCode::none)
      result.active_producers = describe(access.replica->log().producers(), context_->arena());
    return 2 + static_cast<int64_t>(result.active_producers.size() / 4);
  }

  void finish(bool is_stopping) {
    if (!waits_.empty() && !last_attempt_ && !is_stopping) {
      return wait_until_ready(services_, std::move(context_), request_, waits_, &try_handle);
    }
    Response response;
    response.topics = topics_;
    context_->respond(response);
  }

 private:
  std::span<Response::Topic> topics_ = context_->arena().array<Response::Topic>(request_.topics.size());
  std::span<Response::Partition> results_;  // of the current topic
  std::vector<LogNumber> waits_;            // logs that are loading
  std::set<std::pair<std::string_view, int32_t>> named_;
};

void try_handle(Services& services, RequestContextPtr context, const Request& request, bool last_attempt) {
  DelayedSteps<ProducerLookup>::run(services, {services, std::move(context), request, last_attempt});
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DescribeProducersRequest& request) {
  try_handle(services, std::move(context), request, false);
}

}  // namespace ottla::api::describe_producers
