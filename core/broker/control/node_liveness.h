// Tracks the nodes that this node has lost contact with. The metadata log reflects a failure only a moment later, and
// in the meantime clients must not be sent to a dead leader.
#pragma once

#include <map>
#include <optional>

#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/metadata/delta.h"
#include "core/metadata/image.h"

namespace ottla {

class NodeLiveness {
 public:
  // After a link has ended, it takes at most this long to learn whether the node is still alive.
  static constexpr Duration kDetectionMax = Duration::from_ms(200);
  // For librdkafka, a fenced node stays in the list of brokers for this long. librdkafka (at least 2.14) forgets an
  // unlisted node together with the partitions that it led, even if the same response names their new leaders. Those
  // partitions then wait for the next periodic refresh. Other clients must not see the fenced node, because the Java
  // admin client would wait for it.
  static constexpr Duration kListedMax = Duration::from_s(10);
  // A refused connection is taken to mean that the process has exited, but a firewall can refuse connections too, and
  // the two nodes may have no reason to reconnect. So a process counts as alive again if the controller has not fenced
  // it within this time.
  static constexpr Duration kFencingMax = Duration::from_s(10);

  void link_closed(BrokerId node, Instant now) {
    Lost& lost = lost_[node];
    // A lost link may be reported more than once, which must not extend the time that the node is suspected.
    if (!lost.suspected_until) lost.suspected_until = now + kDetectionMax;
  }
  // Records that a process has exited. Call it even if the node's next process has opened a link already.
  void process_exited(BrokerId node, const Incarnation& process, Instant now) {
    Lost& lost = lost_[node];
    lost.ended = process;
    lost.ended_at = now;
    lost.awaited_until = lost.suspected_until.value_or(now + kDetectionMax);
  }
  void reconnected(BrokerId node) { lost_.erase(node); }
  void apply(const MetadataDelta& delta, Instant now);

  // Returns whether the broker is neither fenced nor known to be dead. A node whose link has just ended counts as dead
  // for a moment.
  [[nodiscard]] bool is_up(const BrokerImage& broker, Instant now) const;
  [[nodiscard]] bool is_listed(const BrokerImage& broker, Instant now) const;
  // Returns the time by which the partitions of recently lost nodes should have new leaders. It may be in the past.
  [[nodiscard]] Instant new_leaders_due(const MetadataImage& image) const;

 private:
  struct Lost {
    // This process of the node has exited. The value is zero if the node may still be alive.
    Incarnation ended;
    Instant ended_at;
    // By this time it will be known whether the node is alive. The value is nullopt if the node has a link.
    std::optional<Instant> suspected_until;
    // By this time the partitions that the exited process led should have new leaders.
    Instant awaited_until;
    [[nodiscard]] bool is_suspected(Instant now) const { return suspected_until && now < *suspected_until; }
  };
  std::map<BrokerId, Lost> lost_;
  std::map<BrokerId, Instant> fenced_;
};

}  // namespace ottla
