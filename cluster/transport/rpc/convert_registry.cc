// The requests to the leader of the schema registry (core/broker/peers/registry_messages.h).
#include "cluster/transport/rpc/convert_parts.h"

namespace ottla {

void write(const RegistryRequest& value, peer::RegistryRequest::Builder request) {
  const auto& [leader_epoch, what] = value;
  request.setLeaderEpoch(leader_epoch.value());
  if (const auto* fetch = std::get_if<RegistryFetch>(&what)) {
    const auto& [position, removed_tombstones_end] = *fetch;
    auto to = request.initFetch();
    to.setPosition(position.value());
    return to.setRemovedTombstonesEnd(removed_tombstones_end.value());
  }
  const auto& [method, target, body, principal, client_host] = std::get<RegistryWrite>(what);
  auto to = request.initWrite();
  to.setMethod(text_of(method));
  to.setTarget(text_of(target));
  to.setBody(text_of(body));
  to.setPrincipalType(text_of(principal.type));
  to.setPrincipalName(text_of(principal.name));
  to.setPrincipalGroups(text_of(principal.groups));
  to.setClientHost(text_of(client_host));
}

std::optional<RegistryRequest> read_registry_request(peer::RegistryRequest::Reader request) {
  const LeaderEpoch epoch(request.getLeaderEpoch());
  if (request.isFetch()) {
    const auto from = request.getFetch();
    return RegistryRequest{epoch, RegistryFetch{Offset(from.getPosition()), Offset(from.getRemovedTombstonesEnd())}};
  }
  if (!request.isWrite()) return std::nullopt;
  const auto from = request.getWrite();
  return RegistryRequest{
      epoch, RegistryWrite{.method = read_text(from.getMethod()),
                           .target = read_text(from.getTarget()),
                           .body = read_text(from.getBody()),
                           .principal = {read_text(from.getPrincipalType()), read_text(from.getPrincipalName()),
                                         read_text(from.getPrincipalGroups())},
                           .client_host = read_text(from.getClientHost())}};
}

void write(const RegistryResponse& value, peer::RegistryResponse::Builder response) {
  const auto& [error, what] = value;
  response.setError(static_cast<int16_t>(error));
  if (const auto* records = std::get_if<RegistryRecords>(&what)) {
    const auto& [batches, committed_end, removed_tombstones_end] = *records;
    auto to = response.initRecords();
    to.setBatches(data_of(batches));
    to.setCommittedEnd(committed_end.value());
    return to.setRemovedTombstonesEnd(removed_tombstones_end.value());
  }
  const auto& [status, content_type, body] = std::get<RegistryWriteResult>(what);
  auto to = response.initWriteResult();
  to.setStatus(status);
  to.setContentType(text_of(content_type));
  to.setBody(text_of(body));
}

std::optional<RegistryResponse> read_registry_response(peer::RegistryResponse::Reader response) {
  const ErrorCode error = error_from_wire(response.getError());
  if (response.isRecords()) {
    const auto from = response.getRecords();
    return RegistryResponse{error, RegistryRecords{read_data(from.getBatches()), Offset(from.getCommittedEnd()),
                                                   Offset(from.getRemovedTombstonesEnd())}};
  }
  if (!response.isWriteResult()) return std::nullopt;
  const auto from = response.getWriteResult();
  return RegistryResponse{
      error, RegistryWriteResult{from.getStatus(), read_text(from.getContentType()), read_text(from.getBody())}};
}

}  // namespace ottla
