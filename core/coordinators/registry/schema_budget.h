// The work and the memory that the schemas of one request or one batch may take. One thread at a time uses it.
//
// A function that exhausts its budget returns early, and its result means nothing. So the budget's owner asks
// exceeded() first. Cancellation looks like the end of the steps.
#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/json/json.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits.h"
#include "core/replication/state_machine/owned_size.h"

namespace ottla {

class SchemaBudget {
 public:
  SchemaBudget() = default;  // without limits, for clients
  explicit SchemaBudget(size_t size_max, size_t steps = limits::kSchemaStepsMax)
      : steps_left_(steps), steps_at_once_max_(limits::kSchemaStepsAtOnceMax), size_max_(size_max) {}

  // The flag of the job that uses the budget from now on, or null.
  void watch(const std::atomic<bool>* is_cancelled) { is_cancelled_ = is_cancelled; }
  // job_work or job_memory. From then on all functions that charge something return false.
  [[nodiscard]] std::optional<Limit> exceeded() const { return exceeded_; }
  // For messages: "more work than a job may do".
  [[nodiscard]] std::string excess() const;

  // --- Work. A step takes some tens of nanoseconds.
  bool spend(size_t steps) {
    if (steps > steps_left_) return exceed(Limit::job_work);
    if (is_cancelled_ != nullptr && is_cancelled_->load(std::memory_order_relaxed)) return exceed(Limit::job_work);
    steps_left_ -= steps;
    return !exceeded_;
  }
  [[nodiscard]] size_t steps_left() const { return steps_left_; }
  // Before a call that cannot be cancelled.
  bool spend_at_once(size_t steps) { return steps <= steps_at_once_max_ ? spend(steps) : exceed(Limit::job_work); }
  // A payload was refused because it takes too many steps for its size. The budget is not exceeded by that.
  void note_costly_payload() { has_costly_payload_ = true; }
  [[nodiscard]] bool has_costly_payload() const { return has_costly_payload_; }

  // --- Memory. A parsed schema keeps memory, and a function borrows it. Both spend the steps to fill it.
  bool keep(size_t size);
  bool borrow(size_t size);
  // As keep(), for memory that may be filled later.
  void reserve(size_t size) { kept_size_ += size; }
  // For memory that is freed before the next charge.
  bool has_room(size_t size);
  [[nodiscard]] size_t kept_size() const { return kept_size_; }
  // Says that only this much is in use now.
  void reset_memory(size_t kept_size);
  // The owner has freed memory, and tries again.
  void retry() { exceeded_.reset(); }

  // parse_json() within the memory that is left. The caller charges the result if it needs more memory.
  Result<JsonValue, std::string> read_json(std::string_view text, JsonOptions options = {});

 private:
  bool exceed(Limit limit) {
    if (!exceeded_) exceeded_ = limit;
    return false;
  }

  size_t steps_left_ = SIZE_MAX;
  size_t steps_at_once_max_ = SIZE_MAX;
  size_t size_max_ = SIZE_MAX;
  size_t kept_size_ = 0;
  size_t borrowed_size_ = 0;
  const std::atomic<bool>* is_cancelled_ = nullptr;
  std::optional<Limit> exceeded_;
  bool has_costly_payload_ = false;
};

// What a value holds beyond its sizeof, with the allocator's overhead.
inline constexpr size_t kMapEntrySize = 80;  // with a small key and a small value
size_t heap_size(const std::string& text);
size_t heap_size(const JsonValue& json);
// Of the elements it includes only what strings and JSON values hold.
template <class T>
size_t heap_size(const std::vector<T>& items) {
  // NOLINTNEXTLINE(bugprone-sizeof-expression): the elements may be pointers
  size_t size = items.capacity() == 0 ? 0 : items.capacity() * sizeof(T) + kAllocationOverhead;
  if constexpr (std::is_same_v<T, std::string> || std::is_same_v<T, JsonValue>) {
    for (const T& item : items) size += heap_size(item);
  }
  return size;
}

}  // namespace ottla
