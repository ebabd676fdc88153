#include "core/broker/connection/pending_authentications.h"

#include <algorithm>

#include "core/foundation/model/limits/connections.h"

namespace ottla {

void PendingAuthentications::add(ConnectionId connection, const std::string& address, Instant now) {
  if (find(connection) != entries_.end()) return;
  const auto count = by_address_.try_emplace(address, 0).first;
  ++count->second;
  entries_.push_back({connection, now + kTimeout, count});
}

void PendingAuthentications::erase(ConnectionId connection) {
  if (const auto at = find(connection); at != entries_.end()) remove(at);
}

std::optional<ConnectionId> PendingAuthentications::evict_one(Instant now, std::string* address) {
  if (next_deadline() <= now) return remove(entries_.begin(), address);
  if (entries_.size() <= limits::kPendingAuthenticationsMax) return std::nullopt;
  const auto has_fewer = [](const Entry& a, const Entry& b) { return a.address->second < b.address->second; };
  return remove(std::max_element(entries_.begin() + limits::kPendingAuthenticationsMax / 2, entries_.end(), has_fewer),
                address);
}

PendingAuthentications::Iterator PendingAuthentications::find(ConnectionId connection) {
  return std::find_if(entries_.begin(), entries_.end(),
                      [&](const Entry& entry) { return entry.connection == connection; });
}

ConnectionId PendingAuthentications::remove(Iterator at, std::string* address) {
  if (address != nullptr) *address = at->address->first;
  const ConnectionId connection = at->connection;
  if (--at->address->second == 0) by_address_.erase(at->address);
  entries_.erase(at);
  return connection;
}

}  // namespace ottla
