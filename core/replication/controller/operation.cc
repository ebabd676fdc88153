// Decodes a request, runs its operation and encodes the response.
#include <algorithm>

#include "core/foundation/model/limits/quorum.h"
#include "core/metadata/remote_logs.h"
#include "core/protocol/wire/codec.h"
#include "core/replication/controller/config_changes.h"
#include "core/replication/controller/operations/operations.h"
#include "core/replication/controller/reassignment.h"

namespace ottla {

namespace {

void refuse(ControllerResponse& response, ErrorCode code, std::string message) {
  response.error = code;
  response.message = std::move(message);
}

template <class Request, class Response>
void run(Operation& operation, Response (*perform)(Operation&, const Request&), const ForwardedRequest& forwarded,
         ControllerResponse& response) {
  const wire::Message& message = wire::message_of<Request>();
  if (!message.versions.contains(forwarded.api_version)) {
    return refuse(response, ErrorCode::unsupported_version, "The controller does not know this version.");
  }
  Request request;
  if (const auto read = wire::decode(forwarded.body, forwarded.api_version, operation.arena, request); !read.ok()) {
    return refuse(response, ErrorCode::invalid_request, read.error().text());
  }
  const Response result = perform(operation, request);
  BytesBuffer out;
  const auto written = wire::encode(result, forwarded.api_version, out);
  if (!written.ok()) {  // the version cannot encode a text of the response
    operation.records.truncate(0);
    return refuse(response, ErrorCode::invalid_request, written.error().text());
  }
  response.body = out.freeze();
}

void run_deletion(Operation& operation, const ForwardedRequest& forwarded, ControllerResponse& response) {
  if (operation.progress.is_continued) {
    response.body = operation.progress.response_body;
  } else {
    run(operation, operations::delete_topics, forwarded, response);
    operation.progress.response_body = response.body;
  }
  if (response.error == ErrorCode::none) operations::remove_topics(operation);
}

// These need ALTER on the cluster. The others authorize their clients themselves.
constexpr int16_t kClusterAlterApiKeys[] = {30, 31, 43, 45, 51, 57, 64, 94, 1007, 1008};

void run_forwarded(Operation& operation, const ForwardedRequest& forwarded, ControllerResponse& response) {
  const bool changes_cluster =
      std::ranges::find(kClusterAlterApiKeys, forwarded.api_key) != std::end(kClusterAlterApiKeys);
  if (changes_cluster && !operation.authorize(AclOperation::alter, ResourceType::cluster, kClusterResourceName)) {
    return refuse(response, ErrorCode::cluster_authorization_failed,
                  "Cluster authorization failed. This needs permission to ALTER the cluster.");
  }
  if (forwarded.api_key == kRemoteLogChangeKey && forwarded.is_internal)
    return operations::change_remote_log(operation, forwarded.body, response);
  switch (forwarded.api_key) {
    case 19: return run(operation, operations::create_topics, forwarded, response);
    case 20: return run_deletion(operation, forwarded, response);
    case 30: return run(operation, operations::create_acls, forwarded, response);
    case 31: return run(operation, operations::delete_acls, forwarded, response);
    case 33: return run(operation, operations::alter_configs, forwarded, response);
    case 37: return run(operation, operations::create_partitions, forwarded, response);
    case 43: return run(operation, operations::elect_leaders, forwarded, response);
    case 44: return run(operation, operations::incremental_alter_configs, forwarded, response);
    case 45: return run(operation, operations::alter_partition_reassignments, forwarded, response);
    case 49: return run(operation, operations::alter_client_quotas, forwarded, response);
    case 51: return run(operation, operations::alter_scram_credentials, forwarded, response);
    case 57: return run(operation, operations::update_features, forwarded, response);
    case 64: return run(operation, operations::unregister_broker, forwarded, response);
    case 94: return run(operation, operations::unregister_controller, forwarded, response);
    case 1007: return run(operation, operations::attach_remote_topic, forwarded, response);
    case 1008: return run(operation, operations::take_over_remote_topic, forwarded, response);
    default: return refuse(response, ErrorCode::unsupported_version, "The controller does not handle this request.");
  }
}

Operation begin(const OperationContext& context, wire::Arena& arena, OperationProgress progress = {}) {
  return {.image = context.image,
          .node = context.node,
          .sessions = context.sessions,
          .entropy = context.entropy,
          .arena = arena,
          .version = 0,
          .next_offset = context.next_offset,
          .policies = DurabilityPolicies(context.image, context.node),
          .authorizer = nullptr,
          .client = nullptr,
          .quorum = context.quorum,
          .disk_ignores_case = context.disk_ignores_case,
          .records = {},
          .progress = std::move(progress),
          .work_max = context.work_max};
}

ControllerResult end_step(Operation& operation, ControllerResult result = {}) {
  result.work = 1 + operation.work();
  if (operation.is_unfinished) {
    operation.progress.is_continued = true;
    operation.progress.has_written |= !operation.records.empty();
    result.progress = std::move(operation.progress);
  }
  result.records = std::move(operation.records);
  result.denied_action = std::move(operation.denied_action);
  return result;
}

}  // namespace

ControllerResult perform(const OperationContext& context, const ControllerRequest& request,
                         OperationProgress progress) {
  wire::Arena arena;
  Operation operation = begin(context, arena, std::move(progress));
  ControllerResult result;
  if (const auto* forwarded = std::get_if<ForwardedRequest>(&request.what)) {
    operation.version = forwarded->api_version;
    operation.client = forwarded;
    if (!forwarded->is_internal) operation.authorizer = context.authorizer;
    run_forwarded(operation, *forwarded, result.response);
  } else if (const auto* registration = std::get_if<RegisterBroker>(&request.what)) {
    operations::register_broker(operation, *registration, result.response);
  } else if (const auto* heartbeat = std::get_if<BrokerHeartbeat>(&request.what)) {
    operations::broker_heartbeat(operation, *heartbeat, result.response);
  } else if (const auto* ids = std::get_if<AllocateProducerIds>(&request.what)) {
    operations::allocate_producer_ids(operation, *ids, result.response);
  } else {
    operations::alter_partition(operation, std::get<AlterPartition>(request.what), result.response);
  }
  if (operation.records.byte_size() > limits::kMetadataBatchSizeMax) {
    operation.records.truncate(0);
    operation.is_unfinished = false;
    result.response = {};
    refuse(result.response, ErrorCode::policy_violation, "The request is too large for one batch of the metadata log.");
  }
  return end_step(operation, std::move(result));
}

ControllerResult fence(const OperationContext& context, BrokerId broker, OperationProgress progress) {
  wire::Arena arena;
  Operation operation = begin(context, arena, std::move(progress));
  operations::fence_broker(operation, broker);
  return end_step(operation);
}

ControllerResult reconcile_partitions(const OperationContext& context, bool rebalance, OperationProgress progress) {
  wire::Arena arena;
  Operation operation = begin(context, arena, std::move(progress));
  operations::reconcile_partitions(operation, rebalance);
  return end_step(operation);
}

ControllerResult start_moves(const OperationContext& context, std::span<const PlannedMove> moves) {
  wire::Arena arena;
  Operation operation = begin(context, arena);
  ReplicaPlacer placer(operation);
  for (const PlannedMove& move : moves) {
    std::vector<BrokerId> added = move.to;
    std::erase_if(added, [&](BrokerId id) { return contains(move.from, id); });
    if (placer.check_replica_limit(added)) continue;
    start_reassignment(operation, placer, *context.image.find_topic(move.topic), move.index, move.to);
  }
  return end_step(operation);
}

ControllerResult force_leader(const OperationContext& context, const ForcedElection& election) {
  wire::Arena arena;
  Operation operation = begin(context, arena);
  operations::force_leader(operation, election);
  return end_step(operation);
}

ControllerResult bootstrap(const OperationContext& context) {
  wire::Arena arena;
  Operation operation = begin(context, arena);
  operations::bootstrap(operation);
  if (context.admin != nullptr) operations::make_secure(operation, *context.admin);
  return {std::move(operation.records), {}};
}

ControllerResult upgrade(const OperationContext& context) {
  wire::Arena arena;
  Operation operation = begin(context, arena);
  if (context.image.brokers().size() > 1) write_cluster_wide_settings(operation);
  if (context.admin != nullptr) operations::make_secure(operation, *context.admin);
  return {std::move(operation.records), {}};
}

}  // namespace ottla
