// A cluster's active faults, and the history of all its faults. Any thread may use it.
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

#include "cluster/clients/admin/fields.h"
#include "core/foundation/base/time.h"

namespace ottla::faults {

class Context;
using FaultId = int64_t;  // increases from 1
using Hits = std::shared_ptr<std::atomic<uint64_t>>;

struct Fault {
  std::string description;  // one line, which also says what it matches: "node 2 has a full disk"
  // Ends a lasting fault. It is called once, on the thread of an operation, and must work while no node runs. It is
  // null for the faults of node_faults.h.
  std::function<void(Context&)> undo = nullptr;
  Hits hits = nullptr;                // null if the fault counts nothing
  std::string key{};                  // set if only one such fault may be active: "full disk 2"
  bool affects_only_clients = false;  // replicas can get in sync while it is active

  // The registry sets these.
  FaultId id = 0;
  Timestamp time{};
  bool is_active = false;

  [[nodiscard]] admin::Fields fields() const;
};

class Registry {
 public:
  // Adds a lasting fault. Throws an Error if there are too many, or if one has the same key. Call this first, and apply
  // the fault in the same step on the loop, so that its `undo` cannot run in between.
  Fault add(Fault fault);
  // Adds a fault that is over at once, or another event, to the history.
  Fault note(std::string description);
  // Removes a lasting fault, and returns it so that the caller can undo it. Returns nothing if it has ended.
  std::optional<Fault> take(FaultId id);

  // The lasting fault with this key, or 0.
  [[nodiscard]] FaultId find_key(const std::string& key) const;
  // Returns nothing if the fault has ended and the history has dropped it.
  [[nodiscard]] std::optional<Fault> find(FaultId id) const;
  // Both return the faults with ids above `after`, oldest first.
  [[nodiscard]] std::vector<Fault> active(FaultId after = 0) const;
  [[nodiscard]] std::vector<Fault> history(FaultId after = 0) const;  // includes the active ones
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
