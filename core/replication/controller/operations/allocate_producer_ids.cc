// Gives a broker a block of producer ids. No block is ever given twice.
//
// A cluster's first id is random. Mirrored and restored batches keep the producer ids of their source. A new producer
// with one of these would have its first batch acknowledged as a duplicate, and lose it. The bits come from the
// broker's incarnation, because two clusters may have been given the same cluster id.
#include "core/foundation/base/endian.h"
#include "core/foundation/model/limits/metadata.h"
#include "core/protocol/wire/records/metadata_settings.h"
#include "core/replication/controller/operations/operations.h"

namespace ottla::operations {

void allocate_producer_ids(Operation& operation, const AllocateProducerIds& request, ControllerResponse& response) {
  const BrokerImage* broker = operation.image.find_broker(request.id);
  if (broker == nullptr || broker->epoch != request.epoch) {
    response.error = broker == nullptr ? ErrorCode::broker_id_not_registered : ErrorCode::stale_broker_epoch;
    response.message = broker == nullptr ? "The broker is not registered." : "The broker has re-registered since then.";
    return;
  }
  constexpr int64_t kRandomIdMin = int64_t{1} << 40;  // Kafka's clusters count from 0
  constexpr int64_t kRandomIdEnd = int64_t{1} << 52;  // JavaScript's numbers are exact up to twice as much
  int64_t first = operation.image.next_producer_id().value();
  if (first < kRandomIdMin) {
    const auto random = load_be<uint64_t>(broker->incarnation.bytes.data() + sizeof(uint64_t));
    first = kRandomIdMin + static_cast<int64_t>(random % (kRandomIdEnd - kRandomIdMin));
  }
  if (first > INT64_MAX - limits::kProducerIdBlockSize) {
    response.error = ErrorCode::unknown_server_error;
    response.message = "There are no producer ids left.";
    return;
  }
  wire::ProducerIdsRecord record;
  record.broker_id = request.id.value();
  record.broker_epoch = request.epoch;
  record.next_producer_id = first + limits::kProducerIdBlockSize;
  operation.records.add(record);
  response.what = ProducerIdBlock{ProducerId(first), limits::kProducerIdBlockSize};
}

}  // namespace ottla::operations
