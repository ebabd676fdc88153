// EndTxn (key 26): commits or aborts a transaction. The response comes when the decision is in the log of transactions
// and can no longer be undone. The markers are written afterwards, and until then the producer's next step may get
// CONCURRENT_TRANSACTIONS.
//
//   v1  as v0; a throttled response is sent before the client is muted
//   v2  a fenced producer gets PRODUCER_FENCED; before, INVALID_PRODUCER_EPOCH
//   v3  flexible
//   v4  the error may be TRANSACTION_ABORTABLE
//   v5  transactions v2 (KIP-890): every transaction ends with a higher epoch, which is in the response. When the
//       epochs are used up, the response also has a new producer id
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct EndTxnRequest {
  static constexpr Api kApi{26, between(0, 5), since(3)};

  String transactional_id;
  int64_t producer_id = 0;
  int16_t producer_epoch = 0;
  bool committed = false;  // false: abort

  static constexpr auto fields() {
    using M = EndTxnRequest;
    return wire::fields(
        field<&M::transactional_id>(), field<&M::producer_id>(), field<&M::producer_epoch>(), field<&M::committed>());
  }
};

struct EndTxnResponse {
  static constexpr Api kApi{26, between(0, 5), since(3)};

  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  int64_t producer_id = -1;     // for the next transaction; -1: an error
  int16_t producer_epoch = -1;  // for the next transaction

  static constexpr auto fields() {
    using M = EndTxnResponse;
    return wire::fields(field<&M::throttle_time_ms>(),
                        field<&M::error_code>(),
                        field<&M::producer_id>(since(5)),
                        field<&M::producer_epoch>(since(5)));
  }
};

}  // namespace ottla::wire
