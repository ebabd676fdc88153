// OffsetFetch, versions 0 to 10: the offsets that groups have committed. Up to version 7 it asks for one group, from
// version 8 on for several; from version 10 on topics are named by id. Only offsets that can no longer be lost are
// returned. A group, topic or partition that is named twice is answered once.
//
// A coordinator behind a network partition may have been replaced, and would return stale offsets. So the followers of
// its partition first confirm that it still leads.
#include "core/protocol/wire/messages/09_offset_fetch.h"

#include <algorithm>
#include <functional>
#include <string_view>
#include <vector>

#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"
#include "core/broker/groups/group_module.h"
#include "core/broker/partitions/partition_module.h"
#include "core/coordinators/group/state/wire_values.h"
#include "core/foundation/base/hash_map.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/requests.h"

namespace ottla::api::offset_fetch {
namespace {

using Request = wire::OffsetFetchRequest;
using Response = wire::OffsetFetchResponse;

constexpr wire::Version kBatchedGroupsMinVersion = 8;
constexpr wire::Version kTopLevelErrorMinVersion = 2;
constexpr wire::Version kUnstableMinVersion = 7;
constexpr wire::Version kTopicIdsMinVersion = 10;

// Removes repeated partitions. The order is kept if there are none, and otherwise the result is sorted.
std::span<int32_t> distinct_partitions(std::span<int32_t> indexes) {
  if (std::ranges::adjacent_find(indexes, std::greater_equal()) == indexes.end()) return indexes;
  const std::vector<int32_t> sorted = as_set(std::vector(indexes.begin(), indexes.end()));
  if (sorted.size() < indexes.size()) std::ranges::copy(sorted, indexes.begin());
  return indexes.first(sorted.size());
}

// Merges repeated entries of a topic into the first one.
Request::Group without_repetitions(Request::Group group, wire::Arena& arena) {
  const wire::Array<Request::Topic> named = group.topics.or_empty();
  if (named.empty()) return group;
  const auto topics = arena.array<Request::Topic>(named.size());
  std::vector<std::vector<int32_t>> partitions;
  HashMap<std::string_view, size_t> places;
  for (const Request::Topic& topic : named) {
    const BytesView id(topic.topic_id.bytes.data(), topic.topic_id.bytes.size());
    const auto [place, is_new] =
        places.try_emplace(topic.topic_id.is_zero() ? topic.name.view() : id.text(), places.size());
    if (is_new) partitions.emplace_back();
    topics[*place] = topic;
    partitions[*place].insert(partitions[*place].end(), topic.partition_indexes.begin(), topic.partition_indexes.end());
  }
  for (size_t t = 0; t < partitions.size(); ++t)
    topics[t].partition_indexes = arena.copy_array(distinct_partitions(partitions[t]));
  group.topics = wire::Array<Request::Topic>(topics.first(partitions.size()));
  return group;
}

void refuse_partitions(const Request::Group& group, ErrorCode error, int64_t offset, wire::Arena& arena,
                       Response::Group& result) {
  if (!group.topics) return;
  const auto topics = arena.array<Response::Topic>(group.topics->size());
  for (size_t t = 0; t < topics.size(); ++t) {
    const auto& indexes = (*group.topics)[t].partition_indexes;
    const auto partitions = arena.array<Response::Partition>(indexes.size());
    for (size_t p = 0; p < partitions.size(); ++p) {
      partitions[p].partition_index = indexes[p];
      partitions[p].committed_offset = offset;
      partitions[p].error_code = static_cast<int16_t>(error);
    }
    topics[t].name = (*group.topics)[t].name;
    topics[t].topic_id = (*group.topics)[t].topic_id;
    topics[t].partitions = partitions;
  }
  result.topics = topics;
}

// After a coordinator error librdkafka looks for the coordinator, but never asks it for the offsets, so the consumer
// stalls. librdkafka does retry partitions with UNSTABLE_OFFSET_COMMIT, so it gets that error instead. If the
// assignment has changed in the meantime, it starts those partitions at the offset in the response, where -1 would mean
// auto.offset.reset. So the offset is set to librdkafka's constant for "the committed offset".
void make_librdkafka_retry(const Request::Group& group, ErrorCode error, wire::Arena& arena, Response::Group& result) {
  constexpr int64_t kLibrdkafkaOffsetStored = -1000;
  if (error == ErrorCode::not_coordinator || error == ErrorCode::coordinator_not_available ||
      error == ErrorCode::coordinator_load_in_progress) {
    refuse_partitions(group, ErrorCode::unstable_offset_commit, kLibrdkafkaOffsetStored, arena, result);
  }
}

// Drops topics that were deleted: they have no id by which the response could name them.
void drop_deleted_topics(Response::Group& result, wire::Arena& arena) {
  const auto kept = arena.array<Response::Topic>(result.topics.size());
  size_t count = 0;
  for (const Response::Topic& topic : result.topics) {
    if (!topic.topic_id.is_zero()) kept[count++] = topic;
  }
  result.topics = kept.first(count);
}

// A client that asks for all offsets of a group gets only those of topics that it may describe. If it names a topic
// that it may not describe, that topic gets TOPIC_AUTHORIZATION_FAILED. As in Kafka, such topics and those with an
// unknown id come last.
void filter_unauthorized_topics(const RequestAuthorizer& auth, bool all, wire::Arena& arena, Response::Group& result) {
  const RequestAuthorizer checker = all ? auth.quiet() : auth;
  const auto kept = arena.array<Response::Topic>(result.topics.size());
  size_t count = 0;
  for (const Response::Topic& topic : result.topics) {
    const bool allowed = is_offset_topic_authorized(checker, AclOperation::describe, topic);
    if (!allowed && all) continue;
    kept[count++] = topic;
    if (allowed) continue;
    const auto partitions = arena.array<Response::Partition>(topic.partitions.size());
    for (size_t i = 0; i < partitions.size(); ++i) {
      partitions[i].partition_index = topic.partitions[i].partition_index;
      partitions[i].committed_offset = -1;
      partitions[i].error_code = static_cast<int16_t>(ErrorCode::topic_authorization_failed);
    }
    kept[count - 1].partitions = partitions;
  }
  const auto is_served = [](const Response::Topic& topic) {
    const ErrorCode error =
        topic.partitions.empty() ? ErrorCode::none : error_from_wire(topic.partitions[0].error_code);
    return error != ErrorCode::topic_authorization_failed && error != ErrorCode::unknown_topic_id;
  };
  std::stable_partition(kept.begin(), kept.begin() + static_cast<ptrdiff_t>(count), is_served);
  result.topics = kept.first(count);
}

std::span<const Request::Group> groups_of(const RequestContext& context, const Request& request,
                                          Request::Group& single) {
  if (context.version() >= kBatchedGroupsMinVersion) return {request.groups.begin(), request.groups.size()};
  single.group_id = request.group_id;
  single.topics = request.topics;
  return {&single, 1};
}

// `is_unconfirmed` is true if the followers did not confirm in time that this broker still coordinates the groups.
void respond(Services& services, RequestContextPtr context, const Request& request, bool is_unconfirmed) {
  wire::Arena& arena = context->arena();
  const RequestAuthorizer auth(services, *context);
  Request::Group single;
  const std::span<const Request::Group> groups = groups_of(*context, request, single);
  const auto results = arena.array<Response::Group>(groups.size());
  size_t count = 0;
  HashMap<std::string_view, bool> named;
  for (const Request::Group& requested : groups) {
    if (!named.try_emplace(requested.group_id.view()).second) continue;
    const Request::Group group = without_repetitions(requested, arena);
    Response::Group& result = results[count++];
    const GroupCoordinators::Access access = auth.find_group(AclOperation::describe, group.group_id.view());
    const ErrorCode error =
        access.error == ErrorCode::none && is_unconfirmed ? ErrorCode::coordinator_not_available : access.error;
    result.group_id = group.group_id;
    if (error == ErrorCode::none) {
      access.coordinator->fetch_offsets(group, request.require_stable, arena, result);
      if (context->version() >= kTopicIdsMinVersion && !group.topics) drop_deleted_topics(result, arena);
      filter_unauthorized_topics(auth, !group.topics, arena, result);
    } else {
      result.error_code = static_cast<int16_t>(error);
      // Early versions have no error for the whole group, so each partition carries it.
      if (context->version() < kTopLevelErrorMinVersion) refuse_partitions(group, error, -1, arena, result);
      if (context->version() >= kUnstableMinVersion && context->is_from_librdkafka())
        make_librdkafka_retry(group, error, arena, result);
    }
  }
  Response response;
  if (context->version() >= kBatchedGroupsMinVersion) {
    response.groups = results.first(count);
  } else {
    response.topics = results[0].topics;
    response.error_code = results[0].error_code;
  }
  context->respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::OffsetFetchRequest& request) {
  size_t name_count = request.groups.size() + request.topics.or_empty().size();
  for (const Request::Group& group : request.groups) name_count += group.topics.or_empty().size();
  if (name_count > limits::kOffsetFetchNamesMax) {
    report_limit(*services.sink, Limit::request_elements, context->account_name());
    return context->close_connection("an OffsetFetch with too many groups and topics");
  }
  Request::Group single;
  const RequestAuthorizer auth = RequestAuthorizer(services, *context).quiet();
  std::vector<LeadershipProbe> probes;
  for (const Request::Group& group : groups_of(*context, request, single)) {
    const GroupCoordinators::Access access = auth.find_group(AclOperation::describe, group.group_id.view());
    if (access.loading && context->may_retry())
      return wait_until_loaded(services, services.groups->coordinators.shards(), std::move(context), request, &handle);
    if (std::ranges::find(probes, access.log, &LeadershipProbe::log) != probes.end()) continue;
    Replica* replica = access.error == ErrorCode::none ? services.partitions->replicas.find(access.log) : nullptr;
    const uint64_t probe_number = replica == nullptr ? 0 : replica->request_leadership_check();
    if (probe_number == 0) continue;
    probes.push_back({access.log, replica->leader_epoch(), probe_number});
  }
  services.partitions->confirmations.respond_when_confirmed(
      std::move(probes), kConfirmationWait, true,
      [&services, context = std::move(context), &request](std::span<const LeadershipStatus> outcomes) mutable {
        respond(services, std::move(context), request, !all_confirmed(outcomes));
      });
}

}  // namespace ottla::api::offset_fetch
