#include "core/sim/world/invariants/invariants.h"

#include <algorithm>

#include "core/foundation/base/endian.h"
#include "core/foundation/base/prng.h"

namespace ottla::sim {

namespace {

constexpr size_t kNumberSize = 8;
constexpr size_t kPayloadSizeMax = 300;
constexpr int64_t kFirstTimestamp = 1'700'000'000'000;

std::string at_text(const TopicPartition& partition, Offset offset) {
  return partition.text() + " at " + std::to_string(offset.value());
}

bool is_tombstone(const Invariants::TopicPolicy& policy, RecordNumber number) {
  return policy.has_tombstones && number % 3 == 0;
}

}  // namespace

void Invariants::report_violation(std::string what) {
  if (violation_.empty()) violation_ = std::move(what);
}

std::string Invariants::payload(RecordNumber number) const {
  Prng prng(seed_ ^ (number * 0x9e3779b97f4a7c15));
  std::string bytes(kNumberSize + prng.below(prng.chance(1, 20) ? kPayloadSizeMax * 10 : kPayloadSizeMax), '\0');
  prng.fill({reinterpret_cast<uint8_t*>(bytes.data()), bytes.size()});
  store_be(reinterpret_cast<uint8_t*>(bytes.data()), number);
  return bytes;
}

Timestamp Invariants::time_of(RecordNumber number) const {
  return Timestamp::from_ms(kFirstTimestamp - record_age_.ms() + static_cast<int64_t>(number % 997));
}

Invariants::Partition& Invariants::partition(const TopicPartition& name) {
  const auto [it, inserted] = partitions_.try_emplace(name);
  if (inserted) {
    it->second.name = name;
    it->second.policy = policies_.at(name.topic);
  }
  return it->second;
}

std::string Invariants::key_of(const TopicPolicy& policy, RecordNumber number) {
  if (number % 3 == 0 && !policy.compacted) return {};
  // A key that is written again and again would hide a replica that has missed its tombstone.
  return "k" + std::to_string(number % 17 + (policy.has_tombstones ? number / 64 : 0));
}

std::vector<TopicPartition> Invariants::partitions() const {
  std::vector<TopicPartition> names;
  for (const auto& [name, state] : partitions_) {
    if (!state.deleted) names.push_back(name);
  }
  return names;
}

RecordNumber Invariants::write(uint32_t producer, const TopicPartition& name, RecordToAppend& record) {
  const RecordNumber number = records_.size();
  const Partition& state = partition(name);
  records_.push_back({&state.name, producer});
  key_ = key_of(state.policy, number);
  value_ = payload(number);
  record.timestamp = time_of(number);
  record.key = key_.empty() ? std::nullopt : std::optional(BytesView::of(key_));
  record.value = BytesView::of(value_);
  record.headers = {};
  if (is_tombstone(state.policy, number)) {
    header_ = {.key = BytesView::of("number"), .value = std::exchange(record.value, std::nullopt)};
    record.headers = {&header_, 1};
  }
  return number;
}

RecordNumber Invariants::write(uint32_t producer, const std::string& topic, const ChoosePartition& choose,
                               RecordToAppend& record, TopicPartition& chosen) {
  const std::string key = key_of(policies_.at(topic), records_.size());
  chosen = {topic, choose(key.empty() ? std::nullopt : std::optional(BytesView::of(key)))};
  if (!key.empty()) {
    const PartitionIndex before = chosen_.try_emplace({topic, key}, chosen.partition).first->second;
    if (before != chosen.partition)
      report_violation(chosen.text() + ": key " + key + " comes here, and went to partition " +
                       std::to_string(before.value()));
  }
  return write(producer, chosen, record);
}

void Invariants::record_observed(Partition& state, Offset offset, RecordNumber number, const char* how) {
  records_[number].was_observed = true;
  if (records_[number].is_called_not_stored) {
    return report_violation(at_text(state.name, offset) + ": record " + std::to_string(number) + " was " + how +
                            ", though its producer has called it not stored");
  }
  const auto [observed, inserted] = state.observed.try_emplace(offset, number);
  if (state.policy.unclean) {
    if (std::exchange(observed->second, number) != number) exempt(Exemption::unclean_topic);
    return;
  }
  if (observed->second != number) {
    return report_violation(at_text(state.name, offset) + ": record " + std::to_string(number) + " was " + how +
                            " where record " + std::to_string(observed->second) + " was before");
  }
  Record& record = records_[number];
  // The record may be stored twice if its first occurrence was deleted before it was acknowledged. Without a
  // snapshot, the broker then knows nothing of its producer. A later leader may still know it, and acknowledge the first occurrence.
  const bool may_be_duplicated =
      record.is_deleted_early ||
      (state.may_lack_snapshot() && record.status != Status::acknowledged &&
       (state.policy.expires || record.offset < state.delete_records_offset) && record.offset < offset);
  if (record.offset.value() >= 0 && record.offset != offset &&
      !(may_be_duplicated && exempt(Exemption::retry_of_removed_batch)) &&
      !is_uploaded_tail(state, std::min(offset, record.offset))) {
    return report_violation(at_text(state.name, offset) + ": record " + std::to_string(number) + " was " + how +
                            " here and before at " + std::to_string(record.offset.value()));
  }
  record.offset = offset;
}

bool Invariants::is_uploaded_tail(const Partition& state, Offset offset) {
  return offset < state.restored_end && state.had_power_cut && !state.policy.persisted &&
         exempt(Exemption::retry_of_uploaded_tail);
}

void Invariants::delivered(const Delivery& delivery) {
  Record& record = records_.at(delivery.token);
  Partition& state = partition(*record.partition);
  if (delivery.error == ErrorCode::none) {
    ++acknowledged_;
    record.is_deleted_early =
        state.may_lack_snapshot() && delivery.offset.value() >= 0 && delivery.offset < state.fetched_log_start;
    if (delivery.offset.value() >= 0) record_observed(state, delivery.offset, delivery.token, "acknowledged");
    record.status = Status::acknowledged;
    return;
  }
  record.status = Status::uncertain;
  record.is_called_not_stored = !delivery.may_be_stored;
  if (record.is_called_not_stored && record.was_observed) {
    return report_violation(record.partition->text() + ": record " + std::to_string(delivery.token) +
                            " was read, and then its producer has called it not stored");
  }
  const bool is_producer_state_error = delivery.error == ErrorCode::out_of_order_sequence_number ||
                                       delivery.error == ErrorCode::unknown_producer_id ||
                                       delivery.error == ErrorCode::invalid_producer_epoch;
  if (!is_producer_state_error) return;
  const bool is_excused =
      (state.policy.unclean && exempt(Exemption::unclean_topic)) ||
      (state.had_power_cut && !state.policy.persisted && exempt(Exemption::refused_after_lost_tail)) ||
      (state.may_lack_snapshot() && producer_state_may_be_lost(state, record) &&
       exempt(Exemption::retry_of_removed_batch));
  if (!is_excused)
    report_violation(record.partition->text() + ": record " + std::to_string(delivery.token) + " was refused, " +
                     std::string(error_name(delivery.error)) + ", though nothing before it was lost");
}

// Whether the log may have lost the batches by which it would recognize this record's producer. Retention and
// deletions take the first batches. As long as an acknowledged batch of the producer is there, so are the later ones
// that it may send again.
bool Invariants::producer_state_may_be_lost(const Partition& state, const Record& record) const {
  if (state.policy.expires) return true;
  for (auto known = state.observed.rbegin();
       known != state.observed.rend() && known->first + 1 >= state.delete_records_offset; ++known) {
    const Record& other = records_[known->second];
    if (other.producer == record.producer && other.status == Status::acknowledged) return false;
  }
  return state.delete_records_offset > Offset(0);
}

std::optional<RecordNumber> Invariants::identify_record(const Partition& state, const RecordView& record) {
  const bool has_header = !record.has_value() && record.headers().count() > 0;
  const BytesView value = (has_header ? record.headers().begin()->value : record.value()).value_or(BytesView());
  const std::string where = at_text(state.name, record.offset());
  if (value.size() < kNumberSize) {
    report_violation(where + ": a record that nobody wrote");
    return std::nullopt;
  }
  const auto number = load_be<RecordNumber>(value.data());
  if (number >= records_.size() || *records_[number].partition != state.name) {
    report_violation(where + ": a record that nobody wrote there");
    return std::nullopt;
  }
  const std::string key = key_of(state.policy, number);
  const bool same_key = record.has_key() ? record.key()->text() == key && !key.empty() : key.empty();
  if (value.text() != payload(number) || !same_key || record.timestamp() != time_of(number) ||
      record.has_value() == is_tombstone(state.policy, number)) {
    report_violation(where + ": record " + std::to_string(number) + " was altered");
    return std::nullopt;
  }
  return number;
}

void Invariants::read(const CompletedFetch& fetched, Content& content) {
  Partition& state = partition(fetched.partition);
  const auto done = for_each_record(fetched, scratch_, [&](const BatchView&, const RecordView& record) {
    ++seen_;
    if (const auto number = identify_record(state, record)) content[record.offset()] = *number;
  });
  for (BytesView rest = fetched.records; done.ok() && state.policy.transactional && !rest.empty();) {
    const BatchView batch = BatchView::first_of(rest).value();
    if (batch.attributes().control()) state.markers.insert(batch.base_offset());
    rest = rest.from(batch.size());
  }
  if (!done.ok())
    report_violation(fetched.partition.text() +
                     ": a torn batch was served: " + std::string(batch_error_message(done.error().kind)));
}

Invariants::Content Invariants::observe(const CompletedFetch& fetched) {
  Content content;
  if (fetched.error != ErrorCode::none) return content;
  Partition& state = partition(fetched.partition);
  read(fetched, content);
  state.fetched_log_start = std::max(state.fetched_log_start, fetched.log_start);
  if (fetched.log_start > fetched.position && !content.empty())
    report_violation(at_text(state.name, fetched.position) + ": a record was served, though the log starts at " +
                     std::to_string(fetched.log_start.value()));
  for (const auto& [offset, number] : content) {
    if (offset >= fetched.high_watermark)
      report_violation(at_text(state.name, offset) + ": a record was served at or above the high watermark");
    record_observed(state, offset, number, "read");
  }
  return content;
}

void Invariants::process_was_killed(const PartitionFilter& affected) {
  for (auto& [name, state] : partitions_) {
    if (affected(name)) ++state.kills;
  }
}

void Invariants::power_was_cut(const PartitionFilter& affected) {
  process_was_killed(affected);
  for (auto& [name, state] : partitions_) {
    if (!affected(name)) continue;
    state.had_power_cut = true;
    if (state.policy.persisted) continue;
    // A record that was read but not acknowledged may be lost, and stored at another offset when its producer retries.
    auto& before = state.at_risk.emplace_back();
    for (const auto& [offset, number] : state.observed) {
      Record& record = records_[number];
      before.emplace(offset, Partition::PreCrashRecord{number, record.status == Status::acknowledged});
      record.offset = Offset(-1);
      if (record.status == Status::acknowledged) record.status = Status::at_risk;
    }
    state.observed.clear();
  }
}

void Invariants::disk_was_full(const PartitionFilter& affected) {
  for (auto& [name, state] : partitions_) state.had_full_disk = state.had_full_disk || affected(name);
}

void Invariants::delete_requested(const TopicPartition& name, Offset end) {
  Partition& state = partition(name);
  state.delete_records_offset = std::max(state.delete_records_offset, end);
  state.is_deletion_at_risk = false;
}

void Invariants::log_start_reported(const TopicPartition& name, Offset start) {
  Partition& state = partition(name);
  state.reported_log_start = std::max(state.reported_log_start, start);
  if (!state.is_deletion_at_risk) state.safe_log_start = std::max(state.safe_log_start, start);
}

void Invariants::elected_uncleanly(const TopicPartition& name) {
  const auto found = partitions_.find(name);
  if (found == partitions_.end()) return;
  found->second.safe_log_start = Offset(0);
  found->second.is_deletion_at_risk = true;
}

void Invariants::restored_from_bucket(const TopicPartition& name, Offset end) {
  Partition& state = partition(name);
  state.restored_end = std::max(state.restored_end, end);
}

bool Invariants::may_start_at(const TopicPartition& name, Offset start) {
  const Partition& state = partition(name);
  return start <= state.delete_records_offset || state.policy.expires;
}

Offset Invariants::observed_end_offset(const TopicPartition& name) const {
  const auto it = partitions_.find(name);
  return it == partitions_.end() || it->second.observed.empty() ? Offset(0) : it->second.observed.rbegin()->first + 1;
}

size_t Invariants::loss_count(const TopicPartition& name) const {
  const auto it = partitions_.find(name);
  return it == partitions_.end() ? 0 : it->second.at_risk.size();
}

void Invariants::topic_deleted(const std::string& topic) {
  for (auto& [name, state] : partitions_) state.deleted |= name.topic == topic;
}

namespace {

bool is_at(const Invariants::Content& content, Offset offset, RecordNumber number) {
  const auto found = content.find(offset);
  return found != content.end() && found->second == number;
}

}  // namespace

void Invariants::check_final_state(const TopicPartition& name, Offset start, Offset end, const Content& content) {
  const Partition& state = partition(name);
  check_log_start(state, start);
  check_observed(state, start, end, content);
  check_power_cuts(state, start, content);
  check_order(state, start, end, content);
}

// A tombstone without a known offset may have been stored anywhere, and removed before anybody has read it.
bool Invariants::may_be_deleted(const Partition& state, Offset offset, RecordNumber number) const {
  const std::string key = key_of(state.policy, number);
  for (RecordNumber other = 0; state.policy.has_tombstones && other < records_.size(); ++other) {
    const Record& record = records_[other];
    if (record.partition == &state.name && is_tombstone(state.policy, other) &&
        (record.offset >= offset || record.offset < Offset(0)) && key_of(state.policy, other) == key)
      return true;
  }
  return false;
}

void Invariants::check_not_deleted(const TopicPartition& name, const std::string& key, Offset offset) {
  const auto found = partitions_.find(name);
  if (found == partitions_.end() || !found->second.policy.has_tombstones) return;
  const Partition& state = found->second;
  for (auto later = state.observed.upper_bound(offset); later != state.observed.end(); ++later) {
    if (!is_tombstone(state.policy, later->second) || key_of(state.policy, later->second) != key) continue;
    return report_violation(at_text(name, offset) + ": a record is back, although its key was deleted at " +
                            std::to_string(later->first.value()));
  }
}

void Invariants::check_log_start(const Partition& state, Offset start) {
  if (!may_start_at(state.name, start))
    report_violation(state.name.text() + ": the log starts at " + std::to_string(start.value()) +
                     ", though nobody requested that");
  if (start < state.reported_log_start && !(start >= state.safe_log_start && exempt(Exemption::deletion_undone))) {
    report_violation(state.name.text() + ": the log starts at " + std::to_string(start.value()) +
                     ", though everything below " + std::to_string(state.reported_log_start.value()) + " was deleted");
  }
}

void Invariants::check_observed(const Partition& state, Offset start, Offset end, const Content& content) {
  std::map<std::string, Offset> newest;  // by key
  if (state.policy.compacted) {
    for (const auto& [offset, number] : content) newest[key_of(state.policy, number)] = offset;
  }
  for (const auto& [offset, number] : state.observed) {
    if (offset < start || is_at(content, offset, number)) continue;
    const bool replaced = state.policy.compacted && !content.contains(offset) &&
                          (newest[key_of(state.policy, number)] > offset || may_be_deleted(state, offset, number));
    if (replaced) continue;
    return report_violation(at_text(state.name, offset) + ": record " + std::to_string(number) +
                            " was there and is lost" +
                            (offset >= end ? "; the log ends at " + std::to_string(end.value()) : ""));
  }
}

// A power cut may take only the last records of those that were there, so none may survive behind a lost one. Each cut
// is checked by itself, against what was acknowledged or read since the one before.
void Invariants::check_power_cuts(const Partition& state, Offset start, const Content& content) {
  for (const auto& before_cut : state.at_risk) {
    bool lost = false;
    for (const auto& [offset, record] : before_cut) {
      if (offset < start) continue;
      lost = lost || (!is_at(content, offset, record.number) && exempt(Exemption::unsynced_tail_lost));
      if (lost && record.acknowledged && is_at(content, offset, record.number))
        return report_violation(at_text(state.name, offset) + ": record " + std::to_string(record.number) +
                                " is there, though one before it is lost");
    }
  }
}

void Invariants::check_order(const Partition& state, Offset start, Offset end, const Content& content) {
  const auto skip_markers = [&](Offset offset) {
    while (state.markers.contains(offset)) offset = offset + 1;
    return offset;
  };
  Offset next = skip_markers(start);
  std::map<uint32_t, RecordNumber> last;  // by producer
  std::map<RecordNumber, Offset> once;
  for (const auto& [offset, number] : content) {
    if (offset != next && !state.policy.compacted)
      return report_violation(at_text(state.name, next) + ": there is a gap up to " + std::to_string(offset.value()));
    next = skip_markers(offset + 1);
    if (const auto [earlier, is_new] = once.emplace(number, offset); !is_new) {
      if (is_uploaded_tail(state, earlier->second)) continue;
      return report_violation(at_text(state.name, offset) + ": record " + std::to_string(number) +
                              " is there a second time");
    }
    const auto [before, first] = last.try_emplace(records_[number].producer, number);
    if (!first && before->second > number)
      return report_violation(at_text(state.name, offset) + ": record " + std::to_string(number) + " comes behind " +
                              std::to_string(before->second) + " of the same writer");
    before->second = number;
  }
  // The newest segment is never compacted, so the last record is there in any case.
  // A marker that is sent twice may come after the lookup of the end.
  if (next != skip_markers(end))
    return report_violation(state.name.text() + ": the records end at " + std::to_string(next.value()) +
                            ", but the high watermark is " + std::to_string(end.value()));
  const bool has_removed_records = start.value() > 0 || state.policy.compacted;
  for (RecordNumber number = 0; number < records_.size(); ++number) {
    const Record& record = records_[number];
    if (*record.partition != state.name) continue;
    if (record.status == Status::acknowledged && record.offset.value() < 0 && !once.contains(number) &&
        !(has_removed_records && exempt(Exemption::acknowledged_without_offset)))
      return report_violation(state.name.text() + ": record " + std::to_string(number) +
                              " was acknowledged, but is nowhere");
  }
}

}  // namespace ottla::sim
