// The sessions of members that send heartbeats, for all groups of one kind. They are soft state.
#pragma once

#include <functional>
#include <map>
#include <string_view>
#include <utility>

#include "core/coordinators/group/state/member_state.h"
#include "core/foundation/base/time.h"

namespace ottla {

class MemberSessions {
 public:
  // Starts the member's session, or extends it.
  void renew(const MemberKeyView& member, Instant expires);
  // Starts a rebalance timeout, which ends the session even if heartbeats arrive. A timeout that is already running
  // keeps its deadline.
  void start_rebalance_timeout(const MemberKeyView& member, Instant deadline);
  void cancel_rebalance_timeout(const MemberKeyView& member);
  // Returns true for the first heartbeat of a member's session. Loading the coordinator restarts all sessions.
  bool take_first_heartbeat(const MemberKeyView& member) {
    return !std::exchange(find_or_add(member).has_heartbeat, true);
  }
  void erase(const MemberKeyView& member);
  void erase_group(std::string_view group);

  // Calls `remove` for each member that has timed out, and erases the member's session. If `remove` returns false, it
  // is called again a second later. `remove` may itself erase any session.
  void expire(Instant now, const std::function<bool(const MemberKey&)>& remove);
  // Returns when expire() must be called next. The result may be too early, but is never too late.
  [[nodiscard]] Instant next_deadline() const { return next_deadline_; }

  [[nodiscard]] bool has_rebalance_timeout(const MemberKeyView& member) const {
    const auto found = sessions_.find(member);
    return found != sessions_.end() && found->second.rebalance_deadline != Instant::never();
  }
  // `members` is a TimelineMap whose keys are of the type MemberKey.
  void check_invariants(const InvariantCheck& check, const auto& members) const {
    for (const auto& [key, session] : sessions_) {
      const InvariantCheck of_group = check.about({"group", key.group});
      of_group(members.find(key) != nullptr, "only a member may have a session");
      of_group(session.expires != Instant::never(), "each session must have a timeout");
      of_group(next_deadline_ <= session.deadline(), "the timer must be due by the end of each session");
    }
    check(sessions_.size() == members.size(), "each member must have a session");
  }

 private:
  struct Session {
    Instant expires = Instant::never();
    Instant rebalance_deadline = Instant::never();
    bool has_heartbeat = false;

    [[nodiscard]] Instant deadline() const { return std::min(expires, rebalance_deadline); }
  };
  Session& find_or_add(const MemberKeyView& member);

  std::map<MemberKey, Session, MemberKeyLess> sessions_;
  Instant next_deadline_ = Instant::never();
};

}  // namespace ottla
