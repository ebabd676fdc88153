// The in-memory state of a classic group, which is soft state. The durable part is written when a generation is
// complete (ClassicGroupRecord in group_state.h), and a load rebuilds the group from that. If a rebalance was in
// progress, its members start it again.
//
//   empty                  no members
//   preparing_rebalance    JoinGroup responses wait until all members have joined, or until the rebalance timeout
//   completing_rebalance   everyone has joined; SyncGroup responses wait for the leader's assignment
//   stable                 every member has its assignment, or may fetch it
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/coordinators/group/group_reply.h"
#include "core/coordinators/group/state/group_state.h"
#include "core/foundation/base/keyed_hash.h"
#include "core/protocol/wire/messages/11_join_group.h"

namespace ottla {

enum class ClassicGroupState : uint8_t { empty, preparing_rebalance, completing_rebalance, stable };
// Returns the state's name as Kafka's tools print it, such as "PreparingRebalance".
std::string_view text(ClassicGroupState state);

struct ClassicMember {
  using Protocol = ClassicMemberMetadata::Protocol;

  std::string id;
  std::optional<std::string> instance;
  std::string client_id;
  std::string client_host;
  Duration rebalance_timeout;
  Duration session_timeout;
  // The member lists its protocols in order of preference.
  std::vector<Protocol> protocols;
  std::string assignment;

  // A new member is waiting for its first JoinGroup response, and cannot send heartbeats yet.
  bool is_new = false;
  // These are the replies to the member's JoinGroup and SyncGroup requests while those requests wait.
  GroupReplyPtr awaiting_join;
  GroupReplyPtr awaiting_sync;
  Instant expires;

  // Returns the member's metadata for a protocol, or an empty string if the member does not support that protocol.
  [[nodiscard]] std::string_view metadata(std::string_view protocol) const;
  [[nodiscard]] bool supports_protocol(std::string_view protocol) const;
  [[nodiscard]] auto owned_parts() const {
    return std::tie(id, instance, client_id, client_host, protocols, assignment);
  }
};

class ClassicGroup {
 public:
  explicit ClassicGroup(std::string id) : id_(std::move(id)) {}
  // Rebuilds a group from its record. Every member's session starts at `now`.
  ClassicGroup(std::string id, const ClassicGroupRecord& group, Instant now);
  // Makes a stable group of the protocol type "consumer". Returns nothing if the members have no protocol in common.
  static std::optional<ClassicGroup> of_members(std::string id, int32_t generation, std::vector<ClassicMember> members,
                                                Timestamp wall);

  [[nodiscard]] const std::string& id() const { return id_; }

  ClassicGroupState state = ClassicGroupState::empty;
  // The first rebalance of an empty group waits for more members, even when all known members have joined.
  bool is_initial_rebalance = false;
  // The initial rebalance delay is extended if a member has joined since its last extension.
  bool new_member_added = false;
  // The wait for more members before an empty group's first rebalance may still be extended by this much.
  Duration initial_delay_remaining;
  int32_t generation = 0;
  std::optional<std::string> protocol_type;
  std::optional<std::string> protocol;
  std::optional<std::string> leader;
  // The group entered its current state at this time.
  Timestamp since = Timestamp::none();
  std::map<std::string, ClassicMember, std::less<>> members;
  // Maps the instance id of each static member to its member id.
  std::map<std::string, std::string, std::less<>> static_members;
  // These member ids were given to clients that have yet to join with them. Each id expires at its deadline.
  std::map<std::string, Instant, std::less<>> pending;
  // These members have not sent SyncGroup in the current generation.
  std::set<std::string, std::less<>> pending_sync_members;
  // Holds the sorted hashes of the topics that members subscribe to, or nothing if the subscriptions are unknown.
  std::optional<std::vector<size_t>> topics;
  Instant join_deadline = Instant::never();
  Instant sync_deadline = Instant::never();
  Instant next_timeout_check = Instant::never();
  CoordinatorMemory::Charge charge;
  // The group's memory is charged to the user who joined last.
  std::string owner;

  // The memory estimate counts the group id three times, because ClassicGroups keeps two more copies of the id.
  [[nodiscard]] auto owned_parts() const {
    return std::tie(id_, id_, id_, protocol_type, protocol, leader, members, static_members, pending,
                    pending_sync_members, topics);
  }

  [[nodiscard]] size_t memory_size() const {
    return sizeof(*this) + 2 * (kTreeNodeOverhead + sizeof(std::string)) + owned_size(*this);
  }

  [[nodiscard]] ClassicMember* find(std::string_view member);
  [[nodiscard]] bool is_leader(std::string_view member) const { return leader == member; }
  // Validates a member's id and instance id. Returns none, unknown_member_id or fenced_instance_id.
  [[nodiscard]] ErrorCode check_member(std::string_view member, const wire::Nullable<wire::String>& instance) const;

  // --- Subscriptions. They are known only for the protocol type "consumer".
  [[nodiscard]] bool uses_consumer_protocol() const { return protocol_type == "consumer"; }
  [[nodiscard]] bool is_subscribed_to(std::string_view topic) const {
    return topics ? std::ranges::binary_search(*topics, KeyedHash()(topic)) : uses_consumer_protocol();
  }
  // Returns whether offsets may expire in topics that no member subscribes to. That requires known subscriptions, so a
  // group with members must be stable and have the protocol type "consumer".
  [[nodiscard]] bool offsets_may_expire() const;
  // Returns when the last member left. Returns none() while the group has members, or if it never had any.
  [[nodiscard]] Timestamp empty_since() const;

  // Returns whether a client that offers these protocols can become a member.
  [[nodiscard]] bool supports_protocols(std::string_view type,
                                        const wire::Array<wire::JoinGroupRequest::Protocol>& offered) const;
  [[nodiscard]] size_t joined_count() const;
  [[nodiscard]] bool all_joined() const { return joined_count() == members.size() && pending.empty(); }
  // Returns the longest rebalance timeout of any member.
  [[nodiscard]] Duration rebalance_timeout() const;

  ClassicMember& add(ClassicMember member, std::string_view type);
  void remove(std::string_view member);
  // Gives a static member the new member id with which it has rejoined.
  ClassicMember& rename(const std::string& member, const std::string& to);
  // Elects a leader among the members that have rejoined. Returns false if no member has rejoined.
  bool elect_joined_leader();
  void begin_generation(Timestamp wall);
  [[nodiscard]] std::string choose_protocol() const;

  [[nodiscard]] ClassicGroupRecord record() const;
  [[nodiscard]] Instant next_deadline() const;

 private:
  void update_subscribed_topics();

  std::string id_;
};

}  // namespace ottla
