#include "core/state_machine/coordinator_runtime.h"

#include <algorithm>
#include <utility>

namespace ottla {
namespace {

// The answer to a coordinator's clients when its log refuses a batch. It makes them look for the coordinator again, or
// try again later. The log's own error would make them give up.
ErrorCode refusal_of(LogError error) {
  return error == LogError::epoch_too_old ? ErrorCode::not_coordinator : ErrorCode::coordinator_not_available;
}

auto refuse_with(ErrorCode why) {
  return [why](const ReplyPtr& reply) { reply->refuse(why); };
}

}  // namespace

CoordinatorRuntime::CoordinatorRuntime(Options options, Instant now, Timestamp wall)
    : options_(std::move(options)), log_(options_.log), now_(now), wall_(wall) {
  OTTLA_ASSERT(options_.batch_size_max > batch_format::kHeaderSize);
  log_->observe(this);
}

CoordinatorRuntime::~CoordinatorRuntime() { stop(ErrorCode::not_coordinator); }

void CoordinatorRuntime::abandon() {
  log_ = nullptr;
  unload(ErrorCode::not_coordinator);
}

void CoordinatorRuntime::stop(ErrorCode why) {
  unload(why);
  if (log_ != nullptr) std::exchange(log_, nullptr)->observe(nullptr);
}

void CoordinatorRuntime::tick(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  settle();
  if (state_ == State::loading) load_step();
  if (state_ != State::serving) return;
  waiting_.expire(now_, refuse_with(ErrorCode::coordinator_not_available));
  tenant_->tick(now, wall);
}

Instant CoordinatorRuntime::next_deadline() const {
  if (state_ == State::loading) return may_read_ ? now_ : Instant::never();
  if (state_ != State::serving) return Instant::never();
  return std::min(waiting_.next_deadline(), tenant_->next_deadline());
}

ErrorCode CoordinatorRuntime::check() {
  settle();
  switch (state_) {
    case State::idle:
    case State::failed: return ErrorCode::not_coordinator;
    case State::loading: return ErrorCode::coordinator_load_in_progress;
    case State::serving: return ErrorCode::none;
  }
  OTTLA_UNREACHABLE("a state without an answer");
}

// --- Writing

ErrorCode CoordinatorRuntime::write(const CoordinatorRecords& records, const ProducerIdAndEpoch& transaction) {
  OTTLA_ASSERT(state_ == State::serving);
  if (records.empty()) return ErrorCode::none;
  const size_t size = records.size_in_batch();
  if (size + batch_format::kHeaderSize > options_.batch_size_max) return ErrorCode::message_too_large;
  if (gathering_ && (batch_transaction_ != transaction || builder_.plain_size() + size > options_.batch_size_max)) {
    append_batch();
  }
  if (!gathering_ && !lost_) begin_batch(transaction);
  if (lost_) return lost_->why;
  for (size_t index = 0; index < records.size(); ++index) {
    const CoordinatorRecords::View record = records[index];
    builder_.append({.timestamp = wall_, .key = record.key, .value = record.value});
    replay({.offset = written_end_,
            .timestamp = wall_,
            .key = record.key,
            .value = record.value,
            .transaction = transaction});
    ++written_end_;
  }
  return ErrorCode::none;
}

void CoordinatorRuntime::begin_batch(const ProducerIdAndEpoch& transaction) {
  look_for_others();
  if (lost_) return;
  batch_base_ = written_end_;
  batch_transaction_ = transaction;
  batch_.clear();
  builder_.start({.base_offset = batch_base_,
                  .leader_epoch = epoch_,
                  .compression = options_.compression,
                  .producer_id = transaction.producer,
                  .producer_epoch = transaction.epoch,
                  .transactional = transaction.producer != kNoProducer},
                 batch_);
  gathering_ = true;
}

void CoordinatorRuntime::look_for_others() {
  if (log_->log_end() != written_end_) lost_ = {written_end_, ErrorCode::coordinator_load_in_progress};
}

void CoordinatorRuntime::append_batch() {
  if (!std::exchange(gathering_, false)) return;
  builder_.finish();
  const auto appended = log_->append(epoch_, batch_.freeze());
  if (!appended.ok()) {
    lost_ = {batch_base_, refusal_of(appended.error())};
  } else if (appended->first_offset != batch_base_) {
    lost_ = {batch_base_, ErrorCode::coordinator_load_in_progress};
  }
}

ErrorCode CoordinatorRuntime::end_transaction(TransactionEnd end, int16_t transaction_version, ReplyPtr& reply) {
  OTTLA_ASSERT(state_ == State::serving);
  append_batch();
  if (!lost_) look_for_others();
  if (lost_) return lost_->why;
  end.timestamp = wall_;
  end.offset = written_end_;
  end.leader_epoch = epoch_;
  batch_.clear();
  append_transaction_end(end, builder_, batch_);
  const auto appended = log_->append_marker(epoch_, batch_.freeze(), transaction_version);
  if (!appended.ok()) {
    const bool from_the_past =
        appended.error() == LogError::producer_fenced || appended.error() == LogError::coordinator_fenced;
    return from_the_past ? error_code(appended.error()) : refusal_of(appended.error());
  }
  OTTLA_ASSERT(appended->first_offset == written_end_, appended->first_offset, written_end_);
  timeline_->advance(written_end_);
  ++written_end_;
  tenant_->transaction_ended({end.producer_id, end.producer_epoch}, end.type == ControlRecordType::commit);
  answer(std::move(reply));
  return ErrorCode::none;
}

bool CoordinatorRuntime::flush() {
  const bool moved = gathering_ || lost_.has_value();
  append_batch();
  settle();
  return moved;
}

void CoordinatorRuntime::settle() {
  if (!lost_) return;
  const Lost lost = *std::exchange(lost_, std::nullopt);
  options_.sink->warn("rolls back a batch that the log refused",
                      {{"log", options_.name}, {"offset", lost.from.value()}, {"why", error_name(lost.why)}});
  if (lost.why == ErrorCode::not_coordinator) return unload(lost.why);
  if (lost.why == ErrorCode::coordinator_load_in_progress) {
    unload(lost.why);
    return begin_load();
  }
  timeline_->roll_back(lost.from);
  written_end_ = lost.from;
  waiting_.refuse_above(lost.from, refuse_with(lost.why));
  tenant_->rolled_back(lost.why);
}

void CoordinatorRuntime::answer(ReplyPtr reply) {
  const Offset until = written_end_;
  if (until <= committed_end_) return reply->send();
  waiting_.push(until, now_ + options_.commit_timeout, std::move(reply));
}

// --- ReplicatedLog::Observer

void CoordinatorRuntime::committed(Offset end) {
  committed_end_ = std::max(committed_end_, end);
  if (state_ == State::loading) {
    may_read_ = true;
    return load_step();
  }
  settle();
  if (state_ != State::serving) return;
  timeline_->commit(committed_end_);
  waiting_.release(committed_end_, [](const ReplyPtr& reply) { reply->send(); });
}

void CoordinatorRuntime::leadership_gained(LeaderEpoch epoch, Offset) {
  unload(ErrorCode::not_coordinator);
  epoch_ = epoch;
  begin_load();
}

void CoordinatorRuntime::leadership_lost(LeaderEpoch) { unload(ErrorCode::not_coordinator); }

// A leader's log is never truncated, and a follower has no tenant that could care.
void CoordinatorRuntime::truncated(Offset) {}

void CoordinatorRuntime::snapshot_needed(Offset) { fail("the log begins with a snapshot, which coordinators cannot read"); }

void CoordinatorRuntime::readable(Offset) {
  if (state_ != State::loading) return;
  may_read_ = true;
  load_step();
}

void CoordinatorRuntime::failed(LogError error) { fail(std::string(text(error.code()))); }

// --- The end

void CoordinatorRuntime::unload(ErrorCode why) {
  state_ = State::idle;
  lost_.reset();
  if (std::exchange(gathering_, false)) builder_.abandon();
  waiting_.refuse_all(refuse_with(why));
  if (tenant_ != nullptr) tenant_->unloaded(why);
  tenant_.reset();
  timeline_.reset();
}

void CoordinatorRuntime::fail(std::string why) {
  options_.sink->error("a coordinator's log cannot be followed", {{"log", options_.name}, {"why", why}});
  unload(ErrorCode::not_coordinator);
  trouble_ = std::move(why);
  state_ = State::failed;
}

}  // namespace ottla
