// The settings, metadata and services that all transaction coordinators on one broker share.
#pragma once

#include <optional>

#include "core/coordinators/transaction/marker_channel.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/time.h"
#include "core/metadata/image.h"

namespace ottla {

// The node's settings for transactions. A change counts from the next time that a coordinator reads them.
struct TransactionSettings {
  Duration timeout_max = Duration::from_s(900);
  Duration id_retention = Duration::from_s(int64_t{7} * 24 * 3600);
  Duration id_check_interval = Duration::from_s(3600);
};

class ProducerIdSource {
 public:
  virtual ~ProducerIdSource() = default;
  // Returns an unused producer id, or nothing while a new block of ids is being requested. The caller then retries.
  virtual std::optional<ProducerId> take() = 0;
};

// The context outlives the coordinators. The broker replaces `settings` and `image` when they change.
struct TransactionContext {
  TransactionSettings settings;
  ImagePtr image;
  MarkerChannel* markers = nullptr;
  ProducerIdSource* producer_ids = nullptr;
  LogSink* sink = nullptr;
  // No transactional id expires while the wall clock is not trusted.
  bool is_clock_trusted = true;
};

}  // namespace ottla
