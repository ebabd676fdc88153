// What all members of a group share: LabConsumer, which only reads, and LabWorker, which also writes.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/client/client_settings.h"
#include "core/sim/lab/lab_world.h"
#include "core/sim/lab/table.h"

namespace ottla::sim {

class LabMember {
 public:
  struct Membership {
    std::string topic;
    std::string group;
    Client::Options client{};
    GroupConsumerOptions consumer{};
    size_t poll_records_max = 0;

    // Takes everything but the topic from the settings, unless the step has an error. `group` is the default.
    void configure(Step& step, const ClientSettings& settings);
  };
  // A member that has failed has ended by itself after an error, without leaving its group.
  enum class State : uint8_t { not_started, running, paused, killed, has_left, failed };
  struct ProcessedRecord {
    Duration at{};
    TopicPartition partition;
    Offset offset{};
    std::optional<std::string> key{};
    std::string value;            // without padding
    BrokerId source = kNoBroker;  // the node that it was fetched from
    bool is_from_follower = false;
  };

  virtual ~LabMember() = default;
  LabMember(const LabMember&) = delete;
  LabMember& operator=(const LabMember&) = delete;

  [[nodiscard]] virtual const char* kind() const = 0;
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const Membership& membership() const { return membership_; }
  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] Duration since() const { return since_; }  // that it is in this state
  // The error that ended one of its processes, such as a fenced zombie; `none` if there was none.
  [[nodiscard]] ErrorCode last_error() const { return last_error_.code; }
  [[nodiscard]] const std::string& error_text() const { return last_error_.text; }
  // The group removes the member after this time without a heartbeat.
  [[nodiscard]] Duration session() const;
  // begin() may follow while it is paused, and resume() then wakes the process that it had before.
  [[nodiscard]] virtual bool can_be_replaced() const { return false; }
  [[nodiscard]] virtual bool has_zombie() const { return false; }
  // Null if it does not run.
  [[nodiscard]] virtual const GroupConsumer* consumer() const = 0;
  // What it is doing, as a sentence; empty if it waits for records.
  [[nodiscard]] virtual std::string activity() const = 0;
  // Each record that it has dealt with, as often as it did.
  [[nodiscard]] const std::vector<ProcessedRecord>& processed() const { return processed_; }
  [[nodiscard]] Table handled() const;
  std::function<void()> on_turn;  // after each of its turns

  virtual void begin() = 0;  // a process starts, and joins the group
  virtual void kill() = 0;   // it ends without leaving the group
  // It ends when it comes to this step of its work next.
  [[nodiscard]] virtual bool has_step(std::string_view) const { return false; }
  virtual void kill_before(std::string_view) {}
  virtual void leave() = 0;
  virtual void pause() = 0;
  virtual void resume() = 0;

 protected:
  LabMember(LabWorld& world, std::string name, Membership membership)
      : world_(world), name_(std::move(name)), membership_(std::move(membership)) {}

  void set_state(State state) {
    state_ = state;
    since_ = world_.now();
  }
  // For the next process of this member.
  GroupConsumerOptions next_options();
  // Polls once, as an application does. The records are of one partition, and there are none if it has to wait.
  LabResult<std::deque<ProcessedRecord>> next_records(GroupConsumer& consumer);

  LabWorld& world_;
  std::vector<ProcessedRecord> processed_;
  LabError last_error_{ErrorCode::none, {}};

 private:
  void decode(const CompletedFetch& fetched);

  const std::string name_;
  const Membership membership_;
  State state_ = State::not_started;
  Duration since_{};
  size_t processes_ = 0;
  DecompressionScratch scratch_;
  Bytes decoded_;  // the latest fetch, while it has unpolled records
  std::deque<ProcessedRecord> unpolled_;
};

}  // namespace ottla::sim
