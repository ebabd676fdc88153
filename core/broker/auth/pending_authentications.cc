#include "core/broker/auth/pending_authentications.h"

#include <algorithm>

#include "core/model/limits.h"

namespace ottla {

void Lobby::enter(ConnectionId connection, const std::string& address, Instant now) {
  if (find(connection) != guests_.end()) return;
  const auto count = by_address_.try_emplace(address, 0).first;
  ++count->second;
  guests_.push_back({connection, now + kStayMax, count});
}

void Lobby::leave(ConnectionId connection) {
  if (const auto place = find(connection); place != guests_.end()) remove(place);
}

std::optional<ConnectionId> Lobby::turn_one_away(Instant now) {
  if (next_deadline() <= now) return remove(guests_.begin());
  if (guests_.size() <= limits::kLoginsMax) return std::nullopt;
  const auto has_fewer = [](const Guest& a, const Guest& b) { return a.address->second < b.address->second; };
  return remove(std::max_element(guests_.begin() + limits::kLoginsMax / 2, guests_.end(), has_fewer));
}

Lobby::Place Lobby::find(ConnectionId connection) {
  return std::find_if(guests_.begin(), guests_.end(), [&](const Guest& one) { return one.connection == connection; });
}

ConnectionId Lobby::remove(Place place) {
  const ConnectionId connection = place->connection;
  if (--place->address->second == 0) by_address_.erase(place->address);
  guests_.erase(place);
  return connection;
}

}  // namespace ottla
