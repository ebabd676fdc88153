// Requests to the controller, and its answers (core/controller/channel.h).
#include "cluster/rpc/convert_parts.h"

namespace ottla {
namespace {

void write(const ForwardedRequest& asked, peer::ControllerRequest::Builder request) {
  const auto& [api_key, api_version, body, is_internal, principal, client_id, client_host, timeout_ms] = asked;
  const auto& [type, name] = principal;
  auto to = request.initForwarded();
  to.setApiKey(api_key);
  to.setApiVersion(api_version);
  to.setBody(data_of(body));
  to.setOfNode(is_internal);
  to.setPrincipalType(text_of(type));
  to.setPrincipalName(text_of(name));
  to.setClientId(text_of(client_id));
  to.setClientHost(text_of(client_host));
  to.setTimeoutMs(timeout_ms);
}
void write(const RegisterBroker& asked, peer::ControllerRequest::Builder request) {
  const auto& [id, incarnation, rack, listeners, directories, features, last_shutdown, is_invited] =
      asked;  // no link carries the last
  auto to = request.initRegisterBroker();
  to.setId(id.value());
  write(incarnation, to.initIncarnation());
  if (rack.has_value()) to.setRack(text_of(*rack));
  write_list(listeners, to.initListeners(count_of(listeners)));
  write_list(directories, to.initDirectories(count_of(directories)));
  write_list(features, to.initFeatures(count_of(features)));
  to.setLastLife(static_cast<peer::LastLife>(last_shutdown));
}
void write(const BrokerHeartbeat& asked, peer::ControllerRequest::Builder request) {
  const auto& [id, epoch, metadata_end, wants_fence, wants_shutdown, remains] = asked;
  auto to = request.initHeartbeat();
  to.setId(id.value());
  to.setEpoch(epoch);
  to.setMetadataEnd(metadata_end.value());
  to.setWantsFence(wants_fence);
  to.setWantsShutdown(wants_shutdown);
  write_list(remains, to.initRemains(count_of(remains)));
}
void write(const AllocateProducerIds& asked, peer::ControllerRequest::Builder request) {
  const auto& [id, epoch] = asked;
  auto to = request.initAllocateProducerIds();
  to.setId(id.value());
  to.setEpoch(epoch);
}
void write(const AlterPartition& asked, peer::ControllerRequest::Builder request) {
  const auto& [id, epoch, partitions] = asked;
  auto to = request.initAlterPartition();
  to.setId(id.value());
  to.setEpoch(epoch);
  write_list(partitions, to.initPartitions(count_of(partitions)));
}

void write(std::monostate, peer::ControllerResponse::Builder response) { response.setNothing(); }
void write(const BrokerRegistered& answer, peer::ControllerResponse::Builder response) {
  const auto& [id, epoch] = answer;
  auto to = response.initRegistered();
  to.setId(id.value());
  to.setEpoch(epoch);
}
void write(const HeartbeatResult& answer, peer::ControllerResponse::Builder response) {
  const auto& [caught_up, fenced, may_shut_down] = answer;
  auto to = response.initHeartbeat();
  to.setCaughtUp(caught_up);
  to.setFenced(fenced);
  to.setMayShutDown(may_shut_down);
}
void write(const AlterPartitionResult& answer, peer::ControllerResponse::Builder response) {
  const auto& [errors] = answer;
  auto partitions = response.initInSyncSets().initPartitions(count_of(errors));
  for (uint32_t i = 0; i < partitions.size(); ++i) partitions[i].setError(static_cast<int16_t>(errors[i]));
}
void write(const ProducerIdBlock& answer, peer::ControllerResponse::Builder response) {
  const auto& [first, count] = answer;
  auto to = response.initProducerIds();
  to.setFirst(first.value());
  to.setCount(count);
}

// What a later release may say is taken for the worst that this one knows of a broker that still has its disk.
ShutdownKind read_life(peer::LastLife life) {
  static_assert(static_cast<int>(ShutdownKind::killed) == static_cast<int>(peer::LastLife::KILLED));
  static_assert(static_cast<int>(ShutdownKind::disk_lost) == static_cast<int>(peer::LastLife::DISK_LOST));
  return life <= peer::LastLife::DISK_LOST ? static_cast<ShutdownKind>(life) : ShutdownKind::power_lost;
}

}  // namespace

void write(const ControllerRequest& asked, peer::ControllerRequest::Builder to) {
  std::visit([&](const auto& what) { write(what, to); }, asked.what);
}
void write(const ControllerResponse& answer, peer::ControllerResponse::Builder to) {
  const auto& [error, text, body, what, applied_end] = answer;
  to.setError(static_cast<int16_t>(error));
  to.setMessage(text_of(text));
  to.setBody(data_of(body));
  to.setAppliedEnd(applied_end.value());
  std::visit([&](const auto& more) { write(more, to); }, what);
}

std::optional<ControllerRequest> read_request(peer::ControllerRequest::Reader request) {
  switch (request.which()) {
    case peer::ControllerRequest::FORWARDED: {
      const auto from = request.getForwarded();
      return ControllerRequest{ForwardedRequest{
          .api_key = from.getApiKey(),
          .api_version = from.getApiVersion(),
          .body = read_data(from.getBody()),
          .is_internal = from.getOfNode(),
          .principal = {.type = read_text(from.getPrincipalType()), .name = read_text(from.getPrincipalName())},
          .client_id = read_text(from.getClientId()),
          .client_host = read_text(from.getClientHost()),
          .timeout_ms = from.getTimeoutMs()}};
    }
    case peer::ControllerRequest::REGISTER_BROKER: {
      const auto from = request.getRegisterBroker();
      return ControllerRequest{
          RegisterBroker{.id = BrokerId(from.getId()),
                         .incarnation = read_uuid(from.getIncarnation()),
                         .rack = from.hasRack() ? std::optional(read_text(from.getRack())) : std::nullopt,
                         .listeners = read_list(from.getListeners(), limits::kSettingListMax, read_listener),
                         .directories = read_list(from.getDirectories(), limits::kSettingListMax, read_uuid),
                         .features = read_list(from.getFeatures(), limits::kSettingListMax, read_feature),
                         .last_shutdown = read_life(from.getLastLife())}};
    }
    case peer::ControllerRequest::HEARTBEAT: {
      const auto from = request.getHeartbeat();
      return ControllerRequest{
          BrokerHeartbeat{.id = BrokerId(from.getId()),
                          .epoch = from.getEpoch(),
                          .metadata_end = Offset(from.getMetadataEnd()),
                          .wants_fence = from.getWantsFence(),
                          .wants_shutdown = from.getWantsShutdown(),
                          .remains = read_list(from.getRemains(), limits::kPartitionsMax, read_remains)}};
    }
    case peer::ControllerRequest::ALLOCATE_PRODUCER_IDS: {
      const auto from = request.getAllocateProducerIds();
      return ControllerRequest{AllocateProducerIds{.id = BrokerId(from.getId()), .epoch = from.getEpoch()}};
    }
    case peer::ControllerRequest::ALTER_PARTITION: {
      const auto from = request.getAlterPartition();
      return ControllerRequest{
          AlterPartition{.id = BrokerId(from.getId()),
                         .epoch = from.getEpoch(),
                         .partitions = read_list(from.getPartitions(), limits::kPartitionsMax, read_in_sync_set)}};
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
  switch (from.which()) {
    case peer::ControllerResponse::NOTHING: return response;
    case peer::ControllerResponse::REGISTERED:
      response.what =
          BrokerRegistered{.id = BrokerId(from.getRegistered().getId()), .epoch = from.getRegistered().getEpoch()};
      return response;
    case peer::ControllerResponse::HEARTBEAT: {
      const auto heartbeat = from.getHeartbeat();
      response.what = HeartbeatResult{.caught_up = heartbeat.getCaughtUp(),
                                     .fenced = heartbeat.getFenced(),
                                     .may_shut_down = heartbeat.getMayShutDown()};
      return response;
    }
    case peer::ControllerResponse::PRODUCER_IDS: {
      const auto ids = from.getProducerIds();
      response.what = ProducerIdBlock{.first = ProducerId(ids.getFirst()), .count = ids.getCount()};
      return response;
    }
    case peer::ControllerResponse::IN_SYNC_SETS: {
      const auto read_error = [](peer::AlterIsrResult::Reader one) { return error_from_wire(one.getError()); };
      response.what = AlterPartitionResult{
          .errors = read_list(from.getInSyncSets().getPartitions(), limits::kPartitionsMax, read_error)};
      return response;
    }
  }
  return std::nullopt;
}

}  // namespace ottla
