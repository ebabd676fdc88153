#include "core/group/state/group_state.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "core/group/state/record_replay.h"
#include "core/wire/codec.h"
#include "core/wire/internal_records.h"
#include "core/wire/records/classic_group.h"
#include "core/wire/records/consumer_group.h"
#include "core/wire/records/group_offsets.h"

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
  if (const auto group = decode_as<wire::GroupMetadataKey>(*key, arena)) {
    if (!record.value) {
      classic.erase(group->group.view());
      return true;
    }
    const auto value = decode_value<wire::GroupMetadataValue>(*record.value, arena);
    if (value) classic.set(group->group.view(), group_of(*value));
    return value.has_value();
  }
  const auto commit = decode_as<wire::OffsetCommitKey>(*key, arena);
  if (!commit) return shares.replay(*key, record, arena) || replay_consumer(*key, record, arena);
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
  consumer_groups.for_each_from(from, take);
  return first;
}

// --- The six record types of a consumer group

namespace {

template <class Topics>
Partitions partitions_in(const Topics& topics) {
  Partitions partitions;
  for (const auto& topic : topics) {
    for (const int32_t index : topic.partitions) partitions.push_back({topic.topic_id, PartitionIndex(index)});
  }
  std::sort(partitions.begin(), partitions.end());
  return partitions;
}

ConsumerMember member_in(const wire::ConsumerGroupMemberMetadataValue& value) {
  ConsumerMember member{.instance = owned(value.instance_id),
                        .rack = owned(value.rack_id),
                        .client_id = std::string(value.client_id.view()),
                        .client_host = std::string(value.client_host.view()),
                        .topics = {},
                        .pattern = owned(value.subscribed_topic_regex),
                        .rebalance_timeout = Duration::from_ms(value.rebalance_timeout_ms),
                        .assignor = owned(value.server_assignor),
                        .classic = std::nullopt};
  for (const wire::String& topic : value.subscribed_topic_names) member.topics.emplace_back(topic.view());
  std::sort(member.topics.begin(), member.topics.end());
  if (member.pattern == "") member.pattern.reset();
  if (value.classic_member_metadata) {
    ClassicMemberMetadata& classic = member.classic.emplace();
    classic.session_timeout = Duration::from_ms(value.classic_member_metadata->session_timeout_ms);
    for (const auto& protocol : value.classic_member_metadata->supported_protocols) {
      classic.protocols.push_back({std::string(protocol.name.view()), std::string(protocol.metadata.view().text())});
    }
  }
  return member;
}

ConsumerPattern pattern_in(const wire::ConsumerGroupRegularExpressionValue& value) {
  ConsumerPattern pattern{.topics = {}, .image_end = Offset(value.version), .at = Timestamp::from_ms(value.timestamp)};
  for (const wire::String& topic : value.topics) pattern.topics.emplace_back(topic.view());
  std::sort(pattern.topics.begin(), pattern.topics.end());
  return pattern;
}

CurrentAssignment current_in(const wire::ConsumerGroupCurrentMemberAssignmentValue& value) {
  return {.epoch = value.member_epoch,
          .previous_epoch = value.previous_member_epoch,
          .state = static_cast<CurrentAssignment::State>(value.state),
          .assigned = partitions_in(value.assigned_partitions),
          .revoking = partitions_in(value.partitions_pending_revocation)};
}

}  // namespace

bool GroupState::replay_consumer(const wire::RecordEnvelope& key, const ReplayedRecord& record, wire::Arena& arena) {
  const auto by_group = [](const auto& of) { return of.group_id.view(); };
  const auto by_member = [](const auto& of) { return MemberKeyView(of.group_id.view(), of.member_id.view()); };
  using namespace wire;
  if (const auto done = replay_kind<ConsumerGroupMetadataKey, ConsumerGroupMetadataValue>(
          key, record, arena, consumer_groups, by_group, [](const auto& value) {
            return ConsumerGroup{.epoch = value.epoch, .metadata_hash = value.metadata_hash};
          })) {
    return *done;
  }
  if (const auto done =
          replay_kind<ConsumerGroupTargetAssignmentMetadataKey, ConsumerGroupTargetAssignmentMetadataValue>(
              key, record, arena, consumer_targets, by_group, [](const auto& value) {
                return TargetAssignmentMetadata{.epoch = value.assignment_epoch,
                                                .computed_at = Timestamp::from_ms(value.assignment_timestamp)};
              })) {
    return *done;
  }
  if (const auto done = replay_kind<ConsumerGroupMemberMetadataKey, ConsumerGroupMemberMetadataValue>(
          key, record, arena, consumer_members, by_member, [](const auto& value) { return member_in(value); })) {
    return *done;
  }
  if (const auto done = replay_kind<ConsumerGroupTargetAssignmentMemberKey, ConsumerGroupTargetAssignmentMemberValue>(
          key, record, arena, member_targets, by_member,
          [](const auto& value) { return partitions_in(value.topic_partitions); })) {
    return *done;
  }
  if (const auto done = replay_kind<ConsumerGroupCurrentMemberAssignmentKey, ConsumerGroupCurrentMemberAssignmentValue>(
          key, record, arena, current_assignments, by_member, [](const auto& value) { return current_in(value); })) {
    return *done;
  }
  if (const auto done = replay_kind<ConsumerGroupRegularExpressionKey, ConsumerGroupRegularExpressionValue>(
          key, record, arena, consumer_patterns,
          [](const auto& of) { return PatternKeyView(of.group_id.view(), of.regular_expression.view()); },
          [](const auto& value) { return pattern_in(value); })) {
    return *done;
  }
  return false;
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
  std::string take() { return std::move(text_); }

 private:
  void add(const char* text) { text_ += text; }
  void add(const std::string& text) { text_ += '"' + text + '"'; }  // quoted, so that parts cannot run together
  void add(const std::optional<std::string>& text) { text ? add(*text) : add("-"); }
  void add(int64_t number) { text_ += std::to_string(number); }
  void add(const std::vector<std::string>& texts) {
    for (const std::string& text : texts) add(text);
  }
  void add(CurrentAssignment::State state) { text_ += std::to_string(static_cast<int>(state)); }
  void add(const Partitions& partitions) {
    for (const AssignedPartition& one : partitions) {
      const auto& [topic, partition] = one;
      text_ += topic.text() + '-' + std::to_string(partition.value()) + ' ';
    }
  }
  void add(int32_t number) { text_ += std::to_string(number); }
  void add(Duration span) { text_ += std::to_string(span.ns()); }
  void add(Timestamp at) { text_ += std::to_string(at.ms()); }
  void add(const std::optional<Timestamp>& at) { at ? add(*at) : add("-"); }
  void add(Offset offset) { text_ += std::to_string(offset.value()); }
  void add(LeaderEpoch epoch) { text_ += std::to_string(epoch.value()); }
  void add(PartitionIndex index) { text_ += std::to_string(index.value()); }
  void add(ProducerId producer) { text_ += std::to_string(producer.value()); }
  void add(const std::vector<ProducerId>& producers) {
    for (const ProducerId producer : producers) text_ += std::to_string(producer.value()) + ' ';
  }

  std::string text_;
};

void dump(Dump& out, const char* kind, const OffsetKey& key, const CommittedOffset& committed) {
  const auto& [group, topic, partition] = key;
  const auto& [offset, leader_epoch, metadata, committed_at, expires_at, written_at] = committed;
  out.line(kind, group, topic, partition, " offset ", offset, " epoch ", leader_epoch, " metadata ", metadata, " at ",
           committed_at, " expires ", expires_at, " record ", written_at);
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
  const auto& [all_offsets, all_pending, all_unstable, all_classic, groups, targets, members, all_member_targets,
               currents, patterns, all_shares] = *this;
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
  groups.for_each([&](const std::string& id, const ConsumerGroup& group) {
    const auto& [epoch, metadata_hash] = group;
    out.line("consumer ", id, " epoch ", epoch, " metadata ", metadata_hash);
    return true;
  });
  targets.for_each([&](const std::string& id, const TargetAssignmentMetadata& target) {
    const auto& [epoch, computed_at] = target;
    out.line("target of ", id, " epoch ", epoch, " at ", computed_at);
    return true;
  });
  members.for_each([&](const MemberKey& key, const ConsumerMember& member) {
    const auto& [group, id] = key;
    const auto& [instance, rack, client_id, client_host, topics, pattern, rebalance, assignor, classic_metadata] =
        member;
    out.line("member ", group, id, " instance ", instance, " rack ", rack, " client ", client_id, client_host,
             " topics ", topics, " pattern ", pattern, " rebalance ", rebalance, " assignor ", assignor);
    if (!classic_metadata) return true;
    const auto& [session_timeout, protocols] = *classic_metadata;
    out.line("  classic member, session ", session_timeout);
    for (const ClassicMemberMetadata::Protocol& protocol : protocols) {
      const auto& [name, metadata] = protocol;
      out.line("  protocol ", name, metadata);
    }
    return true;
  });
  all_member_targets.for_each([&](const MemberKey& key, const Partitions& partitions) {
    const auto& [group, id] = key;
    out.line("target ", group, id, " ", partitions);
    return true;
  });
  currents.for_each([&](const MemberKey& key, const CurrentAssignment& current) {
    const auto& [group, id] = key;
    const auto& [epoch, previous_epoch, state, assigned, revoking] = current;
    out.line("current ", group, id, " epoch ", epoch, " before ", previous_epoch, " state ", state, " has ", assigned,
             " revoking ", revoking);
    return true;
  });
  patterns.for_each([&](const PatternKey& key, const ConsumerPattern& found) {
    const auto& [group, pattern] = key;
    const auto& [topics, image_end, at] = found;
    out.line("pattern ", group, pattern, " topics ", topics, " of ", image_end, " at ", at);
    return true;
  });
  return out.take() + all_shares.dump();
}

}  // namespace ottla
