// The connections whose clients are not known yet: from the accept, through the handshake of TLS, to the end of the
// login. Strangers can open them, so each has a deadline and their number has a limit.
//
// When the lobby is full, the older half keep their places. Otherwise clients that try again would push each other out,
// and none would finish. Of the younger half, the address with the most guests loses its oldest one.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/time.h"
#include "core/broker/effects.h"

namespace ottla {

class Lobby {
 public:
  static constexpr Duration kStayMax = Duration::from_s(10);

  // A connection that is here already keeps its place and its deadline.
  void enter(ConnectionId connection, const std::string& address, Instant now);
  // Does nothing for a connection that is not here.
  void leave(ConnectionId connection);
  // Removes and returns a connection that has to be closed, because it is late or one too many.
  std::optional<ConnectionId> turn_one_away(Instant now);

  [[nodiscard]] Instant next_deadline() const { return guests_.empty() ? Instant::never() : guests_.front().deadline; }

 private:
  using Counts = std::map<std::string, size_t>;
  struct Guest {
    ConnectionId connection;
    Instant deadline;
    Counts::iterator address;
  };
  using Place = std::vector<Guest>::iterator;

  Place find(ConnectionId connection);
  ConnectionId remove(Place place);

  std::vector<Guest> guests_;  // the oldest first
  Counts by_address_;
};

}  // namespace ottla
