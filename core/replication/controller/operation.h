// How the controller executes one request. An operation is a function of the newest image, the brokers' sessions and
// the request, without side effects. It returns records and a response, which is sent when the records are committed.
// The records go into one batch, so either all of them take effect or none.
//
// An operation on very many partitions takes several steps, with one batch each. A step that has used its budget
// returns its progress instead of a response, and the next step runs the same function on the newer image. No other
// operation writes in between. But the controller may stop after any batch, so each batch must leave a state that is
// safe, and from which a retry can start at the beginning (see change_partitions() in partition_change.h).
//
// The rules and error codes are Kafka's, the messages ours. Each operation has a file in operations/. Code that several
// need is in replica_placer.h, partition_change.h and config_changes.h.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/access/authorizer.h"
#include "core/access/credentials.h"
#include "core/access/denial_log.h"
#include "core/foundation/base/entropy.h"
#include "core/foundation/model/limits.h"
#include "core/foundation/model/settings_values.h"
#include "core/metadata/delta.h"
#include "core/metadata/image.h"
#include "core/metadata/records.h"
#include "core/protocol/wire/arena.h"
#include "core/replication/controller/broker_sessions.h"
#include "core/replication/controller/channel.h"
#include "core/replication/replica/durability_policy.h"
#include "core/storage/log/leadership_check.h"

namespace ottla {

// What an operation keeps from one step to the next.
struct OperationProgress {
  // The next partition to visit (partition_walk.h).
  struct Cursor {
    std::string topic;
    size_t index = 0;
  };
  struct Election {
    std::string topic;
    int32_t index = 0;
    ErrorCode error = ErrorCode::none;
  };

  bool is_continued = false;  // this is not the first step
  bool has_written = false;   // an earlier step has
  Cursor cursor{};
  bool has_changed_leaders = false;   // change_partitions() is past the partitions that the broker leads
  bool is_fencing = false;            // the last phase of a controlled shutdown
  size_t expansion_count = 0;         // of reconcile_partitions()
  std::vector<ErrorCode> errors{};    // of AlterPartition
  std::vector<Election> elections{};  // of ElectLeaders for all partitions
  // DeleteTopics decides in its first step. These are the topics that are left, the next one last, and its response.
  std::vector<TopicId> deletions{};
  Bytes response_body{};
};

// The inputs of an operation, the memory for its response, and the records that it generates.
struct Operation {
  const MetadataImage& image;  // includes records that are appended but not committed
  const SettingValues& node;   // the settings of the controller's node
  const BrokerSessions& sessions;
  Entropy& entropy;
  wire::Arena& arena;           // holds the response until it is encoded
  wire::Version version;        // of the forwarded request
  Offset next_offset;           // where the first record will be
  DurabilityPolicies policies;  // by the image

  // The client, and its authorizer; null if the request needs no authorization.
  const Authorizer* authorizer = nullptr;
  const ForwardedRequest* client = nullptr;
  const LeadershipCheck* quorum = nullptr;  // null: there are no other nodes
  bool disk_ignores_case = false;           // a data directory of this node does

  RecordList records;
  std::optional<DeniedAction> denied_action{};  // the first permission that authorize() has denied, for the log

  OperationProgress progress{};
  int64_t work_max = INT64_MAX;  // of this step, in the units of core/foundation/base/turn_budget.h
  int64_t look_count = 0;        // partitions that it has looked at
  bool is_unfinished = false;    // another step must follow
  // Of the topic that policy_of() was last called for. Reading a topic's own settings is slow.
  mutable std::optional<std::pair<TopicId, DurabilityPolicy>> last_policy{};

  // Deciding on a partition and encoding its record costs as much as so many looks.
  static constexpr int64_t kLooksPerWork = 32;
  // What the step has cost, without applying its records.
  [[nodiscard]] int64_t work() const { return look_count / kLooksPerWork + static_cast<int64_t>(records.size()); }
  [[nodiscard]] bool has_work_left() const {
    return work() + static_cast<int64_t>(records.size()) * MetadataDelta::kRecordWork < work_max &&
           records.byte_size() < limits::kMetadataBatchSizeMax / 2;
  }

  // Whether the client has the permission. Use authorize() where the request is refused without it, and is_authorized()
  // elsewhere.
  [[nodiscard]] bool authorize(AclOperation operation, ResourceType type, std::string_view name) {
    const Authorizer::Decision decision = authorization_of(operation, type, name);
    if (!decision.allowed && !denied_action) denied_action.emplace(operation, type, name, decision);
    return decision.allowed;
  }
  [[nodiscard]] bool is_authorized(AclOperation operation, ResourceType type, std::string_view name) const {
    return authorization_of(operation, type, name).allowed;
  }
  [[nodiscard]] Authorizer::Decision authorization_of(AclOperation operation, ResourceType type,
                                                      std::string_view name) const {
    if (authorizer == nullptr) return {.allowed = true};
    return authorizer->authorize({client->principal, client->client_host}, operation, type, name);
  }
  [[nodiscard]] DurabilityPolicy policy_of(const TopicImage& topic) const {
    if (!last_policy || last_policy->first != topic.id) {
      last_policy.emplace(topic.id, policies.of(image.configs(ConfigResource::Type::topic, topic.name)));
    }
    return last_policy->second;
  }
  // A copy of `words` in the arena, for the response.
  [[nodiscard]] wire::String text(std::string_view words) const { return arena.copy(words); }
};

// The error of a part of a request, with its message. The code `none` means success.
struct ApiError {
  ErrorCode code = ErrorCode::none;
  std::string message;
  explicit operator bool() const { return code != ErrorCode::none; }

  // Fills in error_code and error_message of a part of the response.
  template <class Entry>
  void write_to(Entry& entry, const Operation& operation) const {
    entry.error_code = static_cast<int16_t>(code);
    entry.error_message = wire::null;
    if (!message.empty()) entry.error_message = operation.text(message);
  }
};

// The result of an operation.
struct ControllerResult {
  RecordList records;
  ControllerResponse response;
  std::optional<DeniedAction> denied_action{};
  std::optional<OperationProgress> progress{};  // set: the operation is unfinished, and the response means nothing
  int64_t work = 0;
};

struct OperationContext {
  const MetadataImage& image;
  const SettingValues& node;
  const BrokerSessions& sessions;
  Entropy& entropy;
  Offset next_offset;
  const LeadershipCheck* quorum = nullptr;  // null: there are no other nodes
  const Authorizer* authorizer = nullptr;   // of the image; null: clients may do everything
  const AdminCredentials* admin = nullptr;  // if the cluster is to be secure
  int64_t work_max = INT64_MAX;             // of one step
  bool disk_ignores_case = false;           // a data directory of this node does
};

// Runs a step of the operation for the request. `progress` is from the result of the step before.
ControllerResult perform(const OperationContext& context, const ControllerRequest& request,
                         OperationProgress progress = {});
// Fences a broker whose session has expired. Makes no records if that is done already.
ControllerResult fence(const OperationContext& context, BrokerId broker, OperationProgress progress = {});
// The periodic work on partitions: completes reassignments, adds replicas on new brokers and, with `rebalance`, elects
// preferred leaders. Each partition is treated by itself, so other operations may write between two steps.
ControllerResult reconcile_partitions(const OperationContext& context, bool rebalance, OperationProgress progress = {});
// Starts reassignments that the controller has planned (auto_balancer.h). It leaves out those that a limit forbids.
struct PlannedMove {
  TopicId topic;
  PartitionIndex index;
  std::vector<BrokerId> from;
  std::vector<BrokerId> to;
};
ControllerResult start_moves(const OperationContext& context, std::span<const PlannedMove> moves);
// Makes no records if that is done already, or if the replica cannot be elected.
ControllerResult force_leader(const OperationContext& context, const ForcedElection& election);
// Makes the first records of an empty metadata log.
ControllerResult bootstrap(const OperationContext& context);
// Makes the records that a running cluster lacks: if an earlier version has written its log, or if it is to be secure.
ControllerResult upgrade(const OperationContext& context);

}  // namespace ottla
