// A delayed operation is a request that waits in the purgatory, as in Kafka. It waits for a partition to advance, for
// the controller, for a job or for a deadline. Each handler derives its own class, which holds the request and knows
// when it is complete.
//
//   purgatory.park(std::make_unique<DelayedProduce>(std::move(context), ...), deadline, logs);
//
// A parked request is woken when a log that it watches advances, when the response or the image that it waits for
// arrives, and at its deadline. It then responds or keeps waiting. A handler checks its condition and parks in the same
// turn, so it cannot miss an event in between. If the budget for requests is used up, Wake::advanced and Wake::deadline
// are delivered in a later turn.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "core/foundation/base/strong_id.h"
#include "core/foundation/io/job.h"
#include "core/replication/controller/channel.h"
#include "core/storage/log/log_host.h"

namespace ottla {

using DelayedId = StrongId<struct DelayedIdTag, uint64_t>;

// This number stands for no real log. A parked request that watches it is woken by every new metadata image, and when a
// lost node reconnects.
inline constexpr LogNumber kMetadataChangeKey{UINT64_MAX};

// Reuses the memory of parked requests, because nearly every fetch is parked.
class DelayedOperationPool {
 public:
  static constexpr size_t kStep = 64;
  // Larger objects are allocated from the heap.
  static constexpr size_t kSizeMax = 1024;
  // The pool keeps at most this many free objects per size class.
  static constexpr size_t kPooledMax = 256;

  DelayedOperationPool() = default;
  DelayedOperationPool(const DelayedOperationPool&) = delete;
  DelayedOperationPool& operator=(const DelayedOperationPool&) = delete;
  ~DelayedOperationPool();

  void* allocate(size_t size);
  void release_to_pool(void* memory, size_t size);

 private:
  std::array<std::vector<void*>, kSizeMax / kStep> free_;
};

class DelayedOperation {
 public:
  // Create an operation with std::make_unique<DelayedX>(...), or with new (purgatory.memory()) DelayedX(...) on hot
  // paths.
  static void* operator new(size_t size);
  static void* operator new(size_t size, DelayedOperationPool& memory);
  static void operator delete(void* parked);
  static void operator delete(void* parked, DelayedOperationPool&) { operator delete(parked); }

  enum class Wake : uint8_t { advanced, deadline, completed, stopping };
  virtual ~DelayedOperation() = default;
  // `log` is the log that has advanced. Returns true if the request was answered or parked anew, and this object is
  // then destroyed. For Wake::deadline and Wake::stopping the result must be true.
  virtual bool wake(Wake why, LogNumber log) = 0;
  // Returns whether the request only reads. Such a request is answered as soon as the broker begins to stop.
  [[nodiscard]] virtual bool is_read_only() const { return false; }
  // Returns whether the client is gone, in which case the operation may be destroyed without being woken.
  [[nodiscard]] virtual bool abandoned() const { return false; }
  // Returns whether this is a long poll whose client may be gone. The operation is then woken as if its deadline had
  // passed.
  [[nodiscard]] virtual bool ends_early() const { return false; }
  // Called when the controller has responded and this broker's metadata image has caught up with the response.
  virtual bool on_response(const ControllerResponse&) { return wake(Wake::completed, LogNumber(0)); }
  // Called when the job that the operation waits for has ended.
  virtual bool job_ended(const Job&) { return wake(Wake::completed, LogNumber(0)); }
};

}  // namespace ottla
