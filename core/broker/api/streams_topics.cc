#include "core/broker/api/streams_topics.h"

#include <string>
#include <utility>

#include "core/broker/api/audited_requests.h"
#include "core/broker/connection/client_throttle.h"
#include "core/broker/connection/mutation_charge.h"
#include "core/broker/groups/group_module.h"
#include "core/broker/security/security_module.h"
#include "core/coordinators/group/state/wire_values.h"
#include "core/foundation/model/limits/metadata.h"
#include "core/foundation/model/limits/requests.h"
#include "core/protocol/wire/messages/19_create_topics.h"

namespace ottla {
namespace {

constexpr wire::Version kStreamsCreationVersion = wire::CreateTopicsRequest::kApi.versions.last;

class DelayedStreamsTopics final : public DelayedOperation {
 public:
  DelayedStreamsTopics(Services& services, std::string_view group, MutationCharge mutations)
      : services_(services), group_(group), mutations_(std::move(mutations)) {}

  // No client waits for the topics to be created, so the operation need not delay a shutdown.
  [[nodiscard]] bool is_read_only() const override { return true; }
  bool wake(Wake why, LogNumber) override {
    return why == Wake::stopping || end("The controller did not respond in time.");
  }

  bool on_response(const ControllerResponse& reply) override {
    constexpr size_t kReasonSizeMax = 1000;
    mutations_.settle(reply, nullptr);
    wire::Arena arena;
    wire::CreateTopicsResponse response;
    if (reply.error != ErrorCode::none || !wire::decode(reply.body, kStreamsCreationVersion, arena, response).ok())
      return end("The request to the controller failed with " + std::string(error_name(reply.error)) + ".");
    for (const auto& topic : response.topics) {
      const ErrorCode error = error_from_wire(topic.error_code);
      if (error == ErrorCode::none || error == ErrorCode::topic_already_exists) continue;
      return end("Creating " + std::string(topic.name.view()) + " failed with " + std::string(error_name(error)) +
                 ". " + std::string(topic.error_message.or_empty().view().substr(0, kReasonSizeMax)));
    }
    return end({});
  }

 private:
  bool end(std::string refusal) {
    if (GroupCoordinator* coordinator = services_.groups->coordinators.find(group_).coordinator)
      coordinator->streams().on_topic_creation_ended(group_, std::move(refusal));
    return true;
  }

  Services& services_;
  std::string group_;
  MutationCharge mutations_;
};

// Returns the leading topics that fit into one request. The first topic is always included, and the controller refuses
// it if it is too large.
std::span<const StreamsTopic> topics_of_one_request(std::span<const StreamsTopic> topics) {
  size_t partition_count = 0;
  for (size_t i = 0; i < topics.size(); ++i) {
    partition_count += static_cast<size_t>(topics[i].partition_count);
    if (i == limits::kAutoCreatedTopicsMax || (i > 0 && partition_count > limits::kPartitionsPerRequestMax))
      return topics.first(i);
  }
  return topics;
}

}  // namespace

bool create_streams_topics(Services& services, RequestContext& member, std::string_view group,
                           std::span<const StreamsTopic> topics) {
  const auto quota = member.throttle() == nullptr ? nullptr : member.throttle()->mutation_bucket();
  if (quota != nullptr && quota->tokens.paid_until() > services.now) return false;
  if (!services.security->audit.is_within_rate(member.principal(), member.client_host())) return false;
  topics = topics_of_one_request(topics);
  wire::Arena& arena = member.arena();
  wire::CreateTopicsRequest request;
  request.timeout_ms = static_cast<int32_t>(kStreamsTopicCreationWait.ms());
  fill_array(request.topics, topics, arena, [&](auto& out, const StreamsTopic& topic) {
    out.name = std::string_view(topic.name);
    out.num_partitions = topic.partition_count;
    out.replication_factor = topic.replication_factor == 0 ? int16_t{-1} : topic.replication_factor;
    write_key_values(out.configs, topic.configs, arena);
  });
  BytesBuffer body;
  const auto encoded = wire::encode(request, kStreamsCreationVersion, body);
  OTTLA_ASSERT(encoded.ok(), "all texts came in a request");
  ForwardedRequest creation{.api_key = wire::CreateTopicsRequest::kApi.key,
                            .api_version = kStreamsCreationVersion,
                            .body = body.freeze(),
                            .principal = member.principal(),
                            .client_id = std::string(member.client_id()),
                            .client_host = std::string(member.client_host()),
                            .timeout_ms = request.timeout_ms};
  MutationCharge mutations(services, member, creation);
  send_audited_creation(services, member, std::move(creation),
                        std::make_unique<DelayedStreamsTopics>(services, group, std::move(mutations)),
                        services.now + kStreamsTopicCreationWait);
  return true;
}

}  // namespace ottla
