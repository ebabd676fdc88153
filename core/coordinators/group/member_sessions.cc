#include "core/coordinators/group/member_sessions.h"
#include "core/foundation/model/limits/groups.h"

#include <algorithm>
#include <vector>

namespace ottla {

MemberSessions::Session& MemberSessions::find_or_add(const MemberKeyView& member) {
  const auto found = sessions_.find(member);
  return found != sessions_.end() ? found->second : sessions_[MemberKey(member)];
}

void MemberSessions::renew(const MemberKeyView& member, Instant expires) {
  find_or_add(member).expires = expires;
  next_deadline_ = std::min(next_deadline_, expires);
}

void MemberSessions::start_rebalance_timeout(const MemberKeyView& member, Instant deadline) {
  Session& session = find_or_add(member);
  if (session.rebalance_deadline != Instant::never()) return;
  session.rebalance_deadline = deadline;
  next_deadline_ = std::min(next_deadline_, deadline);
}

void MemberSessions::cancel_rebalance_timeout(const MemberKeyView& member) {
  const auto found = sessions_.find(member);
  if (found != sessions_.end()) found->second.rebalance_deadline = Instant::never();
}

void MemberSessions::erase(const MemberKeyView& member) {
  if (const auto found = sessions_.find(member); found != sessions_.end()) sessions_.erase(found);
}

void MemberSessions::erase_group(std::string_view group) {
  auto at = sessions_.lower_bound(MemberKeyView(group, {}));
  while (at != sessions_.end() && at->first.group == group) at = sessions_.erase(at);
}

void MemberSessions::expire(Instant now, const std::function<bool(const MemberKey&)>& remove) {
  if (now < next_deadline_) return;
  std::vector<MemberKey> expired;
  for (const auto& [key, session] : sessions_) {
    if (session.deadline() <= now) expired.push_back(key);
    if (expired.size() == limits::kSessionTimeoutsPerTurnMax) break;
  }
  for (const MemberKey& key : expired) {
    if (!sessions_.contains(key)) continue;
    if (remove(key)) {
      sessions_.erase(key);
    } else {
      const Instant retry = now + Duration::from_s(1);
      Session& session = sessions_[key];
      session.expires = std::max(session.expires, retry);
      session.rebalance_deadline = std::max(session.rebalance_deadline, retry);
    }
  }
  next_deadline_ = Instant::never();
  for (const auto& [key, session] : sessions_) next_deadline_ = std::min(next_deadline_, session.deadline());
}

}  // namespace ottla
