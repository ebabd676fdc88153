// Runs the loop until a ClusterSearch has its outcome.
#pragma once

#include <functional>
#include <utility>

#include "cluster/transport/net/loop.h"
#include "core/broker/cluster_search.h"

namespace ottla {

// `send` passes the response to the search later, perhaps after this call has returned.
inline Result<FoundCluster, StartError> run_search(Loop& loop, ClusterSearch& search,
                                                   const std::function<void(const ClusterSearch::Request&)>& send,
                                                   const std::function<bool()>& is_cancelled) {
  struct Driver final : EventHandler {
    Driver(ClusterSearch& driven, decltype(send) sender) : search(driven), send_request(sender) {}
    void turn(Instant now) override {
      search.tick(now);
      for (const ClusterSearch::Request& request : search.take_requests()) send_request(request);
    }
    [[nodiscard]] bool wants_turn() const override { return false; }
    [[nodiscard]] Instant next_deadline() const override { return search.next_deadline(); }

    ClusterSearch& search;
    decltype(send) send_request;
  } driver(search, send);
  if (search.outcome().has_value()) return *search.outcome();
  loop.add_handler(driver);
  loop.run_until([&] {
    if (is_cancelled && is_cancelled()) search.cancel();
    return search.outcome().has_value();
  });
  loop.remove_handler(driver);
  return *search.outcome();
}

}  // namespace ottla
