#include "core/coordinators/group/consumer/consumer_groups.h"

#include <algorithm>
#include <utility>

#include "core/coordinators/group/state/membership_records.h"
#include "core/coordinators/group/state/wire_values.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/groups.h"
#include "core/foundation/model/limits/patterns.h"
#include "core/foundation/model/limits/protocol.h"

namespace ottla {
namespace {

constexpr wire::Version kClientMemberIdMinVersion = 1;  // members choose their own ids

}  // namespace

void ConsumerGroups::heartbeat(const Request& request, const GroupClient& client, GroupReplyPtr reply) {
  GroupError failure = check_membership(request);
  if (failure) return refuse(std::move(reply), failure);
  if (request.member_epoch < 0) return leave(request, std::move(reply));
  Update update;
  update.client = reply.get();
  if (request.topic_partitions) update.owned = read_partitions(*request.topic_partitions);
  failure = begin_update(request, client, update);
  if (failure) return refuse(std::move(reply), failure);
  apply_request(request, update.member);
  if (const ErrorCode error = update_assignment(update); error != ErrorCode::none)
    return refuse(std::move(reply), {error});
  send_response(request, update, std::move(reply));
}

ErrorCode ConsumerGroups::update_assignment(Update& update) {
  update.records.admission.client = update.client;
  const ConsumerMember* old = update.old_member;
  const bool subscribes =
      old == nullptr || old->topics != update.member.topics || old->pattern != update.member.pattern;
  if (subscribes && has_too_many_subscriptions(update)) {
    report_limit(*context_.sink, Limit::coordinator_memory, update.client->user());
    return ErrorCode::group_max_size_reached;
  }
  add_member_records(update);
  maybe_bump_group_epoch(update);
  if (needs_target(update)) set_targets(update, assign(update));
  const ErrorCode error = finish_update(update);
  if (error != ErrorCode::none) soft_state_.erase(update.group);  // it reflects changes that were not written
  return client_error_of_write(error);
}

GroupError ConsumerGroups::validate_request(const Request& request, const GroupReply& client) const {
  for (const wire::String& topic : request.subscribed_topic_names.or_empty()) {
    if (!client.is_topic_authorized(GroupReply::TopicUse::subscription, topic.view()))
      return {ErrorCode::topic_authorization_failed};
  }
  if (GroupError failure = validate_heartbeat(request)) return failure;
  if (request.member_id.empty() && client.version() >= kClientMemberIdMinVersion)
    return GroupError::invalid("MemberId can't be empty.");
  if (request.subscribed_topic_names.or_empty().size() > limits::kMemberTopicsMax)
    return GroupError::invalid("A member can subscribe to at most " + std::to_string(limits::kMemberTopicsMax) +
                               " topics.");
  if (request.subscribed_topic_regex && !request.subscribed_topic_regex->empty()) {
    const auto pattern = Pattern::compile(request.subscribed_topic_regex->view(), kPatternBounds);
    if (!pattern.ok()) {
      return {ErrorCode::invalid_regular_expression,
              "SubscribedTopicRegex is not a valid regular expression: " + pattern.error().text + "."};
    }
  }
  if (request.member_epoch == 0) {
    if (!request.topic_partitions || !request.topic_partitions->empty()) {
      return GroupError::invalid("TopicPartitions must be empty when (re-)joining.");
    }
    if (!request.subscribed_topic_names && !request.subscribed_topic_regex) {
      return GroupError::invalid("SubscribedTopicNames or SubscribedTopicRegex must be set in first request.");
    }
  }
  const std::vector<std::string>& assignors = context_.settings.consumer_assignors;
  if (request.server_assignor &&
      std::find(assignors.begin(), assignors.end(), request.server_assignor->view()) == assignors.end()) {
    std::string offered;
    for (const std::string& name : assignors) offered += (offered.empty() ? "" : ", ") + name;
    return {ErrorCode::unsupported_assignor,
            "ServerAssignor " + std::string(request.server_assignor->view().substr(0, limits::kTopicNameSizeMax)) +
                " is not supported. Supported assignors: " + offered + "."};
  }
  return {};
}

void ConsumerGroups::apply_request(const Request& request, ConsumerMember& member) {
  if (request.server_assignor) member.assignor = std::string(request.server_assignor->view());
  member.classic.reset();
  if (request.subscribed_topic_regex) {
    member.pattern.reset();
    if (!request.subscribed_topic_regex->empty()) member.pattern = std::string(request.subscribed_topic_regex->view());
  }
  if (!request.subscribed_topic_names) return;
  std::set<std::string> names;
  for (const wire::String& name : *request.subscribed_topic_names)
    names.emplace(name.view().substr(0, limits::kTopicNameSizeMax));
  member.topics.assign(names.begin(), names.end());
}

// Bumps the group epoch if the member's subscription or the subscribed topics have changed.
void ConsumerGroups::maybe_bump_group_epoch(Update& update) {
  const ConsumerGroup* group = state_.groups.find(update.group);
  SoftState& changes = soft_state_[update.group];
  const bool topics_changed = changes.topics_changed != context_.topics_changed;
  const bool patterns_changed = resolve_patterns(update, topics_changed, changes.matches);
  const bool changed =
      update.old_member == nullptr || patterns_changed || update.old_member->topics != update.member.topics ||
      update.old_member->pattern != update.member.pattern || update.old_member->assignor != update.member.assignor ||
      update.old_member->rack != update.member.rack;
  int64_t hash = group == nullptr ? 0 : group->metadata_hash;
  if (changed || topics_changed) hash = context_.metadata_hash(subscribed(update));
  changes.topics_changed = context_.topics_changed;
  if (update.has_unresolved_patterns) changes.topics_changed.reset();
  if (group != nullptr && !changed && hash == group->metadata_hash) return;
  bump_group_epoch(update, {.metadata_hash = hash});
}

void ConsumerGroups::send_response(const Request& request, const Update& update, GroupReplyPtr reply) {
  wire::Arena& arena = reply->arena();
  Response response = make_response(update);
  const bool is_full_request =
      request.member_epoch == 0 || (request.rebalance_timeout_ms != -1 && request.topic_partitions &&
                                    (request.subscribed_topic_names || request.subscribed_topic_regex));
  if (is_full_request || update.needs_assignment) {
    response.assignment =
        arena.make<Response::Assignment>({partition_lists<Response::TopicPartitions>(update.current.assigned, arena)});
  }
  respond_with(response, writer_, std::move(reply));
}

// --- Subscriptions by name and by regular expression. The topics that an expression matches are written to the log, so
// the next coordinator starts from the same ones. They are resolved again when topics or ACLs change.

// Resolves the group's regular expressions, the requesting member's included. True when the topics differ from what was
// written. Topics that the requesting member is not authorized to describe are left out, also for the others.
// So an expression is resolved again when that member has left.
bool ConsumerGroups::resolve_patterns(Update& update, bool topics_changed,
                                      std::map<std::string, Matches>& matches) const {
  std::set<std::string> used = patterns_in_use(update.group, update.stored_id());
  if (update.member.pattern) used.insert(*update.member.pattern);
  std::erase_if(matches, [&](const auto& entry) { return !used.contains(entry.first); });
  bool changed = false;
  int64_t steps_left = limits::kPatternStepsMax;
  for (const std::string& pattern : used) {
    const PatternKeyView key(update.group, pattern);
    const ConsumerPattern* known = patterns_.find(key);
    std::string& resolver = matches[pattern].resolver;
    if (known != nullptr && !topics_changed && state_.members.find(MemberKeyView(update.group, resolver)) != nullptr) {
      update.patterns[pattern] = known->topics;
      continue;
    }
    if (!update_matches(pattern, matches[pattern], steps_left)) {
      update.has_unresolved_patterns = true;
      if (known != nullptr) update.patterns[pattern] = known->topics;
      continue;
    }
    resolver = update.id;
    ConsumerPattern found{.topics = matches[pattern].topics, .image_end = context_.image->end(), .at = wall_};
    std::erase_if(found.topics, [&](const std::string& topic) {
      return !update.client->is_topic_authorized(GroupReply::TopicUse::pattern, topic);
    });
    if (known == nullptr || known->topics != found.topics) {
      add_consumer_pattern(update.records, key, found);
      changed = true;
    }
    update.patterns[pattern] = std::move(found.topics);
  }
  context_.spend(static_cast<size_t>((limits::kPatternStepsMax - steps_left) / Pattern::kStepsPerWork));
  drop_unused_patterns(update.records, update.group, used);
  return changed;
}

// Only the topics that were created since the last time are matched, if they are all still listed. False: the
// steps or the memory are used up, and a later call continues.
bool ConsumerGroups::update_matches(std::string_view text, Matches& matches, int64_t& steps_left) const {
  constexpr int64_t kStepsPerItem = 16;  // a name that is listed, or a part of the expression that is compiled
  std::vector<std::string>& topics = matches.topics;
  std::vector<std::string>& candidates = matches.candidates;
  if (candidates.empty() && matches.topics_changed == context_.topics_changed) return true;
  if (steps_left <= 0 || (candidates.empty() && writer_.admit({}, 0) != ErrorCode::none)) return false;
  // Another coordinator may have accepted an expression that we cannot read: it matches no topic.
  const auto pattern = Pattern::compile(text, kPatternBounds);
  if (!pattern.ok()) return true;
  steps_left -= kStepsPerItem * static_cast<int64_t>(text.size() + pattern->program_size());
  const std::optional<Offset> since = std::exchange(matches.topics_changed, context_.topics_changed);
  if (!since.has_value() || *since < context_.created_after || candidates.size() > context_.image->topic_count()) {
    topics.clear();
    candidates.clear();
    context_.image->for_each_topic([&](const TopicImage& topic) {
      candidates.push_back(topic.name);
      return true;
    });
    steps_left -= kStepsPerItem * std::ssize(candidates);
  } else {
    const auto& created = context_.created_topics;
    for (auto at = created.rbegin(); at != created.rend() && at->first > *since; ++at) candidates.push_back(at->second);
  }
  for (; !candidates.empty() && steps_left > 0; candidates.pop_back()) {
    int64_t unlimited = INT64_MAX;  // the name of a topic is short
    if (pattern->matches(candidates.back(), unlimited)) topics.push_back(std::move(candidates.back()));
    steps_left -= INT64_MAX - unlimited;
  }
  if (candidates.empty()) {
    candidates = std::vector<std::string>();
    std::erase_if(topics, [&](const std::string& name) { return context_.image->find_topic(name) == nullptr; });
    topics = as_set(std::move(topics));
  }
  matches.charge = {writer_.memory(), matches.memory_size(text)};
  return candidates.empty();
}

// Most members of a group name the same topics.
std::vector<std::span<const std::string>> ConsumerGroups::different_subscriptions(const Update& update) const {
  using Names = std::span<const std::string>;
  std::set<Names, bool (*)(Names, Names)> different(
      [](Names a, Names b) { return std::ranges::lexicographical_compare(a, b); });
  different.insert(update.member.topics);
  for_each_member(state_.members, update.group, [&](const std::string& id, const ConsumerMember& member) {
    if (!update.has_id(id) && member.topics != update.member.topics) different.insert(member.topics);
    context_.spend(member.topics.size() / 32);
  });
  return {different.begin(), different.end()};
}

bool ConsumerGroups::has_too_many_subscriptions(const Update& update) const {
  size_t count = 0;
  for (const auto& names : different_subscriptions(update)) count += names.size();
  if (count > limits::kGroupTopicsMax) return true;
  if (!update.member.pattern) return false;
  const std::set<std::string> used = patterns_in_use(update.group, update.stored_id());
  return used.size() >= limits::kGroupPatternsMax && !used.contains(*update.member.pattern);
}

std::set<std::string> ConsumerGroups::patterns_in_use(std::string_view group, std::string_view except) const {
  std::set<std::string> used;
  for_each_member(state_.members, group, [&](const std::string& id, const ConsumerMember& member) {
    if (id != except && member.pattern) used.insert(*member.pattern);
  });
  return used;
}

void ConsumerGroups::drop_unused_patterns(CoordinatorRecords& records, std::string_view group,
                                          const std::set<std::string>& used) const {
  patterns_.for_each_from(PatternKeyView(group, {}), [&](const PatternKey& key, const auto&) {
    if (key.group != group) return false;
    if (!used.contains(key.pattern)) add_consumer_pattern_tombstone(records, key);
    return true;
  });
}

std::set<std::string_view> ConsumerGroups::subscribed(const Update& update) const {
  std::set<std::string_view> topics;
  for (const auto& [pattern, found] : update.patterns) topics.insert(found.begin(), found.end());
  for (const auto& names : different_subscriptions(update)) {
    for (const std::string& name : names) {
      if (context_.image->find_topic(name) != nullptr) topics.insert(name);
    }
  }
  return topics;
}

bool ConsumerGroups::is_subscribed_to(std::string_view group, std::string_view topic) const {
  const auto names_it = [&](const std::string&, const ConsumerMember& member) {
    return std::binary_search(member.topics.begin(), member.topics.end(), topic);
  };
  if (find_member_if(state_.members, group, names_it) != nullptr) return true;
  bool found = false;
  patterns_.for_each_from(PatternKeyView(group, {}), [&](const PatternKey& key, const auto& pattern) {
    if (key.group != group) return false;
    found = std::binary_search(pattern.topics.begin(), pattern.topics.end(), topic);
    return !found;
  });
  return found;
}

OffsetUsage ConsumerGroups::offset_usage(std::string_view group) const {
  return {.is_subscribed_to = [this, group](std::string_view topic) { return is_subscribed_to(group, topic); }};
}

// --- Soft state

GroupTimeouts ConsumerGroups::timeouts(std::string_view group, const ConsumerMember& member) const {
  GroupTimeouts found = context_.consumer_timeouts(group);
  if (member.classic) found.session_timeout = member.classic->session_timeout;
  return found;
}

void ConsumerGroups::drop_soft_state(std::string_view group) {
  ReconcilingGroups::drop_soft_state(group);
  soft_state_.erase(std::string(group));
}

void ConsumerGroups::on_loaded(Instant now, Timestamp wall) {
  ReconcilingGroups::on_loaded(now, wall);
  soft_state_.clear();
}

// --- ConsumerGroupDescribe

void ConsumerGroups::describe(std::string_view group, wire::Arena& arena,
                              wire::ConsumerGroupDescribeResponse::Group& out) const {
  using Description = wire::ConsumerGroupDescribeResponse;
  const auto with_names = [&](const Partitions& partitions) {
    return partition_lists<Description::TopicPartitions>(partitions, arena, [&](auto& list, const auto&) {
      if (const TopicImage* topic = context_.image->find_topic(list.topic_id))
        list.topic_name = arena.copy(topic->name);
    });
  };
  std::string_view assignor = context_.settings.consumer_assignors.front();
  const auto describe_member = [&](Description::Member& described, const MemberKeyView& key,
                                   const ConsumerMember& member) {
    write_consumer_member(described, member, arena);
    if (!member.pattern) described.subscribed_topic_regex = wire::String("");
    const Assignment& current = assignment_of(key);  // it owns a partition until it has revoked it
    described.assignment.topic_partitions = with_names(union_of(current.assigned, current.revoking));
    described.target_assignment.topic_partitions = with_names(target_of(key));
    described.member_type = member.classic ? 0 : 1;
    if (member.assignor) assignor = *member.assignor;
  };
  if (describe_group<Description>(group, arena, out, describe_member)) out.assignor_name = assignor;
}

}  // namespace ottla
