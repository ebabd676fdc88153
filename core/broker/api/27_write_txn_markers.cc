// WriteTxnMarkers, versions 0 to 2: coordinators send the outcome of a transaction to the leaders of its partitions.
// Administrators use it to abort a transaction that no coordinator ends (kafka-transactions.sh abort).
//
// A partition is answered when its marker is committed. A marker from an earlier epoch is refused with
// INVALID_PRODUCER_EPOCH or TRANSACTION_COORDINATOR_FENCED.

#include <memory>
#include <utility>

#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/api/services.h"
#include "core/broker/transactions/transaction_module.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/requests.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/messages/27_write_txn_markers.h"

namespace ottla::api::write_txn_markers {
namespace {

using Request = wire::WriteTxnMarkersRequest;
using Response = wire::WriteTxnMarkersResponse;

struct SharedResponse {
  RequestContextPtr context;
  Response response;
  // This counts the markers that are still being written, plus 1 until the handler has started them all.
  size_t left = 1;

  void complete_one() {
    if (--left == 0) context->respond(response);
  }
};

Markers::Marker marker_of(const Request::Marker& marker) {
  return {.end = {.type = marker.transaction_result ? ControlRecordType::commit : ControlRecordType::abort,
                  .marker = {.coordinator_epoch = marker.coordinator_epoch},
                  .producer_id = ProducerId(marker.producer_id),
                  .producer_epoch = ProducerEpoch(marker.producer_epoch),
                  .timestamp = Timestamp()},
          .transaction_version = marker.transaction_version};
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::WriteTxnMarkersRequest& request) {
  wire::Arena& arena = context->arena();
  const RequestAuthorizer auth(services, *context);
  const bool allowed = auth.is_allowed(AclOperation::alter, ResourceType::cluster, kClusterResourceName) ||
                       auth.cluster(AclOperation::cluster_action);
  const auto shared = std::make_shared<SharedResponse>();
  shared->context = std::move(context);
  const auto markers = arena.array<Response::Marker>(request.markers.size());
  shared->response.markers = markers;
  size_t count = 0;
  for (size_t i = 0; i < markers.size(); ++i) {
    const Request::Marker& marker = request.markers[i];
    const auto topics = arena.array<Response::Topic>(marker.topics.size());
    markers[i].producer_id = marker.producer_id;
    markers[i].topics = topics;
    for (size_t j = 0; j < topics.size(); ++j) {
      const auto& indexes = marker.topics[j].partition_indexes;
      const auto partitions = arena.array<Response::Partition>(indexes.size());
      topics[j].name = marker.topics[j].name;
      topics[j].partitions = partitions;
      for (size_t k = 0; k < partitions.size(); ++k) {
        partitions[k].partition_index = indexes[k];
        if (!allowed) {
          partitions[k].error_code = static_cast<int16_t>(ErrorCode::cluster_authorization_failed);
          continue;
        }
        if (is_protected_topic(marker.topics[j].name.view())) {
          partitions[k].error_code = static_cast<int16_t>(ErrorCode::invalid_topic_exception);
          continue;
        }
        // No producer has a negative id or epoch.
        if (marker.producer_id < 0 || marker.producer_epoch < 0) {
          partitions[k].error_code = static_cast<int16_t>(ErrorCode::invalid_producer_epoch);
          continue;
        }
        if (++count > limits::kMarkersPerRequestMax) {
          partitions[k].error_code = static_cast<int16_t>(ErrorCode::policy_violation);
          continue;
        }
        const TopicPartition partition{std::string(marker.topics[j].name.view()), PartitionIndex(indexes[k])};
        ++shared->left;
        services.transactions->markers.write(marker_of(marker), partition,
                                             [shared, result = &partitions[k]](ErrorCode error) {
                                               result->error_code = static_cast<int16_t>(error);
                                               shared->complete_one();
                                             });
      }
    }
  }
  if (count > limits::kMarkersPerRequestMax)
    report_limit(*services.sink, Limit::request_elements, shared->context->account_name());
  services.budget.spend(5 * static_cast<int64_t>(std::min(count, limits::kMarkersPerRequestMax)));
  shared->complete_one();
}

}  // namespace ottla::api::write_txn_markers
