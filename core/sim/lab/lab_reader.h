// A member of a group that reads one record after another, and takes its time for each.
#pragma once

#include <deque>
#include <string>

#include "core/sim/lab/lab_member.h"

namespace ottla::sim {

class LabReader final : public LabMember {
 public:
  // It takes `each` for a record.
  LabReader(LabWorld& world, std::string name, Membership membership, Duration each);

  [[nodiscard]] const char* kind() const override { return "reader"; }
  [[nodiscard]] const GroupConsumer* consumer() const override { return consumer_; }
  [[nodiscard]] std::string activity() const override;
  void begin() override;
  void kill() override;
  void leave() override;
  void pause() override;
  void resume() override;

 private:
  void poll();
  void finish();
  void drop_work();

  const Duration each_;
  SimClient& client_;
  GroupConsumer* consumer_ = nullptr;
  std::deque<Handled> pending_;
  EventId finishes_{};
  bool is_processing_ = false;  // the first pending record
  bool has_finished_ = false;   // that record; it reports that in its next turn
};

}  // namespace ottla::sim
