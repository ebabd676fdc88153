#include "core/replication/state_machine/tests/counters_testing.h"

#include <charconv>

#include <gtest/gtest.h>

namespace ottla::coordinator_testing {
namespace {

auto text_of(std::string text) {
  return [text = std::move(text)](BytesBuffer& out) { out.append(BytesView::of(text)); };
}

}  // namespace

void Counters::set(const std::vector<std::pair<std::string, int>>& values, Outcome& outcome,
                   const ProducerIdAndEpoch& of) {
  CoordinatorRecords records;
  for (const auto& [name, value] : values) records.add(text_of("=" + name), text_of(std::to_string(value)));
  auto reply = std::make_unique<OutcomeReply>(outcome);
  if (const ErrorCode error = writer_.write(records, of); error != ErrorCode::none) return reply->refuse(error);
  writer_.respond(std::move(reply));
  for (const auto& [name, value] : values) {
    for (ReplyPtr& waiting : waiting_[name]) writer_.respond(std::move(waiting));
    waiting_.erase(name);
  }
}

void Counters::remove(const std::string& name, Outcome& outcome) {
  CoordinatorRecords records;
  records.add_tombstone(text_of("=" + name));
  auto reply = std::make_unique<OutcomeReply>(outcome);
  if (const ErrorCode error = writer_.write(records); error != ErrorCode::none) return reply->refuse(error);
  writer_.respond(std::move(reply));
}

void Counters::wait(const std::string& name, Outcome& outcome) {
  waiting_[name].push_back(std::make_unique<OutcomeReply>(outcome));
}

std::map<std::string, int> Counters::newest() const {
  std::map<std::string, int> all;
  values_.for_each([&](const std::string& name, int value) { return all.emplace(name, value).second; });
  EXPECT_EQ(all.size(), values_.size());
  return all;
}

std::map<std::string, int> Counters::committed() const {
  std::map<std::string, int> all;
  values_.for_each_committed([&](const std::string& name, int value) { return all.emplace(name, value).second; });
  return all;
}

bool Counters::replay(const ReplayedRecord& record) {
  const std::string_view key = record.key.text();
  if (key.empty() || key[0] != '=') return false;
  if (!record.value) {
    values_.erase(key.substr(1));
    return true;
  }
  int value = 0;
  const std::string_view text = record.value->text();
  std::from_chars(text.data(), text.data() + text.size(), value);
  if (record.transaction.producer != kNoProducer) {
    open_[record.transaction.producer.value()].emplace_back(key.substr(1), value);
  } else {
    values_.set(key.substr(1), value);
  }
  return true;
}

void Counters::replay_end_transaction_marker(const ProducerIdAndEpoch& transaction, bool committed) {
  if (committed) {
    for (const auto& [name, value] : open_[transaction.producer.value()]) values_.set(name, value);
  }
  open_.erase(transaction.producer.value());
}

void Counters::on_rolled_back(ErrorCode reason) {
  ++rolled_back_count_;
  refuse_waiting(reason);
}

void Counters::on_unloaded(ErrorCode reason) { refuse_waiting(reason); }

void Counters::refuse_waiting(ErrorCode reason) {
  for (auto& [name, replies] : waiting_) {
    for (ReplyPtr& reply : replies) reply->refuse(reason);
  }
  waiting_.clear();
}

}  // namespace ottla::coordinator_testing
