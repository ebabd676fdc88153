#include "cluster/clients/admin/groups.h"

#include <algorithm>

#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/internal_records.h"
#include "core/protocol/wire/messages/08_offset_commit.h"
#include "core/protocol/wire/messages/09_offset_fetch.h"
#include "core/protocol/wire/messages/13_leave_group.h"
#include "core/protocol/wire/messages/15_describe_groups.h"
#include "core/protocol/wire/messages/16_list_groups.h"
#include "core/protocol/wire/messages/42_delete_groups.h"
#include "core/protocol/wire/messages/69_consumer_group_describe.h"
#include "core/protocol/wire/messages/76_share_group_heartbeat.h"
#include "core/protocol/wire/messages/77_share_group_describe.h"
#include "core/protocol/wire/messages/88_streams_group_heartbeat.h"
#include "core/protocol/wire/messages/89_streams_group_describe.h"
#include "core/protocol/wire/records/consumer_protocol.h"

namespace ottla::admin {
namespace {

constexpr wire::Version kOffsetsByName = 9;  // later versions of OffsetFetch and OffsetCommit name topics by their ids

using FoundGroup = std::optional<GroupDescription>;

Error unknown_group(const std::string& group) {
  return {ErrorCode::group_id_not_found, "there is no group \"" + group + "\". `ottla group list` lists them all"};
}

template <class Member>
void add_member(GroupDescription& info, const Member& member) {
  std::string_view host = member.client_host.view();
  if (host.starts_with('/')) host.remove_prefix(1);  // as Java writes an address without a name
  info.members.push_back(
      {std::string(member.member_id.view()), std::string(member.client_id.view()), std::string(host)});
  if constexpr (requires { member.instance_id; }) info.members.back().instance = member.instance_id.or_empty().view();
}

// Comes before so many rows are made.
void charge_rows(size_t& size_left, size_t count, size_t names_size) {
  constexpr size_t kRowSize = 128;
  const size_t size = count * (kRowSize + names_size);
  if (size > size_left) {
    throw Error(ErrorCode::policy_violation,
                "the group has too many partitions or names too long for ottla.memory.budget.bytes; `ottla group` has "
                "no such limit");
  }
  size_left -= size;
}

void assign(MemberDescription& member, std::string_view topic, const wire::Array<int32_t>& partitions,
            size_t& size_left) {
  charge_rows(size_left, partitions.size(), topic.size() + member.id.size() + member.client.size());
  for (const int32_t index : partitions) member.partitions.insert({std::string(topic), PartitionIndex(index)});
}

template <class Group, class Member>
void read_assignment(const Group&, const Member& member, MemberDescription& info, size_t& size_left) {
  for (const auto& topic : member.assignment.topic_partitions)
    assign(info, topic.topic_name.view(), topic.partitions, size_left);
}

using StreamsDescription = wire::StreamsGroupDescribeResponse;

std::vector<std::string> task_names(const wire::Array<StreamsDescription::TaskIds>& tasks, size_t& size_left) {
  std::vector<std::string> names;
  for (const StreamsDescription::TaskIds& some : tasks) {
    charge_rows(size_left, some.partitions.size(), some.subtopology_id.view().size());
    for (const int32_t index : some.partitions)
      names.push_back(std::string(some.subtopology_id.view()) + "_" + std::to_string(index));
  }
  return names;
}

void read_assignment(const StreamsDescription::Group& group, const StreamsDescription::Member& member,
                     MemberDescription& info, size_t& size_left) {
  info.active_tasks = task_names(member.assignment.active_tasks, size_left);
  info.standby_tasks = task_names(member.assignment.standby_tasks, size_left);
  if (!group.topology || !group.topology->subtopologies) return;
  for (const StreamsDescription::Subtopology& subtopology : *group.topology->subtopologies) {
    for (const StreamsDescription::TaskIds& tasks : member.assignment.active_tasks) {
      if (tasks.subtopology_id.view() != subtopology.subtopology_id.view()) continue;
      for (const wire::String& topic : subtopology.source_topics)
        assign(info, topic.view(), tasks.partitions, size_left);
      for (const auto& topic : subtopology.repartition_source_topics)
        assign(info, topic.name.view(), tasks.partitions, size_left);
    }
  }
}

// Each type but the classic one has a request of this form. Nothing if the group has another type.
template <class Request, class Response>
Future<FoundGroup> fetch_group_of_type(Admin admin, const std::string& name, const char* type) {
  const auto build = [name](Request& request, wire::Arena& arena) {
    add_only(request.group_ids, arena) = std::string_view(name);
  };
  const auto read = [name, type, admin](const Response& response) -> FoundGroup {
    size_t size_left = admin.rows_size_max;
    const auto& group = only_result(response.groups, "group " + name);
    check_code(group.error_code, "group " + name, group.error_message);
    GroupDescription info{name, type, lower_case(group.group_state.view())};
    for (const auto& member : group.members) {
      add_member(info, member);
      read_assignment(group, member, info.members.back(), size_left);
    }
    return info;
  };
  return admin.send<Request, Response>({.to = CoordinatorKey::of_group(name)}, build, read)
      .ignore_error(is_missing_group);
}

Future<FoundGroup> fetch_classic_group(Admin admin, const std::string& name) {
  using Request = wire::DescribeGroupsRequest;
  using Response = wire::DescribeGroupsResponse;
  return admin.send<Request, Response>(
      {.to = CoordinatorKey::of_group(name)},
      [name](Request& request, wire::Arena& arena) { add_only(request.groups, arena) = std::string_view(name); },
      [name, admin](const Response& response) -> FoundGroup {
        size_t size_left = admin.rows_size_max;
        const Response::Group& group = only_result(response.groups, "group " + name);
        if (error_from_wire(group.error_code) == ErrorCode::group_id_not_found) return std::nullopt;
        check_code(group.error_code, "group " + name, group.error_message);
        GroupDescription info{name, "classic", lower_case(group.group_state.view())};
        if (info.state == "dead") return std::nullopt;  // as older versions report it
        for (const Response::Member& member : group.members) {
          add_member(info, member);
          info.members.back().instance = member.group_instance_id.or_empty().view();
          if (group.protocol_type.view() != "consumer") continue;
          // Any client may have written the assignment.
          const auto record = wire::parse_record_envelope(wire::message_of<wire::ConsumerProtocolAssignment>(),
                                                          member.member_assignment.view());
          wire::Arena arena;
          wire::ConsumerProtocolAssignment assignment;
          if (!record.ok() || !wire::decode(record->body, record->version, arena, assignment).ok()) continue;
          for (const auto& topic : assignment.assigned_partitions) {
            assign(info.members.back(), topic.topic.view(), topic.partitions, size_left);
          }
        }
        return info;
      });
}

Done check_member_left(int16_t code, const std::string& group) {
  if (error_from_wire(code) != ErrorCode::unknown_member_id) check_code(code, "group " + group);
  return {};
}

template <class Request, class Response>
Future<Done> send_last_heartbeat(Admin admin, const std::string& group, const std::string& member) {
  return admin.send<Request, Response>(
      {.to = CoordinatorKey::of_group(group), .is_change = true},
      [group, member](Request& request, wire::Arena&) {
        request.group_id = std::string_view(group);
        request.member_id = std::string_view(member);
        request.member_epoch = -1;
      },
      [group](const Response& response) { return check_member_left(response.error_code, group); });
}

Future<CommittedOffsets> fetch_consumer_offsets(Admin admin, const std::string& group, bool requires_stable) {
  return admin.send<wire::OffsetFetchRequest, wire::OffsetFetchResponse>(
      {.to = CoordinatorKey::of_group(group), .highest = kOffsetsByName},
      [group, requires_stable](wire::OffsetFetchRequest& request, wire::Arena& arena) {
        auto& entry = add_only(request.groups, arena);
        entry.group_id = std::string_view(group);
        entry.topics = wire::null;
        entry.ottla_marks_copies = true;
        request.require_stable = requires_stable;
      },
      [about = "group " + group](const wire::OffsetFetchResponse& response) {
        const auto& result = only_result(response.groups, about);
        if (error_from_wire(result.error_code) != ErrorCode::group_id_not_found) check_code(result.error_code, about);
        CommittedOffsets committed;
        for (const auto& topic : result.topics) {
          for (const auto& partition : topic.partitions) {
            check_code(partition.error_code, about);
            if (partition.committed_offset < 0) continue;
            const TopicPartition name{std::string(topic.name.view()), PartitionIndex(partition.partition_index)};
            committed.offsets[name] = Offset(partition.committed_offset);
            if (!partition.metadata.or_empty().empty()) committed.metadata[name] = partition.metadata->view();
            if (partition.committed_leader_epoch == wire::kCopiedOffsetEpoch) committed.copies.insert(name);
          }
        }
        return committed;
      });
}

Future<GroupDescription> add_committed_offsets(Admin admin, GroupDescription group) {
  const auto fetched = fetch_consumer_offsets(admin, group.name, false);
  return fetched.then([group = std::move(group)](const CommittedOffsets& committed) mutable {
    for (size_t i = 0; i < group.members.size(); ++i) {
      for (const TopicPartition& name : group.members[i].partitions) group.partitions[name].member = i + 1;
    }
    for (const auto& [name, offset] : committed.offsets) group.partitions[name].committed = offset;
    return std::move(group);
  });
}

Future<GroupDescription> add_share_offsets(Admin admin, GroupDescription group) {
  const auto fetched = fetch_share_offsets(admin, group.name);
  return fetched.then([group = std::move(group)](const ShareOffsets& offsets) mutable {
    for (const auto& [name, progress] : offsets) {
      group.partitions[name].committed = progress.start;
      group.partitions[name].share = progress;
    }
    return std::move(group);
  });
}

// A task of a streams group has no input from a topic with fewer partitions than its subtopology has tasks.
Future<FoundGroup> remove_missing_inputs(Admin admin, FoundGroup group) {
  if (!group) return group;
  std::set<std::string> topics;
  for (const MemberDescription& member : group->members) {
    for (const TopicPartition& name : member.partitions) topics.insert(name.topic);
  }
  if (topics.empty()) return group;
  return fetch_metadata_with_errors(admin, {topics.begin(), topics.end()})
      .then([group = std::move(group)](const Metadata& metadata) mutable {
        std::set<TopicPartition> existing;
        for (const PartitionInfo& partition : metadata.partitions) existing.insert(partition.id());
        for (MemberDescription& member : group->members)
          std::erase_if(member.partitions, [&](const TopicPartition& name) { return !existing.contains(name); });
        return std::move(group);
      });
}

// For the first offsets and the ends of all partitions of these topics.
OffsetQuery bounds_query(const std::map<TopicPartition, GroupPartitionInfo>& partitions) {
  OffsetQuery query{
      .topics = {}, .timestamps = {kOffsetEarliest, kOffsetLatest}, .required = OffsetQuery::Required::none};
  for (const auto& [name, partition] : partitions) {
    if (query.topics.empty() || query.topics.back() != name.topic) query.topics.push_back(name.topic);
  }
  return query;
}

Future<GroupDescription> add_log_offsets(Admin admin, GroupDescription group) {
  OffsetQuery query = bounds_query(group.partitions);
  if (query.topics.empty()) return group;
  query.reads_committed = !group.is_share();
  return fetch_offsets(admin, std::move(query)).then([group = std::move(group)](const Metadata& metadata) mutable {
    // A partition that was empty so far has no committed offset, but belongs to what the group reads.
    for (const PartitionInfo& partition : metadata.partitions) {
      GroupPartitionInfo& info = group.partitions[partition.id()];
      info.first = partition.offsets[0];
      info.end = partition.offsets[1];
    }
    return std::move(group);
  });
}

Future<GroupDescription> add_progress(Admin admin, GroupDescription group) {
  const auto add = group.is_share() ? add_share_offsets : add_committed_offsets;
  return add(admin, std::move(group)).then([admin](GroupDescription info) {
    return add_log_offsets(admin, std::move(info));
  });
}

Future<GroupList> list_groups_once(Admin admin) {
  const auto found = std::make_shared<std::map<std::string, GroupListing>>();
  const auto ask = [admin, found](const Route& route) {
    const int32_t node = std::get<BrokerId>(route.to).value();
    return admin.send<wire::ListGroupsRequest, wire::ListGroupsResponse>(
        route, nullptr, [found, node](const wire::ListGroupsResponse& response) {
          check_code(response.error_code, nodes_text({node}));
          for (const auto& group : response.groups) {
            const std::string name(group.group_id.view());
            (*found)[name] = {name, lower_case(group.group_type.view()), lower_case(group.group_state.view()), node};
          }
          return Done();
        });
  };
  return ask_coordinators(admin, std::string(kOffsetsTopic), ask).then([found](MissingNodes missing) {
    GroupList list{{}, std::move(missing)};
    for (auto& [name, group] : *found) list.groups.push_back(std::move(group));
    return list;
  });
}

using GroupPartitions = std::map<TopicPartition, GroupPartitionInfo>;

// The group as it is before the reset. One that does not exist yet has no partitions.
Future<GroupDescription> fetch_group_to_reset(Admin admin, const ResetGoal& goal) {
  return fetch_members(admin, goal.group).then([admin, goal](const FoundGroup& found) -> Future<GroupDescription> {
    if (!found) return GroupDescription{goal.group, goal.is_share ? "share" : "classic", "empty"};
    if (goal.is_share && !found->is_share()) {
      throw Error(ErrorCode::invalid_argument,
                  "group " + goal.group + " is a " + found->type +
                      " group, not a share group. Delete it first, or choose another name");
    }
    if (found->members.empty()) return add_progress(admin, *found);
    throw Error(ErrorCode::non_empty_group, "group " + goal.group +
                                                " has active members, which would ignore the reset. Stop them first; " +
                                                "`ottla group describe " + goal.group + "` shows them");
  });
}

// The partitions that the goal names, with what the group has committed there.
Future<GroupPartitions> choose_partitions(Admin admin, const ResetGoal& goal, GroupPartitions known) {
  if (goal.topic.empty() && known.empty()) {
    throw Error(ErrorCode::invalid_argument,
                "group " + goal.group + " has committed nothing yet. Also specify the topic to read");
  }
  if (goal.topic.empty()) return known;
  return fetch_metadata(admin, {goal.topic}).then([goal, known = std::move(known)](const Metadata& metadata) mutable {
    if (goal.partition) check_partition(metadata, goal.topic, *goal.partition);
    GroupPartitions chosen;
    for (const PartitionInfo& partition : metadata.partitions) {
      if (goal.partition.value_or(partition.index) == partition.index) chosen[partition.id()] = known[partition.id()];
    }
    return chosen;
  });
}

// `offsets` are the partition's first one, its end, and for a time the offset of that.
Offset resolve_offset(const OffsetSpec& to, const TopicPartition& name,
                      std::span<const std::optional<Offset>> offsets) {
  if (offsets.empty() || !std::ranges::all_of(offsets, [](const auto& offset) { return offset.has_value(); }))
    throw Error(ErrorCode::leader_not_available, "partition " + name.text() + " has no leader");
  const Offset start = *offsets[0];
  const Offset end = *offsets[1];
  if (const auto* at = std::get_if<Timestamp>(&to)) {
    if (*at == kOffsetEarliest) return start;
    return *offsets.back() < Offset(0) ? end : *offsets.back();  // -1: no record has such a late timestamp
  }
  const Offset offset = std::get<Offset>(to);
  if (offset >= start && offset <= end) return offset;
  throw Error(ErrorCode::offset_out_of_range, "offset " + std::to_string(offset.value()) + ": partition " +
                                                  name.text() + " has offsets " + std::to_string(start.value()) +
                                                  " to " + std::to_string(end.value()));
}

Future<std::vector<PartitionReset>> plan_reset(Admin admin, const ResetGoal& goal, const GroupPartitions& partitions) {
  charge_rows(admin.rows_size_max, partitions.size(), goal.group.size());
  OffsetQuery query = bounds_query(partitions);
  if (const auto* at = std::get_if<Timestamp>(&goal.to); at != nullptr && at->ms() >= 0)
    query.timestamps.push_back(*at);
  return fetch_offsets(admin, std::move(query)).then([goal, partitions](Metadata metadata) {
    std::map<TopicPartition, std::vector<std::optional<Offset>>> listed;
    for (PartitionInfo& partition : metadata.partitions) listed[partition.id()] = std::move(partition.offsets);
    std::vector<PartitionReset> resets;
    for (const auto& [name, partition] : partitions) {
      const Offset offset = resolve_offset(goal.to, name, listed[name]);
      resets.push_back({goal.group, name, partition.committed, offset, *listed[name][1], partition.share.lag});
    }
    return resets;
  });
}

}  // namespace

int64_t GroupPartitionInfo::lag() const {
  if (share.lag) return *share.lag;
  if (!first || !end || (share.start && share.unfinished)) return -1;
  return std::max<int64_t>(0, end->value() - committed.value_or(*first).value());
}

std::optional<int64_t> GroupPartitionInfo::waiting() const {
  if (lag() < 0 || !share.unfinished) return std::nullopt;
  return std::max<int64_t>(0, lag() - *share.unfinished);
}

std::optional<ShareTotals> share_totals(const GroupDescription& group) {
  ShareTotals totals;
  bool is_reported = false;
  for (const auto& [name, partition] : group.partitions) {
    const ShareProgress& share = partition.share;
    is_reported |= share.unfinished.has_value();
    totals.waiting += partition.waiting().value_or(std::max<int64_t>(0, partition.lag()));
    totals.unfinished += share.unfinished.value_or(0);
    totals.dead += share.dead.value_or(0);
    if (!share.dead_letter_problem.empty()) totals.dead_letter_problems.insert(share.dead_letter_problem);
  }
  if (!is_reported) return std::nullopt;
  return totals;
}

Future<GroupList> fetch_groups(Admin admin) {
  return admin.retry<GroupList>(list_groups_once, [](const GroupList& list) { return list.missing.is_complete; });
}

Future<FoundGroup> fetch_members(Admin admin, std::string group) {
  // No request tells the type of one group, so each type is tried.
  return fetch_group_of_type<wire::ConsumerGroupDescribeRequest, wire::ConsumerGroupDescribeResponse>(admin, group,
                                                                                                      "consumer")
      .or_else([=] { return fetch_classic_group(admin, group); })
      .or_else([=] {
        return fetch_group_of_type<wire::ShareGroupDescribeRequest, wire::ShareGroupDescribeResponse>(admin, group,
                                                                                                      "share");
      })
      .or_else([=] {
        return fetch_group_of_type<wire::StreamsGroupDescribeRequest, StreamsDescription>(admin, group, "streams")
            .then([admin](FoundGroup streams) { return remove_missing_inputs(admin, std::move(streams)); });
      });
}

Future<GroupDescription> fetch_existing_members(Admin admin, std::string group) {
  return fetch_members(admin, group).then([group](FoundGroup found) {
    if (!found) throw unknown_group(group);
    return std::move(*found);
  });
}

Future<GroupDescription> fetch_group(Admin admin, std::string group) {
  return fetch_existing_members(admin, std::move(group)).then([admin](GroupDescription found) {
    return add_progress(admin, std::move(found)).then([admin](GroupDescription whole) {
      size_t size_left = admin.rows_size_max;
      charge_rows(size_left, whole.partitions.size() + whole.members.size(), whole.name.size());
      return whole;
    });
  });
}

Future<CommittedOffsets> fetch_committed_offsets(Admin admin, std::string group, bool requires_stable) {
  return fetch_consumer_offsets(admin, group, requires_stable)
      .then([admin, group](CommittedOffsets committed) -> Future<CommittedOffsets> {
        if (!committed.offsets.empty()) return committed;
        return fetch_share_offsets(admin, group).then([](const ShareOffsets& shared) {
          CommittedOffsets starts;
          for (const auto& [name, progress] : shared) {
            if (progress.start) starts.offsets[name] = *progress.start;
            if (progress.lag) starts.lags[name] = *progress.lag;
          }
          return starts;
        });
      });
}

Future<Done> commit_offsets(Admin admin, std::string group, std::map<TopicPartition, Offset> offsets,
                            OffsetDetails details) {
  using Request = wire::OffsetCommitRequest;
  return admin.send<Request, wire::OffsetCommitResponse>(
      {.to = CoordinatorKey::of_group(group), .highest = kOffsetsByName, .is_change = true},
      [group, offsets = std::move(offsets), details = std::move(details)](Request& request, wire::Arena& arena) {
        const auto topics = arena.array<Request::Topic>(offsets.size());
        size_t count = 0;
        for (const auto& [name, offset] : offsets) {
          Request::Partition& partition = add_only(topics[count].partitions, arena);
          partition.partition_index = name.partition.value();
          partition.committed_offset = offset.value();
          partition.committed_metadata = OffsetDetails::find(details.metadata, name);
          if (details.mirror_sources.contains(name.topic)) partition.committed_leader_epoch = wire::kCopiedOffsetEpoch;
          topics[count].ottla_mirror_source = OffsetDetails::find(details.mirror_sources, name.topic);
          topics[count++].name = std::string_view(name.topic);
        }
        request.group_id = std::string_view(group);
        request.topics = topics;
      },
      [about = "group " + group](const wire::OffsetCommitResponse& response) {
        for (const auto& topic : response.topics) {
          for (const auto& partition : topic.partitions) check_stored_offset(partition.error_code, about);
        }
        return Done();
      });
}

Future<std::vector<PartitionReset>> reset_offsets(Admin admin, ResetGoal goal) {
  if (goal.partition && goal.topic.empty()) throw Error(ErrorCode::invalid_argument, "a partition also needs a topic");
  return fetch_group_to_reset(admin, goal).then([admin, goal](GroupDescription group) {
    const auto store = group.is_share() ? alter_share_offsets : commit_offsets;
    return choose_partitions(admin, goal, std::move(group.partitions))
        .then([admin, goal](const GroupPartitions& partitions) { return plan_reset(admin, goal, partitions); })
        .then([admin, goal, store](std::vector<PartitionReset> resets) -> Future<std::vector<PartitionReset>> {
          if (goal.is_dry_run) return resets;
          std::map<TopicPartition, Offset> offsets;
          for (const PartitionReset& reset : resets) offsets[reset.partition] = reset.offset;
          return store(admin, goal.group, std::move(offsets), {}).then([resets](Done) { return resets; });
        });
  });
}

Future<Done> remove_member(Admin admin, const GroupDescription& group, const std::string& member) {
  const std::string& name = group.name;
  if (group.is_share())
    return send_last_heartbeat<wire::ShareGroupHeartbeatRequest, wire::ShareGroupHeartbeatResponse>(admin, name,
                                                                                                    member);
  if (group.is_streams())
    return send_last_heartbeat<wire::StreamsGroupHeartbeatRequest, wire::StreamsGroupHeartbeatResponse>(admin, name,
                                                                                                        member);
  return admin.send<wire::LeaveGroupRequest, wire::LeaveGroupResponse>(
      {.to = CoordinatorKey::of_group(name), .is_change = true},
      [name, member](wire::LeaveGroupRequest& request, wire::Arena& arena) {
        request.group_id = std::string_view(name);
        add_only(request.members, arena).member_id = std::string_view(member);
      },
      [name](const wire::LeaveGroupResponse& response) {
        check_code(response.error_code, "group " + name);
        return check_member_left(only_result(response.members, "group " + name).error_code, name);
      });
}

Future<DeletedGroup> delete_group(Admin admin, std::string group, bool may_be_missing) {
  return admin.send<wire::DeleteGroupsRequest, wire::DeleteGroupsResponse>(
      {.to = CoordinatorKey::of_group(group), .is_change = true},
      [group](wire::DeleteGroupsRequest& request, wire::Arena& arena) {
        add_only(request.groups_names, arena) = std::string_view(group);
      },
      [group, may_be_missing](const wire::DeleteGroupsResponse& response) {
        const int16_t code = only_result(response.results, "group " + group).error_code;
        const ErrorCode error = error_from_wire(code);
        if (error == ErrorCode::non_empty_group) {
          throw Error(error, "group " + group + " has members. Stop them first; `ottla group describe " + group +
                                 "` shows them");
        }
        if (error == ErrorCode::group_id_not_found && !may_be_missing) throw unknown_group(group);
        if (error != ErrorCode::group_id_not_found) check_code(code, "group " + group);
        return DeletedGroup{group};
      });
}

std::vector<GroupRow> rows_of(const GroupDescription& group) {
  std::vector<GroupRow> rows;
  std::set<size_t> busy;
  for (const auto& [name, partition] : group.partitions) {
    busy.insert(partition.member);
    rows.push_back({&group, &name, partition.member == 0 ? nullptr : &group.members[partition.member - 1], partition});
  }
  for (size_t i = 0; i < group.members.size(); ++i) {
    if (!busy.contains(i + 1)) rows.push_back({&group, nullptr, &group.members[i], {}});
  }
  return rows;
}

Fields MemberDescription::fields() const {
  return {{"memberId", id},
          {"clientId", client},
          {"clientHost", host},
          {"partitions", JsonArray(partitions, partition_fields)},
          {"activeTasks", omit_if_empty(active_tasks)},
          {"standbyTasks", omit_if_empty(standby_tasks)}};
}

Fields GroupRow::fields() const {
  const bool is_share = group->is_share();
  return {{"group", group->name},
          {"type", group->type},
          {"state", group->state},
          {"topic", name == nullptr ? Json() : name->topic},
          {"partition", name == nullptr ? Json() : name->partition},
          {"offset", partition.committed},
          {"logEndOffset", partition.end},
          {"lag", null_if(partition.lag() < 0, partition.lag())},
          {"waiting", omit_if(!is_share, partition.waiting())},
          {"unfinished", omit_if(!is_share, partition.share.unfinished)},
          {"dead", omit_if(!is_share, partition.share.dead)},
          {"deadLetterProblem", omit_if(!is_share, null_if_empty(partition.share.dead_letter_problem))},
          {"memberId", member == nullptr ? Json() : member->id},
          {"clientId", member == nullptr ? Json() : member->client},
          {"clientHost", member == nullptr ? Json() : member->host}};
}

Json GroupDescription::json() const { return rows_of(*this); }

Json CommittedOffsets::json() const {
  return JsonArray(offsets, [this](const auto& entry) {
    const auto& [name, offset] = entry;
    return partition_fields(name) +
           Fields{{"offset", offset}, {"lag", lags.contains(name) ? lags.at(name) : Json::omitted()}};
  });
}

Fields PartitionReset::fields() const {
  return Fields{{"group", group}} + partition_fields(partition) +
         Fields{{"previousOffset", previous},
                {"offset", offset},
                {"logEndOffset", end},
                {"previousLag", omit_if(!previous_lag, previous_lag)}};
}

}  // namespace ottla::admin
