// Fetches offsets of many partitions with one request for each node.
#include <algorithm>

#include "cluster/clients/admin/topics.h"
#include "core/protocol/wire/messages/02_list_offsets.h"

namespace ottla::admin {
namespace {

constexpr int32_t kDebuggingReplicaId = -2;  // as replica id: followers respond, too
constexpr int32_t kConsumerReplicaId = -1;

// What the requests of one attempt have found.
struct FoundOffsets {
  Metadata metadata;
  std::optional<Error> error{};  // the first, but one that is final comes before a retriable one

  Done note(const Error& another) {
    if (!error || (should_retry(*error) && !should_retry(another))) error = another;
    return {};
  }
};

// One request. The partitions belong to `found`, and are in its order.
struct OffsetRequest {
  std::shared_ptr<FoundOffsets> found;
  std::vector<PartitionInfo*> partitions;
  int32_t replica_id;
  bool reads_committed;
  Timestamp at;
  std::function<void(PartitionInfo&, Offset)> keep;

  void build(wire::ListOffsetsRequest& request, wire::Arena& arena) const {
    const auto topics = arena.array<wire::ListOffsetsRequest::Topic>(partitions.size());
    const auto requested = arena.array<wire::ListOffsetsRequest::Partition>(partitions.size());
    size_t topic_count = 0;
    size_t begin = 0;
    for (size_t i = 0; i < partitions.size(); ++i) {
      requested[i].partition_index = partitions[i]->index;
      requested[i].timestamp = at.ms();
      if (i + 1 < partitions.size() && partitions[i + 1]->topic == partitions[i]->topic) continue;
      topics[topic_count].name = arena.copy(partitions[i]->topic);
      topics[topic_count++].partitions = requested.subspan(begin, i + 1 - begin);
      begin = i + 1;
    }
    request.replica_id = replica_id;
    request.isolation_level = reads_committed ? 1 : 0;
    request.topics = topics.first(topic_count);
  }

  [[nodiscard]] Done read(const wire::ListOffsetsResponse& response) const {
    const auto key_of = [](const PartitionInfo* partition) {
      return std::pair(std::string_view(partition->topic), partition->index);
    };
    size_t count = 0;
    for (const auto& topic : response.topics) {
      for (const auto& result : topic.partitions) {
        const std::pair key(topic.name.view(), result.partition_index);
        const auto place = std::ranges::lower_bound(partitions, key, {}, key_of);
        if (place == partitions.end() || key_of(*place) != key) continue;
        ++count;
        ErrorCode code = error_from_wire(result.error_code);
        // The leader of a new topic may not know of it yet. The next attempt finds out if it is deleted instead.
        if (code == ErrorCode::unknown_topic_or_partition) code = ErrorCode::leader_not_available;
        if (code == ErrorCode::none) {
          keep(**place, Offset(result.offset));
        } else {
          found->note(response_error(code, "topic " + (*place)->topic + ", partition " + std::to_string(key.second)));
        }
      }
    }
    if (count != partitions.size()) throw Error(ErrorCode::malformed, "the response lacks the offset of a partition");
    return {};
  }
};

Future<Done> list_offsets(Admin admin, const Route& route, OffsetRequest wanted) {
  const auto shared = std::make_shared<const OffsetRequest>(std::move(wanted));
  return admin.once().send<wire::ListOffsetsRequest, wire::ListOffsetsResponse>(
      route, [shared](wire::ListOffsetsRequest& request, wire::Arena& arena) { shared->build(request, arena); },
      [shared](const wire::ListOffsetsResponse& response) { return shared->read(response); });
}

Future<FoundOffsets> ask_leaders(Admin admin, const OffsetQuery& query, Metadata metadata) {
  if (query.partition) {
    for (const TopicInfo& topic : metadata.topics) check_partition(metadata, topic.name, *query.partition);
    std::erase_if(metadata.partitions,
                  [&](const PartitionInfo& partition) { return partition.index != *query.partition; });
  }
  const auto found = std::make_shared<FoundOffsets>(FoundOffsets{std::move(metadata)});
  std::map<int32_t, std::vector<PartitionInfo*>> by_leader;
  for (PartitionInfo& partition : found->metadata.partitions) {
    if (query.required == OffsetQuery::Required::all) check_leader(partition);
    partition.offsets.resize(query.timestamps.size());
    if (partition.leader < 0 || (query.leaders && !query.leaders->contains(partition.leader))) continue;
    by_leader[partition.leader].push_back(&partition);
  }
  std::vector<Future<Done>> asked;
  for (const auto& [leader, partitions] : by_leader) {
    const Route route = found->metadata.route_to(admin, leader);
    Future<Done> previous = Done();
    for (size_t i = 0; i < query.timestamps.size(); ++i) {
      const auto keep = [i](PartitionInfo& partition, Offset offset) { partition.offsets[i] = offset; };
      const OffsetRequest request{found, partitions, kConsumerReplicaId, query.reads_committed, query.timestamps[i],
                                  keep};
      previous = previous.then([admin, route, request](Done) { return list_offsets(admin, route, request); });
    }
    asked.push_back(previous.recover([found](const Error& error) { return found->note(error); }));
  }
  return when_all(asked).then([found](const std::vector<Done>&) { return std::move(*found); });
}

Future<std::vector<Done>> ask_replicas(Admin admin, const std::shared_ptr<FoundOffsets>& found,
                                       const std::set<int32_t>& nodes, bool of_leaders) {
  std::map<int32_t, std::vector<PartitionInfo*>> by_node;
  for (PartitionInfo& partition : found->metadata.partitions) {
    for (const int32_t id : partition.replicas) {
      if (nodes.contains(id) && (id == partition.leader) == of_leaders) by_node[id].push_back(&partition);
    }
  }
  std::vector<Future<Done>> asked;
  for (auto& [id, partitions] : by_node) {
    const auto keep = [node = id](PartitionInfo& partition, Offset end) { partition.log_ends[node] = end.value(); };
    asked.push_back(list_offsets(admin, {.to = BrokerId(id)},
                                 {found, std::move(partitions), kDebuggingReplicaId, false, kOffsetLatest, keep})
                        .ignore_errors());
  }
  return when_all(asked);
}

}  // namespace

Future<Metadata> fetch_offsets(Admin admin, OffsetQuery query) {
  const bool is_lenient = query.required == OffsetQuery::Required::none;
  const auto attempt = [query = std::move(query), is_lenient](Admin once) {
    return (is_lenient ? fetch_metadata_with_errors : fetch_metadata)(once, query.topics)
        .then([once, query](Metadata metadata) { return ask_leaders(once, query, std::move(metadata)); });
  };
  return admin
      .retry<FoundOffsets>(attempt,
                           [](const FoundOffsets& found) { return !found.error || !should_retry(*found.error); })
      .then([is_lenient](FoundOffsets found) {
        if (found.error && !is_lenient) throw Error(*found.error);
        return std::move(found.metadata);
      });
}

Future<std::map<TopicPartition, Offset>> fetch_nonempty_ends(Admin admin, std::vector<std::string> topics) {
  return fetch_offsets(admin, {std::move(topics), {kOffsetEarliest, kOffsetLatest}}).then([](const Metadata& found) {
    std::map<TopicPartition, Offset> ends;
    for (const PartitionInfo& partition : found.partitions) {
      if (partition.offsets[0] < partition.offsets[1]) ends.emplace(partition.id(), *partition.offsets[1]);
    }
    return ends;
  });
}

Future<Metadata> add_offsets(Admin admin, Metadata metadata, OffsetQuery query) {
  query.required = OffsetQuery::Required::none;
  return ask_leaders(admin, query, std::move(metadata)).then([](FoundOffsets found) {
    return std::move(found.metadata);
  });
}

Future<std::vector<PartitionInfo>> fetch_log_ends(Admin admin, std::map<int32_t, ClientEndpoint> nodes,
                                                  std::vector<PartitionInfo> partitions) {
  std::set<int32_t> needed;
  for (const PartitionInfo& partition : partitions) needed.insert(partition.replicas.begin(), partition.replicas.end());
  std::erase_if(nodes, [&](const auto& node) { return !needed.contains(node.first); });
  const auto found = std::make_shared<FoundOffsets>();
  found->metadata.partitions = std::move(partitions);
  // Followers are asked after the leaders. So a follower that keeps up shows no lag, even while records are produced.
  return admin.find_reachable(std::move(nodes)).then([admin, found](const std::set<int32_t>& reachable) {
    return ask_replicas(admin, found, reachable, true)
        .then([=](const std::vector<Done>&) { return ask_replicas(admin, found, reachable, false); })
        .then([found](const std::vector<Done>&) { return std::move(found->metadata.partitions); });
  });
}

}  // namespace ottla::admin
