// Writes and reads the records of __transaction_state.
#pragma once

#include <optional>
#include <string>

#include "core/coordinators/transaction/transaction_state.h"
#include "core/protocol/wire/versions.h"

namespace ottla {

// Only readers that know transactions v2 understand record version 1. Record version 0 leaves out previous_producer,
// next_producer and client_version.
void add_transaction(CoordinatorRecords& records, std::string_view id, const Transaction& transaction,
                     wire::Version version);
void add_transaction_tombstone(CoordinatorRecords& records, std::string_view id);

// These return nothing, or null, if the record is of another type or cannot be decoded. The returned id lives in the
// arena.
std::optional<std::string_view> read_transaction_key(BytesView key, wire::Arena& arena);
TransactionPtr read_transaction(BytesView value, wire::Arena& arena);

}  // namespace ottla
