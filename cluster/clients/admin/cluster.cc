#include "cluster/clients/admin/cluster.h"

#include <algorithm>
#include <tuple>

#include "cluster/clients/admin/settings.h"
#include "cluster/transport/net/socket.h"
#include "core/foundation/model/settings.h"
#include "core/foundation/model/topic_name.h"
#include "core/foundation/os/posix_clock.h"
#include "core/protocol/wire/messages/1001_describe_conditions.h"
#include "core/protocol/wire/messages/35_describe_log_dirs.h"
#include "core/protocol/wire/messages/55_describe_quorum.h"
#include "core/protocol/wire/messages/60_describe_cluster.h"
#include "core/protocol/wire/messages/64_unregister_broker.h"
#include "core/protocol/wire/messages/80_add_raft_voter.h"
#include "core/protocol/wire/messages/81_remove_raft_voter.h"

namespace ottla::admin {
namespace {

constexpr int64_t kLastFetchMaxMs = 3000;  // followers fetch several times a second
constexpr int64_t kLagMaxMs = 10'000;      // a node that keeps up has had the whole log within this time
constexpr Duration kVoterChangeTimeout = Duration::from_s(30);

QuorumMember read_member(const wire::DescribeQuorumResponse& response,
                         const wire::DescribeQuorumResponse::ReplicaState& state, bool votes) {
  QuorumMember member{.id = state.replica_id,
                      .directory = state.replica_directory_id,
                      .votes = votes,
                      .log_end = state.log_end_offset,
                      .last_fetch_ms = state.last_fetch_timestamp,
                      .caught_up_ms = state.last_caught_up_timestamp};
  for (const auto& node : response.nodes) {
    if (node.node_id != member.id) continue;
    for (const auto& listener : node.listeners) {
      member.listeners.emplace_back(listener.name.view(),
                                    ClientEndpoint{std::string(listener.host.view()), listener.port});
    }
  }
  return member;
}

std::optional<QuorumInfo> read_quorum(const wire::DescribeQuorumResponse& response) {
  const std::string about = "the metadata quorum";
  check_code(response.error_code, about, response.error_message);
  const auto& partition = only_result(only_result(response.topics, about).partitions, about);
  check_code(partition.error_code, about, partition.error_message);
  QuorumInfo info;
  info.balancer_status = response.ottla_balancer_status.view();
  info.leader = partition.leader_id;
  info.epoch = partition.leader_epoch;
  info.high_watermark = partition.high_watermark;
  for (const auto& state : partition.current_voters) info.members.push_back(read_member(response, state, true));
  for (const auto& state : partition.observers) info.members.push_back(read_member(response, state, false));
  std::ranges::sort(info.members, {}, [](const QuorumMember& member) { return std::tuple(member.id, !member.votes); });
  const QuorumMember* leader = info.find(info.leader, true);
  info.now_ms = leader == nullptr || leader->caught_up_ms < 0 ? wall_now().ms() : leader->caught_up_ms;
  return info;
}

// A broker forwards the request, and holds it while the quorum has no leader. Requests behind it would wait, too, and
// so it gets a connection of its own. That is not possible at a bootstrap address, which no producer or consumer uses.
Future<std::optional<QuorumInfo>> ask_for_quorum(Admin admin) {
  using Request = wire::DescribeQuorumRequest;
  ClientNetwork* const network = &admin.scheduler->client().network();
  const ClientChannel channel = network->open_channel();
  admin.node = ClientNetwork::on_channel(admin.node, channel);
  const auto build = [](Request& request, wire::Arena& arena) {
    Request::Topic& topic = add_only(request.topics, arena);
    topic.topic_name = wire::String(kMetadataTopic);
    add_only(topic.partitions, arena);
  };
  return admin.send<Request, wire::DescribeQuorumResponse>({}, build, read_quorum)
      .then([=](std::optional<QuorumInfo> quorum) {
        network->close_channel(channel);
        return quorum;
      })
      .recover([=](const Error& error) {
        const bool is_held = error.code == ErrorCode::timed_out && network->in_flight_count(admin.node) > 0 &&
                             network->ready(admin.node);
        network->close_channel(channel);
        if (!is_held && error.code != ErrorCode::request_timed_out && error.code != ErrorCode::not_controller) {
          throw Error(error);
        }
        return std::optional<QuorumInfo>();
      });
}

// Nothing if the quorum has no leader.
Future<std::optional<QuorumInfo>> describe_quorum(Admin admin) {
  return admin.retry<std::optional<QuorumInfo>>([](Admin once) { return with_node(once).then(ask_for_quorum); });
}

void add_machines(const ClusterDescription& cluster, QuorumInfo& quorum) {
  for (QuorumMember& member : quorum.members) {
    const auto broker = cluster.brokers.find(member.id);
    if (broker != cluster.brokers.end()) member.machine = broker->second.machine;
  }
}

Future<ClusterDescription> add_quorum(Admin admin, ClusterDescription described) {
  const auto cluster = std::make_shared<ClusterDescription>(std::move(described));
  return describe_quorum(admin)
      .recover([cluster](const Error& error) {
        if (error.code != ErrorCode::cluster_authorization_failed) throw Error(error);
        cluster->hides_quorum = true;
        return std::optional<QuorumInfo>();
      })
      .then([admin, cluster](std::optional<QuorumInfo> quorum) -> Future<ClusterDescription> {
        if (quorum) add_machines(*cluster, *quorum);
        cluster->quorum = std::move(quorum);
        if (cluster->quorum || cluster->hides_quorum) return std::move(*cluster);
        std::map<int32_t, ClientEndpoint> endpoints;
        for (const auto& [id, broker] : cluster->brokers) {
          if (!broker.endpoint.host.empty()) endpoints[id] = broker.endpoint;
        }
        return admin.find_reachable(std::move(endpoints)).then([cluster](const std::set<int32_t>& reachable) {
          for (const auto& [id, broker] : cluster->brokers) {
            if (!reachable.contains(id)) cluster->unreachable.insert(id);
          }
          return std::move(*cluster);
        });
      });
}

template <class Response>
std::string read_voter_change(const Response& response) {
  const std::string why(response.error_message.or_empty().view());
  const ErrorCode error = error_from_wire(response.error_code);
  if (error != ErrorCode::none) throw Error(error, why.empty() ? std::string(error_info(error).description) : why);
  return why;
}

using SharedCluster = std::shared_ptr<ClusterDescription>;

// The Admin's node passes the request on, unless it is that node itself.
Future<Done> add_conditions_of(Admin admin, const SharedCluster& cluster, int32_t node) {
  using Request = wire::DescribeConditionsRequest;
  const auto read = [cluster, node](const wire::DescribeConditionsResponse& response) {
    check_code(response.error_code, nodes_text({node}));
    std::vector<ConditionReport> conditions;
    for (const auto& each : response.conditions) {
      conditions.push_back({std::string(each.code.view()),
                            severity_from_wire(each.severity),
                            each.count,
                            {},
                            std::string(each.problem.view()),
                            std::string(each.remedy.view())});
      for (const wire::String& subject : each.subjects) conditions.back().subjects.emplace_back(subject.view());
    }
    cluster->conditions[node] = std::move(conditions);
    return Done();
  };
  return admin.once().send<Request, wire::DescribeConditionsResponse>(
      {}, [node](Request& request, wire::Arena&) { request.node_id = node; }, read);
}

Future<Done> inspect_through_broker(Admin admin, const SharedCluster& cluster, int32_t node, bool is_known_silent) {
  return add_conditions_of(admin.within(Duration::from_s(3)), cluster, node).recover([=](const Error& error) {
    const bool cannot_ask = error.code == ErrorCode::unsupported_version ||
                            error.code == ErrorCode::broker_id_not_registered ||
                            error.code == ErrorCode::cluster_authorization_failed;
    (cannot_ask && !is_known_silent ? cluster->unchecked : cluster->silent).insert(node);
    return Done();
  });
}

// `brief` names the broker as its node.
Future<Done> inspect_directly(Admin brief, const SharedCluster& cluster) {
  const int32_t node = brief.node.value();
  return describe_log_directories(brief, node, std::make_shared<PartitionsByTopic::element_type>())
      .then([=](const std::vector<LogDirectory>& directories) {
        std::ranges::copy(directories, std::back_inserter(cluster->directories));
        return add_conditions_of(brief, cluster, node);
      })
      .recover([=](const Error& error) {
        if (error.code != ErrorCode::unsupported_version && error.code != ErrorCode::cluster_authorization_failed)
          throw Error(error);
        cluster->unchecked.insert(node);
        return Done();
      });
}

Future<Done> inspect_broker(Admin admin, const SharedCluster& cluster, int32_t id) {
  const BrokerInfo& broker = cluster->brokers.at(id);
  ClientNetwork* const network = &admin.scheduler->client().network();
  network->add_broker(BrokerId(id), broker.endpoint);
  const auto briefly = [admin, id](Duration limit) {
    Admin brief = admin.within(limit).once();
    brief.node = BrokerId(id);
    return brief;
  };
  if (!broker.is_up) {
    // A fenced node may still run, and know what is wrong with it.
    const Admin brief = briefly(Duration::from_ms(200));
    return describe_brokers(brief)
        .then([=](const ClusterDescription& its) -> Future<Done> {
          if (its.id == cluster->id) return inspect_directly(brief, cluster);
          cluster->foreign_clusters[id] = its.id;
          return Done();
        })
        .recover([](const Error&) { return Done(); });
  }
  return admin.find_reachable({{id, broker.endpoint}})
      .then([=](const std::set<int32_t>& reachable) -> Future<bool> {
        if (reachable.empty()) return false;
        return inspect_directly(briefly(Duration::from_s(1)), cluster)
            .then([](Done) { return true; })
            .recover([=](const Error&) { return network->is_reachable(BrokerId(id)); });
      })
      .then([=](bool is_reachable) -> Future<Done> {
        if (cluster->conditions.contains(id) || cluster->unchecked.contains(id)) return Done();
        if (!is_reachable) cluster->unresponsive.insert(id);
        return inspect_through_broker(admin, cluster, id, is_reachable);
      });
}

}  // namespace

std::string QuorumMember::address() const {
  return listeners.empty() ? "-" : address_text(listeners.front().second.host, listeners.front().second.port);
}

const QuorumMember* QuorumInfo::find(int32_t id, bool votes) const {
  const auto at = std::find_if(members.begin(), members.end(),
                               [&](const QuorumMember& member) { return member.id == id && member.votes == votes; });
  return at == members.end() ? nullptr : &*at;
}

const char* QuorumInfo::role_of(const QuorumMember& member) const {
  return !member.votes ? "observer" : member.id == leader ? "leader" : "voter";
}

int64_t QuorumInfo::lag_of(const QuorumMember& member) const {
  const QuorumMember* first = find(leader, true);
  const int64_t end = first == nullptr ? high_watermark : first->log_end;
  return member.log_end < 0 || end < 0 ? -1 : std::max<int64_t>(end - member.log_end, 0);
}

bool QuorumInfo::is_responsive(const QuorumMember& member) const {
  return member.id == leader || (member.last_fetch_ms >= 0 && now_ms - member.last_fetch_ms < kLastFetchMaxMs);
}

bool QuorumInfo::is_caught_up(const QuorumMember& member) const {
  return member.id == leader || now_ms - member.caught_up_ms < kLagMaxMs;
}

std::vector<NodeInfo> ClusterDescription::nodes() const {
  std::map<int32_t, NodeInfo> by_id;
  for (const auto& [number, broker] : brokers) {
    NodeInfo& node = by_id[number];
    node.broker = broker;
    node.roles = {"broker"};
    node.state = unreachable.contains(number) ? "unreachable" : broker.is_up ? "up" : "down";
    if (!broker.endpoint.host.empty()) node.address = address_text(broker.endpoint.host, broker.endpoint.port);
  }
  // A voter with a new disk is an observer, too. Its entry as a voter comes first.
  for (const QuorumMember& member : quorum ? std::span(quorum->members) : std::span<const QuorumMember>()) {
    // The quorum remembers an observer for minutes after it was removed. It has no registration, and so no listeners.
    if (!member.votes && member.listeners.empty() && !quorum->is_responsive(member)) continue;
    NodeInfo& node = by_id[member.id];
    if (node.address == "-") node.address = member.address();
    if (node.state.empty()) node.state = quorum->is_responsive(member) ? "up" : "unreachable";
    if (!member.votes) continue;
    node.votes = true;
    node.roles.emplace_back(quorum->leader == member.id ? "controller" : "voter");
  }
  std::vector<NodeInfo> list;
  for (auto& [number, node] : by_id) list.emplace_back(std::move(node)).id = number;
  return list;
}

std::map<int32_t, ClientEndpoint> ClusterDescription::endpoints_of_live_brokers() const {
  std::map<int32_t, ClientEndpoint> endpoints;
  for (const auto& [number, broker] : brokers) {
    if (broker.is_up && !broker.endpoint.host.empty()) endpoints[number] = broker.endpoint;
  }
  return endpoints;
}

bool ClusterDescription::has_condition(int32_t node, Condition condition, std::string_view subject) const {
  const auto found = conditions.find(node);
  return found != conditions.end() && std::ranges::any_of(found->second, [&](const ConditionReport& each) {
           return each.code == code_of(condition) &&
                  (subject.empty() || std::ranges::count(each.subjects, subject) > 0);
         });
}

Future<ClusterDescription> describe_brokers(Admin admin) {
  return admin.send<wire::DescribeClusterRequest, wire::DescribeClusterResponse>(
      {}, [](wire::DescribeClusterRequest& request, wire::Arena&) { request.include_fenced_brokers = true; },
      [](const wire::DescribeClusterResponse& response) {
        check_code(response.error_code, "", response.error_message);
        ClusterDescription cluster;
        cluster.id = response.cluster_id.view();
        for (const auto& broker : response.brokers) {
          cluster.brokers[broker.broker_id] = {
              .endpoint = {std::string(broker.host.view()), static_cast<uint16_t>(broker.port)},
              .is_up = !broker.is_fenced,
              .machine = std::string(broker.ottla_machine.view()),
              .rack = std::string(broker.rack.or_empty().view())};
        }
        return cluster;
      });
}

Future<ClusterDescription> fetch_nodes(Admin admin) {
  return describe_brokers(admin).then(
      [admin](ClusterDescription cluster) { return add_quorum(admin, std::move(cluster)); });
}

Future<ClusterDescription> fetch_cluster(Admin admin, std::vector<std::string> topics) {
  return describe_brokers(admin)
      .then([admin, topics = std::move(topics)](ClusterDescription described) {
        return fetch_metadata(admin, topics).then([admin, cluster = std::move(described)](Metadata metadata) mutable {
          cluster.topic_count = metadata.topics.size();
          cluster.partitions = std::move(metadata.partitions);
          for (const PartitionInfo& partition : cluster.partitions) {
            if (partition.leader >= 0) ++cluster.brokers[partition.leader].leader_count;
            for (const int32_t id : partition.replicas) ++cluster.brokers[id].replica_count;
          }
          return fetch_min_isr(admin, std::move(cluster), &PartitionInfo::is_under_replicated);
        });
      })
      .then([admin](ClusterDescription cluster) { return add_quorum(admin, std::move(cluster)); });
}

Future<ClusterDescription> fetch_min_isr(Admin admin, ClusterDescription cluster,
                                         const std::function<bool(const PartitionInfo&)>& is_needed) {
  std::vector<std::string> topics;
  for (const PartitionInfo& partition : cluster.partitions) {
    if ((topics.empty() || topics.back() != partition.topic) && is_needed(partition)) topics.push_back(partition.topic);
  }
  return fetch_topic_settings(admin, topics, {"min.insync.replicas"})
      .ignore_errors()
      .then([cluster = std::move(cluster)](const std::vector<SettingInfo>& settings) mutable {
        for (const SettingInfo& setting : settings) {
          const auto count = static_cast<size_t>(read_integer(setting.value.value_or("")).value_or(0));
          auto at = std::ranges::lower_bound(cluster.partitions, setting.owner.name, {}, &PartitionInfo::topic);
          for (; at != cluster.partitions.end() && at->topic == setting.owner.name; ++at) {
            at->min_isr = count;
            at->is_min_isr_set = !setting.is_default();
          }
        }
        return std::move(cluster);
      });
}

Future<Admin> with_node(Admin admin) {
  const auto chosen = std::make_shared<Admin>(admin);
  const auto has_node = [chosen] {
    if (chosen->node == kNoBroker) chosen->node = chosen->scheduler->client().network().any_ready_broker();
    return chosen->node != kNoBroker;
  };
  return admin.scheduler->wait(admin.within(admin.request_timeout).deadline, has_node).then([chosen](Done) {
    if (chosen->node == kNoBroker) throw Error(ErrorCode::timed_out, "the cluster does not respond");
    return *chosen;
  });
}

// It waits only for a majority of them, so a broker that hangs delays nothing.
Future<BrokerId> find_freshest_broker(Admin admin) {
  constexpr size_t kAskedMax = 5;
  constexpr Duration kWaitMax = Duration::from_ms(250);
  using Request = wire::DescribeClusterRequest;
  Client& client = admin.scheduler->client();
  const Admin brief = admin.within(kWaitMax).once();
  const auto ends = std::make_shared<std::map<BrokerId, int64_t>>();
  size_t asked_count = 0;
  for (const auto& [id, endpoint] : client.metadata().brokers()) {
    if (asked_count == kAskedMax) break;
    if (!client.network().ready(id) || client.network().is_unresponsive(id)) continue;
    ++asked_count;
    (void)brief.send<Request, wire::DescribeClusterResponse>(
        {.to = id}, [](Request& request, wire::Arena&) { request.ottla_include_metadata_end = true; },
        [ends, node = id](const wire::DescribeClusterResponse& response) {
          (*ends)[node] = response.ottla_metadata_end;
          return Done();
        });
  }
  if (asked_count == 0) return kNoBroker;
  return admin.scheduler->wait(brief.deadline, [=] { return 2 * ends->size() > asked_count; }).then([ends](Done) {
    const auto best = std::ranges::max_element(*ends, {}, [](const auto& each) { return each.second; });
    return best == ends->end() ? kNoBroker : best->first;
  });
}

Future<QuorumInfo> fetch_quorum(Admin admin) {
  return describe_quorum(admin).then([admin](std::optional<QuorumInfo> quorum) -> Future<QuorumInfo> {
    if (!quorum) {
      throw Error(ErrorCode::not_controller,
                  "the metadata quorum has no leader. A majority of its voters must be running and able to reach each "
                  "other. `ottla cluster` shows which nodes are unreachable");
    }
    // Only the advice for too few voters depends on the machines.
    if (std::ranges::count(quorum->members, true, &QuorumMember::votes) >= 3) return std::move(*quorum);
    return describe_brokers(admin).then([quorum](const ClusterDescription& cluster) mutable {
      add_machines(cluster, *quorum);
      return std::move(*quorum);
    });
  });
}

Future<std::string> add_voter(Admin admin, QuorumMember observer) {
  using Request = wire::AddRaftVoterRequest;
  return admin.once().send<Request, wire::AddRaftVoterResponse>(
      {.extra_timeout = kVoterChangeTimeout, .is_change = true},
      [observer = std::move(observer)](Request& request, wire::Arena& arena) {
        const auto listeners = arena.array<Request::Listener>(observer.listeners.size());
        for (size_t i = 0; i < listeners.size(); ++i) {
          const auto& [name, endpoint] = observer.listeners[i];
          listeners[i] = {std::string_view(name), std::string_view(endpoint.host), endpoint.port};
        }
        request.cluster_id = wire::null;
        request.timeout_ms = static_cast<int32_t>(kVoterChangeTimeout.ms());
        request.voter_id = observer.id;
        request.voter_directory_id = observer.directory;
        request.listeners = listeners;
      },
      read_voter_change<wire::AddRaftVoterResponse>);
}

Future<std::string> remove_voter(Admin admin, QuorumMember voter) {
  return admin.once().send<wire::RemoveRaftVoterRequest, wire::RemoveRaftVoterResponse>(
      {.extra_timeout = kVoterChangeTimeout, .is_change = true},
      [voter = std::move(voter)](wire::RemoveRaftVoterRequest& request, wire::Arena&) {
        request.cluster_id = wire::null;
        request.voter_id = voter.id;
        request.voter_directory_id = voter.directory;
      },
      read_voter_change<wire::RemoveRaftVoterResponse>);
}

Future<Done> unregister_broker(Admin admin, int32_t node) {
  return admin.once().send<wire::UnregisterBrokerRequest, wire::UnregisterBrokerResponse>(
      {.is_change = true}, [node](wire::UnregisterBrokerRequest& request, wire::Arena&) { request.broker_id = node; },
      [](const wire::UnregisterBrokerResponse& response) {
        check_code(response.error_code, "", response.error_message);
        return Done();
      });
}

Future<std::vector<LogDirectory>> fetch_log_directories(Admin admin, int32_t node) {
  return describe_log_directories(admin, node, nullptr);
}

Future<ClusterDescription> inspect_nodes(Admin admin, ClusterDescription described) {
  const auto cluster = std::make_shared<ClusterDescription>(std::move(described));
  std::vector<Future<Done>> asked;
  for (const NodeInfo& node : cluster->nodes()) {
    if (!node.broker.has_value()) {
      // The diagnosis of the quorum names a voter that is not up. It says nothing of other controllers.
      if (node.state == "up" || !node.votes) asked.push_back(inspect_through_broker(admin, cluster, node.id, false));
    } else if (!node.broker->endpoint.host.empty() && !cluster->unreachable.contains(node.id)) {
      asked.push_back(inspect_broker(admin, cluster, node.id));
    }
  }
  return when_all(asked).then([cluster](const std::vector<Done>&) {
    std::ranges::stable_sort(cluster->directories, {}, &LogDirectory::node);
    return std::move(*cluster);
  });
}

Future<std::vector<LogDirectory>> describe_log_directories(Admin admin, int32_t node, PartitionsByTopic partitions) {
  using Request = wire::DescribeLogDirsRequest;
  const auto build = [partitions = std::move(partitions)](Request& request, wire::Arena& arena) {
    request.topics = wire::null;
    if (partitions == nullptr) return;
    const auto topics = arena.array<Request::Topic>(partitions->size());
    size_t count = 0;
    for (const auto& [name, indexes] : *partitions) topics[count++] = {std::string_view(name), std::span(indexes)};
    request.topics = topics;
  };
  const auto read = [node](const wire::DescribeLogDirsResponse& response) {
    check_code(response.error_code, "node " + std::to_string(node));
    std::vector<LogDirectory> directories;
    for (const auto& result : response.results) {
      LogDirectory& directory = directories.emplace_back(LogDirectory{node, std::string(result.log_dir.view()),
                                                                      error_from_wire(result.error_code),
                                                                      result.total_bytes, result.usable_bytes});
      directory.is_cordoned = result.is_cordoned;
      for (const auto& topic : result.topics) {
        for (const auto& replica : topic.partitions) {
          const TopicPartition name{std::string(topic.name.view()), PartitionIndex(replica.partition_index)};
          directory.replica_sizes[name] = replica.partition_size;
        }
      }
    }
    return directories;
  };
  return admin.send<Request, wire::DescribeLogDirsResponse>({.to = BrokerId(node)}, build, read);
}

Fields NodeInfo::fields() const {
  const BrokerInfo info = broker.value_or(BrokerInfo());
  return {{"id", id},
          {"roles", roles},
          {"address", address},
          {"machine", omit_if_empty(info.machine)},
          {"rack", omit_if_empty(info.rack)},
          {"state", state},
          {"leaderCount", info.leader_count},
          {"replicaCount", info.replica_count}};
}

Fields LogDirectory::fields() const {
  Fields sizes;
  for (const auto& [partition, size] : replica_sizes) sizes.add(partition.text(), size);
  return {{"node", node},
          {"path", path},
          {"error", null_if(error == ErrorCode::none, error_name(error))},
          {"totalBytes", total_size},
          {"usableBytes", usable_size},
          {"replicaBytes", sizes}};
}

}  // namespace ottla::admin
