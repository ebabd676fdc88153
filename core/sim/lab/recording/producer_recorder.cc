#include "core/sim/lab/recording/producer_recorder.h"

#include <algorithm>
#include <utility>

#include "core/sim/lab/explain.h"
#include "core/sim/lab/recording/recording_limits.h"
#include "core/sim/lab/summary.h"

namespace ottla::sim {

void ProducerRecorder::sample() {
  const int16_t acks = producer_.options().producer.acks;
  recording_.add_work(2);
  if (state().set("topic", producer_.options().topic)) {
    state().set("acks", acks == -1 ? "all" : std::to_string(acks));
    recording_.add_event("client", Layer::steps, Tone::neutral, name_ + " starts");
  }
  state().set("stopped", producer_.is_stopped());
  sample_new_records();
  sample_batches();
  sample_results();
  sample_leaders();
}

void ProducerRecorder::sample_explanation() {
  recording_.add_work(2 + incomplete_.size() / 16);
  state().set("explanation", explain_producer(lab_.world(), producer_));
}

// A record that cannot leave causes no message, so the first one gets an event.
void ProducerRecorder::sample_new_records() {
  const bool was_idle = incomplete_.empty();
  for (size_t index = numbers_.size(); index < producer_.records().size(); ++index) {
    StateObject& record = recording_.record(numbers_.emplace_back(recording_.record_number(producer_.value(index))));
    record.set("key", producer_.records()[index].key);
    record.set("producer", name_);
    record.set("state", "waiting");
    incomplete_.push_back(index);
    recording_.add_work(4 + producer_.options().value_size / 256);
  }
  if (!was_idle || incomplete_.empty()) return;
  const ClientTopic* topic = producer_.metadata().find(producer_.options().topic);
  const auto has_leader = [](const auto& partition) { return partition.leader != kNoBroker; };
  if (topic == nullptr || topic->partitions.empty() || std::ranges::any_of(topic->partitions, has_leader)) return;
  recording_.add_event("stuck", Layer::produce, Tone::bad,
                       name_ + " has " + recording_.records_text({numbers_[incomplete_.front()]}) +
                           " to send, but knows no leader for it");
}

void ProducerRecorder::sample_batches() {
  using State = Producer::BatchStatus::State;
  constexpr const char* kStates[] = {"open", "ready", "in flight", "backing off"};
  std::set<std::string> names;
  for (const Producer::BatchStatus& batch : producer_.producer().batches()) {
    recording_.add_work(2);
    StateObject& fields = state()["batches"][*names.insert(std::to_string(batch.number)).first];
    const size_t count = batch.tokens.size();
    const auto records_from = [&](size_t first) {
      recording_.add_work(count - first);
      std::vector<RecordNumber> numbers;
      for (size_t i = first; i < count; ++i) numbers.push_back(numbers_[static_cast<size_t>(batch.tokens[i])]);
      return numbers;
    };
    fields.set("partition", batch.partition.text());
    fields.set("node", batch.node);
    if (fields.set("count", count)) fields.set("records", records_from(count - std::min(count, kBatchRecordsMax)));
    // A batch grows by one record at a time, so looking at all its records each time would take quadratic time.
    const size_t known_count = std::min(count, std::exchange(batch_counts_[batch.number], count));
    const bool has_new_state = fields.set("state", kStates[static_cast<size_t>(batch.state)]);
    for (const RecordNumber number : records_from(has_new_state ? 0 : known_count)) {
      recording_.add_work(2);
      recording_.record(number).set("partition", batch.partition.text());
      recording_.record(number).set("state", batch.state == State::in_flight ? "sent" : "buffered");
    }
    if (batch.retry_count == 0 || !fields.set("retries", batch.retry_count)) continue;
    if (std::exchange(last_error_, batch.last_error) == batch.last_error && batch.retry_count > 1) continue;
    // The success of a later batch clears the partition's last error.
    const std::string what = batch.last_error == ErrorCode::none ? "an error"
                             : is_local(batch.last_error)        ? "no response"
                                                                 : std::string(error_name(batch.last_error));
    recording_.add_event(
        "retry", Layer::produce, Tone::bad,
        name_ + " got " + what + " for " + recording_.records_text(records_from(0)) + ", and will retry");
  }
  state()["batches"].erase_all_but(names);
  std::erase_if(batch_counts_, [&](const auto& entry) { return !names.contains(std::to_string(entry.first)); });
}

void ProducerRecorder::sample_results() {
  std::map<ErrorCode, std::vector<RecordNumber>> failed;
  recording_.add_work(incomplete_.size() / 64);
  std::erase_if(incomplete_, [&](size_t index) {
    const LabProducer::Record& record = producer_.records()[index];
    if (!record.completed) return false;
    StateObject& fields = recording_.record(numbers_[index]);
    if (record.partition.partition >= PartitionIndex(0)) fields.set("partition", record.partition.text());
    fields.set("state", record.error == ErrorCode::none ? "acknowledged" : "failed");
    fields.set("offset", record.offset);
    fields.set("error", record.error);
    if (record.error != ErrorCode::none) {
      failed[record.error].push_back(numbers_[index]);
    } else {
      doubted_.push_back(index);
    }
    return true;
  });
  for (const auto& [error, records] : failed) {
    recording_.add_event(
        "failed", Layer::produce, Tone::bad,
        name_ + " gives up on " + recording_.records_text(records) + ": " + std::string(error_name(error)));
  }
}

void ProducerRecorder::sample_leaders() {
  const ClientTopic* topic = producer_.metadata().find(producer_.options().topic);
  if (topic == nullptr) return;
  recording_.add_work(topic->partitions.size() / 4);
  for (size_t i = 0; i < topic->partitions.size(); ++i) {
    const std::string name = producer_.options().topic + "-" + std::to_string(i);
    const BrokerId leader = topic->partitions[i].leader;
    if (!state()["leaders"].set(name, leader) || leader == kNoBroker) continue;
    recording_.add_event("metadata", Layer::metadata, Tone::neutral,
                         name_ + " has learned that " + node_text(leader) + " leads " + name);
  }
}

const LeaderLog* ProducerRecorder::leader_log(const TopicPartition& partition) const {
  const auto history = std::ranges::find(lab_.histories(), partition, &TopicHistory::partition);
  return history == lab_.histories().end() ? nullptr : &history->leader_log();
}

void ProducerRecorder::sample_losses() {
  uint64_t revisions = 0;
  for (const TopicHistory& history : lab_.histories()) revisions += history.leader_log().revision();
  if (std::exchange(log_revisions_, revisions) != revisions) {
    doubted_.clear();
    for (size_t index = 0; index < numbers_.size(); ++index) {
      const LabProducer::Record& record = producer_.records()[index];
      if (record.completed && record.error == ErrorCode::none) doubted_.push_back(index);
    }
  }
  // A lost record may still arrive, or come back with another leader. That is rare, so each call looks at only a few.
  constexpr size_t kRecheckedMax = 16;
  auto next = lost_.upper_bound(rechecked_);
  for (size_t count = std::min(lost_.size(), kRecheckedMax); count > 0; --count) {
    if (next == lost_.end()) next = lost_.begin();
    doubted_.push_back(rechecked_ = *next++);
  }
  recording_.add_work(doubted_.size() * (1 + lab_.histories().size() / 16));
  std::vector<RecordNumber> lost;
  std::erase_if(doubted_, [&](size_t index) {
    const LeaderLog* log = leader_log(producer_.records()[index].partition);
    if (log == nullptr) return true;
    const bool is_lost_now = is_lost(lab_.world(), producer_, index, *log);
    if (is_lost_now ? lost_.insert(index).second : lost_.erase(index) > 0) {
      recording_.record(numbers_[index]).set("state", is_lost_now ? "lost" : "acknowledged");
      if (is_lost_now) lost.push_back(numbers_[index]);
    }
    return is_lost_now || log->contains(producer_.value(index));
  });
  if (lost.empty()) return;
  std::ranges::sort(lost);
  recording_.add_event("lost", Layer::produce, Tone::bad,
                       capitalized(recording_.records_text(lost)) + (lost.size() == 1 ? " is" : " are") +
                           " lost, although " + name_ + " counts " + (lost.size() == 1 ? "it" : "them") +
                           " as delivered");
}

}  // namespace ottla::sim
