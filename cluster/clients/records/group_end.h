// Decides when a member's bounded read is over. Its own partitions are not enough: a member that was killed keeps the
// others until its session times out. So the read also waits until the group has committed the end offsets that the
// other partitions had at its start, or until they are assigned to this member.
//
// A live member may never commit those offsets. So the read ends with a warning when the group's offsets have not moved
// for so long that a dead or stalled member would have lost its partitions.
//
// The lock of the consumer's client guards this object.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/clients/records/shared_client.h"
#include "core/client/consumer/group_consumer.h"

namespace ottla {

namespace admin {
struct CommittedOffsets;
}  // namespace admin

// It must be owned by a shared_ptr, because responses may arrive after its destruction.
class GroupEnd : public std::enable_shared_from_this<GroupEnd> {
 public:
  using Warn = std::function<void(std::string_view what, const TopicPartition& partition)>;

  // The scheduler and the consumer must outlive it.
  GroupEnd(admin::Scheduler& scheduler, const GroupConsumer& consumer, const GroupConsumerOptions& options, Warn warn);

  // Sends the next request, if one is due.
  void tick();
  [[nodiscard]] bool is_reached() const;
  // An error matters only when the member has read its own partitions. Requests resume once it is taken.
  [[nodiscard]] bool has_error() const { return error_ && consumer_.reached_all_end_offsets(); }
  ClientError take_error() { return *std::exchange(error_, std::nullopt); }

 private:
  using Offsets = std::map<TopicPartition, Offset>;

  template <class T>
  auto on_response(void (GroupEnd::*then)(const T&));
  void on_ends(const Offsets& ends) { ends_ = ends; }
  void on_committed(const admin::CommittedOffsets& committed);
  // The first partition whose end is not committed, among this member's or among the others; null if there is none.
  [[nodiscard]] const TopicPartition* find_unfinished(bool is_owned) const;

  admin::Scheduler& scheduler_;
  const GroupConsumer& consumer_;
  const std::string group_;
  const std::vector<std::string> topics_;
  const Duration takeover_time_;  // until the partitions of a dead member arrive here
  const Duration poll_interval_max_;
  const Warn warn_;
  std::optional<Offsets> ends_;  // that the group has not committed yet
  // The group's committed offsets in the unfinished partitions.
  Offsets committed_;
  std::optional<Instant> unchanged_since_;
  Instant next_request_;
  bool is_requesting_ = false;
  bool has_warned_ = false;
  bool has_given_up_ = false;
  std::optional<ClientError> error_;
};

}  // namespace ottla
