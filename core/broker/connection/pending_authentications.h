// Tracks the connections that have not authenticated yet, from the accept through the TLS handshake to the end of the
// SASL exchange. Anybody can open such connections, so each has a deadline and their number is limited.
//
// At the limit, the older half of the connections is always kept. Otherwise retrying clients would evict each other,
// and none would finish. In the younger half, the address with the most connections loses its oldest one.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/broker/runtime/output.h"
#include "core/foundation/base/time.h"

namespace ottla {

class PendingAuthentications {
 public:
  static constexpr Duration kTimeout = Duration::from_s(10);

  // A connection that was already added keeps its position and its deadline.
  void add(ConnectionId connection, const std::string& address, Instant now);
  // Does nothing if the connection is not pending.
  void erase(ConnectionId connection);
  // Removes and returns a connection that has to be closed, because its deadline has passed or the limit is exceeded.
  // Its address is written to `address`, unless that is null.
  std::optional<ConnectionId> evict_one(Instant now, std::string* address = nullptr);

  [[nodiscard]] Instant next_deadline() const {
    return entries_.empty() ? Instant::never() : entries_.front().deadline;
  }

  [[nodiscard]] size_t size() const { return entries_.size(); }

 private:
  using Counts = std::map<std::string, size_t>;
  struct Entry {
    ConnectionId connection;
    Instant deadline;
    Counts::iterator address;
  };
  using Iterator = std::vector<Entry>::iterator;

  Iterator find(ConnectionId connection);
  ConnectionId remove(Iterator at, std::string* address = nullptr);

  // The entries are ordered from oldest to newest.
  std::vector<Entry> entries_;
  Counts by_address_;
};

}  // namespace ottla
