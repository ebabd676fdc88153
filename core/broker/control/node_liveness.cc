#include "core/broker/control/node_liveness.h"

#include <algorithm>

namespace ottla {

void NodeLiveness::apply(const MetadataDelta& delta, Instant now) {
  // A starting node does not know when the fenced brokers were fenced, so it treats them as just fenced. It may be one
  // of them itself.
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

Instant NodeLiveness::new_leaders_due(const MetadataImage& image) const {
  Instant due;
  for (const auto& [id, lost] : lost_) {
    const BrokerImage* broker = image.find_broker(id);
    if (broker == nullptr || broker->fenced) continue;
    due = std::max(due, lost.suspected_until.value_or(due));
    if (lost.ended == broker->incarnation) due = std::max(due, lost.awaited_until);
  }
  return due;
}

}  // namespace ottla
