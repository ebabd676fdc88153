// A member of a group that reads one record after another, and takes its time for each.
#pragma once

#include <deque>
#include <string>

#include "core/sim/lab/lab_member.h"

namespace ottla::sim {

class LabConsumer final : public LabMember {
 public:
  // It takes `processing_time` for a record.
  LabConsumer(LabWorld& world, std::string name, Membership membership, Duration processing_time);

  [[nodiscard]] const char* kind() const override { return "consumer"; }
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
  void discard_pending();
  void end(State state);

  const Duration processing_time_;
  SimClient& client_;
  GroupConsumer* consumer_ = nullptr;
  std::deque<ProcessedRecord> pending_;  // the rest of the last poll
  EventId finish_event_{};
  bool is_processing_ = false;  // the first pending record
  bool has_finished_ = false;   // that record; it reports that in its next turn
};

}  // namespace ottla::sim
