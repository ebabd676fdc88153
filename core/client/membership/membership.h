// The state of a consumer group member, and the interface of the two group protocols. GroupMember chooses one of them;
// nobody else needs to know which.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/client/admin.h"
#include "core/client/offset_and_epoch.h"

namespace ottla {

using MemberPartitions = std::set<TopicPartition>;
using MemberOffsets = std::map<TopicPartition, OffsetAndEpoch>;

inline constexpr int32_t kJoinGroupEpoch = 0;
inline constexpr int32_t kLeaveGroupEpoch = -1;

// The client-side assignors. A classic group uses the first one in its members' lists that all support.
enum class ClassicAssignor : uint8_t { range, round_robin, cooperative_sticky };

struct MemberOptions {
  std::string group;
  std::string id;  // new for each process; in the classic protocol the coordinator assigns another one
  std::vector<std::string> topics;
  bool manual_assignment = false;  // the caller assigns partitions itself, until it subscribes
  Duration pattern_refresh_interval = Duration::from_s(300);  // between lookups of matching topics
  bool pattern_excludes_internal = true;
  std::optional<std::string> instance{};  // group.instance.id of a static member
  // The instance id of a member that is not static. With it, a restarted process gets the partitions of the one that
  // has crashed. Unlike a static member it leaves for good, and it goes on without the id if another member takes that.
  std::optional<std::string> takeover_id{};
  std::optional<std::string> rack{};
  Duration rebalance_timeout = Duration::from_s(300);  // how long it may take to revoke a partition

  // The server-side assignor applies only to the consumer protocol.
  std::optional<std::string> remote_assignor{};
  bool may_fall_back = true;  // to the classic protocol, when the coordinator or the group supports no other

  bool classic = false;  // uses the classic protocol, which the rest is for
  std::vector<ClassicAssignor> assignors{ClassicAssignor::range, ClassicAssignor::cooperative_sticky};
  Duration session_timeout = Duration::from_s(45);
  Duration heartbeat_interval = Duration::from_s(3);
};

struct Membership {
  std::string id;
  std::optional<std::string> instance{};  // with which it joins: the static id, or the takeover id
  // Whether it may take its instance id from another member. That ends with its first join, so two live members never
  // take the id from each other in turn.
  bool may_take_over = true;
  int32_t epoch = -1;      // the member's epoch, or the group's generation
  bool is_joined = false;  // the coordinator has accepted its join
  MemberPartitions assigned{};
  bool has_assignment = false;    // false while `assigned` is empty only because the assignment is still to come
  MemberPartitions owned{};       // what the caller really owns
  uint64_t times_lost = 0;        // how often it was fenced or removed from the group
  Instant session_valid_until{};  // the session cannot time out before then
  ErrorCode fatal_error = ErrorCode::none;

  // Resets the state before a join: the first one, or one after the member was fenced.
  void begin(bool was_lost) {
    if (was_lost) ++times_lost;
    is_joined = has_assignment = false;
    assigned.clear();
    owned.clear();
  }
  // False if it has none.
  bool drop_takeover_id(const MemberOptions& options) {
    if (options.instance || !instance) return false;
    instance.reset();
    return true;
  }
};

// Sends requests to a group's coordinator, and counts those in flight.
class CoordinatorClient {
 public:
  CoordinatorClient(ClientNetwork& client_network, ClientMetadata& client_metadata, ClientAdmin& client_admin,
                    const MemberOptions& member_options)
      : network(client_network), metadata(client_metadata), admin(client_admin), options(member_options) {}
  CoordinatorClient(const CoordinatorClient&) = delete;
  CoordinatorClient& operator=(const CoordinatorClient&) = delete;

  template <class Request, class Response>
  void send(std::function<void(Request&, wire::Arena&)> build, std::function<void(ErrorCode, const Response&)> done,
            wire::Version highest = wire::kVersionLast, ClientChannel channel = kGroupChannel,
            Duration extra_timeout = {}) {
    ++pending_responses;
    admin.call<Request, Response>(
        Duration::from_s(10),
        [build = std::move(build)](Request& request, wire::Arena& arena, wire::Version) { build(request, arena); },
        [this, done = std::move(done)](ErrorCode error, const Response& response) {
          --pending_responses;
          done(error, response);
        },
        highest, CoordinatorChannel{CoordinatorKey::of_group(options.group), channel, extra_timeout});
  }
  // Whether the error is retriable. If so, the coordinator is looked up again.
  bool should_retry(ErrorCode error) const {
    if (is_local(error) ? error == ErrorCode::unsupported_version : !is_retriable(error)) return false;
    admin.refresh_metadata();
    return true;
  }
  // For the heartbeats of consumer groups and share groups.
  template <class Request>
  void fill_subscription(Request& request, wire::Arena& arena) const {
    if (options.rack) request.rack_id = std::string_view(*options.rack);
    const auto names = arena.array<wire::String>(options.topics.size());
    for (size_t i = 0; i < names.size(); ++i) names[i] = std::string_view(options.topics[i]);
    request.subscribed_topic_names = names;
  }
  // False, and `assigned` is unchanged, if the name of a topic is not known yet.
  template <class Assignment>
  bool read_assignment(const Assignment& assignment, MemberPartitions& assigned) const {
    MemberPartitions read;
    for (const auto& topic : assignment.topic_partitions) {
      const std::string* name = metadata.name_of(topic.topic_id);
      if (name == nullptr) {
        metadata.refresh();
        return false;
      }
      for (const int32_t index : topic.partitions) read.insert({*name, PartitionIndex(index)});
    }
    assigned = std::move(read);
    return true;
  }
  [[nodiscard]] Instant now() const { return network.now(); }
  [[nodiscard]] Duration retry_backoff() const { return network.options().retry_backoff; }

  ClientNetwork& network;
  ClientMetadata& metadata;
  ClientAdmin& admin;
  const MemberOptions& options;
  size_t pending_responses = 0;
};

class GroupProtocol {
 public:
  GroupProtocol() = default;
  virtual ~GroupProtocol() = default;
  GroupProtocol(const GroupProtocol&) = delete;
  GroupProtocol& operator=(const GroupProtocol&) = delete;

  // Sends the next request, if one is due.
  virtual void tick() = 0;
  [[nodiscard]] virtual Instant next_deadline() const = 0;
  // The owned partitions have changed.
  virtual void on_owned_changed() = 0;
  // The subscription has changed.
  virtual void on_subscription_changed() = 0;
  virtual void leave() = 0;
  [[nodiscard]] virtual bool has_left() const = 0;
  // The coordinator does not support this protocol, or not for this group.
  [[nodiscard]] virtual bool is_unsupported() const { return false; }
};

}  // namespace ottla
