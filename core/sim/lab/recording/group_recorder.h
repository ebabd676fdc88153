// Records one group: its coordinator and its commits, and what each member owns and has processed.
#pragma once

#include <map>
#include <set>
#include <string>

#include "core/sim/lab/lab.h"
#include "core/sim/lab/recording/message_summary.h"

namespace ottla::sim {

// A worker has a client for reading and one for writing in each of its processes: billing-1, billing-1'2-writes.
std::string owner_of_client(std::string name);

// The node that coordinates all groups and is ready to; kNoBroker if there is none.
BrokerId coordinator_node(LabWorld& world);

class GroupRecorder {
 public:
  GroupRecorder(Lab& lab, Recording& recording, const GroupHistory& group)
      : lab_(lab), recording_(recording), group_(group) {}

  void sample();
  // Only the requests of a member tell from which node it fetches, and what a worker has written.
  void on_message(const std::string& client, BrokerId node, const MessageSummary& message);

 private:
  struct KnownMember {
    bool is_paused = false;
    bool is_busy = false;  // a consumer that takes time for a record
    size_t processed_count = 0;
    std::set<std::string> positioned{};  // the partitions that it owns, and whose position it has found
  };

  StateObject& state() { return recording_.state()["groups"][group_.group()]; }
  void sample_coordinator();
  void sample_member(const LabMember& member);
  void sample_assignment(const LabMember& member, StateObject& fields);
  void sample_pace(const LabMember& member);
  void sample_processed(const LabMember& member, StateObject& fields);

  Lab& lab_;
  Recording& recording_;
  const GroupHistory& group_;
  std::map<std::string, KnownMember> members_;
  std::set<RecordNumber> processed_;
};

}  // namespace ottla::sim
