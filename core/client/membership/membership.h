// What a member of a consumer group is, and the interface of the two protocols in which it talks with the group's
// coordinator. GroupMember chooses one of them; nobody else needs to know which.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/client/admin.h"

namespace ottla {

using MemberPartitions = std::set<TopicPartition>;
using MemberOffsets = std::map<TopicPartition, Offset>;

// How the members of a classic group share out the partitions. They use the first one of their lists that all know.
enum class ClassicAssignor : uint8_t { range, round_robin, cooperative_sticky };

struct MemberOptions {
  std::string group;
  std::string id;  // a new one for each process; in the classic protocol the coordinator gives another one
  std::vector<std::string> topics;
  bool manual_assignment = false;  // the caller chooses its partitions itself, until it subscribes
  Duration pattern_refresh_interval = Duration::from_s(300);  // between looks for topics that match a pattern
  std::optional<std::string> instance{};                      // a static member
  std::optional<std::string> rack{};
  Duration rebalance_timeout = Duration::from_s(300);  // how long it may take to give up a partition

  // The classic protocol is used when this says so, and when the coordinator or the group know no other one.
  bool classic = false;
  std::vector<ClassicAssignor> assignors{ClassicAssignor::range, ClassicAssignor::cooperative_sticky};
  Duration session_timeout = Duration::from_s(45);
  Duration heartbeat_interval = Duration::from_s(3);
};

struct Membership {
  std::string id;
  int32_t epoch = -1;      // the member's epoch, or the group's generation
  bool is_joined = false;  // the group has answered since it joined
  MemberPartitions assigned{};
  bool has_assignment = false;  // `assigned` is what the group has decided, and not empty because that is still to come
  MemberPartitions owned{};     // what the caller really has
  uint64_t times_lost = 0;      // how often the group has gone on without it
  Instant session_valid_until{};  // the group cannot have gone on without it before
  ErrorCode refusal = ErrorCode::none;

  // The group has gone on without this member, or the member begins anew.
  void begin(bool was_lost) {
    if (was_lost) ++times_lost;
    is_joined = has_assignment = false;
    assigned.clear();
    owned.clear();
  }
};

// Asks the coordinator of a group, and counts the answers that are still to come.
class CoordinatorClient {
 public:
  static constexpr Duration kRetryBackoff = Duration::from_ms(50);  // after a failure

  CoordinatorClient(ClientNetwork& network, ClientMetadata& metadata, ClientAdmin& admin, const MemberOptions& options)
      : network(network), metadata(metadata), admin(admin), options(options) {}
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
  // Whether the same request may succeed later. Looks for the coordinator again then.
  bool should_retry(ErrorCode error) const {
    if (is_local(error) ? error == ErrorCode::unsupported_version : !is_retriable(error)) return false;
    admin.refresh_metadata();
    return true;
  }
  [[nodiscard]] Instant now() const { return network.now(); }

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
  // The member has other partitions than before.
  virtual void changed() = 0;
  // It wants other topics than before.
  virtual void resubscribed() = 0;
  virtual void leave() = 0;
  [[nodiscard]] virtual bool has_left() const = 0;
  // The coordinator cannot talk like this, or not about this group.
  [[nodiscard]] virtual bool is_unsupported() const { return false; }
};

}  // namespace ottla
