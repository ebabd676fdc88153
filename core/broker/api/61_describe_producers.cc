// DescribeProducers, version 0: the producers that this broker's replicas remember, whether they lead or follow. A
// partition that is named twice is answered once.

#include <set>
#include <string_view>
#include <utility>

#include "core/broker/api/handlers.h"
#include "core/broker/api/request_steps.h"
#include "core/broker/api/services.h"
#include "core/broker/partitions/partition_module.h"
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

class ProducerLookup : public PartitionSteps<Request, Response> {
 public:
  using PartitionSteps::PartitionSteps;
  [[nodiscard]] bool abandoned() const { return !context_->open(); }

  // One partition may have very many producers, so each step handles only one partition.
  int64_t step() {
    const Request::Topic& topic = current_topic();
    const Run run = take_run(topic.partition_indexes.size(), 1);
    Response::Topic& described = topics_[run.topic];
    described.name = topic.name;
    const auto [allowed, image] = authorizer_for(run).find_topic(AclOperation::read, topic.name.view());
    if (run.size() == 0) return 1;
    const int32_t index = topic.partition_indexes[run.begin];
    if (!named_.emplace(topic.name.view(), index).second) return 1;
    // The request's memory account is charged the approximate size of the new entry in named_.
    context_->memory().charge(64);
    Response::Partition& result = results_[described.partitions.size()];
    described.partitions = results_.first(described.partitions.size() + 1);
    result.partition_index = index;
    const PartitionAccess access =
        services_.partitions->lookup.access_replica(image, PartitionIndex(index), kNoLeaderEpoch);
    const ErrorCode error = check_ready(allowed, access);
    result.error_code = static_cast<int16_t>(error);
    if (error == ErrorCode::none)
      result.active_producers = describe(access.replica->log().producers(), context_->arena());
    return 2 + static_cast<int64_t>(result.active_producers.size() / 4);
  }

  void finish(bool is_stopping) {
    if (wait_for_logs(is_stopping, &handle)) return;
    Response response;
    response.topics = topics_;
    context_->respond(response);
  }

 private:
  std::set<std::pair<std::string_view, int32_t>> named_;
};

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DescribeProducersRequest& request) {
  DelayedSteps<ProducerLookup>::run(services, {services, std::move(context), request});
}

}  // namespace ottla::api::describe_producers
