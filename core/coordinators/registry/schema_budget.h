// Limits the work and the memory that the schemas of one request or one batch may take. Only one thread at a time may
// use a budget.
//
// A function that exhausts its budget returns early with a meaningless result. So the budget's owner must check
// exceeded() first. A cancelled job looks as if it had run out of steps.
#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/json/json.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/schema_budget.h"
#include "core/replication/state_machine/owned_size.h"

namespace ottla {

class SchemaBudget {
 public:
  // A default budget has no limits. Clients use it.
  SchemaBudget() = default;
  explicit SchemaBudget(size_t size_max, size_t steps = limits::kSchemaStepsMax)
      : steps_left_(steps), steps_at_once_max_(limits::kSchemaStepsAtOnceMax), size_max_(size_max) {}

  // Sets the cancellation flag of the job that uses the budget from now on. The pointer may be null.
  void watch(const std::atomic<bool>* is_cancelled) { is_cancelled_ = is_cancelled; }
  // Returns the limit that was exceeded, which is job_work or job_memory. After that, every function that charges the
  // budget returns false.
  [[nodiscard]] std::optional<Limit> exceeded() const { return exceeded_; }
  // Describes the exceeded limit for an error message, such as "more work than a job may do".
  [[nodiscard]] std::string excess() const;

  // --- Work. A step takes some tens of nanoseconds.
  bool spend(size_t steps) {
    if (steps > steps_left_) return exceed(Limit::job_work);
    if (is_cancelled_ != nullptr && is_cancelled_->load(std::memory_order_relaxed)) return exceed(Limit::job_work);
    steps_left_ -= steps;
    return !exceeded_;
  }
  [[nodiscard]] size_t steps_left() const { return steps_left_; }
  // Charges the work of a computation that cannot be cancelled midway. Such a computation has a lower limit on its
  // steps.
  bool spend_at_once(size_t steps) { return steps <= steps_at_once_max_ ? spend(steps) : exceed(Limit::job_work); }
  // Notes that a record was refused because its validation takes too much work for its size. The budget itself does not
  // count as exceeded.
  void note_costly_payload() { has_costly_payload_ = true; }
  [[nodiscard]] bool has_costly_payload() const { return has_costly_payload_; }

  // --- Memory. A parsed schema keeps memory, and a function borrows it. Both also spend steps for filling that memory.
  bool keep(size_t size);
  bool borrow(size_t size);
  // Charges memory to the budget like keep(), but charges no work, because the memory may only be filled later.
  void reserve(size_t size) { kept_size_ += size; }
  // Checks that a temporary allocation fits into the memory budget. It must be freed before more memory is charged.
  bool has_room(size_t size);
  [[nodiscard]] size_t kept_size() const { return kept_size_; }
  // Sets the charged memory to `kept_size`, and drops the temporary charges of borrow().
  void reset_memory(size_t kept_size);
  // Clears exceeded(), so that the budget's owner can try again after it has freed memory.
  void retry() { exceeded_.reset(); }

  // Calls parse_json() within the memory that is left. The result is not charged, so the caller must charge it before
  // it takes more memory.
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

// A map entry with a small key and a small value takes about this much memory.
inline constexpr size_t kMapEntrySize = 80;
size_t heap_size(const std::string& text);
size_t heap_size(const JsonValue& json);
// Returns the size of a vector's buffer. The heap memory of its elements counts only if they are strings or JSON
// values.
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
