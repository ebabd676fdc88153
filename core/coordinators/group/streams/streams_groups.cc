#include "core/coordinators/group/streams/streams_groups.h"

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

#include "core/coordinators/group/state/membership_records.h"
#include "core/coordinators/group/state/wire_values.h"
#include "core/foundation/model/handles/groups.h"
#include "core/foundation/model/limits/groups.h"
#include "core/foundation/model/quoted.h"
#include "core/protocol/assignor/sticky_tasks.h"

namespace ottla {
namespace {

constexpr Duration kTopicCreationBackoff = Duration::from_s(2);
// Members report the offsets of their tasks for the sake of warm-up tasks, which we do not assign. Kafka's default.
constexpr int32_t kTaskOffsetIntervalMs = 60'000;

ConfiguredTopology configure_on(const MetadataImage& image, const Topology& topology) {
  return configure_topology(topology, [&](std::string_view name) {
    const TopicImage* topic = image.find_topic(name);
    return topic == nullptr ? 0 : static_cast<int32_t>(topic->partitions.size());
  });
}

GroupError authorize_topics(const Topology& topology, const GroupReply& client) {
  for (const std::string_view topic : topology.topics()) {
    if (!client.is_topic_authorized(GroupReply::TopicUse::subscription, topic))
      return {ErrorCode::topic_authorization_failed, "The client needs DESCRIBE on every topic of the topology."};
  }
  return {};
}

// A partition above the number of tasks is valid: its topic may have been created anew with fewer partitions.
GroupError validate_owned_tasks(const wire::StreamsGroupHeartbeatRequest& request, const Topology& topology) {
  size_t count = 0;
  for (const auto* lists : {&request.active_tasks, &request.standby_tasks, &request.warmup_tasks}) {
    for (const auto& list : lists->or_empty()) {
      if (topology.find(list.subtopology_id) == nullptr)
        return GroupError::invalid("The topology has no subtopology " + quoted(list.subtopology_id.view()) + ".");
      if (std::ranges::any_of(list.partitions, [](int32_t index) { return index < 0; }))
        return GroupError::invalid("The partition of a task cannot be negative.");
      count += list.partitions.size();
    }
  }
  if (count > limits::kStreamsTasksMax)
    return GroupError::invalid("The member names more tasks than a group can have.");
  return {};
}

assignor::MemberTasks tasks_for_assignor(const Tasks& tasks, const Topology& topology) {
  assignor::MemberTasks converted;
  for (const AssignedTask& task : tasks) {
    const Subtopology* part = topology.find(task.subtopology);
    if (part == nullptr) continue;
    auto& list = task.role == TaskRole::active ? converted.active : converted.standby;
    list.push_back({static_cast<uint32_t>(part - topology.subtopologies.data()), task.partition.value()});
  }
  return converted;
}

Tasks tasks_from_assignor(const assignor::MemberTasks& given, const Topology& topology) {
  Tasks tasks;
  for (const TaskRole role : {TaskRole::active, TaskRole::standby}) {
    for (const assignor::Task& task : role == TaskRole::active ? given.active : given.standby)
      tasks.push_back({role, topology.subtopologies[task.subtopology].id, PartitionIndex(task.partition)});
  }
  return tasks;
}

// The partitions that the tasks of one role read. An input may have fewer partitions than its subtopology has tasks.
auto input_lists(const Tasks& tasks, TaskRole role, const Topology& topology, const MetadataImage& image,
                 wire::Arena& arena) {
  using Response = wire::StreamsGroupHeartbeatResponse;
  std::vector<Response::TopicPartition> found;
  for (const auto& list : task_lists<Response::TaskIds>(tasks, role, arena)) {
    const Subtopology* part = topology.find(list.subtopology_id);
    if (part == nullptr) continue;
    for (const std::string_view name : part->inputs()) {
      const TopicImage* topic = image.find_topic(name);
      if (topic == nullptr) continue;
      const int32_t* end = std::ranges::lower_bound(list.partitions, static_cast<int32_t>(topic->partitions.size()));
      if (end != list.partitions.begin()) found.push_back({name, std::span(list.partitions.begin(), end)});
    }
  }
  return arena.copy_array(found);
}

}  // namespace

// --- StreamsGroupHeartbeat

void StreamsGroups::heartbeat(const Request& request, const GroupClient& client,
                              const CreateStreamsTopics& create_topics, GroupReplyPtr reply) {
  const std::string_view group = request.group_id.view();
  TopologyPtr topology = topology_of(group);
  GroupError failure = validate_request(request);
  if (!failure) failure = admit(request, *reply, topology);
  if (!failure) failure = claim_id_(group, request.member_epoch == 0);
  if (!failure) failure = check_membership(request);
  if (!failure) failure = validate_owned_tasks(request, *topology);
  MemberUpdate update;
  update.records.admission.client = reply.get();
  if (!failure && request.member_epoch >= 0) {
    if (request.active_tasks) update.owned = read_tasks(*request.active_tasks, *request.standby_tasks);
    failure = begin_update(request, client, update);
    if (!failure) failure = apply_request(request, update);
  }
  if (failure) return refuse(std::move(reply), failure);

  SoftState& soft = refresh_soft_state(group, topology);
  if (request.shutdown_application && !soft.shutdown_requester) soft.shutdown_requester = request.member_id.view();
  if (request.member_epoch < 0) return leave(request, std::move(reply));
  if (const GroupError unwritten = update_assignment(update, soft)) {
    if (is_empty(group)) drop_soft_state(group);
    return refuse(std::move(reply), unwritten);
  }
  if (!soft.configured.missing.empty() && now_ >= soft.next_creation) {
    soft.next_creation = now_ + kStreamsTopicCreationWait + kTopicCreationBackoff;
    create_topics(soft.configured.missing);
  }
  send_response(request, update, soft, std::move(reply));
}

GroupError StreamsGroups::validate_request(const Request& request) const {
  if (GroupError failure = validate_heartbeat(request)) return failure;
  if (request.member_id.empty()) return GroupError::invalid("MemberId can't be empty.");
  const size_t host_size = request.user_endpoint ? request.user_endpoint->host.size() : 0;
  if (std::max(request.process_id.or_empty().size(), host_size) > limits::kGroupStringSizeMax)
    return GroupError::invalid("ProcessId or the host of UserEndpoint is too long.");
  if (request.client_tags.or_empty().size() > limits::kStreamsClientTagsMax)
    return GroupError::invalid("A member may have at most " + std::to_string(limits::kStreamsClientTagsMax) +
                               " ClientTags.");
  const bool joins = request.member_epoch == 0;
  for (const auto* lists : {&request.active_tasks, &request.standby_tasks, &request.warmup_tasks}) {
    if (joins && (lists->is_null() || !lists->or_empty().empty()))
      return GroupError::invalid("ActiveTasks, StandbyTasks and WarmupTasks must be empty when (re-)joining.");
    if (lists->is_null() != request.active_tasks.is_null())
      return GroupError::invalid("ActiveTasks, StandbyTasks and WarmupTasks must be sent together.");
  }
  if (joins == request.topology.is_null())
    return GroupError::invalid("Topology must be sent when (re-)joining, and only then.");
  if (!joins) return {};
  for (const Request::Subtopology& part : request.topology->subtopologies) {
    if (part.source_topic_regex.empty()) continue;
    return GroupError::invalid(
        "A streams group cannot find its source topics by regular expression. List them by name, or set "
        "group.protocol=classic.");
  }
  return {};
}

const TopologyPtr& StreamsGroups::topology_of(std::string_view group) const {
  const TopologyPtr* found = topologies_.find(group);
  return found == nullptr ? no_topology_ : *found;
}

GroupError StreamsGroups::admit(const Request& request, const GroupReply& client, TopologyPtr& topology) const {
  if (!request.topology) return {};
  Topology sent = read_topology(*request.topology);
  if (GroupError failure = authorize_topics(sent, client)) return failure;
  if (auto why = validate_topology(sent)) return {ErrorCode::streams_invalid_topology, std::move(*why)};
  if (sent == *topology) return {};
  if (is_empty(request.group_id)) {
    topology = std::make_shared<Topology>(std::move(sent));
    return {};
  }
  // A member with a stale topology learns the group's topics from its responses.
  if (sent.epoch < topology->epoch) return authorize_topics(*topology, client);
  return GroupError::invalid(
      "The group is running a different topology. Stop all its members first, or use another application.id.");
}

GroupError StreamsGroups::apply_request(const Request& request, MemberUpdate& update) {
  StreamsMember& member = update.member;
  const bool joins = request.member_epoch == 0;
  if (joins) {
    member.topology_epoch = request.topology->epoch;
    member.endpoint.reset();
  }
  if (request.process_id && request.process_id->view() != member.process) {
    if (!joins) return GroupError::invalid("ProcessId can change only when (re-)joining.");
    member.process = request.process_id->view();
    update.current.assigned.clear();  // its new process may have some of these tasks already
  }
  if (request.user_endpoint)
    member.endpoint = {std::string(request.user_endpoint->host.view()), request.user_endpoint->port};
  if (request.client_tags) member.tags = read_key_values(*request.client_tags);
  return {};
}

StreamsGroups::SoftState& StreamsGroups::refresh_soft_state(std::string_view group, const TopologyPtr& topology) {
  const auto [entry, is_new] = soft_state_.try_emplace(std::string(group));
  SoftState& soft = entry->second;
  if (is_new) {
    std::array<uint8_t, sizeof(uint32_t)> random{};
    context_.entropy->fill(random);
    soft.endpoint_changes = std::bit_cast<uint32_t>(random);
    const int64_t delay_ms = context_.settings_of(group).get(settings::kStreamsInitialRebalanceDelayMs);
    soft.delayed_until = now_ + Duration::from_ms(is_empty(group) ? delay_ms : 0);
    soft.next_creation = now_;
  }
  soft.topology = topology;
  if (std::exchange(soft.topics_changed, context_.topics_changed) == context_.topics_changed) return soft;
  const int64_t hash = context_.metadata_hash(topology->topics());
  if (std::exchange(soft.metadata_hash, hash) == hash && !is_new) return soft;
  soft.configured = configure_on(*context_.image, *topology);
  soft.charge = {writer_.memory(), sizeof(soft) + owned_size(soft.configured)};
  ++soft.endpoint_changes;
  return soft;
}

GroupError StreamsGroups::update_assignment(MemberUpdate& update, SoftState& soft) {
  add_member_records(update);
  if (soft.topology != topology_of(update.group)) add_topology(update.records, update.group, *soft.topology);
  StreamsGroup group;
  group.epoch = update.group_epoch;
  group.metadata_hash = soft.metadata_hash;
  if (!soft.configured.problem) group.validated_topology_epoch = soft.topology->epoch;
  if (now_ >= soft.delayed_until)
    group.standby_replicas = context_.settings_of(update.group).get(settings::kStreamsNumStandbyReplicas);
  const StreamsGroup* before = state_.groups.find(update.group);
  const StreamsMember* old = update.old_member;
  if (before == nullptr || *before != group || old == nullptr || old->process != update.member.process)
    bump_group_epoch(update, group);
  if (needs_target(update)) set_targets(update, assign(update, group, soft));

  if (update.member.endpoint != (old == nullptr ? std::nullopt : old->endpoint)) ++soft.endpoint_changes;
  const ErrorCode error = finish_update(update);
  if (error == ErrorCode::none) soft.topology = topology_of(update.group);  // frees the copy from the request
  if (update.member.endpoint && update.current.assigned != update.old_assignment.assigned) ++soft.endpoint_changes;
  if (error != ErrorCode::message_too_large) return {error};
  return GroupError::invalid("The topology and the assignment are too large for a batch of __consumer_offsets.");
}

std::vector<Tasks> StreamsGroups::assign(const MemberUpdate& update, const StreamsGroup& group,
                                         const SoftState& soft) const {
  const Topology& topology = *soft.topology;
  std::vector<assignor::TaskMember> members;
  for (const Assignee& assignee : assignees(update))
    members.push_back({assignee.member.process, tasks_for_assignor(assignee.target, topology)});
  if (!group.is_ready() || group.is_delayed()) return std::vector<Tasks>(members.size());
  std::vector<assignor::Subtopology> parts;
  for (size_t i = 0; i < topology.subtopologies.size(); ++i)
    parts.push_back({soft.configured.task_counts[i], !topology.subtopologies[i].changelogs.empty()});
  std::vector<Tasks> targets;
  for (const auto& given : assignor::sticky_tasks(parts, members, static_cast<size_t>(*group.standby_replicas)))
    targets.push_back(tasks_from_assignor(given, topology));
  return targets;
}

void StreamsGroups::on_topic_creation_ended(std::string_view group, std::string refusal) {
  const auto found = soft_state_.find(group);
  if (found == soft_state_.end()) return;
  SoftState& soft = found->second;
  if (!refusal.empty() && refusal != soft.creation_refusal)
    context_.sink->warn("could not create the internal topics of a streams group",
                        {{"group", group}, {"why", refusal}});
  soft.next_creation = refusal.empty() ? now_ : now_ + kTopicCreationBackoff;
  soft.creation_refusal = std::move(refusal);
}

std::vector<StreamsStatus> StreamsGroups::statuses(const MemberUpdate& update, const SoftState& soft) const {
  using Code = StreamsStatus::Code;
  std::vector<StreamsStatus> all;
  if (now_ < soft.delayed_until)
    all.push_back({Code::assignment_delayed, "Assignment delayed due to the configured initial rebalance delay."});
  if (update.member.topology_epoch < soft.topology->epoch) {
    all.push_back({Code::stale_topology, "The member's topology has epoch " +
                                             std::to_string(update.member.topology_epoch) + ", but the group's has " +
                                             std::to_string(soft.topology->epoch) + "."});
  }
  if (soft.configured.problem) all.push_back(*soft.configured.problem);
  if (!soft.configured.missing.empty() && !soft.creation_refusal.empty())
    all.back().detail.append(". ").append(soft.creation_refusal);
  if (soft.shutdown_requester)
    all.push_back({Code::shutdown_application, "Member " + *soft.shutdown_requester + " asked all members to stop."});
  return all;
}

// The members of a process share an endpoint. It gets one entry, because some clients keep only the last of several.
auto StreamsGroups::endpoints(std::string_view group, wire::Arena& arena) const
    -> wire::Array<Response::EndpointToPartitions> {
  std::map<StreamsMember::Endpoint, Tasks> by_endpoint;
  for_each_member(state_.members, group, [&](const std::string& id, const StreamsMember& member) {
    if (member.endpoint)
      std::ranges::copy(assignment_of({group, id}).assigned, std::back_inserter(by_endpoint[*member.endpoint]));
  });
  wire::Array<Response::EndpointToPartitions> entries;
  fill_array(entries, by_endpoint, arena, [&](Response::EndpointToPartitions& out, const auto& entry) {
    const Tasks tasks = as_set(entry.second);
    out.user_endpoint = {arena.copy(entry.first.host), entry.first.port};
    out.active_partitions = input_lists(tasks, TaskRole::active, *topology_of(group), *context_.image, arena);
    out.standby_partitions = input_lists(tasks, TaskRole::standby, *topology_of(group), *context_.image, arena);
  });
  return entries;
}

void StreamsGroups::send_response(const Request& request, const MemberUpdate& update, const SoftState& soft,
                                  GroupReplyPtr reply) {
  wire::Arena& arena = reply->arena();
  const bool joins = request.member_epoch == 0;
  Response response = make_response(update);
  response.task_offset_interval_ms = kTaskOffsetIntervalMs;
  // Kafka Streams measures in heartbeat intervals how long it waits for a source topic.
  if (soft.configured.problem && soft.configured.problem->code == StreamsStatus::Code::missing_source_topics)
    response.heartbeat_interval_ms =
        static_cast<int32_t>(timeouts(update.group, update.member).heartbeat_interval.ms());
  wire::Array<Response::Status> status;
  fill_array(status, statuses(update, soft), arena, [&](Response::Status& out, const StreamsStatus& reported) {
    out = {static_cast<int8_t>(reported.code), arena.copy(reported.detail)};
  });
  response.status = status;
  // A member that has missed a response reports its tasks in the next request.
  const Tasks& assigned = update.current.assigned;
  const bool is_behind = update.owned && *update.owned != assigned;
  if (joins || is_behind || update.needs_assignment) write_tasks<Response::TaskIds>(response, assigned, arena);
  response.endpoint_information_epoch = static_cast<int32_t>(soft.endpoint_changes & INT32_MAX);
  if (joins || request.endpoint_information_epoch != response.endpoint_information_epoch)
    response.partitions_by_user_endpoint = endpoints(update.group, arena);
  respond_with(response, writer_, std::move(reply));
}

// --- Tasks as units

Tasks StreamsGroups::conflicts(const StreamsMember& member, const Tasks& wanted, const StreamsMember& other,
                               const Tasks& held) const {
  Tasks excluded;
  const auto exclude = [&](TaskRole wanted_as, TaskRole held_as) {
    const auto id = [](const AssignedTask& task) { return std::tie(task.subtopology, task.partition); };
    std::ranges::set_intersection(tasks_in_role(wanted, wanted_as), tasks_in_role(held, held_as),
                                  std::back_inserter(excluded), {}, id, id);
  };
  exclude(TaskRole::active, TaskRole::active);
  if (member.process != other.process) return excluded;
  exclude(TaskRole::active, TaskRole::standby);
  exclude(TaskRole::standby, TaskRole::active);
  exclude(TaskRole::standby, TaskRole::standby);
  return excluded;
}

Tasks StreamsGroups::precursors(const Tasks& tasks) const {
  Tasks standbys;
  for (const AssignedTask& task : tasks) {
    if (task.role == TaskRole::active) standbys.push_back(task.as(TaskRole::standby));
  }
  return standbys;
}

// For a topic that the topology does not read, the task is one that nobody has.
StreamsGroups::UnitFinder StreamsGroups::unit_finder(std::string_view group) const {
  return [readers = topology_of(group)->readers()](const TopicImage& topic, PartitionIndex partition) {
    const auto found = readers.find(topic.name);
    return AssignedTask{TaskRole::active, found == readers.end() ? "" : found->second->id, partition};
  };
}

OffsetUsage StreamsGroups::offset_usage(std::string_view group) const {
  if (is_empty(group)) return {};
  return {.is_subscribed_to = [readers = topology_of(group)->readers()](std::string_view topic) {
    return readers.contains(topic);
  }};
}

// --- Members and soft state

GroupTimeouts StreamsGroups::timeouts(std::string_view group, const StreamsMember&) const {
  return GroupTimeouts::of(context_.settings_of(group), settings::kStreamsSessionTimeoutMs,
                           settings::kStreamsHeartbeatIntervalMs);
}

bool StreamsGroups::remove_member(const MemberKeyView& key) {
  if (const auto soft = soft_state_.find(key.group); soft != soft_state_.end()) ++soft->second.endpoint_changes;
  return ReconcilingGroups::remove_member(key);
}

void StreamsGroups::add_own_group_tombstones(CoordinatorRecords& records, std::string_view group) const {
  add_topology_tombstone(records, group);
}

void StreamsGroups::drop_soft_state(std::string_view group) {
  ReconcilingGroups::drop_soft_state(group);
  soft_state_.erase(std::string(group));
}

void StreamsGroups::on_loaded(Instant now, Timestamp wall) {
  ReconcilingGroups::on_loaded(now, wall);
  soft_state_.clear();
}

// --- StreamsGroupDescribe

std::string_view StreamsGroups::state(std::string_view group) const {
  const StreamsGroup& known = *state_.groups.find(group);
  if (is_empty(group) || (known.is_ready() && !known.is_delayed())) return ReconcilingGroups::state(group);
  return known.is_ready() ? "Assigning" : "NotReady";
}

void StreamsGroups::describe(std::string_view group, wire::Arena& arena,
                             wire::StreamsGroupDescribeResponse::Group& out) const {
  using Description = wire::StreamsGroupDescribeResponse;
  const auto describe_member = [&](Description::Member& described, const MemberKeyView& key,
                                   const StreamsMember& member) {
    write_streams_member(described, member, arena);
    write_tasks<Description::TaskIds>(described.assignment, assignment_of(key).assigned, arena);
    write_tasks<Description::TaskIds>(described.target_assignment, target_of(key), arena);
  };
  if (!describe_group<Description>(group, arena, out, describe_member)) return;
  out.assignor_name = wire::String("sticky");
  const Topology& topology = *topology_of(group);
  const ConfiguredTopology configured = configure_on(*context_.image, topology);
  const ConfiguredTopology* counts = configured.task_counts.empty() ? nullptr : &configured;
  out.topology = arena.make<Description::Topology>(
      {topology.epoch, subtopology_list<Description::Subtopology>(topology, arena, counts)});
}

}  // namespace ottla
