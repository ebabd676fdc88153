// Members that behave as real clients do: they follow the coordinator's responses.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/coordinators/group/tests/group_testing.h"

namespace ottla::group_testing {

// A member of the consumer protocol.
class Consumer {
 public:
  Consumer(GroupFixture& fixture, std::string id, std::vector<std::string> topics,
           std::optional<std::string> instance = {}, std::optional<std::string> pattern = {})
      : fixture_(fixture),
        id_(std::move(id)),
        topics_(std::move(topics)),
        instance_(std::move(instance)),
        pattern_(std::move(pattern)) {}

  ErrorCode join();
  // Sends a heartbeat. `revokes`: the member applies a new assignment at once. Otherwise apply_assignment() does that.
  ErrorCode heartbeat(bool full_request = false, bool revokes = true);
  void apply_assignment() { owned_ = wanted_; }
  ErrorCode leave(int32_t epoch = kLeaveEpoch);
  void subscribe(std::vector<std::string> topics, std::optional<std::string> pattern = {}) {
    topics_ = std::move(topics);
    pattern_ = std::move(pattern);
  }

  [[nodiscard]] const Partitions& owned() const { return owned_; }
  [[nodiscard]] int32_t epoch() const { return epoch_; }
  [[nodiscard]] int32_t interval_ms() const { return interval_ms_; }
  [[nodiscard]] const std::string& message() const { return message_; }  // of the last error
  [[nodiscard]] Member as_member() const { return {"g", id_, epoch_, instance_}; }

 private:
  GroupFixture& fixture_;
  std::string id_;
  std::vector<std::string> topics_;
  std::optional<std::string> instance_;
  std::optional<std::string> pattern_;
  int32_t epoch_ = 0;
  int32_t interval_ms_ = 0;
  std::string message_;
  Partitions owned_;
  Partitions wanted_;
};

// A member of the classic protocol. As leader it leaves each partition with the member that owns it, and assigns the
// others to the members that have least. Eager members revoke everything before they join, cooperative ones only what
// they lost.
class ClassicConsumer {
 public:
  ClassicConsumer(GroupFixture& fixture, std::vector<std::string> topics, bool cooperative,
                  std::optional<std::string> instance = {})
      : fixture_(fixture), topics_(std::move(topics)), cooperative_(cooperative), instance_(std::move(instance)) {}

  void join();
  // Handles the response that it waits for, or sends a heartbeat and handles that response.
  void step();
  void leave();

  [[nodiscard]] const Partitions& owned() const { return owned_; }
  [[nodiscard]] bool is_stable() const { return joining_ == nullptr && syncing_ == nullptr && generation_ >= 0; }
  [[nodiscard]] Member as_member() const { return {"g", id_, generation_, instance_}; }

 private:
  [[nodiscard]] JoinParams params() const;
  void joined();
  void synced();
  void lost();
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> assign(const wire::JoinGroupResponse& joined) const;

  GroupFixture& fixture_;
  std::vector<std::string> topics_;
  bool cooperative_;
  std::optional<std::string> instance_;
  std::string id_;
  int32_t generation_ = -1;
  Partitions owned_;
  ExchangePtr joining_;
  ExchangePtr syncing_;
};

template <class Members>
void expect_no_shared_partitions(const Members& members) {
  std::set<AssignedPartition> seen;
  for (const auto* member : members) {
    for (const AssignedPartition& partition : member->owned())
      EXPECT_TRUE(seen.insert(partition).second) << "two owners";
  }
}
inline void expect_no_shared_partitions(std::initializer_list<const Consumer*> members) {
  expect_no_shared_partitions(std::vector<const Consumer*>(members));
}

}  // namespace ottla::group_testing
