#include "core/sim/lab/transaction_history.h"

#include "core/foundation/model/topic_name.h"

namespace ottla::sim {

const char* TransactionHistory::text(TransactionStatus status) {
  switch (status) {
    case TransactionStatus::empty: return "none";
    case TransactionStatus::ongoing: return "open";
    case TransactionStatus::prepare_commit: return "committing";
    case TransactionStatus::prepare_abort:
    case TransactionStatus::prepare_epoch_fence: return "aborting";
    case TransactionStatus::complete_commit: return "committed";
    case TransactionStatus::complete_abort:
    case TransactionStatus::dead: return "aborted";
  }
  OTTLA_UNREACHABLE("a status without a text");
}

const TransactionCoordinator* TransactionHistory::coordinator() const {
  const Broker* leader = world_.leader_of({std::string(kTransactionStateTopic), PartitionIndex(0)});
  return leader == nullptr ? nullptr : BrokerView(*leader).transactions();
}

TransactionPtr TransactionHistory::find() const {
  const TransactionCoordinator* owner = coordinator();
  const TransactionPtr* found = owner == nullptr ? nullptr : owner->hard_state().transactions.find_committed(id_);
  return found == nullptr ? nullptr : *found;
}

void TransactionHistory::sample() {
  const TopicImage* topic = world_.has_begun() ? world_.image()->find_topic(target_) : nullptr;
  const TransactionPtr transaction = topic == nullptr ? nullptr : find();
  if (transaction == nullptr) return;
  for (size_t i = 0; i < topic->partitions.size(); ++i) {
    const TopicPartition partition{target_, PartitionIndex(static_cast<int32_t>(i))};
    const auto before = last_.find(partition.partition);
    State now = before == last_.end() ? State() : before->second;
    now.status = transaction->status;
    const Broker* leader = world_.leader_of(partition);
    const Replica* replica = leader == nullptr ? nullptr : BrokerView(*leader).replica(partition);
    if (replica != nullptr && replica->ready()) {
      const auto producer = replica->log().producers().find(transaction->producer);
      now.first = producer ? producer->transaction_first_offset.value_or(Offset(-1)) : Offset(-1);
      now.log_end = replica->log_end();
      now.high_watermark = replica->high_watermark();
      now.last_stable_offset = replica->last_stable_offset();
    }
    if (before != last_.end() && before->second == now) continue;
    last_[partition.partition] = now;
    rows_.push_back({world_.now(), partition.partition, now});
  }
}

void TransactionHistory::add(Table& table, const Row& row) const {
  const State& state = row.state;
  table.add(ms_of(row.at), text(state.status), target_, row.partition,
            state.first >= Offset(0) ? std::optional(state.first.value()) : std::nullopt, state.log_end,
            state.high_watermark, state.last_stable_offset);
}

Table TransactionHistory::table() const {
  using Kind = Table::Kind;
  Table table({{"ms", Kind::decimal},
               {"state", Kind::text},
               {"topic", Kind::text},
               {"partition", Kind::integer},
               {"first_offset", Kind::integer},
               {"log_end", Kind::integer},
               {"high_watermark", Kind::integer},
               {"last_stable_offset", Kind::integer}});
  for (const Row& row : rows_) add(table, row);
  for (const auto& [partition, state] : last_) add(table, {world_.now(), partition, state});
  return table;
}

std::string TransactionHistory::explain() const {
  if (coordinator() == nullptr) return "Transactions have no coordinator at the moment.";
  const TransactionPtr transaction = find();
  if (transaction == nullptr || transaction->status == TransactionStatus::empty)
    return id_ + " has no open transaction.";
  std::string explanation = "The latest transaction of " + id_ + " is " + text(transaction->status) + ".";
  for (const auto& [index, state] : last_) {
    const TopicPartition partition{target_, index};
    const Broker* leader = world_.leader_of(partition);
    const Replica* replica = leader == nullptr ? nullptr : BrokerView(*leader).replica(partition);
    // Another transaction may have begun earlier, and then that one holds the consumers back.
    if (replica == nullptr || !replica->ready() || state.first != replica->last_stable_offset()) continue;
    explanation += " In " + partition.text() + ", read_committed consumers stop at its first record, offset " +
                   std::to_string(state.first.value()) + " (the last stable offset).";
  }
  return explanation;
}

}  // namespace ottla::sim
