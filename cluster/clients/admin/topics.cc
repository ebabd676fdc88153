#include "cluster/clients/admin/topics.h"

#include "cluster/transport/net/socket.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/19_create_topics.h"
#include "core/protocol/wire/messages/20_delete_topics.h"
#include "core/protocol/wire/messages/21_delete_records.h"

namespace ottla::admin {
namespace {

constexpr int32_t kChangeTimeoutMs = 30'000;
constexpr Duration kAllMetadataExtraTimeout = Duration::from_s(25);  // a million partitions take 42 MB
constexpr Duration kMetadataLagMax = Duration::from_s(10);
constexpr Duration kAutoCreationTimeout = Duration::from_s(2);
constexpr Duration kWitnessTimeout = Duration::from_s(1);
constexpr size_t kWitnessesMax = 5;  // brokers that are asked for a topic that seems not to exist

Metadata read_metadata(const wire::MetadataResponse& response) {
  Metadata metadata;
  metadata.cluster_id = response.cluster_id.or_empty().view();
  metadata.founding = response.ottla_founding_id;
  for (const auto& broker : response.brokers) {
    metadata.brokers[broker.node_id] = {std::string(broker.host.view()), static_cast<uint16_t>(broker.port)};
  }
  std::map<std::string_view, const wire::MetadataResponse::Topic*> by_name;
  size_t partition_count = 0;
  for (const auto& topic : response.topics) {
    by_name.emplace(topic.name.or_empty().view(), &topic);
    partition_count += topic.partitions.size();
  }
  metadata.partitions.reserve(partition_count);
  for (const auto& [name, topic] : by_name) {
    metadata.topics.push_back(
        {std::string(name), topic->topic_id, topic->is_internal, error_from_wire(topic->error_code)});
    for (const auto& partition : topic->partitions) {
      metadata.partitions.push_back(
          {.topic = std::string(name),
           .index = partition.partition_index,
           .leader = partition.leader_id,
           .leader_epoch = partition.leader_epoch,
           .replicas = {partition.replica_nodes.begin(), partition.replica_nodes.end()},
           .isr = {partition.isr_nodes.begin(), partition.isr_nodes.end()},
           .offline_replicas = {partition.offline_replicas.begin(), partition.offline_replicas.end()}});
    }
    const auto added = std::span(metadata.partitions).last(topic->partitions.size());
    if (!std::ranges::is_sorted(added, {}, &PartitionInfo::index)) std::ranges::sort(added, {}, &PartitionInfo::index);
  }
  return metadata;
}

Future<Metadata> request_metadata(Admin admin, Route route, std::vector<std::string> topics, bool creates) {
  if (topics.empty()) route.extra_timeout = kAllMetadataExtraTimeout;
  return admin.send<wire::MetadataRequest, wire::MetadataResponse>(
      std::move(route),
      [topics = std::move(topics), creates](wire::MetadataRequest& request, wire::Arena& arena) {
        const auto wanted = arena.array<wire::MetadataRequest::Topic>(topics.size());
        for (size_t i = 0; i < wanted.size(); ++i) wanted[i].name = std::string_view(topics[i]);
        request.topics = wanted;
        if (topics.empty()) request.topics = wire::null;
        request.allow_auto_topic_creation = creates;
        request.ottla_include_founding_id = topics.empty();
      },
      read_metadata);
}

bool lacks_topic(const Metadata& metadata) {
  return std::ranges::count(metadata.topics, ErrorCode::unknown_topic_or_partition, &TopicInfo::error) > 0;
}

// Asks other brokers, one after the other, until one knows all topics.
Future<Metadata> ask_witnesses(Admin admin, const std::vector<std::string>& topics, const Metadata& first) {
  Future<Metadata> found = first;
  size_t count = 0;
  for (const auto& broker : first.brokers) {
    if (++count > kWitnessesMax) break;
    found = found.then([admin, topics, node = broker.first](const Metadata& known) -> Future<Metadata> {
      if (!lacks_topic(known)) return known;
      return request_metadata(admin.within(kWitnessTimeout).once(), known.route_to(admin, node), topics, false)
          .recover([known](const Error&) { return known; });
    });
  }
  return found;
}

// Waits until the metadata show that the topic exists, or that it does not. It never fails.
Future<ChangedTopic> await_metadata(Admin admin, const std::string& topic, bool exists) {
  return admin
      .retry<Metadata>([topic](Admin attempt) { return fetch_metadata_with_errors(attempt, {topic}); },
                       [exists](const Metadata& metadata) { return lacks_topic(metadata) != exists; })
      .ignore_errors()
      .then([topic](const Metadata&) { return ChangedTopic{topic}; });
}

Future<Done> delete_records_at(Admin admin, Route route, const std::string& topic,
                               const std::map<int32_t, Offset>& offsets) {
  using Request = wire::DeleteRecordsRequest;
  route.is_change = true;
  return admin.send<Request, wire::DeleteRecordsResponse>(
      std::move(route),
      [topic, offsets](Request& request, wire::Arena& arena) {
        const auto partitions = arena.array<Request::Partition>(offsets.size());
        size_t count = 0;
        for (const auto& [index, offset] : offsets) partitions[count++] = {index, offset.value()};
        add_only(request.topics, arena) = {std::string_view(topic), partitions};
        request.timeout_ms = kChangeTimeoutMs;
      },
      [topic](const wire::DeleteRecordsResponse& response) {
        for (const auto& partition : only_result(response.topics, "topic " + topic).partitions) {
          if (error_from_wire(partition.error_code) == ErrorCode::policy_violation)
            throw Error(
                ErrorCode::policy_violation,
                "topic " + topic + " does not allow deleting records: it is compact-only, a mirror, or attached");
          check_topic_code(partition.error_code, topic);
        }
        return Done();
      });
}

}  // namespace

int64_t PartitionInfo::lag_of(int32_t node) const {
  const auto leader_end = log_ends.find(leader);
  const auto follower_end = log_ends.find(node);
  if (leader_end == log_ends.end() || follower_end == log_ends.end()) return -1;
  return std::max<int64_t>(leader_end->second - follower_end->second, 0);
}

Route Metadata::route_to(const Admin& admin, int32_t node) const {
  const auto found = brokers.find(node);
  if (found != brokers.end()) admin.scheduler->client().network().add_broker(BrokerId(node), found->second);
  return {.to = BrokerId(node)};
}

Future<Metadata> fetch_metadata_with_errors(Admin admin, std::vector<std::string> topics) {
  return request_metadata(admin, {}, topics, false).then([admin, topics](Metadata metadata) -> Future<Metadata> {
    if (!admin.confirms_unknown_topics || metadata.brokers.size() < 2 || !lacks_topic(metadata)) return metadata;
    return ask_witnesses(admin, topics, metadata);
  });
}

Future<Metadata> fetch_metadata(Admin admin, std::vector<std::string> topics) {
  if (topics.empty()) return fetch_metadata_with_errors(admin, {});
  return admin.retry<Metadata>([topics = std::move(topics)](Admin attempt) {
    return fetch_metadata_with_errors(attempt, topics).then([](Metadata metadata) {
      for (const TopicInfo& topic : metadata.topics) {
        if (topic.error == ErrorCode::invalid_topic_exception) {
          Error error = response_error(topic.error, "topic " + topic.name);
          error.unknown_topic = topic.name;
          throw Error(error);
        }
        check_topic_code(static_cast<int16_t>(topic.error), topic.name);
      }
      return metadata;
    });
  });
}

Future<Metadata> find_or_create_topic(Admin admin, std::string topic) {
  return fetch_metadata(admin, {topic}).recover([admin, topic](const Error& error) {
    if (error.code != ErrorCode::unknown_topic_or_partition) throw Error(error);
    return request_metadata(admin, {}, {topic}, true)
        .then([admin, topic](const Metadata& created) {
          constexpr ErrorCode kDenied = ErrorCode::topic_authorization_failed;
          if (std::ranges::count(created.topics, kDenied, &TopicInfo::error) > 0) {
            throw Error(kDenied, "there is no topic " + topic + ", and this user may not create it");
          }
          return await_metadata(admin.within(kAutoCreationTimeout), topic, true);
        })
        .then([admin](const ChangedTopic& created) { return fetch_metadata(admin, {created.name}); });
  });
}

std::vector<TopicSummary> summarize_topics(std::span<const PartitionInfo> partitions) {
  std::vector<TopicSummary> topics;
  for (const PartitionInfo& partition : partitions) {
    if (topics.empty() || topics.back().name != partition.topic) topics.push_back({.name = partition.topic});
    TopicSummary& topic = topics.back();
    ++topic.partitions;
    topic.replication_factor = std::max(topic.replication_factor, partition.replicas.size());
    topic.offline += partition.leader < 0 ? 1 : 0;
    topic.under_replicated += partition.is_under_replicated() ? 1 : 0;
  }
  return topics;
}

Future<ChangedTopic> create_topic(Admin admin, NewTopic topic, bool may_exist) {
  using Request = wire::CreateTopicsRequest;
  const std::string name = topic.name;
  const auto build = [topic = std::move(topic)](Request& request, wire::Arena& arena) {
    const auto configs = arena.array<Request::Config>(topic.settings.size());
    size_t count = 0;
    for (const auto& [key, value] : topic.settings) {
      configs[count++] = {.name = std::string_view(key), .value = std::string_view(value)};
    }
    Request::Topic& entry = add_only(request.topics, arena);
    entry.name = std::string_view(topic.name);
    entry.num_partitions = topic.partition_count;
    entry.replication_factor = topic.replication_factor;
    entry.configs = configs;
    request.timeout_ms = kChangeTimeoutMs;
  };
  const auto read = [name, may_exist](const wire::CreateTopicsResponse& response) {
    const auto& result = only_result(response.topics, "topic " + name);
    if (!may_exist || error_from_wire(result.error_code) != ErrorCode::topic_already_exists) {
      check_code(result.error_code, "topic " + name, result.error_message);
    }
    return Done();
  };
  return admin.send<Request, wire::CreateTopicsResponse>({.is_change = true}, build, read).then([admin, name](Done) {
    return await_metadata(admin.within(kMetadataLagMax), name, true);
  });
}

Future<ChangedTopic> delete_topic(Admin admin, std::string topic, bool may_be_missing) {
  using Request = wire::DeleteTopicsRequest;
  const auto build = [topic](Request& request, wire::Arena& arena) {
    add_only(request.topics, arena).name = std::string_view(topic);
    request.timeout_ms = kChangeTimeoutMs;
  };
  const auto read = [topic, may_be_missing](const wire::DeleteTopicsResponse& response) {
    const auto& result = only_result(response.responses, "topic " + topic);
    if (!may_be_missing || error_from_wire(result.error_code) != ErrorCode::unknown_topic_or_partition) {
      check_topic_code(result.error_code, topic, result.error_message);
    }
    return Done();
  };
  return admin.send<Request, wire::DeleteTopicsResponse>({.is_change = true}, build, read).then([admin, topic](Done) {
    return await_metadata(admin.within(kMetadataLagMax), topic, false).then([admin](const ChangedTopic& deleted) {
      admin.scheduler->client().metadata().forget_topic(deleted.name);
      return deleted;
    });
  });
}

Future<ChangedTopic> delete_records(Admin admin, std::string topic, std::map<int32_t, Offset> offsets) {
  return admin.retry<ChangedTopic>([topic = std::move(topic), offsets = std::move(offsets)](Admin attempt) {
    return fetch_metadata(attempt, {topic}).then([=](const Metadata& metadata) {
      std::map<int32_t, std::map<int32_t, Offset>> by_leader;
      for (const auto& [index, offset] : offsets) {
        check_partition(metadata, topic, index);
        check_leader(metadata.partitions[index]);
        by_leader[metadata.partitions[index].leader][index] = offset;
      }
      std::vector<Future<Done>> deletions;
      for (const auto& [leader, led] : by_leader) {
        deletions.push_back(delete_records_at(attempt, metadata.route_to(attempt, leader), topic, led));
      }
      return when_all(deletions).then([topic](const std::vector<Done>&) { return ChangedTopic{topic}; });
    });
  });
}

void check_partition(const Metadata& metadata, const std::string& topic, int32_t index) {
  const auto count = std::ranges::count(metadata.partitions, topic, &PartitionInfo::topic);
  if (index >= 0 && index < count) return;
  throw Error(ErrorCode::unknown_topic_or_partition, "topic " + topic + " has no partition " + std::to_string(index) +
                                                         "; it has " + std::to_string(count) + ", numbered from 0");
}

void check_leader(const PartitionInfo& partition) {
  if (partition.leader >= 0) return;
  std::string text = "topic " + partition.topic + ": partition " + std::to_string(partition.index) + " has no leader";
  const char* separator = "; its replicas are on nodes that are down: ";
  for (const int32_t id : partition.offline_replicas) text += std::exchange(separator, ", ") + std::to_string(id);
  throw Error(ErrorCode::leader_not_available, text);
}

// --- Coordinators

std::string MissingNodes::text() const {
  std::string all;
  for (const auto& [node, reason] : reasons) all += "; node " + std::to_string(node) + " " + reason;
  if (!offline_topic.empty()) all += "; a partition of " + offline_topic + " has no leader";
  return all.empty() ? all : all.substr(2);
}

Future<MissingNodes> ask_coordinators(Admin admin, std::string topic, std::function<Future<Done>(const Route&)> ask) {
  // Metadata list a fenced node for a while, so partitions have to show that it is down. Those of all topics do, if
  // this one does not exist yet or the user may not describe it.
  const auto with_partitions = [admin](Metadata metadata) -> Future<Metadata> {
    if (metadata.partitions.empty()) return fetch_metadata(admin, {});
    return metadata;
  };
  return fetch_metadata_with_errors(admin, {topic}).then(with_partitions).then([=](const Metadata& metadata) {
    const auto missing = std::make_shared<MissingNodes>();
    std::set<int32_t> leaders;
    std::set<int32_t> nodes;
    for (const PartitionInfo& partition : metadata.partitions) {
      for (const int32_t node : partition.offline_replicas) missing->reasons[node] = "is down";
      leaders.insert(partition.leader);
      if (partition.topic == topic) nodes.insert(partition.leader);
    }
    for (const int32_t node : leaders) missing->reasons.erase(node);
    if (nodes.empty()) {
      for (const auto& [node, endpoint] : metadata.brokers) {
        if (!missing->reasons.contains(node)) nodes.insert(node);
      }
    }
    if (nodes.erase(-1) > 0) missing->offline_topic = topic, missing->is_complete = false;
    std::vector<Future<Done>> asked;
    for (const int32_t node : nodes) {
      asked.push_back(ask(metadata.route_to(admin, node)).recover([missing, node](const Error& error) {
        if (!should_retry(error)) throw Error(error);
        missing->reasons[node] =
            is_local(error.code) ? "does not respond" : "responded with " + std::string(error_name(error.code));
        missing->is_complete = false;
        return Done();
      }));
    }
    return when_all(asked).then([missing](const std::vector<Done>&) { return *missing; });
  });
}

// --- JSON

Fields PartitionInfo::fields() const {
  const JsonArray rows(replicas, [this](int32_t node) {
    return Fields{{"node", node},
                  {"inSync", is_in_isr(node)},
                  {"logEndOffset", log_ends.contains(node) ? log_ends.at(node) : -1},
                  {"lag", lag_of(node)}};
  });
  return partition_fields(id()) + Fields{{"leader", leader}, {"leaderEpoch", leader_epoch}, {"replicas", rows}};
}

Fields PartitionInfo::brief_fields() const {
  return partition_fields(id()) + Fields{{"leader", leader},
                                         {"leaderEpoch", leader_epoch},
                                         {"replicas", replicas},
                                         {"isr", isr},
                                         {"offsets", omit_if_empty(offsets)}};
}

Fields Metadata::fields() const {
  const auto node_fields = [](const auto& broker) {
    return Fields{{"id", broker.first}, {"address", address_text(broker.second.host, broker.second.port)}};
  };
  const auto topic_fields = [this](const TopicInfo& topic) -> Json {
    if (topic.error != ErrorCode::none) return Json::omitted();
    JsonArray rows;
    auto at = std::ranges::lower_bound(partitions, topic.name, {}, &PartitionInfo::topic);
    for (; at != partitions.end() && at->topic == topic.name; ++at) rows.add(at->brief_fields());
    return Fields{{"topic", topic.name},
                  {"topicId", topic.id.text()},
                  {"internal", topic.is_internal},
                  {"partitions", std::move(rows)}};
  };
  return {{"nodes", JsonArray(brokers, node_fields)}, {"topics", JsonArray(topics, topic_fields)}};
}

Fields TopicSummary::fields() const {
  return {{"topic", name},
          {"partitions", partitions},
          {"replicationFactor", replication_factor},
          {"offlinePartitions", offline},
          {"underReplicatedPartitions", under_replicated}};
}

Fields MissingNodes::fields() const {
  const auto node_fields = [](const auto& entry) { return Fields{{"node", entry.first}, {"reason", entry.second}}; };
  return {{"complete", is_complete}, {"missing", JsonArray(reasons, node_fields)}};
}

}  // namespace ottla::admin
