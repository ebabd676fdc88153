#include "core/broker/shares/share_partition_leader.h"

#include <algorithm>
#include <functional>

#include "core/broker/partitions/internal_producer.h"
#include "core/broker/partitions/partition_access.h"
#include "core/broker/runtime/metrics.h"
#include "core/broker/shares/share_state_router.h"
#include "core/coordinators/share/truncation.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/shares.h"
#include "core/protocol/record/batch_view.h"
#include "core/storage/log/read/offset_for_time.h"

namespace ottla {
namespace {

// A failed load is retried after this pause.
constexpr Duration kShareLoadPause = Duration::from_ms(100);
constexpr Duration kShareStateWaitMax = Duration::from_s(3);
constexpr Duration kDeadLetterPause = Duration::from_s(1);
// A leader learns that the group was reset or deleted only when a save is refused. So even an idle leader saves at this
// interval.
constexpr Duration kTokenCheckInterval = Duration::from_s(60);

template <class AwaitedJob>
class ShareJobWait final : public DelayedOperation {
 public:
  explicit ShareJobWait(std::function<void(const AwaitedJob&)> ended) : ended_(std::move(ended)) {}
  // The wait for the job has no deadline, so wake() is called only when the broker stops.
  bool wake(Wake, LogNumber) override { return true; }
  bool job_ended(const Job& job) override {
    ended_(finished<AwaitedJob>(job));
    return true;
  }

  JobQueue::Handle handle;

 private:
  std::function<void(const AwaitedJob&)> ended_;
};

// A leader that lacked the last records has written others at their offsets, and those may be only in the bucket by now.
// So the snapshot goes back, block by block, while its last offset has a later epoch than the snapshot.
remote::RemoteRead::Outcome rewind_to_remote_divergence(remote::Reader& reader, const Replica& replica,
                                                        ShareSnapshot& snapshot) {
  using Outcome = remote::RemoteRead::Outcome;
  const LeaderEpoch epoch = snapshot.leader_epoch;
  if (epoch == kNoLeaderEpoch || replica.remote() == nullptr || replica.remote()->root.all.last_epoch <= epoch)
    return Outcome::found;
  for (Offset end; (end = std::min(snapshot.next, replica.local_start())) > replica.log_start();) {
    const remote::RemoteRead read = reader.read(remote_source(replica), {.offset = end - 1, .end = end, .size_max = 1});
    if (read.outcome != Outcome::found) return read.outcome;
    if (read.block == nullptr || BatchView::first_of(read.block->batches)->leader_epoch() <= epoch) break;
    snapshot.next = read.block->start;
  }
  return Outcome::found;
}

}  // namespace

SharePartitionLeader::SharePartitionLeader(ShareContext& context, SharePartitionKey key)
    : context_(context),
      key_(std::move(key)),
      reasons_(context.dead_reasons_size),
      dead_letter_reader_(context.cold_reads, context.remote_reader),
      log_entry_(context.by_log.emplace(LogNumber(0), this)),
      timer_(context.timers.end()) {}

SharePartitionLeader::~SharePartitionLeader() {
  context_.by_log.erase(log_entry_);
  if (timer_ != context_.timers.end()) context_.timers.erase(timer_);
}

template <class Callback>
auto SharePartitionLeader::guarded(Callback callback) {
  return [this, current = std::weak_ptr(generation_), run = std::move(callback)](auto&& result) {
    if (current.expired()) return;
    request_poll();
    run(std::forward<decltype(result)>(result));
  };
}

template <class Callback>
auto SharePartitionLeader::counted(Callback callback) {
  ++context_.dead_letter_write_count;
  return [&context = context_, run = guarded(std::move(callback))](const auto& result) {
    --context.dead_letter_write_count;
    run(result);
  };
}

// --- Sessions and requests

void SharePartitionLeader::unpin() {
  if (--pin_count_ == 0) request_poll();
}

// A session that begins to fetch the partition triggers a save of its state. The coordinator refuses that save if the
// group was reset while it had no members.
void SharePartitionLeader::subscribe(const ShareWaitSlot& slot) {
  slots_.push_back(&slot);
  if (SharePartition* loaded = change()) loaded->request_save();
}

SharePartition* SharePartitionLeader::change() {
  request_poll();
  (void)refresh();
  return state_.has_value() ? &*state_ : nullptr;
}

Result<Acquisition, ErrorCode> SharePartitionLeader::acquire(ShareFetchLimits& limits, TurnBudget& budget) {
  OTTLA_TRY(Replica* const replica, refresh());
  is_busy_ = !state_.has_value() || !replica->ready();
  if (!state_.has_value()) {
    const ErrorCode error = std::exchange(load_error_, ErrorCode::none);
    if (error != ErrorCode::none && now() < next_load_) return Failure(error);
    load();
  }
  if (is_busy_ || !has_available(*replica)) return Acquisition();
  const std::optional<Offset> first = state_->first_available();
  auto found = acquirer_->acquire(*replica, readable_end(*replica), limits, budget);
  if (state_->first_available() != first) request_poll();
  is_busy_ = !limits.demand.has_records && has_available(*replica);
  if (found.ok()) return std::move(*found);
  if (found.error() == ReadStop::cold) return Acquisition();
  return Failure(ErrorCode::kafka_storage_error);
}

void SharePartitionLeader::await_save(SaveSequence save, std::shared_ptr<ShareWaiter> waiter) {
  save_waits_.push_back({generation(), save, std::move(waiter)});
  request_poll();
}

void SharePartitionLeader::await_state(std::shared_ptr<ShareWaiter> waiter) {
  state_waits_.push_back({now() + kShareStateWaitMax, std::move(waiter)});
  request_poll();
}

Result<SharePartition::Revival, SharePartition::Refusal> SharePartitionLeader::revive(std::span<const Offset> offsets) {
  using Refusal = SharePartition::Refusal;
  const auto replica = refresh();
  if (!replica.ok()) return Failure(Refusal{replica.error()});
  if (!state_.has_value() && has_load_failed() && load_error_ == ErrorCode::unknown_topic_or_partition)
    return Failure(Refusal{ErrorCode::group_id_not_found, "No share group of this name reads the partition."});
  if (!state_.has_value() || !replica.value()->ready())
    return Failure(Refusal{ErrorCode::leader_not_available, "The leader has not loaded the group's state yet."});
  const Replica& log = **replica;
  if (std::ranges::any_of(offsets, [&](Offset offset) { return offset < log.log_start() || offset >= log.log_end(); }))
    return Failure(Refusal{ErrorCode::offset_out_of_range, "The log does not have one of the offsets."});
  context_.budget.spend(1 + static_cast<int64_t>(offsets.size() * (1 + state_->ranges().size() / 1024) / 64));
  const SharePartition::Revival revival = state_->revive(offsets, next_dead_letters_ == Instant::never());
  reasons_.prune(*state_);
  return revival;
}

// --- The replica

// Brings the state up to date with the image, the settings and the log's start.
Result<Replica*, ErrorCode> SharePartitionLeader::refresh() {
  const TopicImage* topic = context_.has_stopped ? nullptr : context_.broker.image->find_topic(key_.topic);
  const PartitionAccess access = context_.partitions.access_leader(topic, key_.partition);
  const LeaderEpoch epoch = access.replica != nullptr ? access.replica->leader_epoch() : kNoLeaderEpoch;
  if (epoch != leader_epoch_ || access.number != log_entry_->first) {
    drop();
    leader_epoch_ = epoch;
    context_.by_log.erase(std::exchange(log_entry_, context_.by_log.emplace(access.number, this)));
  }
  if (access.replica == nullptr) return Failure(access.error);
  const bool read_committed = settings_.reads_committed;
  if (settings_.refresh(context_, key_.group) && state_.has_value()) {
    state_->set_rules(settings_.rules);
    if (settings_.reads_committed != read_committed) acquirer_.emplace(context_, *state_, settings_.reads_committed);
  }
  if (access.replica->ready()) {
    if (loaded_.has_value() && !is_loading_) install(*access.replica);
    if (state_.has_value()) skip_deleted(*access.replica);
  }
  return access.replica;
}

void SharePartitionLeader::drop() {
  generation_ = std::make_shared<uint64_t>(generation() + 1);
  must_reload_ |= state_.has_value() && settings_.rules.has_dead_letters && !state_->is_idle();
  acquirer_.reset();
  state_.reset();
  reasons_.clear();
  loaded_.reset();
  remote_search_.reset();
  is_loading_ = false;
  load_error_ = ErrorCode::none;
  next_load_ = next_dead_letters_ = now();
  request_poll();
}

void SharePartitionLeader::skip_deleted(const Replica& replica) {
  const int64_t count = state_->skip({state_->start(), replica.log_start()}, ShareOutcome::deleted);
  if (count == 0) return;
  request_poll();
  if (!context_.warnings.try_acquire(now())) return;
  context_.broker.sink->warn("records were deleted before a share group had finished them",
                             {{"group", key_.group}, {"partition", replica.partition().text()}, {"count", count}});
}

Offset SharePartitionLeader::readable_end(const Replica& replica) const {
  return replica.readable_end(settings_.reads_committed ? Isolation::committed : Isolation::uncommitted);
}

bool SharePartitionLeader::has_available(const Replica& replica) const {
  const std::optional<Offset> first = state_->first_available();
  return first.has_value() && replica.ready() && *first < readable_end(replica);
}

// --- Loading

void SharePartitionLeader::load() {
  if (is_loading_ || loaded_.has_value()) return;
  if (now() < next_load_) return poll_at(next_load_);
  is_loading_ = true;
  const auto on_loaded = [this](LoadedShareState result) {
    is_loading_ = false;
    if (result.error != ErrorCode::none) return on_load_failed(result.error);
    token_ = result.token;
    loaded_ = std::move(result.snapshot);
  };
  context_.router.load(key_, leader_epoch_, guarded(on_loaded));
}

// Clients do not expect coordinator errors in a ShareFetch response. After such an error the fetch keeps waiting, and
// the load is retried.
void SharePartitionLeader::on_load_failed(ErrorCode error) {
  constexpr Duration kPauseAfterDamage = Duration::from_s(10);
  next_load_ = now() + (error == ErrorCode::corrupt_message ? kPauseAfterDamage : kShareLoadPause);
  if (error == ErrorCode::unknown_topic_or_partition || error == ErrorCode::fenced_leader_epoch) {
    load_error_ = error == ErrorCode::fenced_leader_epoch ? ErrorCode::not_leader_or_follower : error;
    must_reload_ = false;
  } else if (context_.warnings.try_acquire(now())) {
    context_.broker.sink->warn("cannot load the state of a share group, so its consumers wait",
                               {{"group", key_.group}, {"error", error_name(error)}});
  }
}

void SharePartitionLeader::end_state_waits(bool is_leader) {
  if (state_waits_.empty()) return;
  const bool is_decided = !is_leader || state_.has_value() || has_load_failed();
  if (!is_decided) load();
  while (!state_waits_.empty() && (is_decided || state_waits_.front().deadline <= now())) {
    const std::shared_ptr<ShareWaiter> waiter = std::move(state_waits_.front().waiter);
    state_waits_.erase(state_waits_.begin());
    waiter->on_available(*this);
  }
  if (!state_waits_.empty()) poll_at(state_waits_.front().deadline);
}

void SharePartitionLeader::install(Replica& replica) {
  if (loaded_->next == ShareSnapshot::kUnsettled) settle_start(replica);
  if (!loaded_.has_value() || loaded_->next == ShareSnapshot::kUnsettled) return;
  const auto rewound = rewind_to_remote_divergence(context_.remote_reader, replica, *loaded_);
  if (rewound == remote::RemoteRead::Outcome::failed) poll_at(now() + kShareLoadPause);
  if (rewound != remote::RemoteRead::Outcome::found) return;
  const Log& log = replica.log();
  // The local log does not know the epochs below its start. Without this bound, the history would be delivered again.
  const Offset epoch_end = std::max(divergence_offset(*loaded_, log.epochs()), replica.local_start());
  state_.emplace(*loaded_, leader_epoch_, SharePartition::LogBounds{replica.log_start(), log.log_end(), epoch_end},
                 settings_.rules);
  acquirer_.emplace(context_, *state_, settings_.reads_committed);
  loaded_.reset();
  must_reload_ = false;
  context_.metrics.share_partition_loaded();
  next_token_check_ = now() + kTokenCheckInterval;
  request_poll();
}

// Chooses the start offset according to share.auto.offset.reset. For by_duration, it starts a job that searches the
// log.
void SharePartitionLeader::settle_start(Replica& replica) {
  if (!replica.is_high_watermark_current()) return;
  const Offset end = replica.high_watermark();
  if (!settings_.start_age.has_value()) {
    loaded_->next = settings_.starts_at_earliest ? replica.log_start() : end;
    return;
  }
  const int64_t since_ms = std::max<int64_t>(context_.broker.wall.ms() - settings_.start_age->ms(), 0);
  const auto settle = [this, end](bool has_failed, RecordSearch::Failed why,
                                  const std::optional<RecordSearch::Found>& found) {
    loaded_->next = found.has_value() ? found->offset : end;
    if (!has_failed) return;
    if (why == RecordSearch::Failed::exceeds_memory)
      report_limit(*context_.broker.sink, Limit::job_memory, key_.group, context_.broker.memory.of_one_job());
    loaded_.reset();
    load_error_ = ErrorCode::kafka_storage_error;
    next_load_ = now() + kShareLoadPause;
  };
  if (!remote_search_.has_value()) remote_search_.emplace(Timestamp::from_ms(since_ms), Offset(INT64_MAX));
  if (!remote_search_->advance(context_.remote_reader, replica)) return;
  const RemoteSearch remote = *std::exchange(remote_search_, std::nullopt);
  if (remote.is_final()) return settle(remote.has_failed(), remote.record_failure(), remote.result(std::nullopt));
  const auto job = replica.log().reader.start_offset_for_time(Timestamp::from_ms(since_ms), end);
  if (!job.ok()) return poll_at(now() + kShareLoadPause);
  is_loading_ = true;
  const auto on_found = [this, settle](const OffsetForTime& search) {
    is_loading_ = false;
    settle(search.has_failed(), search.search().failed(), search.found());
  };
  context_.purgatory.await_job(*job, std::make_unique<ShareJobWait<OffsetForTime>>(guarded(on_found)),
                               Instant::never());
}

// --- Polling

void SharePartitionLeader::request_poll() {
  if (!std::exchange(is_due_, true)) context_.due.push_back(this);
}

// A timer is never postponed, because a poll that comes too early is cheaper than moving the timer.
void SharePartitionLeader::poll_at(Instant at) {
  if (timer_ != context_.timers.end()) {
    if (timer_->first <= at) return;
    context_.timers.erase(timer_);
  }
  timer_ = context_.timers.emplace(at, this);
}

void SharePartitionLeader::on_timer() {
  context_.timers.erase(std::exchange(timer_, context_.timers.end()));
  request_poll();
}

// Fetches are woken before the save begins, so that the save covers the records that they acquire.
void SharePartitionLeader::poll() {
  is_due_ = false;
  if (state_.has_value()) state_->expire(now());
  const auto replica = refresh();
  must_reload_ &= replica.ok();
  if (must_reload_) load();
  end_state_waits(replica.ok());
  end_save_waits();
  const bool was_busy = is_busy_;
  while ((was_busy || !state_.has_value() || has_available(**replica)) && wake_oldest_fetch()) {
    if (context_.budget.has_left()) continue;
    request_poll();
    break;
  }
  if (!state_.has_value() || !replica.value()->ready()) return;
  prepare_dead_letters(**replica);
  save(replica.value()->log());
  poll_at(std::min(state_->next_deadline(), next_token_check_));
  report_dropped(**replica);
  std::ranges::transform(context_.outcomes, state_->take_counts(), context_.outcomes.begin(), std::plus());
  context_.budget.spend(static_cast<int64_t>(state_->ranges().size() / 64));
}

// Wakes the fetch that has waited longest. Returns true if that fetch has stopped waiting, in which case the next one
// may get records too.
bool SharePartitionLeader::wake_oldest_fetch() {
  const ShareWaitSlot* oldest = nullptr;
  for (const ShareWaitSlot* slot : slots_) {
    if (slot->fetch != nullptr && (oldest == nullptr || slot->number < oldest->number)) oldest = slot;
  }
  if (oldest == nullptr) return false;
  context_.budget.spend(1 + static_cast<int64_t>(slots_.size() / 256));
  oldest->fetch->on_available(*this);
  return oldest->fetch == nullptr;
}

bool SharePartitionLeader::is_unused() const {
  return pin_count_ == 0 && !is_due_ && (state_.has_value() ? state_->is_idle() : !is_loading_ && !must_reload_);
}

// --- Saving

void SharePartitionLeader::end_save_waits() {
  size_t count = 0;
  for (; count < save_waits_.size(); ++count) {
    const SaveWait& wait = save_waits_[count];
    const bool is_dropped = wait.generation != generation();
    if (!is_dropped && !state_->is_committed(wait.save)) break;
    wait.waiter->on_save_ended(*this, !is_dropped);
  }
  save_waits_.erase(save_waits_.begin(), save_waits_.begin() + static_cast<ptrdiff_t>(count));
}

// Each byte of a snapshot delays the next save by a microsecond, which limits how fast the coordinator's log grows. A
// short burst is not delayed, because a host's timer cannot wait for just a few microseconds.
void SharePartitionLeader::save(const Log& log) {
  constexpr Duration kBurst = Duration::from_ms(10);
  if (now() >= next_token_check_) {
    state_->request_save();
    next_token_check_ = Instant::never();
  }
  if (!state_->needs_save()) return;
  if (now() < next_save_) return poll_at(next_save_);
  const auto on_saved = [this](ErrorCode error) {
    if (error == ErrorCode::none) return state_->save_committed();
    ++context_.failed_save_count;
    context_.broker.sink->debug("dropped a share-partition", {{"group", key_.group}, {"error", error_name(error)}});
    drop();
  };
  const SaveSequence sequence = state_->begin_save();
  ShareSnapshot snapshot = state_->snapshot();
  snapshot.epochs = epochs_below(snapshot.next, log.epochs());
  const size_t size = context_.router.save(key_, token_, sequence, snapshot, guarded(on_saved));
  next_save_ = std::max(next_save_, now() - kBurst) + Duration::from_us(static_cast<int64_t>(size));
  next_token_check_ = now() + kTokenCheckInterval;
}

// --- Dead letters

void SharePartitionLeader::prepare_dead_letters(Replica& replica) {
  constexpr Duration kWaitForOthers = Duration::from_ms(20);
  if (now() < next_dead_letters_) return poll_at(next_dead_letters_);
  reasons_.prune(*state_);
  const std::vector<UnfinishedRange> due = state_->due_dead_letters();
  if (due.empty()) return (void)state_->set_dead_letter_problem("");
  if (context_.dead_letter_write_count >= limits::kDeadLetterWritesMax) return poll_at(now() + kWaitForOthers);
  auto job = DeadLetterJob::prepare(
      context_, {key_.group, key_.topic, settings_, replica, dead_letter_reader_, *state_, reasons_}, due);
  if (!job.ok()) return report_dead_letter_problem(job.error());
  if (*job == nullptr) return;
  const DeadLetterJob::Input& input = job.value()->input();
  context_.budget.spend(8 + static_cast<int64_t>(input.stored.size() / 4096));
  // The larger the source batches are, the fewer dead-letter writes may be in flight, which limits their memory.
  if (input.stored.size() * context_.dead_letter_write_count > input.source_size_max)
    return poll_at(now() + kWaitForOthers);
  next_dead_letters_ = Instant::never();
  auto wait = std::make_unique<ShareJobWait<DeadLetterJob>>(
      counted([this](const DeadLetterJob& letters) { send_dead_letters(letters); }));
  // The dead-letter jobs of all groups are scheduled as if they belonged to one user.
  wait->handle = context_.jobs.start_for("dead letters", std::move(*job));
  const JobId id = wait->handle.id();
  context_.purgatory.await_job(id, std::move(wait), Instant::never());
}

void SharePartitionLeader::send_dead_letters(const DeadLetterJob& letters) {
  if (letters.is_source_too_large())
    report_limit(*context_.broker.sink, Limit::job_memory, key_.group, letters.input().source_size_max);
  if (letters.offsets().empty()) return report_dead_letter_problem(letters.problem(settings_.dead_letter_topic));
  auto on_written = counted([this, offsets = letters.offsets()](ErrorCode error) {
    if (error != ErrorCode::none) {
      return report_dead_letter_problem("the topic " + settings_.dead_letter_topic +
                                        " cannot be written: " + std::string(error_name(error)));
    }
    state_->dead_letters_committed(offsets);
    state_->set_dead_letter_problem("");
    next_dead_letters_ = now();
  });
  context_.producer.produce(letters.input().topic, letters.input().partition, letters.batch(), std::move(on_written));
}

void SharePartitionLeader::report_dead_letter_problem(const std::string& problem) {
  next_dead_letters_ = now() + kDeadLetterPause;
  poll_at(next_dead_letters_);
  if (!state_->set_dead_letter_problem(problem) || !context_.warnings.try_acquire(now())) return;
  context_.broker.sink->warn("dead letters cannot be written, so their records stay unfinished",
                             {{"group", key_.group}, {"reason", problem}});
}

void SharePartitionLeader::report_dropped(const Replica& replica) {
  const SharePartition::Dropped dropped = state_->dropped();
  if (dropped.count == 0 || !context_.warnings.try_acquire(now())) return;
  context_.broker.sink->warn("a share group gave up on records, and has no dead-letter topic",
                             {{"group", key_.group},
                              {"partition", replica.partition().text()},
                              {"count", dropped.count},
                              {"last_offset", dropped.last.value()}});
}

}  // namespace ottla
