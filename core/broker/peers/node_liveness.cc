#include "core/broker/peers/node_liveness.h"

#include <algorithm>

namespace ottla {

void NodeLiveness::apply(const MetadataDelta& delta, Instant now) {
  // A node that starts does not know when the fenced ones were fenced. It may be one of them itself.
  const bool is_first = delta.before()->end() == Offset(0);
  for (const BrokerId id : delta.brokers()) {
    const BrokerImage* before = delta.before()->find_broker(id);
    const BrokerImage* after = delta.after()->find_broker(id);
    if (after == nullptr || !after->fenced) {
      fenced_.erase(id);
    } else if (is_first || (before != nullptr && !before->fenced)) {
      fenced_[id] = now;
    }
  }
}

bool NodeLiveness::is_up(const BrokerImage& broker, Instant now) const {
  if (broker.fenced) return false;
  const auto lost = lost_.find(broker.id);
  if (lost == lost_.end()) return true;
  const bool has_exited = lost->second.ended == broker.incarnation && now - lost->second.ended_at < kFencingMax;
  return !has_exited && !lost->second.is_suspected(now);
}

bool NodeLiveness::is_listed(const BrokerImage& broker, Instant now) const {
  if (!broker.fenced) return true;
  const auto fenced = fenced_.find(broker.id);
  return fenced != fenced_.end() && now < fenced->second + kListedMax;
}

bool NodeLiveness::awaits_new_leaders(const MetadataImage& image, Instant now) const {
  return std::any_of(lost_.begin(), lost_.end(), [&](const auto& lost) {
    const BrokerImage* broker = image.find_broker(lost.first);
    if (broker == nullptr || broker->fenced) return false;
    return lost.second.is_suspected(now) ||
           (lost.second.ended == broker->incarnation && now < lost.second.awaited_until);
  });
}

}  // namespace ottla
