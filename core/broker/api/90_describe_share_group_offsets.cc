// DescribeShareGroupOffsets, versions 0 and 1: the start offsets and the lag of share groups, from their committed
// snapshots. Computing the lag needs the start and end of each log, so the response waits for the partitions' leaders.
// The lag is -1 if a leader does not respond. A partition without state has the start offset -1 and no error. A group,
// topic or partition that is named twice is described once.
#include "core/protocol/wire/messages/90_describe_share_group_offsets.h"

#include <map>
#include <memory>
#include <set>
#include <vector>

#include "core/broker/api/arena_list.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"
#include "core/broker/groups/group_module.h"
#include "core/broker/partitions/partition_module.h"
#include "core/foundation/model/limits/peers.h"

namespace ottla::api::describe_share_group_offsets {
namespace {

using Request = wire::DescribeShareGroupOffsetsRequest;
using Response = wire::DescribeShareGroupOffsetsResponse;
using PartitionsByTopic = std::map<std::string_view, std::set<int32_t>>;

// A client that names no topics gets all topics of the group that it may describe.
PartitionsByTopic requested_partitions(const RequestAuthorizer& auth, const ShareState& state,
                                       const Request::Group& group) {
  PartitionsByTopic requested;
  for (const Request::Topic& topic : group.topics.or_empty())
    requested[topic.topic_name.view()].insert(topic.partitions.begin(), topic.partitions.end());
  if (group.topics) return requested;
  for (const TopicId& id : state.topics_of(group.group_id.view())) {
    const TopicImage* topic = auth.quiet().find_topic(AclOperation::describe, id).image;
    if (topic == nullptr) continue;
    for (const PartitionIndex index : state.partitions_of(group.group_id.view(), id))
      requested[topic->name].insert(index.value());
  }
  return requested;
}

class Description : public std::enable_shared_from_this<Description> {
 public:
  Description(Services& services, RequestContextPtr context) : services_(services), context_(std::move(context)) {}

  void add_group(const Request::Group& group) {
    const RequestAuthorizer auth(services_, *context_);
    const GroupCoordinators::Access access = auth.find_group(AclOperation::describe, group.group_id.view());
    Response::Group& result = groups_.push_back({}, context_->arena());
    result.group_id = group.group_id;
    result.error_code = static_cast<int16_t>(access.error);
    if (access.error != ErrorCode::none) return;
    const ShareState& state = access.coordinator->hard_state().shares;
    const PartitionsByTopic requested = requested_partitions(auth, state, group);
    const auto topics = context_->arena().array<Response::Topic>(requested.size());
    auto next = topics.begin();
    for (const auto& [name, indexes] : requested) *next++ = describe_topic(state, group.group_id.view(), name, indexes);
    result.topics = topics;
  }

  void respond_with_lags() {
    for (const auto& [leader, all] : by_leader_) {
      for (std::span<const Lagging> rest = all; !rest.empty();) {
        const size_t count = std::min(rest.size(), limits::kEndOffsetsPartitionsMax);
        request_bounds(leader, rest.first(count));
        rest = rest.subspan(count);
      }
    }
    on_step_done();
  }

 private:
  struct Lagging {
    EndOffsetsRequest::Partition partition;
    ShareSnapshot snapshot;
    Response::Partition* result;
  };

  Response::Topic describe_topic(const ShareState& state, std::string_view group, std::string_view name,
                                 const std::set<int32_t>& indexes) {
    const TopicLookup topic = RequestAuthorizer(services_, *context_).find_topic(AclOperation::describe, name);
    const TopicId id = topic.image == nullptr ? TopicId() : topic.image->id;
    const auto partitions = context_->arena().array<Response::Partition>(indexes.size());
    auto next = partitions.begin();
    for (const int32_t index : indexes) {
      Response::Partition& result = *next++;
      result.partition_index = index;
      result.start_offset = result.leader_epoch = -1;
      if (!topic.allowed) result.error_code = static_cast<int16_t>(ErrorCode::topic_authorization_failed);
      if (topic.image == nullptr) continue;
      const auto* stored = state.partitions.find_committed(SharePartitionKeyView(group, id, PartitionIndex(index)));
      if (stored != nullptr) describe_partition(*topic.image, *stored, result);
    }
    return {context_->arena().copy(name), id, partitions};
  }

  void describe_partition(const TopicImage& topic, const StoredShareState& stored, Response::Partition& result) {
    std::optional<ShareSnapshot> snapshot = decode_share_snapshot(stored.snapshot);
    if (!snapshot) result.error_code = static_cast<int16_t>(ErrorCode::corrupt_message);
    if (!snapshot || snapshot->next == ShareSnapshot::kUnsettled) return;
    result.start_offset = snapshot->start().value();
    result.leader_epoch = snapshot->leader_epoch.value();
    result.ottla_unfinished = backlog_of(*snapshot, Offset(0), snapshot->next).unfinished;
    result.ottla_dead = snapshot->dead_count;
    result.ottla_dead_letter_problem = context_->arena().copy(snapshot->dead_letter_problem);
    const PartitionIndex index(result.partition_index);
    if (const PartitionImage* image = topic.find(index))
      by_leader_[image->leader].push_back({{topic.id, index}, std::move(*snapshot), &result});
  }

  void request_bounds(BrokerId leader, std::span<const Lagging> partitions) {
    EndOffsetsRequest request;
    for (const Lagging& lagging : partitions) request.partitions.push_back(lagging.partition);
    ++steps_left_;
    services_.partitions->log_bounds.request(
        leader, std::move(request), [self = shared_from_this(), partitions](const EndOffsetsResponse& bounds) {
          for (size_t i = 0; i < bounds.ends.size(); ++i) {
            if (bounds.ends[i] < Offset(0)) continue;
            const ShareBacklog backlog = backlog_of(partitions[i].snapshot, bounds.starts[i], bounds.ends[i]);
            partitions[i].result->lag = backlog.lag();
            partitions[i].result->ottla_unfinished = backlog.unfinished;
          }
          self->on_step_done();
        });
  }

  void on_step_done() {
    if (--steps_left_ > 0) return;
    Response response;
    response.groups = groups_.all();
    context_->respond(response);
  }

  Services& services_;
  RequestContextPtr context_;
  ArenaList<Response::Group> groups_;
  std::map<BrokerId, std::vector<Lagging>> by_leader_;
  // This counts the unanswered requests to leaders, plus 1 until respond_with_lags() has sent them all.
  size_t steps_left_ = 1;
};

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DescribeShareGroupOffsetsRequest& request) {
  const RequestAuthorizer auth = RequestAuthorizer(services, *context).quiet();
  for (const Request::Group& group : request.groups) {
    if (context->may_retry() && auth.find_group(AclOperation::describe, group.group_id.view()).loading)
      return wait_until_loaded(services, services.groups->coordinators.shards(), std::move(context), request, &handle);
  }
  const auto description = std::make_shared<Description>(services, std::move(context));
  std::set<std::string_view> named;
  for (const Request::Group& group : request.groups) {
    if (named.insert(group.group_id.view()).second) description->add_group(group);
  }
  description->respond_with_lags();
}

}  // namespace ottla::api::describe_share_group_offsets
