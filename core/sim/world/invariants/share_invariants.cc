#include "core/sim/world/invariants/share_invariants.h"

#include <algorithm>

namespace ottla::sim {
namespace {

std::string moment_text(Instant at) { return std::to_string((at - Instant()).ms()) + " ms"; }

std::string delivery_text(const ShareInvariants::Acquisition& acquisition) {
  return "delivery " + std::to_string(acquisition.count) + " at " + moment_text(acquisition.fetch.ended);
}

}  // namespace

ShareInvariants::SessionNumber ShareInvariants::open_session() {
  sessions_.emplace_back();
  return sessions_.size() - 1;
}

ShareInvariants::AcquisitionNumber ShareInvariants::acquired(const Acquisition& acquisition) {
  const auto& [partition, offset, record, delivery_count, session, fetch] = acquisition;
  if (delivery_count < 1 || delivery_count > rules_.delivery_limit)
    report(partition, offset, delivery_text(acquisition) + " is not within the limit");
  if (rules_.read_committed) transactions_.observe_committed(partition, {{offset, record}});
  partitions_[partition].offsets[offset].attempts.push_back(attempts_.size());
  attempts_.push_back({acquisition, fetch.sent + rules_.lock});
  return attempts_.size() - 1;
}

void ShareInvariants::acknowledged(AcquisitionNumber number, Ack ack, Interval request, Outcome outcome) {
  if (outcome == Outcome::refused) return count("acknowledgements refused");
  Attempt& attempt = attempts_[number];
  attempt.may_be_accepted |= ack == Ack::accept;
  attempt.may_be_rejected |= ack == Ack::reject;
  if (ack == Ack::release) attempt.released = std::min(attempt.released, request.sent);
  if (outcome == Outcome::unknown) return count("acknowledgements in doubt");
  ++confirmed_;
  if (ack == Ack::accept || ack == Ack::reject) attempt.finished = std::min(attempt.finished, request.ended);
  // A later renewal proves nothing: it also succeeds if another consumer has finished the record meanwhile.
  if (ack == Ack::renew && request.ended < attempt.expires) {
    attempt.expires = request.sent + rules_.lock;
    count("locks renewed");
  }
}

void ShareInvariants::reset(const TopicPartition& partition, Offset start, Interval attempts) {
  partitions_[partition].resets.push_back({start, attempts});
  count("resets");
}

void ShareInvariants::dead_letter_found(const TopicPartition& partition, Offset offset, const DeadLetter& letter) {
  partitions_[partition].offsets[offset].letters.push_back(letter);
  count(letter.is_rejected ? "dead letters of rejected records" : "dead letters of exhausted records");
}

void ShareInvariants::observe_deletion(const TopicPartition& partition, Offset end) {
  Offset& log_start = partitions_[partition].log_start;
  log_start = std::max(log_start, end);
}

void ShareInvariants::observe_log(const TopicPartition& partition, LeaderEpoch epoch, Offset epoch_start, Offset start,
                                  Offset end) {
  observe_deletion(partition, start);
  Offset& written_end = partitions_[partition].written.try_emplace(epoch, epoch_start, end).first->second.second;
  written_end = std::max(written_end, end);
}

// Whether one leader had the offset, and a later one began without it.
bool ShareInvariants::is_rewritten(const Partition& partition, Offset offset) const {
  if (!rules_.may_truncate) return false;
  bool was_written = false;
  for (const auto& [epoch, range] : partition.written) {
    if (was_written && range.first <= offset) return true;
    was_written |= offset < range.second;
  }
  return false;
}

void ShareInvariants::check_history() {
  for (const auto& [name, partition] : partitions_) {
    for (const auto& [offset, history] : partition.offsets) {
      if (history.attempts.size() < 2) continue;
      if (is_rewritten(partition, offset) && invariants_.exempt(Exemption::offset_rewritten)) {
        if (attempts_[history.attempts.front()].record != attempts_[history.attempts.back()].record)
          count("offsets delivered again with another record");
        continue;
      }
      for (const AcquisitionNumber first : history.attempts) {
        for (const AcquisitionNumber second : history.attempts) {
          if (first != second) check_pair(partition, attempts_[first], attempts_[second]);
        }
      }
    }
  }
}

void ShareInvariants::check_pair(const Partition& partition, const Attempt& first, const Attempt& second) {
  const auto may_separate = [&](const Reset& reset) {
    return reset.start <= first.offset && std::min(first.fetch.sent, second.fetch.sent) <= reset.attempts.ended &&
           reset.attempts.sent <= std::max(first.fetch.ended, second.fetch.ended);
  };
  if (std::ranges::any_of(partition.resets, may_separate) && invariants_.exempt(Exemption::history_reset)) return;
  if (first.finished <= second.fetch.sent) {
    return report(first.partition, first.offset,
                  "it was confirmed as finished at " + moment_text(first.finished) + ", and came again in " +
                      delivery_text(second));
  }
  if (first.count < second.count) return check_redelivery(first, second);
  if (first.count == second.count || first.fetch.ended <= second.fetch.sent) {
    report(first.partition, first.offset,
           "its delivery count does not rise: " + delivery_text(first) + ", " + delivery_text(second));
  }
}

void ShareInvariants::check_redelivery(const Attempt& first, const Attempt& second) {
  const auto load = std::ranges::lower_bound(loads_, first.fetch.sent);
  const Instant unlocked = std::min({first.expires, first.released, sessions_[first.session]});
  const Duration backoff = std::min(rules_.backoff * (int64_t{1} << (first.count - 1)), rules_.backoff_max);
  if (load != loads_.end() && *load <= second.fetch.ended) {
    if (second.fetch.ended < unlocked + backoff) invariants_.exempt(Exemption::locks_lost_in_load);
    return count("redeliveries after a load");
  }
  if (second.fetch.ended < unlocked + backoff) {
    return report(first.partition, first.offset,
                  (second.fetch.ended < unlocked ? "it has two live locks: " : "it came before its back-off ended: ") +
                      delivery_text(first) + " was locked until " + moment_text(unlocked) + ", and there was " +
                      delivery_text(second));
  }
  if (backoff > Duration()) count("redeliveries after a back-off");
  if (unlocked == first.expires) return count("redeliveries after an expiry");
  count(unlocked == first.released ? "redeliveries after a release" : "redeliveries after the end of a session");
}

void ShareInvariants::check_final_state(const TopicPartition& partition, const Invariants::Content& content) {
  const Partition& state = partitions_[partition];
  const Offset start = std::max(state.log_start, state.resets.empty() ? Offset(0) : state.resets.back().start);
  for (Offset offset(0); offset < state.log_start; offset = offset + 1) {
    if (!state.offsets.contains(offset)) count("records deleted before their delivery");
  }
  for (const auto& [offset, record] : content) {
    if (offset < start) continue;
    check_finished(partition, offset, record);
    if (!is_rewritten(state, offset)) check_letters(partition, offset, record);
  }
}

void ShareInvariants::check_finished(const TopicPartition& name, Offset offset, RecordNumber record) {
  Partition& partition = partitions_[name];
  const History& history = partition.offsets[offset];
  const Instant since = partition.resets.empty() ? Instant() : partition.resets.back().attempts.sent;
  // Each fetch that failed may have used up one attempt.
  const auto may_exhaust = [&](int16_t delivery_count, Instant from) {
    const auto unseen = std::ranges::count_if(partition.failures, [&](Instant at) { return at >= from; });
    return delivery_count + unseen >= rules_.delivery_limit;
  };
  bool is_given_up = false;
  bool may_be_exhausted = may_exhaust(0, since);
  for (const AcquisitionNumber number : history.attempts) {
    const Attempt& attempt = attempts_[number];
    if (attempt.record != record || attempt.fetch.ended < since) continue;
    if (attempt.may_be_accepted) return;
    is_given_up |= attempt.may_be_rejected || attempt.count >= rules_.delivery_limit;
    may_be_exhausted |= may_exhaust(attempt.count, attempt.fetch.sent);
  }
  const std::string lost = "record " + std::to_string(record) + " is lost: ";
  if (!is_given_up && !(may_be_exhausted && invariants_.exempt(Exemption::attempt_lost_with_fetch)))
    return report(name, offset, lost + "it was neither accepted nor rejected, and has attempts left");
  if (rules_.has_dead_letters && history.letters.empty())
    report(name, offset, lost + "it was not accepted, and has no dead letter");
}

void ShareInvariants::check_letters(const TopicPartition& name, Offset offset, RecordNumber record) {
  const History& history = partitions_[name].offsets[offset];
  const bool may_be_rejected = std::ranges::any_of(
      history.attempts, [&](AcquisitionNumber attempt) { return attempts_[attempt].may_be_rejected; });
  for (const DeadLetter& letter : history.letters) {
    if (letter.is_rejected ? !may_be_rejected : letter.count != rules_.delivery_limit)
      report(name, offset, "its dead letter names a wrong cause");
    if (rules_.copies_records ? letter.record != record : letter.record.has_value())
      report(name, offset, "its dead letter has a wrong value");
  }
}

void ShareInvariants::report(const TopicPartition& partition, Offset offset, const std::string& what) {
  invariants_.report_violation(partition.text() + " at " + std::to_string(offset.value()) + ": " + what);
}

}  // namespace ottla::sim
