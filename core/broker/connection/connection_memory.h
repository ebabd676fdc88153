// The connections' share of the memory budget, by user. A connection is charged for its buffers, for its requests until
// they end, and for its responses until they are sent.
//
//   up to half     every frame is read
//   above half     a large frame waits, and users take turns. A connection has one small request in flight at a time.
//                  Neither applies to a user who stays within an equal part of a further quarter
//   above all      the user who holds most loses his unused connections, and then his largest ones
//
// "Half" means half of what idle memory leaves. Idle is what waiting cannot free: the fixed cost of each connection, and
// the buffers of the connections that wait here. A large frame is charged whole before it is read. So every frame that
// was admitted can end and free memory for the next, and producers that send too much at once only wait.
//
// The share is stalled when a user has waited for kWaitMax. Then connections close whose clients have stopped in the
// middle of a request or a response. Other connections wait for the broker, such as for a slow disk, and closing them
// could lose or repeat records. They close only if their user holds more than all others together, or after kBacklogMax.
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
  static constexpr Duration kBacklogMax = Duration::from_s(60);  // twice the time in which a follower leaves the ISR

  struct User {
    User(MemoryAccount& all, MemoryAccount& all_idle) : memory(&all), idle(&all_idle) {}
    [[nodiscard]] size_t busy_size() const { return memory.size() - idle.size(); }

    std::string_view name;
    MemoryAccount memory;
    MemoryAccount idle;           // a part of `memory`
    size_t connection_count = 0;  // also closed ones whose requests have not ended
    size_t waiting_count = 0;
    Instant waits_since;
  };
  // The connections of this user have to free so many bytes.
  struct Eviction {
    const User* user;
    size_t size;
    bool counts_idle;
  };

  explicit ConnectionMemory(size_t size_max) : size_max_(size_max) {}

  // The result is valid until leave() was called as often.
  User& join(const std::string& name);
  void leave(User& user);

  // Whether the connection may read a frame that takes this much memory. If not, it waits until admit_next() returns it.
  bool admit(User& user, ConnectionId connection, size_t size, Instant now);
  // The caller charges the frame before the next call.
  std::optional<ConnectionId> admit_next(Instant now);
  void stop_waiting(User& user, ConnectionId connection);
  [[nodiscard]] bool has_waiting() const { return !waiting_.empty(); }

  // As of the last admit_next().
  [[nodiscard]] bool is_stalled() const { return has_waiting() && stalled_size_.has_value(); }
  [[nodiscard]] std::optional<Eviction> eviction() const;

  [[nodiscard]] size_t size() const { return all_.size(); }
  [[nodiscard]] size_t size_max() const { return size_max_; }
  [[nodiscard]] size_t half() const { return size_max_ / 2; }
  [[nodiscard]] bool is_scarce() const { return size() > scarce_size(); }
  // Whether the user may take this much more although memory is scarce.
  [[nodiscard]] bool is_within_part(const User& user, size_t size) const;
  // Such a user begins no request. Otherwise he could add more and more that outlive their connections.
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
  // The least that a user who has waited for kWaitMax would hold with his frame. It is 0 after kBacklogMax.
  std::optional<size_t> stalled_size_;
};

}  // namespace ottla
