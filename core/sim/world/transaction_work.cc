// What a producer does in a transaction.
#include "core/sim/world/workloads/raw_transactional_producer.h"

namespace ottla::sim {
namespace {

constexpr uint32_t kBatchesMax = 5;
constexpr uint32_t kRecordsMax = 6;

}  // namespace

// One transaction of v2 in six is empty. Producers before v2 know that theirs is empty, and send nothing.
void RawTransactionalProducer::begin() {
  transaction_ = transactions_.begin(options_.number, input_);
  joined_.clear();
  group_joined_ = touched_ = false;
  const bool is_empty = options_.v2 && prng_.chance(1, 6);
  if (is_empty) {
    ++empty_;
    return end(false);
  }
  const auto batch_count = 1 + prng_.below(kBatchesMax);
  size_t taken = 0;
  for (uint64_t i = 0; i < batch_count; ++i) {
    Batch& batch = batches_.emplace_back(Batch{prng_.pick(std::span(options_.output)), {}});
    const auto record_count = 1 + prng_.below(kRecordsMax);
    for (uint64_t record = 0; record < record_count; ++record) {
      const bool made = taken < inputs_.size() && prng_.chance(4, 5);
      batch.inputs.push_back(made ? std::optional(inputs_[taken++]) : std::nullopt);
    }
  }
  if (taken > 0) to_stage_ = input_ + static_cast<int64_t>(taken);
  go_on();
}

void RawTransactionalProducer::go_on() {
  writing_ = false;
  if (to_stage_ && (batches_.empty() || prng_.chance(1, 4))) return stage(*std::exchange(to_stage_, std::nullopt));
  if (batches_.empty()) return end(prng_.chance(3, 4));
  const Batch batch = std::move(batches_.front());
  batches_.pop_front();
  join(batch.partition, [this, batch] { write(batch); });
}

void RawTransactionalProducer::join(const TopicPartition& partition, Then then) {
  if (options_.v2 || !joined_.insert(partition).second) return then();
  touched_ = true;
  TransactionRequestFields asked = words();
  asked.partition = partition;
  ask<wire::AddPartitionsToTxnRequest, wire::AddPartitionsToTxnResponse>("AddPartitionsToTxn", std::move(asked),
                                                                         kAddPartitionsOfClients, std::move(then));
}

std::string RawTransactionalProducer::batch_of(const Identity& identity, const TopicPartition& partition, size_t count,
                                       uint32_t writer, const std::function<void(size_t, RecordNumber)>& written) {
  BatchBuilder builder;
  BytesBuffer out;
  const auto sequence = identity.sequences.find(partition);
  builder.start({.producer_id = identity.producer.producer,
                 .producer_epoch = identity.producer.epoch,
                 .base_sequence = sequence == identity.sequences.end() ? Sequence(0) : sequence->second,
                 .transactional = true},
                out);
  for (size_t i = 0; i < count; ++i) {
    RecordToAppend record;
    written(i, invariants_.write(writer, partition, record));
    builder.append(record);
  }
  return std::string(builder.finish().text());
}

void RawTransactionalProducer::write(const Batch& batch) {
  TransactionRequestFields asked = words();
  asked.partition = batch.partition;
  const RecordNumber first = invariants_.written_count();
  const size_t count = batch.inputs.size();
  asked.batch = batch_of(identity_, batch.partition, count, options_.number, [&](size_t i, RecordNumber number) {
    transactions_.writes(*transaction_, number, batch.inputs[i]);
  });
  Sequence& next = identity_.sequences.try_emplace(batch.partition, 0).first->second;
  next = sequence_after(next, static_cast<int32_t>(count));
  touched_ = writing_ = true;
  ask<wire::ProduceRequest, wire::ProduceResponse>(
      "Produce", std::move(asked), transaction_versions(options_.v2).produce,
      [this] { retire_last_identity(), go_on(); },
      [this, first, count](const wire::ProduceResponse& response) {
        const int64_t base = response.responses[0].partition_responses[0].base_offset;
        for (size_t i = 0; i < count; ++i) {
          const Offset offset(base < 0 ? base : base + static_cast<int64_t>(i));
          invariants_.delivered({.token = first + i, .error = ErrorCode::none, .offset = offset});
        }
      });
}

void RawTransactionalProducer::stage(Offset input_end) {
  TransactionRequestFields asked = words();
  touched_ = true;
  if (!options_.v2 && !std::exchange(group_joined_, true)) {
    return ask<wire::AddOffsetsToTxnRequest, wire::AddOffsetsToTxnResponse>(
        "AddOffsetsToTxn", std::move(asked), kAddPartitionsOfClients, [this, input_end] { stage(input_end); });
  }
  asked.partition = *options_.input;
  asked.offset = input_end;
  transactions_.stages(*transaction_, input_end);
  writing_ = true;
  ask<wire::TxnOffsetCommitRequest, wire::TxnOffsetCommitResponse>("TxnOffsetCommit", std::move(asked),
                                                                   transaction_versions(options_.v2).commit_offsets,
                                                                   [this] { retire_last_identity(), go_on(); });
}

// The producer does not wait any longer for an answer, and aborts. Nobody knows whether its last request was done, or
// still will be.
void RawTransactionalProducer::give_up() {
  writing_ = false;
  gave_up_ = true;
  batches_.clear();
  to_stage_.reset();
  end(false);
}

void RawTransactionalProducer::end(bool commit) {
  TransactionRequestFields asked = words();
  asked.commit = commit;
  if (commit) transactions_.asks_to_commit(*transaction_);
  ask<wire::EndTxnRequest, wire::EndTxnResponse>(
      "EndTxn", std::move(asked), transaction_versions(options_.v2).end, [this, commit] { ended(commit); },
      [this](const wire::EndTxnResponse& response) {
        if (!options_.v2) return;
        retire_last_identity();
        const ProducerId before = identity_.producer.producer;
        become({ProducerId(response.producer_id), ProducerEpoch(response.producer_epoch)});
        if (identity_.producer.producer != before) ++new_ids_;
      });
}

void RawTransactionalProducer::ended(bool commit) {
  const Offset end = transactions_.input_end(*transaction_);
  transactions_.ended(*transaction_, commit);
  transaction_.reset();
  if (commit && options_.input) {
    inputs_.erase(inputs_.begin(), inputs_.begin() + (end - input_));
    input_ = end;
  }
  // Before v2 the epoch is still the same, and what was on its way could get into the next transaction. A new epoch
  // keeps it out. With v2 that is allowed, though nothing needs it.
  if (std::exchange(gave_up_, false) && (!options_.v2 || prng_.chance(1, 3))) {
    ready_ = false;
    return find_identity(identity_.producer, [this] { ready(); });
  }
  // Often the next transaction begins at once, while markers of this one are still written.
  if (!resting_ && prng_.chance(1, 2)) begin();
}

}  // namespace ottla::sim
