// Manual assignment, as with the Java consumer's assign(): no heartbeats and no rebalances. The group only stores the
// offsets, as long as it has no members.
#pragma once

#include "core/client/membership/membership.h"

namespace ottla {

class ManualAssignment final : public GroupProtocol {
 public:
  explicit ManualAssignment(Membership& membership) {
    membership.id.clear();
    membership.is_joined = membership.has_assignment = true;
    membership.session_valid_until = Instant::never();
  }

  void tick() override {}
  [[nodiscard]] Instant next_deadline() const override { return Instant::never(); }
  void on_owned_changed() override {}
  void on_subscription_changed() override {}
  void leave() override { has_left_ = true; }
  [[nodiscard]] bool has_left() const override { return has_left_; }

 private:
  bool has_left_ = false;
};

}  // namespace ottla
