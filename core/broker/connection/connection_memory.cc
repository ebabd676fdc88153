#include "core/broker/connection/connection_memory.h"

namespace ottla {

ConnectionMemory::User& ConnectionMemory::join(const std::string& name) {
  auto& [key, user] = *users_.try_emplace(name, all_, idle_).first;
  user.name = key;
  ++user.connection_count;
  return user;
}

void ConnectionMemory::leave(User& user) {
  if (--user.connection_count > 0) return;
  OTTLA_ASSERT(user.memory.size() == 0 && user.waiting_count == 0, user.memory.size(), user.waiting_count);
  users_.erase(users_.find(user.name));
}

bool ConnectionMemory::is_within_part(const User& user, size_t size) const {
  const size_t usable_size = half() - std::min(half(), idle_.size() / 2);
  return user.busy_size() + size <= usable_size / 2 / users_.size();
}

bool ConnectionMemory::admit(User& user, ConnectionId connection, size_t size, Instant now) {
  if ((waiting_.empty() && !is_scarce()) || (user.waiting_count == 0 && is_within_part(user, size))) return true;
  if (waiting_.empty()) stalled_size_.reset();
  if (user.waiting_count++ == 0) user.waits_since = now;
  waiting_.push(user.name, {&user, connection, size});
  return false;
}

std::optional<ConnectionId> ConnectionMemory::admit_next(Instant now) {
  stalled_size_.reset();
  const std::optional<Frame> next = waiting_.pop_if([&](std::string_view, const Frame& frame) {
    if (!is_scarce() || is_within_part(*frame.user, frame.size)) return true;
    const Duration waited = now - frame.user->waits_since;
    const size_t wanted = waited < kBacklogMax ? frame.user->busy_size() + frame.size : 0;
    if (waited >= kWaitMax) stalled_size_ = std::min(stalled_size_.value_or(SIZE_MAX), wanted);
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
}

std::optional<ConnectionMemory::Eviction> ConnectionMemory::eviction() const {
  const auto largest = [&](auto size_of) {
    return &std::ranges::max_element(users_, {}, [&](const auto& user) { return size_of(user.second); })->second;
  };
  if (is_exceeded()) {
    return Eviction{.user = largest([](const User& user) { return user.memory.size(); }),
                    .size = size() - size_max_ + size_max_ / 16,
                    .counts_idle = true};
  }
  if (!is_stalled() || !is_scarce()) return std::nullopt;
  const User* user = largest([](const User& other) { return other.busy_size(); });
  const bool is_unfair = user->busy_size() > std::max((size() - idle_.size()) / 2, *stalled_size_);
  if (!is_unfair && *stalled_size_ > 0) return std::nullopt;
  return Eviction{.user = user, .size = size() - scarce_size(), .counts_idle = false};
}

}  // namespace ottla
