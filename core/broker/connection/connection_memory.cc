#include "core/broker/connection/connection_memory.h"

namespace ottla {

ConnectionMemory::User& ConnectionMemory::join(const std::string& name) {
  auto& [key, user] = *users_.try_emplace(name, all_).first;
  user.name = key;
  ++user.connection_count;
  return user;
}

void ConnectionMemory::leave(User& user) {
  if (--user.connection_count > 0) return;
  OTTLA_ASSERT(user.memory.size() == 0 && user.waiting_count == 0, user.memory.size(), user.waiting_count);
  users_.erase(users_.find(user.name));
}

bool ConnectionMemory::admit(User& user, ConnectionId connection, size_t size, Instant now) {
  const Frame frame{&user, connection, size};
  if (waiting_.empty() && fits(frame)) return true;
  if (user.waiting_count++ == 0) user.waits_since = now;
  waiting_.push(user.name, frame);
  return false;
}

std::optional<ConnectionId> ConnectionMemory::admit_next(Instant now) {
  is_stalled_ = false;
  const std::optional<Frame> next = waiting_.pop_if([&](std::string_view, const Frame& frame) {
    if (fits(frame)) return true;
    is_stalled_ |= now >= frame.user->waits_since + kWaitMax;
    return false;
  });
  if (!next.has_value()) return std::nullopt;
  --next->user->waiting_count;
  next->user->waits_since = now;
  return next->connection;
}

void ConnectionMemory::stop_waiting(User& user, ConnectionId connection) {
  --user.waiting_count;
  waiting_.erase_if(user.name, [&](const Frame& frame) { return frame.connection == connection; });
  is_stalled_ = false;
}

const ConnectionMemory::User& ConnectionMemory::largest_user() const {
  return std::ranges::max_element(users_, {}, [](const auto& user) { return user.second.memory.size(); })->second;
}

}  // namespace ottla
