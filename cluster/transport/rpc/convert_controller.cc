// Requests to the controller, and its responses (core/replication/controller/channel.h).
#include "cluster/transport/rpc/convert_parts.h"
#include "core/foundation/model/limits/metadata.h"
#include "core/foundation/model/limits/properties.h"

namespace ottla {
namespace {

void write(const ForwardedRequest& value, peer::ControllerRequest::Builder request) {
  const auto& [api_key, api_version, body, is_internal, principal, client_id, client_host, timeout_ms] = value;
  const auto& [type, name, groups] = principal;
  auto to = request.initForwarded();
  to.setApiKey(api_key);
  to.setApiVersion(api_version);
  to.setBody(data_of(body));
  to.setIsInternal(is_internal);
  to.setPrincipalType(text_of(type));
  to.setPrincipalName(text_of(name));
  to.setPrincipalGroups(text_of(groups));
  to.setClientId(text_of(client_id));
  to.setClientHost(text_of(client_host));
  to.setTimeoutMs(timeout_ms);
}
void write(const RegisterBroker& value, peer::ControllerRequest::Builder request) {
  const auto& [id, incarnation, rack, listeners, directories, features, last_shutdown, is_invited, machine, full,
               stalled, positions] = value;  // no link carries is_invited
  auto to = request.initRegisterBroker();
  to.setId(id.value());
  write(incarnation, to.initIncarnation());
  if (rack.has_value()) to.setRack(text_of(*rack));
  to.setMachine(text_of(machine));
  write_list(listeners, to.initListeners(count_of(listeners)));
  write_list(directories, to.initDirectories(count_of(directories)));
  write_list(full, to.initFull(count_of(full)));
  write_list(stalled, to.initStalled(count_of(stalled)));
  write_list(positions, to.initPositions(count_of(positions)));
  write_list(features, to.initFeatures(count_of(features)));
  to.setLastShutdown(static_cast<peer::ShutdownKind>(last_shutdown));
}
void write(const BrokerHeartbeat& value, peer::ControllerRequest::Builder request) {
  const auto& [id, epoch, metadata_end, wants_fence, wants_shutdown, log_infos, usage, positions, wall] = value;
  auto to = request.initHeartbeat();
  to.setId(id.value());
  to.setEpoch(epoch);
  to.setMetadataEnd(metadata_end.value());
  to.setWantsFence(wants_fence);
  to.setWantsShutdown(wants_shutdown);
  write_list(log_infos, to.initLogInfos(count_of(log_infos)));
  write_list(positions, to.initPositions(count_of(positions)));
  to.setWallMs(wall.ms());
  if (!usage.has_value()) return;
  const auto& [free_size, usual_size, largest] = *usage;
  auto sizes = to.initUsage();
  sizes.setFreeSize(free_size);
  sizes.setUsualSize(usual_size);
  auto list = sizes.initLargest(count_of(largest));
  for (uint32_t i = 0; i < list.size(); ++i) {
    write(largest[i].topic, list[i].initTopic());
    list[i].setPartition(largest[i].index.value());
    list[i].setSize(largest[i].size);
  }
}
void write(const AllocateProducerIds& value, peer::ControllerRequest::Builder request) {
  const auto& [id, epoch] = value;
  auto to = request.initAllocateProducerIds();
  to.setId(id.value());
  to.setEpoch(epoch);
}
void write(const AlterPartition& value, peer::ControllerRequest::Builder request) {
  const auto& [id, epoch, partitions] = value;
  auto to = request.initAlterPartition();
  to.setId(id.value());
  to.setEpoch(epoch);
  write_list(partitions, to.initPartitions(count_of(partitions)));
}

void write(std::monostate, peer::ControllerResponse::Builder response) { response.setNothing(); }
void write(const BrokerRegistered& value, peer::ControllerResponse::Builder response) {
  const auto& [id, epoch] = value;
  auto to = response.initRegistered();
  to.setId(id.value());
  to.setEpoch(epoch);
}
void write(const HeartbeatResult& value, peer::ControllerResponse::Builder response) {
  const auto& [caught_up, fenced, may_shut_down, clock] = value;
  auto to = response.initHeartbeat();
  to.setCaughtUp(caught_up);
  to.setFenced(fenced);
  to.setMayShutDown(may_shut_down);
  to.setIsClockCompared(clock.is_decided);
  to.setClockSkewNs(clock.skew.ns());
  to.setIsClockOutvoted(clock.is_outvoted);
}
void write(const AlterPartitionResult& value, peer::ControllerResponse::Builder response) {
  const auto& [errors] = value;
  auto partitions = response.initAlterPartition().initPartitions(count_of(errors));
  for (uint32_t i = 0; i < partitions.size(); ++i) partitions[i].setError(static_cast<int16_t>(errors[i]));
}
void write(const ProducerIdBlock& value, peer::ControllerResponse::Builder response) {
  const auto& [first, count] = value;
  auto to = response.initProducerIds();
  to.setFirst(first.value());
  to.setCount(count);
}

DiskUsage read_usage(peer::DiskUsage::Reader from) {
  const auto read_size = [](peer::PartitionSize::Reader partition) {
    return DiskUsage::Partition{read_uuid(partition.getTopic()), PartitionIndex(partition.getPartition()),
                                partition.getSize()};
  };
  return {.free_size = from.getFreeSize(),
          .usual_size = from.getUsualSize(),
          .largest = read_list(from.getLargest(), DiskUsage::kLargestMax, read_size)};
}

// A kind of a later release counts as the worst known kind for a broker that still has its disk.
ShutdownKind read_shutdown_kind(peer::ShutdownKind kind) {
  static_assert(static_cast<int>(ShutdownKind::log_intact) == static_cast<int>(peer::ShutdownKind::LOG_INTACT));
  static_assert(static_cast<int>(ShutdownKind::disk_lost) == static_cast<int>(peer::ShutdownKind::DISK_LOST));
  return kind <= peer::ShutdownKind::DISK_LOST ? static_cast<ShutdownKind>(kind) : ShutdownKind::power_lost;
}

}  // namespace

void write(const ControllerRequest& value, peer::ControllerRequest::Builder to) {
  std::visit([&](const auto& what) { write(what, to); }, value.what);
}
void write(const ControllerResponse& value, peer::ControllerResponse::Builder to) {
  const auto& [error, text, body, what, applied_end, has_written] = value;
  to.setError(static_cast<int16_t>(error));
  to.setMessage(text_of(text));
  to.setBody(data_of(body));
  to.setAppliedEnd(applied_end.value());
  to.setHasWritten(has_written);
  std::visit([&](const auto& more) { write(more, to); }, what);
}

std::optional<ControllerRequest> read_request(peer::ControllerRequest::Reader request) {
  switch (request.which()) {
    case peer::ControllerRequest::FORWARDED: {
      const auto from = request.getForwarded();
      return ControllerRequest{ForwardedRequest{.api_key = from.getApiKey(),
                                                .api_version = from.getApiVersion(),
                                                .body = read_data(from.getBody()),
                                                .is_internal = from.getIsInternal(),
                                                .principal = {.type = read_text(from.getPrincipalType()),
                                                              .name = read_text(from.getPrincipalName()),
                                                              .groups = read_text(from.getPrincipalGroups())},
                                                .client_id = read_text(from.getClientId()),
                                                .client_host = read_text(from.getClientHost()),
                                                .timeout_ms = from.getTimeoutMs()}};
    }
    case peer::ControllerRequest::REGISTER_BROKER: {
      const auto from = request.getRegisterBroker();
      return ControllerRequest{RegisterBroker{
          .id = BrokerId(from.getId()),
          .incarnation = read_uuid(from.getIncarnation()),
          .rack = from.hasRack() ? std::optional(read_text(from.getRack())) : std::nullopt,
          .listeners = read_list(from.getListeners(), limits::kSettingListMax, read_broker_listener),
          .directories = read_list(from.getDirectories(), limits::kSettingListMax, read_uuid),
          .features = read_list(from.getFeatures(), limits::kSettingListMax, read_feature),
          .last_shutdown = read_shutdown_kind(from.getLastShutdown()),
          .machine = read_text(from.getMachine()),
          .full = read_list(from.getFull(), limits::kSettingListMax, read_uuid),
          .stalled = read_list(from.getStalled(), limits::kSettingListMax, read_uuid),
          .positions = read_list(from.getPositions(), limits::kSettingListMax, read_directory_position)}};
    }
    case peer::ControllerRequest::HEARTBEAT: {
      const auto from = request.getHeartbeat();
      return ControllerRequest{
          BrokerHeartbeat{.id = BrokerId(from.getId()),
                          .epoch = from.getEpoch(),
                          .metadata_end = Offset(from.getMetadataEnd()),
                          .wants_fence = from.getWantsFence(),
                          .wants_shutdown = from.getWantsShutdown(),
                          .log_infos = read_list(from.getLogInfos(), limits::kReplicasPerBrokerMax, read_log_info),
                          .usage = from.hasUsage() ? std::optional(read_usage(from.getUsage())) : std::nullopt,
                          .positions = read_list(from.getPositions(), limits::kSettingListMax, read_directory_position),
                          .wall = Timestamp::from_ms(from.getWallMs())}};
    }
    case peer::ControllerRequest::ALLOCATE_PRODUCER_IDS: {
      const auto from = request.getAllocateProducerIds();
      return ControllerRequest{AllocateProducerIds{.id = BrokerId(from.getId()), .epoch = from.getEpoch()}};
    }
    case peer::ControllerRequest::ALTER_PARTITION: {
      const auto from = request.getAlterPartition();
      return ControllerRequest{AlterPartition{
          .id = BrokerId(from.getId()),
          .epoch = from.getEpoch(),
          .partitions = read_list(from.getPartitions(), limits::kReplicasPerBrokerMax, read_isr_change)}};
    }
  }
  return std::nullopt;
}

std::optional<ControllerResponse> read_response(peer::ControllerResponse::Reader from) {
  ControllerResponse response;
  response.error = error_from_wire(from.getError());
  response.message = read_text(from.getMessage());
  response.body = read_data(from.getBody());
  response.applied_end = Offset(from.getAppliedEnd());
  response.has_written = from.getHasWritten();
  switch (from.which()) {
    case peer::ControllerResponse::NOTHING: return response;
    case peer::ControllerResponse::REGISTERED:
      response.what =
          BrokerRegistered{.id = BrokerId(from.getRegistered().getId()), .epoch = from.getRegistered().getEpoch()};
      return response;
    case peer::ControllerResponse::HEARTBEAT: {
      const auto heartbeat = from.getHeartbeat();
      response.what =
          HeartbeatResult{.caught_up = heartbeat.getCaughtUp(),
                          .fenced = heartbeat.getFenced(),
                          .may_shut_down = heartbeat.getMayShutDown(),
                          .clock = {heartbeat.getIsClockCompared(), Duration::from_ns(heartbeat.getClockSkewNs()),
                                    heartbeat.getIsClockOutvoted()}};
      return response;
    }
    case peer::ControllerResponse::PRODUCER_IDS: {
      const auto ids = from.getProducerIds();
      response.what = ProducerIdBlock{.first = ProducerId(ids.getFirst()), .count = ids.getCount()};
      return response;
    }
    case peer::ControllerResponse::ALTER_PARTITION: {
      const auto read_error = [](peer::AlterIsrResult::Reader result) { return error_from_wire(result.getError()); };
      response.what = AlterPartitionResult{
          .errors = read_list(from.getAlterPartition().getPartitions(), limits::kReplicasPerBrokerMax, read_error)};
      return response;
    }
  }
  return std::nullopt;
}

}  // namespace ottla
