// Tracks the connections' share of the memory budget per user. A connection is charged for its buffers, for its
// requests until they end, and for its responses until they are sent. What happens depends on how much of the share is
// in use:
//
//   up to half     Every frame is read.
//   above half     Large frames wait, and users take turns. Each connection has one small request in flight at a time.
//                  A user is exempt while it stays within its equal part of a further quarter.
//   above all      The user with the most memory loses its unused connections, and then its largest ones.
//
// "Half" means half of what is left after idle memory. Idle memory is what waiting cannot free: the fixed cost of each
// connection, and the buffers of the connections that wait for memory. A large frame is charged in full before it is
// read. So every admitted frame can complete and free memory for the next, and producers that send too much at once
// only have to wait.
//
// The share is stalled when a user has waited for kWaitMax. The broker then closes connections whose clients have
// stopped in the middle of a request or a response. Other connections are waiting for the broker, for example for a
// slow disk, and closing them could lose or duplicate records. They are closed only if their user holds more than all
// other users together, or after kBacklogMax.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>

#include "core/broker/runtime/output.h"
#include "core/foundation/base/fair_queue.h"
#include "core/foundation/base/memory_account.h"
#include "core/foundation/base/time.h"

namespace ottla {

class ConnectionMemory {
 public:
  static constexpr Duration kWaitMax = Duration::from_s(5);
  // If a user has waited this long for memory, even connections that wait for the broker are closed. The time is twice
  // that after which a lagging follower leaves the ISR by default.
  static constexpr Duration kBacklogMax = Duration::from_s(60);

  struct User {
    User(MemoryAccount& all, MemoryAccount& all_idle) : memory(&all), idle(&all_idle) {}
    [[nodiscard]] size_t busy_size() const { return memory.size() - idle.size(); }

    std::string_view name;
    MemoryAccount memory;
    // Idle memory is also counted in `memory`.
    MemoryAccount idle;
    // The user's connection count includes closed connections whose requests have not ended yet.
    size_t connection_count = 0;
    size_t waiting_count = 0;
    Instant waits_since;
  };
  // An eviction says that connections of `user` must be closed until `size` bytes are freed.
  struct Eviction {
    const User* user;
    size_t size;
    bool counts_idle;
  };

  explicit ConnectionMemory(size_t size_max) : size_max_(size_max) {}

  // The returned user stays valid until every join() has been matched by a leave().
  User& join(const std::string& name);
  void leave(User& user);

  // Returns whether the connection may read a frame that needs `size` bytes of memory. If not, the connection must wait
  // until admit_next() returns it.
  bool admit(User& user, ConnectionId connection, size_t size, Instant now);
  // Returns a waiting connection that may now read its frame. The caller must charge the frame before the next call.
  std::optional<ConnectionId> admit_next(Instant now);
  void stop_waiting(User& user, ConnectionId connection);
  [[nodiscard]] bool has_waiting() const { return !waiting_.empty(); }

  // Returns whether a user had waited for memory for at least kWaitMax at the last call of admit_next().
  [[nodiscard]] bool is_stalled() const { return has_waiting() && stalled_size_.has_value(); }
  [[nodiscard]] std::optional<Eviction> eviction() const;

  [[nodiscard]] size_t size() const { return all_.size(); }
  [[nodiscard]] size_t size_max() const { return size_max_; }
  [[nodiscard]] size_t half() const { return size_max_ / 2; }
  [[nodiscard]] bool is_scarce() const { return size() > scarce_size(); }
  // Returns whether the user may take `size` more bytes even though memory is scarce.
  [[nodiscard]] bool is_within_part(const User& user, size_t size) const;
  // A user that holds far more than the memory limit of all connections may not begin requests. Otherwise it could pile
  // up requests that outlive their connections.
  [[nodiscard]] bool is_locked_out(const User& user) const { return user.memory.size() > size_max_ + half() / 2; }
  [[nodiscard]] bool is_exceeded() const { return size() > size_max_; }

 private:
  struct Frame {
    User* user;
    ConnectionId connection;
    size_t size;
  };
  [[nodiscard]] size_t scarce_size() const { return half() + idle_.size() / 2; }

  size_t size_max_;
  MemoryAccount all_;
  MemoryAccount idle_;
  std::map<std::string, User, std::less<>> users_;
  FairQueue<Frame> waiting_;
  // This is set while some users have waited for memory for kWaitMax. It is the least memory that one of them would
  // hold with its next frame, or 0 once one has waited for kBacklogMax.
  std::optional<size_t> stalled_size_;
};

}  // namespace ottla
