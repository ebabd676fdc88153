// Kafka's limits on how many connections there may be and how fast new ones may come. They are read from the node's
// settings at each new connection, since they may change while the node runs.
//
//   max.connections                     for the node, and for a listener by its prefix; a new client waits for a free slot
//   max.connections.per.ip(.overrides)  for one address; a new client is refused
//   max.connection.creation.rate        per second, for the node and for a listener; a new client waits
//
// The nodes of a secure cluster connect to its TLS listeners. So a client beyond max.connections is rejected there at
// once.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

class ConnectionQuotas {
 public:
  // `settings` must outlive this; null means no limits.
  explicit ConnectionQuotas(const SettingValues* settings) : settings_(settings) {}

  // When the listener may accept its next connection: `now`, later, or never() if a connection must close first.
  [[nodiscard]] Instant next_accept_time(std::string_view listener, Instant now) const;
  // Counts a connection that was accepted. Returns false when its address has too many: close it, without
  // count_closed().
  [[nodiscard]] bool count_opened(std::string_view listener, const std::string& address, Instant now);
  void count_closed(std::string_view listener, const std::string& address);

  // The node takes no more connections than this, whatever max.connections says.
  void limit_total(int64_t count) { total_max_ = count; }
  // Other nodes connect to this listener, so it takes a few more. Their connections stop counting at once.
  void reserve_for(std::string listener) { reserved_.push_back(std::move(listener)); }
  [[nodiscard]] bool is_at_total_limit(std::string_view listener) const;
  [[nodiscard]] int64_t count() const { return all_.open; }

 private:
  static constexpr Duration kWindow = Duration::from_s(1);
  struct Counter {
    int64_t open = 0;
    Instant window_start;
    int64_t in_window = 0;

    void add(Instant now);
    [[nodiscard]] Instant available_at(int64_t open_max, int64_t rate_max, Instant now) const;
  };
  [[nodiscard]] int64_t max_connections_for(std::string_view address) const;

  const SettingValues* settings_;
  int64_t total_max_ = INT64_MAX;
  std::vector<std::string> reserved_;
  Counter all_;
  std::map<std::string, Counter, std::less<>> listeners_;
  std::map<std::string, int64_t, std::less<>> addresses_;  // only addresses that have connections
};

}  // namespace ottla
