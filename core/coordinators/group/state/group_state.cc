#include "core/coordinators/group/state/group_state.h"

#include <optional>
#include <string>
#include <utility>

#include "core/coordinators/group/state/membership_records.h"
#include "core/coordinators/group/state/record_replay.h"
#include "core/protocol/wire/internal_records.h"
#include "core/protocol/wire/records/classic_group.h"
#include "core/protocol/wire/records/group_offsets.h"

namespace ottla {
namespace {

std::optional<std::string> owned(const wire::Nullable<wire::String>& text) {
  if (text.is_null()) return std::nullopt;
  return std::string(text->view());
}

CommittedOffset offset_of(const wire::OffsetCommitValue& value, Offset written_at) {
  CommittedOffset offset{.offset = Offset(value.offset),
                         .leader_epoch = LeaderEpoch(value.leader_epoch),
                         .metadata = std::string(value.metadata.view()),
                         .committed_at = Timestamp::from_ms(value.commit_timestamp),
                         .expires_at = std::nullopt,
                         .written_at = written_at};
  if (value.expire_timestamp != -1) offset.expires_at = Timestamp::from_ms(value.expire_timestamp);
  return offset;
}

ClassicGroupRecordPtr group_of(const wire::GroupMetadataValue& value) {
  auto group = std::make_shared<ClassicGroupRecord>();
  group->protocol_type = value.protocol_type.view();
  group->generation = value.generation;
  group->protocol = owned(value.protocol);
  group->leader = owned(value.leader);
  group->since = Timestamp::from_ms(value.current_state_timestamp);
  for (const auto& member : value.members) {
    const Duration session = Duration::from_ms(member.session_timeout);
    group->members.push_back(
        {.id = std::string(member.member_id.view()),
         .instance = owned(member.group_instance_id),
         .client_id = std::string(member.client_id.view()),
         .client_host = std::string(member.client_host.view()),
         .rebalance_timeout = member.rebalance_timeout == -1 ? session : Duration::from_ms(member.rebalance_timeout),
         .session_timeout = session,
         .subscription = std::string(member.subscription.view().text()),
         .assignment = std::string(member.assignment.view().text())});
  }
  return group;
}

}  // namespace

bool GroupState::replay(const ReplayedRecord& record, wire::Arena& arena) {
  arena.reset();
  const auto key = wire::parse_record_envelope(wire::RecordFamily::group_key, record.key);
  if (!key.ok()) return false;
  const auto by_group = [](const wire::GroupMetadataKey& of) { return of.group.view(); };
  if (const auto replayed = replay_kind<wire::GroupMetadataKey, wire::GroupMetadataValue>(*key, record, arena, classic,
                                                                                          by_group, group_of))
    return *replayed;
  const auto commit = decode_as<wire::OffsetCommitKey>(*key, arena);
  if (!commit) return shares.replay(*key, record, arena) || replay_reconciling(*key, record, arena);
  const OffsetKeyView at(commit->group, commit->topic, PartitionIndex(commit->partition));
  if (!record.value) {
    offsets.erase(at);
    remove_pending_offsets(at);
    return true;
  }
  const auto value = decode_value<wire::OffsetCommitValue>(*record.value, arena);
  if (!value) return false;
  CommittedOffset offset = offset_of(*value, record.offset);
  if (record.transaction.producer == kNoProducer) {
    offsets.set(at, std::move(offset));
    return true;
  }
  add_pending_offset(record.transaction.producer, at, std::move(offset));
  return true;
}

void GroupState::add_pending_offset(ProducerId producer, const OffsetKeyView& at, CommittedOffset offset) {
  const PendingKey of_producer{producer, OffsetKey(at)};
  if (pending.find(of_producer) == nullptr) {
    const std::vector<ProducerId>* known = unstable.find(at);
    std::vector<ProducerId> all = known == nullptr ? std::vector<ProducerId>() : *known;
    all.push_back(producer);
    unstable.set(at, std::move(all));
  }
  pending.set(of_producer, std::move(offset));
}

void GroupState::remove_pending_offsets(const OffsetKeyView& at) {
  const std::vector<ProducerId>* producers = unstable.find(at);
  if (producers == nullptr) return;
  for (const ProducerId producer : *producers) pending.erase(PendingKey{producer, OffsetKey(at)});
  unstable.erase(at);
}

// An offset that was committed outside the transaction, after the transaction had staged its own, is newer and stays.
void GroupState::replay_end_transaction_marker(const ProducerIdAndEpoch& transaction, bool committed) {
  std::vector<std::pair<OffsetKey, CommittedOffset>> staged;
  pending.for_each_from(transaction.producer, [&](const PendingKey& key, const CommittedOffset& offset) {
    if (key.producer != transaction.producer) return false;
    staged.emplace_back(key.key, offset);
    return true;
  });
  for (auto& [key, offset] : staged) {
    pending.erase(PendingKey{transaction.producer, key});
    std::vector<ProducerId> others = *unstable.find(key);
    std::erase(others, transaction.producer);
    others.empty() ? unstable.erase(key) : unstable.set(key, std::move(others));
    const CommittedOffset* known = offsets.find(key);
    if (committed && (known == nullptr || known->written_at < offset.written_at)) offsets.set(key, std::move(offset));
  }
}

bool GroupState::has_offsets(std::string_view group, bool committed) const {
  bool found = false;
  const auto look = [&](const OffsetKey& key, const auto&) {
    found = key.group == group;
    return false;
  };
  const OffsetKeyView first(group, {}, PartitionIndex(INT32_MIN));
  if (committed) {
    offsets.for_each_committed_from(first, look);
  } else {
    offsets.for_each_from(first, look);
    if (!found) found = has_pending(group);
  }
  return found;
}

bool GroupState::has_pending(std::string_view group) const {
  bool found = false;
  unstable.for_each_from(OffsetKeyView(group, {}, PartitionIndex(INT32_MIN)), [&](const OffsetKey& key, const auto&) {
    found = key.group == group;
    return false;
  });
  return found;
}

std::vector<OffsetKey> GroupState::offset_keys(std::string_view group) const {
  std::vector<OffsetKey> keys;
  const OffsetKeyView first(group, {}, PartitionIndex(INT32_MIN));
  offsets.for_each_from(first, [&](const OffsetKey& key, const auto&) {
    if (key.group != group) return false;
    keys.push_back(key);
    return true;
  });
  unstable.for_each_from(first, [&](const OffsetKey& key, const auto&) {
    if (key.group != group) return false;
    if (offsets.find(key) == nullptr) keys.push_back(key);
    return true;
  });
  return keys;
}

// The search jumps over the offsets in other topics.
std::vector<OffsetKey> GroupState::offset_keys_in(const std::set<std::string, std::less<>>& topics) const {
  std::vector<OffsetKey> keys;
  for (std::optional<OffsetKey> from = first_key_of({}); from.has_value();) {
    offsets.for_each_from(*std::exchange(from, std::nullopt), [&](const OffsetKey& key, const auto&) {
      const auto next = topics.lower_bound(key.topic);
      if (next == topics.end()) {
        from = first_key_after(key.group);
      } else if (*next != key.topic) {
        from = OffsetKey{key.group, *next, PartitionIndex(INT32_MIN)};
      } else {
        keys.push_back(key);
      }
      return !from.has_value();
    });
  }
  unstable.for_each([&](const OffsetKey& key, const auto&) {
    if (topics.contains(key.topic) && offsets.find(key) == nullptr) keys.push_back(key);
    return true;
  });
  return keys;
}

std::optional<std::string> GroupState::first_group_from(const std::string& from) const {
  std::optional<std::string> first;
  const auto take = [&](const std::string& id, const auto&) {
    if (!first.has_value() || id < *first) first = id;
    return false;
  };
  offsets.for_each_from(first_key_of(from),
                        [&](const OffsetKey& key, const auto& value) { return take(key.group, value); });
  classic.for_each_from(from, take);
  consumers.groups.for_each_from(from, take);
  streams.groups.for_each_from(from, take);
  return first;
}

// --- Consumer groups and streams groups

namespace {

struct RecordReplay {
  const wire::RecordEnvelope& key;
  const ReplayedRecord& record;
  wire::Arena& arena;

  // False: the record is of another type, or cannot be read.
  template <class K, class V, class Map>
  bool into(Map& map) const {
    return replay_kind<K, V>(key, record, arena, map, map_key<K>, map_value<V>) == true;
  }
  template <class State, class Types = MembershipRecordTypes<State>>
  bool into_any_of(State& state) const {
    return into<typename Types::GroupKey, typename Types::GroupValue>(state.groups) ||
           into<typename Types::TargetMetadataKey, typename Types::TargetMetadataValue>(state.target_metadata) ||
           into<typename Types::MemberKey, typename Types::MemberValue>(state.members) ||
           into<typename Types::TargetKey, typename Types::TargetValue>(state.targets) ||
           into<typename Types::AssignmentKey, typename Types::AssignmentValue>(state.assignments);
  }

  template <class K>
  static auto map_key(const K& of) {
    if constexpr (requires { of.member_id; }) {
      return MemberKeyView(of.group_id, of.member_id);
    } else if constexpr (requires { of.regular_expression; }) {
      return PatternKeyView(of.group_id, of.regular_expression);
    } else {
      return of.group_id.view();
    }
  }
  template <class V>
  static auto map_value(const V& value) {
    if constexpr (requires { value.assignment_timestamp; }) {
      return TargetAssignmentMetadata{value.assignment_epoch, Timestamp::from_ms(value.assignment_timestamp)};
    } else {
      return read_value(value);
    }
  }
};

}  // namespace

bool GroupState::replay_reconciling(const wire::RecordEnvelope& key, const ReplayedRecord& record, wire::Arena& arena) {
  using namespace wire;
  const RecordReplay replay{key, record, arena};
  return replay.into_any_of(consumers) || replay.into_any_of(streams) ||
         replay.into<ConsumerGroupRegularExpressionKey, ConsumerGroupRegularExpressionValue>(consumer_patterns) ||
         replay.into<StreamsGroupTopologyKey, StreamsGroupTopologyValue>(topologies);
}

// --- The state as text. Every struct is taken apart by a structured binding, so this does not compile when a struct
// gets a field that is not printed here.

namespace {

class Dump {
 public:
  template <class... Parts>
  void line(const Parts&... parts) {
    (add(parts), ...);
    text_ += '\n';
  }
  template <class Map>
  void lines(const char* kind, const Map& map) {
    map.for_each([&](const auto& key, const auto& value) {
      this->line(kind, key, " ", value);
      return true;
    });
  }
  std::string take() { return std::move(text_); }

 private:
  void add(const char* text) { text_ += text; }
  void add(const std::string& text) { text_ += '"' + text + '"'; }  // quoted, so that parts cannot run together
  void add(int64_t number) { text_ += std::to_string(number); }
  void add(int32_t number) { text_ += std::to_string(number); }
  void add(Duration span) { text_ += std::to_string(span.ns()); }
  void add(Timestamp at) { text_ += std::to_string(at.ms()); }
  void add(Offset offset) { text_ += std::to_string(offset.value()); }
  void add(LeaderEpoch epoch) { text_ += std::to_string(epoch.value()); }
  void add(PartitionIndex index) { text_ += std::to_string(index.value()); }
  void add(ProducerId producer) { text_ += std::to_string(producer.value()); }
  void add(const TopicId& topic) { text_ += topic.text(); }
  void add(ReconciliationState state) { add(static_cast<int32_t>(state)); }
  void add(TaskRole role) { add(role == TaskRole::active ? "active" : "standby"); }
  void add(const TopologyPtr& topology) { add(*topology); }
  template <class T>
  void add(const std::optional<T>& value) {
    value ? add(*value) : add("-");
  }
  template <class T>
  void add(const std::vector<T>& values) {
    for (const T& value : values) fields(value);
  }
  // Any struct with two fields.
  template <class Pair, std::enable_if_t<std::is_class_v<Pair>, int> = 0>
  void add(const Pair& pair) {
    const auto& [first, second] = pair;
    fields(first, second);
  }
  void add(const ConsumerMember& value) {
    const auto& [instance, rack, client_id, client_host, topics, pattern, rebalance, assignor, classic] = value;
    fields(instance, rack, client_id, client_host, topics, pattern, rebalance, assignor, classic);
  }
  void add(const ConsumerPattern& value) {
    const auto& [topics, image_end, at] = value;
    fields(topics, image_end, at);
  }
  template <class Unit>
  void add(const CurrentAssignment<Unit>& value) {
    const auto& [epoch, previous_epoch, state, assigned, revoking, assignment_epochs] = value;
    fields(epoch, previous_epoch, state, assigned, revoking, assignment_epochs);
  }
  void add(const AssignedTask& value) {
    const auto& [role, subtopology, partition] = value;
    fields(role, subtopology, partition);
  }
  void add(const StreamsGroup& value) {
    const auto& [epoch, metadata_hash, validated_topology_epoch, standby_replicas] = value;
    fields(epoch, metadata_hash, validated_topology_epoch, standby_replicas);
  }
  void add(const StreamsMember& value) {
    const auto& [instance, rack, client_id, client_host, rebalance, topology_epoch, process, endpoint, tags] = value;
    fields(instance, rack, client_id, client_host, rebalance, topology_epoch, process, endpoint, tags);
  }
  void add(const StreamsTopic& value) {
    const auto& [name, partition_count, replication_factor, configs] = value;
    fields(name, partition_count, replication_factor, configs);
  }
  void add(const Subtopology& value) {
    const auto& [id, sources, repartition_sources, repartition_sinks, changelogs, copartitions] = value;
    fields(id, sources, repartition_sources, repartition_sinks, changelogs, copartitions);
  }
  template <class... Parts>
  void fields(const Parts&... parts) {
    text_ += '(';
    ((add(parts), text_ += ' '), ...);
    text_.back() = ')';
  }

  std::string text_;
};

void dump(Dump& out, const char* kind, const OffsetKey& key, const CommittedOffset& committed) {
  const auto& [group, topic, partition] = key;
  const auto& [offset, leader_epoch, metadata, committed_at, expires_at, written_at] = committed;
  out.line(kind, group, topic, partition, " offset ", offset, " epoch ", leader_epoch, " metadata ", metadata, " at ",
           committed_at, " expires ", expires_at, " record ", written_at);
}

template <class State>
void dump_membership(Dump& out, const char* kind, const State& state) {
  const auto& [groups, target_metadata, members, targets, assignments] = state;
  out.lines(kind, groups);
  out.lines("target of ", target_metadata);
  out.lines("member ", members);
  out.lines("target ", targets);
  out.lines("current ", assignments);
}

void dump(Dump& out, const ClassicMemberRecord& member) {
  const auto& [id, instance, client_id, client_host, rebalance, session, subscription, assignment] = member;
  out.line("  member ", id, " instance ", instance, " client ", client_id, client_host, " rebalance ", rebalance,
           " session ", session, " subscription ", subscription, " assignment ", assignment);
}

void dump(Dump& out, const std::string& id, const ClassicGroupRecord& group) {
  const auto& [type, generation, protocol, leader, since, members] = group;
  out.line("classic ", id, " type ", type, " generation ", generation, " protocol ", protocol, " leader ", leader,
           " since ", since);
  for (const ClassicMemberRecord& member : members) dump(out, member);
}

}  // namespace

std::string GroupState::dump() const {
  Dump out;
  const auto& [all_offsets, all_pending, all_unstable, all_classic, all_consumers, patterns, all_streams,
               all_topologies, all_shares] = *this;
  all_offsets.for_each([&](const OffsetKey& key, const CommittedOffset& committed) {
    ottla::dump(out, "offset ", key, committed);
    return true;
  });
  all_pending.for_each([&](const PendingKey& key, const CommittedOffset& committed) {
    const auto& [producer, at] = key;
    out.line("pending of ", producer);
    ottla::dump(out, "  ", at, committed);
    return true;
  });
  all_unstable.for_each([&](const OffsetKey& key, const std::vector<ProducerId>& producers) {
    const auto& [group, topic, partition] = key;
    out.line("unstable ", group, topic, partition, " by ", producers);
    return true;
  });
  all_classic.for_each([&](const std::string& id, const ClassicGroupRecordPtr& group) {
    ottla::dump(out, id, *group);
    return true;
  });
  dump_membership(out, "consumer ", all_consumers);
  out.lines("pattern ", patterns);
  dump_membership(out, "streams ", all_streams);
  out.lines("topology ", all_topologies);
  return out.take() + all_shares.dump();
}

}  // namespace ottla
