// The internal topics and their configurations. Each is created when it is first needed.
#pragma once

#include <functional>
#include <string_view>

#include "core/broker/runtime/broker_state.h"
#include "core/broker/runtime/delayed_operation.h"

namespace ottla {

inline constexpr Duration kInternalTopicWait = Duration::from_s(5);

// Returns null if the topic does not exist yet or is not internal. This checks no permission, because the handler
// authorizes the group or transactional id that it looks up in the topic.
const TopicImage* find_internal_topic(const BrokerState& state, std::string_view topic);

// Counts the machines of the registered brokers, whether they are running or not. A second replica on one machine would
// not help. Brokers for which `is_excluded` returns true are left out.
int64_t usable_machine_count(const MetadataImage& image, const std::function<bool(BrokerId)>& is_excluded = nullptr);

// Returns the highest replication factor for a new internal topic, which is the number of machines or of voters,
// whichever is higher.
int64_t internal_topic_replicas_max(const BrokerState& state);

// Returns whether enough brokers are registered for the replication factor of `topic`. Without this check, the first
// client of a cluster that is still starting would leave the topic with too few replicas forever.
bool can_create_internal_topic(const BrokerState& state, std::string_view topic);

// Builds the request that creates `topic`, which must be kOffsetsTopic, kTransactionStateTopic, kSchemasTopic or
// kAuditTopic. The replication factor is the configured one, capped at internal_topic_replicas_max().
ForwardedRequest make_internal_topic_request(const BrokerState& state, std::string_view client_id,
                                             std::string_view topic, bool validate_only = false);

// Waits for the controller's response to a request that creates an internal topic. The callback gets false if the
// request failed as a whole or timed out.
class DelayedInternalTopic final : public DelayedOperation {
 public:
  explicit DelayedInternalTopic(std::function<void(bool)> callback) : callback_(std::move(callback)) {}
  bool wake(Wake, LogNumber) override {
    callback_(false);
    return true;
  }
  bool on_response(const ControllerResponse& response) override {
    callback_(response.error == ErrorCode::none);
    return true;
  }

 private:
  const std::function<void(bool)> callback_;
};

}  // namespace ottla
