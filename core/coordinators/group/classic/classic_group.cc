#include "core/coordinators/group/classic/classic_group.h"

#include <algorithm>

#include "core/foundation/model/limits/groups.h"
#include "core/protocol/wire/records/consumer_protocol.h"

namespace ottla {

std::string_view text(ClassicGroupState state) {
  switch (state) {
    case ClassicGroupState::empty: return "Empty";
    case ClassicGroupState::preparing_rebalance: return "PreparingRebalance";
    case ClassicGroupState::completing_rebalance: return "CompletingRebalance";
    case ClassicGroupState::stable: return "Stable";
  }
  OTTLA_UNREACHABLE("a state without a text");
}

std::string_view ClassicMember::metadata(std::string_view protocol) const {
  for (const Protocol& supported : protocols) {
    if (supported.name == protocol) return supported.metadata;
  }
  return {};
}

bool ClassicMember::supports_protocol(std::string_view protocol) const {
  return std::any_of(protocols.begin(), protocols.end(),
                     [&](const Protocol& supported) { return supported.name == protocol; });
}

ClassicGroup::ClassicGroup(std::string id, const ClassicGroupRecord& group, Instant now) : id_(std::move(id)) {
  state = group.members.empty() ? ClassicGroupState::empty : ClassicGroupState::stable;
  generation = group.generation;
  if (!group.protocol_type.empty()) protocol_type = group.protocol_type;
  protocol = group.protocol;
  // No coordinator writes such a record, but one must not end the process.
  if (!protocol && !group.members.empty()) protocol = "";
  since = group.since;
  for (const ClassicMemberRecord& written : group.members) {
    ClassicMember member;
    member.id = written.id;
    member.instance = written.instance;
    member.client_id = written.client_id;
    member.client_host = written.client_host;
    member.rebalance_timeout = written.rebalance_timeout;
    member.session_timeout = written.session_timeout;
    member.protocols = {{.name = protocol.value_or(""), .metadata = written.subscription}};
    member.assignment = written.assignment;
    member.expires = now + written.session_timeout;
    add(std::move(member), group.protocol_type);
  }
  if (group.leader && members.contains(*group.leader)) leader = group.leader;
  update_subscribed_topics();
}

std::optional<ClassicGroup> ClassicGroup::of_members(std::string id, int32_t generation,
                                                     std::vector<ClassicMember> members, Timestamp wall) {
  const auto& offered = members.front().protocols;
  const bool shared = std::any_of(offered.begin(), offered.end(), [&](const ClassicMember::Protocol& candidate) {
    return std::all_of(members.begin(), members.end(),
                       [&](const ClassicMember& other) { return other.supports_protocol(candidate.name); });
  });
  if (!shared) return std::nullopt;
  ClassicGroup group(std::move(id));
  for (ClassicMember& member : members) group.add(std::move(member), "consumer");
  group.state = ClassicGroupState::stable;
  group.generation = generation;
  group.protocol = group.choose_protocol();
  group.since = wall;
  group.update_subscribed_topics();
  return group;
}

ClassicMember* ClassicGroup::find(std::string_view member) {
  const auto found = members.find(member);
  return found == members.end() ? nullptr : &found->second;
}

ErrorCode ClassicGroup::check_member(std::string_view member, const wire::Nullable<wire::String>& instance) const {
  if (instance) {
    const auto known = static_members.find(instance->view());
    if (known == static_members.end()) return ErrorCode::unknown_member_id;
    if (known->second != member) return ErrorCode::fenced_instance_id;
  }
  return members.contains(member) ? ErrorCode::none : ErrorCode::unknown_member_id;
}

bool ClassicGroup::offsets_may_expire() const {
  if (!protocol_type || state == ClassicGroupState::empty) return true;
  return uses_consumer_protocol() && topics.has_value() && state == ClassicGroupState::stable;
}

Timestamp ClassicGroup::empty_since() const {
  return protocol_type && state == ClassicGroupState::empty ? since : Timestamp::none();
}

bool ClassicGroup::supports_protocols(std::string_view type,
                                      const wire::Array<wire::JoinGroupRequest::Protocol>& offered) const {
  if (members.empty()) return !type.empty() && !offered.empty();
  if (protocol_type != type) return false;
  return std::any_of(offered.begin(), offered.end(), [&](const wire::JoinGroupRequest::Protocol& candidate) {
    return std::all_of(members.begin(), members.end(),
                       [&](const auto& entry) { return entry.second.supports_protocol(candidate.name.view()); });
  });
}

size_t ClassicGroup::joined_count() const {
  return static_cast<size_t>(std::count_if(members.begin(), members.end(),
                                           [](const auto& entry) { return entry.second.awaiting_join != nullptr; }));
}

Duration ClassicGroup::rebalance_timeout() const {
  Duration longest;
  for (const auto& [id, member] : members) longest = std::max(longest, member.rebalance_timeout);
  return longest;
}

ClassicMember& ClassicGroup::add(ClassicMember member, std::string_view type) {
  if (members.empty()) protocol_type = std::string(type);
  if (!leader) leader = member.id;
  if (member.instance) static_members[*member.instance] = member.id;
  pending.erase(member.id);
  const std::string id = member.id;
  return members[id] = std::move(member);
}

void ClassicGroup::remove(std::string_view member) {
  if (const auto given = pending.find(member); given != pending.end()) pending.erase(given);
  if (const auto not_synced = pending_sync_members.find(member); not_synced != pending_sync_members.end())
    pending_sync_members.erase(not_synced);
  const auto found = members.find(member);
  if (found == members.end()) return;
  const ClassicMember& removed = found->second;
  if (removed.instance && static_members[*removed.instance] == removed.id) static_members.erase(*removed.instance);
  const bool was_leader = is_leader(member);
  members.erase(found);
  if (!was_leader) return;
  leader.reset();
  if (!members.empty()) leader = members.begin()->first;
}

ClassicMember& ClassicGroup::rename(const std::string& member, const std::string& to) {
  auto node = members.extract(member);
  node.key() = to;
  node.mapped().id = to;
  static_members[*node.mapped().instance] = to;
  if (pending_sync_members.erase(member) > 0) pending_sync_members.insert(to);
  if (is_leader(member)) leader = to;
  return members.insert(std::move(node)).position->second;
}

bool ClassicGroup::elect_joined_leader() {
  if (leader && members.at(*leader).awaiting_join != nullptr) return true;
  for (const auto& [id, member] : members) {
    if (member.awaiting_join == nullptr) continue;
    leader = id;
    return true;
  }
  return false;
}

// Each member votes for its most preferred protocol among those that every member supports. In a tie the first name
// wins.
std::string ClassicGroup::choose_protocol() const {
  std::set<std::string_view> shared;
  for (const ClassicMember::Protocol& offered : members.begin()->second.protocols) {
    if (std::ranges::all_of(members, [&](const auto& other) { return other.second.supports_protocol(offered.name); }))
      shared.insert(offered.name);
  }
  std::map<std::string, size_t, std::less<>> votes;
  for (const auto& [id, member] : members) {
    const auto first =
        std::ranges::find_if(member.protocols, [&](const auto& offered) { return shared.contains(offered.name); });
    if (first != member.protocols.end()) ++votes[first->name];
  }
  OTTLA_ASSERT(!votes.empty());  // supports_protocols() lets in only members that share a protocol with the others
  return std::max_element(votes.begin(), votes.end(), [](const auto& a, const auto& b) { return a.second < b.second; })
      ->first;
}

void ClassicGroup::begin_generation(Timestamp wall) {
  generation = generation == INT32_MAX ? 1 : generation + 1;
  is_initial_rebalance = false;
  pending_sync_members.clear();
  since = wall;
  if (members.empty()) {
    state = ClassicGroupState::empty;
    protocol.reset();
    leader.reset();
  } else {
    state = ClassicGroupState::completing_rebalance;
    protocol = choose_protocol();
  }
  update_subscribed_topics();
}

void ClassicGroup::update_subscribed_topics() {
  topics.reset();
  if (!uses_consumer_protocol()) return;
  std::vector<size_t> hashes;
  for (const auto& [id, member] : members) {
    // Later versions only add fields at the end.
    const BytesView bytes = BytesView::of(member.metadata(protocol.value_or("")));
    wire::Arena arena;
    wire::ConsumerProtocolSubscription read;
    const size_t count_max = limits::kGroupTopicsMax - hashes.size();
    if (bytes.size() < 2 ||
        !wire::decode_prefix(wire::message_of<decltype(read)>(), bytes.from(2), 0, arena, &read, count_max).ok())
      return;
    for (const wire::String& topic : read.topics) hashes.push_back(KeyedHash()(topic.view()));
  }
  hashes = as_set(std::move(hashes));
  topics.emplace(hashes.begin(), hashes.end());
}

ClassicGroupRecord ClassicGroup::record() const {
  ClassicGroupRecord group{.protocol_type = protocol_type.value_or(""),
                           .generation = generation,
                           .protocol = protocol,
                           .leader = leader,
                           .since = since,
                           .members = {}};
  for (const auto& [id, member] : members) {
    group.members.push_back({.id = member.id,
                             .instance = member.instance,
                             .client_id = member.client_id,
                             .client_host = member.client_host,
                             .rebalance_timeout = member.rebalance_timeout,
                             .session_timeout = member.session_timeout,
                             .subscription = std::string(member.metadata(protocol.value_or(""))),
                             .assignment = member.assignment});
  }
  return group;
}

Instant ClassicGroup::next_deadline() const {
  Instant next = std::min(join_deadline, sync_deadline);
  for (const auto& [id, member] : members) next = std::min(next, member.expires);
  for (const auto& [id, until] : pending) next = std::min(next, until);
  return next;
}

}  // namespace ottla
