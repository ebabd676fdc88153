// UnregisterBroker: removes a broker from the cluster. Its replicas stay assigned to it, so they should be reassigned
// first. As in Kafka, the broker may still be running. Then it registers again, except in a secure cluster, where the
// other nodes reject its connections.
#include "core/controller/operations/operations.h"
#include "core/controller/partition_change.h"
#include "core/wire/records/metadata_nodes.h"

namespace ottla::operations {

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
  }
  error.write_to(response, operation);
  return response;
}

}  // namespace ottla::operations
