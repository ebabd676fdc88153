// DescribeTopicPartitions, version 0: partitions in pages, with the replicas that may become leader.
//
// Topics are sorted by name, each listed once. A page holds as many partitions as the client wants, at most
// max.request.partition.size.limit and at least one. A missing topic takes no space on the page; if it was asked for by
// name, it is listed with an error.
#include <algorithm>

#include "core/broker/api/cluster_view.h"
#include "core/broker/api/handlers.h"
#include "core/foundation/model/handles/broker.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/messages/75_describe_topic_partitions.h"

namespace ottla::api::describe_topic_partitions {
namespace {

using Request = wire::DescribeTopicPartitionsRequest;
using Response = wire::DescribeTopicPartitionsResponse;

class Page {
 public:
  Page(ClusterView view, const RequestAuthorizer& auth, wire::Arena& arena, size_t capacity)
      : view_(view), auth_(auth), arena_(arena), capacity_(capacity) {}

  // Returns false if the page is full before the end of this topic.
  bool add(const TopicImage& topic, size_t from) {
    if (capacity_ == 0) return end_at(topic.name, 0);
    const size_t size = topic.partitions.size();
    from = std::min(from, size);
    const size_t end = from + std::min(capacity_, size - from);
    Response::Topic& result = add(topic.name);
    result.topic_id = topic.id;
    const auto partitions = arena_.array<Response::Partition>(end - from);
    for (size_t i = from; i < end; ++i) describe(topic.partitions[i], i, partitions[i - from]);
    result.partitions = partitions;
    capacity_ -= partitions.size();
    return end == size || end_at(topic.name, end);
  }
  bool add_unknown(std::string_view name) {
    return add_refused(
        name, validate_topic_name(name) ? ErrorCode::invalid_topic_exception : ErrorCode::unknown_topic_or_partition);
  }
  bool add_refused(std::string_view name, ErrorCode error) {
    if (capacity_ == 0) return end_at(name, 0);
    add(name).error_code = static_cast<int16_t>(error);
    return true;
  }

  // The returned response is valid as long as this page exists.
  const Response& finish() {
    response_.topics = topics_;
    return response_;
  }

 private:
  Response::Topic& add(std::string_view name) {
    Response::Topic& result = topics_.emplace_back();
    result.name = name;
    result.is_internal = is_internal_topic(name);
    if (auth_.is_describe_authorized(ResourceType::topic, name))
      result.topic_authorized_operations = auth_.authorized_operations(ResourceType::topic, name);
    return result;
  }
  bool end_at(std::string_view name, size_t partition) {
    response_.next_cursor = arena_.make(Response::Cursor{name, static_cast<int32_t>(partition)});
    return false;
  }
  void describe(const PartitionImage& partition, size_t index, Response::Partition& result) {
    result.partition_index = static_cast<int32_t>(index);
    result.leader_id = view_.leader(partition).value();
    result.leader_epoch = partition.leader_epoch.value();
    result.replica_nodes = to_broker_ids(partition.replicas(), arena_);
    result.isr_nodes = to_broker_ids(partition.isr(), arena_);
    result.eligible_leader_replicas = to_broker_ids(partition.elr(), arena_);
    result.last_known_elr = to_broker_ids(partition.last_known_elr(), arena_);
    result.offline_replicas = view_.offline_replicas(partition, arena_);
  }

  ClusterView view_;
  const RequestAuthorizer& auth_;
  wire::Arena& arena_;
  size_t capacity_;
  std::vector<Response::Topic> topics_;
  Response response_;
};

// As in Kafka, an invalid cursor fails the whole request. The response has no top-level error, so each topic gets the
// error.
void refuse(RequestContext& context, const Request& request) {
  const auto topics = context.arena().array<Response::Topic>(request.topics.size());
  for (size_t i = 0; i < topics.size(); ++i) {
    topics[i].name = request.topics[i].name;
    topics[i].error_code = static_cast<int16_t>(ErrorCode::invalid_request);
  }
  Response response;
  response.topics = topics;
  context.respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DescribeTopicPartitionsRequest& request) {
  wire::Arena& arena = context->arena();
  const std::string_view from = request.cursor ? request.cursor->topic_name.view() : std::string_view();
  const size_t from_partition =
      request.cursor ? static_cast<size_t>(std::max(0, request.cursor->partition_index)) : size_t{0};
  const auto start_in = [&](std::string_view name) {
    return request.cursor && name == from ? from_partition : size_t{0};
  };
  const int64_t capacity = std::clamp<int64_t>(request.response_partition_limit, 1,
                                               services.settings->get(settings::kMaxRequestPartitionSizeLimit));
  const ClusterView view = ClusterView::of(services, *context);
  const RequestAuthorizer auth(services, *context);
  Page page(view, auth, arena, static_cast<size_t>(capacity));
  const bool negative = request.cursor && request.cursor->partition_index < 0;

  if (request.topics.empty()) {
    if (negative) return refuse(*context, request);
    auth.for_each_topic(
        AclOperation::describe, [&](const TopicImage& topic) { return page.add(topic, start_in(topic.name)); }, from);
    return context->respond(page.finish());
  }

  std::span<wire::String> names = arena.array<wire::String>(request.topics.size());
  std::transform(request.topics.begin(), request.topics.end(), names.begin(),
                 [](const auto& topic) { return topic.name; });
  std::sort(names.begin(), names.end());
  names = names.first(static_cast<size_t>(std::unique(names.begin(), names.end()) - names.begin()));
  names = names.subspan(
      static_cast<size_t>(std::lower_bound(names.begin(), names.end(), wire::String(from)) - names.begin()));
  // The cursor must point to one of the topics that were asked for.
  const bool stray = request.cursor && (names.empty() || names.front().view() != from);
  if (negative || stray) return refuse(*context, request);
  for (const wire::String name : names) {
    const auto [allowed, topic] = auth.find_topic(AclOperation::describe, name.view());
    if (!allowed) {
      if (!page.add_refused(name, ErrorCode::topic_authorization_failed)) break;
      continue;
    }
    if (!(topic == nullptr ? page.add_unknown(name) : page.add(*topic, start_in(name)))) break;
  }
  context->respond(page.finish());
}

}  // namespace ottla::api::describe_topic_partitions
