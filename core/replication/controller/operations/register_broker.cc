// Registers a broker. A new incarnation replaces the old one: it stays fenced until it has caught up, and its epoch is
// the offset of its record. It is refused while the old one has a session, because then two nodes have one id. When
// the same incarnation registers again, it updates its data and keeps its epoch.
//
// A directory of a new incarnation is an older copy if its journal is behind the recorded position. Its replicas leave
// the ISRs and the ELRs, as if the disk were lost.
//
// A node that is only a controller registers, too, so that the others know where it is. It has no data directories, and
// therefore gets no partitions and stays fenced.
#include <algorithm>

#include "core/metadata/features.h"
#include "core/metadata/snapshot.h"
#include "core/replication/controller/config_changes.h"
#include "core/replication/controller/operations/operations.h"
#include "core/replication/controller/partition_change.h"
#include "core/replication/controller/replica_placer.h"

namespace ottla::operations {

namespace {

ApiError check_directories(const MetadataImage& image, const RegisterBroker& request, std::vector<Uuid>& sorted) {
  const auto refuse = [](std::string message) { return ApiError{ErrorCode::invalid_registration, std::move(message)}; };
  sorted = request.directories;
  std::sort(sorted.begin(), sorted.end());
  if (std::adjacent_find(sorted.begin(), sorted.end()) != sorted.end()) {
    return refuse("Two data directories have the same id.");
  }
  for (const Uuid& id : sorted) {
    constexpr Uuid kLastReserved{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 100}};
    if (id <= kLastReserved) return refuse("The data directory id " + id.text() + " is reserved.");
    for (const auto& [number, other] : image.brokers()) {
      if (number != request.id && std::binary_search(other->directories.begin(), other->directories.end(), id)) {
        return refuse("Broker " + std::to_string(number.value()) + " already has the data directory " + id.text() +
                      ".");
      }
    }
  }
  return {};
}

// The broker must support the finalized levels of all features.
ApiError check_features(const MetadataImage& image, const std::vector<FeatureRange>& features) {
  for (const auto& [name, level] : image.features()) {
    const auto range = std::find_if(features.begin(), features.end(),
                                    [&, &wanted = name](const FeatureRange& each) { return each.name == wanted; });
    if (range == features.end() || level < range->first || level > range->last) {
      return {ErrorCode::unsupported_version, "The broker does not support " + name + " at level " +
                                                  std::to_string(level) + ", which the cluster has finalized."};
    }
  }
  return {};
}

ApiError check(const Operation& operation, const RegisterBroker& request, BrokerImage& broker) {
  const auto refuse = [](std::string message) { return ApiError{ErrorCode::invalid_registration, std::move(message)}; };
  if (request.id.value() < 0) return refuse("A broker id cannot be negative.");
  if (request.incarnation.is_zero()) return refuse("The incarnation of a broker cannot be zero.");
  if (request.listeners.empty()) return refuse("A broker needs at least one listener.");
  for (size_t at = 0; at < request.listeners.size(); ++at) {
    for (size_t before = 0; before < at; ++before) {
      if (request.listeners[at].name == request.listeners[before].name) {
        return refuse("Two listeners are named " + request.listeners[at].name + ".");
      }
    }
  }
  if (ApiError error = check_directories(operation.image, request, broker.directories)) return error;
  broker.features = request.features;
  if (broker.features.empty()) {
    broker.features = registered_features();
    std::erase_if(broker.features, [](const FeatureRange& each) { return each.name == kOttlaVersion; });
  }
  return check_features(operation.image, broker.features);
}

// A stopping broker may be back before its session has expired.
ApiError check_id(const Operation& operation, const BrokerImage* before, const BrokerImage& broker) {
  if (before == nullptr || before->incarnation == broker.incarnation || before->shutting_down) return {};
  if (!operation.sessions.has_session(before->id, before->epoch)) return {};
  return {ErrorCode::duplicate_broker_registration,
          "Two nodes have the id " + std::to_string(broker.id.value()) + ": the one at " + address_of(*before) +
              " is registered and running, so the one at " + address_of(broker) + " cannot be."};
}

std::vector<Uuid> find_restored(const MetadataImage& image, const RegisterBroker& request) {
  std::vector<Uuid> restored;
  const auto recorded = image.journal_positions().find(request.id);
  if (recorded == image.journal_positions().end()) return restored;
  for (const auto& [directory, position] : request.positions) {
    const auto known = std::ranges::find(recorded->second, directory, &DirectoryPosition::directory);
    if (known != recorded->second.end() && position < known->position) restored.push_back(directory);
  }
  std::ranges::sort(restored);
  return restored;
}

}  // namespace

void register_broker(Operation& operation, const RegisterBroker& request, ControllerResponse& response) {
  BrokerImage broker;
  if (ApiError error = check(operation, request, broker)) {
    response.error = error.code;
    response.message = std::move(error.message);
    return;
  }
  broker.id = request.id;
  broker.incarnation = request.incarnation;
  broker.rack = request.rack;
  broker.machine = request.machine;
  broker.full = request.full;
  std::ranges::sort(broker.full);
  broker.stalled = request.stalled;
  std::ranges::sort(broker.stalled);
  broker.listeners = request.listeners;
  const BrokerImage* before = operation.image.find_broker(request.id);
  if (ApiError error = check_id(operation, before, broker)) {
    response.error = error.code;
    response.message = std::move(error.message);
    return;
  }
  if (before != nullptr && before->incarnation == request.incarnation) {
    broker.epoch = before->epoch;
    broker.fenced = before->fenced;
    broker.shutting_down = before->shutting_down;
    broker.cordoned = before->cordoned;
    broker.restored = before->restored;
    // A late copy of an earlier request may name a directory that has failed since.
    const auto has_failed = [&](const Uuid& id) { return !std::ranges::binary_search(before->directories, id); };
    if (!before->directories.empty()) std::erase_if(broker.directories, has_failed);
    if (broker.directories != before->directories || !std::ranges::includes(before->full, broker.full) ||
        !std::ranges::includes(before->stalled, broker.stalled)) {
      const PartitionEvent event{PartitionEvent::What::directories,
                                 {request.id, broker.directories, broker.full, broker.stalled}};
      if (!change_partitions(operation, event)) return;
    }
  } else {
    broker.restored = find_restored(operation.image, request);
    const PartitionEvent restart{
        PartitionEvent::What::restarted, {request.id, broker.directories}, request.last_shutdown, broker.restored};
    if (!change_partitions(operation, restart)) return;
    if (operation.image.journal_positions().contains(request.id) &&
        are_new_positions(operation.image, request.id, request.positions))
      add_positions({{request.id, request.positions}}, operation.records);
    broker.epoch = operation.next_offset.value() + static_cast<int64_t>(operation.records.size());
  }
  // A node that registers again after it was removed gets a number that its certificate does not have.
  const bool is_new_member =
      before == nullptr && !operation.image.brokers().empty() && operation.image.feature(kSecure) != 0;
  broker.admitted = request.is_invited || is_new_member ? broker.epoch : before == nullptr ? 0 : before->admitted;
  add_broker(broker, operation.records);
  if (before == nullptr && !operation.image.brokers().empty()) write_cluster_wide_settings(operation);
  response.what = BrokerRegistered{broker.id, broker.epoch};
}

}  // namespace ottla::operations
