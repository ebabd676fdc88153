// The faults of a cluster: those that last, and a history of all. Any thread may use it.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/base/json_writer.h"
#include "core/foundation/base/time.h"

namespace ottla::faults {

class Context;
using FaultId = int64_t;  // they rise from 1 on
using Hits = std::shared_ptr<std::atomic<uint64_t>>;

struct Fault {
  std::string description;  // one line, which also says what it matches: "node 2 has a full disk"
  // Ends a lasting fault. It is called once, on the thread of an operation, and must work while no node runs. It is
  // null for the faults of node_faults.h.
  std::function<void(Context&)> undo = nullptr;
  Hits hits = nullptr;                // null: it has nothing to count
  std::string key{};                  // of a fault that can last only once at a time: "full disk 2"
  bool affects_only_clients = false;  // replicas get in sync while it lasts

  // The registry sets these.
  FaultId id = 0;
  Timestamp time{};
  bool is_active = false;
};
void write(const Fault& fault, JsonWriter& json);

class Registry {
 public:
  // Adds a lasting fault. Throws an Error if there are too many, or one has its key. So call this first, and then apply
  // the fault in the same step on the loop. Its `undo` cannot come between the two then.
  Fault add(Fault fault);
  // Adds a fault that is over at once, or another event, to the history.
  Fault note(std::string description);
  // Removes a lasting fault, and returns it so that the caller can undo it. Nothing if it has ended already.
  std::optional<Fault> take(FaultId id);

  // The lasting fault with this key, or 0.
  [[nodiscard]] FaultId find_key(const std::string& key) const;
  // Nothing if it has ended, and the history has dropped it.
  [[nodiscard]] std::optional<Fault> find(FaultId id) const;
  // Both have the faults with ids above `after`, the oldest first.
  [[nodiscard]] std::vector<Fault> active(FaultId after = 0) const;
  [[nodiscard]] std::vector<Fault> history(FaultId after = 0) const;  // with the active ones
  [[nodiscard]] FaultId last_id() const;

 private:
  Fault& insert(Fault fault);
  void retire(FaultId id);

  mutable std::mutex mutex_;  // guards everything below
  std::map<FaultId, Fault> faults_;
  std::deque<FaultId> ended_;  // in the order of their end
  std::map<std::string, FaultId> keys_;
  FaultId last_id_ = 0;
};

}  // namespace ottla::faults
