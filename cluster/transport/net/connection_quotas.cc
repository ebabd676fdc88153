#include "cluster/transport/net/connection_quotas.h"

#include <algorithm>
#include <limits>

#include "core/foundation/model/handles/node.h"

namespace ottla {

void ConnectionQuotas::Counter::add(Instant now) {
  ++open;
  if (now - window_start >= kWindow) {
    window_start = now;
    in_window = 0;
  }
  ++in_window;
}

Instant ConnectionQuotas::Counter::available_at(int64_t open_max, int64_t rate_max, Instant now) const {
  if (open >= open_max) return Instant::never();
  const bool counts = now - window_start < kWindow;
  return counts && in_window >= std::max<int64_t>(rate_max, 1) ? window_start + kWindow : now;
}

bool ConnectionQuotas::is_at_total_limit(std::string_view listener) const {
  constexpr int64_t kReserve = 16;
  if (all_.open < total_max_) return false;
  return all_.open - total_max_ >= kReserve || std::ranges::find(reserved_, listener) == reserved_.end();
}

Instant ConnectionQuotas::next_accept_time(std::string_view listener, Instant now) const {
  if (is_at_total_limit(listener)) return Instant::never();
  if (settings_ == nullptr) return now;
  const Instant available = all_.available_at(settings_->get(settings::kMaxConnections),
                                              settings_->get(settings::kMaxConnectionCreationRate), now);
  const auto at = listeners_.find(listener);
  if (at == listeners_.end()) return available;
  // If the listener has no limit of its own, get() returns the node's. That one allows no less than the node-wide check
  // does.
  return std::max(available,
                  at->second.available_at(settings_->get(settings::kMaxConnections, listener),
                                          settings_->get(settings::kMaxConnectionCreationRate, listener), now));
}

bool ConnectionQuotas::count_opened(std::string_view listener, const std::string& address, Instant now) {
  int64_t& of_address = addresses_[address];
  if (of_address >= max_connections_for(address)) {
    if (of_address == 0) addresses_.erase(address);
    return false;
  }
  ++of_address;
  all_.add(now);
  listeners_[std::string(listener)].add(now);
  return true;
}

void ConnectionQuotas::count_closed(std::string_view listener, const std::string& address) {
  --all_.open;
  --listeners_.find(listener)->second.open;
  const auto at = addresses_.find(address);
  if (--at->second == 0) addresses_.erase(at);
}

int64_t ConnectionQuotas::max_connections_for(std::string_view address) const {
  if (settings_ == nullptr) return std::numeric_limits<int64_t>::max();
  SettingList overrides(settings_->get(settings::kMaxConnectionsPerIpOverrides));
  while (const auto part = overrides.next()) {
    const size_t colon = part->rfind(':');
    if (trim_whitespace(part->substr(0, colon)) == address) return *read_integer(part->substr(colon + 1));
  }
  return settings_->get(settings::kMaxConnectionsPerIp);
}

}  // namespace ottla
