// UnregisterBroker: removes a broker from the cluster. Its replicas stay assigned to it, so they should be reassigned
// first. As in Kafka, the broker may still be running. Then it registers again, except in a secure cluster, where the
// other nodes reject its connections.
//
// UnregisterController does the same for a node that is only a controller, which is registered as a broker without
// data directories.
#include "core/foundation/model/handles/controller.h"
#include "core/protocol/wire/records/metadata_nodes.h"
#include "core/protocol/wire/records/metadata_settings.h"
#include "core/replication/controller/operations/operations.h"
#include "core/replication/controller/partition_change.h"
#include "core/replication/controller/replica_placer.h"

namespace ottla::operations {
namespace {

// A drained broker is cordoned, and a later node with its id must not be.
void remove_cordon(Operation& operation, BrokerId broker) {
  const std::string name = std::to_string(broker.value());
  wire::ConfigRecord record;
  record.resource_type = static_cast<int8_t>(ConfigResource::Type::broker);
  record.resource_name = std::string_view(name);
  record.name = std::string_view(settings::kCordonedLogDirs.name);
  record.value = wire::null;
  operation.records.add(record);
}

}  // namespace

wire::UnregisterBrokerResponse unregister_broker(Operation& operation, const wire::UnregisterBrokerRequest& request) {
  wire::UnregisterBrokerResponse response;
  const BrokerImage* broker = operation.image.find_broker(BrokerId(request.broker_id));
  ApiError error;
  if (broker == nullptr) {
    error = {ErrorCode::broker_id_not_registered,
             "No broker with the id " + std::to_string(request.broker_id) + " is registered."};
  } else if (change_partitions(operation, {PartitionEvent::What::unavailable, {broker->id}})) {
    wire::UnregisterBrokerRecord record;
    record.broker_id = broker->id.value();
    record.broker_epoch = broker->epoch;
    operation.records.add(record);
    if (is_cordoned(operation.image, broker->id)) remove_cordon(operation, broker->id);
  }
  error.write_to(response, operation);
  return response;
}

wire::UnregisterControllerResponse unregister_controller(Operation& operation,
                                                         const wire::UnregisterControllerRequest& request) {
  const BrokerImage* node = operation.image.find_broker(BrokerId(request.controller_id));
  const std::string id = std::to_string(request.controller_id);
  ApiError error;
  if (node == nullptr) {
    error = {ErrorCode::controller_id_not_registered, "No controller with the id " + id + " is registered."};
  } else if (!node->directories.empty()) {
    error = {ErrorCode::controller_id_not_registered,
             "Node " + id + " is registered as a broker. Unregister the broker."};
  } else {
    unregister_broker(operation, {.broker_id = request.controller_id});
  }
  wire::UnregisterControllerResponse response;
  error.write_to(response, operation);
  return response;
}

}  // namespace ottla::operations
