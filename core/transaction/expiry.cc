// Forgets transactional ids that were not used for transactional.id.expiration.ms.
#include "core/transaction/transaction_coordinator.h"
#include "core/transaction/transaction_records.h"

namespace ottla {
namespace {

constexpr size_t kTombstonesPerBatch = 500;

}  // namespace

// A tombstone that cannot be written now is written at the next check.
void TransactionCoordinator::expire_ids() {
  std::vector<std::string> gone;
  hard_.transactions.for_each([&](const std::string& id, const TransactionPtr& transaction) {
    const bool unused = wall_ - transaction->updated_at >= context_.settings.id_retention;
    if (!transaction->open() && unused) gone.push_back(id);
    return true;
  });
  if (gone.empty()) return;
  context_.sink->debug("forgets transactional ids that expired", {{"count", gone.size()}});
  CoordinatorRecords records;
  for (size_t i = 0; i < gone.size(); ++i) {
    add_transaction_tombstone(records, gone[i]);
    if (records.size() < kTombstonesPerBatch && i + 1 < gone.size()) continue;
    if (journal_.write(records) != ErrorCode::none) return;
    records.clear();
  }
}

}  // namespace ottla
