#include <algorithm>

#include "core/protocol/assignor/group_view.h"

namespace ottla::assignor {

Assignment round_robin(const Group& group) {
  const GroupView view(group, MemberOrder::static_first);
  std::vector<int32_t> owner(view.slot_count(), kNoOwner);
  int32_t next = 0;  // the rank whose turn it is; a member that does not subscribe loses its turn
  for (int32_t topic = 0; topic < view.topic_count(); ++topic) {
    const std::span<const int32_t> subscribers = view.subscribers(topic);
    if (subscribers.empty()) continue;
    for (int32_t slot = view.first_slot(topic); slot < view.slot_end(topic); ++slot) {
      auto at = std::ranges::lower_bound(subscribers, next);
      if (at == subscribers.end()) at = subscribers.begin();
      owner[slot] = *at;
      next = *at + 1;
    }
  }
  return view.to_assignment(owner);
}

}  // namespace ottla::assignor
