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
#include "core/foundation/model/limits/quorum.h"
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
  // The next partition that the operation will visit (partition_walk.h).
  struct Cursor {
    std::string topic;
    size_t index = 0;
  };
  struct Election {
    std::string topic;
    int32_t index = 0;
    ErrorCode error = ErrorCode::none;
  };

  // True in every step but the first.
  bool is_continued = false;
  // True if an earlier step has written records.
  bool has_written = false;
  Cursor cursor{};
  // True once change_partitions() has handled the partitions that the broker leads.
  bool has_changed_leaders = false;
  // True in the last phase of a controlled shutdown, which fences the broker.
  bool is_fencing = false;
  // The number of partitions that this round of reconcile_partitions() has found in need of more replicas.
  size_t expansion_count = 0;
  // The results of an AlterPartition request so far.
  std::vector<ErrorCode> errors{};
  // The results so far of an ElectLeaders request for all partitions.
  std::vector<Election> elections{};
  // DeleteTopics decides everything in its first step, and keeps its response for the last. `deletions` has the topics
  // that are still to be removed, with the next one at the back.
  std::vector<TopicId> deletions{};
  Bytes response_body{};
};

// The inputs of an operation, the memory for its response, and the records that it generates.
struct Operation {
  // The image includes records that are appended but not committed.
  const MetadataImage& image;
  // The settings of the controller's node.
  const SettingValues& node;
  const BrokerSessions& sessions;
  Entropy& entropy;
  // The arena holds the response until it is encoded.
  wire::Arena& arena;
  // The API version of the forwarded request.
  wire::Version version;
  // The offset that the operation's first record will get.
  Offset next_offset;
  DurabilityPolicies policies;

  // The authorizer and the client are null if the request needs no authorization.
  const Authorizer* authorizer = nullptr;
  const ForwardedRequest* client = nullptr;
  // The leader's view of the metadata quorum, or null if there are no other nodes.
  const LeadershipCheck* quorum = nullptr;
  // True if a data directory of this node is on a case-insensitive file system.
  bool disk_ignores_case = false;

  RecordList records;
  // The first permission that authorize() has denied. It is kept so that the denial can be logged.
  std::optional<DeniedAction> denied_action{};

  OperationProgress progress{};
  // The budget of this step, in the units of core/foundation/base/turn_budget.h.
  int64_t work_max = INT64_MAX;
  // The number of partitions that this step has looked at.
  int64_t look_count = 0;
  // True if another step must follow.
  bool is_unfinished = false;
  // Caches the last result of policy_of(), because reading a topic's own settings is slow.
  mutable std::optional<std::pair<TopicId, DurabilityPolicy>> last_policy{};

  // Looking at this many partitions costs as much as changing one and encoding its record.
  static constexpr int64_t kLooksPerWork = 32;
  // Returns the cost of the step so far, not counting the work to apply its records.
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
  // Copies `words` into the arena, so that the response can refer to them.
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

struct ControllerResult {
  RecordList records;
  ControllerResponse response;
  std::optional<DeniedAction> denied_action{};
  // If the progress is set, the operation needs another step, and the response must be ignored.
  std::optional<OperationProgress> progress{};
  int64_t work = 0;
};

struct OperationContext {
  const MetadataImage& image;
  const SettingValues& node;
  const BrokerSessions& sessions;
  Entropy& entropy;
  Offset next_offset;
  // The leader's view of the metadata quorum, or null if there are no other nodes.
  const LeadershipCheck* quorum = nullptr;
  // The authorizer for the image. If it is null, clients may do everything.
  const Authorizer* authorizer = nullptr;
  // If these credentials are set, the controller turns on security and creates the admin user with them.
  const AdminCredentials* admin = nullptr;
  // The budget of one step.
  int64_t work_max = INT64_MAX;
  // True if a data directory of this node is on a case-insensitive file system.
  bool disk_ignores_case = false;
};

// Runs one step of the request's operation. `progress` comes from the result of the previous step.
ControllerResult perform(const OperationContext& context, const ControllerRequest& request,
                         OperationProgress progress = {});
// Fences a broker whose session has expired. Returns no records if the broker is already fenced.
ControllerResult fence(const OperationContext& context, BrokerId broker, OperationProgress progress = {});
// Does the periodic work on partitions: completes reassignments, adds replicas on new brokers and, with `rebalance`,
// elects preferred leaders. Each partition is handled independently, so other operations may write between two steps.
ControllerResult reconcile_partitions(const OperationContext& context, bool rebalance, OperationProgress progress = {});
// A reassignment that the controller has planned (auto_balancer.h). start_moves() skips a move that would exceed a
// limit.
struct PlannedMove {
  TopicId topic;
  PartitionIndex index;
  std::vector<BrokerId> from;
  std::vector<BrokerId> to;
};
ControllerResult start_moves(const OperationContext& context, std::span<const PlannedMove> moves);
// Returns no records if the forced election has already happened, or if the replica cannot be elected.
ControllerResult force_leader(const OperationContext& context, const ForcedElection& election);
// Returns the first records of an empty metadata log.
ControllerResult bootstrap(const OperationContext& context);
// Returns the metadata records that an existing cluster lacks, because an earlier release wrote its log or because
// security has to be turned on.
ControllerResult upgrade(const OperationContext& context);

}  // namespace ottla
