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

TransactionPtr TransactionHistory::find() const {
  const Broker* leader = world_.leader_of({std::string(kTransactionStateTopic), PartitionIndex(0)});
  const TransactionCoordinator* coordinator = leader == nullptr ? nullptr : BrokerView(*leader).transactions();
  const TransactionPtr* found =
      coordinator == nullptr ? nullptr : coordinator->hard_state().transactions.find_committed(id_);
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

std::string TransactionHistory::explain() {
  sample();
  const TransactionPtr transaction = find();
  if (transaction == nullptr) return id_ + " has had no transaction yet.";
  std::string explanation = "The transaction of " + id_ + " is " + text(transaction->status) + ".";
  if (transaction->status == TransactionStatus::empty) explanation = id_ + " has not begun a transaction yet.";
  for (const auto& [partition, state] : last_) {
    if (state.first < Offset(0)) continue;
    explanation += " In " + TopicPartition{target_, partition}.text() + " it begins at " +
                   std::to_string(state.first.value()) + ", so read_committed consumers stop at " +
                   std::to_string(state.last_stable_offset.value()) + " (the last stable offset).";
  }
  return explanation;
}

}  // namespace ottla::sim
