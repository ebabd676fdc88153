// The connections' share of the memory budget, by user. A connection is charged for its buffers, for its requests until
// they end, and for its responses until they are sent.
//
//   up to half     every frame is read
//   above half     a large frame waits, unless its user holds less than an equal part of that half. Users take turns
//   above all      the user who holds most loses his largest connections
//
// A large frame is charged whole before it is read. So frames that have begun can end, and producers that send too much
// at once only wait. Connections are also closed when a user has waited for kWaitMax: then the holders make no progress.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>

#include "core/base/fair_queue.h"
#include "core/base/memory_account.h"
#include "core/base/time.h"
#include "core/broker/effects.h"

namespace ottla {

class ConnectionMemory {
 public:
  static constexpr Duration kWaitMax = Duration::from_s(5);

  struct User {
    explicit User(MemoryAccount& all) : memory(&all) {}
    std::string_view name;
    MemoryAccount memory;
    size_t connection_count = 0;  // also closed ones whose requests have not ended
    size_t waiting_count = 0;
    Instant waits_since;
  };

  explicit ConnectionMemory(size_t size_max) : size_max_(size_max) {}

  // The result is valid until leave() was called as often.
  User& join(const std::string& name);
  void leave(User& user);
  // The part of the charges that open connections have when they are idle. "Half" means half of what it leaves.
  size_t idle_size = 0;

  // Whether the connection may read a frame of this size now. If not, it waits until admit_next() returns it.
  bool admit(User& user, ConnectionId connection, size_t size, Instant now);
  // The caller charges the frame before the next call.
  std::optional<ConnectionId> admit_next(Instant now);
  void stop_waiting(User& user, ConnectionId connection);
  [[nodiscard]] bool has_waiting() const { return !waiting_.empty(); }

  // The bytes to free by closing connections of largest_user().
  [[nodiscard]] size_t excess() const {
    if (is_stalled_ && is_scarce()) return size() - half() - idle_size / 2;
    return is_exceeded() ? size() - size_max_ + size_max_ / 16 : 0;
  }
  [[nodiscard]] const User& largest_user() const;

  [[nodiscard]] size_t size() const { return all_.size(); }
  [[nodiscard]] size_t half() const { return size_max_ / 2; }
  [[nodiscard]] bool is_scarce() const { return size() > half() + idle_size / 2; }
  // Such a user begins no request. Otherwise he could add more and more that outlive their connections.
  [[nodiscard]] bool is_locked_out(const User& user) const { return user.memory.size() > size_max_ + half() / 2; }
  [[nodiscard]] bool is_exceeded() const { return size() > size_max_; }

 private:
  struct Frame {
    User* user;
    ConnectionId connection;
    size_t size;
  };
  [[nodiscard]] bool fits(const Frame& frame) const {
    return !is_scarce() || frame.user->memory.size() + frame.size <= half() / users_.size();
  }

  size_t size_max_;
  MemoryAccount all_;
  std::map<std::string, User, std::less<>> users_;
  FairQueue<Frame> waiting_;
  bool is_stalled_ = false;  // as of the last admit_next()
};

}  // namespace ottla
