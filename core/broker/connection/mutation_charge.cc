#include "core/broker/connection/mutation_charge.h"

#include <optional>

#include "core/broker/connection/client_throttle.h"
#include "core/foundation/model/handles/controller.h"
#include "core/foundation/model/limits/metadata.h"
#include "core/protocol/wire/messages/19_create_topics.h"
#include "core/protocol/wire/messages/20_delete_topics.h"
#include "core/protocol/wire/messages/37_create_partitions.h"

namespace ottla {
namespace {

// Returns the API's first version that knows THROTTLING_QUOTA_EXCEEDED, or nothing if the quota does not cover the API.
std::optional<int> first_strict_version(int16_t api_key) {
  switch (api_key) {
    case wire::CreateTopicsRequest::kApi.key: return 6;
    case wire::DeleteTopicsRequest::kApi.key: return 5;
    case wire::CreatePartitionsRequest::kApi.key: return 3;
    default: return std::nullopt;
  }
}

bool knows_throttling_error(const RequestContext& context) {
  const auto first = first_strict_version(context.header().api_key);
  return first && context.version() >= *first;
}

// Decodes the body, or returns an empty message if the body belongs to another API.
template <class Message>
Message decode_if(int16_t api_key, wire::Version version, BytesView body, wire::Arena& arena) {
  Message message;
  return api_key == Message::kApi.key && wire::decode(body, version, arena, message).ok() ? message : Message();
}

}  // namespace

MutationCharge::MutationCharge(const BrokerState& broker, const RequestContext& context,
                               const ForwardedRequest& request)
    : broker_(&broker), api_key_(request.api_key), version_(request.api_version) {
  ClientThrottle* throttle = context.throttle();
  if (throttle == nullptr) return;
  bucket_ = throttle->mutation_bucket();
  if (bucket_ == nullptr || !first_strict_version(api_key_)) return;
  // The quota refuses a request whatever topics it names. Otherwise an unauthorized client could tell which of them
  // exist.
  const Duration debt = bucket_->tokens.debt(broker.now);
  is_refused_ = debt > (knows_throttling_error(context) ? Duration() : ClientThrottle::kDebtMax);
  if (is_refused_) {
    throttle->wait_for_mutations();
    return;
  }
  count_partitions(request.body);
  for (const auto& [topic, count] : partition_counts_) bucket_->take(static_cast<double>(count), broker.now);
}

void MutationCharge::add(std::string_view topic, int64_t partition_count) {
  if (partition_count > 0 && partition_count <= int64_t{limits::kPartitionsPerTopicMax})
    partition_counts_.emplace(topic, partition_count);
}

void MutationCharge::count_partitions(BytesView body) {
  const MetadataImage& image = *broker_->image;
  wire::Arena arena;
  const auto creation = decode_if<wire::CreateTopicsRequest>(api_key_, version_, body, arena);
  for (const auto& topic : creation.topics) {
    if (creation.validate_only || image.find_topic(topic.name.view()) != nullptr) continue;
    const int64_t count = topic.assignments.empty() ? topic.num_partitions : std::ssize(topic.assignments);
    add(topic.name, count == -1 ? broker_->settings->get(settings::kNumPartitions) : count);
  }
  const auto growth = decode_if<wire::CreatePartitionsRequest>(api_key_, version_, body, arena);
  for (const auto& topic : growth.topics) {
    const TopicImage* found = image.find_topic(topic.name.view());
    if (found != nullptr && !growth.validate_only) add(topic.name, topic.count - std::ssize(found->partitions));
  }
  const auto deletion = decode_if<wire::DeleteTopicsRequest>(api_key_, version_, body, arena);
  const auto add_deleted = [&](const TopicImage* topic) {
    if (topic != nullptr) add(topic->name, std::ssize(topic->partitions));
  };
  for (const wire::String& name : deletion.topic_names) add_deleted(image.find_topic(name.view()));
  for (const auto& topic : deletion.topics)
    add_deleted(topic.name ? image.find_topic(topic.name->view()) : image.find_topic(topic.topic_id));
}

void MutationCharge::settle(const ControllerResponse& reply, const RequestContext* context) {
  if (partition_counts_.empty() || is_retriable(reply.error)) return;
  const auto keep_charged = [&](const auto& topics) {
    for (const auto& topic : topics) {
      const wire::Nullable<wire::String> name = topic.name;
      if (topic.error_code == 0) partition_counts_.erase(std::string(name.or_empty().view()));
    }
  };
  wire::Arena arena;
  keep_charged(decode_if<wire::CreateTopicsResponse>(api_key_, version_, reply.body, arena).topics);
  keep_charged(decode_if<wire::CreatePartitionsResponse>(api_key_, version_, reply.body, arena).results);
  keep_charged(decode_if<wire::DeleteTopicsResponse>(api_key_, version_, reply.body, arena).responses);
  for (const auto& [topic, count] : partition_counts_) bucket_->refund(static_cast<double>(count), broker_->now);
  ClientThrottle* throttle = context != nullptr ? context->throttle() : nullptr;
  if (throttle != nullptr && !knows_throttling_error(*context)) throttle->wait_for_mutations();
}

}  // namespace ottla
