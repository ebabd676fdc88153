#include "core/broker/registry/registry_view.h"

#include <algorithm>
#include <utility>

#include "core/broker/registry/registry_times.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/record/record_iterator.h"

namespace ottla {

struct RegistryView::Contents {
  Contents(registry::Environment& environment, LeaderEpoch leader_epoch)
      : state(timeline, environment), epoch(leader_epoch) {
    // A view gets only committed records, so its state needs no history for rollbacks.
    timeline.commit(Offset(INT64_MAX));
  }

  // Replays the batch, and returns false if it is damaged.
  bool replay(const BatchView& batch) {
    RecordIterator records(batch, scratch);
    RecordView record;
    while (!batch.attributes().control()) {
      const auto more = records.next(record);
      if (!more.ok()) return false;
      if (!*more) break;
      // Records of an unknown kind are ignored here, because the leader's coordinator already warns about them.
      if (record.offset() >= position && record.has_key()) (void)state.replay(*record.key(), record.value());
    }
    position = batch.next_offset();
    return true;
  }

  Timeline timeline;
  registry::State state;
  // The epoch is kNoLeaderEpoch if nothing has been fetched.
  const LeaderEpoch epoch;
  Offset position{0};
  Offset removed_tombstones_end{0};
  DecompressionScratch scratch;
};

RegistryView::RegistryView(const BrokerState& broker, registry::Environment& environment, RegistryRouter& router,
                           int64_t turn_work_max)
    : broker_(broker), environment_(environment), router_(router), budget_(turn_work_max) {}

RegistryView::~RegistryView() = default;

registry::State& RegistryView::state() {
  if (contents_ == nullptr) contents_ = std::make_unique<Contents>(environment_, kNoLeaderEpoch);
  return contents_->state;
}

const registry::State* RegistryView::loaded_state() const { return load_count_ == 0 ? nullptr : &contents_->state; }

size_t RegistryView::memory_size() const {
  const auto size_of = [](const auto& contents) {
    return contents == nullptr ? 0 : contents->state.counts().memory_size;
  };
  return size_of(contents_) + size_of(loading_);
}

Offset RegistryView::position() const { return contents_ == nullptr ? Offset(0) : contents_->position; }

// A waiter needs a new fetch, because the leader may have answered the one in flight before the caller's write.
void RegistryView::catch_up(std::function<void(bool)> callback) {
  waiters_.push_back({attempt_count_ + 1, broker_.now, std::move(callback)});
}

void RegistryView::refresh_if_old() { continues_ |= broker_.now >= next_refresh_; }

void RegistryView::on_leader_changed() {
  if (attempt_.has_value()) end_attempt();
  next_attempt_ = broker_.now;
}

// --- Turns

bool RegistryView::is_wanted() const {
  return is_ready_ && !is_stopped_ &&
         (continues_ || (!waiters_.empty() && waiters_.back().attempt > completed_attempt_));
}

Instant RegistryView::deadline_of(const Waiter& waiter) const {
  if (is_stopped_ || waiter.attempt <= completed_attempt_) return waiter.since;
  const Instant latest = waiter.since + kRegistryRequestTimeout;
  if (!failing_since_.has_value()) return latest;
  return std::min(latest, std::max(waiter.since, *failing_since_) + kRegistryStaleAfter);
}

Instant RegistryView::next_deadline() const {
  const Instant next = waiters_.empty() ? Instant::never() : deadline_of(waiters_.front());
  if (attempt_.has_value()) return std::min(next, attempt_->records.has_value() ? broker_.now : attempt_->deadline);
  return is_wanted() ? std::min(next, next_attempt_) : next;
}

bool RegistryView::turn(bool is_ready) {
  is_ready_ = is_ready;
  bool moved = false;
  if (attempt_.has_value() && attempt_->records.has_value()) replay_records();
  if (attempt_.has_value() && !attempt_->records.has_value() && attempt_->deadline <= broker_.now) fail_attempt();
  while (!waiters_.empty() && deadline_of(waiters_.front()) <= broker_.now && (is_stopped_ || budget_.has_left())) {
    const Waiter waiter = std::move(waiters_.front());
    waiters_.pop_front();
    waiter.callback(waiter.attempt <= completed_attempt_);
    moved = true;
  }
  if (attempt_.has_value()) return moved;
  if (!is_wanted()) {
    // Nobody needs the view now, so a partial load is discarded. Compaction might remove tombstones for its records
    // before it resumed. A failure to reach the leader is forgotten too, because a leader may be back by then.
    loading_.reset();
    failing_since_.reset();
    return moved;
  }
  if (broker_.now < next_attempt_) return moved;
  begin_attempt();
  return true;
}

// --- Attempts

void RegistryView::begin_attempt() {
  const uint64_t number = ++attempt_count_;
  attempt_ = Attempt{.deadline = broker_.now + kRegistryFetchTimeout};
  next_refresh_ = broker_.now + kRegistryRefreshInterval;
  continues_ = false;
  const PartitionImage* partition = router_.partition();
  if (partition == nullptr) {
    // The controller has to confirm that the topic does not exist, because this node's image may lag while another node
    // has already acknowledged a write.
    return router_.confirm_topic(kRegistryFetchTimeout, [this, number](bool is_confirmed) {
      // If the topic has appeared meanwhile, on_leader_changed() has ended the attempt.
      if (attempt_.has_value() && number == attempt_count_) is_confirmed ? complete_attempt() : fail_attempt();
    });
  }
  (void)state();
  if (fetching().epoch != partition->leader_epoch) begin_load(partition->leader_epoch);
  attempt_->request_id =
      router_.send(RegistryFetch{fetching().position, fetching().removed_tombstones_end}, kRegistryFetchTimeout,
                   [this](RegistryResponse response) { on_response(std::move(response)); });
  if (attempt_->request_id == 0) fail_attempt();
}

void RegistryView::begin_load(LeaderEpoch epoch) { loading_ = std::make_unique<Contents>(environment_, epoch); }

void RegistryView::on_response(RegistryResponse response) {
  if (response.error == ErrorCode::offset_out_of_range) {
    begin_load(fetching().epoch);
    return end_attempt();
  }
  auto* records = std::get_if<RegistryRecords>(&response.what);
  if (response.error != ErrorCode::none || records == nullptr) return fail_attempt();
  failing_since_.reset();
  fetching().removed_tombstones_end = records->removed_tombstones_end;
  // An empty response means that compaction has removed any remaining records below the high watermark.
  if (records->batches.empty()) fetching().position = records->committed_end;
  attempt_->records = std::move(*records);
}

// A batch holds one or more whole operations, so the state is consistent between any two batches.
void RegistryView::replay_records() {
  // Replaying this many bytes costs one unit of the turn budget.
  constexpr size_t kReplayedPerUnit = 64;
  Contents& contents = fetching();
  Bytes& batches = attempt_->records->batches;
  while (!batches.empty()) {
    if (!budget_.has_left()) return;
    if (loading_ == nullptr) ++generation_;
    const auto batch = BatchView::first_of(batches.view());
    if (!batch.ok() || !contents.replay(*batch)) {
      broker_.sink->error("a batch of the schema registry is damaged",
                          {{"log", kSchemasTopic}, {"offset", contents.position.value()}});
      fail_attempt();
      next_attempt_ = broker_.now + kRegistryStaleAfter;
      return;
    }
    budget_.spend(1 + static_cast<int64_t>(batch->size() / kReplayedPerUnit));
    batches = batches.slice(batch->size(), batches.size() - batch->size());
  }
  if (contents.position < attempt_->records->committed_end) return end_attempt();
  if (loading_ != nullptr) {
    contents_ = std::move(loading_);
    ++generation_;
    ++load_count_;
  }
  complete_attempt();
}

// Ends the current attempt so that the next one starts immediately.
void RegistryView::end_attempt() {
  router_.cancel(attempt_->request_id);
  attempt_.reset();
  continues_ = true;
}

void RegistryView::complete_attempt() {
  attempt_.reset();
  completed_attempt_ = attempt_count_;
  failing_since_.reset();
}

void RegistryView::fail_attempt() {
  end_attempt();
  continues_ = false;
  failing_since_ = failing_since_.value_or(broker_.now);
  next_attempt_ = broker_.now + kRegistryRetryDelay;
}

}  // namespace ottla
