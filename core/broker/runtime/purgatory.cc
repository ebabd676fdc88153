#include "core/broker/runtime/purgatory.h"

#include <algorithm>
#include <functional>
#include <new>
#include <utility>

#include "core/foundation/base/assert.h"

namespace ottla {
namespace {

// Precedes each parked object and records where its memory came from.
struct alignas(std::max_align_t) Origin {
  DelayedOperationPool* memory;
  size_t size;
};

// Entries for logs that no request watches are dropped only when there are more than this many.
constexpr size_t kWatchedKeptMax = 4096;
constexpr Duration kSweepInterval = Duration::from_s(5);
constexpr Duration kSweepIntervalMin = Duration::from_ms(20);

}  // namespace

DelayedOperationPool::~DelayedOperationPool() {
  for (auto& list : free_) {
    for (void* memory : list) ::operator delete(memory);
  }
}

void* DelayedOperationPool::allocate(size_t size) {
  if (size > kSizeMax) return ::operator new(size);
  auto& list = free_[(size - 1) / kStep];
  if (list.empty()) return ::operator new((size + kStep - 1) / kStep * kStep);
  void* memory = list.back();
  list.pop_back();
  return memory;
}

void DelayedOperationPool::release_to_pool(void* memory, size_t size) {
  if (size <= kSizeMax) {
    auto& list = free_[(size - 1) / kStep];
    if (list.size() < kPooledMax) {
      list.push_back(memory);
      return;
    }
  }
  ::operator delete(memory);
}

// This must not be inlined. g++ 12 would see that the memory comes from ::operator new, and warn about our operator
// delete.
[[gnu::noinline]] void* DelayedOperation::operator new(size_t size) {
  return new (::operator new(sizeof(Origin) + size)) Origin{nullptr, sizeof(Origin) + size} + 1;
}

void* DelayedOperation::operator new(size_t size, DelayedOperationPool& memory) {
  return new (memory.allocate(sizeof(Origin) + size)) Origin{&memory, sizeof(Origin) + size} + 1;
}

[[gnu::noinline]] void DelayedOperation::operator delete(void* parked) {
  Origin* origin = static_cast<Origin*>(parked) - 1;
  if (origin->memory != nullptr) {
    origin->memory->release_to_pool(origin, origin->size);
  } else {
    ::operator delete(origin);
  }
}

// --- Slots

Purgatory::~Purgatory() {
  for (Entry& entry : entries_) entry.parked.reset();
}

DelayedId Purgatory::add(std::unique_ptr<DelayedOperation> parked, Instant deadline) {
  uint32_t slot = 0;
  if (free_entries_.empty()) {
    slot = static_cast<uint32_t>(entries_.size());
    entries_.emplace_back();
  } else {
    slot = free_entries_.back();
    free_entries_.pop_back();
  }
  Entry& entry = entries_[slot];
  OTTLA_ASSERT(!entry.used);
  entry.used = true;
  entry.parked = std::move(parked);
  entry.deadline = deadline;
  entry.first_watch = kNone;
  ++count_;
  const DelayedId id(uint64_t{entry.generation} << 32 | slot);
  if (deadline != Instant::never()) {
    deadlines_.push_back({.at = deadline, .sequence = next_sequence_++, .id = id});
    std::push_heap(deadlines_.begin(), deadlines_.end(), std::greater<>());
    if (deadlines_.size() > 2 * count_ + 64) drop_stale_deadlines();
  }
  return id;
}

Purgatory::Entry* Purgatory::find(DelayedId id) {
  const uint32_t slot = slot_of(id);
  if (slot >= entries_.size()) return nullptr;
  Entry& entry = entries_[slot];
  return entry.used && entry.generation == id.value() >> 32 ? &entry : nullptr;
}

void Purgatory::free(DelayedId id) {
  Entry& entry = *find(id);
  while (entry.first_watch != kNone) {
    const uint32_t at = entry.first_watch;
    entry.first_watch = watches_[at].next_of_entry;
    unwatch(at);
  }
  if (entry.job != JobId(0)) jobs_.erase(std::exchange(entry.job, JobId(0)));
  entry.used = false;
  ++entry.generation;
  free_entries_.push_back(slot_of(id));
  --count_;
}

template <class Wake>
void Purgatory::wake_with(DelayedId id, Wake&& wake) {
  Entry* entry = find(id);
  if (entry == nullptr || entry->parked == nullptr) return;
  std::unique_ptr<DelayedOperation> parked = std::move(entry->parked);
  if (wake(*parked)) {
    free(id);
  } else {
    find(id)->parked = std::move(parked);
  }
}

void Purgatory::wake_later(DelayedId id, LogNumber log) {
  if (deferred_set_.emplace(id, log).second) paused_.emplace_back(id, log);
}

void Purgatory::wake_deferred() {
  are_paused_first_ = !are_paused_first_;
  while (!deferred_set_.empty() && budget_.has_left()) {
    auto& queue = deferred_.empty() || (are_paused_first_ && !paused_.empty()) ? paused_ : deferred_;
    const auto [id, log] = queue.front();
    deferred_set_.erase(queue.front());
    queue.pop_front();
    wake(id, DelayedOperation::Wake::advanced, log);
  }
}

void Purgatory::wake(DelayedId id, DelayedOperation::Wake why, LogNumber log) {
  if (why == DelayedOperation::Wake::advanced && !budget_.has_left()) {
    if (deferred_set_.emplace(id, log).second) deferred_.emplace_back(id, log);
    return;
  }
  wake_with(id, [&](DelayedOperation& parked) {
    const bool done = parked.wake(why, log);
    budget_.spend(1);
    OTTLA_ASSERT(done || why == DelayedOperation::Wake::advanced || why == DelayedOperation::Wake::completed, why);
    return done;
  });
}

// --- Logs

DelayedId Purgatory::park(std::unique_ptr<DelayedOperation> parked, Instant deadline, std::span<const LogNumber> logs) {
  const DelayedId id = add(std::move(parked), deadline);
  for (const LogNumber log : logs) watch(id, log);
  return id;
}

void Purgatory::watch(DelayedId id, LogNumber log) {
  uint32_t at = 0;
  if (free_watches_.empty()) {
    at = static_cast<uint32_t>(watches_.size());
    watches_.emplace_back();
  } else {
    at = free_watches_.back();
    free_watches_.pop_back();
  }
  if (by_log_.size() > kWatchedKeptMax && watched_count_ == 0) by_log_.clear();
  Entry& entry = entries_[slot_of(id)];
  Watched& watched = by_log_[log];
  if (watched.first == kNone) ++watched_count_;
  watches_[at] = {
      .log = log, .entry = slot_of(id), .next_of_entry = entry.first_watch, .before = watched.last, .after = kNone};
  entry.first_watch = at;
  (watched.last != kNone ? watches_[watched.last].after : watched.first) = at;
  watched.last = at;
}

void Purgatory::unwatch(uint32_t at) {
  const Watch& gone = watches_[at];
  Watched& watched = *by_log_.find(gone.log);
  (gone.before != kNone ? watches_[gone.before].after : watched.first) = gone.after;
  (gone.after != kNone ? watches_[gone.after].before : watched.last) = gone.before;
  if (watched.first == kNone) --watched_count_;
  free_watches_.push_back(at);
}

void Purgatory::on_log_advanced(LogNumber log) {
  const Watched* watched = by_log_.find(log);
  if (watched == nullptr || watched->first == kNone) return;
  std::vector<DelayedId> waking = std::exchange(waking_, {});
  waking.clear();
  for (uint32_t at = watched->first; at != kNone; at = watches_[at].after) {
    const uint32_t slot = watches_[at].entry;
    const DelayedId id(uint64_t{entries_[slot].generation} << 32 | slot);
    // If a request watches the log twice, its two watches are adjacent in the list.
    if (waking.empty() || waking.back() != id) waking.push_back(id);
  }
  for (const DelayedId id : waking) wake(id, DelayedOperation::Wake::advanced, log);
  waking_ = std::move(waking);
}

void Purgatory::wake_watchers() {
  for (size_t slot = 0; slot < entries_.size(); ++slot) {
    const Entry& entry = entries_[slot];
    for (uint32_t at = entry.first_watch; at != kNone; at = watches_[at].next_of_entry)
      wake_later(DelayedId(uint64_t{entry.generation} << 32 | slot), watches_[at].log);
  }
}

// --- Jobs and the controller

DelayedId Purgatory::await_job(JobId job, std::unique_ptr<DelayedOperation> parked, Instant deadline) {
  const DelayedId id = add(std::move(parked), deadline);
  jobs_[job] = id;
  find(id)->job = job;
  return id;
}

void Purgatory::job_ended(JobId id, const Job& job) {
  const DelayedId* waiting = jobs_.find(id);
  if (waiting == nullptr) return;
  const DelayedId parked = *waiting;
  jobs_.erase(id);
  wake_with(parked, [&](DelayedOperation& request) { return request.job_ended(job); });
}

DelayedId Purgatory::send_to_controller(ControllerRequest request, std::unique_ptr<DelayedOperation> parked,
                                        Instant deadline) {
  OTTLA_ASSERT(controller_ != nullptr);
  const DelayedId id = add(std::move(parked), deadline);
  controller_requests_[controller_->send(std::move(request))] = id;
  return id;
}

void Purgatory::on_response(ControllerReply reply, Offset image_end) {
  const DelayedId* waiting = controller_requests_.find(reply.id);
  if (waiting == nullptr) return;
  const DelayedId id = *waiting;
  controller_requests_.erase(reply.id);
  if (reply.response.applied_end > image_end) {
    wait_for_image_.push_back({.end = reply.response.applied_end, .id = id, .response = std::move(reply.response)});
    return;
  }
  wake_with(id, [&](DelayedOperation& parked) { return parked.on_response(reply.response); });
}

void Purgatory::image_reached(Offset image_end) {
  if (wait_for_image_.empty()) return;
  std::vector<ImageWaiter> waiting = std::exchange(wait_for_image_, {});
  for (ImageWaiter& waiter : waiting) {
    if (waiter.end > image_end) {
      wait_for_image_.push_back(std::move(waiter));
    } else {
      wake_with(waiter.id, [&](DelayedOperation& parked) { return parked.on_response(waiter.response); });
    }
  }
}

// --- Time

void Purgatory::tick(Instant now) {
  now_ = now;
  while (!deadlines_.empty() && deadlines_.front().at <= now && budget_.has_left()) {
    const DelayedId id = deadlines_.front().id;
    std::pop_heap(deadlines_.begin(), deadlines_.end(), std::greater<>());
    deadlines_.pop_back();
    wake(id, DelayedOperation::Wake::deadline);
  }
  if (now >= next_sweep_) {
    drop_abandoned();
    last_sweep_ = now;
    next_sweep_ = now + kSweepInterval;
  }
}

void Purgatory::sweep_soon() { next_sweep_ = std::max(now_, last_sweep_ + kSweepIntervalMin); }

Instant Purgatory::next_deadline() const {
  if (count_ == 0) return Instant::never();
  if (!deferred_set_.empty()) return now_;
  return deadlines_.empty() ? next_sweep_ : std::min(next_sweep_, deadlines_.front().at);
}

void Purgatory::drop_stale_deadlines() {
  std::erase_if(deadlines_, [&](const Deadline& deadline) { return !is_parked(deadline.id); });
  std::make_heap(deadlines_.begin(), deadlines_.end(), std::greater<>());
}

// Frees the requests of clients that have gone, which may have asked to wait for weeks.
void Purgatory::drop_abandoned() {
  for (size_t slot = 0; slot < entries_.size(); ++slot) {
    Entry& entry = entries_[slot];
    if (!entry.used || entry.parked == nullptr) continue;
    const DelayedId id(uint64_t{entry.generation} << 32 | slot);
    if (entry.parked->abandoned()) {
      const std::unique_ptr<DelayedOperation> gone = std::move(entry.parked);
      free(id);
    } else if (entry.parked->ends_early()) {
      // The request is woken through a deadline, so that the turn's budget applies.
      deadlines_.push_back({.at = now_, .sequence = next_sequence_++, .id = id});
      std::push_heap(deadlines_.begin(), deadlines_.end(), std::greater<>());
    }
  }
}

}  // namespace ottla
